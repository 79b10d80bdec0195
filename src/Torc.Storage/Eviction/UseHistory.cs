using System.Numerics;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using Torc.Storage.Memory;

namespace Torc.Storage.Eviction;

/// <summary>
/// Tracks how often keys are accessed, by hash. It also remembers evicted keys, so that it recognizes a key that keeps
/// coming back. A key's <i>score</i> is the logarithm of its access count, where the weight of each access halves after
/// every half-life (Lee et al., "LRFU", 2001). A single access that has just occurred scores 0.
/// <code>
///  bucket  8 entries; a new key replaces the entry with the lowest score
///  entry   bits 7..15  fingerprint, or 0 if the entry is free
///          bits 0..6   score + clock, in eighths of a half-life
/// </code>
/// Scores are stored relative to a clock, so aging touches no entries. About 2% of keys collide with another key's
/// fingerprint, which can lower the hit rate but never causes a wrong reply.
/// </summary>
/// <remarks>
/// A counter in each record would not work, because it would be lost on eviction. Eviction sweeps the log repeatedly,
/// and a key that is barely worth keeping is accessed less than once per sweep, so it would be evicted before its
/// counter could grow.
/// </remarks>
internal sealed unsafe class UseHistory : IDisposable
{
    public const int StepsPerHalfLife = 8;

    /// <summary>The highest score, which corresponds to 32 accesses within a short time.</summary>
    public const int ScoreMax = 5 * StepsPerHalfLife;

    /// <summary>The lowest score, which is also the score of an unknown key.</summary>
    public const int ScoreMin = ScoreMax - ScoreMask;

    public const int EntryBytes = sizeof(ushort);

    private const int ScoreBits = 7;
    private const int ScoreMask = (1 << ScoreBits) - 1;
    private const uint Fingerprints = (1 << (16 - ScoreBits)) - 1;
    private const int BucketEntries = 8;

    /// <summary>Maps each score to the score after one more access.</summary>
    private static readonly sbyte[] NextScore = [.. Enumerable.Range(ScoreMin, ScoreMask + 1).Select(static score =>
        (sbyte)Math.Min(ScoreMax, Math.Round(StepsPerHalfLife * Math.Log2(1 + Math.Pow(2, score / (double)StepsPerHalfLife)))))];

    private NativeBuffer _table;
    private NativeBuffer? _oldTable; // the table before the last resize, consulted on a miss
    private int _clock;

    public UseHistory(long entries) => _table = NewTable(entries);

    /// <summary>
    /// Whether to rank by recency. Every access after a key's first then sets its score to one half-life, so only the
    /// latest access matters.
    /// </summary>
    public bool IsByRecency { get; set; }

    public long Entries => _table.Length / EntryBytes;

    public long Bytes => _table.Length + (_oldTable?.Length ?? 0);

    /// <summary>Ages all accesses by an eighth of a half-life.</summary>
    public void Age() => _clock++;

    public void Prefetch(ulong hash)
    {
        if (Sse.IsSupported)
            Sse.Prefetch0(BucketOf(_table, hash));
    }

    public void CountUse(ulong hash)
    {
        ushort* entry = Find(_table, hash);
        ushort* known = entry != null || _oldTable == null ? entry : Find(_oldTable, hash);
        int score = known == null ? 0 : IsByRecency ? StepsPerHalfLife : NextScore[ScoreOf(*known) - ScoreMin];
        *(entry != null ? entry : FindVictim(hash)) = (ushort)((FingerprintOf(hash) << ScoreBits) | (uint)((score + _clock) & ScoreMask));
    }

    public int ScoreOf(ulong hash)
    {
        ushort* entry = Find(_table, hash);
        if (entry == null && _oldTable != null && (entry = Find(_oldTable, hash)) != null)
            *FindVictim(hash) = *entry;
        return entry == null ? ScoreMin : ScoreOf(*entry);
    }

    /// <summary>
    /// Switches to a table of another size. Entries store too few hash bits to be rehashed, so they migrate when their
    /// keys are looked up, until <see cref="DropOldTable"/> is called.
    /// </summary>
    public void Resize(long entries)
    {
        DropOldTable();
        (_oldTable, _table) = (_table, NewTable(entries));
    }

    public void DropOldTable()
    {
        _oldTable?.Dispose();
        _oldTable = null;
    }

    public void Dispose()
    {
        DropOldTable();
        _table.Dispose();
    }

    private static NativeBuffer NewTable(long entries) => new(Math.Max(1, entries / BucketEntries) * BucketEntries * EntryBytes);

    private static uint FingerprintOf(ulong hash) => 1 + (((ushort)hash * Fingerprints) >> 16);

    private static ushort* BucketOf(NativeBuffer table, ulong hash) =>
        (ushort*)table.Pointer + (((hash >> 32) * ((ulong)table.Length / (BucketEntries * EntryBytes))) >> 32) * BucketEntries;

    private static ushort* Find(NativeBuffer table, ulong hash)
    {
        ushort* bucket = BucketOf(table, hash);
        uint matches = Vector128.Equals(Vector128.Load(bucket) >>> ScoreBits, Vector128.Create((ushort)FingerprintOf(hash))).ExtractMostSignificantBits();
        return matches == 0 ? null : bucket + BitOperations.TrailingZeroCount(matches);
    }

    private int ScoreOf(ushort entry) => ((entry - _clock - ScoreMin) & ScoreMask) + ScoreMin;

    private ushort* FindVictim(ulong hash)
    {
        ushort* bucket = BucketOf(_table, hash);
        ushort* lowest = bucket;
        for (ushort* entry = bucket; entry < bucket + BucketEntries; entry++)
        {
            if (*entry == 0)
                return entry;
            if (ScoreOf(*entry) < ScoreOf(*lowest))
                lowest = entry;
        }
        return lowest;
    }
}
