using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Torc.Core.Cells.Large;
using Torc.Core.Cells.Streams;

namespace Torc.Core.Cells.Chunks;

/// <summary>Makes the content of a row out of the bytes of its <see cref="ChunkManifest"/>. <see cref="Take"/> touches nothing of the row, so any one thread may call it while the row is changed.</summary>
public sealed class RowLoader
{
    private readonly LargeRow _row;
    private LargeContent _content;
    private readonly List<byte> _begun = []; // an element, a block or a change that goes on in the next part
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

    /// <summary>Of checkpoint and journal.</summary>
    public long TakenBytes { get; private set; }

    /// <summary>
    /// The journal still has the change that orders the row by name, which takes long. Ask on the row's thread.
    /// </summary>
    public bool HasToSort =>
        _content is LargeElements { IsOrderedByName: false } && NameOrder.IsFlagged(_content.Kind, _row.Header);

    /// <summary>The next part, or bytes of the tail.</summary>
    public void Take(ReadOnlySpan<byte> bytes)
    {
        bool isOfCheckpoint = TakenBytes < _checkpointBytes;
        _begun.AddRange(isOfCheckpoint ? bytes : bytes[(int)Math.Clamp(_journalStart - TakenBytes, 0, bytes.Length)..]);
        TakenBytes += bytes.Length;
        ReadOnlySpan<byte> begun = CollectionsMarshal.AsSpan(_begun);
        _begun.RemoveRange(0, isOfCheckpoint ? _content.Append(begun, isLast: TakenBytes == _checkpointBytes) : Replay(begun));
    }

    /// <summary>All parts are taken: takes what is left of the tail, and gives the row its content. False: that is not what the row tells of.</summary>
    public bool TryEnd()
    {
        ChunkManifest parts = _row.Parts!;
        Take(parts.Tail[^(int)(_checkpointBytes + parts.JournalBytes - TakenBytes)..]);
        if (_hasFailed || _begun.Count > 0 || _content.Length != _row.Content.Length || _content.Count != _row.Count)
            return false;
        _row.Content = _content;
        return true;
    }

    /// <returns>Bytes of the changes that were whole.</returns>
    private int Replay(ReadOnlySpan<byte> journal)
    {
        var changes = new ByteReader(journal);
        while (!_hasFailed && changes.Remaining >= sizeof(int) && BinaryPrimitives.ReadUInt32LittleEndian(journal[^changes.Remaining..]) <= changes.Remaining - sizeof(int))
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
