//! A tool's request about one topic or group leaves all others alone, also those whose names begin alike.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::FutureExt;
use metaq::proto::body::{from_slice, ConsumerOffsetSerializeWrapper};
use metaq::proto::remoting::requests::CloneGroupOffset;
use metaq::proto::remoting::{request, Command};

use crate::checkers::Violation;
use crate::kit::exact::{choices, crashes};
use crate::kit::operator::Request;
use crate::kit::peer::Peer;
use crate::kit::requests;
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::{Scenario, Verdict};
use crate::sometimes;
use crate::stage::Stage;
use crate::world::World;

pub const SCENARIO: Scenario = Scenario {
    name: "bystanders",
    mark: "a group kept its other offsets when a topic was deleted",
    story:
        "several groups consume several topics; a tool deletes, resets and clones some while the broker restarts, and \
            the other offsets and messages stay",
    draft: |d| {
        d.lan().draw("flushConsumerOffsetInterval", &[100, 1_000]);
        crashes(d, CHANGES, 500);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const ALONE: &str = "a tool changes only what it names";
const TOPICS: [&str; 4] = ["pay", "pay2", "pay-out", "parcels"];
const GROUPS: [&str; 4] = ["bill", "bill2", "bill-out", "shipping"];
const QUEUES: [i32; 2] = [0, 1];
/// Messages in each queue.
const END: i64 = 4;
const CHANGES: u32 = 7;

/// Offsets by topic, group and queue.
type Table = BTreeMap<(String, String, i32), i64>;

struct Story {
    stage: Stage,
    random: Stream,
    tool: Peer,
    topics: Vec<&'static str>,
    groups: Vec<&'static str>,
    offsets: Table,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::without_workload(&world, &plan).await;
    let tool = stage.peer("tool");
    let topics = TOPICS.to_vec();
    let groups = GROUPS.to_vec();
    let mut story = Story { stage, random: choices(&world), tool, topics, groups, offsets: Table::new() };
    story.fill().await?;
    let first = story.random.below(4);
    for change in 0..u64::from(CHANGES) {
        let command = story.change((first + change) % 4);
        let what = format!("request {}", command.code);
        story.tool.ask(command).await?;
        story.check(&what).await?;
        world.sleep(story.stage.saved_within()).await;
        if story.stage.crash_point().await?.is_some() {
            story.tool = story.stage.peer("tool");
            story.check(&format!("{what} and a restart")).await?;
        }
    }
    Ok(())
}

impl Story {
    /// Sends to every queue, and commits an offset of every group there.
    async fn fill(&mut self) -> Verdict {
        for (topic, queue) in TOPICS.into_iter().flat_map(|topic| QUEUES.map(|queue| (topic, queue))) {
            for _ in 0..END {
                self.tool.ask(Request { topic, queue, ..Request::new(&self.stage.world) }.command()).await?;
            }
        }
        self.tool.join(&GROUPS).await?;
        for (topic, group) in TOPICS.into_iter().flat_map(|topic| GROUPS.map(|group| (topic, group))) {
            for queue in QUEUES {
                let offset = self.random.between(1, END as u64) as i64;
                self.tool.ask(requests::commit(group, topic, queue as u32, offset as u64)).await?;
                self.offsets.insert((topic.to_owned(), group.to_owned(), queue), offset);
            }
        }
        Ok(())
    }

    /// Applies a change to the expected offsets, and returns the request for it.
    fn change(&mut self, kind: u64) -> Command {
        let random = &mut self.random;
        let topic = *random.pick(&self.topics);
        let group = *random.pick(&self.groups);
        let key = |group: &str, queue| (topic.to_owned(), group.to_owned(), queue);
        match kind {
            0 => {
                self.topics.retain(|other| *other != topic);
                self.offsets.retain(|(other, ..), _| other != topic);
                sometimes!(!self.offsets.is_empty(), "a group kept its other offsets when a topic was deleted");
                requests::delete_topic(topic)
            }
            1 => {
                self.groups.retain(|other| *other != group);
                self.offsets.retain(|(_, other, _), _| other != group);
                requests::delete_group(group, true)
            }
            2 => {
                let queue_id = *random.pick(&QUEUES);
                self.offsets.insert(key(group, queue_id), 0);
                requests::reset(group, topic, queue_id, Some(0), 0)
            }
            _ => {
                let source = *self.groups.iter().find(|other| **other != group).expect("two groups are never deleted");
                for queue in QUEUES {
                    self.offsets.insert(key(group, queue), self.offsets[&key(source, queue)]);
                }
                let src_group = source.into();
                let dest_group = group.into();
                let topic = Some(topic.into());
                let header = CloneGroupOffset { src_group, dest_group, topic, offline: true };
                Command::request(request::CLONE_GROUP_OFFSET).with_ext(&header)
            }
        }
    }

    async fn check(&mut self, after: &str) -> Verdict {
        let broken = |finding: String| Violation::new(ALONE, format!("after {after}: {finding}"));
        let response = self.tool.ask(Command::request(request::GET_ALL_CONSUMER_OFFSET)).await?;
        let all = from_slice::<ConsumerOffsetSerializeWrapper>(&response.body);
        let mut found = Table::new();
        for (key, queues) in all.map_err(|error| broken(error.to_string()))?.offset_table {
            let Some((topic, group)) = key.split_once('@').filter(|(topic, _)| TOPICS.contains(topic)) else {
                continue;
            };
            found.extend(queues.into_iter().map(|(queue, at)| ((topic.to_owned(), group.to_owned(), queue), at)));
        }
        if let Some(key) = found.keys().chain(self.offsets.keys()).find(|key| found.get(key) != self.offsets.get(key)) {
            return Err(broken(format!("{key:?} is at {:?}, not {:?}", found.get(key), self.offsets.get(key))));
        }
        for (topic, queue) in self.topics.iter().flat_map(|topic| QUEUES.map(|queue| (topic, queue))) {
            let min = requests::min_offset(topic, queue as u32);
            let max = requests::max_offset(topic, queue as u32);
            for (ask, expected) in [(min, 0), (max, END)] {
                let code = ask.code;
                let response = self.tool.ask(ask).await?;
                if response.ext("offset") != Some(&expected.to_string()) {
                    let said = response.ext("offset");
                    return Err(broken(format!("{topic}/{queue} holds 0 to {END}, and request {code} gets {said:?}")));
                }
            }
        }
        Ok(())
    }
}
