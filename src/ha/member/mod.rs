//! Decides what a broker under automatic failover does in its replica group: when it joins, follows, is promoted, hands
//! over or resigns.
//!
//! [`Member`] turns [`Event`]s into [`Command`]s for one *run* of the broker, from opening its store to closing it. No
//! other code changes a [`Phase`].
//!
//! ```text
//! Joining ──► Slave ──► Promoting ──► Master ◄──► HandingOver        Manual
//!    └──────────┴───────────┴───────────┴─────────────┴──► Reopening ◄──┘
//! ```
//!
//! No arrow leads back: a master becomes a slave by opening its store again, in a new run.

mod adoption;
pub(crate) mod heartbeat;
pub(crate) mod messages;
pub(crate) mod reach;
pub(crate) mod record;
pub(crate) mod standing;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use self::adoption::CatchUp;
use self::heartbeat::{MasterLink, Start};
use self::messages::{Command, Event, Facts, StartRefusal};
use self::record::{MemberRecord, Stage};
use self::standing::{Phase, Standing};
use super::succession::{Others, Succession};
use crate::env::{Millis, invariant};
use crate::nameserver::Master;
use crate::proto::controller::{Application, Group, HeartbeatAnswer};
use crate::proto::ha::member::Hello;
use crate::proto::remoting::Reason;

/// The minimum time, in ms, between opening the store and reopening it for a reason that may recur. This prevents a
/// tight loop.
const RETRY_AFTER_MS: u64 = 1_000;

/// A [`Phase`] with its data.
enum State {
    Manual(CatchUp),
    Joining(CatchUp),
    /// The broker is a slave, with its link to the master; `None` while the group has no master.
    Slave(Option<MasterLink>),
    Promoting(Mastership),
    Master(Mastership),
    HandingOver(Mastership),
    Reopening(Ending),
}

#[derive(Clone, Copy)]
struct Mastership {
    epoch: i32,
    /// A request for a change of the in-sync set is under way.
    is_altering: bool,
    /// Whether the master has acted on the current hand-over order, which the controllers repeat in every heartbeat
    /// response. They withdraw the order before the operator's command returns, so a later order is followed again.
    has_taken_order: bool,
}

/// When the store may be reopened after the broker has given up its role.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    Now,
    /// Reopen the store once the promotion in progress has ended.
    AfterPromotion,
    /// Reopen the store after a pause: the promotion has failed, and the broker may be elected and fail again.
    AfterPause,
}

/// The state machine that decides the role of a broker under automatic failover, from opening its store to closing it.
pub(crate) struct Member {
    state: State,
    /// The broker's failover state, as last published with [`Command::Publish`].
    standing: Standing,
    /// The member record, as it is saved on disk.
    record: MemberRecord,
    name: String,
    began: Millis,
    application: Application,
    /// The last version of the replica group that this broker has acted on.
    version: u64,
    /// A version of the replica group to act on once the member record has been saved.
    awaits_save: Option<Arc<Group>>,
    /// The leading controller's last heartbeat response to this incarnation of the broker.
    leader: Option<HeartbeatAnswer>,
    /// The disk has lost the log before this position.
    lost_before: u64,
    /// A master that is silent for longer is reported as missing.
    silence_ms_max: u64,
    /// When this broker last asked the NameServers for a master that runs without automatic failover.
    looked_up: Option<Millis>,
    /// The process was asked to stop.
    is_stopping: bool,
    /// Decides when this broker hands over the master role because it cannot store messages, for example with a full
    /// disk. It survives reopening the store; see [`Member::succession`].
    succession: Succession,
}

impl Member {
    /// `now` is monotonic time, here and in [`Member::on`].
    pub(crate) fn new(start: Start<'_>, now: Millis) -> Member {
        let catch_up = CatchUp::default();
        Member {
            state: if start.standing.phase == Phase::Manual {
                State::Manual(catch_up)
            } else {
                State::Joining(catch_up)
            },
            name: start.settings.config.broker_name.clone(),
            began: now,
            application: start.application(),
            version: 0,
            awaits_save: None,
            leader: None,
            lost_before: start.lost_before(),
            silence_ms_max: start.settings.config.controller_heart_beat_timeout_mills.saturating_mul(3) / 4,
            looked_up: None,
            is_stopping: false,
            standing: start.standing,
            record: start.record,
            succession: start.succession,
        }
    }

