//! The runs of one case, with the checkers of INV-OP-1 and 2.

use std::net::IpAddr;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use futures::FutureExt;
use futures::future::{Either, select};
use serde_json::Value;

use super::servers::master_of;
use super::tap::Position;
use super::testbed::{Running, Testbed, eventually, finding_of};
use super::traffic::{FIFO, PLAIN, Traffic};
use super::{FINISHES, REPORTED, WORKS, views};
use crate::checkers::Violation;
use crate::interruptions::{Case, Mishap, Points};
use crate::kit::hosts::GROUPS;
use crate::random::Stream;
use crate::sometimes;
use crate::world::{NodeId, Verdict, World};

/// The operator kills a command after this time. A lost host stays down until the command has ended.
const COMMAND_LIMIT: Duration = Duration::from_secs(15);
/// Long enough for a request to take effect, and to reach slaves and NameServers.
const TAKES_EFFECT: Duration = Duration::from_millis(60);
/// A host is lost before it gets the request, while it works on it, or soon after.
const HOST_LOST_AFTER_US: [u64; 3] = [0, 500, 5_000];
/// The NameServers may or may not have noticed a lost host when the command begins.
const BEGINS_AFTER_US: [u64; 3] = [0, 5_000, 100_000];

/// Where a run is disturbed.
#[derive(Clone, Copy)]
enum Aim {
    Request(Position, Mishap),
    /// Before its first request, at the master of this replica group.
    Master(usize),
}

pub(super) struct Trials<'a> {
    testbed: &'a mut Testbed,
    case: &'a Case,
    world: World,
    random: Stream,
    /// The views before and after the undisturbed run, and its points.
    before: Vec<Value>,
    after: Vec<Value>,
    points: Vec<Position>,
    /// What has happened in the current trial, for its finding.
    story: String,
}

impl<'a> Trials<'a> {
    pub fn new(testbed: &'a mut Testbed, case: &'a Case) -> Self {
        let world = testbed.hosts.world.clone();
        let random = world.random(&case.line);
        Trials {
            testbed,
            case,
            world,
            random,
            before: Vec::new(),
            after: Vec::new(),
            points: Vec::new(),
            story: String::new(),
        }
    }

    /// Returns all failures. It ends early only if the case cannot be prepared again.
    pub async fn run(&mut self, mishaps: &[Mishap], points: &Points) -> Vec<Violation> {
        self.story = format!("`{}` undisturbed", self.case.line);
        if let Err(failure) = self.trial(None).await {
            return vec![failure];
        }
        let mut failures: Vec<Violation> = Vec::new();
        for &mishap in mishaps {
            for number in self.chosen(mishap, points) {
                self.story = format!("`{}`, {mishap:?} at point {number} of {}", self.case.line, self.count(mishap));
                let aim = self.aim(mishap, number);
                failures.extend(self.trial(Some(aim)).await.err());
                if failures.last().is_some_and(|failure| failure.checker == WORKS) {
                    return failures;
                }
            }
        }
        failures
    }

    /// The number of points at which this mishap can strike.
    fn count(&self, mishap: Mishap) -> usize {
        match mishap {
            Mishap::LostMaster => GROUPS,
            _ => self.points.len(),
        }
    }

    fn aim(&mut self, mishap: Mishap, number: usize) -> Aim {
        if mishap == Mishap::LostMaster {
            return Aim::Master(number);
        }
        let mut position = self.points[number];
        // The others come after the last read of a stretch, when all checks are made.
        if position.reads > 0 && matches!(mishap, Mishap::LostResponse | Mishap::LostHost) {
            position.reads = 1 + self.random.below(position.reads);
        }
        Aim::Request(position, mishap)
    }

    fn chosen(&self, mishap: Mishap, points: &Points) -> Vec<usize> {
        let count = self.count(mishap);
        let is_stale_send = mishap == Mishap::StaleSend;
        let is_chosen = |number: &usize| match points {
            _ if is_stale_send && self.case.removes.is_none() => false,
            Points::All => true,
            Points::Percent(percent) => *number == count * percent / 100 || (is_stale_send && *number == 0),
            Points::Numbers(numbers) => numbers.contains(number),
        };
        (0..count).filter(is_chosen).collect()
    }

    async fn trial(&mut self, aim: Option<Aim>) -> Verdict {
        self.testbed.note(&self.story);
        let verdict = self.under_traffic(aim).boxed_local().await;
        verdict.map_err(|it| Violation::new(it.checker, format!("{}: {}", self.story, it.finding)))
    }

