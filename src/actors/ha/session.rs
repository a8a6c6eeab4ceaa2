//! A task per slave: it sends the log as it grows and takes the slave's reports.

use std::borrow::Cow;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;
use std::task::{Context, Poll};

use super::alarm::Alarm;
use super::HaState;
use crate::env::{offload, Millis, Stream};
use crate::ha::link::{Link, LinkError};
use crate::ha::replicas::SlaveId;
use crate::ha::Pulse;
use crate::net::EntranceError;
use crate::proto::ha::member::{Hello, HELLO_LEN, MAGIC};
use crate::proto::{foreign, PhysicalOffset};
use crate::store::StoreError;

/// What is gathered for one write to the socket.
const GATHERED_BYTES: usize = 256 << 10;

/// Why a slave's session ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum End {
    #[error("the slave closed the connection")]
    Closed,
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Link(#[from] LinkError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Entrance(#[from] EntranceError),
    #[error("{0}")]
    Foreign(&'static str),
    #[error("position {at} is not in the log any more")]
    Expired { at: u64 },
    #[error("this broker serves no slaves any more")]
    Stopped,
    #[error("another connection claims to be slave {id}: it has reconnected, or two slaves have that brokerId")]
    Replaced { id: u64 },
    #[error("the slave was told of another epoch than this master's")]
    OtherEpoch,
}

/// A connection to a slave.
pub(super) struct Session {
    /// Names it among all connections.
    pub number: u64,
    pub stream: Box<dyn Stream>,
    pub peer: SocketAddr,
    pub ha: HaState,
    /// Set when no slave is to be served any more.
    pub stopped: Arc<AtomicBool>,
    pub link: Link,
    /// Reports that were looked at.
    pub reports: u64,
    /// The record at which it begins was looked at.
    pub looked: bool,
    /// Who it is, once it is known to be a slave.
    pub slave: Option<SlaveId>,
    pub out: Vec<u8>,
    pub written: usize,
    pub seen: u64,
    /// The first bytes that the peer sent.
    pub beginning: Vec<u8>,
    /// With failover: what has come, until it is known whether a [`Hello`] leads it.
    pub greeting: Option<Vec<u8>>,
    pub hello: Option<Hello>,
}

impl Session {
    /// Serves the slave until something ends it.
    pub(super) async fn run(mut self) -> End {
        self.stream = match self.ha.admit(self.stream).await {
            Ok(stream) => stream,
            Err(error) => return error.into(),
        };
        // Behind a load balancer it differs from the socket's.
        self.peer = self.stream.peer_addr().unwrap_or(self.peer);
        let end = match self.serve().await {
            Ok(()) => End::Stopped,
            Err(end) => foreign::refusal(&self.beginning).map_or(end, End::Foreign),
        };
        if let Some(slave) = self.slave {
            self.ha.quorum().closed(slave, self.number);
        }
        end
    }

    async fn serve(&mut self) -> Result<(), End> {
        let mut alarm = Alarm::default();
        while !self.stopped.load(Ordering::Acquire) {
            let now = self.now();
            self.link.on_tick(now, &self.ha)?;
            self.note_slave();
            // Left open it would never count again. Plain slaves of one machine cannot be told apart, and are all served.
            if let Some(slave @ SlaveId::Broker(id)) = self.slave {
                if !self.ha.quorum().is_current(slave, self.number) {
                    return Err(End::Replaced { id });
                }
            }
            self.gather(now).await?;
            alarm.set(&*self.ha.env().clock, now, self.link.wake_at());
            poll_fn(|cx| self.poll(cx, &mut alarm)).await?;
        }
        Ok(())
    }

    /// Has the next parts of the log ready to be written.
    async fn gather(&mut self, now: Millis) -> Result<(), End> {
        if self.written < self.out.len() {
            return Ok(());
        }
        self.out.clear();
        self.written = 0;
        if let Some(options) = self.ha.transfer() {
            self.link.set_limits(options.batch_max, options.bytes_per_second);
        }
        // One that comes again and again cannot take what is there.
        if let Some(begins) = self.link.begins_at().filter(|_| !std::mem::replace(&mut self.looked, true)) {
            let store = Arc::clone(self.ha.store());
            offload(&*self.ha.env().disk, async move { store.look_at(PhysicalOffset(begins)) }).await;
        }
        let epochs = self.ha.epochs();
        while self.out.len() < GATHERED_BYTES {
            let Some(batch) = self.link.next(now, &self.ha, &epochs, &mut self.out)? else { break };
            let at = PhysicalOffset(batch.at);
            if batch.len > 0 && !self.ha.store().fetch(at, batch.len as usize, &mut self.out).await? {
                return Err(End::Expired { at: batch.at });
            }
        }
        // While it waited for the disk, this broker may have begun to follow another log.
        if self.stopped.load(Ordering::Acquire) {
            return Err(End::Stopped);
        }
        Ok(())
    }

    /// Writes, reads, and looks for news; ready if there was any of it.
    fn poll(&mut self, cx: &mut Context<'_>, alarm: &mut Alarm) -> Poll<Result<(), End>> {
        let mut ready = false;
        while self.written < self.out.len() {
            match self.stream.poll_write(cx, &self.out[self.written..]) {
                Poll::Ready(Ok(0)) => return Poll::Ready(Err(End::Closed)),
                Poll::Ready(Ok(written)) => self.written += written,
                Poll::Ready(Err(error)) => return Poll::Ready(Err(error.into())),
                Poll::Pending => break,
            }
            ready = self.written == self.out.len();
        }
        let mut bytes = [0; 1024];
        match self.stream.poll_read(cx, &mut bytes) {
            Poll::Ready(Ok(0)) => return Poll::Ready(Err(End::Closed)),
            Poll::Ready(Ok(read)) => {
                let lacks = foreign::BEGINNING_LEN - self.beginning.len();
                self.beginning.extend_from_slice(&bytes[..lacks.min(read)]);
                let now = self.now();
                let epochs = self.ha.epochs();
                let mut answer = Vec::new();
                let bytes = match self.greet(&bytes[..read]) {
                    Ok(bytes) => bytes,
                    Err(end) => return Poll::Ready(Err(end)),
                };
                if let Err(error) = self.link.on_bytes(&bytes, now, &self.ha, &epochs, &mut answer) {
                    return Poll::Ready(Err(error.into()));
                }
                self.out.extend_from_slice(&answer);
                ready = true;
            }
            Poll::Ready(Err(error)) => return Poll::Ready(Err(error.into())),
            Poll::Pending => {}
        }
        // With something left to write, what is new can wait.
        if self.written == self.out.len() {
            ready |= self.ha.signal().poll_changed(&mut self.seen, cx).is_ready();
        }
        ready |= alarm.rings(cx);
        match ready {
            true => Poll::Ready(Ok(())),
            false => Poll::Pending,
        }
    }

    /// Takes a member's [`Hello`] off the first bytes. The rest is for the link.
    fn greet<'a>(&mut self, bytes: &'a [u8]) -> Result<Cow<'a, [u8]>, End> {
        let Some(mut greeting) = self.greeting.take() else { return Ok(bytes.into()) };
        greeting.extend_from_slice(bytes);
        if greeting.len() < HELLO_LEN && greeting.iter().zip(MAGIC).all(|(byte, magic)| *byte == magic) {
            self.greeting = Some(greeting);
            return Ok(Cow::default());
        }
        self.hello = Hello::decode(&greeting);
        if let (Some(hello), Some(member)) = (self.hello, self.ha.member()) {
            if self.ha.quorum().counted().is_none_or(|(epoch, _)| epoch != hello.epoch) {
                return Err(End::OtherEpoch);
            }
            self.link.set_pulse(Pulse::of_member(member.beat_ms));
            greeting.drain(..HELLO_LEN);
        }
        Ok(greeting.into())
    }

    /// Tells what the slave has said.
    fn note_slave(&mut self) {
        // Only its own word is news: what is told here wakes this session in turn.
        let Some(acked) = self.link.acked().filter(|_| self.link.reports() != self.reports) else { return };
        self.reports = self.link.reports();
        let quorum = self.ha.quorum();
        let id = self.link.slave().map_or(SlaveId::Machine(self.peer.ip()), |slave| SlaveId::Broker(slave.broker_id));
        // Another plain slave of this machine may have taken this one's place, and left.
        if self.slave.replace(id).is_none() || matches!(id, SlaveId::Machine(_)) && !quorum.knows(id) {
            let counts = self.link.slave().is_none_or(|slave| !slave.async_learner);
            tracing::info!(peer = %self.peer, slave = ?id, acked, "a slave started replicating");
            quorum.connected(id, self.number, self.peer.to_string(), counts);
        }
        if let Some(hello) = self.hello.filter(|_| self.link.slave().is_some_and(|slave| !slave.async_learner)) {
            quorum.member_acked(&hello, self.number, acked);
        }
        quorum.acked(id, self.number, acked);
    }

    fn now(&self) -> Millis {
        self.ha.env().clock.monotonic_ms()
    }
}
