//! Admin requests to one broker or NameServer: settings, maintenance, the KV config and consume queue entries.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::proto::body::{ConsumeStatsList, KvTable, ProducerTableInfo};
use crate::proto::remoting::requests::{
    AddWritePermOfBroker, DeleteKvConfig, GetBrokerConsumeStats, GetKvListByNamespace, KvDigests, MasterOnly,
    NameServerConfigResponse, PutKvConfig, QueryConsumeQueue, SettingsState, WipeWritePermOfBroker,
};
use crate::proto::remoting::{Command, request, response};

/// One entry of a consume queue.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct QueueEntry {
    /// Whether the entry matches the filter of the queried consumer group.
    pub eval: bool,
    pub physic_offset: i64,
    pub physic_size: i32,
    pub tags_code: i64,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct QueueEntries {
    /// The broker's note on the queried consumer group's subscription. metaq sets it only if the group has no online
    /// subscription to the topic, and so no filter to test the entries against.
    pub filter_data: Option<String>,
    pub queue_data: Vec<QueueEntry>,
}

/// A NameServer's id and its warning, if it has one, from the response to GET_NAMESRV_CONFIG.
#[derive(Default)]
pub(crate) struct NameServerStatus {
    /// Identifies the NameServer at any of its addresses. Apache's NameServers have no id.
    pub id: Option<String>,
    pub warning: Option<String>,
}

/// A server's settings, as `key=value` lines.
pub(crate) struct ShownSettings {
    pub saved: String,
    /// The running values of the settings whose saved value needs a restart. Empty from Apache's servers and earlier
    /// releases.
    pub in_effect: String,
    /// The keys whose change would be undone, each with the source of its value.
    pub pinned: String,
    /// Whether the server is a member with failover that copies all shared settings.
    pub shares_settings: bool,
}

impl Admin {
    pub(crate) fn nameservers(&self) -> Vec<String> {
        self.client.all_nameservers()
    }

    /// Resolves a host name that stands for several NameServers, so that [`Admin::nameservers`] lists them all.
    pub(crate) async fn look_up_nameservers(&self) {
        self.client.look_up_nameservers().await;
    }

    /// The settings of a NameServer, as `key=value` lines.
    pub(crate) async fn nameserver_settings(&self, address: &str) -> Result<String, Error> {
        let answer = self.ask(address, Command::request(request::GET_NAMESRV_CONFIG)).await?;
        Ok(String::from_utf8_lossy(&answer.body).into_owned())
    }

    /// Fetches a server's settings. `code` is GET_BROKER_CONFIG or GET_NAMESRV_CONFIG.
    pub(crate) async fn shown_settings(&self, address: &str, code: i32) -> Result<ShownSettings, Error> {
        let answer = self.ask(address, Command::request(code)).await?;
        let state = SettingsState::of(&answer);
        Ok(ShownSettings {
            saved: String::from_utf8_lossy(&answer.body).into_owned(),
            in_effect: state.in_effect.unwrap_or_default().into_owned(),
            pinned: state.pinned.unwrap_or_default().into_owned(),
            shares_settings: state.shares_settings,
        })
    }

    pub(crate) async fn nameserver_status(&self, address: &str) -> Result<NameServerStatus, Error> {
        let answer = self.ask(address, Command::request(request::GET_NAMESRV_CONFIG)).await?;
        let id = NameServerConfigResponse::of(&answer).id.map(String::from);
        Ok(NameServerStatus { id, warning: answer.remark.filter(|remark| !remark.is_empty()) })
    }

    /// Sends an admin request with this request `code` and body. Returns the server's remark, which may be empty.
    pub(crate) async fn change_with(&self, address: &str, code: i32, body: Vec<u8>) -> Result<String, Error> {
        Ok(self.change(address, Command::request(code).with_body(body)).await?.remark.unwrap_or_default())
    }

    /// Changes a broker's settings, unless an election has made it a slave. Returns its remark, which may be empty.
    pub(crate) async fn configure_master(&self, address: &str, text: String) -> Result<String, Error> {
        let command =
            Command::request(request::UPDATE_BROKER_CONFIG).with_ext(&MasterOnly { is_set: true }).with_body(text);
        Ok(self.change(address, command).await?.remark.unwrap_or_default())
    }

