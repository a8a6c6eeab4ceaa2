//! The names and folders of the replica groups of `metaq up --groups`.

use std::path::{Path, PathBuf};

pub const GROUPS_MAX: u16 = 64;

/// The broker name of replica group number `group`, counted from 1. `broker-a` is followed by `broker-b`, and `orders`
/// by `orders-2`.
pub fn name(first: &str, group: u16) -> String {
    match first.strip_suffix("-a") {
        _ if group == 1 => first.to_owned(),
        Some(stem) if group <= 26 => format!("{stem}-{}", char::from(b'a' + (group - 1) as u8)),
        stem => format!("{}-{group}", stem.unwrap_or(first)),
    }
}

/// The highest replica group number among the broker `names`, as `--groups` counts. `known` must include the first
/// group's name.
pub fn last_number(names: &[&str], known: &[&str]) -> u16 {
    let is_used = |group: &u16| known.iter().any(|first| names.contains(&name(first, *group).as_str()));
    (2..=GROUPS_MAX).rfind(is_used).unwrap_or(1)
}

pub fn folder(data: &Path, group: u16) -> PathBuf {
    data.join(format!("group-{group}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retired_group_keeps_its_number() {
        let known = ["broker-a", "broker-b", "broker-c"];
        assert_eq!(last_number(&["broker-a"], &known), 1);
        assert_eq!(last_number(&["broker-c"], &known), 3);
        assert_eq!(last_number(&["orders", "orders-2"], &["orders", "orders-2"]), 2);
    }

    #[test]
    fn further_groups_are_named_after_the_first() {
        let names = [("broker-a", 1), ("broker-a", 2), ("broker-a", 26), ("broker-a", 27), ("orders", 2)];
        assert_eq!(
            names.map(|(first, group)| name(first, group)),
            ["broker-a", "broker-b", "broker-z", "broker-27", "orders-2"]
        );
    }
}
