using System.Numerics;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Homes;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// Counts the routes (protocols) that a shard's writes have taken, and the outcomes of its write batches, since the
/// start. The counts are written only under the shard's lock, so a plain addition is enough. Any thread may read them.
/// </summary>
public sealed class WriteCounters
{
    /// <summary>Bucket i counts the groups of up to 2^i transactions, and the last bucket all larger ones.</summary>
    private const int GroupSizeBuckets = 12;

    private const int RoundsMax = 2;

    private readonly long[] _routes = new long[Enum.GetValues<WriteRoute>().Length];
    // By number of round trips: first for batches that write, then for read-only batches.
    private readonly long[] _commits = new long[2 * RoundsMax];
    private readonly long[] _aborts = new long[Enum.GetValues<BatchOutcome>().Length];
    private readonly long[] _groupSizes = new long[GroupSizeBuckets];
    private readonly long[] _settlements = new long[Enum.GetValues<SettlementResult>().Length];

    public IEnumerable<(string Route, long Count)> Routes =>
        Enum.GetValues<WriteRoute>().Select(route => (LabelOf(route), _routes[(int)route]));

    public IEnumerable<(string Kind, int Rounds, long Count)> Commits => _commits.Select(
        static (count, index) => (index < RoundsMax ? "write" : "read_only", (index % RoundsMax) + 1, count));

    public IEnumerable<(string Reason, long Count)> Aborts => Enum.GetValues<BatchOutcome>()
        .Where(static outcome => outcome != BatchOutcome.Committed)
        .Select(outcome => (LabelOf(outcome), _aborts[(int)outcome]));

    /// <summary>
    /// A histogram of transactions per group commit. It is not cumulative, and the last bucket has no limit.
    /// </summary>
    public IEnumerable<(long? SizeMax, long Count)> GroupSizes => _groupSizes.Select(
        static (count, bucket) => (bucket < GroupSizeBuckets - 1 ? 1L << bucket : (long?)null, count));

    public long GroupedTransactions => _routes[(int)WriteRoute.Group]; // transactions committed in shared write batches

    /// <summary>The number of holds (reservations of a key) that were granted to transactions.</summary>
    public long Holds { get; private set; }

    /// <summary>
    /// The number of envelopes sent. An envelope carries transactions to their home, the shard that runs all
    /// transactions on a set of contended keys.
    /// </summary>
    public long EnvelopesSent { get; private set; }

    /// <summary>The sent envelopes that their home returned without running any of their transactions.</summary>
    public long EnvelopesReturned { get; private set; }

    /// <summary>
    /// The sent envelopes for which the sender had to find out, without an answer from the home, whether their
    /// transactions had committed.
    /// </summary>
    public IEnumerable<(string Result, long Count)> Settlements =>
        Enum.GetValues<SettlementResult>().Select(result => (LabelOf(result), _settlements[(int)result]));

    /// <summary>Adds up the counts of a node's shards.</summary>
    public static WriteCounters Of(IEnumerable<Shard> shards)
    {
        var sum = new WriteCounters();
        foreach (WriteCounters counters in shards.Select(static shard => shard.WriteCounts))
        {
            Add(sum._routes, counters._routes);
            Add(sum._commits, counters._commits);
            Add(sum._aborts, counters._aborts);
            Add(sum._groupSizes, counters._groupSizes);
            Add(sum._settlements, counters._settlements);
            sum.Holds += counters.Holds;
            sum.EnvelopesSent += counters.EnvelopesSent;
            sum.EnvelopesReturned += counters.EnvelopesReturned;
        }
        return sum;
    }

    internal void Count(WriteRoute route, int writes = 1) => _routes[(int)route] += writes;

    /// <summary>Counts a request if it is a client's single-key write, and not background work or a commit.</summary>
    internal void Count(WriteRoute route, Request request)
    {
        if (request is { Kind: CommandKind.Write or CommandKind.ReadModifyWrite, Owner: null }
            && !RequestRouting.IsCommit(request))
            _routes[(int)route]++;
    }

    /// <summary>
    /// Counts writes from a client session, outside the shard's lock. The same route must not also be counted under the
    /// lock, where additions are not atomic.
    /// </summary>
    internal void CountFromSession(WriteRoute route, int writes = 1) =>
        Interlocked.Add(ref _routes[(int)route], writes);

    internal void CountGroup(int transactions)
    {
        _routes[(int)WriteRoute.Group] += transactions;
        int bucket = BitOperations.Log2(BitOperations.RoundUpToPowerOf2((uint)transactions));
        _groupSizes[Math.Min(bucket, GroupSizeBuckets - 1)]++;
    }

    internal void CountCommit(int rounds, bool isReadOnly) => _commits[(isReadOnly ? RoundsMax : 0) + rounds - 1]++;

    internal void CountAbort(BatchOutcome reason) => _aborts[(int)reason]++;

    internal void CountHold() => Holds++;

    internal void CountSentEnvelope() => EnvelopesSent++;

    internal void CountReturnedEnvelope() => EnvelopesReturned++;

    internal void CountSettlement(SettlementResult result) => _settlements[(int)result]++;

    private static void Add(long[] sum, long[] counts)
    {
        for (int index = 0; index < sum.Length; index++)
            sum[index] += Volatile.Read(ref counts[index]);
    }

    private static string LabelOf(Enum value) =>
        System.Text.Json.JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());
}
