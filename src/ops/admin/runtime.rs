//! Builds the key-value table of GET_BROKER_RUNTIME_INFO.

use std::collections::BTreeMap;

use crate::broker::admin::facts::{DelayProgress, TimerFacts};
use crate::broker::admin::health::{Health, PERMISSION};
use crate::broker::admin::statistics::{DayTotals, Statistics};
use crate::config::broker::BrokerConfig;
use crate::env::{Millis, Space};
use crate::proto::PhysicalOffset;
use crate::proto::message::record::{self, BodyCrc, Parsed};
use crate::store::Store;

/// A master's replication status.
#[derive(Clone, Copy, Debug)]
pub struct Copies<'a> {
    /// The number of brokers, including this one, that must have a message before its send succeeds.
    pub needed: usize,
    /// The number of in-sync brokers, including this one.
    pub in_sync: usize,
    /// The slaves that replicate this broker's log.
    pub slaves: &'a [Copy],
}

/// A slave as its master sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Copy {
    /// The slave's broker id, or its IP address if it sends no id.
    pub name: String,
    /// The number of bytes of the log that the slave lacks; `None` until its first report.
    pub behind: Option<u64>,
    /// The time since the slave last had the whole log, in milliseconds.
    pub behind_ms: u64,
    /// Whether the slave is in sync.
    pub in_sync: bool,
}

/// The inputs of GET_BROKER_RUNTIME_INFO, apart from the store and the statistics.
#[derive(Clone, Copy, Debug)]
pub struct RuntimeFacts<'a> {
    /// The broker's settings.
    pub config: &'a BrokerConfig,
    /// When the broker started.
    pub started: Millis,
    /// The current wall-clock time.
    pub wall: Millis,
    /// The space on the disk partitions of the commit log and of the consume queues, if known.
    pub space: (Option<Space>, Option<Space>),
    /// The delivery progress of each delay level that was ever used.
    pub delays: &'a [DelayProgress],
    /// The number of pulls that are long polling.
    pub parked_pulls: usize,
    /// The replication status; `None` at a slave.
    pub copies: Option<Copies<'a>>,
    /// The progress of timed message delivery.
    pub timer: TimerFacts,
}

/// RocketMQ's runtime information: every key that tools read without checking that it is there, and those that
/// `metaq cluster health` reads. What this broker does not have (thread pools, a page cache lock) is 0.
pub fn runtime_info(
    facts: &RuntimeFacts<'_>,
    store: &Store,
    statistics: &Statistics,
    health: &Health,
) -> BTreeMap<String, String> {
    let mut table = Table::default();
    health.write_to(&mut table.0);
    table.identity(facts);
    table.rates(statistics);
    table.puts(store, statistics);
    table.days(statistics);
    table.store(facts, store);
    table.delays(facts.delays);
    table.queues(facts);
    table.copies(facts.copies);
    table.timer(facts.timer, statistics);
    table.0
}

/// The keys and values of the runtime information, while it is being built.
#[derive(Default)]
struct Table(BTreeMap<String, String>);

impl Table {
    fn put(&mut self, key: impl Into<String>, value: impl ToString) {
        self.0.insert(key.into(), value.to_string());
    }

    fn identity(&mut self, facts: &RuntimeFacts<'_>) {
        self.put("brokerActive", true);
        self.put(PERMISSION, facts.config.broker_permission);
        self.put("bootTimestamp", facts.started.0);
        self.put("runtime", uptime(facts.wall.since(facts.started)));
        self.put("startAcceptSendRequestTimeStamp", facts.config.start_accept_send_request_timestamp);
    }

    fn rates(&mut self, statistics: &Statistics) {
        let rates = statistics.rates();
        let mut total = rates.found;
        total.0.iter_mut().zip(rates.missed.0).for_each(|(sum, missed)| *sum += missed);
        self.put("putTps", rates.puts);
        self.put("getFoundTps", rates.found);
        self.put("getMissTps", rates.missed);
        self.put("getTotalTps", total);
        // Old and new tools read different spellings of this key, so set both.
        self.put("getTransferredTps", rates.transferred);
        self.put("getTransferedTps", rates.transferred);
    }

    fn puts(&mut self, store: &Store, statistics: &Statistics) {
        let stored = store.statistics();
        let average = stored.bytes_appended as f64 / stored.messages_appended.max(1) as f64;
        self.put("putMessageTimesTotal", stored.messages_appended);
        self.put("putMessageFailedTimes", statistics.broker.failed_puts.sum());
        self.put("putMessageSizeTotal", stored.bytes_appended);
        self.put("putMessageAverageSize", format!("{average:?}"));
        let latencies = statistics.recent_put_latencies();
        self.put("putMessageDistributeTime", latencies.distribution());
        self.put("putLatency99", format!("{:.2}", latencies.quantile_ms(0.99)));
        self.put("putLatency999", format!("{:.2}", latencies.quantile_ms(0.999)));
        self.put("putMessageEntireTimeMax", statistics.put_latency.longest.get().as_millis());
        self.put("getMessageEntireTimeMax", statistics.get_latency.longest.get().as_millis());
        self.put("dispatchMaxBuffer", 0);
    }

    fn days(&mut self, statistics: &Statistics) {
        let (puts, gets) = statistics.day_totals();
        for (name, DayTotals { yesterday_morning, today_morning, now }) in [("Put", puts), ("Get", gets)] {
            self.put(format!("msg{name}TotalYesterdayMorning"), yesterday_morning);
            self.put(format!("msg{name}TotalTodayMorning"), today_morning);
            self.put(format!("msg{name}TotalTodayNow"), now);
        }
    }

