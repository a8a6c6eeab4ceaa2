//! Generates the pages in docs/reference, and tests that they are current.

mod lists;

use std::collections::BTreeSet;
use std::path::Path;

use clap::{Arg, Args, Command, CommandFactory};

use super::Cli;
use super::bench::Common;
use super::support::login::LoginArgs;
use super::support::show::{ConfirmArgs, ListArgs};
use crate::admin::cluster::ScopeArgs;
use crate::env::{OpenMode, real};
use crate::http::HttpArgs;

const VARIABLE: &str = "METAQ_WRITE_REFERENCE";
const REGENERATE: &str = "METAQ_WRITE_REFERENCE=1 cargo test --workspace --lib cli::reference";
const OPTIONS_HEAD: &str = "\n| Argument | Default | Meaning |\n| --- | --- | --- |\n";

#[test]
fn the_command_reference_is_current() {
    check("commands.md", include_str!("../../docs/reference/commands.md"), &commands_page());
}

#[test]
fn the_settings_reference_is_current() {
    check("settings.md", include_str!("../../docs/reference/settings.md"), &crate::config::reference::page());
}

#[test]
fn the_metrics_reference_is_current() {
    check("metrics.md", include_str!("../../docs/reference/metrics.md"), &lists::metrics_page());
}

#[test]
fn the_health_reference_is_current() {
    check("health.md", include_str!("../../docs/reference/health.md"), &lists::health_page());
}

#[test]
fn the_reference_of_causes_is_current() {
    check("causes.md", include_str!("../../docs/reference/causes.md"), &lists::causes_page());
}

#[test]
fn troubleshooting_covers_every_alert() {
    let page = include_str!("../../docs/troubleshooting.md");
    for rule in include_str!("../../deploy/prometheus/alerts.yml").split("- alert: ").skip(1) {
        let alert = rule.lines().next().unwrap();
        assert!(page.contains(&format!("`{alert}`")), "troubleshooting.md lacks {alert}");
    }
}

/// Compares a page with the generated text, or writes it if [`VARIABLE`] is set.
fn check(name: &str, committed: &str, generated: &str) {
    let page = format!("<!-- Generated from the code. Update it with: {REGENERATE} -->\n\n{generated}");
    if std::env::var_os(VARIABLE).is_some() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/reference").join(name);
        real::env().disk.open(&path, OpenMode::Truncate).unwrap().write_at(0, page.as_bytes()).unwrap();
        return;
    }
    let difference = committed.lines().zip(page.lines()).find(|(old, new)| old != new);
    assert!(committed == page, "docs/reference/{name} is stale; run `{REGENERATE}`\nfirst difference: {difference:#?}");
}

/// Builds commands.md from the parts of the help, because clap's own rendering depends on the terminal and the
/// environment.
fn commands_page() -> String {
    let mut root = Cli::command();
    root.build();
    let shared = shared_options();
    let mut page = String::from(
        "# Command reference\n\nLook up any `metaq` command and its options. [The command line](../cli.md) is the guide: \
         it covers output, exit codes, and the forms of times and positions.\n\n| Command | Purpose |\n| --- | --- |\n",
    );
    for command in subcommands(&root) {
        page += &format!("| [`{0}`](#metaq-{0}) | {1} |\n", command.get_name(), about(command));
    }
    page += "\n## Shared options\n\nEach command below names the groups that it takes, and in brackets if it takes only some of a group.\n";
    for (name, rows) in &shared {
        page += &format!("\n### {name}\n{OPTIONS_HEAD}{}", rows.concat());
    }
    for command in subcommands(&root) {
        section(&mut page, command, &["metaq"], &shared);
    }
    page
}

