//! The cluster in a file: topics, groups and users' rights, without secrets.

pub(super) mod change;
mod checks;
mod entries;
pub mod export;
pub(super) mod file;
pub(super) mod inventory;
mod prune;
#[cfg(test)]
mod tests;
mod user_entry;
mod users;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;

use self::change::Change;
pub use self::change::Difference;
pub use self::file::{Definition, FILE_BYTES_MAX};
use self::inventory::{users_of, Inventory};
pub use self::users::Secrets;
use crate::admin::text::count;
use crate::admin::topics::order::{fix, repin};
use crate::admin::topics::routes::unrouted;
use crate::admin::topics::shrink::{warn_of_unread_queues, Backlog};
use crate::admin::topics::Kinds;
use crate::admin::users::merge_brokers;
use crate::admin::{note, Cluster, Failure, Plan};
use crate::proto::body::BrokerData;

/// How long NameServers may take to hear of a change.
const ROUTE_LIMIT: Duration = Duration::from_secs(10);

#[derive(Debug, Default, Args)]
pub struct ApplyArgs {
    /// Also delete the topics, groups, users, attributes and rights that the file does not name. A kind that has no list in the
    /// file is left alone
    #[arg(long)]
    pub prune: bool,
}

struct Master {
    broker: BrokerData,
    address: String,
    has: Inventory,
    change: Change,
}

/// A master, and its topics and groups.
struct Surveyed {
    broker: BrokerData,
    address: String,
    has: Inventory,
}

/// Its result is the plan that was carried out.
pub async fn apply(
    cluster: Cluster,
    definition: Definition,
    args: ApplyArgs,
    secrets: Secrets,
) -> Result<Plan<Vec<Difference>, Vec<Difference>>> {
    let surveyed = survey(&cluster).await?;
    plan(cluster, surveyed, definition, args, secrets).await
}

/// The same for a server, which parses the text only once the brokers have let its caller list their topics and groups.
pub async fn apply_text(
    cluster: Cluster,
    source: &str,
    text: &str,
    args: ApplyArgs,
) -> Result<Plan<Vec<Difference>, Vec<Difference>>> {
    let surveyed = survey(&cluster).await?;
    let definition = Definition::parse(source, text.as_bytes())?;
    plan(cluster, surveyed, definition, args, Secrets::default()).await
}

/// It fails if there is no master.
async fn survey(cluster: &Cluster) -> Result<Vec<Surveyed>> {
    let mut surveyed = Vec::new();
    for (mut broker, address) in cluster.admin.every_master().await? {
        // A slave's copy may have a change that its master has lost, and the plan would then leave it out.
        broker.broker_addrs.retain(|_, it| *it == address);
        let has = Inventory::of(cluster, &broker).await?;
        surveyed.push(Surveyed { broker, address, has });
    }
    Ok(surveyed)
}

async fn plan(
    cluster: Cluster,
    surveyed: Vec<Surveyed>,
    definition: Definition,
    args: ApplyArgs,
    mut secrets: Secrets,
) -> Result<Plan<Vec<Difference>, Vec<Difference>>> {
    check_names(&cluster, &definition).await?;
    let mut masters = Vec::new();
    let mut unnamed = Vec::new();
    let mut has_extras = false;
    for Surveyed { broker, address, mut has } in surveyed {
        if definition.users.is_some() {
            has.users = users_of(&cluster, &broker).await?;
        }
        let name = &broker.broker_name;
        let mut wants = definition.wanted_at(name, &has, args.prune)?;
        has_extras |=
            !args.prune && !Change::of(name, &wants, &definition.wanted_at(name, &has, true)?).rows.is_empty();
        keep_backlogs(&cluster, name, &has, &mut wants).await?;
        let change = Change::of(name, &has, &wants).checked()?;
        change.topics.iter().for_each(|topic| warn_of_unread_queues(&cluster, name, topic));
        let master = Master { broker, address, has, change };
        let mut rows = prune::unnamed(&definition, &master);
        if args.prune {
            prune::check(&cluster, &master, &mut rows).await?;
        }
        unnamed.extend(rows);
        masters.push(master);
    }
    cluster.name_lost_brokers().await;
    refuse_lockout(&cluster, &masters)?;
    if !args.prune && (has_extras || !unnamed.is_empty()) {
        unnamed.clear();
        cluster.closing_note("note: the cluster has more than the file names; `--prune --dry-run` lists it".to_owned());
    }
    let rows = masters.iter().flat_map(|master| &master.change.rows).chain(&unnamed).cloned().collect();
    let rows = merge_brokers(rows, |row| &mut row.brokers);
    if rows.is_empty() {
        note!(cluster, "nothing to change: the cluster is as the file says");
        return Ok(Plan::without_change(async { Ok(rows) }));
    }
    let what = format!("{}{}", summary(&rows), cluster.place());
    Ok(Plan::new(what.clone(), rows.clone(), async move {
        pin(&cluster, &masters).await?;
        for master in &masters {
            let unfinished =
                || format!("{} was changed in part or not at all; repeat the command", master.broker.broker_name);
            write(&cluster, master, &mut secrets).await.with_context(unfinished)?;
        }
        prune::delete(&cluster, &masters, &unnamed).await?;
        cluster.closing_note(format!("done: {what}"));
        Ok(rows)
    }))
}

