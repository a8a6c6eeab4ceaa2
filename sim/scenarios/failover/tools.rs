//! What an operator asks the command line.

use serde_json::Value;

use crate::checkers::Violation;
use crate::kit::operator::Operator;
use crate::manual;
use crate::stage::Stage;
use crate::workload::generated::HEALTH_IS_TRUE;
use crate::world::{NodeId, Verdict};

/// Runs a command as the administrator. `None` if it fails.
async fn metaq(stage: &Stage, command: &'static str, word: Option<String>) -> Option<Value> {
    Operator::of(stage).run_in_task(command, word.as_deref().as_slice()).await.ok()
}

pub async fn may_stop(stage: &Stage, host: NodeId) -> bool {
    metaq(stage, "cluster may-stop", Some(stage.world.ip(host).to_string())).await.is_some()
}

/// Waits until the rows of health that are not `ok`, each as `ADDRESS: DETAILS`, are as `expected`.
async fn await_findings(stage: &Stage, expected: &str, are_right: impl Fn(&[String]) -> bool) -> Verdict {
    let deadline = stage.world.now() + 2 * manual::RECOVERY;
    loop {
        let rows = metaq(stage, "cluster health", None).await.expect("bad health is no error");
        let troubled = rows.as_array().into_iter().flatten().filter(|row| row["state"] != "ok");
        let findings = Vec::from_iter(troubled.map(|row| format!("{}: {}", row["address"], row["what"])));
        if are_right(&findings) {
            return Ok(());
        }
        if stage.world.now() > deadline {
            return Err(Violation::new(HEALTH_IS_TRUE, format!("health should say {expected}, not {findings:?}")));
        }
        stage.world.sleep(manual::RECOVERY / 20).await;
    }
}

/// The state of the row of health that has these words about the broker at `address`, if there is such a row now.
pub async fn state_of(stage: &Stage, address: &str, words: &str) -> Option<String> {
    let rows = metaq(stage, "cluster health", None).await.expect("bad health is no error");
    let is_it = |row: &&Value| row["address"] == address && row["what"].as_str().is_some_and(|it| it.contains(words));
    Some(rows.as_array()?.iter().find(is_it)?["state"].as_str()?.to_owned())
}

pub async fn await_healthy(stage: &Stage) -> Verdict {
    await_findings(stage, "`healthy`", <[String]>::is_empty).await
}

pub async fn await_warning(stage: &Stage, address: &str, words: &str) -> Verdict {
    let is_it = |finding: &String| finding.contains(address) && finding.contains(words);
    await_findings(stage, &format!("`{words}` of {address}"), |findings| findings.iter().any(is_it)).await
}
