//! A broker's users: their file, their changes, and the rules in force.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, anyhow};
use parking_lot::{Mutex, MutexGuard};

use super::{AuditLog, Members, Security};
use crate::access::{ChangeError, Mode, PlainAcl, Rules, TABLE_BYTES_MAX, Table, Usage, Withheld};
use crate::config::security::AccessConfig;
use crate::env::{Canary, Changes, Env, Published, invariant, spawn};
use crate::net::reload::{Files, follow_files};
use crate::store::private_file;

/// Where a slave forwards requests that change users.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Upstream {
    /// No master has responded, so there is nowhere to forward to.
    #[default]
    Unknown,
    /// Changes go to the master at this address, whose table the slave copies.
    Master(String),
    /// Changes are not forwarded: the master is an Apache broker, whose tools send each change to all brokers.
    Foreign,
}

pub(crate) struct AccessControl {
    env: Env,
    mode: Arc<Mode>,
    members: Members,
    /// The users and policies stored in `config/access.json`.
    table: Published<Arc<Table>>,
    /// With `aclEnable`: the accounts of `plain_acl.yml`, which apply instead of `table`.
    plain: Option<Published<Arc<PlainAcl>>>,
    withheld: Published<Arc<Withheld>>,
    /// The path of the users' file. Its lock serializes the changes.
    file: futures::lock::Mutex<PathBuf>,
    /// Counts the changes of `members`, `table`, `plain` and `withheld`, to detect stale snapshots.
    changes: Arc<Changes>,
    /// A generation counter for copying users from a master. The copying task stops when it changes.
    pub copying: Changes,
    upstream: Mutex<Upstream>,
    /// The revision of the users that each slave has saved, by slave id.
    copies: Mutex<BTreeMap<u64, i64>>,
    /// Counts the slaves' reports of saved revisions, so that a task can wait for the next.
    pub copied: Changes,
    /// Held while a master without inner credentials makes a change and repeats it at its slaves.
    pub repeating: futures::lock::Mutex<()>,
    pub audit: Arc<AuditLog>,
    pub usage: Usage,
}

/// The access rules as a connection last saw them.
#[derive(Clone)]
pub(crate) struct Snapshot {
    pub rules: Arc<Rules>,
    count: u64,
}

