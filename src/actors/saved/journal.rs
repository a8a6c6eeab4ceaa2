//! Tables whose changes are appended to a journal beside their file. Rewriting the whole file for each change would cost
//! the square of the table's size.

use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result};

use super::Saved;
use crate::env::{Canary, Env, Threshold};
use crate::proto::body::config_files::ConfigFile as Content;
use crate::proto::body::{from_slice, to_vec, DataVersion};
use crate::store::config_journal::{Change, ConfigJournal, ContentId};

/// Bytes of changes above which the file of a small table is written again.
const JOURNAL_LEN_MIN: usize = 1 << 20;
/// What each entry of a large table adds to that, so that rewriting it costs about as much as the changes before.
const JOURNAL_LEN_OF_ENTRY: u64 = 200;
/// The longest journal that is read. Half of it is written at most.
const JOURNAL_LEN_MAX: u64 = 16 << 20;
/// Saves of offsets after which changes go into the file itself, so that RocketMQ finds them there too.
const TICKS_MAX: u32 = 6;
/// The name under which a change of the table's version stands: no entry can have it.
const VERSION: &str = "";

/// A table that can list its recent changes.
pub(crate) trait Journaled {
    /// Its file.
    type Content: Content + Default + 'static;

    /// With fewer entries the file itself is written each time, as RocketMQ does.
    const JOURNAL_FROM: usize;
    /// The planted bug that skips its journal at a start.
    const FORGETS: Canary;

    fn entry_count(&self) -> usize;

    /// The number of changes so far.
    fn change_count(&self) -> u64;

    fn data_version(&self) -> DataVersion;

    /// Makes the file's content as it is now, without the table.
    fn content(&self) -> Box<dyn FnOnce() -> Self::Content + Send>;

    /// The entries changed after the first `seen` changes, as they are now; `None` if that was too long ago.
    fn encode_changes(&self, seen: u64) -> Option<Vec<Change>>;

    /// Applies one entry of [`Journaled::encode_changes`] to what the file held.
    fn replay(content: &mut Self::Content, change: Change) -> Result<()>;

    fn set_data_version(content: &mut Self::Content, version: DataVersion);
}

/// The journal of a [`Saved`].
pub(super) struct Journal {
    file: ConfigJournal,
    /// The changes of the table up to this number are on disk.
    saved: u64,
    /// Ticks since the first change in it.
    ticks: u32,
    /// See [`Journaled::JOURNAL_FROM`].
    entries_min: usize,
    /// The file is rewritten once the journal has this length, or more in a large table.
    len_min: u64,
}

impl Saved {
    /// Loads a table's file and replays its journal.
    ///
    /// # Errors
    /// If there is something that cannot be read: to start without would forget it.
    pub(crate) fn open_journaled<T: Journaled>(env: &Env, root: &Path) -> Result<(Saved, T::Content)> {
        let (mut saved, mut content) = Saved::open::<T::Content>(env, root)?;
        let unreadable = || format!("cannot read the changes of {}", saved.path().display());
        let (file, mut changes) =
            ConfigJournal::open(Arc::clone(&env.disk), saved.path(), saved.content(), JOURNAL_LEN_MAX)
                .with_context(unreadable)?;
        if env.canary(T::FORGETS) {
            changes.clear();
        }
        for change in changes {
            match change {
                (name, Some(version)) if name == VERSION => {
                    T::set_data_version(&mut content, from_slice(&version).with_context(unreadable)?);
                }
                change => T::replay(&mut content, change).with_context(unreadable)?,
            }
        }
        let file = file.with_canaries(env.canaries());
        let entries_min = env.threshold(Threshold::JournalEntries, T::JOURNAL_FROM);
        let len_min = env.threshold(Threshold::JournalBytes, JOURNAL_LEN_MIN) as u64;
        saved.journal = Some(Journal { file, saved: 0, ticks: 0, entries_min, len_min });
        Ok((saved, content))
    }

    /// Saves what has changed in a table: in the journal if it can, else by rewriting the file. `table` locks the table, which
    /// is not held while the disk is waited for.
    ///
    /// # Errors
    /// A text for the response's remark.
    pub(crate) async fn save_changes<T: Journaled, L: Deref<Target = T>>(
        &mut self,
        table: impl Fn() -> L,
    ) -> Result<(), String> {
        let due = self.changes_due(&*table());
        if let (Some((follows, changes, count)), Some(journal)) = (due, &mut self.journal) {
            if journal.file.add(follows, changes).await.is_ok() {
                journal.saved = count;
                return Ok(());
            }
        }
        self.save_table(table).await
    }

