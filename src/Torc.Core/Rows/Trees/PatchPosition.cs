using System.Buffers.Binary;
using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// How much of a patch with many splices has been applied to a paged value. Such a patch is applied in parts, so that
/// the shard can serve other keys in between, and write the changed nodes to disk when they fill memory. A checkpoint
/// between two parts stores the position in place of the value's header, which requires cluster level 10:
/// <code>
///  position   0 | 2 * bytes read, plus 1 in the second pass, u32 | moved i64
/// </code>
/// No header of this length begins with 0. A sorted set takes two passes, for the removals and then the insertions,
/// because a member that moves must leave the index by name before it enters it again.
/// </summary>
internal struct PatchPosition
{
    private const int EncodedBytes = 1 + sizeof(uint) + sizeof(long);

    /// <summary>A part has this share of the splices that a whole patch may have.</summary>
    private const int PartDivisor = 32;

    private int _readBytes; // of the patch's splices, in this pass
    private bool _isSecondPass;
    private long _moved; // the net bytes that those splices add

    public readonly bool IsAtStart => _readBytes == 0 && !_isSecondPass;

    /// <summary>Reads the header of a checkpoint.</summary>
    public static PatchPosition Decode(ReadOnlySpan<byte> header)
    {
        if (header is not [0, ..] || header.Length != EncodedBytes)
            return default;
        uint read = BinaryPrimitives.ReadUInt32LittleEndian(header[1..]);
        return new PatchPosition
        {
            _readBytes = (int)(read >> 1),
            _isSecondPass = (read & 1) != 0,
            _moved = BinaryPrimitives.ReadInt64LittleEndian(header[^sizeof(long)..]),
        };
    }

    public readonly byte[] Encode()
    {
        byte[] header = new byte[EncodedBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(1), ((uint)_readBytes << 1) | (_isSecondPass ? 1U : 0));
        BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(^sizeof(long)), _moved);
        return header;
    }

    /// <summary>
    /// Applies a patch, or its next part. Returns false if the caller has to repeat the call with the same patch, as it
    /// may after a page fault.
    /// </summary>
    public bool TryApply(PagedValue value, ValuePatch patch)
    {
        if (IsAtStart && !patch.HasSplicesAbove(value.Cache.PatchSplicesMax))
            return value.TryApply(patch);
        using var part = new ByteWriter();
        PatchPosition next = WriteNextPart(value, patch, part);
        if (!value.TryApply(new ValuePatch(part.Written)))
            return false;
        this = next;
        return IsAtStart;
    }

    /// <summary>Writes a patch that has a header only if it is the last part. Returns the position after it.</summary>
    private readonly PatchPosition WriteNextPart(PagedValue value, ValuePatch patch, ByteWriter to)
    {
        int allBytes = patch.UnreadBytes, left = Math.Max(value.Cache.PatchSplicesMax / PartDivisor, 1);
        if (!patch.TrySkip(_readBytes))
            throw new PageFaultException(PageFault.Damaged);
        bool onlyRemoves = !_isSecondPass && value.Main.Layout.Order == TreeOrder.Score;
        var part = new PatchWriter(to);
        PatchPosition next = this;
        for (long end = 0, shift = _moved; patch.MoveNext(); next._readBytes = allBytes - patch.UnreadBytes)
        {
            long offset = patch.Offset + shift, removed = _isSecondPass ? 0 : patch.Removed;
            if (left <= 0 && value.CanEndPart(new ValuePatch(part.Header().Written), end, offset, patch.Header))
                return next;
            ReadOnlySpan<byte> added = onlyRemoves ? default : patch.Added;
            if (removed > 0 || !added.IsEmpty)
            {
                part.Splice(offset, removed).Write(added);
                end = offset + removed;
                left--;
            }
            shift -= _isSecondPass ? patch.Removed : 0;
            next._moved += added.Length - patch.Removed;
        }
        part.Header().Write(onlyRemoves ? default : patch.Header);
        return new PatchPosition { _isSecondPass = onlyRemoves };
    }
}
