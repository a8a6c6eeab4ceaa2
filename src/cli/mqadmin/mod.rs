//! `metaq mqadmin`: accepts the commands and options of RocketMQ's `mqadmin`. Each is translated to a `metaq` command
//! line, so every operation has one implementation, and a hint shows the translation. Commands whose output scripts
//! parse print it in RocketMQ's format ([`lines`]).

mod access;
mod lines;
mod missing;
mod options;
mod servers;
mod words;

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use self::access::AccessCommand;
use self::lines::Lines;
pub use self::missing::why_missing;
use self::options::*;
use self::servers::ServerCommand;
use self::words::{Words, quoted};
use crate::admin::Failure;
use crate::admin::text::TIME_DIGITS_MIN;
use crate::cli::support::connect::ClusterArgs;
use crate::cli::support::output::tell;

/// Run a command with the name and options of RocketMQ's `mqadmin`
///
/// Like `mqadmin`, it never asks for confirmation. `-c` selects the cluster and
/// `-b` the broker. If the NameServers know several clusters, a command that
/// changes topics, groups, users or settings needs one of the two. A numeric time
/// is milliseconds since 1970.
///
///   metaq mqadmin topicList -n 127.0.0.1:9876
///   metaq mqadmin updateTopic -c DefaultCluster -t Orders -r 8 -w 8
///   metaq mqadmin consumerProgress -g billing
#[derive(Debug, Args)]
#[command(verbatim_doc_comment)]
pub struct MqadminArgs {
    /// NameServer addresses, separated by `;`
    #[arg(short = 'n', long = "namesrvAddr", value_name = "HOST:PORT", global = true)]
    nameservers: Option<String>,
    /// Print the JSON of the equivalent metaq command
    #[arg(long, global = true)]
    json: bool,
    #[command(subcommand)]
    command: Mqadmin,
}

#[derive(Debug, Subcommand)]
#[command(rename_all = "camelCase")]
enum Mqadmin {
    /// Runs `topic list --all`
    TopicList(Listed),
    /// Runs `topic show`
    TopicRoute(OfTopic),
    /// Runs `topic show`
    TopicStatus(OfTopic),
    /// Runs `topic create --replace`
    UpdateTopic(UpdateTopic),
    /// Runs `topic order`
    UpdateOrderConf(UpdateOrderConf),
    /// Runs `topic update --perm`
    UpdateTopicPerm(UpdateTopic),
    /// Runs `topic delete --yes --keep-order`
    DeleteTopic(OfTopic),
    /// Runs `topic stats`
    StatsAll(StatsAll),
    /// Runs `cluster list`, with -m `cluster stats`
    ClusterList(ClusterList),
    /// Runs `cluster stats`
    BrokerStatus(Listed),
    /// Runs `group lag`, without -g `group list`
    ConsumerProgress(ConsumerProgress),
    /// Runs `group create --replace --keep-lite`
    UpdateSubGroup(UpdateSubGroup),
    /// Runs `group mode`
    SetConsumeMode(SetConsumeMode),
    /// Runs `group producers`
    ProducerConnection(ProducerConnection),
    /// Runs `cluster config`
    GetBrokerConfig(OfBroker),
    /// Runs `group show`
    ConsumerConnection(OfGroup),
    /// Runs `group show`
    ConsumerStatus(OfGroup),
    /// Runs `group show`
    GetConsumerConfig(OfGroup),
    /// Runs `group delete --yes`, with -c also `--with-topics`
    DeleteSubGroup(DeleteSubGroup),
    /// Runs `group reset --yes`
    ResetOffsetByTime(ResetOffsetByTime),
    /// Runs `group reset --to end --yes`
    SkipAccumulatedMessage(ResetToEnd),
    /// Runs `group clone --yes`
    CloneGroupOffset(CloneGroupOffset),
    /// Runs `message show`, with -s or -g and -d `message resend`
    QueryMsgById(QueryMsg),
    /// Runs `message show --topic`, with -g and -d `message resend`
    QueryMsgByUniqueKey(QueryMsg),
    /// Runs `message trace`
    QueryMsgTraceById(QueryMsgTrace),
    /// Runs `message find`
    QueryMsgByKey(QueryMsgByKey),
    /// Runs `tail --queue --from --max 1`
    QueryMsgByOffset(QueryMsgByOffset),
    /// Runs `send`
    SendMessage(SendMessage),
    /// Runs `tail --from --to`
    PrintMsg(PrintMsg),
    /// Runs `tail --queue --from --to`
    PrintMsgByQueue(PrintMsgByQueue),
    /// Runs `tail --queue --from --max`
    ConsumeMessage(ConsumeMessage),
    #[command(flatten)]
    Server(ServerCommand),
    #[command(flatten)]
    Access(AccessCommand),
}