    async fn under_traffic(&mut self, aim: Option<Aim>) -> Verdict {
        self.prepare().await?;
        let may_move_keys = self.case.line.contains("--ordered pause");
        let mut traffic = Traffic::new(&self.testbed.hosts, self.testbed.node, may_move_keys);
        // A command waits only for consumer groups that have offsets.
        if may_move_keys || self.case.removes.is_some() {
            traffic.drain(FIFO).await?;
            traffic.drain(PLAIN).await?;
        }
        traffic.insist_on_send().await.map_err(finding_of(WORKS))?;
        let command = match aim {
            None => self.undisturbed().map(|outcome| outcome.map_err(finding_of(WORKS))).boxed_local(),
            Some(aim) => self.disturbed(aim).boxed_local(),
        };
        match select(command, traffic.run().boxed_local()).await {
            Either::Left((verdict, _)) => verdict?,
            Either::Right(_) => unreachable!("the traffic does not end"),
        }
        traffic.finish().await
    }

    /// A former master cannot take over until it has rejoined its in-sync set.
    async fn prepare(&mut self) -> Verdict {
        if !self.case.places_masters {
            return self.testbed.prepare(&self.case.prepare).await;
        }
        self.testbed.await_whole(1).await.map_err(finding_of(WORKS))?;
        self.testbed.prepare(&self.case.prepare).await?;
        self.testbed.await_whole(1).await.map_err(finding_of(WORKS))
    }

    async fn undisturbed(&mut self) -> Result<()> {
        self.testbed.await_caught_up().await?;
        self.before = self.steady_state().await?;
        let running = self.testbed.launch(&self.case.line, self.case.logins.first());
        let tap = running.tap.clone();
        self.outcome(running).await?;
        self.points = tap.points();
        self.after = self.steady_state().await?;
        ensure!(self.before != self.after, "the views show no change: {}", Value::from(self.after.clone()));
        Ok(())
    }

    async fn disturbed(&mut self, aim: Aim) -> Verdict {
        self.await_state(self.before.clone()).await.context("after the preparation").map_err(finding_of(WORKS))?;
        let mut stale = Traffic::new(&self.testbed.hosts, self.testbed.node, false);
        let (mishap, outcome) = match aim {
            Aim::Request(position, mishap) => (mishap, self.interrupt(position, mishap, &mut stale).await),
            Aim::Master(group) => {
                let host = self.testbed.host_of_master(group).await.map_err(finding_of(WORKS))?;
                (Mishap::LostMaster, self.run_without(host).await)
            }
        };
        let has_lost_host = matches!(mishap, Mishap::LostHost | Mishap::LostMaster);
        self.story += &match &outcome {
            Ok(()) => " (it succeeded)".to_owned(),
            Err(error) => format!(" ({error:#})"),
        };
        self.world.sleep(TAKES_EFFECT).await;
        if has_lost_host || self.case.places_masters {
            self.testbed.hosts.nodes.iter().for_each(|host| self.world.boot(*host));
            self.testbed.await_whole(1).await.map_err(finding_of(WORKS))?;
        }
        if mishap == Mishap::StaleSend {
            stale.drain(PLAIN).await?;
        }

        // A command may succeed with a queue left for its consumers, and an election may move a master again.
        let has_new_work = mishap == Mishap::StaleSend || (has_lost_host && self.case.places_masters);
        let mut reported = Ok(());
        if !has_new_work {
            let world = self.world.clone();
            reported = eventually(&world, async || self.check_reported(outcome.is_ok()).await).await;
        }
        self.repeat().await.map_err(finding_of(FINISHES))?;
        reported.map_err(finding_of(REPORTED))
    }

    /// Kills a host, runs the line during the election, and returns how it has ended.
    async fn run_without(&mut self, host: NodeId) -> Result<()> {
        self.world.kill(host);
        self.story += &format!(", {} at {:.3?}", self.world.name(host), self.world.now());
        let delay_us = *self.random.pick(&BEGINS_AFTER_US);
        self.world.sleep(Duration::from_micros(delay_us)).await;
        self.outcome(self.testbed.launch(&self.case.line, self.case.logins.first())).await
    }

