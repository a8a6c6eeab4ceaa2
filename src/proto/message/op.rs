//! The op record, which lists the half messages of a transaction that has ended.

use crate::proto::QueueOffset;

/// The flag of the op record of a rollback or a give-up, which leaves later sends of its transaction open. Others have 0.
pub const OP_FLAG_ROLLBACK: i32 = 1;

/// Parses the body of an op record. RocketMQ before 5.1 wrote one offset without a comma.
pub fn named_by_op(body: &[u8]) -> Vec<QueueOffset> {
    let text = String::from_utf8_lossy(body);
    text.split(',').filter_map(|number| number.trim().parse().ok()).map(QueueOffset).collect()
}
