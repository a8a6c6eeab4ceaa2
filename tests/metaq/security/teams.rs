//! No team can hurt the others: the reserve, limits, and who uses what.

use std::time::Instant;

use base64::prelude::{BASE64_STANDARD, Engine};
use metaq::proto::remoting::own_request;
use tempfile::TempDir;

use super::*;
use crate::support::{
    Ended, Peer, Server, create_topic, delete_topic, encoded, eventually, eventually_blocking, put, send_command,
    serve, set_flags, under_ulimit,
};

/// `metaq up` with access control, and the files of its users' secrets.
pub(super) struct Site {
    pub server: Server,
    folder: TempDir,
}

impl Site {
    pub(super) fn start(flags: &[&str]) -> Site {
        Site::under(None, flags, TempDir::new().unwrap())
    }

    pub(super) fn under(limit: Option<&str>, flags: &[&str], folder: TempDir) -> Site {
        let settings = set_flags(&Vec::from_iter(PROTECTED.lines().chain(INNER.lines()).filter(|it| !it.is_empty())));
        let up = serve::up(&folder.path().join("data"), &[&settings, flags].concat());
        let server = Server::spawn(limit.map(|limit| under_ulimit(limit, &up)).unwrap_or(up));
        Site { server, folder }
    }

    #[track_caller]
    pub(super) fn says(&self, user: &str, line: &str, code: i32, what: &str) -> Ended {
        let secret = put(self.folder.path(), user, format!("secret of {user}"));
        self.server.exits(&*format!("{line} --user {user} --secret-file {secret}"), code, what)
    }

    #[track_caller]
    pub(super) fn admin(&self, line: &str) -> String {
        self.says("admin", line, 0, "").out
    }

    /// A user with all rights on the topics and groups that begin with its name.
    pub(super) fn add_team(&self, name: &str, flags: &str) {
        self.add_user(name, flags);
        self.admin(&format!("acl grant {name} All Topic:{name}* Group:{name}*"));
    }

    pub(super) fn add_user(&self, name: &str, flags: &str) {
        let secret = put(self.folder.path(), name, format!("secret of {name}"));
        self.admin(format!("user create {name} --new-secret-file {secret} {flags}").trim_end());
    }

    /// Connections that have had a signed send, until one is refused.
    fn leak(&self, user: &str) -> (Vec<Peer>, String) {
        let send = send_command(user, "x", &[]).signed(&Credentials::new(user, format!("secret of {user}")));
        let mut peers = Vec::new();
        loop {
            let mut peer = Peer::connect(self.server.broker());
            match peer.ask(&send).unwrap() {
                answer if answer.code == response::SUCCESS => peers.push(peer),
                answer => {
                    assert!(answer.code == response::SYSTEM_BUSY && peer.is_closed(), "{answer:?}");
                    return (peers, answer.remark.unwrap());
                }
            }
        }
    }
}

fn limits(user: &str, limits: Value) -> Command {
    about_user(request::AUTH_UPDATE_USER, user, json!({ "limits": limits }))
}

#[test]
fn leaked_connections_lock_out_neither_the_administrator_nor_another_team() {
    for (limit, setting, bound) in
        [(Some("-n 400"), "sessionsMax=9999", "ulimit -n"), (None, "sessionsMax=30", "sessionsMax")]
    {
        let site = Site::under(limit, &["--set", setting], TempDir::new().unwrap());
        site.add_team("leak", "");
        site.add_team("shop", "");
        let (peers, why) = site.leak("leak");
        assert!(peers.len() >= 25 && why.contains("nobody holds more slots than user `leak`"), "{} {why}", peers.len());
        site.says("shop", "send shop x", 0, "");
        let health = site.admin("cluster health");
        assert!(health.contains(bound) && health.contains("of them by user `leak`"), "{health}");
        site.admin("user update leak --status disable");
    }
}

