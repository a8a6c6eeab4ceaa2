//! Tables whose changes are appended to a journal beside their file. Rewriting the whole file for each change would cost
//! the square of the table's size.

use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result};

use super::{LEN_MAX, Saved};
use crate::env::{Canary, Env, Threshold};
use crate::files::config_file::ConfigFile;
use crate::proto::body::config_files::ConfigFile as Content;
use crate::proto::body::{DataVersion, from_slice, to_vec};
use crate::store::config_journal::{Change, ConfigJournal, ContentId};
use crate::store::paths;

/// The journal size above which the file of a small table is rewritten.
const JOURNAL_LEN_MIN: usize = 1 << 20;
/// The journal bytes allowed per entry of a large table, so that a rewrite costs about as much as the changes before
/// it.
const JOURNAL_LEN_OF_ENTRY: u64 = 200;
/// The size limit for reading a journal. Writing keeps a journal within half of this size.
const JOURNAL_LEN_MAX: u64 = 16 << 20;
/// The number of periodic offset saves after which the journal is merged into the file, where RocketMQ can read it too.
const TICKS_MAX: u32 = 6;
/// The journal key under which the table's data version is stored. No table entry can have this name.
const VERSION: &str = "";

/// A table that can list its recent changes.
pub(crate) trait Journaled {
    /// The content of the table's config file.
    type Content: Content + Default + 'static;

    /// The number of entries from which changes go to the journal. A smaller table is rewritten each time, as in
    /// RocketMQ.
    const JOURNAL_FROM: usize;
    /// The deliberate bug that makes a start ignore this table's journal. The simulator enables it to test its
    /// checkers.
    const FORGETS: Canary;

    fn entry_count(&self) -> usize;

    /// The number of changes so far.
    fn change_count(&self) -> u64;

    fn data_version(&self) -> DataVersion;

    /// Snapshots the table, and returns a function that builds the file's content without holding the table's lock.
    fn content(&self) -> Box<dyn FnOnce() -> Self::Content + Send>;

    /// The current values of the entries changed after the first `seen` changes. `None` if the table's history does not
    /// reach back that far.
    fn encode_changes(&self, seen: u64) -> Option<Vec<Change>>;

    /// Applies one change from [`Journaled::encode_changes`] to the content loaded from the file.
    fn replay(content: &mut Self::Content, change: Change) -> Result<()>;

    fn set_data_version(content: &mut Self::Content, version: DataVersion);
}

/// The journal of changes beside a [`Saved`] config file.
pub(super) struct Journal {
    pub file: ConfigJournal,
    /// The number of the table's changes that are on disk.
    saved: u64,
    /// The calls of [`Saved::on_tick`] since the journal's first change.
    ticks: u32,
    /// The table size from which changes go to the journal. See [`Journaled::JOURNAL_FROM`].
    entries_min: usize,
    /// The journal size at which the file is rewritten. A large table allows more.
    len_min: u64,
}

fn replay<T: Journaled>(content: &mut T::Content, changes: Vec<Change>) -> Result<()> {
    for change in changes {
        match change {
            (name, Some(version)) if name == VERSION => T::set_data_version(content, from_slice(&version)?),
            change => T::replay(content, change)?,
        }
    }
    Ok(())
}

impl Saved {
    /// The table that [`Saved::open_journaled`] would load. Writes nothing, so the store need not be locked.
    pub(crate) fn read_journaled<T: Journaled>(env: &Env, root: &Path) -> Result<T::Content> {
        let path = paths::config_dir(root).join(T::Content::NAME);
        let mut id = None;
        let (_, loaded) = ConfigFile::open(Arc::clone(&env.disk), path.clone(), LEN_MAX, |bytes| {
            id = Some(ContentId::of(bytes));
            T::Content::parse(bytes)
        })?;
        let mut content = loaded.into_value().unwrap_or_default();
        let unreadable = || format!("cannot read the changes of {}", path.display());
        let changes =
            ConfigJournal::changes(Arc::clone(&env.disk), &path, id, JOURNAL_LEN_MAX).with_context(unreadable)?;
        replay::<T>(&mut content, changes).with_context(unreadable)?;
        Ok(content)
    }

    /// Loads a table's file and replays its journal.
    ///
    /// # Errors
    /// If either cannot be read: starting without it would lose its content.
    pub(crate) fn open_journaled<T: Journaled>(env: &Env, root: &Path) -> Result<(Saved, T::Content)> {
        let (mut saved, mut content) = Saved::open::<T::Content>(env, root)?;
        let unreadable = || format!("cannot read the changes of {}", saved.path().display());
        let (file, mut changes) =
            ConfigJournal::open(Arc::clone(&env.disk), saved.path(), saved.content(), JOURNAL_LEN_MAX)
                .with_context(unreadable)?;
        if env.canary(T::FORGETS) {
            changes.clear();
        }
        replay::<T>(&mut content, changes).with_context(unreadable)?;
        let file = file.with_canaries(env.canaries());
        let entries_min = env.threshold(Threshold::JournalEntries, T::JOURNAL_FROM);
        let len_min = env.threshold(Threshold::JournalBytes, JOURNAL_LEN_MIN) as u64;
        saved.journal = Some(Journal { file, saved: 0, ticks: 0, entries_min, len_min });
        Ok((saved, content))
    }

