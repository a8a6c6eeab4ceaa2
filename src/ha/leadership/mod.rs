//! Decides a broker's role: whom a slave follows, when it becomes the master, and when a master is fenced.
//!
//! [`Leadership`] takes [`Event`]s and gives [`Command`]s. It is the only code that changes the [`Role`] that sessions read.
//! [`promotion`] and [`startup`] judge what the other brokers of the name have said.

pub(crate) mod promotion;
pub(crate) mod startup;
#[cfg(test)]
mod tests;

use crate::broker::role::{Progress, Promotion, Role, Step};
use crate::env::Millis;
use crate::nameserver::Master;

/// How long a slave avoids a master that another slave is to replace, in ms. If that promotion fails, it follows again.
const EXCLUDE_MS: i64 = 60_000;
/// How often an avoided master is asked at most whether it was promoted anew, in ms.
const PROBE_EXCLUDED_EVERY_MS: i64 = 500;

/// What one NameServer last said.
#[derive(Clone, Debug)]
pub(crate) struct NameServerView {
    /// The master that it named to this slave.
    pub master: Option<Master>,
    /// It has not responded since.
    pub failing: bool,
}

/// What happened.
#[derive(Debug)]
pub(crate) enum Event {
    /// A registration has ended, whether or not it succeeded. These are all NameServers.
    Registered(Vec<NameServerView>),
    /// A NameServer accepted this broker's role in a registration that began at this time.
    RoleAccepted { since: Millis },
    /// The pause of [`Command::LookForMasterLater`] is over.
    MasterLookupDue,
    /// Another slave is being promoted to replace the master of this state version.
    LeaveRequested { state_version: i64 },
    /// The avoided broker says that it is the master, with this state version.
    ExcludedIsMaster { master: Master, state_version: i64 },
    /// A NameServer or another member reports that the broker at `by` was promoted.
    Superseded { by: String },
    /// The broker at `by` says that it was promoted. These are its state version and this broker's.
    SupersedeRequested { by: String, theirs: i64, ours: i64 },
    /// This master has less of the log than a slave has confirmed.
    LogLost,
    /// An operator wants this broker to be the master, perhaps although a master is registered or other slaves raise doubts.
    PromotionRequested { despite_master: bool, despite_others: bool },
    /// The controllers have committed this start, as the member of this id.
    Admitted { id: u64 },
    /// The controllers have elected another member, or the run ends for another reason.
    Deposed,
    /// The step of the last [`Command::RunStep`] has ended.
    StepDone(Result<(), String>),
}

/// What is to be done, in order and before the next event.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Command {
    /// Copy this master's log and tables. `replaced`: it is not the master that this slave was set up for.
    Follow { master: Master, replaced: bool },
    /// Stop copying the log, and register to learn of the next master.
    Leave { master: Option<Master> },
    /// Whether any NameServer names a master has changed.
    MasterRegistered(bool),
    /// Report [`Event::MasterLookupDue`] after a pause: the master may be about to come.
    LookForMasterLater,
    /// Register now, which names the master.
    LookForMaster,
    /// Ask this broker for its role, and report [`Event::ExcludedIsMaster`] if it is the master.
    ProbeExcluded(Master),
    /// No other master was registered at this time.
    RenewLease { since: Millis },
    /// This master was fenced because of the broker at `by`. Remove the record of its own promotion.
    StepDown { by: String },
    /// Run a slow step of the promotion, and report [`Event::StepDone`].
    RunStep { step: Step, despite_others: bool, old_master: Option<String> },
    /// The role says master now. Start what only a master does, register, and go on fencing the old master.
    Lead { old_master: Option<String> },
    /// The promotion has failed, and the log follows a master again.
    ResumeFollowing,
    /// Respond to the request for a promotion with this error.
    RefusePromotion(String),
}

/// The role of one broker.
pub(crate) struct Leadership {
    role: Role,
    /// The master that this slave was last told to follow, unless it has left it.
    followed: Option<Master>,
    /// `false` once copying has stopped, until the next [`Command::Follow`].
    is_following: bool,
    excluded: Option<ExcludedMaster>,
    nameservers: Vec<NameServerView>,
    /// The promotion under way, and whether it goes on despite doubts.
    promotion: Option<(Promotion, bool)>,
    /// A [`Event::MasterLookupDue`] is coming.
    lookup_armed: bool,
    probe_excluded_at: Millis,
    /// The controllers name the master, not the NameServers.
    is_member: bool,
}

/// The master that this slave has left.
struct ExcludedMaster {
    master: Master,
    until: Millis,
    state_version: i64,
}

impl Leadership {
    /// Takes over a role as the broker's start has set it.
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

    /// `now` is monotonic time.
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
                    Err(error) => out.push(Command::RefusePromotion(error.to_string())),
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

    /// A slave keeps its master as long as one NameServer names it, and also while none names another.
    fn follow(&mut self, now: Millis, out: &mut Vec<Command>) {
        if self.role.takes_writes() || self.promotion.is_some() {
            return;
        }
        // What a failing NameServer said last counts only if all are failing.
        let all_fail = self.nameservers.iter().all(|nameserver| nameserver.failing);
        let heard = self.nameservers.iter().filter(|nameserver| all_fail || !nameserver.failing);
        let mut named: Vec<&Master> = heard.filter_map(|nameserver| nameserver.master.as_ref()).collect();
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

    /// The avoided master may have come back as a slave and been promoted again. NameServers name only addresses, so the broker
    /// is asked for its state version.
    fn probe_excluded(&mut self, now: Millis, out: &mut Vec<Command>) {
        let is_named = |master: &&Master| self.nameservers.iter().any(|it| it.master.as_ref() == Some(*master));
        if let Some(master) = self.excluded(now).filter(is_named).filter(|_| now >= self.probe_excluded_at).cloned() {
            self.probe_excluded_at = now.plus(PROBE_EXCLUDED_EVERY_MS);
            out.push(Command::ProbeExcluded(master));
        }
    }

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

    /// What a superseded master still took would be on it alone.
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
            // The last two steps do not wait, so no send comes between the new role and what a master needs.
            Progress::Next(Step::TakeWrites | Step::Register) | Progress::Finished => {
                out.push(Command::Lead { old_master: self.old_master() });
            }
            Progress::Next(_) => self.run_step(promotion, despite_others, out),
            Progress::GivenUp { step, why } => {
                out.push(Command::ResumeFollowing);
                self.follow_again(now, out);
                out.push(Command::RefusePromotion(format!("{step:?} failed, this broker is a slave as before: {why}")));
            }
        }
    }

    fn old_master(&self) -> Option<String> {
        self.last_master().map(|master| master.address.clone())
    }
}
