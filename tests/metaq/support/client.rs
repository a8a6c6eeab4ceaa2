//! A client that speaks frames, so that tests do not depend on the client library.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use metaq::env::{Env, Millis, real};
use metaq::net::{ConnectionHandle, ListenerHandle, ListenerOptions, Output, Service, connect};
use metaq::proto::body::{
    ConsumerData, DelayOffsetSerializeWrapper, KvTable, LockBatchRequestBody, LockBatchResponseBody, MessageQueue,
    SubscriptionGroupWrapper, TopicConfigSerializeWrapper, from_slice, to_vec,
};
use metaq::proto::filter::{ExpressionType, SubscriptionData};
use metaq::proto::message::{BodyCrc, Parsed, parse, properties};
use metaq::proto::remoting::requests::{ConsumerSendMsgBack, PullResponse, SendResponse};
use metaq::proto::remoting::{Command, Head, Language, RawFrame, Response, encode_response, request, response};
use parking_lot::Mutex;

use super::{
    LIMIT, any_port, eventually, heartbeat, heartbeat_of, producer_heartbeat, pull_command, query_offset, send_command,
};

/// One connection, and what it answers to the broker's requests.
pub struct Client {
    pub env: Env,
    pub address: SocketAddr,
    pub handle: ConnectionHandle,
    service: Arc<ClientService>,
}

/// A message as a consumer sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    pub topic: String,
    pub body: String,
    pub properties: String,
    pub queue_offset: i64,
    pub position: i64,
    pub reconsume_times: i32,
    pub stored: Millis,
}

impl Message {
    pub fn property(&self, name: &str) -> Option<&str> {
        properties::find(&self.properties, name)
    }
}

/// Where a message went.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sent {
    pub queue_offset: i64,
    pub message_id: String,
}

impl Client {
    pub async fn connect(address: impl ToString) -> Client {
        Client::connect_in(&real::env(), address.to_string().parse().unwrap()).await
    }

    /// The same in another world.
    pub async fn connect_in(env: &Env, address: SocketAddr) -> Client {
        let service = Arc::new(ClientService::default());
        let handle = connect(env, &address.to_string(), Arc::clone(&service), LIMIT).await.unwrap();
        Client { env: env.clone(), address, handle, service }
    }

    /// Sends a request and waits for its answer.
    pub async fn ask(&self, command: Command) -> Command {
        self.handle.call(&*self.env.clock, command, LIMIT).await.unwrap()
    }

    /// Sends a request one-way.
    pub fn tell(&self, command: Command) {
        self.handle.send_one_way(command.oneway()).unwrap();
    }

    /// The answer has to be a success.
    pub async fn get(&self, command: Command) -> Command {
        let code = command.code;
        let answer = self.ask(command).await;
        assert_eq!(answer.code, response::SUCCESS, "{code}: {:?}", answer.remark);
        answer
    }

    /// What this client answers from now on to the broker's requests of a code. Without it, success.
    pub fn answers(&self, code: i32, answer: Response) {
        self.service.answers(code, Some(answer));
    }

    /// Requests of a code get no answer from now on.
    pub fn never_answers(&self, code: i32) {
        self.service.answers(code, None);
    }

    /// The broker's requests so far.
    pub fn asked(&self, code: i32) -> Vec<Command> {
        self.service.asked(code)
    }

    /// Waits for the broker's next request of a code, the first one if there was none.
    pub async fn wait_asked(&self, code: i32) -> Command {
        eventually(async || self.asked(code).pop()).await
    }

    pub async fn send(&self, topic: &str, body: &str, properties: &[(&str, &str)]) -> Sent {
        let answer = self.get(send_command(topic, body, properties)).await;
        let fields = answer.ext_fields().unwrap();
        let sent = SendResponse::decode(&fields).unwrap();
        Sent { queue_offset: sent.queue_offset, message_id: sent.msg_id.into_owned() }
    }

    /// Pulls queue 0 from `offset` on, waiting for messages up to `hold`.
    pub async fn pull(&self, group: &str, topic: &str, offset: i64, hold: Duration) -> Command {
        self.ask(pull_command(group, topic, offset, hold)).await
    }

