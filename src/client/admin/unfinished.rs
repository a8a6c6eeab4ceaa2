//! Notes in the NameServers' KV config that a command is unfinished, for `metaq cluster health`.

use std::collections::BTreeMap;

use futures::future::join_all;

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::maps::CollectMap;
use crate::proto::body::KvTable;
use crate::proto::remoting::requests::{DeleteKvConfig, GetKvListByNamespace, PutKvConfig};
use crate::proto::remoting::{Command, request, response};

/// The KV namespace of unfinished broker replacements. It maps the old broker's name to the command line that finishes
/// the replacement.
pub(crate) const REPLACEMENTS: &str = "METAQ_REPLACEMENTS";
/// The KV namespace of other unfinished commands. It maps what a command changes to the command line that finishes it.
pub(crate) const UNFINISHED_COMMANDS: &str = "METAQ_UNFINISHED";

impl Admin {
    pub(crate) async fn note_replacement(&self, broker: &str, line: Option<&str>) -> Result<(), Error> {
        self.note_unfinished(REPLACEMENTS, broker, line).await.map(drop)
    }

    pub(crate) async fn unfinished_replacements(&self, nameservers: &[&str]) -> BTreeMap<String, String> {
        self.unfinished(REPLACEMENTS, nameservers).await
    }

    pub(crate) async fn note_command(&self, subject: &str, line: Option<&str>) -> Result<bool, Error> {
        self.note_unfinished(UNFINISHED_COMMANDS, subject, line).await
    }

    pub(crate) async fn unfinished_commands(&self, nameservers: &[&str]) -> BTreeMap<String, String> {
        self.unfinished(UNFINISHED_COMMANDS, nameservers).await
    }

    /// Stores the note `line` under `key`, or removes it if `line` is `None`. Returns `false` if the user may not
    /// change the cluster. NameServers that do not respond or cannot save it are skipped silently, because readers go
    /// by the majority.
    async fn note_unfinished(&self, namespace: &str, key: &str, line: Option<&str>) -> Result<bool, Error> {
        let command = match line {
            Some(line) => {
                let header =
                    PutKvConfig { namespace: Some(namespace.into()), key: Some(key.into()), value: line.into() };
                Command::request(request::PUT_KV_CONFIG).with_ext(&header)
            }
            None => {
                let header = DeleteKvConfig { namespace: namespace.into(), key: key.into() };
                Command::request(request::DELETE_KV_CONFIG).with_ext(&header)
            }
        };
        match self.change_working_nameservers(command).await {
            Err(Error::Refused { code, .. }) => Ok(code != response::NO_PERMISSION),
            outcome => outcome.map(|_| true),
        }
    }

    /// The notes that more than half of the responding NameServers have. A NameServer that was down may have missed a
    /// note, or its removal.
    async fn unfinished(&self, namespace: &str, nameservers: &[&str]) -> BTreeMap<String, String> {
        let header = GetKvListByNamespace { namespace: namespace.into() };
        let command = Command::request(request::GET_KVLIST_BY_NAMESPACE).with_ext(&header);
        let answers = join_all(nameservers.iter().map(|address| self.ask(address, command.clone()))).await;
        let responding = answers.iter().filter(|answer| matches!(answer, Ok(_) | Err(Error::Refused { .. }))).count();
        let tables = answers.into_iter().filter_map(|answer| read_body::<KvTable>(&answer.ok()?).ok());
        let mut holders = BTreeMap::<(String, String), usize>::new();
        for note in tables.flat_map(|notes| notes.table) {
            *holders.entry(note).or_default() += 1;
        }
        holders.retain(|_, holders| *holders * 2 > responding);
        holders.into_keys().collect_map()
    }
}
