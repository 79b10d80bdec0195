using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Repair;

/// <summary>Builds an internal read whose only purpose is its read repair.</summary>
internal static class RepairRead
{
    public static Request Create(
        CommandTable commands, ClusterMap map, byte keyspace, ReadOnlySpan<byte> key, ConsistencyLevel level,
        IRequestOwner owner)
    {
        CommandSpec spec = commands.Find(InternalCommands.ReadMetadata)!;
        var request = new Request { Spec = spec, Kind = spec.Kind, Keyspace = keyspace, Owner = owner };
        request.ReadLevel = level;
        request.Arguments.Add(spec.NameBytes);
        request.Arguments.Add(key);
        request.RouteByKey(1, map);
        return request;
    }
}
