//! What the commands print: data to standard output, talk to standard error.
//!
//! `println!` and `eprintln!` panic when nobody reads, as behind `| head`. That is no failure of ours: whoever wanted to
//! know knows enough. Data that cannot be written for another reason, a full disk say, fails the command when it ends.

use std::io;
use std::sync::OnceLock;

/// The first such reason. Global, as standard output is.
static UNWRITTEN: OnceLock<io::Error> = OnceLock::new();

/// Whether a write of data has succeeded.
pub(super) fn written(result: io::Result<()>) -> bool {
    let Err(error) = result else { return true };
    if error.kind() != io::ErrorKind::BrokenPipe {
        let _ = UNWRITTEN.set(error);
    }
    false
}

/// An error if data is missing from standard output that somebody wanted.
pub(super) fn all_written() -> anyhow::Result<()> {
    UNWRITTEN.get().map_or(Ok(()), |error| Err(anyhow::anyhow!("cannot write to standard output: {error}")))
}

/// Prints a line of data.
macro_rules! say {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        $crate::cli::console::written(writeln!(std::io::stdout(), $($text)*));
    }};
}

/// Prints a line of talk: errors, hints, warnings.
macro_rules! tell {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stderr(), $($text)*);
    }};
}

pub(super) use {say, tell};
