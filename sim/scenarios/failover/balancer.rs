//! A TCP load balancer on a machine of its own, in front of the members of the first group.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::select;
use metaq::env::{Env, Stream};

use crate::kit::pipe;
use crate::stage::Stage;
use crate::stage::failover::LOOK_EVERY;
use crate::well_known::BROKER_PORT;
use crate::world::NodeId;

/// It tries the next member after this.
const CONNECT_LIMIT: Duration = Duration::from_secs(1);

/// Gives each new connection to the next member that is up, and closes the connections to one that is marked down.
pub struct Balancer {
    stage: Stage,
    env: Env,
    is_up: BTreeMap<NodeId, AtomicBool>,
    turn: AtomicUsize,
}

impl Balancer {
    /// All members count as up.
    pub fn start(stage: &Stage, node: NodeId) -> Arc<Balancer> {
        let is_up = stage.members[0].iter().map(|member| (*member, AtomicBool::new(true))).collect();
        let balancer =
            Arc::new(Balancer { stage: stage.clone(), env: stage.world.env(node), is_up, turn: AtomicUsize::new(0) });
        balancer.forward_port(node, BROKER_PORT);
        balancer
    }

    /// Passes the connections at this port on to the same port of a member.
    pub fn forward_port(self: &Arc<Self>, node: NodeId, port: u16) {
        self.stage.world.spawn(node, Arc::clone(self).accept(node, port));
    }

    pub fn mark(&self, member: NodeId, is_up: bool) {
        self.is_up[&member].store(is_up, Ordering::Relaxed);
    }

    fn is_up(&self, member: NodeId) -> bool {
        self.is_up[&member].load(Ordering::Relaxed)
    }

    async fn accept(self: Arc<Self>, node: NodeId, port: u16) {
        let address = SocketAddr::new(self.stage.world.ip(node).into(), port);
        let mut listener = self.env.net.listen(address).await.expect("the machine has no other program");
        while let Ok((client, _)) = listener.accept().await {
            self.stage.world.spawn(node, Arc::clone(&self).serve(client, port));
        }
    }

    async fn serve(self: Arc<Self>, client: Box<dyn Stream>, port: u16) {
        let Some((member, server)) = self.connect(port).await else { return };
        let marked_down = async {
            while self.is_up(member) {
                self.env.clock.sleep(LOOK_EVERY).await;
            }
        };
        select(pin!(pipe::join(client, server)), pin!(marked_down)).await;
    }

    async fn connect(&self, port: u16) -> Option<(NodeId, Box<dyn Stream>)> {
        let mut members = self.stage.members[0].clone();
        let first = self.turn.fetch_add(1, Ordering::Relaxed) % members.len();
        members.rotate_left(first);
        members.retain(|member| self.is_up(*member));
        for member in members {
            let address = format!("{}:{port}", self.stage.world.ip(member));
            let connected = self.env.clock.timeout(CONNECT_LIMIT, self.env.net.connect(&address)).await;
            if let Some(Ok(server)) = connected {
                return Some((member, server));
            }
        }
        None
    }
}
