//! Times, durations and offsets on the command line.

use super::{start_broker, start_site};
use crate::support::Server;

/// Topic R with 8 messages in one queue, and group g at 2.
fn eight_messages() -> (Server, Server) {
    let site = start_site();
    let broker = start_broker(&site, "C", "a", 0, &[]);
    site.done("topic create R -q 1");
    site.done("send R 0 1 2 3 4 5 6 7");
    site.done("group create g");
    site.done("group reset g R --to 2 --yes");
    (site, broker)
}

#[test]
fn a_time_in_the_past_never_skips_messages() {
    let (site, _broker) = eight_messages();
    for (to, says) in [
        ("20200101", "write `2020-01-01`"),
        ("1577836800", "write `@1577836800`"),
        ("9", "no queue goes beyond offset 8"),
        ("-1", "cannot be negative"),
        ("202001010000", "ambiguous"),
        ("1577836800000000", "far in the future"),
    ] {
        site.exits(&format!("group reset g R --to {to} --yes"), 2, says);
        site.exits(&format!("tail R --from {to}"), 2, says);
    }
    site.exits("mqadmin resetOffsetByTime -g g -t R -s 20200101000000", 2, "2610-");
    assert_eq!(site.rows("group lag g", "{lag}"), "6");
    let asked = "replay 2 messages of topic R, from the time 2020-01-01 00:00:00.000 +00:00";
    for to in ["20200101000000", "@1577836800", "1577836800000", "2020/1/1", "2020-01-01T08:00:00+08:00"] {
        site.exits(&format!("group reset g R --to {to}"), 2, asked);
    }
    site.exits("group reset g R --to 8", 2, "skip 6 messages of topic R, up to offset 8");
    assert_eq!(site.rows("tail R --from 20200101000000 --to 1000", "{body}"), "0|1|2|3|4|5|6|7");
    assert_eq!(site.done("mqadmin printMsg -t R -b 5").lines().count(), 8);
    site.done("mqadmin resetOffsetByTime -g g -t R -s 1577836800");
    assert_eq!(site.rows("group lag g", "{lag}"), "8");
}

#[test]
fn every_command_reads_the_same_durations() {
    let (site, _broker) = eight_messages();
    for time in ["1h30m", "1.5h", "1w", "-5m"] {
        assert_eq!(site.rows(&format!("offset search R --time {time}"), "{since}"), "8", "{time}");
    }
    site.exits("group lag g --watch --exit-when-done --timeout 1ms", 3, "group g still has a lag of 6 messages");
    site.done("send R x --timeout 1m");
    site.done("bench transactions --seconds 100ms --in-flight 1");
    site.exits("send R x --timeout 5x", 2, "`5x` is not a duration");
    site.exits("send R x --at 5m", 2, "write `--delay 5m`");
    site.exits("send R x --delay 10", 0, "10 is a delay level, by default 6m 0s");
}

#[test]
fn a_time_has_the_utc_offset_of_its_own_date() {
    let (mut site, _broker) = eight_messages();
    // Berlin's rules, written out so that no time zone database is needed.
    site.tools.zone = "CET-1CEST,M3.5.0,M10.5.0/3";
    for (to, understood) in [
        ("2021-07-01T12:00", "2021-07-01 12:00:00.000 +02:00"),
        ("2021-07-01T10:00Z", "2021-07-01 12:00:00.000 +02:00"),
        ("2021-01-01T12:00", "2021-01-01 12:00:00.000 +01:00"),
        ("2021-01-01T11:00Z", "2021-01-01 12:00:00.000 +01:00"),
        ("2021-10-31T03:00", "2021-10-31 03:00:00.000 +01:00"),
        ("2021-10-31T02:30", "write `2021-10-31 02:30:00.000 +02:00` or `2021-10-31 02:30:00.000 +01:00`"),
        ("2021-03-28T02:30", "does not occur in this time zone"),
    ] {
        site.exits(&format!("group reset g R --to {to}"), 2, understood);
    }
}

#[test]
fn a_misread_time_zone_skips_no_messages() {
    let (mut site, _broker) = eight_messages();
    let reset = "mqadmin resetOffsetByTime -g g -t R -s";
    let in_two_hours = metaq::env::real::env().clock.now().0 + 7_200_000;
    site.exits(&format!("{reset} {in_two_hours}"), 2, "check the time zone");
    for (zone, says) in [("GMT+8", "`TZ=GMT+8` on opposite sides"), ("Asia/Beijing", "`TZ=Asia/Beijing` is unknown")] {
        site.tools.zone = zone;
        site.exits(&format!("{reset} 2021-07-01#12:00:00:000"), 2, says);
        site.exits("send R x --at 23:59", 2, says);
        site.exits("tail R --from begin", 0, says);
        site.exits("group reset g R --to 2021-07-01T12:00+08:00", 2, "replay 2 messages");
    }
    assert_eq!(site.rows("group lag g", "{lag}"), "6");
    for zone in ["CST-8", "<+08>-8", "GMT+0"] {
        site.tools.zone = zone;
        site.exits("group reset g R --to 2021-07-01T12:00", 2, "replay 2 messages");
    }
}

#[test]
fn a_time_of_day_may_follow_the_name_of_its_day() {
    const DAY_MS: i64 = 86_400_000;
    let (site, _broker) = eight_messages();
    site.exits(&["group", "reset", "g", "R", "--to", "yesterday 09:00"], 2, " 09:00:00.000 +00:00");
    site.done(&["send", "R", "x", "--at", "tomorrow 23:00-01:00"]);
    let waiting = site.until("message waiting R --json", |ran| ran.out.contains("due")).out;
    let due = serde_json::from_str::<serde_json::Value>(&waiting).unwrap()[0]["due"].as_i64().unwrap();
    let ahead = due - metaq::env::real::env().clock.now().0;
    assert!(due % DAY_MS == 0 && (DAY_MS - 7_200_000..=2 * DAY_MS).contains(&ahead), "{due}");

    for wrong in ["soon", "10", "tomorrow 25:00"] {
        let ran = site.exits(&["send", "R", "x", "--at", wrong], 2, "`tomorrow 09:00`");
        assert!(!ran.says("ago"), "{ran:?}");
    }
}
