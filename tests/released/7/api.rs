// Written by tests/released/write_api.py. Do not edit: if this does not compile, a released program broke.
use metaq::{Embedded as _, PopProbe as _, actors as _, audit as _, broker as _, cli as _, client as _, config as _, controller as _, env as _, ha as _, nameserver as _, proto as _, sometimes as _, store as _};
use metaq::actors::{broker as _, controller as _, embedded as _, failover as _, ha as _, log_writer as _, nameserver as _, net as _, settings_file as _};
use metaq::actors::broker::{BrokerActor as _, BrokerHandle as _, BrokerMessage as _, delay as _, due as _, errors as _, handlers as _, housekeeper as _, keeper as _, metadata_sync as _, promotion as _, registrar as _, replica_group as _, replication as _, saved as _, service as _, shared as _, timer as _, transaction as _};
use metaq::actors::broker::delay::{DelayActor as _, DelayArguments as _, DelayMessage as _, State as _, progress as _, restored as _};
use metaq::actors::broker::due::{Deliveries as _, Due as _, Outcome as _};
use metaq::actors::broker::errors::{refusal as _, send_refusal as _, store_failure as _};
use metaq::actors::broker::handlers::{Call as _, Refused as _, handle as _, only_on_master as _};
use metaq::actors::broker::housekeeper::{DispatchSignal as _, Housekeeper as _, HousekeeperArguments as _, HousekeeperMessage as _, State as _};
use metaq::actors::broker::keeper::{Keeper as _, KeeperArguments as _, KeeperMessage as _, SettingsError as _, State as _};
use metaq::actors::broker::metadata_sync::{MetadataSync as _, MetadataSyncArguments as _, MetadataSyncMessage as _, State as _, header as _, marks as _};
use metaq::actors::broker::promotion::{Promoted as _, PromotionActor as _, PromotionArguments as _, PromotionMessage as _};
use metaq::actors::broker::registrar::{Accepted as _, Registrar as _, RegistrarMessage as _, State as _};
use metaq::actors::broker::replica_group::{KnownGroup as _};
use metaq::actors::broker::replication::{Replication as _, RunningReplication as _, is_slave as _};
use metaq::actors::broker::saved::{Saved as _};
use metaq::actors::broker::service::{BrokerConnection as _, BrokerService as _, ConsumedCache as _, QueueCache as _, QueueHandles as _, ReplyTo as _};
use metaq::actors::broker::shared::{Parts as _, Settings as _, Shared as _, monotonic as _};
use metaq::actors::broker::timer::{ApacheProgress as _, RECALLS_PER_SECOND_MAX as _, State as _, TimerActor as _, TimerMessage as _, TimerStatus as _};
use metaq::actors::broker::transaction::{HalfMessages as _, State as _, TransactionActor as _, TransactionMessage as _, TransactionRequest as _, resumed as _};
use metaq::actors::broker::transaction::resumed::{resumed as _};
use metaq::actors::controller::{ControllerHandle as _, Declined as _, Observation as _, Observer as _, Status as _};
use metaq::actors::embedded::{Embedded as _};
use metaq::actors::failover::{FailoverStatus as _, Phase as _, Standing as _};
use metaq::actors::ha::{FollowState as _, HaMaster as _, HaMasterHandle as _, HaOptions as _, HaState as _, HaStatus as _, Leader as _, LogSignal as _, Quorum as _, QuorumLimits as _, Replica as _, ReplicaArguments as _, ReplicaHandle as _};
use metaq::actors::log_writer::{Appended as _, Change as _, DispatchSignal as _, Durability as _, Inbox as _, LogMessage as _, LogSignal as _, LogWriterHandle as _, LogWriterOptions as _, Quorum as _, QuorumLimits as _, Replicate as _, Replicated as _, Ticket as _};
use metaq::actors::nameserver::{NameServerHandle as _, NameServerMessage as _, Request as _, Saved as _};
use metaq::actors::net::{Answer as _, CallError as _, ConnectionHandle as _, ListenerActor as _, ListenerHandle as _, ListenerMessage as _, ListenerOptions as _, Malformed as _, NoRequests as _, Output as _, OwnedConnection as _, Request as _, Service as _, connect as _};
use metaq::actors::settings_file::{SettingsFile as _};
use metaq::audit::{checkers as _, file as _, history as _, judge as _, mark as _, merge as _, model as _, report as _};
use metaq::audit::checkers::{Promises as _, Violation as _, Wants as _, acknowledged_kept as _, all_delivered as _, commits_consumed as _, dead_letters as _, delayed_kept as _, delayed_on_time as _, delayed_soon as _, delivered_soon as _, everything_consumed as _, filtered as _, follow as _, handed_back_again as _, keys_in_order as _, linearizable as _, locks_come_free as _, members_true as _, messages_intact as _, nothing_read_early as _, nothing_skipped as _, offsets_committed as _, offsets_dense as _, one_lock_holder as _, ranges_grow as _, routes_sound as _, routes_true as _, sends_end as _, stored_in_order as _, stored_once as _, synced_kept as _, timed_kept as _, timed_on_time as _, topics_kept as _, transactions_as_decided as _, works_again as _};
use metaq::audit::file::{Block as _, Consumer as _, EXTENSION as _, Entry as _, FILE_LEN_MAX as _, Producer as _, ReadError as _, Recorded as _, Zero as _, decode as _, encode as _};
use metaq::audit::history::{Event as _, Message as _, Place as _, Queue as _, Timed as _};
use metaq::audit::judge::{Judged as _, Outcome as _, Terms as _, is_broken as _, judge as _};
use metaq::audit::mark::{FOREIGN as _, Mark as _, PROPERTY as _, number as _, parts as _};
use metaq::audit::merge::{FOREIGN_FROM as _, Merged as _, PROCESS_STEP as _, Process as _, is_foreign as _, merge as _};
use metaq::audit::model::{Answer as _, Model as _, Queue as _, Request as _, allows as _};
use metaq::audit::report::{matters as _};
use metaq::broker::{BrokerError as _, ConnectionId as _, Effect as _, PopSnapshot as _, QueueKey as _, Report as _, admin as _, attributes as _, clients as _, delay as _, directory as _, errors as _, flow as _, groups as _, locks as _, log_progress as _, metadata_sync as _, modules as _, offsets as _, pull as _, role as _, send as _, send_back as _, timer as _, topics as _, transaction as _};
use metaq::broker::admin::{Answer as _, clients as _, offsets as _, progress as _, queues as _, runtime as _, statistics as _, timers as _, topics as _};
use metaq::broker::admin::clients::{all_producers as _, consumer_connections as _, producer_connections as _, subscription as _};
use metaq::broker::admin::offsets::{clone_offsets as _, correction_offsets as _};
use metaq::broker::admin::progress::{Progress as _, Wanted as _, broker_consume_stats as _, consume_stats as _, consume_time_span as _, progress as _};
use metaq::broker::admin::queues::{ENTRIES_MAX as _, EntryQuery as _, asked_subscription as _, entries as _};
use metaq::broker::admin::runtime::{Copies as _, Copy as _, DelayProgress as _, RuntimeFacts as _, TimerFacts as _, broker_config as _, runtime_info as _, stats_data as _};
use metaq::broker::admin::statistics::{BrokerCounters as _, BrokerRates as _, Counter as _, DayTotals as _, GroupCounters as _, Rates as _, Statistics as _, TopicCounters as _, local_day as _};
use metaq::broker::admin::timers::{TimerMetrics as _, checkpoint_body as _};
use metaq::broker::admin::topics::{group_config as _, group_forbidden as _, groups_of_topic as _, system_topics as _, topic_config as _, topic_stats as _, topics_of_group as _, unused_topics as _};
use metaq::broker::attributes::{Attribute as _, AttributeError as _, DEDUPLICATION_WINDOW as _, GROUP_ATTRIBUTES as _, TOPIC_ATTRIBUTES as _, alter as _, parse as _};
use metaq::broker::clients::{Clients as _, Conflict as _, Connection as _, ConsumerGroups as _, EXPIRY_MS as _, GroupInfo as _, HeartbeatReply as _, HeartbeatTables as _, Member as _, Notices as _, Producer as _, ProducerGroups as _, PullSubscriptions as _, Registration as _, Subscribed as _, Subscription as _, TELL_EVERY_MS as _, UNIT_SUBSCRIPTION as _, on_heartbeat as _};
use metaq::broker::delay::{BATCH_MAX as _, DelayEntry as _, DelayScheduler as _, Due as _, DueError as _, DueMessage as _, Now as _, QueueRange as _, due_message as _, real_destination as _, saved_progress as _};
use metaq::broker::directory::{Cache as _, Directory as _};
use metaq::broker::errors::{BrokerError as _};
use metaq::broker::flow::{ByteBudget as _, Permit as _, SessionFlow as _};
use metaq::broker::groups::{GroupRules as _, GroupTable as _, GroupView as _};
use metaq::broker::locks::{HEARD_WITHIN_MS as _, Held as _, Holder as _, LEASE_MS as _, LEASE_WITHOUT_CONNECTION_MS as _, QueueLocks as _, SavedLocks as _};
use metaq::broker::log_progress::{HeldProgress as _, LogProgress as _, take_transactions as _};
use metaq::broker::metadata_sync::{ASK_EVERY_MS as _, HOLD_MS as _, Marks as _, PROGRESS_EVERY_MS as _, RETRY_MS as _, Table as _, Tables as _, TakeOver as _, rest_ms as _, take_over as _, tells_now as _};
use metaq::broker::modules::{Decision as _, FUEL as _, MODULES_MAX as _, MODULE_BYTES_MAX as _, Module as _, ModuleError as _, Modules as _};
use metaq::broker::offsets::{Commit as _, Lowered as _, OffsetTable as _, PullStep as _, QueueFacts as _, RESET_GUARD_MS as _, ResetRequest as _, Teller as _, Who as _, check_commit as _, lower_to_ends as _, reset_target as _};
use metaq::broker::pull::{Answer as _, Chosen as _, Expressions as _, PullRequest as _, PullRules as _, Read as _, ReadStatus as _, Verdict as _, check as _, check_expression as _, flag as _, hold_ms as _, registered_filter as _, report_moved as _, suggested_broker_id as _, verdict as _, verdict_by_role as _};
use metaq::broker::pull::flag::{CLASS_FILTER as _, COMMIT_OFFSET as _, LITE_PULL as _, SUBSCRIPTION as _, SUSPEND as _};
use metaq::broker::role::{MASTER_ID as _, Progress as _, PromoteError as _, Promotion as _, Role as _, Step as _};
use metaq::broker::send::{BatchItem as _, BatchPlan as _, Edits as _, EntryCode as _, RetryFacts as _, SendPlan as _, SendRequest as _, SendRules as _, Target as _, stamps as _};
use metaq::broker::send_back::{RetryQueues as _, SendBackPlan as _, SendBackRequest as _, plan as _, precheck as _};
use metaq::broker::timer::{DueSecond as _, Timer as _, TimerAsk as _, TimerDue as _, TimerRules as _, accept as _, machine as _, record as _};
use metaq::broker::timer::accept::{DueSecond as _, PRECISION_MS as _, TimerAsk as _, TimerRules as _};
use metaq::broker::timer::machine::{Timer as _, TimerDue as _};
use metaq::broker::timer::record::{RECALL_BODY as _, RECALL_TAG as _, REPLACED as _, ROLL_WINDOW_SEC as _, TIMER_QUEUE as _, copied_number as _, copy_of as _, pending as _, recall_name as _, recall_text as _};
use metaq::broker::topics::{FirstSend as _, QUEUES_MAX as _, TopicRules as _, TopicTable as _, TopicView as _, deduplication_ms as _};
use metaq::broker::transaction::{CheckRules as _, Decision as _, Due as _, DueKind as _, End as _, Half as _, HalfError as _, HalfFacts as _, HalfLedger as _, OP_PROPERTIES as _, OP_TAG as _, Place as _, Progress as _, ROLL_DISTANCE as _, TransactionId as _, Verdict as _, half_of as _, named_by_op as _, op_body as _, put_again_edits as _, transaction_of as _};
use metaq::cli::{BrokerArgs as _, EXIT_BUG as _, EXIT_REFUSED as _, EXIT_UNREACHABLE as _, EXIT_USAGE as _, NameserverArgs as _, UpArgs as _, UsageError as _, main as _};
use metaq::client::{Action as _, Admin as _, Allocation as _, AllocationError as _, Attempt as _, AutoBatch as _, Client as _, ClientOptions as _, CompressionType as _, ConsumeFrom as _, Credentials as _, Durability as _, Error as _, GroupLag as _, Leased as _, LocalTransaction as _, MachineRooms as _, Message as _, MessageQueue as _, NextPull as _, OrderlyAction as _, Position as _, Producer as _, ProducerBuilder as _, PullConsumer as _, PullConsumerBuilder as _, PushConsumer as _, PushConsumerBuilder as _, Received as _, Recorder as _, RequestError as _, ResetTo as _, ScheduledConsumer as _, SendError as _, Sent as _, SimpleConsumer as _, SimpleConsumerBuilder as _, TlsOptions as _, TopicTraffic as _, Trace as _, TraceKind as _, Transacted as _, TransactionProducer as _, UnpackError as _, grpc as _};
use metaq::client::grpc::{Channel as _, GrpcError as _, Telemetry as _};
use metaq::config::{broker as _, controller as _, keys as _, nameserver as _, properties as _, security as _};
use metaq::config::broker::{BrokerConfig as _, BrokerRole as _, BrokerSettings as _, ExtraConfig as _, FlushDiskType as _, SetError as _, Update as _, UpdateError as _, Warning as _};
use metaq::config::controller::{ControllerConfig as _};
use metaq::config::keys::{SetError as _, list as _, merged as _, nearest as _, with as _};
use metaq::config::nameserver::{ChangeError as _, NameServerSettings as _};
use metaq::config::properties::{BYTES_MAX as _, edited as _, parse as _, write as _};
use metaq::config::security::{AccessConfig as _, SecretText as _, SecurityConfig as _};
use metaq::controller::{Change as _, Groups as _, Refusal as _, Step as _};
use metaq::env::{BoxFuture as _, BuggifySite as _, Canaries as _, Canary as _, Clock as _, ConnectionId as _, Credentials as _, DirEntry as _, Disk as _, Env as _, Executor as _, Faults as _, File as _, FileLock as _, Listener as _, LogLimit as _, MARKS as _, Mapping as _, Metadata as _, Millis as _, Net as _, OpenMode as _, Pass as _, Rng as _, Space as _, Stream as _, is_listed as _, listen as _, reached as _, real as _};
use metaq::env::real::{env as _, poll as _, process as _};
use metaq::env::real::poll::{Acceptor as _, Poller as _, Socket as _};
use metaq::env::real::process::{anonymous_memory as _, beside_writes as _, catch_interrupts as _, cpu_time as _, cpus as _, evict as _, free_memory as _, give_back_large_buffers as _, interrupted as _, listening_on as _, memory as _, open_files as _, pin as _, raise_open_files as _, spawn as _, sync_times as _, terminate as _};
use metaq::ha::{HEARTBEAT_MS as _, LogView as _, SILENCE_MS as _, follower as _, group as _, link as _, part_buffer as _, replicas as _};
use metaq::ha::follower::{FollowError as _, Follower as _, GATHERED_BYTES as _, Protocol as _, Taken as _};
use metaq::ha::group::{ReplicaGroup as _};
use metaq::ha::link::{Batch as _, Link as _, LinkError as _};
use metaq::ha::part_buffer::{PartBuffer as _};
use metaq::ha::replicas::{Replicas as _, SlaveId as _, SlaveView as _};
use metaq::nameserver::{BROKER_TIMEOUT_MS as _, COMPLETE_TOPIC_TABLE as _, DISPLACED_ADDRESS as _, Effect as _, FILTER_SERVERS_MAX as _, KV_TEXT_BYTES_MAX as _, KvConfig as _, KvError as _, KvTable as _, MASTER_ID as _, Master as _, MinBrokerChange as _, NAME_BYTES_MAX as _, NameServer as _, ORDER_TOPIC_CONFIG as _, OUTRANKED_BY as _, PERM_READ as _, PERM_WRITE as _, Queues as _, RegisterError as _, Registered as _, Registration as _, RouteTable as _, UnitList as _, body_checksum as _};
use metaq::proto::{PhysicalOffset as _, QueueOffset as _, body as _, controller as _, filter as _, grpc as _, ha as _, marks as _, message as _, pages as _, remoting as _};
use metaq::proto::body::{BrokerData as _, BrokerMemberGroup as _, BrokerStatsData as _, BrokerStatsItem as _, CheckClientRequestBody as _, ClusterInfo as _, Connection as _, ConsumeFromWhere as _, ConsumeMessageDirectlyResult as _, ConsumeStats as _, ConsumeStatsList as _, ConsumeType as _, ConsumerConnection as _, ConsumerData as _, ConsumerOffsetSerializeWrapper as _, DataVersion as _, DelayOffsetSerializeWrapper as _, DeletedTopics as _, ExpiredQueues as _, GetConsumerStatusBody as _, GroupForbidden as _, GroupList as _, GroupRetryPolicy as _, HaClientRuntimeInfo as _, HaConnectionRuntimeInfo as _, HaRuntimeInfo as _, HeartbeatData as _, JsonError as _, KvTable as _, LockBatchRequestBody as _, LockBatchResponseBody as _, MessageModel as _, MessageQueue as _, MessageQueueAssignment as _, MessageRequestMode as _, OffsetWrapper as _, ProducerConnection as _, ProducerData as _, ProducerInfo as _, ProducerTableInfo as _, QueryAssignmentRequestBody as _, QueryAssignmentResponseBody as _, QueryConsumeTimeSpanBody as _, QueryCorrectionOffsetBody as _, QueueData as _, QueueTimeSpan as _, RegisterBrokerBody as _, RegisterBrokerError as _, ResetOffsetBody as _, ResetOffsetBodyForC as _, SetMessageRequestModeRequestBody as _, SimpleSubscriptionData as _, SubscriptionGroupConfig as _, SubscriptionGroupList as _, SubscriptionGroupWrapper as _, TopicConfig as _, TopicConfigList as _, TopicConfigSerializeWrapper as _, TopicFilterType as _, TopicList as _, TopicOffset as _, TopicRouteData as _, TopicStatsTable as _, client as _, config_files as _, connection as _, data_version as _, from_slice as _, fuzzing as _, group as _, ha as _, heartbeat as _, json as _, offsets as _, permission as _, queue as _, register as _, route as _, small as _, stats as _, to_vec as _, to_vec_pretty as _, topic as _};
use metaq::proto::body::client::{CheckClientRequestBody as _, ConsumeMessageDirectlyResult as _, ConsumeResult as _, QuerySubscriptionResponseBody as _};
use metaq::proto::body::config_files::{ConfigFile as _};
use metaq::proto::body::connection::{Connection as _, ConsumerConnection as _, ProducerConnection as _, ProducerInfo as _, ProducerTableInfo as _};
use metaq::proto::body::data_version::{DataVersion as _};
use metaq::proto::body::fuzzing::{bodies as _, heartbeat as _, registration as _};
use metaq::proto::body::group::{CustomizedRetryPolicy as _, ExponentialRetryPolicy as _, GroupForbidden as _, GroupRetryPolicy as _, GroupRetryPolicyType as _, SimpleSubscriptionData as _, SubscriptionGroupConfig as _, SubscriptionGroupList as _, SubscriptionGroupWrapper as _};
use metaq::proto::body::ha::{HaClientRuntimeInfo as _, HaConnectionRuntimeInfo as _, HaRuntimeInfo as _};
use metaq::proto::body::heartbeat::{ConsumeFromWhere as _, ConsumeType as _, ConsumerData as _, HeartbeatData as _, MessageModel as _, ProducerData as _};
use metaq::proto::body::json::{JsonError as _, from_slice as _, known_or_default as _, to_vec as _, to_vec_pretty as _};
use metaq::proto::body::offsets::{ConsumerOffsetSerializeWrapper as _, DelayOffsetSerializeWrapper as _, GetConsumerStatusBody as _, MessageQueueForC as _, QueryCorrectionOffsetBody as _, ResetOffsetBody as _, ResetOffsetBodyForC as _, TOPIC_GROUP_SEPARATOR as _};
use metaq::proto::body::permission::{INHERIT as _, PRIORITY as _, READ as _, WRITE as _, is_inherited as _, is_readable as _, is_writable as _, text as _};
use metaq::proto::body::queue::{LockBatchRequestBody as _, LockBatchResponseBody as _, MessageQueue as _, MessageQueueAssignment as _, MessageRequestMode as _, QueryAssignmentRequestBody as _, QueryAssignmentResponseBody as _, SetMessageRequestModeRequestBody as _};
use metaq::proto::body::register::{INFLATED_MAX as _, Nothing as _, RegisterBrokerBody as _, RegisterBrokerError as _, TopicConfigAndMappingSerializeWrapper as _};
use metaq::proto::body::route::{BrokerData as _, BrokerMemberGroup as _, ClusterInfo as _, GetBrokerMemberGroupResponseBody as _, QueueData as _, TopicRouteData as _};
use metaq::proto::body::small::{GetConsumerListByGroupResponseBody as _, GroupList as _, KvTable as _, TopicList as _};
use metaq::proto::body::stats::{BrokerStatsData as _, BrokerStatsItem as _, ConsumeStats as _, ConsumeStatsList as _, OffsetWrapper as _, QueryConsumeTimeSpanBody as _, QueueTimeSpan as _, TopicOffset as _, TopicStatsTable as _};
use metaq::proto::body::topic::{ATTRIBUTE_MESSAGE_TYPE as _, DEFAULT_QUEUES as _, DeletedTopics as _, ExpiredQueues as _, TopicConfig as _, TopicConfigList as _, TopicConfigSerializeWrapper as _, TopicFilterType as _};
use metaq::proto::controller::{Alter as _, Application as _, ControllerChange as _, ControllerReport as _, Fitness as _, Group as _, GroupReport as _, Heartbeat as _, HeartbeatAnswer as _, MasterRequest as _, Member as _, Order as _, Overview as _, Past as _, Report as _, RunningMaster as _, Wish as _};
use metaq::proto::filter::{ExpressionType as _, Filter as _, FilterError as _, ModuleCall as _, Sql as _, SqlError as _, SubscriptionData as _, TagExpressionError as _, TagFilter as _, fuzzing as _, parse_tags as _, sql as _};
use metaq::proto::filter::fuzzing::{sql as _};
use metaq::proto::filter::sql::{DEPTH_MAX as _, EXPRESSION_BYTES_MAX as _, PROPERTIES_MAX as _, Sql as _, SqlError as _};
use metaq::proto::grpc::{AckMessageEntry as _, AckMessageRequest as _, AckMessageResponse as _, AckMessageResultEntry as _, Address as _, Assignment as _, Broker as _, Bytes as _, ChangeInvisibleDurationRequest as _, ChangeInvisibleDurationResponse as _, CustomizedBackoff as _, DeadLetterQueue as _, Digest as _, EndTransactionRequest as _, Endpoints as _, ExponentialBackoff as _, FilterExpression as _, ForwardToDeadLetterQueueRequest as _, HeartbeatRequest as _, Message as _, MessageQueue as _, Method as _, Metric as _, Nonce as _, NotifyClientTerminationRequest as _, OffsetOption as _, PATH_PREFIX as _, Publishing as _, QueryAssignmentRequest as _, QueryAssignmentResponse as _, QueryRouteRequest as _, QueryRouteResponse as _, RecallMessageRequest as _, RecallMessageResponse as _, ReceiveMessageRequest as _, ReceiveMessageResponse as _, RecoverOrphanedTransaction as _, Resource as _, RetryPolicy as _, Rpc as _, SendMessageRequest as _, SendMessageResponse as _, SendResultEntry as _, Settings as _, Status as _, StatusResponse as _, Subscription as _, SubscriptionEntry as _, SyncLiteSubscriptionRequest as _, SystemProperties as _, TelemetryCommand as _, ThreadStackTrace as _, Time as _, UserAgent as _, VerifyMessage as _, Weigh as _, code as _, frame as _, fuzzing as _, kinds as _};
use metaq::proto::grpc::code::{BAD_REQUEST as _, CLIENT_ID_REQUIRED as _, CONSUMER_GROUP_NOT_FOUND as _, FORBIDDEN as _, HA_NOT_AVAILABLE as _, ILLEGAL_ACCESS_POINT as _, ILLEGAL_CONSUMER_GROUP as _, ILLEGAL_DELIVERY_TIME as _, ILLEGAL_FILTER_EXPRESSION as _, ILLEGAL_INVISIBLE_TIME as _, ILLEGAL_LITE_TOPIC as _, ILLEGAL_MESSAGE_GROUP as _, ILLEGAL_MESSAGE_ID as _, ILLEGAL_MESSAGE_KEY as _, ILLEGAL_MESSAGE_PROPERTY_KEY as _, ILLEGAL_MESSAGE_TAG as _, ILLEGAL_TOPIC as _, INTERNAL_SERVER_ERROR as _, INVALID_CLIENT_PROPERTIES as _, INVALID_RECEIPT_HANDLE as _, INVALID_TRANSACTION_ID as _, LITE_SUBSCRIPTION_QUOTA_EXCEEDED as _, LITE_TOPIC_QUOTA_EXCEEDED as _, MASTER_PERSISTENCE_TIMEOUT as _, MESSAGE_BODY_EMPTY as _, MESSAGE_BODY_TOO_LARGE as _, MESSAGE_CORRUPTED as _, MESSAGE_NOT_FOUND as _, MESSAGE_PROPERTIES_TOO_LARGE as _, MESSAGE_PROPERTY_CONFLICT_WITH_TYPE as _, MULTIPLE_RESULTS as _, NOT_IMPLEMENTED as _, OK as _, PAYLOAD_TOO_LARGE as _, PRECONDITION_FAILED as _, PROXY_TIMEOUT as _, REQUEST_TIMEOUT as _, SLAVE_PERSISTENCE_TIMEOUT as _, TOO_MANY_REQUESTS as _, TOPIC_NOT_FOUND as _, UNAUTHORIZED as _, UNRECOGNIZED_CLIENT_TYPE as _, transport as _};
use metaq::proto::grpc::code::transport::{INVALID_ARGUMENT as _, OK as _, RESOURCE_EXHAUSTED as _, UNAUTHENTICATED as _, UNAVAILABLE as _, UNIMPLEMENTED as _};
use metaq::proto::grpc::frame::{FrameError as _, Frames as _, MESSAGE_BYTES_MAX as _, WEIGHT_MAX as _, append as _, decode as _, encode as _, weigh as _};
use metaq::proto::grpc::fuzzing::{all as _, requests as _, stored as _, streams as _, texts as _};
use metaq::proto::grpc::kinds::{address_scheme as _, client_type as _, digest_type as _, encoding as _, filter_type as _, message_type as _, permission as _, resolution as _, transaction_source as _};
use metaq::proto::grpc::kinds::address_scheme::{DOMAIN_NAME as _, IPV4 as _, IPV6 as _};
use metaq::proto::grpc::kinds::client_type::{LITE_PUSH_CONSUMER as _, LITE_SIMPLE_CONSUMER as _, PRODUCER as _, PULL_CONSUMER as _, PUSH_CONSUMER as _, SIMPLE_CONSUMER as _};
use metaq::proto::grpc::kinds::digest_type::{CRC32 as _, MD5 as _};
use metaq::proto::grpc::kinds::encoding::{GZIP as _, IDENTITY as _};
use metaq::proto::grpc::kinds::filter_type::{SQL as _, TAG as _};
use metaq::proto::grpc::kinds::message_type::{DELAY as _, FIFO as _, LITE as _, NORMAL as _, PRIORITY as _, TRANSACTION as _};
use metaq::proto::grpc::kinds::permission::{NONE as _, READ as _, READ_WRITE as _, WRITE as _};
use metaq::proto::grpc::kinds::resolution::{COMMIT as _, ROLLBACK as _};
use metaq::proto::grpc::kinds::transaction_source::{CLIENT as _, SERVER_CHECK as _};
use metaq::proto::ha::{Decoded as _, FrameError as _, plain as _, switch as _};
use metaq::proto::ha::plain::{DATA_HEADER_SIZE as _, DataHeader as _, REPORT_SIZE as _, decode_report as _, report as _};
use metaq::proto::ha::switch::{DATA_HEADER_SIZE as _, DataHeader as _, EPOCHS_MAX as _, Epoch as _, HANDSHAKE as _, MASTER_HANDSHAKE_SIZE as _, MasterHandshake as _, REPORT_SIZE as _, SLAVE_HANDSHAKE_SIZE as _, SlaveHandshake as _, TRANSFER as _, decode_report as _, report as _};
use metaq::proto::marks::{Edit as _, Mark as _, MissedChange as _, Row as _, Served as _};
use metaq::proto::message::{BodyCrc as _, DelayLevels as _, Edit as _, EncodeError as _, NewRecord as _, Parsed as _, RecallHandle as _, RecordError as _, RecordView as _, UniqueKeys as _, batch as _, delay_levels as _, encode as _, encode_record as _, fuzzing as _, hash as _, ids as _, names as _, parse as _, patch_offsets as _, properties as _, recall_handle as _, record as _, sys_flag as _, system as _, trace as _, unique_key as _};
use metaq::proto::message::batch::{BatchError as _, ITEM_OVERHEAD as _, Item as _, Items as _, items as _, push_item as _};
use metaq::proto::message::delay_levels::{DEFAULT as _, DelayLevels as _, DelayLevelsError as _, LEVELS_MAX as _};
use metaq::proto::message::encode::{EncodeError as _, NewRecord as _, TOPIC_MAX as _, blank as _, encode_record as _, patch_offsets as _};
use metaq::proto::message::fuzzing::{batch as _, properties as _, record as _};
use metaq::proto::message::hash::{extend as _, index_key_hash as _, java_hash as _, tags_code as _};
use metaq::proto::message::ids::{IdError as _, OFFSET_ID_V4_LEN as _, OFFSET_ID_V6_LEN as _, offset_message_id as _, offset_message_ids as _, parse_offset_message_id as _};
use metaq::proto::message::names::{DLQ_PREFIX as _, GROUP_MAX as _, LMQ_PREFIX as _, NameError as _, NameFault as _, NameKind as _, REPLY_SUFFIX as _, RETRY_PREFIX as _, TOPIC_MAX as _, dlq_topic as _, group_of_dlq_topic as _, group_of_retry_topic as _, is_dlq_topic as _, is_retry_topic as _, reply_topic as _, retry_topic as _, validate_group as _, validate_topic as _};
use metaq::proto::message::properties::{BORN_TIMESTAMP as _, CHECK_IMMUNITY_TIME_IN_SECONDS as _, CLUSTER as _, CORRELATION_ID as _, CRC32 as _, DELAY as _, Edit as _, FIRST_POP_TIME as _, INNER_BASE as _, INNER_MULTI_DISPATCH as _, INNER_MULTI_QUEUE_OFFSET as _, INNER_NUM as _, INSTANCE_ID as _, KEYS as _, MAX_RECONSUME_TIMES as _, MESSAGE_TYPE as _, MSG_REGION as _, NAME_END as _, ORIGIN_MESSAGE_ID as _, POP_CHECK_POINT as _, PRODUCER_GROUP as _, PUSH_REPLY_TIME as _, REAL_QUEUE_ID as _, REAL_TOPIC as _, RECONSUME_TIME as _, REPLY_TO_CLIENT as _, RETRY_TOPIC as _, SHARDING_KEY as _, TAGS as _, TIMER_DELAY_MS as _, TIMER_DELAY_SEC as _, TIMER_DELIVER_MS as _, TIMER_DEL_UNIQKEY as _, TIMER_DEQUEUE_MS as _, TIMER_ENQUEUE_MS as _, TIMER_OUT_MS as _, TIMER_QUEUE_OFFSET as _, TIMER_ROLL_TIMES as _, TRACE_ON as _, TRANSACTION_CHECK_TIMES as _, TRANSACTION_ID as _, TRANSACTION_PREPARED as _, TRANSACTION_PREPARED_QUEUE_OFFSET as _, TTL as _, UNIQ_KEY as _, VALUE_END as _, WAIT as _, append as _, edited as _, find as _, find_each as _, find_number as _, is_writable as _, iterate as _, keys as _, write_edited as _};
use metaq::proto::message::recall_handle::{RecallHandle as _};
use metaq::proto::message::record::{BLANK_SIZE as _, BODY_CRC_AT as _, BORN_HOST_AT as _, BORN_TIMESTAMP_AT as _, BodyCrc as _, FLAG_AT as _, HOST_V4_SIZE as _, HOST_V6_SIZE as _, MAGIC_AT as _, MAGIC_BLANK as _, MAGIC_V1 as _, MAGIC_V2 as _, OVERHEAD_V1 as _, PHYSICAL_OFFSET_AT as _, PROPERTIES_MAX as _, Parsed as _, QUEUE_ID_AT as _, QUEUE_OFFSET_AT as _, RecordError as _, RecordView as _, Records as _, SYS_FLAG_AT as _, TOPIC_V1_MAX as _, TOTAL_SIZE_AT as _, body_crc as _, iterate as _, parse as _, store_timestamp_at as _};
use metaq::proto::message::sys_flag::{BORN_HOST_V6 as _, COMPRESSED as _, COMPRESSION_MASK as _, Compression as _, INNER_BATCH as _, MULTI_TAGS as _, NEED_UNWRAP as _, STORE_HOST_V6 as _, TRANSACTION_COMMIT as _, TRANSACTION_MASK as _, TRANSACTION_NONE as _, TRANSACTION_PREPARED as _, TRANSACTION_ROLLBACK as _, transaction_type as _, with_transaction_type as _};
use metaq::proto::message::system::{AUTO_CREATE_TOPIC as _, BENCHMARK_TOPIC as _, BOOT_GROUPS as _, BootOptions as _, BootTopic as _, CHECKPOINT_TOPIC as _, OFFSET_MOVED_EVENT as _, SCHEDULE_TOPIC as _, SCHEDULE_TOPIC_QUEUES as _, SELF_TEST_TOPIC as _, SYSTEM_GROUP_PREFIX as _, SYSTEM_TOPIC_PREFIX as _, TIMER_TOPIC as _, TRACE_TOPIC as _, TRANS_CHECK_MAX_TIME_TOPIC as _, TRANS_CONSUMER_GROUP as _, TRANS_HALF_TOPIC as _, TRANS_OP_HALF_TOPIC as _, TRANS_RESUMED_TOPIC as _, boot_topics as _, is_forbidden_to_send as _, is_system_group as _, is_system_topic as _};
use metaq::proto::message::trace::{Trace as _, TraceKind as _};
use metaq::proto::message::unique_key::{UniqueKeys as _};
use metaq::proto::pages::{PAGE_BYTES as _, PageError as _, Paged as _, Pages as _, page_of as _};
use metaq::proto::remoting::{Command as _, EncodeError as _, ExtField as _, ExtFields as _, ExtList as _, ExtSink as _, ExtWriter as _, FLAG_ONEWAY as _, FLAG_RESPONSE as _, FieldError as _, FrameError as _, Head as _, HeadError as _, Language as _, MAX_EXT_FIELDS as _, RawFrame as _, Response as _, ResponseFrame as _, Serialization as _, Text as _, ToExt as _, codes as _, encode_response as _, frame as _, fuzzing as _, own_request as _, request as _, requests as _, response as _, version as _};
use metaq::proto::remoting::codes::{own_request as _, request as _, response as _};
use metaq::proto::remoting::codes::own_request::{CHANGE_CONTROLLERS as _, CHANGE_GROUP as _, CHECK_ACCESS as _, CHECK_MASTER as _, CONTROLLER_HEARTBEAT as _, CONTROLLER_RAFT as _, COPY_USERS as _, FORGET_OFFSETS as _, GET_CHANGES as _, GET_CONTROLLERS as _, GET_DELETED_TOPICS as _, GET_EXPIRED_QUEUES as _, GET_GROUP_REPORT as _, GET_GROUP_SUMMARIES as _, GET_KEPT_OFFSETS as _, GET_LITE_TOPICS as _, GET_MESSAGE_STATES as _, GET_QUEUE_LOCKS as _, GET_RESUMED_TRANSACTIONS as _, GET_STANDING as _, GET_TIER_STATUS as _, GET_TOPIC_REPORTS as _, GET_UNROUTED_BROKERS as _, GET_USAGE as _, GET_WAITING_MESSAGES as _, LEAVE_MASTER as _, MARK_CHANGE as _, ORDER_GROUP as _, ORDER_TIER as _, PROBE_PEERS as _, PROMOTE_BROKER as _, RELAY_LEAVE as _, RELAY_OPEN as _, RELAY_RETURN as _, REPEAT_ACCESS_CHANGE as _, REPORT_FENCED as _, ROTATE_SECRET as _, SUPERSEDE as _, WAIT_ACCESS_CHANGE as _, WAIT_METADATA_CHANGE as _, WAIT_TABLE_CHANGE as _, name as _};
use metaq::proto::remoting::codes::request::{ACK_MESSAGE as _, ADD_WRITE_PERM_OF_BROKER as _, AUTH_CREATE_ACL as _, AUTH_CREATE_USER as _, AUTH_DELETE_ACL as _, AUTH_DELETE_USER as _, AUTH_GET_ACL as _, AUTH_GET_USER as _, AUTH_LIST_ACL as _, AUTH_LIST_USER as _, AUTH_UPDATE_ACL as _, AUTH_UPDATE_USER as _, BATCH_ACK_MESSAGE as _, BROKER_HEARTBEAT as _, CHANGE_MESSAGE_INVISIBLETIME as _, CHECK_CLIENT_CONFIG as _, CHECK_TRANSACTION_STATE as _, CLEAN_BROKER_DATA as _, CLEAN_EXPIRED_CONSUMEQUEUE as _, CLEAN_UNUSED_TOPIC as _, CLONE_GROUP_OFFSET as _, CONSUMER_SEND_MSG_BACK as _, CONSUME_MESSAGE_DIRECTLY as _, CONTROLLER_ELECT_MASTER as _, CONTROLLER_GET_METADATA_INFO as _, CONTROLLER_GET_SYNC_STATE_DATA as _, DELETE_ACL_CONFIG as _, DELETE_EXPIRED_COMMITLOG as _, DELETE_KV_CONFIG as _, DELETE_SUBSCRIPTIONGROUP as _, DELETE_SUBSCRIPTION_GROUP_LIST as _, DELETE_TOPIC_IN_BROKER as _, DELETE_TOPIC_IN_BROKER_LIST as _, DELETE_TOPIC_IN_NAMESRV as _, END_TRANSACTION as _, EXCHANGE_BROKER_HA_INFO as _, GET_ALL_CONSUMER_OFFSET as _, GET_ALL_DELAY_OFFSET as _, GET_ALL_MESSAGE_REQUEST_MODE as _, GET_ALL_PRODUCER_INFO as _, GET_ALL_SUBSCRIPTIONGROUP_CONFIG as _, GET_ALL_TOPIC_CONFIG as _, GET_ALL_TOPIC_LIST_FROM_NAMESERVER as _, GET_BROKER_CLUSTER_ACL_CONFIG as _, GET_BROKER_CLUSTER_ACL_INFO as _, GET_BROKER_CLUSTER_INFO as _, GET_BROKER_CONFIG as _, GET_BROKER_CONSUME_STATS as _, GET_BROKER_EPOCH_CACHE as _, GET_BROKER_HA_STATUS as _, GET_BROKER_MEMBER_GROUP as _, GET_BROKER_RUNTIME_INFO as _, GET_CONSUMER_CONNECTION_LIST as _, GET_CONSUMER_LIST_BY_GROUP as _, GET_CONSUMER_RUNNING_INFO as _, GET_CONSUMER_STATUS_FROM_CLIENT as _, GET_CONSUME_STATS as _, GET_EARLIEST_MSG_STORETIME as _, GET_HAS_UNIT_SUB_TOPIC_LIST as _, GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST as _, GET_KVLIST_BY_NAMESPACE as _, GET_KV_CONFIG as _, GET_MAX_OFFSET as _, GET_MIN_OFFSET as _, GET_NAMESRV_CONFIG as _, GET_PRODUCER_CONNECTION_LIST as _, GET_ROUTEINFO_BY_TOPIC as _, GET_SUBSCRIPTIONGROUP_CONFIG as _, GET_SYSTEM_TOPIC_LIST_FROM_BROKER as _, GET_SYSTEM_TOPIC_LIST_FROM_NS as _, GET_TIMER_CHECK_POINT as _, GET_TIMER_METRICS as _, GET_TOPICS_BY_CLUSTER as _, GET_TOPIC_CONFIG as _, GET_TOPIC_STATS_INFO as _, GET_UNIT_TOPIC_LIST as _, HEART_BEAT as _, INVOKE_BROKER_TO_GET_CONSUMER_STATUS as _, INVOKE_BROKER_TO_RESET_OFFSET as _, LITE_PULL_MESSAGE as _, LITE_SUBSCRIPTION_CTL as _, LOCK_BATCH_MQ as _, NOTIFICATION as _, NOTIFY_CONSUMER_IDS_CHANGED as _, NOTIFY_MIN_BROKER_ID_CHANGE as _, NOTIFY_UNSUBSCRIBE_LITE as _, PEEK_MESSAGE as _, POLLING_INFO as _, POP_LITE_MESSAGE as _, POP_MESSAGE as _, POP_ROLLBACK as _, PULL_MESSAGE as _, PUSH_REPLY_MESSAGE_TO_CLIENT as _, PUT_KV_CONFIG as _, QUERY_ASSIGNMENT as _, QUERY_CONSUMER_OFFSET as _, QUERY_CONSUME_QUEUE as _, QUERY_CONSUME_TIME_SPAN as _, QUERY_CORRECTION_OFFSET as _, QUERY_DATA_VERSION as _, QUERY_MESSAGE as _, QUERY_SUBSCRIPTION_BY_CONSUMER as _, QUERY_TOPICS_BY_CONSUMER as _, QUERY_TOPIC_CONSUME_BY_WHO as _, RECALL_MESSAGE as _, REGISTER_BROKER as _, REGISTER_TOPIC_IN_NAMESRV as _, RESET_CONSUMER_CLIENT_OFFSET as _, RESET_MASTER_FLUSH_OFFSET as _, RESUME_CHECK_HALF_MESSAGE as _, SEARCH_OFFSET_BY_TIMESTAMP as _, SEND_BATCH_MESSAGE as _, SEND_MESSAGE as _, SEND_MESSAGE_V2 as _, SEND_REPLY_MESSAGE as _, SEND_REPLY_MESSAGE_V2 as _, SET_MESSAGE_REQUEST_MODE as _, UNLOCK_BATCH_MQ as _, UNREGISTER_BROKER as _, UNREGISTER_CLIENT as _, UPDATE_AND_CREATE_ACL_CONFIG as _, UPDATE_AND_CREATE_STATIC_TOPIC as _, UPDATE_AND_CREATE_SUBSCRIPTIONGROUP as _, UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST as _, UPDATE_AND_CREATE_TOPIC as _, UPDATE_AND_CREATE_TOPIC_LIST as _, UPDATE_AND_GET_GROUP_FORBIDDEN as _, UPDATE_BROKER_CONFIG as _, UPDATE_CONSUMER_OFFSET as _, UPDATE_GLOBAL_WHITE_ADDRS_CONFIG as _, UPDATE_NAMESRV_CONFIG as _, VIEW_BROKER_STATS_DATA as _, VIEW_MESSAGE_BY_ID as _, WIPE_WRITE_PERM_OF_BROKER as _, name as _};
use metaq::proto::remoting::codes::response::{BROADCAST_CONSUMPTION as _, BROKER_DISPATCH_NOT_COMPLETE as _, BROKER_NOT_EXIST as _, CONSUMER_NOT_ONLINE as _, CONSUME_MSG_TIMEOUT as _, CONTROLLER_NOT_LEADER as _, FILTER_DATA_NOT_EXIST as _, FILTER_DATA_NOT_LATEST as _, FLOW_CONTROL as _, FLUSH_DISK_TIMEOUT as _, FLUSH_SLAVE_TIMEOUT as _, GO_AWAY as _, ILLEGAL_OPERATION as _, INVALID_PARAMETER as _, LITE_SUBSCRIPTION_QUOTA_EXCEEDED as _, LMQ_QUOTA_EXCEEDED as _, MESSAGE_ILLEGAL as _, NOT_IN_CURRENT_UNIT as _, NOT_LEADER_FOR_QUEUE as _, NO_BUYER_ID as _, NO_MESSAGE as _, NO_PERMISSION as _, POLICY_NOT_EXIST as _, POLLING_FULL as _, POLLING_TIMEOUT as _, PULL_NOT_FOUND as _, PULL_OFFSET_MOVED as _, PULL_RETRY_IMMEDIATELY as _, QUERY_NOT_FOUND as _, REQUEST_CODE_NOT_SUPPORTED as _, SERVICE_NOT_AVAILABLE as _, SLAVE_NOT_AVAILABLE as _, SUBSCRIPTION_GROUP_NOT_EXIST as _, SUBSCRIPTION_NOT_EXIST as _, SUBSCRIPTION_NOT_LATEST as _, SUBSCRIPTION_PARSE_FAILED as _, SUCCESS as _, SYSTEM_BUSY as _, SYSTEM_ERROR as _, TOPIC_EXIST_ALREADY as _, TOPIC_NOT_EXIST as _, TRANSACTION_FAILED as _, TRANSACTION_SHOULD_COMMIT as _, TRANSACTION_SHOULD_ROLLBACK as _, TRANSACTION_STATE_GROUP_WRONG as _, TRANSACTION_STATE_UNKNOW as _, USER_NOT_EXIST as _, VERSION_NOT_SUPPORTED as _, name as _};
use metaq::proto::remoting::frame::{FrameError as _, MAX_FRAME_LEN as _, RawFrame as _, Serialization as _, announced_len as _, next as _};
use metaq::proto::remoting::fuzzing::{frames as _, header as _};
use metaq::proto::remoting::own_request::{CHANGE_CONTROLLERS as _, CHANGE_GROUP as _, CHECK_ACCESS as _, CHECK_MASTER as _, CONTROLLER_HEARTBEAT as _, CONTROLLER_RAFT as _, COPY_USERS as _, FORGET_OFFSETS as _, GET_CHANGES as _, GET_CONTROLLERS as _, GET_DELETED_TOPICS as _, GET_EXPIRED_QUEUES as _, GET_GROUP_REPORT as _, GET_GROUP_SUMMARIES as _, GET_KEPT_OFFSETS as _, GET_LITE_TOPICS as _, GET_MESSAGE_STATES as _, GET_QUEUE_LOCKS as _, GET_RESUMED_TRANSACTIONS as _, GET_STANDING as _, GET_TIER_STATUS as _, GET_TOPIC_REPORTS as _, GET_UNROUTED_BROKERS as _, GET_USAGE as _, GET_WAITING_MESSAGES as _, LEAVE_MASTER as _, MARK_CHANGE as _, ORDER_GROUP as _, ORDER_TIER as _, PROBE_PEERS as _, PROMOTE_BROKER as _, RELAY_LEAVE as _, RELAY_OPEN as _, RELAY_RETURN as _, REPEAT_ACCESS_CHANGE as _, REPORT_FENCED as _, ROTATE_SECRET as _, SUPERSEDE as _, WAIT_ACCESS_CHANGE as _, WAIT_METADATA_CHANGE as _, WAIT_TABLE_CHANGE as _, name as _};
use metaq::proto::remoting::request::{ACK_MESSAGE as _, ADD_WRITE_PERM_OF_BROKER as _, AUTH_CREATE_ACL as _, AUTH_CREATE_USER as _, AUTH_DELETE_ACL as _, AUTH_DELETE_USER as _, AUTH_GET_ACL as _, AUTH_GET_USER as _, AUTH_LIST_ACL as _, AUTH_LIST_USER as _, AUTH_UPDATE_ACL as _, AUTH_UPDATE_USER as _, BATCH_ACK_MESSAGE as _, BROKER_HEARTBEAT as _, CHANGE_MESSAGE_INVISIBLETIME as _, CHECK_CLIENT_CONFIG as _, CHECK_TRANSACTION_STATE as _, CLEAN_BROKER_DATA as _, CLEAN_EXPIRED_CONSUMEQUEUE as _, CLEAN_UNUSED_TOPIC as _, CLONE_GROUP_OFFSET as _, CONSUMER_SEND_MSG_BACK as _, CONSUME_MESSAGE_DIRECTLY as _, CONTROLLER_ELECT_MASTER as _, CONTROLLER_GET_METADATA_INFO as _, CONTROLLER_GET_SYNC_STATE_DATA as _, DELETE_ACL_CONFIG as _, DELETE_EXPIRED_COMMITLOG as _, DELETE_KV_CONFIG as _, DELETE_SUBSCRIPTIONGROUP as _, DELETE_SUBSCRIPTION_GROUP_LIST as _, DELETE_TOPIC_IN_BROKER as _, DELETE_TOPIC_IN_BROKER_LIST as _, DELETE_TOPIC_IN_NAMESRV as _, END_TRANSACTION as _, EXCHANGE_BROKER_HA_INFO as _, GET_ALL_CONSUMER_OFFSET as _, GET_ALL_DELAY_OFFSET as _, GET_ALL_MESSAGE_REQUEST_MODE as _, GET_ALL_PRODUCER_INFO as _, GET_ALL_SUBSCRIPTIONGROUP_CONFIG as _, GET_ALL_TOPIC_CONFIG as _, GET_ALL_TOPIC_LIST_FROM_NAMESERVER as _, GET_BROKER_CLUSTER_ACL_CONFIG as _, GET_BROKER_CLUSTER_ACL_INFO as _, GET_BROKER_CLUSTER_INFO as _, GET_BROKER_CONFIG as _, GET_BROKER_CONSUME_STATS as _, GET_BROKER_EPOCH_CACHE as _, GET_BROKER_HA_STATUS as _, GET_BROKER_MEMBER_GROUP as _, GET_BROKER_RUNTIME_INFO as _, GET_CONSUMER_CONNECTION_LIST as _, GET_CONSUMER_LIST_BY_GROUP as _, GET_CONSUMER_RUNNING_INFO as _, GET_CONSUMER_STATUS_FROM_CLIENT as _, GET_CONSUME_STATS as _, GET_EARLIEST_MSG_STORETIME as _, GET_HAS_UNIT_SUB_TOPIC_LIST as _, GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST as _, GET_KVLIST_BY_NAMESPACE as _, GET_KV_CONFIG as _, GET_MAX_OFFSET as _, GET_MIN_OFFSET as _, GET_NAMESRV_CONFIG as _, GET_PRODUCER_CONNECTION_LIST as _, GET_ROUTEINFO_BY_TOPIC as _, GET_SUBSCRIPTIONGROUP_CONFIG as _, GET_SYSTEM_TOPIC_LIST_FROM_BROKER as _, GET_SYSTEM_TOPIC_LIST_FROM_NS as _, GET_TIMER_CHECK_POINT as _, GET_TIMER_METRICS as _, GET_TOPICS_BY_CLUSTER as _, GET_TOPIC_CONFIG as _, GET_TOPIC_STATS_INFO as _, GET_UNIT_TOPIC_LIST as _, HEART_BEAT as _, INVOKE_BROKER_TO_GET_CONSUMER_STATUS as _, INVOKE_BROKER_TO_RESET_OFFSET as _, LITE_PULL_MESSAGE as _, LITE_SUBSCRIPTION_CTL as _, LOCK_BATCH_MQ as _, NOTIFICATION as _, NOTIFY_CONSUMER_IDS_CHANGED as _, NOTIFY_MIN_BROKER_ID_CHANGE as _, NOTIFY_UNSUBSCRIBE_LITE as _, PEEK_MESSAGE as _, POLLING_INFO as _, POP_LITE_MESSAGE as _, POP_MESSAGE as _, POP_ROLLBACK as _, PULL_MESSAGE as _, PUSH_REPLY_MESSAGE_TO_CLIENT as _, PUT_KV_CONFIG as _, QUERY_ASSIGNMENT as _, QUERY_CONSUMER_OFFSET as _, QUERY_CONSUME_QUEUE as _, QUERY_CONSUME_TIME_SPAN as _, QUERY_CORRECTION_OFFSET as _, QUERY_DATA_VERSION as _, QUERY_MESSAGE as _, QUERY_SUBSCRIPTION_BY_CONSUMER as _, QUERY_TOPICS_BY_CONSUMER as _, QUERY_TOPIC_CONSUME_BY_WHO as _, RECALL_MESSAGE as _, REGISTER_BROKER as _, REGISTER_TOPIC_IN_NAMESRV as _, RESET_CONSUMER_CLIENT_OFFSET as _, RESET_MASTER_FLUSH_OFFSET as _, RESUME_CHECK_HALF_MESSAGE as _, SEARCH_OFFSET_BY_TIMESTAMP as _, SEND_BATCH_MESSAGE as _, SEND_MESSAGE as _, SEND_MESSAGE_V2 as _, SEND_REPLY_MESSAGE as _, SEND_REPLY_MESSAGE_V2 as _, SET_MESSAGE_REQUEST_MODE as _, UNLOCK_BATCH_MQ as _, UNREGISTER_BROKER as _, UNREGISTER_CLIENT as _, UPDATE_AND_CREATE_ACL_CONFIG as _, UPDATE_AND_CREATE_STATIC_TOPIC as _, UPDATE_AND_CREATE_SUBSCRIPTIONGROUP as _, UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST as _, UPDATE_AND_CREATE_TOPIC as _, UPDATE_AND_CREATE_TOPIC_LIST as _, UPDATE_AND_GET_GROUP_FORBIDDEN as _, UPDATE_BROKER_CONFIG as _, UPDATE_CONSUMER_OFFSET as _, UPDATE_GLOBAL_WHITE_ADDRS_CONFIG as _, UPDATE_NAMESRV_CONFIG as _, VIEW_BROKER_STATS_DATA as _, VIEW_MESSAGE_BY_ID as _, WIPE_WRITE_PERM_OF_BROKER as _, name as _};
use metaq::proto::remoting::requests::{AddWritePermOfBroker as _, AddWritePermOfBrokerResponse as _, BoundaryType as _, BrokerHeartbeat as _, CheckTransactionState as _, CloneGroupOffset as _, ConsumeMessageDirectly as _, ConsumerSendMsgBack as _, Credentials as _, DeleteKvConfig as _, DeleteSubscriptionGroup as _, DeleteTopicInBroker as _, DeleteTopicInNamesrv as _, EndTransaction as _, ExchangeBrokerHaInfo as _, ForbiddenType as _, GetAllSubscriptionGroupConfig as _, GetAllTopicConfig as _, GetBrokerConfigResponse as _, GetBrokerConsumeStats as _, GetBrokerMemberGroup as _, GetConsumeStats as _, GetConsumerConnectionList as _, GetConsumerListByGroup as _, GetConsumerRunningInfo as _, GetConsumerStatus as _, GetEarliestMsgStoretime as _, GetKvConfig as _, GetKvConfigResponse as _, GetKvListByNamespace as _, GetMaxOffset as _, GetMinOffset as _, GetProducerConnectionList as _, GetRouteInfoByTopic as _, GetSubscriptionGroupConfig as _, GetTopicConfig as _, GetTopicStatsInfo as _, GetTopicsByCluster as _, HeartbeatResponse as _, KeptOffsetsResponse as _, LeaveMasterResponse as _, MetadataMarks as _, NextPage as _, NotifyConsumerIdsChanged as _, NotifyMinBrokerIdChange as _, OffsetResponse as _, PromoteBroker as _, PromoteBrokerResponse as _, PullHeader as _, PullResponse as _, PushReplyMessage as _, PutKvConfig as _, QueryConsumeQueue as _, QueryConsumeTimeSpan as _, QueryConsumerOffset as _, QueryCorrectionOffset as _, QueryDataVersion as _, QueryDataVersionResponse as _, QueryMessage as _, QueryMessageResponse as _, QuerySubscriptionByConsumer as _, QueryTopicConsumeByWho as _, QueryTopicsByConsumer as _, RecallMessage as _, RecallMessageResponse as _, RegisterBroker as _, RegisterBrokerResponse as _, RegisterTopicInNamesrv as _, ResetConsumerClientOffset as _, ResetMasterFlushOffset as _, ResetOffset as _, ResumeCheckHalfMessage as _, Routing as _, SearchOffsetByTimestamp as _, SendHeader as _, SendNames as _, SendResponse as _, Standing as _, StoretimeResponse as _, Supersede as _, TablePage as _, UnregisterBroker as _, UnregisterClient as _, UpdateAndCreateTopic as _, UpdateAndGetGroupForbidden as _, UpdateConsumerOffset as _, ViewBrokerStatsData as _, ViewMessageById as _, WipeWritePermOfBroker as _, WipeWritePermOfBrokerResponse as _};
use metaq::proto::remoting::response::{BROADCAST_CONSUMPTION as _, BROKER_DISPATCH_NOT_COMPLETE as _, BROKER_NOT_EXIST as _, CONSUMER_NOT_ONLINE as _, CONSUME_MSG_TIMEOUT as _, CONTROLLER_NOT_LEADER as _, FILTER_DATA_NOT_EXIST as _, FILTER_DATA_NOT_LATEST as _, FLOW_CONTROL as _, FLUSH_DISK_TIMEOUT as _, FLUSH_SLAVE_TIMEOUT as _, GO_AWAY as _, ILLEGAL_OPERATION as _, INVALID_PARAMETER as _, LITE_SUBSCRIPTION_QUOTA_EXCEEDED as _, LMQ_QUOTA_EXCEEDED as _, MESSAGE_ILLEGAL as _, NOT_IN_CURRENT_UNIT as _, NOT_LEADER_FOR_QUEUE as _, NO_BUYER_ID as _, NO_MESSAGE as _, NO_PERMISSION as _, POLICY_NOT_EXIST as _, POLLING_FULL as _, POLLING_TIMEOUT as _, PULL_NOT_FOUND as _, PULL_OFFSET_MOVED as _, PULL_RETRY_IMMEDIATELY as _, QUERY_NOT_FOUND as _, REQUEST_CODE_NOT_SUPPORTED as _, SERVICE_NOT_AVAILABLE as _, SLAVE_NOT_AVAILABLE as _, SUBSCRIPTION_GROUP_NOT_EXIST as _, SUBSCRIPTION_NOT_EXIST as _, SUBSCRIPTION_NOT_LATEST as _, SUBSCRIPTION_PARSE_FAILED as _, SUCCESS as _, SYSTEM_BUSY as _, SYSTEM_ERROR as _, TOPIC_EXIST_ALREADY as _, TOPIC_NOT_EXIST as _, TRANSACTION_FAILED as _, TRANSACTION_SHOULD_COMMIT as _, TRANSACTION_SHOULD_ROLLBACK as _, TRANSACTION_STATE_GROUP_WRONG as _, TRANSACTION_STATE_UNKNOW as _, USER_NOT_EXIST as _, VERSION_NOT_SUPPORTED as _, name as _};
use metaq::proto::remoting::version::{CURRENT as _, V3_0_11 as _, V3_1_8_SNAPSHOT as _, V3_4_9 as _, V4_1_0_SNAPSHOT as _, V4_9_3 as _, V4_9_4 as _, V5_0_0 as _, V5_3_1 as _, name as _};
use metaq::store::{AppendBatch as _, AppendItem as _, AppendResult as _, Boundary as _, CQ_UNIT_SIZE as _, ConsumeQueue as _, Deduplication as _, Dispatched as _, Dispatcher as _, EntryForFilter as _, FlushMode as _, GroupId as _, JobDone as _, KeyHasher as _, KeyHashes as _, LogWriter as _, MessageFilter as _, OpenError as _, Opened as _, Portion as _, Progress as _, QueryAnswer as _, QueueEntry as _, ReadLimits as _, ReadOutcome as _, ReadStatus as _, RecoveryReport as _, Refusal as _, Repair as _, ReplicateError as _, Statistics as _, Store as _, StoreError as _, StoreOptions as _, Stored as _, SyncDone as _, TagsCode as _, Trouble as _, UniqueSend as _, Waiter as _, WaiterId as _, batch as _, check as _, checkpoint as _, config_file as _, config_journal as _, consume_queue as _, deduplication as _, derive as _, epoch as _, error as _, index as _, key_hashes as _, open as _, parked as _, recovery as _, retention as _, snapshot as _, timer as _};
use metaq::store::batch::{AppendBatch as _, AppendItem as _, AppendResult as _, GroupId as _, Stored as _, TagsCode as _};
use metaq::store::check::{CheckOptions as _, CheckReport as _, Finding as _, Severity as _, check_store as _};
use metaq::store::checkpoint::{CHECKPOINT_LEN as _, Checkpoint as _, CheckpointFile as _};
use metaq::store::config_file::{ConfigFile as _, ConfigLoadError as _, ConfigSaveError as _, Loaded as _, sync_names as _};
use metaq::store::config_journal::{Change as _, ConfigJournal as _, ContentId as _};
use metaq::store::consume_queue::{CQ_UNIT_SIZE as _, ConsumeQueue as _, QueueEntry as _, Waiter as _, WaiterId as _};
use metaq::store::deduplication::{Deduplication as _, Repeated as _, UniqueSend as _, WINDOW_MS_MAX as _, Windows as _, rebuild as _};
use metaq::store::derive::{has_entry as _, tags_code as _};
use metaq::store::epoch::{EpochError as _, EpochFile as _, Epochs as _, Lineage as _, Parting as _};
use metaq::store::error::{OpenError as _, Refusal as _, StoreError as _};
use metaq::store::index::{ENTRY_SIZE as _, HEADER_SIZE as _, IndexEntry as _, IndexError as _, IndexFile as _, IndexFileError as _, IndexFull as _, IndexGeometry as _, IndexHeader as _, IndexHeaderError as _, IndexLoadReport as _, IndexOptions as _, IndexRecord as _, IndexService as _, KeyAnswer as _, KeyHasher as _, KeyHashes as _, KeyQuery as _, Progress as _, QUERY_RECORDS_MAX as _, SLOT_SIZE as _, key_hash as _, key_hashes as _};
use metaq::store::parked::{files as _, read as _};
use metaq::store::recovery::{Exit as _, Opened as _, QueueName as _, RecoveryReport as _, Repair as _, open as _};
use metaq::store::retention::{DeleteReason as _, DiskGuard as _, DiskRefusal as _, Observation as _, RetentionEffect as _, RetentionPolicy as _, RetentionSettings as _, RetentionWarning as _, Segment as _, local_hour as _, used_percent as _};
use metaq::store::snapshot::{CONTENT_LEN_MAX as _, Kind as _, SnapshotError as _, decode as _, encode as _, length as _};
use metaq::store::timer::{FILE_SIZE as _, LogScan as _, Mark as _, Pending as _, PendingKind as _, TimerLog as _, UNIT_SIZE as _, Unit as _, UnitLog as _, UnitPosition as _};
async fn _1(a0: &metaq::env::Env, a1: &std::path::Path, a2: &str) { let _: anyhow::Result<metaq::Embedded> = <metaq::Embedded>::start(a0, a1, a2).await; }
fn _2(a0: &metaq::Embedded) { let _: &str = <metaq::Embedded>::nameserver(a0); }
async fn _3(a0: metaq::Embedded) { let _: anyhow::Result<()> = <metaq::Embedded>::stop(a0).await; }
fn _4() where metaq::Embedded: Send + Sync {}
fn _5(a0: &metaq::PopProbe) { let _: Option<metaq::broker::PopSnapshot> = <metaq::PopProbe>::snapshot(a0); }
fn _6(a0: &metaq::PopProbe) { let _: Option<u64> = <metaq::PopProbe>::unreplicated(a0); }
fn _7() where metaq::PopProbe: Clone + Send + Sync {}
fn _8() { let _: metaq::actors::broker::BrokerActor = metaq::actors::broker::BrokerActor {  }; }
fn _9() where metaq::actors::broker::BrokerActor: Send + Sync {}
async fn _10(a0: &metaq::env::Env, a1: metaq::config::broker::BrokerConfig, a2: std::net::SocketAddr) { let _: anyhow::Result<metaq::actors::broker::BrokerHandle> = <metaq::actors::broker::BrokerHandle>::start(a0, a1, a2).await; }
async fn _11(a0: &metaq::env::Env, a1: metaq::config::broker::BrokerSettings, a2: std::net::SocketAddr) { let _: anyhow::Result<metaq::actors::broker::BrokerHandle> = <metaq::actors::broker::BrokerHandle>::start_with(a0, a1, a2).await; }
async fn _12(a0: &metaq::env::Env, a1: metaq::config::broker::BrokerSettings, a2: std::net::SocketAddr, a3: Option<Box<dyn metaq::env::Listener>>) { let _: anyhow::Result<metaq::actors::broker::BrokerHandle> = <metaq::actors::broker::BrokerHandle>::start_with_grpc(a0, a1, a2, a3).await; }
fn _13(a0: &metaq::actors::broker::BrokerHandle) { let _: std::net::SocketAddr = <metaq::actors::broker::BrokerHandle>::address(a0); }
fn _14(a0: &metaq::actors::broker::BrokerHandle) { let _: std::net::SocketAddr = <metaq::actors::broker::BrokerHandle>::advertised(a0); }
fn _15(a0: &metaq::actors::broker::BrokerHandle) { let _: Option<std::net::SocketAddr> = <metaq::actors::broker::BrokerHandle>::old_clients_address(a0); }
fn _16(a0: &metaq::actors::broker::BrokerHandle) { let _: Option<std::net::SocketAddr> = <metaq::actors::broker::BrokerHandle>::grpc_address(a0); }
async fn _17(a0: &metaq::actors::broker::BrokerHandle) { let _: () = <metaq::actors::broker::BrokerHandle>::registered(a0).await; }
fn _18(a0: &metaq::actors::broker::BrokerHandle) { let _: Option<std::net::SocketAddr> = <metaq::actors::broker::BrokerHandle>::ha_address(a0); }
fn _19(a0: &metaq::actors::broker::BrokerHandle) { let _: metaq::actors::ha::HaStatus = <metaq::actors::broker::BrokerHandle>::ha_status(a0); }
fn _20(a0: &metaq::actors::broker::BrokerHandle) { let _: String = <metaq::actors::broker::BrokerHandle>::metrics(a0); }
fn _21(a0: &metaq::actors::broker::BrokerHandle) { let _: Option<metaq::actors::failover::FailoverStatus> = <metaq::actors::broker::BrokerHandle>::failover_status(a0); }
fn _22(a0: &metaq::actors::broker::BrokerHandle) { let _: &std::sync::Arc<metaq::actors::broker::shared::Shared> = <metaq::actors::broker::BrokerHandle>::shared(a0); }
async fn _23(a0: &metaq::actors::broker::BrokerHandle) { let _: String = <metaq::actors::broker::BrokerHandle>::failed(a0).await; }
async fn _24(a0: metaq::actors::broker::BrokerHandle, a1: std::time::Duration) { let _: anyhow::Result<()> = <metaq::actors::broker::BrokerHandle>::stop(a0, a1).await; }
fn _25(a0: &metaq::actors::broker::BrokerHandle) { let _: metaq::PopProbe = <metaq::actors::broker::BrokerHandle>::pop_probe(a0); }
fn _26() where metaq::actors::broker::BrokerHandle: Send + Sync {}
fn _27(v: metaq::actors::broker::BrokerMessage) { use metaq::actors::broker::BrokerMessage as E; match v {  } }
fn _28() where metaq::actors::broker::BrokerMessage: Send + Sync {}
fn _29() { let _: metaq::actors::broker::delay::DelayActor = metaq::actors::broker::delay::DelayActor {  }; }
fn _30() where metaq::actors::broker::delay::DelayActor: Send + Sync {}
fn _31(a0: std::sync::Arc<metaq::actors::broker::shared::Shared>, a1: metaq::actors::broker::saved::Saved) { let _: metaq::actors::broker::delay::DelayArguments = metaq::actors::broker::delay::DelayArguments { shared: a0, file: a1 }; }
fn _32() where metaq::actors::broker::delay::DelayArguments: Send + Sync {}
fn _33(a0: metaq::env::Millis) { let _: metaq::actors::broker::delay::DelayMessage = metaq::actors::broker::delay::DelayMessage::Wake { at: a0 }; }
fn _34(a0: i32) { let _: metaq::actors::broker::delay::DelayMessage = metaq::actors::broker::delay::DelayMessage::Arrived { level: a0 }; }
fn _35(a0: tokio::sync::oneshot::Sender<std::result::Result<(), String>>) { let _: metaq::actors::broker::delay::DelayMessage = metaq::actors::broker::delay::DelayMessage::Stop { done: a0 }; }
fn _36(v: metaq::actors::broker::delay::DelayMessage) { use metaq::actors::broker::delay::DelayMessage as E; match v { E::Wake { .. } | E::Arrived { .. } | E::Save { .. } | E::Stop { .. } => () } }
fn _37() where metaq::actors::broker::delay::DelayMessage: Send + Sync {}
fn _38(a0: &metaq::actors::broker::shared::Shared) { let _: Vec<metaq::broker::admin::runtime::DelayProgress> = metaq::actors::broker::delay::progress(a0); }
fn _39(a0: &metaq::store::Store, a1: &metaq::config::broker::BrokerConfig, a2: metaq::proto::body::DelayOffsetSerializeWrapper, a3: &mut Vec<metaq::broker::Effect>) { let _: metaq::broker::delay::DelayScheduler = metaq::actors::broker::delay::restored(a0, a1, a2, a3); }
async fn _40<D: metaq::actors::broker::due::Due>(a0: &mut metaq::actors::broker::due::Deliveries, a1: Vec<D>) { let _: Vec<(D, metaq::actors::broker::due::Outcome)> = <metaq::actors::broker::due::Deliveries>::deliver::<D>(a0, a1).await; }
async fn _41<D: metaq::actors::broker::due::Due>(a0: &mut metaq::actors::broker::due::Deliveries, a1: Vec<D>) { let _: Vec<(D, metaq::actors::broker::due::Outcome)> = <metaq::actors::broker::due::Deliveries>::make_room::<D>(a0, a1).await; }
fn _42(a0: std::sync::Arc<metaq::actors::broker::shared::Shared>) { let _: metaq::actors::broker::due::Deliveries = <metaq::actors::broker::due::Deliveries>::new(a0); }
fn _43() where metaq::actors::broker::due::Deliveries: Send + Sync {}
impl metaq::actors::broker::due::Due for Theirs { fn position(self: &Self) -> metaq::proto::PhysicalOffset { loop {} } fn resolve<'r>(self: &Self, _: &metaq::proto::message::RecordView<'r>, _: &mut String) -> std::result::Result<metaq::broker::delay::DueMessage<'r>, metaq::broker::delay::DueError> { loop {} } }
fn _45(a0: &Theirs) { let _: Option<i32> = <Theirs as metaq::actors::broker::due::Due>::series(a0); }
fn _46(a0: metaq::proto::PhysicalOffset) { let _: metaq::actors::broker::due::Outcome = metaq::actors::broker::due::Outcome::Stored { end: a0 }; }
fn _47(a0: metaq::broker::delay::DueError) { let _: metaq::actors::broker::due::Outcome = metaq::actors::broker::due::Outcome::Never { 0: a0 }; }
fn _48(v: metaq::actors::broker::due::Outcome) { use metaq::actors::broker::due::Outcome as E; match v { E::Stored { .. } | E::Failed { .. } | E::Never { .. } => () } }
fn _49() where metaq::actors::broker::due::Outcome: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _50(a0: &metaq::broker::BrokerError) { let _: metaq::proto::remoting::Response = metaq::actors::broker::errors::refusal(a0); }
fn _51(a0: &metaq::broker::send::SendRules, a1: &metaq::broker::BrokerError) { let _: metaq::proto::remoting::Response = metaq::actors::broker::errors::send_refusal(a0, a1); }
fn _52(a0: &metaq::store::StoreError) { let _: metaq::broker::BrokerError = metaq::actors::broker::errors::store_failure(a0); }
fn _53(a0: std::sync::Arc<metaq::actors::broker::shared::Shared>, a1: metaq::actors::net::ConnectionHandle, a2: std::net::SocketAddr, a3: metaq::proto::remoting::Command) { let _: metaq::actors::broker::handlers::Call = metaq::actors::broker::handlers::Call { shared: a0, connection: a1, peer: a2, command: a3 }; }
fn _54(a0: &metaq::actors::broker::handlers::Call) { let _: std::result::Result<metaq::proto::remoting::ExtFields<'_>, metaq::actors::broker::handlers::Refused> = <metaq::actors::broker::handlers::Call>::ext(a0); }
fn _55() where metaq::actors::broker::handlers::Call: Send + Sync {}
fn _56(a0: metaq::proto::remoting::Response) { let _: metaq::actors::broker::handlers::Refused = metaq::actors::broker::handlers::Refused { 0: a0 }; }
fn _57() where metaq::actors::broker::handlers::Refused: Send + Sync + std::fmt::Debug {}
async fn _58(a0: metaq::actors::broker::handlers::Call) { let _: metaq::proto::remoting::Response = metaq::actors::broker::handlers::handle(a0).await; }
fn _59(a0: &metaq::actors::broker::handlers::Call, a1: &'static str) { let _: std::result::Result<(), metaq::actors::broker::handlers::Refused> = metaq::actors::broker::handlers::only_on_master(a0, a1); }
fn _60() { let _: metaq::actors::broker::housekeeper::Housekeeper = metaq::actors::broker::housekeeper::Housekeeper {  }; }
async fn _61<M: ractor::message::Message>(a0: metaq::actors::broker::housekeeper::HousekeeperArguments, a1: &ractor::ActorRef<M>) { let _: anyhow::Result<(ractor::ActorRef<metaq::actors::broker::housekeeper::HousekeeperMessage>, metaq::actors::log_writer::DispatchSignal)> = <metaq::actors::broker::housekeeper::Housekeeper>::start::<M>(a0, a1).await; }
fn _62() where metaq::actors::broker::housekeeper::Housekeeper: Send + Sync {}
fn _63(a0: metaq::env::Env, a1: std::sync::Arc<metaq::store::Store>, a2: metaq::actors::ha::HaState, a3: metaq::store::Dispatcher, a4: metaq::store::retention::DiskGuard, a5: std::time::Duration) { let _: metaq::actors::broker::housekeeper::HousekeeperArguments = metaq::actors::broker::housekeeper::HousekeeperArguments { env: a0, store: a1, ha: a2, dispatcher: a3, guard: a4, clean_every: a5 }; }
fn _64() where metaq::actors::broker::housekeeper::HousekeeperArguments: Send + Sync {}
fn _65(a0: metaq::store::retention::RetentionPolicy) { let _: metaq::actors::broker::housekeeper::HousekeeperMessage = metaq::actors::broker::housekeeper::HousekeeperMessage::Retain { policy: a0 }; }
fn _66(a0: tokio::sync::oneshot::Sender<()>) { let _: metaq::actors::broker::housekeeper::HousekeeperMessage = metaq::actors::broker::housekeeper::HousekeeperMessage::Drain { done: a0 }; }
fn _67(v: metaq::actors::broker::housekeeper::HousekeeperMessage) { use metaq::actors::broker::housekeeper::HousekeeperMessage as E; match v { E::Dispatch { .. } | E::Settle { .. } | E::Clean { .. } | E::DeleteExpired { .. } | E::Retain { .. } | E::Drain { .. } => () } }
fn _68() where metaq::actors::broker::housekeeper::HousekeeperMessage: Send + Sync {}
fn _69() { let _: metaq::actors::broker::keeper::Keeper = metaq::actors::broker::keeper::Keeper {  }; }
fn _70() where metaq::actors::broker::keeper::Keeper: Send + Sync {}
fn _71(a0: std::sync::Arc<metaq::actors::broker::shared::Shared>, a1: metaq::actors::broker::saved::Saved, a2: metaq::actors::broker::saved::Saved, a3: metaq::actors::broker::saved::Saved, a4: metaq::actors::broker::saved::Saved, a5: metaq::actors::settings_file::SettingsFile, a6: ractor::ActorRef<metaq::actors::broker::registrar::RegistrarMessage>) { let _: metaq::actors::broker::keeper::KeeperArguments = metaq::actors::broker::keeper::KeeperArguments { shared: a0, topics: a1, groups: a2, offsets: a3, locks: a4, settings: a5, registrar: a6 }; }
fn _72() where metaq::actors::broker::keeper::KeeperArguments: Send + Sync {}
fn _73(a0: Vec<metaq::broker::Effect>, a1: Option<tokio::sync::oneshot::Sender<std::result::Result<(), String>>>) { let _: metaq::actors::broker::keeper::KeeperMessage = metaq::actors::broker::keeper::KeeperMessage::Effects { effects: a0, done: a1 }; }
fn _74(a0: String, a1: tokio::sync::oneshot::Sender<std::result::Result<metaq::config::broker::Update, metaq::actors::broker::keeper::SettingsError>>) { let _: metaq::actors::broker::keeper::KeeperMessage = metaq::actors::broker::keeper::KeeperMessage::UpdateSettings { text: a0, done: a1 }; }
fn _75(a0: tokio::sync::oneshot::Sender<std::result::Result<(), String>>) { let _: metaq::actors::broker::keeper::KeeperMessage = metaq::actors::broker::keeper::KeeperMessage::Flush { done: a0 }; }
fn _76(v: metaq::actors::broker::keeper::KeeperMessage) { use metaq::actors::broker::keeper::KeeperMessage as E; match v { E::Effects { .. } | E::Commit { .. } | E::UpdateSettings { .. } | E::SaveOffsets { .. } | E::Scan { .. } | E::Notify { .. } | E::Sample { .. } | E::Flush { .. } => () } }
fn _77() where metaq::actors::broker::keeper::KeeperMessage: Send + Sync {}
fn _78(a0: metaq::config::broker::UpdateError) { let _: metaq::actors::broker::keeper::SettingsError = metaq::actors::broker::keeper::SettingsError::Refused { 0: a0 }; }
fn _79(a0: String) { let _: metaq::actors::broker::keeper::SettingsError = metaq::actors::broker::keeper::SettingsError::NotSaved { 0: a0 }; }
fn _80(v: metaq::actors::broker::keeper::SettingsError) { use metaq::actors::broker::keeper::SettingsError as E; match v { E::Refused { .. } | E::NotSaved { .. } => () } }
fn _81() where metaq::actors::broker::keeper::SettingsError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _82() { let _: metaq::actors::broker::metadata_sync::MetadataSync = metaq::actors::broker::metadata_sync::MetadataSync {  }; }
fn _83() where metaq::actors::broker::metadata_sync::MetadataSync: Send + Sync {}
fn _84(a0: std::sync::Arc<metaq::actors::broker::shared::Shared>, a1: ractor::ActorRef<metaq::actors::broker::registrar::RegistrarMessage>, a2: ractor::ActorRef<metaq::actors::broker::delay::DelayMessage>) { let _: metaq::actors::broker::metadata_sync::MetadataSyncArguments = metaq::actors::broker::metadata_sync::MetadataSyncArguments { shared: a0, registrar: a1, delay: a2 }; }
fn _85() where metaq::actors::broker::metadata_sync::MetadataSyncArguments: Send + Sync {}
fn _86(a0: String) { let _: metaq::actors::broker::metadata_sync::MetadataSyncMessage = metaq::actors::broker::metadata_sync::MetadataSyncMessage::Follow { address: a0 }; }
fn _87(a0: u64) { let _: metaq::actors::broker::metadata_sync::MetadataSyncMessage = metaq::actors::broker::metadata_sync::MetadataSyncMessage::Ask { round: a0 }; }
fn _88(v: &metaq::actors::broker::metadata_sync::MetadataSyncMessage) { if let metaq::actors::broker::metadata_sync::MetadataSyncMessage::Asked { round: a0, outcome: a1, .. } = v { let _: &u64 = a0; let _: &_ = a1; } }
fn _89(a0: tokio::sync::oneshot::Sender<()>) { let _: metaq::actors::broker::metadata_sync::MetadataSyncMessage = metaq::actors::broker::metadata_sync::MetadataSyncMessage::Stop { done: a0 }; }
fn _90(v: metaq::actors::broker::metadata_sync::MetadataSyncMessage) { use metaq::actors::broker::metadata_sync::MetadataSyncMessage as E; match v { E::Follow { .. } | E::Ask { .. } | E::Asked { .. } | E::Release { .. } | E::Stop { .. } => () } }
fn _91() where metaq::actors::broker::metadata_sync::MetadataSyncMessage: Send + Sync {}
fn _92(a0: Option<metaq::broker::metadata_sync::Marks>) { let _: metaq::proto::remoting::requests::MetadataMarks = metaq::actors::broker::metadata_sync::header(a0); }
fn _93(a0: &metaq::proto::remoting::requests::MetadataMarks) { let _: metaq::broker::metadata_sync::Marks = metaq::actors::broker::metadata_sync::marks(a0); }
fn _94(a0: i64, a1: metaq::proto::PhysicalOffset) { let _: metaq::actors::broker::promotion::Promoted = metaq::actors::broker::promotion::Promoted { epoch: a0, end: a1 }; }
fn _95() where metaq::actors::broker::promotion::Promoted: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _96() { let _: metaq::actors::broker::promotion::PromotionActor = metaq::actors::broker::promotion::PromotionActor {  }; }
fn _97() where metaq::actors::broker::promotion::PromotionActor: Send + Sync {}
fn _98(a0: std::sync::Arc<metaq::actors::broker::shared::Shared>, a1: ractor::ActorRef<metaq::actors::broker::metadata_sync::MetadataSyncMessage>, a2: ractor::ActorRef<metaq::actors::broker::delay::DelayMessage>, a3: ractor::ActorRef<metaq::actors::broker::timer::TimerMessage>, a4: ractor::ActorRef<metaq::actors::broker::registrar::RegistrarMessage>) { let _: metaq::actors::broker::promotion::PromotionArguments = metaq::actors::broker::promotion::PromotionArguments { shared: a0, metadata_sync: a1, delay: a2, timer: a3, registrar: a4 }; }
fn _99() where metaq::actors::broker::promotion::PromotionArguments: Send + Sync {}
fn _100(a0: bool, a1: bool, a2: tokio::sync::oneshot::Sender<std::result::Result<metaq::actors::broker::promotion::Promoted, String>>) { let _: metaq::actors::broker::promotion::PromotionMessage = metaq::actors::broker::promotion::PromotionMessage::Promote { despite_master: a0, despite_others: a1, done: a2 }; }
fn _101(a0: String, a1: u32) { let _: metaq::actors::broker::promotion::PromotionMessage = metaq::actors::broker::promotion::PromotionMessage::Supersede { address: a0, times: a1 }; }
fn _102(v: metaq::actors::broker::promotion::PromotionMessage) { use metaq::actors::broker::promotion::PromotionMessage as E; match v { E::Promote { .. } | E::Supersede { .. } => () } }
fn _103() where metaq::actors::broker::promotion::PromotionMessage: Send + Sync {}
fn _104() where metaq::actors::broker::registrar::Accepted: Send + Sync {}
fn _105() { let _: metaq::actors::broker::registrar::Registrar = metaq::actors::broker::registrar::Registrar {  }; }
fn _106() where metaq::actors::broker::registrar::Registrar: Send + Sync {}
fn _107(a0: Option<tokio::sync::oneshot::Sender<()>>) { let _: metaq::actors::broker::registrar::RegistrarMessage = metaq::actors::broker::registrar::RegistrarMessage::Register { done: a0 }; }
fn _108(a0: usize, a1: u64, a2: std::result::Result<metaq::actors::broker::registrar::Accepted, Option<metaq::actors::net::ConnectionHandle>>) { let _: metaq::actors::broker::registrar::RegistrarMessage = metaq::actors::broker::registrar::RegistrarMessage::Registered { index: a0, change: a1, outcome: a2 }; }
fn _109(a0: ractor::RpcReplyPort<()>) { let _: metaq::actors::broker::registrar::RegistrarMessage = metaq::actors::broker::registrar::RegistrarMessage::Unregister { reply: a0 }; }
fn _110(v: metaq::actors::broker::registrar::RegistrarMessage) { use metaq::actors::broker::registrar::RegistrarMessage as E; match v { E::Register { .. } | E::Tick { .. } | E::Retry { .. } | E::LookForMaster { .. } | E::FollowAgain { .. } | E::Registered { .. } | E::Unregister { .. } => () } }
fn _111() where metaq::actors::broker::registrar::RegistrarMessage: Send + Sync {}
fn _112(a0: &metaq::env::Env, a1: &std::path::Path) { let _: anyhow::Result<metaq::actors::broker::replica_group::KnownGroup> = <metaq::actors::broker::replica_group::KnownGroup>::open(a0, a1); }
fn _113(a0: &metaq::actors::broker::replica_group::KnownGroup) { let _: metaq::ha::group::ReplicaGroup = <metaq::actors::broker::replica_group::KnownGroup>::get(a0); }
async fn _114(a0: &metaq::actors::broker::replica_group::KnownGroup, a1: impl std::ops::FnOnce(&mut metaq::ha::group::ReplicaGroup)) { let _: bool = <metaq::actors::broker::replica_group::KnownGroup>::change(a0, a1).await; }
fn _115() where metaq::actors::broker::replica_group::KnownGroup: Send + Sync {}
fn _116(a0: metaq::actors::ha::Quorum, a1: metaq::actors::ha::LogSignal, a2: metaq::actors::ha::HaState) { let _: metaq::actors::broker::replication::Replication = metaq::actors::broker::replication::Replication { quorum: a0, signal: a1, ha: a2 }; }
fn _117(a0: &metaq::env::Env, a1: &metaq::config::broker::BrokerConfig, a2: &std::sync::Arc<metaq::store::Store>, a3: &mut metaq::store::LogWriter) { let _: anyhow::Result<metaq::actors::broker::replication::Replication> = <metaq::actors::broker::replication::Replication>::open(a0, a1, a2, a3); }
async fn _118<M: ractor::message::Message>(a0: metaq::actors::broker::replication::Replication, a1: &metaq::config::broker::BrokerConfig, a2: std::net::SocketAddr, a3: metaq::actors::log_writer::LogWriterHandle, a4: &ractor::ActorRef<M>) { let _: anyhow::Result<metaq::actors::broker::replication::RunningReplication> = <metaq::actors::broker::replication::Replication>::start::<M>(a0, a1, a2, a3, a4).await; }
fn _119() where metaq::actors::broker::replication::Replication: Send + Sync {}
fn _120(a0: metaq::actors::ha::HaState, a1: Option<metaq::actors::ha::HaMasterHandle>, a2: metaq::actors::ha::ReplicaHandle) { let _: metaq::actors::broker::replication::RunningReplication = metaq::actors::broker::replication::RunningReplication { ha: a0, master: a1, replica: a2 }; }
fn _121(a0: &metaq::actors::broker::replication::RunningReplication) { let _: Option<u16> = <metaq::actors::broker::replication::RunningReplication>::port(a0); }
async fn _122(a0: &metaq::actors::broker::replication::RunningReplication) { let _: () = <metaq::actors::broker::replication::RunningReplication>::stop(a0).await; }
fn _123() where metaq::actors::broker::replication::RunningReplication: Send + Sync {}
fn _124(a0: &metaq::config::broker::BrokerConfig) { let _: bool = metaq::actors::broker::replication::is_slave(a0); }
fn _125<T: metaq::proto::body::config_files::ConfigFile + Default>(a0: &metaq::env::Env, a1: &std::path::Path) { let _: anyhow::Result<(metaq::actors::broker::saved::Saved, T)> = <metaq::actors::broker::saved::Saved>::open::<T>(a0, a1); }
fn _126(a0: &metaq::actors::broker::saved::Saved) { let _: &std::path::Path = <metaq::actors::broker::saved::Saved>::path(a0); }
fn _127(a0: &metaq::actors::broker::saved::Saved) { let _: Option<metaq::store::config_journal::ContentId> = <metaq::actors::broker::saved::Saved>::content(a0); }
async fn _128(a0: &mut metaq::actors::broker::saved::Saved, a1: &impl metaq::proto::body::config_files::ConfigFile) { let _: anyhow::Result<(), String> = <metaq::actors::broker::saved::Saved>::save(a0, a1).await; }
fn _129() where metaq::actors::broker::saved::Saved: Send + Sync {}
fn _130(v: &metaq::actors::broker::service::BrokerConnection) { if let metaq::actors::broker::service::BrokerConnection { handle: a0, peer: a1, topics: a2, groups: a3, queues: a4, consumed: a5, expressions: a6, flow: a7, other_flow: a8, sends: a9, .. } = v { let _: &metaq::actors::net::ConnectionHandle = a0; let _: &std::net::SocketAddr = a1; let _: &metaq::broker::directory::Cache<metaq::broker::topics::TopicView> = a2; let _: &metaq::broker::directory::Cache<metaq::broker::groups::GroupView> = a3; let _: &metaq::actors::broker::service::QueueCache = a4; let _: &metaq::actors::broker::service::ConsumedCache = a5; let _: &metaq::broker::pull::Expressions = a6; let _: &metaq::broker::flow::SessionFlow = a7; let _: &metaq::broker::flow::SessionFlow = a8; let _: &_ = a9; } }
fn _131() where metaq::actors::broker::service::BrokerConnection: Send + Sync {}
fn _132(a0: std::sync::Arc<metaq::actors::broker::shared::Shared>) { let _: metaq::actors::broker::service::BrokerService = <metaq::actors::broker::service::BrokerService>::new(a0); }
fn _133() where metaq::actors::broker::service::BrokerService: Send + Sync {}
fn _134(a0: &mut metaq::actors::broker::service::ConsumedCache, a1: &metaq::broker::admin::statistics::Statistics, a2: &std::sync::Arc<str>, a3: &std::sync::Arc<str>) { let _: std::sync::Arc<metaq::broker::admin::statistics::GroupCounters> = <metaq::actors::broker::service::ConsumedCache>::get(a0, a1, a2, a3); }
fn _135() where metaq::actors::broker::service::ConsumedCache: Default + Send + Sync {}
fn _136(a0: &mut metaq::actors::broker::service::QueueCache, a1: &metaq::actors::broker::shared::Shared, a2: &str, a3: u32) { let _: std::result::Result<metaq::actors::broker::service::QueueHandles, metaq::store::StoreError> = <metaq::actors::broker::service::QueueCache>::get(a0, a1, a2, a3); }
fn _137() where metaq::actors::broker::service::QueueCache: Default + Send + Sync {}
fn _138(a0: std::sync::Arc<metaq::store::ConsumeQueue>, a1: std::sync::Arc<metaq::broker::admin::statistics::TopicCounters>) { let _: metaq::actors::broker::service::QueueHandles = metaq::actors::broker::service::QueueHandles { queue: a0, counters: a1 }; }
fn _139() where metaq::actors::broker::service::QueueHandles: Send + Sync {}
fn _140(a0: i32, a1: metaq::proto::remoting::Serialization, a2: bool) { let _: metaq::actors::broker::service::ReplyTo = metaq::actors::broker::service::ReplyTo { opaque: a0, serialization: a1, oneway: a2 }; }
fn _141(a0: &metaq::proto::remoting::Head<'_>, a1: &metaq::proto::remoting::RawFrame<'_>) { let _: metaq::actors::broker::service::ReplyTo = <metaq::actors::broker::service::ReplyTo>::new(a0, a1); }
fn _142(a0: metaq::actors::broker::service::ReplyTo, a1: &mut Vec<u8>, a2: &metaq::proto::remoting::Response) { let _: () = <metaq::actors::broker::service::ReplyTo>::write(a0, a1, a2); }
fn _143(a0: metaq::actors::broker::service::ReplyTo, a1: metaq::proto::remoting::Response) { let _: Option<metaq::actors::net::Answer> = <metaq::actors::broker::service::ReplyTo>::answer(a0, a1); }
fn _144() where metaq::actors::broker::service::ReplyTo: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _145(a0: metaq::env::Env, a1: std::sync::Arc<metaq::store::Store>, a2: metaq::actors::log_writer::LogWriterHandle, a3: std::net::SocketAddr, a4: std::net::SocketAddr, a5: metaq::broker::role::Role, a6: metaq::actors::ha::HaState, a7: metaq::actors::ha::ReplicaHandle, a8: metaq::actors::broker::shared::Settings, a9: metaq::actors::broker::replica_group::KnownGroup, a10: metaq::broker::modules::Modules, a11: metaq::broker::topics::TopicTable, a12: metaq::broker::groups::GroupTable, a13: metaq::broker::locks::QueueLocks, a14: metaq::broker::offsets::OffsetTable, a15: metaq::broker::delay::DelayScheduler) { let _: metaq::actors::broker::shared::Parts = metaq::actors::broker::shared::Parts { env: a0, store: a1, writer: a2, advertised: a3, ha_address: a4, role: a5, ha: a6, replica: a7, settings: a8, replica_group: a9, modules: a10, topics: a11, groups: a12, locks: a13, offsets: a14, delays: a15 }; }
fn _146() where metaq::actors::broker::shared::Parts: Send + Sync {}
fn _147(a0: metaq::config::broker::BrokerConfig, a1: metaq::config::broker::BrokerConfig, a2: metaq::broker::send::SendRules, a3: metaq::broker::pull::PullRules) { let _: metaq::actors::broker::shared::Settings = metaq::actors::broker::shared::Settings { config: a0, stored: a1, send: a2, pull: a3 }; }
fn _148(a0: metaq::config::broker::BrokerConfig, a1: std::net::SocketAddr, a2: &metaq::broker::role::Role) { let _: metaq::actors::broker::shared::Settings = <metaq::actors::broker::shared::Settings>::new(a0, a1, a2); }
fn _149() where metaq::actors::broker::shared::Settings: Clone + Send + Sync + std::fmt::Debug {}
fn _150(v: &metaq::actors::broker::shared::Shared) { if let metaq::actors::broker::shared::Shared { env: a0, store: a1, writer: a2, advertised: a3, ha_address: a4, role: a5, ha: a6, replica: a7, named_master: a8, metadata_changed: a9, knows_deletions: a10, incarnation: a11, started: a12, unique_keys: a13, flow: a14, other_flow: a15, statistics: a16, parked_pulls: a17, resets: a18, half_messages: a19, timer: a20, replica_group: a21, modules: a22, topic_directory: a23, group_directory: a24, .. } = v { let _: &metaq::env::Env = a0; let _: &std::sync::Arc<metaq::store::Store> = a1; let _: &metaq::actors::log_writer::LogWriterHandle = a2; let _: &std::net::SocketAddr = a3; let _: &std::net::SocketAddr = a4; let _: &metaq::broker::role::Role = a5; let _: &metaq::actors::ha::HaState = a6; let _: &metaq::actors::ha::ReplicaHandle = a7; let _: &std::sync::Arc<std::sync::atomic::AtomicI64> = a8; let _: &std::sync::Arc<tokio::sync::Notify> = a9; let _: &std::sync::Arc<std::sync::atomic::AtomicBool> = a10; let _: &u64 = a11; let _: &metaq::env::Millis = a12; let _: &std::sync::Arc<metaq::proto::message::UniqueKeys> = a13; let _: &metaq::broker::flow::ByteBudget = a14; let _: &metaq::broker::flow::ByteBudget = a15; let _: &std::sync::Arc<metaq::broker::admin::statistics::Statistics> = a16; let _: &std::sync::Arc<std::sync::atomic::AtomicUsize> = a17; let _: &std::sync::Arc<std::sync::atomic::AtomicU64> = a18; let _: &std::sync::Arc<metaq::actors::broker::transaction::HalfMessages> = a19; let _: &std::sync::Arc<metaq::actors::broker::timer::TimerStatus> = a20; let _: &std::sync::Arc<metaq::actors::broker::replica_group::KnownGroup> = a21; let _: &std::sync::Arc<metaq::broker::modules::Modules> = a22; let _: &std::sync::Arc<metaq::broker::directory::Directory<metaq::broker::topics::TopicView>> = a23; let _: &std::sync::Arc<metaq::broker::directory::Directory<metaq::broker::groups::GroupView>> = a24; } }
fn _151(a0: metaq::actors::broker::shared::Parts) { let _: metaq::actors::broker::shared::Shared = <metaq::actors::broker::shared::Shared>::new(a0); }
fn _152(a0: &metaq::actors::broker::shared::Shared, a1: ractor::ActorRef<metaq::actors::broker::keeper::KeeperMessage>, a2: ractor::ActorRef<metaq::actors::broker::housekeeper::HousekeeperMessage>) { let _: () = <metaq::actors::broker::shared::Shared>::set_actors(a0, a1, a2); }
fn _153(a0: &metaq::actors::broker::shared::Shared, a1: ractor::ActorRef<metaq::actors::broker::transaction::TransactionMessage>) { let _: () = <metaq::actors::broker::shared::Shared>::set_transactions(a0, a1); }
fn _154(a0: &metaq::actors::broker::shared::Shared, a1: ractor::ActorRef<metaq::actors::broker::metadata_sync::MetadataSyncMessage>, a2: ractor::ActorRef<metaq::actors::broker::promotion::PromotionMessage>) { let _: () = <metaq::actors::broker::shared::Shared>::set_slave_actors(a0, a1, a2); }
async fn _155(a0: &metaq::actors::broker::shared::Shared, a1: metaq::actors::broker::transaction::TransactionRequest) { let _: std::result::Result<(), metaq::broker::BrokerError> = <metaq::actors::broker::shared::Shared>::transaction(a0, a1).await; }
async fn _156(a0: &metaq::actors::broker::shared::Shared) { let _: std::result::Result<(), String> = <metaq::actors::broker::shared::Shared>::load_transactions(a0).await; }
async fn _157(a0: &metaq::actors::broker::shared::Shared, a1: bool, a2: bool) { let _: std::result::Result<metaq::actors::broker::promotion::Promoted, String> = <metaq::actors::broker::shared::Shared>::promote(a0, a1, a2).await; }
fn _158(a0: &metaq::actors::broker::shared::Shared, a1: &metaq::nameserver::Master) { let _: () = <metaq::actors::broker::shared::Shared>::follow(a0, a1); }
async fn _159(a0: &metaq::actors::broker::shared::Shared) { let _: () = <metaq::actors::broker::shared::Shared>::leave_master(a0).await; }
fn _160(a0: &metaq::actors::broker::shared::Shared) { let _: Option<metaq::nameserver::Master> = <metaq::actors::broker::shared::Shared>::shunned(a0); }
fn _161(a0: &metaq::actors::broker::shared::Shared, a1: &str) { let _: bool = <metaq::actors::broker::shared::Shared>::superseded(a0, a1); }
fn _162(a0: &metaq::actors::broker::shared::Shared) { let _: Option<metaq::nameserver::Master> = <metaq::actors::broker::shared::Shared>::followed(a0); }
fn _163(a0: &metaq::actors::broker::shared::Shared) { let _: metaq::broker::metadata_sync::Marks = <metaq::actors::broker::shared::Shared>::marks(a0); }
fn _164(a0: &metaq::actors::broker::shared::Shared, a1: bool) { let _: () = <metaq::actors::broker::shared::Shared>::clean(a0, a1); }
fn _165(a0: &metaq::actors::broker::shared::Shared) { let _: std::sync::Arc<metaq::actors::broker::shared::Settings> = <metaq::actors::broker::shared::Shared>::settings(a0); }
fn _166(a0: &metaq::actors::broker::shared::Shared, a1: metaq::actors::broker::shared::Settings) { let _: () = <metaq::actors::broker::shared::Shared>::set_settings(a0, a1); }
fn _167(a0: &metaq::actors::broker::shared::Shared) { let _: std::sync::Arc<metaq::config::broker::ExtraConfig> = <metaq::actors::broker::shared::Shared>::extra(a0); }
fn _168(a0: &metaq::actors::broker::shared::Shared) { let _: std::sync::MutexGuard<'_, metaq::broker::topics::TopicTable> = <metaq::actors::broker::shared::Shared>::topics(a0); }
fn _169(a0: &metaq::actors::broker::shared::Shared) { let _: std::sync::MutexGuard<'_, metaq::broker::groups::GroupTable> = <metaq::actors::broker::shared::Shared>::groups(a0); }
fn _170(a0: &metaq::actors::broker::shared::Shared) { let _: std::sync::MutexGuard<'_, metaq::broker::clients::Clients> = <metaq::actors::broker::shared::Shared>::clients(a0); }
fn _171(a0: &metaq::actors::broker::shared::Shared) { let _: std::sync::MutexGuard<'_, metaq::broker::locks::QueueLocks> = <metaq::actors::broker::shared::Shared>::locks(a0); }
fn _172(a0: &metaq::actors::broker::shared::Shared) { let _: std::sync::MutexGuard<'_, metaq::broker::offsets::OffsetTable> = <metaq::actors::broker::shared::Shared>::offsets(a0); }
fn _173(a0: &metaq::actors::broker::shared::Shared) { let _: std::sync::MutexGuard<'_, metaq::broker::delay::DelayScheduler> = <metaq::actors::broker::shared::Shared>::delays(a0); }
fn _174(a0: &metaq::actors::broker::shared::Shared) { let _: std::sync::MutexGuard<'_, std::collections::BTreeMap<metaq::env::ConnectionId, metaq::actors::net::ConnectionHandle>> = <metaq::actors::broker::shared::Shared>::connections(a0); }
fn _175(a0: &metaq::actors::broker::shared::Shared, a1: &str, a2: &metaq::broker::QueueKey, a3: metaq::env::ConnectionId) { let _: (Option<std::sync::Arc<str>>, Option<std::sync::Arc<str>>) = <metaq::actors::broker::shared::Shared>::committer(a0, a1, a2, a3); }
fn _176(a0: &metaq::actors::broker::shared::Shared) { let _: metaq::env::Millis = <metaq::actors::broker::shared::Shared>::wall(a0); }
fn _177(a0: &metaq::actors::broker::shared::Shared) { let _: metaq::env::Millis = <metaq::actors::broker::shared::Shared>::now(a0); }
async fn _178(a0: &metaq::actors::broker::shared::Shared, a1: metaq::store::AppendBatch) { let _: std::result::Result<metaq::store::Stored, metaq::broker::BrokerError> = <metaq::actors::broker::shared::Shared>::append_one(a0, a1).await; }
fn _179(a0: &metaq::actors::broker::shared::Shared, a1: metaq::broker::timer::DueSecond) { let _: std::result::Result<(), metaq::broker::BrokerError> = <metaq::actors::broker::shared::Shared>::admit_recall(a0, a1); }
fn _180(a0: &metaq::actors::broker::shared::Shared, a1: &str, a2: impl std::iter::Iterator<Item = i32>) { let _: () = <metaq::actors::broker::shared::Shared>::wake_for_reset(a0, a1, a2); }
async fn _181(a0: &metaq::actors::broker::shared::Shared, a1: &str) { let _: std::result::Result<(), String> = <metaq::actors::broker::shared::Shared>::drop_queues(a0, a1).await; }
async fn _182(a0: &metaq::actors::broker::shared::Shared, a1: &str, a2: metaq::proto::PhysicalOffset) { let _: std::result::Result<(), String> = <metaq::actors::broker::shared::Shared>::drop_queues_below(a0, a1, a2).await; }
fn _183(a0: &metaq::actors::broker::shared::Shared, a1: Vec<metaq::broker::Effect>) { let _: () = <metaq::actors::broker::shared::Shared>::carry_out(a0, a1); }
fn _184(a0: &metaq::actors::broker::shared::Shared, a1: Vec<metaq::broker::Effect>) { let _: _ = <metaq::actors::broker::shared::Shared>::carry_out_now(a0, a1); }
async fn _185(a0: &metaq::actors::broker::shared::Shared, a1: String) { let _: std::result::Result<std::result::Result<metaq::config::broker::Update, metaq::actors::broker::keeper::SettingsError>, String> = <metaq::actors::broker::shared::Shared>::update_settings(a0, a1).await; }
fn _186(a0: &metaq::actors::broker::shared::Shared) { let _: () = <metaq::actors::broker::shared::Shared>::set_retention(a0); }
fn _187() where metaq::actors::broker::shared::Shared: Send + Sync {}
fn _188(a0: &metaq::env::Env) { let _: metaq::env::Millis = metaq::actors::broker::shared::monotonic(a0); }
async fn _189(a0: &metaq::actors::net::ConnectionHandle, a1: &dyn metaq::env::Clock, a2: std::time::Duration) { let _: anyhow::Result<Option<metaq::actors::broker::timer::ApacheProgress>> = <metaq::actors::broker::timer::ApacheProgress>::ask(a0, a1, a2).await; }
fn _190(a0: &metaq::actors::broker::timer::ApacheProgress, a1: &metaq::store::Store) { let _: bool = <metaq::actors::broker::timer::ApacheProgress>::is_covered(a0, a1); }
async fn _191(a0: metaq::actors::broker::timer::ApacheProgress, a1: &metaq::store::Store) { let _: anyhow::Result<()> = <metaq::actors::broker::timer::ApacheProgress>::keep(a0, a1).await; }
fn _192() where metaq::actors::broker::timer::ApacheProgress: Send + Sync {}
fn _193() { let _: u32 = metaq::actors::broker::timer::RECALLS_PER_SECOND_MAX; }
fn _194() { let _: metaq::actors::broker::timer::TimerActor = metaq::actors::broker::timer::TimerActor {  }; }
fn _195() where metaq::actors::broker::timer::TimerActor: Send + Sync {}
fn _196(a0: metaq::env::Millis) { let _: metaq::actors::broker::timer::TimerMessage = metaq::actors::broker::timer::TimerMessage::Wake { at: a0 }; }
fn _197(a0: metaq::env::Millis) { let _: metaq::actors::broker::timer::TimerMessage = metaq::actors::broker::timer::TimerMessage::Settle { at: a0 }; }
fn _198(a0: tokio::sync::oneshot::Sender<std::result::Result<(), String>>) { let _: metaq::actors::broker::timer::TimerMessage = metaq::actors::broker::timer::TimerMessage::Stop { done: a0 }; }
fn _199(v: metaq::actors::broker::timer::TimerMessage) { use metaq::actors::broker::timer::TimerMessage as E; match v { E::Wake { .. } | E::Arrived { .. } | E::Settle { .. } | E::Stop { .. } => () } }
fn _200() where metaq::actors::broker::timer::TimerMessage: Send + Sync {}
fn _201(a0: &metaq::actors::broker::timer::TimerStatus, a1: metaq::broker::timer::DueSecond) { let _: () = <metaq::actors::broker::timer::TimerStatus>::begin(a0, a1); }
fn _202(a0: &metaq::actors::broker::timer::TimerStatus, a1: metaq::broker::timer::DueSecond) { let _: bool = <metaq::actors::broker::timer::TimerStatus>::has_begun(a0, a1); }
fn _203(a0: &metaq::actors::broker::timer::TimerStatus, a1: metaq::broker::timer::DueSecond) { let _: bool = <metaq::actors::broker::timer::TimerStatus>::admit_recall(a0, a1); }
fn _204(a0: &metaq::actors::broker::timer::TimerStatus, a1: impl std::iter::Iterator<Item = (i64, u32)>) { let _: () = <metaq::actors::broker::timer::TimerStatus>::set_recalls(a0, a1); }
fn _205(a0: &metaq::actors::broker::timer::TimerStatus, a1: u64, a2: metaq::proto::QueueOffset, a3: Option<i64>, a4: u64) { let _: () = <metaq::actors::broker::timer::TimerStatus>::set_progress(a0, a1, a2, a3, a4); }
fn _206(a0: &metaq::actors::broker::timer::TimerStatus) { let _: i64 = <metaq::actors::broker::timer::TimerStatus>::read_ms(a0); }
fn _207(a0: &metaq::actors::broker::timer::TimerStatus, a1: metaq::env::Millis, a2: metaq::proto::QueueOffset) { let _: metaq::broker::admin::runtime::TimerFacts = <metaq::actors::broker::timer::TimerStatus>::facts(a0, a1, a2); }
fn _208(a0: &metaq::actors::broker::timer::TimerStatus) { let _: u64 = <metaq::actors::broker::timer::TimerStatus>::pending(a0); }
fn _209(a0: &metaq::actors::broker::timer::TimerStatus) { let _: metaq::proto::QueueOffset = <metaq::actors::broker::timer::TimerStatus>::next(a0); }
fn _210() where metaq::actors::broker::timer::TimerStatus: Default + Send + Sync + std::fmt::Debug {}
fn _211(a0: &metaq::actors::broker::transaction::HalfMessages, a1: metaq::proto::QueueOffset, a2: usize) { let _: std::result::Result<(), metaq::broker::BrokerError> = <metaq::actors::broker::transaction::HalfMessages>::check_room(a0, a1, a2); }
fn _212() where metaq::actors::broker::transaction::HalfMessages: Default + Send + Sync + std::fmt::Debug {}
fn _213() { let _: metaq::actors::broker::transaction::TransactionActor = metaq::actors::broker::transaction::TransactionActor {  }; }
fn _214() where metaq::actors::broker::transaction::TransactionActor: Send + Sync {}
fn _215(a0: metaq::actors::broker::transaction::TransactionRequest, a1: tokio::sync::oneshot::Sender<std::result::Result<(), metaq::broker::BrokerError>>) { let _: metaq::actors::broker::transaction::TransactionMessage = metaq::actors::broker::transaction::TransactionMessage::Request { request: a0, done: a1 }; }
fn _216(a0: tokio::sync::oneshot::Sender<std::result::Result<(), metaq::store::StoreError>>) { let _: metaq::actors::broker::transaction::TransactionMessage = metaq::actors::broker::transaction::TransactionMessage::Load { done: a0 }; }
fn _217(a0: tokio::sync::oneshot::Sender<()>) { let _: metaq::actors::broker::transaction::TransactionMessage = metaq::actors::broker::transaction::TransactionMessage::Stop { done: a0 }; }
fn _218(v: metaq::actors::broker::transaction::TransactionMessage) { use metaq::actors::broker::transaction::TransactionMessage as E; match v { E::Request { .. } | E::Load { .. } | E::Round { .. } | E::Check { .. } | E::Ask { .. } | E::Save { .. } | E::Stop { .. } => () } }
fn _219() where metaq::actors::broker::transaction::TransactionMessage: Send + Sync {}
fn _220(a0: metaq::broker::transaction::Place, a1: String, a2: Option<String>, a3: metaq::broker::transaction::Decision, a4: bool) { let _: metaq::actors::broker::transaction::TransactionRequest = metaq::actors::broker::transaction::TransactionRequest::End { half: a0, group: a1, id: a2, decision: a3, from_check: a4 }; }
fn _221(a0: metaq::proto::PhysicalOffset) { let _: metaq::actors::broker::transaction::TransactionRequest = metaq::actors::broker::transaction::TransactionRequest::Resume { position: a0 }; }
fn _222(v: metaq::actors::broker::transaction::TransactionRequest) { use metaq::actors::broker::transaction::TransactionRequest as E; match v { E::End { .. } | E::Resume { .. } => () } }
fn _223() where metaq::actors::broker::transaction::TransactionRequest: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _224(a0: &metaq::actors::broker::shared::Shared) { let _: std::result::Result<std::collections::BTreeSet<i64>, metaq::store::StoreError> = metaq::actors::broker::transaction::resumed::resumed(a0); }
fn _225(a0: &metaq::actors::controller::ControllerHandle) { let _: metaq::actors::controller::Status = <metaq::actors::controller::ControllerHandle>::status(a0); }
async fn _226(a0: &metaq::actors::controller::ControllerHandle) { let _: anyhow::Result<metaq::proto::controller::Overview, metaq::actors::controller::Declined> = <metaq::actors::controller::ControllerHandle>::overview(a0).await; }
async fn _227(a0: &metaq::actors::controller::ControllerHandle, a1: metaq::proto::controller::Order) { let _: anyhow::Result<metaq::proto::controller::Group, metaq::actors::controller::Declined> = <metaq::actors::controller::ControllerHandle>::order(a0, a1).await; }
fn _228() where metaq::actors::controller::ControllerHandle: Clone + Send + Sync {}
fn _229(a0: Option<String>) { let _: metaq::actors::controller::Declined = metaq::actors::controller::Declined::NotLeader { leader: a0 }; }
fn _230(a0: String) { let _: metaq::actors::controller::Declined = metaq::actors::controller::Declined::Unsure { 0: a0 }; }
fn _231(a0: metaq::controller::Refusal) { let _: metaq::actors::controller::Declined = metaq::actors::controller::Declined::Refused { 0: a0 }; }
fn _232(v: metaq::actors::controller::Declined) { use metaq::actors::controller::Declined as E; match v { E::NotLeader { .. } | E::Unsure { .. } | E::Refused { .. } | _ => () } }
fn _233() where metaq::actors::controller::Declined: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _234(a0: u64, a1: u64, a2: Option<u64>, a3: Option<u64>) { let _: metaq::actors::controller::Observation = metaq::actors::controller::Observation::Started { voter: a0, term: a1, voted_for: a2, last_index: a3 }; }
fn _235(a0: u64, a1: u64, a2: u64) { let _: metaq::actors::controller::Observation = metaq::actors::controller::Observation::Asked { voter: a0, term: a1, candidate: a2 }; }
fn _236(a0: u64, a1: u64, a2: u64) { let _: metaq::actors::controller::Observation = metaq::actors::controller::Observation::Voted { voter: a0, term: a1, candidate: a2 }; }
fn _237(a0: u64, a1: u64, a2: u64) { let _: metaq::actors::controller::Observation = metaq::actors::controller::Observation::Stored { voter: a0, term: a1, index: a2 }; }
fn _238(a0: u64, a1: u64, a2: Vec<(String, metaq::proto::controller::Group)>) { let _: metaq::actors::controller::Observation = metaq::actors::controller::Observation::Applied { cluster: a0, index: a1, groups: a2 }; }
fn _239(v: metaq::actors::controller::Observation) { use metaq::actors::controller::Observation as E; match v { E::Started { .. } | E::Asked { .. } | E::Voted { .. } | E::Stored { .. } | E::Applied { .. } => () } }
fn _240() where metaq::actors::controller::Observation: Clone + std::fmt::Debug {}
fn _241(v: &metaq::actors::controller::Status) { if let metaq::actors::controller::Status { leader: a0, is_leader: a1, is_voter: a2, term: a3, trouble: a4, .. } = v { let _: &Option<String> = a0; let _: &bool = a1; let _: &bool = a2; let _: &u64 = a3; let _: &Option<String> = a4; } }
fn _242() where metaq::actors::controller::Status: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _243(v: &metaq::actors::failover::FailoverStatus) { if let metaq::actors::failover::FailoverStatus { standing: a0, counted: a1, epochs: a2, end: a3, confirmed: a4, .. } = v { let _: &metaq::actors::failover::Standing = a0; let _: &Option<(i32, std::collections::BTreeSet<u64>)> = a1; let _: &std::sync::Arc<metaq::store::epoch::Epochs> = a2; let _: &u64 = a3; let _: &u64 = a4; } }
fn _244() where metaq::actors::failover::FailoverStatus: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _245(v: metaq::actors::failover::Phase) { use metaq::actors::failover::Phase as E; match v { E::Joining { .. } | E::Slave { .. } | E::Promoting { .. } | E::Master { .. } | E::HandingOver { .. } | E::Reopening { .. } | E::Manual { .. } | _ => () } }
fn _246() where metaq::actors::failover::Phase: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _247(v: &metaq::actors::failover::Standing) { if let metaq::actors::failover::Standing { group: a0, id: a1, start: a2, phase: a3, is_cut_off: a4, .. } = v { let _: &Option<std::sync::Arc<metaq::proto::controller::Group>> = a0; let _: &Option<u64> = a1; let _: &u64 = a2; let _: &metaq::actors::failover::Phase = a3; let _: &bool = a4; } }
fn _248(a0: &metaq::actors::failover::Standing) { let _: i32 = <metaq::actors::failover::Standing>::epoch(a0); }
fn _249(a0: &metaq::actors::failover::Standing) { let _: bool = <metaq::actors::failover::Standing>::is_elected(a0); }
fn _250(a0: &metaq::actors::failover::Standing) { let _: Option<&metaq::proto::controller::Member> = <metaq::actors::failover::Standing>::other_master(a0); }
fn _251() where metaq::actors::failover::Standing: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _252(a0: String) { let _: metaq::actors::ha::FollowState = metaq::actors::ha::FollowState::Refusing { 0: a0 }; }
fn _253(v: metaq::actors::ha::FollowState) { use metaq::actors::ha::FollowState as E; match v { E::Alone { .. } | E::Connecting { .. } | E::Following { .. } | E::Refusing { .. } => () } }
fn _254() where metaq::actors::ha::FollowState: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _255() { let _: metaq::actors::ha::HaMaster = metaq::actors::ha::HaMaster {  }; }
fn _256() where metaq::actors::ha::HaMaster: Send + Sync {}
async fn _257<M: ractor::message::Message>(a0: metaq::actors::ha::HaState, a1: Box<dyn metaq::env::Listener>, a2: metaq::actors::ha::HaOptions, a3: &ractor::ActorRef<M>) { let _: anyhow::Result<metaq::actors::ha::HaMasterHandle> = <metaq::actors::ha::HaMasterHandle>::start::<M>(a0, a1, a2, a3).await; }
fn _258(a0: &metaq::actors::ha::HaMasterHandle) { let _: std::net::SocketAddr = <metaq::actors::ha::HaMasterHandle>::address(a0); }
fn _259(a0: &metaq::actors::ha::HaMasterHandle, a1: bool) { let _: () = <metaq::actors::ha::HaMasterHandle>::open(a0, a1); }
async fn _260(a0: &metaq::actors::ha::HaMasterHandle) { let _: () = <metaq::actors::ha::HaMasterHandle>::close(a0).await; }
fn _261(a0: &metaq::actors::ha::HaMasterHandle) { let _: () = <metaq::actors::ha::HaMasterHandle>::disconnect(a0); }
fn _262() where metaq::actors::ha::HaMasterHandle: Clone + Send + Sync {}
fn _263(a0: u32, a1: Option<u64>) { let _: metaq::actors::ha::HaOptions = metaq::actors::ha::HaOptions { batch_max: a0, bytes_per_second: a1 }; }
fn _264() where metaq::actors::ha::HaOptions: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _265(a0: &metaq::env::Env, a1: std::sync::Arc<metaq::store::Store>, a2: metaq::store::epoch::EpochFile, a3: metaq::actors::ha::Quorum, a4: metaq::actors::ha::LogSignal, a5: bool) { let _: metaq::actors::ha::HaState = <metaq::actors::ha::HaState>::new(a0, a1, a2, a3, a4, a5); }
fn _266(a0: &metaq::actors::ha::HaState) { let _: &metaq::env::Env = <metaq::actors::ha::HaState>::env(a0); }
fn _267(a0: &metaq::actors::ha::HaState) { let _: &std::sync::Arc<metaq::store::Store> = <metaq::actors::ha::HaState>::store(a0); }
fn _268(a0: &metaq::actors::ha::HaState) { let _: &metaq::actors::ha::Quorum = <metaq::actors::ha::HaState>::quorum(a0); }
fn _269(a0: &metaq::actors::ha::HaState) { let _: &metaq::actors::ha::LogSignal = <metaq::actors::ha::HaState>::signal(a0); }
fn _270(a0: &metaq::actors::ha::HaState) { let _: bool = <metaq::actors::ha::HaState>::is_slave(a0); }
fn _271(a0: &metaq::actors::ha::HaState, a1: bool) { let _: () = <metaq::actors::ha::HaState>::set_slave(a0, a1); }
fn _272(a0: &metaq::actors::ha::HaState) { let _: std::sync::Arc<metaq::store::epoch::Epochs> = <metaq::actors::ha::HaState>::epochs(a0); }
async fn _273(a0: &metaq::actors::ha::HaState, a1: metaq::proto::PhysicalOffset, a2: u64) { let _: std::result::Result<metaq::proto::ha::switch::Epoch, metaq::store::config_file::ConfigSaveError> = <metaq::actors::ha::HaState>::begin_epoch(a0, a1, a2).await; }
async fn _274(a0: &metaq::actors::ha::HaState, a1: metaq::store::epoch::Epochs) { let _: std::result::Result<(), metaq::store::config_file::ConfigSaveError> = <metaq::actors::ha::HaState>::save_epochs(a0, a1).await; }
async fn _275(a0: &metaq::actors::ha::HaState) { let _: std::result::Result<(), metaq::store::config_file::ConfigSaveError> = <metaq::actors::ha::HaState>::withdraw_epoch(a0).await; }
async fn _276(a0: &metaq::actors::ha::HaState) { let _: std::result::Result<(), metaq::store::config_file::ConfigSaveError> = <metaq::actors::ha::HaState>::trim_epochs(a0).await; }
fn _277(a0: &metaq::actors::ha::HaState) { let _: metaq::actors::ha::HaStatus = <metaq::actors::ha::HaState>::status(a0); }
fn _278() where metaq::actors::ha::HaState: Clone + Send + Sync {}
fn _279(a0: bool, a1: metaq::actors::ha::FollowState, a2: Option<String>, a3: u64, a4: u64, a5: u64, a6: usize, a7: usize, a8: Vec<metaq::ha::replicas::SlaveView>) { let _: metaq::actors::ha::HaStatus = metaq::actors::ha::HaStatus { is_slave: a0, following: a1, master: a2, end: a3, confirmed: a4, master_confirmed: a5, needed: a6, in_sync: a7, slaves: a8 }; }
fn _280() where metaq::actors::ha::HaStatus: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _281(a0: String, a1: Option<String>) { let _: metaq::actors::ha::Leader = metaq::actors::ha::Leader { ha_address: a0, address: a1 }; }
fn _282() where metaq::actors::ha::Leader: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _283(a0: &metaq::actors::ha::LogSignal) { let _: () = <metaq::actors::ha::LogSignal>::notify(a0); }
fn _284(a0: &metaq::actors::ha::LogSignal, a1: &mut u64, a2: &mut std::task::Context<'_>) { let _: std::task::Poll<()> = <metaq::actors::ha::LogSignal>::poll_changed(a0, a1, a2); }
fn _285() where metaq::actors::ha::LogSignal: Clone + Default + Send + Sync {}
fn _286(a0: &metaq::env::Env, a1: std::sync::Arc<metaq::store::Store>, a2: usize, a3: metaq::actors::ha::QuorumLimits) { let _: metaq::actors::ha::Quorum = <metaq::actors::ha::Quorum>::new(a0, a1, a2, a3); }
fn _287(a0: &metaq::actors::ha::Quorum) { let _: bool = <metaq::actors::ha::Quorum>::waits(a0); }
fn _288(a0: &metaq::actors::ha::Quorum) { let _: usize = <metaq::actors::ha::Quorum>::needed(a0); }
fn _289(a0: &metaq::actors::ha::Quorum, a1: usize) { let _: () = <metaq::actors::ha::Quorum>::set_needed(a0, a1); }
fn _290(a0: &metaq::actors::ha::Quorum) { let _: Option<u64> = <metaq::actors::ha::Quorum>::replicated(a0); }
fn _291(a0: &metaq::actors::ha::Quorum) { let _: bool = <metaq::actors::ha::Quorum>::is_enough(a0); }
fn _292(a0: &metaq::actors::ha::Quorum, a1: u64) { let _: bool = <metaq::actors::ha::Quorum>::hears_enough(a0, a1); }
fn _293(a0: &metaq::actors::ha::Quorum) { let _: usize = <metaq::actors::ha::Quorum>::in_sync(a0); }
fn _294(a0: &metaq::actors::ha::Quorum) { let _: Option<metaq::store::StoreError> = <metaq::actors::ha::Quorum>::refusal(a0); }
fn _295(a0: &metaq::actors::ha::Quorum, a1: metaq::ha::replicas::SlaveId, a2: u64, a3: String, a4: bool) { let _: () = <metaq::actors::ha::Quorum>::connected(a0, a1, a2, a3, a4); }
fn _296(a0: &metaq::actors::ha::Quorum, a1: metaq::ha::replicas::SlaveId, a2: u64, a3: u64) { let _: () = <metaq::actors::ha::Quorum>::acked(a0, a1, a2, a3); }
fn _297(a0: &metaq::actors::ha::Quorum, a1: metaq::ha::replicas::SlaveId) { let _: bool = <metaq::actors::ha::Quorum>::knows(a0, a1); }
fn _298(a0: &metaq::actors::ha::Quorum, a1: metaq::ha::replicas::SlaveId, a2: u64) { let _: bool = <metaq::actors::ha::Quorum>::is_current(a0, a1, a2); }
fn _299(a0: &metaq::actors::ha::Quorum, a1: metaq::ha::replicas::SlaveId, a2: u64) { let _: () = <metaq::actors::ha::Quorum>::closed(a0, a1, a2); }
fn _300(a0: &metaq::actors::ha::Quorum) { let _: Vec<metaq::ha::replicas::SlaveView> = <metaq::actors::ha::Quorum>::views(a0); }
fn _301() where metaq::actors::ha::Quorum: Clone + Send + Sync {}
fn _302(a0: u64, a1: usize) { let _: metaq::actors::ha::QuorumLimits = metaq::actors::ha::QuorumLimits { gap_max: a0, in_sync_min: a1 }; }
fn _303() where metaq::actors::ha::QuorumLimits: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _304() { let _: metaq::actors::ha::Replica = metaq::actors::ha::Replica {  }; }
fn _305() where metaq::actors::ha::Replica: Send + Sync {}
fn _306(a0: metaq::actors::ha::HaState, a1: metaq::actors::log_writer::LogWriterHandle, a2: u64) { let _: metaq::actors::ha::ReplicaArguments = metaq::actors::ha::ReplicaArguments { ha: a0, writer: a1, broker_id: a2 }; }
fn _307() where metaq::actors::ha::ReplicaArguments: Send + Sync {}
async fn _308<M: ractor::message::Message>(a0: metaq::actors::ha::ReplicaArguments, a1: &ractor::ActorRef<M>) { let _: anyhow::Result<metaq::actors::ha::ReplicaHandle> = <metaq::actors::ha::ReplicaHandle>::start::<M>(a0, a1).await; }
fn _309(a0: &metaq::actors::ha::ReplicaHandle, a1: Option<metaq::actors::ha::Leader>) { let _: () = <metaq::actors::ha::ReplicaHandle>::follow(a0, a1); }
async fn _310(a0: &metaq::actors::ha::ReplicaHandle) { let _: () = <metaq::actors::ha::ReplicaHandle>::stop(a0).await; }
fn _311() where metaq::actors::ha::ReplicaHandle: Clone + Send + Sync {}
fn _312(a0: metaq::store::AppendBatch, a1: Vec<metaq::store::AppendResult>, a2: metaq::actors::log_writer::Durability) { let _: metaq::actors::log_writer::Appended = metaq::actors::log_writer::Appended { batch: a0, results: a1, durability: a2 }; }
fn _313() where metaq::actors::log_writer::Appended: Send + Sync {}
fn _314(a0: metaq::proto::PhysicalOffset) { let _: metaq::actors::log_writer::Change = metaq::actors::log_writer::Change::BeginAnew { 0: a0 }; }
fn _315(a0: metaq::proto::PhysicalOffset) { let _: metaq::actors::log_writer::Change = metaq::actors::log_writer::Change::Truncate { 0: a0 }; }
fn _316(a0: metaq::proto::PhysicalOffset, a1: Vec<u8>) { let _: metaq::actors::log_writer::Change = metaq::actors::log_writer::Change::TakeDamaged { at: a0, bytes: a1 }; }
fn _317(v: metaq::actors::log_writer::Change) { use metaq::actors::log_writer::Change as E; match v { E::BeginAnew { .. } | E::Truncate { .. } | E::TakeDamaged { .. } => () } }
fn _318() where metaq::actors::log_writer::Change: Clone + Send + Sync + std::fmt::Debug {}
fn _319(a0: &metaq::actors::log_writer::DispatchSignal) { let _: () = <metaq::actors::log_writer::DispatchSignal>::notify(a0); }
fn _320() where metaq::actors::log_writer::DispatchSignal: Clone + Send + Sync {}
fn _321(v: metaq::actors::log_writer::Durability) { use metaq::actors::log_writer::Durability as E; match v { E::AsPromised { .. } | E::SyncTimedOut { .. } | E::SyncFailed { .. } | E::ReplicationTimedOut { .. } | E::NotReplicated { .. } => () } }
fn _322() where metaq::actors::log_writer::Durability: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _323(a0: &metaq::actors::log_writer::Inbox, a1: &mut std::task::Context<'_>, a2: &mut Vec<(metaq::actors::log_writer::Ticket, Option<metaq::actors::log_writer::Appended>)>) { let _: () = <metaq::actors::log_writer::Inbox>::take(a0, a1, a2); }
fn _324() where metaq::actors::log_writer::Inbox: Default + Send + Sync {}
fn _325(a0: metaq::store::SyncDone) { let _: metaq::actors::log_writer::LogMessage = metaq::actors::log_writer::LogMessage::Synced { done: a0 }; }
fn _326(a0: metaq::env::Millis) { let _: metaq::actors::log_writer::LogMessage = metaq::actors::log_writer::LogMessage::Deadline { 0: a0 }; }
fn _327(a0: metaq::actors::log_writer::Replicate) { let _: metaq::actors::log_writer::LogMessage = metaq::actors::log_writer::LogMessage::Replicate { 0: a0 }; }
fn _328(a0: metaq::actors::log_writer::Change, a1: tokio::sync::oneshot::Sender<std::result::Result<(), metaq::store::StoreError>>) { let _: metaq::actors::log_writer::LogMessage = metaq::actors::log_writer::LogMessage::Operate { change: a0, reply: a1 }; }
fn _329(a0: metaq::proto::body::ExpiredQueues) { let _: metaq::actors::log_writer::LogMessage = metaq::actors::log_writer::LogMessage::NumberOn { 0: a0 }; }
fn _330(a0: bool) { let _: metaq::actors::log_writer::LogMessage = metaq::actors::log_writer::LogMessage::SetFollowing { following: a0 }; }
fn _331(a0: Box<metaq::store::Deduplication>) { let _: metaq::actors::log_writer::LogMessage = metaq::actors::log_writer::LogMessage::SetDeduplication { table: a0 }; }
fn _332(a0: metaq::store::JobDone) { let _: metaq::actors::log_writer::LogMessage = metaq::actors::log_writer::LogMessage::JobDone { done: a0 }; }
fn _333(a0: ractor::RpcReplyPort<std::result::Result<(), metaq::store::StoreError>>) { let _: metaq::actors::log_writer::LogMessage = metaq::actors::log_writer::LogMessage::Close { reply: a0 }; }
fn _334(v: metaq::actors::log_writer::LogMessage) { use metaq::actors::log_writer::LogMessage as E; match v { E::Write { .. } | E::Commit { .. } | E::Synced { .. } | E::Replicated { .. } | E::Deadline { .. } | E::Replicate { .. } | E::Operate { .. } | E::NumberOn { .. } | E::SetFollowing { .. } | E::SetDeduplication { .. } | E::TopicDeleted { .. } | E::Maintain { .. } | E::JobDone { .. } | E::Close { .. } => () } }
fn _335() where metaq::actors::log_writer::LogMessage: Send + Sync {}
async fn _336<M: ractor::message::Message>(a0: &metaq::env::Env, a1: metaq::store::LogWriter, a2: metaq::actors::log_writer::LogWriterOptions, a3: metaq::actors::log_writer::DispatchSignal, a4: (metaq::actors::ha::Quorum, metaq::actors::ha::LogSignal), a5: &ractor::ActorRef<M>) { let _: anyhow::Result<metaq::actors::log_writer::LogWriterHandle> = <metaq::actors::log_writer::LogWriterHandle>::start::<M>(a0, a1, a2, a3, a4, a5).await; }
fn _337(a0: &metaq::actors::log_writer::LogWriterHandle, a1: metaq::store::AppendBatch, a2: bool) { let _: tokio::sync::oneshot::Receiver<metaq::actors::log_writer::Appended> = <metaq::actors::log_writer::LogWriterHandle>::append(a0, a1, a2); }
fn _338(a0: &metaq::actors::log_writer::LogWriterHandle, a1: &std::sync::Arc<metaq::actors::log_writer::Inbox>, a2: metaq::actors::log_writer::Ticket, a3: metaq::store::AppendBatch, a4: Vec<metaq::store::AppendResult>, a5: bool) { let _: () = <metaq::actors::log_writer::LogWriterHandle>::append_for(a0, a1, a2, a3, a4, a5); }
async fn _339(a0: &metaq::actors::log_writer::LogWriterHandle, a1: metaq::proto::PhysicalOffset, a2: metaq::ha::part_buffer::PartBuffer, a3: Option<metaq::proto::PhysicalOffset>) { let _: Option<metaq::actors::log_writer::Replicated> = <metaq::actors::log_writer::LogWriterHandle>::replicate(a0, a1, a2, a3).await; }
async fn _340(a0: &metaq::actors::log_writer::LogWriterHandle, a1: metaq::actors::log_writer::Change) { let _: Option<std::result::Result<(), metaq::store::StoreError>> = <metaq::actors::log_writer::LogWriterHandle>::operate(a0, a1).await; }
fn _341(a0: &metaq::actors::log_writer::LogWriterHandle, a1: bool) { let _: () = <metaq::actors::log_writer::LogWriterHandle>::set_following(a0, a1); }
fn _342(a0: &metaq::actors::log_writer::LogWriterHandle, a1: metaq::proto::body::ExpiredQueues) { let _: () = <metaq::actors::log_writer::LogWriterHandle>::number_on(a0, a1); }
fn _343(a0: &metaq::actors::log_writer::LogWriterHandle) { let _: () = <metaq::actors::log_writer::LogWriterHandle>::topic_deleted(a0); }
fn _344(a0: &metaq::actors::log_writer::LogWriterHandle, a1: metaq::store::Deduplication) { let _: () = <metaq::actors::log_writer::LogWriterHandle>::set_deduplication(a0, a1); }
async fn _345(a0: &metaq::actors::log_writer::LogWriterHandle) { let _: () = <metaq::actors::log_writer::LogWriterHandle>::stop_following(a0).await; }
async fn _346(a0: &metaq::actors::log_writer::LogWriterHandle, a1: std::time::Duration) { let _: anyhow::Result<()> = <metaq::actors::log_writer::LogWriterHandle>::close(a0, a1).await; }
fn _347() where metaq::actors::log_writer::LogWriterHandle: Clone + Send + Sync {}
fn _348(a0: metaq::store::FlushMode, a1: std::time::Duration, a2: std::time::Duration, a3: std::time::Duration) { let _: metaq::actors::log_writer::LogWriterOptions = metaq::actors::log_writer::LogWriterOptions { flush: a0, sync_timeout: a1, slave_timeout: a2, flush_interval: a3 }; }
fn _349() where metaq::actors::log_writer::LogWriterOptions: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _350(a0: metaq::proto::PhysicalOffset, a1: metaq::ha::part_buffer::PartBuffer, a2: Option<metaq::proto::PhysicalOffset>, a3: tokio::sync::oneshot::Sender<metaq::actors::log_writer::Replicated>) { let _: metaq::actors::log_writer::Replicate = metaq::actors::log_writer::Replicate { at: a0, bytes: a1, confirmed: a2, reply: a3 }; }
fn _351() where metaq::actors::log_writer::Replicate: Send + Sync {}
fn _352(a0: metaq::ha::part_buffer::PartBuffer, a1: std::result::Result<(), metaq::store::ReplicateError>) { let _: metaq::actors::log_writer::Replicated = metaq::actors::log_writer::Replicated { rest: a0, result: a1 }; }
fn _353() where metaq::actors::log_writer::Replicated: Send + Sync {}
async fn _354(a0: &metaq::env::Env, a1: metaq::config::nameserver::NameServerSettings, a2: std::net::SocketAddr, a3: &std::path::Path) { let _: anyhow::Result<metaq::actors::nameserver::NameServerHandle> = <metaq::actors::nameserver::NameServerHandle>::start(a0, a1, a2, a3).await; }
async fn _355(a0: &metaq::env::Env, a1: metaq::config::nameserver::NameServerSettings, a2: &metaq::config::security::SecurityConfig, a3: std::net::SocketAddr, a4: &std::path::Path) { let _: anyhow::Result<metaq::actors::nameserver::NameServerHandle> = <metaq::actors::nameserver::NameServerHandle>::start_with(a0, a1, a2, a3, a4).await; }
async fn _356(a0: &metaq::env::Env, a1: metaq::config::nameserver::NameServerSettings, a2: &metaq::config::security::SecurityConfig, a3: &metaq::config::controller::ControllerConfig, a4: std::net::SocketAddr, a5: &std::path::Path) { let _: anyhow::Result<metaq::actors::nameserver::NameServerHandle> = <metaq::actors::nameserver::NameServerHandle>::start_with_controller(a0, a1, a2, a3, a4, a5).await; }
async fn _357(a0: &metaq::env::Env, a1: metaq::config::nameserver::NameServerSettings, a2: &metaq::config::security::SecurityConfig, a3: &metaq::config::controller::ControllerConfig, a4: std::net::SocketAddr, a5: &std::path::Path, a6: metaq::actors::controller::Observer) { let _: anyhow::Result<metaq::actors::nameserver::NameServerHandle> = <metaq::actors::nameserver::NameServerHandle>::start_observed(a0, a1, a2, a3, a4, a5, a6).await; }
fn _358(a0: &metaq::actors::nameserver::NameServerHandle) { let _: std::net::SocketAddr = <metaq::actors::nameserver::NameServerHandle>::address(a0); }
fn _359(a0: &metaq::actors::nameserver::NameServerHandle) { let _: Option<metaq::actors::controller::ControllerHandle> = <metaq::actors::nameserver::NameServerHandle>::controller(a0); }
async fn _360(a0: metaq::actors::nameserver::NameServerHandle) { let _: () = <metaq::actors::nameserver::NameServerHandle>::stop(a0).await; }
fn _361() where metaq::actors::nameserver::NameServerHandle: Send + Sync {}
fn _362(a0: metaq::actors::net::ConnectionHandle) { let _: metaq::actors::nameserver::NameServerMessage = metaq::actors::nameserver::NameServerMessage::Connected { handle: a0 }; }
fn _363(a0: metaq::actors::nameserver::Request) { let _: metaq::actors::nameserver::NameServerMessage = metaq::actors::nameserver::NameServerMessage::Request { 0: a0 }; }
fn _364(a0: Box<metaq::actors::nameserver::Saved>) { let _: metaq::actors::nameserver::NameServerMessage = metaq::actors::nameserver::NameServerMessage::Saved { 0: a0 }; }
fn _365(a0: metaq::env::ConnectionId) { let _: metaq::actors::nameserver::NameServerMessage = metaq::actors::nameserver::NameServerMessage::Closed { connection: a0 }; }
fn _366(v: metaq::actors::nameserver::NameServerMessage) { use metaq::actors::nameserver::NameServerMessage as E; match v { E::Connected { .. } | E::Request { .. } | E::Saved { .. } | E::Closed { .. } | E::Scan { .. } => () } }
fn _367() where metaq::actors::nameserver::NameServerMessage: Send + Sync {}
fn _368() where metaq::actors::nameserver::Request: Send + Sync {}
fn _369() where metaq::actors::nameserver::Saved: Send + Sync {}
fn _370(v: metaq::actors::net::CallError) { use metaq::actors::net::CallError as E; match v { E::Closed { .. } | E::Busy { .. } | E::TimedOut { .. } => () } }
fn _371() where metaq::actors::net::CallError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _372(a0: &metaq::actors::net::ConnectionHandle) { let _: metaq::env::ConnectionId = <metaq::actors::net::ConnectionHandle>::id(a0); }
fn _373(a0: &metaq::actors::net::ConnectionHandle) { let _: bool = <metaq::actors::net::ConnectionHandle>::is_closed(a0); }
fn _374(a0: &metaq::actors::net::ConnectionHandle, a1: impl Into<metaq::actors::net::Request>) { let _: std::result::Result<(), metaq::actors::net::CallError> = <metaq::actors::net::ConnectionHandle>::send_one_way(a0, a1); }
async fn _375(a0: &metaq::actors::net::ConnectionHandle, a1: &dyn metaq::env::Clock, a2: metaq::proto::remoting::Command, a3: std::time::Duration) { let _: std::result::Result<metaq::proto::remoting::Command, metaq::actors::net::CallError> = <metaq::actors::net::ConnectionHandle>::call(a0, a1, a2, a3).await; }
async fn _376(a0: &metaq::actors::net::ConnectionHandle, a1: metaq::actors::net::Request, a2: std::time::Duration) { let _: std::result::Result<metaq::proto::remoting::Command, metaq::actors::net::CallError> = <metaq::actors::net::ConnectionHandle>::call_until(a0, a1, a2).await; }
fn _377(a0: &metaq::actors::net::ConnectionHandle) { let _: () = <metaq::actors::net::ConnectionHandle>::close(a0); }
fn _378() where metaq::actors::net::ConnectionHandle: Clone + Send + Sync + std::fmt::Debug {}
async fn _379<S: metaq::actors::net::Service>(a0: &metaq::env::Env, a1: std::net::SocketAddr, a2: std::sync::Arc<S>, a3: metaq::actors::net::ListenerOptions) { let _: anyhow::Result<metaq::actors::net::ListenerHandle> = <metaq::actors::net::ListenerHandle>::start::<S>(a0, a1, a2, a3).await; }
async fn _380<S: metaq::actors::net::Service>(a0: &metaq::env::Env, a1: Box<dyn metaq::env::Listener>, a2: std::sync::Arc<S>, a3: metaq::actors::net::ListenerOptions) { let _: anyhow::Result<metaq::actors::net::ListenerHandle> = <metaq::actors::net::ListenerHandle>::serve::<S>(a0, a1, a2, a3).await; }
fn _381(a0: &metaq::actors::net::ListenerHandle) { let _: std::net::SocketAddr = <metaq::actors::net::ListenerHandle>::address(a0); }
async fn _382(a0: &metaq::actors::net::ListenerHandle, a1: std::time::Duration) { let _: () = <metaq::actors::net::ListenerHandle>::drain(a0, a1).await; }
fn _383() where metaq::actors::net::ListenerHandle: Clone + Send + Sync {}
fn _384(a0: Box<dyn metaq::env::Stream>, a1: std::net::SocketAddr) { let _: metaq::actors::net::ListenerMessage = metaq::actors::net::ListenerMessage::Accepted { stream: a0, peer: a1 }; }
fn _385(a0: metaq::env::ConnectionId, a1: std::net::SocketAddr, a2: Option<metaq::actors::net::Malformed>) { let _: metaq::actors::net::ListenerMessage = metaq::actors::net::ListenerMessage::Ended { id: a0, peer: a1, malformed: a2 }; }
fn _386(a0: ractor::RpcReplyPort<()>) { let _: metaq::actors::net::ListenerMessage = metaq::actors::net::ListenerMessage::Drain { reply: a0 }; }
fn _387(v: metaq::actors::net::ListenerMessage) { use metaq::actors::net::ListenerMessage as E; match v { E::Accepted { .. } | E::Ended { .. } | E::Sweep { .. } | E::Drain { .. } => () } }
fn _388() where metaq::actors::net::ListenerMessage: Send {}
fn _389(a0: usize, a1: std::time::Duration, a2: usize) { let _: metaq::actors::net::ListenerOptions = metaq::actors::net::ListenerOptions { connections_max: a0, idle_max: a1, large_frame_bytes_max: a2 }; }
fn _390() where metaq::actors::net::ListenerOptions: Clone + Copy + Default + Send + Sync + std::fmt::Debug {}
fn _391(a0: &'static str, a1: String) { let _: metaq::actors::net::Malformed = metaq::actors::net::Malformed { kind: a0, what: a1 }; }
fn _392() where metaq::actors::net::Malformed: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _393() { let _: metaq::actors::net::NoRequests = metaq::actors::net::NoRequests {  }; }
fn _394() where metaq::actors::net::NoRequests: Send + Sync {}
fn _395(v: &metaq::actors::net::Output) { if let metaq::actors::net::Output { bytes: a0, outstanding: a1, .. } = v { let _: &Vec<u8> = a0; let _: &usize = a1; } }
fn _396(a0: &mut metaq::actors::net::Output, a1: futures::future::BoxFuture<'static, Option<metaq::actors::net::Answer>>) { let _: () = <metaq::actors::net::Output>::later(a0, a1); }
fn _397(a0: &mut metaq::actors::net::Output, a1: futures::future::BoxFuture<'static, Option<metaq::actors::net::Answer>>) { let _: () = <metaq::actors::net::Output>::hold(a0, a1); }
fn _398(a0: &metaq::actors::net::Output) { let _: usize = <metaq::actors::net::Output>::waiting(a0); }
fn _399() where metaq::actors::net::Output: Default + Send {}
fn _400(a0: metaq::actors::net::ConnectionHandle) { let _: metaq::actors::net::OwnedConnection = metaq::actors::net::OwnedConnection { 0: a0 }; }
fn _401() where metaq::actors::net::OwnedConnection: Send + Sync {}
fn _402(a0: metaq::proto::remoting::Command, a1: std::sync::Arc<Vec<u8>>) { let _: metaq::actors::net::Request = <metaq::actors::net::Request>::with_shared_body(a0, a1); }
fn _403() where metaq::actors::net::Request: Send + Sync {}
impl metaq::actors::net::Service for Theirs { type Connection = (); fn connected(self: &Self, _: metaq::actors::net::ConnectionHandle, _: std::net::SocketAddr) -> Self::Connection { loop {} } fn request(self: &Self, _: &mut Self::Connection, _: &metaq::proto::remoting::Head<'_>, _: &metaq::proto::remoting::RawFrame<'_>, _: &mut metaq::actors::net::Output) -> std::result::Result<(), String> { loop {} } fn submit(self: &Self, _: &mut Self::Connection, _: &mut metaq::actors::net::Output) -> () { loop {} } fn disconnected(self: &Self, _: Self::Connection) -> () { loop {} } }
fn _405(a0: &Theirs, a1: i32) { let _: bool = <Theirs as metaq::actors::net::Service>::has_short_response(a0, a1); }
fn _406(a0: &Theirs, a1: &mut <Theirs as metaq::actors::net::Service>::Connection, a2: &dyn metaq::env::Stream) { let _: () = <Theirs as metaq::actors::net::Service>::inspect_stream(a0, a1, a2); }
fn _407(a0: &Theirs, a1: &<Theirs as metaq::actors::net::Service>::Connection) { let _: bool = <Theirs as metaq::actors::net::Service>::takes_requests(a0, a1); }
fn _408(a0: &Theirs, a1: &mut <Theirs as metaq::actors::net::Service>::Connection, a2: &mut std::task::Context<'_>, a3: &mut metaq::actors::net::Output) { let _: bool = <Theirs as metaq::actors::net::Service>::answer(a0, a1, a2, a3); }
async fn _409<S: metaq::actors::net::Service>(a0: &metaq::env::Env, a1: &str, a2: std::sync::Arc<S>, a3: std::time::Duration) { let _: std::io::Result<metaq::actors::net::ConnectionHandle> = metaq::actors::net::connect::<S>(a0, a1, a2, a3).await; }
fn _410(a0: std::sync::Arc<dyn metaq::env::Disk>, a1: std::path::PathBuf) { let _: metaq::actors::settings_file::SettingsFile = <metaq::actors::settings_file::SettingsFile>::new(a0, a1); }
fn _411(a0: &dyn metaq::env::Disk, a1: &std::path::Path) { let _: std::io::Result<String> = <metaq::actors::settings_file::SettingsFile>::read(a0, a1); }
fn _412(a0: &dyn metaq::env::Disk, a1: &std::path::Path) { let _: std::io::Result<String> = <metaq::actors::settings_file::SettingsFile>::read_if_there(a0, a1); }
async fn _413(a0: &metaq::actors::settings_file::SettingsFile, a1: &[(String, String)]) { let _: std::result::Result<(), String> = <metaq::actors::settings_file::SettingsFile>::save(a0, a1).await; }
fn _414() where metaq::actors::settings_file::SettingsFile: Send + Sync {}
fn _415(a0: bool, a1: bool) { let _: metaq::audit::checkers::Promises = metaq::audit::checkers::Promises { may_lose: a0, all_heard: a1 }; }
fn _416() where metaq::audit::checkers::Promises: Clone + Copy + Default + Send + Sync + std::fmt::Debug {}
fn _417(a0: &'static str, a1: String) { let _: metaq::audit::checkers::Violation = metaq::audit::checkers::Violation { checker: a0, finding: a1 }; }
fn _418(a0: &'static str, a1: impl Into<String>) { let _: metaq::audit::checkers::Violation = <metaq::audit::checkers::Violation>::new(a0, a1); }
fn _419() where metaq::audit::checkers::Violation: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _420(a0: &[metaq::audit::history::Event]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::acknowledged_kept(a0); }
fn _421(a0: &[metaq::audit::history::Event], a1: &[&str]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::all_delivered(a0, a1); }
fn _422(a0: &[metaq::audit::history::Event], a1: &str) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::commits_consumed(a0, a1); }
fn _423(a0: &[metaq::audit::history::Event], a1: u32) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::dead_letters(a0, a1); }
fn _424(a0: &[metaq::audit::history::Timed]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::delayed_kept(a0); }
fn _425(a0: &[metaq::audit::history::Timed]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::delayed_on_time(a0); }
fn _426(a0: &[metaq::audit::history::Timed], a1: &[&str], a2: std::time::Duration) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::delayed_soon(a0, a1, a2); }
fn _427(a0: &[metaq::audit::history::Timed], a1: &[&str], a2: std::time::Duration) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::delivered_soon(a0, a1, a2); }
fn _428(a0: &[metaq::audit::history::Event], a1: &str) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::everything_consumed(a0, a1); }
fn _429(a0: &[metaq::audit::history::Event], a1: &[metaq::audit::checkers::Wants<'_>]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::filtered(a0, a1); }
fn _430(a0: &[metaq::audit::history::Event]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::follow(a0); }
fn _431(a0: &[metaq::audit::history::Event]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::handed_back_again(a0); }
fn _432(a0: &[metaq::audit::history::Event], a1: impl std::ops::Fn(metaq::audit::history::Message) -> Option<u64>) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::keys_in_order(a0, a1); }
fn _433(a0: &[metaq::audit::history::Event]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::linearizable(a0); }
fn _434(a0: &[metaq::audit::history::Timed], a1: std::time::Duration) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::locks_come_free(a0, a1); }
fn _435(a0: &[metaq::audit::history::Timed], a1: std::time::Duration) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::members_true(a0, a1); }
fn _436(a0: &[metaq::audit::history::Event]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::messages_intact(a0); }
fn _437(a0: &[metaq::audit::history::Event]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::nothing_read_early(a0); }
fn _438(a0: &[metaq::audit::history::Event]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::nothing_skipped(a0); }
fn _439(a0: &[metaq::audit::history::Timed], a1: std::time::Duration) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::offsets_committed(a0, a1); }
fn _440(a0: &[metaq::audit::history::Event]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::offsets_dense(a0); }
fn _441(a0: &[metaq::audit::history::Timed]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::one_lock_holder(a0); }
fn _442(a0: &[metaq::audit::history::Timed]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::ranges_grow(a0); }
fn _443(a0: &[metaq::audit::history::Timed], a1: std::time::Duration) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::routes_sound(a0, a1); }
fn _444(a0: &[metaq::audit::history::Timed], a1: std::time::Duration) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::routes_true(a0, a1); }
fn _445(a0: &[metaq::audit::history::Timed], a1: std::time::Duration) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::sends_end(a0, a1); }
fn _446(a0: &[metaq::audit::history::Event]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::stored_in_order(a0); }
fn _447(a0: &[metaq::audit::history::Event]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::stored_once(a0); }
fn _448(a0: &[metaq::audit::history::Timed], a1: std::time::Duration) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::synced_kept(a0, a1); }
fn _449(a0: &[metaq::audit::history::Timed], a1: std::time::Duration) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::timed_kept(a0, a1); }
fn _450(a0: &[metaq::audit::history::Timed], a1: Option<std::time::Duration>) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::timed_on_time(a0, a1); }
fn _451(a0: &[metaq::audit::history::Event]) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::topics_kept(a0); }
fn _452(a0: &[metaq::audit::history::Event], a1: metaq::audit::checkers::Promises) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::transactions_as_decided(a0, a1); }
fn _453(a0: &[metaq::audit::history::Timed], a1: std::time::Duration) { let _: std::result::Result<(), metaq::audit::checkers::Violation> = metaq::audit::checkers::works_again(a0, a1); }
fn _454(a0: u32, a1: String, a2: i64, a3: Vec<metaq::audit::file::Entry>) { let _: metaq::audit::file::Block = metaq::audit::file::Block { recorder: a0, name: a1, zero_us: a2, entries: a3 }; }
fn _455() where metaq::audit::file::Block: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _456(a0: std::sync::Arc<str>, a1: bool, a2: bool, a3: bool, a4: bool) { let _: metaq::audit::file::Consumer = metaq::audit::file::Consumer { group: a0, in_order: a1, filtered: a2, moved: a3, from_first: a4 }; }
fn _457() where metaq::audit::file::Consumer: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _458() { let _: &str = metaq::audit::file::EXTENSION; }
fn _459(a0: u64, a1: metaq::audit::history::Event) { let _: metaq::audit::file::Entry = metaq::audit::file::Entry::Event { 0: a0, 1: a1 }; }
fn _460(a0: metaq::audit::file::Producer) { let _: metaq::audit::file::Entry = metaq::audit::file::Entry::Producer { 0: a0 }; }
fn _461(a0: metaq::audit::file::Consumer) { let _: metaq::audit::file::Entry = metaq::audit::file::Entry::Consumer { 0: a0 }; }
fn _462(a0: u64, a1: std::sync::Arc<str>) { let _: metaq::audit::file::Entry = metaq::audit::file::Entry::Read { 0: a0, 1: a1 }; }
fn _463(a0: u64) { let _: metaq::audit::file::Entry = metaq::audit::file::Entry::Lost { 0: a0 }; }
fn _464(v: metaq::audit::file::Entry) { use metaq::audit::file::Entry as E; match v { E::Event { .. } | E::Producer { .. } | E::Consumer { .. } | E::Read { .. } | E::Lost { .. } | E::End { .. } => () } }
fn _465() where metaq::audit::file::Entry: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _466() { let _: u64 = metaq::audit::file::FILE_LEN_MAX; }
fn _467(a0: u32, a1: u64) { let _: metaq::audit::file::Producer = metaq::audit::file::Producer { retries: a0, timeout_us: a1 }; }
fn _468() where metaq::audit::file::Producer: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _469(a0: metaq::store::snapshot::SnapshotError) { let _: metaq::audit::file::ReadError = metaq::audit::file::ReadError::First { 0: a0 }; }
fn _470(v: metaq::audit::file::ReadError) { use metaq::audit::file::ReadError as E; match v { E::First { .. } | E::Mixed { .. } => () } }
fn _471() where metaq::audit::file::ReadError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _472(a0: u32, a1: String, a2: i64, a3: Vec<metaq::audit::file::Entry>, a4: usize) { let _: metaq::audit::file::Recorded = metaq::audit::file::Recorded { recorder: a0, name: a1, zero_us: a2, entries: a3, cut_bytes: a4 }; }
fn _473() where metaq::audit::file::Recorded: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _474(a0: &mut metaq::audit::file::Zero, a1: i64, a2: u64) { let _: () = <metaq::audit::file::Zero>::look(a0, a1, a2); }
fn _475(a0: &metaq::audit::file::Zero) { let _: i64 = <metaq::audit::file::Zero>::at_us(a0); }
fn _476() where metaq::audit::file::Zero: Clone + Copy + Default + Send + Sync + std::fmt::Debug {}
fn _477(a0: &[u8]) { let _: std::result::Result<metaq::audit::file::Recorded, metaq::audit::file::ReadError> = metaq::audit::file::decode(a0); }
fn _478(a0: &metaq::audit::file::Block) { let _: std::result::Result<Vec<u8>, metaq::store::snapshot::SnapshotError> = metaq::audit::file::encode(a0); }
fn _479(a0: metaq::audit::history::Message) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Sending { 0: a0 }; }
fn _480(a0: metaq::audit::history::Message, a1: metaq::audit::history::Place) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Acknowledged { 0: a0, 1: a1 }; }
fn _481(a0: metaq::audit::history::Message, a1: std::time::Duration) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Scheduled { 0: a0, 1: a1 }; }
fn _482(a0: metaq::audit::history::Message, a1: std::time::Duration) { let _: metaq::audit::history::Event = metaq::audit::history::Event::TimedFor { 0: a0, 1: a1 }; }
fn _483(a0: metaq::audit::history::Message) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Recalling { 0: a0 }; }
fn _484(a0: metaq::audit::history::Message) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Recalled { 0: a0 }; }
fn _485(a0: metaq::audit::history::Message) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Refused { 0: a0 }; }
fn _486(a0: metaq::audit::history::Message) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Unknown { 0: a0 }; }
fn _487(a0: std::sync::Arc<str>, a1: metaq::audit::history::Message, a2: metaq::audit::history::Place) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Consumed { 0: a0, 1: a1, 2: a2 }; }
fn _488(a0: std::sync::Arc<str>, a1: metaq::audit::history::Message) { let _: metaq::audit::history::Event = metaq::audit::history::Event::HandedBack { 0: a0, 1: a1 }; }
fn _489(a0: metaq::audit::history::Message, a1: metaq::audit::history::Place) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Found { 0: a0, 1: a1 }; }
fn _490(a0: std::sync::Arc<str>, a1: metaq::audit::history::Place) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Began { 0: a0, 1: a1 }; }
fn _491(a0: std::sync::Arc<str>, a1: metaq::audit::history::Queue, a2: String) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Damaged { 0: a0, 1: a1, 2: a2 }; }
fn _492(a0: std::sync::Arc<str>, a1: metaq::audit::history::Message, a2: u32) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Tried { 0: a0, 1: a1, 2: a2 }; }
fn _493(a0: std::sync::Arc<str>, a1: metaq::audit::history::Message) { let _: metaq::audit::history::Event = metaq::audit::history::Event::HandingBack { 0: a0, 1: a1 }; }
fn _494(a0: std::sync::Arc<str>, a1: metaq::audit::history::Message) { let _: metaq::audit::history::Event = metaq::audit::history::Event::GivenUp { 0: a0, 1: a1 }; }
fn _495(a0: std::sync::Arc<str>, a1: metaq::audit::history::Message) { let _: metaq::audit::history::Event = metaq::audit::history::Event::DeadLetter { 0: a0, 1: a1 }; }
fn _496(a0: std::sync::Arc<str>, a1: metaq::audit::history::Place) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Committing { 0: a0, 1: a1 }; }
fn _497(a0: std::sync::Arc<str>, a1: metaq::audit::history::Place) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Committed { 0: a0, 1: a1 }; }
fn _498(a0: std::sync::Arc<str>, a1: metaq::audit::history::Queue, a2: Option<u64>) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Offset { 0: a0, 1: a1, 2: a2 }; }
fn _499(a0: std::sync::Arc<str>, a1: std::sync::Arc<str>, a2: metaq::audit::history::Queue, a3: std::time::Duration) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Locked { 0: a0, 1: a1, 2: a2, 3: a3 }; }
fn _500(a0: std::sync::Arc<str>, a1: std::sync::Arc<str>, a2: metaq::audit::history::Queue) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Unlocking { 0: a0, 1: a1, 2: a2 }; }
fn _501(a0: std::sync::Arc<str>, a1: std::sync::Arc<str>) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Joined { 0: a0, 1: a1 }; }
fn _502(a0: std::sync::Arc<str>, a1: std::sync::Arc<str>) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Left { 0: a0, 1: a1 }; }
fn _503(a0: std::sync::Arc<str>, a1: Vec<std::sync::Arc<str>>) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Members { 0: a0, 1: a1 }; }
fn _504(a0: std::sync::Arc<str>) { let _: metaq::audit::history::Event = metaq::audit::history::Event::TopicMade { 0: a0 }; }
fn _505(a0: std::sync::Arc<str>, a1: bool) { let _: metaq::audit::history::Event = metaq::audit::history::Event::TopicSeen { 0: a0, 1: a1 }; }
fn _506(a0: std::sync::Arc<str>, a1: Vec<std::sync::Arc<str>>) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Route { 0: a0, 1: a1 }; }
fn _507(a0: std::sync::Arc<str>) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Up { 0: a0 }; }
fn _508(a0: std::sync::Arc<str>) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Down { 0: a0 }; }
fn _509(a0: metaq::audit::history::Queue, a1: u64, a2: u64, a3: std::time::Duration) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Range { 0: a0, 1: a1, 2: a2, 3: a3 }; }
fn _510(a0: metaq::audit::history::Message) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Prepared { 0: a0 }; }
fn _511(a0: metaq::audit::history::Message, a1: bool) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Deciding { 0: a0, 1: a1 }; }
fn _512(a0: metaq::audit::history::Message, a1: bool) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Decided { 0: a0, 1: a1 }; }
fn _513(a0: metaq::audit::history::Message) { let _: metaq::audit::history::Event = metaq::audit::history::Event::KeptAside { 0: a0 }; }
fn _514(a0: u64, a1: std::sync::Arc<str>, a2: Option<u64>) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Writing { 0: a0, 1: a1, 2: a2 }; }
fn _515(a0: u64, a1: bool) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Wrote { 0: a0, 1: a1 }; }
fn _516(a0: u64, a1: std::sync::Arc<str>) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Reading { 0: a0, 1: a1 }; }
fn _517(a0: u64, a1: Option<u64>) { let _: metaq::audit::history::Event = metaq::audit::history::Event::Read { 0: a0, 1: a1 }; }
fn _518(v: metaq::audit::history::Event) { use metaq::audit::history::Event as E; match v { E::Sending { .. } | E::Acknowledged { .. } | E::Scheduled { .. } | E::TimedFor { .. } | E::Recalling { .. } | E::Recalled { .. } | E::Refused { .. } | E::Unknown { .. } | E::Consumed { .. } | E::HandedBack { .. } | E::Found { .. } | E::Began { .. } | E::Damaged { .. } | E::Tried { .. } | E::HandingBack { .. } | E::GivenUp { .. } | E::DeadLetter { .. } | E::Committing { .. } | E::Committed { .. } | E::Offset { .. } | E::Locked { .. } | E::Unlocking { .. } | E::Joined { .. } | E::Left { .. } | E::Members { .. } | E::TopicMade { .. } | E::TopicSeen { .. } | E::Route { .. } | E::Up { .. } | E::Down { .. } | E::Range { .. } | E::Healed { .. } | E::Prepared { .. } | E::Deciding { .. } | E::Decided { .. } | E::KeptAside { .. } | E::Writing { .. } | E::Wrote { .. } | E::Reading { .. } | E::Read { .. } | E::MayLose { .. } => () } }
fn _519(a0: &metaq::audit::history::Event) { let _: Option<metaq::audit::history::Message> = <metaq::audit::history::Event>::message(a0); }
fn _520(a0: &mut metaq::audit::history::Event) { let _: Option<&mut metaq::audit::history::Message> = <metaq::audit::history::Event>::message_mut(a0); }
fn _521(a0: &metaq::audit::history::Event) { let _: Option<&metaq::audit::history::Place> = <metaq::audit::history::Event>::place(a0); }
fn _522() where metaq::audit::history::Event: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug + std::fmt::Display {}
fn _523(a0: std::sync::Arc<str>, a1: std::sync::Arc<str>, a2: u32) { let _: metaq::audit::history::Queue = metaq::audit::history::Queue { broker: a0, topic: a1, id: a2 }; }
fn _524(a0: &str, a1: &str, a2: u32) { let _: metaq::audit::history::Queue = <metaq::audit::history::Queue>::new(a0, a1, a2); }
fn _525() where metaq::audit::history::Queue: Clone + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug + std::fmt::Display {}
fn _526(a0: &'static str, a1: metaq::audit::judge::Outcome) { let _: metaq::audit::judge::Judged = metaq::audit::judge::Judged { promise: a0, outcome: a1 }; }
fn _527() where metaq::audit::judge::Judged: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _528(a0: metaq::audit::checkers::Violation) { let _: metaq::audit::judge::Outcome = metaq::audit::judge::Outcome::Broken { 0: a0 }; }
fn _529(a0: &'static str) { let _: metaq::audit::judge::Outcome = metaq::audit::judge::Outcome::NotAsked { 0: a0 }; }
fn _530(v: metaq::audit::judge::Outcome) { use metaq::audit::judge::Outcome as E; match v { E::Held { .. } | E::Broken { .. } | E::NotAsked { .. } => () } }
fn _531() where metaq::audit::judge::Outcome: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _532(a0: bool, a1: bool) { let _: metaq::audit::judge::Terms = metaq::audit::judge::Terms { may_lose: a0, unfinished: a1 }; }
fn _533() where metaq::audit::judge::Terms: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _534(a0: &[metaq::audit::judge::Judged]) { let _: bool = metaq::audit::judge::is_broken(a0); }
fn _535(a0: &metaq::audit::merge::Merged, a1: metaq::audit::judge::Terms) { let _: Vec<metaq::audit::judge::Judged> = metaq::audit::judge::judge(a0, a1); }
fn _536() { let _: metaq::audit::history::Message = metaq::audit::mark::FOREIGN; }
fn _537(a0: metaq::audit::history::Message, a1: u32) { let _: metaq::audit::mark::Mark = metaq::audit::mark::Mark { message: a0, checksum: a1 }; }
fn _538(a0: metaq::audit::history::Message, a1: &[u8]) { let _: metaq::audit::mark::Mark = <metaq::audit::mark::Mark>::new(a0, a1); }
fn _539(a0: &metaq::audit::mark::Mark) { let _: String = <metaq::audit::mark::Mark>::encode(a0); }
fn _540(a0: &str) { let _: Option<metaq::audit::mark::Mark> = <metaq::audit::mark::Mark>::decode(a0); }
fn _541(a0: &metaq::audit::mark::Mark, a1: &[u8]) { let _: bool = <metaq::audit::mark::Mark>::fits(a0, a1); }
fn _542() where metaq::audit::mark::Mark: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _543() { let _: &str = metaq::audit::mark::PROPERTY; }
fn _544(a0: u32, a1: u32) { let _: metaq::audit::history::Message = metaq::audit::mark::number(a0, a1); }
fn _545(a0: metaq::audit::history::Message) { let _: (u32, u32) = metaq::audit::mark::parts(a0); }
fn _546() { let _: u64 = metaq::audit::merge::FOREIGN_FROM; }
fn _547(v: &metaq::audit::merge::Merged) { if let metaq::audit::merge::Merged { processes: a0, consumers: a1, read: a2, foreign: a3, untold: a4, .. } = v { let _: &Vec<metaq::audit::merge::Process> = a0; let _: &Vec<metaq::audit::file::Consumer> = a1; let _: &std::collections::BTreeSet<std::sync::Arc<str>> = a2; let _: &usize = a3; let _: &usize = a4; } }
fn _548(a0: &metaq::audit::merge::Merged) { let _: Vec<metaq::audit::history::Timed> = <metaq::audit::merge::Merged>::events(a0); }
fn _549(a0: &metaq::audit::merge::Merged) { let _: _ = <metaq::audit::merge::Merged>::with_processes(a0); }
fn _550(a0: &metaq::audit::merge::Merged) { let _: Vec<Vec<metaq::audit::history::Timed>> = <metaq::audit::merge::Merged>::of_each(a0); }
fn _551(a0: &metaq::audit::merge::Merged, a1: metaq::audit::history::Message) { let _: Option<&metaq::audit::merge::Process> = <metaq::audit::merge::Merged>::sender(a0, a1); }
fn _552() where metaq::audit::merge::Merged: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _553() { let _: u64 = metaq::audit::merge::PROCESS_STEP; }
fn _554(a0: String, a1: usize, a2: bool, a3: Vec<metaq::audit::file::Producer>) { let _: metaq::audit::merge::Process = metaq::audit::merge::Process { name: a0, events: a1, complete: a2, producers: a3 }; }
fn _555() where metaq::audit::merge::Process: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _556(a0: metaq::audit::history::Message) { let _: bool = metaq::audit::merge::is_foreign(a0); }
fn _557(a0: &[metaq::audit::file::Recorded]) { let _: metaq::audit::merge::Merged = metaq::audit::merge::merge(a0); }
fn _558(a0: u64) { let _: metaq::audit::model::Answer = metaq::audit::model::Answer::Stored { 0: a0 }; }
fn _559(a0: Vec<(u64, u64)>, a1: u64) { let _: metaq::audit::model::Answer = metaq::audit::model::Answer::Messages { 0: a0, 1: a1 }; }
fn _560(a0: u64) { let _: metaq::audit::model::Answer = metaq::audit::model::Answer::Moved { 0: a0 }; }
fn _561(a0: u64) { let _: metaq::audit::model::Answer = metaq::audit::model::Answer::NoMatch { 0: a0 }; }
fn _562(a0: u64, a1: u64) { let _: metaq::audit::model::Answer = metaq::audit::model::Answer::Range { 0: a0, 1: a1 }; }
fn _563(a0: Option<u64>) { let _: metaq::audit::model::Answer = metaq::audit::model::Answer::Offset { 0: a0 }; }
fn _564(a0: std::collections::BTreeSet<metaq::audit::model::Queue>) { let _: metaq::audit::model::Answer = metaq::audit::model::Answer::Held { 0: a0 }; }
fn _565(a0: std::collections::BTreeSet<String>) { let _: metaq::audit::model::Answer = metaq::audit::model::Answer::Names { 0: a0 }; }
fn _566(v: metaq::audit::model::Answer) { use metaq::audit::model::Answer as E; match v { E::Stored { .. } | E::Messages { .. } | E::NotFound { .. } | E::Moved { .. } | E::NoMatch { .. } | E::Range { .. } | E::Offset { .. } | E::Held { .. } | E::Names { .. } | E::Done { .. } | E::NoTopic { .. } | E::Refused { .. } => () } }
fn _567() where metaq::audit::model::Answer: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _568(a0: &mut metaq::audit::model::Model, a1: &metaq::audit::model::Request, a2: std::time::Duration) { let _: metaq::audit::model::Answer = <metaq::audit::model::Model>::answer(a0, a1, a2); }
fn _569(a0: &mut metaq::audit::model::Model, a1: &str) { let _: () = <metaq::audit::model::Model>::disconnected(a0, a1); }
fn _570(a0: &mut metaq::audit::model::Model) { let _: () = <metaq::audit::model::Model>::restarted(a0); }
fn _571(a0: &mut metaq::audit::model::Model, a1: &str, a2: &metaq::audit::model::Queue, a3: Option<u64>) { let _: () = <metaq::audit::model::Model>::adopt_offset(a0, a1, a2, a3); }
fn _572(a0: &metaq::audit::model::Model, a1: &str, a2: &str) { let _: bool = <metaq::audit::model::Model>::is_member(a0, a1, a2); }
fn _573(a0: &metaq::audit::model::Model, a1: &str, a2: &metaq::audit::model::Queue) { let _: Option<u64> = <metaq::audit::model::Model>::offset(a0, a1, a2); }
fn _574(a0: &metaq::audit::model::Model, a1: &metaq::audit::model::Queue) { let _: u64 = <metaq::audit::model::Model>::end(a0, a1); }
fn _575(a0: &mut metaq::audit::model::Model, a1: &metaq::audit::model::Queue, a2: u64) { let _: () = <metaq::audit::model::Model>::others_sent(a0, a1, a2); }
fn _576(a0: &metaq::audit::model::Model, a1: &metaq::audit::model::Queue, a2: u64) { let _: Option<u64> = <metaq::audit::model::Model>::message_at(a0, a1, a2); }
fn _577() where metaq::audit::model::Model: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _578(a0: metaq::audit::model::Queue, a1: u64, a2: Option<String>) { let _: metaq::audit::model::Request = metaq::audit::model::Request::Send { 0: a0, 1: a1, 2: a2 }; }
fn _579(a0: metaq::audit::model::Queue, a1: u64, a2: std::collections::BTreeSet<String>) { let _: metaq::audit::model::Request = metaq::audit::model::Request::Pull { 0: a0, 1: a1, 2: a2 }; }
fn _580(a0: metaq::audit::model::Queue) { let _: metaq::audit::model::Request = metaq::audit::model::Request::Range { 0: a0 }; }
fn _581(a0: String, a1: String, a2: metaq::audit::model::Queue, a3: u64) { let _: metaq::audit::model::Request = metaq::audit::model::Request::Commit { 0: a0, 1: a1, 2: a2, 3: a3 }; }
fn _582(a0: String, a1: metaq::audit::model::Queue, a2: bool) { let _: metaq::audit::model::Request = metaq::audit::model::Request::Offset { 0: a0, 1: a1, 2: a2 }; }
fn _583(a0: String, a1: String, a2: std::collections::BTreeSet<metaq::audit::model::Queue>) { let _: metaq::audit::model::Request = metaq::audit::model::Request::Lock { 0: a0, 1: a1, 2: a2 }; }
fn _584(a0: String, a1: String, a2: std::collections::BTreeSet<metaq::audit::model::Queue>) { let _: metaq::audit::model::Request = metaq::audit::model::Request::Unlock { 0: a0, 1: a1, 2: a2 }; }
fn _585(a0: String, a1: String) { let _: metaq::audit::model::Request = metaq::audit::model::Request::Join { 0: a0, 1: a1 }; }
fn _586(a0: String, a1: String) { let _: metaq::audit::model::Request = metaq::audit::model::Request::Leave { 0: a0, 1: a1 }; }
fn _587(a0: String) { let _: metaq::audit::model::Request = metaq::audit::model::Request::Members { 0: a0 }; }
fn _588(a0: String) { let _: metaq::audit::model::Request = metaq::audit::model::Request::MakeTopic { 0: a0 }; }
fn _589(a0: String) { let _: metaq::audit::model::Request = metaq::audit::model::Request::DeleteTopic { 0: a0 }; }
fn _590(v: metaq::audit::model::Request) { use metaq::audit::model::Request as E; match v { E::Send { .. } | E::Pull { .. } | E::Range { .. } | E::Commit { .. } | E::Offset { .. } | E::Lock { .. } | E::Unlock { .. } | E::Join { .. } | E::Leave { .. } | E::Members { .. } | E::MakeTopic { .. } | E::DeleteTopic { .. } => () } }
fn _591() where metaq::audit::model::Request: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _592(a0: &metaq::audit::model::Answer, a1: &metaq::audit::model::Answer) { let _: bool = metaq::audit::model::allows(a0, a1); }
fn _593(a0: &metaq::audit::merge::Merged, a1: &metaq::audit::checkers::Violation) { let _: Vec<String> = metaq::audit::report::matters(a0, a1); }
fn _594(a0: usize) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::LiteTopicsFull { limit: a0 }; }
fn _595(a0: usize, a1: &'static str) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::LiteSubscriptionsFull { limit: a0, setting: a1 }; }
fn _596(a0: String, a1: &'static str) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::LiteGroup { group: a0, why: a1 }; }
fn _597(a0: String, a1: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::LiteParent { topic: a0, why: a1 }; }
fn _598(a0: &'static str) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::LiteRequest { what: a0 }; }
fn _599(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::LiteBody { what: a0 }; }
fn _600(a0: metaq::proto::message::names::NameError) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::Name { 0: a0 }; }
fn _601(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TopicForbidden { topic: a0 }; }
fn _602(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TopicNotExist { topic: a0 }; }
fn _603(a0: i32, a1: String, a2: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::SendQueueId { queue_id: a0, config: a1, peer: a2 }; }
fn _604(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::BrokerNotWritable { address: a0 }; }
fn _605(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TopicNotWritable { topic: a0 }; }
fn _606(a0: u32) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::MessageIllegal { body_bytes_max: a0 }; }
fn _607(a0: &'static str) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::Unstorable { what: a0 }; }
fn _608(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::BatchToRetryTopic { topic: a0 }; }
fn _609(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::BatchBody { what: a0 }; }
fn _610(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TransactionForbidden { address: a0 }; }
fn _611(a0: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TimerIllegal { delay_ms_max: a0 }; }
fn _612(a0: u32) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TimerRecallsFull { limit: a0 }; }
fn _613(a0: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::RecallTooEarly { until_ms: a0 }; }
fn _614(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::RecallTopicNotExist { topic: a0 }; }
fn _615(a0: &'static str) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::RecallIllegal { what: a0 }; }
fn _616(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::SendGroupNotExist { group: a0 }; }
fn _617(a0: String, a1: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::SendRate { user: a0, rate: a1 }; }
fn _618(a0: String, a1: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ConnectionLimit { user: a0, limit: a1 }; }
fn _619(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NoSeat { party: a0 }; }
fn _620(a0: String, a1: i64, a2: usize) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TopicLimit { user: a0, limit: a1, created: a2 }; }
fn _621(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TopicBeingDeleted { topic: a0 }; }
fn _622(a0: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NotAcceptingYet { until_ms: a0 }; }
fn _623(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ServiceNotAvailable { disk: a0 }; }
fn _624(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::StoreFailed { what: a0 }; }
fn _625(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::HalfOfOtherTransaction { asked: a0 }; }
fn _626(a0: String, a1: metaq::broker::transaction::Decision) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TransactionEnded { id: a0, decision: a1 }; }
fn _627(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TransactionEndedBefore { id: a0 }; }
fn _628(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TransactionImmune { id: a0 }; }
fn _629(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::BrokerNotReadable { address: a0 }; }
fn _630(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::LitePullForbidden { address: a0 }; }
fn _631(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::PullGroupNotExist { group: a0 }; }
fn _632(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::GroupDisabled { group: a0 }; }
fn _633(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::PullTopicNotExist { topic: a0 }; }
fn _634(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TopicNotReadable { topic: a0 }; }
fn _635(a0: i32, a1: String, a2: i32, a3: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::PullQueueId { queue_id: a0, topic: a1, read_queues: a2, peer: a3 }; }
fn _636(a0: metaq::proto::filter::FilterError) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::Expression { 0: a0 }; }
fn _637(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::BroadcastForbidden { group: a0 }; }
fn _638(a0: String, a1: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::GroupTopicForbidden { group: a0, topic: a1 }; }
fn _639(a0: i64, a1: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NotOnThisSlave { offset: a0, min: a1 }; }
fn _640(a0: &'static str, a1: i64, a2: i64, a3: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::PopParameter { what: a0, value: a1, min: a2, max: a3 }; }
fn _641(a0: usize) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::PollingFull { limit: a0 }; }
fn _642(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NoNameServer { topic: a0 }; }
fn _643(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::Assignment { what: a0 }; }
fn _644(a0: &'static str) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ChangeOnSlave { what: a0 }; }
fn _645(a0: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NoRecord { offset: a0 }; }
fn _646(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::RetryTopicNotWritable { topic: a0 }; }
fn _647(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::CommitGroupNotExist { group: a0 }; }
fn _648(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::CommitTopicNotExist { topic: a0 }; }
fn _649(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::CommitOffsetMissing { topic: a0 }; }
fn _650(a0: String, a1: i32, a2: i64, a3: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::CommitOffset { topic: a0, queue_id: a1, offset: a2, max: a3 }; }
fn _651(a0: String, a1: i32, a2: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::CommitLocked { topic: a0, queue_id: a1, holder: a2 }; }
fn _652(a0: String, a1: i32, a2: i32) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::QueueId { topic: a0, queue_id: a1, queues: a2 }; }
fn _653(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ResetTopicNotExist { topic: a0 }; }
fn _654(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ResetGroupNotExist { group: a0 }; }
fn _655(a0: i64, a1: i64, a2: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ResetOffsetOutOfRange { offset: a0, min: a1, max: a2 }; }
fn _656(a0: String, a1: i32) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ResetNotConfirmed { topic: a0, queue_id: a1 }; }
fn _657(a0: String, a1: String, a2: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ResetNotOnline { group: a0, topic: a1, timestamp: a2 }; }
fn _658(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ResetGroupWithoutOffsets { group: a0 }; }
fn _659(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NoConsumer { group: a0 }; }
fn _660(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ConsumerNotOnline { group: a0 }; }
fn _661(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NoProducer { group: a0 }; }
fn _662(a0: String, a1: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ClientNotOnline { group: a0, client: a1 }; }
fn _663(a0: String, a1: String, a2: u64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ClientTimeout { group: a0, client: a1, timeout_ms: a2 }; }
fn _664(a0: String, a1: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ClientTooOld { client: a0, version: a1 }; }
fn _665(a0: usize, a1: usize) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::LockNameTooLong { bytes: a0, limit: a1 }; }
fn _666(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::ClientConfig { what: a0 }; }
fn _667(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::SystemTopic { topic: a0 }; }
fn _668(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::StatsTopicNotExist { topic: a0 }; }
fn _669(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TopicConfigMissing { topic: a0 }; }
fn _670(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TopicConfig { what: a0 }; }
fn _671(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::GroupConfigMissing { group: a0 }; }
fn _672(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::GroupConfig { what: a0 }; }
fn _673(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::Setting { what: a0 }; }
fn _674(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NotApplied { what: a0 }; }
fn _675(a0: &'static str, a1: &'static str, a2: usize) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::TableFull { what: a0, setting: a1, limit: a2 }; }
fn _676(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::BucketBusy { what: a0 }; }
fn _677(a0: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NoMessageAtOffset { offset: a0 }; }
fn _678(a0: String, a1: i32) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NoQueue { topic: a0, queue_id: a1 }; }
fn _679(a0: String, a1: i32, a2: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NoQueueEntry { topic: a0, queue_id: a1, index: a2 }; }
fn _680(a0: String, a1: i32, a2: i64, a3: u64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::EntryInBucket { topic: a0, queue_id: a1, index: a2, local_min: a3 }; }
fn _681(v: metaq::broker::BrokerError) { use metaq::broker::BrokerError as E; match v { E::LiteTopicsFull { .. } | E::LiteSubscriptionsFull { .. } | E::LiteGroup { .. } | E::LiteParent { .. } | E::LiteRequest { .. } | E::LiteBody { .. } | E::LiteNotSubscribed { .. } | E::Name { .. } | E::TopicForbidden { .. } | E::TopicNotExist { .. } | E::SendQueueId { .. } | E::BrokerNotWritable { .. } | E::TopicNotWritable { .. } | E::MessageIllegal { .. } | E::Unstorable { .. } | E::BatchToRetryTopic { .. } | E::BatchBody { .. } | E::TransactionForbidden { .. } | E::TimerNotEnabled { .. } | E::TimerIllegal { .. } | E::TimerRecallsFull { .. } | E::RecallDisabled { .. } | E::RecallOnSlave { .. } | E::RecallTooEarly { .. } | E::RecallTopicNotExist { .. } | E::RecallIllegal { .. } | E::SendGroupNotExist { .. } | E::Rejected { .. } | E::Overload { .. } | E::SendRate { .. } | E::ConnectionLimit { .. } | E::NoSeat { .. } | E::TopicLimit { .. } | E::TopicBeingDeleted { .. } | E::NotAcceptingYet { .. } | E::ServiceNotAvailable { .. } | E::StoreFailed { .. } | E::NoHalfMessage { .. } | E::HalfOfOtherGroup { .. } | E::HalfOffset { .. } | E::HalfOfOtherTransaction { .. } | E::TransactionEnded { .. } | E::TransactionEndedBefore { .. } | E::TransactionImmune { .. } | E::HalfWithoutDestination { .. } | E::NothingToResume { .. } | E::TransactionOnSlave { .. } | E::BrokerNotReadable { .. } | E::LitePullForbidden { .. } | E::PullGroupNotExist { .. } | E::GroupDisabled { .. } | E::PullTopicNotExist { .. } | E::TopicNotReadable { .. } | E::PullQueueId { .. } | E::Expression { .. } | E::GroupNotRegistered { .. } | E::SubscriptionMissing { .. } | E::BroadcastForbidden { .. } | E::GroupTopicForbidden { .. } | E::SubscriptionNotLatest { .. } | E::Sql92Disabled { .. } | E::NotOnThisSlave { .. } | E::PopOnSlave { .. } | E::PopMasterInDoubt { .. } | E::PopParameter { .. } | E::PollingFull { .. } | E::NoNameServer { .. } | E::ModeOfRetryTopic { .. } | E::Assignment { .. } | E::ChangeOnSlave { .. } | E::NotAMaster { .. } | E::NotSyncedYet { .. } | E::NoRecord { .. } | E::RetryTopicNotWritable { .. } | E::OffsetNotFound { .. } | E::OffsetNotFoundNotZero { .. } | E::CommitGroupNotExist { .. } | E::CommitTopicNotExist { .. } | E::CommitOffsetMissing { .. } | E::CommitOffset { .. } | E::CommitLocked { .. } | E::QueueId { .. } | E::ResetTopicNotExist { .. } | E::ResetGroupNotExist { .. } | E::ResetOffsetOutOfRange { .. } | E::ResetOnSlave { .. } | E::ResetNotConfirmed { .. } | E::ResetNotOnline { .. } | E::ResetGroupWithoutOffsets { .. } | E::NoConsumer { .. } | E::ConsumerNotOnline { .. } | E::NoProducer { .. } | E::ClientNotOnline { .. } | E::ClientTimeout { .. } | E::ClientTooOld { .. } | E::LockNameTooLong { .. } | E::ClientConfig { .. } | E::SystemTopic { .. } | E::StatsTopicNotExist { .. } | E::TopicConfigMissing { .. } | E::TopicConfig { .. } | E::GroupConfigMissing { .. } | E::GroupConfig { .. } | E::ProtectedKey { .. } | E::Setting { .. } | E::NotApplied { .. } | E::TableFull { .. } | E::BucketBusy { .. } | E::NoMessageByKey { .. } | E::NoMessageAtOffset { .. } | E::NoQueue { .. } | E::NoQueueEntry { .. } | E::EntryInBucket { .. } | _ => () } }
fn _682(a0: &metaq::broker::BrokerError) { let _: i32 = <metaq::broker::BrokerError>::code(a0); }
fn _683(a0: &metaq::broker::BrokerError) { let _: Option<i32> = <metaq::broker::BrokerError>::forbidden_type(a0); }
fn _684() where metaq::broker::BrokerError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _685(a0: std::sync::Arc<str>) { let _: metaq::broker::Effect = metaq::broker::Effect::DropQueues { topic: a0 }; }
fn _686(a0: std::sync::Arc<str>) { let _: metaq::broker::Effect = metaq::broker::Effect::ForgetTopicOffsets { topic: a0 }; }
fn _687(a0: std::sync::Arc<str>) { let _: metaq::broker::Effect = metaq::broker::Effect::ForgetGroupOffsets { group: a0 }; }
fn _688(a0: std::sync::Arc<str>, a1: Vec<metaq::env::ConnectionId>) { let _: metaq::broker::Effect = metaq::broker::Effect::NotifyIdsChanged { group: a0, connections: a1 }; }
fn _689(a0: metaq::env::ConnectionId) { let _: metaq::broker::Effect = metaq::broker::Effect::Close { 0: a0 }; }
fn _690(a0: metaq::broker::Report) { let _: metaq::broker::Effect = metaq::broker::Effect::Report { 0: a0 }; }
fn _691(v: metaq::broker::Effect) { use metaq::broker::Effect as E; match v { E::PersistTopics { .. } | E::PersistGroups { .. } | E::PersistOffsets { .. } | E::PersistLocks { .. } | E::Register { .. } | E::DropQueues { .. } | E::ForgetTopicOffsets { .. } | E::ForgetGroupOffsets { .. } | E::NotifyIdsChanged { .. } | E::Close { .. } | E::Report { .. } | E::PersistModes { .. } | _ => () } }
fn _692() where metaq::broker::Effect: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _693(v: &metaq::broker::PopSnapshot) { if let metaq::broker::PopSnapshot { lines: a0, ledgers: a1, open: a2, is_ahead: a3, replayed_records: a4, size: a5, .. } = v { let _: &Vec<String> = a0; let _: &usize = a1; let _: &usize = a2; let _: &bool = a3; let _: &u64 = a4; let _: &usize = a5; } }
fn _694() where metaq::broker::PopSnapshot: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _695(a0: std::sync::Arc<str>, a1: i32) { let _: metaq::broker::QueueKey = metaq::broker::QueueKey { topic: a0, queue_id: a1 }; }
fn _696(a0: impl Into<std::sync::Arc<str>>, a1: i32) { let _: metaq::broker::QueueKey = <metaq::broker::QueueKey>::new(a0, a1); }
fn _697() where metaq::broker::QueueKey: Clone + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn _698(a0: std::sync::Arc<str>, a1: metaq::broker::QueueKey, a2: std::sync::Arc<str>, a3: i64, a4: i64) { let _: metaq::broker::Report = metaq::broker::Report::LateCommit { group: a0, queue: a1, client: a2, wanted: a3, kept: a4 }; }
fn _699(a0: metaq::broker::clients::Conflict) { let _: metaq::broker::Report = metaq::broker::Report::SubscriptionConflict { 0: a0 }; }
fn _700(a0: std::sync::Arc<str>, a1: std::sync::Arc<str>, a2: [std::net::SocketAddr; 2]) { let _: metaq::broker::Report = metaq::broker::Report::SameClientId { group: a0, client: a1, peers: a2 }; }
fn _701(a0: std::sync::Arc<str>, a1: u64) { let _: metaq::broker::Report = metaq::broker::Report::ClientExpired { client: a0, idle_ms: a1 }; }
fn _702(a0: i32, a1: metaq::proto::QueueOffset, a2: metaq::proto::QueueOffset) { let _: metaq::broker::Report = metaq::broker::Report::DelayProgressCorrected { level: a0, saved: a1, corrected: a2 }; }
fn _703(a0: i32, a1: metaq::proto::QueueOffset, a2: metaq::proto::QueueOffset, a3: &'static str) { let _: metaq::broker::Report = metaq::broker::Report::DelayedLost { level: a0, from: a1, to: a2, why: a3 }; }
fn _704(a0: metaq::proto::QueueOffset, a1: &'static str) { let _: metaq::broker::Report = metaq::broker::Report::TimedLost { number: a0, why: a1 }; }
fn _705(a0: std::sync::Arc<str>, a1: metaq::broker::QueueKey, a2: i64, a3: i64) { let _: metaq::broker::Report = metaq::broker::Report::OffsetMoved { group: a0, queue: a1, from: a2, to: a3 }; }
fn _706(a0: metaq::broker::transaction::TransactionId, a1: metaq::broker::transaction::Decision, a2: Option<metaq::broker::transaction::Decision>) { let _: metaq::broker::Report = metaq::broker::Report::LateEnd { id: a0, wanted: a1, stands: a2 }; }
fn _707(a0: metaq::broker::transaction::TransactionId, a1: u32) { let _: metaq::broker::Report = metaq::broker::Report::TransactionGivenUp { id: a0, checks: a1 }; }
fn _708(a0: std::sync::Arc<str>) { let _: metaq::broker::Report = metaq::broker::Report::NobodyToAsk { group: a0 }; }
fn _709(a0: metaq::proto::QueueOffset, a1: metaq::proto::QueueOffset, a2: &'static str) { let _: metaq::broker::Report = metaq::broker::Report::HalfMessagesLost { from: a0, to: a1, why: a2 }; }
fn _710(a0: std::sync::Arc<str>, a1: metaq::broker::QueueKey, a2: usize) { let _: metaq::broker::Report = metaq::broker::Report::OpenMessagesLost { group: a0, queue: a1, count: a2 }; }
fn _711(a0: std::sync::Arc<str>, a1: String) { let _: metaq::broker::Report = metaq::broker::Report::NoDeadLetter { group: a0, why: a1 }; }
fn _712(a0: std::sync::Arc<str>, a1: metaq::broker::QueueKey, a2: u64) { let _: metaq::broker::Report = metaq::broker::Report::ResponseUnread { group: a0, queue: a1, offset: a2 }; }
fn _713(a0: &'static str, a1: usize) { let _: metaq::broker::Report = metaq::broker::Report::TableFull { setting: a0, limit: a1 }; }
fn _714(v: metaq::broker::Report) { use metaq::broker::Report as E; match v { E::LateCommit { .. } | E::SubscriptionConflict { .. } | E::SameClientId { .. } | E::ClientExpired { .. } | E::DelayProgressCorrected { .. } | E::DelayedLost { .. } | E::TimedLost { .. } | E::OffsetMoved { .. } | E::LateEnd { .. } | E::TransactionGivenUp { .. } | E::NobodyToAsk { .. } | E::HalfMessagesLost { .. } | E::OpenMessagesLost { .. } | E::NoDeadLetter { .. } | E::ResponseUnread { .. } | E::TableFull { .. } | _ => () } }
fn _715(a0: &metaq::broker::Report) { let _: (&'static str, std::sync::Arc<str>) = <metaq::broker::Report>::subject(a0); }
fn _716() where metaq::broker::Report: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _717(a0: &metaq::broker::clients::Clients, a1: metaq::env::Millis, a2: metaq::env::Millis) { let _: metaq::broker::admin::Answer = metaq::broker::admin::clients::all_producers(a0, a1, a2); }
fn _718(a0: &str, a1: &metaq::broker::clients::Clients) { let _: metaq::broker::admin::Answer = metaq::broker::admin::clients::consumer_connections(a0, a1); }
fn _719(a0: &str, a1: &metaq::broker::clients::Clients) { let _: metaq::broker::admin::Answer = metaq::broker::admin::clients::producer_connections(a0, a1); }
fn _720(a0: &str, a1: &str, a2: &metaq::broker::clients::Clients) { let _: metaq::broker::admin::Answer = metaq::broker::admin::clients::subscription(a0, a1, a2); }
fn _721(a0: &str, a1: &str, a2: (Option<&str>, bool), a3: (&metaq::broker::directory::Directory<metaq::broker::topics::TopicView>, &metaq::broker::clients::Clients), a4: &mut metaq::broker::offsets::OffsetTable, a5: &mut Vec<metaq::broker::Effect>) { let _: usize = metaq::broker::admin::offsets::clone_offsets(a0, a1, a2, a3, a4, a5); }
fn _722(a0: &str, a1: &str, a2: &str, a3: &metaq::broker::offsets::OffsetTable, a4: &metaq::store::Store) { let _: metaq::broker::admin::Answer = metaq::broker::admin::offsets::correction_offsets(a0, a1, a2, a3, a4); }
fn _723(a0: std::sync::Arc<metaq::broker::topics::TopicView>, a1: &str, a2: &metaq::broker::offsets::OffsetTable) { let _: metaq::broker::admin::progress::Progress = <metaq::broker::admin::progress::Progress>::of(a0, a1, a2); }
fn _724(a0: &metaq::broker::admin::progress::Progress) { let _: &std::sync::Arc<str> = <metaq::broker::admin::progress::Progress>::topic(a0); }
fn _725() where metaq::broker::admin::progress::Progress: Send + Sync + std::fmt::Debug {}
fn _726<'a>(a0: &'a str) { let _: metaq::broker::admin::progress::Wanted<'a> = metaq::broker::admin::progress::Wanted::Topic { 0: a0 }; }
fn _727<'a>(a0: &'a str) { let _: metaq::broker::admin::progress::Wanted<'a> = metaq::broker::admin::progress::Wanted::List { 0: a0 }; }
fn _728<'a>(v: metaq::broker::admin::progress::Wanted<'a>) { use metaq::broker::admin::progress::Wanted as E; match v { E::All { .. } | E::Topic { .. } | E::List { .. } => () } }
fn _729<'a>(a0: Option<&'a str>, a1: Option<&'a str>) { let _: metaq::broker::admin::progress::Wanted<'a> = <metaq::broker::admin::progress::Wanted<'a>>::of(a0, a1); }
fn _730<'a>() where metaq::broker::admin::progress::Wanted<'a>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _731(a0: &str, a1: &str, a2: &metaq::store::Store, a3: &metaq::broker::admin::statistics::Statistics, a4: &[metaq::broker::admin::progress::Progress], a5: bool) { let _: metaq::broker::admin::Answer = metaq::broker::admin::progress::broker_consume_stats(a0, a1, a2, a3, a4, a5); }
fn _732(a0: &str, a1: &metaq::store::Store, a2: &metaq::broker::admin::statistics::Statistics, a3: &[metaq::broker::admin::progress::Progress]) { let _: metaq::broker::admin::Answer = metaq::broker::admin::progress::consume_stats(a0, a1, a2, a3); }
fn _733(a0: &str, a1: &metaq::store::Store, a2: &metaq::broker::admin::progress::Progress, a3: metaq::env::Millis) { let _: metaq::broker::admin::Answer = metaq::broker::admin::progress::consume_time_span(a0, a1, a2, a3); }
fn _734(a0: &str, a1: metaq::broker::admin::progress::Wanted<'_>, a2: &metaq::broker::directory::Directory<metaq::broker::topics::TopicView>, a3: &metaq::broker::clients::Clients, a4: &metaq::broker::offsets::OffsetTable) { let _: Vec<metaq::broker::admin::progress::Progress> = metaq::broker::admin::progress::progress(a0, a1, a2, a3, a4); }
fn _735() { let _: i32 = metaq::broker::admin::queues::ENTRIES_MAX; }
fn _736<'a>(a0: &'a str, a1: i32, a2: i64, a3: i32, a4: Option<&'a str>) { let _: metaq::broker::admin::queues::EntryQuery<'a> = metaq::broker::admin::queues::EntryQuery { topic: a0, queue_id: a1, index: a2, count: a3, group: a4 }; }
fn _737<'a>() where metaq::broker::admin::queues::EntryQuery<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _738(a0: &metaq::broker::admin::queues::EntryQuery<'_>, a1: &metaq::broker::clients::Clients) { let _: Option<metaq::proto::filter::SubscriptionData> = metaq::broker::admin::queues::asked_subscription(a0, a1); }
fn _739(a0: &metaq::broker::admin::queues::EntryQuery<'_>, a1: Option<metaq::proto::filter::SubscriptionData>, a2: &metaq::store::Store) { let _: metaq::broker::admin::Answer = metaq::broker::admin::queues::entries(a0, a1, a2); }
fn _740<'a>(a0: usize, a1: usize, a2: &'a [metaq::broker::admin::runtime::Copy]) { let _: metaq::broker::admin::runtime::Copies<'a> = metaq::broker::admin::runtime::Copies { needed: a0, in_sync: a1, slaves: a2 }; }
fn _741<'a>() where metaq::broker::admin::runtime::Copies<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _742(a0: String, a1: Option<u64>, a2: u64, a3: bool) { let _: metaq::broker::admin::runtime::Copy = metaq::broker::admin::runtime::Copy { name: a0, behind: a1, behind_ms: a2, in_sync: a3 }; }
fn _743() where metaq::broker::admin::runtime::Copy: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _744(a0: i32, a1: u64, a2: u64) { let _: metaq::broker::admin::runtime::DelayProgress = metaq::broker::admin::runtime::DelayProgress { level: a0, delivered: a1, max: a2 }; }
fn _745() where metaq::broker::admin::runtime::DelayProgress: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _746<'a>(a0: &'a metaq::config::broker::BrokerConfig, a1: metaq::env::Millis, a2: metaq::env::Millis, a3: (Option<metaq::env::Space>, Option<metaq::env::Space>), a4: &'a [metaq::broker::admin::runtime::DelayProgress], a5: usize, a6: Option<metaq::broker::admin::runtime::Copies<'a>>, a7: metaq::broker::admin::runtime::TimerFacts) { let _: metaq::broker::admin::runtime::RuntimeFacts<'a> = metaq::broker::admin::runtime::RuntimeFacts { config: a0, started: a1, wall: a2, space: a3, delays: a4, parked_pulls: a5, copies: a6, timer: a7 }; }
fn _747<'a>() where metaq::broker::admin::runtime::RuntimeFacts<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _748(a0: i64, a1: u64, a2: u64) { let _: metaq::broker::admin::runtime::TimerFacts = metaq::broker::admin::runtime::TimerFacts { seconds_behind: a0, not_taken_in: a1, under_way: a2 }; }
fn _749() where metaq::broker::admin::runtime::TimerFacts: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _750(a0: &metaq::config::broker::BrokerConfig, a1: &metaq::proto::body::DataVersion) { let _: metaq::broker::admin::Answer = metaq::broker::admin::runtime::broker_config(a0, a1); }
fn _751(a0: &metaq::broker::admin::runtime::RuntimeFacts<'_>, a1: &metaq::store::Store, a2: &metaq::broker::admin::statistics::Statistics) { let _: metaq::broker::admin::Answer = metaq::broker::admin::runtime::runtime_info(a0, a1, a2); }
fn _752(a0: &str, a1: &str, a2: &str, a3: &metaq::broker::admin::statistics::Statistics) { let _: metaq::broker::admin::Answer = metaq::broker::admin::runtime::stats_data(a0, a1, a2, a3); }
fn _753(a0: metaq::broker::admin::statistics::Counter, a1: metaq::broker::admin::statistics::Counter, a2: metaq::broker::admin::statistics::Counter, a3: metaq::broker::admin::statistics::Counter, a4: metaq::broker::admin::statistics::Counter, a5: metaq::broker::admin::statistics::Counter, a6: metaq::broker::admin::statistics::Counter) { let _: metaq::broker::admin::statistics::BrokerCounters = metaq::broker::admin::statistics::BrokerCounters { puts: a0, gets: a1, found: a2, missed: a3, failed_puts: a4, timed_in: a5, timed_out: a6 }; }
fn _754() where metaq::broker::admin::statistics::BrokerCounters: Default + Send + Sync + std::fmt::Debug {}
fn _755(a0: metaq::broker::admin::statistics::Rates, a1: metaq::broker::admin::statistics::Rates, a2: metaq::broker::admin::statistics::Rates, a3: metaq::broker::admin::statistics::Rates, a4: metaq::broker::admin::statistics::Rates, a5: metaq::broker::admin::statistics::Rates) { let _: metaq::broker::admin::statistics::BrokerRates = metaq::broker::admin::statistics::BrokerRates { puts: a0, found: a1, missed: a2, transferred: a3, timed_in: a4, timed_out: a5 }; }
fn _756() where metaq::broker::admin::statistics::BrokerRates: Clone + Copy + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _757(a0: &metaq::broker::admin::statistics::Counter, a1: u64) { let _: () = <metaq::broker::admin::statistics::Counter>::add(a0, a1); }
fn _758(a0: &metaq::broker::admin::statistics::Counter) { let _: u64 = <metaq::broker::admin::statistics::Counter>::sum(a0); }
fn _759(a0: &metaq::broker::admin::statistics::Counter) { let _: u64 = <metaq::broker::admin::statistics::Counter>::calls(a0); }
fn _760() where metaq::broker::admin::statistics::Counter: Default + Send + Sync + std::fmt::Debug {}
fn _761(a0: u64, a1: u64, a2: u64) { let _: metaq::broker::admin::statistics::DayTotals = metaq::broker::admin::statistics::DayTotals { yesterday_morning: a0, today_morning: a1, now: a2 }; }
fn _762() where metaq::broker::admin::statistics::DayTotals: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _763(a0: metaq::broker::admin::statistics::Counter, a1: metaq::broker::admin::statistics::Counter, a2: metaq::broker::admin::statistics::Counter, a3: metaq::broker::admin::statistics::Counter) { let _: metaq::broker::admin::statistics::GroupCounters = metaq::broker::admin::statistics::GroupCounters { gets: a0, get_bytes: a1, get_latency: a2, send_backs: a3 }; }
fn _764() where metaq::broker::admin::statistics::GroupCounters: Default + Send + Sync + std::fmt::Debug {}
fn _765(a0: [f64; 3]) { let _: metaq::broker::admin::statistics::Rates = metaq::broker::admin::statistics::Rates { 0: a0 }; }
fn _766() where metaq::broker::admin::statistics::Rates: Clone + Copy + Default + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _767(v: &metaq::broker::admin::statistics::Statistics) { if let metaq::broker::admin::statistics::Statistics { broker: a0, .. } = v { let _: &metaq::broker::admin::statistics::BrokerCounters = a0; } }
fn _768(a0: metaq::env::Millis, a1: usize) { let _: metaq::broker::admin::statistics::Statistics = <metaq::broker::admin::statistics::Statistics>::new(a0, a1); }
fn _769(a0: &metaq::broker::admin::statistics::Statistics, a1: &str) { let _: std::sync::Arc<metaq::broker::admin::statistics::TopicCounters> = <metaq::broker::admin::statistics::Statistics>::topic(a0, a1); }
fn _770(a0: &metaq::broker::admin::statistics::Statistics, a1: &str, a2: &str) { let _: std::sync::Arc<metaq::broker::admin::statistics::GroupCounters> = <metaq::broker::admin::statistics::Statistics>::group(a0, a1, a2); }
fn _771(a0: &metaq::broker::admin::statistics::Statistics, a1: &str) { let _: () = <metaq::broker::admin::statistics::Statistics>::forget_topic(a0, a1); }
fn _772(a0: &metaq::broker::admin::statistics::Statistics, a1: &str) { let _: () = <metaq::broker::admin::statistics::Statistics>::forget_group(a0, a1); }
fn _773(a0: &metaq::broker::admin::statistics::Statistics, a1: metaq::env::Millis, a2: i64) { let _: () = <metaq::broker::admin::statistics::Statistics>::on_tick(a0, a1, a2); }
fn _774(a0: &metaq::broker::admin::statistics::Statistics, a1: &str, a2: &str, a3: &str) { let _: Option<metaq::proto::body::BrokerStatsData> = <metaq::broker::admin::statistics::Statistics>::view(a0, a1, a2, a3); }
fn _775(a0: &metaq::broker::admin::statistics::Statistics, a1: &str) { let _: f64 = <metaq::broker::admin::statistics::Statistics>::put_rate(a0, a1); }
fn _776(a0: &metaq::broker::admin::statistics::Statistics, a1: &str, a2: &str) { let _: f64 = <metaq::broker::admin::statistics::Statistics>::get_rate(a0, a1, a2); }
fn _777(a0: &metaq::broker::admin::statistics::Statistics) { let _: metaq::broker::admin::statistics::BrokerRates = <metaq::broker::admin::statistics::Statistics>::rates(a0); }
fn _778(a0: &metaq::broker::admin::statistics::Statistics) { let _: (metaq::broker::admin::statistics::DayTotals, metaq::broker::admin::statistics::DayTotals) = <metaq::broker::admin::statistics::Statistics>::day_totals(a0); }
fn _779() where metaq::broker::admin::statistics::Statistics: Send + Sync + std::fmt::Debug {}
fn _780(a0: metaq::broker::admin::statistics::Counter, a1: metaq::broker::admin::statistics::Counter) { let _: metaq::broker::admin::statistics::TopicCounters = metaq::broker::admin::statistics::TopicCounters { puts: a0, put_bytes: a1 }; }
fn _781() where metaq::broker::admin::statistics::TopicCounters: Default + Send + Sync + std::fmt::Debug {}
fn _782(a0: metaq::env::Millis, a1: i32) { let _: i64 = metaq::broker::admin::statistics::local_day(a0, a1); }
fn _783(a0: u64, a1: metaq::env::Millis) { let _: metaq::broker::admin::timers::TimerMetrics = <metaq::broker::admin::timers::TimerMetrics>::new(a0, a1); }
fn _784() where metaq::broker::admin::timers::TimerMetrics: Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _785(a0: i64, a1: metaq::proto::QueueOffset, a2: &metaq::proto::body::DataVersion) { let _: Vec<u8> = metaq::broker::admin::timers::checkpoint_body(a0, a1, a2); }
fn _786(a0: &str, a1: Option<&metaq::broker::groups::GroupView>) { let _: metaq::broker::admin::Answer = metaq::broker::admin::topics::group_config(a0, a1); }
fn _787(a0: &str, a1: &str, a2: bool) { let _: metaq::broker::admin::Answer = metaq::broker::admin::topics::group_forbidden(a0, a1, a2); }
fn _788(a0: &str, a1: &metaq::broker::clients::Clients, a2: &metaq::broker::offsets::OffsetTable) { let _: metaq::broker::admin::Answer = metaq::broker::admin::topics::groups_of_topic(a0, a1, a2); }
fn _789(a0: &metaq::broker::topics::TopicTable) { let _: metaq::broker::admin::Answer = metaq::broker::admin::topics::system_topics(a0); }
fn _790(a0: &str, a1: Option<&metaq::broker::topics::TopicView>) { let _: metaq::broker::admin::Answer = metaq::broker::admin::topics::topic_config(a0, a1); }
fn _791(a0: &str, a1: &str, a2: Option<&metaq::broker::topics::TopicView>, a3: &metaq::store::Store, a4: &metaq::broker::admin::statistics::Statistics) { let _: metaq::broker::admin::Answer = metaq::broker::admin::topics::topic_stats(a0, a1, a2, a3, a4); }
fn _792(a0: &str, a1: &str, a2: &metaq::broker::offsets::OffsetTable) { let _: metaq::broker::admin::Answer = metaq::broker::admin::topics::topics_of_group(a0, a1, a2); }
fn _793(a0: &[std::sync::Arc<str>], a1: &metaq::broker::topics::TopicTable) { let _: std::collections::BTreeSet<std::sync::Arc<str>> = metaq::broker::admin::topics::unused_topics(a0, a1); }
fn _794(a0: &'static str, a1: bool, a2: &'static [&'static str]) { let _: metaq::broker::attributes::Attribute = metaq::broker::attributes::Attribute { key: a0, changeable: a1, values: a2 }; }
fn _795() where metaq::broker::attributes::Attribute: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _796(a0: String) { let _: metaq::broker::attributes::AttributeError = metaq::broker::attributes::AttributeError::Format { key: a0 }; }
fn _797(a0: String) { let _: metaq::broker::attributes::AttributeError = metaq::broker::attributes::AttributeError::Unsupported { key: a0 }; }
fn _798(a0: String) { let _: metaq::broker::attributes::AttributeError = metaq::broker::attributes::AttributeError::Twice { key: a0 }; }
fn _799(a0: String) { let _: metaq::broker::attributes::AttributeError = metaq::broker::attributes::AttributeError::Immutable { key: a0 }; }
fn _800(a0: String, a1: String) { let _: metaq::broker::attributes::AttributeError = metaq::broker::attributes::AttributeError::Value { key: a0, value: a1 }; }
fn _801(a0: String) { let _: metaq::broker::attributes::AttributeError = metaq::broker::attributes::AttributeError::RemoveOnCreate { key: a0 }; }
fn _802(a0: String) { let _: metaq::broker::attributes::AttributeError = metaq::broker::attributes::AttributeError::Absent { key: a0 }; }
fn _803(a0: String, a1: String, a2: &'static str) { let _: metaq::broker::attributes::AttributeError = metaq::broker::attributes::AttributeError::Unserved { key: a0, value: a1, why: a2 }; }
fn _804(v: metaq::broker::attributes::AttributeError) { use metaq::broker::attributes::AttributeError as E; match v { E::Format { .. } | E::Unsupported { .. } | E::Twice { .. } | E::Immutable { .. } | E::Value { .. } | E::RemoveOnCreate { .. } | E::Absent { .. } | E::Unserved { .. } | _ => () } }
fn _805() where metaq::broker::attributes::AttributeError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _806() { let _: &str = metaq::broker::attributes::DEDUPLICATION_WINDOW; }
fn _807() { let _: [metaq::broker::attributes::Attribute; 1] = metaq::broker::attributes::GROUP_ATTRIBUTES; }
fn _808() { let _: [metaq::broker::attributes::Attribute; 5] = metaq::broker::attributes::TOPIC_ATTRIBUTES; }
fn _809(a0: &[metaq::broker::attributes::Attribute], a1: Option<&std::collections::BTreeMap<String, String>>, a2: &std::collections::BTreeMap<String, String>) { let _: std::result::Result<std::collections::BTreeMap<String, String>, metaq::broker::attributes::AttributeError> = metaq::broker::attributes::alter(a0, a1, a2); }
fn _810(a0: &str) { let _: std::collections::BTreeMap<String, String> = metaq::broker::attributes::parse(a0); }
fn _811(a0: metaq::broker::clients::ConsumerGroups, a1: metaq::broker::clients::ProducerGroups, a2: metaq::broker::clients::PullSubscriptions) { let _: metaq::broker::clients::Clients = metaq::broker::clients::Clients { consumers: a0, producers: a1, pull_subscriptions: a2 }; }
fn _812(a0: usize, a1: u64) { let _: metaq::broker::clients::Clients = <metaq::broker::clients::Clients>::new(a0, a1); }
fn _813(a0: &mut metaq::broker::clients::Clients, a1: metaq::env::ConnectionId, a2: &str, a3: &str, a4: &mut Vec<metaq::broker::Effect>) { let _: Option<std::sync::Arc<str>> = <metaq::broker::clients::Clients>::unregister(a0, a1, a2, a3, a4); }
fn _814(a0: &mut metaq::broker::clients::Clients, a1: metaq::env::ConnectionId, a2: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::clients::Clients>::on_connection_closed(a0, a1, a2); }
fn _815(a0: &mut metaq::broker::clients::Clients, a1: metaq::env::Millis, a2: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::clients::Clients>::on_scan(a0, a1, a2); }
fn _816() where metaq::broker::clients::Clients: Send + Sync + std::fmt::Debug {}
fn _817(a0: std::sync::Arc<str>, a1: std::sync::Arc<str>, a2: std::sync::Arc<str>, a3: std::sync::Arc<str>, a4: std::sync::Arc<str>) { let _: metaq::broker::clients::Conflict = metaq::broker::clients::Conflict { group: a0, first: a1, first_subscribes: a2, second: a3, second_subscribes: a4 }; }
fn _818() where metaq::broker::clients::Conflict: Clone + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _819(a0: metaq::env::ConnectionId, a1: std::net::SocketAddr, a2: metaq::proto::remoting::Language, a3: i32) { let _: metaq::broker::clients::Connection = metaq::broker::clients::Connection { id: a0, peer: a1, language: a2, version: a3 }; }
fn _820() where metaq::broker::clients::Connection: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _821(a0: &mut metaq::broker::clients::ConsumerGroups, a1: &metaq::broker::clients::Registration<'_>, a2: metaq::env::Millis, a3: &mut Vec<metaq::broker::Effect>) { let _: bool = <metaq::broker::clients::ConsumerGroups>::register(a0, a1, a2, a3); }
fn _822(a0: &mut metaq::broker::clients::ConsumerGroups, a1: &str, a2: metaq::env::ConnectionId, a3: &mut Vec<metaq::broker::Effect>) { let _: Option<std::sync::Arc<str>> = <metaq::broker::clients::ConsumerGroups>::unregister(a0, a1, a2, a3); }
fn _823(a0: &metaq::broker::clients::ConsumerGroups, a1: &str, a2: metaq::env::ConnectionId, a3: &str) { let _: metaq::broker::clients::Subscription<'_> = <metaq::broker::clients::ConsumerGroups>::subscription(a0, a1, a2, a3); }
fn _824(a0: &metaq::broker::clients::ConsumerGroups, a1: &str, a2: metaq::env::ConnectionId) { let _: Option<&std::sync::Arc<str>> = <metaq::broker::clients::ConsumerGroups>::client_of(a0, a1, a2); }
fn _825(a0: &metaq::broker::clients::ConsumerGroups, a1: &str, a2: &str) { let _: Option<&metaq::broker::clients::Member> = <metaq::broker::clients::ConsumerGroups>::connection_of(a0, a1, a2); }
fn _826(a0: &metaq::broker::clients::ConsumerGroups, a1: &str) { let _: std::collections::BTreeSet<std::sync::Arc<str>> = <metaq::broker::clients::ConsumerGroups>::client_ids(a0, a1); }
fn _827(a0: &metaq::broker::clients::ConsumerGroups, a1: &str) { let _: Option<metaq::broker::clients::GroupInfo<'_>> = <metaq::broker::clients::ConsumerGroups>::info(a0, a1); }
fn _828(a0: &metaq::broker::clients::ConsumerGroups) { let _: _ = <metaq::broker::clients::ConsumerGroups>::names(a0); }
fn _829<'a>(a0: &'a metaq::broker::clients::ConsumerGroups, a1: &'a str) { let _: _ = <metaq::broker::clients::ConsumerGroups>::groups_of(a0, a1); }
fn _830(a0: &metaq::broker::clients::ConsumerGroups) { let _: _ = <metaq::broker::clients::ConsumerGroups>::conflicts(a0); }
fn _831(a0: &metaq::broker::clients::ConsumerGroups) { let _: usize = <metaq::broker::clients::ConsumerGroups>::len(a0); }
fn _832(a0: &metaq::broker::clients::ConsumerGroups) { let _: bool = <metaq::broker::clients::ConsumerGroups>::is_empty(a0); }
fn _833() where metaq::broker::clients::ConsumerGroups: Send + Sync + std::fmt::Debug {}
fn _834() { let _: u64 = metaq::broker::clients::EXPIRY_MS; }
fn _835<'a>(a0: metaq::proto::body::ConsumeType, a1: metaq::proto::body::MessageModel, a2: metaq::proto::body::ConsumeFromWhere, a3: Vec<&'a metaq::broker::clients::Member>, a4: Vec<&'a metaq::proto::filter::SubscriptionData>, a5: &'a [metaq::broker::clients::Conflict]) { let _: metaq::broker::clients::GroupInfo<'a> = metaq::broker::clients::GroupInfo { consume_type: a0, message_model: a1, consume_from_where: a2, members: a3, subscriptions: a4, conflicts: a5 }; }
fn _836<'a>() where metaq::broker::clients::GroupInfo<'a>: Send + Sync + std::fmt::Debug {}
fn _837(a0: bool) { let _: metaq::broker::clients::HeartbeatReply = metaq::broker::clients::HeartbeatReply { sub_change: a0 }; }
fn _838() where metaq::broker::clients::HeartbeatReply: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _839<'a>(a0: &'a mut metaq::broker::topics::TopicTable, a1: &'a mut metaq::broker::groups::GroupTable, a2: &'a mut metaq::broker::clients::Clients, a3: bool) { let _: metaq::broker::clients::HeartbeatTables<'a> = metaq::broker::clients::HeartbeatTables { topics: a0, groups: a1, clients: a2, reject_pull_consumers: a3 }; }
fn _840<'a>() where metaq::broker::clients::HeartbeatTables<'a>: Send + Sync + std::fmt::Debug {}
fn _841(v: &metaq::broker::clients::Member) { if let metaq::broker::clients::Member { client: a0, connection: a1, last_seen: a2, .. } = v { let _: &std::sync::Arc<str> = a0; let _: &metaq::broker::clients::Connection = a1; let _: &metaq::env::Millis = a2; } }
fn _842() where metaq::broker::clients::Member: Clone + Send + Sync + std::fmt::Debug {}
fn _843(a0: &mut metaq::broker::clients::Notices, a1: &std::sync::Arc<str>, a2: Vec<metaq::env::ConnectionId>, a3: bool) { let _: Vec<metaq::env::ConnectionId> = <metaq::broker::clients::Notices>::on_changed(a0, a1, a2, a3); }
fn _844(a0: &mut metaq::broker::clients::Notices) { let _: std::collections::BTreeMap<std::sync::Arc<str>, Vec<metaq::env::ConnectionId>> = <metaq::broker::clients::Notices>::on_second(a0); }
fn _845(a0: &mut metaq::broker::clients::Notices) { let _: std::collections::BTreeMap<std::sync::Arc<str>, Vec<metaq::env::ConnectionId>> = <metaq::broker::clients::Notices>::on_tick(a0); }
fn _846() where metaq::broker::clients::Notices: Default + Send + Sync + std::fmt::Debug {}
fn _847(a0: std::sync::Arc<str>, a1: metaq::broker::clients::Connection, a2: metaq::env::Millis) { let _: metaq::broker::clients::Producer = metaq::broker::clients::Producer { client: a0, connection: a1, last_seen: a2 }; }
fn _848() where metaq::broker::clients::Producer: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _849(a0: &mut metaq::broker::clients::ProducerGroups, a1: &str, a2: &str, a3: metaq::broker::clients::Connection, a4: metaq::env::Millis) { let _: bool = <metaq::broker::clients::ProducerGroups>::register(a0, a1, a2, a3, a4); }
fn _850(a0: &mut metaq::broker::clients::ProducerGroups, a1: &str, a2: metaq::env::ConnectionId) { let _: () = <metaq::broker::clients::ProducerGroups>::unregister(a0, a1, a2); }
fn _851<'a>(a0: &'a metaq::broker::clients::ProducerGroups, a1: &str) { let _: _ = <metaq::broker::clients::ProducerGroups>::members(a0, a1); }
fn _852(a0: &metaq::broker::clients::ProducerGroups) { let _: _ = <metaq::broker::clients::ProducerGroups>::iter(a0); }
fn _853(a0: &metaq::broker::clients::ProducerGroups, a1: &str, a2: u64) { let _: Option<&metaq::broker::clients::Producer> = <metaq::broker::clients::ProducerGroups>::pick(a0, a1, a2); }
fn _854(a0: &metaq::broker::clients::ProducerGroups, a1: &str) { let _: Option<metaq::env::ConnectionId> = <metaq::broker::clients::ProducerGroups>::connection_of(a0, a1); }
fn _855(a0: &metaq::broker::clients::ProducerGroups) { let _: usize = <metaq::broker::clients::ProducerGroups>::len(a0); }
fn _856(a0: &metaq::broker::clients::ProducerGroups) { let _: bool = <metaq::broker::clients::ProducerGroups>::is_empty(a0); }
fn _857() where metaq::broker::clients::ProducerGroups: Send + Sync + std::fmt::Debug {}
fn _858(a0: &mut metaq::broker::clients::PullSubscriptions, a1: &str, a2: &str, a3: (metaq::proto::filter::ExpressionType, &str, i64), a4: metaq::env::Millis) { let _: () = <metaq::broker::clients::PullSubscriptions>::note(a0, a1, a2, a3, a4); }
fn _859(a0: &metaq::broker::clients::PullSubscriptions, a1: &str, a2: &str) { let _: Option<&metaq::proto::filter::SubscriptionData> = <metaq::broker::clients::PullSubscriptions>::get(a0, a1, a2); }
fn _860<'a>(a0: &'a metaq::broker::clients::PullSubscriptions, a1: &str) { let _: _ = <metaq::broker::clients::PullSubscriptions>::topics_of(a0, a1); }
fn _861<'a>(a0: &'a metaq::broker::clients::PullSubscriptions, a1: &'a str) { let _: _ = <metaq::broker::clients::PullSubscriptions>::groups_of(a0, a1); }
fn _862() where metaq::broker::clients::PullSubscriptions: Send + Sync + std::fmt::Debug {}
fn _863<'a>(a0: metaq::broker::clients::Connection, a1: &'a str, a2: &'a metaq::proto::body::ConsumerData, a3: i32, a4: bool, a5: bool) { let _: metaq::broker::clients::Registration<'a> = metaq::broker::clients::Registration { connection: a0, client: a1, data: a2, fingerprint: a3, without_subscriptions: a4, notify: a5 }; }
fn _864<'a>() where metaq::broker::clients::Registration<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _865(a0: metaq::proto::filter::SubscriptionData, a1: std::result::Result<std::sync::Arc<metaq::proto::filter::Filter>, metaq::proto::filter::FilterError>) { let _: metaq::broker::clients::Subscribed = metaq::broker::clients::Subscribed { data: a0, filter: a1 }; }
fn _866() where metaq::broker::clients::Subscribed: Send + Sync + std::fmt::Debug {}
fn _867<'a>(a0: bool) { let _: metaq::broker::clients::Subscription<'a> = metaq::broker::clients::Subscription::TopicUnknown { broadcasting: a0 }; }
fn _868<'a>(a0: bool, a1: &'a metaq::broker::clients::Subscribed) { let _: metaq::broker::clients::Subscription<'a> = metaq::broker::clients::Subscription::Found { broadcasting: a0, subscribed: a1 }; }
fn _869<'a>(v: metaq::broker::clients::Subscription<'a>) { use metaq::broker::clients::Subscription as E; match v { E::GroupUnknown { .. } | E::TopicUnknown { .. } | E::Found { .. } => () } }
fn _870<'a>() where metaq::broker::clients::Subscription<'a>: Send + Sync + std::fmt::Debug {}
fn _871() { let _: u64 = metaq::broker::clients::TELL_EVERY_MS; }
fn _872() { let _: i32 = metaq::broker::clients::UNIT_SUBSCRIPTION; }
fn _873(a0: &mut metaq::broker::clients::HeartbeatTables<'_>, a1: metaq::broker::clients::Connection, a2: &metaq::proto::body::HeartbeatData, a3: (metaq::env::Millis, metaq::env::Millis), a4: &mut Vec<metaq::broker::Effect>) { let _: metaq::broker::clients::HeartbeatReply = metaq::broker::clients::on_heartbeat(a0, a1, a2, a3, a4); }
fn _874() { let _: usize = metaq::broker::delay::BATCH_MAX; }
fn _875(a0: metaq::proto::QueueOffset, a1: metaq::env::Millis, a2: metaq::proto::PhysicalOffset, a3: u32) { let _: metaq::broker::delay::DelayEntry = metaq::broker::delay::DelayEntry { offset: a0, deliver_at: a1, position: a2, size: a3 }; }
fn _876() where metaq::broker::delay::DelayEntry: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _877(a0: &metaq::proto::message::DelayLevels, a1: u64, a2: (metaq::proto::body::DataVersion, std::collections::BTreeMap<i32, metaq::proto::QueueOffset>), a3: impl std::ops::Fn(i32) -> Option<metaq::broker::delay::QueueRange>, a4: &mut Vec<metaq::broker::Effect>) { let _: metaq::broker::delay::DelayScheduler = <metaq::broker::delay::DelayScheduler>::new(a0, a1, a2, a3, a4); }
fn _878(a0: &metaq::broker::delay::DelayScheduler) { let _: i32 = <metaq::broker::delay::DelayScheduler>::level_max(a0); }
fn _879(a0: &metaq::broker::delay::DelayScheduler, a1: i32, a2: metaq::broker::delay::Now) { let _: Option<metaq::proto::QueueOffset> = <metaq::broker::delay::DelayScheduler>::wants(a0, a1, a2); }
fn _880(a0: &metaq::broker::delay::DelayScheduler, a1: i32) { let _: Option<metaq::env::Millis> = <metaq::broker::delay::DelayScheduler>::wake_of(a0, a1); }
fn _881(a0: &mut metaq::broker::delay::DelayScheduler, a1: i32, a2: metaq::broker::delay::Now, a3: metaq::broker::delay::QueueRange, a4: &[metaq::broker::delay::DelayEntry], a5: &mut Vec<metaq::broker::delay::Due>, a6: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::delay::DelayScheduler>::on_entries(a0, a1, a2, a3, a4, a5, a6); }
fn _882(a0: &mut metaq::broker::delay::DelayScheduler, a1: i32, a2: metaq::proto::QueueOffset) { let _: () = <metaq::broker::delay::DelayScheduler>::on_delivered(a0, a1, a2); }
fn _883(a0: &mut metaq::broker::delay::DelayScheduler, a1: i32, a2: metaq::proto::QueueOffset, a3: metaq::broker::delay::Now) { let _: () = <metaq::broker::delay::DelayScheduler>::on_failed(a0, a1, a2, a3); }
fn _884(a0: &mut metaq::broker::delay::DelayScheduler, a1: i32, a2: metaq::broker::delay::Now) { let _: () = <metaq::broker::delay::DelayScheduler>::on_unreadable(a0, a1, a2); }
fn _885(a0: &mut metaq::broker::delay::DelayScheduler, a1: i32, a2: metaq::proto::QueueOffset, a3: &'static str, a4: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::delay::DelayScheduler>::on_undeliverable(a0, a1, a2, a3, a4); }
fn _886(a0: &metaq::broker::delay::DelayScheduler, a1: i32, a2: metaq::broker::delay::QueueRange) { let _: u64 = <metaq::broker::delay::DelayScheduler>::waiting(a0, a1, a2); }
fn _887(a0: &mut metaq::broker::delay::DelayScheduler, a1: metaq::env::Millis) { let _: metaq::proto::body::DelayOffsetSerializeWrapper = <metaq::broker::delay::DelayScheduler>::snapshot(a0, a1); }
fn _888(a0: &mut metaq::broker::delay::DelayScheduler, a1: metaq::proto::body::DelayOffsetSerializeWrapper) { let _: bool = <metaq::broker::delay::DelayScheduler>::follow(a0, a1); }
fn _889(a0: &metaq::broker::delay::DelayScheduler) { let _: u64 = <metaq::broker::delay::DelayScheduler>::changes(a0); }
fn _890(a0: &metaq::broker::delay::DelayScheduler) { let _: bool = <metaq::broker::delay::DelayScheduler>::is_dirty(a0); }
fn _891(a0: &mut metaq::broker::delay::DelayScheduler) { let _: bool = <metaq::broker::delay::DelayScheduler>::take_dirty(a0); }
fn _892() where metaq::broker::delay::DelayScheduler: Send + Sync + std::fmt::Debug {}
fn _893(a0: i32, a1: metaq::broker::delay::DelayEntry) { let _: metaq::broker::delay::Due = metaq::broker::delay::Due { level: a0, entry: a1 }; }
fn _894() where metaq::broker::delay::Due: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _895(v: metaq::broker::delay::DueError) { use metaq::broker::delay::DueError as E; match v { E::OtherRecord { .. } | E::NoDestination { .. } | E::HalfMessage { .. } | E::NoTime { .. } | E::Gone { .. } | E::Damaged { .. } | E::NoCopy { .. } | E::TooLarge { .. } | E::TopicDeleted { .. } | E::Recalled { .. } => () } }
fn _896(a0: metaq::broker::delay::DueError) { let _: &'static str = <metaq::broker::delay::DueError>::why(a0); }
fn _897() where metaq::broker::delay::DueError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _898<'a>(a0: std::borrow::Cow<'a, str>, a1: i32, a2: i64) { let _: metaq::broker::delay::DueMessage<'a> = metaq::broker::delay::DueMessage { topic: a0, queue_id: a1, tags_code: a2 }; }
fn _899<'a>() where metaq::broker::delay::DueMessage<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _900(a0: metaq::env::Millis, a1: metaq::env::Millis) { let _: metaq::broker::delay::Now = metaq::broker::delay::Now { wall: a0, monotonic: a1 }; }
fn _901() where metaq::broker::delay::Now: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _902(a0: metaq::proto::QueueOffset, a1: metaq::proto::QueueOffset) { let _: metaq::broker::delay::QueueRange = metaq::broker::delay::QueueRange { min: a0, max: a1 }; }
fn _903() where metaq::broker::delay::QueueRange: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _904<'a>(a0: &metaq::proto::message::RecordView<'a>, a1: i32, a2: metaq::proto::QueueOffset) { let _: std::result::Result<metaq::broker::delay::DueMessage<'a>, metaq::broker::delay::DueError> = metaq::broker::delay::due_message(a0, a1, a2); }
fn _905<'a>(a0: &std::borrow::Cow<'a, str>) { let _: std::result::Result<metaq::broker::delay::DueMessage<'a>, metaq::broker::delay::DueError> = metaq::broker::delay::real_destination(a0); }
fn _906(a0: metaq::proto::body::DelayOffsetSerializeWrapper) { let _: (metaq::proto::body::DataVersion, std::collections::BTreeMap<i32, metaq::proto::QueueOffset>) = metaq::broker::delay::saved_progress(a0); }
fn _907<V>(a0: &mut metaq::broker::directory::Cache<V>, a1: &metaq::broker::directory::Directory<V>, a2: &str) { let _: Option<&std::sync::Arc<V>> = <metaq::broker::directory::Cache<V>>::get(a0, a1, a2); }
fn _908<V>(a0: &metaq::broker::directory::Directory<V>, a1: &str) { let _: Option<std::sync::Arc<V>> = <metaq::broker::directory::Directory<V>>::get(a0, a1); }
fn _909<V>(a0: &metaq::broker::directory::Directory<V>) { let _: u64 = <metaq::broker::directory::Directory<V>>::version(a0); }
fn _910(a0: usize) { let _: metaq::broker::flow::ByteBudget = <metaq::broker::flow::ByteBudget>::new(a0); }
fn _911(a0: &metaq::broker::flow::ByteBudget) { let _: usize = <metaq::broker::flow::ByteBudget>::used(a0); }
fn _912(a0: &metaq::broker::flow::ByteBudget) { let _: usize = <metaq::broker::flow::ByteBudget>::refused(a0); }
fn _913() where metaq::broker::flow::ByteBudget: Clone + Send + Sync + std::fmt::Debug {}
fn _914(a0: &mut metaq::broker::flow::Permit, a1: usize) { let _: std::result::Result<(), metaq::broker::BrokerError> = <metaq::broker::flow::Permit>::grow(a0, a1); }
fn _915(a0: &mut metaq::broker::flow::Permit, a1: usize) { let _: () = <metaq::broker::flow::Permit>::overdraw(a0, a1); }
fn _916(a0: &mut metaq::broker::flow::Permit, a1: usize) { let _: () = <metaq::broker::flow::Permit>::shrink(a0, a1); }
fn _917() where metaq::broker::flow::Permit: Send + Sync + std::fmt::Debug {}
fn _918(a0: usize, a1: metaq::broker::flow::ByteBudget) { let _: metaq::broker::flow::SessionFlow = <metaq::broker::flow::SessionFlow>::new(a0, a1); }
fn _919(a0: &metaq::broker::flow::SessionFlow, a1: usize) { let _: std::result::Result<metaq::broker::flow::Permit, metaq::broker::BrokerError> = <metaq::broker::flow::SessionFlow>::acquire(a0, a1); }
fn _920(a0: &metaq::broker::flow::SessionFlow) { let _: usize = <metaq::broker::flow::SessionFlow>::used(a0); }
fn _921() where metaq::broker::flow::SessionFlow: Clone + Send + Sync + std::fmt::Debug {}
fn _922(a0: bool, a1: usize) { let _: metaq::broker::groups::GroupRules = metaq::broker::groups::GroupRules { auto_create: a0, groups_max: a1 }; }
fn _923() where metaq::broker::groups::GroupRules: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _924(a0: metaq::broker::groups::GroupRules, a1: metaq::proto::body::SubscriptionGroupWrapper, a2: metaq::env::Millis, a3: &mut Vec<metaq::broker::Effect>) { let _: metaq::broker::groups::GroupTable = <metaq::broker::groups::GroupTable>::new(a0, a1, a2, a3); }
fn _925(a0: metaq::broker::groups::GroupTable, a1: metaq::broker::role::Role) { let _: metaq::broker::groups::GroupTable = <metaq::broker::groups::GroupTable>::with_role(a0, a1); }
fn _926(a0: &mut metaq::broker::groups::GroupTable) { let _: () = <metaq::broker::groups::GroupTable>::promote(a0); }
fn _927(a0: &metaq::broker::groups::GroupTable) { let _: &std::sync::Arc<metaq::broker::directory::Directory<metaq::broker::groups::GroupView>> = <metaq::broker::groups::GroupTable>::directory(a0); }
fn _928(a0: &mut metaq::broker::groups::GroupTable, a1: metaq::broker::groups::GroupRules) { let _: () = <metaq::broker::groups::GroupTable>::set_rules(a0, a1); }
fn _929(a0: &metaq::broker::groups::GroupTable, a1: &str) { let _: Option<&std::sync::Arc<metaq::broker::groups::GroupView>> = <metaq::broker::groups::GroupTable>::get(a0, a1); }
fn _930(a0: &metaq::broker::groups::GroupTable) { let _: _ = <metaq::broker::groups::GroupTable>::iter(a0); }
fn _931(a0: &mut metaq::broker::groups::GroupTable, a1: &str, a2: metaq::env::Millis, a3: &mut Vec<metaq::broker::Effect>) { let _: Option<std::sync::Arc<metaq::broker::groups::GroupView>> = <metaq::broker::groups::GroupTable>::find_or_create(a0, a1, a2, a3); }
fn _932(a0: &mut metaq::broker::groups::GroupTable, a1: Vec<metaq::proto::body::SubscriptionGroupConfig>, a2: metaq::env::Millis, a3: &mut Vec<metaq::broker::Effect>) { let _: std::result::Result<(), metaq::broker::BrokerError> = <metaq::broker::groups::GroupTable>::update(a0, a1, a2, a3); }
fn _933(a0: &mut metaq::broker::groups::GroupTable, a1: &str, a2: bool, a3: metaq::env::Millis, a4: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::groups::GroupTable>::delete(a0, a1, a2, a3, a4); }
fn _934(a0: &mut metaq::broker::groups::GroupTable, a1: &str, a2: &str, a3: Option<bool>, a4: metaq::env::Millis, a5: &mut Vec<metaq::broker::Effect>) { let _: std::result::Result<bool, metaq::broker::BrokerError> = <metaq::broker::groups::GroupTable>::set_readable(a0, a1, a2, a3, a4, a5); }
fn _935(a0: &metaq::broker::groups::GroupTable) { let _: u64 = <metaq::broker::groups::GroupTable>::changes(a0); }
fn _936(a0: &mut metaq::broker::groups::GroupTable, a1: metaq::proto::body::SubscriptionGroupWrapper, a2: bool, a3: &mut Vec<metaq::broker::Effect>) { let _: Vec<std::sync::Arc<str>> = <metaq::broker::groups::GroupTable>::follow(a0, a1, a2, a3); }
fn _937(a0: &metaq::broker::groups::GroupTable) { let _: metaq::proto::body::SubscriptionGroupWrapper = <metaq::broker::groups::GroupTable>::snapshot(a0); }
fn _938(a0: &metaq::broker::groups::GroupTable, a1: Option<&str>, a2: usize) { let _: (metaq::proto::body::SubscriptionGroupWrapper, Option<String>) = <metaq::broker::groups::GroupTable>::page(a0, a1, a2); }
fn _939() where metaq::broker::groups::GroupTable: Send + Sync + std::fmt::Debug {}
fn _940(a0: &metaq::broker::groups::GroupView) { let _: &std::sync::Arc<str> = <metaq::broker::groups::GroupView>::name(a0); }
fn _941(a0: &metaq::broker::groups::GroupView) { let _: &metaq::proto::body::SubscriptionGroupConfig = <metaq::broker::groups::GroupView>::config(a0); }
fn _942(a0: &metaq::broker::groups::GroupView) { let _: bool = <metaq::broker::groups::GroupView>::consume_enabled(a0); }
fn _943(a0: &metaq::broker::groups::GroupView) { let _: bool = <metaq::broker::groups::GroupView>::broadcast_enabled(a0); }
fn _944(a0: &metaq::broker::groups::GroupView) { let _: bool = <metaq::broker::groups::GroupView>::notifies(a0); }
fn _945(a0: &metaq::broker::groups::GroupView) { let _: i32 = <metaq::broker::groups::GroupView>::retry_queues(a0); }
fn _946(a0: &metaq::broker::groups::GroupView) { let _: i32 = <metaq::broker::groups::GroupView>::retry_max_times(a0); }
fn _947(a0: &metaq::broker::groups::GroupView) { let _: i64 = <metaq::broker::groups::GroupView>::broker_id(a0); }
fn _948(a0: &metaq::broker::groups::GroupView) { let _: i64 = <metaq::broker::groups::GroupView>::which_broker_when_slow(a0); }
fn _949(a0: &metaq::broker::groups::GroupView, a1: &str) { let _: bool = <metaq::broker::groups::GroupView>::is_read_forbidden(a0, a1); }
fn _950() where metaq::broker::groups::GroupView: Clone + PartialEq + Send + Sync + std::fmt::Debug {}
fn _951() { let _: u64 = metaq::broker::locks::HEARD_WITHIN_MS; }
fn _952(a0: Vec<metaq::broker::QueueKey>, a1: u64) { let _: metaq::broker::locks::Held = metaq::broker::locks::Held { queues: a0, change: a1 }; }
fn _953() where metaq::broker::locks::Held: Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _954(a0: std::sync::Arc<str>, a1: Option<metaq::env::ConnectionId>) { let _: metaq::broker::locks::Holder = metaq::broker::locks::Holder { client: a0, connection: a1 }; }
fn _955() where metaq::broker::locks::Holder: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _956() { let _: i64 = metaq::broker::locks::LEASE_MS; }
fn _957() { let _: i64 = metaq::broker::locks::LEASE_WITHOUT_CONNECTION_MS; }
fn _958(a0: metaq::broker::locks::SavedLocks, a1: bool, a2: usize, a3: metaq::env::Millis) { let _: metaq::broker::locks::QueueLocks = <metaq::broker::locks::QueueLocks>::load(a0, a1, a2, a3); }
fn _959(a0: &metaq::broker::locks::QueueLocks, a1: u64) { let _: bool = <metaq::broker::locks::QueueLocks>::is_saved(a0, a1); }
fn _960(a0: &metaq::broker::locks::QueueLocks, a1: metaq::env::Millis) { let _: Option<(metaq::broker::locks::SavedLocks, u64)> = <metaq::broker::locks::QueueLocks>::unsaved(a0, a1); }
fn _961(a0: &mut metaq::broker::locks::QueueLocks, a1: u64) { let _: () = <metaq::broker::locks::QueueLocks>::on_saved(a0, a1); }
fn _962(a0: usize) { let _: metaq::broker::locks::QueueLocks = <metaq::broker::locks::QueueLocks>::new(a0); }
fn _963(a0: metaq::broker::locks::QueueLocks, a1: metaq::env::Canaries) { let _: metaq::broker::locks::QueueLocks = <metaq::broker::locks::QueueLocks>::with_canaries(a0, a1); }
fn _964(a0: &mut metaq::broker::locks::QueueLocks, a1: &str, a2: &str, a3: metaq::env::ConnectionId, a4: Vec<metaq::broker::QueueKey>, a5: metaq::env::Millis) { let _: metaq::broker::locks::Held = <metaq::broker::locks::QueueLocks>::lock_batch(a0, a1, a2, a3, a4, a5); }
fn _965(a0: &mut metaq::broker::locks::QueueLocks, a1: &str, a2: &str, a3: &[metaq::broker::QueueKey]) { let _: () = <metaq::broker::locks::QueueLocks>::unlock_batch(a0, a1, a2, a3); }
fn _966(a0: &mut metaq::broker::locks::QueueLocks, a1: &str, a2: &str) { let _: () = <metaq::broker::locks::QueueLocks>::on_unregistered(a0, a1, a2); }
fn _967(a0: &mut metaq::broker::locks::QueueLocks, a1: metaq::env::ConnectionId) { let _: () = <metaq::broker::locks::QueueLocks>::on_connection_closed(a0, a1); }
fn _968(a0: &mut metaq::broker::locks::QueueLocks, a1: metaq::env::Millis) { let _: () = <metaq::broker::locks::QueueLocks>::on_promoted(a0, a1); }
fn _969(a0: &metaq::broker::locks::QueueLocks, a1: &str, a2: &metaq::broker::QueueKey, a3: metaq::env::Millis) { let _: Option<metaq::broker::locks::Holder> = <metaq::broker::locks::QueueLocks>::holder(a0, a1, a2, a3); }
fn _970(a0: &metaq::broker::locks::QueueLocks, a1: &str, a2: metaq::env::Millis) { let _: bool = <metaq::broker::locks::QueueLocks>::holds_any(a0, a1, a2); }
fn _971(a0: &mut metaq::broker::locks::QueueLocks, a1: metaq::env::Millis) { let _: () = <metaq::broker::locks::QueueLocks>::on_tick(a0, a1); }
fn _972(a0: &metaq::broker::locks::QueueLocks) { let _: usize = <metaq::broker::locks::QueueLocks>::len(a0); }
fn _973(a0: &metaq::broker::locks::QueueLocks) { let _: bool = <metaq::broker::locks::QueueLocks>::is_empty(a0); }
fn _974() where metaq::broker::locks::QueueLocks: Send + Sync + std::fmt::Debug {}
fn _975(a0: bool, a1: std::collections::BTreeMap<String, std::collections::BTreeMap<String, std::collections::BTreeMap<String, Vec<i32>>>>) { let _: metaq::broker::locks::SavedLocks = metaq::broker::locks::SavedLocks { incomplete: a0, groups: a1 }; }
fn _976() where metaq::broker::locks::SavedLocks: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _977(a0: &mut metaq::broker::log_progress::HeldProgress, a1: metaq::broker::log_progress::LogProgress) { let _: () = <metaq::broker::log_progress::HeldProgress>::hold(a0, a1); }
fn _978(a0: &mut metaq::broker::log_progress::HeldProgress, a1: metaq::proto::PhysicalOffset) { let _: Option<metaq::broker::log_progress::LogProgress> = <metaq::broker::log_progress::HeldProgress>::release(a0, a1); }
fn _979(a0: &metaq::broker::log_progress::HeldProgress) { let _: bool = <metaq::broker::log_progress::HeldProgress>::is_empty(a0); }
fn _980() where metaq::broker::log_progress::HeldProgress: Default + Send + Sync + std::fmt::Debug {}
fn _981(a0: metaq::proto::PhysicalOffset, a1: Option<metaq::proto::body::DelayOffsetSerializeWrapper>, a2: Option<metaq::proto::body::ConsumerOffsetSerializeWrapper>) { let _: metaq::broker::log_progress::LogProgress = metaq::broker::log_progress::LogProgress { end: a0, delays: a1, transactions: a2 }; }
fn _982() where metaq::broker::log_progress::LogProgress: Default + Send + Sync + std::fmt::Debug {}
fn _983(a0: &mut metaq::proto::body::ConsumerOffsetSerializeWrapper) { let _: metaq::proto::body::ConsumerOffsetSerializeWrapper = metaq::broker::log_progress::take_transactions(a0); }
fn _984() { let _: u64 = metaq::broker::metadata_sync::ASK_EVERY_MS; }
fn _985() { let _: i64 = metaq::broker::metadata_sync::HOLD_MS; }
fn _986(a0: u64, a1: u64, a2: u64, a3: u64, a4: u64) { let _: metaq::broker::metadata_sync::Marks = metaq::broker::metadata_sync::Marks { incarnation: a0, topics: a1, groups: a2, offsets: a3, delays: a4 }; }
fn _987(a0: &metaq::broker::metadata_sync::Marks, a1: Option<&metaq::broker::metadata_sync::Marks>) { let _: metaq::broker::metadata_sync::Tables = <metaq::broker::metadata_sync::Marks>::since(a0, a1); }
fn _988() where metaq::broker::metadata_sync::Marks: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _989() { let _: i64 = metaq::broker::metadata_sync::PROGRESS_EVERY_MS; }
fn _990() { let _: u64 = metaq::broker::metadata_sync::RETRY_MS; }
fn _991(a0: bool, a1: bool, a2: bool, a3: bool) { let _: metaq::broker::metadata_sync::Tables = metaq::broker::metadata_sync::Tables { topics: a0, groups: a1, offsets: a2, delays: a3 }; }
fn _992() { let _ = metaq::broker::metadata_sync::Tables::ALL; }
fn _993(a0: &metaq::broker::metadata_sync::Tables) { let _: bool = <metaq::broker::metadata_sync::Tables>::any_settings(a0); }
fn _994(a0: &metaq::broker::metadata_sync::Tables) { let _: bool = <metaq::broker::metadata_sync::Tables>::any_progress(a0); }
fn _995() where metaq::broker::metadata_sync::Tables: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _996<V>(a0: Vec<std::sync::Arc<V>>, a1: Vec<std::sync::Arc<str>>, a2: bool) { let _: metaq::broker::metadata_sync::TakeOver<V> = metaq::broker::metadata_sync::TakeOver { put: a0, remove: a1, whole: a2 }; }
fn _997(a0: u64) { let _: u64 = metaq::broker::metadata_sync::rest_ms(a0); }
fn _998<V: PartialEq>(a0: (&metaq::broker::metadata_sync::Table<V>, &metaq::proto::body::DataVersion), a1: Option<&metaq::broker::metadata_sync::Table<V>>, a2: (&metaq::broker::metadata_sync::Table<V>, &metaq::proto::body::DataVersion)) { let _: metaq::broker::metadata_sync::TakeOver<V> = metaq::broker::metadata_sync::take_over::<V>(a0, a1, a2); }
fn _999(a0: metaq::broker::metadata_sync::Tables, a1: i64) { let _: bool = metaq::broker::metadata_sync::tells_now(a0, a1); }
fn _1000(a0: bool, a1: u64) { let _: metaq::broker::modules::Decision = metaq::broker::modules::Decision { wanted: a0, fuel: a1 }; }
fn _1001() where metaq::broker::modules::Decision: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1002() { let _: u64 = metaq::broker::modules::FUEL; }
fn _1003() { let _: usize = metaq::broker::modules::MODULES_MAX; }
fn _1004() { let _: usize = metaq::broker::modules::MODULE_BYTES_MAX; }
fn _1005(a0: &metaq::broker::modules::Module, a1: &str, a2: &metaq::proto::message::RecordView<'_>) { let _: metaq::broker::modules::Decision = <metaq::broker::modules::Module>::decide(a0, a1, a2); }
fn _1006() where metaq::broker::modules::Module: Send + Sync {}
fn _1007(a0: String) { let _: metaq::broker::modules::ModuleError = metaq::broker::modules::ModuleError::Invalid { 0: a0 }; }
fn _1008(v: metaq::broker::modules::ModuleError) { use metaq::broker::modules::ModuleError as E; match v { E::NotBuiltIn { .. } | E::Name { .. } | E::TooMany { .. } | E::TooLarge { .. } | E::Invalid { .. } => () } }
fn _1009() where metaq::broker::modules::ModuleError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1010(a0: &mut metaq::broker::modules::Modules, a1: &str, a2: &[u8]) { let _: std::result::Result<(), metaq::broker::modules::ModuleError> = <metaq::broker::modules::Modules>::add(a0, a1, a2); }
fn _1011(a0: &metaq::broker::modules::Modules, a1: &metaq::proto::filter::Filter) { let _: std::result::Result<Option<&metaq::broker::modules::Module>, metaq::broker::BrokerError> = <metaq::broker::modules::Modules>::of(a0, a1); }
fn _1012() where metaq::broker::modules::Modules: Default + Send + Sync {}
fn _1013(a0: i64) { let _: metaq::broker::offsets::Commit = metaq::broker::offsets::Commit::Late { kept: a0 }; }
fn _1014(v: metaq::broker::offsets::Commit) { use metaq::broker::offsets::Commit as E; match v { E::Stored { .. } | E::Resetting { .. } | E::Late { .. } | E::Locked { .. } | E::NoRoom { .. } => () } }
fn _1015() where metaq::broker::offsets::Commit: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1016(a0: String, a1: i32, a2: i64, a3: i64) { let _: metaq::broker::offsets::Lowered = metaq::broker::offsets::Lowered { key: a0, queue_id: a1, was: a2, is: a3 }; }
fn _1017() where metaq::broker::offsets::Lowered: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1018(a0: &mut metaq::broker::offsets::OffsetTable, a1: metaq::proto::body::ConsumerOffsetSerializeWrapper, a2: metaq::broker::offsets::Teller, a3: metaq::env::Millis, a4: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::offsets::OffsetTable>::follow(a0, a1, a2, a3, a4); }
fn _1019(a0: &mut metaq::broker::offsets::OffsetTable, a1: &metaq::proto::body::ConsumerOffsetSerializeWrapper, a2: metaq::env::Millis, a3: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::offsets::OffsetTable>::follow_some(a0, a1, a2, a3); }
fn _1020(a0: &mut metaq::broker::offsets::OffsetTable, a1: impl std::ops::Fn(&str, i32) -> i64) { let _: Vec<metaq::broker::offsets::Lowered> = <metaq::broker::offsets::OffsetTable>::lower_to_ends(a0, a1); }
fn _1021(a0: &mut metaq::broker::offsets::OffsetTable, a1: metaq::env::Millis, a2: impl std::ops::Fn(&str, i32) -> i64) { let _: () = <metaq::broker::offsets::OffsetTable>::master_is_away(a0, a1, a2); }
fn _1022(a0: &mut metaq::broker::offsets::OffsetTable, a1: impl std::ops::Fn(&str) -> bool, a2: metaq::env::Millis) { let _: () = <metaq::broker::offsets::OffsetTable>::forget_told(a0, a1, a2); }
fn _1023(a0: &metaq::broker::offsets::OffsetTable) { let _: bool = <metaq::broker::offsets::OffsetTable>::knows_who_is_new(a0); }
fn _1024(a0: &metaq::broker::offsets::OffsetTable, a1: Option<&str>, a2: usize, a3: metaq::env::Millis) { let _: (metaq::proto::body::ConsumerOffsetSerializeWrapper, Option<String>) = <metaq::broker::offsets::OffsetTable>::kept(a0, a1, a2, a3); }
fn _1025(a0: &mut metaq::broker::offsets::OffsetTable, a1: &metaq::proto::body::ConsumerOffsetSerializeWrapper, a2: impl std::ops::Fn(&str, i32) -> i64, a3: &mut Vec<metaq::broker::Effect>) { let _: usize = <metaq::broker::offsets::OffsetTable>::catch_up(a0, a1, a2, a3); }
fn _1026(a0: metaq::proto::body::ConsumerOffsetSerializeWrapper, a1: u64, a2: usize) { let _: metaq::broker::offsets::OffsetTable = <metaq::broker::offsets::OffsetTable>::load(a0, a1, a2); }
fn _1027(a0: &mut metaq::broker::offsets::OffsetTable, a1: metaq::env::Millis) { let _: metaq::proto::body::ConsumerOffsetSerializeWrapper = <metaq::broker::offsets::OffsetTable>::snapshot(a0, a1); }
fn _1028(a0: &mut metaq::broker::offsets::OffsetTable, a1: Option<&str>, a2: usize, a3: metaq::env::Millis) { let _: (metaq::proto::body::ConsumerOffsetSerializeWrapper, Option<String>) = <metaq::broker::offsets::OffsetTable>::page(a0, a1, a2, a3); }
fn _1029(a0: u64, a1: usize) { let _: metaq::broker::offsets::OffsetTable = <metaq::broker::offsets::OffsetTable>::new(a0, a1); }
fn _1030(a0: metaq::broker::offsets::OffsetTable, a1: metaq::env::Canaries) { let _: metaq::broker::offsets::OffsetTable = <metaq::broker::offsets::OffsetTable>::with_canaries(a0, a1); }
fn _1031(a0: metaq::broker::offsets::OffsetTable, a1: metaq::broker::role::Role) { let _: metaq::broker::offsets::OffsetTable = <metaq::broker::offsets::OffsetTable>::with_role(a0, a1); }
fn _1032(a0: &metaq::broker::offsets::OffsetTable) { let _: u64 = <metaq::broker::offsets::OffsetTable>::changes(a0); }
fn _1033(a0: &mut metaq::broker::offsets::OffsetTable, a1: &str, a2: (&str, i32), a3: i64, a4: (metaq::broker::offsets::Who<'_>, Option<&str>), a5: metaq::env::Millis, a6: &mut Vec<metaq::broker::Effect>) { let _: metaq::broker::offsets::Commit = <metaq::broker::offsets::OffsetTable>::commit(a0, a1, a2, a3, a4, a5, a6); }
fn _1034(a0: &mut metaq::broker::offsets::OffsetTable, a1: metaq::broker::offsets::PullStep<'_>, a2: metaq::env::Millis, a3: &mut Vec<metaq::broker::Effect>) { let _: Option<i64> = <metaq::broker::offsets::OffsetTable>::pull(a0, a1, a2, a3); }
fn _1035(a0: &metaq::broker::offsets::OffsetTable, a1: &str, a2: (&str, i32), a3: bool, a4: metaq::broker::offsets::QueueFacts) { let _: Option<i64> = <metaq::broker::offsets::OffsetTable>::query(a0, a1, a2, a3, a4); }
fn _1036(a0: &mut metaq::broker::offsets::OffsetTable, a1: &str, a2: (&str, i32), a3: i64, a4: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::offsets::OffsetTable>::reset(a0, a1, a2, a3, a4); }
fn _1037(a0: &metaq::broker::offsets::OffsetTable, a1: &str, a2: (&str, i32)) { let _: bool = <metaq::broker::offsets::OffsetTable>::is_resetting(a0, a1, a2); }
fn _1038(a0: &metaq::broker::offsets::OffsetTable, a1: &str, a2: &str, a3: i32) { let _: Option<i64> = <metaq::broker::offsets::OffsetTable>::committed_offset(a0, a1, a2, a3); }
fn _1039(a0: &metaq::broker::offsets::OffsetTable, a1: &str, a2: &str, a3: i32) { let _: Option<i64> = <metaq::broker::offsets::OffsetTable>::pulled_offset(a0, a1, a2, a3); }
fn _1040<'a>(a0: &'a metaq::broker::offsets::OffsetTable, a1: &str, a2: &str) { let _: _ = <metaq::broker::offsets::OffsetTable>::offsets(a0, a1, a2); }
fn _1041<'a>(a0: &'a metaq::broker::offsets::OffsetTable, a1: &str) { let _: _ = <metaq::broker::offsets::OffsetTable>::topics_of(a0, a1); }
fn _1042<'a>(a0: &'a metaq::broker::offsets::OffsetTable, a1: &'a str) { let _: _ = <metaq::broker::offsets::OffsetTable>::groups_of(a0, a1); }
fn _1043(a0: &mut metaq::broker::offsets::OffsetTable, a1: &str, a2: &str, a3: &[&str], a4: &mut Vec<metaq::broker::Effect>) { let _: usize = <metaq::broker::offsets::OffsetTable>::clone_group(a0, a1, a2, a3, a4); }
fn _1044(a0: &mut metaq::broker::offsets::OffsetTable, a1: &str) { let _: () = <metaq::broker::offsets::OffsetTable>::remove_topic(a0, a1); }
fn _1045(a0: &mut metaq::broker::offsets::OffsetTable, a1: &str) { let _: () = <metaq::broker::offsets::OffsetTable>::remove_group(a0, a1); }
fn _1046(a0: &mut metaq::broker::offsets::OffsetTable) { let _: bool = <metaq::broker::offsets::OffsetTable>::take_dirty(a0); }
fn _1047(a0: &mut metaq::broker::offsets::OffsetTable) { let _: () = <metaq::broker::offsets::OffsetTable>::mark_dirty(a0); }
fn _1048(a0: &metaq::broker::offsets::OffsetTable) { let _: usize = <metaq::broker::offsets::OffsetTable>::len(a0); }
fn _1049(a0: &metaq::broker::offsets::OffsetTable) { let _: bool = <metaq::broker::offsets::OffsetTable>::is_empty(a0); }
fn _1050() where metaq::broker::offsets::OffsetTable: Send + Sync + std::fmt::Debug {}
fn _1051<'a>(a0: &'a str, a1: &'a std::sync::Arc<str>, a2: i32, a3: i64, a4: Option<i64>, a5: metaq::broker::offsets::Who<'a>, a6: Option<&'a str>) { let _: metaq::broker::offsets::PullStep<'a> = metaq::broker::offsets::PullStep { group: a0, topic: a1, queue_id: a2, from: a3, commit: a4, by: a5, holder: a6 }; }
fn _1052<'a>() where metaq::broker::offsets::PullStep<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _1053(a0: bool, a1: i64, a2: i64, a3: bool) { let _: metaq::broker::offsets::QueueFacts = metaq::broker::offsets::QueueFacts { topic_exists: a0, min: a1, max: a2, first_is_recent: a3 }; }
fn _1054() where metaq::broker::offsets::QueueFacts: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1055() { let _: u64 = metaq::broker::offsets::RESET_GUARD_MS; }
fn _1056(a0: i64) { let _: metaq::broker::offsets::ResetRequest = metaq::broker::offsets::ResetRequest::AtTime { found: a0 }; }
fn _1057(a0: i64) { let _: metaq::broker::offsets::ResetRequest = metaq::broker::offsets::ResetRequest::Offset { 0: a0 }; }
fn _1058(v: metaq::broker::offsets::ResetRequest) { use metaq::broker::offsets::ResetRequest as E; match v { E::Latest { .. } | E::AtTime { .. } | E::Offset { .. } => () } }
fn _1059() where metaq::broker::offsets::ResetRequest: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1060(v: metaq::broker::offsets::Teller) { use metaq::broker::offsets::Teller as E; match v { E::Same { .. } | E::Restarted { .. } | E::Unknown { .. } => () } }
fn _1061() where metaq::broker::offsets::Teller: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1062<'a>(a0: &'a std::sync::Arc<str>) { let _: metaq::broker::offsets::Who<'a> = metaq::broker::offsets::Who::Member { 0: a0 }; }
fn _1063<'a>(v: metaq::broker::offsets::Who<'a>) { use metaq::broker::offsets::Who as E; match v { E::Member { .. } | E::Other { .. } => () } }
fn _1064<'a>() where metaq::broker::offsets::Who<'a>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1065(a0: (&str, bool), a1: (&str, Option<&metaq::broker::topics::TopicView>), a2: (i32, Option<i64>), a3: i64) { let _: std::result::Result<(), metaq::broker::BrokerError> = metaq::broker::offsets::check_commit(a0, a1, a2, a3); }
fn _1066(a0: &mut metaq::proto::body::ConsumerOffsetSerializeWrapper, a1: impl std::ops::Fn(&str, i32) -> i64) { let _: Vec<metaq::broker::offsets::Lowered> = metaq::broker::offsets::lower_to_ends(a0, a1); }
fn _1067(a0: metaq::broker::offsets::ResetRequest, a1: i64, a2: i64) { let _: std::result::Result<i64, metaq::broker::BrokerError> = metaq::broker::offsets::reset_target(a0, a1, a2); }
fn _1068(a0: i32, a1: &'static str, a2: i64, a3: i64, a4: i64) { let _: metaq::broker::pull::Answer = metaq::broker::pull::Answer { code: a0, remark: a1, next: a2, min: a3, max: a4 }; }
fn _1069() where metaq::broker::pull::Answer: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1070<'a>(a0: &'a metaq::proto::filter::Filter, a1: &'a metaq::broker::modules::Modules) { let _: std::result::Result<metaq::broker::pull::Chosen<'a>, metaq::broker::BrokerError> = <metaq::broker::pull::Chosen<'a>>::new(a0, a1); }
fn _1071<'a>() where metaq::broker::pull::Chosen<'a>: Send + Sync {}
fn _1072(a0: &mut metaq::broker::pull::Expressions, a1: metaq::proto::filter::ExpressionType, a2: &str) { let _: std::result::Result<std::sync::Arc<metaq::proto::filter::Filter>, metaq::broker::BrokerError> = <metaq::broker::pull::Expressions>::filter(a0, a1, a2); }
fn _1073() where metaq::broker::pull::Expressions: Default + Send + Sync + std::fmt::Debug {}
fn _1074<'a>(a0: bool, a1: &'a str, a2: &'a str, a3: i32, a4: i32, a5: Option<&'a str>, a6: i64, a7: Option<&'a str>, a8: metaq::env::ConnectionId, a9: std::net::SocketAddr) { let _: metaq::broker::pull::PullRequest<'a> = metaq::broker::pull::PullRequest { lite: a0, group: a1, topic: a2, queue_id: a3, sys_flag: a4, subscription: a5, sub_version: a6, expression_type: a7, connection: a8, peer: a9 }; }
fn _1075(a0: &metaq::broker::pull::PullRequest<'_>) { let _: bool = <metaq::broker::pull::PullRequest<'_>>::may_wait(a0); }
fn _1076(a0: &metaq::broker::pull::PullRequest<'_>) { let _: Option<(metaq::proto::filter::ExpressionType, &str, i64)> = <metaq::broker::pull::PullRequest<'_>>::own_expression(a0); }
fn _1077(a0: &metaq::broker::pull::PullRequest<'_>) { let _: bool = <metaq::broker::pull::PullRequest<'_>>::commits(a0); }
fn _1078<'a>() where metaq::broker::pull::PullRequest<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _1079(a0: String, a1: bool, a2: bool, a3: bool, a4: bool, a5: bool, a6: metaq::broker::role::Role) { let _: metaq::broker::pull::PullRules = metaq::broker::pull::PullRules { address: a0, readable: a1, lite_pull: a2, property_filter: a3, slave_read: a4, offset_check_in_slave: a5, role: a6 }; }
fn _1080() where metaq::broker::pull::PullRules: Clone + Send + Sync + std::fmt::Debug {}
fn _1081(a0: metaq::broker::pull::ReadStatus, a1: i64, a2: i64, a3: i64, a4: i64, a5: bool) { let _: metaq::broker::pull::Read = metaq::broker::pull::Read { status: a0, from: a1, examined_to: a2, min: a3, max: a4, far_behind: a5 }; }
fn _1082() where metaq::broker::pull::Read: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1083(v: metaq::broker::pull::ReadStatus) { use metaq::broker::pull::ReadStatus as E; match v { E::Found { .. } | E::NoMatchedMessage { .. } | E::MessageWasRemoving { .. } | E::OffsetFoundNull { .. } | E::OffsetOverflowOne { .. } | E::OffsetOverflowBadly { .. } | E::OffsetTooSmall { .. } | E::OffsetReset { .. } | E::NoMessageInQueue { .. } => () } }
fn _1084(a0: metaq::broker::pull::ReadStatus) { let _: &'static str = <metaq::broker::pull::ReadStatus>::name(a0); }
fn _1085() where metaq::broker::pull::ReadStatus: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1086(a0: metaq::broker::pull::Answer) { let _: metaq::broker::pull::Verdict = metaq::broker::pull::Verdict::Answer { 0: a0 }; }
fn _1087(a0: i64) { let _: metaq::broker::pull::Verdict = metaq::broker::pull::Verdict::Wait { from: a0 }; }
fn _1088(v: metaq::broker::pull::Verdict) { use metaq::broker::pull::Verdict as E; match v { E::Answer { .. } | E::Wait { .. } => () } }
fn _1089() where metaq::broker::pull::Verdict: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1090(a0: &metaq::broker::pull::PullRules, a1: &metaq::broker::pull::PullRequest<'_>, a2: Option<&metaq::broker::groups::GroupView>, a3: Option<&metaq::broker::topics::TopicView>, a4: &metaq::broker::clients::ConsumerGroups, a5: &mut metaq::broker::pull::Expressions) { let _: std::result::Result<std::sync::Arc<metaq::proto::filter::Filter>, metaq::broker::BrokerError> = metaq::broker::pull::check(a0, a1, a2, a3, a4, a5); }
fn _1091(a0: &metaq::broker::pull::PullRules, a1: &metaq::proto::filter::ExpressionType, a2: &str) { let _: std::result::Result<metaq::proto::filter::Filter, metaq::broker::BrokerError> = metaq::broker::pull::check_expression(a0, a1, a2); }
fn _1092() { let _: i32 = metaq::broker::pull::flag::CLASS_FILTER; }
fn _1093() { let _: i32 = metaq::broker::pull::flag::COMMIT_OFFSET; }
fn _1094() { let _: i32 = metaq::broker::pull::flag::LITE_PULL; }
fn _1095() { let _: i32 = metaq::broker::pull::flag::SUBSCRIPTION; }
fn _1096() { let _: i32 = metaq::broker::pull::flag::SUSPEND; }
fn _1097(a0: &metaq::broker::pull::PullRules, a1: i64) { let _: i64 = metaq::broker::pull::hold_ms(a0, a1); }
fn _1098(a0: &metaq::broker::pull::PullRules, a1: (&metaq::broker::groups::GroupView, metaq::env::ConnectionId), a2: (&str, i64), a3: &metaq::broker::clients::ConsumerGroups) { let _: std::result::Result<std::sync::Arc<metaq::proto::filter::Filter>, metaq::broker::BrokerError> = metaq::broker::pull::registered_filter(a0, a1, a2, a3); }
fn _1099(a0: &metaq::broker::pull::Read, a1: &metaq::broker::pull::Answer, a2: &str, a3: impl std::ops::FnOnce() -> metaq::broker::QueueKey) { let _: Option<metaq::broker::Effect> = metaq::broker::pull::report_moved(a0, a1, a2, a3); }
fn _1100(a0: &metaq::broker::pull::PullRules, a1: &metaq::broker::groups::GroupView, a2: &metaq::broker::pull::Read) { let _: i64 = metaq::broker::pull::suggested_broker_id(a0, a1, a2); }
fn _1101(a0: &metaq::broker::pull::Read, a1: bool, a2: bool) { let _: metaq::broker::pull::Verdict = metaq::broker::pull::verdict(a0, a1, a2); }
fn _1102(a0: &metaq::broker::pull::PullRules, a1: &metaq::broker::pull::Read, a2: bool, a3: bool) { let _: std::result::Result<metaq::broker::pull::Verdict, metaq::broker::BrokerError> = metaq::broker::pull::verdict_by_role(a0, a1, a2, a3); }
fn _1103() { let _: u64 = metaq::broker::role::MASTER_ID; }
fn _1104(a0: metaq::broker::role::Step) { let _: metaq::broker::role::Progress = metaq::broker::role::Progress::Next { 0: a0 }; }
fn _1105(a0: metaq::broker::role::Step, a1: String) { let _: metaq::broker::role::Progress = metaq::broker::role::Progress::GivenUp { step: a0, why: a1 }; }
fn _1106(v: metaq::broker::role::Progress) { use metaq::broker::role::Progress as E; match v { E::Next { .. } | E::Finished { .. } | E::GivenUp { .. } => () } }
fn _1107() where metaq::broker::role::Progress: Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1108(v: metaq::broker::role::PromoteError) { use metaq::broker::role::PromoteError as E; match v { E::IsMaster { .. } | E::UnderWay { .. } | E::MasterIsThere { .. } => () } }
fn _1109() where metaq::broker::role::PromoteError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1110(a0: &metaq::broker::role::Role, a1: bool) { let _: std::result::Result<metaq::broker::role::Promotion, metaq::broker::role::PromoteError> = <metaq::broker::role::Promotion>::begin(a0, a1); }
fn _1111(a0: &metaq::broker::role::Promotion) { let _: metaq::broker::role::Step = <metaq::broker::role::Promotion>::step(a0); }
fn _1112(a0: &mut metaq::broker::role::Promotion, a1: std::result::Result<(), String>) { let _: metaq::broker::role::Progress = <metaq::broker::role::Promotion>::done(a0, a1); }
fn _1113() where metaq::broker::role::Promotion: Send + Sync + std::fmt::Debug {}
fn _1114() { let _: metaq::broker::role::Role = <metaq::broker::role::Role>::master(); }
fn _1115(a0: u64) { let _: metaq::broker::role::Role = <metaq::broker::role::Role>::slave(a0); }
fn _1116(a0: &metaq::broker::role::Role) { let _: bool = <metaq::broker::role::Role>::takes_writes(a0); }
fn _1117(a0: &metaq::broker::role::Role) { let _: bool = <metaq::broker::role::Role>::is_slave(a0); }
fn _1118(a0: &metaq::broker::role::Role) { let _: u64 = <metaq::broker::role::Role>::broker_id(a0); }
fn _1119(a0: &metaq::broker::role::Role) { let _: bool = <metaq::broker::role::Role>::master_is_registered(a0); }
fn _1120(a0: &metaq::broker::role::Role, a1: bool) { let _: bool = <metaq::broker::role::Role>::set_master_registered(a0, a1); }
fn _1121(a0: &metaq::broker::role::Role) { let _: bool = <metaq::broker::role::Role>::is_changing(a0); }
fn _1122(a0: &metaq::broker::role::Role) { let _: bool = <metaq::broker::role::Role>::fence(a0); }
fn _1123(a0: &metaq::broker::role::Role) { let _: bool = <metaq::broker::role::Role>::is_fenced(a0); }
fn _1124() where metaq::broker::role::Role: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _1125(v: metaq::broker::role::Step) { use metaq::broker::role::Step as E; match v { E::StopFollowing { .. } | E::AskOthers { .. } | E::StopCopying { .. } | E::LowerOffsets { .. } | E::BeginEpoch { .. } | E::LoadTransactions { .. } | E::SaveRole { .. } | E::Supersede { .. } | E::TakeWrites { .. } | E::Register { .. } => () } }
fn _1126() where metaq::broker::role::Step: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1127<'e>(a0: metaq::broker::send::EntryCode, a1: metaq::broker::send::Edits<'e>, a2: &'e str, a3: bool, a4: Option<&'e str>) { let _: metaq::broker::send::BatchItem<'e> = metaq::broker::send::BatchItem { entry_code: a0, edits: a1, unique_key: a2, has_own_key: a3, keys: a4 }; }
fn _1128<'e>() where metaq::broker::send::BatchItem<'e>: Clone + Send + Sync + std::fmt::Debug {}
fn _1129<'a>(v: &metaq::broker::send::BatchPlan<'a>) { if let metaq::broker::send::BatchPlan { topic: a0, queue_id: a1, sys_flag: a2, wait_store: a3, unique_key: a4, .. } = v { let _: &&'a str = a0; let _: &i32 = a1; let _: &i32 = a2; let _: &bool = a3; let _: &Option<&'a str> = a4; } }
fn _1130<'e>(a0: &'e metaq::broker::send::BatchPlan<'_>, a1: &'e metaq::broker::send::SendRules, a2: &'e str, a3: impl std::ops::FnOnce() -> &'e str) { let _: metaq::broker::send::BatchItem<'e> = <metaq::broker::send::BatchPlan<'_>>::item(a0, a1, a2, a3); }
fn _1131<'a>() where metaq::broker::send::BatchPlan<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1132<'a>() where metaq::broker::send::Edits<'a>: Clone + Send + Sync + std::fmt::Debug {}
fn _1133(a0: i64) { let _: metaq::broker::send::EntryCode = metaq::broker::send::EntryCode::Tag { 0: a0 }; }
fn _1134(a0: i64) { let _: metaq::broker::send::EntryCode = metaq::broker::send::EntryCode::DeliverAfter { 0: a0 }; }
fn _1135(v: metaq::broker::send::EntryCode) { use metaq::broker::send::EntryCode as E; match v { E::Tag { .. } | E::DeliverAfter { .. } => () } }
fn _1136() where metaq::broker::send::EntryCode: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1137<'a>(a0: Option<&'a metaq::broker::groups::GroupView>, a1: bool) { let _: metaq::broker::send::RetryFacts<'a> = metaq::broker::send::RetryFacts { group: a0, holds_any_lock: a1 }; }
fn _1138<'a>() where metaq::broker::send::RetryFacts<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _1139<'a>(v: &metaq::broker::send::SendPlan<'a>) { if let metaq::broker::send::SendPlan { target: a0, reply_queue_id: a1, sys_flag: a2, entry_code: a3, wait_store: a4, unique_key: a5, keys: a6, .. } = v { let _: &metaq::broker::send::Target<'a> = a0; let _: &i32 = a1; let _: &i32 = a2; let _: &metaq::broker::send::EntryCode = a3; let _: &bool = a4; let _: &Option<&'a str> = a5; let _: &Option<&'a str> = a6; } }
fn _1140<'a, 'e>(a0: &'e metaq::broker::send::SendPlan<'a>, a1: &'e metaq::broker::send::SendRules, a2: &'e str) { let _: metaq::broker::send::Edits<'e> = <metaq::broker::send::SendPlan<'a>>::edits(a0, a1, a2); }
fn _1141<'a>() where metaq::broker::send::SendPlan<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1142<'a>(a0: &'a str, a1: i32, a2: i32, a3: &'a str, a4: i32, a5: Option<i32>, a6: &'a [u8], a7: i32, a8: std::net::SocketAddr) { let _: metaq::broker::send::SendRequest<'a> = metaq::broker::send::SendRequest { topic: a0, queue_id: a1, sys_flag: a2, properties: a3, reconsume_times: a4, max_reconsume_times: a5, body: a6, client_version: a7, peer: a8 }; }
fn _1143<'a>() where metaq::broker::send::SendRequest<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _1144(a0: String, a1: String, a2: bool, a3: String, a4: String, a5: u32, a6: bool, a7: metaq::broker::role::Role, a8: metaq::env::Millis, a9: metaq::proto::message::DelayLevels, a10: bool, a11: metaq::broker::timer::TimerRules) { let _: metaq::broker::send::SendRules = metaq::broker::send::SendRules { cluster: a0, region: a1, trace_on: a2, stamps: a3, address: a4, body_bytes_max: a5, writable: a6, role: a7, accept_from: a8, levels: a9, reject_transactions: a10, timer: a11 }; }
fn _1145(a0: &metaq::broker::send::SendRules, a1: &metaq::broker::send::SendRequest<'_>, a2: impl std::ops::FnOnce() -> metaq::env::Millis) { let _: std::result::Result<(), metaq::broker::BrokerError> = <metaq::broker::send::SendRules>::precheck(a0, a1, a2); }
fn _1146<'a>(a0: &metaq::broker::send::SendRules, a1: &metaq::broker::send::SendRequest<'a>, a2: &metaq::broker::topics::TopicView, a3: Option<metaq::broker::send::RetryFacts<'_>>, a4: u64, a5: impl std::ops::FnOnce() -> metaq::env::Millis) { let _: std::result::Result<metaq::broker::send::SendPlan<'a>, metaq::broker::BrokerError> = <metaq::broker::send::SendRules>::plan(a0, a1, a2, a3, a4, a5); }
fn _1147<'a>(a0: &metaq::broker::send::SendRules, a1: &metaq::broker::send::SendRequest<'a>, a2: &metaq::broker::topics::TopicView, a3: u64) { let _: std::result::Result<metaq::broker::send::BatchPlan<'a>, metaq::broker::BrokerError> = <metaq::broker::send::SendRules>::plan_batch(a0, a1, a2, a3); }
fn _1148(a0: &metaq::broker::send::SendRules) { let _: metaq::broker::BrokerError = <metaq::broker::send::SendRules>::illegal(a0); }
fn _1149(a0: &metaq::broker::send::SendRules, a1: &str) { let _: std::result::Result<(), metaq::broker::BrokerError> = <metaq::broker::send::SendRules>::check_properties(a0, a1); }
fn _1150(a0: &metaq::broker::send::SendRules, a1: &[u8]) { let _: std::result::Result<(), metaq::broker::BrokerError> = <metaq::broker::send::SendRules>::check_body(a0, a1); }
fn _1151() where metaq::broker::send::SendRules: Clone + Send + Sync + std::fmt::Debug {}
fn _1152<'a>(a0: &'a str, a1: i32) { let _: metaq::broker::send::Target<'a> = metaq::broker::send::Target::Asked { topic: a0, queue_id: a1 }; }
fn _1153<'a>(a0: String) { let _: metaq::broker::send::Target<'a> = metaq::broker::send::Target::DeadLetters { topic: a0 }; }
fn _1154<'a>(a0: i32) { let _: metaq::broker::send::Target<'a> = metaq::broker::send::Target::Delayed { queue_id: a0 }; }
fn _1155<'a>(a0: metaq::broker::timer::DueSecond, a1: bool) { let _: metaq::broker::send::Target<'a> = metaq::broker::send::Target::Timed { due: a0, recalls: a1 }; }
fn _1156<'a>(v: metaq::broker::send::Target<'a>) { use metaq::broker::send::Target as E; match v { E::Asked { .. } | E::DeadLetters { .. } | E::Delayed { .. } | E::Half { .. } | E::Timed { .. } => () } }
fn _1157(a0: &metaq::broker::send::Target<'_>) { let _: usize = <metaq::broker::send::Target<'_>>::properties_max(a0); }
fn _1158(a0: &metaq::broker::send::Target<'_>) { let _: (&str, i32) = <metaq::broker::send::Target<'_>>::place(a0); }
fn _1159<'a>() where metaq::broker::send::Target<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1160(a0: &str, a1: bool, a2: &str) { let _: String = metaq::broker::send::stamps(a0, a1, a2); }
fn _1161(a0: i32) { let _: metaq::broker::send_back::RetryQueues = metaq::broker::send_back::RetryQueues { count: a0 }; }
fn _1162() where metaq::broker::send_back::RetryQueues: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1163(a0: String, a1: i32, a2: String, a3: i32, a4: metaq::broker::send::EntryCode) { let _: metaq::broker::send_back::SendBackPlan = metaq::broker::send_back::SendBackPlan { topic: a0, queue_id: a1, properties: a2, reconsume_times: a3, entry_code: a4 }; }
fn _1164() where metaq::broker::send_back::SendBackPlan: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1165<'a>(a0: i64, a1: &'a str, a2: i32, a3: Option<i32>, a4: i32) { let _: metaq::broker::send_back::SendBackRequest<'a> = metaq::broker::send_back::SendBackRequest { offset: a0, group: a1, delay_level: a2, max_reconsume_times: a3, client_version: a4 }; }
fn _1166<'a>() where metaq::broker::send_back::SendBackRequest<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _1167(a0: &metaq::broker::send::SendRules, a1: &metaq::broker::send_back::SendBackRequest<'_>, a2: &metaq::broker::groups::GroupView, a3: &metaq::broker::topics::TopicView, a4: &metaq::proto::message::RecordView<'_>, a5: &str, a6: u64) { let _: std::result::Result<metaq::broker::send_back::SendBackPlan, metaq::broker::BrokerError> = metaq::broker::send_back::plan(a0, a1, a2, a3, a4, a5, a6); }
fn _1168(a0: &metaq::broker::send::SendRules, a1: &metaq::broker::send_back::SendBackRequest<'_>, a2: Option<&metaq::broker::groups::GroupView>) { let _: std::result::Result<Option<metaq::broker::send_back::RetryQueues>, metaq::broker::BrokerError> = metaq::broker::send_back::precheck(a0, a1, a2); }
fn _1169(a0: i64) { let _: metaq::broker::timer::DueSecond = metaq::broker::timer::DueSecond { 0: a0 }; }
fn _1170(a0: metaq::env::Millis) { let _: metaq::broker::timer::DueSecond = <metaq::broker::timer::DueSecond>::at(a0); }
fn _1171(a0: i64) { let _: metaq::broker::timer::DueSecond = <metaq::broker::timer::DueSecond>::of_out_ms(a0); }
fn _1172(a0: metaq::broker::timer::DueSecond) { let _: i64 = <metaq::broker::timer::DueSecond>::out_ms(a0); }
fn _1173(a0: metaq::broker::timer::DueSecond) { let _: metaq::env::Millis = <metaq::broker::timer::DueSecond>::deliver_at(a0); }
fn _1174(a0: metaq::broker::timer::DueSecond) { let _: metaq::env::Millis = <metaq::broker::timer::DueSecond>::begins(a0); }
fn _1175(a0: metaq::env::Millis) { let _: metaq::broker::timer::DueSecond = <metaq::broker::timer::DueSecond>::last_begun(a0); }
fn _1176() where metaq::broker::timer::DueSecond: Clone + Copy + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn _1177<L: metaq::store::timer::UnitLog>(a0: L, a1: metaq::env::Canaries) { let _: std::io::Result<metaq::broker::timer::Timer<L>> = <metaq::broker::timer::Timer<L>>::open(a0, a1); }
fn _1178<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>) { let _: metaq::proto::PhysicalOffset = <metaq::broker::timer::Timer<L>>::scan_from(a0); }
fn _1179<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>, a1: &std::collections::BTreeSet<u64>, a2: metaq::proto::PhysicalOffset) { let _: std::io::Result<()> = <metaq::broker::timer::Timer<L>>::adopt_copies(a0, a1, a2); }
fn _1180<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>) { let _: metaq::proto::QueueOffset = <metaq::broker::timer::Timer<L>>::next(a0); }
fn _1181<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>, a1: metaq::store::timer::Pending) { let _: () = <metaq::broker::timer::Timer<L>>::take_in(a0, a1); }
fn _1182<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>, a1: metaq::proto::QueueOffset) { let _: () = <metaq::broker::timer::Timer<L>>::leave_out(a0, a1); }
fn _1183<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>) { let _: std::io::Result<()> = <metaq::broker::timer::Timer<L>>::write(a0); }
fn _1184<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>) { let _: &mut L = <metaq::broker::timer::Timer<L>>::log(a0); }
fn _1185<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>) { let _: u64 = <metaq::broker::timer::Timer<L>>::pending(a0); }
fn _1186<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>) { let _: Option<i64> = <metaq::broker::timer::Timer<L>>::first(a0); }
fn _1187<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>) { let _: u64 = <metaq::broker::timer::Timer<L>>::under_way(a0); }
fn _1188<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>) { let _: _ = <metaq::broker::timer::Timer<L>>::recalls(a0); }
fn _1189<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>, a1: metaq::broker::delay::Now, a2: metaq::proto::PhysicalOffset, a3: usize, a4: &mut Vec<metaq::broker::timer::TimerDue>) { let _: std::io::Result<()> = <metaq::broker::timer::Timer<L>>::due(a0, a1, a2, a3, a4); }
fn _1190<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>) { let _: Option<(i64, Vec<metaq::store::timer::Pending>)> = <metaq::broker::timer::Timer<L>>::unread_recalls(a0); }
fn _1191<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>, a1: i64, a2: Vec<String>) { let _: () = <metaq::broker::timer::Timer<L>>::on_recalls(a0, a1, a2); }
fn _1192<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>, a1: i64) { let _: Option<std::sync::Arc<std::collections::BTreeSet<String>>> = <metaq::broker::timer::Timer<L>>::recalled(a0, a1); }
fn _1193<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>, a1: &metaq::broker::timer::TimerDue, a2: Option<metaq::proto::PhysicalOffset>) { let _: () = <metaq::broker::timer::Timer<L>>::on_done(a0, a1, a2); }
fn _1194<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>, a1: &metaq::broker::timer::TimerDue, a2: metaq::broker::delay::Now) { let _: () = <metaq::broker::timer::Timer<L>>::on_failed(a0, a1, a2); }
fn _1195<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>, a1: metaq::proto::PhysicalOffset, a2: metaq::proto::PhysicalOffset) { let _: std::io::Result<bool> = <metaq::broker::timer::Timer<L>>::settle(a0, a1, a2); }
fn _1196<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>) { let _: std::io::Result<()> = <metaq::broker::timer::Timer<L>>::delete_files(a0); }
fn _1197<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>) { let _: bool = <metaq::broker::timer::Timer<L>>::first_file_is_dead(a0); }
fn _1198<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>, a1: metaq::broker::delay::Now) { let _: Option<metaq::env::Millis> = <metaq::broker::timer::Timer<L>>::wake_at(a0, a1); }
fn _1199<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>) { let _: bool = <metaq::broker::timer::Timer<L>>::is_used(a0); }
fn _1200<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>) { let _: bool = <metaq::broker::timer::Timer<L>>::is_busy(a0); }
fn _1201<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>) { let _: std::io::Result<Option<metaq::proto::PhysicalOffset>> = <metaq::broker::timer::Timer<L>>::oldest_record(a0); }
fn _1202<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>, a1: metaq::proto::PhysicalOffset, a2: metaq::proto::PhysicalOffset, a3: metaq::proto::PhysicalOffset) { let _: std::io::Result<()> = <metaq::broker::timer::Timer<L>>::start_trim(a0, a1, a2, a3); }
fn _1203<L: metaq::store::timer::UnitLog>(a0: &metaq::broker::timer::Timer<L>) { let _: bool = <metaq::broker::timer::Timer<L>>::is_trimming(a0); }
fn _1204<L: metaq::store::timer::UnitLog>(a0: &mut metaq::broker::timer::Timer<L>, a1: metaq::env::Millis, a2: usize, a3: &mut Vec<metaq::broker::timer::TimerDue>) { let _: () = <metaq::broker::timer::Timer<L>>::due_for_trim(a0, a1, a2, a3); }
fn _1205<'a>(a0: Option<&'a str>, a1: Option<&'a str>, a2: Option<&'a str>, a3: bool, a4: bool) { let _: metaq::broker::timer::TimerAsk<'a> = metaq::broker::timer::TimerAsk { delay_sec: a0, delay_ms: a1, deliver_ms: a2, recalls: a3, has_waited: a4 }; }
fn _1206(a0: &metaq::broker::timer::TimerAsk<'_>) { let _: bool = <metaq::broker::timer::TimerAsk<'_>>::is_timed(a0); }
fn _1207<'a>() where metaq::broker::timer::TimerAsk<'a>: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1208(a0: metaq::store::timer::UnitPosition, a1: metaq::store::timer::Pending) { let _: metaq::broker::timer::TimerDue = metaq::broker::timer::TimerDue { at: a0, pending: a1 }; }
fn _1209() where metaq::broker::timer::TimerDue: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1210(a0: bool, a1: i64) { let _: metaq::broker::timer::TimerRules = metaq::broker::timer::TimerRules { enabled: a0, delay_ms_max: a1 }; }
fn _1211(a0: &metaq::broker::timer::TimerRules, a1: &metaq::broker::timer::TimerAsk<'_>, a2: metaq::env::Millis) { let _: std::result::Result<Option<metaq::broker::timer::DueSecond>, metaq::broker::BrokerError> = <metaq::broker::timer::TimerRules>::due(a0, a1, a2); }
fn _1212() where metaq::broker::timer::TimerRules: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1213() { let _: i64 = metaq::broker::timer::accept::PRECISION_MS; }
fn _1214() { let _: &[u8] = metaq::broker::timer::record::RECALL_BODY; }
fn _1215() { let _: &str = metaq::broker::timer::record::RECALL_TAG; }
fn _1216() { let _: [&str; 4] = metaq::broker::timer::record::REPLACED; }
fn _1217() { let _: i64 = metaq::broker::timer::record::ROLL_WINDOW_SEC; }
fn _1218() { let _: u32 = metaq::broker::timer::record::TIMER_QUEUE; }
fn _1219(a0: &metaq::proto::message::RecordView<'_>) { let _: Option<u64> = metaq::broker::timer::record::copied_number(a0); }
fn _1220<'a>(a0: &metaq::proto::message::RecordView<'a>, a1: &metaq::store::timer::Pending, a2: bool, a3: metaq::env::Millis, a4: &mut String) { let _: std::result::Result<metaq::broker::delay::DueMessage<'a>, metaq::broker::delay::DueError> = metaq::broker::timer::record::copy_of(a0, a1, a2, a3, a4); }
fn _1221(a0: &metaq::proto::message::RecordView<'_>, a1: metaq::proto::QueueOffset, a2: metaq::env::Millis) { let _: std::result::Result<metaq::store::timer::Pending, metaq::broker::delay::DueError> = metaq::broker::timer::record::pending(a0, a1, a2); }
fn _1222(a0: &str) { let _: Option<String> = metaq::broker::timer::record::recall_name(a0); }
fn _1223(a0: &metaq::proto::message::RecallHandle, a1: &str, a2: metaq::broker::timer::DueSecond, a3: metaq::env::Millis) { let _: String = metaq::broker::timer::record::recall_text(a0, a1, a2, a3); }
fn _1224<'a>(a0: &'a str, a1: &'a str, a2: i32, a3: i32) { let _: metaq::broker::topics::FirstSend<'a> = metaq::broker::topics::FirstSend { topic: a0, default_topic: a1, default_topic_queue_nums: a2, sys_flag: a3 }; }
fn _1225<'a>() where metaq::broker::topics::FirstSend<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _1226() { let _: i32 = metaq::broker::topics::QUEUES_MAX; }
fn _1227(a0: bool, a1: bool, a2: usize) { let _: metaq::broker::topics::TopicRules = metaq::broker::topics::TopicRules { auto_create: a0, validate_system: a1, topics_max: a2 }; }
fn _1228() where metaq::broker::topics::TopicRules: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _1229(a0: &mut metaq::broker::topics::TopicTable, a1: &str, a2: metaq::env::Millis, a3: &mut Vec<metaq::broker::Effect>) { let _: std::result::Result<(), metaq::broker::BrokerError> = <metaq::broker::topics::TopicTable>::delete(a0, a1, a2, a3); }
fn _1230(a0: &mut metaq::broker::topics::TopicTable, a1: &str) { let _: () = <metaq::broker::topics::TopicTable>::on_deleted(a0, a1); }
fn _1231(a0: &mut metaq::broker::topics::TopicTable, a1: metaq::proto::body::TopicConfigSerializeWrapper, a2: bool, a3: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::topics::TopicTable>::follow(a0, a1, a2, a3); }
fn _1232(a0: metaq::broker::topics::TopicRules, a1: &metaq::proto::message::system::BootOptions<'_>, a2: metaq::proto::body::TopicConfigSerializeWrapper, a3: metaq::env::Millis, a4: &mut Vec<metaq::broker::Effect>) { let _: metaq::broker::topics::TopicTable = <metaq::broker::topics::TopicTable>::new(a0, a1, a2, a3, a4); }
fn _1233(a0: metaq::broker::topics::TopicTable, a1: metaq::broker::role::Role) { let _: metaq::broker::topics::TopicTable = <metaq::broker::topics::TopicTable>::with_role(a0, a1); }
fn _1234(a0: &mut metaq::broker::topics::TopicTable) { let _: () = <metaq::broker::topics::TopicTable>::promote(a0); }
fn _1235(a0: &metaq::broker::topics::TopicTable) { let _: &std::sync::Arc<metaq::broker::directory::Directory<metaq::broker::topics::TopicView>> = <metaq::broker::topics::TopicTable>::directory(a0); }
fn _1236(a0: &mut metaq::broker::topics::TopicTable, a1: metaq::broker::topics::TopicRules) { let _: () = <metaq::broker::topics::TopicTable>::set_rules(a0, a1); }
fn _1237(a0: &metaq::broker::topics::TopicTable, a1: &str) { let _: Option<&std::sync::Arc<metaq::broker::topics::TopicView>> = <metaq::broker::topics::TopicTable>::get(a0, a1); }
fn _1238(a0: &metaq::broker::topics::TopicTable) { let _: _ = <metaq::broker::topics::TopicTable>::iter(a0); }
fn _1239(a0: &metaq::broker::topics::TopicTable) { let _: usize = <metaq::broker::topics::TopicTable>::len(a0); }
fn _1240(a0: &metaq::broker::topics::TopicTable) { let _: bool = <metaq::broker::topics::TopicTable>::is_empty(a0); }
fn _1241(a0: &metaq::broker::topics::TopicTable, a1: &str) { let _: bool = <metaq::broker::topics::TopicTable>::is_system(a0, a1); }
fn _1242(a0: &metaq::broker::topics::TopicTable) { let _: metaq::proto::body::TopicConfigSerializeWrapper = <metaq::broker::topics::TopicTable>::snapshot(a0); }
fn _1243(a0: &metaq::broker::topics::TopicTable, a1: Option<&str>, a2: usize) { let _: (metaq::proto::body::TopicConfigSerializeWrapper, Option<String>) = <metaq::broker::topics::TopicTable>::page(a0, a1, a2); }
fn _1244(a0: &metaq::broker::topics::TopicTable) { let _: u64 = <metaq::broker::topics::TopicTable>::changes(a0); }
fn _1245(a0: &metaq::broker::topics::TopicTable, a1: u64) { let _: Option<metaq::proto::body::TopicConfigSerializeWrapper> = <metaq::broker::topics::TopicTable>::changed_since(a0, a1); }
fn _1246(a0: &metaq::broker::topics::TopicTable, a1: u64) { let _: Option<Vec<(std::sync::Arc<str>, Option<&metaq::proto::body::TopicConfig>)>> = <metaq::broker::topics::TopicTable>::changes_since(a0, a1); }
fn _1247(a0: &metaq::broker::topics::TopicTable) { let _: metaq::proto::body::DataVersion = <metaq::broker::topics::TopicTable>::version(a0); }
fn _1248(a0: &mut metaq::broker::topics::TopicTable, a1: metaq::broker::topics::FirstSend<'_>, a2: metaq::env::Millis, a3: &mut Vec<metaq::broker::Effect>) { let _: std::result::Result<std::sync::Arc<metaq::broker::topics::TopicView>, metaq::broker::BrokerError> = <metaq::broker::topics::TopicTable>::create_on_send(a0, a1, a2, a3); }
fn _1249(a0: &mut metaq::broker::topics::TopicTable, a1: &str, a2: i32, a3: bool, a4: i32, a5: metaq::env::Millis, a6: &mut Vec<metaq::broker::Effect>) { let _: std::result::Result<std::sync::Arc<metaq::broker::topics::TopicView>, metaq::broker::BrokerError> = <metaq::broker::topics::TopicTable>::ensure(a0, a1, a2, a3, a4, a5, a6); }
fn _1250(a0: &metaq::broker::topics::TopicTable, a1: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::topics::TopicTable>::ensure_saved(a0, a1); }
fn _1251(a0: &mut metaq::broker::topics::TopicTable, a1: u64) { let _: () = <metaq::broker::topics::TopicTable>::on_saved(a0, a1); }
fn _1252(a0: &mut metaq::broker::topics::TopicTable, a1: Vec<metaq::proto::body::TopicConfig>, a2: metaq::env::Millis, a3: &mut Vec<metaq::broker::Effect>) { let _: std::result::Result<(), metaq::broker::BrokerError> = <metaq::broker::topics::TopicTable>::update(a0, a1, a2, a3); }
fn _1253<'a>(a0: &mut metaq::broker::topics::TopicTable, a1: impl std::iter::IntoIterator<Item = &'a str>, a2: metaq::env::Millis, a3: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::topics::TopicTable>::set_ordered(a0, a1, a2, a3); }
fn _1254(a0: &mut metaq::broker::topics::TopicTable, a1: metaq::env::Millis, a2: &mut Vec<metaq::broker::Effect>) { let _: () = <metaq::broker::topics::TopicTable>::changed(a0, a1, a2); }
fn _1255() where metaq::broker::topics::TopicTable: Send + Sync + std::fmt::Debug {}
fn _1256(a0: &metaq::broker::topics::TopicView) { let _: &std::sync::Arc<str> = <metaq::broker::topics::TopicView>::name(a0); }
fn _1257(a0: &metaq::broker::topics::TopicView) { let _: &metaq::proto::body::TopicConfig = <metaq::broker::topics::TopicView>::config(a0); }
fn _1258(a0: &metaq::broker::topics::TopicView) { let _: i32 = <metaq::broker::topics::TopicView>::read_queues(a0); }
fn _1259(a0: &metaq::broker::topics::TopicView) { let _: i32 = <metaq::broker::topics::TopicView>::write_queues(a0); }
fn _1260(a0: &metaq::broker::topics::TopicView) { let _: i32 = <metaq::broker::topics::TopicView>::queues(a0); }
fn _1261(a0: &metaq::broker::topics::TopicView, a1: i32) { let _: bool = <metaq::broker::topics::TopicView>::has_queue(a0, a1); }
fn _1262(a0: &metaq::broker::topics::TopicView) { let _: bool = <metaq::broker::topics::TopicView>::is_readable(a0); }
fn _1263(a0: &metaq::broker::topics::TopicView) { let _: bool = <metaq::broker::topics::TopicView>::is_writable(a0); }
fn _1264(a0: &metaq::broker::topics::TopicView) { let _: bool = <metaq::broker::topics::TopicView>::is_template(a0); }
fn _1265(a0: &metaq::broker::topics::TopicView) { let _: bool = <metaq::broker::topics::TopicView>::is_order(a0); }
fn _1266(a0: &metaq::broker::topics::TopicView, a1: i64) { let _: i64 = <metaq::broker::topics::TopicView>::deduplication_ms(a0, a1); }
fn _1267(a0: &metaq::broker::topics::TopicView) { let _: bool = <metaq::broker::topics::TopicView>::is_compaction(a0); }
fn _1268() where metaq::broker::topics::TopicView: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1269(a0: &metaq::proto::body::TopicConfig, a1: i64) { let _: i64 = metaq::broker::topics::deduplication_ms(a0, a1); }
fn _1270(a0: u64, a1: u32, a2: u64) { let _: metaq::broker::transaction::CheckRules = metaq::broker::transaction::CheckRules { timeout_ms: a0, checks_max: a1, age_max_ms: a2 }; }
fn _1271() where metaq::broker::transaction::CheckRules: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1272(v: metaq::broker::transaction::Decision) { use metaq::broker::transaction::Decision as E; match v { E::Commit { .. } | E::Rollback { .. } | E::GivenUp { .. } => () } }
fn _1273() where metaq::broker::transaction::Decision: Clone + Copy + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn _1274(a0: metaq::proto::QueueOffset, a1: metaq::proto::PhysicalOffset, a2: metaq::broker::transaction::DueKind) { let _: metaq::broker::transaction::Due = metaq::broker::transaction::Due { half: a0, position: a1, kind: a2 }; }
fn _1275() where metaq::broker::transaction::Due: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1276(v: metaq::broker::transaction::DueKind) { use metaq::broker::transaction::DueKind as E; match v { E::Ask { .. } | E::GiveUp { .. } => () } }
fn _1277() where metaq::broker::transaction::DueKind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1278(a0: metaq::broker::transaction::TransactionId, a1: metaq::proto::QueueOffset, a2: bool) { let _: metaq::broker::transaction::End = metaq::broker::transaction::End { id: a0, offset: a1, from_check: a2 }; }
fn _1279() where metaq::broker::transaction::End: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1280(a0: metaq::broker::transaction::TransactionId, a1: metaq::broker::transaction::Place, a2: Option<metaq::proto::QueueOffset>, a3: u32, a4: Option<u64>, a5: metaq::env::Millis) { let _: metaq::broker::transaction::Half = metaq::broker::transaction::Half { id: a0, place: a1, first: a2, checks: a3, immunity_ms: a4, since: a5 }; }
fn _1281() where metaq::broker::transaction::Half: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1282(v: metaq::broker::transaction::HalfError) { use metaq::broker::transaction::HalfError as E; match v { E::OtherRecord { .. } | E::NoTransaction { .. } => () } }
fn _1283(a0: metaq::broker::transaction::HalfError) { let _: &'static str = <metaq::broker::transaction::HalfError>::why(a0); }
fn _1284() where metaq::broker::transaction::HalfError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1285(a0: metaq::broker::transaction::TransactionId, a1: Option<metaq::proto::QueueOffset>, a2: u32, a3: Option<u64>) { let _: metaq::broker::transaction::HalfFacts = metaq::broker::transaction::HalfFacts { id: a0, first: a1, checks: a2, immunity_ms: a3 }; }
fn _1286() where metaq::broker::transaction::HalfFacts: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1287(a0: metaq::broker::transaction::Progress, a1: metaq::env::Canaries) { let _: metaq::broker::transaction::HalfLedger = <metaq::broker::transaction::HalfLedger>::new(a0, a1); }
fn _1288(a0: &metaq::broker::transaction::HalfLedger) { let _: metaq::proto::QueueOffset = <metaq::broker::transaction::HalfLedger>::next(a0); }
fn _1289(a0: &metaq::broker::transaction::HalfLedger) { let _: usize = <metaq::broker::transaction::HalfLedger>::open(a0); }
fn _1290(a0: &mut metaq::broker::transaction::HalfLedger, a1: metaq::proto::QueueOffset) { let _: () = <metaq::broker::transaction::HalfLedger>::on_read_to(a0, a1); }
fn _1291(a0: &mut metaq::broker::transaction::HalfLedger, a1: metaq::broker::transaction::Half) { let _: () = <metaq::broker::transaction::HalfLedger>::on_half(a0, a1); }
fn _1292(a0: &metaq::broker::transaction::HalfLedger, a1: &metaq::broker::transaction::TransactionId, a2: metaq::proto::PhysicalOffset) { let _: bool = <metaq::broker::transaction::HalfLedger>::has_ended_below(a0, a1, a2); }
fn _1293(a0: &metaq::broker::transaction::HalfLedger, a1: &metaq::broker::transaction::End, a2: metaq::env::Millis) { let _: metaq::broker::transaction::Verdict = <metaq::broker::transaction::HalfLedger>::on_end(a0, a1, a2); }
fn _1294(a0: &metaq::broker::transaction::HalfLedger, a1: metaq::proto::QueueOffset) { let _: Vec<metaq::proto::QueueOffset> = <metaq::broker::transaction::HalfLedger>::op_of(a0, a1); }
fn _1295(a0: &metaq::broker::transaction::HalfLedger, a1: metaq::proto::QueueOffset) { let _: metaq::proto::QueueOffset = <metaq::broker::transaction::HalfLedger>::first_of(a0, a1); }
fn _1296(a0: &metaq::broker::transaction::HalfLedger, a1: metaq::proto::QueueOffset) { let _: u32 = <metaq::broker::transaction::HalfLedger>::checks_of(a0, a1); }
fn _1297(a0: &mut metaq::broker::transaction::HalfLedger, a1: metaq::proto::QueueOffset, a2: metaq::broker::transaction::Decision, a3: metaq::broker::transaction::Place) { let _: () = <metaq::broker::transaction::HalfLedger>::on_ended(a0, a1, a2, a3); }
fn _1298(a0: &mut metaq::broker::transaction::HalfLedger, a1: metaq::proto::QueueOffset, a2: metaq::broker::transaction::Place, a3: bool) { let _: () = <metaq::broker::transaction::HalfLedger>::on_put_again(a0, a1, a2, a3); }
fn _1299(a0: &mut metaq::broker::transaction::HalfLedger, a1: metaq::proto::QueueOffset) { let _: () = <metaq::broker::transaction::HalfLedger>::on_not_asked(a0, a1); }
fn _1300(a0: &mut metaq::broker::transaction::HalfLedger, a1: metaq::proto::QueueOffset) { let _: () = <metaq::broker::transaction::HalfLedger>::on_lost(a0, a1); }
fn _1301(a0: &metaq::broker::transaction::HalfLedger, a1: std::ops::Range<metaq::proto::QueueOffset>, a2: usize, a3: &metaq::broker::transaction::CheckRules, a4: metaq::env::Millis) { let _: Vec<metaq::broker::transaction::Due> = <metaq::broker::transaction::HalfLedger>::due(a0, a1, a2, a3, a4); }
fn _1302(a0: &mut metaq::broker::transaction::HalfLedger, a1: metaq::proto::QueueOffset, a2: &[metaq::proto::QueueOffset]) { let _: () = <metaq::broker::transaction::HalfLedger>::on_op(a0, a1, a2); }
fn _1303(a0: &mut metaq::broker::transaction::HalfLedger, a1: Option<&metaq::broker::transaction::TransactionId>, a2: metaq::proto::PhysicalOffset, a3: metaq::proto::PhysicalOffset) { let _: bool = <metaq::broker::transaction::HalfLedger>::on_committed_before(a0, a1, a2, a3); }
fn _1304(a0: &metaq::broker::transaction::HalfLedger) { let _: Vec<metaq::proto::QueueOffset> = <metaq::broker::transaction::HalfLedger>::owed(a0); }
fn _1305(a0: &mut metaq::broker::transaction::HalfLedger, a1: metaq::proto::QueueOffset, a2: &[metaq::proto::QueueOffset]) { let _: () = <metaq::broker::transaction::HalfLedger>::on_paid(a0, a1, a2); }
fn _1306(a0: &mut metaq::broker::transaction::HalfLedger) { let _: metaq::broker::transaction::Progress = <metaq::broker::transaction::HalfLedger>::progress(a0); }
fn _1307(a0: &metaq::broker::transaction::HalfLedger) { let _: _ = <metaq::broker::transaction::HalfLedger>::standing(a0); }
fn _1308(a0: &metaq::broker::transaction::HalfLedger, a1: metaq::proto::QueueOffset) { let _: Option<&metaq::broker::transaction::TransactionId> = <metaq::broker::transaction::HalfLedger>::id_of(a0, a1); }
fn _1309(a0: &metaq::broker::transaction::HalfLedger, a1: &metaq::broker::transaction::TransactionId) { let _: bool = <metaq::broker::transaction::HalfLedger>::is_open(a0, a1); }
fn _1310() where metaq::broker::transaction::HalfLedger: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _1311() { let _: &str = metaq::broker::transaction::OP_PROPERTIES; }
fn _1312() { let _: &str = metaq::broker::transaction::OP_TAG; }
fn _1313(a0: metaq::proto::QueueOffset, a1: metaq::proto::PhysicalOffset) { let _: metaq::broker::transaction::Place = metaq::broker::transaction::Place { offset: a0, position: a1 }; }
fn _1314() where metaq::broker::transaction::Place: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1315(a0: metaq::proto::QueueOffset, a1: metaq::proto::QueueOffset) { let _: metaq::broker::transaction::Progress = metaq::broker::transaction::Progress { half: a0, op: a1 }; }
fn _1316() where metaq::broker::transaction::Progress: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1317() { let _: u64 = metaq::broker::transaction::ROLL_DISTANCE; }
fn _1318(a0: std::sync::Arc<str>, a1: Box<str>, a2: Box<str>) { let _: metaq::broker::transaction::TransactionId = metaq::broker::transaction::TransactionId { group: a0, key: a1, topic: a2 }; }
fn _1319() where metaq::broker::transaction::TransactionId: Clone + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn _1320(a0: metaq::proto::QueueOffset) { let _: metaq::broker::transaction::Verdict = metaq::broker::transaction::Verdict::Decide { 0: a0 }; }
fn _1321(a0: Option<metaq::broker::transaction::Decision>) { let _: metaq::broker::transaction::Verdict = metaq::broker::transaction::Verdict::Ended { 0: a0 }; }
fn _1322(v: metaq::broker::transaction::Verdict) { use metaq::broker::transaction::Verdict as E; match v { E::Decide { .. } | E::Ended { .. } | E::Immune { .. } | E::Unknown { .. } => () } }
fn _1323() where metaq::broker::transaction::Verdict: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1324(a0: &metaq::proto::message::RecordView<'_>, a1: metaq::proto::QueueOffset) { let _: std::result::Result<metaq::broker::transaction::HalfFacts, metaq::broker::transaction::HalfError> = metaq::broker::transaction::half_of(a0, a1); }
fn _1325(a0: &[u8]) { let _: Vec<metaq::proto::QueueOffset> = metaq::broker::transaction::named_by_op(a0); }
fn _1326(a0: &[metaq::proto::QueueOffset]) { let _: String = metaq::broker::transaction::op_body(a0); }
fn _1327<'e>(a0: &'e str, a1: &'e str) { let _: [metaq::proto::message::Edit<'e>; 2] = metaq::broker::transaction::put_again_edits(a0, a1); }
fn _1328(a0: &str) { let _: Option<metaq::broker::transaction::TransactionId> = metaq::broker::transaction::transaction_of(a0); }
fn _1329(v: &metaq::cli::BrokerArgs) { if let metaq::cli::BrokerArgs { command: a0, config: a1, nameservers: a2, data: a3, listen: a4, broker_id: a5, set: a6, print: a7, .. } = v { let _: &_ = a0; let _: &Option<std::path::PathBuf> = a1; let _: &Option<String> = a2; let _: &Option<std::path::PathBuf> = a3; let _: &Option<String> = a4; let _: &Option<u64> = a5; let _: &Vec<String> = a6; let _: &bool = a7; } }
fn _1330() where metaq::cli::BrokerArgs: Send + Sync + std::fmt::Debug {}
fn _1331() { let _: u8 = metaq::cli::EXIT_BUG; }
fn _1332() { let _: u8 = metaq::cli::EXIT_REFUSED; }
fn _1333() { let _: u8 = metaq::cli::EXIT_UNREACHABLE; }
fn _1334() { let _: u8 = metaq::cli::EXIT_USAGE; }
fn _1335(a0: Option<std::path::PathBuf>, a1: Option<String>, a2: std::path::PathBuf, a3: Vec<String>, a4: bool) { let _: metaq::cli::NameserverArgs = metaq::cli::NameserverArgs { config: a0, listen: a1, data: a2, set: a3, print: a4 }; }
fn _1336() where metaq::cli::NameserverArgs: Send + Sync + std::fmt::Debug {}
fn _1337(a0: std::path::PathBuf, a1: String, a2: String, a3: u16, a4: Vec<String>) { let _: metaq::cli::UpArgs = metaq::cli::UpArgs { data: a0, nameserver: a1, broker: a2, slaves: a3, set: a4 }; }
fn _1338() where metaq::cli::UpArgs: Send + Sync + std::fmt::Debug {}
fn _1339(a0: String) { let _: metaq::cli::UsageError = metaq::cli::UsageError { 0: a0 }; }
fn _1340() where metaq::cli::UsageError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1341() { let _: std::process::ExitCode = metaq::cli::main(); }
fn _1342(a0: u8) { let _: metaq::client::Action = metaq::client::Action::RetryAtLevel { 0: a0 }; }
fn _1343(v: metaq::client::Action) { use metaq::client::Action as E; match v { E::Done { .. } | E::Retry { .. } | E::RetryAtLevel { .. } | E::DeadLetter { .. } => () } }
fn _1344() where metaq::client::Action: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
async fn _1345(a0: &metaq::client::Admin) { let _: std::result::Result<std::collections::BTreeMap<String, metaq::proto::body::SubscriptionGroupConfig>, metaq::client::Error> = <metaq::client::Admin>::groups(a0).await; }
async fn _1346(a0: &metaq::client::Admin, a1: &metaq::proto::body::SubscriptionGroupConfig) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::put_group(a0, a1).await; }
async fn _1347(a0: &metaq::client::Admin, a1: &str, a2: &metaq::proto::body::SubscriptionGroupConfig) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::put_group_on(a0, a1, a2).await; }
async fn _1348(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<std::collections::BTreeMap<String, metaq::proto::body::SubscriptionGroupConfig>, metaq::client::Error> = <metaq::client::Admin>::group_configs(a0, a1).await; }
async fn _1349(a0: &metaq::client::Admin, a1: &str, a2: bool) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::delete_group(a0, a1, a2).await; }
async fn _1350(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<Option<metaq::proto::body::ConsumerConnection>, metaq::client::Error> = <metaq::client::Admin>::consumers(a0, a1).await; }
async fn _1351(a0: &metaq::client::Admin, a1: &str, a2: &str) { let _: std::result::Result<metaq::proto::body::ProducerConnection, metaq::client::Error> = <metaq::client::Admin>::producers(a0, a1, a2).await; }
async fn _1352(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<std::collections::BTreeSet<String>, metaq::client::Error> = <metaq::client::Admin>::groups_of_topic(a0, a1).await; }
async fn _1353(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<std::collections::BTreeSet<String>, metaq::client::Error> = <metaq::client::Admin>::topics_of_group(a0, a1).await; }
async fn _1354(a0: &metaq::client::Admin, a1: &str, a2: &str) { let _: std::result::Result<Vec<u8>, metaq::client::Error> = <metaq::client::Admin>::running_info(a0, a1, a2).await; }
async fn _1355(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<std::collections::BTreeMap<String, Vec<metaq::proto::filter::SubscriptionData>>, metaq::client::Error> = <metaq::client::Admin>::subscriptions(a0, a1).await; }
async fn _1356(a0: &metaq::client::Admin, a1: &str, a2: Option<&str>) { let _: std::result::Result<metaq::client::GroupLag, metaq::client::Error> = <metaq::client::Admin>::lag(a0, a1, a2).await; }
async fn _1357(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<metaq::proto::body::HaRuntimeInfo, metaq::client::Error> = <metaq::client::Admin>::replication(a0, a1).await; }
async fn _1358(a0: &metaq::client::Admin, a1: &str, a2: bool, a3: bool) { let _: std::result::Result<i64, metaq::client::Error> = <metaq::client::Admin>::promote(a0, a1, a2, a3).await; }
async fn _1359(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<metaq::client::Received, metaq::client::Error> = <metaq::client::Admin>::message_by_id(a0, a1).await; }
async fn _1360(a0: &metaq::client::Admin, a1: &str, a2: &str, a3: metaq::env::Millis, a4: metaq::env::Millis, a5: usize) { let _: std::result::Result<Vec<metaq::client::Received>, metaq::client::Error> = <metaq::client::Admin>::messages_by_key(a0, a1, a2, a3, a4, a5).await; }
async fn _1361(a0: &metaq::client::Admin, a1: &str, a2: &str) { let _: std::result::Result<Vec<metaq::client::Received>, metaq::client::Error> = <metaq::client::Admin>::messages_by_unique_key(a0, a1, a2).await; }
async fn _1362(a0: &metaq::client::Admin, a1: &str, a2: &str) { let _: std::result::Result<Vec<metaq::client::Trace>, metaq::client::Error> = <metaq::client::Admin>::traces(a0, a1, a2).await; }
async fn _1363(a0: &metaq::client::Admin, a1: &str, a2: &str, a3: &str) { let _: std::result::Result<metaq::proto::body::ConsumeMessageDirectlyResult, metaq::client::Error> = <metaq::client::Admin>::consume_directly(a0, a1, a2, a3).await; }
async fn _1364(a0: &metaq::client::Admin, a1: &metaq::proto::body::SetMessageRequestModeRequestBody) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::set_consume_mode(a0, a1).await; }
async fn _1365(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<std::collections::BTreeMap<String, Vec<metaq::proto::body::SetMessageRequestModeRequestBody>>, metaq::client::Error> = <metaq::client::Admin>::consume_modes(a0, a1).await; }
async fn _1366(a0: &metaq::client::Admin) { let _: Vec<(String, std::result::Result<metaq::proto::body::ClusterInfo, metaq::client::Error>)> = <metaq::client::Admin>::each_nameserver(a0).await; }
async fn _1367(a0: &metaq::client::Admin, a1: &metaq::client::MessageQueue) { let _: std::result::Result<i64, metaq::client::Error> = <metaq::client::Admin>::min_offset(a0, a1).await; }
async fn _1368(a0: &metaq::client::Admin, a1: &metaq::client::MessageQueue) { let _: std::result::Result<i64, metaq::client::Error> = <metaq::client::Admin>::max_offset(a0, a1).await; }
async fn _1369(a0: &metaq::client::Admin, a1: &metaq::client::MessageQueue, a2: metaq::env::Millis) { let _: std::result::Result<i64, metaq::client::Error> = <metaq::client::Admin>::search_offset(a0, a1, a2).await; }
async fn _1370(a0: &metaq::client::Admin, a1: &str, a2: &metaq::client::MessageQueue) { let _: std::result::Result<Option<i64>, metaq::client::Error> = <metaq::client::Admin>::committed(a0, a1, a2).await; }
async fn _1371(a0: &metaq::client::Admin, a1: &str, a2: &metaq::client::MessageQueue, a3: i64) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::commit(a0, a1, a2, a3).await; }
async fn _1372(a0: &metaq::client::Admin, a1: &str, a2: &str, a3: metaq::client::ResetTo) { let _: std::result::Result<std::collections::BTreeMap<metaq::client::MessageQueue, i64>, metaq::client::Error> = <metaq::client::Admin>::reset(a0, a1, a2, a3).await; }
async fn _1373(a0: &metaq::client::Admin, a1: &str, a2: &metaq::client::MessageQueue, a3: i64) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::reset_queue(a0, a1, a2, a3).await; }
async fn _1374(a0: &metaq::client::Admin, a1: &str, a2: &str, a3: Option<&str>) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::clone_offsets(a0, a1, a2, a3).await; }
async fn _1375(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<Option<std::collections::BTreeMap<String, i32>>, metaq::client::Error> = <metaq::client::Admin>::fixed_queues(a0, a1).await; }
async fn _1376(a0: &metaq::client::Admin, a1: &str, a2: &std::collections::BTreeMap<String, i32>) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::fix_queues(a0, a1, a2).await; }
async fn _1377(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::unfix_queues(a0, a1).await; }
async fn _1378(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<std::collections::BTreeMap<String, String>, metaq::client::Error> = <metaq::client::Admin>::broker_state(a0, a1).await; }
async fn _1379(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<String, metaq::client::Error> = <metaq::client::Admin>::broker_settings(a0, a1).await; }
async fn _1380(a0: &metaq::client::Admin, a1: &str, a2: &str, a3: &str) { let _: std::result::Result<metaq::proto::body::BrokerStatsData, metaq::client::Error> = <metaq::client::Admin>::broker_stats(a0, a1, a2, a3).await; }
async fn _1381(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<metaq::client::TopicTraffic, metaq::client::Error> = <metaq::client::Admin>::topic_traffic(a0, a1).await; }
async fn _1382(a0: &metaq::client::Admin) { let _: std::result::Result<Vec<String>, metaq::client::Error> = <metaq::client::Admin>::topics(a0).await; }
async fn _1383(a0: &metaq::client::Admin, a1: &str, a2: i32) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::create_topic(a0, a1, a2).await; }
async fn _1384(a0: &metaq::client::Admin, a1: &metaq::proto::body::TopicConfig) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::put_topic(a0, a1).await; }
async fn _1385(a0: &metaq::client::Admin, a1: &str, a2: &metaq::proto::body::TopicConfig) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::put_topic_on(a0, a1, a2).await; }
async fn _1386(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<std::collections::BTreeMap<String, metaq::proto::body::TopicConfig>, metaq::client::Error> = <metaq::client::Admin>::topic_configs(a0, a1).await; }
async fn _1387(a0: &metaq::client::Admin) { let _: std::result::Result<std::collections::BTreeMap<String, std::result::Result<std::collections::BTreeMap<String, metaq::proto::body::TopicConfig>, metaq::client::Error>>, metaq::client::Error> = <metaq::client::Admin>::all_topic_configs(a0).await; }
async fn _1388(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::delete_topic(a0, a1).await; }
async fn _1389(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<metaq::proto::body::TopicStatsTable, metaq::client::Error> = <metaq::client::Admin>::topic_stats(a0, a1).await; }
async fn _1390(a0: &metaq::client::Admin, a1: &metaq::client::Received, a2: metaq::client::LocalTransaction) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::end_transaction(a0, a1, a2).await; }
async fn _1391(a0: &metaq::client::Admin, a1: &metaq::client::MessageQueue) { let _: std::result::Result<std::collections::BTreeSet<i64>, metaq::client::Error> = <metaq::client::Admin>::resumed_transactions(a0, a1).await; }
async fn _1392(a0: &metaq::client::Admin, a1: &metaq::client::Received) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::resume_transaction(a0, a1).await; }
async fn _1393(a0: &metaq::client::Admin) { let _: std::result::Result<metaq::proto::body::ClusterInfo, metaq::client::Error> = <metaq::client::Admin>::clusters(a0).await; }
async fn _1394(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<metaq::proto::body::TopicRouteData, metaq::client::Error> = <metaq::client::Admin>::route(a0, a1).await; }
async fn _1395(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<Vec<metaq::client::MessageQueue>, metaq::client::Error> = <metaq::client::Admin>::queues(a0, a1).await; }
fn _1396() where metaq::client::Admin: Clone + Send + Sync {}
fn _1397(a0: Vec<metaq::client::MessageQueue>) { let _: metaq::client::Allocation = metaq::client::Allocation::Config { 0: a0 }; }
fn _1398(a0: std::collections::BTreeSet<String>) { let _: metaq::client::Allocation = metaq::client::Allocation::MachineRoom { 0: a0 }; }
fn _1399(a0: Box<metaq::client::Allocation>, a1: std::sync::Arc<dyn metaq::client::MachineRooms>) { let _: metaq::client::Allocation = metaq::client::Allocation::MachineRoomNearby { inner: a0, rooms: a1 }; }
fn _1400(v: metaq::client::Allocation) { use metaq::client::Allocation as E; match v { E::Average { .. } | E::AverageByCircle { .. } | E::Config { .. } | E::MachineRoom { .. } | E::MachineRoomNearby { .. } | E::ConsistentHash { .. } | _ => () } }
fn _1401(a0: &metaq::client::Allocation) { let _: String = <metaq::client::Allocation>::name(a0); }
fn _1402(a0: &metaq::client::Allocation, a1: &str, a2: &[metaq::client::MessageQueue], a3: &[String]) { let _: std::result::Result<Vec<metaq::client::MessageQueue>, metaq::client::AllocationError> = <metaq::client::Allocation>::allocate(a0, a1, a2, a3); }
fn _1403() where metaq::client::Allocation: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _1404(a0: String) { let _: metaq::client::AllocationError = metaq::client::AllocationError::UnknownRoom { 0: a0 }; }
fn _1405(v: metaq::client::AllocationError) { use metaq::client::AllocationError as E; match v { E::UnknownRoom { .. } | _ => () } }
fn _1406() where metaq::client::AllocationError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1407(a0: String, a1: std::time::Duration, a2: metaq::client::Error) { let _: metaq::client::Attempt = metaq::client::Attempt { broker: a0, took: a1, error: a2 }; }
fn _1408() where metaq::client::Attempt: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1409(a0: usize, a1: std::time::Duration) { let _: metaq::client::AutoBatch = metaq::client::AutoBatch { bytes: a0, hold: a1 }; }
fn _1410() where metaq::client::AutoBatch: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1411(a0: &metaq::client::Client) { let _: metaq::client::Admin = <metaq::client::Client>::admin(a0); }
fn _1412(a0: &metaq::client::Client, a1: impl Into<String>) { let _: metaq::client::PullConsumerBuilder = <metaq::client::Client>::pull_consumer(a0, a1); }
fn _1413(a0: &metaq::client::Client) { let _: metaq::client::PullConsumerBuilder = <metaq::client::Client>::reader(a0); }
fn _1414(a0: &metaq::client::Client, a1: impl Into<String>) { let _: metaq::client::PushConsumerBuilder = <metaq::client::Client>::push_consumer(a0, a1); }
fn _1415(a0: &metaq::env::Env, a1: &str) { let _: std::result::Result<metaq::client::Client, metaq::client::Error> = <metaq::client::Client>::new(a0, a1); }
fn _1416(a0: &metaq::env::Env, a1: &str, a2: metaq::client::ClientOptions) { let _: std::result::Result<metaq::client::Client, metaq::client::Error> = <metaq::client::Client>::with_options(a0, a1, a2); }
fn _1417(a0: &metaq::client::Client) { let _: &str = <metaq::client::Client>::id(a0); }
fn _1418(a0: &metaq::client::Client, a1: metaq::env::Credentials) { let _: () = <metaq::client::Client>::set_credentials(a0, a1); }
fn _1419(a0: &metaq::client::Client) { let _: &metaq::env::Env = <metaq::client::Client>::env(a0); }
async fn _1420(a0: &metaq::client::Client) { let _: () = <metaq::client::Client>::close(a0).await; }
fn _1421(a0: &metaq::client::Client, a1: impl Into<String>) { let _: metaq::client::ProducerBuilder = <metaq::client::Client>::producer(a0, a1); }
fn _1422(a0: &metaq::client::Client, a1: &metaq::client::Recorder) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Client>::record(a0, a1); }
fn _1423(a0: &metaq::client::Client, a1: impl Into<String>) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::Client>::simple_consumer(a0, a1); }
fn _1424(a0: &metaq::client::Client) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Client>::trace(a0); }
fn _1425(a0: &metaq::client::Client, a1: &str) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Client>::trace_to(a0, a1); }
fn _1426() where metaq::client::Client: Clone + Send + Sync {}
fn _1427() { let _: metaq::client::ClientOptions = <metaq::client::ClientOptions>::new(); }
fn _1428(a0: metaq::client::ClientOptions, a1: metaq::env::Credentials) { let _: metaq::client::ClientOptions = <metaq::client::ClientOptions>::credentials(a0, a1); }
fn _1429(a0: metaq::client::ClientOptions, a1: metaq::client::TlsOptions) { let _: metaq::client::ClientOptions = <metaq::client::ClientOptions>::tls(a0, a1); }
fn _1430() where metaq::client::ClientOptions: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _1431(v: metaq::client::CompressionType) { use metaq::client::CompressionType as E; match v { E::Zlib { .. } | E::Lz4 { .. } | E::Zstd { .. } => () } }
fn _1432() where metaq::client::CompressionType: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1433(a0: metaq::env::Millis) { let _: metaq::client::ConsumeFrom = metaq::client::ConsumeFrom::Time { 0: a0 }; }
fn _1434(v: metaq::client::ConsumeFrom) { use metaq::client::ConsumeFrom as E; match v { E::Last { .. } | E::First { .. } | E::Time { .. } => () } }
fn _1435(a0: metaq::client::ConsumeFrom) { let _: metaq::proto::body::ConsumeFromWhere = <metaq::client::ConsumeFrom>::in_heartbeat(a0); }
fn _1436() where metaq::client::ConsumeFrom: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1437(v: metaq::client::Durability) { use metaq::client::Durability as E; match v { E::AsAsked { .. } | E::NotFlushed { .. } | E::NotReplicated { .. } | E::NoReplica { .. } => () } }
fn _1438() where metaq::client::Durability: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1439(a0: String) { let _: metaq::client::Error = metaq::client::Error::Invalid { 0: a0 }; }
fn _1440(a0: String) { let _: metaq::client::Error = metaq::client::Error::NoRoute { topic: a0 }; }
fn _1441(a0: String) { let _: metaq::client::Error = metaq::client::Error::NoNameServer { reason: a0 }; }
fn _1442(a0: String) { let _: metaq::client::Error = metaq::client::Error::NoBroker { broker: a0 }; }
fn _1443(a0: String, a1: String) { let _: metaq::client::Error = metaq::client::Error::Unreachable { address: a0, reason: a1 }; }
fn _1444(a0: String, a1: u64) { let _: metaq::client::Error = metaq::client::Error::TimedOut { address: a0, limit_ms: a1 }; }
fn _1445(a0: String) { let _: metaq::client::Error = metaq::client::Error::Disconnected { address: a0 }; }
fn _1446(a0: String) { let _: metaq::client::Error = metaq::client::Error::Busy { address: a0 }; }
fn _1447(a0: String, a1: i32, a2: String) { let _: metaq::client::Error = metaq::client::Error::Refused { address: a0, code: a1, remark: a2 }; }
fn _1448(a0: String, a1: String) { let _: metaq::client::Error = metaq::client::Error::Malformed { address: a0, what: a1 }; }
fn _1449(a0: String) { let _: metaq::client::Error = metaq::client::Error::File { 0: a0 }; }
fn _1450(v: metaq::client::Error) { use metaq::client::Error as E; match v { E::Invalid { .. } | E::NoRoute { .. } | E::NoNameServer { .. } | E::NoBroker { .. } | E::Unreachable { .. } | E::TimedOut { .. } | E::Disconnected { .. } | E::Busy { .. } | E::Refused { .. } | E::Malformed { .. } | E::File { .. } | E::Closed { .. } | _ => () } }
fn _1451(a0: &metaq::client::Error) { let _: bool = <metaq::client::Error>::retryable(a0); }
fn _1452(a0: &metaq::client::Error) { let _: bool = <metaq::client::Error>::outcome_unknown(a0); }
fn _1453(a0: &metaq::client::Error) { let _: Option<i32> = <metaq::client::Error>::code(a0); }
fn _1454() where metaq::client::Error: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1455(a0: std::collections::BTreeMap<metaq::client::MessageQueue, metaq::proto::body::OffsetWrapper>, a1: f64) { let _: metaq::client::GroupLag = metaq::client::GroupLag { queues: a0, consume_tps: a1 }; }
fn _1456(a0: &metaq::client::GroupLag) { let _: i64 = <metaq::client::GroupLag>::total(a0); }
fn _1457(a0: &metaq::client::GroupLag) { let _: i64 = <metaq::client::GroupLag>::in_flight(a0); }
fn _1458() where metaq::client::GroupLag: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1459(a0: &metaq::client::Leased) { let _: String = <metaq::client::Leased>::receipt_handle(a0); }
fn _1460(a0: metaq::client::Leased) { let _: metaq::client::Received = <metaq::client::Leased>::into_message(a0); }
fn _1461() where metaq::client::Leased: Clone + Send + Sync + std::fmt::Debug {}
fn _1462(v: metaq::client::LocalTransaction) { use metaq::client::LocalTransaction as E; match v { E::Commit { .. } | E::Rollback { .. } | E::Unknown { .. } => () } }
fn _1463() where metaq::client::LocalTransaction: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
impl metaq::client::MachineRooms for Theirs { fn of_broker(self: &Self, _: &metaq::client::MessageQueue) -> Option<String> { loop {} } fn of_client(self: &Self, _: &str) -> Option<String> { loop {} } }
fn _1465(a0: impl Into<String>, a1: impl Into<Vec<u8>>) { let _: metaq::client::Message = <metaq::client::Message>::new(a0, a1); }
fn _1466(a0: metaq::client::Message, a1: impl Into<Vec<u8>>) { let _: metaq::client::Message = <metaq::client::Message>::with_body(a0, a1); }
fn _1467(a0: metaq::client::Message, a1: impl Into<String>) { let _: metaq::client::Message = <metaq::client::Message>::tag(a0, a1); }
fn _1468(a0: metaq::client::Message, a1: impl AsRef<str>) { let _: metaq::client::Message = <metaq::client::Message>::key(a0, a1); }
fn _1469(a0: metaq::client::Message, a1: u8) { let _: metaq::client::Message = <metaq::client::Message>::delay_level(a0, a1); }
fn _1470(a0: metaq::client::Message, a1: std::time::Duration) { let _: metaq::client::Message = <metaq::client::Message>::delay(a0, a1); }
fn _1471(a0: metaq::client::Message, a1: metaq::env::Millis) { let _: metaq::client::Message = <metaq::client::Message>::deliver_at(a0, a1); }
fn _1472(a0: metaq::client::Message, a1: u16) { let _: metaq::client::Message = <metaq::client::Message>::priority(a0, a1); }
fn _1473(a0: metaq::client::Message, a1: bool) { let _: metaq::client::Message = <metaq::client::Message>::wait_stored(a0, a1); }
fn _1474(a0: metaq::client::Message, a1: impl Into<String>, a2: impl Into<String>) { let _: metaq::client::Message = <metaq::client::Message>::property(a0, a1, a2); }
fn _1475(a0: metaq::client::Message, a1: i32) { let _: metaq::client::Message = <metaq::client::Message>::flag(a0, a1); }
fn _1476(a0: &metaq::client::Message) { let _: &str = <metaq::client::Message>::topic(a0); }
fn _1477(a0: &metaq::client::Message) { let _: &[u8] = <metaq::client::Message>::body(a0); }
fn _1478() where metaq::client::Message: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1479(a0: String, a1: i32, a2: String) { let _: metaq::client::MessageQueue = metaq::client::MessageQueue { broker_name: a0, queue_id: a1, topic: a2 }; }
fn _1480() where metaq::client::MessageQueue: Clone + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug + std::hash::Hash {}
fn _1481(a0: std::time::Duration) { let _: metaq::client::NextPull = metaq::client::NextPull::After { 0: a0 }; }
fn _1482(a0: std::time::Duration) { let _: metaq::client::NextPull = metaq::client::NextPull::Again { 0: a0 }; }
fn _1483(v: metaq::client::NextPull) { use metaq::client::NextPull as E; match v { E::After { .. } | E::Again { .. } => () } }
fn _1484() where metaq::client::NextPull: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1485(a0: std::time::Duration) { let _: metaq::client::OrderlyAction = metaq::client::OrderlyAction::SuspendFor { 0: a0 }; }
fn _1486(v: metaq::client::OrderlyAction) { use metaq::client::OrderlyAction as E; match v { E::Done { .. } | E::Suspend { .. } | E::SuspendFor { .. } | E::DeadLetter { .. } => () } }
fn _1487() where metaq::client::OrderlyAction: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1488(a0: i64) { let _: metaq::client::Position = metaq::client::Position::Offset { 0: a0 }; }
fn _1489(a0: metaq::env::Millis) { let _: metaq::client::Position = metaq::client::Position::Time { 0: a0 }; }
fn _1490(v: metaq::client::Position) { use metaq::client::Position as E; match v { E::Begin { .. } | E::End { .. } | E::Offset { .. } | E::Time { .. } => () } }
fn _1491() where metaq::client::Position: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
async fn _1492(a0: &metaq::client::Producer, a1: metaq::client::Message, a2: std::time::Duration) { let _: std::result::Result<metaq::client::Received, metaq::client::RequestError> = <metaq::client::Producer>::request(a0, a1, a2).await; }
async fn _1493(a0: &metaq::client::Producer, a1: &metaq::client::Received, a2: impl Into<Vec<u8>>) { let _: std::result::Result<metaq::client::Sent, metaq::client::SendError> = <metaq::client::Producer>::reply(a0, a1, a2).await; }
async fn _1494(a0: &metaq::client::Producer, a1: metaq::client::Message) { let _: std::result::Result<metaq::client::Sent, metaq::client::SendError> = <metaq::client::Producer>::send(a0, a1).await; }
async fn _1495(a0: &metaq::client::Producer, a1: metaq::client::Message, a2: &str) { let _: std::result::Result<metaq::client::Sent, metaq::client::SendError> = <metaq::client::Producer>::send_ordered(a0, a1, a2).await; }
async fn _1496(a0: &metaq::client::Producer, a1: metaq::client::Message, a2: impl std::ops::FnOnce(&[metaq::client::MessageQueue], &metaq::client::Message) -> usize) { let _: std::result::Result<metaq::client::Sent, metaq::client::SendError> = <metaq::client::Producer>::send_with(a0, a1, a2).await; }
async fn _1497(a0: &metaq::client::Producer, a1: metaq::client::Message, a2: &metaq::client::MessageQueue) { let _: std::result::Result<metaq::client::Sent, metaq::client::SendError> = <metaq::client::Producer>::send_to(a0, a1, a2).await; }
async fn _1498(a0: &metaq::client::Producer, a1: Vec<metaq::client::Message>) { let _: std::result::Result<Vec<metaq::client::Sent>, metaq::client::SendError> = <metaq::client::Producer>::send_batch(a0, a1).await; }
async fn _1499(a0: &metaq::client::Producer, a1: metaq::client::Message) { let _: std::result::Result<(), metaq::client::SendError> = <metaq::client::Producer>::send_oneway(a0, a1).await; }
async fn _1500(a0: &metaq::client::Producer, a1: &str, a2: &str) { let _: std::result::Result<String, metaq::client::Error> = <metaq::client::Producer>::recall(a0, a1, a2).await; }
async fn _1501(a0: &metaq::client::Producer, a1: &str) { let _: std::result::Result<Vec<metaq::client::MessageQueue>, metaq::client::Error> = <metaq::client::Producer>::queues(a0, a1).await; }
fn _1502(a0: &metaq::client::Producer) { let _: &str = <metaq::client::Producer>::group(a0); }
async fn _1503(a0: &metaq::client::Producer) { let _: () = <metaq::client::Producer>::close(a0).await; }
fn _1504() where metaq::client::Producer: Clone + Send + Sync {}
fn _1505(a0: metaq::client::ProducerBuilder, a1: std::time::Duration) { let _: metaq::client::ProducerBuilder = <metaq::client::ProducerBuilder>::timeout(a0, a1); }
fn _1506(a0: metaq::client::ProducerBuilder, a1: u32) { let _: metaq::client::ProducerBuilder = <metaq::client::ProducerBuilder>::retries(a0, a1); }
fn _1507(a0: metaq::client::ProducerBuilder, a1: Option<usize>) { let _: metaq::client::ProducerBuilder = <metaq::client::ProducerBuilder>::compress_above(a0, a1); }
fn _1508(a0: metaq::client::ProducerBuilder, a1: metaq::client::CompressionType) { let _: metaq::client::ProducerBuilder = <metaq::client::ProducerBuilder>::compress_with(a0, a1); }
fn _1509(a0: metaq::client::ProducerBuilder, a1: usize) { let _: metaq::client::ProducerBuilder = <metaq::client::ProducerBuilder>::body_max(a0, a1); }
fn _1510(a0: metaq::client::ProducerBuilder, a1: i32) { let _: metaq::client::ProducerBuilder = <metaq::client::ProducerBuilder>::default_queues(a0, a1); }
fn _1511(a0: metaq::client::ProducerBuilder, a1: metaq::client::AutoBatch) { let _: metaq::client::ProducerBuilder = <metaq::client::ProducerBuilder>::auto_batch(a0, a1); }
fn _1512(a0: metaq::client::ProducerBuilder, a1: usize, a2: usize) { let _: metaq::client::ProducerBuilder = <metaq::client::ProducerBuilder>::in_flight_max(a0, a1, a2); }
fn _1513(a0: metaq::client::ProducerBuilder) { let _: std::result::Result<metaq::client::Producer, metaq::client::Error> = <metaq::client::ProducerBuilder>::start(a0); }
fn _1514<F, D>(a0: metaq::client::ProducerBuilder, a1: F) where F: std::ops::Fn(metaq::client::Received) -> D + Send + Sync + 'static, D: std::future::Future<Output = metaq::client::LocalTransaction> + Send + 'static { let _: std::result::Result<metaq::client::TransactionProducer, metaq::client::Error> = <metaq::client::ProducerBuilder>::transactional::<F, D>(a0, a1); }
fn _1515() where metaq::client::ProducerBuilder: Send + Sync {}
async fn _1516(a0: &mut metaq::client::PullConsumer, a1: std::time::Duration) { let _: std::result::Result<Vec<std::sync::Arc<metaq::client::Received>>, metaq::client::Error> = <metaq::client::PullConsumer>::poll(a0, a1).await; }
fn _1517(a0: &metaq::client::PullConsumer) { let _: Option<metaq::client::Error> = <metaq::client::PullConsumer>::take_refusal(a0); }
fn _1518(a0: &mut metaq::client::PullConsumer) { let _: _ = <metaq::client::PullConsumer>::stream(a0); }
async fn _1519(a0: &mut metaq::client::PullConsumer) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::PullConsumer>::commit(a0).await; }
async fn _1520(a0: &mut metaq::client::PullConsumer, a1: &metaq::client::MessageQueue, a2: metaq::client::Position) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::PullConsumer>::seek(a0, a1, a2).await; }
async fn _1521(a0: &mut metaq::client::PullConsumer, a1: Vec<metaq::client::MessageQueue>) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::PullConsumer>::assign(a0, a1).await; }
fn _1522(a0: &metaq::client::PullConsumer) { let _: Vec<(metaq::client::MessageQueue, i64)> = <metaq::client::PullConsumer>::positions(a0); }
fn _1523(a0: &metaq::client::PullConsumer, a1: &[metaq::client::MessageQueue]) { let _: () = <metaq::client::PullConsumer>::pause(a0, a1); }
fn _1524(a0: &metaq::client::PullConsumer, a1: &[metaq::client::MessageQueue]) { let _: () = <metaq::client::PullConsumer>::resume(a0, a1); }
async fn _1525(a0: metaq::client::PullConsumer) { let _: () = <metaq::client::PullConsumer>::close(a0).await; }
fn _1526() where metaq::client::PullConsumer: Send + Sync {}
fn _1527(a0: metaq::client::PullConsumerBuilder, a1: impl Into<String>, a2: impl Into<String>) { let _: metaq::client::PullConsumerBuilder = <metaq::client::PullConsumerBuilder>::subscribe(a0, a1, a2); }
fn _1528(a0: metaq::client::PullConsumerBuilder, a1: impl Into<String>, a2: impl Into<String>) { let _: metaq::client::PullConsumerBuilder = <metaq::client::PullConsumerBuilder>::subscribe_sql(a0, a1, a2); }
fn _1529(a0: metaq::client::PullConsumerBuilder, a1: Vec<metaq::client::MessageQueue>) { let _: metaq::client::PullConsumerBuilder = <metaq::client::PullConsumerBuilder>::assign(a0, a1); }
fn _1530(a0: metaq::client::PullConsumerBuilder, a1: metaq::client::ConsumeFrom) { let _: metaq::client::PullConsumerBuilder = <metaq::client::PullConsumerBuilder>::consume_from(a0, a1); }
fn _1531(a0: metaq::client::PullConsumerBuilder, a1: metaq::client::Allocation) { let _: metaq::client::PullConsumerBuilder = <metaq::client::PullConsumerBuilder>::allocation(a0, a1); }
fn _1532(a0: metaq::client::PullConsumerBuilder, a1: bool) { let _: metaq::client::PullConsumerBuilder = <metaq::client::PullConsumerBuilder>::auto_commit(a0, a1); }
fn _1533(a0: metaq::client::PullConsumerBuilder, a1: usize) { let _: metaq::client::PullConsumerBuilder = <metaq::client::PullConsumerBuilder>::poll_max(a0, a1); }
fn _1534(a0: metaq::client::PullConsumerBuilder, a1: usize, a2: usize) { let _: metaq::client::PullConsumerBuilder = <metaq::client::PullConsumerBuilder>::flow_control(a0, a1, a2); }
async fn _1535(a0: metaq::client::PullConsumerBuilder) { let _: std::result::Result<metaq::client::PullConsumer, metaq::client::Error> = <metaq::client::PullConsumerBuilder>::start(a0).await; }
async fn _1536<F>(a0: metaq::client::PullConsumerBuilder, a1: impl std::ops::Fn(metaq::client::MessageQueue, Vec<std::sync::Arc<metaq::client::Received>>) -> F + Send + Sync + 'static) where F: std::future::Future<Output = metaq::client::NextPull> + Send + 'static { let _: std::result::Result<metaq::client::ScheduledConsumer, metaq::client::Error> = <metaq::client::PullConsumerBuilder>::scheduled::<F>(a0, a1).await; }
fn _1537() where metaq::client::PullConsumerBuilder: Send + Sync {}
fn _1538(a0: &metaq::client::PushConsumer) { let _: Vec<metaq::client::MessageQueue> = <metaq::client::PushConsumer>::queues(a0); }
async fn _1539(a0: &metaq::client::PushConsumer, a1: &str, a2: &str) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::PushConsumer>::subscribe(a0, a1, a2).await; }
async fn _1540(a0: &metaq::client::PushConsumer, a1: &str) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::PushConsumer>::unsubscribe(a0, a1).await; }
async fn _1541(a0: &metaq::client::PushConsumer, a1: &metaq::client::MessageQueue, a2: metaq::client::Position) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::PushConsumer>::seek(a0, a1, a2).await; }
fn _1542(a0: &metaq::client::PushConsumer) { let _: () = <metaq::client::PushConsumer>::pause(a0); }
fn _1543(a0: &metaq::client::PushConsumer) { let _: () = <metaq::client::PushConsumer>::resume(a0); }
async fn _1544(a0: metaq::client::PushConsumer, a1: std::time::Duration) { let _: () = <metaq::client::PushConsumer>::stop(a0, a1).await; }
fn _1545() where metaq::client::PushConsumer: Send + Sync {}
fn _1546(a0: metaq::client::PushConsumerBuilder, a1: impl Into<String>, a2: impl Into<String>) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::subscribe(a0, a1, a2); }
fn _1547(a0: metaq::client::PushConsumerBuilder, a1: impl Into<String>, a2: impl Into<String>) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::subscribe_sql(a0, a1, a2); }
fn _1548(a0: metaq::client::PushConsumerBuilder) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::broadcasting(a0); }
fn _1549(a0: metaq::client::PushConsumerBuilder, a1: impl Into<std::path::PathBuf>) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::local_offsets(a0, a1); }
fn _1550(a0: metaq::client::PushConsumerBuilder, a1: metaq::client::ConsumeFrom) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::consume_from(a0, a1); }
fn _1551(a0: metaq::client::PushConsumerBuilder, a1: metaq::client::Allocation) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::allocation(a0, a1); }
fn _1552(a0: metaq::client::PushConsumerBuilder, a1: usize) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::concurrency(a0, a1); }
fn _1553(a0: metaq::client::PushConsumerBuilder, a1: std::time::Duration) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::consume_timeout(a0, a1); }
fn _1554(a0: metaq::client::PushConsumerBuilder, a1: i32) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::max_reconsume_times(a0, a1); }
fn _1555(a0: metaq::client::PushConsumerBuilder, a1: std::time::Duration) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::suspend(a0, a1); }
fn _1556(a0: metaq::client::PushConsumerBuilder, a1: usize, a2: usize, a3: i64) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::flow_control(a0, a1, a2, a3); }
fn _1557(a0: metaq::client::PushConsumerBuilder, a1: i32) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::pull_batch(a0, a1); }
fn _1558(a0: metaq::client::PushConsumerBuilder, a1: std::time::Duration) { let _: metaq::client::PushConsumerBuilder = <metaq::client::PushConsumerBuilder>::long_poll(a0, a1); }
async fn _1559<F>(a0: metaq::client::PushConsumerBuilder, a1: impl std::ops::Fn(std::sync::Arc<metaq::client::Received>) -> F + Send + Sync + 'static) where F: std::future::Future<Output = metaq::client::Action> + Send + 'static { let _: std::result::Result<metaq::client::PushConsumer, metaq::client::Error> = <metaq::client::PushConsumerBuilder>::concurrently::<F>(a0, a1).await; }
async fn _1560<F>(a0: metaq::client::PushConsumerBuilder, a1: usize, a2: impl std::ops::Fn(Vec<std::sync::Arc<metaq::client::Received>>) -> F + Send + Sync + 'static) where F: std::future::Future<Output = metaq::client::Action> + Send + 'static { let _: std::result::Result<metaq::client::PushConsumer, metaq::client::Error> = <metaq::client::PushConsumerBuilder>::concurrently_in_batches::<F>(a0, a1, a2).await; }
async fn _1561<F>(a0: metaq::client::PushConsumerBuilder, a1: impl std::ops::Fn(std::sync::Arc<metaq::client::Received>) -> F + Send + Sync + 'static) where F: std::future::Future<Output = metaq::client::OrderlyAction> + Send + 'static { let _: std::result::Result<metaq::client::PushConsumer, metaq::client::Error> = <metaq::client::PushConsumerBuilder>::orderly::<F>(a0, a1).await; }
fn _1562() where metaq::client::PushConsumerBuilder: Send + Sync {}
fn _1563(v: &metaq::client::Received) { if let metaq::client::Received { topic: a0, queue: a1, offset: a2, body: a3, body_error: a4, properties: a5, reconsume_times: a6, born_at: a7, stored_at: a8, born_host: a9, store_host: a10, physical_offset: a11, flag: a12, sys_flag: a13, size: a14, .. } = v { let _: &std::sync::Arc<str> = a0; let _: &std::sync::Arc<metaq::client::MessageQueue> = a1; let _: &i64 = a2; let _: &Vec<u8> = a3; let _: &Option<metaq::client::UnpackError> = a4; let _: &String = a5; let _: &i32 = a6; let _: &metaq::env::Millis = a7; let _: &metaq::env::Millis = a8; let _: &std::net::SocketAddr = a9; let _: &std::net::SocketAddr = a10; let _: &i64 = a11; let _: &i32 = a12; let _: &i32 = a13; let _: &usize = a14; } }
fn _1564(a0: &str, a1: &metaq::proto::message::RecordView<'_>) { let _: metaq::client::Received = <metaq::client::Received>::of_record(a0, a1); }
fn _1565(a0: &metaq::client::Received, a1: &str) { let _: Option<&str> = <metaq::client::Received>::property(a0, a1); }
fn _1566(a0: &metaq::client::Received) { let _: _ = <metaq::client::Received>::all_properties(a0); }
fn _1567(a0: &metaq::client::Received) { let _: Option<&str> = <metaq::client::Received>::tag(a0); }
fn _1568(a0: &metaq::client::Received) { let _: _ = <metaq::client::Received>::keys(a0); }
fn _1569(a0: &metaq::client::Received) { let _: String = <metaq::client::Received>::message_id(a0); }
fn _1570(a0: &metaq::client::Received) { let _: String = <metaq::client::Received>::offset_message_id(a0); }
fn _1571(a0: &metaq::client::Received) { let _: std::borrow::Cow<'_, metaq::client::Received> = <metaq::client::Received>::unpacked(a0); }
fn _1572() where metaq::client::Received: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1573(a0: &metaq::env::Env, a1: impl AsRef<std::path::Path>) { let _: std::result::Result<metaq::client::Recorder, metaq::client::Error> = <metaq::client::Recorder>::create(a0, a1); }
fn _1574(a0: &metaq::client::Recorder, a1: metaq::audit::history::Event) { let _: () = <metaq::client::Recorder>::add(a0, a1); }
fn _1575(a0: &metaq::client::Recorder, a1: &metaq::client::Received) { let _: () = <metaq::client::Recorder>::found(a0, a1); }
fn _1576(a0: &metaq::client::Recorder, a1: &str) { let _: () = <metaq::client::Recorder>::read(a0, a1); }
fn _1577(a0: &metaq::client::Recorder) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Recorder>::flush(a0); }
fn _1578(a0: &metaq::client::Recorder) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Recorder>::close(a0); }
fn _1579() where metaq::client::Recorder: Clone + Send + Sync {}
fn _1580(a0: metaq::client::SendError) { let _: metaq::client::RequestError = metaq::client::RequestError::NotSent { 0: a0 }; }
fn _1581(a0: std::time::Duration) { let _: metaq::client::RequestError = metaq::client::RequestError::NoReply { after: a0 }; }
fn _1582(v: metaq::client::RequestError) { use metaq::client::RequestError as E; match v { E::NotSent { .. } | E::NoReply { .. } | _ => () } }
fn _1583(a0: &metaq::client::RequestError) { let _: bool = <metaq::client::RequestError>::retryable(a0); }
fn _1584() where metaq::client::RequestError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1585(a0: metaq::env::Millis) { let _: metaq::client::ResetTo = metaq::client::ResetTo::Time { 0: a0 }; }
fn _1586(v: metaq::client::ResetTo) { use metaq::client::ResetTo as E; match v { E::Begin { .. } | E::End { .. } | E::Time { .. } => () } }
fn _1587() where metaq::client::ResetTo: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1588(a0: &metaq::client::ScheduledConsumer) { let _: Vec<metaq::client::MessageQueue> = <metaq::client::ScheduledConsumer>::queues(a0); }
async fn _1589(a0: &metaq::client::ScheduledConsumer, a1: &metaq::client::MessageQueue, a2: metaq::client::Position) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::ScheduledConsumer>::seek(a0, a1, a2).await; }
async fn _1590(a0: metaq::client::ScheduledConsumer, a1: std::time::Duration) { let _: () = <metaq::client::ScheduledConsumer>::stop(a0, a1).await; }
fn _1591() where metaq::client::ScheduledConsumer: Send + Sync {}
fn _1592(a0: metaq::client::Error, a1: Vec<metaq::client::Attempt>) { let _: metaq::client::SendError = metaq::client::SendError { error: a0, attempts: a1 }; }
fn _1593(a0: &metaq::client::SendError) { let _: bool = <metaq::client::SendError>::retryable(a0); }
fn _1594(a0: &metaq::client::SendError) { let _: bool = <metaq::client::SendError>::may_be_stored(a0); }
fn _1595() where metaq::client::SendError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1596(v: &metaq::client::Sent) { if let metaq::client::Sent { message_id: a0, offset_message_id: a1, queue: a2, offset: a3, recall_handle: a4, durability: a5, failed_attempts: a6, .. } = v { let _: &String = a0; let _: &String = a1; let _: &metaq::client::MessageQueue = a2; let _: &i64 = a3; let _: &Option<String> = a4; let _: &metaq::client::Durability = a5; let _: &Vec<metaq::client::Attempt> = a6; } }
fn _1597() where metaq::client::Sent: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
async fn _1598(a0: &metaq::client::SimpleConsumer, a1: std::time::Duration) { let _: std::result::Result<Vec<metaq::client::Leased>, metaq::client::Error> = <metaq::client::SimpleConsumer>::receive(a0, a1).await; }
async fn _1599(a0: &metaq::client::SimpleConsumer, a1: &metaq::client::Leased) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::SimpleConsumer>::ack(a0, a1).await; }
async fn _1600(a0: &metaq::client::SimpleConsumer, a1: &[metaq::client::Leased]) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::SimpleConsumer>::ack_all(a0, a1).await; }
async fn _1601(a0: &metaq::client::SimpleConsumer, a1: &mut metaq::client::Leased, a2: std::time::Duration) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::SimpleConsumer>::change_invisible(a0, a1, a2).await; }
async fn _1602(a0: metaq::client::SimpleConsumer) { let _: () = <metaq::client::SimpleConsumer>::close(a0).await; }
fn _1603() where metaq::client::SimpleConsumer: Send + Sync {}
fn _1604(a0: metaq::client::SimpleConsumerBuilder, a1: impl Into<String>, a2: impl Into<String>) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::subscribe(a0, a1, a2); }
fn _1605(a0: metaq::client::SimpleConsumerBuilder, a1: impl Into<String>, a2: impl Into<String>) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::subscribe_sql(a0, a1, a2); }
fn _1606(a0: metaq::client::SimpleConsumerBuilder, a1: metaq::client::ConsumeFrom) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::consume_from(a0, a1); }
fn _1607(a0: metaq::client::SimpleConsumerBuilder, a1: std::time::Duration) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::invisible_for(a0, a1); }
fn _1608(a0: metaq::client::SimpleConsumerBuilder, a1: usize) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::batch_size(a0, a1); }
fn _1609(a0: metaq::client::SimpleConsumerBuilder) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::fifo(a0); }
async fn _1610(a0: metaq::client::SimpleConsumerBuilder) { let _: std::result::Result<metaq::client::SimpleConsumer, metaq::client::Error> = <metaq::client::SimpleConsumerBuilder>::start(a0).await; }
fn _1611() where metaq::client::SimpleConsumerBuilder: Send + Sync {}
fn _1612() { let _: metaq::client::TlsOptions = <metaq::client::TlsOptions>::new(); }
fn _1613(a0: metaq::client::TlsOptions, a1: impl Into<std::path::PathBuf>) { let _: metaq::client::TlsOptions = <metaq::client::TlsOptions>::ca_file(a0, a1); }
fn _1614(a0: metaq::client::TlsOptions, a1: impl Into<std::path::PathBuf>, a2: impl Into<std::path::PathBuf>) { let _: metaq::client::TlsOptions = <metaq::client::TlsOptions>::client_certificate(a0, a1, a2); }
fn _1615(a0: metaq::client::TlsOptions) { let _: metaq::client::TlsOptions = <metaq::client::TlsOptions>::insecure(a0); }
fn _1616() where metaq::client::TlsOptions: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _1617(a0: f64, a1: i64, a2: f64, a3: i64) { let _: metaq::client::TopicTraffic = metaq::client::TopicTraffic { in_per_second: a0, in_day: a1, out_per_second: a2, out_day: a3 }; }
fn _1618() where metaq::client::TopicTraffic: Clone + Copy + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1619(a0: metaq::client::TraceKind, a1: i64, a2: String, a3: String, a4: String) { let _: metaq::client::Trace = metaq::client::Trace { kind: a0, at: a1, group: a2, message_id: a3, keys: a4 }; }
fn _1620(a0: &metaq::client::Trace, a1: &mut String) { let _: () = <metaq::client::Trace>::encode(a0, a1); }
fn _1621(a0: &str) { let _: _ = <metaq::client::Trace>::decode_all(a0); }
fn _1622(a0: &metaq::client::Trace, a1: &str) { let _: bool = <metaq::client::Trace>::is_about(a0, a1); }
fn _1623() where metaq::client::Trace: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1624(a0: String, a1: String, a2: String, a3: String, a4: i64, a5: i64, a6: i32, a7: String, a8: bool, a9: String) { let _: metaq::client::TraceKind = metaq::client::TraceKind::Sent { region: a0, topic: a1, tags: a2, store_host: a3, body_bytes: a4, took_ms: a5, message_type: a6, offset_message_id: a7, success: a8, client_host: a9 }; }
fn _1625(a0: String, a1: String, a2: i32, a3: String) { let _: metaq::client::TraceKind = metaq::client::TraceKind::Consuming { region: a0, request_id: a1, retry_times: a2, client_host: a3 }; }
fn _1626(a0: String, a1: i64, a2: bool, a3: i32) { let _: metaq::client::TraceKind = metaq::client::TraceKind::Consumed { request_id: a0, took_ms: a1, success: a2, code: a3 }; }
fn _1627(a0: String, a1: String, a2: bool) { let _: metaq::client::TraceKind = metaq::client::TraceKind::EndTransaction { topic: a0, state: a1, checked: a2 }; }
fn _1628(v: metaq::client::TraceKind) { use metaq::client::TraceKind as E; match v { E::Sent { .. } | E::Consuming { .. } | E::Consumed { .. } | E::EndTransaction { .. } => () } }
fn _1629() where metaq::client::TraceKind: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1630(v: &metaq::client::Transacted) { if let metaq::client::Transacted { half: a0, state: a1, told: a2, .. } = v { let _: &metaq::client::Sent = a0; let _: &metaq::client::LocalTransaction = a1; let _: &std::result::Result<(), metaq::client::Error> = a2; } }
fn _1631() where metaq::client::Transacted: Send + Sync + std::fmt::Debug {}
async fn _1632<F, D>(a0: &metaq::client::TransactionProducer, a1: metaq::client::Message, a2: F) where F: std::ops::FnOnce(&metaq::client::Sent) -> D, D: std::future::Future<Output = metaq::client::LocalTransaction> { let _: std::result::Result<metaq::client::Transacted, metaq::client::SendError> = <metaq::client::TransactionProducer>::send::<F, D>(a0, a1, a2).await; }
fn _1633(a0: &metaq::client::TransactionProducer) { let _: &str = <metaq::client::TransactionProducer>::group(a0); }
async fn _1634(a0: &metaq::client::TransactionProducer) { let _: () = <metaq::client::TransactionProducer>::close(a0).await; }
fn _1635() where metaq::client::TransactionProducer: Clone + Send + Sync {}
fn _1636(a0: String) { let _: metaq::client::UnpackError = metaq::client::UnpackError::Damaged { 0: a0 }; }
fn _1637(a0: u8) { let _: metaq::client::UnpackError = metaq::client::UnpackError::UnknownType { 0: a0 }; }
fn _1638(v: metaq::client::UnpackError) { use metaq::client::UnpackError as E; match v { E::Damaged { .. } | E::TooLong { .. } | E::UnknownType { .. } | E::Deferred { .. } | _ => () } }
fn _1639() where metaq::client::UnpackError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
async fn _1640(a0: &metaq::env::Env, a1: &str, a2: &str) { let _: std::result::Result<metaq::client::grpc::Channel, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::connect(a0, a1, a2).await; }
async fn _1641(a0: &metaq::env::Env, a1: &str, a2: &str, a3: metaq::client::ClientOptions) { let _: std::result::Result<metaq::client::grpc::Channel, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::connect_with(a0, a1, a2, a3).await; }
fn _1642(a0: &metaq::client::grpc::Channel, a1: &str) { let _: metaq::client::grpc::Channel = <metaq::client::grpc::Channel>::named(a0, a1); }
fn _1643(a0: &metaq::client::grpc::Channel, a1: Option<&metaq::env::Credentials>) { let _: metaq::client::grpc::Channel = <metaq::client::grpc::Channel>::signed_by(a0, a1); }
async fn _1644<T: metaq::proto::grpc::Rpc>(a0: &metaq::client::grpc::Channel, a1: &T, a2: std::time::Duration) { let _: std::result::Result<T::Response, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::call::<T>(a0, a1, a2).await; }
async fn _1645(a0: &metaq::client::grpc::Channel, a1: &metaq::proto::grpc::ReceiveMessageRequest, a2: std::time::Duration) { let _: std::result::Result<(metaq::proto::grpc::Status, Vec<metaq::proto::grpc::Message>), metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::receive(a0, a1, a2).await; }
async fn _1646<T: metaq::proto::grpc::Rpc>(a0: &metaq::client::grpc::Channel, a1: &T, a2: std::time::Duration) { let _: std::result::Result<Vec<T::Response>, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::responses::<T>(a0, a1, a2).await; }
async fn _1647(a0: &metaq::client::grpc::Channel, a1: &str, a2: Vec<u8>, a3: std::time::Duration) { let _: std::result::Result<Vec<bytes::Bytes>, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::raw(a0, a1, a2, a3).await; }
async fn _1648(a0: &metaq::client::grpc::Channel) { let _: std::result::Result<metaq::client::grpc::Telemetry, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::telemetry(a0).await; }
fn _1649() where metaq::client::grpc::Channel: Clone + Send + Sync {}
fn _1650(a0: String) { let _: metaq::client::grpc::GrpcError = metaq::client::grpc::GrpcError::Broken { 0: a0 }; }
fn _1651(a0: u16, a1: String) { let _: metaq::client::grpc::GrpcError = metaq::client::grpc::GrpcError::Failed { 0: a0, 1: a1 }; }
fn _1652(v: metaq::client::grpc::GrpcError) { use metaq::client::grpc::GrpcError as E; match v { E::Broken { .. } | E::TimedOut { .. } | E::Failed { .. } | _ => () } }
fn _1653() where metaq::client::grpc::GrpcError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1654(a0: &mut metaq::client::grpc::Telemetry, a1: &metaq::proto::grpc::TelemetryCommand) { let _: std::result::Result<(), metaq::client::grpc::GrpcError> = <metaq::client::grpc::Telemetry>::send(a0, a1); }
async fn _1655(a0: &mut metaq::client::grpc::Telemetry, a1: std::time::Duration) { let _: std::result::Result<Option<metaq::proto::grpc::TelemetryCommand>, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Telemetry>::next(a0, a1).await; }
fn _1656() where metaq::client::grpc::Telemetry: Send + Sync {}
fn _1657(a0: String, a1: String, a2: String, a3: u64, a4: metaq::config::broker::BrokerRole, a5: String, a6: String, a7: u16, a8: u16, a9: String, a10: i32, a11: u64, a12: u64, a13: bool, a14: u64, a15: String, a16: bool, a17: bool, a18: bool, a19: i32, a20: bool, a21: bool, a22: bool, a23: String, a24: bool, a25: i32, a26: u32, a27: String, a28: i64, a29: u64, a30: u64, a31: u32, a32: u32, a33: String, a34: u32, a35: bool, a36: u64, a37: u64, a38: bool, a39: u64, a40: bool, a41: bool, a42: u64, a43: bool, a44: bool, a45: bool, a46: String, a47: bool, a48: bool, a49: bool, a50: bool, a51: bool, a52: u64, a53: u32, a54: u32, a55: u32, a56: u32, a57: u32, a58: u64, a59: u64, a60: u64, a61: u64, a62: bool, a63: u64, a64: u32, a65: u64, a66: String, a67: String, a68: u64, a69: u64, a70: metaq::config::broker::FlushDiskType, a71: u64, a72: String, a73: u64, a74: u32, a75: u32, a76: u32, a77: bool, a78: u64, a79: bool, a80: u32, a81: u32, a82: usize, a83: usize, a84: usize, a85: usize, a86: usize, a87: usize, a88: usize, a89: usize, a90: usize, a91: usize, a92: usize, a93: u64, a94: usize, a95: String) { let _: metaq::config::broker::BrokerConfig = metaq::config::broker::BrokerConfig { broker_config_path: a0, broker_cluster_name: a1, broker_name: a2, broker_id: a3, broker_role: a4, broker_ip1: a5, broker_ip2: a6, listen_port: a7, ha_listen_port: a8, namesrv_addr: a9, broker_permission: a10, register_name_server_period: a11, register_broker_timeout_ms: a12, compressed_register: a13, server_channel_max_idle_time_seconds: a14, region_id: a15, trace_on: a16, auto_create_topic_enable: a17, auto_create_subscription_group: a18, default_topic_queue_nums: a19, cluster_topic_enable: a20, broker_topic_enable: a21, trace_topic_enable: a22, msg_trace_topic_name: a23, validate_system_topic: a24, revive_queue_num: a25, max_message_size: a26, message_delay_level: a27, start_accept_send_request_timestamp: a28, sync_flush_timeout: a29, slave_timeout: a30, in_sync_replicas: a31, min_in_sync_replicas: a32, ha_master_address: a33, ha_transfer_batch_size: a34, ha_flow_control_enable: a35, max_ha_transfer_byte_in_second: a36, ha_max_gap_not_in_sync: a37, timer_wheel_enable: a38, timer_max_delay_sec: a39, recall_message_enable: a40, long_polling_enable: a41, short_polling_time_ms: a42, lite_pull_message_enable: a43, reject_pull_consumer_enable: a44, enable_property_filter: a45, filter_modules_dir: a46, slave_read_enable: a47, offset_check_in_slave: a48, use_server_side_reset_offset: a49, store_reply_message_enable: a50, real_time_notify_consumer_change: a51, subscription_expired_timeout: a52, max_transfer_count_on_message_in_memory: a53, max_transfer_bytes_on_message_in_memory: a54, max_transfer_count_on_message_in_disk: a55, max_transfer_bytes_on_message_in_disk: a56, access_message_in_memory_max_ratio: a57, flush_consumer_offset_interval: a58, flush_delay_offset_interval: a59, consumer_offset_update_version_step: a60, delay_offset_update_version_step: a61, reject_transaction_message: a62, transaction_time_out: a63, transaction_check_max: a64, transaction_check_interval: a65, store_path_root_dir: a66, store_path_commit_log: a67, mapped_file_size_commit_log: a68, mapped_file_size_consume_queue: a69, flush_disk_type: a70, flush_interval_commit_log: a71, delete_when: a72, file_reserved_time: a73, disk_max_used_space_ratio: a74, disk_space_clean_forcibly_ratio: a75, disk_space_warning_level_ratio: a76, clean_file_forcibly_enable: a77, clean_resource_interval: a78, message_index_enable: a79, max_hash_slot_num: a80, max_index_num: a81, in_flight_bytes_per_session: a82, in_flight_bytes_per_broker: a83, in_flight_request_bytes_per_broker: a84, sessions_max: a85, parked_pulls_max: a86, topics_max: a87, groups_max: a88, clients_max: a89, locks_max: a90, offsets_max: a91, half_messages_max: a92, deduplication_window_ms: a93, deduplication_max_keys: a94, config_black_list: a95 }; }
fn _1658(a0: &mut metaq::config::broker::BrokerConfig, a1: &str) { let _: std::result::Result<Vec<metaq::config::broker::Warning>, metaq::config::keys::SetError> = <metaq::config::broker::BrokerConfig>::apply(a0, a1); }
fn _1659(a0: &mut metaq::config::broker::BrokerConfig, a1: &str, a2: &str) { let _: std::result::Result<(), metaq::config::keys::SetError> = <metaq::config::broker::BrokerConfig>::set(a0, a1, a2); }
fn _1660(a0: &mut metaq::config::broker::BrokerConfig, a1: &str) { let _: std::result::Result<metaq::config::broker::Update, metaq::config::broker::UpdateError> = <metaq::config::broker::BrokerConfig>::update(a0, a1); }
fn _1661(a0: &metaq::config::broker::BrokerConfig, a1: &metaq::config::broker::BrokerConfig) { let _: metaq::config::broker::BrokerConfig = <metaq::config::broker::BrokerConfig>::with_runtime_keys_of(a0, a1); }
fn _1662(a0: &metaq::config::broker::BrokerConfig, a1: &str) { let _: bool = <metaq::config::broker::BrokerConfig>::is_protected(a0, a1); }
fn _1663(a0: &mut metaq::config::broker::BrokerConfig, a1: impl std::ops::Fn(&str) -> Option<String>) { let _: () = <metaq::config::broker::BrokerConfig>::apply_environment(a0, a1); }
fn _1664(a0: &metaq::config::broker::BrokerConfig) { let _: std::path::PathBuf = <metaq::config::broker::BrokerConfig>::settings_path(a0); }
fn _1665(a0: &metaq::config::broker::BrokerConfig) { let _: String = <metaq::config::broker::BrokerConfig>::to_properties(a0); }
fn _1666(a0: &metaq::config::broker::BrokerConfig) { let _: u32 = <metaq::config::broker::BrokerConfig>::body_bytes_max(a0); }
fn _1667(a0: &metaq::config::broker::BrokerConfig) { let _: u16 = <metaq::config::broker::BrokerConfig>::ha_port(a0); }
fn _1668(a0: &metaq::config::broker::BrokerConfig) { let _: usize = <metaq::config::broker::BrokerConfig>::replicas_needed(a0); }
fn _1669(a0: &metaq::config::broker::BrokerConfig) { let _: metaq::proto::message::DelayLevels = <metaq::config::broker::BrokerConfig>::delay_levels(a0); }
fn _1670(a0: &metaq::config::broker::BrokerConfig) { let _: _ = <metaq::config::broker::BrokerConfig>::name_servers(a0); }
fn _1671(a0: &metaq::config::broker::BrokerConfig) { let _: bool = <metaq::config::broker::BrokerConfig>::is_readable(a0); }
fn _1672(a0: &metaq::config::broker::BrokerConfig) { let _: bool = <metaq::config::broker::BrokerConfig>::is_writable(a0); }
fn _1673(a0: &metaq::config::broker::BrokerConfig) { let _: i32 = <metaq::config::broker::BrokerConfig>::route_permission(a0); }
fn _1674(a0: &metaq::config::broker::BrokerConfig) { let _: std::result::Result<(), String> = <metaq::config::broker::BrokerConfig>::check_role(a0); }
fn _1675(a0: &metaq::config::broker::BrokerConfig) { let _: std::result::Result<(), String> = <metaq::config::broker::BrokerConfig>::check(a0); }
fn _1676() where metaq::config::broker::BrokerConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1677(v: metaq::config::broker::BrokerRole) { use metaq::config::broker::BrokerRole as E; match v { E::AsyncMaster { .. } | E::SyncMaster { .. } | E::Slave { .. } => () } }
fn _1678() where metaq::config::broker::BrokerRole: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1679(v: &metaq::config::broker::BrokerSettings) { if let metaq::config::broker::BrokerSettings { config: a0, extra: a1, security: a2, access: a3, .. } = v { let _: &metaq::config::broker::BrokerConfig = a0; let _: &metaq::config::broker::ExtraConfig = a1; let _: &metaq::config::security::SecurityConfig = a2; let _: &metaq::config::security::AccessConfig = a3; } }
fn _1680(a0: &mut metaq::config::broker::BrokerSettings, a1: &str) { let _: std::result::Result<Vec<metaq::config::broker::Warning>, metaq::config::keys::SetError> = <metaq::config::broker::BrokerSettings>::apply(a0, a1); }
fn _1681(a0: &mut metaq::config::broker::BrokerSettings, a1: &str, a2: &str) { let _: std::result::Result<(), metaq::config::keys::SetError> = <metaq::config::broker::BrokerSettings>::set(a0, a1, a2); }
fn _1682(a0: &mut metaq::config::broker::BrokerSettings, a1: &str) { let _: std::result::Result<metaq::config::broker::Update, metaq::config::broker::UpdateError> = <metaq::config::broker::BrokerSettings>::update(a0, a1); }
fn _1683(a0: &metaq::config::broker::BrokerSettings, a1: &metaq::config::broker::BrokerSettings) { let _: metaq::config::broker::BrokerSettings = <metaq::config::broker::BrokerSettings>::with_runtime_keys_of(a0, a1); }
fn _1684(a0: &metaq::config::broker::BrokerSettings) { let _: std::result::Result<(), String> = <metaq::config::broker::BrokerSettings>::check(a0); }
fn _1685(a0: &metaq::config::broker::BrokerSettings) { let _: String = <metaq::config::broker::BrokerSettings>::to_properties(a0); }
fn _1686() where metaq::config::broker::BrokerSettings: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1687(v: &metaq::config::broker::ExtraConfig) { if let metaq::config::broker::ExtraConfig { bind_address: a0, advertised_port: a1, service_address: a2, unwritten_bytes_per_broker: a3, stalled_connection_millis: a4, changes_reserved_time: a5, disk_space_enough_bytes: a6, session_threads: a7, pop_open_max: a8, max_lmq_consume_queue_num: a9, max_lite_subscription_count: a10, min_lite_t_tl: a11, default_message_request_mode: a12, default_pop_share_queue_num: a13, server_load_balancer_enable: a14, grpc_server_port: a15, max_delay_time_mills: a16, min_invisible_time_mills_for_recv: a17, max_invisible_time_mills: a18, max_user_property_size: a19, user_property_max_num: a20, max_message_group_size: a21, enable_topic_message_type_check: a22, priority_order_asc: a23, metrics_exporter_type: a24, metrics_prom_exporter_host: a25, metrics_prom_exporter_port: a26, metrics_plain_text: a27, enable_failover: a28, controller_addr: a29, broker_heartbeat_interval: a30, controller_heart_beat_timeout_mills: a31, ha_max_time_slave_not_catchup: a32, async_learner: a33, tiered_store_url: a34, tiered_store_path_style: a35, tiered_store_region: a36, tiered_store_trust_cert_path: a37, tiered_store_credentials_file: a38, tiered_store_credentials_source: a39, tiered_store_credentials_url: a40, tiered_store_credentials_command: a41, tiered_store_role_arn: a42, tiered_store_token_file: a43, tiered_store_encryption: a44, tiered_store_kms_key_id: a45, tiered_store_proxy: a46, tiered_store_file_reserved_time: a47, tiered_backup_interval: a48, tiered_backup_hours: a49, tiered_store_cache_bytes: a50, tiered_store_read_only: a51, .. } = v { let _: &String = a0; let _: &u16 = a1; let _: &String = a2; let _: &usize = a3; let _: &u64 = a4; let _: &u32 = a5; let _: &String = a6; let _: &String = a7; let _: &usize = a8; let _: &usize = a9; let _: &usize = a10; let _: &u64 = a11; let _: &String = a12; let _: &i32 = a13; let _: &bool = a14; let _: &u16 = a15; let _: &u64 = a16; let _: &u64 = a17; let _: &u64 = a18; let _: &usize = a19; let _: &usize = a20; let _: &usize = a21; let _: &bool = a22; let _: &bool = a23; let _: &String = a24; let _: &String = a25; let _: &u16 = a26; let _: &bool = a27; let _: &bool = a28; let _: &String = a29; let _: &u64 = a30; let _: &u64 = a31; let _: &u64 = a32; let _: &bool = a33; let _: &String = a34; let _: &bool = a35; let _: &String = a36; let _: &String = a37; let _: &String = a38; let _: &String = a39; let _: &String = a40; let _: &String = a41; let _: &String = a42; let _: &String = a43; let _: &String = a44; let _: &String = a45; let _: &String = a46; let _: &u32 = a47; let _: &u64 = a48; let _: &u32 = a49; let _: &usize = a50; let _: &bool = a51; } }
fn _1688() where metaq::config::broker::ExtraConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1689(v: metaq::config::broker::FlushDiskType) { use metaq::config::broker::FlushDiskType as E; match v { E::AsyncFlush { .. } | E::SyncFlush { .. } => () } }
fn _1690() where metaq::config::broker::FlushDiskType: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1691(a0: Vec<String>, a1: Vec<String>, a2: Vec<metaq::config::broker::Warning>, a3: Vec<(String, String)>) { let _: metaq::config::broker::Update = metaq::config::broker::Update { now: a0, at_next_start: a1, ignored: a2, changes: a3 }; }
fn _1692() where metaq::config::broker::Update: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _1693(a0: metaq::config::keys::SetError) { let _: metaq::config::broker::UpdateError = metaq::config::broker::UpdateError::Value { 0: a0 }; }
fn _1694(a0: String) { let _: metaq::config::broker::UpdateError = metaq::config::broker::UpdateError::Role { 0: a0 }; }
fn _1695(v: metaq::config::broker::UpdateError) { use metaq::config::broker::UpdateError as E; match v { E::Protected { .. } | E::Value { .. } | E::Store { .. } | E::Role { .. } => () } }
fn _1696() where metaq::config::broker::UpdateError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1697(a0: metaq::config::keys::SetError) { let _: metaq::config::broker::Warning = metaq::config::broker::Warning::Unknown { 0: a0 }; }
fn _1698(a0: String) { let _: metaq::config::broker::Warning = metaq::config::broker::Warning::WithoutEffect { key: a0 }; }
fn _1699(v: metaq::config::broker::Warning) { use metaq::config::broker::Warning as E; match v { E::Unknown { .. } | E::WithoutEffect { .. } => () } }
fn _1700() where metaq::config::broker::Warning: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _1701(v: &metaq::config::controller::ControllerConfig) { if let metaq::config::controller::ControllerConfig { controller_peers: a0, controller_heart_beat_timeout_mills: a1, standby_routes: a2, close_clients_beside_master: a3, spread_masters: a4, .. } = v { let _: &String = a0; let _: &u64 = a1; let _: &bool = a2; let _: &bool = a3; let _: &bool = a4; } }
fn _1702(a0: &mut metaq::config::controller::ControllerConfig, a1: &str, a2: &str) { let _: std::result::Result<(), metaq::config::keys::SetError> = <metaq::config::controller::ControllerConfig>::set(a0, a1, a2); }
fn _1703(a0: &str) { let _: bool = <metaq::config::controller::ControllerConfig>::has(a0); }
fn _1704(a0: &metaq::config::controller::ControllerConfig) { let _: String = <metaq::config::controller::ControllerConfig>::to_properties(a0); }
fn _1705() where metaq::config::controller::ControllerConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1706(a0: String, a1: Option<String>) { let _: metaq::config::keys::SetError = metaq::config::keys::SetError::UnknownKey { key: a0, nearest: a1 }; }
fn _1707(a0: String, a1: String, a2: String) { let _: metaq::config::keys::SetError = metaq::config::keys::SetError::BadValue { key: a0, value: a1, reason: a2 }; }
fn _1708(a0: String, a1: String, a2: &'static str) { let _: metaq::config::keys::SetError = metaq::config::keys::SetError::NotOffered { key: a0, value: a1, feature: a2 }; }
fn _1709(a0: String, a1: String) { let _: metaq::config::keys::SetError = metaq::config::keys::SetError::NearMiss { key: a0, nearest: a1 }; }
fn _1710(v: metaq::config::keys::SetError) { use metaq::config::keys::SetError as E; match v { E::UnknownKey { .. } | E::BadValue { .. } | E::NotOffered { .. } | E::TooLarge { .. } | E::NearMiss { .. } | _ => () } }
fn _1711() where metaq::config::keys::SetError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1712<S: serde::Serialize>(a0: &S) { let _: Vec<(String, String)> = metaq::config::keys::list::<S>(a0); }
fn _1713<S: Clone + serde::Serialize + serde::de::DeserializeOwned>(a0: &S, a1: &S, a2: &[&str]) { let _: S = metaq::config::keys::merged::<S>(a0, a1, a2); }
fn _1714<'a>(a0: &str, a1: impl std::iter::Iterator<Item = &'a str>) { let _: Option<&'a str> = metaq::config::keys::nearest(a0, a1); }
fn _1715<S: serde::Serialize + serde::de::DeserializeOwned>(a0: &S, a1: &str, a2: &str) { let _: std::result::Result<S, metaq::config::keys::SetError> = metaq::config::keys::with::<S>(a0, a1, a2); }
fn _1716(a0: metaq::config::keys::SetError) { let _: metaq::config::nameserver::ChangeError = metaq::config::nameserver::ChangeError::Illegal { 0: a0 }; }
fn _1717(v: metaq::config::nameserver::ChangeError) { use metaq::config::nameserver::ChangeError as E; match v { E::Protected { .. } | E::Illegal { .. } | _ => () } }
fn _1718() where metaq::config::nameserver::ChangeError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1719(a0: u16, a1: String, a2: std::path::PathBuf, a3: std::path::PathBuf, a4: u64, a5: bool, a6: bool, a7: bool, a8: bool, a9: bool, a10: bool, a11: bool, a12: u64, a13: bool, a14: String, a15: usize, a16: usize, a17: usize) { let _: metaq::config::nameserver::NameServerSettings = metaq::config::nameserver::NameServerSettings { listen_port: a0, bind_address: a1, kv_config_path: a2, config_store_path: a3, scan_not_active_broker_interval: a4, order_message_enable: a5, return_order_topic_config_to_broker: a6, support_acting_master: a7, enable_all_topic_list: a8, enable_topic_list: a9, notify_min_broker_id_changed: a10, need_wait_for_service: a11, wait_seconds_for_service: a12, delete_topic_with_broker_registration: a13, config_black_list: a14, max_brokers: a15, max_route_entries: a16, max_kv_config_entries: a17 }; }
fn _1720(a0: &mut metaq::config::nameserver::NameServerSettings, a1: &str) { let _: std::result::Result<Vec<metaq::config::keys::SetError>, metaq::config::keys::SetError> = <metaq::config::nameserver::NameServerSettings>::apply(a0, a1); }
fn _1721(a0: &metaq::config::nameserver::NameServerSettings, a1: &str) { let _: bool = <metaq::config::nameserver::NameServerSettings>::protects(a0, a1); }
fn _1722(a0: &metaq::config::nameserver::NameServerSettings, a1: &str) { let _: std::result::Result<(metaq::config::nameserver::NameServerSettings, Vec<(String, String)>), metaq::config::nameserver::ChangeError> = <metaq::config::nameserver::NameServerSettings>::changed_by(a0, a1); }
fn _1723(a0: &metaq::config::nameserver::NameServerSettings) { let _: String = <metaq::config::nameserver::NameServerSettings>::to_properties(a0); }
fn _1724() where metaq::config::nameserver::NameServerSettings: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1725() { let _: usize = metaq::config::properties::BYTES_MAX; }
fn _1726(a0: &str, a1: &[(String, String)]) { let _: String = metaq::config::properties::edited(a0, a1); }
fn _1727(a0: &str) { let _: Vec<(String, String)> = metaq::config::properties::parse(a0); }
fn _1728(a0: &mut String, a1: &str, a2: &str) { let _: () = metaq::config::properties::write(a0, a1, a2); }
fn _1729(v: &metaq::config::security::AccessConfig) { if let metaq::config::security::AccessConfig { authentication_enabled: a0, authorization_enabled: a1, init_authentication_user: a2, authentication_whitelist: a3, authorization_whitelist: a4, acl_enable: a5, acl_file: a6, migrate_auth_from_v1_enabled: a7, secrets_for_inner_clients: a8, ha_allowed_addresses: a9, ha_trust_cert_path: a10, ha_plain_text: a11, .. } = v { let _: &bool = a0; let _: &bool = a1; let _: &metaq::config::security::SecretText = a2; let _: &String = a3; let _: &String = a4; let _: &bool = a5; let _: &String = a6; let _: &bool = a7; let _: &bool = a8; let _: &String = a9; let _: &String = a10; let _: &bool = a11; } }
fn _1730() where metaq::config::security::AccessConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1731() where metaq::config::security::SecretText: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1732(v: &metaq::config::security::SecurityConfig) { if let metaq::config::security::SecurityConfig { server_mode: a0, server_cert_path: a1, server_key_path: a2, server_client_auth: a3, server_trust_path: a4, client_tls: a5, client_verifies: a6, client_trust_path: a7, client_cert_path: a8, client_key_path: a9, test_mode: a10, protocols: a11, ciphers: a12, config_file: a13, proxy_protocol_addresses: a14, inner_client_authentication_credentials: a15, inner_credentials_file: a16, inner_credentials_enforced: a17, .. } = v { let _: &String = a0; let _: &String = a1; let _: &String = a2; let _: &String = a3; let _: &String = a4; let _: &bool = a5; let _: &bool = a6; let _: &String = a7; let _: &String = a8; let _: &String = a9; let _: &bool = a10; let _: &String = a11; let _: &String = a12; let _: &String = a13; let _: &String = a14; let _: &metaq::config::security::SecretText = a15; let _: &String = a16; let _: &bool = a17; } }
fn _1733(a0: &mut metaq::config::security::SecurityConfig, a1: &str, a2: &str) { let _: std::result::Result<(), metaq::config::keys::SetError> = <metaq::config::security::SecurityConfig>::set(a0, a1, a2); }
fn _1734(a0: &metaq::config::security::SecurityConfig) { let _: String = <metaq::config::security::SecurityConfig>::to_properties(a0); }
fn _1735() where metaq::config::security::SecurityConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1736(a0: String, a1: metaq::controller::Step) { let _: metaq::controller::Change = metaq::controller::Change { name: a0, step: a1 }; }
fn _1737() where metaq::controller::Change: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1738(a0: &metaq::controller::Groups, a1: &str) { let _: Option<&metaq::proto::controller::Group> = <metaq::controller::Groups>::get(a0, a1); }
fn _1739(a0: &metaq::controller::Groups) { let _: _ = <metaq::controller::Groups>::iter(a0); }
fn _1740(a0: &mut metaq::controller::Groups, a1: &metaq::controller::Change, a2: &metaq::env::Canaries) { let _: std::result::Result<(), metaq::controller::Refusal> = <metaq::controller::Groups>::apply(a0, a1, a2); }
fn _1741() where metaq::controller::Groups: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1742(a0: String) { let _: metaq::controller::Refusal = metaq::controller::Refusal::Because { 0: a0 }; }
fn _1743(v: metaq::controller::Refusal) { use metaq::controller::Refusal as E; match v { E::Stale { .. } | E::Unknown { .. } | E::Because { .. } | _ => () } }
fn _1744() where metaq::controller::Refusal: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1745(a0: Box<metaq::proto::controller::Group>) { let _: metaq::controller::Step = metaq::controller::Step::Adopt { 0: a0 }; }
fn _1746(a0: Box<metaq::proto::controller::Application>) { let _: metaq::controller::Step = metaq::controller::Step::Start { 0: a0 }; }
fn _1747(a0: i32, a1: metaq::proto::controller::Alter) { let _: metaq::controller::Step = metaq::controller::Step::Alter { epoch: a0, alter: a1 }; }
fn _1748(a0: u64) { let _: metaq::controller::Step = metaq::controller::Step::Depose { version: a0 }; }
fn _1749(a0: u64, a1: u64, a2: bool) { let _: metaq::controller::Step = metaq::controller::Step::Elect { version: a0, id: a1, forced: a2 }; }
fn _1750(a0: u64, a1: u64) { let _: metaq::controller::Step = metaq::controller::Step::Forget { version: a0, id: a1 }; }
fn _1751(a0: u64) { let _: metaq::controller::Step = metaq::controller::Step::Release { version: a0 }; }
fn _1752(a0: metaq::proto::marks::MissedChange) { let _: metaq::controller::Step = metaq::controller::Step::Mark { 0: a0 }; }
fn _1753(a0: i32, a1: Vec<metaq::proto::marks::Served>) { let _: metaq::controller::Step = metaq::controller::Step::Served { epoch: a0, served: a1 }; }
fn _1754(a0: u64, a1: bool) { let _: metaq::controller::Step = metaq::controller::Step::Retire { id: a0, forced: a1 }; }
fn _1755(a0: u64, a1: bool) { let _: metaq::controller::Step = metaq::controller::Step::Reinstate { version: a0, copies_users: a1 }; }
fn _1756(a0: i32) { let _: metaq::controller::Step = metaq::controller::Step::Choose { epoch: a0 }; }
fn _1757(a0: std::collections::BTreeMap<u64, u64>) { let _: metaq::controller::Step = metaq::controller::Step::Vacate { 0: a0 }; }
fn _1758(v: metaq::controller::Step) { use metaq::controller::Step as E; match v { E::Adopt { .. } | E::Start { .. } | E::Alter { .. } | E::Depose { .. } | E::Elect { .. } | E::Forget { .. } | E::Release { .. } | E::Mark { .. } | E::Served { .. } | E::Retire { .. } | E::Reinstate { .. } | E::Choose { .. } | E::Vacate { .. } | _ => () } }
fn _1759() where metaq::controller::Step: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1760(v: metaq::env::BuggifySite) { use metaq::env::BuggifySite as E; match v { E::ShortBatch { .. } | E::LateFlush { .. } | E::EarlyUpkeep { .. } | E::ShortPull { .. } | E::SpuriousWakeUp { .. } | E::FewOpenQueueFiles { .. } | _ => () } }
fn _1761() where metaq::env::BuggifySite: Clone + Copy + Eq + Ord + PartialEq + Send + Sync + std::hash::Hash {}
fn _1762(a0: &metaq::env::Canaries, a1: metaq::env::Canary) { let _: bool = <metaq::env::Canaries>::has(a0, a1); }
fn _1763() where metaq::env::Canaries: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _1764(v: metaq::env::Canary) { use metaq::env::Canary as E; match v { E::AcknowledgeBeforeSync { .. } | E::NoDirectorySync { .. } | E::TrustFileLength { .. } | E::ReviveDeletedTopics { .. } | E::IgnoreSyncError { .. } | E::SkipChecksums { .. } | E::QueuesAheadOfLog { .. } | E::ShowUnsynced { .. } | E::AcknowledgeOnTimeOut { .. } | E::RewriteBatch { .. } | E::DeleteYoungFiles { .. } | E::TornPropertiesKept { .. } | E::ProgressBeforeSync { .. } | E::BackCheckNotSent { .. } | E::ChangedQueuesIgnored { .. } | E::PromotedForgetsHalves { .. } | E::NeverSynced { .. } | E::CutOffMasterLocks { .. } | E::OldMasterNotTold { .. } | E::SlaveDeletesByItsOwnEnd { .. } | E::LostMasterGoesOn { .. } | E::KeptOffsetsForgotten { .. } | E::DamageSkipped { .. } | E::SlaveStopsAtDamage { .. } | E::SlaveDeletesFirst { .. } | E::FullForEver { .. } | E::LostWakeUp { .. } | E::UnmatchedSkipsAhead { .. } | E::ReplyGoesBack { .. } | E::WokenUnfiltered { .. } | E::LateCommitCounts { .. } | E::OffsetsNotSaved { .. } | E::PullsForCommits { .. } | E::OffsetsAboveEnd { .. } | E::ExpiredQueuesForgotten { .. } | E::NewGroupAtEnd { .. } | E::TopicNotSaved { .. } | E::TopicChangesForgotten { .. } | E::GroupChangesForgotten { .. } | E::RepeatedChangeNotSaved { .. } | E::LateGoodbye { .. } | E::UnsavedKvCounts { .. } | E::OldConnectionCounts { .. } | E::LivingBrokerExpires { .. } | E::HandBackErrorIgnored { .. } | E::RetryForEver { .. } | E::NoDeadLetter { .. } | E::DelayedTooEarly { .. } | E::DelayForgotten { .. } | E::TimerTooEarly { .. } | E::TimerForgetsCopies { .. } | E::RetentionTakesTimers { .. } | E::TimerForgetsRecalls { .. } | E::TimerGivesUp { .. } | E::LockNotExclusive { .. } | E::LockNotRenewed { .. } | E::LockForEver { .. } | E::AnybodyUnlocks { .. } | E::LockEndsWithConnection { .. } | E::DuplicatesForgotten { .. } | E::LocksNotSaved { .. } | E::PromotedLocksAtOnce { .. } | E::ResetsForgotten { .. } | E::FencingOff { .. } | E::StaleOffsetsPushed { .. } | E::SlaveMissesChanges { .. } | E::DeadMemberStays { .. } | E::SlaveOffsetTrusted { .. } | E::AbsentSlaveCounts { .. } | E::WaitingDuplicatesForgotten { .. } | E::FreshSlaveFromLastFile { .. } | E::OrderedSendsSpread { .. } | E::AcknowledgeBeforeSlaves { .. } | E::ShowUnreplicated { .. } | E::SlaveReportsUnsynced { .. } | E::SlaveBeginsUnsynced { .. } | E::InSyncGapOffByOne { .. } | E::SlaveShowsUnsynced { .. } | E::NoNewEpoch { .. } | E::CommitAfterRollback { .. } | E::HalvesApart { .. } | E::CommitAgain { .. } | E::RepeatedDecisionUnsafe { .. } | E::NoGivenUpTopic { .. } | E::UnaskedCounts { .. } | E::DueIntoDeletedTopic { .. } | E::DeletionBeyondTheLog { .. } | E::DeletionOfAnotherEpoch { .. } | E::ProgressAheadOfLog { .. } | E::DelayScannedSeldom { .. } | E::TimerOversleeps { .. } | E::FailOnPurpose { .. } | E::RealEntropy { .. } | E::ClientCommitsPulled { .. } | E::ClientOutlivesLock { .. } | E::ClientForgetsFailures { .. } | E::ClientCallsOneByOne { .. } | E::ClientSeeksAlone { .. } | E::ClientPartsWithoutCommit { .. } | E::ClientIgnoresNotices { .. } | E::MemberHeartbeatIgnored { .. } | E::StaleRouteKept { .. } | E::AbsentSlaveIgnored { .. } | E::PromotedForgetsQuorum { .. } | E::SurplusDropped { .. } | E::ConfirmedTruncated { .. } | E::RebuiltWithoutTag { .. } | E::ExpiredSegmentsHeld { .. } | E::SlaveNeverRests { .. } | E::AnswerNamesFirstQueue { .. } | E::BatchItemsUnindexed { .. } | E::SearchFindsLastOfEqual { .. } | E::NoBallast { .. } | E::QueueFileExpiresEarly { .. } | E::DueKeepsDiskFull { .. } | E::RetentionTakesDelayed { .. } | E::DueIntoRemovedQueue { .. } | E::DelayProgressUnsynced { .. } | E::TimerDoneUnsynced { .. } | E::QueuesNotSynced { .. } | E::ColdPullBlocks { .. } | E::ColdReadsUnfair { .. } | E::ColdReadsInTurn { .. } | E::UsersNotSaved { .. } | E::SlaveKeepsOldUsers { .. } | E::RevocationNotAwaited { .. } | E::ConnectionKeepsOldRights { .. } | E::WaitingPullKeepsRight { .. } | E::MessageOfAnyTopic { .. } | E::ReplicationForAll { .. } | E::PopAckEarly { .. } | E::PopRepeatedAckEarly { .. } | E::PopLeaseEarly { .. } | E::PopHandleUnchecked { .. } | E::PopGapNotOpened { .. } | E::PopDeadLetterUnchecked { .. } | E::RetentionTakesPopJournal { .. } | E::PopTokenWithoutEpoch { .. } | E::PopOneAttemptMore { .. } | E::PopChangeWakesNobody { .. } | E::LiteSurvivesTruncation { .. } | E::LiteCorruptRunSkipped { .. } | E::LiteEndsEarly { .. } | E::LiteRemovalIgnored { .. } | E::LiteNobodyDisplaced { .. } | E::LiteShelfNotReplayed { .. } | E::LiteBlockedNameDelays { .. } | E::PopOffsetPassesOpen { .. } | E::PopStatesNotRewritten { .. } | E::PopAcksNotReplayed { .. } | E::PopCancelKeepsLease { .. } | E::PopCancelEndsRepeatedLease { .. } | E::PopLateResponseRenewed { .. } | E::PopFifoNotBlocked { .. } | E::PopFifoTrustsClock { .. } | E::PopUnconfirmedIsLost { .. } | E::OldTopicsOffsetsKept { .. } | E::AnySlaveConfirms { .. } | E::JoinerNotCounted { .. } | E::ShrinkAtOnce { .. } | E::ShrinkBelowMin { .. } | E::CrashedTrusted { .. } | E::FirstBackWins { .. } | E::StaleAlterTaken { .. } | E::JoinBeforeEpochStart { .. } | E::EmptyVoterKeepsId { .. } | E::TablesNotAwaited { .. } | E::LeaseFromAnswer { .. } | E::SlaveLossElects { .. } | E::CutOffMasterPassesProbe { .. } | E::CleansBeforeHandOver { .. } | E::FullMemberElected { .. } | E::StaleNameServerKeepsClients { .. } | E::CutOffMemberKeepsClients { .. } | E::ForwardOutlivesMaster { .. } | E::LookUpEndsWithAttempt { .. } | E::MisledControllerStays { .. } | E::MisledBrokerStays { .. } | E::TablesBeforeHistory { .. } | E::AdoptedBeforeCatchUp { .. } | E::OpeningNotAwaited { .. } | E::PopRenewalUndoesChange { .. } | E::PopLeaseEndsWithConnection { .. } | E::PopRepeatsForEver { .. } | E::PopRemovedQueuesForgotten { .. } | E::RetriesStayBehind { .. } | E::SendsKeepSilentMaster { .. } | E::MarkNotCopied { .. } | E::MarkedUserServed { .. } | E::KeysFollowLiveBrokers { .. } | E::LateQueuesUnseeded { .. } | E::MastersNeverSettle { .. } | E::MoveSeedsNoOffsets { .. } | E::MovePausesWithLag { .. } | E::RemainingSkipsTimers { .. } | E::MoveOpensNothing { .. } | E::UnpackedSegmentsDeleted { .. } | E::UnconfirmedUploaded { .. } | E::BucketFailureMovesOffset { .. } | E::ObjectsDeletedEarly { .. } | E::OwnClockTrusted { .. } | E::ShortenedAtOnce { .. } | E::NoReserve { .. } | E::LimitsIgnored { .. } | E::ChangeNotRecorded { .. } | E::OpenCalledRolledBack { .. } | E::BackupOffsetsLate { .. } | E::StartWaitsForBucket { .. } | E::WaitingOutlivesDeletion { .. } | E::ShortenedLogTrusted { .. } | E::TableLagIgnored { .. } | E::PopPickNotRechecked { .. } | E::CatalogReleasesEarly { .. } | E::MoveOpensAtOnce { .. } | _ => () } }
fn _1765() where metaq::env::Canary: Clone + Copy + Eq + Ord + PartialEq + Send + Sync + std::hash::Hash {}
impl metaq::env::Clock for Theirs { fn now(self: &Self) -> metaq::env::Millis { loop {} } fn monotonic(self: &Self) -> std::time::Duration { loop {} } fn sleep(self: &Self, _: std::time::Duration) -> futures::future::BoxFuture<'static, ()> { loop {} } }
fn _1767(a0: &Theirs) { let _: metaq::env::Millis = <Theirs as metaq::env::Clock>::steady(a0); }
fn _1768(a0: &Theirs) { let _: metaq::env::Millis = <Theirs as metaq::env::Clock>::monotonic_ms(a0); }
fn _1769(a0: &Theirs) { let _: i32 = <Theirs as metaq::env::Clock>::local_offset_seconds(a0); }
fn _1770(a0: &Theirs, a1: metaq::env::Millis) { let _: i32 = <Theirs as metaq::env::Clock>::local_offset_seconds_at(a0, a1); }
fn _1771(a0: &Theirs) { let _: futures::future::BoxFuture<'static, ()> = <Theirs as metaq::env::Clock>::yield_now(a0); }
fn _1772(a0: u64) { let _: metaq::env::ConnectionId = metaq::env::ConnectionId { 0: a0 }; }
fn _1773() where metaq::env::ConnectionId: Clone + Copy + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn _1774(a0: impl Into<String>, a1: impl Into<String>) { let _: metaq::env::Credentials = <metaq::env::Credentials>::new(a0, a1); }
fn _1775(a0: &metaq::env::Credentials) { let _: &str = <metaq::env::Credentials>::user(a0); }
fn _1776() where metaq::env::Credentials: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1777(a0: String, a1: bool) { let _: metaq::env::DirEntry = metaq::env::DirEntry { name: a0, is_dir: a1 }; }
fn _1778() where metaq::env::DirEntry: Clone + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug {}
impl metaq::env::Disk for Theirs { fn open(self: &Self, _: &std::path::Path, _: metaq::env::OpenMode) -> std::io::Result<std::sync::Arc<dyn metaq::env::File>> { loop {} } fn create_dir_all(self: &Self, _: &std::path::Path) -> std::io::Result<()> { loop {} } fn read_dir(self: &Self, _: &std::path::Path) -> std::io::Result<Vec<metaq::env::DirEntry>> { loop {} } fn metadata(self: &Self, _: &std::path::Path) -> std::io::Result<metaq::env::Metadata> { loop {} } fn rename(self: &Self, _: &std::path::Path, _: &std::path::Path) -> std::io::Result<()> { loop {} } fn remove_file(self: &Self, _: &std::path::Path) -> std::io::Result<()> { loop {} } fn remove_dir_all(self: &Self, _: &std::path::Path) -> std::io::Result<()> { loop {} } fn sync_dir(self: &Self, _: &std::path::Path) -> futures::future::BoxFuture<'static, std::io::Result<()>> { loop {} } fn space(self: &Self, _: &std::path::Path) -> std::io::Result<metaq::env::Space> { loop {} } fn lock(self: &Self, _: &std::path::Path) -> std::io::Result<Box<dyn metaq::env::FileLock>> { loop {} } }
fn _1780(a0: &Theirs, a1: futures::future::BoxFuture<'static, ()>) { let _: futures::future::BoxFuture<'static, ()> = <Theirs as metaq::env::Disk>::offload(a0, a1); }
fn _1781(a0: &Theirs, a1: &std::path::Path) { let _: std::io::Result<std::sync::Arc<dyn metaq::env::File>> = <Theirs as metaq::env::Disk>::create_private(a0, a1); }
fn _1782(a0: &Theirs, a1: &std::path::Path) { let _: std::io::Result<()> = <Theirs as metaq::env::Disk>::create_private_dir(a0, a1); }
fn _1783(a0: &Theirs) { let _: u64 = <Theirs as metaq::env::Disk>::memory(a0); }
fn _1784(a0: &Theirs, a1: &std::path::Path) { let _: std::io::Result<Box<dyn metaq::env::FileLock>> = <Theirs as metaq::env::Disk>::lock_dir(a0, a1); }
fn _1785(a0: &Theirs, a1: &std::path::Path) { let _: std::io::Result<std::path::PathBuf> = <Theirs as metaq::env::Disk>::resolve(a0, a1); }
fn _1786(a0: &Theirs, a1: &std::path::Path, a2: &std::path::Path) { let _: std::io::Result<()> = <Theirs as metaq::env::Disk>::copy_permissions(a0, a1, a2); }
fn _1787(a0: &Theirs, a1: &std::path::Path, a2: usize) { let _: std::io::Result<Vec<u8>> = <Theirs as metaq::env::Disk>::read_to_end(a0, a1, a2); }
fn _1788(a0: &Theirs, a1: &std::path::Path) { let _: bool = <Theirs as metaq::env::Disk>::is_special(a0, a1); }
fn _1789(a0: &Theirs, a1: &std::path::Path) { let _: bool = <Theirs as metaq::env::Disk>::exists(a0, a1); }
fn _1790(v: &metaq::env::Env) { if let metaq::env::Env { clock: a0, net: a1, disk: a2, rng: a3, .. } = v { let _: &std::sync::Arc<dyn metaq::env::Clock> = a0; let _: &std::sync::Arc<dyn metaq::env::Net> = a1; let _: &std::sync::Arc<dyn metaq::env::Disk> = a2; let _: &std::sync::Arc<dyn metaq::env::Rng> = a3; } }
fn _1791(a0: std::sync::Arc<dyn metaq::env::Clock>, a1: std::sync::Arc<dyn metaq::env::Net>, a2: std::sync::Arc<dyn metaq::env::Disk>, a3: std::sync::Arc<dyn metaq::env::Rng>) { let _: metaq::env::Env = <metaq::env::Env>::new(a0, a1, a2, a3); }
fn _1792(a0: metaq::env::Env, a1: usize) { let _: metaq::env::Env = <metaq::env::Env>::with_open_files_max(a0, a1); }
fn _1793(a0: metaq::env::Env, a1: std::sync::Arc<dyn metaq::env::Faults>) { let _: metaq::env::Env = <metaq::env::Env>::with_faults(a0, a1); }
fn _1794(a0: &metaq::env::Env, a1: metaq::env::Canary) { let _: bool = <metaq::env::Env>::canary(a0, a1); }
fn _1795(a0: &metaq::env::Env) { let _: metaq::env::Canaries = <metaq::env::Env>::canaries(a0); }
fn _1796(a0: &metaq::env::Env, a1: metaq::env::BuggifySite) { let _: bool = <metaq::env::Env>::buggify(a0, a1); }
fn _1797() where metaq::env::Env: Clone + Send + Sync {}
impl metaq::env::Executor for Theirs { fn spawn(self: &Self, _: futures::future::BoxFuture<'static, ()>) -> () { loop {} } }
impl metaq::env::Faults for Theirs { fn canary(self: &Self, _: metaq::env::Canary) -> bool { loop {} } fn buggify(self: &Self, _: metaq::env::BuggifySite) -> bool { loop {} } }
fn _1800(a0: &Theirs) { let _: bool = <Theirs as metaq::env::Faults>::is_simulation(a0); }
impl metaq::env::File for Theirs { fn len(self: &Self) -> std::io::Result<u64> { loop {} } fn read_at(self: &Self, _: u64, _: &mut [u8]) -> std::io::Result<usize> { loop {} } fn write_at(self: &Self, _: u64, _: &[u8]) -> std::io::Result<()> { loop {} } fn set_len(self: &Self, _: u64) -> std::io::Result<()> { loop {} } fn allocate(self: &Self, _: u64) -> futures::future::BoxFuture<'static, std::io::Result<()>> { loop {} } fn sync(self: &Self) -> futures::future::BoxFuture<'static, std::io::Result<()>> { loop {} } fn map(self: &Self, _: u64) -> std::io::Result<std::sync::Arc<dyn metaq::env::Mapping>> { loop {} } }
fn _1802(a0: &Theirs) { let _: std::io::Result<bool> = <Theirs as metaq::env::File>::is_empty(a0); }
fn _1803(a0: &Theirs, a1: u64, a2: &mut [u8]) { let _: std::io::Result<usize> = <Theirs as metaq::env::File>::read_cached_at(a0, a1, a2); }
fn _1804(a0: &Theirs, a1: u64, a2: u64) { let _: () = <Theirs as metaq::env::File>::prefetch(a0, a1, a2); }
fn _1805(a0: &Theirs, a1: u64, a2: u64) { let _: std::io::Result<()> = <Theirs as metaq::env::File>::make_pages(a0, a1, a2); }
fn _1806(a0: &Theirs) { let _: bool = <Theirs as metaq::env::File>::is_copy_on_write(a0); }
impl metaq::env::FileLock for Theirs {  }
impl metaq::env::Listener for Theirs { fn local_addr(self: &Self) -> std::io::Result<std::net::SocketAddr> { loop {} } fn accept(self: &mut Self) -> futures::future::BoxFuture<'_, std::io::Result<(Box<dyn metaq::env::Stream>, std::net::SocketAddr)>> { loop {} } }
fn _1809<K: Ord + Clone>(a0: std::time::Duration) { let _: metaq::env::LogLimit<K> = <metaq::env::LogLimit<K>>::new(a0); }
fn _1810<K: Ord + Clone>(a0: &mut metaq::env::LogLimit<K>, a1: K, a2: metaq::env::Millis) { let _: Option<metaq::env::Pass> = <metaq::env::LogLimit<K>>::pass(a0, a1, a2); }
fn _1811<K: Ord + Clone>(a0: &mut metaq::env::LogLimit<K>, a1: metaq::env::Millis) { let _: Vec<(K, u64)> = <metaq::env::LogLimit<K>>::on_tick(a0, a1); }
fn _1812<K: Ord + Clone>(a0: &mut metaq::env::LogLimit<K>) { let _: Vec<(K, u64)> = <metaq::env::LogLimit<K>>::finish(a0); }
fn _1813() { let _: &[&str] = metaq::env::MARKS; }
impl metaq::env::Mapping for Theirs { fn len(self: &Self) -> usize { loop {} } fn read(self: &Self, _: usize, _: &mut [u8]) -> () { loop {} } fn append_to(self: &Self, _: usize, _: usize, _: &mut Vec<u8>) -> () { loop {} } fn write(self: &Self, _: usize, _: &[u8]) -> () { loop {} } fn load(self: &Self, _: usize, _: usize) -> futures::future::BoxFuture<'static, std::io::Result<()>> { loop {} } fn release(self: &Self, _: usize, _: usize) -> futures::future::BoxFuture<'static, ()> { loop {} } }
fn _1815(a0: &Theirs) { let _: bool = <Theirs as metaq::env::Mapping>::is_empty(a0); }
fn _1816(a0: &Theirs, a1: usize, a2: usize) { let _: usize = <Theirs as metaq::env::Mapping>::cached_len(a0, a1, a2); }
fn _1817(a0: &Theirs, a1: usize, a2: usize) { let _: () = <Theirs as metaq::env::Mapping>::prefault(a0, a1, a2); }
fn _1818(a0: &Theirs, a1: usize, a2: usize) { let _: () = <Theirs as metaq::env::Mapping>::write_back(a0, a1, a2); }
fn _1819(a0: u64, a1: metaq::env::Millis, a2: bool) { let _: metaq::env::Metadata = metaq::env::Metadata { len: a0, modified: a1, is_dir: a2 }; }
fn _1820() where metaq::env::Metadata: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1821(a0: i64) { let _: metaq::env::Millis = metaq::env::Millis { 0: a0 }; }
fn _1822(a0: metaq::env::Millis, a1: metaq::env::Millis) { let _: u64 = <metaq::env::Millis>::since(a0, a1); }
fn _1823(a0: metaq::env::Millis, a1: i64) { let _: metaq::env::Millis = <metaq::env::Millis>::plus(a0, a1); }
fn _1824() where metaq::env::Millis: Clone + Copy + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug + std::hash::Hash {}
impl metaq::env::Net for Theirs { fn listen(self: &Self, _: std::net::SocketAddr) -> futures::future::BoxFuture<'_, std::io::Result<Box<dyn metaq::env::Listener>>> { loop {} } fn connect<'a>(self: &'a Self, _: &'a str) -> futures::future::BoxFuture<'a, std::io::Result<Box<dyn metaq::env::Stream>>> { loop {} } }
fn _1826(a0: &Theirs) { let _: std::net::IpAddr = <Theirs as metaq::env::Net>::own_address(a0); }
fn _1827(a0: &Theirs) { let _: String = <Theirs as metaq::env::Net>::own_name(a0); }
fn _1828<'a>(a0: &'a Theirs, a1: &'a str) { let _: futures::future::BoxFuture<'a, std::io::Result<Vec<std::net::IpAddr>>> = <Theirs as metaq::env::Net>::resolve(a0, a1); }
fn _1829(a0: &Theirs) { let _: usize = <Theirs as metaq::env::Net>::cores(a0); }
fn _1830(a0: &Theirs, a1: String) { let _: std::io::Result<Option<Box<dyn metaq::env::Executor>>> = <Theirs as metaq::env::Net>::start_thread(a0, a1); }
fn _1831(v: metaq::env::OpenMode) { use metaq::env::OpenMode as E; match v { E::Read { .. } | E::Write { .. } | E::CreateOrOpen { .. } | E::CreateNew { .. } | E::Truncate { .. } => () } }
fn _1832() where metaq::env::OpenMode: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1833(a0: Option<u64>) { let _: metaq::env::Pass = metaq::env::Pass { held_back: a0 }; }
fn _1834() where metaq::env::Pass: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
impl metaq::env::Rng for Theirs { fn next_u64(self: &Self) -> u64 { loop {} } }
fn _1836(a0: &Theirs, a1: &mut [u8]) { let _: () = <Theirs as metaq::env::Rng>::fill_secret(a0, a1); }
fn _1837(a0: &Theirs, a1: u64) { let _: u64 = <Theirs as metaq::env::Rng>::below(a0, a1); }
fn _1838(a0: u64, a1: u64) { let _: metaq::env::Space = metaq::env::Space { total: a0, available: a1 }; }
fn _1839() where metaq::env::Space: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
impl metaq::env::Stream for Theirs { fn peer_addr(self: &Self) -> std::io::Result<std::net::SocketAddr> { loop {} } fn local_addr(self: &Self) -> std::io::Result<std::net::SocketAddr> { loop {} } fn poll_read(self: &mut Self, _: &mut std::task::Context<'_>, _: &mut [u8]) -> std::task::Poll<std::io::Result<usize>> { loop {} } fn poll_write(self: &mut Self, _: &mut std::task::Context<'_>, _: &[u8]) -> std::task::Poll<std::io::Result<usize>> { loop {} } fn poll_shutdown(self: &mut Self, _: &mut std::task::Context<'_>) -> std::task::Poll<std::io::Result<()>> { loop {} } }
fn _1841(a0: &mut Theirs) { let _: std::io::Result<()> = <Theirs as metaq::env::Stream>::adopt(a0); }
fn _1842(a0: &[&str], a1: &str) { let _: bool = metaq::env::is_listed(a0, a1); }
fn _1843(a0: fn(&'static str)) { let _: () = metaq::env::listen(a0); }
fn _1844(a0: &'static str) { let _: () = metaq::env::reached(a0); }
fn _1845() { let _: metaq::env::Env = metaq::env::real::env(); }
fn _1846(a0: std::net::SocketAddr) { let _: std::io::Result<metaq::env::real::poll::Acceptor> = <metaq::env::real::poll::Acceptor>::listen(a0); }
fn _1847(a0: &metaq::env::real::poll::Acceptor) { let _: std::io::Result<std::net::SocketAddr> = <metaq::env::real::poll::Acceptor>::local_addr(a0); }
fn _1848(a0: &mut metaq::env::real::poll::Acceptor) { let _: std::io::Result<Option<metaq::env::real::poll::Socket>> = <metaq::env::real::poll::Acceptor>::accept(a0); }
fn _1849() where metaq::env::real::poll::Acceptor: Send + Sync {}
fn _1850() { let _: std::io::Result<metaq::env::real::poll::Poller> = <metaq::env::real::poll::Poller>::new(); }
fn _1851(a0: &metaq::env::real::poll::Poller, a1: &metaq::env::real::poll::Socket, a2: u64) { let _: std::io::Result<()> = <metaq::env::real::poll::Poller>::watch(a0, a1, a2); }
fn _1852(a0: &metaq::env::real::poll::Poller, a1: &metaq::env::real::poll::Acceptor, a2: u64) { let _: std::io::Result<()> = <metaq::env::real::poll::Poller>::watch_acceptor(a0, a1, a2); }
fn _1853(a0: &mut metaq::env::real::poll::Poller, a1: Option<std::time::Duration>, a2: &mut Vec<u64>) { let _: std::io::Result<()> = <metaq::env::real::poll::Poller>::wait(a0, a1, a2); }
fn _1854() where metaq::env::real::poll::Poller: Send + Sync {}
fn _1855(a0: std::net::SocketAddr, a1: std::time::Duration) { let _: std::io::Result<metaq::env::real::poll::Socket> = <metaq::env::real::poll::Socket>::connect(a0, a1); }
fn _1856(a0: &mut metaq::env::real::poll::Socket, a1: &mut [u8]) { let _: std::io::Result<Option<usize>> = <metaq::env::real::poll::Socket>::read(a0, a1); }
fn _1857(a0: &mut metaq::env::real::poll::Socket, a1: &[u8]) { let _: std::io::Result<Option<usize>> = <metaq::env::real::poll::Socket>::write(a0, a1); }
fn _1858() where metaq::env::real::poll::Socket: Send + Sync {}
fn _1859(a0: u32) { let _: std::io::Result<u64> = metaq::env::real::process::anonymous_memory(a0); }
fn _1860<T>(a0: &std::path::Path, a1: f64, a2: impl std::ops::FnOnce() -> T) { let _: std::io::Result<T> = metaq::env::real::process::beside_writes::<T>(a0, a1, a2); }
fn _1861() { let _: () = metaq::env::real::process::catch_interrupts(); }
fn _1862(a0: u32) { let _: std::io::Result<std::time::Duration> = metaq::env::real::process::cpu_time(a0); }
fn _1863() { let _: Vec<usize> = metaq::env::real::process::cpus(); }
fn _1864(a0: &std::path::Path) { let _: std::io::Result<()> = metaq::env::real::process::evict(a0); }
fn _1865() { let _: std::io::Result<u64> = metaq::env::real::process::free_memory(); }
fn _1866() { let _: () = metaq::env::real::process::give_back_large_buffers(); }
fn _1867() { let _: bool = metaq::env::real::process::interrupted(); }
fn _1868(a0: u16) { let _: Option<u32> = metaq::env::real::process::listening_on(a0); }
fn _1869() { let _: std::io::Result<u64> = metaq::env::real::process::memory(); }
fn _1870(a0: u32) { let _: std::io::Result<usize> = metaq::env::real::process::open_files(a0); }
fn _1871(a0: u32, a1: usize) { let _: std::io::Result<()> = metaq::env::real::process::pin(a0, a1); }
fn _1872() { let _: std::io::Result<u64> = metaq::env::real::process::raise_open_files(); }
fn _1873(a0: &mut std::process::Command) { let _: std::io::Result<std::process::Child> = metaq::env::real::process::spawn(a0); }
fn _1874(a0: &std::path::Path, a1: usize) { let _: std::io::Result<Vec<std::time::Duration>> = metaq::env::real::process::sync_times(a0, a1); }
fn _1875(a0: &std::process::Child) { let _: () = metaq::env::real::process::terminate(a0); }
fn _1876() { let _: u64 = metaq::ha::HEARTBEAT_MS; }
impl metaq::ha::LogView for Theirs { fn min(self: &Self) -> u64 { loop {} } fn end(self: &Self) -> u64 { loop {} } fn confirmed(self: &Self) -> u64 { loop {} } fn segment_size(self: &Self) -> u64 { loop {} } }
fn _1878() { let _: u64 = metaq::ha::SILENCE_MS; }
fn _1879(a0: metaq::proto::ha::FrameError) { let _: metaq::ha::follower::FollowError = metaq::ha::follower::FollowError::Frame { 0: a0 }; }
fn _1880(a0: u64, a1: u64) { let _: metaq::ha::follower::FollowError = metaq::ha::follower::FollowError::Elsewhere { found: a0, expected: a1 }; }
fn _1881(a0: u32) { let _: metaq::ha::follower::FollowError = metaq::ha::follower::FollowError::TooLong { size: a0 }; }
fn _1882(v: metaq::ha::follower::FollowError) { use metaq::ha::follower::FollowError as E; match v { E::Frame { .. } | E::Plain { .. } | E::Elsewhere { .. } | E::TooLong { .. } | E::TornRecord { .. } | E::Silent { .. } | _ => () } }
fn _1883() where metaq::ha::follower::FollowError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1884(a0: metaq::ha::follower::Protocol, a1: metaq::proto::ha::switch::SlaveHandshake, a2: metaq::env::Millis, a3: &mut Vec<u8>) { let _: metaq::ha::follower::Follower = <metaq::ha::follower::Follower>::new(a0, a1, a2, a3); }
fn _1885<'a>(a0: &'a mut metaq::ha::follower::Follower, a1: &'a mut metaq::ha::part_buffer::PartBuffer, a2: usize) { let _: &'a mut [u8] = <metaq::ha::follower::Follower>::room(a0, a1, a2); }
fn _1886(a0: &mut metaq::ha::follower::Follower, a1: usize, a2: &mut metaq::ha::part_buffer::PartBuffer, a3: metaq::env::Millis) { let _: std::result::Result<(), metaq::ha::follower::FollowError> = <metaq::ha::follower::Follower>::on_read(a0, a1, a2, a3); }
fn _1887(a0: &mut metaq::ha::follower::Follower) { let _: std::result::Result<Option<metaq::proto::ha::switch::MasterHandshake>, metaq::ha::follower::FollowError> = <metaq::ha::follower::Follower>::handshake(a0); }
fn _1888(a0: &mut metaq::ha::follower::Follower, a1: u64, a2: Option<metaq::proto::ha::switch::Epoch>, a3: u64, a4: metaq::env::Millis, a5: &mut Vec<u8>) { let _: () = <metaq::ha::follower::Follower>::begin(a0, a1, a2, a3, a4, a5); }
fn _1889(a0: &metaq::ha::follower::Follower) { let _: bool = <metaq::ha::follower::Follower>::is_following(a0); }
fn _1890(a0: &mut metaq::ha::follower::Follower, a1: &mut metaq::ha::part_buffer::PartBuffer) { let _: std::result::Result<metaq::ha::follower::Taken, metaq::ha::follower::FollowError> = <metaq::ha::follower::Follower>::take(a0, a1); }
fn _1891(a0: &mut metaq::ha::follower::Follower, a1: u64, a2: metaq::env::Millis, a3: &mut Vec<u8>) { let _: () = <metaq::ha::follower::Follower>::on_held(a0, a1, a2, a3); }
fn _1892(a0: &mut metaq::ha::follower::Follower, a1: metaq::env::Millis, a2: &mut Vec<u8>) { let _: std::result::Result<(), metaq::ha::follower::FollowError> = <metaq::ha::follower::Follower>::on_tick(a0, a1, a2); }
fn _1893(a0: &metaq::ha::follower::Follower) { let _: metaq::env::Millis = <metaq::ha::follower::Follower>::wake_at(a0); }
fn _1894() where metaq::ha::follower::Follower: Send + Sync {}
fn _1895() { let _: usize = metaq::ha::follower::GATHERED_BYTES; }
fn _1896(v: metaq::ha::follower::Protocol) { use metaq::ha::follower::Protocol as E; match v { E::Switch { .. } | E::Plain { .. } => () } }
fn _1897() where metaq::ha::follower::Protocol: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1898(a0: Option<u64>, a1: Option<metaq::proto::ha::switch::Epoch>, a2: Option<u64>, a3: bool) { let _: metaq::ha::follower::Taken = metaq::ha::follower::Taken { begins_at: a0, epoch: a1, confirmed: a2, news: a3 }; }
fn _1899() where metaq::ha::follower::Taken: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1900(a0: usize, a1: u64, a2: std::collections::BTreeSet<u64>, a3: i64) { let _: metaq::ha::group::ReplicaGroup = metaq::ha::group::ReplicaGroup { nodes_needed: a0, promoted_id: a1, slaves: a2, state_version: a3 }; }
fn _1901(a0: &mut metaq::ha::group::ReplicaGroup, a1: u64) { let _: () = <metaq::ha::group::ReplicaGroup>::add(a0, a1); }
fn _1902(a0: &metaq::ha::group::ReplicaGroup, a1: &std::collections::BTreeSet<u64>) { let _: Option<Vec<u64>> = <metaq::ha::group::ReplicaGroup>::decisive_absentees(a0, a1); }
fn _1903() where metaq::ha::group::ReplicaGroup: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1904(a0: u64, a1: u32) { let _: metaq::ha::link::Batch = metaq::ha::link::Batch { at: a0, len: a1 }; }
fn _1905() where metaq::ha::link::Batch: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1906(a0: u32, a1: metaq::env::Millis) { let _: metaq::ha::link::Link = <metaq::ha::link::Link>::new(a0, a1); }
fn _1907(a0: metaq::ha::link::Link, a1: Option<u64>) { let _: metaq::ha::link::Link = <metaq::ha::link::Link>::with_pace(a0, a1); }
fn _1908(a0: metaq::ha::link::Link, a1: metaq::env::Canaries) { let _: metaq::ha::link::Link = <metaq::ha::link::Link>::with_canaries(a0, a1); }
fn _1909(a0: &metaq::ha::link::Link) { let _: Option<&metaq::proto::ha::switch::SlaveHandshake> = <metaq::ha::link::Link>::slave(a0); }
fn _1910(a0: &metaq::ha::link::Link) { let _: Option<u64> = <metaq::ha::link::Link>::acked(a0); }
fn _1911(a0: &metaq::ha::link::Link) { let _: Option<u64> = <metaq::ha::link::Link>::begins_at(a0); }
fn _1912(a0: &metaq::ha::link::Link) { let _: u64 = <metaq::ha::link::Link>::reports(a0); }
fn _1913(a0: &mut metaq::ha::link::Link, a1: &[u8], a2: metaq::env::Millis, a3: &dyn metaq::ha::LogView, a4: &metaq::store::epoch::Epochs, a5: &mut Vec<u8>) { let _: std::result::Result<(), metaq::ha::link::LinkError> = <metaq::ha::link::Link>::on_bytes(a0, a1, a2, a3, a4, a5); }
fn _1914(a0: &mut metaq::ha::link::Link, a1: metaq::env::Millis, a2: &dyn metaq::ha::LogView) { let _: std::result::Result<(), metaq::ha::link::LinkError> = <metaq::ha::link::Link>::on_tick(a0, a1, a2); }
fn _1915(a0: &metaq::ha::link::Link) { let _: metaq::env::Millis = <metaq::ha::link::Link>::wake_at(a0); }
fn _1916(a0: &mut metaq::ha::link::Link, a1: metaq::env::Millis, a2: &dyn metaq::ha::LogView, a3: &metaq::store::epoch::Epochs, a4: &mut Vec<u8>) { let _: std::result::Result<Option<metaq::ha::link::Batch>, metaq::ha::link::LinkError> = <metaq::ha::link::Link>::next(a0, a1, a2, a3, a4); }
fn _1917() where metaq::ha::link::Link: Send + Sync {}
fn _1918(a0: metaq::proto::ha::FrameError) { let _: metaq::ha::link::LinkError = metaq::ha::link::LinkError::Frame { 0: a0 }; }
fn _1919(a0: u64, a1: u64) { let _: metaq::ha::link::LinkError = metaq::ha::link::LinkError::Ahead { reported: a0, most: a1 }; }
fn _1920(a0: u64) { let _: metaq::ha::link::LinkError = metaq::ha::link::LinkError::NoEpoch { at: a0 }; }
fn _1921(v: metaq::ha::link::LinkError) { use metaq::ha::link::LinkError as E; match v { E::Frame { .. } | E::Ahead { .. } | E::Flood { .. } | E::Silent { .. } | E::NoEpoch { .. } | _ => () } }
fn _1922() where metaq::ha::link::LinkError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1923(a0: &metaq::ha::part_buffer::PartBuffer) { let _: &[u8] = <metaq::ha::part_buffer::PartBuffer>::bytes(a0); }
fn _1924(a0: &metaq::ha::part_buffer::PartBuffer) { let _: usize = <metaq::ha::part_buffer::PartBuffer>::len(a0); }
fn _1925(a0: &metaq::ha::part_buffer::PartBuffer) { let _: bool = <metaq::ha::part_buffer::PartBuffer>::is_empty(a0); }
fn _1926(a0: &mut metaq::ha::part_buffer::PartBuffer, a1: usize) { let _: &mut [u8] = <metaq::ha::part_buffer::PartBuffer>::room(a0, a1); }
fn _1927(a0: &mut metaq::ha::part_buffer::PartBuffer, a1: usize) { let _: () = <metaq::ha::part_buffer::PartBuffer>::grow(a0, a1); }
fn _1928(a0: &mut metaq::ha::part_buffer::PartBuffer, a1: &[u8]) { let _: () = <metaq::ha::part_buffer::PartBuffer>::extend(a0, a1); }
fn _1929(a0: &mut metaq::ha::part_buffer::PartBuffer, a1: usize) { let _: () = <metaq::ha::part_buffer::PartBuffer>::drop_front(a0, a1); }
fn _1930() where metaq::ha::part_buffer::PartBuffer: Default + Send + Sync + std::fmt::Debug {}
fn _1931(a0: usize, a1: u64, a2: metaq::env::Canaries) { let _: metaq::ha::replicas::Replicas = <metaq::ha::replicas::Replicas>::new(a0, a1, a2); }
fn _1932(a0: &metaq::ha::replicas::Replicas) { let _: usize = <metaq::ha::replicas::Replicas>::needed(a0); }
fn _1933(a0: &mut metaq::ha::replicas::Replicas, a1: usize) { let _: () = <metaq::ha::replicas::Replicas>::set_needed(a0, a1); }
fn _1934(a0: &mut metaq::ha::replicas::Replicas, a1: metaq::ha::replicas::SlaveId, a2: u64, a3: String, a4: bool, a5: metaq::env::Millis) { let _: () = <metaq::ha::replicas::Replicas>::on_connected(a0, a1, a2, a3, a4, a5); }
fn _1935(a0: &mut metaq::ha::replicas::Replicas, a1: metaq::ha::replicas::SlaveId, a2: u64, a3: u64, a4: u64, a5: metaq::env::Millis) { let _: () = <metaq::ha::replicas::Replicas>::on_acked(a0, a1, a2, a3, a4, a5); }
fn _1936(a0: &metaq::ha::replicas::Replicas, a1: metaq::ha::replicas::SlaveId) { let _: bool = <metaq::ha::replicas::Replicas>::knows(a0, a1); }
fn _1937(a0: &metaq::ha::replicas::Replicas, a1: metaq::ha::replicas::SlaveId, a2: u64) { let _: bool = <metaq::ha::replicas::Replicas>::is_current(a0, a1, a2); }
fn _1938(a0: &mut metaq::ha::replicas::Replicas, a1: metaq::ha::replicas::SlaveId, a2: u64) { let _: () = <metaq::ha::replicas::Replicas>::on_closed(a0, a1, a2); }
fn _1939(a0: &metaq::ha::replicas::Replicas, a1: u64) { let _: Option<u64> = <metaq::ha::replicas::Replicas>::replicated(a0, a1); }
fn _1940(a0: &metaq::ha::replicas::Replicas, a1: u64) { let _: usize = <metaq::ha::replicas::Replicas>::in_sync(a0, a1); }
fn _1941(a0: &metaq::ha::replicas::Replicas, a1: u64) { let _: bool = <metaq::ha::replicas::Replicas>::is_enough(a0, a1); }
fn _1942(a0: &metaq::ha::replicas::Replicas, a1: u64, a2: metaq::env::Millis) { let _: bool = <metaq::ha::replicas::Replicas>::hears_enough(a0, a1, a2); }
fn _1943(a0: &metaq::ha::replicas::Replicas, a1: u64, a2: metaq::env::Millis) { let _: Vec<metaq::ha::replicas::SlaveView> = <metaq::ha::replicas::Replicas>::views(a0, a1, a2); }
fn _1944() where metaq::ha::replicas::Replicas: Send + Sync {}
fn _1945(a0: u64) { let _: metaq::ha::replicas::SlaveId = metaq::ha::replicas::SlaveId::Broker { 0: a0 }; }
fn _1946(a0: std::net::IpAddr) { let _: metaq::ha::replicas::SlaveId = metaq::ha::replicas::SlaveId::Machine { 0: a0 }; }
fn _1947(v: metaq::ha::replicas::SlaveId) { use metaq::ha::replicas::SlaveId as E; match v { E::Broker { .. } | E::Machine { .. } => () } }
fn _1948() where metaq::ha::replicas::SlaveId: Clone + Copy + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1949(a0: metaq::ha::replicas::SlaveId, a1: String, a2: Option<u64>, a3: Option<u64>, a4: u64, a5: bool) { let _: metaq::ha::replicas::SlaveView = metaq::ha::replicas::SlaveView { id: a0, address: a1, acked: a2, behind: a3, behind_ms: a4, in_sync: a5 }; }
fn _1950() where metaq::ha::replicas::SlaveView: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1951() { let _: i64 = metaq::nameserver::BROKER_TIMEOUT_MS; }
fn _1952() { let _: &str = metaq::nameserver::COMPLETE_TOPIC_TABLE; }
fn _1953() { let _: &str = metaq::nameserver::DISPLACED_ADDRESS; }
fn _1954(a0: metaq::nameserver::KvConfig) { let _: metaq::nameserver::Effect = metaq::nameserver::Effect::SaveKvConfig { 0: a0 }; }
fn _1955(a0: Vec<(String, String)>) { let _: metaq::nameserver::Effect = metaq::nameserver::Effect::SaveSettings { 0: a0 }; }
fn _1956(a0: metaq::env::ConnectionId) { let _: metaq::nameserver::Effect = metaq::nameserver::Effect::Close { 0: a0 }; }
fn _1957(a0: metaq::env::ConnectionId, a1: metaq::nameserver::MinBrokerChange) { let _: metaq::nameserver::Effect = metaq::nameserver::Effect::NotifyMinBroker { connection: a0, change: a1 }; }
fn _1958(v: metaq::nameserver::Effect) { use metaq::nameserver::Effect as E; match v { E::SaveKvConfig { .. } | E::SaveSettings { .. } | E::Close { .. } | E::NotifyMinBroker { .. } => () } }
fn _1959() where metaq::nameserver::Effect: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1960() { let _: usize = metaq::nameserver::FILTER_SERVERS_MAX; }
fn _1961() { let _: usize = metaq::nameserver::KV_TEXT_BYTES_MAX; }
fn _1962(a0: &str) { let _: std::result::Result<metaq::nameserver::KvConfig, metaq::proto::body::JsonError> = <metaq::nameserver::KvConfig>::parse(a0); }
fn _1963(a0: &metaq::nameserver::KvConfig) { let _: String = <metaq::nameserver::KvConfig>::to_text(a0); }
fn _1964(a0: &mut metaq::nameserver::KvConfig, a1: &str, a2: &str, a3: &str, a4: usize) { let _: std::result::Result<(), metaq::nameserver::KvError> = <metaq::nameserver::KvConfig>::put(a0, a1, a2, a3, a4); }
fn _1965(a0: &metaq::nameserver::KvConfig, a1: &str, a2: &str) { let _: Option<&str> = <metaq::nameserver::KvConfig>::get(a0, a1, a2); }
fn _1966(a0: &mut metaq::nameserver::KvConfig, a1: &str, a2: &str) { let _: bool = <metaq::nameserver::KvConfig>::delete(a0, a1, a2); }
fn _1967(a0: &metaq::nameserver::KvConfig, a1: &str) { let _: Option<&metaq::nameserver::KvTable> = <metaq::nameserver::KvConfig>::namespace(a0, a1); }
fn _1968() where metaq::nameserver::KvConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1969(a0: usize) { let _: metaq::nameserver::KvError = metaq::nameserver::KvError::Full { 0: a0 }; }
fn _1970(v: metaq::nameserver::KvError) { use metaq::nameserver::KvError as E; match v { E::Full { .. } | E::TooLong { .. } | _ => () } }
fn _1971() where metaq::nameserver::KvError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1972() { let _: i64 = metaq::nameserver::MASTER_ID; }
fn _1973(a0: String, a1: String) { let _: metaq::nameserver::Master = metaq::nameserver::Master { address: a0, ha_address: a1 }; }
fn _1974() where metaq::nameserver::Master: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1975(a0: String, a1: i64, a2: String, a3: Option<String>, a4: Option<String>) { let _: metaq::nameserver::MinBrokerChange = metaq::nameserver::MinBrokerChange { broker_name: a0, min_broker_id: a1, min_broker_address: a2, offline_address: a3, ha_address: a4 }; }
fn _1976() where metaq::nameserver::MinBrokerChange: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1977() { let _: usize = metaq::nameserver::NAME_BYTES_MAX; }
fn _1978(a0: metaq::config::nameserver::NameServerSettings, a1: metaq::nameserver::KvConfig, a2: metaq::env::Millis) { let _: metaq::nameserver::NameServer = <metaq::nameserver::NameServer>::new(a0, a1, a2); }
fn _1979(a0: metaq::nameserver::NameServer, a1: metaq::env::Canaries) { let _: metaq::nameserver::NameServer = <metaq::nameserver::NameServer>::with_canaries(a0, a1); }
fn _1980(a0: &metaq::nameserver::NameServer) { let _: &metaq::config::nameserver::NameServerSettings = <metaq::nameserver::NameServer>::settings(a0); }
fn _1981(a0: &metaq::nameserver::NameServer) { let _: &metaq::nameserver::RouteTable = <metaq::nameserver::NameServer>::routes(a0); }
fn _1982(a0: i32) { let _: bool = <metaq::nameserver::NameServer>::saves(a0); }
fn _1983(a0: &mut metaq::nameserver::NameServer, a1: metaq::nameserver::KvConfig) { let _: () = <metaq::nameserver::NameServer>::kv_saved(a0, a1); }
fn _1984(a0: &mut metaq::nameserver::NameServer, a1: metaq::env::ConnectionId, a2: &mut Vec<metaq::nameserver::Effect>) { let _: () = <metaq::nameserver::NameServer>::connection_closed(a0, a1, a2); }
fn _1985(a0: &mut metaq::nameserver::NameServer, a1: metaq::env::Millis, a2: &mut Vec<metaq::nameserver::Effect>) { let _: () = <metaq::nameserver::NameServer>::tick(a0, a1, a2); }
fn _1986(a0: &mut metaq::nameserver::NameServer, a1: metaq::env::Millis, a2: metaq::env::ConnectionId, a3: &metaq::proto::remoting::Head<'_>, a4: &[u8], a5: &mut Vec<metaq::nameserver::Effect>) { let _: metaq::proto::remoting::Response = <metaq::nameserver::NameServer>::handle(a0, a1, a2, a3, a4, a5); }
fn _1987() where metaq::nameserver::NameServer: Send + Sync {}
fn _1988() { let _: &str = metaq::nameserver::ORDER_TOPIC_CONFIG; }
fn _1989() { let _: &str = metaq::nameserver::OUTRANKED_BY; }
fn _1990() { let _: i32 = metaq::nameserver::PERM_READ; }
fn _1991() { let _: i32 = metaq::nameserver::PERM_WRITE; }
fn _1992(a0: i32, a1: i32, a2: i32, a3: i32) { let _: metaq::nameserver::Queues = metaq::nameserver::Queues { read: a0, write: a1, perm: a2, system_flag: a3 }; }
fn _1993() where metaq::nameserver::Queues: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1994(a0: &'static str) { let _: metaq::nameserver::RegisterError = metaq::nameserver::RegisterError::IllegalName { 0: a0 }; }
fn _1995(a0: usize) { let _: metaq::nameserver::RegisterError = metaq::nameserver::RegisterError::TooManyBrokers { 0: a0 }; }
fn _1996(a0: usize) { let _: metaq::nameserver::RegisterError = metaq::nameserver::RegisterError::TooManyTopics { 0: a0 }; }
fn _1997(v: metaq::nameserver::RegisterError) { use metaq::nameserver::RegisterError as E; match v { E::SingleTopicFirst { .. } | E::IllegalName { .. } | E::FilterServers { .. } | E::TooManyBrokers { .. } | E::TooManyTopics { .. } | _ => () } }
fn _1998() where metaq::nameserver::RegisterError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1999(a0: Option<metaq::nameserver::Master>, a1: Option<String>, a2: Option<String>) { let _: metaq::nameserver::Registered = metaq::nameserver::Registered { master: a0, displaced: a1, outranked_by: a2 }; }
fn _2000() where metaq::nameserver::Registered: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2001<'a>(a0: &'a str, a1: &'a str, a2: i64, a3: &'a str, a4: &'a str, a5: Option<&'a str>, a6: Option<i64>, a7: Option<bool>, a8: metaq::proto::body::DataVersion, a9: &'a [(&'a str, metaq::nameserver::Queues)], a10: bool, a11: &'a [String]) { let _: metaq::nameserver::Registration<'a> = metaq::nameserver::Registration { cluster: a0, broker: a1, broker_id: a2, address: a3, ha_address: a4, zone: a5, timeout_ms: a6, acting_master: a7, version: a8, topics: a9, complete: a10, filter_servers: a11 }; }
fn _2002<'a>() where metaq::nameserver::Registration<'a>: Clone + Send + Sync + std::fmt::Debug {}
fn _2003(a0: &mut metaq::nameserver::RouteTable, a1: metaq::env::Millis, a2: metaq::env::ConnectionId, a3: &metaq::nameserver::Registration<'_>, a4: &mut Vec<metaq::nameserver::Effect>) { let _: std::result::Result<metaq::nameserver::Registered, metaq::nameserver::RegisterError> = <metaq::nameserver::RouteTable>::register(a0, a1, a2, a3, a4); }
fn _2004(a0: metaq::config::nameserver::NameServerSettings) { let _: metaq::nameserver::RouteTable = <metaq::nameserver::RouteTable>::new(a0); }
fn _2005(a0: &mut metaq::nameserver::RouteTable, a1: metaq::env::ConnectionId, a2: &str, a3: i64, a4: &str, a5: &mut Vec<metaq::nameserver::Effect>) { let _: () = <metaq::nameserver::RouteTable>::unregister(a0, a1, a2, a3, a4, a5); }
fn _2006(a0: &mut metaq::nameserver::RouteTable, a1: metaq::env::ConnectionId, a2: &mut Vec<metaq::nameserver::Effect>) { let _: () = <metaq::nameserver::RouteTable>::connection_closed(a0, a1, a2); }
fn _2007(a0: &mut metaq::nameserver::RouteTable, a1: metaq::env::Millis, a2: &mut Vec<metaq::nameserver::Effect>) { let _: () = <metaq::nameserver::RouteTable>::expire(a0, a1, a2); }
fn _2008(a0: &mut metaq::nameserver::RouteTable, a1: metaq::env::Millis, a2: metaq::env::ConnectionId, a3: &str, a4: &str) { let _: Option<metaq::proto::body::DataVersion> = <metaq::nameserver::RouteTable>::heard(a0, a1, a2, a3, a4); }
fn _2009(a0: &mut metaq::nameserver::RouteTable, a1: &str) { let _: usize = <metaq::nameserver::RouteTable>::wipe_write_permission(a0, a1); }
fn _2010(a0: &mut metaq::nameserver::RouteTable, a1: &str) { let _: usize = <metaq::nameserver::RouteTable>::add_write_permission(a0, a1); }
fn _2011(a0: &mut metaq::nameserver::RouteTable, a1: &str, a2: Option<&str>) { let _: () = <metaq::nameserver::RouteTable>::delete_topic(a0, a1, a2); }
fn _2012(a0: &mut metaq::nameserver::RouteTable, a1: &str, a2: &[(&str, metaq::nameserver::Queues)]) { let _: std::result::Result<(), metaq::nameserver::RegisterError> = <metaq::nameserver::RouteTable>::register_topic(a0, a1, a2); }
fn _2013(a0: &metaq::nameserver::RouteTable) { let _: usize = <metaq::nameserver::RouteTable>::member_count(a0); }
fn _2014(a0: &metaq::nameserver::RouteTable) { let _: usize = <metaq::nameserver::RouteTable>::entry_count(a0); }
fn _2015(a0: &metaq::nameserver::RouteTable) { let _: () = <metaq::nameserver::RouteTable>::check(a0); }
fn _2016(a0: &metaq::nameserver::RouteTable, a1: &str, a2: Option<&str>) { let _: Option<metaq::proto::body::TopicRouteData> = <metaq::nameserver::RouteTable>::route(a0, a1, a2); }
fn _2017(a0: &metaq::nameserver::RouteTable) { let _: metaq::proto::body::ClusterInfo = <metaq::nameserver::RouteTable>::cluster_info(a0); }
fn _2018(a0: &metaq::nameserver::RouteTable, a1: &str, a2: &str) { let _: metaq::proto::body::BrokerMemberGroup = <metaq::nameserver::RouteTable>::member_group(a0, a1, a2); }
fn _2019(a0: &metaq::nameserver::RouteTable) { let _: metaq::proto::body::TopicList = <metaq::nameserver::RouteTable>::all_topics(a0); }
fn _2020(a0: &metaq::nameserver::RouteTable, a1: &str) { let _: metaq::proto::body::TopicList = <metaq::nameserver::RouteTable>::topics_of_cluster(a0, a1); }
fn _2021(a0: &metaq::nameserver::RouteTable) { let _: metaq::proto::body::TopicList = <metaq::nameserver::RouteTable>::system_topics(a0); }
fn _2022(a0: &metaq::nameserver::RouteTable, a1: metaq::nameserver::UnitList) { let _: metaq::proto::body::TopicList = <metaq::nameserver::RouteTable>::unit_topics(a0, a1); }
fn _2023() where metaq::nameserver::RouteTable: Send + Sync {}
fn _2024(v: metaq::nameserver::UnitList) { use metaq::nameserver::UnitList as E; match v { E::Unit { .. } | E::UnitSubscription { .. } | E::UnitSubscriptionOnly { .. } => () } }
fn _2025() where metaq::nameserver::UnitList: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2026(a0: &[u8]) { let _: i32 = metaq::nameserver::body_checksum(a0); }
fn _2027(a0: u64) { let _: metaq::proto::PhysicalOffset = metaq::proto::PhysicalOffset { 0: a0 }; }
fn _2028() where metaq::proto::PhysicalOffset: Clone + Copy + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug + std::hash::Hash {}
fn _2029(a0: u64) { let _: metaq::proto::QueueOffset = metaq::proto::QueueOffset { 0: a0 }; }
fn _2030() where metaq::proto::QueueOffset: Clone + Copy + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug + std::hash::Hash {}
fn _2031(a0: std::collections::BTreeMap<i64, String>, a1: String, a2: String, a3: bool, a4: Option<String>) { let _: metaq::proto::body::BrokerData = metaq::proto::body::BrokerData { broker_addrs: a0, broker_name: a1, cluster: a2, enable_acting_master: a3, zone_name: a4 }; }
fn _2032() where metaq::proto::body::BrokerData: Clone + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2033(a0: std::collections::BTreeMap<i64, String>, a1: String, a2: String) { let _: metaq::proto::body::BrokerMemberGroup = metaq::proto::body::BrokerMemberGroup { broker_addrs: a0, broker_name: a1, cluster: a2 }; }
fn _2034() where metaq::proto::body::BrokerMemberGroup: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2035(a0: metaq::proto::body::BrokerStatsItem, a1: metaq::proto::body::BrokerStatsItem, a2: metaq::proto::body::BrokerStatsItem) { let _: metaq::proto::body::BrokerStatsData = metaq::proto::body::BrokerStatsData { stats_day: a0, stats_hour: a1, stats_minute: a2 }; }
fn _2036() where metaq::proto::body::BrokerStatsData: Clone + Copy + Default + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2037(a0: f64, a1: i64, a2: f64) { let _: metaq::proto::body::BrokerStatsItem = metaq::proto::body::BrokerStatsItem { avgpt: a0, sum: a1, tps: a2 }; }
fn _2038() where metaq::proto::body::BrokerStatsItem: Clone + Copy + Default + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2039(a0: String, a1: String, a2: Option<String>, a3: metaq::proto::filter::SubscriptionData) { let _: metaq::proto::body::CheckClientRequestBody = metaq::proto::body::CheckClientRequestBody { client_id: a0, group: a1, namespace: a2, subscription_data: a3 }; }
fn _2040() where metaq::proto::body::CheckClientRequestBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2041(a0: std::collections::BTreeMap<String, metaq::proto::body::BrokerData>, a1: std::collections::BTreeMap<String, std::collections::BTreeSet<String>>) { let _: metaq::proto::body::ClusterInfo = metaq::proto::body::ClusterInfo { broker_addr_table: a0, cluster_addr_table: a1 }; }
fn _2042() where metaq::proto::body::ClusterInfo: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2043(a0: String, a1: String, a2: String, a3: i32) { let _: metaq::proto::body::Connection = metaq::proto::body::Connection { client_addr: a0, client_id: a1, language: a2, version: a3 }; }
fn _2044() where metaq::proto::body::Connection: Clone + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2045(v: metaq::proto::body::ConsumeFromWhere) { use metaq::proto::body::ConsumeFromWhere as E; match v { E::ConsumeFromLastOffset { .. } | E::ConsumeFromLastOffsetAndFromMinWhenBootFirst { .. } | E::ConsumeFromMinOffset { .. } | E::ConsumeFromMaxOffset { .. } | E::ConsumeFromFirstOffset { .. } | E::ConsumeFromTimestamp { .. } => () } }
fn _2046() where metaq::proto::body::ConsumeFromWhere: Clone + Copy + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2047(a0: bool, a1: metaq::proto::body::client::ConsumeResult, a2: bool, a3: Option<String>, a4: i64) { let _: metaq::proto::body::ConsumeMessageDirectlyResult = metaq::proto::body::ConsumeMessageDirectlyResult { auto_commit: a0, consume_result: a1, order: a2, remark: a3, spent_time_mills: a4 }; }
fn _2048() where metaq::proto::body::ConsumeMessageDirectlyResult: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2049(a0: f64, a1: std::collections::BTreeMap<metaq::client::MessageQueue, metaq::proto::body::OffsetWrapper>) { let _: metaq::proto::body::ConsumeStats = metaq::proto::body::ConsumeStats { consume_tps: a0, offset_table: a1 }; }
fn _2050(a0: &metaq::proto::body::ConsumeStats) { let _: i64 = <metaq::proto::body::ConsumeStats>::total_diff(a0); }
fn _2051(a0: &metaq::proto::body::ConsumeStats) { let _: i64 = <metaq::proto::body::ConsumeStats>::total_inflight_diff(a0); }
fn _2052() where metaq::proto::body::ConsumeStats: Clone + Default + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2053(a0: String, a1: Vec<std::collections::BTreeMap<String, Vec<metaq::proto::body::ConsumeStats>>>, a2: i64, a3: i64) { let _: metaq::proto::body::ConsumeStatsList = metaq::proto::body::ConsumeStatsList { broker_addr: a0, consume_stats_list: a1, total_diff: a2, total_inflight_diff: a3 }; }
fn _2054() where metaq::proto::body::ConsumeStatsList: Clone + Default + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2055(v: metaq::proto::body::ConsumeType) { use metaq::proto::body::ConsumeType as E; match v { E::ConsumeActively { .. } | E::ConsumePassively { .. } | E::ConsumePop { .. } => () } }
fn _2056() where metaq::proto::body::ConsumeType: Clone + Copy + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2057(a0: Vec<metaq::proto::body::Connection>, a1: metaq::proto::body::ConsumeFromWhere, a2: metaq::proto::body::ConsumeType, a3: metaq::proto::body::MessageModel, a4: std::collections::BTreeMap<String, metaq::proto::filter::SubscriptionData>) { let _: metaq::proto::body::ConsumerConnection = metaq::proto::body::ConsumerConnection { connection_set: a0, consume_from_where: a1, consume_type: a2, message_model: a3, subscription_table: a4 }; }
fn _2058() where metaq::proto::body::ConsumerConnection: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2059(a0: metaq::proto::body::ConsumeFromWhere, a1: metaq::proto::body::ConsumeType, a2: String, a3: metaq::proto::body::MessageModel, a4: Vec<metaq::proto::filter::SubscriptionData>, a5: bool) { let _: metaq::proto::body::ConsumerData = metaq::proto::body::ConsumerData { consume_from_where: a0, consume_type: a1, group_name: a2, message_model: a3, subscription_data_set: a4, unit_mode: a5 }; }
fn _2060() where metaq::proto::body::ConsumerData: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2061(a0: Option<metaq::proto::body::DataVersion>, a1: Option<std::collections::BTreeMap<String, Vec<String>>>, a2: std::collections::BTreeMap<String, std::collections::BTreeMap<i32, i64>>, a3: std::collections::BTreeMap<String, std::collections::BTreeMap<i32, i64>>) { let _: metaq::proto::body::ConsumerOffsetSerializeWrapper = metaq::proto::body::ConsumerOffsetSerializeWrapper { data_version: a0, group_topic_map: a1, offset_table: a2, reset_table: a3 }; }
fn _2062(a0: &str, a1: &str) { let _: String = <metaq::proto::body::ConsumerOffsetSerializeWrapper>::key(a0, a1); }
fn _2063(a0: &str) { let _: Option<(&str, &str)> = <metaq::proto::body::ConsumerOffsetSerializeWrapper>::split_key(a0); }
fn _2064(a0: &mut metaq::proto::body::ConsumerOffsetSerializeWrapper) { let _: () = <metaq::proto::body::ConsumerOffsetSerializeWrapper>::derive_group_topic_map(a0); }
fn _2065() where metaq::proto::body::ConsumerOffsetSerializeWrapper: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2066(a0: i64, a1: i64, a2: i64) { let _: metaq::proto::body::DataVersion = metaq::proto::body::DataVersion { counter: a0, state_version: a1, timestamp: a2 }; }
fn _2067(a0: metaq::env::Millis) { let _: metaq::proto::body::DataVersion = <metaq::proto::body::DataVersion>::new(a0); }
fn _2068(a0: &mut metaq::proto::body::DataVersion, a1: metaq::env::Millis) { let _: () = <metaq::proto::body::DataVersion>::next(a0, a1); }
fn _2069(a0: &mut metaq::proto::body::DataVersion) { let _: () = <metaq::proto::body::DataVersion>::promote(a0); }
fn _2070(a0: &metaq::proto::body::DataVersion) { let _: String = <metaq::proto::body::DataVersion>::to_text(a0); }
fn _2071() where metaq::proto::body::DataVersion: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug + std::hash::Hash {}
fn _2072(a0: Option<metaq::proto::body::DataVersion>, a1: std::collections::BTreeMap<i32, i64>) { let _: metaq::proto::body::DelayOffsetSerializeWrapper = metaq::proto::body::DelayOffsetSerializeWrapper { data_version: a0, offset_table: a1 }; }
fn _2073() where metaq::proto::body::DelayOffsetSerializeWrapper: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2074(a0: std::collections::BTreeMap<String, u64>, a1: Option<i32>) { let _: metaq::proto::body::DeletedTopics = metaq::proto::body::DeletedTopics { deleted: a0, epoch: a1 }; }
fn _2075() where metaq::proto::body::DeletedTopics: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2076(a0: std::collections::BTreeMap<String, std::collections::BTreeMap<u32, u64>>) { let _: metaq::proto::body::ExpiredQueues = metaq::proto::body::ExpiredQueues { next: a0 }; }
fn _2077() where metaq::proto::body::ExpiredQueues: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2078(a0: std::collections::BTreeMap<String, std::collections::BTreeMap<metaq::client::MessageQueue, i64>>, a1: std::collections::BTreeMap<metaq::client::MessageQueue, i64>) { let _: metaq::proto::body::GetConsumerStatusBody = metaq::proto::body::GetConsumerStatusBody { consumer_table: a0, message_queue_table: a1 }; }
fn _2079() where metaq::proto::body::GetConsumerStatusBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2080(a0: String, a1: bool, a2: String) { let _: metaq::proto::body::GroupForbidden = metaq::proto::body::GroupForbidden { group: a0, readable: a1, topic: a2 }; }
fn _2081() where metaq::proto::body::GroupForbidden: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2082(a0: std::collections::BTreeSet<String>) { let _: metaq::proto::body::GroupList = metaq::proto::body::GroupList { group_list: a0 }; }
fn _2083() where metaq::proto::body::GroupList: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2084(a0: Option<metaq::proto::body::group::CustomizedRetryPolicy>, a1: Option<metaq::proto::body::group::ExponentialRetryPolicy>, a2: metaq::proto::body::group::GroupRetryPolicyType) { let _: metaq::proto::body::GroupRetryPolicy = metaq::proto::body::GroupRetryPolicy { customized_retry_policy: a0, exponential_retry_policy: a1, kind: a2 }; }
fn _2085() where metaq::proto::body::GroupRetryPolicy: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2086(a0: bool, a1: i64, a2: i64, a3: Option<String>, a4: i64, a5: i64, a6: Option<String>, a7: i64) { let _: metaq::proto::body::HaClientRuntimeInfo = metaq::proto::body::HaClientRuntimeInfo { activated: a0, last_read_timestamp: a1, last_write_timestamp: a2, master_addr: a3, master_flush_offset: a4, max_offset: a5, refusal: a6, transferred_byte_in_second: a7 }; }
fn _2087() where metaq::proto::body::HaClientRuntimeInfo: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2088(a0: String, a1: Option<i64>, a2: Option<i64>, a3: i64, a4: bool, a5: i64, a6: i64, a7: i64) { let _: metaq::proto::body::HaConnectionRuntimeInfo = metaq::proto::body::HaConnectionRuntimeInfo { addr: a0, behind_millis: a1, broker_id: a2, diff: a3, in_sync: a4, slave_ack_offset: a5, transfer_from_where: a6, transferred_byte_in_second: a7 }; }
fn _2089() where metaq::proto::body::HaConnectionRuntimeInfo: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2090(a0: Option<String>, a1: metaq::proto::body::HaClientRuntimeInfo, a2: Vec<metaq::proto::body::HaConnectionRuntimeInfo>, a3: i32, a4: bool, a5: i64, a6: Option<i32>, a7: Option<i32>) { let _: metaq::proto::body::HaRuntimeInfo = metaq::proto::body::HaRuntimeInfo { epochs: a0, ha_client_runtime_info: a1, ha_connection_info: a2, in_sync_slave_nums: a3, master: a4, master_commit_log_max_offset: a5, nodes_needed: a6, parked_files: a7 }; }
fn _2091() where metaq::proto::body::HaRuntimeInfo: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2092(a0: String, a1: Vec<metaq::proto::body::ConsumerData>, a2: i32, a3: Vec<metaq::proto::body::ProducerData>, a4: bool) { let _: metaq::proto::body::HeartbeatData = metaq::proto::body::HeartbeatData { client_id: a0, consumer_data_set: a1, heartbeat_fingerprint: a2, producer_data_set: a3, without_sub: a4 }; }
fn _2093() where metaq::proto::body::HeartbeatData: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2094(a0: usize, a1: String) { let _: metaq::proto::body::JsonError = metaq::proto::body::JsonError { at: a0, what: a1 }; }
fn _2095() where metaq::proto::body::JsonError: Clone + Eq + PartialEq + Send + Sync + serde::de::Error + serde::ser::Error + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2096(a0: std::collections::BTreeMap<String, String>) { let _: metaq::proto::body::KvTable = metaq::proto::body::KvTable { table: a0 }; }
fn _2097() where metaq::proto::body::KvTable: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2098(a0: String, a1: String, a2: std::collections::BTreeSet<metaq::client::MessageQueue>, a3: bool) { let _: metaq::proto::body::LockBatchRequestBody = metaq::proto::body::LockBatchRequestBody { client_id: a0, consumer_group: a1, mq_set: a2, only_this_broker: a3 }; }
fn _2099() where metaq::proto::body::LockBatchRequestBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2100(a0: std::collections::BTreeSet<metaq::client::MessageQueue>) { let _: metaq::proto::body::LockBatchResponseBody = metaq::proto::body::LockBatchResponseBody { lock_ok_mq_set: a0 }; }
fn _2101() where metaq::proto::body::LockBatchResponseBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2102(v: metaq::proto::body::MessageModel) { use metaq::proto::body::MessageModel as E; match v { E::Broadcasting { .. } | E::Clustering { .. } => () } }
fn _2103() where metaq::proto::body::MessageModel: Clone + Copy + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2104(a0: Option<std::collections::BTreeMap<String, String>>, a1: metaq::client::MessageQueue, a2: metaq::proto::body::MessageRequestMode) { let _: metaq::proto::body::MessageQueueAssignment = metaq::proto::body::MessageQueueAssignment { attachments: a0, message_queue: a1, mode: a2 }; }
fn _2105() where metaq::proto::body::MessageQueueAssignment: Clone + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2106(v: metaq::proto::body::MessageRequestMode) { use metaq::proto::body::MessageRequestMode as E; match v { E::Pull { .. } | E::Pop { .. } => () } }
fn _2107() where metaq::proto::body::MessageRequestMode: Clone + Copy + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2108(a0: i64, a1: i64, a2: i64, a3: i64) { let _: metaq::proto::body::OffsetWrapper = metaq::proto::body::OffsetWrapper { broker_offset: a0, consumer_offset: a1, last_timestamp: a2, pull_offset: a3 }; }
fn _2109() where metaq::proto::body::OffsetWrapper: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2110(a0: Vec<metaq::proto::body::Connection>) { let _: metaq::proto::body::ProducerConnection = metaq::proto::body::ProducerConnection { connection_set: a0 }; }
fn _2111() where metaq::proto::body::ProducerConnection: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2112(a0: String) { let _: metaq::proto::body::ProducerData = metaq::proto::body::ProducerData { group_name: a0 }; }
fn _2113() where metaq::proto::body::ProducerData: Clone + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2114(a0: String, a1: String, a2: i64, a3: String, a4: i32) { let _: metaq::proto::body::ProducerInfo = metaq::proto::body::ProducerInfo { client_id: a0, language: a1, last_update_timestamp: a2, remote_ip: a3, version: a4 }; }
fn _2115() where metaq::proto::body::ProducerInfo: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2116(a0: std::collections::BTreeMap<String, Vec<metaq::proto::body::ProducerInfo>>) { let _: metaq::proto::body::ProducerTableInfo = metaq::proto::body::ProducerTableInfo { data: a0 }; }
fn _2117() where metaq::proto::body::ProducerTableInfo: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2118(a0: String, a1: String, a2: metaq::proto::body::MessageModel, a3: String, a4: String) { let _: metaq::proto::body::QueryAssignmentRequestBody = metaq::proto::body::QueryAssignmentRequestBody { client_id: a0, consumer_group: a1, message_model: a2, strategy_name: a3, topic: a4 }; }
fn _2119() where metaq::proto::body::QueryAssignmentRequestBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2120(a0: Vec<metaq::proto::body::MessageQueueAssignment>) { let _: metaq::proto::body::QueryAssignmentResponseBody = metaq::proto::body::QueryAssignmentResponseBody { message_queue_assignments: a0 }; }
fn _2121() where metaq::proto::body::QueryAssignmentResponseBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2122(a0: Vec<metaq::proto::body::QueueTimeSpan>) { let _: metaq::proto::body::QueryConsumeTimeSpanBody = metaq::proto::body::QueryConsumeTimeSpanBody { consume_time_span_set: a0 }; }
fn _2123() where metaq::proto::body::QueryConsumeTimeSpanBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2124(a0: std::collections::BTreeMap<i32, i64>) { let _: metaq::proto::body::QueryCorrectionOffsetBody = metaq::proto::body::QueryCorrectionOffsetBody { correction_offsets: a0 }; }
fn _2125() where metaq::proto::body::QueryCorrectionOffsetBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2126(a0: String, a1: i32, a2: i32, a3: i32, a4: i32) { let _: metaq::proto::body::QueueData = metaq::proto::body::QueueData { broker_name: a0, perm: a1, read_queue_nums: a2, topic_sys_flag: a3, write_queue_nums: a4 }; }
fn _2127() where metaq::proto::body::QueueData: Clone + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2128(a0: i64, a1: i64, a2: i64, a3: metaq::client::MessageQueue, a4: i64) { let _: metaq::proto::body::QueueTimeSpan = metaq::proto::body::QueueTimeSpan { consume_time_stamp: a0, delay_time: a1, max_time_stamp: a2, message_queue: a3, min_time_stamp: a4 }; }
fn _2129() where metaq::proto::body::QueueTimeSpan: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2130(a0: Vec<String>, a1: metaq::proto::body::register::TopicConfigAndMappingSerializeWrapper) { let _: metaq::proto::body::RegisterBrokerBody = metaq::proto::body::RegisterBrokerBody { filter_server_list: a0, topic_config_serialize_wrapper: a1 }; }
fn _2131(a0: metaq::proto::body::TopicConfigSerializeWrapper, a1: metaq::proto::body::DataVersion) { let _: metaq::proto::body::RegisterBrokerBody = <metaq::proto::body::RegisterBrokerBody>::new(a0, a1); }
fn _2132(a0: &[u8]) { let _: std::result::Result<metaq::proto::body::RegisterBrokerBody, metaq::proto::body::RegisterBrokerError> = <metaq::proto::body::RegisterBrokerBody>::decode(a0); }
fn _2133(a0: &metaq::proto::body::RegisterBrokerBody) { let _: Vec<u8> = <metaq::proto::body::RegisterBrokerBody>::encode(a0); }
fn _2134(a0: &metaq::proto::body::RegisterBrokerBody) { let _: Vec<u8> = <metaq::proto::body::RegisterBrokerBody>::encode_compressed(a0); }
fn _2135() where metaq::proto::body::RegisterBrokerBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2136(a0: metaq::proto::body::JsonError) { let _: metaq::proto::body::RegisterBrokerError = metaq::proto::body::RegisterBrokerError::Json { 0: a0 }; }
fn _2137(a0: &'static str) { let _: metaq::proto::body::RegisterBrokerError = metaq::proto::body::RegisterBrokerError::Malformed { piece: a0 }; }
fn _2138(v: metaq::proto::body::RegisterBrokerError) { use metaq::proto::body::RegisterBrokerError as E; match v { E::Json { .. } | E::Inflate { .. } | E::TooLarge { .. } | E::Malformed { .. } | _ => () } }
fn _2139() where metaq::proto::body::RegisterBrokerError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2140(a0: std::collections::BTreeMap<metaq::client::MessageQueue, i64>) { let _: metaq::proto::body::ResetOffsetBody = metaq::proto::body::ResetOffsetBody { offset_table: a0 }; }
fn _2141() where metaq::proto::body::ResetOffsetBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2142(a0: Vec<metaq::proto::body::offsets::MessageQueueForC>) { let _: metaq::proto::body::ResetOffsetBodyForC = metaq::proto::body::ResetOffsetBodyForC { offset_table: a0 }; }
fn _2143() where metaq::proto::body::ResetOffsetBodyForC: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2144(a0: String, a1: metaq::proto::body::MessageRequestMode, a2: i32, a3: String) { let _: metaq::proto::body::SetMessageRequestModeRequestBody = metaq::proto::body::SetMessageRequestModeRequestBody { consumer_group: a0, mode: a1, pop_share_queue_num: a2, topic: a3 }; }
fn _2145() where metaq::proto::body::SetMessageRequestModeRequestBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2146(a0: String, a1: String, a2: String, a3: i64) { let _: metaq::proto::body::SimpleSubscriptionData = metaq::proto::body::SimpleSubscriptionData { expression: a0, expression_type: a1, topic: a2, version: a3 }; }
fn _2147() where metaq::proto::body::SimpleSubscriptionData: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2148(a0: std::collections::BTreeMap<String, String>, a1: i64, a2: bool, a3: bool, a4: bool, a5: bool, a6: i32, a7: String, a8: metaq::proto::body::GroupRetryPolicy, a9: i32, a10: bool, a11: i32, a12: i32, a13: Option<Vec<metaq::proto::body::SimpleSubscriptionData>>, a14: i64) { let _: metaq::proto::body::SubscriptionGroupConfig = metaq::proto::body::SubscriptionGroupConfig { attributes: a0, broker_id: a1, consume_broadcast_enable: a2, consume_enable: a3, consume_from_min_enable: a4, consume_message_orderly: a5, consume_timeout_minute: a6, group_name: a7, group_retry_policy: a8, group_sys_flag: a9, notify_consumer_ids_changed_enable: a10, retry_max_times: a11, retry_queue_nums: a12, subscription_data_set: a13, which_broker_when_consume_slowly: a14 }; }
fn _2149(a0: impl Into<String>) { let _: metaq::proto::body::SubscriptionGroupConfig = <metaq::proto::body::SubscriptionGroupConfig>::new(a0); }
fn _2150() where metaq::proto::body::SubscriptionGroupConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2151(a0: Vec<metaq::proto::body::SubscriptionGroupConfig>) { let _: metaq::proto::body::SubscriptionGroupList = metaq::proto::body::SubscriptionGroupList { group_config_list: a0 }; }
fn _2152() where metaq::proto::body::SubscriptionGroupList: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2153(a0: metaq::proto::body::DataVersion, a1: std::collections::BTreeMap<String, std::collections::BTreeMap<String, i32>>, a2: std::collections::BTreeMap<String, metaq::proto::body::SubscriptionGroupConfig>) { let _: metaq::proto::body::SubscriptionGroupWrapper = metaq::proto::body::SubscriptionGroupWrapper { data_version: a0, forbidden_table: a1, subscription_group_table: a2 }; }
fn _2154() where metaq::proto::body::SubscriptionGroupWrapper: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2155(a0: std::collections::BTreeMap<String, String>, a1: bool, a2: i32, a3: i32, a4: metaq::proto::body::TopicFilterType, a5: String, a6: i32, a7: i32) { let _: metaq::proto::body::TopicConfig = metaq::proto::body::TopicConfig { attributes: a0, order: a1, perm: a2, read_queue_nums: a3, topic_filter_type: a4, topic_name: a5, topic_sys_flag: a6, write_queue_nums: a7 }; }
fn _2156(a0: impl Into<String>, a1: i32, a2: i32) { let _: metaq::proto::body::TopicConfig = <metaq::proto::body::TopicConfig>::new(a0, a1, a2); }
fn _2157() where metaq::proto::body::TopicConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug + std::fmt::Display {}
fn _2158(a0: Vec<metaq::proto::body::TopicConfig>) { let _: metaq::proto::body::TopicConfigList = metaq::proto::body::TopicConfigList { topic_config_list: a0 }; }
fn _2159() where metaq::proto::body::TopicConfigList: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2160(a0: metaq::proto::body::DataVersion, a1: std::collections::BTreeMap<String, metaq::proto::body::TopicConfig>) { let _: metaq::proto::body::TopicConfigSerializeWrapper = metaq::proto::body::TopicConfigSerializeWrapper { data_version: a0, topic_config_table: a1 }; }
fn _2161() where metaq::proto::body::TopicConfigSerializeWrapper: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2162(v: metaq::proto::body::TopicFilterType) { use metaq::proto::body::TopicFilterType as E; match v { E::SingleTag { .. } | E::MultiTag { .. } => () } }
fn _2163(a0: metaq::proto::body::TopicFilterType) { let _: &'static str = <metaq::proto::body::TopicFilterType>::name(a0); }
fn _2164(a0: &str) { let _: metaq::proto::body::TopicFilterType = <metaq::proto::body::TopicFilterType>::of_name(a0); }
fn _2165() where metaq::proto::body::TopicFilterType: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2166(a0: Option<String>, a1: std::collections::BTreeSet<String>) { let _: metaq::proto::body::TopicList = metaq::proto::body::TopicList { broker_addr: a0, topic_list: a1 }; }
fn _2167() where metaq::proto::body::TopicList: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2168(a0: i64, a1: i64, a2: i64) { let _: metaq::proto::body::TopicOffset = metaq::proto::body::TopicOffset { last_update_timestamp: a0, max_offset: a1, min_offset: a2 }; }
fn _2169() where metaq::proto::body::TopicOffset: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2170(a0: Vec<metaq::proto::body::BrokerData>, a1: std::collections::BTreeMap<String, Vec<String>>, a2: Option<String>, a3: Vec<metaq::proto::body::QueueData>) { let _: metaq::proto::body::TopicRouteData = metaq::proto::body::TopicRouteData { broker_datas: a0, filter_server_table: a1, order_topic_conf: a2, queue_datas: a3 }; }
fn _2171() where metaq::proto::body::TopicRouteData: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2172(a0: std::collections::BTreeMap<metaq::client::MessageQueue, metaq::proto::body::TopicOffset>, a1: f64) { let _: metaq::proto::body::TopicStatsTable = metaq::proto::body::TopicStatsTable { offset_table: a0, topic_put_tps: a1 }; }
fn _2173() where metaq::proto::body::TopicStatsTable: Clone + Default + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2174(v: metaq::proto::body::client::ConsumeResult) { use metaq::proto::body::client::ConsumeResult as E; match v { E::CrSuccess { .. } | E::CrLater { .. } | E::CrRollback { .. } | E::CrCommit { .. } | E::CrThrowException { .. } | E::CrReturnNull { .. } => () } }
fn _2175() where metaq::proto::body::client::ConsumeResult: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2176(a0: String, a1: Option<metaq::proto::filter::SubscriptionData>, a2: String) { let _: metaq::proto::body::client::QuerySubscriptionResponseBody = metaq::proto::body::client::QuerySubscriptionResponseBody { group: a0, subscription_data: a1, topic: a2 }; }
fn _2177() where metaq::proto::body::client::QuerySubscriptionResponseBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
impl metaq::proto::body::config_files::ConfigFile for Theirs { const NAME: &'static str = loop {}; }
fn _2179(a0: &[u8]) { let _: std::result::Result<Theirs, metaq::proto::body::JsonError> = <Theirs as metaq::proto::body::config_files::ConfigFile>::parse(a0); }
fn _2180(a0: &Theirs) { let _: Vec<u8> = <Theirs as metaq::proto::body::config_files::ConfigFile>::print(a0); }
fn _2181<T: serde::de::DeserializeOwned>(a0: &[u8]) { let _: std::result::Result<T, metaq::proto::body::JsonError> = metaq::proto::body::from_slice::<T>(a0); }
fn _2182(a0: &[u8]) { let _: () = metaq::proto::body::fuzzing::bodies(a0); }
fn _2183(a0: &[u8]) { let _: () = metaq::proto::body::fuzzing::heartbeat(a0); }
fn _2184(a0: &[u8]) { let _: () = metaq::proto::body::fuzzing::registration(a0); }
fn _2185(a0: Vec<i64>) { let _: metaq::proto::body::group::CustomizedRetryPolicy = metaq::proto::body::group::CustomizedRetryPolicy { next: a0 }; }
fn _2186() where metaq::proto::body::group::CustomizedRetryPolicy: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2187(a0: i64, a1: i64, a2: i64) { let _: metaq::proto::body::group::ExponentialRetryPolicy = metaq::proto::body::group::ExponentialRetryPolicy { initial: a0, max: a1, multiplier: a2 }; }
fn _2188() where metaq::proto::body::group::ExponentialRetryPolicy: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2189(v: metaq::proto::body::group::GroupRetryPolicyType) { use metaq::proto::body::group::GroupRetryPolicyType as E; match v { E::Exponential { .. } | E::Customized { .. } => () } }
fn _2190() where metaq::proto::body::group::GroupRetryPolicyType: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2191<'de, D, T>(a0: D) where D: serde::Deserializer<'de>, T: serde::Deserialize<'de> + Default { let _: std::result::Result<T, D::Error> = metaq::proto::body::json::known_or_default::<D, T>(a0); }
fn _2192(a0: String, a1: i64, a2: i32, a3: String) { let _: metaq::proto::body::offsets::MessageQueueForC = metaq::proto::body::offsets::MessageQueueForC { broker_name: a0, offset: a1, queue_id: a2, topic: a3 }; }
fn _2193() where metaq::proto::body::offsets::MessageQueueForC: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2194() { let _: char = metaq::proto::body::offsets::TOPIC_GROUP_SEPARATOR; }
fn _2195() { let _: i32 = metaq::proto::body::permission::INHERIT; }
fn _2196() { let _: i32 = metaq::proto::body::permission::PRIORITY; }
fn _2197() { let _: i32 = metaq::proto::body::permission::READ; }
fn _2198() { let _: i32 = metaq::proto::body::permission::WRITE; }
fn _2199(a0: i32) { let _: bool = metaq::proto::body::permission::is_inherited(a0); }
fn _2200(a0: i32) { let _: bool = metaq::proto::body::permission::is_readable(a0); }
fn _2201(a0: i32) { let _: bool = metaq::proto::body::permission::is_writable(a0); }
fn _2202(a0: i32) { let _: String = metaq::proto::body::permission::text(a0); }
fn _2203() { let _: usize = metaq::proto::body::register::INFLATED_MAX; }
fn _2204() { let _: metaq::proto::body::register::Nothing = metaq::proto::body::register::Nothing {  }; }
fn _2205() where metaq::proto::body::register::Nothing: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2206(a0: metaq::proto::body::DataVersion, a1: Option<metaq::proto::body::DataVersion>, a2: std::collections::BTreeMap<String, metaq::proto::body::TopicConfig>, a3: Option<metaq::proto::body::register::Nothing>, a4: Option<metaq::proto::body::register::Nothing>) { let _: metaq::proto::body::register::TopicConfigAndMappingSerializeWrapper = metaq::proto::body::register::TopicConfigAndMappingSerializeWrapper { data_version: a0, mapping_data_version: a1, topic_config_table: a2, topic_queue_mapping_detail_map: a3, topic_queue_mapping_info_map: a4 }; }
fn _2207() where metaq::proto::body::register::TopicConfigAndMappingSerializeWrapper: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2208(a0: metaq::proto::body::BrokerMemberGroup) { let _: metaq::proto::body::route::GetBrokerMemberGroupResponseBody = metaq::proto::body::route::GetBrokerMemberGroupResponseBody { broker_member_group: a0 }; }
fn _2209() where metaq::proto::body::route::GetBrokerMemberGroupResponseBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2210(a0: Vec<String>) { let _: metaq::proto::body::small::GetConsumerListByGroupResponseBody = metaq::proto::body::small::GetConsumerListByGroupResponseBody { consumer_id_list: a0 }; }
fn _2211() where metaq::proto::body::small::GetConsumerListByGroupResponseBody: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2212<T: serde::Serialize + ?Sized>(a0: &T) { let _: Vec<u8> = metaq::proto::body::to_vec::<T>(a0); }
fn _2213<T: serde::Serialize + ?Sized>(a0: &T) { let _: Vec<u8> = metaq::proto::body::to_vec_pretty::<T>(a0); }
fn _2214() { let _: &str = metaq::proto::body::topic::ATTRIBUTE_MESSAGE_TYPE; }
fn _2215() { let _: i32 = metaq::proto::body::topic::DEFAULT_QUEUES; }
fn _2216(a0: u64, a1: std::collections::BTreeSet<u64>, a2: std::collections::BTreeSet<u64>, a3: usize) { let _: metaq::proto::controller::Alter = metaq::proto::controller::Alter { version: a0, set: a1, doubted: a2, min_in_sync: a3 }; }
fn _2217() where metaq::proto::controller::Alter: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2218(v: &metaq::proto::controller::Application) { if let metaq::proto::controller::Application { cluster: a0, member: a1, id: a2, group: a3, clean_start: a4, past: a5, .. } = v { let _: &String = a0; let _: &metaq::proto::controller::Member = a1; let _: &Option<u64> = a2; let _: &Option<u64> = a3; let _: &Option<u64> = a4; let _: &metaq::proto::controller::Past = a5; } }
fn _2219() where metaq::proto::controller::Application: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2220(a0: String) { let _: metaq::proto::controller::ControllerChange = metaq::proto::controller::ControllerChange::Add { 0: a0 }; }
fn _2221(a0: String) { let _: metaq::proto::controller::ControllerChange = metaq::proto::controller::ControllerChange::Remove { 0: a0 }; }
fn _2222(v: metaq::proto::controller::ControllerChange) { use metaq::proto::controller::ControllerChange as E; match v { E::Add { .. } | E::Remove { .. } | _ => () } }
fn _2223() where metaq::proto::controller::ControllerChange: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2224(v: &metaq::proto::controller::ControllerReport) { if let metaq::proto::controller::ControllerReport { id: a0, address: a1, votes: a2, reached: a3, .. } = v { let _: &u64 = a0; let _: &String = a1; let _: &bool = a2; let _: &Option<bool> = a3; } }
fn _2225() where metaq::proto::controller::ControllerReport: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2226(v: metaq::proto::controller::Fitness) { use metaq::proto::controller::Fitness as E; match v { E::Fit { .. } | E::Tight { .. } | E::WrongClock { .. } | E::Full { .. } | E::Refusing { .. } | _ => () } }
fn _2227() where metaq::proto::controller::Fitness: Clone + Copy + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug + std::fmt::Display {}
fn _2228(v: &metaq::proto::controller::Group) { if let metaq::proto::controller::Group { id: a0, cluster: a1, version: a2, epoch: a3, master: a4, elected: a5, members: a6, set: a7, doubted: a8, min_in_sync: a9, masterless_since: a10, unsure_epoch: a11, forced_epoch: a12, next_id: a13, manual: a14, retired: a15, marks: a16, forgotten: a17, chosen_epoch: a18, vacated: a19, .. } = v { let _: &u64 = a0; let _: &String = a1; let _: &u64 = a2; let _: &i32 = a3; let _: &Option<u64> = a4; let _: &u64 = a5; let _: &std::collections::BTreeMap<u64, metaq::proto::controller::Member> = a6; let _: &std::collections::BTreeSet<u64> = a7; let _: &std::collections::BTreeSet<u64> = a8; let _: &usize = a9; let _: &u64 = a10; let _: &i32 = a11; let _: &i32 = a12; let _: &u64 = a13; let _: &bool = a14; let _: &bool = a15; let _: &Vec<metaq::proto::marks::Mark> = a16; let _: &Vec<u64> = a17; let _: &i32 = a18; let _: &std::collections::BTreeMap<u64, u64> = a19; } }
fn _2229(a0: &metaq::proto::controller::Group) { let _: _ = <metaq::proto::controller::Group>::trusted(a0); }
fn _2230(a0: &metaq::proto::controller::Group, a1: u64) { let _: bool = <metaq::proto::controller::Group>::trusts(a0, a1); }
fn _2231(a0: &metaq::proto::controller::Group) { let _: Option<&metaq::proto::controller::Member> = <metaq::proto::controller::Group>::master_member(a0); }
fn _2232(a0: &metaq::proto::controller::Group, a1: u64) { let _: Option<u64> = <metaq::proto::controller::Group>::id_of(a0, a1); }
fn _2233() where metaq::proto::controller::Group: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2234(v: &metaq::proto::controller::GroupReport) { if let metaq::proto::controller::GroupReport { group: a0, living: a1, applicants: a2, awaited: a3, .. } = v { let _: &Option<metaq::proto::controller::Group> = a0; let _: &std::collections::BTreeMap<u64, metaq::proto::controller::Report> = a1; let _: &Vec<String> = a2; let _: &Option<String> = a3; } }
fn _2235() where metaq::proto::controller::GroupReport: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2236(v: &metaq::proto::controller::Heartbeat) { if let metaq::proto::controller::Heartbeat { name: a0, store: a1, start: a2, wait_ms: a3, seen: a4, application: a5, report: a6, opening: a7, .. } = v { let _: &String = a0; let _: &u64 = a1; let _: &u64 = a2; let _: &u64 = a3; let _: &u64 = a4; let _: &Option<metaq::proto::controller::Application> = a5; let _: &metaq::proto::controller::Report = a6; let _: &Option<String> = a7; } }
fn _2237() where metaq::proto::controller::Heartbeat: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2238(v: &metaq::proto::controller::HeartbeatAnswer) { if let metaq::proto::controller::HeartbeatAnswer { group: a0, controllers: a1, leads: a2, apply: a3, awaited: a4, refusal: a5, hand_over: a6, fitness: a7, running_master: a8, time: a9, .. } = v { let _: &Option<metaq::proto::controller::Group> = a0; let _: &Vec<String> = a1; let _: &bool = a2; let _: &bool = a3; let _: &Option<String> = a4; let _: &Option<String> = a5; let _: &Option<(i32, u64)> = a6; let _: &std::collections::BTreeMap<u64, metaq::proto::controller::Fitness> = a7; let _: &Option<metaq::proto::controller::RunningMaster> = a8; let _: &Option<i64> = a9; } }
fn _2239() where metaq::proto::controller::HeartbeatAnswer: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2240(a0: String, a1: u64, a2: i32, a3: metaq::proto::controller::Wish) { let _: metaq::proto::controller::MasterRequest = metaq::proto::controller::MasterRequest { name: a0, id: a1, epoch: a2, wish: a3 }; }
fn _2241() where metaq::proto::controller::MasterRequest: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2242(v: &metaq::proto::controller::Member) { if let metaq::proto::controller::Member { store: a0, start: a1, address: a2, ha_address: a3, learner: a4, sync_flush: a5, min_in_sync: a6, .. } = v { let _: &u64 = a0; let _: &u64 = a1; let _: &String = a2; let _: &String = a3; let _: &bool = a4; let _: &bool = a5; let _: &usize = a6; } }
fn _2243() where metaq::proto::controller::Member: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2244(a0: String, a1: Option<u64>, a2: bool) { let _: metaq::proto::controller::Order = metaq::proto::controller::Order::Promote { name: a0, id: a1, force: a2 }; }
fn _2245(a0: String, a1: u64) { let _: metaq::proto::controller::Order = metaq::proto::controller::Order::Forget { name: a0, id: a1 }; }
fn _2246(a0: String) { let _: metaq::proto::controller::Order = metaq::proto::controller::Order::Manual { name: a0 }; }
fn _2247(a0: String, a1: bool) { let _: metaq::proto::controller::Order = metaq::proto::controller::Order::Retire { name: a0, force: a1 }; }
fn _2248(a0: String) { let _: metaq::proto::controller::Order = metaq::proto::controller::Order::Reinstate { name: a0 }; }
fn _2249(a0: String, a1: String, a2: bool) { let _: metaq::proto::controller::Order = metaq::proto::controller::Order::Vacate { name: a0, host: a1, undo: a2 }; }
fn _2250(v: metaq::proto::controller::Order) { use metaq::proto::controller::Order as E; match v { E::Promote { .. } | E::Forget { .. } | E::Manual { .. } | E::Retire { .. } | E::Reinstate { .. } | E::Vacate { .. } | _ => () } }
fn _2251(a0: &metaq::proto::controller::Order) { let _: &str = <metaq::proto::controller::Order>::name(a0); }
fn _2252() where metaq::proto::controller::Order: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2253(v: &metaq::proto::controller::Overview) { if let metaq::proto::controller::Overview { leads: a0, leader: a1, controllers: a2, groups: a3, trouble: a4, retired: a5, .. } = v { let _: &bool = a0; let _: &Option<String> = a1; let _: &Vec<metaq::proto::controller::ControllerReport> = a2; let _: &std::collections::BTreeMap<String, metaq::proto::controller::GroupReport> = a3; let _: &Option<String> = a4; let _: &std::collections::BTreeSet<String> = a5; } }
fn _2254() where metaq::proto::controller::Overview: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2255(v: &metaq::proto::controller::Past) { if let metaq::proto::controller::Past { version: a0, epoch: a1, state_version: a2, expected: a3, was_master: a4, is_master: a5, .. } = v { let _: &u64 = a0; let _: &i32 = a1; let _: &i64 = a2; let _: &std::collections::BTreeSet<u64> = a3; let _: &bool = a4; let _: &bool = a5; } }
fn _2256() where metaq::proto::controller::Past: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2257(v: &metaq::proto::controller::Report) { if let metaq::proto::controller::Report { version: a0, epoch: a1, ready: a2, promoting: a3, misses_master: a4, stuck_ms: a5, end: a6, epochs: a7, begin: a8, fitness: a9, behind: a10, process: a11, .. } = v { let _: &u64 = a0; let _: &i32 = a1; let _: &bool = a2; let _: &bool = a3; let _: &bool = a4; let _: &u64 = a5; let _: &u64 = a6; let _: &Option<String> = a7; let _: &u64 = a8; let _: &metaq::proto::controller::Fitness = a9; let _: &Option<u64> = a10; let _: &u64 = a11; } }
fn _2258() where metaq::proto::controller::Report: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2259(v: &metaq::proto::controller::RunningMaster) { if let metaq::proto::controller::RunningMaster { address: a0, ha_address: a1, end: a2, .. } = v { let _: &String = a0; let _: &String = a1; let _: &u64 = a2; } }
fn _2260() where metaq::proto::controller::RunningMaster: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2261(a0: metaq::proto::controller::Alter) { let _: metaq::proto::controller::Wish = metaq::proto::controller::Wish::Alter { 0: a0 }; }
fn _2262(a0: Option<u64>) { let _: metaq::proto::controller::Wish = metaq::proto::controller::Wish::HandOver { 0: a0 }; }
fn _2263(a0: Vec<metaq::proto::marks::Served>) { let _: metaq::proto::controller::Wish = metaq::proto::controller::Wish::Served { 0: a0 }; }
fn _2264(v: metaq::proto::controller::Wish) { use metaq::proto::controller::Wish as E; match v { E::Alter { .. } | E::HandOver { .. } | E::Probe { .. } | E::Served { .. } | _ => () } }
fn _2265() where metaq::proto::controller::Wish: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2266(a0: Box<str>) { let _: metaq::proto::filter::ExpressionType = metaq::proto::filter::ExpressionType::Other { 0: a0 }; }
fn _2267(v: metaq::proto::filter::ExpressionType) { use metaq::proto::filter::ExpressionType as E; match v { E::Tag { .. } | E::Sql92 { .. } | E::Other { .. } => () } }
fn _2268(a0: Option<&str>) { let _: metaq::proto::filter::ExpressionType = <metaq::proto::filter::ExpressionType>::of_name(a0); }
fn _2269(a0: &metaq::proto::filter::ExpressionType) { let _: &str = <metaq::proto::filter::ExpressionType>::name(a0); }
fn _2270() where metaq::proto::filter::ExpressionType: Clone + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2271(a0: metaq::proto::filter::TagFilter) { let _: metaq::proto::filter::Filter = metaq::proto::filter::Filter::Tags { 0: a0 }; }
fn _2272(a0: metaq::proto::filter::Sql) { let _: metaq::proto::filter::Filter = metaq::proto::filter::Filter::Sql { 0: a0 }; }
fn _2273(a0: metaq::proto::filter::ModuleCall) { let _: metaq::proto::filter::Filter = metaq::proto::filter::Filter::Module { 0: a0 }; }
fn _2274(v: metaq::proto::filter::Filter) { use metaq::proto::filter::Filter as E; match v { E::Tags { .. } | E::Sql { .. } | E::Module { .. } => () } }
fn _2275() { let _ = metaq::proto::filter::Filter::ALL; }
fn _2276(a0: &metaq::proto::filter::ExpressionType, a1: &str) { let _: std::result::Result<metaq::proto::filter::Filter, metaq::proto::filter::FilterError> = <metaq::proto::filter::Filter>::compile(a0, a1); }
fn _2277(a0: &metaq::proto::filter::SubscriptionData) { let _: std::result::Result<metaq::proto::filter::Filter, metaq::proto::filter::FilterError> = <metaq::proto::filter::Filter>::of(a0); }
fn _2278(a0: &metaq::proto::filter::Filter, a1: i64) { let _: bool = <metaq::proto::filter::Filter>::matches_code(a0, a1); }
fn _2279() where metaq::proto::filter::Filter: Clone + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2280(a0: metaq::proto::filter::TagExpressionError) { let _: metaq::proto::filter::FilterError = metaq::proto::filter::FilterError::Tags { 0: a0 }; }
fn _2281(a0: metaq::proto::filter::SqlError) { let _: metaq::proto::filter::FilterError = metaq::proto::filter::FilterError::Sql { 0: a0 }; }
fn _2282(a0: String) { let _: metaq::proto::filter::FilterError = metaq::proto::filter::FilterError::NoModule { name: a0 }; }
fn _2283(a0: String) { let _: metaq::proto::filter::FilterError = metaq::proto::filter::FilterError::Type { kind: a0 }; }
fn _2284(v: metaq::proto::filter::FilterError) { use metaq::proto::filter::FilterError as E; match v { E::Tags { .. } | E::Sql { .. } | E::NoModule { .. } | E::Type { .. } => () } }
fn _2285() where metaq::proto::filter::FilterError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2286(a0: Box<str>, a1: Box<str>) { let _: metaq::proto::filter::ModuleCall = metaq::proto::filter::ModuleCall { name: a0, argument: a1 }; }
fn _2287(a0: &str) { let _: Option<metaq::proto::filter::ModuleCall> = <metaq::proto::filter::ModuleCall>::parse(a0); }
fn _2288() where metaq::proto::filter::ModuleCall: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2289(a0: &str) { let _: std::result::Result<metaq::proto::filter::Sql, metaq::proto::filter::SqlError> = <metaq::proto::filter::Sql>::compile(a0); }
fn _2290(a0: &metaq::proto::filter::Sql, a1: usize) { let _: u64 = <metaq::proto::filter::Sql>::cost(a0, a1); }
fn _2291(a0: &metaq::proto::filter::Sql, a1: &str) { let _: bool = <metaq::proto::filter::Sql>::matches(a0, a1); }
fn _2292() where metaq::proto::filter::Sql: Clone + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2293(v: &metaq::proto::filter::SqlError) { if let metaq::proto::filter::SqlError { character: a0, what: a1, .. } = v { let _: &usize = a0; let _: &String = a1; } }
fn _2294() where metaq::proto::filter::SqlError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2295(a0: bool, a1: std::collections::BTreeSet<i32>, a2: metaq::proto::filter::ExpressionType, a3: String, a4: i64, a5: std::collections::BTreeSet<String>, a6: String) { let _: metaq::proto::filter::SubscriptionData = metaq::proto::filter::SubscriptionData { class_filter_mode: a0, code_set: a1, expression_type: a2, sub_string: a3, sub_version: a4, tags_set: a5, topic: a6 }; }
fn _2296(a0: &str, a1: metaq::proto::filter::ExpressionType, a2: &str, a3: i64) { let _: std::result::Result<metaq::proto::filter::SubscriptionData, metaq::proto::filter::TagExpressionError> = <metaq::proto::filter::SubscriptionData>::new(a0, a1, a2, a3); }
fn _2297(a0: &mut metaq::proto::filter::SubscriptionData) { let _: std::result::Result<(), metaq::proto::filter::TagExpressionError> = <metaq::proto::filter::SubscriptionData>::normalize(a0); }
fn _2298(a0: &metaq::proto::filter::SubscriptionData) { let _: metaq::proto::filter::TagFilter = <metaq::proto::filter::SubscriptionData>::tag_filter(a0); }
fn _2299() where metaq::proto::filter::SubscriptionData: Clone + Default + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2300(a0: String) { let _: metaq::proto::filter::TagExpressionError = metaq::proto::filter::TagExpressionError { expression: a0 }; }
fn _2301() { let _ = metaq::proto::filter::TagExpressionError::CODE; }
fn _2302() where metaq::proto::filter::TagExpressionError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2303(a0: Box<[i32]>) { let _: metaq::proto::filter::TagFilter = metaq::proto::filter::TagFilter::Hashes { 0: a0 }; }
fn _2304(v: metaq::proto::filter::TagFilter) { use metaq::proto::filter::TagFilter as E; match v { E::All { .. } | E::Hashes { .. } => () } }
fn _2305(a0: &str) { let _: std::result::Result<metaq::proto::filter::TagFilter, metaq::proto::filter::TagExpressionError> = <metaq::proto::filter::TagFilter>::parse(a0); }
fn _2306<'a>(a0: impl std::iter::IntoIterator<Item = &'a str>) { let _: metaq::proto::filter::TagFilter = <metaq::proto::filter::TagFilter>::of_tags(a0); }
fn _2307(a0: &metaq::proto::filter::TagFilter, a1: i64) { let _: bool = <metaq::proto::filter::TagFilter>::matches(a0, a1); }
fn _2308() where metaq::proto::filter::TagFilter: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2309(a0: &[u8]) { let _: () = metaq::proto::filter::fuzzing::sql(a0); }
fn _2310(a0: &str) { let _: std::result::Result<std::collections::BTreeSet<String>, metaq::proto::filter::TagExpressionError> = metaq::proto::filter::parse_tags(a0); }
fn _2311() { let _: usize = metaq::proto::filter::sql::DEPTH_MAX; }
fn _2312() { let _: usize = metaq::proto::filter::sql::EXPRESSION_BYTES_MAX; }
fn _2313() { let _: usize = metaq::proto::filter::sql::PROPERTIES_MAX; }
fn _2314(a0: String, a1: String, a2: Option<String>) { let _: metaq::proto::grpc::AckMessageEntry = metaq::proto::grpc::AckMessageEntry { message_id: a0, receipt_handle: a1, lite_topic: a2 }; }
fn _2315(a0: &metaq::proto::grpc::AckMessageEntry) { let _: &str = <metaq::proto::grpc::AckMessageEntry>::lite_topic(a0); }
fn _2316() where metaq::proto::grpc::AckMessageEntry: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2317(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::Resource>, a2: Vec<metaq::proto::grpc::AckMessageEntry>) { let _: metaq::proto::grpc::AckMessageRequest = metaq::proto::grpc::AckMessageRequest { group: a0, topic: a1, entries: a2 }; }
fn _2318() where metaq::proto::grpc::AckMessageRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2319(a0: Option<metaq::proto::grpc::Status>, a1: Vec<metaq::proto::grpc::AckMessageResultEntry>) { let _: metaq::proto::grpc::AckMessageResponse = metaq::proto::grpc::AckMessageResponse { status: a0, entries: a1 }; }
fn _2320() where metaq::proto::grpc::AckMessageResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2321(a0: String, a1: String, a2: Option<metaq::proto::grpc::Status>) { let _: metaq::proto::grpc::AckMessageResultEntry = metaq::proto::grpc::AckMessageResultEntry { message_id: a0, receipt_handle: a1, status: a2 }; }
fn _2322() where metaq::proto::grpc::AckMessageResultEntry: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2323(a0: String, a1: i32) { let _: metaq::proto::grpc::Address = metaq::proto::grpc::Address { host: a0, port: a1 }; }
fn _2324() where metaq::proto::grpc::Address: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2325(a0: Option<metaq::proto::grpc::MessageQueue>) { let _: metaq::proto::grpc::Assignment = metaq::proto::grpc::Assignment { message_queue: a0 }; }
fn _2326() where metaq::proto::grpc::Assignment: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2327(a0: String, a1: i32, a2: Option<metaq::proto::grpc::Endpoints>) { let _: metaq::proto::grpc::Broker = metaq::proto::grpc::Broker { name: a0, id: a1, endpoints: a2 }; }
fn _2328() where metaq::proto::grpc::Broker: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2329(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::Resource>, a2: String, a3: Option<metaq::proto::grpc::Time>, a4: String, a5: Option<String>, a6: Option<bool>) { let _: metaq::proto::grpc::ChangeInvisibleDurationRequest = metaq::proto::grpc::ChangeInvisibleDurationRequest { group: a0, topic: a1, receipt_handle: a2, invisible_duration: a3, message_id: a4, lite_topic: a5, suspend: a6 }; }
fn _2330(a0: &metaq::proto::grpc::ChangeInvisibleDurationRequest) { let _: &str = <metaq::proto::grpc::ChangeInvisibleDurationRequest>::lite_topic(a0); }
fn _2331(a0: &metaq::proto::grpc::ChangeInvisibleDurationRequest) { let _: bool = <metaq::proto::grpc::ChangeInvisibleDurationRequest>::suspend(a0); }
fn _2332() where metaq::proto::grpc::ChangeInvisibleDurationRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2333(a0: Option<metaq::proto::grpc::Status>, a1: String) { let _: metaq::proto::grpc::ChangeInvisibleDurationResponse = metaq::proto::grpc::ChangeInvisibleDurationResponse { status: a0, receipt_handle: a1 }; }
fn _2334() where metaq::proto::grpc::ChangeInvisibleDurationResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2335(a0: Vec<metaq::proto::grpc::Time>) { let _: metaq::proto::grpc::CustomizedBackoff = metaq::proto::grpc::CustomizedBackoff { next: a0 }; }
fn _2336() where metaq::proto::grpc::CustomizedBackoff: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2337(a0: String, a1: String) { let _: metaq::proto::grpc::DeadLetterQueue = metaq::proto::grpc::DeadLetterQueue { topic: a0, message_id: a1 }; }
fn _2338() where metaq::proto::grpc::DeadLetterQueue: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2339(a0: i32, a1: String) { let _: metaq::proto::grpc::Digest = metaq::proto::grpc::Digest { kind: a0, checksum: a1 }; }
fn _2340() where metaq::proto::grpc::Digest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2341(a0: Option<metaq::proto::grpc::Resource>, a1: String, a2: String, a3: i32, a4: i32, a5: String) { let _: metaq::proto::grpc::EndTransactionRequest = metaq::proto::grpc::EndTransactionRequest { topic: a0, message_id: a1, transaction_id: a2, resolution: a3, source: a4, trace_context: a5 }; }
fn _2342() where metaq::proto::grpc::EndTransactionRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2343(a0: i32, a1: Vec<metaq::proto::grpc::Address>) { let _: metaq::proto::grpc::Endpoints = metaq::proto::grpc::Endpoints { scheme: a0, addresses: a1 }; }
fn _2344() where metaq::proto::grpc::Endpoints: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2345(a0: Option<metaq::proto::grpc::Time>, a1: Option<metaq::proto::grpc::Time>, a2: f32) { let _: metaq::proto::grpc::ExponentialBackoff = metaq::proto::grpc::ExponentialBackoff { initial: a0, max: a1, multiplier: a2 }; }
fn _2346() where metaq::proto::grpc::ExponentialBackoff: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2347(a0: i32, a1: String) { let _: metaq::proto::grpc::FilterExpression = metaq::proto::grpc::FilterExpression { kind: a0, expression: a1 }; }
fn _2348() where metaq::proto::grpc::FilterExpression: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2349(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::Resource>, a2: String, a3: String, a4: i32, a5: i32, a6: Option<String>) { let _: metaq::proto::grpc::ForwardToDeadLetterQueueRequest = metaq::proto::grpc::ForwardToDeadLetterQueueRequest { group: a0, topic: a1, receipt_handle: a2, message_id: a3, delivery_attempt: a4, max_delivery_attempts: a5, lite_topic: a6 }; }
fn _2350(a0: &metaq::proto::grpc::ForwardToDeadLetterQueueRequest) { let _: &str = <metaq::proto::grpc::ForwardToDeadLetterQueueRequest>::lite_topic(a0); }
fn _2351() where metaq::proto::grpc::ForwardToDeadLetterQueueRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2352(a0: Option<metaq::proto::grpc::Resource>, a1: i32) { let _: metaq::proto::grpc::HeartbeatRequest = metaq::proto::grpc::HeartbeatRequest { group: a0, client_type: a1 }; }
fn _2353() where metaq::proto::grpc::HeartbeatRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2354(a0: Option<metaq::proto::grpc::Resource>, a1: std::collections::BTreeMap<String, String>, a2: Option<metaq::proto::grpc::SystemProperties>, a3: bytes::Bytes) { let _: metaq::proto::grpc::Message = metaq::proto::grpc::Message { topic: a0, user_properties: a1, system_properties: a2, body: a3 }; }
fn _2355() where metaq::proto::grpc::Message: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2356(a0: Option<metaq::proto::grpc::Resource>, a1: i32, a2: i32, a3: Option<metaq::proto::grpc::Broker>, a4: Vec<i32>) { let _: metaq::proto::grpc::MessageQueue = metaq::proto::grpc::MessageQueue { topic: a0, id: a1, permission: a2, broker: a3, accept_message_types: a4 }; }
fn _2357() where metaq::proto::grpc::MessageQueue: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2358(v: metaq::proto::grpc::Method) { use metaq::proto::grpc::Method as E; match v { E::QueryRoute { .. } | E::Heartbeat { .. } | E::SendMessage { .. } | E::QueryAssignment { .. } | E::ReceiveMessage { .. } | E::AckMessage { .. } | E::ChangeInvisibleDuration { .. } | E::ForwardMessageToDeadLetterQueue { .. } | E::EndTransaction { .. } | E::RecallMessage { .. } | E::NotifyClientTermination { .. } | E::Telemetry { .. } | E::SyncLiteSubscription { .. } | E::PullMessage { .. } | E::UpdateOffset { .. } | E::GetOffset { .. } | E::QueryOffset { .. } | _ => () } }
fn _2359(a0: metaq::proto::grpc::Method) { let _: &'static str = <metaq::proto::grpc::Method>::name(a0); }
fn _2360(a0: &str) { let _: Option<metaq::proto::grpc::Method> = <metaq::proto::grpc::Method>::of_path(a0); }
fn _2361() where metaq::proto::grpc::Method: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2362(a0: bool, a1: Option<metaq::proto::grpc::Endpoints>) { let _: metaq::proto::grpc::Metric = metaq::proto::grpc::Metric { on: a0, endpoints: a1 }; }
fn _2363() where metaq::proto::grpc::Metric: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2364(a0: String) { let _: metaq::proto::grpc::Nonce = metaq::proto::grpc::Nonce { nonce: a0 }; }
fn _2365() where metaq::proto::grpc::Nonce: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2366(a0: Option<metaq::proto::grpc::Resource>) { let _: metaq::proto::grpc::NotifyClientTerminationRequest = metaq::proto::grpc::NotifyClientTerminationRequest { group: a0 }; }
fn _2367() where metaq::proto::grpc::NotifyClientTerminationRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2368(a0: Option<i32>, a1: Option<i64>, a2: Option<i64>, a3: Option<i64>) { let _: metaq::proto::grpc::OffsetOption = metaq::proto::grpc::OffsetOption { policy: a0, offset: a1, tail_n: a2, timestamp: a3 }; }
fn _2369(a0: &metaq::proto::grpc::OffsetOption) { let _: i32 = <metaq::proto::grpc::OffsetOption>::policy(a0); }
fn _2370(a0: &metaq::proto::grpc::OffsetOption) { let _: i64 = <metaq::proto::grpc::OffsetOption>::offset(a0); }
fn _2371(a0: &metaq::proto::grpc::OffsetOption) { let _: i64 = <metaq::proto::grpc::OffsetOption>::tail_n(a0); }
fn _2372(a0: &metaq::proto::grpc::OffsetOption) { let _: i64 = <metaq::proto::grpc::OffsetOption>::timestamp(a0); }
fn _2373() where metaq::proto::grpc::OffsetOption: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2374() { let _: &str = metaq::proto::grpc::PATH_PREFIX; }
fn _2375(a0: Vec<metaq::proto::grpc::Resource>, a1: i32, a2: bool) { let _: metaq::proto::grpc::Publishing = metaq::proto::grpc::Publishing { topics: a0, max_body_size: a1, validate_message_type: a2 }; }
fn _2376() where metaq::proto::grpc::Publishing: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2377(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::Resource>, a2: Option<metaq::proto::grpc::Endpoints>) { let _: metaq::proto::grpc::QueryAssignmentRequest = metaq::proto::grpc::QueryAssignmentRequest { topic: a0, group: a1, endpoints: a2 }; }
fn _2378() where metaq::proto::grpc::QueryAssignmentRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2379(a0: Option<metaq::proto::grpc::Status>, a1: Vec<metaq::proto::grpc::Assignment>) { let _: metaq::proto::grpc::QueryAssignmentResponse = metaq::proto::grpc::QueryAssignmentResponse { status: a0, assignments: a1 }; }
fn _2380() where metaq::proto::grpc::QueryAssignmentResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2381(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::Endpoints>) { let _: metaq::proto::grpc::QueryRouteRequest = metaq::proto::grpc::QueryRouteRequest { topic: a0, endpoints: a1 }; }
fn _2382() where metaq::proto::grpc::QueryRouteRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2383(a0: Option<metaq::proto::grpc::Status>, a1: Vec<metaq::proto::grpc::MessageQueue>) { let _: metaq::proto::grpc::QueryRouteResponse = metaq::proto::grpc::QueryRouteResponse { status: a0, message_queues: a1 }; }
fn _2384() where metaq::proto::grpc::QueryRouteResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2385(a0: Option<metaq::proto::grpc::Resource>, a1: String) { let _: metaq::proto::grpc::RecallMessageRequest = metaq::proto::grpc::RecallMessageRequest { topic: a0, recall_handle: a1 }; }
fn _2386() where metaq::proto::grpc::RecallMessageRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2387(a0: Option<metaq::proto::grpc::Status>, a1: String) { let _: metaq::proto::grpc::RecallMessageResponse = metaq::proto::grpc::RecallMessageResponse { status: a0, message_id: a1 }; }
fn _2388() where metaq::proto::grpc::RecallMessageResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2389(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::MessageQueue>, a2: Option<metaq::proto::grpc::FilterExpression>, a3: i32, a4: Option<metaq::proto::grpc::Time>, a5: bool, a6: Option<metaq::proto::grpc::Time>, a7: Option<String>) { let _: metaq::proto::grpc::ReceiveMessageRequest = metaq::proto::grpc::ReceiveMessageRequest { group: a0, message_queue: a1, filter_expression: a2, batch_size: a3, invisible_duration: a4, auto_renew: a5, long_polling_timeout: a6, attempt_id: a7 }; }
fn _2390(a0: &metaq::proto::grpc::ReceiveMessageRequest) { let _: &str = <metaq::proto::grpc::ReceiveMessageRequest>::attempt_id(a0); }
fn _2391() where metaq::proto::grpc::ReceiveMessageRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2392(a0: Option<metaq::proto::grpc::Status>, a1: Option<metaq::proto::grpc::Message>, a2: Option<metaq::proto::grpc::Time>) { let _: metaq::proto::grpc::ReceiveMessageResponse = metaq::proto::grpc::ReceiveMessageResponse { status: a0, message: a1, delivery_timestamp: a2 }; }
fn _2393() where metaq::proto::grpc::ReceiveMessageResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2394(a0: Option<metaq::proto::grpc::Message>, a1: String) { let _: metaq::proto::grpc::RecoverOrphanedTransaction = metaq::proto::grpc::RecoverOrphanedTransaction { message: a0, transaction_id: a1 }; }
fn _2395() where metaq::proto::grpc::RecoverOrphanedTransaction: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2396(a0: String, a1: String) { let _: metaq::proto::grpc::Resource = metaq::proto::grpc::Resource { resource_namespace: a0, name: a1 }; }
fn _2397(a0: impl Into<String>) { let _: Option<metaq::proto::grpc::Resource> = <metaq::proto::grpc::Resource>::named(a0); }
fn _2398(a0: &Option<metaq::proto::grpc::Resource>) { let _: &str = <metaq::proto::grpc::Resource>::name_of(a0); }
fn _2399() where metaq::proto::grpc::Resource: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2400(a0: i32, a1: Option<metaq::proto::grpc::ExponentialBackoff>, a2: Option<metaq::proto::grpc::CustomizedBackoff>) { let _: metaq::proto::grpc::RetryPolicy = metaq::proto::grpc::RetryPolicy { max_attempts: a0, exponential_backoff: a1, customized_backoff: a2 }; }
fn _2401() where metaq::proto::grpc::RetryPolicy: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2402<T: metaq::proto::grpc::Rpc>() {}
fn _2403(a0: Vec<metaq::proto::grpc::Message>) { let _: metaq::proto::grpc::SendMessageRequest = metaq::proto::grpc::SendMessageRequest { messages: a0 }; }
fn _2404() where metaq::proto::grpc::SendMessageRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2405(a0: Option<metaq::proto::grpc::Status>, a1: Vec<metaq::proto::grpc::SendResultEntry>) { let _: metaq::proto::grpc::SendMessageResponse = metaq::proto::grpc::SendMessageResponse { status: a0, entries: a1 }; }
fn _2406() where metaq::proto::grpc::SendMessageResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2407(a0: Option<metaq::proto::grpc::Status>, a1: String, a2: String, a3: i64, a4: String) { let _: metaq::proto::grpc::SendResultEntry = metaq::proto::grpc::SendResultEntry { status: a0, message_id: a1, transaction_id: a2, offset: a3, recall_handle: a4 }; }
fn _2408() where metaq::proto::grpc::SendResultEntry: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2409(a0: Option<i32>, a1: Option<metaq::proto::grpc::Endpoints>, a2: Option<metaq::proto::grpc::RetryPolicy>, a3: Option<metaq::proto::grpc::Time>, a4: Option<metaq::proto::grpc::Publishing>, a5: Option<metaq::proto::grpc::Subscription>, a6: Option<metaq::proto::grpc::UserAgent>, a7: Option<metaq::proto::grpc::Metric>, a8: std::collections::BTreeMap<String, String>) { let _: metaq::proto::grpc::Settings = metaq::proto::grpc::Settings { client_type: a0, access_point: a1, backoff_policy: a2, request_timeout: a3, publishing: a4, subscription: a5, user_agent: a6, metric: a7, client_properties: a8 }; }
fn _2410(a0: &metaq::proto::grpc::Settings) { let _: i32 = <metaq::proto::grpc::Settings>::client_type(a0); }
fn _2411() where metaq::proto::grpc::Settings: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2412(a0: i32, a1: String) { let _: metaq::proto::grpc::Status = metaq::proto::grpc::Status { code: a0, message: a1 }; }
fn _2413(a0: i32, a1: impl Into<String>) { let _: metaq::proto::grpc::Status = <metaq::proto::grpc::Status>::new(a0, a1); }
fn _2414() { let _: metaq::proto::grpc::Status = <metaq::proto::grpc::Status>::ok(); }
fn _2415() where metaq::proto::grpc::Status: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2416(a0: Option<metaq::proto::grpc::Status>) { let _: metaq::proto::grpc::StatusResponse = metaq::proto::grpc::StatusResponse { status: a0 }; }
fn _2417() where metaq::proto::grpc::StatusResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2418(a0: Option<metaq::proto::grpc::Resource>, a1: Vec<metaq::proto::grpc::SubscriptionEntry>, a2: Option<bool>, a3: Option<i32>, a4: Option<metaq::proto::grpc::Time>) { let _: metaq::proto::grpc::Subscription = metaq::proto::grpc::Subscription { group: a0, subscriptions: a1, fifo: a2, receive_batch_size: a3, long_polling_timeout: a4 }; }
fn _2419(a0: &metaq::proto::grpc::Subscription) { let _: bool = <metaq::proto::grpc::Subscription>::fifo(a0); }
fn _2420(a0: &metaq::proto::grpc::Subscription) { let _: i32 = <metaq::proto::grpc::Subscription>::receive_batch_size(a0); }
fn _2421() where metaq::proto::grpc::Subscription: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2422(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::FilterExpression>) { let _: metaq::proto::grpc::SubscriptionEntry = metaq::proto::grpc::SubscriptionEntry { topic: a0, expression: a1 }; }
fn _2423() where metaq::proto::grpc::SubscriptionEntry: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2424(a0: i32, a1: Option<metaq::proto::grpc::Resource>, a2: Option<metaq::proto::grpc::Resource>, a3: Vec<String>, a4: Option<metaq::proto::grpc::OffsetOption>) { let _: metaq::proto::grpc::SyncLiteSubscriptionRequest = metaq::proto::grpc::SyncLiteSubscriptionRequest { action: a0, topic: a1, group: a2, lite_topic_set: a3, offset_option: a4 }; }
fn _2425() where metaq::proto::grpc::SyncLiteSubscriptionRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2426(a0: Option<String>, a1: Vec<String>, a2: String, a3: Option<metaq::proto::grpc::Digest>, a4: i32, a5: i32, a6: Option<metaq::proto::grpc::Time>, a7: String, a8: Option<metaq::proto::grpc::Time>, a9: String, a10: Option<metaq::proto::grpc::Time>, a11: Option<String>, a12: i32, a13: Option<i64>, a14: Option<metaq::proto::grpc::Time>, a15: Option<i32>, a16: Option<String>, a17: Option<String>, a18: Option<metaq::proto::grpc::Time>, a19: Option<metaq::proto::grpc::DeadLetterQueue>, a20: Option<String>, a21: Option<i32>) { let _: metaq::proto::grpc::SystemProperties = metaq::proto::grpc::SystemProperties { tag: a0, keys: a1, message_id: a2, body_digest: a3, body_encoding: a4, message_type: a5, born_timestamp: a6, born_host: a7, store_timestamp: a8, store_host: a9, delivery_timestamp: a10, receipt_handle: a11, queue_id: a12, queue_offset: a13, invisible_duration: a14, delivery_attempt: a15, message_group: a16, trace_context: a17, orphaned_transaction_recovery_duration: a18, dead_letter_queue: a19, lite_topic: a20, priority: a21 }; }
fn _2427(a0: &metaq::proto::grpc::SystemProperties) { let _: &str = <metaq::proto::grpc::SystemProperties>::tag(a0); }
fn _2428(a0: &metaq::proto::grpc::SystemProperties) { let _: &str = <metaq::proto::grpc::SystemProperties>::receipt_handle(a0); }
fn _2429(a0: &metaq::proto::grpc::SystemProperties) { let _: i64 = <metaq::proto::grpc::SystemProperties>::queue_offset(a0); }
fn _2430(a0: &metaq::proto::grpc::SystemProperties) { let _: i32 = <metaq::proto::grpc::SystemProperties>::delivery_attempt(a0); }
fn _2431(a0: &metaq::proto::grpc::SystemProperties) { let _: &str = <metaq::proto::grpc::SystemProperties>::message_group(a0); }
fn _2432(a0: &metaq::proto::grpc::SystemProperties) { let _: &str = <metaq::proto::grpc::SystemProperties>::trace_context(a0); }
fn _2433(a0: &metaq::proto::grpc::SystemProperties) { let _: &str = <metaq::proto::grpc::SystemProperties>::lite_topic(a0); }
fn _2434(a0: &metaq::proto::grpc::SystemProperties) { let _: i32 = <metaq::proto::grpc::SystemProperties>::priority(a0); }
fn _2435() where metaq::proto::grpc::SystemProperties: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2436(a0: Option<metaq::proto::grpc::Status>, a1: Option<metaq::proto::grpc::Settings>, a2: Option<metaq::proto::grpc::ThreadStackTrace>, a3: Option<metaq::proto::grpc::Nonce>, a4: Option<metaq::proto::grpc::RecoverOrphanedTransaction>, a5: Option<metaq::proto::grpc::Nonce>, a6: Option<metaq::proto::grpc::VerifyMessage>) { let _: metaq::proto::grpc::TelemetryCommand = metaq::proto::grpc::TelemetryCommand { status: a0, settings: a1, thread_stack_trace: a2, verify_message_result: a3, recover_orphaned_transaction: a4, print_thread_stack_trace: a5, verify_message: a6 }; }
fn _2437() where metaq::proto::grpc::TelemetryCommand: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2438(a0: String, a1: Option<String>) { let _: metaq::proto::grpc::ThreadStackTrace = metaq::proto::grpc::ThreadStackTrace { nonce: a0, thread_stack_trace: a1 }; }
fn _2439(a0: &metaq::proto::grpc::ThreadStackTrace) { let _: &str = <metaq::proto::grpc::ThreadStackTrace>::thread_stack_trace(a0); }
fn _2440() where metaq::proto::grpc::ThreadStackTrace: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2441(a0: i64, a1: i32) { let _: metaq::proto::grpc::Time = metaq::proto::grpc::Time { seconds: a0, nanos: a1 }; }
fn _2442(a0: i64) { let _: metaq::proto::grpc::Time = <metaq::proto::grpc::Time>::of_ms(a0); }
fn _2443(a0: &metaq::proto::grpc::Time) { let _: i64 = <metaq::proto::grpc::Time>::ms(a0); }
fn _2444() where metaq::proto::grpc::Time: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2445(a0: i32, a1: String, a2: String, a3: String) { let _: metaq::proto::grpc::UserAgent = metaq::proto::grpc::UserAgent { language: a0, version: a1, platform: a2, hostname: a3 }; }
fn _2446() where metaq::proto::grpc::UserAgent: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2447(a0: String, a1: Option<metaq::proto::grpc::Message>) { let _: metaq::proto::grpc::VerifyMessage = metaq::proto::grpc::VerifyMessage { nonce: a0, message: a1 }; }
fn _2448() where metaq::proto::grpc::VerifyMessage: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
impl metaq::proto::grpc::Weigh for Theirs { fn weigh(_: &[u8]) -> Option<usize> { loop {} } }
fn _2450() { let _: i32 = metaq::proto::grpc::code::BAD_REQUEST; }
fn _2451() { let _: i32 = metaq::proto::grpc::code::CLIENT_ID_REQUIRED; }
fn _2452() { let _: i32 = metaq::proto::grpc::code::CONSUMER_GROUP_NOT_FOUND; }
fn _2453() { let _: i32 = metaq::proto::grpc::code::FORBIDDEN; }
fn _2454() { let _: i32 = metaq::proto::grpc::code::HA_NOT_AVAILABLE; }
fn _2455() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_ACCESS_POINT; }
fn _2456() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_CONSUMER_GROUP; }
fn _2457() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_DELIVERY_TIME; }
fn _2458() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_FILTER_EXPRESSION; }
fn _2459() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_INVISIBLE_TIME; }
fn _2460() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_LITE_TOPIC; }
fn _2461() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_MESSAGE_GROUP; }
fn _2462() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_MESSAGE_ID; }
fn _2463() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_MESSAGE_KEY; }
fn _2464() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_MESSAGE_PROPERTY_KEY; }
fn _2465() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_MESSAGE_TAG; }
fn _2466() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_TOPIC; }
fn _2467() { let _: i32 = metaq::proto::grpc::code::INTERNAL_SERVER_ERROR; }
fn _2468() { let _: i32 = metaq::proto::grpc::code::INVALID_CLIENT_PROPERTIES; }
fn _2469() { let _: i32 = metaq::proto::grpc::code::INVALID_RECEIPT_HANDLE; }
fn _2470() { let _: i32 = metaq::proto::grpc::code::INVALID_TRANSACTION_ID; }
fn _2471() { let _: i32 = metaq::proto::grpc::code::LITE_SUBSCRIPTION_QUOTA_EXCEEDED; }
fn _2472() { let _: i32 = metaq::proto::grpc::code::LITE_TOPIC_QUOTA_EXCEEDED; }
fn _2473() { let _: i32 = metaq::proto::grpc::code::MASTER_PERSISTENCE_TIMEOUT; }
fn _2474() { let _: i32 = metaq::proto::grpc::code::MESSAGE_BODY_EMPTY; }
fn _2475() { let _: i32 = metaq::proto::grpc::code::MESSAGE_BODY_TOO_LARGE; }
fn _2476() { let _: i32 = metaq::proto::grpc::code::MESSAGE_CORRUPTED; }
fn _2477() { let _: i32 = metaq::proto::grpc::code::MESSAGE_NOT_FOUND; }
fn _2478() { let _: i32 = metaq::proto::grpc::code::MESSAGE_PROPERTIES_TOO_LARGE; }
fn _2479() { let _: i32 = metaq::proto::grpc::code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE; }
fn _2480() { let _: i32 = metaq::proto::grpc::code::MULTIPLE_RESULTS; }
fn _2481() { let _: i32 = metaq::proto::grpc::code::NOT_IMPLEMENTED; }
fn _2482() { let _: i32 = metaq::proto::grpc::code::OK; }
fn _2483() { let _: i32 = metaq::proto::grpc::code::PAYLOAD_TOO_LARGE; }
fn _2484() { let _: i32 = metaq::proto::grpc::code::PRECONDITION_FAILED; }
fn _2485() { let _: i32 = metaq::proto::grpc::code::PROXY_TIMEOUT; }
fn _2486() { let _: i32 = metaq::proto::grpc::code::REQUEST_TIMEOUT; }
fn _2487() { let _: i32 = metaq::proto::grpc::code::SLAVE_PERSISTENCE_TIMEOUT; }
fn _2488() { let _: i32 = metaq::proto::grpc::code::TOO_MANY_REQUESTS; }
fn _2489() { let _: i32 = metaq::proto::grpc::code::TOPIC_NOT_FOUND; }
fn _2490() { let _: i32 = metaq::proto::grpc::code::UNAUTHORIZED; }
fn _2491() { let _: i32 = metaq::proto::grpc::code::UNRECOGNIZED_CLIENT_TYPE; }
fn _2492() { let _: u16 = metaq::proto::grpc::code::transport::INVALID_ARGUMENT; }
fn _2493() { let _: u16 = metaq::proto::grpc::code::transport::OK; }
fn _2494() { let _: u16 = metaq::proto::grpc::code::transport::RESOURCE_EXHAUSTED; }
fn _2495() { let _: u16 = metaq::proto::grpc::code::transport::UNAUTHENTICATED; }
fn _2496() { let _: u16 = metaq::proto::grpc::code::transport::UNAVAILABLE; }
fn _2497() { let _: u16 = metaq::proto::grpc::code::transport::UNIMPLEMENTED; }
fn _2498(a0: usize, a1: usize) { let _: metaq::proto::grpc::frame::FrameError = metaq::proto::grpc::frame::FrameError::TooLong { len: a0, max: a1 }; }
fn _2499(a0: String) { let _: metaq::proto::grpc::frame::FrameError = metaq::proto::grpc::frame::FrameError::Malformed { 0: a0 }; }
fn _2500(v: metaq::proto::grpc::frame::FrameError) { use metaq::proto::grpc::frame::FrameError as E; match v { E::Compressed { .. } | E::TooLong { .. } | E::TooHeavy { .. } | E::Malformed { .. } | _ => () } }
fn _2501() where metaq::proto::grpc::frame::FrameError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2502(a0: usize) { let _: metaq::proto::grpc::frame::Frames = <metaq::proto::grpc::frame::Frames>::new(a0); }
fn _2503(a0: &mut metaq::proto::grpc::frame::Frames, a1: &[u8]) { let _: () = <metaq::proto::grpc::frame::Frames>::push(a0, a1); }
fn _2504(a0: &metaq::proto::grpc::frame::Frames) { let _: usize = <metaq::proto::grpc::frame::Frames>::buffered(a0); }
fn _2505(a0: &mut metaq::proto::grpc::frame::Frames) { let _: std::result::Result<Option<bytes::Bytes>, metaq::proto::grpc::frame::FrameError> = <metaq::proto::grpc::frame::Frames>::take(a0); }
fn _2506() where metaq::proto::grpc::frame::Frames: Send + Sync + std::fmt::Debug {}
fn _2507() { let _: usize = metaq::proto::grpc::frame::MESSAGE_BYTES_MAX; }
fn _2508() { let _: usize = metaq::proto::grpc::frame::WEIGHT_MAX; }
fn _2509(a0: &mut Vec<u8>, a1: &impl prost::Message) { let _: () = metaq::proto::grpc::frame::append(a0, a1); }
fn _2510<T: prost::Message + Default>(a0: bytes::Bytes) { let _: std::result::Result<T, metaq::proto::grpc::frame::FrameError> = metaq::proto::grpc::frame::decode::<T>(a0); }
fn _2511(a0: &impl prost::Message) { let _: Vec<u8> = metaq::proto::grpc::frame::encode(a0); }
fn _2512<T: metaq::proto::grpc::Weigh>(a0: &[u8]) { let _: std::result::Result<usize, metaq::proto::grpc::frame::FrameError> = metaq::proto::grpc::frame::weigh::<T>(a0); }
fn _2513(a0: &[u8]) { let _: () = metaq::proto::grpc::fuzzing::all(a0); }
fn _2514(a0: &[u8]) { let _: () = metaq::proto::grpc::fuzzing::requests(a0); }
fn _2515(a0: &metaq::proto::grpc::Message) { let _: Option<metaq::proto::grpc::Message> = metaq::proto::grpc::fuzzing::stored(a0); }
fn _2516(a0: &[u8]) { let _: () = metaq::proto::grpc::fuzzing::streams(a0); }
fn _2517(a0: &str) { let _: () = metaq::proto::grpc::fuzzing::texts(a0); }
fn _2518() { let _: i32 = metaq::proto::grpc::kinds::address_scheme::DOMAIN_NAME; }
fn _2519() { let _: i32 = metaq::proto::grpc::kinds::address_scheme::IPV4; }
fn _2520() { let _: i32 = metaq::proto::grpc::kinds::address_scheme::IPV6; }
fn _2521() { let _: i32 = metaq::proto::grpc::kinds::client_type::LITE_PUSH_CONSUMER; }
fn _2522() { let _: i32 = metaq::proto::grpc::kinds::client_type::LITE_SIMPLE_CONSUMER; }
fn _2523() { let _: i32 = metaq::proto::grpc::kinds::client_type::PRODUCER; }
fn _2524() { let _: i32 = metaq::proto::grpc::kinds::client_type::PULL_CONSUMER; }
fn _2525() { let _: i32 = metaq::proto::grpc::kinds::client_type::PUSH_CONSUMER; }
fn _2526() { let _: i32 = metaq::proto::grpc::kinds::client_type::SIMPLE_CONSUMER; }
fn _2527() { let _: i32 = metaq::proto::grpc::kinds::digest_type::CRC32; }
fn _2528() { let _: i32 = metaq::proto::grpc::kinds::digest_type::MD5; }
fn _2529() { let _: i32 = metaq::proto::grpc::kinds::encoding::GZIP; }
fn _2530() { let _: i32 = metaq::proto::grpc::kinds::encoding::IDENTITY; }
fn _2531() { let _: i32 = metaq::proto::grpc::kinds::filter_type::SQL; }
fn _2532() { let _: i32 = metaq::proto::grpc::kinds::filter_type::TAG; }
fn _2533() { let _: i32 = metaq::proto::grpc::kinds::message_type::DELAY; }
fn _2534() { let _: i32 = metaq::proto::grpc::kinds::message_type::FIFO; }
fn _2535() { let _: i32 = metaq::proto::grpc::kinds::message_type::LITE; }
fn _2536() { let _: i32 = metaq::proto::grpc::kinds::message_type::NORMAL; }
fn _2537() { let _: i32 = metaq::proto::grpc::kinds::message_type::PRIORITY; }
fn _2538() { let _: i32 = metaq::proto::grpc::kinds::message_type::TRANSACTION; }
fn _2539() { let _: i32 = metaq::proto::grpc::kinds::permission::NONE; }
fn _2540() { let _: i32 = metaq::proto::grpc::kinds::permission::READ; }
fn _2541() { let _: i32 = metaq::proto::grpc::kinds::permission::READ_WRITE; }
fn _2542() { let _: i32 = metaq::proto::grpc::kinds::permission::WRITE; }
fn _2543() { let _: i32 = metaq::proto::grpc::kinds::resolution::COMMIT; }
fn _2544() { let _: i32 = metaq::proto::grpc::kinds::resolution::ROLLBACK; }
fn _2545() { let _: i32 = metaq::proto::grpc::kinds::transaction_source::CLIENT; }
fn _2546() { let _: i32 = metaq::proto::grpc::kinds::transaction_source::SERVER_CHECK; }
fn _2547<T>(a0: T, a1: usize) { let _: metaq::proto::ha::Decoded<T> = metaq::proto::ha::Decoded::Frame { 0: a0, 1: a1 }; }
fn _2548<T>(v: metaq::proto::ha::Decoded<T>) { use metaq::proto::ha::Decoded as E; match v { E::Frame { .. } | E::Incomplete { .. } => () } }
fn _2549(a0: i32, a1: i32) { let _: metaq::proto::ha::FrameError = metaq::proto::ha::FrameError::State { found: a0, expected: a1 }; }
fn _2550(a0: &'static str, a1: i64) { let _: metaq::proto::ha::FrameError = metaq::proto::ha::FrameError::Field { field: a0, found: a1 }; }
fn _2551(v: metaq::proto::ha::FrameError) { use metaq::proto::ha::FrameError as E; match v { E::State { .. } | E::Field { .. } | _ => () } }
fn _2552() where metaq::proto::ha::FrameError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2553() { let _: usize = metaq::proto::ha::plain::DATA_HEADER_SIZE; }
fn _2554(a0: metaq::proto::PhysicalOffset, a1: u32) { let _: metaq::proto::ha::plain::DataHeader = metaq::proto::ha::plain::DataHeader { at: a0, size: a1 }; }
fn _2555(a0: &metaq::proto::ha::plain::DataHeader) { let _: [u8; 12] = <metaq::proto::ha::plain::DataHeader>::encode(a0); }
fn _2556(a0: &[u8]) { let _: std::result::Result<metaq::proto::ha::Decoded<metaq::proto::ha::plain::DataHeader>, metaq::proto::ha::FrameError> = <metaq::proto::ha::plain::DataHeader>::decode(a0); }
fn _2557() where metaq::proto::ha::plain::DataHeader: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2558() { let _: usize = metaq::proto::ha::plain::REPORT_SIZE; }
fn _2559(a0: &[u8]) { let _: std::result::Result<metaq::proto::ha::Decoded<metaq::proto::PhysicalOffset>, metaq::proto::ha::FrameError> = metaq::proto::ha::plain::decode_report(a0); }
fn _2560(a0: metaq::proto::PhysicalOffset) { let _: [u8; 8] = metaq::proto::ha::plain::report(a0); }
fn _2561() { let _: usize = metaq::proto::ha::switch::DATA_HEADER_SIZE; }
fn _2562(a0: u32, a1: metaq::proto::PhysicalOffset, a2: metaq::proto::ha::switch::Epoch, a3: metaq::proto::PhysicalOffset) { let _: metaq::proto::ha::switch::DataHeader = metaq::proto::ha::switch::DataHeader { size: a0, at: a1, epoch: a2, confirmed: a3 }; }
fn _2563(a0: &metaq::proto::ha::switch::DataHeader) { let _: [u8; 36] = <metaq::proto::ha::switch::DataHeader>::encode(a0); }
fn _2564(a0: &[u8]) { let _: std::result::Result<metaq::proto::ha::Decoded<metaq::proto::ha::switch::DataHeader>, metaq::proto::ha::FrameError> = <metaq::proto::ha::switch::DataHeader>::decode(a0); }
fn _2565() where metaq::proto::ha::switch::DataHeader: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2566() { let _: usize = metaq::proto::ha::switch::EPOCHS_MAX; }
fn _2567(a0: i32, a1: metaq::proto::PhysicalOffset) { let _: metaq::proto::ha::switch::Epoch = metaq::proto::ha::switch::Epoch { number: a0, start: a1 }; }
fn _2568() where metaq::proto::ha::switch::Epoch: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2569() { let _: i32 = metaq::proto::ha::switch::HANDSHAKE; }
fn _2570() { let _: usize = metaq::proto::ha::switch::MASTER_HANDSHAKE_SIZE; }
fn _2571(a0: metaq::proto::PhysicalOffset, a1: Vec<metaq::proto::ha::switch::Epoch>) { let _: metaq::proto::ha::switch::MasterHandshake = metaq::proto::ha::switch::MasterHandshake { end: a0, epochs: a1 }; }
fn _2572(a0: &metaq::proto::ha::switch::MasterHandshake) { let _: Vec<u8> = <metaq::proto::ha::switch::MasterHandshake>::encode(a0); }
fn _2573(a0: &[u8]) { let _: std::result::Result<metaq::proto::ha::Decoded<metaq::proto::ha::switch::MasterHandshake>, metaq::proto::ha::FrameError> = <metaq::proto::ha::switch::MasterHandshake>::decode(a0); }
fn _2574() where metaq::proto::ha::switch::MasterHandshake: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2575() { let _: usize = metaq::proto::ha::switch::REPORT_SIZE; }
fn _2576() { let _: usize = metaq::proto::ha::switch::SLAVE_HANDSHAKE_SIZE; }
fn _2577(a0: bool, a1: bool, a2: u64) { let _: metaq::proto::ha::switch::SlaveHandshake = metaq::proto::ha::switch::SlaveHandshake { sync_from_last_file: a0, async_learner: a1, broker_id: a2 }; }
fn _2578(a0: &metaq::proto::ha::switch::SlaveHandshake) { let _: [u8; 16] = <metaq::proto::ha::switch::SlaveHandshake>::encode(a0); }
fn _2579(a0: &[u8]) { let _: std::result::Result<metaq::proto::ha::Decoded<metaq::proto::ha::switch::SlaveHandshake>, metaq::proto::ha::FrameError> = <metaq::proto::ha::switch::SlaveHandshake>::decode(a0); }
fn _2580() where metaq::proto::ha::switch::SlaveHandshake: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2581() { let _: i32 = metaq::proto::ha::switch::TRANSFER; }
fn _2582(a0: &[u8]) { let _: std::result::Result<metaq::proto::ha::Decoded<metaq::proto::PhysicalOffset>, metaq::proto::ha::FrameError> = metaq::proto::ha::switch::decode_report(a0); }
fn _2583(a0: metaq::proto::PhysicalOffset) { let _: [u8; 12] = metaq::proto::ha::switch::report(a0); }
fn _2584(v: metaq::proto::marks::Edit) { use metaq::proto::marks::Edit as E; match v { E::Add { .. } | E::Update { .. } | E::Replace { .. } | E::Delete { .. } | E::DeleteSettings { .. } | _ => () } }
fn _2585() where metaq::proto::marks::Edit: Clone + Copy + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2586(v: &metaq::proto::marks::Mark) { if let metaq::proto::marks::Mark { row: a0, number: a1, holders: a2, deletion: a3, creates: a4, overwrites: a5, .. } = v { let _: &metaq::proto::marks::Row = a0; let _: &u64 = a1; let _: &std::collections::BTreeSet<String> = a2; let _: &Option<metaq::proto::marks::Edit> = a3; let _: &bool = a4; let _: &bool = a5; } }
fn _2587() where metaq::proto::marks::Mark: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2588(v: &metaq::proto::marks::MissedChange) { if let metaq::proto::marks::MissedChange { edits: a0, holders: a1, lacking: a2, .. } = v { let _: &Vec<(metaq::proto::marks::Row, metaq::proto::marks::Edit)> = a0; let _: &std::collections::BTreeSet<String> = a1; let _: &std::collections::BTreeSet<String> = a2; } }
fn _2589() where metaq::proto::marks::MissedChange: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2590(a0: String) { let _: metaq::proto::marks::Row = metaq::proto::marks::Row::Topic { 0: a0 }; }
fn _2591(a0: String) { let _: metaq::proto::marks::Row = metaq::proto::marks::Row::Group { 0: a0 }; }
fn _2592(a0: String) { let _: metaq::proto::marks::Row = metaq::proto::marks::Row::User { 0: a0 }; }
fn _2593(v: metaq::proto::marks::Row) { use metaq::proto::marks::Row as E; match v { E::Topic { .. } | E::Group { .. } | E::User { .. } | E::AllUsers { .. } | _ => () } }
fn _2594() where metaq::proto::marks::Row: Clone + Eq + Ord + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug + std::fmt::Display {}
fn _2595(v: &metaq::proto::marks::Served) { if let metaq::proto::marks::Served { row: a0, number: a1, was_deletion: a2, .. } = v { let _: &metaq::proto::marks::Row = a0; let _: &u64 = a1; let _: &bool = a2; } }
fn _2596() where metaq::proto::marks::Served: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2597(v: metaq::proto::message::BodyCrc) { use metaq::proto::message::BodyCrc as E; match v { E::Verify { .. } | E::Trust { .. } => () } }
fn _2598() where metaq::proto::message::BodyCrc: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2599(a0: &str) { let _: std::result::Result<metaq::proto::message::DelayLevels, metaq::proto::message::delay_levels::DelayLevelsError> = <metaq::proto::message::DelayLevels>::parse(a0); }
fn _2600(a0: &metaq::proto::message::DelayLevels) { let _: i32 = <metaq::proto::message::DelayLevels>::max(a0); }
fn _2601(a0: &metaq::proto::message::DelayLevels, a1: i32) { let _: i32 = <metaq::proto::message::DelayLevels>::clamp(a0, a1); }
fn _2602(a0: &metaq::proto::message::DelayLevels, a1: i32) { let _: Option<i64> = <metaq::proto::message::DelayLevels>::delay_ms(a0, a1); }
fn _2603(a0: &metaq::proto::message::DelayLevels, a1: i32, a2: metaq::env::Millis) { let _: metaq::env::Millis = <metaq::proto::message::DelayLevels>::deliver_at(a0, a1, a2); }
fn _2604(a0: i32) { let _: i32 = <metaq::proto::message::DelayLevels>::queue_id(a0); }
fn _2605(a0: i32) { let _: i32 = <metaq::proto::message::DelayLevels>::level_of_queue(a0); }
fn _2606() where metaq::proto::message::DelayLevels: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2607<'a>(a0: &'a str, a1: &'a str) { let _: metaq::proto::message::Edit<'a> = metaq::proto::message::Edit::Set { 0: a0, 1: a1 }; }
fn _2608<'a>(a0: &'a str, a1: &'a str) { let _: metaq::proto::message::Edit<'a> = metaq::proto::message::Edit::SetIfAbsent { 0: a0, 1: a1 }; }
fn _2609<'a>(a0: &'a str) { let _: metaq::proto::message::Edit<'a> = metaq::proto::message::Edit::Remove { 0: a0 }; }
fn _2610<'a>(a0: &'a str) { let _: metaq::proto::message::Edit<'a> = metaq::proto::message::Edit::Append { 0: a0 }; }
fn _2611<'a>(v: metaq::proto::message::Edit<'a>) { use metaq::proto::message::Edit as E; match v { E::Set { .. } | E::SetIfAbsent { .. } | E::Remove { .. } | E::Append { .. } => () } }
fn _2612<'a>() where metaq::proto::message::Edit<'a>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2613(a0: usize) { let _: metaq::proto::message::EncodeError = metaq::proto::message::EncodeError::Topic { bytes: a0 }; }
fn _2614(a0: usize) { let _: metaq::proto::message::EncodeError = metaq::proto::message::EncodeError::Properties { bytes: a0 }; }
fn _2615(a0: usize) { let _: metaq::proto::message::EncodeError = metaq::proto::message::EncodeError::Body { bytes: a0 }; }
fn _2616(v: metaq::proto::message::EncodeError) { use metaq::proto::message::EncodeError as E; match v { E::Topic { .. } | E::Properties { .. } | E::Body { .. } | _ => () } }
fn _2617() { let _ = metaq::proto::message::EncodeError::CODE; }
fn _2618() where metaq::proto::message::EncodeError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2619<'a>(a0: &'a str, a1: i32, a2: i32, a3: i32, a4: metaq::env::Millis, a5: std::net::SocketAddr, a6: std::net::SocketAddr, a7: i32, a8: i64, a9: &'a [u8], a10: &'a str, a11: &'a [metaq::proto::message::Edit<'a>]) { let _: metaq::proto::message::NewRecord<'a> = metaq::proto::message::NewRecord { topic: a0, queue_id: a1, flag: a2, sys_flag: a3, born_timestamp: a4, born_host: a5, store_host: a6, reconsume_times: a7, prepared_transaction_offset: a8, body: a9, properties: a10, edits: a11 }; }
fn _2620<'a>(a0: &metaq::proto::message::RecordView<'a>, a1: &'a str, a2: &'a str) { let _: metaq::proto::message::NewRecord<'a> = <metaq::proto::message::NewRecord<'a>>::copy_of(a0, a1, a2); }
fn _2621<'a>() where metaq::proto::message::NewRecord<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _2622<'a>(a0: metaq::proto::message::RecordView<'a>) { let _: metaq::proto::message::Parsed<'a> = metaq::proto::message::Parsed::Record { 0: a0 }; }
fn _2623<'a>(a0: u32) { let _: metaq::proto::message::Parsed<'a> = metaq::proto::message::Parsed::Blank { size: a0 }; }
fn _2624<'a>(v: metaq::proto::message::Parsed<'a>) { use metaq::proto::message::Parsed as E; match v { E::Record { .. } | E::Blank { .. } => () } }
fn _2625<'a>() where metaq::proto::message::Parsed<'a>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2626(a0: String, a1: String, a2: metaq::env::Millis, a3: String) { let _: metaq::proto::message::RecallHandle = metaq::proto::message::RecallHandle { topic: a0, broker: a1, deliver_at: a2, unique_key: a3 }; }
fn _2627(a0: &metaq::proto::message::RecallHandle) { let _: String = <metaq::proto::message::RecallHandle>::encode(a0); }
fn _2628(a0: &str) { let _: Option<metaq::proto::message::RecallHandle> = <metaq::proto::message::RecallHandle>::decode(a0); }
fn _2629() where metaq::proto::message::RecallHandle: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2630(a0: usize) { let _: metaq::proto::message::RecordError = metaq::proto::message::RecordError::TooShort { have: a0 }; }
fn _2631(a0: i32, a1: usize) { let _: metaq::proto::message::RecordError = metaq::proto::message::RecordError::Truncated { total_size: a0, have: a1 }; }
fn _2632(a0: u32) { let _: metaq::proto::message::RecordError = metaq::proto::message::RecordError::Magic { magic: a0 }; }
fn _2633(a0: &'static str) { let _: metaq::proto::message::RecordError = metaq::proto::message::RecordError::Length { field: a0 }; }
fn _2634(a0: u32, a1: u32) { let _: metaq::proto::message::RecordError = metaq::proto::message::RecordError::BodyCrc { stored: a0, computed: a1 }; }
fn _2635(a0: i32, a1: usize) { let _: metaq::proto::message::RecordError = metaq::proto::message::RecordError::TotalSize { total_size: a0, computed: a1 }; }
fn _2636(v: metaq::proto::message::RecordError) { use metaq::proto::message::RecordError as E; match v { E::TooShort { .. } | E::Truncated { .. } | E::Magic { .. } | E::Length { .. } | E::BodyCrc { .. } | E::TotalSize { .. } | E::PropertyCrc { .. } | _ => () } }
fn _2637(a0: metaq::proto::message::RecordError) { let _: bool = <metaq::proto::message::RecordError>::is_unwritten(a0); }
fn _2638() where metaq::proto::message::RecordError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2639<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: &'a [u8] = <metaq::proto::message::RecordView<'a>>::bytes(a0); }
fn _2640<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: u32 = <metaq::proto::message::RecordView<'a>>::total_size(a0); }
fn _2641<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: u32 = <metaq::proto::message::RecordView<'a>>::magic(a0); }
fn _2642<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: u32 = <metaq::proto::message::RecordView<'a>>::body_crc(a0); }
fn _2643<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: i32 = <metaq::proto::message::RecordView<'a>>::queue_id(a0); }
fn _2644<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: i32 = <metaq::proto::message::RecordView<'a>>::flag(a0); }
fn _2645<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: metaq::proto::QueueOffset = <metaq::proto::message::RecordView<'a>>::queue_offset(a0); }
fn _2646<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: metaq::proto::PhysicalOffset = <metaq::proto::message::RecordView<'a>>::physical_offset(a0); }
fn _2647<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: i32 = <metaq::proto::message::RecordView<'a>>::sys_flag(a0); }
fn _2648<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: metaq::env::Millis = <metaq::proto::message::RecordView<'a>>::born_timestamp(a0); }
fn _2649<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: std::net::SocketAddr = <metaq::proto::message::RecordView<'a>>::born_host(a0); }
fn _2650<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: metaq::env::Millis = <metaq::proto::message::RecordView<'a>>::store_timestamp(a0); }
fn _2651<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: std::net::SocketAddr = <metaq::proto::message::RecordView<'a>>::store_host(a0); }
fn _2652<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: i32 = <metaq::proto::message::RecordView<'a>>::reconsume_times(a0); }
fn _2653<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: i64 = <metaq::proto::message::RecordView<'a>>::prepared_transaction_offset(a0); }
fn _2654<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: &'a [u8] = <metaq::proto::message::RecordView<'a>>::body(a0); }
fn _2655<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: std::borrow::Cow<'a, str> = <metaq::proto::message::RecordView<'a>>::topic(a0); }
fn _2656<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: &'a [u8] = <metaq::proto::message::RecordView<'a>>::topic_bytes(a0); }
fn _2657<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: std::borrow::Cow<'a, str> = <metaq::proto::message::RecordView<'a>>::properties(a0); }
fn _2658<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: &'a [u8] = <metaq::proto::message::RecordView<'a>>::properties_bytes(a0); }
fn _2659<'a>(a0: &metaq::proto::message::RecordView<'a>) { let _: std::result::Result<(), metaq::proto::message::RecordError> = <metaq::proto::message::RecordView<'a>>::check_property_crc(a0); }
fn _2660<'a>() where metaq::proto::message::RecordView<'a>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2661(a0: std::net::IpAddr, a1: u32, a2: u32) { let _: metaq::proto::message::UniqueKeys = <metaq::proto::message::UniqueKeys>::new(a0, a1, a2); }
fn _2662(a0: &metaq::proto::message::UniqueKeys, a1: metaq::env::Millis) { let _: String = <metaq::proto::message::UniqueKeys>::next(a0, a1); }
fn _2663() where metaq::proto::message::UniqueKeys: Send + Sync + std::fmt::Debug {}
fn _2664(a0: usize) { let _: metaq::proto::message::batch::BatchError = metaq::proto::message::batch::BatchError::Malformed { at: a0 }; }
fn _2665(a0: usize) { let _: metaq::proto::message::batch::BatchError = metaq::proto::message::batch::BatchError::PropertiesTooLong { at: a0 }; }
fn _2666(a0: usize) { let _: metaq::proto::message::batch::BatchError = metaq::proto::message::batch::BatchError::PropertiesNotText { at: a0 }; }
fn _2667(v: metaq::proto::message::batch::BatchError) { use metaq::proto::message::batch::BatchError as E; match v { E::Malformed { .. } | E::PropertiesTooLong { .. } | E::PropertiesNotText { .. } | _ => () } }
fn _2668() where metaq::proto::message::batch::BatchError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2669() { let _: usize = metaq::proto::message::batch::ITEM_OVERHEAD; }
fn _2670<'a>(a0: i32, a1: &'a [u8], a2: &'a str) { let _: metaq::proto::message::batch::Item<'a> = metaq::proto::message::batch::Item { flag: a0, body: a1, properties: a2 }; }
fn _2671<'a>() where metaq::proto::message::batch::Item<'a>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2672<'a>() where metaq::proto::message::batch::Items<'a>: Clone + Send + Sync + std::fmt::Debug {}
fn _2673(a0: &[u8]) { let _: metaq::proto::message::batch::Items<'_> = metaq::proto::message::batch::items(a0); }
fn _2674(a0: &mut Vec<u8>, a1: &metaq::proto::message::batch::Item<'_>) { let _: std::result::Result<(), metaq::proto::message::batch::BatchError> = metaq::proto::message::batch::push_item(a0, a1); }
fn _2675() { let _: &str = metaq::proto::message::delay_levels::DEFAULT; }
fn _2676(a0: String) { let _: metaq::proto::message::delay_levels::DelayLevelsError = metaq::proto::message::delay_levels::DelayLevelsError::Entry { entry: a0 }; }
fn _2677(a0: usize) { let _: metaq::proto::message::delay_levels::DelayLevelsError = metaq::proto::message::delay_levels::DelayLevelsError::Count { count: a0 }; }
fn _2678(v: metaq::proto::message::delay_levels::DelayLevelsError) { use metaq::proto::message::delay_levels::DelayLevelsError as E; match v { E::Entry { .. } | E::Count { .. } | _ => () } }
fn _2679() where metaq::proto::message::delay_levels::DelayLevelsError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2680() { let _: usize = metaq::proto::message::delay_levels::LEVELS_MAX; }
fn _2681() { let _: usize = metaq::proto::message::encode::TOPIC_MAX; }
fn _2682(a0: u32) { let _: [u8; 8] = metaq::proto::message::encode::blank(a0); }
fn _2683(a0: &mut Vec<u8>, a1: &metaq::proto::message::NewRecord<'_>) { let _: std::result::Result<usize, metaq::proto::message::EncodeError> = metaq::proto::message::encode_record(a0, a1); }
fn _2684(a0: &[u8]) { let _: () = metaq::proto::message::fuzzing::batch(a0); }
fn _2685(a0: &[u8]) { let _: () = metaq::proto::message::fuzzing::properties(a0); }
fn _2686(a0: &[u8]) { let _: () = metaq::proto::message::fuzzing::record(a0); }
fn _2687(a0: i32, a1: impl AsRef<[u8]>) { let _: i32 = metaq::proto::message::hash::extend(a0, a1); }
fn _2688(a0: &str, a1: &str) { let _: u32 = metaq::proto::message::hash::index_key_hash(a0, a1); }
fn _2689(a0: &str) { let _: i32 = metaq::proto::message::hash::java_hash(a0); }
fn _2690(a0: impl AsRef<[u8]>) { let _: i64 = metaq::proto::message::hash::tags_code(a0); }
fn _2691(a0: String) { let _: metaq::proto::message::ids::IdError = metaq::proto::message::ids::IdError { id: a0 }; }
fn _2692() where metaq::proto::message::ids::IdError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2693() { let _: usize = metaq::proto::message::ids::OFFSET_ID_V4_LEN; }
fn _2694() { let _: usize = metaq::proto::message::ids::OFFSET_ID_V6_LEN; }
fn _2695(a0: std::net::SocketAddr, a1: metaq::proto::PhysicalOffset) { let _: String = metaq::proto::message::ids::offset_message_id(a0, a1); }
fn _2696(a0: &mut Vec<u8>, a1: std::net::SocketAddr, a2: impl std::iter::Iterator<Item = metaq::proto::PhysicalOffset>) { let _: &str = metaq::proto::message::ids::offset_message_ids(a0, a1, a2); }
fn _2697(a0: &str) { let _: std::result::Result<(std::net::SocketAddr, metaq::proto::PhysicalOffset), metaq::proto::message::ids::IdError> = metaq::proto::message::ids::parse_offset_message_id(a0); }
fn _2698() { let _: &str = metaq::proto::message::names::DLQ_PREFIX; }
fn _2699() { let _: usize = metaq::proto::message::names::GROUP_MAX; }
fn _2700() { let _: &str = metaq::proto::message::names::LMQ_PREFIX; }
fn _2701(a0: metaq::proto::message::names::NameKind, a1: metaq::proto::message::names::NameFault) { let _: metaq::proto::message::names::NameError = metaq::proto::message::names::NameError { kind: a0, fault: a1 }; }
fn _2702() { let _ = metaq::proto::message::names::NameError::CODE; }
fn _2703(a0: &metaq::proto::message::names::NameError) { let _: String = <metaq::proto::message::names::NameError>::remark(a0); }
fn _2704() where metaq::proto::message::names::NameError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2705(v: metaq::proto::message::names::NameFault) { use metaq::proto::message::names::NameFault as E; match v { E::Blank { .. } | E::Characters { .. } | E::Length { .. } => () } }
fn _2706() where metaq::proto::message::names::NameFault: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _2707(v: metaq::proto::message::names::NameKind) { use metaq::proto::message::names::NameKind as E; match v { E::Topic { .. } | E::Group { .. } => () } }
fn _2708() where metaq::proto::message::names::NameKind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _2709() { let _: &str = metaq::proto::message::names::REPLY_SUFFIX; }
fn _2710() { let _: &str = metaq::proto::message::names::RETRY_PREFIX; }
fn _2711() { let _: usize = metaq::proto::message::names::TOPIC_MAX; }
fn _2712(a0: &str) { let _: String = metaq::proto::message::names::dlq_topic(a0); }
fn _2713(a0: &str) { let _: Option<&str> = metaq::proto::message::names::group_of_dlq_topic(a0); }
fn _2714(a0: &str) { let _: Option<&str> = metaq::proto::message::names::group_of_retry_topic(a0); }
fn _2715(a0: &str) { let _: bool = metaq::proto::message::names::is_dlq_topic(a0); }
fn _2716(a0: &str) { let _: bool = metaq::proto::message::names::is_retry_topic(a0); }
fn _2717(a0: &str) { let _: String = metaq::proto::message::names::reply_topic(a0); }
fn _2718(a0: &str) { let _: String = metaq::proto::message::names::retry_topic(a0); }
fn _2719(a0: &str) { let _: std::result::Result<(), metaq::proto::message::names::NameError> = metaq::proto::message::names::validate_group(a0); }
fn _2720(a0: &str) { let _: std::result::Result<(), metaq::proto::message::names::NameError> = metaq::proto::message::names::validate_topic(a0); }
fn _2721(a0: &[u8], a1: metaq::proto::message::BodyCrc) { let _: std::result::Result<metaq::proto::message::Parsed<'_>, metaq::proto::message::RecordError> = metaq::proto::message::parse(a0, a1); }
fn _2722(a0: &mut [u8], a1: metaq::proto::QueueOffset, a2: metaq::proto::PhysicalOffset, a3: metaq::env::Millis) { let _: () = metaq::proto::message::patch_offsets(a0, a1, a2, a3); }
fn _2723() { let _: &str = metaq::proto::message::properties::BORN_TIMESTAMP; }
fn _2724() { let _: &str = metaq::proto::message::properties::CHECK_IMMUNITY_TIME_IN_SECONDS; }
fn _2725() { let _: &str = metaq::proto::message::properties::CLUSTER; }
fn _2726() { let _: &str = metaq::proto::message::properties::CORRELATION_ID; }
fn _2727() { let _: &str = metaq::proto::message::properties::CRC32; }
fn _2728() { let _: &str = metaq::proto::message::properties::DELAY; }
fn _2729() { let _: &str = metaq::proto::message::properties::FIRST_POP_TIME; }
fn _2730() { let _: &str = metaq::proto::message::properties::INNER_BASE; }
fn _2731() { let _: &str = metaq::proto::message::properties::INNER_MULTI_DISPATCH; }
fn _2732() { let _: &str = metaq::proto::message::properties::INNER_MULTI_QUEUE_OFFSET; }
fn _2733() { let _: &str = metaq::proto::message::properties::INNER_NUM; }
fn _2734() { let _: &str = metaq::proto::message::properties::INSTANCE_ID; }
fn _2735() { let _: &str = metaq::proto::message::properties::KEYS; }
fn _2736() { let _: &str = metaq::proto::message::properties::MAX_RECONSUME_TIMES; }
fn _2737() { let _: &str = metaq::proto::message::properties::MESSAGE_TYPE; }
fn _2738() { let _: &str = metaq::proto::message::properties::MSG_REGION; }
fn _2739() { let _: char = metaq::proto::message::properties::NAME_END; }
fn _2740() { let _: &str = metaq::proto::message::properties::ORIGIN_MESSAGE_ID; }
fn _2741() { let _: &str = metaq::proto::message::properties::POP_CHECK_POINT; }
fn _2742() { let _: &str = metaq::proto::message::properties::PRODUCER_GROUP; }
fn _2743() { let _: &str = metaq::proto::message::properties::PUSH_REPLY_TIME; }
fn _2744() { let _: &str = metaq::proto::message::properties::REAL_QUEUE_ID; }
fn _2745() { let _: &str = metaq::proto::message::properties::REAL_TOPIC; }
fn _2746() { let _: &str = metaq::proto::message::properties::RECONSUME_TIME; }
fn _2747() { let _: &str = metaq::proto::message::properties::REPLY_TO_CLIENT; }
fn _2748() { let _: &str = metaq::proto::message::properties::RETRY_TOPIC; }
fn _2749() { let _: &str = metaq::proto::message::properties::SHARDING_KEY; }
fn _2750() { let _: &str = metaq::proto::message::properties::TAGS; }
fn _2751() { let _: &str = metaq::proto::message::properties::TIMER_DELAY_MS; }
fn _2752() { let _: &str = metaq::proto::message::properties::TIMER_DELAY_SEC; }
fn _2753() { let _: &str = metaq::proto::message::properties::TIMER_DELIVER_MS; }
fn _2754() { let _: &str = metaq::proto::message::properties::TIMER_DEL_UNIQKEY; }
fn _2755() { let _: &str = metaq::proto::message::properties::TIMER_DEQUEUE_MS; }
fn _2756() { let _: &str = metaq::proto::message::properties::TIMER_ENQUEUE_MS; }
fn _2757() { let _: &str = metaq::proto::message::properties::TIMER_OUT_MS; }
fn _2758() { let _: &str = metaq::proto::message::properties::TIMER_QUEUE_OFFSET; }
fn _2759() { let _: &str = metaq::proto::message::properties::TIMER_ROLL_TIMES; }
fn _2760() { let _: &str = metaq::proto::message::properties::TRACE_ON; }
fn _2761() { let _: &str = metaq::proto::message::properties::TRANSACTION_CHECK_TIMES; }
fn _2762() { let _: &str = metaq::proto::message::properties::TRANSACTION_ID; }
fn _2763() { let _: &str = metaq::proto::message::properties::TRANSACTION_PREPARED; }
fn _2764() { let _: &str = metaq::proto::message::properties::TRANSACTION_PREPARED_QUEUE_OFFSET; }
fn _2765() { let _: &str = metaq::proto::message::properties::TTL; }
fn _2766() { let _: &str = metaq::proto::message::properties::UNIQ_KEY; }
fn _2767() { let _: char = metaq::proto::message::properties::VALUE_END; }
fn _2768() { let _: &str = metaq::proto::message::properties::WAIT; }
fn _2769(a0: &mut String, a1: &str, a2: &str) { let _: () = metaq::proto::message::properties::append(a0, a1, a2); }
fn _2770(a0: &str, a1: &[metaq::proto::message::Edit<'_>]) { let _: String = metaq::proto::message::properties::edited(a0, a1); }
fn _2771<'a>(a0: &'a str, a1: &str) { let _: Option<&'a str> = metaq::proto::message::properties::find(a0, a1); }
fn _2772<'a, const N: usize>(a0: &'a [u8], a1: [&str; N]) { let _: [Option<&'a [u8]>; N] = metaq::proto::message::properties::find_each(a0, a1); }
fn _2773<N: std::str::FromStr>(a0: &str, a1: &str) { let _: Option<N> = metaq::proto::message::properties::find_number::<N>(a0, a1); }
fn _2774(a0: &str) { let _: bool = metaq::proto::message::properties::is_writable(a0); }
fn _2775(a0: &str) { let _: _ = metaq::proto::message::properties::iterate(a0); }
fn _2776(a0: &str) { let _: _ = metaq::proto::message::properties::keys(a0); }
fn _2777(a0: &mut Vec<u8>, a1: &str, a2: &[metaq::proto::message::Edit<'_>]) { let _: () = metaq::proto::message::properties::write_edited(a0, a1, a2); }
fn _2778() { let _: usize = metaq::proto::message::record::BLANK_SIZE; }
fn _2779() { let _: usize = metaq::proto::message::record::BODY_CRC_AT; }
fn _2780() { let _: usize = metaq::proto::message::record::BORN_HOST_AT; }
fn _2781() { let _: usize = metaq::proto::message::record::BORN_TIMESTAMP_AT; }
fn _2782() { let _: usize = metaq::proto::message::record::FLAG_AT; }
fn _2783() { let _: usize = metaq::proto::message::record::HOST_V4_SIZE; }
fn _2784() { let _: usize = metaq::proto::message::record::HOST_V6_SIZE; }
fn _2785() { let _: usize = metaq::proto::message::record::MAGIC_AT; }
fn _2786() { let _: u32 = metaq::proto::message::record::MAGIC_BLANK; }
fn _2787() { let _: u32 = metaq::proto::message::record::MAGIC_V1; }
fn _2788() { let _: u32 = metaq::proto::message::record::MAGIC_V2; }
fn _2789() { let _: usize = metaq::proto::message::record::OVERHEAD_V1; }
fn _2790() { let _: usize = metaq::proto::message::record::PHYSICAL_OFFSET_AT; }
fn _2791() { let _: usize = metaq::proto::message::record::PROPERTIES_MAX; }
fn _2792() { let _: usize = metaq::proto::message::record::QUEUE_ID_AT; }
fn _2793() { let _: usize = metaq::proto::message::record::QUEUE_OFFSET_AT; }
fn _2794<'a>() where metaq::proto::message::record::Records<'a>: Clone + Send + Sync + std::fmt::Debug {}
fn _2795() { let _: usize = metaq::proto::message::record::SYS_FLAG_AT; }
fn _2796() { let _: usize = metaq::proto::message::record::TOPIC_V1_MAX; }
fn _2797() { let _: usize = metaq::proto::message::record::TOTAL_SIZE_AT; }
fn _2798(a0: &[u8]) { let _: u32 = metaq::proto::message::record::body_crc(a0); }
fn _2799(a0: &[u8], a1: metaq::proto::message::BodyCrc) { let _: metaq::proto::message::record::Records<'_> = metaq::proto::message::record::iterate(a0, a1); }
fn _2800(a0: i32) { let _: usize = metaq::proto::message::record::store_timestamp_at(a0); }
fn _2801() { let _: i32 = metaq::proto::message::sys_flag::BORN_HOST_V6; }
fn _2802() { let _: i32 = metaq::proto::message::sys_flag::COMPRESSED; }
fn _2803() { let _: i32 = metaq::proto::message::sys_flag::COMPRESSION_MASK; }
fn _2804(a0: u8) { let _: metaq::proto::message::sys_flag::Compression = metaq::proto::message::sys_flag::Compression::Unknown { 0: a0 }; }
fn _2805(v: metaq::proto::message::sys_flag::Compression) { use metaq::proto::message::sys_flag::Compression as E; match v { E::None { .. } | E::Zlib { .. } | E::Lz4 { .. } | E::Zstd { .. } | E::Unknown { .. } => () } }
fn _2806(a0: i32) { let _: metaq::proto::message::sys_flag::Compression = <metaq::proto::message::sys_flag::Compression>::of(a0); }
fn _2807() where metaq::proto::message::sys_flag::Compression: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2808() { let _: i32 = metaq::proto::message::sys_flag::INNER_BATCH; }
fn _2809() { let _: i32 = metaq::proto::message::sys_flag::MULTI_TAGS; }
fn _2810() { let _: i32 = metaq::proto::message::sys_flag::NEED_UNWRAP; }
fn _2811() { let _: i32 = metaq::proto::message::sys_flag::STORE_HOST_V6; }
fn _2812() { let _: i32 = metaq::proto::message::sys_flag::TRANSACTION_COMMIT; }
fn _2813() { let _: i32 = metaq::proto::message::sys_flag::TRANSACTION_MASK; }
fn _2814() { let _: i32 = metaq::proto::message::sys_flag::TRANSACTION_NONE; }
fn _2815() { let _: i32 = metaq::proto::message::sys_flag::TRANSACTION_PREPARED; }
fn _2816() { let _: i32 = metaq::proto::message::sys_flag::TRANSACTION_ROLLBACK; }
fn _2817(a0: i32) { let _: i32 = metaq::proto::message::sys_flag::transaction_type(a0); }
fn _2818(a0: i32, a1: i32) { let _: i32 = metaq::proto::message::sys_flag::with_transaction_type(a0, a1); }
fn _2819() { let _: &str = metaq::proto::message::system::AUTO_CREATE_TOPIC; }
fn _2820() { let _: &str = metaq::proto::message::system::BENCHMARK_TOPIC; }
fn _2821() { let _: [&str; 8] = metaq::proto::message::system::BOOT_GROUPS; }
fn _2822<'a>(a0: &'a str, a1: &'a str, a2: bool, a3: i32, a4: bool, a5: bool, a6: bool, a7: &'a str, a8: bool, a9: i32) { let _: metaq::proto::message::system::BootOptions<'a> = metaq::proto::message::system::BootOptions { cluster: a0, broker: a1, auto_create_topic: a2, default_topic_queues: a3, cluster_topic: a4, broker_topic: a5, trace_topic: a6, trace_topic_name: a7, timer: a8, revive_queues: a9 }; }
fn _2823<'a>() where metaq::proto::message::system::BootOptions<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2824(a0: String, a1: i32, a2: i32) { let _: metaq::proto::message::system::BootTopic = metaq::proto::message::system::BootTopic { name: a0, queues: a1, permission: a2 }; }
fn _2825() where metaq::proto::message::system::BootTopic: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2826() { let _: &str = metaq::proto::message::system::CHECKPOINT_TOPIC; }
fn _2827() { let _: &str = metaq::proto::message::system::OFFSET_MOVED_EVENT; }
fn _2828() { let _: &str = metaq::proto::message::system::SCHEDULE_TOPIC; }
fn _2829() { let _: i32 = metaq::proto::message::system::SCHEDULE_TOPIC_QUEUES; }
fn _2830() { let _: &str = metaq::proto::message::system::SELF_TEST_TOPIC; }
fn _2831() { let _: &str = metaq::proto::message::system::SYSTEM_GROUP_PREFIX; }
fn _2832() { let _: &str = metaq::proto::message::system::SYSTEM_TOPIC_PREFIX; }
fn _2833() { let _: &str = metaq::proto::message::system::TIMER_TOPIC; }
fn _2834() { let _: &str = metaq::proto::message::system::TRACE_TOPIC; }
fn _2835() { let _: &str = metaq::proto::message::system::TRANS_CHECK_MAX_TIME_TOPIC; }
fn _2836() { let _: &str = metaq::proto::message::system::TRANS_CONSUMER_GROUP; }
fn _2837() { let _: &str = metaq::proto::message::system::TRANS_HALF_TOPIC; }
fn _2838() { let _: &str = metaq::proto::message::system::TRANS_OP_HALF_TOPIC; }
fn _2839() { let _: &str = metaq::proto::message::system::TRANS_RESUMED_TOPIC; }
fn _2840(a0: &metaq::proto::message::system::BootOptions<'_>) { let _: Vec<metaq::proto::message::system::BootTopic> = metaq::proto::message::system::boot_topics(a0); }
fn _2841(a0: &str) { let _: bool = metaq::proto::message::system::is_forbidden_to_send(a0); }
fn _2842(a0: &str) { let _: bool = metaq::proto::message::system::is_system_group(a0); }
fn _2843(a0: &str) { let _: bool = metaq::proto::message::system::is_system_topic(a0); }
fn _2844() { let _: usize = metaq::proto::pages::PAGE_BYTES; }
fn _2845(a0: metaq::proto::remoting::HeadError) { let _: metaq::proto::pages::PageError = metaq::proto::pages::PageError::Head { 0: a0 }; }
fn _2846(a0: metaq::proto::remoting::FieldError) { let _: metaq::proto::pages::PageError = metaq::proto::pages::PageError::Field { 0: a0 }; }
fn _2847(a0: metaq::proto::body::JsonError) { let _: metaq::proto::pages::PageError = metaq::proto::pages::PageError::Body { 0: a0 }; }
fn _2848(v: metaq::proto::pages::PageError) { use metaq::proto::pages::PageError as E; match v { E::Head { .. } | E::Field { .. } | E::Body { .. } | E::Endless { .. } => () } }
fn _2849() where metaq::proto::pages::PageError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
impl metaq::proto::pages::Paged for Theirs { fn append(self: &mut Self, _: Self) -> () { loop {} } }
fn _2851<T: metaq::proto::pages::Paged>(a0: i32, a1: usize) { let _: metaq::proto::pages::Pages<T> = <metaq::proto::pages::Pages<T>>::new(a0, a1); }
fn _2852<T: metaq::proto::pages::Paged>(a0: &metaq::proto::pages::Pages<T>) { let _: metaq::proto::remoting::Command = <metaq::proto::pages::Pages<T>>::first(a0); }
fn _2853<T: metaq::proto::pages::Paged>(a0: &mut metaq::proto::pages::Pages<T>, a1: &metaq::proto::remoting::Command) { let _: std::result::Result<Option<metaq::proto::remoting::Command>, metaq::proto::pages::PageError> = <metaq::proto::pages::Pages<T>>::take(a0, a1); }
fn _2854<T: metaq::proto::pages::Paged>(a0: metaq::proto::pages::Pages<T>) { let _: Option<T> = <metaq::proto::pages::Pages<T>>::into_table(a0); }
fn _2855<'a, K, V>(a0: &'a std::collections::BTreeMap<K, V>, a1: (Option<&str>, usize), a2: impl std::ops::Fn(&V) -> usize) where K: Ord + std::borrow::Borrow<str> { let _: (Vec<(&'a K, &'a V)>, Option<String>) = metaq::proto::pages::page_of::<K, V>(a0, a1, a2); }
fn _2856(a0: i32, a1: metaq::proto::remoting::Language, a2: i32, a3: i32, a4: i32, a5: Option<String>, a6: metaq::proto::remoting::ExtList, a7: Vec<u8>) { let _: metaq::proto::remoting::Command = metaq::proto::remoting::Command { code: a0, language: a1, version: a2, opaque: a3, flag: a4, remark: a5, ext: a6, body: a7 }; }
fn _2857(a0: i32) { let _: metaq::proto::remoting::Command = <metaq::proto::remoting::Command>::request(a0); }
fn _2858(a0: metaq::proto::remoting::Command, a1: &impl metaq::proto::remoting::ToExt) { let _: metaq::proto::remoting::Command = <metaq::proto::remoting::Command>::with_ext(a0, a1); }
fn _2859(a0: metaq::proto::remoting::Command, a1: &str, a2: &str) { let _: metaq::proto::remoting::Command = <metaq::proto::remoting::Command>::with(a0, a1, a2); }
fn _2860(a0: metaq::proto::remoting::Command, a1: impl Into<Vec<u8>>) { let _: metaq::proto::remoting::Command = <metaq::proto::remoting::Command>::with_body(a0, a1); }
fn _2861(a0: metaq::proto::remoting::Command) { let _: metaq::proto::remoting::Command = <metaq::proto::remoting::Command>::oneway(a0); }
fn _2862(a0: &metaq::proto::remoting::Command) { let _: bool = <metaq::proto::remoting::Command>::is_response(a0); }
fn _2863(a0: &metaq::proto::remoting::Command) { let _: bool = <metaq::proto::remoting::Command>::is_oneway(a0); }
fn _2864(a0: &metaq::proto::remoting::Command, a1: &str) { let _: Option<&str> = <metaq::proto::remoting::Command>::ext(a0, a1); }
fn _2865(a0: &metaq::proto::remoting::Command) { let _: std::result::Result<metaq::proto::remoting::ExtFields<'_>, metaq::proto::remoting::HeadError> = <metaq::proto::remoting::Command>::ext_fields(a0); }
fn _2866(a0: &metaq::proto::remoting::RawFrame<'_>) { let _: std::result::Result<metaq::proto::remoting::Command, metaq::proto::remoting::HeadError> = <metaq::proto::remoting::Command>::decode(a0); }
fn _2867(a0: &metaq::proto::remoting::Head<'_>, a1: &metaq::proto::remoting::RawFrame<'_>) { let _: metaq::proto::remoting::Command = <metaq::proto::remoting::Command>::of(a0, a1); }
fn _2868(a0: &metaq::proto::remoting::Command, a1: metaq::proto::remoting::Serialization, a2: &mut Vec<u8>) { let _: std::result::Result<(), metaq::proto::remoting::EncodeError> = <metaq::proto::remoting::Command>::encode(a0, a1, a2); }
fn _2869(a0: &metaq::proto::remoting::Command, a1: &[u8], a2: metaq::proto::remoting::Serialization, a3: &mut Vec<u8>) { let _: std::result::Result<(), metaq::proto::remoting::EncodeError> = <metaq::proto::remoting::Command>::encode_with(a0, a1, a2, a3); }
fn _2870(a0: metaq::proto::remoting::Command, a1: &metaq::env::Credentials) { let _: metaq::proto::remoting::Command = <metaq::proto::remoting::Command>::signed(a0, a1); }
fn _2871() where metaq::proto::remoting::Command: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2872(a0: usize) { let _: metaq::proto::remoting::EncodeError = metaq::proto::remoting::EncodeError::NameTooLong { 0: a0 }; }
fn _2873(a0: usize) { let _: metaq::proto::remoting::EncodeError = metaq::proto::remoting::EncodeError::FrameTooLong { 0: a0 }; }
fn _2874(v: metaq::proto::remoting::EncodeError) { use metaq::proto::remoting::EncodeError as E; match v { E::NameTooLong { .. } | E::FrameTooLong { .. } => () } }
fn _2875() where metaq::proto::remoting::EncodeError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2876<'a>(a0: metaq::proto::remoting::Text<'a>, a1: Option<metaq::proto::remoting::Text<'a>>) { let _: metaq::proto::remoting::ExtField<'a> = metaq::proto::remoting::ExtField { name: a0, value: a1 }; }
fn _2877<'a>() where metaq::proto::remoting::ExtField<'a>: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2878<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: &[metaq::proto::remoting::ExtField<'a>] = <metaq::proto::remoting::ExtFields<'a>>::as_slice(a0); }
fn _2879<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::slice::Iter<'_, metaq::proto::remoting::ExtField<'a>> = <metaq::proto::remoting::ExtFields<'a>>::iter(a0); }
fn _2880<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: bool = <metaq::proto::remoting::ExtFields<'a>>::is_empty(a0); }
fn _2881<'a>(a0: &metaq::proto::remoting::ExtFields<'a>, a1: &str) { let _: Option<metaq::proto::remoting::Text<'a>> = <metaq::proto::remoting::ExtFields<'a>>::get(a0, a1); }
fn _2882<'a>(a0: &metaq::proto::remoting::ExtFields<'a>, a1: &str) { let _: Option<std::borrow::Cow<'a, str>> = <metaq::proto::remoting::ExtFields<'a>>::str(a0, a1); }
fn _2883<'a>(a0: &metaq::proto::remoting::ExtFields<'a>, a1: &'static str) { let _: std::result::Result<Option<i32>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::ExtFields<'a>>::i32(a0, a1); }
fn _2884<'a>(a0: &metaq::proto::remoting::ExtFields<'a>, a1: &'static str) { let _: std::result::Result<Option<i64>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::ExtFields<'a>>::i64(a0, a1); }
fn _2885<'a>(a0: &metaq::proto::remoting::ExtFields<'a>, a1: &str) { let _: Option<bool> = <metaq::proto::remoting::ExtFields<'a>>::bool(a0, a1); }
fn _2886<'a>() where metaq::proto::remoting::ExtFields<'a>: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _2887(a0: &mut metaq::proto::remoting::ExtList, a1: &str, a2: &str) { let _: () = <metaq::proto::remoting::ExtList>::push(a0, a1, a2); }
fn _2888(a0: &mut metaq::proto::remoting::ExtList, a1: &str, a2: &str) { let _: () = <metaq::proto::remoting::ExtList>::set(a0, a1, a2); }
fn _2889(a0: &mut metaq::proto::remoting::ExtList, a1: impl std::ops::FnMut(&str, &str) -> bool) { let _: () = <metaq::proto::remoting::ExtList>::retain(a0, a1); }
fn _2890(a0: &metaq::proto::remoting::ExtList, a1: &str) { let _: Option<&str> = <metaq::proto::remoting::ExtList>::get(a0, a1); }
fn _2891(a0: &metaq::proto::remoting::ExtList) { let _: _ = <metaq::proto::remoting::ExtList>::iter(a0); }
fn _2892(a0: &metaq::proto::remoting::ExtList) { let _: usize = <metaq::proto::remoting::ExtList>::len(a0); }
fn _2893(a0: &metaq::proto::remoting::ExtList) { let _: bool = <metaq::proto::remoting::ExtList>::is_empty(a0); }
fn _2894() where metaq::proto::remoting::ExtList: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
impl metaq::proto::remoting::ExtSink for Theirs { fn put_str(self: &mut Self, _: &'static str, _: &str) -> () { loop {} } }
fn _2896(a0: &mut Theirs, a1: &'static str, a2: &str) { let _: () = <Theirs as metaq::proto::remoting::ExtSink>::put_plain(a0, a1, a2); }
fn _2897(a0: &mut Theirs, a1: &'static str, a2: i64) { let _: () = <Theirs as metaq::proto::remoting::ExtSink>::put_i64(a0, a1, a2); }
fn _2898(a0: &mut Theirs, a1: &'static str, a2: bool) { let _: () = <Theirs as metaq::proto::remoting::ExtSink>::put_bool(a0, a1, a2); }
fn _2899<'o>() where metaq::proto::remoting::ExtWriter<'o>: Send + Sync + std::fmt::Debug {}
fn _2900() { let _: i32 = metaq::proto::remoting::FLAG_ONEWAY; }
fn _2901() { let _: i32 = metaq::proto::remoting::FLAG_RESPONSE; }
fn _2902(a0: &'static str) { let _: metaq::proto::remoting::FieldError = metaq::proto::remoting::FieldError::Missing { 0: a0 }; }
fn _2903(a0: &'static str, a1: &'static str, a2: String) { let _: metaq::proto::remoting::FieldError = metaq::proto::remoting::FieldError::NotANumber { name: a0, wanted: a1, value: a2 }; }
fn _2904(v: metaq::proto::remoting::FieldError) { use metaq::proto::remoting::FieldError as E; match v { E::Missing { .. } | E::NotANumber { .. } => () } }
fn _2905() where metaq::proto::remoting::FieldError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2906(a0: u32) { let _: metaq::proto::remoting::FrameError = metaq::proto::remoting::FrameError::TooShort { 0: a0 }; }
fn _2907(a0: u32) { let _: metaq::proto::remoting::FrameError = metaq::proto::remoting::FrameError::TooLong { 0: a0 }; }
fn _2908(a0: u8) { let _: metaq::proto::remoting::FrameError = metaq::proto::remoting::FrameError::UnknownSerialization { 0: a0 }; }
fn _2909(a0: u32, a1: u32) { let _: metaq::proto::remoting::FrameError = metaq::proto::remoting::FrameError::HeaderTooLong { header: a0, frame: a1 }; }
fn _2910(v: metaq::proto::remoting::FrameError) { use metaq::proto::remoting::FrameError as E; match v { E::TooShort { .. } | E::TooLong { .. } | E::UnknownSerialization { .. } | E::HeaderTooLong { .. } => () } }
fn _2911(a0: &metaq::proto::remoting::FrameError) { let _: &'static str = <metaq::proto::remoting::FrameError>::kind(a0); }
fn _2912() where metaq::proto::remoting::FrameError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2913<'a>(a0: i32, a1: metaq::proto::remoting::Language, a2: i32, a3: i32, a4: i32, a5: Option<metaq::proto::remoting::Text<'a>>, a6: metaq::proto::remoting::ExtFields<'a>) { let _: metaq::proto::remoting::Head<'a> = metaq::proto::remoting::Head { code: a0, language: a1, version: a2, opaque: a3, flag: a4, remark: a5, ext: a6 }; }
fn _2914<'a>(a0: metaq::proto::remoting::Serialization, a1: &'a [u8]) { let _: std::result::Result<metaq::proto::remoting::Head<'a>, metaq::proto::remoting::HeadError> = <metaq::proto::remoting::Head<'a>>::parse(a0, a1); }
fn _2915<'a>(a0: &mut metaq::proto::remoting::Head<'a>, a1: metaq::proto::remoting::Serialization, a2: &'a [u8]) { let _: std::result::Result<(), metaq::proto::remoting::HeadError> = <metaq::proto::remoting::Head<'a>>::read(a0, a1, a2); }
fn _2916<'a>(a0: &metaq::proto::remoting::Head<'a>) { let _: bool = <metaq::proto::remoting::Head<'a>>::is_response(a0); }
fn _2917<'a>(a0: &metaq::proto::remoting::Head<'a>) { let _: bool = <metaq::proto::remoting::Head<'a>>::is_oneway(a0); }
fn _2918<'a>() where metaq::proto::remoting::Head<'a>: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _2919(a0: usize, a1: &'static str) { let _: metaq::proto::remoting::HeadError = metaq::proto::remoting::HeadError::NotJson { at: a0, expected: a1 }; }
fn _2920(a0: &'static str) { let _: metaq::proto::remoting::HeadError = metaq::proto::remoting::HeadError::NotANumber { 0: a0 }; }
fn _2921(a0: &'static str) { let _: metaq::proto::remoting::HeadError = metaq::proto::remoting::HeadError::Truncated { 0: a0 }; }
fn _2922(v: metaq::proto::remoting::HeadError) { use metaq::proto::remoting::HeadError as E; match v { E::NotUtf8 { .. } | E::NotJson { .. } | E::TooDeep { .. } | E::NotANumber { .. } | E::Truncated { .. } | E::TooManyFields { .. } => () } }
fn _2923() where metaq::proto::remoting::HeadError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2924(v: metaq::proto::remoting::Language) { use metaq::proto::remoting::Language as E; match v { E::Java { .. } | E::Cpp { .. } | E::DotNet { .. } | E::Python { .. } | E::Delphi { .. } | E::Erlang { .. } | E::Ruby { .. } | E::Other { .. } | E::Http { .. } | E::Go { .. } | E::Php { .. } | E::Oms { .. } | E::Rust { .. } | E::NodeJs { .. } => () } }
fn _2925(a0: metaq::proto::remoting::Language) { let _: &'static str = <metaq::proto::remoting::Language>::name(a0); }
fn _2926(a0: metaq::proto::remoting::Language) { let _: u8 = <metaq::proto::remoting::Language>::byte(a0); }
fn _2927(a0: u8) { let _: metaq::proto::remoting::Language = <metaq::proto::remoting::Language>::from_byte(a0); }
fn _2928(a0: &str) { let _: metaq::proto::remoting::Language = <metaq::proto::remoting::Language>::from_text(a0); }
fn _2929() where metaq::proto::remoting::Language: Clone + Copy + Default + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn _2930() { let _: usize = metaq::proto::remoting::MAX_EXT_FIELDS; }
fn _2931<'a>(a0: metaq::proto::remoting::Serialization, a1: &'a [u8], a2: &'a [u8], a3: usize) { let _: metaq::proto::remoting::RawFrame<'a> = metaq::proto::remoting::RawFrame { serialization: a0, header: a1, body: a2, len: a3 }; }
fn _2932<'a>() where metaq::proto::remoting::RawFrame<'a>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2933(a0: i32, a1: Option<String>, a2: Vec<(std::borrow::Cow<'static, str>, String)>, a3: Vec<u8>) { let _: metaq::proto::remoting::Response = metaq::proto::remoting::Response { code: a0, remark: a1, ext: a2, body: a3 }; }
fn _2934() { let _: metaq::proto::remoting::Response = <metaq::proto::remoting::Response>::success(); }
fn _2935(a0: i32, a1: impl Into<String>) { let _: metaq::proto::remoting::Response = <metaq::proto::remoting::Response>::error(a0, a1); }
fn _2936(a0: i32) { let _: metaq::proto::remoting::Response = <metaq::proto::remoting::Response>::not_supported(a0); }
fn _2937(a0: metaq::proto::remoting::Response, a1: &impl metaq::proto::remoting::ToExt) { let _: metaq::proto::remoting::Response = <metaq::proto::remoting::Response>::with_ext(a0, a1); }
fn _2938(a0: metaq::proto::remoting::Response, a1: &'static str, a2: impl Into<String>) { let _: metaq::proto::remoting::Response = <metaq::proto::remoting::Response>::with(a0, a1, a2); }
fn _2939(a0: metaq::proto::remoting::Response, a1: &metaq::proto::remoting::ExtList) { let _: metaq::proto::remoting::Response = <metaq::proto::remoting::Response>::with_fields_of_peer(a0, a1); }
fn _2940(a0: metaq::proto::remoting::Response, a1: impl Into<Vec<u8>>) { let _: metaq::proto::remoting::Response = <metaq::proto::remoting::Response>::with_body(a0, a1); }
fn _2941() where metaq::proto::remoting::Response: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2942(a0: &mut Vec<u8>, a1: metaq::proto::remoting::Serialization, a2: i32, a3: i32, a4: Option<&str>, a5: impl std::ops::FnOnce(&mut metaq::proto::remoting::ExtWriter<'_>)) { let _: metaq::proto::remoting::ResponseFrame = <metaq::proto::remoting::ResponseFrame>::begin(a0, a1, a2, a3, a4, a5); }
fn _2943(a0: &metaq::proto::remoting::ResponseFrame) { let _: usize = <metaq::proto::remoting::ResponseFrame>::start(a0); }
fn _2944(a0: metaq::proto::remoting::ResponseFrame, a1: &mut Vec<u8>) { let _: () = <metaq::proto::remoting::ResponseFrame>::finish(a0, a1); }
fn _2945() where metaq::proto::remoting::ResponseFrame: Send + Sync + std::fmt::Debug {}
fn _2946(v: metaq::proto::remoting::Serialization) { use metaq::proto::remoting::Serialization as E; match v { E::Json { .. } | E::RocketMq { .. } => () } }
fn _2947(a0: metaq::proto::remoting::Serialization) { let _: u8 = <metaq::proto::remoting::Serialization>::byte(a0); }
fn _2948() where metaq::proto::remoting::Serialization: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn _2949<'a>(a0: &'a str) { let _: metaq::proto::remoting::Text<'a> = <metaq::proto::remoting::Text<'a>>::plain(a0); }
fn _2950<'a>(a0: metaq::proto::remoting::Text<'a>) { let _: std::borrow::Cow<'a, str> = <metaq::proto::remoting::Text<'a>>::str(a0); }
fn _2951<'a, 'b>(a0: metaq::proto::remoting::Text<'a>, a1: &'b mut String) where 'a: 'b { let _: &'b str = <metaq::proto::remoting::Text<'a>>::str_in(a0, a1); }
fn _2952<'a>(a0: metaq::proto::remoting::Text<'a>) { let _: bool = <metaq::proto::remoting::Text<'a>>::is_empty(a0); }
fn _2953<'a>() where metaq::proto::remoting::Text<'a>: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
impl metaq::proto::remoting::ToExt for Theirs { fn encode(self: &Self, _: &mut impl metaq::proto::remoting::ExtSink) -> () { loop {} } }
fn _2955(a0: &mut Vec<u8>, a1: metaq::proto::remoting::Serialization, a2: i32, a3: &metaq::proto::remoting::Response) { let _: () = metaq::proto::remoting::encode_response(a0, a1, a2, a3); }
fn _2956() { let _: usize = metaq::proto::remoting::frame::MAX_FRAME_LEN; }
fn _2957(a0: &[u8]) { let _: std::result::Result<Option<usize>, metaq::proto::remoting::FrameError> = metaq::proto::remoting::frame::announced_len(a0); }
fn _2958(a0: &[u8]) { let _: std::result::Result<Option<metaq::proto::remoting::RawFrame<'_>>, metaq::proto::remoting::FrameError> = metaq::proto::remoting::frame::next(a0); }
fn _2959(a0: &[u8]) { let _: () = metaq::proto::remoting::fuzzing::frames(a0); }
fn _2960(a0: metaq::proto::remoting::Serialization, a1: &[u8]) { let _: () = metaq::proto::remoting::fuzzing::header(a0, a1); }
fn _2961() { let _: i32 = metaq::proto::remoting::own_request::CHANGE_CONTROLLERS; }
fn _2962() { let _: i32 = metaq::proto::remoting::own_request::CHANGE_GROUP; }
fn _2963() { let _: i32 = metaq::proto::remoting::own_request::CHECK_ACCESS; }
fn _2964() { let _: i32 = metaq::proto::remoting::own_request::CHECK_MASTER; }
fn _2965() { let _: i32 = metaq::proto::remoting::own_request::CONTROLLER_HEARTBEAT; }
fn _2966() { let _: i32 = metaq::proto::remoting::own_request::CONTROLLER_RAFT; }
fn _2967() { let _: i32 = metaq::proto::remoting::own_request::COPY_USERS; }
fn _2968() { let _: i32 = metaq::proto::remoting::own_request::FORGET_OFFSETS; }
fn _2969() { let _: i32 = metaq::proto::remoting::own_request::GET_CHANGES; }
fn _2970() { let _: i32 = metaq::proto::remoting::own_request::GET_CONTROLLERS; }
fn _2971() { let _: i32 = metaq::proto::remoting::own_request::GET_DELETED_TOPICS; }
fn _2972() { let _: i32 = metaq::proto::remoting::own_request::GET_EXPIRED_QUEUES; }
fn _2973() { let _: i32 = metaq::proto::remoting::own_request::GET_GROUP_REPORT; }
fn _2974() { let _: i32 = metaq::proto::remoting::own_request::GET_GROUP_SUMMARIES; }
fn _2975() { let _: i32 = metaq::proto::remoting::own_request::GET_KEPT_OFFSETS; }
fn _2976() { let _: i32 = metaq::proto::remoting::own_request::GET_LITE_TOPICS; }
fn _2977() { let _: i32 = metaq::proto::remoting::own_request::GET_MESSAGE_STATES; }
fn _2978() { let _: i32 = metaq::proto::remoting::own_request::GET_QUEUE_LOCKS; }
fn _2979() { let _: i32 = metaq::proto::remoting::own_request::GET_RESUMED_TRANSACTIONS; }
fn _2980() { let _: i32 = metaq::proto::remoting::own_request::GET_STANDING; }
fn _2981() { let _: i32 = metaq::proto::remoting::own_request::GET_TIER_STATUS; }
fn _2982() { let _: i32 = metaq::proto::remoting::own_request::GET_TOPIC_REPORTS; }
fn _2983() { let _: i32 = metaq::proto::remoting::own_request::GET_UNROUTED_BROKERS; }
fn _2984() { let _: i32 = metaq::proto::remoting::own_request::GET_USAGE; }
fn _2985() { let _: i32 = metaq::proto::remoting::own_request::GET_WAITING_MESSAGES; }
fn _2986() { let _: i32 = metaq::proto::remoting::own_request::LEAVE_MASTER; }
fn _2987() { let _: i32 = metaq::proto::remoting::own_request::MARK_CHANGE; }
fn _2988() { let _: i32 = metaq::proto::remoting::own_request::ORDER_GROUP; }
fn _2989() { let _: i32 = metaq::proto::remoting::own_request::ORDER_TIER; }
fn _2990() { let _: i32 = metaq::proto::remoting::own_request::PROBE_PEERS; }
fn _2991() { let _: i32 = metaq::proto::remoting::own_request::PROMOTE_BROKER; }
fn _2992() { let _: i32 = metaq::proto::remoting::own_request::RELAY_LEAVE; }
fn _2993() { let _: i32 = metaq::proto::remoting::own_request::RELAY_OPEN; }
fn _2994() { let _: i32 = metaq::proto::remoting::own_request::RELAY_RETURN; }
fn _2995() { let _: i32 = metaq::proto::remoting::own_request::REPEAT_ACCESS_CHANGE; }
fn _2996() { let _: i32 = metaq::proto::remoting::own_request::REPORT_FENCED; }
fn _2997() { let _: i32 = metaq::proto::remoting::own_request::ROTATE_SECRET; }
fn _2998() { let _: i32 = metaq::proto::remoting::own_request::SUPERSEDE; }
fn _2999() { let _: i32 = metaq::proto::remoting::own_request::WAIT_ACCESS_CHANGE; }
fn _3000() { let _: i32 = metaq::proto::remoting::own_request::WAIT_METADATA_CHANGE; }
fn _3001() { let _: i32 = metaq::proto::remoting::own_request::WAIT_TABLE_CHANGE; }
fn _3002(a0: i32) { let _: Option<&'static str> = metaq::proto::remoting::own_request::name(a0); }
fn _3003() { let _: i32 = metaq::proto::remoting::request::ACK_MESSAGE; }
fn _3004() { let _: i32 = metaq::proto::remoting::request::ADD_WRITE_PERM_OF_BROKER; }
fn _3005() { let _: i32 = metaq::proto::remoting::request::AUTH_CREATE_ACL; }
fn _3006() { let _: i32 = metaq::proto::remoting::request::AUTH_CREATE_USER; }
fn _3007() { let _: i32 = metaq::proto::remoting::request::AUTH_DELETE_ACL; }
fn _3008() { let _: i32 = metaq::proto::remoting::request::AUTH_DELETE_USER; }
fn _3009() { let _: i32 = metaq::proto::remoting::request::AUTH_GET_ACL; }
fn _3010() { let _: i32 = metaq::proto::remoting::request::AUTH_GET_USER; }
fn _3011() { let _: i32 = metaq::proto::remoting::request::AUTH_LIST_ACL; }
fn _3012() { let _: i32 = metaq::proto::remoting::request::AUTH_LIST_USER; }
fn _3013() { let _: i32 = metaq::proto::remoting::request::AUTH_UPDATE_ACL; }
fn _3014() { let _: i32 = metaq::proto::remoting::request::AUTH_UPDATE_USER; }
fn _3015() { let _: i32 = metaq::proto::remoting::request::BATCH_ACK_MESSAGE; }
fn _3016() { let _: i32 = metaq::proto::remoting::request::BROKER_HEARTBEAT; }
fn _3017() { let _: i32 = metaq::proto::remoting::request::CHANGE_MESSAGE_INVISIBLETIME; }
fn _3018() { let _: i32 = metaq::proto::remoting::request::CHECK_CLIENT_CONFIG; }
fn _3019() { let _: i32 = metaq::proto::remoting::request::CHECK_TRANSACTION_STATE; }
fn _3020() { let _: i32 = metaq::proto::remoting::request::CLEAN_BROKER_DATA; }
fn _3021() { let _: i32 = metaq::proto::remoting::request::CLEAN_EXPIRED_CONSUMEQUEUE; }
fn _3022() { let _: i32 = metaq::proto::remoting::request::CLEAN_UNUSED_TOPIC; }
fn _3023() { let _: i32 = metaq::proto::remoting::request::CLONE_GROUP_OFFSET; }
fn _3024() { let _: i32 = metaq::proto::remoting::request::CONSUMER_SEND_MSG_BACK; }
fn _3025() { let _: i32 = metaq::proto::remoting::request::CONSUME_MESSAGE_DIRECTLY; }
fn _3026() { let _: i32 = metaq::proto::remoting::request::CONTROLLER_ELECT_MASTER; }
fn _3027() { let _: i32 = metaq::proto::remoting::request::CONTROLLER_GET_METADATA_INFO; }
fn _3028() { let _: i32 = metaq::proto::remoting::request::CONTROLLER_GET_SYNC_STATE_DATA; }
fn _3029() { let _: i32 = metaq::proto::remoting::request::DELETE_ACL_CONFIG; }
fn _3030() { let _: i32 = metaq::proto::remoting::request::DELETE_EXPIRED_COMMITLOG; }
fn _3031() { let _: i32 = metaq::proto::remoting::request::DELETE_KV_CONFIG; }
fn _3032() { let _: i32 = metaq::proto::remoting::request::DELETE_SUBSCRIPTIONGROUP; }
fn _3033() { let _: i32 = metaq::proto::remoting::request::DELETE_SUBSCRIPTION_GROUP_LIST; }
fn _3034() { let _: i32 = metaq::proto::remoting::request::DELETE_TOPIC_IN_BROKER; }
fn _3035() { let _: i32 = metaq::proto::remoting::request::DELETE_TOPIC_IN_BROKER_LIST; }
fn _3036() { let _: i32 = metaq::proto::remoting::request::DELETE_TOPIC_IN_NAMESRV; }
fn _3037() { let _: i32 = metaq::proto::remoting::request::END_TRANSACTION; }
fn _3038() { let _: i32 = metaq::proto::remoting::request::EXCHANGE_BROKER_HA_INFO; }
fn _3039() { let _: i32 = metaq::proto::remoting::request::GET_ALL_CONSUMER_OFFSET; }
fn _3040() { let _: i32 = metaq::proto::remoting::request::GET_ALL_DELAY_OFFSET; }
fn _3041() { let _: i32 = metaq::proto::remoting::request::GET_ALL_MESSAGE_REQUEST_MODE; }
fn _3042() { let _: i32 = metaq::proto::remoting::request::GET_ALL_PRODUCER_INFO; }
fn _3043() { let _: i32 = metaq::proto::remoting::request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG; }
fn _3044() { let _: i32 = metaq::proto::remoting::request::GET_ALL_TOPIC_CONFIG; }
fn _3045() { let _: i32 = metaq::proto::remoting::request::GET_ALL_TOPIC_LIST_FROM_NAMESERVER; }
fn _3046() { let _: i32 = metaq::proto::remoting::request::GET_BROKER_CLUSTER_ACL_CONFIG; }
fn _3047() { let _: i32 = metaq::proto::remoting::request::GET_BROKER_CLUSTER_ACL_INFO; }
fn _3048() { let _: i32 = metaq::proto::remoting::request::GET_BROKER_CLUSTER_INFO; }
fn _3049() { let _: i32 = metaq::proto::remoting::request::GET_BROKER_CONFIG; }
fn _3050() { let _: i32 = metaq::proto::remoting::request::GET_BROKER_CONSUME_STATS; }
fn _3051() { let _: i32 = metaq::proto::remoting::request::GET_BROKER_EPOCH_CACHE; }
fn _3052() { let _: i32 = metaq::proto::remoting::request::GET_BROKER_HA_STATUS; }
fn _3053() { let _: i32 = metaq::proto::remoting::request::GET_BROKER_MEMBER_GROUP; }
fn _3054() { let _: i32 = metaq::proto::remoting::request::GET_BROKER_RUNTIME_INFO; }
fn _3055() { let _: i32 = metaq::proto::remoting::request::GET_CONSUMER_CONNECTION_LIST; }
fn _3056() { let _: i32 = metaq::proto::remoting::request::GET_CONSUMER_LIST_BY_GROUP; }
fn _3057() { let _: i32 = metaq::proto::remoting::request::GET_CONSUMER_RUNNING_INFO; }
fn _3058() { let _: i32 = metaq::proto::remoting::request::GET_CONSUMER_STATUS_FROM_CLIENT; }
fn _3059() { let _: i32 = metaq::proto::remoting::request::GET_CONSUME_STATS; }
fn _3060() { let _: i32 = metaq::proto::remoting::request::GET_EARLIEST_MSG_STORETIME; }
fn _3061() { let _: i32 = metaq::proto::remoting::request::GET_HAS_UNIT_SUB_TOPIC_LIST; }
fn _3062() { let _: i32 = metaq::proto::remoting::request::GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST; }
fn _3063() { let _: i32 = metaq::proto::remoting::request::GET_KVLIST_BY_NAMESPACE; }
fn _3064() { let _: i32 = metaq::proto::remoting::request::GET_KV_CONFIG; }
fn _3065() { let _: i32 = metaq::proto::remoting::request::GET_MAX_OFFSET; }
fn _3066() { let _: i32 = metaq::proto::remoting::request::GET_MIN_OFFSET; }
fn _3067() { let _: i32 = metaq::proto::remoting::request::GET_NAMESRV_CONFIG; }
fn _3068() { let _: i32 = metaq::proto::remoting::request::GET_PRODUCER_CONNECTION_LIST; }
fn _3069() { let _: i32 = metaq::proto::remoting::request::GET_ROUTEINFO_BY_TOPIC; }
fn _3070() { let _: i32 = metaq::proto::remoting::request::GET_SUBSCRIPTIONGROUP_CONFIG; }
fn _3071() { let _: i32 = metaq::proto::remoting::request::GET_SYSTEM_TOPIC_LIST_FROM_BROKER; }
fn _3072() { let _: i32 = metaq::proto::remoting::request::GET_SYSTEM_TOPIC_LIST_FROM_NS; }
fn _3073() { let _: i32 = metaq::proto::remoting::request::GET_TIMER_CHECK_POINT; }
fn _3074() { let _: i32 = metaq::proto::remoting::request::GET_TIMER_METRICS; }
fn _3075() { let _: i32 = metaq::proto::remoting::request::GET_TOPICS_BY_CLUSTER; }
fn _3076() { let _: i32 = metaq::proto::remoting::request::GET_TOPIC_CONFIG; }
fn _3077() { let _: i32 = metaq::proto::remoting::request::GET_TOPIC_STATS_INFO; }
fn _3078() { let _: i32 = metaq::proto::remoting::request::GET_UNIT_TOPIC_LIST; }
fn _3079() { let _: i32 = metaq::proto::remoting::request::HEART_BEAT; }
fn _3080() { let _: i32 = metaq::proto::remoting::request::INVOKE_BROKER_TO_GET_CONSUMER_STATUS; }
fn _3081() { let _: i32 = metaq::proto::remoting::request::INVOKE_BROKER_TO_RESET_OFFSET; }
fn _3082() { let _: i32 = metaq::proto::remoting::request::LITE_PULL_MESSAGE; }
fn _3083() { let _: i32 = metaq::proto::remoting::request::LITE_SUBSCRIPTION_CTL; }
fn _3084() { let _: i32 = metaq::proto::remoting::request::LOCK_BATCH_MQ; }
fn _3085() { let _: i32 = metaq::proto::remoting::request::NOTIFICATION; }
fn _3086() { let _: i32 = metaq::proto::remoting::request::NOTIFY_CONSUMER_IDS_CHANGED; }
fn _3087() { let _: i32 = metaq::proto::remoting::request::NOTIFY_MIN_BROKER_ID_CHANGE; }
fn _3088() { let _: i32 = metaq::proto::remoting::request::NOTIFY_UNSUBSCRIBE_LITE; }
fn _3089() { let _: i32 = metaq::proto::remoting::request::PEEK_MESSAGE; }
fn _3090() { let _: i32 = metaq::proto::remoting::request::POLLING_INFO; }
fn _3091() { let _: i32 = metaq::proto::remoting::request::POP_LITE_MESSAGE; }
fn _3092() { let _: i32 = metaq::proto::remoting::request::POP_MESSAGE; }
fn _3093() { let _: i32 = metaq::proto::remoting::request::POP_ROLLBACK; }
fn _3094() { let _: i32 = metaq::proto::remoting::request::PULL_MESSAGE; }
fn _3095() { let _: i32 = metaq::proto::remoting::request::PUSH_REPLY_MESSAGE_TO_CLIENT; }
fn _3096() { let _: i32 = metaq::proto::remoting::request::PUT_KV_CONFIG; }
fn _3097() { let _: i32 = metaq::proto::remoting::request::QUERY_ASSIGNMENT; }
fn _3098() { let _: i32 = metaq::proto::remoting::request::QUERY_CONSUMER_OFFSET; }
fn _3099() { let _: i32 = metaq::proto::remoting::request::QUERY_CONSUME_QUEUE; }
fn _3100() { let _: i32 = metaq::proto::remoting::request::QUERY_CONSUME_TIME_SPAN; }
fn _3101() { let _: i32 = metaq::proto::remoting::request::QUERY_CORRECTION_OFFSET; }
fn _3102() { let _: i32 = metaq::proto::remoting::request::QUERY_DATA_VERSION; }
fn _3103() { let _: i32 = metaq::proto::remoting::request::QUERY_MESSAGE; }
fn _3104() { let _: i32 = metaq::proto::remoting::request::QUERY_SUBSCRIPTION_BY_CONSUMER; }
fn _3105() { let _: i32 = metaq::proto::remoting::request::QUERY_TOPICS_BY_CONSUMER; }
fn _3106() { let _: i32 = metaq::proto::remoting::request::QUERY_TOPIC_CONSUME_BY_WHO; }
fn _3107() { let _: i32 = metaq::proto::remoting::request::RECALL_MESSAGE; }
fn _3108() { let _: i32 = metaq::proto::remoting::request::REGISTER_BROKER; }
fn _3109() { let _: i32 = metaq::proto::remoting::request::REGISTER_TOPIC_IN_NAMESRV; }
fn _3110() { let _: i32 = metaq::proto::remoting::request::RESET_CONSUMER_CLIENT_OFFSET; }
fn _3111() { let _: i32 = metaq::proto::remoting::request::RESET_MASTER_FLUSH_OFFSET; }
fn _3112() { let _: i32 = metaq::proto::remoting::request::RESUME_CHECK_HALF_MESSAGE; }
fn _3113() { let _: i32 = metaq::proto::remoting::request::SEARCH_OFFSET_BY_TIMESTAMP; }
fn _3114() { let _: i32 = metaq::proto::remoting::request::SEND_BATCH_MESSAGE; }
fn _3115() { let _: i32 = metaq::proto::remoting::request::SEND_MESSAGE; }
fn _3116() { let _: i32 = metaq::proto::remoting::request::SEND_MESSAGE_V2; }
fn _3117() { let _: i32 = metaq::proto::remoting::request::SEND_REPLY_MESSAGE; }
fn _3118() { let _: i32 = metaq::proto::remoting::request::SEND_REPLY_MESSAGE_V2; }
fn _3119() { let _: i32 = metaq::proto::remoting::request::SET_MESSAGE_REQUEST_MODE; }
fn _3120() { let _: i32 = metaq::proto::remoting::request::UNLOCK_BATCH_MQ; }
fn _3121() { let _: i32 = metaq::proto::remoting::request::UNREGISTER_BROKER; }
fn _3122() { let _: i32 = metaq::proto::remoting::request::UNREGISTER_CLIENT; }
fn _3123() { let _: i32 = metaq::proto::remoting::request::UPDATE_AND_CREATE_ACL_CONFIG; }
fn _3124() { let _: i32 = metaq::proto::remoting::request::UPDATE_AND_CREATE_STATIC_TOPIC; }
fn _3125() { let _: i32 = metaq::proto::remoting::request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP; }
fn _3126() { let _: i32 = metaq::proto::remoting::request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST; }
fn _3127() { let _: i32 = metaq::proto::remoting::request::UPDATE_AND_CREATE_TOPIC; }
fn _3128() { let _: i32 = metaq::proto::remoting::request::UPDATE_AND_CREATE_TOPIC_LIST; }
fn _3129() { let _: i32 = metaq::proto::remoting::request::UPDATE_AND_GET_GROUP_FORBIDDEN; }
fn _3130() { let _: i32 = metaq::proto::remoting::request::UPDATE_BROKER_CONFIG; }
fn _3131() { let _: i32 = metaq::proto::remoting::request::UPDATE_CONSUMER_OFFSET; }
fn _3132() { let _: i32 = metaq::proto::remoting::request::UPDATE_GLOBAL_WHITE_ADDRS_CONFIG; }
fn _3133() { let _: i32 = metaq::proto::remoting::request::UPDATE_NAMESRV_CONFIG; }
fn _3134() { let _: i32 = metaq::proto::remoting::request::VIEW_BROKER_STATS_DATA; }
fn _3135() { let _: i32 = metaq::proto::remoting::request::VIEW_MESSAGE_BY_ID; }
fn _3136() { let _: i32 = metaq::proto::remoting::request::WIPE_WRITE_PERM_OF_BROKER; }
fn _3137(a0: i32) { let _: Option<&'static str> = metaq::proto::remoting::request::name(a0); }
fn _3138<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::AddWritePermOfBroker<'a> = metaq::proto::remoting::requests::AddWritePermOfBroker { broker_name: a0 }; }
fn _3139<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::AddWritePermOfBroker<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::AddWritePermOfBroker<'a>>::decode(a0); }
fn _3140<'a>(a0: &metaq::proto::remoting::requests::AddWritePermOfBroker<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::AddWritePermOfBroker<'a>>::encode(a0, a1); }
fn _3141<'a>() where metaq::proto::remoting::requests::AddWritePermOfBroker<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3142(a0: i32) { let _: metaq::proto::remoting::requests::AddWritePermOfBrokerResponse = metaq::proto::remoting::requests::AddWritePermOfBrokerResponse { add_topic_count: a0 }; }
fn _3143(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::AddWritePermOfBrokerResponse, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::AddWritePermOfBrokerResponse>::decode(a0); }
fn _3144(a0: &metaq::proto::remoting::requests::AddWritePermOfBrokerResponse, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::AddWritePermOfBrokerResponse>::encode(a0, a1); }
fn _3145() where metaq::proto::remoting::requests::AddWritePermOfBrokerResponse: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3146(v: metaq::proto::remoting::requests::BoundaryType) { use metaq::proto::remoting::requests::BoundaryType as E; match v { E::Lower { .. } | E::Upper { .. } => () } }
fn _3147() where metaq::proto::remoting::requests::BoundaryType: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3148<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: std::borrow::Cow<'a, str>, a3: Option<i64>, a4: Option<i32>, a5: Option<i64>, a6: Option<i64>, a7: Option<i64>, a8: Option<i32>) { let _: metaq::proto::remoting::requests::BrokerHeartbeat<'a> = metaq::proto::remoting::requests::BrokerHeartbeat { cluster_name: a0, broker_addr: a1, broker_name: a2, broker_id: a3, epoch: a4, max_offset: a5, confirm_offset: a6, heartbeat_timeout_millis: a7, election_priority: a8 }; }
fn _3149<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::BrokerHeartbeat<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::BrokerHeartbeat<'a>>::decode(a0); }
fn _3150<'a>(a0: &metaq::proto::remoting::requests::BrokerHeartbeat<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::BrokerHeartbeat<'a>>::encode(a0, a1); }
fn _3151<'a>() where metaq::proto::remoting::requests::BrokerHeartbeat<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3152<'a>(a0: Option<std::borrow::Cow<'a, str>>, a1: i64, a2: i64, a3: Option<std::borrow::Cow<'a, str>>, a4: Option<std::borrow::Cow<'a, str>>, a5: Option<std::borrow::Cow<'a, str>>, a6: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::CheckTransactionState<'a> = metaq::proto::remoting::requests::CheckTransactionState { topic: a0, tran_state_table_offset: a1, commit_log_offset: a2, msg_id: a3, transaction_id: a4, offset_msg_id: a5, broker_name: a6 }; }
fn _3153<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::CheckTransactionState<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::CheckTransactionState<'a>>::decode(a0); }
fn _3154<'a>(a0: &metaq::proto::remoting::requests::CheckTransactionState<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::CheckTransactionState<'a>>::encode(a0, a1); }
fn _3155<'a>() where metaq::proto::remoting::requests::CheckTransactionState<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3156<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: Option<std::borrow::Cow<'a, str>>, a3: bool) { let _: metaq::proto::remoting::requests::CloneGroupOffset<'a> = metaq::proto::remoting::requests::CloneGroupOffset { src_group: a0, dest_group: a1, topic: a2, offline: a3 }; }
fn _3157<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::CloneGroupOffset<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::CloneGroupOffset<'a>>::decode(a0); }
fn _3158<'a>(a0: &metaq::proto::remoting::requests::CloneGroupOffset<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::CloneGroupOffset<'a>>::encode(a0, a1); }
fn _3159<'a>() where metaq::proto::remoting::requests::CloneGroupOffset<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3160<'a>(a0: std::borrow::Cow<'a, str>, a1: Option<std::borrow::Cow<'a, str>>, a2: Option<std::borrow::Cow<'a, str>>, a3: Option<std::borrow::Cow<'a, str>>, a4: Option<std::borrow::Cow<'a, str>>, a5: Option<i32>, a6: Option<i32>) { let _: metaq::proto::remoting::requests::ConsumeMessageDirectly<'a> = metaq::proto::remoting::requests::ConsumeMessageDirectly { consumer_group: a0, client_id: a1, msg_id: a2, topic: a3, broker_name: a4, topic_sys_flag: a5, group_sys_flag: a6 }; }
fn _3161<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::ConsumeMessageDirectly<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::ConsumeMessageDirectly<'a>>::decode(a0); }
fn _3162<'a>(a0: &metaq::proto::remoting::requests::ConsumeMessageDirectly<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::ConsumeMessageDirectly<'a>>::encode(a0, a1); }
fn _3163<'a>() where metaq::proto::remoting::requests::ConsumeMessageDirectly<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3164<'a>(a0: i64, a1: std::borrow::Cow<'a, str>, a2: i32, a3: Option<std::borrow::Cow<'a, str>>, a4: Option<std::borrow::Cow<'a, str>>, a5: bool, a6: Option<i32>) { let _: metaq::proto::remoting::requests::ConsumerSendMsgBack<'a> = metaq::proto::remoting::requests::ConsumerSendMsgBack { offset: a0, group: a1, delay_level: a2, origin_msg_id: a3, origin_topic: a4, unit_mode: a5, max_reconsume_times: a6 }; }
fn _3165<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::ConsumerSendMsgBack<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::ConsumerSendMsgBack<'a>>::decode(a0); }
fn _3166<'a>(a0: &metaq::proto::remoting::requests::ConsumerSendMsgBack<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::ConsumerSendMsgBack<'a>>::encode(a0, a1); }
fn _3167<'a>() where metaq::proto::remoting::requests::ConsumerSendMsgBack<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3168<'a>(a0: Option<std::borrow::Cow<'a, str>>, a1: Option<std::borrow::Cow<'a, str>>, a2: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::Credentials<'a> = metaq::proto::remoting::requests::Credentials { access_key: a0, signature: a1, security_token: a2 }; }
fn _3169<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::Credentials<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::Credentials<'a>>::decode(a0); }
fn _3170<'a>(a0: &metaq::proto::remoting::requests::Credentials<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::Credentials<'a>>::encode(a0, a1); }
fn _3171<'a>() where metaq::proto::remoting::requests::Credentials<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3172<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::DeleteKvConfig<'a> = metaq::proto::remoting::requests::DeleteKvConfig { namespace: a0, key: a1 }; }
fn _3173<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::DeleteKvConfig<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::DeleteKvConfig<'a>>::decode(a0); }
fn _3174<'a>(a0: &metaq::proto::remoting::requests::DeleteKvConfig<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::DeleteKvConfig<'a>>::encode(a0, a1); }
fn _3175<'a>() where metaq::proto::remoting::requests::DeleteKvConfig<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3176<'a>(a0: std::borrow::Cow<'a, str>, a1: bool) { let _: metaq::proto::remoting::requests::DeleteSubscriptionGroup<'a> = metaq::proto::remoting::requests::DeleteSubscriptionGroup { group_name: a0, clean_offset: a1 }; }
fn _3177<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::DeleteSubscriptionGroup<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::DeleteSubscriptionGroup<'a>>::decode(a0); }
fn _3178<'a>(a0: &metaq::proto::remoting::requests::DeleteSubscriptionGroup<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::DeleteSubscriptionGroup<'a>>::encode(a0, a1); }
fn _3179<'a>() where metaq::proto::remoting::requests::DeleteSubscriptionGroup<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3180<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::DeleteTopicInBroker<'a> = metaq::proto::remoting::requests::DeleteTopicInBroker { topic: a0 }; }
fn _3181<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::DeleteTopicInBroker<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::DeleteTopicInBroker<'a>>::decode(a0); }
fn _3182<'a>(a0: &metaq::proto::remoting::requests::DeleteTopicInBroker<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::DeleteTopicInBroker<'a>>::encode(a0, a1); }
fn _3183<'a>() where metaq::proto::remoting::requests::DeleteTopicInBroker<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3184<'a>(a0: std::borrow::Cow<'a, str>, a1: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::DeleteTopicInNamesrv<'a> = metaq::proto::remoting::requests::DeleteTopicInNamesrv { topic: a0, cluster_name: a1 }; }
fn _3185<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::DeleteTopicInNamesrv<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::DeleteTopicInNamesrv<'a>>::decode(a0); }
fn _3186<'a>(a0: &metaq::proto::remoting::requests::DeleteTopicInNamesrv<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::DeleteTopicInNamesrv<'a>>::encode(a0, a1); }
fn _3187<'a>() where metaq::proto::remoting::requests::DeleteTopicInNamesrv<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3188<'a>(a0: Option<std::borrow::Cow<'a, str>>, a1: std::borrow::Cow<'a, str>, a2: i64, a3: i64, a4: i32, a5: bool, a6: Option<std::borrow::Cow<'a, str>>, a7: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::EndTransaction<'a> = metaq::proto::remoting::requests::EndTransaction { topic: a0, producer_group: a1, tran_state_table_offset: a2, commit_log_offset: a3, commit_or_rollback: a4, from_transaction_check: a5, msg_id: a6, transaction_id: a7 }; }
fn _3189<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::EndTransaction<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::EndTransaction<'a>>::decode(a0); }
fn _3190<'a>(a0: &metaq::proto::remoting::requests::EndTransaction<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::EndTransaction<'a>>::encode(a0, a1); }
fn _3191<'a>() where metaq::proto::remoting::requests::EndTransaction<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3192<'a>(a0: Option<std::borrow::Cow<'a, str>>, a1: Option<i64>, a2: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::ExchangeBrokerHaInfo<'a> = metaq::proto::remoting::requests::ExchangeBrokerHaInfo { master_ha_address: a0, master_flush_offset: a1, master_address: a2 }; }
fn _3193<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::ExchangeBrokerHaInfo<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::ExchangeBrokerHaInfo<'a>>::decode(a0); }
fn _3194<'a>(a0: &metaq::proto::remoting::requests::ExchangeBrokerHaInfo<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::ExchangeBrokerHaInfo<'a>>::encode(a0, a1); }
fn _3195<'a>() where metaq::proto::remoting::requests::ExchangeBrokerHaInfo<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3196(v: metaq::proto::remoting::requests::ForbiddenType) { use metaq::proto::remoting::requests::ForbiddenType as E; match v { E::Broker { .. } | E::Group { .. } | E::Topic { .. } | E::Broadcasting { .. } | E::Subscription { .. } => () } }
fn _3197() { let _ = metaq::proto::remoting::requests::ForbiddenType::NAME; }
fn _3198() where metaq::proto::remoting::requests::ForbiddenType: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3199<'a>(a0: Option<i32>, a1: Option<std::borrow::Cow<'a, str>>, a2: Option<i32>) { let _: metaq::proto::remoting::requests::GetAllSubscriptionGroupConfig<'a> = metaq::proto::remoting::requests::GetAllSubscriptionGroupConfig { group_seq: a0, data_version: a1, max_group_num: a2 }; }
fn _3200<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetAllSubscriptionGroupConfig<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetAllSubscriptionGroupConfig<'a>>::decode(a0); }
fn _3201<'a>(a0: &metaq::proto::remoting::requests::GetAllSubscriptionGroupConfig<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetAllSubscriptionGroupConfig<'a>>::encode(a0, a1); }
fn _3202<'a>() where metaq::proto::remoting::requests::GetAllSubscriptionGroupConfig<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3203<'a>(a0: Option<i32>, a1: Option<std::borrow::Cow<'a, str>>, a2: Option<i32>) { let _: metaq::proto::remoting::requests::GetAllTopicConfig<'a> = metaq::proto::remoting::requests::GetAllTopicConfig { topic_seq: a0, data_version: a1, max_topic_num: a2 }; }
fn _3204<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetAllTopicConfig<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetAllTopicConfig<'a>>::decode(a0); }
fn _3205<'a>(a0: &metaq::proto::remoting::requests::GetAllTopicConfig<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetAllTopicConfig<'a>>::encode(a0, a1); }
fn _3206<'a>() where metaq::proto::remoting::requests::GetAllTopicConfig<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3207<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::GetBrokerConfigResponse<'a> = metaq::proto::remoting::requests::GetBrokerConfigResponse { version: a0 }; }
fn _3208<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetBrokerConfigResponse<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetBrokerConfigResponse<'a>>::decode(a0); }
fn _3209<'a>(a0: &metaq::proto::remoting::requests::GetBrokerConfigResponse<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetBrokerConfigResponse<'a>>::encode(a0, a1); }
fn _3210<'a>() where metaq::proto::remoting::requests::GetBrokerConfigResponse<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3211(a0: bool) { let _: metaq::proto::remoting::requests::GetBrokerConsumeStats = metaq::proto::remoting::requests::GetBrokerConsumeStats { is_order: a0 }; }
fn _3212(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::GetBrokerConsumeStats, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetBrokerConsumeStats>::decode(a0); }
fn _3213(a0: &metaq::proto::remoting::requests::GetBrokerConsumeStats, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetBrokerConsumeStats>::encode(a0, a1); }
fn _3214() where metaq::proto::remoting::requests::GetBrokerConsumeStats: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3215<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::GetBrokerMemberGroup<'a> = metaq::proto::remoting::requests::GetBrokerMemberGroup { cluster_name: a0, broker_name: a1 }; }
fn _3216<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetBrokerMemberGroup<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetBrokerMemberGroup<'a>>::decode(a0); }
fn _3217<'a>(a0: &metaq::proto::remoting::requests::GetBrokerMemberGroup<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetBrokerMemberGroup<'a>>::encode(a0, a1); }
fn _3218<'a>() where metaq::proto::remoting::requests::GetBrokerMemberGroup<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3219<'a>(a0: std::borrow::Cow<'a, str>, a1: Option<std::borrow::Cow<'a, str>>, a2: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::GetConsumeStats<'a> = metaq::proto::remoting::requests::GetConsumeStats { consumer_group: a0, topic: a1, topic_list: a2 }; }
fn _3220<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetConsumeStats<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetConsumeStats<'a>>::decode(a0); }
fn _3221<'a>(a0: &metaq::proto::remoting::requests::GetConsumeStats<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetConsumeStats<'a>>::encode(a0, a1); }
fn _3222<'a>() where metaq::proto::remoting::requests::GetConsumeStats<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3223<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::GetConsumerConnectionList<'a> = metaq::proto::remoting::requests::GetConsumerConnectionList { consumer_group: a0 }; }
fn _3224<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetConsumerConnectionList<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetConsumerConnectionList<'a>>::decode(a0); }
fn _3225<'a>(a0: &metaq::proto::remoting::requests::GetConsumerConnectionList<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetConsumerConnectionList<'a>>::encode(a0, a1); }
fn _3226<'a>() where metaq::proto::remoting::requests::GetConsumerConnectionList<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3227<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::GetConsumerListByGroup<'a> = metaq::proto::remoting::requests::GetConsumerListByGroup { consumer_group: a0 }; }
fn _3228<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetConsumerListByGroup<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetConsumerListByGroup<'a>>::decode(a0); }
fn _3229<'a>(a0: &metaq::proto::remoting::requests::GetConsumerListByGroup<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetConsumerListByGroup<'a>>::encode(a0, a1); }
fn _3230<'a>() where metaq::proto::remoting::requests::GetConsumerListByGroup<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3231<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: bool) { let _: metaq::proto::remoting::requests::GetConsumerRunningInfo<'a> = metaq::proto::remoting::requests::GetConsumerRunningInfo { consumer_group: a0, client_id: a1, jstack_enable: a2 }; }
fn _3232<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetConsumerRunningInfo<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetConsumerRunningInfo<'a>>::decode(a0); }
fn _3233<'a>(a0: &metaq::proto::remoting::requests::GetConsumerRunningInfo<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetConsumerRunningInfo<'a>>::encode(a0, a1); }
fn _3234<'a>() where metaq::proto::remoting::requests::GetConsumerRunningInfo<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3235<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::GetConsumerStatus<'a> = metaq::proto::remoting::requests::GetConsumerStatus { topic: a0, group: a1, client_addr: a2 }; }
fn _3236<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetConsumerStatus<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetConsumerStatus<'a>>::decode(a0); }
fn _3237<'a>(a0: &metaq::proto::remoting::requests::GetConsumerStatus<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetConsumerStatus<'a>>::encode(a0, a1); }
fn _3238<'a>() where metaq::proto::remoting::requests::GetConsumerStatus<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3239<'a>(a0: std::borrow::Cow<'a, str>, a1: i32) { let _: metaq::proto::remoting::requests::GetEarliestMsgStoretime<'a> = metaq::proto::remoting::requests::GetEarliestMsgStoretime { topic: a0, queue_id: a1 }; }
fn _3240<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetEarliestMsgStoretime<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetEarliestMsgStoretime<'a>>::decode(a0); }
fn _3241<'a>(a0: &metaq::proto::remoting::requests::GetEarliestMsgStoretime<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetEarliestMsgStoretime<'a>>::encode(a0, a1); }
fn _3242<'a>() where metaq::proto::remoting::requests::GetEarliestMsgStoretime<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3243<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::GetKvConfig<'a> = metaq::proto::remoting::requests::GetKvConfig { namespace: a0, key: a1 }; }
fn _3244<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetKvConfig<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetKvConfig<'a>>::decode(a0); }
fn _3245<'a>(a0: &metaq::proto::remoting::requests::GetKvConfig<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetKvConfig<'a>>::encode(a0, a1); }
fn _3246<'a>() where metaq::proto::remoting::requests::GetKvConfig<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3247<'a>(a0: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::GetKvConfigResponse<'a> = metaq::proto::remoting::requests::GetKvConfigResponse { value: a0 }; }
fn _3248<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetKvConfigResponse<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetKvConfigResponse<'a>>::decode(a0); }
fn _3249<'a>(a0: &metaq::proto::remoting::requests::GetKvConfigResponse<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetKvConfigResponse<'a>>::encode(a0, a1); }
fn _3250<'a>() where metaq::proto::remoting::requests::GetKvConfigResponse<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3251<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::GetKvListByNamespace<'a> = metaq::proto::remoting::requests::GetKvListByNamespace { namespace: a0 }; }
fn _3252<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetKvListByNamespace<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetKvListByNamespace<'a>>::decode(a0); }
fn _3253<'a>(a0: &metaq::proto::remoting::requests::GetKvListByNamespace<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetKvListByNamespace<'a>>::encode(a0, a1); }
fn _3254<'a>() where metaq::proto::remoting::requests::GetKvListByNamespace<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3255<'a>(a0: std::borrow::Cow<'a, str>, a1: i32, a2: bool) { let _: metaq::proto::remoting::requests::GetMaxOffset<'a> = metaq::proto::remoting::requests::GetMaxOffset { topic: a0, queue_id: a1, committed: a2 }; }
fn _3256<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetMaxOffset<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetMaxOffset<'a>>::decode(a0); }
fn _3257<'a>(a0: &metaq::proto::remoting::requests::GetMaxOffset<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetMaxOffset<'a>>::encode(a0, a1); }
fn _3258<'a>() where metaq::proto::remoting::requests::GetMaxOffset<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3259<'a>(a0: std::borrow::Cow<'a, str>, a1: i32) { let _: metaq::proto::remoting::requests::GetMinOffset<'a> = metaq::proto::remoting::requests::GetMinOffset { topic: a0, queue_id: a1 }; }
fn _3260<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetMinOffset<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetMinOffset<'a>>::decode(a0); }
fn _3261<'a>(a0: &metaq::proto::remoting::requests::GetMinOffset<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetMinOffset<'a>>::encode(a0, a1); }
fn _3262<'a>() where metaq::proto::remoting::requests::GetMinOffset<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3263<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::GetProducerConnectionList<'a> = metaq::proto::remoting::requests::GetProducerConnectionList { producer_group: a0 }; }
fn _3264<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetProducerConnectionList<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetProducerConnectionList<'a>>::decode(a0); }
fn _3265<'a>(a0: &metaq::proto::remoting::requests::GetProducerConnectionList<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetProducerConnectionList<'a>>::encode(a0, a1); }
fn _3266<'a>() where metaq::proto::remoting::requests::GetProducerConnectionList<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3267<'a>(a0: std::borrow::Cow<'a, str>, a1: Option<bool>) { let _: metaq::proto::remoting::requests::GetRouteInfoByTopic<'a> = metaq::proto::remoting::requests::GetRouteInfoByTopic { topic: a0, accept_standard_json_only: a1 }; }
fn _3268<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetRouteInfoByTopic<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetRouteInfoByTopic<'a>>::decode(a0); }
fn _3269<'a>(a0: &metaq::proto::remoting::requests::GetRouteInfoByTopic<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetRouteInfoByTopic<'a>>::encode(a0, a1); }
fn _3270<'a>() where metaq::proto::remoting::requests::GetRouteInfoByTopic<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3271<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::GetSubscriptionGroupConfig<'a> = metaq::proto::remoting::requests::GetSubscriptionGroupConfig { group: a0 }; }
fn _3272<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetSubscriptionGroupConfig<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetSubscriptionGroupConfig<'a>>::decode(a0); }
fn _3273<'a>(a0: &metaq::proto::remoting::requests::GetSubscriptionGroupConfig<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetSubscriptionGroupConfig<'a>>::encode(a0, a1); }
fn _3274<'a>() where metaq::proto::remoting::requests::GetSubscriptionGroupConfig<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3275<'a>(a0: std::borrow::Cow<'a, str>, a1: Option<bool>) { let _: metaq::proto::remoting::requests::GetTopicConfig<'a> = metaq::proto::remoting::requests::GetTopicConfig { topic: a0, logical: a1 }; }
fn _3276<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetTopicConfig<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetTopicConfig<'a>>::decode(a0); }
fn _3277<'a>(a0: &metaq::proto::remoting::requests::GetTopicConfig<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetTopicConfig<'a>>::encode(a0, a1); }
fn _3278<'a>() where metaq::proto::remoting::requests::GetTopicConfig<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3279<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::GetTopicStatsInfo<'a> = metaq::proto::remoting::requests::GetTopicStatsInfo { topic: a0 }; }
fn _3280<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetTopicStatsInfo<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetTopicStatsInfo<'a>>::decode(a0); }
fn _3281<'a>(a0: &metaq::proto::remoting::requests::GetTopicStatsInfo<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetTopicStatsInfo<'a>>::encode(a0, a1); }
fn _3282<'a>() where metaq::proto::remoting::requests::GetTopicStatsInfo<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3283<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::GetTopicsByCluster<'a> = metaq::proto::remoting::requests::GetTopicsByCluster { cluster: a0 }; }
fn _3284<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::GetTopicsByCluster<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::GetTopicsByCluster<'a>>::decode(a0); }
fn _3285<'a>(a0: &metaq::proto::remoting::requests::GetTopicsByCluster<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::GetTopicsByCluster<'a>>::encode(a0, a1); }
fn _3286<'a>() where metaq::proto::remoting::requests::GetTopicsByCluster<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3287(a0: Option<bool>, a1: Option<bool>) { let _: metaq::proto::remoting::requests::HeartbeatResponse = metaq::proto::remoting::requests::HeartbeatResponse { is_support_heart_beat_v2: a0, is_sub_change: a1 }; }
fn _3288(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::HeartbeatResponse, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::HeartbeatResponse>::decode(a0); }
fn _3289(a0: &metaq::proto::remoting::requests::HeartbeatResponse, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::HeartbeatResponse>::encode(a0, a1); }
fn _3290() where metaq::proto::remoting::requests::HeartbeatResponse: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3291(a0: i64, a1: i32, a2: i64) { let _: metaq::proto::remoting::requests::KeptOffsetsResponse = metaq::proto::remoting::requests::KeptOffsetsResponse { confirmed: a0, epoch: a1, end: a2 }; }
fn _3292(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::KeptOffsetsResponse, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::KeptOffsetsResponse>::decode(a0); }
fn _3293(a0: &metaq::proto::remoting::requests::KeptOffsetsResponse, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::KeptOffsetsResponse>::encode(a0, a1); }
fn _3294() where metaq::proto::remoting::requests::KeptOffsetsResponse: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3295(a0: i64) { let _: metaq::proto::remoting::requests::LeaveMasterResponse = metaq::proto::remoting::requests::LeaveMasterResponse { end: a0 }; }
fn _3296(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::LeaveMasterResponse, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::LeaveMasterResponse>::decode(a0); }
fn _3297(a0: &metaq::proto::remoting::requests::LeaveMasterResponse, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::LeaveMasterResponse>::encode(a0, a1); }
fn _3298() where metaq::proto::remoting::requests::LeaveMasterResponse: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3299(a0: i64, a1: i64, a2: i64, a3: i64, a4: i64, a5: i64, a6: i64) { let _: metaq::proto::remoting::requests::MetadataMarks = metaq::proto::remoting::requests::MetadataMarks { incarnation: a0, topics: a1, groups: a2, offsets: a3, delays: a4, min_phy_offset: a5, broker_id: a6 }; }
fn _3300(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::MetadataMarks, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::MetadataMarks>::decode(a0); }
fn _3301(a0: &metaq::proto::remoting::requests::MetadataMarks, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::MetadataMarks>::encode(a0, a1); }
fn _3302() where metaq::proto::remoting::requests::MetadataMarks: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3303<'a>(a0: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::NextPage<'a> = metaq::proto::remoting::requests::NextPage { next_key: a0 }; }
fn _3304<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::NextPage<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::NextPage<'a>>::decode(a0); }
fn _3305<'a>(a0: &metaq::proto::remoting::requests::NextPage<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::NextPage<'a>>::encode(a0, a1); }
fn _3306<'a>() where metaq::proto::remoting::requests::NextPage<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3307<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::NotifyConsumerIdsChanged<'a> = metaq::proto::remoting::requests::NotifyConsumerIdsChanged { consumer_group: a0 }; }
fn _3308<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::NotifyConsumerIdsChanged<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::NotifyConsumerIdsChanged<'a>>::decode(a0); }
fn _3309<'a>(a0: &metaq::proto::remoting::requests::NotifyConsumerIdsChanged<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::NotifyConsumerIdsChanged<'a>>::encode(a0, a1); }
fn _3310<'a>() where metaq::proto::remoting::requests::NotifyConsumerIdsChanged<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3311<'a>(a0: Option<i64>, a1: Option<std::borrow::Cow<'a, str>>, a2: Option<std::borrow::Cow<'a, str>>, a3: Option<std::borrow::Cow<'a, str>>, a4: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::NotifyMinBrokerIdChange<'a> = metaq::proto::remoting::requests::NotifyMinBrokerIdChange { min_broker_id: a0, broker_name: a1, min_broker_addr: a2, offline_broker_addr: a3, ha_broker_addr: a4 }; }
fn _3312<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::NotifyMinBrokerIdChange<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::NotifyMinBrokerIdChange<'a>>::decode(a0); }
fn _3313<'a>(a0: &metaq::proto::remoting::requests::NotifyMinBrokerIdChange<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::NotifyMinBrokerIdChange<'a>>::encode(a0, a1); }
fn _3314<'a>() where metaq::proto::remoting::requests::NotifyMinBrokerIdChange<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3315(a0: i64) { let _: metaq::proto::remoting::requests::OffsetResponse = metaq::proto::remoting::requests::OffsetResponse { offset: a0 }; }
fn _3316(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::OffsetResponse, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::OffsetResponse>::decode(a0); }
fn _3317(a0: &metaq::proto::remoting::requests::OffsetResponse, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::OffsetResponse>::encode(a0, a1); }
fn _3318() where metaq::proto::remoting::requests::OffsetResponse: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3319(a0: bool, a1: bool) { let _: metaq::proto::remoting::requests::PromoteBroker = metaq::proto::remoting::requests::PromoteBroker { despite_master: a0, despite_others: a1 }; }
fn _3320(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::PromoteBroker, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::PromoteBroker>::decode(a0); }
fn _3321(a0: &metaq::proto::remoting::requests::PromoteBroker, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::PromoteBroker>::encode(a0, a1); }
fn _3322() where metaq::proto::remoting::requests::PromoteBroker: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3323(a0: i64, a1: i64) { let _: metaq::proto::remoting::requests::PromoteBrokerResponse = metaq::proto::remoting::requests::PromoteBrokerResponse { epoch: a0, end: a1 }; }
fn _3324(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::PromoteBrokerResponse, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::PromoteBrokerResponse>::decode(a0); }
fn _3325(a0: &metaq::proto::remoting::requests::PromoteBrokerResponse, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::PromoteBrokerResponse>::encode(a0, a1); }
fn _3326() where metaq::proto::remoting::requests::PromoteBrokerResponse: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3327<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: i32, a3: i64, a4: i32, a5: i32, a6: i64, a7: i64, a8: Option<std::borrow::Cow<'a, str>>, a9: i64, a10: Option<std::borrow::Cow<'a, str>>, a11: Option<i32>, a12: Option<i32>, a13: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::PullHeader<'a> = metaq::proto::remoting::requests::PullHeader { consumer_group: a0, topic: a1, queue_id: a2, queue_offset: a3, max_msg_nums: a4, sys_flag: a5, commit_offset: a6, suspend_timeout_millis: a7, subscription: a8, sub_version: a9, expression_type: a10, max_msg_bytes: a11, request_source: a12, proxy_forward_client_id: a13 }; }
fn _3328<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::PullHeader<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::PullHeader<'a>>::decode(a0); }
fn _3329<'a>(a0: &metaq::proto::remoting::requests::PullHeader<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::PullHeader<'a>>::encode(a0, a1); }
fn _3330<'a>() where metaq::proto::remoting::requests::PullHeader<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3331(a0: i64, a1: i64, a2: i64, a3: i64, a4: Option<i64>, a5: Option<i32>, a6: Option<i32>) { let _: metaq::proto::remoting::requests::PullResponse = metaq::proto::remoting::requests::PullResponse { suggest_which_broker_id: a0, next_begin_offset: a1, min_offset: a2, max_offset: a3, offset_delta: a4, topic_sys_flag: a5, group_sys_flag: a6 }; }
fn _3332(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::PullResponse, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::PullResponse>::decode(a0); }
fn _3333(a0: &metaq::proto::remoting::requests::PullResponse, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::PullResponse>::encode(a0, a1); }
fn _3334() where metaq::proto::remoting::requests::PullResponse: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3335<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: std::borrow::Cow<'a, str>, a3: i32, a4: i32, a5: i32, a6: i64, a7: i32, a8: Option<std::borrow::Cow<'a, str>>, a9: i32, a10: bool, a11: std::borrow::Cow<'a, str>, a12: std::borrow::Cow<'a, str>, a13: i64) { let _: metaq::proto::remoting::requests::PushReplyMessage<'a> = metaq::proto::remoting::requests::PushReplyMessage { producer_group: a0, topic: a1, default_topic: a2, default_topic_queue_nums: a3, queue_id: a4, sys_flag: a5, born_timestamp: a6, flag: a7, properties: a8, reconsume_times: a9, unit_mode: a10, born_host: a11, store_host: a12, store_timestamp: a13 }; }
fn _3336<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::PushReplyMessage<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::PushReplyMessage<'a>>::decode(a0); }
fn _3337<'a>(a0: &metaq::proto::remoting::requests::PushReplyMessage<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::PushReplyMessage<'a>>::encode(a0, a1); }
fn _3338<'a>() where metaq::proto::remoting::requests::PushReplyMessage<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3339<'a>(a0: Option<std::borrow::Cow<'a, str>>, a1: Option<std::borrow::Cow<'a, str>>, a2: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::PutKvConfig<'a> = metaq::proto::remoting::requests::PutKvConfig { namespace: a0, key: a1, value: a2 }; }
fn _3340<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::PutKvConfig<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::PutKvConfig<'a>>::decode(a0); }
fn _3341<'a>(a0: &metaq::proto::remoting::requests::PutKvConfig<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::PutKvConfig<'a>>::encode(a0, a1); }
fn _3342<'a>() where metaq::proto::remoting::requests::PutKvConfig<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3343<'a>(a0: std::borrow::Cow<'a, str>, a1: i32, a2: i64, a3: i32, a4: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::QueryConsumeQueue<'a> = metaq::proto::remoting::requests::QueryConsumeQueue { topic: a0, queue_id: a1, index: a2, count: a3, consumer_group: a4 }; }
fn _3344<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::QueryConsumeQueue<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::QueryConsumeQueue<'a>>::decode(a0); }
fn _3345<'a>(a0: &metaq::proto::remoting::requests::QueryConsumeQueue<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::QueryConsumeQueue<'a>>::encode(a0, a1); }
fn _3346<'a>() where metaq::proto::remoting::requests::QueryConsumeQueue<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3347<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::QueryConsumeTimeSpan<'a> = metaq::proto::remoting::requests::QueryConsumeTimeSpan { topic: a0, group: a1 }; }
fn _3348<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::QueryConsumeTimeSpan<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::QueryConsumeTimeSpan<'a>>::decode(a0); }
fn _3349<'a>(a0: &metaq::proto::remoting::requests::QueryConsumeTimeSpan<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::QueryConsumeTimeSpan<'a>>::encode(a0, a1); }
fn _3350<'a>() where metaq::proto::remoting::requests::QueryConsumeTimeSpan<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3351<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: i32, a3: bool) { let _: metaq::proto::remoting::requests::QueryConsumerOffset<'a> = metaq::proto::remoting::requests::QueryConsumerOffset { consumer_group: a0, topic: a1, queue_id: a2, set_zero_if_not_found: a3 }; }
fn _3352<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::QueryConsumerOffset<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::QueryConsumerOffset<'a>>::decode(a0); }
fn _3353<'a>(a0: &metaq::proto::remoting::requests::QueryConsumerOffset<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::QueryConsumerOffset<'a>>::encode(a0, a1); }
fn _3354<'a>() where metaq::proto::remoting::requests::QueryConsumerOffset<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3355<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::QueryCorrectionOffset<'a> = metaq::proto::remoting::requests::QueryCorrectionOffset { topic: a0, compare_group: a1, filter_groups: a2 }; }
fn _3356<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::QueryCorrectionOffset<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::QueryCorrectionOffset<'a>>::decode(a0); }
fn _3357<'a>(a0: &metaq::proto::remoting::requests::QueryCorrectionOffset<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::QueryCorrectionOffset<'a>>::encode(a0, a1); }
fn _3358<'a>() where metaq::proto::remoting::requests::QueryCorrectionOffset<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3359<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: std::borrow::Cow<'a, str>, a3: i64) { let _: metaq::proto::remoting::requests::QueryDataVersion<'a> = metaq::proto::remoting::requests::QueryDataVersion { broker_name: a0, broker_addr: a1, cluster_name: a2, broker_id: a3 }; }
fn _3360<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::QueryDataVersion<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::QueryDataVersion<'a>>::decode(a0); }
fn _3361<'a>(a0: &metaq::proto::remoting::requests::QueryDataVersion<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::QueryDataVersion<'a>>::encode(a0, a1); }
fn _3362<'a>() where metaq::proto::remoting::requests::QueryDataVersion<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3363(a0: bool) { let _: metaq::proto::remoting::requests::QueryDataVersionResponse = metaq::proto::remoting::requests::QueryDataVersionResponse { changed: a0 }; }
fn _3364(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::QueryDataVersionResponse, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::QueryDataVersionResponse>::decode(a0); }
fn _3365(a0: &metaq::proto::remoting::requests::QueryDataVersionResponse, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::QueryDataVersionResponse>::encode(a0, a1); }
fn _3366() where metaq::proto::remoting::requests::QueryDataVersionResponse: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3367<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: i32, a3: i64, a4: i64, a5: bool) { let _: metaq::proto::remoting::requests::QueryMessage<'a> = metaq::proto::remoting::requests::QueryMessage { topic: a0, key: a1, max_num: a2, begin_timestamp: a3, end_timestamp: a4, unique_key_query: a5 }; }
fn _3368<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::QueryMessage<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::QueryMessage<'a>>::decode(a0); }
fn _3369<'a>(a0: &metaq::proto::remoting::requests::QueryMessage<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::QueryMessage<'a>>::encode(a0, a1); }
fn _3370<'a>() where metaq::proto::remoting::requests::QueryMessage<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3371(a0: i64, a1: i64) { let _: metaq::proto::remoting::requests::QueryMessageResponse = metaq::proto::remoting::requests::QueryMessageResponse { index_last_update_timestamp: a0, index_last_update_phyoffset: a1 }; }
fn _3372(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::QueryMessageResponse, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::QueryMessageResponse>::decode(a0); }
fn _3373(a0: &metaq::proto::remoting::requests::QueryMessageResponse, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::QueryMessageResponse>::encode(a0, a1); }
fn _3374() where metaq::proto::remoting::requests::QueryMessageResponse: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3375<'a>(a0: std::borrow::Cow<'a, str>, a1: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::QuerySubscriptionByConsumer<'a> = metaq::proto::remoting::requests::QuerySubscriptionByConsumer { group: a0, topic: a1 }; }
fn _3376<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::QuerySubscriptionByConsumer<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::QuerySubscriptionByConsumer<'a>>::decode(a0); }
fn _3377<'a>(a0: &metaq::proto::remoting::requests::QuerySubscriptionByConsumer<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::QuerySubscriptionByConsumer<'a>>::encode(a0, a1); }
fn _3378<'a>() where metaq::proto::remoting::requests::QuerySubscriptionByConsumer<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3379<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::QueryTopicConsumeByWho<'a> = metaq::proto::remoting::requests::QueryTopicConsumeByWho { topic: a0 }; }
fn _3380<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::QueryTopicConsumeByWho<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::QueryTopicConsumeByWho<'a>>::decode(a0); }
fn _3381<'a>(a0: &metaq::proto::remoting::requests::QueryTopicConsumeByWho<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::QueryTopicConsumeByWho<'a>>::encode(a0, a1); }
fn _3382<'a>() where metaq::proto::remoting::requests::QueryTopicConsumeByWho<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3383<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::QueryTopicsByConsumer<'a> = metaq::proto::remoting::requests::QueryTopicsByConsumer { group: a0 }; }
fn _3384<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::QueryTopicsByConsumer<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::QueryTopicsByConsumer<'a>>::decode(a0); }
fn _3385<'a>(a0: &metaq::proto::remoting::requests::QueryTopicsByConsumer<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::QueryTopicsByConsumer<'a>>::encode(a0, a1); }
fn _3386<'a>() where metaq::proto::remoting::requests::QueryTopicsByConsumer<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3387<'a>(a0: Option<std::borrow::Cow<'a, str>>, a1: std::borrow::Cow<'a, str>, a2: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::RecallMessage<'a> = metaq::proto::remoting::requests::RecallMessage { producer_group: a0, topic: a1, recall_handle: a2 }; }
fn _3388<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::RecallMessage<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::RecallMessage<'a>>::decode(a0); }
fn _3389<'a>(a0: &metaq::proto::remoting::requests::RecallMessage<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::RecallMessage<'a>>::encode(a0, a1); }
fn _3390<'a>() where metaq::proto::remoting::requests::RecallMessage<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3391<'a>(a0: std::borrow::Cow<'a, str>, a1: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::RecallMessageResponse<'a> = metaq::proto::remoting::requests::RecallMessageResponse { msg_id: a0, region: a1 }; }
fn _3392<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::RecallMessageResponse<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::RecallMessageResponse<'a>>::decode(a0); }
fn _3393<'a>(a0: &metaq::proto::remoting::requests::RecallMessageResponse<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::RecallMessageResponse<'a>>::encode(a0, a1); }
fn _3394<'a>() where metaq::proto::remoting::requests::RecallMessageResponse<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3395<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: std::borrow::Cow<'a, str>, a3: std::borrow::Cow<'a, str>, a4: i64, a5: bool, a6: i32, a7: Option<i64>, a8: Option<bool>, a9: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::RegisterBroker<'a> = metaq::proto::remoting::requests::RegisterBroker { broker_name: a0, broker_addr: a1, cluster_name: a2, ha_server_addr: a3, broker_id: a4, compressed: a5, body_crc32: a6, heartbeat_timeout_millis: a7, enable_acting_master: a8, zone_name: a9 }; }
fn _3396<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::RegisterBroker<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::RegisterBroker<'a>>::decode(a0); }
fn _3397<'a>(a0: &metaq::proto::remoting::requests::RegisterBroker<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::RegisterBroker<'a>>::encode(a0, a1); }
fn _3398<'a>() where metaq::proto::remoting::requests::RegisterBroker<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3399<'a>(a0: Option<std::borrow::Cow<'a, str>>, a1: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::RegisterBrokerResponse<'a> = metaq::proto::remoting::requests::RegisterBrokerResponse { ha_server_addr: a0, master_addr: a1 }; }
fn _3400<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::RegisterBrokerResponse<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::RegisterBrokerResponse<'a>>::decode(a0); }
fn _3401<'a>(a0: &metaq::proto::remoting::requests::RegisterBrokerResponse<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::RegisterBrokerResponse<'a>>::encode(a0, a1); }
fn _3402<'a>() where metaq::proto::remoting::requests::RegisterBrokerResponse<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3403<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::RegisterTopicInNamesrv<'a> = metaq::proto::remoting::requests::RegisterTopicInNamesrv { topic: a0 }; }
fn _3404<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::RegisterTopicInNamesrv<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::RegisterTopicInNamesrv<'a>>::decode(a0); }
fn _3405<'a>(a0: &metaq::proto::remoting::requests::RegisterTopicInNamesrv<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::RegisterTopicInNamesrv<'a>>::encode(a0, a1); }
fn _3406<'a>() where metaq::proto::remoting::requests::RegisterTopicInNamesrv<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3407<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: i64, a3: bool, a4: i32) { let _: metaq::proto::remoting::requests::ResetConsumerClientOffset<'a> = metaq::proto::remoting::requests::ResetConsumerClientOffset { topic: a0, group: a1, timestamp: a2, is_force: a3, queue_id: a4 }; }
fn _3408<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::ResetConsumerClientOffset<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::ResetConsumerClientOffset<'a>>::decode(a0); }
fn _3409<'a>(a0: &metaq::proto::remoting::requests::ResetConsumerClientOffset<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::ResetConsumerClientOffset<'a>>::encode(a0, a1); }
fn _3410<'a>() where metaq::proto::remoting::requests::ResetConsumerClientOffset<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3411(a0: i64) { let _: metaq::proto::remoting::requests::ResetMasterFlushOffset = metaq::proto::remoting::requests::ResetMasterFlushOffset { master_flush_offset: a0 }; }
fn _3412(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::ResetMasterFlushOffset, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::ResetMasterFlushOffset>::decode(a0); }
fn _3413(a0: &metaq::proto::remoting::requests::ResetMasterFlushOffset, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::ResetMasterFlushOffset>::encode(a0, a1); }
fn _3414() where metaq::proto::remoting::requests::ResetMasterFlushOffset: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3415<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: i64, a3: bool, a4: i32, a5: Option<i64>) { let _: metaq::proto::remoting::requests::ResetOffset<'a> = metaq::proto::remoting::requests::ResetOffset { topic: a0, group: a1, timestamp: a2, is_force: a3, queue_id: a4, offset: a5 }; }
fn _3416<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::ResetOffset<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::ResetOffset<'a>>::decode(a0); }
fn _3417<'a>(a0: &metaq::proto::remoting::requests::ResetOffset<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::ResetOffset<'a>>::encode(a0, a1); }
fn _3418<'a>() where metaq::proto::remoting::requests::ResetOffset<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3419<'a>(a0: std::borrow::Cow<'a, str>, a1: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::ResumeCheckHalfMessage<'a> = metaq::proto::remoting::requests::ResumeCheckHalfMessage { msg_id: a0, topic: a1 }; }
fn _3420<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::ResumeCheckHalfMessage<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::ResumeCheckHalfMessage<'a>>::decode(a0); }
fn _3421<'a>(a0: &metaq::proto::remoting::requests::ResumeCheckHalfMessage<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::ResumeCheckHalfMessage<'a>>::encode(a0, a1); }
fn _3422<'a>() where metaq::proto::remoting::requests::ResumeCheckHalfMessage<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3423<'a>(a0: Option<std::borrow::Cow<'a, str>>, a1: Option<std::borrow::Cow<'a, str>>, a2: Option<bool>, a3: Option<bool>, a4: Option<bool>) { let _: metaq::proto::remoting::requests::Routing<'a> = metaq::proto::remoting::requests::Routing { broker_name: a0, namespace: a1, namespaced: a2, oneway: a3, logical: a4 }; }
fn _3424<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::Routing<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::Routing<'a>>::decode(a0); }
fn _3425<'a>(a0: &metaq::proto::remoting::requests::Routing<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::Routing<'a>>::encode(a0, a1); }
fn _3426<'a>() where metaq::proto::remoting::requests::Routing<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3427<'a>(a0: std::borrow::Cow<'a, str>, a1: i32, a2: i64, a3: metaq::proto::remoting::requests::BoundaryType) { let _: metaq::proto::remoting::requests::SearchOffsetByTimestamp<'a> = metaq::proto::remoting::requests::SearchOffsetByTimestamp { topic: a0, queue_id: a1, timestamp: a2, boundary_type: a3 }; }
fn _3428<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::SearchOffsetByTimestamp<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::SearchOffsetByTimestamp<'a>>::decode(a0); }
fn _3429<'a>(a0: &metaq::proto::remoting::requests::SearchOffsetByTimestamp<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::SearchOffsetByTimestamp<'a>>::encode(a0, a1); }
fn _3430<'a>() where metaq::proto::remoting::requests::SearchOffsetByTimestamp<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3431<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: std::borrow::Cow<'a, str>, a3: i32, a4: i32, a5: i32, a6: i64, a7: i32, a8: metaq::proto::remoting::Text<'a>, a9: i32, a10: bool, a11: Option<i32>, a12: bool, a13: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::SendHeader<'a> = metaq::proto::remoting::requests::SendHeader { producer_group: a0, topic: a1, default_topic: a2, default_topic_queue_nums: a3, queue_id: a4, sys_flag: a5, born_timestamp: a6, flag: a7, properties: a8, reconsume_times: a9, unit_mode: a10, max_reconsume_times: a11, batch: a12, broker_name: a13 }; }
fn _3432<'a>(a0: i32, a1: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::SendHeader<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::SendHeader<'a>>::decode(a0, a1); }
fn _3433<'a>(a0: &metaq::proto::remoting::requests::SendHeader<'a>, a1: metaq::proto::remoting::requests::SendNames, a2: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::SendHeader<'a>>::encode(a0, a1, a2); }
fn _3434<'a>() where metaq::proto::remoting::requests::SendHeader<'a>: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3435(v: metaq::proto::remoting::requests::SendNames) { use metaq::proto::remoting::requests::SendNames as E; match v { E::V1 { .. } | E::V2 { .. } => () } }
fn _3436(a0: i32) { let _: metaq::proto::remoting::requests::SendNames = <metaq::proto::remoting::requests::SendNames>::of(a0); }
fn _3437() where metaq::proto::remoting::requests::SendNames: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3438<'a>(a0: std::borrow::Cow<'a, str>, a1: i32, a2: i64, a3: Option<std::borrow::Cow<'a, str>>, a4: Option<std::borrow::Cow<'a, str>>, a5: Option<bool>, a6: Option<std::borrow::Cow<'a, str>>, a7: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::SendResponse<'a> = metaq::proto::remoting::requests::SendResponse { msg_id: a0, queue_id: a1, queue_offset: a2, transaction_id: a3, region: a4, trace_on: a5, batch_uniq_id: a6, recall_handle: a7 }; }
fn _3439<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::SendResponse<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::SendResponse<'a>>::decode(a0); }
fn _3440<'a>(a0: &metaq::proto::remoting::requests::SendResponse<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::SendResponse<'a>>::encode(a0, a1); }
fn _3441<'a>() where metaq::proto::remoting::requests::SendResponse<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3442(a0: bool, a1: bool, a2: i64, a3: i64) { let _: metaq::proto::remoting::requests::Standing = metaq::proto::remoting::requests::Standing { is_master: a0, is_changing: a1, state_version: a2, end: a3 }; }
fn _3443(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::Standing, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::Standing>::decode(a0); }
fn _3444(a0: &metaq::proto::remoting::requests::Standing, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::Standing>::encode(a0, a1); }
fn _3445() where metaq::proto::remoting::requests::Standing: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3446(a0: i64) { let _: metaq::proto::remoting::requests::StoretimeResponse = metaq::proto::remoting::requests::StoretimeResponse { timestamp: a0 }; }
fn _3447(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::StoretimeResponse, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::StoretimeResponse>::decode(a0); }
fn _3448(a0: &metaq::proto::remoting::requests::StoretimeResponse, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::StoretimeResponse>::encode(a0, a1); }
fn _3449() where metaq::proto::remoting::requests::StoretimeResponse: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3450<'a>(a0: i64, a1: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::Supersede<'a> = metaq::proto::remoting::requests::Supersede { state_version: a0, address: a1 }; }
fn _3451<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::Supersede<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::Supersede<'a>>::decode(a0); }
fn _3452<'a>(a0: &metaq::proto::remoting::requests::Supersede<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::Supersede<'a>>::encode(a0, a1); }
fn _3453<'a>() where metaq::proto::remoting::requests::Supersede<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3454<'a>(a0: Option<i32>, a1: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::TablePage<'a> = metaq::proto::remoting::requests::TablePage { page_bytes: a0, after: a1 }; }
fn _3455<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::TablePage<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::TablePage<'a>>::decode(a0); }
fn _3456<'a>(a0: &metaq::proto::remoting::requests::TablePage<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::TablePage<'a>>::encode(a0, a1); }
fn _3457<'a>() where metaq::proto::remoting::requests::TablePage<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3458<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: std::borrow::Cow<'a, str>, a3: i64) { let _: metaq::proto::remoting::requests::UnregisterBroker<'a> = metaq::proto::remoting::requests::UnregisterBroker { broker_name: a0, broker_addr: a1, cluster_name: a2, broker_id: a3 }; }
fn _3459<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::UnregisterBroker<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::UnregisterBroker<'a>>::decode(a0); }
fn _3460<'a>(a0: &metaq::proto::remoting::requests::UnregisterBroker<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::UnregisterBroker<'a>>::encode(a0, a1); }
fn _3461<'a>() where metaq::proto::remoting::requests::UnregisterBroker<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3462<'a>(a0: std::borrow::Cow<'a, str>, a1: Option<std::borrow::Cow<'a, str>>, a2: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::UnregisterClient<'a> = metaq::proto::remoting::requests::UnregisterClient { client_id: a0, producer_group: a1, consumer_group: a2 }; }
fn _3463<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::UnregisterClient<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::UnregisterClient<'a>>::decode(a0); }
fn _3464<'a>(a0: &metaq::proto::remoting::requests::UnregisterClient<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::UnregisterClient<'a>>::encode(a0, a1); }
fn _3465<'a>() where metaq::proto::remoting::requests::UnregisterClient<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3466<'a>(a0: std::borrow::Cow<'a, str>, a1: Option<std::borrow::Cow<'a, str>>, a2: i32, a3: i32, a4: i32, a5: Option<std::borrow::Cow<'a, str>>, a6: i32, a7: bool, a8: Option<std::borrow::Cow<'a, str>>, a9: bool) { let _: metaq::proto::remoting::requests::UpdateAndCreateTopic<'a> = metaq::proto::remoting::requests::UpdateAndCreateTopic { topic: a0, default_topic: a1, read_queue_nums: a2, write_queue_nums: a3, perm: a4, topic_filter_type: a5, topic_sys_flag: a6, order: a7, attributes: a8, force: a9 }; }
fn _3467<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::UpdateAndCreateTopic<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::UpdateAndCreateTopic<'a>>::decode(a0); }
fn _3468<'a>(a0: &metaq::proto::remoting::requests::UpdateAndCreateTopic<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::UpdateAndCreateTopic<'a>>::encode(a0, a1); }
fn _3469<'a>() where metaq::proto::remoting::requests::UpdateAndCreateTopic<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3470<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: Option<bool>) { let _: metaq::proto::remoting::requests::UpdateAndGetGroupForbidden<'a> = metaq::proto::remoting::requests::UpdateAndGetGroupForbidden { group: a0, topic: a1, readable: a2 }; }
fn _3471<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::UpdateAndGetGroupForbidden<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::UpdateAndGetGroupForbidden<'a>>::decode(a0); }
fn _3472<'a>(a0: &metaq::proto::remoting::requests::UpdateAndGetGroupForbidden<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::UpdateAndGetGroupForbidden<'a>>::encode(a0, a1); }
fn _3473<'a>() where metaq::proto::remoting::requests::UpdateAndGetGroupForbidden<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3474<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>, a2: Option<i32>, a3: Option<i64>) { let _: metaq::proto::remoting::requests::UpdateConsumerOffset<'a> = metaq::proto::remoting::requests::UpdateConsumerOffset { consumer_group: a0, topic: a1, queue_id: a2, commit_offset: a3 }; }
fn _3475<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::UpdateConsumerOffset<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::UpdateConsumerOffset<'a>>::decode(a0); }
fn _3476<'a>(a0: &metaq::proto::remoting::requests::UpdateConsumerOffset<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::UpdateConsumerOffset<'a>>::encode(a0, a1); }
fn _3477<'a>() where metaq::proto::remoting::requests::UpdateConsumerOffset<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3478<'a>(a0: std::borrow::Cow<'a, str>, a1: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::ViewBrokerStatsData<'a> = metaq::proto::remoting::requests::ViewBrokerStatsData { stats_name: a0, stats_key: a1 }; }
fn _3479<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::ViewBrokerStatsData<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::ViewBrokerStatsData<'a>>::decode(a0); }
fn _3480<'a>(a0: &metaq::proto::remoting::requests::ViewBrokerStatsData<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::ViewBrokerStatsData<'a>>::encode(a0, a1); }
fn _3481<'a>() where metaq::proto::remoting::requests::ViewBrokerStatsData<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3482<'a>(a0: i64, a1: Option<std::borrow::Cow<'a, str>>) { let _: metaq::proto::remoting::requests::ViewMessageById<'a> = metaq::proto::remoting::requests::ViewMessageById { offset: a0, topic: a1 }; }
fn _3483<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::ViewMessageById<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::ViewMessageById<'a>>::decode(a0); }
fn _3484<'a>(a0: &metaq::proto::remoting::requests::ViewMessageById<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::ViewMessageById<'a>>::encode(a0, a1); }
fn _3485<'a>() where metaq::proto::remoting::requests::ViewMessageById<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3486<'a>(a0: std::borrow::Cow<'a, str>) { let _: metaq::proto::remoting::requests::WipeWritePermOfBroker<'a> = metaq::proto::remoting::requests::WipeWritePermOfBroker { broker_name: a0 }; }
fn _3487<'a>(a0: &metaq::proto::remoting::ExtFields<'a>) { let _: std::result::Result<metaq::proto::remoting::requests::WipeWritePermOfBroker<'a>, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::WipeWritePermOfBroker<'a>>::decode(a0); }
fn _3488<'a>(a0: &metaq::proto::remoting::requests::WipeWritePermOfBroker<'a>, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::WipeWritePermOfBroker<'a>>::encode(a0, a1); }
fn _3489<'a>() where metaq::proto::remoting::requests::WipeWritePermOfBroker<'a>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3490(a0: i32) { let _: metaq::proto::remoting::requests::WipeWritePermOfBrokerResponse = metaq::proto::remoting::requests::WipeWritePermOfBrokerResponse { wipe_topic_count: a0 }; }
fn _3491(a0: &metaq::proto::remoting::ExtFields<'_>) { let _: std::result::Result<metaq::proto::remoting::requests::WipeWritePermOfBrokerResponse, metaq::proto::remoting::FieldError> = <metaq::proto::remoting::requests::WipeWritePermOfBrokerResponse>::decode(a0); }
fn _3492(a0: &metaq::proto::remoting::requests::WipeWritePermOfBrokerResponse, a1: &mut impl metaq::proto::remoting::ExtSink) { let _: () = <metaq::proto::remoting::requests::WipeWritePermOfBrokerResponse>::encode(a0, a1); }
fn _3493() where metaq::proto::remoting::requests::WipeWritePermOfBrokerResponse: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3494() { let _: i32 = metaq::proto::remoting::response::BROADCAST_CONSUMPTION; }
fn _3495() { let _: i32 = metaq::proto::remoting::response::BROKER_DISPATCH_NOT_COMPLETE; }
fn _3496() { let _: i32 = metaq::proto::remoting::response::BROKER_NOT_EXIST; }
fn _3497() { let _: i32 = metaq::proto::remoting::response::CONSUMER_NOT_ONLINE; }
fn _3498() { let _: i32 = metaq::proto::remoting::response::CONSUME_MSG_TIMEOUT; }
fn _3499() { let _: i32 = metaq::proto::remoting::response::CONTROLLER_NOT_LEADER; }
fn _3500() { let _: i32 = metaq::proto::remoting::response::FILTER_DATA_NOT_EXIST; }
fn _3501() { let _: i32 = metaq::proto::remoting::response::FILTER_DATA_NOT_LATEST; }
fn _3502() { let _: i32 = metaq::proto::remoting::response::FLOW_CONTROL; }
fn _3503() { let _: i32 = metaq::proto::remoting::response::FLUSH_DISK_TIMEOUT; }
fn _3504() { let _: i32 = metaq::proto::remoting::response::FLUSH_SLAVE_TIMEOUT; }
fn _3505() { let _: i32 = metaq::proto::remoting::response::GO_AWAY; }
fn _3506() { let _: i32 = metaq::proto::remoting::response::ILLEGAL_OPERATION; }
fn _3507() { let _: i32 = metaq::proto::remoting::response::INVALID_PARAMETER; }
fn _3508() { let _: i32 = metaq::proto::remoting::response::LITE_SUBSCRIPTION_QUOTA_EXCEEDED; }
fn _3509() { let _: i32 = metaq::proto::remoting::response::LMQ_QUOTA_EXCEEDED; }
fn _3510() { let _: i32 = metaq::proto::remoting::response::MESSAGE_ILLEGAL; }
fn _3511() { let _: i32 = metaq::proto::remoting::response::NOT_IN_CURRENT_UNIT; }
fn _3512() { let _: i32 = metaq::proto::remoting::response::NOT_LEADER_FOR_QUEUE; }
fn _3513() { let _: i32 = metaq::proto::remoting::response::NO_BUYER_ID; }
fn _3514() { let _: i32 = metaq::proto::remoting::response::NO_MESSAGE; }
fn _3515() { let _: i32 = metaq::proto::remoting::response::NO_PERMISSION; }
fn _3516() { let _: i32 = metaq::proto::remoting::response::POLICY_NOT_EXIST; }
fn _3517() { let _: i32 = metaq::proto::remoting::response::POLLING_FULL; }
fn _3518() { let _: i32 = metaq::proto::remoting::response::POLLING_TIMEOUT; }
fn _3519() { let _: i32 = metaq::proto::remoting::response::PULL_NOT_FOUND; }
fn _3520() { let _: i32 = metaq::proto::remoting::response::PULL_OFFSET_MOVED; }
fn _3521() { let _: i32 = metaq::proto::remoting::response::PULL_RETRY_IMMEDIATELY; }
fn _3522() { let _: i32 = metaq::proto::remoting::response::QUERY_NOT_FOUND; }
fn _3523() { let _: i32 = metaq::proto::remoting::response::REQUEST_CODE_NOT_SUPPORTED; }
fn _3524() { let _: i32 = metaq::proto::remoting::response::SERVICE_NOT_AVAILABLE; }
fn _3525() { let _: i32 = metaq::proto::remoting::response::SLAVE_NOT_AVAILABLE; }
fn _3526() { let _: i32 = metaq::proto::remoting::response::SUBSCRIPTION_GROUP_NOT_EXIST; }
fn _3527() { let _: i32 = metaq::proto::remoting::response::SUBSCRIPTION_NOT_EXIST; }
fn _3528() { let _: i32 = metaq::proto::remoting::response::SUBSCRIPTION_NOT_LATEST; }
fn _3529() { let _: i32 = metaq::proto::remoting::response::SUBSCRIPTION_PARSE_FAILED; }
fn _3530() { let _: i32 = metaq::proto::remoting::response::SUCCESS; }
fn _3531() { let _: i32 = metaq::proto::remoting::response::SYSTEM_BUSY; }
fn _3532() { let _: i32 = metaq::proto::remoting::response::SYSTEM_ERROR; }
fn _3533() { let _: i32 = metaq::proto::remoting::response::TOPIC_EXIST_ALREADY; }
fn _3534() { let _: i32 = metaq::proto::remoting::response::TOPIC_NOT_EXIST; }
fn _3535() { let _: i32 = metaq::proto::remoting::response::TRANSACTION_FAILED; }
fn _3536() { let _: i32 = metaq::proto::remoting::response::TRANSACTION_SHOULD_COMMIT; }
fn _3537() { let _: i32 = metaq::proto::remoting::response::TRANSACTION_SHOULD_ROLLBACK; }
fn _3538() { let _: i32 = metaq::proto::remoting::response::TRANSACTION_STATE_GROUP_WRONG; }
fn _3539() { let _: i32 = metaq::proto::remoting::response::TRANSACTION_STATE_UNKNOW; }
fn _3540() { let _: i32 = metaq::proto::remoting::response::USER_NOT_EXIST; }
fn _3541() { let _: i32 = metaq::proto::remoting::response::VERSION_NOT_SUPPORTED; }
fn _3542(a0: i32) { let _: Option<&'static str> = metaq::proto::remoting::response::name(a0); }
fn _3543() { let _: i32 = metaq::proto::remoting::version::CURRENT; }
fn _3544() { let _: i32 = metaq::proto::remoting::version::V3_0_11; }
fn _3545() { let _: i32 = metaq::proto::remoting::version::V3_1_8_SNAPSHOT; }
fn _3546() { let _: i32 = metaq::proto::remoting::version::V3_4_9; }
fn _3547() { let _: i32 = metaq::proto::remoting::version::V4_1_0_SNAPSHOT; }
fn _3548() { let _: i32 = metaq::proto::remoting::version::V4_9_3; }
fn _3549() { let _: i32 = metaq::proto::remoting::version::V4_9_4; }
fn _3550() { let _: i32 = metaq::proto::remoting::version::V5_0_0; }
fn _3551() { let _: i32 = metaq::proto::remoting::version::V5_3_1; }
fn _3552(a0: i32) { let _: String = metaq::proto::remoting::version::name(a0); }
fn _3553(a0: Vec<u8>, a1: Vec<metaq::store::AppendItem>, a2: bool) { let _: metaq::store::AppendBatch = metaq::store::AppendBatch { bytes: a0, items: a1, makes_room: a2 }; }
fn _3554(a0: &mut metaq::store::AppendBatch, a1: usize, a2: std::sync::Arc<metaq::store::ConsumeQueue>, a3: metaq::store::TagsCode) { let _: &mut metaq::store::AppendItem = <metaq::store::AppendBatch>::push(a0, a1, a2, a3); }
fn _3555(a0: &mut metaq::store::AppendBatch, a1: usize, a2: std::sync::Arc<metaq::store::ConsumeQueue>, a3: metaq::store::TagsCode, a4: metaq::store::GroupId) { let _: &mut metaq::store::AppendItem = <metaq::store::AppendBatch>::push_to_group(a0, a1, a2, a3, a4); }
fn _3556(a0: &metaq::store::AppendBatch) { let _: metaq::store::GroupId = <metaq::store::AppendBatch>::next_group(a0); }
fn _3557(a0: &mut metaq::store::AppendBatch) { let _: () = <metaq::store::AppendBatch>::clear(a0); }
fn _3558() where metaq::store::AppendBatch: Default + Send + Sync {}
fn _3559(a0: usize, a1: usize, a2: std::sync::Arc<metaq::store::ConsumeQueue>, a3: metaq::store::TagsCode, a4: metaq::store::GroupId, a5: Option<metaq::store::UniqueSend>, a6: Option<metaq::store::KeyHashes>) { let _: metaq::store::AppendItem = metaq::store::AppendItem { start: a0, len: a1, queue: a2, tags_code: a3, group: a4, unique: a5, keys: a6 }; }
fn _3560() where metaq::store::AppendItem: Clone + Send + Sync {}
fn _3561(v: metaq::store::Boundary) { use metaq::store::Boundary as E; match v { E::Lower { .. } | E::Upper { .. } => () } }
fn _3562() where metaq::store::Boundary: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3563() { let _: usize = metaq::store::CQ_UNIT_SIZE; }
fn _3564(a0: &metaq::store::ConsumeQueue) { let _: &std::sync::Arc<str> = <metaq::store::ConsumeQueue>::topic(a0); }
fn _3565(a0: &metaq::store::ConsumeQueue) { let _: u32 = <metaq::store::ConsumeQueue>::id(a0); }
fn _3566(a0: &metaq::store::ConsumeQueue) { let _: metaq::proto::QueueOffset = <metaq::store::ConsumeQueue>::min(a0); }
fn _3567(a0: &metaq::store::ConsumeQueue) { let _: metaq::proto::QueueOffset = <metaq::store::ConsumeQueue>::max(a0); }
fn _3568(a0: &metaq::store::ConsumeQueue) { let _: metaq::proto::QueueOffset = <metaq::store::ConsumeQueue>::stored_end(a0); }
fn _3569(a0: &metaq::store::ConsumeQueue) { let _: bool = <metaq::store::ConsumeQueue>::is_deleted(a0); }
fn _3570(a0: &metaq::store::ConsumeQueue, a1: metaq::proto::QueueOffset, a2: metaq::store::Waiter) { let _: std::result::Result<metaq::store::WaiterId, metaq::store::Waiter> = <metaq::store::ConsumeQueue>::add_waiter(a0, a1, a2); }
fn _3571(a0: &metaq::store::ConsumeQueue, a1: metaq::store::WaiterId) { let _: Option<metaq::store::Waiter> = <metaq::store::ConsumeQueue>::remove_waiter(a0, a1); }
fn _3572(a0: &metaq::store::ConsumeQueue) { let _: Vec<metaq::store::Waiter> = <metaq::store::ConsumeQueue>::take_waiters(a0); }
fn _3573(a0: &metaq::store::ConsumeQueue) { let _: usize = <metaq::store::ConsumeQueue>::waiting(a0); }
fn _3574() where metaq::store::ConsumeQueue: Send + Sync + std::fmt::Debug {}
fn _3575(a0: usize) { let _: metaq::store::Deduplication = <metaq::store::Deduplication>::new(a0); }
fn _3576(a0: &metaq::store::Deduplication) { let _: usize = <metaq::store::Deduplication>::len(a0); }
fn _3577(a0: &metaq::store::Deduplication) { let _: bool = <metaq::store::Deduplication>::is_empty(a0); }
fn _3578() where metaq::store::Deduplication: Default + Send + Sync + std::fmt::Debug {}
fn _3579(v: metaq::store::Dispatched) { use metaq::store::Dispatched as E; match v { E::More { .. } | E::CaughtUp { .. } => () } }
fn _3580() where metaq::store::Dispatched: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3581(a0: &metaq::store::Dispatcher) { let _: metaq::proto::PhysicalOffset = <metaq::store::Dispatcher>::position(a0); }
fn _3582(a0: &metaq::store::Dispatcher) { let _: u64 = <metaq::store::Dispatcher>::behind(a0); }
fn _3583(a0: &mut metaq::store::Dispatcher, a1: metaq::env::Millis) { let _: std::result::Result<metaq::store::Dispatched, metaq::store::StoreError> = <metaq::store::Dispatcher>::dispatch_some(a0, a1); }
fn _3584(a0: &metaq::store::Dispatcher) { let _: Option<futures::future::BoxFuture<'static, std::result::Result<(), metaq::store::StoreError>>> = <metaq::store::Dispatcher>::sync_finished(a0); }
fn _3585(a0: &mut metaq::store::Dispatcher, a1: metaq::env::Millis) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::Dispatcher>::drain(a0, a1); }
fn _3586() where metaq::store::Dispatcher: Send + Sync {}
fn _3587(a0: metaq::proto::QueueOffset, a1: i64, a2: metaq::proto::PhysicalOffset, a3: u32) { let _: metaq::store::EntryForFilter = metaq::store::EntryForFilter { offset: a0, tags_code: a1, physical: a2, size: a3 }; }
fn _3588() where metaq::store::EntryForFilter: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3589(v: metaq::store::FlushMode) { use metaq::store::FlushMode as E; match v { E::Sync { .. } | E::Async { .. } => () } }
fn _3590() where metaq::store::FlushMode: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3591(a0: u32) { let _: metaq::store::GroupId = metaq::store::GroupId { 0: a0 }; }
fn _3592() where metaq::store::GroupId: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3593() where metaq::store::JobDone: Send + Sync {}
fn _3594(a0: &str) { let _: metaq::store::KeyHasher = <metaq::store::KeyHasher>::new(a0); }
fn _3595<T: AsRef<[u8]>>(a0: &metaq::store::KeyHasher, a1: Option<T>, a2: Option<T>) { let _: metaq::store::KeyHashes = <metaq::store::KeyHasher>::hashes::<T>(a0, a1, a2); }
fn _3596() where metaq::store::KeyHasher: Send + Sync {}
fn _3597(a0: &mut metaq::store::LogWriter, a1: &mut metaq::store::AppendBatch, a2: &mut Vec<metaq::store::AppendResult>) { let _: metaq::store::Progress = <metaq::store::LogWriter>::append(a0, a1, a2); }
async fn _3598(a0: &mut metaq::store::LogWriter, a1: &mut metaq::store::AppendBatch, a2: &mut Vec<metaq::store::AppendResult>) { let _: () = <metaq::store::LogWriter>::finish_append(a0, a1, a2).await; }
async fn _3599(a0: metaq::store::LogWriter) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::LogWriter>::close(a0).await; }
fn _3600(a0: &mut metaq::store::LogWriter, a1: bool) { let _: () = <metaq::store::LogWriter>::set_following(a0, a1); }
fn _3601(a0: &metaq::store::LogWriter) { let _: bool = <metaq::store::LogWriter>::is_following(a0); }
async fn _3602(a0: &mut metaq::store::LogWriter, a1: metaq::proto::PhysicalOffset, a2: &[u8]) { let _: std::result::Result<usize, metaq::store::ReplicateError> = <metaq::store::LogWriter>::append_replicated(a0, a1, a2).await; }
async fn _3603(a0: &mut metaq::store::LogWriter, a1: metaq::proto::PhysicalOffset, a2: &[u8]) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::LogWriter>::take_damaged(a0, a1, a2).await; }
fn _3604(a0: &mut metaq::store::LogWriter, a1: &metaq::proto::body::ExpiredQueues) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::LogWriter>::number_on(a0, a1); }
fn _3605(a0: &mut metaq::store::LogWriter) { let _: Option<futures::future::BoxFuture<'static, metaq::store::SyncDone>> = <metaq::store::LogWriter>::start_sync(a0); }
fn _3606(a0: &mut metaq::store::LogWriter, a1: metaq::store::SyncDone) { let _: std::result::Result<metaq::proto::PhysicalOffset, metaq::store::StoreError> = <metaq::store::LogWriter>::finish_sync(a0, a1); }
fn _3607(a0: &metaq::store::LogWriter) { let _: bool = <metaq::store::LogWriter>::wants_sync(a0); }
fn _3608(a0: &metaq::store::LogWriter) { let _: bool = <metaq::store::LogWriter>::is_syncing(a0); }
fn _3609(a0: &mut metaq::store::LogWriter) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::LogWriter>::hold_back(a0); }
fn _3610(a0: &mut metaq::store::LogWriter, a1: metaq::proto::PhysicalOffset) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::LogWriter>::unconfirm(a0, a1); }
async fn _3611(a0: &mut metaq::store::LogWriter, a1: metaq::proto::PhysicalOffset) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::LogWriter>::begin_anew(a0, a1).await; }
async fn _3612(a0: &mut metaq::store::LogWriter, a1: metaq::proto::PhysicalOffset) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::LogWriter>::truncate(a0, a1).await; }
fn _3613(a0: &mut metaq::store::LogWriter, a1: metaq::env::Millis) { let _: Vec<futures::future::BoxFuture<'static, metaq::store::JobDone>> = <metaq::store::LogWriter>::maintain(a0, a1); }
fn _3614(a0: &metaq::store::LogWriter) { let _: bool = <metaq::store::LogWriter>::wants_upkeep(a0); }
fn _3615(a0: &metaq::store::LogWriter) { let _: bool = <metaq::store::LogWriter>::is_settled(a0); }
fn _3616(a0: &mut metaq::store::LogWriter, a1: metaq::store::JobDone) { let _: () = <metaq::store::LogWriter>::finish_job(a0, a1); }
fn _3617(a0: &mut metaq::store::LogWriter, a1: metaq::store::Deduplication) { let _: () = <metaq::store::LogWriter>::set_deduplication(a0, a1); }
async fn _3618(a0: &mut metaq::store::LogWriter) { let _: () = <metaq::store::LogWriter>::forget_sends_to_deleted_topics(a0).await; }
fn _3619(a0: &metaq::store::LogWriter) { let _: metaq::proto::PhysicalOffset = <metaq::store::LogWriter>::end(a0); }
fn _3620(a0: &metaq::store::LogWriter) { let _: &std::sync::Arc<metaq::store::Store> = <metaq::store::LogWriter>::store(a0); }
fn _3621(a0: &mut metaq::store::LogWriter, a1: Option<metaq::proto::PhysicalOffset>) { let _: () = <metaq::store::LogWriter>::set_confirm_limit(a0, a1); }
fn _3622(a0: &mut metaq::store::LogWriter, a1: metaq::proto::PhysicalOffset) { let _: () = <metaq::store::LogWriter>::raise_confirm_limit(a0, a1); }
fn _3623() where metaq::store::LogWriter: Send + Sync {}
impl metaq::store::MessageFilter for Theirs { fn matches_entry(self: &mut Self, _: &metaq::store::EntryForFilter) -> bool { loop {} } }
fn _3625(a0: &mut Theirs, a1: &[u8]) { let _: bool = <Theirs as metaq::store::MessageFilter>::matches_record(a0, a1); }
fn _3626(a0: &Theirs) { let _: bool = <Theirs as metaq::store::MessageFilter>::is_exhausted(a0); }
fn _3627(a0: std::path::PathBuf) { let _: metaq::store::OpenError = metaq::store::OpenError::Locked { root: a0 }; }
fn _3628(a0: std::path::PathBuf) { let _: metaq::store::OpenError = metaq::store::OpenError::FolderLocked { directory: a0 }; }
fn _3629(a0: std::path::PathBuf, a1: String, a2: &'static str) { let _: metaq::store::OpenError = metaq::store::OpenError::Unserved { path: a0, what: a1, way_out: a2 }; }
fn _3630(a0: String) { let _: metaq::store::OpenError = metaq::store::OpenError::Options { what: a0 }; }
fn _3631(a0: std::path::PathBuf, a1: String) { let _: metaq::store::OpenError = metaq::store::OpenError::Foreign { path: a0, what: a1 }; }
fn _3632(a0: u64, a1: u64) { let _: metaq::store::OpenError = metaq::store::OpenError::Gap { expected: a0, found: a1 }; }
fn _3633(a0: std::path::PathBuf) { let _: metaq::store::OpenError = metaq::store::OpenError::LogMissing { directory: a0 }; }
fn _3634(a0: std::path::PathBuf, a1: u64, a2: u64) { let _: metaq::store::OpenError = metaq::store::OpenError::LogIncomplete { directory: a0, limit: a1, needed: a2 }; }
fn _3635(a0: std::path::PathBuf, a1: u64, a2: std::io::Error) { let _: metaq::store::OpenError = metaq::store::OpenError::Unreadable { path: a0, at: a1, error: a2 }; }
fn _3636(a0: &'static str, a1: std::path::PathBuf, a2: std::io::Error) { let _: metaq::store::OpenError = metaq::store::OpenError::Io { action: a0, path: a1, error: a2 }; }
fn _3637(v: metaq::store::OpenError) { use metaq::store::OpenError as E; match v { E::Locked { .. } | E::FolderLocked { .. } | E::Unserved { .. } | E::Options { .. } | E::Foreign { .. } | E::Gap { .. } | E::LogMissing { .. } | E::LogIncomplete { .. } | E::Unreadable { .. } | E::Io { .. } | _ => () } }
fn _3638(a0: &metaq::store::OpenError) { let _: Option<&'static str> = <metaq::store::OpenError>::hint(a0); }
fn _3639() where metaq::store::OpenError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3640(a0: std::sync::Arc<metaq::store::Store>, a1: metaq::store::LogWriter, a2: metaq::store::Dispatcher, a3: metaq::store::RecoveryReport) { let _: metaq::store::Opened = metaq::store::Opened { store: a0, writer: a1, dispatcher: a2, report: a3 }; }
fn _3641() where metaq::store::Opened: Send + Sync {}
fn _3642(a0: u32, a1: u32) { let _: metaq::store::Portion = metaq::store::Portion { records: a0, bytes: a1 }; }
fn _3643() where metaq::store::Portion: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3644(v: metaq::store::Progress) { use metaq::store::Progress as E; match v { E::Done { .. } | E::NeedsSegment { .. } => () } }
fn _3645() where metaq::store::Progress: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3646(a0: usize, a1: metaq::env::Millis, a2: metaq::proto::PhysicalOffset) { let _: metaq::store::QueryAnswer = metaq::store::QueryAnswer { records: a0, last_update_timestamp: a1, last_update_offset: a2 }; }
fn _3647() where metaq::store::QueryAnswer: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3648(a0: metaq::proto::PhysicalOffset, a1: u32, a2: i64) { let _: metaq::store::QueueEntry = metaq::store::QueueEntry { physical: a0, size: a1, tags_code: a2 }; }
fn _3649() { let _ = metaq::store::QueueEntry::FILLER; }
fn _3650(a0: &metaq::store::QueueEntry) { let _: bool = <metaq::store::QueueEntry>::is_filler(a0); }
fn _3651(a0: &metaq::store::QueueEntry) { let _: metaq::proto::PhysicalOffset = <metaq::store::QueueEntry>::end(a0); }
fn _3652(a0: &metaq::store::QueueEntry) { let _: [u8; 20] = <metaq::store::QueueEntry>::encode(a0); }
fn _3653(a0: &[u8; 20]) { let _: Option<metaq::store::QueueEntry> = <metaq::store::QueueEntry>::decode(a0); }
fn _3654() where metaq::store::QueueEntry: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3655(a0: u32, a1: u32, a2: metaq::store::Portion, a3: metaq::store::Portion) { let _: metaq::store::ReadLimits = metaq::store::ReadLimits { records: a0, bytes: a1, recent: a2, cold: a3 }; }
fn _3656(a0: u32, a1: u32) { let _: metaq::store::ReadLimits = <metaq::store::ReadLimits>::new(a0, a1); }
fn _3657() where metaq::store::ReadLimits: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3658(a0: metaq::store::ReadStatus, a1: metaq::proto::QueueOffset, a2: metaq::proto::QueueOffset, a3: metaq::proto::QueueOffset, a4: u32, a5: bool) { let _: metaq::store::ReadOutcome = metaq::store::ReadOutcome { status: a0, next: a1, min: a2, max: a3, records: a4, cold: a5 }; }
fn _3659() where metaq::store::ReadOutcome: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3660(v: metaq::store::ReadStatus) { use metaq::store::ReadStatus as E; match v { E::Found { .. } | E::NoMatchedMessage { .. } | E::MessageWasRemoving { .. } | E::OffsetFoundNull { .. } | E::OffsetOverflowBadly { .. } | E::OffsetOverflowOne { .. } | E::OffsetTooSmall { .. } | E::NoMessageInQueue { .. } => () } }
fn _3661() where metaq::store::ReadStatus: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3662(a0: metaq::store::recovery::Exit, a1: metaq::proto::PhysicalOffset, a2: metaq::proto::PhysicalOffset, a3: u64, a4: Vec<metaq::store::Repair>) { let _: metaq::store::RecoveryReport = metaq::store::RecoveryReport { exit: a0, read_from: a1, log_end: a2, records_read: a3, repairs: a4 }; }
fn _3663(a0: &metaq::store::RecoveryReport) { let _: _ = <metaq::store::RecoveryReport>::damage(a0); }
fn _3664() where metaq::store::RecoveryReport: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3665(v: metaq::store::Refusal) { use metaq::store::Refusal as E; match v { E::Poisoned { .. } | E::DiskFull { .. } | E::NoSegment { .. } | E::QueueFiles { .. } | E::Closing { .. } | E::NotReplicated { .. } | E::Following { .. } | _ => () } }
fn _3666() where metaq::store::Refusal: Clone + Copy + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3667(a0: std::path::PathBuf) { let _: metaq::store::Repair = metaq::store::Repair::EmptySegmentRemoved { path: a0 }; }
fn _3668(a0: std::path::PathBuf, a1: u64, a2: u64) { let _: metaq::store::Repair = metaq::store::Repair::SegmentSized { path: a0, was: a1, is: a2 }; }
fn _3669(a0: std::path::PathBuf) { let _: metaq::store::Repair = metaq::store::Repair::SegmentRemoved { path: a0 }; }
fn _3670(a0: metaq::proto::PhysicalOffset, a1: String) { let _: metaq::store::Repair = metaq::store::Repair::TailCut { at: a0, what: a1 }; }
fn _3671(a0: metaq::proto::PhysicalOffset, a1: metaq::proto::PhysicalOffset, a2: String) { let _: metaq::store::Repair = metaq::store::Repair::Damage { at: a0, resumed: a1, what: a2 }; }
fn _3672(a0: metaq::store::recovery::QueueName, a1: u64, a2: u64) { let _: metaq::store::Repair = metaq::store::Repair::QueueExtended { queue: a0, was: a1, is: a2 }; }
fn _3673(a0: metaq::store::recovery::QueueName, a1: u64, a2: u64) { let _: metaq::store::Repair = metaq::store::Repair::QueueCut { queue: a0, was: a1, is: a2 }; }
fn _3674(a0: metaq::store::recovery::QueueName, a1: u64) { let _: metaq::store::Repair = metaq::store::Repair::EntriesReplaced { queue: a0, count: a1 }; }
fn _3675(a0: metaq::store::recovery::QueueName, a1: u64, a2: u64) { let _: metaq::store::Repair = metaq::store::Repair::EntriesMissing { queue: a0, from: a1, to: a2 }; }
fn _3676(a0: metaq::store::recovery::QueueName, a1: metaq::proto::PhysicalOffset, a2: u64, a3: u64) { let _: metaq::store::Repair = metaq::store::Repair::ImpossibleOffset { queue: a0, at: a1, next: a2, found: a3 }; }
fn _3677(a0: metaq::store::recovery::QueueName, a1: u64, a2: u64) { let _: metaq::store::Repair = metaq::store::Repair::OffsetReused { queue: a0, was: a1, is: a2 }; }
fn _3678(v: metaq::store::Repair) { use metaq::store::Repair as E; match v { E::EmptySegmentRemoved { .. } | E::SegmentSized { .. } | E::SegmentRemoved { .. } | E::TailCut { .. } | E::Damage { .. } | E::QueueExtended { .. } | E::QueueCut { .. } | E::EntriesReplaced { .. } | E::EntriesMissing { .. } | E::ImpossibleOffset { .. } | E::OffsetReused { .. } | _ => () } }
fn _3679() where metaq::store::Repair: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _3680(a0: metaq::proto::PhysicalOffset, a1: String) { let _: metaq::store::ReplicateError = metaq::store::ReplicateError::Damaged { at: a0, what: a1 }; }
fn _3681(a0: metaq::proto::PhysicalOffset, a1: u64) { let _: metaq::store::ReplicateError = metaq::store::ReplicateError::FileSize { at: a0, segment_size: a1 }; }
fn _3682(a0: metaq::proto::PhysicalOffset, a1: metaq::proto::PhysicalOffset) { let _: metaq::store::ReplicateError = metaq::store::ReplicateError::Elsewhere { at: a0, end: a1 }; }
fn _3683(a0: metaq::store::StoreError) { let _: metaq::store::ReplicateError = metaq::store::ReplicateError::Store { 0: a0 }; }
fn _3684(v: metaq::store::ReplicateError) { use metaq::store::ReplicateError as E; match v { E::Damaged { .. } | E::FileSize { .. } | E::Elsewhere { .. } | E::NeedsBucket { .. } | E::Store { .. } | _ => () } }
fn _3685() where metaq::store::ReplicateError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3686(a0: u64, a1: u64, a2: u64, a3: u64, a4: u64, a5: usize, a6: usize) { let _: metaq::store::Statistics = metaq::store::Statistics { messages_appended: a0, bytes_appended: a1, messages_read: a2, bytes_read: a3, syncs: a4, queues: a5, segments: a6 }; }
fn _3687() where metaq::store::Statistics: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3688(a0: &metaq::store::Store, a1: &std::io::Error) { let _: bool = <metaq::store::Store>::shed_ballast(a0, a1); }
fn _3689(a0: &metaq::store::Store, a1: impl std::ops::Fn() + Send + Sync + 'static) { let _: () = <metaq::store::Store>::on_damage(a0, a1); }
fn _3690(a0: &metaq::store::Store) { let _: Vec<metaq::proto::PhysicalOffset> = <metaq::store::Store>::damaged(a0); }
fn _3691(a0: &metaq::store::Store, a1: metaq::proto::PhysicalOffset) { let _: () = <metaq::store::Store>::give_up_record(a0, a1); }
async fn _3692(a0: &metaq::store::Store, a1: metaq::proto::PhysicalOffset, a2: &[u8]) { let _: std::result::Result<bool, metaq::store::StoreError> = <metaq::store::Store>::mend(a0, a1, a2).await; }
fn _3693(a0: &metaq::store::Store, a1: metaq::proto::PhysicalOffset, a2: u64) { let _: std::result::Result<metaq::proto::PhysicalOffset, metaq::store::StoreError> = <metaq::store::Store>::scrub(a0, a1, a2); }
fn _3694(a0: &metaq::store::Store, a1: metaq::proto::PhysicalOffset) { let _: () = <metaq::store::Store>::look_at(a0, a1); }
async fn _3695(a0: &metaq::store::Store, a1: &str) { let _: std::result::Result<Vec<std::sync::Arc<metaq::store::ConsumeQueue>>, metaq::store::StoreError> = <metaq::store::Store>::delete_topic(a0, a1).await; }
async fn _3696(a0: &metaq::store::Store, a1: &str, a2: metaq::proto::PhysicalOffset) { let _: std::result::Result<Vec<std::sync::Arc<metaq::store::ConsumeQueue>>, metaq::store::StoreError> = <metaq::store::Store>::delete_topic_below(a0, a1, a2).await; }
async fn _3697(a0: &metaq::store::Store) { let _: std::collections::BTreeMap<std::sync::Arc<str>, metaq::proto::PhysicalOffset> = <metaq::store::Store>::deletions(a0).await; }
async fn _3698(a0: &metaq::store::Store, a1: &str) { let _: metaq::proto::PhysicalOffset = <metaq::store::Store>::deleted_at(a0, a1).await; }
async fn _3699(a0: &metaq::store::Store, a1: metaq::proto::PhysicalOffset) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::Store>::end_deletions_at(a0, a1).await; }
async fn _3700(a0: &metaq::store::Store, a1: Option<i32>) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::Store>::expect_deletions_of(a0, a1).await; }
async fn _3701(a0: &metaq::store::Store, a1: &mut metaq::store::retention::DiskGuard) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::Store>::clean(a0, a1).await; }
fn _3702(a0: &metaq::store::Store) { let _: std::result::Result<Vec<metaq::store::retention::Segment>, metaq::store::StoreError> = <metaq::store::Store>::segment_facts(a0); }
fn _3703(a0: &metaq::store::Store) { let _: metaq::proto::body::ExpiredQueues = <metaq::store::Store>::expired_queues(a0); }
fn _3704(a0: &metaq::store::Store, a1: Option<String>) { let _: () = <metaq::store::Store>::set_disk_full(a0, a1); }
async fn _3705(a0: &metaq::store::Store, a1: usize) { let _: std::result::Result<metaq::proto::PhysicalOffset, metaq::store::StoreError> = <metaq::store::Store>::delete_oldest_segments(a0, a1).await; }
fn _3706(a0: &metaq::store::Store) { let _: &metaq::store::StoreOptions = <metaq::store::Store>::options(a0); }
fn _3707(a0: &metaq::store::Store) { let _: metaq::store::FlushMode = <metaq::store::Store>::flush_mode(a0); }
fn _3708(a0: &metaq::store::Store, a1: &str, a2: u32) { let _: Option<std::sync::Arc<metaq::store::ConsumeQueue>> = <metaq::store::Store>::queue(a0, a1, a2); }
fn _3709(a0: &metaq::store::Store, a1: &str, a2: i32) { let _: i64 = <metaq::store::Store>::stored_end(a0, a1, a2); }
fn _3710(a0: &metaq::store::Store, a1: &str, a2: u32) { let _: std::result::Result<std::sync::Arc<metaq::store::ConsumeQueue>, metaq::store::StoreError> = <metaq::store::Store>::queue_or_create(a0, a1, a2); }
fn _3711(a0: &metaq::store::Store, a1: &str) { let _: Vec<std::sync::Arc<metaq::store::ConsumeQueue>> = <metaq::store::Store>::queues_of(a0, a1); }
fn _3712(a0: &metaq::store::Store) { let _: Vec<std::sync::Arc<str>> = <metaq::store::Store>::topics(a0); }
fn _3713(a0: &metaq::store::Store, a1: &str, a2: &str) { let _: metaq::store::TagsCode = <metaq::store::Store>::tags_code(a0, a1, a2); }
fn _3714(a0: &metaq::store::Store) { let _: metaq::proto::PhysicalOffset = <metaq::store::Store>::min(a0); }
fn _3715(a0: &metaq::store::Store) { let _: metaq::proto::PhysicalOffset = <metaq::store::Store>::confirmed(a0); }
fn _3716(a0: &metaq::store::Store) { let _: metaq::proto::PhysicalOffset = <metaq::store::Store>::flushed(a0); }
fn _3717(a0: &metaq::store::Store) { let _: metaq::proto::PhysicalOffset = <metaq::store::Store>::end(a0); }
fn _3718(a0: &metaq::store::Store) { let _: metaq::proto::PhysicalOffset = <metaq::store::Store>::dispatched(a0); }
fn _3719(a0: &metaq::store::Store) { let _: Option<metaq::store::StoreError> = <metaq::store::Store>::refusal(a0); }
fn _3720(a0: &metaq::store::Store, a1: bool) { let _: () = <metaq::store::Store>::set_closing(a0, a1); }
fn _3721(a0: &metaq::store::Store, a1: Option<metaq::proto::PhysicalOffset>) { let _: () = <metaq::store::Store>::pin(a0, a1); }
fn _3722(a0: &metaq::store::Store) { let _: Option<metaq::proto::PhysicalOffset> = <metaq::store::Store>::pinned(a0); }
fn _3723(a0: &metaq::store::Store) { let _: metaq::proto::PhysicalOffset = <metaq::store::Store>::unwanted(a0); }
fn _3724(a0: &metaq::store::Store) { let _: metaq::store::Statistics = <metaq::store::Store>::statistics(a0); }
fn _3725(a0: &metaq::store::Store) { let _: &std::path::Path = <metaq::store::Store>::root(a0); }
fn _3726(a0: &std::sync::Arc<metaq::store::Store>, a1: &metaq::store::ConsumeQueue, a2: std::ops::Range<u64>) { let _: Option<futures::future::BoxFuture<'static, ()>> = <metaq::store::Store>::preload_job(a0, a1, a2); }
fn _3727(a0: &metaq::store::Store, a1: &metaq::store::index::KeyQuery<'_>, a2: &mut Vec<u8>) { let _: std::result::Result<metaq::store::QueryAnswer, metaq::store::StoreError> = <metaq::store::Store>::query_by_key(a0, a1, a2); }
fn _3728(a0: &metaq::store::Store, a1: &metaq::store::ConsumeQueue, a2: metaq::proto::QueueOffset, a3: &metaq::store::ReadLimits, a4: &mut dyn metaq::store::MessageFilter, a5: &mut Vec<u8>) { let _: std::result::Result<metaq::store::ReadOutcome, metaq::store::StoreError> = <metaq::store::Store>::read(a0, a1, a2, a3, a4, a5); }
fn _3729(a0: &metaq::store::Store, a1: &metaq::store::ConsumeQueue, a2: metaq::proto::QueueOffset, a3: usize, a4: &mut Vec<(metaq::proto::QueueOffset, metaq::store::QueueEntry)>) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::Store>::entries(a0, a1, a2, a3, a4); }
fn _3730(a0: &metaq::store::Store, a1: &metaq::store::ConsumeQueue, a2: metaq::proto::QueueOffset) { let _: std::result::Result<Option<metaq::env::Millis>, metaq::store::StoreError> = <metaq::store::Store>::store_time(a0, a1, a2); }
fn _3731(a0: &metaq::store::Store, a1: &metaq::store::ConsumeQueue) { let _: std::result::Result<Option<metaq::env::Millis>, metaq::store::StoreError> = <metaq::store::Store>::earliest_store_time(a0, a1); }
fn _3732(a0: &metaq::store::Store, a1: u64) { let _: () = <metaq::store::Store>::set_memory_window(a0, a1); }
fn _3733(a0: &metaq::store::Store, a1: &metaq::store::ConsumeQueue, a2: metaq::proto::QueueOffset) { let _: bool = <metaq::store::Store>::is_recent(a0, a1, a2); }
fn _3734(a0: &metaq::store::Store, a1: metaq::proto::PhysicalOffset, a2: &mut Vec<u8>) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::Store>::record_at(a0, a1, a2); }
fn _3735(a0: &metaq::store::Store, a1: metaq::proto::PhysicalOffset, a2: &mut Vec<u8>) { let _: std::result::Result<(), metaq::store::StoreError> = <metaq::store::Store>::stored_record_at(a0, a1, a2); }
fn _3736(a0: &metaq::store::Store, a1: &metaq::store::ConsumeQueue, a2: metaq::env::Millis, a3: metaq::store::Boundary) { let _: std::result::Result<metaq::proto::QueueOffset, metaq::store::StoreError> = <metaq::store::Store>::offset_by_time(a0, a1, a2, a3); }
fn _3737(a0: &metaq::store::Store, a1: metaq::proto::PhysicalOffset, a2: usize, a3: &mut Vec<u8>) { let _: std::result::Result<bool, metaq::store::StoreError> = <metaq::store::Store>::transfer(a0, a1, a2, a3); }
fn _3738() where metaq::store::Store: Send + Sync {}
fn _3739(a0: metaq::store::Refusal, a1: std::sync::Arc<str>) { let _: metaq::store::StoreError = metaq::store::StoreError::Refused { refusal: a0, reason: a1 }; }
fn _3740(a0: u64, a1: u64) { let _: metaq::store::StoreError = metaq::store::StoreError::TooLarge { bytes: a0, limit: a1 }; }
fn _3741(a0: metaq::proto::PhysicalOffset) { let _: metaq::store::StoreError = metaq::store::StoreError::Damaged { at: a0 }; }
fn _3742(a0: std::sync::Arc<str>, a1: u32) { let _: metaq::store::StoreError = metaq::store::StoreError::QueueDeleted { topic: a0, queue_id: a1 }; }
fn _3743(a0: std::sync::Arc<str>, a1: u32) { let _: metaq::store::StoreError = metaq::store::StoreError::NoSuchQueue { topic: a0, queue_id: a1 }; }
fn _3744(a0: usize) { let _: metaq::store::StoreError = metaq::store::StoreError::TooManyQueues { limit: a0 }; }
fn _3745(a0: metaq::proto::PhysicalOffset) { let _: metaq::store::StoreError = metaq::store::StoreError::Confirmed { confirmed: a0 }; }
fn _3746(a0: metaq::proto::PhysicalOffset) { let _: metaq::store::StoreError = metaq::store::StoreError::NoRecord { at: a0 }; }
fn _3747(a0: std::sync::Arc<str>, a1: u32, a2: metaq::proto::QueueOffset) { let _: metaq::store::StoreError = metaq::store::StoreError::InBucket { topic: a0, queue_id: a1, offset: a2 }; }
fn _3748(a0: std::sync::Arc<str>) { let _: metaq::store::StoreError = metaq::store::StoreError::Bucket { what: a0 }; }
fn _3749(a0: &'static str, a1: std::sync::Arc<std::io::Error>) { let _: metaq::store::StoreError = metaq::store::StoreError::Io { action: a0, error: a1 }; }
fn _3750(v: metaq::store::StoreError) { use metaq::store::StoreError as E; match v { E::Refused { .. } | E::TooLarge { .. } | E::Damaged { .. } | E::Malformed { .. } | E::QueueDeleted { .. } | E::NoSuchQueue { .. } | E::TooManyQueues { .. } | E::Confirmed { .. } | E::NoRecord { .. } | E::InBucket { .. } | E::Bucket { .. } | E::Io { .. } | _ => () } }
fn _3751(a0: &metaq::store::StoreError) { let _: bool = <metaq::store::StoreError>::retryable(a0); }
fn _3752() where metaq::store::StoreError: Clone + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3753(a0: std::path::PathBuf, a1: std::path::PathBuf, a2: u64, a3: u64, a4: u32, a5: u32, a6: bool, a7: metaq::store::FlushMode, a8: u32, a9: metaq::proto::message::DelayLevels, a10: u64, a11: usize, a12: usize) { let _: metaq::store::StoreOptions = metaq::store::StoreOptions { root: a0, commit_log_dir: a1, segment_size: a2, queue_file_size: a3, index_slots: a4, index_entries: a5, index_enabled: a6, flush: a7, max_message_size: a8, delay_levels: a9, memory_window: a10, open_queue_files_max: a11, queues_max: a12 }; }
fn _3754(a0: impl Into<std::path::PathBuf>) { let _: metaq::store::StoreOptions = <metaq::store::StoreOptions>::new(a0); }
fn _3755(a0: &metaq::store::StoreOptions) { let _: u64 = <metaq::store::StoreOptions>::max_record_size(a0); }
fn _3756() where metaq::store::StoreOptions: Clone + Send + Sync + std::fmt::Debug {}
fn _3757(a0: metaq::proto::PhysicalOffset, a1: metaq::proto::PhysicalOffset, a2: metaq::proto::QueueOffset, a3: metaq::env::Millis, a4: Option<metaq::store::deduplication::Repeated>) { let _: metaq::store::Stored = metaq::store::Stored { physical: a0, end: a1, queue_offset: a2, store_time: a3, repeated: a4 }; }
fn _3758() where metaq::store::Stored: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3759() where metaq::store::SyncDone: Send + Sync + std::fmt::Debug {}
fn _3760(a0: i64) { let _: metaq::store::TagsCode = metaq::store::TagsCode::Fixed { 0: a0 }; }
fn _3761(a0: i64) { let _: metaq::store::TagsCode = metaq::store::TagsCode::DeliverAfter { 0: a0 }; }
fn _3762(v: metaq::store::TagsCode) { use metaq::store::TagsCode as E; match v { E::Fixed { .. } | E::DeliverAfter { .. } => () } }
fn _3763(a0: metaq::store::TagsCode, a1: metaq::env::Millis) { let _: i64 = <metaq::store::TagsCode>::at(a0, a1); }
fn _3764() where metaq::store::TagsCode: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3765<T, E: std::fmt::Display>(a0: &mut metaq::store::Trouble, a1: impl std::fmt::Display, a2: &std::result::Result<T, E>) { let _: () = <metaq::store::Trouble>::note::<T, E>(a0, a1, a2); }
fn _3766(a0: &metaq::store::Trouble) { let _: bool = <metaq::store::Trouble>::lasts(a0); }
fn _3767() where metaq::store::Trouble: Default + Send + Sync + std::fmt::Debug {}
fn _3768(a0: &str, a1: &str, a2: i64, a3: i32) { let _: Option<metaq::store::UniqueSend> = <metaq::store::UniqueSend>::new(a0, a1, a2, a3); }
fn _3769(a0: &str, a1: &str, a2: &str, a3: i64, a4: i32) { let _: Option<metaq::store::UniqueSend> = <metaq::store::UniqueSend>::half(a0, a1, a2, a3, a4); }
fn _3770(a0: metaq::store::UniqueSend, a1: i64) { let _: metaq::store::UniqueSend = <metaq::store::UniqueSend>::due(a0, a1); }
fn _3771() where metaq::store::UniqueSend: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3772() where metaq::store::WaiterId: Clone + Copy + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3773(a0: Option<std::path::PathBuf>, a1: metaq::proto::message::DelayLevels, a2: Option<metaq::store::index::IndexGeometry>, a3: bool, a4: usize) { let _: metaq::store::check::CheckOptions = metaq::store::check::CheckOptions { commit_log_directory: a0, delay_levels: a1, index_geometry: a2, property_crc: a3, findings_max: a4 }; }
fn _3774(a0: metaq::proto::message::DelayLevels) { let _: metaq::store::check::CheckOptions = <metaq::store::check::CheckOptions>::new(a0); }
fn _3775() where metaq::store::check::CheckOptions: Clone + Send + Sync + std::fmt::Debug {}
fn _3776(v: &metaq::store::check::CheckReport) { if let metaq::store::check::CheckReport { closed: a0, segments: a1, log_min: a2, log_end: a3, records: a4, blanks: a5, queues: a6, queue_entries: a7, index_files: a8, index_entries: a9, findings: a10, .. } = v { let _: &bool = a0; let _: &usize = a1; let _: &metaq::proto::PhysicalOffset = a2; let _: &metaq::proto::PhysicalOffset = a3; let _: &u64 = a4; let _: &u64 = a5; let _: &u64 = a6; let _: &u64 = a7; let _: &u64 = a8; let _: &u64 = a9; let _: &Vec<metaq::store::check::Finding> = a10; } }
fn _3777(a0: &metaq::store::check::CheckReport, a1: metaq::store::check::Severity) { let _: u64 = <metaq::store::check::CheckReport>::count(a0, a1); }
fn _3778(a0: &metaq::store::check::CheckReport) { let _: bool = <metaq::store::check::CheckReport>::is_sound(a0); }
fn _3779() where metaq::store::check::CheckReport: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _3780(a0: metaq::store::check::Severity, a1: std::path::PathBuf, a2: u64, a3: String) { let _: metaq::store::check::Finding = metaq::store::check::Finding { severity: a0, file: a1, at: a2, what: a3 }; }
fn _3781() where metaq::store::check::Finding: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _3782(v: metaq::store::check::Severity) { use metaq::store::check::Severity as E; match v { E::Note { .. } | E::Repairable { .. } | E::Damage { .. } => () } }
fn _3783() where metaq::store::check::Severity: Clone + Copy + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3784(a0: &std::sync::Arc<dyn metaq::env::Disk>, a1: &std::path::Path, a2: &metaq::store::check::CheckOptions) { let _: std::io::Result<metaq::store::check::CheckReport> = metaq::store::check::check_store(a0, a1, a2); }
fn _3785() { let _: usize = metaq::store::checkpoint::CHECKPOINT_LEN; }
fn _3786(a0: metaq::env::Millis, a1: metaq::env::Millis, a2: metaq::env::Millis, a3: i64, a4: i64) { let _: metaq::store::checkpoint::Checkpoint = metaq::store::checkpoint::Checkpoint { physic_msg_timestamp: a0, logics_msg_timestamp: a1, index_msg_timestamp: a2, master_flushed_offset: a3, confirm_phy_offset: a4 }; }
fn _3787(a0: &[u8]) { let _: metaq::store::checkpoint::Checkpoint = <metaq::store::checkpoint::Checkpoint>::decode(a0); }
fn _3788(a0: &metaq::store::checkpoint::Checkpoint) { let _: [u8; 4096] = <metaq::store::checkpoint::Checkpoint>::encode(a0); }
fn _3789(a0: &metaq::store::checkpoint::Checkpoint) { let _: metaq::proto::PhysicalOffset = <metaq::store::checkpoint::Checkpoint>::confirmed(a0); }
fn _3790(a0: &metaq::store::checkpoint::Checkpoint) { let _: metaq::env::Millis = <metaq::store::checkpoint::Checkpoint>::min_timestamp(a0); }
fn _3791(a0: &metaq::store::checkpoint::Checkpoint) { let _: metaq::env::Millis = <metaq::store::checkpoint::Checkpoint>::min_timestamp_index(a0); }
fn _3792(a0: &dyn metaq::env::Disk, a1: &std::path::Path) { let _: std::io::Result<metaq::store::checkpoint::Checkpoint> = <metaq::store::checkpoint::Checkpoint>::load(a0, a1); }
fn _3793() where metaq::store::checkpoint::Checkpoint: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3794(a0: &dyn metaq::env::Disk, a1: &std::path::Path) { let _: std::io::Result<(metaq::store::checkpoint::CheckpointFile, metaq::store::checkpoint::Checkpoint)> = <metaq::store::checkpoint::CheckpointFile>::open(a0, a1); }
fn _3795(a0: &metaq::store::checkpoint::CheckpointFile, a1: &metaq::store::checkpoint::Checkpoint) { let _: futures::future::BoxFuture<'static, std::io::Result<()>> = <metaq::store::checkpoint::CheckpointFile>::save(a0, a1); }
fn _3796() where metaq::store::checkpoint::CheckpointFile: Clone + Send + Sync {}
fn _3797<T, E: std::fmt::Display>(a0: std::sync::Arc<dyn metaq::env::Disk>, a1: std::path::PathBuf, a2: u64, a3: impl std::ops::FnMut(&[u8]) -> std::result::Result<T, E>) { let _: std::result::Result<(metaq::store::config_file::ConfigFile, metaq::store::config_file::Loaded<T>), metaq::store::config_file::ConfigLoadError> = <metaq::store::config_file::ConfigFile>::open::<T, E>(a0, a1, a2, a3); }
fn _3798(a0: &metaq::store::config_file::ConfigFile) { let _: &std::path::Path = <metaq::store::config_file::ConfigFile>::path(a0); }
fn _3799(a0: &metaq::store::config_file::ConfigFile) { let _: u64 = <metaq::store::config_file::ConfigFile>::failed_saves(a0); }
async fn _3800(a0: &mut metaq::store::config_file::ConfigFile, a1: &[u8]) { let _: std::result::Result<(), metaq::store::config_file::ConfigSaveError> = <metaq::store::config_file::ConfigFile>::save(a0, a1).await; }
fn _3801() where metaq::store::config_file::ConfigFile: Send + Sync {}
fn _3802(a0: std::path::PathBuf, a1: String, a2: String) { let _: metaq::store::config_file::ConfigLoadError = metaq::store::config_file::ConfigLoadError::Unusable { path: a0, main: a1, backup: a2 }; }
fn _3803(a0: std::path::PathBuf, a1: std::io::Error) { let _: metaq::store::config_file::ConfigLoadError = metaq::store::config_file::ConfigLoadError::Io { path: a0, error: a1 }; }
fn _3804(v: metaq::store::config_file::ConfigLoadError) { use metaq::store::config_file::ConfigLoadError as E; match v { E::Unusable { .. } | E::Io { .. } | _ => () } }
fn _3805() where metaq::store::config_file::ConfigLoadError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3806(a0: std::path::PathBuf, a1: u64, a2: u64) { let _: metaq::store::config_file::ConfigSaveError = metaq::store::config_file::ConfigSaveError::TooLarge { path: a0, len: a1, limit: a2 }; }
fn _3807(a0: &'static str, a1: std::path::PathBuf, a2: std::io::Error) { let _: metaq::store::config_file::ConfigSaveError = metaq::store::config_file::ConfigSaveError::Io { step: a0, path: a1, error: a2 }; }
fn _3808(v: metaq::store::config_file::ConfigSaveError) { use metaq::store::config_file::ConfigSaveError as E; match v { E::TooLarge { .. } | E::Io { .. } | _ => () } }
fn _3809() where metaq::store::config_file::ConfigSaveError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3810<T>(a0: T) { let _: metaq::store::config_file::Loaded<T> = metaq::store::config_file::Loaded::Main { 0: a0 }; }
fn _3811<T>(a0: T, a1: String) { let _: metaq::store::config_file::Loaded<T> = metaq::store::config_file::Loaded::Backup { value: a0, main: a1 }; }
fn _3812<T>(v: metaq::store::config_file::Loaded<T>) { use metaq::store::config_file::Loaded as E; match v { E::Main { .. } | E::Backup { .. } | E::Nothing { .. } => () } }
fn _3813<T>(a0: metaq::store::config_file::Loaded<T>) { let _: Option<T> = <metaq::store::config_file::Loaded<T>>::into_value(a0); }
async fn _3814(a0: &dyn metaq::env::Disk, a1: &std::path::Path) { let _: std::io::Result<()> = metaq::store::config_file::sync_names(a0, a1).await; }
fn _3815(a0: std::sync::Arc<dyn metaq::env::Disk>, a1: &std::path::Path, a2: Option<metaq::store::config_journal::ContentId>, a3: u64) { let _: std::io::Result<(metaq::store::config_journal::ConfigJournal, Vec<metaq::store::config_journal::Change>)> = <metaq::store::config_journal::ConfigJournal>::open(a0, a1, a2, a3); }
fn _3816(a0: &metaq::store::config_journal::ConfigJournal) { let _: u64 = <metaq::store::config_journal::ConfigJournal>::len(a0); }
fn _3817(a0: &metaq::store::config_journal::ConfigJournal) { let _: bool = <metaq::store::config_journal::ConfigJournal>::is_empty(a0); }
async fn _3818(a0: &mut metaq::store::config_journal::ConfigJournal, a1: metaq::store::config_journal::ContentId, a2: Vec<metaq::store::config_journal::Change>) { let _: std::io::Result<()> = <metaq::store::config_journal::ConfigJournal>::add(a0, a1, a2).await; }
fn _3819(a0: &mut metaq::store::config_journal::ConfigJournal) { let _: () = <metaq::store::config_journal::ConfigJournal>::forget(a0); }
fn _3820() where metaq::store::config_journal::ConfigJournal: Send + Sync {}
fn _3821(a0: &[u8]) { let _: metaq::store::config_journal::ContentId = <metaq::store::config_journal::ContentId>::of(a0); }
fn _3822() where metaq::store::config_journal::ContentId: Clone + Copy + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _3823(a0: u32, a1: Option<i64>) { let _: metaq::store::deduplication::Repeated = metaq::store::deduplication::Repeated { queue_id: a0, out_ms: a1 }; }
fn _3824() where metaq::store::deduplication::Repeated: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3825() { let _: i64 = metaq::store::deduplication::WINDOW_MS_MAX; }
fn _3826<F>(a0: F, a1: i64) { let _: metaq::store::deduplication::Windows<F> = metaq::store::deduplication::Windows { of: a0, longest_ms: a1 }; }
fn _3827(a0: &metaq::store::Store, a1: &metaq::store::deduplication::Windows<impl std::ops::Fn(&str) -> i64>, a2: usize, a3: metaq::env::Millis) { let _: std::result::Result<metaq::store::Deduplication, metaq::store::StoreError> = metaq::store::deduplication::rebuild(a0, a1, a2, a3); }
fn _3828(a0: i32) { let _: bool = metaq::store::derive::has_entry(a0); }
fn _3829(a0: &str, a1: &str, a2: &metaq::proto::message::DelayLevels) { let _: metaq::store::TagsCode = metaq::store::derive::tags_code(a0, a1, a2); }
fn _3830() where metaq::store::epoch::EpochError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3831(a0: &std::path::Path) { let _: std::path::PathBuf = <metaq::store::epoch::EpochFile>::path(a0); }
fn _3832(a0: &std::sync::Arc<dyn metaq::env::Disk>, a1: &std::path::Path) { let _: std::result::Result<metaq::store::epoch::EpochFile, metaq::store::config_file::ConfigLoadError> = <metaq::store::epoch::EpochFile>::open(a0, a1); }
fn _3833(a0: &std::sync::Arc<dyn metaq::env::Disk>, a1: &std::path::Path) { let _: std::io::Result<Option<String>> = <metaq::store::epoch::EpochFile>::fault(a0, a1); }
fn _3834(a0: &metaq::store::epoch::EpochFile) { let _: &metaq::store::epoch::Epochs = <metaq::store::epoch::EpochFile>::epochs(a0); }
async fn _3835(a0: &mut metaq::store::epoch::EpochFile, a1: metaq::store::epoch::Epochs) { let _: std::result::Result<(), metaq::store::config_file::ConfigSaveError> = <metaq::store::epoch::EpochFile>::save(a0, a1).await; }
fn _3836() where metaq::store::epoch::EpochFile: Send + Sync {}
fn _3837(a0: &[u8]) { let _: std::result::Result<metaq::store::epoch::Epochs, metaq::store::epoch::EpochError> = <metaq::store::epoch::Epochs>::decode(a0); }
fn _3838(a0: &metaq::store::epoch::Epochs) { let _: String = <metaq::store::epoch::Epochs>::encode(a0); }
fn _3839(a0: &metaq::store::epoch::Epochs) { let _: &[metaq::proto::ha::switch::Epoch] = <metaq::store::epoch::Epochs>::list(a0); }
fn _3840(a0: &metaq::store::epoch::Epochs) { let _: Option<metaq::proto::ha::switch::Epoch> = <metaq::store::epoch::Epochs>::last(a0); }
fn _3841(a0: &mut metaq::store::epoch::Epochs, a1: metaq::proto::ha::switch::Epoch) { let _: bool = <metaq::store::epoch::Epochs>::push(a0, a1); }
fn _3842(a0: &mut metaq::store::epoch::Epochs, a1: metaq::proto::PhysicalOffset) { let _: () = <metaq::store::epoch::Epochs>::cut(a0, a1); }
fn _3843(a0: &mut metaq::store::epoch::Epochs) { let _: () = <metaq::store::epoch::Epochs>::withdraw(a0); }
fn _3844(a0: &mut metaq::store::epoch::Epochs, a1: metaq::proto::PhysicalOffset) { let _: () = <metaq::store::epoch::Epochs>::trim(a0, a1); }
fn _3845(a0: &mut metaq::store::epoch::Epochs, a1: metaq::proto::PhysicalOffset, a2: u64, a3: u64) { let _: metaq::proto::ha::switch::Epoch = <metaq::store::epoch::Epochs>::begin(a0, a1, a2, a3); }
fn _3846(a0: &metaq::store::epoch::Epochs, a1: metaq::proto::PhysicalOffset) { let _: Option<(metaq::proto::ha::switch::Epoch, Option<metaq::proto::PhysicalOffset>)> = <metaq::store::epoch::Epochs>::of(a0, a1); }
fn _3847(a0: &metaq::store::epoch::Epochs, a1: metaq::proto::PhysicalOffset, a2: &[metaq::proto::ha::switch::Epoch], a3: metaq::proto::PhysicalOffset) { let _: metaq::store::epoch::Parting = <metaq::store::epoch::Epochs>::parting(a0, a1, a2, a3); }
fn _3848(a0: &metaq::store::epoch::Epochs, a1: metaq::proto::PhysicalOffset) { let _: metaq::store::epoch::Lineage = <metaq::store::epoch::Epochs>::up_to(a0, a1); }
fn _3849() where metaq::store::epoch::Epochs: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3850(a0: &metaq::proto::body::HaRuntimeInfo) { let _: metaq::store::epoch::Lineage = <metaq::store::epoch::Lineage>::of(a0); }
fn _3851(a0: &metaq::store::epoch::Lineage) { let _: metaq::proto::PhysicalOffset = <metaq::store::epoch::Lineage>::end(a0); }
fn _3852(a0: &metaq::store::epoch::Lineage, a1: &metaq::store::epoch::Lineage) { let _: std::cmp::Ordering = <metaq::store::epoch::Lineage>::compare(a0, a1); }
fn _3853(a0: &metaq::store::epoch::Lineage, a1: &metaq::store::epoch::Lineage) { let _: Option<metaq::proto::PhysicalOffset> = <metaq::store::epoch::Lineage>::left_behind_by(a0, a1); }
fn _3854() where metaq::store::epoch::Lineage: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3855(a0: metaq::proto::PhysicalOffset) { let _: metaq::store::epoch::Parting = metaq::store::epoch::Parting::At { 0: a0 }; }
fn _3856(a0: metaq::proto::PhysicalOffset) { let _: metaq::store::epoch::Parting = metaq::store::epoch::Parting::Before { 0: a0 }; }
fn _3857(v: metaq::store::epoch::Parting) { use metaq::store::epoch::Parting as E; match v { E::At { .. } | E::Before { .. } | E::Foreign { .. } => () } }
fn _3858() where metaq::store::epoch::Parting: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3859() { let _: usize = metaq::store::index::ENTRY_SIZE; }
fn _3860() { let _: usize = metaq::store::index::HEADER_SIZE; }
fn _3861(a0: u32, a1: i64, a2: i32, a3: i32) { let _: metaq::store::index::IndexEntry = metaq::store::index::IndexEntry { key_hash: a0, phy_offset: a1, time_diff: a2, previous: a3 }; }
fn _3862(a0: &[u8; 20]) { let _: metaq::store::index::IndexEntry = <metaq::store::index::IndexEntry>::decode(a0); }
fn _3863(a0: &metaq::store::index::IndexEntry) { let _: [u8; 20] = <metaq::store::index::IndexEntry>::encode(a0); }
fn _3864(a0: &metaq::store::index::IndexEntry, a1: u32, a2: &metaq::store::index::IndexHeader) { let _: metaq::env::Millis = <metaq::store::index::IndexEntry>::time(a0, a1, a2); }
fn _3865() where metaq::store::index::IndexEntry: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3866(a0: &'static str, a1: std::path::PathBuf, a2: std::io::Error) { let _: metaq::store::index::IndexError = metaq::store::index::IndexError::Io { step: a0, directory: a1, error: a2 }; }
fn _3867(v: metaq::store::index::IndexError) { use metaq::store::index::IndexError as E; match v { E::Io { .. } | _ => () } }
fn _3868() where metaq::store::index::IndexError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3869(a0: std::sync::Arc<dyn metaq::env::File>, a1: metaq::store::index::IndexGeometry, a2: Option<&metaq::store::index::IndexHeader>) { let _: std::io::Result<metaq::store::index::IndexFile> = <metaq::store::index::IndexFile>::create(a0, a1, a2); }
fn _3870(a0: std::sync::Arc<dyn metaq::env::File>, a1: metaq::store::index::IndexGeometry) { let _: std::result::Result<metaq::store::index::IndexFile, metaq::store::index::IndexFileError> = <metaq::store::index::IndexFile>::open(a0, a1); }
fn _3871(a0: &metaq::store::index::IndexFile) { let _: &metaq::store::index::IndexHeader = <metaq::store::index::IndexFile>::header(a0); }
fn _3872(a0: &metaq::store::index::IndexFile) { let _: bool = <metaq::store::index::IndexFile>::is_full(a0); }
fn _3873(a0: &metaq::store::index::IndexFile) { let _: usize = <metaq::store::index::IndexFile>::waiting_entries(a0); }
fn _3874(a0: &mut metaq::store::index::IndexFile, a1: u32, a2: metaq::proto::PhysicalOffset, a3: metaq::env::Millis) { let _: std::result::Result<(), metaq::store::index::IndexFull> = <metaq::store::index::IndexFile>::put(a0, a1, a2, a3); }
fn _3875(a0: &mut metaq::store::index::IndexFile) { let _: std::io::Result<metaq::store::index::Progress> = <metaq::store::index::IndexFile>::write_step(a0); }
fn _3876(a0: &mut metaq::store::index::IndexFile) { let _: std::io::Result<()> = <metaq::store::index::IndexFile>::write_all(a0); }
fn _3877(a0: &metaq::store::index::IndexFile) { let _: futures::future::BoxFuture<'static, std::io::Result<()>> = <metaq::store::index::IndexFile>::sync(a0); }
fn _3878() where metaq::store::index::IndexFile: Send + Sync {}
fn _3879(a0: u64, a1: u64) { let _: metaq::store::index::IndexFileError = metaq::store::index::IndexFileError::Length { len: a0, expected: a1 }; }
fn _3880(a0: metaq::store::index::IndexHeaderError) { let _: metaq::store::index::IndexFileError = metaq::store::index::IndexFileError::Header { 0: a0 }; }
fn _3881(a0: std::io::Error) { let _: metaq::store::index::IndexFileError = metaq::store::index::IndexFileError::Io { 0: a0 }; }
fn _3882(v: metaq::store::index::IndexFileError) { use metaq::store::index::IndexFileError as E; match v { E::Length { .. } | E::Header { .. } | E::Io { .. } | _ => () } }
fn _3883() where metaq::store::index::IndexFileError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3884() { let _: metaq::store::index::IndexFull = metaq::store::index::IndexFull {  }; }
fn _3885() where metaq::store::index::IndexFull: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3886() { let _ = metaq::store::index::IndexGeometry::DEFAULT; }
fn _3887(a0: u32, a1: u32) { let _: metaq::store::index::IndexGeometry = <metaq::store::index::IndexGeometry>::new(a0, a1); }
fn _3888(a0: metaq::store::index::IndexGeometry) { let _: u32 = <metaq::store::index::IndexGeometry>::slots(a0); }
fn _3889(a0: metaq::store::index::IndexGeometry) { let _: u32 = <metaq::store::index::IndexGeometry>::entries(a0); }
fn _3890(a0: metaq::store::index::IndexGeometry) { let _: u64 = <metaq::store::index::IndexGeometry>::file_len(a0); }
fn _3891(a0: metaq::store::index::IndexGeometry, a1: u32) { let _: u32 = <metaq::store::index::IndexGeometry>::slot_of(a0, a1); }
fn _3892(a0: metaq::store::index::IndexGeometry, a1: u32) { let _: u64 = <metaq::store::index::IndexGeometry>::slot_at(a0, a1); }
fn _3893(a0: metaq::store::index::IndexGeometry, a1: u32) { let _: u64 = <metaq::store::index::IndexGeometry>::entry_at(a0, a1); }
fn _3894() where metaq::store::index::IndexGeometry: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3895(a0: metaq::env::Millis, a1: metaq::env::Millis, a2: metaq::proto::PhysicalOffset, a3: metaq::proto::PhysicalOffset, a4: u32, a5: u32) { let _: metaq::store::index::IndexHeader = metaq::store::index::IndexHeader { begin_timestamp: a0, end_timestamp: a1, begin_phy_offset: a2, end_phy_offset: a3, hash_slot_count: a4, index_count: a5 }; }
fn _3896(a0: Option<&metaq::store::index::IndexHeader>) { let _: metaq::store::index::IndexHeader = <metaq::store::index::IndexHeader>::following(a0); }
fn _3897(a0: &[u8; 40], a1: metaq::store::index::IndexGeometry) { let _: std::result::Result<metaq::store::index::IndexHeader, metaq::store::index::IndexHeaderError> = <metaq::store::index::IndexHeader>::decode(a0, a1); }
fn _3898(a0: &metaq::store::index::IndexHeader) { let _: [u8; 40] = <metaq::store::index::IndexHeader>::encode(a0); }
fn _3899(a0: &metaq::store::index::IndexHeader) { let _: bool = <metaq::store::index::IndexHeader>::is_empty(a0); }
fn _3900() where metaq::store::index::IndexHeader: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3901(a0: &'static str) { let _: metaq::store::index::IndexHeaderError = metaq::store::index::IndexHeaderError { field: a0 }; }
fn _3902() where metaq::store::index::IndexHeaderError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3903(a0: usize, a1: Vec<(String, String)>, a2: Vec<String>) { let _: metaq::store::index::IndexLoadReport = metaq::store::index::IndexLoadReport { kept: a0, deleted: a1, ignored: a2 }; }
fn _3904() where metaq::store::index::IndexLoadReport: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3905(a0: std::path::PathBuf, a1: metaq::store::index::IndexGeometry, a2: i32, a3: usize) { let _: metaq::store::index::IndexOptions = metaq::store::index::IndexOptions { directory: a0, geometry: a1, utc_offset_seconds: a2, batch_entries_max: a3 }; }
fn _3906(a0: std::path::PathBuf) { let _: metaq::store::index::IndexOptions = <metaq::store::index::IndexOptions>::new(a0); }
fn _3907() where metaq::store::index::IndexOptions: Clone + Send + Sync + std::fmt::Debug {}
fn _3908<'a>(a0: &'a str, a1: Option<&'a str>, a2: Option<&'a str>, a3: metaq::proto::PhysicalOffset, a4: metaq::env::Millis, a5: bool) { let _: metaq::store::index::IndexRecord<'a> = metaq::store::index::IndexRecord { topic: a0, unique_key: a1, keys: a2, phy_offset: a3, store_timestamp: a4, rolled_back: a5 }; }
fn _3909<'a>(a0: &metaq::proto::message::RecordView<'_>, a1: &'a str, a2: &'a str) { let _: metaq::store::index::IndexRecord<'a> = <metaq::store::index::IndexRecord<'a>>::of(a0, a1, a2); }
fn _3910<'a>(a0: &metaq::store::index::IndexRecord<'a>) { let _: _ = <metaq::store::index::IndexRecord<'a>>::keys(a0); }
fn _3911<'a>(a0: &metaq::store::index::IndexRecord<'a>, a1: &str, a2: &str) { let _: bool = <metaq::store::index::IndexRecord<'a>>::answers(a0, a1, a2); }
fn _3912<'a>() where metaq::store::index::IndexRecord<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _3913(a0: std::sync::Arc<dyn metaq::env::Disk>, a1: metaq::store::index::IndexOptions, a2: Option<metaq::env::Millis>) { let _: std::result::Result<(metaq::store::index::IndexService, metaq::store::index::IndexLoadReport), metaq::store::index::IndexError> = <metaq::store::index::IndexService>::load(a0, a1, a2); }
fn _3914(a0: &metaq::store::index::IndexService, a1: &metaq::store::index::KeyQuery<'_>, a2: &mut dyn std::ops::FnMut(metaq::proto::PhysicalOffset) -> bool) { let _: std::result::Result<metaq::store::index::KeyAnswer, metaq::store::index::IndexError> = <metaq::store::index::IndexService>::query(a0, a1, a2); }
fn _3915(a0: &metaq::store::index::IndexService) { let _: metaq::proto::PhysicalOffset = <metaq::store::index::IndexService>::next(a0); }
fn _3916(a0: &metaq::store::index::IndexService) { let _: metaq::env::Millis = <metaq::store::index::IndexService>::finished_until(a0); }
fn _3917(a0: &metaq::store::index::IndexService) { let _: Vec<(metaq::proto::PhysicalOffset, metaq::proto::PhysicalOffset)> = <metaq::store::index::IndexService>::spans(a0); }
fn _3918(a0: &metaq::store::index::IndexService, a1: &metaq::store::index::IndexRecord<'_>, a2: metaq::env::Millis) { let _: std::result::Result<(), metaq::store::index::IndexError> = <metaq::store::index::IndexService>::put(a0, a1, a2); }
fn _3919<'a>(a0: &metaq::store::index::IndexService, a1: impl std::iter::IntoIterator<Item = metaq::store::index::IndexRecord<'a>>, a2: metaq::env::Millis) { let _: std::result::Result<(), metaq::store::index::IndexError> = <metaq::store::index::IndexService>::put_all(a0, a1, a2); }
fn _3920(a0: &metaq::store::index::IndexService, a1: metaq::env::Millis) { let _: bool = <metaq::store::index::IndexService>::write_is_due(a0, a1); }
fn _3921(a0: &metaq::store::index::IndexService) { let _: std::result::Result<metaq::store::index::Progress, metaq::store::index::IndexError> = <metaq::store::index::IndexService>::write_step(a0); }
fn _3922(a0: &metaq::store::index::IndexService) { let _: futures::future::BoxFuture<'static, std::result::Result<Option<metaq::env::Millis>, metaq::store::index::IndexError>> = <metaq::store::index::IndexService>::sync_finished(a0); }
fn _3923(a0: &metaq::store::index::IndexService) { let _: futures::future::BoxFuture<'static, std::result::Result<Option<metaq::env::Millis>, metaq::store::index::IndexError>> = <metaq::store::index::IndexService>::close(a0); }
fn _3924(a0: &metaq::store::index::IndexService, a1: metaq::proto::PhysicalOffset) { let _: std::result::Result<usize, metaq::store::index::IndexError> = <metaq::store::index::IndexService>::expire(a0, a1); }
fn _3925(a0: &metaq::store::index::IndexService, a1: metaq::proto::PhysicalOffset) { let _: std::result::Result<usize, metaq::store::index::IndexError> = <metaq::store::index::IndexService>::truncate(a0, a1); }
fn _3926() where metaq::store::index::IndexService: Send + Sync {}
fn _3927(a0: Vec<metaq::proto::PhysicalOffset>, a1: metaq::env::Millis, a2: metaq::proto::PhysicalOffset) { let _: metaq::store::index::KeyAnswer = metaq::store::index::KeyAnswer { offsets: a0, last_update_timestamp: a1, last_update_offset: a2 }; }
fn _3928() where metaq::store::index::KeyAnswer: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3929<'a>(a0: &'a str, a1: &'a str, a2: usize, a3: metaq::env::Millis, a4: metaq::env::Millis) { let _: metaq::store::index::KeyQuery<'a> = metaq::store::index::KeyQuery { topic: a0, key: a1, max: a2, begin: a3, end: a4 }; }
fn _3930<'a>() where metaq::store::index::KeyQuery<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _3931(v: metaq::store::index::Progress) { use metaq::store::index::Progress as E; match v { E::More { .. } | E::Done { .. } => () } }
fn _3932() where metaq::store::index::Progress: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3933() { let _: usize = metaq::store::index::QUERY_RECORDS_MAX; }
fn _3934() { let _: usize = metaq::store::index::SLOT_SIZE; }
fn _3935(a0: &str, a1: &str) { let _: u32 = metaq::store::index::key_hash(a0, a1); }
fn _3936<T: AsRef<[u8]>>(a0: &str, a1: Option<T>, a2: Option<T>) { let _: metaq::store::KeyHashes = metaq::store::key_hashes::<T>(a0, a1, a2); }
async fn _3937(a0: &metaq::env::Env, a1: metaq::store::StoreOptions) { let _: std::result::Result<metaq::store::Opened, metaq::store::OpenError> = metaq::store::open(a0, a1).await; }
fn _3938(a0: &dyn metaq::env::Disk, a1: &std::path::Path) { let _: std::io::Result<Vec<std::path::PathBuf>> = metaq::store::parked::files(a0, a1); }
fn _3939(a0: &dyn metaq::env::Disk, a1: &std::path::Path) { let _: std::io::Result<Vec<u8>> = metaq::store::parked::read(a0, a1); }
fn _3940(v: metaq::store::recovery::Exit) { use metaq::store::recovery::Exit as E; match v { E::Clean { .. } | E::Unclean { .. } => () } }
fn _3941() where metaq::store::recovery::Exit: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3942(a0: std::sync::Arc<str>, a1: u32) { let _: metaq::store::recovery::QueueName = metaq::store::recovery::QueueName { topic: a0, id: a1 }; }
fn _3943() where metaq::store::recovery::QueueName: Clone + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn _3944(v: metaq::store::retention::DeleteReason) { use metaq::store::retention::DeleteReason as E; match v { E::Hour { .. } | E::Manual { .. } | E::Space { .. } | E::Forced { .. } => () } }
fn _3945() where metaq::store::retention::DeleteReason: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3946(a0: metaq::store::retention::RetentionPolicy, a1: std::path::PathBuf, a2: std::path::PathBuf) { let _: metaq::store::retention::DiskGuard = <metaq::store::retention::DiskGuard>::new(a0, a1, a2); }
fn _3947(a0: &mut metaq::store::retention::DiskGuard, a1: metaq::store::retention::RetentionPolicy) { let _: () = <metaq::store::retention::DiskGuard>::set_policy(a0, a1); }
fn _3948(a0: &metaq::store::retention::DiskGuard) { let _: Option<&metaq::store::retention::DiskRefusal> = <metaq::store::retention::DiskGuard>::refusal(a0); }
fn _3949(a0: &mut metaq::store::retention::DiskGuard) { let _: () = <metaq::store::retention::DiskGuard>::request_deletion(a0); }
fn _3950(a0: &mut metaq::store::retention::DiskGuard, a1: &metaq::store::retention::Observation<'_>, a2: &mut Vec<metaq::store::retention::RetentionEffect>) { let _: () = <metaq::store::retention::DiskGuard>::on_pass(a0, a1, a2); }
fn _3951(a0: &mut metaq::store::retention::DiskGuard, a1: &metaq::store::retention::Observation<'_>, a2: &mut Vec<metaq::store::retention::RetentionEffect>) { let _: () = <metaq::store::retention::DiskGuard>::decide_writes(a0, a1, a2); }
fn _3952() where metaq::store::retention::DiskGuard: Send + Sync + std::fmt::Debug {}
fn _3953(a0: std::path::PathBuf, a1: u8, a2: u8, a3: u8) { let _: metaq::store::retention::DiskRefusal = metaq::store::retention::DiskRefusal::TooFull { directory: a0, used_percent: a1, limit_percent: a2, resume_percent: a3 }; }
fn _3954(v: metaq::store::retention::DiskRefusal) { use metaq::store::retention::DiskRefusal as E; match v { E::TooFull { .. } | _ => () } }
fn _3955() where metaq::store::retention::DiskRefusal: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3956<'a>(a0: metaq::env::Millis, a1: u8, a2: Option<metaq::env::Space>, a3: Option<metaq::env::Space>, a4: bool, a5: &'a [metaq::store::retention::Segment]) { let _: metaq::store::retention::Observation<'a> = metaq::store::retention::Observation { now: a0, local_hour: a1, log: a2, queues: a3, no_space: a4, segments: a5 }; }
fn _3957<'a>() where metaq::store::retention::Observation<'a>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn _3958(a0: metaq::store::retention::DiskRefusal) { let _: metaq::store::retention::RetentionEffect = metaq::store::retention::RetentionEffect::StopWrites { 0: a0 }; }
fn _3959(a0: usize, a1: metaq::proto::PhysicalOffset, a2: metaq::store::retention::DeleteReason) { let _: metaq::store::retention::RetentionEffect = metaq::store::retention::RetentionEffect::DeleteSegments { count: a0, min: a1, reason: a2 }; }
fn _3960(v: metaq::store::retention::RetentionEffect) { use metaq::store::retention::RetentionEffect as E; match v { E::StopWrites { .. } | E::ResumeWrites { .. } | E::DeleteSegments { .. } => () } }
fn _3961() where metaq::store::retention::RetentionEffect: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3962(a0: &metaq::store::retention::RetentionSettings, a1: &mut Vec<metaq::store::retention::RetentionWarning>) { let _: metaq::store::retention::RetentionPolicy = <metaq::store::retention::RetentionPolicy>::new(a0, a1); }
fn _3963(a0: &metaq::store::retention::RetentionPolicy, a1: u8) { let _: bool = <metaq::store::retention::RetentionPolicy>::deletes_in(a0, a1); }
fn _3964(a0: &metaq::store::retention::RetentionPolicy) { let _: u8 = <metaq::store::retention::RetentionPolicy>::resume_percent(a0); }
fn _3965() where metaq::store::retention::RetentionPolicy: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3966(a0: String, a1: u32, a2: u32, a3: u32, a4: u32, a5: bool, a6: u32) { let _: metaq::store::retention::RetentionSettings = metaq::store::retention::RetentionSettings { delete_when: a0, file_reserved_time: a1, disk_max_used_space_ratio: a2, disk_space_clean_forcibly_ratio: a3, disk_space_warning_level_ratio: a4, clean_file_forcibly_enable: a5, delete_file_batch_max: a6 }; }
fn _3967() where metaq::store::retention::RetentionSettings: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3968(a0: &'static str, a1: u32, a2: u32, a3: u32, a4: u32) { let _: metaq::store::retention::RetentionWarning = metaq::store::retention::RetentionWarning::OutOfLimits { key: a0, given: a1, min: a2, max: a3, used: a4 }; }
fn _3969(a0: String) { let _: metaq::store::retention::RetentionWarning = metaq::store::retention::RetentionWarning::NotAnHour { part: a0 }; }
fn _3970(a0: &'static str, a1: u32, a2: &'static str, a3: u32, a4: &'static str) { let _: metaq::store::retention::RetentionWarning = metaq::store::retention::RetentionWarning::WrongOrder { earlier: a0, earlier_percent: a1, later: a2, later_percent: a3, consequence: a4 }; }
fn _3971(v: metaq::store::retention::RetentionWarning) { use metaq::store::retention::RetentionWarning as E; match v { E::OutOfLimits { .. } | E::NotAnHour { .. } | E::NoHour { .. } | E::WrongOrder { .. } | _ => () } }
fn _3972() where metaq::store::retention::RetentionWarning: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3973(a0: metaq::proto::PhysicalOffset, a1: u64, a2: metaq::env::Millis) { let _: metaq::store::retention::Segment = metaq::store::retention::Segment { base: a0, len: a1, modified: a2 }; }
fn _3974() where metaq::store::retention::Segment: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3975(a0: metaq::env::Millis, a1: i32) { let _: u8 = metaq::store::retention::local_hour(a0, a1); }
fn _3976(a0: metaq::env::Space) { let _: Option<u8> = metaq::store::retention::used_percent(a0); }
fn _3977() { let _: usize = metaq::store::snapshot::CONTENT_LEN_MAX; }
fn _3978(a0: [u8; 8], a1: u32) { let _: metaq::store::snapshot::Kind = metaq::store::snapshot::Kind { magic: a0, version: a1 }; }
fn _3979() where metaq::store::snapshot::Kind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3980(v: metaq::store::snapshot::SnapshotError) { use metaq::store::snapshot::SnapshotError as E; match v { E::Length { .. } | E::Kind { .. } | E::Checksum { .. } | E::Content { .. } => () } }
fn _3981() where metaq::store::snapshot::SnapshotError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _3982<T: serde::de::DeserializeOwned>(a0: metaq::store::snapshot::Kind, a1: &[u8]) { let _: std::result::Result<T, metaq::store::snapshot::SnapshotError> = metaq::store::snapshot::decode::<T>(a0, a1); }
fn _3983<T: serde::Serialize>(a0: metaq::store::snapshot::Kind, a1: &T) { let _: std::result::Result<Vec<u8>, metaq::store::snapshot::SnapshotError> = metaq::store::snapshot::encode::<T>(a0, a1); }
fn _3984(a0: &[u8]) { let _: Option<usize> = metaq::store::snapshot::length(a0); }
fn _3985() { let _: u64 = metaq::store::timer::FILE_SIZE; }
fn _3986(a0: &metaq::store::Store, a1: metaq::proto::PhysicalOffset) { let _: metaq::store::timer::LogScan = <metaq::store::timer::LogScan>::new(a0, a1); }
fn _3987(a0: &mut metaq::store::timer::LogScan, a1: &metaq::store::Store, a2: &mut dyn std::ops::FnMut(&metaq::proto::message::RecordView<'_>)) { let _: std::result::Result<bool, metaq::store::StoreError> = <metaq::store::timer::LogScan>::step(a0, a1, a2); }
fn _3988() where metaq::store::timer::LogScan: Send + Sync {}
fn _3989(a0: metaq::proto::PhysicalOffset, a1: metaq::proto::QueueOffset) { let _: metaq::store::timer::Mark = metaq::store::timer::Mark { scan_from: a0, next: a1 }; }
fn _3990() where metaq::store::timer::Mark: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3991(a0: metaq::store::timer::PendingKind, a1: i64, a2: Option<metaq::store::timer::UnitPosition>, a3: metaq::proto::PhysicalOffset, a4: u32, a5: metaq::proto::QueueOffset) { let _: metaq::store::timer::Pending = metaq::store::timer::Pending { kind: a0, second: a1, previous: a2, record: a3, size: a4, number: a5 }; }
fn _3992() where metaq::store::timer::Pending: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _3993(v: metaq::store::timer::PendingKind) { use metaq::store::timer::PendingKind as E; match v { E::Deliver { .. } | E::Roll { .. } | E::Recall { .. } => () } }
fn _3994() where metaq::store::timer::PendingKind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
async fn _3995(a0: std::sync::Arc<dyn metaq::env::Disk>, a1: &std::path::Path) { let _: std::io::Result<metaq::store::timer::TimerLog> = <metaq::store::timer::TimerLog>::open(a0, a1).await; }
async fn _3996(a0: &mut metaq::store::timer::TimerLog, a1: metaq::store::timer::UnitPosition) { let _: std::io::Result<()> = <metaq::store::timer::TimerLog>::cut(a0, a1).await; }
async fn _3997(a0: &mut metaq::store::timer::TimerLog) { let _: std::io::Result<()> = <metaq::store::timer::TimerLog>::sync(a0).await; }
fn _3998(a0: &metaq::store::timer::TimerLog) { let _: bool = <metaq::store::timer::TimerLog>::is_synced(a0); }
fn _3999() where metaq::store::timer::TimerLog: Send + Sync {}
fn _4000() { let _: usize = metaq::store::timer::UNIT_SIZE; }
fn _4001(a0: metaq::store::timer::Pending) { let _: metaq::store::timer::Unit = metaq::store::timer::Unit::Pending { 0: a0 }; }
fn _4002(a0: i64, a1: metaq::store::timer::UnitPosition, a2: metaq::store::timer::Mark) { let _: metaq::store::timer::Unit = metaq::store::timer::Unit::Done { second: a0, through: a1, mark: a2 }; }
fn _4003(a0: metaq::store::timer::UnitPosition, a1: metaq::store::timer::Mark) { let _: metaq::store::timer::Unit = metaq::store::timer::Unit::Trimmed { below: a0, mark: a1 }; }
fn _4004(a0: metaq::store::timer::Mark) { let _: metaq::store::timer::Unit = metaq::store::timer::Unit::Mark { 0: a0 }; }
fn _4005(v: metaq::store::timer::Unit) { use metaq::store::timer::Unit as E; match v { E::Pending { .. } | E::Done { .. } | E::Trimmed { .. } | E::Mark { .. } => () } }
fn _4006(a0: &metaq::store::timer::Unit, a1: metaq::proto::PhysicalOffset, a2: metaq::proto::QueueOffset) { let _: bool = <metaq::store::timer::Unit>::is_ahead_of(a0, a1, a2); }
fn _4007(a0: &metaq::store::timer::Unit) { let _: [u8; 44] = <metaq::store::timer::Unit>::encode(a0); }
fn _4008(a0: &[u8; 44]) { let _: Option<metaq::store::timer::Unit> = <metaq::store::timer::Unit>::decode(a0); }
fn _4009() where metaq::store::timer::Unit: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
impl metaq::store::timer::UnitLog for Theirs { fn begin(self: &Self) -> metaq::store::timer::UnitPosition { loop {} } fn end(self: &Self) -> metaq::store::timer::UnitPosition { loop {} } fn file_size(self: &Self) -> u64 { loop {} } fn read(self: &mut Self, _: metaq::store::timer::UnitPosition) -> std::io::Result<Option<metaq::store::timer::Unit>> { loop {} } fn walk(self: &mut Self, _: &mut dyn std::ops::FnMut(metaq::store::timer::UnitPosition, &metaq::store::timer::Unit) -> std::io::Result<bool>) -> std::io::Result<()> { loop {} } fn append(self: &mut Self, _: &metaq::store::timer::Unit) -> metaq::store::timer::UnitPosition { loop {} } fn write(self: &mut Self) -> std::io::Result<()> { loop {} } fn delete_first_file(self: &mut Self) -> std::io::Result<()> { loop {} } }
fn _4011(a0: u64) { let _: metaq::store::timer::UnitPosition = metaq::store::timer::UnitPosition { 0: a0 }; }
fn _4012() where metaq::store::timer::UnitPosition: Clone + Copy + Default + Eq + Ord + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
