//! A remoting client for the object storage workload. It keeps its connection until the broker that it calls changes.

use std::time::Duration;

use metaq::proto::remoting::{Command, response};

use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{Pull, SendMessage};
use crate::faults::REPEATED;
use crate::payload::body_of;
use crate::stage::Stage;
use crate::workload::generated::model::archive::{Queue, Records, records};
use crate::workload::generated::model::{Fact, Hold, NEVER, Place, Sent, Values};
use crate::workload::generated::read_back::{Modelled, Recorder};
use crate::world::NodeId;

/// The timeout for anything that needs the bucket to work again after an outage. A request lost in the outage takes 10
/// s to fail, and its job then pauses for 15 s.
pub(super) const BUCKET_TIMEOUT: Duration = Duration::from_secs(90);
const CALL_LIMIT: Duration = Duration::from_secs(4);
const PAUSE: Duration = Duration::from_millis(500);

pub(super) struct Caller {
    stage: Stage,
    /// The machine to call. With `None`, requests go to the current master of the first broker.
    fixed: Option<NodeId>,
    remote: Option<(NodeId, Remote)>,
}

impl Caller {
    pub(super) fn of_master(stage: &Stage) -> Caller {
        Caller { stage: stage.clone(), fixed: None, remote: None }
    }

    pub(super) fn of(stage: &Stage, node: NodeId) -> Caller {
        Caller { fixed: Some(node), ..Caller::of_master(stage) }
    }

    /// Sends a request and returns the response, whatever its code. If none comes, pauses briefly and returns `None`.
    pub(super) async fn call(&mut self, request: Command) -> Option<Command> {
        let stage = &self.stage;
        let node = self.fixed.unwrap_or_else(|| self.stage.present_master(0));
        self.remote.take_if(|(connected, _)| *connected != node);
        let connect = || (node, Remote::new(stage.world.env(stage.clients.admin), stage.address(node)));
        let answer = self.remote.get_or_insert_with(connect).1.call(request, CALL_LIMIT).await.ok();
        if answer.is_none() {
            stage.world.sleep(PAUSE).await;
        }
        answer
    }

    /// Sends a request, and returns the response if its code is SUCCESS.
    pub(super) async fn get(&mut self, request: Command) -> Option<Command> {
        self.call(request).await.filter(|answer| answer.code == response::SUCCESS)
    }

    /// Like [`Caller::get`], and records in the reference model that the request makes the changes in `writes`.
    pub(super) async fn change(
        &mut self,
        recorder: &Recorder,
        request: Command,
        writes: &[(Fact, Values, Hold)],
    ) -> Option<Command> {
        let may_repeat = REPEATED.contains(&request.code) && self.stage.plan.has_fault("duplicate_requests");
        let call = recorder.begin(0);
        for (fact, values, hold) in writes.iter().cloned() {
            recorder.with_model(|model| model.write(&call, fact, values, hold));
        }
        let answer = self.get(request).await;
        recorder.end(0, call, answer.is_some());
        if may_repeat {
            recorder.with_model(|model| model.calls[call.id].ended = NEVER);
        }
        answer
    }

    /// Sends a new message, and returns its offset if it is acknowledged.
    pub(super) async fn send(
        &mut self,
        recorder: &Recorder,
        (topic, queue): Queue,
        bytes: usize,
    ) -> Result<Option<u64>, Violation> {
        let message = self.stage.world.next_message();
        let call = recorder.begin(0);
        let sent = Sent { call: call.id, broker: Some(0), queue: Some(queue), ..Sent::default() };
        recorder.with_model(|model| model.messages.insert((topic.name, message), sent.clone()));
        let answer = self.get(SendMessage::new(topic.name, queue as i32).command(body_of(message, bytes))).await;
        let call = recorder.end(0, call, answer.is_some());
        let Some(answer) = answer else { return Ok(None) };

        let id = answer.ext("msgId").unwrap_or_default();
        let position = u64::from_str_radix(&id[id.len() - 16..], 16).expect("an offset id ends in its position");
        let offset = number(&answer, "queueOffset");
        recorder.with_model(|model| {
            model.messages.insert((topic.name, message), Sent { position: Some(position), ..sent });
            model.saw_message(&call, topic.name, message, Place { broker: 0, queue, offset })
        })?;
        Ok(Some(offset))
    }

    /// Pulls all records of a queue, from offset 0 on. Fails if that takes longer than [`BUCKET_TIMEOUT`].
    pub(super) async fn read_all(&mut self, recorder: &Recorder, (topic, id): Queue) -> Result<Records, String> {
        let mut all = Records::new();
        let mut from = 0;
        let deadline = self.stage.world.now() + BUCKET_TIMEOUT;
        loop {
            let answer = self.call(Pull::new("readers", topic.name, id, from).command()).await;
            match &answer {
                Some(it) if [response::PULL_NOT_FOUND, response::TOPIC_NOT_EXIST].contains(&it.code) => return Ok(all),
                Some(answer) if number(answer, "nextBeginOffset") > from => {
                    all.extend(records(&answer.body));
                    from = number(answer, "nextBeginOffset");
                }
                _ if self.stage.world.now() > deadline => {
                    let failure = answer.map(|answer| (answer.code, answer.remark));
                    let place = recorder.with_model(|model| model.place_in_words((topic, id), from));
                    return Err(format!("{place} cannot be read: {failure:?}"));
                }
                _ => self.stage.world.sleep(PAUSE).await,
            }
        }
    }
}

/// Parses a numeric header field of a response. Returns 0 if the field is missing.
pub(super) fn number(answer: &Command, field: &str) -> u64 {
    answer.ext(field).and_then(|text| text.parse().ok()).unwrap_or(0)
}
