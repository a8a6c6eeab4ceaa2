//! TLS, access control and an administrator, without any preparation: `metaq up --secure` for one node, and `metaq secure init`
//! with `metaq up --secure-dir` for several.

mod add;
mod folder;
mod init;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::Result;
use clap::Args;

use self::folder::NodeFolder;
pub use self::init::{SecureCommands, run};
use crate::cli::support::contexts::Contexts;
use crate::cli::support::login::{DEFAULT_NAMESERVER, Login, read_secret};
use crate::cli::support::output::say;
use crate::config::broker::BrokerSettings;
use crate::env::Env;
use crate::server::new_secret;
use crate::store::private_file;

const ADMIN: &str = "admin";

const TLS: &str = "tls.server.mode=enforcing";
const USERS: [&str; 2] = ["authenticationEnabled=true", "authorizationEnabled=true"];

/// The options that make `metaq up` secure.
#[derive(Clone, Debug, Default, Args)]
pub struct SecureArgs {
    /// Require TLS and credentials. Creates a certificate and the super user `admin`, and prints how to connect. The data
    /// directory stays secure from then on
    #[arg(long)]
    pub secure: bool,
    /// Require TLS and credentials, with the files that `metaq secure init` made for this node. The data directory
    /// remembers the folder
    #[arg(long, value_name = "DIR", conflicts_with = "secure")]
    secure_dir: Option<PathBuf>,
}

/// The locations of the certificates and secrets of a node that runs with `--secure` or `--secure-dir`.
pub struct Secrets {
    /// The folder of `--secure-dir`. Without one, the node creates its own secrets.
    folder: Option<NodeFolder>,
    admin_file: PathBuf,
}

impl Secrets {
    /// The secrets of `metaq up`; `None` unless this start or an earlier one was secure. A forgotten flag must not turn
    /// security off.
    pub fn of(env: &Env, data: &Path, args: &SecureArgs) -> Result<Option<Secrets>> {
        let folder = NodeFolder::of(env, data, args.secure_dir.as_deref())?;
        let own = data.join("secrets").join(ADMIN);
        // A node that has run with `--secure` already has its administrator.
        let has_own = env.disk.exists(&own);
        let admin_file = match &folder {
            Some(folder) if !has_own => folder.admin_file(),
            _ => own,
        };
        Ok((args.secure || has_own || folder.is_some()).then_some(Secrets { folder, admin_file }))
    }

    /// The secrets in the `given` folder, or else in the one that the store was last started with.
    pub fn in_folder(env: &Env, store: &Path, given: Option<&Path>) -> Result<Option<Secrets>> {
        let folder = NodeFolder::of(env, store, given)?;
        Ok(folder.map(|folder| Secrets { admin_file: folder.admin_file(), folder: Some(folder) }))
    }

    /// Saves the folder's path in the data directory. Call it once the store is known to be usable, so that a refused
    /// store stays unchanged.
    pub async fn remember(&self, env: &Env) -> Result<()> {
        match &self.folder {
            Some(folder) => folder.remember(env).await,
            None => Ok(()),
        }
    }

    /// The settings that turn security on, as `key=value`. `--set` overrides them.
    pub fn settings(&self) -> Vec<String> {
        USERS.map(str::to_owned).into_iter().chain(self.nameserver_settings()).collect()
    }

    /// Those of [`Secrets::settings`] that a NameServer has. It keeps no users.
    pub fn nameserver_settings(&self) -> Vec<String> {
        [TLS.to_owned()].into_iter().chain(self.folder.iter().flat_map(NodeFolder::settings)).collect()
    }

    /// Makes the administrator the initial user. A node without a folder creates the secret, unless that exists.
    pub async fn add_administrator(&self, env: &Env, settings: &mut BrokerSettings) -> Result<()> {
        if !env.disk.exists(&self.admin_file) {
            if self.folder.is_some() {
                return Ok(());
            }
            private_file::save(&*env.disk, &self.admin_file, format!("{}\n", new_secret(env)).as_bytes()).await?;
        }
        if settings.access.initial_user().is_none() {
            let user = serde_json::json!({ "username": ADMIN, "password": read_secret(&self.admin_file)? });
            settings.access.init_authentication_user = user.to_string().into();
        }
        Ok(())
    }

    /// Prints how to connect, and returns the flags for it.
    pub fn announce(&self, settings: &BrokerSettings, nameserver: SocketAddr, data: &Path) -> String {
        let security = &settings.security;
        let user = settings.access.initial_user().map(|user| user.user);
        let (context, nameservers, trusted) = match self.folder {
            Some(_) => (init::CONTEXT, settings.config.namesrv_addr.clone(), &security.client_trust_path),
            None => ("local", nameserver.to_string(), &security.server_cert_path),
        };
        let login = Login {
            nameservers: Some(nameservers).filter(|address| address != DEFAULT_NAMESERVER),
            secret_file: (user.as_deref() == Some(ADMIN)).then(|| self.admin_file.clone()),
            tls_ca: security.client_tls.then(|| trusted.into()),
            user,
            ..Login::default()
        };
        if security.client_tls {
            say!("tls         {}; the certificate is {}", security.mode(), security.server_cert_path);
        }
        if let Some(file) = &login.secret_file {
            say!("admin       the super user `{ADMIN}`; its secret is in {}", file.display());
        }
        say!("connect     {}", Contexts::create_command(&login, context, data));
        login.flags()
    }
}
