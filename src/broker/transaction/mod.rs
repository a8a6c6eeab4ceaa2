//! The rules for transactional messages. The `TransactionChecker` actor applies them.
//!
//! A *half message* waits in `RMQ_SYS_TRANS_HALF_TOPIC`, invisible to consumers, until its producer commits or rolls
//! back. An *op record* in `RMQ_SYS_TRANS_OP_HALF_TOPIC` lists the half messages of a transaction that has ended. If
//! the producer stays silent, the broker asks it for the outcome with a *back-check*.
//!
//! | event | appended to the commit log | the transaction is then |
//! | --- | --- | --- |
//! | send | the half message | open |
//! | back-check | a copy of the half message, with the new count of checks | open |
//! | commit | the message in its real topic, and an op record | ended |
//! | rollback | an op record | ended, unless the message was sent again after the half message that it names |
//! | too many back-checks, or too old | a copy in `TRANS_CHECK_MAX_TIME_TOPIC`, and an op record | ended (given up) |
//! | commit or rollback after the end | nothing; a conflicting one is refused and logged | unchanged |
//!
//! RocketMQ's broker does not remember outcomes. There, a repeated commit writes a second message, and a decision that
//! races with a back-check ends one half message while its copy stays open (apache/rocketmq #8158, #10199). Here a
//! [`TransactionId`] identifies a transaction however many half messages it has, and the first decision is final.
//!
//! A producer may roll back and at once send the same message again. Its rollback is one-way, so the second half
//! message can be stored first. A rollback therefore ends only the *send* that it names, the earlier ones, and their copies.
//!
//! A half message may have an *order key*. Its producer then asks for its *turn* before it runs the local transaction,
//! and gets it once no earlier transaction with that key is open.
//!
//! The [`HalfLedger`] is rebuilt from the log. A committed message and its op record are adjacent there, so a crash
//! separates at most one such pair. That message is then the log's last record, and recovery looks for it.

mod ended;
#[cfg(test)]
mod exploration;
mod ledger;
mod records;
pub(crate) mod sender;
#[cfg(test)]
mod tests;

pub use crate::proto::message::op::{OP_FLAG_ROLLBACK, named_by_op};
pub use ended::Decision;
pub use ledger::{
    CheckRules, Due, DueKind, End, Half, HalfLedger, Patience, Place, Progress, ROLL_DISTANCE, TransactionId, Verdict,
};
pub use records::{OP_PROPERTIES, OP_TAG, half_of, op_body, order_key_of, put_again_edits, transaction_of};
