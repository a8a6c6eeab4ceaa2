//! `metaq cluster export` and `apply`, `up --apply`, and `broker init`.

use std::os::unix::fs::PermissionsExt;

use serde_json::json;
use tempfile::TempDir;

use crate::support::{Server, run_command, serve, set_flags, text};

const FILE: &str = "\
topics:
- name: Orders
  queues: 4
  type: fifo
  attributes:
    reserve.time: \"168\"
groups:
- name: billing
  retries: 3
  forbiddenTopics:
  - Secret
users:
- name: shop
  rights:
  - resource: Topic:Orders
    allow: Pub
";

#[test]
fn a_file_is_applied_once_read_back_and_deletes_only_with_prune() {
    let server = Server::with_http(&[]);
    let apply = |flags: &str, file: &str| server.run_with(&format!("cluster apply - {flags}"), file);
    let typo = apply("--yes", &FILE.replace("retries", "retry"));
    assert!(typo.code == Some(2) && typo.says("unknown key `retry`") && typo.says("line 9"), "{typo:?}");
    assert!(apply("--dry-run", FILE).says("this would create 1 group, create 1 topic, create 1 user"));
    assert_eq!(server.done("cluster export"), "exportedFrom:\n- broker-a\ntopics: []\ngroups: []\n");
    assert!(apply("--yes", FILE).says("user `shop` cannot log in yet"));
    assert_eq!(server.done("cluster export"), format!("exportedFrom:\n- broker-a\n{FILE}"));
    assert!(apply("", FILE).says("nothing to change"));
    let shown = server.json("topic show Orders");
    assert_eq!((&shown["type"], &shown["attributes"]["reserve.time"]), (&json!("fifo"), &json!("168")));
    assert_eq!(server.rows("topic list", "{type}"), "fifo");

    server.done("send Orders unread --queue 3");
    server.done("group reset billing Orders --to begin --yes");
    server.done("send Extra x");
    let smaller = "topics: [{name: Orders, queues: 2}]";
    assert!(apply("--yes", smaller).says("the keys of Orders would move"));
    let kept = apply("--yes --ordered ignore --format {field}:{old}>{new}", smaller);
    assert!(
        kept.out == "queues:4>2\nkeyQueues:broker-a:4>broker-a:2\n"
            && kept.says("stay readable")
            && kept.says("more than the file names"),
        "{kept:?}"
    );
    let pruned =
        server.http().data("POST", "/definition", &json!({ "definition": smaller, "prune": true }).to_string());
    assert!(
        pruned.as_array().unwrap().iter().any(|row| row["action"] == "delete" && row["old"] == "1 message"),
        "{pruned}"
    );
    let left = server.http().data("GET", "/definition", "");
    assert!(
        left.as_str()
            .unwrap()
            .contains("topics:\n- name: Orders\n  queues: 2\n  readQueues: 4\ngroups:\n- name: billing"),
        "{left}"
    );
    let as_json = json!({ "definition": server.json("cluster export"), "prune": true });
    assert_eq!(server.http().data("POST", "/definition", &as_json.to_string()), json!([]));
}

#[test]
fn import_reads_what_export_writes() {
    let server = Server::start();
    let other = Server::start();
    server.run_with("cluster apply - --yes", FILE);
    for kind in ["topics", "groups"] {
        let exported = server.done(&format!("cluster export {kind} -b broker-a"));
        assert_eq!(other.run_with(&format!("cluster import {kind} /dev/stdin --yes"), &exported).code, Some(0));
        assert_eq!(other.done(&format!("cluster export {kind}")), exported);
    }
}

#[test]
fn key_queues_are_set_follow_the_topic_and_are_freed() {
    let server = Server::start();
    for (entry, key_queues) in
        [("queues: 2, ordered: true", "2\n"), ("queues: 3, ordered: true", "3\n"), ("queues: 3, ordered: false", "")]
    {
        let file = format!("topics: [{{name: T, {entry}}}]");
        assert_eq!(server.run_with("cluster apply - --yes", &file).code, Some(0));
        assert_eq!(server.run("topic order T --format {queues}").out, key_queues);
        assert!(server.run_with("cluster apply -", &file).says("nothing to change"));
    }
}

