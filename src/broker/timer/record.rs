//! Parses a record of the timer topic, and builds the copy that is stored when it is due.
//!
//! A recall is a record that waits for the same second as its message. After a start, the timer delivers nothing while
//! inherited records are unconfirmed, because they may be recalls.

use std::borrow::Cow;

use super::accept::DueSecond;
use crate::broker::delay::{DueError, DueMessage, real_destination};
use crate::env::Millis;
use crate::proto::QueueOffset;
use crate::proto::message::{RecallHandle, RecordView, hash, properties, system};
use crate::store::timer::{Pending, PendingKind};

/// The queue of the timer topic that holds all its records.
pub const TIMER_QUEUE: u32 = 0;

/// Seconds after which a record that has longer to wait is put into the log again: RocketMQ's `timerRollWindowSlot`.
pub const ROLL_WINDOW_SEC: i64 = 172_800;
/// A record that is due more than `ROLL_WINDOW_SEC` ahead is rewritten after that time. If less than this many seconds
/// would then remain, it is rewritten after half that time instead, so that its last wait is not short.
const ROLL_REST_SEC: i64 = ROLL_WINDOW_SEC / 3;

/// Builds the timer log entry for `view`, the timer topic's record at offset `number`, which is read at `now`.
///
/// # Errors
/// Why the record must be skipped. RocketMQ's timer stops at such a record for good.
pub fn pending(view: &RecordView<'_>, number: QueueOffset, now: Millis) -> Result<Pending, DueError> {
    let is_ours = view.topic_bytes() == system::TIMER_TOPIC.as_bytes()
        && view.queue_id() == TIMER_QUEUE as i32
        && view.queue_offset() == number;
    if !is_ours {
        return Err(DueError::OtherRecord);
    }
    let text = view.properties();
    let out_ms: i64 = properties::find_number(&text, properties::TIMER_OUT_MS).ok_or(DueError::NoTime)?;
    let due = DueSecond::of_out_ms(out_ms);
    let recalls = properties::find(&text, properties::TIMER_DEL_UNIQKEY).is_some();
    let (second, kind) = match roll_at(due, now) {
        Some(roll) => (roll, PendingKind::Roll),
        None if recalls => (due, PendingKind::Recall),
        None => (due, PendingKind::Deliver),
    };
    let record = view.physical_offset();
    Ok(Pending { kind, second: second.0, previous: None, record, size: view.total_size(), number })
}

/// When a record with a distant due time has to be rewritten to the timer topic; `None` if it can wait in place.
fn roll_at(due: DueSecond, now: Millis) -> Option<DueSecond> {
    let now = DueSecond::last_begun(now).0;
    let left = due.0.saturating_sub(now);
    if left < ROLL_WINDOW_SEC {
        return None;
    }
    let rest = left - ROLL_WINDOW_SEC;
    let window = if rest < ROLL_REST_SEC { ROLL_WINDOW_SEC / 2 } else { ROLL_WINDOW_SEC };
    Some(DueSecond(now + window))
}

/// The destination of a due record's copy: its real queue, or with `again` the timer topic. The copy's new properties
/// are appended to `added`; it must not keep the record's values of [`REPLACED`], nor its relative delays.
///
/// # Errors
/// If the record does not match its timer log entry, or has no valid destination.
pub fn copy_of<'a>(
    view: &RecordView<'a>,
    due: &Pending,
    again: bool,
    now: Millis,
    added: &mut String,
) -> Result<DueMessage<'a>, DueError> {
    let is_same = view.topic_bytes() == system::TIMER_TOPIC.as_bytes()
        && view.queue_id() == TIMER_QUEUE as i32
        && view.queue_offset() == due.number;
    if !is_same {
        return Err(DueError::OtherRecord);
    }
    let text = view.properties();
    for name in RELATIVE_TIMES {
        let Some(value) = properties::find(&text, name) else { continue };
        if again || value.starts_with([SERVED_MARK, '-']) {
            properties::append(added, name, value);
        } else {
            properties::append(added, name, &format!("{SERVED_MARK}{value}"));
        }
    }
    if again {
        let is_chosen = properties::find(&text, properties::CHOSEN_ID).is_some();
        if is_chosen {
            properties::append(added, properties::CHOSEN_ID, "true");
        }
        if is_chosen || properties::find(&text, properties::TIMER_DEL_UNIQKEY).is_some() {
            properties::append(added, properties::TIMER_FIRST_OFFSET, &first_number(&text, due.number).0.to_string());
        }
    }
    let mut add = |name: &str, value: i64| properties::append(added, name, &value.to_string());
    add(properties::TIMER_QUEUE_OFFSET, due.number.0 as i64);
    if again {
        let times: i64 = properties::find_number(&text, properties::TIMER_ROLL_TIMES).unwrap_or(0);
        add(properties::TIMER_ROLL_TIMES, times.saturating_add(1));
        let tags_code = properties::find(&text, properties::TAGS).map_or(0, hash::tags_code);
        return Ok(DueMessage { topic: Cow::Borrowed(system::TIMER_TOPIC), queue_id: TIMER_QUEUE as i32, tags_code });
    }
    add(properties::TIMER_ENQUEUE_MS, view.store_timestamp().0);
    add(properties::TIMER_DEQUEUE_MS, now.0);
    real_destination(&text)
}

