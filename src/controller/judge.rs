//! Turns brokers' heartbeats and requests, and operators' orders, into changes that the leading controller proposes to
//! Raft.

use std::collections::{BTreeMap, BTreeSet};

use super::adoption::{Adoption, OTHER_HISTORY, has_history_of};
use super::contacts::{Contact, Contacts};
use super::election::Ballot;
use super::groups::{Change, Groups, Refusal, Step, admit, because};
use super::recovery::{self, BEFORE_RECOVERY};
use super::spread::Load;
use super::standbys::Standbys;
use super::twins::{Rival, Twins};
use crate::env::{Canaries, Canary, Millis};
use crate::maps::CollectMap;
use crate::proto::controller::{
    Application, Group, GroupReport, Heartbeat, HeartbeatAnswer, MasterRequest, Order, Wish,
};
use crate::proto::marks::SHARED_PENDING_CHANGES_MAX;
use crate::proto::remoting::Reason;
use crate::proto::standby::StandbyLag;

/// How often [`Judge::on_tick`] is to be called, in ms.
pub(crate) const TICK_MS: u64 = 125;
/// A live master that cannot confirm writes is replaced no sooner than this after its election, in ms.
const STUCK_ELECTION_EVERY_MS: u64 = 10_000;
/// How long heartbeat responses repeat a request that the master hand over its role, in ms.
const HAND_OVER_REQUEST_MS: i64 = 3_000;
/// A starting broker that conflicts with a live one is refused only after this many heartbeat timeouts, because the
/// other broker may just have died.
const CONFLICT_TIMEOUTS: u64 = 3;

/// A master is moved for load balancing only after all members of its group have been alive and in sync for this long,
/// in ms.
const WHOLE_BEFORE_MOVE_MS: u64 = 30_000;

/// Tracks the brokers' heartbeats, and decides which changes the Raft leader proposes.
///
/// Every controller keeps a `Judge` up to date, so that a new leader already knows which brokers are alive. Times are
/// monotonic.
pub(crate) struct Judge {
    timeout_ms: u64,
    canaries: Canaries,
    contacts: Contacts,
    twins: Twins,
    pub(crate) standbys: Standbys,
    /// Since when this process has run without a pause.
    awake_since: Millis,
    ticked: Millis,
    watches: BTreeMap<String, Watch>,
    /// Whether credentials for requests between servers are configured. Brokers need them to copy ACL users from each
    /// other.
    has_inner_credentials: bool,
    /// The setting `spreadMasters`: whether to balance the masters across hosts.
    spreads_masters: bool,
    /// The last election that was proposed for each group: the group's version then, and the member.
    proposed: BTreeMap<String, (u64, u64)>,
    /// The broker names that this recovered node has still to found or to retire. No other broker may form their groups.
    reserved: BTreeSet<String>,
}

/// The timers and flags that a controller keeps in memory for one replica group. Raft does not replicate them.
struct Watch {
    epoch: i32,
    epoch_since: Millis,
    /// Whether the master of this epoch last reported that its promotion was still in progress.
    promoting: bool,
    /// The number of consecutive promotions that a new election interrupted. Each one doubles the time allowed for the
    /// next promotion.
    interrupted_promotions: u32,
    /// The member to which the master should hand over, and until when heartbeat responses request that.
    hand_over: Option<(u64, Millis)>,
    /// Since when, in this epoch, the group has had a serving master and all members alive and in sync.
    whole_since: Option<Millis>,
}

/// What the controller must do to carry out an operator's [`Order`].
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Ordered {
    /// Propose this change, and respond with its outcome.
    Propose(Change),
    /// Propose this change, then evaluate the order again once the members have acted on the change (a second is
    /// enough).
    First(Change),
    /// Respond at once to the master's long-polling heartbeat, which asks it to hand over. Respond to the order once
    /// the group's epoch is above `epoch`. If that takes more than a few seconds, the hand-over has failed.
    Await { epoch: i32 },
}

