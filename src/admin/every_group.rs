//! Makes an admin command cover every replica group, or fail.
//!
//! A change of a topic, consumer group or user goes to the running masters. For each other replica group, the
//! controllers store a pending change, and the group copies that table row when it returns. A replica group that still
//! has a pending change of the row is not written to, but gets a new one.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;

use super::failure::{self, story, Kind};
use super::moving::named;
use super::{note, Cluster, Failure};
use crate::client::{Error, KnownGroups};
use crate::env::Retry;
use crate::proto::body::BrokerData;
use crate::proto::marks::{Edit, MissedChange, Row, PENDING_CHANGES_MAX};
use crate::proto::remoting::response;
use crate::proto::roster::Listed;

/// How long a replica group that runs gets to catch up, and the controllers to elect a leader.
const PATIENCE: Duration = Duration::from_secs(4);

/// What a command needs of each replica group.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Needs {
    /// Any member, to read messages.
    Messages,
    /// Any member, with all changes.
    Tables,
    /// Its master, with all changes.
    Master,
}

impl Needs {
    /// Goes on after the group's name.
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
        let known = self.once_caught_up(|_| needs != Needs::Messages).await?;
        self.has_named_lost.set(true);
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

    /// Fails if one of these replica groups has missed a change.
    pub async fn caught_up(&self, names: &[&String]) -> Result<()> {
        let known = self.once_caught_up(|name| names.contains(&name)).await?;
        match names.iter().find(|name| known.roster.get(**name).is_some_and(|it| !it.pending_changes().is_empty())) {
            Some(name) => Err(self
                .with_groups_hint(Failure::unreachable(format!("{name} has not caught up on all changes")))
                .into()),
            None => Ok(()),
        }
    }