    fn store(&mut self, facts: &RuntimeFacts<'_>, store: &Store) {
        let min = store.min().0;
        let end = store.end().0;
        let flushed = store.flushed().0;
        let dispatched = store.dispatched().0;
        let (log, queues) = facts.space;
        self.put("commitLogMinOffset", min);
        self.put("commitLogMaxOffset", end);
        self.put("commitLogDiskRatio", ratio(log));
        self.put(format!("commitLogDiskRatio_{}", store.options().commit_log_dir.display()), ratio(log));
        self.put("consumeQueueDiskRatio", ratio(queues));
        let Space { total, available } = log.unwrap_or(Space { total: 0, available: 0 });
        self.put("commitLogDirCapacity", format!("Total : {}, Free : {}.", bytes(total), bytes(available)));
        self.put("dispatchBehindBytes", end.saturating_sub(dispatched));
        self.put("earliestMessageTimeStamp", earliest_store_time(store).map_or(-1, |time| time.0));
        self.put("pageCacheLockTimeMills", 0);
        // These are the values that RocketMQ reports when its transient store pool is off.
        self.put("remainTransientStoreBufferNumbs", i32::MAX);
        self.put("remainHowManyDataToCommit", bytes(0));
        self.put("remainHowManyDataToFlush", bytes(end.saturating_sub(flushed)));
    }

    fn delays(&mut self, delays: &[DelayProgress]) {
        for DelayProgress { level, delivered, max } in delays {
            self.put(format!("scheduleMessageOffset_{level}"), format!("{delivered},{max}"));
        }
    }

    /// Adds the replication status under metaq's own keys. RocketMQ reports its slaves only through
    /// GET_BROKER_HA_STATUS (907).
    fn copies(&mut self, copies: Option<Copies<'_>>) {
        let Some(Copies { needed, in_sync, slaves }) = copies else { return };
        self.put("haNodesNeeded", needed);
        self.put("haNodesInSync", in_sync);
        for Copy { name, behind, behind_ms, in_sync } in slaves {
            self.put(format!("haSlaveInSync_{name}"), in_sync);
            self.put(format!("haSlaveLagBytes_{name}"), behind.map_or(-1, |behind| behind as i64));
            self.put(format!("haSlaveLagSeconds_{name}"), format!("{:?}", *behind_ms as f64 / 1000.0));
        }
    }

    fn timer(&mut self, timer: TimerFacts, statistics: &Statistics) {
        let rates = statistics.rates();
        self.put("timerReadBehind", timer.seconds_behind);
        self.put("timerOffsetBehind", timer.not_taken_in);
        self.put("timerCongestNum", timer.under_way);
        for (key, rate) in [("timerEnqueueTps", rates.timed_in), ("timerDequeueTps", rates.timed_out)] {
            let [last_seconds, ..] = rate.0;
            self.put(key, format!("{last_seconds:?}"));
        }
    }

    fn queues(&mut self, facts: &RuntimeFacts<'_>) {
        for name in ["send", "pull", "litePull", "query", "ack"] {
            self.put(format!("{name}ThreadPoolQueueSize"), 0);
            self.put(format!("{name}ThreadPoolQueueCapacity"), 0);
            self.put(format!("{name}ThreadPoolQueueHeadWaitTimeMills"), 0);
        }
        self.put("EndTransactionQueueSize", 0);
        self.put("EndTransactionThreadPoolQueueCapacity", 0);
        self.put("parkedPulls", facts.parked_pulls);
        self.put("parkedPullsMax", facts.config.parked_pulls_max);
    }
}

/// When the oldest message that is still there was stored.
pub(crate) fn earliest_store_time(store: &Store) -> Option<Millis> {
    let mut bytes = Vec::new();
    let start = PhysicalOffset(store.min().0);
    store.record_at(start, &mut bytes).ok()?;
    match record::parse(&bytes, BodyCrc::Trust) {
        Ok(Parsed::Record(record)) => Some(record.store_timestamp()),
        _ => None,
    }
}

/// Formats an uptime as RocketMQ does: `[ 0 days, 1 hours, 2 minutes, 3 seconds ]`.
fn uptime(millis: u64) -> String {
    let seconds = millis / 1000;
    let days = seconds / 86_400;
    let hours = seconds / 3600 % 24;
    let minutes = seconds / 60 % 60;
    format!("[ {days} days, {hours} hours, {minutes} minutes, {} seconds ]", seconds % 60)
}

/// Formats the used fraction of a disk partition, from 0 to 1.
fn ratio(space: Option<Space>) -> String {
    let used = |space: Space| (space.total.saturating_sub(space.available)) as f64 / space.total.max(1) as f64;
    format!("{:?}", space.map_or(0.0, used))
}

/// Formats a byte count as RocketMQ does: `100.0 GiB`.
fn bytes(count: u64) -> String {
    const UNITS: [&str; 6] = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
    if count < 1024 {
        return format!("{count} B");
    }
    let exponent = count.ilog2() / 10;
    format!("{:.1} {}", count as f64 / (1u64 << (10 * exponent)) as f64, UNITS[exponent as usize - 1])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_as_rocketmq_writes_them() {
        assert_eq!(uptime(3_723_999), "[ 0 days, 1 hours, 2 minutes, 3 seconds ]");
        assert_eq!(uptime(90_000_000), "[ 1 days, 1 hours, 0 minutes, 0 seconds ]");
        assert_eq!((bytes(0), bytes(1023), bytes(1024)), ("0 B".into(), "1023 B".into(), "1.0 KiB".into()));
        assert_eq!((bytes(100 << 30), bytes(u64::MAX)), ("100.0 GiB".into(), "16.0 EiB".into()));
        assert_eq!(ratio(Some(Space { total: 100, available: 25 })), "0.75");
        assert_eq!(ratio(None), "0.0");
    }
}
