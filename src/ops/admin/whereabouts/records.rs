//! Reads stored records, and recognizes those that are copies of one message.

use std::net::SocketAddr;

use crate::broker::BrokerError;
use crate::broker::timer::DueSecond;
use crate::broker::timer::record::{first_number, is_cancelled};
use crate::env::Millis;
use crate::ops::admin::unreadable;
use crate::proto::body::whereabouts::{FoundMessage, MessageState};
use crate::proto::message::{BodyCrc, ids, lite, properties, record, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::Store;
use crate::store::index::{KeyQuery, QUERY_RECORDS_MAX};

/// Looks up records in the key index, and remembers whether any lookup was cut.
pub(super) struct Lookups<'a> {
    store: &'a Store,
    pub is_cut: bool,
}

impl Lookups<'_> {
    pub(super) fn new(store: &Store) -> Lookups<'_> {
        Lookups { store, is_cut: false }
    }

    /// Returns the newest records that the key index has for `key`, sorted oldest first.
    pub(super) fn by_key(&mut self, topic: &str, key: &str) -> Result<Vec<Record>, BrokerError> {
        let query = KeyQuery { topic, key, max: QUERY_RECORDS_MAX, begin: Millis(0), end: Millis(i64::MAX) };
        let mut bytes = Vec::new();
        self.is_cut |= self.store.query_by_key(&query, &mut bytes).map_err(unreadable)?.is_cut;
        let mut records = Record::all_in(&bytes);
        records.sort_by_key(|record| record.position);
        Ok(records)
    }
}

pub(super) struct Record {
    pub topic: String,
    pub queue_id: i32,
    pub offset: u64,
    pub position: PhysicalOffset,
    pub stored: Millis,
    pub retries: i32,
    /// The whole encoded record, which a WebAssembly filter module takes as its input.
    pub bytes: Vec<u8>,
    born: (Millis, SocketAddr),
    host: SocketAddr,
    properties: String,
}

/// What all records of one message have in common: its unique id, or else when and where it was sent.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Identity {
    Unique(String),
    Born(Millis, SocketAddr),
}

impl Record {
    /// For a message of a lite topic, returns the id of the lite topic's incarnation and the message's offset in it.
    pub(super) fn lite_place(&self) -> Option<(u64, u64)> {
        let record = record::iterate(&self.bytes, BodyCrc::Trust).next()?.ok()?;
        lite::place_of(&record).map(|place| (place.incarnation, place.offset))
    }

    pub(super) fn all_in(bytes: &[u8]) -> Vec<Record> {
        let records = record::iterate(bytes, BodyCrc::Trust).flatten().map(|view| Record {
            topic: view.topic().into_owned(),
            queue_id: view.queue_id(),
            offset: view.queue_offset().0,
            position: view.physical_offset(),
            stored: view.store_timestamp(),
            retries: view.reconsume_times(),
            bytes: view.bytes().to_vec(),
            born: (view.born_timestamp(), view.born_host()),
            host: view.store_host(),
            properties: view.properties().into_owned(),
        });
        records.collect()
    }

    pub(super) fn at(store: &Store, position: PhysicalOffset) -> Option<Record> {
        let mut bytes = Vec::new();
        store.record_at(position, &mut bytes).ok()?;
        Record::all_in(&bytes).pop()
    }

    pub(super) fn property(&self, name: &str) -> Option<&str> {
        properties::find(&self.properties, name)
    }

    /// Returns the record's real topic: the one that it is in or, in an internal topic, the one that it waits to be
    /// delivered to.
    pub(super) fn destination(&self) -> &str {
        let real = self.property(properties::REAL_TOPIC);
        real.filter(|_| system::is_internal_topic(&self.topic) || self.is_given_up()).unwrap_or(&self.topic)
    }

    pub(super) fn is_given_up(&self) -> bool {
        self.topic == system::TRANS_CHECK_MAX_TIME_TOPIC
    }

    pub(super) fn is_recall(&self) -> bool {
        self.property(properties::TIMER_DEL_UNIQKEY).is_some()
    }

    /// Whether this is a recall that cancels `message`, a timed message with the same id.
    pub(super) fn cancels(&self, message: &Record) -> bool {
        let first = first_number(&self.properties, QueueOffset(self.offset));
        self.is_recall() && is_cancelled(&message.properties, QueueOffset(message.offset), first)
    }

    /// When a record of the timer topic is delivered.
    pub(super) fn timer_due(&self) -> Option<Millis> {
        let out_ms = properties::find_number(&self.properties, properties::TIMER_OUT_MS)?;
        (self.topic == system::TIMER_TOPIC).then(|| DueSecond::of_out_ms(out_ms).begins())
    }

    pub(super) fn identity(&self) -> Identity {
        let unique = self.property(properties::UNIQ_KEY);
        unique.map_or(Identity::Born(self.born.0, self.born.1), |id| Identity::Unique(id.to_owned()))
    }

    fn offset_id(&self) -> String {
        ids::offset_message_id(self.host, self.position)
    }

    /// Returns the id of the record's message. For a retry without a unique id, that is the original's offset message
    /// id.
    pub(super) fn id(&self) -> String {
        let id = self.property(properties::UNIQ_KEY).or(self.property(properties::ORIGIN_MESSAGE_ID));
        id.map_or_else(|| self.offset_id(), str::to_owned)
    }

    pub(super) fn found(&self, state: MessageState, due: Option<Millis>) -> FoundMessage {
        let keys = self.property(properties::KEYS).unwrap_or_default().split(' ');
        FoundMessage {
            id: self.id(),
            offset_id: self.offset_id(),
            tag: self.property(properties::TAGS).map(str::to_owned),
            keys: keys.filter(|key| !key.is_empty()).map(str::to_owned).collect(),
            stored: self.stored.0,
            state,
            due: due.map(|due| due.0),
            ..FoundMessage::default()
        }
    }
}