/// Whether the command of this name changes nothing, whatever its options are.
pub fn only_reads(command: &str) -> bool {
    const BEGINNINGS: [&str; 6] = ["get", "list", "print", "topic", "consumer", "producer"];
    const OTHERS: [&str; 10] = [
        "statsAll",
        "clusterList",
        "brokerStatus",
        "brokerConsumeStats",
        "haStatus",
        "consumeMessage",
        "queryCq",
        "queryMsgByKey",
        "queryMsgByOffset",
        "queryMsgTraceById",
    ];
    BEGINNINGS.iter().any(|beginning| command.starts_with(beginning)) || OTHERS.contains(&command)
}

/// Runs `metaq mqadmin`. `run_words` runs a translated `metaq` command line.
pub fn run(args: MqadminArgs, run_words: impl FnOnce(Vec<String>) -> Result<ExitCode>) -> Result<ExitCode> {
    let nameservers = args.nameservers.clone();
    let lines = if args.json { None } else { Lines::of(&args.command) };
    let words = translate(args)?;
    let Some(lines) = lines else { return run_words(words) };
    if lines.reports_a_change() {
        let code = run_words(words.clone())?;
        if code != ExitCode::SUCCESS {
            return Ok(code);
        }
    }
    lines.print(nameservers, &words)
}

/// Translates an `mqadmin` command to a `metaq` command line.
///
/// # Errors
/// A usage error if the options have no translation.
fn translate(args: MqadminArgs) -> Result<Vec<String>> {
    let mut environment = "";
    if let Mqadmin::Access(command) = &args.command
        && let Some(secret) = command.secret()
    {
        // metaq's commands take no secret as an argument.
        // SAFETY: the process has no other thread yet.
        unsafe { std::env::set_var("METAQ_NEW_SECRET", secret) };
        environment = "METAQ_NEW_SECRET=… ";
    }
    if args.command.lacks_cluster() {
        // Its only failure is an error.
        let _ = refuse_several_clusters(args.nameservers.clone())?;
    }
    let ignored = args.command.ignored();
    let words = words(args.command)?.flag("--json", args.json).option("-n", args.nameservers).finish();
    tell!("hint: here this is `{environment}metaq {}`", quoted(&words));
    for option in ignored {
        tell!("note: {option} has no effect here");
    }
    Ok(words)
}

impl Mqadmin {
    /// Whether the command is a change with neither `-c` nor `-b`, which RocketMQ's tool would not make.
    fn lacks_cluster(&self) -> bool {
        let is_open = |brokers: &Brokers| brokers.cluster.is_none() && brokers.broker.is_none();
        match self {
            Mqadmin::UpdateTopic(UpdateTopic { brokers, .. })
            | Mqadmin::UpdateTopicPerm(UpdateTopic { brokers, .. })
            | Mqadmin::UpdateSubGroup(UpdateSubGroup { brokers, .. })
            | Mqadmin::SetConsumeMode(SetConsumeMode { brokers, .. })
            | Mqadmin::DeleteSubGroup(DeleteSubGroup { brokers, .. }) => is_open(brokers),
            Mqadmin::Server(command) => command.changed_brokers().is_some_and(is_open),
            Mqadmin::Access(command) => command.changed_brokers().is_some_and(is_open),
            Mqadmin::DeleteTopic(args) => args.cluster.is_none(),
            _ => false,
        }
    }

