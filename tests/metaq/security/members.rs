//! What only the servers of a cluster may do: register, replicate, copy the users.

use metaq::actors::nameserver::{Beside, NameServerHandle};
use metaq::config::broker::BrokerSettings;
use metaq::config::nameserver::NameServerSettings;
use metaq::env::{Credentials, real};
use metaq::proto::remoting::{Command, own_request, request, response};
use serde_json::json;
use tempfile::TempDir;

use super::tls::Authority;
use super::{INNER, LONG, PROTECTED, User, about_user, policy, protected};
use crate::cluster::replies::{REPLIES, reply_to};
use crate::support::{
    Broker, Client, Cluster, eventually, producer_heartbeat, pull_command, put, query_route, send_command,
};

/// Returns it with the line by which brokers find it.
pub(super) async fn nameserver(data: &TempDir, settings: &str) -> (NameServerHandle, String) {
    let mut all = BrokerSettings::default();
    all.apply(settings).unwrap();
    let address = ([127, 0, 0, 1], 0).into();
    let handle = NameServerHandle::start(
        &real::env(),
        NameServerSettings::default(),
        &all.security,
        address,
        data.path(),
        Beside::default(),
    )
    .await
    .unwrap();
    let line = format!("namesrvAddr={}\n", handle.address());
    (handle, line)
}

pub(super) async fn slave_of(master: &Broker, id: u64, settings: &str) -> Broker {
    let address = master.handle().ha_address().unwrap();
    Broker::start(&format!("brokerRole=SLAVE\nbrokerId={id}\nhaMasterAddress={address}\n{settings}")).await
}

async fn has_log(slave: &Broker, master: &Broker) {
    eventually(async || slave.handle().ha_status().end == master.handle().ha_status().end).await;
}

#[tokio::test]
async fn a_nameserver_takes_changes_only_from_members_and_users_with_the_right() {
    let data = TempDir::new().unwrap();
    let (nameserver, found) = nameserver(&data, INNER).await;
    let stranger =
        Broker::start(&format!("{found}brokerName=stranger\n{}", INNER.replace("secret of", "guess of"))).await;
    let (broker, admin) = protected(&format!("{INNER}{found}")).await;
    let owner = admin.creates(&broker, "owner", &["Allow Delete Topic:Orders"]).await;
    admin.get(send_command("Orders", "a book", &[])).await;
    let client = Client::connect(nameserver.address()).await;
    let route = async || client.ask(query_route("Orders")).await.code;
    eventually(async || route().await == response::SUCCESS).await;
    stranger.handle().registered().await;
    let clusters = client.get(Command::request(request::GET_BROKER_CLUSTER_INFO)).await.body;
    assert!(!String::from_utf8_lossy(&clusters).contains("stranger"));

    let delete = |topic| Command::request(request::DELETE_TOPIC_IN_NAMESRV).with("topic", topic);
    let changes = [
        delete("Other"),
        Command::request(request::WIPE_WRITE_PERM_OF_BROKER).with("brokerName", "broker-a"),
        Command::request(request::PUT_KV_CONFIG).with("namespace", "n").with("key", "k").with("value", "v"),
        Command::request(request::UPDATE_NAMESRV_CONFIG).with_body("orderMessageEnable=true"),
    ];
    for change in changes.iter().chain(&[request::REGISTER_BROKER, request::UNREGISTER_BROKER].map(Command::request)) {
        for signed in [
            change.clone(),
            change.clone().signed(&owner.credentials),
            change.clone().signed(&Credentials::new("admin", "guess")),
        ] {
            assert_eq!(client.ask(signed).await.code, response::NO_PERMISSION, "{}", change.code);
        }
    }
    for change in changes {
        client.get(change.signed(&admin.credentials)).await;
    }
    client.get(delete("Orders").signed(&owner.credentials)).await;
    assert_eq!(route().await, response::TOPIC_NOT_EXIST);
}

