//! The text of docs/reference/settings.md. `cli::reference` writes and checks the file.

use serde::Serialize;

use super::apache::Server;
use super::broker::{BrokerConfig, ExtraConfig, RUNTIME_KEYS, STORE_KEYS};
use super::controller::ControllerConfig;
use super::keys;
use super::nameserver::NameServerSettings;
use super::security::{AccessConfig, SecurityConfig};

const INTRODUCTION: &str = "\
# Settings reference

Look up any key of `broker.conf` or `namesrv.conf`. [Configuration](../configuration.md) is the guide: it covers files, flags,
precedence and run-time changes. [Limits](../limits.md) says what happens when a maximum is reached.

The column **Change** says what happens when a request changes the key on a running server:

| Change | Meaning |
| --- | --- |
| live | The new value takes effect without a restart. |
| restart | The new value is saved and takes effect at the next start. |
| startup only | The request is refused. Set the key in the file or with a flag. |
";
const KEYS_HEAD: &str = "| Key | Default | Change | Meaning |\n| --- | --- | --- | --- |\n";

/// A NameServer reads these once, when it starts, and all others at each use.
const NAME_SERVER_RESTART_KEYS: [&str; 3] = ["listenPort", "bindAddress", "scanNotActiveBrokerInterval"];

pub(crate) fn page() -> String {
    let (broker, name_server) = (BrokerConfig::default(), NameServerSettings::default());
    let broker_change =
        |key: &str| change(broker.is_protected(key) || STORE_KEYS.contains(&key), RUNTIME_KEYS.contains(&key));
    let name_server_change = |key: &str| change(name_server.protects(key), !NAME_SERVER_RESTART_KEYS.contains(&key));
    [
        format!("{INTRODUCTION}\n## Broker\n\n{KEYS_HEAD}"),
        rows(&broker, BrokerConfig::DESCRIPTIONS, broker_change),
        rows(&ExtraConfig::default(), ExtraConfig::DESCRIPTIONS, broker_change),
        format!("\n## NameServer\n\n{KEYS_HEAD}"),
        rows(&name_server, NameServerSettings::DESCRIPTIONS, name_server_change),
        rows(&ControllerConfig::default(), ControllerConfig::DESCRIPTIONS, name_server_change),
        format!("\n## TLS and inner credentials\n\nBoth servers take these keys. [Security](../security.md) is the guide.\n\n{KEYS_HEAD}"),
        rows(&SecurityConfig::default(), SecurityConfig::DESCRIPTIONS, broker_change),
        format!("\n## Access control\n\nOnly brokers take these keys.\n\n{KEYS_HEAD}"),
        rows(&AccessConfig::default(), AccessConfig::DESCRIPTIONS, broker_change),
        refused(),
        ignored(),
    ]
    .concat()
}

fn change(is_protected: bool, is_live: bool) -> &'static str {
    match (is_protected, is_live) {
        (true, _) => "startup only",
        (false, true) => "live",
        (false, false) => "restart",
    }
}

fn rows(defaults: &impl Serialize, descriptions: &[&str], change: impl Fn(&str) -> &'static str) -> String {
    let defaults = keys::list(defaults);
    assert_eq!(defaults.len(), descriptions.len(), "serde lists every field, in the order of the table");
    let row = |((key, default), description): (&(String, String), &&str)| {
        format!("| `{key}` | {} | {} | {} |\n", value(default), change(key), description.trim())
    };
    defaults.iter().zip(descriptions).map(row).collect()
}

fn value(text: &str) -> String {
    if text.is_empty() {
        "empty".to_owned()
    } else {
        format!("`{text}`")
    }
}

fn refused() -> String {
    let mut text = String::from(
        "\n## Refused keys\n\nThese keys of Apache RocketMQ turn on a feature that metaq lacks. A server does not start \
         unless they have an accepted value.\n\n| Key | Server | Accepted values | metaq has no |\n| --- | --- | --- | --- |\n",
    );
    let refuses = |server: Server, key: &str| server.refused().any(|refused| refused.key == key);
    let of_name_server = Server::NameServer.refused().filter(|refused| !refuses(Server::Broker, refused.key));
    for refused in Server::Broker.refused().chain(of_name_server) {
        let server = match (refuses(Server::Broker, refused.key), refuses(Server::NameServer, refused.key)) {
            (true, true) => "both",
            (true, false) => "broker",
            (false, _) => "NameServer",
        };
        let accepted: Vec<String> = refused.accepted.iter().copied().map(value).collect();
        text += &format!("| `{}` | {server} | {} | {} |\n", refused.key, accepted.join(", "), refused.feature);
    }
    text
}

fn ignored() -> String {
    let mut text = String::from(
        "\n## Ignored keys\n\nThese keys of Apache RocketMQ are accepted with any value and have no effect. They tune parts \
         that metaq does not have, or they are options of a refused feature.\n",
    );
    for (name, server) in [("Broker", Server::Broker), ("NameServer", Server::NameServer)] {
        let mut keys: Vec<&str> = server.harmless().collect();
        keys.sort_unstable();
        let lines: Vec<String> = keys.chunks(3).map(|keys| keys.join(" ")).collect();
        text += &format!("\n<details><summary>{name}</summary>\n\n```\n{}\n```\n\n</details>\n", lines.join("\n"));
    }
    text
}
