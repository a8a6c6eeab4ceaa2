//! Settings of TLS and access control. No request can change them. docs/security.md is the guide.

use std::fmt;
use std::sync::{Arc, LazyLock};

use serde::{Deserialize, Serialize};

use super::apache::Server;
use super::keys::{self, SetError};
use super::values;
use crate::env::Credentials;
use crate::proto::addresses::Addresses;
use crate::proto::body::access::UserInfo;
use crate::proto::body::from_slice;

settings! {
    /// How a broker or a NameServer secures its connections.
    #[non_exhaustive]
    SecurityConfig;

    /// Which connections the ports accept: `disabled` plain text, `permissive` both, `enforcing` TLS. Also `tlsMode`.
    /// If client certificates are required, the default is `enforcing`.
    #[serde(rename = "tls.server.mode")]
    server_mode: String = "permissive".to_owned();
    /// PEM file with the server's certificate, then its chain. Without one, the server creates a self-signed certificate.
    #[serde(rename = "tls.server.certPath")]
    server_cert_path: String = String::new();
    /// PEM file with the certificate's unencrypted key: PKCS#8, PKCS#1 or SEC1.
    #[serde(rename = "tls.server.keyPath")]
    server_key_path: String = String::new();
    /// Whether TLS clients present a certificate: `none`, `optional` or `require`. It is always verified.
    #[serde(rename = "tls.server.need.client.auth")]
    server_client_auth: String = "none".to_owned();
    /// PEM file with the CAs of client certificates.
    #[serde(rename = "tls.server.trustCertPath")]
    server_trust_path: String = String::new();
    /// Use TLS for the connections that this server opens. Also `useTLS`.
    #[serde(rename = "tls.enable")]
    client_tls: bool = false;
    /// Verify the certificates of other servers. Apache's default is `false`.
    #[serde(rename = "tls.client.authServer")]
    client_verifies: bool = true;
    /// PEM file with the CAs or certificates of other servers. Without one, the system's CAs are trusted.
    #[serde(rename = "tls.client.trustCertPath")]
    client_trust_path: String = String::new();
    /// PEM file with this server's client certificate.
    #[serde(rename = "tls.client.certPath")]
    client_cert_path: String = String::new();
    /// PEM file with the client's key.
    #[serde(rename = "tls.client.keyPath")]
    client_key_path: String = String::new();
    /// Without `tls.client.trustCertPath`, do not verify other servers. Apache's default is `true`.
    #[serde(rename = "tls.test.mode.enable")]
    test_mode: bool = false;
    /// The versions that the ports offer, separated by `,`. Empty: `TLSv1.2,TLSv1.3`.
    #[serde(rename = "tls.protocols")]
    protocols: String = String::new();
    /// The cipher suites that the ports offer, by IANA name, separated by `,`. Empty: all that metaq has.
    #[serde(rename = "tls.ciphers")]
    ciphers: String = String::new();
    /// A properties file whose `tls.*` keys override the others. The command line defaults to
    /// `/etc/rocketmq/tls.properties` if that exists.
    #[serde(rename = "tls.config.file")]
    config_file: String = String::new();
    /// Addresses or networks of load balancers whose PROXY protocol header is trusted, separated by `,`. With a
    /// `serviceAddress`, rights can name addresses only if this is set; `none` says that the balancer keeps clients'
    /// addresses. metaq only.
    proxy_protocol_addresses: String = String::new();
    /// The credentials that the servers of a cluster share: `{"accessKey":"NAME","secretKey":"SECRET"}`. Of an array of
    /// such objects, all are accepted and the first one signs.
    inner_client_authentication_credentials: SecretText = SecretText::default();
    /// A file with the same JSON, which is reloaded when it changes. metaq only.
    inner_credentials_file: String = String::new();
    /// `false`: sign with the inner credentials, and serve others as if there were none. For turning security on in a running
    /// cluster. metaq only.
    inner_credentials_enforced: bool = true;
}

