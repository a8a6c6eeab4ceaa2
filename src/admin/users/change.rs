//! Sends a change of a user to every master, in such a way that an interruption locks no user out.
//!
//! A generated secret is given to the caller before any master can have it. A caller that changes its own secret signs
//! with the new one where the old one is refused.

use std::cell::Cell;

use anyhow::Result;

use super::survey::{Step, Survey};
use super::{Secret, warn};
use crate::admin::failure::is_transient;
use crate::admin::text::count;
use crate::admin::{Cluster, Failure, limits, note};
use crate::client::{Credentials, Error};
use crate::proto::body::BrokerData;
use crate::proto::body::access::UserInfo;
use crate::proto::marks::{Edit, Row};
use crate::proto::remoting::{Reason, request};
use crate::server::new_secret;

/// Sends the request with this `code` to every master. `done` is the verb of the closing note.
pub(super) async fn change(
    cluster: &Cluster,
    name: &str,
    (code, done): (i32, &str),
    mut info: UserInfo,
    secret: Option<Secret<'_>>,
) -> Result<()> {
    let (password, on_generated) = match secret {
        None => (None, None),
        Some(Secret::Given(secret)) => (Some(secret), None),
        Some(Secret::Generated(on_generated)) => (Some(new_secret(&cluster.env)), Some(on_generated)),
    };
    info.username = Some(name.to_owned());
    info.password = password;
    let survey = if on_generated.is_some() { Survey::of(cluster, code, &info).await? } else { Survey::default() };
    let own_secret = if cluster.user() == Some(name) { info.password.as_ref() } else { None };
    let renewed = own_secret.map(|secret| cluster.with_credentials(Credentials::new(name, secret))).transpose()?;
    let afterwards = renewed.as_ref().unwrap_or(cluster);

    let on_generated = Cell::new(on_generated);
    let is_handed_out = Cell::new(false);
    let may_be_in_force = Cell::new(false);
    let hand_out = || {
        if let Some((on_generated, secret)) = on_generated.take().zip(info.password.as_ref()) {
            on_generated(secret);
            is_handed_out.set(true);
        }
    };
    let change = async |broker: &BrokerData, master: &str| {
        let step = survey.step_at(&broker.broker_name);
        match step {
            Step::Copy => return Err(Failure::unreachable(format!("{} has another secret", broker.broker_name)).into()),
            Step::Send | Step::Overwrite => hand_out(),
            Step::ExpectRefusal => {}
        }
        let code = if step == Step::Overwrite { request::AUTH_UPDATE_USER } else { code };
        let outcome = send(cluster, renewed.as_ref(), master, code, &info).await.map_err(anyhow::Error::from);
        if outcome.as_ref().err().is_none_or(is_transient) {
            may_be_in_force.set(true);
            hand_out();
        }
        warn(cluster, &broker.broker_name, outcome?);
        limits::confirm(afterwards, master, name, info.limits).await?;
        Ok(true)
    };
    let edits = vec![(Row::User(name.to_owned()), Edit::Replace)];
    let outcome = cluster.change_every_group_as(afterwards, edits, change).await;
    if let Some(renewed) = &renewed {
        renewed.client.close().await;
    }
    if outcome.is_err() && is_handed_out.get() && cluster.caller().is_at_terminal() {
        if may_be_in_force.get() {
            note!(cluster, "warning: the printed secret may be in force; keep it and the old one");
        } else {
            note!(cluster, "note: the printed secret is not in force");
        }
    }
    let masters = outcome?.len();
    let copying = survey.copying();
    let has_copied = !copying.is_empty() && cluster.caught_up(&copying).await.is_ok();
    let changed = masters + if has_copied { copying.len() } else { 0 };
    note!(cluster, "{done} user `{name}` on {}", count(changed as i64, "broker"));
    Ok(())
}

/// Sends the change to one master. If the old secret is refused, retries with `renewed`, which signs with the caller's
/// new secret: an earlier attempt may have put that in force.
async fn send(
    cluster: &Cluster,
    renewed: Option<&Cluster>,
    master: &str,
    code: i32,
    info: &UserInfo,
) -> Result<Option<String>, Error> {
    match (cluster.admin.change_user(master, code, info).await, renewed) {
        (Err(error), Some(renewed)) if error.reason() == Some(Reason::Unauthenticated) => {
            renewed.admin.change_user(master, code, info).await
        }
        (outcome, _) => outcome,
    }
}
