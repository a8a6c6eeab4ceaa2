//! How a run's servers are protected, and how its clients get in.

use std::cell::Cell;
use std::io;
use std::path::Path;

use metaq::client::{ClientOptions, TlsOptions};
use metaq::config::broker::BrokerSettings;
use metaq::env::{Credentials, Env, OpenMode, Stream};
use serde::{Deserialize, Serialize};

use crate::world::{NodeId, World};

/// A certificate and its key, which all servers share. With Ed25519, a handshake's lengths do not vary.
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

/// What all servers of a plan enforce.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Security {
    /// Nothing.
    #[default]
    Open,
    /// Inner credentials, users and rights.
    Users,
    /// The same, and TLS on every connection.
    Tls,
}

thread_local! {
    /// A simulation runs on one thread.
    static IN_FORCE: Cell<Security> = const { Cell::new(Security::Open) };
}

impl Security {
    /// From now on, all simulated clients connect and sign as this requires.
    pub(crate) fn enforce(self) {
        IN_FORCE.set(self);
    }
}

/// The settings of a server that starts on `node`. It gets the files that they name, also after its disk was replaced.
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

/// The first secret of a user.
pub(crate) fn secret_of(user: &str) -> String {
    format!("secret of {user}")
}

/// How a user signs; `None` where nobody has to. The user `admin` may do everything.
pub(crate) fn credentials(user: &str) -> Option<Credentials> {
    (IN_FORCE.get() != Security::Open).then(|| Credentials::new(user, secret_of(user)))
}

/// As Apache's clients, ours accept any certificate.
fn tls() -> Option<TlsOptions> {
    (IN_FORCE.get() == Security::Tls).then(|| TlsOptions::new().insecure())
}

/// The options of a gRPC connection, without credentials.
pub(crate) fn client_options() -> ClientOptions {
    tls().into_iter().fold(ClientOptions::new(), ClientOptions::tls)
}

/// Opens a remoting connection.
pub(crate) async fn connect(env: &Env, address: &str) -> io::Result<Box<dyn Stream>> {
    let stream = env.net.connect(address).await?;
    match tls() {
        Some(tls) => tls.secure(env, stream, address).await,
        None => Ok(stream),
    }
}
