//! Broker-side queue assignment, and setting whether a consumer group pulls a topic or receives it by POP.

use super::admin::changes::find_or_create_group;
use super::only_on_master;
use super::routes::Routes;
use crate::actors::state::{Node, Tables};
use crate::broker::modes::Mode;
use crate::broker::{BrokerError, Effect, assignment};
use crate::proto::allocation::readable_queues;
use crate::proto::body::{MessageModel, MessageQueueAssignment, MessageRequestMode, QueryAssignmentRequestBody};
use crate::proto::message::names;

/// Sets whether a group consumes a topic by pull or by POP, and creates the group if the settings allow it. The change
/// is saved when this returns.
pub(crate) async fn set_mode(
    node: &Node,
    tables: &Tables,
    (topic, group): (&str, &str),
    mode: Mode,
) -> Result<(), BrokerError> {
    only_on_master(node, "group modes are")?;
    if names::is_retry_topic(topic) {
        return Err(BrokerError::ModeOfRetryTopic);
    }
    if tables.topic_directory.get(topic).is_some() {
        match find_or_create_group(node, tables, group).await {
            Ok(_) | Err(BrokerError::GroupConfigMissing { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    {
        // Hold both table locks until the mode is set, so that the mode cannot outlive a deletion of the topic or
        // group.
        let topics = tables.topics();
        let groups = tables.groups();
        if topics.get(topic).is_none() {
            return Err(BrokerError::ResetTopicNotExist { topic: topic.to_owned() });
        }
        if groups.get(group).is_none() {
            return Err(BrokerError::ResetGroupNotExist { group: group.to_owned() });
        }
        tables.modes().set(topic, group, mode)?;
    }
    Ok(tables.apply(vec![Effect::PersistModes]).await?)
}

/// Returns the queues assigned to a consumer (QUERY_ASSIGNMENT). `None` makes the consumer keep its current queues.
///
/// A temporarily missing route is not an error, because after an error some Java clients never query a broker again.
pub(crate) async fn assign(
    node: &Node,
    tables: &Tables,
    routes: &Routes,
    body: &QueryAssignmentRequestBody,
) -> Result<Option<Vec<MessageQueueAssignment>>, BrokerError> {
    let QueryAssignmentRequestBody { client_id, consumer_group: group, message_model, strategy_name, topic } = body;
    let Ok(route) = routes.of(node, topic).await else { return Ok(None) };
    let queues = readable_queues(topic, &route);
    let config = &node.settings().config;
    let broadcasts = *message_model == MessageModel::Broadcasting;
    let mode = match broadcasts || names::is_retry_topic(topic) {
        true => Mode::default(),
        false => tables.modes().get(topic, group).unwrap_or(Mode {
            request: if config.pops_by_default() { MessageRequestMode::Pop } else { MessageRequestMode::Pull },
            shared_with: config.default_pop_share_queue_num,
        }),
    };
    let share = match broadcasts || !config.server_load_balancer_enable {
        true => Some(queues.into_iter().collect()),
        false => {
            let members = match mode.request {
                MessageRequestMode::Pull => tables.clients().consumers.sharers(group),
                MessageRequestMode::Pop => tables.clients().consumers.client_ids(group),
            };
            assignment::share(&queues, (client_id, &members), strategy_name, mode)?
        }
    };
    let assigned = |message_queue| MessageQueueAssignment { attachments: None, message_queue, mode: mode.request };
    Ok(share.map(|queues| queues.into_iter().map(assigned).collect()))
}
