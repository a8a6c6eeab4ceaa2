//! Servers and tools of 0.4.0 recognize errors by their texts, and send no `reason`. The texts here are that release's:
//! never change one to make a test pass.

use crate::access::{Actions, ChangeError, Denied, Kind, Right};
use crate::actors::log_writer::NotConfirmed;
use crate::actors::state::store_failure;
use crate::broker::BrokerError;
use crate::broker::role::Step;
use crate::config::broker::{MOVED_TO, Update, UpdateError, Warning};
use crate::config::nameserver;
use crate::frontend::remoting::responses::refusal;
use crate::ha::leadership::NotPromoted;
use crate::proto::controller::{HeartbeatAnswer, RETIRED};
use crate::proto::remoting::{Command, Reason, Response, response};
use crate::proto::{QueueOffset, error_texts};
use crate::store::StoreError;

/// A response without the field `reason`.
fn old_response(code: i32, remark: &str) -> Command {
    Command { remark: Some(remark.to_owned()), ..Command::request(code) }
}

/// We send this text and this reason, and we find the same reason in the text alone.
#[track_caller]
fn assert_both_ways(sent: Response, code: i32, name: &str, text: &str) {
    assert_eq!(sent, Response::error(code, text).with("reason", name));
    assert_eq!(old_response(code, text).reason().map(Reason::name), Some(name), "{text}");
}

#[test]
fn refusals_of_access_control_keep_their_texts() {
    let user = || "u".to_owned();
    let right = Right { kind: Kind::Topic, name: Some("t".into()), actions: Actions::SUB };
    for (denied, name, text) in [
        (Denied::Unsigned, "UNAUTHENTICATED", "authentication required: the request is not signed"),
        (
            Denied::Signature(user()),
            "UNAUTHENTICATED",
            "authentication failed: user `u` does not exist, or the secret is wrong",
        ),
        (Denied::Disabled(user()), "UNAUTHENTICATED", "authentication failed: user `u` is disabled"),
        (Denied::Revoked(user()), "UNAUTHENTICATED", "authentication failed: the credentials of `u` were revoked"),
        (
            Denied::Lacks { user: user(), right },
            "LACKS_RIGHT",
            "access denied: user `u` lacks the right Sub on Topic:t",
        ),
        (Denied::NoRights(user()), "NO_RIGHTS", "access denied: user `u` has no right at all"),
        (Denied::NeedsSuper("act"), "ACCESS_DENIED", "access denied: only a super user may act"),
        (
            Denied::ClientId("c".into()),
            "ACCESS_DENIED",
            "access denied: another user's connection has the client id `c`",
        ),
        (
            Denied::Unconfirmed,
            "USER_UNCHECKED",
            "access denied: these are not the NameServer's inner credentials, and no broker confirmed the user",
        ),
        (
            Denied::NeedsInnerCredentials,
            "ACCESS_DENIED",
            "access denied: only the inner credentials may change this NameServer",
        ),
    ] {
        assert_both_ways(denied.response(), 16, name, text);
    }
    for (error, text) in [
        (ChangeError::NeedsSuper, "only a super user may create, change or delete a super user"),
        (ChangeError::LastSuper, "this is the last enabled super user; create another one first"),
    ] {
        assert_both_ways(error.response(), 16, "ACCESS_DENIED", text);
    }
}

#[test]
fn refusals_of_a_broker_keep_their_texts() {
    let topic_limit = BrokerError::TopicLimit { user: "u".into(), limit: 2, created: 2 };
    let group = BrokerError::LiteGroup { group: "g".into(), why: "is wrong" };
    let parent = BrokerError::LiteParent { topic: "t".into(), why: "is wrong".into() };
    let loading = store_failure(&StoreError::InBucket { topic: "t".into(), queue_id: 0, offset: QueueOffset(7) });
    let unreadable = store_failure(&StoreError::Bucket { what: "down".into() });
    for (error, code, name, text) in [
        (topic_limit, 16, "TOPIC_LIMIT", "user `u` may create 2 topics, and has 2"),
        (BrokerError::ProtectedKey, 16, "PROTECTED_SETTING", "Can not update config in black list."),
        (
            BrokerError::Sql92Disabled,
            1,
            "SQL_FILTER_DISABLED",
            "The broker does not support consumer to filter message by SQL92",
        ),
        (group, 29, "WRONG_GROUP_KIND", "wrong kind of group: group g is wrong"),
        (parent, 29, "WRONG_LITE_PARENT", "wrong parent topic: topic t is wrong"),
        (
            BrokerError::LiteNotSubscribed,
            24,
            "LITE_NOT_SUBSCRIBED",
            "this broker has no set of lite topics for the client; subscribe first",
        ),
        (loading, 2, "BUCKET_BUSY", "message 7 of queue 0 of topic t is being loaded from the bucket; try again"),
        (unreadable, 2, "BUCKET_BUSY", "cannot read from the bucket: down"),
    ] {
        assert_both_ways(refusal(&error), code, name, text);
    }
}

