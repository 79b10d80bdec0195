using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;

namespace Torc.Commands.Sketches;

/// <summary>
/// Checks that untrusted elements have the shape that their head describes. The contents need no check, because the
/// commands work on any bytes.
/// </summary>
internal sealed class SketchAudit(SketchType type) : IContentAudit
{
    private SketchHead? _head;
    private long _accepted;

    public bool TryAccept(ReadOnlyMemory<byte> packed, bool isSide)
    {
        for (ReadOnlySpan<byte> rest = packed.Span; !rest.IsEmpty; _accepted++)
        {
            int length = PackedElements.FirstLength(RowKind.List, rest);
            if (length <= 0 || !TryAcceptElement(rest[..length]))
                return false;
            rest = rest[length..];
        }
        return true;
    }

    public bool TryEnd() => _accepted == _head?.Elements;

    private bool TryAcceptElement(ReadOnlySpan<byte> element)
    {
        if (_head is not null)
            return _accepted < _head.FirstBlockRank || element[0] is 0 or BlockRow.BlockBytes;
        ReadOnlySpan<byte> encoded = PackedElements.Read(RowKind.List, element).Name;
        _head = type.ReadHead(encoded);
        return _head.IsValid && encoded.SequenceEqual(_head.Encode());
    }
}
