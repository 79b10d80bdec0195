using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Torc.Core.Cells.Large;
using Torc.Core.Cells.Streams;

namespace Torc.Core.Cells.Chunks;

/// <summary>
/// Rebuilds a row's content from the chunks in its <see cref="ChunkManifest"/>. <see cref="Take"/> does not access the
/// row, so a single background thread may call it while the row is being modified.
/// </summary>
public sealed class RowLoader
{
    private readonly LargeRow _row;
    private LargeContent _content;
    private readonly List<byte> _begun = []; // an element, block or patch that continues in the next chunk
    private readonly long _checkpointBytes, _journalStart;
    private bool _hasFailed;

    public RowLoader(LargeRow row)
    {
        ChunkManifest parts = row.Parts!;
        Check.That(parts.Trees is null);
        (_row, _checkpointBytes, _journalStart) = (row, parts.CheckpointBytes, parts.CheckpointBytes + parts.Skipped);
        _content = row.Content.Kind switch
        {
            RowKind.String => new LargeText(default),
            RowKind.Stream => new LargeStream(default, (int)new StreamHeader(parts.Header).BlocksLength),
            RowKind kind => new LargeElements(kind, row.Count, NameOrder.IsFlagged(kind, parts.Header)),
        };
    }

    /// <summary>The number of checkpoint and journal bytes consumed so far.</summary>
    public long TakenBytes { get; private set; }

    /// <summary>
    /// Whether the rest of the journal contains the change that sorts the row by name, which is slow to apply. Read
    /// this only on the thread that owns the row.
    /// </summary>
    public bool HasToSort =>
        _content is LargeElements { IsOrderedByName: false } && NameOrder.IsFlagged(_content.Kind, _row.Header);

    /// <summary>Consumes the next chunk, or bytes of the journal's tail.</summary>
    public void Take(ReadOnlySpan<byte> bytes)
    {
        bool isOfCheckpoint = TakenBytes < _checkpointBytes;
        _begun.AddRange(isOfCheckpoint ? bytes : bytes[(int)Math.Clamp(_journalStart - TakenBytes, 0, bytes.Length)..]);
        TakenBytes += bytes.Length;
        ReadOnlySpan<byte> begun = CollectionsMarshal.AsSpan(_begun);
        _begun.RemoveRange(0, isOfCheckpoint ? _content.Append(begun, isLast: TakenBytes == _checkpointBytes) : Replay(begun));
    }

    /// <summary>
    /// Call after the last chunk. Consumes the rest of the journal's tail and installs the content in the row. Returns
    /// false if the content is corrupt or does not match the row's length and element count.
    /// </summary>
    public bool TryEnd()
    {
        ChunkManifest parts = _row.Parts!;
        Take(parts.Tail[^(int)(_checkpointBytes + parts.JournalBytes - TakenBytes)..]);
        if (_hasFailed || _begun.Count > 0 || _content.Length != _row.Content.Length || _content.Count != _row.Count)
            return false;
        _row.Content = _content;
        return true;
    }

    /// <returns>The number of bytes consumed, which excludes an incomplete patch at the end.</returns>
    private int Replay(ReadOnlySpan<byte> journal)
    {
        var changes = new ByteReader(journal);
        while (!_hasFailed && changes.Remaining >= sizeof(int)
            && BinaryPrimitives.ReadUInt32LittleEndian(journal[^changes.Remaining..])
                <= changes.Remaining - sizeof(int))
            _hasFailed = !TryApply(new ValuePatch(changes.ReadBlob()));
        return _hasFailed ? journal.Length : journal.Length - changes.Remaining;
    }

    private bool TryApply(ValuePatch patch)
    {
        for (long moved = 0; patch.MoveNext(); moved += patch.Added.Length - patch.Removed)
        {
            (_content as LargeText)?.Pad((int)(patch.Offset + moved));
            if (!_content.CanReplace(patch.Offset + moved, patch.Removed, patch.Added, out _))
                return false;
            _content.Replace(patch.Offset + moved, patch.Removed, patch.Added);
        }
        (_content as LargeStream)?.Settle(patch.Header);
        if (_content is LargeElements { IsOrderedByName: false } elements
            && NameOrder.IsFlagged(_content.Kind, patch.Header))
            _content = elements.OrderByName();
        return true;
    }
}
