//! The properties of a message: one text, `name` U+0001 `value` U+0002, repeated.
//!
//! The last U+0002 may be missing (Java 4.9.1 to 5.1.4), so code that appends must add it. Of a repeated name the last
//! one counts. Segments without U+0001, with an empty name or with an empty value do not exist for a reader. There is
//! no escaping, and the order carries no meaning. A stored text is never parsed and printed again: what the broker
//! changes, it changes by [`Edit`], and all other bytes stay as the producer sent them.

use crate::proto::words;

/// Separates a name from its value.
pub const NAME_END: char = '\u{1}';
/// Terminates a value.
pub const VALUE_END: char = '\u{2}';

/// Index keys, separated by one space each.
pub const KEYS: &str = "KEYS";
/// The one tag.
pub const TAGS: &str = "TAGS";
/// `false`: respond without waiting for disk and replicas.
pub const WAIT: &str = "WAIT";
/// Delay level, decimal, from 1.
pub const DELAY: &str = "DELAY";
/// Delay in seconds.
pub const TIMER_DELAY_SEC: &str = "TIMER_DELAY_SEC";
/// Delay in milliseconds.
pub const TIMER_DELAY_MS: &str = "TIMER_DELAY_MS";
/// Time of delivery in milliseconds since 1970.
pub const TIMER_DELIVER_MS: &str = "TIMER_DELIVER_MS";
/// Time of delivery as the broker rounded it.
pub const TIMER_OUT_MS: &str = "TIMER_OUT_MS";
/// When the message entered the timer.
pub const TIMER_ENQUEUE_MS: &str = "TIMER_ENQUEUE_MS";
/// When the timer released the message.
pub const TIMER_DEQUEUE_MS: &str = "TIMER_DEQUEUE_MS";
/// How often the timer wheel turned for a message.
pub const TIMER_ROLL_TIMES: &str = "TIMER_ROLL_TIMES";
/// metaq only: the offset, in the timer topic's queue, of the record that this one is a copy of. After a crash, it
/// tells the timer what was already delivered.
pub const TIMER_QUEUE_OFFSET: &str = "TIMER_QUEUE_OFFSET";
/// Marks a record that cancels a timer message.
pub const TIMER_DEL_UNIQKEY: &str = "TIMER_DEL_UNIQKEY";
/// When a producer requested the recall of a message.
pub const BORN_TIMESTAMP: &str = "BORN_TIMESTAMP";
/// The client's message id.
pub const UNIQ_KEY: &str = "UNIQ_KEY";
/// Sharding key of an ordered message.
pub const SHARDING_KEY: &str = "__SHARDINGKEY";
/// The lite topic within the message's topic.
pub(crate) const LITE_TOPIC: &str = "__LITE_TOPIC";
/// Producer group of a half message.
pub const PRODUCER_GROUP: &str = "PGROUP";
/// `true` on a half message.
pub const TRANSACTION_PREPARED: &str = "TRAN_MSG";
/// Transaction id: the UNIQ_KEY of the half message.
pub const TRANSACTION_ID: &str = "__transactionId__";
/// The transaction id that a gRPC producer got with its receipt. metaq only.
pub(crate) const TRANSACTION_RECEIPT: &str = "TRAN_RECEIPT";
/// The client id of a half message's sender, which gets its back-checks. The commit removes it. metaq only.
pub(crate) const TRANSACTION_SENDER: &str = "TRAN_SENDER";
/// The key by which a half message's transaction waits for earlier ones. The commit removes it. metaq only.
pub(crate) const TRANSACTION_ORDER_KEY: &str = "TRAN_ORDER_KEY";
/// On the copy of a half message with an order key: the queue offset of its transaction's first half message. On a
/// rollback's op record: that offset from then on.
pub(crate) const TRANSACTION_TURN: &str = "TRAN_TURN";
/// Marks a waiting timed message whose id the application has chosen, and may use again after a recall.
pub(crate) const CHOSEN_ID: &str = "CHOSEN_ID";
/// On the rolled copy of such a message or of a recall: the offset in the timer topic at which it was first stored.
pub(crate) const TIMER_FIRST_OFFSET: &str = "TIMER_FIRST_OFFSET";
/// The number of back-checks of a half message.
pub const TRANSACTION_CHECK_TIMES: &str = "TRANSACTION_CHECK_TIMES";
/// The age in seconds below which a half message gets no back-check.
pub const CHECK_IMMUNITY_TIME_IN_SECONDS: &str = "CHECK_IMMUNITY_TIME_IN_SECONDS";
/// Queue offset of the half message that was stored again.
pub const TRANSACTION_PREPARED_QUEUE_OFFSET: &str = "TRAN_PREPARED_QUEUE_OFFSET";
/// Destination of a half, delayed or timer message.
pub const REAL_TOPIC: &str = "REAL_TOPIC";
/// Destination queue of a half, delayed or timer message.
pub const REAL_QUEUE_ID: &str = "REAL_QID";
/// Ties a reply to its request.
pub const CORRELATION_ID: &str = "CORRELATION_ID";
/// The client that waits for the reply.
pub const REPLY_TO_CLIENT: &str = "REPLY_TO_CLIENT";
/// Milliseconds a requester waits.
pub const TTL: &str = "TTL";
/// `reply` on replies.
pub const MESSAGE_TYPE: &str = "MSG_TYPE";
/// When the broker pushed a reply.
pub const PUSH_REPLY_TIME: &str = "PUSH_REPLY_TIME";
/// Cluster of the storing broker; consumers need it to reply.
pub const CLUSTER: &str = "CLUSTER";
/// Region of the storing broker.
pub const MSG_REGION: &str = "MSG_REGION";
/// Whether clients trace the message.
pub const TRACE_ON: &str = "TRACE_ON";
/// Original topic of a retry or dead-letter message.
pub const RETRY_TOPIC: &str = "RETRY_TOPIC";
/// Id of a message's first delivery.
pub const ORIGIN_MESSAGE_ID: &str = "ORIGIN_MESSAGE_ID";
/// Set by a consumer that sends a message to its retry topic itself.
pub const RECONSUME_TIME: &str = "RECONSUME_TIME";
/// Set by a consumer that sends a message to its retry topic itself.
pub const MAX_RECONSUME_TIMES: &str = "MAX_RECONSUME_TIMES";
/// Handle of a popped message; never stored from a client.
pub const POP_CHECK_POINT: &str = "POP_CK";
/// The priority of a message in a topic of type PRIORITY.
pub(crate) const PRIORITY: &str = "_SYS_MSG_PRIORITY_";
/// When a message was popped first.
pub const FIRST_POP_TIME: &str = "1ST_POP_TIME";
/// Messages in an inner batch.
pub const INNER_NUM: &str = "INNER_NUM";
/// Queue offset of an inner batch's first message.
pub const INNER_BASE: &str = "INNER_BASE";
/// Light queues a record is dispatched to, comma-separated.
pub const INNER_MULTI_DISPATCH: &str = "INNER_MULTI_DISPATCH";
/// The record's offsets in those light queues.
pub const INNER_MULTI_QUEUE_OFFSET: &str = "INNER_MULTI_QUEUE_OFFSET";
/// Namespace of the sender.
pub const INSTANCE_ID: &str = "INSTANCE_ID";
/// A CRC over the whole record. It is part of a stored record's [seal](super::seal).
pub const CRC32: &str = "__CRC32#";