    /// Saves a table's changes: in the journal if possible, otherwise by rewriting the file. `table` takes the table's
    /// lock, which is not held during disk I/O.
    ///
    /// # Errors
    /// A text for the response's remark.
    pub(crate) async fn save_changes<T: Journaled, L: Deref<Target = T>>(
        &mut self,
        table: impl Fn() -> L,
    ) -> Result<(), String> {
        let due = self.changes_due(&*table());
        if let (Some((follows, changes, count)), Some(journal)) = (due, &mut self.journal)
            && journal.file.add(follows, changes).await.is_ok()
        {
            journal.saved = count;
            return Ok(());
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
        }
        Ok(())
    }

    /// The number of the table's changes that are on disk.
    pub(crate) fn saved_changes(&self) -> u64 {
        self.journal.as_ref().map_or(0, |journal| journal.saved)
    }

    /// Whether the journal has changes that the file lacks.
    pub(crate) fn has_journal(&self) -> bool {
        self.journal.as_ref().is_some_and(|journal| !journal.file.is_empty())
    }

    /// Called every few seconds. Returns whether the journal is old enough to be merged into the file.
    pub(crate) fn on_tick(&mut self) -> bool {
        let Some(journal) = &mut self.journal else { return false };
        journal.ticks = if journal.file.is_empty() { 0 } else { journal.ticks + 1 };
        journal.ticks >= TICKS_MAX
    }

    /// The next journal block: the file content that it applies to, its changes, and the table's change count. `None`
    /// if the file must be rewritten instead.
    fn changes_due<T: Journaled>(&self, table: &T) -> Option<(ContentId, Vec<Change>, u64)> {
        let table_len = table.entry_count() as u64 * JOURNAL_LEN_OF_ENTRY;
        let journal = self.journal.as_ref().filter(|journal| journal.file.len() < journal.len_min.max(table_len))?;
        let follows = self.content().filter(|_| table.entry_count() >= journal.entries_min)?;
        // Count first: the table of offsets may change between two calls.
        let count = table.change_count();
        let mut changes = table.encode_changes(journal.saved)?;
        changes.push((VERSION.to_owned(), Some(to_vec(&table.data_version()))));
        let added: usize = changes.iter().map(|(name, entry)| name.len() + entry.as_ref().map_or(0, Vec::len)).sum();
        (journal.file.len() + added as u64 <= JOURNAL_LEN_MAX / 2).then_some((follows, changes, count))
    }
}

#[cfg(all(test, feature = "tokio"))]
mod tests {
    use std::cell::RefCell;

    use tempfile::TempDir;

    use super::*;
    use crate::broker::Effect;
    use crate::broker::topics::{TopicRules, TopicTable};
    use crate::env::real::{self, block_on};
    use crate::env::{Millis, OpenMode};
    use crate::proto::body::TopicConfig;
    use crate::proto::message::system::BootOptions;

    /// Opens a topic table that uses its journal from the first topic on.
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

    /// Overwrites the topic table's journal with `bytes`.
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

    /// A stale journal must be ignored. One remains if RocketMQ has rewritten the file, or a power cut has undone the
    /// journal's removal.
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

    /// A table of offsets can return to an earlier content, to which its journal would apply again.
    #[test]
    fn a_rewrite_with_the_same_content_ends_the_changes() {
        let root = TempDir::new().unwrap();
        let (mut file, table) = open(&root);
        save(&mut file, &table);
        let before = table.borrow().snapshot();
        make(&table, "Undone", 4);
        save(&mut file, &table);
        let journal = real::env().disk.open(&root.path().join("config/topics.json.changes"), OpenMode::Read).unwrap();
        let content = file.content();
        block_on(file.save(&before)).unwrap();
        assert_eq!(file.content(), content);
        assert_eq!(journal.len().unwrap(), 0, "a power cut may undo the removal");
        assert!(!open(&root).1.borrow().snapshot().topic_config_table.contains_key("Undone"));
    }

    /// A crash between the two renames of a save leaves only the backup. The journal must still apply to it.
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

    #[test]
    fn a_change_that_the_journal_cannot_take_is_saved_in_the_file() {
        let root = TempDir::new().unwrap();
        let (mut file, table) = open(&root);
        save(&mut file, &table);
        real::env().disk.create_dir_all(&root.path().join("config/topics.json.changes")).unwrap();
        make(&table, "Orders", 4);
        save(&mut file, &table);
        assert!(String::from_utf8(text(&root, "topics.json").unwrap()).unwrap().contains("Orders"));
    }

    #[test]
    fn a_whole_change_that_cannot_be_decoded_fails_the_start() {
        let root = TempDir::new().unwrap();
        let (mut file, table) = open(&root);
        save(&mut file, &table);
        let content = file.content().unwrap();
        let changes = vec![("Orders".to_owned(), Some(b"{".to_vec()))];
        block_on(file.journal.as_mut().unwrap().file.add(content, changes)).unwrap();
        assert!(Saved::open_journaled::<TopicTable>(&real::env(), root.path()).is_err());
    }

    /// A crash may leave any prefix of the journal's last block.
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
