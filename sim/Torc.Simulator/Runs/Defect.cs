namespace Torc.Simulator.Runs;

/// <summary>
/// Deliberate defects, which prove that the checkers would catch the corresponding bugs. They are injected through
/// messages, disks and clocks, without changing the production code.
/// </summary>
/// <remarks>
/// The names are the values of <c>--defect</c>.
/// <para>In the descriptions, a promise is a replica's Paxos commitment to reject older writes, and a base is the row
/// that an update was computed from. A hold reserves a key at its coordinator for a transaction. A commit record is the
/// replicated decision on a write batch. An envelope forwards transactions to their home, the shard that runs all
/// transactions on some busy keys, and its request record stores the outcome. An outbox is a row that buffers change
/// feed entries until a relay moves them to the feed's stream.</para>
/// </remarks>
public enum Defect
{
    None,

    /// <summary>Replies are sent before the log is synced.</summary>
    ReplyBeforeSync,

    /// <summary>
    /// With a durability mode that does not wait for syncs, replies are sent before the log is even written.
    /// </summary>
    ReplyBeforeWrite,

    /// <summary>Disks acknowledge syncs and do nothing.</summary>
    LyingDisk,

    /// <summary>A wiped node keeps its data directory ID, so it treats its empty replicas as in sync.</summary>
    WipeUnnoticed,

    /// <summary>A node's written marks stay at zero, so it trusts a log that has lost its end.</summary>
    WrittenMarkBehind,

    /// <summary>Every replica claims to be in sync, even after it has lost data.</summary>
    UnsyncedReplicaCounts,

    /// <summary>A replica reports a write as applied although a newer version supersedes it.</summary>
    SupersededWriteCounts,

    /// <summary>The wall clock of every node stands still, so that nothing expires.</summary>
    StoppedWallClock,

    /// <summary>Hints count toward the consistency level in databases without sloppy quorums.</summary>
    HintCountsInStrictQuorum,

    /// <summary>A fallback node acknowledges hints without storing them.</summary>
    HintDroppedBeforeAck,

    /// <summary>Quorum reads are answered by a single replica.</summary>
    WeakReads,

    /// <summary>Acknowledgments are sent to peers before the log is synced.</summary>
    AckBeforeSync,

    /// <summary>A read returns data that is not yet durable.</summary>
    ReadBeforeSync,

    /// <summary>A repair gives the copied row a new version.</summary>
    RepairAssignsNewVersion,

    /// <summary>A replica acknowledges repairs and stores nothing.</summary>
    RepairNotStored,

    /// <summary>A replica gives each expiry time that it receives a new version.</summary>
    ExpiryGetsNewVersion,

    /// <summary>The tombstone with which a replica replaces an expired row gets a new version.</summary>
    ExpiryCoversMissedWrites,

    /// <summary>
    /// A late acknowledgment for a finished operation counts for the operation that has reused its slot.
    /// </summary>
    LateAckCounts,

    /// <summary>The digests of a read always match.</summary>
    DigestAlwaysMatches,

    /// <summary>The roots of Merkle trees always match.</summary>
    RootsAlwaysMatch,

    /// <summary>A replica stores a row without updating its Merkle tree leaf.</summary>
    LeafNotUpdated,

    /// <summary>A replica reports an unreadable record as not found.</summary>
    UnreadableIsNotFound,

    /// <summary>A forwarded request runs twice.</summary>
    ForwardRunTwice,

    /// <summary>
    /// A node keeps its actor ID, the part of a timestamp that identifies the process, across restarts.
    /// </summary>
    ActorReused,

    /// <summary>Tombstones are forgotten before every replica has seen them.</summary>
    TombstoneDroppedEarly,

    /// <summary>Replicas accept requests from any cluster map epoch.</summary>
    StaleEpochAccepted,

    /// <summary>While a partition moves, its new replicas count toward quorums without storing the writes.</summary>
    QuorumIgnoresNewReplicas,

    /// <summary>A voter that restarts has forgotten its vote.</summary>
    VoteForgotten,

    /// <summary>A restarted node has lost its flush watermarks, the timestamps of its last FLUSHDBs.</summary>
    FlushWatermarkForgotten,

    /// <summary>A node keeps acting as a member after it learns that it was removed.</summary>
    RemovedNotFenced,

    /// <summary>Replicas answer the read of a read-modify-write without making a promise.</summary>
    PromiseNotGiven,

    /// <summary>A write that a replica rejects because of a promise counts as applied.</summary>
    PreemptedWriteCounts,

    /// <summary>Rows are replicated without the request IDs of their updates.</summary>
    RequestIdsNotReplicated,

    /// <summary>An update gets a new request ID when it is retried at another coordinator.</summary>
    RetryGetsNewRequestId,

    /// <summary>
    /// Coordinators drop the request IDs of a key's earlier updates, although those may still be retried.
    /// </summary>
    RequestIdsDroppedEarly,

