using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Answers <see cref="InternalCommands.Count"/> from the local replica alone: the live keys of a partition in the
/// request's database, or, for each database, the live keys and those with a TTL. The argument <c>fields</c> adds a
/// third number, the hashes with field TTLs. Older nodes ignore that argument and send two numbers.
/// </summary>
/// <remarks>
/// Once all nodes support <see cref="ClusterLevel.GroupedCounts"/>, one request can count a group of partitions. Its
/// first argument is <c>fields</c>, or <c>keys</c> for the single count, and its second is
/// <c>map epoch u64 | partition u16 …</c>. The reply is the sum over the group, or <see cref="GroupRefused"/> unless
/// this shard has that version of the cluster map and an in-sync replica of each partition.
/// </remarks>
internal static class PartitionCount
{
    private const int GroupAt = 2; // the group's index among the arguments

    public static ReadOnlySpan<byte> GroupRefused => "*0\r\n"u8;

    /// <summary>The only partition that a request reads, or null if it counts a group.</summary>
    public static ushort? PartitionOf(Request request) =>
        request is { Kind: CommandKind.PartitionCount, Arguments.Count: > GroupAt } ? null : request.Partition;

    public static void AddArguments(Request request, bool isDetailed, ulong epoch, ReadOnlySpan<ushort> partitions)
    {
        if (isDetailed || partitions.Length > 1)
            request.Arguments.Add(isDetailed ? "fields"u8 : "keys"u8);
        if (partitions.Length == 1)
            return;
        using var group = new ByteWriter();
        group.WriteUInt64(epoch);
        group.Write(MemoryMarshal.AsBytes(partitions));
        request.Arguments.Add(group.Written);
    }

    public static void Write(ShardForRows shard, Request request, ByteWriter reply)
    {
        ReadOnlySpan<ushort> partitions = [request.Partition];
        if (PartitionOf(request) is null && !TryReadGroup(shard, request.Arguments[GroupAt], out partitions))
        {
            reply.Write(GroupRefused);
            return;
        }
        if (request.Arguments.Count == 1 || request.Arguments[1].Is("KEYS"u8))
        {
            reply.Integer(Sum(shard.Store, request.Keyspace, partitions).Live);
            return;
        }
        bool countsHashes = request.Arguments[1].Is("FIELDS"u8);
        reply.ArrayHeader((countsHashes ? 3 : 2) * KeyspaceSettings.UserKeyspacesMax);
        for (byte keyspace = 0; keyspace < KeyspaceSettings.UserKeyspacesMax; keyspace++)
        {
            (long live, long expiring, long hashes) = Sum(shard.Store, keyspace, partitions);
            reply.Integer(live);
            reply.Integer(expiring);
            if (countsHashes)
                reply.Integer(hashes);
        }
    }

    private static bool TryReadGroup(ShardForRows shard, ReadOnlySpan<byte> group, out ReadOnlySpan<ushort> partitions)
    {
        var from = new ByteReader(group);
        ulong epoch = from.ReadUInt64();
        partitions = MemoryMarshal.Cast<byte, ushort>(from.TakeRest());
        foreach (ushort partition in partitions)
        {
            if (partition >= shard.ClusterPartitionCount || !shard.IsReplicaOf(partition) || !shard.IsInSync(partition))
                return false;
        }
        return epoch == shard.MapEpoch;
    }

    private static (long Live, long Expiring, long Hashes) Sum(
        ShardStore store, byte keyspace, ReadOnlySpan<ushort> partitions)
    {
        long live = 0, expiring = 0, hashes = 0;
        foreach (ushort partition in partitions)
        {
            PartitionCounts counts = store.Counts(keyspace, partition);
            live += counts.Live;
            expiring += counts.WithExpiry;
            hashes += counts.WithFieldExpiry;
        }
        return (live, expiring, hashes);
    }
}
