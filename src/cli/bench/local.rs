//! Starts the bench's own servers: this binary, on free ports, with a temporary data folder.

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};

use super::target::{Target, resolve};
use super::wire::Wire;
use crate::env::real::process;
use crate::env::{Clock, Disk, Env};

/// Port 0 lets the server pick a free port. One that was found free beforehand could be taken before the server
/// listens.
const ANY_PORT: &str = "127.0.0.1:0";

/// How the benchmark runs its own servers, and where they keep their data.
#[derive(Clone)]
pub struct Ground {
    /// The clock, disk and random numbers.
    pub env: Env,
    /// The parent of the servers' data folders.
    pub data: PathBuf,
    /// Settings of the broker, as KEY=VALUE.
    pub settings: Vec<String>,
    /// The CPU that servers are pinned to, if any.
    pub cpu: Option<usize>,
    /// The binary that servers run, if it is not this one.
    pub(crate) program: Option<PathBuf>,
}

impl Ground {
    /// Makes `ASYNC_FLUSH` the brokers' default, for a comparison with a probe or a copy that waits for no fsync.
    pub(super) fn unsynced(mut self) -> Ground {
        self.settings.insert(0, "flushDiskType=ASYNC_FLUSH".to_owned());
        self
    }

    /// A new random path for a server's data.
    pub(super) fn folder(&self, kind: &str) -> PathBuf {
        self.data.join(format!("metaq-bench-{kind}-{:016x}", self.env.rng.next_u64()))
    }

    /// Pins a started server to [`Ground::cpu`], if that is set.
    fn pin_to_cpu(&self, child: &Child) -> Result<()> {
        match self.cpu {
            Some(cpu) => process::pin(child.id(), cpu).context("cannot pin a server to a CPU"),
            None => Ok(()),
        }
    }
}

/// A server's data folder. Unless `keep` is set, it is removed when its last user drops it.
pub struct DataFolder {
    path: PathBuf,
    disk: Arc<dyn Disk>,
    keep: bool,
}

impl DataFolder {
    /// Creates a folder that is removed on drop.
    pub fn temporary(ground: &Ground, kind: &str) -> Result<Arc<DataFolder>> {
        DataFolder::make(ground, ground.folder(kind), false)
    }

    /// Uses a folder that the user has named, and keeps it.
    pub fn kept(ground: &Ground, path: PathBuf) -> Result<Arc<DataFolder>> {
        DataFolder::make(ground, path, true)
    }

    /// Evicts the folder's files from the page cache, except pages that a running server has mapped.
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
            // A drop cannot report an error. If the folder stays, the user has to remove it.
            let _ = self.disk.remove_dir_all(&self.path);
        }
    }
}

/// A server process and its data folder. Dropping it stops the process.
struct Running {
    child: Child,
    folder: Arc<DataFolder>,
}

