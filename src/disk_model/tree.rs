//! The simulated directory tree, both as running processes see it and as the device has it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use super::crash::{Choose, Style};
use super::inode::Inode;
use crate::env::Millis;

/// A shared reference to a file, as the directory tree and open handles hold it.
pub type FileRef = Arc<Mutex<Inode>>;

/// A directory entry: the id of a file or of a subdirectory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entry {
    File(u64),
    Directory(u64),
}

/// A change of a directory's entries that is perhaps not on the device.
enum Change {
    Set(String, Entry),
    Remove(String),
    Rename(String, String, Entry),
}

impl Change {
    fn names(&self) -> Vec<&String> {
        match self {
            Change::Set(name, _) | Change::Remove(name) => vec![name],
            Change::Rename(from, to, _) => vec![from, to],
        }
    }

    fn apply(self, names: &mut BTreeMap<String, Entry>) {
        match self {
            Change::Set(name, entry) => {
                names.insert(name, entry);
            }
            Change::Remove(name) => {
                names.remove(&name);
            }
            Change::Rename(from, to, entry) => {
                names.remove(&from);
                names.insert(to, entry);
            }
        }
    }
}

#[derive(Default)]
struct Directory {
    names: BTreeMap<String, Entry>,
    durable: BTreeMap<String, Entry>,
    changes: Vec<Change>,
    /// The entries that were durable in another directory, and whose move to this one is not durable yet.
    arrivals: Vec<(String, Entry)>,
    settled: u64,
}

impl Directory {
    /// All entries that the directory has now, or may have after a power cut.
    fn entries(&self) -> impl Iterator<Item = Entry> + '_ {
        let pending = self.changes.iter().filter_map(|change| match change {
            Change::Set(_, entry) | Change::Rename(_, _, entry) => Some(*entry),
            Change::Remove(_) => None,
        });
        self.names.values().chain(self.durable.values()).copied().chain(pending)
    }

    fn settle(&mut self, mark: u64) {
        let count = (mark.saturating_sub(self.settled) as usize).min(self.changes.len());
        self.settled += count as u64;
        for change in self.changes.drain(..count) {
            change.apply(&mut self.durable);
        }
        self.arrivals
            .retain(|(name, entry)| self.durable.get(name) != Some(entry) && self.names.get(name) == Some(entry));
    }

    /// Loses some of the unsynced changes. A change survives only if all earlier changes of the same names did.
    fn power_cut(&mut self, style: Style, choose: &mut dyn Choose) {
        let mut lost: Vec<String> = Vec::new();
        let total = self.changes.len();
        self.settled += total as u64;
        for (index, change) in self.changes.drain(..).enumerate() {
            let depends = change.names().iter().any(|name| lost.contains(name));
            if style.name(index, total, choose) && !depends {
                change.apply(&mut self.durable);
            } else {
                lost.extend(change.names().into_iter().cloned());
            }
        }
        self.names = self.durable.clone();
    }
}

/// All directories and files of one disk. Directory 0 is the root.
pub struct Tree {
    directories: BTreeMap<u64, Directory>,
    files: BTreeMap<u64, FileRef>,
    next: u64,
    /// Whether this disk has ever faked fsyncs.
    pub has_lied: bool,
    /// Whether this disk has had flipped bits, bad sectors, or lost or misdirected writes.
    pub is_corrupt: bool,
    /// Whether a failed fsync has reverted writes on this disk.
    pub has_undone_writes: bool,
}

fn not_found(path: &Path) -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, format!("{} does not exist", path.display()))
}

fn parts(path: &Path) -> io::Result<Vec<&str>> {
    let mut parts = Vec::new();
    for component in path.components() {
        match component {
            Component::RootDir | Component::CurDir => {}
            Component::Normal(name) => parts.push(name.to_str().ok_or(io::ErrorKind::InvalidInput)?),
            Component::ParentDir | Component::Prefix(_) => return Err(io::ErrorKind::InvalidInput.into()),
        }
    }
    Ok(parts)
}

impl Default for Tree {
    fn default() -> Tree {
        Tree {
            directories: BTreeMap::from([(0, Directory::default())]),
            files: BTreeMap::new(),
            next: 1,
            has_lied: false,
            is_corrupt: false,
            has_undone_writes: false,
        }
    }
}