    pub(crate) fn on(&mut self, event: Event, now: Millis, out: &mut Vec<Command>) {
        match event {
            Event::GroupChanged { group, log_min } => self.on_group_changed(group, log_min, out),
            Event::RecordSaved(record) => self.on_record_saved(record, out),
            Event::LeaderResponded { start, answer } => self.on_leader_responded(start, *answer, out),
            Event::FitnessMeasured(fitness) => self.succession.on_measured(fitness, now),
            Event::Tick(facts) => {
                self.review_role(&facts, now, out);
                self.review_fitness(now, out);
                self.prepare_adoption(&facts, now, out);
            }
            Event::ManualMasterLookedUp { is_registered } => self.on_manual_master_looked_up(is_registered, now),
            Event::HeartbeatDue(facts) => self.on_heartbeat_due(&facts, now, out),
            Event::PromotionEnded { has_succeeded } => self.on_promotion_ended(has_succeeded, out),
            Event::AlterWanted(alter) => {
                if let Some(mastership) = self.mastership().filter(|it| !it.is_altering) {
                    mastership.is_altering = true;
                    out.push(Command::RequestAlter(alter));
                }
            }
            Event::AlterEnded => self.mastership().into_iter().for_each(|it| it.is_altering = false),
            Event::StopRequested => {
                self.is_stopping = true;
                self.hand_over(None, out);
            }
            Event::HandOverEnded => {
                // If the hand-over ended without the election of another member, this broker stays the master. That is
                // safe even if the election happens later.
                if let State::HandingOver(mastership) = self.state {
                    self.enter(State::Master(mastership), out);
                }
                out.push(Command::AllowStop);
            }
        }
        self.check();
    }

    /// Returns the state that decides when a master that cannot store messages hands over. Pass it to the next
    /// `Member`, after the store is reopened.
    pub(crate) fn succession(&self) -> Succession {
        self.succession
    }

    /// Asserts INV-FO-1: a broker leads only the epoch for which its current start (incarnation) was elected, and only
    /// until a later version of the group says otherwise.
    fn check(&self) {
        if let State::Promoting(mastership) | State::Master(mastership) | State::HandingOver(mastership) = &self.state {
            invariant!(self.standing.is_elected(), "INV-FO-1: leading, although another start is the master");
            invariant!(mastership.epoch == self.standing.epoch(), "INV-FO-1: leading another epoch than the group's");
        }
    }

    fn enter(&mut self, state: State, out: &mut Vec<Command>) {
        self.standing.phase = match state {
            State::Manual(_) => Phase::Manual,
            State::Joining(_) => Phase::Joining,
            State::Slave(_) => Phase::Slave,
            State::Promoting(_) => Phase::Promoting,
            State::Master(_) => Phase::Master,
            State::HandingOver(_) => Phase::HandingOver,
            State::Reopening(_) => Phase::Reopening,
        };
        self.state = state;
        out.push(Command::Publish(self.standing.clone()));
    }

    fn mastership(&mut self) -> Option<&mut Mastership> {
        match &mut self.state {
            State::Promoting(it) | State::Master(it) | State::HandingOver(it) => Some(it),
            State::Manual(_) | State::Joining(_) | State::Slave(_) | State::Reopening(_) => None,
        }
    }

    /// Handles a new version of the replica group. The broker saves its member id and the membership before it acts on
    /// them.
    fn on_group_changed(&mut self, group: Arc<Group>, log_min: u64, out: &mut Vec<Command>) {
        let is_own = group.version > self.version && self.record.group.is_none_or(|own| own == group.id);
        let Some(id) = group.id_of(self.record.store).filter(|_| is_own) else { return };
        if group.manual {
            if self.record.stage == Stage::Member && self.standing.phase != Phase::Reopening {
                out.push(self.release(&group, id));
            }
        } else if self.is_committed(&group, id) {
            if group.trusts(id) && self.version > 0 {
                self.lost_before = 0;
            }
            match self.record.as_member_of(&group, id, log_min) {
                record if record == self.record => self.act_on(group, out),
                record => {
                    self.awaits_save = Some(group);
                    out.push(Command::SaveRecord(record));
                }
            }
        } else if self.standing.id.is_some() {
            self.act_on(group, out);
        }
    }

