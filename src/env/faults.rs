//! Hooks by which the simulator changes the product's behaviour: planted bugs ([`Canary`]), and rare but legal choices
//! ([`BuggifySite`]). Both are off without the `sim` feature.

use std::sync::Arc;

use super::{Point, Threshold, thresholds};

/// A bug planted on purpose, to prove that the simulator's checkers find it. Each variant describes the *wrong*
/// behaviour. None is ever on in the shipped build.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "sim", derive(Debug, serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub enum Canary {
    /// A send is acknowledged under SYNC_FLUSH before its bytes are synced.
    AcknowledgeBeforeSync,
    /// A new log segment's directory entry is not synced.
    NoDirectorySync,
    /// Recovery trusts the file's length instead of checking records.
    TrustFileLength,
    /// Recovery rebuilds the queues of deleted topics from their records in the log.
    ReviveDeletedTopics,
    /// A failed fsync is treated as a success.
    IgnoreSyncError,
    /// Recovery writes the unsynced tail of the log to the cached pages that a failed fsync has touched.
    FailedPagesReused,
    /// Recovery does not compare bodies with their checksums.
    SkipChecksums,
    /// Recovery leaves queue entries of records that are not in the log any more.
    QueuesAheadOfLog,
    /// Under SYNC_FLUSH consumers see messages that are not synced yet.
    ShowUnsynced,
    /// A send whose fsync times out is acknowledged as flushed.
    AcknowledgeOnTimeOut,
    /// A batch that spans two segments is written again from its first record in the new segment.
    RewriteBatch,
    /// Retention deletes segments long before they expire.
    DeleteYoungFiles,
    /// Recovery accepts a torn record whose properties were never written.
    TornPropertiesKept,
    /// The progress of transactions is saved before the op records that it covers are fsynced.
    ProgressBeforeSync,
    /// A back-check is counted, and every second one is not sent.
    BackCheckNotSent,
    /// A NameServer keeps the queue counts and permissions that a broker registered first.
    ChangedQueuesIgnored,
    /// After a promotion or a restart, a broker skips the half messages of open transactions.
    PromotedForgetsHalves,
    /// Under ASYNC_FLUSH the log is never synced.
    NeverSynced,
    /// A SYNC_MASTER that is partitioned from the cluster still grants and renews queue locks.
    CutOffMasterLocks,
    /// A promoted slave does not fence the old master, and a restarting master does not check whether it was replaced.
    OldMasterNotTold,
    /// A slave deletes a topic up to its own log's end, not up to the position at which the master deleted it.
    SlaveDeletesByItsOwnEnd,
    /// A master keeps serving although it has lost acknowledged messages that a slave has.
    LostMasterGoesOn,
    /// A master that comes back does not ask its slaves for the offsets that groups committed there.
    KeptOffsetsForgotten,
    /// A corrupt record is skipped, although another broker has an intact copy.
    DamageSkipped,
    /// A slave waits forever for the repair of a corrupt record in its master's log, although no intact copy exists.
    SlaveStopsAtDamage,
    /// A slave's retention deletes segments that its master still needs.
    SlaveDeletesFirst,
    /// A disk is still treated as full after space was freed.
    FullForEver,
    /// A long poll that starts while another one waits is not woken by new messages.
    LostWakeUp,
    /// A pull whose filter matches nothing that it read skips to the end of the queue.
    UnmatchedSkipsAhead,
    /// In request-reply, the reply is pushed to its sender instead of the requester.
    ReplyGoesBack,
    /// A long poll ignores its filter when it is woken.
    WokenUnfiltered,
    /// The broker accepts a late offset commit from a member that has lost the queue.
    LateCommitCounts,
    /// Consumer offsets are not saved.
    OffsetsNotSaved,
    /// A start does not replay the journal of `consumerOffset.json`.
    CommitsForgotten,
    /// A slave acknowledges the master's commits of consumer offsets without taking them.
    CommitsNotCopied,
    /// A query for a group's offset returns its pull offset instead of its committed offset.
    PullsForCommits,
    /// After a crash or a promotion, committed offsets beyond the end of their queue are not lowered.
    OffsetsAboveEnd,
    /// A slave does not learn the end offsets of queues whose records expired before it copied them.
    ExpiredQueuesForgotten,
    /// A new group starts at the end of a queue that still has its first message.
    NewGroupAtEnd,
    /// A topic is acknowledged before it is saved.
    TopicNotSaved,
    /// A starting broker does not replay the journal of `topics.json`.
    TopicChangesForgotten,
    /// A start does not replay the journal of `subscriptionGroup.json`.
    GroupChangesForgotten,
    /// A request that changes nothing is answered at once, though it repeats one whose save has failed.
    RepeatedChangeNotSaved,
    /// A late UNREGISTER_BROKER on an old connection removes a registration from a newer one.
    LateGoodbye,
    /// A NameServer applies a change of its KV config that it could not save.
    UnsavedKvCounts,
    /// A broker that has registered on a new connection is dropped when its old connection closes.
    OldConnectionCounts,
    /// A NameServer expires brokers that register on time.
    LivingBrokerExpires,
    /// A send-back is acknowledged although its message could not be stored.
    HandBackErrorIgnored,
    /// A send-back does not increase the message's retry count.
    RetryForEver,
    /// A message that has used up its retries is dropped instead of dead-lettered.
    NoDeadLetter,
    /// Delayed messages are delivered a second early.
    DelayedTooEarly,
    /// A starting broker treats all stored delayed messages as delivered.
    DelayForgotten,
    /// Timed messages are delivered a second early.
    TimerTooEarly,
    /// After a crash, the timer does not scan the commit log for the messages that it has delivered.
    TimerForgetsCopies,
    /// Retention deletes segments that hold undelivered timed messages.
    RetentionTakesTimers,
    /// A recalled message is delivered.
    TimerForgetsRecalls,
    /// A message that the timer could not deliver at once is not tried again.
    TimerGivesUp,
    /// A locked queue is granted to a second client.
    LockNotExclusive,
    /// Renewing a lock does not make it last longer.
    LockNotRenewed,
    /// The queue lock of a dead client never expires.
    LockForEver,
    /// A client can unlock a queue that another client holds.
    AnybodyUnlocks,
    /// A queue lock is released when its connection closes, while the client still relies on the lease.
    LockEndsWithConnection,
    /// A starting broker does not rebuild its deduplication table.
    DuplicatesForgotten,
    /// The holders of queue locks are not saved.
    LocksNotSaved,
    /// A promoted slave grants queue locks without waiting for the old master's leases to expire.
    PromotedLocksAtOnce,
    /// A restart loses the offset resets that consumers have not applied yet.
    ResetsForgotten,
    /// A client can commit offsets of a queue whose lock another client holds.
    FencingOff,
    /// A promoted slave still applies late table updates from the old master.
    StaleOffsetsPushed,
    /// A slave is not told of changed groups.
    SlaveMissesChanges,
    /// A client whose connection ended stays a member of its groups.
    DeadMemberStays,
    /// A master believes any log position that a slave reports, however high.
    SlaveOffsetTrusted,
    /// A disconnected slave counts as fully caught up.
    AbsentSlaveCounts,
    /// A starting broker leaves half messages and timed messages out of its deduplication table.
    WaitingDuplicatesForgotten,
    /// An empty slave copies only the master's last segment, as an Apache slave does.
    FreshSlaveFromLastFile,
    /// Ordered sends choose their queue round-robin instead of by key.
    OrderedSendsSpread,
    /// A SYNC_MASTER answers before slaves have the message.
    AcknowledgeBeforeSlaves,
    /// Consumers of a SYNC_MASTER see messages that slaves do not have.
    ShowUnreplicated,
    /// Under SYNC_FLUSH, a slave acknowledges records before it has fsynced them.
    SlaveReportsUnsynced,
    /// Under SYNC_FLUSH the first report on a slave's new connection includes what it has not synced.
    SlaveBeginsUnsynced,
    /// A slave that lacks exactly `haMaxGapNotInSync` bytes is not in sync.
    InSyncGapOffByOne,
    /// An ASYNC_MASTER tells its slaves that records are confirmed which it has not synced.
    SlaveShowsUnsynced,
    /// A master begins no epoch when it starts.
    NoNewEpoch,
    /// A transaction that was rolled back can still be committed (#8158).
    CommitAfterRollback,
    /// Two half messages of one transaction are committed or rolled back independently (#10199).
    HalvesApart,
    /// Each repeated commit of a transaction delivers its message again (#1517).
    CommitAgain,
    /// A repeated commit or rollback is acknowledged before any slave has the first one.
    RepeatedDecisionUnsafe,
    /// A transaction that has used up its back-checks is not copied to `TRANS_CHECK_MAX_TIME_TOPIC`.
    NoGivenUpTopic,
    /// Retention deletes messages that a consumer group has not finished, on disk and in the bucket.
    UnreadDeleted,
    /// A back-check counts although no producer was connected to receive it.
    UnaskedCounts,
    /// A back-check goes to any member of the producer group, although the sender is connected.
    AnyMemberAsked,
    /// A delayed or timed message is delivered although its topic was deleted meanwhile.
    DueIntoDeletedTopic,
    /// A promoted slave remembers a topic's deletion at a position that its log has not reached.
    DeletionBeyondTheLog,
    /// A slave that follows a new master remembers a topic's deletion at a position that its log has not reached.
    DeletionOfAnotherEpoch,
    /// A slave applies its master's delay and transaction progress before it has the records that this progress covers.
    ProgressAheadOfLog,
    /// The delay scheduler scans its levels only once a minute.
    DelayScannedSeldom,
    /// The timer wakes up seconds late.
    TimerOversleeps,
    /// Some runs fail although nothing is wrong.
    #[cfg_attr(not(feature = "internals"), expect(dead_code, reason = "the simulator plants it in itself"))]
    FailOnPurpose,
    /// Random numbers come from the machine that runs the simulation: no run can be repeated.
    #[cfg_attr(not(feature = "internals"), expect(dead_code, reason = "the simulator plants it in itself"))]
    RealEntropy,
    /// The client library commits the offsets of messages that are pulled but not consumed yet.
    ClientCommitsPulled,
    /// The client library lets an orderly listener's call run on after the queue lock's lease has expired.
    ClientOutlivesLock,
    /// The client library treats a failed send-back as a success.
    ClientForgetsFailures,
    /// The client library calls a listener again only when its last call is over, whatever the concurrency.
    ClientCallsOneByOne,
    /// On a seek, the client library commits its old position instead of the target.
    ClientSeeksAlone,
    /// The client library releases a queue without committing its offset.
    ClientPartsWithoutCommit,
    /// The client library does not rebalance when a broker notifies it of a change of its group.
    ClientIgnoresNotices,
    /// A heartbeat of a known member does not put off its expiry.
    MemberHeartbeatIgnored,
    /// The client library keeps a route without a master until its next periodic refresh.
    StaleRouteKept,
    /// A promotion ignores slaves that are down.
    AbsentSlaveIgnored,
    /// The promoted slave of a SYNC_MASTER acknowledges sends without waiting for slaves.
    PromotedForgetsQuorum,
    /// A truncated tail of the log is not quarantined in `parked/`.
    SurplusDropped,
    /// A slave truncates its log below the confirmed position.
    ConfirmedTruncated,
    /// Consume queue entries that recovery rebuilds lack their tag hash.
    RebuiltWithoutTag,
    /// An expired segment is removed and stays open.
    ExpiredSegmentsHeld,
    /// A slave whose master cannot be reached tries again at once.
    SlaveNeverRests,
    /// The response to a send names the first queue, regardless of where the message was stored.
    AnswerNamesFirstQueue,
    /// The items of a batch get into the index without their own keys.
    BatchItemsUnindexed,
    /// The records of a client's batch are not linked, so that a crash or a promotion can keep half of them.
    BatchesUnlinked,
    /// A search by time finds the last of the messages of one millisecond, not the first.
    SearchFindsLastOfEqual,
    /// No disk space is reserved for the writes that must precede a segment's deletion.
    NoBallast,
    /// A queue's file expires with its first entry, not with its last.
    QueueFileExpiresEarly,
    /// A nearly full disk refuses the delivery of the timed messages that keep its oldest file.
    DueKeepsDiskFull,
    /// Retention deletes a file in which messages wait in a delay level.
    RetentionTakesDelayed,
    /// A delayed or timed message is delivered to its original queue, although consumers no longer read that queue.
    DueIntoRemovedQueue,
    /// Delay progress is saved before the deliveries that it counts are synced.
    DelayProgressUnsynced,
    /// A new master does not search the commit log for the delayed messages that were delivered.
    DelayForgetsCopies,
    /// Under ASYNC_FLUSH, a retry or a dead letter is acknowledged before its fsync.
    RetryUnsynced,
    /// The timer log says that a message is delivered before its copy is synced.
    TimerDoneUnsynced,
    /// The queue table is saved without an fsync of the queue files.
    QueuesNotSynced,
    /// A pull reads from the device on the thread that serves connections.
    ColdPullBlocks,
    /// One connection may use all reader threads.
    ColdReadsUnfair,
    /// A pull that misses the page cache reads its records one by one, without prefetching.
    ColdReadsInTurn,
    /// A change of users is put in force and acknowledged, but not saved.
    UsersNotSaved,
    /// A slave copies new users, but no other change.
    SlaveKeepsOldUsers,
    /// A master acknowledges a change of users without waiting for its slaves.
    RevocationNotAwaited,
    /// A connection keeps the access rules from when it was opened.
    ConnectionKeepsOldRights,
    /// A long poll is not authorized again when the access rules change.
    WaitingPullKeepsRight,
    /// A request for a stored message is not checked against that message's topic.
    MessageOfAnyTopic,
    /// The replication port accepts any proof of the inner secret.
    ReplicationForAll,
    /// An ack of a POP message is answered before the journal has it.
    PopAckEarly,
    /// A repeated ack of a POP message is answered before the journal has the first one.
    PopRepeatedAckEarly,
    /// Messages are handed out before the journal has their lease.
    PopLeaseEarly,
    /// A receipt handle acts on whichever delivery its offset has now.
    PopHandleUnchecked,
    /// A replay of the POP journal treats messages as acknowledged if the record of their lease is lost.
    PopGapNotOpened,
    /// A replay of the POP journal treats a message as dead-lettered although a crash lost the dead letter.
    PopDeadLetterUnchecked,
    /// Retention deletes segments that hold ledger snapshots of the POP journal.
    RetentionTakesPopJournal,
    /// A receipt handle fits a delivery of another epoch that has the same time.
    PopTokenWithoutEpoch,
    /// A POP message gets one delivery more than its group allows.
    PopOneAttemptMore,
    /// Java's push consumer in POP mode is shown counts at which it throws a message away.
    PopClientLimitIgnored,
    /// Waiting receives are not told of a shorter invisible time.
    PopChangeWakesNobody,
    /// The table of lite topics keeps what a truncation has taken from the log.
    LiteSurvivesTruncation,
    /// A corrupt run of the lite index counts as empty.
    LiteCorruptRunSkipped,
    /// A lite topic ends sooner than `minLiteTTl` after its last message.
    LiteEndsEarly,
    /// A lite consumer keeps the names that it has unsubscribed from.
    LiteRemovalIgnored,
    /// In an exclusive lite group, two members can subscribe to one lite topic.
    LiteNobodyDisplaced,
    /// A replay of the POP journal loses the compact offsets of idle lite topics.
    LiteShelfNotReplayed,
    /// A lite topic with an unacknowledged batch blocks a receive from the other lite topics.
    LiteBlockedNameDelays,
    /// A POP group's committed offset passes unacknowledged messages.
    PopOffsetPassesOpen,
    /// The POP journal gets no new ledger snapshots, so replays grow without bound.
    PopStatesNotRewritten,
    /// A replay of the POP journal skips acks.
    PopAcksNotReplayed,
    /// A cancelled receive keeps its messages invisible.
    PopCancelKeepsLease,
    /// A cancelled receive releases a batch that a retry with the same attempt id has received.
    PopCancelEndsRepeatedLease,
    /// A lease is renewed although its response came after the gRPC client's deadline.
    PopLateResponseRenewed,
    /// A FIFO queue delivers its next batch while the previous one is unacknowledged.
    PopFifoNotBlocked,
    /// A promoted broker ends FIFO leases by its own wall clock.
    PopFifoTrustsClock,
    /// A message that is due for its dead letter counts as lost while it is not confirmed.
    PopUnconfirmedIsLost,
    /// One slave's report confirms a byte for the whole in-sync set.
    AnySlaveConfirms,
    /// A slave that joins the in-sync set counts only from the controllers' response on.
    JoinerNotCounted,
    /// A slave that leaves the in-sync set stops counting before that is committed.
    ShrinkAtOnce,
    /// The in-sync set shrinks below `minInSyncReplicas`, and the master goes on alone.
    ShrinkBelowMin,
    /// The controllers assume that a member which has crashed still has its whole log.
    CrashedTrusted,
    /// When the whole in-sync set has crashed, the first member to return is elected.
    FirstBackWins,
    /// A change of the in-sync set is accepted although it is based on an outdated version.
    StaleAlterTaken,
    /// A slave joins the in-sync set with the confirmed log, although the epoch began later.
    JoinBeforeEpochStart,
    /// A controller that has lost its files votes under its old id.
    EmptyVoterKeepsId,
    /// The leader does not notice that a voter has lost entries.
    RevertedVoterKeepsId,
    /// A broker is admitted although a living member has its address or its store.
    TwinAdmitted,
    /// A broker that cannot reach the controllers' leader does not ask through another controller.
    OnlyLeaderAsked,
    /// A change of a table is acknowledged before the slaves have saved it.
    TablesNotAwaited,
    /// A master's lease counts from the response to its probe.
    LeaseFromAnswer,
    /// The loss of a slave leads to an election.
    SlaveLossElects,
    /// A master that is cut off from its group still tells load balancers to lead clients to it.
    CutOffMasterPassesProbe,
    /// A master with a full disk deletes early, although another member is about to take over.
    CleansBeforeHandOver,
    /// An election does not look at how full the members' disks are.
    FullMemberElected,
    /// A NameServer that is cut off keeps its clients.
    StaleNameServerKeepsClients,
    /// A member that is cut off keeps its clients.
    CutOffMemberKeepsClients,
    /// A forwarded gRPC call waits for a master that has been replaced.
    ForwardOutlivesMaster,
    /// gRPC calls for a master behind a cut link do not go through its slaves.
    NoDetour,
    /// Health and `cluster may-stop` try no link that is not in use.
    LinksNotTried,
    /// Each connection attempt starts its own DNS lookup, and discards a late result.
    LookUpEndsWithAttempt,
    /// A controller keeps a connection although the host name resolved to the wrong controller.
    MisledControllerStays,
    /// A broker keeps a connection to a NameServer whose host name now resolves to another address.
    MisledBrokerStays,
    /// A slave copies its master's tables without looking at the history of its log.
    TablesBeforeHistory,
    /// A running group is adopted although no second member has its log.
    AdoptedBeforeCatchUp,
    /// Empty members form a group while a store with a log is still being opened.
    OpeningNotAwaited,
    /// An election goes ahead although a member with a longer log is still starting.
    EmptyMemberElected,
    /// A renewal extends a lease whose consumer has changed its invisible time.
    PopRenewalUndoesChange,
    /// A gRPC client's leases end with any connection that it has used.
    PopLeaseEndsWithConnection,
    /// Receives that repeat an attempt id get the same batch again without limit.
    PopRepeatsForEver,
    /// A receive reads only the queues that its topic has now.
    PopRemovedQueuesForgotten,
    /// Retries are not moved when their group switches between pulling and POP.
    RetriesStayBehind,
    /// gRPC sends go on to a master that does not respond.
    SendsKeepSilentMaster,
    /// A master reports a topic's pending change as applied without copying the topic.
    MarkNotCopied,
    /// A broker serves a user whose change it has missed.
    MarkedUserServed,
    /// Routes omit the key queues of an ordered topic.
    KeysFollowLiveBrokers,
    /// A master is moved although the two hosts' numbers of masters differ by only one.
    MastersNeverSettle,
    /// `broker replace` gives consumer groups no offsets at the new broker.
    MoveSeedsNoOffsets,
    /// `broker replace` moves a paused topic before its consumer groups have caught up.
    MovePausesWithLag,
    /// A repeated command does not see that its topic is paused, and leaves it closed.
    PauseNotResumed,
    /// `cluster health` says nothing of a paused topic.
    HealthIgnoresPause,
    /// `cluster health` does not try the service addresses.
    HealthSkipsServiceAddress,
    /// `cluster may-stop` does not look at the in-sync sets.
    MayStopIgnoresSet,
    /// `broker replace` ends by dropping the lists of key queues that name one broker.
    ReplaceDropsKeyQueues,
    /// A broker counts as empty while timed messages wait in it.
    RemainingSkipsTimers,
    /// `broker retire` counts the messages only before its question, and does not close the replica group.
    RetireChecksOnlyBefore,
    /// `broker replace` drains the old broker without opening the topics at the new one.
    MoveOpensNothing,
    /// Retention deletes segments that the bucket does not have.
    UnpackedSegmentsDeleted,
    /// Uploads to the bucket include the unconfirmed tail of the log.
    UnconfirmedUploaded,
    /// A pull whose read from the bucket fails is told that its messages have expired.
    BucketFailureMovesOffset,
    /// Dropped objects are deleted although kept backups need them.
    ObjectsDeletedEarly,
    /// A broker uses its machine's clock although the controllers have overruled it.
    OwnClockTrusted,
    /// A shorter retention is in force in the bucket at once.
    ShortenedAtOnce,
    /// A started copy of a store writes backups beside the original's.
    CopyBacksUp,
    /// A group with offsets and no start gets the time of its topic's deletion as its start.
    DeletionDatesStart,
    /// Connection slots are accounted by address only, so one user can lock out the others at that address.
    NoReserve,
    /// A user's limits have no effect.
    LimitsIgnored,
    /// The deletion of a topic is missing from the record of changes.
    ChangeNotRecorded,
    /// `message explain` says of an open transaction that it was rolled back.
    OpenCalledRolledBack,
    /// A backup captures the consumer offsets later than the log's end, so they can be ahead of its log.
    BackupOffsetsLate,
    /// A broker's start waits until the bucket responds.
    StartWaitsForBucket,
    /// The deletion of a topic is not recorded if its only messages still wait for their time.
    WaitingOutlivesDeletion,
    /// A clean stop is trusted although the log is shorter than it was then.
    ShortenedLogTrusted,
    /// Only a lag of the log makes a slave leave the in-sync set, not one of the tables.
    TableLagIgnored,
    /// A master keeps its role although its own fsyncs hold up the sends.
    SlowMasterStays,
    /// A slave with a slow disk returns to the in-sync set whenever it has caught up.
    SlowSlaveRejoins,
    /// Only a FIFO receive checks whether another one has taken its messages while it read them.
    PopPickNotRechecked,
    /// A change of the catalog releases segments before it is confirmed and fsynced.
    CatalogReleasesEarly,
    /// `broker replace` opens the new queues without giving clients the time to learn of them.
    MoveOpensAtOnce,
    /// A slave prefers its copy of an offset to a later, lower commit, and returns the copy to its master.
    RewindUndone,
    /// A heartbeat creates its group's retry topic at a slave too.
    SlaveCreatesRetryTopic,
    /// The index by key stays as it is when lost segments are put back.
    FetchedNotIndexed,
    /// The checkpoint still covers a tail that the log has lost.
    CheckpointAheadOfLog,
    /// The directory entry of a new config journal is not synced.
    JournalNameNotSynced,
    /// A member does not copy its master's consume modes.
    ModesNotCopied,
    /// Under ASYNC_FLUSH, an election without a trusted member waits for two logs only.
    TwoLogsSuffice,
    /// A group's members are not notified when the connection of one of them closes.
    LeaveNotNotified,
    /// A new group begins in each queue only when a member first reads it.
    GroupBeginsAtFirstRead,
    /// A simple consumer waits only at the master that its receive names.
    ReceiveWaitsAtOneMaster,
    /// The POP journal does not keep attempt ids.
    PopAttemptsNotReplayed,
    /// A member does not copy the subscriptions of its master's clients.
    SubscriptionsNotCopied,
    /// A member does not copy the promised settings that requests have changed at its master.
    SettingsNotCopied,
    /// Receives take messages from a queue that a member of their group pulls.
    ReceiversIgnorePullers,
    /// An empty slave keeps the segment size that it chose, whatever its master has.
    SlaveKeepsSegmentSize,
    /// Brokers and commands use one of the NameServers behind a shared name.
    SharedNameIsOneServer,
    /// The health check waits for a silent broker a second time, if NameServers list different brokers.
    SilentBrokerAskedAgain,
    /// A slave that rests after a slow copy of the tables does not hear that its master waits for more replicas.
    RestHidesQuorum,
    /// A master's hand-over fails if another change of its replica group commits first.
    OvertakenHandOverDropped,
    /// A restart loses a group's start, and with it the first offsets that were not saved yet.
    YoungStartNotSaved,
    /// A member goes on in a new topic with its offset from the deleted topic of that name.
    StaleOffsetCounts,
    /// A send with `WAIT=false` is acknowledged at once, although `allowUnconfirmedSends` is off.
    ClientChoosesDurability,
    /// Without failover, only the send that creates a topic waits until the topic is saved.
    UnsavedTopicTakesSends,
    /// A master does not ask the others when a group began.
    StartNotAgreed,
    /// A master that takes over marks no offsets as reused.
    ReusedOffsetsTrusted,
    /// A group whose members choose their offsets gets a position only in the queues that it pulls.
    OnlyPulledQueuesBegin,
    /// Unread messages in a removed queue are not recorded as missed.
    RemovedQueueUnrecorded,
    /// The oldest message that retention has kept is recorded as missed with the deleted ones.
    KeptMessageMissed,
    /// A consumer that drops a failed message while it cannot reach the broker goes on where it likes afterwards.
    DroppedFailuresPassed,
    /// A standby applies its master's consumer offsets before it has their log.
    StandbyOffsetsAtOnce,
    /// A standby discards its copy as soon as the master has deleted what that lacks.
    StandbyDiscardsCopy,
    /// A recovered replica group leaves its bucket to the brokers from before the recovery.
    BucketNotTakenOver,
    /// After a recovery, a consumer that kept running goes on past failed messages whose retries are lost.
    LostRetriesPassed,
    /// A paused group still gets messages.
    PauseIgnored,
    /// Each broker delivers a group's whole rate, whatever the others deliver.
    EachMasterTakesWholeRate,
}

