//! Decides a broker's role: which master a slave follows, when it is promoted, and when a master is fenced.
//!
//! [`Leadership`] turns [`Event`]s into [`Command`]s, which the `Broker` actor executes. It is the only code that
//! changes the [`Role`] that sessions read. [`promotion`] decides whether a promotion is safe, and [`startup`] whether
//! a restarted master may serve.
//!
//! Masters are ranked by *state version*, RocketMQ's `stateVersion` of the topic table, which each promotion raises.

pub(crate) mod promotion;
pub(crate) mod startup;
#[cfg(test)]
mod tests;

use crate::broker::role::{Progress, Promotion, Role, Step};
use crate::env::Millis;
use crate::nameserver::Master;
use crate::proto::remoting::Reason;

/// How long a slave refuses to follow the old master after leaving it for another slave's promotion. If that promotion
/// fails, it follows the old master again afterwards.
const EXCLUDE_MS: i64 = 60_000;
/// The minimum interval at which a slave asks the old master, which it has left for another slave's promotion, whether
/// it has become the master again.
const PROBE_EXCLUDED_EVERY_MS: i64 = 500;

/// The result of the latest registrations with one NameServer.
#[derive(Clone, Debug)]
pub(crate) struct NameServerView {
    /// The master that the NameServer named in its last response to this slave.
    pub master: Option<Master>,
    /// Whether the last registration failed, so that `master` may be stale.
    pub failing: bool,
}

/// The inputs of [`Leadership`]: events that may change the broker's role.
#[derive(Debug)]
pub(crate) enum Event {
    /// A registration with a NameServer has succeeded or failed. Carries the current view of every NameServer.
    Registered(Vec<NameServerView>),
    /// A NameServer accepted this broker's registration as master or slave. The request began at `since`.
    RoleAccepted { since: Millis },
    /// The pause of [`Command::LookForMasterLater`] is over.
    MasterLookupDue,
    /// LEAVE_MASTER: another slave is being promoted to replace the master with this state version.
    LeaveRequested { state_version: i64 },
    /// The response to [`Command::ProbeExcluded`]: the old master that this slave has left is a master now, with this
    /// state version.
    ExcludedIsMaster { master: Master, state_version: i64 },
    /// A NameServer or another broker knows of a newer master. `by` is that master's address, or the reporting
    /// broker's.
    Superseded { by: String },
    /// SUPERSEDE: the broker at `by` was promoted. This one steps down if the state version `theirs` exceeds `ours`.
    SupersedeRequested { by: String, theirs: i64, ours: i64 },
    /// This master has less of the log than a slave has confirmed.
    LogLost,
    /// An operator or an election makes this broker the master. `despite_master` overrides a master that is still
    /// registered, and `despite_others` every [`promotion::Doubt`].
    PromotionRequested { despite_master: bool, despite_others: bool },
    /// Under automatic failover: the controllers have admitted this broker to its replica group, as member `id`.
    Admitted { id: u64 },
    /// Under automatic failover: this broker gives up its role, for example because the controllers have elected
    /// another member.
    Deposed,
    /// The step of the last [`Command::RunStep`] has ended.
    StepDone(Result<(), String>),
}

/// The outputs of [`Leadership`]. The `Broker` actor executes them in order, before the next event.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Command {
    /// Replicate this master's log and tables. `replaced`: it succeeds another master, which this slave has left.
    Follow { master: Master, replaced: bool },
    /// Stop copying the log, and register to learn of the next master.
    Leave { master: Option<Master> },
    /// Log that the NameServers have begun (`true`) or ceased (`false`) to name a master.
    MasterRegistered(bool),
    /// Report [`Event::MasterLookupDue`] after a pause, because a master may register soon.
    LookForMasterLater,
    /// Register with the NameServers now. Their responses name the master.
    LookForMaster,
    /// Ask the old master, which this slave has left for another slave's promotion, for its role. Report
    /// [`Event::ExcludedIsMaster`] if it is a master.
    ProbeExcluded(Master),
    /// Record that a NameServer knew of no newer master at `since`. Granting queue locks may depend on that.
    RenewLease { since: Millis },
    /// This master was fenced because of the broker at `by`. Delete the saved master role from its own earlier
    /// promotion, so that a restart does not restore it.
    StepDown { by: String },
    /// Run a slow step of the promotion, and report [`Event::StepDone`].
    RunStep { step: Step, despite_others: bool, old_master: Option<String> },
    /// The promotion has succeeded. Start a master's work, register, and keep fencing the old master.
    Lead { old_master: Option<String> },
    /// The promotion has failed. Put the log writer back into slave mode.
    ResumeFollowing,
    /// Respond to the request for a promotion with this error.
    RefusePromotion(NotPromoted),
}

