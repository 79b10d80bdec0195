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

    /// <summary>A key that a unit of commands holds is held for another one, too.</summary>
    HoldGrantedTwice,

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

    /// <summary>A pipelined command is forwarded while an earlier one on its key is still proposed.</summary>
    ProposalOvertaken,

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
}
