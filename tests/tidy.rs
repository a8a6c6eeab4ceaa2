//! Reads the sources and says where they leave the plan of DESIGN.md: who may use whom, and who may touch the world.

#[path = "tidy/simulator.rs"]
mod simulator;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Modules of `src/` and the modules each may name, besides itself.
fn allowed() -> BTreeMap<&'static str, Vec<&'static str>> {
    // Each may use those before it.
    let server = [
        "maps",
        "env",
        "proto",
        "files",
        "config",
        "access",
        "store",
        "nameserver",
        "controller",
        "broker",
        "ha",
        "net",
        "actors",
        "ops",
        "frontend",
        "server",
    ];
    let mut allowed: BTreeMap<_, _> = (0..).zip(server).map(|(at, module)| (module, server[..at].to_vec())).collect();
    allowed.extend([
        ("net", vec!["env", "proto"]),
        ("audit", vec!["maps", "proto", "files"]),
        ("client", vec!["maps", "env", "proto", "files", "net", "audit"]),
        ("disk_model", vec!["env"]),
        ("simulation", [&server[..], &["disk_model", "client", "audit"]].concat()),
        ("admin", [&server[..], &["client"]].concat()),
        ("http", [&server[..], &["client", "admin"]].concat()),
        ("cli", [&server[..], &["client", "audit", "admin", "http"]].concat()),
        ("fuzzing", [&server[..], &["client", "admin"]].concat()),
    ]);
    allowed
}

/// The folders of `cli/`. Each may use those before it, and nothing else of `cli`.
const CLI_FOLDERS: [&str; 5] = ["support", "commands", "mqadmin", "bench", "serve"];
/// Modules that hold the rules of the servers.
const RULES: [&str; 5] = ["access", "nameserver", "controller", "broker", "ha"];
/// The rules of the front ends, which decide as those modules do.
const FRONT_END_RULES: [&str; 2] = ["frontend/remoting/relay/rules/", "frontend/grpc/receive/rules/"];
/// All that rules may name of the store: plain values, and traits that the caller implements.
const STORE_VALUES: [&str; 13] = [
    "EntryForFilter",
    "MessageFilter",
    "is_directory_name",
    "WINDOW_MS_MAX",
    "Epochs",
    "Lineage",
    "Pending",
    "PendingKind",
    "TimerCheckpoint",
    "Unit",
    "UnitLog",
    "UnitPosition",
    "UNIT_SIZE",
];
/// What leads from `env` to a disk, a socket or a clock.
const ENV_TRAITS: [&str; 6] = ["Env", "Disk", "File", "Net", "Clock", "real"];
/// Calls that change a broker's role.
const CHANGES_ROLE: [&str; 3] = [".fence()", ".set_master_registered(", "Promotion::begin("];
/// Ways to change a failover member's phase.
const CHANGES_PHASE: [&str; 2] = ["standing.phase = ", "it.phase = "];
/// Modules whose code decides and therefore names no runtime.
const DECIDE: [&str; 10] =
    ["proto", "files", "access", "store", "nameserver", "controller", "broker", "ha", "config", "audit"];
/// They panic when nobody reads any more.
const LOUD: [&str; 4] = [" println!(", " eprintln!(", " print!(", " eprint!("];
/// The world, which only `env/real` touches.
const WORLD: [&str; 9] = [
    "memmap2",
    "libc::",
    "std::fs",
    "tokio::net",
    "std::net::Tcp",
    "SystemTime::now",
    "Instant::now",
    "spawn_blocking",
    "rand::rng(",
];
/// ractor's tables are the process's: in a simulation they would lead from one machine to another's actors, past the network.
const BY_NAME: [&str; 6] =
    ["ractor::registry", "registry::registered", "pg::", "where_is(", "spawn(Some(", "spawn_linked(Some("];
