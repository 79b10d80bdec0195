using System.Buffers.Binary;
using Torc.Core.Rows.Streams;

namespace Torc.Core.Rows.Large;

/// <summary>
/// A long stream in memory: one <see cref="Page"/> for each block, and a final page for the consumer groups.
/// </summary>
/// <remarks>
/// An edit can replace arbitrary bytes, such as a block's length field and then its end. Pages are therefore realigned
/// with the blocks only after the entire edit has been applied (<see cref="FinishEdit"/>).
/// </remarks>
internal sealed class LargeStream : BlockContent
{
    private const int PageOverheadBytes = 160;

    private readonly PageTree _tree = new(RowKind.Stream);
    private readonly List<Page> _changed = []; // excluded from the page count and the checksum until FinishEdit
    private readonly int _initialBlocksLength;
    private ulong _sum;

    /// <summary>
    /// A complete page that is not yet in the checksum. Hashing is deferred because XADD changes the same page many
    /// times in a row, and an unreplicated key never needs the checksum.
    /// </summary>
    private Page? _unhashed;

    /// <param name="content">The blocks, followed by the consumer groups.</param>
    /// <param name="blocksLength">The offset at which the groups begin.</param>
    public LargeStream(ReadOnlySpan<byte> content, int blocksLength) => Insert(null, content, _initialBlocksLength = blocksLength);

    public override long Length => _tree.Length;

    public override long MemoryBytes => Length + ((long)_tree.Count * PageOverheadBytes);

    public override ulong HashSum
    {
        get
        {
            HashPending();
            return _sum;
        }
    }

    /// <summary>Computes the <see cref="HashSum"/> of a stream that is stored contiguously.</summary>
    public static ulong HashSumOf(ReadOnlySpan<byte> content, int blocksLength)
    {
        ulong sum = 0;
        for (int at = 0, length; at < content.Length; at += length)
        {
            length = PageLength(content[at..], blocksLength - at, content.Length - at);
            sum += StableHash.Hash64(content.Slice(at, length));
        }
        return sum;
    }

    public override ReadOnlySpan<byte> BytesFrom(long offset) => _tree.BytesFrom((int)offset);

    public override int CountBlocksBefore(long offset)
    {
        int at = (int)offset;
        return PageTree.PositionOf(_tree.AtOffset(ref at)).Rank;
    }

    public override (long Start, long End) BlockAround(long offset)
    {
        int at = (int)offset;
        Page page = _tree.AtOffset(ref at);
        return (offset - at, offset - at + page.Length);
    }

    public override long Find(StreamId id, long start, long end)
    {
        long found = start;
        for (long low = start, high = end; low < high;)
        {
            (long block, long blockEnd) = BlockAround((low + high) / 2);
            if (new StreamBlock(BytesFrom(block), block).FirstId <= id)
                (found, low) = (block, blockEnd);
            else
                high = block;
        }
        return found;
    }

    public override int Append(ReadOnlySpan<byte> bytes, bool isLast)
    {
        int blocksLeft = _initialBlocksLength - _tree.Length, consumed = isLast ? bytes.Length : 0;
        while (PageLength(bytes[consumed..], blocksLeft - consumed, int.MaxValue) is var length && length <= bytes.Length - consumed)
            consumed += length;
        Insert(_tree.Last, bytes[..consumed], blocksLeft);
        return consumed;
    }

    public override List<ReadOnlyMemory<byte>> Freeze() => _tree.Freeze(_tree.Count);

    public override List<ReadOnlyMemory<byte>> Freeze(ContentRange range) => _tree.Freeze(range);

    public override void Replace(long offset, long removed, ReadOnlySpan<byte> added) =>
        ReplaceBytes((int)offset, (int)removed, added);

    private void ReplaceBytes(int offset, int removed, ReadOnlySpan<byte> added)
    {
        if (removed == 0)
        {
            int before = Math.Max(offset - 1, 0);
            Page last = _tree.AtOffset(ref before);
            Change(last, offset == 0 ? 0 : before + 1, 0, added);
        }
        while (removed > 0)
        {
            int at = offset;
            Page page = _tree.AtOffset(ref at);
            int part = Math.Min(removed, page.Length - at);
            removed -= part;
            Change(page, at, part, removed == 0 ? added : default);
        }
    }

