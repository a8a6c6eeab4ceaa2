//! Checks that a request's record is on as many disks as the configuration guarantees, at the moment of a successful
//! response.

use std::time::Duration;

use super::Stage;
use crate::checkers::Violation;
use crate::history::Message;
use crate::ledger::Record;

/// The name of the checker that a successful request's record has enough copies. A request that spans an election is
/// exempt. POP at a SYNC_MASTER needs only one copy.
pub(crate) const SAFE: &str = "a response comes once its record is safe";
/// The topic of the POP journal.
pub(crate) const POP_JOURNAL: &str = "rmq_sys_pop";

impl Stage {
    /// Checks that the commit log record of a successful request about `message` is on enough replicas. The request was
    /// sent at `sent_at`. `topic` is the system topic to which it wrote a record, or `None` if it stored the message
    /// itself.
    ///
    /// Other requests write to a system topic too, and their records cannot be told apart. So this checks the topic's
    /// first record since `sent_at`, which is this request's record or an earlier one.
    pub fn must_keep(&self, sent_at: Duration, message: Message, topic: Option<&str>) {
        if self.watch().last_election >= sent_at {
            return;
        }
        let needed = match &self.plan.failover {
            Some(layout) => layout.min_in_sync(),
            // POP consumers keep working while a SYNC_MASTER lacks slaves, so one copy is enough.
            None if topic == Some(POP_JOURNAL) => 1,
            None => self.clients.config.replicas_needed(),
        };
        for (broker, members) in self.members.iter().enumerate() {
            let Some(record) = self.first_record(broker, sent_at, message, topic) else { continue };
            let copies =
                members.iter().filter(|it| self.holds(**it, &record) || self.has_lost_data(**it, sent_at)).count();
            if copies < needed {
                let finding =
                    format!("a request about {message} succeeded, and {record} has {copies} of {needed} copies");
                self.world.violated(Violation::new(SAFE, finding));
            }
        }
    }

    fn first_record(&self, broker: usize, since: Duration, message: Message, topic: Option<&str>) -> Option<Record> {
        let disk = self.world.disk(self.present_master(broker));
        let ledger = disk.ledger();
        ledger.records.iter().rfind(|record| record.message == message)?;
        let recent = ledger.records.iter().rev().take_while(|record| record.written_at >= since);
        // Consider only the current process's records: those of an earlier process may have been lost in its crash.
        let own = recent.filter(|record| record.process + 1 == ledger.processes.len());
        let first =
            own.filter(|record| topic.map_or(record.message == message, |topic| record.topic == topic)).last()?;
        (ledger.processes[first.process].started_at < since).then(|| first.clone())
    }
}
