//! A slave's connection to its master's HA port: it receives log bytes, passes them to the log writer, and acknowledges
//! them. [`Follower`] is the protocol's state machine.

use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::task::{Context, Poll};

use futures::future::{Either, select};

use super::FollowState;
use super::alarm::Alarm;
use super::damage::next_record;
use super::replica::{CONNECT_LIMIT, End, Following};
use crate::actors::log_writer::Change;
use crate::env::{Canary, Stream};
use crate::ha::Pulse;
use crate::ha::follower::{FollowError, Follower, GATHERED_BYTES, Protocol};
use crate::ha::part_buffer::PartBuffer;
use crate::proto::PhysicalOffset;
use crate::proto::ha::switch::{MasterHandshake, SlaveHandshake};
use crate::store::epoch::Epochs;
use crate::store::fetched::Fetched;
use crate::store::{FlushMode, ReplicateError, Split};

/// The size limit of an incomplete record or batch, or of a segment's end filler, that is buffered across frames.
pub(super) const RECORD_BYTES_MAX: usize = 32 << 20;
/// How long a slave waits for the first log bytes. An Apache master that has them sends them within this time.
const FIRST_BYTES_MS: u64 = 15_000;
/// The maximum size of one socket read.
const READ_BYTES: usize = 256 << 10;
/// A slave that is catching up acknowledges only once for this many bytes.
const CATCH_UP_REPORT_BYTES: u64 = 4 << 20;

/// How a part of the master's log compares with the slave's.
pub(super) enum Compared {
    Equal,
    Different,
    /// The master has deleted that part.
    Expired,
}

/// The connection to a master.
pub(super) struct MasterLink<'a> {
    task: &'a Following,
    stream: Box<dyn Stream>,
    follower: Follower,
    /// Bytes for the master, of which the first `written` are sent.
    out: Vec<u8>,
    written: usize,
    /// How often the `LogSignal`, which announces changes of the local log, had been notified at the last poll.
    seen: u64,
    /// Log bytes that were received but not yet appended.
    log: PartBuffer,
    /// Whether the last poll stopped reading at its size limit, so that the socket probably has more.
    more_waits: bool,
    /// The confirmed position that the master sent last.
    confirmed: u64,
    /// Where the epochs of the master's log end, in order, as of its handshake.
    epoch_ends: Vec<PhysicalOffset>,
    protocol: Protocol,
    alarm: Alarm,
}

