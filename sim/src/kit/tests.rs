//! Reads the sources to check that no folder of scenarios (a *subject*) imports from another.

#![expect(clippy::disallowed_methods, reason = "the sources are real files")]

use std::path::Path;

use crate::scenarios::SUBJECTS;

/// The files at the top of `scenarios/`, each with the one folder of scenarios that it may import from.
const OWN_SUBJECTS: [(&str, &str); 4] = [
    ("broker_death.rs", "store"),
    ("heartbeat_timeout.rs", "nameserver"),
    ("slave_lag.rs", "replication"),
    ("half_message_back_check.rs", "transactions"),
];

/// The folders of scenarios (subjects) that a source text names in a module path.
fn subjects_in(text: &str) -> Vec<&str> {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    let mut names = Vec::new();
    for path in ["scenarios::", "super::super::"].into_iter().flat_map(|root| text.split(root).skip(1)) {
        let list = path.strip_prefix('{').and_then(|list| list.split(';').next());
        let paths = list.map_or(vec![path], |list| list.split(',').collect());
        names.extend(paths.into_iter().filter_map(|path| path.trim().split(is_separator).next()));
    }
    names.retain(|name| SUBJECTS.iter().any(|subject| subject.name == *name));
    names
}

fn assert_uses_only(path: &Path, own: &str) {
    if path.is_dir() {
        return std::fs::read_dir(path).unwrap().for_each(|entry| assert_uses_only(&entry.unwrap().path(), own));
    }
    let mut text = std::fs::read_to_string(path).unwrap();
    let module = if path.ends_with("mod.rs") { path.parent().unwrap() } else { path };
    if module.parent().unwrap().ends_with("scenarios") {
        text = text.replace("super::", "scenarios::");
    }
    for subject in subjects_in(&text) {
        assert!(subject == own, "{} imports the subject {subject}; move what it needs to the kit", path.display());
    }
}

#[test]
fn no_subject_imports_another_and_the_kit_imports_none() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    assert_uses_only(&root.join("src/kit"), "");
    for entry in std::fs::read_dir(root.join("scenarios")).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        let own = OWN_SUBJECTS.iter().find(|(file, _)| *file == name).map_or(name.as_str(), |(_, subject)| subject);
        assert_uses_only(&entry.path(), own);
    }
}

#[test]
fn plain_and_grouped_imports_of_subjects_are_found() {
    let text =
        "use ROOT::pop::load; use ROOT::{Verdict, store::cold}; use ROOT::Scenario;".replace("ROOT", "scenarios");
    assert_eq!(subjects_in(&text), ["pop", "store"]);
}
