//! Builds the dead letter of a message that no consumer has sent back.

use std::sync::Arc;

use super::send::tags_code;
use crate::actors::state::{Log, Node, Tables, store_failure};
use crate::broker::BrokerError;
use crate::broker::send_back::dead_letter;
use crate::env::pause_point;
use crate::proto::message::{NewRecord, RecordView, encode_record, ids};
use crate::store::{ConsumeQueue, TagsCode};

/// An encoded dead letter that is still to be appended to `queue`.
pub(super) struct DeadLetterRecord {
    pub bytes: Vec<u8>,
    pub queue: Arc<ConsumeQueue>,
    pub tags_code: TagsCode,
}

impl DeadLetterRecord {
    /// The dead letter of a message that `group` has got from the topic `origin`. The group's dead-letter topic is saved
    /// when this returns.
    pub(super) async fn of(
        (node, log, tables): (&Node, &Log, &Tables),
        group: &str,
        message: &RecordView<'_>,
        origin: &str,
        reconsume_times: i32,
    ) -> Result<DeadLetterRecord, BrokerError> {
        let id = ids::offset_message_id(message.store_host(), message.physical_offset());
        let plan = dead_letter(group, message, (origin, &id), reconsume_times);

        let mut effects = Vec::new();
        let made = tables.topics().ensure(&plan.topic, 1, false, 0, node.wall(), &mut effects);
        tables.topics().ensure_saved(&mut effects);
        tables.apply(effects).await?;
        made?;
        pause_point!(node.env, DeadLetter);
        let queue = log.store.queue_or_create(&plan.topic, 0).map_err(|error| store_failure(&error))?;
        let copy = NewRecord {
            queue_id: 0,
            reconsume_times,
            store_host: node.advertised,
            ..NewRecord::copy_of(message, &plan.topic, &plan.properties)
        };
        let mut bytes = Vec::new();
        encode_record(&mut bytes, &copy).map_err(|_| node.settings().send.illegal())?;
        Ok(DeadLetterRecord { bytes, queue, tags_code: tags_code(plan.entry_code) })
    }
}