    fn is_committed(&self, group: &Group, id: u64) -> bool {
        group.members[&id].start == self.standing.start
    }

    /// Handles the end of a save of `config/member.json`, and acts on the version of the replica group that waited for
    /// it. If the save failed, a broker whose member id is already on disk continues. One without a saved id waits
    /// until it receives the group again.
    fn on_record_saved(&mut self, record: MemberRecord, out: &mut Vec<Command>) {
        let is_released_now = record.is_released() && !self.record.is_released();
        self.record = record;
        if is_released_now {
            crate::sometimes!("a member went back to promotion by hand");
            self.resign("the group goes back to promotion by hand", out);
        }
        if let Some(group) = self.awaits_save.take().filter(|_| self.record.id.is_some()) {
            self.act_on(group, out);
        }
    }

    fn act_on(&mut self, group: Arc<Group>, out: &mut Vec<Command>) {
        let Some(id) = group.id_of(self.record.store) else { return };
        if self.is_copying_manual_master() {
            out.push(Command::StopFollowing);
        }
        self.version = group.version;
        let is_deposed = self.mastership().is_some_and(|own| (group.master, group.epoch) != (Some(id), own.epoch));
        if matches!(self.state, State::Manual(_)) {
            self.resign("the controllers have adopted the replica group", out);
        } else if is_deposed && self.is_stopping {
            self.resign("it is stopping", out);
        } else if is_deposed && matches!(self.state, State::HandingOver(_)) {
            self.resign("it has asked for a switch-over", out);
        } else if is_deposed || !self.is_committed(&group, id) {
            self.resign("the controllers have deposed it, or no longer list this incarnation of it", out);
        }
        self.standing.group = Some(Arc::clone(&group));
        self.standing.id = Some(id);
        out.extend([Command::Publish(self.standing.clone()), Command::UpdateInSyncSet(Arc::clone(&group))]);
        if matches!(self.state, State::Joining(_)) {
            out.push(Command::Admit { id });
            self.enter(State::Slave(None), out);
            out.push(Command::Register);
        }
        if let State::Slave(link) = &self.state
            && link.as_ref().map(|link| link.epoch) != group.master.map(|_| group.epoch)
        {
            self.change_master(&group, id, out);
        }
    }

    fn change_master(&mut self, group: &Group, id: u64, out: &mut Vec<Command>) {
        let epoch = group.epoch;
        if group.master == Some(id) {
            self.enter(State::Promoting(Mastership { epoch, is_altering: false, has_taken_order: false }), out);
            return out.push(Command::Promote { epoch });
        }
        self.state = State::Slave(group.master.map(|_| MasterLink::new(epoch)));
        out.push(match group.master_member() {
            None => Command::AwaitElection,
            Some(master) => Command::Follow {
                master: Master { address: master.address.clone(), ha_address: master.ha_address.clone() },
                hello: Hello { epoch, id, start: self.standing.start, lost_before: self.lost_before },
                unsure_epoch: group.unsure_epoch,
                forced_epoch: group.forced_epoch,
            },
        });
    }

    fn on_promotion_ended(&mut self, has_succeeded: bool, out: &mut Vec<Command>) {
        match self.state {
            State::Promoting(mastership) if has_succeeded => self.enter(State::Master(mastership), out),
            State::Reopening(Ending::AfterPromotion) if has_succeeded => self.state = State::Reopening(Ending::Now),
            // The promotion has failed, so reopen the store. The controllers then see a new incarnation, which is no
            // longer the elected master. It finds the files as a crash during the promotion would have left them.
            State::Promoting(_) | State::Reopening(Ending::AfterPromotion) => {
                self.enter(State::Reopening(Ending::AfterPause), out);
            }
            _ => {}
        }
    }