impl Tree {
    /// A copy of what processes see now, with all of it durable.
    pub fn snapshot(&self) -> Tree {
        let directory = |(id, Directory { names, .. }): (&u64, &Directory)| {
            (*id, Directory { names: names.clone(), durable: names.clone(), ..Directory::default() })
        };
        let file = |(id, file): (&u64, &FileRef)| {
            let file = file.lock();
            let mut copy = Inode::new(*id, file.modified);
            copy.cache = file.cache.clone();
            copy.durable = file.cache.clone();
            (*id, Arc::new(Mutex::new(copy)))
        };
        let directories = self.directories.iter().map(directory).collect();
        Tree { directories, files: self.files.iter().map(file).collect(), ..*self }
    }

    /// Resolves a path to a file or a directory. An empty path is the root.
    pub fn find(&self, path: &Path) -> io::Result<Entry> {
        let mut entry = Entry::Directory(0);
        for part in parts(path)? {
            let Entry::Directory(id) = entry else { return Err(io::ErrorKind::NotADirectory.into()) };
            entry = *self.directories[&id].names.get(part).ok_or_else(|| not_found(path))?;
        }
        Ok(entry)
    }

    pub fn directory(&self, path: &Path) -> io::Result<u64> {
        match self.find(path)? {
            Entry::Directory(id) => Ok(id),
            Entry::File(_) => Err(io::ErrorKind::NotADirectory.into()),
        }
    }

    pub fn file(&self, path: &Path) -> io::Result<FileRef> {
        match self.find(path)? {
            Entry::File(id) => Ok(self.files[&id].clone()),
            Entry::Directory(_) => Err(io::ErrorKind::IsADirectory.into()),
        }
    }

    /// Resolves a path to a file by the durable directory entries alone.
    pub fn durable_file(&self, path: &Path) -> Option<FileRef> {
        let mut entry = Entry::Directory(0);
        for part in parts(path).ok()? {
            let Entry::Directory(id) = entry else { return None };
            entry = *self.directories.get(&id)?.durable.get(part)?;
        }
        let Entry::File(id) = entry else { return None };
        self.files.get(&id).cloned()
    }

    pub fn create(&mut self, path: &Path, now: Millis) -> io::Result<FileRef> {
        let (parent, name) = self.parent(path)?;
        let id = self.number();
        let file = Arc::new(Mutex::new(Inode::new(id, now)));
        self.files.insert(id, file.clone());
        self.change(parent, Change::Set(name, Entry::File(id)));
        Ok(file)
    }

    pub fn create_dir_all(&mut self, path: &Path) -> io::Result<()> {
        let mut at = 0;
        for part in parts(path)? {
            at = match self.directories[&at].names.get(part) {
                Some(Entry::Directory(id)) => *id,
                Some(Entry::File(_)) => return Err(io::ErrorKind::NotADirectory.into()),
                None => {
                    let id = self.number();
                    self.directories.insert(id, Directory::default());
                    self.change(at, Change::Set(part.to_owned(), Entry::Directory(id)));
                    id
                }
            };
        }
        Ok(())
    }

    pub fn list(&self, path: &Path) -> io::Result<Vec<(String, Entry)>> {
        let directory = &self.directories[&self.directory(path)?];
        Ok(directory.names.iter().map(|(name, entry)| (name.clone(), *entry)).collect())
    }