settings! {
    /// A broker's settings for authentication and authorization.
    #[non_exhaustive]
    AccessConfig;

    /// Serve only requests that a known user has signed. A server without users listens beyond loopback only if `false` is
    /// written. A NameServer takes that value too.
    authentication_enabled: bool = false;
    /// Check each request against the user's policy. Needs `authenticationEnabled`, and is on with it unless `false` is
    /// written.
    authorization_enabled: bool = false;
    /// A super user to create: `{"username":"NAME","password":"SECRET"}`. It is created once, and again only if the broker
    /// has no enabled super user.
    init_authentication_user: SecretText = SecretText::default();
    /// Request codes that need no signature, separated by `,`. With authorization, list them in `authorizationWhitelist` too.
    authentication_whitelist: String = String::new();
    /// Request codes that need no right, separated by `,`.
    authorization_whitelist: String = String::new();
    /// Take users and rights from `plain_acl.yml`, as RocketMQ 4 does (ACL 1.0).
    acl_enable: bool = false;
    /// The path of `plain_acl.yml`. The command line defaults to `conf/plain_acl.yml` in `rocketmqHome` or ROCKETMQ_HOME,
    /// else to the folder of the settings file. metaq only.
    acl_file: String = String::new();
    /// At each start, create the missing users from `plain_acl.yml`.
    migrate_auth_from_v1_enabled: bool = false;
    /// Return a user's secret to a client with the inner credentials, such as Apache's proxy. metaq only.
    secrets_for_inner_clients: bool = false;
    /// Addresses or networks of slaves that may replicate without TLS or any proof, as Apache's must, separated by `,`.
    /// metaq only.
    ha_allowed_addresses: String = String::new();
    /// PEM file with the CAs whose client certificates may replicate. metaq only.
    ha_trust_cert_path: String = String::new();
    /// Replicate in plain text despite `tls.enable`, as a slave of an Apache master must. metaq only.
    ha_plain_text: bool = false;
}

/// A setting that holds a secret. `Debug` does not show it.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SecretText(String);

impl From<String> for SecretText {
    fn from(text: String) -> SecretText {
        SecretText(text)
    }
}

impl fmt::Debug for SecretText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(HIDDEN)
    }
}

/// Apache's default for `tls.config.file`.
pub(crate) const APACHE_TLS_FILE: &str = "/etc/rocketmq/tls.properties";

/// Apache's aliases of `tls.server.mode` and `tls.enable`.
pub(crate) const ALIASES: [&str; 2] = ["tlsMode", "useTLS"];

/// What is shown instead of a secret.
pub(super) const HIDDEN: &str = "(hidden)";

const INNER_CREDENTIALS: &str = "innerClientAuthenticationCredentials";
const INITIAL_USER: &str = "initAuthenticationUser";
/// The maximum number of inner credentials that are accepted at the same time.
const INNER_CREDENTIALS_MAX: usize = 8;

/// Parses `proxyProtocolAddresses`.
pub(crate) fn proxies(value: &str) -> Result<Addresses, String> {
    if value == "none" { Ok(Addresses::default()) } else { value.parse() }
}

impl SecurityConfig {
    /// Sets one key from text.
    ///
    /// # Errors If this struct has no such key, or the value is invalid.
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), SetError> {
        if let Some(changed) = keys::changed(self, Server::NameServer, key, value)? {
            *self = changed;
        }
        Ok(())
    }

    /// Whether this struct has the setting `key`.
    pub(crate) fn has(key: &str) -> bool {
        let (key, _) = canonical(key, "");
        DEFAULTS[0].iter().any(|(known, _)| known == key)
    }

    /// Applies a `tls.properties` file, which may have only `tls.*` keys.
    pub(crate) fn apply_tls_file(&mut self, text: &str) -> Result<(), SetError> {
        for (key, value) in keys::pairs(Server::NameServer, text)? {
            if !key.starts_with("tls.") {
                return Err(SetError::UnknownKey { key: keys::shown(&key), nearest: None });
            }
            self.set(&key, &value)?;
        }
        Ok(())
    }

    /// Checks the keys that depend on each other. The error is the reason.
    pub(crate) fn check(&self) -> Result<(), String> {
        let asks_for_certificates = self.client_auth() != "none";
        let reason = if self.server_cert_path.is_empty() != self.server_key_path.is_empty() {
            "set both tls.server.certPath and tls.server.keyPath, or neither"
        } else if self.client_cert_path.is_empty() != self.client_key_path.is_empty() {
            "set both tls.client.certPath and tls.client.keyPath, or neither"
        } else if asks_for_certificates && self.server_trust_path.is_empty() {
            "tls.server.need.client.auth needs tls.server.trustCertPath: client certificates are always verified"
        } else if asks_for_certificates && self.mode() == "disabled" {
            "tls.server.need.client.auth needs TLS, but tls.server.mode is disabled"
        } else if !self.inner_credentials_file.is_empty() && !self.inner_client_authentication_credentials.0.is_empty()
        {
            "set innerClientAuthenticationCredentials or innerCredentialsFile, not both"
        } else {
            return check_values(self);
        };
        Err(reason.to_owned())
    }

    /// `tls.server.mode`, in lower case.
    pub(crate) fn mode(&self) -> &str {
        canonical("tls.server.mode", &self.server_mode).1
    }

    /// `tls.server.need.client.auth`, in lower case.
    pub(crate) fn client_auth(&self) -> &str {
        canonical("tls.server.need.client.auth", &self.server_client_auth).1
    }

    /// Whether this server has inner credentials, and requires them of other servers.
    pub(crate) fn has_inner_credentials(&self) -> bool {
        self.signs() && self.inner_credentials_enforced
    }

    /// Whether either key for inner credentials is set.
    pub(crate) fn signs(&self) -> bool {
        !self.inner_credentials_file.is_empty() || !self.inner_client_authentication_credentials.0.is_empty()
    }

    /// The inner credentials in `innerClientAuthenticationCredentials`, not those in `innerCredentialsFile`.
    pub(crate) fn inner_credentials(&self) -> Vec<Arc<Credentials>> {
        inner_credentials(self.inner_client_authentication_credentials.0.as_bytes()).unwrap_or_default()
    }

    /// All keys with their values, one `key=value` per line. Secrets are hidden.
    pub fn to_properties(&self) -> String {
        keys::to_properties(self)
    }
}

