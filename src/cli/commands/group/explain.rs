//! Prints the findings of `metaq group explain`.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;

use crate::admin::Cluster;
use crate::admin::groups::explain::{ExplainArgs, Explanation, Patience, explain, explain_all};
use crate::cli::support::output::say;
use crate::cli::support::show::{JsonArg, print_json};
use crate::cli::support::{EXIT_REFUSED, EXIT_UNREACHABLE};

#[derive(Debug, Args)]
pub(super) struct Explained {
    /// Consumer group (default: all that have a finding)
    group: Option<String>,
    #[command(flatten)]
    patience: Patience,
    /// Exit with 1 if a group is in trouble, and otherwise with 3 if a master does not respond
    #[arg(long)]
    check: bool,
}

pub(super) async fn print(
    cluster: Cluster,
    Explained { group, patience, check }: Explained,
    json: JsonArg,
) -> Result<ExitCode> {
    let (all, silent) = match group {
        Some(group) => {
            let explanation = explain(cluster, ExplainArgs { group, patience }).await?;
            print_one(&explanation, json);
            let silent = explanation.silent.clone();
            (vec![explanation], silent)
        }
        None => {
            let (all, silent) = explain_all(&cluster, patience).await?;
            print_all(&all, json, silent.is_empty());
            (all, silent)
        }
    };
    if check && all.iter().any(|it| it.state == "trouble") {
        return Ok(ExitCode::from(EXIT_REFUSED));
    }
    if check && (!silent.is_empty() || all.iter().any(|it| !it.silent.is_empty())) {
        return Ok(ExitCode::from(EXIT_UNREACHABLE));
    }
    Ok(ExitCode::SUCCESS)
}

fn print_one(explanation: &Explanation, json: JsonArg) {
    if json.json {
        print_json(explanation);
        return;
    }
    if explanation.findings.is_empty() {
        say!("{}", explanation.summary);
    }
    for (at, finding) in explanation.findings.iter().enumerate() {
        if at > 0 {
            say!("");
        }
        say!("{}", finding.what);
        for fact in &finding.evidence {
            say!("  - {fact}");
        }
        say!("  Next: {}", finding.next);
    }
}

fn print_all(all: &[Explanation], json: JsonArg, is_complete: bool) {
    if json.json {
        print_json(&all);
    } else if all.is_empty() {
        say!("No group is in trouble{}.", if is_complete { "" } else { " at the masters that respond" });
    } else {
        for (group, finding) in all.iter().flat_map(|it| it.findings.iter().map(|finding| (&it.group, finding))) {
            say!("{group}: {}", finding.what);
        }
    }
}