/// Tells which planted bugs are on, for state machines that have no [`Env`](super::Env). None is on in the shipped
/// build.
#[derive(Clone, Default)]
pub struct Canaries(Option<Arc<dyn Faults>>);

impl Canaries {
    pub(super) fn new(faults: Option<Arc<dyn Faults>>) -> Canaries {
        Canaries(faults)
    }

    /// True if the planted bug `canary` is switched on. Constant `false` in the shipped build.
    #[inline]
    pub fn has(&self, canary: Canary) -> bool {
        cfg!(feature = "sim") && self.0.as_ref().is_some_and(|faults| faults.canary(canary))
    }

    /// As [`Env::threshold`](super::Env::threshold).
    #[inline]
    pub(crate) fn threshold(&self, threshold: Threshold, real: usize) -> usize {
        thresholds::value(self.0.as_deref(), threshold, real)
    }

    /// True if the append at `point` is to be refused now. Constant `false` in the shipped build.
    #[inline]
    #[cfg_attr(not(feature = "sim"), allow(unused_variables, reason = "only a simulation asks"))]
    pub(crate) fn refuses(&self, point: Point) -> bool {
        #[cfg(feature = "sim")]
        return self.0.as_ref().is_some_and(|faults| faults.refuses(point));
        #[cfg(not(feature = "sim"))]
        false
    }
}

