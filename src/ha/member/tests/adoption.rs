//! Tests how a broker switches to automatic failover, and back.

use super::*;
use crate::ha::group::ReplicaGroup;
use crate::ha::member::record::Opening;
use crate::proto::controller::{Recovery, RunningMaster};

/// Returns a heartbeat response in which the controllers report that the group's master runs at `address`, still
/// without automatic failover, and that its log ends at 800.
fn master_runs_at(address: &str) -> Event {
    let running_master = Some(RunningMaster { address: address.to_owned(), end: 800, ..Default::default() });
    responded(HeartbeatAnswer { running_master, ..Default::default() })
}

#[test]
fn an_empty_store_expects_a_manual_master_while_the_name_servers_know_one() {
    let mut driver = Driver::opening(record(Stage::Member));
    assert_eq!(driver.application(Facts::default()).past.expected, [].into());
    for is_registered in [true, false] {
        assert_eq!(driver.names(tick()), "LookUpManualMaster");
        driver.on(Event::ManualMasterLookedUp { is_registered });
        assert_eq!(driver.application(Facts::default()).past.expected.contains(&0), is_registered);
        driver.now = driver.now.plus(1_500);
    }
}

#[test]
fn a_part_of_a_manual_master_s_log_founds_no_group_while_that_master_is_down() {
    let mut driver = Driver::opening(record(Stage::Member));
    driver.on(Event::ManualMasterLookedUp { is_registered: false });
    assert_eq!(driver.application(log_of_epoch(5)).past.expected, [0].into());
}

#[test]
fn a_new_store_copies_a_manual_master_until_the_group_is_adopted() {
    in_each_phase(Event::ManualMasterLookedUp { is_registered: true }, &[]);
    let mut driver = Driver::opening(record(Stage::Member));
    assert_eq!(driver.names(tick()), "LookUpManualMaster");
    driver.on(Event::ManualMasterLookedUp { is_registered: true });
    for (address, expected) in [("a:10911", "CopyManualMaster"), ("a:10911", ""), ("b:10911", "CopyManualMaster")] {
        driver.on(master_runs_at(address));
        assert_eq!(driver.names(tick()), expected, "{address}");
    }
    let heartbeat = driver.heartbeat(Facts { log_end: 300, is_copying_all: true, ..Facts::default() });
    assert_eq!((heartbeat.report.behind, heartbeat.application.unwrap().past.expected), (Some(500), [0].into()));
    assert_eq!(driver.heartbeat(Facts { log_end: 800, is_copying_all: true, ..Facts::default() }).report.behind, None);
    assert_eq!(driver.names(changed(group(1, 1, Some(2)))), "SaveRecord StopFollowing Admit Register Follow");
}

#[test]
fn a_slave_that_moves_in_goes_on_following_and_has_caught_up_with_the_log_and_the_tables() {
    let mut driver = Driver::in_phase(Manual);
    driver.on(master_runs_at("a:10911"));
    assert_eq!(driver.names(tick()), "");
    for (is_copying_all, behind) in [(false, Some(0)), (true, None)] {
        assert_eq!(driver.heartbeat(Facts { log_end: 800, is_copying_all, ..Facts::default() }).report.behind, behind);
    }
}

#[test]
fn a_broker_that_moves_in_tells_its_role_and_the_brokers_that_it_remembers() {
    for is_master in [true, false] {
        let mut driver = Driver::opening_with(record(Stage::MovingIn), |start| {
            start.is_manual_master = is_master;
            start.manual_slaves = [3, 4].into();
        });
        let heartbeat = driver.heartbeat(Facts { takes_writes: is_master, ..Facts::default() });
        let past = heartbeat.application.unwrap().past;
        assert_eq!((past.was_master, past.is_master, past.expected), (is_master, is_master, [0, 3, 4].into()));
        assert_eq!(heartbeat.report.behind.is_none(), is_master, "only a master has nobody to catch up with");
    }
}

#[test]
fn an_adopted_store_no_longer_runs_without_failover() {
    let mut driver = Driver::in_phase(Manual);
    driver.on(changed(group(1, 1, None)));
    assert!(Opening { settings: &BrokerSettings::default(), record: Some(&driver.member.record) }.needs_failover());
}

#[test]
fn the_group_goes_back_to_promotion_by_hand() {
    let manual = |master| changed(Group { manual: true, ..group(3, 2, Some(master)) });
    in_each_phase(manual(1), &[(&PHASES[1..6], Some(Reopening), "SaveManualRole Resign")]);
    for (master, slave, stage) in [(1, 2, Stage::ReleasedMaster), (2, 1, Stage::ReleasedSlave)] {
        // The controllers have already admitted this new broker to the group, but the broker has not learned its member
        // id yet.
        let mut driver = Driver::opening(record(Stage::Member));
        let commands = driver.on(manual(master));
        let Command::SaveManualRole { id: 1, group, record } = &commands[0] else { panic!("{commands:?}") };
        let expected = ReplicaGroup { nodes_needed: 2, promoted_id: master, slaves: [slave].into(), state_version: 2 };
        assert_eq!((group, record.stage, record.id), (&expected, stage, Some(1)));
        assert_eq!(driver.on(Event::HeartbeatDue(Facts::default())), [Command::StopHeartbeats]);
    }
}

#[test]
fn a_released_store_keeps_its_role_and_joins_no_group() {
    let released = MemberRecord { id: Some(1), ..record(Stage::ReleasedSlave) };
    let mut driver = Driver::opening(released.clone());
    assert_eq!([tick(), Event::RecordSaved(released)].map(|event| driver.names(event)), ["", ""]);
    assert_eq!(driver.on(Event::HeartbeatDue(Facts::default())), [Command::StopHeartbeats]);
    assert!(!driver.member.is_waiting_to_join());
}

#[test]
fn a_founder_copies_no_master_and_once_it_has_joined_only_names_its_former_groups() {
    let recovery = Some(Recovery { former_groups: vec![5], ..Recovery::default() });
    let mut driver = Driver::opening(MemberRecord { recovery: recovery.clone(), ..record(Stage::Member) });
    assert_eq!(driver.heartbeat(Facts::default()).application.unwrap().past.recovery, recovery);
    driver.on(master_runs_at("a:10911"));
    assert_eq!(driver.names(tick()), "");

    driver.on(changed(Group { former_ids: vec![5], ..group(1, 1, None) }));
    let heartbeat = Driver::opening(driver.member.record.clone()).heartbeat(Facts::default());
    assert_eq!(heartbeat.former_groups, [5]);
    assert_eq!(heartbeat.application.unwrap().past.recovery, None);
}
