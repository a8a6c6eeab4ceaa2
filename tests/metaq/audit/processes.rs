//! Real processes under faults, and faults put where no promise allows them.

use std::fs::OpenOptions;
use std::io::{Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use metaq::audit::file::{Block, Entry, decode, encode};
use metaq::audit::history::Event;
use metaq::client::Recorder;
use metaq::proto::message::record::{MAGIC_AT, MAGIC_V1};
use serde_json::Value;
use tempfile::TempDir;

use crate::support::{Process, Server, Tools, eventually, free_address, run, serve, set_flags, text};

const BROKERS: [&str; 2] = ["broker-0", "broker-1"];
/// Clients that work until they get SIGTERM.
const LOAD: &str = "--record-only --seconds 600 --producers 2 --rate 50 --size 100";
/// More messages than all producers have in flight, so some of them were acknowledged.
const PROGRESS: usize = 40;

/// A NameServer and brokers that keep their addresses over restarts, with a history of the brokers' starts and stops.
struct Stage {
    tools: Tools,
    brokers: [String; 2],
    settings: &'static [&'static str],
    recorder: Recorder,
    folder: TempDir,
}

impl Stage {
    fn new(settings: &'static [&'static str]) -> Stage {
        let folder = TempDir::new().unwrap();
        let histories = folder.path().join("histories");
        std::fs::create_dir(&histories).unwrap();
        let recorder = Recorder::create(histories.join("stage.history")).unwrap();
        let brokers = BROKERS.map(|_| free_address());
        Stage { tools: Tools::new(free_address()), brokers, settings, recorder, folder }
    }

    fn histories(&self) -> PathBuf {
        self.folder.path().join("histories")
    }

    fn start_nameserver(&self) -> Server {
        Server::spawn(serve::nameserver(&self.folder.path().join("ns"), &["--listen", &self.tools.nameservers]))
    }

    fn start_broker(&self, index: usize) -> Server {
        let name = format!("brokerName={}", BROKERS[index]);
        let mut flags = vec!["--listen", self.brokers[index].as_str(), "-n", self.tools.nameservers.as_str()];
        flags.extend(set_flags(&[&name, "registerNameServerPeriod=10000"]));
        flags.extend(set_flags(self.settings));
        self.recorder.add(Event::Up(BROKERS[index].into()));
        Server::spawn(serve::broker(&self.folder.path().join(BROKERS[index]), &flags))
    }

    fn kill_broker(&self, index: usize, broker: Server) {
        broker.end(libc::SIGKILL);
        self.recorder.add(Event::Down(BROKERS[index].into()));
    }

    /// Starts `metaq audit run`.
    fn start_clients(&self, flags: &str) -> Process {
        let mut command = self.tools.command("audit run --topic Audit --history");
        command.arg(self.histories()).args(flags.split_whitespace());
        Process::spawn(command)
    }

    /// Waits until both brokers have stored further messages.
    async fn await_sends(&self) {
        let stored = || {
            let names = self.tools.run("tail Audit --from begin --format {broker}").out;
            BROKERS.map(|broker| names.matches(broker).count())
        };
        let before = eventually(async || Some(stored()).filter(|counts| !counts.contains(&0))).await;
        eventually(async || stored().into_iter().zip(before).all(|(now, before)| now >= before + PROGRESS)).await;
    }

    /// Ends the stage's own history, reads the topic to its end, and judges all histories.
    fn judge(&self) -> Value {
        self.recorder.close().unwrap();
        let ended = self.start_clients("--producers 0 --consumers 0 --seconds 0 --json").ended();
        serde_json::from_str(&ended.out).unwrap_or_else(|error| panic!("{error}: {ended:?}"))
    }
}

/// What came of a promise: `held`, `broken`, `not asked`.
fn outcome<'a>(verdict: &'a Value, promise: &str) -> &'a str {
    let promises = verdict["promises"].as_array().map_or(&[][..], Vec::as_slice);
    let found = promises.iter().find(|one| one["promise"].as_str().is_some_and(|name| name.starts_with(promise)));
    found.and_then(|one| one["outcome"].as_str()).unwrap_or("missing")
}

