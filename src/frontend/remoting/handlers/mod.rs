//! Requests other than sends and pulls. A handler decodes its request, calls an operation and encodes the result. Requests
//! that only this protocol has (exports, those of slaves, relays) are served here.

mod admin;
mod clients;
mod epochs;
mod exports;
mod lite;
mod messages;
mod modes;
mod offsets;
pub(super) mod pop;
mod probe;
mod rates;
mod record;
mod relays;
mod replies;
mod reports;
mod resets;
mod retry_limit;
mod slaves;
pub(crate) mod statistics;
mod tables;
mod tier;
mod timers;
mod transactions;
mod users;
mod users_repeat;
mod whereabouts;

use std::net::SocketAddr;
use std::sync::Arc;

use crate::access::requests::{changes_users, is_recorded};
use crate::access::{Need, User};
use crate::actors::address::Stopping;
use crate::actors::state::{Lane, NotApplied};
use crate::broker::BrokerError;
use crate::frontend::Backend;
use crate::frontend::remoting::gate::refuse;
use crate::frontend::remoting::responses::refusal;
use crate::ha::leadership::NotPromoted;
use crate::net::ConnectionHandle;
use crate::ops::access::{Invalid, Ticket};
use crate::proto::body::to_vec;
use crate::proto::remoting::{Command, ExtFields, FieldError, HeadError, Response, own_request, request, response};

/// A request and where it came from.
pub(crate) struct Call {
    /// The broker's state.
    pub backend: Arc<Backend>,
    /// The connection on which the request arrived.
    pub connection: ConnectionHandle,
    /// The connection's queue for reads that may block on the disk.
    pub lane: Lane,
    /// The peer's address.
    pub peer: SocketAddr,
    /// Whether another member of the replica group has relayed the request.
    pub is_relayed: bool,
    /// Whether this is the first send-back on its connection.
    pub is_first_send_back: bool,
    /// The request.
    pub command: Command,
    /// The caller and the rights with which the request was authorized; `None` if access control is off.
    pub ticket: Option<Ticket>,
}

impl Call {
    /// The request's fields.
    ///
    /// # Errors
    /// If there are too many.
    pub fn ext(&self) -> Result<ExtFields<'_>, Refused> {
        Ok(self.command.ext_fields()?)
    }

    /// Whether the caller has a right.
    fn may(&self, need: &Need<'_>) -> bool {
        self.ticket.as_ref().is_none_or(|ticket| ticket.seen.rules.permit(&ticket.caller, ticket.code, need).is_ok())
    }

    fn ordinary_user(&self) -> Option<&User> {
        self.ticket.as_ref()?.caller.ordinary_user()
    }
}

/// Success with a JSON body.
pub(crate) fn json(body: &impl serde::Serialize) -> Response {
    Response::success().with_body(to_vec(body))
}

/// The error response to a request.
#[derive(Debug)]
pub struct Refused(pub Response);

impl From<BrokerError> for Refused {
    fn from(error: BrokerError) -> Self {
        Refused(refusal(&error))
    }
}

impl From<FieldError> for Refused {
    fn from(error: FieldError) -> Self {
        Refused(Response::from(error))
    }
}

impl From<HeadError> for Refused {
    fn from(error: HeadError) -> Self {
        Refused(Response::error(response::SYSTEM_ERROR, error.to_string()))
    }
}

impl From<crate::proto::body::JsonError> for Refused {
    fn from(error: crate::proto::body::JsonError) -> Self {
        Refused(Response::error(response::SYSTEM_ERROR, format!("the body cannot be read: {error}")))
    }
}

impl From<NotApplied> for Refused {
    fn from(error: NotApplied) -> Self {
        BrokerError::from(error).into()
    }
}

impl From<NotPromoted> for Refused {
    fn from(error: NotPromoted) -> Self {
        Refused(Response::error(response::SYSTEM_ERROR, error.to_string()).with_reason(error.reason()))
    }
}

