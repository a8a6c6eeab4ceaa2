//! The retention workload. The log's first segments have expired when the run begins, and must be deleted. They hold
//! the first state of each POP group, and a timed message that is due during the run.

use std::path::Path;
use std::time::Duration;

use metaq::proto::message::properties::TIMER_DELAY_MS;
use metaq::proto::message::system::TIMER_TOPIC;
use metaq::proto::remoting::Command;

use crate::checkers::Violation;
use crate::client::requests::{self, SendMessage};
use crate::payload::body_of;
use crate::plan::Phase;
use crate::replicas::log_index::{LogIndex, segments};
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::LOG;
use crate::world::{NodeId, Verdict, World};

const IN_TIME: &str = "retention deletes in time";
const TOPIC: &str = "archive";
/// How far all clocks are moved ahead to make the first segments expire: twice `fileReservedTime`.
const AGE_MS: i64 = 2 * 3_600_000;
/// When the timed message is due, from the start of the run. This is after the deletion, which waits 10 s for the fsync
/// of the consume queues.
const DUE_MS: i64 = 14_000;
const WITHIN: Duration = Duration::from_secs(60);

pub(super) async fn prepare(stage: &Stage) -> Verdict {
    let world = &stage.world;
    // Send a plain message first: `insist` retries until the slaves have connected, and the timed message must be sent
    // only once.
    stage.insist(0, SendMessage::new(TOPIC, 0).command(body_of(world.next_message(), 8))).await?;
    let timed = SendMessage::new(TOPIC, 1).with(TIMER_DELAY_MS, &(AGE_MS + DUE_MS).to_string());
    stage.insist(0, timed.command(body_of(world.next_message(), 8))).await?;
    for _ in 0..12 {
        stage.insist(0, SendMessage::new(TOPIC, 0).command(body_of(world.next_message(), 3_000))).await?;
    }
    // Wait for the slaves to copy the log before moving the clocks, because a segment's age is measured from its last
    // write.
    let has_all = |node: &_| segments(&world.disk(*node)).len() > 2;
    stage
        .wait(WITHIN, IN_TIME, || {
            stage.members[0].iter().all(has_all).then_some(()).ok_or("a slave lacks the log".into())
        })
        .await?;
    world.sleep(Duration::from_secs(1)).await;
    world.nodes_by_name().into_values().for_each(|node| world.shift_clock(node, AGE_MS));
    Ok(())
}

pub(super) async fn run(stage: &Stage) -> Verdict {
    let world = &stage.world;
    stage.reach(Phase::Settled).await;
    let offset = async |request: Command| {
        let answer = stage.insist(0, request).await?;
        Ok::<u64, Violation>(answer.ext("offset").and_then(|offset| offset.parse().ok()).unwrap_or(0))
    };
    let deadline = world.now() + WITHIN;
    loop {
        let is_young = is_young_at(world, stage.present_master(0));
        let is_deleted = offset(requests::min_offset(TOPIC, 0)).await? > 0;
        sometimes!(is_deleted, "segments expired under other workloads");
        let losses = stage.losses();
        let is_first_lost = losses.took_offset(0, TOPIC, 0, 0);
        let is_timed_lost =
            losses.records().any(|it| it.topic == TIMER_TOPIC && it.real_topic.as_deref() == Some(TOPIC));
        let (checker, finding) = match offset(requests::max_offset(TOPIC, 1)).await? {
            0 if !is_timed_lost => ("timed messages are kept", "the timed message of an expired segment has not come"),
            2.. => ("timed messages come once", "the timed message of an expired segment has come twice"),
            _ if is_deleted || is_young || is_first_lost => return Ok(()),
            _ => (IN_TIME, "the master still has the messages of its expired segments"),
        };
        if world.now() > deadline {
            return Err(Violation::new(checker, finding));
        }
        world.sleep(Duration::from_secs(1)).await;
    }
}

/// Whether a recently written segment keeps the topic's first message from expiring at `node`. An old segment gets a
/// new modification time if crash recovery rewrites its end, or if a slave replicates it again.
fn is_young_at(world: &World, node: NodeId) -> bool {
    let env = world.env(node);
    let disk = world.disk(node);
    let age_of = |base: u64| {
        let file = env.disk.metadata(&Path::new(LOG).join(format!("{base:020}"))).ok()?;
        Some((base, env.clock.now().since(file.modified)))
    };
    let ages = Vec::from_iter(segments(&disk).into_iter().filter_map(age_of));
    is_kept_by_age(&ages, LogIndex::default().update(&disk).at(TOPIC, (0, 0)).map(|first| first.at))
}

/// Whether an unexpired segment begins at or before the log position `in_log_at`, so that retention keeps the message
/// there. `ages` has each segment's base position and age. False for a message that only the bucket still has.
fn is_kept_by_age(ages: &[(u64, u64)], in_log_at: Option<u64>) -> bool {
    in_log_at.is_some_and(|at| ages.iter().any(|(base, age)| *base <= at && *age < AGE_MS as u64 / 2))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_young_segment_at_or_before_a_message_excuses_it() {
        let ages = [(100, AGE_MS as u64), (200, 5), (300, AGE_MS as u64)];
        assert!(is_kept_by_age(&ages, Some(200)) && is_kept_by_age(&ages, Some(350)));
        assert!(!is_kept_by_age(&ages, Some(199)));
        assert!(!is_kept_by_age(&ages, None));
    }
}
