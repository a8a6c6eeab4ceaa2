//! The commands that explain a failure.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context, bail};
use parking_lot::Mutex;
use sim::children::child_of_plan;
use sim::files;
use sim::plan::Plan;
use sim::report::failure;
use sim::show::{beside, run_as_page};
use sim::transcript::{Filter, HEADER, replay};
use sim::{shrink as shrinking, why as reasons};

/// Lines of a trace that `why` prints in one list, at most.
const LINES_MAX: usize = 20;

/// Describes a plan's size in one line: its faults, sends, clients, servers and settings.
fn size(plan: &Plan) -> String {
    let faults = plan.faults.len() + plan.lasting.len();
    let machines = plan.nameservers + plan.brokers * (1 + plan.slaves);
    let sends = plan.operations();
    let clients = plan.clients.len();
    let settings = plan.settings.len() + plan.nameserver_settings.len();
    format!("{faults} faults, {sends} sends, {clients} clients, {machines} servers, {settings} settings")
}

/// `sim shrink`: reduces a failing plan to a smaller one that still fails, and saves that.
pub fn shrink(plan: &Plan, out: Option<PathBuf>, effort: shrinking::Effort) -> anyhow::Result<ExitCode> {
    eprintln!("{:>5} runs: {}", 0, size(plan));
    let shown = Mutex::new(size(plan));
    let shrunk = shrinking::shrink(plan, &effort, &|best, runs| {
        let mut shown = shown.lock();
        if *shown != size(best) {
            *shown = size(best);
            eprintln!("{runs:>5} runs: {shown}");
        }
    });
    let Some(shrunk) = shrunk else { bail!("this plan does not fail") };
    let mut small = shrunk.plan;
    // A plan with a deliberately planted bug must keep failing. Any other plan is kept until its bug is fixed, and must
    // pass from then on.
    small.violates = (!small.canaries.is_empty()).then(|| shrunk.run.checker().unwrap_or_default().to_owned());
    let path = match out {
        Some(path) => path,
        None => files::plans().join(format!("{}-{}.json", small.scenario, small.seed)),
    };
    files::write(&path, &small.text())?;
    print!("{}", failure(&small, &shrunk.run.report, &path.display().to_string()));
    let cpu = shrunk.cpu_ms as f64 / 1e3;
    println!("{} -> {} in {} runs, {cpu:.1} s of CPU", size(plan), size(&small), shrunk.runs);
    Ok(ExitCode::SUCCESS)
}

/// `sim show`: runs a plan and writes its trace as an HTML page.
pub fn show(plan: &Plan, which: &str, out: Option<PathBuf>, compare: bool) -> anyhow::Result<ExitCode> {
    let (outcome, mut page) = run_as_page(plan, which);
    let path = out.unwrap_or_else(|| files::pages().join(format!("{}-{}.html", plan.scenario, plan.seed)));
    if compare {
        if outcome.violation.is_none() {
            bail!("this plan passes; compare one that fails");
        }
        let passes = page_of_passing(plan, &path)?;
        page = beside(&page, &passes);
    }
    files::write(&path, &page)?;
    println!("{} events, {} KiB: {}", outcome.events, page.len() >> 10, path.display());
    Ok(ExitCode::SUCCESS)
}

/// The number of task schedules that `sim show` tries, to find a passing run of a failing plan.
const SCHEDULES_MAX: u64 = 30;

/// Renders the HTML page of a passing run of the same plan: without the planted bug if there is one, or else with
/// another task schedule. The run takes place in a child process.
fn page_of_passing(plan: &Plan, path: &Path) -> anyhow::Result<String> {
    let binary = std::env::current_exe()?;
    let mut sibling = plan.clone();
    sibling.canaries.clear();
    let mut siblings = (0..SCHEDULES_MAX).map(|number| {
        let mut sibling = sibling.clone();
        sibling.schedule = sibling.schedule.wrapping_add(number);
        sibling
    });
    let sibling = siblings.find(|sibling| child_of_plan(&binary, sibling, None).passed);
    let sibling = sibling.with_context(|| format!("in {SCHEDULES_MAX} orders of tasks this plan never passes"))?;
    let plan_file = path.with_extension("passes.json");
    let page_file = path.with_extension("passes.html");
    files::write(&plan_file, &sibling.text())?;
    let made = Command::new(binary).arg("show").arg(&plan_file).arg("--out").arg(&page_file).output()?;
    let page = files::read(&page_file).map(|page| page.replace(&plan_file.display().to_string(), "PLAN"));
    for file in [plan_file, page_file] {
        files::remove(&file);
    }
    page.with_context(|| String::from_utf8_lossy(&made.stderr).into_owned())
}

/// `sim why`: finds when a run's failure became inevitable. It replays the run up to several moments, continues from
/// each with `branches` different random choices, and counts how many of those fail.
pub fn why(plan: &Plan, jobs: usize, branches: u64) -> anyhow::Result<ExitCode> {
    let mut lines = Vec::new();
    let outcome = replay(plan, &Filter::default(), &mut |line| lines.push(line));
    let effort = reasons::Effort { binary: std::env::current_exe()?, jobs, branches };
    let violation = outcome.violation.clone().context("this plan does not fail")?;
    println!("{violation}");
    let answer = reasons::why(plan, &outcome, &effort, &|moment| {
        eprintln!("{:>11.6} {} of {branches} ways from here fail", moment.at.as_secs_f64(), moment.failed);
    });
    let answer = answer.context("nothing was recorded")?;
    println!("\nhow likely it was, seen from moments of the run:");
    for moment in &answer.curve {
        let bar = "#".repeat((moment.failed * 40 / branches.max(1)) as usize);
        println!("{:>11.6} {:>3} % {bar}", moment.at.as_secs_f64(), moment.failed * 100 / branches.max(1));
    }
    let in_code = reasons::faults_in_code(plan, &outcome);
    match (answer.open, answer.inevitable) {
        (_, None) => {
            bail!("a branch from the last moment passes, so it does not repeat this run; that is a bug in `why`")
        }
        (None, Some(_)) => println!("\nfrom the beginning no way led out: the plan's faults have no part in it"),
        (Some(open), Some(from)) => {
            println!(
                "\nafter {:.6} s it could still end well, from {:.6} s on it could not:\n{HEADER}",
                open.as_secs_f64(),
                from.as_secs_f64()
            );
            answer.deciding(&lines).take(LINES_MAX).for_each(|line| println!("{line}"));
        }
    }
    if !in_code.is_empty() {
        println!("\nthe scenario's code injects these faults, not its plan, so no branch could leave them out:");
        in_code.iter().take(LINES_MAX).for_each(|event| println!("{}", event.line(&outcome.recording.names)));
        if in_code.len() > LINES_MAX {
            println!("and {} more; `replay --faults` lists all", in_code.len() - LINES_MAX);
        }
    }
    Ok(ExitCode::SUCCESS)
}
