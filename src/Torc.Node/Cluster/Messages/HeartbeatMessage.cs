using Torc.Core.Membership;
using Torc.Node.Cluster.Links;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// A node's status, which <c>Heartbeats</c> sends to each peer every <c>HeartbeatIntervalMs</c>. The peer echoes it at
/// once, with the sender's time, so that the sender can measure the round trip and the peer's clock.
/// </summary>
/// <remarks>
/// <c>sent at u64 (sender's monotonic microseconds) | wall clock i64 (ms) | map epoch u64 | sync time u32
/// (microseconds, recent mean) | flags u8 (1: slow disk, 2: has hints, 4: stopping, 8: full disk, upper four bits:
/// outages) | newest level u8 | log position | catching-up bits blob | behind bits blob</c>. See
/// <see cref="LogPosition"/> for the log position. From cluster level 9 on, a blob of <see cref="LocallyInSyncBits"/> follows
/// unless it is empty and last. From level 10 on, an echo may continue with <see cref="AgreedOffsets"/>, as two i64,
/// and every heartbeat ends with <c>sickness u8 | round trip u32 (microseconds)</c>.
/// </remarks>
public readonly ref struct HeartbeatMessage
{
    private const int SlowDiskFlag = 1;
    private const int HintsFlag = 2;
    private const int StoppingFlag = 4;
    private const int FullDiskFlag = 8;
    private const int OutagesShift = 4;
    private const int OffsetsBytes = 2 * sizeof(long);

    public long SentMicros { get; init; }

    public long WallMs { get; init; }

    /// <summary>How far the cluster's time is ahead of <see cref="WallMs"/>, if the sender knows that.</summary>
    public EpochRange? AgreedOffsets { get; init; }

    /// <summary>The epoch of the newest map that all shards of the sender have adopted.</summary>
    public ulong MapEpoch { get; init; }

    /// <summary>How long replies wait for an fsync of the log at the sender.</summary>
    public long SyncMicros { get; init; }

    /// <summary>
    /// The round trip in which the sender reaches a majority of its data center. Null below cluster level 10.
    /// </summary>
    public long? RoundTripMicros { get; init; }

    /// <summary>The sender's verdict on itself. Without a round trip, only a slow disk is sent.</summary>
    public Sickness Sickness { get; init; }

    /// <summary>The sender has no space left for writes, on its disk or, without one, in its memory.</summary>
    public bool HasFullDisk { get; init; }

    /// <summary>The sender stores hints, which are writes to be delivered later to nodes that were down.</summary>
    public bool HasHints { get; init; }

    /// <summary>
    /// The sender is shutting down. It finishes its current requests, and should get no new work that another node can
    /// do.
    /// </summary>
    public bool IsStopping { get; init; }

    /// <summary>
    /// How often the sender has considered the recipient down and then up again, modulo 16. Only a change matters.
    /// Older versions send 0 and ignore these bits.
    /// </summary>
    public int Outages { get; init; }

    /// <summary>
    /// The highest <see cref="Torc.Core.Maps.ClusterLevel"/> (feature version) that the sender agrees to.
    /// </summary>
    public byte Level { get; init; }

    /// <summary>The current position of the sender's log.</summary>
    public LogPosition Log { get; init; }

    /// <summary>
    /// One bit per partition, low bit first, that is set if the sender's replica is catching up as of
    /// <see cref="MapEpoch"/>, and so does not count toward a quorum.
    /// </summary>
    public ReadOnlySpan<byte> CatchingUpBits { get; init; }

    /// <summary>
    /// A similar bitmap of the partitions that are about to drop a replica, but must first wait for the sender's
    /// replica to catch up.
    /// </summary>
    public ReadOnlySpan<byte> BehindBits { get; init; }

    /// <summary>
    /// A similar bitmap of the replicas that are in sync only within their data center, and so count only toward
    /// LOCAL_ONE and LOCAL_QUORUM.
    /// </summary>
    public ReadOnlySpan<byte> LocallyInSyncBits { get; init; }

    internal int StatusFlags => (Sickness.HasFlag(Sickness.SlowDisk) ? SlowDiskFlag : 0) | (HasHints ? HintsFlag : 0)
        | (IsStopping ? StoppingFlag : 0) | (HasFullDisk ? FullDiskFlag : 0);

    public void Write(PeerBuffer to, PeerMessageKind kind)
    {
        ByteWriter body = to.Begin(kind, PeerFrame.ControlPartition);
        body.WriteInt64(SentMicros);
        body.WriteInt64(WallMs);
        body.WriteUInt64(MapEpoch);
        body.WriteUInt32((uint)Math.Min(SyncMicros, uint.MaxValue));
        body.WriteByte(unchecked((byte)(StatusFlags | (Outages << OutagesShift))));
        body.WriteByte(Level);
        Log.Encode(body);
        body.WriteBlob(CatchingUpBits);
        body.WriteBlob(BehindBits);
        if (!LocallyInSyncBits.IsEmpty || AgreedOffsets is not null || RoundTripMicros is not null)
            body.WriteBlob(LocallyInSyncBits);
        if (AgreedOffsets is { } offsets)
        {
            body.WriteInt64(offsets.EarliestMs);
            body.WriteInt64(offsets.LatestMs);
        }
        if (RoundTripMicros is { } roundTripMicros)
        {
            body.WriteByte((byte)Sickness);
            body.WriteUInt32((uint)Math.Min(roundTripMicros, uint.MaxValue));
        }
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out HeartbeatMessage message)
    {
        var reader = new ByteReader(body);
        long sentMicros = reader.ReadInt64(), wallMs = reader.ReadInt64();
        ulong mapEpoch = reader.ReadUInt64();
        uint syncMicros = reader.ReadUInt32();
        int flags = reader.ReadByte();
        message = new HeartbeatMessage
        {
            SentMicros = sentMicros,
            WallMs = wallMs,
            MapEpoch = mapEpoch,
            SyncMicros = syncMicros,
            HasHints = (flags & HintsFlag) != 0,
            HasFullDisk = (flags & FullDiskFlag) != 0,
            IsStopping = (flags & StoppingFlag) != 0,
            Outages = flags >> OutagesShift,
            Level = reader.ReadByte(),
            Log = LogPosition.Decode(ref reader),
            CatchingUpBits = reader.ReadBlob(),
            BehindBits = reader.ReadBlob(),
            LocallyInSyncBits = reader.IsFullyRead ? default : reader.ReadBlob(),
            AgreedOffsets = reader.Remaining < OffsetsBytes ? null : new(reader.ReadInt64(), reader.ReadInt64()),
            Sickness = (Sickness)(reader.IsFullyRead ? flags & SlowDiskFlag : reader.ReadByte()),
            RoundTripMicros = reader.IsFullyRead ? null : reader.ReadUInt32(),
        };
        return reader.IsFullyRead && message.AgreedOffsets is not { WidthMs: < 0 };
    }
}
