//! Tells the controllers of a store whose broker has not started yet.

use std::sync::Arc;
use std::time::Duration;

use super::links::Links;
use crate::config::broker::BrokerSettings;
use crate::env::Env;
use crate::proto::controller::Heartbeat;

/// Sends the heartbeats of a broker that is opening its store, until it is dropped.
pub(crate) struct Announcement(Arc<Links>);

impl Announcement {
    pub(crate) fn start(env: &Env, settings: &BrokerSettings) -> Announcement {
        let config = &settings.config;
        let links = Links::new(env, settings.controllers(), Duration::from_millis(config.broker_heartbeat_interval));
        let host = Some(config.broker_ip1.clone()).filter(|host| !host.is_empty());
        let address = format!("{}:{}", host.unwrap_or_else(|| env.net.own_address().to_string()), config.listen_port);
        let name = config.broker_name.clone();
        let start = env.rng.next_u64() >> 11;
        links.tell(Heartbeat { name, start, opening: Some(address), ..Heartbeat::default() }, |_, _| true);
        Announcement(links)
    }
}

impl Drop for Announcement {
    fn drop(&mut self) {
        self.0.stop();
    }
}
