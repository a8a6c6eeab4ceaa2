//! `metaq group explain` for eyes.

use anyhow::Result;

use crate::admin::groups::explain::{explain, ExplainArgs};
use crate::admin::Cluster;
use crate::cli::support::output::say;
use crate::cli::support::show::JsonArg;

pub(super) async fn print(cluster: Cluster, args: ExplainArgs, json: JsonArg) -> Result<()> {
    let explanation = explain(cluster, args).await?;
    if json.json {
        json.print(explanation, &[]);
        return Ok(());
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
    Ok(())
}
