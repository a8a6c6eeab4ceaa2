//! Records the events of producers and consumers in a history file, for `metaq audit`.
//!
//! Up to [`GATHERED_MAX`] events are buffered. They are written every 100 ms, when the buffer is full, and before each
//! offset commit. So no broker knows of progress that the history lacks.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use super::error::Error;
use super::message::{Message, Received};
use super::producer::{SendError, Sent};
use super::{Client, MessageQueue};
use crate::audit::file::{Block, Consumer, Entry, FILE_LEN_MAX, Zero, encode};
use crate::audit::history::{Event, Place, Queue};
use crate::audit::mark::{FOREIGN, Fingerprint, PROPERTY, number};
use crate::env::{Env, File, OpenMode, ambient, internal, spawn};
use crate::proto::message::{DelayLevels, delay_levels, properties};

/// The most events that are buffered before a write.
const GATHERED_MAX: usize = 16 * 1024;
/// How often buffered events are written.
const PERIOD: Duration = Duration::from_millis(100);

/// A history file of this process. Cheap to clone; one serves any number of clients.
///
/// Each recorded send adds a property (`metaqAudit`) with the message's number and a fingerprint of its body. A
/// consumed message without it is recorded by its queue and offset.
///
/// ```
/// # use metaq::client::{Message, Recorder};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(cluster.nameserver())?;
/// let history = data.path().join("orders.history");
/// let recorder = Recorder::create(&history)?;
/// client.record(&recorder)?;
/// client.producer("order-service").start()?.send(Message::new("Orders", "a book")).await?;
/// recorder.close()?;
/// # assert!(std::fs::metadata(&history)?.len() > 0);
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Recorder {
    inner: Arc<Inner>,
}

impl fmt::Debug for Recorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Recorder").field("path", &self.inner.path).finish_non_exhaustive()
    }
}

struct Inner {
    env: Env,
    /// Identifies this history, and is part of its message numbers. Never 0, which means no recorder.
    id: u32,
    name: String,
    path: PathBuf,
    gathered: Mutex<Gathered>,
    /// Locked during a write, so that blocks reach the file in order.
    file: Mutex<Output>,
}

#[derive(Default)]
struct Gathered {
    entries: Vec<Entry>,
    zero: Zero,
    messages: u32,
    closed: bool,
}

struct Output {
    file: Arc<dyn File>,
    len: u64,
    /// The write error that ended the recording.
    failed: Option<String>,
}

impl Client {
    /// Records everything that this client's producers and consumers do from now on. Call it once, before they start.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the client already has a recorder.
    pub fn record(&self, recorder: &Recorder) -> Result<(), Error> {
        let set = self.shared.recorder.set(recorder.clone());
        set.map_err(|_| Error::Invalid("the client already has a recorder".into()))
    }
}

impl Recorder {
    /// Creates a history file. It must not exist; by convention its name ends in `.history`.
    ///
    /// # Errors
    /// [`Error::File`] if it cannot be created.
    pub fn create(path: impl AsRef<Path>) -> Result<Recorder, Error> {
        Recorder::create_in(&ambient(), path.as_ref())
    }

    pub(crate) fn create_in(env: &Env, path: &Path) -> Result<Recorder, Error> {
        let path = path.to_owned();
        let made = env.disk.open(&path, OpenMode::CreateNew);
        let file = made.map_err(|error| Error::File(format!("cannot create history {}: {error}", path.display())))?;
        let id = env.rng.next_u64() as u32 | 1;
        let name = path.file_stem().map_or_else(String::new, |stem| stem.to_string_lossy().into_owned());
        let mut output = Output { file, len: 0, failed: None };
        // Write an empty block, so that the file is a valid history even without events.
        let first = Block { recorder: id, name: name.clone(), zero_us: 0, entries: Vec::new() };
        output.write(&first).map_err(|error| Error::File(format!("history {}: {error}", path.display())))?;
        let inner =
            Arc::new(Inner { env: env.clone(), id, name, path, gathered: Mutex::default(), file: Mutex::new(output) });
        spawn(flush_periodically(Arc::downgrade(&inner), env.clone()));
        Ok(Recorder { inner })
    }