    /// <summary>Realigns the changed pages with the blocks. Call it after the last replacement of an edit.</summary>
    /// <param name="header">The stream's new header.</param>
    public void FinishEdit(ReadOnlySpan<byte> header)
    {
        int blocksLength = (int)new StreamHeader(header).BlocksLength;
        _changed.RemoveAll(static page => page.Parent is null);
        if (_changed.Count > 1)
            _changed.Sort((left, right) => _tree.OffsetOf(left) - _tree.OffsetOf(right));
        for (int next = 0; next < _changed.Count; next++)
        {
            if (_changed[next].Parent is not null)
                Realign(_changed[next], blocksLength);
        }
        _changed.Clear();
    }

    /// <summary>Returns the length of the page that starts with the given bytes.</summary>
    /// <param name="bytes">The first bytes of the page.</param>
    /// <param name="blocksLeft">The number of bytes from the start of the page to the groups.</param>
    /// <param name="left">The number of bytes from the start of the page to the end of the stream.</param>
    private static int PageLength(ReadOnlySpan<byte> bytes, int blocksLeft, int left) =>
        blocksLeft <= 0 || bytes.Length < sizeof(uint)
            ? left
            : (int)Math.Min(
                BinaryPrimitives.ReadUInt32LittleEndian(bytes) + (long)sizeof(uint), Math.Min(blocksLeft, left));

    /// <summary>
    /// Merges and splits a changed page into pages of one block each. Earlier pages must already be aligned.
    /// </summary>
    private void Realign(Page page, int blocksLength)
    {
        int offset = _tree.OffsetOf(page), blocksLeft = blocksLength - offset, left = _tree.Length - offset;
        for (int at = 0; at < page.Length;)
        {
            int end = at + PageLength(page.Packed[at..], blocksLeft - at, left - at);
            if (end <= page.Length)
            {
                at = end;
                continue;
            }
            Page next = PageTree.Next(page)!;
            Change(page, page.Length, 0, next.Packed);
            Change(next, 0, next.Length, default);
        }
        int first = PageLength(page.Packed, blocksLeft, left);
        if (first == page.Length)
        {
            Fill(page, default);
            return;
        }
        Insert(page, page.Packed, blocksLeft);
        Change(page, 0, page.Length, default);
    }

    private void Insert(Page? after, ReadOnlySpan<byte> bytes, int blocksLeft)
    {
        for (int at = 0; at < bytes.Length; at += after.Length)
        {
            var page = new Page(0);
            _tree.Insert(after, page);
            Fill(page, bytes.Slice(at, PageLength(bytes[at..], blocksLeft - at, bytes.Length - at)));
            after = page;
        }
    }

    /// <summary>Appends a page's final bytes, and includes the page in the count and the checksum.</summary>
    private void Fill(Page page, ReadOnlySpan<byte> added)
    {
        page.Replace(page.Length, 0, 0, added, 1);
        _tree.Update(page, 1, added.Length);
        HashPending();
        _unhashed = page;
    }

    private void HashPending()
    {
        if (_unhashed is not null)
            _sum += StableHash.Hash64(_unhashed.Packed);
        _unhashed = null;
    }

    private void Change(Page page, int at, int removed, ReadOnlySpan<byte> added)
    {
        int counted = page.Count;
        if (counted > 0)
        {
            if (page == _unhashed)
                _unhashed = null;
            else
                _sum -= StableHash.Hash64(page.Packed);
            _changed.Add(page);
        }
        if (OpenSnapshots == 0)
            page.Thaw(); // no snapshot shares the page, so it need not be copied on write
        page.Replace(at, removed, counted, added, 0);
        _tree.Update(page, -counted, added.Length - removed);
        if (page.Length == 0 && Length > 0)
            _tree.Remove(page);
    }
}
