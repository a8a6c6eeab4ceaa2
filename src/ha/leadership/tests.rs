use super::*;

fn master(address: &str) -> Master {
    Master { address: address.into(), ha_address: format!("{address}-ha") }
}

fn names(address: &str) -> NameServerView {
    NameServerView { master: Some(master(address)), failing: false }
}

fn names_none() -> NameServerView {
    NameServerView { master: None, failing: false }
}

fn follow(address: &str, replaced: bool) -> Command {
    Command::Follow { master: master(address), replaced }
}

fn on(leadership: &mut Leadership, event: Event, now: i64) -> Vec<Command> {
    let mut out = Vec::new();
    leadership.on(event, Millis(now), &mut out);
    out
}

/// Returns slave 1, which follows the master at address `a`.
fn slave() -> (Leadership, Role) {
    let role = Role::slave(1);
    let mut leadership = Leadership::new(role.clone());
    let commands = on(&mut leadership, Event::Registered(vec![names("a")]), 0);
    assert_eq!(commands, [Command::MasterRegistered(true), follow("a", false)]);
    (leadership, role)
}

fn promote(leadership: &mut Leadership, despite_master: bool) -> Vec<Command> {
    on(leadership, Event::PromotionRequested { despite_master, despite_others: false }, 0)
}

#[test]
fn a_slave_keeps_its_master_while_one_nameserver_names_it() {
    let (mut slave, _) = slave();
    assert_eq!(on(&mut slave, Event::Registered(vec![names("b"), names("a")]), 0), []);
    let silent = NameServerView { failing: true, ..names("a") };
    assert_eq!(on(&mut slave, Event::Registered(vec![silent.clone()]), 0), [], "nobody says anything newer");
    assert_eq!(on(&mut slave, Event::Registered(vec![silent, names("b")]), 0), [follow("b", false)]);
}

#[test]
fn a_slave_without_a_master_keeps_asking_with_one_timer() {
    let (mut slave, role) = slave();
    let gone = || Event::Registered(vec![names_none()]);
    assert_eq!(on(&mut slave, gone(), 0), [Command::MasterRegistered(false), Command::LookForMasterLater]);
    assert!(!role.master_is_registered());
    assert_eq!(on(&mut slave, gone(), 0), []);
    assert_eq!(on(&mut slave, Event::MasterLookupDue, 0), [Command::LookForMaster]);
    assert_eq!(on(&mut slave, gone(), 0), [Command::LookForMasterLater]);
}

#[test]
fn a_master_that_was_left_is_avoided_for_a_minute() {
    let (mut slave, _) = slave();
    let named = || Event::Registered(vec![names("a")]);
    assert_eq!(
        on(&mut slave, Event::LeaveRequested { state_version: 3 }, 0),
        [Command::Leave { master: Some(master("a")) }]
    );
    assert_eq!(on(&mut slave, named(), 1), [Command::ProbeExcluded(master("a")), Command::LookForMasterLater]);
    assert_eq!(on(&mut slave, named(), PROBE_EXCLUDED_EVERY_MS), [], "it was asked a moment ago");
    assert_eq!(on(&mut slave, named(), EXCLUDE_MS), [follow("a", false)]);
}

#[test]
fn a_slave_follows_a_successor_at_once_even_at_the_old_address() {
    let (mut moved, _) = slave();
    on(&mut moved, Event::LeaveRequested { state_version: 3 }, 0);
    assert_eq!(on(&mut moved, Event::Registered(vec![names("b")]), 1), [follow("b", true)]);

    let (mut stays, _) = slave();
    on(&mut stays, Event::LeaveRequested { state_version: 3 }, 0);
    let says = |state_version| Event::ExcludedIsMaster { master: master("a"), state_version };
    assert_eq!(on(&mut stays, says(3), 1), []);
    let of_another = Event::ExcludedIsMaster { master: master("b"), state_version: 4 };
    assert_eq!(on(&mut stays, of_another, 1), [], "the response is about another broker");
    assert_eq!(on(&mut stays, says(4), 1), [follow("a", false)]);
}

#[test]
fn a_promotion_takes_writes_only_after_its_last_slow_step() {
    let (mut slave, role) = slave();
    assert!(matches!(promote(&mut slave, false)[..], [Command::RefusePromotion(_)]), "a master is registered");
    let mut commands = promote(&mut slave, true);
    let mut steps = Vec::new();
    while let [Command::RunStep { step, .. }] = commands[..] {
        assert!(role.is_slave() && role.is_changing());
        assert_eq!(on(&mut slave, Event::Registered(vec![names("b")]), 0), [], "it follows nobody meanwhile");
        steps.push(step);
        commands = on(&mut slave, Event::StepDone(Ok(())), 0);
    }
    assert_eq!((steps.len(), steps.last()), (8, Some(&Step::Supersede)));
    assert_eq!(commands, [Command::Lead { old_master: Some("a".into()) }]);
    assert!(role.takes_writes() && !role.is_changing());
    assert_eq!(on(&mut slave, Event::LeaveRequested { state_version: 9 }, 0), [], "a master has none to leave");
}

#[test]
fn a_promotion_that_fails_follows_again() {
    let (mut slave, role) = slave();
    promote(&mut slave, true);
    let refusal = Command::RefusePromotion(NotPromoted::StepFailed { step: Step::StopFollowing, why: "no".into() });
    assert_eq!(
        on(&mut slave, Event::StepDone(Err("no".into())), 0),
        [Command::ResumeFollowing, follow("a", false), refusal]
    );
    assert!(role.is_slave() && !role.is_changing());
}

#[test]
fn only_a_newer_state_version_fences_a_master() {
    let role = Role::master();
    let mut master = Leadership::new(role.clone());
    let claim = |theirs| Event::SupersedeRequested { by: "b".into(), theirs, ours: 2 };
    assert_eq!(on(&mut master, claim(2), 0), []);
    assert!(role.takes_writes());
    assert_eq!(on(&mut master, claim(3), 0), [Command::StepDown { by: "b".into() }]);
    assert!(role.is_fenced());
    assert_eq!(on(&mut master, Event::Superseded { by: "b".into() }, 0), [], "it steps down once");
    assert_eq!(on(&mut master, Event::Registered(vec![names_none()]), 0), [], "it does not look for a master");
}

#[test]
fn a_master_that_lost_its_log_is_fenced_and_keeps_its_record() {
    let role = Role::master();
    assert_eq!(on(&mut Leadership::new(role.clone()), Event::LogLost, 0), []);
    assert!(role.is_fenced());
}

#[test]
fn a_master_neither_follows_nor_looks_for_one() {
    for view in [names("b"), names_none()] {
        assert_eq!(on(&mut Leadership::new(Role::master()), Event::Registered(vec![view]), 0), []);
    }
}

#[test]
fn with_failover_no_nameserver_or_slave_chooses_a_slave_s_master() {
    let mut slave = Leadership::new(Role::slave(1)).for_member(true);
    assert_eq!(on(&mut slave, Event::Registered(vec![names_none()]), 0), []);
    assert_eq!(on(&mut slave, Event::Registered(vec![names("a")]), 0), [Command::MasterRegistered(true)]);
    assert_eq!(on(&mut slave, Event::LeaveRequested { state_version: 3 }, 0), []);
}

#[test]
fn with_failover_a_superseded_master_is_only_fenced() {
    let role = Role::master();
    let mut master = Leadership::new(role.clone()).for_member(true);
    assert_eq!(on(&mut master, Event::Superseded { by: "b".into() }, 0), []);
    assert!(role.is_fenced());
}
