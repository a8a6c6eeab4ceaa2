//! Resolves a command's BROKER argument to server addresses. It returns only addresses that are in the routes or among
//! the command's NameServers.

use anyhow::Result;

use super::master;
use crate::admin::{Cluster, Failure, Needs, note};
use crate::proto::body::BrokerData;

/// The BROKER argument that selects every broker, unless a broker has this name.
pub const ALL: &str = "all";
/// The BROKER argument that selects every NameServer, unless a broker has this name.
pub const NAMESERVERS: &str = "nameserver";

/// A server process.
pub(super) struct Target {
    /// The broker name, or [`NAMESERVERS`].
    pub name: String,
    /// `None` for a NameServer.
    pub id: Option<i64>,
    pub address: String,
}

impl Target {
    pub fn is_nameserver(&self) -> bool {
        self.id.is_none()
    }

    /// Runs `read` with the target's address. For a master it retries through an election, and stores the new master's
    /// address.
    pub async fn read<T>(&mut self, cluster: &Cluster, read: impl AsyncFn(&str) -> Result<T>) -> Result<T> {
        if self.id != Some(0) {
            return read(self.address.as_str()).await;
        }
        let broker_addrs = [(0, self.address.clone())].into();
        let broker = BrokerData { broker_name: self.name.clone(), broker_addrs, ..BrokerData::default() };
        let at_master =
            async |_: &BrokerData, master: &str| read(master).await.map(|answer| (master.to_owned(), answer));
        let (address, answer) = cluster.read_master(&broker, at_master).await?;
        self.address = address;
        Ok(answer)
    }
}

/// The NameServers that the argument `word` selects; empty if it selects brokers.
pub(super) async fn nameservers(cluster: &Cluster, word: &str) -> Result<Vec<Target>> {
    let all = word == NAMESERVERS && !cluster.admin.all_clusters().await?.broker_addr_table.contains_key(word);
    let listed = cluster.admin.nameservers();
    let selected = if all {
        cluster.admin.working_nameservers().await?
    } else {
        listed.iter().filter(|address| *address == word).cloned().collect()
    };
    for address in listed.iter().filter(|address| all && !selected.contains(address)) {
        note!(cluster, "warning: the NameServer {address} is down or cut off, and is left out; it keeps its settings");
    }
    Ok(selected.into_iter().map(|address| Target { name: NAMESERVERS.to_owned(), id: None, address }).collect())
}

/// The process at an address, or the master of a broker name or of [`ALL`] brokers; at least one.
pub(super) async fn brokers(cluster: &Cluster, word: &str, with_slaves: bool) -> Result<Vec<Target>> {
    let mut table = cluster.admin.clusters().await?.broker_addr_table;
    if word == ALL && !table.contains_key(ALL) {
        // This call waits for any election to end.
        cluster.every_group(Needs::Master).await?;
        table = cluster.admin.clusters().await?.broker_addr_table;
    } else if !with_slaves && table.get(word).is_some_and(|broker| !broker.broker_addrs.contains_key(&0)) {
        cluster.await_elections(|name| name == word).await?;
        table = cluster.admin.clusters().await?.broker_addr_table;
    }
    let registered = super::spelling::registered_address(cluster, word).await;
    let word = registered.as_deref().unwrap_or(word);
    let at_address = table.values().flat_map(members).find(|member| member.address == word);
    let selected: Vec<&BrokerData> = match (table.get(word), at_address) {
        (Some(broker), _) => vec![broker],
        (None, Some(member)) if with_slaves && member.id == Some(0) => vec![&table[&member.name]],
        (None, Some(member)) => return Ok(vec![member]),
        (None, None) if word == ALL => table.values().collect(),
        (None, None) => {
            // `master` builds the error that suggests a similar name. It succeeds only if the broker has just
            // registered.
            let (name, address) = master(cluster, word).await?;
            return Ok(vec![Target { name, id: Some(0), address }]);
        }
    };
    let targets: Vec<Target> =
        selected.iter().copied().flat_map(members).filter(|member| with_slaves || member.id == Some(0)).collect();
    if targets.is_empty() {
        let what = selected.first().map(|broker| format!("broker `{}` has no master", broker.broker_name));
        let failure = Failure::unreachable(what.unwrap_or_else(|| "no broker is registered".to_owned()));
        return Err(failure.hint(format!("{} shows the brokers", cluster.command("cluster health"))).into());
    }
    for broker in selected.iter().filter(|broker| !broker.broker_addrs.contains_key(&0)) {
        note!(cluster, "warning: {} has no master; repeat the command when it has one", broker.broker_name);
    }
    Ok(targets)
}

/// A broker's master, then its slaves.
pub(super) fn members(broker: &BrokerData) -> impl Iterator<Item = Target> + '_ {
    let member = |(id, address): (&i64, &String)| Target {
        name: broker.broker_name.clone(),
        id: Some(*id),
        address: address.clone(),
    };
    broker.broker_addrs.iter().map(member)
}
