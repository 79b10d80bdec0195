namespace Torc.Simulator.Runs;

/// <summary>Deliberate defects of the world around the node, to show that the checkers catch what such a bug would do.</summary>
public enum Defect
{
    None,

    /// <summary>Replies leave before the log is durable.</summary>
    ReplyBeforeSync,

    /// <summary>Without syncs, replies leave before the operating system has the log.</summary>
    ReplyBeforeWrite,

    /// <summary>Disks acknowledge syncs and do nothing.</summary>
    LyingDisk,

    /// <summary>A wiped node keeps its birth, so that it takes its empty copies for complete.</summary>
    WipeUnnoticed,

    /// <summary>Every copy claims to count, whatever it lost.</summary>
    IncompleteCounts,

    /// <summary>A replica calls a write applied that something later covers.</summary>
    OutrankedIsApplied,

    /// <summary>The wall clock of every node stands still, so that nothing expires.</summary>
    StoppedWallClock,

    /// <summary>Hints count towards the levels of keyspaces that are meant to be strict.</summary>
    HintCountedInStrict,

    /// <summary>A fallback acknowledges hints and keeps none.</summary>
    HintDroppedBeforeAck,

    /// <summary>Reads that were asked for at a quorum are answered by one replica.</summary>
    WeakReads,

    /// <summary>Acknowledgements to other nodes leave before the log is durable.</summary>
    AckBeforeSync,

    /// <summary>Replies to reads leave before what they observed is durable.</summary>
    ReadBeforeSync,

    /// <summary>A repair gives the row that it brings a new version.</summary>
    RepairRestamps,

    /// <summary>A replica acknowledges repairs and stores nothing.</summary>
    RepairNotStored,

    /// <summary>A replica gives the deadlines that it is sent a new version.</summary>
    ExpiryStampedAfresh,

    /// <summary>An acknowledgement of an operation that is over counts for the one that took its place.</summary>
    LateAckCounts,

    /// <summary>The digests of a read always match.</summary>
    DigestAlwaysMatches,

    /// <summary>The roots of Merkle trees always match.</summary>
    RootsAlwaysMatch,

    /// <summary>A replica stores a row and leaves its Merkle leaf.</summary>
    LeafNotUpdated,

    /// <summary>A replica that cannot read a record says that there is none.</summary>
    UnreadableIsNotFound,

    /// <summary>A request that another node passed on is run twice.</summary>
    ForwardRunTwice,

    /// <summary>A node's actor stays the same over restarts.</summary>
    ActorReused,

    /// <summary>Tombstones are forgotten before every replica has seen them.</summary>
    TombstoneDroppedEarly,

    /// <summary>Replicas act on requests of every epoch.</summary>
    StaleEpochAccepted,

    /// <summary>While a partition moves its present set alone meets levels: newcomers count and store nothing.</summary>
    QuorumInOneSet,

    /// <summary>A voter that restarts has forgotten its vote.</summary>
    VoteForgotten,

    /// <summary>A node that restarts has forgotten up to where its keyspaces were flushed.</summary>
    FloorForgotten,

    /// <summary>A node that learns that it was removed goes on as the member that it was.</summary>
    RemovedNotFenced,

    /// <summary>Replicas answer a read before a change, and promise nothing.</summary>
    PromiseNotGiven,

    /// <summary>A write that a replica refuses because of a promise counts as taken.</summary>
    PromisedIsApplied,

    /// <summary>Rows reach other replicas without the names of the changes in them.</summary>
    ChangesUnnamed,

    /// <summary>A change that is given to another coordinator gets a new name.</summary>
    ChangeRenamed,

    /// <summary>Coordinators take every earlier change of a key for settled, and drop its name.</summary>
    SettledTooEarly,

    /// <summary>Replicas store a set without the member that came last.</summary>
    AddLost,

    /// <summary>Replicas keep members of a set that were removed.</summary>
    RemovalUndone,

    /// <summary>Replicas store the elements of a list in another order.</summary>
    OrderLost,

    /// <summary>Replicas keep the element that was taken from a list.</summary>
    PopForgotten,

