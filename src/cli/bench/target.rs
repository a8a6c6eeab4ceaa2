//! Finds the broker and the topic that a benchmark uses.

use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};

use super::frames::{Numbers, Template};
use super::wire::Wire;
use crate::env::Clock;
use crate::env::real::poll::Poller;
use crate::env::real::process;
use crate::proto::body::{self, TopicRouteData};
use crate::proto::remoting::requests::{GetMaxOffset, GetRouteInfoByTopic, OffsetResponse, RouteOptions};
use crate::proto::remoting::{Command, Serialization, frame, request, response};

/// The timeout of one request.
const LIMIT: Duration = Duration::from_secs(5);
/// The template for automatically created topics.
const DEFAULT_TOPIC: &str = "TBW102";

/// The server and the topic that a workload runs against.
#[derive(Clone, Debug)]
pub struct Target {
    /// The server's address, with the host name that its certificate has.
    pub address: String,
    /// The broker's name.
    pub broker: String,
    /// The topic.
    pub topic: String,
    /// The number of queues to use.
    pub queues: u32,
    /// The server's process id, if it runs on this machine and is visible to this user.
    pub process: Option<u32>,
    /// The TLS options and credentials for the server.
    pub wire: Wire,
}

impl Target {
    /// Looks up the topic's broker at `nameservers`, separated by `;`. With `make`, a missing topic is created by
    /// sending a first message.
    ///
    /// # Errors
    /// If no NameServer responds, or none knows a broker.
    pub fn find(clock: &Arc<dyn Clock>, wire: &Wire, nameservers: &str, topic: &str, make: bool) -> Result<Target> {
        let route = match route(clock, wire, nameservers, topic)? {
            Some(route) => route,
            None if make => {
                let default = route_of_default(clock, wire, nameservers)?;
                make_topic(clock, wire, &default, topic)?;
                route(clock, wire, nameservers, topic)?.unwrap_or(default)
            }
            None => bail!("topic `{topic}` not found; `metaq bench produce` creates it and sends to it"),
        };
        let data = route.broker_datas.first().context("the route names no broker")?;
        let queues = route.queue_datas.iter().find(|queues| queues.broker_name == data.broker_name);
        let address = data.broker_addrs.get(&0).context("the broker has no master")?;
        let socket = resolve(address)?;
        Ok(Target {
            address: address.clone(),
            broker: data.broker_name.clone(),
            topic: topic.to_owned(),
            queues: queues.map_or(4, |queues| queues.write_queue_nums.clamp(1, 4) as u32),
            process: socket.ip().is_loopback().then(|| process::listening_on(socket.port())).flatten(),
            wire: wire.clone(),
        })
    }

    /// The end offset of each queue.
    pub fn ends(&self, clock: &Arc<dyn Clock>) -> Result<Vec<u64>> {
        (0..self.queues as i32)
            .map(|queue| {
                let ask = GetMaxOffset { topic: self.topic.as_str().into(), queue_id: queue, committed: true };
                let answer =
                    call(clock, &self.wire, &self.address, &Command::request(request::GET_MAX_OFFSET).with_ext(&ask))?;
                anyhow::ensure!(answer.code == response::SUCCESS, "{}", answer.remark.unwrap_or_default());
                let ext = answer.ext_fields()?;
                Ok(OffsetResponse::decode(&ext)?.offset.max(0) as u64)
            })
            .collect()
    }
}

fn route_of_default(clock: &Arc<dyn Clock>, wire: &Wire, nameservers: &str) -> Result<TopicRouteData> {
    route(clock, wire, nameservers, DEFAULT_TOPIC)?
        .with_context(|| format!("no broker with autoCreateTopicEnable is registered at {nameservers}"))
}

/// The route of a topic; `None` if there is none.
fn route(clock: &Arc<dyn Clock>, wire: &Wire, nameservers: &str, topic: &str) -> Result<Option<TopicRouteData>> {
    let ask = GetRouteInfoByTopic { topic: topic.into(), accept_standard_json_only: None };
    let options = RouteOptions { wants_member_addresses: true, ..RouteOptions::default() };
    let command = Command::request(request::GET_ROUTEINFO_BY_TOPIC).with_ext(&ask).with_ext(&options);
    let mut failure = None;
    for nameserver in nameservers.split(';').filter(|address| !address.is_empty()) {
        match call(clock, wire, nameserver, &command) {
            Ok(answer) if answer.code == response::SUCCESS => {
                let route: TopicRouteData = body::from_slice(&answer.body).context("the route cannot be read")?;
                return Ok(Some(route.without_standbys()));
            }
            Ok(answer) if answer.code == response::TOPIC_NOT_EXIST => return Ok(None),
            Ok(answer) => {
                bail!("{nameserver} responded with code {}: {}", answer.code, answer.remark.unwrap_or_default())
            }
            Err(error) => failure = Some(error.context(format!("NameServer {nameserver} does not respond"))),
        }
    }
    Err(failure.unwrap_or_else(|| anyhow::anyhow!("no NameServer address given; use -n HOST:PORT")))
}

/// Sends a first message, so that the broker creates the topic.
fn make_topic(clock: &Arc<dyn Clock>, wire: &Wire, route: &TopicRouteData, topic: &str) -> Result<()> {
    let data = route.broker_datas.first().context("the route names no broker")?;
    let address = data.broker_addrs.get(&0).context("the broker has no master")?;
    let mut frame = Vec::new();
    Template::send(topic, &data.broker_name, 16, 1).write(&mut frame, Numbers::default());
    let answer = exchange(clock, wire, address, &frame)?;
    if answer.code != response::SUCCESS {
        bail!("cannot create topic `{topic}`: code {}, {}", answer.code, answer.remark.unwrap_or_default());
    }
    Ok(())
}

/// The first address of `host:port`.
pub fn resolve(address: &str) -> Result<SocketAddr> {
    let mut addresses = address.to_socket_addrs().with_context(|| format!("`{address}` is not HOST:PORT"))?;
    addresses.next().with_context(|| format!("`{address}` has no address"))
}

/// Sends one request over a new connection, and waits for the response.
pub(super) fn call(clock: &Arc<dyn Clock>, wire: &Wire, address: &str, command: &Command) -> Result<Command> {
    let mut request = Vec::new();
    command.encode(Serialization::Json, &mut request)?;
    exchange(clock, wire, address, &request)
}

fn exchange(clock: &Arc<dyn Clock>, wire: &Wire, address: &str, unsigned: &[u8]) -> Result<Command> {
    let mut request = Vec::new();
    wire.sign(unsigned, &mut request)?;
    let end = clock.monotonic() + LIMIT;
    let mut poller = Poller::new()?;
    let mut socket = wire.connect(&**clock, address, &poller, 0)?;
    let mut written = 0;
    let mut answer = Vec::new();
    let mut tokens = Vec::new();
    let mut buffer = [0; 16 * 1024];
    loop {
        while written < request.len() {
            let Some(bytes) = socket.write(&request[written..])? else { break };
            written += bytes;
        }
        while let Some(read) = socket.read(&mut buffer)? {
            anyhow::ensure!(read > 0, "{address} closed the connection");
            answer.extend_from_slice(&buffer[..read]);
        }
        if let Some(frame) = frame::next(&answer)? {
            return Ok(Command::decode(&frame)?);
        }
        let left = end.saturating_sub(clock.monotonic());
        anyhow::ensure!(!left.is_zero() && !process::interrupted(), "{address} did not respond in time");
        poller.wait(Some(left), &mut tokens)?;
    }
}
