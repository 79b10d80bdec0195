using System.Numerics;
using System.Runtime.CompilerServices;
using Torc.Core.Rows;

namespace Torc.Core.Repair;

/// <summary>A row's <see cref="RowHash"/>, or the input to compute it after the row's bytes are gone.</summary>
public struct RowHashInput
{
    internal Version Version;
    internal long ExpiryMs;
    internal ulong Hash;

    /// <summary>None if <see cref="Hash"/> is already known.</summary>
    internal RowKind Kind;
    internal bool HasExpiry;
    internal bool HasRequestIds; // whether the row records the request IDs of recent updates

    /// <summary>Captures the input for a row's hash. The parameters are those of <see cref="RowHash.Of"/>.</summary>
    // If inlined, every write would have to zero this method's large stack frame, even when Merkle trees are off.
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static void Read(ulong keyHash, in RowView row, Version watermark, out RowHashInput input)
    {
        input = default;
        if (row.IsPlainString || row.MaxVersion <= watermark || row.Large is not null || !SimpleRow.IsSimple(row.Encoded))
        {
            input.Hash = RowHash.Of(keyHash, row, watermark);
            return;
        }
        byte flags = row.Encoded[0];
        input.Version = row.MaxVersion;
        input.ExpiryMs = row.ExpiryMs;
        input.Kind = row.Kind;
        input.HasExpiry = RowCodec.HasExpiry(flags);
        input.HasRequestIds = RowCodec.HasRequestIds(flags);
    }
}

/// <summary>
/// Computes <see cref="RowHash.Of"/> for many rows at once, with vector instructions. The hash of a
/// <see cref="SimpleRow"/> (a row that a single write produced) takes about fifty multiplications, and every update
/// needs two hashes on each replica.
/// </summary>
/// <param name="sums">
/// The accumulators. Each hash is XORed into one of them no later than the next <see cref="Flush"/>.
/// </param>
public sealed class RowHashBatch(ulong[] sums)
{
    /// <summary>The batch size: a multiple of every vector length, and small enough for the L1 cache.</summary>
    private const int RowsMax = 32;

    private const int KindBits = 8;
    private const ulong KindMask = (1 << KindBits) - 1, ExpiryFlag = 1 << KindBits, RequestIdsFlag = 2 << KindBits;

    private readonly ulong[] _keyHashes = new ulong[RowsMax];
    private readonly ulong[] _stamps = new ulong[RowsMax];
    private readonly ulong[] _actors = new ulong[RowsMax];
    private readonly ulong[] _expiries = new ulong[RowsMax];
    private readonly ulong[] _shapes = new ulong[RowsMax]; // the kind and the flags
    private readonly ulong[] _cellSeeds = new ulong[RowsMax];
    private readonly int[] _targets = new int[RowsMax];
    private int _count;

    /// <summary>XORs a row's hash into the sum with the given index, now or later.</summary>
    public void Add(int target, ulong keyHash, in RowHashInput row)
    {
        if (row.Kind == RowKind.None)
        {
            sums[target] ^= row.Hash;
            return;
        }
        int index = _count++;
        _targets[index] = target;
        _keyHashes[index] = keyHash;
        _stamps[index] = row.Version.Stamp;
        _actors[index] = row.Version.ActorValue;
        _expiries[index] = (ulong)row.ExpiryMs;
        _shapes[index] = (ulong)row.Kind | (row.HasExpiry ? ExpiryFlag : 0) | (row.HasRequestIds ? RequestIdsFlag : 0);
        // A cell is a separately versioned part of a row. The hash of the value's cell starts from a seed for its type.
        _cellSeeds[index] = RowCell.ValueKeyHash(row.Kind);
        if (_count == RowsMax)
            Flush();
    }

    public void Flush()
    {
        for (int first = 0; first < _count; first += Vector<ulong>.Count)
            HashesFrom(first).CopyTo(_keyHashes, first);
        for (int index = 0; index < _count; index++)
            sums[_targets[index]] ^= _keyHashes[index];
        _count = 0;
    }

    /// <summary>
    /// Hashes one vector of rows, with the same steps as <see cref="RowView.Digest"/> and <see cref="RowHash.Of"/>.
    /// </summary>
    private Vector<ulong> HashesFrom(int first)
    {
        var stamps = new Vector<ulong>(_stamps, first);
        var actors = new Vector<ulong>(_actors, first);
        var shapes = new Vector<ulong>(_shapes, first);
        Vector<ulong> lacksExpiry = Vector.IsZero(shapes & Vector.Create(ExpiryFlag));
        Vector<ulong> lacksRequestIds = Vector.IsZero(shapes & Vector.Create(RequestIdsFlag));

        Vector<ulong> value = StableHash.Combine(StableHash.Combine(new Vector<ulong>(_cellSeeds, first), stamps), actors);
        Vector<ulong> requestIds = Vector.Create(RowCell.ValueKeyHash(RowKind.None));
        requestIds = StableHash.Combine(StableHash.Combine(requestIds, stamps), actors);

        Vector<ulong> digests = StableHash.Combine((shapes & Vector.Create(KindMask)) + Vector<ulong>.One, stamps);
        digests = StableHash.Combine(digests, actors);
        digests = StableHash.Combine(digests, Vector.AndNot(stamps, lacksExpiry));
        digests = StableHash.Combine(digests, Vector.AndNot(actors, lacksExpiry));
        digests = StableHash.Combine(digests, new Vector<ulong>(_expiries, first));
        digests = StableHash.Combine(digests, value + Vector.AndNot(requestIds, lacksRequestIds));
        digests = Vector.Max(digests, Vector<ulong>.One);
        return StableHash.Combine(StableHash.Combine(~new Vector<ulong>(_keyHashes, first), stamps), digests);
    }
}
