using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// The action that a <see cref="PrepareMessage"/> requests. The numbers are part of the wire and log formats.
/// </summary>
internal enum PrepareMode : byte
{
    /// <summary>Validate the keys of a read-only batch, without locking or logging.</summary>
    Validate = 1,

    /// <summary>Validate, lock and log the keys.</summary>
    Lock = 2,

    /// <summary>
    /// Like <see cref="Lock"/>, and accept the commit if all keys are valid. The coordinator has prepared every key
    /// itself, so one more replica completes the majority.
    /// </summary>
    LockAndCommit = 3,

    /// <summary>
    /// Like <see cref="Lock"/>, and also send the vote to peers in the same site (data center), so that they can accept
    /// the commit without another round trip to the coordinator (<see cref="SiteCommit"/>).
    /// </summary>
    LockAndReport = 4,
}

/// <summary>
/// A part of a write batch: keys that one shard of one node stores. The answer is a <see cref="VoteMessage"/>.
/// <code>
/// batch ID | part u16 | mode u8 | attempt u8 | recovery delay ms u32 | record epoch u64 | priority 16
///     | slow attempts u8 | other parts' bytes u32 | count u32 | keys | site parts u16, only for LockAndReport
/// </code>
/// </summary>
/// <param name="Batch">The batch.</param>
/// <param name="Part">The number of this part within the batch.</param>
/// <param name="Mode">What the replica does with the keys.</param>
/// <param name="Attempt">How often the batch's transactions have been aborted.</param>
/// <param name="RecoveryDelayMs">The value of <see cref="RecoveryDelayMsFor"/> on a first attempt.</param>
/// <param name="RecordEpoch">
/// The epoch, in the coordinator's map, of the partition that stores the batch's outcome (its commit record).
/// </param>
/// <param name="Priority">
/// A timestamp that gives the batch's age. If it is set, the batch yields to older work that is queued for its keys
/// (<see cref="KeyClaims"/>).
/// </param>
/// <param name="Keys">The keys of this part, at least one.</param>
internal sealed record PrepareMessage(
    BatchId Batch,
    ushort Part,
    PrepareMode Mode,
    byte Attempt,
    uint RecoveryDelayMs,
    ulong RecordEpoch,
    Version Priority,
    BatchKey[] Keys)
{
    private const int BackoffShiftMax = 4;

    /// <summary>How many earlier attempts were aborted for holding their locks too long.</summary>
    public byte SlowAttempts { get; init; }

    /// <summary>The size of the batch's other parts for the same shard.</summary>
    public uint OtherPartsBytes { get; init; }

    /// <summary>The number of parts in the receiver's site that must report before the commit is accepted.</summary>
    public ushort SiteParts { get; init; }

    /// <summary>
    /// How long the batch's locks may block other requests before the replica decides the outcome without the
    /// coordinator (a recovery), which may abort the batch. The time doubles with each slow attempt, so that a slow
    /// coordinator commits eventually. For a stalled (unresponsive) coordinator, the doubling starts only after several
    /// attempts: that node is probably frozen, but may just be overloaded.
    /// </summary>
    public long RecoveryDelayMsFor(bool isCoordinatorStalled)
    {
        int ignoredAttempts = isCoordinatorStalled ? BackoffShiftMax : 0;
        return (long)RecoveryDelayMs << Math.Clamp(SlowAttempts - ignoredAttempts, 0, BackoffShiftMax);
    }

    /// <summary>Returns null if the bytes are malformed.</summary>
    public static PrepareMessage? Read(ReadOnlySpan<byte> body)
    {
        var from = new ByteReader(body);
        var header = new PrepareMessage(
            BatchId.Read(ref from), from.ReadUInt16(), (PrepareMode)from.ReadByte(), from.ReadByte(),
            from.ReadUInt32(), from.ReadUInt64(), from.ReadVersion(), []);
        byte slowAttempts = from.ReadByte();
        uint otherBytes = from.ReadUInt32(), count = from.ReadUInt32();
        if (count == 0 || count > from.Remaining / BatchKey.HeaderBytes || !Enum.IsDefined(header.Mode))
            return null;
        var keys = new BatchKey[count];
        for (int index = 0; index < keys.Length; index++)
        {
            if (!BatchKey.TryRead(ref from, out keys[index]))
                return null;
        }
        ushort siteParts = header.Mode == PrepareMode.LockAndReport ? from.ReadUInt16() : default;
        return from.IsFullyRead
            ? header with { Keys = keys, SlowAttempts = slowAttempts, OtherPartsBytes = otherBytes, SiteParts = siteParts }
            : null;
    }

    public void Write(ByteWriter to)
    {
        Batch.Write(to);
        to.WriteUInt16(Part);
        to.WriteByte((byte)Mode);
        to.WriteByte(Attempt);
        to.WriteUInt32(RecoveryDelayMs);
        to.WriteUInt64(RecordEpoch);
        to.WriteVersion(Priority);
        to.WriteByte(SlowAttempts);
        to.WriteUInt32(OtherPartsBytes);
        to.WriteUInt32((uint)Keys.Length);
        foreach (ref readonly BatchKey key in Keys.AsSpan())
            key.Write(to);
        if (Mode == PrepareMode.LockAndReport)
            to.WriteUInt16(SiteParts);
    }
}
