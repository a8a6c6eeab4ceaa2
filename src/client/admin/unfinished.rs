//! Notes in the NameServers' KV config that a command is unfinished, for `metaq cluster health`.

use std::collections::BTreeMap;

use futures::future::join_all;

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::proto::body::KvTable;
use crate::proto::remoting::requests::{DeleteKvConfig, GetKvListByNamespace, PutKvConfig};
use crate::proto::remoting::{request, Command};

/// A key is the name of the broker that is to go, and its value the line that finishes the replacement.
const REPLACEMENTS: &str = "METAQ_REPLACEMENTS";
/// A key is a consumer group that is being deleted with its topics, and its value the line that finishes that.
const GROUP_DELETIONS: &str = "METAQ_GROUP_DELETIONS";

impl Admin {
    pub(crate) async fn note_replacement(&self, broker: &str, line: Option<&str>) -> Result<(), Error> {
        self.note_unfinished(REPLACEMENTS, broker, line).await
    }

    pub(crate) async fn unfinished_replacements(&self, nameservers: &[&str]) -> BTreeMap<String, String> {
        self.unfinished(REPLACEMENTS, nameservers).await
    }

    pub(crate) async fn note_group_deletion(&self, group: &str, line: Option<&str>) -> Result<(), Error> {
        self.note_unfinished(GROUP_DELETIONS, group, line).await
    }

    pub(crate) async fn unfinished_group_deletions(&self, nameservers: &[&str]) -> BTreeMap<String, String> {
        self.unfinished(GROUP_DELETIONS, nameservers).await
    }

    /// `None` removes the note. NameServers that refuse it, or do not respond, are passed over.
    async fn note_unfinished(&self, namespace: &str, key: &str, line: Option<&str>) -> Result<(), Error> {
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
        match self.tell_nameservers(command).await {
            Err(Error::Refused { .. }) => Ok(()),
            outcome => outcome.map(drop),
        }
    }

    /// The notes that more than half of these NameServers have. One that was down may have missed a note, or its removal.
    async fn unfinished(&self, namespace: &str, nameservers: &[&str]) -> BTreeMap<String, String> {
        let header = GetKvListByNamespace { namespace: namespace.into() };
        let command = Command::request(request::GET_KVLIST_BY_NAMESPACE).with_ext(&header);
        let answers = join_all(nameservers.iter().map(|address| self.ask(address, command.clone()))).await;
        let tables = answers.into_iter().filter_map(|answer| read_body::<KvTable>(&answer.ok()?).ok());
        let mut holders = BTreeMap::<(String, String), usize>::new();
        for note in tables.flat_map(|notes| notes.table) {
            *holders.entry(note).or_default() += 1;
        }
        holders.retain(|_, holders| *holders * 2 > nameservers.len());
        holders.into_keys().collect()
    }
}
