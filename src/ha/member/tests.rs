use std::sync::Arc;

use super::heartbeat::Start;
use super::messages::{Command, Event, Facts};
use super::record::{CleanStop, MemberRecord, Opening, Stage};
use super::standing::Phase::{self, HandingOver, Joining, Manual, Master, Promoting, Reopening, Slave};
use super::standing::Standing;
use super::Member;
use crate::config::broker::{BrokerRole, BrokerSettings};
use crate::env::Millis;
use crate::proto::controller::{self, Alter, Fitness, Group, Heartbeat, HeartbeatAnswer, RunningMaster};

const PHASES: [Phase; 7] = [Manual, Joining, Slave, Promoting, Master, HandingOver, Reopening];
/// The member under test has id 1, store 100 and this start. Member 2 has store 200.
const START: u64 = 11;

fn group(version: u64, epoch: i32, master: Option<u64>) -> Group {
    let member = |id: u64| controller::Member {
        store: 100 * id,
        start: 10 + id,
        address: format!("host{id}:10911"),
        ..Default::default()
    };
    let members = [1, 2].map(|id| (id, member(id))).into();
    Group { id: 7, version, epoch, master, members, set: [1, 2].into(), min_in_sync: 2, ..Group::default() }
}

fn changed(group: Group) -> Event {
    Event::GroupChanged { group: Arc::new(group), log_min: 0 }
}

fn responded(answer: HeartbeatAnswer) -> Event {
    Event::LeaderResponded { start: START, answer: Box::new(answer) }
}

fn alter_wanted() -> Event {
    Event::AlterWanted(Alter { version: 2, set: [1].into(), doubted: [].into(), min_in_sync: 1 })
}

fn record(stage: Stage) -> MemberRecord {
    MemberRecord { store: 100, stage, ..MemberRecord::default() }
}

fn known_record() -> MemberRecord {
    record(Stage::Member).as_member_of(&group(1, 1, None), 1, 0)
}

/// A member whose saves end at once.
struct Driver {
    member: Member,
    now: Millis,
    can_save: bool,
}

impl Driver {
    fn opening(record: MemberRecord, log_min: u64) -> Driver {
        let mut standing = Standing::default();
        standing.begin_run(START, record.stage == Stage::Member);
        let start = Start {
            settings: &BrokerSettings::default(),
            standing,
            record,
            succession: Default::default(),
            address: "host1:10911".to_owned(),
            ha_address: "host1:10912".to_owned(),
            wanted_id: None,
            is_manual_master: false,
            manual_slaves: [].into(),
            log_min,
            log_end: 500,
            canaries: Default::default(),
        };
        Driver { member: Member::new(start, Millis(0)), now: Millis(5_000), can_save: true }
    }

    /// As a slave it follows member 2 in epoch 1, at version 1. In later phases it is elected for epoch 2, at version 2.
    fn in_phase(phase: Phase) -> Driver {
        let mut driver = Driver::opening(if phase == Manual { record(Stage::MovingIn) } else { known_record() }, 0);
        let mut path = vec![
            changed(group(1, 1, Some(2))),
            changed(group(2, 2, Some(1))),
            Event::PromotionEnded { has_succeeded: true },
            Event::StopRequested,
            Event::Tick(Facts { is_fenced: true, ..Facts::default() }),
        ]
        .into_iter();
        while driver.phase() != phase {
            driver.on(path.next().unwrap());
        }
        driver
    }

    fn phase(&self) -> Phase {
        self.member.standing.phase
    }

    fn on(&mut self, event: Event) -> Vec<Command> {
        let mut out = Vec::new();
        self.member.on(event, self.now, &mut out);
        if let Some(Command::SaveRecord(record) | Command::SaveManualRole { record, .. }) = out.last() {
            let saved = if self.can_save { record } else { &self.member.record }.clone();
            out.extend(self.on(Event::RecordSaved(saved)));
        }
        out
    }

