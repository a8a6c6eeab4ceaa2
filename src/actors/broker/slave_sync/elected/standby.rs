//! What differs when a standby copies its master's tables: consumer offsets and deletions of segments wait for their log.

use std::collections::BTreeSet;

use super::MetadataSyncArguments;
use crate::actors::failover::Failover;
use crate::actors::ha::StandbyCopy;
use crate::broker::offsets::OffsetTable;
use crate::broker::table_copy::TableChanges;
use crate::env::Canary;
use crate::ha::standby::held_offsets::FetchedOffsets;
use crate::proto::body::{ConsumerOffsetSerializeWrapper as Offsets, DeletedTopics};
use crate::proto::controller::Fitness;
use crate::store::Store;

/// The position below which the standby's retention may delete.
pub(super) fn pin(store: &Store, failover: &Failover, copy: &StandbyCopy, news: &TableChanges) -> u64 {
    let Some((_, master_end)) = news.moment else { return news.log_min };
    let mut pin = copy.pin.lock();
    let safe = pin.on_master(news.log_min, master_end, store.confirmed().min(store.flushed()).0);
    if safe == news.log_min || store.min().0 >= news.log_min || failover.fitness() != Fitness::Refusing {
        return safe;
    }
    // With a full disk the log would never get there.
    copy.freshness.lock().on_gap();
    pin.force(news.log_min)
}

/// The topics among the master's deleted ones whose offsets here may be those of the deleted topic.
pub(super) async fn newly_deleted(store: &Store, of_master: &DeletedTopics) -> BTreeSet<String> {
    let known = store.deletions().await;
    let is_new = |topic: &str, at: u64| known.get(topic).is_none_or(|own| own.0 != at) || at > store.confirmed().0;
    of_master.deleted.iter().filter(|(topic, at)| is_new(topic, **at)).map(|(topic, _)| topic.clone()).collect()
}

/// Holds the master's offsets, and returns those that may be applied at once.
pub(super) fn hold_offsets(
    store: &Store,
    own: &OffsetTable,
    copy: &StandbyCopy,
    fetched: FetchedOffsets,
    newly_deleted: &BTreeSet<String>,
) -> Offsets {
    let is_deleted = |key: &str| Offsets::split_key(key).is_some_and(|(topic, _)| newly_deleted.contains(topic));
    let bound = |key: &str, queue_id: i32| {
        let Some((topic, group)) = Offsets::split_key(key).filter(|_| !is_deleted(key)) else { return 0 };
        let first = || store.queue(topic, queue_id as u32).map_or(0, |queue| store.oldest(&queue).0 as i64);
        own.committed_offset(group, topic, queue_id).unwrap_or_else(first)
    };
    let mut held = copy.offsets.lock();
    held.forget(is_deleted);
    held.hold(fetched, bound)
}

/// Applies the held offsets whose log is confirmed and fsynced here. Returns whether none are left.
pub(super) fn release_offsets(parts: &MetadataSyncArguments, copy: &StandbyCopy) -> bool {
    let MetadataSyncArguments { node, log, tables, .. } = parts;
    if let Some(offsets) = take_safe_offsets(&log.store, copy) {
        let mut effects = Vec::new();
        tables.offsets().mirror(&offsets, node.now(), &mut effects);
        tables.submit(effects);
    }
    copy.offsets.lock().is_empty()
}

