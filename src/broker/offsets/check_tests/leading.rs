//! Where a client is led, with which response code and for how long, and which of its commits count afterwards.

use super::Reader::{Anonymous, Broadcasting, Pull, Push};
use super::*;

fn dropping(reader: Reader, number: u64) -> Client {
    Client { drops_failures: true, ..client(reader, number) }
}

#[test]
fn a_pull_beyond_the_end_is_led_to_the_first_message_that_the_group_may_lack() {
    let beyond_the_end = |mut master: Master, reader: Reader| master.pull(&client(reader, 1), 1000, None);
    assert_eq!(beyond_the_end(Master::with(Some(First::at(3)), 50), Anonymous), Err(Lead::Moved(3)));

    let mut master = Master::with(Some(First::at(3)), 50);
    master.table.allow("g", QUEUE, i64::MAX);
    assert_eq!(beyond_the_end(master, Push), Err(Lead::Moved(3)), "after a redirect to a slave");

    let mut master = Master::with(Some(First::at(3)), 50);
    master.pull(&client(Anonymous, 2), 30, None).unwrap();
    assert_eq!(beyond_the_end(master, Pull), Err(Lead::Moved(3)), "after a tool's read");

    let mut master = Master::with(Some(First::provisional_if(true, 3)), 50);
    master.restart(50, false);
    assert_eq!(beyond_the_end(master, Pull), Err(Lead::Moved(3)), "as the group's first pull after a restart");

    for (first, reader, lead) in
        [(Some(First::provisional_if(true, 0)), Pull, Lead::Moved(10)), (None, Broadcasting, Lead::Retry(10))]
    {
        let mut master = Master::with(first, 50);
        master.pull(&client(reader, 1), 0, None).unwrap();
        assert_eq!(beyond_the_end(master, reader), Err(lead), "without a commit");
    }
}

#[test]
fn code_21_takes_no_client_that_commits_its_target_past_unfinished_messages() {
    for (reader, id) in [(Push, "host@1234"), (Pull, "host@0123456789abcdef")] {
        let mut master = Master::with(Some(First::at(0)), 50);
        let member = Client { id: Some(id.into()), is_of_library: reader == Pull, ..client(reader, 1) };
        master.pull(&member, 0, None).unwrap();
        let leads = [0, 0].map(|_| master.pull(&member, 1000, None));
        assert_eq!(leads, [Err(Lead::Retry(10)), Err(Lead::Moved(0))], "{id}");
    }
}

#[test]
fn a_client_that_lacks_deleted_messages_is_led_to_the_oldest_offset_and_served_there() {
    let at_0 = || Master::with(Some(First::at(0)), 15);
    let mut choosing = Master::with(Some(First::provisional_if(true, 0)), 15);
    choosing.restart(15, false);
    choosing.table.await_choice("g", &key());
    for (case, mut master, member, from, finished, lead) in [
        ("a lost tail", after_a_lost_tail(Push), client(Push, 2), 10, Some(3), Lead::Moved(8)),
        ("beyond the end", at_0(), client(Broadcasting, 2), 1000, None, Lead::Retry(8)),
        ("dropped failures", at_0(), dropping(Push, 2), 10, None, Lead::Moved(8)),
        ("a first choice", choosing, client(Pull, 2), 15, None, Lead::Moved(8)),
    ] {
        master.min = 8;
        assert_eq!(master.pull(&member, from, finished), Err(lead), "{case}");
        assert_eq!(master.pull(&member, 8, None), Ok(8..15), "{case}");
    }
}

#[test]
fn each_client_gets_both_codes_whatever_the_others_do() {
    for reader in [Push, Anonymous] {
        let mut master = after_a_lost_tail(reader);
        for lead in [Lead::Moved(5), Lead::Retry(5)] {
            let leads = [2, 3].map(|number| master.pull(&client(reader, number), 10, None));
            assert_eq!(leads, [Err(lead), Err(lead)], "{reader:?}");
            master.pull(&client(reader, 4), 5, None).unwrap();
        }
    }
}

#[test]
fn a_client_that_does_not_follow_is_served_only_after_both_codes_and_a_minute_and_never_beyond_the_end() {
    for (pause_ms, from, leads) in
        [(25_000, 30, Some(3)), (HOUR_MS, 30, Some(2)), (HOUR_MS, 50, Some(2)), (HOUR_MS, 51, None)]
    {
        let mut master = Master::with(Some(First::at(0)), 50);
        let member = client(Push, 1);
        master.pull(&member, 0, None).unwrap();
        let pulls_before_served = (0..10).position(|_| {
            master.wait(pause_ms);
            master.pull(&member, from, Some(10)).is_ok()
        });
        let missed = Vec::from_iter(leads.map(|_| (10..from, MissCause::NotFollowed)));
        assert_eq!((pulls_before_served, master.missed()), (leads, missed), "at {from}, every {pause_ms} ms");
    }
}

#[test]
fn what_another_member_got_counts_for_a_client_that_does_not_follow_unless_the_group_broadcasts() {
    for (reader, leads, pause_ms, missed) in [
        (Pull, [Lead::Moved(5), Lead::Retry(5)], 40_000, 15..20),
        (Broadcasting, [Lead::Retry(5), Lead::Moved(5)], HOUR_MS, 5..20),
    ] {
        let mut master = Master { end: 30, ..after_a_lost_tail(reader) };
        let member = client(reader, 2);
        assert_eq!([0, 0].map(|_| master.pull(&member, 20, None).unwrap_err()), leads, "{reader:?}");
        master.wait(40_000);
        assert_eq!(master.pull(&client(reader, 3), 5, None), Ok(5..15));

        master.wait(pause_ms);
        assert_eq!([20, 30].map(|from| master.pull(&member, from, None)), [Ok(20..30), Ok(30..30)], "{reader:?}");
        assert_eq!(master.missed(), [(missed, MissCause::NotFollowed)], "{reader:?}");
    }
}

