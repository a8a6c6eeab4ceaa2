//! The responses to GET_TIMER_CHECK_POINT (60) and GET_TIMER_METRICS (61). They report a master's timer progress to
//! Apache's slaves, which build their own timer log from the timer topic.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::env::Millis;
use crate::proto::QueueOffset;
use crate::proto::body::DataVersion;
use crate::proto::message::system;

/// A metaq-only key of GET_BROKER_RUNTIME_INFO: when the last timed message is due.
pub(crate) const TIMER_LAST_DUE: &str = "timerLastDueTimestamp";
/// Bytes of a checkpoint: seven numbers, big-endian.
const CHECKPOINT_SIZE: usize = 56;

/// The response body of GET_TIMER_CHECK_POINT. Its seven numbers are: the time up to which messages were delivered
/// (ms), the flushed position of the timer log, the next offset to load from the timer topic, that offset at the
/// master, and the data version (state version, timestamp, counter). The flushed position is always 0, because our
/// timer log is not RocketMQ's.
pub fn checkpoint_body(read_ms: i64, next: QueueOffset, version: &DataVersion) -> Vec<u8> {
    let next = next.0 as i64;
    let numbers = [read_ms, 0, next, next, version.state_version, version.timestamp, version.counter];
    let body: Vec<u8> = numbers.iter().flat_map(|number| number.to_be_bytes()).collect();
    debug_assert_eq!(body.len(), CHECKPOINT_SIZE);
    body
}

/// The response body of GET_TIMER_METRICS: the number of waiting timed messages, all under the name of the timer topic.
/// RocketMQ counts them per destination topic, in a file beside its timer log. We keep only the total, which is known
/// at startup without reading every record.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TimerMetrics {
    data_version: DataVersion,
    timing_count: BTreeMap<&'static str, Metric>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Metric {
    count: u64,
    time_stamp: i64,
}

impl TimerMetrics {
    /// Reports `pending` waiting messages as of `wall`.
    pub fn new(pending: u64, wall: Millis) -> TimerMetrics {
        let metric = Metric { count: pending, time_stamp: wall.0 };
        TimerMetrics {
            data_version: DataVersion::new(wall),
            timing_count: BTreeMap::from([(system::TIMER_TOPIC, metric)]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::to_vec;

    #[test]
    fn bodies_as_rocketmq_lays_them_out() {
        let version = DataVersion { counter: 3, state_version: 1, timestamp: 2 };
        let body = checkpoint_body(5_000, QueueOffset(7), &version);
        let numbers: Vec<i64> = body.as_chunks::<8>().0.iter().map(|number| i64::from_be_bytes(*number)).collect();
        assert_eq!(numbers, [5_000, 0, 7, 7, 1, 2, 3]);
        let text = String::from_utf8(to_vec(&TimerMetrics::new(4, Millis(9)))).unwrap();
        assert_eq!(
            text,
            r#"{"dataVersion":{"counter":0,"stateVersion":0,"timestamp":9},"timingCount":{"rmq_sys_wheel_timer":{"count":4,"timeStamp":9}}}"#
        );
    }
}