    /// <summary>Replicas keep the old scores of a sorted set.</summary>
    ScoreKept,

    /// <summary>Replicas keep the old values of a hash.</summary>
    FieldKept,

    /// <summary>Replicas store a stream without the entry that came last.</summary>
    EntryLost,

    /// <summary>Replicas keep the group of a stream as it was before entries were given to a consumer.</summary>
    DeliveryForgotten,

    /// <summary>Of the keys that a unit changes some stay as they were, and its client is told that all is done.</summary>
    UnitKeyUnwritten,

    /// <summary>Copies take one key of those that a unit changes in their partition.</summary>
    SetTorn,

    /// <summary>A client that waits for a key is not told when something is there.</summary>
    WakeUpForgotten,

    /// <summary>Replicas store a number that several data centres count as its sum.</summary>
    SumStored,

    /// <summary>A replica stores a document, and its index keeps the entry of before.</summary>
    IndexEntryKept,

    /// <summary>The copies that a query compares always seem to agree.</summary>
    QueryMarksAlwaysMatch,

    /// <summary>Reads of a hot key share a round that began before they came.</summary>
    RoundJoinedLate,

    /// <summary>A watcher is not told that a key is gone.</summary>
    WatchOmitsDeletes,

    /// <summary>A watcher is told of new keys, and not of new values.</summary>
    WatchOmitsValues,

    /// <summary>The coordinator of a one-round command stores the row before a peer has accepted it.</summary>
    ProposalStoredFirst,

    /// <summary>The coordinator of a one-round command gives no promise of its own.</summary>
    ProposalNotPromised,

    /// <summary>A replica accepts a proposal although its row is newer than the base.</summary>
    ProposalBaseIgnored,

    /// <summary>A proposed row records no request IDs, so a fallback applies the command again.</summary>
    ProposalWithoutRequestIds,

    /// <summary>Commands take one round on five replicas, of which two are no majority.</summary>
    ProposalToFiveReplicas,

    /// <summary>A replica that has collected a tombstone accepts a proposal that builds on the deleted value.</summary>
    ProposalIgnoresWatermark,

    /// <summary>A pipelined command is forwarded while an earlier one on its key is still proposed.</summary>
    ProposalOvertaken,

    /// <summary>A command that falls back writes its new result under the version of its proposal.</summary>
    FallbackKeepsVersion,

    /// <summary>A retry runs as a one-round command, although its first attempt may have been applied.</summary>
    RetryProposed,

    /// <summary>A one-round command that changes nothing trusts the local row.</summary>
    NoEffectNotConfirmed,

    /// <summary>A node that restarts has forgotten what it promised.</summary>
    PromiseNotLogged,

    /// <summary>It has forgotten that, and which run it is: so it stamps a change as it stamped another.</summary>
    StampUsedAgain,

    /// <summary>A read of a register shows what is half done, and does not finish it.</summary>
    ReadNotFinished,

    /// <summary>A register that a clock takes for expired is not deleted.</summary>
    ExpiryNotDecided,

    /// <summary>While a register moves its present set alone is a quorum: newcomers count and store nothing.</summary>
    RegisterInOneSet,

    /// <summary>A change builds on the row of its coordinator, whatever those that promised have accepted.</summary>
    AcceptedRowIgnored,

    /// <summary>A copy promises and accepts for a quorum before it has caught up.</summary>
    WipedCopyVotes,

    /// <summary>A copy tells that it has accepted a change before its log has it.</summary>
    AcceptanceNotLogged,

    /// <summary>In a linearizable keyspace SET asks nobody, and low levels stay low.</summary>
    PolicyIgnored,

    /// <summary>Replicas store the last put in the place of all siblings.</summary>
    SiblingsDropped,

    /// <summary>A replica prepares a write although its row is newer than the one that was read.</summary>
    BaseUnchecked,

    /// <summary>The same for a key that the transaction holds.</summary>
    HeldBaseUnchecked,

    /// <summary>A replica prepares a write below a promise.</summary>
    PrepareIgnoresPromise,

    /// <summary>A replica confirms a read of a row that it does not have yet.</summary>
    MinorityReadAccepted,