/// The one file that may read an error's text.
const ERROR_TEXTS: &str = "proto/error_texts.rs";
/// What the sources call an error or its text.
const ERROR_NAMES: [&str; 8] = ["error", "cause", "failure", "refusal", "remark", "reason", "why", "message"];
/// What may stand between such a name and a look at its text.
const TO_TEXT: [&str; 9] =
    ["()", "?", ".to_string", ".as_str", ".as_deref", ".as_ref", ".unwrap_or_default", ".to_lowercase", "}\")"];
/// Ways to look at a text.
const READS_TEXT: [&str; 12] = [
    ".contains(",
    ".starts_with(",
    ".ends_with(",
    ".strip_prefix(",
    ".strip_suffix(",
    ".split(",
    ".split_once(",
    ".find(",
    " == \"",
    " != \"",
    " == Some(\"",
    " != Some(\"",
];

fn files_in(directory: &Path, found: &mut Vec<PathBuf>) {
    let mut entries: Vec<_> = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
    entries.sort();
    for path in entries {
        if path.is_dir() {
            files_in(&path, found);
        } else {
            found.push(path);
        }
    }
}

/// The lines that ship: no comments, and no item that is marked `#[cfg(test)]`.
///
/// rustfmt indents an item's last line as far as its first, which is how the end is found.
fn shipped_lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut marked_at = None;
    text.lines().enumerate().filter_map(move |(at, line)| {
        let code = line.split("//").next().unwrap_or("").trim_end();
        let indent = code.len() - code.trim_start().len();
        match marked_at {
            None if code.trim_start() == "#[cfg(test)]" => marked_at = Some(indent),
            None => return Some((at + 1, code)),
            Some(marked) if marked == indent && code.ends_with([';', '}', ',']) => marked_at = None,
            Some(_) => {}
        }
        None
    })
}

/// `a::{b, c::{d, e}}` as `a::b`, `a::c::d` and `a::c::e`, up to the end of the path that `text` begins with.
fn expand(prefix: &[String], text: &mut &str, paths: &mut Vec<Vec<String>>) {
    let mut path = prefix.to_vec();
    loop {
        *text = text.trim_start();
        if let Some(mut group) = text.strip_prefix('{') {
            while !group.trim_start().starts_with('}') {
                expand(&path, &mut group, paths);
                group = group[group.find([',', '}']).unwrap()..].trim_start_matches(',');
            }
            *text = &group.trim_start()[1..];
            return;
        }
        let (name, rest) = text.split_at(text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len()));
        match name {
            "crate" => path.clear(),
            "super" => drop(path.pop()),
            "self" | "" => {}
            name => path.push(name.to_owned()),
        }
        *text = rest.strip_prefix("::").unwrap_or(rest);
        if !rest.starts_with("::") {
            return paths.push(path);
        }
    }
}

/// A source file, by its path below its crate's `src/`.
struct Source {
    name: String,
    text: String,
}

impl Source {
    fn is_test(&self) -> bool {
        self.name.ends_with("tests.rs") || self.name.contains("tests/")
    }

    fn is_front_end_rule(&self) -> bool {
        FRONT_END_RULES.iter().any(|folder| self.name.starts_with(folder))
    }

    fn module(&self) -> Vec<String> {
        self.name.trim_end_matches(".rs").trim_end_matches("/mod").split('/').map(str::to_owned).collect()
    }

    /// Everything that it names by `crate::` or `super::`, as paths from the crate's root.
    fn paths(&self) -> Vec<Vec<String>> {
        let lines = shipped_lines(&self.text).map(|(_, line)| line);
        let code = lines.collect::<Vec<_>>().join("\n");
        let mut paths = Vec::new();
        for (at, _) in code.match_indices("crate::").chain(code.match_indices("super::")) {
            if !code[..at].ends_with("::") {
                expand(&self.module(), &mut &code[at..], &mut paths);
            }
        }
        paths
    }
}

