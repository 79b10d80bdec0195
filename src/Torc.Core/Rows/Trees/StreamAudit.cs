using System.Runtime.InteropServices;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// Validates a stream that is stored in B+ trees, with the rules of <see cref="PackedCheck"/>. The main tree's
/// blocks are checked one at a time. The consumer groups, from the side tree, are collected in memory and checked
/// together, so the caller has to limit <see cref="GroupsLengthOf"/>.
/// </summary>
public sealed class StreamAudit(LargeRow row) : IContentAudit
{
    private readonly StreamHeader _header = new(row.Header);
    private readonly long _groupsLength = GroupsLengthOf(row);
    private readonly List<byte> _groups = [];
    private readonly PendingAudit _pending = new(GroupsLengthOf(row));
    private StreamId _lastId;
    private long _entries;
    private long _lastBlock;
    private long _entriesLength;
    private long _blocksLength;

    /// <summary>The length of the consumer groups according to the stream's metadata.</summary>
    public static long GroupsLengthOf(LargeRow stream) =>
        stream.ContentLength - new StreamHeader(stream.Header).BlocksLength;

    public bool TryAccept(ReadOnlyMemory<byte> packed, bool isSide) =>
        isSide ? TryCollectGroups(packed.Span) : TryAcceptBlocks(packed.Span);

    public bool TryEnd() =>
        _entries == _header.Count && _lastBlock == _header.LastBlockOffset && _lastId <= _header.LastId
        && _entriesLength == _header.EntriesLength && _groups.Count > 0 && _groups.Count == _groupsLength
        && _pending.TryEnd(new StreamGroups(CollectionsMarshal.AsSpan(_groups)));

    private bool TryAcceptBlocks(ReadOnlySpan<byte> packed)
    {
        while (!packed.IsEmpty)
        {
            var block = new StreamBlock(packed, _blocksLength);
            if (!(block.Start < _header.EntriesLength ? TryAcceptEntries(block) : _pending.TryAccept(block)))
                return false;
            _blocksLength = block.End;
            packed = packed[block.Bytes.Length..];
        }
        return true;
    }

    private bool TryAcceptEntries(in StreamBlock block)
    {
        _entries += block.Count;
        _lastBlock = block.Start;
        _entriesLength = block.End;
        return PackedCheck.IsValidBlock(block, ref _lastId);
    }

    private bool TryCollectGroups(ReadOnlySpan<byte> packed)
    {
        for (var pieces = new ByteReader(packed); pieces.Remaining > 0;)
        {
            ReadOnlySpan<byte> piece = pieces.ReadBlob();
            if (pieces.Failed || piece.Length > _groupsLength - _groups.Count)
                return false;
            _groups.AddRange(piece);
        }
        return true;
    }
}
