//! The message types of the API: [`Message`] for sending, and [`Received`] for consuming.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use bytes::Bytes;

use super::compression::UnpackError;
use super::error::Error;
use crate::env::{Millis, internal};
use crate::proto::body::MessageQueue;
use crate::proto::message::names::{self, validate_topic};
use crate::proto::message::record::PROPERTIES_MAX;
use crate::proto::message::sys_flag::Compression;
use crate::proto::message::{BodyCrc, Parsed, RecordView, ids, parse, properties};
use crate::proto::remoting::requests::PushReplyMessage;

/// The longest id that an application can choose, in bytes.
const ID_BYTES_MAX: usize = 128;

/// A message to be sent.
///
/// ```
/// use metaq::client::Message;
///
/// let message = Message::new("Orders", "a book").tag("paid").key("order-17").property("region", "eu");
/// assert_eq!(message.topic(), "Orders");
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    pub(super) topic: String,
    pub(super) body: Bytes,
    pub(super) properties: BTreeMap<String, String>,
    pub(super) flag: i32,
    /// The id that the application has chosen. Without it, the producer generates one.
    pub(super) id: Option<Box<str>>,
    /// A key with a space, for which the message is refused. Brokers would take it for two keys.
    split_key: Option<Box<str>>,
}

impl Message {
    /// Creates a message for `topic`.
    pub fn new(topic: impl Into<String>, body: impl Into<Bytes>) -> Message {
        Message {
            topic: topic.into(),
            body: body.into(),
            properties: BTreeMap::new(),
            flag: 0,
            id: None,
            split_key: None,
        }
    }

    /// Replaces the body.
    pub fn with_body(self, body: impl Into<Bytes>) -> Message {
        Message { body: body.into(), ..self }
    }

    /// Sets the tag, which subscriptions can filter on. A message has at most one.
    pub fn tag(self, tag: impl Into<String>) -> Message {
        self.property(properties::TAGS, tag)
    }

    /// Adds a key by which the message can be queried. A send refuses a key that contains a space. Keys do not select
    /// the queue: see [`Producer::send_ordered`](super::Producer::send_ordered).
    pub fn key(mut self, key: impl AsRef<str>) -> Message {
        if key.as_ref().contains(' ') {
            self.split_key = Some(key.as_ref().into());
        }
        let keys = self.properties.entry(properties::KEYS.to_owned()).or_default();
        if !keys.is_empty() {
            keys.push(' ');
        }
        keys.push_str(key.as_ref());
        self
    }

    /// Delays delivery by a delay level. With a broker's default table, 1 is 1 s, 3 is 10 s, 5 is 1 min and 18 is 2 h.
    pub fn delay_level(self, level: u8) -> Message {
        self.property(properties::DELAY, level.to_string())
    }

    /// Delays delivery by `delay`, counted from arrival at the broker and rounded up to a whole second of its clock.
    /// The broker limits the delay, by default to three days.
    pub fn delay(self, delay: Duration) -> Message {
        self.property(properties::TIMER_DELAY_MS, delay.as_millis().to_string())
    }

    /// Delivers the message at `time`, rounded up to a whole second; at once if that time has passed.
    pub fn deliver_at(self, time: SystemTime) -> Message {
        self.property(properties::TIMER_DELIVER_MS, Millis::from(time).0.to_string())
    }

    /// Sets the priority, for a topic of type `PRIORITY`. The broker stores the message in the queue with that number, or
    /// in its last one. A [`SimpleConsumer`](super::SimpleConsumer) receives from higher queues first.
    pub fn priority(self, priority: u16) -> Message {
        self.property(properties::PRIORITY, priority.to_string())
    }

    /// With `true` (the default), the broker responds after the fsync and replication that its settings require. With
    /// `false`, a broker with `allowUnconfirmedSends`, or one of Apache's, responds as soon as it has appended the
    /// message.
    pub fn wait_stored(self, wait: bool) -> Message {
        self.property(properties::WAIT, if wait { "true" } else { "false" })
    }

    /// Sets a user property.
    pub fn property(mut self, name: impl Into<String>, value: impl Into<String>) -> Message {
        self.properties.insert(name.into(), value.into());
        self
    }

    /// Sets the flag, an integer for the application's own use.
    pub fn flag(mut self, flag: i32) -> Message {
        self.flag = flag;
        self
    }

    /// Chooses the message's id, such as `order-17-paid`, in place of a generated one. It has 1 to 128 bytes, and no
    /// white space, commas or control characters.
    ///
    /// A topic with a de-duplication window stores each id once, so any process can repeat the send, also after a crash.
    /// [`Sent::is_duplicate`](super::Sent::is_duplicate) tells of a repeat. The broker compares only the id: a
    /// different message with the same id is dropped too. Without a window, each send stores a copy with this id.
    ///
    /// Each broker knows only its own ids. So an unordered send goes to the queue that the id hashes to, and never to
    /// another broker. A repeat meets the same broker as long as the topic's route has the same writable queues.
    pub fn id(self, id: impl Into<String>) -> Message {
        Message { id: Some(id.into().into()), ..self }
    }

