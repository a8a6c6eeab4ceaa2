//! Filters a read for a member whose group has different filters for the topic.

use std::sync::Arc;

use super::chosen::{Chosen, ExactTags};
use crate::broker::clients::Subscribed;
use crate::broker::modules::{FUEL, Modules};
use crate::proto::QueueOffset;
use crate::store::{EntryForFilter, MessageFilter};

/// A member's own filter, which ends the read at the first message that it rejects and another member's accepts.
pub(crate) struct SharedFilter<'a> {
    own: &'a mut dyn MessageFilter,
    members: Vec<ExactTags<'a>>,
    /// The offset of the message that is being judged.
    offset: QueueOffset,
    /// Whether that message's entry matches `own`.
    may_be_own: bool,
    is_stopped: bool,
}

impl<'a> SharedFilter<'a> {
    pub(crate) fn new(own: &'a mut dyn MessageFilter, members: &'a [Arc<Subscribed>], modules: &'a Modules) -> Self {
        // A member whose filter cannot be evaluated reads nothing, so no message waits for it.
        let members = members.iter().filter_map(|member| {
            let chosen = Chosen::new(member.filter.as_ref().ok()?, modules).ok()?;
            Some(ExactTags { chosen, tags: &member.data.tags_set })
        });
        SharedFilter { own, members: members.collect(), offset: QueueOffset(0), may_be_own: false, is_stopped: false }
    }

    /// The offset of the message that is left to another member, if the read has met one. The store has counted it as
    /// skipped, so the next read has to begin here instead.
    pub(crate) fn stop(&self) -> Option<QueueOffset> {
        self.is_stopped.then_some(self.offset)
    }

    /// Whether only other members want this record.
    pub(crate) fn is_for_others(&mut self, record: &[u8]) -> bool {
        !self.own.matches_record(record) && self.is_wanted(record)
    }

    fn is_wanted(&mut self, record: &[u8]) -> bool {
        self.members.iter_mut().any(|member| member.matches_record(record))
    }
}

impl MessageFilter for SharedFilter<'_> {
    fn matches_entry(&mut self, entry: &EntryForFilter) -> bool {
        self.offset = entry.offset;
        self.may_be_own = self.own.matches_entry(entry);
        self.may_be_own || self.members.iter_mut().any(|member| member.matches_entry(entry))
    }

    fn matches_record(&mut self, record: &[u8]) -> bool {
        if self.may_be_own && self.own.matches_record(record) {
            return true;
        }
        self.is_stopped = self.is_wanted(record);
        crate::sometimes!(self.is_stopped, "a read stopped before a message that another member wants");
        false
    }

    fn is_exhausted(&self) -> bool {
        self.is_stopped || self.own.is_exhausted() || self.members.iter().map(ExactTags::fuel).sum::<u64>() >= FUEL
    }
}