/// The actor that a path below `actors` belongs to: a folder or file of `actors/` or of `actors/broker/`.
fn actor_of(path: &[String]) -> Option<String> {
    let depth = if path.get(1)? == "broker" { 3 } else { 2 };
    (path[0] == "actors").then_some(path.get(..depth)?.join("/"))
}

fn check_imports(source: &Source, allowed: &BTreeMap<&str, Vec<&str>>, findings: &mut Vec<String>) {
    let module = &*source.module()[0];
    for path in source.paths() {
        let (Some(used), Some(item)) = (path.first().map(String::as_str), path.last().map(String::as_str)) else {
            continue;
        };
        let mut found = |what: &str| findings.push(format!("src/{}: `{}`: {what}", source.name, path.join("::")));
        if module != used && allowed.contains_key(used) && allowed.get(module).is_some_and(|may| !may.contains(&used)) {
            found(&format!("`{module}` may not use `{used}`"));
        }
        let folder = |path: &[String]| CLI_FOLDERS.iter().position(|it| path.len() > 1 && path[..2] == ["cli", it]);
        if used == "cli" && folder(&source.module()).is_some_and(|own| folder(&path).is_none_or(|other| other > own)) {
            found("a folder of `cli` uses only the folders before it");
        }
        let is_io = used == "files"
            || used == "store" && !STORE_VALUES.contains(&item)
            || used == "env" && path.iter().any(|name| ENV_TRAITS.contains(&&**name));
        let is_front_end_io = source.is_front_end_rule() && (is_io || ["net", "actors", "ops"].contains(&used));
        if RULES.contains(&module) && is_io || is_front_end_io {
            found("rules do no I/O");
        }
        if module == "ops" && (used == "net" || path.starts_with(&["proto".into(), "remoting".into()])) {
            found("operations name no wire type");
        }
    }
}

fn check_lines(source: &Source, findings: &mut Vec<String>) {
    let module = &*source.module()[0];
    let decides = DECIDE.contains(&module) || source.name.starts_with("client/rules") || source.is_front_end_rule();
    let is_test = source.is_test();
    let owns_role = source.name.starts_with("ha/leadership") || source.name == "broker/role.rs" || is_test;
    let mut applies_effects = false;
    for (at, line) in shipped_lines(&source.text) {
        let mut forbid = |words: &[&str], why: &str| {
            let named = words.iter().filter(|word| line.contains(**word));
            findings.extend(named.map(|word| format!("src/{}:{at}: `{}`: {why}", source.name, word.trim())));
        };
        forbid(&LOUD, "panics behind `| head`: use cli::support::output");
        forbid(&BY_NAME, "actors have no names, they are handed to who needs them");
        if decides {
            forbid(&["tokio", "ractor"], "code that decides names no runtime");
        }
        // The trace of the marks is not shipped, and is a real file also in a build without `env/real`.
        // `env/task.rs` reads the executor's own clock.
        if !source.name.starts_with("env/real") && !["env/marks/trace.rs", "env/task.rs"].contains(&&*source.name) {
            forbid(&WORLD, "stands behind the traits of `env`");
        }
        forbid(&[".send_interval("], "can read the system's clock: use env::send_every");
        if source.name != "env/task.rs" {
            forbid(&["concurrency::spawn("], "compiles the executor once more: use env::spawn");
        }
        if source.name != "env/supervision/actor.rs" && module != "client" {
            forbid(&["Actor::spawn"], "its tasks would panic unnoticed: use env::spawn_actor");
        }
        if !owns_role {
            forbid(&CHANGES_ROLE, "only ha::leadership changes the role");
        }
        if !source.name.starts_with("ha/member") {
            forbid(&CHANGES_PHASE, "only ha::member changes the phase");
        }
        applies_effects |=
            ["Effect::", "Command::"].iter().any(|kind| line.trim_start().starts_with(kind) && line.contains("=>"));
        if applies_effects {
            forbid(&["_ => {}"], "a new effect or command would be dropped without a word");
        }
    }
}