    /// The names of the commands, without those that every change or tick has.
    fn names(&mut self, event: Event) -> String {
        let name = |command: Command| format!("{command:?}").split([' ', '(']).next().unwrap().to_owned();
        let is_routine = |name: &String| ["Publish", "UpdateInSyncSet", "HoldRetention"].contains(&name.as_str());
        self.on(event).into_iter().map(name).filter(|name| !is_routine(name)).collect::<Vec<_>>().join(" ")
    }

    fn heartbeat(&mut self, facts: Facts) -> Heartbeat {
        self.on(Event::Tick(facts.clone()));
        match self.on(Event::HeartbeatDue(facts)).remove(0) {
            Command::SendHeartbeat(heartbeat) => *heartbeat,
            other => panic!("{other:?}"),
        }
    }
}

/// `event` in every phase. A row has phases, the phase that follows, and the commands; in other phases nothing happens.
#[track_caller]
fn in_each_phase(event: Event, rows: &[(&[Phase], Option<Phase>, &str)]) {
    for phase in PHASES {
        let row = rows.iter().find(|(phases, ..)| phases.contains(&phase));
        let expected = row.map_or((phase, ""), |(_, next, commands)| (next.unwrap_or(phase), *commands));
        let mut driver = Driver::in_phase(phase);
        let commands = driver.names(event.clone());
        assert_eq!((driver.phase(), commands.as_str()), expected, "in phase {phase:?}");
    }
}

const LEADING: &[Phase] = &[Promoting, Master, HandingOver];
const ADOPTED: (&[Phase], Option<Phase>, &str) = (&[Manual], Some(Reopening), "SaveRecord Resign");
const DEPOSED: (&[Phase], Option<Phase>, &str) = (LEADING, Some(Reopening), "Resign");
const REVIEWS_SET: (&[Phase], Option<Phase>, &str) = (&[Master, HandingOver], None, "ReviewInSyncSet");
const REOPENS: (&[Phase], Option<Phase>, &str) = (&[Reopening], None, "Reopen");

#[test]
fn another_member_is_elected() {
    let rows = [ADOPTED, (&[Joining], Some(Slave), "Admit Register Follow"), (&[Slave], None, "Follow"), DEPOSED];
    in_each_phase(changed(group(3, 3, Some(2))), &rows);
}

#[test]
fn this_member_is_elected_for_a_new_epoch() {
    let joins = (&[Joining][..], Some(Promoting), "Admit Register Promote");
    in_each_phase(changed(group(3, 3, Some(1))), &[ADOPTED, joins, (&[Slave], Some(Promoting), "Promote"), DEPOSED]);
}

#[test]
fn the_group_loses_its_master() {
    let rows = [ADOPTED, (&[Joining], Some(Slave), "Admit Register"), (&[Slave], None, "AwaitElection"), DEPOSED];
    in_each_phase(changed(group(3, 2, None)), &rows);
}

#[test]
fn a_version_with_the_same_master_only_updates_the_set() {
    for (phase, epoch, master) in [(Slave, 1, 2), (Promoting, 2, 1), (Master, 2, 1), (HandingOver, 2, 1)] {
        let commands = Driver::in_phase(phase).on(changed(group(3, epoch, Some(master))));
        assert!(matches!(&commands[..], [Command::Publish(it), Command::UpdateInSyncSet(_)] if it.phase == phase));
    }
}

#[test]
fn another_start_of_this_store_is_committed() {
    let mut group = group(3, 2, Some(1));
    group.members.get_mut(&1).unwrap().start = 99;
    in_each_phase(changed(group), &[(&[Slave], Some(Reopening), "Resign"), DEPOSED]);
}

#[test]
fn an_old_version_and_a_group_of_other_stores_change_nothing() {
    in_each_phase(changed(group(0, 9, Some(2))), &[]);
    in_each_phase(changed(Group { members: [].into(), ..group(3, 3, None) }), &[]);
    in_each_phase(changed(Group { id: 8, ..group(3, 3, Some(2)) }), &[ADOPTED]);
}