/// Takes the newest held offsets whose log is confirmed and fsynced here.
fn take_safe_offsets(store: &Store, copy: &StandbyCopy) -> Option<Offsets> {
    let safe = match store.env.canary(Canary::StandbyOffsetsAtOnce) {
        true => u64::MAX,
        false => store.confirmed().min(store.flushed()).0,
    };
    copy.offsets.lock().release(safe)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::actors::failover::GroupSettings;
    use crate::broker::offsets::{Commit, Who};
    use crate::config::broker::{BrokerSettings, InEffect};
    use crate::env::{Env, Millis, Published, real};
    use crate::proto::PhysicalOffset;
    use crate::server::members_for_tests::{RECORD_SIZE, record};
    use crate::store::{FlushMode, Opened, StoreOptions};

    /// Where the log of [`open_copy`] ends.
    const END: u64 = RECORD_SIZE;

    /// Opens a store with one replicated record, which is confirmed and not fsynced.
    async fn open_copy(env: &Env, root: &Path) -> Opened {
        let options = StoreOptions {
            segment_size: 4096,
            queue_file_size: 160,
            index_enabled: false,
            flush: FlushMode::Async,
            ..StoreOptions::new(root)
        };
        let mut opened = crate::store::open(env, options).await.unwrap();
        opened.writer.set_following(true);
        opened.writer.append_replicated(PhysicalOffset(0), &record(0)).await.unwrap();
        assert_eq!((opened.store.confirmed().0, opened.store.flushed().0), (END, 0));
        opened
    }

    fn failover_with(env: &Env, root: &Path, fitness: Fitness) -> Failover {
        let mut own = InEffect { settings: BrokerSettings::default(), warnings: Vec::new() };
        own.settings.config.store_path_root_dir = root.display().to_string();
        let group_settings = GroupSettings::load_into(env, &mut own).unwrap();
        let failover =
            Failover::new(env, &own.settings, group_settings, Published::default(), Some(Default::default()));
        failover.succession.lock().on_measured(fitness, Millis(0));
        failover
    }

    fn master_with(log_min: u64, confirmed: u64) -> TableChanges {
        TableChanges { log_min, moment: Some((Millis(1), confirmed)), ..TableChanges::default() }
    }

    #[test]
    fn a_standby_keeps_what_its_master_has_deleted_until_it_has_fsynced_the_masters_log() {
        let env = real::env();
        let root = tempfile::tempdir().unwrap();
        real::block_on(async {
            let mut opened = open_copy(&env, root.path()).await;
            let failover = failover_with(&env, root.path(), Fitness::Full);
            let copy = StandbyCopy::default();
            let news = master_with(END, END);
            assert_eq!(pin(&opened.store, &failover, &copy, &news), 0);

            let done = opened.writer.start_sync().unwrap().await;
            opened.writer.finish_sync(done).unwrap();
            assert_eq!(pin(&opened.store, &failover, &copy, &news), END);
            assert!(!copy.freshness.lock().has_gap());
        });
    }

    #[test]
    fn a_standby_that_refuses_writes_deletes_with_its_master_and_is_then_not_whole() {
        let env = real::env();
        let root = tempfile::tempdir().unwrap();
        let opened = real::block_on(open_copy(&env, root.path()));
        let failover = failover_with(&env, root.path(), Fitness::Refusing);
        for (log_min, has_gap) in [(0, false), (END, true)] {
            let copy = StandbyCopy::default();
            assert_eq!(pin(&opened.store, &failover, &copy, &master_with(log_min, 2 * END)), log_min);
            assert_eq!(copy.freshness.lock().has_gap(), has_gap);
        }
    }

    #[test]
    fn a_standby_that_refuses_writes_stays_whole_if_it_deletes_nothing_too_early() {
        let env = real::env();
        let root = tempfile::tempdir().unwrap();
        real::block_on(async {
            let mut opened = open_copy(&env, root.path()).await;
            let failover = failover_with(&env, root.path(), Fitness::Refusing);
            let done = opened.writer.start_sync().unwrap().await;
            opened.writer.finish_sync(done).unwrap();
            let caught_up = StandbyCopy::default();
            assert_eq!(pin(&opened.store, &failover, &caught_up, &master_with(END, END)), END);
            assert!(!caught_up.freshness.lock().has_gap(), "it has all of the master's log");

            opened.writer.begin_anew(PhysicalOffset(4096)).await.unwrap();
            let behind = StandbyCopy::default();
            pin(&opened.store, &failover, &behind, &master_with(4096, 4096 + END));
            assert!(!behind.freshness.lock().has_gap(), "its log begins where the master's does");
        });
    }

    #[test]
    fn a_deletion_counts_as_new_until_the_standby_has_recorded_it_and_has_the_log_up_to_it() {
        let env = real::env();
        let root = tempfile::tempdir().unwrap();
        real::block_on(async {
            let opened = open_copy(&env, root.path()).await;
            for (topic, at) in [("Known", 50), ("Reached", END), ("Ahead", END + 1), ("Again", 50)] {
                opened.store.delete_topic_below(topic, PhysicalOffset(at)).await.unwrap();
            }
            let deleted = [("Known", 50), ("Reached", END), ("Ahead", END + 1), ("Again", 80), ("Unknown", 50)];
            let of_master =
                DeletedTopics { deleted: deleted.map(|(topic, at)| (topic.to_owned(), at)).into(), epoch: None };
            let topics = newly_deleted(&opened.store, &of_master).await;
            assert_eq!(Vec::from_iter(topics), ["Again", "Ahead", "Unknown"]);
        });
    }

    /// The master's offsets in queue 0, by key, when its log ended at `log_end`.
    fn fetched(log_end: u64, offsets: &[(&str, i64)]) -> FetchedOffsets {
        let offset_table = offsets.iter().map(|(key, offset)| ((*key).to_owned(), [(0, *offset)].into())).collect();
        FetchedOffsets { offsets: Offsets { offset_table, ..Offsets::default() }, time: None, log_end }
    }

    fn shown(offsets: Offsets) -> String {
        Vec::from_iter(offsets.offset_table.iter().map(|(key, queues)| format!("{key}={}", queues[&0]))).join(" ")
    }

    /// A table in which the group `g` has the offset 5 in queue 0 of `T` and of `U`.
    fn own_offsets() -> OffsetTable {
        let mut own = OffsetTable::new(500, 100);
        for topic in ["T", "U"] {
            assert_eq!(own.commit("g", (topic, 0), 5, (Who::Other, None), Millis(0), &mut Vec::new()), Commit::Stored);
        }
        own
    }

    #[test]
    fn an_offset_rises_only_once_its_log_is_both_fsynced_and_confirmed() {
        let env = real::env();
        let root = tempfile::tempdir().unwrap();
        real::block_on(async {
            let mut opened = open_copy(&env, root.path()).await;
            let own = own_offsets();
            let copy = StandbyCopy::default();
            for (log_end, offset) in [(END, 10), (2 * END, 20)] {
                let of_master = fetched(log_end, &[("T@g", offset), ("T@new", offset), ("U@g", 2)]);
                let at_once = hold_offsets(&opened.store, &own, &copy, of_master, &BTreeSet::new());
                assert_eq!(shown(at_once), "T@g=5 T@new=0 U@g=2");
            }
            assert!(take_safe_offsets(&opened.store, &copy).is_none());

            opened.writer.set_confirm_limit(Some(PhysicalOffset(END)));
            opened.writer.append_replicated(PhysicalOffset(END), &record(1)).await.unwrap();
            let done = opened.writer.start_sync().unwrap().await;
            opened.writer.finish_sync(done).unwrap();
            assert_eq!((opened.store.confirmed().0, opened.store.flushed().0), (END, 2 * END));
            assert_eq!(take_safe_offsets(&opened.store, &copy).map(shown).unwrap(), "T@g=10 T@new=10 U@g=2");

            opened.writer.set_confirm_limit(None);
            assert_eq!(take_safe_offsets(&opened.store, &copy).map(shown).unwrap(), "T@g=20 T@new=20 U@g=2");
        });
    }

    #[test]
    fn a_deleted_topic_or_group_keeps_neither_its_applied_nor_its_held_offsets() {
        let env = real::env();
        let root = tempfile::tempdir().unwrap();
        real::block_on(async {
            let mut opened = open_copy(&env, root.path()).await;
            let own = own_offsets();
            let copy = StandbyCopy::default();
            let before = fetched(END, &[("T@g", 10), ("U@deleted", 10), ("U@g", 10)]);
            hold_offsets(&opened.store, &own, &copy, before, &BTreeSet::new());

            // The master has deleted `T` and created it again, and the standby lacks the new topic's log.
            let after = fetched(2 * END, &[("T@g", 8), ("U@g", 20)]);
            let at_once = hold_offsets(&opened.store, &own, &copy, after, &BTreeSet::from(["T".to_owned()]));
            assert_eq!(shown(at_once), "T@g=0 U@g=5");

            let done = opened.writer.start_sync().unwrap().await;
            opened.writer.finish_sync(done).unwrap();
            assert_eq!(take_safe_offsets(&opened.store, &copy).map(shown).unwrap(), "T@g=0 U@g=10");
        });
    }
}
