//! A model of what a consumer group is owed, at two replica groups with old logs (INV-OFF-3, INV-OFF-5).
//!
//! The group's one member stops and returns, keeps its offsets in memory, and outlives its topic. Meanwhile masters are
//! replaced, and replica groups are down. A message that is sent after the group began has to reach it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::body::{ConsumeType, ConsumerData, HeartbeatData, MessageModel};
use metaq::proto::filter::SubscriptionData;
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, response};

use super::caller::{Caller, send};
use super::cut_off::{start, with_grpc};
use super::owed::{ensure, replace};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{self, Pull};
use crate::history::Event;
use crate::payload::message_of;
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::workload::generated::BEGUN;
use crate::world::{Verdict, World};

pub const STARTS: Scenario = Scenario {
    play: |world, plan| play(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_starts",
        "members of three kinds stop, return and outlive their topic, across elections and outages; none skips a message",
        |draft| {
            with_grpc(draft.brokers(2..=2)).apart = true;
            draft.set("accessMessageInMemoryMaxRatio", 0);
        },
    )
}
.reaches("a group came late to a replica group that had messages for it");

const TOPIC: &str = "begun";
const BROKERS: [usize; 2] = [0, 1];
const STEPS: u32 = 10;
/// Far more than a group's messages and moves need.
const PULLS_MAX: usize = 100;
const TRIES_MAX: usize = 100;
/// Slaves have copied the offsets by then, and a master that has returned has asked the other.
const CALM: Duration = Duration::from_secs(7);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// Its group begins with its first heartbeat.
    Push,
    /// It takes a queue's end if it is told of no offset. Its group begins with its first commit.
    Pull,
    /// It asks for no offset, so it is owed only what follows an offset that it holds.
    Broadcasting,
}

struct Model {
    caller: Caller,
    random: Stream,
    kind: Kind,
    group: String,
    /// By replica group.
    connections: BTreeMap<usize, Remote>,
    offsets: BTreeMap<usize, u64>,
    has_begun: bool,
    /// The replica group that is down.
    down: Option<usize>,
    /// With their replica groups.
    owed: BTreeSet<(usize, u64)>,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, caller) = start(&world, &plan).await?;
    // docs/limits.md, "Clocks": a master that learns late of a group's start finds the position by time. It corrects
    // for the clock of another replica group, but not for that of its predecessor.
    for members in &stage.members {
        let clock = |node| world.oscillator(node).now().0;
        let latest = members.iter().map(|node| clock(*node)).max().unwrap_or_default();
        members.iter().for_each(|node| world.shift_clock(*node, latest - clock(*node)));
    }
    let mut model = Model {
        caller,
        random: world.random("steps"),
        kind: Kind::Push,
        group: String::new(),
        connections: BTreeMap::new(),
        offsets: BTreeMap::new(),
        has_begun: false,
        down: None,
        owed: BTreeSet::new(),
    };
    model.at_both(requests::make_topic(TOPIC, 1)).await?;
    for (round, kind) in [Kind::Push, Kind::Pull, Kind::Push, Kind::Broadcasting].into_iter().enumerate() {
        (model.kind, model.group, model.has_begun) = (kind, format!("starter-{round}"), false);
        model.stop();
        model.send_to_both().await?;
        model.first_start().await?;
        for _ in 0..STEPS {
            model.step().await?;
        }
        model.check().await?;
    }
    Ok(())
}

impl Model {
    fn world(&self) -> &World {
        &self.caller.stage.world
    }

    /// In half of the runs one replica group is down meanwhile. In the others the member asks it before its heartbeat.
    async fn first_start(&mut self) -> Verdict {
        let first = *self.random.pick(&BROKERS);
        let late = 1 - first;
        if self.random.chance(500) {
            self.take_down(late).await;
            self.consume(first).await?;
            self.stop();
            self.bring_back().await?;
            sometimes!(self.has_begun, "a group came late to a replica group that had messages for it");
            return self.send_to_both().await;
        }
        self.heartbeat(first).await?;
        self.send_to_both().await?;
        self.find_offset(late).await?;
        self.heartbeat(late).await?;
        // No broker knows what a member has chosen until it pulls.
        if self.kind == Kind::Pull {
            self.consume(late).await?;
        }
        Ok(())
    }

    async fn step(&mut self) -> Verdict {
        let broker = *self.random.pick(&BROKERS);
        match self.random.below(10) {
            0..=2 => self.send_to_both().await,
            3..=4 => self.consume(broker).await,
            5 => {
                self.stop();
                Ok(())
            }
            6 => {
                // Only its commits show that a member which chooses has begun.
                if self.kind == Kind::Pull {
                    self.world().sleep(CALM).await;
                }
                replace(&self.caller, self.caller.master()).await?;
                self.world().sleep(CALM).await;
                Ok(())
            }
            7 if self.kind == Kind::Push => {
                self.take_down(1 - broker).await;
                self.consume(broker).await?;
                self.bring_back().await
            }
            _ => self.make_topic_anew().await,
        }
    }

    async fn make_topic_anew(&mut self) -> Verdict {
        self.check().await?;
        self.at_both(requests::delete_topic(TOPIC)).await?;
        self.world().history().add(self.caller.stage.clients.admin, Event::MayLose);
        self.at_both(requests::make_topic(TOPIC, 1)).await?;
        self.has_begun &= self.kind == Kind::Push;
        self.send_to_both().await
    }

