//! Transactions while producers, brokers and networks fail, and while producers say what no good client says.

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{self, AsyncFlush, SyncFlush};

use super::story::{SELLERS, Strictness, play};
use crate::draft::Draft;
use crate::faults::{ClientFault, ClockFault, DiskFault, Fault, NetFault, ProcessFault};
use crate::kit::draws::{crash, power_cut};
use crate::kit::transactions::sellers::Habits;
use crate::scenarios::Scenario;
use crate::triggers::{Moment, Trigger};
use crate::world::World;

/// About how long producers send.
const SECONDS: u64 = 12;

/// All races of decisions, back-checks, and deaths.
pub const TRANSACTIONS: Scenario = Scenario {
    name: "transactions",
    mark: "an open transaction outlived its broker's process",
    story: "SYNC_FLUSH: decisions come late, twice, never and both ways while producers, brokers and links fail; each \
            transaction takes effect once, as first decided",
    draft: |d| failures(settings(d, SyncFlush)),
    play: |world, plan| play(world.clone(), plan, unruly(&world), Strictness::Schedule).boxed_local(),
};

/// The same while power cuts take what was not synced.
pub const ASYNC: Scenario = Scenario {
    name: "transactions_async",
    mark: "a power cut took an acknowledged half message",
    story: "ASYNC_FLUSH: power cuts take the newest half messages and decisions; older ones stay, a lost decision is asked \
            for again, and nothing is seen that nobody committed",
    draft: |d| {
        // Progress is saved sooner than the log.
        settings(d, AsyncFlush).brokers(1..=1).set("flushConsumerOffsetInterval", 100);
        d.set("flushIntervalCommitLog", 2_000).aimed_fault(0..=1, "crash", &[Moment::Check], crash);
        d.aimed_fault(4..=5, "cut", &[Moment::Prepared, Moment::Commit, saved_progress()], power_cut);
        spread(d);
    },
    ..TRANSACTIONS
};

/// The same faults for our own producer.
pub const LIBRARY: Scenario = Scenario {
    name: "client_transactions",
    mark: "a commit followed a back-check",
    story: "the library's producers decide, or wait to be asked, while they, brokers and links fail; each transaction takes \
            effect once, as decided",
    play: |world, plan| {
        play(world.clone(), plan, Habits { library: true, ..unruly(&world) }, Strictness::Outcomes).boxed_local()
    },
    ..TRANSACTIONS
};

/// The library's transactions with order keys.
pub const ORDERED: Scenario = Scenario {
    name: "client_ordered_transactions",
    mark: "a transaction waited for an earlier one of its key",
    story: "two of the library's producers share three keys while they, the broker and links fail; each key's messages are \
            published in the order of their local transactions",
    draft: |d| {
        // A transaction that is given up frees its key, and a key stays in its queue only at a single broker.
        settings(d, SyncFlush).brokers(1..=1).set("transactionCheckMax", 1_000);
        d.draw("deduplicationWindowMs", &[0, 60_000]);
        failures(d);
    },
    play: |world, plan| {
        let habits = Habits { library: true, keys: 3, ..unruly(&world) };
        play(world, plan, habits, Strictness::Outcomes).boxed_local()
    },
};

/// Power cuts between a committed message and the op that closes its half message.
pub const CUT: Scenario = Scenario {
    name: "transactions_cut",
    mark: "a crash took the op of a committed message",
    story: "SYNC_FLUSH: power cuts keep a committed message and take its op; the commit stands and is not repeated",
    draft: |d| {
        settings(d, SyncFlush).brokers(1..=1);
        let machine = "broker-0".to_owned();
        let mut random = d.random("cuts");
        for round in 0..4 {
            let event = Moment::Mark("a commit is about to be appended".to_owned());
            let after = |delay_us| Some(Trigger { event: event.clone(), on: None, nth: 1, delay_us, within_us: 0 });
            let at_us = round * 3_000_000 + random.below(1_000_000);
            let down_us = random.below(300_000);
            // The stall keeps the commit unsynced until the power goes.
            d.push(at_us, after(0), Fault::Disk(DiskFault::Stall { machine: machine.clone(), for_us: 100_000 }));
            d.push(at_us, after(20_000), Fault::Process(ProcessFault::TornLog { machine: machine.clone(), down_us }));
        }
        d.aimed_fault(0..=1, "again", &[Moment::Restart, Moment::Serving], power_cut);
        d.each_fault(|timed| timed.after.iter_mut().for_each(|trigger| trigger.within_us = 0));
    },
    ..TRANSACTIONS
};

/// A group that vanishes and comes back.
pub const GROUP_GONE: Scenario = Scenario {
    name: "transactions_group_gone",
    mark: "nobody was there to be asked about a transaction",
    story: "all producers vanish for longer than all back-checks take, and clocks jump; when they are back, each transaction \
            ends as it was decided",
    draft: |d| {
        settings(d, SyncFlush).own_clients(&SELLERS, 25).set("transactionCheckInterval", 2_000);
        d.set("transactionCheckMax", 10).fault(1..=3, "meanwhile", |d| match d.random.below(3) {
            0 => crash(d),
            side => {
                Fault::Clock(ClockFault::ClockJump { machine: d.broker(), by_ms: side as i64 * 7_200_000 - 10_800_000 })
            }
        });
        let gone_us = d.random("gone").between(1_000_000, 4_000_000);
        d.each_fault(|timed| timed.at_us += gone_us);
        for machine in SELLERS.map(str::to_owned) {
            d.push(gone_us, None, Fault::Client(ClientFault::ClientDies { machine, down_us: 35_000_000 }));
        }
    },
    play: |world, plan| {
        let habits = Habits { count: 25, pace_ms: 300, silent: 500, ..Habits::default() };
        play(world, plan, habits, Strictness::AllHeard).boxed_local()
    },
};

