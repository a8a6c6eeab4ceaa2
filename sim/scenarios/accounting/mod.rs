//! Every message that a consumer group is owed has a known fate (INV-ACC-1 to 4).
//!
//! One model runs on several layouts. Each consumer group has one [member](member::Member) with the habits of a foreign
//! client, and an [account](account::Account) of each queue. A run takes drawn [steps](steps), one after the other. After
//! each step, the [audit](audit) compares the accounts with the broker's positions and its record of misses.

mod account;
mod audit;
mod failures;
mod faults;
mod member;
mod model;
mod steps;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

pub(crate) use self::account::{NO_FALSE_MISS, NO_SKIP, ONE_POSITION, RECORDED};
use super::{Scenario, Subject};
use crate::draft::Draft;
use crate::plan::{BUCKET_HOURS, KEEP_UNREAD};

pub const SUBJECT: Subject = Subject {
    name: "accounting",
    about: "What a consumer group is owed, has got, and has missed",
    scenarios: &[(SINGLE, 20), (ELECTIONS, 6), (REPLICA_GROUPS, 6), (BUCKET, 8)],
};

const REUSED: &str = "a consumer kept an offset that its queue had lost";

const SINGLE: Scenario = accounting(
    "accounting",
    "consumers keep their offsets through power cuts, outlive their topic, seek and fall behind retention",
    |d| {
        common(d);
    },
)
.reaches(REUSED);

const ELECTIONS: Scenario = accounting("accounting_failover", "the same with elections, also forced ones", |d| {
    common(d).failover().apart = true;
})
.reaches(REUSED);

const REPLICA_GROUPS: Scenario =
    accounting("accounting_replica_groups", "the same at two replica groups, of which one is down at times", |d| {
        if common(d).brokers(2..=2).random("layout").chance(300) {
            d.failover().apart = true;
        }
    })
    .reaches(REUSED);

const BUCKET: Scenario =
    accounting("accounting_bucket", "the same while waiting messages move to the bucket, and expire there", |d| {
        // The clocks jump by 25 hours at a time, so a message is in the bucket after one jump, and gone after two.
        if common(d).set(BUCKET_HOURS, 40).random("layout").chance(200) {
            d.failover().apart = true;
        }
    })
    .reaches("a group's position was only in the bucket");

const fn accounting(name: &'static str, story: &'static str, draft: fn(&mut Draft)) -> Scenario {
    Scenario { play: |world, plan| steps::play(world, plan).boxed_local(), ..Scenario::new(name, story, draft) }
}

fn common(d: &mut Draft) -> &mut Draft {
    let every_hour = Vec::from_iter((0..24).map(|hour| hour.to_string()));
    d.lan().flush(&[AsyncFlush, AsyncFlush, AsyncFlush, AsyncFlush, SyncFlush]);
    d.draw("flushIntervalCommitLog", &[500, 2_000, 10_000]).draw("flushConsumerOffsetInterval", &[100, 1_000, 5_000]);
    d.draw("accessMessageInMemoryMaxRatio", &[0, 0, 40]);
    d.set("mappedFileSizeCommitLog", 16_384).set("cleanResourceInterval", 1_000);
    d.draw(KEEP_UNREAD, &[false, false, true]);
    d.set("fileReservedTime", 1).set("deleteWhen", every_hour.join(";"))
}
