//! Obtains S3 credentials, only from the source that the settings name.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use aws_credential_types::Credentials;
use bytes::Bytes;
use http::{HeaderValue, Method, Request, Uri};
use jiff::Timestamp;
use parking_lot::{Mutex, MutexGuard};
use serde::Deserialize;

use super::endpoint::{Endpoint, Way};
use super::{encoded, errors, key_file, text_of};
use crate::env::real::process;
use crate::env::{BucketError, Env, Millis, Published, offload};
use crate::net::reload::{Files, follow_files};

const RESPONSE_BYTES_MAX: usize = 64 << 10;
/// The timeout for obtaining credentials. It is shorter than that of a bucket request, and longer than that of a
/// command.
const ISSUE_LIMIT: Duration = Duration::from_secs(8);
const COMMAND_LIMIT: Duration = Duration::from_secs(7);
/// A key is renewed after half of its lifetime, and after an hour at most.
const RENEW_MS_MAX: u64 = 3_600_000;
/// The retry interval while a renewal fails and the old key is still valid, and while the bucket refuses the key.
const RETRY_MS: i64 = 10_000;

pub(crate) enum Source {
    /// Requests are not signed.
    None,
    File(PathBuf),
    /// STS's AssumeRoleWithWebIdentity.
    WebIdentity {
        url: String,
        role: String,
        token_file: PathBuf,
    },
    /// The endpoint of ECS and of EKS Pod Identity.
    Container {
        url: String,
        token_file: Option<PathBuf>,
    },
    /// A program and its arguments. It prints what AWS's `credential_process` does.
    Process(String),
}

pub(super) enum Login {
    None,
    File(Published<Arc<Credentials>>),
    Temporary(Box<Temporary>),
}

pub(super) enum Issuer {
    WebIdentity { server: Server, role: String, token_file: PathBuf },
    Container { server: Server, token_file: Option<PathBuf> },
    Process(String),
}

pub(super) struct Server {
    endpoint: Endpoint,
    path: String,
}

pub(super) struct Temporary {
    issuer: Issuer,
    turn: futures::lock::Mutex<()>,
    issued: Mutex<Option<Issued>>,
}

/// Temporary credentials. All times are on the monotonic clock.
struct Issued {
    credentials: Credentials,
    /// When the source was last asked.
    asked_at: Millis,
    renew_at: Millis,
    expires_at: Millis,
}

/// Temporary credentials as a source returns them. The aliases are the field names at Alibaba and Tencent.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Key {
    #[serde(alias = "TmpSecretId")]
    access_key_id: String,
    #[serde(alias = "AccessKeySecret", alias = "TmpSecretKey")]
    secret_access_key: String,
    #[serde(alias = "Token")]
    session_token: Option<String>,
    /// Alibaba's name of the session token. It is no alias, because a source may send both.
    security_token: Option<String>,
    expiration: Option<String>,
}

impl Login {
    /// Sets up the source of credentials, without any request. The error names the setting that is wrong.
    pub(super) fn open(env: &Env, source: Source, transport: &Way) -> Result<Login, String> {
        let issuer = match source {
            Source::None => return Ok(Login::None),
            Source::File(path) => {
                let load = move |files: &mut Files<'_>| files.read(&path, key_file::parse);
                let followed = follow_files(env, "the bucket's credentials", Arc::default(), load);
                return followed.map(Login::File).map_err(|why| format!("tieredStoreCredentialsFile: {why}"));
            }
            Source::WebIdentity { url, role, token_file } => {
                Issuer::WebIdentity { server: Server::open(env, &url, transport.clone())?, role, token_file }
            }
            Source::Container { url, token_file } => Issuer::Container {
                server: Server::open(env, &url, Way { proxy: None, ..transport.clone() })?,
                token_file,
            },
            Source::Process(command) => Issuer::Process(command),
        };
        Ok(Login::Temporary(Box::new(Temporary { issuer, turn: Default::default(), issued: Mutex::default() })))
    }

    pub(super) async fn credentials(&self, env: &Env) -> Result<Option<Credentials>, BucketError> {
        match self {
            Login::None => Ok(None),
            Login::File(file) => Ok(Some(Credentials::clone(&file.get()))),
            Login::Temporary(temporary) => temporary.credentials(env).await.map(Some),
        }
    }

    /// Schedules an early renewal, after the bucket has refused the key. Returns `false` if the key is not temporary.
    pub(super) fn renew_early(&self) -> bool {
        let Login::Temporary(temporary) = self else { return false };
        if let Some(issued) = temporary.issued().as_mut() {
            issued.on_refused();
        }
        true
    }
}