/// The properties that the timer sets anew on each copy, so that old values must be removed.
pub const REPLACED: [&str; 4] = [
    properties::TIMER_QUEUE_OFFSET,
    properties::TIMER_ROLL_TIMES,
    properties::TIMER_ENQUEUE_MS,
    properties::TIMER_DEQUEUE_MS,
];

const RELATIVE_TIMES: [&str; 2] = [properties::TIMER_DELAY_SEC, properties::TIMER_DELAY_MS];

/// All properties of which [`copy_of`] gives the copy its own values.
pub(crate) const REWRITTEN: [&str; 8] = [
    REPLACED[0],
    REPLACED[1],
    REPLACED[2],
    REPLACED[3],
    RELATIVE_TIMES[0],
    RELATIVE_TIMES[1],
    properties::CHOSEN_ID,
    properties::TIMER_FIRST_OFFSET,
];

/// The sign that a delivered copy has before its relative delay. Clients read the same number. When a consumer sends the
/// message on, the sign tells the delay that is over from one that the consumer has set anew, even to the same value.
pub(crate) const SERVED_MARK: char = '+';

/// If this record is a copy made by the timer, the offset of its original in the timer topic.
pub fn copied_number(view: &RecordView<'_>) -> Option<u64> {
    // Fast path: nearly no record has this property, so search the bytes before parsing them.
    memchr::memmem::find(view.properties_bytes(), properties::TIMER_QUEUE_OFFSET.as_bytes())?;
    properties::find_number(&view.properties(), properties::TIMER_QUEUE_OFFSET)
}

/// Where the recall or the message with a chosen id at offset `number` of the timer topic was stored before any roll.
pub(crate) fn first_number(text: &str, number: QueueOffset) -> QueueOffset {
    if let Some(first) = properties::find_number(text, properties::TIMER_FIRST_OFFSET) {
        return QueueOffset(first);
    }
    // The rolls of 0.7.0 name only the copy before. A message that it has rolled twice may be older than any recall.
    let rolls: u64 = properties::find_number(text, properties::TIMER_ROLL_TIMES).unwrap_or(0);
    if rolls > 1 && properties::find(text, properties::TIMER_DEL_UNIQKEY).is_none() {
        return QueueOffset(0);
    }
    properties::find_number(text, properties::TIMER_QUEUE_OFFSET).map_or(number, QueueOffset)
}

/// Whether a recall that was [first stored](first_number) at `recall` cancels the message of its name at `number`. A later
/// message with a generated id is a late retry, and is cancelled too. One with a chosen id is a new message.
pub(crate) fn is_cancelled(text: &str, number: QueueOffset, recall: QueueOffset) -> bool {
    properties::find(text, properties::CHOSEN_ID).is_none() || first_number(text, number) < recall
}

/// The name by which a recall refers to the message with these properties: its real topic and UNIQ_KEY.
pub fn recall_name(text: &str) -> Option<String> {
    let topic = properties::find(text, properties::REAL_TOPIC)?;
    Some(format!("{topic}+{}", properties::find(text, properties::UNIQ_KEY)?))
}

/// The possible [names](recall_name) of the message that a record with these properties recalls. `TIMER_DEL_UNIQKEY` is
/// `topic+key` in RocketMQ 5.3.2 and 5.3.3. Other releases write the bare key, which refers to the record's own topic.
pub(crate) fn recalled_names(text: &str) -> Vec<String> {
    let Some(named) = properties::find(text, properties::TIMER_DEL_UNIQKEY) else { return Vec::new() };
    let topic = properties::find(text, properties::REAL_TOPIC).unwrap_or_default();
    let in_topic = format!("{topic}+{named}");
    match named.split_once('+') {
        None => vec![in_topic],
        Some((prefix, _)) if prefix == topic => vec![named.to_owned()],
        // The text before the `+` is either another topic's name, or part of a bare key that contains a plus sign. So
        // return the name for both readings.
        Some(_) => vec![named.to_owned(), in_topic],
    }
}

