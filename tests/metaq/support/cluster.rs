//! A NameServer and brokers in this process.

use metaq::actors::nameserver::{Beside, NameServerHandle};
use metaq::config::nameserver::NameServerSettings;
use metaq::config::security::SecurityConfig;
use metaq::env::{Env, real};
use metaq::proto::body::{ClusterInfo, TopicRouteData, from_slice};
use metaq::proto::remoting::{Command, request, response};
use tempfile::TempDir;

use super::{Broker, Client, any_port, eventually, free_port, query_route};

pub struct Cluster {
    pub env: Env,
    /// `broker-a`, `broker-b`, …; `None` for one that a test has stopped or taken.
    pub brokers: Vec<Option<Broker>>,
    nameserver: NameServerHandle,
    /// Connected to the NameServer.
    asker: Client,
    _directory: TempDir,
}

impl Cluster {
    /// Starts so many masters with `settings`, `key=value` a line, and waits until they are registered.
    pub async fn start(brokers: usize, settings: &str) -> Cluster {
        let mut cluster = Cluster::without_brokers().await;
        for letter in ('a'..).take(brokers) {
            let broker = cluster.start_broker(&format!("brokerName=broker-{letter}\n{settings}")).await;
            cluster.brokers.push(Some(broker));
        }
        eventually(async || cluster.info().await.broker_addr_table.len() == brokers).await;
        cluster
    }

    /// Masters with the default settings, each with so many queues of the topic `Orders`.
    pub async fn with_orders(brokers: usize, queues: i32) -> Cluster {
        let cluster = Cluster::start(brokers, "").await;
        cluster.make_topic("Orders", queues).await;
        cluster
    }

    pub async fn without_brokers() -> Cluster {
        let env = real::env();
        let directory = TempDir::new().unwrap();
        let nameserver = NameServerHandle::start(
            &env,
            NameServerSettings::default(),
            &SecurityConfig::default(),
            any_port(),
            directory.path(),
            Beside::default(),
        )
        .await
        .unwrap();
        let asker = Client::connect(nameserver.address()).await;
        Cluster { env, brokers: Vec::new(), nameserver, asker, _directory: directory }
    }

    /// Starts a broker that the test owns. It does not wait for its registration.
    pub async fn start_broker(&self, settings: &str) -> Broker {
        // Slaves find it again after a restart.
        Broker::start(&self.settings(&format!("haListenPort={}\n{settings}", free_port()))).await
    }

    /// `more`, after the line by which a broker finds this cluster.
    pub fn settings(&self, more: &str) -> String {
        format!("namesrvAddr={}\n{more}", self.nameserver())
    }

    pub fn nameserver(&self) -> String {
        self.nameserver.address().to_string()
    }

    pub fn broker(&self, index: usize) -> &Broker {
        self.brokers[index].as_ref().unwrap()
    }

    /// A client of the library, of its own, as another process would have.
    pub fn client(&self) -> metaq::client::Client {
        metaq::client::Client::new(&self.nameserver()).unwrap()
    }

    /// Makes a topic with `queues` queues on every broker, and waits until its route says so.
    pub async fn make_topic(&self, topic: &str, queues: i32) {
        self.client().admin().create_topic(topic, queues).await.unwrap();
        let brokers = self.brokers.iter().flatten().count();
        eventually(async || self.route(topic).await.queue_datas.len() == brokers).await;
    }

    /// Empty if the topic has none.
    pub async fn route(&self, topic: &str) -> TopicRouteData {
        let answer = self.asker.ask(query_route(topic)).await;
        match answer.code {
            response::TOPIC_NOT_EXIST => TopicRouteData::default(),
            _ => from_slice(&answer.body).unwrap(),
        }
    }

    /// Waits until the topic's route has the queues and the addresses of exactly these brokers.
    pub async fn wait_route(&self, topic: &str, brokers: &[&str]) {
        let are_expected = |mut names: Vec<String>| {
            names.sort();
            names == brokers
        };
        eventually(async || {
            let route = self.route(topic).await;
            are_expected(route.queue_datas.into_iter().map(|queues| queues.broker_name).collect())
                && are_expected(route.broker_datas.into_iter().map(|broker| broker.broker_name).collect())
        })
        .await;
    }

    /// Waits until the NameServer names exactly these ids of `broker-a`.
    pub async fn wait_members(&self, ids: &[i64]) {
        let are_expected =
            |info: ClusterInfo| info.broker_addr_table.get("broker-a")?.broker_addrs.keys().eq(ids).then_some(());
        eventually(async || are_expected(self.info().await)).await;
    }

    pub async fn stop_broker(&mut self, index: usize) {
        self.brokers[index].take().unwrap().stop().await;
    }

    pub async fn stop_nameserver(self) {
        self.nameserver.stop().await;
    }

    async fn info(&self) -> ClusterInfo {
        from_slice(&self.asker.get(Command::request(request::GET_BROKER_CLUSTER_INFO)).await.body).unwrap()
    }
}
