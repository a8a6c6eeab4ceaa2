//! Signals that were ignored at the start.

use tempfile::TempDir;

use super::{stop, text, ANY, SMALL};
use crate::cli::process::Process;

/// The three servers, each with a folder of its own.
fn servers(directory: &TempDir) -> Vec<Vec<String>> {
    let small = SMALL.lines().flat_map(|line| ["--set", line]).collect::<Vec<_>>();
    let commands = [
        vec!["nameserver", "--listen", ANY],
        [&["broker", "--listen", ANY], &small[..]].concat(),
        [&["up", "--nameserver", ANY, "--broker", ANY], &small[..]].concat(),
    ];
    let with_data = |command: Vec<&str>| {
        let data = directory.path().join(command[0]);
        command.into_iter().chain(["--data", text(&data)]).map(str::to_owned).collect()
    };
    commands.map(with_data).into()
}

fn start(ignored: &'static [i32], args: &[String]) -> Process {
    let mut server = Process::start_ignoring(ignored, &args.iter().map(String::as_str).collect::<Vec<_>>());
    server.line("ready");
    server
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
fn opn_16_a_server_under_nohup_survives_a_hang_up() {
    let directory = TempDir::new().unwrap();
    for args in servers(&directory) {
        let server = start(&[libc::SIGHUP, libc::SIGINT], &args);
        for signal in [libc::SIGHUP, libc::SIGINT] {
            server.signal(signal);
            assert!(ignores(&server, signal), "{args:?} {signal}");
        }
        stop(server);
    }
}

#[test]
fn mm_1_a_hang_up_that_is_not_ignored_stops_a_server_cleanly() {
    let directory = TempDir::new().unwrap();
    for args in servers(&directory) {
        let server = start(&[], &args);
        server.signal(libc::SIGHUP);
        assert_eq!(server.ended().code, Some(0), "{args:?}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn mm_1_a_tool_keeps_running_with_every_stop_signal_ignored() {
    const ALL: &[i32] = &[libc::SIGHUP, libc::SIGINT, libc::SIGTERM];
    let server = crate::cli::tool::Server::start();
    server.done(&["send", "Orders", "first"]);
    let mut tail =
        Process::start_ignoring(ALL, &["tail", "Orders", "--from", "begin", "--follow", "-n", server.nameserver()]);
    tail.line_with("first");
    for signal in ALL {
        tail.signal(*signal);
        assert!(ignores(&tail, *signal), "{signal}");
    }
    server.done(&["send", "Orders", "second"]);
    tail.line_with("second");
}