#[test]
fn a_members_old_offset_is_ignored_until_it_has_dropped_that_offset_or_a_minute_has_passed() {
    let member = client(Pull, 2);
    let reconnected = Client { connection: ConnectionId(4), ..member.clone() };
    let other = client(Pull, 3);
    for (case, earlier_commit, pause_ms, committer, admission) in [
        ("over a new connection", None, 0, &reconnected, Admission::Ignored),
        ("from another member", None, 0, &other, Admission::Admitted),
        ("after a commit of the target", Some(5), 0, &member, Admission::Admitted),
        ("after a higher commit", Some(12), 0, &member, Admission::Admitted),
        ("after a minute", None, 61_000, &member, Admission::Admitted),
    ] {
        let mut master = after_a_lost_tail(Pull);
        master.pull(&member, 10, None).unwrap_err();
        master.pull(&other, 5, None).unwrap();
        master.pull(&member, 5, None).unwrap();
        if let Some(offset) = earlier_commit {
            master.commit(&member, offset);
        }
        master.wait(pause_ms);
        assert_eq!(master.commit(committer, 10), admission, "{case}");
    }
}

#[test]
fn after_a_reset_a_members_old_offset_is_ignored_only_if_it_lay_beyond_the_end() {
    for (old, admission) in [(10, Admission::Admitted), (11, Admission::Ignored)] {
        let mut master = Master::with(Some(First::at(0)), 10);
        let member = client(Pull, 1);
        master.table.reset("g", QUEUE, 2, &mut Vec::new());
        assert_eq!(master.pull(&member, old, None), Err(Lead::Moved(2)));
        master.end = 30;
        assert_eq!(master.pull(&member, 2, None), Ok(2..12));
        assert_eq!(master.commit(&member, old), admission, "{old}");
    }
}

#[test]
fn during_a_replay_its_commits_count_and_a_members_old_offset_does_not_wherever_that_came_from() {
    let [old, new] = [2, 3].map(|number| client(Pull, number));
    let reset = |mut master: Master| {
        master.table.reset("g", QUEUE, 0, &mut Vec::new());
        master
    };
    let at = |position: i64| Master::with(Some(First::at(position)), 15);
    let mut led_back = after_a_lost_tail(Pull);
    led_back.pull(&old, 14, None).unwrap_err();
    let mut ahead = reset(at(5));
    assert_eq!(ahead.pull(&old, 14, None), Err(Lead::Moved(0)));
    for (case, mut master) in [
        ("the group's position", reset(at(14))),
        ("the position before an earlier reset", reset(reset(at(14)))),
        ("a lost tail", reset(led_back)),
        ("an earlier master", ahead),
    ] {
        assert_eq!(master.pull(&new, 0, None), Ok(0..10), "{case}");
        master.wait(HOUR_MS);
        assert_eq!((master.commit(&old, 14), master.position()), (Admission::Ignored, Some(0)), "{case}");
        assert_eq!((master.commit(&new, 10), master.position()), (Admission::Admitted, Some(10)), "{case}");
    }
}

#[test]
fn a_broadcasting_member_that_is_reset_to_its_own_offset_is_told_once() {
    let mut master = Master::with(None, 15);
    let member = client(Broadcasting, 1);
    master.pull(&member, 0, None).unwrap();
    master.table.reset("g", QUEUE, 10, &mut Vec::new());
    assert_eq!([0, 0].map(|_| master.pull(&member, 10, None)), [Err(Lead::Moved(10)), Ok(10..15)]);
}

#[test]
fn a_client_that_drops_failures_keeps_its_offset_if_it_is_known_to_be_a_pull_consumer() {
    let before_heartbeat = Client { id: None, ..dropping(Pull, 2) };
    for (case, is_provisional, member, outcome) in [
        ("it may be a push consumer", false, &before_heartbeat, Err(Lead::Moved(0))),
        ("by its heartbeat", false, &dropping(Pull, 2), Ok(10..20)),
        ("by a position that follows its pulls", true, &before_heartbeat, Ok(10..20)),
    ] {
        let mut master = Master::with(Some(First::provisional_if(is_provisional, 0)), 50);
        master.pull(&client(Pull, 1), 0, None).unwrap();
        assert_eq!(master.pull(member, 10, None), outcome, "{case}");
    }
}

#[test]
fn a_queue_remembers_only_the_latest_connections_of_clients_that_drop_failures() {
    for (drops_failures, outcome) in [(true, Err(Lead::Moved(0))), (false, Ok(10..20))] {
        let mut master = Master::with(Some(First::at(0)), 50);
        let member = dropping(Push, 1);
        master.pull(&member, 0, None).unwrap();
        for number in 2..100 {
            master.pull(&client(Anonymous, number), 0, None).unwrap();
            master.pull(&Client { drops_failures, ..client(Push, number) }, 0, None).unwrap();
        }
        assert_eq!(master.pull(&member, 10, None), outcome, "the others drop failures: {drops_failures}");
    }
}

#[test]
fn a_queue_remembers_only_the_latest_clients_that_it_has_led_back() {
    let mut master = Master::with(Some(First::at(0)), 50);
    let mut jump = |number: u64| master.pull(&client(Push, number), 30, Some(0));
    for number in 1..=1_000 {
        assert_eq!(jump(number), Err(Lead::Moved(0)));
    }
    assert_eq!((jump(1_000), jump(1)), (Err(Lead::Retry(0)), Err(Lead::Moved(0))));
}