/// Kills a broker, some clients and the NameServer under load, and pauses the other broker.
async fn check_promises_under_faults(stage: &Stage) {
    let nameserver = stage.start_nameserver();
    let killed = stage.start_broker(0);
    let paused = stage.start_broker(1);
    stage.tools.until("cluster list", |ran| BROKERS.iter().all(|broker| ran.out.contains(broker)));
    stage.tools.done("topic create Audit --queues 4");
    let clients = stage.start_clients(LOAD);
    let guests = stage.start_clients(LOAD);
    guests.wait_for("started 2 producers");
    stage.await_sends().await;

    stage.kill_broker(0, killed);
    let _restarted = stage.start_broker(0);
    paused.process.signal(libc::SIGSTOP);
    std::thread::sleep(Duration::from_millis(300));
    paused.process.signal(libc::SIGCONT);
    guests.end(libc::SIGKILL);
    let guests = stage.start_clients(LOAD);
    guests.wait_for("started 2 producers");
    stage.await_sends().await;

    nameserver.end(libc::SIGKILL);
    let _nameserver = stage.start_nameserver();
    stage.await_sends().await;
    stage.recorder.add(Event::Healed);

    // Each waits until the group has no lag, so both have to stop sending first.
    clients.signal(libc::SIGTERM);
    guests.signal(libc::SIGTERM);
    for mut process in [clients, guests] {
        eventually(async || process.has_ended()).await;
        assert_eq!(process.ended().code, Some(0));
    }

    let verdict = &stage.judge();
    assert_eq!(verdict["ok"], true, "{verdict:#}");
    for promise in [
        "acknowledged messages",
        "offsets are dense",
        "messages are stored once",
        "the reference model",
        "nothing is read",
        "consumers get everything",
    ] {
        assert_eq!(outcome(verdict, promise), "held", "{promise}");
    }
    // The one that was killed in the middle, and nobody else, has not told everything.
    let histories = verdict["histories"].as_array().unwrap();
    let cut = histories.iter().filter(|history| history["complete"] == false).count();
    assert_eq!((histories.len(), cut), (5, 1), "{verdict:#}");
    assert!(verdict["messages"].as_i64() > Some(200), "{verdict:#}");
}

#[tokio::test]
#[ignore = "long tier"]
async fn killed_and_paused_sync_flush_keeps_its_promises() {
    let stage = Stage::new(&["flushDiskType=SYNC_FLUSH"]);
    check_promises_under_faults(&stage).await;
    a_dropped_message_is_found(&stage.histories());
}

#[tokio::test]
#[ignore = "long tier"]
async fn killed_and_paused_async_flush_on_two_threads_keeps_its_promises() {
    check_promises_under_faults(&Stage::new(&["flushDiskType=ASYNC_FLUSH", "sessionThreads=2"])).await;
}

/// The same histories, but one acknowledged message is not found at the end.
fn a_dropped_message_is_found(histories: &Path) {
    let dropped = std::fs::read_dir(histories).unwrap().map(|entry| entry.unwrap().path()).any(|path| {
        let mut history = decode(&std::fs::read(&path).unwrap()).unwrap();
        let found = history.entries.iter().position(|entry| matches!(entry, Entry::Event(_, Event::Found(..))));
        let Some(found) = found else { return false };
        history.entries.remove(found);
        let recorder = history.recorder;
        let zero_us = history.zero_us;
        let entries = history.entries;
        std::fs::write(&path, encode(&Block { recorder, name: history.name, zero_us, entries }).unwrap()).unwrap();
        true
    });
    assert!(dropped);
    let judged = run(&["audit", text(histories)]);
    assert_eq!(judged.code, Some(1), "{judged:?}");
    assert!(judged.says("BROKEN") && judged.says("is lost") | judged.says("is no longer stored"), "{judged:?}");
}

#[tokio::test]
async fn a_log_that_was_cut_while_its_broker_was_down_is_found() {
    let stage = Stage::new(&["flushDiskType=SYNC_FLUSH"]);
    let _nameserver = stage.start_nameserver();
    let broker = stage.start_broker(0);
    stage.tools.until("topic create Audit --queues 4", |ran| ran.code == Some(0));
    let recorded = stage.start_clients("--record-only --seconds 1 --producers 2 --consumers 1").ended();
    assert_eq!(recorded.code, Some(0), "{recorded:?}");
    stage.kill_broker(0, broker);
    cut_log(&stage.folder.path().join(BROKERS[0]), 3_000);
    let _broker = stage.start_broker(0);
    stage.tools.until("tail Audit --from begin --format {broker}", |ran| ran.code == Some(0));
    let verdict = &stage.judge();
    assert_eq!(verdict["ok"], false, "{verdict:#}");
    for promise in ["acknowledged messages", "nothing is read"] {
        assert_eq!(outcome(verdict, promise), "broken", "{promise} {verdict:#}");
    }
    assert_eq!(outcome(verdict, "offsets are dense"), "held", "what is left is a prefix: {verdict:#}");
}

/// Cuts the last records off what a broker's log holds, about so many bytes, as a disk would that lost them; the process
/// must not run. Only whole records: of one that is cut within its properties no checksum tells.
fn cut_log(store: &Path, bytes: usize) {
    let mut segments: Vec<PathBuf> =
        std::fs::read_dir(store.join("commitlog")).unwrap().map(|entry| entry.unwrap().path()).collect();
    segments.sort();
    for segment in segments.iter().rev() {
        let content = std::fs::read(segment).unwrap();
        let Some(last) = content.iter().rposition(|byte| *byte != 0) else { continue };
        let wanted = (last + 1).saturating_sub(bytes);
        let magic = content[wanted..].windows(4).position(|bytes| bytes == MAGIC_V1.to_be_bytes());
        let from = wanted + magic.expect("a record begins there") - MAGIC_AT;
        let mut file = OpenOptions::new().write(true).open(segment).unwrap();
        file.seek(SeekFrom::Start(from as u64)).unwrap();
        file.write_all(&vec![0; last + 1 - from]).unwrap();
        return;
    }
    panic!("the log in {} is empty", store.display());
}
