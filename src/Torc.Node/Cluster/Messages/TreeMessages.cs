namespace Torc.Node.Cluster.Messages;

/// <summary>
/// Asks a replica for the roots of a partition's Merkle trees: <c>operation u64 | wants u8</c>. The last byte is 1 to
/// ask for the tombstone GC watermarks, and 2 to ask for promises as well. It is omitted otherwise, because older nodes
/// do not know it. The answer is a <see cref="TreeRootsReply"/>, and a <see cref="TreeNodesMessage"/> then descends
/// into a tree that differs.
/// </summary>
/// <param name="Operation">The ID of the requester's operation.</param>
/// <param name="WantsWatermarks">Whether the reply should include the GC watermarks.</param>
/// <param name="WantsPromises">Whether the highest version promised in Paxos should follow the watermarks.</param>
public readonly record struct TreeRootsMessage(ulong Operation, bool WantsWatermarks, bool WantsPromises = false)
{
    public void Write(PeerBuffer to, ushort partition)
    {
        ByteWriter body = to.Begin(PeerMessageKind.TreeRoots, partition);
        body.WriteUInt64(Operation);
        if (WantsWatermarks)
            body.WriteByte(WantsPromises ? (byte)2 : (byte)1);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out TreeRootsMessage message)
    {
        var reader = new ByteReader(body);
        ulong operation = reader.ReadUInt64();
        byte wants = reader.Remaining > 0 ? reader.ReadByte() : (byte)0;
        message = new TreeRootsMessage(operation, wants is 1 or 2, wants == 2);
        return reader.IsFullyRead;
    }
}

/// <summary>
/// The Merkle roots, one for each keyspace with rows: <c>operation u64 | in sync u8 | GC watermark u64 | proven
/// watermark u64 | promised version 16 | roots</c>. The watermarks and the version are present only if requested.
/// <c>PeerRoot</c> defines the format of a root.
/// </summary>
public readonly ref struct TreeRootsReply
{
    public ulong Operation { get; private init; }

    public bool IsInSync => Sync == SyncByte.InSync; // the replica is not catching up, so it counts toward quorums

    public bool IsLocallyInSync => Sync == SyncByte.LocallyInSync; // in sync only within its data center

    private byte Sync { get; init; }

    /// <summary>The unparsed remainder. Only the requester knows whether it begins with watermarks.</summary>
    public ReadOnlySpan<byte> Rest { get; private init; }

    public static ByteWriter Begin(
        PeerBuffer to, ushort partition, in TreeRootsMessage request, bool isInSync,
        in Torc.Core.Repair.ReplicaWatermark watermark, bool isLocallyInSync = false)
    {
        ByteWriter body = to.Begin(PeerMessageKind.TreeRootsReply, partition);
        body.WriteUInt64(request.Operation);
        body.WriteByte(SyncByte.Of(isInSync, isLocallyInSync));
        if (request.WantsWatermarks)
        {
            // The GC watermark, followed by the proven watermark (see TryReadRest).
            body.WriteUInt64(watermark.GcWatermark);
            body.WriteUInt64(watermark.ProvenLiveUpTo);
        }
        return body;
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out TreeRootsReply message)
    {
        var reader = new ByteReader(body);
        message = new TreeRootsReply
        {
            Operation = reader.ReadUInt64(),
            Sync = reader.ReadByte(),
            Rest = reader.TakeRest(),
        };
        return !reader.Failed;
    }

    /// <summary>
    /// Splits the remainder into two timestamps, which are 0 unless they were requested, and the roots. The sender may
    /// have collected its tombstones up to <c>watermark</c>. It has merged the deletes of all replicas up to
    /// <c>proven</c>, so copying an older row from it cannot resurrect a key. Merging precedes collection, so
    /// <c>proven</c> is never the lower of the two.
    /// </summary>
    public bool TryReadRest(bool hasWatermarks, out ulong watermark, out ulong proven, out ReadOnlySpan<byte> roots)
    {
        var reader = new ByteReader(Rest);
        watermark = hasWatermarks ? reader.ReadUInt64() : 0;
        proven = hasWatermarks ? reader.ReadUInt64() : 0;
        roots = reader.TakeRest();
        return !reader.Failed && watermark <= proven;
    }
}

/// <summary>
/// Asks for the children of some Merkle tree nodes of one level: <c>operation u64 | keyspace u8 | level u8 | node u32
/// ...</c>.
/// </summary>
public readonly ref struct TreeNodesMessage
{
    public ulong Operation { get; private init; }

    public byte Keyspace { get; private init; }

    public int Level { get; private init; }

    /// <summary>The indexes of the tree nodes, four bytes each.</summary>
    public ReadOnlySpan<byte> Nodes { get; private init; }

    public static void Write(PeerBuffer to, ushort partition, ulong operation, byte keyspace, int level, ReadOnlySpan<int> nodes)
    {
        ByteWriter body = to.Begin(PeerMessageKind.TreeNodes, partition);
        body.WriteUInt64(operation);
        body.WriteByte(keyspace);
        body.WriteByte((byte)level);
        foreach (int node in nodes)
            body.WriteUInt32((uint)node);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out TreeNodesMessage message)
    {
        var reader = new ByteReader(body);
        message = new TreeNodesMessage
        {
            Operation = reader.ReadUInt64(),
            Keyspace = reader.ReadByte(),
            Level = reader.ReadByte(),
            Nodes = reader.TakeRest(),
        };
        bool isBounded = message.Nodes.Length <= Torc.Core.Repair.TreeDescent.NodesPerRequestMax * sizeof(uint);
        return !reader.Failed && isBounded && message.Nodes.Length % sizeof(uint) == 0;
    }
}

/// <summary>
/// The hashes of all children of the requested nodes, in order: <c>operation u64 | answered u8 | hash u64 ...</c>. The
/// answered byte is 0 if the sender currently has no tree of that depth.
/// </summary>
public readonly ref struct TreeNodesReply
{
    public ulong Operation { get; private init; }

    public bool Answered { get; private init; }

    public ReadOnlySpan<byte> Hashes { get; private init; }

    public static void Write(PeerBuffer to, ushort partition, ulong operation, bool answered, ReadOnlySpan<byte> hashes)
    {
        ByteWriter body = to.Begin(PeerMessageKind.TreeNodesReply, partition);
        body.WriteUInt64(operation);
        body.WriteByte(answered ? (byte)1 : (byte)0);
        body.Write(hashes);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out TreeNodesReply message)
    {
        var reader = new ByteReader(body);
        message = new TreeNodesReply
        {
            Operation = reader.ReadUInt64(),
            Answered = reader.ReadByte() != 0,
            Hashes = reader.TakeRest()
        };
        return !reader.Failed;
    }
}
