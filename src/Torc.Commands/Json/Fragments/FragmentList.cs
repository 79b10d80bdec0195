using System.Runtime.InteropServices;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;

namespace Torc.Commands.Json.Fragments;

/// <summary>
/// The fragments of a document, including one command's changes so far. It is a piece table: a sequence of new
/// fragments and of ranges of the row's fragments, which stay in their order.
/// </summary>
internal sealed class FragmentList : IDisposable
{
    private readonly StoredFragments _stored;
    private List<Piece> _pieces;
    private long _collectedBytes, _searchedBytes;

    public FragmentList(StoredFragments stored)
    {
        _stored = stored;
        _pieces = [new Piece(0, stored.Count, StoredRank: 0, Bytes: null)];
    }

    public int Count => _pieces[^1].End;

    /// <summary>The cost of a <see cref="Replace"/>, in addition to its new fragments.</summary>
    public int PieceCount => _pieces.Count;

    /// <summary>The bytes that the command has parsed or kept in order to evaluate its paths.</summary>
    public long ExaminedBytes { get; set; }

    /// <summary>Collecting and searching more bytes than this throws a <see cref="LongReadException"/>.</summary>
    public long TurnBytesMax { get; set; } = long.MaxValue;

    /// <summary>The span is valid until the next fragment is read.</summary>
    public ReadOnlySpan<byte> this[int rank]
    {
        get
        {
            Piece piece = _pieces[IndexOf(rank)];
            return piece.Bytes is null ? _stored[piece.StoredRank + rank - piece.Rank] : piece.Bytes;
        }
    }

    /// <summary>Opens a row. Unless it is a <see cref="LargeRow"/>, its value is copied.</summary>
    public static FragmentList Of(scoped in RowView row)
    {
        if (row.Large is not LargeEdit edit)
            return new(row.Large is LargeRow large ? new StoredFragments(large) : new StoredFragments(row.Value));
        using var value = new ByteWriter(row.ValueLength);
        edit.WriteValue(value);
        return new(new StoredFragments(value.Written));
    }

    /// <summary>The size of a range of fragments, of which only the first and the next are read.</summary>
    public long BytesOf(int rank, int count)
    {
        long bytes = 0;
        foreach (Piece piece in Slice(rank, count))
        {
            bytes += piece.Bytes?.Length
                ?? _stored.OffsetOf(piece.StoredRank + piece.Count) - _stored.OffsetOf(piece.StoredRank);
        }
        return bytes;
    }

    /// <summary>Announces that the command is about to keep more bytes in memory. It may throw a page fault.</summary>
    public void Collect(long bytes)
    {
        _collectedBytes += bytes;
        CheckTurn();
        _stored.ReserveMemory(_collectedBytes);
    }

    /// <summary>Announces that the command is about to search bytes that it does not keep.</summary>
    public void Search(long bytes)
    {
        _searchedBytes += bytes;
        CheckTurn();
    }

    /// <summary>
    /// Like <see cref="Collect"/>, for the text of a value. A text that is longer than all bytes collected so far is
    /// usually the whole reply, and needs no room for parsing or for further growth.
    /// </summary>
    public void CollectText(long bytes)
    {
        if (bytes <= _collectedBytes)
        {
            Collect(bytes);
            return;
        }
        _collectedBytes += bytes;
        CheckTurn();
        _stored.ReserveMemoryForReply(_collectedBytes);
    }

    /// <summary>Replaces the document with a tree whose stored fragments have ranks in this list.</summary>
    public void Replace(Fragment root)
    {
        List<Piece> pieces = [];
        Add(root, pieces);
        _pieces = pieces;
    }

    /// <summary>Writes the changes as a <see cref="ValuePatch"/>, and returns the new size of all fragments.</summary>
    public long WritePatch(ByteWriter to)
    {
        var patch = new PatchWriter(to);
        int next = 0; // the first fragment of the row that has been neither kept nor replaced
        for (int at = 0; at <= _pieces.Count; at++)
        {
            int first = at;
            while (at < _pieces.Count && _pieces[at].Bytes is not null)
                at++;
            int end = at < _pieces.Count ? _pieces[at].StoredRank : _stored.Count;
            // The ancestors of a changed leaf have been rewritten, but they change only if one of their counts does.
            for (; first < at && next < end && _stored[next].SequenceEqual(_pieces[first].Bytes); next++)
                first++;
            if (first < at || next < end)
            {
                long offset = _stored.OffsetOf(next);
                ByteWriter added = patch.Splice(offset, _stored.OffsetOf(end) - offset);
                for (; first < at; first++)
                    ElementWriter.WriteBytes(added, _pieces[first].Bytes);
            }
            next = at < _pieces.Count ? end + _pieces[at].Count : end;
        }
        long bytes = _stored.OffsetOf(_stored.Count) + patch.NetBytesAdded;
        ElementWriter.WriteHeader(patch.Header(), Count);
        return bytes;
    }

    /// <summary>Writes all fragments as the value of a row.</summary>
    public void Pack(ByteWriter to)
    {
        ElementWriter.WriteHeader(to, Count);
        for (int rank = 0; rank < Count; rank++)
            ElementWriter.WriteBytes(to, this[rank]);
    }

    public void Dispose() => _stored.Dispose();

    private static void Append(List<Piece> pieces, Piece piece)
    {
        if (piece.Bytes is null && pieces is [.., { Bytes: null } last]
            && last.StoredRank + last.Count == piece.StoredRank)
            pieces[^1] = last with { Count = last.Count + piece.Count };
        else
            pieces.Add(piece with { Rank = pieces.Count == 0 ? 0 : pieces[^1].End });
    }

    private void CheckTurn()
    {
        if (_collectedBytes + _searchedBytes > TurnBytesMax)
            throw new LongReadException();
    }

    private void Add(Fragment fragment, List<Piece> pieces)
    {
        if (fragment.Bytes is null)
        {
            foreach (Piece piece in Slice(fragment.Rank, fragment.Summary.Fragments))
                Append(pieces, piece);
            return;
        }
        Append(pieces, new Piece(0, Count: 1, StoredRank: 0, fragment.Bytes));
        foreach (Fragment child in fragment.Children)
            Add(child, pieces);
    }

    private IEnumerable<Piece> Slice(int rank, int count)
    {
        for (int at = IndexOf(rank), end = rank + count; rank < end; rank = _pieces[at++].End)
        {
            Piece piece = _pieces[at];
            int storedRank = piece.StoredRank + rank - piece.Rank;
            yield return new Piece(rank, Math.Min(piece.End, end) - rank, storedRank, piece.Bytes);
        }
    }

    private int IndexOf(int rank)
    {
        ReadOnlySpan<Piece> pieces = CollectionsMarshal.AsSpan(_pieces);
        int low = 0, high = pieces.Length - 1;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (pieces[middle].End <= rank)
                low = middle + 1;
            else
                high = middle;
        }
        return low;
    }

    /// <summary>One new fragment with its bytes, or a range of the row's fragments.</summary>
    private readonly record struct Piece(int Rank, int Count, int StoredRank, byte[]? Bytes)
    {
        public int End => Rank + Count;
    }
}
