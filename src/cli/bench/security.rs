//! `metaq bench security`: the rates of brokers with TLS, with access control and with scraped metrics, as ratios to a plain one.

use std::future::poll_fn;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::consume::AtEnd;
use super::local::PrivateBroker;
use super::measured::{Measured, median};
use super::wire::Wire;
use super::work::{Bench, Extent, Pulls, Sends};
use super::{Common, ceiling};
use crate::admin::record;
use crate::cli::support::show::{JsonArg, ListArgs};
use crate::client::{Client, ClientOptions, Credentials, TlsOptions};
use crate::env::real::{self, poll::Acceptor};
use crate::proto::body::access::{AclInfo, EntryInfo, PolicyInfo, UserInfo};
use crate::proto::remoting::request;
use crate::server::new_secret;

/// The maximum number of messages in one round, which limits the disk space.
const ROUND_MESSAGES: u64 = 200_000;

pub(super) fn run(bench: &Bench, common: &Common) -> Result<()> {
    let ground = common.ground()?;
    let secret = new_secret(&real::env());
    let admin = format!(r#"initAuthenticationUser={{"username":"admin","password":"{secret}"}}"#);
    let access = ["authenticationEnabled=true".to_owned(), "authorizationEnabled=true".to_owned(), admin];
    let exporter = Acceptor::listen((Ipv4Addr::LOCALHOST, 0).into())?.local_addr()?;
    let metrics = ["metricsExporterType=PROM".to_owned(), format!("metricsPromExporterPort={}", exporter.port())];
    let brokers = [
        PrivateBroker::start(&ground, &[])?,
        PrivateBroker::start(&ground, &[])?,
        PrivateBroker::start(&ground, &access)?,
        PrivateBroker::start(&ground, &metrics)?,
    ];
    let user = ordinary_user(&brokers[2], &secret, &common.topic)?;
    let client_options = [
        ClientOptions::new(),
        ClientOptions::new().tls(TlsOptions::new().insecure()),
        ClientOptions::new().credentials(user),
        ClientOptions::new(),
    ];
    let mut targets = Vec::new();
    for (broker, options) in brokers.iter().zip(client_options) {
        targets.push(broker.target_over(&bench.clock, &Wire::new(options)?, &common.topic)?);
        ceiling::preload(bench, &targets[targets.len() - 1], common.size)?;
    }

    let extent = Extent { messages: common.messages.or(Some(ROUND_MESSAGES)), ..common.extent(1.0) };
    let sends = |connections, in_flight| Sends { connections, in_flight, size: common.size, batch: 1, rate: None };
    let pulls = Pulls { connections: 1, in_flight: 4, groups: 1, records: 32, at_end: AtEnd::Again };
    let mut rows = Vec::new();
    for (work, sends) in [("pull", None), ("send 1 × 64", Some(sends(1, 64))), ("send 64 × 1", Some(sends(64, 1)))] {
        let measure = |target| -> Result<Measured> {
            let measured = match sends {
                Some(sends) => bench.produce(target, sends, extent)?,
                None => bench.consume(target, pulls, common.extent(1.0))?,
            };
            measured.refuse_errors().map(|()| measured)
        };
        let round = |_| -> Result<Vec<_>> {
            let [plain, tls, acl] = [0, 1, 2].map(|at| measure(&targets[at]));
            Ok(vec![plain?, tls?, acl?, while_scraped(exporter, || measure(&targets[3]))?])
        };
        let rounds = (0..common.rounds.max(1)).map(round).collect::<Result<Vec<_>>>()?;
        for (at, with) in ["plain", "TLS", "ACL", "metrics"].into_iter().enumerate() {
            let median_of = |figure: &dyn Fn(&[Measured]) -> f64| {
                median(&mut rounds.iter().map(|round| figure(round)).collect::<Vec<_>>())
            };
            rows.push(Cost {
                work,
                with,
                messages_per_second: median_of(&|round| round[at].rate()) as i64,
                ratio: median_of(&|round| round[at].rate() / round[0].rate()),
                server_micros: median_of(&|round| round[at].server_micros().unwrap_or(0.0)),
            });
        }
    }
    ListArgs { json: JsonArg { json: common.json }, format: None }.print(rows)
}

record! {
    Cost, "";
    work: &'static str, "WORK";
    with: &'static str, "WITH";
    messages_per_second: i64, "MSG/S";
    ratio: f64, "OF PLAIN";
    server_micros: f64, "SERVER µS/MSG";
}

/// Does `work` while another thread fetches `/metrics` at once and then every second.
fn while_scraped<T>(exporter: SocketAddr, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let (running, ended) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        let scraper = scope.spawn(move || -> Result<()> {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            loop {
                runtime.block_on(scrape(exporter))?;
                if ended.recv_timeout(Duration::from_secs(1)) != Err(RecvTimeoutError::Timeout) {
                    return Ok(());
                }
            }
        });
        let result = work();
        drop(running);
        scraper.join().ok().context("the scraper has panicked")?.and(result)
    })
}

async fn scrape(exporter: SocketAddr) -> Result<()> {
    let request = b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    let mut stream = real::env().net.connect(&exporter.to_string()).await?;
    poll_fn(|cx| stream.poll_write(cx, request)).await?;
    let mut response = Vec::new();
    let mut buffer = [0; 8192];
    while let read @ 1.. = poll_fn(|cx| stream.poll_read(cx, &mut buffer)).await? {
        response.extend_from_slice(&buffer[..read]);
    }
    ensure!(response.starts_with(b"HTTP/1.1 200"), "the broker did not serve /metrics");
    Ok(())
}

/// Creates the user that the benchmark runs as. It has ACL entries, because a super user's rights are never looked up.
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
        let admin = Client::with_options(&broker.nameserver(), options)?.admin();
        let master = broker.address().to_string();
        admin.change_user(&master, request::AUTH_CREATE_USER, &user).await?;
        admin.put_acl(&master, &acl).await?;
        Ok(Credentials::new("bench", secret))
    })
}
