//! Authenticates HTTP requests. The port has no user table: it signs with the visitor's secret, and the brokers verify
//! that.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use hyper::http::uri::Authority;
use hyper::{HeaderMap, StatusCode};
use parking_lot::Mutex;

use super::Site;
use super::guard::header;
use super::reply::Problem;
use crate::access::SMALL_BODY_BYTES;
use crate::client::{Client, ClientOptions, Credentials, Error, Scope};
use crate::config::security::AccessConfig;
use crate::env::LogLimit;
use crate::proto::error_texts;
use crate::proto::remoting::{Reason, request, response};
use crate::server::new_secret;

const COOKIE: &str = "metaq_session";
const SESSION_LIFETIME: Duration = Duration::from_secs(12 * 3600);
/// How long the brokers' verdict is cached: that credentials are valid, or that none are needed.
const VERDICT_LIFETIME: Duration = Duration::from_secs(30);
/// How often refused logins from one address are logged.
const LOG_EVERY: Duration = Duration::from_secs(1);
const SESSIONS_MAX: usize = 1024;
const CREDENTIALS_BYTES_MAX: usize = 4096;

/// What this process knows about the cluster's access control.
pub(crate) enum Protection {
    Off,
    /// `has_exceptions`: a broker may serve an address or a request without checking the secret.
    On {
        has_exceptions: bool,
    },
    /// This process has no broker, so it asks one whether a login is required.
    Unknown {
        /// Set if they differ from the process's own TLS settings.
        options: Option<Box<ClientOptions>>,
        /// Whether the port may serve a cluster without users to other machines.
        may_be_open: bool,
    },
}

impl Protection {
    pub(super) fn of(access: &AccessConfig) -> Protection {
        if access.is_on() {
            Protection::On { has_exceptions: access.acl_enable || !access.authentication_whitelist.is_empty() }
        } else {
            Protection::Off
        }
    }

    /// Whether every request is known to need a secret.
    pub(super) fn is_strict(&self) -> bool {
        matches!(self, Protection::On { has_exceptions: false })
    }

    pub(super) fn client(&self) -> Option<ClientOptions> {
        match self {
            Protection::Unknown { options, .. } => options.as_deref().cloned(),
            Protection::Off | Protection::On { .. } => None,
        }
    }
}

pub(super) struct Logins {
    protection: Protection,
    /// Whether brokers refused an anonymous request, and when.
    needs_login: Mutex<Option<(bool, Duration)>>,
    /// The sessions, keyed by cookie, or by `Authorization` header and address.
    sessions: Mutex<BTreeMap<String, Session>>,
    refusals: Mutex<LogLimit<IpAddr>>,
}

#[derive(Clone)]
struct Session {
    credentials: Credentials,
    begun: Duration,
    verified: Duration,
}

impl Logins {
    pub(super) fn new(protection: Protection) -> Logins {
        let refusals = Mutex::new(LogLimit::new(LOG_EVERY));
        Logins { protection, refusals, needs_login: Mutex::default(), sessions: Mutex::default() }
    }

    fn save(&self, key: String, session: Session) {
        let mut sessions = self.sessions.lock();
        sessions.insert(key, session);
        if sessions.len() > SESSIONS_MAX {
            let idlest = sessions.iter().min_by_key(|(_, session)| session.verified).map(|(key, _)| key.clone());
            sessions.retain(|key, _| Some(key) != idlest.as_ref());
        }
    }
}

/// Whether the cluster has access control. While no broker responds, the last verdict holds.
pub(super) async fn is_required(site: &Site) -> bool {
    let now = site.env.clock.monotonic();
    let known = *site.logins.needs_login.lock();
    match (&site.logins.protection, known) {
        (Protection::Off, _) => false,
        (Protection::On { .. }, _) => true,
        (Protection::Unknown { .. }, Some((verdict, at))) if now < at + VERDICT_LIFETIME => verdict,
        (Protection::Unknown { .. }, _) => match serves_anybody(site).await {
            Ok(accepted) => site.logins.needs_login.lock().insert((!accepted, now)).0,
            Err(_) => known.is_some_and(|(verdict, _)| verdict),
        },
    }
}

