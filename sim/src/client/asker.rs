//! Sends the reference model's requests to a broker, and translates the responses into the model's types.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::proto::body::small::GetConsumerListByGroupResponseBody;
use metaq::proto::body::{LockBatchResponseBody, from_slice};
use metaq::proto::remoting::{Command, response};

use super::peer::{Peer, Pulled, Retry, number, pull_one};
use super::requests::{self, Pull, SendMessage};
use crate::model::{Answer, Queue, Request};
use crate::payload::body_of;
use crate::well_known::TOPIC;
use crate::world::{NodeId, World};

/// The timeout of a request. A deletion fsyncs several files, and each fsync may take a second.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// A client that sends the reference model's requests to one broker.
pub struct Asker {
    peer: Peer,
    broker: String,
}

impl Asker {
    /// A client on `node` of the broker called `broker` at `address`.
    pub fn new(world: &World, node: NodeId, address: &str, broker: &str) -> Asker {
        let peer = Peer::new(world, node, address).with_retry(Retry::never(REQUEST_TIMEOUT));
        Asker { peer, broker: broker.to_owned() }
    }

    /// Closes the connection.
    pub fn disconnect(&mut self) {
        self.peer.remote.disconnect();
    }

    /// Sends `request` with the client id `client`. Returns `None` if there is no response, or one that the reference
    /// model does not know.
    pub async fn ask(&mut self, request: &Request, client: &str) -> Option<Answer> {
        let answer = self.peer.call(self.command(request, client)).await.ok()?;
        if let Request::Range((topic, id)) = request {
            let max = self.peer.call(requests::max_offset(topic, *id)).await.ok()?;
            return Some(Answer::Range(number(&answer, "offset")?, number(&max, "offset")?));
        }
        read(request, &answer)
    }

    fn command(&self, request: &Request, client: &str) -> Command {
        let named = |(topic, id): &Queue| requests::queue(&self.broker, topic, *id);
        match request {
            Request::Send((topic, id), message, tag) => {
                // The template topic does not exist, so that the send cannot create a missing topic.
                let send = SendMessage {
                    template: "none",
                    template_queues: 2,
                    born_ms: 1,
                    ..SendMessage::new(topic, *id as i32)
                };
                tag.iter().fold(send, |send, tag| send.with("TAGS", tag)).command(body_of(*message, 20))
            }
            Request::Pull((topic, id), from, tags) => {
                let tags = if tags.is_empty() { "*".to_owned() } else { Vec::from_iter(tags.clone()).join("||") };
                Pull { topic, most: 32, tags: Some(&tags), ..pull_one("readers", *id, *from) }.command()
            }
            Request::Range((topic, id)) => requests::min_offset(topic, *id),
            Request::Commit(group, _, (topic, id), offset) => requests::commit(group, topic, *id, *offset),
            Request::Offset(group, (topic, id), or_zero) => requests::query_offset(group, topic, *id, *or_zero),
            Request::Lock(group, _, queues) => requests::lock(group, client, queues.iter().map(named)),
            Request::Unlock(group, _, queues) => requests::unlock(group, client, queues.iter().map(named)),
            Request::Join(group, _) => requests::consumer_heartbeat(group, client, &[TOPIC]),
            Request::Leave(group, _) => requests::unregister(client, None, Some(group)),
            Request::Members(group) => requests::members(group),
            Request::MakeTopic(topic) => requests::make_topic_as_mqadmin(topic, 2),
            Request::DeleteTopic(topic) => requests::delete_topic(topic),
        }
    }
}

/// Translates a response into the reference model's type; `None` if the model does not know it.
fn read(request: &Request, answer: &Command) -> Option<Answer> {
    let code = answer.code;
    if code == response::TOPIC_NOT_EXIST {
        return Some(Answer::NoTopic);
    }
    match request {
        Request::Pull(..) => {
            let next = number(answer, "nextBeginOffset");
            return match code {
                response::SUCCESS => Some(Answer::Messages(Pulled::of(answer).ok()?.messages, next?)),
                response::PULL_NOT_FOUND => Some(Answer::NotFound),
                response::PULL_OFFSET_MOVED => Some(Answer::Moved(next?)),
                response::PULL_RETRY_IMMEDIATELY => Some(Answer::NoMatch(next?)),
                _ => None,
            };
        }
        Request::Commit(..) if [response::INVALID_PARAMETER, response::SYSTEM_ERROR].contains(&code) => {
            return Some(Answer::Refused);
        }
        Request::Offset(..) if code == response::QUERY_NOT_FOUND => return Some(Answer::Offset(None)),
        // For a group without members, the broker responds with an error.
        Request::Members(..) if code != response::SUCCESS => return Some(Answer::Names(BTreeSet::new())),
        _ if code != response::SUCCESS => return None,
        _ => {}
    }
    Some(match request {
        Request::Send(..) => Answer::Stored(number(answer, "queueOffset")?),
        Request::Offset(..) => Answer::Offset(Some(number(answer, "offset")?)),
        Request::Lock(..) => {
            let held = from_slice::<LockBatchResponseBody>(&answer.body).ok()?.lock_ok_mq_set;
            Answer::Held(held.into_iter().map(|queue| (queue.topic, queue.queue_id as u32)).collect())
        }
        Request::Members(..) => {
            let list = from_slice::<GetConsumerListByGroupResponseBody>(&answer.body).ok()?.consumer_id_list;
            Answer::Names(list.into_iter().collect())
        }
        _ => Answer::Done,
    })
}
