//! Workloads as data, and the two steps in which each one runs on any layout.

use std::collections::BTreeSet;

use anyhow::ensure;
use serde::{Deserialize, Serialize};

use super::generated::{self, Choice, Prepared, Script};
use super::{flow, retention, rights, rules, tier};
use crate::plan::{is_default, Plan};
use crate::random::Stream;
use crate::routes::routes_are_true;
use crate::scenarios::Verdict;
use crate::security::Security;
use crate::stage::{Bounds, Stage};

/// Something that people do with a cluster. It has topics of its own, and brings its checkers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Work {
    /// An application sends and consumes.
    Flow(Flow),
    /// Clients take steps that were drawn from all that the servers serve, and a reference model judges them.
    Generated(Script),
    /// A preset of that: topics and groups are created, changed and deleted, and offsets are reset.
    Changes,
    /// An administrator changes users and rights, and those users try every kind of request.
    Rights,
    /// A gRPC client goes through the documented responses, step by step.
    Rules,
    /// The oldest segments have expired, and are deleted while the others work.
    Retention,
    /// All brokers have a bucket. A consumer reads old messages, and backups are restored at the end.
    Tier(Tiering),
}

/// How a bucket is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Tiering {
    /// Beside other workloads. With [`Work::Retention`], the first messages leave the local log.
    Plain,
    /// All clocks gain hours again and again, which no other workload bears.
    Aging,
    /// The bucket never responds, from before the first start on.
    Unreachable,
}

/// A producer, a topic, and a group of two consumers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Flow {
    /// The name of its topic and its group. Its machines and users are named after it.
    pub topic: String,
    /// What the producer sends.
    pub sends: Sends,
    /// How it connects.
    pub sends_via: Via,
    /// How the group consumes.
    pub consumes: Consumes,
    /// How its members connect.
    pub consumes_via: Via,
    /// What they subscribe to.
    #[serde(default, skip_serializing_if = "is_default")]
    pub filter: Filter,
    /// An operator adds queues, and later removes queues that hold messages.
    #[serde(default, skip_serializing_if = "is_default")]
    pub resized: bool,
    /// The most sends among the faults that heal, and again after the lasting ones have struck.
    pub messages: u64,
}

/// What a producer sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Sends {
    /// Single messages and batches.
    Plain,
    /// Messages of three keys.
    Ordered,
    /// It commits, rolls back, or waits for the back-check.
    Transactional,
    /// It recalls some.
    Timed,
}

/// How a group consumes. All but the orderly ones fail some messages once, and some every time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Consumes {
    /// Pulls and commits. Remoting only.
    Pull,
    /// The same under queue locks, for which the members compete.
    Orderly,
    /// Receives with an invisible time.
    Pop,
    /// The same in an ordered group.
    Fifo,
    /// Receives with renewed leases, and cannot read one message. gRPC only.
    Push,
    /// The same, but it works on one message for longer than a lease lasts without renewal.
    SlowPush,
    /// Pulls at first, and leaves its retries to the gRPC consumers that replace it.
    PullThenPop,
}

/// How a client reaches the brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Via {
    /// With one NameServer, and a route every 30 s.
    Remoting,
    /// With one endpoint.
    Grpc,
    /// gRPC with a new connection for each call.
    Proxy,
}

/// A subscription.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Filter {
    /// Every message.
    #[default]
    All,
    /// Six of seven, by tag.
    Tag,
    /// The same by a property.
    Sql,
}

impl Work {
    /// How many of its clients are connected at one time, at most.
    pub(crate) fn clients(&self) -> usize {
        match self {
            Work::Flow(_) | Work::Rights | Work::Rules | Work::Tier(_) => 3,
            Work::Retention => 1,
            // Each command and each send of the library has connections of its own.
            Work::Generated(_) | Work::Changes => 40,
        }
    }
}

impl Consumes {
    /// The ways in which such a consumer can connect.
    pub fn vias(self) -> &'static [Via] {
        match self {
            Consumes::Pull | Consumes::Orderly => &[Via::Remoting],
            Consumes::Pop | Consumes::Fifo => &[Via::Remoting, Via::Grpc, Via::Proxy],
            Consumes::Push | Consumes::SlowPush | Consumes::PullThenPop => &[Via::Grpc, Via::Proxy],
        }
    }

    /// Whether the group never pulls.
    pub(crate) fn is_pop(self) -> bool {
        !matches!(self, Consumes::Pull | Consumes::Orderly | Consumes::PullThenPop)
    }

    pub(super) fn is_push(self) -> bool {
        matches!(self, Consumes::Push | Consumes::SlowPush)
    }
}