impl Judge {
    /// `timeout_ms` is `controllerHeartBeatTimeoutMills`.
    pub(crate) fn new(timeout_ms: u64, canaries: Canaries, now: Millis) -> Judge {
        let contacts = Contacts::new(timeout_ms);
        let watches = BTreeMap::new();
        let proposed = BTreeMap::new();
        Judge {
            timeout_ms,
            canaries,
            contacts,
            twins: Twins::default(),
            standbys: Standbys::new(now),
            awake_since: now,
            ticked: now,
            watches,
            has_inner_credentials: false,
            spreads_masters: true,
            proposed,
            reserved: BTreeSet::new(),
        }
    }

    pub(crate) fn with_reserved(self, reserved: BTreeSet<String>) -> Judge {
        Judge { reserved, ..self }
    }

    /// Applies two settings of the NameServer that hosts this controller.
    pub(crate) fn with_settings(self, spreads_masters: bool, has_inner_credentials: bool) -> Judge {
        Judge { spreads_masters, has_inner_credentials, ..self }
    }

    /// Records a heartbeat that arrived over `connection`.
    ///
    /// # Errors
    /// Returns the remark for the error response if the heartbeat is invalid, or too many brokers are known.
    pub(crate) fn on_heartbeat(&mut self, connection: u64, heartbeat: &Heartbeat, now: Millis) -> Result<(), String> {
        self.contacts.on_heartbeat(connection, heartbeat, now)
    }

    pub(crate) fn on_closed(&mut self, connection: u64) {
        self.contacts.on_closed(connection);
    }

    /// Expires old heartbeats and updates each group's timers. Every controller calls this every [`TICK_MS`].
    pub(crate) fn on_tick(&mut self, groups: &Groups, now: Millis) {
        if self.has_paused(now) {
            self.awake_since = now;
        }
        self.ticked = now;
        self.contacts.sweep(now);
        self.reserved.retain(|name| groups.get(name).is_none());
        self.note_twins(groups, now);
        for (name, group) in groups.iter() {
            self.update_watch(name, group, now);
        }
    }

    fn update_watch(&mut self, name: &str, group: &Group, now: Millis) {
        let ballot = self.ballot(name, group, now);
        let promoting = ballot.master_is_promoting();
        let is_whole = ballot.is_whole();
        let new = |interrupted_promotions| Watch {
            epoch: group.epoch,
            epoch_since: now,
            promoting,
            interrupted_promotions,
            hand_over: None,
            whole_since: None,
        };
        match self.watches.get_mut(name) {
            Some(watch) if watch.epoch == group.epoch => {
                watch.promoting = promoting;
                watch.whole_since = watch.whole_since.or(Some(now)).filter(|_| is_whole);
            }
            Some(watch) => *watch = new(if watch.promoting { watch.interrupted_promotions + 1 } else { 0 }),
            None => drop(self.watches.insert(name.to_owned(), new(0))),
        }
    }

    fn note_twins(&mut self, groups: &Groups, now: Millis) {
        self.twins.sweep(now);
        for (name, group) in groups.all_managed() {
            let is_applying = |it: &&Contact| group.members.values().all(|member| member.start != it.heartbeat.start);
            for Contact { heartbeat, since, .. } in self.contacts.living_of(name, now).filter(is_applying) {
                // A time-out before its refusal, after which it exits.
                let has_lasted = now.since(*since) >= (CONFLICT_TIMEOUTS - 1) * self.timeout_ms;
                self.twins.note(
                    heartbeat,
                    Rival::of(heartbeat, group, &self.contacts, now).filter(|_| has_lasted),
                    now,
                );
            }
        }
    }

