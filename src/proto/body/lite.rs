//! Bodies of LITE_SUBSCRIPTION_CTL (200071), and of the response to GET_LITE_TOPICS.

use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct LiteSubscriptionBody {
    pub subscription_set: Vec<LiteSubscription>,
}

/// A change of one client's set of subscribed lite topics.
#[derive(Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct LiteSubscription {
    pub action: LiteAction,
    pub client_id: String,
    pub group: String,
    pub topic: String,
    #[serde(default)]
    pub lite_topic_set: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offset_option: Option<Start>,
}

/// Where a group resumes in the lite topics that a member adds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(tag = "type", content = "value", rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum Start {
    /// 0: at the group's own offset. 1: at the first message. 2: at the end.
    Policy(i64),
    Offset(i64),
    /// This many messages before the group's offset, or before the end if it has none.
    TailN(i64),
    /// The first message that was stored at this time or later.
    Timestamp(i64),
}

impl Start {
    pub(crate) const LAST: Start = Start::Policy(0);
    pub(crate) const MIN: Start = Start::Policy(1);
    pub(crate) const MAX: Start = Start::Policy(2);

    pub(crate) fn is_valid(self) -> bool {
        match self {
            Start::Policy(_) => [Start::LAST, Start::MIN, Start::MAX].contains(&self),
            Start::Offset(value) | Start::TailN(value) | Start::Timestamp(value) => value >= 0,
        }
    }
}

/// How a request changes a client's set of lite topics. The variants are in the order of their gRPC numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum LiteAction {
    PartialAdd,
    PartialRemove,
    /// Replaces the set.
    CompleteAdd,
    /// Empties the set.
    CompleteRemove,
}

impl LiteAction {
    pub(crate) fn of_number(number: i32) -> Option<LiteAction> {
        let all = [Self::PartialAdd, Self::PartialRemove, Self::CompleteAdd, Self::CompleteRemove];
        all.get(usize::try_from(number).ok()?).copied()
    }
}

/// The most rows in a [`LiteReport`].
pub(crate) const ROWS_MAX: usize = 50;

/// One master's lite topics of one parent.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct LiteReport {
    pub names: u64,
    /// Messages that no group has finished, in lite topics that no group consumes now.
    pub unsubscribed: u64,
    pub groups: Vec<LiteGroupReport>,
    /// The largest lags first.
    pub rows: Vec<LiteRow>,
    /// Groups are left out for lack of rights.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
}

/// Sums over the lite topics that a lite group consumes.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct LiteGroupReport {
    pub group: String,
    pub names: u64,
    pub lag: u64,
    pub open: u64,
}

/// One lite topic, and one group's progress in it.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct LiteRow {
    pub name: String,
    /// The offset of the lite topic's next message.
    pub end: u64,
    pub last_stored: i64,
    /// `None` if no group consumes it.
    pub group: Option<String>,
    /// The messages that the group has not finished. `open` counts those that were already delivered.
    pub lag: u64,
    pub open: u64,
    pub subscribers: Vec<String>,
}

impl LiteRow {
    /// The key by which a report selects its rows: the largest lags, and among equal lags the newest.
    pub(crate) fn weight(&self) -> (u64, i64) {
        (self.lag, self.last_stored)
    }
}
