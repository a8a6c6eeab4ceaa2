//! What each event does in each phase.

use super::*;
use crate::ha::standby::with_learner;
use crate::proto::controller::{Alter, Fitness};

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
fn a_master_that_stops_does_not_say_that_it_was_deposed() {
    let says_deposed = |mut driver: Driver| {
        let commands = driver.on(changed(group(3, 3, Some(2))));
        commands.iter().any(|command| matches!(command, Command::Resign { why, .. } if why.contains("deposed")))
    };
    assert!(says_deposed(Driver::in_phase(Master)));
    assert!(!says_deposed(Driver::in_phase(HandingOver)));

    // The hand-over of the master role can end before this broker receives the group state that names the new master.
    let mut driver = Driver::in_phase(HandingOver);
    driver.on(Event::HandOverEnded);
    assert!(!says_deposed(driver));
}

#[test]
fn a_master_resigns_once_the_switch_over_that_an_operator_ordered_has_succeeded() {
    let mut driver = Driver::in_phase(Master);
    driver.on(responded(HeartbeatAnswer { hand_over: Some((2, 2)), ..Default::default() }));
    assert_eq!(driver.phase(), HandingOver);
    assert_eq!((driver.names(changed(group(3, 3, Some(2)))).as_str(), driver.phase()), ("Resign", Reopening));
}

#[test]
fn a_promotion_ends() {
    in_each_phase(Event::PromotionEnded { has_succeeded: true }, &[(&[Promoting], Some(Master), "")]);
    in_each_phase(Event::PromotionEnded { has_succeeded: false }, &[(&[Promoting], Some(Reopening), "")]);
}

#[test]
fn a_member_deposed_in_its_promotion_reopens_when_that_has_ended() {
    let resigns = |command: &Command| matches!(command, Command::Resign { refuses_writes: false, .. });
    for has_succeeded in [true, false] {
        let mut driver = Driver { now: Millis(500), ..Driver::in_phase(Promoting) };
        assert!(
            driver.on(changed(group(3, 3, Some(2)))).iter().any(resigns),
            "the promotion still owns the log writer"
        );
        assert_eq!(driver.names(tick()), "");
        driver.on(Event::PromotionEnded { has_succeeded });
        assert_eq!(driver.on(tick()).contains(&Command::Reopen), has_succeeded, "a failure may come again");
        driver.now = Millis(1_500);
        assert_eq!((driver.names(tick()).as_str(), driver.phase()), ("Reopen", Reopening));
    }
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
    in_each_phase(tick(), &[REVIEWS_SET, REOPENS]);
    in_each_phase(Event::Tick(Facts { is_fenced: true, ..Facts::default() }), &[ends(REVIEWS_SET.0), REOPENS]);
    for facts in [
        Facts { is_left_behind: true, ..Facts::default() },
        Facts { has_fetched_segments: true, ..Facts::default() },
        Facts { lacks_group_settings: true, ..Facts::default() },
    ] {
        in_each_phase(Event::Tick(facts), &[ends(&[Slave]), REVIEWS_SET, REOPENS]);
    }
}

fn alter_wanted() -> Event {
    Event::AlterWanted(Alter { version: 2, set: [1].into(), doubted: [].into(), min_in_sync: 1 })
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
    in_each_phase(order(2), &[(&[Master], Some(HandingOver), "HandOver")]);
    in_each_phase(order(1), &[]);
    let mut driver = Driver::in_phase(Promoting);
    driver.on(order(2));
    driver.on(Event::PromotionEnded { has_succeeded: true });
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

/// Returns a member in `phase` whose disk has been full for 3 s, while member 2 has free space.
fn with_full_disk(phase: Phase) -> Driver {
    let mut driver = Driver::in_phase(phase);
    driver.on(responded(HeartbeatAnswer { fitness: [(2, Fitness::Fit)].into(), ..Default::default() }));
    driver.on(tick());
    driver.on(Event::FitnessMeasured(Fitness::Refusing));
    driver.now = driver.now.plus(3_000);
    driver
}

#[test]
fn only_a_master_hands_over_when_its_disk_is_full() {
    in_each_phase(Event::FitnessMeasured(Fitness::Refusing), &[]);
    for phase in PHASES {
        let commands = with_full_disk(phase).on(tick());
        assert_eq!(commands.contains(&Command::HandOver { to: None }), phase == Master, "{phase:?}");
        assert!(!commands.contains(&Command::AllowStop), "{phase:?}");
    }
}

#[test]
fn retention_waits_for_a_successor_from_the_promotion_until_the_store_is_closed() {
    for phase in PHASES {
        let told = with_full_disk(phase).on(tick()).into_iter().find_map(|command| match command {
            Command::HoldRetention { successor } => Some(successor),
            _ => None,
        });
        let expected = match phase {
            Manual | Joining | Slave => Some(None),
            Promoting | Master | HandingOver => Some(Some(Fitness::Fit)),
            // While the store reopens, no new `HoldRetention` is issued, so the last one stays in force.
            Reopening => None,
        };
        assert_eq!(told, expected, "{phase:?}");
    }
}

#[test]
fn a_member_that_was_elected_with_a_full_disk_stays_in_a_group_of_two() {
    let mut driver = with_full_disk(Slave);
    driver.on(changed(group(2, 2, Some(1))));
    driver.on(Event::PromotionEnded { has_succeeded: true });
    for _ in 0..5 {
        driver.now = driver.now.plus(1_000);
        driver.on(tick());
        assert_eq!(driver.phase(), Master);
    }
}

#[test]
fn a_standby_follows_the_master_of_a_group_that_does_not_list_it() {
    let mut driver = Driver::opening(MemberRecord { store: 900, ..record(Stage::Member) });
    let commands = driver.on(changed(with_learner(&group(1, 1, Some(2)), 9, 900, START)));
    assert!(commands.iter().any(|command| matches!(command, Command::Follow { .. })), "{commands:?}");
}
