//! The machines that faults can hit, and helpers that pick a fault's parameters at random.

use crate::random::Stream;

/// The names of a plan's machines, by role.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roster {
    pub nameservers: Vec<String>,
    /// The master of each broker name.
    pub brokers: Vec<String>,
    /// The slaves of all masters.
    pub slaves: Vec<String>,
    /// Producers and consumers.
    pub clients: Vec<String>,
}

impl Roster {
    /// NameServers and brokers, slaves among them.
    pub fn servers(&self) -> Vec<String> {
        self.nameservers.iter().chain(&self.brokers).chain(&self.slaves).cloned().collect()
    }

    /// All machines.
    pub fn all(&self) -> Vec<String> {
        self.servers().into_iter().chain(self.clients.iter().cloned()).collect()
    }
}

/// The source of a fault's random parameters. Every fault has a separate random stream.
pub struct Draw<'a> {
    pub random: Stream,
    pub roster: &'a Roster,
}

impl<'a> Draw<'a> {
    /// Panics if `roster` has no broker.
    pub fn new(random: Stream, roster: &'a Roster) -> Draw<'a> {
        assert!(!roster.brokers.is_empty(), "a plan has a broker");
        Draw { random, roster }
    }

    /// A random broker. If there are slaves, it is a slave in half of all cases.
    pub fn broker(&mut self) -> String {
        if self.roster.slaves.is_empty() || self.random.below(2) == 0 {
            return self.random.pick(&self.roster.brokers).clone();
        }
        self.random.pick(&self.roster.slaves).clone()
    }

    /// A random broker, or now and then a NameServer.
    pub fn server(&mut self) -> String {
        let nameserver = !self.roster.nameservers.is_empty() && self.random.below(4) == 0;
        if nameserver {
            return self.random.pick(&self.roster.nameservers).clone();
        }
        self.broker()
    }

    /// A random master or slave, each machine with the same probability.
    pub fn member(&mut self) -> String {
        let members: Vec<String> = self.roster.brokers.iter().chain(&self.roster.slaves).cloned().collect();
        self.random.pick(&members).clone()
    }

    /// A random server or client.
    pub fn machine(&mut self) -> String {
        let all = self.roster.all();
        self.random.pick(&all).clone()
    }

    /// A random machine that calls NameServers: a broker or a client.
    pub fn caller(&mut self) -> String {
        let Roster { brokers, slaves, clients, .. } = self.roster;
        let callers: Vec<&String> = brokers.iter().chain(slaves).chain(clients).collect();
        (*self.random.pick(&callers)).clone()
    }

    /// Two different machines, of which at least one is a server; the same twice if there is only one.
    pub fn pair(&mut self) -> (String, String) {
        let server = self.server();
        let others: Vec<String> = self.roster.all().into_iter().filter(|name| *name != server).collect();
        let other = if others.is_empty() { server.clone() } else { self.random.pick(&others).clone() };
        if self.random.below(2) == 0 { (server, other) } else { (other, server) }
    }

    /// A duration in microseconds: of any order of magnitude from 1 ms up to `longest_ms`.
    pub fn us_up_to(&mut self, longest_ms: u64) -> u64 {
        let mut scales = vec![longest_ms];
        while scales.last().is_some_and(|scale| *scale >= 20) {
            scales.push(scales[scales.len() - 1] / 10);
        }
        let scale = *self.random.pick(&scales);
        self.random.between(1, scale.max(1) * 1_000)
    }
}
