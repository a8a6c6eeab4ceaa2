//! Finds the commit that `metaq --version` prints.

use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // `include_dir!` does not tell cargo which files it reads.
    println!("cargo::rerun-if-changed=src/cli/http/assets");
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
    // The reflog grows with each commit. Cargo would rerun this script for ever on a path that does not exist.
    for file in ["HEAD", "logs/HEAD"] {
        if let Some(path) = git(&["rev-parse", "--git-path", file]).filter(|path| Path::new(path).exists()) {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