#[test]
fn a_user_has_no_more_connections_than_its_limit() {
    let site = Site::start(&[]);
    site.add_team("leak", "--connections 10");
    let (peers, why) = site.leak("leak");
    assert_eq!((peers.len(), &*why), (10, "user `leak` has 10 connections, which is its limit"));
    let top = site.admin("user top --format {user}:{connections}:{connectionLimit}:{topics}:{refusals}");
    assert!(top.lines().any(|line| line == "leak:10:10:1:1"), "{top}");
    assert!(site.admin("cluster health").contains("user `leak` has 10 of its 10 connections"));
    site.admin("user update leak --connections none");
    assert_eq!(site.says("leak", "user top --format {user}", 0, "a right to").out, "leak\n");
}

/// The status and the data of a request to the HTTP API.
fn over_http(site: &Site, (user, secret): (&str, &str), request: &str, body: &str) -> (u16, Value) {
    let login = format!("Authorization: Basic {}", BASE64_STANDARD.encode(format!("{user}:{secret}")));
    let response = site.server.http().ask(&request.replacen(' ', " /api/v1", 1), &[&login], body);
    (response.status, serde_json::from_str::<Value>(&response.body).unwrap()["data"].take())
}

#[test]
fn a_user_at_its_limit_of_connections_sees_its_refusals_in_the_console() {
    let site = Site::start(&["--http", "127.0.0.1:0"]);
    site.add_team("leak", "--connections 2");
    let (_peers, _) = site.leak("leak");
    let (status, usage) = over_http(&site, ("leak", "secret of leak"), "GET /usage", "");
    assert_eq!((status, &usage[0]["connections"], &usage[0]["refusals"]), (200, &json!(2), &json!(1)), "{usage}");

    // A client that poses as the console gains a bounded number of connections.
    let request = Command::request(own_request::GET_USAGE).with("ofConsole", "true");
    let request = request.signed(&Credentials::new("leak", "secret of leak"));
    let served = (0..40).map_while(|_| {
        let mut peer = Peer::connect(site.server.broker());
        (peer.ask(&request).unwrap().code == response::SUCCESS).then_some(peer)
    });
    assert!((1..=32).contains(&Vec::from_iter(served).len()));
}

