//! The requests of a transactional producer, built by hand so that they can be wrong.

use metaq::proto::message::{ids, properties, system};
use metaq::proto::remoting::requests::{EndTransaction, PullHeader, SendHeader, SendNames, SendResponse};
use metaq::proto::remoting::{request, response, Command, Text};

use super::transaction_support::PRODUCERS;
use crate::client::body_of;
use crate::cluster::{AUDITORS, QUEUES, TOPIC};
use crate::random::Stream;

/// A half message that is stored.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Prepared {
    pub message: u64,
    pub offset: i64,
    pub position: i64,
}

impl Prepared {
    /// END_TRANSACTION, as a producer sends it by itself.
    pub fn end(&self, decision: i32) -> Command {
        self.end_as(PRODUCERS, decision, false)
    }

    /// END_TRANSACTION as the response to a back-check.
    pub fn answer(&self, decision: i32) -> Command {
        self.end_as(PRODUCERS, decision, true)
    }

    pub fn end_as(&self, group: &str, decision: i32, from_transaction_check: bool) -> Command {
        let header = EndTransaction {
            topic: None,
            producer_group: group.into(),
            tran_state_table_offset: self.offset,
            commit_log_offset: self.position,
            commit_or_rollback: decision,
            from_transaction_check,
            msg_id: None,
            transaction_id: Some(key(self.message).into()),
        };
        Command::request(request::END_TRANSACTION).with_ext(&header)
    }
}

/// A half message, which may ask not to be checked for so many seconds.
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
    // None of these may change what becomes of a half message.
    let ignored = [(properties::WAIT, "false"), (properties::DELAY, "3"), (properties::TRANSACTION_CHECK_TIMES, "99")];
    for (name, value) in ignored.into_iter().filter(|_| random.chance(150)) {
        properties::append(&mut text, name, value);
    }
    if let Some(seconds) = immunity_s {
        properties::append(&mut text, properties::CHECK_IMMUNITY_TIME_IN_SECONDS, &seconds.to_string());
    }
    let header = SendHeader {
        producer_group: PRODUCERS.into(),
        topic: TOPIC.into(),
        default_topic: "TBW102".into(),
        default_topic_queue_nums: QUEUES as i32,
        queue_id,
        sys_flag: 4,
        properties: Text::plain(&text),
        ..SendHeader::default()
    };
    let code = request::SEND_MESSAGE_V2;
    let body = body_of(message, random.below(300) as usize);
    Command::request(code).with_ext(&(SendNames::of(code), &header)).with_body(body)
}

/// Where the response to a half message says that it is stored.
pub(crate) fn prepared(message: u64, answer: &Command) -> Option<Prepared> {
    if answer.code != response::SUCCESS {
        return None;
    }
    let ext = answer.ext_fields().ok()?;
    let sent = SendResponse::decode(&ext).ok()?;
    let position = ids::parse_offset_message_id(&sent.msg_id).ok()?.1 .0 as i64;
    Some(Prepared { message, offset: sent.queue_offset, position })
}

/// A pull of the transactions that were given up.
pub(super) fn pull_given_up(queue_offset: i64) -> Command {
    Command::request(request::PULL_MESSAGE).with_ext(&PullHeader {
        consumer_group: AUDITORS.into(),
        topic: system::TRANS_CHECK_MAX_TIME_TOPIC.into(),
        queue_id: 0,
        queue_offset,
        max_msg_nums: 32,
        sys_flag: 4,
        commit_offset: 0,
        suspend_timeout_millis: 0,
        subscription: Some("*".into()),
        sub_version: 0,
        expression_type: None,
        max_msg_bytes: None,
        request_source: None,
        proxy_forward_client_id: None,
    })
}

/// The id of a message's transaction.
pub(super) fn key(message: u64) -> String {
    format!("K{message:08}")
}
