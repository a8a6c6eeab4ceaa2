//! Finds the commit that `metaq --version` prints.

use std::path::Path;
use std::process::Command;

fn main() {
    // Each run of this script recompiles the library, so a commit that changes none of these does not start one. After it, an
    // incremental build names the commit of its last change; a clean build always names its own.
    for path in ["build.rs", "Cargo.toml", "src"] {
        println!("cargo::rerun-if-changed={path}");
    }
    let commit = packaged_commit().or_else(checked_out_commit);
    println!("cargo::rustc-env=METAQ_COMMIT={}", commit.as_deref().and_then(|id| id.get(..12)).unwrap_or("unknown"));
}

/// `cargo package` records the commit in the package.
fn packaged_commit() -> Option<String> {
    let info = std::fs::read_to_string(".cargo_vcs_info.json").ok()?;
    Some(info.split_once("\"sha1\"")?.1.split('"').nth(1)?.to_owned())
}

fn checked_out_commit() -> Option<String> {
    // Without this, git would report any other repository that holds a copy of the sources.
    if !Path::new(".git").exists() {
        return None;
    }
    let output = Command::new("git").args(["rev-parse", "HEAD"]).output().ok().filter(|it| it.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
