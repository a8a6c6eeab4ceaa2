//! Recovers the unacknowledged POP messages from a store that an Apache broker has written.
//!
//! Apache advances a group's offset when it delivers messages. It writes a checkpoint for each batch and a record for
//! each ack, as timed messages for its revive topic. So a checkpoint without matching acks identifies unacknowledged
//! messages.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::Deserialize;

use crate::broker::QueueKey;
use crate::env::Millis;
use crate::proto::body::from_slice;

/// The group whose offsets say how far Apache has worked through the revive topic.
pub(crate) const REVIVE_GROUP: &str = "CID_RMQ_SYS_REVIVE_GROUP";

/// The body of a record with the tag `ck`, `ack` or `bAck`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Body {
    #[serde(rename = "c")]
    group: String,
    #[serde(rename = "t")]
    topic: String,
    #[serde(rename = "q")]
    queue_id: i32,
    #[serde(rename = "so")]
    start: i64,
    #[serde(rename = "pt")]
    pop_time: i64,
    #[serde(rename = "it")]
    invisible_ms: i64,
    #[serde(rename = "n")]
    count: u8,
    /// The messages' offsets relative to `start`. If absent, the offsets are consecutive.
    #[serde(rename = "d")]
    distances: Option<Vec<i64>>,
    /// Bit i: message i was acknowledged before the check point was written.
    #[serde(rename = "bm")]
    acked_bits: i64,
    #[serde(rename = "ao")]
    acked: Option<i64>,
    #[serde(rename = "aol")]
    all_acked: Option<Vec<i64>>,
}

/// Group, queue, offset and `popTime`.
type Delivery = (Arc<str>, QueueKey, i64, i64);

/// Collects Apache's POP checkpoints and acks, in any order, to find the unacknowledged messages.
#[derive(Default)]
pub(crate) struct InFlight {
    /// The deliveries in checkpoints, each with the wall-clock time at which its message becomes visible again.
    given: BTreeMap<Delivery, Millis>,
    acked: BTreeSet<Delivery>,
}

impl InFlight {
    /// Adds a record of the revive topic. Anything but a checkpoint or an ack is ignored.
    pub(crate) fn on_record(&mut self, tag: &str, body: &[u8]) {
        let Ok(body) = from_slice::<Body>(body) else { return };
        let group = Arc::<str>::from(body.group);
        let queue = QueueKey::new(body.topic, body.queue_id);
        let delivery = |offset| (Arc::clone(&group), queue.clone(), offset, body.pop_time);
        match tag {
            "ck" => {
                let distances = body.distances.filter(|distances| !distances.is_empty());
                let distances = distances.unwrap_or_else(|| (0..i64::from(body.count)).collect());
                for (_, distance) in (0..64).zip(distances).filter(|(bit, _)| body.acked_bits >> bit & 1 == 0) {
                    self.given.insert(
                        delivery(body.start.saturating_add(distance)),
                        Millis(body.pop_time).plus(body.invisible_ms),
                    );
                }
            }
            "ack" => self.acked.extend(body.acked.map(delivery)),
            "bAck" => self.acked.extend(body.all_acked.into_iter().flatten().map(delivery)),
            _ => {}
        }
    }

    /// The unacknowledged offsets of each group and queue, with the wall-clock times at which they become visible.
    pub(crate) fn into_open(self) -> BTreeMap<(Arc<str>, QueueKey), BTreeMap<u64, Millis>> {
        let mut open = BTreeMap::<_, BTreeMap<_, _>>::new();
        for ((group, queue, offset, _), visible) in
            self.given.into_iter().filter(|(given, _)| !self.acked.contains(given))
        {
            if let Ok(offset) = u64::try_from(offset) {
                open.entry((group, queue)).or_default().insert(offset, visible);
            }
        }
        open
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_point_without_its_acks_is_open() {
        let mut records = InFlight::default();
        records.on_record("ack", br#"{"ao":11,"bn":"a","c":"cg","pt":1000,"q":5,"so":10,"t":"T"}"#);
        records.on_record(
            "ck",
            br#"{"bm":1,"bn":"a","c":"cg","d":[0,1,4,5,7],"it":600,"n":5,"pt":1000,"q":5,"so":10,"t":"T"}"#,
        );
        records.on_record("bAck", br#"{"ao":0,"aol":[15],"c":"cg","pt":1000,"q":5,"so":10,"t":"T"}"#);
        // First an ack that belongs to another delivery (a different `pt`). Then a change of offset 17's invisible
        // time, which Apache writes as a new checkpoint plus an ack of the old one.
        records.on_record("ack", br#"{"ao":14,"c":"cg","pt":900,"q":5,"so":10,"t":"T"}"#);
        records.on_record("ck", br#"{"bm":0,"c":"cg","it":5000,"n":1,"pt":1200,"q":5,"so":17,"t":"T"}"#);
        records.on_record("ack", br#"{"ao":17,"c":"cg","pt":1000,"q":5,"so":10,"t":"T"}"#);
        let open = BTreeMap::from([(14, Millis(1600)), (17, Millis(6200))]);
        assert_eq!(records.into_open(), BTreeMap::from([(("cg".into(), QueueKey::new("T", 5)), open)]));
    }
}
