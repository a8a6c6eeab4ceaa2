//! Makes an admin command cover every replica group, or fail.
//!
//! A change of a topic, consumer group or user goes to the running masters concurrently. For each replica group that
//! does not confirm it, the controllers store a pending change, and the group copies that table row when it returns.
//! A replica group that still has a pending change of the row is not written to, but gets a new one.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;
use futures::future::join_all;

use super::at_master::ELECTION_LIMIT;
use super::failure::{is_transient, story};
use super::moving::named;
use super::{Cluster, Failure, note};
use crate::client::{Error, KnownGroups};
use crate::env::Retry;
use crate::proto::body::BrokerData;
use crate::proto::marks::{Edit, KeptFields, MissedChange, PENDING_CHANGES_MAX, Row, SHARED_PENDING_CHANGES_MAX};
use crate::proto::roster::Listed;

/// How long to wait for a running replica group to catch up, or for the controllers' leader to respond.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(4);

/// What a command needs of each replica group.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Needs {
    /// Any member, to read messages.
    Messages,
    /// Any member, and no pending changes.
    Tables,
    /// The group's master, and no pending changes.
    Master,
}

impl Needs {
    /// Why the replica group does not meet this need, as a phrase to follow its name. `None` if it does.
    fn unmet_by(self, listed: &Listed) -> Option<&'static str> {
        match self {
            _ if listed.routed.is_none() => Some("is down"),
            Needs::Master if listed.routed_master().is_none() => Some("has no master"),
            Needs::Tables | Needs::Master if !listed.pending_changes().is_empty() => {
                Some("has not caught up on all changes")
            }
            _ => None,
        }
    }
}

impl Cluster {
    /// The replica groups that meet the need. It fails if any does not, unless `--partial` was given.
    pub async fn every_group(&self, needs: Needs) -> Result<Vec<BrokerData>> {
        let known = self.once_caught_up(|_| needs != Needs::Messages, needs).await?;
        self.has_warned_of_lost_brokers.set(true);
        let unmet = known.roster.iter().filter_map(|(name, it)| Some(format!("{name} {}", needs.unmet_by(it)?)));
        let unmet: Vec<String> = unmet.collect();
        let brokers = known.roster.into_values().filter(|it| needs.unmet_by(it).is_none()).filter_map(|it| it.routed);
        match (brokers.collect::<Vec<_>>(), named(&unmet)) {
            (brokers, _) if brokers.is_empty() && unmet.is_empty() => Ok(self.admin.brokers().await?),
            (brokers, _) if unmet.is_empty() => Ok(brokers),
            (brokers, unmet) if brokers.is_empty() => Err(self.with_groups_hint(Failure::unreachable(unmet)).into()),
            (brokers, unmet) if self.accepts_partial() => {
                note!(self, "warning: {unmet}, and is left out");
                Ok(brokers)
            }
            (_, unmet) => Err(self.incomplete(format!("{unmet}, so the result would be incomplete")).into()),
        }
    }

    /// [`Cluster::every_group`] with [`Needs::Master`], for a step that `--partial` would make unsafe.
    pub async fn every_group_despite_partial(&self) -> Result<Vec<BrokerData>> {
        let known = self.once_caught_up(|_| true, Needs::Master).await?;
        self.has_warned_of_lost_brokers.set(true);
        let unmet =
            named(known.roster.iter().filter_map(|(name, it)| Some(format!("{name} {}", Needs::Master.unmet_by(it)?))));
        if !unmet.is_empty() {
            let failure = Failure::unreachable(format!("{unmet}, and every master is needed, even with `--partial`"));
            return Err(self.with_groups_hint(failure).into());
        }
        if known.roster.is_empty() {
            return Ok(self.admin.brokers().await?);
        }
        Ok(known.roster.into_values().filter_map(|it| it.routed).collect())
    }

    /// Fails if one of these replica groups has missed a change.
    pub async fn caught_up(&self, names: &[&String]) -> Result<()> {
        let known = self.once_caught_up(|name| names.contains(&name), Needs::Tables).await?;
        match names.iter().find(|name| known.roster.get(**name).is_some_and(|it| !it.pending_changes().is_empty())) {
            Some(name) => Err(self
                .with_groups_hint(Failure::unreachable(format!("{name} has not caught up on all changes")))
                .into()),
            None => Ok(()),
        }
    }

