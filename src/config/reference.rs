//! The text of docs/reference/settings.md. `cli::reference` writes and checks the file.

use super::apache::Server;
use super::entries::{self, Entry};

const INTRODUCTION: &str = "\
# Settings reference

Look up any key of `broker.conf` or `namesrv.conf`. [Configuration](../configuration.md) is the guide: it covers files, flags,
precedence and run-time changes. [Bounds](../bounds.md) says what happens when a maximum is reached.

The column **Change** says what happens when a request changes the key on a running server:

| Change | Meaning |
| --- | --- |
| live | The new value takes effect without a restart. |
| restart | The new value is saved and takes effect at the next start. |
| startup only | The request is refused. Set the key in the file or with a flag. |
";
const KEYS_HEAD: &str = "| Key | Default | Change | Meaning |\n| --- | --- | --- | --- |\n";

pub(crate) fn page() -> String {
    [
        format!("{INTRODUCTION}\n## Broker\n\n{KEYS_HEAD}"),
        table(&entries::broker_only()),
        format!("\n## NameServer\n\n{KEYS_HEAD}"),
        table(&entries::name_server_only()),
        format!("\n## TLS and inner credentials\n\nBoth servers take these keys. [Security](../security.md) is the guide.\n\n{KEYS_HEAD}"),
        table(&entries::of_both_servers()),
        format!("\n## Access control\n\nOnly brokers take these keys.\n\n{KEYS_HEAD}"),
        table(&entries::access_control()),
        refused(),
        ignored(),
    ]
    .concat()
}

fn table(entries: &[Entry]) -> String {
    let line = |Entry { key, default, change, meaning, .. }: &Entry| {
        format!("| `{key}` | {} | {change} | {meaning} |\n", value(default))
    };
    entries.iter().map(line).collect()
}

fn value(text: &str) -> String {
    if text.is_empty() { "empty".to_owned() } else { format!("`{text}`") }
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
