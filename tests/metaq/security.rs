//! TLS, the PROXY protocol, users and rights, over real TCP. Names with SEC are cases of field faults.

mod addresses;
mod closed;
mod command_line;
mod daily_work;
mod dead_letters;
mod members;
mod metrics;
mod notices;
mod plain_acl;
mod record;
mod retries;
mod rights;
mod side_entrances;
mod teams;
mod tls;
mod users;

use std::time::Duration;

use metaq::env::Credentials;
use metaq::proto::remoting::{Command, request, response};
use serde_json::{Value, json};

use crate::support::{Broker, Client};

pub(crate) const PROTECTED: &str = r#"
authenticationEnabled=true
authorizationEnabled=true
initAuthenticationUser={"username":"admin","password":"secret of admin"}
"#;
pub(crate) const INNER: &str =
    "innerClientAuthenticationCredentials={\"accessKey\":\"inner\",\"secretKey\":\"secret of inner\"}\n";
const LONG: Duration = Duration::from_secs(15);

/// A connection whose requests are signed.
struct User {
    client: Client,
    credentials: Credentials,
}

impl User {
    async fn of(broker: &Broker, name: &str) -> User {
        User::with(broker, name, &format!("secret of {name}")).await
    }

    async fn with(broker: &Broker, name: &str, secret: &str) -> User {
        User { client: broker.client().await, credentials: Credentials::new(name, secret) }
    }

    async fn ask(&self, command: Command) -> Command {
        self.client.ask(command.signed(&self.credentials)).await
    }

    async fn get(&self, command: Command) -> Command {
        self.client.get(command.signed(&self.credentials)).await
    }

    /// The request is refused with code 16, for this reason.
    async fn refused(&self, command: Command, why: &str) {
        let code = command.code;
        let answer = self.ask(command).await;
        assert_eq!(answer.code, response::NO_PERMISSION, "{code}: {:?}", answer.remark);
        assert!(answer.body.is_empty() && answer.remark.as_ref().unwrap().contains(why), "{code}: {:?}", answer.remark);
    }

    /// Creates a user with entries such as `Allow Pub,Sub Topic:Orders`, and connects as that user.
    async fn creates(&self, broker: &Broker, name: &str, entries: &[&str]) -> User {
        self.get(about_user(request::AUTH_CREATE_USER, name, json!({ "password": format!("secret of {name}") }))).await;
        if !entries.is_empty() {
            self.get(policy(name, entries)).await;
        }
        User::of(broker, name).await
    }
}

fn about_user(code: i32, name: &str, body: Value) -> Command {
    Command::request(code).with("username", name).with("subject", &format!("User:{name}")).with_body(body.to_string())
}

/// From lines of `DECISION ACTIONS RESOURCE [ADDRESS]`.
fn policy(name: &str, entries: &[&str]) -> Command {
    let entry = |line: &&str| {
        let words: Vec<&str> = line.split(' ').collect();
        json!({ "decision": words[0], "actions": words[1].split(',').collect::<Vec<_>>(), "resource": words[2], "sourceIps": words[3..] })
    };
    about_user(
        request::AUTH_CREATE_ACL,
        name,
        json!({ "policies": [{ "entries": entries.iter().map(entry).collect::<Vec<_>>() }] }),
    )
}

/// A broker with access control and these further settings, and its administrator.
async fn protected(settings: &str) -> (Broker, User) {
    let broker = Broker::start(&format!("{PROTECTED}{settings}")).await;
    let admin = User::of(&broker, "admin").await;
    (broker, admin)
}
