//! A NameServer against its reference model: each request goes to both, and then all routes are compared.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::nameserver::ORDER_TOPIC_CONFIG;
use metaq::proto::body::route::GetBrokerMemberGroupResponseBody;
use metaq::proto::body::{KvTable, TopicList, from_slice, to_vec};
use metaq::proto::remoting::response::{SUCCESS, SYSTEM_ERROR};
use metaq::proto::remoting::{Command, request};
use serde::de::DeserializeOwned;

use super::pretender::{Pretender, TOPICS, ZONES, ha_address, register};
use super::route_model::{Name, Registered, RouteModel};
use crate::checkers::Violation;
use crate::client::{Remote, requests};
use crate::cluster::Cluster;
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::trace::What;
use crate::world::{NodeId, Verdict, World};

/// Every response of a NameServer is that of the model.
pub const MODEL: Scenario = Scenario {
    name: "nameserver_model",
    mark: "a late registration was ignored",
    story: "masters and slaves register, change, fall silent and take each other's place, also late and over old connections, \
            while an operator changes routes; every response is that of the reference model",
    draft: |d| {
        d.lan().draw_for_nameservers("scanNotActiveBrokerInterval", &[100, 1_000, 5_000]);
        for key in SWITCHES.into_iter().chain(["needWaitForService", "notifyMinBrokerIdChanged"]) {
            d.draw_for_nameservers(key, &[false, true]);
        }
        d.draw_for_nameservers("waitSecondsForService", &[3, 8]).draw_for_nameservers("maxKvConfigEntries", &[3, 100]);
        d.draw_for_nameservers("maxBrokers", &[4, 100, 100]).draw_for_nameservers("maxRouteEntries", &[5, 100, 100]);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// The time between a broker's timeout and the next scan is exempt.
/// INV-NS-1, INV-NS-2.
const NAME: &str = "a NameServer answers as its reference model";
/// Settings that an operator also changes by request.
const SWITCHES: [&str; 6] = [
    "orderMessageEnable",
    "returnOrderTopicConfigToBroker",
    "supportActingMaster",
    "deleteTopicWithBrokerRegistration",
    "enableAllTopicList",
    "enableTopicList",
];
/// Cluster, broker name, first broker id and address.
const PROCESSES: [(Name, Name, i64, Name); 5] = [
    ("one", "a", 0, "a0:1"),
    ("one", "a", 1, "a1:1"),
    ("one", "a", 2, "a2:1"),
    ("two", "b", 0, "b0:1"),
    ("two", "b", 1, "b1:1"),
];
const STEPS: usize = 220;
/// A run ends before the NameServer closes connections that were idle for 120 s.
const SPAN: Duration = Duration::from_secs(95);
/// Longer than one step with its comparison takes on a LAN.
const MARGIN: Duration = Duration::from_millis(100);

struct Lockstep {
    world: World,
    cluster: Cluster,
    model: RouteModel,
    random: Stream,
    /// By the order in which the NameServer accepted them. The first is the operator's.
    connections: BTreeMap<u64, Remote>,
    accepted: u64,
    processes: Vec<Pretender>,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    // The real broker takes no part.
    world.kill(cluster.brokers[0]);
    world.disk(cluster.nameservers[0]).make_steady();
    world.sleep(MARGIN).await;
    let model = RouteModel::new(plan.nameserver_config().unwrap_or_default());
    let mut random = world.random("lockstep");
    let processes = PROCESSES.iter().map(|process| Pretender::new(*process, &mut random)).collect();
    let connections = BTreeMap::new();
    let mut run = Lockstep { world: world.clone(), cluster, model, random, connections, accepted: 0, processes };
    run.connect().await?;
    // A NameServer remembers the first broker name some time after its registration: one namespace and one key. The real broker
    // may have died before that, so its name is entered here.
    let name = Command::request(request::PUT_KV_CONFIG).with("namespace", "METAQ_BROKER_NAMES");
    let entered = run.call(0, name.with("key", "broker-0").with("value", "DefaultCluster")).await?;
    same("the code for a broker's name", entered.code, SUCCESS)?;
    run.model.other_entries = 2;
    run.wait_for_service().await?;
    for _ in (0..STEPS).take_while(|_| world.now() < SPAN) {
        if run.random.chance(80) {
            world.sleep(Duration::from_millis(run.random.below(3_000))).await;
        }
        run.let_expire().await;
        match run.random.chance(800) {
            true => run.broker_acts().await?,
            false => run.operator_acts().await?,
        }
        run.compare().await?;
    }
    Ok(())
}

fn same<T: PartialEq + Debug>(what: &str, got: T, expected: T) -> Verdict {
    if got == expected {
        return Ok(());
    }
    Err(Violation::new(NAME, format!("{what} is {got:?}, the model says {expected:?}")))
}

/// `None` for a response that is an error.
fn body<T: DeserializeOwned>(answer: &Command) -> Option<T> {
    from_slice(&answer.body).ok().filter(|_| answer.code == SUCCESS)
}

fn route_of(topic: Name) -> Command {
    requests::route(topic)
}

impl Lockstep {
    async fn wait_for_service(&mut self) -> Verdict {
        if !self.model.settings.need_wait_for_service {
            return Ok(());
        }
        // The NameServer started with the run.
        let ready_at = Duration::from_secs(self.model.settings.wait_seconds_for_service);
        if let Some(wait) = ready_at.checked_sub(self.world.now() + MARGIN) {
            self.world.sleep(wait).await;
            same("the code of an early route", self.call(0, route_of(TOPICS[0])).await?.code, SYSTEM_ERROR)?;
        }
        self.world.sleep(2 * MARGIN).await;
        Ok(())
    }

    /// Between the end of a broker's time and the next scan either response would be right, so that time is skipped.
    async fn let_expire(&mut self) {
        let scan = Duration::from_millis(self.model.settings.scan_not_active_broker_interval);
        while let Some((at, connection)) = self.model.next_expiry().filter(|(at, _)| *at < self.world.now() + MARGIN) {
            self.world.sleep((at + scan + MARGIN).saturating_sub(self.world.now())).await;
            self.model.close(connection);
            // Its connection stays open here, or closing it would remove the broker in place of the expiry.
            self.processes.iter_mut().for_each(|process| process.connections.retain(|open| *open != connection));
        }
    }

    async fn broker_acts(&mut self) -> Verdict {
        let index = self.random.below(PROCESSES.len() as u64) as usize;
        let action = self.random.below(20);
        let open = self.processes[index].connections.len();
        if open == 0 || open == 1 && self.random.chance(200) {
            let new = self.connect().await?;
            self.processes[index].connections.push(new);
        }
        let process = &mut self.processes[index];
        let now = self.world.now();
        let connection = *self.random.pick(&process.connections);
        let broker = process.now.broker;
        let address = process.now.address;
        let version = process.now.version;
        match action {
            0 => {
                process.connections.retain(|open| *open != connection);
                self.connections.remove(&connection);
                self.model.close(connection);
                self.world.sleep(MARGIN / 5).await;
                Ok(())
            }
            1 | 2 => {
                let goodbye = process.request(request::UNREGISTER_BROKER);
                self.model.unregister(connection, &process.now);
                same("the code of UNREGISTER_BROKER", self.call(connection, goodbye).await?.code, SUCCESS)
            }
            3 | 4 => {
                let heartbeat = process.request(request::BROKER_HEARTBEAT);
                self.model.hear(now, connection, broker, address);
                same("the code of BROKER_HEARTBEAT", self.call(connection, heartbeat).await?.code, SUCCESS)
            }
            5 | 6 => {
                let query = process.request(request::QUERY_DATA_VERSION).with_body(to_vec(&version));
                let known = self.model.hear(now, connection, broker, address);
                let answer = self.call(connection, query).await?;
                same(
                    "`changed` of QUERY_DATA_VERSION",
                    answer.ext("changed"),
                    Some(&*(known != Some(version)).to_string()),
                )?;
                same("the registered data version", body(&answer), known)
            }
            _ => self.register(index, connection).await,
        }
    }

    async fn register(&mut self, index: usize, connection: u64) -> Verdict {
        if self.random.chance(500) {
            self.processes[index].change(&mut self.random);
        }
        let told = self.processes[index].registration(&mut self.random);
        let is_intact = self.random.chance(970);
        self.world.note(NodeId::WORLD, What::Asked, &[connection], &format!("{told:?}"));
        let expected = is_intact.then(|| self.model.register(self.world.now(), connection, &told)).flatten();
        let command = register(&told, self.random.chance(500), is_intact);
        let answer = self.call(connection, command).await?;
        let master = answer.ext("masterAddr");
        let displaced = answer.ext("displacedBrokerAddr");
        let got = Registered { master, displaced, outranked_by: answer.ext("outrankingBrokerAddr") };
        let is_taken = expected.is_some();
        same(&format!("the response to {told:?}"), (answer.code == SUCCESS).then_some(got), expected)?;
        same("the master's HA address", answer.ext("haServerAddr"), master.map(ha_address).as_deref())?;
        let orders =
            self.model.orders.clone().filter(|_| is_taken && self.model.settings.return_order_topic_config_to_broker);
        same("the table of ordered topics", body::<KvTable>(&answer).map(|body| body.table), orders)
    }

    async fn operator_acts(&mut self) -> Verdict {
        let (cluster, broker, ..) = *self.random.pick(&PROCESSES);
        let topic = *self.random.pick(&TOPICS);
        let order = |code| Command::request(code).with("namespace", ORDER_TOPIC_CONFIG).with("key", topic);
        let (command, is_done) = match self.random.below(9) {
            action @ 0..=2 => {
                let (code, field) = match action {
                    0 => (request::ADD_WRITE_PERM_OF_BROKER, "addTopicCount"),
                    _ => (request::WIPE_WRITE_PERM_OF_BROKER, "wipeTopicCount"),
                };
                let count = self.model.set_writable(broker, action == 0).to_string();
                let answer = self.call(0, Command::request(code).with("brokerName", broker)).await?;
                return same(field, answer.ext(field), Some(&*count));
            }
            3 => {
                let only = self.random.chance(500).then_some(cluster);
                self.model.delete_topic(topic, only);
                let delete = Command::request(request::DELETE_TOPIC_IN_NAMESRV).with("topic", topic);
                (delete.with("clusterName", only.unwrap_or_default()), true)
            }
            4 | 5 => {
                let value = format!("{broker}:{}", self.random.between(1, 8));
                (order(request::PUT_KV_CONFIG).with("value", &value), self.model.put_order(topic, &value))
            }
            6 => {
                self.model.orders.iter_mut().for_each(|orders| drop(orders.remove(topic)));
                (order(request::DELETE_KV_CONFIG), true)
            }
            _ => {
                let text = format!("{}={}\n", self.random.pick(&SWITCHES), self.random.chance(500));
                let is_legal = self.model.settings.apply(&text).is_ok();
                (Command::request(request::UPDATE_NAMESRV_CONFIG).with_body(text), is_legal)
            }
        };
        let what = format!("the success of request {}", command.code);
        same(&what, self.call(0, command).await?.code == SUCCESS, is_done)
    }

    async fn compare(&mut self) -> Verdict {
        for topic in TOPICS {
            let zone = self.random.pick(&ZONES).filter(|_| self.random.chance(300));
            let near = |zone| route_of(topic).with("__ZONE_MODE", "true").with("__ZONE_NAME", zone);
            let answer = self.call(0, zone.map_or_else(|| route_of(topic), near)).await?;
            same(&format!("the route of {topic} for zone {zone:?}"), body(&answer), self.model.route(topic, zone))?;
        }
        let (cluster, broker, ..) = *self.random.pick(&PROCESSES);
        let mut info = self.model.cluster_info();
        let all = self.model.settings.enable_all_topic_list;
        let others = self.model.settings.enable_topic_list;
        let (code, topics) = match self.random.below(8) {
            0 => (request::GET_ALL_TOPIC_LIST_FROM_NAMESERVER, all.then(|| self.model.topics(None, 0))),
            1 => (request::GET_TOPICS_BY_CLUSTER, others.then(|| self.model.topics(Some(cluster), 0))),
            2 => (request::GET_UNIT_TOPIC_LIST, others.then(|| self.model.topics(None, 1))),
            3 => (request::GET_HAS_UNIT_SUB_TOPIC_LIST, others.then(|| self.model.topics(None, 2))),
            4 => {
                let ask = Command::request(request::GET_BROKER_MEMBER_GROUP).with("clusterName", cluster);
                let got =
                    body::<GetBrokerMemberGroupResponseBody>(&self.call(0, ask.with("brokerName", broker)).await?);
                let members = info.broker_addr_table.remove(broker).unwrap_or_default().broker_addrs;
                return same(
                    &format!("the group {broker}"),
                    got.map(|got| got.broker_member_group.broker_addrs),
                    Some(members),
                );
            }
            _ => {
                let answer = self.call(0, Command::request(request::GET_BROKER_CLUSTER_INFO)).await?;
                return same("the cluster info", body(&answer), Some(info));
            }
        };
        let answer = self.call(0, Command::request(code).with("cluster", cluster)).await?;
        same(
            &format!("the topic list of request {code}"),
            body::<TopicList>(&answer).map(|list| list.topic_list),
            topics,
        )
    }

    /// Opens a connection and returns its number.
    async fn connect(&mut self) -> Result<u64, Violation> {
        let number = self.accepted;
        let env = self.world.env(self.cluster.admin);
        self.accepted += 1;
        self.connections.insert(number, Remote::new(env, &self.cluster.nameserver_addresses()[0]));
        self.call(number, Command::request(request::GET_BROKER_CLUSTER_INFO)).await.map(|_| number)
    }

    async fn call(&mut self, connection: u64, command: Command) -> Result<Command, Violation> {
        let remote = self.connections.get_mut(&connection).expect("only open connections are used");
        let code = command.code;
        let answer = remote.call(command, Duration::from_secs(1)).await;
        answer.map_err(|error| Violation::new(NAME, format!("request {code} on connection {connection}: {error}")))
    }
}
