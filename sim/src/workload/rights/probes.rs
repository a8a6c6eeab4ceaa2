//! The requests with which a user's rights are tested, each with the rights that the manual requires for it. No request
//! changes the outcome of another.

use metaq::proto::grpc::{Resource, code};
use metaq::proto::message::properties::{TIMER_DEL_UNIQKEY, TIMER_DELAY_MS};
use metaq::proto::message::system::{TIMER_TOPIC, TRANS_HALF_TOPIC};
use metaq::proto::remoting::{Command, own_request, request, response};
use serde_json::json;

use crate::client::requests::{self, Pop, Pull, SendMessage};
use crate::client::sdk::Sdk;
use crate::kit::{calls, users};
use crate::payload::body_of;
use crate::workload::generated::model::rights::{Need, SUPER_USER};

pub(super) const TOPIC: &str = "vault";
pub(super) const OTHER_TOPIC: &str = "lobby";
pub(super) const GROUP: &str = "keepers";
pub(super) const BROKER: &str = "broker-0";

const PUBLISH: Need = (&["Pub"], "Topic:vault");
const PUBLISH_OTHER: Need = (&["Pub"], "Topic:lobby");
const CONSUME: &[Need] = &[(&["Sub"], "Topic:vault"), (&["Sub"], "Group:keepers")];
const READ: Need = (&["Sub", "Get"], "Topic:vault");
const READ_GROUP: Need = (&["Sub", "Get"], "Group:keepers");
const CHANGE_GROUP: Need = (&["Update"], "Group:keepers");
const ADMINISTER: Need = (&["Update"], "Cluster:DefaultCluster");
const INSPECT: Need = (&["Get"], "Cluster:DefaultCluster");

/// A receipt handle whose lease expired long ago.
const STALE_HANDLE: &str = "0 1 1000 0 0 broker-0 0 0";

/// Log positions of two messages of [`TOPIC`].
#[derive(Clone, Copy)]
pub(super) struct Stored {
    pub plain: u64,
    /// The log position of a half message whose transaction stays open.
    pub half: u64,
}

/// The codes of requests that name a [`Stored`] message by log position. The rights that they need depend on that
/// record.
pub(super) const BY_POSITION: [i32; 3] =
    [request::VIEW_MESSAGE_BY_ID, request::CONSUMER_SEND_MSG_BACK, request::END_TRANSACTION];

