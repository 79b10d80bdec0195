using Torc.Core.Cells;
using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Large;

namespace Torc.Commands.Restore;

/// <summary>
/// Reassembles a large value from its chunks and its journal of later edits. It has a private copy of the row, so any
/// one thread can use it.
/// </summary>
internal sealed class ChunkedValue
{
    private readonly Version _version;
    private readonly LargeRow _row;
    private readonly Action<ReadOnlySpan<byte>> _take;
    private RowLoader? _loader;

    /// <param name="row">A chunked row.</param>
    /// <param name="take">
    /// Receives the value in pieces. If the value has no journal, its chunks are passed through without buffering.
    /// </param>
    public ChunkedValue(in RowView row, Action<ReadOnlySpan<byte>> take)
    {
        bool isRow = RowView.TryDecode(row.MaxVersion, row.Encoded, out RowView own);
        Check.That(isRow);
        (_version, _row, _take) = (row.MaxVersion, (LargeRow)own.Large!, take);
        if (!HasJournal)
            take(_row.Header);
    }

    /// <summary>The chunks that the caller must pass to <see cref="Take"/>, in this order.</summary>
    public IEnumerable<ChunkId> Parts => _row.Parts!.All;

    private bool HasJournal => _row.Parts!.JournalBytes > 0;

    private RowLoader Loader => _loader ??= new RowLoader(_row);

    public void Take(ReadOnlySpan<byte> part)
    {
        if (HasJournal)
            Loader.Take(part);
        else
            _take(part);
    }

    /// <summary>Finishes the value. Returns false if the chunks do not match the row's manifest.</summary>
    public bool TryEnd()
    {
        if (!HasJournal)
            return true;
        if (!Loader.TryEnd())
            return false;
        _row.View(_version, out RowView row);
        _take(row.Value);
        return true;
    }
}