    internal! {
        /// Records an event from outside this library's producers and consumers.
        pub fn add(&self, event: Event) {
            self.add_all([event]);
        }
    }

    /// Records a message found by the final read of a queue.
    pub fn found(&self, message: &Received) {
        self.add(found_event(message));
    }

    /// Records that all stored messages of a topic were passed to [`Recorder::found`].
    pub fn read(&self, topic: &str) {
        self.gather(|at_us| [Entry::Read(at_us, topic.into())]);
    }

    /// Writes the buffered events.
    ///
    /// # Errors
    /// [`Error::File`] if the write fails. The history ends there, and the audit reports it as incomplete.
    pub fn flush(&self) -> Result<(), Error> {
        self.inner.flush()
    }

    /// Marks the history as complete. Later events are not recorded.
    ///
    /// # Errors
    /// As [`Recorder::flush`].
    pub fn close(&self) -> Result<(), Error> {
        {
            let mut gathered = self.inner.gathered();
            if !gathered.closed {
                gathered.entries.push(Entry::End);
                gathered.closed = true;
            }
        }
        self.inner.flush()
    }

    pub(super) fn add_entry(&self, entry: Entry) {
        self.gather(|_| [entry]);
    }

    fn add_all(&self, events: impl IntoIterator<Item = Event>) {
        self.gather(|at_us| events.into_iter().map(move |event| Entry::Event(at_us, event)));
    }

    /// Buffers the entries that `entries` builds from the current monotonic time in microseconds. Flushes a full
    /// buffer.
    fn gather<I: IntoIterator<Item = Entry>>(&self, entries: impl FnOnce(u64) -> I) {
        let full = {
            let mut gathered = self.inner.gathered();
            if gathered.closed {
                return;
            }
            // Read the clock under the lock, so that the entries are in the order of their timestamps.
            let clock = &self.inner.env.clock;
            let wall = clock.now().0;
            let monotonic = clock.monotonic().as_micros() as u64;
            gathered.zero.look(wall, monotonic);
            gathered.entries.extend(entries(monotonic));
            gathered.entries.len() >= GATHERED_MAX
        };
        if full {
            // The error is kept, and `close` returns it.
            let _ = self.inner.flush();
        }
    }

    /// Records the start of a send, and adds the audit property to each message.
    pub(super) fn sending(&self, messages: &mut [Message]) -> Sending {
        let first = {
            let mut gathered = self.inner.gathered();
            let first = gathered.messages;
            gathered.messages = first.wrapping_add(messages.len() as u32);
            first
        };
        let mut in_flight = Vec::with_capacity(messages.len());
        for (message, count) in messages.iter_mut().zip(0..) {
            let number = number(self.inner.id, first.wrapping_add(count));
            let fingerprint = Fingerprint::new(number, &message.body).encode();
            message.properties.insert(PROPERTY.to_owned(), fingerprint);
            in_flight.push((number, Promise::of(message)));
        }
        self.add_all(in_flight.iter().map(|(number, _)| Event::Sending(*number)));
        let has_chosen_id = messages.iter().any(|message| message.id.is_some());
        Sending { recorder: self.clone(), messages: in_flight, has_chosen_id }
    }

