//! What the commands tell a team's user, whose rights cover only its own names.

use tempfile::TempDir;

use super::teams::Site;
use super::*;
use crate::support::{
    Ended, Peer, Server, commit_offset, eventually_blocking, messages, pull_command, send_command, serve, set_flags,
};

/// The grants of docs/teams.md, without `metaq` and the shell's quotes.
fn recipe() -> Vec<String> {
    let grants = include_str!("../../../docs/teams.md").lines().filter(|line| line.starts_with("metaq acl grant shop"));
    grants.map(|line| line.trim_start_matches("metaq ").replace('\'', "")).collect()
}

fn site_with(grants: &[String]) -> Site {
    let site = Site::start(&[]);
    site.add_user("shop", "");
    for grant in grants {
        site.admin(grant);
    }
    site
}

fn signed(request: Command, user: &str) -> Command {
    request.signed(&Credentials::new(user, format!("secret of {user}")))
}

fn json_of(ran: Ended) -> Value {
    serde_json::from_str(&ran.out).unwrap()
}

/// Sends a message to `shop-orders`, and has a consumer of `shop-shipping` give it up.
fn add_dead_letter(site: &Site) {
    let mut peer = Peer::connect(site.server.broker());
    peer.get(&signed(send_command("shop-orders", "a book", &[("KEYS", "order-1")]), "shop"));
    let pulled = peer.get(&signed(pull_command("shop-shipping", "shop-orders", 0, LONG), "shop"));
    let back = Command::request(request::CONSUMER_SEND_MSG_BACK).with("group", "shop-shipping");
    let back = back.with("delayLevel", "-1").with("offset", &messages(&pulled.body)[0].position.to_string());
    peer.get(&signed(back, "shop"));
    eventually_blocking(|| site.admin("dlq list --format {new}") == "1\n");
}

#[test]
fn the_manuals_rights_suffice_for_a_teams_daily_work() {
    let site = site_with(&recipe());
    site.says("shop", "topic create shop-orders -q 1", 0, "");
    site.says("shop", "group create shop-shipping", 0, "");
    add_dead_letter(&site);
    for (line, prints) in [
        ("send shop-orders later --delay 30m", ""),
        ("topic list --format {topic}:{waiting}", "shop-orders:1\n"),
        ("topic show shop-orders", "shop-orders"),
        ("message waiting shop-orders --format {broker}", "broker-a\n"),
        ("message find shop-orders --key order-1 --format {body}", "a book\n"),
        ("tail shop-orders --format {body}", "a book\n"),
        ("group list --format {group}", "shop-shipping\n"),
        ("group show shop-shipping", "shop-shipping"),
        ("group lag shop-shipping", ""),
        ("group update shop-shipping --retries 3", ""),
        ("dlq list --format {group}:{new}:{denied}", "shop-shipping:1:no\n"),
        ("dlq show shop-shipping --format {body}", "a book\n"),
        ("dlq export shop-shipping", "a book"),
        ("dlq discard shop-shipping --yes", ""),
        ("dlq redrive shop-shipping --discarded --yes", ""),
        ("dlq list shop-shipping --format {messages}:{new}", "1:0\n"),
    ] {
        let ran = site.says("shop", line, 0, "");
        assert!(ran.out.contains(prints) && !ran.says("may not"), "{line}: {ran:?}");
    }
    assert_eq!(site.says("shop", "dlq list shop-billing", 0, "").out, "no dead letters\n");
}

#[test]
fn a_list_that_rights_have_filtered_says_so() {
    let site = site_with(&recipe()[..1]);
    site.admin("group create payroll");
    for line in ["topic list", "topic stats", "group list", "dlq list"] {
        site.says("shop", line, 0, "that this user has a right to");
    }

    add_dead_letter(&site);
    let note = "this user may not see the dead letters of these groups: shop-shipping\n";
    let denied = json!([
        { "group": "shop-shipping", "messages": null, "new": null, "discarded": null, "newest": null, "denied": true }
    ]);
    assert_eq!(json_of(site.says("shop", "dlq list --json", 0, note)), denied);
    site.says("shop", "dlq list shop-shipping", 1, "Topic:%DLQ%shop-shipping");
    // The right to send there shows the topic, but not what became of its messages.
    site.admin("acl grant shop Pub Topic:%DLQ%shop-*");
    assert_eq!(json_of(site.says("shop", "dlq list --json", 0, note)), denied);
}

#[test]
fn health_is_unknown_to_a_user_who_may_not_ask_for_it() {
    let site = site_with(&recipe());
    for line in ["cluster health", "cluster health --probe", "cluster health --watch --exit-when-healthy --timeout 0"] {
        let ran = site.says("shop", line, 1, "health unknown");
        assert!(ran.out.contains("\nunknown ") && !ran.says("FAILED") && !ran.says("NOT HEALTHY"), "{ran:?}");
    }
    site.says("shop", "cluster health --expect-brokers 2", 1, "NOT HEALTHY");
    let rows = json_of(site.says("shop", "cluster health --json", 1, ""));
    assert!(rows.as_array().unwrap().iter().any(|row| row["state"] == "FAILED" && row["denied"] == true), "{rows}");
}

#[test]
fn a_teams_lag_covers_brokers_where_its_group_has_no_offset_or_warns() {
    let site = Site::start(&[]);
    let folder = TempDir::new().unwrap();
    let settings = PROTECTED.lines().chain(INNER.lines()).filter(|it| !it.is_empty()).chain(["brokerName=broker-b"]);
    let flags = [&["-n", site.server.nameserver()], &set_flags(&Vec::from_iter(settings))[..]].concat();
    let second = Server::spawn(serve::broker(folder.path(), &flags));
    eventually_blocking(|| site.admin("cluster list").contains("broker-b"));
    site.add_user("shop", "");
    site.admin("acl grant shop Sub Group:shop-*");
    site.admin("topic create Orders -q 1");
    site.admin("group create shop-billing");
    for broker in [site.server.broker(), second.broker()] {
        Peer::connect(broker).get(&signed(send_command("Orders", "a book", &[]), "admin"));
    }
    Peer::connect(site.server.broker()).get(&signed(commit_offset("shop-billing", 0), "admin"));
    eventually_blocking(|| site.admin("group list --format {lag}") == "2\n");

    let warning = "the lag of group `shop-billing` lacks its part at broker-b: this user may not watch topic `Orders`";
    assert_eq!(site.says("shop", "group list --format {lag}", 0, warning).out, "1\n");
    assert_eq!(site.says("shop", "group lag shop-billing --format {lag}", 0, warning).out, "1\n");
    site.admin("acl grant shop Sub Topic:Orders");
    let whole = site.says("shop", "group list --format {lag}", 0, "");
    assert!(whole.out == "2\n" && !whole.says("warning"), "{whole:?}");
}
