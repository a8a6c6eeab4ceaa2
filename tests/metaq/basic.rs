//! README's test command runs the tests that `tests/basic.txt` lists, and that list names every command.

use std::collections::BTreeMap;
use std::process::Command;

use crate::support::run;

/// The tests by their subjects.
fn basic_tests() -> BTreeMap<&'static str, &'static str> {
    let rows = include_str!("../basic.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    rows.map(|row| row.split_once('|').expect(row)).map(|(subject, test)| (subject.trim(), test.trim())).collect()
}

fn listed(flags: &[&str]) -> Vec<String> {
    let output = Command::new(std::env::current_exe().unwrap()).arg("--list").args(flags).output().unwrap();
    let lines = String::from_utf8(output.stdout).unwrap();
    lines.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect()
}

#[test]
fn every_basic_test_exists_and_is_not_ignored() {
    let all = listed(&[]);
    let ignored = listed(&["--ignored"]);
    assert!(!ignored.is_empty());
    for (subject, test) in basic_tests() {
        assert!(all.iter().any(|name| name == test), "{subject}: there is no test {test}");
        assert!(!ignored.iter().any(|name| name == test), "{subject}: {test} is in the long tier");
    }
}

#[test]
fn every_command_has_a_basic_test() {
    let help = run("--help").out;
    let table = help.split("Commands:\n").nth(1).unwrap().split("\n\n").next().unwrap();
    let first_lines = table.lines().filter(|line| !line.starts_with("   "));
    let nouns = first_lines.filter_map(|line| line.split_whitespace().next()).filter(|noun| *noun != "help");
    let mut commands = Vec::from_iter(nouns.map(|noun| format!("metaq {noun}")));
    commands.sort();
    assert_eq!(commands, Vec::from_iter(basic_tests().into_keys().filter(|subject| subject.starts_with("metaq "))));
}