    /// Asks one master to hand over its role, because an operator wants no masters on its host or the host has too
    /// many. Returns the broker name and the successor's id. The Raft leader calls this after a tick.
    ///
    /// The next master is asked only after the election, or some time after the request has expired.
    pub(crate) fn move_master(&mut self, groups: &Groups, now: Millis) -> Option<(String, u64)> {
        // A master acts on a hand-over request once, and accepts the next only after a heartbeat response without one.
        // So leave a gap between requests.
        let is_waiting =
            |watch: &Watch| watch.hand_over.is_some_and(|(_, until)| now < until.plus(HAND_OVER_REQUEST_MS));
        if !self.has_run_for_a_timeout(now) || self.watches.values().any(is_waiting) {
            return None;
        }
        let load = self.load(groups);
        let (name, id) = groups.all_managed().find_map(|(name, group)| {
            let ballot = self.ballot(name, group, now);
            let whole_ms = self.watches.get(name)?.whole_since.map_or(0, |since| now.since(since));
            let may_spread = self.spreads_masters && whole_ms >= WHOLE_BEFORE_MOVE_MS;
            Some((
                name,
                ballot
                    .successor_if_vacated(&load)
                    .or_else(|| ballot.less_loaded_member(&load).filter(|_| may_spread))?,
            ))
        })?;
        crate::sometimes!("the controllers asked a master to move to another host");
        let watch = self.watches.get_mut(name)?;
        watch.hand_over = Some((id, now.plus(HAND_OVER_REQUEST_MS)));
        watch.whole_since = None;
        Some((name.to_owned(), id))
    }

    /// Remembers an election that the Raft leader proposes. When a host fails, several replica groups hold elections at
    /// once. To spread the new masters, each election must count those already proposed for the other groups in the
    /// number of masters per host.
    pub(crate) fn on_proposed(&mut self, change: &Change) {
        if let Step::Elect { version, id, .. } = change.step {
            self.proposed.insert(change.name.clone(), (version, id));
        }
    }

