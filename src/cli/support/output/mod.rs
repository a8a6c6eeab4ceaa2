//! Command output: data goes to standard output, and diagnostics to standard error.
//!
//! `println!` and `eprintln!` panic on a closed pipe, as with `| head`. Here a closed pipe is not an error. Any other
//! failure to write data, such as a full disk, fails the command when it ends.
//!
//! `say!`, `tell!` and the log each print one line with control characters escaped, so no caller has to escape text from
//! clients. The arguments of a command line in a hint go through `words!`, which quotes them for the shell.

mod log;

use std::io::{self, Write};
use std::sync::OnceLock;

use self::log::talk_line;
pub use self::log::{LogArgs, start_logging};

/// The first error in writing to standard output, other than a closed pipe. Global, as standard output is.
static WRITE_ERROR: OnceLock<io::Error> = OnceLock::new();

/// Whether a write to standard output succeeded. Records an error other than a closed pipe for [`all_written`].
pub fn written(result: io::Result<()>) -> bool {
    let Err(error) = result else { return true };
    if error.kind() != io::ErrorKind::BrokenPipe {
        let _ = WRITE_ERROR.set(error);
    }
    false
}

/// Fails if a write to standard output has failed, other than on a closed pipe.
pub fn all_written() -> anyhow::Result<()> {
    WRITE_ERROR.get().map_or(Ok(()), |error| Err(anyhow::anyhow!("cannot write to standard output: {error}")))
}

/// Writes a line to standard output without escaping; `false` if the write failed, as on a closed pipe.
pub fn write_data(line: &[u8]) -> bool {
    let mut out = io::stdout().lock();
    written(out.write_all(line).and_then(|()| out.write_all(b"\n")))
}

/// Writes a line to standard error, escaped and bounded.
pub fn write_talk(text: &str) {
    let _ = writeln!(io::stderr(), "{}", talk_line(text));
}

/// Prints a line of data to standard output.
macro_rules! say {
    ($($text:tt)*) => {{
        let line = $crate::admin::text::data_line(&std::fmt::format(format_args!($($text)*)));
        $crate::cli::support::output::write_data(line.as_bytes());
    }};
}

/// Prints an error, warning or hint to standard error.
macro_rules! tell {
    ($($text:tt)*) => {{
        $crate::cli::support::output::write_talk(&std::fmt::format(format_args!($($text)*)));
    }};
}

pub(crate) use {say, tell};