    /// The topic.
    pub fn topic(&self) -> &str {
        &self.topic
    }

    /// The body.
    pub fn body(&self) -> &Bytes {
        &self.body
    }

    /// Appends the properties to `text` in wire format, with `unique_key` as `UNIQ_KEY`.
    pub(super) fn encode_properties(&self, unique_key: &str, text: &mut String) {
        for (name, value) in &self.properties {
            properties::append(text, name, value);
        }
        properties::append(text, properties::UNIQ_KEY, unique_key);
    }

    /// Validates the topic name, the body's size and the properties before a send.
    pub(crate) fn check(&self, body_max: usize) -> Result<(), Error> {
        let invalid = |what: String| Err(Error::Invalid(what));
        validate_topic(&self.topic).or_else(|error| invalid(error.to_string()))?;
        if self.body.is_empty() {
            return invalid("the message's body is empty".into());
        }
        if self.body.len() > body_max {
            return invalid(format!("the message's body has {} bytes, more than {body_max}", self.body.len()));
        }
        if let Some(key) = &self.split_key {
            return invalid(format!("the key `{key}` contains a space, which separates keys"));
        }
        // A copy for a retry topic keeps the id of its original, whichever client has made that.
        if let Some(id) = &self.id
            && !is_valid_id(id)
            && !(names::is_retry_topic(&self.topic) && properties::is_writable(id))
        {
            return invalid(format!(
                "the id {id:?} needs 1 to {ID_BYTES_MAX} bytes, without white space, commas or control characters"
            ));
        }
        let mut len = properties::UNIQ_KEY.len() + self.id.as_ref().map_or(64, |id| id.len() + 2);
        for (name, value) in &self.properties {
            if name == properties::UNIQ_KEY {
                return invalid("a message's id is set with `Message::id`, not as the property `UNIQ_KEY`".into());
            }
            if !properties::is_writable(name) || !properties::is_writable(value) {
                return invalid(format!("the property `{name}` or its value is empty or contains U+0001 or U+0002"));
            }
            len += name.len() + value.len() + 2;
        }
        if len > PROPERTIES_MAX {
            return invalid(format!("the message's properties have about {len} bytes, more than {PROPERTIES_MAX}"));
        }
        Ok(())
    }
}

/// Spaces separate the parts of a recall handle, and commas the ids in a trace.
fn is_valid_id(id: &str) -> bool {
    (1..=ID_BYTES_MAX).contains(&id.len())
        && !id.contains(|it: char| it.is_whitespace() || it.is_control() || it == ',')
}

/// A message as a consumer receives it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Received {
    /// The topic it was sent to, also when it is redelivered from the retry topic.
    pub topic: Arc<str>,
    /// The queue it was read from: of its topic, or of its group's retry topic.
    pub queue: Arc<MessageQueue>,
    /// Its offset in that queue.
    pub offset: i64,
    /// The decompressed body. If decompression failed, the body as received; see `body_error`.
    pub body: Bytes,
    /// Why the body could not be decompressed.
    pub body_error: Option<UnpackError>,
    /// Its properties in wire format; see [`Received::property`].
    pub properties: String,
    /// How many times it has been retried.
    pub reconsume_times: i32,
    /// When the producer created it, by the producer's clock.
    pub born_at: SystemTime,
    /// When the broker stored it, by the broker's clock.
    pub stored_at: SystemTime,
    /// The producer's address.
    pub born_host: SocketAddr,
    /// The address of the broker that stored it.
    pub store_host: SocketAddr,
    /// Its byte position in the broker's commit log.
    pub physical_offset: i64,
    /// The flag that the application set.
    pub flag: i32,
    /// RocketMQ's `sysFlag` bits.
    pub sys_flag: i32,
    /// The size of its stored record, in bytes.
    pub size: usize,
}

impl Received {
    internal! {
        /// Copies a message out of a record of broker `broker`.
        pub fn of_record(broker: &str, record: &RecordView<'_>) -> Received {
            Origin::new(broker, record).message(record).into_unpacked()
        }
    }

    fn new(topic: Arc<str>, queue: Arc<MessageQueue>, properties: String, record: &RecordView<'_>) -> Received {
        Received {
            topic,
            queue,
            offset: record.queue_offset().0 as i64,
            // A slice of the response would keep all of it in memory, beyond what flow control counts.
            body: Bytes::copy_from_slice(record.body()),
            body_error: deferred(record.sys_flag()),
            properties,
            reconsume_times: record.reconsume_times(),
            born_at: record.born_timestamp().into(),
            stored_at: record.store_timestamp().into(),
            born_host: record.born_host(),
            store_host: record.store_host(),
            physical_offset: record.physical_offset().0 as i64,
            flag: record.flag(),
            sys_flag: record.sys_flag(),
            size: record.total_size() as usize,
        }
    }