#[test]
fn a_key_that_the_file_omits_undoes_no_safeguard() {
    let server = Server::with(&["--groups", "2"]);
    let apply = |flags: &str, file: &str| {
        let ran = server.run_with(&format!("cluster apply - --yes {flags}"), file);
        assert_eq!(ran.code, Some(0), "{ran:?}");
        server.done("cluster export")
    };
    let topics = "topics:\n- name: T\n  queues: 2\n";
    let guarded = format!(
        "{topics}  perm: r\n  ordered: true\ngroups:\n- name: g\n  rate: 5\n  consume: false\n  orderly: true\n  \
         forbiddenTopics:\n  - T\n"
    );
    let bare = format!("{topics}groups: [{{name: g}}]\n");
    let at_first = apply("-b broker-a", &guarded);
    assert!(at_first.contains("brokers:"), "{at_first}");

    let both = apply("", &bare).replace("  keyQueues: broker-a:2\n", "").replace("  keyQueues: \"broker-a:2\"\n", "");
    assert!(both.ends_with(&guarded), "the second broker follows the first: {both}");
    let pruned = apply("--prune", &bare);
    assert!(pruned.ends_with(&format!("{topics}groups:\n- name: g\n  orderly: true\n")), "{pruned}");
    assert!(apply("", "groups: [{name: g, orderly: false}]").ends_with("- name: g\n  orderly: false\n"));
}

#[test]
fn a_disabled_user_is_enabled_only_by_a_written_value() {
    let server = Server::start();
    let is_disabled_after = |flags: &str, keys: &str| {
        let file = format!("users: [{{name: bob, rights: [{{resource: 'Topic:T', allow: Sub}}], {keys}}}]");
        let ran = server.run_with(&format!("cluster apply - --yes {flags}"), &file);
        assert_eq!(ran.code, Some(0), "{ran:?}");
        server.done("cluster export").contains("disabled: true")
    };
    assert!(!is_disabled_after("", ""));
    server.done("user update bob --status disable");
    assert!(is_disabled_after("", ""));
    assert!(is_disabled_after("--prune-rights", ""));
    assert!(!is_disabled_after("", "disabled: false"));
}

#[test]
fn a_strict_apply_moves_keys_only_with_ordered() {
    let server = Server::start();
    let apply = |queues: u32, flags: &str| {
        let file = format!("topics: [{{name: T, type: fifo, queues: {queues}}}, {{name: Plain, queues: {queues}}}]");
        server.run_with(&format!("cluster apply - --yes --strict {flags}"), &file)
    };
    assert_eq!(apply(2, "").code, Some(0));
    let before = server.done("cluster export");
    let refused = apply(3, "");
    assert!(refused.code == Some(1) && refused.says("the keys of T would move"), "{refused:?}");
    assert_eq!(server.done("cluster export"), before);
    assert_eq!(apply(3, "--ordered ignore").code, Some(0));
    assert_eq!(server.rows("topic order T", "{queues}"), "3");
}

#[test]
fn a_strict_apply_names_the_user_whose_secret_differs() {
    let admin = r#"initAuthenticationUser={"username":"admin","password":"secret"}"#;
    let mut server = Server::with(&set_flags(&["authenticationEnabled=true", "authorizationEnabled=true", admin]));
    let secrets = server.directory().join("given");
    std::fs::create_dir(&secrets).unwrap();
    std::fs::write(secrets.join("admin"), "secret").unwrap();
    server.tools.connection =
        ["--user", "admin", "--secret-file", text(&secrets.join("admin"))].map(String::from).into();
    let file = "users: [{name: mail}, {name: shop}, {name: gone, disabled: true}]";
    let apply =
        |flags: &str| server.run_with(&format!("cluster apply - --yes --secrets {} {flags}", text(&secrets)), file);
    assert_eq!(apply("--strict").code, Some(0));
    assert_eq!(apply("--strict").code, Some(0));

    std::fs::write(secrets.join("mail"), "a secret that was drawn again").unwrap();
    let refused = apply("--strict");
    assert!(refused.code == Some(1) && refused.says("than `--secrets` for mail\n"), "{refused:?}");
    assert_eq!(apply("").code, Some(0));
    server.done(&format!("user update mail --reset-secret --new-secret-file {}", text(&secrets.join("mail"))));
    assert_eq!(apply("--strict").code, Some(0));
}