    /// Waits while a replica group that `matters` selects is electing a master. It is no error if none is elected.
    pub async fn await_elections(&self, matters: impl Fn(&String) -> bool) -> Result<()> {
        self.once_caught_up(matters, Needs::Master).await.map(drop)
    }

    /// Waits briefly until the groups that `matters` selects have applied their pending changes, and have elected a
    /// master if `needs` requires one.
    async fn once_caught_up(&self, matters: impl Fn(&String) -> bool, needs: Needs) -> Result<KnownGroups> {
        let schedule = || Retry::every(&self.env.clock, Duration::from_millis(100));
        let mut retry = schedule().within(CATCH_UP_TIMEOUT);
        let election = schedule().within(ELECTION_LIMIT);
        loop {
            let known = self.admin.known_groups().await?;
            let catches_up = |(name, it): (&String, &Listed)| {
                let is_busy = match it.routed_master() {
                    Some(_) => !it.pending_changes().is_empty(),
                    None => needs == Needs::Master && it.managed.is_some() && it.routed.is_some(),
                };
                matters(name) && is_busy
            };
            // The controllers may have spent most of the time-out on electing their own leader.
            let gets_master = |(name, it): (&String, &Listed)| {
                it.routed_master().is_none()
                    && known.controllers.as_ref().is_some_and(|all| all.have_majority() && all.can_elect(name))
            };
            let is_awaited = |group: (&String, &Listed)| catches_up(group) && (!retry.is_over() || gets_master(group));
            if !known.roster.iter().any(is_awaited) || election.is_over() {
                return Ok(known);
            }
            retry.pause().await;
        }
    }

    /// [`Cluster::every_group`] with the address of each master.
    pub async fn every_master(&self) -> Result<Vec<(BrokerData, String)>> {
        let with_master = |broker: BrokerData| Ok(self.admin.master(&broker).map(|master| (broker, master))?);
        self.every_group(Needs::Master).await?.into_iter().map(with_master).collect()
    }

    /// The registered replica groups, without those whose `row` is out of date.
    pub async fn brokers_with(&self, row: &Row) -> Result<Vec<BrokerData>> {
        let known = self.admin.known_groups().await?;
        self.has_warned_of_lost_brokers.set(true);
        Ok(known.roster.into_values().filter(|listed| !listed.lacks(row)).filter_map(|listed| listed.routed).collect())
    }

    fn with_groups_hint(&self, failure: Failure) -> Failure {
        failure.hint(format!("{} shows the replica groups", self.command("cluster groups")))
    }

    fn incomplete(&self, what: String) -> Failure {
        self.with_groups_hint(Failure::unreachable(what))
            .hint("`--partial` goes on without it; `metaq broker retire NAME` removes one that is gone for good")
    }

    /// Runs `change` at each master to make these edits. `change` returns whether that broker has the rows; if so,
    /// groups that miss the change can copy them from it. Returns the names of these source brokers.
    /// [`Cluster::at_master`] may repeat `change`.
    pub async fn change_every_group(
        &self,
        edits: Vec<(Row, Edit)>,
        change: impl AsyncFn(&BrokerData, &str) -> Result<bool>,
    ) -> Result<BTreeSet<String>> {
        self.change_every_group_as(self, edits, change).await
    }

    /// Like `change_every_group`, for a change of the caller's own secret. The pending changes are stored through
    /// `afterwards`, which has the new credentials.
    pub async fn change_every_group_as(
        &self,
        afterwards: &Cluster,
        edits: Vec<(Row, Edit)>,
        change: impl AsyncFn(&BrokerData, &str) -> Result<bool>,
    ) -> Result<BTreeSet<String>> {
        self.change_or_defer(afterwards, MissedChange { edits, ..MissedChange::default() }, change).await
    }