    /// The options that were given and have no effect. None of them narrows a change.
    fn ignored(&self) -> Vec<&'static str> {
        let options = match self {
            Mqadmin::UpdateTopicPerm(args) => vec![
                ("-r", args.read.is_some()),
                ("-w", args.write.is_some()),
                ("-o", args.order.is_some()),
                ("-a", args.attributes.is_some()),
                ("-u", args.unit.is_some()),
                ("-s", args.has_unit_sub.is_some()),
            ],
            Mqadmin::UpdateTopic(args) => {
                vec![("-u", args.unit == Some(true)), ("-s", args.has_unit_sub == Some(true))]
            }
            Mqadmin::ConsumerConnection(args) | Mqadmin::ConsumerStatus(args) | Mqadmin::GetConsumerConfig(args) => {
                vec![("-i", args.client.is_some()), ("-s", args.stacks)]
            }
            Mqadmin::StatsAll(args) => vec![("-a", args.active)],
            Mqadmin::ClusterList(args) => vec![("-i", args.interval.is_some())],
            Mqadmin::QueryMsgById(args) | Mqadmin::QueryMsgByUniqueKey(args) => vec![
                ("-g without -d", args.group.is_some() && args.client.is_none()),
                ("-d without -g", args.group.is_none() && args.client.is_some()),
                ("-a", args.shown.all),
            ],
            Mqadmin::QueryMsgTraceById(args) => {
                vec![("-b", args.begin.is_some()), ("-e", args.end.is_some()), ("-c", args.max.is_some())]
            }
            Mqadmin::ConsumeMessage(args) => vec![("-g", args.group.is_some())],
            Mqadmin::Server(command) => command.ignored(),
            Mqadmin::Access(command) => command.ignored(),
            _ => Vec::new(),
        };
        options.into_iter().filter_map(|(option, is_given)| is_given.then_some(option)).collect()
    }
}

fn refuse_several_clusters(nameservers: Option<String>) -> Result<ExitCode> {
    ClusterArgs::all_at(nameservers)?.run(|cluster| async move {
        let names: Vec<_> = cluster.admin.clusters().await?.cluster_addr_table.into_keys().collect();
        if names.len() > 1 {
            let failure = Failure::usage(format!("the NameServers know several clusters: {}", names.join(", ")));
            return Err(failure.hint("choose one with `-c CLUSTER`").into());
        }
        Ok(ExitCode::SUCCESS)
    })
}

