using System.Text;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;

namespace Torc.Core.Feeds;

/// <summary>
/// An element as its row stores it. For a stream entry, the name is its ID, and the value is its fields in the format
/// of <see cref="FeedEntry"/>.
/// </summary>
public readonly record struct ChangedElement(byte[] Name, byte[] Value, double Score = 0, long ExpiryMs = 0)
{
    /// <summary>The index in a list: before the change if it was removed, and afterward if it was added.</summary>
    public int Index { get; init; }

    /// <summary>Whether this is the last element of its collection.</summary>
    public bool IsLast { get; init; }
}

/// <summary>
/// The elements that a write has removed from a collection or a stream, and those that it has added. An element that
/// has changed or moved is in both lists. Comparing values, instead of asking commands, covers every command.
/// </summary>
/// <param name="kind">The type of both values.</param>
/// <param name="bytesMax">The comparison stops when the collected elements exceed this size.</param>
public sealed class ElementDifference(RowKind kind, int bytesMax)
{
    /// <summary>Makes very short elements count toward the limit.</summary>
    private const int ElementOverheadBytes = 4;

    private long _bytes;

    public List<ChangedElement> Removed { get; } = [];

    public List<ChangedElement> Added { get; } = [];

    public bool IsTooLarge => _bytes > bytesMax;

    /// <summary>Compares two packed values, each without the hash fields that have expired at its time.</summary>
    public void Compare(ReadOnlySpan<byte> before, long beforeMs, ReadOnlySpan<byte> after, long afterMs)
    {
        if (kind == RowKind.Stream)
        {
            CompareEntries(new StreamView(before).Blocks, new StreamView(after).Blocks);
            return;
        }
        ElementReader old = new(kind, before, beforeMs), updated = new(kind, after, afterMs);
        int oldLeft = old.Count(), updatedLeft = updated.Count();
        old.MoveNext();
        updated.MoveNext();
        while (oldLeft + updatedLeft > 0 && !IsTooLarge)
        {
            // After a mismatch, only the side with more elements left advances, so that the two line up again.
            bool isSame = oldLeft > 0 && updatedLeft > 0 && AreSame(old, updated);
            bool advancesOld = isSame || oldLeft >= updatedLeft, advancesUpdated = isSame || updatedLeft >= oldLeft;
            if (advancesOld)
                Advance(ref old, ref oldLeft, isSame ? null : Removed);
            if (advancesUpdated)
                Advance(ref updated, ref updatedLeft, isSame ? null : Added);
        }
    }

    /// <summary>
    /// Reads only the parts of a large row that an edit touches. It throws if a page must first be read from disk.
    /// </summary>
    /// <param name="edit">The edit.</param>
    /// <param name="isExpiry">Collects only the expired fields that it removes, instead of all other changes.</param>
    public void Compare(LargeEdit edit, bool isExpiry = false)
    {
        if (kind == RowKind.Stream)
        {
            CompareBlocks(edit);
            return;
        }
        ElementContent content = edit.Row.Elements;
        using var removed = new ByteWriter();
        int position = 0;
        while (edit.TryReadReplacement(ref position, out long offset, out long length, out ReadOnlySpan<byte> added))
        {
            removed.Clear();
            if (!Fits(length))
                return;
            Copy(content, offset, offset + length, removed);
            int index = kind == RowKind.List ? IndexAt(content, offset, length) : 0;
            bool reachesEnd = offset + length == content.Length;
            AddAll(Added, isExpiry ? default : added, index + Added.Count - Removed.Count, reachesEnd);
            AddAll(Removed, removed.Written, index, reachesEnd);
        }
        Removed.RemoveAll(field => (field.ExpiryMs != 0 && field.ExpiryMs <= edit.Expired.UpToMs) != isExpiry);
    }

    private static bool AreSame(in ElementReader old, in ElementReader updated) =>
        old.Name.SequenceEqual(updated.Name) && old.Value.SequenceEqual(updated.Value)
        && old.Score == updated.Score && old.ExpiryMs == updated.ExpiryMs;

    /// <summary>
    /// Finds the list index at a byte offset by binary search. Every element takes at least a byte, which narrows the
    /// search for a change at either end.
    /// </summary>
    private static int IndexAt(ElementContent content, long offset, long length)
    {
        int low = offset + length == content.Length ? (int)Math.Max(content.Count - length, 0) : 0;
        for (int high = (int)Math.Min(content.Count, offset); low < high;)
        {
            int middle = (low + high) >>> 1;
            (low, high) = content.OffsetOf(middle) < offset ? (middle + 1, high) : (low, middle);
        }
        return low;
    }

