//! A broker's role in its replica group: master, slave or fenced.
//!
//! A [`Role`] is a few atomics behind one handle, so sessions read it for every send and pull without a lock. Work that
//! only a master may do (storing sends, delivering delayed messages, resetting offsets) checks it each time, so a
//! change takes effect at once.
//!
//! A slave becomes the master in [`Step`]s, one after the other:
//!
//! ```text
//! slave ─▶ StopFollowing ─▶ AskOthers ─▶ StopCopying ─▶ LowerOffsets ─▶ BeginEpoch ─▶ LoadTransactions ─▶ SaveRole
//!   ▲            └──────────────┴─────────────┴──────────────┴─────────────┴────────────────┴───────────────┤
//!   └──────────── a step that fails: it follows again                                                       ▼
//!                                                             master ◀─ Register ◀─ TakeWrites ◀─ Supersede ┘
//! ```
//!
//! Until `TakeWrites`, sends are refused with a code that makes clients retry. A [`Promotion`] only says which
//! step is next. `ha::leadership` drives it, and nothing else changes a [`Role`].

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The id of a master within its broker name; slaves have larger ids.
pub const MASTER_ID: u64 = 0;

/// A broker's role. Clones are cheap and share one state.
#[derive(Clone, Debug)]
pub struct Role(Arc<Published>);

#[derive(Debug)]
struct Published {
    takes_writes: AtomicBool,
    broker_id: AtomicU64,
    master_registered: AtomicBool,
    changing: AtomicBool,
}

impl Role {
    /// The role of a master, which accepts writes from the start.
    pub fn master() -> Role {
        Role::new(MASTER_ID, true)
    }

    /// The role of a slave that knows of no master yet.
    pub fn slave(broker_id: u64) -> Role {
        Role::new(broker_id, false)
    }

    fn new(broker_id: u64, takes_writes: bool) -> Role {
        Role(Arc::new(Published {
            takes_writes: AtomicBool::new(takes_writes),
            broker_id: AtomicU64::new(broker_id),
            master_registered: AtomicBool::new(false),
            changing: AtomicBool::new(false),
        }))
    }

    /// Whether this broker accepts messages and runs the background jobs that store some. Only a master does.
    #[inline]
    pub fn takes_writes(&self) -> bool {
        self.0.takes_writes.load(Ordering::Acquire)
    }

    /// Whether this broker refuses writes. A broker that is being promoted is a slave until it accepts them.
    #[inline]
    pub fn is_slave(&self) -> bool {
        !self.takes_writes()
    }

    /// The broker id: 0 for a master, above 0 for a slave.
    pub fn broker_id(&self) -> u64 {
        self.0.broker_id.load(Ordering::Acquire)
    }

    /// Whether a NameServer lists a master for this broker name. If so, a slave sends clients there.
    #[inline]
    pub fn master_is_registered(&self) -> bool {
        self.0.master_registered.load(Ordering::Acquire)
    }

    /// Records whether the NameServers list a master. Returns `true` if the value changed.
    pub fn set_master_registered(&self, registered: bool) -> bool {
        self.0.master_registered.swap(registered, Ordering::AcqRel) != registered
    }

    /// Whether a role change is in progress. Replication from a master must not be started meanwhile.
    pub fn is_changing(&self) -> bool {
        self.0.changing.load(Ordering::Acquire)
    }

    /// Stops accepting writes, because another broker has become the master of this broker name: further messages would
    /// exist only here. Returns `true` if this broker accepted writes until now.
    pub fn fence(&self) -> bool {
        self.0.takes_writes.swap(false, Ordering::AcqRel)
    }

    /// Whether this broker has the master's id but refuses writes; see [`Role::fence`].
    pub fn is_fenced(&self) -> bool {
        self.is_slave() && self.broker_id() == MASTER_ID
    }

    /// Sets a slave's broker id. Under automatic failover, the controllers assign it.
    pub(crate) fn set_slave_id(&self, id: u64) {
        self.0.broker_id.store(id, Ordering::Release);
    }

    /// Makes this broker the master.
    fn take_writes(&self) {
        self.0.broker_id.store(MASTER_ID, Ordering::Release);
        self.0.master_registered.store(false, Ordering::Release);
        self.0.takes_writes.store(true, Ordering::Release);
    }
}

/// A step in the promotion of a slave to master.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Stop replicating the old master's log.
    StopFollowing,
    /// Make the other slaves disconnect from the old master too. It may only be hanging, and with one slave left it
    /// could go on acknowledging sends. The step fails if another slave has a newer log, or one that might have
    /// is unreachable.
    AskOthers,
    /// Stop copying the old master's metadata tables. This broker now owns the log, so every record in it counts as
    /// confirmed. This cannot come before `AskOthers`: if that step fails, this broker must still be able to follow
    /// another slave that is promoted instead.
    StopCopying,
    /// Lower consumer offsets that are above the end of their queue. The messages in between were lost with the old
    /// master, and new ones will reuse their offsets.
    LowerOffsets,
    /// Begin a new epoch at the log's end, so that the other brokers of the replica group can find where their logs
    /// diverge from this one.
    BeginEpoch,
    /// Load the open transactions. This must precede any append: a committed message whose op record (which marks its
    /// transaction as ended) was lost is recognized only while it is the log's last record.
    LoadTransactions,
    /// Persist the master role, so that it survives a restart.
    SaveRole,
    /// Notify the old master that it has been replaced. If it hangs or is unreachable, it is notified later.
    Supersede,
    /// Accept sends, and deliver delayed messages. [`Promotion::done`] has already published the role when it returns
    /// this step.
    TakeWrites,
    /// Register with the NameServers as the master.
    Register,
}