/// The pairs of a text in order, repeated names included.
pub fn iterate(text: &str) -> impl DoubleEndedIterator<Item = (&str, &str)> {
    Pairs { rest: text }
}

struct Pairs<'a> {
    rest: &'a str,
}

impl<'a> Iterator for Pairs<'a> {
    type Item = (&'a str, &'a str);

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        while !self.rest.is_empty() {
            // One pass: to the end of the name, and from there to the end of the value.
            let text = std::mem::take(&mut self.rest);
            let name_end = words::position(text.as_bytes(), [NAME_END as u8, VALUE_END as u8])?;
            let end = position(VALUE_END, &text.as_bytes()[name_end..]).map_or(text.len(), |len| name_end + len);
            self.rest = text.get(end + 1..).unwrap_or_default();
            if name_end > 0 && end > name_end + 1 {
                return Some((&text[..name_end], &text[name_end + 1..end]));
            }
        }
        None
    }
}

impl DoubleEndedIterator for Pairs<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        while !self.rest.is_empty() {
            let (before, segment) =
                self.rest.split_at(memchr::memrchr(VALUE_END as u8, self.rest.as_bytes()).unwrap_or(0));
            self.rest = before;
            if let Some(pair) = pair(segment.strip_prefix(VALUE_END).unwrap_or(segment)) {
                return Some(pair);
            }
        }
        None
    }
}

