//! Changes settings of running servers.

use std::collections::BTreeMap;

use anyhow::Result;
use clap::Args;
use futures::future::{join_all, try_join_all};

use super::reach::{self, Chosen};
use super::stops::{may_stop_sends, why_sends_stop};
use super::{OWN_BROKER_KEY, OWN_NAME_SERVER_KEY};
use crate::admin::brokers::target::{self, Target};
use crate::admin::brokers::tier_orders::on_default_shortened;
use crate::admin::{Cluster, Failure, note, record};
use crate::config::broker::BrokerSettings;
use crate::config::keys::{self, SetError};
use crate::config::nameserver::NameServerSettings;
use crate::config::{promises, properties};
use crate::maps::CollectMap;
use crate::proto::error_texts;
use crate::proto::remoting::{Reason, request};

#[derive(Debug, Args)]
pub struct SetArgs {
    /// A broker name (its master), the address of a master, slave or NameServer, `all` (every master) or `nameserver` (every
    /// NameServer)
    broker: String,
    /// Keys of broker.conf or namesrv.conf with their new values
    #[arg(value_name = "KEY=VALUE", required = true)]
    settings: Vec<String>,
    /// Also change the registered slaves of each master. With failover, they copy settings such as fileReservedTime anyway
    #[arg(long)]
    slaves: bool,
    /// Make the change even if a master would take no send afterwards
    #[arg(long)]
    force: bool,
}

type Settings = BTreeMap<String, String>;

record! {
    ChangedSetting, "";
    server: String, "SERVER";
    address: String, "ADDRESS";
    key: String, "KEY";
    old: Option<String>, "OLD";
    /// The new value, as the server uses it.
    new: String, "NEW";
    /// `now`, `restart`, `none` for an ignored key, or `unknown` at Apache's servers.
    effect: &'static str, "EFFECT";
}

/// A target server, with its settings before the change.
struct Server {
    target: Target,
    chosen: Chosen,
    before: Settings,
}

pub async fn set(cluster: Cluster, args: SetArgs) -> Result<Vec<ChangedSetting>> {
    let changes = changes(&args.settings)?;
    let servers = servers(&cluster, &args).await?;
    // Servers ignore unknown keys, so catch a typo here, before any server has changed.
    for server in &servers {
        for key in changes.keys() {
            check_known(&server.target, &server.before, key)?;
        }
    }
    // Change the masters first. If the command is interrupted, `cluster health` then finds a slave that differs from
    // its master.
    let (masters, others): (Vec<_>, Vec<_>) = servers.into_iter().partition(|server| server.target.id == Some(0));
    if !args.force {
        try_join_all(masters.iter().map(|master| check_sends_go_on(&cluster, master, &changes))).await?;
    }
    let mut rows = Vec::new();
    for servers in [masters, others] {
        for changed in join_all(servers.into_iter().map(|server| change(&cluster, server, &changes))).await {
            rows.extend(changed?);
        }
    }
    if rows.is_empty() {
        return Err(Failure::unreachable("no server has confirmed the change").into());
    }
    rows.sort_by(|one, other| one.server.cmp(&other.server));
    Ok(rows)
}

/// The servers that the arguments select, without those that are skipped.
async fn servers(cluster: &Cluster, args: &SetArgs) -> Result<Vec<Server>> {
    let mut targets = target::nameservers(cluster, &args.broker).await?;
    if targets.is_empty() {
        targets = target::brokers(cluster, &args.broker, args.slaves).await?;
    }
    let are_several = targets.len() > 1;
    let read = async |mut target: Target| -> Result<Option<Server>> {
        let is_master = target.id == Some(0);
        let chosen = if is_master && (args.broker == target.name || args.broker == target::ALL) {
            Chosen::AsMaster
        } else if !is_master && are_several {
            Chosen::AmongOthers
        } else {
            Chosen::Itself
        };
        let text = reach::ask(cluster, &mut target, chosen, async |at: &Target| at.settings(cluster).await).await?;
        Ok(text.map(|text| Server { target, chosen, before: properties::parse(&text).collect_map() }))
    };
    join_all(targets.into_iter().map(&read)).await.into_iter().filter_map(Result::transpose).collect()
}

