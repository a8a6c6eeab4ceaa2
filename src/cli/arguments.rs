//! Parses the command line, with allowances for habits from other tools.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue};
use clap::{Args, Command, CommandFactory, Error, FromArgMatches};

use super::support::connect::ClusterArgs;
use super::support::output::{LogArgs, tell};
use super::support::show::ListArgs;
use super::{Cli, mqadmin};

/// Stands for every command in [`FOREIGN_WORD_HINTS`].
const ANY: &str = "*";

const NO_PURGE: &str = "a group drops its backlog with `metaq group reset GROUP TOPIC --to end`; to empty the topic for all \
     readers, use `metaq topic delete TOPIC`, then `metaq topic create TOPIC`";

/// Subcommands and options of Kafka's and other tools. Each entry has the metaq command that the word follows (empty:
/// none), the word, and a hint on what to type instead.
const FOREIGN_WORD_HINTS: &[(&str, &str, &str)] = &[
    ("", "produce", "send messages with `metaq send TOPIC [BODY]...`"),
    ("", "consume", "read messages with `metaq tail TOPIC`; add `--group GROUP` to consume as a group"),
    ("", "version", "print the version with `metaq --version`"),
    ("", "consumer-groups", "consumer groups are under `metaq group`"),
    (
        "",
        "configs",
        "show settings with `metaq cluster config BROKER`, and change them with `metaq cluster config set`",
    ),
    ("", "config", "show settings with `metaq cluster config BROKER`, and change them with `metaq cluster config set`"),
    (ANY, "--bootstrap-server", "clients find brokers through NameServers: use `-n HOST:PORT`"),
    ("topic", "describe", "show a topic with `metaq topic show TOPIC`"),
    ("topic", "alter", "change a topic with `metaq topic update TOPIC`"),
    ("topic", "add-partitions", "partitions are called queues in RocketMQ: use `metaq topic update TOPIC --queues N`"),
    ("topic", "purge", NO_PURGE),
    ("topic", "produce", "send messages with `metaq send TOPIC [BODY]...`"),
    ("topic", "consume", "read messages with `metaq tail TOPIC`"),
    ("topic", "--partitions", "partitions are called queues in RocketMQ: use `--queues N`"),
    ("topic", "--replication-factor", "brokers are replicated, not topics: each slave copies all topics of its master"),
    ("topic", "--topic", "the topic is an argument, as in `metaq topic show TOPIC`"),
    ("send", "--topic", "the topic is an argument: `metaq send TOPIC [BODY]...`"),
    ("send", "--partition", "partitions are called queues in RocketMQ: use `--queue QUEUE`"),
    ("send", "--header", "headers are called properties in RocketMQ: use `--property NAME=VALUE`"),
    ("tail", "--topic", "the topic is an argument: `metaq tail TOPIC`"),
    ("tail", "--partition", "partitions are called queues in RocketMQ: use `--queue QUEUE`"),
    ("tail", "--from-beginning", "start at the first message with `--from begin`"),
    ("tail", "--offset", "start at an offset with `--from OFFSET`"),
    ("tail", "--max-messages", "stop after N messages with `--max N`"),
    ("group", "describe", "show a group with `metaq group show GROUP`, and its lag with `metaq group lag GROUP`"),
    ("group", "reset-offsets", "move a group's offsets with `metaq group reset GROUP TOPIC --to PLACE`"),
    ("group", "seek", "move a group's offsets with `metaq group reset GROUP TOPIC --to PLACE`"),
    ("cluster", "describe", "show the brokers with `metaq cluster list`"),
    ("broker", "list", "show the brokers with `metaq cluster list`"),
    ("", "mqnamesrv", "start a NameServer with `metaq nameserver`"),
    ("", "mqbroker", "start a broker with `metaq broker`"),
    ("", "mqadmin", "run the commands of RocketMQ's tool with `metaq mqadmin`"),
    ("", "proxy", NO_PROXY),
    ("", "mqproxy", NO_PROXY),
    ("", "controller", NO_CONTROLLER),
    ("", "mqcontroller", NO_CONTROLLER),
    ("nameserver", "-n", LISTEN),
    ("namesrv", "-n", LISTEN),
    ("broker", "-m", "print the settings with `-p`"),
    ("broker", "--printImportantConfig", "print the settings with `-p`"),
    ("broker", "--proxyMode", NO_PROXY),
    ("broker", "--proxyConfigPath", NO_PROXY),
    ("broker", "--brokerConfigPath", "name the settings file with `-c FILE`"),
];