#[test]
fn the_group_goes_back_to_promotion_by_hand() {
    let manual = |master| changed(Group { manual: true, ..group(3, 2, Some(master)) });
    in_each_phase(manual(1), &[(&PHASES[1..6], Some(Reopening), "SaveManualRole Resign")]);
    for (master, stage) in [(1, Stage::ReleasedMaster), (2, Stage::ReleasedSlave)] {
        let mut driver = Driver::in_phase(Slave);
        driver.on(manual(master));
        assert_eq!(driver.member.record.stage, stage);
        assert_eq!(driver.on(Event::HeartbeatDue(Facts::default())), [Command::StopHeartbeats]);
    }
}

#[test]
fn a_save_that_nothing_waits_for_changes_nothing() {
    in_each_phase(Event::RecordSaved(known_record()), &[]);
}

#[test]
fn a_new_store_does_not_join_before_its_id_is_saved() {
    let mut driver = Driver { can_save: false, ..Driver::opening(record(Stage::Member), 0) };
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
fn a_master_that_stops_does_not_say_that_it_was_deposed() {
    let says_deposed = |mut driver: Driver| {
        let commands = driver.on(changed(group(3, 3, Some(2))));
        commands.iter().any(|command| matches!(command, Command::Resign { why, .. } if why.contains("deposed")))
    };
    assert!(says_deposed(Driver::in_phase(Master)));
    assert!(!says_deposed(Driver::in_phase(HandingOver)));

    // The controllers' response can come before the new version of the group.
    let mut driver = Driver::in_phase(HandingOver);
    driver.on(Event::HandOverEnded);
    assert!(!says_deposed(driver));
}

#[test]
fn a_promotion_ends() {
    in_each_phase(Event::PromotionEnded { has_succeeded: true }, &[(&[Promoting], Some(Master), "")]);
    in_each_phase(Event::PromotionEnded { has_succeeded: false }, &[(&[Promoting], Some(Reopening), "")]);
}

#[test]
fn a_member_deposed_in_its_promotion_reopens_when_that_has_ended() {
    let mut driver = Driver::in_phase(Promoting);
    let resigns = |command: &Command| matches!(command, Command::Resign { refuses_writes: false, .. });
    assert!(driver.on(changed(group(3, 3, Some(2)))).iter().any(resigns), "the promotion still owns the log writer");
    assert_eq!(driver.names(Event::Tick(Facts::default())), "");
    driver.on(Event::PromotionEnded { has_succeeded: true });
    assert_eq!((driver.names(Event::Tick(Facts::default())).as_str(), driver.phase()), ("Reopen", Reopening));
}

#[test]
fn a_run_lasts_a_second_before_it_ends_for_a_reason_that_may_come_again() {
    let tick = Event::Tick(Facts { is_fenced: true, is_left_behind: true, ..Facts::default() });
    for phase in [Slave, Promoting, Master] {
        let mut driver = Driver { now: Millis(999), ..Driver::in_phase(phase) };
        driver.on(Event::PromotionEnded { has_succeeded: false });
        assert!(!driver.on(tick.clone()).contains(&Command::Reopen), "{phase:?}");
        driver.now = Millis(1_000);
        assert!(driver.on(tick.clone()).contains(&Command::Reopen), "{phase:?}");
    }
}

#[test]
fn time_passes() {
    let ends = |phases| (phases, Some(Reopening), "Resign Reopen");
    in_each_phase(Event::Tick(Facts::default()), &[REVIEWS_SET, REOPENS]);
    in_each_phase(Event::Tick(Facts { is_fenced: true, ..Facts::default() }), &[ends(REVIEWS_SET.0), REOPENS]);
    for facts in [
        Facts { is_left_behind: true, ..Facts::default() },
        Facts { has_fetched_segments: true, ..Facts::default() },
        Facts { lacks_group_settings: true, ..Facts::default() },
    ] {
        in_each_phase(Event::Tick(facts), &[ends(&[Slave]), REVIEWS_SET, REOPENS]);
    }
}

#[test]
fn a_master_asks_for_one_change_of_the_set_at_a_time() {
    in_each_phase(alter_wanted(), &[(LEADING, None, "RequestAlter")]);
    in_each_phase(Event::AlterEnded, &[]);
    let mut driver = Driver::in_phase(Master);
    let events = [alter_wanted(), alter_wanted(), Event::AlterEnded, alter_wanted()];
    assert_eq!(events.map(|event| driver.names(event)), ["RequestAlter", "", "", "RequestAlter"]);
}

#[test]
fn the_broker_is_about_to_stop() {
    let rows =
        [(&[Master][..], Some(HandingOver), "HandOver"), (&[HandingOver], None, ""), (&PHASES, None, "AllowStop")];
    in_each_phase(Event::StopRequested, &rows);
    let mut alone = Driver::in_phase(Master);
    alone.on(changed(Group { doubted: [2].into(), ..group(3, 2, Some(1)) }));
    assert_eq!(alone.names(Event::StopRequested), "AllowStop", "no trusted member could take over");
}

#[test]
fn a_hand_over_ends_without_an_election() {
    in_each_phase(Event::HandOverEnded, &[(&[HandingOver], Some(Master), "AllowStop"), (&PHASES, None, "AllowStop")]);
}

#[test]
fn an_operator_s_order_to_hand_over_counts_once_and_for_its_epoch() {
    let order = |epoch| responded(HeartbeatAnswer { hand_over: Some((epoch, 2)), ..Default::default() });
    in_each_phase(order(2), &[(&[Promoting], None, "AllowStop"), (&[Master], Some(HandingOver), "HandOver")]);
    in_each_phase(order(1), &[]);
    let mut driver = Driver::in_phase(Master);
    assert!(driver.on(order(2)).contains(&Command::HandOver { to: Some(2) }));
    driver.on(Event::HandOverEnded);
    assert_eq!(driver.on(order(2)), []);
    driver.on(responded(HeartbeatAnswer::default()));
    assert!(driver.on(order(2)).contains(&Command::HandOver { to: Some(2) }), "the operator tries again");
}

#[test]
fn the_controllers_refuse_a_start() {
    let answer = HeartbeatAnswer { refusal: Some("another cluster".to_owned()), ..Default::default() };
    in_each_phase(responded(answer.clone()), &[(&PHASES, None, "Fail")]);
    in_each_phase(Event::LeaderResponded { start: START - 1, answer: Box::new(answer) }, &[]);
}

#[test]
fn only_a_master_hands_over_when_its_disk_is_full() {
    in_each_phase(Event::FitnessMeasured(Fitness::Refusing), &[]);
    for phase in PHASES {
        let mut driver = Driver::in_phase(phase);
        driver.on(responded(HeartbeatAnswer { fitness: [(2, Fitness::Fit)].into(), ..Default::default() }));
        driver.on(Event::Tick(Facts::default()));
        driver.on(Event::FitnessMeasured(Fitness::Refusing));
        driver.now = driver.now.plus(2_000);
        let commands = driver.on(Event::Tick(Facts::default()));
        assert_eq!(commands.contains(&Command::HandOver { to: None }), phase == Master, "{phase:?}");
        let awaits = commands.contains(&Command::HoldRetention { successor: Some(Fitness::Fit) });
        assert_eq!(awaits, LEADING.contains(&phase), "{phase:?}");
    }
}

#[test]
fn a_heartbeat_is_due() {
    in_each_phase(Event::HeartbeatDue(Facts::default()), &[(&PHASES, None, "SendHeartbeat")]);
    for phase in PHASES {
        let mut driver = Driver::in_phase(phase);
        let facts = Facts { stuck_ms: 40, ..Facts::default() };
        let Heartbeat { application, report, .. } = driver.heartbeat(facts);
        assert_eq!(application.is_some(), matches!(phase, Manual | Joining), "{phase:?}");
        let expected = (phase == Slave, phase == Slave, phase == Promoting, REVIEWS_SET.0.contains(&phase));
        assert_eq!(
            (report.ready, report.misses_master, report.promoting, report.stuck_ms == 40),
            expected,
            "{phase:?}"
        );
    }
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
fn a_store_that_has_lost_a_segment_tells_its_master_and_claims_no_clean_stop() {
    let record = MemberRecord { clean: Some(CleanStop { start: 9, end: 500 }), ..known_record() };
    for (log_min, clean_start) in [(0, Some(9)), (100, None)] {
        let mut driver = Driver::opening(record.clone(), log_min);
        assert_eq!(driver.heartbeat(Facts::default()).application.unwrap().clean_start, clean_start);
        let commands = driver.on(changed(group(1, 1, Some(2))));
        assert!(matches!(commands.last(), Some(Command::Follow { hello, .. }) if hello.lost_before == log_min));
    }
}

#[test]
fn a_new_store_copies_a_manual_master_until_the_group_is_adopted() {
    in_each_phase(Event::ManualMasterLookedUp { is_registered: true }, &[]);
    let mut driver = Driver::opening(record(Stage::Member), 0);
    assert_eq!(driver.names(Event::Tick(Facts::default())), "LookUpManualMaster");
    driver.on(Event::ManualMasterLookedUp { is_registered: true });
    let running_master = Some(RunningMaster { end: 800, ..Default::default() });
    driver.on(responded(HeartbeatAnswer { running_master, ..Default::default() }));
    assert_eq!(driver.names(Event::Tick(Facts::default())), "CopyManualMaster");
    let heartbeat = driver.heartbeat(Facts { log_end: 300, is_copying_all: true, ..Facts::default() });
    assert_eq!((heartbeat.report.behind, heartbeat.application.unwrap().past.expected), (Some(500), [0].into()));
    assert_eq!(driver.heartbeat(Facts { log_end: 800, is_copying_all: true, ..Facts::default() }).report.behind, None);
    assert_eq!(driver.names(changed(group(1, 1, Some(2)))), "SaveRecord StopFollowing Admit Register Follow");
}

#[test]
fn a_store_opens_in_the_stage_and_role_that_its_record_and_the_flag_give_it() {
    use Stage::{MovingIn, ReleasedMaster, ReleasedSlave};
    let member = Some(Stage::Member);
    // The record's stage, the flag, whether it has run or was promoted; then the stage and the id as a slave.
    for (saved, has_flag, has_past, expected) in [
        (None, false, true, None),
        (None, true, false, Some((Stage::Member, Some(1)))),
        (None, true, true, Some((MovingIn, None))),
        (member, true, false, Some((Stage::Member, Some(3)))),
        (Some(ReleasedSlave), false, false, Some((ReleasedSlave, Some(3)))),
        (Some(ReleasedSlave), false, true, Some((ReleasedSlave, None))),
        (Some(ReleasedMaster), true, true, Some((ReleasedMaster, Some(3)))),
    ] {
        let mut settings = BrokerSettings::default();
        settings.extra.enable_failover = has_flag;
        settings.config.broker_role = BrokerRole::AsyncMaster;
        let record = saved.map(|stage| MemberRecord { id: Some(3), ..record(stage) });
        let opening = Opening { settings: &settings, record: record.as_ref() };
        let found = opening.stage(|| has_past).map(|stage| (stage, opening.slave_id(stage, has_past)));
        assert_eq!((found, opening.needs_failover()), (expected, false), "{saved:?} {has_flag} {has_past}");
    }
    assert!(Opening { settings: &BrokerSettings::default(), record: Some(&known_record()) }.needs_failover());
}
