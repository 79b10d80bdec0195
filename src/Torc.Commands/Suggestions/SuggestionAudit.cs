using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;

namespace Torc.Commands.Suggestions;

/// <summary>Checks that untrusted elements are suggestions, in the order in which a dictionary is searched.</summary>
internal sealed class SuggestionAudit : IContentAudit
{
    private ReadOnlyMemory<byte> _last;

    public bool TryAccept(ReadOnlyMemory<byte> packed, bool isSide)
    {
        for (int length; !packed.IsEmpty; packed = packed[length..])
        {
            length = PackedElements.FirstLength(RowKind.Suggestions, packed.Span);
            if (length <= 0 || !MayFollowLast(NameOf(packed.Span[..length])))
                return false;
            _last = packed[..length];
        }
        return true;
    }

    public bool TryEnd() => true;

    private static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> element) =>
        PackedElements.Read(RowKind.Suggestions, element).Name;

    private bool MayFollowLast(ReadOnlySpan<byte> name)
    {
        Suggestion entry = new(name), last = _last.IsEmpty ? default : new Suggestion(NameOf(_last.Span));
        return Suggestion.IsText(entry.Text) && float.IsFinite(entry.Score)
            && name.SequenceEqual(Suggestion.Pack(entry.Text, entry.Score, entry.Payload))
            && last.CompareTo(entry.Folded, entry.Text) < 0;
    }
}