const LISTEN: &str = "Apache's NameServer ignores `-n`: leave it out, or choose the address with `--listen HOST:PORT`";
const NO_PROXY: &str = "a broker serves gRPC clients itself: give it `--grpc HOST:PORT`, and its settings as `key=value` lines with `-c FILE`";
const NO_CONTROLLER: &str = "controllers run in the NameServers: start three with `metaq nameserver --peers`";

/// The options of Apache's proxy that have one dash and two letters, and their long names.
const PROXY_OPTIONS: [(&str, &str); 3] =
    [("-pc", "--proxyConfigPath"), ("-pm", "--proxyMode"), ("-bc", "--brokerConfigPath")];

/// Parses `words`, of which the first is the program's name.
pub(super) fn parse(words: impl IntoIterator<Item = OsString>) -> Result<Cli, Error> {
    let mut root = Cli::command();
    let mut words = words.into_iter().collect::<Vec<OsString>>();
    move_options_behind_command(&root, &mut words);
    spell_out_proxy_options(&mut words);
    trim_mqadmin_words(&mut words);
    correct_mqadmin_case(&root, &mut words);
    for stray in take_stray_mqadmin_words(&root, &mut words) {
        tell!("note: `{}` belongs to no option, and has no effect", stray.display());
    }
    let mut matches = root.try_get_matches_from_mut(&words).map_err(|error| with_metaq_hint(error, &words))?;
    Cli::from_arg_matches_mut(&mut matches).map_err(|error| error.format(&mut root))
}

/// Turns `metaq -n ADDR topic --json list` into `metaq topic list -n ADDR --json`. Global options would not do: the commands
/// differ in their defaults, and some do not take them.
fn move_options_behind_command(root: &Command, words: &mut [OsString]) {
    let shared = LogArgs::augment_args(ListArgs::augment_args(ClusterArgs::augment_args(Command::new("shared"))));
    let mut command = Some(root);
    let mut path_end = 1;
    let mut at = 1;
    while let (Some(parent), Some(word)) = (command.filter(|command| command.has_subcommands()), words.get(at)) {
        if !word.as_encoded_bytes().starts_with(b"-") {
            // An unknown subcommand ends the command path but stays in it, so that clap's error names that word.
            command = parent.find_subcommand(word);
            words[path_end..=at].rotate_right(1);
            path_end += 1;
            at += 1;
            continue;
        }
        let word = word.to_string_lossy();
        let stays = !parent.is_args_conflicts_with_subcommands_set() && option_len(parent, &word).is_some();
        // `-b` has other meanings under `mqadmin`.
        if stays || word.starts_with("-b") {
            return;
        }
        let Some(len) = option_len(&shared, &word) else { return };
        at += len;
    }
}

/// With `--enable-proxy`, `-pc FILE` names the proxy's file. Clap would read it as `-p -c FILE`.
fn spell_out_proxy_options(words: &mut [OsString]) {
    if words.iter().any(|word| word == "--enable-proxy") {
        for (short, long) in PROXY_OPTIONS {
            for word in words.iter_mut().filter(|word| *word == short) {
                *word = long.into();
            }
        }
    }
}

/// Trims like Java's `trim`, which RocketMQ's tool applies to its values. So a script's lines may end in CR LF.
fn trim_mqadmin_words(words: &mut [OsString]) {
    if words.get(1).is_none_or(|first| first != "mqadmin") {
        return;
    }
    for word in &mut words[2..] {
        if let Some(text) = word.to_str() {
            *word = text.trim_matches(|letter| letter <= ' ').into();
        }
    }
}

