//! The causes of findings. Their doc comments make up docs/reference/causes.md.

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::json;

use crate::admin::record::Cell;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Cause {
    /// In the last two minutes, a broker has refused one of the group's consumers for lack of a right.
    MissingRight,
    /// In the last two minutes, a broker has refused a consumer for a wrong secret, a disabled user or missing
    /// credentials. Only that user, and users with `Get` on the cluster, see this for a starting gRPC client.
    LoginRefused,
    /// The settings of the group, topic or broker allow no reads. Or the members broadcast, and the group does not
    /// allow that. Or messages are in queues that are not read queues.
    SwitchedOff,
    /// The group is paused.
    Paused,
    /// The group is behind, and its rate has made a request wait in the last five seconds.
    RateLimit,
    /// The group's next messages are in the bucket, and reads from there fail.
    BucketFails,
    /// No consumer is connected, or none to one of the brokers.
    NoMember,
    /// The members subscribe to a topic that does not exist.
    NoTopic,
    /// Members have different topics or filters.
    Subscriptions,
    /// Two processes have one client id, and both consume the same queues.
    SameClientId,
    /// Some members pull a topic, so the gRPC and POP members get none of its messages.
    MixedMembers,
    /// A tag filter matches none of a topic's last 200 messages, and looks like a misspelling of one of their tags.
    FilterMatchesNothing,
    /// Members are connected, and have never asked for a topic's messages.
    NeverRead,
    /// For the time of `--patience`, a member has finished no message, or only later messages than an unfinished one.
    StuckMember,
    /// An ordered queue waits behind one message, or for a listener that hangs at a skipped one.
    OrderedQueue,
    /// No member reads some queues.
    UnownedQueues,
    /// There are more members than queues.
    IdleMembers,
    /// One queue has 80 % of its topic's lag, and gets three times the messages of the others.
    HotQueue,
    /// The consumers are too slow. The finding's rates cover the last 30 to 60 s.
    SlowConsumers,
    /// A topic that the members neither subscribe to nor pull has unread messages.
    LeftTopic,
    /// gRPC or POP members receive a FIFO topic, and the group is not ordered. Messages can overtake each other.
    UnorderedFifo,
    /// A Java push consumer in POP mode has `maxReconsumeTimes` 0, and can throw failed messages away.
    NoRetries,
    /// A push consumer uses the C++ client 1.x, which can drop a failed message.
    DropsFailures,
    /// Retention has deleted messages before the group read them.
    DeletedUnread,
    /// Without a reset, the group has skipped messages that were sent after it began. `metaq group missed` lists them as
    /// `notFollowed`, `lateStart` or `seek`.
    PassedOver,
    /// The group has missed messages, which `metaq group missed` lists as `refusedSendBack` or `removedQueue`.
    Missed,
    /// The group has open dead letters from the last five minutes.
    DeadLetters,
    /// Failed messages wait for their next delivery.
    Retries,
    /// The command cannot tell. For example, the group broadcasts, its members have only just started, a master does
    /// not respond, or the broker is Apache's.
    #[default]
    Unknown,
}

impl From<Cause> for Cell {
    fn from(cause: Cause) -> Cell {
        json!(cause).as_str().into()
    }
}
