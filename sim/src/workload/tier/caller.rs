//! A client that keeps its connection for as long as its broker stays the same.

use std::time::Duration;

use metaq::proto::message::record::{iterate, BodyCrc};
use metaq::proto::remoting::{response, Command};

use super::book::{Book, Queue, Records};
use crate::client::Remote;
use crate::kit::requests::Pull;
use crate::stage::Stage;
use crate::world::NodeId;

/// For what needs a healed bucket. A request that the outage has swallowed takes 10 s to fail, and a job pauses for 15 s.
pub(super) const PATIENCE: Duration = Duration::from_secs(90);
const CALL_LIMIT: Duration = Duration::from_secs(4);
const PAUSE: Duration = Duration::from_millis(500);

pub(super) struct Caller {
    stage: Stage,
    /// Without one, it calls the first broker's master.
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

    /// The response, whatever its code. Without one, it pauses.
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

    /// The response, if it is a success.
    pub(super) async fn get(&mut self, request: Command) -> Option<Command> {
        self.call(request).await.filter(|answer| answer.code == response::SUCCESS)
    }

    /// All that a queue has, from offset 0 on.
    pub(super) async fn read_all(&mut self, book: &Book, (topic, id): Queue) -> Result<Records, String> {
        let mut all = Records::new();
        let mut from = 0;
        let deadline = self.stage.world.now() + PATIENCE;
        loop {
            let answer = self.call(Pull::new("readers", topic, id, from).command()).await;
            match &answer {
                Some(it) if [response::PULL_NOT_FOUND, response::TOPIC_NOT_EXIST].contains(&it.code) => return Ok(all),
                Some(answer) if number(answer, "nextBeginOffset") > from => {
                    all.extend(records(answer));
                    from = number(answer, "nextBeginOffset");
                }
                _ if self.stage.world.now() > deadline => {
                    let said = answer.map(|answer| (answer.code, answer.remark));
                    return Err(format!("{} cannot be read: {said:?}", book.words((topic, id), from)));
                }
                _ => self.stage.world.sleep(PAUSE).await,
            }
        }
    }
}

/// 0 if the response lacks the field.
pub(super) fn number(answer: &Command, field: &str) -> u64 {
    answer.ext(field).and_then(|text| text.parse().ok()).unwrap_or(0)
}

pub(super) fn records(answer: &Command) -> Records {
    iterate(&answer.body, BodyCrc::Verify).flatten().map(|it| (it.queue_offset().0, it.bytes().to_vec())).collect()
}
