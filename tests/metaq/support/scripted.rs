//! Servers that answer as a test says, for what no real one can be made to do.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use metaq::env::Millis;
use metaq::proto::body::{BrokerData, QueueData, TopicRouteData, to_vec};
use metaq::proto::message::{NewRecord, encode_record, patch_offsets};
use metaq::proto::remoting::{Command, Response, Serialization, encode_response, frame, request, response};
use metaq::proto::{PhysicalOffset, QueueOffset};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::ANY;

/// What a [`ScriptedServer`] answers; `None`: nothing.
type Script = dyn Fn(&Command) -> Option<Response> + Send + Sync;

/// A server that answers as a test says, and remembers what it was asked.
#[derive(Clone)]
pub struct ScriptedServer {
    pub address: String,
    asked: Arc<Mutex<Vec<Command>>>,
}

impl ScriptedServer {
    pub async fn start(script: impl Fn(&Command) -> Option<Response> + Send + Sync + 'static) -> ScriptedServer {
        let listener = TcpListener::bind(ANY).await.unwrap();
        let server = ScriptedServer { address: listener.local_addr().unwrap().to_string(), asked: Arc::default() };
        let asked = Arc::clone(&server.asked);
        let script = Arc::new(script) as Arc<Script>;
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let asked = Arc::clone(&asked);
                let script = Arc::clone(&script);
                tokio::spawn(async move {
                    let mut received = Vec::new();
                    while stream.read_buf(&mut received).await.is_ok_and(|read| read > 0) {
                        let mut out = Vec::new();
                        while let Some(frame) = frame::next(&received).unwrap() {
                            let command = Command::decode(&frame).unwrap();
                            let len = frame.len;
                            received.drain(..len);
                            let answer = script(&command).filter(|_| !command.is_oneway());
                            if let Some(answer) = answer {
                                encode_response(&mut out, Serialization::Json, command.opaque, &answer);
                            }
                            asked.lock().push(command);
                        }
                        stream.write_all(&out).await.unwrap();
                    }
                });
            }
        });
        server
    }

    /// A NameServer that knows one topic, with one queue on each of these brokers.
    pub async fn nameserver(topic: &str, brokers: &[(&str, &str)]) -> ScriptedServer {
        let route = route(brokers.iter().map(|&(name, address)| (name, 0, address)));
        ScriptedServer::nameserver_saying(topic, move |_| route.clone()).await
    }

    /// A NameServer that knows one topic, and describes it as `say` does when it is asked for the n-th time.
    pub async fn nameserver_saying(
        topic: &str,
        say: impl Fn(usize) -> TopicRouteData + Send + Sync + 'static,
    ) -> ScriptedServer {
        let topic = topic.to_owned();
        let asked = AtomicUsize::new(0);
        ScriptedServer::start(move |command| {
            let known = command.code == request::GET_ROUTEINFO_BY_TOPIC && command.ext("topic") == Some(&topic);
            Some(if known {
                Response::success().with_body(to_vec(&say(asked.fetch_add(1, Ordering::SeqCst))))
            } else {
                Response::error(response::TOPIC_NOT_EXIST, "no such topic")
            })
        })
        .await
    }

    /// What it was asked with a code.
    pub fn asked(&self, code: i32) -> Vec<Command> {
        self.asked.lock().iter().filter(|command| command.code == code).cloned().collect()
    }
}

/// The route of a topic with one queue on each of these brokers, given by name, id and address.
pub fn route<'a>(brokers: impl Iterator<Item = (&'a str, i64, &'a str)>) -> TopicRouteData {
    let (queue_datas, broker_datas) = brokers
        .map(|(name, id, address)| {
            let queue = QueueData {
                broker_name: name.into(),
                perm: 6,
                read_queue_nums: 1,
                topic_sys_flag: 0,
                write_queue_nums: 1,
            };
            let broker_addrs = [(id, address.to_owned())].into();
            (queue, BrokerData { broker_name: name.into(), broker_addrs, ..BrokerData::default() })
        })
        .unzip();
    TopicRouteData { queue_datas, broker_datas, ..TopicRouteData::default() }
}

/// What a broker responds to a send that it stored at offset 7 of queue 0.
pub fn sent_response() -> Response {
    Response::success().with("msgId", "0".repeat(32)).with("queueId", "0").with("queueOffset", "7")
}

/// The first record of `Orders`, as a broker hands it out.
pub fn stored_record(body: &[u8], properties: &str) -> Vec<u8> {
    let host = "127.0.0.1:10911".parse().unwrap();
    let mut out = Vec::new();
    let record = NewRecord {
        topic: "Orders",
        queue_id: 0,
        flag: 0,
        sys_flag: 0,
        born_timestamp: Millis(1),
        born_host: host,
        store_host: host,
        reconsume_times: 0,
        prepared_transaction_offset: 0,
        body,
        properties,
        edits: &[],
    };
    encode_record(&mut out, &record).unwrap();
    patch_offsets(&mut out, QueueOffset(0), PhysicalOffset(0), Millis(1));
    out
}
