//! The commands, run as a user runs them.

use std::net::TcpListener;
use std::process::Stdio;

use tempfile::TempDir;

use crate::support::{ANY, Process, SMALL_FILES, Server, bodies, metaq, run, serve, set_flags, text, under_ulimit};

mod apache;
mod bench;
mod columns;
mod containers;
mod defining;
mod drifting;
mod explaining;
mod finding;
mod group;
mod growing;
mod kept;
mod letters;
mod lite;
mod looking;
pub mod missed;
mod moving;
mod nameservers;
mod naming;
mod operating;
mod pausing;
mod peers;
mod popping;
mod promoting;
mod resetting;
mod retiring;
mod rolling;
mod saving;
mod scripts;
mod segments;
mod sending;
mod serving;
mod shrinking;
mod skipping;
mod throttling;
mod transactions;
mod waiting;
mod whereabouts;

#[tokio::test]
async fn up_stops_cleanly_when_asked_and_keeps_what_was_sent() {
    let directory = TempDir::new().unwrap();
    for (signal, before) in [(libc::SIGINT, 0), (libc::SIGTERM, 1)] {
        let server = Server::in_directory(directory.path(), &[]);
        let client = server.client().await;
        assert_eq!(client.send("Orders", &before.to_string(), &[]).await.queue_offset, before);
        let ended = server.end(signal);
        assert_eq!(ended.code, Some(0), "{ended:?}");
        let check = run(&["store", "check", text(directory.path())]);
        assert_eq!(check.code, Some(0), "{check:?}");
        assert!(check.says("cleanly closed") && check.says("ok "), "{check:?}");
    }
    let server = Server::in_directory(directory.path(), &[]);
    assert_eq!(bodies(&server.client().await.wait_messages("cg", "Orders", 0).await), ["0", "1"]);
}

#[test]
fn log_lines_name_no_actor_ids() {
    let directory = TempDir::new().unwrap();
    let ended = Server::in_directory(directory.path(), &[]).end(libc::SIGTERM);
    // The NameServer logs the broker's registration from inside its actor.
    assert!(ended.says(" INFO metaq::nameserver::"), "{ended:?}");
    assert!(!ended.says("Actor{"), "{ended:?}");
}

#[tokio::test]
async fn a_killed_broker_has_everything_when_it_starts_again() {
    let directory = TempDir::new().unwrap();
    let server = Server::in_directory(directory.path(), &[]);
    let client = server.client().await;
    for n in 0..10 {
        client.send("Orders", &n.to_string(), &[]).await;
    }
    assert_eq!(server.end(libc::SIGKILL).code, None);

    let server = Server::in_directory(directory.path(), &[]);
    let client = server.client().await;
    let came = client.wait_messages("cg", "Orders", 0).await;
    assert_eq!(bodies(&came), ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]);
    assert_eq!(client.send("Orders", "next", &[]).await.queue_offset, 10);
    server.stop();
    assert_eq!(run(&["store", "check", text(directory.path())]).code, Some(0));
}

#[tokio::test]
async fn a_folder_in_use_is_refused() {
    let directory = TempDir::new().unwrap();
    let server = Server::in_directory(directory.path(), &[]);
    let client = server.client().await;
    let second = Process::spawn(serve::up(directory.path(), &[])).ended();
    assert_eq!(second.code, Some(1));
    assert!(second.says("is in use by another NameServer") && second.says("--data DIR"), "{second:?}");
    let second = run(&["broker", "--listen", ANY, "--data", text(directory.path())]);
    assert_eq!(second.code, Some(1));
    assert!(second.says("error: store "), "{second:?}");
    assert!(second.says("is in use by another process") && second.says("hint: stop that broker"), "{second:?}");
    let check = run(&["store", "check", text(directory.path())]);
    assert_eq!(check.code, Some(1));
    assert!(check.says("a broker is running on"), "{check:?}");
    assert_eq!(client.send("Orders", "a", &[]).await.queue_offset, 0, "the first one goes on");
}

#[test]
fn a_port_that_is_taken_is_named() {
    let directory = TempDir::new().unwrap();
    let taken = TcpListener::bind(ANY).unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let data = directory.path();
    for command in [
        serve::up(data, &["--broker", &address]),
        serve::up(data, &["--nameserver", &address]),
        serve::nameserver(data, &["--listen", &address]),
        serve::broker(data, &["--listen", &address]),
    ] {
        let args = format!("{:?}", command.get_args());
        let refused = Process::spawn(command).ended();
        assert_eq!(refused.code, Some(1), "{args}");
        assert!(refused.says(&format!("cannot listen on {address}")), "{refused:?}");
        assert!(refused.says("hint: stop the process that uses this address, or choose another one"), "{refused:?}");
    }
}

