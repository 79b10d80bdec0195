namespace Torc.Node.Replication.Paxos;

/// <summary>
/// Upper bounds on the Paxos promises (commitments to reject older writes of a key) that <see cref="Promises"/> no
/// longer tracks individually, because they have expired, precede a restart, or were inherited from other replicas. One
/// bound covers many keys, so it is enforced only against updates. A new one retries with a newer timestamp, and the
/// row of an earlier one is repaired by a read (<see cref="Rows.ExpiredPromiseFence"/>).
/// </summary>
internal sealed class ExpiredPromises
{
    private const int Buckets = 1024;

    private readonly Dictionary<ushort, Version> _partitionBounds = [];
    private Version[]? _keyBounds;

    /// <summary>An upper bound on all promises given before the last restart.</summary>
    public Version OfEarlierRuns { get; set; }

    /// <summary>
    /// Returns the bound for all keys of a partition, from inherited promises and those before the restart.
    /// </summary>
    public Version Of(ushort partition) => _partitionBounds.Count == 0
        ? OfEarlierRuns
        : Version.Max(OfEarlierRuns, _partitionBounds.GetValueOrDefault(partition));

    /// <summary>Returns an upper bound on the key's promises that have expired since the restart.</summary>
    public Version OfKey(ulong keyHash) => _keyBounds is null ? Version.None : _keyBounds[keyHash % Buckets];

    /// <summary>
    /// Records an expired promise. The bound is just above it, so that a late write of the update that obtained the
    /// promise is rejected too. That write could otherwise overwrite a row that repair has stored since the expiry, and
    /// that the update never read.
    /// </summary>
    public void Add(ulong keyHash, Version promised)
    {
        ref Version bound = ref (_keyBounds ??= new Version[Buckets])[keyHash % Buckets];
        bound = Version.Max(bound, promised.Next);
    }

    public void Inherit(ushort partition, Version promised) =>
        _partitionBounds[partition] = Version.Max(_partitionBounds.GetValueOrDefault(partition), promised);
}