    fn load<'a>(&self, groups: &'a Groups) -> Load<'a> {
        Load::of(groups.all_managed().filter_map(|(name, group)| {
            let proposed = self.proposed.get(name).filter(|(version, _)| *version == group.version);
            Some(group.members.get(&proposed.map(|(_, id)| *id).or(group.master)?)?.host())
        }))
    }

    fn has_paused(&self, now: Millis) -> bool {
        now.since(self.ticked) > TICK_MS + self.timeout_ms / 2
    }

    /// Whether every living broker has had the time to send a heartbeat.
    fn has_run_for_a_timeout(&self, now: Millis) -> bool {
        !self.has_paused(now) && now.since(self.awake_since) >= self.timeout_ms
    }

    fn ballot<'a>(&'a self, name: &str, group: &'a Group, now: Millis) -> Ballot<'a> {
        let living = self.contacts.living(name, group, now);
        Ballot { group, living, arriving: self.contacts.arriving(name, group, now), canaries: &self.canaries }
    }

    /// Returns the change that the Raft leader should propose for this broker name, if any. `drawn` is any random
    /// number.
    ///
    /// Call this after each heartbeat and applied change of the name, and for all [`Judge::names`] after a tick or a
    /// closed connection. Do not call it while a proposal for the name is in flight, or before the leader has applied
    /// an entry of its own term.
    pub(crate) fn decide(&self, groups: &Groups, name: &str, now: Millis, drawn: u64) -> Option<Change> {
        let step = match groups.managed(name) {
            Some(group) if self.yields_to_founder(name, group, now) => {
                Some(Step::Retire { id: group.id, forced: true })
            }
            Some(group) => self.start(name, group, now).or_else(|| self.election(groups, name, group, now)),
            None if self.awaits_founder(name, now) => self.founding(groups, name, now, drawn),
            None => self.adoption_step(groups, name, now, drawn),
        };
        step.map(|step| Change { name: name.to_owned(), step })
    }

    /// Iterates over the broker names for which heartbeats have arrived recently.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.contacts.names()
    }

    fn start(&self, name: &str, group: &Group, now: Millis) -> Option<Step> {
        let mut applicants = self.contacts.applicants(name, now).into_iter().map(|(application, _)| application);
        let is_new = |it: &&Application| group.members.values().all(|member| member.start != it.member.start);
        let is_last = |it: &&Application| self.contacts.is_latest_start(name, it.member.start, now);
        let is_twin = |it: &&Application| {
            let contact = self.contacts.get(name, it.member.start).filter(|_| !self.canaries.has(Canary::TwinAdmitted));
            contact.is_some_and(|Contact { heartbeat, .. }| {
                Rival::of(heartbeat, group, &self.contacts, now).is_some() || self.twins.holds_back(heartbeat, group)
            })
        };
        let next = applicants.find(|it| is_new(it) && is_last(it) && !is_twin(it) && admit_store(group, it).is_ok());
        let mut application = next?.clone();
        // A member that has crashed under ASYNC_FLUSH may lack confirmed messages until it has caught up. A further
        // restart with SYNC_FLUSH does not bring them back, even after a clean stop.
        let before = group.members.iter().find(|(_, member)| member.store == application.member.store);
        if let Some((_, before)) = before.filter(|(id, _)| group.doubted.contains(id)) {
            application.member.sync_flush &= before.sync_flush;
        }
        Some(Step::Start(Box::new(application)))
    }

    fn election(&self, groups: &Groups, name: &str, group: &Group, now: Millis) -> Option<Step> {
        if !self.has_run_for_a_timeout(now) {
            return None;
        }
        let ballot = self.ballot(name, group, now);
        if ballot.master_is_lost() {
            return ballot.replacement(&self.load(groups));
        }
        let watch = self.watches.get(name).filter(|watch| watch.epoch == group.epoch)?;
        let election_timeout_ms = STUCK_ELECTION_EVERY_MS
            << if ballot.master_is_promoting() { watch.interrupted_promotions.min(8) } else { 0 };
        if ballot.stuck_ms() >= 2 * self.timeout_ms && now.since(watch.epoch_since) >= election_timeout_ms {
            let successor = ballot.successor(&self.load(groups));
            return successor.map(|id| Step::Elect { version: group.version, id, forced: false });
        }
        replaced_member(&ballot).map(|id| Step::Forget { version: group.version, id })
    }

    /// Collects the brokers that apply to form a replica group that the controllers do not manage yet. Also returns
    /// when the last required applicant arrived, or `None` if one is still missing.
    fn adoption(&self, groups: &Groups, name: &str, now: Millis) -> (Adoption<'_>, Option<Millis>) {
        let opening = self.contacts.opening(name, now).filter(|_| !self.canaries.has(Canary::OpeningNotAwaited));
        let mut adoption = Adoption::new(opening);
        let mut complete_since = None;
        for (application, since) in self.applicants(groups, name, now) {
            let report = self.contacts.get(name, application.member.start).map(|it| &it.heartbeat.report);
            let is_ignored = [Canary::AdoptedBeforeCatchUp, Canary::EmptyMemberElected].map(|it| self.canaries.has(it));
            let report = report.filter(|_| !is_ignored.contains(&true));
            if adoption.add(application, report).is_ok() {
                complete_since = complete_since.or(Some(since)).filter(|_| adoption.awaited().is_none());
            }
        }
        (adoption, complete_since)
    }

    /// Returns the brokers that apply to join the group, except those that do not know yet that their group was retired
    /// or went back to manual promotion.
    fn applicants(&self, groups: &Groups, name: &str, now: Millis) -> Vec<(&Application, Millis)> {
        let released = groups.get(name).filter(|group| group.manual || group.retired).map(|group| group.id);
        let mut applicants = self.contacts.applicants(name, now);
        applicants.retain(|(application, _)| released.is_none() || application.group != released);
        applicants
    }

    /// Whether a store that was recovered from `group` applies, while no member of that group runs.
    fn yields_to_founder(&self, name: &str, group: &Group, now: Millis) -> bool {
        let has_waited = |since: Millis| now.since(since) >= self.timeout_ms;
        let applicants = self.contacts.applicants(name, now);
        applicants.iter().any(|(it, since)| recovery::replaces(it, group) && has_waited(*since))
            && applicants.iter().all(|(it, _)| it.group != Some(group.id))
            && self.has_run_for_a_timeout(now)
            && self.contacts.opening(name, now).is_none()
            && self.contacts.living(name, group, now).is_empty()
    }

    fn founding(&self, groups: &Groups, name: &str, now: Millis, drawn: u64) -> Option<Step> {
        let applicants = self.contacts.applicants(name, now);
        let (founder, since) = applicants.into_iter().find(|(it, _)| it.past.recovery.is_some())?;
        self.check_founder(name, founder, now).ok()?;
        // An empty store first gives brokers that have messages the time to apply.
        let has_waited = self.has_run_for_a_timeout(now) && now.since(since) >= self.timeout_ms;
        let group =
            recovery::found(founder, groups.get(name), drawn).filter(|_| has_waited || self.has_log(name, founder))?;
        Some(Step::Adopt(Box::new(group)))
    }

    fn check_founder(&self, name: &str, founder: &Application, now: Millis) -> Result<(), Refusal> {
        let with_log = self.contacts.applicants(name, now).into_iter().find(|(it, _)| self.has_log(name, it));
        let outranked_by = with_log.filter(|_| !self.has_log(name, founder)).map(|(it, _)| it.member.address.as_str());
        recovery::check_founder(founder, outranked_by)
    }

    fn has_log(&self, name: &str, applicant: &Application) -> bool {
        self.contacts.get(name, applicant.member.start).is_some_and(|contact| contact.heartbeat.report.end > 0)
    }

    /// Whether only a recovered store may begin the group of this name.
    fn awaits_founder(&self, name: &str, now: Millis) -> bool {
        self.reserved.contains(name)
            || self.contacts.applicants(name, now).iter().any(|(it, _)| it.past.recovery.is_some())
    }

    fn adoption_step(&self, groups: &Groups, name: &str, now: Millis, drawn: u64) -> Option<Step> {
        let (adoption, complete_since) = self.adoption(groups, name, now);
        let is_due = self.has_run_for_a_timeout(now) && now.since(complete_since?) >= self.timeout_ms;
        adoption.group(groups.get(name), drawn).filter(|_| is_due).map(|group| Step::Adopt(Box::new(group)))
    }

    /// Whether the broker lacks the newest version of its group, so that its long-polling heartbeat must get its
    /// response ([`Judge::answer`]) at once.
    pub(crate) fn has_newer_group(&self, groups: &Groups, heartbeat: &Heartbeat) -> bool {
        newer_group(groups, heartbeat).is_some()
    }

    /// Builds the response to a heartbeat, once [`Judge::has_newer_group`] is true or the heartbeat's `wait_ms` has passed.
    /// `leads` says that this controller is the Raft leader and has applied an entry of its own term.
    pub(crate) fn answer(&self, groups: &Groups, heartbeat: &Heartbeat, leads: bool, now: Millis) -> HeartbeatAnswer {
        let mut answer =
            HeartbeatAnswer { group: newer_group(groups, heartbeat).cloned(), leads, ..Default::default() };
        let name = &heartbeat.name;
        // The controllers from before a recovery must not refuse the members that have taken over from them.
        if !leads || groups.get(name).is_some_and(|group| heartbeat.former_groups.contains(&group.id)) {
            return HeartbeatAnswer { leads: false, ..answer };
        }
        if groups.get(name).is_some_and(|group| group.retired && group.id_of(heartbeat.store).is_some()) {
            crate::sometimes!("a member of a retired replica group was refused");
            let way_back =
                format!("`metaq broker retire {name} --undo` lets it return; an empty folder starts a new group");
            let reason = Some(Reason::GroupRetired.name().to_owned());
            return HeartbeatAnswer { refusal: Some(format!("its group was retired; {way_back}")), reason, ..answer };
        }
        let group = groups.managed(name);
        answer.apply = group.is_none_or(|group| group.members.values().all(|it| it.start != heartbeat.start));
        let watch = self.watches.get(name);
        answer.hand_over =
            watch.and_then(|it| it.hand_over.filter(|(_, until)| now < *until).map(|(id, _)| (it.epoch, id)));
        answer.fitness = group.map(|group| self.ballot(name, group, now).fitness()).unwrap_or_default();
        let Some(application) = heartbeat.application.as_ref().filter(|_| answer.apply) else { return answer };
        let since = self.contacts.get(name, heartbeat.start).map_or(now, |contact| contact.since);
        let has_lasted = now.since(since) >= CONFLICT_TIMEOUTS * self.timeout_ms;
        let refusal = match group {
            Some(group) if recovery::replaces(application, group) && !has_lasted => None,
            None if application.past.recovery.is_some() => self.check_founder(name, application, now).err(),
            Some(group) => {
                let address = &application.member.address;
                answer.awaited = (self.twins.holds_back(heartbeat, group))
                    .then(|| format!("the member {address}, which has lately run on another machine, to stay away"));
                let rival = Rival::of(heartbeat, group, &self.contacts, now).filter(|_| has_lasted);
                admit_store(group, application).err().or_else(|| Some(rival?.refusal(&application.member)))
            }
            None => {
                let mut adoption = Adoption::default();
                let all = self.applicants(groups, name, now).into_iter();
                let added: Vec<_> = all.map(|(it, _)| (it.member.start, adoption.add(it, None))).collect();
                let (adoption, _) = self.adoption(groups, name, now);
                answer.awaited = adoption.awaited();
                answer.running_master = adoption.running_master();
                let own = added.into_iter().find(|(start, _)| *start == heartbeat.start);
                own.and_then(|(_, added)| added.err()).filter(|_| has_lasted)
            }
        };
        answer.refusal = refusal.map(|refusal| refusal.to_string());
        answer
    }

    /// Returns the change to propose for a master's request; `None` for [`Wish::Probe`], which changes nothing.
    pub(crate) fn on_request(
        &self,
        groups: &Groups,
        request: &MasterRequest,
        now: Millis,
    ) -> Result<Option<Change>, Refusal> {
        let MasterRequest { name, id, epoch, wish } = request;
        let group = groups.managed(name).ok_or(Refusal::Unknown)?;
        if (group.master, group.epoch) != (Some(*id), *epoch) {
            return Err(Refusal::Stale);
        }
        let step = match wish {
            Wish::Probe => return Ok(None),
            Wish::Alter(alter) => Step::Alter { epoch: *epoch, alter: alter.clone() },
            // There can be one more than the limit: the pending change that stands for all ACL users.
            Wish::Served(served) if served.len() > SHARED_PENDING_CHANGES_MAX + 1 => {
                return because("too many pending changes");
            }
            Wish::Served(served) => Step::Served { epoch: *epoch, served: served.clone() },
            Wish::HandOver(to) => {
                let id = successor(&self.ballot(name, group, now), *to, &self.load(groups))?;
                Step::Elect { version: group.version, id, forced: false }
            }
        };
        Ok(Some(Change { name: name.clone(), step }))
    }

    /// Decides how the Raft leader carries out an operator's request. `drawn` is any random number.
    pub(crate) fn on_order(
        &mut self,
        groups: &Groups,
        order: &Order,
        now: Millis,
        drawn: u64,
    ) -> Result<Ordered, Refusal> {
        let name = order.name();
        let change = |step| Change { name: name.to_owned(), step };
        if let Order::Reinstate { .. } = order {
            let Some(group) = groups.get(name).filter(|group| group.retired) else {
                return because("it is not retired");
            };
            let step = Step::Reinstate { version: group.version, copies_users: self.has_inner_credentials };
            return Ok(Ordered::Propose(change(step)));
        }
        let Some(group) = groups.managed(name) else {
            let (adoption, _) = self.adoption(groups, name, now);
            let group = adoption.group(groups.get(name), drawn).ok_or(Refusal::Unknown)?;
            let opening = self.contacts.opening(name, now).filter(|_| !self.canaries.has(Canary::EmptyMemberElected));
            return match (order, opening) {
                _ if self.awaits_founder(name, now) => because("the group waits for its recovered store"),
                (_, Some(address)) => because(format!("the broker at {address} is still opening its store; try again")),
                (Order::Promote { force: true, .. }, _) => Ok(Ordered::First(change(Step::Adopt(Box::new(group))))),
                _ => because(format!(
                    "the group is not adopted yet: it waits for {}; `metaq broker promote --force` elects a master \
                     without waiting",
                    adoption.awaited().unwrap_or_else(|| "one more time-out".to_owned())
                )),
            };
        };
        let ballot = self.ballot(name, group, now);
        let version = group.version;
        let master_lives = group.master.is_some_and(|id| ballot.living.contains_key(&id));
        let step = match *order {
            Order::Forget { id, .. } if ballot.living.contains_key(&id) => {
                return because(format!("member {id} runs; stop it first"));
            }
            Order::Forget { id, .. } => Step::Forget { version, id },
            Order::Manual { .. } if !master_lives => return because("the group has no master; promote a member first"),
            Order::Manual { .. } => Step::Release { version },
            Order::Retire { force, .. } => Step::Retire { id: group.id, forced: force },
            Order::Reinstate { .. } => unreachable!("it was judged above"),
            Order::ForgetStandby { ref standby, .. } => self.standbys.forget(standby, now)?,
            Order::Vacate { ref host, undo, .. } => Step::Vacate(vacated(&ballot, host, undo)),
            Order::Promote { id, force, .. } => match successor(&ballot, id, &self.load(groups)) {
                Ok(id) if master_lives && !force => {
                    check_stays(&ballot, id)?;
                    // Just after an election, the watch is still that of the last epoch.
                    self.update_watch(name, group, now);
                    if let Some(watch) = self.watches.get_mut(name) {
                        watch.hand_over = Some((id, now.plus(HAND_OVER_REQUEST_MS)));
                    }
                    return Ok(Ordered::Await { epoch: group.epoch });
                }
                Ok(id) => Step::Elect { version, id, forced: force },
                Err(refusal) => {
                    match id.or_else(|| ballot.forced_choice()).filter(|id| force && ballot.is_ready(*id)) {
                        Some(chosen) => {
                            check_forced(&ballot, chosen, id.is_some())?;
                            Step::Elect { version, id: chosen, forced: true }
                        }
                        None => return Err(refusal),
                    }
                }
            },
        };
        Ok(Ordered::Propose(change(step)))
    }

    /// How far each standby is behind. `wall` is the wall-clock time.
    pub(crate) fn standby_lags(&self, groups: &Groups, now: Millis, wall: Millis) -> Vec<StandbyLag> {
        let master_end =
            |name: &str, group: &Group| Some(self.contacts.living(name, group, now).get(&group.master?)?.end);
        self.standbys.lags(groups, master_end, now, wall)
    }

    /// Returns a status report of each replica group for operators, including groups that still wait for enough brokers
    /// to form.
    pub(crate) fn reports(&self, groups: &Groups, now: Millis) -> BTreeMap<String, GroupReport> {
        let report = |name: &str| {
            let applicants = self.applicants(groups, name, now);
            let applicants = applicants.into_iter().map(|(it, _)| it.member.address.clone()).collect();
            let group = groups.get(name).filter(|group| !group.retired).cloned();
            let mut report = GroupReport { group, applicants, ..Default::default() };
            if let Some(group) = groups.managed(name) {
                let ballot = self.ballot(name, group, now);
                report.awaited = ballot.awaited();
                report.twins = self.twins.shown(name, now);
                report.living = ballot.living.into_iter().map(|(id, report)| (id, report.clone())).collect_map();
            } else if !report.applicants.is_empty() {
                report.awaited = self.adoption(groups, name, now).0.awaited();
            }
            (name.to_owned(), report)
        };
        let all = groups.iter().map(|(name, _)| name).chain(self.names()).map(report);
        all.filter(|(_, report)| report.group.is_some() || !report.applicants.is_empty()).collect_map()
    }
}

