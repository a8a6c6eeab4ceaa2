//! A clean stop leaves no consumer without a response.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{join, join_all};
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::proto::remoting::{Command, request, response};

use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{Pop, Pull};
use crate::cluster::Cluster;
use crate::net::LinkSettings;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::{BROKER_PORT, GROUP, TOPIC};
use crate::world::{Verdict, World};

pub const CLEAN_STOP: Scenario = Scenario {
    name: "polls_at_a_stop",
    mark: "a stopping broker refused every consumer",
    story: "a broker stops while some polls wait, and others follow each other without a pause; each gets a response",
    draft: |d| {
        d.lan().usual().brokers(1..=1).flush(&[SyncFlush, AsyncFlush]).own_clients(&[], 10);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const RESPONDS: &str = "a clean stop responds to every poll";
const HOLD: Duration = Duration::from_secs(15);
/// Slow enough that a poll which does not wait is nearly always on its way. Even with two outliers, a round
/// trip stays below the 200 ms for which a stopping broker refuses polls.
const LINK: LinkSettings =
    LinkSettings { latency_min: Duration::from_millis(3), latency_max: Duration::from_millis(9), ..LinkSettings::LAN };

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    cluster.make_topic(0).await;
    let broker = cluster.brokers[0];
    let node = world.add_node("consumers");
    for (from, to) in [(node, broker), (broker, node)] {
        world.network().set_link_settings(from, to, LINK);
    }
    let consumers = [HOLD, Duration::ZERO].into_iter().flat_map(polls).map(|poll| {
        let remote = Remote::new(world.env(node), format!("{}:{BROKER_PORT}", world.ip(broker)));
        world.spawn(node, poll_until_refused(remote, poll))
    });
    let stop = async {
        world.sleep(Duration::from_millis(world.random("stop").between(300, 600))).await;
        world.ask_to_stop(broker);
    };
    let (verdicts, ()) = join(join_all(consumers), stop).await;
    verdicts.into_iter().try_for_each(|verdict| verdict.expect("the consumers' machine does not fail"))?;
    sometimes!("a stopping broker refused every consumer");
    Ok(())
}

/// A pull, a POP and a notification, which wait for `hold` at most.
fn polls(hold: Duration) -> [Command; 3] {
    let pull = Pull { hold: Some(hold), ..Pull::new(GROUP, TOPIC, 0, 0) }.command();
    let pop = Pop { poll_ms: hold.as_millis() as u64, ..Pop::new("poppers", TOPIC, 60_000) }.command();
    let notification = Command { code: request::NOTIFICATION, ..pop.clone() };
    [pull, pop, notification]
}

/// Polls as Java's consumers do: again at once after each response, and only much later after an error.
async fn poll_until_refused(mut remote: Remote, poll: Command) -> Verdict {
    const EMPTY: [i32; 3] = [response::SUCCESS, response::PULL_NOT_FOUND, response::POLLING_TIMEOUT];
    loop {
        let finding = match remote.call(poll.clone(), 2 * HOLD).await {
            Ok(answer) if EMPTY.contains(&answer.code) => continue,
            Ok(answer) if answer.code == response::SYSTEM_ERROR => return Ok(()),
            Ok(answer) => format!("code {} {:?}", answer.code, answer.remark),
            Err(error) => error.to_string(),
        };
        return Err(Violation::new(RESPONDS, format!("request {}: {finding}", poll.code)));
    }
}