pub(super) fn remoting(Stored { plain, half }: Stored) -> Vec<(Command, Vec<Need>)> {
    let send = |topic| SendMessage::new(topic, 0);
    let pull = |topic| Pull { most: 1, ..Pull::new(GROUP, topic, 0, 0) }.command();
    let view = |at: u64| {
        Command::request(request::VIEW_MESSAGE_BY_ID).with("offset", &at.to_string()).with("topic", OTHER_TOPIC)
    };
    let of_queue = |code| Command { code, ..requests::query_offset(GROUP, TOPIC, 0, true) };
    let recalls = send(OTHER_TOPIC).with(TIMER_DELAY_MS, "1000").with(TIMER_DEL_UNIQKEY, "vault+key");
    let ack = json!({ "c": GROUP, "t": TOPIC, "r": "0", "q": 0, "so": 0, "b": "AQ==", "pt": 1, "it": 1_000, "rq": 0 });
    let with_body = |code, body: serde_json::Value| Command::request(code).with_body(body.to_string());
    let query = of_queue(request::QUERY_MESSAGE).with("key", "k").with("maxNum", "1").with("beginTimestamp", "0");
    let clone = Command::request(request::CLONE_GROUP_OFFSET).with("srcGroup", "keepers-2").with("destGroup", GROUP);
    let queues = || [requests::queue(BROKER, TOPIC, 1)];

    let consuming = [
        pull(TOPIC),
        Pop { most: 1, ..Pop::new(GROUP, TOPIC, 1_000) }.command(),
        of_queue(request::PEEK_MESSAGE),
        of_queue(request::NOTIFICATION),
        requests::ack(GROUP, TOPIC, 0, 0, STALE_HANDLE),
        requests::change_invisible_time(GROUP, TOPIC, 0, 0, STALE_HANDLE, 1_000),
        with_body(request::BATCH_ACK_MESSAGE, json!({ "brokerName": BROKER, "acks": [ack] })),
        requests::consumer_heartbeat(GROUP, "prober", &[TOPIC]),
        requests::lock(GROUP, "prober", queues()),
        requests::unlock(GROUP, "prober", queues()),
        requests::send_back(GROUP, OTHER_TOPIC, plain, -1, None),
    ];
    let others: [(Command, &[Need]); 33] = [
        (send(TOPIC).command(body_of(0, 8)), &[PUBLISH]),
        (send(OTHER_TOPIC).command(body_of(0, 8)), &[PUBLISH_OTHER]),
        (recalls.command(body_of(0, 8)), &[PUBLISH, PUBLISH_OTHER]),
        (requests::recall(TOPIC, "none"), &[PUBLISH]),
        (requests::end_transaction(TOPIC, "open", 0, half as i64, 0, false), &[PUBLISH]),
        (pull("%RETRY%keepers"), &CONSUME[1..]),
        (pull("%RETRY%strangers"), &[CONSUME[1], (&["Sub"], "Group:strangers")]),
        (pull("%DLQ%keepers"), &[CONSUME[1], (&["Sub"], "Topic:%DLQ%keepers")]),
        (Pull::new("TOOLS_CONSUMER", "%DLQ%keepers", 0, 0).command(), &[(&["Sub"], "Topic:%DLQ%keepers")]),
        (Pull { most: 1, ..Pull::new("TOOLS_CONSUMER", TOPIC, 0, 0) }.command(), &CONSUME[..1]),
        (pull(TIMER_TOPIC), &[SUPER_USER]),
        (pull(TRANS_HALF_TOPIC), &[SUPER_USER]),
        (view(plain), &[READ]),
        (view(half), &[READ]),
        (query.with("endTimestamp", "1"), &[READ]),
        (requests::max_offset(TOPIC, 0), &[READ]),
        (of_queue(request::QUERY_CONSUMER_OFFSET), &[READ, READ_GROUP]),
        (of_queue(request::GET_CONSUME_STATS), &[READ_GROUP, READ]),
        (
            requests::commit(GROUP, TOPIC, 0, 0),
            &[(&["Sub", "Update"], "Topic:vault"), (&["Sub", "Update"], "Group:keepers")],
        ),
        (requests::reset(GROUP, TOPIC, 1, Some(0), 0), &[CHANGE_GROUP, (&["Sub", "Get", "Update"], "Topic:vault")]),
        (clone, &[CHANGE_GROUP, (&["Sub", "Get"], "Group:keepers-2")]),
        (requests::make_topic(TOPIC, 2), &[(&["Create", "Update"], "Topic:vault")]),
        (requests::make_group(GROUP), &[(&["Create", "Update"], "Group:keepers")]),
        (requests::delete_topic("vault-2"), &[(&["Delete"], "Topic:vault-2")]),
        (requests::delete_group("keepers-2", true), &[(&["Delete"], "Group:keepers-2")]),
        (Command::request(request::GET_SYSTEM_TOPIC_LIST_FROM_BROKER), &[(&["List"], "Topic:")]),
        (Command::request(request::GET_ALL_MESSAGE_REQUEST_MODE), &[(&["List"], "Group:")]),
        (Command::request(request::GET_BROKER_HA_STATUS), &[INSPECT]),
        (users::about("admin", request::AUTH_GET_USER, &json!({})), &[INSPECT]),
        (users::about("stranger", request::AUTH_DELETE_ACL, &json!({})), &[ADMINISTER]),
        (users::about("admin", request::AUTH_UPDATE_USER, &json!({ "userStatus": "enable" })), &[SUPER_USER]),
        (
            users::about("root", request::AUTH_CREATE_USER, &json!({ "password": "of root", "userType": "Super" })),
            &[SUPER_USER],
        ),
        (Command::request(own_request::GET_QUEUE_LOCKS), &[SUPER_USER]),
    ];
    consuming.map(|it| (it, CONSUME)).into_iter().chain(others).map(|(it, needs)| (it, needs.to_vec())).collect()
}

