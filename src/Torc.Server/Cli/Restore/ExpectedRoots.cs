using System.Numerics;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;

namespace Torc.Server.Cli.Restore;

/// <summary>
/// The roots that a backup gives for each keyspace and partition of the target. Keys go on expiring, so replicas are asked for those that last beyond a <i>horizon</i>,
/// which is not known while the backup is read. It is one of the times 1, 2, 4… seconds after the beginning, and the keys between two of these are added up apart.
/// </summary>
internal sealed class ExpectedRoots(int partitions, long beginMs, int level = ClusterLevel.Newest)
{
    private const int FirstStepMs = 1_000;

    private readonly Dictionary<(byte Keyspace, int Partition), Dictionary<long, ContentRoot>> _byHorizon = [];

    internal ContentRoot All { get; private set; }

    internal void Add(byte keyspace, SavedValue value)
    {
        (byte, int) place = (keyspace, Slots.Of(value.Key) / (Slots.Count / partitions));
        if (!_byHorizon.TryGetValue(place, out Dictionary<long, ContentRoot>? roots))
            _byHorizon[place] = roots = [];
        long horizonMs = HorizonFrom(value.Head.FirstEndMs(value.Bytes));
        var root = ContentRoot.Of(value, level);
        roots[horizonMs] = roots.GetValueOrDefault(horizonMs) + root;
        All += root;
    }

    /// <summary>The first horizon that is not before a time.</summary>
    internal long HorizonFrom(long wallMs)
    {
        Int128 horizonMs = beginMs + ((Int128)FirstStepMs * BitOperations.RoundUpToPowerOf2((ulong)Math.Max(((wallMs - beginMs - 1) / FirstStepMs) + 1, 1)));
        return long.CreateSaturating(horizonMs);
    }

    /// <summary>Of the keys that last beyond a horizon.</summary>
    internal ContentRoot Of(byte keyspace, int partition, long horizonMs) =>
        (_byHorizon.GetValueOrDefault((keyspace, partition)) ?? []).Where(roots => roots.Key > horizonMs).Aggregate(default(ContentRoot), static (sum, roots) => sum + roots.Value);
}
