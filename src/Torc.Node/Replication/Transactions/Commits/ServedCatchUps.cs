using System.Runtime.InteropServices;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// A node that began to catch up from this shard, and how long ago: <c>node u16 | age in microseconds i64</c>.
/// </summary>
internal readonly record struct ServedCatchUp(ushort Node, long AgeMicros);

/// <summary>
/// Remembers which nodes have recently begun to catch up (copy missing data) from this shard. The shard attaches this
/// list to its votes on whether a transaction commits.
/// </summary>
/// <remarks>
/// A replica can vote, lose its disk, and catch up from a peer that has not received the same request yet. If that
/// peer's late vote completed the quorum, only one of the two would know of the request. The shard that counts the
/// votes therefore ignores a node that began to catch up after the request was sent. Only durations are compared, so
/// clocks need not agree.
/// </remarks>
internal sealed class ServedCatchUps(ShardCore shard)
{
    private readonly Dictionary<ushort, Dictionary<ushort, long>> _byPartition = [];
    private long _lastMicros;

    public bool IsEmpty => _byPartition.Count == 0;

    public static ServedCatchUp[] Read(ref ByteReader from)
    {
        int count = from.ReadUInt16();
        ServedCatchUp[] served = count == 0 ? [] : new ServedCatchUp[count];
        for (int index = 0; index < count; index++)
            served[index] = new ServedCatchUp(from.ReadUInt16(), from.ReadInt64());
        return served;
    }

    public static void Write(ByteWriter to, ServedCatchUp[] served)
    {
        to.WriteUInt16((ushort)served.Length);
        foreach (ServedCatchUp catchUp in served)
        {
            to.WriteUInt16(catchUp.Node);
            to.WriteInt64(catchUp.AgeMicros);
        }
    }

    /// <summary>Whether the node's answer to a request that this shard sent at that time may have been lost.</summary>
    public bool Invalidates(ServedCatchUp served, long sentMicros) =>
        served.Node != shard.View.Self && served.AgeMicros < shard.Now.MonotonicMicros - sentMicros;

    /// <summary>
    /// Whether catch-ups from the given time may have been forgotten, so that replies to a request of that age must not
    /// count.
    /// </summary>
    public bool IsTooOld(long micros) =>
        shard.Now.MonotonicMicros - micros > shard.Options.UpdateLifetimeMs * Instant.MicrosPerMs;

    public void Add(ushort partition, ushort node)
    {
        _lastMicros = shard.Now.MonotonicMicros;
        (CollectionsMarshal.GetValueRefOrAddDefault(_byPartition, partition, out _) ??= [])[node] = _lastMicros;
    }

    public bool HasServed(ushort partition, ushort node) =>
        _byPartition.TryGetValue(partition, out Dictionary<ushort, long>? nodes)
        && nodes.TryGetValue(node, out long micros) && !IsTooOld(micros);

    /// <summary>Each node's latest catch-up of any of these partitions.</summary>
    public ServedCatchUp[] Of(IEnumerable<ushort> partitions) => IsEmpty ? [] :
    [
        .. partitions.Where(_byPartition.ContainsKey)
            .SelectMany(partition => _byPartition[partition])
            .GroupBy(static served => served.Key, static served => served.Value)
            .Select(times => new ServedCatchUp(times.Key, shard.Now.MonotonicMicros - times.Max())),
    ];

    /// <summary>Forgets catch-ups that are older than any request whose answers are still counted.</summary>
    public void OnTick()
    {
        if (IsTooOld(_lastMicros))
            _byPartition.Clear();
    }
}
