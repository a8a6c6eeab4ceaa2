//! A broker sends back-checks for half messages whose commit or rollback never arrived.
//!
//! A transaction begins with a half message, which no consumer sees. If no commit or rollback follows within
//! `transactionTimeOut`, the broker asks a producer of the group for the outcome every `transactionCheckInterval`.
//! After `transactionCheckMax` such back-checks, it moves the message to `TRANS_CHECK_MAX_TIME_TOPIC`.
//!
//! The checkers are in `transactions/`: `back_checks.rs` checks this schedule, and `account.rs` the records in the
//! commit log.

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::kit::draws::crash;
use crate::kit::transactions::sellers::Habits;
use crate::scenarios::Scenario;
use crate::scenarios::transactions::story::{SELLERS, Strictness, play};
use crate::triggers::Moment;

pub const SCENARIO: Scenario = Scenario {
    name: "half_message_back_check",
    mark: "a commit followed a back-check",
    story: "producers die or keep their decisions to themselves; the broker asks them on schedule, also after a crash, and \
            gives up what nobody decides",
    draft: |d| {
        d.lan().flush(&[SyncFlush, AsyncFlush]).own_clients(&SELLERS, 10);
        d.draw("transactionTimeOut", &[1_000, 3_000, 6_000]).draw("transactionCheckInterval", &[1_000, 2_500]);
        d.draw("transactionCheckMax", &[1, 2, 4]);
        // One of the two producers dies between its half message and its commit or rollback, so the other has to answer
        // the back-check.
        d.aimed(1..=1, &["client_dies"], &[Moment::Prepared]);
        // The broker crashes during a back-check.
        d.aimed_fault(1..=2, "crash", &[Moment::Check], crash);
        // The first 20 s have no faults. During that time, no back-check may be more than 300 ms late.
        d.each_fault(|timed| timed.at_us += 20_000_000);
    },
    play: |world, plan| {
        // Of 1,000 transactions, 150 are never decided. Half of the rest report their outcome only in a back-check.
        let habits = Habits { count: 30, pace_ms: 2_000, never: 150, silent: 500, ..Habits::default() };
        play(world, plan, habits, Strictness::Schedule).boxed_local()
    },
};
