//! The switch and the trace with which `tests/reach/run` measures the tests. The shipped build has neither.
//!
//! Both are set by environment variables, so they act alike in a simulation, a unit test and the servers that a test starts.
#![expect(clippy::disallowed_types, reason = "the trace is a real file, also in a simulation")]

use std::collections::BTreeSet;
use std::fmt::Display;
use std::io::Write as _;
use std::sync::{LazyLock, Mutex, PoisonError};

/// The number of the blind bug that is on.
const BUG_VARIABLE: &str = "METAQ_TEST_BUG";
/// The file to which each process appends what it has reached.
const TRACE_VARIABLE: &str = "METAQ_TEST_TRACE";

/// True if the blind bug `number` is on. Ask only where the bug would change the behaviour: the trace notes each question.
/// Calls of it stand in a throw-away copy of the sources.
pub fn blind_bug(number: u32) -> bool {
    static ON: LazyLock<Option<u32>> = LazyLock::new(|| {
        let value = std::env::var(BUG_VARIABLE).ok().filter(|value| !value.is_empty())?;
        Some(value.parse().unwrap_or_else(|_| panic!("{BUG_VARIABLE}={value:?} is not a number")))
    });
    trace(format_args!("bug {number}"));
    *ON == Some(number)
}

/// Appends `name` and the process's arguments to the trace, once in a process.
pub(super) fn trace(name: impl Display) {
    static TRACED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    static FILE: LazyLock<Option<std::fs::File>> = LazyLock::new(|| {
        let path = std::env::var_os(TRACE_VARIABLE)?;
        // Some tests leave a server no file descriptor.
        std::fs::File::options().append(true).open(path).ok()
    });
    let Some(mut file) = FILE.as_ref() else { return };
    if TRACED.lock().unwrap_or_else(PoisonError::into_inner).insert(name.to_string()) {
        let arguments = Vec::from_iter(std::env::args_os().skip(1).map(|it| it.to_string_lossy().into_owned()));
        let _ = file.write_all(format!("{}\n", serde_json::json!([name.to_string(), arguments])).as_bytes());
    }
}
