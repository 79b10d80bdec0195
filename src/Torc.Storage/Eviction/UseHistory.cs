using System.Numerics;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using Torc.Storage.Memory;

namespace Torc.Storage.Eviction;

/// <summary>
/// How much keys were used, by their hash: also keys that are gone, so that one which comes back often is known for that.
/// A key's <i>worth</i> is the logarithm of its uses, each of which counts half after a half-life (Lee et al., "LRFU", 2001). One use just now is worth 0.
/// <code>
///  bucket  8 entries; a new key takes the place of the one that is worth least
///  entry   bits 7..15  fingerprint, 0: free
///          bits 0..6   worth + clock, in eighths of a half-life
/// </code>
/// The clock is part of each entry, so nothing has to be visited to make uses older. Two keys in a hundred are taken for another one: that costs hits, never a wrong answer.
/// </summary>
/// <remarks>Why not a counter in each record: it would go with the record, and a key on the verge of staying is used less often than the log turns over.</remarks>
internal sealed unsafe class UseHistory : IDisposable
{
    public const int StepsPerHalfLife = 8;

    /// <summary>32 uses within a short time.</summary>
    public const int WorthMax = 5 * StepsPerHalfLife;

    /// <summary>Also of a key that is not known.</summary>
    public const int WorthMin = WorthMax - WorthMask;

    public const int EntryBytes = sizeof(ushort);

    private const int WorthBits = 7;
    private const int WorthMask = (1 << WorthBits) - 1;
    private const uint Fingerprints = (1 << (16 - WorthBits)) - 1;
    private const int BucketEntries = 8;

    /// <summary>What one more use makes of each worth.</summary>
    private static readonly sbyte[] Used = [.. Enumerable.Range(WorthMin, WorthMask + 1).Select(static worth =>
        (sbyte)Math.Min(WorthMax, Math.Round(StepsPerHalfLife * Math.Log2(1 + Math.Pow(2, worth / (double)StepsPerHalfLife)))))];

    private NativeBuffer _table;
    private NativeBuffer? _former; // of another size: asked for keys that the table does not know
    private int _clock;

    public UseHistory(long entries) => _table = Make(entries);

    /// <summary>Each use but a key's first makes it worth one half-life: only the last one counts.</summary>
    public bool IsByRecency { get; set; }

    public long Entries => _table.Length / EntryBytes;

    public long Bytes => _table.Length + (_former?.Length ?? 0);

    /// <summary>Makes all uses an eighth of a half-life older.</summary>
    public void Age() => _clock++;

    public void Prefetch(ulong hash)
    {
        if (Sse.IsSupported)
            Sse.Prefetch0(BucketOf(_table, hash));
    }

    public void CountUse(ulong hash)
    {
        ushort* entry = Find(_table, hash);
        ushort* known = entry != null || _former == null ? entry : Find(_former, hash);
        int worth = known == null ? 0 : IsByRecency ? StepsPerHalfLife : Used[WorthOf(*known) - WorthMin];
        *(entry != null ? entry : Least(hash)) = (ushort)((FingerprintOf(hash) << WorthBits) | (uint)((worth + _clock) & WorthMask));
    }

    public int WorthOf(ulong hash)
    {
        ushort* entry = Find(_table, hash);
        if (entry == null && _former != null && (entry = Find(_former, hash)) != null)
            *Least(hash) = *entry;
        return entry == null ? WorthMin : WorthOf(*entry);
    }

    /// <summary>Entries do not have enough of their hashes to be moved. They move when their keys are asked for, until <see cref="ForgetFormer"/>.</summary>
    public void Resize(long entries)
    {
        ForgetFormer();
        (_former, _table) = (_table, Make(entries));
    }

    public void ForgetFormer()
    {
        _former?.Dispose();
        _former = null;
    }

    public void Dispose()
    {
        ForgetFormer();
        _table.Dispose();
    }

    private static NativeBuffer Make(long entries) => new(Math.Max(1, entries / BucketEntries) * BucketEntries * EntryBytes);

    private static uint FingerprintOf(ulong hash) => 1 + (((ushort)hash * Fingerprints) >> 16);

    private static ushort* BucketOf(NativeBuffer table, ulong hash) =>
        (ushort*)table.Pointer + (((hash >> 32) * ((ulong)table.Length / (BucketEntries * EntryBytes))) >> 32) * BucketEntries;

    private static ushort* Find(NativeBuffer table, ulong hash)
    {
        ushort* bucket = BucketOf(table, hash);
        uint matches = Vector128.Equals(Vector128.Load(bucket) >>> WorthBits, Vector128.Create((ushort)FingerprintOf(hash))).ExtractMostSignificantBits();
        return matches == 0 ? null : bucket + BitOperations.TrailingZeroCount(matches);
    }

    private int WorthOf(ushort entry) => ((entry - _clock - WorthMin) & WorthMask) + WorthMin;

    private ushort* Least(ulong hash)
    {
        ushort* bucket = BucketOf(_table, hash);
        ushort* least = bucket;
        for (ushort* entry = bucket; entry < bucket + BucketEntries; entry++)
        {
            if (*entry == 0)
                return entry;
            if (WorthOf(*entry) < WorthOf(*least))
                least = entry;
        }
        return least;
    }
}
