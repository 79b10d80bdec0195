using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;

namespace Torc.Core.Rows.Chunks;

/// <summary>
/// Rebuilds a row's content from the chunks in its <see cref="ChunkManifest"/>: a checkpoint, followed by a journal of
/// later patches. <see cref="Consume"/> does not access the row, so a single background thread may call it while the
/// row is being modified.
/// </summary>
public sealed class RowLoader
{
    private readonly LargeRow _row;
    private LargeContent _content;
    private readonly List<byte> _pending = []; // an element, block or patch that continues in the next chunk
    private readonly long _checkpointBytes, _journalStart;
    private bool _hasFailed;

    public RowLoader(LargeRow row)
    {
        ChunkManifest manifest = row.Manifest!;
        Check.That(manifest.Trees is null);
        (_row, _checkpointBytes, _journalStart) = (row, manifest.CheckpointBytes, manifest.CheckpointBytes + manifest.SkippedJournalBytes);
        _content = row.Content.Kind switch
        {
            RowKind.String => new LargeText(default),
            RowKind.Stream => new LargeStream(default, (int)new StreamHeader(manifest.Header).BlocksLength),
            RowKind kind => new LargeElements(
                kind, new ElementReader(kind, row.Header, 0).DeclaredCount,
                NameOrder.IsOrderedByName(kind, manifest.Header)),
        };
    }

    /// <summary>The number of checkpoint and journal bytes consumed so far.</summary>
    public long ConsumedBytes { get; private set; }

    /// <summary>
    /// Whether the rest of the journal contains the change that sorts the row by name, which is slow to apply. Read
    /// this only on the thread that owns the row.
    /// </summary>
    public bool HasToSort =>
        _content is LargeElements { IsOrderedByName: false } && NameOrder.IsOrderedByName(_content.Kind, _row.Header);

    /// <summary>Consumes the next chunk, or bytes of the journal's tail.</summary>
    public void Consume(ReadOnlySpan<byte> bytes)
    {
        bool isInCheckpoint = ConsumedBytes < _checkpointBytes;
        _pending.AddRange(isInCheckpoint ? bytes : bytes[(int)Math.Clamp(_journalStart - ConsumedBytes, 0, bytes.Length)..]);
        ConsumedBytes += bytes.Length;
        ReadOnlySpan<byte> pending = CollectionsMarshal.AsSpan(_pending);
        _pending.RemoveRange(0, isInCheckpoint ? _content.Append(pending, isLast: ConsumedBytes == _checkpointBytes) : Replay(pending));
    }

    /// <summary>
    /// Call after the last chunk. Consumes the rest of the journal's tail and installs the content in the row. Returns
    /// false if the content is corrupt or does not match the row's length and element count.
    /// </summary>
    public bool TryEnd()
    {
        ChunkManifest manifest = _row.Manifest!;
        Consume(manifest.Tail[^(int)(_checkpointBytes + manifest.JournalBytes - ConsumedBytes)..]);
        if (_hasFailed || _pending.Count > 0 || _content.Length != _row.Content.Length || _content.Count != _row.Count)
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
        (_content as LargeStream)?.FinishEdit(patch.Header);
        if (_content is LargeElements { IsOrderedByName: false } elements
            && NameOrder.IsOrderedByName(_content.Kind, patch.Header))
            _content = elements.OrderByName();
        return true;
    }
}