    /// Rewrites a table's file and empties its journal.
    ///
    /// # Errors
    /// A text for the response's remark.
    pub(crate) async fn save_table<T: Journaled, L: Deref<Target = T>>(
        &mut self,
        table: impl Fn() -> L,
    ) -> Result<(), String> {
        let (rows, content, count) = {
            let table = table();
            (table.entry_count(), table.content(), table.change_count())
        };
        self.save_rows(rows, content).await?;
        if let Some(journal) = &mut self.journal {
            journal.saved = count;
            journal.ticks = 0;
            if !journal.file.is_empty() {
                journal.file.forget();
            }
        }
        Ok(())
    }

    /// So many changes of the table are on disk.
    pub(crate) fn saved_changes(&self) -> u64 {
        self.journal.as_ref().map_or(0, |journal| journal.saved)
    }

    /// Called every few seconds: whether changes have stood in the journal for long enough.
    pub(crate) fn on_tick(&mut self) -> bool {
        let Some(journal) = &mut self.journal else { return false };
        journal.ticks = if journal.file.is_empty() { 0 } else { journal.ticks + 1 };
        journal.ticks >= TICKS_MAX
    }

    /// The content that the next block follows, its changes, and the table's change count; `None` if the file is to be rewritten.
    fn changes_due<T: Journaled>(&self, table: &T) -> Option<(ContentId, Vec<Change>, u64)> {
        let table_len = table.entry_count() as u64 * JOURNAL_LEN_OF_ENTRY;
        let journal = self.journal.as_ref().filter(|journal| journal.file.len() < journal.len_min.max(table_len))?;
        let follows = self.content().filter(|_| table.entry_count() >= journal.entries_min)?;
        let mut changes = table.encode_changes(journal.saved)?;
        changes.push((VERSION.to_owned(), Some(to_vec(&table.data_version()))));
        let added: usize = changes.iter().map(|(name, entry)| name.len() + entry.as_ref().map_or(0, Vec::len)).sum();
        (journal.file.len() + added as u64 <= JOURNAL_LEN_MAX / 2).then(|| (follows, changes, table.change_count()))
    }
}

#[cfg(all(test, feature = "tokio"))]
mod tests {
    use std::cell::RefCell;

    use tempfile::TempDir;

    use super::*;
    use crate::broker::topics::{TopicRules, TopicTable};
    use crate::broker::Effect;
    use crate::env::{real, Millis, OpenMode};
    use crate::proto::body::TopicConfig;
    use crate::proto::message::system::BootOptions;

    fn block_on<T>(future: impl std::future::Future<Output = T>) -> T {
        tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
    }

    /// Journals from the first topic on.
    fn open(root: &TempDir) -> (Saved, RefCell<TopicTable>) {
        let (mut file, loaded) = Saved::open_journaled::<TopicTable>(&real::env(), root.path()).unwrap();
        file.journal.as_mut().unwrap().entries_min = 1;
        let rules = TopicRules { auto_create: true, validate_system: true, topics_max: 10_000 };
        let mut effects: Vec<Effect> = Vec::new();
        let boot = BootOptions {
            cluster: "DefaultCluster",
            broker: "broker-a",
            auto_create_topic: true,
            default_topic_queues: 8,
            cluster_topic: true,
            broker_topic: true,
            trace_topic: false,
            trace_topic_name: "RMQ_SYS_TRACE_TOPIC",
            timer: false,
            revive_queues: 8,
        };
        let table = TopicTable::new(rules, &boot, loaded, Millis(1), &mut effects);
        (file, RefCell::new(table))
    }

    fn save(file: &mut Saved, table: &RefCell<TopicTable>) {
        block_on(file.save_changes(|| table.borrow())).unwrap();
    }

    fn make(table: &RefCell<TopicTable>, topic: &str, queues: i32) {
        let config = TopicConfig::new(topic, queues, 6);
        table.borrow_mut().update(vec![config], Millis(2), &mut Vec::new()).unwrap();
    }

    fn delete(table: &RefCell<TopicTable>, topic: &str) {
        table.borrow_mut().delete(topic, Millis(3), &mut Vec::new()).unwrap();
    }

