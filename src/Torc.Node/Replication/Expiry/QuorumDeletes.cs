using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Replication.Expiry;

/// <summary>
/// The deletes of expired data that this shard coordinates. Each reads a quorum, and writes only if the merged row has
/// expired too.
/// </summary>
/// <param name="shard">The shard.</param>
/// <param name="onSucceeded">Is called for each delete that ends without an error.</param>
internal sealed class QuorumDeletes(ShardForExpiry shard, Action onSucceeded) : IRequestOwner
{
    // By a hash of database and key. A second delete of a key would only time out behind the first.
    private readonly Dictionary<ulong, ExpiredParts> _running = [];

    public int Count => _running.Count;

    public bool IsRunning(byte keyspace, ulong keyHash) =>
        _running.Count > 0 && _running.ContainsKey(Request.DbKeyHashOf(keyspace, keyHash));

    /// <summary>Starts a delete, which may end before this returns. The key must not be running.</summary>
    public void Start(in RecordKey key, ExpiredParts parts, ConsistencyLevel level)
    {
        ClusterMap map = shard.View.Map!;
        byte keyspace = key.Keyspace;
        ushort partition = key.Partition;
        ulong dbKeyHash = Request.DbKeyHashOf(keyspace, key.Hash);
        _running.Add(dbKeyHash, parts);
        if (map.Feeds.Covers(keyspace, key.Key))
        {
            // This is a transaction, which also writes the feed entry.
            shard.DivertedWrites.Expire(
                keyspace, key.Key.ToArray(), reply => OnEnded(keyspace, partition, dbKeyHash, reply));
            return;
        }
        // For a linearizable key, or a hash that still has live fields, a read removes the expired data by writing the
        // row back without it.
        bool isByRead = !parts.IsWholeKey || map.PolicyAt(keyspace) == KeyspacePolicy.Linearizable;
        CommandSpec spec = shard.Commands.Find(isByRead ? InternalCommands.ReadMetadata : InternalCommands.Expire)!;
        var request = new Request
        {
            Spec = spec,
            Kind = spec.Kind,
            Keyspace = keyspace,
            Protocol = RespProtocol.Resp2,
            WriteLevel = level,
        };
        request.Arguments.Add(spec.NameBytes);
        request.Arguments.Add(key.Key);
        request.RouteByKey(1, map);
        request.Owner = this;
        shard.RunHere(request);
    }

    public void OnEnded(Request request, ReadOnlySpan<byte> reply) =>
        OnEnded(request.Keyspace, request.Partition, request.DbKeyHash, reply);

    private void OnEnded(byte keyspace, ushort partition, ulong dbKeyHash, ReadOnlySpan<byte> reply)
    {
        _running.Remove(dbKeyHash, out ExpiredParts parts);
        if (!ReplyReader.IsError(reply))
            onSucceeded();
        if (reply is not [(byte)':', not (byte)'0', ..] || keyspace == KeyspaceSettings.SystemId)
            return;
        shard.KeyStats.CountExpiry(parts, isBySweep: true);
        shard.Emit(new NodeEvent(NodeEventKind.Expired, partition));
    }
}
