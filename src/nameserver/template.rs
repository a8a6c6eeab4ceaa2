//! Disables automatic topic creation in a cluster while one of its replica groups is down.
//!
//! A producer that finds no route asks for the route of the template topic `TBW102`, and its send creates the topic at
//! one of that route's brokers. But the topic may already exist at the missing group, with a message type and with
//! ordered keys in its queues.

use super::NameServer;
use crate::proto::body::TopicRouteData;
use crate::proto::roster::KNOWN_NAMES;

/// A replica group that the controllers list.
pub(crate) struct ManagedGroup {
    pub name: String,
    pub cluster: String,
}

impl NameServer {
    /// Updates the controllers' list of replica groups. Call it before a request for the template's route.
    pub(crate) fn set_managed_groups(&mut self, groups: Vec<ManagedGroup>) {
        self.managed_groups = groups;
    }

    /// Removes the clusters with a missing replica group from the template's route. If no broker is left, the error is
    /// the remark for the response.
    pub(super) fn narrow_template(&self, route: &mut TopicRouteData) -> Result<(), String> {
        for (name, cluster) in self.missing_groups() {
            let TopicRouteData { broker_datas, queue_datas, .. } = route;
            broker_datas.retain(|broker| broker.cluster != cluster);
            queue_datas.retain(|queues| broker_datas.iter().any(|broker| broker.broker_name == queues.broker_name));
            if broker_datas.is_empty() {
                crate::sometimes!("the template's route was withheld while a replica group was down");
                return Err(format!(
                    "no send creates a topic while {name} is down, which may have it; start {name}, or run \
                     `metaq broker retire {name}`"
                ));
            }
        }
        Ok(())
    }

    /// The name and cluster of each replica group whose topics are unknown here. A group without failover that has
    /// unregistered counts only if it had key queues: RocketMQ's operators remove a broker that way, but every restart
    /// unregisters too.
    fn missing_groups(&self) -> impl Iterator<Item = (&str, &str)> {
        let is_listed = |name: &str| self.kv.get(KNOWN_NAMES, name).is_some();
        let lost = self.routes.unrouted.list().into_iter().filter(move |it| it.lost && is_listed(&it.broker_name));
        let managed = self.managed_groups.iter().map(|group| (&*group.name, &*group.cluster));
        let stopped = self.routes.departed.with_keys().filter_map(|name| Some((name, self.kv.get(KNOWN_NAMES, name)?)));
        let expected = managed.chain(lost.map(|broker| (&*broker.broker_name, &*broker.cluster))).chain(stopped);
        expected.filter(|(name, _)| self.routes.topics.count_of(name) == 0)
    }
}