/// The value of `name`; of repeated ones the last. Allocates nothing.
pub fn find<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let [value] = find_each(text.as_bytes(), [name]);
    std::str::from_utf8(value?).ok()
}

/// [`find`] for several names in one pass, over bytes that need not be text.
#[inline]
pub fn find_each<'a, const N: usize>(mut bytes: &'a [u8], names: [&str; N]) -> [Option<&'a [u8]>; N] {
    let mut values = [None; N];
    while !bytes.is_empty() {
        let (segment, rest) = bytes.split_at(position(VALUE_END, bytes).unwrap_or(bytes.len()));
        for (name, value) in names.iter().zip(&mut values) {
            *value = value_in(segment, name).or(*value);
        }
        bytes = rest.get(1..).unwrap_or_default();
    }
    values
}

/// The value in a segment, if it is that of `name`.
#[inline]
fn value_in<'a>(segment: &'a [u8], name: &str) -> Option<&'a [u8]> {
    let value = segment.get(name.len() + 1..).filter(|value| !value.is_empty())?;
    (segment[name.len()] == NAME_END as u8 && segment.starts_with(name.as_bytes())).then_some(value)
}

/// The value of `name` as a number; absent if it is none.
pub fn find_number<N: std::str::FromStr>(text: &str, name: &str) -> Option<N> {
    find(text, name)?.parse().ok()
}

/// Appends a pair, and first the separator if the text lacks its last one. A pair with an empty name or value would
/// not exist for a reader and is left out.
pub fn append(text: &mut String, name: &str, value: &str) {
    if name.is_empty() || value.is_empty() {
        return;
    }
    if !text.is_empty() && !text.ends_with(VALUE_END) {
        text.push(VALUE_END);
    }
    text.push_str(name);
    text.push(NAME_END);
    text.push_str(value);
    text.push(VALUE_END);
}

/// The index keys of a message: the parts of `KEYS`, split by single spaces, empty ones left out.
pub fn keys(text: &str) -> impl Iterator<Item = &str> {
    find(text, KEYS).into_iter().flat_map(|keys| keys.split(' ')).filter(|key| !key.is_empty())
}

/// Whether a name or value can be written: neither empty nor with one of the two separators in it.
pub fn is_writable(name_or_value: &str) -> bool {
    !name_or_value.is_empty() && !name_or_value.contains([NAME_END, VALUE_END])
}

/// One change the broker makes to a message's properties.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edit<'a> {
    /// Sets the property, replacing any earlier value.
    Set(&'a str, &'a str),
    /// Sets the property unless it has a value. Used for a missing `UNIQ_KEY`, and for the properties of a batch.
    SetIfAbsent(&'a str, &'a str),
    /// Removes the property.
    Remove(&'a str),
    /// Whole properties, closed by their separators, with names that neither the text nor another edit holds.
    Append(&'a str),
}

impl Edit<'_> {
    fn name(&self) -> &str {
        match self {
            Edit::Set(name, _) | Edit::SetIfAbsent(name, _) | Edit::Remove(name) => name,
            // No property has an empty name.
            Edit::Append(_) => "",
        }
    }

    /// Whether the edit may remove an existing property.
    fn may_replace(&self) -> bool {
        matches!(self, Edit::Set(..) | Edit::Remove(_))
    }

    /// Whether the edit removes the earlier value of `name`.
    fn replaces(&self, name: &str) -> bool {
        self.may_replace() && self.name() == name
    }
}

