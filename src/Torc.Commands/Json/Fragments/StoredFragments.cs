using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Json.Fragments;

/// <summary>The fragments in a row, by rank. Reading one of a paged row may throw a page fault.</summary>
internal sealed class StoredFragments : IDisposable
{
    private readonly LargeRow? _large;
    private readonly ByteWriter? _packed; // a copy of a value that is in one piece, without its header
    private readonly List<int> _offsets = [];
    private readonly RankReader? _snapshot;
    private readonly long _snapshotEnd;

    public StoredFragments(LargeRow large)
    {
        _large = large;
        Count = large.Count;
    }

    /// <summary>Opens the snapshot of a row, whose content ends at an offset.</summary>
    public StoredFragments(RankReader snapshot, int count, long end)
    {
        _snapshot = snapshot;
        _snapshotEnd = end;
        Count = count;
    }

    public StoredFragments(ReadOnlySpan<byte> value)
    {
        var fragments = new ElementReader(RowKind.JsonFragments, value, wallMs: 0);
        int start = fragments.NextOffset;
        _packed = new ByteWriter(value.Length);
        _packed.Write(value[start..]);
        _offsets.Add(0);
        while (fragments.MoveNext())
            _offsets.Add(fragments.NextOffset - start);
        Count = _offsets.Count - 1;
    }

    public int Count { get; }

    /// <summary>The span is valid until the next fragment is read.</summary>
    public ReadOnlySpan<byte> this[int rank] => _large is null
        ? PackedElements.Read(RowKind.JsonFragments, PackedFrom(rank)).Name
        : _large.ElementAt(rank);

    /// <summary>The offset of a fragment in a <see cref="ValuePatch"/>. The rank may be <see cref="Count"/>.</summary>
    public long OffsetOf(int rank)
    {
        if (_snapshot is null)
            return _large?.OffsetOf(rank) ?? _offsets[rank];
        long offset = _snapshotEnd;
        if (rank < Count)
            _snapshot(rank, out offset);
        return offset;
    }

    /// <inheritdoc cref="LargeRow.ReserveMemory"/>
    public void ReserveMemory(long bytes) => _large?.ReserveMemory(bytes);

    /// <inheritdoc cref="LargeRow.ReserveMemoryForReply"/>
    public void ReserveMemoryForReply(long bytes) => _large?.ReserveMemoryForReply(bytes);

    public void Dispose() => _packed?.Dispose();

    private ReadOnlySpan<byte> PackedFrom(int rank) =>
        _snapshot is null ? _packed!.Written[_offsets[rank]..] : _snapshot(rank, out _);
}
