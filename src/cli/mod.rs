//! Parses the `metaq` command line and runs the command. No submodule imports from this file.

mod arguments;
mod bench;
mod commands;
mod mqadmin;
mod serve;
mod support;

use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};

use self::commands::{
    acl, audit, broker, cluster, context, dlq, generate, group, message, offset, ready, send, store, tail, tier, topic,
    txn, user,
};
use self::serve::args::{BrokerArgs, NameserverArgs, UpArgs};
use self::serve::settings::Given;
use self::serve::up::up;
use self::serve::{console, secure};
use self::support::output::{self, tell};
use crate::admin::failure;
use crate::env::real::process::end_at_stop_signals_as_init;

/// The text of `--version`. `build.rs` supplies the commit.
const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (commit ", env!("METAQ_COMMIT"), ")");

/// A RocketMQ-compatible message broker and its command line
///
/// Quick start:
///
///   metaq up                                    start it, data in ./metaq-data
///   metaq send Orders 'a book' -k order-1       send, from another terminal
///   metaq tail Orders --follow                  print messages as they arrive
///   metaq tail Orders -g billing --from begin   consume as a group
///   metaq group lag billing                     show the group's lag
///   metaq topic list                            also `cluster health`, `dlq list`
///   metaq bench produce                         measure throughput
///   metaq audit run --topic T --history DIR     check that no message is lost
///
/// Commands find the NameServers through -n HOST:PORT, then NAMESRV_ADDR, then the
/// current context, then 127.0.0.1:9876. --cluster NAME selects one of several
/// clusters. Commands that print data take --json. Destructive commands ask first,
/// unless given --yes.
///
/// Exit codes: 0 success, 1 refused or not found, 2 usage error, 3 unreachable or
/// timed out, 70 internal error.
///
/// RocketMQ clients (4.x or 5.x, remoting protocol) connect with
/// NAMESRV_ADDR=127.0.0.1:9876, and the gRPC SDKs to the endpoint 127.0.0.1:8081.
#[derive(Debug, Parser)]
#[command(name = "metaq", version = VERSION, verbatim_doc_comment, arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
#[expect(clippy::large_enum_variant, reason = "a process has one")]
enum Command {
    /// Start a NameServer and a broker in one process
    ///
    /// Alone, it serves development and tests. Three with the same --peers are a
    /// cluster that survives the loss of any one. This makes their secrets, and
    /// prints the line for each of three machines:
    ///
    ///   metaq secure init --hosts a,b,c secure
    #[command(verbatim_doc_comment)]
    Up(Given<UpArgs>),
    /// Start a NameServer
    #[command(alias = "namesrv")]
    Nameserver(Given<NameserverArgs>),
    /// Start a broker, or administer one: init, replace, remaining, retire, promote, forget, manual, drain, undrain, lag, producers, clean
    Broker(BrokerArgs),
    Console(console::ConsoleArgs),
    Ready(ready::ReadyArgs),
    Send(send::SendArgs),
    Tail(tail::TailArgs),
    /// Topics: list, show, create, update, delete, order, stats, brokers, lite
    Topic(topic::TopicArgs),
    /// Consumer groups: list, show, lag, explain, missed, create, update, pause, resume, mode, producers, reset, skip, clone, forget, delete
    Group(group::GroupArgs),
    /// Single messages: show, find, explain, waiting, search, trace, resend, recall
    Message(message::MessageArgs),
    /// Dead-letter queues: list, show, export, discard, redrive
    Dlq(dlq::DlqArgs),
    /// Unresolved transactions: list, show, commit, rollback
    Txn(txn::TxnArgs),
    /// Offsets: search, entries
    Offset(offset::OffsetArgs),
    /// Brokers and NameServers: list, groups, health, may-stop, vacate, controllers, config, stats, changes, forget, export, apply, import, kv
    Cluster(cluster::ClusterCommands),
    /// Copies of the cluster at other sites: list, wait, forget
    Standby(commands::standby::StandbyCommands),
    User(user::UserArgs),
    Acl(acl::AclArgs),
    Secure(secure::SecureCommands),
    Context(context::ContextArgs),
    Audit(audit::AuditArgs),
    Bench(bench::BenchArgs),
    /// Object storage in a bucket: status, flush, check, shorten, take-over
    Tier(tier::TierArgs),
    /// A stopped broker's files: check, parked, recover, restore
    Store(store::StoreArgs),
    Mqadmin(mqadmin::MqadminArgs),
    Completions(generate::CompletionsArgs),
    Man(generate::ManArgs),
}

