using Torc.Node;
using Torc.Node.Replication.Repair;
using Torc.Node.Replication.Shards;

namespace Torc.Commands.Administration;

/// <summary>
/// A node's anti-entropy statistics, summed over its shards, for TORC.REPAIR STATUS, INFO and the metrics page.
/// </summary>
public sealed record RepairFigures
{
    /// <summary>Whether a repair round that an operator requested is in progress.</summary>
    public bool IsRequested { get; private set; }

    /// <summary>The number of (partition, peer replica) pairs in the current or last requested round.</summary>
    public long RequestedPairs { get; private set; }

    public long RequestedPairsDone { get; private set; }

    public long RequestedPairsSkipped { get; private set; }

    /// <summary>The number of (partition, peer replica) pairs in the automatic background round.</summary>
    public long Pairs { get; private set; }

    public long PairsDone { get; private set; }

    /// <summary>The pairs that could not be compared, because the peer was down or a replica was not ready.</summary>
    public long PairsSkipped { get; private set; }

    /// <summary>The number of finished exchanges with a peer since startup, for any kind of repair.</summary>
    public long Exchanges { get; private set; }

    public long RowsCompared { get; private set; }

    public long RowsFetched { get; private set; }

    /// <summary>The bytes of Merkle roots, tree nodes and key listings received from peers.</summary>
    public long BytesCompared { get; private set; }

    /// <summary>
    /// The rounds completed since startup. A round compares every local replica with all of its peers.
    /// </summary>
    public long Rounds { get; private set; } = long.MaxValue;

    /// <summary>The number of local replicas that are catching up, and so may lack acknowledged writes.</summary>
    public int CatchingUpReplicas { get; private set; }

    public static RepairFigures Of(TorcNode node)
    {
        var figures = new RepairFigures();
        foreach (Shard shard in node.Shards)
            figures.Add(shard.Repairs);
        if (node.View.Map is not { } map)
            return figures;
        for (int partition = 0; partition < map.PartitionCount; partition++)
            figures.CatchingUpReplicas += map.IsReplica(partition, node.View.Self) && !node.IsInSyncHere(partition) ? 1 : 0;
        return figures;
    }

    public (string Name, long Value)[] NamedValues =>
    [
        ("requested", IsRequested ? 1 : 0), ("requested_pairs", RequestedPairs), ("requested_pairs_done", RequestedPairsDone),
        ("requested_pairs_skipped", RequestedPairsSkipped), ("pairs", Pairs), ("pairs_done", PairsDone),
        ("pairs_skipped", PairsSkipped), ("exchanges", Exchanges),
        ("rows_compared", RowsCompared), ("rows_fetched", RowsFetched), ("bytes_compared", BytesCompared),
        ("rounds", Rounds), ("incomplete_partitions", CatchingUpReplicas),
    ];

    private void Add(RepairProgress progress)
    {
        IsRequested |= progress.IsRequested;
        RequestedPairs += progress.RequestedRound.Pairs;
        RequestedPairsDone += progress.RequestedRound.Done;
        RequestedPairsSkipped += progress.RequestedRound.Skipped;
        Pairs += progress.Round.Pairs;
        PairsDone += progress.Round.Done;
        PairsSkipped += progress.Round.Skipped;
        Exchanges += progress.Exchanges;
        RowsCompared += progress.RowsCompared;
        RowsFetched += progress.RowsFetched;
        BytesCompared += progress.BytesCompared;
        Rounds = Math.Min(Rounds, progress.Rounds);
    }
}
