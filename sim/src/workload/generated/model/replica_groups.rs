//! INV-CL-1: what a command for the whole cluster does to the facts of each replica group. One operator runs one at a time.

use std::time::Duration;

use super::{exactly, Call, Fact, Hold, Model, Outcome, ABSENT, ANY, PRESENT};

#[derive(Clone, Copy, Debug)]
pub(crate) enum Edit {
    Put(i32),
    /// It leaves out a replica group that lacks the row.
    Update(i32),
    Delete,
}

impl Model {
    /// Enters a call that takes no time, and overlaps no other.
    pub fn instant(&mut self, now: Duration) -> Call {
        let now = self.calls.last().map_or(now, |last| now.max(last.asked + Duration::from_nanos(1)));
        let call = Call { answered: now, ended: now, outcome: Outcome::Done, master: Some(0), ..self.begin(now) };
        self.calls[call.id] = call;
        call
    }

    /// After a command that has failed, a replica group may have its own row, the new one, or that of another group.
    pub fn on_edit(&mut self, now: Duration, fact: Fact, edit: Edit, has_succeeded: bool) {
        let call = self.instant(now);
        let values = match edit {
            _ if !has_succeeded => ANY,
            Edit::Update(_) if !self.is_surely(&fact, &PRESENT, &call) => return,
            Edit::Put(value) | Edit::Update(value) => exactly(value),
            Edit::Delete => exactly(ABSENT),
        };
        self.write(&call, fact, values, Hold::Saved);
    }

    /// `broker init` copies what the source has, and deletes nothing.
    pub fn on_init(&mut self, now: Duration, fact: Fact, source: &Fact, has_succeeded: bool) {
        let call = self.instant(now);
        let values = match &self.values(source, &call)[..] {
            [only] if *only == exactly(ABSENT) => return,
            [only] if has_succeeded => only.clone(),
            _ => ANY,
        };
        self.write(&call, fact, values, Hold::Saved);
    }
}