    /// Waits until the queue holds messages from `offset` on.
    pub async fn wait_messages(&self, group: &str, topic: &str, offset: i64) -> Vec<Message> {
        let answer = self.pull(group, topic, offset, LIMIT).await;
        assert_eq!(answer.code, response::SUCCESS, "{topic} at {offset}: {:?}", answer.remark);
        messages(&answer.body)
    }

    /// Pulls queue 0 of `Orders` from its beginning up to `offset`, so that a push consumer may commit that.
    pub async fn read_to(&self, group: &str, offset: i64) {
        let mut next = 0;
        while next < offset {
            next += self.wait_messages(group, "Orders", next).await.len() as i64;
        }
    }

    /// Waits until so many messages of a delay level are delivered, as slaves are told.
    pub async fn wait_delivered(&self, level: i32, messages: i64) {
        eventually(async || {
            let answer = self.get(Command::request(request::GET_ALL_DELAY_OFFSET)).await;
            let progress: DelayOffsetSerializeWrapper = from_slice(&answer.body).unwrap();
            progress.offset_table.get(&level) == Some(&messages)
        })
        .await
    }

    /// Hands a message back; `delay_level` and `max` as in the request.
    pub async fn send_back(&self, group: &str, message: &Message, delay_level: i32, max: i32) -> Command {
        let header = ConsumerSendMsgBack {
            offset: message.position,
            group: group.into(),
            delay_level,
            origin_msg_id: None,
            origin_topic: None,
            unit_mode: false,
            max_reconsume_times: Some(max),
        };
        self.ask(Command::request(request::CONSUMER_SEND_MSG_BACK).with_ext(&header)).await
    }

    /// Registers as a member of a group that subscribes to `topic`, written in `language`.
    pub async fn join(&self, client: &str, group: &str, topic: &str, language: Language) {
        let mut command = heartbeat(client, group, topic, ("*", 0));
        command.language = language;
        self.get(command).await;
    }

    /// Registers the client `c` as `member`, with a subscription to `Orders` of this version.
    pub async fn join_as(&self, member: ConsumerData, version: i64) {
        let subscription_data_set = vec![SubscriptionData::new("Orders", ExpressionType::Tag, "*", version).unwrap()];
        self.get(heartbeat_of("c", ConsumerData { subscription_data_set, ..member })).await;
    }

    /// Asks for the locks of these queues at `broker-a`, and returns how many `client` is given.
    pub async fn lock(&self, client: &str, group: &str, topic: &str, queue_ids: Range<i32>) -> usize {
        let queue = |queue_id| MessageQueue { topic: topic.to_owned(), broker_name: "broker-a".to_owned(), queue_id };
        let body = LockBatchRequestBody {
            client_id: client.to_owned(),
            consumer_group: group.to_owned(),
            mq_set: queue_ids.map(queue).collect(),
            only_this_broker: false,
        };
        let answer = self.get(Command::request(request::LOCK_BATCH_MQ).with_body(to_vec(&body))).await;
        from_slice::<LockBatchResponseBody>(&answer.body).unwrap().lock_ok_mq_set.len()
    }

    /// Registers as a producer.
    pub async fn produce_as(&self, client: &str, group: &str) {
        self.get(producer_heartbeat(client, group)).await;
    }

    /// Where a group is in queue 0 of `Orders`. The query has to succeed.
    pub async fn committed(&self, group: &str) -> i64 {
        self.get(query_offset(group, true)).await.ext("offset").unwrap().parse().unwrap()
    }

    /// The offset at which a lite pull consumer is served in queue 0, if it pulls at `from` and follows the broker.
    pub async fn served_at(&self, group: &str, mut from: i64) -> i64 {
        for _ in 0..5 {
            let mut command = pull_command(group, "Orders", from, Duration::ZERO);
            command.ext.set("sysFlag", "22");
            let answer = self.ask(command).await;
            if [response::SUCCESS, response::PULL_NOT_FOUND].contains(&answer.code) {
                return from;
            }
            from = next_offset(&answer);
        }
        panic!("group {group} is not served at {from}");
    }

    /// Where a member of the group is told to begin in queue 0 of `Orders`, if it is told.
    pub async fn first_offset(&self, group: &str) -> Option<i64> {
        self.ask(query_offset(group, true)).await.ext("offset").map(|offset| offset.parse().unwrap())
    }

