using Torc.Commands.Dumps;
using Torc.Commands.Types;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Suggestions;

/// <summary>
/// An autocomplete dictionary. Its dump is a count, then for each entry the text and a zero byte, the score, and the
/// payload and a zero byte.
/// </summary>
internal sealed class SuggestionsType() : ModuleType(RowKind.Suggestions, "trietype0")
{
    private const int DumpVersion = 1;

    public override bool IsValid(ReadOnlyMemory<byte> value) => base.IsValid(value)
        && new SuggestionAudit().TryAccept(value[new ElementReader(Kind, value.Span, 0).NextOffset..], isSide: false);

    public override bool CheckClusterLevelOfHeader(Request request, ReadOnlySpan<byte> header, ByteWriter reply) =>
        Redis8Options.CheckClusterLevel(
            request, "restoring a paged autocomplete dictionary", reply, ClusterLevel.PagedSuggestions);

    protected override bool KnowsVersion(int version) => version == DumpVersion;

    protected override void DumpItems(
        ByteWriter to, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int convertedBytesMax)
    {
        WriteId(to, DumpVersion);
        var entries = new ElementReader(Kind, value, 0);
        to.WriteNumberItems(entries.Remaining);
        while (entries.MoveNext())
        {
            var entry = new Suggestion(entries.Name);
            to.WriteTextItem([.. entry.Text, 0]);
            to.WriteDoubleItems(entry.Score);
            to.WriteTextItem([.. entry.Payload, 0]);
        }
    }

    protected override bool TryLoadItems(ref DumpReader dump, ulong dumpId, ByteWriter value)
    {
        var entries = new SortedSet<byte[]>(Comparer<byte[]>.Create(static (left, right) =>
            new Suggestion(right) is var other ? new Suggestion(left).CompareTo(other.Folded, other.Text) : 0));
        for (int left = dump.ReadCountItem(); left > 0; left--)
        {
            byte[] text = dump.ReadTextItem();
            float score = (float)dump.ReadDoubleItem();
            byte[] payload = dump.ReadTextItem();
            bool isEntry = text is [_, .., 0] && payload is [.., 0] && float.IsFinite(score) && Suggestion.IsText(text.AsSpan(..^1));
            if (!isEntry || !entries.Add(Suggestion.Pack(text.AsSpan(..^1), score, payload.AsSpan(..^1))))
                return false;
        }
        ElementWriter.WriteHeader(value, entries.Count);
        foreach (byte[] entry in entries)
            ElementWriter.WriteBytes(value, entry);
        return entries.Count > 0;
    }
}