#[tokio::test]
async fn a_nameserver_and_a_broker_are_processes_of_their_own() {
    let nameserver = Server::start_nameserver(&[]);
    assert!(nameserver.process.announced("ready").contains(&format!("metaq broker -n {}", nameserver.nameserver())));
    let broker = nameserver.start_broker("broker", &[]);
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    broker.stop();
    nameserver.stop();
}

/// Shells start programs with 1,024, and a broker with a thousand queues in use needs more.
#[test]
fn a_server_may_open_as_many_files_as_the_system_allows() {
    let directory = TempDir::new().unwrap();
    let server = Server::spawn(under_ulimit("-Sn 64", &serve::nameserver(directory.path(), &[])));
    let limits = std::fs::read_to_string(format!("/proc/{}/limits", server.process.id())).unwrap();
    let line = limits.lines().find(|line| line.starts_with("Max open files")).unwrap();
    let [soft, hard] = [3, 4].map(|field| line.split_whitespace().nth(field).unwrap());
    assert_eq!(soft, hard, "{line}");
}

#[test]
fn unknown_settings_are_warned_of_with_the_nearest_known_one() {
    let directory = TempDir::new().unwrap();
    let file = directory.path().join("a.conf");
    std::fs::write(&file, "listenport=1\nsendMessageThreadPoolNums=4\nlistenPort=7000\n").unwrap();
    for command in ["broker", "nameserver"] {
        let shown = run(&[command, "-p", "-c", text(&file), "--set", "listnPort=2", "--set", "xyzzy=1"]);
        assert_eq!(shown.code, Some(0));
        let from = file.display();
        assert!(shown.says(&format!("warning: {from}: unknown setting `listenport`, did you mean `listenPort`?")));
        assert!(shown.says("warning: unknown setting `listnPort`, did you mean `listenPort`?"), "{shown:?}");
        assert!(shown.says("warning: unknown setting `xyzzy`\n"), "{shown:?}");
        assert!(shown.says("listenPort=7000\n"), "{shown:?}");
    }
}

#[test]
fn the_environment_names_name_servers_only_if_nothing_else_does() {
    let directory = TempDir::new().unwrap();
    let file = directory.path().join("broker.conf");
    std::fs::write(&file, "namesrvAddr=file:1\n").unwrap();
    for (args, wins) in
        [(&[][..], "env"), (&["-c", text(&file)], "file"), (&["-c", text(&file), "-n", "flag:1"], "flag")]
    {
        let shown =
            metaq(&["broker", "-p", "--data", text(directory.path())]).args(args).env("NAMESRV_ADDR", "env:1").output();
        let shown = String::from_utf8(shown.unwrap().stdout).unwrap();
        assert!(shown.contains(&format!("namesrvAddr={wins}")), "{shown}");
    }
}

#[test]
fn a_broker_starts_with_a_host_name_and_without_an_idle_limit() {
    let directory = TempDir::new().unwrap();
    let settings = set_flags(&["brokerIP1=localhost", "serverChannelMaxIdleTimeSeconds=0"]);
    let broker = Server::spawn(serve::broker(directory.path(), &settings));
    assert!(broker.process.announced("broker").contains("clients are told localhost:"));
    let ended = broker.end(libc::SIGTERM);
    assert!(ended.code == Some(0) && !ended.says("panicked"), "{ended:?}");
}

#[test]
fn a_wrong_command_line_is_told_with_code_2() {
    for (args, what) in [
        (["up", "--set", "listenPort"].as_slice(), "`--set listenPort` is not KEY=VALUE"),
        (&["up", "--broker", "10911"], "`10911` is not HOST:PORT"),
        (&["up", "--set", "flushDiskType=SOON"], "`SOON` is not a valid value for `flushDiskType`"),
        (&["broker", "-p", "--set", "brokerRole=SLAVE"], "a slave needs a brokerId of its own"),
        (
            &["broker", "-p", "--set", "listenPort=x"],
            "`x` is not a valid value for `listenPort`: a whole number is expected",
        ),
        (&["nameserver", "-p", "--set", "listenPort=70000"], "`70000` is not a valid value for `listenPort`"),
        (&["uq"], "unrecognized subcommand 'uq'"),
        (&["up", "--dta", "x"], "unexpected argument '--dta'"),
        (&["store", "check"], "<DIR>"),
    ] {
        let refused = run(args);
        assert_eq!(refused.code, Some(2), "{args:?} {refused:?}");
        assert!(refused.says("error: ") && refused.says(what), "{args:?} {refused:?}");
    }
}