/// Appends `text` to `out`, with `edits` made one after another. Segments no edit names are copied as they are.
pub fn write_edited(out: &mut Vec<u8>, text: &str, edits: &[Edit<'_>]) {
    let start = out.len();
    let replaced = |name: &str| edits.iter().any(|edit| edit.replaces(name));
    if edits.iter().any(Edit::may_replace) && iterate(text).any(|(name, _)| replaced(name)) {
        for segment in text.split_inclusive(VALUE_END) {
            let kept = match pair(segment.strip_suffix(VALUE_END).unwrap_or(segment)) {
                Some((name, _)) => !replaced(name),
                None => true,
            };
            if kept {
                out.extend_from_slice(segment.as_bytes());
            }
        }
    } else {
        out.extend_from_slice(text.as_bytes());
    }
    for (at, edit) in edits.iter().enumerate() {
        let (name, value) = match *edit {
            Edit::Set(name, value) => (name, value),
            Edit::SetIfAbsent(name, value) if is_absent(text, name, &edits[..at]) => (name, value),
            Edit::SetIfAbsent(..) | Edit::Remove(_) => continue,
            Edit::Append(pairs) => {
                close(out, start);
                out.extend_from_slice(pairs.as_bytes());
                continue;
            }
        };
        let replaced_later = edits[at + 1..].iter().any(|later| later.replaces(name));
        if name.is_empty() || value.is_empty() || replaced_later {
            continue;
        }
        close(out, start);
        out.extend_from_slice(name.as_bytes());
        out.push(NAME_END as u8);
        out.extend_from_slice(value.as_bytes());
        out.push(VALUE_END as u8);
    }
}

/// Adds the separator that the text from `start` on may lack.
fn close(out: &mut Vec<u8>, start: usize) {
    if out.len() > start && out.last() != Some(&(VALUE_END as u8)) {
        out.push(VALUE_END as u8);
    }
}

/// Whether a name has no value in `text` after `edits`.
fn is_absent(text: &str, name: &str, edits: &[Edit<'_>]) -> bool {
    match edits.iter().rev().find(|edit| edit.name() == name) {
        Some(Edit::Remove(_)) => true,
        Some(_) => false,
        None => find(text, name).is_none(),
    }
}

/// `text` with `edits` made, for the paths where an allocation does not matter.
pub fn edited(text: &str, edits: &[Edit<'_>]) -> String {
    let mut out = Vec::with_capacity(text.len() + 128);
    write_edited(&mut out, text, edits);
    // Only complete UTF-8 strings were written, so this cannot fail.
    String::from_utf8(out).unwrap_or_default()
}

/// The index of the first `separator` in `bytes`.
#[inline(always)]
fn position(separator: char, bytes: &[u8]) -> Option<usize> {
    words::position(bytes, [separator as u8])
}

#[inline(always)]
fn pair(segment: &str) -> Option<(&str, &str)> {
    let end = position(NAME_END, segment.as_bytes())?;
    let name = &segment[..end];
    let value = &segment[end + 1..];
    (!name.is_empty() && !value.is_empty()).then_some((name, value))
}

/// Whether a value is `false`. Java reads booleans without regard to case.
pub(crate) fn is_false(value: &str) -> bool {
    value.eq_ignore_ascii_case("false")
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn several_names_are_found_as_each_alone(text in "(A|AB|ä|\u{0}|\u{1}|\u{2}|\u{3}|\u{2}A\u{1}){0,30}") {
            let pairs: Vec<_> = text.split(VALUE_END).filter_map(|segment| segment.split_once(NAME_END)).collect();
            let plainly = |name| pairs.iter().rfind(|pair| pair.0 == name && !pair.1.is_empty()).map(|pair| pair.1);
            let expected = ["A", "AB"].map(plainly);
            assert_eq!(["A", "AB"].map(|name| find(&text, name)), expected);
            assert_eq!(find_each(text.as_bytes(), ["A", "AB"]), expected.map(|value| value.map(str::as_bytes)));
        }
    }

    const TEXT: &str = "KEYS\u{1}a b\u{2}TAGS\u{1}TagA\u{2}";

    proptest::proptest! {
        #[test]
        fn separators_are_found_wherever_they_stand(text in "[a-k\u{0}-\u{3}\u{82}]{0,40}") {
            proptest::prop_assert_eq!(position(VALUE_END, text.as_bytes()), text.find(VALUE_END));
        }
    }

    #[test]
    fn finds_the_last_of_a_repeated_name() {
        let text = "A\u{1}1\u{2}B\u{1}x\u{1}y\u{2}A\u{1}2";
        assert_eq!(find(text, "A"), Some("2"), "the last separator may be missing");
        assert_eq!(find(text, "B"), Some("x\u{1}y"), "a value goes on behind a second separator");
        assert_eq!(find(text, "C"), None);
    }

    #[test]
    fn segments_without_name_or_value_do_not_exist() {
        let text = "\u{2}A\u{2}B\u{1}\u{2}\u{1}v\u{2}C\u{1}1\u{2}";
        assert_eq!(iterate(text).collect::<Vec<_>>(), [("C", "1")]);
    }

    #[test]
    fn pairs_are_the_same_from_both_ends() {
        for text in ["", "\u{2}", TEXT, "A\u{1}1", "\u{2}\u{2}A\u{1}1\u{2}B", "标\u{1}签\u{2}é\u{1}\u{1}"] {
            let expected: Vec<_> = text.split(VALUE_END).filter_map(pair).collect();
            assert_eq!(iterate(text).collect::<Vec<_>>(), expected);
            let mut backwards: Vec<_> = iterate(text).rev().collect();
            backwards.reverse();
            assert_eq!(backwards, expected);
        }
    }

    #[test]
    fn appending_adds_the_missing_separator() {
        let mut text = "A\u{1}1".to_owned();
        append(&mut text, "B", "2");
        append(&mut text, "C", "");
        assert_eq!(text, "A\u{1}1\u{2}B\u{1}2\u{2}");
    }

    #[test]
    fn keys_are_split_by_single_spaces() {
        assert_eq!(keys("KEYS\u{1} a  b \u{2}").collect::<Vec<_>>(), ["a", "b"]);
        assert_eq!(keys("TAGS\u{1}a").count(), 0);
    }

    #[test]
    fn edits_touch_only_what_they_name() {
        assert_eq!(edited(TEXT, &[]), TEXT);
        assert_eq!(edited(TEXT, &[Edit::Remove("KEYS")]), "TAGS\u{1}TagA\u{2}");
        assert_eq!(edited(TEXT, &[Edit::Set("KEYS", "c")]), "TAGS\u{1}TagA\u{2}KEYS\u{1}c\u{2}");
        assert_eq!(edited(TEXT, &[Edit::SetIfAbsent("KEYS", "c")]), TEXT);
        assert_eq!(edited("A\u{1}1", &[Edit::SetIfAbsent("B", "2")]), "A\u{1}1\u{2}B\u{1}2\u{2}");
        assert_eq!(edited("A\u{1}1", &[Edit::Append("B\u{1}2\u{2}")]), "A\u{1}1\u{2}B\u{1}2\u{2}");
        assert_eq!(edited("", &[Edit::Append("B\u{1}2\u{2}"), Edit::Set("A", "1")]), "B\u{1}2\u{2}A\u{1}1\u{2}");
        assert_eq!(edited("A\u{1}1", &[Edit::Remove("B")]), "A\u{1}1", "nothing to change, nothing changed");
    }

    #[test]
    fn edits_are_made_one_after_another() {
        let one = Edit::Set("A", "1");
        let two = Edit::Set("A", "2");
        let if_absent = Edit::SetIfAbsent("A", "3");
        for (edits, expected) in [
            ([one, two], "A\u{1}2\u{2}"),
            ([one, if_absent], "A\u{1}1\u{2}"),
            ([if_absent, one], "A\u{1}1\u{2}"),
            ([if_absent, if_absent], "A\u{1}3\u{2}"),
            ([one, Edit::Remove("A")], ""),
            ([Edit::Remove("A"), if_absent], "A\u{1}3\u{2}"),
        ] {
            assert_eq!(edited("", &edits), expected, "{edits:?}");
        }
        assert_eq!(edited("A\u{1}0", &[Edit::Remove("A"), if_absent]), "A\u{1}3\u{2}");
    }
}