    private static void Copy(LargeContent content, long start, long end, ByteWriter to)
    {
        int length = (int)(end - start);
        content.CopyTo(start, to.GetSpan(length)[..length]);
        to.Advance(length);
    }

    private bool Fits(long bytes)
    {
        if (_bytes + bytes > bytesMax)
            _bytes += bytes;
        return !IsTooLarge;
    }

    private void Advance(ref ElementReader elements, ref int left, List<ChangedElement>? to)
    {
        left--;
        if (to is not null)
            Add(to, elements, elements.DeclaredCount - 1 - elements.Remaining, isLast: left == 0);
        elements.MoveNext();
    }

    private void AddAll(List<ChangedElement> to, ReadOnlySpan<byte> packed, int index, bool reachesEnd)
    {
        while (!packed.IsEmpty && !IsTooLarge)
        {
            var element = new ElementReader(kind, packed);
            element.MoveNext();
            packed = packed[element.NextOffset..];
            if (!element.IsDeadline)
                Add(to, element, index++, reachesEnd && packed.IsEmpty);
        }
    }

    private void Add(List<ChangedElement> to, in ElementReader element, int index, bool isLast)
    {
        _bytes += element.Name.Length + element.Value.Length + ElementOverheadBytes;
        to.Add(new ChangedElement(element.Name.ToArray(), element.Value.ToArray(), element.Score, element.ExpiryMs)
        {
            Index = index,
            IsLast = isLast,
        });
    }

    /// <summary>
    /// Rebuilds the blocks that an edit touches. A change of a block always begins at its start, because its length is
    /// there. The last replacement may run on into the pending blocks or the groups, which are cut off again.
    /// </summary>
    private void CompareBlocks(LargeEdit edit)
    {
        var content = (BlockContent)edit.Row.Content;
        var blocks = new StreamBlocks(content, new StreamHeader(edit.Row.Header).EntriesLength);
        using ByteWriter before = new(), after = new();
        long copied = 0, blockEnd = 0;
        int position = 0;
        while (edit.TryReadReplacement(ref position, out long offset, out long length, out ReadOnlySpan<byte> added)
            && offset <= blocks.Length)
        {
            Copy(content, copied, Math.Min(offset, blockEnd), after);
            after.Write(added);
            copied = Math.Min(offset + length, blocks.Length);
            if (!Fits(before.Length + copied - offset))
                return;
            for (blockEnd = Math.Max(blockEnd, offset); blockEnd < copied;)
            {
                StreamBlock block = blocks.At(blockEnd);
                before.Write(block.Bytes);
                blockEnd = block.End;
            }
        }
        Copy(content, copied, blockEnd, after);
        // The edit's summary is the new row without its content, and includes the stream's new header.
        long gained = new StreamHeader(LargeRow.HeaderIn(edit.Summary)).EntriesLength - blocks.Length;
        after.Truncate((int)(before.Length + gained));
        CompareEntries(new StreamBlocks(before.Written), new StreamBlocks(after.Written));
    }

    /// <summary>Entries never change, so their IDs are enough to compare.</summary>
    private void CompareEntries(StreamBlocks before, StreamBlocks after)
    {
        StreamEntries old = new(before, StreamId.Zero, StreamId.Max), updated = new(after, StreamId.Zero, StreamId.Max);
        for (bool hasOld = old.MoveNext(), hasUpdated = updated.MoveNext(); (hasOld || hasUpdated) && !IsTooLarge;)
        {
            int order = !hasUpdated ? -1 : !hasOld ? 1 : old.Id.CompareTo(updated.Id);
            if (order < 0)
                Add(Removed, old);
            else if (order > 0)
                Add(Added, updated);
            hasOld = order > 0 ? hasOld : old.MoveNext();
            hasUpdated = order < 0 ? hasUpdated : updated.MoveNext();
        }
    }

    private void Add(List<ChangedElement> to, in StreamEntries entry)
    {
        using var packed = new ByteWriter();
        for (StreamFields fields = entry.Fields; fields.MoveNext();)
            FeedEntry.WriteField(packed, fields.Name, fields.Value);
        _bytes += packed.Length + ElementOverheadBytes;
        to.Add(new ChangedElement(Encoding.ASCII.GetBytes(entry.Id.ToString()), packed.Written.ToArray()));
    }
}