/// Why a slave has not become the master.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NotPromoted {
    /// The broker's role or state allows no promotion.
    #[error("{0}")]
    Refused(String),
    #[error("{step:?} failed, this broker is a slave as before: {why}")]
    StepFailed { step: Step, why: String },
}

impl NotPromoted {
    pub(crate) fn reason(&self) -> Option<Reason> {
        matches!(self, NotPromoted::StepFailed { step: Step::AskOthers, .. }).then_some(Reason::UnsafePromotion)
    }
}

/// The state machine that decides one broker's role.
pub(crate) struct Leadership {
    role: Role,
    /// The master of the last [`Command::Follow`], unless this slave has left it since.
    followed: Option<Master>,
    /// `false` once copying has stopped, until the next [`Command::Follow`].
    is_following: bool,
    excluded: Option<ExcludedMaster>,
    nameservers: Vec<NameServerView>,
    /// The promotion in progress, with the `despite_others` of its request.
    promotion: Option<(Promotion, bool)>,
    /// Whether an [`Event::MasterLookupDue`] is scheduled.
    lookup_armed: bool,
    probe_excluded_at: Millis,
    /// Whether the broker runs with automatic failover. The controllers then name its master, not the NameServers.
    is_member: bool,
}

/// The master that this slave has left for another slave's promotion, and will not follow before `until`.
struct ExcludedMaster {
    master: Master,
    until: Millis,
    state_version: i64,
}

impl Leadership {
    /// Creates the state machine for a broker that starts in `role`.
    pub(crate) fn new(role: Role) -> Leadership {
        Leadership {
            role,
            followed: None,
            is_following: false,
            excluded: None,
            nameservers: Vec::new(),
            promotion: None,
            lookup_armed: false,
            probe_excluded_at: Millis(i64::MIN),
            is_member: false,
        }
    }

    pub(crate) fn for_member(self, is_member: bool) -> Leadership {
        Leadership { is_member, ..self }
    }

    /// Handles an event, and appends the resulting commands to `out`. `now` is monotonic time.
    pub(crate) fn on(&mut self, event: Event, now: Millis, out: &mut Vec<Command>) {
        match event {
            Event::Registered(nameservers) => {
                self.nameservers = nameservers;
                self.follow(now, out);
                self.probe_excluded(now, out);
                self.arm_lookup(out);
            }
            Event::RoleAccepted { since } => out.push(Command::RenewLease { since }),
            Event::MasterLookupDue => {
                self.lookup_armed = false;
                out.push(Command::LookForMaster);
            }
            Event::LeaveRequested { state_version } => self.leave(state_version, now, out),
            Event::ExcludedIsMaster { master, state_version } => {
                let is_newer = |left: &&mut ExcludedMaster| left.master == master && state_version > left.state_version;
                if let Some(excluded) = self.excluded.as_mut().filter(is_newer) {
                    excluded.until = Millis(i64::MIN);
                    self.follow_again(now, out);
                }
            }
            Event::Superseded { by } => self.step_down(by, out),
            Event::SupersedeRequested { by, theirs, ours } => {
                if theirs > ours {
                    self.step_down(by, out);
                }
            }
            Event::Admitted { id } => self.role.set_slave_id(id),
            Event::LogLost | Event::Deposed => {
                self.role.fence();
            }
            Event::PromotionRequested { despite_master, despite_others } => {
                match Promotion::begin(&self.role, despite_master) {
                    Ok(promotion) => self.run_step(promotion, despite_others, out),
                    Err(error) => out.push(Command::RefusePromotion(NotPromoted::Refused(error.to_string()))),
                }
            }
            Event::StepDone(result) => self.on_step_done(result, now, out),
        }
    }

    /// The master that this slave follows, or has left.
    pub(crate) fn last_master(&self) -> Option<&Master> {
        self.followed.as_ref().or(self.excluded.as_ref().map(|excluded| &excluded.master))
    }

    /// The master that is not to be followed at present, even if NameServers still name it.
    pub(crate) fn excluded(&self, now: Millis) -> Option<&Master> {
        self.excluded.as_ref().filter(|excluded| now < excluded.until).map(|excluded| &excluded.master)
    }

