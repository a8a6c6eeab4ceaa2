//! Copies the KV config of the leading controller's NameServer to the file that a NameServer here reads after a
//! take-over.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{anyhow, ensure, Result};

use super::links::{Links, LIMIT};
use crate::env::Env;
use crate::nameserver::KvConfig;
use crate::net::{Remote, RemoteLimits};
use crate::proto::body::{from_slice, KvTable, KV_DIGESTS};
use crate::proto::message::system::OWN_KV_PREFIX;
use crate::proto::remoting::requests::GetKvListByNamespace;
use crate::proto::remoting::{request, response, Command};
use crate::store::{private_file, Trouble};

const COPY_EVERY: Duration = Duration::from_secs(1);

/// Runs until the standby stops.
pub(super) async fn keep_copying(links: Arc<Links>, file: PathBuf) {
    let env = &links.env;
    let mut leader = None::<Remote>;
    let mut copied = None;
    let mut trouble = Trouble::default();
    while !links.is_stopped() {
        if let Some(address) = links.leader() {
            let known = leader.take().filter(|remote| remote.address() == address);
            let remote =
                leader.insert(known.unwrap_or_else(|| Remote::new(env, &address, RemoteLimits::connect_within(LIMIT))));
            trouble.note("copy the NameServers' KV config", &copy(env, remote, &file, &mut copied).await);
        }
        env.clock.sleep(COPY_EVERY).await;
    }
}

/// `copied` has the checksum of each namespace in the file.
async fn copy(env: &Env, nameserver: &Remote, file: &Path, copied: &mut Option<KvTable>) -> Result<()> {
    let mut digests = ask(nameserver, list("").with(KV_DIGESTS, "true")).await?;
    // Those describe the first site's servers and commands.
    digests.table.retain(|namespace, _| !namespace.starts_with(OWN_KV_PREFIX));
    if copied.as_ref() == Some(&digests) {
        return Ok(());
    }
    let mut config = KvConfig::default();
    for namespace in digests.table.keys() {
        for (key, value) in ask(nameserver, list(namespace)).await?.table {
            config.put(namespace, &key, &value, usize::MAX)?;
        }
    }
    private_file::save(&*env.disk, file, config.to_text().as_bytes()).await?;
    *copied = Some(digests);
    Ok(())
}

fn list(namespace: &str) -> Command {
    Command::request(request::GET_KVLIST_BY_NAMESPACE).with_ext(&GetKvListByNamespace { namespace: namespace.into() })
}

async fn ask(nameserver: &Remote, request: Command) -> Result<KvTable> {
    let answer = nameserver.call(request, LIMIT).await.map_err(|why| anyhow!(why))?;
    ensure!(answer.code == response::SUCCESS, "{}", answer.remark.unwrap_or_default());
    Ok(from_slice(&answer.body)?)
}
