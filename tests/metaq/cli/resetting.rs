//! `metaq group reset` and `clone` for groups that are idle.

use crate::released::{unpack, SETTINGS};
use crate::support::{set_flags, Server};

#[test]
fn a_reset_or_a_clone_ends_an_idle_time() {
    for line in ["group reset billing Orders --to begin --yes", "group clone other billing --yes"] {
        // The group `billing` is saved as idle there.
        let folder = unpack("9/starts.tar.gz");
        let start = || Server::in_directory(&folder.path().join("data"), &set_flags(&SETTINGS));
        let is_idle = |server: &Server| server.done("group delete --idle 60s --dry-run").contains("billing");
        let server = start();
        server.done("tail Orders -g other --from begin");
        assert!(is_idle(&server));

        server.done(line);
        assert!(!is_idle(&server), "after {line}");
        server.end(libc::SIGKILL);
        assert!(!is_idle(&start()), "after {line} and a crash");
    }
}