/// As in `create 2 topics, update 1 group`.
pub(super) fn summary(rows: &[Difference]) -> String {
    let mut names = BTreeMap::<_, BTreeSet<_>>::new();
    rows.iter().for_each(|row| _ = names.entry((row.action, row.kind)).or_default().insert(&row.name));
    Vec::from_iter(names.iter().map(|((action, kind), names)| format!("{action} {}", count(names.len() as i64, kind))))
        .join(", ")
}

async fn check_names(cluster: &Cluster, definition: &Definition) -> Result<()> {
    let known = cluster.admin.all_clusters().await?.broker_addr_table;
    if let Some(unknown) = definition.brokers().into_iter().find(|broker| !known.contains_key(*broker)) {
        return Err(cluster.no_broker(unknown, known.keys()).into());
    }
    let kinds = Kinds::of(cluster).await?;
    Ok(definition.refuse_topics(|topic| kinds.kind(topic) != "normal")?)
}

/// The rule of `topic update`: queues with unread messages stay readable.
pub(super) async fn keep_backlogs(
    cluster: &Cluster,
    broker: &str,
    has: &Inventory,
    wants: &mut Inventory,
) -> Result<()> {
    for (name, topic) in &mut wants.topics {
        let kept =
            Backlog::keep(cluster, broker, has.topics.get(name).map_or(0, |old| old.read_queue_nums), topic).await?;
        if !kept.is_empty() {
            note!(cluster, "note: the removed queues of {name} on {broker} stay readable: {kept}; repeat this once they are drained");
        }
    }
    Ok(())
}

/// The command would fail halfway.
fn refuse_lockout(cluster: &Cluster, masters: &[Master]) -> Result<(), Failure> {
    let Some(own) = cluster.user() else { return Ok(()) };
    let changes = masters.iter().filter_map(|master| master.has.users.get(own).zip(master.change.users.get(own)));
    match changes.into_iter().any(|(old, new)| !new.enabled || old.is_super && !new.is_super) {
        true => Err(Failure::refused(format!("the file would disable or demote user `{own}`, who runs this command"))
            .hint("apply it as another super user")),
        false => Ok(()),
    }
}

/// As `topic create --order` and `topic update` do. It comes first, because brokers mark a pinned topic as ordered.
async fn pin(cluster: &Cluster, masters: &[Master]) -> Result<()> {
    let mut changed = BTreeMap::<&str, (bool, BTreeMap<String, i32>)>::new();
    for master in masters {
        for topic in &master.change.topics {
            let (is_ordered, queues) = changed.entry(&topic.topic_name).or_default();
            *is_ordered |= topic.order;
            queues.insert(master.broker.broker_name.clone(), topic.write_queue_nums);
        }
    }
    let pins = if changed.is_empty() { BTreeMap::new() } else { cluster.admin.every_fixed_queues().await? };
    for (topic, (is_ordered, queues)) in changed {
        let was_ordered = masters.iter().any(|master| master.has.topics.get(topic).is_some_and(|old| old.order));
        match (was_ordered, is_ordered, pins.contains_key(topic)) {
            (false, true, false) => fix(cluster, topic, &queues).await?,
            (true, false, true) => cluster.admin.unfix_queues(topic).await?,
            (_, _, true) => repin(cluster, topic, &queues).await?,
            _ => {}
        }
    }
    Ok(())
}

async fn write(
    cluster: &Cluster,
    Master { broker, address, change, .. }: &Master,
    secrets: &mut Secrets,
) -> Result<()> {
    secrets.put_users(cluster, (broker, address), &change.users).await?;
    change.put_groups(cluster, address).await?;
    cluster.admin.put_topics_on(address, &change.topics).await?;
    // A broker registers its topics in the order in which it got them.
    let last = &change.topics[change.topics.len().saturating_sub(1)..];
    let is_routed =
        async || unrouted(cluster, &broker.broker_name, last, |_| true).await.is_ok_and(|missing| missing.is_none());
    if !cluster.until(ROUTE_LIMIT, is_routed).await {
        note!(
            cluster,
            "warning: {} applied the change, but the NameServers' routes do not show it yet",
            broker.broker_name
        );
    }
    Ok(())
}