/// Runs the command line of this process.
pub fn main() -> ExitCode {
    end_at_stop_signals_as_init();
    let cli = arguments::parse(std::env::args_os()).unwrap_or_else(|error| error.exit());
    let outcome = run(cli).and_then(|code| output::all_written().map(|()| code));
    match outcome {
        Ok(code) => code,
        Err(error) => {
            tell!("error: {}", failure::story(&error));
            for hint in failure::hints(&error) {
                tell!("hint: {hint}");
            }
            ExitCode::from(support::exit_code(&error))
        }
    }
}

fn run(cli: Cli) -> anyhow::Result<ExitCode> {
    match cli.command {
        Command::Up(args) => up(args),
        Command::Nameserver(args) => serve::nameserver(args),
        Command::Broker(BrokerArgs { command: Some(command), .. }) => broker::run(command),
        Command::Broker(args) => serve::broker(args),
        Command::Console(args) => console::run(args),
        Command::Ready(args) => ready::run(&args),
        Command::Send(args) => send::run(args),
        Command::Tail(args) => tail::run(args),
        Command::Topic(args) => topic::run(args),
        Command::Group(args) => group::run(args),
        Command::Message(args) => message::run(args),
        Command::Dlq(args) => dlq::run(args),
        Command::Txn(args) => txn::run(args),
        Command::Offset(args) => offset::run(args),
        Command::Cluster(args) => cluster::run(args),
        Command::Standby(args) => commands::standby::run(args),
        Command::User(args) => user::run(args),
        Command::Acl(args) => acl::run(args),
        Command::Secure(args) => secure::run(args),
        Command::Context(args) => context::run(args),
        Command::Audit(args) => audit::run(args),
        Command::Bench(args) => bench::run(args),
        Command::Tier(args) => tier::run(args),
        Command::Store(args) => store::run(args),
        Command::Mqadmin(args) => {
            mqadmin::run(args, |words| run(Cli::parse_from(std::iter::once("metaq".to_owned()).chain(words))))
        }
        Command::Completions(args) => generate::completions(&args, Cli::command()),
        Command::Man(args) => generate::man(args, Cli::command()),
    }
}

#[cfg(test)]
mod reference;
#[cfg(test)]
mod released;

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Clap wraps a one-line paragraph cleanly. It wraps text with manual line breaks again at the terminal's width, so
    /// those lines must fit.
    #[test]
    fn help_fits_a_terminal_of_80_columns() {
        fn too_long(command: &clap::Command) -> Vec<String> {
            let text = command.get_long_about().map(ToString::to_string).unwrap_or_default();
            let broken = text.split("\n\n").filter(|part| part.starts_with(' ') || part.contains('\n'));
            let lines = broken.flat_map(str::lines).filter(|line| line.chars().count() >= 80).map(str::to_owned);
            lines.chain(command.get_subcommands().flat_map(too_long)).collect()
        }
        assert_eq!(too_long(&Cli::command()), [""; 0]);
    }

    /// The lists of subcommands in `metaq --help` are written by hand, so they can miss a new one.
    #[test]
    fn the_help_lists_the_subcommands_of_each_noun() {
        let cli = Cli::command();
        let has_no_list = ["audit", "bench", "mqadmin"];
        for noun in cli.get_subcommands().filter(|it| it.has_subcommands() && !has_no_list.contains(&it.get_name())) {
            let about = noun.get_about().unwrap().to_string();
            let (_, list) = about.split_once(": ").unwrap_or_else(|| panic!("`{about}` lists no subcommands"));
            let listed: BTreeSet<_> = list.split(", ").collect();
            let visible = noun.get_subcommands().filter(|it| !it.is_hide_set());
            let actual: BTreeSet<_> = visible.map(clap::Command::get_name).collect();
            assert_eq!(listed, actual, "the help of `metaq {}`", noun.get_name());
        }
    }
}
