using Torc.Core.Rows;

namespace Torc.Node.Replication.Contracts;

/// <summary>Why another node has sent an update to this one.</summary>
internal enum ForwardPurpose
{
    /// <summary>This node is the update's coordinator, or the update was not forwarded.</summary>
    Ordinary,

    /// <summary>
    /// The sender chose this node over the key's usual, more distant coordinator only for a single-round-trip commit.
    /// If that is not possible, this node must refuse the command.
    /// </summary>
    Offer,

    /// <summary>
    /// The request is a hedge, a duplicate of a write whose coordinator has stalled
    /// (<see cref="Routing.HedgedWrites"/>). It becomes ordinary when it writes.
    /// </summary>
    UnwrittenHedge,
}

/// <summary>
/// The state that a read-modify-write carries from one attempt to the next. It is separate from <see cref="Request"/>
/// because most requests need none of it, and a smaller request touches less memory.
/// </summary>
internal sealed class AttemptState
{
    // The replies of this node's attempts that the row does not record, with the attempts' versions.
    private List<(Version Attempt, byte[] Reply)>? _keptReplies;

    /// <summary>An earlier attempt may already have applied the write.</summary>
    public bool MayBeApplied { get; set; }

    /// <summary>The sender has reported that another coordinator may have applied the write.</summary>
    public bool ArrivedAsRetry { get; set; }

    public ForwardPurpose Purpose { get; set; }

    /// <summary>The version that the client's node chose for a SET (<see cref="Routing.ForwardedSets"/>).</summary>
    public Version SenderVersion { get; set; }

    /// <summary>The coordinator refuses the SET because that version is too old.</summary>
    public bool IsOutdated { get; set; }

    /// <summary>
    /// This node has sent an attempt whose reply no other node could return, or one that shared a write with such an
    /// attempt and has to stay in order with it.
    /// </summary>
    public bool MustFinishHere { get; set; }

    /// <summary>
    /// The number under which this node tracks the request as in progress, or 0 if it is not tracked.
    /// </summary>
    public ulong InProgressNumber { get; set; }

    /// <summary>
    /// This node has forwarded the request to another coordinator, where an attempt may still run after the client has
    /// its reply.
    /// </summary>
    public bool WasForwarded { get; set; }

    /// <summary>
    /// For a forwarded request, the lowest request ID that the sending (origin) node still has in progress on this key.
    /// A row stores the IDs of its updates in order to detect retries. It may drop the origin's lower IDs, except those
    /// in <see cref="ResentRequests"/>.
    /// </summary>
    public ulong FirstUnsettled { get; set; }

    /// <summary>
    /// The client asked for a consistency level local to one data center, and the coordinator has upgraded the request
    /// to an atomic update on a quorum of all replicas.
    /// </summary>
    public bool IsUpgradedToGlobalQuorum { get; set; }

    /// <summary>The command usually writes only a TTL, but this call deletes the key or has a chunked value.</summary>
    public bool WritesWholeRow { get; set; }

    /// <summary>
    /// This coordinator has already tried to commit the forwarded command in a single round trip to the replicas, and
    /// must now use full Paxos.
    /// </summary>
    public bool HasTriedOneRound { get; set; }

    /// <summary>A failed or stalled coordinator may have applied the connection's next write of the key.</summary>
    public bool MayBeOvertaken { get; set; }

    /// <summary>
    /// The partition's epoch when the first attempt began, or null if that is not known. If another node has passed a
    /// first attempt on, it is just below that node's epoch. No attempt runs with an older map
    /// (<see cref="Request.NeedsNewerMapThan"/>).
    /// </summary>
    public ulong? FirstEpoch { get; set; }

    /// <summary>An earlier operation on this node has added the command to the keyspace statistics.</summary>
    public bool IsCountedInStatistics { get; set; }

    /// <summary>The origin node's older updates that were retried, so an attempt may still be running.</summary>
    public List<ulong> ResentRequests { get; } = [];

    /// <summary>
    /// If set, the local shard runs this object, such as a transaction, instead of the request's command.
    /// </summary>
    public IShardWork? Work { get; set; }

    /// <summary>The cursor that the latest attempt of a read has opened on this shard, or 0.</summary>
    public ulong Cursor { get; set; }

    /// <summary>Keeps the reply of an attempt that is in doubt, if it is a plain write or its reply is long.</summary>
    public void KeepReply(Version attempt, ReadOnlySpan<byte> reply)
    {
        (_keptReplies ??= []).Add((attempt, reply.ToArray()));
        MustFinishHere = true;
    }

    /// <summary>Returns the reply for a <see cref="RecordedReply"/>. It is empty if it is not known.</summary>
    public ReadOnlySpan<byte> ReplyOf(ReadOnlySpan<byte> recorded)
    {
        for (int index = 0; index < _keptReplies?.Count; index++)
        {
            if (RecordedReply.IsOf(recorded, _keptReplies[index].Attempt))
                return _keptReplies[index].Reply;
        }
        return RecordedReply.ReplyOf(recorded);
    }

    public void Reset()
    {
        _keptReplies = null;
        MustFinishHere = false;
        Purpose = ForwardPurpose.Ordinary;
        SenderVersion = Version.None;
        IsOutdated = false;
        ArrivedAsRetry = false;
        HasTriedOneRound = false;
        MayBeOvertaken = false;
        FirstEpoch = null;
        IsCountedInStatistics = WritesWholeRow = false;
        MayBeApplied = IsUpgradedToGlobalQuorum = WasForwarded = false;
        Work = null;
        Cursor = 0;
        FirstUnsettled = InProgressNumber = 0;
        ResentRequests.Clear();
    }
}