    /// Gives another group a position in the topic, so that the test's groups are not its first.
    pub async fn add_first_group(&self, topic: &str) {
        self.get(super::create_group(r#"{"groupName":"earlier"}"#)).await;
        let mut commit = super::commit_offset("earlier", 0);
        commit.ext.set("topic", topic);
        self.get(commit).await;
    }

    pub async fn topics(&self) -> TopicConfigSerializeWrapper {
        from_slice(&self.get(Command::request(request::GET_ALL_TOPIC_CONFIG)).await.body).unwrap()
    }

    pub async fn groups(&self) -> SubscriptionGroupWrapper {
        from_slice(&self.get(Command::request(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG)).await.body).unwrap()
    }

    /// The broker's settings, `key=value` a line.
    pub async fn settings(&self) -> String {
        String::from_utf8(self.get(Command::request(request::GET_BROKER_CONFIG)).await.body).unwrap()
    }

    /// Whether the broker's settings have this line.
    pub async fn has_setting(&self, line: &str) -> bool {
        self.settings().await.lines().any(|shown| shown == line)
    }

    pub async fn runtime_info(&self) -> BTreeMap<String, String> {
        from_slice::<KvTable>(&self.get(Command::request(request::GET_BROKER_RUNTIME_INFO)).await.body).unwrap().table
    }
}

/// The messages in the body of an answer.
pub fn messages(mut body: &[u8]) -> Vec<Message> {
    let mut found = Vec::new();
    while !body.is_empty() {
        let Ok(Parsed::Record(record)) = parse(body, BodyCrc::Verify) else { panic!("no record: {body:?}") };
        found.push(Message {
            topic: record.topic().into_owned(),
            body: String::from_utf8_lossy(record.body()).into_owned(),
            properties: record.properties().into_owned(),
            queue_offset: record.queue_offset().0 as i64,
            position: record.physical_offset().0 as i64,
            reconsume_times: record.reconsume_times(),
            stored: record.store_timestamp(),
        });
        body = &body[record.total_size() as usize..];
    }
    found
}

/// The bodies of messages.
pub fn bodies(messages: &[Message]) -> Vec<&str> {
    messages.iter().map(|message| message.body.as_str()).collect()
}

/// Where a pull is to go on.
pub fn next_offset(answer: &Command) -> i64 {
    PullResponse::decode(&answer.ext_fields().unwrap()).unwrap().next_begin_offset
}

/// Records the requests of a peer, and answers them as the test says.
#[derive(Default)]
pub struct ClientService {
    asked: Mutex<Vec<Command>>,
    /// `None`: no answer at all.
    answers: Mutex<BTreeMap<i32, Option<Response>>>,
}

impl ClientService {
    /// Plays a server, such as a NameServer that only listens.
    pub async fn listen() -> (Arc<ClientService>, SocketAddr) {
        let env = real::env();
        let service = Arc::<ClientService>::default();
        let listener = ListenerHandle::start(&env, any_port(), Arc::clone(&service), ListenerOptions::default());
        (service, listener.await.unwrap().address())
    }

    /// What is answered from now on to requests of a code. Without it, success.
    pub fn answers(&self, code: i32, answer: Option<Response>) {
        self.answers.lock().insert(code, answer);
    }

    /// The requests of a code so far.
    pub fn asked(&self, code: i32) -> Vec<Command> {
        let asked = self.asked.lock();
        asked.iter().filter(|command| command.code == code).cloned().collect()
    }
}

impl Service for ClientService {
    type Connection = ();

    fn connected(&self, _: ConnectionHandle, _: SocketAddr) {}

    fn request(&self, _: &mut (), head: &Head<'_>, frame: &RawFrame<'_>, output: &mut Output) -> Result<(), String> {
        self.asked.lock().push(Command::decode(frame).unwrap());
        if !head.is_oneway() {
            let answer = self.answers.lock().get(&head.code).cloned();
            if let Some(answer) = answer.unwrap_or_else(|| Some(Response::success())) {
                encode_response(&mut output.bytes, frame.serialization, head.opaque, &answer);
            }
        }
        Ok(())
    }

    fn submit(&self, _: &mut (), _: &mut Output) {}

    fn disconnected(&self, (): ()) {}
}