impl Temporary {
    /// Returns the current key, renewed if that is due. While one caller renews a valid key, the others use the old
    /// one.
    async fn credentials(&self, env: &Env) -> Result<Credentials, BucketError> {
        let key_before = |end: fn(&Issued) -> Millis| {
            let issued = self.issued();
            issued.as_ref().filter(|it| env.clock.monotonic_ms() < end(it)).map(|it| it.credentials.clone())
        };
        let _turn = match (self.turn.try_lock(), key_before(|it| it.expires_at)) {
            (Some(turn), _) => turn,
            (None, Some(old)) => return Ok(old),
            (None, None) => self.turn.lock().await,
        };
        if let Some(key) = key_before(|it| it.renew_at) {
            return Ok(key);
        }
        let key = env.clock.timeout(ISSUE_LIMIT, self.issuer.issue(env)).await;
        let key = key.unwrap_or_else(|| Err(format!("no response within {} s", ISSUE_LIMIT.as_secs())));
        let now = env.clock.monotonic_ms();
        let mut issued = self.issued();
        match (key, issued.as_mut().filter(|it| now < it.expires_at)) {
            (Ok(key), _) => Ok(issued.insert(Issued::of(key, env)).credentials.clone()),
            (Err(why), Some(old)) => {
                tracing::warn!(why, "cannot renew the bucket's access key; the old one is still valid");
                old.asked_at = now;
                old.renew_at = now.plus(RETRY_MS).min(old.expires_at);
                Ok(old.credentials.clone())
            }
            (Err(why), None) => Err(BucketError::Unavailable(format!("cannot get an access key: {why}"))),
        }
    }

    fn issued(&self) -> MutexGuard<'_, Option<Issued>> {
        self.issued.lock()
    }
}

impl Key {
    fn credentials(self) -> Credentials {
        let token = [self.session_token, self.security_token].into_iter().flatten().find(|token| !token.is_empty());
        Credentials::new(self.access_key_id, self.secret_access_key, token, None, "role")
    }
}

impl Issued {
    fn of(key: Key, env: &Env) -> Issued {
        let expiration = key.expiration.as_deref().and_then(parse_time);
        if key.expiration.is_some() && expiration.is_none() {
            tracing::warn!("the Expiration of the bucket's access key is no ISO 8601 time; renewing the key hourly");
        }
        let lifetime_ms =
            expiration.map_or(2 * RENEW_MS_MAX, |at| Millis(at.as_second() * 1_000).since(env.clock.now()));
        let now = env.clock.monotonic_ms();
        Issued {
            credentials: key.credentials(),
            asked_at: now,
            renew_at: now.plus((lifetime_ms / 2).clamp(1_000, RENEW_MS_MAX) as i64),
            expires_at: now.plus(lifetime_ms as i64),
        }
    }

    /// Brings the renewal forward. However many requests are refused, the source gets at most one request in
    /// [`RETRY_MS`].
    fn on_refused(&mut self) {
        self.renew_at = self.renew_at.min(self.asked_at.plus(RETRY_MS));
    }
}

/// RFC 3339, or the same with an offset such as `+0800` or `+08`. A time without an offset is in UTC.
fn parse_time(text: &str) -> Option<Timestamp> {
    let text = text.trim();
    text.parse().or_else(|_| format!("{text}Z").parse()).ok()
}

impl Issuer {
    /// Obtains new credentials. The error quotes only the status and code of a response.
    async fn issue(&self, env: &Env) -> Result<Key, String> {
        let from_json = |bytes: &[u8]| serde_json::from_slice(bytes).ok();
        let key = match self {
            Issuer::WebIdentity { server, role, token_file } => {
                let form = format!(
                    "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName=metaq&RoleArn={}&WebIdentityToken={}",
                    encoded(role),
                    encoded(&token_in(env, token_file).await?)
                );
                let head =
                    Request::builder().method(Method::POST).header("content-type", "application/x-www-form-urlencoded");
                from_xml(&server.ask(head, form.into()).await?)
            }
            Issuer::Container { server, token_file } => {
                let mut head = Request::builder();
                if let Some(file) = token_file {
                    let token = HeaderValue::try_from(token_in(env, file).await?);
                    head = head.header("authorization", token.map_err(|_| "tieredStoreTokenFile has no token")?);
                }
                from_json(&server.ask(head, Bytes::new()).await?)
            }
            Issuer::Process(command) => {
                let printed = process::output_of(command.clone(), COMMAND_LIMIT).await;
                from_json(&printed.map_err(|error| format!("tieredStoreCredentialsCommand: {error}"))?)
            }
        };
        key.ok_or_else(|| "the credential provider's response has no AccessKeyId and SecretAccessKey".to_owned())
    }
}

