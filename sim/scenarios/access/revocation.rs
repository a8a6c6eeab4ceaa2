//! An administrator grants and revokes a user's rights while brokers crash, and a slave is promoted in the end.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;
use metaq::proto::remoting::{Command, request, response};
use parking_lot::Mutex;
use serde_json::json;

use super::checker::{CONFIDENTIAL, Journal, Window};
use super::stranger;
use super::user::{self, Habit, NAME, SECRET};
use crate::checkers::Violation;
use crate::client::{Remote, requests};
use crate::faults::{Fault, NetFault, ProcessFault};
use crate::kit::users;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::security::Security;
use crate::sometimes;
use crate::stage::{Stage, begin_faults};
use crate::well_known::{BROKER_PORT, GROUP, TOPIC};
use crate::workload::rights::GRANTED;
use crate::world::{NodeId, Verdict, World};

pub const REVOCATION: Scenario = Scenario {
    name: "revocation",
    mark: "a promoted slave refused what its master had revoked",
    story: "rights are granted and revoked in five ways while brokers crash; then the slave is promoted and must still refuse",
    draft: |d| {
        d.lan()
            .nameservers(1..=1)
            .brokers(1..=1)
            .slaves(1..=1)
            .flush(&[FlushDiskType::SyncFlush])
            .own_clients(&["user"], FAULTS_END - 4);
        let security = *d.random("tls").pick(&[Security::Users, Security::Tls]);
        d.security(security).set("slaveReadEnable", true);
        d.fault(2..=5, "faults", |d| {
            let master = d.roster.brokers[0].clone();
            let slave = d.roster.slaves[0].clone();
            let machine = d.broker();
            let us = d.random.between(1_000, 3_500_000);
            match d.random.below(4) {
                0 => Fault::Process(ProcessFault::Kill { machine, down_us: us }),
                1 => Fault::Process(ProcessFault::PowerCut { machine, down_us: us }),
                2 => Fault::Net(NetFault::Clog { from: master, to: slave, for_us: us }),
                _ => Fault::Net(NetFault::Cut { a: master, b: slave, for_us: us }),
            }
        });
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// In seconds.
const FAULTS_END: u64 = 20;
/// How long the administrator repeats a request.
const RETRY_TIMEOUT: Duration = Duration::from_secs(90);

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let master = stage.members[0][0];
    let slave = stage.members[0][1];
    stranger::start(&stage);
    let machine = world.add_node("user");
    let journal = Arc::<Mutex<Journal>>::default();
    let mut admin =
        Administrator { node: stage.clients.admin, world: world.clone(), master, slave, journal: Arc::clone(&journal) };
    admin.ask(user::send("salaries", CONFIDENTIAL), |_| true).await?;
    admin.publish().await?;
    admin.grant(true).await?;
    for (broker, habit) in [master, slave]
        .into_iter()
        .flat_map(|broker| [Habit::Send, Habit::Pull, Habit::View].map(|habit| (broker, habit)))
    {
        world.spawn(machine, user::keep_trying(world.clone(), machine, broker, habit, Arc::clone(&journal)));
    }

    begin_faults(&world, &plan);
    let mut random = world.random("revocations");
    let end = world.now() + Duration::from_secs(FAULTS_END);
    while world.now() < end {
        admin.stay(random.between(200, 1_500)).await?;
        admin.change(false, vec![revocation(random.below(5))], false).await?;
        admin.stay(random.between(200, 1_500)).await?;
        admin.grant(false).await?;
    }

    // The master's last act is a revocation.
    admin.change(false, vec![revocation(random.below(5))], true).await?;
    world.power_cut(master);
    admin.master = slave;
    admin.ask(requests::promote(true, true), |_| true).await?;
    let promoted = world.now();
    admin.stay(1_500).await?;
    let got = |code, since| {
        journal.lock().attempts.iter().any(|it| it.broker == slave && it.response == code && it.during.start > since)
    };
    sometimes!(got(response::NO_PERMISSION, promoted), "a promoted slave refused what its master had revoked");
    admin.grant(false).await?;
    let granted = world.now();
    admin.stay(1_500).await?;
    world.kill(machine);

    let stored = admin.read_all().await?;
    journal.lock().judge(&world, &stored)?;
    match got(response::SUCCESS, granted) {
        true => Ok(()),
        false => Err(Violation::new(GRANTED, "the promoted broker serves the user no request")),
    }
}

fn user_request(code: i32, body: serde_json::Value) -> Command {
    users::about(NAME, code, &body)
}

fn policy(decision: &str) -> Command {
    users::decide(NAME, decision, &["Pub", "Sub"], &[format!("Topic:{TOPIC}"), format!("Group:{GROUP}")])
}

fn revocation(way: u64) -> Command {
    match way {
        0 => policy("Deny"),
        1 => user_request(request::AUTH_DELETE_ACL, json!({})),
        2 => user_request(request::AUTH_UPDATE_USER, json!({ "userStatus": "disable" })),
        3 => user_request(request::AUTH_UPDATE_USER, json!({ "password": "another" })),
        _ => user_request(request::AUTH_DELETE_USER, json!({})),
    }
}

struct Administrator {
    world: World,
    node: NodeId,
    master: NodeId,
    slave: NodeId,
    journal: Arc<Mutex<Journal>>,
}

impl Administrator {
    /// Repeats a request until it succeeds with a response that is `enough`. That a user exists already is a success too.
    async fn ask(&self, command: Command, enough: impl Fn(&Command) -> bool) -> Result<Command, Violation> {
        let world = &self.world;
        let mut remote = Remote::new(world.env(self.node), format!("{}:{BROKER_PORT}", world.ip(self.master)));
        let end = world.now() + RETRY_TIMEOUT;
        let mut last = None;
        while world.now() < end {
            if let Ok(answer) = remote.call(command.clone(), Duration::from_secs(5)).await {
                let exists = answer.remark.as_ref().is_some_and(|remark| remark.ends_with("exists already"));
                match answer.code {
                    response::SUCCESS | response::PULL_NOT_FOUND if enough(&answer) => return Ok(answer),
                    response::USER_NOT_EXIST => return Err(Violation::new(GRANTED, "a user that was created is gone")),
                    _ if exists => return Ok(answer),
                    _ => last = Some((answer.code, answer.remark)),
                }
            }
            world.sleep(Duration::from_millis(100)).await;
        }
        Err(Violation::new("an administrator's request is carried out", format!("request {}: {last:?}", command.code)))
    }

    async fn grant(&self, everywhere: bool) -> Verdict {
        let user = json!({ "password": SECRET, "userStatus": "enable" });
        let steps = [request::AUTH_CREATE_USER, request::AUTH_UPDATE_USER].map(|code| user_request(code, user.clone()));
        self.change(true, [&steps[..], &[policy("Allow")]].concat(), everywhere).await
    }

    /// With `everywhere`, it repeats each step until the slave has it too.
    async fn change(&self, is_granted: bool, steps: Vec<Command>, everywhere: bool) -> Verdict {
        if let Some(window) = self.journal.lock().windows.last_mut() {
            window.during.end = self.world.now();
        }
        let mut brokers = vec![self.master];
        // A master vouches for the slaves that it knows, and this one may not have found it yet.
        let knows_slave = |answer: &Command| {
            self.master == self.slave || String::from_utf8_lossy(&answer.body).contains(r#""brokerId":1"#)
        };
        if everywhere {
            self.ask(Command::request(request::GET_BROKER_HA_STATUS), knows_slave).await?;
            self.world.sleep(Duration::from_secs(2)).await;
        }
        for step in steps {
            let is_copied = self.ask(step, |answer| !everywhere || answer.remark.is_none()).await?.remark.is_none();
            brokers = if is_copied { vec![self.master, self.slave] } else { vec![self.master] };
        }
        sometimes!(brokers.len() == 1, "a slave lacked a change of rights");
        self.journal.lock().windows.push(Window { during: self.world.now()..Duration::MAX, is_granted, brokers });
        Ok(())
    }

    /// Leaves the rights as they are for a while. Its first message wakes the user's long polls.
    async fn stay(&self, millis: u64) -> Verdict {
        self.publish().await?;
        self.world.sleep(Duration::from_millis(millis)).await;
        Ok(())
    }

    async fn publish(&self) -> Verdict {
        let body = format!("admin {}", self.world.next_message());
        self.journal.lock().published.insert(body.clone(), self.world.now());
        self.ask(user::send(TOPIC, &body), |_| true).await.map(drop)
    }

    async fn read_all(&self) -> Result<BTreeSet<String>, Violation> {
        let mut all = Vec::new();
        loop {
            match user::bodies(&self.ask(user::pull(all.len() as i64, 0), |_| true).await?.body) {
                bodies if bodies.is_empty() => return Ok(all.into_iter().collect()),
                bodies => all.extend(bodies),
            }
        }
    }
}
