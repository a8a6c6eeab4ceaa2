//! The file in which `tests/reach/run` collects the marks that a test reaches. The shipped build has none.
//!
//! An environment variable names it, so the servers that a test starts write to it too.
#![expect(clippy::disallowed_types, reason = "the trace is a real file, also in a simulation")]

use std::collections::BTreeSet;
use std::io::Write as _;
use std::sync::LazyLock;

use parking_lot::Mutex;

const VARIABLE: &str = "METAQ_TEST_TRACE";

/// Appends `mark` as a line, once in a process.
pub(super) fn add(mark: &'static str) {
    static TRACED: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    static FILE: LazyLock<Option<std::fs::File>> = LazyLock::new(|| {
        let path = std::env::var_os(VARIABLE)?;
        // Some tests leave a server no file descriptor.
        std::fs::File::options().append(true).open(path).ok()
    });
    let Some(mut file) = FILE.as_ref() else { return };
    if TRACED.lock().insert(mark) {
        let _ = file.write_all(format!("{mark}\n").as_bytes());
    }
}
