//! Finds the commit that `metaq --version` prints, chooses the system calls, and lets the linker fold identical code if it can.

use std::env;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

/// LLD, gold and mold take this flag. GNU ld and Apple's linker refuse it.
const FOLD_IDENTICAL_CODE: &str = "-Wl,--icf=all";

fn main() {
    // Each run of this script recompiles the library, so a commit that changes none of these does not start one. After it, an
    // incremental build names the commit of its last change; a clean build always names its own.
    for path in ["build.rs", "Cargo.toml", "src"] {
        println!("cargo::rerun-if-changed={path}");
    }
    let commit = packaged_commit().or_else(checked_out_commit);
    println!("cargo::rustc-env=METAQ_COMMIT={}", commit.as_deref().and_then(|id| id.get(..12)).unwrap_or("unknown"));

    // With this variable, a build for Linux takes the branches for other systems, so that they can be tested there.
    println!("cargo::rerun-if-env-changed=METAQ_POSIX_ONLY");
    println!("cargo::rustc-check-cfg=cfg(linux_calls)");
    if env::var("CARGO_CFG_TARGET_OS").is_ok_and(|os| os == "linux") && env::var_os("METAQ_POSIX_ONLY").is_none() {
        println!("cargo::rustc-cfg=linux_calls");
    }

    let is_release = env::var("PROFILE").is_ok_and(|profile| profile == "release");
    if is_release && link_empty_program(FOLD_IDENTICAL_CODE).is_some() {
        println!("cargo::rustc-link-arg-bins={FOLD_IDENTICAL_CODE}");
    }
}

/// Links with the target, linker and flags of this build. Returns `None` if that fails.
fn link_empty_program(linker_flag: &str) -> Option<()> {
    let mut rustc = Command::new(env::var_os("RUSTC")?);
    rustc.args(["-", "--target", &env::var("TARGET").ok()?, "--out-dir", &env::var("OUT_DIR").ok()?]);
    rustc.args(env::var("CARGO_ENCODED_RUSTFLAGS").ok()?.split('\x1f').filter(|flag| !flag.is_empty()));
    rustc.args(env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")));
    rustc.arg(format!("-Clink-arg={linker_flag}"));
    let mut running = rustc.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()?;
    let written = running.stdin.take()?.write_all(b"fn main() {}");
    (running.wait().ok()?.success() && written.is_ok()).then_some(())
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
