//! Sends at the limits of the rules: each gets the documented response, and comes once, unchanged, in its queue, at its time.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::proto::message::properties;
use metaq::proto::message::record::RecordView;
use metaq::proto::remoting::Command;
use metaq::proto::remoting::response::{
    ILLEGAL_OPERATION, INVALID_PARAMETER, MESSAGE_ILLEGAL, NO_PERMISSION, SUCCESS, SYSTEM_ERROR,
};

use crate::checkers::Violation;
use crate::client::requests;
use crate::kit::lone_broker::{LoneBroker, Request};
use crate::payload::{body_of, message_of};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::{QUEUES, TOPIC};
use crate::world::{Verdict, World};

pub const SENDS: Scenario = Scenario {
    name: "send_rules",
    mark: "a send at a limit was accepted and one beyond it was refused",
    story: "sends at and beyond each limit, with every kind of delay; each gets its documented response and comes once, unchanged \
            and on time, or never",
    draft: |d| {
        d.lan().flush(&[SyncFlush, AsyncFlush]).draw("messageDelayLevel", &["1s 2s 4s", "2s 3s"]);
        d.draw("timerMaxDelaySec", &[4, 6]).draw("messageIndexEnable", &[true, false]);
    },
    play: |world, plan| sends(world, plan).boxed_local(),
};

pub const FAR: Scenario = Scenario {
    name: "timers_far",
    mark: "a message came after it was rolled",
    story: "messages wait for up to a week, so the timer rolls them, across restarts; each comes once and on time unless it is recalled",
    draft: |d| {
        d.lan().flush(&[SyncFlush, AsyncFlush]).set("recallMessageEnable", true);
        d.set("timerMaxDelaySec", 7 * DAY_MS / 1_000).set("fileReservedTime", 1_000);
    },
    play: |world, plan| far(world, plan).boxed_local(),
};

/// Only `send_rules` checks it.
const RESPONSE: &str = "a send gets its documented response";
/// Only `send_rules` and `timers_far` check it.
const AS_SENT: &str = "a message comes once, as it was sent, at its time";

const DAY_MS: i64 = 24 * 3_600_000;
/// For a request's way, an fsync, and the sleep of a delay level.
const SLACK_MS: i64 = 250;

struct Story {
    lone: LoneBroker,
    world: World,
    /// The messages that have to come, with the store times that they may have.
    expected: BTreeMap<u64, (Request, RangeInclusive<i64>)>,
    next: [u64; QUEUES as usize],
}

async fn sends(world: World, plan: Arc<Plan>) -> Verdict {
    let mut story = Story::start(&world, &plan).await;
    let mut random = world.random("sends");
    story.set("recallMessageEnable=true").await?;
    for _ in 0..3 {
        story.limits().await?;
        story.delays(&mut random).await?;
        story.recalls(&mut random).await?;
        world.sleep(Duration::from_millis(story.lone.cluster.config.timer_max_delay_sec * 1_000 + 1_500)).await;
        story.read().await?;
    }
    sometimes!("a send at a limit was accepted and one beyond it was refused");
    story.switches().await?;
    world.sleep(Duration::from_secs(4)).await;
    story.read().await
}

async fn far(world: World, plan: Arc<Plan>) -> Verdict {
    const STEP_MS: i64 = DAY_MS / 4;
    let mut story = Story::start(&world, &plan).await;
    let mut random = world.random("far");
    let mut handles = Vec::new();
    for step in 0..36 {
        for _ in 0..if step < 6 { 6 } else { 0 } {
            let wait_ms = random.between(DAY_MS as u64, 7 * DAY_MS as u64) as i64;
            let request = story.request().with("TIMER_DELAY_MS", wait_ms);
            let message = request.message;
            let due = story.lone.wall() + wait_ms;
            let response = story.accepted(request, wait_ms..=wait_ms + STEP_MS + 10_000).await?;
            handles.push((message, due, response.ext("recallHandle").unwrap_or_default().to_owned()));
        }
        if random.chance(400) {
            let (message, due, handle) = random.pick(&handles);
            if *due > story.lone.wall() + SLACK_MS {
                story.recall(*message, handle, SUCCESS).await?;
            }
        }
        world.shift_clock(story.lone.broker, STEP_MS);
        if random.chance(250) {
            // Before, during or after what the timer does about the new time.
            world.sleep(Duration::from_millis(random.below(1_500))).await;
            story.lone.restart(&plan, &mut random).await?;
        }
        world.sleep(Duration::from_secs(2)).await;
        story.read().await?;
    }
    story
        .expected
        .values()
        .next()
        .map_or(Ok(()), |(request, _)| Err(Violation::new(AS_SENT, format!("{request:?} never came"))))
}

