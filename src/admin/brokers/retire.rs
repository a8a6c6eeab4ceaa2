//! Takes a replica group out of the cluster's list. It deletes no file, and can be undone.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use clap::Args;

use super::controllers::{leader, no_controller};
use super::replica_groups::{row, ReplicaGroup};
use crate::admin::moving::named;
use crate::admin::moving::remaining::{remaining, Patience, RemainingArgs};
use crate::admin::text::words;
use crate::admin::topics::order::store_lists;
use crate::admin::{note, Cluster, Failure, Plan};
use crate::client::KnownGroups;
use crate::proto::controller::Order;
use crate::proto::key_queues::{self, KeyQueues};
use crate::proto::roster::{KNOWN_NAMES, RETIRED_NAMES};

/// How long the command waits for the members to leave the routes.
const LEAVE_LIMIT: Duration = Duration::from_secs(5);

#[derive(Debug, Args)]
pub struct RetireArgs {
    /// Broker name (brokerName)
    broker: String,
    /// Also if it still has messages to deliver, keys of ordered topics, or a change that others lack. Those keys move without
    /// a pause
    #[arg(long)]
    force: bool,
    /// Give up dead letters, given-up transactions and topics that no group reads, as with `broker replace`
    #[arg(long)]
    abandon: bool,
    /// Give up the messages that this group has not consumed; repeatable
    #[arg(long, value_name = "GROUP")]
    ignore_group: Vec<String>,
    /// Let the members of a retired group return
    #[arg(long, conflicts_with = "force")]
    undo: bool,
}

pub async fn retire(cluster: Cluster, args: RetireArgs) -> Result<Plan<Vec<ReplicaGroup>>> {
    if cluster.is_one_broker() {
        return Err(Failure::usage("retiring a replica group concerns all others").hint("omit `--broker`").into());
    }
    let known = cluster.admin.known_groups().await?;
    let name = args.broker.clone();
    if args.undo {
        return reinstate(cluster, known, name);
    }
    let keyed = topics_with_keys_at(&cluster, &name).await?;
    let Some(listed) = known.roster.get(&name) else {
        if !known.retired.contains(&name) {
            return Err(cluster.no_broker(&name, known.roster.keys()).into());
        }
        // An earlier try may have ended halfway.
        let what = format!("finish retiring {name}");
        return Ok(Plan::new(what, Vec::new(), async move { finish(&cluster, &known, &name, keyed).await }));
    };
    if !args.force {
        refuse_keys(&cluster, &name, &keyed)?;
        match (&listed.routed, listed.routed_master()) {
            (_, Some(_)) => refuse_remaining(&cluster, &args).await?,
            (Some(_), None) => {
                let failure = Failure::unreachable(format!("{name} has no master, so its messages cannot be checked"));
                return Err(failure.hint("wait for its election, stop its members, or pass `--force`").into());
            }
            (None, None) => {}
        }
    }
    let is_checked = listed.routed_master().is_some() && !args.force;
    let loss = if is_checked { "" } else { "; no client can read the messages that it still has" };
    let what = format!("retire {name}{}{loss}", cluster.context());
    let changes = vec![row(&known, &name, listed)];
    let has_failover = listed.managed.is_some();
    Ok(Plan::new(what, changes, async move {
        if has_failover {
            let leader = leader(&cluster, known.controllers.as_ref().ok_or_else(no_controller)?)?;
            cluster.admin.order(leader, &Order::Retire { name: name.clone(), force: args.force }).await?;
        }
        finish(&cluster, &known, &name, keyed).await?;
        match (has_failover, known.roster[&name].routed.is_some()) {
            (true, true) => {
                let has_left =
                    async || cluster.admin.clusters().await.is_ok_and(|it| !it.broker_addr_table.contains_key(&name));
                cluster.until(LEAVE_LIMIT, has_left).await;
                note!(cluster, "its members stop by themselves; their folders stay");
            }
            (false, true) => note!(cluster, "stop its brokers; the NameServers no longer let them register"),
            _ => {}
        }
        cluster.hint("undo it with", &words!("broker retire {} --undo", name));
        Ok(())
    }))
}

