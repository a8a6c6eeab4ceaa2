//! Compares whole routes with what an operator has told the brokers: addresses, queue counts, permissions and flags.

use std::collections::BTreeMap;
use std::time::Duration;

use metaq::config::broker::BrokerConfig;
use metaq::proto::body::{BrokerData, QueueData, TopicConfig, TopicRouteData, from_slice};
use metaq::proto::message::system::AUTO_CREATE_TOPIC;
use metaq::proto::remoting::response;

use crate::checkers::Violation;
use crate::client::{Remote, requests};
use crate::cluster::Cluster;
use crate::well_known::BROKER_PORT;
use crate::world::Verdict;

/// Routes get 3 s after a broker's restart. After a NameServer's restart or a cut, they get one registration period and
/// 25 s.
const MATCH: &str = "routes match the brokers' topics";

/// What one broker has acknowledged.
#[derive(Clone, Debug)]
pub(super) struct Told {
    pub topics: BTreeMap<String, TopicConfig>,
    pub config: BrokerConfig,
    /// `namesrvAddr` lists only so many NameServers.
    pub nameservers: usize,
}

impl Told {
    /// What a route has to show of this topic.
    fn queues(&self, topic: &str, broker_name: &str) -> Option<QueueData> {
        let template = TopicConfig::new(topic, self.config.default_topic_queue_nums, 7);
        let is_template = topic == AUTO_CREATE_TOPIC && self.config.auto_create_topic_enable;
        let config = if is_template { &template } else { self.topics.get(topic)? };
        let allowed = if self.config.broker_permission == 6 { !0 } else { self.config.broker_permission };
        Some(QueueData {
            broker_name: broker_name.to_owned(),
            perm: config.perm & allowed,
            read_queue_nums: config.read_queue_nums,
            topic_sys_flag: config.topic_sys_flag,
            write_queue_nums: config.write_queue_nums,
        })
    }
}

/// Every NameServer has exactly these routes now. `told` is by broker.
pub(super) async fn routes_match(cluster: &Cluster, told: &[Told], topics: &[&str]) -> Verdict {
    for (index, address) in cluster.nameserver_addresses().into_iter().enumerate() {
        let mut remote = Remote::new(cluster.world.env(cluster.admin), address);
        for topic in topics {
            let ask = requests::route(topic);
            let got = match remote.call(ask, Duration::from_secs(1)).await {
                Ok(answer) if answer.code == response::TOPIC_NOT_EXIST => Ok(TopicRouteData::default()),
                Ok(answer) => from_slice(&answer.body).map_err(|error| error.to_string()),
                Err(error) => Err(error.to_string()),
            };
            let expected = route(cluster, told, index, topic);
            if got.as_ref() != Ok(&expected) {
                return Err(Violation::new(MATCH, format!("ns-{index} has {got:?} for {topic}, not {expected:?}")));
            }
        }
    }
    Ok(())
}

fn route(cluster: &Cluster, told: &[Told], nameserver: usize, topic: &str) -> TopicRouteData {
    let mut route = TopicRouteData::default();
    for (index, told) in told.iter().enumerate().filter(|(_, told)| nameserver < told.nameservers) {
        let broker_name = cluster.broker_name(index);
        let Some(queues) = told.queues(topic, &broker_name) else { continue };
        let slaves = cluster.slaves.iter().filter(|slave| slave.broker == index).map(|slave| (slave.id, slave.node));
        let members = slaves.chain([(0, cluster.brokers[index])]);
        let broker_addrs =
            members.map(|(id, node)| (id as i64, format!("{}:{BROKER_PORT}", cluster.world.ip(node)))).collect();
        let cluster = told.config.broker_cluster_name.clone();
        route.broker_datas.push(BrokerData { broker_addrs, broker_name, cluster, ..BrokerData::default() });
        route.queue_datas.push(queues);
    }
    route
}
