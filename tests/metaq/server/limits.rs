//! Budgets for files, memory and work.

mod memory;
mod open_files;
mod protocols;
mod unpacking;

use std::net::SocketAddr;
use std::path::Path;

use crate::support::{Server, free_port, serve, set_flags, under_ulimit};

/// `metaq up` under a hard limit of open files, with all three ports of its broker, and `settings`, each `key=value`.
fn start(data: &Path, open_files: u32, settings: &[&str]) -> Server {
    let port = free_port();
    let broker = format!("127.0.0.1:{port}");
    let for_slaves = format!("haListenPort={}", port + 1);
    let settings = set_flags(&[&[&for_slaves, "maxHashSlotNum=100"], settings].concat());
    let up = serve::up(data, &[&["--broker", &broker], &settings[..]].concat());
    Server::spawn(under_ulimit(&format!("-n {open_files}"), &up))
}

/// The broker's port `by` above or below its main one.
fn broker_port(server: &Server, by: i16) -> SocketAddr {
    SocketAddr::new(server.broker().ip(), server.broker().port().wrapping_add_signed(by))
}