impl AccessConfig {
    /// Whether requests need a signature.
    pub(crate) fn is_on(&self) -> bool {
        self.authentication_enabled || self.acl_enable
    }

    /// Checks the keys that depend on each other. The error is the reason.
    pub(crate) fn check(&self) -> Result<(), String> {
        let reason = if self.acl_enable && (self.authentication_enabled || self.authorization_enabled) {
            "aclEnable excludes authenticationEnabled and authorizationEnabled; migrateAuthFromV1Enabled imports its accounts"
        } else if self.authorization_enabled && !self.authentication_enabled {
            "authorizationEnabled needs authenticationEnabled: without it a client could claim to be any user"
        } else if (self.acl_enable || self.migrate_auth_from_v1_enabled) && self.acl_file.is_empty() {
            "set aclFile to the path of plain_acl.yml"
        } else {
            return check_values(self);
        };
        Err(reason.to_owned())
    }

    /// The user that `initAuthenticationUser` names.
    pub(crate) fn initial_user(&self) -> Option<Credentials> {
        initial_user(&self.init_authentication_user.0).ok()
    }
}

pub(super) static DEFAULTS: LazyLock<[Vec<(String, String)>; 2]> =
    LazyLock::new(|| [keys::list(&SecurityConfig::default()), keys::list(&AccessConfig::default())]);

/// The default of a key of [`SecurityConfig`] or [`AccessConfig`]; `None` for all other keys.
pub(super) fn default_of(key: &str) -> Option<&'static str> {
    let (key, _) = canonical(key, "");
    DEFAULTS.iter().flatten().find(|(known, _)| known == key).map(|(_, value)| value.as_str())
}

/// Whether the value of this key must not be shown.
pub(crate) fn is_secret(key: &str) -> bool {
    [INNER_CREDENTIALS, INITIAL_USER].contains(&key) || key.ends_with("keyPassword")
}

/// Normalizes a key and value. Apache has aliases for some keys, ignores the case of keywords, and reads an empty
/// switch as off.
pub(super) fn canonical<'a>(key: &'a str, value: &'a str) -> (&'a str, &'a str) {
    let key = match key {
        "tlsMode" => "tls.server.mode",
        "useTLS" => "tls.enable",
        key => key,
    };
    let word = keywords_of(key).iter().find(|word| word.eq_ignore_ascii_case(value.trim()));
    let value = match (key, value.trim()) {
        ("tls.server.need.client.auth", "") => "none",
        ("tls.enable" | "tls.client.authServer" | "tls.test.mode.enable", "") => "false",
        ("aclEnable" | "authenticationEnabled" | "authorizationEnabled" | "migrateAuthFromV1Enabled", "") => "false",
        _ => word.copied().unwrap_or(value),
    };
    (key, value)
}

fn keywords_of(key: &str) -> &'static [&'static str] {
    match key {
        "tls.server.mode" => &["disabled", "permissive", "enforcing"],
        "tls.server.need.client.auth" => &["none", "optional", "require"],
        _ => &[],
    }
}

