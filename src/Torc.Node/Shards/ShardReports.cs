using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Commands;
using Torc.Node.Commands.PubSub;
using Torc.Node.Subscriptions;

namespace Torc.Node.Shards;

/// <summary>What a shard tells of its changes: checkers, and subscribers.</summary>
internal static class ShardReports
{
    /// <summary>A change was stamped and applied here: what a checker of promises has to see again. <paramref name="written"/> is another version when nothing was stamped.</summary>
    public static void TraceStamped(this Shard shard, Request request, Version stamp, Version written)
    {
        if (shard.Options.TracesPromises && written == stamp)
            shard.Emit(new NodeEvent(NodeEventKind.Stamped, request.Partition, stamp));
    }

    /// <summary>A write was acknowledged by so many replicas as its level asks for.</summary>
    public static void TraceLevelMet(this Shard shard, Request request, ClusterMap map, Version written, ReplicaSet counted, int required, ReplicaSet hinted = default, long ageMicros = 0)
    {
        if (shard.Options.TracesPromises && request.Kind != CommandKind.Read)
            shard.Emit(new NodeEvent(NodeEventKind.LevelMet, request.Partition, written, Replicas: counted.Bits, Count: required, Level: request.WriteLevel, Hinted: hinted.Bits, Epoch: map.Epoch) { AgeMicros = ageMicros });
    }

    /// <summary>A record of a partition cannot be read.</summary>
    public static void TellOfDamage(this Shard shard, ushort partition)
    {
        string where = shard.Store.LastDamage is { } damage ? $"damage in {damage.File} at {damage.Offset}: {damage.What}" : "damage";
        shard.Emit(new NodeEvent(NodeEventKind.DamagedRead, partition, Detail: where));
    }

    /// <summary>Subscribers are told of an acknowledged change.</summary>
    public static void Tell(this Shard shard, Request request, KeyEventList events)
    {
        if (!events.IsEmpty)
            shard.Tell(request.Keyspace, request.Key, events);
    }

    /// <summary>The same of what no request did.</summary>
    public static void Tell(this Shard shard, byte keyspace, ReadOnlySpan<byte> key, KeyEventList events)
    {
        while (!events.IsEmpty)
        {
            events = events.TakeFirst(out byte number);
            if ((KeyEvents.KindOf(number) & shard.WantedEvents) != 0)
                KeyEventRecord.Write(shard.Outbox.KeyEvents, number, shard.View.Map!.Places.NameOf(keyspace), key);
        }
    }
}
