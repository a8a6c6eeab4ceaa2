//! `metaq up --secure`: TLS, access control and an administrator, without any preparation.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::console::say;
use super::login::{read_secret, Login, DEFAULT_NAMESERVER};
use crate::config::broker::BrokerSettings;
use crate::env::Env;
use crate::server::new_secret;
use crate::store::private_file;

const ADMIN: &str = "admin";

/// What `--secure` sets. `--set` overrides it.
pub(super) const SETTINGS: [&str; 3] =
    ["tls.server.mode=enforcing", "authenticationEnabled=true", "authorizationEnabled=true"];

/// The administrator of a secure data directory.
pub(super) struct Administrator {
    secret_file: PathBuf,
}

impl Administrator {
    /// `None` unless it is asked for now or was before: a forgotten flag must not open the data to everybody.
    pub(super) fn of(env: &Env, data: &Path, is_asked: bool) -> Option<Administrator> {
        let secret_file = data.join("secrets").join(ADMIN);
        (is_asked || env.disk.exists(&secret_file)).then_some(Administrator { secret_file })
    }

    /// Creates its secret, unless that exists, and makes it the initial user.
    pub(super) async fn add_to(&self, env: &Env, settings: &mut BrokerSettings) -> Result<()> {
        if !env.disk.exists(&self.secret_file) {
            private_file::save(&*env.disk, &self.secret_file, format!("{}\n", new_secret(env)).as_bytes()).await?;
        }
        if settings.access.initial_user().is_none() {
            let user = serde_json::json!({ "username": ADMIN, "password": read_secret(&self.secret_file)? });
            settings.access.init_authentication_user = user.to_string().into();
        }
        Ok(())
    }

    /// Prints how to connect, and returns the flags for it.
    pub(super) fn announce(&self, settings: &BrokerSettings, nameserver: SocketAddr) -> String {
        let (security, user) = (&settings.security, settings.access.initial_user().map(|user| user.user));
        let login = Login {
            nameservers: Some(nameserver.to_string()).filter(|address| address != DEFAULT_NAMESERVER),
            secret_file: (user.as_deref() == Some(ADMIN)).then(|| self.secret_file.clone()),
            tls_ca: security.client_tls.then(|| security.server_cert_path.as_str().into()),
            user,
            ..Login::default()
        };
        if let Some(certificate) = &login.tls_ca {
            say!("tls         {}; the certificate is {}", security.mode(), certificate.display());
        }
        if let Some(file) = &login.secret_file {
            say!("admin       the super user `{ADMIN}`; its secret is in {}", file.display());
        }
        say!("connect     metaq context create local --use{}", login.flags());
        login.flags()
    }
}
