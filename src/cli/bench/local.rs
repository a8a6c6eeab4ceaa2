//! Servers that the bench starts for itself: this same binary on free ports, its data in a folder that goes with it.

use std::cell::Cell;
use std::io::{BufRead, BufReader};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{bail, Context, Result};

use super::target::{resolve, Target};
use super::wire::Wire;
use crate::env::real::poll::Acceptor;
use crate::env::real::process;
use crate::env::{Clock, Disk, Env};

/// Where private servers keep their data, how they are run.
#[derive(Clone)]
pub struct Ground {
    /// The world.
    pub env: Env,
    /// The folder under which theirs are made.
    pub data: PathBuf,
    /// Settings of the broker, as KEY=VALUE.
    pub settings: Vec<String>,
    /// The one CPU servers run on.
    pub cpu: Option<usize>,
    /// The binary that servers run, if it is not this one.
    pub(crate) program: Option<PathBuf>,
}

impl Ground {
    /// A new folder's name.
    pub(super) fn folder(&self, kind: &str) -> PathBuf {
        self.data.join(format!("metaq-bench-{kind}-{:016x}", self.env.rng.next_u64()))
    }

    /// The last steps of a start: pins the process.
    fn settle(&self, child: &Child) -> Result<()> {
        match self.cpu {
            Some(cpu) => process::pin(child.id(), cpu).context("cannot pin a server to a CPU"),
            None => Ok(()),
        }
    }
}

/// The data of servers, which goes with the last who uses it unless somebody wants to keep it.
pub struct DataFolder {
    path: PathBuf,
    disk: Arc<dyn Disk>,
    keep: bool,
}

impl DataFolder {
    /// A new one, which goes.
    pub fn temporary(ground: &Ground, kind: &str) -> Result<Arc<DataFolder>> {
        DataFolder::make(ground, ground.folder(kind), false)
    }

    /// The user's, which stays.
    pub fn kept(ground: &Ground, path: PathBuf) -> Result<Arc<DataFolder>> {
        DataFolder::make(ground, path, true)
    }

    /// Takes its files out of the page cache, but for pages that a running server has mapped.
    pub(crate) fn evict(&self) -> Result<()> {
        process::evict(&self.path).context("cannot evict the broker's files from the page cache")
    }

    fn make(ground: &Ground, path: PathBuf, keep: bool) -> Result<Arc<DataFolder>> {
        let disk = Arc::clone(&ground.env.disk);
        disk.create_dir_all(&path).with_context(|| format!("cannot create {}", path.display()))?;
        Ok(Arc::new(DataFolder { path, disk, keep }))
    }
}

impl Drop for DataFolder {
    fn drop(&mut self) {
        if !self.keep {
            // A folder that stays behind is the user's to remove; there is nobody to tell.
            let _ = self.disk.remove_dir_all(&self.path);
        }
    }
}

/// A running child, which ends when it is dropped, and its folder.
struct Running {
    child: Child,
    folder: Arc<DataFolder>,
}

impl Running {
    /// Starts a server with `arguments` and waits for the line that `is_ready` takes something out of.
    fn start<T>(
        ground: &Ground,
        folder: Arc<DataFolder>,
        arguments: &[String],
        is_ready: impl Fn(&str) -> Option<T>,
    ) -> Result<(Running, T)> {
        let program = ground.program.clone().map_or_else(std::env::current_exe, Ok);
        let program = program.context("cannot find this program's executable")?;
        let mut command = Command::new(&program);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).env("METAQ_LOG", "error");
        let child = process::spawn(&mut command).with_context(|| format!("cannot start {}", program.display()))?;
        let mut running = Running { child, folder };
        ground.settle(&running.child)?;
        let output = running.child.stdout.take().context("the server has no output")?;
        for line in BufReader::new(output).lines() {
            if let Some(found) = is_ready(&line?) {
                return Ok((running, found));
            }
        }
        bail!("a server did not start")
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        process::terminate(&self.child);
        let _ = self.child.wait();
    }
}