fn words(command: Mqadmin) -> Result<Words> {
    Ok(match command {
        Mqadmin::TopicList(args) => listed("topic list --all", args),
        Mqadmin::TopicRoute(args) | Mqadmin::TopicStatus(args) => {
            Words::new("topic show").name(args.topic).cluster(args.cluster)
        }
        Mqadmin::UpdateTopic(args) => {
            let write = args.write.unwrap_or(8);
            let read = args.read.unwrap_or(write.max(8));
            let words = Words::new("topic create --replace").name(args.topic).brokers(args.brokers);
            let words = words.option("--queues", Some(write));
            let words = words.option("--read-queues", (read != write).then_some(read)).option("--perm", args.perm);
            words.flag("--order", args.order == Some(true)).option("--attribute", args.attributes)
        }
        Mqadmin::UpdateOrderConf(args) => {
            let words = Words::new("topic order").name(args.topic);
            // Apache's tool has no word for this choice.
            let moves = |words: Words| words.option("--ordered", Some("ignore"));
            match (args.method.as_str(), args.value) {
                ("put", Some(value)) => moves(words).option("--fix", Some(value.trim_end_matches(';'))),
                ("get", _) => words,
                ("delete", _) => moves(words).flag("--free", true),
                _ => return Err(Failure::usage("-m is put, get or delete; put wants -v").into()),
            }
        }
        Mqadmin::UpdateTopicPerm(args) => {
            let words = Words::new("topic update").name(args.topic);
            words.option("--perm", args.perm).brokers(args.brokers)
        }
        Mqadmin::DeleteTopic(args) => {
            Words::new("topic delete --yes --keep-order").name(args.topic).cluster(args.cluster)
        }
        Mqadmin::StatsAll(args) => args.topic.into_iter().fold(Words::new("topic stats"), Words::name),
        Mqadmin::ClusterList(args) => {
            Words::new(if args.more { "cluster stats" } else { "cluster list" }).cluster(args.cluster)
        }
        Mqadmin::BrokerStatus(args) => listed("cluster stats", args),
        Mqadmin::ConsumerProgress(args) => match args.group {
            Some(group) => Words::new("group lag").name(group).option("--topic", args.topic).cluster(args.cluster),
            None => Words::new("group list").cluster(args.cluster),
        },
        Mqadmin::ConsumerConnection(args) | Mqadmin::ConsumerStatus(args) | Mqadmin::GetConsumerConfig(args) => {
            Words::new("group show").name(args.group).option("--broker", args.broker)
        }
        Mqadmin::UpdateSubGroup(args) => {
            // As in RocketMQ's tool, an omitted setting gets its default, but an omitted attribute is kept. So is `-o`.
            let words = Words::new("group create --replace --keep-lite").name(args.group).brokers(args.brokers);
            let words = words.option("--attribute", args.attributes.filter(|list| !list.is_empty()));
            let words = words.option("--retry-policy", args.retry_policy);
            let words = words.option("--consume", args.consume).option("--from-min", Some(args.from_min == Some(true)));
            let words = words.option("--broadcast", Some(args.broadcast == Some(true)));
            let words = words.option("--orderly", args.orderly).option("--notify", args.notify);
            let words = words.option("--retries", args.retries).option("--retry-queues", args.retry_queues);
            words.option("--read-from", args.read_from).option("--read-slowly-from", args.read_slowly_from)
        }
        Mqadmin::SetConsumeMode(args) => {
            let mode = args.mode.to_lowercase();
            let share = args.share.filter(|share| *share > 0 && mode == "pop");
            let words = Words::new("group mode").name(args.group).name(args.topic).name(mode);
            words.option("--share", share).brokers(args.brokers)
        }
        Mqadmin::ProducerConnection(args) => Words::new("group producers").name(args.group).name(args.topic),
        Mqadmin::GetBrokerConfig(args) => {
            Words::new("cluster config").name(args.broker.unwrap_or_else(|| "BROKER".to_owned())).cluster(args.cluster)
        }
        Mqadmin::DeleteSubGroup(args) => {
            let keep = args.remove_offset != Some(true);
            // RocketMQ's tool deletes the retry and dead-letter topics of a cluster, but not of one broker.
            let with_topics = args.brokers.cluster.is_some() && args.brokers.broker.is_none();
            let words = Words::new("group delete --yes").flag("--keep-offsets", keep);
            words.flag("--with-topics", with_topics).name(args.group).brokers(args.brokers)
        }
        Mqadmin::ResetOffsetByTime(args) => reset(args)?,
        Mqadmin::SkipAccumulatedMessage(args) => {
            let words = Words::new("group reset --to end --yes").name(args.group).name(args.topic);
            words.flag("--rewind-only", !is_forced(args.force)).cluster(args.cluster)
        }
        Mqadmin::CloneGroupOffset(args) => {
            Words::new("group clone --yes").name(args.from).name(args.to).option("--topic", args.topic)
        }
        Mqadmin::QueryMsgById(args) | Mqadmin::QueryMsgByUniqueKey(args) => query(args),
        Mqadmin::QueryMsgTraceById(args) => {
            Words::new("message trace").name(args.id).option("--trace-topic", args.topic)
        }
        Mqadmin::QueryMsgByKey(args) => {
            let words = Words::new("message find").name(args.topic).option("--key", Some(args.key));
            let words = words.option("--from", args.begin.map(time)).option("--to", args.end.map(time));
            words.option("--max", args.max).cluster(args.cluster)
        }
        Mqadmin::QueryMsgByOffset(args) => {
            let queue = format!("{}/{}", args.broker, args.queue);
            let words = Words::new("tail --max 1").name(args.topic).option("--queue", Some(queue));
            words.option("--from", Some(offset(args.offset))).cluster(args.shown.cluster)
        }
        Mqadmin::SendMessage(args) => {
            let words = Words::new("send").name(args.topic).name(args.body);
            let words = words.option("--key", args.key).option("--tag", args.tags);
            words.option("--queue", queue_name(args.broker, args.queue)).flag("--trace", args.traced == Some(true))
        }
        Mqadmin::PrintMsg(args) => print(args),
        Mqadmin::PrintMsgByQueue(args) => {
            print(args.print).option("--queue", queue_name(Some(args.broker), Some(args.queue)))
        }
        Mqadmin::ConsumeMessage(args) => {
            // RocketMQ's tool only pulls: it commits no offset, also with -g.
            let queue = queue_name(args.broker, args.queue);
            let from = args.offset.map(offset).or(args.begin.map(time)).unwrap_or_else(|| "begin".to_owned());
            let words = Words::new("tail").name(args.topic).option("--queue", queue).option("--from", Some(from));
            // In RocketMQ's tool, an end time of 0 means no end.
            let to = args.end.filter(|end| end != "0").map(time);
            words.option("--to", to).option("--max", args.max.or(Some(128)))
        }
        Mqadmin::Server(command) => command.words(),
        Mqadmin::Access(command) => command.words(),
    })
}

