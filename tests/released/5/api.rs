// Written by tests/released/write_api.py. Do not edit: if this does not compile, a released program broke.
use metaq::{PopProbe as _, controller as _};
use metaq::actors::{controller as _, failover as _};
use metaq::actors::controller::{ControllerHandle as _, Declined as _, Observation as _, Observer as _, Status as _};
use metaq::actors::failover::{FailoverStatus as _, Phase as _, Standing as _};
use metaq::actors::log_writer::{DispatchSignal as _, LogSignal as _, Quorum as _, QuorumLimits as _};
use metaq::broker::{PopSnapshot as _};
use metaq::client::{ClientOptions as _, Credentials as _, Leased as _, SimpleConsumer as _, SimpleConsumerBuilder as _, TlsOptions as _, grpc as _};
use metaq::client::grpc::{Channel as _, GrpcError as _, Telemetry as _};
use metaq::config::{controller as _, security as _};
use metaq::config::broker::{BrokerSettings as _, ExtraConfig as _};
use metaq::config::controller::{ControllerConfig as _};
use metaq::config::security::{AccessConfig as _, SecretText as _, SecurityConfig as _};
use metaq::controller::{Change as _, Groups as _, Refusal as _, Step as _};
use metaq::env::{Credentials as _, Executor as _};
use metaq::proto::{controller as _, grpc as _};
use metaq::proto::controller::{Alter as _, Application as _, ControllerChange as _, ControllerReport as _, Group as _, GroupReport as _, Heartbeat as _, HeartbeatAnswer as _, MasterRequest as _, Member as _, Order as _, Overview as _, Past as _, Report as _, Wish as _};
use metaq::proto::grpc::{AckMessageEntry as _, AckMessageRequest as _, AckMessageResponse as _, AckMessageResultEntry as _, Address as _, Assignment as _, Broker as _, Bytes as _, ChangeInvisibleDurationRequest as _, ChangeInvisibleDurationResponse as _, CustomizedBackoff as _, DeadLetterQueue as _, Digest as _, EndTransactionRequest as _, Endpoints as _, ExponentialBackoff as _, FilterExpression as _, ForwardToDeadLetterQueueRequest as _, HeartbeatRequest as _, Message as _, MessageQueue as _, Method as _, Metric as _, Nonce as _, NotifyClientTerminationRequest as _, PATH_PREFIX as _, Publishing as _, QueryAssignmentRequest as _, QueryAssignmentResponse as _, QueryRouteRequest as _, QueryRouteResponse as _, RecallMessageRequest as _, RecallMessageResponse as _, ReceiveMessageRequest as _, ReceiveMessageResponse as _, RecoverOrphanedTransaction as _, Resource as _, RetryPolicy as _, Rpc as _, SendMessageRequest as _, SendMessageResponse as _, SendResultEntry as _, Settings as _, Status as _, StatusResponse as _, Subscription as _, SubscriptionEntry as _, SystemProperties as _, TelemetryCommand as _, ThreadStackTrace as _, Time as _, UserAgent as _, VerifyMessage as _, Weigh as _, code as _, frame as _, fuzzing as _, kinds as _};
use metaq::proto::grpc::code::{BAD_REQUEST as _, CLIENT_ID_REQUIRED as _, CONSUMER_GROUP_NOT_FOUND as _, FORBIDDEN as _, HA_NOT_AVAILABLE as _, ILLEGAL_ACCESS_POINT as _, ILLEGAL_CONSUMER_GROUP as _, ILLEGAL_DELIVERY_TIME as _, ILLEGAL_FILTER_EXPRESSION as _, ILLEGAL_INVISIBLE_TIME as _, ILLEGAL_MESSAGE_GROUP as _, ILLEGAL_MESSAGE_ID as _, ILLEGAL_MESSAGE_KEY as _, ILLEGAL_MESSAGE_PROPERTY_KEY as _, ILLEGAL_MESSAGE_TAG as _, ILLEGAL_TOPIC as _, INTERNAL_SERVER_ERROR as _, INVALID_CLIENT_PROPERTIES as _, INVALID_RECEIPT_HANDLE as _, INVALID_TRANSACTION_ID as _, MASTER_PERSISTENCE_TIMEOUT as _, MESSAGE_BODY_EMPTY as _, MESSAGE_BODY_TOO_LARGE as _, MESSAGE_CORRUPTED as _, MESSAGE_NOT_FOUND as _, MESSAGE_PROPERTIES_TOO_LARGE as _, MESSAGE_PROPERTY_CONFLICT_WITH_TYPE as _, MULTIPLE_RESULTS as _, NOT_IMPLEMENTED as _, OK as _, PAYLOAD_TOO_LARGE as _, PRECONDITION_FAILED as _, PROXY_TIMEOUT as _, REQUEST_TIMEOUT as _, SLAVE_PERSISTENCE_TIMEOUT as _, TOO_MANY_REQUESTS as _, TOPIC_NOT_FOUND as _, UNAUTHORIZED as _, UNRECOGNIZED_CLIENT_TYPE as _, transport as _};
use metaq::proto::grpc::code::transport::{INVALID_ARGUMENT as _, OK as _, RESOURCE_EXHAUSTED as _, UNAUTHENTICATED as _, UNAVAILABLE as _, UNIMPLEMENTED as _};
use metaq::proto::grpc::frame::{FrameError as _, Frames as _, MESSAGE_BYTES_MAX as _, WEIGHT_MAX as _, append as _, decode as _, encode as _, weigh as _};
use metaq::proto::grpc::fuzzing::{all as _, requests as _, stored as _, streams as _, texts as _};
use metaq::proto::grpc::kinds::{address_scheme as _, client_type as _, digest_type as _, encoding as _, filter_type as _, message_type as _, permission as _, resolution as _, transaction_source as _};
use metaq::proto::grpc::kinds::address_scheme::{DOMAIN_NAME as _, IPV4 as _, IPV6 as _};
use metaq::proto::grpc::kinds::client_type::{LITE_PUSH_CONSUMER as _, LITE_SIMPLE_CONSUMER as _, PRODUCER as _, PULL_CONSUMER as _, PUSH_CONSUMER as _, SIMPLE_CONSUMER as _};
use metaq::proto::grpc::kinds::digest_type::{MD5 as _};
use metaq::proto::grpc::kinds::encoding::{GZIP as _, IDENTITY as _};
use metaq::proto::grpc::kinds::filter_type::{SQL as _, TAG as _};
use metaq::proto::grpc::kinds::message_type::{DELAY as _, FIFO as _, LITE as _, NORMAL as _, PRIORITY as _, TRANSACTION as _};
use metaq::proto::grpc::kinds::permission::{NONE as _, READ as _, READ_WRITE as _, WRITE as _};
use metaq::proto::grpc::kinds::resolution::{COMMIT as _, ROLLBACK as _};
use metaq::proto::grpc::kinds::transaction_source::{CLIENT as _, SERVER_CHECK as _};
use metaq::proto::remoting::codes::own_request::{CHANGE_CONTROLLERS as _, CHANGE_GROUP as _, CHECK_ACCESS as _, CHECK_MASTER as _, CONTROLLER_HEARTBEAT as _, CONTROLLER_RAFT as _, GET_CONTROLLERS as _, GET_QUEUE_LOCKS as _, GET_UNROUTED_BROKERS as _, ORDER_GROUP as _, RELAY_LEAVE as _, RELAY_OPEN as _, RELAY_RETURN as _, REPORT_FENCED as _, ROTATE_SECRET as _, WAIT_ACCESS_CHANGE as _, WAIT_TABLE_CHANGE as _};
use metaq::proto::remoting::codes::request::{CLEAN_BROKER_DATA as _, CONTROLLER_ELECT_MASTER as _, CONTROLLER_GET_METADATA_INFO as _, CONTROLLER_GET_SYNC_STATE_DATA as _, GET_BROKER_EPOCH_CACHE as _};
use metaq::proto::remoting::codes::response::{CONTROLLER_NOT_LEADER as _};
use metaq::proto::remoting::own_request::{CHANGE_CONTROLLERS as _, CHANGE_GROUP as _, CHECK_ACCESS as _, CHECK_MASTER as _, CONTROLLER_HEARTBEAT as _, CONTROLLER_RAFT as _, GET_CONTROLLERS as _, GET_QUEUE_LOCKS as _, GET_UNROUTED_BROKERS as _, ORDER_GROUP as _, RELAY_LEAVE as _, RELAY_OPEN as _, RELAY_RETURN as _, REPORT_FENCED as _, ROTATE_SECRET as _, WAIT_ACCESS_CHANGE as _, WAIT_TABLE_CHANGE as _};
use metaq::proto::remoting::request::{CLEAN_BROKER_DATA as _, CONTROLLER_ELECT_MASTER as _, CONTROLLER_GET_METADATA_INFO as _, CONTROLLER_GET_SYNC_STATE_DATA as _, GET_BROKER_EPOCH_CACHE as _};
use metaq::proto::remoting::response::{CONTROLLER_NOT_LEADER as _};
fn _5(a0: &metaq::PopProbe) { let _: Option<metaq::broker::PopSnapshot> = <metaq::PopProbe>::snapshot(a0); }
fn _6(a0: &metaq::PopProbe) { let _: Option<u64> = <metaq::PopProbe>::unreplicated(a0); }
fn _7() where metaq::PopProbe: Clone + Send + Sync {}
async fn _11(a0: &metaq::env::Env, a1: metaq::config::broker::BrokerSettings, a2: std::net::SocketAddr) { let _: anyhow::Result<metaq::actors::broker::BrokerHandle> = <metaq::actors::broker::BrokerHandle>::start_with(a0, a1, a2).await; }
async fn _12(a0: &metaq::env::Env, a1: metaq::config::broker::BrokerSettings, a2: std::net::SocketAddr, a3: Option<Box<dyn metaq::env::Listener>>) { let _: anyhow::Result<metaq::actors::broker::BrokerHandle> = <metaq::actors::broker::BrokerHandle>::start_with_grpc(a0, a1, a2, a3).await; }
fn _16(a0: &metaq::actors::broker::BrokerHandle) { let _: Option<std::net::SocketAddr> = <metaq::actors::broker::BrokerHandle>::grpc_address(a0); }
fn _20(a0: &metaq::actors::broker::BrokerHandle) { let _: String = <metaq::actors::broker::BrokerHandle>::metrics(a0); }
fn _21(a0: &metaq::actors::broker::BrokerHandle) { let _: Option<metaq::actors::failover::FailoverStatus> = <metaq::actors::broker::BrokerHandle>::failover_status(a0); }
fn _25(a0: &metaq::actors::broker::BrokerHandle) { let _: metaq::PopProbe = <metaq::actors::broker::BrokerHandle>::pop_probe(a0); }
async fn _61<M: ractor::message::Message>(a0: metaq::actors::broker::housekeeper::HousekeeperArguments, a1: &ractor::ActorRef<M>) { let _: anyhow::Result<(ractor::ActorRef<metaq::actors::broker::housekeeper::HousekeeperMessage>, metaq::actors::log_writer::DispatchSignal)> = <metaq::actors::broker::housekeeper::Housekeeper>::start::<M>(a0, a1).await; }
fn _71(a0: std::sync::Arc<metaq::actors::broker::shared::Shared>, a1: metaq::actors::broker::saved::Saved, a2: metaq::actors::broker::saved::Saved, a3: metaq::actors::broker::saved::Saved, a4: metaq::actors::broker::saved::Saved, a5: metaq::actors::settings_file::SettingsFile, a6: ractor::ActorRef<metaq::actors::broker::registrar::RegistrarMessage>) { let _: metaq::actors::broker::keeper::KeeperArguments = metaq::actors::broker::keeper::KeeperArguments { shared: a0, topics: a1, groups: a2, offsets: a3, locks: a4, settings: a5, registrar: a6 }; }
async fn _118<M: ractor::message::Message>(a0: metaq::actors::broker::replication::Replication, a1: &metaq::config::broker::BrokerConfig, a2: std::net::SocketAddr, a3: metaq::actors::log_writer::LogWriterHandle, a4: &ractor::ActorRef<M>) { let _: anyhow::Result<metaq::actors::broker::replication::RunningReplication> = <metaq::actors::broker::replication::Replication>::start::<M>(a0, a1, a2, a3, a4).await; }
fn _150(v: &metaq::actors::broker::shared::Shared) { if let metaq::actors::broker::shared::Shared { env: a0, store: a1, writer: a2, advertised: a3, ha_address: a4, role: a5, ha: a6, replica: a7, named_master: a8, metadata_changed: a9, knows_deletions: a10, incarnation: a11, started: a12, unique_keys: a13, flow: a14, other_flow: a15, statistics: a16, parked_pulls: a17, resets: a18, half_messages: a19, timer: a20, replica_group: a21, modules: a22, topic_directory: a23, group_directory: a24, .. } = v { let _: &metaq::env::Env = a0; let _: &std::sync::Arc<metaq::store::Store> = a1; let _: &metaq::actors::log_writer::LogWriterHandle = a2; let _: &std::net::SocketAddr = a3; let _: &std::net::SocketAddr = a4; let _: &metaq::broker::role::Role = a5; let _: &metaq::actors::ha::HaState = a6; let _: &metaq::actors::ha::ReplicaHandle = a7; let _: &std::sync::Arc<std::sync::atomic::AtomicI64> = a8; let _: &std::sync::Arc<tokio::sync::Notify> = a9; let _: &std::sync::Arc<std::sync::atomic::AtomicBool> = a10; let _: &u64 = a11; let _: &metaq::env::Millis = a12; let _: &std::sync::Arc<metaq::proto::message::UniqueKeys> = a13; let _: &metaq::broker::flow::ByteBudget = a14; let _: &metaq::broker::flow::ByteBudget = a15; let _: &std::sync::Arc<metaq::broker::admin::statistics::Statistics> = a16; let _: &std::sync::Arc<std::sync::atomic::AtomicUsize> = a17; let _: &std::sync::Arc<std::sync::atomic::AtomicU64> = a18; let _: &std::sync::Arc<metaq::actors::broker::transaction::HalfMessages> = a19; let _: &std::sync::Arc<metaq::actors::broker::timer::TimerStatus> = a20; let _: &std::sync::Arc<metaq::actors::broker::replica_group::KnownGroup> = a21; let _: &std::sync::Arc<metaq::broker::modules::Modules> = a22; let _: &std::sync::Arc<metaq::broker::directory::Directory<metaq::broker::topics::TopicView>> = a23; let _: &std::sync::Arc<metaq::broker::directory::Directory<metaq::broker::groups::GroupView>> = a24; } }
fn _167(a0: &metaq::actors::broker::shared::Shared) { let _: std::sync::Arc<metaq::config::broker::ExtraConfig> = <metaq::actors::broker::shared::Shared>::extra(a0); }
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
fn _247(v: &metaq::actors::failover::Standing) { if let metaq::actors::failover::Standing { group: a0, id: a1, start: a2, phase: a3, .. } = v { let _: &Option<std::sync::Arc<metaq::proto::controller::Group>> = a0; let _: &Option<u64> = a1; let _: &u64 = a2; let _: &metaq::actors::failover::Phase = a3; } }
fn _248(a0: &metaq::actors::failover::Standing) { let _: i32 = <metaq::actors::failover::Standing>::epoch(a0); }
fn _249(a0: &metaq::actors::failover::Standing) { let _: bool = <metaq::actors::failover::Standing>::is_elected(a0); }
fn _250(a0: &metaq::actors::failover::Standing) { let _: Option<&metaq::proto::controller::Member> = <metaq::actors::failover::Standing>::other_master(a0); }
fn _251() where metaq::actors::failover::Standing: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _319(a0: &metaq::actors::log_writer::DispatchSignal) { let _: () = <metaq::actors::log_writer::DispatchSignal>::notify(a0); }
fn _320() where metaq::actors::log_writer::DispatchSignal: Clone + Send + Sync {}
async fn _336<M: ractor::message::Message>(a0: &metaq::env::Env, a1: metaq::store::LogWriter, a2: metaq::actors::log_writer::LogWriterOptions, a3: metaq::actors::log_writer::DispatchSignal, a4: (metaq::actors::ha::Quorum, metaq::actors::ha::LogSignal), a5: &ractor::ActorRef<M>) { let _: anyhow::Result<metaq::actors::log_writer::LogWriterHandle> = <metaq::actors::log_writer::LogWriterHandle>::start::<M>(a0, a1, a2, a3, a4, a5).await; }
async fn _355(a0: &metaq::env::Env, a1: metaq::config::nameserver::NameServerSettings, a2: &metaq::config::security::SecurityConfig, a3: std::net::SocketAddr, a4: &std::path::Path) { let _: anyhow::Result<metaq::actors::nameserver::NameServerHandle> = <metaq::actors::nameserver::NameServerHandle>::start_with(a0, a1, a2, a3, a4).await; }
async fn _356(a0: &metaq::env::Env, a1: metaq::config::nameserver::NameServerSettings, a2: &metaq::config::security::SecurityConfig, a3: &metaq::config::controller::ControllerConfig, a4: std::net::SocketAddr, a5: &std::path::Path) { let _: anyhow::Result<metaq::actors::nameserver::NameServerHandle> = <metaq::actors::nameserver::NameServerHandle>::start_with_controller(a0, a1, a2, a3, a4, a5).await; }
async fn _357(a0: &metaq::env::Env, a1: metaq::config::nameserver::NameServerSettings, a2: &metaq::config::security::SecurityConfig, a3: &metaq::config::controller::ControllerConfig, a4: std::net::SocketAddr, a5: &std::path::Path, a6: metaq::actors::controller::Observer) { let _: anyhow::Result<metaq::actors::nameserver::NameServerHandle> = <metaq::actors::nameserver::NameServerHandle>::start_observed(a0, a1, a2, a3, a4, a5, a6).await; }
fn _359(a0: &metaq::actors::nameserver::NameServerHandle) { let _: Option<metaq::actors::controller::ControllerHandle> = <metaq::actors::nameserver::NameServerHandle>::controller(a0); }
fn _405(a0: &Theirs, a1: i32) { let _: bool = <Theirs as metaq::actors::net::Service>::has_short_response(a0, a1); }
fn _406(a0: &Theirs, a1: &<Theirs as metaq::actors::net::Service>::Connection) { let _: bool = <Theirs as metaq::actors::net::Service>::takes_requests(a0, a1); }
fn _629(a0: &'static str, a1: i64, a2: i64, a3: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::PopParameter { what: a0, value: a1, min: a2, max: a3 }; }
fn _630(a0: usize) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::PollingFull { limit: a0 }; }
fn _631(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NoNameServer { topic: a0 }; }
fn _632(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::Assignment { what: a0 }; }
fn _653(a0: usize, a1: usize) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::LockNameTooLong { bytes: a0, limit: a1 }; }
fn _662(a0: String) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NotApplied { what: a0 }; }
fn _665(a0: String, a1: i32) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NoQueue { topic: a0, queue_id: a1 }; }
fn _666(a0: String, a1: i32, a2: i64) { let _: metaq::broker::BrokerError = metaq::broker::BrokerError::NoQueueEntry { topic: a0, queue_id: a1, index: a2 }; }
fn _667(v: metaq::broker::BrokerError) { use metaq::broker::BrokerError as E; match v { E::Name { .. } | E::TopicForbidden { .. } | E::TopicNotExist { .. } | E::SendQueueId { .. } | E::BrokerNotWritable { .. } | E::TopicNotWritable { .. } | E::MessageIllegal { .. } | E::Unstorable { .. } | E::BatchToRetryTopic { .. } | E::BatchBody { .. } | E::TransactionForbidden { .. } | E::TimerNotEnabled { .. } | E::TimerIllegal { .. } | E::TimerRecallsFull { .. } | E::RecallDisabled { .. } | E::RecallOnSlave { .. } | E::RecallTooEarly { .. } | E::RecallTopicNotExist { .. } | E::RecallIllegal { .. } | E::SendGroupNotExist { .. } | E::Rejected { .. } | E::Overload { .. } | E::TopicBeingDeleted { .. } | E::NotAcceptingYet { .. } | E::ServiceNotAvailable { .. } | E::StoreFailed { .. } | E::NoHalfMessage { .. } | E::HalfOfOtherGroup { .. } | E::HalfOffset { .. } | E::HalfOfOtherTransaction { .. } | E::TransactionEnded { .. } | E::TransactionEndedBefore { .. } | E::TransactionImmune { .. } | E::HalfWithoutDestination { .. } | E::NothingToResume { .. } | E::TransactionOnSlave { .. } | E::BrokerNotReadable { .. } | E::LitePullForbidden { .. } | E::PullGroupNotExist { .. } | E::GroupDisabled { .. } | E::PullTopicNotExist { .. } | E::TopicNotReadable { .. } | E::PullQueueId { .. } | E::Expression { .. } | E::GroupNotRegistered { .. } | E::SubscriptionMissing { .. } | E::BroadcastForbidden { .. } | E::GroupTopicForbidden { .. } | E::SubscriptionNotLatest { .. } | E::Sql92Disabled { .. } | E::NotOnThisSlave { .. } | E::PopOnSlave { .. } | E::PopParameter { .. } | E::PollingFull { .. } | E::NoNameServer { .. } | E::ModeOfRetryTopic { .. } | E::Assignment { .. } | E::ChangeOnSlave { .. } | E::NotAMaster { .. } | E::NotSyncedYet { .. } | E::NoRecord { .. } | E::RetryTopicNotWritable { .. } | E::OffsetNotFound { .. } | E::OffsetNotFoundNotZero { .. } | E::CommitGroupNotExist { .. } | E::CommitTopicNotExist { .. } | E::CommitOffsetMissing { .. } | E::CommitOffset { .. } | E::CommitLocked { .. } | E::QueueId { .. } | E::ResetTopicNotExist { .. } | E::ResetGroupNotExist { .. } | E::ResetOffsetOutOfRange { .. } | E::ResetOnSlave { .. } | E::ResetNotOnline { .. } | E::ResetGroupWithoutOffsets { .. } | E::NoConsumer { .. } | E::ConsumerNotOnline { .. } | E::NoProducer { .. } | E::ClientNotOnline { .. } | E::ClientTimeout { .. } | E::ClientTooOld { .. } | E::LockNameTooLong { .. } | E::ClientConfig { .. } | E::SystemTopic { .. } | E::StatsTopicNotExist { .. } | E::TopicConfigMissing { .. } | E::TopicConfig { .. } | E::GroupConfigMissing { .. } | E::GroupConfig { .. } | E::ProtectedKey { .. } | E::Setting { .. } | E::NotApplied { .. } | E::TableFull { .. } | E::NoMessageByKey { .. } | E::NoMessageAtOffset { .. } | E::NoQueue { .. } | E::NoQueueEntry { .. } | _ => () } }
fn _677(v: metaq::broker::Effect) { use metaq::broker::Effect as E; match v { E::PersistTopics { .. } | E::PersistGroups { .. } | E::PersistOffsets { .. } | E::PersistLocks { .. } | E::Register { .. } | E::DropQueues { .. } | E::ForgetTopicOffsets { .. } | E::ForgetGroupOffsets { .. } | E::NotifyIdsChanged { .. } | E::Close { .. } | E::Report { .. } | E::PersistModes { .. } | _ => () } }
fn _679(v: &metaq::broker::PopSnapshot) { if let metaq::broker::PopSnapshot { lines: a0, ledgers: a1, open: a2, is_ahead: a3, replayed_records: a4, size: a5, .. } = v { let _: &Vec<String> = a0; let _: &usize = a1; let _: &usize = a2; let _: &bool = a3; let _: &u64 = a4; let _: &usize = a5; } }
fn _680() where metaq::broker::PopSnapshot: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _695(a0: std::sync::Arc<str>, a1: metaq::broker::QueueKey, a2: usize) { let _: metaq::broker::Report = metaq::broker::Report::OpenMessagesLost { group: a0, queue: a1, count: a2 }; }
fn _696(a0: std::sync::Arc<str>, a1: String) { let _: metaq::broker::Report = metaq::broker::Report::NoDeadLetter { group: a0, why: a1 }; }
fn _698(v: metaq::broker::Report) { use metaq::broker::Report as E; match v { E::LateCommit { .. } | E::SubscriptionConflict { .. } | E::ClientExpired { .. } | E::DelayProgressCorrected { .. } | E::DelayedLost { .. } | E::TimedLost { .. } | E::OffsetMoved { .. } | E::LateEnd { .. } | E::TransactionGivenUp { .. } | E::NobodyToAsk { .. } | E::HalfMessagesLost { .. } | E::OpenMessagesLost { .. } | E::NoDeadLetter { .. } | E::TableFull { .. } | _ => () } }
fn _787(a0: String, a1: String, a2: &'static str) { let _: metaq::broker::attributes::AttributeError = metaq::broker::attributes::AttributeError::Unserved { key: a0, value: a1, why: a2 }; }
fn _788(v: metaq::broker::attributes::AttributeError) { use metaq::broker::attributes::AttributeError as E; match v { E::Format { .. } | E::Unsupported { .. } | E::Twice { .. } | E::Immutable { .. } | E::Value { .. } | E::RemoveOnCreate { .. } | E::Absent { .. } | E::Unserved { .. } | _ => () } }
fn _828(a0: &mut metaq::broker::clients::Notices) { let _: std::collections::BTreeMap<std::sync::Arc<str>, Vec<metaq::env::ConnectionId>> = <metaq::broker::clients::Notices>::on_second(a0); }
async fn _1348(a0: &metaq::client::Admin, a1: &metaq::proto::body::SetMessageRequestModeRequestBody) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::Admin>::set_consume_mode(a0, a1).await; }
async fn _1349(a0: &metaq::client::Admin, a1: &str) { let _: std::result::Result<std::collections::BTreeMap<String, Vec<metaq::proto::body::SetMessageRequestModeRequestBody>>, metaq::client::Error> = <metaq::client::Admin>::consume_modes(a0, a1).await; }
fn _1400(a0: &metaq::env::Env, a1: &str, a2: metaq::client::ClientOptions) { let _: std::result::Result<metaq::client::Client, metaq::client::Error> = <metaq::client::Client>::with_options(a0, a1, a2); }
fn _1402(a0: &metaq::client::Client, a1: metaq::env::Credentials) { let _: () = <metaq::client::Client>::set_credentials(a0, a1); }
fn _1407(a0: &metaq::client::Client, a1: impl Into<String>) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::Client>::simple_consumer(a0, a1); }
fn _1411() { let _: metaq::client::ClientOptions = <metaq::client::ClientOptions>::new(); }
fn _1412(a0: metaq::client::ClientOptions, a1: metaq::env::Credentials) { let _: metaq::client::ClientOptions = <metaq::client::ClientOptions>::credentials(a0, a1); }
fn _1413(a0: metaq::client::ClientOptions, a1: metaq::client::TlsOptions) { let _: metaq::client::ClientOptions = <metaq::client::ClientOptions>::tls(a0, a1); }
fn _1414() where metaq::client::ClientOptions: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _1441(a0: &metaq::client::GroupLag) { let _: i64 = <metaq::client::GroupLag>::in_flight(a0); }
fn _1443(a0: &metaq::client::Leased) { let _: String = <metaq::client::Leased>::receipt_handle(a0); }
fn _1444(a0: metaq::client::Leased) { let _: metaq::client::Received = <metaq::client::Leased>::into_message(a0); }
fn _1445() where metaq::client::Leased: Clone + Send + Sync + std::fmt::Debug {}
fn _1456(a0: metaq::client::Message, a1: u16) { let _: metaq::client::Message = <metaq::client::Message>::priority(a0, a1); }
fn _1501(a0: &metaq::client::PullConsumer) { let _: Option<metaq::client::Error> = <metaq::client::PullConsumer>::take_refusal(a0); }
fn _1555(a0: &metaq::client::Received) { let _: std::borrow::Cow<'_, metaq::client::Received> = <metaq::client::Received>::unpacked(a0); }
async fn _1582(a0: &metaq::client::SimpleConsumer, a1: std::time::Duration) { let _: std::result::Result<Vec<metaq::client::Leased>, metaq::client::Error> = <metaq::client::SimpleConsumer>::receive(a0, a1).await; }
async fn _1583(a0: &metaq::client::SimpleConsumer, a1: &metaq::client::Leased) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::SimpleConsumer>::ack(a0, a1).await; }
async fn _1584(a0: &metaq::client::SimpleConsumer, a1: &[metaq::client::Leased]) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::SimpleConsumer>::ack_all(a0, a1).await; }
async fn _1585(a0: &metaq::client::SimpleConsumer, a1: &mut metaq::client::Leased, a2: std::time::Duration) { let _: std::result::Result<(), metaq::client::Error> = <metaq::client::SimpleConsumer>::change_invisible(a0, a1, a2).await; }
async fn _1586(a0: metaq::client::SimpleConsumer) { let _: () = <metaq::client::SimpleConsumer>::close(a0).await; }
fn _1587() where metaq::client::SimpleConsumer: Send + Sync {}
fn _1588(a0: metaq::client::SimpleConsumerBuilder, a1: impl Into<String>, a2: impl Into<String>) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::subscribe(a0, a1, a2); }
fn _1589(a0: metaq::client::SimpleConsumerBuilder, a1: impl Into<String>, a2: impl Into<String>) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::subscribe_sql(a0, a1, a2); }
fn _1590(a0: metaq::client::SimpleConsumerBuilder, a1: metaq::client::ConsumeFrom) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::consume_from(a0, a1); }
fn _1591(a0: metaq::client::SimpleConsumerBuilder, a1: std::time::Duration) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::invisible_for(a0, a1); }
fn _1592(a0: metaq::client::SimpleConsumerBuilder, a1: usize) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::batch_size(a0, a1); }
fn _1593(a0: metaq::client::SimpleConsumerBuilder) { let _: metaq::client::SimpleConsumerBuilder = <metaq::client::SimpleConsumerBuilder>::fifo(a0); }
async fn _1594(a0: metaq::client::SimpleConsumerBuilder) { let _: std::result::Result<metaq::client::SimpleConsumer, metaq::client::Error> = <metaq::client::SimpleConsumerBuilder>::start(a0).await; }
fn _1595() where metaq::client::SimpleConsumerBuilder: Send + Sync {}
fn _1596() { let _: metaq::client::TlsOptions = <metaq::client::TlsOptions>::new(); }
fn _1597(a0: metaq::client::TlsOptions, a1: impl Into<std::path::PathBuf>) { let _: metaq::client::TlsOptions = <metaq::client::TlsOptions>::ca_file(a0, a1); }
fn _1598(a0: metaq::client::TlsOptions, a1: impl Into<std::path::PathBuf>, a2: impl Into<std::path::PathBuf>) { let _: metaq::client::TlsOptions = <metaq::client::TlsOptions>::client_certificate(a0, a1, a2); }
fn _1599(a0: metaq::client::TlsOptions) { let _: metaq::client::TlsOptions = <metaq::client::TlsOptions>::insecure(a0); }
fn _1600() where metaq::client::TlsOptions: Clone + Default + Send + Sync + std::fmt::Debug {}
fn _1622(v: metaq::client::UnpackError) { use metaq::client::UnpackError as E; match v { E::Damaged { .. } | E::TooLong { .. } | E::UnknownType { .. } | E::Deferred { .. } | _ => () } }
async fn _1624(a0: &metaq::env::Env, a1: &str, a2: &str) { let _: std::result::Result<metaq::client::grpc::Channel, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::connect(a0, a1, a2).await; }
async fn _1625(a0: &metaq::env::Env, a1: &str, a2: &str, a3: metaq::client::ClientOptions) { let _: std::result::Result<metaq::client::grpc::Channel, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::connect_with(a0, a1, a2, a3).await; }
fn _1626(a0: &metaq::client::grpc::Channel, a1: &str) { let _: metaq::client::grpc::Channel = <metaq::client::grpc::Channel>::named(a0, a1); }
fn _1627(a0: &metaq::client::grpc::Channel, a1: Option<&metaq::env::Credentials>) { let _: metaq::client::grpc::Channel = <metaq::client::grpc::Channel>::signed_by(a0, a1); }
async fn _1628<T: metaq::proto::grpc::Rpc>(a0: &metaq::client::grpc::Channel, a1: &T, a2: std::time::Duration) { let _: std::result::Result<T::Response, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::call::<T>(a0, a1, a2).await; }
async fn _1629(a0: &metaq::client::grpc::Channel, a1: &metaq::proto::grpc::ReceiveMessageRequest, a2: std::time::Duration) { let _: std::result::Result<(metaq::proto::grpc::Status, Vec<metaq::proto::grpc::Message>), metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::receive(a0, a1, a2).await; }
async fn _1630<T: metaq::proto::grpc::Rpc>(a0: &metaq::client::grpc::Channel, a1: &T, a2: std::time::Duration) { let _: std::result::Result<Vec<T::Response>, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::responses::<T>(a0, a1, a2).await; }
async fn _1631(a0: &metaq::client::grpc::Channel, a1: &str, a2: Vec<u8>, a3: std::time::Duration) { let _: std::result::Result<Vec<bytes::Bytes>, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::raw(a0, a1, a2, a3).await; }
async fn _1632(a0: &metaq::client::grpc::Channel) { let _: std::result::Result<metaq::client::grpc::Telemetry, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Channel>::telemetry(a0).await; }
fn _1633() where metaq::client::grpc::Channel: Clone + Send + Sync {}
fn _1634(a0: String) { let _: metaq::client::grpc::GrpcError = metaq::client::grpc::GrpcError::Broken { 0: a0 }; }
fn _1635(a0: u16, a1: String) { let _: metaq::client::grpc::GrpcError = metaq::client::grpc::GrpcError::Failed { 0: a0, 1: a1 }; }
fn _1636(v: metaq::client::grpc::GrpcError) { use metaq::client::grpc::GrpcError as E; match v { E::Broken { .. } | E::TimedOut { .. } | E::Failed { .. } | _ => () } }
fn _1637() where metaq::client::grpc::GrpcError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1638(a0: &mut metaq::client::grpc::Telemetry, a1: &metaq::proto::grpc::TelemetryCommand) { let _: std::result::Result<(), metaq::client::grpc::GrpcError> = <metaq::client::grpc::Telemetry>::send(a0, a1); }
async fn _1639(a0: &mut metaq::client::grpc::Telemetry, a1: std::time::Duration) { let _: std::result::Result<Option<metaq::proto::grpc::TelemetryCommand>, metaq::client::grpc::GrpcError> = <metaq::client::grpc::Telemetry>::next(a0, a1).await; }
fn _1640() where metaq::client::grpc::Telemetry: Send + Sync {}
fn _1663(v: &metaq::config::broker::BrokerSettings) { if let metaq::config::broker::BrokerSettings { config: a0, extra: a1, security: a2, access: a3, .. } = v { let _: &metaq::config::broker::BrokerConfig = a0; let _: &metaq::config::broker::ExtraConfig = a1; let _: &metaq::config::security::SecurityConfig = a2; let _: &metaq::config::security::AccessConfig = a3; } }
fn _1664(a0: &mut metaq::config::broker::BrokerSettings, a1: &str) { let _: std::result::Result<Vec<metaq::config::broker::Warning>, metaq::config::keys::SetError> = <metaq::config::broker::BrokerSettings>::apply(a0, a1); }
fn _1665(a0: &mut metaq::config::broker::BrokerSettings, a1: &str, a2: &str) { let _: std::result::Result<(), metaq::config::keys::SetError> = <metaq::config::broker::BrokerSettings>::set(a0, a1, a2); }
fn _1666(a0: &mut metaq::config::broker::BrokerSettings, a1: &str) { let _: std::result::Result<metaq::config::broker::Update, metaq::config::broker::UpdateError> = <metaq::config::broker::BrokerSettings>::update(a0, a1); }
fn _1667(a0: &metaq::config::broker::BrokerSettings, a1: &metaq::config::broker::BrokerSettings) { let _: metaq::config::broker::BrokerSettings = <metaq::config::broker::BrokerSettings>::with_runtime_keys_of(a0, a1); }
fn _1668(a0: &metaq::config::broker::BrokerSettings) { let _: std::result::Result<(), String> = <metaq::config::broker::BrokerSettings>::check(a0); }
fn _1669(a0: &metaq::config::broker::BrokerSettings) { let _: String = <metaq::config::broker::BrokerSettings>::to_properties(a0); }
fn _1670() where metaq::config::broker::BrokerSettings: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1671(v: &metaq::config::broker::ExtraConfig) { if let metaq::config::broker::ExtraConfig { bind_address: a0, unwritten_bytes_per_broker: a1, stalled_connection_millis: a2, session_threads: a3, pop_open_max: a4, default_message_request_mode: a5, default_pop_share_queue_num: a6, server_load_balancer_enable: a7, grpc_server_port: a8, max_delay_time_mills: a9, metrics_exporter_type: a10, metrics_prom_exporter_host: a11, metrics_prom_exporter_port: a12, enable_failover: a13, controller_addr: a14, broker_heartbeat_interval: a15, controller_heart_beat_timeout_mills: a16, ha_max_time_slave_not_catchup: a17, async_learner: a18, .. } = v { let _: &String = a0; let _: &usize = a1; let _: &u64 = a2; let _: &String = a3; let _: &usize = a4; let _: &String = a5; let _: &i32 = a6; let _: &bool = a7; let _: &u16 = a8; let _: &u64 = a9; let _: &String = a10; let _: &String = a11; let _: &u16 = a12; let _: &bool = a13; let _: &String = a14; let _: &u64 = a15; let _: &u64 = a16; let _: &u64 = a17; let _: &bool = a18; } }
fn _1672() where metaq::config::broker::ExtraConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1685(v: &metaq::config::controller::ControllerConfig) { if let metaq::config::controller::ControllerConfig { controller_peers: a0, controller_heart_beat_timeout_mills: a1, standby_routes: a2, .. } = v { let _: &String = a0; let _: &u64 = a1; let _: &bool = a2; } }
fn _1686(a0: &mut metaq::config::controller::ControllerConfig, a1: &str, a2: &str) { let _: std::result::Result<(), metaq::config::keys::SetError> = <metaq::config::controller::ControllerConfig>::set(a0, a1, a2); }
fn _1687(a0: &str) { let _: bool = <metaq::config::controller::ControllerConfig>::has(a0); }
fn _1688(a0: &metaq::config::controller::ControllerConfig) { let _: String = <metaq::config::controller::ControllerConfig>::to_properties(a0); }
fn _1689() where metaq::config::controller::ControllerConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1692(a0: String, a1: String, a2: &'static str) { let _: metaq::config::keys::SetError = metaq::config::keys::SetError::NotOffered { key: a0, value: a1, feature: a2 }; }
fn _1693(v: metaq::config::keys::SetError) { use metaq::config::keys::SetError as E; match v { E::UnknownKey { .. } | E::BadValue { .. } | E::NotOffered { .. } | E::TooLarge { .. } | _ => () } }
fn _1712(v: &metaq::config::security::AccessConfig) { if let metaq::config::security::AccessConfig { authentication_enabled: a0, authorization_enabled: a1, init_authentication_user: a2, authentication_whitelist: a3, authorization_whitelist: a4, acl_enable: a5, acl_file: a6, migrate_auth_from_v1_enabled: a7, ha_allowed_addresses: a8, ha_trust_cert_path: a9, ha_plain_text: a10, .. } = v { let _: &bool = a0; let _: &bool = a1; let _: &metaq::config::security::SecretText = a2; let _: &String = a3; let _: &String = a4; let _: &bool = a5; let _: &String = a6; let _: &bool = a7; let _: &String = a8; let _: &String = a9; let _: &bool = a10; } }
fn _1713() where metaq::config::security::AccessConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1714() where metaq::config::security::SecretText: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1715(v: &metaq::config::security::SecurityConfig) { if let metaq::config::security::SecurityConfig { server_mode: a0, server_cert_path: a1, server_key_path: a2, server_client_auth: a3, server_trust_path: a4, client_tls: a5, client_verifies: a6, client_trust_path: a7, client_cert_path: a8, client_key_path: a9, test_mode: a10, protocols: a11, ciphers: a12, config_file: a13, proxy_protocol_addresses: a14, inner_client_authentication_credentials: a15, inner_credentials_file: a16, .. } = v { let _: &String = a0; let _: &String = a1; let _: &String = a2; let _: &String = a3; let _: &String = a4; let _: &bool = a5; let _: &bool = a6; let _: &String = a7; let _: &String = a8; let _: &String = a9; let _: &bool = a10; let _: &String = a11; let _: &String = a12; let _: &String = a13; let _: &String = a14; let _: &metaq::config::security::SecretText = a15; let _: &String = a16; } }
fn _1716(a0: &mut metaq::config::security::SecurityConfig, a1: &str, a2: &str) { let _: std::result::Result<(), metaq::config::keys::SetError> = <metaq::config::security::SecurityConfig>::set(a0, a1, a2); }
fn _1717(a0: &metaq::config::security::SecurityConfig) { let _: String = <metaq::config::security::SecurityConfig>::to_properties(a0); }
fn _1718() where metaq::config::security::SecurityConfig: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1719(a0: String, a1: metaq::controller::Step) { let _: metaq::controller::Change = metaq::controller::Change { name: a0, step: a1 }; }
fn _1720() where metaq::controller::Change: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1721(a0: &metaq::controller::Groups, a1: &str) { let _: Option<&metaq::proto::controller::Group> = <metaq::controller::Groups>::get(a0, a1); }
fn _1722(a0: &metaq::controller::Groups) { let _: _ = <metaq::controller::Groups>::iter(a0); }
fn _1723(a0: &mut metaq::controller::Groups, a1: &metaq::controller::Change, a2: &metaq::env::Canaries) { let _: std::result::Result<(), metaq::controller::Refusal> = <metaq::controller::Groups>::apply(a0, a1, a2); }
fn _1724() where metaq::controller::Groups: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1725(a0: String) { let _: metaq::controller::Refusal = metaq::controller::Refusal::Because { 0: a0 }; }
fn _1726(v: metaq::controller::Refusal) { use metaq::controller::Refusal as E; match v { E::Stale { .. } | E::Unknown { .. } | E::Because { .. } | _ => () } }
fn _1727() where metaq::controller::Refusal: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _1728(a0: Box<metaq::proto::controller::Group>) { let _: metaq::controller::Step = metaq::controller::Step::Adopt { 0: a0 }; }
fn _1729(a0: Box<metaq::proto::controller::Application>) { let _: metaq::controller::Step = metaq::controller::Step::Start { 0: a0 }; }
fn _1730(a0: i32, a1: metaq::proto::controller::Alter) { let _: metaq::controller::Step = metaq::controller::Step::Alter { epoch: a0, alter: a1 }; }
fn _1731(a0: u64) { let _: metaq::controller::Step = metaq::controller::Step::Depose { version: a0 }; }
fn _1732(a0: u64, a1: u64, a2: bool) { let _: metaq::controller::Step = metaq::controller::Step::Elect { version: a0, id: a1, forced: a2 }; }
fn _1733(a0: u64, a1: u64) { let _: metaq::controller::Step = metaq::controller::Step::Forget { version: a0, id: a1 }; }
fn _1734(a0: u64) { let _: metaq::controller::Step = metaq::controller::Step::Release { version: a0 }; }
fn _1735(v: metaq::controller::Step) { use metaq::controller::Step as E; match v { E::Adopt { .. } | E::Start { .. } | E::Alter { .. } | E::Depose { .. } | E::Elect { .. } | E::Forget { .. } | E::Release { .. } | _ => () } }
fn _1736() where metaq::controller::Step: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _1741(v: metaq::env::Canary) { use metaq::env::Canary as E; match v { E::AcknowledgeBeforeSync { .. } | E::NoDirectorySync { .. } | E::TrustFileLength { .. } | E::ReviveDeletedTopics { .. } | E::IgnoreSyncError { .. } | E::SkipChecksums { .. } | E::QueuesAheadOfLog { .. } | E::ShowUnsynced { .. } | E::AcknowledgeOnTimeOut { .. } | E::RewriteBatch { .. } | E::DeleteYoungFiles { .. } | E::TornPropertiesKept { .. } | E::ProgressBeforeSync { .. } | E::BackCheckNotSent { .. } | E::ChangedQueuesIgnored { .. } | E::PromotedForgetsHalves { .. } | E::NeverSynced { .. } | E::CutOffMasterLocks { .. } | E::OldMasterNotTold { .. } | E::SlaveDeletesByItsOwnEnd { .. } | E::LostMasterGoesOn { .. } | E::KeptOffsetsForgotten { .. } | E::DamageSkipped { .. } | E::SlaveStopsAtDamage { .. } | E::SlaveDeletesFirst { .. } | E::FullForEver { .. } | E::LostWakeUp { .. } | E::UnmatchedSkipsAhead { .. } | E::ReplyGoesBack { .. } | E::WokenUnfiltered { .. } | E::LateCommitCounts { .. } | E::OffsetsNotSaved { .. } | E::PullsForCommits { .. } | E::OffsetsAboveEnd { .. } | E::ExpiredQueuesForgotten { .. } | E::NewGroupAtEnd { .. } | E::TopicNotSaved { .. } | E::TopicChangesForgotten { .. } | E::GroupChangesForgotten { .. } | E::RepeatedChangeNotSaved { .. } | E::LateGoodbye { .. } | E::UnsavedKvCounts { .. } | E::OldConnectionCounts { .. } | E::LivingBrokerExpires { .. } | E::HandBackErrorIgnored { .. } | E::RetryForEver { .. } | E::NoDeadLetter { .. } | E::DelayedTooEarly { .. } | E::DelayForgotten { .. } | E::TimerTooEarly { .. } | E::TimerForgetsCopies { .. } | E::RetentionTakesTimers { .. } | E::TimerForgetsRecalls { .. } | E::TimerGivesUp { .. } | E::LockNotExclusive { .. } | E::LockNotRenewed { .. } | E::LockForEver { .. } | E::AnybodyUnlocks { .. } | E::LockEndsWithConnection { .. } | E::DuplicatesForgotten { .. } | E::LocksNotSaved { .. } | E::PromotedLocksAtOnce { .. } | E::ResetsForgotten { .. } | E::FencingOff { .. } | E::StaleOffsetsPushed { .. } | E::SlaveMissesChanges { .. } | E::DeadMemberStays { .. } | E::SlaveOffsetTrusted { .. } | E::AbsentSlaveCounts { .. } | E::WaitingDuplicatesForgotten { .. } | E::FreshSlaveFromLastFile { .. } | E::OrderedSendsSpread { .. } | E::AcknowledgeBeforeSlaves { .. } | E::ShowUnreplicated { .. } | E::SlaveReportsUnsynced { .. } | E::SlaveBeginsUnsynced { .. } | E::InSyncGapOffByOne { .. } | E::SlaveShowsUnsynced { .. } | E::NoNewEpoch { .. } | E::CommitAfterRollback { .. } | E::HalvesApart { .. } | E::CommitAgain { .. } | E::RepeatedDecisionUnsafe { .. } | E::NoGivenUpTopic { .. } | E::UnaskedCounts { .. } | E::DueIntoDeletedTopic { .. } | E::DeletionBeyondTheLog { .. } | E::DeletionOfAnotherEpoch { .. } | E::ProgressAheadOfLog { .. } | E::DelayScannedSeldom { .. } | E::TimerOversleeps { .. } | E::FailOnPurpose { .. } | E::RealEntropy { .. } | E::ClientCommitsPulled { .. } | E::ClientOutlivesLock { .. } | E::ClientForgetsFailures { .. } | E::ClientCallsOneByOne { .. } | E::ClientSeeksAlone { .. } | E::ClientPartsWithoutCommit { .. } | E::ClientIgnoresNotices { .. } | E::MemberHeartbeatIgnored { .. } | E::StaleRouteKept { .. } | E::AbsentSlaveIgnored { .. } | E::PromotedForgetsQuorum { .. } | E::SurplusDropped { .. } | E::ConfirmedTruncated { .. } | E::RebuiltWithoutTag { .. } | E::ExpiredSegmentsHeld { .. } | E::SlaveNeverRests { .. } | E::AnswerNamesFirstQueue { .. } | E::BatchItemsUnindexed { .. } | E::SearchFindsLastOfEqual { .. } | E::NoBallast { .. } | E::QueueFileExpiresEarly { .. } | E::DueKeepsDiskFull { .. } | E::RetentionTakesDelayed { .. } | E::DueIntoRemovedQueue { .. } | E::DelayProgressUnsynced { .. } | E::TimerDoneUnsynced { .. } | E::QueuesNotSynced { .. } | E::ColdPullBlocks { .. } | E::ColdReadsUnfair { .. } | E::ColdReadsInTurn { .. } | E::UsersNotSaved { .. } | E::SlaveKeepsOldUsers { .. } | E::RevocationNotAwaited { .. } | E::ConnectionKeepsOldRights { .. } | E::WaitingPullKeepsRight { .. } | E::MessageOfAnyTopic { .. } | E::ReplicationForAll { .. } | E::PopAckEarly { .. } | E::PopRepeatedAckEarly { .. } | E::PopLeaseEarly { .. } | E::PopHandleUnchecked { .. } | E::PopGapNotOpened { .. } | E::PopDeadLetterUnchecked { .. } | E::RetentionTakesPopJournal { .. } | E::PopTokenWithoutEpoch { .. } | E::PopOneAttemptMore { .. } | E::PopChangeWakesNobody { .. } | E::PopOffsetPassesOpen { .. } | E::PopStatesNotRewritten { .. } | E::PopAcksNotReplayed { .. } | E::PopCancelKeepsLease { .. } | E::PopCancelEndsRepeatedLease { .. } | E::PopLateResponseRenewed { .. } | E::PopFifoNotBlocked { .. } | E::PopFifoTrustsClock { .. } | E::OldTopicsOffsetsKept { .. } | E::AnySlaveConfirms { .. } | E::JoinerNotCounted { .. } | E::ShrinkAtOnce { .. } | E::ShrinkBelowMin { .. } | E::CrashedTrusted { .. } | E::FirstBackWins { .. } | E::StaleAlterTaken { .. } | E::JoinBeforeEpochStart { .. } | E::EmptyVoterKeepsId { .. } | E::TablesNotAwaited { .. } | E::LeaseFromAnswer { .. } | E::SlaveLossElects { .. } | _ => () } }
fn _1746(a0: &Theirs, a1: metaq::env::Millis) { let _: i32 = <Theirs as metaq::env::Clock>::local_offset_seconds_at(a0, a1); }
fn _1750(a0: impl Into<String>, a1: impl Into<String>) { let _: metaq::env::Credentials = <metaq::env::Credentials>::new(a0, a1); }
fn _1751(a0: &metaq::env::Credentials) { let _: &str = <metaq::env::Credentials>::user(a0); }
fn _1752() where metaq::env::Credentials: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _1756(a0: &Theirs, a1: futures::future::BoxFuture<'static, ()>) { let _: futures::future::BoxFuture<'static, ()> = <Theirs as metaq::env::Disk>::offload(a0, a1); }
fn _1757(a0: &Theirs, a1: &std::path::Path) { let _: std::io::Result<std::sync::Arc<dyn metaq::env::File>> = <Theirs as metaq::env::Disk>::create_private(a0, a1); }
fn _1759(a0: &Theirs, a1: &std::path::Path) { let _: std::io::Result<Box<dyn metaq::env::FileLock>> = <Theirs as metaq::env::Disk>::lock_dir(a0, a1); }
fn _1762(a0: &Theirs, a1: &std::path::Path, a2: usize) { let _: std::io::Result<Vec<u8>> = <Theirs as metaq::env::Disk>::read_to_end(a0, a1, a2); }
fn _1763(a0: &Theirs, a1: &std::path::Path) { let _: bool = <Theirs as metaq::env::Disk>::is_special(a0, a1); }
fn _1767(a0: metaq::env::Env, a1: usize) { let _: metaq::env::Env = <metaq::env::Env>::with_open_files_max(a0, a1); }
impl metaq::env::Executor for Theirs { fn spawn(self: &Self, _: futures::future::BoxFuture<'static, ()>) -> () { loop {} } }
fn _1775(a0: &Theirs) { let _: bool = <Theirs as metaq::env::Faults>::is_simulation(a0); }
fn _1778(a0: &Theirs, a1: u64, a2: &mut [u8]) { let _: std::io::Result<usize> = <Theirs as metaq::env::File>::read_cached_at(a0, a1, a2); }
fn _1779(a0: &Theirs, a1: u64, a2: u64) { let _: () = <Theirs as metaq::env::File>::prefetch(a0, a1, a2); }
fn _1781(a0: &Theirs) { let _: bool = <Theirs as metaq::env::File>::is_copy_on_write(a0); }
fn _1791(a0: &Theirs, a1: usize, a2: usize) { let _: usize = <Theirs as metaq::env::Mapping>::cached_len(a0, a1, a2); }
fn _1803<'a>(a0: &'a Theirs, a1: &'a str) { let _: futures::future::BoxFuture<'a, std::io::Result<Vec<std::net::IpAddr>>> = <Theirs as metaq::env::Net>::resolve(a0, a1); }
fn _1804(a0: &Theirs) { let _: usize = <Theirs as metaq::env::Net>::cores(a0); }
fn _1805(a0: &Theirs, a1: String) { let _: std::io::Result<Option<Box<dyn metaq::env::Executor>>> = <Theirs as metaq::env::Net>::start_thread(a0, a1); }
fn _1811(a0: &Theirs, a1: &mut [u8]) { let _: () = <Theirs as metaq::env::Rng>::fill_secret(a0, a1); }
fn _1816(a0: &mut Theirs) { let _: std::io::Result<()> = <Theirs as metaq::env::Stream>::adopt(a0); }
fn _2191(a0: u64, a1: std::collections::BTreeSet<u64>, a2: std::collections::BTreeSet<u64>, a3: usize) { let _: metaq::proto::controller::Alter = metaq::proto::controller::Alter { version: a0, set: a1, doubted: a2, min_in_sync: a3 }; }
fn _2192() where metaq::proto::controller::Alter: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2193(v: &metaq::proto::controller::Application) { if let metaq::proto::controller::Application { cluster: a0, member: a1, id: a2, group: a3, clean_start: a4, past: a5, .. } = v { let _: &String = a0; let _: &metaq::proto::controller::Member = a1; let _: &Option<u64> = a2; let _: &Option<u64> = a3; let _: &Option<u64> = a4; let _: &metaq::proto::controller::Past = a5; } }
fn _2194() where metaq::proto::controller::Application: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2195(a0: String) { let _: metaq::proto::controller::ControllerChange = metaq::proto::controller::ControllerChange::Add { 0: a0 }; }
fn _2196(a0: String) { let _: metaq::proto::controller::ControllerChange = metaq::proto::controller::ControllerChange::Remove { 0: a0 }; }
fn _2197(v: metaq::proto::controller::ControllerChange) { use metaq::proto::controller::ControllerChange as E; match v { E::Add { .. } | E::Remove { .. } | _ => () } }
fn _2198() where metaq::proto::controller::ControllerChange: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2199(v: &metaq::proto::controller::ControllerReport) { if let metaq::proto::controller::ControllerReport { id: a0, address: a1, votes: a2, reached: a3, .. } = v { let _: &u64 = a0; let _: &String = a1; let _: &bool = a2; let _: &Option<bool> = a3; } }
fn _2200() where metaq::proto::controller::ControllerReport: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2201(v: &metaq::proto::controller::Group) { if let metaq::proto::controller::Group { id: a0, cluster: a1, version: a2, epoch: a3, master: a4, elected: a5, members: a6, set: a7, doubted: a8, min_in_sync: a9, masterless_since: a10, unsure_epoch: a11, forced_epoch: a12, next_id: a13, manual: a14, .. } = v { let _: &u64 = a0; let _: &String = a1; let _: &u64 = a2; let _: &i32 = a3; let _: &Option<u64> = a4; let _: &u64 = a5; let _: &std::collections::BTreeMap<u64, metaq::proto::controller::Member> = a6; let _: &std::collections::BTreeSet<u64> = a7; let _: &std::collections::BTreeSet<u64> = a8; let _: &usize = a9; let _: &u64 = a10; let _: &i32 = a11; let _: &i32 = a12; let _: &u64 = a13; let _: &bool = a14; } }
fn _2202(a0: &metaq::proto::controller::Group) { let _: _ = <metaq::proto::controller::Group>::trusted(a0); }
fn _2203(a0: &metaq::proto::controller::Group, a1: u64) { let _: bool = <metaq::proto::controller::Group>::trusts(a0, a1); }
fn _2204(a0: &metaq::proto::controller::Group) { let _: Option<&metaq::proto::controller::Member> = <metaq::proto::controller::Group>::master_member(a0); }
fn _2205(a0: &metaq::proto::controller::Group, a1: u64) { let _: Option<u64> = <metaq::proto::controller::Group>::id_of(a0, a1); }
fn _2206() where metaq::proto::controller::Group: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2207(v: &metaq::proto::controller::GroupReport) { if let metaq::proto::controller::GroupReport { group: a0, living: a1, applicants: a2, awaited: a3, .. } = v { let _: &Option<metaq::proto::controller::Group> = a0; let _: &std::collections::BTreeMap<u64, metaq::proto::controller::Report> = a1; let _: &Vec<String> = a2; let _: &Option<String> = a3; } }
fn _2208() where metaq::proto::controller::GroupReport: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2209(v: &metaq::proto::controller::Heartbeat) { if let metaq::proto::controller::Heartbeat { name: a0, store: a1, start: a2, wait_ms: a3, seen: a4, application: a5, report: a6, .. } = v { let _: &String = a0; let _: &u64 = a1; let _: &u64 = a2; let _: &u64 = a3; let _: &u64 = a4; let _: &Option<metaq::proto::controller::Application> = a5; let _: &metaq::proto::controller::Report = a6; } }
fn _2210() where metaq::proto::controller::Heartbeat: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2211(v: &metaq::proto::controller::HeartbeatAnswer) { if let metaq::proto::controller::HeartbeatAnswer { group: a0, controllers: a1, leads: a2, apply: a3, awaited: a4, refusal: a5, hand_over: a6, .. } = v { let _: &Option<metaq::proto::controller::Group> = a0; let _: &Vec<String> = a1; let _: &bool = a2; let _: &bool = a3; let _: &Option<String> = a4; let _: &Option<String> = a5; let _: &Option<(i32, u64)> = a6; } }
fn _2212() where metaq::proto::controller::HeartbeatAnswer: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2213(a0: String, a1: u64, a2: i32, a3: metaq::proto::controller::Wish) { let _: metaq::proto::controller::MasterRequest = metaq::proto::controller::MasterRequest { name: a0, id: a1, epoch: a2, wish: a3 }; }
fn _2214() where metaq::proto::controller::MasterRequest: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2215(v: &metaq::proto::controller::Member) { if let metaq::proto::controller::Member { store: a0, start: a1, address: a2, ha_address: a3, learner: a4, sync_flush: a5, min_in_sync: a6, .. } = v { let _: &u64 = a0; let _: &u64 = a1; let _: &String = a2; let _: &String = a3; let _: &bool = a4; let _: &bool = a5; let _: &usize = a6; } }
fn _2216() where metaq::proto::controller::Member: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2217(a0: String, a1: Option<u64>, a2: bool) { let _: metaq::proto::controller::Order = metaq::proto::controller::Order::Promote { name: a0, id: a1, force: a2 }; }
fn _2218(a0: String, a1: u64) { let _: metaq::proto::controller::Order = metaq::proto::controller::Order::Forget { name: a0, id: a1 }; }
fn _2219(a0: String) { let _: metaq::proto::controller::Order = metaq::proto::controller::Order::Manual { name: a0 }; }
fn _2220(v: metaq::proto::controller::Order) { use metaq::proto::controller::Order as E; match v { E::Promote { .. } | E::Forget { .. } | E::Manual { .. } | _ => () } }
fn _2221(a0: &metaq::proto::controller::Order) { let _: &str = <metaq::proto::controller::Order>::name(a0); }
fn _2222() where metaq::proto::controller::Order: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2223(v: &metaq::proto::controller::Overview) { if let metaq::proto::controller::Overview { leads: a0, leader: a1, controllers: a2, groups: a3, trouble: a4, .. } = v { let _: &bool = a0; let _: &Option<String> = a1; let _: &Vec<metaq::proto::controller::ControllerReport> = a2; let _: &std::collections::BTreeMap<String, metaq::proto::controller::GroupReport> = a3; let _: &Option<String> = a4; } }
fn _2224() where metaq::proto::controller::Overview: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2225(v: &metaq::proto::controller::Past) { if let metaq::proto::controller::Past { version: a0, epoch: a1, state_version: a2, expected: a3, was_master: a4, is_master: a5, .. } = v { let _: &u64 = a0; let _: &i32 = a1; let _: &i64 = a2; let _: &std::collections::BTreeSet<u64> = a3; let _: &bool = a4; let _: &bool = a5; } }
fn _2226() where metaq::proto::controller::Past: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2227(v: &metaq::proto::controller::Report) { if let metaq::proto::controller::Report { version: a0, epoch: a1, ready: a2, promoting: a3, misses_master: a4, stuck_ms: a5, end: a6, epochs: a7, .. } = v { let _: &u64 = a0; let _: &i32 = a1; let _: &bool = a2; let _: &bool = a3; let _: &bool = a4; let _: &u64 = a5; let _: &u64 = a6; let _: &Option<String> = a7; } }
fn _2228() where metaq::proto::controller::Report: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2229(a0: metaq::proto::controller::Alter) { let _: metaq::proto::controller::Wish = metaq::proto::controller::Wish::Alter { 0: a0 }; }
fn _2230(a0: Option<u64>) { let _: metaq::proto::controller::Wish = metaq::proto::controller::Wish::HandOver { 0: a0 }; }
fn _2231(v: metaq::proto::controller::Wish) { use metaq::proto::controller::Wish as E; match v { E::Alter { .. } | E::HandOver { .. } | E::Probe { .. } | _ => () } }
fn _2232() where metaq::proto::controller::Wish: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn _2281(a0: String, a1: String, a2: Option<String>) { let _: metaq::proto::grpc::AckMessageEntry = metaq::proto::grpc::AckMessageEntry { message_id: a0, receipt_handle: a1, lite_topic: a2 }; }
fn _2282(a0: &metaq::proto::grpc::AckMessageEntry) { let _: &str = <metaq::proto::grpc::AckMessageEntry>::lite_topic(a0); }
fn _2283() where metaq::proto::grpc::AckMessageEntry: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2284(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::Resource>, a2: Vec<metaq::proto::grpc::AckMessageEntry>) { let _: metaq::proto::grpc::AckMessageRequest = metaq::proto::grpc::AckMessageRequest { group: a0, topic: a1, entries: a2 }; }
fn _2285() where metaq::proto::grpc::AckMessageRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2286(a0: Option<metaq::proto::grpc::Status>, a1: Vec<metaq::proto::grpc::AckMessageResultEntry>) { let _: metaq::proto::grpc::AckMessageResponse = metaq::proto::grpc::AckMessageResponse { status: a0, entries: a1 }; }
fn _2287() where metaq::proto::grpc::AckMessageResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2288(a0: String, a1: String, a2: Option<metaq::proto::grpc::Status>) { let _: metaq::proto::grpc::AckMessageResultEntry = metaq::proto::grpc::AckMessageResultEntry { message_id: a0, receipt_handle: a1, status: a2 }; }
fn _2289() where metaq::proto::grpc::AckMessageResultEntry: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2290(a0: String, a1: i32) { let _: metaq::proto::grpc::Address = metaq::proto::grpc::Address { host: a0, port: a1 }; }
fn _2291() where metaq::proto::grpc::Address: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2292(a0: Option<metaq::proto::grpc::MessageQueue>) { let _: metaq::proto::grpc::Assignment = metaq::proto::grpc::Assignment { message_queue: a0 }; }
fn _2293() where metaq::proto::grpc::Assignment: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2294(a0: String, a1: i32, a2: Option<metaq::proto::grpc::Endpoints>) { let _: metaq::proto::grpc::Broker = metaq::proto::grpc::Broker { name: a0, id: a1, endpoints: a2 }; }
fn _2295() where metaq::proto::grpc::Broker: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2296(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::Resource>, a2: String, a3: Option<metaq::proto::grpc::Time>, a4: String, a5: Option<String>, a6: Option<bool>) { let _: metaq::proto::grpc::ChangeInvisibleDurationRequest = metaq::proto::grpc::ChangeInvisibleDurationRequest { group: a0, topic: a1, receipt_handle: a2, invisible_duration: a3, message_id: a4, lite_topic: a5, suspend: a6 }; }
fn _2297(a0: &metaq::proto::grpc::ChangeInvisibleDurationRequest) { let _: &str = <metaq::proto::grpc::ChangeInvisibleDurationRequest>::lite_topic(a0); }
fn _2298(a0: &metaq::proto::grpc::ChangeInvisibleDurationRequest) { let _: bool = <metaq::proto::grpc::ChangeInvisibleDurationRequest>::suspend(a0); }
fn _2299() where metaq::proto::grpc::ChangeInvisibleDurationRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2300(a0: Option<metaq::proto::grpc::Status>, a1: String) { let _: metaq::proto::grpc::ChangeInvisibleDurationResponse = metaq::proto::grpc::ChangeInvisibleDurationResponse { status: a0, receipt_handle: a1 }; }
fn _2301() where metaq::proto::grpc::ChangeInvisibleDurationResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2302(a0: Vec<metaq::proto::grpc::Time>) { let _: metaq::proto::grpc::CustomizedBackoff = metaq::proto::grpc::CustomizedBackoff { next: a0 }; }
fn _2303() where metaq::proto::grpc::CustomizedBackoff: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2304(a0: String, a1: String) { let _: metaq::proto::grpc::DeadLetterQueue = metaq::proto::grpc::DeadLetterQueue { topic: a0, message_id: a1 }; }
fn _2305() where metaq::proto::grpc::DeadLetterQueue: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2306(a0: i32, a1: String) { let _: metaq::proto::grpc::Digest = metaq::proto::grpc::Digest { kind: a0, checksum: a1 }; }
fn _2307() where metaq::proto::grpc::Digest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2308(a0: Option<metaq::proto::grpc::Resource>, a1: String, a2: String, a3: i32, a4: i32, a5: String) { let _: metaq::proto::grpc::EndTransactionRequest = metaq::proto::grpc::EndTransactionRequest { topic: a0, message_id: a1, transaction_id: a2, resolution: a3, source: a4, trace_context: a5 }; }
fn _2309() where metaq::proto::grpc::EndTransactionRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2310(a0: i32, a1: Vec<metaq::proto::grpc::Address>) { let _: metaq::proto::grpc::Endpoints = metaq::proto::grpc::Endpoints { scheme: a0, addresses: a1 }; }
fn _2311() where metaq::proto::grpc::Endpoints: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2312(a0: Option<metaq::proto::grpc::Time>, a1: Option<metaq::proto::grpc::Time>, a2: f32) { let _: metaq::proto::grpc::ExponentialBackoff = metaq::proto::grpc::ExponentialBackoff { initial: a0, max: a1, multiplier: a2 }; }
fn _2313() where metaq::proto::grpc::ExponentialBackoff: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2314(a0: i32, a1: String) { let _: metaq::proto::grpc::FilterExpression = metaq::proto::grpc::FilterExpression { kind: a0, expression: a1 }; }
fn _2315() where metaq::proto::grpc::FilterExpression: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2316(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::Resource>, a2: String, a3: String, a4: i32, a5: i32, a6: Option<String>) { let _: metaq::proto::grpc::ForwardToDeadLetterQueueRequest = metaq::proto::grpc::ForwardToDeadLetterQueueRequest { group: a0, topic: a1, receipt_handle: a2, message_id: a3, delivery_attempt: a4, max_delivery_attempts: a5, lite_topic: a6 }; }
fn _2317(a0: &metaq::proto::grpc::ForwardToDeadLetterQueueRequest) { let _: &str = <metaq::proto::grpc::ForwardToDeadLetterQueueRequest>::lite_topic(a0); }
fn _2318() where metaq::proto::grpc::ForwardToDeadLetterQueueRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2319(a0: Option<metaq::proto::grpc::Resource>, a1: i32) { let _: metaq::proto::grpc::HeartbeatRequest = metaq::proto::grpc::HeartbeatRequest { group: a0, client_type: a1 }; }
fn _2320() where metaq::proto::grpc::HeartbeatRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2321(a0: Option<metaq::proto::grpc::Resource>, a1: std::collections::BTreeMap<String, String>, a2: Option<metaq::proto::grpc::SystemProperties>, a3: bytes::Bytes) { let _: metaq::proto::grpc::Message = metaq::proto::grpc::Message { topic: a0, user_properties: a1, system_properties: a2, body: a3 }; }
fn _2322() where metaq::proto::grpc::Message: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2323(a0: Option<metaq::proto::grpc::Resource>, a1: i32, a2: i32, a3: Option<metaq::proto::grpc::Broker>, a4: Vec<i32>) { let _: metaq::proto::grpc::MessageQueue = metaq::proto::grpc::MessageQueue { topic: a0, id: a1, permission: a2, broker: a3, accept_message_types: a4 }; }
fn _2324() where metaq::proto::grpc::MessageQueue: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2325(v: metaq::proto::grpc::Method) { use metaq::proto::grpc::Method as E; match v { E::QueryRoute { .. } | E::Heartbeat { .. } | E::SendMessage { .. } | E::QueryAssignment { .. } | E::ReceiveMessage { .. } | E::AckMessage { .. } | E::ChangeInvisibleDuration { .. } | E::ForwardMessageToDeadLetterQueue { .. } | E::EndTransaction { .. } | E::RecallMessage { .. } | E::NotifyClientTermination { .. } | E::Telemetry { .. } | E::SyncLiteSubscription { .. } | E::PullMessage { .. } | E::UpdateOffset { .. } | E::GetOffset { .. } | E::QueryOffset { .. } | _ => () } }
fn _2326(a0: metaq::proto::grpc::Method) { let _: &'static str = <metaq::proto::grpc::Method>::name(a0); }
fn _2327(a0: &str) { let _: Option<metaq::proto::grpc::Method> = <metaq::proto::grpc::Method>::of_path(a0); }
fn _2328() where metaq::proto::grpc::Method: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2329(a0: bool, a1: Option<metaq::proto::grpc::Endpoints>) { let _: metaq::proto::grpc::Metric = metaq::proto::grpc::Metric { on: a0, endpoints: a1 }; }
fn _2330() where metaq::proto::grpc::Metric: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2331(a0: String) { let _: metaq::proto::grpc::Nonce = metaq::proto::grpc::Nonce { nonce: a0 }; }
fn _2332() where metaq::proto::grpc::Nonce: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2333(a0: Option<metaq::proto::grpc::Resource>) { let _: metaq::proto::grpc::NotifyClientTerminationRequest = metaq::proto::grpc::NotifyClientTerminationRequest { group: a0 }; }
fn _2334() where metaq::proto::grpc::NotifyClientTerminationRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2335() { let _: &str = metaq::proto::grpc::PATH_PREFIX; }
fn _2336(a0: Vec<metaq::proto::grpc::Resource>, a1: i32, a2: bool) { let _: metaq::proto::grpc::Publishing = metaq::proto::grpc::Publishing { topics: a0, max_body_size: a1, validate_message_type: a2 }; }
fn _2337() where metaq::proto::grpc::Publishing: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2338(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::Resource>, a2: Option<metaq::proto::grpc::Endpoints>) { let _: metaq::proto::grpc::QueryAssignmentRequest = metaq::proto::grpc::QueryAssignmentRequest { topic: a0, group: a1, endpoints: a2 }; }
fn _2339() where metaq::proto::grpc::QueryAssignmentRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2340(a0: Option<metaq::proto::grpc::Status>, a1: Vec<metaq::proto::grpc::Assignment>) { let _: metaq::proto::grpc::QueryAssignmentResponse = metaq::proto::grpc::QueryAssignmentResponse { status: a0, assignments: a1 }; }
fn _2341() where metaq::proto::grpc::QueryAssignmentResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2342(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::Endpoints>) { let _: metaq::proto::grpc::QueryRouteRequest = metaq::proto::grpc::QueryRouteRequest { topic: a0, endpoints: a1 }; }
fn _2343() where metaq::proto::grpc::QueryRouteRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2344(a0: Option<metaq::proto::grpc::Status>, a1: Vec<metaq::proto::grpc::MessageQueue>) { let _: metaq::proto::grpc::QueryRouteResponse = metaq::proto::grpc::QueryRouteResponse { status: a0, message_queues: a1 }; }
fn _2345() where metaq::proto::grpc::QueryRouteResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2346(a0: Option<metaq::proto::grpc::Resource>, a1: String) { let _: metaq::proto::grpc::RecallMessageRequest = metaq::proto::grpc::RecallMessageRequest { topic: a0, recall_handle: a1 }; }
fn _2347() where metaq::proto::grpc::RecallMessageRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2348(a0: Option<metaq::proto::grpc::Status>, a1: String) { let _: metaq::proto::grpc::RecallMessageResponse = metaq::proto::grpc::RecallMessageResponse { status: a0, message_id: a1 }; }
fn _2349() where metaq::proto::grpc::RecallMessageResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2350(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::MessageQueue>, a2: Option<metaq::proto::grpc::FilterExpression>, a3: i32, a4: Option<metaq::proto::grpc::Time>, a5: bool, a6: Option<metaq::proto::grpc::Time>, a7: Option<String>) { let _: metaq::proto::grpc::ReceiveMessageRequest = metaq::proto::grpc::ReceiveMessageRequest { group: a0, message_queue: a1, filter_expression: a2, batch_size: a3, invisible_duration: a4, auto_renew: a5, long_polling_timeout: a6, attempt_id: a7 }; }
fn _2351(a0: &metaq::proto::grpc::ReceiveMessageRequest) { let _: &str = <metaq::proto::grpc::ReceiveMessageRequest>::attempt_id(a0); }
fn _2352() where metaq::proto::grpc::ReceiveMessageRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2353(a0: Option<metaq::proto::grpc::Status>, a1: Option<metaq::proto::grpc::Message>, a2: Option<metaq::proto::grpc::Time>) { let _: metaq::proto::grpc::ReceiveMessageResponse = metaq::proto::grpc::ReceiveMessageResponse { status: a0, message: a1, delivery_timestamp: a2 }; }
fn _2354() where metaq::proto::grpc::ReceiveMessageResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2355(a0: Option<metaq::proto::grpc::Message>, a1: String) { let _: metaq::proto::grpc::RecoverOrphanedTransaction = metaq::proto::grpc::RecoverOrphanedTransaction { message: a0, transaction_id: a1 }; }
fn _2356() where metaq::proto::grpc::RecoverOrphanedTransaction: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2357(a0: String, a1: String) { let _: metaq::proto::grpc::Resource = metaq::proto::grpc::Resource { resource_namespace: a0, name: a1 }; }
fn _2358(a0: impl Into<String>) { let _: Option<metaq::proto::grpc::Resource> = <metaq::proto::grpc::Resource>::named(a0); }
fn _2359(a0: &Option<metaq::proto::grpc::Resource>) { let _: &str = <metaq::proto::grpc::Resource>::name_of(a0); }
fn _2360() where metaq::proto::grpc::Resource: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2361(a0: i32, a1: Option<metaq::proto::grpc::ExponentialBackoff>, a2: Option<metaq::proto::grpc::CustomizedBackoff>) { let _: metaq::proto::grpc::RetryPolicy = metaq::proto::grpc::RetryPolicy { max_attempts: a0, exponential_backoff: a1, customized_backoff: a2 }; }
fn _2362() where metaq::proto::grpc::RetryPolicy: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2363<T: metaq::proto::grpc::Rpc>() {}
fn _2364(a0: Vec<metaq::proto::grpc::Message>) { let _: metaq::proto::grpc::SendMessageRequest = metaq::proto::grpc::SendMessageRequest { messages: a0 }; }
fn _2365() where metaq::proto::grpc::SendMessageRequest: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2366(a0: Option<metaq::proto::grpc::Status>, a1: Vec<metaq::proto::grpc::SendResultEntry>) { let _: metaq::proto::grpc::SendMessageResponse = metaq::proto::grpc::SendMessageResponse { status: a0, entries: a1 }; }
fn _2367() where metaq::proto::grpc::SendMessageResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2368(a0: Option<metaq::proto::grpc::Status>, a1: String, a2: String, a3: i64, a4: String) { let _: metaq::proto::grpc::SendResultEntry = metaq::proto::grpc::SendResultEntry { status: a0, message_id: a1, transaction_id: a2, offset: a3, recall_handle: a4 }; }
fn _2369() where metaq::proto::grpc::SendResultEntry: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2370(a0: Option<i32>, a1: Option<metaq::proto::grpc::Endpoints>, a2: Option<metaq::proto::grpc::RetryPolicy>, a3: Option<metaq::proto::grpc::Time>, a4: Option<metaq::proto::grpc::Publishing>, a5: Option<metaq::proto::grpc::Subscription>, a6: Option<metaq::proto::grpc::UserAgent>, a7: Option<metaq::proto::grpc::Metric>, a8: std::collections::BTreeMap<String, String>) { let _: metaq::proto::grpc::Settings = metaq::proto::grpc::Settings { client_type: a0, access_point: a1, backoff_policy: a2, request_timeout: a3, publishing: a4, subscription: a5, user_agent: a6, metric: a7, client_properties: a8 }; }
fn _2371(a0: &metaq::proto::grpc::Settings) { let _: i32 = <metaq::proto::grpc::Settings>::client_type(a0); }
fn _2372() where metaq::proto::grpc::Settings: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2373(a0: i32, a1: String) { let _: metaq::proto::grpc::Status = metaq::proto::grpc::Status { code: a0, message: a1 }; }
fn _2374(a0: i32, a1: impl Into<String>) { let _: metaq::proto::grpc::Status = <metaq::proto::grpc::Status>::new(a0, a1); }
fn _2375() { let _: metaq::proto::grpc::Status = <metaq::proto::grpc::Status>::ok(); }
fn _2376() where metaq::proto::grpc::Status: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2377(a0: Option<metaq::proto::grpc::Status>) { let _: metaq::proto::grpc::StatusResponse = metaq::proto::grpc::StatusResponse { status: a0 }; }
fn _2378() where metaq::proto::grpc::StatusResponse: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2379(a0: Option<metaq::proto::grpc::Resource>, a1: Vec<metaq::proto::grpc::SubscriptionEntry>, a2: Option<bool>, a3: Option<i32>, a4: Option<metaq::proto::grpc::Time>) { let _: metaq::proto::grpc::Subscription = metaq::proto::grpc::Subscription { group: a0, subscriptions: a1, fifo: a2, receive_batch_size: a3, long_polling_timeout: a4 }; }
fn _2380(a0: &metaq::proto::grpc::Subscription) { let _: bool = <metaq::proto::grpc::Subscription>::fifo(a0); }
fn _2381(a0: &metaq::proto::grpc::Subscription) { let _: i32 = <metaq::proto::grpc::Subscription>::receive_batch_size(a0); }
fn _2382() where metaq::proto::grpc::Subscription: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2383(a0: Option<metaq::proto::grpc::Resource>, a1: Option<metaq::proto::grpc::FilterExpression>) { let _: metaq::proto::grpc::SubscriptionEntry = metaq::proto::grpc::SubscriptionEntry { topic: a0, expression: a1 }; }
fn _2384() where metaq::proto::grpc::SubscriptionEntry: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2385(a0: Option<String>, a1: Vec<String>, a2: String, a3: Option<metaq::proto::grpc::Digest>, a4: i32, a5: i32, a6: Option<metaq::proto::grpc::Time>, a7: String, a8: Option<metaq::proto::grpc::Time>, a9: String, a10: Option<metaq::proto::grpc::Time>, a11: Option<String>, a12: i32, a13: Option<i64>, a14: Option<metaq::proto::grpc::Time>, a15: Option<i32>, a16: Option<String>, a17: Option<String>, a18: Option<metaq::proto::grpc::Time>, a19: Option<metaq::proto::grpc::DeadLetterQueue>, a20: Option<String>, a21: Option<i32>) { let _: metaq::proto::grpc::SystemProperties = metaq::proto::grpc::SystemProperties { tag: a0, keys: a1, message_id: a2, body_digest: a3, body_encoding: a4, message_type: a5, born_timestamp: a6, born_host: a7, store_timestamp: a8, store_host: a9, delivery_timestamp: a10, receipt_handle: a11, queue_id: a12, queue_offset: a13, invisible_duration: a14, delivery_attempt: a15, message_group: a16, trace_context: a17, orphaned_transaction_recovery_duration: a18, dead_letter_queue: a19, lite_topic: a20, priority: a21 }; }
fn _2386(a0: &metaq::proto::grpc::SystemProperties) { let _: &str = <metaq::proto::grpc::SystemProperties>::tag(a0); }
fn _2387(a0: &metaq::proto::grpc::SystemProperties) { let _: &str = <metaq::proto::grpc::SystemProperties>::receipt_handle(a0); }
fn _2388(a0: &metaq::proto::grpc::SystemProperties) { let _: i64 = <metaq::proto::grpc::SystemProperties>::queue_offset(a0); }
fn _2389(a0: &metaq::proto::grpc::SystemProperties) { let _: i32 = <metaq::proto::grpc::SystemProperties>::delivery_attempt(a0); }
fn _2390(a0: &metaq::proto::grpc::SystemProperties) { let _: &str = <metaq::proto::grpc::SystemProperties>::message_group(a0); }
fn _2391(a0: &metaq::proto::grpc::SystemProperties) { let _: &str = <metaq::proto::grpc::SystemProperties>::trace_context(a0); }
fn _2392(a0: &metaq::proto::grpc::SystemProperties) { let _: &str = <metaq::proto::grpc::SystemProperties>::lite_topic(a0); }
fn _2393(a0: &metaq::proto::grpc::SystemProperties) { let _: i32 = <metaq::proto::grpc::SystemProperties>::priority(a0); }
fn _2394() where metaq::proto::grpc::SystemProperties: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2395(a0: Option<metaq::proto::grpc::Status>, a1: Option<metaq::proto::grpc::Settings>, a2: Option<metaq::proto::grpc::ThreadStackTrace>, a3: Option<metaq::proto::grpc::Nonce>, a4: Option<metaq::proto::grpc::RecoverOrphanedTransaction>, a5: Option<metaq::proto::grpc::Nonce>, a6: Option<metaq::proto::grpc::VerifyMessage>) { let _: metaq::proto::grpc::TelemetryCommand = metaq::proto::grpc::TelemetryCommand { status: a0, settings: a1, thread_stack_trace: a2, verify_message_result: a3, recover_orphaned_transaction: a4, print_thread_stack_trace: a5, verify_message: a6 }; }
fn _2396() where metaq::proto::grpc::TelemetryCommand: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2397(a0: String, a1: Option<String>) { let _: metaq::proto::grpc::ThreadStackTrace = metaq::proto::grpc::ThreadStackTrace { nonce: a0, thread_stack_trace: a1 }; }
fn _2398(a0: &metaq::proto::grpc::ThreadStackTrace) { let _: &str = <metaq::proto::grpc::ThreadStackTrace>::thread_stack_trace(a0); }
fn _2399() where metaq::proto::grpc::ThreadStackTrace: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2400(a0: i64, a1: i32) { let _: metaq::proto::grpc::Time = metaq::proto::grpc::Time { seconds: a0, nanos: a1 }; }
fn _2401(a0: i64) { let _: metaq::proto::grpc::Time = <metaq::proto::grpc::Time>::of_ms(a0); }
fn _2402(a0: &metaq::proto::grpc::Time) { let _: i64 = <metaq::proto::grpc::Time>::ms(a0); }
fn _2403() where metaq::proto::grpc::Time: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2404(a0: i32, a1: String, a2: String, a3: String) { let _: metaq::proto::grpc::UserAgent = metaq::proto::grpc::UserAgent { language: a0, version: a1, platform: a2, hostname: a3 }; }
fn _2405() where metaq::proto::grpc::UserAgent: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn _2406(a0: String, a1: Option<metaq::proto::grpc::Message>) { let _: metaq::proto::grpc::VerifyMessage = metaq::proto::grpc::VerifyMessage { nonce: a0, message: a1 }; }
fn _2407() where metaq::proto::grpc::VerifyMessage: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug {}
impl metaq::proto::grpc::Weigh for Theirs { fn weigh(_: &[u8]) -> Option<usize> { loop {} } }
fn _2409() { let _: i32 = metaq::proto::grpc::code::BAD_REQUEST; }
fn _2410() { let _: i32 = metaq::proto::grpc::code::CLIENT_ID_REQUIRED; }
fn _2411() { let _: i32 = metaq::proto::grpc::code::CONSUMER_GROUP_NOT_FOUND; }
fn _2412() { let _: i32 = metaq::proto::grpc::code::FORBIDDEN; }
fn _2413() { let _: i32 = metaq::proto::grpc::code::HA_NOT_AVAILABLE; }
fn _2414() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_ACCESS_POINT; }
fn _2415() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_CONSUMER_GROUP; }
fn _2416() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_DELIVERY_TIME; }
fn _2417() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_FILTER_EXPRESSION; }
fn _2418() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_INVISIBLE_TIME; }
fn _2419() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_MESSAGE_GROUP; }
fn _2420() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_MESSAGE_ID; }
fn _2421() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_MESSAGE_KEY; }
fn _2422() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_MESSAGE_PROPERTY_KEY; }
fn _2423() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_MESSAGE_TAG; }
fn _2424() { let _: i32 = metaq::proto::grpc::code::ILLEGAL_TOPIC; }
fn _2425() { let _: i32 = metaq::proto::grpc::code::INTERNAL_SERVER_ERROR; }
fn _2426() { let _: i32 = metaq::proto::grpc::code::INVALID_CLIENT_PROPERTIES; }
fn _2427() { let _: i32 = metaq::proto::grpc::code::INVALID_RECEIPT_HANDLE; }
fn _2428() { let _: i32 = metaq::proto::grpc::code::INVALID_TRANSACTION_ID; }
fn _2429() { let _: i32 = metaq::proto::grpc::code::MASTER_PERSISTENCE_TIMEOUT; }
fn _2430() { let _: i32 = metaq::proto::grpc::code::MESSAGE_BODY_EMPTY; }
fn _2431() { let _: i32 = metaq::proto::grpc::code::MESSAGE_BODY_TOO_LARGE; }
fn _2432() { let _: i32 = metaq::proto::grpc::code::MESSAGE_CORRUPTED; }
fn _2433() { let _: i32 = metaq::proto::grpc::code::MESSAGE_NOT_FOUND; }
fn _2434() { let _: i32 = metaq::proto::grpc::code::MESSAGE_PROPERTIES_TOO_LARGE; }
fn _2435() { let _: i32 = metaq::proto::grpc::code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE; }
fn _2436() { let _: i32 = metaq::proto::grpc::code::MULTIPLE_RESULTS; }
fn _2437() { let _: i32 = metaq::proto::grpc::code::NOT_IMPLEMENTED; }
fn _2438() { let _: i32 = metaq::proto::grpc::code::OK; }
fn _2439() { let _: i32 = metaq::proto::grpc::code::PAYLOAD_TOO_LARGE; }
fn _2440() { let _: i32 = metaq::proto::grpc::code::PRECONDITION_FAILED; }
fn _2441() { let _: i32 = metaq::proto::grpc::code::PROXY_TIMEOUT; }
fn _2442() { let _: i32 = metaq::proto::grpc::code::REQUEST_TIMEOUT; }
fn _2443() { let _: i32 = metaq::proto::grpc::code::SLAVE_PERSISTENCE_TIMEOUT; }
fn _2444() { let _: i32 = metaq::proto::grpc::code::TOO_MANY_REQUESTS; }
fn _2445() { let _: i32 = metaq::proto::grpc::code::TOPIC_NOT_FOUND; }
fn _2446() { let _: i32 = metaq::proto::grpc::code::UNAUTHORIZED; }
fn _2447() { let _: i32 = metaq::proto::grpc::code::UNRECOGNIZED_CLIENT_TYPE; }
fn _2448() { let _: u16 = metaq::proto::grpc::code::transport::INVALID_ARGUMENT; }
fn _2449() { let _: u16 = metaq::proto::grpc::code::transport::OK; }
fn _2450() { let _: u16 = metaq::proto::grpc::code::transport::RESOURCE_EXHAUSTED; }
fn _2451() { let _: u16 = metaq::proto::grpc::code::transport::UNAUTHENTICATED; }
fn _2452() { let _: u16 = metaq::proto::grpc::code::transport::UNAVAILABLE; }
fn _2453() { let _: u16 = metaq::proto::grpc::code::transport::UNIMPLEMENTED; }
fn _2454(a0: usize, a1: usize) { let _: metaq::proto::grpc::frame::FrameError = metaq::proto::grpc::frame::FrameError::TooLong { len: a0, max: a1 }; }
fn _2455(a0: String) { let _: metaq::proto::grpc::frame::FrameError = metaq::proto::grpc::frame::FrameError::Malformed { 0: a0 }; }
fn _2456(v: metaq::proto::grpc::frame::FrameError) { use metaq::proto::grpc::frame::FrameError as E; match v { E::Compressed { .. } | E::TooLong { .. } | E::TooHeavy { .. } | E::Malformed { .. } | _ => () } }
fn _2457() where metaq::proto::grpc::frame::FrameError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn _2458(a0: usize) { let _: metaq::proto::grpc::frame::Frames = <metaq::proto::grpc::frame::Frames>::new(a0); }
fn _2459(a0: &mut metaq::proto::grpc::frame::Frames, a1: &[u8]) { let _: () = <metaq::proto::grpc::frame::Frames>::push(a0, a1); }
fn _2460(a0: &metaq::proto::grpc::frame::Frames) { let _: usize = <metaq::proto::grpc::frame::Frames>::buffered(a0); }
fn _2461(a0: &mut metaq::proto::grpc::frame::Frames) { let _: std::result::Result<Option<bytes::Bytes>, metaq::proto::grpc::frame::FrameError> = <metaq::proto::grpc::frame::Frames>::take(a0); }
fn _2462() where metaq::proto::grpc::frame::Frames: Send + Sync + std::fmt::Debug {}
fn _2463() { let _: usize = metaq::proto::grpc::frame::MESSAGE_BYTES_MAX; }
fn _2464() { let _: usize = metaq::proto::grpc::frame::WEIGHT_MAX; }
fn _2465(a0: &mut Vec<u8>, a1: &impl prost::Message) { let _: () = metaq::proto::grpc::frame::append(a0, a1); }
fn _2466<T: prost::Message + Default>(a0: bytes::Bytes) { let _: std::result::Result<T, metaq::proto::grpc::frame::FrameError> = metaq::proto::grpc::frame::decode::<T>(a0); }
fn _2467(a0: &impl prost::Message) { let _: Vec<u8> = metaq::proto::grpc::frame::encode(a0); }
fn _2468<T: metaq::proto::grpc::Weigh>(a0: &[u8]) { let _: std::result::Result<usize, metaq::proto::grpc::frame::FrameError> = metaq::proto::grpc::frame::weigh::<T>(a0); }
fn _2469(a0: &[u8]) { let _: () = metaq::proto::grpc::fuzzing::all(a0); }
fn _2470(a0: &[u8]) { let _: () = metaq::proto::grpc::fuzzing::requests(a0); }
fn _2471(a0: &metaq::proto::grpc::Message) { let _: Option<metaq::proto::grpc::Message> = metaq::proto::grpc::fuzzing::stored(a0); }
fn _2472(a0: &[u8]) { let _: () = metaq::proto::grpc::fuzzing::streams(a0); }
fn _2473(a0: &str) { let _: () = metaq::proto::grpc::fuzzing::texts(a0); }
fn _2474() { let _: i32 = metaq::proto::grpc::kinds::address_scheme::DOMAIN_NAME; }
fn _2475() { let _: i32 = metaq::proto::grpc::kinds::address_scheme::IPV4; }
fn _2476() { let _: i32 = metaq::proto::grpc::kinds::address_scheme::IPV6; }
fn _2477() { let _: i32 = metaq::proto::grpc::kinds::client_type::LITE_PUSH_CONSUMER; }
fn _2478() { let _: i32 = metaq::proto::grpc::kinds::client_type::LITE_SIMPLE_CONSUMER; }
fn _2479() { let _: i32 = metaq::proto::grpc::kinds::client_type::PRODUCER; }
fn _2480() { let _: i32 = metaq::proto::grpc::kinds::client_type::PULL_CONSUMER; }
fn _2481() { let _: i32 = metaq::proto::grpc::kinds::client_type::PUSH_CONSUMER; }
fn _2482() { let _: i32 = metaq::proto::grpc::kinds::client_type::SIMPLE_CONSUMER; }
fn _2483() { let _: i32 = metaq::proto::grpc::kinds::digest_type::MD5; }
fn _2484() { let _: i32 = metaq::proto::grpc::kinds::encoding::GZIP; }
fn _2485() { let _: i32 = metaq::proto::grpc::kinds::encoding::IDENTITY; }
fn _2486() { let _: i32 = metaq::proto::grpc::kinds::filter_type::SQL; }
fn _2487() { let _: i32 = metaq::proto::grpc::kinds::filter_type::TAG; }
fn _2488() { let _: i32 = metaq::proto::grpc::kinds::message_type::DELAY; }
fn _2489() { let _: i32 = metaq::proto::grpc::kinds::message_type::FIFO; }
fn _2490() { let _: i32 = metaq::proto::grpc::kinds::message_type::LITE; }
fn _2491() { let _: i32 = metaq::proto::grpc::kinds::message_type::NORMAL; }
fn _2492() { let _: i32 = metaq::proto::grpc::kinds::message_type::PRIORITY; }
fn _2493() { let _: i32 = metaq::proto::grpc::kinds::message_type::TRANSACTION; }
fn _2494() { let _: i32 = metaq::proto::grpc::kinds::permission::NONE; }
fn _2495() { let _: i32 = metaq::proto::grpc::kinds::permission::READ; }
fn _2496() { let _: i32 = metaq::proto::grpc::kinds::permission::READ_WRITE; }
fn _2497() { let _: i32 = metaq::proto::grpc::kinds::permission::WRITE; }
fn _2498() { let _: i32 = metaq::proto::grpc::kinds::resolution::COMMIT; }
fn _2499() { let _: i32 = metaq::proto::grpc::kinds::resolution::ROLLBACK; }
fn _2500() { let _: i32 = metaq::proto::grpc::kinds::transaction_source::CLIENT; }
fn _2501() { let _: i32 = metaq::proto::grpc::kinds::transaction_source::SERVER_CHECK; }
fn _2812(a0: metaq::proto::remoting::Command, a1: &metaq::env::Credentials) { let _: metaq::proto::remoting::Command = <metaq::proto::remoting::Command>::signed(a0, a1); }
fn _2903() { let _: i32 = metaq::proto::remoting::own_request::CHANGE_CONTROLLERS; }
fn _2904() { let _: i32 = metaq::proto::remoting::own_request::CHANGE_GROUP; }
fn _2905() { let _: i32 = metaq::proto::remoting::own_request::CHECK_ACCESS; }
fn _2906() { let _: i32 = metaq::proto::remoting::own_request::CHECK_MASTER; }
fn _2907() { let _: i32 = metaq::proto::remoting::own_request::CONTROLLER_HEARTBEAT; }
fn _2908() { let _: i32 = metaq::proto::remoting::own_request::CONTROLLER_RAFT; }
fn _2909() { let _: i32 = metaq::proto::remoting::own_request::GET_CONTROLLERS; }
fn _2913() { let _: i32 = metaq::proto::remoting::own_request::GET_QUEUE_LOCKS; }
fn _2916() { let _: i32 = metaq::proto::remoting::own_request::GET_UNROUTED_BROKERS; }
fn _2918() { let _: i32 = metaq::proto::remoting::own_request::ORDER_GROUP; }
fn _2920() { let _: i32 = metaq::proto::remoting::own_request::RELAY_LEAVE; }
fn _2921() { let _: i32 = metaq::proto::remoting::own_request::RELAY_OPEN; }
fn _2922() { let _: i32 = metaq::proto::remoting::own_request::RELAY_RETURN; }
fn _2923() { let _: i32 = metaq::proto::remoting::own_request::REPORT_FENCED; }
fn _2924() { let _: i32 = metaq::proto::remoting::own_request::ROTATE_SECRET; }
fn _2926() { let _: i32 = metaq::proto::remoting::own_request::WAIT_ACCESS_CHANGE; }
fn _2928() { let _: i32 = metaq::proto::remoting::own_request::WAIT_TABLE_CHANGE; }
fn _2947() { let _: i32 = metaq::proto::remoting::request::CLEAN_BROKER_DATA; }
fn _2953() { let _: i32 = metaq::proto::remoting::request::CONTROLLER_ELECT_MASTER; }
fn _2954() { let _: i32 = metaq::proto::remoting::request::CONTROLLER_GET_METADATA_INFO; }
fn _2955() { let _: i32 = metaq::proto::remoting::request::CONTROLLER_GET_SYNC_STATE_DATA; }
fn _2976() { let _: i32 = metaq::proto::remoting::request::GET_BROKER_EPOCH_CACHE; }
fn _3420() { let _: i32 = metaq::proto::remoting::response::CONTROLLER_NOT_LEADER; }
fn _3547(a0: std::path::PathBuf) { let _: metaq::store::OpenError = metaq::store::OpenError::FolderLocked { directory: a0 }; }
fn _3548(a0: std::path::PathBuf, a1: String, a2: &'static str) { let _: metaq::store::OpenError = metaq::store::OpenError::Unserved { path: a0, what: a1, way_out: a2 }; }
fn _3553(a0: std::path::PathBuf, a1: u64, a2: u64) { let _: metaq::store::OpenError = metaq::store::OpenError::LogIncomplete { directory: a0, limit: a1, needed: a2 }; }
fn _3556(v: metaq::store::OpenError) { use metaq::store::OpenError as E; match v { E::Locked { .. } | E::FolderLocked { .. } | E::Unserved { .. } | E::Options { .. } | E::Foreign { .. } | E::Gap { .. } | E::LogMissing { .. } | E::LogIncomplete { .. } | E::Unreadable { .. } | E::Io { .. } | _ => () } }