/// Checks one value. The error is the reason, and holds no secret.
pub(super) fn check_value(key: &str, value: &str) -> Result<(), String> {
    let words = keywords_of(key);
    match key {
        _ if !words.is_empty() && !words.contains(&value) => Err(format!("one of {} is expected", words.join(", "))),
        _ if value.is_empty() => Ok(()),
        "proxyProtocolAddresses" => proxies(value).map(drop),
        "haAllowedAddresses" => value.parse::<Addresses>().map(drop),
        "authenticationWhitelist" | "authorizationWhitelist" => request_codes(value).map(drop),
        INNER_CREDENTIALS => inner_credentials(value.as_bytes()).map(drop),
        INITIAL_USER => initial_user(value).map(drop),
        _ => Ok(()),
    }
}

/// Validates each value of a struct that a program has built field by field. The error names the key.
fn check_values(settings: &impl Serialize) -> Result<(), String> {
    for (key, value) in keys::list(settings) {
        values::check(&key, &value).map_err(|reason| format!("{key}: {reason}"))?;
    }
    Ok(())
}

/// Parses the request codes of a whitelist.
pub(crate) fn request_codes(list: &str) -> Result<Vec<i32>, String> {
    let codes = values::addresses(list).map(str::parse).collect::<Result<_, _>>();
    codes.map_err(|_| "request codes are expected, such as `10,310`".to_owned())
}

/// Parses inner credentials: one JSON object with `accessKey` and `secretKey`, or an array of them.
pub(crate) fn inner_credentials(json: &[u8]) -> Result<Vec<Arc<Credentials>>, String> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Pair {
        access_key: String,
        secret_key: String,
    }
    let pairs = from_slice::<Vec<Pair>>(json).or_else(|_| from_slice(json).map(|one| vec![one])).unwrap_or_default();
    let is_empty = |pair: &Pair| pair.access_key.is_empty() || pair.secret_key.is_empty();
    if !(1..=INNER_CREDENTIALS_MAX).contains(&pairs.len()) || pairs.iter().any(is_empty) {
        return Err(format!(
            r#"{{"accessKey":"NAME","secretKey":"SECRET"}} is expected, or an array of up to {INNER_CREDENTIALS_MAX} of them"#
        ));
    }
    Ok(pairs.into_iter().map(|pair| Arc::new(Credentials::new(pair.access_key, pair.secret_key))).collect())
}

fn initial_user(json: &str) -> Result<Credentials, String> {
    match from_slice(json.as_bytes()) {
        Ok(UserInfo { username: Some(name), password: Some(secret), .. }) if !name.is_empty() && !secret.is_empty() => {
            Ok(Credentials::new(name, secret))
        }
        _ => Err(r#"{"username":"NAME","password":"SECRET"} is expected"#.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::broker::{BrokerSettings, UpdateError};
    use crate::config::nameserver::NameServerSettings;

    #[test]
    fn secrets_are_not_shown() {
        let mut settings = BrokerSettings::default();
        settings.set(INITIAL_USER, r#"{"username":"admin","password":"hunter2"}"#).unwrap();
        settings.set(INNER_CREDENTIALS, r#"{"accessKey":"inner","secretKey":"hunter2"}"#).unwrap();
        let errors = [INITIAL_USER, INNER_CREDENTIALS].map(|key| settings.set(key, r#"{"hunter2"}"#).unwrap_err());
        let shown =
            format!("{settings:?} {} {errors:?} {:?}", settings.to_properties(), settings.access.initial_user());
        assert!(!shown.contains("hunter2"), "{shown}");
        assert_eq!(settings.security.inner_credentials()[0].secret.reveal(), "hunter2");
    }

    #[test]
    fn apaches_spellings_are_read() {
        let mut settings = BrokerSettings::default();
        assert_eq!(settings.apply("tlsMode=ENFORCING\nuseTLS=true\naclEnable=\n"), Ok(vec![]));
        assert_eq!((settings.security.server_mode.as_str(), settings.security.client_tls), ("enforcing", true));
        assert!(settings.set("tls.server.mode", "strict").is_err());
    }

    #[test]
    fn no_request_turns_protection_off() {
        let mut settings = BrokerSettings::default();
        settings.set("authenticationEnabled", "true").unwrap();
        for text in ["authenticationEnabled=false", "authenticationWhitelist=10", "tlsMode=disabled"] {
            assert_eq!(settings.update(text), Err(UpdateError::Protected), "{text}");
        }
        assert!(NameServerSettings::default().changed_by("tls.server.mode=disabled").is_err());
    }

    #[test]
    fn settings_that_cannot_hold_a_protection_refuse_it() {
        assert!(NameServerSettings::default().apply("aclEnable=true").is_err());
        assert!(NameServerSettings::default().apply("tls.server.mode=enforcing").is_err());
        assert_eq!(NameServerSettings::default().apply("aclEnable=false\ntls.client.authServer=false"), Ok(vec![]));
    }
}
