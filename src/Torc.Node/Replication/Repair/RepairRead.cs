using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Repair;

/// <summary>Builds an internal read whose only purpose is its read repair.</summary>
internal static class RepairRead
{
    /// <summary>A read cannot rewrite a row of the system keyspace, so that is left to anti-entropy.</summary>
    public static bool Supports(byte keyspace) => keyspace < KeyspaceSettings.DataKeyspacesMax;

    public static Request Create(ShardCore shard, CommandTable commands, in RecordKey key, IRequestOwner owner)
    {
        CommandSpec spec = commands.Find(InternalCommands.ReadMetadata)!;
        var request = new Request { Spec = spec, Kind = spec.Kind, Keyspace = key.Keyspace, Owner = owner };
        // A row that was written at a low consistency level may be on one replica only.
        request.ReadLevel = CanAskAll(shard, key.Partition) ? ConsistencyLevel.All : ConsistencyLevel.Quorum;
        request.Arguments.Add(spec.NameBytes);
        request.Arguments.Add(key.Key);
        request.RouteByKey(1, shard.View.Map!);
        return request;
    }

    private static bool CanAskAll(ShardCore shard, ushort partition)
    {
        foreach (ushort node in shard.View.Map!.MembersOf(partition))
        {
            if (node != shard.View.Self && !(shard.View.IsUp(node) && shard.View.IsPeerInSync(node, partition)))
                return false;
        }
        return true;
    }
}
