//! Body of BATCH_ACK_MESSAGE (200151).

use base64::prelude::{BASE64_STANDARD, Engine};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct BatchAckBody {
    pub acks: Vec<BatchAck>,
    pub broker_name: String,
}

/// Acks of messages that came from one queue in one response.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct BatchAck {
    /// Base64 of a little-endian bit set: bit i stands for the offset `start + i`.
    #[serde(rename = "b", alias = "bitSet")]
    pub bits: String,
    #[serde(rename = "c", alias = "consumerGroup")]
    pub group: String,
    #[serde(rename = "it", alias = "invisibleTime")]
    pub invisible_ms: i64,
    #[serde(rename = "pt", alias = "popTime")]
    pub pop_time: i64,
    #[serde(rename = "q", alias = "queueId")]
    pub queue_id: i32,
    /// The receipt handle's retry flag.
    #[serde(rename = "r", alias = "retry")]
    pub retry: String,
    #[serde(rename = "rq", alias = "reviveQueueId")]
    pub revive_queue: i32,
    #[serde(rename = "so", alias = "startOffset")]
    pub start: u64,
    /// The topic that the group consumes, also for a message of its retry topic.
    #[serde(rename = "t", alias = "topic")]
    pub topic: String,
}

impl BatchAck {
    /// Encodes `offsets` as a Base64 bit set. No offset may be below `start`.
    pub(crate) fn bits_of(start: u64, offsets: &[u64]) -> String {
        let mut bytes = Vec::new();
        for bit in offsets.iter().map(|offset| (offset - start) as usize) {
            bytes.resize(bytes.len().max(bit / 8 + 1), 0_u8);
            bytes[bit / 8] |= 1 << (bit % 8);
        }
        BASE64_STANDARD.encode(bytes)
    }

    /// The acknowledged offsets, or `None` if the bit set is not valid Base64.
    pub(crate) fn offsets(&self) -> Option<impl Iterator<Item = u64> + use<'_>> {
        let bytes = BASE64_STANDARD.decode(&self.bits).ok()?;
        let bits = (0..bytes.len() * 8).filter(move |bit| bytes[bit / 8] >> (bit % 8) & 1 == 1);
        Some(bits.map(|bit| self.start.saturating_add(bit as u64)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::from_slice;

    #[test]
    fn javas_bit_set_names_offsets() {
        let json = br#"{"acks":[{"b":"CQI=","c":"cg","it":60000,"pt":1,"q":2,"r":"0","rq":1,"so":100,"t":"T"}],"brokerName":"a"}"#;
        let body: BatchAckBody = from_slice(json).unwrap();
        assert_eq!(body.acks[0].offsets().unwrap().collect::<Vec<_>>(), [100, 103, 109]);
    }
}
