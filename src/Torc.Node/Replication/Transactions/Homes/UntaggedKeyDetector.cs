// Finds the busy (contended) keys that a hash tag would make faster, and reports them to all nodes for the cluster's
// status.
//
// Contended keys that transactions use together share a route to their home, the shard that runs those transactions and
// commits them in batches. If such keys are stored on different shards or replicas, the home has to fetch rows and
// needs a second round of messages, which a common hash tag would avoid.
//
// Only keys with the same home count as used together, because a batch also contains unrelated transactions. Keys that
// already have a hash tag are ignored, because unrelated tags can get the same home by accident.
//
//   message  | UntaggedKeys | ...

using System.Buffers;
using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.Transactions.Homes;

internal sealed class UntaggedKeyDetector(ShardForHomes shard)
{
    public const int WindowMs = 2_000;

    /// <summary>
    /// Keys are reported only under sustained load: at least TransactionsMin transactions in a window, spread over at
    /// least IntervalsMin intervals. Batches are not counted instead, because slow commits produce fewer, larger
    /// batches, which would hide the worst cases.
    /// </summary>
    private const int TransactionsMin = 40, IntervalsMin = 4, IntervalMs = 200;

    private const int BatchesPerTickMax = 4, TalliesMax = 64, ReportedMax = 4;

    private static readonly SearchValues<byte> Separators = SearchValues.Create(":/.|_-"u8);

    // Keyed by home partition and by Place, the internal ID under which a database is stored. After SWAPDB, that ID
    // differs from the database number that clients use.
    private readonly Dictionary<(ushort Home, byte Place), Tally> _tallies = [];
    private long _batch, _windowEndMicros;
    private int _batchesInTick;

    /// <summary>Examines only the first few batches of a tick, so the cost does not grow with the load.</summary>
    public void OnCommitted(BatchKey[] keys, int transactions)
    {
        if (shard.Routes.IsEmpty || ++_batchesInTick > BatchesPerTickMax)
            return;
        _batch++;
        foreach (BatchKey key in keys)
        {
            if (shard.Routes.Find(key.DbKeyHash) is { IsBusy: true } route && !Slots.HasTag(key.Entry.Key))
                Count(route.Partition, key, transactions);
        }
    }

    public void OnTick()
    {
        _batchesInTick = 0;
        if (shard.Index == 0)
            shard.UntaggedKeys.RemoveExpired(shard.Now);
        if (_tallies.Count == 0 || shard.Now.MonotonicMicros < _windowEndMicros)
            return;
        List<UntaggedKeys> found =
        [
            .. _tallies.Where(static entry => entry.Value.IsSustained)
                .OrderByDescending(static entry => entry.Value.Transactions).Take(ReportedMax)
                .Select(entry => entry.Value.Describe(shard.View.Map!.StorageIds.DatabaseOf(entry.Key.Place))),
        ];
        _tallies.Clear();
        if (found.Count > 0)
            Report(found);
    }

    /// <summary>Handles a peer's report. Returns false if it is malformed.</summary>
    public bool TryHandle(ushort from, in PeerMessage message)
    {
        List<UntaggedKeys> found = [];
        for (var body = new ByteReader(message.Body); body.Remaining > 0;)
        {
            if (found.Count == ReportedMax || UntaggedKeys.Read(ref body) is not { } keys)
                return false;
            found.Add(keys);
        }
        shard.UntaggedKeys.Replace(from, message.Partition, found, shard.Now);
        return true;
    }

    private void Count(ushort home, in BatchKey key, int transactions)
    {
        if (_tallies.Count == 0)
            _windowEndMicros = shard.Deadline(WindowMs);
        if (!_tallies.TryGetValue((home, key.Entry.Keyspace), out Tally? tally))
        {
            if (_tallies.Count == TalliesMax)
                return;
            _tallies.Add((home, key.Entry.Keyspace), tally = new Tally());
        }
        tally.AddName(key.Entry.Key);
        if (tally.First.Batch != _batch)
            tally.First = (_batch, key.Partition);
        else if (tally.CountedBatch != _batch && !AreStoredTogether(tally.First.Partition, key.Partition))
            tally.CountBatch(_batch, transactions, shard.Now);
    }

    private bool AreStoredTogether(ushort left, ushort right)
    {
        ClusterMap map = shard.View.Map!;
        return shard.ShardOf(left) == shard.ShardOf(right)
            && !map.ReplicasOf(left).ContainsAnyExcept(map.ReplicasOf(right));
    }

    private void Report(List<UntaggedKeys> found)
    {
        shard.UntaggedKeys.Replace(shard.View.Self, (ushort)shard.Index, found, shard.Now);
        foreach (PeerState peer in shard.View.Map!.Level >= ClusterLevel.TransactionHomes ? shard.View.Peers : [])
        {
            if (!peer.IsUp || peer.Node.Id == shard.View.Self)
                continue;
            PeerBuffer to = shard.Outbox.Immediate(peer.Node.Id);
            ByteWriter body = to.Begin(PeerMessageKind.UntaggedKeys, (ushort)shard.Index);
            foreach (UntaggedKeys keys in found)
                keys.Write(body);
            to.End();
        }
    }

    /// <summary>The untagged keys of one home and database in the current window.</summary>
    private sealed class Tally
    {
        private readonly List<byte[]> _examples = [];
        private int _commonBytes = UntaggedKeys.NameBytesMax, _intervals;
        private long _lastInterval = -1;

        /// <summary>The last batch with any of the keys, and the partition of the first of them.</summary>
        public (long Batch, ushort Partition) First { get; set; }

        /// <summary>The last batch that had keys which are stored apart.</summary>
        public long CountedBatch { get; private set; }

        public int Transactions { get; private set; }

        public bool IsSustained => Transactions >= TransactionsMin && _intervals >= IntervalsMin;

        public void CountBatch(long batch, int transactions, Instant now)
        {
            long interval = now.MonotonicMicros / (IntervalMs * Instant.MicrosPerMs);
            _intervals += interval == _lastInterval ? 0 : 1;
            _lastInterval = interval;
            CountedBatch = batch;
            Transactions += transactions;
        }

        public void AddName(ReadOnlySpan<byte> key)
        {
            ReadOnlySpan<byte> name = key[..Math.Min(key.Length, UntaggedKeys.NameBytesMax)];
            if (_examples.Count < UntaggedKeys.ExamplesMax && !HasExample(name))
                _examples.Add(name.ToArray());
            _commonBytes = Math.Min(_commonBytes, name.CommonPrefixLength(_examples[0]));
        }

        public UntaggedKeys Describe(int database)
        {
            byte[] prefix = _examples[0][..(_examples[0].AsSpan(0, _commonBytes).LastIndexOfAny(Separators) + 1)];
            _examples.Sort(static (left, right) => left.AsSpan().SequenceCompareTo(right));
            return new UntaggedKeys(database, prefix, _examples);
        }

        private bool HasExample(ReadOnlySpan<byte> name)
        {
            foreach (byte[] example in _examples)
            {
                if (name.SequenceEqual(example))
                    return true;
            }
            return false;
        }
    }
}
