using Torc.Node.Replication.Rows;

namespace Torc.Node.Replication.Repair;

/// <summary>
/// Runs a shard's background repair on every tick: <see cref="CatchUp"/> for replicas that have missed writes,
/// <see cref="AntiEntropy"/>, and the builder of the Merkle trees that both compare. Both work through exchanges, each
/// of which pulls one partition's differing rows from peers. Read repair is in <see cref="Quorum.ReadPhase"/>, and
/// hinted handoff is in <see cref="Hints.HintReplay"/>.
/// </summary>
internal sealed class ShardRepair
{
    /// <summary>The number of partitions whose Merkle roots are copied into the progress report per tick.</summary>
    private const int RootsPerTick = 8;

    private readonly ShardForRepair _shard;
    private readonly AntiEntropy _antiEntropy;
    private readonly TreeBuilder _builder;
    private int _nextRoot, _startsBetweenTicksLeft;
    private bool _hasExchangeEnded;

    public ShardRepair(ShardForRepair shard)
    {
        _shard = shard;
        CatchUp = new CatchUp(shard);
        PromisedRows = new PromisedRows(shard);
        RefusedWrites = new RefusedWrites(shard, CatchUp);
        Digests = new PartitionDigests(shard);
        _antiEntropy = new AntiEntropy(shard, CatchUp, Digests);
        _builder = new TreeBuilder(shard);
    }

    /// <summary>Stores fetched rows, including those that a Paxos promise on their key would reject.</summary>
    public PromisedRows PromisedRows { get; }

    public CatchUp CatchUp { get; }

    public RefusedWrites RefusedWrites { get; }

    public PartitionDigests Digests { get; }

    public RepairProgress Progress => _antiEntropy.Progress;

    /// <summary>Called on each tick once the cluster has formed.</summary>
    public void Run()
    {
        _shard.Trees.SetEnabled(_shard.View.Map!.ReplicasPerPartition > 1);
        int scale = _shard.View.Map.PartitionLimitMultiplier; // above 1 if nodes have many partitions
        _startsBetweenTicksLeft = (scale - 1) * _shard.Options.ExchangesMax;
        RefusedWrites.Run();
        StartExchanges();
        _builder.PriorityPartition = CatchUp.PartitionAwaitingTrees;
        _builder.Run();
        // Damaged log segments may be cleaned up once their lost records have been restored from other replicas.
        _shard.Store.MaySalvage = _shard.Store.HasDamage && IsDamageRepaired();
        int keyspaces = RowTrees.UsedKeyspaces(_shard.Store); // one bit for each keyspace that may have records
        for (int count = 0; count < RootsPerTick * scale; count++)
        {
            _nextRoot = (_nextRoot + 1) % _shard.ClusterPartitionCount;
            Publish((ushort)_nextRoot, keyspaces);
        }
    }

    /// <summary>
    /// Starts further exchanges after a batch of inputs, so that a node with many small partitions does not wait a tick
    /// for each. The bandwidth limit still applies.
    /// </summary>
    public void OnTurnEnding()
    {
        if (_startsBetweenTicksLeft == 0 || !_hasExchangeEnded || _shard.View.NotMemberError is not null)
            return;
        _startsBetweenTicksLeft--;
        StartExchanges();
    }

    public void OnRepairExchangeEnded(ExchangeOperation exchange)
    {
        _hasExchangeEnded = true;
        CatchUp.OnExchanged(exchange);
        if (exchange.Purpose is ExchangePurpose.Compare or ExchangePurpose.CompareTrees)
            _antiEntropy.OnExchanged(exchange.ComparedEverything);
    }

    private void StartExchanges()
    {
        _hasExchangeEnded = false;
        CatchUp.Run();
        // Start the exchanges that spread tombstones to all replicas before they are garbage collected.
        _shard.Tombstones.Participant.Run(CatchUp);
        _antiEntropy.Run();
    }

    /// <summary>
    /// Returns whether every partition has other replicas, and has caught up with them since the damage was found.
    /// </summary>
    private bool IsDamageRepaired()
    {
        for (ushort partition = 0; partition < _shard.ClusterPartitionCount; partition++)
        {
            if (_shard.IsMemberOf(partition)
                && (!_shard.IsInSync(partition) || _shard.View.Map!.MembersOf(partition).Length == 1))
                return false;
        }
        return true;
    }

    private void Publish(ushort partition, int keyspaces)
    {
        ulong combined = 0;
        bool hasRoot =
            _shard.IsReplicaOf(partition) && _shard.Trees.TryCombineRoots(partition, keyspaces, out combined);
        Progress.Publish(partition, hasRoot, combined);
    }
}
