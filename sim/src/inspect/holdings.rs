//! What a server keeps that is of no use to anybody.

use crate::checkers::Violation;
use crate::scenarios::Verdict;

/// A reader that was in a file when it was removed finishes undisturbed; few are at one moment.
const REMOVED_FILES_MAX: usize = 2;
/// A server sees that another one has closed a connection only when it uses it next: one to register, one for each copy.
const DEAD_SOCKETS_EACH: usize = 2;

/// What a process holds at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub struct Holdings {
    /// Sockets whose other end it could know to be gone.
    pub dead_sockets: usize,
    /// Open files that have no name any more: their space does not come free.
    pub removed_files: usize,
}

impl Holdings {
    /// Neither grows with the length of a run; `servers` is the number of brokers and NameServers.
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
