//! The flags of the servers for advertised addresses that differ from the listen addresses.

use anyhow::Result;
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
    /// The address at which clients outside a container network or a Kubernetes cluster reach this broker. They get it from a
    /// NameServer's outside port. Sets outsideAddress
    #[arg(long, value_name = "HOST:PORT", value_parser = host_and_port)]
    outside_address: Option<(String, u16)>,
}

/// The option that opens a NameServer to clients outside.
#[derive(Clone, Debug, Default, Args)]
pub struct OutsidePortArgs {
    /// A second NameServer port, whose routes give the brokers' outside addresses (default: none, but the NameServer's port + 1
    /// for `up --outside-address`). Sets outsidePort
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    outside_port: Option<u16>,
}

impl OutsidePortArgs {
    /// Puts the flag's setting before those of `--set`, which override it.
    pub fn add_to(&self, sets: &mut Vec<String>) {
        sets.splice(..0, self.outside_port.map(|port| format!("outsidePort={port}")));
    }
}

/// `host:port` with the port that `shift` gives. An address that is not set stays empty.
pub fn with_port(address: &str, shift: impl FnOnce(u16) -> Result<u16>) -> Result<String> {
    let Some((host, port)) = address.rsplit_once(':') else { return Ok(String::new()) };
    Ok(format!("{host}:{}", shift(port.parse()?)?))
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
        let outside = self.outside_address.iter().map(|(host, port)| format!("outsideAddress={host}:{port}"));
        sets.splice(..0, own.chain(service).chain(outside));
    }
}
