//! Authorization after a request's arrival, for stored messages and for long polls whose rights may be revoked. Also
//! applies changes of users.

use std::sync::Arc;
use std::time::Duration;

use super::routes::Routes;
use crate::access::{Actions, Caller, ChangeError, Denied, Need, Rules, Table, shown};
use crate::actors::broker::slave_sync::stamps::stamp;
use crate::actors::broker::slave_sync::users;
use crate::actors::security::{AccessControl, Snapshot};
use crate::actors::state::{Lane, Log, Node, Replication, store_failure};
use crate::broker::BrokerError;
use crate::env::Canary;
use crate::proto::PhysicalOffset;
use crate::store::{StoreError, Wait};

/// How long a change of ACL users waits for the slaves to copy it. Apache's tools wait 5 s for the response.
const COPY_LIMIT: Duration = Duration::from_secs(2);

/// The authorization of a request: its caller and the rights that it needs. It is kept so that the request can be
/// checked again later.
#[derive(Clone)]
pub(crate) struct Ticket {
    pub caller: Caller,
    pub code: i32,
    pub needs: Vec<Need<'static>>,
    /// The version of the access rules against which the request was last checked.
    pub seen: Snapshot,
}

/// Why a request that passed the first authorization check fails a later one.
pub(crate) enum Invalid {
    Denied(Denied),
    /// The stored message that the request refers to cannot be read.
    Message(BrokerError),
}

impl Ticket {
    /// For a request that refers to stored messages by log position, checks the caller's rights on each message's
    /// topic.
    pub(crate) async fn check_messages(&self, node: &Node, log: &Log, lane: &Lane) -> Result<(), Invalid> {
        if self.caller.is_super()
            || !self.seen.rules.authorizes(self.code)
            || node.env.canary(Canary::MessageOfAnyTopic)
        {
            return Ok(());
        }
        for need in &self.needs {
            if let Need::Message { offset, actions } = *need {
                crate::sometimes!("a right was checked on the topic of a message named by position");
                let record = listed_record(log, lane, offset).await.map_err(Invalid::Message)?;
                let rules = &self.seen.rules;
                rules.permit(&self.caller, self.code, &Need::of_record(&record, actions)).map_err(Invalid::Denied)?;
                if actions.overlaps(Actions::SUB) {
                    rules.permit_retries(&self.caller, self.code, &record, actions).map_err(Invalid::Denied)?;
                }
            }
        }
        Ok(())
    }

    /// Checks the caller's rights on the `records` that a pull has read from a retry topic.
    pub(crate) fn check_retries(&self, records: &[u8]) -> Result<(), Denied> {
        self.seen.rules.permit_retries(&self.caller, self.code, records, Actions::SUB)
    }

    /// Authorizes the request again if the access rules have changed.
    pub(crate) fn renew(&mut self, access: &AccessControl) -> Result<(), Denied> {
        if !access.refresh(&mut self.seen) {
            return Ok(());
        }
        let rules: &Rules = &self.seen.rules;
        self.caller = rules.renew(&self.caller)?;
        self.needs.iter().try_for_each(|need| rules.permit(&self.caller, self.code, need))
    }

    /// Completes when a change of the access rules revokes the request's authorization.
    pub(crate) async fn revoked(&mut self, access: &AccessControl) -> Denied {
        loop {
            access.changed(&self.seen).await;
            if let Err(denied) = self.renew(access) {
                return denied;
            }
        }
    }
}

async fn listed_record(log: &Log, lane: &Lane, offset: i64) -> Result<Vec<u8>, BrokerError> {
    let missing = BrokerError::NoMessageAtOffset { offset };
    let Ok(at) = u64::try_from(offset).map(PhysicalOffset) else { return Err(missing) };
    let store = Arc::clone(&log.store);
    let read = move |wait| {
        let mut record = Vec::new();
        store.listed_record_at(wait, at, &mut record).map(|()| record)
    };
    let record = match read(Wait::Never) {
        Err(error) if error.is_cold() => lane.run(move || read(Wait::ForDevice)).await,
        record => record,
    };
    let record = log.or_from_bucket(lane, record).await;
    record.map_err(|error| if matches!(error, StoreError::NoRecord { .. }) { missing } else { store_failure(&error) })
}

/// Fetches the ACL users of another broker of this cluster, from the master that the NameServers list for `name`.
pub(crate) async fn users_of_broker(node: &Node, routes: &Routes, name: &str) -> Result<Table, ChangeError> {
    let failed =
        |why: &dyn std::fmt::Display| ChangeError::Failed(format!("cannot copy the users of {}: {why}", shown(name)));
    if !node.role.takes_writes() {
        return Err(failed(&BrokerError::NotAMaster));
    }
    if !node.access.has_members() {
        return Err(failed(&"both brokers need the same inner credentials"));
    }
    // Every broker has a topic named after its cluster, so that topic's route lists all brokers.
    let route = routes.of(node, &node.settings().config.broker_cluster_name).await.map_err(|error| failed(&error))?;
    let master =
        route.broker_datas.iter().find(|broker| broker.broker_name == name).and_then(|it| it.broker_addrs.get(&0));
    let master = master.ok_or_else(|| failed(&"this cluster has no such master"))?;
    users::fetch_from(node, master).await.map_err(|error| failed(&format!("{error:#}")))
}

/// Saves and applies a change of ACL users or policies, and waits for the slaves to copy it. Returns the ids of the
/// slaves that lack it.
///
/// With automatic failover, it fails unless the whole in-sync set has the change. If no credentials for requests
/// between servers are configured, slaves cannot copy users, so it does not wait for them.
pub(crate) async fn change_users(
    node: &Node,
    replication: &Replication,
    change: impl FnOnce(&mut Table) -> Result<(), ChangeError> + Send + 'static,
) -> Result<Vec<u64>, ChangeError> {
    let access = &node.access;
    if access.is_from_file() {
        return Err(ChangeError::Failed("with aclEnable, users and rights are changed in plain_acl.yml".to_owned()));
    }
    let changed = access.change(change).await;
    if node.member().is_some() && access.has_members() && !node.env.canary(Canary::TablesNotAwaited) {
        // Wait for replication even if the change was refused. An error such as "the user exists" must not be based on
        // an earlier change that a failover could still lose.
        stamp(replication).await.map_err(|error| ChangeError::NotConfirmed(error.to_string()))?;
        return changed.map(|()| members_outside_the_set(node));
    }
    changed?;
    if !node.role.takes_writes() || !access.has_members() || node.env.canary(Canary::RevocationNotAwaited) {
        return Ok(Vec::new());
    }
    let lacking =
        || replication.group.get().slaves.into_iter().filter(|slave| !access.is_copied_by(*slave)).collect::<Vec<_>>();
    let copied = async {
        loop {
            let reports = access.copied.count();
            if lacking().is_empty() {
                return;
            }
            access.copied.since(reports).await;
        }
    };
    node.env.clock.timeout(COPY_LIMIT, copied).await;
    Ok(lacking())
}

/// With automatic failover, returns the ids of the replica group's brokers that are outside the in-sync set. A change
/// of users does not wait for them.
fn members_outside_the_set(node: &Node) -> Vec<u64> {
    let Some(group) = node.member().and_then(|member| member.group()) else { return Vec::new() };
    group.members.keys().copied().filter(|id| !group.set.contains(id)).collect()
}