    /// Records that a listener of `group` has consumed these messages, or that a poll has returned them.
    pub(super) fn consumed<'a>(&self, group: &str, messages: impl IntoIterator<Item = &'a Arc<Received>>) {
        let group: Arc<str> = group.into();
        let events = messages.into_iter().flat_map(|message| {
            let got = Event::Consumed(group.clone(), number_of(message), place_of(message));
            std::iter::once(got).chain(damage(message).map(|what| {
                tracing::error!(message = message.message_id(), what, "received a corrupt message");
                Event::Damaged(group.clone(), queue_of(&message.queue), what)
            }))
        });
        // Collect the events before taking the lock, because checking the bodies takes time.
        self.add_all(events.collect::<Vec<_>>());
    }

    pub(super) fn handing_back(&self, group: &str, message: &Received) {
        self.add(Event::HandingBack(group.into(), number_of(message)));
    }

    /// Records a successful send-back. With `is_dead_lettered`, the message will not be redelivered.
    pub(super) fn handed_back(&self, group: &str, message: &Received, is_dead_lettered: bool) {
        let event = if is_dead_lettered { Event::GivenUp } else { Event::HandedBack };
        self.add(event(group.into(), number_of(message)));
    }

    pub(super) fn began(&self, group: &str, queue: &MessageQueue, offset: i64) {
        self.add(Event::Began(group.into(), (queue_of(queue), offset.max(0) as u64)));
    }

    /// Records the committed offset that a broker reported for a group in a queue.
    pub(super) fn fetched_offset(&self, group: &str, queue: &MessageQueue, offset: Option<i64>) {
        let offset = offset.and_then(|offset| u64::try_from(offset).ok());
        self.add(Event::Offset(group.into(), queue_of(queue), offset));
    }

    /// Records the start of a commit, and flushes: all earlier events must be in the file before the broker has the
    /// offset.
    pub(super) fn committing(&self, group: &str, queue: &MessageQueue, offset: i64) {
        self.add(Event::Committing(group.into(), (queue_of(queue), offset.max(0) as u64)));
        let _ = self.inner.flush();
    }

    pub(super) fn committed(&self, group: &str, queue: &MessageQueue, offset: i64) {
        self.add(Event::Committed(group.into(), (queue_of(queue), offset.max(0) as u64)));
    }

    pub(super) fn consumer(&self, consumer: Consumer) {
        self.add_entry(Entry::Consumer(consumer));
    }
}

impl Inner {
    fn gathered(&self) -> MutexGuard<'_, Gathered> {
        self.gathered.lock()
    }

    fn flush(&self) -> Result<(), Error> {
        let mut output = self.file.lock();
        let (entries, zero) = {
            let mut gathered = self.gathered();
            (std::mem::take(&mut gathered.entries), gathered.zero)
        };
        if output.failed.is_none() && !entries.is_empty() {
            let block = Block { recorder: self.id, name: self.name.clone(), zero_us: zero.at_us(), entries };
            if let Err(error) = output.write(&block) {
                tracing::error!(path = %self.path.display(), error, "cannot write the history; recording stops");
                output.failed = Some(error);
            }
        }
        match &output.failed {
            None => Ok(()),
            Some(error) => Err(Error::File(format!("history {} is incomplete: {error}", self.path.display()))),
        }
    }
}

impl Output {
    fn write(&mut self, block: &Block) -> Result<(), String> {
        let bytes = encode(block).map_err(|error| error.to_string())?;
        if self.len + bytes.len() as u64 > FILE_LEN_MAX {
            return Err(format!("it reached the limit of {FILE_LEN_MAX} bytes"));
        }
        self.file.write_at(self.len, &bytes).map_err(|error| error.to_string())?;
        self.len += bytes.len() as u64;
        Ok(())
    }
}

async fn flush_periodically(inner: Weak<Inner>, env: Env) {
    loop {
        env.clock.sleep(PERIOD).await;
        let Some(inner) = inner.upgrade() else { return };
        let _ = inner.flush();
        if inner.gathered().closed {
            return;
        }
    }
}

impl Drop for Inner {
    /// Writes the buffered events. Without `close`, the history has no end marker.
    fn drop(&mut self) {
        let _ = self.flush();
    }
}

/// What a successful response to a send guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Promise {
    /// The message is stored at the queue and offset in the response.
    Stored,
    /// The message will be delivered after this delay.
    Later(Duration),
    /// Nothing that the audit can check.
    Nothing,
}

