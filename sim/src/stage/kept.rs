//! At the moment of a successful response, its record is on as many disks as the layout promises.

use std::time::Duration;

use super::Stage;
use crate::checkers::Violation;
use crate::history::Message;
use crate::ledger::Record;

/// A request that spans an election is exempt. POP at a SYNC_MASTER needs one copy.
pub(crate) const SAFE: &str = "a response comes once its record is safe";
/// The topic of the POP journal.
pub(crate) const POP_JOURNAL: &str = "rmq_sys_pop";

impl Stage {
    /// A request about `message`, sent at `asked`, has succeeded. It wrote to `topic`, or else the message itself.
    ///
    /// Other requests write to such a topic too. The first record since `asked` is no later than this request's own.
    pub fn must_keep(&self, asked: Duration, message: Message, topic: Option<&str>) {
        if self.watch().last_election >= asked {
            return;
        }
        let needed = match &self.plan.failover {
            Some(layout) => layout.min_in_sync(),
            // POP consumers go on while a SYNC_MASTER lacks slaves.
            None if topic == Some(POP_JOURNAL) => 1,
            None => self.clients.config.replicas_needed(),
        };
        for (broker, members) in self.members.iter().enumerate() {
            let Some(record) = self.first_record(broker, asked, message, topic) else { continue };
            let copies =
                members.iter().filter(|it| self.holds(**it, &record) || self.has_lost_data(**it, asked)).count();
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
        // An earlier process may have written what its crash took.
        let own = recent.filter(|record| record.process + 1 == ledger.processes.len());
        let first =
            own.filter(|record| topic.map_or(record.message == message, |topic| record.topic == topic)).last()?;
        (ledger.processes[first.process].started_at < since).then(|| first.clone())
    }
}
