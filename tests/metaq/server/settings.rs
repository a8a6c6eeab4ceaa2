//! Settings files and the keys of Apache RocketMQ.

mod durable;
mod files;
mod holding;
mod in_effect;
mod keys;
mod places;
mod protecting;
mod requests;

use tempfile::TempDir;

use crate::support::{Ended, metaq, put, run_command};

/// `metaq SERVER -p -c FILE` on a file with these bytes.
fn printed(server: &str, content: impl AsRef<[u8]>, more: &[&str]) -> Ended {
    let directory = TempDir::new().unwrap();
    let file = put(&directory, "server.conf", content.as_ref());
    run_command(metaq(&[&[server, "-p", "-c", &file], more].concat()), "")
}

/// The value that `-p` printed for a key.
#[track_caller]
fn value<'a>(ran: &'a Ended, key: &str) -> &'a str {
    let found = ran.out.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
    found.unwrap_or_else(|| panic!("no {key}: {ran:?}"))
}

#[track_caller]
fn assert_refused(ran: &Ended, code: i32, says: &[&str]) {
    assert_eq!((ran.code, ran.out.as_str()), (Some(code), ""), "{ran:?}");
    assert!(says.iter().all(|what| ran.err.contains(what)), "{says:?} {ran:?}");
}
