//! An operator drains a group or changes its users, and the master dies at the moment of its response (INV-FO-8, INV-ACL-1).
//!
//! The members have no inner credentials, so the master repeats a change of users at its slaves.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;
use metaq::proto::remoting::{Command, request, response};

use super::caller::Caller;
use super::drafts::{cluster, kill};
use crate::checkers::Violation;
use crate::client::requests;
use crate::faults::{Fault, NetFault};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::stage::failover::checkers::TABLES;
use crate::world::{Verdict, World};

pub const ADMINISTERED: Scenario = Scenario {
    name: "failover_drain_users",
    mark: "a drain was found at the next master",
    story: "a group is drained or its users change just before the master is killed; the next master has what was promised",
    draft: |draft| {
        cluster(draft);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// A request, and the text that shows its effect in the response to `look`.
struct Change {
    command: Command,
    look: i32,
    shows: String,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let caller = Caller::start(&stage).await?;
    let workload = stage.begin();
    for round in 0..3 {
        // In the last round no slave hears of the changes.
        let old = caller.master();
        let is_cut_off = round == 2;
        for peer in caller.peers_of(old).into_iter().filter(|_| is_cut_off) {
            Fault::Net(NetFault::Clog { from: world.name(old), to: world.name(peer), for_us: 6_000_000 }).apply(&world);
        }
        let is_drained = round != 1;
        let changes = [create_user(&format!("user{round}")), set_drained(is_drained)];
        let answers = join_all(changes.iter().map(|change| caller.call(old, change.command.clone()))).await;
        kill(&world.name(old), 5_000).apply(&world);
        caller.await_successor(old).await?;
        for (Change { look, shows, .. }, answer) in changes.iter().zip(answers) {
            // A remark names the slaves that lack the change.
            let is_promised = answer.is_some_and(|answer| answer.code == response::SUCCESS && answer.remark.is_none());
            let is_there = String::from_utf8_lossy(&caller.insist(Command::request(*look)).await?.body).contains(shows);
            let old = world.name(old);
            let new = world.name(caller.master());
            if is_promised && !is_there {
                return Err(Violation::new(TABLES, format!("{old} acknowledged {shows}, and {new} lacks it")));
            }
            if !is_promised && !is_cut_off {
                return Err(Violation::new(TABLES, format!("a whole group did not acknowledge {shows}")));
            }
        }
        sometimes!(is_drained && !is_cut_off, "a drain was found at the next master");
        world.sleep(Duration::from_millis(5_100)).await;
        stage.become_whole().await?;
    }
    caller.insist(set_drained(false).command).await?;
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

fn create_user(name: &str) -> Change {
    let command = Command::request(request::AUTH_CREATE_USER).with("username", name).with_body(r#"{"password":"pw"}"#);
    Change { command, look: request::AUTH_LIST_USER, shows: format!("\"{name}\"") }
}

fn set_drained(is_drained: bool) -> Change {
    let shows = format!("brokerPermission={}", if is_drained { 4 } else { 6 });
    let command = requests::configure(shows.clone());
    Change { command, look: request::GET_BROKER_CONFIG, shows }
}
