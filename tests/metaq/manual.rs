//! The Markdown files that Git tracks have no dead links, and keep to their budgets of words.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The words of each written page, as `wc -w` counts them. A page may have a tenth more. A folder's pages share its
/// budget. Before you raise one, read "Docs and commits" in CONTRIBUTING.md.
const BUDGETS: &[(&str, usize)] = &[
    // Outside the manual
    ("README.md", 900),
    ("README.zh-CN.md", 900),
    ("CONTRIBUTING.md", 1_900),
    ("DESIGN.md", 2_700),
    ("SECURITY.md", 300),
    ("deploy/", 4_200),
    ("sim/README.md", 4_500),
    ("tests/", 7_500),
    // Start
    ("docs/README.md", 200),
    ("docs/concepts.md", 1_100),
    ("docs/tutorial.md", 750),
    ("docs/glossary.md", 900),
    // Develop
    ("docs/clients.md", 700),
    ("docs/grpc.md", 900),
    ("docs/rust.md", 1_700),
    ("docs/producing.md", 900),
    ("docs/consuming.md", 1_400),
    ("docs/pop.md", 1_000),
    ("docs/ordering.md", 1_100),
    ("docs/transactions.md", 1_000),
    ("docs/delayed-messages.md", 700),
    ("docs/filtering.md", 850),
    ("docs/lite.md", 1_000),
    // Run
    ("docs/production.md", 1_100),
    ("docs/configuration.md", 1_300),
    ("docs/networking.md", 1_100),
    ("docs/operations.md", 400),
    ("docs/durability.md", 1_200),
    ("docs/failover.md", 1_300),
    ("docs/replication.md", 1_000),
    ("docs/growing.md", 2_000),
    ("docs/retention.md", 1_000),
    ("docs/object-storage.md", 1_700),
    ("docs/recovery.md", 1_400),
    ("docs/standby.md", 800),
    ("docs/security.md", 1_900),
    ("docs/access-control.md", 1_500),
    ("docs/teams.md", 700),
    ("docs/upgrading.md", 1_900),
    ("docs/migrate.md", 1_600),
    // Tools
    ("docs/cli.md", 1_200),
    ("docs/console.md", 500),
    ("docs/api.md", 700),
    ("docs/definition.md", 700),
    ("docs/messages.md", 900),
    ("docs/monitoring.md", 900),
    ("docs/troubleshooting.md", 1_200),
    ("docs/audit.md", 400),
    // Look up
    ("docs/limits.md", 1_400),
    ("docs/bounds.md", 1_800),
    ("docs/client-faults.md", 1_500),
    ("docs/compatibility.md", 2_700),
    ("docs/performance.md", 1_300),
    // Internals
    ("docs/internals/replication.md", 3_000),
    ("docs/internals/store.md", 2_800),
    ("docs/internals/delivery.md", 1_000),
    ("docs/internals/invariants.md", 2_400),
    ("docs/internals/decisions.md", 1_500),
    ("docs/internals/releasing.md", 400),
];

/// The changelog grows with each release, and the reference is generated.
const WITHOUT_BUDGET: [&str; 6] = [
    "CHANGELOG.md",
    "docs/reference/causes.md",
    "docs/reference/commands.md",
    "docs/reference/health.md",
    "docs/reference/metrics.md",
    "docs/reference/settings.md",
];

#[test]
fn each_written_page_keeps_to_its_budget() {
    let mut pages = tracked(&["*.md"]);
    if pages.is_empty() {
        return;
    }

    let mut findings = Vec::new();
    for &(name, budget) in BUDGETS {
        let is_own = |path: &str| path == name || (name.ends_with('/') && path.starts_with(name));
        let own = pages.iter().filter(|(path, _)| is_own(path));
        let words: usize = own.map(|(_, text)| text.split_whitespace().count()).sum();
        let limit = budget + budget / 10;
        if words == 0 {
            findings.push(format!("{name} has a budget, but does not exist"));
        } else if words > limit {
            findings.push(format!("{name} has {words} words, and may have {limit}"));
        }
        pages.retain(|(path, _)| !is_own(path));
    }
    for (path, _) in &pages {
        if !WITHOUT_BUDGET.contains(&path.as_str()) {
            findings.push(format!("{path} has no budget"));
        }
    }
    assert!(findings.is_empty(), "{}", findings.join("\n"));
}

#[test]
fn no_relative_link_is_dead() {
    let mut findings = Vec::new();
    // `translation.rs` checks the links of the Chinese README.
    for (path, text) in tracked(&["*.md", ":!README.zh-CN.md"]) {
        let page = root().join(&path);
        for link in links(&text) {
            let (file, anchor) = link.split_once('#').unwrap_or((link.as_str(), ""));
            let target = if file.is_empty() { page.clone() } else { page.parent().unwrap().join(file) };
            if !exists(&target, anchor) {
                findings.push(format!("{path}: {link}"));
            }
        }
    }
    assert!(findings.is_empty(), "these links are dead:\n{}", findings.join("\n"));
}