    pub fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let entry = self.find(from)?;
        let (from_parent, from_name) = self.parent(from)?;
        let (to_parent, to_name) = self.parent(to)?;
        if from_parent != to_parent {
            // A move has two halves, each durable once its directory is fsynced. A power cut may thus leave both names.
            // It never takes the last name of what had a durable one, since file systems journal a rename as a whole.
            if self.directories[&from_parent].durable.get(&from_name) == Some(&entry) {
                self.directories.entry(to_parent).or_default().arrivals.push((to_name.clone(), entry));
            }
            self.change(to_parent, Change::Set(to_name, entry));
            self.change(from_parent, Change::Remove(from_name));
        } else if from_name != to_name {
            self.change(from_parent, Change::Rename(from_name, to_name, entry));
        }
        Ok(())
    }

    pub fn remove(&mut self, path: &Path) -> io::Result<()> {
        let (parent, name) = self.parent(path)?;
        self.change(parent, Change::Remove(name));
        Ok(())
    }

    /// A directory's id and the number of its changes so far. An fsync that begins now covers the changes before this
    /// mark.
    pub fn mark(&self, path: &Path) -> io::Result<(u64, u64)> {
        let id = self.directory(path)?;
        let directory = &self.directories[&id];
        Ok((id, directory.settled + directory.changes.len() as u64))
    }

    pub fn settle(&mut self, (id, mark): (u64, u64)) {
        if let Some(directory) = self.directories.get_mut(&id) {
            directory.settle(mark);
        }
    }

    /// All files, in the order of their creation.
    pub fn files(&self) -> impl Iterator<Item = &FileRef> {
        self.files.values()
    }

    /// Paths of all files, in order.
    pub fn paths(&self) -> Vec<PathBuf> {
        let mut paths = Vec::new();
        let mut open = vec![(0, PathBuf::from("/"))];
        while let Some((id, path)) = open.pop() {
            for (name, entry) in &self.directories[&id].names {
                match entry {
                    Entry::Directory(id) => open.push((*id, path.join(name))),
                    Entry::File(_) => paths.push(path.join(name)),
                }
            }
        }
        paths.sort();
        paths
    }

    /// Makes all changes of all directories and files durable.
    pub fn settle_all(&mut self) {
        for directory in self.directories.values_mut() {
            directory.settle(u64::MAX);
        }
        for file in self.files.values() {
            file.lock().settle(u64::MAX);
        }
    }

    /// Simulates a power cut. `style` is called once for each directory and file, and gives its pattern of loss.
    pub fn power_cut(&mut self, style: &mut dyn FnMut() -> Style, choose: &mut dyn Choose) {
        let mut moved = Vec::new();
        for (id, directory) in &mut self.directories {
            let arrivals = std::mem::take(&mut directory.arrivals).into_iter();
            let present = arrivals.filter(|(name, entry)| directory.names.get(name) == Some(entry));
            moved.extend(present.map(|(name, entry)| (*id, name, entry)));
            directory.power_cut(style(), choose);
        }
        for (id, name, entry) in moved {
            if !self.directories.values().flat_map(Directory::entries).any(|named| named == entry) {
                let directory = self.directories.entry(id).or_default();
                directory.durable.insert(name.clone(), entry);
                directory.names.insert(name, entry);
            }
        }
        self.forget_unreachable();
        for file in self.files.values() {
            file.lock().power_cut(style(), choose);
        }
    }

    /// The number of pages used by files that have a name, now or after a power cut, or an open handle. Frees all other
    /// files.
    pub fn used_pages(&mut self) -> u64 {
        self.forget_unreachable();
        self.files.values().map(|file| file.lock().cache.used()).sum()
    }

    fn forget_unreachable(&mut self) {
        let mut directories = BTreeSet::new();
        let mut files = BTreeSet::new();
        let mut open = vec![0];
        while let Some(id) = open.pop() {
            if !directories.insert(id) {
                continue;
            }
            for entry in self.directories[&id].entries() {
                match entry {
                    Entry::Directory(id) => open.push(id),
                    Entry::File(id) => {
                        files.insert(id);
                    }
                }
            }
        }
        self.directories.retain(|id, _| directories.contains(id));
        self.files.retain(|id, file| files.contains(id) || Arc::strong_count(file) > 1);
    }

    fn change(&mut self, directory: u64, change: Change) {
        let Some(directory) = self.directories.get_mut(&directory) else { return };
        match &change {
            Change::Set(name, entry) => {
                directory.names.insert(name.clone(), *entry);
            }
            Change::Remove(name) => {
                directory.names.remove(name);
            }
            Change::Rename(from, to, entry) => {
                directory.names.remove(from);
                directory.names.insert(to.clone(), *entry);
            }
        }
        directory.changes.push(change);
    }

    fn parent(&self, path: &Path) -> io::Result<(u64, String)> {
        let mut parts = parts(path)?;
        let name = parts.pop().ok_or(io::ErrorKind::InvalidInput)?.to_owned();
        let above: PathBuf = parts.iter().collect();
        let parent = self.directory(&above)?;
        Ok((parent, name))
    }

    fn number(&mut self) -> u64 {
        self.next += 1;
        self.next - 1
    }
}