impl AccessControl {
    /// Reads the users of the store at `root`, and `plain_acl.yml` if `aclEnable` is set. Writes nothing.
    pub(crate) fn open(
        security: &Security,
        config: &AccessConfig,
        cluster: &str,
        root: &Path,
    ) -> Result<Arc<AccessControl>> {
        let env = &security.env;
        let changes = &security.changes;
        let path = root.join("config/access.json");
        let table = match env.disk.read_to_end(&path, TABLE_BYTES_MAX + 1) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Table::default()),
            read => read.map_err(|error| error.to_string()).and_then(|bytes| Table::decode(&bytes)),
        };
        let way_out = "restore it, or delete it and create the users again";
        let table =
            table.map_err(|reason| anyhow!("cannot read the users in {}: {reason}; {way_out}", path.display()))?;
        let file = PathBuf::from(&config.acl_file);
        let load = move |files: &mut Files<'_>| load_plain(files, &file);
        let plain = config.acl_enable.then(|| follow_files(env, "plain_acl.yml", Arc::clone(changes), load));
        Ok(Arc::new(AccessControl {
            mode: Arc::new(Mode::new(config, cluster).map_err(|reason| anyhow!(reason))?),
            members: security.members.clone(),
            table: Published::counted_by(Arc::new(table), Arc::clone(changes)),
            withheld: Published::counted_by(Arc::default(), Arc::clone(changes)),
            plain: plain.transpose().map_err(|reason| anyhow!(reason))?,
            file: futures::lock::Mutex::new(path),
            changes: Arc::clone(changes),
            audit: Arc::clone(&security.audit),
            ..AccessControl::off(env)
        }))
    }

    /// Access control that permits every request, and has no file.
    pub(crate) fn off(env: &Env) -> AccessControl {
        AccessControl {
            env: env.clone(),
            mode: Arc::default(),
            members: Published::default(),
            table: Published::default(),
            plain: None,
            withheld: Published::default(),
            file: futures::lock::Mutex::default(),
            changes: Arc::default(),
            copying: Changes::default(),
            upstream: Mutex::default(),
            copies: Mutex::default(),
            copied: Changes::default(),
            repeating: futures::lock::Mutex::default(),
            audit: Arc::new(AuditLog::new(&env.clock)),
            usage: Usage::default(),
        }
    }

    /// Creates the users that the settings name. The store must be locked. If the store is new and this broker can copy
    /// another broker's users, these are marked [provisional](Table::is_provisional): none is served until it is known
    /// whether the cluster has revoked them.
    pub(crate) async fn add_configured_users(
        self: &Arc<Self>,
        config: &AccessConfig,
        is_new_store: bool,
    ) -> Result<()> {
        let may_copy = self.is_on() && self.has_members() && !self.is_from_file();
        let is_provisional = is_new_store && may_copy && self.table.get().users.is_empty();
        let imported = config
            .migrate_auth_from_v1_enabled
            .then(|| load_plain(&mut Files::on(&*self.env.disk), config.acl_file.as_ref()));
        let imported = imported.transpose().map_err(|reason| anyhow!(reason))?;
        let initial = config.initial_user();
        if imported.is_some() || initial.is_some() || is_provisional {
            let add = move |table: &mut Table| {
                table.is_provisional |= is_provisional;
                imported.map_or(Ok(()), |plain| table.import(&plain.accounts))?;
                initial.map_or(Ok(()), |initial| table.add_initial_user(&initial))
            };
            self.change(add).await.context("cannot create the users that the settings name")?;
        }
        if config.authentication_enabled && self.table.get().users.is_empty() && !self.has_members() {
            anyhow::bail!(
                "authenticationEnabled would let nobody in: this broker has no users; set initAuthenticationUser"
            );
        }
        Ok(())
    }

    /// Replaces the set of users that are refused because their data may be stale. Ignored for users of
    /// `plain_acl.yml`.
    pub(crate) fn withhold(&self, users: Withheld) {
        if *self.withheld.get() != users && !self.is_from_file() {
            self.withheld.set(Arc::new(users));
        }
    }

    /// Sets whether all ordinary users are refused ([`Withheld::ordinary`]), and leaves the other refusals as they are.
    pub(crate) fn withhold_ordinary(&self, ordinary: bool) {
        self.withhold(Withheld { ordinary, ..Withheld::clone(&self.withheld.get()) });
    }

    /// The access rules for checking a request on behalf of a NameServer that has no other broker to ask. A broker that
    /// is starting, or is cut off from its cluster, refuses whole classes of users because its copy of them may be
    /// stale. These rules omit those refusals.
    pub(crate) fn rules_of_last_resort(&self) -> Rules {
        let Rules { mode, members, table, trusted, withheld } = &*self.snapshot().rules;
        Rules {
            mode: Arc::clone(mode),
            members: Arc::clone(members),
            table: Arc::clone(table),
            trusted: trusted.clone(),
            withheld: Arc::new(Withheld { until_heard: false, ordinary: false, ..Withheld::clone(withheld) }),
        }
    }

    /// Whether requests need a signature.
    pub(crate) fn is_on(&self) -> bool {
        self.mode.authenticates
    }

    /// Whether the users are those of `plain_acl.yml`, which no request changes.
    pub(crate) fn is_from_file(&self) -> bool {
        self.plain.is_some()
    }

    /// Whether this broker has inner credentials, the secret shared by the cluster's servers. Only then do slaves copy
    /// users.
    pub(crate) fn has_members(&self) -> bool {
        !self.members.get().is_empty()
    }

    /// The stored users, whether they are in force or not.
    pub(crate) fn table(&self) -> Arc<Table> {
        self.table.get()
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        let count = self.changes.count();
        let PlainAcl { accounts, trusted } = match &self.plain {
            Some(plain) => PlainAcl::clone(&plain.get()),
            None => PlainAcl { accounts: self.table.get(), ..PlainAcl::default() },
        };
        Snapshot {
            rules: Arc::new(Rules {
                mode: Arc::clone(&self.mode),
                members: self.members.get(),
                table: accounts,
                trusted,
                withheld: self.withheld.get(),
            }),
            count,
        }
    }

    /// Updates `snapshot` to the current rules. Returns whether it was stale.
    #[inline]
    pub(crate) fn refresh(&self, snapshot: &mut Snapshot) -> bool {
        let is_stale = snapshot.count != self.changes.count();
        if is_stale {
            *snapshot = self.snapshot();
        }
        is_stale
    }

    /// Completes once `snapshot` is out of date.
    pub(crate) async fn changed(&self, snapshot: &Snapshot) {
        self.changes.since(snapshot.count).await;
    }

    /// Applies `change` to a copy of the users' table, saves it, and then puts it in force. It gets a new revision
    /// unless `change` sets one.
    pub(crate) async fn change(
        self: &Arc<Self>,
        change: impl FnOnce(&mut Table) -> Result<(), ChangeError> + Send + 'static,
    ) -> Result<(), ChangeError> {
        let control = Arc::clone(self);
        let (done, outcome) = futures::channel::oneshot::channel();
        // Save in a separate task, so that file and memory stay consistent if the requesting connection closes.
        spawn(async move { drop(done.send(control.save(change).await)) });
        outcome.await.unwrap_or_else(|_| Err(ChangeError::Failed("the broker is stopping".to_owned())))
    }

    async fn save(&self, change: impl FnOnce(&mut Table) -> Result<(), ChangeError>) -> Result<(), ChangeError> {
        let path = self.file.lock().await;
        let before = self.table.get();
        let mut table = Table::clone(&before);
        change(&mut table)?;
        if table == *before {
            return Ok(());
        }
        if table.revision == before.revision {
            table.revision = self.env.rng.next_u64() as i64;
        }
        let content = table.encode();
        if content.len() > TABLE_BYTES_MAX {
            return Err(format!("all users and policies together have at most {TABLE_BYTES_MAX} bytes").into());
        }
        if !self.env.canary(Canary::UsersNotSaved) || before.users.is_empty() {
            private_file::save(&*self.env.disk, &path, &content).await.map_err(|error| {
                tracing::error!(%error, "cannot save users and policies; the previous ones stay in use");
                ChangeError::Failed(error.to_string())
            })?;
        }
        invariant!(
            Arc::ptr_eq(&before, &self.table.get()),
            "INV-ACL-1: another change came in force while this one was saved"
        );
        self.table.set(Arc::new(table));
        Ok(())
    }

    /// Stops the task that copies users from a master, and returns the generation number for the next one.
    pub(crate) fn next_copying(&self) -> u64 {
        *self.upstream() = Upstream::Unknown;
        self.copying.add();
        self.copying.count()
    }

    /// Stops copying users. When this returns, nothing more of the master's table is applied.
    pub(crate) async fn stop_copying(&self) {
        self.next_copying();
        drop(self.file.lock().await);
    }

    pub(crate) fn upstream(&self) -> MutexGuard<'_, Upstream> {
        self.upstream.lock()
    }

    /// Records the revision of the users that a slave has saved.
    pub(crate) fn note_copy(&self, slave: u64, revision: i64) {
        /// The most slaves whose revisions are tracked. No replica group has more.
        const SLAVES_MAX: usize = 256;
        let mut copies = self.copies.lock();
        if copies.len() < SLAVES_MAX || copies.contains_key(&slave) {
            copies.insert(slave, revision);
        }
        self.copied.add();
    }

    /// Whether a slave has reported the current revision.
    pub(crate) fn is_copied_by(&self, slave: u64) -> bool {
        self.copies.lock().get(&slave) == Some(&self.table.get().revision)
    }
}

/// Loads the ACL 1.0 accounts as Apache RocketMQ does: from the file `main`, and from the YAML files in the folder
/// `acl` beside it. At least one of these files must exist.
fn load_plain(files: &mut Files<'_>, main: &Path) -> Result<PlainAcl, String> {
    let mut paths = files.list(&main.with_file_name("acl"))?;
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "yml" || extension == "yaml"));
    if files.exists(main) || paths.is_empty() {
        paths.insert(0, main.to_owned());
    }
    let mut acl = PlainAcl::default();
    let warnings = paths.iter().map(|path| files.read(path, |yaml| acl.add(yaml))).collect::<Result<Vec<_>, _>>()?;
    for (path, warnings) in paths.iter().zip(warnings) {
        warnings.iter().for_each(|warning| tracing::warn!("{}: {warning}", path.display()));
    }
    Ok(acl)
}
