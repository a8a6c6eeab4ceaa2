//! The format of the POP journal, the topic `rmq_sys_pop`. A record's body has a version byte, the journal offset at
//! which a replay has to start, and operations, all in bincode's variable-length integers. Operations are stored by
//! their number in [`Op`], so new ones go at its end.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Incarnation, Number, Token};

const VERSION: u8 = 1;
/// The format version of a record with operations for lite topics. Earlier releases must refuse such a record, not skip
/// it.
const LITE_VERSION: u8 = 2;
/// Bounds what a corrupt length can make the decoder allocate.
const DECODED_BYTES_MAX: usize = 16 << 20;

/// A journaled change of one ledger: a consumer group's POP state in one queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Op {
    /// A snapshot of a ledger. It replaces the one of this group and queue once [`Op::Open`] has listed its `open`
    /// unacknowledged messages.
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
    /// Delivers the messages in `runs`, and moves the ledger's next offset from `from` to `to`. Offsets in between that
    /// are in no run were filtered out.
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
    /// Finishes a message that was moved to the dead-letter queue. A replay applies this only if the next record in the
    /// commit log is that dead letter, of size `bytes`.
    DeadLetter {
        number: Number,
        offset: u64,
        bytes: u32,
    },
    Drop {
        number: Number,
    },
    /// A snapshot of a lite topic's ledger, like [`Op::State`] for a queue.
    IncarnationState {
        number: Number,
        group: Arc<str>,
        parent: Arc<str>,
        incarnation: Incarnation,
        next: u64,
        open: u64,
    },
    /// A snapshot of a table of idle lite topics: each one's incarnation id and next offset.
    CompactOffsets {
        number: Number,
        group: Arc<str>,
        parent: Arc<str>,
        offsets: Vec<(u64, u64)>,
    },
    /// Records that all messages of a lite topic below `next` are finished.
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
    /// Invisible for as long as the consumer stays active.
    WhileHeld,
    /// Acknowledged, but an earlier FIFO message is not.
    Acked,
}

/// An unacknowledged message in a ledger's snapshot.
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

/// Why a body cannot be decoded as a POP journal record.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum JournalError {
    #[error("its format version is {0}: a newer metaq wrote it")]
    Version(u8),
    #[error("it is malformed")]
    Malformed,
}

/// Encodes `ops` into record bodies of at most slightly more than `bytes_max`. Each body names the journal offset at
/// which a replay has to start. The last body names `after`. The others name `before`, because a crash may keep them
/// and lose the ledger snapshots that follow.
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

/// The body of a journal record that holds only `op`, an [`Op::DeadLetter`]. It is stored directly before the dead
/// letter in the commit log.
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

/// Decodes a journal record into the offset at which a replay had to start when it was written, and its operations.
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
