//! Tests which heartbeats are accepted, which brokers are considered alive, and the content of responses.

use super::*;
use crate::controller::contacts::{CONTACTS_MAX, EPOCHS_TEXT_MAX, EXPECTED_MAX, TEXT_MAX};
use crate::proto::controller::{FORMER_GROUPS_MAX, Recovery};

#[test]
fn each_field_of_a_heartbeat_is_taken_up_to_its_limit() {
    type Field = fn(&mut Heartbeat, u64);
    fn application(heartbeat: &mut Heartbeat) -> &mut Application {
        heartbeat.application.as_mut().unwrap()
    }
    fn text(bytes: u64) -> String {
        "x".repeat(bytes as usize)
    }
    fn recovery(former_groups: u64) -> Option<Recovery> {
        Some(Recovery { former_groups: (0..former_groups).collect(), ..Recovery::default() })
    }
    let limits: [(Field, u64); 12] = [
        (|it, bytes| it.name = text(bytes), TEXT_MAX as u64),
        (|it, bytes| it.opening = Some(text(bytes)), TEXT_MAX as u64),
        (|it, bytes| it.report.epochs = Some(text(bytes)), EPOCHS_TEXT_MAX as u64),
        (|it, bytes| application(it).member.address = text(bytes), TEXT_MAX as u64),
        (|it, count| it.name += &"\n".repeat(count as usize), 0),
        (|it, more| application(it).member.start += more, 0),
        (|it, id| application(it).id = Some(id), u32::MAX.into()),
        (|it, id| application(it).past.expected = [id].into(), u32::MAX.into()),
        (|it, count| application(it).past.expected = (0..count).collect(), EXPECTED_MAX as u64),
        (|it, version| application(it).past.version = version, (1 << 53) - 1),
        (|it, count| it.former_groups = (0..count).collect(), FORMER_GROUPS_MAX as u64),
        (|it, count| application(it).past.recovery = recovery(count), FORMER_GROUPS_MAX as u64),
    ];
    for (row, (set, limit)) in limits.into_iter().enumerate() {
        for value in [limit, limit + 1] {
            let mut bench = Bench::empty();
            let mut heartbeat = heartbeat(1, 1);
            set(&mut heartbeat, value);
            let is_taken = bench.judge.on_heartbeat(1, &heartbeat, bench.now).is_ok();
            assert_eq!(is_taken, value == limit, "row {row} with {value}");
            assert_eq!(bench.judge.names().count(), usize::from(is_taken));
        }
    }
}

#[test]
fn a_controller_has_a_limit_of_brokers_and_silent_ones_make_room() {
    let mut bench = Bench::empty();
    let is_taken = |bench: &mut Bench, number: usize| {
        let heartbeat = Heartbeat { name: number.to_string(), ..Heartbeat::default() };
        bench.judge.on_heartbeat(number as u64, &heartbeat, bench.now).is_ok()
    };
    assert!((0..CONTACTS_MAX).all(|number| is_taken(&mut bench, number)));
    assert!(!is_taken(&mut bench, CONTACTS_MAX));
    assert!(is_taken(&mut bench, 0), "a known broker needs no room");
    bench.pause(TIMEOUT_MS);
    bench.pass(TICK_MS);
    assert!(is_taken(&mut bench, CONTACTS_MAX));
}

#[test]
fn a_start_lives_until_its_connection_closes_or_carries_another_start_or_is_silent() {
    let mut bench = Bench::settled();
    let living = |bench: &Bench| Vec::from_iter(bench.shown().unwrap().living.into_keys());
    bench.kill(3);
    assert_eq!(living(&bench), [1, 2]);
    let connection = bench.hang(2).start;
    bench.judge.on_heartbeat(connection, &heartbeat(2, 20), bench.now).unwrap();
    assert_eq!(living(&bench), [1]);
    bench.pause(TIMEOUT_MS - 1);
    assert_eq!(living(&bench), [1]);
    bench.pause(2);
    assert!(living(&bench).is_empty());
    bench.judge.on_tick(&bench.groups, bench.now);
    assert_eq!(bench.judge.names().count(), 0, "a name without brokers is forgotten");
}

#[test]
fn relayed_heartbeats_do_not_keep_a_member_alive() {
    let mut bench = Bench::settled();
    for (is_relayed, seconds) in [(true, 2), (false, 0)] {
        bench.broker(3).is_relayed = is_relayed;
        assert_eq!(bench.seconds_until(|it| it.shown().unwrap().living.contains_key(&3) != is_relayed), seconds);
    }
}

#[test]
fn a_member_gets_its_group_at_once_if_it_has_not_seen_this_version() {
    let bench = Bench::settled();
    let version = bench.group().version;
    for (store, seen, is_news) in [(2, version - 1, true), (2, version, false), (4, 0, false)] {
        let heartbeat = Heartbeat { seen, ..heartbeat(store, store) };
        assert_eq!(bench.judge.has_newer_group(&bench.groups, &heartbeat), is_news, "{heartbeat:?}");
        for leads in [false, true] {
            let answer = bench.judge.answer(&bench.groups, &heartbeat, leads, bench.now);
            assert_eq!(answer.group.as_ref(), is_news.then(|| bench.group()));
        }
    }
}

#[test]
fn only_the_leader_asks_for_an_application_or_refuses_it_and_only_until_the_start_is_committed() {
    let bench = Bench::settled();
    let committed = bench.group().members[&2].start;
    for (start, leads, is_judged) in [(20, true, true), (20, false, false), (committed, true, false)] {
        let mut heartbeat = heartbeat(2, start);
        heartbeat.application.as_mut().unwrap().cluster = "other".into();
        let answer = bench.judge.answer(&bench.groups, &heartbeat, leads, bench.now);
        assert_eq!((answer.apply, answer.refusal.is_some()), (is_judged, is_judged), "start {start}, leads {leads}");
    }
}

#[test]
fn reports_of_other_releases_are_understood() {
    let fitness = |json| serde_json::from_str::<Report>(json).unwrap().fitness;
    assert_eq!(fitness(r#"{"ready":true}"#), Fitness::Fit);
    assert_eq!(fitness(r#"{"fitness":"overheated"}"#), Fitness::Refusing);
}
