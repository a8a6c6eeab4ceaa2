//! Faults that simulations inject into the product itself.

use std::sync::Arc;

use super::Point;

/// A bug planted on purpose: a checker counts once it has found one of these. Never on in the shipped build.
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
    /// Recovery builds queues of deleted topics from what the log still holds of them.
    ReviveDeletedTopics,
    /// A sync that failed counts as one that did not.
    IgnoreSyncError,
    /// Recovery does not compare bodies with their checksums.
    SkipChecksums,
    /// Recovery leaves queue entries of records that are not in the log any more.
    QueuesAheadOfLog,
    /// Under SYNC_FLUSH consumers see messages that are not synced yet.
    ShowUnsynced,
    /// A sync that takes too long is answered as one that has ended.
    AcknowledgeOnTimeOut,
    /// A batch that continues in a new segment is written there as a whole.
    RewriteBatch,
    /// Files are deleted long before their time.
    DeleteYoungFiles,
    /// Recovery takes a record whose properties were never written for whole.
    TornPropertiesKept,
    /// The progress of transactions is saved before the ops that it counts on are synced.
    ProgressBeforeSync,
    /// A back-check is counted, and every second one is not sent.
    BackCheckNotSent,
    /// A NameServer keeps the queue counts and permissions that a broker registered first.
    ChangedQueuesIgnored,
    /// A slave that is promoted, or a broker that starts, passes over the half messages that wait already.
    PromotedForgetsHalves,
    /// Under ASYNC_FLUSH the log is never synced.
    NeverSynced,
    /// A SYNC_MASTER that hears nobody gives out and renews locks all the same.
    CutOffMasterLocks,
    /// A promoted slave does not tell the old master, and a master that starts asks nobody whether it still is one.
    OldMasterNotTold,
    /// A slave that hears of a deleted topic deletes whatever it has of that name.
    SlaveDeletesByItsOwnEnd,
    /// A master that lost what its slaves have confirmed goes on.
    LostMasterGoesOn,
    /// A master that comes back does not ask its slaves for the offsets that groups committed there.
    KeptOffsetsForgotten,
    /// A damaged record is passed over, although another broker has it.
    DamageSkipped,
    /// A slave waits for ever for damage in its master's log to be mended, although nobody has what was there.
    SlaveStopsAtDamage,
    /// A slave deletes files by its own rules alone, whatever its master still needs of them.
    SlaveDeletesFirst,
    /// A disk that has space again is still taken for full.
    FullForEver,
    /// A pull that begins to wait while another one waits is not told of messages.
    LostWakeUp,
    /// A pull that found messages but none that matches goes on at the end of its queue.
    UnmatchedSkipsAhead,
    /// A reply is handed to the one who sent it.
    ReplyGoesBack,
    /// A pull that has waited forgets its filter.
    WokenUnfiltered,
    /// A member that lost a queue still commits offsets of it.
    LateCommitCounts,
    /// Consumer offsets are not saved.
    OffsetsNotSaved,
    /// Who asks for a group's offset is told where it began its last pull.
    PullsForCommits,
    /// After a crash or a promotion offsets above the end of their queue stay.
    OffsetsAboveEnd,
    /// A slave does not learn the numbers of queues whose records it never got.
    ExpiredQueuesForgotten,
    /// A new group begins at the end of a young queue.
    NewGroupAtEnd,
    /// A topic is acknowledged before it is saved.
    TopicNotSaved,
    /// What has changed since `topics.json` was written is not looked at when a broker starts.
    TopicChangesForgotten,
    /// A start does not replay the journal of `subscriptionGroup.json`.
    GroupChangesForgotten,
    /// A request that changes nothing is answered at once, though it repeats one whose save has failed.
    RepeatedChangeNotSaved,
    /// A goodbye on an old connection removes what was registered since on a newer one.
    LateGoodbye,
    /// A NameServer goes by a changed kv config that it could not save.
    UnsavedKvCounts,
    /// A broker that registers again is still tied to its old connection, and goes with it.
    OldConnectionCounts,
    /// Brokers that register in time are taken for dead.
    LivingBrokerExpires,
    /// A message that could not be taken back is acknowledged all the same.
    HandBackErrorIgnored,
    /// Handing a message back does not count as a try.
    RetryForEver,
    /// A message that was tried as often as it may goes nowhere.
    NoDeadLetter,
    /// Delayed messages are delivered a second early.
    DelayedTooEarly,
    /// After a start nobody knows which delayed messages were delivered, and those that are there are taken for it.
    DelayForgotten,
    /// Messages with a time of their own are delivered a second early.
    TimerTooEarly,
    /// After a crash the timer does not look which messages it has delivered.
    TimerForgetsCopies,
    /// Segments are deleted although messages wait in them.
    RetentionTakesTimers,
    /// A message comes although it was taken back.
    TimerForgetsRecalls,
    /// A message that the timer could not deliver at once is not tried again.
    TimerGivesUp,
    /// A queue that somebody has locked is granted to another one too.
    LockNotExclusive,
    /// Renewing a lock does not make it last longer.
    LockNotRenewed,
    /// A lock of a client that is gone stays for ever.
    LockForEver,
    /// Anybody can give anybody's queue back.
    AnybodyUnlocks,
    /// A lock ends with its connection, while its client trusts in it.
    LockEndsWithConnection,
    /// A start does not look which messages were sent lately.
    DuplicatesForgotten,
    /// Who holds which queue is not saved.
    LocksNotSaved,
    /// A slave that becomes the master gives out locks at once.
    PromotedLocksAtOnce,
    /// A start does not know of resets that groups have not taken up.
    ResetsForgotten,
    /// Whoever lost a queue still commits in it.
    FencingOff,
    /// What the old master still says is taken over after a promotion.
    StaleOffsetsPushed,
    /// A slave is not told of changed groups.
    SlaveMissesChanges,
    /// A client whose connection ended stays a member of its groups.
    DeadMemberStays,
    /// What a slave says it has is believed, however much that is.
    SlaveOffsetTrusted,
    /// A slave that is gone counts as one that has everything.
    AbsentSlaveCounts,
    /// A start forgets which half and timed messages were sent lately.
    WaitingDuplicatesForgotten,
    /// A slave that begins anew gets the master's last file only, as an Apache slave does by itself.
    FreshSlaveFromLastFile,
    /// Sends in the order of a key go to whichever queue comes next.
    OrderedSendsSpread,
    /// A SYNC_MASTER answers before slaves have the message.
    AcknowledgeBeforeSlaves,
    /// Consumers of a SYNC_MASTER see messages that slaves do not have.
    ShowUnreplicated,
    /// A slave with SYNC_FLUSH says that it has what is not synced there.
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
    /// Two half messages of one transaction are decided about apart (#10199).
    HalvesApart,
    /// A transaction can be committed as often as its producer says so (#1517).
    CommitAgain,
    /// A decision that is told again is answered as done while no slave has it.
    RepeatedDecisionUnsafe,
    /// A transaction whose producer was asked often enough goes nowhere.
    NoGivenUpTopic,
    /// A back-check that nobody was there to hear counts as one.
    UnaskedCounts,
    /// What waited for its time is delivered although its topic was deleted meanwhile.
    DueIntoDeletedTopic,
    /// A promoted slave remembers a topic's deletion at a position that its log has not reached.
    DeletionBeyondTheLog,
    /// The same of a slave that follows the promoted one.
    DeletionOfAnotherEpoch,
    /// A slave takes its master's progress with delayed messages and transactions before it has the log that bears it out.
    ProgressAheadOfLog,
    /// The delay scheduler looks at its levels once a minute.
    DelayScannedSeldom,
    /// The timer sleeps seconds too long.
    TimerOversleeps,
    /// Some runs fail although nothing is wrong.
    FailOnPurpose,
    /// Random numbers come from the machine that runs the simulation: no run can be repeated.
    RealEntropy,
    /// A consumer of the client library commits what it has pulled.
    ClientCommitsPulled,
    /// A call of the client library's orderly listener goes on after its lock's lease.
    ClientOutlivesLock,
    /// The client library takes a message for handed back though nobody took it.
    ClientForgetsFailures,
    /// The client library calls a listener again only when its last call is over, whatever the concurrency.
    ClientCallsOneByOne,
    /// The client library commits how far it was, not where a seek goes on.
    ClientSeeksAlone,
    /// The client library gives a queue back without committing how far it got.
    ClientPartsWithoutCommit,
    /// The client library does not rebalance when a broker notifies it of a change of its group.
    ClientIgnoresNotices,
    /// A heartbeat of a known member does not put off its expiry.
    MemberHeartbeatIgnored,
    /// The client library keeps a route whose brokers have no master until it asks for routes by itself.
    StaleRouteKept,
    /// A promotion asks only the slaves that run.
    AbsentSlaveIgnored,
    /// The slave of a SYNC_MASTER becomes a master that waits for nobody.
    PromotedForgetsQuorum,
    /// What is cut off the log is not parked.
    SurplusDropped,
    /// A slave cuts its log below what is confirmed.
    ConfirmedTruncated,
    /// Queue entries that recovery makes again lack the hash of their tag.
    RebuiltWithoutTag,
    /// An expired segment is removed and stays open.
    ExpiredSegmentsHeld,
    /// A slave whose master cannot be reached tries again at once.
    SlaveNeverRests,
    /// The answer to a send names the first queue, whichever has the message.
    AnswerNamesFirstQueue,
    /// The items of a batch get into the index without their own keys.
    BatchItemsUnindexed,
    /// A search by time finds the last of the messages of one millisecond, not the first.
    SearchFindsLastOfEqual,
    /// No space is held back for the writes that a deletion waits for.
    NoBallast,
    /// A queue's file expires with its first entry, not with its last.
    QueueFileExpiresEarly,
    /// A nearly full disk refuses the delivery of the timed messages that keep its oldest file.
    DueKeepsDiskFull,
    /// Retention deletes a file in which messages wait in a delay level.
    RetentionTakesDelayed,
    /// A message that waited is stored in the queue it was sent to, although that queue is no longer read.
    DueIntoRemovedQueue,
    /// Delay progress is saved before the deliveries that it counts are synced.
    DelayProgressUnsynced,
    /// The timer log says that a message is delivered before its copy is synced.
    TimerDoneUnsynced,
    /// The queue table is saved without an fsync of the queue files.
    QueuesNotSynced,
    /// A pull reads from the device on the thread that serves connections.
    ColdPullBlocks,
    /// One connection may use all reader threads.
    ColdReadsUnfair,
    /// A pull waits for each of its records in turn.
    ColdReadsInTurn,
    /// A change of users is put in force and acknowledged, but not saved.
    UsersNotSaved,
    /// A slave copies new users, but no other change.
    SlaveKeepsOldUsers,
    /// A master acknowledges a change of users without waiting for its slaves.
    RevocationNotAwaited,
    /// A connection keeps the rules of the time when it was opened.
    ConnectionKeepsOldRights,
    /// A long poll is not checked again when the rules change.
    WaitingPullKeepsRight,
    /// A request for a stored message is not checked against that message's topic.
    MessageOfAnyTopic,
    /// The replication port accepts any proof of the inner secret.
    ReplicationForAll,
    /// An ack of a POP message is answered before the journal has it.
    PopAckEarly,
    /// So is an ack that repeats an earlier one.
    PopRepeatedAckEarly,
    /// Messages are handed out before the journal has their lease.
    PopLeaseEarly,
    /// A receipt handle acts on whichever delivery its offset has now.
    PopHandleUnchecked,
    /// A replay takes the messages of a lost lease for done.
    PopGapNotOpened,
    /// A replay takes a message for dead although a crash took its dead letter.
    PopDeadLetterUnchecked,
    /// Retention deletes segments that hold States of the POP journal.
    RetentionTakesPopJournal,
    /// A receipt handle fits a delivery of another epoch that has the same time.
    PopTokenWithoutEpoch,
    /// A POP message gets one delivery more than its group allows.
    PopOneAttemptMore,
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
    /// An exclusive lite group shares its names.
    LiteNobodyDisplaced,
    /// A replay forgets how far a group is in the lite topics that have nothing open.
    LiteShelfNotReplayed,
    /// A receive does not look beyond a lite topic that has a batch out.
    LiteBlockedNameDelays,
    /// A POP group's offset passes its open messages.
    PopOffsetPassesOpen,
    /// The POP journal grows without new States, and so does a replay.
    PopStatesNotRewritten,
    /// A replay passes over acks.
    PopAcksNotReplayed,
    /// A cancelled receive keeps its messages invisible.
    PopCancelKeepsLease,
    /// A cancelled receive frees a batch that its repetition has got.
    PopCancelEndsRepeatedLease,
    /// A lease is renewed although its response came after the gRPC client's deadline.
    PopLateResponseRenewed,
    /// A FIFO queue gives out its next batch while one is out.
    PopFifoNotBlocked,
    /// A promoted broker ends FIFO leases by its own wall clock.
    PopFifoTrustsClock,
    /// A message that is due for its dead letter counts as lost while it is not confirmed.
    PopUnconfirmedIsLost,
    /// A promoted slave keeps the offsets of a topic that its log shows to be deleted and made again.
    OldTopicsOffsetsKept,
    /// One slave's report confirms a byte for the whole in-sync set.
    AnySlaveConfirms,
    /// A slave that joins the in-sync set counts only from the controllers' response on.
    JoinerNotCounted,
    /// A slave that leaves the in-sync set stops counting before that is committed.
    ShrinkAtOnce,
    /// The in-sync set shrinks below `minInSyncReplicas`, and the master goes on alone.
    ShrinkBelowMin,
    /// A member that has crashed is not doubted.
    CrashedTrusted,
    /// Of doubted members, the first one that is back is elected.
    FirstBackWins,
    /// A change of the in-sync set is taken whatever version it was made for.
    StaleAlterTaken,
    /// A slave joins the in-sync set with the confirmed log, although the epoch began later.
    JoinBeforeEpochStart,
    /// A controller that has lost its files votes under its old id.
    EmptyVoterKeepsId,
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
    /// Each attempt to connect looks the name up anew, and drops an answer that is late.
    LookUpEndsWithAttempt,
    /// A controller keeps a connection by name at which another controller answers.
    MisledControllerStays,
    /// A broker keeps a connection to a NameServer although its name leads elsewhere.
    MisledBrokerStays,
    /// A slave copies its master's tables without looking at the history of its log.
    TablesBeforeHistory,
    /// A running group is adopted although no second member has its log.
    AdoptedBeforeCatchUp,
    /// Empty members form a group while a store with a log is still being opened.
    OpeningNotAwaited,
    /// A renewal extends a lease whose consumer has changed its invisible time.
    PopRenewalUndoesChange,
    /// A gRPC client's leases end with any connection that it has used.
    PopLeaseEndsWithConnection,
    /// A batch is given again to its attempt id without end.
    PopRepeatsForEver,
    /// A receive reads only the queues that its topic has now.
    PopRemovedQueuesForgotten,
    /// Retries stay where the group's earlier way of consuming has put them.
    RetriesStayBehind,
    /// gRPC sends go on to a master that does not respond.
    SendsKeepSilentMaster,
    /// A master reports the mark of a topic as served without copying the topic.
    MarkNotCopied,
    /// A broker serves a user whose change it has missed.
    MarkedUserServed,
    /// Routes leave out the list of queues that an ordered topic carries.
    KeysFollowLiveBrokers,
    /// A broker that gets a topic later gives the topic's groups no offsets.
    LateQueuesUnseeded,
    /// A master is moved although the two hosts differ by only one.
    MastersNeverSettle,
    /// A replacement gives groups no offsets at the new broker.
    MoveSeedsNoOffsets,
    /// A replacement moves a paused topic before its groups have finished it.
    MovePausesWithLag,
    /// A broker counts as empty while timed messages wait in it.
    RemainingSkipsTimers,
    /// A replacement drains the old broker without opening the topics at the new one.
    MoveOpensNothing,
    /// Retention deletes segments that the bucket does not have.
    UnpackedSegmentsDeleted,
    /// Ranges and backups take the log up to its end, confirmed or not.
    UnconfirmedUploaded,
    /// A pull that the bucket fails is told that its messages have expired.
    BucketFailureMovesOffset,
    /// Dropped objects are deleted although kept backups need them.
    ObjectsDeletedEarly,
    /// A broker goes by its machine's clock alone.
    OwnClockTrusted,
    /// A shorter retention is in force in the bucket at once.
    ShortenedAtOnce,
    /// When connections are used up, all users of one address share its fate.
    NoReserve,
    /// A user's limits have no effect.
    LimitsIgnored,
    /// The deletion of a topic is not recorded.
    ChangeNotRecorded,
    /// `message explain` says of an open transaction that it was rolled back.
    OpenCalledRolledBack,
    /// A backup takes the offsets after the log's end.
    BackupOffsetsLate,
    /// A broker's start waits until the bucket responds.
    StartWaitsForBucket,
    /// The deletion of a topic is not recorded if its only messages still wait for their time.
    WaitingOutlivesDeletion,
    /// A clean stop is trusted although the log is shorter than it was then.
    ShortenedLogTrusted,
    /// Only a lag of the log makes a slave leave the in-sync set, not one of the tables.
    TableLagIgnored,
    /// Only a FIFO receive checks whether another one has taken its messages while it read them.
    PopPickNotRechecked,
    /// A change of the catalog releases segments before it is confirmed and fsynced.
    CatalogReleasesEarly,
    /// A replacement opens the new queues without giving clients the time to learn of them.
    MoveOpensAtOnce,
    /// A slave holds a copied offset against a later, lower commit, and gives it back to its master.
    RewindUndone,
    /// A heartbeat creates its group's retry topic at a slave too.
    SlaveCreatesRetryTopic,
    /// The index by key stays as it is when lost segments are put back.
    FetchedNotIndexed,
    /// The checkpoint goes on vouching for a tail that the log has lost.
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
    /// Receives take messages from a queue that a member of their group pulls.
    ReceiversIgnorePullers,
}

/// The planted bugs of an environment, for rules that have no doors. In the shipped build it says no to everything.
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
    /// The log writer commits a batch on its own instead of gathering more.
    ShortBatch,
    /// The log writer waits some milliseconds before it commits.
    LateFlush,
    /// Queue entries and the checkpoint are written right behind a batch.
    EarlyUpkeep,
    /// A pull gets one message, however many there are.
    ShortPull,
    /// A waiting pull wakes for nothing.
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

    /// How long a task stands still at `point` this time.
    #[cfg(feature = "sim")]
    fn pause(&self, _point: Point) -> Option<std::time::Duration> {
        None
    }

    /// True if the append at `point` is refused this time.
    #[cfg(feature = "sim")]
    fn refuses(&self, _point: Point) -> bool {
        false
    }

    /// True if one thread runs all tasks, so that a lock which is held is the caller's own.
    fn is_simulation(&self) -> bool {
        false
    }
}
