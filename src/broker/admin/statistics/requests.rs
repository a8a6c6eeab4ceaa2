//! Latencies by protocol and request.

use super::Histogram;
use crate::proto::remoting::request;

/// The request codes whose latency is measured. A gRPC call is recorded under the equivalent remoting code.
const CODES: [i32; 5] = [
    request::SEND_MESSAGE_V2,
    request::POP_MESSAGE,
    request::ACK_MESSAGE,
    request::CHANGE_MESSAGE_INVISIBLETIME,
    request::BATCH_ACK_MESSAGE,
];

/// How a request reached this broker.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Protocol {
    Remoting,
    Grpc,
}

#[derive(Debug, Default)]
pub(crate) struct Requests([[Histogram; CODES.len()]; 2]);

impl Requests {
    /// The latency histogram shared by all kinds of send requests.
    pub(crate) fn sends(&self, protocol: Protocol) -> &Histogram {
        &self.0[protocol as usize][0]
    }

    /// The latency histogram of a POP consumer's request; `None` for any other `code`.
    pub(crate) fn of_pop(&self, protocol: Protocol, code: i32) -> Option<&Histogram> {
        self.all(protocol).skip(1).find(|(measured, _)| *measured == code).map(|(_, latency)| latency)
    }

    pub(crate) fn all(&self, protocol: Protocol) -> impl Iterator<Item = (i32, &Histogram)> {
        let all = CODES.into_iter().zip(&self.0[protocol as usize]);
        all.filter(move |(code, _)| !matches!((protocol, *code), (Protocol::Grpc, request::BATCH_ACK_MESSAGE)))
    }
}
