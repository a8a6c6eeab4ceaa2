//! Scenarios that run the generated workload (a random sequence of operations that a model checks) with only a few
//! kinds of operations. Faults are injected right after an operation has changed the broker's state.

use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::draft::Draft;
use crate::faults::{DiskFate, End, outage, role};
use crate::scenarios::Scenario;
use crate::triggers::Moment;
use crate::workload::CHANGED;
use crate::workload::generated::Choice;

/// The coverage point that a run of randomly generated operations reaches once the cluster's whole state has been
/// compared with the model's.
pub const MODELLED: &str = "the model has judged all state";

pub const MODEL: Scenario = Scenario::new("model", "plain requests to one broker, which an operator restarts", |d| {
    let rows = &["send", "pull", "ends", "delete_topic", "commit", "consume", "lock", "join", "restart"];
    single(d).generated(Choice::Only(rows), false);
})
.reaches(MODELLED);

pub const REGISTERS: Scenario =
    Scenario::new("registers", "clients change and read topics and offsets at once, over bad links", |d| {
        single(d).generated(Choice::Only(&["delete_topic", "read_topic", "commit"]), false);
        d.faults(0..=4, &["cut", "cut_one_way", "clog", "slow_link", "pause", "stall", "reset_connections", "kill"]);
    })
    .reaches(MODELLED);

pub const DELETED_TOPIC: Scenario =
    Scenario::new("deleted_topic", "topics are deleted and made again while messages wait and the broker dies", |d| {
        single(d).generated(Choice::Only(&["send", "send_delayed", "send_timed", "delete_topic", "ends"]), false);
        d.outages_in_windows(0..=2).aimed(2..=4, &["kill", "power_cut"], &[Moment::Step(CHANGED.into())]);
    })
    .reaches(MODELLED);

pub const BYSTANDERS: Scenario =
    Scenario::new("bystanders", "a tool deletes, resets and clones some offsets, and the others stay", |d| {
        let rows = &["commit", "reset", "clone_offsets", "delete_topic", "delete_group", "restart"];
        single(d).generated(Choice::Only(rows), false);
    })
    .reaches(MODELLED);

pub const TABLES: Scenario =
    Scenario::new("failover_tables", "masters die right after a table has changed; the next one has the change", |d| {
        let rows = &["delete_topic", "read_topic", "delete_group", "read_groups", "reset", "mode", "lock"];
        lose_masters(d, rows);
    })
    .reaches(MODELLED);

pub const NEW_TOPICS: Scenario =
    Scenario::new("failover_new_topics", "masters die right after the sends that make a topic", |d| {
        lose_masters(d, &["send_creating", "read_topic"]);
    })
    .reaches(MODELLED);

fn single(d: &mut Draft) -> &mut Draft {
    d.lan().flush(&[SyncFlush, SyncFlush, AsyncFlush])
}

fn lose_masters(d: &mut Draft, rows: &'static [&'static str]) {
    d.flush(&[AsyncFlush, SyncFlush]).failover();
    d.generated(Choice::Only(rows), false).faults(0..=1, &["pause_at"]);
    d.aimed_fault(2..=4, "masters", &[Moment::Step(CHANGED.into())], |draw| {
        let end = *draw.random.pick(&[End::Kill, End::PowerCut]);
        outage(role::MASTER.to_owned(), end, DiskFate::Kept, draw.us_up_to(2_000))
    });
}