#[tokio::test]
async fn a_slave_has_each_change_of_users_when_it_is_acknowledged() {
    let data = TempDir::new().unwrap();
    let secrets = TempDir::new().unwrap();
    let pair = |secret| json!({ "accessKey": "inner", "secretKey": secret });
    let inner = format!("innerCredentialsFile={}\n", put(secrets.path(), "inner.json", pair("old").to_string()));
    let (_nameserver, found) = nameserver(&data, &inner).await;
    let (master, admin) = protected(&format!("{inner}{found}")).await;
    admin.get(send_command("Orders", "a book", &[])).await;
    master.handle().registered().await;
    let slave =
        Broker::start(&format!("{PROTECTED}{inner}{found}brokerRole=SLAVE\nbrokerId=1\nslaveReadEnable=true")).await;
    has_log(&slave, &master).await;
    let at_slave = User::of(&slave, "admin").await;
    let create = about_user(request::AUTH_CREATE_USER, "billing", json!({ "password": "secret of billing" }));
    eventually(async || at_slave.ask(create.clone()).await.code == response::SUCCESS).await;
    admin.get(create).await;
    let billing = User::of(&slave, "billing").await;
    billing.refused(policy("billing", &["Allow All *"]), "Update on Cluster").await;
    admin
        .refused(Command::request(own_request::WAIT_ACCESS_CHANGE).with("brokerId", "1"), "only the inner credentials")
        .await;

    // The inner secret is rotated meanwhile, in the three steps of docs/security.md.
    for (accepted, gone) in
        [(json!([pair("old"), pair("new")]), ""), (json!([pair("new"), pair("old")]), ""), (pair("new"), "old")]
    {
        put(secrets.path(), "inner.json", accepted.to_string());
        for broker in [&master, &slave] {
            let code = async |secret| {
                User::with(broker, "inner", secret).await.ask(Command::request(request::GET_BROKER_CONFIG)).await.code
            };
            eventually(async || code("new").await == response::SUCCESS && code(gone).await != response::SUCCESS).await;
        }
        eventually(async || admin.get(policy("billing", &["Allow Sub *"])).await.remark.is_none()).await;
        eventually(async || billing.ask(pull_command("g", "Orders", 0, LONG)).await.code == response::SUCCESS).await;
        assert_eq!(admin.get(policy("billing", &["Deny Sub *"])).await.remark, None);
        billing.refused(pull_command("g", "Orders", 0, LONG), "Sub on Topic:Orders").await;
    }
    slave.stop().await;
    assert!(
        admin
            .get(policy("billing", &["Allow Sub *"]))
            .await
            .remark
            .unwrap()
            .contains("not yet at the slaves with id 1")
    );
}

#[tokio::test]
async fn the_replication_port_serves_only_members() {
    let folder = TempDir::new().unwrap();
    let members = Authority::new(folder.path(), "members");
    let clients = Authority::new(folder.path(), "clients");
    let asks = format!(
        "haTrustCertPath={}\ntls.server.trustCertPath={}\ntls.server.need.client.auth=optional\n",
        members.file, clients.file
    );
    let (master, admin) = protected(&format!("{INNER}{asks}")).await;
    admin.get(send_command("Orders", "a book", &[])).await;
    let tls =
        format!("tls.enable=true\ntls.client.trustCertPath={}\n", master.directory().join("tls/cert.pem").display());
    let presenting = |file: String| format!("{tls}tls.client.certPath={file}\ntls.client.keyPath={file}\n");
    let mut strangers = Vec::new();
    for (id, settings) in
        (1..).zip([String::new(), INNER.replace("secret of", "guess of"), presenting(clients.issue("client", "c"))])
    {
        strangers.push(slave_of(&master, id, &settings).await);
    }
    for (id, settings) in
        (4..).zip([INNER.to_owned(), format!("{tls}{INNER}"), presenting(members.issue("member", "m"))])
    {
        has_log(&slave_of(&master, id, &settings).await, &master).await;
    }
    assert!(strangers.iter().all(|stranger| stranger.handle().ha_status().end == 0));

    let (listing, admin) = protected("haAllowedAddresses=127.0.0.1").await;
    admin.get(send_command("Orders", "a book", &[])).await;
    has_log(&slave_of(&listing, 1, "").await, &listing).await;
    let open = Broker::start("").await;
    open.client().await.send("Orders", "a book", &[]).await;
    has_log(&slave_of(&open, 1, INNER).await, &open).await;
}

#[tokio::test]
async fn a_reply_is_passed_on_with_the_rights_of_its_sender() {
    let cluster = Cluster::start(2, &format!("{PROTECTED}{INNER}")).await;
    cluster.wait_route(REPLIES, &["broker-a", "broker-b"]).await;
    let [first, second] = [0, 1].map(|index| cluster.broker(index));
    let requester = User::of(second, "admin").await;
    let admin = User::of(first, "admin").await;
    let create = |name| about_user(request::AUTH_CREATE_USER, name, json!({ "password": "secret of service" }));
    // A new broker takes no user until it has copied those of the other.
    for (admin, name) in [(&admin, "first"), (&requester, "second")] {
        eventually(async || admin.ask(create(name)).await.code == response::SUCCESS).await;
    }
    for admin in [&admin, &requester] {
        admin.get(create("service")).await;
    }
    requester.get(producer_heartbeat("asker", "pg")).await;
    let may_reply = policy("service", &[&format!("Allow Pub Topic:{REPLIES}")]);
    admin.get(may_reply.clone()).await;

    let replier = User::of(first, "service").await;
    assert_eq!(replier.ask(reply_to("asker")).await.code, response::SYSTEM_ERROR, "the second broker refuses it");
    requester.get(may_reply).await;
    replier.get(reply_to("asker")).await;
    let pushed = requester.client.asked(request::PUSH_REPLY_MESSAGE_TO_CLIENT);
    assert_eq!(Vec::from_iter(pushed.iter().map(|push| push.ext("AccessKey"))), [None]);
}
