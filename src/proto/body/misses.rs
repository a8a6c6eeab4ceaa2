//! Messages that a consumer group should have received and has missed (INV-ACC-3), as they are saved and reported.

use serde::{Deserialize, Serialize};

use crate::env::Millis;

/// The queue id under which the misses in a parent topic's lite topics are listed.
pub(crate) const LITE_QUEUE: i32 = -1;

/// Why a consumer group has missed messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum MissCause {
    /// Retention deleted the messages, or their lite topic expired, before the group was handed them.
    Retention,
    /// The messages are in a queue that the topic has lost, and the group's members pull.
    RemovedQueue,
    /// A member failed the message, and the broker could not take it back for a retry.
    RefusedSendBack,
    /// A member did not follow the broker when the broker redirected it back to the messages.
    NotFollowed,
    /// This master learned too late that the group had begun earlier at another master.
    LateStart,
    /// A pull consumer jumped over the messages, as with `seek`.
    Seek,
}

impl MissCause {
    #[cfg(feature = "operations")]
    pub(crate) const ALL: [MissCause; 6] = [
        MissCause::Retention,
        MissCause::RemovedQueue,
        MissCause::RefusedSendBack,
        MissCause::NotFollowed,
        MissCause::LateStart,
        MissCause::Seek,
    ];

    /// The cause as JSON and the metric's label have it.
    pub(crate) fn name(self) -> &'static str {
        match self {
            MissCause::Retention => "retention",
            MissCause::RemovedQueue => "removedQueue",
            MissCause::RefusedSendBack => "refusedSendBack",
            MissCause::NotFollowed => "notFollowed",
            MissCause::LateStart => "lateStart",
            MissCause::Seek => "seek",
        }
    }

    /// Whether `cluster health` warns of such a miss. An application that seeks may mean to skip.
    pub(crate) fn warns(self) -> bool {
        self != MissCause::Seek
    }
}

/// A range of missed offsets in one queue.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Miss {
    pub from: i64,
    /// The offset after the last missed message.
    pub to: i64,
    /// The number of missed messages. It differs from `to - from` once ranges were merged in a full record.
    pub count: i64,
    pub cause: MissCause,
    /// When the broker last added to the range, by the wall clock.
    pub time: Millis,
    /// The lite topic whose offsets these are. Absent in [`LITE_QUEUE`] if several were merged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lite: Option<MissedLiteTopic>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct MissedLiteTopic {
    pub name: String,
    /// Tells apart lite topics that had the same name one after the other.
    pub incarnation: u64,
}

/// A consumer group's misses in one queue, by ascending offset.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct QueueMisses {
    pub topic: String,
    pub queue: i32,
    pub misses: Vec<Miss>,
}

/// The body of END_MISSES: these offsets were delivered again or dismissed. Offsets that are not recorded as missed with
/// the same cause are left alone, so the request can be repeated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct EndMisses {
    pub group: String,
    pub queues: Vec<QueueMisses>,
}
