//! Sets up a broker's bucket, and loads its catalog from the log. Neither step contacts the bucket.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, anyhow, bail, ensure};

use crate::actors::state::options::store_options;
use crate::broker::tier::deleted_queues;
use crate::config::broker::BrokerSettings;
use crate::config::bucket_url::BucketUrl;
use crate::env::{Bucket, Env};
use crate::proto::body::ExpiredQueues;
use crate::store::LogWriter;
use crate::store::tier::{Folder, Follower, Mode, Objects};

fn url_of(settings: &BrokerSettings) -> Result<BucketUrl> {
    BucketUrl::parse(&settings.config.tiered_store_url).map_err(|why| anyhow!("tieredStoreUrl: {why}"))
}

/// Opens the objects that the bucket has under this broker's name; `None` if no bucket is configured.
pub(super) fn open_objects(env: &Env, settings: &BrokerSettings) -> Result<Option<Objects>> {
    let config = &settings.config;
    let bucket: Arc<dyn Bucket> = match url_of(settings)? {
        BucketUrl::Off | BucketUrl::Forget => return Ok(None),
        BucketUrl::Folder(folder) => {
            let options = store_options(config, env);
            for own in [options.root, options.commit_log_dir] {
                let is_inside = resolved(env, &folder).starts_with(resolved(env, &own));
                ensure!(
                    !is_inside,
                    "tieredStoreUrl: {} lies inside the store's folder {}",
                    folder.display(),
                    own.display()
                );
            }
            Arc::new(Folder::new(env, folder))
        }
        BucketUrl::Server { is_tls, authority, path } => match env.bucket() {
            Some(bucket) => bucket,
            None => open_s3(env, settings, is_tls, authority, &path)?,
        },
    };
    Ok(Some(Objects::new(env, bucket, &config.broker_cluster_name, &config.broker_name)))
}

/// An absolute path without links, as far as it exists.
fn resolved(env: &Env, path: &Path) -> PathBuf {
    let path = if env.is_simulated() {
        path.to_owned()
    } else {
        std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
    };
    let known = path.ancestors().find(|known| env.disk.exists(known));
    let found = known.and_then(|known| Some(env.disk.resolve(known).ok()?.join(path.strip_prefix(known).ok()?)));
    found.unwrap_or(path)
}

#[cfg(feature = "tokio")]
fn open_s3(
    env: &Env,
    settings: &BrokerSettings,
    is_tls: bool,
    authority: String,
    path: &str,
) -> Result<Arc<dyn Bucket>> {
    use crate::net::s3::{S3, S3Options, Way};

    let config = &settings.config;
    let bucket_len = if config.tiered_store_path_style {
        path.find('/').context("tieredStoreUrl names no bucket; if its host does, set tieredStorePathStyle=false")? + 1
    } else {
        0
    };
    let options = S3Options {
        is_tls,
        authority,
        bucket_path: path[..bucket_len].to_owned(),
        prefix: path[bucket_len..].to_owned(),
        region: config.tiered_store_region.trim().to_owned(),
        encryption: [
            ("x-amz-server-side-encryption", &config.tiered_store_encryption),
            ("x-amz-server-side-encryption-aws-kms-key-id", &config.tiered_store_kms_key_id),
        ]
        .into_iter()
        .filter_map(|(header, value)| Some((header, non_empty(value)?)))
        .collect(),
    };
    ensure!(
        non_empty(&config.tiered_store_kms_key_id).is_none() || non_empty(&config.tiered_store_encryption).is_some(),
        "tieredStoreKmsKeyId needs tieredStoreEncryption, such as aws:kms"
    );
    let way = Way {
        trusted: non_empty(&config.tiered_store_trust_cert_path).map(PathBuf::from),
        proxy: non_empty(&config.tiered_store_proxy),
    };
    Ok(Arc::new(S3::open(env, options, way, credentials_source(settings)?).map_err(anyhow::Error::msg)?))
}

#[cfg(feature = "tokio")]
fn non_empty(value: &str) -> Option<String> {
    Some(value.trim().to_owned()).filter(|value| !value.is_empty())
}