    /// Runs the line into its mishap, and returns how it has ended.
    async fn interrupt(&mut self, position: Position, mishap: Mishap, stale: &mut Traffic) -> Result<()> {
        let old_routes = match mishap {
            Mishap::StaleSend => self.testbed.servers.brokers().await?,
            _ => Vec::new(),
        };
        let mut running = self.testbed.launch(&self.case.line, self.case.logins.first());
        let struck = match select(running.tap.arm(position, mishap), &mut running.outcome).await {
            Either::Left((struck, _)) => struck?,
            // It has polled less often than the undisturbed run.
            Either::Right((outcome, _)) => return outcome?.map(drop),
        };
        sometimes!("a command met a mishap at one of its requests");
        self.story += &format!(", {} to {} at {:.3?}", struck.request, struck.host, self.world.now());
        match mishap {
            Mishap::End => {
                self.world.sleep(TAKES_EFFECT).await;
                self.testbed.clear_terminal();
                bail!("it was killed");
            }
            Mishap::LostResponse => {}
            Mishap::LostMaster => unreachable!("it strikes at no request"),
            Mishap::LostHost => {
                let delay_us = *self.random.pick(&HOST_LOST_AFTER_US);
                self.world.sleep(Duration::from_micros(delay_us)).await;
                let is_asked = |host: &NodeId| IpAddr::V4(self.world.ip(*host)) == struck.host;
                self.world.kill(self.testbed.hosts.nodes.iter().copied().find(is_asked).expect("only hosts serve"));
            }
            Mishap::StaleSend => {
                self.world.sleep(TAKES_EFFECT).await;
                let queue = self.case.removes.as_ref().expect("only such a case has this mishap");
                let sent = stale.send_stale(master_of(&old_routes, &queue.0)?, queue).await;
                sometimes!(sent.is_ok(), "a send with an old route was acknowledged");
                running.tap.release();
            }
        }
        self.outcome(running).await
    }

    async fn outcome(&self, running: Running) -> Result<()> {
        let ended = self.world.timeout(COMMAND_LIMIT, running.outcome).await;
        self.testbed.clear_terminal();
        let last_line = running.last_line.lock().clone();
        match ended {
            Some(outcome) => outcome?.map(drop),
            None => bail!("it does not end, and has last printed `{last_line}`"),
        }
    }

    /// INV-OP-2. A command that has succeeded may leave nothing undone that health is silent about.
    async fn check_reported(&mut self, has_succeeded: bool) -> Result<()> {
        let state = self.state().await?;
        if state == self.after || (state == self.before && !has_succeeded) {
            return Ok(());
        }
        let findings = self.findings().await?;
        let is_named = findings.iter().any(|it| it.contains(&self.case.health_names) && it.contains("`metaq "));
        ensure!(is_named, "{}, and health finds {findings:?}", self.difference(&state, &self.after));
        sometimes!("health named an unfinished command");
        Ok(())
    }

    /// The text of each row of health that is not `ok`.
    async fn findings(&self) -> Result<Vec<String>> {
        let rows = self.testbed.run("cluster health").await?;
        let troubled = rows.as_array().into_iter().flatten().filter(|row| row["state"] != "ok");
        Ok(troubled.filter_map(|row| row["what"].as_str()).map(str::to_owned).collect())
    }

    /// INV-OP-1.
    async fn repeat(&mut self) -> Result<()> {
        let case = self.case;
        if case.toggles && self.state().await? == self.after && self.unfinished().await?.is_none() {
            return Ok(());
        }
        let mut outcome = self.outcome(self.testbed.launch(&case.line, case.logins.first())).await;
        for login in case.logins.iter().skip(1) {
            if outcome.is_err() {
                outcome = self.outcome(self.testbed.launch(&case.line, Some(login))).await;
            }
        }
        let repeat = match outcome {
            Ok(()) => "the repeat succeeds".to_owned(),
            Err(error) if case.refuses_when_done && metaq::simulated::is_refusal(&error) => {
                format!("the repeat says `{error:#}`")
            }
            Err(error) => return Err(error.context("the repeat fails")),
        };
        self.await_state(self.after.clone()).await.context(repeat)?;
        self.unfinished().await?.map_or(Ok(()), |finding| bail!("after the repeat, health still finds: {finding}"))
    }

    async fn unfinished(&self) -> Result<Option<String>> {
        Ok(self.findings().await?.into_iter().find(|finding| finding.contains("unfinished")))
    }

    async fn state(&mut self) -> Result<Vec<Value>> {
        views::read(self.testbed, &self.case.views).await
    }

    async fn steady_state(&mut self) -> Result<Vec<Value>> {
        let world = self.world.clone();
        world.sleep(TAKES_EFFECT * 2).await;
        eventually(&world, async || self.state().await).await
    }

    async fn await_state(&mut self, wanted: Vec<Value>) -> Result<()> {
        let world = self.world.clone();
        eventually(&world, async || self.check_state(&wanted).await).await
    }

    async fn check_state(&mut self, wanted: &[Value]) -> Result<()> {
        let state = self.state().await?;
        ensure!(state == wanted, "{}", self.difference(&state, wanted));
        Ok(())
    }

    fn difference(&self, state: &[Value], wanted: &[Value]) -> String {
        let differing = (0..state.len()).filter(|index| state[*index] != wanted[*index]);
        let describe =
            |index: usize| format!("{:?} is {} and not {}", self.case.views[index].source, state[index], wanted[index]);
        Vec::from_iter(differing.map(describe)).join("; ")
    }
}