#[test]
fn a_settings_file_that_cannot_be_used_is_named() {
    let directory = TempDir::new().unwrap();
    let path = |name: &str, content: &[u8]| {
        let path = directory.path().join(name);
        std::fs::write(&path, content).unwrap();
        path
    };
    let files = [
        (directory.path().join("missing.conf"), "cannot be read: No such file"),
        (directory.path().to_owned(), "cannot be read: Is a directory"),
        (path("value.conf", b"listenPort=x"), "`x` is not a valid value for `listenPort`"),
        (path("long.conf", &vec![b'#'; (1 << 20) + 1]), "1048577 bytes"),
    ];
    for (file, what) in files {
        for command in ["broker", "nameserver"] {
            let refused = run(&[command, "-p", "-c", text(&file)]);
            assert_eq!(refused.code, Some(1), "{refused:?}");
            assert!(refused.says(text(&file)) && refused.says(what), "{refused:?}");
        }
    }
}

#[test]
fn damage_is_told_with_what_to_do() {
    let directory = TempDir::new().unwrap();
    let log = directory.path().join("commitlog");
    std::fs::create_dir_all(&log).unwrap();
    std::fs::write(log.join("0".repeat(20)), [1; 4096]).unwrap();
    let check = run(&["store", "check", text(directory.path())]);
    assert_eq!(check.code, Some(1));
    assert!(check.says("CORRUPT   1 finding\n") && check.says("hint: back up the store"), "{check:?}");
    assert!(check.says("the next start truncates the log here"), "{check:?}");
}

#[test]
fn help_teaches() {
    for (args, what) in [
        (["--help"].as_slice(), "Quick start"),
        (&["up", "--help"], "kept across restarts"),
        (&["nameserver", "--help"], "namesrv.conf"),
        (&["broker", "--help"], "broker.conf"),
        (&["bench", "--help"], "metaq bench produce"),
        (&["store", "check", "--help"], "storePathRootDir"),
        (&["store", "check", "--help"], "repaired at start"),
    ] {
        let help = run(args);
        assert_eq!(help.code, Some(0));
        assert!(help.says(what), "{help:?}");
    }
}

#[test]
fn who_cannot_be_reached_is_told_with_code_3() {
    let free = TcpListener::bind(ANY).unwrap().local_addr().unwrap().to_string();
    let unreachable = run(&["bench", "produce", "-n", &free]);
    assert_eq!(unreachable.code, Some(3), "{unreachable:?}");
    assert!(unreachable.says(&format!("NameServer {free} does not respond")), "{unreachable:?}");
}

#[test]
fn a_reader_that_goes_away_is_no_failure() {
    let directory = TempDir::new().unwrap();
    std::fs::create_dir_all(directory.path().join("commitlog")).unwrap();
    let store = text(directory.path());
    let probe = ["bench", "produce", "--start", "--messages", "100", "--seconds", "0.1", "--warmup", "0"];
    let probe = [&probe[..], &["--data", store], &set_flags(&SMALL_FILES)].concat();
    for args in [&["broker", "-p"][..], &["store", "check", store], &["store", "check", "--json", store], &probe] {
        let mut child = metaq(args).stdout(Stdio::piped()).spawn().unwrap();
        drop(child.stdout.take());
        assert!(child.wait().unwrap().success(), "{args:?}");
    }
    let mut child = metaq(&["broker", "--set", "x"]).stderr(Stdio::piped()).spawn().unwrap();
    drop(child.stderr.take());
    assert_eq!(child.wait().unwrap().code(), Some(2), "an error stays one");
}

/// A terminal that is closed takes standard error with it and hangs up; the store is closed all the same.
#[tokio::test]
async fn up_stops_cleanly_when_nobody_hears_it_any_more() {
    let directory = TempDir::new().unwrap();
    for (signal, before) in [(libc::SIGTERM, 0), (libc::SIGHUP, 1)] {
        let server = Server::when_ready(Process::spawn_unheard(serve::up(directory.path(), &[])));
        let client = server.client().await;
        assert_eq!(client.send("Orders", &before.to_string(), &[]).await.queue_offset, before);
        assert!(directory.path().join("abort").exists());
        let ended = server.end(signal);
        assert_eq!(ended.code, Some(0), "signal {signal}: {ended:?}");
        assert!(!directory.path().join("abort").exists(), "signal {signal}: the store was not closed");
    }
}
