//! Finds the registered address of a broker whose address a person has spelt in another way.

use crate::admin::Cluster;
use crate::config::properties;

/// The registered address of the broker that listens at `typed`; `None` if `typed` needs no translation or leads to none.
/// If it is another host or port, the command goes on connecting to `typed`. An address from an HTTP request is never
/// contacted.
pub async fn registered_address(cluster: &Cluster, typed: &str) -> Option<String> {
    if !cluster.caller().is_at_terminal() {
        return None;
    }
    let (host, port) = typed.rsplit_once(':')?;
    let brokers = cluster.admin.all_clusters().await.ok()?.broker_addr_table;
    let all = Vec::from_iter(brokers.values().flat_map(|broker| broker.broker_addrs.values()));
    if all.iter().any(|address| *address == typed) {
        return None;
    }
    let resolve = async |host: &str| match host.trim_matches(['[', ']']).parse() {
        Ok(ip) => vec![ip],
        Err(_) => cluster.env.net.resolve(host).await.unwrap_or_default(),
    };
    let meant = resolve(host).await;
    for address in all {
        let Some((other, _)) = address.rsplit_once(':').filter(|(_, other)| *other == port) else { continue };
        if resolve(other).await.iter().any(|ip| meant.contains(ip)) {
            return Some(address.clone());
        }
    }
    // Inside a container the broker has an address that is in no route, so identify it by its own settings.
    let settings = properties::parse(&cluster.admin.broker_settings(typed).await.ok()?);
    let setting = |key: &str| settings.iter().find(|(name, _)| name == key).map(|(_, value)| value);
    let broker =
        brokers.get(setting("brokerName")?).filter(|broker| Some(&broker.cluster) == setting("brokerClusterName"))?;
    let advertised_port = setting("advertisedPort").filter(|port| *port != "0").or(setting("listenPort"));
    let advertised = setting("brokerIP1").map(|ip| format!("{ip}:{}", advertised_port.map_or(port, String::as_str)));
    let own = broker.broker_addrs.values().find(|address| Some(*address) == advertised.as_ref());
    // With failover, the id in the routes is not that of the settings.
    let has_failover = setting("enableFailover").is_some_and(|it| it == "true");
    let id = if has_failover { None } else { setting("brokerId") };
    let registered = own.or_else(|| broker.broker_addrs.get(&id?.parse().ok()?))?;
    // Do not keep using a service address: the balancer may send the next connection to another member.
    #[cfg(feature = "tokio")]
    if setting("serviceAddress").is_none_or(|service| super::host(service) != host) {
        connect_as_typed(cluster, registered.clone(), typed).await;
    }
    Some(registered.clone())
}

/// Redirects this process's connections for `registered` to `typed`, where the broker has responded. The registered
/// address may work only outside the container.
#[cfg(feature = "tokio")]
async fn connect_as_typed(cluster: &Cluster, registered: String, typed: &str) {
    const CONNECT_LIMIT: std::time::Duration = std::time::Duration::from_secs(3);
    // A connection shows which address of a host name works.
    let connected = cluster.env.connect_within(typed, CONNECT_LIMIT).await;
    if let Ok(at) = connected.and_then(|stream| stream.peer_addr()) {
        cluster.env.own_servers.add(Box::new(move |address: &str| (address == registered).then_some(at)));
    }
}
