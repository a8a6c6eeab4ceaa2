//! Describes gRPC calls for the trace: their methods, their statuses and the messages that they are about.

use std::collections::BTreeMap;

use metaq::proto::grpc::frame::{Frames, MESSAGE_BYTES_MAX, decode};
use metaq::proto::grpc::{self, Bytes, Method, Resource, Status, code};

use super::hpack::Header;
use super::{Phrase, excerpt, message_in};
use crate::history::Message;

/// The simulator's message numbers, by message id and by receipt or recall handle. A client may use these on any
/// connection.
pub(super) type MessageIds = BTreeMap<String, Message>;

/// The decoder state of one gRPC call, which is one HTTP/2 stream.
pub(super) struct Call {
    path: String,
    frames: [Frames; 2],
    /// The messages that the request is about.
    messages: Vec<Message>,
}

/// Collects the trace's fields from the protobuf messages of one DATA frame.
struct Reading<'a> {
    ids: &'a mut MessageIds,
    messages: Vec<Message>,
    fields: Vec<String>,
}

impl Call {
    pub(super) fn new(headers: &[Header]) -> Call {
        let path = headers.iter().find(|(name, _)| name == ":path").map_or("?", |(_, path)| path).to_owned();
        Call { path, frames: [MESSAGE_BYTES_MAX; 2].map(Frames::new), messages: Vec::new() }
    }

    pub(super) fn headers(&self, way: usize, headers: &[Header]) -> Phrase {
        const SHOWN: [&str; 4] = [":status", "grpc-timeout", "grpc-status", "grpc-message"];
        let shown = headers.iter().filter(|(name, _)| SHOWN.contains(&name.as_str()));
        let fields = Vec::from_iter(shown.map(|(name, value)| format!("{name}={value}")));
        let is_end = headers.iter().any(|(name, _)| name == "grpc-status");
        self.phrase(if is_end { " ends" } else { [" begins", " response headers"][way] }, &fields)
    }

    /// Describes the protobuf messages that a DATA frame completes. Returns `None` if it completes none.
    pub(super) fn data(&mut self, way: usize, bytes: &[u8], ids: &mut MessageIds) -> Option<Phrase> {
        let method = Method::of_path(&self.path)?;
        self.frames[way].push(bytes);
        let whole = Vec::from_iter(std::iter::from_fn(|| self.frames[way].take().ok()?));
        if whole.is_empty() {
            return None;
        }
        let mut reading = Reading { ids, messages: self.messages.clone(), fields: Vec::new() };
        for bytes in whole {
            if way == 0 {
                reading.request(method, bytes)?;
                self.messages.clone_from(&reading.messages);
            } else {
                reading.response(method, bytes)?;
            }
        }
        reading.fields.dedup();
        Some(Phrase { messages: reading.messages, ..self.phrase(["", " response"][way], &reading.fields) })
    }

    pub(super) fn phrase(&self, step: &str, fields: &[String]) -> Phrase {
        let method = self.path.strip_prefix(grpc::PATH_PREFIX).unwrap_or(&self.path);
        Phrase { head: format!("gRPC {method}{step}"), messages: self.messages.clone(), tail: fields.join(" ") }
    }
}

impl Reading<'_> {
    fn request(&mut self, method: Method, bytes: Bytes) -> Option<()> {
        match method {
            Method::SendMessage => {
                decode::<grpc::SendMessageRequest>(bytes).ok()?.messages.into_iter().for_each(|it| self.message(it))
            }
            Method::QueryRoute => self.resource("topic", decode::<grpc::QueryRouteRequest>(bytes).ok()?.topic),
            Method::ReceiveMessage => {
                let request: grpc::ReceiveMessageRequest = decode(bytes).ok()?;
                self.resource("group", request.group);
                self.resource("topic", request.message_queue.and_then(|queue| queue.topic));
                self.fields.extend(request.attempt_id.map(|id| format!("attemptId={id}")));
            }
            Method::AckMessage => decode::<grpc::AckMessageRequest>(bytes)
                .ok()?
                .entries
                .iter()
                .for_each(|it| self.named(&it.receipt_handle)),
            Method::ChangeInvisibleDuration => {
                self.named(&decode::<grpc::ChangeInvisibleDurationRequest>(bytes).ok()?.receipt_handle)
            }
            Method::ForwardMessageToDeadLetterQueue => {
                self.named(&decode::<grpc::ForwardToDeadLetterQueueRequest>(bytes).ok()?.receipt_handle)
            }
            Method::RecallMessage => self.named(&decode::<grpc::RecallMessageRequest>(bytes).ok()?.recall_handle),
            Method::EndTransaction => {
                let request: grpc::EndTransactionRequest = decode(bytes).ok()?;
                self.named(&request.message_id);
                self.fields.push(
                    match request.resolution {
                        1 => "commit",
                        2 => "rollback",
                        _ => "unknown",
                    }
                    .to_owned(),
                );
            }
            _ => {}
        }
        Some(())
    }

    fn response(&mut self, method: Method, bytes: Bytes) -> Option<()> {
        // Every response has its status in field 1.
        self.status(decode::<grpc::StatusResponse>(bytes.clone()).ok()?.status);
        match method {
            Method::ReceiveMessage => {
                decode::<grpc::ReceiveMessageResponse>(bytes).ok()?.message.into_iter().for_each(|it| self.message(it))
            }
            Method::SendMessage => {
                let entries = decode::<grpc::SendMessageResponse>(bytes).ok()?.entries;
                self.fields.extend(entries.first().map(|entry| format!("queueOffset={}", entry.offset)));
                self.ids.extend(entries.into_iter().map(|entry| entry.recall_handle).zip(self.messages.clone()));
            }
            Method::AckMessage => decode::<grpc::AckMessageResponse>(bytes)
                .ok()?
                .entries
                .into_iter()
                .for_each(|it| self.status(it.status)),
            Method::ChangeInvisibleDuration => {
                let handle = decode::<grpc::ChangeInvisibleDurationResponse>(bytes).ok()?.receipt_handle;
                self.ids.extend(self.messages.first().map(|message| (handle, *message)));
            }
            _ => {}
        }
        Some(())
    }

    fn message(&mut self, message: grpc::Message) {
        self.resource("topic", message.topic);
        let Some(number) = message_in(&message.body) else { return };
        let system = message.system_properties.unwrap_or_default();
        self.ids.extend(system.receipt_handle.into_iter().chain([system.message_id]).map(|id| (id, number)));
        self.messages.push(number);
    }

    fn named(&mut self, id: &str) {
        self.messages.extend(self.ids.get(id).filter(|_| !id.is_empty()));
    }

    fn resource(&mut self, name: &str, resource: Option<Resource>) {
        self.fields.extend(resource.map(|resource| format!("{name}={}", resource.name)));
    }

    fn status(&mut self, status: Option<Status>) {
        self.fields.extend(status.map(|status| match status.code {
            code::OK => "status=OK".to_owned(),
            code => format!("status={code} \"{}\"", excerpt(status.message.as_bytes()).unwrap_or_default()),
        }));
    }
}