impl From<Stopping> for Refused {
    fn from(error: Stopping) -> Self {
        BrokerError::from(error).into()
    }
}

impl From<String> for Refused {
    fn from(what: String) -> Self {
        Refused(Response::error(response::SYSTEM_ERROR, what))
    }
}

/// Runs a handler that may block on the disk, in the connection's queue for such reads (`Call::lane`).
async fn blocking(call: Call, handler: fn(&Call) -> Result<Response, Refused>) -> Result<Response, Refused> {
    let lane = call.lane.clone();
    lane.run_for_response(move || handler(&call), |answer| answer.as_ref().map_or(0, |answer| answer.body.len())).await
}

/// Dispatches a request to its handler, and returns the response.
pub(crate) async fn handle(call: Call) -> Response {
    if let Some(ticket) = &call.ticket {
        match ticket.check_messages(&call.backend.node, &call.backend.log, &call.lane).await {
            Ok(()) => {}
            Err(Invalid::Denied(denied)) => return refuse(&call.backend.node.access, ticket, &denied),
            Err(Invalid::Message(error)) => return refusal(&error),
        }
    }
    if let Some(forwarded) = admin::forward_topic_update(&call) {
        return Box::pin(forwarded).await;
    }
    if is_recorded(call.command.code) {
        return Box::pin(record::around(&call, change(&call))).await;
    }
    let answer = match call.command.code {
        own_request::GET_CHANGES => blocking(call, record::list).await,
        own_request::GET_USAGE => blocking(call, reports::usage).await,
        own_request::GET_MESSAGE_STATES => Box::pin(whereabouts::states(&call)).await,
        own_request::GET_WAITING_MESSAGES => Box::pin(whereabouts::waiting(&call)).await,
        own_request::PROBE_PEERS => Ok(Box::pin(probe::peers(&call)).await),
        request::CONSUMER_SEND_MSG_BACK => messages::send_back(&call).await,
        request::ACK_MESSAGE => pop::ack(&call).await,
        request::BATCH_ACK_MESSAGE => pop::ack_batch(&call).await,
        request::CHANGE_MESSAGE_INVISIBLETIME => pop::change(&call).await,
        request::PEEK_MESSAGE => Box::pin(pop::peek(&call)).await,
        request::NOTIFICATION => Box::pin(pop::notification(&call)).await,
        request::LITE_SUBSCRIPTION_CTL => Box::pin(lite::subscribe(&call)).await,
        own_request::GET_LITE_TOPICS => Box::pin(lite::report(&call)).await,
        // The session serves all other pulls itself.
        request::PULL_MESSAGE | request::LITE_PULL_MESSAGE => Box::pin(lite::pull(&call)).await,
        request::POLLING_INFO => pop::polling_info(&call),
        request::RECALL_MESSAGE => messages::recall(&call).await,
        request::END_TRANSACTION => transactions::end(&call).await,
        request::RESUME_CHECK_HALF_MESSAGE => transactions::resume(&call).await,
        request::QUERY_MESSAGE => blocking(call, messages::query).await,
        request::VIEW_MESSAGE_BY_ID => messages::view(&call).await,
        request::SEND_REPLY_MESSAGE | request::SEND_REPLY_MESSAGE_V2 => replies::reply(&call).await,
        request::INVOKE_BROKER_TO_GET_CONSUMER_STATUS => resets::consumer_status(&call).await,
        request::GET_CONSUMER_RUNNING_INFO => relays::running_info(&call).await,
        request::CONSUME_MESSAGE_DIRECTLY => relays::consume_directly(&call).await,
        request::GET_ALL_TOPIC_CONFIG => exports::topics(&call),
        request::GET_ALL_CONSUMER_OFFSET => exports::consumer_offsets(&call),
        request::GET_ALL_DELAY_OFFSET => Ok(exports::delay_offsets(&call)),
        request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG => exports::groups(&call),
        own_request::WAIT_METADATA_CHANGE => slaves::wait_metadata_change(&call).await,
        own_request::WAIT_TABLE_CHANGE => Box::pin(tables::wait_change(&call)).await,
        own_request::GET_QUEUE_LOCKS => tables::locks(&call),
        own_request::CHECK_MASTER => tables::check_master(&call),
        own_request::SHARE_RATES => rates::share(&call),
        own_request::GET_KEPT_OFFSETS => slaves::kept_offsets(&call),
        own_request::GET_DELETED_TOPICS => slaves::deleted_topics(&call).await,
        own_request::GET_EXPIRED_QUEUES => slaves::expired_queues(&call),
        own_request::GET_RESUMED_TRANSACTIONS => blocking(call, transactions::all_resumed).await,
        own_request::GET_STANDING => Ok(slaves::standing(&call)),
        own_request::SUPERSEDE => slaves::supersede(&call).await,
        own_request::LEAVE_MASTER => slaves::leave_master(&call).await,
        own_request::PROMOTE_BROKER => slaves::promote(&call).await,
        request::GET_BROKER_HA_STATUS => Ok(slaves::ha_status(&call)),
        request::GET_BROKER_EPOCH_CACHE if call.backend.node.failover.is_some() => Ok(epochs::list(&call)),
        request::EXCHANGE_BROKER_HA_INFO => slaves::ha_info(&call),
        own_request::GET_TIER_STATUS => Ok(tier::status(&call)),
        own_request::ORDER_TIER => tier::order(&call),
        request::GET_TIMER_CHECK_POINT => Ok(timers::checkpoint(&call)),
        request::GET_TIMER_METRICS => Ok(timers::metrics(&call)),
        request::QUERY_ASSIGNMENT => Box::pin(modes::assign(&call)).await,
        request::GET_ALL_MESSAGE_REQUEST_MODE => modes::all(&call),
        request::HEART_BEAT => clients::heartbeat(&call).await,
        request::UNREGISTER_CLIENT => clients::unregister(&call).await,
        request::GET_CONSUMER_LIST_BY_GROUP => clients::consumer_list(&call),
        request::LOCK_BATCH_MQ => clients::lock_batch(&call).await,
        request::UNLOCK_BATCH_MQ => clients::unlock_batch(&call),
        request::CHECK_CLIENT_CONFIG => clients::check_config(&call),
        request::QUERY_CONSUMER_OFFSET => offsets::query(&call).await,
        request::UPDATE_CONSUMER_OFFSET => offsets::update(&call).await,
        request::GET_MAX_OFFSET => offsets::max(&call),
        request::GET_MIN_OFFSET => offsets::min(&call),
        request::SEARCH_OFFSET_BY_TIMESTAMP => Box::pin(offsets::search(&call)).await,
        request::GET_EARLIEST_MSG_STORETIME => Box::pin(offsets::earliest_store_time(&call)).await,
        request::GET_TOPIC_CONFIG => admin::topic_config(&call),
        request::GET_SUBSCRIPTIONGROUP_CONFIG => admin::group_config(&call).await,
        request::CLEAN_EXPIRED_CONSUMEQUEUE => admin::clean(&call, false),
        request::DELETE_EXPIRED_COMMITLOG => admin::clean(&call, true),
        request::GET_BROKER_CONFIG => statistics::config(&call),
        request::GET_BROKER_RUNTIME_INFO => blocking(call, statistics::runtime).await,
        request::GET_TOPIC_STATS_INFO => blocking(call, statistics::topic_stats).await,
        request::GET_CONSUMER_CONNECTION_LIST => statistics::consumer_connections(&call),
        request::GET_PRODUCER_CONNECTION_LIST => statistics::producer_connections(&call),
        request::GET_ALL_PRODUCER_INFO => statistics::all_producers(&call),
        request::GET_CONSUME_STATS => blocking(call, statistics::consume_stats).await,
        request::GET_BROKER_CONSUME_STATS => blocking(call, statistics::broker_consume_stats).await,
        request::QUERY_CONSUME_TIME_SPAN => blocking(call, statistics::consume_time_span).await,
        request::QUERY_TOPIC_CONSUME_BY_WHO => statistics::groups_of_topic(&call),
        request::QUERY_TOPICS_BY_CONSUMER => statistics::topics_of_group(&call),
        request::QUERY_SUBSCRIPTION_BY_CONSUMER => statistics::subscription(&call),
        request::GET_SYSTEM_TOPIC_LIST_FROM_BROKER => statistics::system_topics(&call),
        request::QUERY_CORRECTION_OFFSET => statistics::correction_offsets(&call),
        request::VIEW_BROKER_STATS_DATA => statistics::stats(&call),
        request::QUERY_CONSUME_QUEUE => blocking(call, statistics::queue_entries).await,
        own_request::GET_GROUP_SUMMARIES => blocking(call, reports::group_summaries).await,
        own_request::GET_GROUP_REPORT => blocking(call, reports::group_report).await,
        own_request::GET_TOPIC_REPORTS => Box::pin(reports::topic_reports(call)).await,
        request::CLEAN_UNUSED_TOPIC => admin::clean_unused_topics(&call).await,
        request::AUTH_GET_USER => users::user(&call),
        request::AUTH_LIST_USER => users::list_users(&call),
        request::AUTH_GET_ACL => users::acl(&call),
        request::AUTH_LIST_ACL => users::list_acls(&call),
        own_request::REPEAT_ACCESS_CHANGE => users::repeated_change(&call).await,
        own_request::WAIT_ACCESS_CHANGE => users::wait_change(&call).await,
        own_request::CHECK_ACCESS => users::check_access(&call),
        code => Ok(Response::not_supported(code)),
    };
    answer.unwrap_or_else(|refused| refused.0)
}

