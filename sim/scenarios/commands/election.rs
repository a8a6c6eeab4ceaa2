//! An operator runs commands just after a master is lost or replaced. All have to succeed at their first try.

use std::time::Duration;

use anyhow::{Result, ensure};
use futures::future::try_join_all;

use super::testbed::{Testbed, eventually, finding_of};
use super::traffic::{FIFO, PLAIN, READERS};
use super::{FOLLOWS, WORKS};
use crate::interruptions::Step;
use crate::kit::hosts::GROUPS;
use crate::plan::broker_name;
use crate::sometimes;
use crate::world::Verdict;

/// How a replica group comes to another master.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    Kill,
    PowerCut,
    Promotion,
}

const BEGINS_AFTER_MS: [u64; 4] = [0, 5, 100, 1_500];
/// Long enough for slaves to learn that the last messages are confirmed.
const SLAVES_KNOW: Duration = Duration::from_secs(2);

pub(super) async fn run_during_elections(mut testbed: Testbed) -> Verdict {
    let world = testbed.hosts.world.clone();
    let mut random = world.random("elections");
    for (round, cause) in [Cause::Kill, Cause::PowerCut, Cause::Promotion].into_iter().enumerate() {
        testbed.prepare(&[Step::Fill(PLAIN.to_owned())]).await?;
        world.sleep(SLAVES_KNOW).await;
        let group = random.below(GROUPS as u64) as usize;
        let broker = broker_name(group);
        let host = testbed.host_of_master(group).await.map_err(finding_of(WORKS))?;
        let queues = round + 2;
        let mut lines = lines(&broker);
        match cause {
            Cause::Kill => world.kill(host),
            Cause::PowerCut => world.power_cut(host),
            Cause::Promotion => lines.push(format!("broker promote {broker}")),
        }
        if cause != Cause::Promotion {
            lines.push(format!("topic update {FIFO} --queues {queues} --ordered pause --settle 300ms"));
            world.sleep(Duration::from_millis(*random.pick(&BEGINS_AFTER_MS))).await;
        }
        testbed.note(&format!("commands begin: {cause:?} at {broker}"));
        run_all(&testbed, &lines, GROUPS * (round + 1)).await.map_err(finding_of(FOLLOWS))?;

        world.boot(host);
        testbed.await_whole(GROUPS).await.map_err(finding_of(WORKS))?;
        if cause != Cause::Promotion {
            let checked = eventually(&world, async || check_key_queues(&testbed, queues).await).await;
            checked.map_err(finding_of(FOLLOWS))?;
        }
    }
    sometimes!("commands ran during an election");
    Ok(())
}

/// The first line reads all messages. The others stand for each way in which a command finds its brokers.
fn lines(broker: &str) -> Vec<String> {
    vec![
        format!("tail {PLAIN} --from begin"),
        format!("offset search {PLAIN} --time 1h"),
        format!("topic show {PLAIN}"),
        format!("group lag {READERS}"),
        format!("broker lag {broker}"),
        format!("broker producers {broker}"),
        "tier status".to_owned(),
        "cluster export".to_owned(),
        r#"cluster apply {"topics":[{"name":"Fruit{n}","queues":2}]}"#.to_owned(),
    ]
}

async fn run_all(testbed: &Testbed, lines: &[String], messages: usize) -> Result<()> {
    let results = try_join_all(lines.iter().map(|line| testbed.run(line))).await?;
    let read = results[0].as_array().map_or(0, Vec::len);
    ensure!(read == messages, "`{}` shows {read} of {messages} messages", lines[0]);
    Ok(())
}

async fn check_key_queues(testbed: &Testbed, queues: usize) -> Result<()> {
    let list = testbed.run(&format!("topic order {FIFO}")).await?;
    let updated = list.as_array().into_iter().flatten().filter(|row| row["queues"] == queues).count();
    ensure!(updated == GROUPS, "after `topic update --queues {queues}`, the key queues are {list}");
    Ok(())
}
