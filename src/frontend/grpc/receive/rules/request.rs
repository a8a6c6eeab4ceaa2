//! Validates a ReceiveMessage request, and turns it into the parameters of a POP.

use std::ops::RangeInclusive;

use crate::broker::pop::{BATCH_MAX, Hide, Holder};
use crate::frontend::grpc::status::invisible_ms;
use crate::proto::filter::ExpressionType;
use crate::proto::grpc::{ReceiveMessageRequest, Status, Time, code, inbound};

/// The longest poll time, and the default.
pub(crate) const POLL_MS_MAX: i64 = 20_000;
/// How long before the client's deadline a poll ends.
const MARGIN_MS: u64 = 1_000;
const ATTEMPT_ID_BYTES_MAX: usize = 255;

/// The validated fields of a request.
#[derive(Debug)]
pub(crate) struct Parameters<'a> {
    /// The broker of the queue that the request names, if it names one.
    pub broker_name: Option<&'a str>,
    pub messages_max: i32,
    pub hide: Hide,
    /// The poll time that the client asks for.
    pub poll_ms: u64,
    pub expression: (ExpressionType, &'a str),
}

impl<'a> Parameters<'a> {
    /// `holder` is the client, and `invisible_range_ms` the invisible times that the broker's settings allow.
    pub(crate) fn of(
        request: &'a ReceiveMessageRequest,
        holder: Holder,
        invisible_range_ms: RangeInclusive<u64>,
    ) -> Result<Parameters<'a>, Status> {
        if request.batch_size < 1 {
            return Err(Status::refusal(code::BAD_REQUEST, "the batch size has to be at least 1"));
        }
        if request.attempt_id().len() > ATTEMPT_ID_BYTES_MAX {
            let why = format!("an attempt id has at most {ATTEMPT_ID_BYTES_MAX} bytes");
            return Err(Status::refusal(code::BAD_REQUEST, why));
        }
        let hide = if request.auto_renew {
            Hide::WhileAlive(holder)
        } else {
            let (min, max) = invisible_range_ms.into_inner();
            Hide::For(invisible_ms(&request.invisible_duration, min, max)?)
        };
        let broker = request.message_queue.as_ref().and_then(|queue| queue.broker.as_ref());
        Ok(Parameters {
            broker_name: broker.map(|broker| broker.name.as_str()).filter(|name| !name.is_empty()),
            messages_max: request.batch_size.min(BATCH_MAX as i32),
            hide,
            poll_ms: request.long_polling_timeout.as_ref().map_or(POLL_MS_MAX, Time::ms).clamp(0, POLL_MS_MAX) as u64,
            expression: inbound::expression(&request.filter_expression)?,
        })
    }

    /// How long to wait for messages if the client gives up in `left_ms`. The response has to reach it before that.
    pub(crate) fn wait_ms(&self, left_ms: u64) -> u64 {
        self.poll_ms.min(left_ms - MARGIN_MS.min(left_ms / 2))
    }
}