pub(super) const GRPC_CALLS: u64 = 12;
/// The numbers of the calls in [`grpc`] that name a message by log position, like the requests in [`BY_POSITION`].
pub(super) const GRPC_BY_POSITION: [u64; 2] = [4, 9];

/// Makes the gRPC call with this number. Returns the call's name, the rights that it needs, and its response code.
pub(super) async fn grpc(sdk: &mut Sdk, number: u64, stored: Stored) -> (&'static str, &'static [Need], Option<i32>) {
    let handle = format!("{STALE_HANDLE} {}", stored.plain);
    match number {
        0 => ("SendMessage", &[PUBLISH], sdk.code(&calls::send([calls::message(TOPIC, 0, |_| {})])).await),
        1 => ("ReceiveMessage", CONSUME, sdk.code(&calls::receive(GROUP, TOPIC, BROKER, Some(1_000), 0)).await),
        2 => ("AckMessage", CONSUME, sdk.code(&calls::ack(GROUP, TOPIC, [handle.as_str()])).await),
        3 => ("ChangeInvisibleDuration", CONSUME, sdk.code(&calls::change(GROUP, TOPIC, &handle, 1_000)).await),
        4 => ("ForwardMessageToDeadLetterQueue", CONSUME, sdk.code(&calls::give_up(GROUP, TOPIC, &handle)).await),
        5 => ("QueryAssignment", CONSUME, sdk.code(&calls::assignment(GROUP, TOPIC)).await),
        6 => ("QueryRoute", &[(&["Pub", "Sub", "Get"], "Topic:vault")], sdk.code(&calls::route(TOPIC)).await),
        7 => ("RecallMessage", &[PUBLISH], sdk.code(&calls::recall(TOPIC, "none")).await),
        8 => ("Heartbeat", &CONSUME[1..], sdk.code(&calls::heartbeat(Some(GROUP))).await),
        9 => {
            // Name a topic other than the message's, so that the rights for both are needed. The id matches no
            // transaction.
            let mut end = calls::end_transaction(TOPIC, 0, &format!("{BROKER} 0 {} M0", stored.plain), false, false);
            end.topic = Resource::named(OTHER_TOPIC);
            ("EndTransaction", &[PUBLISH, PUBLISH_OTHER], sdk.code(&end).await)
        }
        10 => ("Telemetry of a producer", &[PUBLISH], sdk.code(&calls::settings(None, TOPIC)).await),
        _ => ("Telemetry of a consumer", CONSUME, sdk.code(&calls::settings(Some(GROUP), TOPIC)).await),
    }
}

/// Whether a gRPC call with this response code passed the access check. `None` if the code does not show that.
pub(super) fn is_served(code: i32) -> Option<bool> {
    // FORBIDDEN is ambiguous: it is also returned when the route has no master.
    let unclear = [code::TOPIC_NOT_FOUND, code::TOO_MANY_REQUESTS, code::FORBIDDEN];
    (code < code::INTERNAL_SERVER_ERROR && !unclear.contains(&code)).then_some(code != code::UNAUTHORIZED)
}

/// Whether a remoting request passed the access check. `None` if the response does not show that, as when a new master
/// refuses a user until it knows that it has missed no change of that user.
pub(super) fn is_served_over_remoting(code: i32, remark: Option<&str>) -> Option<bool> {
    match code {
        response::SYSTEM_ERROR | response::SYSTEM_BUSY => None,
        response::SERVICE_NOT_AVAILABLE if remark.is_some_and(|it| it.contains("has yet to learn whether user")) => {
            None
        }
        _ => Some(code != response::NO_PERMISSION),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_wait_for_a_users_change_comes_before_the_check_of_rights() {
        let is_served = |remark| is_served_over_remoting(response::SERVICE_NOT_AVAILABLE, Some(remark));
        assert_eq!(is_served("this broker has yet to learn whether user `a` was changed; try again"), None);
        assert_eq!(is_served("the disk is full"), Some(true));
    }

    #[test]
    fn a_refusal_of_rights_and_a_served_call_are_told_apart() {
        let codes = [code::UNAUTHORIZED, code::OK, code::INVALID_RECEIPT_HANDLE, code::FORBIDDEN];
        assert_eq!(codes.map(is_served), [Some(false), Some(true), Some(true), None]);
    }
}
