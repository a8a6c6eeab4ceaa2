//! Checks that a clean restart or a switch-over of the first broker's master changes nothing that its API shows.

use metaq::proto::body::SubscriptionGroupConfig;
use metaq::proto::remoting::requests::UpdateAndCreateTopic;
use metaq::proto::remoting::{Command, request};
use serde_json::json;

use super::client::Client;
use super::read_back::Modelled;
use super::rows::operator;
use crate::client::requests;
use crate::faults::End;
use crate::sometimes;
use crate::world::Verdict;

/// A topic that only this check uses, and that the reference model does not track. The same goes for `GROUP`.
const TOPIC: &str = "heirlooms";
const GROUP: &str = "heirs";

/// Reads the master's state, restarts it cleanly or switches over, and compares the state afterwards. All clients must
/// have finished their steps.
pub(super) async fn changes_nothing(c: &mut Client) -> Verdict {
    for request in unusual_rows() {
        c.run.stage.insist(0, request).await?;
    }
    let before = c.run.read_master_back(0).await?;
    if c.run.stage.plan.failover.is_some() && c.dice.chance(700) {
        c.insist(operator::switch_over).await?;
    } else {
        c.insist(async |c| operator::restart_after(c, End::CleanStop).await).await?;
    }
    let after = c.run.read_master_back(0).await?;
    sometimes!("a master was compared with its reading before a clean stop or a switch-over");
    c.model(|model| model.saw_hand_over(&before, &after))
}

/// Requests that create a topic and a group with non-default values, set the group's request mode to POP, and forbid it
/// to read the topic. If a restart loses a field, that shows only if the field differs from its default.
fn unusual_rows() -> [Command; 4] {
    let attributes = Some("+message.type=DELAY,+reserve.time=100".into());
    let topic = UpdateAndCreateTopic { attributes, read_queue_nums: 3, ..requests::topic_header(TOPIC, 1) };
    let group = SubscriptionGroupConfig {
        consume_broadcast_enable: false,
        consume_from_min_enable: false,
        consume_timeout_minute: 7,
        notify_consumer_ids_changed_enable: false,
        retry_queue_nums: 2,
        which_broker_when_consume_slowly: 2,
        ..SubscriptionGroupConfig::new(GROUP)
    };
    let mode = json!({ "topic": TOPIC, "consumerGroup": GROUP, "mode": "POP", "popShareQueueNum": 2 });
    let ban = Command::request(request::UPDATE_AND_GET_GROUP_FORBIDDEN).with("group", GROUP).with("topic", TOPIC);
    [
        requests::put_topic(&topic),
        requests::put_group(&group),
        Command::request(request::SET_MESSAGE_REQUEST_MODE).with_body(mode.to_string()),
        ban.with("readable", "false"),
    ]
}
