//! `sim checkers`: the promises that runs check, read from the sources.
//!
//! A checker is named by a sentence: a top-level string constant, or the first argument of `Violation::new`. Marks and
//! the steps of scenarios are such constants too, and are left out.

use std::collections::BTreeSet;

use sim::report::sources;
use sim::{files, marks};

const FOLDERS: [&str; 3] = ["sim/scenarios", "sim/src", "src/audit/checkers"];

/// Prints each checker with its file.
pub fn list() -> anyhow::Result<()> {
    let root = sources().with_file_name("");
    let marks: BTreeSet<&str> = marks::all().collect();
    for folder in FOLDERS {
        for path in files::rust_files(&root.join(folder))? {
            let text = files::read(&path)?;
            for name in checkers_in(&text).into_iter().filter(|name| !marks.contains(*name)) {
                println!("{}: {name}", path.strip_prefix(&root)?.display());
            }
        }
    }
    Ok(())
}

fn checkers_in(text: &str) -> BTreeSet<&str> {
    let code = text.split_once("#[cfg(test)]\nmod tests {").map_or(text, |(code, _)| code);
    let steps = code.lines().filter(|line| line.contains("step(") || line.contains("Step("));
    let steps: BTreeSet<&str> = steps.flat_map(|line| line.split(['(', ')', ',', '.', ' '])).collect();

    let mut names: BTreeSet<&str> = code.split("Violation::new(").skip(1).filter_map(sentence).collect();
    for (at, found) in code.match_indices(": &str =") {
        let declaration = code[..at].rsplit('\n').next().unwrap_or_default();
        let constant = declaration.rsplit(' ').next().unwrap_or_default();
        if !declaration.starts_with(' ') && !steps.contains(constant) {
            names.extend(sentence(&code[at + found.len()..]));
        }
    }
    names
}

/// The string literal at the start of `code`, if it is a sentence of three or more words.
fn sentence(code: &str) -> Option<&str> {
    let (text, _) = code.trim_start().strip_prefix('"')?.split_once('"')?;
    let begins_with_word = text.starts_with(|c: char| c.is_alphabetic() || c == '`');
    (begins_with_word && text.matches(' ').count() >= 2).then_some(text)
}
