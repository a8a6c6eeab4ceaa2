//! Generates the pages of metrics, health's rows and `group explain`'s causes, from help texts and doc comments.

use std::collections::BTreeMap;
use std::path::Path;

use crate::admin::groups::explain::Cause;
use crate::env::real;

const METRICS_HEAD: &str = "# Metrics

Look up a Prometheus metric. [Monitoring](../monitoring.md) says how to scrape a cluster.

A broker's series have the labels `cluster`, `node_type`, `node_id` (the `brokerName`) and `broker_id`. Only masters report lag.
The `rocketmq_` metrics have the names of RocketMQ 5. Those in ms, and `rocketmq_storage_size`, also appear with `_milliseconds` or `_bytes` appended.

| Metric | Meaning |
| --- | --- |
";

const HEALTH_HEAD: &str = "# Health reference

Look up what `metaq cluster health` checks. Each row of its output names the server and the reason, and most name the remedy.
[Troubleshooting](../troubleshooting.md) goes by symptom.
";

const CAUSES_HEAD: &str = "# Causes of lag

Look up a cause that `metaq group explain` reports. Scripts read it from `findings[].cause` in the output of `--json`.
[Troubleshooting](../troubleshooting.md) is the guide.

| Cause | Meaning |
| --- | --- |
";

/// Lists each pair of a metric's name and its help text.
pub(super) fn metrics_page() -> String {
    let mut metrics = BTreeMap::new();
    let sources = [sources("src/frontend/metrics"), sources("src/http")].concat();
    for source in &sources {
        for (at, _) in ["\"metaq_", "\"rocketmq_", "\"process_"].into_iter().flat_map(|it| source.match_indices(it)) {
            // A second string of one word is a unit.
            if let [name, between, help] = Vec::from_iter(source[at + 1..].split('"').take(3))[..]
                && between.trim() == ","
                && help.contains(' ')
            {
                metrics.insert(name, help);
            }
        }
    }
    METRICS_HEAD.to_owned() + &String::from_iter(metrics.into_iter().map(|(name, help)| row(name, help)))
}

/// Lists each paragraph of a doc comment that begins with "Health fails if" or "Health warns if".
pub(super) fn health_page() -> String {
    let sources = ["src/admin/brokers", "src/ops", "src/broker/admin"].map(sources).concat();
    let paragraphs = Vec::from_iter(sources.iter().flat_map(|source| doc_paragraphs(source)));
    let mut page = HEALTH_HEAD.to_owned();
    for (start, head) in [
        ("Health fails if ", "## Failures\n\nA row says `FAILED`, and the command exits with 1, if:"),
        ("Health warns if ", "## Warnings\n\nA row says `warning`, and the exit code stays 0, if:"),
    ] {
        page += &format!("\n{head}\n\n");
        page.extend(paragraphs.iter().filter_map(|it| it.strip_prefix(start)).map(|case| format!("- {case}\n")));
    }
    page
}

pub(super) fn causes_page() -> String {
    let schema = schemars::schema_for!(Cause).to_value();
    let rows = schema["oneOf"].as_array().unwrap().iter().map(|cause| {
        let meaning = cause["description"].as_str().expect("every cause has a doc comment");
        row(cause["const"].as_str().unwrap(), &meaning.replace('\n', " "))
    });
    CAUSES_HEAD.to_owned() + &String::from_iter(rows)
}

fn row(name: &str, meaning: &str) -> String {
    format!("| `{name}` | {meaning} |\n")
}

fn doc_paragraphs(source: &str) -> Vec<String> {
    let lines = Vec::from_iter(source.lines().map(|line| line.trim_start().strip_prefix("/// ").unwrap_or_default()));
    lines.split(|line| line.is_empty()).filter(|lines| !lines.is_empty()).map(|lines| lines.join(" ")).collect()
}

/// The texts of the Rust files below a folder of the repository, in the order of their names.
fn sources(folder: &str) -> Vec<String> {
    let disk = real::env().disk;
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(folder);
    let mut entries = disk.read_dir(&path).unwrap();
    entries.sort_by(|one, other| one.name.cmp(&other.name));
    let mut texts = Vec::new();
    for entry in entries {
        let file = path.join(&entry.name);
        if entry.is_dir {
            texts.extend(sources(&format!("{folder}/{}", entry.name)));
        } else if file.extension().is_some_and(|extension| extension == "rs") {
            texts.push(String::from_utf8(disk.read_to_end(&file, 1 << 20).unwrap()).unwrap());
        }
    }
    texts
}