/// Why a broker is not promoted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PromoteError {
    /// The broker is already the master.
    #[error("this broker is the master")]
    IsMaster,
    /// Another role change is in progress.
    #[error("this broker is being promoted already")]
    UnderWay,
    /// A master is still registered. Two masters would both accept messages, and some would be lost.
    #[error("the NameServers name a master: stop it first")]
    MasterIsThere,
}

/// A promotion in progress. Dropping it allows another one to begin.
#[derive(Debug)]
pub struct Promotion {
    role: Role,
    step: Step,
}

/// The state of a promotion after a step.
#[derive(Debug, PartialEq, Eq)]
pub enum Progress {
    /// The promotion continues with this step.
    Next(Step),
    /// The promotion is complete: the broker is the master.
    Finished,
    /// The promotion has failed, and the broker is still a slave. The caller must resume replication from its master.
    GivenUp {
        /// The step that failed.
        step: Step,
        why: String,
    },
}

impl Promotion {
    /// Begins a promotion at [`Step::StopFollowing`]. With `despite_master`, it proceeds even if the NameServers list a
    /// master.
    ///
    /// # Errors
    /// If the broker is already the master or being promoted, or another master is registered.
    pub fn begin(role: &Role, despite_master: bool) -> Result<Promotion, PromoteError> {
        if role.takes_writes() {
            return Err(PromoteError::IsMaster);
        }
        if role.master_is_registered() && !despite_master {
            return Err(PromoteError::MasterIsThere);
        }
        if role.0.changing.swap(true, Ordering::AcqRel) {
            return Err(PromoteError::UnderWay);
        }
        Ok(Promotion { role: role.clone(), step: Step::StopFollowing })
    }

    /// The step to carry out.
    pub fn step(&self) -> Step {
        self.step
    }

    /// Reports the current step's result, and moves on. A failure abandons the promotion only while the broker refuses
    /// writes. Later failures are ignored: the periodic jobs repeat that work anyway.
    pub fn done(&mut self, result: Result<(), String>) -> Progress {
        let next = match self.step {
            Step::StopFollowing => Step::AskOthers,
            Step::AskOthers => Step::StopCopying,
            Step::StopCopying => Step::LowerOffsets,
            Step::LowerOffsets => Step::BeginEpoch,
            Step::BeginEpoch => Step::LoadTransactions,
            Step::LoadTransactions => Step::SaveRole,
            Step::SaveRole => Step::Supersede,
            Step::Supersede => Step::TakeWrites,
            Step::TakeWrites => Step::Register,
            Step::Register => return Progress::Finished,
        };
        match result {
            Err(why) if !self.role.takes_writes() => return Progress::GivenUp { step: self.step, why },
            _ => {}
        }
        if next == Step::TakeWrites {
            self.role.take_writes();
        }
        self.step = next;
        Progress::Next(next)
    }
}

impl Drop for Promotion {
    fn drop(&mut self) {
        self.role.0.changing.store(false, Ordering::Release);
    }
}

impl Default for Role {
    fn default() -> Role {
        Role::master()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression test: messages that came while a node changed its role were lost.
    #[test]
    fn nothing_is_taken_before_all_is_ready() {
        let role = Role::slave(2);
        let mut promotion = Promotion::begin(&role, false).unwrap();
        let mut steps = vec![promotion.step()];
        while let Progress::Next(step) = promotion.done(Ok(())) {
            assert_eq!(role.takes_writes(), matches!(step, Step::TakeWrites | Step::Register), "{step:?}");
            steps.push(step);
        }
        assert_eq!(steps.len(), 10);
        drop(promotion);
        assert_eq!((role.broker_id(), role.is_changing()), (MASTER_ID, false));
        assert_eq!(Promotion::begin(&role, true).unwrap_err(), PromoteError::IsMaster);
    }

    #[test]
    fn a_promotion_that_fails_leaves_a_slave() {
        let role = Role::slave(2);
        for fails_at in 0..7 {
            let mut promotion = Promotion::begin(&role, false).unwrap();
            assert_eq!(Promotion::begin(&role, false).unwrap_err(), PromoteError::UnderWay);
            (0..fails_at).for_each(|_| drop(promotion.done(Ok(()))));
            let step = promotion.step();
            assert_eq!(promotion.done(Err("no".into())), Progress::GivenUp { step, why: "no".into() });
            assert!(role.is_slave() && role.broker_id() == 2);
        }
        role.set_master_registered(true);
        assert_eq!(Promotion::begin(&role, false).unwrap_err(), PromoteError::MasterIsThere);
        assert!(Promotion::begin(&role, true).is_ok());
    }
}
