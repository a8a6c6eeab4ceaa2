//! Validates and starts each kind of [`Work`]. Each runs on any cluster layout, in two steps: [`prepare`] and [`run`].

use std::collections::BTreeSet;

use anyhow::ensure;

use super::generated::{self, Choice, Prepared};
use super::{flow, retention, rights, rules, tier};
use crate::bounds::Bounds;
use crate::plan::{Flow, Plan, Script, Work};
use crate::random::Stream;
use crate::routes::routes_are_true;
use crate::security::Security;
use crate::stage::Stage;
use crate::world::Verdict;

/// Returns an error if the plan's workloads are invalid, or cannot run together or with its settings.
pub(crate) fn validate(plan: &Plan) -> anyhow::Result<()> {
    let mut names = BTreeSet::new();
    for work in &plan.workloads {
        let name = match work {
            Work::Flow(Flow { topic, consumes, consumes_via, resized, messages, .. }) => {
                let is_number = |rest: &str| rest.parse::<u8>().is_ok_and(|number| number.to_string() == rest);
                ensure!(
                    topic.strip_prefix("flow").is_some_and(is_number),
                    "a flow's topic is flow0 to flow255, not {topic:?}"
                );
                ensure!(*messages > 0, "{topic}: `messages` is 1 at least");
                let vias = consumes.vias();
                ensure!(
                    vias.contains(consumes_via),
                    "{topic}: {consumes:?} needs one of {vias:?}, not {consumes_via:?}"
                );
                ensure!(!resized || consumes.is_pop(), "{topic}: only POP groups finish a queue that is removed");
                topic.clone()
            }
            Work::Tier(_) => "Tier".to_owned(),
            Work::Generated(script) => script.validate(plan).map(|()| "Generated".to_owned())?,
            Work::Changes => "Generated".to_owned(),
            other => format!("{other:?}"),
        };
        ensure!(
            *work != Work::Rights || plan.security != Security::Open,
            "the workload `rights` needs `security`: `users` or `tls`"
        );
        ensure!(names.insert(name.clone()), "the workload {name} stands twice");
    }
    Ok(())
}

/// Creates the topics, groups and users of a plan's workloads. Runs before any fault.
pub(crate) async fn prepare(stage: &Stage) -> Verdict {
    let plan = &stage.plan;
    let mut workloads = stage.plan.workloads.clone();
    validate(plan).map_err(|error| crate::checkers::Violation::new("a plan can run", error.to_string()))?;
    if !workloads.is_empty() && plan.failover.is_none() {
        routes_are_true(&stage.clients, Bounds::of(plan).registered).await?;
    }
    // Preparing `Retention` makes everything already in the log expire. The messages that `Flow` and `Tier` prepare
    // should expire, so they come before it. Those of the other workloads must not, so they come after it.
    workloads.sort_by_key(|work| (!matches!(work, Work::Flow(_) | Work::Tier(_)), *work != Work::Retention));
    for work in workloads {
        match work {
            Work::Flow(flow) => flow::prepare(stage, &flow).await?,
            Work::Generated(script) => stage.progress().generated = Some(generated::prepare(stage, script).await?),
            Work::Changes => stage.progress().generated = Some(generated::prepare(stage, changes(plan)).await?),
            Work::Rights => rights::prepare(stage).await?,
            Work::Rules => rules::prepare(stage).await?,
            Work::Retention => retention::prepare(stage).await?,
            Work::Tier(_) => tier::prepare(stage).await?,
        }
    }
    Ok(())
}

fn changes(plan: &Plan) -> Script {
    const ROWS: &[&str] = &["send", "delete_topic", "delete_group", "reset"];
    let mut random = Stream::new(plan.seed, "changes");
    let mut script = Script::without_steps(&mut random, false);
    script.draw_steps(plan, Choice::Only(ROWS), random);
    script
}

/// Runs one workload through all [phases](crate::plan::Phase) of the run, and checks its results.
pub(crate) async fn run(stage: &Stage, work: Work) -> Verdict {
    match work {
        Work::Flow(flow) => flow::run(stage, flow).await,
        Work::Generated(_) | Work::Changes => {
            let prepared: Option<Prepared> = stage.progress().generated.take();
            generated::run(prepared.expect("the stage has prepared it")).await
        }
        Work::Rights => rights::run(stage).await,
        Work::Rules => rules::run(stage).await,
        Work::Retention => retention::run(stage).await,
        Work::Tier(tiering) => tier::run(stage, tiering).await,
    }
}
