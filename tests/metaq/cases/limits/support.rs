//! `metaq up` under a hard limit of open files, and blocking connections that do only what a test says.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use metaq::proto::remoting::{frame, response, Command, Serialization};
use tempfile::NamedTempFile;

use crate::cluster::support::free_port;

/// How long anything may take before a test fails.
pub const LIMIT: Duration = Duration::from_secs(30);

/// Killed when it is dropped.
pub struct Server {
    child: Child,
    log: NamedTempFile,
    pub nameserver: SocketAddr,
    pub broker: SocketAddr,
}

impl Server {
    /// Starts with small files and `settings`, each `key=value`.
    pub fn start(data: &Path, open_files: u32, settings: &[&str]) -> Server {
        let log = NamedTempFile::new().unwrap();
        let [nameserver, broker] = [(); 2].map(|()| SocketAddr::from(([127, 0, 0, 1], free_port())));
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", &format!("ulimit -n {open_files}; exec \"$0\" \"$@\" 2>&1"), env!("CARGO_BIN_EXE_metaq")]);
        shell
            .args(["up", "--nameserver", &nameserver.to_string(), "--broker", &broker.to_string(), "--data"])
            .arg(data);
        shell.args(["--set", &format!("haListenPort={}", broker.port() + 1)]);
        shell.args(["--set", &crate::session_threads::setting()]);
        let small = ["mappedFileSizeCommitLog=4194304", "mappedFileSizeConsumeQueue=20000", "maxHashSlotNum=100"];
        for setting in small.iter().chain(settings) {
            shell.args(["--set", setting]);
        }
        shell.envs([crate::disk_space::VARIABLE]);
        shell.env("HOME", data).env("NO_COLOR", "1").env_remove("METAQ_LOG").env_remove("NAMESRV_ADDR");
        let child = shell.stdin(Stdio::null()).stdout(log.reopen().unwrap()).spawn().unwrap();
        let server = Server { child, log, nameserver, broker };
        server.wait_for("\nready");
        server
    }

    /// The broker's port `by` above or below its main one.
    pub fn broker_port(&self, by: i16) -> SocketAddr {
        SocketAddr::new(self.broker.ip(), self.broker.port().wrapping_add_signed(by))
    }

    pub fn log(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(self.log.path()).unwrap()).into_owned()
    }

    pub fn wait_for(&self, text: &str) {
        eventually(text, || self.log().contains(text));
    }

    /// Its anonymous resident memory in bytes.
    pub fn memory(&self) -> u64 {
        metaq::env::real::process::anonymous_memory(self.child.id()).unwrap()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // Both fail only for a process that has ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            eprintln!("the server said:\n{}", self.log());
        }
    }
}

#[track_caller]
pub fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let began = Instant::now();
    while !holds() {
        assert!(began.elapsed() < LIMIT, "waited in vain for `{what}`");
        std::thread::sleep(Duration::from_millis(5));
    }
}

pub struct Peer(pub TcpStream);

impl Peer {
    pub fn connect(address: SocketAddr) -> Peer {
        let stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(LIMIT)).unwrap();
        stream.set_write_timeout(Some(LIMIT)).unwrap();
        Peer(stream)
    }

    pub fn write(&mut self, bytes: &[u8]) {
        self.0.write_all(bytes).unwrap();
    }

    pub fn read(&mut self) -> io::Result<Command> {
        let mut bytes = vec![0; 4];
        self.0.read_exact(&mut bytes)?;
        bytes.resize(frame::announced_len(&bytes).unwrap().unwrap(), 0);
        self.0.read_exact(&mut bytes[4..])?;
        Ok(Command::decode(&frame::next(&bytes).unwrap().unwrap()).unwrap())
    }

    pub fn ask(&mut self, command: &Command) -> io::Result<Command> {
        self.0.write_all(&encoded(command))?;
        self.read()
    }

    /// The response has to be a success.
    #[track_caller]
    pub fn get(&mut self, command: &Command) -> Command {
        let response = self.ask(command).unwrap();
        assert_eq!(response.code, response::SUCCESS, "{}: {:?}", command.code, response.remark);
        response
    }

    /// Waits for the server to close the connection, which must have nothing to read.
    pub fn is_closed(&mut self) -> bool {
        match self.0.read(&mut [0]) {
            Ok(read) => read == 0,
            Err(error) => error.kind() == io::ErrorKind::ConnectionReset,
        }
    }
}

pub fn encoded(command: &Command) -> Vec<u8> {
    let mut bytes = Vec::new();
    command.encode(Serialization::Json, &mut bytes).unwrap();
    bytes
}