/// Like [`admit`], but also refuses a broker that was removed from the group, and a new broker whose log has another
/// epoch history. Only the Raft leader checks these, before it proposes, because all releases must apply a Raft entry
/// in the same way.
fn admit_store(group: &Group, application: &Application) -> Result<u64, Refusal> {
    if group.forgotten.contains(&application.member.store) {
        crate::sometimes!("the store of a forgotten member was refused");
        return because(
            "this store was forgotten by its group; to join as a new member, keep its folder under another name, and \
             start the node again",
        );
    }
    if application.group.is_some_and(|id| group.former_ids.contains(&id)) {
        crate::sometimes!("a store from before a recovery was refused");
        return because(BEFORE_RECOVERY);
    }
    if application.past.recovery.is_some() && group.id_of(application.member.store).is_none() {
        return Err(recovery::comes_late(application, group));
    }
    if group.id_of(application.member.store).is_none() && !has_history_of(application, group.epoch) {
        return because(OTHER_HISTORY);
    }
    admit(group, application)
}

fn newer_group<'a>(groups: &'a Groups, heartbeat: &Heartbeat) -> Option<&'a Group> {
    let group = groups.get(&heartbeat.name).filter(|it| !it.retired);
    group.filter(|it| it.version > heartbeat.seen && it.id_of(heartbeat.store).is_some())
}