#[cfg(feature = "tokio")]
fn credentials_source(settings: &BrokerSettings) -> Result<crate::net::s3::Source> {
    use crate::net::s3::Source;

    let config = &settings.config;
    let name = config.tiered_store_credentials_source.trim();
    let needed = |key: &str, value: &str| {
        non_empty(value).with_context(|| format!("tieredStoreCredentialsSource={name} needs {key}"))
    };
    for (key, value, sources) in [
        ("tieredStoreCredentialsFile", &config.tiered_store_credentials_file, &["file"][..]),
        ("tieredStoreCredentialsUrl", &config.tiered_store_credentials_url, &["webIdentity", "container"]),
        ("tieredStoreTokenFile", &config.tiered_store_token_file, &["webIdentity", "container"]),
        ("tieredStoreRoleArn", &config.tiered_store_role_arn, &["webIdentity"]),
        ("tieredStoreCredentialsCommand", &config.tiered_store_credentials_command, &["process"]),
    ] {
        ensure!(
            non_empty(value).is_none() || sources.contains(&name),
            "{key} needs tieredStoreCredentialsSource={}",
            sources.join(" or ")
        );
    }
    Ok(match name {
        "webIdentity" => Source::WebIdentity {
            url: non_empty(&config.tiered_store_credentials_url)
                .unwrap_or_else(|| sts_url(config.tiered_store_region.trim())),
            role: needed("tieredStoreRoleArn", &config.tiered_store_role_arn)?,
            token_file: needed("tieredStoreTokenFile", &config.tiered_store_token_file)?.into(),
        },
        "container" => Source::Container {
            url: needed("tieredStoreCredentialsUrl", &config.tiered_store_credentials_url)?,
            token_file: non_empty(&config.tiered_store_token_file).map(PathBuf::from),
        },
        "process" => {
            Source::Process(needed("tieredStoreCredentialsCommand", &config.tiered_store_credentials_command)?)
        }
        _ => non_empty(&config.tiered_store_credentials_file).map_or(Source::None, |file| Source::File(file.into())),
    })
}

/// The URL of AWS STS in a region. The regions in China have a domain of their own.
#[cfg(feature = "tokio")]
fn sts_url(region: &str) -> String {
    let domain = if region.starts_with("cn-") { "amazonaws.com.cn" } else { "amazonaws.com" };
    format!("https://sts.{region}.{domain}/")
}

#[cfg(not(feature = "tokio"))]
fn open_s3(_: &Env, _: &BrokerSettings, _: bool, _: String, _: &str) -> Result<Arc<dyn Bucket>> {
    bail!("tieredStoreUrl: a server needs the crate's default features; this build has only file:///")
}

/// Loads the catalog from the log. Must run before retention and reads begin. `None` if the store uses no bucket.
pub(super) async fn open_catalog(
    env: &Env,
    settings: &BrokerSettings,
    writer: &mut LogWriter,
    is_master: bool,
) -> Result<Option<Follower>> {
    let store = Arc::clone(writer.store());
    let mut url = url_of(settings)?;
    let mut follower = Follower::default();
    if url == BucketUrl::Off {
        follower.follow(&store, true)?;
        if follower.is_empty() {
            return Ok(None);
        }
        // A slave cannot know what its master uploads next.
        let is_unused = store.tier.catalog(|catalog| catalog.objects().next().is_none()) == Some(true);
        if !is_unused || !is_master || follower.flaw().is_some() {
            crate::sometimes!("a store with messages in a bucket was started without its URL");
            bail!(
                "the store in {} has messages in a bucket, which its groups would skip: set tieredStoreUrl as before, or \
                 tieredStoreUrl=forget to give the bucket up",
                store.root().display()
            );
        }
        url = BucketUrl::Forget;
    }
    let mode = if url == BucketUrl::Forget { Mode::Forget } else { Mode::Bucket };
    store.tier.start(mode, settings.config.tiered_store_cache_bytes);
    follower.follow(&store, is_master)?;
    follower.publish(&store, is_master, mode == Mode::Bucket);
    if follower.is_empty()
        && !settings.config.tiered_store_read_only
        && let BucketUrl::Folder(folder) = &url
    {
        env.disk
            .create_dir_all(folder)
            .with_context(|| format!("tieredStoreUrl: cannot create {}", folder.display()))?;
        if let Some(parent) = folder.parent() {
            let _ = env.disk.sync_dir(parent).await;
        }
    }
    if !settings.config.tiered_store_read_only
        && let BucketUrl::Folder(folder) = &url
        && let Err(error) = env.disk.close_dir(folder)
        && error.kind() != std::io::ErrorKind::NotFound
    {
        crate::store::private_folders::warn_open(folder, &error);
    }
    // A queue that is only in the bucket may have lost its length with `queueTable`.
    let deletions = store.deletions().await;
    let mut lengths = ExpiredQueues::default();
    store.tier.catalog(|catalog| {
        let deleted = deleted_queues(catalog, deletions.iter().map(|(topic, at)| (topic, at.0)));
        for (name @ (topic, id), kept) in &catalog.queues {
            let queue = store.queue(topic, *id);
            if deleted.binary_search(name).is_ok() {
                // A restored store does not know the ends of deleted queues.
                queue.filter(|it| it.min().0 >= kept.next).inspect(|it| it.raise_origin(kept.next));
            } else if queue.is_none_or(|it| it.stored_end().0 < kept.next) {
                lengths.next.entry(topic.to_string()).or_default().insert(*id, kept.next);
            }
        }
    });
    writer.number_on(&lengths)?;
    Ok(Some(follower))
}

#[cfg(test)]
#[cfg(feature = "tokio")]
mod tests {
    use super::sts_url;

    #[test]
    fn sts_is_asked_in_the_domain_of_its_region() {
        assert_eq!(sts_url("cn-north-1"), "https://sts.cn-north-1.amazonaws.com.cn/");
        assert_eq!(sts_url("eu-west-1"), "https://sts.eu-west-1.amazonaws.com/");
    }
}
