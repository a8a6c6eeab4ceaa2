//! The methods of [`Draft`] that add security, workloads and lasting faults to a cluster's layout.

use super::Draft;
use crate::faults::{Draw, Fault, Harm, OutageFault, kind, role};
use crate::plan::{Consumes, Filter, Flow, Script, Sends, Via, Work};
use crate::security::Security;
use crate::triggers::{Moment, Trigger};
use crate::workload::generated::Choice;
use crate::world::PAUSED;

/// In a plan with workloads (simulated applications), temporary faults begin within this many seconds.
const FAULTS_WITHIN_S: u64 = 8;
/// The longest duration of a temporary fault in a plan with workloads (simulated applications). It is long enough for
/// the election of a new master, and longer faults would only add idle time.
const FAULT_MS_MAX: u64 = 6_000;

impl Draft {
    /// Sets the level of access control and TLS that all servers enforce.
    pub fn security(&mut self, security: Security) -> &mut Draft {
        self.plan.security = security;
        self
    }

    /// Adds a workload. Call this before the faults are drawn, so that they also hit the workload's machines.
    pub fn work(&mut self, work: Work) -> &mut Draft {
        self.plan.workloads.push(work);
        self.own_clients.1 = FAULTS_WITHIN_S * 1_000_000;
        self.rest(FAULTS_WITHIN_S * 1_000)
    }

    /// Adds an application that sends to a separate topic and consumes it in a separate group. Its filter, and whether
    /// the topic is resized, are chosen at random.
    pub fn flow(&mut self, (sends, sends_via): (Sends, Via), (consumes, consumes_via): (Consumes, Via)) -> &mut Draft {
        let topic = format!("flow{}", self.plan.workloads.len());
        let mut random = self.random(&topic);
        let filter = *random.pick(&[Filter::All, Filter::All, Filter::Tag, Filter::Sql]);
        let resized = consumes.is_pop() && random.chance(300);
        self.work(Work::Flow(Flow { topic, sends, sends_via, consumes, consumes_via, filter, resized, messages: 24 }))
    }

    /// Adds the generated workload: a random sequence of operations, such as sends, commits and topic deletions, of the
    /// kinds that `rows` selects. The sequence is drawn only when the plan is finished, since it is then known which
    /// operations fit the plan.
    pub(crate) fn generated(&mut self, rows: Choice, has_spare: bool) -> &mut Draft {
        self.rows = Some(rows);
        let script = Script::without_steps(&mut self.random("script"), has_spare);
        self.work(Work::Generated(script))
    }

    /// Adds a random number of outages. Each hits a server that has just changed a file and not yet fsynced it, or that
    /// has a task paused at an injection point.
    pub(crate) fn outages_in_windows(&mut self, times: std::ops::RangeInclusive<u64>) -> &mut Draft {
        /// A lower bound on the duration of a simulated fsync.
        const SYNC_MIN_US: u64 = 20;
        let first = self.plan.faults.len();
        self.fault(times, "windows", kind("outage").expect("a kind of fault").draw);
        let mut random = self.random("windows");
        let save = Moment::Save(String::new());
        let moments = [Moment::LogWrite, Moment::OtherWrite, save, Moment::Removal, Moment::Mark(PAUSED.into())];
        for timed in &mut self.plan.faults[first..] {
            if let Fault::Outage(OutageFault::Outage { machine, .. }) = &mut timed.fault {
                role::HERE.clone_into(machine);
            }
            let event = random.pick(&moments).clone();
            let nth = random.between(1, 4) as u32;
            timed.after = Some(Trigger { event, on: None, nth, delay_us: random.below(SYNC_MIN_US), within_us: 0 });
        }
        self
    }

    /// Adds a random number of outages that all hit the same machine or role, spread over the whole period of faults.
    /// Only one machine of a run may lose fsynced data.
    pub(crate) fn outages_of_one(&mut self, times: std::ops::RangeInclusive<u64>) -> &mut Draft {
        let first = self.plan.faults.len();
        self.fault(times, "series", kind("outage").expect("a kind of fault").draw);
        let roster = self.plan.targets();
        let mut draw = Draw::new(self.random("series"), &roster);
        let victim = draw.member();
        for timed in &mut self.plan.faults[first..] {
            timed.at_us = draw.random.below(FAULTS_WITHIN_S * 1_000_000);
            if let Fault::Outage(OutageFault::Outage { machine, .. }) = &mut timed.fault {
                machine.clone_from(&victim);
            }
        }
        self
    }

    pub(super) fn draw_steps(&mut self) {
        let Some(rows) = self.rows else { return };
        let plan = self.plan.clone();
        let random = self.random("steps");
        if let Some(Work::Generated(script)) =
            self.plan.workloads.iter_mut().find(|it| matches!(it, Work::Generated(_)))
        {
            script.draw_steps(&plan, rows, random);
        }
    }

    /// Adds a fault that is injected once the others have healed, and lasts until all workloads have been checked.
    pub fn never_heals(&mut self, fault: Fault) -> &mut Draft {
        self.lasting(fault.for_good())
    }

    /// Gives the workloads the settings that they need, and removes the faults under which a broker's guarantees do not
    /// hold.
    pub(super) fn fit_workloads(&mut self) {
        if self.plan.workloads.is_empty() {
            return;
        }
        self.in_memory().set("recallMessageEnable", true).set("enablePropertyFilter", true);
        self.set("transactionTimeOut", 2_000).set("transactionCheckInterval", 3_000).set("transactionCheckMax", 1_000);
        self.set("cleanResourceInterval", 1_000);
        if self.plan.workloads.contains(&Work::Rules) {
            self.plan.settings.retain(|key, _| !key.starts_with("maxTransfer"));
        }
        if self.plan.workloads.iter().any(|work| matches!(work, Work::Retention | Work::Tier(_))) {
            let every_hour: Vec<String> = (0..24).map(|hour| hour.to_string()).collect();
            self.set("mappedFileSizeCommitLog", 16_384)
                .set("fileReservedTime", 1)
                .set("deleteWhen", every_hour.join(";"));
        }
        let has_failover = self.plan.failover.is_some();
        let is_sync_flush = self.plan.is_sync_flush();
        if has_failover {
            self.lan();
        }
        let is_encrypted = self.plan.security == Security::Tls;
        self.retain_faults(|fault| match (fault.kind().name, fault.harm()) {
            _ if has_failover && matches!(fault, Fault::Clock(fault) if fault.is_outvoted()) => true,
            // The protocol has no checksum, and the checkers of leases and timers rely on correct clocks.
            ("damage_frames", _) | (_, Harm::Time | Harm::Data) => false,
            (name, _) if name.ends_with("_requests") || name.ends_with("_responses") => !is_encrypted,
            // With automatic failover, drop the fault `clean_stop`. The fault `restart` also stops a broker cleanly,
            // and does not make the run wait for a minute.
            ("clean_stop", _) => !has_failover,
            (_, Harm::Group) => has_failover,
            (_, harm) => has_failover || is_sync_flush || !harm.takes_unsynced(),
        });
        let mut faults = self.plan.faults.iter().map(|timed| &timed.fault).chain(&self.plan.lasting);
        if faults.any(|fault| fault.kind().name.contains("names")) {
            self.named();
        }
        self.each_fault(|timed| {
            if !matches!(timed.fault, Fault::Bucket(_)) {
                timed.fault = timed.fault.shortened(FAULT_MS_MAX);
            }
            timed.after.iter_mut().for_each(|trigger| trigger.within_us = 0);
        });
    }
}
