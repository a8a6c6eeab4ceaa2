//! Three `metaq up --peers` processes, and tools that run against them.

use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use metaq::proto::controller::{Group, Overview};
use metaq::proto::remoting::own_request;
use serde_json::json;
use tempfile::TempDir;

use super::{Process, Tools, eventually_blocking, free_address, serve, set_flags};

/// The broker name of the group.
pub const NAME: &str = "broker-a";

/// A NameServer with a controller, and a broker. It keeps its addresses and its folder over restarts.
pub struct Node {
    pub nameserver: String,
    pub broker: String,
    pub grpc: String,
    pub data: PathBuf,
    pub process: Option<Process>,
    /// The number of its start when the group was last whole.
    seen_start: u64,
    /// The number of a start that has ended, though the controllers may not know that yet.
    ended_start: u64,
}

/// Its processes end with the test.
pub struct Trio {
    pub nodes: [Node; 3],
    pub tools: Tools,
    /// `key=value`, for the next starts.
    pub settings: Vec<String>,
    pub directory: TempDir,
}

impl Deref for Trio {
    type Target = Tools;

    fn deref(&self) -> &Tools {
        &self.tools
    }
}

impl Trio {
    /// Starts all three with more `settings`, and waits until they are in the set.
    pub fn start(settings: &[&str]) -> Trio {
        let mut trio = Trio::new(settings);
        trio.start_all();
        trio.whole();
        trio
    }

    /// Chooses addresses and folders, and starts nothing.
    pub fn new(settings: &[&str]) -> Trio {
        let directory = TempDir::new().unwrap();
        let nodes = [1, 2, 3].map(|n| Node {
            nameserver: free_address(),
            broker: free_address(),
            grpc: free_address(),
            data: directory.path().join(format!("m{n}")),
            process: None,
            seen_start: 0,
            ended_start: 0,
        });
        let peers = nodes.each_ref().map(|node| node.nameserver.as_str()).join(";");
        let settings = settings.iter().map(|setting| setting.to_string()).collect();
        Trio { nodes, tools: Tools::new(peers), settings, directory }
    }

    pub fn start_all(&mut self) {
        (0..3).for_each(|n| self.start_node(n));
    }

    /// Starts a node with the line that it always has. It does not wait.
    pub fn start_node(&mut self, n: usize) {
        self.nodes[n].process = Some(self.up(n, &["--peers", &self.nameservers]));
    }

    /// `metaq up` on a node's folder and addresses. It has no `--peers` unless `more` does.
    pub fn up(&self, n: usize, more: &[&str]) -> Process {
        let node = &self.nodes[n];
        let addresses = ["--nameserver", &node.nameserver, "--broker", &node.broker, "--grpc", &node.grpc];
        self.server(serve::up, n, &[&addresses[..], &["--http", "off"], more].concat())
    }

    /// Only the NameServer of a node.
    pub fn nameserver(&self, n: usize, more: &[&str]) -> Process {
        let Node { nameserver, data, .. } = &self.nodes[n];
        Process::spawn(serve::nameserver(data, &[&["--listen", nameserver], more].concat()))
    }

    /// Only the broker of a node.
    pub fn broker(&self, n: usize, more: &[&str]) -> Process {
        let place = ["-n", &self.nameservers, "--listen", &self.nodes[n].broker];
        self.server(
            serve::broker,
            n,
            &[&place[..], &["--set", "brokerName=broker-a", "--set", "brokerIP1=127.0.0.1"], more].concat(),
        )
    }

    fn server(&self, command: fn(&Path, &[&str]) -> Command, n: usize, flags: &[&str]) -> Process {
        let settings: Vec<&str> = self.settings.iter().map(String::as_str).collect();
        Process::spawn(command(&self.nodes[n].data, &[flags, &set_flags(&settings)].concat()))
    }

    /// kill -9
    pub fn kill(&mut self, n: usize) {
        assert_eq!(self.end(n, libc::SIGKILL), None);
    }

    /// SIGTERM; the node has to stop cleanly.
    pub fn stop(&mut self, n: usize) {
        assert_eq!(self.end(n, libc::SIGTERM), Some(0));
    }

    fn end(&mut self, n: usize, signal: i32) -> Option<i32> {
        let node = &mut self.nodes[n];
        node.ended_start = node.seen_start;
        let ended = node.process.take().expect("the node runs").end(signal);
        // Shown only if the test fails.
        eprintln!("node {n} ended:\n{}{}", ended.out, ended.err);
        ended.code
    }

    /// Waits until the leading controller reports a group that is `so`, and whose master takes sends.
    #[track_caller]
    pub fn group_when(&self, so: impl Fn(&Group) -> bool) -> Group {
        eventually_blocking(|| {
            let mut overviews = self.nodes.iter().filter_map(|node| overview(&node.nameserver));
            let report = overviews.find(|overview| overview.leads)?.groups.remove(NAME)?;
            let group = report.group.filter(&so)?;
            let master = report.living.get(&group.master?)?;
            (master.epoch == group.epoch && !master.promoting).then_some(group)
        })
    }

    /// Waits until the present starts of all three are trusted members of the set.
    #[track_caller]
    pub fn whole(&mut self) -> Group {
        let start_of = |group: &Group, node: &Node| {
            let mut trusted = group.trusted().map(|id| &group.members[&id]);
            trusted.find(|member| member.address == node.broker && member.start != node.ended_start).map(|it| it.start)
        };
        let group = self.group_when(|group| self.nodes.iter().all(|n| start_of(group, n).is_some()));
        for node in &mut self.nodes {
            node.seen_start = start_of(&group, node).unwrap();
        }
        group
    }

    /// Waits for a master, and returns its node.
    #[track_caller]
    pub fn master(&self) -> usize {
        let running = |group: &Group| {
            let address = &group.master_member()?.address;
            self.nodes.iter().position(|node| node.process.is_some() && node.broker == *address)
        };
        running(&self.group_when(|group| running(group).is_some())).unwrap()
    }

    /// Sends to `Orders` until the message is acknowledged. An attempt that fails may store it too.
    #[track_caller]
    pub fn send(&self, body: &str) {
        // The exit code is 0 also if a SYNC_MASTER stored it without a slave.
        self.until(&["send", "Orders", body, "--json"], |ran| ran.out.contains(r#""durability":"stored""#));
    }

    /// The bodies in `Orders`.
    #[track_caller]
    pub fn bodies(&self) -> BTreeSet<String> {
        let tail = ["tail", "Orders", "--from", "begin", "--format", "{body}"];
        self.until(&tail, |ran| ran.code == Some(0)).out.lines().map(str::to_owned).collect()
    }
}

/// What the controller of this NameServer knows; `None` if it does not respond.
pub fn overview(nameserver: &str) -> Option<Overview> {
    let header = json!({ "code": own_request::GET_CONTROLLERS, "language": "RUST", "opaque": 1 }).to_string();
    let len = header.len() as u32;
    let mut stream = TcpStream::connect(nameserver).ok()?;
    stream.set_read_timeout(Some(Duration::from_secs(2))).unwrap();
    stream.write_all(&[&(len + 4).to_be_bytes(), &len.to_be_bytes(), header.as_bytes()].concat()).ok()?;
    let mut lengths = [0; 8];
    stream.read_exact(&mut lengths).ok()?;
    let lengths = u64::from_be_bytes(lengths) as usize;
    let mut rest = vec![0; (lengths >> 32) - 4];
    stream.read_exact(&mut rest).ok()?;
    serde_json::from_slice(&rest[lengths & 0xff_ffff..]).ok()
}
