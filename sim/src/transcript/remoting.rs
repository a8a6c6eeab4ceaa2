//! Describes remoting requests and responses for the trace: by RocketMQ's names, with their main fields and the
//! messages that they are about.

use std::collections::BTreeMap;

use metaq::proto::message::record::{self, BodyCrc};
use metaq::proto::message::{batch, properties, sys_flag};
use metaq::proto::remoting::{Head, RawFrame, request, response};

use super::{Phrase, controllers, excerpt, message_in};
use crate::history::Message;
use crate::net::request_name;

/// The header fields that traces omit, because they rarely explain anything. All others are shown, so a new request
/// needs no entry here.
const HIDDEN: &[&str] = &[
    "MSG_REGION",
    "TRACE_ON",
    "batchUniqId",
    "bname",
    "bodyCrc32",
    "clusterName",
    "commitOrRollback",
    "compressed",
    "expressionType",
    "forbiddenType",
    "groupSysFlag",
    "haServerAddr",
    "maxMsgBytes",
    "maxMsgNums",
    "msgId",
    "offsetDelta",
    "offsetMsgId",
    "originMsgId",
    "producerGroup",
    "recallHandle",
    "subVersion",
    "suspendTimeoutMillis",
    "sysFlag",
    "topicSysFlag",
    "transactionId",
];

/// Properties of a send that change what the broker does with it.
const PROPERTIES: [&str; 6] = [
    properties::TRANSACTION_PREPARED,
    properties::DELAY,
    properties::TIMER_DELAY_SEC,
    properties::TIMER_DELAY_MS,
    properties::TIMER_DELIVER_MS,
    properties::TAGS,
];

/// Remembers the requests of one connection, since a response names neither its request code nor, often, its messages.
#[derive(Default)]
pub(super) struct Exchange {
    /// The requests so far, by direction and `opaque`.
    requests: BTreeMap<(usize, i32), Request>,
    /// The timed messages that were sent on this connection, by their recall handles.
    handles: BTreeMap<String, Vec<Message>>,
}

#[derive(Clone)]
struct Request {
    code: i32,
    messages: Vec<Message>,
    /// The request's `topic` and `queueId` fields, which are shown again with its response.
    queue: Vec<String>,
}

impl Exchange {
    /// Describes a frame that was sent in direction `way`. `stored_at` returns the messages at a position of the
    /// receiver's commit log.
    pub(super) fn describe(
        &mut self,
        way: usize,
        frame: &RawFrame<'_>,
        stored_at: impl Fn(u64) -> Vec<Message>,
    ) -> Phrase {
        match Head::parse(frame.serialization, frame.header) {
            Ok(head) if head.is_response() => self.response(way, &head, frame.body),
            Ok(head) => self.request(way, &head, frame.body, stored_at),
            Err(error) => Phrase::of(format!("frame bytes={} ({error})", frame.len)),
        }
    }

    fn request(&mut self, way: usize, head: &Head<'_>, body: &[u8], stored_at: impl Fn(u64) -> Vec<Message>) -> Phrase {
        let number = |name: &str| head.ext.str(name).and_then(|value| value.parse::<u64>().ok());
        let stored = |name: &str| number(name).map_or(Vec::new(), &stored_at);
        let mut name = request_name(head.code);
        let mut fields = fields(head);
        let messages = match head.code {
            request::SEND_MESSAGE | request::SEND_MESSAGE_V2 | request::SEND_BATCH_MESSAGE => {
                fields = send_fields(head);
                sent(head, body)
            }
            request::END_TRANSACTION => {
                name.push_str(match number("commitOrRollback").map(|decision| decision as i32) {
                    Some(sys_flag::TRANSACTION_COMMIT) => " commit",
                    Some(sys_flag::TRANSACTION_ROLLBACK) => " rollback",
                    _ => " unknown",
                });
                stored("commitLogOffset")
            }
            request::CONSUMER_SEND_MSG_BACK | request::VIEW_MESSAGE_BY_ID => stored("offset"),
            request::RECALL_MESSAGE => {
                head.ext.str("recallHandle").and_then(|handle| self.handles.get(&*handle).cloned()).unwrap_or_default()
            }
            code => content(Some(code), body, &mut fields),
        };
        if head.is_oneway() {
            fields.push("(one-way)".to_owned());
        } else {
            let names_queue = |field: &&String| field.starts_with("topic=") || field.starts_with("queueId=");
            let queue = fields.iter().filter(names_queue).cloned().collect();
            self.requests.insert((way, head.opaque), Request { code: head.code, messages: messages.clone(), queue });
        }
        Phrase { head: name, messages, tail: fields.join(" ") }
    }