/// Asks whether the brokers serve a request without credentials.
pub(super) async fn serves_anybody(site: &Site) -> anyhow::Result<bool> {
    is_accepted(site, ClientOptions { credentials: None, ..site.client.clone() }).await
}

/// Refuses to serve a cluster without users to other machines, unless the port was told to. A broker has decided that at
/// its start.
pub(super) async fn refuse_open_cluster(site: &Site) -> Result<(), Problem> {
    if matches!(site.logins.protection, Protection::Unknown { may_be_open: false, .. }) && !is_required(site).await {
        return Err(Problem::forbidden("no broker has asked for a login, so only this machine is served")
            .hint("on a trusted network, start this server with METAQ_SET_authenticationEnabled=false"));
    }
    Ok(())
}

/// The verified credentials of a request: from HTTP Basic authentication, or from its session.
pub(super) async fn identify(
    site: &Site,
    visitor: SocketAddr,
    headers: &HeaderMap,
) -> Result<Option<Credentials>, Problem> {
    let basic = header(headers, "authorization").filter(|value| value.starts_with("Basic "));
    let basic_here = basic.map(|basic| format!("{basic};{}", visitor.ip()));
    let Some(key) = basic_here.as_deref().or(token(headers)) else { return Ok(None) };
    let now = site.env.clock.monotonic();
    let known = site.logins.sessions.lock().get(key).cloned();
    let (credentials, begun) = match (known.filter(|session| now < session.begun + SESSION_LIFETIME), basic) {
        (Some(session), _) if now < session.verified + VERDICT_LIFETIME => return Ok(Some(session.credentials)),
        (Some(session), _) => {
            verify(site, visitor, &session.credentials).await?;
            (session.credentials, session.begun)
        }
        (None, Some(basic)) => (log_in(site, visitor, decode(basic).ok_or_else(wrong_credentials)?).await?, now),
        (None, None) => return Ok(None),
    };
    site.logins.save(key.to_owned(), Session { credentials: credentials.clone(), begun, verified: now });
    Ok(Some(credentials))
}

/// Verifies the credentials and starts a session. Returns its token.
pub(super) async fn begin(site: &Site, visitor: SocketAddr, credentials: Credentials) -> Result<String, Problem> {
    let credentials = log_in(site, visitor, credentials).await?;
    let token = new_secret(&site.env);
    let now = site.env.clock.monotonic();
    site.logins.save(token.clone(), Session { credentials, begun: now, verified: now });
    Ok(token)
}

pub(super) fn end(site: &Site, headers: &HeaderMap) {
    if let Some(token) = token(headers) {
        site.logins.sessions.lock().remove(token);
    }
}

/// The name of the session's cookie. Browsers share cookies among the ports of a host, so it has the port that they use.
pub(super) fn cookie_name(headers: &HeaderMap) -> String {
    let port = header(headers, "host").and_then(|host| host.parse::<Authority>().ok()?.port_u16());
    port.map_or_else(|| COOKIE.to_owned(), |port| format!("{COOKIE}_{port}"))
}

fn token(headers: &HeaderMap) -> Option<&str> {
    let name = cookie_name(headers);
    header(headers, "cookie")?.split(';').find_map(|cookie| cookie.trim().strip_prefix(&name)?.strip_prefix('='))
}

pub(super) fn decode(basic: &str) -> Option<Credentials> {
    let text = String::from_utf8(BASE64_STANDARD.decode(basic.strip_prefix("Basic ")?.trim()).ok()?).ok()?;
    text.split_once(':').map(|(user, secret)| Credentials::new(user, secret))
}

fn wrong_credentials() -> Problem {
    Problem::new(StatusCode::UNAUTHORIZED, "the user does not exist or is disabled, or the secret is wrong")
}

