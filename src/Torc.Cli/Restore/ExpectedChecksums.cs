using System.Numerics;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;

namespace Torc.Cli.Restore;

/// <summary>
/// The content checksums (roots) that each database and partition of the target should have after a restore.
/// Keys keep expiring, so verification covers only the keys that outlive a future time, the <i>horizon</i>. The horizon
/// is not yet known while the backup is read. It is therefore restricted to 1, 2, 4… seconds after the start, and a
/// separate checksum is kept for the keys that expire in each of those intervals.
/// </summary>
internal sealed class ExpectedChecksums(int partitions, long beginMs, int clusterLevel = ClusterLevel.Newest)
{
    private const int FirstStepMs = 1_000;

    private readonly Dictionary<(byte Keyspace, int Partition), Dictionary<long, ContentRoot>> _byHorizon = [];

    internal ContentRoot All { get; private set; }

    internal void Add(byte keyspace, SavedValue value)
    {
        (byte, int) bucket = (keyspace, Slots.Of(value.Key) / (Slots.Count / partitions));
        if (!_byHorizon.TryGetValue(bucket, out Dictionary<long, ContentRoot>? roots))
            _byHorizon[bucket] = roots = [];
        long horizonMs = HorizonFrom(value.Head.EarliestExpiryMs(value.Bytes));
        var root = ContentRoot.Of(value, clusterLevel);
        roots[horizonMs] = roots.GetValueOrDefault(horizonMs) + root;
        All += root;
    }

    /// <summary>Returns the first horizon at or after the given time.</summary>
    internal long HorizonFrom(long wallMs)
    {
        Int128 horizonMs = beginMs + ((Int128)FirstStepMs * BitOperations.RoundUpToPowerOf2((ulong)Math.Max(((wallMs - beginMs - 1) / FirstStepMs) + 1, 1)));
        return long.CreateSaturating(horizonMs);
    }

    /// <summary>Returns the checksum of the partition's keys that outlive the horizon.</summary>
    internal ContentRoot Of(byte keyspace, int partition, long horizonMs) =>
        (_byHorizon.GetValueOrDefault((keyspace, partition)) ?? [])
            .Where(roots => roots.Key > horizonMs)
            .Aggregate(default(ContentRoot), static (sum, roots) => sum + roots.Value);
}
