//! The text of docs/reference/settings.md. `cli::reference` writes and checks the file.

use serde::Serialize;

use super::apache::Server;
use super::broker::{BrokerConfig, ExtraConfig};
use super::controller::ControllerConfig;
use super::keys;
use super::nameserver::NameServerSettings;
use super::rows::Row;
use super::security::{AccessConfig, SecurityConfig};

const INTRODUCTION: &str = "\
# Settings reference

Look up any key of `broker.conf` or `namesrv.conf`. [Configuration](../configuration.md) is the guide: it covers files, flags,
precedence and run-time changes. [Bounds](bounds.md) says what happens when a maximum is reached.

The column **Change** says what happens when a request changes the key on a running server:

| Change | Meaning |
| --- | --- |
| live | The new value takes effect without a restart. |
| restart | The new value is saved and takes effect at the next start. |
| startup only | The request is refused. Set the key in the file or with a flag. |
";
const KEYS_HEAD: &str = "| Key | Default | Change | Meaning |\n| --- | --- | --- | --- |\n";

pub(crate) fn page() -> String {
    let of_broker = |key: &str| BrokerConfig::default().is_protected(key);
    let of_name_server = |key: &str| NameServerSettings::default().protects(key);
    [
        format!("{INTRODUCTION}\n## Broker\n\n{KEYS_HEAD}"),
        table::<BrokerConfig>(BrokerConfig::ROWS, BrokerConfig::DESCRIPTIONS, of_broker),
        table::<ExtraConfig>(ExtraConfig::ROWS, ExtraConfig::DESCRIPTIONS, of_broker),
        format!("\n## NameServer\n\n{KEYS_HEAD}"),
        table::<NameServerSettings>(NameServerSettings::ROWS, NameServerSettings::DESCRIPTIONS, of_name_server),
        table::<ControllerConfig>(ControllerConfig::ROWS, ControllerConfig::DESCRIPTIONS, of_name_server),
        format!("\n## TLS and inner credentials\n\nBoth servers take these keys. [Security](../security.md) is the guide.\n\n{KEYS_HEAD}"),
        table::<SecurityConfig>(SecurityConfig::ROWS, SecurityConfig::DESCRIPTIONS, of_broker),
        format!("\n## Access control\n\nOnly brokers take these keys.\n\n{KEYS_HEAD}"),
        table::<AccessConfig>(AccessConfig::ROWS, AccessConfig::DESCRIPTIONS, of_broker),
        refused(),
        ignored(),
    ]
    .concat()
}

fn table<T: Default + Serialize>(rows: &[Row], descriptions: &[&str], is_protected: fn(&str) -> bool) -> String {
    let defaults = keys::list(&T::default());
    assert_eq!(defaults.len(), rows.len(), "serde lists every field, in the order of the table");
    let line = |(((key, default), row), description): ((&(String, String), &Row), &&str)| {
        let change = match row.is_live {
            _ if is_protected(key) || row.locates_store => "startup only",
            true => "live",
            false => "restart",
        };
        format!("| `{key}` | {} | {change} | {}{}{} |\n", value(default), description.trim(), range(row), used(row))
    };
    defaults.iter().zip(rows).zip(descriptions).map(line).collect()
}

fn range(row: &Row) -> String {
    match (row.min, row.max) {
        (0, None) => String::new(),
        (min, None) => format!(" Minimum {min}."),
        (0, Some((max, in_words))) => format!(" Maximum {max} ({in_words})."),
        (min, Some((max, in_words))) => format!(" From {min} to {max} ({in_words})."),
    }
}

fn used(row: &Row) -> String {
    match row.used {
        (0, u64::MAX) => String::new(),
        (min, u64::MAX) => format!(" Less than {min} counts as {min}."),
        (0, max) => format!(" More than {max} counts as {max}."),
        (min, max) => format!(" A value outside of {min} to {max} counts as the nearer bound."),
    }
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