impl Flow {
    /// The producer's and the two consumers'.
    pub(super) fn machines(&self) -> [String; 3] {
        let topic = &self.topic;
        [format!("producer-{topic}"), format!("consumer-{topic}-0"), format!("consumer-{topic}-1")]
    }
}

impl Work {
    /// The machines that it adds. The others work on the administrator's.
    pub(crate) fn machines(&self) -> Vec<String> {
        match self {
            Work::Flow(flow) => flow.machines().into(),
            Work::Generated(script) => script.machines(),
            _ => Vec::new(),
        }
    }
}

/// Refuses combinations that cannot run.
pub(crate) fn validate(plan: &Plan) -> anyhow::Result<()> {
    let mut names = BTreeSet::new();
    for work in &plan.workloads {
        let name = match work {
            Work::Flow(Flow { topic, consumes, consumes_via, resized, messages, .. }) => {
                let is_number = |rest: &str| rest.parse::<u8>().is_ok_and(|number| number.to_string() == rest);
                ensure!(
                    topic.strip_prefix("flow").is_some_and(is_number),
                    "a flow's topic is flow0 to flow255, not {topic:?}"
                );
                ensure!(*messages > 0, "{topic}: `messages` is 1 at least");
                let vias = consumes.vias();
                ensure!(
                    vias.contains(consumes_via),
                    "{topic}: {consumes:?} needs one of {vias:?}, not {consumes_via:?}"
                );
                ensure!(!resized || consumes.is_pop(), "{topic}: only POP groups finish a queue that is removed");
                topic.clone()
            }
            Work::Tier(_) => "Tier".to_owned(),
            Work::Generated(script) => script.validate(plan).map(|()| "Generated".to_owned())?,
            Work::Changes => "Generated".to_owned(),
            other => format!("{other:?}"),
        };
        ensure!(
            *work != Work::Rights || plan.security != Security::Open,
            "the workload `rights` needs `security`: `users` or `tls`"
        );
        ensure!(names.insert(name.clone()), "the workload {name} stands twice");
    }
    Ok(())
}

/// Before any fault: makes the topics, groups and users of a plan's workloads.
pub(crate) async fn prepare(stage: &Stage) -> Verdict {
    let plan = &stage.plan;
    let mut workloads = stage.plan.workloads.clone();
    validate(plan).map_err(|error| crate::checkers::Violation::new("a plan can run", error.to_string()))?;
    if !workloads.is_empty() && plan.failover.is_none() {
        routes_are_true(&stage.clients, Bounds::of(plan).registered).await?;
    }
    // The first records of POP groups are to expire, and the messages that the others store are not.
    workloads.sort_by_key(|work| (!matches!(work, Work::Flow(_) | Work::Tier(_)), *work != Work::Retention));
    for work in workloads {
        match work {
            Work::Flow(flow) => flow::prepare(stage, &flow).await?,
            Work::Generated(script) => stage.progress().generated = Some(generated::prepare(stage, script).await?),
            Work::Changes => stage.progress().generated = Some(generated::prepare(stage, changes(plan)).await?),
            Work::Rights => rights::prepare(stage).await?,
            Work::Rules => rules::prepare(stage).await?,
            Work::Retention => retention::prepare(stage).await?,
            Work::Tier(_) => tier::prepare(stage).await?,
        }
    }
    Ok(())
}

fn changes(plan: &Plan) -> Script {
    const ROWS: &[&str] = &["send", "delete_topic", "delete_group", "reset"];
    let mut random = Stream::new(plan.seed, "changes");
    let mut script = Script::without_steps(&mut random, false);
    script.draw_steps(plan, Choice::Only(ROWS), random);
    script
}

/// Works through all [phases](crate::stage::lasting::Phase), and judges what happened.
pub(crate) async fn run(stage: &Stage, work: Work) -> Verdict {
    match work {
        Work::Flow(flow) => flow::run(stage, flow).await,
        Work::Generated(_) | Work::Changes => {
            let prepared: Option<Prepared> = stage.progress().generated.take();
            generated::run(prepared.expect("the stage has prepared it")).await
        }
        Work::Rights => rights::run(stage).await,
        Work::Rules => rules::run(stage).await,
        Work::Retention => retention::run(stage).await,
        Work::Tier(tiering) => tier::run(stage, tiering).await,
    }
}
