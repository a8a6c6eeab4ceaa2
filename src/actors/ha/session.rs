//! A master's task for one slave: it streams the log as it grows, and passes the slave's acknowledgements to the
//! quorum. [`Link`] is the protocol's state machine.

use std::borrow::Cow;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use super::HaState;
use super::alarm::Alarm;
use crate::env::{Millis, Stream, isolate_connection, offload};
use crate::ha::Pulse;
use crate::ha::link::{Link, LinkError};
use crate::ha::replicas::SlaveId;
use crate::net::EntranceError;
use crate::proto::ha::member::{HELLO_LEN, Hello, MAGIC};
use crate::proto::standby::STANDBY_IDS_FROM;
use crate::proto::{PhysicalOffset, foreign};
use crate::store::StoreError;

/// Frames are batched for one socket write until they reach this size.
const GATHERED_BYTES: usize = 256 << 10;

/// Why a slave's session ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum End {
    #[error("the slave closed the connection")]
    Closed,
    /// The peer only connected and closed, as a TCP health check does.
    #[error("the peer closed the connection before it sent anything")]
    Unused,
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
    #[error("the slave expects a different epoch from this master's")]
    OtherEpoch,
    #[error("its task has panicked")]
    Panicked,
}

/// A connection to a slave.
pub(super) struct Session {
    /// Identifies the connection within this `HaMaster`.
    pub number: u64,
    pub stream: Box<dyn Stream>,
    pub peer: SocketAddr,
    pub ha: HaState,
    /// Set by the `HaMaster` to end the session.
    pub stopped: Arc<AtomicBool>,
    pub link: Link,
    /// How many acknowledgements the slave had sent when the last one was passed to the `Quorum`.
    pub reports: u64,
    /// Whether the record at the slave's start position was checked for corruption.
    pub looked: bool,
    /// The slave's identity, known from its first acknowledgement on.
    pub slave: Option<SlaveId>,
    /// Bytes for the slave, of which the first `written` are sent.
    pub out: Vec<u8>,
    pub written: usize,
    /// How often the `LogSignal`, which announces changes of the local log, had been notified at the last poll.
    pub seen: u64,
    /// The peer's first bytes, kept to recognize a client of another protocol.
    pub beginning: Vec<u8>,
    /// With automatic failover: buffers the first bytes until it is clear whether they are a [`Hello`].
    pub greeting: Option<Vec<u8>>,
    pub hello: Option<Hello>,
}

impl Session {
    /// Authenticates and serves the slave, and returns why the session ended.
    pub(super) async fn run(mut self) -> End {
        let admitted = isolate_connection(self.peer, Box::pin(self.ha.admit(self.stream))).await;
        self.stream = match admitted {
            Some(Ok(stream)) => stream,
            Some(Err(EntranceError::Io(error))) if error.kind() == io::ErrorKind::UnexpectedEof => return End::Unused,
            Some(Err(error)) => return error.into(),
            None => return End::Panicked,
        };
        // Behind a load balancer, the PROXY header gives the peer's real address.
        self.peer = self.stream.peer_addr().unwrap_or(self.peer);
        let served = isolate_connection(self.peer, Box::pin(self.serve())).await;
        let end = match served {
            Some(Ok(())) => End::Stopped,
            Some(Err(End::Closed)) if self.beginning.is_empty() => End::Unused,
            Some(Err(end)) => foreign::refusal(&self.beginning).map_or(end, End::Foreign),
            None => End::Panicked,
        };
        if let Some(slave) = self.slave {
            self.ha.quorum().closed(slave, self.number);
        }
        end
    }

    async fn serve(&mut self) -> Result<(), End> {
        let mut alarm = Alarm::default();
        let mut waited = false;
        while !self.stopped.load(Ordering::Acquire) {
            // A `MASTER` saves that it waits for slaves before one confirms a send, so that it still waits after a
            // power cut.
            let waits = self.ha.quorum().waits();
            if !std::mem::replace(&mut waited, waits) && waits {
                self.ha.save_needed().await;
                continue;
            }
            let now = self.now();
            self.link.on_tick(now, &self.ha)?;
            self.note_slave();
            // Close a connection that a newer one has replaced: its acknowledgements would never count again. DefaultHA
            // slaves send no id, so those of one host cannot be told apart, and are all served.
            if let Some(slave @ SlaveId::Broker(id)) = self.slave
                && !self.ha.quorum().is_current(slave, self.number)
            {
                return Err(End::Replaced { id });
            }
            self.gather(now).await?;
            alarm.set(&*self.ha.env().clock, now, self.link.wake_at());
            poll_fn(|cx| self.poll(cx, &mut alarm)).await?;
        }
        Ok(())
    }

    /// Fills the output buffer with the next frames, once the previous ones are written.
    async fn gather(&mut self, now: Millis) -> Result<(), End> {
        if self.written < self.out.len() {
            return Ok(());
        }
        self.out.clear();
        self.written = 0;
        if let Some(options) = self.ha.transfer() {
            self.link.set_limits(options.batch_max, options.bytes_per_second);
        }
        // A slave may be reconnecting because its next record is corrupt here. Checking that record starts its repair.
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
        // During the disk read, this broker may have become a slave of another master.
        if self.stopped.load(Ordering::Acquire) {
            return Err(End::Stopped);
        }
        Ok(())
    }

    /// Drives the socket. Ready when the output is written, bytes have arrived, the log has changed or the timer fires.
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
        // A change of the log matters only once the output buffer is written.
        if self.written == self.out.len() {
            ready |= self.ha.signal().poll_changed(&mut self.seen, cx).is_ready();
        }
        ready |= alarm.rings(cx);
        match ready {
            true => Poll::Ready(Ok(())),
            false => Poll::Pending,
        }
    }

    /// Strips the [`Hello`] that a slave with automatic failover sends first, and checks that it names this master's
    /// epoch. Returns the remaining bytes, which belong to the replication protocol.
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

    /// Passes the slave's latest acknowledgement to the quorum.
    fn note_slave(&mut self) {
        // Pass on only new acknowledgements. Updating the quorum wakes this session again, which would be a busy loop.
        let Some(acked) = self.link.acked().filter(|_| self.link.reports() != self.reports) else { return };
        self.reports = self.link.reports();
        // A standby is no replica of the group: it counts for nothing, and its reports wake nobody (INV-SB-1).
        if self.hello.is_some_and(|hello| hello.id >= STANDBY_IDS_FROM)
            && self.link.slave().is_some_and(|it| it.async_learner)
        {
            return;
        }
        let quorum = self.ha.quorum();
        let id = self.link.slave().map_or(SlaveId::Machine(self.peer.ip()), |slave| SlaveId::Broker(slave.broker_id));
        // Another DefaultHA slave on the same host may have replaced this one's entry, and then disconnected.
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