impl Server {
    fn open(env: &Env, url: &str, transport: Way) -> Result<Server, String> {
        let is_http = |uri: &Uri| matches!(uri.scheme_str(), Some("http" | "https")) && !url.contains('@');
        let uri = url
            .parse()
            .ok()
            .filter(is_http)
            .ok_or("tieredStoreCredentialsUrl: https://HOST/PATH or http://… is expected")?;
        let authority = uri.authority().map(ToString::to_string).unwrap_or_default();
        let endpoint = Endpoint::open(env, uri.scheme_str() == Some("https"), authority, transport)?;
        Ok(Server { endpoint, path: uri.path_and_query().map_or("/", |path| path.as_str()).to_owned() })
    }

    async fn ask(&self, head: http::request::Builder, body: Bytes) -> Result<Bytes, String> {
        let request = self.endpoint.request(head.uri(&self.path), body).map_err(|error| error.to_string())?;
        let response = self.endpoint.send(request, RESPONSE_BYTES_MAX).await.map_err(|error| error.to_string())?;
        if response.status().is_success() {
            return Ok(response.into_body());
        }
        let code = errors::word_of(response.body(), "Code").unwrap_or_default();
        Err(format!("{} responded with {} {code}", self.endpoint.authority, response.status().as_u16()))
    }
}

/// Reads a token file. It is read for each request, because the platform rotates the token.
async fn token_in(env: &Env, file: &Path) -> Result<String, String> {
    let disk = Arc::clone(&env.disk);
    let path = file.to_owned();
    let read = offload(&*env.disk, async move { disk.read_to_end(&path, RESPONSE_BYTES_MAX) }).await;
    let bytes = read.map_err(|error| format!("cannot read {}: {error}", file.display()))?;
    Ok(String::from_utf8_lossy(&bytes).trim().to_owned())
}

fn from_xml(bytes: &[u8]) -> Option<Key> {
    let document = roxmltree::Document::parse(std::str::from_utf8(bytes).ok()?).ok()?;
    let credentials = document.descendants().find(|node| node.tag_name().name() == "Credentials")?;
    let part = |name| text_of(credentials, name).map(|text| text.trim().to_owned());
    Some(Key {
        access_key_id: part("AccessKeyId")?,
        secret_access_key: part("SecretAccessKey")?,
        session_token: part("SessionToken"),
        security_token: None,
        expiration: part("Expiration"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_key_is_renewed_at_a_bounded_rate() {
        let mut issued = Issued {
            credentials: Credentials::new("key", "secret", None, None, "role"),
            asked_at: Millis(500),
            renew_at: Millis(3_600_000),
            expires_at: Millis(7_200_000),
        };
        issued.on_refused();
        issued.on_refused();
        assert_eq!(issued.renew_at, Millis(500 + RETRY_MS));
    }

    #[test]
    fn an_expiration_is_read_in_the_forms_of_iso_8601() {
        for clock in ["00:00:00Z", "00:00:00", "00:00:00.000+0000", "08:00:00+0800", "08:00:00+08", "08:00:00+08:00"] {
            let read = parse_time(&format!("2020-01-01T{clock}"));
            assert_eq!(read.map(|time| time.as_second()), Some(1_577_836_800), "{clock}");
        }
        assert_eq!(parse_time("tomorrow"), None);
    }

    fn credentials_in(json: &str) -> Credentials {
        serde_json::from_str::<Key>(json).unwrap().credentials()
    }

    #[test]
    fn the_keys_of_alibaba_and_tencent_are_read() {
        for json in [
            r#"{"AccessKeyId":"k","AccessKeySecret":"s","SecurityToken":"t","Code":"Success"}"#,
            r#"{"TmpSecretId":"k","TmpSecretKey":"s","Token":"t","ExpiredTime":1}"#,
        ] {
            let key = credentials_in(json);
            assert_eq!((key.access_key_id(), key.secret_access_key(), key.session_token()), ("k", "s", Some("t")));
        }
    }

    #[test]
    fn an_empty_session_token_is_none() {
        let key = credentials_in(r#"{"AccessKeyId":"k","SecretAccessKey":"s","SessionToken":""}"#);
        assert_eq!(key.session_token(), None);
    }
}