/// Groups of options by name, each with its rows.
type Shared = [(&'static str, Vec<String>)];

fn shared_options() -> Box<Shared> {
    type Augment = fn(Command) -> Command;
    let groups: [(_, Augment); 6] = [
        ("Connection", LoginArgs::augment_args),
        ("Scope", ScopeArgs::augment_args),
        ("Output", ListArgs::augment_args),
        ("Confirmation", ConfirmArgs::augment_args),
        ("HTTP", HttpArgs::augment_args),
        ("Benchmark", Common::augment_args),
    ];
    let mut seen = BTreeSet::new();
    let rows = |(name, add): (_, Augment)| {
        let mut command = add(Command::new(""));
        command.build();
        (name, arguments(&command).map(row).filter(|row| seen.insert(row.clone())).collect())
    };
    groups.into_iter().map(rows).collect()
}

fn section(page: &mut String, command: &Command, parents: &[&str], shared: &Shared) {
    let path = [parents, &[command.get_name()]].concat();
    *page += &format!("\n{} `{}`\n", "#".repeat(path.len()), path.join(" "));
    let description = command.get_long_about().or(command.get_about()).expect("every command has help").to_string();
    for paragraph in description.split("\n\n") {
        if paragraph.starts_with(' ') {
            let lines: Vec<&str> = paragraph.lines().map(|line| line.strip_prefix("  ").unwrap_or(line)).collect();
            *page += &format!("\n```\n{}\n```\n", lines.join("\n"));
        } else {
            *page += &format!("\n{paragraph}\n");
        }
    }
    if arguments(command).next().is_some() {
        *page += &format!("\n```\n{}\n```\n", command.clone().render_usage());
    }
    let mut own = Vec::from_iter(arguments(command).map(row));
    let mut groups = Vec::new();
    for (name, rows) in shared {
        let taken: Vec<String> = own.extract_if(.., |row| rows.contains(row)).collect();
        let link = format!("[{name}](#{})", name.to_lowercase());
        let flag = |row: &String| format!("`{}`", row.split(['`', ' ']).find(|word| word.starts_with("--")).unwrap());
        match taken.len() {
            0 => {}
            all if all == rows.len() => groups.push(link),
            _ => groups.push(format!("{link} ({})", Vec::from_iter(taken.iter().map(flag)).join(", "))),
        }
    }
    if !own.is_empty() {
        *page += &(OPTIONS_HEAD.to_owned() + &own.concat());
    }
    if !groups.is_empty() {
        *page += &format!("\nOptions: {}.\n", groups.join(", "));
    }
    if command.get_name() == "mqadmin" {
        *page += &mqadmin_table(command);
    } else {
        subcommands(command).for_each(|subcommand| section(page, subcommand, &path, shared));
    }
}

/// The options mean what they mean in RocketMQ's tool, so a line for each command is enough.
fn mqadmin_table(mqadmin: &Command) -> String {
    let mut table = String::from("\n| Command | Equivalent | Options |\n| --- | --- | --- |\n");
    for command in subcommands(mqadmin) {
        let own = arguments(command).filter(|arg| !arg.is_global_set());
        let options: Vec<String> = own.map(|arg| format!("`{}`", flags(arg).join("/"))).collect();
        table += &format!("| `{}` | {} | {} |\n", command.get_name(), about(command), options.join(", "));
    }
    table
}

fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|command| !command.is_hide_set() && command.get_name() != "help")
}

fn arguments(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|arg| !arg.is_hide_set() && arg.get_id() != "help")
}

fn about(command: &Command) -> String {
    command.get_about().expect("every command has help").to_string()
}

fn flags(arg: &Arg) -> Vec<String> {
    let short = arg.get_short().map(|short| format!("-{short}"));
    short.into_iter().chain(arg.get_long().map(|long| format!("--{long}"))).collect()
}

fn row(arg: &Arg) -> String {
    let takes_value = arg.get_action().takes_values();
    let value = arg.get_value_names().filter(|_| takes_value).map(|names| names[0].as_str());
    let name = format!("{} {}", flags(arg).join(", "), value.unwrap_or_default());
    let default = match arg.get_default_values() {
        [default] if takes_value && !arg.is_hide_default_value_set() => format!("`{}`", default.to_string_lossy()),
        _ => String::new(),
    };
    let mut meaning = arg.get_help().unwrap_or_else(|| panic!("`{}` has no help", arg.get_id())).to_string();
    if let Some(variable) = arg.get_env() {
        meaning += &format!(". Environment variable: `{}`", variable.to_string_lossy());
    }
    let values = arg.get_possible_values().into_iter().map(|value| match value.get_help() {
        Some(help) => format!("`{}` ({help})", value.get_name()),
        None => format!("`{}`", value.get_name()),
    });
    let values: Vec<String> = values.collect();
    if takes_value && !values.is_empty() {
        meaning += &format!(". Values: {}", values.join(", "));
    }
    format!("| `{}` | {default} | {} |\n", name.trim().replace('|', "\\|"), meaning.replace('|', "\\|"))
}
