//! Checks that a server leaks neither closed connections nor handles of removed files.

use crate::checkers::Violation;
use crate::world::{NodeId, Verdict, World};

/// The most removed files that a server may have open. A read that is in progress when its file is removed may finish,
/// but such reads are few.
const REMOVED_FILES_MAX: usize = 2;
/// The most dead sockets that a server may hold for each other server: one for registration, and one for replication. A
/// server notices that a peer has closed a connection only at its next use.
const DEAD_SOCKETS_EACH: usize = 2;

/// The useless sockets and files that a process holds at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub struct Holdings {
    /// The number of sockets that the peer has closed, as the process could have noticed.
    pub dead_sockets: usize,
    /// The number of removed files that are still open, so that their space is not freed.
    pub removed_files: usize,
}

impl World {
    /// Counts the dead sockets and deleted files that a machine's process still holds open.
    pub fn holdings(&self, node: NodeId) -> Holdings {
        Holdings { dead_sockets: self.network().dead_sockets(node), removed_files: self.disk(node).removed_but_open() }
    }
}

impl Holdings {
    /// Checks both counts against bounds that do not grow with the length of a run. `servers` is the number of brokers
    /// and NameServers.
    pub(super) fn are_bounded(self, machine: &str, servers: usize) -> Verdict {
        let finding = match self {
            Holdings { dead_sockets, .. } if dead_sockets > servers * DEAD_SOCKETS_EACH => {
                format!("{machine} holds {dead_sockets} connections that have ended")
            }
            Holdings { removed_files, .. } if removed_files > REMOVED_FILES_MAX => {
                format!("{machine} holds {removed_files} files that are removed")
            }
            _ => return Ok(()),
        };
        Err(Violation::new("nothing piles up", finding))
    }
}

#[cfg(test)]
mod tests {
    use super::super::judges;
    use super::*;

    #[test]
    fn nothing_piles_up() {
        judges(
            |&(dead_sockets, removed_files, servers)| {
                Holdings { dead_sockets, removed_files }.are_bounded("b", servers)
            },
            &[
                ((500, 0, 3), "no session ever ends"),
                ((7, 0, 3), "there is one more than its peers explain"),
                ((0, 40, 3), "no expired segment is let go"),
                ((0, 3, 9), "a large cluster excuses no file"),
                ((5, 3, 2), "both pile up"),
            ],
            &[
                ((0, 0, 2), "it holds nothing"),
                ((3, 0, 4), "three NameServers have restarted"),
                ((6, 0, 3), "all its peers have"),
                ((0, 2, 2), "readers are in two expired segments"),
                ((1, 1, 2), "both are under way"),
            ],
        );
    }
}