/// Dispatches the requests that [go into the record of changes](is_recorded).
async fn change(call: &Call) -> Result<Response, Refused> {
    match call.command.code {
        request::INVOKE_BROKER_TO_RESET_OFFSET => resets::reset(call).await,
        request::SET_MESSAGE_REQUEST_MODE => modes::set(call).await,
        request::UPDATE_AND_CREATE_TOPIC => admin::update_topic(call).await,
        request::UPDATE_AND_CREATE_TOPIC_LIST => admin::update_topic_list(call).await,
        request::UPDATE_AND_CREATE_STATIC_TOPIC => admin::update_static_topic(call).await,
        request::DELETE_TOPIC_IN_BROKER => admin::delete_topic(call).await,
        request::DELETE_TOPIC_IN_BROKER_LIST => admin::delete_topic_list(call).await,
        request::DELETE_SUBSCRIPTION_GROUP_LIST => admin::delete_group_list(call).await,
        own_request::FORGET_OFFSETS => admin::forget_offsets(call).await,
        own_request::END_MISSES => admin::end_misses(call).await,
        own_request::SKIP_MESSAGE => resets::skip(call).await,
        own_request::REPORT_CHANGE => record::reported(call).map(|_| Response::success()),
        request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP => admin::update_group(call).await,
        request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST => admin::update_group_list(call).await,
        request::DELETE_SUBSCRIPTIONGROUP => admin::delete_group(call).await,
        request::UPDATE_AND_GET_GROUP_FORBIDDEN => admin::group_forbidden(call).await,
        request::UPDATE_BROKER_CONFIG => admin::update_config(call).await,
        request::CLONE_GROUP_OFFSET => resets::clone_offsets(call).await,
        own_request::COPY_USERS => users::copy(call).await,
        code if changes_users(code) => users::change(call).await,
        code => Ok(Response::not_supported(code)),
    }
}
