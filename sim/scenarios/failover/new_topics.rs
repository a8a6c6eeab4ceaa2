//! A send makes its topic, others follow it at once, and the master is lost.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::body::{from_slice, TopicConfigSerializeWrapper};
use metaq::proto::remoting::{request, response, Command};

use super::drafts::{after, cluster, kill, power_cut};
use crate::checkers::Violation;
use crate::client::{body_of, Remote};
use crate::draft::Draft;
use crate::faults::role::MASTER;
use crate::kit::requests::SendMessage;
use crate::plan::Plan;
use crate::scenarios::{Scenario, Verdict};
use crate::sometimes;
use crate::stage::failover::checkers::TABLES;
use crate::stage::Stage;
use crate::triggers::Moment;
use crate::world::World;

const ACKNOWLEDGED: &str = "a send to a new topic is acknowledged";
const TOPICS: usize = 4;
const SENDERS: usize = 3;

pub const NEW_TOPICS: Scenario = Scenario {
    play: |world, plan| play(world, plan).boxed_local(),
    ..Scenario::new("failover_new_topics", "the master is lost right after the sends that make a topic", draft)
}
.reaches("a master was lost right after a send had made its topic");

fn draft(draft: &mut Draft) {
    let mut random = cluster(draft).random("story");
    let down = random.between(10, 2_000);
    let fault = if random.chance(500) { kill(MASTER, down) } else { power_cut(MASTER, down) };
    let nth = random.between(1, (TOPICS * SENDERS) as u64) as u32;
    after(draft, (0, 0), Moment::Step(ACKNOWLEDGED.to_owned()), nth, 0, fault);
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let workload = stage.begin();
    let master = stage.cluster().brokers[0];
    let mut acknowledged = Vec::new();
    for topic in (0..TOPICS).map(|index| format!("new-{index}")) {
        // Each has a connection of its own, so that none waits for the first one's response.
        let sends = (0..SENDERS).map(|_| send(&stage, stage.address(master), &topic));
        if futures::future::join_all(sends).await.contains(&true) {
            acknowledged.push(topic);
        }
    }
    stage.heal(&workload).await?;
    sometimes!(stage.elections() > 0, "a master was lost right after a send had made its topic");
    let answer = stage.cluster().ask(0, Command::request(request::GET_ALL_TOPIC_CONFIG)).await?;
    let table: TopicConfigSerializeWrapper = from_slice(&answer.body).unwrap_or_default();
    if let Some(topic) = acknowledged.iter().find(|topic| !table.topic_config_table.contains_key(topic.as_str())) {
        return Err(Violation::new(TABLES, format!("a send to {topic} was acknowledged, but the topic is gone")));
    }
    stage.judge(&workload).await
}

async fn send(stage: &Stage, address: String, topic: &str) -> bool {
    let request = SendMessage::new(topic, 0).command(body_of(stage.world.next_message(), 20));
    let mut remote = Remote::new(stage.world.env(stage.clients.admin), address);
    let answer = remote.call(request, Duration::from_secs(1)).await;
    let is_acknowledged = answer.is_ok_and(|answer| answer.code == response::SUCCESS);
    if is_acknowledged {
        stage.world.step(ACKNOWLEDGED);
    }
    is_acknowledged
}
