//! A server process that is ready, and the tools that run against it.

use std::net::SocketAddr;
use std::ops::Deref;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

use super::{ANY, Client, Ended, HttpPort, Process, Tools, serve};

/// `metaq up`, `broker` or `nameserver`. It ends with the test.
pub struct Server {
    pub process: Process,
    pub tools: Tools,
    /// Its data, unless the test has that. It is removed after the process has ended.
    directory: Option<TempDir>,
}

impl Server {
    /// `metaq up` on a folder of its own.
    pub fn start() -> Server {
        Server::with(&[])
    }

    pub fn with(flags: &[&str]) -> Server {
        Server::in_own_directory(serve::up, flags)
    }

    /// The same with an HTTP port.
    pub fn with_http(flags: &[&str]) -> Server {
        Server::with(&[&["--http", ANY], flags].concat())
    }

    /// `metaq up` on data that outlives it.
    pub fn in_directory(data: &Path, flags: &[&str]) -> Server {
        Server::spawn(serve::up(data, flags))
    }

    /// `metaq nameserver` on a folder of its own. [`Server::start_broker`] adds brokers.
    pub fn start_nameserver(flags: &[&str]) -> Server {
        Server::in_own_directory(serve::nameserver, flags)
    }

    /// Starts a broker that registers with this NameServer and has its store in `folder` below this one's.
    pub fn start_broker(&self, folder: &str, flags: &[&str]) -> Server {
        Server::spawn(serve::broker(&self.directory().join(folder), &[&["-n", self.nameserver()], flags].concat()))
    }

    pub fn spawn(command: Command) -> Server {
        Server::when_ready(Process::spawn(command))
    }

    pub fn when_ready(mut process: Process) -> Server {
        process.line("ready");
        let log = process.log();
        let nameserver = log.lines().find_map(|line| line.strip_prefix("nameserver ")).unwrap_or_default();
        Server { process, tools: Tools::new(nameserver.trim()), directory: None }
    }

    fn in_own_directory(command: fn(&Path, &[&str]) -> Command, flags: &[&str]) -> Server {
        let directory = TempDir::new().unwrap();
        let server = Server::spawn(command(directory.path(), flags));
        Server { directory: Some(directory), ..server }
    }

    pub fn directory(&self) -> &Path {
        self.directory.as_ref().expect("the server has a folder of its own").path()
    }

    pub fn nameserver(&self) -> &str {
        &self.tools.nameservers
    }

    pub fn broker(&self) -> SocketAddr {
        self.process.address("broker")
    }

    /// A connection to its broker.
    pub async fn client(&self) -> Client {
        Client::connect(self.broker()).await
    }

    pub fn http(&self) -> HttpPort {
        self.process.http_port("console")
    }

    /// Sends a signal and waits for its end.
    pub fn end(self, signal: i32) -> Ended {
        self.process.end(signal)
    }

    /// SIGTERM; it has to stop cleanly.
    #[track_caller]
    pub fn stop(self) -> Ended {
        self.process.stop()
    }
}

impl Deref for Server {
    type Target = Tools;

    fn deref(&self) -> &Tools {
        &self.tools
    }
}