#[test]
fn up_applies_a_file_before_it_is_ready_and_a_secure_folder_is_private() {
    let folder = TempDir::new().unwrap();
    let [data, file, secrets] = ["data", "file", "secrets"].map(|name| folder.path().join(name));
    let flags = ["--secure", "--apply", text(&file), "--secrets", text(&secrets)];
    std::fs::write(&file, "topics: [{name: T, partitions: 1}]").unwrap();
    let refused = run_command(serve::up(&data, &flags), "");
    assert!(refused.code == Some(2) && refused.says("partitions") && !data.exists(), "{refused:?}");
    std::fs::write(&file, FILE).unwrap();
    let mut server = Server::in_directory(&data, &flags);
    server.tools.connection =
        ["--tls-insecure", "--user", "shop", "--secret-file", text(&secrets.join("shop"))].map(String::from).into();
    server.done("send Orders x --ordered -k key");
    assert_eq!(std::fs::metadata(&data).unwrap().permissions().mode() & 0o777, 0o700);
}

#[test]
fn a_new_master_gets_topics_groups_offsets_and_users_with_their_secrets() {
    let settings = set_flags(&[
        "authenticationEnabled=true",
        r#"initAuthenticationUser={"username":"admin","password":"secret"}"#,
        r#"innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"shared"}"#,
    ]);
    let mut server = Server::with(&settings);
    let secrets = server.directory().join("given");
    std::fs::create_dir(&secrets).unwrap();
    std::fs::write(secrets.join("admin"), "secret").unwrap();
    let login = |user: &str| ["--user", user, "--secret-file", text(&secrets.join(user))].map(String::from).to_vec();
    server.tools.connection = login("admin");
    assert_eq!(server.run_with(&format!("cluster apply - --yes --secrets {}", text(&secrets)), FILE).code, Some(0));
    server.done("group reset billing Orders --to begin --yes");
    let _second = server.start_broker("b", &[&settings[..], &["--set", "brokerName=broker-b"]].concat());
    server.until("cluster list", |ran| ran.out.contains("broker-b"));
    server.exits("broker drain broker-a --dry-run", 0, "no other broker takes them: Orders");
    assert!(server.done("cluster export").contains("brokers:\n  - broker-a"));

    server.exits("broker init broker-b --from broker-a --yes", 0, "the keys of Orders stay in their queues");
    server.exits("broker init broker-b --from broker-a", 0, "nothing to change");
    assert!(!server.done("cluster export").contains("brokers:"));
    assert_eq!(server.rows("group lag billing -b broker-b", "{committed}"), "0|0|0|0");
    assert!(!server.run("broker drain broker-a --dry-run").says("no other broker takes them"));
    assert_eq!(server.run_with("cluster apply - --prune --yes", FILE).code, Some(1), "it would delete its own user");
    server.tools.connection = login("shop");
    server.until("send Orders x --queue broker-b/0", |ran| ran.code == Some(0));
}

#[test]
fn topics_in_which_brokers_differ_are_exported_only_from_one_broker() {
    let server = Server::with(&["--groups", "2"]);
    server.done("topic create T -q 1");
    server.done("topic update T -q 2 -b broker-b");
    let refused = server.exits("cluster export topics", 1, "the brokers differ in topic `T`");
    assert!(refused.out.is_empty() && refused.says("--broker NAME"), "{refused:?}");
    assert_eq!(server.json("cluster export topics -b broker-b")[0]["writeQueueNums"], 2);
}
