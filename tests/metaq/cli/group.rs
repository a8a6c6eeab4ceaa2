//! A master and its slaves as processes.

use std::collections::BTreeMap;

use metaq::client::Client;

use crate::support::{Server, eventually, free_address, set_flags};

/// A NameServer, a master that waits for two copies, and two slaves.
pub struct Group {
    /// By broker id.
    pub members: BTreeMap<u64, Server>,
    pub nameserver: Server,
    settings: Vec<String>,
    /// Where each listens, which it keeps.
    addresses: BTreeMap<u64, String>,
}

impl Group {
    /// Starts all, with more `settings` for the brokers.
    pub fn start(settings: &[&str]) -> Group {
        let mut group = Group {
            nameserver: Server::start_nameserver(&[]),
            settings: settings.iter().map(|setting| setting.to_string()).collect(),
            members: BTreeMap::new(),
            addresses: BTreeMap::new(),
        };
        for id in 0..3 {
            group.start_member(id);
        }
        group
    }

    pub fn start_member(&mut self, id: u64) {
        let listen = self.addresses.entry(id).or_insert_with(free_address);
        let id_text = id.to_string();
        let mut args = vec!["--listen", listen, "--broker-id", &id_text];
        args.extend(set_flags(&["brokerName=broker-a", "defaultTopicQueueNums=4", "inSyncReplicas=2"]));
        if id == 0 {
            args.extend(["--set", "brokerRole=SYNC_MASTER"]);
        }
        args.extend(self.settings.iter().flat_map(|setting| ["--set", setting]));
        self.members.insert(id, self.nameserver.start_broker(&id_text, &args));
    }

    /// Asks a member to stop, and waits until it has.
    pub fn stop_member(&mut self, id: u64) {
        self.members.remove(&id).unwrap().stop();
    }

    pub fn client(&self) -> Client {
        Client::new(self.nameserver.nameserver()).unwrap()
    }

    /// Waits until the master counts both slaves.
    pub async fn wait_in_sync(&self, client: &Client) {
        let admin = client.admin();
        eventually(async || {
            let table = admin.clusters().await.ok()?.broker_addr_table;
            let master = table.get("broker-a")?.broker_addrs.get(&0)?.clone();
            (admin.replication(&master).await.ok()?.in_sync_slave_nums == 2).then_some(())
        })
        .await;
    }
}
