//! Shows a destructive command's plan and asks for confirmation; `--yes` and `--dry-run`.

use std::io::{self, BufRead, IsTerminal, Write};
use std::sync::Arc;

use anyhow::Result;
use clap::Args;

use super::{ListArgs, Screen, table};
use crate::admin::cluster::Limits;
use crate::admin::record::{Listing, Record};
use crate::admin::text::bounded_line;
use crate::admin::{Cluster, Failure, Outdated, Plan, confirm};
use crate::cli::support::output::tell;

/// The maximum number of messages that a confirmation prompt lists.
const ASKED_ROWS_MAX: usize = 20;
/// The maximum number of messages in a dry run's table. Its JSON has all.
const SHOWN_ROWS_MAX: usize = 100;

/// Options of every command that destroys or moves something.
#[derive(Clone, Debug, Default, Args)]
pub struct ConfirmArgs {
    /// Do not ask for confirmation
    #[arg(long, short = 'y')]
    pub yes: bool,
    /// Only show what would change
    #[arg(long, conflicts_with = "yes")]
    pub dry_run: bool,
    #[command(flatten)]
    pub list: ListArgs,
}

impl ConfirmArgs {
    /// Sets `limits`, so that the operation can drop rows that will not be printed.
    pub fn limit(&self, limits: &mut Limits) {
        self.list.limit(limits);
        if !self.dry_run {
            limits.plan_rows = if self.yes { 0 } else { ASKED_ROWS_MAX };
        } else if self.list.is_table() {
            limits.plan_rows = SHOWN_ROWS_MAX;
        }
    }

    /// Plans the `operation`, shows its changes as `table` lays them out, asks for confirmation, and runs what was shown.
    /// It asks again if that is out of date by then. With `--dry-run` it only prints the changes to standard output, and
    /// returns `None`.
    ///
    /// # Errors
    /// If the plan fails, the user declines, or there is no terminal to prompt at.
    pub async fn apply<A: Clone, C, D, F: Future<Output = Result<Plan<C, D>>>>(
        &self,
        (cluster, args): (Cluster, A),
        operation: impl Fn(Cluster, A) -> F,
        table: impl Fn(C) -> Listing,
    ) -> Result<Option<D>> {
        let plan_at = |cluster| Box::pin(operation(cluster, args.clone()));
        loop {
            let cluster = cluster.for_question();
            let Plan { question, extent, apply } = plan_at(cluster.clone()).await?;
            let Some((what, changes)) = question.filter(|_| !self.yes) else { return apply.await.map(Some) };
            if !self.agrees(&what, table(changes))? {
                return Ok(None);
            }
            match confirm(cluster, Arc::new(extent), plan_at).await {
                Err(error) if error.is::<Outdated>() => {
                    tell!("warning: {error}; the new one follows");
                    tell!("hint: {}", Outdated::HINT);
                }
                outcome => return outcome.map(Some),
            }
        }
    }

    /// [`ConfirmArgs::apply`] for a plan whose result is its changes.
    pub async fn apply_and_list<A: Clone, R: Record, F: Future<Output = Result<Plan<Vec<R>, Vec<R>>>>>(
        &self,
        input: (Cluster, A),
        operation: impl Fn(Cluster, A) -> F,
    ) -> Result<()> {
        self.apply(input, operation, Listing::from).await?.map_or(Ok(()), |rows| self.list_done(rows))
    }

    /// Prints the changes that were made, unless the prompt has shown them.
    pub fn list_done<R: Record>(&self, rows: Vec<R>) -> Result<()> {
        let prints_rows = if rows.is_empty() { self.list.json.json } else { self.yes };
        if prints_rows {
            self.list.print(rows)?;
        }
        Ok(())
    }

    /// Shows a plan, and returns whether to run it: not in a dry run.
    ///
    /// # Errors
    /// If the user declines, or there is no terminal to prompt at.
    pub fn agrees(&self, what: &str, changes: Listing) -> Result<bool> {
        if self.dry_run {
            self.list.print(changes)?;
            tell!("dry run: nothing was changed; this would {what}");
        } else if !self.yes {
            ask(what, &changes)?;
        }
        Ok(!self.dry_run)
    }
}

fn ask(what: &str, changes: &Listing) -> Result<()> {
    if !io::stdin().is_terminal() {
        let failure = Failure::usage(format!(
            "this would {what}; cannot ask for confirmation because standard input is not a terminal"
        ));
        return Err(failure.hint("`--dry-run` shows what would change, `--yes` confirms").into());
    }
    for line in table::lines(changes, Screen { styled: false, ..Screen::new() }) {
        tell!("{line}");
    }
    let mut out = io::stderr();
    let _ = write!(out, "This will {}. Continue? [y/N] ", bounded_line(what)).and_then(|()| out.flush());
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer)?;
    if matches!(answer.trim().to_lowercase().as_str(), "y" | "yes") {
        return Ok(());
    }
    Err(Failure::refused("nothing was changed").into())
}