/// Whether the code that follows an error's `name` searches or compares its text.
fn reads_text(name: &str, following: &str) -> bool {
    let mut rest = following;
    while let Some(shorter) = TO_TEXT.iter().find_map(|step| rest.strip_prefix(step)) {
        rest = shorter;
    }
    let is_text = name == "remark" || following.starts_with(".to_string()");
    let is_compared = rest.starts_with(" == ") || rest.starts_with(" != ");
    (is_text && is_compared) || READS_TEXT.iter().any(|way| rest.starts_with(way))
}

/// Matches on an error's text. It goes by the names of variables and fields, since it knows no types.
fn check_error_texts(source: &Source, findings: &mut Vec<String>) {
    if source.name == ERROR_TEXTS || source.name.contains("tests") || source.name.contains("fuzzing") {
        return;
    }
    // An unindented line in a test's string would end the test module for `shipped_lines`.
    let before_tests = source.text.split("#[cfg(test)]\nmod tests {").next().unwrap();
    // A chain of calls counts as one line.
    let mut lines: Vec<(usize, String)> = Vec::new();
    for (at, line) in shipped_lines(before_tests) {
        let line = line.trim_start();
        match lines.last_mut() {
            Some((_, chain)) if line.starts_with('.') => chain.push_str(line),
            _ => lines.push((at, line.to_owned())),
        }
    }
    for (at, line) in lines {
        if ERROR_NAMES.iter().any(|name| line.split(name).skip(1).any(|following| reads_text(name, following))) {
            findings.push(format!("src/{}:{at}: reads an error's text: use its type or a `Reason`", source.name));
        }
    }
}

/// Import circles between actors.
fn check_actors(sources: &[Source], findings: &mut Vec<String>) {
    let mut uses: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for source in sources {
        if let Some(actor) = actor_of(&source.module()) {
            let others =
                source.paths().iter().filter_map(|path| actor_of(path)).filter(|it| *it != actor).collect::<Vec<_>>();
            uses.entry(actor).or_default().extend(others);
        }
    }
    // Take away what uses nothing that is left, or is used by nothing that is left. Circles remain.
    while let Some(free) = uses
        .iter()
        .find(|(actor, used)| {
            !used.iter().any(|it| uses.contains_key(it)) || !uses.values().any(|it| it.contains(*actor))
        })
        .map(|(actor, _)| actor.clone())
    {
        uses.remove(&free);
    }
    if !uses.is_empty() {
        findings.push(format!("an import circle spans {:?}", uses.keys().collect::<Vec<_>>()));
    }
}

fn findings(sources: &[Source]) -> Vec<String> {
    let allowed = allowed();
    let mut findings = Vec::new();
    for source in sources.iter().filter(|source| !source.is_test() || !RULES.contains(&&*source.module()[0])) {
        check_imports(source, &allowed, &mut findings);
    }
    sources.iter().for_each(|source| check_lines(source, &mut findings));
    sources.iter().for_each(|source| check_error_texts(source, &mut findings));
    check_actors(sources, &mut findings);
    findings
}

/// The sources below a folder of the repository.
fn read_sources(folder: &str) -> Vec<Source> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join(folder);
    let mut files = Vec::new();
    files_in(&root, &mut files);
    files.retain(|path| path.extension().is_some_and(|extension| extension == "rs"));
    let read = |path: &PathBuf| Source {
        name: path.strip_prefix(&root).unwrap().display().to_string(),
        text: std::fs::read_to_string(path).unwrap(),
    };
    files.iter().map(read).collect()
}

/// Git for Windows takes paths of at most 260 characters, including the clone's own.
#[test]
fn the_paths_of_fixtures_leave_room_for_a_clone_on_windows() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut files = Vec::new();
    for folder in ["tests/vectors", "tests/released", "fuzz/corpus"] {
        files_in(&root.join(folder), &mut files);
    }
    files.retain(|path| path.strip_prefix(root).unwrap().as_os_str().len() > 130);
    assert!(files.is_empty(), "{files:?}");
}