    fn on_leader_responded(&mut self, start: u64, answer: HeartbeatAnswer, out: &mut Vec<Command>) {
        let kind = match answer.refusal_reason() {
            Some(Reason::GroupRetired) => StartRefusal::Retired,
            _ => StartRefusal::WrongSetup,
        };
        self.leader = (start == self.standing.start).then_some(answer);
        let Some(HeartbeatAnswer { refusal, hand_over, .. }) = &self.leader else { return };
        out.extend(refusal.clone().map(|refusal| Command::Fail { kind, refusal }));
        let order = *hand_over;
        // The event is repeated, so an order that comes during the promotion is followed after it.
        let (State::Master(mastership) | State::HandingOver(mastership)) = &mut self.state else { return };
        let to = order.filter(|(epoch, _)| *epoch == mastership.epoch).map(|(_, to)| to);
        let was_taken = std::mem::replace(&mut mastership.has_taken_order, to.is_some());
        if to.is_some() && !was_taken {
            self.hand_over(to, out);
        }
    }

    fn hand_over(&mut self, to: Option<u64>, out: &mut Vec<Command>) {
        let has_successor = self.standing.group.as_ref().is_some_and(|group| group.trusted().count() > 1);
        match self.state {
            State::Master(mastership) if has_successor => {
                crate::sometimes!(self.is_stopping, "a stopping master began to hand over");
                self.enter(State::HandingOver(mastership), out);
                out.push(Command::HandOver { to });
            }
            State::HandingOver(_) => {}
            _ => out.push(Command::AllowStop),
        }
    }

    /// On each tick, lets a master review its in-sync set. Also gives up the role for local reasons that the
    /// controllers do not know of, and reopens the store when that is due.
    fn review_role(&mut self, facts: &Facts, now: Millis, out: &mut Vec<Command>) {
        let may_retry = now.since(self.began) >= RETRY_AFTER_MS;
        match self.state {
            State::Master(_) | State::HandingOver(_) if facts.is_fenced && may_retry => {
                self.resign("a NameServer knows a later master", out);
            }
            State::Master(_) | State::HandingOver(_) => out.push(Command::ReviewInSyncSet),
            State::Slave(_) if facts.is_left_behind && may_retry => {
                self.resign("the master lacks records that were confirmed here", out);
            }
            State::Slave(_) if facts.has_fetched_segments => self.resign("it has fetched its lost segments", out),
            State::Slave(_) if facts.lacks_group_settings => self.resign("it has taken its group's settings", out),
            _ => {}
        }
        if matches!(
            (&self.state, may_retry),
            (State::Reopening(Ending::Now), _) | (State::Reopening(Ending::AfterPause), true)
        ) {
            out.push(Command::Reopen);
        }
    }

    /// Hands the master role over if this broker cannot store messages, by the rules of [`Succession`].
    fn review_fitness(&mut self, now: Millis, out: &mut Vec<Command>) {
        let leads = self.mastership().is_some();
        match self.standing.group.as_deref().zip(self.leader.as_ref()) {
            Some((group, leader)) if leads => {
                let others = Others { group, fitness: &leader.fitness };
                self.succession.on_leading(group.epoch, now);
                out.push(Command::HoldRetention { successor: self.succession.awaited(&others, now) });
                if matches!(self.state, State::Master(_)) && self.succession.hands_over(&others, now) {
                    out.push(Command::LogUnfit(self.succession.fitness()));
                    self.hand_over(None, out);
                }
            }
            // This former master is closing its store. Keep retention from deleting unexpired segments: it runs until
            // the store is closed, and is not yet limited by what the new master's log has.
            _ if matches!(self.state, State::Reopening(_)) => {}
            _ => out.push(Command::HoldRetention { successor: None }),
        }
    }

    fn resign(&mut self, why: &'static str, out: &mut Vec<Command>) {
        let (ending, refuses_writes) = match self.state {
            State::Reopening(_) => return,
            State::Promoting(_) => (Ending::AfterPromotion, false),
            State::Manual(_) => (Ending::Now, false),
            State::Joining(_) | State::Slave(_) | State::Master(_) | State::HandingOver(_) => (Ending::Now, true),
        };
        self.enter(State::Reopening(ending), out);
        out.push(Command::Resign { why, refuses_writes });
    }
}