/// A NameServer and a broker of our own.
pub struct PrivateBroker {
    running: Running,
    nameserver: SocketAddr,
    address: SocketAddr,
    /// The address of its gRPC port, if it has one.
    pub(super) grpc: Option<String>,
    /// From its start to the line that says it is ready.
    pub ready_after: Duration,
}

impl PrivateBroker {
    /// Starts one with nothing stored.
    pub fn start(ground: &Ground, settings: &[String]) -> Result<PrivateBroker> {
        PrivateBroker::start_in(ground, &DataFolder::temporary(ground, "broker")?, settings)
    }

    /// Starts one on the data of another that has ended.
    pub fn start_in(ground: &Ground, folder: &Arc<DataFolder>, settings: &[String]) -> Result<PrivateBroker> {
        let started = ground.env.clock.monotonic();
        let (nameserver, broker) = (free_address()?, free_address()?);
        let mut arguments = ["up", "--data"].map(str::to_owned).to_vec();
        arguments.push(folder.path.display().to_string());
        arguments.extend(["--nameserver".to_owned(), nameserver.to_string()]);
        arguments.extend(["--broker".to_owned(), broker.to_string()]);
        // Several brokers run at once, so none gets the default ports. Another build may not know the flags.
        if ground.program.is_none() {
            arguments.extend(["--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0"].map(str::to_owned));
        }
        for setting in ground.settings.iter().chain(settings) {
            arguments.extend(["--set".to_owned(), setting.clone()]);
        }
        let grpc = Cell::new(None);
        let is_ready = |line: &str| {
            if let Some(address) = line.strip_prefix("grpc ") {
                grpc.set(Some(address.trim().to_owned()));
            }
            line.starts_with("ready").then(|| grpc.take())
        };
        let (running, grpc) = Running::start(ground, Arc::clone(folder), &arguments, is_ready)?;
        let ready_after = ground.env.clock.monotonic() - started;
        Ok(PrivateBroker { running, nameserver, address: broker, grpc, ready_after })
    }

    /// Where clients find it.
    pub fn nameserver(&self) -> String {
        self.nameserver.to_string()
    }

    /// Its process.
    pub fn process(&self) -> u32 {
        self.running.child.id()
    }

    /// Where it answers.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Where its log's files are.
    pub fn log(&self) -> PathBuf {
        self.running.folder.path.join("commitlog")
    }

    /// The files of its log and their lengths, oldest first.
    pub(crate) fn segments(&self) -> Result<Vec<(PathBuf, u64)>> {
        let (disk, log) = (&self.running.folder.disk, self.log());
        let entries = disk.read_dir(&log).with_context(|| format!("cannot list {}", log.display()))?;
        let segments = entries.iter().filter(|entry| entry.name.bytes().all(|byte| byte.is_ascii_digit()));
        segments.map(|entry| log.join(&entry.name)).map(|path| Ok((path.clone(), disk.metadata(&path)?.len))).collect()
    }

    /// Has it read its files from the disk again.
    pub fn evict(&self) -> Result<()> {
        self.running.folder.evict()
    }

    /// Stops it and starts it again.
    pub fn restart(self, ground: &Ground, settings: &[String]) -> Result<PrivateBroker> {
        let folder = Arc::clone(&self.running.folder);
        drop(self);
        PrivateBroker::start_in(ground, &folder, settings)
    }

    /// Ends it as a crash of its process would.
    pub fn kill(mut self) -> Result<()> {
        self.running.child.kill().context("cannot kill the broker")
    }

    /// It and a topic, which is made.
    pub fn target(&self, clock: &Arc<dyn Clock>, topic: &str) -> Result<Target> {
        self.target_over(clock, &Wire::default(), topic)
    }

    /// The same for a broker that needs TLS or credentials.
    pub fn target_over(&self, clock: &Arc<dyn Clock>, wire: &Wire, topic: &str) -> Result<Target> {
        let target = Target::find(clock, wire, &self.nameserver(), topic, true)?;
        Ok(Target { process: Some(self.process()), ..target })
    }
}

