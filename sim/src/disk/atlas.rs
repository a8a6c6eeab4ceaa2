//! Decides which data a fault may destroy: never the last good copy of data that the configuration promises to keep.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::world::NodeId;

/// A file's kind, by whether its content can be recovered after a loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Content {
    /// A file that can be rebuilt from the commit log: consume queues, index, checkpoint, and the table of the queues'
    /// offset ranges.
    Derived,
    /// A config file that has a backup, or that backup. One of the two may be destroyed.
    Backed,
    /// Messages, or anything else of which there is no other copy on this machine.
    Only,
}

impl Content {
    /// Classifies a file of a store or of a NameServer by its path.
    pub fn of(path: &Path) -> Content {
        let part = |name: &str| path.components().any(|component| component.as_os_str() == name);
        let file = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        if part("consumequeue") || part("index") || part("lite") || matches!(file, "checkpoint" | "abort" | "lock") {
            Content::Derived
        } else if part("config") {
            Content::Backed
        } else {
            Content::Only
        }
    }
}

/// Tracks which machines still have an intact copy of their data, so that no fault destroys the last copy.
#[derive(Clone, Debug, Default)]
pub struct Atlas {
    /// For each replica group: all of its machines, and those whose copy is intact.
    groups: Vec<(BTreeSet<NodeId>, BTreeSet<NodeId>)>,
    /// For each config file that a fault has destroyed, by machine and path without `.bak`: true if the destroyed copy
    /// was the `.bak` backup, false if it was the file itself.
    backed: BTreeMap<(NodeId, String), bool>,
}

impl Atlas {
    /// Tracks these replica groups. A machine in none of them holds the only copy of its data.
    pub fn new(groups: impl IntoIterator<Item = BTreeSet<NodeId>>) -> Atlas {
        Atlas { groups: groups.into_iter().map(|group| (group.clone(), group)).collect(), backed: BTreeMap::new() }
    }

    /// Whether the file at `path` on `node` may be destroyed. If so, it is recorded as destroyed.
    pub fn may_destroy(&mut self, node: NodeId, path: &Path) -> bool {
        match Content::of(path) {
            Content::Derived => true,
            Content::Backed => {
                let name = path.display().to_string();
                let (name, backup) = match name.strip_suffix(".bak") {
                    Some(main) => (main.to_owned(), true),
                    None => (name, false),
                };
                *self.backed.entry((node, name)).or_insert(backup) == backup
            }
            Content::Only => self.may_destroy_all(node),
        }
    }

    /// Whether all data on `node` may be destroyed. If so, it is recorded as destroyed.
    pub fn may_destroy_all(&mut self, node: NodeId) -> bool {
        let Some((_, whole)) = self.groups.iter_mut().find(|(all, _)| all.contains(&node)) else { return false };
        if !whole.contains(&node) {
            return true;
        }
        if whole.len() < 2 {
            return false;
        }
        whole.remove(&node)
    }

    /// The machines of `node`'s replica group, itself among them; none if it is in no replica group.
    pub fn copies_of(&self, node: NodeId) -> BTreeSet<NodeId> {
        self.groups.iter().find(|(all, _)| all.contains(&node)).map(|(all, _)| all.clone()).unwrap_or_default()
    }

    /// Records that the copy on `node` is intact again, because it has caught up with another replica.
    pub fn restored(&mut self, node: NodeId) {
        for (all, whole) in &mut self.groups {
            if all.contains(&node) {
                whole.insert(node);
            }
        }
        self.backed.retain(|(of, _), _| *of != node);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: &str = "/data/store/commitlog/00000000000000000000";

    #[test]
    fn the_last_copy_is_kept() {
        let [a, b, c, alone] = [1, 2, 3, 4].map(NodeId);
        let mut atlas = Atlas::new([BTreeSet::from([a, b, c])]);
        assert!(!atlas.may_destroy(alone, Path::new(LOG)), "a machine without replicas holds the only copy");
        assert!(atlas.may_destroy(a, Path::new(LOG)));
        assert!(atlas.may_destroy(a, Path::new(LOG)), "it is lost already");
        assert!(atlas.may_destroy_all(b));
        assert!(!atlas.may_destroy(c, Path::new(LOG)), "c has the last copy");
        atlas.restored(a);
        assert!(atlas.may_destroy(c, Path::new(LOG)));
        assert!(!atlas.may_destroy_all(a));
    }

    #[test]
    fn what_follows_from_the_log_may_always_go_and_of_two_config_files_one() {
        let node = NodeId(1);
        let mut atlas = Atlas::default();
        for path in ["consumequeue/orders/0/00000000000000000000", "index/20260101000000000", "checkpoint"] {
            assert!(atlas.may_destroy(node, &Path::new("/data/store").join(path)), "{path}");
        }
        let main = "/data/store/config/topics.json";
        let backup = "/data/store/config/topics.json.bak";
        assert!(atlas.may_destroy(node, Path::new(main)));
        assert!(!atlas.may_destroy(node, Path::new(backup)));
        assert!(atlas.may_destroy(node, Path::new(main)), "again the same one");
        assert!(atlas.may_destroy(NodeId(2), Path::new(backup)), "another machine");
    }
}
