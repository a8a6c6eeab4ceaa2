//! Signals that were ignored at the start.

use std::process::Command;

use tempfile::TempDir;

use crate::support::{Process, Server, ignoring, serve};

/// The three servers, each with a folder of its own.
fn servers(directory: &TempDir) -> [(&str, Command); 3] {
    let data = |name| directory.path().join(name);
    [
        ("nameserver", serve::nameserver(&data("nameserver"), &[])),
        ("broker", serve::broker(&data("broker"), &[])),
        ("up", serve::up(&data("up"), &[])),
    ]
}

/// The kernel's word that a signal has no effect: waiting could only show that it has had none yet.
#[cfg(target_os = "linux")]
fn ignores(process: &Process, signal: i32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{}/status", process.id())).unwrap();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap();
    u64::from_str_radix(mask.trim(), 16).unwrap() & (1 << (signal - 1)) != 0
}

#[cfg(target_os = "linux")]
#[test]
fn a_server_under_nohup_survives_a_hang_up() {
    let directory = TempDir::new().unwrap();
    for (role, command) in servers(&directory) {
        let server = Server::spawn(ignoring(&[libc::SIGHUP, libc::SIGINT], command)).process;
        for signal in [libc::SIGHUP, libc::SIGINT] {
            server.signal(signal);
            assert!(ignores(&server, signal), "{role} {signal}");
        }
        server.stop();
    }
}

#[test]
fn a_hang_up_that_is_not_ignored_stops_a_server_cleanly() {
    let directory = TempDir::new().unwrap();
    for (role, command) in servers(&directory) {
        let server = Server::spawn(command);
        assert_eq!(server.end(libc::SIGHUP).code, Some(0), "{role}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_tool_keeps_running_with_every_stop_signal_ignored() {
    const ALL: &[i32] = &[libc::SIGHUP, libc::SIGINT, libc::SIGTERM];
    let server = Server::start();
    server.done(&["send", "Orders", "first"]);
    let mut tail = Process::spawn(ignoring(ALL, server.command("tail Orders --from begin --follow")));
    tail.line_with("first");
    for signal in ALL {
        tail.signal(*signal);
        assert!(ignores(&tail, *signal), "{signal}");
    }
    server.done(&["send", "Orders", "second"]);
    tail.line_with("second");
}
