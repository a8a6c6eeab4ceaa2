//! The load balancer with its health checks, and the port at which the hosts respond to those.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use futures::future::select;
use metaq::env::{Env, Stream};

use super::table::{CHECK_PORT, Front, client_port};
use crate::kit::hosts::Hosts;
use crate::kit::pipe;
use crate::well_known::{GRPC_PORT, NAMESERVER_PORT};
use crate::world::NodeId;

// The figures of deploy/haproxy.cfg.
const LIMIT: Duration = Duration::from_secs(1);
const CHECK_EVERY: Duration = Duration::from_secs(1);
const CHECK_FAILING_EVERY: Duration = Duration::from_millis(250);
const CHECK_DOWN_EVERY: Duration = Duration::from_millis(500);
const FAILURES_MAX: u32 = 2;
const ATTEMPTS_MAX: usize = 4;
const HOLD: Duration = Duration::from_millis(1_500);
const PADDING: [u8; 4096] = [b'x'; 4096];

const LOOK_EVERY: Duration = Duration::from_millis(200);
/// After the padding, a check is one byte: one of these for `/masterz?any` and `/readyz`, or a group's number for its `/masterz`.
const ANY_MASTER: u8 = 100;
const READY: u8 = 101;

/// The hosts that pass one check.
struct Backend {
    env: Env,
    hosts: Hosts,
    is_up: [AtomicBool; 3],
    turn: AtomicUsize,
}

/// Runs the balancer on `node`.
pub(super) fn start(hosts: &Hosts, node: NodeId, front: Front, groups: usize) {
    let relays = Backend::start(hosts, node, READY, &[]);
    let of_groups = (0..groups).map(|group| (group as u8, vec![client_port(group)]));
    for (question, ports) in of_groups.chain([(ANY_MASTER, vec![NAMESERVER_PORT, GRPC_PORT])]) {
        let masters = (front == Front::HaProxy).then(|| Backend::start(hosts, node, question, &ports));
        for port in ports {
            hosts.world.spawn(node, accept(node, port, masters.clone(), Arc::clone(&relays)));
        }
    }
}

async fn accept(node: NodeId, port: u16, masters: Option<Arc<Backend>>, relays: Arc<Backend>) {
    let world = &relays.hosts.world;
    let address = SocketAddr::new(world.ip(node).into(), port);
    let mut listener = relays.env.net.listen(address).await.expect("the machine has no other program");
    while let Ok((client, _)) = listener.accept().await {
        world.spawn(node, serve(client, port, masters.clone(), Arc::clone(&relays)));
    }
}

async fn serve(client: Box<dyn Stream>, port: u16, masters: Option<Arc<Backend>>, relays: Arc<Backend>) {
    let world = &relays.hosts.world;
    let held_until = world.now() + HOLD;
    while masters.as_ref().is_some_and(|masters| masters.up().is_empty()) && world.now() < held_until {
        world.sleep(LOOK_EVERY).await;
    }
    let backend = masters.as_ref().filter(|masters| !masters.up().is_empty()).unwrap_or(&relays);
    let Some((host, mut server)) = backend.dispatch(port).await else { return };
    // `option nolinger`
    server.reset_on_drop();
    let marked_down = async {
        // A Service closes no connection.
        while masters.is_none() || backend.is_up[host].load(Relaxed) {
            world.sleep(LOOK_EVERY).await;
        }
    };
    select(pin!(pipe::join(client, server)), pin!(marked_down)).await;
}

impl Backend {
    /// Its check connects to `ports` first.
    fn start(hosts: &Hosts, node: NodeId, question: u8, ports: &[u16]) -> Arc<Backend> {
        let env = hosts.world.env(node);
        let backend = Arc::new(Backend { env, hosts: hosts.clone(), is_up: Default::default(), turn: 0.into() });
        for host in 0..hosts.nodes.len() {
            hosts.world.spawn(node, Arc::clone(&backend).watch(host, question, ports.to_vec()));
        }
        backend
    }

    fn up(&self) -> Vec<usize> {
        (0..self.is_up.len()).filter(|host| self.is_up[*host].load(Relaxed)).collect()
    }