/// Returns the group's vacated members (which an operator does not want as the master) after adding those on `host`, or
/// removing them if `undo` is set. Maps each member id to the number that identifies its running process, so that the
/// entry lapses when the broker restarts.
fn vacated(ballot: &Ballot<'_>, host: &str, undo: bool) -> BTreeMap<u64, u64> {
    let is_vacated = |id: u64| match ballot.group.members[&id].host() == host {
        true => !undo,
        false => ballot.is_vacated(id),
    };
    ballot.living.iter().filter(|(id, _)| is_vacated(**id)).map(|(id, report)| (*id, report.process)).collect_map()
}

/// Returns the member that takes over in a planned switch-over: `requested`, or otherwise the best one.
fn successor(ballot: &Ballot<'_>, requested: Option<u64>, load: &Load<'_>) -> Result<u64, Refusal> {
    const RISK: &str = "--force elects it all the same, and can lose acknowledged messages";
    match requested {
        Some(id) if ballot.can_take_over(id) => Ok(id),
        Some(id) if ballot.group.master == Some(id) => because(format!("member {id} is the master")),
        Some(id) if !ballot.group.members.contains_key(&id) => because(format!("the group has no member {id}")),
        Some(id) if !ballot.is_ready(id) => because(format!("member {id} does not run, is starting, or is a learner")),
        Some(id) => because(format!("member {id} is not known to have every acknowledged message; {RISK}")),
        None => match (ballot.successor(load), ballot.forced_choice()) {
            (Some(id), _) => Ok(id),
            (None, Some(id)) => successor(ballot, Some(id), load),
            (None, None) => because("no other member runs"),
        },
    }
}