    /// <summary>A read-only batch is answered from local rows, whatever the replicas say.</summary>
    ReadsNotValidated,

    /// <summary>A read-only batch on several keys skips its second validation round.</summary>
    ReadsValidatedOnce,

    /// <summary>The vote of a replica that is catching up counts toward a batch's quorum.</summary>
    UnsyncedVoteCounts,

    /// <summary>A vote counts although its replica has begun to catch up since.</summary>
    WipedVoteCounts,

    /// <summary>A replica prepares a batch from an older epoch of the partition.</summary>
    StaleEpochPrepared,

    /// <summary>While a partition moves, a batch does not wait for the votes of its new replicas.</summary>
    BatchInOneSet,

    /// <summary>The rows of a batch lack the request IDs of their bases, so a retry runs twice.</summary>
    BatchDropsRequestIds,

    /// <summary>Replicas apply only some keys of a committed batch.</summary>
    CommittedKeyDropped,

    /// <summary>A transaction does not rewrite a held key that it only reads, although replicas disagreed.</summary>
    HeldReadNotRewritten,

    /// <summary>A coordinator asks a replica again after its restart, which erased the catch-ups it served.</summary>
    RestartedVoterCounts,

    /// <summary>A peer commits early while the partition moves, when two replicas are not a quorum.</summary>
    EarlyCommitDuringMove,

    /// <summary>A peer commits early although the coordinator has begun to catch up and may have no lock.</summary>
    EarlyCommitAfterWipe,

    /// <summary>Catch-up and repair do not copy the promises of commit records.</summary>
    PromisedBallotNotCopied,

    /// <summary>Catch-up and repair do not copy the accepted proposals of commit records.</summary>
    AcceptedBallotNotCopied,

    /// <summary>A batch does not lock the keys that it only reads.</summary>
    ReadKeyNotLocked,

    /// <summary>A replica answers a read of a key that a prepared batch writes.</summary>
    GetIgnoresLock,

    /// <summary>A replica stores a write of a locked key.</summary>
    WriteIgnoresLock,

    /// <summary>A replica promises a locked key.</summary>
    PromiseIgnoresLock,

    /// <summary>A replica lets a peer catch up before its own locks are resolved.</summary>
    CatchUpIgnoresLock,

    /// <summary>A replica that restarts has forgotten its prepared batches.</summary>
    LocksNotLogged,

    /// <summary>A coordinator commits although a recovery has a newer promise on the commit record.</summary>
    CommitNotFenced,

    /// <summary>A recovery proposes an abort although an acceptor reports the coordinator's commit.</summary>
    AcceptedCommitIgnored,

    /// <summary>A recovery acts on a proposal that no quorum has stored.</summary>
    RecoveryNotAccepted,

    /// <summary>A coordinator aborts without a recovery although its commit may have been accepted.</summary>
    CoordinatorAbortsAlone,

    /// <summary>A commit record is reused before a quorum has applied its batch.</summary>
    RecordReusedEarly,

    /// <summary>A replica that never prepared a batch counts as having applied it.</summary>
    NonVoterConfirms,

    /// <summary>Every run of a node uses the same commit record, and counts its sequence from the start.</summary>
    RecordReusedAfterRestart,

    /// <summary>An acceptor ignores its promise if repair has already brought it the proposal.</summary>
    CopiedAcceptCounts,

    /// <summary>An acceptance counts although its replica has begun to catch up since.</summary>
    WipedAcceptorCounts,

    /// <summary>A replica keeps the locks of a batch whose commit record has been reused.</summary>
    FinishedBatchKept,

    /// <summary>A move's new replicas do not count for a commit record until they are in sync.</summary>
    NewcomerNotCounted,

    /// <summary>A recovery waits for replicas to catch up, although they wait for its locks.</summary>
    RecoveryNeedsSyncedReplicas,

    /// <summary>A connection's writes to different keys overlap.</summary>
    PipelineNotOrdered,

    /// <summary>The command after a bulk load starts when one replica has the load.</summary>
    BulkLoadOvertaken,

    /// <summary>A pipeline continues behind a write whose outcome is unknown.</summary>
    PipelineOutlivesTimeout,