    async fn dispatch(&self, port: u16) -> Option<(usize, Box<dyn Stream>)> {
        let first = self.turn.fetch_add(1, Relaxed);
        for attempt in 0..ATTEMPTS_MAX {
            let up = self.up();
            let host = *up.get((first + attempt) % up.len().max(1))?;
            if let Some(server) = self.connect(host, port).await {
                return Some((host, server));
            }
        }
        None
    }

    async fn connect(&self, host: usize, port: u16) -> Option<Box<dyn Stream>> {
        let address = format!("{}:{port}", self.hosts.world.ip(self.hosts.nodes[host]));
        self.env.clock.timeout(LIMIT, self.env.net.connect(&address)).await?.ok()
    }

    async fn watch(self: Arc<Self>, host: usize, question: u8, ports: Vec<u16>) {
        let mut failures = FAILURES_MAX;
        loop {
            let passes = self.check(host, question, &ports).await == Some(true);
            failures = if passes { 0 } else { FAILURES_MAX.min(failures + 1) };
            self.is_up[host].store(failures < FAILURES_MAX, Relaxed);
            let pause = match failures {
                0 => CHECK_EVERY,
                FAILURES_MAX => CHECK_DOWN_EVERY,
                _ => CHECK_FAILING_EVERY,
            };
            self.env.clock.sleep(pause).await;
        }
    }

    async fn check(&self, host: usize, question: u8, ports: &[u16]) -> Option<bool> {
        for port in ports {
            self.connect(host, *port).await?;
        }
        let mut stream = self.connect(host, CHECK_PORT).await?;
        let response = pin!(async {
            write(&mut stream, &PADDING).await;
            skip_padding(&mut stream).await?;
            write(&mut stream, &[question]).await;
            read(&mut stream).await
        });
        let response = self.env.clock.timeout(LIMIT, response).await?;
        Some(response? == 1)
    }
}

/// Responds to checks until the host's process ends.
pub(super) fn serve_checks(hosts: &Hosts, node: NodeId, groups: usize) {
    let own = hosts.clone();
    hosts.world.spawn(node, async move {
        let env = own.world.env(node);
        let address = SocketAddr::new(own.world.ip(node).into(), CHECK_PORT);
        let mut listener = env.net.listen(address).await.expect("the port is free");
        while let Ok((stream, peer)) = listener.accept().await {
            own.world.spawn(node, respond(own.clone(), node, groups, stream, peer));
        }
    });
}

async fn respond(hosts: Hosts, node: NodeId, groups: usize, mut stream: Box<dyn Stream>, peer: SocketAddr) {
    let Some(()) = skip_padding(&mut stream).await else { return };
    write(&mut stream, &PADDING).await;
    let Some(question) = read(&mut stream).await else { return };
    let mut passed = 0;
    for group in (0..groups).filter(|group| question >= ANY_MASTER || *group == usize::from(question)) {
        let Some(probe) = hosts.probe(node, group) else { continue };
        passed += usize::from(match question {
            READY => probe.is_ready(),
            _ => probe.is_master(peer.ip(), question == ANY_MASTER).await,
        });
    }
    let needed = if question == READY { groups } else { 1 };
    write(&mut stream, &[u8::from(passed >= needed)]).await;
}

async fn read(stream: &mut Box<dyn Stream>) -> Option<u8> {
    let mut byte = [0];
    let read = poll_fn(|cx| stream.poll_read(cx, &mut byte)).await.ok()?;
    (read == 1).then_some(byte[0])
}

async fn skip_padding(stream: &mut Box<dyn Stream>) -> Option<()> {
    let mut padding = PADDING;
    let mut filled = 0;
    while filled < padding.len() {
        filled += poll_fn(|cx| stream.poll_read(cx, &mut padding[filled..])).await.ok().filter(|read| *read > 0)?;
    }
    Some(())
}

/// The bytes fit into the window. The reader notices a failure.
async fn write(stream: &mut Box<dyn Stream>, bytes: &[u8]) {
    let _ = poll_fn(|cx| stream.poll_write(cx, bytes)).await;
}
