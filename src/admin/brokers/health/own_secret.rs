//! Finds a change of the caller's own user that only some replica groups have. The masters that refuse the caller do not
//! show their users, so no comparison of tables finds it.

use super::phrases::named;
use super::{HealthCheck, State};
use crate::admin::Cluster;
use crate::admin::brokers::Broker;
use crate::admin::text::{Value, sentence, words};
use crate::proto::remoting::Reason;

/// Health warns if only some replica groups have a change of the caller's own user.
pub(super) fn row(cluster: &Cluster, all: &[Broker]) -> Option<HealthCheck> {
    let user = cluster.user()?;
    let masters = || all.iter().filter(|broker| broker.id == 0);
    let refuses = |master: &&Broker| {
        master.state.as_ref().is_err_and(|error| error.reason() == Some(Reason::Unauthenticated))
            && masters().any(|other| other.cluster == master.cluster && other.state.is_ok())
    };
    let refusing = named(masters().filter(refuses).map(|master| &master.name))?;
    let reset = words!("`metaq user update {} --reset-secret`", user);
    let what = sentence!(
        "a change of user {0} is unfinished: these credentials are refused only at {1}; repeat that \
         command, such as {2}",
        Value::Command(user.to_owned()),
        refusing,
        Value::command(&reset)
    );
    Some(HealthCheck::new("cluster", None, "-", (State::Warning, what)))
}
