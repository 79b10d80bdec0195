
namespace Torc.Node.Replication.Repair;

/// <summary>
/// The progress and totals of a shard's repair exchanges, and the way for an operator to request a round of
/// <see cref="AntiEntropy"/>. The shard writes the figures and any thread may read them, but they do not form a
/// consistent snapshot. An exchange compares one partition with a peer, and fetches the rows that differ.
/// </summary>
/// <param name="partitions">The number of partitions in the cluster.</param>
public sealed class RepairProgress(int partitions)
{
    private readonly ulong[] _roots = new ulong[partitions];
    private readonly bool[] _hasRoot = new bool[partitions];
    private RepairRequest? _request;
    private long _exchanges, _rowsCompared, _rowsFetched, _bytesCompared, _rounds, _requestsEnded;

    /// <summary>The number of finished exchanges with a peer, for any purpose.</summary>
    public long Exchanges => Volatile.Read(ref _exchanges);

    public long RowsCompared => Volatile.Read(ref _rowsCompared);

    public long RowsFetched => Volatile.Read(ref _rowsFetched);

    /// <summary>The bytes of Merkle tree hashes and row listings received from peers.</summary>
    public long BytesCompared => Volatile.Read(ref _bytesCompared);

    /// <summary>The number of rounds that compared every partition with each of its other replicas.</summary>
    public long Rounds => Volatile.Read(ref _rounds);

    /// <summary>
    /// The number of partitions that have yet to fetch the writes that they may have missed during a restart or an
    /// outage.
    /// </summary>
    public int PartitionsMissingWrites
    {
        get => Volatile.Read(ref field);
        internal set => Volatile.Write(ref field, value);
    }

    /// <summary>The progress of the current or last background round.</summary>
    public PairTally Round { get; } = new();

    /// <summary>The progress of the current or last round that an operator requested.</summary>
    public PairTally RequestedRound { get; } = new();

    /// <summary>Whether a requested round is pending or running.</summary>
    public bool IsRequested => Volatile.Read(ref _request) is not null;

    /// <summary>The number of requested rounds that have ended.</summary>
    public long RequestsEnded => Volatile.Read(ref _requestsEnded);

    internal RepairRequest? Requested => Volatile.Read(ref _request);

    /// <summary>Requests an immediate round. Returns false if an earlier request has not ended.</summary>
    /// <param name="chosen">One flag per partition that selects it for comparison, or null for all partitions.</param>
    public bool TryRequest(IReadOnlyList<bool>? chosen) =>
        Interlocked.CompareExchange(ref _request, new RepairRequest(chosen), null) is null;

    /// <summary>
    /// Gets a recent hash of the partition's Merkle roots in all databases. It is equal on replicas that have the same
    /// versions of the same keys, and 0 for an empty partition. Returns false if it is not known yet.
    /// </summary>
    public bool TryGetRoot(int partition, out ulong root)
    {
        root = Volatile.Read(ref _roots[partition]);
        return Volatile.Read(ref _hasRoot[partition]);
    }

    internal void Publish(int partition, bool hasRoot, ulong root)
    {
        Volatile.Write(ref _roots[partition], root);
        Volatile.Write(ref _hasRoot[partition], hasRoot);
    }

    internal void RoundEnded()
    {
        if (Round.Skipped == 0)
            Volatile.Write(ref _rounds, _rounds + 1);
    }

    internal void RequestEnded()
    {
        Volatile.Write(ref _requestsEnded, _requestsEnded + 1);
        Volatile.Write(ref _request, null);
    }

    internal void ExchangeEnded(Torc.Core.Repair.PartitionExchange exchange)
    {
        Volatile.Write(ref _exchanges, _exchanges + 1);
        Volatile.Write(ref _rowsCompared, _rowsCompared + exchange.RowsCompared);
        Volatile.Write(ref _rowsFetched, _rowsFetched + exchange.RowsFetched);
        Volatile.Write(ref _bytesCompared, _bytesCompared + exchange.BytesCompared);
    }
}

/// <summary>The progress of one round, in (partition, other replica) pairs.</summary>
public sealed class PairTally
{
    private long _pairs, _done, _skipped;

    public long Pairs => Volatile.Read(ref _pairs);

    public long Done => Volatile.Read(ref _done);

    /// <summary>
    /// The pairs in <see cref="Done"/> that could not be compared, because the peer was down or a replica was not
    /// ready.
    /// </summary>
    public long Skipped => Volatile.Read(ref _skipped);

    internal void Begin(long pairs)
    {
        Volatile.Write(ref _done, 0);
        Volatile.Write(ref _skipped, 0);
        Volatile.Write(ref _pairs, pairs);
    }

    internal void Ended(bool wasCompared)
    {
        Volatile.Write(ref _done, _done + 1);
        if (!wasCompared)
            Volatile.Write(ref _skipped, _skipped + 1);
    }
}

/// <summary>A round that an operator asked for.</summary>
internal sealed class RepairRequest(IReadOnlyList<bool>? chosen)
{
    public bool Includes(int partition) => chosen is null || (partition < chosen.Count && chosen[partition]);
}
