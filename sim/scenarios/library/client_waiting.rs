//! Members of a group that run the client library and wait for messages.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::checkers::{Violation, delivered_soon};
use crate::cluster::Cluster;
use crate::history::Event;
use crate::kit::library::converge::converge;
use crate::kit::library::members::{Listening, Member};
use crate::kit::library::producers::produce;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::well_known::GROUP;
use crate::world::{NodeId, Verdict, World};

/// Members that wait.
pub const WAITING: Scenario = Scenario {
    name: "client_waiting",
    mark: "a waiting pull was woken",
    story: "no fault: a listener is called soon with each message that comes now and then, while other calls take long",
    draft: |d| {
        d.brokers(1..=2).flush(&[SyncFlush, AsyncFlush]);
    },
    play: |world, plan| waiting(world, plan).boxed_local(),
};

/// From the acknowledgement to the call, the first share of the queues included: what calls take does not count.
const LIMIT: Duration = Duration::from_secs(1);

async fn waiting(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let _members =
        ["member-1", "member-2"].map(|name| Member::start(&world, &cluster, name, &Listening::ConsumedAtStart));
    world.history().add(NodeId::WORLD, Event::Healed);
    // Pulls are held for 15 s: some end with nothing between two messages.
    let (pace_ms, count) = *world.random("pace").pick(&[(20, 80), (1_000, 80), (1_000, 80), (40_000, 10)]);
    let sent = produce(&world, &cluster, "producer", count, Duration::from_millis(pace_ms)).await;
    if sent.as_ref().ok() != Some(&count) {
        return Err(Violation::new("producers go on", format!("{sent:?} of {count} were stored")));
    }
    world.sleep(Duration::from_secs(10)).await;
    delivered_soon(&world.history().timed(), &[GROUP], LIMIT)?;
    converge(&cluster, 2).await
}
