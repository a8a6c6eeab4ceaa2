//! A command can stop anywhere. Each line of `table.yaml` runs once undisturbed, on three hosts with three replica groups.
//! Then it runs again for each point among its requests, and meets a mishap there.

mod election;
mod testbed;
mod rolling;
mod servers;
mod table;
mod tap;
mod traffic;
mod trial;
mod views;

use std::future::Future;
use std::sync::Arc;

use futures::FutureExt;

use self::testbed::Testbed;
use self::trial::Trials;
use super::{Scenario, Subject};
use crate::checkers::Violation;
use crate::draft::Draft;
use crate::interruptions::{Interruptions, Mishap, Points};
use crate::kit::hosts::Hosts;
use crate::kit::operator::work_on;
use crate::plan::Plan;
use crate::security::Security;
use crate::world::{Verdict, World};

/// INV-OP-1.
pub(crate) const FINISHES: &str = "the same line finishes an interrupted command";
/// INV-OP-2.
pub(crate) const REPORTED: &str = "health names what a command has left unfinished";
/// INV-OP-3.
pub(crate) const NOT_STRANDED: &str = "a command strands no acknowledged message";
/// INV-OP-5.
pub(crate) const KEYS_STAY: &str = "keys move only when asked, and behind their messages";
pub(crate) const SAFE_TO_STOP: &str = "a host may stop only if sends go on without it";
pub(crate) const ONE_TIME_OUT: &str = "a silent host costs a report one time-out";
const FOLLOWS: &str = "a command follows an election";
const WORKS: &str = "a healthy cluster carries out a command";

pub const SUBJECT: Subject = Subject {
    name: "commands",
    about: "Commands that are interrupted",
    scenarios: &[(INTERRUPTED, 24), (EVERY_POINT, 1), (ROLLING, 3), (ELECTION, 6)],
};

const STRUCK: &str = "a command met a mishap at one of its requests";

/// Seeds take these in turn. Few cases have a stale send, so it needs no runs of its own. Nor does a lost master,
/// which has only three points.
const MISHAPS: [&[Mishap]; 3] =
    [&[Mishap::End, Mishap::StaleSend], &[Mishap::LostResponse], &[Mishap::LostHost, Mishap::LostMaster]];

const INTERRUPTED: Scenario = scenario("interrupted", "related commands are each interrupted at one point", |d| {
    let families = table::families();
    let seed = d.plan().seed as usize;
    let family = &families[seed % families.len()];
    let round = seed / families.len();
    let percent = if round == 0 { 50 } else { d.random("point").below(100) as usize };
    let mishaps = MISHAPS[round % MISHAPS.len()].to_vec();
    draft(d, family.security, Interruptions { cases: family.cases.clone(), mishaps, points: Points::Percent(percent) });
});

const EVERY_POINT: Scenario = scenario("every_point", "one command meets one mishap at each of its points", |d| {
    let cases = table::cases();
    let seed = d.plan().seed as usize;
    let (security, case) = cases[seed / MISHAPS.len() % cases.len()];
    let mishaps = MISHAPS[seed % MISHAPS.len()].to_vec();
    draft(d, security, Interruptions { cases: vec![case.clone()], mishaps, points: Points::All });
});

const ROLLING: Scenario = Scenario {
    name: "may_stop",
    mark: "all hosts were restarted in turn",
    story: "each host is stopped as soon as `cluster may-stop` allows it",
    draft: |d| draft_hosts(d, Security::default()),
    play: |world, plan| as_operator(world, plan, rolling::restart_all).boxed_local(),
};

const ELECTION: Scenario = Scenario {
    name: "during_election",
    mark: "commands ran during an election",
    story: "commands begin just after a master is killed, loses its power, or hands over",
    draft: |d| draft_hosts(d, Security::default()),
    play: |world, plan| as_operator(world, plan, election::run_during_elections).boxed_local(),
};

const fn scenario(name: &'static str, story: &'static str, draft: fn(&mut Draft)) -> Scenario {
    Scenario { name, mark: STRUCK, story, draft, play: |world, plan| play(world, plan).boxed_local() }
}

fn draft(d: &mut Draft, security: Security, interruptions: Interruptions) {
    draft_hosts(d, security);
    d.interrupt(interruptions);
}

fn draft_hosts(d: &mut Draft, security: Security) {
    d.lan().usual().in_memory().security(security);
    d.draw_for_nameservers("orderMessageEnable", &[true]);
    let layout = d.failover();
    // Heartbeats are half of the cost of an idle cluster.
    layout.members.insert("brokerHeartbeatInterval".to_owned(), "500".to_owned());
    // A master that moves by itself would be a second mishap.
    layout.controllers.insert("spreadMasters".to_owned(), "false".to_owned());
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let Some(interruptions) = plan.interruptions.clone() else {
        return Err(Violation::new("a plan can run", "this scenario needs `interruptions`"));
    };
    as_operator(world, plan, move |testbed| run_cases(testbed, interruptions)).await
}

/// Starts the hosts, and runs `story` on the operator's machine.
async fn as_operator<F: Future<Output = Verdict> + 'static>(
    world: World,
    plan: Arc<Plan>,
    story: impl FnOnce(Testbed) -> F + Send + 'static,
) -> Verdict {
    let hosts = Hosts::start(&world, &plan);
    let node = world.add_node("operator");
    work_on(&world, node, move || async move { story(Testbed::start(hosts, node).await?).await }).await
}

/// Goes on after a point has failed. The verdict has the checker of the first failure, and the findings of all.
async fn run_cases(mut testbed: Testbed, interruptions: Interruptions) -> Verdict {
    let mut failures: Vec<Violation> = Vec::new();
    for case in &interruptions.cases {
        let mut trials = Trials::new(&mut testbed, case);
        failures.extend(trials.run(&interruptions.mishaps, &interruptions.points).await);
    }
    let Some((first, others)) = failures.split_first() else { return Ok(()) };
    let others = others.iter().map(|other| format!("\n  also: {other}"));
    Err(Violation::new(first.checker, format!("{}{}", first.finding, String::from_iter(others))))
}
