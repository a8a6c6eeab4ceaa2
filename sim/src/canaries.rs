//! Planted bugs (canaries): deliberately wrong code in the product, behind a switch. This module lists the scenario
//! that must find each one, and the checkers that must report it.
//!
//! Two of them test the simulator and not a checker. `FailOnPurpose` makes a run fail, and the failure must be
//! reported. `RealEntropy` makes a run nondeterministic, and a second execution must reveal that.

use std::collections::BTreeSet;
use std::path::Path;

use metaq::env::Canary;
use parking_lot::Mutex;
use serde::Serialize;

use crate::children::{ChildRun, child, in_parallel};
use crate::inspect::{DURABLE_FIRST, LOOKED_UP, OLDEST_GO, PUNCTUAL};
use crate::judge::WHOLE_BATCHES;
use crate::kit::promises::{OWED_KEPT, RENEWED, UNTOUCHED};
use crate::ledger::{NEEDLESS, OWED, SYNCED_IN_TIME, VOUCHED};
use crate::replicas::quorum::ON_QUORUM;
use crate::scenarios;
use crate::scenarios::failover::{consumers, lite, owed, slow_disk, standby, teams};
use crate::scenarios::nameserver::shared_name;
use crate::scenarios::pop::inside;
use crate::scenarios::production::{cuts, replica_groups};
use crate::scenarios::store::cold::{NEVER_BLOCKED, SHARED, SIDE_BY_SIDE, WARM_WAITS};
use crate::scenarios::topics::{made_anew, replace};
use crate::scenarios::{accounting, commands};
use crate::shrink::{Effort, Shrunk, shrink};
use crate::stage::failover::checkers as failover;
use crate::workload::flow::book::{self as flow, STORED};
use crate::workload::generated as model;
use crate::workload::pop::checkers as pop;
use crate::workload::rights::{GRANTED, RIGHTS};
use crate::workload::tier;

/// The number of seeds within which a planted bug has to be found.
pub const SEEDS_MAX: u64 = 50;

/// A deliberately planted bug, with the scenario and the checkers that must find it.
#[derive(Clone, Copy, Debug)]
pub struct Planted {
    /// The switch that enables the bug in the product.
    pub canary: Canary,
    /// The name of the scenario that must find the bug.
    pub scenario: &'static str,
    /// The checkers that may report the bug. A failure from any other checker does not count as finding it.
    pub checkers: &'static [&'static str],
}

const PANIC: &str = "panic";
const KEPT: &str = "acknowledged messages are kept";
const EARLY: &str = "nothing is read above the confirmed position";
const DELIVERED: &str = "consumers get everything";
const HOLDER: &str = "a lock has one holder";
const OFFSETS: &str = "offsets are what was committed";
const LETTERS: &str = "failed messages end as dead letters";
const ON_TIME: &str = "delayed messages are kept and on time";
const STORED_ONCE: &str = "messages are stored once";
const WHOLE: &str = "reads give what was written";
const DENSE: &str = "offsets are dense and unique";
const AGREE: &str = "queues and log agree";
const AGAIN: &str = "handed back messages come again";
const FREED: &str = "a freed disk takes messages again";
const AS_DECIDED: &str = "a transaction takes effect exactly as first decided";
const ENDS_ONCE: &str = "a transaction ends once in the log";
const COUNTED: &str = "back-checks are counted";
const CHECK_SENT: &str = "only back-checks that are sent count";
const PROGRESS: &str = "transaction progress is behind the durable log";
const ROUTES_MATCH: &str = "routes match the brokers' topics";
const MATCHES: &str = "a filtered group gets exactly what matches";
const STAYS: &str = "a route stays while its broker registers";

const SOUND: &str = "a stopped broker's store is sound";
const SKIPPED: &str = "consumers skip nothing";
const SHOWN: &str = "slaves show what their master shows";
const COPIED: &str = "slaves get their master's log";