    fn text(root: &TempDir, name: &str) -> Option<Vec<u8>> {
        let file = real::env().disk.open(&root.path().join("config").join(name), OpenMode::Read).ok()?;
        let mut bytes = vec![0; file.len().unwrap() as usize];
        file.read_at(0, &mut bytes).unwrap();
        Some(bytes)
    }

    /// Puts `bytes` where the changes stand.
    fn put_changes(root: &TempDir, bytes: &[u8]) {
        let path = root.path().join("config/topics.json.changes");
        real::env().disk.open(&path, OpenMode::Truncate).unwrap().write_at(0, bytes).unwrap();
    }

    #[test]
    fn changes_stand_beside_the_file_until_it_is_written_again() {
        let root = TempDir::new().unwrap();
        let (mut file, table) = open(&root);
        save(&mut file, &table);
        let whole = text(&root, "topics.json").unwrap();
        for number in 0..100 {
            make(&table, &format!("T{number}"), 4);
            save(&mut file, &table);
        }
        make(&table, "T7", 9);
        delete(&table, "T8");
        save(&mut file, &table);
        assert_eq!(text(&root, "topics.json").unwrap(), whole, "nothing of all that costs a whole file");
        let expected = table.borrow().snapshot();
        assert_eq!(open(&root).1.borrow().snapshot(), expected);
        assert!(!expected.topic_config_table.contains_key("T8"));
        assert_eq!(expected.topic_config_table["T7"].read_queue_nums, 9);

        assert_eq!((0..6).map(|_| file.on_tick()).collect::<Vec<_>>(), [false, false, false, false, false, true]);
        block_on(file.save_table(|| table.borrow())).unwrap();
        assert_eq!(text(&root, "topics.json.changes"), None);
        assert_eq!(open(&root).1.borrow().snapshot(), expected);
        assert!(!file.on_tick());
    }

    /// RocketMQ may have had the folder meanwhile, or a power cut may have taken the removal.
    #[test]
    fn changes_of_another_content_count_for_nothing() {
        let root = TempDir::new().unwrap();
        let (mut file, table) = open(&root);
        save(&mut file, &table);
        make(&table, "Old", 4);
        save(&mut file, &table);
        let left = text(&root, "topics.json.changes").unwrap();
        delete(&table, "Old");
        block_on(file.save_table(|| table.borrow())).unwrap();
        put_changes(&root, &left);
        let (mut file, table) = open(&root);
        assert!(!table.borrow().snapshot().topic_config_table.contains_key("Old"));
        make(&table, "New", 4);
        save(&mut file, &table);
        let names = open(&root).1.borrow().snapshot().topic_config_table;
        assert!(names.contains_key("New") && !names.contains_key("Old"));
    }

    /// A crash between the two renames of a save leaves only the backup. The journal was dropped then.
    #[test]
    fn changes_count_for_the_backup_that_they_follow() {
        let root = TempDir::new().unwrap();
        let (mut file, table) = open(&root);
        save(&mut file, &table);
        make(&table, "A", 4);
        save(&mut file, &table);
        real::env().disk.rename(file.path(), &root.path().join("config/topics.json.bak")).unwrap();
        let (mut file, table) = open(&root);
        make(&table, "B", 4);
        save(&mut file, &table);
        let names = open(&root).1.borrow().snapshot().topic_config_table;
        assert!(names.contains_key("A") && names.contains_key("B"));
    }

    /// A crash may leave any part of the last block.
    #[test]
    fn a_torn_change_ends_what_counts() {
        let root = TempDir::new().unwrap();
        let (mut file, table) = open(&root);
        save(&mut file, &table);
        make(&table, "A", 4);
        save(&mut file, &table);
        let one = text(&root, "topics.json.changes").unwrap().len();
        make(&table, "B", 4);
        save(&mut file, &table);
        let two = text(&root, "topics.json.changes").unwrap();
        for len in one..two.len() {
            put_changes(&root, &two[..len]);
            let (mut file, table) = open(&root);
            let names = table.borrow().snapshot().topic_config_table;
            assert!(names.contains_key("A") && !names.contains_key("B"), "{len} bytes");
            make(&table, "C", 4);
            save(&mut file, &table);
            let names = open(&root).1.borrow().snapshot().topic_config_table;
            assert!(names.contains_key("A") && names.contains_key("C") && !names.contains_key("B"), "{len} bytes");
        }
    }
}