    async fn check(&mut self) -> Verdict {
        for broker in BROKERS {
            self.consume(broker).await?;
        }
        ensure(self.owed.is_empty(), BEGUN, format!("the {:?} member never got {:?}", self.kind, self.owed))
    }

    async fn at_both(&self, command: Command) -> Verdict {
        for broker in BROKERS {
            self.insist(broker, command.clone()).await?;
        }
        // The routes have it then.
        self.world().sleep(Duration::from_secs(1)).await;
        Ok(())
    }

    async fn insist(&self, broker: usize, command: Command) -> Result<Command, Violation> {
        self.caller.insist_at(broker, command).await
    }

    async fn send_to_both(&mut self) -> Verdict {
        // Store times count milliseconds.
        self.world().sleep(Duration::from_millis(5)).await;
        for broker in BROKERS {
            for _ in 0..self.random.between(1, 4) {
                let message = self.world().next_message();
                self.insist(broker, send(TOPIC, message, &[])).await?;
                if self.has_begun || self.offsets.contains_key(&broker) {
                    self.owed.insert((broker, message));
                }
            }
        }
        Ok(())
    }

    async fn take_down(&mut self, broker: usize) {
        self.world().sleep(CALM).await;
        self.caller.stage.members[broker].iter().for_each(|node| self.world().kill(*node));
        self.down = Some(broker);
    }

    async fn bring_back(&mut self) -> Verdict {
        let members = self.down.take().into_iter().flat_map(|broker| &self.caller.stage.members[broker]);
        members.for_each(|node| self.caller.stage.world.boot(*node));
        self.caller.stage.become_whole().await?;
        self.world().sleep(CALM).await;
        Ok(())
    }

    /// A broadcasting member keeps its offsets in a file.
    fn stop(&mut self) {
        self.connections.clear();
        if self.kind != Kind::Broadcasting || self.owed.is_empty() {
            self.offsets.clear();
        }
    }

    /// The member's request, over a new connection after an error.
    async fn call(&mut self, broker: usize, command: Command, also: &[i32]) -> Result<Command, Violation> {
        for _ in 0..TRIES_MAX {
            let master = self.caller.stage.cluster().brokers[broker];
            let remote = self.connections.entry(broker).or_insert_with(|| self.caller.connect(master));
            match remote.call(command.clone(), Duration::from_secs(3)).await {
                Ok(answer) if answer.code == response::SUCCESS || also.contains(&answer.code) => return Ok(answer),
                _ => drop(self.connections.remove(&broker)),
            }
            self.world().sleep(Duration::from_millis(200)).await;
        }
        Err(Violation::new("a broker responds", format!("request {} never succeeded", command.code)))
    }

    async fn heartbeat(&mut self, broker: usize) -> Verdict {
        let subscription =
            SubscriptionData { topic: TOPIC.to_owned(), sub_string: "*".to_owned(), ..SubscriptionData::default() };
        let mut member = ConsumerData {
            group_name: self.group.clone(),
            subscription_data_set: vec![subscription],
            ..ConsumerData::default()
        };
        match self.kind {
            Kind::Push => self.has_begun = true,
            Kind::Pull => member.consume_type = ConsumeType::ConsumeActively,
            Kind::Broadcasting => member.message_model = MessageModel::Broadcasting,
        }
        let data = HeartbeatData { consumer_data_set: vec![member], ..HeartbeatData::default() };
        self.call(broker, requests::heartbeat("starter", data), &[]).await.map(drop)
    }

    async fn find_offset(&mut self, broker: usize) -> Verdict {
        let offset = |answer: Command| answer.ext("offset").and_then(|offset| offset.parse().ok());
        let mut found = None;
        if self.kind != Kind::Broadcasting {
            let query = requests::query_offset(&self.group, TOPIC, 0, true);
            found = offset(self.call(broker, query, &[response::QUERY_NOT_FOUND]).await?);
        }
        if found.is_none() {
            found = offset(self.call(broker, requests::max_offset(TOPIC, 0), &[]).await?);
        }
        self.offsets.extend(found.map(|offset| (broker, offset)));
        Ok(())
    }

    /// Pulls until the broker has nothing more. A running member often does so before its next heartbeat.
    async fn consume(&mut self, broker: usize) -> Verdict {
        if !self.offsets.contains_key(&broker) {
            self.heartbeat(broker).await?;
            self.find_offset(broker).await?;
        } else if self.random.chance(500) {
            self.heartbeat(broker).await?;
        }
        for _ in 0..PULLS_MAX {
            let from = self.offsets[&broker];
            let commit = (self.kind != Kind::Broadcasting).then_some(from);
            let pull = Pull { commit, ..Pull::new(&self.group, TOPIC, 0, from) }.command();
            let empty = [response::PULL_NOT_FOUND, response::PULL_OFFSET_MOVED, response::PULL_RETRY_IMMEDIATELY];
            let answer = self.call(broker, pull, &empty).await?;
            if answer.code == response::PULL_NOT_FOUND {
                break;
            }
            for message in iterate(&answer.body, BodyCrc::Verify).flatten().flat_map(|record| message_of(&record)) {
                self.owed.remove(&(broker, message));
            }
            self.offsets.extend(answer.ext("nextBeginOffset").and_then(|next| Some((broker, next.parse().ok()?))));
        }
        self.has_begun |= self.kind == Kind::Pull;
        Ok(())
    }
}
