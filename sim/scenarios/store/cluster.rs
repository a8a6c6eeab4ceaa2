//! A NameServer, brokers, producers and a consumer group, through calm and crashes.

use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::draft::Draft;
use crate::plan::Expect;
use crate::scenarios::Scenario;
use crate::triggers::Moment;
use crate::well_known::GROUP;

/// No fault at all.
pub const CALM: Scenario =
    Scenario::new("calm", "no fault: every send is acknowledged, every message is delivered once", |d| {
        d.nameservers(1..=2).brokers(1..=3).flush(&[SyncFlush, AsyncFlush]);
        d.consumer(GROUP, 0).producers(1..=2, 50..=150, &[20]);
        // Limits that a healthy cluster stays within.
        d.draw("serverChannelMaxIdleTimeSeconds", &[120, 45, 0]).draw("sessionsMax", &[50_000, 200]);
        d.draw("subscriptionExpiredTimeout", &[600_000, 1_000]);
        d.draw("inFlightRequestBytesPerBroker", &[128 << 20, 1 << 20]);
        d.expect(Expect::NoFailures).expect(Expect::NoDuplicates);
    })
    .reaches("a waiting pull was woken");

/// SYNC_FLUSH: process deaths and power cuts.
pub const BROKER_POWER_CUT: Scenario = Scenario::new(
    "broker_power_cut",
    "SYNC_FLUSH: a broker is killed or loses its power at any moment and comes back; nothing acknowledged is lost",
    |d| {
        d.brokers(1..=2).consumer(GROUP, 0).producers(1..=4, 80..=200, &[1, 10, 50]);
        d.faults(1..=3, &["power_cut", "power_cut", "kill", "crash_loop"]);
        d.before_sync(2..=3, &["power_cut", "os_crash"]);
        d.aimed(1..=2, &["power_cut"], &[Moment::SegmentRoll, Moment::Restart]);
    },
)
.reaches("a broker died while a send was under way");

/// ASYNC_FLUSH: process deaths.
pub const BROKER_KILL: Scenario = Scenario::new(
    "broker_kill",
    "ASYNC_FLUSH: a broker is killed at any moment and comes back; nothing acknowledged is lost",
    |d| {
        d.brokers(1..=2).flush(&[AsyncFlush]).consumer(GROUP, 0).producers(1..=4, 80..=200, &[1, 10, 50]);
        d.faults(1..=3, &["kill", "kill", "crash_loop"]);
        d.before_sync(1..=2, &["kill"]).aimed(1..=2, &["kill"], &[Moment::FileRoll, Moment::Save("queueTable".into())]);
    },
)
.reaches("a process inherited records that were not synced");

/// Delayed messages through crashes.
pub const DELAYED: Scenario = Scenario::new(
    "delayed_messages",
    "delayed messages come on time and in order, though the broker is killed or loses its power around their delivery",
    |d| {
        d.brokers(1..=2).consumer(GROUP, 0).producers(1..=4, 80..=200, &[10, 100, 500]).delayed(1_000);
        d.flush(&[SyncFlush, AsyncFlush]).draw("flushDelayOffsetInterval", &[100, 100, 1_000, 10_000]);
        d.faults(1..=2, &["power_cut", "power_cut", "kill"]);
        let moments = [Moment::Delivery, Moment::Save("delayOffset.json".into())];
        d.aimed(2..=4, &["power_cut", "power_cut", "kill", "stall"], &moments);
    },
)
.reaches("a message that waited through a restart was delivered");

/// Messages that consumers hand back, through crashes.
pub const HANDED_BACK: Scenario = Scenario::new(
    "handed_back",
    "consumers hand messages back while the broker is killed or loses its power; all come again",
    |d| {
        d.brokers(1..=2).consumer(GROUP, 200).producers(1..=4, 80..=200, &[1, 10, 50]);
        d.flush(&[SyncFlush, AsyncFlush]).aimed(1..=2, &["power_cut", "kill"], &[Moment::Delivery]);
        d.faults(1..=3, &["power_cut", "power_cut", "kill"]);
    },
)
.reaches("a handed back message came again");

/// What ASYNC_FLUSH may lose, and what it may not: what is there has dense offsets and reaches the consumers.
pub const ASYNC_POWER_CUT: Scenario = Scenario::new(
    "broker_async_power_cut",
    "ASYNC_FLUSH: the power goes at any moment; the broker comes back with dense queues, and groups get what is there",
    |d| {
        async_flush(d, &["power_cut"]);
        // Saved offsets get ahead of the synced log, and a restart has to lower them.
        d.set("flushConsumerOffsetInterval", 100).draw("flushIntervalCommitLog", &[500, 2_000, 2_000]);
        d.producers(1..=1, 100..=100, &[400]).before_sync(1..=2, &["power_cut"]);
        d.aimed(2..=3, &["power_cut"], &[Moment::Save("consumerOffset.json".into())]);
        d.aimed(
            1..=2,
            &["power_cut", "os_crash"],
            &[Moment::Consumed, Moment::SegmentRoll, Moment::Save(String::new())],
        );
    },
)
.reaches("a crash took records that were not synced");

/// A clean stop keeps everything, whatever comes behind it.
pub const CLEAN_STOP: Scenario = Scenario::new(
    "clean_stop",
    "ASYNC_FLUSH: a broker is stopped cleanly under load, then the power goes; nothing is lost or delivered twice",
    |d| {
        async_flush(d, &["clean_stop"]);
        d.delayed(300).aimed(1..=1, &["clean_stop"], &[Moment::Delivery]);
    },
)
.reaches("a store was opened after a clean stop");

fn async_flush(d: &mut Draft, faults: &[&str]) {
    d.flush(&[AsyncFlush]).consumer(GROUP, 0).producers(1..=1, 200..=200, &[5, 50, 200]).faults(1..=3, faults);
}
