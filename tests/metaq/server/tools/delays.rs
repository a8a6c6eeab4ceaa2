//! `metaq send --delay`.

use super::{start_broker, start_site};
use crate::support::put;

#[test]
fn a_delay_is_sent_as_a_level_only_if_all_brokers_have_it() {
    let site = start_site();
    let _brokers = [("a", "7h 8h 9h"), ("b", "7h 9h 8h")].map(|(name, levels)| {
        put(site.directory(), &format!("{name}-0/config/broker.properties"), format!("messageDelayLevel={levels}"));
        start_broker(&site, "C", name, 0, &[])
    });
    site.done("topic create T -q 1");
    let stored = |delay: &str| {
        let sent = site.json(&format!("send T x --delay {delay}"));
        let message = site.json(&format!("message show {}", sent["offsetId"].as_str().unwrap()));
        let level = message["properties"].as_array().unwrap().iter().find(|property| property["name"] == "DELAY");
        level.map_or("by time".to_owned(), |level| level["value"].as_str().unwrap().to_owned())
    };
    assert_eq!(["7h", "8h", "8h -b b", "10s"].map(stored), ["1", "by time", "3", "by time"]);
    site.exits("send T x --delay 1", 0, "in this cluster 7h");

    site.done(&["cluster", "config", "set", "all", "messageDelayLevel=9h"]);
    assert_eq!(["7h", "9h"].map(stored), ["by time"; 2], "the saved levels are not in effect yet");
}

#[test]
fn a_number_above_the_last_level_is_refused() {
    let site = start_site();
    let _broker = start_broker(&site, "C", "a", 0, &[]);
    site.done("topic create T -q 1");
    site.exits("send T x --delay 19", 2, "write `19s` for seconds");
    site.exits("send T x --delay 18", 0, "by default 2h");
}