#[test]
fn the_api_replaces_a_secret_and_disables_a_user() {
    let site = Site::start(&["--http", "127.0.0.1:0"]);
    site.add_team("shop", "");
    let update = |body| over_http(&site, ("admin", "secret of admin"), "PATCH /users/shop", body);
    let (_, secret) = update(r#"{"resetSecret":true}"#);
    let is_served = |secret| over_http(&site, ("shop", secret), "GET /groups", "").0 == 200;
    assert!(is_served(secret.as_str().unwrap()) && !is_served("secret of shop"));
    assert_eq!(update(r#"{"status":"disable"}"#), (200, Value::Null));
    assert!(!is_served(secret.as_str().unwrap()));
}

#[tokio::test]
async fn topics_end_at_a_users_limit_and_retries_have_room_of_their_own() {
    let (broker, admin) = protected("topicsMax=30").await;
    let team = admin.creates(&broker, "team", &["Allow All Topic:team-*"]).await;
    let shop = admin.creates(&broker, "shop", &["Allow All Topic:Orders", "Allow All Group:billing"]).await;
    shop.get(send_command("Orders", "x", &[])).await;
    admin.get(limits("team", json!({ "topics": 2 }))).await;
    team.get(send_command("team-1", "x", &[])).await;
    team.get(create_topic("team-2", 1, "+creator=shop")).await;
    team.refused(send_command("team-3", "x", &[]), "user `team` may create 2 topics, and has 2").await;
    team.refused(create_topic("team-3", 1, ""), "may create 2 topics").await;
    assert_ne!(team.ask(create_topic("team-2", 1, "-creator")).await.code, response::SUCCESS);
    team.get(create_topic("team-2", 4, "")).await;
    team.get(delete_topic("team-1")).await;
    team.get(create_topic("team-3", 1, "")).await;

    let broker = broker.restarted().await;
    let [admin, team, shop] =
        [User::of(&broker, "admin").await, User::of(&broker, "team").await, User::of(&broker, "shop").await];
    team.refused(send_command("team-4", "x", &[]), "may create 2 topics").await;
    admin.get(limits("team", json!({ "topics": 0 }))).await;
    for number in 4.. {
        if team.ask(send_command(&format!("team-{number}"), "x", &[])).await.code == response::SYSTEM_BUSY {
            break;
        }
    }
    shop.get(send_command("%RETRY%billing", "x", &[])).await;
    let runtime = admin.get(Command::request(request::GET_BROKER_RUNTIME_INFO)).await.body;
    assert!(String::from_utf8_lossy(&runtime).contains("of 30 topics (topicsMax)"));
}

#[tokio::test]
async fn a_sender_above_its_rate_waits_and_others_on_its_connection_do_not() {
    let (broker, admin) = protected("").await;
    let flood = admin.creates(&broker, "flood", &["Allow All Topic:*"]).await;
    admin.get(create_topic("Orders", 1, "")).await;
    admin.get(limits("flood", json!({ "sendRate": 20_000 }))).await;
    let send = |bytes| send_command("Orders", &"x".repeat(bytes), &[]);
    let offset = |answer: Command| answer.ext("queueOffset").unwrap().parse::<i64>().unwrap();
    let began = Instant::now();
    flood.get(send(50_000)).await;
    let waiting = futures::future::join_all([10, 10].map(|bytes| flood.get(send(bytes))));
    let other = flood.client.get(send(10).signed(&admin.credentials));
    let (waited, other) = futures::future::join(waiting, other).await;
    assert_eq!((offset(other), Vec::from_iter(waited.into_iter().map(offset))), (1, vec![2, 3]));
    assert!(began.elapsed() >= Duration::from_millis(1_500));

    flood.get(send(100_000)).await;
    let refusal = flood.ask(send(10)).await;
    assert_eq!(refusal.code, response::SYSTEM_BUSY);
    assert_eq!(refusal.remark.unwrap(), "user `flood` is above its send rate of 20000 bytes a second");
    // A one-way send waits for longer.
    Peer::connect(broker.address()).write(&encoded(&send(10).oneway().signed(&flood.credentials)));
    let end = Command::request(request::GET_MAX_OFFSET).with("topic", "Orders").with("queueId", "0");
    eventually(async || admin.get(end.clone()).await.ext("offset") == Some("6")).await;

    let usage: Value = serde_json::from_slice(&flood.get(Command::request(own_request::GET_USAGE)).await.body).unwrap();
    assert!(usage["rows"][0]["waitedMillis"].as_u64() > Some(1_000) && usage["rows"][0]["refusals"] == 1, "{usage}");
}

#[tokio::test]
async fn one_way_sends_that_rights_or_limits_refuse_are_reported() {
    let (broker, admin) = protected("").await;
    let flood = admin.creates(&broker, "flood", &["Allow Pub Topic:Orders"]).await;
    admin.get(create_topic("Orders", 1, "")).await;
    admin.get(limits("flood", json!({ "sendRate": 1_000 }))).await;
    let send = |topic, group, bytes| {
        let mut send = send_command(topic, &"x".repeat(bytes), &[]);
        send.ext.set("a", group);
        send
    };
    flood.client.tell(send("Bills", "no-right", 1).signed(&flood.credentials));
    flood.client.tell(send("Orders", "unproved", 1).signed(&Credentials::new("flood", "an old secret")));
    flood.get(send("Orders", "stored", 100_000)).await;
    flood.client.tell(send("Orders", "too-fast", 1).signed(&flood.credentials));

    let warning = "one-way sends were refused, and are lost: 3, of the producer groups `no-right`, `too-fast`, others;";
    let info = Command::request(request::GET_BROKER_RUNTIME_INFO);
    eventually(async || String::from_utf8_lossy(&admin.get(info.clone()).await.body).contains(warning)).await;
    let metrics = broker.handle().metrics();
    assert!(metrics.lines().any(|line| line.starts_with("metaq_failed_messages_total") && line.ends_with(" 3")));
}

#[tokio::test]
async fn a_user_above_its_rate_can_give_a_message_back() {
    let (broker, admin) = protected("").await;
    let flood = admin.creates(&broker, "flood", &["Allow All Topic:*", "Allow All Group:g"]).await;
    admin.get(limits("flood", json!({ "sendRate": 1_000 }))).await;
    flood.get(send_command("Orders", &"x".repeat(100_000), &[])).await;
    flood.get(send_command("%RETRY%g", "x", &[("RETRY_TOPIC", "Orders")])).await;
    assert_eq!(flood.ask(send_command("Orders", "x", &[])).await.code, response::SYSTEM_BUSY);
}

#[tokio::test]
async fn a_bad_limit_is_refused_by_name() {
    let (broker, admin) = protected("").await;
    admin.creates(&broker, "team", &[]).await;
    for (user, asked, why) in [
        ("team", json!({ "sendRate": 5 }), "the limit `sendRate` is 5"),
        ("team", json!({ "topics": -1 }), "the limit `topics` is -1"),
        ("team", json!({ "connections": "many" }), "whole numbers for"),
        ("team", json!({ "groups": 1 }), "whole numbers for"),
        ("admin", json!({ "topics": 1 }), "a super user can have no limits"),
    ] {
        let answer = admin.ask(limits(user, asked)).await;
        assert!(
            answer.code == response::INVALID_PARAMETER && answer.remark.as_ref().unwrap().contains(why),
            "{answer:?}"
        );
    }
}

#[test]
fn a_revocation_fails_while_another_entry_gives_the_right() {
    let site = Site::start(&[]);
    site.add_user("bob", "");
    site.admin("acl grant bob Sub Topic:Payroll Topic:Pay* Topic:P*");
    site.says("admin", "acl revoke bob Sub Topic:Payroll", 1, "`Allow Sub on Topic:Pay*` still decides");
    site.says("admin", "acl revoke bob Sub Topic:Pay*", 1, "`Allow Sub on Topic:P*` still decides");
    assert_eq!(site.admin("acl list bob --format {resource}"), "Topic:P*\n");
    site.admin("acl grant bob Sub Topic:Payroll --deny");
    site.admin("acl revoke bob Sub Topic:P*");
}

#[test]
fn an_export_lacks_the_users_only_if_that_is_asked_for() {
    let site = Site::start(&[]);
    site.add_user("viewer", "");
    site.admin("acl grant viewer Get,List Topic:* Group:*");
    assert_eq!(site.says("viewer", "cluster export", 1, "--without-users").out, "");
    for user in ["viewer", "admin"] {
        let file = site.says(user, "cluster export --without-users", 0, "").out;
        assert!(file.contains("topics:") && !file.contains("users:"), "{file}");
    }
}

#[test]
fn limits_are_exported_and_applied_with_their_user() {
    let site = Site::start(&[]);
    site.add_team("team", "");
    site.says("admin", "user update team --send-rate 10Mb", 2, "--send-rate");
    site.says("admin", "user update team --topics 0", 2, "--topics");
    site.admin("user update team --send-rate 10MB --connections 200 --topics 50");
    site.says("team", "topic create team-a", 0, "");
    let exported = site.admin("cluster export");
    assert!(exported.contains("sendRate: 10MB") && !exported.contains("creator"), "{exported}");
    let apply = |text: &str, code, says| {
        site.says("admin", &format!("cluster apply {} --yes", put(site.folder.path(), "file", text)), code, says)
    };
    apply(&exported.replace("10MB", "fast"), 2, "sendRate");
    apply(&exported.replace("10MB", "2048").replace("topics: 50", "topics: null"), 0, "");
    assert_eq!(site.admin("user list team --format {limits}"), "2KiB/s, 200 connections\n");
}

#[tokio::test]
async fn lite_topics_have_the_rights_and_limits_of_their_parent_and_group() {
    use crate::support::lite;
    let site = Site::start(&[]);
    site.add_team("team", "--topics 1 --send-rate 20KB");
    site.admin("topic create Chat --type lite");
    for group in ["team-web", "hidden"] {
        site.admin(&format!("group create {group} --lite Chat"));
    }
    let client = site.server.client().await;
    let code =
        async |request: Command| client.ask(request.signed(&Credentials::new("team", "secret of team"))).await.code;
    let add = |group| lite::subscribe(group, "PARTIAL_ADD", &["a"]);
    let pull = || crate::support::pull_command("team-web", "Chat", 0, std::time::Duration::ZERO).with("liteTopic", "a");
    for request in [lite::send("a", "x"), add("team-web"), lite::receive("team-web", 1), pull()] {
        assert_eq!(code(request).await, response::NO_PERMISSION);
    }
    site.says("team", "topic lite Chat", 1, "Topic:Chat");

    site.admin("acl grant team Pub,Sub Topic:Chat");
    // Names do not count as topics, and their bytes count as any send's.
    let began = Instant::now();
    for name in ["a", "b", "c"] {
        assert_eq!(code(lite::send(name, &"x".repeat(20_000))).await, response::SUCCESS);
    }
    assert!(began.elapsed() >= Duration::from_millis(500));
    for request in [add("team-web"), lite::receive("team-web", 1), pull()] {
        assert_eq!(code(request).await, response::SUCCESS);
    }
    for request in [add("hidden"), lite::receive("hidden", 1)] {
        assert_eq!(code(request).await, response::NO_PERMISSION);
    }
    let shown = site.says("team", "topic lite Chat", 0, "the groups that this user has a right to").out;
    assert!(shown.contains("team-web") && !shown.contains("hidden"), "{shown}");

    // A set belongs to a client id of one user.
    let emptying = lite::subscribe("team-web", "COMPLETE_REMOVE", &[]);
    client.get(emptying.signed(&Credentials::new("admin", "secret of admin"))).await;
    assert!(site.admin("topic lite Chat a --group team-web --json").contains(r#""c""#));
}

#[test]
fn version_7_opens_with_its_limits_and_changes() {
    let flags = set_flags(&crate::released::SETTINGS);
    let site = Site::under(
        None,
        &[&flags[..], &["--set", "changesReservedTime=876000"]].concat(),
        crate::released::unpack("7/teams.tar.gz"),
    );
    assert_eq!(site.admin("user list team --format {limits}"), "10MB/s, 200 connections, 1 topic\n");
    site.says("team", "topic create team-b", 1, "may create 1 topics, and has 1");
    site.admin("group reset team-g team-a --undo --yes");
    assert_eq!(site.admin("group lag team-g --format {lag}"), "2\n");
    assert_eq!(site.admin("cluster changes --by team --format {name}:{error}").lines().next(), Some("team-a:"));
}

#[test]
fn the_last_hour_has_only_the_groups_that_a_user_may_see() {
    let site = Site::start(&[]);
    site.add_team("red", "");
    site.admin("topic create Orders -q 1");
    site.admin("send Orders one two three");
    for group in ["red-billing", "blue-billing"] {
        site.admin(&format!("group create {group}"));
        site.admin(&format!("group reset {group} Orders --to begin --yes"));
    }

    // A master takes its first sample a second after its start, and the next in the following minute.
    let Site { server, folder } = site;
    drop(server);
    let site = Site::under(None, &[], folder);
    let lag = |user: &str, group: Option<&str>| {
        let mut command = Command::request(own_request::GET_GROUP_SUMMARIES).with("lastHour", "true");
        if let Some(group) = group {
            command = command.with("group", group);
        }
        let signed = command.signed(&Credentials::new(user, format!("secret of {user}")));
        let answer = Peer::connect(site.server.broker()).ask(&signed).unwrap();
        assert_eq!(answer.code, response::SUCCESS, "{answer:?}");
        serde_json::from_slice::<Value>(&answer.body).unwrap()["samples"][0]["lag"].as_i64()
    };
    assert_eq!(eventually_blocking(|| lag("admin", None)), 6);
    assert_eq!(lag("red", None), Some(3));
    assert_eq!(lag("red", Some("red-billing")), Some(3));
    assert_eq!(lag("red", Some("blue-billing")), None);

    site.admin("group delete blue-billing --yes");
    assert_eq!(lag("admin", Some("blue-billing")), Some(0));
}