    /// Chooses the master to follow. A slave keeps its master while any NameServer names it, or none names another.
    fn follow(&mut self, now: Millis, out: &mut Vec<Command>) {
        if self.role.takes_writes() || self.promotion.is_some() {
            return;
        }
        // The stale view of a failing NameServer is used only if all NameServers are failing.
        let all_fail = self.nameservers.iter().all(|nameserver| nameserver.failing);
        let usable = self.nameservers.iter().filter(|nameserver| all_fail || !nameserver.failing);
        let mut named: Vec<&Master> = usable.filter_map(|nameserver| nameserver.master.as_ref()).collect();
        if self.role.set_master_registered(!named.is_empty()) {
            out.push(Command::MasterRegistered(!named.is_empty()));
        }
        named.retain(|master| !self.is_member && Some(*master) != self.excluded(now));
        if self.is_following && named.iter().any(|master| Some(*master) == self.followed.as_ref()) {
            return;
        }
        let Some(master) = named.first().map(|master| (*master).clone()) else { return };
        let replaced = self.excluded.as_ref().is_some_and(|left| left.master.address != master.address);
        self.followed = Some(master.clone());
        self.is_following = true;
        out.push(Command::Follow { master, replaced });
    }

    fn follow_again(&mut self, now: Millis, out: &mut Vec<Command>) {
        self.is_following = false;
        self.follow(now, out);
    }

    /// Asks the old master, which this slave has left for another slave's promotion, for its role while a NameServer
    /// names it as the master. It may have come back as a slave and been promoted again. NameServers give only
    /// addresses, so the broker itself is asked for its state version.
    fn probe_excluded(&mut self, now: Millis, out: &mut Vec<Command>) {
        let is_named = |master: &&Master| self.nameservers.iter().any(|it| it.master.as_ref() == Some(*master));
        if let Some(master) = self.excluded(now).filter(is_named).filter(|_| now >= self.probe_excluded_at).cloned() {
            self.probe_excluded_at = now.plus(PROBE_EXCLUDED_EVERY_MS);
            out.push(Command::ProbeExcluded(master));
        }
    }

    /// Schedules the next master lookup of a slave that has no master.
    fn arm_lookup(&mut self, out: &mut Vec<Command>) {
        let has_master = self.is_following && self.role.master_is_registered();
        let is_alone = self.role.is_slave() && !self.role.is_fenced() && !has_master && !self.is_member;
        if is_alone && !std::mem::replace(&mut self.lookup_armed, true) {
            out.push(Command::LookForMasterLater);
        }
    }

    fn leave(&mut self, state_version: i64, now: Millis, out: &mut Vec<Command>) {
        if self.role.takes_writes() || self.is_member {
            return;
        }
        let master = self.followed.take();
        if let Some(master) = master.clone() {
            self.excluded = Some(ExcludedMaster { master, until: now.plus(EXCLUDE_MS), state_version });
        }
        self.is_following = false;
        out.push(Command::Leave { master });
    }

    /// Fences a master that was replaced. Any message that it still accepted would exist on this broker alone.
    fn step_down(&mut self, by: String, out: &mut Vec<Command>) {
        if self.role.fence() && !self.is_member {
            out.push(Command::StepDown { by });
        }
    }

    fn run_step(&mut self, promotion: Promotion, despite_others: bool, out: &mut Vec<Command>) {
        crate::sometimes!("a promotion takes a step");
        out.push(Command::RunStep { step: promotion.step(), despite_others, old_master: self.old_master() });
        self.promotion = Some((promotion, despite_others));
    }

    fn on_step_done(&mut self, result: Result<(), String>, now: Millis, out: &mut Vec<Command>) {
        let Some((mut promotion, despite_others)) = self.promotion.take() else { return };
        match promotion.done(result) {
            // The last two steps wait for no I/O, so one command does both. No send then finds a master that is only
            // half set up.
            Progress::Next(Step::TakeWrites | Step::Register) | Progress::Finished => {
                out.push(Command::Lead { old_master: self.old_master() });
            }
            Progress::Next(_) => self.run_step(promotion, despite_others, out),
            Progress::GivenUp { step, why } => {
                out.push(Command::ResumeFollowing);
                self.follow_again(now, out);
                out.push(Command::RefusePromotion(NotPromoted::StepFailed { step, why }));
            }
        }
    }

    fn old_master(&self) -> Option<String> {
        self.last_master().map(|master| master.address.clone())
    }
}