    /// Makes all queues of a broker read-only, or readable and writable, in the memory of every NameServer.
    pub(crate) async fn set_routes_writable(&self, broker: &str, writable: bool) -> Result<(), Error> {
        let broker_name = broker.into();
        let command = if writable {
            Command::request(request::ADD_WRITE_PERM_OF_BROKER).with_ext(&AddWritePermOfBroker { broker_name })
        } else {
            Command::request(request::WIPE_WRITE_PERM_OF_BROKER).with_ext(&WipeWritePermOfBroker { broker_name })
        };
        self.change_nameservers(command).await.map(drop)
    }

    /// The pairs of one namespace of the NameServers' KV config.
    pub(crate) async fn kv_pairs(&self, namespace: &str) -> Result<Vec<(String, String)>, Error> {
        let header = GetKvListByNamespace { namespace: namespace.into() };
        match self.client.ask_nameservers(Command::request(request::GET_KVLIST_BY_NAMESPACE).with_ext(&header)).await {
            Ok(answer) => Ok(read_body::<KvTable>(&answer)?.table.into_iter().collect()),
            Err(error) if error.code() == Some(response::QUERY_NOT_FOUND) => Ok(Vec::new()),
            Err(error) => Err(error),
        }
    }

    /// The pairs of one namespace of one NameServer's KV config. Empty if the NameServer refuses.
    pub(crate) async fn kv_pairs_at(&self, address: &str, namespace: &str) -> Result<BTreeMap<String, String>, Error> {
        let header = GetKvListByNamespace { namespace: namespace.into() };
        match self.ask(address, Command::request(request::GET_KVLIST_BY_NAMESPACE).with_ext(&header)).await {
            Err(Error::Refused { .. }) => Ok(BTreeMap::new()),
            answer => Ok(read_body::<KvTable>(&answer?)?.table),
        }
    }

    /// A checksum of each namespace that has keys. `None` from Apache's NameServers.
    pub(crate) async fn kv_digests_at(&self, address: &str) -> Result<Option<BTreeMap<String, String>>, Error> {
        let header = GetKvListByNamespace { namespace: "".into() };
        let command =
            Command::request(request::GET_KVLIST_BY_NAMESPACE).with_ext(&header).with_ext(&KvDigests { is_set: true });
        match self.ask(address, command).await {
            Ok(answer) if KvDigests::of(&answer).is_set => Ok(Some(read_body::<KvTable>(&answer)?.table)),
            Ok(_) | Err(Error::Refused { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub(crate) async fn put_kv(&self, namespace: &str, key: &str, value: &str) -> Result<(), Error> {
        let header = PutKvConfig { namespace: Some(namespace.into()), key: Some(key.into()), value: value.into() };
        self.change_nameservers(Command::request(request::PUT_KV_CONFIG).with_ext(&header)).await.map(drop)
    }

    pub(crate) async fn delete_kv(&self, namespace: &str, key: &str) -> Result<(), Error> {
        let header = DeleteKvConfig { namespace: namespace.into(), key: key.into() };
        self.change_nameservers(Command::request(request::DELETE_KV_CONFIG).with_ext(&header)).await.map(drop)
    }

    /// The offsets of all groups at one broker.
    pub(crate) async fn broker_progress(&self, address: &str, is_order: bool) -> Result<ConsumeStatsList, Error> {
        let command = Command::request(request::GET_BROKER_CONSUME_STATS).with_ext(&GetBrokerConsumeStats { is_order });
        // Use the timeout of a change: with many groups, this read takes as long.
        read_body(&self.change(address, command).await?)
    }

    /// The producers that are connected to one broker.
    pub(crate) async fn broker_producers(&self, address: &str) -> Result<ProducerTableInfo, Error> {
        read_body(&self.ask(address, Command::request(request::GET_ALL_PRODUCER_INFO)).await?)
    }

    pub(crate) async fn queue_entries(
        &self,
        address: &str,
        query: &QueryConsumeQueue<'_>,
    ) -> Result<QueueEntries, Error> {
        read_body(&self.ask(address, Command::request(request::QUERY_CONSUME_QUEUE).with_ext(query)).await?)
    }
}