/// Formats a queue for `--queue`: `BROKER/ID`, or `ID` alone.
fn queue_name(broker: Option<String>, queue: Option<i32>) -> Option<String> {
    queue.map(|queue| match broker {
        Some(broker) => format!("{broker}/{queue}"),
        None => queue.to_string(),
    })
}

fn print(args: PrintMsg) -> Words {
    let begin = args.begin.map(time).unwrap_or_else(|| "begin".to_owned());
    let words = Words::new("tail").name(args.topic).option("--from", Some(begin));
    words.option("--to", args.end.map(time)).option("--tag", args.tags)
}

fn listed(command: &str, args: Listed) -> Words {
    Words::new(command).brokers(Brokers { cluster: args.cluster.flatten(), broker: args.broker })
}

/// Translates a time. RocketMQ's tool reads every number as milliseconds since 1970, however many digits it has.
fn time(text: String) -> String {
    text.parse::<i64>().map_or(text, |millis| format!("@{}ms", millis.max(0)))
}

/// Formats an offset so that metaq does not parse it as a time.
fn offset(offset: i64) -> String {
    let digits = offset.to_string();
    if digits.len() < TIME_DIGITS_MIN { digits } else { format!("offset:{digits}") }
}

/// Parses the force option, which defaults to true. As in Java's `parseBoolean`, any value but `true` is false.
fn is_forced(force: Option<String>) -> bool {
    force.is_none_or(|force| force.eq_ignore_ascii_case("true"))
}

fn reset(args: ResetOffsetByTime) -> Result<Words> {
    let queue = args.queue.filter(|queue| *queue >= 0);
    if args.broker.is_some() && queue.is_none() {
        return Err(Failure::usage("a broker is named but no queue").hint("add `-q QUEUE`").into());
    }
    if args.offset.is_some() && args.broker.is_none() {
        // RocketMQ's tool would drop the offset and move every queue to the time of -s.
        return Err(Failure::usage("an offset belongs to one queue").hint("add `-b BROKER -q QUEUE`").into());
    }
    let to = match (args.offset, args.time.as_str(), args.time.parse::<i64>()) {
        (Some(number), ..) => offset(number),
        (None, "now" | "currentTimeMillis", _) | (None, _, Ok(..0)) => "end".to_owned(),
        (None, _, Ok(0)) => "begin".to_owned(),
        (None, other, _) => time(other.to_owned()),
    };
    let words = Words::new("group reset --yes").name(args.group).name(args.topic).option("--to", Some(to));
    let words = words.option("--queue", queue).flag("--rewind-only", !is_forced(args.force));
    Ok(words.brokers(Brokers { cluster: args.cluster.flatten(), broker: args.broker }))
}

fn query(args: QueryMsg) -> Words {
    let words = Words::new(if args.resends() { "message resend --yes" } else { "message show" });
    let words = match (args.group, args.client) {
        (group @ Some(_), client @ Some(_)) => words.option("--group", group).option("--client", client),
        _ => words,
    };
    words.name(args.id).option("--topic", args.topic).cluster(args.shown.cluster)
}
