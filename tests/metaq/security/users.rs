//! Requests 3001 to 3010, the rotation of secrets, and the file.

use std::os::unix::fs::PermissionsExt;

use metaq::proto::remoting::{Command, own_request, request, response};
use serde_json::{Value, json};

use super::{INNER, User, about_user, policy, protected};
use crate::support::send_command;

async fn read(user: &User, command: Command) -> Value {
    serde_json::from_slice(&user.get(command).await.body).unwrap_or(Value::Null)
}

#[tokio::test]
async fn users_and_policies_outlast_a_restart_in_a_private_file() {
    let (broker, admin) = protected(INNER).await;
    admin.creates(&broker, "shop", &["Allow Pub Topic:Orders", "Allow Get Topic:Old"]).await;
    admin.get(policy("shop", &["allow pub,SUB topic:Orders 127.0.0.1"])).await;
    admin.get(about_user(request::AUTH_DELETE_ACL, "shop", json!({})).with("resource", "Topic:Old")).await;
    let file = broker.directory().join("config/access.json");
    assert_eq!(std::fs::metadata(file).unwrap().permissions().mode() & 0o777, 0o600);

    let broker = broker.restarted().await;
    let admin = User::of(&broker, "admin").await;
    User::of(&broker, "shop").await.get(send_command("Orders", "a book", &[])).await;
    let entry = json!({ "actions": ["Pub", "Sub"], "decision": "Allow", "resource": "Topic:Orders", "sourceIps": ["127.0.0.1"] });
    let acl = json!({ "policies": [{ "entries": [entry], "policyType": "Custom" }], "subject": "User:shop" });
    assert_eq!(read(&admin, about_user(request::AUTH_GET_ACL, "shop", json!({}))).await, acl);
    assert_eq!(
        read(&admin, Command::request(request::AUTH_LIST_ACL).with("resourceFilter", "Ord")).await,
        json!([acl])
    );
    let shop = json!({ "userStatus": "enable", "userType": "Normal", "username": "shop" });
    assert_eq!(read(&admin, Command::request(request::AUTH_LIST_USER).with("filter", "sh")).await, json!([shop]));
    assert_eq!(read(&admin, about_user(request::AUTH_GET_USER, "nobody", json!({}))).await, Value::Null);
    let settings = admin.get(Command::request(request::GET_BROKER_CONFIG)).await.body;
    assert!(!String::from_utf8_lossy(&settings).contains("secret of"));

    admin.get(about_user(request::AUTH_DELETE_USER, "shop", json!({}))).await;
    admin.creates(&broker, "shop", &[]).await.refused(send_command("Orders", "x", &[]), "lacks the right").await;
}

#[tokio::test]
async fn the_reason_of_a_refusal_does_not_reveal_which_users_exist() {
    let (broker, admin) = protected("").await;
    let send = || send_command("Orders", "x", &[]);
    let shop = admin.creates(&broker, "shop", &[]).await;
    assert_eq!(shop.ask(send()).await.ext("reason"), Some("LACKS_RIGHT"));
    assert_eq!(shop.client.ask(send()).await.ext("reason"), Some("UNAUTHENTICATED"));
    for name in ["shop", "nobody"] {
        let stranger = User::with(&broker, name, "a wrong secret").await;
        assert_eq!(stranger.ask(send()).await.ext("reason"), Some("UNAUTHENTICATED"), "{name}");
    }
    assert_eq!(admin.get(send()).await.ext("reason"), None);
}

#[tokio::test]
async fn wrong_changes_are_refused_with_their_reason() {
    let (broker, admin) = protected("").await;
    admin.creates(&broker, "shop", &[]).await;
    let create = |name, body| about_user(request::AUTH_CREATE_USER, name, body);
    for (command, code, why) in [
        (create("", json!({ "password": "x" })), response::INVALID_PARAMETER, "user name is missing"),
        (create("a\nb", json!({ "password": "x" })), response::INVALID_PARAMETER, "no white space"),
        (create("bob", json!({})), response::INVALID_PARAMETER, "a secret has"),
        (create("bob", json!({ "password": ["hunter2"] })), response::INVALID_PARAMETER, "not a user's JSON"),
        (
            create("bob", json!({ "password": "x", "userType": "God" })),
            response::INVALID_PARAMETER,
            "neither Super nor Normal",
        ),
        (create("shop", json!({ "password": "x" })), response::SYSTEM_ERROR, "exists already"),
        (policy("bob", &["Allow Pub Topic:a"]), response::USER_NOT_EXIST, "does not exist"),
        (
            policy("shop", &["Allow Pub Topic:a", "Allow Fly Topic:a"]),
            response::INVALID_PARAMETER,
            "`Fly` is not an action",
        ),
        (policy("shop", &["Allow Pub Queue:a"]), response::INVALID_PARAMETER, "not a resource"),
        (policy("shop", &["Allow Pub Topic:a host"]), response::INVALID_PARAMETER, "not an IP address"),
        (about_user(request::AUTH_DELETE_USER, "admin", json!({})), response::NO_PERMISSION, "last enabled super user"),
    ] {
        let answer = admin.ask(command).await;
        assert!(answer.code == code && answer.remark.as_ref().unwrap().contains(why), "{why}: {answer:?}");
    }
    assert_eq!(read(&admin, Command::request(request::AUTH_LIST_ACL)).await, Value::Null);
}

#[tokio::test]
async fn both_secrets_work_until_a_rotation_is_finished() {
    let (broker, admin) = protected("").await;
    admin.creates(&broker, "shop", &["Allow Pub Topic:Orders"]).await;
    admin.get(about_user(own_request::ROTATE_SECRET, "shop", json!({ "password": "new" }))).await;
    let broker = broker.restarted().await;
    let old = User::of(&broker, "shop").await;
    let new = User::with(&broker, "shop", "new").await;
    old.get(send_command("Orders", "x", &[])).await;
    new.get(send_command("Orders", "x", &[])).await;
    User::of(&broker, "admin").await.get(about_user(own_request::ROTATE_SECRET, "shop", json!({}))).await;
    old.refused(send_command("Orders", "x", &[]), "the secret is wrong").await;
    new.get(send_command("Orders", "x", &[])).await;
}
