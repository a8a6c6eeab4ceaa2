//! The Telemetry commands of a lite consumer. Programs build [`Subscription`](super::Subscription) by its fields, so it
//! cannot get the two that lite topics add. They are appended to its bytes. No field may occur twice: Node's decoder
//! keeps only the last value.

use prost::Message;

use super::{Settings, Status, frame};
use crate::proto::message::lite::NAME_BYTES_MAX;

#[derive(Message)]
struct Reply {
    #[prost(message, optional, tag = 1)]
    status: Option<Status>,
    #[prost(bytes = "vec", tag = 2)]
    settings: Vec<u8>,
}

#[derive(Message)]
struct MoreSettings {
    #[prost(bytes = "vec", tag = 6)]
    subscription: Vec<u8>,
}

#[derive(Message)]
struct MoreSubscription {
    #[prost(int32, optional, tag = 6)]
    lite_subscription_quota: Option<i32>,
    #[prost(int32, optional, tag = 7)]
    max_lite_topic_size: Option<i32>,
}

#[derive(Message)]
struct Notice {
    #[prost(message, optional, tag = 9)]
    unsubscribe: Option<Unsubscribe>,
}

#[derive(Message)]
struct Unsubscribe {
    #[prost(string, tag = 1)]
    lite_topic: String,
}

/// The framed Telemetry command that unsubscribes a client from the lite topic `name`.
pub(crate) fn unsubscribe_command(name: &str) -> Vec<u8> {
    frame::encode(&Notice { unsubscribe: Some(Unsubscribe { lite_topic: name.to_owned() }) })
}

/// The framed Telemetry command with the settings of a client that may subscribe to `quota` lite topics.
pub(crate) fn settings_reply(settings: &Settings, quota: usize) -> Vec<u8> {
    let more = MoreSubscription {
        lite_subscription_quota: Some(i32::try_from(quota).unwrap_or(i32::MAX)),
        max_lite_topic_size: Some(NAME_BYTES_MAX as i32),
    };
    let mut settings = settings.clone();
    let subscription =
        [settings.subscription.take().unwrap_or_default().encode_to_vec(), more.encode_to_vec()].concat();
    let merged = [settings.encode_to_vec(), MoreSettings { subscription }.encode_to_vec()].concat();
    frame::encode(&Reply { status: Some(Status::ok()), settings: merged })
}

#[cfg(test)]
mod tests {
    use super::super::Subscription;
    use super::*;

    /// A field of bytes is read as Node reads a message field: the last value counts.
    #[test]
    fn one_subscription_has_all_settings_of_a_lite_consumer() {
        const FRAME_HEADER_BYTES: usize = 5;
        let sent = Subscription { fifo: Some(true), receive_batch_size: Some(32), ..Subscription::default() };
        let framed = settings_reply(&Settings { subscription: Some(sent.clone()), ..Settings::default() }, 7);
        let reply = Reply::decode(&framed[FRAME_HEADER_BYTES..]).unwrap();
        let last = MoreSettings::decode(&reply.settings[..]).unwrap().subscription;
        assert_eq!(Subscription::decode(&last[..]).unwrap(), sent);
        assert_eq!(MoreSubscription::decode(&last[..]).unwrap().lite_subscription_quota, Some(7));
    }
}
