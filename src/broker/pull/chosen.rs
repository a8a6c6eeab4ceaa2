//! Applies a subscription's filter during a read: to consume queue entries where that suffices, otherwise to records.

use std::collections::BTreeSet;

use crate::broker::BrokerError;
use crate::broker::modules::{FUEL, Module, Modules};
use crate::proto::filter::Filter;
use crate::proto::message::properties;
use crate::proto::message::record::{self, BodyCrc, Parsed};
use crate::store::{EntryForFilter, MessageFilter};

/// A subscription's filter for one read. It matches the tag hash in the consume queue entry where that is enough, and
/// otherwise examines the message's record.
pub struct Chosen<'a> {
    filter: &'a Filter,
    module: Option<&'a Module>,
    /// The work that the filter has done in this read, in units of about one WebAssembly instruction. It is limited to
    /// [`FUEL`].
    fuel: u64,
}

impl<'a> Chosen<'a> {
    /// Creates the filter for one read.
    ///
    /// # Errors
    /// If the filter calls a WebAssembly filter module that is not among `modules`.
    pub fn new(filter: &'a Filter, modules: &'a Modules) -> Result<Chosen<'a>, BrokerError> {
        Ok(Chosen { filter, module: modules.of(filter)?, fuel: 0 })
    }
}

impl MessageFilter for Chosen<'_> {
    fn matches_entry(&mut self, entry: &EntryForFilter) -> bool {
        self.filter.matches_code(entry.tags_code)
    }

    fn matches_record(&mut self, record: &[u8]) -> bool {
        if let Filter::Tags(_) = self.filter {
            return true;
        }
        // Bytes that do not parse as a record cannot be filtered, so pass them on to the consumer.
        let Ok(Parsed::Record(record)) = record::parse(record, BodyCrc::Trust) else { return true };
        match (self.filter, self.module) {
            (Filter::Sql(sql), _) => {
                self.fuel += sql.cost(record.properties_bytes().len());
                sql.matches(&record.properties())
            }
            (Filter::Module(call), Some(module)) => {
                let decision = module.decide(&call.argument, &record);
                self.fuel += decision.fuel;
                decision.wanted
            }
            _ => true,
        }
    }

    fn is_exhausted(&self) -> bool {
        self.fuel >= FUEL
    }
}

/// A filter that compares tags as text, and not only by their hash.
pub(crate) struct ExactTags<'a> {
    pub chosen: Chosen<'a>,
    /// The subscribed tags; empty if the filter does not select by tag.
    pub tags: &'a BTreeSet<String>,
}

impl ExactTags<'_> {
    pub(super) fn fuel(&self) -> u64 {
        self.chosen.fuel
    }
}

impl MessageFilter for ExactTags<'_> {
    fn matches_entry(&mut self, entry: &EntryForFilter) -> bool {
        self.chosen.matches_entry(entry)
    }

    fn matches_record(&mut self, record: &[u8]) -> bool {
        if self.tags.is_empty() {
            return self.chosen.matches_record(record);
        }
        let Ok(Parsed::Record(record)) = record::parse(record, BodyCrc::Trust) else { return true };
        properties::find(&record.properties(), properties::TAGS).is_some_and(|tag| self.tags.contains(tag))
    }

    fn is_exhausted(&self) -> bool {
        self.chosen.is_exhausted()
    }
}
