//! The [`Driver`] that all tests of [`Member`] share.

mod adoption;
mod heartbeats;
mod phases;
mod record;

use std::sync::Arc;

use super::Member;
use super::heartbeat::Start;
use super::messages::{Command, Event, Facts};
use super::record::{MemberRecord, Stage};
use super::standing::Phase::{self, HandingOver, Joining, Manual, Master, Promoting, Reopening, Slave};
use super::standing::Standing;
use crate::config::broker::BrokerSettings;
use crate::env::Millis;
use crate::proto::PhysicalOffset;
use crate::proto::controller::{self, Application, Group, Heartbeat, HeartbeatAnswer};
use crate::store::epoch::Epochs;

const PHASES: [Phase; 7] = [Manual, Joining, Slave, Promoting, Master, HandingOver, Reopening];
/// The number that identifies the current run (incarnation) of the broker under test. That broker has member id 1 and
/// store id 100. Member 2 has store id 200.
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

fn tick() -> Event {
    Event::Tick(Facts::default())
}

/// Returns the broker state ([`Facts`]) that a member is given when its log has only the epoch `number`.
fn log_of_epoch(number: i32) -> Facts {
    let mut epochs = Epochs::default();
    epochs.begin_numbered(PhysicalOffset(0), number);
    Facts { epochs: Arc::new(epochs), ..Facts::default() }
}

fn record(stage: Stage) -> MemberRecord {
    MemberRecord { store: 100, stage, ..MemberRecord::default() }
}

fn known_record() -> MemberRecord {
    record(Stage::Member).as_member_of(&group(1, 1, None), 1, 0)
}

/// Drives a [`Member`] in tests, and completes its saves immediately.
struct Driver {
    member: Member,
    /// The last published state, which client sessions would see.
    published: Standing,
    now: Millis,
    can_save: bool,
}

impl Driver {
    /// Creates a member that has just opened its store, whose log spans offsets 0 to 500.
    fn opening(record: MemberRecord) -> Driver {
        Driver::opening_with(record, |_| {})
    }

    fn opening_with(record: MemberRecord, change: impl FnOnce(&mut Start<'_>)) -> Driver {
        let mut standing = Standing::default();
        standing.begin_run(START, record.stage == Stage::Member);
        let mut start = Start {
            settings: &BrokerSettings::default(),
            standing: standing.clone(),
            record,
            succession: Default::default(),
            address: "host1:10911".to_owned(),
            ha_address: "host1:10912".to_owned(),
            configured_id: None,
            is_manual_master: false,
            manual_slaves: [].into(),
            log_min: 0,
            log_end: 500,
            canaries: Default::default(),
        };
        change(&mut start);
        Driver { member: Member::new(start, Millis(0)), published: standing, now: Millis(5_000), can_save: true }
    }

    /// Creates a member in `phase`. As a slave, it follows member 2 in epoch 1, at group version 1. In later phases, it
    /// was elected for epoch 2, at version 2.
    fn in_phase(phase: Phase) -> Driver {
        let mut driver = Driver::opening(if phase == Manual { record(Stage::MovingIn) } else { known_record() });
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
        self.published.phase
    }

    fn on(&mut self, event: Event) -> Vec<Command> {
        let mut out = Vec::new();
        self.member.on(event, self.now, &mut out);
        for command in &out {
            if let Command::Publish(standing) = command {
                self.published = standing.clone();
            }
        }
        if let Some(Command::SaveRecord(record) | Command::SaveManualRole { record, .. }) = out.last() {
            let saved = if self.can_save { record } else { &self.member.record }.clone();
            out.extend(self.on(Event::RecordSaved(saved)));
        }
        out
    }

    /// Handles `event`, and returns the names of the resulting commands. Leaves out the three that follow almost every
    /// event: `Publish`, `UpdateInSyncSet` and `HoldRetention`.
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

    fn application(&mut self, facts: Facts) -> Application {
        self.heartbeat(facts).application.expect("the member applies")
    }
}

/// Checks the effect of `event` in every phase. Each row lists phases, the expected next phase, and the expected
/// commands. In phases without a row, nothing may happen.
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