    /// [`Cluster::change_every_group`] for updates of topics that leave the `kept` fields alone.
    pub(super) async fn change_every_group_keeping(
        &self,
        edits: Vec<(Row, Edit)>,
        kept: KeptFields,
        change: impl AsyncFn(&BrokerData, &str) -> Result<bool>,
    ) -> Result<BTreeSet<String>> {
        self.change_or_defer(self, MissedChange { edits, kept, ..MissedChange::default() }, change).await
    }

    async fn change_or_defer(
        &self,
        afterwards: &Cluster,
        mut missed: MissedChange,
        change: impl AsyncFn(&BrokerData, &str) -> Result<bool>,
    ) -> Result<BTreeSet<String>> {
        let known = self.admin.known_groups().await?;
        let reached = self.groups_to_change(&known, &mut missed).await?;
        let has_holder = Cell::new(false);
        let change_at = async |broker: &BrokerData| {
            let outcome = self.at_master(broker, || has_holder.get(), &change).await;
            has_holder.set(has_holder.get() || matches!(outcome, Ok(true)));
            (broker.broker_name.clone(), outcome)
        };
        let mut first_error = None;
        let mut refusal = None;
        for (name, outcome) in join_all(reached.into_iter().map(change_at)).await {
            match outcome {
                Ok(true) => {
                    missed.holders.insert(name);
                }
                Ok(false) => {}
                Err(error) if is_transient(&error) => {
                    missed.lacking.insert(name);
                    first_error.get_or_insert(error);
                }
                Err(error) => refusal = refusal.or(Some(error)),
            }
        }
        match refusal {
            Some(error) if missed.holders.is_empty() => return Err(error),
            Some(error) => return Err(error.context(format!("only {} has the change", named(&missed.holders)))),
            None => {}
        }
        match first_error {
            Some(error) if missed.holders.is_empty() => return Err(error),
            None if missed.holders.is_empty() && !missed.lacking.is_empty() => {
                return Err(self.nobody_to_change(&known).await);
            }
            _ if !missed.lacking.is_empty() => afterwards.defer_change(known, missed.clone()).await?,
            _ => {}
        }
        Ok(missed.holders)
    }

    /// Fails if [`Cluster::change_every_group`] would refuse these edits before it contacts any master.
    pub async fn check_change(&self, edits: Vec<(Row, Edit)>) -> Result<()> {
        let known = self.admin.known_groups().await?;
        let mut missed = MissedChange { edits, ..MissedChange::default() };
        self.groups_to_change(&known, &mut missed).await?;
        Ok(())
    }

