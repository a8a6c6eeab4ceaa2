//! What commands read, print and change.

mod delays;
mod import;
mod input;
mod lag;
mod mqadmin;
mod new_topics;
mod slaves;
mod times;

use crate::support::{Args, Server, free_address, set_flags};

/// A NameServer that serves order configurations, for the brokers that a test adds.
fn start_site() -> Server {
    Server::start_nameserver(&["--set", "orderMessageEnable=true"])
}

/// Starts a broker and waits until it is registered.
fn start_broker(site: &Server, cluster: &str, name: &str, id: u64, settings: &[&str]) -> Server {
    let address = free_address();
    let line = format!(
        "--listen {address} --broker-id {id} --set brokerClusterName={cluster} --set brokerName={name} \
         --set mappedFileSizeCommitLog=1048576 --set maxMessageSize=500000"
    );
    let broker = site.start_broker(&format!("{name}-{id}"), &[line.words(), set_flags(settings)].concat());
    site.until("cluster list", |ran| ran.out.contains(&address));
    broker
}

/// Kills a broker and waits until it is not registered.
fn kill(site: &Server, broker: Server) {
    let address = broker.broker().to_string();
    broker.end(libc::SIGKILL);
    site.until("cluster list", |ran| ran.code == Some(0) && !ran.out.contains(&address));
}
