//! Creates and updates the users of a definition file, which never holds their secrets.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};

use super::inventory::{User, users_of};
use crate::admin::failure::is_transient;
use crate::admin::moving::named;
use crate::admin::rights::change::save;
use crate::admin::text::words;
use crate::admin::users::{read_new_secret, warn};
use crate::admin::{Cluster, Failure, limits, note};
use crate::client::{Credentials, Error};
use crate::proto::body::access::{UserCopy, UserInfo};
use crate::proto::body::{BrokerData, to_vec};
use crate::proto::remoting::{Reason, own_request, request, response};
use crate::server::new_secret;
use crate::store::paths::is_directory_name;
use crate::store::private_file;

/// Where new users get their secrets: from a file of the folder, else from a broker that has the user, else at random.
#[derive(Clone, Default, clap::Args)]
pub struct Secrets {
    /// Folder with a file for each new user, named after it, whose first line is its secret. A missing file is created, unless
    /// another broker has the user
    #[arg(long = "secrets", value_name = "DIR")]
    folder: Option<PathBuf>,
    #[arg(skip)]
    generated: BTreeMap<String, String>,
}

impl std::fmt::Debug for Secrets {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.folder.fmt(out)
    }
}

fn info(name: &str, user: &User, password: Option<String>) -> UserInfo {
    UserInfo {
        password,
        user_status: Some(if user.enabled { "enable" } else { "disable" }.to_owned()),
        user_type: Some(if user.is_super { "Super" } else { "Normal" }.to_owned()),
        username: Some(name.to_owned()),
        ..UserInfo::default()
    }
}

/// Whether the master accepts these credentials. The test request needs a valid signature but no right, and changes
/// nothing.
async fn accepts(cluster: &Cluster, master: &str, credentials: Credentials) -> Result<bool> {
    let as_user = cluster.with_credentials(credentials)?;
    let outcome = as_user.admin.change_with(master, request::UNREGISTER_CLIENT, Vec::new()).await;
    as_user.client.close().await;
    match outcome {
        Err(error) if error.reason() == Some(Reason::Unauthenticated) => Ok(false),
        Err(error @ Error::Refused { code: response::SERVICE_NOT_AVAILABLE, .. }) => Err(error.into()),
        Ok(_) | Err(Error::Refused { .. }) => Ok(true),
        Err(error) => Err(error.into()),
    }
}

impl Secrets {
    pub fn in_folder(folder: Option<PathBuf>) -> Secrets {
        Secrets { folder, generated: BTreeMap::new() }
    }

    /// Fails if a master refuses the secret in the file of one of its users. `masters` has each master's address and
    /// users.
    pub async fn verify(&self, cluster: &Cluster, masters: &[(&str, &BTreeMap<String, User>)]) -> Result<()> {
        let mut refused = BTreeSet::new();
        for (master, users) in masters {
            for (name, _) in users.iter().filter(|(name, user)| user.enabled && is_directory_name(name)) {
                let Some(secret) = self.known(cluster, name)? else { continue };
                if !accepts(cluster, master, Credentials::new(name, secret)).await? {
                    refused.insert(name);
                }
            }
        }
        let Some(first) = refused.first() else { return Ok(()) };
        let failure = Failure::refused(format!(
            "nothing was changed: the brokers have another secret than `--secrets` for {}",
            named(&refused)
        ));
        let reset = cluster.command(&words!("user update {} --reset-secret --new-secret-file FILE", first));
        Err(failure
            .hint(format!("put the secret in use into the file, or give the brokers the file's with {reset}"))
            .into())
    }