/// The body of a record that recalls a message.
pub const RECALL_BODY: &[u8] = b"0";
/// The tag of a record that recalls a message.
pub const RECALL_TAG: &str = "_RECALL_TAG_";

/// The properties of the record with which a producer of `group` recalls the message of `handle`.
pub fn recall_text(handle: &RecallHandle, group: &str, due: DueSecond, now: Millis) -> String {
    let RecallHandle { topic, deliver_at, unique_key, .. } = handle;
    let mut text = String::with_capacity(256);
    for (name, value) in [
        (properties::TIMER_DEL_UNIQKEY, &*format!("{topic}+{unique_key}")),
        (properties::REAL_TOPIC, topic),
        (properties::BORN_TIMESTAMP, &now.0.to_string()),
        (properties::TIMER_DELIVER_MS, &deliver_at.0.to_string()),
        (properties::UNIQ_KEY, unique_key),
        (properties::PRODUCER_GROUP, group),
        (properties::TAGS, RECALL_TAG),
        (properties::TIMER_OUT_MS, &due.out_ms().to_string()),
        (properties::REAL_QUEUE_ID, "0"),
    ] {
        properties::append(&mut text, name, value);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::message::{BodyCrc, NewRecord, Parsed, encode_record, parse, patch_offsets};

    const RECORDS: &[u8] = include_bytes!("../../../tests/vectors/store/captured/records.bin");

    /// The record with which a RocketMQ 5.3.2 broker recalled a message.
    fn captured() -> RecordView<'static> {
        match parse(&RECORDS[6166..], BodyCrc::Verify) {
            Ok(Parsed::Record(view)) => view,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_message_is_taken_back_with_rocketmqs_record() {
        let captured = captured();
        let text = captured.properties();
        let deliver_at = Millis(properties::find_number(&text, properties::TIMER_DELIVER_MS).unwrap());
        let unique_key = properties::find(&text, properties::UNIQ_KEY).unwrap().to_owned();
        let handle = RecallHandle { topic: "TopicTest".to_owned(), broker: String::new(), deliver_at, unique_key };
        let ours = recall_text(&handle, "pg_demo", DueSecond::at(deliver_at), captured.born_timestamp());
        let sorted = |text: &str| {
            let mut pairs: Vec<_> = properties::iterate(text).map(|(n, v)| format!("{n}={v}")).collect();
            pairs.sort();
            pairs
        };
        assert_eq!(sorted(&ours), sorted(&text));
        assert_eq!((captured.body(), captured.topic_bytes()), (RECALL_BODY, system::TIMER_TOPIC.as_bytes()));
    }

    #[test]
    fn apaches_record_is_a_unit_of_its_second() {
        let captured = captured();
        let number = captured.queue_offset();
        let unit = pending(&captured, number, captured.store_timestamp()).unwrap();
        assert_eq!((unit.kind, unit.second), (PendingKind::Recall, 1_796_027_472));
        assert_eq!(pending(&captured, QueueOffset(77), Millis(0)), Err(DueError::OtherRecord));
        let two_days = Millis((unit.second - ROLL_WINDOW_SEC) * 1000);
        for (now, rolls) in [(two_days, true), (two_days.plus(1000), false)] {
            let kind = pending(&captured, number, now).unwrap().kind;
            assert_eq!(kind == PendingKind::Roll, rolls, "at {now:?}");
        }
    }

    #[test]
    fn a_recall_cancels_a_chosen_id_only_if_it_was_stored_before_also_after_rolls() {
        let [before, recall, after] = [0, 1, 2].map(QueueOffset);
        let chosen = "TIMER_OUT_MS\u{1}1\u{2}CHOSEN_ID\u{1}true\u{2}";
        assert!(is_cancelled(chosen, before, recall) && !is_cancelled(chosen, after, recall));
        assert!(is_cancelled("", after, recall), "a late retry with a generated id");
        assert!(is_cancelled(&format!("{chosen}TIMER_QUEUE_OFFSET\u{1}0\u{2}"), after, recall), "rolled by 0.7.0");
        let twice = format!("{chosen}TIMER_QUEUE_OFFSET\u{1}2\u{2}TIMER_ROLL_TIMES\u{1}2\u{2}");
        assert!(is_cancelled(&twice, QueueOffset(3), recall), "rolled twice by 0.7.0");
        let once = format!("{chosen}TIMER_QUEUE_OFFSET\u{1}2\u{2}TIMER_ROLL_TIMES\u{1}1\u{2}");
        assert!(!is_cancelled(&once, QueueOffset(3), recall), "sent after the recall, and rolled once by 0.7.0");
        let old_recall = "TIMER_DEL_UNIQKEY\u{1}T+K\u{2}TIMER_QUEUE_OFFSET\u{1}1\u{2}TIMER_ROLL_TIMES\u{1}2\u{2}";
        assert!(is_cancelled(chosen, before, first_number(old_recall, after)), "a recall that 0.7.0 has rolled twice");

        for text in [chosen, "TIMER_OUT_MS\u{1}1\u{2}TIMER_DEL_UNIQKEY\u{1}T+K\u{2}"] {
            let mut bytes = Vec::new();
            encode_record(&mut bytes, &NewRecord::copy_of(&captured(), system::TIMER_TOPIC, text)).unwrap();
            let Ok(Parsed::Record(view)) = parse(&bytes, BodyCrc::Verify) else { panic!("no record") };
            let mut rolled = String::new();
            copy_of(&view, &pending(&view, before, Millis(0)).unwrap(), true, Millis(0), &mut rolled).unwrap();
            assert_eq!(first_number(&rolled, after), before);
            assert_eq!(is_cancelled(&rolled, after, before), text != chosen);
        }
    }

    #[test]
    fn the_first_offset_outlives_every_roll_and_ends_with_the_delivery() {
        const KEPT: &str = "TIMER_OUT_MS\u{1}1\u{2}REAL_TOPIC\u{1}T\u{2}REAL_QID\u{1}0\u{2}";
        let added_to = |text: &str, number: u64, again: bool| {
            let number = QueueOffset(number);
            let mut bytes = Vec::new();
            encode_record(&mut bytes, &NewRecord::copy_of(&captured(), system::TIMER_TOPIC, text)).unwrap();
            patch_offsets(&mut bytes, number, Default::default(), Millis(0));
            let Ok(Parsed::Record(view)) = parse(&bytes, BodyCrc::Verify) else { panic!("no record") };
            let mut added = String::new();
            copy_of(&view, &pending(&view, number, Millis(0)).unwrap(), again, Millis(0), &mut added).unwrap();
            added
        };
        for (recall, chosen) in [("TIMER_DEL_UNIQKEY\u{1}T+K\u{2}", ""), ("", "CHOSEN_ID\u{1}true\u{2}")] {
            let mut text = format!("{KEPT}{recall}{chosen}");
            for number in 5..8 {
                text = format!("{KEPT}{recall}{}", added_to(&text, number, true));
            }
            assert_eq!(first_number(&text, QueueOffset(8)), QueueOffset(5), "{text:?}");
            assert_eq!(properties::find(&added_to(&text, 8, false), properties::TIMER_FIRST_OFFSET), None);
        }
    }

    #[test]
    fn a_copy_keeps_its_relative_delay_which_is_marked_once_on_delivery() {
        for (delay, again, expected) in [("5", false, "+5"), ("5", true, "5"), ("+5", false, "+5"), ("-5", false, "-5")]
        {
            let mut text = String::new();
            for (name, value) in
                [("REAL_TOPIC", "T"), ("REAL_QID", "0"), ("TIMER_OUT_MS", "1"), ("TIMER_DELAY_MS", delay)]
            {
                properties::append(&mut text, name, value);
            }
            let mut bytes = Vec::new();
            encode_record(&mut bytes, &NewRecord::copy_of(&captured(), system::TIMER_TOPIC, &text)).unwrap();
            let Ok(Parsed::Record(view)) = parse(&bytes, BodyCrc::Verify) else { panic!("no record") };

            let due = pending(&view, QueueOffset(0), Millis(0)).unwrap();
            let mut added = String::new();
            copy_of(&view, &due, again, Millis(0), &mut added).unwrap();
            assert_eq!(properties::find(&added, "TIMER_DELAY_MS"), Some(expected), "{delay}, again: {again}");
        }
    }
}
