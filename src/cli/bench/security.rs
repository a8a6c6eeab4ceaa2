//! `metaq bench security`: the rates of brokers with TLS and with access control, as ratios to a plain one.

use anyhow::Result;

use super::consume::AtEnd;
use super::local::PrivateBroker;
use super::measured::{median, Measured};
use super::wire::Wire;
use super::work::{Bench, Extent, Pulls, Sends};
use super::{ceiling, Common};
use crate::cli::show::{Cell, JsonArg, ListArgs, Listing, Screen};
use crate::client::{Client, ClientOptions, Credentials, TlsOptions};
use crate::env::real;
use crate::proto::body::access::{AclInfo, EntryInfo, PolicyInfo, UserInfo};
use crate::proto::remoting::request;
use crate::server::new_secret;

/// Messages of one round, at most. It bounds the disk space.
const ROUND_MESSAGES: u64 = 200_000;

pub(super) fn run(bench: &Bench, common: &Common) -> Result<()> {
    let (ground, secret) = (common.ground()?, new_secret(&real::env()));
    let admin = format!(r#"initAuthenticationUser={{"username":"admin","password":"{secret}"}}"#);
    let access = ["authenticationEnabled=true".to_owned(), "authorizationEnabled=true".to_owned(), admin];
    let brokers = [
        PrivateBroker::start(&ground, &[])?,
        PrivateBroker::start(&ground, &[])?,
        PrivateBroker::start(&ground, &access)?,
    ];
    let user = ordinary_user(&brokers[2], &secret, &common.topic)?;
    let ways = [
        ClientOptions::new(),
        ClientOptions::new().tls(TlsOptions::new().insecure()),
        ClientOptions::new().credentials(user),
    ];
    let mut targets = Vec::new();
    for (broker, options) in brokers.iter().zip(ways) {
        targets.push(broker.target_over(&bench.clock, &Wire::new(options)?, &common.topic)?);
        ceiling::preload(bench, &targets[targets.len() - 1], common.size)?;
    }

    let extent = Extent { messages: common.messages.or(Some(ROUND_MESSAGES)), ..common.extent(1.0) };
    let sends = |connections, in_flight| Sends { connections, in_flight, size: common.size, batch: 1, rate: None };
    let pulls = Pulls { connections: 1, in_flight: 4, groups: 1, records: 32, at_end: AtEnd::Again };
    let columns = [
        ("work", "WORK"),
        ("with", "WITH"),
        ("messagesPerSecond", "MSG/S"),
        ("ratio", "OF PLAIN"),
        ("serverMicros", "SERVER µS/MSG"),
    ];
    let mut listing = Listing::new(&columns, "");
    for (work, sends) in [("pull", None), ("send 1 × 64", Some(sends(1, 64))), ("send 64 × 1", Some(sends(64, 1)))] {
        let measure = |target| -> Result<Measured> {
            let measured = match sends {
                Some(sends) => bench.produce(target, sends, extent)?,
                None => bench.consume(target, pulls, common.extent(1.0))?,
            };
            measured.refuse_errors().map(|()| measured)
        };
        let round = |_| targets.iter().map(measure).collect::<Result<Vec<_>>>();
        let rounds = (0..common.rounds.max(1)).map(round).collect::<Result<Vec<_>>>()?;
        for (at, with) in ["plain", "TLS", "ACL"].into_iter().enumerate() {
            let of = |figure: &dyn Fn(&[Measured]) -> f64| {
                median(&mut rounds.iter().map(|round| figure(round)).collect::<Vec<_>>())
            };
            listing.push(vec![
                Cell::text(work),
                Cell::text(with),
                Cell::Number(of(&|round| round[at].rate()) as i64),
                Cell::Rate(of(&|round| round[at].rate() / round[0].rate())),
                Cell::Rate(of(&|round| round[at].server_micros().unwrap_or(0.0))),
            ]);
        }
    }
    Screen::new().list(&listing, &ListArgs { json: JsonArg { json: common.json }, format: None })
}

/// A super user's rights are never looked up, so the bench runs as a user with entries.
fn ordinary_user(broker: &PrivateBroker, secret: &str, topic: &str) -> Result<Credentials> {
    let entry = |resource: String| EntryInfo {
        actions: vec!["Pub".into(), "Sub".into()],
        decision: "Allow".into(),
        resource,
        source_ips: None,
    };
    let entries = [format!("Topic:{topic}"), "Group:metaq_bench*".to_owned()].map(entry).to_vec();
    let acl = AclInfo { policies: vec![PolicyInfo { entries, policy_type: None }], subject: Some("User:bench".into()) };
    let user = UserInfo { username: Some("bench".into()), password: Some(secret.into()), ..UserInfo::default() };
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let options = ClientOptions::new().credentials(Credentials::new("admin", secret));
        let (admin, master) =
            (Client::with_options(&real::env(), &broker.nameserver(), options)?.admin(), broker.address().to_string());
        admin.change_user(&master, request::AUTH_CREATE_USER, &user).await?;
        admin.put_acl(&master, &acl).await?;
        Ok(Credentials::new("bench", secret))
    })
}
