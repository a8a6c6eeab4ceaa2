//! Lists and edits the NameServers' KV config.

use anyhow::Result;
use clap::Args;

use crate::admin::text::count;
use crate::admin::{note, record, Cluster, Failure, Plan};

#[derive(Debug, Args)]
pub struct Namespace {
    /// Namespace, such as ORDER_TOPIC_CONFIG
    namespace: String,
}

#[derive(Debug, Args)]
pub struct Key {
    #[command(flatten)]
    of: Namespace,
    /// The key
    key: String,
}

#[derive(Debug, Args)]
pub struct PutKey {
    #[command(flatten)]
    key: Key,
    /// Its value
    value: String,
}

record! {
    KeyValue, "no keys";
    key: String, "KEY";
    value: String, "VALUE";
}

pub async fn list(cluster: Cluster, Namespace { namespace }: Namespace) -> Result<Vec<KeyValue>> {
    Ok(cluster.admin.kv_pairs(&namespace).await?.into_iter().map(|(key, value)| KeyValue { key, value }).collect())
}

pub async fn put(cluster: Cluster, PutKey { key: Key { of, key }, value }: PutKey) -> Result<()> {
    refuse_narrowed(&cluster)?;
    cluster.admin.put_kv(&of.namespace, &key, &value).await?;
    note!(cluster, "set `{key}` in `{}` on {}", of.namespace, nameservers(&cluster));
    Ok(())
}

pub async fn delete(cluster: Cluster, Key { of, key }: Key) -> Result<Plan<Vec<KeyValue>>> {
    refuse_narrowed(&cluster)?;
    let namespace = of.namespace.clone();
    let mut changes = list(cluster.clone(), of).await?;
    // No error if it is missing: another NameServer may still have it.
    changes.retain(|pair| pair.key == key);
    let what = format!("`{key}` in `{namespace}` on {}", nameservers(&cluster));
    Ok(Plan::new(format!("delete {what}"), changes, async move {
        cluster.admin.delete_kv(&namespace, &key).await?;
        note!(cluster, "deleted {what}");
        Ok(())
    }))
}

fn refuse_narrowed(cluster: &Cluster) -> Result<(), Failure> {
    if cluster.is_narrowed() {
        return Err(Failure::usage("all clusters share the KV config").hint("leave out `--cluster` and `--broker`"));
    }
    Ok(())
}

fn nameservers(cluster: &Cluster) -> String {
    count(cluster.admin.nameservers().len() as i64, "NameServer")
}