impl Story {
    async fn start(world: &World, plan: &Plan) -> Story {
        let lone = LoneBroker::start(world, plan).await;
        Story { lone, world: world.clone(), expected: BTreeMap::new(), next: Default::default() }
    }

    fn request(&self) -> Request {
        let request = Request { bytes: 30, ..Request::new(&self.world) };
        let message = request.message;
        request.with("TAGS", message % 5).with("KEYS", message).with("colour", message % 7)
    }

    async fn set(&mut self, setting: &str) -> Verdict {
        self.lone.cluster.ask(0, requests::configure(setting)).await.map(drop)
    }

    async fn responds(
        &mut self,
        what: &impl std::fmt::Debug,
        command: Command,
        code: i32,
    ) -> Result<Command, Violation> {
        let response = self.lone.call(command).await?;
        if response.code != code {
            let finding = format!("{what:?} got code {} {:?}, not {code}", response.code, response.remark);
            return Err(Violation::new(RESPONSE, finding));
        }
        Ok(response)
    }

    async fn refused(&mut self, request: Request, code: i32) -> Verdict {
        self.responds(&request, request.command(), code).await.map(drop)
    }

    /// It is to be stored in its queue so many milliseconds from now.
    async fn accepted(&mut self, mut request: Request, wait_ms: RangeInclusive<i64>) -> Result<Command, Violation> {
        let wall = self.lone.wall();
        let response = self.responds(&request, request.command(), SUCCESS).await?;
        if request.queue < 0 {
            request.queue = response.ext("queueId").and_then(|id| id.parse().ok()).unwrap_or(-1);
        }
        self.expected.insert(request.message, (request, wall + wait_ms.start()..=wall + wait_ms.end() + SLACK_MS));
        Ok(response)
    }

    async fn recall(&mut self, message: u64, handle: &str, code: i32) -> Verdict {
        self.responds(&format!("the recall of {message}"), requests::recall(TOPIC, handle), code).await?;
        if code == SUCCESS {
            self.expected.remove(&message);
        }
        Ok(())
    }

    async fn limits(&mut self) -> Verdict {
        let most = self.lone.cluster.config.max_message_size as usize;
        self.accepted(Request { bytes: most, ..self.request() }, 0..=0).await?;
        self.accepted(Request { queue: -1, ..self.request() }, 0..=0).await?;
        self.accepted(Request { queue: QUEUES as i32 - 1, ..self.request() }, 0..=0).await?;
        self.refused(Request { bytes: most + 1, ..self.request() }, MESSAGE_ILLEGAL).await?;
        self.refused(Request { bytes: 0, ..self.request() }, MESSAGE_ILLEGAL).await?;
        self.refused(self.request().with("name", "zero\0byte"), MESSAGE_ILLEGAL).await?;
        self.refused(Request { queue: QUEUES as i32, ..self.request() }, INVALID_PARAMETER).await?;
        for topic in ["SCHEDULE_TOPIC_XXXX", "rmq_sys_wheel_timer"] {
            self.refused(Request { topic, ..self.request() }, NO_PERMISSION).await?;
        }
        Ok(())
    }

    async fn delays(&mut self, random: &mut Stream) -> Verdict {
        let config = self.lone.cluster.config.clone();
        let seconds =
            config.message_delay_level.split(' ').flat_map(|level| level.trim_end_matches('s').parse::<i64>());
        let seconds: Vec<i64> = [0].into_iter().chain(seconds).collect();
        // A level above the table is its last one.
        for level in 0..seconds.len() + 2 {
            let wait_ms = seconds[level.min(seconds.len() - 1)] * 1_000;
            self.accepted(self.request().with("DELAY", level), wait_ms..=wait_ms).await?;
        }
        let most_ms = config.timer_max_delay_sec as i64 * 1_000;
        for wait_ms in [1, 1_000, random.between(1, most_ms as u64) as i64, most_ms] {
            self.accepted(self.request().with("TIMER_DELAY_MS", wait_ms), wait_ms..=wait_ms + 1_000).await?;
            self.world.sleep(Duration::from_millis(random.below(400))).await;
        }
        self.accepted(self.request().with("TIMER_DELAY_SEC", 2), 2_000..=3_000).await?;
        // It comes in the first whole second at or after its time.
        for (past_ms, second) in [(-1, 0), (0, 0), (1, 1_000)] {
            let wall = self.lone.wall();
            let whole = wall - wall % 1_000 + 2_000;
            let wait_ms = whole + second - wall;
            self.accepted(self.request().with("TIMER_DELIVER_MS", whole + past_ms), wait_ms..=wait_ms).await?;
        }
        self.accepted(self.request().with("TIMER_DELIVER_MS", self.lone.wall() - 1), 0..=0).await?;
        // A level wins over a time.
        let both = self.request().with("DELAY", 1).with("TIMER_DELAY_MS", most_ms);
        self.accepted(both, seconds[1] * 1_000..=seconds[1] * 1_000).await?;
        self.refused(self.request().with("TIMER_DELAY_MS", most_ms + 1), MESSAGE_ILLEGAL).await?;
        self.refused(self.request().with("TIMER_DELAY_SEC", "soon"), MESSAGE_ILLEGAL).await
    }