#[test]
fn each_page_that_the_code_or_a_deployment_file_names_exists() {
    let mut findings = Vec::new();
    for (path, text) in tracked(&["src", "deploy"]) {
        for name in named_pages(&text) {
            let (file, anchor) = name.split_once('#').unwrap_or((name, ""));
            if !exists(&root().join(file), anchor) {
                findings.push(format!("{path}: {name}"));
            }
        }
    }
    assert!(findings.is_empty(), "these pages or headings do not exist:\n{}", findings.join("\n"));
}

#[test]
fn links_headings_and_names_are_read_as_github_reads_them() {
    let page = "# A `b`, [c](d.md)\n`[x](y)` [z](https://z) [e](#f)\n```\n# No [g](h)\n```\n<a id=\"i\"></a>\n## A b c";
    assert_eq!(links(page), ["d.md", "#f"]);
    assert_eq!(Vec::from_iter(anchors(page)), ["a-b-c", "a-b-c-1", "i"]);
    assert_eq!(
        named_pages("See docs/a.md. Or (docs/b/c.md#d-e), not docs/{page}.md"),
        ["docs/a.md", "docs/b/c.md#d-e"]
    );
}

fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// The path and text of each tracked text file that matches Git's patterns. A copy without Git has none.
fn tracked(patterns: &[&str]) -> Vec<(String, String)> {
    if !root().join(".git").exists() {
        return Vec::new();
    }
    let listed =
        Command::new("git").args(["ls-files", "-z", "--"]).args(patterns).current_dir(root()).output().unwrap();
    assert!(listed.status.success(), "git: {}", String::from_utf8_lossy(&listed.stderr));

    let mut files = Vec::new();
    for path in String::from_utf8_lossy(&listed.stdout).split_terminator('\0') {
        if let Ok(text) = std::fs::read_to_string(root().join(path)) {
            files.push((path.to_owned(), text));
        }
    }
    files
}

/// Whether the file exists. If it is a page, it also has to have the anchor, unless that is empty.
fn exists(file: &Path, anchor: &str) -> bool {
    if anchor.is_empty() || file.extension().is_none_or(|extension| extension != "md") {
        return file.exists();
    }
    std::fs::read_to_string(file).is_ok_and(|page| anchors(&page).contains(anchor))
}

/// The lines outside of code blocks.
fn prose(page: &str) -> Vec<&str> {
    let mut lines = Vec::new();
    let mut is_code = false;
    for line in page.lines() {
        if line.trim_start().starts_with("```") {
            is_code = !is_code;
        } else if !is_code {
            lines.push(line);
        }
    }
    lines
}

/// The targets of a page's relative links and pictures.
fn links(page: &str) -> Vec<String> {
    let mut links = Vec::new();
    for line in prose(page) {
        let without_code: String = line.split('`').step_by(2).collect();
        for rest in without_code.split("](").skip(1) {
            let target = rest.split([')', ' ']).next().unwrap();
            if !target.contains(':') {
                links.push(target.to_owned());
            }
        }
    }
    links
}

/// The anchors that GitHub gives the headings, and those of `<a id="…">`.
fn anchors(page: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for line in prose(page) {
        for rest in line.split("<a id=\"").skip(1) {
            anchors.insert(rest.split('"').next().unwrap().to_owned());
        }
        if line.starts_with('#') {
            let first = anchor_of(line.trim_start_matches('#').trim());
            let mut anchor = first.clone();
            let mut repeats = 0;
            while anchors.contains(&anchor) {
                repeats += 1;
                anchor = format!("{first}-{repeats}");
            }
            anchors.insert(anchor);
        }
    }
    anchors
}

fn anchor_of(heading: &str) -> String {
    let mut parts = heading.split("](");
    let mut text = parts.next().unwrap().to_owned();
    for part in parts {
        text.push_str(part.split_once(')').map_or(part, |(_, rest)| rest));
    }
    text.retain(|c| c.is_alphanumeric() || " -_".contains(c));
    text.replace(' ', "-").to_lowercase()
}

/// Each `docs/….md` in a text, with its anchor if it has one.
fn named_pages(text: &str) -> Vec<&str> {
    let mut names = Vec::new();
    for (at, _) in text.match_indices("docs/") {
        let word = text[at..].split(|c: char| !c.is_ascii_alphanumeric() && !"/-_.#".contains(c)).next().unwrap();
        let name = word.trim_end_matches('.');
        if name.ends_with(".md") || name.contains(".md#") {
            names.push(name);
        }
    }
    names
}