/// Removes the words that are neither an option nor its value, which RocketMQ's tool ignores, and returns those that are
/// not empty. A command that changes something keeps them and is refused: a mistyped `-b` would widen its change.
fn take_stray_mqadmin_words(root: &Command, words: &mut Vec<OsString>) -> Vec<OsString> {
    let Some(command) = mqadmin_command(root, words) else { return Vec::new() };
    let only_reads = mqadmin::only_reads(command.get_name());
    let mut may_be_value = false;
    let is_stray = |word: &mut OsString| {
        let word = word.to_string_lossy();
        let is_option = word.starts_with('-');
        let is_stray = !is_option && !may_be_value && (only_reads || word.is_empty());
        may_be_value = is_option && option_len(command, &word) != Some(1);
        is_stray
    };
    words.extract_if(3.., is_stray).filter(|word| !word.is_empty()).collect()
}

/// Corrects the case of an `mqadmin` command's name, since RocketMQ's tool ignores case.
fn correct_mqadmin_case(root: &Command, words: &mut [OsString]) {
    if let Some(command) = mqadmin_command(root, words) {
        words[2] = command.get_name().into();
    }
}

fn mqadmin_command<'a>(root: &'a Command, words: &[OsString]) -> Option<&'a Command> {
    let [_, first, name, ..] = words else { return None };
    if first != "mqadmin" {
        return None;
    }
    let mqadmin = root.find_subcommand("mqadmin")?;
    mqadmin.get_subcommands().find(|command| name.eq_ignore_ascii_case(command.get_name()))
}

/// If `word` starts an option of `command`, the number of words that the option takes: 1, or 2 with a separate value.
fn option_len(command: &Command, word: &str) -> Option<usize> {
    let (option, has_value) = match word.strip_prefix("--") {
        Some(long) => {
            let name = long.split('=').next();
            (command.get_arguments().find(|option| option.get_long() == name)?, long.contains('='))
        }
        None => {
            let short = word.chars().nth(1)?;
            (command.get_arguments().find(|option| option.get_short() == Some(short))?, word.len() > 2)
        }
    };
    Some(1 + usize::from(option.get_action().takes_values() && !has_value))
}