    /// Of three messages for one second, the first is recalled in time and the second too late.
    async fn recalls(&mut self, random: &mut Stream) -> Verdict {
        let due = self.lone.wall() / 1_000 * 1_000 + 3_000;
        let mut handles = Vec::new();
        for _ in 0..3 {
            let request = self.request().with("TIMER_DELIVER_MS", due);
            let wait_ms = due - self.lone.wall();
            let message = request.message;
            let response = self.accepted(request, wait_ms..=wait_ms).await?;
            handles.push((message, response.ext("recallHandle").unwrap_or_default().to_owned()));
        }
        self.world.sleep(Duration::from_millis(random.below(800))).await;
        self.recall(handles[0].0, &handles[0].1, SUCCESS).await?;
        self.recall(handles[2].0, "no handle", ILLEGAL_OPERATION).await?;
        self.world.sleep(Duration::from_millis((due - self.lone.wall()) as u64)).await;
        self.recall(handles[1].0, &handles[1].1, ILLEGAL_OPERATION).await
    }

    /// What is switched off is refused from then on, and what was accepted before still comes.
    async fn switches(&mut self) -> Verdict {
        let request = self.request().with("TIMER_DELAY_SEC", 2);
        let message = request.message;
        let response = self.accepted(request, 2_000..=3_000).await?;
        self.set("recallMessageEnable=false\ntimerWheelEnable=false").await?;
        self.recall(message, response.ext("recallHandle").unwrap_or_default(), NO_PERMISSION).await?;
        self.refused(self.request().with("TIMER_DELAY_SEC", 2), SYSTEM_ERROR).await?;
        self.set(&format!("startAcceptSendRequestTimeStamp={}", self.lone.wall() + 500)).await?;
        self.refused(self.request(), SYSTEM_ERROR).await?;
        self.world.sleep(Duration::from_millis(500)).await;
        self.accepted(self.request(), 0..=0).await.map(drop)
    }

    /// Reads what has come. Nothing may be missing whose time is over.
    async fn read(&mut self) -> Verdict {
        let Story { lone, expected, next, .. } = self;
        let wall = lone.wall();
        for (queue, next) in (0..).zip(next) {
            let mut check = |record: RecordView<'_>| {
                let message = message_of(&record)?;
                let (request, times) =
                    expected.remove(&message).ok_or(format!("{message} was refused, recalled or delivered before"))?;
                compare(&record, &request, &times).map_err(|difference| format!("{request:?} came with {difference}"))
            };
            lone.read(queue, next, |record| check(record).map_err(|finding| Violation::new(AS_SENT, finding))).await?;
        }
        match expected.values().find(|(_, times)| *times.end() < wall) {
            Some((request, times)) => {
                Err(Violation::new(AS_SENT, format!("{request:?}, due in {times:?}, is missing at {wall}")))
            }
            None => Ok(()),
        }
    }
}

fn compare(record: &RecordView<'_>, request: &Request, times: &RangeInclusive<i64>) -> Result<(), String> {
    let text = record.properties();
    let fields = (record.flag(), record.born_timestamp().0, record.reconsume_times());
    let mut own = request.properties.iter().filter(|(name, _)| *name != "DELAY" && !name.starts_with("TIMER_"));
    if record.queue_id() != request.queue || fields != request.fields() {
        return Err(format!("queue {}; flag, born time and reconsume times {fields:?}", record.queue_id()));
    }
    if record.body() != body_of(request.message, request.bytes) {
        return Err(format!("a body of {} bytes", record.body().len()));
    }
    if !own.all(|(name, value)| properties::find(&text, name) == Some(value)) {
        return Err(format!("the properties {text:?}"));
    }
    let stored = record.store_timestamp().0;
    sometimes!(waited_for_days(request), "a message came after it was rolled");
    times.contains(&stored).then_some(()).ok_or_else(|| format!("the store time {stored}, expected {times:?}"))
}

/// Longer than the timer's window of two days.
fn waited_for_days(request: &Request) -> bool {
    let is_far = |value: &str| value.parse().is_ok_and(|wait_ms: i64| wait_ms > 2 * DAY_MS);
    request.properties.iter().any(|(name, value)| *name == "TIMER_DELAY_MS" && is_far(value))
}