impl Running {
    /// Starts a server with `arguments`, and returns its output up to the line that begins with `last`.
    fn start(
        ground: &Ground,
        folder: Arc<DataFolder>,
        arguments: &[String],
        last: &str,
    ) -> Result<(Running, StartupOutput)> {
        let program = ground.program.clone().map_or_else(std::env::current_exe, Ok);
        let program = program.context("cannot find this program's executable")?;
        let mut command = Command::new(&program);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).env("METAQ_LOG", "error");
        let child = process::spawn(&mut command).with_context(|| format!("cannot start {}", program.display()))?;
        let mut running = Running { child, folder };
        ground.pin_to_cpu(&running.child)?;
        let output = running.child.stdout.take().context("the server has no output")?;
        let mut lines = Vec::new();
        for line in BufReader::new(output).lines() {
            lines.push(line?);
            if lines.last().is_some_and(|line| line.starts_with(last)) {
                return Ok((running, StartupOutput(lines)));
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

/// The lines that a server prints at start-up, which have its addresses.
struct StartupOutput(Vec<String>);

impl StartupOutput {
    fn word_after(&self, name: &str) -> Option<&str> {
        self.0.iter().find_map(|line| {
            line.split([' ', ',']).filter(|word| !word.is_empty()).skip_while(|word| *word != name).nth(1)
        })
    }

    fn address(&self, name: &str) -> Result<SocketAddr> {
        resolve(self.word_after(name).with_context(|| format!("a server did not print its {name} address"))?)
    }
}

/// A `metaq up` process, with a NameServer and a broker, that the benchmark has started.
pub struct PrivateBroker {
    running: Running,
    nameserver: SocketAddr,
    address: SocketAddr,
    /// The address of its gRPC port, if it has one.
    pub(super) grpc: Option<String>,
    /// The time from the start of the process to its `ready` line.
    pub ready_after: Duration,
}

impl PrivateBroker {
    /// Starts a broker with an empty store.
    pub fn start(ground: &Ground, settings: &[String]) -> Result<PrivateBroker> {
        PrivateBroker::start_in(ground, &DataFolder::temporary(ground, "broker")?, settings)
    }

    /// Starts a broker in `folder`, which may hold the store of a stopped broker.
    pub fn start_in(ground: &Ground, folder: &Arc<DataFolder>, settings: &[String]) -> Result<PrivateBroker> {
        let started = ground.env.clock.monotonic();
        let mut arguments =
            ["up", "--nameserver", ANY_PORT, "--broker", ANY_PORT, "--data"].map(str::to_owned).to_vec();
        arguments.push(folder.path.display().to_string());
        // Several brokers run at once, so none gets the default ports. Another build may not know the flags.
        if ground.program.is_none() {
            arguments.extend(["--http", ANY_PORT, "--grpc", ANY_PORT].map(str::to_owned));
        }
        for setting in ground.settings.iter().chain(settings) {
            arguments.extend(["--set".to_owned(), setting.clone()]);
        }
        let (running, startup) = Running::start(ground, Arc::clone(folder), &arguments, "ready")?;
        let ready_after = ground.env.clock.monotonic() - started;
        let nameserver = startup.address("nameserver")?;
        let address = startup.address("broker")?;
        let grpc = startup.word_after("grpc").map(str::to_owned);
        Ok(PrivateBroker { running, nameserver, address, grpc, ready_after })
    }

    /// The NameServer's address.
    pub fn nameserver(&self) -> String {
        self.nameserver.to_string()
    }

    /// The process id.
    pub fn process(&self) -> u32 {
        self.running.child.id()
    }

    /// The broker's listen address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The commit log directory.
    pub fn log(&self) -> PathBuf {
        self.running.folder.path.join("commitlog")
    }

    /// The commit log's segment files and their lengths, oldest first.
    pub(crate) fn segments(&self) -> Result<Vec<(PathBuf, u64)>> {
        let disk = &self.running.folder.disk;
        let log = self.log();
        let entries = disk.read_dir(&log).with_context(|| format!("cannot list {}", log.display()))?;
        let segments = entries.iter().filter(|entry| entry.name.bytes().all(|byte| byte.is_ascii_digit()));
        segments.map(|entry| log.join(&entry.name)).map(|path| Ok((path.clone(), disk.metadata(&path)?.len))).collect()
    }

    /// Evicts the broker's files from the page cache, so that it reads them from disk again.
    pub fn evict(&self) -> Result<()> {
        self.running.folder.evict()
    }

    /// Stops the broker, and starts it again on the same store.
    pub fn restart(self, ground: &Ground, settings: &[String]) -> Result<PrivateBroker> {
        let folder = Arc::clone(&self.running.folder);
        drop(self);
        PrivateBroker::start_in(ground, &folder, settings)
    }

    /// Kills the broker's process, to simulate a crash.
    pub fn kill(mut self) -> Result<()> {
        self.running.child.kill().context("cannot kill the broker")
    }

    /// The target for `topic` on this broker. Creates the topic if it is missing.
    pub fn target(&self, clock: &Arc<dyn Clock>, topic: &str) -> Result<Target> {
        self.target_over(clock, &Wire::default(), topic)
    }

    /// Like [`PrivateBroker::target`], for a broker that needs TLS or credentials.
    pub fn target_over(&self, clock: &Arc<dyn Clock>, wire: &Wire, topic: &str) -> Result<Target> {
        let target = Target::find(clock, wire, &self.nameserver(), topic, true)?;
        Ok(Target { process: Some(self.process()), ..target })
    }
}

/// A slave of a [`PrivateBroker`], in its own process.
pub struct PrivateSlave {
    running: Running,
    address: SocketAddr,
}

impl PrivateSlave {
    /// Starts a slave with an empty store.
    pub fn start(ground: &Ground, master: &PrivateBroker) -> Result<PrivateSlave> {
        let folder = DataFolder::temporary(ground, "slave")?;
        let mut arguments = vec!["broker".to_owned(), "-n".to_owned(), master.nameserver()];
        arguments.extend(["--listen", ANY_PORT].map(str::to_owned));
        arguments.extend(["--data".to_owned(), folder.path.display().to_string()]);
        arguments.extend(["--broker-id", "1", "--set", "brokerName=broker-a"].map(str::to_owned));
        for setting in &ground.settings {
            arguments.extend(["--set".to_owned(), setting.clone()]);
        }
        let (running, startup) = Running::start(ground, folder, &arguments, "ready")?;
        Ok(PrivateSlave { running, address: startup.address("broker")? })
    }

    /// The slave's listen address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The process id.
    pub fn process(&self) -> u32 {
        self.running.child.id()
    }
}

/// A process that writes the bytes it receives to a file: the receiver of the plain TCP copy.
pub struct Sink {
    _running: Running,
    /// The sink's listen address.
    pub address: SocketAddr,
}

impl Sink {
    /// Starts a sink that expects `bytes` bytes on each connection.
    pub fn start(ground: &Ground, bytes: u64) -> Result<Sink> {
        let folder = DataFolder::temporary(ground, "copy")?;
        let file = folder.path.join("copy").display().to_string();
        let arguments = ["bench", "copy-sink", "--to", &file, "--bytes", &bytes.to_string()].map(str::to_owned);
        let (running, startup) = Running::start(ground, folder, &arguments, "copy ")?;
        Ok(Sink { _running: running, address: startup.address("copy")? })
    }
}

/// The ceiling probe in a process of its own.
pub struct Probe {
    running: Running,
    serve: SocketAddr,
    echo: SocketAddr,
}

impl Probe {
    /// Starts a probe with a log of `bytes` bytes.
    pub fn start(ground: &Ground, bytes: u64) -> Result<Probe> {
        let folder = DataFolder::temporary(ground, "probe")?;
        let log: &Path = &folder.path.join("log");
        let arguments = ["bench", "probe-server", "--log", &log.display().to_string(), "--bytes", &bytes.to_string()];
        let (running, startup) = Running::start(ground, folder, &arguments.map(str::to_owned), "probe ")?;
        Ok(Probe { running, serve: startup.address("probe")?, echo: startup.address("echo")? })
    }

    /// The target for the probe's port that serves sends and pulls.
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

    /// The target for the probe's port that only echoes.
    pub fn echo(&self, topic: &str) -> Target {
        Target { address: self.echo.to_string(), ..self.target(topic) }
    }
}