async fn check_sends_go_on(cluster: &Cluster, master: &Server, changes: &Settings) -> Result<(), Failure> {
    if !changes.keys().any(|key| may_stop_sends(key)) {
        return Ok(());
    }
    // Ignore an error here: the change itself handles a master that is gone.
    let runtime = cluster.admin.broker_state(&master.target.address).await.unwrap_or_default();
    match why_sends_stop(&master.before, changes, &runtime) {
        Some(why) => Err(Failure::refused(format!("sends to {} would stop: {why}", master.target.name))
            .hint("nothing was changed; `--force` makes the change anyway")),
        None => Ok(()),
    }
}

/// Changes one server, and reports that at once, because another server may still fail.
async fn change(cluster: &Cluster, server: Server, changes: &Settings) -> Result<Vec<ChangedSetting>> {
    let Server { mut target, chosen, before } = server;
    let request = async |at: &Target| send(cluster, at, chosen, changes).await;
    let Some(remark) = reach::ask(cluster, &mut target, chosen, request).await? else { return Ok(Vec::new()) };
    let effects: Vec<&str> = changes.keys().map(|key| effect(&target, &before, key, &remark)).collect();
    note_effects(cluster, &target, changes, &effects);

    let hours = |settings: &Settings| settings.get("tieredStoreFileReservedTime")?.parse::<i64>().ok();
    if let Some(hours) = hours(changes).filter(|new| hours(&before) > Some(*new) && target.id == Some(0)) {
        on_default_shortened(cluster, &target, hours).await;
    }
    if let Some(address) = error_texts::new_address(&remark) {
        note!(cluster, "warning: clients are now sent to {address}, but the broker still listens where it did");
    }
    let has_failover = before.get("enableFailover").is_some_and(|value| value == "true");
    let is_lone_slave = has_failover && chosen == Chosen::Itself && target.id != Some(0);
    for key in changes.keys().filter(|key| is_lone_slave && promises::is_promised(key)) {
        note!(
            cluster,
            "warning: only this slave has the new {key}, and a value that was set for its group replaces it"
        );
    }

    for (key, effect) in changes.keys().zip(&effects) {
        if has_failover && target.id == Some(0) && *effect == "restart" && promises::is_promised(key) {
            note!(cluster, "the slaves of {} copy {key}; restart them too", target.name);
        }
    }

    let replaced = |key: &str| error_texts::replaced_setting(&remark, key);
    for (warning, _) in changes.keys().filter_map(|key| replaced(key)) {
        note!(cluster, "warning: {} at {}: {warning}", target.name, target.address);
    }

    let rows = changes.iter().zip(effects).map(|((key, value), effect)| ChangedSetting {
        server: target.name.clone(),
        address: target.address.clone(),
        key: key.clone(),
        old: before.get(key).cloned(),
        new: replaced(key).map_or(keys::hidden(key, value), |(_, used)| used).to_owned(),
        effect,
    });
    Ok(rows.collect())
}

/// Parses the `KEY=VALUE` arguments. If a key is repeated, its last value wins.
fn changes(pairs: &[String]) -> Result<Settings, Failure> {
    let change = |pair: &String| match pair.split_once('=') {
        Some((key, value)) if !key.trim().is_empty() => Ok((key.trim().to_owned(), value.trim().to_owned())),
        _ => Err(Failure::usage(format!("`{}` is not KEY=VALUE", keys::shown(pair)))),
    };
    pairs.iter().map(change).collect()
}

