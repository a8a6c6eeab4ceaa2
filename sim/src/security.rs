//! Configures authentication and TLS for the servers and clients of a run.

use std::cell::Cell;
use std::io;
use std::path::Path;

use metaq::client::{ClientOptions, TlsOptions};
use metaq::config::broker::BrokerSettings;
use metaq::env::{Credentials, Env, OpenMode, Stream};
use serde::{Deserialize, Serialize};

use crate::world::{NodeId, World};

/// The certificate and key that all servers share. Ed25519 keeps the lengths of handshake messages constant, so runs
/// stay deterministic.
const IDENTITY: &[u8] = include_bytes!("identity.pem");

const USERS: &str = r#"
innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"of the cluster"}
initAuthenticationUser={"username":"admin","password":"secret of admin"}
authenticationEnabled=true
authorizationEnabled=true
"#;

const TLS: &str = "
tls.enable=true
tls.server.mode=enforcing
tls.server.certPath=/data/identity.pem
tls.server.keyPath=/data/identity.pem
";

/// The authentication and encryption that all servers of a plan enforce.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Security {
    /// No authentication and no TLS.
    #[default]
    Open,
    /// Authentication and authorization, for clients and between servers.
    Users,
    /// Authentication and authorization, and TLS on every connection.
    Tls,
}

thread_local! {
    /// The security level of the current run. A thread-local suffices, since a simulation runs on one thread.
    static IN_FORCE: Cell<Security> = const { Cell::new(Security::Open) };
}

impl Security {
    /// Makes all simulated servers and clients use this security level from now on.
    pub(crate) fn enforce(self) {
        IN_FORCE.set(self);
    }
}

/// Adds the run's security settings to those of a server that starts on `node`. Also writes the certificate file if it
/// is missing, as after a disk was replaced.
pub(crate) fn apply(world: &World, node: NodeId, settings: &mut BrokerSettings) -> anyhow::Result<()> {
    if IN_FORCE.get() != Security::Open {
        settings.apply(USERS)?;
    }
    if IN_FORCE.get() == Security::Tls {
        let disk = world.env(node).disk;
        let path = Path::new("/data/identity.pem");
        if world.disk(node).peek_cached(path, 0, usize::MAX).as_deref() != Some(IDENTITY) {
            disk.create_dir_all(Path::new("/data"))?;
            disk.open(path, OpenMode::CreateOrOpen)?.write_at(0, IDENTITY)?;
            world.disk(node).settle();
        }
        settings.apply(TLS)?;
    }
    Ok(())
}

/// The secret with which a user is created.
pub(crate) fn secret_of(user: &str) -> String {
    format!("secret of {user}")
}

/// The credentials of a user, or `None` if the run has no authentication. The user `admin` has all rights.
pub(crate) fn credentials(user: &str) -> Option<Credentials> {
    (IN_FORCE.get() != Security::Open).then(|| Credentials::new(user, secret_of(user)))
}

/// The clients' TLS options, if the run uses TLS. Like Apache's clients, they accept any certificate.
fn tls() -> Option<TlsOptions> {
    (IN_FORCE.get() == Security::Tls).then(|| TlsOptions::new().insecure())
}

/// The options of a gRPC connection, without credentials.
pub(crate) fn client_options() -> ClientOptions {
    tls().into_iter().fold(ClientOptions::new(), ClientOptions::tls)
}

/// The options of a client that logs in as `admin`, if the run has users.
pub(crate) fn admin_options() -> ClientOptions {
    credentials("admin").into_iter().fold(client_options(), ClientOptions::credentials)
}

/// Opens a remoting connection.
pub(crate) async fn connect(env: &Env, address: &str) -> io::Result<Box<dyn Stream>> {
    let stream = env.net.connect(address).await?;
    match tls() {
        Some(tls) => tls.secure(env, stream, address).await,
        None => Ok(stream),
    }
}