    /// Builds the reply message that a broker has pushed to this client. It has no offset or broker name to read it
    /// from.
    pub(super) fn of_reply(header: &PushReplyMessage<'_>, body: &[u8]) -> Received {
        // Java's brokers write addresses with a slash before them.
        let host = |text: &str| {
            let unknown = SocketAddr::from(([0, 0, 0, 0], 0));
            text.trim_start_matches('/').parse().unwrap_or(unknown)
        };
        let topic = header.topic.to_string();
        Received {
            topic: topic.as_str().into(),
            queue: Arc::new(MessageQueue { topic, broker_name: String::new(), queue_id: header.queue_id }),
            offset: 0,
            body: Bytes::copy_from_slice(body),
            body_error: deferred(header.sys_flag),
            properties: header.properties.as_deref().unwrap_or_default().to_owned(),
            reconsume_times: header.reconsume_times,
            born_at: Millis(header.born_timestamp).into(),
            stored_at: Millis(header.store_timestamp).into(),
            born_host: host(&header.born_host),
            store_host: host(&header.store_host),
            physical_offset: 0,
            flag: header.flag,
            sys_flag: header.sys_flag,
            size: body.len(),
        }
        .into_unpacked()
    }

    /// Decodes the records in the body of a response from `broker`. Compressed bodies stay compressed.
    pub(super) fn all_in(broker: &str, mut records: &[u8]) -> Result<Vec<Received>, Error> {
        let malformed = |what: String| Error::Malformed { address: broker.to_owned(), what };
        let mut found = Vec::new();
        let mut origin = None;
        while !records.is_empty() {
            match parse(records, BodyCrc::Verify).map_err(|error| malformed(error.to_string()))? {
                Parsed::Record(record) => {
                    let same = origin.take().filter(|origin: &Origin| origin.is_of(&record));
                    let origin = origin.insert(same.unwrap_or_else(|| Origin::new(broker, &record)));
                    found.push(origin.message(&record));
                    records = &records[record.total_size() as usize..];
                }
                Parsed::Blank { .. } => return Err(malformed("an end-of-segment marker among messages".into())),
            }
        }
        Ok(found)
    }

    /// A sort key that puts the oldest message first: the store time, then the position in the commit log.
    pub(crate) fn order(&self) -> (Millis, i64) {
        (self.stored_at.into(), self.physical_offset)
    }

    /// The value of a property.
    pub fn property(&self, name: &str) -> Option<&str> {
        properties::find(&self.properties, name)
    }

    /// All properties in order, RocketMQ's own among them.
    pub fn all_properties(&self) -> impl Iterator<Item = (&str, &str)> {
        properties::iterate(&self.properties)
    }

    /// The original topic to record in a retry copy for `group`. For another group's dead letter, it is the dead-letter
    /// topic.
    pub(crate) fn topic_for(&self, group: &str) -> &str {
        match self.queue.topic.strip_prefix(names::DLQ_PREFIX) {
            Some(owner) if owner != group => &self.queue.topic,
            _ => &self.topic,
        }
    }

    /// Its tag.
    pub fn tag(&self) -> Option<&str> {
        self.property(properties::TAGS)
    }

    /// Its keys.
    pub fn keys(&self) -> impl Iterator<Item = &str> {
        properties::keys(&self.properties)
    }

    /// The producer-assigned id (RocketMQ's `msgId`), the same across retries and redeliveries. Without one, the offset
    /// message id.
    pub fn message_id(&self) -> String {
        self.property(properties::UNIQ_KEY).map_or_else(|| self.offset_message_id(), str::to_owned)
    }

    /// RocketMQ's `offsetMsgId`: the broker's address and the position in its commit log.
    pub fn offset_message_id(&self) -> String {
        ids::offset_message_id(self.store_host, crate::proto::PhysicalOffset(self.physical_offset as u64))
    }
}

/// The topic and queue that messages were read from. Messages of one queue share these allocations.
struct Origin {
    topic: Arc<str>,
    queue: Arc<MessageQueue>,
}

impl Origin {
    fn new(broker: &str, record: &RecordView<'_>) -> Origin {
        let topic = record.topic().into_owned();
        let broker_name = broker.to_owned();
        Origin {
            topic: topic.as_str().into(),
            queue: Arc::new(MessageQueue { topic, broker_name, queue_id: record.queue_id() }),
        }
    }

    fn is_of(&self, record: &RecordView<'_>) -> bool {
        self.queue.queue_id == record.queue_id() && *self.topic == *record.topic()
    }

    fn message(&self, record: &RecordView<'_>) -> Received {
        let properties = record.properties().into_owned();
        let topic = match properties::find(&properties, properties::RETRY_TOPIC) {
            Some(origin) if names::holds_failed_messages(&self.topic) => Arc::from(origin),
            _ => Arc::clone(&self.topic),
        };
        Received::new(topic, Arc::clone(&self.queue), properties, record)
    }
}

/// The initial `body_error` of a received body: `Deferred` if `flags` say that it is compressed.
fn deferred(flags: i32) -> Option<UnpackError> {
    (!matches!(Compression::of(flags), Compression::None)).then_some(UnpackError::Deferred)
}
