// The first bytes that each side of a link sends in the LinkHandshake:
//
//   | magic "TORCPEER" | protocol u16 | bytes u16 | node u16 | process id u32 | cluster id u64 | birth u64 |
//   | settings digest u64 | incarnation u64 | oldest level u8 | newest level u8 | cluster's level u8 |
//   | flags u8 (1: has secret, 2: log may lack writes) | nonce 16 | recovered offset i64 |
//   | log position of the other node | earlier runs u8, then that many log runs | port for cluster clients u16 |
//   | optional: Sentinel port u16 (0: none), start time i64 | optional: failover ID u64 |
//   | optional: Sentinel replica port u16 | additions of later versions | crc32c u32 |
//
// The field "bytes" is the length of the whole greeting, and the checksum covers everything before it. A later version
// adds its fields before the checksum, and an earlier version skips them. A peer is refused before any frame is read if
// it has a different protocol, cluster, first nodes or settings, or no cluster level in common. The node's full
// description and its map follow in a Greeting message of the control plane.

using System.Buffers.Binary;
using Torc.Core.Maps;

namespace Torc.Node.Cluster.Links;

/// <summary>The identity that a node claims when a link opens.</summary>
/// <param name="Node">The sender's node ID, or <see cref="NodeInfo.NoId"/> if it has not joined yet.</param>
/// <param name="ProcessId">The sender's process ID, for error messages.</param>
/// <param name="SettingsDigest">A hash of the settings that must be identical on all initial nodes.</param>
/// <param name="Incarnation">The ID of the sender's run, which is new at every start of the process.</param>
/// <param name="Nonce">A random number for each connection, so that a proof of the secret cannot be replayed.</param>
/// <param name="HasSecret">
/// Whether the sender has a cluster secret. If so, both sides must prove that they know it.
/// </param>
public sealed record PeerGreeting(
    ushort Node, int ProcessId, ulong SettingsDigest, ulong Incarnation, UInt128 Nonce = default, bool HasSecret = false)
{
    /// <summary>
    /// The format version of greetings, proofs of the secret, and frames. The cluster level, a feature version that all
    /// members agree on, governs the messages inside the frames.
    /// </summary>
    public const ushort ProtocolVersion = 5;

    /// <summary>The length of a greeting from the first release with this protocol version.</summary>
    public const int BytesMin = 106;

    /// <summary>The maximum length of a greeting, including the fields that later releases may add.</summary>
    public const int BytesMax = 512;

    private const int VersionEnd = 10;
    private const int HeadBytes = 12;
    private const int SecretFlag = 1;
    private const int DistrustsLogFlag = 2; // encodes LogMayLackWrites

    /// <summary>How messages refer to the node.</summary>
    public string Name => Node == NodeInfo.NoId ? "a node that has not joined yet" : $"node {Node}";

    /// <summary>The ID of the sender's cluster, or 0 if it is not a member yet.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>The random ID of the sender's data directory.</summary>
    public ulong Birth { get; init; }

    /// <summary>The lowest <see cref="ClusterLevel"/> that the sender supports.</summary>
    public byte OldestLevel { get; init; } = ClusterLevel.Oldest;

    /// <summary>The highest cluster level that the sender supports and is configured to allow.</summary>
    public byte NewestLevel { get; init; } = ClusterLevel.Newest;

    /// <summary>The current level of the sender's cluster, or 0 if it is not a member yet.</summary>
    public byte LevelOfCluster { get; init; }

    /// <summary>
    /// The sender's current run and the earlier runs that its log records, with their recovered offsets summed over the
    /// shards.
    /// </summary>
    public LogRuns Runs { get; init; } = new(new LogRun(Incarnation, 0));

    /// <summary>
    /// Whether the sender assumes that its recovered log may lack writes, so that each of its replicas must catch up
    /// before it counts as in sync.
    /// </summary>
    public bool LogMayLackWrites { get; init; }

    /// <summary>
    /// The last log position that the recipient, in its current or an earlier run, reported to the sender.
    /// </summary>
    public LogPosition LogOfPeer { get; init; }

    /// <summary>
    /// The advertised port for Redis Cluster clients, or 0 if there is none or an old release omits it.
    /// </summary>
    public int ClusterPort { get; init; }

    /// <summary>
    /// The sender's port for Redis Sentinel clients and its start time, or null if it has no such port.
    /// </summary>
    public SentinelInfo? Sentinel { get; init; }

    /// <summary>
    /// Identifies the data center failovers that the sender's map records (<see cref="FailoverHistory.Id"/>).
    /// </summary>
    public ulong FailoverId { get; init; }

    public void Encode(ByteWriter to)
    {
        int start = to.Length;
        to.Write("TORCPEER"u8);
        to.WriteUInt16(ProtocolVersion);
        int length = BytesMin + sizeof(byte) + Runs.Earlier.Length * LogRun.Bytes + sizeof(ushort);
        SentinelInfo? sentinel = Sentinel ?? (FailoverId == 0 ? null : new SentinelInfo(Port: 0, StartedMs: 0));
        int replicaPort = Sentinel?.ReplicaPort ?? 0;
        bool hasFailoverId = FailoverId != 0 || replicaPort != 0;
        length += (sentinel is null ? 0 : SentinelInfo.Bytes) + (hasFailoverId ? sizeof(ulong) : 0)
            + (replicaPort == 0 ? 0 : sizeof(ushort));
        to.WriteUInt16((ushort)length);
        to.WriteUInt16(Node);
        to.WriteUInt32((uint)ProcessId);
        to.WriteUInt64(ClusterId);
        to.WriteUInt64(Birth);
        to.WriteUInt64(SettingsDigest);
        to.WriteUInt64(Incarnation);
        to.WriteByte(OldestLevel);
        to.WriteByte(NewestLevel);
        to.WriteByte(LevelOfCluster);
        to.WriteByte((byte)((HasSecret ? SecretFlag : 0) | (LogMayLackWrites ? DistrustsLogFlag : 0)));
        to.WriteUInt64((ulong)Nonce);
        to.WriteUInt64((ulong)(Nonce >> 64));
        to.WriteInt64(Runs.Newest.RecoveredOffset);
        LogOfPeer.Encode(to);
        to.WriteByte((byte)Runs.Earlier.Length);
        foreach (LogRun run in Runs.Earlier)
            run.Encode(to);
        to.WriteUInt16((ushort)ClusterPort);
        sentinel?.Encode(to);
        if (hasFailoverId)
            to.WriteUInt64(FailoverId);
        if (replicaPort != 0)
            to.WriteUInt16((ushort)replicaPort);
        to.WriteUInt32(Crc32C.Compute(to.Written[start..]));
    }

    /// <summary>
    /// Returns the length of the greeting that begins with <paramref name="bytes"/>, or the length of the header if the
    /// header is still incomplete.
    /// </summary>
    public static int LengthOf(ReadOnlySpan<byte> bytes) => bytes.Length < HeadBytes
        ? HeadBytes
        : Math.Clamp((int)BinaryPrimitives.ReadUInt16LittleEndian(bytes[VersionEnd..]), BytesMin, BytesMax);

    /// <summary>
    /// Decodes a greeting, or returns null with a short reason in <paramref name="problem"/>. The reason is empty if
    /// the input is a valid prefix of a greeting. The magic and the version are checked before the rest arrives,
    /// because another protocol may never send enough bytes, and its sender should still get an error.
    /// </summary>
    public static PeerGreeting? TryDecode(ReadOnlySpan<byte> bytes, out string problem)
    {
        problem = "not a Torc handshake";
        var reader = new ByteReader(bytes);
        ReadOnlySpan<byte> magic = "TORCPEER"u8;
        if (!magic.StartsWith(bytes[..Math.Min(bytes.Length, magic.Length)]))
            return null;
        problem = "";
        if (bytes.Length < VersionEnd)
            return null;
        reader.Take(magic.Length);
        ushort version = reader.ReadUInt16();
        if (version != ProtocolVersion)
        {
            problem = $"peer protocol version {version}; this node speaks {ProtocolVersion}";
            return null;
        }
        int length = LengthOf(bytes);
        if (bytes.Length < length)
            return null;
        problem = "the handshake has a wrong checksum";
        if (reader.ReadUInt16() != length
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[(length - sizeof(uint))..])
            != Crc32C.Compute(bytes[..(length - sizeof(uint))]))
            return null;
        PeerGreeting greeting = Decode(ref reader, out int flags);
        bool isValid = flags <= (SecretFlag | DistrustsLogFlag) && greeting.OldestLevel <= greeting.NewestLevel && reader.Remaining >= sizeof(uint);
        problem = isValid ? "" : "the handshake has invalid fields";
        return isValid ? greeting : null;
    }

    private static PeerGreeting Decode(ref ByteReader reader, out int flags)
    {
        ushort node = reader.ReadUInt16();
        int processId = (int)reader.ReadUInt32();
        ulong clusterId = reader.ReadUInt64(), birth = reader.ReadUInt64();
        ulong digest = reader.ReadUInt64();
        ulong incarnation = reader.ReadUInt64();
        byte oldest = reader.ReadByte(), newest = reader.ReadByte(), ofCluster = reader.ReadByte();
        flags = reader.ReadByte();
        ulong low = reader.ReadUInt64(), high = reader.ReadUInt64();
        long recoveredOffset = reader.ReadInt64();
        LogPosition logOfPeer = LogPosition.Decode(ref reader);
        var greeting = new PeerGreeting(
            node, processId, digest, incarnation, new UInt128(high, low), (flags & SecretFlag) != 0)
        {
            ClusterId = clusterId,
            Birth = birth,
            OldestLevel = oldest,
            NewestLevel = newest,
            LevelOfCluster = ofCluster,
            LogMayLackWrites = (flags & DistrustsLogFlag) != 0,
            LogOfPeer = logOfPeer,
            Runs = DecodeRuns(ref reader, new LogRun(incarnation, recoveredOffset)),
            ClusterPort = reader.Remaining >= sizeof(ushort) + sizeof(uint) ? reader.ReadUInt16() : 0,
            Sentinel = reader.Remaining >= SentinelInfo.Bytes + sizeof(uint) ? SentinelInfo.Decode(ref reader) : null,
            FailoverId = reader.Remaining >= sizeof(ulong) + sizeof(uint) ? reader.ReadUInt64() : 0,
        };
        return greeting.Sentinel is { } sentinel && reader.Remaining >= sizeof(ushort) + sizeof(uint)
            ? greeting with { Sentinel = sentinel with { ReplicaPort = reader.ReadUInt16() } }
            : greeting;
    }

    /// <summary>Decodes the earlier runs, which the first release with this protocol version does not send.</summary>
    private static LogRuns DecodeRuns(ref ByteReader reader, LogRun newest)
    {
        int earlier = reader.Remaining > sizeof(uint) ? Math.Min((int)reader.ReadByte(), LogRuns.CountMax - 1) : 0;
        var runs = new LogRun[earlier + 1];
        for (int index = 0; index < earlier; index++)
            runs[index] = LogRun.Decode(ref reader);
        runs[^1] = newest;
        return new LogRuns(runs);
    }
}
