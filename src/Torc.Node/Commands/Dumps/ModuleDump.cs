using Torc.Core.Cells;
using Torc.Node.Commands.Suggestions;
using Torc.Node.Series;
using Torc.Search.Json;

namespace Torc.Node.Commands.Dumps;

/// <summary>
/// Values that belong to a module in Redis: the number of the type, then parts that each begin with what they are, then 0.
/// <code>
///  JSON document  text
///  suggestions    count | for each: text and a zero byte | score | payload and a zero byte
///  series         its value as it is stored, under a type of Torc's own
/// </code>
/// </summary>
internal static class ModuleDump
{
    private const ulong End = 0, NumberPart = 2, DoublePart = 4, TextPart = 5;

    private static readonly ulong JsonType = NumberOf("ReJSON-RL", version: 3), SuggestionsType = NumberOf("trietype0", version: 1), SeriesType = NumberOf("torc-tser", version: 1);

    public static void Write(ByteWriter to, RowKind kind, ReadOnlySpan<byte> value)
    {
        DumpWriter.Number(to, kind switch { RowKind.Json => JsonType, RowKind.Series => SeriesType, _ => SuggestionsType });
        if (kind != RowKind.Suggestions)
            WriteText(to, value);
        else
            WriteSuggestions(to, new ElementReader(kind, value, 0));
        DumpWriter.Number(to, End);
    }

    public static bool TryRead(ref DumpReader parts, ByteWriter value, out RowKind kind)
    {
        ulong type = parts.Number();
        kind = type == JsonType ? RowKind.Json : type == SeriesType ? RowKind.Series : RowKind.Suggestions;
        bool isRead = type == JsonType ? TryReadDocument(ref parts, value) : type == SeriesType ? TryReadSeries(ref parts, value) : type == SuggestionsType && TryReadSuggestions(ref parts, value);
        return isRead && parts.Number() == End && parts.IsComplete;
    }

    /// <summary>Six bits for each of nine characters, and ten for the version.</summary>
    private static ulong NumberOf(string name, uint version) =>
        name.Aggregate(0UL, static (bits, letter) => bits << 6 | (uint)"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".IndexOf(letter, StringComparison.Ordinal)) << 10 | version;

    private static void WriteText(ByteWriter to, ReadOnlySpan<byte> text)
    {
        DumpWriter.Number(to, TextPart);
        DumpWriter.Text(to, text);
    }

    private static byte[] ReadText(ref DumpReader parts) => parts.Number() == TextPart ? parts.Text() : [];

    private static void WriteSuggestions(ByteWriter to, ElementReader entries)
    {
        DumpWriter.Number(to, NumberPart);
        DumpWriter.Number(to, (ulong)entries.Left);
        while (entries.MoveNext())
        {
            var entry = new Suggestion(entries.Name);
            WriteText(to, [.. entry.Text, 0]);
            DumpWriter.Number(to, DoublePart);
            to.WriteUInt64(BitConverter.DoubleToUInt64Bits(entry.Score));
            WriteText(to, [.. entry.Payload, 0]);
        }
    }

    private static bool TryReadDocument(ref DumpReader parts, ByteWriter value)
    {
        try
        {
            JsonText.Compact(ReadText(ref parts), value);
            return true;
        }
        catch (JsonRefusalException)
        {
            return false;
        }
    }

    private static bool TryReadSeries(ref DumpReader parts, ByteWriter value)
    {
        byte[] packed = ReadText(ref parts);
        value.Write(packed);
        return SeriesRow.IsRight(packed);
    }

    private static bool TryReadSuggestions(ref DumpReader parts, ByteWriter value)
    {
        var entries = new SortedSet<byte[]>(Comparer<byte[]>.Create(static (left, right) => new Suggestion(right) is var other ? new Suggestion(left).CompareTo(other.Folded, other.Text) : 0));
        for (int left = parts.Number() == NumberPart ? parts.Count() : 0; left > 0; left--)
        {
            byte[] text = ReadText(ref parts);
            float score = parts.Number() == DoublePart ? (float)BitConverter.UInt64BitsToDouble(parts.FixedNumber()) : float.NaN;
            byte[] payload = ReadText(ref parts);
            bool isEntry = text is [_, .., 0] && payload is [.., 0] && float.IsFinite(score) && Suggestion.IsText(text.AsSpan(..^1));
            if (!isEntry || !entries.Add(Suggestion.Pack(text.AsSpan(..^1), score, payload.AsSpan(..^1))))
                return false;
        }
        ElementWriter.Header(value, entries.Count);
        foreach (byte[] entry in entries)
            ElementWriter.Bytes(value, entry);
        return entries.Count > 0;
    }
}
