//! Tells `metaq cluster health` of a command whose half-made change looks like an intended state (INV-OP-2).

use std::cell::Cell;

use anyhow::Result;

use super::failure::is_passing;
use super::persist::ask_again;
use super::text::with_flags;
use super::{Cluster, Plan};

/// What the NameServers store while a command is unfinished.
pub struct Note {
    /// Names what the command changes. A later command with this subject replaces the note, and removes it at its end.
    pub subject: String,
    /// Finishes the command, at any later time. Build it with `words!`.
    pub line: String,
    /// The requests that make the change. A single one cannot be half made.
    pub steps: usize,
}

/// Whether a command has changed anything yet.
#[derive(Default)]
pub struct Progress(Cell<bool>);

impl Progress {
    pub fn step_done(&self) {
        self.0.set(true);
    }
}

impl Cluster {
    /// Runs `work` under a note. The note stays if `work` fails, unless it was refused before its first step.
    pub async fn with_note<T>(&self, note: Note, work: impl AsyncFnOnce(&Progress) -> Result<T>) -> Result<T> {
        let subject = self.scoped(&note.subject);
        let line = with_flags(&self.scoped(&note.line), "");
        let is_repeat = self.unfinished_line(&note.subject).await.is_some();
        let put = async || Ok(self.admin.note_command(&subject, Some(&line)).await?);
        let is_noted = (note.steps > 1 || is_repeat) && ask_again(self, put).await?;

        let progress = Progress::default();
        let outcome = Box::pin(work(&progress)).await;
        let is_untouched = !is_repeat && !progress.0.get() && outcome.as_ref().is_err_and(|error| !is_passing(error));
        if is_noted && (outcome.is_ok() || is_untouched) {
            let removed = self.remove_note(&subject).await;
            return outcome.and_then(|done| removed.map(|()| done));
        }
        outcome
    }

    /// The line of the note that a command with this subject has left.
    pub async fn unfinished_line(&self, subject: &str) -> Option<String> {
        let working = self.admin.working_nameservers().await.unwrap_or_default();
        let nameservers = Vec::from_iter(working.iter().map(String::as_str));
        self.admin.unfinished_commands(&nameservers).await.remove(&self.scoped(subject))
    }

    /// The plan of a command that finds nothing to do. If it was interrupted after its last step, that removes its note.
    pub async fn nothing_to_do<C: Default, D: 'static>(&self, subject: String, done: D) -> Plan<C, D> {
        let Some(line) = self.unfinished_line(&subject).await else {
            return Plan::without_change(async { Ok(done) });
        };
        let cluster = self.clone();
        Plan::new(format!("mark `metaq {line}` as finished"), C::default(), async move {
            cluster.remove_note(&cluster.scoped(&subject)).await.map(|()| done)
        })
    }

    async fn remove_note(&self, key: &str) -> Result<()> {
        ask_again(self, async || Ok(self.admin.note_command(key, None).await?)).await.map(drop)
    }
}
