//! Much and nothing: a cluster under load, an overloaded one, and one that nobody uses.

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::kit::draws::trouble;
use crate::kit::replication::copies;
use crate::scenarios::Scenario;
use crate::well_known::GROUP;

/// What the simulator's own speed is measured with: a thousand messages a second for ten seconds.
pub const BUSY: Scenario =
    Scenario::new("busy", "three brokers, two NameServers, eight clients, a thousand messages a second", |d| {
        d.usual().nameservers(2..=2).brokers(3..=3);
        d.consumer(GROUP, 0).producers(7..=7, 10_000..=10_000, &[12]);
    })
    .reaches("a waiting pull was woken");

/// What must cost nothing: nobody does anything.
pub const IDLE: Scenario =
    Scenario::new("idle", "three brokers and two NameServers for fifty minutes without clients", |d| {
        d.usual().nameservers(2..=2).brokers(3..=3).flush(&[SyncFlush, AsyncFlush]).rest(3_000_000);
    })
    .reaches("a store was checked at the end of a run");

/// Scenario 29: more than the broker takes. It refuses, and what it took is safe.
pub const OVERLOAD: Scenario = Scenario::new(
    "overload",
    "SYNC_FLUSH: many producers and small bounds; sends are refused or late, nothing acknowledged is lost",
    |d| {
        d.set("inFlightBytesPerSession", 4 << 10).set("inFlightBytesPerBroker", 8 << 10).set("parkedPullsMax", 3);
        d.consumer(GROUP, 0).producers(8..=16, 150..=250, &[1]).sizes(1_500..=2_000);
        d.faults(0..=3, &["stall", "slow_disk", "kill", "clients_stampede"]);
    },
)
.reaches("a send was refused");

/// Records that are longer than what is read, written, copied or scanned at a time.
pub const LARGE: Scenario = Scenario {
    name: "large_messages",
    mark: "due messages are delivered",
    story: "messages of up to a megabyte, also delayed and timed ones, through crashes and cuts of masters and slaves; all are \
            whole, and slaves are their masters, byte for byte",
    draft: |d| {
        d.lan().slaves(1..=1).flush(&[SyncFlush, AsyncFlush]).set("maxMessageSize", 1 << 20);
        d.set("mappedFileSizeCommitLog", *d.random("segments").pick(&[2 << 20, 16 << 20]));
        d.consumer(GROUP, 50).producers(1..=3, 12..=20, &[2_000, 5_000]).delayed(200).timed(200, 500..=10_000);
        let mut random = d.random("large");
        d.each_send(|send| send.bytes = 8 + (random.below(1_000_000) >> random.pick(&[0, 0, 2, 10])) as u32);
        d.faults(1..=5, &["kill", "power_cut", "stall", "cut", "clog", "client_dies", "client_stalls"]);
        d.fault(0..=3, "members", trouble);
    },
    play: |world, plan| copies::play(world, plan).boxed_local(),
};

/// Scenario 26: clients that are gone without a word.
pub const HALF_OPEN: Scenario = Scenario::new(
    "half_open",
    "clients die, vanish and stand still with requests under way; nothing acknowledged is lost, groups get everything",
    |d| {
        d.brokers(1..=2).flush(&[SyncFlush, AsyncFlush]);
        d.consumer(GROUP, 100).producers(1..=3, 80..=150, &[10, 100]);
        d.faults(2..=5, &["client_dies", "client_vanishes", "client_stalls", "clients_stampede"]);
        d.faults(0..=1, &["kill"]);
    },
)
.reaches("a connected client died or stood still");
