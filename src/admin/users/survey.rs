//! Finds the masters at which an interrupted command has left a generated secret. Each run generates another one, so
//! those masters would refuse the repeated request.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use futures::future::join_all;

use crate::admin::each_broker::only_master;
use crate::admin::moving::named;
use crate::admin::text::words;
use crate::admin::{Cluster, Failure, note};
use crate::maps::CollectMap;
use crate::proto::body::access::{UserInfo, UserLimits};
use crate::proto::body::usage::USAGE_ROWS_MAX;
use crate::proto::marks::Row;
use crate::proto::remoting::{Reason, own_request, request};
use crate::proto::roster::Listed;

/// How a master gets the new secret.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Send,
    /// The master will refuse the request. The request is sent only so that the master's reason can be shown.
    ExpectRefusal,
    /// The master has created the user with an earlier secret, so the user is updated instead.
    Overwrite,
    /// The master's group gets a pending change, and copies the user from another replica group.
    Copy,
}

/// The step of each master that has responded, by broker name.
#[derive(Default)]
pub(super) struct Survey(BTreeMap<String, Step>);

impl Survey {
    /// Determines each master's step. Fails if a request with this `code` would leave masters with different secrets.
    pub async fn of(cluster: &Cluster, code: i32, info: &UserInfo) -> Result<Survey> {
        let name = info.username.as_deref().unwrap_or_default();
        let roster = cluster.admin.known_groups().await?.roster;
        let row = Row::User(name.to_owned());
        let asked = roster.iter().filter(|(_, listed)| !listed.lacks(&row)).map(|(broker, listed)| async move {
            Some((broker.clone(), step_for(cluster, listed.routed_master()?, code, info).await?))
        });
        let mut survey = Survey(join_all(asked).await.into_iter().flatten().collect_map());

        // A change is half made only in a cluster where some master lacks it.
        let lacking: BTreeSet<&String> = survey.with(Step::Send).map(|broker| &roster[broker].cluster).collect();
        let overwrites = !lacking.is_empty() && survey.with(Step::Overwrite).next().is_some();
        let may_be_used = overwrites
            && join_all(roster.values().map(|listed| is_unused_at(cluster, listed, name))).await.contains(&false);
        for (broker, step) in &mut survey.0 {
            if !lacking.contains(&roster[broker].cluster) || may_be_used && *step == Step::Overwrite {
                *step = Step::ExpectRefusal;
            }
        }
        let refusing = named(survey.with(Step::ExpectRefusal));
        if code == request::AUTH_CREATE_USER && !lacking.is_empty() && !refusing.is_empty() {
            let failure = Failure::refused(format!("nothing was changed: user `{name}` exists already at {refusing}"));
            return Err(failure.hint("`metaq broker init NEW --from OLD --only-users` copies users").into());
        }
        let stuck = named(survey.with(Step::Copy).filter(|broker| roster[*broker].managed.is_none()));
        if !stuck.is_empty() {
            let again = match code {
                own_request::ROTATE_SECRET => words!("user rotate {} --prompt", name),
                _ => words!("user update {} --reset-secret --prompt", name),
            };
            let failure = Failure::refused(format!("nothing was changed: user `{name}` has another secret at {stuck}"));
            let hint =
                format!("with the old credentials, give the secret that was printed to {}", cluster.command(&again));
            return Err(failure.hint(hint).into());
        }
        let earlier = named(survey.with(Step::Copy).chain(survey.with(Step::Overwrite)));
        if !earlier.is_empty() {
            note!(
                cluster,
                "warning: an unfinished change has left another secret at {earlier}; the new one replaces it"
            );
        }
        Ok(survey)
    }

    pub fn step_at(&self, broker: &str) -> Step {
        self.0.get(broker).copied().unwrap_or(Step::Send)
    }

    pub fn copying(&self) -> Vec<&String> {
        self.with(Step::Copy).collect()
    }

    fn with(&self, step: Step) -> impl Iterator<Item = &String> {
        self.0.iter().filter(move |(_, it)| **it == step).map(|(broker, _)| broker)
    }
}

/// Whether the group's master reports no use of this user since the master started.
async fn is_unused_at(cluster: &Cluster, listed: &Listed, name: &str) -> bool {
    if listed.routed_master().is_none() {
        return false;
    }
    let Some(broker) = &listed.routed else { return false };
    let Ok(usage) = cluster.admin.usage(&only_master(broker)).await else { return false };
    let is_whole = !usage.is_partial && usage.rows.len() < USAGE_ROWS_MAX;
    is_whole && usage.rows.iter().all(|row| row.is_address || row.name != name)
}

/// Determines one master's step. `None` if its users cannot be read.
async fn step_for(cluster: &Cluster, master: &str, code: i32, info: &UserInfo) -> Option<Step> {
    let is_own = cluster.user() == info.username.as_deref();
    let creates = code == request::AUTH_CREATE_USER;
    let (users, acls) = match cluster.admin.users_at(master).await {
        Err(error) if error.reason() == Some(Reason::Unauthenticated) => {
            return Some(if is_own && !creates { Step::Copy } else { Step::ExpectRefusal });
        }
        tables => tables.ok()?,
    };
    let subject = info.username.as_ref().map(|name| format!("User:{name}"));
    let is_as_created = |user: &UserInfo| {
        user.user_type == info.user_type
            && user.user_status.as_deref() != Some("disable")
            && !user.rotating
            && UserLimits::default().changed_by(info.limits).is_ok_and(|limits| limits == user.limits)
            && acls.iter().all(|acl| acl.subject != subject)
    };
    Some(match (users.iter().find(|user| user.username == info.username), creates) {
        (Some(user), true) if !is_own && is_as_created(user) => Step::Overwrite,
        (Some(_), true) | (None, false) => Step::ExpectRefusal,
        (Some(user), false) if code == own_request::ROTATE_SECRET && user.rotating => Step::Copy,
        (Some(_), false) | (None, true) => Step::Send,
    })
}
