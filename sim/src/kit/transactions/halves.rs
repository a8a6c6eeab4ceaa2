//! The requests of a transactional producer, built by hand so that they can be wrong.

use metaq::proto::message::{ids, properties, system};
use metaq::proto::remoting::requests::SendResponse;
use metaq::proto::remoting::{Command, response};

use super::sellers::PRODUCERS;
use crate::client::requests::{self, Pull, SendMessage};
use crate::payload::body_of;
use crate::random::Stream;
use crate::well_known::{AUDITORS, TOPIC};

/// A stored half message: its number, its queue offset and its position in the commit log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Prepared {
    pub message: u64,
    pub offset: i64,
    pub position: i64,
}

impl Prepared {
    /// END_TRANSACTION as a producer sends it after its local transaction, without a back-check.
    pub fn end(&self, decision: i32) -> Command {
        self.end_as(PRODUCERS, decision, false)
    }

    /// END_TRANSACTION as the response to a back-check.
    pub fn answer(&self, decision: i32) -> Command {
        self.end_as(PRODUCERS, decision, true)
    }

    pub fn end_as(&self, group: &str, decision: i32, from_transaction_check: bool) -> Command {
        let id = key(self.message);
        requests::end_transaction(group, &id, self.offset, self.position, decision, from_transaction_check)
    }
}

/// The send of a half message. `immunity_s` sets the time before its first back-check.
pub(crate) fn half(message: u64, queue_id: i32, immunity_s: Option<u64>, random: &mut Stream) -> Command {
    let mut text = String::new();
    let key = key(message);
    let pairs = [
        (properties::TRANSACTION_PREPARED, "true"),
        (properties::PRODUCER_GROUP, PRODUCERS),
        (properties::UNIQ_KEY, key.as_str()),
        (properties::TAGS, "sale"),
    ];
    pairs.iter().for_each(|(name, value)| properties::append(&mut text, name, value));
    // Some half messages get these properties, none of which may change how the broker treats them.
    let ignored = [(properties::WAIT, "false"), (properties::DELAY, "0"), (properties::TRANSACTION_CHECK_TIMES, "99")];
    for (name, value) in ignored.into_iter().filter(|_| random.chance(150)) {
        properties::append(&mut text, name, value);
    }
    if let Some(seconds) = immunity_s {
        properties::append(&mut text, properties::CHECK_IMMUNITY_TIME_IN_SECONDS, &seconds.to_string());
    }
    let body = body_of(message, random.below(300) as usize);
    SendMessage { group: PRODUCERS, properties: text, ..SendMessage::new(TOPIC, queue_id) }.command(body)
}

/// Reads a half message's offset and position from the response to its send; `None` if the send failed.
pub(crate) fn prepared(message: u64, answer: &Command) -> Option<Prepared> {
    if answer.code != response::SUCCESS {
        return None;
    }
    let ext = answer.ext_fields().ok()?;
    let sent = SendResponse::decode(&ext).ok()?;
    let position = ids::parse_offset_message_id(&sent.msg_id).ok()?.1.0 as i64;
    Some(Prepared { message, offset: sent.queue_offset, position })
}

/// A pull of the half messages that the broker has given up after too many back-checks.
pub(crate) fn pull_given_up(queue_offset: i64) -> Command {
    Pull::new(AUDITORS, system::TRANS_CHECK_MAX_TIME_TOPIC, 0, queue_offset as u64).command()
}

/// The id of a message's transaction.
pub(crate) fn key(message: u64) -> String {
    format!("K{message:08}")
}

/// The send of a message that stays pending: a half message that is never decided, or a timed message that is due in
/// ten hours.
pub(crate) fn waiting(number: u64, is_half: bool, queue_id: i32) -> Command {
    let mut text = String::new();
    let key = format!("waiting-{number}");
    properties::append(&mut text, properties::UNIQ_KEY, &key);
    match is_half {
        true => {
            properties::append(&mut text, properties::TRANSACTION_PREPARED, "true");
            properties::append(&mut text, properties::PRODUCER_GROUP, "sellers");
        }
        // The delay is relative to the arrival, so each attempt to send the message has another due time.
        false => properties::append(&mut text, properties::TIMER_DELAY_MS, "36000000"),
    }
    SendMessage { group: "sellers", properties: text, ..SendMessage::new(TOPIC, queue_id) }.command("waits")
}
