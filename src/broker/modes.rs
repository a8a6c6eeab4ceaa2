//! Whether the broker tells a group to pull a topic or to POP it; `messageRequestMode.json`.

use std::collections::BTreeMap;

use super::{BrokerError, Effect};
use crate::proto::body::modes::RequestModes;
use crate::proto::body::{MessageRequestMode, SetMessageRequestModeRequestBody};

/// The most pull or POP settings in the table, one per topic and group. A slave fetches them topic by topic, and this
/// many fit into one response frame even with the longest names.
const MODES_MAX: usize = 16_384;

/// How one group consumes one topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Mode {
    pub request: MessageRequestMode,
    /// With POP, the number of other members whose queues a member also reads. 0 or less means all queues.
    pub shared_with: i32,
}

/// The pull or POP modes that SET_MESSAGE_REQUEST_MODE has set.
#[derive(Debug, Default)]
pub(crate) struct ModeTable {
    /// The modes by topic and group.
    modes: BTreeMap<(String, String), Mode>,
    changes: u64,
    saved: u64,
}

fn entries(modes: RequestModes) -> impl Iterator<Item = ((String, String), Mode)> {
    modes.by_topic.into_iter().flat_map(|(topic, groups)| {
        groups.into_iter().map(move |(group, set)| {
            ((topic.clone(), group), Mode { request: set.mode, shared_with: set.pop_share_queue_num })
        })
    })
}

impl ModeTable {
    pub(crate) fn new(loaded: RequestModes) -> ModeTable {
        ModeTable { modes: entries(loaded).collect(), ..ModeTable::default() }
    }

    pub(crate) fn get(&self, topic: &str, group: &str) -> Option<Mode> {
        self.modes.get(&(topic.to_owned(), group.to_owned())).copied()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.modes.is_empty()
    }

    pub(crate) fn set(&mut self, topic: &str, group: &str, mode: Mode) -> Result<(), BrokerError> {
        let key = (topic.to_owned(), group.to_owned());
        if self.modes.len() >= MODES_MAX && !self.modes.contains_key(&key) {
            return Err(BrokerError::TableFull { what: "consume modes", setting: "the limit", limit: MODES_MAX });
        }
        self.changes += u64::from(self.modes.insert(key, mode) != Some(mode));
        Ok(())
    }

    /// Keeps the modes whose topic and group `stays` accepts.
    pub(crate) fn retain(&mut self, stays: impl Fn(&str, &str) -> bool, out: &mut Vec<Effect>) {
        let before = self.modes.len();
        self.modes.retain(|(topic, group), _| stays(topic, group));
        if self.modes.len() < before {
            self.changed(out);
        }
    }

    /// At a slave, replaces the modes with the master's, but keeps those of groups that the master has lost
    /// (`is_lost`).
    pub(crate) fn follow(&mut self, master: RequestModes, is_lost: impl Fn(&str) -> bool, out: &mut Vec<Effect>) {
        let kept = self.modes.iter().filter(|((_, group), _)| is_lost(group)).map(|(key, mode)| (key.clone(), *mode));
        let modes = kept.chain(entries(master)).collect();
        if self.modes != modes {
            self.modes = modes;
            self.changed(out);
        }
    }

    fn changed(&mut self, out: &mut Vec<Effect>) {
        self.changes += 1;
        out.push(Effect::PersistModes);
    }

    /// The number of changes to the table so far.
    pub(crate) fn changes(&self) -> u64 {
        self.changes
    }

    pub(crate) fn snapshot(&self) -> RequestModes {
        let mut all = RequestModes::default();
        for ((topic, group), mode) in &self.modes {
            let set = SetMessageRequestModeRequestBody {
                consumer_group: group.clone(),
                mode: mode.request,
                pop_share_queue_num: mode.shared_with,
                topic: topic.clone(),
            };
            all.by_topic.entry(topic.clone()).or_default().insert(group.clone(), set);
        }
        all
    }

    /// The contents to save, and the number of the last change that they include; `None` if the file is up to date.
    pub(crate) fn unsaved(&self) -> Option<(RequestModes, u64)> {
        (self.saved < self.changes).then(|| (self.snapshot(), self.changes))
    }

    pub(crate) fn on_saved(&mut self, change: u64) {
        self.saved = change;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::config_files::ConfigFile;

    const POP: Mode = Mode { request: MessageRequestMode::Pop, shared_with: 2 };

    #[test]
    fn apaches_file_is_read_and_written_alike() {
        let file = include_str!("../../tests/vectors/store/config-samples/messageRequestMode.json");
        let table = ModeTable::new(RequestModes::parse(file.as_bytes()).unwrap());
        assert_eq!(table.get("TopicTest", "g1"), Some(Mode::default()));
        assert_eq!(String::from_utf8(table.snapshot().print()).unwrap().trim_end(), file.trim_end());
    }

    #[test]
    fn a_full_table_takes_changes_but_no_new_mode() {
        let mut table = ModeTable::default();
        (0..MODES_MAX).for_each(|topic| table.set(&topic.to_string(), "g", Mode::default()).unwrap());
        assert!(matches!(table.set("new", "g", POP), Err(BrokerError::TableFull { .. })));
        assert_eq!((table.set("7", "g", POP), table.get("7", "g")), (Ok(()), Some(POP)));
    }

    #[test]
    fn a_slave_keeps_only_the_modes_of_groups_that_its_master_has_lost() {
        let mut slave = ModeTable::default();
        let mut effects = Vec::new();
        ["lost", "known"].into_iter().for_each(|group| slave.set("T", group, POP).unwrap());
        slave.follow(RequestModes::default(), |group| group == "lost", &mut effects);
        assert_eq!((slave.get("T", "lost"), slave.get("T", "known")), (Some(POP), None));
        assert_eq!(effects, [Effect::PersistModes]);
    }
}