/// Takes the name off the NameServers' list, and off the lists of ordered topics.
async fn finish(
    cluster: &Cluster,
    known: &KnownGroups,
    name: &str,
    mut keyed: BTreeMap<String, KeyQueues>,
) -> Result<()> {
    if known.controllers.as_ref().is_none_or(|all| all.managed(name).is_none() && !all.overview.retired.contains(name))
    {
        let of_cluster = known.roster.get(name).map_or("", |listed| &listed.cluster);
        cluster.admin.put_kv(RETIRED_NAMES, name, of_cluster).await?;
        cluster.admin.delete_kv(KNOWN_NAMES, name).await?;
    }
    keyed.values_mut().for_each(|list| _ = list.remove(name));
    let at_nameservers = cluster.admin.key_queues_by_topic().await?;
    for (topic, list) in keyed.iter().filter(|(topic, _)| at_nameservers.contains_key(*topic)) {
        match list.is_empty() {
            true => cluster.admin.unfix_queues(topic).await?,
            false => cluster.admin.fix_queues(topic, list).await?,
        }
    }
    if known.roster.iter().any(|(other, listed)| other != name && listed.routed_master().is_some()) {
        store_lists(
            cluster,
            keyed.into_iter().map(|(topic, list)| (topic, Some(list).filter(|it| !it.is_empty()))).collect(),
        )
        .await?;
    }
    note!(cluster, "{name} is retired");
    Ok(())
}

fn reinstate(cluster: Cluster, known: KnownGroups, name: String) -> Result<Plan<Vec<ReplicaGroup>>> {
    if !known.retired.contains(&name) {
        return Err(Failure::refused(format!("`{name}` is not retired")).into());
    }
    Ok(Plan::new(format!("let the members of {name} return"), Vec::new(), async move {
        match known.controllers.as_ref().filter(|all| all.overview.retired.contains(&name)) {
            Some(all) => {
                drop(cluster.admin.order(leader(&cluster, all)?, &Order::Reinstate { name: name.clone() }).await?)
            }
            None => {
                cluster.admin.delete_kv(RETIRED_NAMES, &name).await?;
                note!(
                    cluster,
                    "warning: without failover, {name} keeps its old users and secrets; repeat each revocation"
                );
            }
        }
        note!(cluster, "{name} belongs to the cluster again; start its members");
        cluster.hint("see which changes it has missed with", "cluster health");
        Ok(())
    }))
}

/// The lists that name a broker, from the NameServers and from the topics of the brokers that run.
pub(super) async fn topics_with_keys_at(cluster: &Cluster, name: &str) -> Result<BTreeMap<String, KeyQueues>> {
    let mut lists = cluster.admin.key_queues_by_topic().await?;
    for broker in cluster.admin.clusters().await?.broker_addr_table.into_values() {
        let topics = match cluster.admin.topics_on(&broker).await {
            Err(_) if broker.broker_name == name => continue,
            topics => topics?,
        };
        lists.extend(topics.into_iter().filter_map(|(topic, config)| Some((topic, key_queues::of(&config)?))));
    }
    lists.retain(|_, list| list.contains_key(name));
    Ok(lists)
}

fn move_hint(cluster: &Cluster, name: &str) -> String {
    let replace = cluster.command(&words!("broker replace {} --with OTHER --ordered pause --plan FILE", name));
    format!("{replace} empties a replica group that runs; `--abandon` and `--ignore-group` work as there, and `--force` retires it anyway")
}

fn refuse_keys(cluster: &Cluster, name: &str, keyed: &BTreeMap<String, KeyQueues>) -> Result<(), Failure> {
    match keyed.is_empty() {
        true => Ok(()),
        false => {
            Err(Failure::refused(format!("{name} has keys of {}", named(keyed.keys()))).hint(move_hint(cluster, name)))
        }
    }
}

async fn refuse_remaining(cluster: &Cluster, args: &RetireArgs) -> Result<()> {
    let name = &args.broker;
    let patience = Patience { settle: Duration::ZERO, ignore_group: args.ignore_group.clone(), abandon: args.abandon };
    let found =
        remaining(cluster, &RemainingArgs { broker: name.to_owned(), patience: patience.clone(), since: None }).await?;
    match found.left.iter().any(|left| left.blocks) {
        true => Err(Failure::refused(format!("{name} is not empty: {}", found.awaited(&patience)))
            .hint(move_hint(cluster, name))
            .into()),
        false => Ok(()),
    }
}
