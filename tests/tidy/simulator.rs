//! The layers of the simulator: a module uses its own layer and those before it.
//!
//! Test code is exempt. The check reads paths, so it does not see a call of a method that a later
//! layer adds to a type.

use std::collections::BTreeSet;

use super::{Source, read_sources, shipped_lines};

/// Each layer with its top-level modules. `sim/src/lib.rs` describes them.
const LAYERS: [(&str, &str); 7] = [
    (
        "world",
        "agenda bucket checkers clock commit_log disk history marks model net payload random security thresholds trace \
         well_known world",
    ),
    ("faults", "faults rot triggers"),
    ("plans", "interruptions plan settings"),
    ("clients", "client"),
    ("checkers", "bounds cluster exemptions inspect judge ledger manual replicas routes"),
    ("runs", "draft kit scenarios small_store stage standby store_process workload"),
    (
        "tools",
        "campaign canaries children cli determinism files logs main pairs reach report runner selection show shrink \
         transcript why",
    ),
];

fn layer_of(module: &str) -> Option<usize> {
    LAYERS.iter().position(|(_, modules)| modules.split(' ').any(|listed| listed == module))
}

/// The modules that `lib.rs` declares only for tests.
fn test_modules(sources: &[Source]) -> BTreeSet<&str> {
    fn declared(line: &str) -> Option<&str> {
        line.strip_prefix("mod ")?.strip_suffix(';')
    }
    let Some(root) = sources.iter().find(|source| source.name == "lib.rs") else { return BTreeSet::new() };
    let shipped: BTreeSet<_> = shipped_lines(&root.text).filter_map(|(_, line)| declared(line)).collect();
    root.text.lines().filter_map(declared).filter(|module| !shipped.contains(module)).collect()
}

fn findings(sources: &[Source]) -> Vec<String> {
    let test_modules = test_modules(sources);
    let mut findings = Vec::new();
    for source in sources {
        let module = &*source.module()[0];
        if module == "lib" || source.is_test() || test_modules.contains(module) {
            continue;
        }
        let Some(own) = layer_of(module) else {
            findings.push(format!("{}: `{module}` is in no layer: add it to `LAYERS`", source.name));
            continue;
        };
        for path in source.paths() {
            let mut found = |what: &str| findings.push(format!("{}: `{}`: {what}", source.name, path.join("::")));
            let used = path.first().and_then(|module| layer_of(module));
            if let Some(later) = used.filter(|used| *used > own) {
                found(&format!("the layer `{}` may not use `{}`", LAYERS[own].0, LAYERS[later].0));
            }
        }
    }
    findings
}

/// The sources of `sim/src/`, and those of `sim/scenarios/` as parts of the module `scenarios`.
fn simulator_sources() -> Vec<Source> {
    let scenarios = read_sources("sim/scenarios").into_iter();
    let scenarios = scenarios.map(|source| Source { name: format!("scenarios/{}", source.name), ..source });
    read_sources("sim/src").into_iter().chain(scenarios).collect()
}

#[test]
fn the_simulator_keeps_to_its_layers() {
    let findings = findings(&simulator_sources());
    assert!(findings.is_empty(), "{}", findings.join("\n"));
}

#[test]
fn each_listed_module_exists_and_is_in_one_layer() {
    let mut unlisted: BTreeSet<_> = simulator_sources().iter().map(|source| source.module().remove(0)).collect();
    for module in LAYERS.iter().flat_map(|(_, modules)| modules.split(' ')) {
        assert!(unlisted.remove(module), "`{module}` does not exist, or is listed twice");
    }
}

fn findings_in(files: &[(&str, &str)]) -> Vec<String> {
    let source = |(name, text): &(&str, &str)| Source { name: (*name).into(), text: (*text).into() };
    findings(&Vec::from_iter(files.iter().map(source)))
}

#[test]
fn each_way_to_leave_the_layers_is_seen() {
    let seen = |files: &[(&str, &str)], what: &str| {
        let findings = findings_in(files);
        assert!(matches!(&findings[..], [one] if one.contains(what)), "{files:?}: {findings:?}");
    };
    seen(&[("disk/a.rs", "use crate::{ledger::Ledger, world::World};")], "`world` may not use `checkers`");
    seen(&[("faults/a.rs", "use super::super::client::Remote;")], "`faults` may not use `clients`");
    seen(&[("client/a.rs", "fn f() {\n    crate::inspect::look();\n}")], "`clients` may not use `checkers`");
    seen(&[("scenarios/pop/a.rs", "use crate::runner::run;")], "`runs` may not use `tools`");
    seen(&[("trace/mod.rs", "pub use crate::transcript;")], "`world` may not use `tools`");
    seen(&[("lib.rs", "mod novel;"), ("novel.rs", "")], "`novel` is in no layer");
}

#[test]
fn earlier_layers_and_tests_are_allowed() {
    let findings = findings_in(&[
        ("faults/a.rs", "use crate::{triggers::Moment, world::World};"),
        ("plan.rs", "#[cfg(test)]\nmod tests {\n    use crate::scenarios;\n}"),
        ("disk/tests.rs", "use crate::ledger::Ledger;"),
        ("lib.rs", "#[cfg(test)]\nmod testing;"),
        ("testing.rs", "use crate::runner::run;"),
    ]);
    assert!(findings.is_empty(), "{findings:?}");
}