    /// Creates or updates the `desired` users at one master.
    pub async fn put_users(
        &mut self,
        cluster: &Cluster,
        at: (&BrokerData, &str),
        desired: &BTreeMap<String, User>,
    ) -> Result<()> {
        if desired.is_empty() {
            return Ok(());
        }
        let (broker, master) = at;
        let at_first = users_of(cluster, broker).await?;
        self.create(cluster, at, desired.iter().filter(|(name, _)| !at_first.contains_key(*name)).collect()).await?;
        let present = users_of(cluster, broker).await?;
        let mut desired = Vec::from_iter(desired);
        // A super user is demoted only once its successor exists.
        desired.sort_by_key(|(_, user)| !(user.is_super && user.enabled));
        for (name, new) in desired {
            let old =
                present.get(name).with_context(|| format!("{} has not created user `{name}`", broker.broker_name))?;
            if old.policy != new.policy {
                save(cluster, at, name, &old.policy, &new.policy).await?;
            }
            // An earlier attempt may have made the whole change. Write it anyway, because only a write is confirmed by
            // the in-sync set.
            let is_unwritten = at_first.contains_key(name) && old.policy == new.policy;
            if is_unwritten || (old.is_super, old.enabled, old.limits) != (new.is_super, new.enabled, new.limits) {
                let info = UserInfo { limits: new.limits.replacing(), ..info(name, new, None) };
                warn(
                    cluster,
                    &broker.broker_name,
                    cluster.admin.change_user(master, request::AUTH_UPDATE_USER, &info).await?,
                );
                limits::confirm(cluster, master, name, new.limits).await?;
            }
        }
        Ok(())
    }

    async fn create(
        &mut self,
        cluster: &Cluster,
        (broker, master): (&BrokerData, &str),
        new: Vec<(&String, &User)>,
    ) -> Result<()> {
        let mut holders = BTreeMap::new();
        let all = cluster.admin.all_clusters().await?.broker_addr_table;
        for other in all.values().filter(|other| {
            !new.is_empty()
                && other.cluster == broker.cluster
                && other.broker_name != broker.broker_name
                && other.broker_addrs.contains_key(&0)
        }) {
            holders.extend(
                users_of(cluster, other)
                    .await?
                    .into_iter()
                    .map(|(name, user)| (name, (&other.broker_name, user.secret))),
            );
        }
        let mut copies = BTreeMap::<&String, Vec<String>>::new();
        for (name, user) in new {
            let secret = match (self.known(cluster, name)?, holders.remove(name)) {
                (Some(secret), _) | (None, Some((_, Some(secret)))) => secret,
                (None, Some((holder, None))) => {
                    copies.entry(holder).or_default().push(name.clone());
                    continue;
                }
                (None, None) => self.generate(cluster, name).await?,
            };
            let remark =
                cluster.admin.change_user(master, request::AUTH_CREATE_USER, &info(name, user, Some(secret))).await?;
            warn(cluster, &broker.broker_name, remark);
        }
        for (from, users) in copies {
            let body = to_vec(&UserCopy { from: from.clone(), users });
            cluster.admin.change_with(master, own_request::COPY_USERS, body).await.map_err(|error| {
                let error = anyhow::Error::from(error);
                if is_transient(&error) {
                    return error;
                }
                let failure = Failure::refused(format!(
                    "{} cannot copy the secrets of users from {from}: {error}",
                    broker.broker_name
                ));
                failure.hint(
                    "give both brokers the same inner credentials, or put the secrets into files for `--secrets DIR`",
                ).into()
            })?;
        }
        Ok(())
    }

    fn file(&self, user: &str) -> Result<Option<PathBuf>> {
        ensure!(
            self.folder.is_none() || is_directory_name(user),
            "no file can be named `{user}`; create that user with `metaq user create`"
        );
        Ok(self.folder.as_ref().map(|folder| folder.join(user)))
    }

    fn known(&self, cluster: &Cluster, user: &str) -> Result<Option<String>> {
        match self.file(user)?.filter(|file| cluster.env.disk.exists(file)) {
            Some(file) => read_new_secret(&*cluster.env.disk, &file).map(Some),
            None => Ok(self.generated.get(user).cloned()),
        }
    }

    async fn generate(&mut self, cluster: &Cluster, user: &str) -> Result<String> {
        let secret = new_secret(&cluster.env);
        match self.file(user)? {
            Some(file) => {
                private_file::save(&*cluster.env.disk, &file, format!("{secret}\n").as_bytes()).await?;
                note!(cluster, "the secret of user `{user}` is in {}", file.display());
            }
            None => {
                let command = cluster.command(&words!("user update {} --reset-secret", user));
                note!(cluster, "warning: user `{user}` cannot log in yet; give it a secret with {command}");
            }
        }
        self.generated.insert(user.to_owned(), secret.clone());
        Ok(secret)
    }
}