#[test]
fn an_unconfirmed_change_keeps_its_text() {
    let text = "the in-sync set has not confirmed the change, so it may be lost; try again";
    assert_both_ways(refusal(&BrokerError::NotApplied { what: NotConfirmed.to_string() }), 1, "NOT_CONFIRMED", text);
    assert_both_ways(ChangeError::NotConfirmed(NotConfirmed.to_string()).response(), 1, "NOT_CONFIRMED", text);
}

#[test]
fn an_unsafe_promotion_keeps_its_text() {
    let error = NotPromoted::StepFailed { step: Step::AskOthers, why: "no".into() };
    let sent = Response::error(response::SYSTEM_ERROR, error.to_string()).with_reason(error.reason());
    assert_both_ways(sent, 1, "UNSAFE_PROMOTION", "AskOthers failed, this broker is a slave as before: no");
}

#[test]
fn a_retirement_keeps_its_text() {
    assert_eq!(RETIRED, "its group was retired");
    let reason = |json: &str| serde_json::from_str::<HeartbeatAnswer>(json).unwrap().refusal_reason();
    assert_eq!(reason(r#"{"refusal":"its group was retired; undo it"}"#), Some(Reason::GroupRetired));
    assert_eq!(reason(r#"{"refusal":"other words","reason":"GROUP_RETIRED"}"#), Some(Reason::GroupRetired));
    assert_eq!(reason(r#"{"refusal":"another cluster"}"#), None);
}

#[test]
fn a_change_of_settings_keeps_its_texts() {
    assert_eq!(UpdateError::Protected.to_string(), "Can not update config in black list.");
    assert_eq!(nameserver::ChangeError::Protected.to_string(), "Can not update config in black list.");

    let ignored = vec![Warning::WithoutEffect { key: "c".into() }];
    let update = Update { at_next_start: vec!["a".into(), "b".into()], ignored, ..Update::default() };
    let text =
        "restart required for: a, b; ignored: setting `c` has no effect here; routes now name this broker as h:1";
    assert_eq!(format!("{update}; {MOVED_TO}h:1"), text);
    assert_eq!(["b", "c"].map(|key| error_texts::needs_restart(text, key)), [true, false]);
    assert_eq!(["b", "c"].map(|key| error_texts::ignores_setting(text, key)), [false, true]);
    assert_eq!(error_texts::new_address(text), Some("h:1"));
}

#[test]
fn the_text_decides_only_without_a_known_reason() {
    let with = |name: &str| old_response(16, "authentication failed").with("reason", name).reason();
    assert_eq!(with("LACKS_RIGHT"), Some(Reason::LacksRight));
    assert_eq!(with("OF_A_LATER_RELEASE"), Some(Reason::Unauthenticated));
}

#[test]
fn a_name_in_a_remark_is_not_taken_for_its_reason() {
    let name = "access denied: user lacks the right";
    let ours = Denied::Signature(name.into()).to_string();
    assert_eq!(old_response(16, &ours).reason(), Some(Reason::Unauthenticated));
    assert_eq!(old_response(16, &format!("User:{name} is not found.")).reason(), None);
}

#[test]
fn the_manual_lists_every_reason() {
    let manual = include_str!("../../docs/compatibility.md");
    for (_, name) in Reason::NAMES {
        assert!(manual.contains(&format!("| `{name}` |")), "{name}");
    }
}