/// Replaces clap's spelling suggestion by a specific hint if the unknown word is one of [`FOREIGN_WORD_HINTS`], or a command
/// of Apache's `mqadmin`.
fn with_metaq_hint(mut error: Error, words: &[OsString]) -> Error {
    let unknown = error.get(ContextKind::InvalidSubcommand).or(error.get(ContextKind::InvalidArg));
    let (Some(ContextValue::String(unknown)), Some(first)) = (unknown, words.get(1)) else { return error };
    let known = FOREIGN_WORD_HINTS.iter().find(|(command, word, _)| {
        let expected_first = if command.is_empty() { word } else { command };
        word == unknown && (first == expected_first || *command == ANY)
    });
    let missing = || if first == "mqadmin" { mqadmin::why_missing(unknown) } else { None };
    let is_setting = unknown.contains('=') && ["broker", "nameserver", "up"].iter().any(|server| first == server);
    let setting = || is_setting.then(|| format!("give a setting with `--set {unknown}`"));
    let option = || {
        let about = mqadmin_command(&Cli::command(), words)?.get_about()?.to_string();
        let ours = about.split('`').nth(1)?.split(" --").next()?;
        Some(format!("RocketMQ's option is not available here; `metaq {ours} --help` has metaq's options"))
    };
    let script = || if first == unknown.as_str() { hint_for_start_line(&words[1..]) } else { None };
    let known = known.map(|(_, _, tip)| (*tip).to_owned());
    if let Some(tip) = known.or_else(missing).or_else(setting).or_else(option).or_else(script) {
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

/// The hint for a command line of Apache's image, such as `sh mqbroker` or `bash -c 'bin/mqnamesrv'`.
fn hint_for_start_line(words: &[OsString]) -> Option<String> {
    const IN_A_CONTAINER: &str = "metaq's image has no shell, and its command is the words after `metaq`";
    let words = Vec::from_iter(words.iter().filter_map(|word| word.to_str()));
    let hint_for = |name: &str| {
        let mut scripts = FOREIGN_WORD_HINTS.iter().filter(|(_, word, _)| word.starts_with("mq"));
        scripts.find(|(_, script, _)| *script == name).map(|(_, _, hint)| hint)
    };
    let mut names = words.iter().flat_map(|word| word.split(|letter: char| !letter.is_alphanumeric()));
    if let Some(hint) = names.find_map(hint_for) {
        return Some(format!("{hint}; {IN_A_CONTAINER}"));
    }
    matches!(words.first()?.rsplit('/').next(), Some("sh" | "bash")).then(|| IN_A_CONTAINER.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<String, Error> {
        parse(line.split(' ').map(OsString::from)).map(|cli| format!("{cli:?}"))
    }

    #[test]
    fn words_of_other_tools_get_a_tip() {
        for (line, tip) in [
            ("metaq produce Orders", "`metaq send"),
            ("metaq consume Orders", "`metaq tail"),
            ("metaq version", "`metaq --version`"),
            ("metaq topic describe Orders", "`metaq topic show"),
            ("metaq topic purge Orders", "`metaq group reset GROUP TOPIC --to end`"),
            ("metaq -n a:1 group describe billing", "`metaq group show"),
            ("metaq topic create Orders --partitions 4", "`--queues N`"),
            ("metaq topic update Orders --partitions=4", "`--queues N`"),
            ("metaq topic list --bootstrap-server a:1", "`-n HOST:PORT`"),
            ("metaq tail Orders --from-beginning", "`--from begin`"),
            ("metaq broker list", "`metaq cluster list`"),
            ("metaq broker -n a:1 autoCreateTopicEnable=true", "`--set autoCreateTopicEnable=true`"),
            ("metaq broker -n a:1 --enable-proxy -pc rmq-proxy.json", "`--grpc HOST:PORT`"),
            ("metaq broker --enable-proxy -pm local", "`--grpc HOST:PORT`"),
            ("metaq broker -m", "`-p`"),
            ("metaq proxy -n a:1", "`--grpc HOST:PORT`"),
            ("metaq controller -c controller.conf", "`metaq nameserver --peers`"),
            ("metaq mqadmin -n a:1 electMaster -a b:2", "`metaq broker promote`"),
        ] {
            let error = parsed(line).unwrap_err();
            assert!(error.to_string().contains(tip), "{line}: {error}");
            assert_eq!((error.to_string().matches("tip:").count(), error.exit_code()), (1, 2), "{line}: {error}");
        }
        assert!(!parsed("metaq topic version").unwrap_err().to_string().contains("--version"));
    }

    #[test]
    fn shared_options_can_precede_the_command() {
        for (before, behind) in [
            ("metaq -n a:1 topic list", "metaq topic list -n a:1"),
            ("metaq --namesrv=a:1 send topic -- -n", "metaq send -n a:1 topic -- -n"),
            ("metaq --namesrv a:1 broker promote b", "metaq broker promote b -n a:1"),
            ("metaq -na:1 mqadmin topicList", "metaq mqadmin topicList -n a:1"),
            ("metaq --user u --tls --tls-ca=c topic --json list", "metaq topic list --user u --tls --tls-ca c --json"),
            ("metaq --context topic cluster config b", "metaq cluster config b --context topic"),
            ("metaq cluster config -n a:1 set b k=v", "metaq cluster config set b k=v -n a:1"),
            ("metaq broker -n a:1 drain b", "metaq broker drain b -n a:1"),
            ("metaq --log-format text -n a:1 broker -p", "metaq broker -p -n a:1"),
        ] {
            assert_eq!(parsed(before).unwrap(), parsed(behind).unwrap());
        }
        for wrong in ["metaq -n", "metaq -n a:1", "metaq -n a:1 up", "metaq -n a:1 topic list -n b:2"] {
            assert_eq!(parsed(wrong).unwrap_err().exit_code(), 2, "{wrong}");
        }
    }
}
