using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;

namespace Torc.Commands.Restore;

/// <summary>Computes the <see cref="ContentRoot"/> of one key after another. Values may come in pieces.</summary>
/// <remarks>
/// A cluster that can page collections to disk may reorder a hash or a set at any time. In such a cluster, the value is
/// hashed as the sum of its elements' hashes, unless it has field TTLs without an index. A cluster that may still
/// contain older nodes hashes the value's bytes, as those nodes do.
/// </remarks>
internal sealed class ContentHasher
{
    private readonly XxHash128 _hash = new();
    private readonly List<byte> _partialElement = []; // an element that continues in the next piece
    private RowKind _kind;
    private Phase _phase;
    private UInt128 _sum;

    private enum Phase
    {
        Bytes,
        Header,
        Elements,
    }

    /// <param name="key">The key's name.</param>
    /// <param name="head">Its metadata.</param>
    /// <param name="level">The cluster level (feature version), which selects how hashes and sets are hashed.</param>
    public void Begin(ReadOnlySpan<byte> key, in ValueHead head, int level)
    {
        byte[] encoded = head.Encode();
        Span<byte> lengths = stackalloc byte[sizeof(int) + 1];
        BinaryPrimitives.WriteInt32LittleEndian(lengths, key.Length);
        lengths[^1] = (byte)encoded.Length;
        _hash.Reset();
        _hash.Append(lengths);
        _hash.Append(key);
        _hash.Append(encoded);
        _kind = head.Kind;
        // NameOrder is the order of elements on disk, and applies to hashes and sets.
        _phase = level >= ClusterLevel.PagedRows && NameOrder.AppliesTo(_kind) ? Phase.Header : Phase.Bytes;
        _sum = 0;
        _partialElement.Clear();
    }

    /// <summary>The first piece must contain the value's whole header.</summary>
    public void Append(ReadOnlySpan<byte> piece)
    {
        if (_phase == Phase.Header)
        {
            _phase = piece.IsEmpty || ElementReader.HasUnindexedExpiries(piece) ? Phase.Bytes : Phase.Elements;
            piece = _phase == Phase.Bytes ? piece : piece[ValuePatch.HeaderBytesOf(_kind, piece)..];
        }
        if (_phase == Phase.Bytes)
        {
            _hash.Append(piece);
        }
        else if (_partialElement.Count == 0)
        {
            _partialElement.AddRange(piece[AddElements(piece)..]);
        }
        else
        {
            _partialElement.AddRange(piece);
            _partialElement.RemoveRange(0, AddElements(CollectionsMarshal.AsSpan(_partialElement)));
        }
    }

    public ContentRoot End()
    {
        if (_phase == Phase.Elements)
        {
            Span<byte> sum = stackalloc byte[2 * sizeof(ulong)];
            BinaryPrimitives.WriteUInt128LittleEndian(sum, _sum);
            _hash.Append(sum);
            _hash.Append(CollectionsMarshal.AsSpan(_partialElement));
        }
        return new ContentRoot(1, _hash.GetCurrentHashAsUInt128());
    }

    /// <summary>Hashes the complete elements, and returns the number of bytes consumed.</summary>
    private int AddElements(ReadOnlySpan<byte> packed)
    {
        int used = 0;
        for (int length; (length = PackedElements.FirstLength(_kind, packed[used..])) > 0; used += length)
            _sum += XxHash128.HashToUInt128(packed.Slice(used, length));
        return used;
    }
}