    /// Gives the groups that matter and have a master a moment for their pending changes.
    async fn once_caught_up(&self, matters: impl Fn(&String) -> bool) -> Result<KnownGroups> {
        let mut retry = Retry::every(&self.env.clock, Duration::from_millis(100)).within(PATIENCE);
        loop {
            let known = self.admin.known_groups().await?;
            let catches_up = |(name, it): (&String, &Listed)| {
                matters(name) && it.routed_master().is_some() && !it.pending_changes().is_empty()
            };
            if !known.roster.iter().any(catches_up) || retry.is_over() {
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
        self.has_named_lost.set(true);
        Ok(known.roster.into_values().filter(|listed| !listed.lacks(row)).filter_map(|listed| listed.routed).collect())
    }

    fn with_groups_hint(&self, failure: Failure) -> Failure {
        failure.hint(format!("{} shows the replica groups", self.command("cluster groups")))
    }

    fn incomplete(&self, what: String) -> Failure {
        self.with_groups_hint(Failure::unreachable(what))
            .hint("`--partial` goes on without it; `metaq broker retire NAME` removes one that is gone for good")
    }

    /// Has `change` make these edits at each master. It returns whether that broker has the rows, which then is a source for the
    /// groups that miss the change. So is each name in the result.
    pub async fn change_every_group(
        &self,
        edits: Vec<(Row, Edit)>,
        change: impl AsyncFnMut(&BrokerData, &str) -> Result<bool>,
    ) -> Result<BTreeSet<String>> {
        self.change_every_group_as(self, edits, change).await
    }

    /// The same for a change of the caller's own secret: `afterwards` stores the pending changes.
    pub async fn change_every_group_as(
        &self,
        afterwards: &Cluster,
        edits: Vec<(Row, Edit)>,
        mut change: impl AsyncFnMut(&BrokerData, &str) -> Result<bool>,
    ) -> Result<BTreeSet<String>> {
        let known = self.admin.known_groups().await?;
        self.has_named_lost.set(true);
        let mut missed = MissedChange { edits, ..MissedChange::default() };
        let mut reached = Vec::new();
        for (name, listed) in &known.roster {
            let is_behind = missed.edits.iter().any(|(row, _)| listed.lacks(row));
            match listed.routed.as_ref().map(|broker| (broker, self.admin.master(broker))) {
                Some((_, Err(error @ Error::Invalid(_)))) => return Err(error.into()),
                Some((broker, Ok(master))) if !is_behind => reached.push((broker, master)),
                _ => drop(missed.lacking.insert(name.clone())),
            }
        }
        if reached.is_empty() {
            return Err(self.nobody_to_change(&known).await);
        }
        if missed.edits.iter().any(|(_, edit)| edit.deletes()) {
            // What is deleted at some groups comes back with the others, and cannot be deleted again by its name meanwhile.
            self.refuse_undeferrable(&known, &missed)?;
        }
        let mut first_error = None;
        for (broker, master) in reached {
            match change(broker, &master).await {
                Ok(has_rows) => missed.holders.extend(has_rows.then(|| broker.broker_name.clone())),
                Err(error) if is_passing(&error) => {
                    missed.lacking.insert(broker.broker_name.clone());
                    first_error.get_or_insert(error);
                }
                Err(error) if missed.holders.is_empty() => return Err(error),
                Err(error) => return Err(error.context(format!("only {} has the change", named(&missed.holders)))),
            }
        }
        match first_error {
            Some(error) if missed.holders.is_empty() => return Err(error),
            None if missed.holders.is_empty() && !missed.lacking.is_empty() => {
                return Err(self.nobody_to_change(&known).await)
            }
            _ if !missed.lacking.is_empty() => afterwards.defer_change(known, missed.clone()).await?,
            _ => {}
        }
        Ok(missed.holders)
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
        let is_deferrable = |listed: &Listed| {
            let added = missed.edits.iter().filter(|(row, _)| !listed.lacks(row)).count();
            let has_room = added == 0 || listed.pending_changes().len() + added <= PENDING_CHANGES_MAX;
            listed.managed.is_some() && known.leader().is_some() && has_room
        };
        let undeferrable = missed.lacking.iter().find(|name| !is_deferrable(&known.roster[*name]));
        match undeferrable.filter(|_| !self.accepts_partial()) {
            Some(name) => {
                Err(self
                    .incomplete(format!("nothing was changed: {name} has no master, and would keep what is deleted")))
            }
            None => Ok(()),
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
        let repeat = match left.first().filter(|_| missed.edits.iter().all(|(_, edit)| *edit == Edit::Add)) {
            Some(name) => format!("when it has a master, repeat the command with `--broker {name}`"),
            None if missed.edits.iter().any(|(row, _)| row.is_about_users()) => {
                "when it has a master, repeat the command; give a user whose secret has changed a new one with `--reset-secret`".to_owned()
            }
            None => "when it has a master, repeat the command".to_owned(),
        };
        Err(self.incomplete(what).hint(repeat).into())
    }

    /// A request whose outcome is unknown is repeated. That stores the pending changes again, which does no harm.
    async fn store_pending_changes(&self, mut known: KnownGroups, missed: &MissedChange) -> Result<()> {
        let mut retry = Retry::every(&self.env.clock, Duration::from_millis(200)).within(PATIENCE);
        loop {
            let outcome = match known.leader() {
                Some(leader) => self.admin.defer_change(leader, missed).await.map_err(anyhow::Error::from),
                None => Err(Failure::unreachable("no controller leads a majority").into()),
            };
            match outcome {
                Err(error) if is_passing(&error) && !retry.is_over() => retry.pause().await,
                outcome => return outcome,
            }
            known = self.admin.known_groups().await?;
        }
    }
}

/// Whether a server has not judged the request, or has changed its role meanwhile.
fn is_passing(error: &anyhow::Error) -> bool {
    let code = error.downcast_ref::<Error>().and_then(Error::code);
    failure::kind(error) == Kind::Unreachable
        || matches!(
            code,
            Some(response::SYSTEM_BUSY | response::SERVICE_NOT_AVAILABLE | response::CONTROLLER_NOT_LEADER)
        )
}
