//! An operator changes topics and settings of running brokers. A change is in every route when it is acknowledged, and again
//! soon after a fault.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{FutureExt, join};
use metaq::config::broker::BrokerSettings;
use metaq::nameserver::ORDER_TOPIC_CONFIG;
use metaq::proto::body::{DataVersion, TopicConfig, TopicConfigList, TopicConfigSerializeWrapper, from_slice, to_vec};
use metaq::proto::message::system::{AUTO_CREATE_TOPIC, SELF_TEST_TOPIC};
use metaq::proto::remoting::requests::UpdateAndCreateTopic;
use metaq::proto::remoting::response::{SUCCESS, SYSTEM_BUSY, TOPIC_NOT_EXIST};
use metaq::proto::remoting::{Command, request};

use super::whole_routes::{Told, routes_match};
use crate::bounds::TCP_TIMEOUT;
use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{self, SendMessage};
use crate::cluster::{Cluster, START_LIMIT};
use crate::faults::{Draw, Fault, NetFault, ProcessFault};
use crate::payload::body_of;
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::stage::begin_faults;
use crate::trace::What;
use crate::triggers::{self, Moment};
use crate::well_known::{BROKER_PORT, QUEUES, TOPIC};
use crate::world::{NodeId, Verdict, World};

/// Routes follow the brokers' topic tables.
pub const CHANGES: Scenario = Scenario {
    name: "route_changes",
    mark: "the queues or the permission of a routed topic changed",
    story: "topics are created, resized, closed and deleted, and brokers change their permission and their NameServers, while \
            both restart; whole routes match the brokers' tables",
    draft: |d| {
        let slaves = d.random("slaves").below(2);
        d.lan().nameservers(2..=2).brokers(1..=2 - slaves).slaves(slaves..=slaves).own_clients(&[], 1);
        d.draw("autoCreateTopicEnable", &[true, false]).draw("defaultTopicQueueNums", &[8, 3]);
        d.draw("validateSystemTopicWhenUpdateTopic", &[true, false]).draw("topicsMax", &[22, 24]);
        d.draw_for_nameservers("returnOrderTopicConfigToBroker", &[true, true, false]);
        d.aimed_fault(2..=3, "trouble", &[Moment::Step(BEGINS.to_owned()), Moment::Step(DONE.to_owned())], trouble);
        let mut random = d.random("when");
        d.each_fault(|timed| {
            timed.at_us = 0;
            let Some(trigger) = &mut timed.after else { return };
            trigger.nth = random.between(1, STEPS) as u32;
            trigger.delay_us %= 3_000;
        });
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const STEPS: u64 = 36;
const BEGINS: &str = "a change begins";
const DONE: &str = "a change is acknowledged";
const TOPICS: [&str; 3] = ["parcels", "bills", "letters"];
/// INV-CFG-3.
const KEPT: &str = "topics are kept";
/// Longer than a registration and a fault's delay take on a LAN.
const MOMENT: Duration = Duration::from_millis(50);
/// A broker that serves has registered within this time.
const REGISTERED: Duration = Duration::from_secs(3);
/// A broker's connection attempt takes up to 3 s, and it tries again 5 s after a failure.
const RETRY: Duration = Duration::from_secs(9);

/// Only `ns-0` is cut off: brokers leave `ns-1`, and a goodbye that is lost would keep them there until they expire.
fn trouble(d: &mut Draw<'_>) -> Fault {
    let machine = d.server();
    let down_us = d.us_up_to(2_000);
    match d.random.below(5) {
        0 => Fault::Net(NetFault::Cut { a: d.broker(), b: "ns-0".to_owned(), for_us: d.us_up_to(30_000) }),
        1 | 2 => Fault::Process(ProcessFault::Kill { machine, down_us }),
        _ => Fault::Process(ProcessFault::PowerCut { machine, down_us }),
    }
}

struct Changes {
    cluster: Cluster,
    random: Stream,
    /// By broker.
    told: Vec<Told>,
    /// The last table of each broker.
    tables: Vec<TopicConfigSerializeWrapper>,
    faults_seen: usize,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    cluster.members().iter().chain(&cluster.nameservers).for_each(|node| world.disk(*node).make_steady());
    world.sleep(REGISTERED).await;
    // The cluster's own topic never changes. Its route shows that a broker is registered.
    let topics = [(TOPIC.to_owned(), TopicConfig::new(TOPIC, QUEUES as i32, 6))].into();
    let told = Told { topics, config: cluster.config.clone(), nameservers: plan.nameservers };
    let told = vec![told; plan.brokers];
    let tables = vec![Default::default(); plan.brokers];
    let mut changes = Changes { cluster, random: world.random("operator"), told, tables, faults_seen: 0 };
    begin_faults(&world, &plan);
    for _ in 0..STEPS {
        let broker = changes.random.below(plan.brokers as u64) as usize;
        changes.act(broker).await?;
        world.step(DONE);
        changes.compare(broker).await?;
    }
    triggers::end(&world).await;
    changes.compare(0).await?;
    changes.order_a_topic(plan.nameserver_config().is_ok_and(|it| it.return_order_topic_config_to_broker)).await
}

fn update(config: &TopicConfig) -> Command {
    requests::put_topic(&UpdateAndCreateTopic {
        write_queue_nums: config.write_queue_nums,
        perm: config.perm,
        topic_sys_flag: config.topic_sys_flag,
        ..requests::topic_header(&config.topic_name, config.read_queue_nums as u32)
    })
}

fn update_all(topic_config_list: Vec<TopicConfig>) -> Command {
    Command::request(request::UPDATE_AND_CREATE_TOPIC_LIST).with_body(to_vec(&TopicConfigList { topic_config_list }))
}

impl Changes {
    async fn act(&mut self, broker: usize) -> Verdict {
        let topic = *self.random.pick(&TOPICS);
        let action = self.random.below(16);
        if action == 0 && self.cluster.slaves.is_empty() {
            return self.change_nameservers(broker).await;
        }
        self.cluster.world.step(BEGINS);
        let told = &self.told[broker];
        match action {
            1 => {
                let permission = if told.config.broker_permission == 6 { *self.random.pick(&[4, 2]) } else { 6 };
                self.set(broker, "brokerPermission", permission).await
            }
            2 => self.set(broker, "autoCreateTopicEnable", !told.config.auto_create_topic_enable).await,
            3 => self.refusals(broker).await,
            4..=6 if told.topics.contains_key(topic) => {
                self.told[broker].topics.remove(topic);
                self.expect(broker, requests::delete_topic(topic), SUCCESS).await
            }
            4..=7 if !told.topics.contains_key(topic) && told.config.is_writable() => {
                self.first_send(broker, topic).await
            }
            8 => {
                let configs = TOPICS[..2].iter().map(|topic| self.changed(broker, topic)).collect();
                self.expect(broker, update_all(configs), SUCCESS).await
            }
            9..=11 => {
                // The second change comes while the first one is saved or registered.
                let [first, second] = [TOPICS[1], TOPICS[2]].map(|topic| update(&self.changed(broker, topic)));
                let pause = self.cluster.world.sleep(Duration::from_micros(self.random.below(2_000)));
                let later = pause.then(|()| self.expect(broker, second, SUCCESS));
                let (first, second) = join(self.expect(broker, first, SUCCESS), later).await;
                first.and(second)
            }
            _ => {
                let config = self.changed(broker, topic);
                self.expect(broker, update(&config), SUCCESS).await
            }
        }
    }

    /// Draws a new value for one field of a topic, and notes it as told.
    fn changed(&mut self, broker: usize, topic: &str) -> TopicConfig {
        let told = &mut self.told[broker];
        let random = &mut self.random;
        let before = told.topics.get(topic).cloned();
        let config = told.topics.entry(topic.to_owned()).or_insert_with(|| TopicConfig::new(topic, 4, 6));
        match random.below(4) {
            0 => config.read_queue_nums = random.between(1, 8) as i32,
            1 => config.write_queue_nums = random.between(1, 8) as i32,
            // A compressed registration has no system flags.
            2 if !told.config.compressed_register => config.topic_sys_flag = random.below(4) as i32,
            _ => config.perm = *random.pick(&[2, 4, 6]),
        }
        crate::sometimes!(
            before.is_some_and(|it| it != *config),
            "the queues or the permission of a routed topic changed"
        );
        config.clone()
    }

    async fn first_send(&mut self, broker: usize, topic: &str) -> Verdict {
        let told = &mut self.told[broker];
        let asked = self.random.between(1, 10) as i32;
        let send = SendMessage { template_queues: asked, ..SendMessage::new(topic, 0) };
        let creates = told.config.auto_create_topic_enable;
        if creates {
            let queues = asked.min(told.config.default_topic_queue_nums);
            told.topics.insert(topic.to_owned(), TopicConfig::new(topic, queues, 6));
        }
        let send = send.command(body_of(self.cluster.world.next_message(), 20));
        self.expect(broker, send, if creates { SUCCESS } else { TOPIC_NOT_EXIST }).await
    }

    /// A system topic, and one topic more than `topicsMax`.
    async fn refusals(&mut self, broker: usize) -> Verdict {
        let answer = self.call(broker, update(&TopicConfig::new(SELF_TEST_TOPIC, 1, 6))).await?;
        if (answer.code == SUCCESS) == self.told[broker].config.validate_system_topic {
            return Err(Violation::new(KEPT, format!("a change of a system topic got code {}", answer.code)));
        }
        let room = self.cluster.config.topics_max - self.table(broker).await?.topic_config_table.len();
        let extra = |number: usize| TopicConfig::new(format!("extra-{number}"), 1, 6);
        // A list that is too long creates nothing, or the next one would not fit.
        for (numbers, code) in [(room..2 * room + 1, SYSTEM_BUSY), (0..room, SUCCESS), (room..room + 1, SYSTEM_BUSY)] {
            self.expect(broker, update_all(numbers.map(extra).collect()), code).await?;
        }
        for number in 0..room {
            self.expect(broker, requests::delete_topic(&extra(number).topic_name), SUCCESS).await?;
        }
        Ok(())
    }

    /// Not under faults: a broker that dies before its goodbye stays in the routes until it expires.
    async fn change_nameservers(&mut self, broker: usize) -> Verdict {
        self.cluster.world.sleep(MOMENT).await;
        self.compare(broker).await?;
        let all = self.cluster.nameserver_addresses();
        let listed = if self.told[broker].nameservers == all.len() { 1 } else { all.len() };
        self.told[broker].nameservers = listed;
        self.set(broker, "namesrvAddr", all[..listed].join(";")).await
    }

    /// A topic with key queues at a NameServer is marked as ordered at the broker's next registration.
    async fn order_a_topic(&mut self, is_returned: bool) -> Verdict {
        let put = Command::request(request::PUT_KV_CONFIG).with("namespace", ORDER_TOPIC_CONFIG).with("key", "ordered");
        let mut remote =
            Remote::new(self.cluster.world.env(self.cluster.admin), &self.cluster.nameserver_addresses()[0]);
        let is_put = remote.call(put.with("value", "broker-0:1"), REGISTERED).await.is_ok_and(|it| it.code == SUCCESS);
        self.expect(0, update(&TopicConfig::new("ordered", 1, 6)), SUCCESS).await?;
        self.cluster.world.sleep(MOMENT).await;
        match self.table(0).await?.topic_config_table.get("ordered").map(|topic| topic.order) {
            order if is_put && order == Some(is_returned) => Ok(()),
            order => Err(Violation::new("brokers learn of ordered topics", format!("broker-0 has order {order:?}"))),
        }
    }

    /// The response to a changed setting does not wait for the NameServers.
    async fn set(&mut self, broker: usize, key: &str, value: impl ToString) -> Verdict {
        let value = value.to_string();
        let mut settings = BrokerSettings::from(self.told[broker].config.clone());
        settings.set(key, &value).expect("the setting exists");
        self.told[broker].config = settings.config;
        let change = requests::configure(format!("{key}={value}\n"));
        self.expect(broker, change, SUCCESS).await?;
        self.cluster.world.sleep(MOMENT).await;
        Ok(())
    }

    /// Without a fault since the last comparison, the first look counts.
    async fn compare(&mut self, broker: usize) -> Verdict {
        let world = self.cluster.world.clone();
        let mut deadline = world.now();
        loop {
            let verdict =
                routes_match(&self.cluster, &self.told, &[&TOPICS[..], &[TOPIC, AUTO_CREATE_TOPIC]].concat()).await;
            match self.outlast_faults().await {
                Some(patience) => deadline = deadline.max(world.now() + patience),
                None if verdict.is_ok() => return self.compare_table(broker).await,
                None if world.now() >= deadline => return verdict,
                None => world.sleep(Duration::from_secs(2)).await,
            }
        }
    }

    /// Waits until the faults since the last call are over, and returns how long routes may be wrong after that.
    async fn outlast_faults(&mut self) -> Option<Duration> {
        let world = &self.cluster.world;
        let faults =
            world.noted(NodeId::WORLD, |noted| (noted.what == What::Fault).then(|| (noted.at, noted.words.clone())));
        let mut patience = None;
        for (at, words) in &faults[std::mem::replace(&mut self.faults_seen, faults.len())..] {
            let fault: Fault = serde_json::from_str(words).expect("a fault is noted as JSON");
            // After a cut a registration may hang until TCP gives up.
            let is_cut = matches!(fault, Fault::Net(_));
            let over_at = *at + fault.lasts() + if is_cut { TCP_TIMEOUT + RETRY } else { REGISTERED };
            world.sleep(over_at.saturating_sub(world.now())).await;
            // A broker notices that a NameServer has restarted, or has given its connection up, only when it registers next.
            let period = Duration::from_millis(self.cluster.config.register_name_server_period);
            let at_nameserver = is_cut || fault.machine().is_some_and(|machine| machine.starts_with("ns-"));
            patience = patience.max(Some(if at_nameserver { period + TCP_TIMEOUT + RETRY } else { Duration::ZERO }));
        }
        patience
    }

    /// The broker has what it acknowledged, and a changed table has a higher data version.
    async fn compare_table(&mut self, broker: usize) -> Verdict {
        let table = self.table(broker).await?;
        let name = self.cluster.broker_name(broker);
        for topic in TOPICS {
            let found = table.topic_config_table.get(topic);
            let told = self.told[broker].topics.get(topic);
            if found != told {
                return Err(Violation::new(
                    KEPT,
                    format!("{name} has {found:?} for {topic}, acknowledged was {told:?}"),
                ));
            }
        }
        let before = std::mem::replace(&mut self.tables[broker], table);
        let table = &self.tables[broker];
        let DataVersion { counter, .. } = before.data_version;
        if table.data_version.counter < counter + i64::from(table.topic_config_table != before.topic_config_table) {
            let finding = format!("{name} went from version {counter} to {}", table.data_version.counter);
            return Err(Violation::new("a changed topic table has a new version", finding));
        }
        Ok(())
    }

    async fn table(&self, broker: usize) -> Result<TopicConfigSerializeWrapper, Violation> {
        let answer = self.call(broker, Command::request(request::GET_ALL_TOPIC_CONFIG)).await?;
        from_slice(&answer.body).map_err(|error| Violation::new("tables can be read", error.to_string()))
    }

    async fn expect(&self, broker: usize, command: Command, code: i32) -> Verdict {
        let asked = command.code;
        match self.call(broker, command).await? {
            answer if answer.code == code => Ok(()),
            answer => {
                let finding = format!("request {asked} got code {}, not {code}: {:?}", answer.code, answer.remark);
                Err(Violation::new("an administrator's request is carried out", finding))
            }
        }
    }

    /// Repeats a request until it gets a response.
    async fn call(&self, broker: usize, command: Command) -> Result<Command, Violation> {
        let world = &self.cluster.world;
        let address = format!("{}:{BROKER_PORT}", world.ip(self.cluster.brokers[broker]));
        let mut remote = Remote::new(world.env(self.cluster.admin), address);
        let deadline = world.now() + START_LIMIT;
        while world.now() < deadline {
            match remote.call(command.clone(), REGISTERED).await {
                Ok(answer) => return Ok(answer),
                Err(_) => world.sleep(MOMENT).await,
            }
        }
        Err(Violation::new("a broker starts", "it does not answer"))
    }
}
