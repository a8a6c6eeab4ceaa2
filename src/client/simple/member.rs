//! A simple consumer as brokers and tools see it. It needs no membership to receive; tools list it by its heartbeats.

use std::collections::BTreeMap;
use std::sync::Weak;

use serde_json::json;

use super::Core;
use crate::client::members::GroupMember;
use crate::client::{MessageQueue, Received};
use crate::env::BoxFuture;
use crate::proto::body::client::ConsumeResult;
use crate::proto::body::{ConsumeMessageDirectlyResult, ConsumeType, ConsumerData, to_vec};
use crate::proto::remoting::version;

pub(super) struct Member(pub Weak<Core>);

impl GroupMember for Member {
    fn is_ending(&self) -> bool {
        self.0.upgrade().is_none_or(|core| core.has_ended())
    }

    fn heartbeat(&self) -> ConsumerData {
        let Some(core) = self.0.upgrade() else { return ConsumerData::default() };
        ConsumerData {
            consume_from_where: core.settings.consume_from.in_heartbeat(),
            consume_type: ConsumeType::ConsumePop,
            group_name: core.group.clone(),
            metaq_library: true,
            subscription_data_set: core.subscriptions.values().cloned().collect(),
            ..ConsumerData::default()
        }
    }

    /// Wakes waiting receives. The client also calls this when a route has changed.
    fn members_changed(&self) {
        if let Some(core) = self.0.upgrade() {
            core.changed.notify_waiters();
        }
    }

    /// The broker keeps the position, so a reset needs nothing from the consumer.
    fn reset(&self, _: &str, _: BTreeMap<MessageQueue, i64>) {}

    fn progress(&self, _: &str) -> BTreeMap<MessageQueue, i64> {
        BTreeMap::new()
    }

    fn running_info(&self) -> Vec<u8> {
        let Some(core) = self.0.upgrade() else { return Vec::new() };
        to_vec(&json!({
            "mqTable": {},
            "properties": {
                "PROP_CLIENT_VERSION": version::name(version::CURRENT),
                "PROP_CONSUMEORDERLY": core.settings.is_fifo.to_string(),
                "PROP_CONSUMER_START_TIMESTAMP": core.started_at.0.to_string(),
                "PROP_CONSUME_TYPE": "CONSUME_POP",
                "PROP_NAMESERVER_ADDR": core.client.nameservers.addresses().join(";"),
            },
            "statusTable": {},
            "subscriptionSet": core.subscriptions.values().collect::<Vec<_>>(),
        }))
    }

    fn consume_directly(&self, _: Received) -> BoxFuture<'static, ConsumeMessageDirectlyResult> {
        let remark = Some("this is a simple consumer, it has no listener".to_owned());
        let consume_result = ConsumeResult::CrThrowException;
        Box::pin(std::future::ready(ConsumeMessageDirectlyResult { remark, consume_result, ..Default::default() }))
    }
}
