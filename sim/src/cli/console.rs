//! Output that survives `| head`. These macros replace the standard ones in the whole binary, since those panic on a
//! closed pipe.

use std::fmt::Arguments;
use std::io::{ErrorKind, Write};

macro_rules! print {
    ($($argument:tt)*) => { $crate::console::out(format_args!($($argument)*)) };
}

macro_rules! println {
    () => { print!("\n") };
    ($($argument:tt)*) => { print!("{}\n", format_args!($($argument)*)) };
}

macro_rules! eprint {
    ($($argument:tt)*) => { $crate::console::err(format_args!($($argument)*)) };
}

macro_rules! eprintln {
    () => { eprint!("\n") };
    ($($argument:tt)*) => { eprint!("{}\n", format_args!($($argument)*)) };
}

/// Writes to standard output. A closed pipe ends the process with success: the reader has seen enough.
pub fn out(text: Arguments<'_>) {
    let written = std::io::stdout().write_fmt(text);
    match written {
        Ok(()) => {}
        Err(error) if error.kind() == ErrorKind::BrokenPipe => std::process::exit(0),
        Err(error) => {
            eprintln!("error: cannot write to standard output: {error}");
            std::process::exit(2);
        }
    }
}

/// Writes to standard error, and ignores errors such as a closed pipe.
pub fn err(text: Arguments<'_>) {
    let _ = std::io::stderr().write_fmt(text);
}
