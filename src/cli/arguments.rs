//! Parses the command line, with allowances for habits from other tools.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue};
use clap::{CommandFactory, Error, Parser};

use super::Cli;

/// Words of Kafka's and other tools: the command they follow (empty: none), the word, and what to type instead.
const OTHER_WORDS: [(&str, &str, &str); 7] = [
    ("", "produce", "send messages with `metaq send TOPIC [BODY]...`"),
    ("", "consume", "read messages with `metaq tail TOPIC`; add `--group GROUP` to consume as a group"),
    ("", "version", "print the version with `metaq --version`"),
    ("topic", "describe", "show a topic with `metaq topic show TOPIC`"),
    ("topic", "--partitions", "partitions are called queues in RocketMQ: use `--queues N`"),
    ("group", "describe", "show a group with `metaq group show GROUP`, and its lag with `metaq group lag GROUP`"),
    ("cluster", "describe", "show the brokers with `metaq cluster list`"),
];

/// Parses `words`, of which the first is the program's name.
pub(super) fn parse(words: impl IntoIterator<Item = OsString>) -> Result<Cli, Error> {
    let mut words: Vec<OsString> = words.into_iter().collect();
    move_nameservers_behind_command(&mut words);
    Cli::try_parse_from(&words).map_err(|error| with_our_word(error, &words))
}

/// Turns `metaq -n ADDR topic list` into `metaq topic list -n ADDR`. A global option would not do: the commands differ in
/// its default, and some do not take it.
fn move_nameservers_behind_command(words: &mut [OsString]) {
    let option_len = match words.get(1).and_then(|word| word.to_str()) {
        Some("-n" | "--namesrv") => 2,
        Some(word) if word.starts_with("-n") || word.starts_with("--namesrv=") => 1,
        _ => return,
    };
    let root = Cli::command();
    let (mut command, mut path_len) = (Some(&root), 0);
    // An unknown word ends the path but belongs to it, so that the error is about that word.
    for word in words.iter().skip(1 + option_len).take_while(|word| !word.as_encoded_bytes().starts_with(b"-")) {
        let Some(parent) = command.filter(|command| command.has_subcommands()) else { break };
        (command, path_len) = (parent.find_subcommand(word), path_len + 1);
    }
    if path_len > 0 {
        words[1..=option_len + path_len].rotate_left(option_len);
    }
}

/// Replaces clap's guess from the spelling if the unknown word is one of [`OTHER_WORDS`].
fn with_our_word(mut error: Error, words: &[OsString]) -> Error {
    let unknown = error.get(ContextKind::InvalidSubcommand).or(error.get(ContextKind::InvalidArg));
    let (Some(ContextValue::String(unknown)), Some(first)) = (unknown, words.get(1)) else { return error };
    let known = OTHER_WORDS.iter().find(|(command, word, _)| {
        let expected_first = if command.is_empty() { word } else { command };
        word == unknown && first == expected_first
    });
    if let Some((_, _, tip)) = known {
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![(*tip).into()]));
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<String, Error> {
        parse(line.split(' ').map(OsString::from)).map(|cli| format!("{cli:?}"))
    }

    #[test]
    fn op_16_words_of_other_tools_get_a_tip() {
        for (line, tip) in [
            ("metaq produce Orders", "`metaq send"),
            ("metaq consume Orders", "`metaq tail"),
            ("metaq version", "`metaq --version`"),
            ("metaq topic describe Orders", "`metaq topic show"),
            ("metaq -n a:1 group describe billing", "`metaq group show"),
            ("metaq topic create Orders --partitions 4", "`--queues N`"),
            ("metaq topic update Orders --partitions=4", "`--queues N`"),
        ] {
            let error = parsed(line).unwrap_err();
            assert!(error.to_string().contains(tip), "{line}: {error}");
            assert_eq!((error.to_string().matches("tip:").count(), error.exit_code()), (1, 2), "{line}: {error}");
        }
        assert!(!parsed("metaq topic version").unwrap_err().to_string().contains("--version"));
    }

    #[test]
    fn op_16_nameservers_can_precede_the_command() {
        for (before, behind) in [
            ("metaq -n a:1 topic list", "metaq topic list -n a:1"),
            ("metaq --namesrv=a:1 send topic -- -n", "metaq send -n a:1 topic -- -n"),
            ("metaq --namesrv a:1 broker promote b", "metaq broker promote b -n a:1"),
            ("metaq -na:1 mqadmin topicList", "metaq mqadmin topicList -n a:1"),
        ] {
            assert_eq!(parsed(before).unwrap(), parsed(behind).unwrap());
        }
        for wrong in ["metaq -n", "metaq -n a:1", "metaq -n a:1 up", "metaq -n a:1 topic list -n b:2"] {
            assert_eq!(parsed(wrong).unwrap_err().exit_code(), 2, "{wrong}");
        }
    }
}
