//! A table changes, and the master dies at the moment of its response (INV-FO-8).

use std::sync::Arc;
use std::time::Duration;

use futures::future::select_ok;
use futures::FutureExt;
use metaq::proto::remoting::{request, response, Command};
use Change::{FirstSends, Group, GroupDeleted, Lock, Mode, PopLease, Reset, Topic, TopicDeleted};

use super::caller::{commit, is_granted, lock, make_topic, reset, send, Caller, GROUP, TOPIC};
use super::drafts::{cluster, kill};
use crate::checkers::Violation;
use crate::faults::{Fault, NetFault};
use crate::kit::requests::{self, make_group, Pop};
use crate::plan::Plan;
use crate::scenarios::{Scenario, Verdict};
use crate::sometimes;
use crate::stage::failover::checkers::TABLES;
use crate::stage::Stage;
use crate::world::World;

pub const CHANGES: Scenario = Scenario {
    name: "failover_tables",
    mark: "an acknowledged change was found at the next master",
    story: "a table changes just before the master is killed; what was acknowledged is there at the next master",
    draft: |draft| {
        cluster(draft).set("autoCreateTopicEnable", true).set("useServerSideResetOffset", true);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    Topic,
    /// Two sends at once to a topic that does not exist.
    FirstSends,
    TopicDeleted,
    Group,
    GroupDeleted,
    Reset,
    Mode,
    Lock,
    PopLease,
}

const ALL: [Change; 9] = [Topic, FirstSends, TopicDeleted, Group, GroupDeleted, Reset, Mode, Lock, PopLease];
/// The name that is created, and the one that is deleted.
const NEW: &str = "brand_new";
const OLD: &str = "worn_out";
const POPPERS: &str = "poppers";

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let caller = Caller::start(&stage).await?;
    let mut random = world.random("changes");
    caller.fill(3).await?;
    for command in
        [make_topic(OLD), send(OLD, world.next_message(), &[]), make_group(OLD), make_group(POPPERS), commit(3)]
    {
        caller.insist(command).await?;
    }
    let workload = stage.begin();
    let first = random.below(ALL.len() as u64) as usize;
    for round in 0..3 {
        let change = ALL[(first + 3 * round) % ALL.len()];
        let old = caller.master();
        // In the second round no slave hears of the change.
        for peer in caller.peers_of(old).into_iter().filter(|_| round == 1) {
            Fault::Net(NetFault::Clog { from: world.name(old), to: world.name(peer), for_us: 6_000_000 }).apply(&world);
        }
        let attempts = change.requests(&world).into_iter().map(|command| {
            let acknowledges =
                move |answer: &Command| answer.code == response::SUCCESS && (change != Lock || is_granted(answer));
            caller.call(old, command).map(move |answer| answer.filter(acknowledges).ok_or(())).boxed_local()
        });
        let is_acknowledged = select_ok(attempts).await.is_ok();
        kill(&world.name(old), 5_000).apply(&world);
        caller.await_successor(old).await?;
        if is_acknowledged && !change.is_there(&caller).await? {
            let old = world.name(old);
            let new = world.name(caller.master());
            return Err(Violation::new(TABLES, format!("{old} acknowledged {change:?}, and {new} lacks it")));
        }
        if !is_acknowledged && round != 1 {
            return Err(Violation::new(TABLES, format!("a whole group did not acknowledge {change:?}")));
        }
        sometimes!(is_acknowledged, "an acknowledged change was found at the next master");
        world.sleep(Duration::from_millis(5_100)).await;
        stage.become_whole().await?;
    }
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

impl Change {
    fn requests(self, world: &World) -> Vec<Command> {
        vec![match self {
            Topic => make_topic(NEW),
            FirstSends => return vec![send(NEW, world.next_message(), &[]), send(NEW, world.next_message(), &[])],
            TopicDeleted => requests::delete_topic(OLD),
            Group => make_group(NEW),
            GroupDeleted => requests::delete_group(OLD, false),
            Reset => reset(1),
            Mode => Command::request(request::SET_MESSAGE_REQUEST_MODE).with_body(format!(
                r#"{{"topic":"{TOPIC}","consumerGroup":"{GROUP}","mode":"POP","popShareQueueNum":0}}"#
            )),
            Lock => lock("holder", 1),
            PopLease => receive(),
        }]
    }

    async fn is_there(self, caller: &Caller) -> Result<bool, Violation> {
        let lists = async |code, name: &str| {
            let table = caller.insist(Command::request(code)).await?.body;
            Ok::<_, Violation>(String::from_utf8_lossy(&table).contains(&format!("\"{name}\"")))
        };
        Ok(match self {
            Topic | FirstSends => lists(request::GET_ALL_TOPIC_CONFIG, NEW).await?,
            TopicDeleted => {
                let end = requests::max_offset(OLD, 0);
                !lists(request::GET_ALL_TOPIC_CONFIG, OLD).await?
                    && caller.insist(end).await?.ext("offset") == Some("0")
            }
            Group => lists(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG, NEW).await?,
            GroupDeleted => !lists(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG, OLD).await?,
            Reset => {
                // A consumer that has not heard of the reset must not undo it.
                caller.insist(commit(3)).await?;
                caller.offset().await? == Some(1)
            }
            Mode => lists(request::GET_ALL_MESSAGE_REQUEST_MODE, GROUP).await?,
            Lock => {
                // Once a free queue is granted, a refusal is not for want of a lease.
                caller.insist_until(lock("rival", 2), is_granted).await?;
                !is_granted(&caller.insist(lock("rival", 1)).await?)
            }
            PopLease => {
                let is_served =
                    |answer: &Command| [response::SUCCESS, response::POLLING_TIMEOUT].contains(&answer.code);
                caller.insist_until(receive(), is_served).await?.body.is_empty()
            }
        })
    }
}

/// Leases all messages of queue 0 in order, for ten minutes.
fn receive() -> Command {
    Pop { queue: 0, most: 8, is_ordered: true, ..Pop::new(POPPERS, TOPIC, 600_000) }.command()
}
