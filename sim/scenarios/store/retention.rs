//! Retention against its rules: after each change of the clock or of the disk's usage, exactly the right segments are gone.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::BrokerConfig;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::env::{Disk, OpenMode};
use metaq::proto::remoting::{Command, request, response};

use crate::checkers::Violation;
use crate::client::requests;
use crate::disk::{DriveSettings, disk_of};
use crate::kit::lone_broker::{LoneBroker, Request};
use crate::ledger::NEEDLESS;
use crate::plan::{KEEP_UNREAD, Plan};
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::{QUEUES, STORE, TOPIC};
use crate::world::{Verdict, World};

pub const RULES: Scenario = Scenario {
    name: "retention_rules",
    mark: "retention kept an expired segment and deleted it later",
    story: "hours pass and the disk fills to each of its limits; exactly the segments that the settings name are deleted, and sends \
            are refused only above the limit",
    draft: |d| {
        d.lan().flush(&[SyncFlush, AsyncFlush]).set("mappedFileSizeCommitLog", SEGMENT);
        d.set("cleanResourceInterval", 1_000).set("flushIntervalCommitLog", 100).set("maxIndexNum", 16);
        d.set("mappedFileSizeConsumeQueue", 100).draw("cleanFileForciblyEnable", &[true, false]);
        d.draw("fileReservedTime", &[1, 2, 5]).draw("deleteWhen", &["04", "00;13", "23"]);
        d.draw("diskMaxUsedSpaceRatio", &[50, 65]).draw("diskSpaceCleanForciblyRatio", &[70, 78]);
        d.draw("diskSpaceWarningLevelRatio", &[82, 90]).set(KEEP_UNREAD, false);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// `retention_rules` checks this and the next two promises.
const IN_TIME: &str = "retention deletes in time";
const FOLLOW: &str = "queues and index follow retention";
const REFUSED: &str = "sends are refused only while the disk is too full";

const SEGMENT: u64 = 16 << 10;
const HOUR_MS: i64 = 3_600_000;
/// A topic whose `reserve.time` is two hours more than `fileReservedTime`.
const RESERVED: &str = "audit";
/// A file of somebody else. Beside it the store changes the disk's usage by little, and needs no ballast.
const OTHER_BYTES: u64 = 16 << 20;
/// A segment is deleted only after the next fsync of the queues, which comes every 10 s.
const QUEUES_SYNCED: Duration = Duration::from_millis(11_500);
/// Three passes delete 30 segments.
const PASSES: Duration = Duration::from_millis(3_300);
/// A request to delete holds for 20 passes.
const REQUEST_HOLDS: Duration = Duration::from_secs(18);

/// How full the disk is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Usage {
    Low,
    JustBelowMaxUsed,
    AboveMaxUsed,
    JustBelowForcibly,
    /// By two and a half segments.
    JustAboveForcibly,
    AboveWarning,
}

struct Story {
    lone: LoneBroker,
    world: World,
    config: BrokerConfig,
    /// Segments below this position have synced queue entries.
    settled: u64,
    /// Whether sends are refused; `None` if that depends on how much forced cleaning could free.
    is_refusing: Option<bool>,
    /// The oldest segment, if it had expired and was kept at the last check.
    overdue: Option<u64>,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let lone = LoneBroker::start(&world, &plan).await;
    let mut random = world.random("retention");
    let config = lone.cluster.config.clone();
    let mut story = Story { lone, world, config, settled: 0, is_refusing: Some(false), overdue: None };
    story.make_reserved_topic().await?;
    for _ in 0..9 {
        story.fill(&plan, &mut random).await?;
        for _ in 0..3 {
            story.change(&mut random).await?;
        }
    }
    Ok(())
}

impl Story {
    async fn make_reserved_topic(&mut self) -> Verdict {
        let attributes = format!("+reserve.time={}", self.config.file_reserved_time + 2);
        let make = requests::make_topic(RESERVED, QUEUES).with("attributes", &attributes);
        self.lone.cluster.ask(0, make).await.map(drop)
    }

    /// Writes some segments of different ages, outside of the hours in which expired ones are deleted.
    async fn fill(&mut self, plan: &Plan, random: &mut Stream) -> Verdict {
        self.set_usage(Usage::Low);
        self.set_clock(random, 0, false);
        self.world.sleep(Duration::from_millis(1_100)).await;
        self.is_refusing = Some(false);
        // Some queues get nothing for long, and lose all their messages.
        let queues = random.between(1, u64::from(QUEUES));
        // In some rounds reserved messages lie in several segments and queues.
        let reserved = *random.pick(&[0, 30, 300]);
        for _ in 0..random.between(12, 20) {
            let (topic, queues) = if random.chance(reserved) { (RESERVED, QUEUES.into()) } else { (TOPIC, queues) };
            let queue = random.below(queues) as i32;
            self.send(Request { topic, queue, bytes: 3_500, ..Request::new(&self.world) }).await?;
            if random.chance(150) {
                self.set_clock(random, 0, false);
            }
        }
        if random.chance(300) {
            self.lone.restart(plan, random).await?;
            self.send(Request::new(&self.world)).await?;
        }
        // A power cut takes what was only allocated.
        let other = disk_of(&self.world, self.lone.broker).open(Path::new("/data/other"), OpenMode::CreateOrOpen);
        other.expect("no fault").allocate(OTHER_BYTES).await.expect("no fault");
        self.settled = self.active();
        self.world.sleep(QUEUES_SYNCED).await;
        Ok(())
    }

    /// Lets time pass, gives retention a reason or none, and compares what it does with the rules.
    async fn change(&mut self, random: &mut Stream) -> Verdict {
        use Usage::{AboveMaxUsed, AboveWarning, JustAboveForcibly, JustBelowForcibly, JustBelowMaxUsed, Low};
        let usages = [Low, Low, JustBelowMaxUsed, AboveMaxUsed, JustBelowForcibly, JustAboveForcibly, AboveWarning];
        let usage = match self.is_refusing {
            Some(true) => *random.pick(&[JustBelowForcibly, JustAboveForcibly]),
            _ => *random.pick(&usages),
        };
        let hours = random.below(3) as i64;
        let is_hour = random.chance(200);
        let is_asked = usage == Low && random.chance(200);
        self.set_clock(random, hours, is_hour);
        self.set_usage(usage);
        let segments = self.segments();
        let began = self.lone.wall();
        if is_asked {
            self.lone.cluster.ask(0, Command::request(request::DELETE_EXPIRED_COMMITLOG)).await?;
        }
        self.world.sleep(if is_asked { PASSES + REQUEST_HOLDS } else { PASSES }).await;

        let first = *segments.keys().next().expect("the log has a segment");
        let active = self.active();
        // Forced cleaning may take the reserved message that kept expired segments behind it.
        let expired_until = |from, now| match is_hour || is_asked || usage >= AboveMaxUsed {
            true => self.first_to_keep(&segments.clone().split_off(&from), now),
            false => from,
        };
        let (forced_least, forced_most) = match usage {
            JustAboveForcibly if self.config.clean_file_forcibly_enable => (first + 2 * SEGMENT, first + 4 * SEGMENT),
            AboveWarning if self.config.clean_file_forcibly_enable => (first + 10 * SEGMENT, active),
            _ => (first, first),
        };
        let least = expired_until(first, began).max(forced_least).min(self.settled).min(first + 20 * SEGMENT);
        let most = expired_until(forced_most, self.lone.wall()).min(active);
        let min = *self.segments().keys().next().expect("the log has a segment");
        let finding = format!(
            "the log begins at {min}, expected {least} to {most}; usage: {usage:?}, hour of deleteWhen: {is_hour}, requested: {is_asked}"
        );
        if min < least || min > most {
            return Err(Violation::new(if min < least { IN_TIME } else { NEEDLESS }, finding));
        }
        sometimes!(
            self.overdue.is_some_and(|overdue| overdue < min),
            "retention kept an expired segment and deleted it later"
        );
        self.overdue = (min < self.first_to_keep(&segments, began)).then_some(min);

        self.is_refusing = match usage {
            AboveWarning => (!self.config.clean_file_forcibly_enable || min - first < 10 * SEGMENT).then_some(true),
            JustAboveForcibly if self.is_refusing == Some(true) && min > first => None,
            JustAboveForcibly => self.is_refusing,
            _ => Some(false),
        };
        self.queues_follow(min, min > first).await?;
        if min > first {
            self.index_follows(min)?;
        }
        self.send(Request::new(&self.world)).await
    }

    /// The first segment that has not expired at `now`, or holds a reserved message.
    fn first_to_keep(&self, segments: &BTreeMap<u64, i64>, now: i64) -> u64 {
        let reserved_ms = self.config.file_reserved_time as i64 * HOUR_MS;
        let drive = self.world.disk(self.lone.broker);
        let young = segments.iter().find(|(_, modified)| **modified + reserved_ms > now).map(|(base, _)| *base);
        let ledger = drive.ledger();
        let mut reserved = ledger.records.iter().filter(|record| record.topic == RESERVED);
        let reserved = reserved.find(|record| {
            segments.contains_key(&base_of(record.position)) && record.store_time.0 + reserved_ms + 2 * HOUR_MS >= now
        });
        young.into_iter().chain(reserved.map(|record| base_of(record.position))).min().unwrap_or(u64::MAX)
    }

    async fn send(&mut self, request: Request) -> Verdict {
        let request = request.clone().with("KEYS", request.message);
        let response = self.lone.call(request.command()).await?;
        match (self.is_refusing, response.code) {
            (None | Some(false), response::SUCCESS) | (None | Some(true), response::SERVICE_NOT_AVAILABLE) => Ok(()),
            (is_refusing, code) => {
                let finding = format!("code {code} {:?}; a refusal is expected: {is_refusing:?}", response.remark);
                Err(Violation::new(REFUSED, finding))
            }
        }
    }

    /// Each queue begins with its first message at or above `log_min`, and keeps its numbers. A pass that
    /// `has_deleted` leaves no file below that; a power cut may bring such files back until the next one.
    async fn queues_follow(&mut self, log_min: u64, has_deleted: bool) -> Verdict {
        let drive = self.world.disk(self.lone.broker);
        for id in 0..QUEUES {
            let (min, max) = {
                let ledger = drive.ledger();
                let records = ledger.records.iter().filter(|record| record.topic == TOPIC && record.queue_id == id);
                (records.clone().filter(|record| record.position < log_min).count() as u64, records.count() as u64)
            };
            for (ask, expected) in [(requests::min_offset(TOPIC, id), min), (requests::max_offset(TOPIC, id), max)] {
                let response = self.lone.call(ask).await?;
                if response.ext("offset") != Some(&expected.to_string()) {
                    let finding =
                        format!("queue {id} holds {min} to {max}, the broker says {:?}", response.ext("offset"));
                    return Err(Violation::new(FOLLOW, finding));
                }
            }
            let size = self.config.mapped_file_size_consume_queue;
            let expected = min.min(max.saturating_sub(1)) * 20 / size * size;
            let files = drive.peek_names(&Path::new(STORE).join(format!("consumequeue/{TOPIC}/{id}")));
            if let Some(first) = files.first().filter(|first| has_deleted && first.parse() != Ok(expected)) {
                return Err(Violation::new(
                    FOLLOW,
                    format!("queue {id} holds {min} to {max}, its first file is {first}"),
                ));
            }
        }
        Ok(())
    }

    /// The index files before the newest two end at or above `log_min`, and the oldest begins with the log or before.
    fn index_follows(&self, log_min: u64) -> Verdict {
        let drive = self.world.disk(self.lone.broker);
        let directory = Path::new(STORE).join("index");
        let names = drive.peek_names(&directory);
        let Some(oldest) = names.first().filter(|_| names.len() > 2) else { return Ok(()) };
        let header = drive.peek_cached(&directory.join(oldest), 16, 16).expect("it is listed");
        let [begin, end] = [0, 8].map(|at| u64::from_be_bytes(header[at..at + 8].try_into().expect("eight bytes")));
        match (begin..=end).contains(&log_min) {
            true => Ok(()),
            false => Err(Violation::new(
                FOLLOW,
                format!("the log begins at {log_min}, index/{oldest} covers {begin} to {end}"),
            )),
        }
    }

    /// The first position and the time of the last write of each segment.
    fn segments(&self) -> BTreeMap<u64, i64> {
        let disk = disk_of(&self.world, self.lone.broker);
        let directory = Path::new(STORE).join("commitlog");
        let facts = |name: String| Some((name.parse().ok()?, disk.metadata(&directory.join(name)).ok()?.modified.0));
        self.world.disk(self.lone.broker).peek_names(&directory).into_iter().filter_map(facts).collect()
    }

    /// The segment that is being written.
    fn active(&self) -> u64 {
        self.world.disk(self.lone.broker).ledger().records.last().map_or(0, |record| base_of(record.position))
    }

    /// Moves the clock forward by `hours` and some minutes, then on to an hour that `deleteWhen` names or does not name.
    fn set_clock(&self, random: &mut Stream, hours: i64, is_hour: bool) {
        let named: Vec<i64> = self.config.delete_when.split(';').flat_map(str::parse).collect();
        let now = self.lone.wall();
        let mut then = now + hours * HOUR_MS + random.below(40) as i64 * 60_000;
        // The hour must not end before the next change.
        while named.contains(&(then / HOUR_MS % 24)) != is_hour || then % HOUR_MS > HOUR_MS - 120_000 {
            then += 180_000;
        }
        self.world.shift_clock(self.lone.broker, then - now);
    }

    fn set_usage(&self, usage: Usage) {
        let space = disk_of(&self.world, self.lone.broker).space(Path::new(STORE)).expect("no fault");
        let used = space.total - space.available;
        let config = &self.config;
        let capacity = |used: u64, percent: u32| used * 100 / u64::from(percent);
        self.world.disk(self.lone.broker).set_capacity(match usage {
            Usage::Low => DriveSettings::SSD.capacity,
            Usage::JustBelowMaxUsed => capacity(used + 4 * SEGMENT, config.disk_max_used_space_ratio),
            Usage::AboveMaxUsed => capacity(used, config.disk_max_used_space_ratio + 3),
            Usage::JustBelowForcibly => capacity(used + 4 * SEGMENT, config.disk_space_clean_forcibly_ratio),
            Usage::JustAboveForcibly => capacity(used - 5 * SEGMENT / 2, config.disk_space_clean_forcibly_ratio),
            Usage::AboveWarning => capacity(used, config.disk_space_warning_level_ratio + 2),
        });
    }
}

fn base_of(position: u64) -> u64 {
    position - position % SEGMENT
}
