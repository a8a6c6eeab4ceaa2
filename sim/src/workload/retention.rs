//! The log's first segments have expired when the run begins. They hold the first state of each POP group, and a timed
//! message that is due during the run.

use std::path::Path;
use std::time::Duration;

use metaq::proto::message::properties::TIMER_DELAY_MS;
use metaq::proto::remoting::Command;

use crate::checkers::Violation;
use crate::client::body_of;
use crate::kit::requests::{self, SendMessage};
use crate::replicas::log_index::segments;
use crate::replicas::LOG;
use crate::scenarios::Verdict;
use crate::sometimes;
use crate::stage::lasting::Phase;
use crate::stage::Stage;

const IN_TIME: &str = "retention deletes in time";
const TOPIC: &str = "archive";
/// Twice `fileReservedTime`.
const AGE_MS: i64 = 2 * 3_600_000;
/// After the run's beginning. A deletion waits 10 s for the fsync of the consume queues.
const DUE_MS: i64 = 14_000;
const WITHIN: Duration = Duration::from_secs(60);

pub(super) async fn prepare(stage: &Stage) -> Verdict {
    let world = &stage.world;
    let timed = SendMessage::new(TOPIC, 1).with(TIMER_DELAY_MS, &(AGE_MS + DUE_MS).to_string());
    stage.insist(0, timed.command(body_of(world.next_message(), 8))).await?;
    for _ in 0..12 {
        stage.insist(0, SendMessage::new(TOPIC, 0).command(body_of(world.next_message(), 3_000))).await?;
    }
    // A segment's age counts from its last write, at a slave too.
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
        // Recovery writes the end of a log again, and a member may have copied it anew.
        let master = world.env(stage.present_master(0));
        let oldest = master.disk.metadata(&Path::new(LOG).join(format!("{:020}", 0)));
        let is_young = oldest.is_ok_and(|file| master.clock.now().since(file.modified) < AGE_MS as u64 / 2);
        let is_deleted = offset(requests::min_offset(TOPIC, 0)).await? > 0;
        sometimes!(is_deleted, "segments expired under other workloads");
        let (checker, finding) = match offset(requests::max_offset(TOPIC, 1)).await? {
            0 => ("timed messages are kept", "the timed message of an expired segment has not come"),
            2.. => ("timed messages come once", "the timed message of an expired segment has come twice"),
            1 if is_deleted || is_young => return Ok(()),
            1 => (IN_TIME, "the master still has the messages of its expired segments"),
        };
        if world.now() > deadline {
            return Err(Violation::new(checker, finding));
        }
        world.sleep(Duration::from_secs(1)).await;
    }
}
