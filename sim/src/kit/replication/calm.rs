//! Helpers for the replication scenarios that check exact responses and tight deadlines.

use std::fmt::Debug;
use std::future::Future;
use std::time::Duration;

use metaq::proto::remoting::response;

use super::slaves::{ask, begin_in_sync, replication_at, send_to};
use crate::checkers::Violation;
use crate::client::requests;
use crate::cluster::Cluster;
use crate::plan::Plan;
use crate::well_known::TOPIC;
use crate::world::{NodeId, Verdict, World};

const CATCH_UP: &str = "slaves catch up within seconds";

/// On a LAN with fast disks, anything that waits for no timer happens within this time.
pub(crate) const AT_ONCE: Duration = Duration::from_millis(200);
/// The time within which a slave follows its master again. It retries a connection after a second, and queries the
/// NameServers for its master after another.
pub(crate) const REJOINED: Duration = Duration::from_secs(4);

/// Starts a cluster with fast disks, and waits until its slaves have caught up.
pub(crate) async fn begin(world: &World, plan: &Plan) -> Result<Cluster, Violation> {
    let cluster = begin_in_sync(world, plan).await?;
    cluster.members().into_iter().for_each(|node| world.disk(node).make_steady());
    // Wait out the effects of a slow fsync that began earlier: after copying its master's topics, groups and offsets, a
    // slave pauses for ten times as long as that took.
    world.sleep(Duration::from_secs(3)).await;
    all_caught_up(&cluster, REJOINED).await?;
    Ok(cluster)
}

/// Checks that every slave reports the master's whole log within `limit`. Callers give a returning slave 4 s.
pub(crate) async fn all_caught_up(cluster: &Cluster, limit: Duration) -> Verdict {
    let behind = || async {
        let status = replication_at(cluster, cluster.brokers[0]).await.unwrap_or_default();
        status.ha_connection_info.iter().map(|slave| slave.diff).collect::<Vec<_>>()
    };
    let what = "the number of bytes that each connected slave lacks";
    becomes(cluster, (CATCH_UP, what), limit, vec![0; cluster.slaves.len()], behind).await
}

/// Polls `look` until it gives `expected`. If it does not within `limit`, that is a violation of `checker`, whose
/// message names `what`.
pub(crate) async fn becomes<T: PartialEq + Debug, F: Future<Output = T>>(
    cluster: &Cluster,
    (checker, what): (&'static str, &str),
    limit: Duration,
    expected: T,
    look: impl Fn() -> F,
) -> Verdict {
    let deadline = cluster.world.now() + limit;
    loop {
        let seen = look().await;
        if seen == expected {
            return Ok(());
        }
        if cluster.world.now() > deadline {
            return Err(Violation::new(checker, format!("after {limit:?} {what} is {seen:?}, not {expected:?}")));
        }
        cluster.world.sleep(limit / 8).await;
    }
}

/// Sends so many messages to the first queue, each of which the master has to acknowledge.
pub(crate) async fn send_some(cluster: &Cluster, count: u64) -> Verdict {
    let master = cluster.brokers[0];
    for _ in 0..count {
        let code = send_to(cluster, master, TOPIC).await;
        if code != Some(response::SUCCESS) {
            let finding = format!("{} responds to a send with {code:?}", cluster.world.name(master));
            return Err(Violation::new("a calm run has no failures", finding));
        }
    }
    Ok(())
}

/// How many messages of the first queue a broker shows to consumers.
pub(crate) async fn visible(cluster: &Cluster, node: NodeId) -> Option<u64> {
    ask(cluster, node, requests::max_offset(TOPIC, 0)).await?.ext("offset")?.parse().ok()
}

/// Changes settings of a running broker.
pub(crate) async fn configure(cluster: &Cluster, node: NodeId, text: String) -> Verdict {
    match ask(cluster, node, requests::configure(text.clone())).await {
        Some(_) => Ok(()),
        None => {
            let finding = format!("{} does not take {text:?}", cluster.world.name(node));
            Err(Violation::new("an administrator's request is carried out", finding))
        }
    }
}