/// The tests turn on the feature `internals`, so the compiler does not refuse a private path in an example.
#[test]
fn the_examples_name_only_what_is_public() {
    let example = include_str!("../examples/order_service.rs");
    for path in example.split("metaq::").skip(1) {
        let is_public = ["client::", "simulation::", "Embedded"].iter().any(|it| path.starts_with(it));
        assert!(is_public, "metaq::{}", path.lines().next().unwrap());
    }
}

#[test]
fn the_sources_keep_to_the_plan() {
    let findings = findings(&read_sources("src"));
    assert!(findings.is_empty(), "{}", findings.join("\n"));
}

#[test]
fn each_way_to_leave_the_plan_is_seen() {
    let seen = |files: &[(&str, &str)], what: &str| {
        let sources: Vec<_> =
            files.iter().map(|(name, text)| Source { name: (*name).into(), text: (*text).into() }).collect();
        let findings = findings(&sources);
        assert!(matches!(&findings[..], [one] if one.contains(what)), "{files:?}: {findings:?}");
    };
    seen(
        &[("broker/a.rs", "use crate::store::{\n    timer::{Unit, Pending as P},\n    Store,\n};")],
        "`store::Store`: rules do no I/O",
    );
    seen(&[("ha/a.rs", "fn f(disk: &dyn crate::env::Disk) {}")], "rules do no I/O");
    seen(&[("frontend/grpc/receive/rules/a.rs", "use crate::net::Charge;")], "rules do no I/O");
    seen(&[("ops/a.rs", "use crate::proto::{body::X, remoting::Response};")], "no wire type");
    seen(&[("ops/a/b.rs", "use super::super::super::frontend::Backend;")], "may not use `frontend`");
    seen(&[("cli/support/a.rs", "use crate::cli::commands::topic;")], "only the folders before it");
    seen(&[("cli/serve/a.rs", "use crate::cli::Cli;")], "only the folders before it");
    seen(&[("http/a.rs", "use crate::cli::support::output::say;")], "may not use `cli`");
    seen(&[("net/a.rs", "Actor::spawn(None, A, ()).await?;")], "env::spawn_actor");
    seen(&[("ops/a.rs", "node.role.fence();")], "only ha::leadership");
    seen(&[("actors/a.rs", "standing.phase = Phase::Master;")], "only ha::member");
    seen(&[("actors/a.rs", "Effect::Register => register(),\n_ => {}")], "would be dropped");
    let tests = "#[cfg(test)]\nmod tests {\n    fn f() {\n        tokio::spawn(g());\n    }\n    use ractor;\n}\n";
    seen(&[("ha/a.rs", &format!("#[cfg(test)]\nmod more;\n{tests}use std::fs;"))], "a.rs:10: `std::fs`");
    let circle = [
        ("actors/broker/a/mod.rs", "use super::{b, c};"),
        ("actors/broker/b.rs", "use crate::actors::state::Log;"),
        ("actors/broker/c.rs", ""),
        ("actors/state/log.rs", "use crate::actors::broker::a::A;"),
    ];
    seen(&circle, r#"spans ["actors/broker/a", "actors/broker/b", "actors/state"]"#);
}

#[test]
fn only_one_file_may_read_the_text_of_an_error() {
    let count = |name: &str, text: &str| findings(&[Source { name: name.into(), text: text.into() }]).len();
    for refused in [
        r#"Refused { remark, .. } if remark.contains("not found") => 404,"#,
        "if why.starts_with(REFUSED) {",
        "status.message.ends_with(&expected)",
        "remark == BrokerError::Sql92Disabled.to_string()",
        "last_error.to_string() != known",
        r#"reason == "timed out""#,
        r#"format!("{error}").contains("TLS")"#,
        "answer\n    .remark\n    .unwrap_or_default()\n    .strip_prefix(MOVED)",
    ] {
        assert_eq!(count("admin/a.rs", refused), 1, "{refused}");
        assert_eq!(count(ERROR_TEXTS, refused), 0, "{refused}");
        assert_eq!(count("admin/tests.rs", refused), 0, "{refused}");
    }
    for allowed in [
        "error.reason() == Some(Reason::NoRights)",
        "error == CallError::TimedOut",
        "message.topic.starts_with(RETRY_PREFIX)",
        "Response::error(code, error.to_string())",
    ] {
        assert_eq!(count("admin/a.rs", allowed), 0, "{allowed}");
    }
}

/// Each asserted id, with the file that asserts it.
fn asserted_invariants() -> BTreeSet<(String, String)> {
    let mut asserted = BTreeSet::new();
    for Source { name, text } in read_sources("src").iter().filter(|it| it.name != "env/invariants.rs" && !it.is_test())
    {
        let code: String = shipped_lines(text).map(|(_, line)| line).collect();
        let ids: Vec<_> = code.split("\"INV-").skip(1).map(|message| message.split(':').next().unwrap()).collect();
        let assertions = code.matches("invariant!(").count();
        assert_eq!(
            ids.len(),
            assertions,
            "src/{name}: each `invariant!` begins its message with an id, and no other text does"
        );
        asserted.extend(ids.iter().map(|id| (format!("INV-{id}"), name.clone())));
    }
    asserted
}

/// The parts of `text` that stand between two of `mark`.
fn enclosed(text: &str, mark: char) -> impl Iterator<Item = &str> {
    text.split(mark).skip(1).step_by(2)
}

/// The invariants that have neither a checker nor a test of their own.
const ONLY_ASSERTED: [&str; 1] = ["INV-HA-4"];

/// The text of all sources below these folders.
fn text_of(folders: &[&str]) -> String {
    folders.iter().flat_map(|folder| read_sources(folder)).map(|source| source.text).collect()
}

/// Whether `text` has this id, and not only a longer one that begins with it.
fn cites(text: &str, id: &str) -> bool {
    text.split(id).skip(1).any(|following| !following.starts_with(|c: char| c.is_ascii_digit()))
}

#[test]
fn each_invariant_is_asserted_where_the_table_says_and_has_a_checker() {
    let tests = text_of(&["src", "tests/metaq"]);
    let checkers = text_of(&["sim/src", "sim/scenarios", "src/audit"]);
    let mut unlisted = asserted_invariants();
    for row in include_str!("../docs/internals/invariants.md").lines().filter(|line| line.starts_with("| INV-")) {
        let cells: Vec<_> = row.split('|').map(str::trim).collect();
        let (ids, places) = (cells[1], cells[3]);
        // A row can have several ids, as in `INV-NS-1, 2`.
        let (family, numbers) = ids.rsplit_once('-').unwrap();
        let each_id: Vec<_> = numbers.split(", ").map(|number| format!("{family}-{number}")).collect();
        let has_checker = each_id.iter().all(|id| cites(&checkers, id));
        let has_test = enclosed(places, '`').any(|place| !place.ends_with(".rs"));
        assert!(has_checker || has_test || ONLY_ASSERTED.contains(&ids), "{ids} has no test, and no checker cites it");
        for place in enclosed(places, '`') {
            if place.ends_with(".rs") {
                let before = unlisted.len();
                unlisted.retain(|(id, file)| file != place || !each_id.contains(id));
                assert!(unlisted.len() < before, "src/{place} does not assert {ids}");
            } else {
                assert!(tests.contains(&format!("fn {place}(")), "{ids}: there is no test `{place}`");
            }
        }
    }
    assert!(unlisted.is_empty(), "invariants.md lacks these assertions: {unlisted:?}");
}
