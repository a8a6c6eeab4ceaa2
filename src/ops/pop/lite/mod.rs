//! Consuming lite topics: subscriptions, receives, and pulls of one lite topic. Acks and invisible times work as for
//! any POP consumer.

mod pull;
mod receive;
mod search;
mod subscribe;

use std::sync::Arc;

pub(crate) use pull::{LitePull, pull};
pub(crate) use receive::{has_ready_names, receive};
pub(crate) use search::{LiteSearch, at_time};
pub(crate) use subscribe::{Subscribe, subscribe};

use super::PopContext;
use super::sources::readable_topic;
use crate::actors::state::{Lane, Log};
use crate::broker::BrokerError;
use crate::broker::groups::GroupView;
use crate::broker::lite::Reader;
use crate::broker::pop::Holder;
use crate::broker::topics::TopicView;
use crate::store::lite::{LiteRead, LiteReadRequest};
use crate::store::{StoreError, Wait};

fn parent(PopContext { node, tables, .. }: PopContext<'_>, name: &str) -> Result<Arc<TopicView>, BrokerError> {
    let topic = readable_topic(node, tables, name)?;
    match topic.is_lite() {
        true => Ok(topic),
        false => Err(BrokerError::LiteParent { topic: name.to_owned(), why: "does not have the type LITE".to_owned() }),
    }
}

/// Looks up a lite group. Unlike other groups, it is never created automatically, because it needs the attribute that
/// binds it to its parent topic.
fn group(pop_context: PopContext<'_>, name: &str) -> Result<Arc<GroupView>, BrokerError> {
    let group = pop_context.tables.group_directory.get(name).inspect(|group| pop_context.tables.note_use(group));
    group.ok_or_else(|| BrokerError::PullGroupNotExist { group: name.to_owned() })
}

fn reader(parent: &TopicView, group: &GroupView, member: Option<Holder>) -> Reader {
    Reader { parent: Arc::clone(parent.name()), group: Arc::clone(group.name()), member }
}

/// Reads messages of a lite topic. Moves to a blocking thread if the read needs an index file, or records that are not
/// in the page cache.
async fn read(log: &Log, lane: &Lane, request: LiteReadRequest) -> Result<LiteRead, StoreError> {
    match log.store.read_lite(Wait::Never, request) {
        Err(error) if error.is_cold() => {
            let store = Arc::clone(&log.store);
            lane.run(move || store.read_lite(Wait::ForDevice, request)).await
        }
        read => read,
    }
}

pub(crate) fn refuse_filter(expression: &str) -> Result<(), BrokerError> {
    match expression.trim() {
        "" | "*" => Ok(()),
        _ => Err(BrokerError::LiteRequest { what: "the messages of a lite topic cannot be filtered" }),
    }
}
