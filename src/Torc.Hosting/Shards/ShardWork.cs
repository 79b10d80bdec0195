using Torc.Hosting.Peers;
using Torc.Hosting.Turns;
using Torc.Node.Cluster.Control;
using Torc.Storage;

namespace Torc.Hosting.Shards;

internal enum ShardWorkKind
{
    /// <summary>A chain of request batches, in order.</summary>
    Requests,

    /// <summary>A frame from a peer. The shard handles only the messages for its own partitions.</summary>
    Frame,

    /// <summary>A completed read from disk.</summary>
    ColdRead,

    /// <summary>A new view of the cluster.</summary>
    View,

    Tick,

    /// <summary>
    /// Lets waiting work continue, for example after a flush or a maintenance task has made space in the log.
    /// </summary>
    Progress,
}

/// <summary>One input of a shard.</summary>
internal readonly record struct ShardWork(ShardWorkKind Kind, object? Payload)
{
    internal static ShardWork Tick => new(ShardWorkKind.Tick, null);

    internal static ShardWork Progress => new(ShardWorkKind.Progress, null);

    internal static ShardWork Of(RequestBatch batch) => new(ShardWorkKind.Requests, batch);

    internal static ShardWork Of(ReceivedFrame frame) => new(ShardWorkKind.Frame, frame);

    internal static ShardWork Of(ColdRead read) => new(ShardWorkKind.ColdRead, read);

    internal static ShardWork Of(ClusterView view) => new(ShardWorkKind.View, view);
}
