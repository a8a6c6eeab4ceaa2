//! README.zh-CN.md has the commands and figures of the English text, paragraph by paragraph.

use std::collections::BTreeMap;
use std::path::Path;

const CHINESE: &str = include_str!("../../README.zh-CN.md");
const README: &str = include_str!("../../README.md");
const MIGRATE: &str = include_str!("../../docs/migrate.md");

/// Each Chinese heading, with the page and the heading of its original.
const ORIGINALS: [(&str, &str, &str); 11] = [
    ("metaq", README, "metaq"),
    ("快速开始", README, "Run it"),
    ("高可用部署", README, "Three machines"),
    ("性能", README, "Speed"),
    ("限制", README, "Limits"),
    ("重放故障", README, "Replay a failure"),
    ("文档", README, "Manual"),
    ("从 RocketMQ 迁移", MIGRATE, "From Apache RocketMQ to metaq, and back"),
    ("迁移前的检查", MIGRATE, "Before you begin"),
    ("由 metaq 从节点接管", MIGRATE, "A metaq slave takes over from an Apache master"),
    ("直接打开 Apache 的存储目录", MIGRATE, "metaq opens Apache's folder"),
];

/// Both languages write these in the same way, so they count as part of a figure.
const UNITS: [&str; 7] = ["ms", "s", "KiB", "MB", "GB", "%", "×"];

/// The commands and figures of a paragraph, a list item, a table row or a line of a code block.
/// They are sorted, because the two languages order a sentence differently.
type Facts = Vec<String>;

#[test]
fn the_translation_has_the_commands_and_figures_of_its_originals() {
    let chinese = sections(CHINESE);
    for (heading, page, original_heading) in ORIGINALS {
        let translated = chinese.get(heading).unwrap_or_else(|| panic!("README.zh-CN.md lacks `{heading}`"));
        let original = sections(page).remove(original_heading);
        let original = original.unwrap_or_else(|| panic!("the section `{original_heading}` is gone"));
        for at in 0..original.len().max(translated.len()) {
            assert_eq!(original.get(at), translated.get(at), "`{original_heading}` and `{heading}` differ");
        }
    }
}

#[test]
fn every_section_of_both_readmes_is_compared() {
    for heading in sections(CHINESE).into_keys() {
        assert!(ORIGINALS.iter().any(|(chinese, ..)| *chinese == heading), "`{heading}` has no original");
    }
    for heading in sections(README).into_keys() {
        assert!(ORIGINALS.iter().any(|(.., english)| *english == heading), "`{heading}` has no translation");
    }
}

#[test]
fn the_links_of_the_translation_lead_to_files_and_headings() {
    assert!(README.contains("](README.zh-CN.md)"), "README does not link to its translation");
    for link in CHINESE.split("](").skip(1).map(|rest| rest.split(')').next().unwrap()) {
        let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(if file.is_empty() { "README.zh-CN.md" } else { file });
        assert!(path.exists(), "{link}: no such file");
        if !anchor.is_empty() {
            let page = std::fs::read_to_string(path).unwrap();
            assert!(sections(&page).into_keys().any(|heading| anchor_of(heading) == anchor), "{link}: no such heading");
        }
    }
}

#[test]
fn a_changed_command_figure_or_unit_is_seen() {
    let english = "# A\nRun `up` for\n1.5 s. See [this](v2.md).\n\n| x | 3× |\n| y | 4× |\n```\nsend -k 1  # one\n```";
    let chinese = "# A\n在 1.5 s 内运行 `up`。\n\n无数字。\n\n| 甲 | 3× |\n| 乙 | 4× |\n```\nsend -k 1  # 一\n```";
    assert_eq!(sections(english), sections(chinese));

    let changes =
        [("`up`", "`down`"), ("1.5", "5.1"), (" s ", " ms "), ("-k", "-t"), ("3× |\n| 乙 | 4", "4× |\n| 乙 | 3")];
    for (from, to) in changes {
        assert_ne!(sections(english), sections(&chinese.replace(from, to)), "{from} became {to}");
    }
}

/// The facts below each heading, up to the next heading of any level.
fn sections(page: &str) -> BTreeMap<&str, Vec<Facts>> {
    let mut sections: BTreeMap<&str, Vec<Facts>> = BTreeMap::new();
    let mut heading = "";
    let mut paragraph = String::new();
    let mut is_code = false;
    for line in page.lines().map(str::trim).chain([""]) {
        let ends_paragraph = line.is_empty() || ["#", "|", "- ", "```"].iter().any(|mark| line.starts_with(mark));
        if ends_paragraph && !paragraph.is_empty() {
            let facts = facts(&std::mem::take(&mut paragraph));
            sections.entry(heading).or_default().extend((!facts.is_empty()).then_some(facts));
        }

        if line.starts_with("```") {
            is_code = !is_code;
        } else if is_code {
            let without_comment = line.split("  # ").next().unwrap().trim_end();
            sections.entry(heading).or_default().push(vec![without_comment.to_owned()]);
        } else if line.starts_with('#') {
            heading = line.trim_start_matches(['#', ' ']);
            sections.entry(heading).or_default();
        } else {
            paragraph.extend([line, " "]);
        }
    }
    sections
}

fn facts(paragraph: &str) -> Facts {
    let mut facts = Vec::new();
    for (at, part) in without_link_targets(paragraph).split('`').enumerate() {
        if at % 2 == 1 {
            facts.push(format!("`{part}`"));
        } else {
            facts.extend(figures(part));
        }
    }
    facts.sort();
    facts
}

fn without_link_targets(text: &str) -> String {
    let mut parts = text.split("](");
    let first = parts.next();
    first.into_iter().chain(parts.map(|part| part.split_once(')').map_or(part, |(_, rest)| rest))).collect()
}

fn figures(mut text: &str) -> Vec<String> {
    let mut figures = Vec::new();
    while let Some(start) = text.find(|c: char| c.is_ascii_digit()) {
        text = &text[start..];
        let end = text.find(|c: char| !c.is_ascii_digit() && !".,:^".contains(c)).unwrap_or(text.len());
        let number = text[..end].trim_end_matches(|c: char| !c.is_ascii_digit());
        text = &text[number.len()..];

        let word = text.trim_start().split(|c: char| !c.is_ascii_alphabetic() && !"%×".contains(c)).next().unwrap();
        let unit = if UNITS.contains(&word) { word } else { "" };
        figures.push(format!("{number}{unit}"));
    }
    figures
}

fn anchor_of(heading: &str) -> String {
    let kept = heading.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    kept.collect::<String>().replace(' ', "-").to_lowercase()
}