/// Refuses even a forced election of an empty member while another has a log. Unless the operator has named the member,
/// it also waits for one that may have a longer log.
fn check_forced(ballot: &Ballot<'_>, id: u64, is_named: bool) -> Result<(), Refusal> {
    if let Some(address) = ballot.still_starting(id).filter(|_| !is_named) {
        return because(format!(
            "the broker at {address} may have the longest log, and is not ready; try again, or name a member with --id"
        ));
    }
    match ballot.outranks_empty(id) {
        Some(address) => because(format!(
            "member {id} has no messages, and the broker at {address} has some. Promote that one, or stop it and run \
             `metaq store recover` on its folder"
        )),
        None => Ok(()),
    }
}

/// Refuses a switch-over to a member that is so much less fit than the master, for example with a full disk, that it
/// would hand the role back at once.
fn check_stays(ballot: &Ballot<'_>, id: u64) -> Result<(), Refusal> {
    let master = ballot.group.master.and_then(|it| ballot.living.get(&it));
    let fitness = ballot.living[&id].fitness;
    if master.is_some_and(|master| master.fitness.relieves(fitness)) {
        return because(format!(
            "member {id} {fitness}, or has handed over for that reason in the last minute; see `metaq cluster health`"
        ));
    }
    Ok(())
}

/// Finds an absent member outside the in-sync set whose address a newer member now has, as when a broker rejoins with a
/// wiped disk. The old member can be removed once the new one is in sync.
///
/// The member id shows which of the two is newer, because for a moment after a crash the old member still looks alive.
fn replaced_member(ballot: &Ballot<'_>) -> Option<u64> {
    let group = ballot.group;
    let is_taken = |old: u64, address: &str| {
        group.trusted().any(|id| id > old && ballot.living.contains_key(&id) && group.members[&id].address == address)
    };
    let mut absent = group.members.iter().filter(|(id, _)| !group.set.contains(id) && !ballot.living.contains_key(id));
    absent.find(|(id, member)| is_taken(**id, &member.address)).map(|(id, _)| *id)
}
