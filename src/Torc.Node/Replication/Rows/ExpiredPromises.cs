namespace Torc.Node.Replication.Rows;

/// <summary>
/// Upper bounds on the Paxos promises (commitments to reject older writes of a key) that <see cref="Promises"/> no
/// longer tracks individually, because they have expired, precede a restart, or were inherited from other replicas. One
/// bound stands for many keys, so it only forces a writer to take a newer timestamp, and never blocks a repair.
/// </summary>
internal sealed class ExpiredPromises
{
    private const int Places = 1024;

    private readonly Dictionary<ushort, Version> _ofPartitions = [];
    private Version[]? _ofKeys;

    /// <summary>An upper bound on all promises given before the last restart.</summary>
    public Version OfEarlierRuns { get; set; }

    /// <summary>
    /// Returns the bound for all keys of a partition, from inherited promises and those before the restart.
    /// </summary>
    public Version Of(ushort partition) => _ofPartitions.Count == 0 ? OfEarlierRuns : Version.Max(OfEarlierRuns, _ofPartitions.GetValueOrDefault(partition));

    /// <summary>Returns an upper bound on the key's promises that have expired since the restart.</summary>
    public Version OfKey(ulong gate) => _ofKeys is null ? Version.None : _ofKeys[gate % Places];

    /// <summary>
    /// Records an expired promise. The bound is just above it, so the update that obtained the promise is rejected too,
    /// because repair may now store data that the update has not seen.
    /// </summary>
    public void Add(ulong gate, Version promised)
    {
        ref Version place = ref (_ofKeys ??= new Version[Places])[gate % Places];
        place = Version.Max(place, promised.Next);
    }

    public void Inherit(ushort partition, Version promised) => _ofPartitions[partition] = Version.Max(_ofPartitions.GetValueOrDefault(partition), promised);
}
