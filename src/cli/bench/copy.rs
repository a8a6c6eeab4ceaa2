//! The baseline for replication: a plain copy of a file over TCP, from one process to another.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use clap::Args;

use crate::cli::support::output::say;
use crate::env::real::poll::{Acceptor, Poller, Socket};
use crate::env::{Clock, Disk, File, OpenMode, real};

/// The size of one read or write, the same as in replication.
const PIECE: usize = 256 << 10;
/// The timeout of a connection attempt, and of each wait for the socket.
const LIMIT: Duration = Duration::from_secs(10);

/// Arguments of the hidden `metaq bench copy-sink`.
#[derive(Debug, Args)]
pub struct SinkArgs {
    /// The file
    #[arg(long)]
    pub to: PathBuf,
    /// How many bytes come
    #[arg(long)]
    pub bytes: u64,
}

/// Runs the sink. For each connection, writes the received bytes to the file, and responds with one byte when all are
/// written.
pub fn serve(args: &SinkArgs) -> Result<std::convert::Infallible> {
    let disk = real::env().disk;
    let mut acceptor = Acceptor::listen(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))?;
    say!("copy {}", acceptor.local_addr()?);
    loop {
        let mut poller = Poller::new()?;
        poller.watch_acceptor(&acceptor, 0)?;
        let mut socket = loop {
            poller.wait(None, &mut Vec::new())?;
            if let Some(socket) = acceptor.accept()? {
                break socket;
            }
        };
        // A new file for each copy, so that the sink writes to new pages, as a new slave does.
        let file = disk.open(&args.to, OpenMode::Truncate)?;
        take(&mut socket, &*file, args.bytes)?;
        drop(file);
        disk.remove_file(&args.to)?;
    }
}

fn take(socket: &mut Socket, file: &dyn File, bytes: u64) -> Result<()> {
    let mut poller = Poller::new()?;
    poller.watch(socket, 0)?;
    let mut buffer = vec![0; PIECE];
    let mut at = 0;
    let mut tokens = Vec::new();
    while at < bytes {
        match socket.read(&mut buffer)? {
            Some(0) => return Ok(()),
            Some(read) => {
                file.write_at(at, &buffer[..read])?;
                at += read as u64;
            }
            None => poller.wait(None, &mut tokens)?,
        }
    }
    while socket.write(&[1])?.is_none() {
        poller.wait(None, &mut tokens)?;
    }
    Ok(())
}

/// Files whose bytes are copied, one after the other.
pub struct Source {
    disk: Arc<dyn Disk>,
    clock: Arc<dyn Clock>,
    files: Vec<PathBuf>,
}

impl Source {
    /// Uses the files of `folder`, in the order of their names.
    ///
    /// # Errors
    /// If the folder cannot be read.
    pub fn folder(disk: &Arc<dyn Disk>, clock: &Arc<dyn Clock>, folder: PathBuf) -> Result<Source> {
        let entries = disk.read_dir(&folder).with_context(|| format!("cannot read {}", folder.display()))?;
        let files = entries.into_iter().map(|entry| folder.join(entry.name)).collect();
        Ok(Source { disk: Arc::clone(disk), clock: Arc::clone(clock), files })
    }

    /// Loads the first `bytes` bytes of the files into the page cache. It reads them twice, so that the kernel keeps
    /// them.
    ///
    /// # Errors
    /// If the files cannot be read.
    pub fn warm(&self, bytes: u64) -> Result<()> {
        for _ in 0..2 {
            self.read(bytes, |_| Ok(()))?;
        }
        Ok(())
    }

    fn read(&self, mut left: u64, mut take: impl FnMut(&[u8]) -> Result<()>) -> Result<()> {
        let mut buffer = vec![0; PIECE];
        for path in &self.files {
            let file = self.disk.open(path, OpenMode::Read)?;
            let mut at = 0;
            while let read @ 1.. = file.read_at(at, &mut buffer[..left.min(PIECE as u64) as usize])? {
                take(&buffer[..read])?;
                at += read as u64;
                left -= read as u64;
            }
        }
        if left > 0 {
            bail!("the log ended {left} bytes early");
        }
        Ok(())
    }

    /// Sends the first `bytes` bytes of the files to a sink, and returns the time until the sink had written them all.
    ///
    /// # Errors
    /// If the sink goes away, or hangs.
    pub fn copy(&self, to: SocketAddr, bytes: u64) -> Result<Duration> {
        let mut socket = Socket::connect(to, LIMIT)?;
        let mut poller = Poller::new()?;
        poller.watch(&socket, 0)?;
        let began = self.clock.monotonic();
        self.read(bytes, |mut piece| {
            while !piece.is_empty() {
                match socket.write(piece)? {
                    Some(written) => piece = &piece[written..],
                    None => self.wait_for_sink(&mut poller)?,
                }
            }
            Ok(())
        })?;
        let mut done = [0];
        loop {
            match socket.read(&mut done)? {
                Some(0) => bail!("the sink closed the connection"),
                Some(_) => return Ok(self.clock.monotonic() - began),
                None => self.wait_for_sink(&mut poller)?,
            }
        }
    }

    fn wait_for_sink(&self, poller: &mut Poller) -> Result<()> {
        let began = self.clock.monotonic();
        poller.wait(Some(LIMIT), &mut Vec::new())?;
        if self.clock.monotonic() - began >= LIMIT {
            bail!("the sink did not respond for {} s", LIMIT.as_secs());
        }
        Ok(())
    }
}
