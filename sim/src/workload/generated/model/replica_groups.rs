//! The model's rules for commands that change a topic or a consumer group in the whole cluster. A change that was
//! reported as done must take effect at every replica group (INV-CL-1). The commands run one at a time.

use std::time::Duration;

use super::{ABSENT, ANY, Call, Fact, Hold, Model, Outcome, PRESENT, exactly};

#[derive(Clone, Copy, Debug)]
pub(crate) enum Edit {
    Put(i32),
    /// Sets the value only in the replica groups that already have the topic or consumer group.
    Update(i32),
    Delete,
}

impl Model {
    /// Records a successful call that takes no time, and overlaps no other.
    pub fn instant(&mut self, now: Duration) -> Call {
        let now = self.calls.last().map_or(now, |last| now.max(last.requested_at + Duration::from_nanos(1)));
        let call = Call { responded_at: now, ended: now, outcome: Outcome::Done, master: Some(0), ..self.begin(now) };
        self.calls[call.id] = call;
        call
    }

    /// Records a cluster-wide command's effect on `fact`, a value that the model tracks for one replica group. After a
    /// failed command the model allows any value: the old one, the new one, or that of another replica group.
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

    /// Records the effect of `metaq broker init` on `fact`, a value that the model tracks for the initialized broker.
    /// The command copies the value from `source` if it exists there, and deletes nothing.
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
