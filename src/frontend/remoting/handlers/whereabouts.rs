//! Handlers for GET_MESSAGE_STATES and GET_WAITING_MESSAGES. They check the rights to a message's real topic, also
//! while it waits in a system topic.

use std::sync::Arc;

use super::{Call, Refused, json};
use crate::access::{Actions, Need};
use crate::broker::BrokerError;
use crate::frontend::Backend;
use crate::ops::admin::whereabouts::{Finder, await_index};
use crate::ops::messages::record_at;
use crate::proto::remoting::Response;
use crate::proto::remoting::requests::{GetMessageStates, GetWaitingMessages};

/// GET_MESSAGE_STATES (70043): finds messages by key or position, and reports their delivery state.
pub async fn states(call: &Call) -> Result<Response, Refused> {
    let GetMessageStates { topic, key, position } = GetMessageStates::decode(&call.ext()?)?;
    let Backend { node, log, .. } = &*call.backend;
    if !node.settings().config.message_index_enable {
        return Err("messages are found by the key index, and messageIndexEnable is false".to_owned().into());
    }
    let is_indexed = await_index(node, log).await;
    let named = match position {
        Some(offset) => match record_at(log, &call.lane, offset, BrokerError::NoRecord { offset }).await {
            Err(BrokerError::NoRecord { .. }) => Vec::new(),
            record => record?,
        },
        None => Vec::new(),
    };
    let is_expired = named.is_empty() && position.is_some_and(|at| (0..log.store.min().0 as i64).contains(&at));
    let key = key.into_owned();
    let may_see = may_see_group(call);
    let mut states = find(call, &topic, move |finder| finder.states(&key, &named, may_see)).await?;
    states.is_cut |= !is_indexed;
    states.is_expired = is_expired;
    Ok(json(&states))
}

/// Whether the caller may see a group's progress.
pub(super) fn may_see_group(call: &Call) -> impl Fn(&str) -> bool + use<> {
    let ticket = call.ticket.clone();
    move |group| {
        let need = Need::group(group, Actions::WATCH);
        ticket.as_ref().is_none_or(|ticket| ticket.seen.rules.permit(&ticket.caller, ticket.code, &need).is_ok())
    }
}

/// GET_WAITING_MESSAGES (70044): returns a page of a topic's messages that wait for later delivery.
pub async fn waiting(call: &Call) -> Result<Response, Refused> {
    let GetWaitingMessages { topic, after } = GetWaitingMessages::decode(&call.ext()?)?;
    let parse = |(level, offset): (&str, &str)| level.parse().ok().zip(offset.parse().ok());
    let from = after.as_deref().map_or(Some((0, 0)), |after| after.split_once(':').and_then(parse));
    let from = from.ok_or_else(|| "the field `after` is not the `next` of a page".to_owned())?;
    await_index(&call.backend.node, &call.backend.log).await;
    Ok(json(&find(call, &topic, move |finder| finder.waiting(from)).await?))
}

/// Runs `work` in the connection's queue for reads that may block on the disk (`Call::lane`).
async fn find<T: Send + 'static>(
    call: &Call,
    topic: &str,
    work: impl FnOnce(&Finder<'_>) -> Result<T, BrokerError> + Send + 'static,
) -> Result<T, BrokerError> {
    let backend = Arc::clone(&call.backend);
    let deleted_at = backend.log.store.deleted_at(topic).await;
    let topic = topic.to_owned();
    call.lane.run(move || work(&Finder { parts: backend.group_reporter(), topic: &topic, deleted_at })).await
}