impl std::fmt::Debug for Canaries {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Canaries")
    }
}

/// A place where rare but legal behaviour can be forced.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "sim", derive(Debug, serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub enum BuggifySite {
    /// An fsync of the log begins some milliseconds late.
    LateFlush,
    /// Consume queue entries and the checkpoint are written right after a batch.
    EarlyUpkeep,
    /// A pull gets one message, however many there are.
    ShortPull,
    /// A long poll is woken although no message has arrived.
    SpuriousWakeUp,
    /// Only two queue files stay open, as if there were thousands.
    FewOpenQueueFiles,
}

/// Decides which planted bugs are on and when rare behaviour happens.
pub trait Faults: Send + Sync + 'static {
    /// True if `canary` is on in this run.
    fn canary(&self, canary: Canary) -> bool;

    /// True if the rare behaviour at `site` happens this time.
    fn buggify(&self, site: BuggifySite) -> bool;

    /// How long the calling task pauses at `point` this time, if at all.
    #[cfg(feature = "sim")]
    fn pause(&self, _point: Point) -> Option<std::time::Duration> {
        None
    }

    /// True if the append at `point` is refused this time.
    #[cfg(feature = "sim")]
    fn refuses(&self, _point: Point) -> bool {
        false
    }

    /// The value of `threshold` in this run, if it is not the real one.
    #[cfg(feature = "sim")]
    fn threshold(&self, _threshold: Threshold) -> Option<std::num::NonZeroUsize> {
        None
    }

    /// True if one thread runs all tasks, so that a lock which is held is the caller's own.
    fn is_simulation(&self) -> bool {
        false
    }
}
