//! The flags of `metaq up` and `metaq broker` for advertised addresses that differ from the listen addresses.

use clap::Args;

use crate::config::values::reachable_address;

/// The options that say how a broker is reached.
#[derive(Clone, Debug, Default, Args)]
pub struct AddressArgs {
    /// The address at which clients and other brokers reach this broker, if it is not the listen address, as behind NAT or a
    /// mapped port. Sets brokerIP1 and advertisedPort
    #[arg(long, value_name = "HOST:PORT", value_parser = host_and_port)]
    advertise: Option<(String, u16)>,
    /// One address for all brokers of this brokerName, such as a load balancer's. Clients' routes give it in place of the
    /// master's, so they need no new route after a failover. Sets serviceAddress
    #[arg(long, value_name = "HOST:PORT", value_parser = host_and_port)]
    service_address: Option<(String, u16)>,
}

fn host_and_port(text: &str) -> Result<(String, u16), &'static str> {
    reachable_address(text).map(|(host, port)| (host.to_owned(), port))
}

impl AddressArgs {
    /// Puts the flags' settings before those of `--set`, which override them.
    pub fn add_to(&self, sets: &mut Vec<String>) {
        let own = (self.advertise.iter())
            .flat_map(|(host, port)| [format!("brokerIP1={host}"), format!("advertisedPort={port}")]);
        let service = self.service_address.iter().map(|(host, port)| format!("serviceAddress={host}:{port}"));
        sets.splice(..0, own.chain(service));
    }
}