/// Two services in one producer group.
pub const SHARED_GROUP: Scenario = Scenario {
    name: "transactions_shared_group",
    mark: "a back-check waited for its sender",
    story: "another service shares the producer group, and rolls back what it does not know; it is never asked, although \
            the broker crashes and the senders reconnect",
    draft: |d| {
        // A round is longer than a producer needs to notice a dead connection and to open a new one.
        settings(d, SyncFlush)
            .lan()
            .brokers(1..=1)
            .set("transactionCheckInterval", 15_000)
            .set("transactionCheckMax", 9);
        d.fault(0..=1, "crash", crash);
        spread(d);
        let mut random = d.random("away");
        let cut = |seller: &str, for_us| Fault::Net(NetFault::Cut { a: seller.into(), b: "broker-0".into(), for_us });
        // One sender misses the first round after a restart, and the other loses its connection at any time.
        let at_us = random.between(20_000_000, 30_000_000);
        d.push(at_us, None, cut(SELLERS[0], 18_000_000));
        d.push(at_us, None, Fault::Process(ProcessFault::Kill { machine: "broker-0".into(), down_us: 500_000 }));
        d.push(random.below(60_000_000), None, cut(SELLERS[1], 9_000_000));
    },
    play: |world, plan| {
        let habits = Habits { count: 30, pace_ms: 2_000, never: 150, silent: 700, ..Habits::default() };
        play(world, plan, habits, Strictness::SendersStay).boxed_local()
    },
};

/// Whatever can go wrong together.
pub const SWARM: Scenario = Scenario {
    name: "swarm_transactions",
    mark: "a commit followed a back-check",
    story: "SYNC_FLUSH: any faults at once; each transaction takes effect once, as first decided",
    draft: |d| {
        settings(d, SyncFlush).swarm_around(&["seller-0", "seller-1", "member"], 25);
    },
    play: |world, plan| {
        let library = world.random("plan").chance(300);
        let habits =
            Habits { count: 60, pace_ms: 800, never: 30, silent: 300, twice: 200, contradict: 100, library, keys: 0 };
        play(world, plan, habits, Strictness::Outcomes).boxed_local()
    },
};

/// Back-checks come often, so that they meet everything else.
fn settings(d: &mut Draft, flush: FlushDiskType) -> &mut Draft {
    d.brokers(1..=2).flush(&[flush]).own_clients(&SELLERS, SECONDS);
    d.draw("transactionCheckInterval", &[1_000, 2_000]).draw("transactionTimeOut", &[200, 1_500, 4_000]);
    d.draw("transactionCheckMax", &[3, 5, 8]).draw("flushConsumerOffsetInterval", &[100, 1_000, 5_000])
}

fn unruly(world: &World) -> Habits {
    let mut random = world.random("plan");
    let count = *random.pick(&[30, 50]);
    let silent = *random.pick(&[100, 400]);
    Habits {
        count,
        pace_ms: 2_000 * SECONDS / count,
        never: 50,
        silent,
        twice: 200,
        contradict: 200,
        library: false,
        keys: 0,
    }
}

fn failures(d: &mut Draft) {
    let at_broker = [Moment::Commit, Moment::Decision, Moment::Check, saved_progress()];
    d.aimed_fault(2..=3, "crash", &at_broker, crash).faults(0..=1, &["clean_stop"]);
    // Longer than `syncFlushTimeout` and shorter than a producer waits.
    d.draw("syncFlushTimeout", &[5_000, 1_000, 1_000]).aimed_fault(0..=2, "stall", &[Moment::Decision], |d| {
        Fault::Disk(DiskFault::Stall { machine: d.broker(), for_us: d.random.between(1_100_000, 2_500_000) })
    });
    d.aimed(0..=1, &["client_dies"], &[Moment::Prepared, Moment::Check]);
    d.aimed_fault(0..=2, "link", &[Moment::Prepared, Moment::Check], |d| {
        let seller = d.random.pick(&SELLERS).to_string();
        let broker = d.broker();
        let for_us = d.us_up_to(8_000);
        Fault::Net(match d.random.below(3) {
            0 => NetFault::Cut { a: seller, b: broker, for_us },
            1 => NetFault::Clog { from: seller, to: broker, for_us },
            _ => NetFault::Clog { from: broker, to: seller, for_us },
        })
    });
    spread(d);
}

/// Spreads the faults evenly over the time in which producers send. Nobody waits for a trigger after that.
fn spread(d: &mut Draft) {
    let mut random = d.random("spread");
    d.each_fault(|timed| {
        timed.at_us = random.between(500_000, SECONDS * 1_000_000);
        timed.after.iter_mut().for_each(|trigger| trigger.within_us = 0);
    });
}

fn saved_progress() -> Moment {
    Moment::Save("consumerOffset".to_owned())
}
