using System.Runtime.InteropServices;

namespace Torc.Commands.Sketches.TopK;

/// <summary>
/// The k most frequent items of a top-k list, as a binary min-heap by count. Ties are ordered as in RedisBloom, because
/// they decide which item is expelled next.
/// </summary>
internal ref struct TopKHeap(BlockRow row, int k)
{
    /// <summary>How many fingerprints can be compared in the time of one step.</summary>
    private const int FingerprintsPerStep = 256;

    private readonly BlockRow _row = row;

    /// <summary>A copy for searching, which is read when it is first needed.</summary>
    private uint[]? _fingerprints;

    public readonly uint CountMin => CountAt(0);

    public readonly uint FingerprintAt(int place) => _row.WordAt(place);

    public readonly uint CountAt(int place) => _row.WordAt(k + place);

    public readonly bool IsFree(int place) => _row.Element(1 + place).IsEmpty;

    public readonly ReadOnlySpan<byte> ItemAt(int place) => _row.Element(1 + place) is [.. var item, _] ? item : [];

    /// <summary>Returns the place of an item, or -1.</summary>
    public int Find(scoped ReadOnlySpan<byte> item, uint fingerprint, StepBudget budget)
    {
        if (_fingerprints is null)
        {
            _fingerprints = new uint[k];
            _row.CopyTo(0, MemoryMarshal.AsBytes(_fingerprints.AsSpan()));
        }
        budget.Spend(k / FingerprintsPerStep);
        int place = k;
        do
        {
            budget.Spend(1);
            place = _fingerprints.AsSpan(0, place).LastIndexOf(fingerprint);
        }
        while (place >= 0 && (IsFree(place) || !ItemAt(place).SequenceEqual(item)));
        return place;
    }

    /// <summary>Puts an item at a place, and moves it down past items with lower counts.</summary>
    public readonly void Replace(int start, scoped ReadOnlySpan<byte> item, uint fingerprint, uint count)
    {
        int place = start;
        for (int child; (child = (2 * place) + 1) < k; place = child)
        {
            if (child + 1 < k && CountAt(child + 1) < CountAt(child))
                child++;
            uint childCount = CountAt(child);
            if (childCount > count || (childCount == count && place != start))
                break;
            Set(place, _row.Element(1 + child).ToArray(), FingerprintAt(child), childCount);
        }
        Set(place, [.. item, 0], fingerprint, count);
    }

    private readonly void Set(int place, byte[] element, uint fingerprint, uint count)
    {
        _row.SetElement(1 + place, element);
        _row.SetWord(place, fingerprint);
        _row.SetWord(k + place, count);
        _fingerprints?[place] = fingerprint;
    }
}