    /// The groups that can take the change now. It adds the others to `missed`.
    async fn groups_to_change<'a>(
        &self,
        known: &'a KnownGroups,
        missed: &mut MissedChange,
    ) -> Result<Vec<&'a BrokerData>> {
        self.has_warned_of_lost_brokers.set(true);
        let mut reached = Vec::new();
        for (name, listed) in &known.roster {
            let is_behind = missed.edits.iter().any(|(row, _)| listed.lacks(row));
            match listed.routed.as_ref().map(|broker| (broker, self.admin.master(broker))) {
                Some((_, Err(error @ Error::Invalid(_)))) => return Err(error.into()),
                Some((broker, Ok(_))) if !is_behind => reached.push(broker),
                _ => drop(missed.lacking.insert(name.clone())),
            }
        }
        if reached.is_empty() {
            return Err(self.nobody_to_change(known).await);
        }
        if missed.edits.iter().any(|(_, edit)| edit.deletes()) {
            // A row that is deleted at only some groups reappears when the others return, and until then cannot be
            // deleted again by its name.
            self.refuse_undeferrable(known, missed)?;
        }
        Ok(reached)
    }

    async fn nobody_to_change(&self, known: &KnownGroups) -> anyhow::Error {
        let unmet =
            known.roster.iter().filter_map(|(name, it)| Some(format!("{name} {}", Needs::Master.unmet_by(it)?)));
        match (named(unmet), self.admin.brokers().await) {
            (unmet, Err(nobody)) if unmet.is_empty() => nobody.into(),
            (unmet, _) => self.with_groups_hint(Failure::unreachable(format!("nothing was changed: {unmet}"))).into(),
        }
    }

    fn refuse_undeferrable(&self, known: &KnownGroups, missed: &MissedChange) -> Result<(), Failure> {
        let stored: usize = known.roster.values().map(|listed| listed.pending_changes().len()).sum();
        let has_shared_room = stored + missed.edits.len() * missed.lacking.len() <= SHARED_PENDING_CHANGES_MAX;
        let is_deferrable = |listed: &Listed| {
            let added = missed.edits.iter().filter(|(row, _)| !listed.lacks(row)).count();
            let has_room = added == 0 || listed.pending_changes().len() + added <= PENDING_CHANGES_MAX;
            listed.managed.is_some() && known.leader().is_some() && (has_room || has_shared_room)
        };
        let undeferrable = missed.lacking.iter().find(|name| !is_deferrable(&known.roster[*name]));
        match undeferrable {
            Some(name) if !self.accepts_partial() => {
                Err(self
                    .incomplete(format!("nothing was changed: {name} has no master, and would keep what is deleted")))
            }
            _ => Ok(()),
        }
    }

    async fn defer_change(&self, known: KnownGroups, mut missed: MissedChange) -> Result<()> {
        let has_source =
            |listed: &Listed| missed.holders.iter().any(|name| known.roster[name].cluster == listed.cluster);
        let is_deferrable = |name: &String| known.roster[name].managed.is_some() && has_source(&known.roster[name]);
        let (deferrable, mut left): (BTreeSet<_>, BTreeSet<_>) =
            missed.lacking.iter().cloned().partition(is_deferrable);
        let mut why = "only a replica group with automatic failover catches up by itself".to_owned();
        missed.lacking = deferrable;
        if !missed.lacking.is_empty() {
            match self.store_pending_changes(known, &missed).await {
                Ok(()) => note!(self, "note: {} gets the change when it returns", named(&missed.lacking)),
                Err(error) => {
                    why = format!("the controllers cannot record the pending change: {}", story(&error));
                    left.append(&mut missed.lacking);
                }
            }
        }
        if left.is_empty() {
            return Ok(());
        }
        let what = format!("the change was made at {}, but not at {}; {why}", named(&missed.holders), named(&left));
        if self.accepts_partial() {
            note!(self, "warning: {what}");
            return Ok(());
        }
        let only_adds = missed.edits.iter().all(|(_, edit)| *edit == Edit::Add);
        let repeat = match left.first() {
            Some(name) if only_adds => format!("when it has a master, repeat the command with `--broker {name}`"),
            _ if missed.edits.iter().any(|(row, _)| row.is_about_users()) => {
                "when it has a master, repeat the command; give a user whose secret has changed a new one with `--reset-secret`".to_owned()
            }
            _ => "when it has a master, repeat the command".to_owned(),
        };
        Err(self.incomplete(what).hint(repeat).into())
    }

    /// Stores the pending changes at the controllers. A request whose outcome is unknown is repeated, which is
    /// harmless.
    async fn store_pending_changes(&self, mut known: KnownGroups, missed: &MissedChange) -> Result<()> {
        let mut retry = Retry::every(&self.env.clock, Duration::from_millis(200)).within(ELECTION_LIMIT);
        loop {
            let outcome = match known.leader() {
                Some(leader) => self.store_at(leader, missed).await,
                None => Err(Failure::unreachable("no controller leads a majority").into()),
            };
            match outcome {
                Err(error) if is_transient(&error) && !retry.is_over() => retry.pause().await,
                outcome => return outcome,
            }
            known = self.admin.known_groups().await?;
        }
    }

    /// Stores the pending changes at `leader`, with a short time-out: a hung leader is replaced long before an ordinary
    /// request would time out.
    async fn store_at(&self, leader: &str, missed: &MissedChange) -> Result<()> {
        let stored = self.admin.defer_change(leader, missed);
        match self.env.clock.timeout(CATCH_UP_TIMEOUT, stored).await {
            Some(outcome) => Ok(outcome?),
            None => Err(Failure::unreachable(format!("the leader {leader} does not respond")).into()),
        }
    }
}
