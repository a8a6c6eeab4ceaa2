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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::Millis;
    use crate::proto::PhysicalOffset;
    use crate::proto::filter::{ExpressionType, Filter, SubscriptionData};
    use crate::proto::message::hash::tags_code;
    use crate::proto::message::{NewRecord, encode_record, patch_offsets, properties};

    fn member(tags: &str) -> Arc<Subscribed> {
        let data = SubscriptionData::new("t", ExpressionType::Tag, tags, 1).unwrap();
        Arc::new(Subscribed { filter: Filter::of(&data).map(Arc::new), data })
    }

    fn message(tag: &str) -> (EntryForFilter, Vec<u8>) {
        let mut text = String::new();
        properties::append(&mut text, properties::TAGS, tag);
        let host = "1.2.3.4:5".parse().unwrap();
        let new = NewRecord::plain("t", b"body", &text, host, Millis(1));
        let (offset, physical) = (QueueOffset(7), PhysicalOffset(0));
        let mut record = Vec::new();
        encode_record(&mut record, &new).unwrap();
        patch_offsets(&mut record, offset, physical, Millis(1));
        (EntryForFilter { offset, tags_code: tags_code(tag), physical, size: record.len() as u32 }, record)
    }

    /// The reader's own filter is not among those of the members, as before its heartbeat.
    #[test]
    fn a_reader_gets_its_own_messages_and_leaves_only_those_that_another_member_wants() {
        let modules = Modules::default();
        let members = [member("refunded"), member("shipped")];
        let filter = Filter::compile(&ExpressionType::Sql92, "TAGS = 'paid'").unwrap();
        for (tag, is_own, is_left) in [("paid", true, false), ("refunded", false, true), ("other", false, false)] {
            let (entry, record) = message(tag);
            let mut own = Chosen::new(&filter, &modules).unwrap();
            let mut shared = SharedFilter::new(&mut own, &members, &modules);
            assert_eq!(shared.matches_entry(&entry) && shared.matches_record(&record), is_own, "{tag}");
            assert_eq!(shared.stop(), is_left.then_some(entry.offset), "{tag}");
            assert_eq!(shared.is_for_others(&record), is_left, "{tag}");
        }
    }
}