    fn response(&mut self, way: usize, head: &Head<'_>, body: &[u8]) -> Phrase {
        let status = response::name(head.code).map_or_else(|| format!("code {}", head.code), str::to_owned);
        // Keep the request in the map, since a fault may duplicate its response.
        let request = self.requests.get(&(1 - way, head.opaque)).cloned();
        let code = request.as_ref().map(|request| request.code);
        let (name, mut messages, mut fields) = match request {
            Some(request) => {
                (format!("{} response {status}", request_name(request.code)), request.messages, request.queue)
            }
            None => (format!("response {status}"), Vec::new(), Vec::new()),
        };
        if let Some(handle) = head.ext.str("recallHandle") {
            self.handles.insert(handle.into_owned(), messages.clone());
        }
        let own: Vec<String> = self::fields(head).into_iter().filter(|field| !fields.contains(field)).collect();
        fields.extend(own);
        messages.extend(content(code, body, &mut fields));
        let remark =
            head.remark.filter(|_| head.code != response::SUCCESS).and_then(|text| excerpt(text.str().as_bytes()));
        fields.extend(remark.filter(|remark| !remark.is_empty()).map(|remark| format!("\"{remark}\"")));
        Phrase { head: name, messages, tail: fields.join(" ") }
    }
}

fn fields(head: &Head<'_>) -> Vec<String> {
    let shown = head.ext.iter().filter_map(|field| {
        let name = field.name.str();
        let value = excerpt(field.value?.str().as_bytes())?;
        let is_default = matches!(
            (&*name, value.as_str()),
            (_, "" | "false") | ("suggestWhichBrokerId", "0") | ("subscription", "*")
        );
        (!is_default && !HIDDEN.contains(&&*name)).then(|| format!("{name}={value}"))
    });
    shown.collect()
}

/// A field of a send, which has a one-letter name in SEND_MESSAGE_V2.
fn send_field(head: &Head<'_>, name: &str, letter: &str) -> Option<String> {
    head.ext.str(letter).or_else(|| head.ext.str(name)).map(String::from)
}

fn send_fields(head: &Head<'_>) -> Vec<String> {
    let field = |(name, letter)| send_field(head, name, letter).map(|value| format!("{name}={value}"));
    let all = send_field(head, "properties", "i").unwrap_or_default();
    let property = |name| properties::find(&all, name).map(|value| format!("{name}={value}"));
    let fields = [("topic", "b"), ("queueId", "e")].into_iter().filter_map(field);
    fields.chain(PROPERTIES.into_iter().filter_map(property)).collect()
}

fn sent(head: &Head<'_>, body: &[u8]) -> Vec<Message> {
    if head.code == request::SEND_BATCH_MESSAGE || send_field(head, "batch", "m").as_deref() == Some("true") {
        batch::items(body).map_while(Result::ok).filter_map(|item| message_in(item.body)).collect()
    } else {
        message_in(body).into_iter().collect()
    }
}

/// Returns the messages in a body that consists of stored records. For any other body, adds a description to `fields`.
fn content(request: Option<i32>, body: &[u8], fields: &mut Vec<String>) -> Vec<Message> {
    let records = record::iterate(body, BodyCrc::Trust).map_while(Result::ok);
    let messages: Vec<Message> = records.filter_map(|record| message_in(record.body())).collect();
    if messages.is_empty() && !body.is_empty() {
        let text = request.and_then(|code| controllers::describe(code, body)).or_else(|| excerpt(body));
        fields.push(text.unwrap_or_else(|| format!("bodyBytes={}", body.len())));
    }
    messages
}
