//! How a broker's start applies its security settings, and what a cluster in one process adds to them.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Result, anyhow};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};

use crate::actors::ha::SlaveAuthentication;
use crate::actors::security::{AccessControl, Security, Site, ensure_self_signed, with_tls_file};
use crate::actors::state::Protection;
use crate::config::broker::BrokerSettings;
use crate::config::security::SecurityConfig;
use crate::env::Env;
use crate::net::tls::self_signed;
use crate::store::private_file;

/// Returns the `Env` for the broker's outgoing connections, the protection of its ports, and the authentication of its
/// slaves.
pub(super) async fn open(env: &Env, settings: &BrokerSettings) -> Result<(Env, Protection, SlaveAuthentication)> {
    let BrokerSettings { config, security, access, .. } = settings;
    let folder = Path::new(&config.store_path_root_dir);
    let names = settings.host_names();
    let opened = Security::open(env, security, Site { folder, names, member_cas: &access.ha_trust_cert_path }).await?;
    let control = AccessControl::open(&opened, access, &config.broker_cluster_name, folder)?;
    let authentication = SlaveAuthentication::new(&opened, &control, access).map_err(|reason| anyhow!(reason))?;
    let entrance = Some(Arc::clone(&opened.entrance));
    Ok((opened.env, Protection { access: control, entrance }, authentication))
}

/// Completes the settings of a broker whose NameServer runs in the same process, and returns those of the NameServer.
/// The servers share one certificate. With access control they share inner credentials, so that the NameServer's port
/// is protected too.
pub(crate) async fn share_with_nameserver(
    env: &Env,
    settings: &mut BrokerSettings,
    data: &Path,
) -> Result<SecurityConfig> {
    settings.access.check().map_err(|reason| anyhow!("settings: {reason}"))?;
    let mut security = SecurityConfig { config_file: String::new(), ..with_tls_file(env, &settings.security)? };
    security.client_tls |= security.mode() == "enforcing";
    if security.client_tls && security.server_cert_path.is_empty() {
        let names = settings.host_names();
        ensure_self_signed(env.clone(), data.to_owned(), names).await.map_err(|reason| anyhow!(reason))?;
        let files = self_signed::files_in(data);
        security.server_cert_path = files.certificate.display().to_string();
        security.server_key_path = files.key.display().to_string();
    }
    if settings.access.is_on() && !security.has_inner_credentials() {
        let file = data.join("secrets/inner.json");
        if !env.disk.exists(&file) {
            private_file::save(&*env.disk, &file, new_inner_credentials(env).as_bytes()).await?;
        }
        security.inner_credentials_file = file.display().to_string();
    }
    settings.security = security.clone();
    Ok(security)
}

/// The content of an `innerCredentialsFile`.
pub(crate) fn new_inner_credentials(env: &Env) -> String {
    format!("{}\n", serde_json::json!({ "accessKey": "metaq-inner", "secretKey": new_secret(env) }))
}

/// 32 random letters and digits, which no shell or settings file treats specially.
pub(crate) fn new_secret(env: &Env) -> String {
    let mut bytes = [0; 24];
    env.rng.fill_secret(&mut bytes);
    BASE64_URL_SAFE_NO_PAD.encode(bytes).replace(['-', '_'], "x")
}
