using Torc.Core.Rows.Trees;

namespace Torc.Commands.Arrays;

/// <summary>Checks that untrusted elements are an array (<see cref="ArrayElement"/>), a piece at a time.</summary>
internal sealed class ArrayAudit : IContentAudit
{
    private bool _hasHead;
    private ulong? _lastIndex;

    public bool TryAccept(ReadOnlyMemory<byte> packed, bool isSide)
    {
        ReadOnlySpan<byte> rest = packed.Span;
        while (Varint.TryReadBytes(ref rest, out ReadOnlySpan<byte> bytes))
        {
            var element = new ArrayElement(bytes);
            bool isValid = _hasHead
                ? bytes.Length >= ArrayElement.IndexBytes && !element.IsHead && !(element.Index <= _lastIndex)
                : bytes.Length == ArrayElement.HeadBytes && element.IsHead;
            if (!isValid)
                return false;
            _lastIndex = _hasHead ? element.Index : null;
            _hasHead = true;
        }
        return rest.IsEmpty && !isSide;
    }

    public bool TryEnd() => _lastIndex is not null;
}