/// A key is known if the server lists it, or if it is one of Apache's that metaq ignores or refuses.
fn check_known(target: &Target, settings: &Settings, key: &str) -> Result<(), Failure> {
    if settings.contains_key(key) {
        return Ok(());
    }
    let tried = if target.is_nameserver() {
        NameServerSettings::default().set(key, "")
    } else {
        BrokerSettings::default().set(key, "")
    };
    match tried {
        Err(error @ SetError::UnknownKey { .. }) => {
            Err(Failure::refused(error.to_string()).hint("nothing was changed"))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Sends the changes to one server, and returns the remark of its response.
async fn send(cluster: &Cluster, target: &Target, chosen: Chosen, changes: &Settings) -> Result<String> {
    let code = if target.is_nameserver() { request::UPDATE_NAMESRV_CONFIG } else { request::UPDATE_BROKER_CONFIG };
    let mut text = String::new();
    for (key, value) in changes {
        properties::write(&mut text, key, value);
    }
    let answer = if chosen == Chosen::AsMaster {
        cluster.admin.configure_master(&target.address, text).await
    } else {
        cluster.admin.change_with(&target.address, code, text.into_bytes()).await
    };
    match answer {
        Err(error) if error.reason() == Some(Reason::ProtectedSetting) => {
            let what = format!(
                "{} refused: a request cannot change paths, security settings or keys in configBlackList",
                target.address
            );
            Err(Failure::refused(what).hint("change the key in the settings file and restart the server").into())
        }
        answer => Ok(answer?),
    }
}

/// When a saved value takes effect: `now`, after a `restart`, or `none` for an ignored key. Apache's servers do not
/// say: `unknown`.
fn effect(target: &Target, before: &Settings, key: &str, remark: &str) -> &'static str {
    let key_of_metaq = if target.is_nameserver() { OWN_NAME_SERVER_KEY } else { OWN_BROKER_KEY };
    let needs_restart = if target.is_nameserver() {
        // A NameServer's response does not name the keys that it reads only at its start.
        !NameServerSettings::is_live(key)
    } else {
        error_texts::needs_restart(remark, key)
    };
    if !before.contains_key(key) || error_texts::ignores_setting(remark, key) {
        "none"
    } else if !before.contains_key(key_of_metaq) {
        "unknown"
    } else if needs_restart {
        "restart"
    } else {
        "now"
    }
}

fn note_effects(cluster: &Cluster, target: &Target, changes: &Settings, effects: &[&str]) {
    let server = format!("{} at {}", target.name, target.address);
    for (effect, before, behind) in [
        ("now", "changed", "; in effect now"),
        ("restart", "saved", "; restart the server for it to take effect"),
        ("unknown", "saved", "; Apache RocketMQ does not say which keys need a restart"),
        ("none", "warning: ignored", "; it has no effect there"),
    ] {
        let with_effect = changes.keys().zip(effects).filter(|(_, of_key)| **of_key == effect);
        let keys: Vec<&str> = with_effect.map(|(key, _)| key.as_str()).collect();
        if !keys.is_empty() {
            note!(cluster, "{before} {} on {server}{behind}", keys.join(", "));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_nameserver_needs_a_restart_for_its_port() {
        let nameserver = Target { name: "nameserver".into(), id: None, address: "a:1".into() };
        let before = properties::parse(&NameServerSettings::default().to_properties()).into_iter().collect();
        assert_eq!(["listenPort", "maxBrokers"].map(|key| effect(&nameserver, &before, key, "")), ["restart", "now"]);
    }

    #[test]
    fn no_effect_is_promised_for_an_apache_broker() {
        let broker = Target { name: "a".into(), id: Some(0), address: "a:1".into() };
        let before = Settings::from([("flushDiskType".into(), "ASYNC_FLUSH".into())]);
        assert_eq!(effect(&broker, &before, "flushDiskType", ""), "unknown");
        assert_eq!(effect(&broker, &before, "sessionThreads", ""), "none");
    }
}
