//! Checks that the servers can still open new connections to each other. Open connections hide a wrong certificate or
//! inner secret until the next election or restart.

use futures::stream::{self, StreamExt};

use super::findings::State;
use super::{HealthCheck, PROBES_MAX};
use crate::admin::brokers::Broker;
use crate::admin::text::{sentence, Value};
use crate::admin::Cluster;
use crate::broker::admin::health::FENCED;
use crate::proto::body::usage::PeerRefusal;

/// One row for each of metaq's brokers that another server does not accept, or that does not accept that server.
pub async fn find(cluster: &Cluster, all: &[Broker]) -> Vec<HealthCheck> {
    let probe = async |broker: &Broker| {
        let PeerRefusal { address, is_tls, why } = cluster.admin.probe_peers(&broker.address).await.ok()?.pop()?;
        let cure = match is_tls {
            true => sentence!("each server's trust file needs the CAs of all certificates"),
            false => sentence!("each server has to accept the inner secret that the others sign with"),
        };
        let what = sentence!(
            "a new connection to {0} fails, and an election or a restart needs one: {1}; {2}",
            address,
            Value::Reported(why),
            cure
        );
        Some(HealthCheck::new("broker", Some(&broker.name), &broker.address, (State::Failed, what)))
    };
    let brokers = all.iter().filter(|broker| broker.text(FENCED).is_some());
    stream::iter(brokers).map(probe).buffered(PROBES_MAX).collect::<Vec<_>>().await.into_iter().flatten().collect()
}
