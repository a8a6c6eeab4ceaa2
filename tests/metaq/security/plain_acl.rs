//! ACL 1.0.

use std::time::Duration;

use metaq::proto::remoting::{request, response};
use serde_json::json;
use tempfile::TempDir;

use super::{PROTECTED, User, about_user};
use crate::support::{Broker, Client, Process, delete_topic, eventually, pull_command, put, run, send_command};

const FILE: &str = "\
globalWhiteRemoteAddresses:
- 10.10.103.*
accounts:
- accessKey: shop
  secretKey: secret of shop
  whiteRemoteAddress:
  admin: false
  defaultTopicPerm: DENY
  defaultGroupPerm: SUB
  topicPerms:
  - Orders=PUB
";

#[tokio::test]
async fn the_file_gives_rights_and_is_reloaded() {
    let folder = TempDir::new().unwrap();
    std::fs::create_dir(folder.path().join("acl")).unwrap();
    put(folder.path(), "acl/more.yml", "accounts:\n- {accessKey: root, secretKey: secret of root, admin: true}\n");
    let file = put(folder.path(), "plain_acl.yml", FILE);
    let broker = Broker::start(&format!("aclEnable=true\naclFile={file}")).await;
    let shop = User::of(&broker, "shop").await;
    let root = User::of(&broker, "root").await;
    let pull = || pull_command("g", "Orders", 0, Duration::ZERO);
    shop.get(send_command("Orders", "a book", &[])).await;
    shop.refused(pull(), "Sub on Topic:Orders").await;
    shop.refused(delete_topic("Orders"), "Delete on").await;
    let change = root.ask(about_user(request::AUTH_DELETE_USER, "shop", json!({}))).await;
    assert!(change.remark.unwrap().contains("changed in plain_acl.yml"));

    put(folder.path(), "plain_acl.yml", FILE.replace("=PUB", "=PUB|SUB"));
    eventually(async || shop.ask(pull()).await.code == response::SUCCESS).await;
    assert_eq!(shop.client.ask(pull()).await.code, response::NO_PERMISSION);
    put(folder.path(), "plain_acl.yml", FILE.replace("10.10.103.*", "127.0.0.*"));
    eventually(async || shop.client.ask(pull()).await.code == response::SUCCESS).await;

    let broker = broker.restarted_with(&format!("{PROTECTED}migrateAuthFromV1Enabled=true\naclFile={file}")).await;
    let shop = User::of(&broker, "shop").await;
    shop.get(send_command("Orders", "migrated", &[])).await;
    shop.refused(pull(), "Sub on Topic:Orders").await;
}

#[test]
fn a_broken_file_stops_a_start_and_keeps_the_rules_at_a_reload() {
    let folder = TempDir::new().unwrap();
    let broken = FILE.replace("secretKey: ", "secretKey ");
    let settings = put(folder.path(), "broker.conf", "aclEnable=true\nmappedFileSizeCommitLog=4194304\n");
    let data = folder.path().join("store");
    let args = ["broker", "-c", &settings, "--listen", "127.0.0.1:0", "--data", data.to_str().unwrap()];
    assert!(run(&args).says("plain_acl.yml"), "it is missing");
    put(folder.path(), "plain_acl.yml", &broken);
    let ended = run(&args);
    assert!(ended.code == Some(1) && ended.says("plain_acl.yml: line ") && !ended.says("secret of shop"));

    put(folder.path(), "plain_acl.yml", FILE);
    let mut broker = Process::start(&args);
    let address = broker.address("broker");
    put(folder.path(), "plain_acl.yml", &broken);
    broker.line_with("the previous version stays in use");
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let client = Client::connect(address).await;
        let shop = User { client, credentials: metaq::env::Credentials::new("shop", "secret of shop") };
        shop.get(send_command("Orders", "a book", &[])).await;
        shop.refused(send_command("Other", "x", &[]), "Pub on Topic:Other").await;
    });
}
