//! Tests the state that a broker with automatic failover saves in `member.json`, and its effect on the next start.

use super::*;
use crate::config::broker::BrokerRole::{self, AsyncMaster, SyncMaster};
use crate::ha::member::record::{CleanStop, Opening};

#[test]
fn a_save_that_nothing_waits_for_changes_nothing() {
    in_each_phase(Event::RecordSaved(known_record()), &[]);
}

#[test]
fn a_new_store_does_not_join_before_its_id_is_saved() {
    let mut driver = Driver { can_save: false, ..Driver::opening(record(Stage::Member)) };
    assert_eq!((driver.names(changed(group(1, 1, Some(2)))).as_str(), driver.phase()), ("SaveRecord", Joining));
    driver.can_save = true;
    assert_eq!(driver.names(changed(group(1, 1, Some(2)))), "SaveRecord Admit Register Follow");
}

#[test]
fn a_master_that_cannot_save_is_still_deposed() {
    let mut driver = Driver { can_save: false, ..Driver::in_phase(Master) };
    let mut grown = group(3, 3, Some(2));
    grown.members.insert(3, controller::Member::default());
    assert_eq!(driver.names(changed(grown)), "SaveRecord Resign");
}

#[test]
fn a_clean_stop_counts_only_if_the_log_is_as_it_was_then() {
    let record = MemberRecord { oldest: 100, clean: Some(CleanStop { start: 9, end: 500 }), ..known_record() };
    for (log_min, log_end, clean_start) in [(100, 500, Some(9)), (200, 500, None), (100, 499, None)] {
        let mut driver =
            Driver::opening_with(record.clone(), |start| (start.log_min, start.log_end) = (log_min, log_end));
        assert_eq!(driver.application(Facts::default()).clean_start, clean_start, "{log_min} to {log_end}");
    }
}

/// Returns the position before which the member reports its log as lost, when it connects to a newly elected master.
fn reported_loss(driver: &mut Driver, group: Group, log_min: u64) -> u64 {
    match driver.on(Event::GroupChanged { group: Arc::new(group), log_min }).pop() {
        Some(Command::Follow { hello, .. }) => hello.lost_before,
        other => panic!("{other:?}"),
    }
}

/// Returns the position before which the member would report its log as lost, if it crashed now and its log then began
/// at `log_min`.
fn loss_after_crash(driver: &Driver, log_min: u64) -> u64 {
    let mut next = Driver::opening_with(driver.member.record.clone(), |start| start.log_min = log_min);
    reported_loss(&mut next, group(9, 9, Some(2)), log_min)
}

#[test]
fn segments_that_retention_has_deleted_do_not_count_as_lost() {
    let mut driver = Driver::opening_with(record(Stage::Member), |start| start.log_min = 100);
    assert_eq!(reported_loss(&mut driver, group(1, 1, Some(2)), 100), 0, "deleted before the store first joined");
    assert_eq!([100, 200].map(|log_min| loss_after_crash(&driver, log_min)), [0, 200]);
    driver.heartbeat(Facts { log_min: 200, ..Facts::default() });
    assert_eq!([200, 300].map(|log_min| loss_after_crash(&driver, log_min)), [0, 300]);
}

#[test]
fn a_store_that_has_lost_a_segment_tells_each_master_until_it_is_trusted_again() {
    let mut driver = Driver::opening_with(known_record(), |start| start.log_min = 100);
    let doubting = Group { doubted: [1].into(), ..group(2, 2, Some(2)) };
    // The controllers learn of a lost segment only through a master. So the first group state after the restart may not
    // list the member as `doubted` yet, and the member must still report the loss.
    for (group, expected) in [(group(1, 1, Some(2)), 100), (doubting, 100), (group(3, 3, Some(2)), 0)] {
        let version = group.version;
        assert_eq!(reported_loss(&mut driver, group, 100), expected, "version {version}");
        driver.heartbeat(Facts { log_min: 100, ..Facts::default() });
        assert_eq!(loss_after_crash(&driver, 100), expected, "version {version}");
    }
}

fn settings(has_flag: bool, role: BrokerRole) -> BrokerSettings {
    let mut settings = BrokerSettings::default();
    settings.config.enable_failover = has_flag;
    settings.config.broker_role = role;
    settings
}

#[test]
fn a_store_opens_in_the_stage_and_role_that_its_record_and_the_flag_give_it() {
    use Stage::{MovingIn, ReleasedMaster, ReleasedSlave};
    // Columns: the saved `Stage`, whether automatic failover is enabled, the role in the settings, and whether the
    // broker has run or was promoted before. Then the expected stage, and the slave id that overrides the settings.
    for (saved, has_flag, role, has_past, expected) in [
        (None, false, AsyncMaster, true, None),
        (None, true, AsyncMaster, false, Some((Stage::Member, Some(1)))),
        (None, true, AsyncMaster, true, Some((MovingIn, None))),
        (Some(Stage::Member), true, AsyncMaster, false, Some((Stage::Member, Some(3)))),
        (Some(ReleasedSlave), false, AsyncMaster, false, Some((ReleasedSlave, Some(3)))),
        (Some(ReleasedSlave), false, AsyncMaster, true, Some((ReleasedSlave, None))),
        (Some(ReleasedSlave), false, BrokerRole::Slave, false, Some((ReleasedSlave, None))),
        (Some(ReleasedMaster), true, AsyncMaster, true, Some((ReleasedMaster, Some(3)))),
        (Some(ReleasedMaster), false, AsyncMaster, false, Some((ReleasedMaster, None))),
        (Some(ReleasedMaster), false, SyncMaster, true, Some((ReleasedMaster, None))),
    ] {
        let record = saved.map(|stage| MemberRecord { id: Some(3), ..record(stage) });
        let opening = Opening { settings: &settings(has_flag, role), record: record.as_ref() };
        let found = opening.stage(|| has_past).map(|stage| (stage, opening.slave_id(stage, has_past)));
        assert_eq!((found, opening.needs_failover()), (expected, false), "{saved:?} {has_flag} {role:?} {has_past}");
    }
}

#[test]
fn a_store_runs_without_failover_only_if_it_has_never_joined() {
    let settings = &settings(false, AsyncMaster);
    assert!(Opening { settings, record: Some(&known_record()) }.needs_failover());
    let never_joined = Opening { settings, record: Some(&record(Stage::Member)) };
    assert_eq!((never_joined.needs_failover(), never_joined.slave_id(Stage::Member, false)), (false, None));
}
