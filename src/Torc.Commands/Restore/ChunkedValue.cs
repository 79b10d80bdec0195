using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;

namespace Torc.Commands.Restore;

/// <summary>
/// Reassembles a large value from its chunks and its journal of later edits. It has a private copy of the row, so any
/// one thread can use it.
/// </summary>
internal sealed class ChunkedValue
{
    private readonly Version _version;
    private readonly LargeRow _row;
    private readonly Action<ReadOnlySpan<byte>> _onPiece;
    private RowLoader? _loader;

    /// <param name="row">A chunked row.</param>
    /// <param name="onPiece">
    /// Receives the value in pieces. If the value has no journal, its chunks are passed through without buffering.
    /// </param>
    public ChunkedValue(in RowView row, Action<ReadOnlySpan<byte>> onPiece)
    {
        bool isRow = RowView.TryDecode(row.MaxVersion, row.Encoded, out RowView own);
        Check.That(isRow);
        (_version, _row, _onPiece) = (row.MaxVersion, (LargeRow)own.Large!, onPiece);
        if (!HasJournal)
            onPiece(_row.Header);
    }

    /// <summary>The chunks that the caller must pass to <see cref="AddChunk"/>, in this order.</summary>
    public IEnumerable<ChunkId> Chunks => _row.Manifest!.AllChunks;

    private bool HasJournal => _row.Manifest!.JournalBytes > 0;

    private RowLoader Loader => _loader ??= new RowLoader(_row);

    public void AddChunk(ReadOnlySpan<byte> chunk)
    {
        if (HasJournal)
            Loader.Consume(chunk);
        else
            _onPiece(chunk);
    }

    /// <summary>Finishes the value. Returns false if the chunks do not match the row's manifest.</summary>
    public bool TryEnd()
    {
        if (!HasJournal)
            return true;
        if (!Loader.TryEnd())
            return false;
        _row.View(_version, out RowView row);
        _onPiece(row.Value);
        return true;
    }
}
