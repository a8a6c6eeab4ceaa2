//! The body of a record of the topic `rmq_sys_pop`: a version byte, where a replay starts, and operations, all in bincode's
//! variable-length integers. Operations are stored by their number in [`Op`], so new ones go at its end.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Incarnation, Number, Token};

const VERSION: u8 = 1;
/// Of a record with an operation for lite topics, which earlier releases must not pass over.
const LITE_VERSION: u8 = 2;
/// Bounds what a damaged length can make the decoder allocate.
const DECODED_BYTES_MAX: usize = 16 << 20;

/// A change of one ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Op {
    /// Replaces the ledger of this group and queue, once [`Op::Open`] has listed `open` messages.
    State {
        number: Number,
        group: Arc<str>,
        topic: Arc<str>,
        queue_id: i32,
        next: u64,
        is_ordered: bool,
        open: u64,
    },
    Open {
        number: Number,
        messages: Vec<Listed>,
    },
    /// `next` moves from `from` to `to`. Offsets in between that no run names were filtered out.
    Lease {
        number: Number,
        from: u64,
        to: u64,
        is_ordered: bool,
        token: Token,
        hidden: Hidden,
        runs: Vec<Run>,
    },
    Ack {
        number: Number,
        offset: u64,
    },
    Change {
        number: Number,
        offset: u64,
        hidden_ms: u64,
    },
    /// Retention has deleted the messages below this offset.
    Expire {
        number: Number,
        below: u64,
    },
    /// An ack that counts only if the next record in the commit log is a dead letter of so many bytes.
    DeadLetter {
        number: Number,
        offset: u64,
        bytes: u32,
    },
    Drop {
        number: Number,
    },
    /// [`Op::State`] for an incarnation of a lite topic.
    IncarnationState {
        number: Number,
        group: Arc<str>,
        parent: Arc<str>,
        incarnation: Incarnation,
        next: u64,
        open: u64,
    },
    /// The State of a table of compact offsets: incarnations with their next offsets.
    CompactOffsets {
        number: Number,
        group: Arc<str>,
        parent: Arc<str>,
        offsets: Vec<(u64, u64)>,
    },
    /// Everything of an incarnation below `next` is done.
    SetCompactOffset {
        number: Number,
        incarnation: u64,
        next: u64,
    },
}

/// How long a message stays invisible, from the time of the record on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Hidden {
    For(u64),
    /// As long as its consumer lives.
    WhileHeld,
    /// It is acknowledged, behind an open FIFO message.
    Acked,
}

/// An open message in a State.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Listed {
    pub offset: u64,
    pub attempts: u32,
    pub token: Token,
    pub hidden: Hidden,
}

/// Consecutive offsets with the same number of deliveries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Run {
    pub first: u64,
    pub count: u8,
    pub attempts: u32,
}

impl Run {
    pub(super) fn of(messages: impl IntoIterator<Item = (u64, u32)>) -> Vec<Run> {
        let mut runs: Vec<Run> = Vec::new();
        for (offset, attempts) in messages {
            match runs.last_mut() {
                Some(run) if run.offsets().end == offset && run.attempts == attempts && run.count < u8::MAX => {
                    run.count += 1
                }
                _ => runs.push(Run { first: offset, count: 1, attempts }),
            }
        }
        runs
    }

    pub(super) fn offsets(&self) -> std::ops::Range<u64> {
        self.first..self.first.saturating_add(u64::from(self.count))
    }
}

impl Op {
    pub(super) fn number(&self) -> Number {
        match *self {
            Op::State { number, .. }
            | Op::Open { number, .. }
            | Op::Lease { number, .. }
            | Op::Ack { number, .. }
            | Op::Change { number, .. }
            | Op::Expire { number, .. }
            | Op::DeadLetter { number, .. }
            | Op::IncarnationState { number, .. }
            | Op::CompactOffsets { number, .. }
            | Op::SetCompactOffset { number, .. }
            | Op::Drop { number } => number,
        }
    }

    fn version(&self) -> u8 {
        match self {
            Op::IncarnationState { .. } | Op::CompactOffsets { .. } | Op::SetCompactOffset { .. } => LITE_VERSION,
            _ => VERSION,
        }
    }
}

/// Why a body is no journal record.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum JournalError {
    #[error("its format version is {0}: a newer metaq wrote it")]
    Version(u8),
    #[error("it is malformed")]
    Malformed,
}

/// The bodies that hold `ops`, each of little more than `bytes_max`. The last one starts a replay at `after`. The others
/// start it at `before`, because a crash may keep them and lose the States behind them.
pub(crate) fn records(ops: &[Op], (before, after): (u64, u64), bytes_max: usize) -> Vec<Vec<u8>> {
    let version = ops.iter().map(Op::version).max().unwrap_or(VERSION);
    let mut bodies = Vec::new();
    let mut part = Vec::new();
    for op in ops {
        if part.len() >= bytes_max {
            bodies.push(body(version, before, &std::mem::take(&mut part)));
        }
        put(&mut part, op);
    }
    bodies.push(body(version, after, &part));
    bodies
}

/// The body that goes right before a dead letter.
pub(crate) fn dead_letter_op_record(op: &Op, replay_from: u64) -> Vec<u8> {
    let mut bytes = body(VERSION, replay_from, &[]);
    put(&mut bytes, op);
    bytes
}

fn body(version: u8, replay_from: u64, ops: &[u8]) -> Vec<u8> {
    let mut body = vec![version];
    put(&mut body, &replay_from);
    body.extend_from_slice(ops);
    body
}

pub(super) fn put(out: &mut Vec<u8>, value: &impl Serialize) {
    bincode::serde::encode_into_std_write(value, out, bincode::config::standard()).expect("a Vec takes all bytes");
}

/// The journal offset of the oldest State that was needed when this record was written, and its operations.
pub(crate) fn decode(body: &[u8]) -> Result<(u64, Vec<Op>), JournalError> {
    let mut rest = match body.split_first() {
        Some((&(VERSION | LITE_VERSION), rest)) => rest,
        Some((&version, _)) if version > LITE_VERSION => return Err(JournalError::Version(version)),
        _ => return Err(JournalError::Malformed),
    };
    let replay_from = take(&mut rest)?;
    let mut ops = Vec::new();
    while !rest.is_empty() {
        ops.push(take(&mut rest)?);
    }
    Ok((replay_from, ops))
}

pub(super) fn take<T: serde::de::DeserializeOwned>(bytes: &mut &[u8]) -> Result<T, JournalError> {
    let config = bincode::config::standard().with_limit::<DECODED_BYTES_MAX>();
    let (value, read) = bincode::serde::decode_from_slice(bytes, config).map_err(|_| JournalError::Malformed)?;
    *bytes = &bytes[read..];
    Ok(value)
}