const fn row(canary: Canary, scenario: &'static str, checkers: &'static [&'static str]) -> Planted {
    Planted { canary, scenario, checkers }
}

const COMMITTED: &str = "only what is consumed is committed";
const CONSUMED: &str = "a group consumes everything";

/// All planted bugs. A bug that two scenarios must find is listed twice.
pub const ALL: &[Planted] = &[
    row(Canary::AcknowledgeBeforeSync, "store_power_cut", &[KEPT, DURABLE_FIRST]),
    row(Canary::AcknowledgeBeforeSync, "broker_power_cut", &[KEPT, DURABLE_FIRST]),
    row(Canary::NoDirectorySync, "store_power_cut", &[KEPT, "the store opens", VOUCHED, SYNCED_IN_TIME]),
    row(Canary::NoDirectorySync, "broker_power_cut", &[KEPT, "a broker starts", VOUCHED, SYNCED_IN_TIME]),
    row(Canary::TrustFileLength, "store_power_cut", &[KEPT]),
    row(Canary::TrustFileLength, "broker_power_cut", &[KEPT, DENSE, SOUND, "consumers get whole messages"]),
    row(Canary::FailedPagesReused, "failed_sync", &[KEPT, EARLY, DENSE, DURABLE_FIRST, VOUCHED]),
    row(Canary::IgnoreSyncError, "failed_sync_power_cut", &[KEPT, EARLY, DENSE, DURABLE_FIRST, VOUCHED]),
    row(Canary::NeverSynced, "broker_async_power_cut", &[SYNCED_IN_TIME]),
    row(Canary::DeleteYoungFiles, "retention_rules", &[NEEDLESS, "retention deletes in time"]),
    row(Canary::DelayProgressUnsynced, "delayed_messages", &[VOUCHED, ON_TIME]),
    row(Canary::TimerDoneUnsynced, "timers_async_power_cut", &[VOUCHED]),
    row(Canary::QueuesNotSynced, "store_long", &[VOUCHED]),
    row(Canary::ColdPullBlocks, "cold_neighbours", &[WARM_WAITS]),
    row(Canary::ColdPullBlocks, "cold_cache", &[NEVER_BLOCKED]),
    row(Canary::ColdReadsUnfair, "cold_neighbours", &[SHARED]),
    row(Canary::ColdReadsInTurn, "cold_neighbours", &[SIDE_BY_SIDE]),
    row(Canary::SkipChecksums, "store_torn", &[WHOLE, KEPT, DENSE]),
    row(Canary::UsersNotSaved, "revocation", &[GRANTED]),
    row(Canary::SlaveKeepsOldUsers, "revocation", &[RIGHTS, GRANTED]),
    row(Canary::RevocationNotAwaited, "revocation", &[RIGHTS, GRANTED]),
    row(Canary::ConnectionKeepsOldRights, "revocation", &[RIGHTS, GRANTED]),
    row(Canary::WaitingPullKeepsRight, "revocation", &[RIGHTS]),
    row(Canary::MessageOfAnyTopic, "revocation", &[RIGHTS]),
    row(Canary::ReplicationForAll, "revocation", &[RIGHTS]),
    // Bugs for the final checks that every run gets.
    row(Canary::AnswerNamesFirstQueue, "slave_topics_again", &["the reference model explains the history"]),
    row(Canary::RebuiltWithoutTag, "broker_kill", &[SOUND]),
    row(Canary::ExpiredSegmentsHeld, "replication_expired", &["nothing piles up"]),
    row(Canary::SlaveNeverRests, "replication", &["nobody connects without a pause"]),
    row(Canary::BatchItemsUnindexed, "calm", &[LOOKED_UP]),
    row(Canary::BatchesUnlinked, "batch_power_cut", &[WHOLE_BATCHES]),
    row(Canary::BatchesUnlinked, "failover_batches", &[WHOLE_BATCHES]),
    row(Canary::SearchFindsLastOfEqual, "calm", &[LOOKED_UP]),
    row(Canary::NoBallast, "disk_too_small", &["a broker makes room for itself", "a broker starts", COPIED]),
    row(Canary::DueKeepsDiskFull, "disk_too_small_due", &["a broker makes room for itself"]),
    row(Canary::QueueFileExpiresEarly, "disk_too_small", &[OLDEST_GO]),
    // Bugs in the handling of corruption, in promotions, and in the data that slaves keep.
    row(Canary::TornPropertiesKept, "store_torn", &[WHOLE]),
    row(Canary::CutOffMasterLocks, "ordered_promotion", &[HOLDER, "a queue has one owner"]),
    row(Canary::OldMasterNotTold, "superseded_master", &[KEPT]),
    row(Canary::AbsentSlaveIgnored, "promotions", &[ON_QUORUM, KEPT, EARLY, DENSE]),
    row(Canary::PromotedForgetsQuorum, "promotions", &[ON_QUORUM, KEPT, EARLY, DENSE]),
    row(Canary::RestHidesQuorum, "quorum_changed", &["a promotion keeps the quorum"]),
    row(Canary::SurplusDropped, "promotion_surplus", &["what is cut off a log is parked"]),
    row(Canary::ConfirmedTruncated, "master_rolled_back", &[KEPT]),
    row(Canary::SlaveDeletesFirst, "promotion_retention", &["timed messages are kept"]),
    row(Canary::PromotedForgetsHalves, "promotion_waiting", &[AS_DECIDED]),
    row(Canary::DamageSkipped, "bit_rot", &[KEPT, DELIVERED, SKIPPED, COPIED, "consumers get whole messages"]),
    row(Canary::SlaveStopsAtDamage, "bit_rot_last", &[COPIED]),
    row(Canary::LostMasterGoesOn, "disk_swap", &[ON_QUORUM, KEPT, EARLY, DENSE, DELIVERED, COPIED]),
    row(Canary::SlaveDeletesByItsOwnEnd, "slave_topics_again", &[SHOWN]),
    row(Canary::DeletionBeyondTheLog, "promotion_topic_again", &[KEPT, SHOWN]),
    row(Canary::DeletionOfAnotherEpoch, "promotion_topic_again", &[SHOWN]),
    row(Canary::ProgressAheadOfLog, "promotion_waiting", &[ON_TIME, AS_DECIDED]),
    row(Canary::KeptOffsetsForgotten, "slave_reads", &["what is committed at a slave stays"]),
    row(Canary::TimerTooEarly, "clock_jumps", &["timed messages are not early by their broker's clock"]),
    row(Canary::TimerForgetsCopies, "promotion_waiting", &["timed messages come once"]),
    // The product's own assertions may catch this bug before a checker does.
    row(Canary::QueuesAheadOfLog, "store_stalled", &[AGREE, WHOLE, KEPT, DENSE, PANIC]),
    row(Canary::ShowUnsynced, "stalled_power_cut", &[EARLY, DENSE, DURABLE_FIRST]),
    row(Canary::AcknowledgeOnTimeOut, "stalled_power_cut", &[KEPT, DENSE, DURABLE_FIRST]),
    row(Canary::RewriteBatch, "store_power_cut", &["messages are stored once", KEPT]),
    row(Canary::FullForEver, "freed_disk", &[FREED]),
    row(Canary::LostWakeUp, "long_poll", &["who waits is told"]),
    row(Canary::LateCommitCounts, "members", &[OFFSETS]),
    // Bugs in message filtering.
    row(Canary::UnmatchedSkipsAhead, "filters", &[MATCHES]),
    row(Canary::WokenUnfiltered, "filters", &[MATCHES]),
    row(Canary::ReplyGoesBack, "requests", &["requests are answered"]),
    row(Canary::OffsetsNotSaved, "members", &[OFFSETS]),
    row(Canary::CommitsForgotten, "offset_commits", &["a restart undoes no commit that has got its response"]),
    row(Canary::CommitsNotCopied, "failover_commits", &["an election undoes no commit that has got its response"]),
    row(Canary::RetryUnsynced, "retries_power_cut", &["a retry outlasts the commit past its message"]),
    row(Canary::DelayForgetsCopies, "delayed_messages", &["a durable delivery is not repeated", STORED_ONCE]),
    row(
        Canary::DelayForgetsCopies,
        "failover_waiting",
        &["what waits or is sent again takes effect once", STORED_ONCE],
    ),
    row(Canary::PullsForCommits, "registers", &[model::FACTS]),
    row(Canary::OffsetsAboveEnd, "broker_async_power_cut", &[DELIVERED]),
    row(Canary::OffsetsAboveEnd, "promotion_behind_group", &[DELIVERED]),
    row(Canary::NoDirectorySync, "segment_inherited", &[KEPT, "a broker starts", VOUCHED, SYNCED_IN_TIME]),
    row(Canary::ExpiredQueuesForgotten, "replication_expired", &[SHOWN]),
    row(Canary::OldMasterNotTold, "superseded_master_returns", &["a broker has one master"]),
    row(Canary::NewGroupAtEnd, "members", &["consumers skip nothing", DELIVERED]),
    row(Canary::TopicNotSaved, "members", &["topics are kept"]),
    row(Canary::TopicChangesForgotten, "many_topics", &["topics are kept"]),
    row(Canary::GroupChangesForgotten, "many_groups", &["groups are kept"]),
    row(Canary::RepeatedChangeNotSaved, "told_again", &["what a tool was told is done stays"]),
    row(Canary::UnsavedKvCounts, "nameserver_disk", &["registers are linearizable"]),
    row(Canary::LateGoodbye, "late_goodbyes", &[STAYS]),
    row(Canary::OldConnectionCounts, "late_goodbyes", &[STAYS]),
    row(Canary::LivingBrokerExpires, "heartbeat_timeout", &[STAYS, "routes become true"]),
    row(Canary::HandBackErrorIgnored, "handed_back_failing", &[AGAIN, DURABLE_FIRST]),
    row(Canary::RetryForEver, "dead_letters", &[LETTERS, AGAIN]),
    row(Canary::NoDeadLetter, "dead_letters", &[LETTERS]),
    row(Canary::DelayedTooEarly, "delayed_messages", &[ON_TIME]),
    row(Canary::DelayForgotten, "delayed_messages", &[ON_TIME]),
    row(Canary::TimerTooEarly, "timers_calm", &["timed messages are not early"]),
    row(Canary::DelayScannedSeldom, "delayed_messages", &["delayed messages come in time", PUNCTUAL]),
    row(Canary::TimerOversleeps, "timers_calm", &["timed messages come in time"]),
    row(Canary::DueIntoDeletedTopic, "deleted_topic", &[model::SHOWN]),
    row(Canary::TimerForgetsRecalls, "timers_calm", &["what is taken back does not come"]),
    row(Canary::TimerForgetsCopies, "timers_power_cut", &["timed messages come once"]),
    row(Canary::TimerGivesUp, "timers_full_disk", &["timed messages are kept"]),
    row(Canary::RetentionTakesTimers, "timers_retention", &["timed messages are kept", OWED]),
    row(Canary::RetentionTakesDelayed, "delays_retention", &["delayed messages are kept and on time", OWED]),
    row(Canary::RetentionTakesDelayed, "disk_too_small_long_level", &["delayed messages are kept and on time", OWED]),
    row(Canary::DueIntoRemovedQueue, "queues_removed", &["due messages go to queues that are read"]),
    row(Canary::LockNotExclusive, "locks", &[HOLDER]),
    row(Canary::LockNotRenewed, "locks", &[HOLDER]),
    row(Canary::LockForEver, "locks", &["locks come free"]),
    row(Canary::AnybodyUnlocks, "locks", &[HOLDER]),
    row(Canary::LockEndsWithConnection, "locks", &[HOLDER]),
    // Bugs that break the order of messages.
    row(Canary::LocksNotSaved, "locks", &[HOLDER]),
    row(Canary::LocksNotSaved, "client_ordered", &["a queue has one owner"]),
    row(Canary::PromotedLocksAtOnce, "ordered_promotion", &["a queue has one owner", HOLDER]),
    row(Canary::WaitingDuplicatesForgotten, "retried_sends", &["a repeated send gets its first answer"]),
    row(
        Canary::DuplicatesForgotten,
        "retried_sends",
        &["messages are stored once", "a repeated send gets its first answer"],
    ),
    row(Canary::ResetsForgotten, "late_commits", &["a reset is not undone"]),
    row(Canary::FencingOff, "fenced_owners", &[OFFSETS]),
    row(Canary::StaleOffsetsPushed, "promotion_late_tables", &["a promoted broker takes nothing from its old master"]),
    row(
        Canary::SlaveMissesChanges,
        "slave_metadata",
        &["slaves have their master's tables", "what was deleted does not come back"],
    ),
    row(Canary::DeadMemberStays, "members", &["members are who is there"]),
    row(Canary::ReviveDeletedTopics, "deleted_topic", &[model::SHOWN, model::UNCHANGED]),
    row(Canary::SlaveOffsetTrusted, "replication_master_lost", &[ON_QUORUM, KEPT, EARLY, DENSE]),
    row(Canary::AbsentSlaveCounts, "replication_master_lost", &[ON_QUORUM, KEPT, EARLY, DENSE]),
    row(Canary::AcknowledgeBeforeSlaves, "replication_master_lost", &[ON_QUORUM, KEPT, EARLY, DENSE]),
    row(Canary::ShowUnreplicated, "replication_master_lost", &[ON_QUORUM, EARLY, DENSE]),
    row(Canary::SlaveReportsUnsynced, "replication_master_lost", &[ON_QUORUM, KEPT, EARLY, DENSE]),
    row(Canary::SlaveBeginsUnsynced, "slave_lag", &[ON_QUORUM]),
    row(
        Canary::InSyncGapOffByOne,
        "quorum_rules",
        &["a SYNC_MASTER responds as its quorum dictates", "the in-sync set follows the slaves' reports"],
    ),
    row(Canary::SlaveShowsUnsynced, "slave_pulls", &["a slave shows nothing that its master may lose"]),
    row(Canary::LostMasterGoesOn, "master_fenced", &["a master that has lost confirmed messages takes no more"]),
    row(Canary::FreshSlaveFromLastFile, "slave_disk_lost_counted", &[ON_QUORUM, KEPT, COPIED, EARLY, DENSE]),
    row(Canary::AbsentSlaveCounts, "slave_disk_lost_counted", &[ON_QUORUM, KEPT, EARLY, DENSE]),
    row(Canary::OrderedSendsSpread, "ordered_promotion", &["messages of a key keep their order"]),
    row(Canary::NoNewEpoch, "replication_tail_lost", &[COPIED, KEPT, DENSE]),
    row(Canary::CommitAfterRollback, "transactions", &[AS_DECIDED, ENDS_ONCE]),
    row(Canary::CommitAgain, "transactions", &[AS_DECIDED, ENDS_ONCE]),
    row(Canary::RepeatedDecisionUnsafe, "promotion_waiting", &["a decision is as safe as a message"]),
    row(Canary::HalvesApart, "transactions", &[AS_DECIDED, ENDS_ONCE, COUNTED, PROGRESS]),
    row(Canary::NoGivenUpTopic, "transactions", &[AS_DECIDED]),
    row(Canary::UnreadDeleted, "retention_waits", &[OWED_KEPT]),
    row(Canary::ProgressBeforeSync, "transactions_async", &[PROGRESS]),
    row(Canary::BackCheckNotSent, "half_message_back_check", &[CHECK_SENT]),
    row(Canary::ChangedQueuesIgnored, "route_changes", &[ROUTES_MATCH]),
    row(Canary::ChangedQueuesIgnored, "nameserver_model", &["a NameServer answers as its reference model"]),
    row(Canary::UnaskedCounts, "transactions_group_gone", &[AS_DECIDED]),
    row(Canary::AnyMemberAsked, "transactions_shared_group", &["a back-check goes to its sender"]),
    row(Canary::FailOnPurpose, "calm", &["the pipeline canary"]),
    row(Canary::RealEntropy, "calm", &[REPLAY]),
    row(Canary::ClientCommitsPulled, "client_rebalance_storm", &[COMMITTED, CONSUMED]),
    row(
        Canary::ClientOutlivesLock,
        "client_lock_lost",
        &["no call outlives its lock", "a dropped call comes again, and not as a failure"],
    ),
    row(Canary::ClientOutlivesLock, "client_ordered", &["a queue has one owner"]),
    row(Canary::ClientForgetsFailures, "client_retries", &[CONSUMED]),
    row(Canary::ClientCallsOneByOne, "client_waiting", &["who waits is told"]),
    row(Canary::ClientPartsWithoutCommit, "client_handover", &["only what was not committed comes again"]),
    row(Canary::ClientIgnoresNotices, "client_handover", &["queues are shared evenly, with one owner each"]),
    row(
        Canary::MemberHeartbeatIgnored,
        "member_heartbeats",
        &["exactly the living members are listed", "members are notified of each change and of nothing else"],
    ),
    row(Canary::ClientSeeksAlone, "client_seek", &["a group is where it was told to be"]),
    row(Canary::StaleRouteKept, "promotion_clients", &["a healed cluster works"]),
    row(Canary::AnySlaveConfirms, "failover_kill", &[failover::TRUSTED]),
    row(Canary::JoinerNotCounted, "failover_expand", &[failover::COUNTED]),
    row(Canary::ShrinkAtOnce, "failover_split", &[failover::COUNTED, failover::TRUSTED, failover::FENCED]),
    row(Canary::ShrinkBelowMin, "failover_last", &[failover::MINIMUM]),
    row(Canary::CrashedTrusted, "failover_last", &[failover::TRUSTED]),
    row(Canary::FirstBackWins, "failover_all_down", &[failover::ELECTED]),
    row(Canary::StaleAlterTaken, "failover_disk", &[failover::COUNTED, failover::TRUSTED]),
    row(Canary::JoinBeforeEpochStart, "failover_chain", &[failover::TRUSTED]),
    row(Canary::TablesNotAwaited, "failover_tables", &[model::FACTS, model::VALID, model::SHOWN, model::LOCKS]),
    row(Canary::TablesNotAwaited, "failover_drain_users", &[failover::TABLES]),
    row(Canary::SettingsNotCopied, "failover_settings", &[failover::TABLES]),
    row(Canary::LeaseFromAnswer, "failover_order", &[scenarios::failover::order::LEASED]),
    row(Canary::EmptyVoterKeepsId, "failover_voter", &[failover::VOTERS]),
    row(Canary::RevertedVoterKeepsId, "failover_snapshot", &[scenarios::failover::copies::RENEWED]),
    row(Canary::TwinAdmitted, "failover_twin", &[scenarios::failover::copies::KEPT_OUT]),
    row(Canary::OnlyLeaderAsked, "failover_relayed", &[failover::LIVELY]),
    row(Canary::SlaveLossElects, "failover_slave", &[failover::STAYS]),
    row(Canary::CutOffMasterPassesProbe, "failover_following", &[scenarios::failover::service_address::PROBED]),
    row(
        Canary::CleansBeforeHandOver,
        "failover_full_master",
        &[failover::TRUSTED, scenarios::failover::full_disks::KEPT],
    ),
    row(Canary::FullMemberElected, "failover_full_master", &[scenarios::failover::full_disks::CALM]),
    row(Canary::StaleNameServerKeepsClients, "failover_cut_off", &[scenarios::failover::cut_off::SENT_ON]),
    row(Canary::CutOffMemberKeepsClients, "failover_cut_off", &[scenarios::failover::cut_off::SENT_ON]),
    row(Canary::ForwardOutlivesMaster, "failover_forwarded", &[scenarios::failover::cut_off::ENDS]),
    row(Canary::NoDetour, "single_cut", &[cuts::GOES_ON]),
    row(Canary::LinksNotTried, "single_cut", &[cuts::NAMED]),
    row(Canary::TablesBeforeHistory, "slave_foreign", &[UNTOUCHED]),
    row(Canary::AdoptedBeforeCatchUp, "failover_grow", &[scenarios::failover::growing::SERVES]),
    row(Canary::OpeningNotAwaited, "failover_grow", &[failover::TRUSTED, "a broker keeps running"]),
    row(Canary::EmptyMemberElected, "failover_recover_by_hand", &[scenarios::failover::recovery::ELECTS_SURVIVOR]),
    row(Canary::StandbyOffsetsAtOnce, "standby_site_lost", &[standby::OWED]),
    row(Canary::LostRetriesPassed, "standby_site_lost", &[standby::OWED]),
    row(Canary::StandbyDiscardsCopy, "standby_outrun", &[standby::KEPT]),
    row(Canary::BucketNotTakenOver, "standby_site_lost", &[standby::HARMLESS]),
    row(Canary::PauseIgnored, "failover_throttle", &[scenarios::failover::throttle::PAUSED]),
    row(Canary::EachMasterTakesWholeRate, "failover_throttle", &[scenarios::failover::throttle::AT_MOST]),
    row(Canary::LookUpEndsWithAttempt, "failover_slow_names", &[failover::LIVELY]),
    row(Canary::MisledControllerStays, "failover_stale_names", &[scenarios::failover::names::MESHED]),
    row(Canary::MisledBrokerStays, "failover_stale_names", &[scenarios::failover::names::MESHED]),
    row(Canary::PopAckEarly, "pop_power_cut", &[pop::ACKED]),
    row(Canary::PopRepeatedAckEarly, "pop_power_cut", &[pop::ACKED]),
    row(Canary::PopLeaseEarly, "pop_power_cut", &[pop::INVISIBLE]),
    row(Canary::PopHandleUnchecked, "pop_calm", &[pop::HANDLE, pop::INVISIBLE, pop::ACKED]),
    row(Canary::PopTokenWithoutEpoch, "pop_old_handle", &[pop::HANDLE]),
    row(Canary::PopGapNotOpened, "pop_lost_record", &[pop::ACCOUNTED]),
    row(Canary::PopDeadLetterUnchecked, "pop_dead_letters", &[pop::ACCOUNTED]),
    row(Canary::PopUnconfirmedIsLost, "pop_unconfirmed", &[pop::ACCOUNTED]),
    row(Canary::RetentionTakesPopJournal, "pop_retention", &[pop::ACKED, pop::INVISIBLE]),
    row(Canary::PopOneAttemptMore, "pop_calm", &[pop::ATTEMPTS]),
    row(Canary::PopClientLimitIgnored, "pop_java_push", &[pop::OWN_LIMIT]),
    row(Canary::PopChangeWakesNobody, "pop_calm", &[pop::PROMPT]),
    row(Canary::PopOffsetPassesOpen, "pop_calm", &[pop::ACCOUNTED]),
    row(Canary::PopStatesNotRewritten, "pop_calm", &[inside::BOUNDED]),
    row(Canary::PopAcksNotReplayed, "pop_calm", &[inside::REPLAYED]),
    row(Canary::PopCancelKeepsLease, "pop_rules", &[pop::DOCUMENTED]),
    row(Canary::PopCancelEndsRepeatedLease, "pop_fifo", &[pop::DOCUMENTED]),
    row(Canary::PopLateResponseRenewed, "pop_renewal", &[RENEWED]),
    row(Canary::PopRenewalUndoesChange, "failover_leases", &[RENEWED]),
    row(Canary::PopLeaseEndsWithConnection, "failover_leases", &[RENEWED]),
    row(Canary::PopRepeatsForEver, "failover_owed", &[owed::ARRIVES]),
    row(Canary::PopRemovedQueuesForgotten, "failover_owed", &[owed::ARRIVES]),
    row(Canary::RetriesStayBehind, "failover_owed", &[owed::ARRIVES]),
    row(Canary::GroupBeginsAtFirstRead, "model", &[model::BEGUN]),
    row(Canary::GroupBeginsAtFirstRead, "failover_new_group", &[model::BEGUN]),
    row(Canary::ReceiveWaitsAtOneMaster, "failover_new_group", &[consumers::AT_ONCE]),
    row(Canary::PopAttemptsNotReplayed, "failover_resumed", &[consumers::AT_ONCE]),
    row(Canary::SubscriptionsNotCopied, "failover_resumed", &[consumers::AT_ONCE]),
    row(Canary::ReceiversIgnorePullers, "failover_resumed", &[consumers::ONE_WAY]),
    row(Canary::SendsKeepSilentMaster, "failover_silent_group", &[owed::AVOIDED]),
    row(Canary::PopFifoNotBlocked, "pop_crashes", &[pop::FIFO]),
    row(Canary::PopFifoTrustsClock, "pop_fifo_promotion", &[pop::FIFO, pop::INVISIBLE]),
    row(Canary::CutOffMasterLocks, "pop_fifo_promotion", &[pop::FIFO]),
    row(Canary::PromotedLocksAtOnce, "pop_fifo_promotion", &[pop::FIFO]),
    row(Canary::MoveOpensNothing, "replace", &[replace::WRITABLE]),
    row(Canary::MoveSeedsNoOffsets, "replace", &[replace::UNSKIPPED]),
    row(Canary::RemainingSkipsTimers, "replace", &[replace::EMPTY]),
    row(Canary::MovePausesWithLag, "replace", &[replace::IN_ORDER]),
    row(Canary::MarkNotCopied, "replica_groups", &[replica_groups::REACHES_ALL]),
    row(Canary::MarkedUserServed, "replica_groups", &[replica_groups::REVOKED]),
    row(Canary::KeysFollowLiveBrokers, "replica_groups", &[replica_groups::IN_ORDER]),
    row(Canary::MastersNeverSettle, "replica_groups", &[replica_groups::SETTLES]),
    row(Canary::PauseNotResumed, "interrupted", &[commands::FINISHES]),
    row(Canary::HealthIgnoresPause, "interrupted", &[commands::REPORTED]),
    row(Canary::HealthSkipsServiceAddress, "failover_balancer_stops", &[model::HEALTH_IS_TRUE]),
    row(Canary::ClientChoosesDurability, "failover_no_wait", &[scenarios::failover::cut_off::OPERATORS_CHOICE]),
    row(Canary::StaleOffsetCounts, "accounting", &[accounting::NO_SKIP]),
    row(Canary::StartNotAgreed, "failover_starts", &[model::BEGUN]),
    row(Canary::YoungStartNotSaved, "accounting", &[accounting::NO_SKIP, accounting::ONE_POSITION]),
    row(Canary::ReusedOffsetsTrusted, "accounting", &[accounting::NO_SKIP]),
    row(Canary::ReusedOffsetsTrusted, "broker_async_power_cut", &[DELIVERED]),
    row(Canary::OnlyPulledQueuesBegin, "accounting", &[accounting::ONE_POSITION]),
    row(Canary::RemovedQueueUnrecorded, "accounting", &[accounting::RECORDED]),
    row(Canary::KeptMessageMissed, "accounting", &[accounting::NO_FALSE_MISS]),
    row(Canary::DroppedFailuresPassed, "accounting", &[accounting::NO_SKIP]),
    row(Canary::UnsavedTopicTakesSends, "topic_unsaved", &[made_anew::FOUND]),
    row(Canary::SilentBrokerAskedAgain, "may_stop", &[commands::ONE_TIME_OUT]),
    row(Canary::MayStopIgnoresSet, "may_stop", &[commands::SAFE_TO_STOP]),
    row(Canary::SlaveKeepsSegmentSize, "failover_segment_size", &[failover::LIVELY]),
    row(Canary::SharedNameIsOneServer, "shared_name", &[shared_name::REACHES_ALL]),
    row(Canary::RetireChecksOnlyBefore, "interrupted", &[commands::NOT_STRANDED]),
    row(Canary::ReplaceDropsKeyQueues, "interrupted", &[commands::KEYS_STAY]),
    row(Canary::UnpackedSegmentsDeleted, "tier", &[tier::KEPT]),
    row(Canary::UnconfirmedUploaded, "tier", &[tier::SAME]),
    row(Canary::BucketFailureMovesOffset, "tier", &[tier::STAYS]),
    row(Canary::ObjectsDeletedEarly, "tier", &[tier::COMPLETE]),
    row(Canary::ShortenedAtOnce, "tier", &[tier::KEPT]),
    row(Canary::CopyBacksUp, "tier", &[tier::ALONE]),
    row(Canary::OwnClockTrusted, "wrong_clock", &["timed messages are kept", STORED, flow::DELIVERED]),
    row(Canary::NoReserve, "teams", &[teams::UNHARMED]),
    row(Canary::LimitsIgnored, "teams", &[teams::WITHIN_LIMITS]),
    row(Canary::ChangeNotRecorded, "teams", &[model::RECORDED]),
    row(Canary::LiteSurvivesTruncation, "lite", &[lite::DENSE]),
    row(Canary::LiteCorruptRunSkipped, "lite", &[lite::DENSE]),
    row(Canary::LiteShelfNotReplayed, "lite", &[lite::IN_ORDER]),
    row(Canary::LiteRemovalIgnored, "lite", &[lite::SUBSCRIBED]),
    row(Canary::LiteRemovalIgnored, "lite_model", &[model::CHOSEN]),
    row(Canary::LiteNobodyDisplaced, "lite_model", &[model::CHOSEN]),
    row(Canary::LiteShelfNotReplayed, "lite_model", &[model::IN_TURN]),
    row(Canary::LiteEndsEarly, "lite", &[lite::LIVES]),
    row(Canary::LiteBlockedNameDelays, "lite", &[lite::APART]),
    row(Canary::OpenCalledRolledBack, "generated", &[model::TOLD]),
    row(Canary::BackupOffsetsLate, "tier", &[tier::RESTORED]),
    row(Canary::StartWaitsForBucket, "tier_unreachable", &["a broker starts", failover::LIVELY]),
    row(Canary::DeleteYoungFiles, "generated", &[model::KEPT]),
    row(Canary::LockNotExclusive, "generated", &[model::LOCKS]),
    row(Canary::WaitingOutlivesDeletion, "generated", &[model::SHOWN]),
    row(Canary::ShortenedLogTrusted, "fault_matrix", &[failover::TRUSTED]),
    row(Canary::TableLagIgnored, "fault_matrix", &[model::IN_TIME, crate::stage::lasting::GOES_ON]),
    row(Canary::SlowMasterStays, "failover_slow_disk", &[slow_disk::COSTS_LITTLE]),
    row(Canary::SlowSlaveRejoins, "failover_slow_disk", &[slow_disk::COSTS_LITTLE]),
    row(Canary::PopPickNotRechecked, "generated", &[model::LEASES]),
    row(Canary::CatalogReleasesEarly, "generated", &[PANIC]),
    row(Canary::JournalNameNotSynced, "many_topics", &["topics are kept"]),
    row(Canary::ModesNotCopied, "failover_tables", &[model::FACTS, model::UNCHANGED]),
    row(Canary::TwoLogsSuffice, "failover_all_down", &[failover::ELECTED]),
    row(Canary::LeaveNotNotified, "member_heartbeats", &["members are notified of each change and of nothing else"]),
];

/// Whether a planted bug may be found by an assertion of the product. For all other bugs the assertions are muted, so
/// that a checker has to find them.
pub(crate) fn may_panic(canary: Canary) -> bool {
    ALL.iter().any(|planted| planted.canary == canary && planted.checkers.contains(&PANIC))
}

/// The checker name under which a nondeterministic run is reported.
pub const REPLAY: &str = "a run repeats itself";

/// The result of a hunt: running seed after seed with a planted bug enabled, until a checker reports it.
#[derive(Clone, Debug, Serialize)]
pub struct Hunt {
    /// The name of the planted bug.
    pub canary: String,
    pub scenario: &'static str,
    /// Whether one of the expected checkers reported the bug.
    pub found: bool,
    /// The last seed that was run, plus one.
    pub seeds: u64,
    /// The CPU time of all runs of the hunt, in milliseconds.
    pub cpu_ms: u64,
    /// The checker that reported the bug. If only an unexpected checker failed, this is that run's result line.
    pub by: String,
}

/// The checked-in [`table`] of the seeds that last found each planted bug. A stale table only makes the search longer.
/// `sim select` rewrites it.
pub const KEPT_TABLE: &str = include_str!("../canaries.txt");

impl Planted {
    /// Looks up the seed that found this bug in an earlier [`table`].
    fn seed_in(&self, table: &str) -> Option<u64> {
        let name = format!("{:?}", self.canary);
        let mut rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        let row = rows.find(|row| row.starts_with(&[&name, self.scenario]))?;
        row.get(2)?.parse::<u64>().ok()?.checked_sub(1)
    }

    /// Runs seeds with the bug enabled until one of its checkers reports it: `first`, and then those below
    /// [`SEEDS_MAX`], or below twice `first` if that is more. `binary` is the simulator executable.
    pub fn hunt(&self, binary: &Path, first: u64) -> Hunt {
        let on = BTreeSet::from([self.canary]);
        let mut hunt = Hunt {
            canary: format!("{:?}", self.canary),
            scenario: self.scenario,
            found: false,
            seeds: 0,
            cpu_ms: 0,
            by: "nobody".to_owned(),
        };
        let others = (0..SEEDS_MAX.max(2 * first)).filter(|seed| *seed != first);
        for seed in std::iter::once(first).chain(others) {
            let run = child(binary, self.scenario, seed, &on);
            hunt.seeds = seed + 1;
            hunt.cpu_ms += run.report.cpu_ms;
            let reported = if self.checkers == [REPLAY] {
                let again = child(binary, self.scenario, seed, &on);
                hunt.cpu_ms += again.report.cpu_ms;
                (again.line != run.line).then(|| REPLAY.to_owned())
            } else {
                reported(&run)
            };
            if let Some(by) = reported {
                hunt.found = self.checkers.contains(&by.as_str());
                hunt.by = if hunt.found { by } else { run.line };
            }
            if hunt.found {
                break;
            }
        }
        hunt
    }
}

fn reported(run: &ChildRun) -> Option<String> {
    (!run.passed).then(|| run.checker().unwrap_or("no checker").to_owned())
}

/// Searches for each planted bug whose name contains `only`, `jobs` at a time, and returns the results in the order of
/// [`ALL`]. `on_hunt` is called as each search ends. A search begins with the seed that the `earlier` [`table`] lists,
/// or else with 0.
pub fn hunt_all(binary: &Path, only: &str, earlier: &str, jobs: usize, on_hunt: &(dyn Fn(&Hunt) + Sync)) -> Vec<Hunt> {
    let selected: Vec<&Planted> = ALL.iter().filter(|planted| format!("{:?}", planted.canary).contains(only)).collect();
    let hunts = Mutex::new(vec![None; selected.len()]);
    in_parallel(jobs, selected.len(), &|index| {
        let hunt = selected[index].hunt(binary, selected[index].seed_in(earlier).unwrap_or(0));
        on_hunt(&hunt);
        hunts.lock()[index] = Some(hunt);
        true
    });
    hunts.into_inner().into_iter().flatten().collect()
}

/// The result of shrinking a run's plan: removing faults and client operations from it while it still exposes a planted
/// bug.
#[derive(Clone, Debug, Serialize)]
pub struct Small {
    /// The name of the planted bug.
    pub canary: String,
    pub scenario: &'static str,
    /// The number of faults in the shrunk plan, and in the original one.
    pub faults: [usize; 2],
    /// The number of client operations in the shrunk plan, and in the original one.
    pub operations: [usize; 2],
    /// The number of runs that shrinking took.
    pub runs: usize,
    /// The CPU time that shrinking took, in milliseconds.
    pub cpu_ms: u64,
}

/// The CPU time budget for shrinking one plan, in milliseconds.
const SHRINK_CPU_MS: u64 = 60_000;

/// Shrinks the plan in which `hunt` found its bug. Returns `None` if it found nothing, or if a single run of the plan
/// does not fail.
pub fn make_small(binary: &Path, hunt: &Hunt) -> Option<Small> {
    let planted = ALL.iter().find(|planted| {
        hunt.found && planted.scenario == hunt.scenario && format!("{:?}", planted.canary) == hunt.canary
    })?;
    let mut plan = scenarios::find(hunt.scenario)?.plan(hunt.seeds - 1);
    plan.canaries.insert(planted.canary);
    let binary = binary.to_owned();
    let runs_max = usize::MAX;
    let cpu_ms_max = SHRINK_CPU_MS;
    let effort = Effort { binary, jobs: 1, runs_max, cpu_ms_max, schedules: 2 };
    let Shrunk { plan: small, runs, cpu_ms, .. } = shrink(&plan, &effort, &|_, _| {})?;
    let faults = [&small, &plan].map(|plan| plan.faults.len() + plan.lasting.len());
    let operations = [small.operations(), plan.operations()];
    Some(Small { canary: hunt.canary.clone(), scenario: hunt.scenario, faults, operations, runs, cpu_ms })
}

/// Formats the shrunk plans as a table, with a last line of medians.
pub fn table_of_small(all: &[Small]) -> String {
    let mut text = format!(
        "{:<24} {:<24} {:>9} {:>14} {:>6} {:>8}\n",
        "planted bug", "scenario", "faults", "operations", "runs", "cpu ms"
    );
    for Small { canary, scenario, faults, operations, runs, cpu_ms } in all {
        let faults = format!("{} of {}", faults[0], faults[1]);
        let operations = format!("{} of {}", operations[0], operations[1]);
        text += &format!("{canary:<24} {scenario:<24} {faults:>9} {operations:>14} {runs:>6} {cpu_ms:>8}\n");
    }
    let median = |numbers: &mut dyn Iterator<Item = u64>| {
        let mut numbers: Vec<u64> = numbers.collect();
        numbers.sort_unstable();
        numbers.get(numbers.len() / 2).copied().unwrap_or(0)
    };
    text + &format!(
        "{} plans; medians: {} faults, {} operations, {:.1} s of CPU\n",
        all.len(),
        median(&mut all.iter().map(|small| small.faults[0] as u64)),
        median(&mut all.iter().map(|small| small.operations[0] as u64)),
        median(&mut all.iter().map(|small| small.cpu_ms)) as f64 / 1e3
    )
}

/// Formats the results of the searches for planted bugs as a table, with a last line of totals.
pub fn table(hunts: &[Hunt]) -> String {
    let mut text = format!("{:<24} {:<24} {:>5} {:>8}  found by\n", "planted bug", "scenario", "seeds", "cpu ms");
    for Hunt { canary, scenario, found, seeds, cpu_ms, by } in hunts {
        let by = if *found { by.clone() } else { format!("NOT FOUND: {by}") };
        text += &format!("{canary:<24} {scenario:<24} {seeds:>5} {cpu_ms:>8}  {by}\n");
    }
    let mut seeds: Vec<u64> = hunts.iter().map(|hunt| hunt.seeds).collect();
    seeds.sort_unstable();
    let found = hunts.iter().filter(|hunt| hunt.found).count();
    let cpu = hunts.iter().map(|hunt| hunt.cpu_ms).sum::<u64>();
    let median = seeds.get(seeds.len() / 2).unwrap_or(&0);
    let most = seeds.last().unwrap_or(&0);
    text + &format!(
        "{found} of {} found; seeds: median {median}, most {most}; {:.1} s of CPU\n",
        hunts.len(),
        cpu as f64 / 1e3
    )
}
