//! Access to real files and real time for the simulator itself, as opposed to its simulated machines.
#![expect(clippy::disallowed_methods, reason = "the tool's files lie on the real disk, its user waits in real time")]

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context;

use crate::plan::Plan;
use crate::report::sources;

/// The folder of the kept plans: checked-in plans that run as regression tests.
pub fn plans() -> PathBuf {
    sources().join("plans")
}

/// The name of a checked-in plan, which is also the name of its test.
pub fn plan_name(path: &Path) -> String {
    path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
}

/// The file that lists the simulated runs, by scenario and seed, that the test suite executes.
pub fn selected_runs() -> PathBuf {
    sources().join("runs.txt")
}

/// The file with the measurements of candidate runs, from which `sim select` chooses the runs of the test suite.
pub fn measured_runs() -> PathBuf {
    pages().join("measured.json")
}

/// The file that lists the seed that finds each planted bug.
pub fn hunts() -> PathBuf {
    sources().join("canaries.txt")
}

/// The file that lists which scenario or test reaches each coverage mark.
pub fn reach() -> PathBuf {
    sources().join("marks.txt")
}

/// The folder to which the HTML pages of runs are written.
pub fn pages() -> PathBuf {
    sources().with_file_name("target").join("sim")
}

/// Reads a plan file.
pub fn read_plan(path: &Path) -> anyhow::Result<Plan> {
    let text = std::fs::read_to_string(path).with_context(|| format!("no plan at {}", path.display()))?;
    Plan::parse(&text).with_context(|| path.display().to_string())
}

/// Writes a file on the real disk, and creates its folder if needed.
pub fn write(path: &Path, text: &str) -> anyhow::Result<()> {
    if let Some(parent) = path.parent() {
        std::fs::create_dir_all(parent)?;
    }
    std::fs::write(path, text).with_context(|| path.display().to_string())
}

/// Reads a file on the real disk.
pub fn read(path: &Path) -> anyhow::Result<String> {
    std::fs::read_to_string(path).with_context(|| path.display().to_string())
}

/// Removes a file on the real disk, and ignores errors.
pub fn remove(path: &Path) {
    let _ = std::fs::remove_file(path);
}

/// The paths of all checked-in plans, sorted by name.
pub fn kept_plans() -> anyhow::Result<Vec<PathBuf>> {
    let Ok(entries) = std::fs::read_dir(plans()) else { return Ok(Vec::new()) };
    let mut paths = Vec::new();
    for entry in entries {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "json") {
            paths.push(path);
        }
    }
    paths.sort();
    Ok(paths)
}

/// The Rust files below a folder, sorted by path. Files of tests are left out.
pub fn rust_files(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in std::fs::read_dir(folder).with_context(|| folder.display().to_string())? {
        let path = entry?.path();
        let name = path.to_string_lossy().into_owned();
        if path.is_dir() {
            paths.extend(rust_files(&path)?);
        } else if name.ends_with(".rs") && !name.ends_with("tests.rs") {
            paths.push(path);
        }
    }
    paths.sort();
    Ok(paths)
}

/// The CPU time of this process so far, in milliseconds, or 0 if `/proc` is not available.
pub fn cpu_ms() -> u64 {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    // The command name may contain anything, so skip to its last closing bracket. User and system time are the 12th and
    // 13th fields after it, in hundredths of a second.
    let numbers = stat.rsplit_once(") ").map_or("", |(_, rest)| rest).split(' ');
    numbers.skip(11).take(2).filter_map(|ticks| ticks.parse::<u64>().ok()).sum::<u64>() * 10
}

/// Measures real time, not simulated time.
#[derive(Clone, Copy, Debug)]
pub struct Stopwatch(Instant);

impl Stopwatch {
    pub fn start() -> Stopwatch {
        Stopwatch(Instant::now())
    }

    pub fn elapsed(&self) -> Duration {
        self.0.elapsed()
    }
}