/// A slave of a broker of our own.
pub struct PrivateSlave {
    running: Running,
    address: SocketAddr,
}

impl PrivateSlave {
    /// Starts one, with an empty folder.
    pub fn start(ground: &Ground, master: &PrivateBroker) -> Result<PrivateSlave> {
        let (address, folder) = (free_address()?, DataFolder::temporary(ground, "slave")?);
        let mut arguments = vec!["broker".to_owned(), "-n".to_owned(), master.nameserver()];
        arguments.extend(["--listen".to_owned(), address.to_string()]);
        arguments.extend(["--data".to_owned(), folder.path.display().to_string()]);
        arguments.extend(["--broker-id", "1", "--set", "brokerName=broker-a"].map(str::to_owned));
        for setting in &ground.settings {
            arguments.extend(["--set".to_owned(), setting.clone()]);
        }
        let is_ready = |line: &str| line.starts_with("ready").then_some(());
        let (running, ()) = Running::start(ground, folder, &arguments, is_ready)?;
        Ok(PrivateSlave { running, address })
    }

    /// Where it answers.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Its process.
    pub fn process(&self) -> u32 {
        self.running.child.id()
    }
}

/// A process that writes into a file what it gets.
pub struct Sink {
    _running: Running,
    /// Where it listens.
    pub address: SocketAddr,
}

impl Sink {
    /// Starts one that takes so many bytes at a time.
    pub fn start(ground: &Ground, bytes: u64) -> Result<Sink> {
        let folder = DataFolder::temporary(ground, "copy")?;
        let file = folder.path.join("copy").display().to_string();
        let arguments = ["bench", "copy-sink", "--to", &file, "--bytes", &bytes.to_string()].map(str::to_owned);
        let listens = |line: &str| line.strip_prefix("copy ").map(str::to_owned);
        let (running, address) = Running::start(ground, folder, &arguments, listens)?;
        Ok(Sink { _running: running, address: resolve(&address)? })
    }
}

/// The ceiling probe in a process of its own.
pub struct Probe {
    running: Running,
    serve: SocketAddr,
    echo: SocketAddr,
}

impl Probe {
    /// Starts one with a log of `bytes` bytes.
    pub fn start(ground: &Ground, bytes: u64) -> Result<Probe> {
        let folder = DataFolder::temporary(ground, "probe")?;
        let log: &Path = &folder.path.join("log");
        let arguments = ["bench", "probe-server", "--log", &log.display().to_string(), "--bytes", &bytes.to_string()];
        let addresses = |line: &str| {
            let mut words = line.split_whitespace();
            match (words.next(), words.next(), words.next(), words.next()) {
                (Some("probe"), Some(serve), Some("echo"), Some(echo)) => Some((serve.to_owned(), echo.to_owned())),
                _ => None,
            }
        };
        let (running, (serve, echo)) = Running::start(ground, folder, &arguments.map(str::to_owned), addresses)?;
        Ok(Probe { running, serve: resolve(&serve)?, echo: resolve(&echo)? })
    }

    /// The probe, for requests like a broker's.
    pub fn target(&self, topic: &str) -> Target {
        Target {
            wire: Wire::default(),
            address: self.serve.to_string(),
            broker: "probe".to_owned(),
            topic: topic.to_owned(),
            queues: 4,
            process: Some(self.running.child.id()),
        }
    }

    /// The port that only echoes.
    pub fn echo(&self, topic: &str) -> Target {
        Target { address: self.echo.to_string(), ..self.target(topic) }
    }
}

/// An address of this machine that is free at this moment, as is the port above it, where a broker serves slaves.
fn free_address() -> Result<SocketAddr> {
    let listen = |port: u16| Acceptor::listen(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    for _ in 0..1_000 {
        let address = listen(0)?.local_addr()?;
        if address.port().checked_add(1).is_some_and(|above| listen(above).is_ok()) {
            return Ok(address);
        }
    }
    bail!("cannot find two adjacent free ports")
}
