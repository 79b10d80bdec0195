using Torc.Core.Clocks;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// The commit records that one shard has created under one actor ID. A shard begins a new series when its node starts,
/// and when it has abandoned many records (<see cref="BatchIds"/>). It never returns to an earlier series, so the
/// records of a series can be deleted together (<see cref="RecordSweep"/>).
/// </summary>
internal readonly record struct RecordSeries(ulong Actor, ushort Shard)
{
    public ushort Node => new Actor(Actor).NodeId;

    /// <summary>Stands for the request records of a removed node, which are deleted in the same steps.</summary>
    public static RecordSeries OfRequestRecords(ushort node) =>
        new(Core.Clocks.Actor.Of(node, incarnation: 0).Value, Shard: ushort.MaxValue);
}
