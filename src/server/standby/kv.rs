//! Copies the NameServers' KV config to the file that a NameServer here reads after a take-over.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use futures::future::join_all;

use super::links::{LIMIT, Links};
use crate::env::Env;
use crate::nameserver::KvConfig;
use crate::net::{Remote, RemoteLimits};
use crate::proto::body::{KvTable, from_slice};
use crate::proto::message::system::OWN_KV_PREFIX;
use crate::proto::remoting::requests::{GetKvListByNamespace, KvDigests};
use crate::proto::remoting::{Command, request, response};
use crate::store::{Trouble, private_file};

const COPY_EVERY: Duration = Duration::from_secs(1);

/// Runs until the standby stops.
pub(super) async fn keep_copying(links: Arc<Links>, file: PathBuf) {
    let env = &links.env;
    let mut remotes = BTreeMap::new();
    let mut copied = None;
    let mut trouble = Trouble::default();
    while !links.is_stopped() {
        let addresses = links.own_controllers();
        remotes.retain(|address, _| addresses.contains(address));
        for address in addresses {
            remotes
                .entry(address)
                .or_insert_with_key(|address| Remote::new(env, address, RemoteLimits::connect_within(LIMIT)));
        }
        let answers =
            join_all(remotes.values().map(async |remote| Some((remote, digests_at(remote).await.ok()?)))).await;
        let answers = Vec::from_iter(answers.into_iter().flatten());
        // NameServers do not copy from each other, so take the most common config. One on a new disk is empty, and
        // loses a tie.
        let rank =
            |digests: &KvTable| (answers.iter().filter(|(_, other)| other == digests).count(), digests.table.len());
        let best = answers.iter().max_by_key(|(_, digests)| rank(digests));
        if let Some((nameserver, digests)) = best.filter(|(_, digests)| copied.as_ref() != Some(digests)) {
            let saved = copy(env, nameserver, digests, &file).await;
            trouble.note("copy the NameServers' KV config", &saved);
            copied = saved.ok().map(|()| digests.clone());
        }
        env.clock.sleep(COPY_EVERY).await;
    }
}

/// The checksum of each KV namespace. metaq's own namespaces are left out, because they describe the servers and
/// commands of the primary site.
async fn digests_at(nameserver: &Remote) -> Result<KvTable> {
    let mut digests = ask(nameserver, list("").with_ext(&KvDigests { is_set: true })).await?;
    digests.table.retain(|namespace, _| !namespace.starts_with(OWN_KV_PREFIX));
    Ok(digests)
}

async fn copy(env: &Env, nameserver: &Remote, digests: &KvTable, file: &Path) -> Result<()> {
    let mut config = KvConfig::default();
    for namespace in digests.table.keys() {
        for (key, value) in ask(nameserver, list(namespace)).await?.table {
            config.put(namespace, &key, &value, usize::MAX)?;
        }
    }
    Ok(private_file::save(&*env.disk, file, config.to_text().as_bytes()).await?)
}

fn list(namespace: &str) -> Command {
    Command::request(request::GET_KVLIST_BY_NAMESPACE).with_ext(&GetKvListByNamespace { namespace: namespace.into() })
}

async fn ask(nameserver: &Remote, request: Command) -> Result<KvTable> {
    let answer = nameserver.call(request, LIMIT).await.map_err(|why| anyhow!(why))?;
    ensure!(answer.code == response::SUCCESS, "{}", answer.remark.unwrap_or_default());
    Ok(from_slice(&answer.body)?)
}