    /// <summary>Replicas store a set without its newest member.</summary>
    AddLost,

    /// <summary>Replicas keep members of a set that were removed.</summary>
    RemovalUndone,

    /// <summary>Replicas store the elements of a list in another order.</summary>
    OrderLost,

    /// <summary>Replicas keep an element that was popped from a list.</summary>
    PopForgotten,

    /// <summary>Replicas keep the old scores of a sorted set.</summary>
    StaleScoreKept,

    /// <summary>Replicas keep the old values of a hash.</summary>
    StaleFieldKept,

    /// <summary>Replicas store a stream without its newest entry.</summary>
    EntryLost,

    /// <summary>Replicas do not record that a consumer group has delivered entries.</summary>
    DeliveryForgotten,

    /// <summary>A transaction reports success, but does not write some of its keys.</summary>
    TransactionKeyUnwritten,

    /// <summary>Replicas apply only the first key of a transaction's write batch for their partition.</summary>
    WriteBatchTorn,

    /// <summary>A client that is blocked on a key is not woken when an element arrives.</summary>
    WakeUpForgotten,

    /// <summary>
    /// Replicas store only the sum of a counter that several data centers increment, and lose the separate totals that
    /// a merge needs.
    /// </summary>
    CounterTotalsCollapsed,

    /// <summary>A replica stores a document, but its index keeps the old entry.</summary>
    StaleIndexEntryKept,

    /// <summary>The replicas that a query compares always seem to agree.</summary>
    QueryDigestsAlwaysMatch,

    /// <summary>Reads of a hot key join a shared quorum read that began before they arrived.</summary>
    SharedReadJoinedLate,

    /// <summary>A scan merges the rows of a replica that was left out of tombstone collection.</summary>
    ScanNotFenced,

    /// <summary>A prefix watcher is not notified of deleted keys.</summary>
    WatchOmitsDeletes,

    /// <summary>A prefix watcher is notified of new keys, but not of changed values.</summary>
    WatchOmitsValues,

    /// <summary>The coordinator of a one-round command stores the row before a peer has accepted it.</summary>
    ProposalStoredFirst,

    /// <summary>The coordinator of a one-round command gives no promise of its own.</summary>
    ProposalNotPromised,

    /// <summary>A replica accepts a proposal although its row is newer than the base.</summary>
    ProposalBaseIgnored,

    /// <summary>
    /// A proposed row records no request IDs, so a command that falls back to two rounds is applied again.
    /// </summary>
    ProposalWithoutRequestIds,

    /// <summary>
    /// One-round commands are used with five replicas, where the coordinator and one peer are not a majority.
    /// </summary>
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

    /// <summary>A restarted node has lost its promises.</summary>
    PromiseNotLogged,

    /// <summary>
    /// A restarted node has lost its promises and reuses its actor ID, so it gives two updates the same timestamp.
    /// </summary>
    TimestampReused,

    /// <summary>A linearizable read returns a partly replicated write without writing it back to a quorum.</summary>
    ReadNotWrittenBack,

    /// <summary>A linearizable key that has expired by one node's clock is not deleted on the other replicas.</summary>
    ExpiryNotDecided,

    /// <summary>Like <see cref="QuorumIgnoresNewReplicas"/>, in a linearizable database.</summary>
    PaxosIgnoresNewReplicas,

    /// <summary>
    /// An update uses its coordinator's row as the base, and ignores newer rows on the replicas that promised.
    /// </summary>
    AcceptedRowIgnored,

    /// <summary>A wiped replica takes part in Paxos quorums before it has caught up.</summary>
    WipedReplicaVotes,

    /// <summary>A replica acknowledges that it has accepted an update before its log is synced.</summary>
    AcceptanceNotLogged,

    /// <summary>
    /// A database ignores its conflict policy. In a linearizable database, SET then skips consensus, and weak
    /// consistency levels are not raised to a quorum.
    /// </summary>
    PolicyIgnored,

    /// <summary>Replicas replace all siblings (concurrent values) of a key with the last write.</summary>
    SiblingsDropped,

    /// <summary>A replica prepares a write although its row is newer than the one that was read.</summary>
    BaseUnchecked,

    /// <summary>Like <see cref="BaseUnchecked"/>, for a key that the transaction holds.</summary>
    HeldBaseUnchecked,

    /// <summary>A replica prepares a write that is older than a version that it has promised.</summary>
    PrepareIgnoresPromise,

    /// <summary>A replica confirms a read of a row that it does not have yet.</summary>
    MinorityReadAccepted,

    /// <summary>A read-only batch is answered from local rows, whatever the replicas say.</summary>
    ReadsNotValidated,

    /// <summary>A read-only batch on several keys skips its second validation round.</summary>
    ReadsValidatedOnce,

    /// <summary>The vote of a replica that is catching up counts toward a batch's quorum.</summary>
    UnsyncedVoteCounts,

    /// <summary>A vote counts although its replica has since lost data and begun to catch up.</summary>
    WipedVoteCounts,