/// Verifies a new login, and logs the outcome.
async fn log_in(site: &Site, visitor: SocketAddr, credentials: Credentials) -> Result<Credentials, Problem> {
    let verdict = verify(site, visitor, &credentials).await;
    let user = credentials.user.as_str();
    match verdict.as_ref().map_err(|problem| problem.status().as_u16()) {
        Ok(()) => tracing::info!(peer = %visitor, user, "a login over HTTP"),
        Err(status) => {
            let mut refusals = site.logins.refusals.lock();
            let now = site.env.clock.monotonic_ms();
            for (peer, held_back) in refusals.on_tick(now).into_iter().filter(|(_, held_back)| *held_back > 0) {
                tracing::warn!(%peer, held_back, "more logins over HTTP were refused");
            }
            if refusals.pass(visitor.ip(), now).is_some() {
                tracing::warn!(peer = %visitor, status, user, "a login over HTTP was refused");
            }
        }
    }
    verdict.map(|()| credentials)
}

async fn verify(site: &Site, visitor: SocketAddr, credentials: &Credentials) -> Result<(), Problem> {
    let is_too_long = credentials.user.len() + credentials.secret.reveal().len() > CREDENTIALS_BYTES_MAX;
    if is_too_long || !is_accepted(site, site.client_for(visitor, Some(credentials.clone()))).await? {
        return Err(wrong_credentials());
    }
    // If the brokers trust this process's address, they accept any secret. A random secret detects that.
    let decoy = Credentials::new(&credentials.user, new_secret(&site.env));
    let decoy = ClientOptions { credentials: Some(decoy), ..site.client.clone() };
    if !site.logins.protection.is_strict() && is_accepted(site, decoy).await? {
        let problem = Problem::forbidden("the brokers accept any secret from the console, so it cannot verify a login");
        return Err(problem.hint("take the console's address and request 28 off the brokers' whitelists"));
    }
    Ok(())
}

/// Refuses a user who has no rights at any master. Brokers report that only for a large request, so this sends them one
/// that has no effect.
pub(super) async fn require_any_right(
    site: &Site,
    visitor: SocketAddr,
    credentials: &Credentials,
) -> Result<(), Problem> {
    let nameservers = site.servers.get().map_or("", |servers| &servers.nameservers);
    let options = site.client_for(visitor, Some(credentials.clone()));
    let client = Client::within(&site.env, nameservers, Scope::default(), options).map_err(anyhow::Error::from)?;
    let verdict = ask_for_any_right(&client).await;
    client.close().await;
    verdict
}

async fn ask_for_any_right(client: &Client) -> Result<(), Problem> {
    let admin = client.admin();
    let mut verdict = Ok(());
    // If a server is unreachable, the operation itself reports that.
    for broker in admin.brokers().await.unwrap_or_default() {
        let Some(master) = broker.broker_addrs.get(&0) else { continue };
        match admin.change_with(master, request::UNREGISTER_CLIENT, vec![0; SMALL_BODY_BYTES + 1]).await {
            Err(ref error @ Error::Refused { ref remark, .. }) if error.reason() == Some(Reason::NoRights) => {
                verdict = Err(Problem::forbidden(remark));
            }
            _ => return Ok(()),
        }
    }
    verdict
}

/// Whether the first broker that responds authenticates these credentials. The user needs no right for that.
async fn is_accepted(site: &Site, options: ClientOptions) -> anyhow::Result<bool> {
    let _permit = site.operations.acquire().await?;
    let nameservers = site.servers.get().map_or("", |servers| &servers.nameservers);
    let client = Client::within(&site.env, nameservers, Scope::default(), options)?;
    let verdict = ask_brokers(&client).await;
    client.close().await;
    verdict
}

async fn ask_brokers(client: &Client) -> anyhow::Result<bool> {
    let admin = client.admin();
    let mut failure = crate::admin::Failure::unreachable("no broker is registered").into();
    let brokers = admin.clusters().await?.broker_addr_table;
    let addresses: Vec<String> = brokers.into_values().flat_map(|broker| broker.broker_addrs.into_values()).collect();
    for address in addresses {
        match admin.broker_state(&address).await {
            Ok(_) => return Ok(true),
            // RocketMQ 4 refuses with SYSTEM_ERROR.
            Err(
                ref error @ Error::Refused { code: response::NO_PERMISSION | response::SYSTEM_ERROR, ref remark, .. },
            ) => {
                return Ok(match error.reason() {
                    Some(reason) => reason.is_about_rights(),
                    None => error_texts::apache_misses_right(remark),
                });
            }
            Err(error) => failure = error.into(),
        }
    }
    Err(failure)
}
