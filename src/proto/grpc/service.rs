//! The methods of the service, with their requests and responses.

use super::Weigh;
use super::declare::messages;
use super::messages::*;

/// The part of a request's path before the method's name.
pub const PATH_PREFIX: &str = "/apache.rocketmq.v2.MessagingService/";

/// A request of one method.
pub trait Rpc: prost::Message + Default + Weigh {
    const METHOD: Method;
    type Response: prost::Message + Default + Weigh;
}

macro_rules! methods {
    ($($method:ident $(($request:ty) -> $response:ty)?,)+) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum Method {
            $($method,)+
        }

        impl Method {
            /// For the simulator, which draws its calls from them.
            #[cfg(feature = "sim")]
            pub const ALL: &[Method] = &[$(Method::$method,)+];

            pub fn name(self) -> &'static str {
                match self {
                    $(Method::$method => stringify!($method),)+
                }
            }

            pub fn of_path(path: &str) -> Option<Method> {
                match path.strip_prefix(PATH_PREFIX)? {
                    $(stringify!($method) => Some(Method::$method),)+
                    _ => None,
                }
            }
        }

        $($(impl Rpc for $request {
            const METHOD: Method = Method::$method;
            type Response = $response;
        })?)+
    };
}

// Methods without request and response types are not served.
methods! {
    QueryRoute(QueryRouteRequest) -> QueryRouteResponse,
    Heartbeat(HeartbeatRequest) -> StatusResponse,
    SendMessage(SendMessageRequest) -> SendMessageResponse,
    QueryAssignment(QueryAssignmentRequest) -> QueryAssignmentResponse,
    ReceiveMessage(ReceiveMessageRequest) -> ReceiveMessageResponse,
    AckMessage(AckMessageRequest) -> AckMessageResponse,
    ChangeInvisibleDuration(ChangeInvisibleDurationRequest) -> ChangeInvisibleDurationResponse,
    ForwardMessageToDeadLetterQueue(ForwardToDeadLetterQueueRequest) -> StatusResponse,
    EndTransaction(EndTransactionRequest) -> StatusResponse,
    RecallMessage(RecallMessageRequest) -> RecallMessageResponse,
    NotifyClientTermination(NotifyClientTerminationRequest) -> StatusResponse,
    Telemetry(TelemetryCommand) -> TelemetryCommand,
    SyncLiteSubscription(SyncLiteSubscriptionRequest) -> StatusResponse,
    PullMessage,
    UpdateOffset,
    GetOffset,
    QueryOffset,
}

messages! {
    /// Every response begins with this field, so this type can refuse any request.
    StatusResponse {
        1 status: Option<Status> = (message, optional),
    }
    QueryRouteRequest {
        1 topic: Option<Resource> = (message, optional),
        2 endpoints: Option<Endpoints> = (message, optional),
    }
    QueryRouteResponse {
        1 status: Option<Status> = (message, optional),
        2 message_queues: Vec<MessageQueue> = (message, repeated),
    }
    HeartbeatRequest {
        1 group: Option<Resource> = (message, optional),
        2 client_type: i32 = (int32),
    }
    SendMessageRequest {
        1 messages: Vec<Message> = (message, repeated),
    }
    SendMessageResponse {
        1 status: Option<Status> = (message, optional),
        2 entries: Vec<SendResultEntry> = (message, repeated),
    }
    QueryAssignmentRequest {
        1 topic: Option<Resource> = (message, optional),
        2 group: Option<Resource> = (message, optional),
        3 endpoints: Option<Endpoints> = (message, optional),
    }
    QueryAssignmentResponse {
        1 status: Option<Status> = (message, optional),
        2 assignments: Vec<Assignment> = (message, repeated),
    }
    ReceiveMessageRequest {
        1 group: Option<Resource> = (message, optional),
        2 message_queue: Option<MessageQueue> = (message, optional),
        3 filter_expression: Option<FilterExpression> = (message, optional),
        4 batch_size: i32 = (int32),
        5 invisible_duration: Option<Time> = (message, optional),
        6 auto_renew: bool = (bool),
        7 long_polling_timeout: Option<Time> = (message, optional),
        8 attempt_id: Option<String> = (string, optional),
    }
    /// One item of a stream; it has one of the fields.
    ReceiveMessageResponse {
        1 status: Option<Status> = (message, optional),
        2 message: Option<Message> = (message, optional),
        3 delivery_timestamp: Option<Time> = (message, optional),
    }
    AckMessageRequest {
        1 group: Option<Resource> = (message, optional),
        2 topic: Option<Resource> = (message, optional),
        3 entries: Vec<AckMessageEntry> = (message, repeated),
    }
    AckMessageResponse {
        1 status: Option<Status> = (message, optional),
        2 entries: Vec<AckMessageResultEntry> = (message, repeated),
    }
    ChangeInvisibleDurationRequest {
        1 group: Option<Resource> = (message, optional),
        2 topic: Option<Resource> = (message, optional),
        3 receipt_handle: String = (string),
        4 invisible_duration: Option<Time> = (message, optional),
        5 message_id: String = (string),
        6 lite_topic: Option<String> = (string, optional),
        7 suspend: Option<bool> = (bool, optional),
    }
    ChangeInvisibleDurationResponse {
        1 status: Option<Status> = (message, optional),
        2 receipt_handle: String = (string),
    }
    ForwardToDeadLetterQueueRequest {
        1 group: Option<Resource> = (message, optional),
        2 topic: Option<Resource> = (message, optional),
        3 receipt_handle: String = (string),
        4 message_id: String = (string),
        5 delivery_attempt: i32 = (int32),
        6 max_delivery_attempts: i32 = (int32),
        7 lite_topic: Option<String> = (string, optional),
    }
    EndTransactionRequest {
        1 topic: Option<Resource> = (message, optional),
        2 message_id: String = (string),
        3 transaction_id: String = (string),
        4 resolution: i32 = (int32),
        5 source: i32 = (int32),
        6 trace_context: String = (string),
    }
    RecallMessageRequest {
        1 topic: Option<Resource> = (message, optional),
        2 recall_handle: String = (string),
    }
    RecallMessageResponse {
        1 status: Option<Status> = (message, optional),
        2 message_id: String = (string),
    }
    SyncLiteSubscriptionRequest {
        1 action: i32 = (int32),
        2 topic: Option<Resource> = (message, optional),
        3 group: Option<Resource> = (message, optional),
        4 lite_topic_set: Vec<String> = (string, repeated),
        6 offset_option: Option<OffsetOption> = (message, optional),
    }
    OffsetOption {
        1 policy: Option<i32> = (int32, optional),
        2 offset: Option<i64> = (int64, optional),
        3 tail_n: Option<i64> = (int64, optional),
        4 timestamp: Option<i64> = (int64, optional),
    }
    NotifyClientTerminationRequest {
        1 group: Option<Resource> = (message, optional),
    }
    /// One item of a stream in either direction. It has a status and one of the other fields. Clients send the fields 2
    /// to 4.
    TelemetryCommand {
        1 status: Option<Status> = (message, optional),
        2 settings: Option<Settings> = (message, optional),
        3 thread_stack_trace: Option<ThreadStackTrace> = (message, optional),
        4 verify_message_result: Option<Nonce> = (message, optional),
        5 recover_orphaned_transaction: Option<RecoverOrphanedTransaction> = (message, optional),
        6 print_thread_stack_trace: Option<Nonce> = (message, optional),
        7 verify_message: Option<VerifyMessage> = (message, optional),
        9 unsubscribe_lite: Option<UnsubscribeLite> = (message, optional),
    }
}