    /// <summary>A replica prepares a batch from an older epoch of the partition.</summary>
    StaleEpochPrepared,

    /// <summary>While a partition moves, a batch does not wait for the votes of its new replicas.</summary>
    BatchIgnoresNewReplicas,

    /// <summary>The rows of a batch lack the request IDs of their bases, so a retry runs twice.</summary>
    BatchDropsRequestIds,

    /// <summary>Replicas apply only some keys of a committed batch.</summary>
    CommittedKeyDropped,

    /// <summary>A transaction does not rewrite a held key that it only reads, although replicas disagreed.</summary>
    HeldReadNotRewritten,

    /// <summary>
    /// A coordinator resends a prepare to a restarted replica, which no longer knows which peers have lost data and
    /// caught up from it.
    /// </summary>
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

    /// <summary>After a restart, a node reuses the same commit record and starts its sequence numbers over.</summary>
    RecordReusedAfterRestart,

    /// <summary>Commit records are deleted although their coordinator still uses them.</summary>
    UsedRecordsDeleted,

    /// <summary>Commit records are deleted although a replica still waits for the outcome of a batch.</summary>
    AwaitedRecordsDeleted,

    /// <summary>An acceptor ignores its promise if repair has already brought it the proposal.</summary>
    CopiedAcceptCounts,

    /// <summary>An acceptance counts although its replica has since lost data and begun to catch up.</summary>
    WipedAcceptorCounts,

    /// <summary>A replica keeps the locks of a batch whose commit record has been reused.</summary>
    FinishedBatchKept,

    /// <summary>A move's new replicas do not count for a commit record until they are in sync.</summary>
    NewReplicaNotCounted,

    /// <summary>A recovery waits for replicas to catch up, although they wait for its locks.</summary>
    RecoveryNeedsSyncedReplicas,

    /// <summary>A connection's writes to different keys overlap.</summary>
    PipelineNotOrdered,

    /// <summary>The command after a bulk load starts when only one replica has the load's writes.</summary>
    BulkLoadOvertaken,

    /// <summary>A pipeline continues after a write whose outcome is unknown.</summary>
    PipelineOutlivesTimeout,

    /// <summary>MGET, EXISTS and pipelined reads read each key separately.</summary>
    KeysReadSeparately,

    /// <summary>MGET, EXISTS and pipelined reads return the rows that they fetched, even if validation fails.</summary>
    MultiKeyReadNotValidated,

    /// <summary>A home commits an envelope without its request record.</summary>
    RequestRecordNotWritten,

    /// <summary>Replicas prepare an envelope although its request record says that it was canceled.</summary>
    CancelledEnvelopeCommits,

    /// <summary>The sender of an unanswered envelope cancels it, although its request record has results.</summary>
    CommittedEnvelopeCancelled,

    /// <summary>A home says that an envelope has not run, although its batch may commit.</summary>
    UnknownReportedAsNotRun,

    /// <summary>A request record loses its version when its value expires.</summary>
    ExpiredRecordForgotten,

    /// <summary>A home runs an envelope although the sender has different settings or ACL rules.</summary>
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

    /// <summary>
    /// Garbage collection deletes the nodes of a paged collection's tree while the tree is still leased.
    /// </summary>
    SweepIgnoresLeases,

    /// <summary>Garbage collection deletes new tree nodes before the manifest that refers to them is stored.</summary>
    SweepIgnoresClaims,

    /// <summary>Trees that no row refers to anymore are never garbage collected.</summary>
    RetiredTreeForgotten,

    /// <summary>A shard loses the entries of its deadline queue, so expired rows stay.</summary>
    DeadlinesForgotten,

    /// <summary>A shard loses its lists of tombstones, so they are never collected.</summary>
    TombstonesForgotten,

    /// <summary>The chunks of a value that was replaced are never deleted.</summary>
    ChunksForgotten,

    /// <summary>Absent nodes are left out of a GC watermark although they can have acknowledged writes.</summary>
    CoverageIgnored,

    /// <summary>A replica that has lost its data is in sync after pulling from one peer.</summary>
    WipedReplicaRejoins,

    /// <summary>A replica that was only left out of a GC watermark catches up as if it had lost data.</summary>
    LeftOutReplicaNeedsAllPeers,

    /// <summary>APPEND changes a key that a change feed covers, without adding an entry to its outbox.</summary>
    WriteNotCaptured,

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

    /// <summary>Heartbeats do not say that their sender is distant, or that its disk is slow or has hung.</summary>
    SicknessNotReported,

    /// <summary>A replica confirms the revocation of a grant for local reads, but keeps using it.</summary>
    RevokedGrantKept,

    /// <summary>A replica uses its grants for longer than their grantor waits.</summary>
    LeaseOutlastsWait,

    /// <summary>A replica reveals a change before the holders of its grants have confirmed their revocation.</summary>
    RevocationNotAwaited,
}
