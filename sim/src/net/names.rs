//! The simulated DNS, which all machines share. Look-ups can be slow, and a name can resolve to the wrong machine.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use super::network::{Inner, Network};
use crate::trace::What;
use crate::world::NodeId;

/// The active faults and special entries of the simulated DNS.
#[derive(Default)]
pub(super) struct NameFaults {
    /// How long `Net::resolve` takes.
    pub(super) delay: Duration,
    /// Wrong DNS entries: the name of the key's machine resolves to the value's machine.
    misled: BTreeMap<NodeId, NodeId>,
    /// Names that resolve to several machines.
    shared: BTreeMap<String, Vec<NodeId>>,
}

impl Network {
    /// Makes each name look-up of the product take `delay`, until [`Network::heal`].
    pub fn slow_names(&self, delay: Duration) {
        self.trace.note(NodeId::WORLD, What::NamesSlow, &[delay.as_millis() as u64], "");
        self.lock().names.delay = delay;
    }

    /// Makes `name` resolve to all of `nodes`, until [`Network::heal`].
    pub fn share_name(&self, name: &str, nodes: &[NodeId]) {
        self.trace.note(NodeId::WORLD, What::NameShared, &[nodes.len() as u64], name);
        self.lock().names.shared.insert(name.to_owned(), nodes.to_vec());
    }

    /// Makes the name of `node` resolve to the machine `to`, until [`Network::heal`].
    pub fn mislead_name(&self, node: NodeId, to: NodeId) {
        self.trace.note(node, What::NameMisleads, &[u64::from(to.0)], "");
        self.lock().names.misled.insert(node, to);
    }
}

impl Inner {
    /// Resolves `name` on `node` to all its addresses.
    pub(super) fn addresses_of(&self, node: NodeId, name: &str) -> io::Result<Vec<IpAddr>> {
        match self.names.shared.get(name) {
            Some(owners) => Ok(owners.iter().map(|owner| self.hosts[owner].ip.into()).collect()),
            None => Ok(vec![self.look_up(node, name)?.0]),
        }
    }

    /// Resolves `name` on `node` to one address, and the machine that has this address.
    pub(super) fn look_up(&self, node: NodeId, name: &str) -> io::Result<(IpAddr, NodeId)> {
        let not_found = |reason: &str| io::Error::new(io::ErrorKind::NotFound, format!("{reason} for {name}"));
        if self.hosts.get(&node).is_some_and(|host| host.faults.no_names) {
            crate::marks::mattered("names_fail");
            return Err(not_found("no name server answers"));
        }
        if name == "localhost" {
            return Ok((Ipv4Addr::LOCALHOST.into(), node));
        }
        let (named, _) =
            self.hosts.iter().find(|(_, host)| host.name == name).ok_or_else(|| not_found("no address"))?;
        let owner = self.names.misled.get(named).unwrap_or(named);
        if owner != named {
            crate::marks::mattered("stale_names");
        }
        if !self.names.delay.is_zero() {
            crate::marks::mattered("slow_names");
        }
        Ok((self.hosts[owner].ip.into(), *owner))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use metaq::env::Env;
    use metaq::net::{NoRequests, connect};

    use super::super::tests::{PORT, nodes};
    use super::*;
    use crate::testing::simulate;

    const SECOND: Duration = Duration::from_secs(1);

    /// Connects with the product's own connect function and a timeout of one second.
    async fn attempt(env: &Env) -> Result<(), String> {
        connect(env, PORT, Arc::new(NoRequests), SECOND).await.map(drop).map_err(|error| error.to_string())
    }

    #[test]
    fn a_slow_look_up_serves_later_attempts_and_errors_name_their_step() {
        simulate(1, |world| async move {
            let (client, server, _listener) = nodes(&world).await;
            let env = world.env(client);
            let network = world.network();
            network.fail_names(client, true);
            assert!(attempt(&env).await.unwrap_err().starts_with("the look-up of the name failed"));
            network.heal();
            network.slow_names(5 * SECOND);
            assert_eq!(attempt(&env).await.unwrap_err(), "the look-up of the name timed out");
            world.sleep(6 * SECOND).await;
            attempt(&env).await.expect("the look-up went on");

            network.heal();
            network.fail_names(client, true);
            world.sleep(6 * SECOND).await;
            attempt(&env).await.expect("the last answer is kept");

            network.heal();
            network.mislead_name(server, client);
            let refused = attempt(&env).await.unwrap_err();
            assert!(refused.ends_with(&format!("refused at {}:7000", world.ip(client))), "{refused}");
        });
    }
}
