//! Two special results of admin operations: a [`Plan`] of destructive changes to confirm, and [`Partial`] data with a
//! failure.
//!
//! Whoever has seen a plan confirms its [`Extent`]. [`confirm`] then plans again, so that every check sees the cluster as
//! it is now, and runs the new plan only if it stays within that extent.

use std::future::Future;
use std::sync::Arc;

use anyhow::{Result, ensure};
use futures::future::LocalBoxFuture;
use serde::Serialize;
use serde_json::json;

use super::moving::named;
use super::{Cluster, Extent};

/// What a destructive operation is about to do. Nothing changes until `apply` is awaited.
pub struct Plan<Changes, Done = ()> {
    /// One sentence, such as `delete topic Orders on 2 brokers`, and what changes in detail. `None` if there is nothing to
    /// confirm: then `apply` changes nothing, and a dry run awaits it too.
    pub question: Option<(String, Changes)>,
    pub extent: Extent,
    pub apply: LocalBoxFuture<'static, Result<Done>>,
}

/// The refusal of a confirmed plan that would now do more than it showed.
#[derive(Debug, thiserror::Error)]
#[error("the plan is out of date, so nothing was changed")]
pub struct Outdated;

impl Outdated {
    pub const HINT: &str = "if clients keep sending, stop them first, or make the topic read-only";
}

/// Runs the plan that was `shown`. An operation that can leave out what is new does so: see [`Cluster::confirmed`].
///
/// # Errors
/// [`Outdated`], or those of the operation.
pub async fn confirm<Changes, Done, F: Future<Output = Result<Plan<Changes, Done>>>>(
    mut cluster: Cluster,
    shown: Arc<Extent>,
    operation: impl FnOnce(Cluster) -> F,
) -> Result<Done> {
    cluster.confirmed = Some(Arc::clone(&shown));
    let plan = operation(cluster).await?;
    ensure!(plan.extent.is_within(&shown), Outdated);
    plan.apply.await
}

impl Cluster {
    /// Whether somebody reads the plan or has read it. Otherwise it needs no figure that only describes it.
    pub(super) fn shows_plan(&self) -> bool {
        self.limits.plan_rows > 0 || self.confirmed.is_some()
    }

    /// The end of a deletion's sentence that names the replica groups which are down. It adds them to `extent`.
    pub(super) async fn unseen(&self, extent: &mut Extent) -> String {
        let down = if self.shows_plan() { self.admin.lost_brokers().await } else { Default::default() };
        if down.is_empty() {
            return String::new();
        }
        down.iter().for_each(|broker| extent.name(format_args!("all that {broker} has")));
        format!("; down and not counted, but concerned too: {}", named(down))
    }
}

impl<Changes, Done> Plan<Changes, Done> {
    /// A plan that holds only while its sentence and all its changes stay the same.
    pub fn new(what: String, changes: Changes, apply: impl Future<Output = Result<Done>> + 'static) -> Self
    where
        Changes: Serialize,
    {
        let extent = Extent::of([json!([what, changes])]);
        Plan::within(extent, what, changes, apply)
    }

    /// A plan with figures that change by themselves, or that may do less than it showed.
    pub fn within(
        extent: Extent,
        what: String,
        changes: Changes,
        apply: impl Future<Output = Result<Done>> + 'static,
    ) -> Self {
        Plan { question: Some((what, changes)), extent, apply: Box::pin(apply) }
    }

    pub fn without_change(outcome: impl Future<Output = Result<Done>> + 'static) -> Self {
        Plan { question: None, extent: Extent::default(), apply: Box::pin(outcome) }
    }

    /// Returns this plan with `then` applied to its result.
    pub fn and_then<T>(self, then: fn(Done) -> Result<T>) -> Plan<Changes, T>
    where
        Done: 'static,
        T: 'static,
    {
        let apply = self.apply;
        Plan { question: self.question, extent: self.extent, apply: Box::pin(async move { then(apply.await?) }) }
    }
}

/// Data that the command line prints even though the operation has failed.
pub struct Partial<T> {
    pub data: T,
    pub outcome: Result<()>,
}

impl<T> Partial<T> {
    pub fn complete(self) -> Result<T> {
        self.outcome.map(|()| self.data)
    }
}