    /// <summary>MGET, EXISTS and pipelined reads read each key separately.</summary>
    KeysReadSeparately,

    /// <summary>Those reads trust their copies of the rows, whatever the validation round says.</summary>
    MultiKeyReadNotValidated,

    /// <summary>A home commits an envelope without its request record.</summary>
    RequestRecordNotWritten,

    /// <summary>Replicas prepare an envelope although its request record says that it was cancelled.</summary>
    CancelledEnvelopeCommits,

    /// <summary>A settlement cancels an envelope although its request record has results.</summary>
    CommittedEnvelopeCancelled,

    /// <summary>A home says that an envelope has not run, although its batch may commit.</summary>
    UnknownReportedAsNotRun,

    /// <summary>A request record loses its version when its value expires.</summary>
    ExpiredRecordForgotten,

    /// <summary>A home runs an envelope although its origin has other settings or rights.</summary>
    OtherSettingsAccepted,

    /// <summary>Peers commit early although the coordinator has not synced its own part.</summary>
    EarlyCommitBeforeSync,

    /// <summary>A transaction believes that its held keys are unchanged, without asking their replicas.</summary>
    HoldsNotConfirmed,

    /// <summary>Holds are never released, so they last until they expire.</summary>
    HoldsNotReleased,

    /// <summary>The survivors of a failover form quorums without having merged their replicas.</summary>
    MergeSkipped,

    /// <summary>A node that was declared lost does not save that, so it serves again after a restart.</summary>
    LossNotSaved,

    /// <summary>The nodes of a lost data center join again with their old rows.</summary>
    FailbackKeepsData,

    /// <summary>A replica passes a proposal on although its row is newer than the base.</summary>
    ChainBaseIgnored,

    /// <summary>A replica passes a proposal on without promising its version.</summary>
    ChainNotPromised,

    /// <summary>A proposal is accepted although a replica that promised it has lost its disk.</summary>
    ChainAcceptedAfterWipe,

    /// <summary>A site accepts a commit although the coordinator's site has not prepared the batch.</summary>
    SiteDecidesAlone,

    /// <summary>A site accepts a commit after the first of its votes.</summary>
    SiteVoteNotAwaited,

    /// <summary>A site accepts a commit although a replica that voted has lost its disk.</summary>
    SiteVoteAfterWipe,

    /// <summary>A sweep deletes the nodes of leased trees.</summary>
    SweepIgnoresLeases,

    /// <summary>A sweep deletes the nodes that were stored for a manifest that is still to come.</summary>
    SweepIgnoresClaims,

    /// <summary>Trees that a row no longer has are never swept.</summary>
    RetiredTreeForgotten,

    /// <summary>APPEND changes a covered key without an entry in its outbox.</summary>
    ChangeNotCaptured,

    /// <summary>The retry of a covered write is not recognized by its request ID.</summary>
    CapturedRetryRunsAgain,

    /// <summary>Each entry of a transaction has its own transaction ID.</summary>
    TransactionIdNotShared,

    /// <summary>The expiry sweep leaves covered keys alone, so they vanish without an entry.</summary>
    ExpiryNotCaptured,

    /// <summary>A replica keeps the outbox entries of a batch that is aborted.</summary>
    OutboxWrittenBeforeCommit,

    /// <summary>A replica accepts the write of an outbox that has changed since it was read.</summary>
    OutboxNotValidated,

    /// <summary>The relay leaves an entry that it has moved in its outbox.</summary>
    RelayedEntryKept,

    /// <summary>The relay moves the newest entry of an outbox first.</summary>
    OutboxReversed,

    /// <summary>An outbox is reported to its relay only when it changes.</summary>
    ReportsNotRepeated,

    /// <summary>A feed starts while earlier writes are still on their way to replicas.</summary>
    StartBarrierSkipped,

    /// <summary>A snapshot adds no entries for the keys that it finds.</summary>
    SnapshotSkipsKeys,

    /// <summary>Retention does not record the last entry that it has removed.</summary>
    GapNotRecorded,

    /// <summary>The outboxes of a dropped feed are not deleted.</summary>
    DropLeavesOutboxes,
}
