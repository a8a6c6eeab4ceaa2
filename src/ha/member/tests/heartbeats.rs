//! Tests the content of a member's heartbeats to the controllers.

use super::*;

#[test]
fn a_heartbeat_is_due() {
    in_each_phase(Event::HeartbeatDue(Facts::default()), &[(&PHASES, None, "SendHeartbeat")]);
    for phase in PHASES {
        let mut driver = Driver::in_phase(phase);
        let facts = Facts { stuck_ms: 40, timer_lags: true, promises_less: true, ..Facts::default() };
        let Heartbeat { application, report, .. } = driver.heartbeat(facts);
        let is_outside = matches!(phase, Manual | Joining);
        assert_eq!([application.is_some(), driver.member.is_waiting_to_join()], [is_outside; 2], "{phase:?}");
        let of_slave = [report.ready, report.misses_master, report.timer_lags, report.promises_less];
        assert_eq!(of_slave, [phase == Slave; 4], "{phase:?}");
        assert_eq!(report.promoting, phase == Promoting, "{phase:?}");
        assert_eq!(report.stuck_ms == 40, matches!(phase, Master | HandingOver), "{phase:?}");
    }
}

#[test]
fn a_sound_slave_reports_nothing_against_its_election() {
    let report = Driver::in_phase(Slave).heartbeat(Facts::default()).report;
    assert!(report.ready && !report.timer_lags && !report.promises_less);
}

#[test]
fn a_member_whose_store_has_failed_is_not_elected_and_does_not_stay_the_master() {
    let report = |phase| Driver::in_phase(phase).heartbeat(Facts { has_store_failed: true, ..Facts::default() }).report;
    assert!(!report(Slave).ready);
    assert!(report(Master).stuck_ms > 3_600_000, "longer than any time-out");
}

#[test]
fn a_slave_reports_its_epochs_only_once_it_has_stopped_copying() {
    let mut driver = Driver::in_phase(Slave);
    let heard = Facts { heard_master: Some(Millis(4_000)), ..Facts::default() };
    let report = driver.heartbeat(heard.clone()).report;
    assert_eq!((report.misses_master, report.epochs), (false, None));
    driver.on(changed(group(2, 1, None)));
    assert!(driver.heartbeat(heard).report.epochs.is_some());
}

#[test]
fn a_slave_reports_for_how_long_its_master_is_missing_or_confirms_nothing() {
    let mut driver = Driver::in_phase(Slave);
    for (now, heard, master_confirmed, log_end, expected, story) in [
        (5_000, Some(5_000), 100, 100, (false, 0), "all is confirmed"),
        (6_000, Some(6_000), 100, 200, (false, 0), "a record arrives"),
        (9_000, Some(9_000), 100, 200, (false, 3_000), "the master does not confirm it"),
        (10_000, Some(10_000), 200, 200, (false, 0), "the master confirms it"),
        (11_000, Some(10_000), 200, 200, (false, 0), "the master is silent for half the time-out"),
        (12_000, Some(10_000), 200, 200, (true, 0), "the master is silent for the time-out"),
        (15_000, Some(10_000), 200, 200, (true, 3_000), "the master stays silent"),
        (16_000, Some(16_000), 200, 200, (false, 0), "the master is back"),
        (17_000, None, 200, 200, (true, 0), "the connection closes"),
    ] {
        driver.now = Millis(now);
        let facts = Facts { heard_master: heard.map(Millis), master_confirmed, log_end, ..Facts::default() };
        let report = driver.heartbeat(facts).report;
        assert_eq!((report.misses_master, report.stuck_ms), expected, "{story}");
    }
}

#[test]
fn a_store_asks_for_the_id_that_it_has_had_and_else_for_that_of_its_settings() {
    for (record, is_manual_master, expected) in [
        (known_record(), false, Some(1)),
        (record(Stage::Member), false, Some(4)),
        (record(Stage::MovingIn), false, Some(4)),
        // A slave that was promoted by hand may still have its old broker id in its settings, and must not ask for it.
        (record(Stage::MovingIn), true, None),
    ] {
        let mut driver = Driver::opening_with(record, |start| {
            start.configured_id = Some(4);
            start.is_manual_master = is_manual_master;
        });
        assert_eq!(driver.application(Facts::default()).id, expected);
    }
}

#[test]
fn a_member_tells_controllers_that_have_lost_their_files_all_that_it_knows_of_its_group() {
    let asked = |apply| responded(HeartbeatAnswer { apply, ..Default::default() });
    let mut driver = Driver::opening(record(Stage::Member));
    driver.on(changed(group(3, 5, Some(2))));
    driver.on(changed(group(4, 6, Some(2))));
    driver.on(asked(false));
    let heartbeat = driver.heartbeat(Facts::default());
    assert_eq!((heartbeat.application, heartbeat.report.version, heartbeat.report.epoch), (None, 4, 6));

    driver.on(asked(true));
    let facts = Facts { state_version: 9, ..log_of_epoch(5) };
    let Application { id, group, past, .. } = driver.application(facts.clone());
    assert_eq!((id, group, past.expected), (Some(1), Some(7), [1, 2].into()));
    assert_eq!((past.version, past.epoch, past.state_version), (4, 6, 9));

    // After a restart, the member knows only the group version that last changed the membership, and the epoch of its
    // log.
    let Application { id, group, past, .. } = Driver::opening(driver.member.record).application(facts);
    assert_eq!((id, group, past.expected), (Some(1), Some(7), [1, 2].into()));
    assert_eq!((past.version, past.epoch, past.state_version), (3, 5, 9));
}