impl<'a> MasterLink<'a> {
    /// Connects to the master with `protocol`. The acknowledgements of a `learner` do not count towards any send.
    pub(super) async fn open(task: &'a Following, protocol: Protocol, learner: bool) -> Result<MasterLink<'a>, End> {
        let env = task.ha.env();
        let connecting = pin!(task.ha.connect(&task.master.ha_address));
        let stopped = pin!(task.stopped());
        // A promotion waits for this task, and a master that is gone may never respond.
        let stream = match select(connecting, select(stopped, env.clock.sleep(CONNECT_LIMIT))).await {
            Either::Left((stream, _)) => stream?,
            Either::Right((Either::Left(_), _)) => return Err(End::Stopped),
            Either::Right(_) => return Err(io::Error::from(io::ErrorKind::TimedOut).into()),
        };
        let async_learner = learner || task.copies_before_adoption() || task.ha.standby().is_some();
        let slave = SlaveHandshake { sync_from_last_file: false, async_learner, broker_id: task.broker_id };
        let mut out = task.followed.map(|followed| followed.hello.encode()).unwrap_or_default();
        let mut follower = Follower::new(protocol, slave, task.now(), &mut out);
        if let Some(member) = task.ha.member().filter(|_| task.followed.is_some()) {
            // The slave's heartbeats only keep the connection alive, so they can be rarer than the master's.
            follower.set_pulse(Pulse { heartbeat_ms: 4 * member.beat_ms, ..Pulse::of_member(member.beat_ms) });
        }
        Ok(MasterLink {
            task,
            stream,
            follower,
            out,
            written: 0,
            seen: 0,
            log: Default::default(),
            more_waits: false,
            confirmed: Default::default(),
            epoch_ends: Vec::new(),
            protocol,
            alarm: Default::default(),
        })
    }

    /// Compares the master's log from position `at` with the bytes `own`. Nothing is appended.
    pub(super) async fn compare(mut self, at: u64, mut own: &[u8]) -> Result<Compared, End> {
        if self.protocol == Protocol::Switch {
            self.handshake().await?;
        }
        let task = self.task;
        let began = self.task.now();
        self.follower.begin(at, None, task.ha.store().segment_size(), began, &mut self.out);
        while !own.is_empty() {
            let taken = self.follower.take(&mut self.log)?;
            if taken.begins_at.is_some() {
                return Ok(Compared::Expired);
            }
            let (now, later) = own.split_at(own.len().min(self.log.len()));
            if !self.log.bytes().starts_with(now) {
                return Ok(Compared::Different);
            }
            self.log.drop_front(now.len());
            own = later;
            if task.is_stopped() || task.now().since(began) > FIRST_BYTES_MS {
                return Err(FollowError::Silent.into());
            }
            if !taken.news {
                self.turn().await?;
            }
        }
        Ok(Compared::Equal)
    }

    /// Downloads the master's log below `end` into `fetched`, and returns the number of bytes. Nothing is appended.
    pub(super) async fn fetch_before(mut self, end: u64, fetched: &Fetched) -> Result<u64, End> {
        let task = self.task;
        self.follower.begin(0, None, task.ha.store().segment_size(), task.now(), &mut self.out);
        let mut at = 0;
        let mut written = 0;
        loop {
            let taken = self.follower.take(&mut self.log)?;
            at = taken.begins_at.unwrap_or(at);
            let len = end.saturating_sub(at).min(self.log.len() as u64);
            if len > 0 {
                fetched.write(at, self.log.bytes()[..len as usize].to_vec()).await.map_err(End::Fetched)?;
                self.log.drop_front(len as usize);
                at += len;
                written += len;
            }
            if at >= end {
                return Ok(written);
            }
            if task.is_stopped() {
                return Err(End::Stopped);
            }
            if !taken.news {
                self.turn().await?;
            }
        }
    }

    /// Waits for the master's handshake, which carries its epochs and the end of its log.
    pub(super) async fn handshake(&mut self) -> Result<MasterHandshake, End> {
        loop {
            if let Some(handshake) = self.follower.handshake()? {
                self.epoch_ends = handshake.epochs.iter().map(|epoch| epoch.start).chain([handshake.end]).collect();
                return Ok(handshake);
            }
            self.turn().await?;
            if self.task.is_stopped() {
                return Err(End::Stopped);
            }
        }
    }

    /// Replicates until the task is stopped or the connection fails. Unless `may_be_silent`, it also fails if this log
    /// is still empty after [`FIRST_BYTES_MS`].
    pub(super) async fn follow(&mut self, may_be_silent: bool) -> Result<(), End> {
        self.wait_for_sync().await?;
        let task = self.task;
        let now = self.task.now();
        let store = task.ha.store();
        let mut end = store.end().0;
        if end == 0 && self.protocol == Protocol::Plain {
            // Asked for position 0, an Apache master starts at its newest segment. So ask for 1, and supply the first
            // byte here: it is the high byte of a record's size, and always 0.
            self.log.extend(&[0]);
            end = 1;
        }
        let segment_size = store.segment_size();
        self.follower.begin(end, task.ha.epochs().last(), segment_size, now, &mut self.out);
        task.publish_state(FollowState::Following);
        let mut reported = end;
        while !task.is_stopped() {
            self.append().await?;
            let waits_for_first = store.end() == store.min() && !may_be_silent;
            if waits_for_first && task.now().since(now) > FIRST_BYTES_MS {
                return Err(End::Refused(
                    "the master sends nothing from the beginning of its log: it is empty, or its oldest files have \
                     expired; in that case copy its `commitlog` folder to this slave while both are stopped"
                        .to_owned(),
                ));
            }
            let held = match store.flush_mode() {
                FlushMode::Sync if !task.ha.env().canary(Canary::SlaveReportsUnsynced) => store.flushed(),
                FlushMode::Sync => store.end(),
                FlushMode::Async => store.end(),
            };
            // Acknowledge less often while catching up. An acknowledgement is as much work for both sides as
            // transferring 30 KB of log, and no send waits for bytes below the confirmed position.
            let catches_up = held.0 < self.confirmed && self.more_waits;
            if !catches_up || held.0 >= reported + CATCH_UP_REPORT_BYTES {
                self.follower.on_held(held.0, task.now(), &mut self.out);
                reported = held.0;
            }
            self.turn().await?;
        }
        Ok(())
    }

    /// Under SYNC_FLUSH, waits for the fsync of what an earlier connection has appended. The slave's first report is
    /// the end of its log, and the master takes that as an acknowledgement.
    async fn wait_for_sync(&mut self) -> Result<(), End> {
        let task = self.task;
        let store = self.task.ha.store();
        let waits = store.flush_mode() == FlushMode::Sync && !task.ha.env().canary(Canary::SlaveBeginsUnsynced);
        while waits && store.flushed() < store.end() {
            if task.is_stopped() {
                return Err(End::Stopped);
            }
            self.turn().await?;
        }
        Ok(())
    }

    /// Appends the complete records that were received, and applies the master's epochs and confirmed position.
    async fn append(&mut self) -> Result<(), End> {
        let task = self.task;
        loop {
            let taken = self.follower.take(&mut self.log)?;
            if !taken.news {
                return Ok(());
            }
            if let Some(base) = taken.begins_at {
                if let Some(standby) = task.ha.standby() {
                    standby
                        .check_not_outrun(task.ha.store(), base..taken.confirmed.unwrap_or(base))
                        .map_err(End::Refused)?;
                }
                task.operate(Change::BeginAnew(PhysicalOffset(base))).await?;
            }
            if let Some(epoch) = taken.epoch {
                // Save the epoch before its first byte, or a crash would leave that byte in the wrong epoch.
                let mut epochs = Epochs::clone(&task.ha.epochs());
                epochs.cut(epoch.start);
                epochs.push(epoch);
                task.ha.save_epochs(epochs).await?;
            }
            let confirmed = taken.confirmed.map(PhysicalOffset);
            if let Some(confirmed) = confirmed {
                task.ha.set_master_confirmed(confirmed.0);
                self.confirmed = confirmed.0;
            }
            if task.is_stopped() {
                return Err(End::Stopped);
            }
            match self.replicate(confirmed, self.split()).await {
                Err(End::Replicate(ReplicateError::Damaged { at: corrupt_at, what })) => {
                    let of_same_batch = (corrupt_at.0 - task.ha.store().end().0) as usize;
                    let lasts = task.corruption.lasts(corrupt_at, &self.log.bytes()[of_same_batch..], task.now());
                    if !lasts || task.ha.env().canary(Canary::SlaveStopsAtDamage) {
                        return Err(ReplicateError::Damaged { at: corrupt_at, what }.into());
                    }
                    // Append the records of the batch that precede the corrupt one.
                    match self.replicate(confirmed, Split::At(corrupt_at)).await {
                        Err(End::Replicate(ReplicateError::Damaged { .. })) => {}
                        result => result?,
                    }
                    self.copy_corrupt(corrupt_at).await?;
                }
                result => result?,
            }
            if self.log.len() > RECORD_BYTES_MAX {
                return Err(End::TooLarge);
            }
        }
    }

    /// Passes the received bytes to the log writer, and keeps those that it has not appended.
    async fn replicate(&mut self, confirmed: Option<PhysicalOffset>, split: Split) -> Result<(), End> {
        let store = self.task.ha.store();
        let at = store.end();
        let bytes = std::mem::take(&mut self.log);
        let replicated = self.task.writer.replicate(at, bytes, confirmed, split).await.ok_or(End::Stopped)?;
        self.log = replicated.rest;
        if matches!(replicated.result, Err(ReplicateError::Damaged { .. })) {
            self.log.drop_front((store.end().0 - at.0) as usize);
        }
        Ok(replicated.result?)
    }

    /// Where the received bytes may be appended although their last batch is incomplete.
    ///
    /// A broker that does not know seals may have become the master with half a batch. That half ends an epoch, or the
    /// master's log, and the master waits for this slave to acknowledge it. An Apache master names neither position.
    fn split(&self) -> Split {
        if self.protocol == Protocol::Plain || self.log.len() > RECORD_BYTES_MAX {
            return Split::Anywhere;
        }
        let own_end = self.task.ha.store().end();
        self.epoch_ends.iter().find(|end| **end > own_end).map_or(Split::Nowhere, |end| Split::At(*end))
    }

    /// Appends the master's corrupt bytes from `at` up to the next valid record. Does nothing until that has arrived.
    async fn copy_corrupt(&mut self, at: PhysicalOffset) -> Result<(), End> {
        let segment_size = self.task.ha.store().segment_size();
        let in_file = segment_size - at.0 % segment_size;
        let Some(len) = next_record(self.log.bytes(), at.0, in_file) else { return Ok(()) };
        tracing::error!(
            position = at.0,
            bytes = len,
            "the master's log is corrupt and was not repaired: this slave has copied the corrupt bytes, and \
             their messages are lost"
        );
        let bytes = self.log.bytes()[..len].to_vec();
        self.log.drop_front(len);
        self.task.operate(Change::TakeDamaged { at, bytes }).await
    }

    /// Writes pending output, and waits for bytes from the master, a change of the local log, or the timer.
    async fn turn(&mut self) -> Result<(), End> {
        let now = self.task.now();
        self.follower.on_tick(now, &mut self.out)?;
        self.alarm.set(&*self.task.ha.env().clock, now, self.follower.wake_at());
        poll_fn(|cx| self.poll(cx)).await
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), End>> {
        while self.written < self.out.len() {
            match self.stream.poll_write(cx, &self.out[self.written..]) {
                Poll::Ready(Ok(0)) => return Poll::Ready(Err(End::Closed)),
                Poll::Ready(Ok(written)) => self.written += written,
                Poll::Ready(Err(error)) => return Poll::Ready(Err(error.into())),
                Poll::Pending => break,
            }
        }
        if self.written == self.out.len() {
            self.out.clear();
            self.written = 0;
        }
        let mut came = 0;
        // Read all that is available before appending: each append is a round trip to the log writer.
        while came < GATHERED_BYTES {
            match self.stream.poll_read(cx, self.follower.room(&mut self.log, READ_BYTES)) {
                Poll::Ready(Ok(read @ 1..)) => {
                    if let Err(error) = self.follower.on_read(read, &mut self.log, self.task.now()) {
                        return Poll::Ready(Err(error.into()));
                    }
                    came += read;
                }
                // Handle the received bytes first. The next read reports a closed connection again.
                _ if came > 0 => break,
                Poll::Ready(Ok(_)) => return Poll::Ready(Err(End::Closed)),
                Poll::Ready(Err(error)) => return Poll::Ready(Err(error.into())),
                Poll::Pending => break,
            }
        }
        self.more_waits = came >= GATHERED_BYTES;
        let mut ready = came > 0;
        if ready {
            self.task.ha.set_heard_master(Some(self.task.now()));
        }
        // Wake up after an fsync, to acknowledge the new position.
        ready |= self.task.ha.signal().poll_changed(&mut self.seen, cx).is_ready();
        ready |= self.alarm.rings(cx);
        match ready {
            true => Poll::Ready(Ok(())),
            false => Poll::Pending,
        }
    }
}