impl Promise {
    fn of(message: &Message) -> Promise {
        let property = |name: &str| message.properties.get(name).map(String::as_str);
        let moves = |name: &&String| name.starts_with("TIMER_") || *name == properties::TRANSACTION_PREPARED;
        if property(properties::WAIT).is_some_and(properties::is_false)
            || message.properties.keys().any(|name| moves(&name))
        {
            return Promise::Nothing;
        }
        let Some(level) = property(properties::DELAY) else { return Promise::Stored };
        match level.parse::<i32>().ok().and_then(delay_of) {
            Some(delay) => Promise::Later(delay),
            None => Promise::Nothing,
        }
    }
}

/// The delay of a level in RocketMQ's default table. Do not record delayed messages on a cluster with another table.
fn delay_of(level: i32) -> Option<Duration> {
    let delay_ms = DelayLevels::parse(delay_levels::DEFAULT).ok()?.delay_ms(level)?;
    Some(Duration::from_millis(u64::try_from(delay_ms).ok()?))
}

/// The messages of a send in flight. If this is dropped without `ended`, their outcome is recorded as unknown.
pub(super) struct Sending {
    recorder: Recorder,
    messages: Vec<(u64, Promise)>,
    has_chosen_id: bool,
}

impl Sending {
    /// Records the result of the send.
    pub fn ended(mut self, result: &Result<Vec<Sent>, SendError>) {
        let messages = std::mem::take(&mut self.messages);
        let events: Vec<Event> = match result {
            // The place may be that of another call's message with the same id, which has another number.
            Ok(sent) if self.has_chosen_id && sent.iter().any(|sent| sent.is_duplicate) => unknown(messages).collect(),
            Ok(sent) => messages.into_iter().zip(sent).map(|(message, sent)| success_event(message, sent)).collect(),
            Err(error) if error.may_be_stored() => unknown(messages).collect(),
            Err(_) => messages.into_iter().map(|(number, _)| Event::Refused(number)).collect(),
        };
        self.recorder.add_all(events);
    }
}

impl Drop for Sending {
    fn drop(&mut self) {
        if !self.messages.is_empty() {
            let messages = std::mem::take(&mut self.messages);
            self.recorder.add_all(unknown(messages));
        }
    }
}

fn unknown(messages: Vec<(u64, Promise)>) -> impl Iterator<Item = Event> {
    messages.into_iter().map(|(number, _)| Event::Unknown(number))
}

fn success_event((number, promise): (u64, Promise), sent: &Sent) -> Event {
    match promise {
        Promise::Stored => Event::Acknowledged(number, (queue_of(&sent.queue), sent.offset.max(0) as u64)),
        Promise::Later(delay) => Event::Scheduled(number, delay),
        Promise::Nothing => Event::Unknown(number),
    }
}

/// The event for a message that the final read of a queue has found.
pub(crate) fn found_event(message: &Received) -> Event {
    Event::Found(number_of(message), place_of(message))
}

fn queue_of(queue: &MessageQueue) -> Queue {
    Queue::new(&queue.broker_name, &queue.topic, queue.queue_id.max(0) as u32)
}

fn place_of(message: &Received) -> Place {
    (queue_of(&message.queue), message.offset.max(0) as u64)
}

fn fingerprint_of(message: &Received) -> Option<Fingerprint> {
    message.property(PROPERTY).and_then(Fingerprint::decode)
}

fn number_of(message: &Received) -> u64 {
    fingerprint_of(message).map_or(FOREIGN, |fingerprint| fingerprint.message)
}

/// Describes the corruption of a message's body: it cannot be decompressed, or does not match its fingerprint.
fn damage(message: &Received) -> Option<String> {
    if let Some(error) = &message.body_error {
        return Some(format!("the body at {} cannot be decompressed: {error}", message.offset));
    }
    let whole = fingerprint_of(message).is_none_or(|fingerprint| fingerprint.fits(&message.body));
    (!whole).then(|| format!("the body at {} is not the one that was sent", message.offset))
}
