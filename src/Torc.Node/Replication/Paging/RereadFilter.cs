using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Detects the keys whose value is read from disk more than once. Splitting a value into pages costs more than reading
/// it once, so a scan of all keys should not trigger that. The table is direct-mapped: a new key evicts the key in its
/// slot.
/// </summary>
internal sealed class RereadFilter
{
    private const int Slots = 1 << 15;

    private uint[]? _fingerprints;

    /// <summary>
    /// Records a disk read, and returns whether an earlier read had the same key. Repeated reports of the same read are
    /// ignored.
    /// </summary>
    public bool RecordAndCheckRepeat(in RecordKey key, ColdRead read)
    {
        if (read.IsCountedByOwner) // this filter has already seen the read
            return false;
        read.IsCountedByOwner = true;
        _fingerprints ??= new uint[Slots];
        uint fingerprint = (uint)(key.Hash >> 32) | 1; // never 0, which means an empty slot
        bool isKnown = _fingerprints[key.Hash % Slots] == fingerprint;
        _fingerprints[key.Hash % Slots] = fingerprint;
        return isKnown;
    }
}
