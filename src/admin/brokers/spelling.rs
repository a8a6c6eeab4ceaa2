//! Finds the registered address of a broker whose address a person has spelt in another way.

use crate::admin::Cluster;
use crate::config::properties;

/// The registered address of the broker that listens at `typed`; `None` if `typed` needs no translation or leads to none.
/// An address from an HTTP request is never contacted.
pub async fn registered_address(cluster: &Cluster, typed: &str) -> Option<String> {
    let (host, port) = typed.rsplit_once(':').filter(|_| cluster.caller().is_at_terminal())?;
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
    // Inside a container the broker is at an address that no route has, and only it can say who it is.
    let settings = properties::parse(&cluster.admin.broker_settings(typed).await.ok()?);
    let setting = |key: &str| settings.iter().find(|(name, _)| name == key).map(|(_, value)| value);
    let broker =
        brokers.get(setting("brokerName")?).filter(|broker| Some(&broker.cluster) == setting("brokerClusterName"))?;
    let own = broker.broker_addrs.values().find(|address| {
        Some(address.as_str())
            == setting("brokerIP1")
                .map(|ip| format!("{ip}:{}", setting("listenPort").map_or(port, String::as_str)))
                .as_deref()
    });
    // With failover, the id in the routes is not that of the settings.
    let id = setting("brokerId").filter(|_| setting("enableFailover").is_none_or(|it| it != "true"));
    own.or_else(|| broker.broker_addrs.get(&id?.parse().ok()?)).cloned()
}
