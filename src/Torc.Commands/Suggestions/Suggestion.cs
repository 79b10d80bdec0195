using System.Text;
using System.Text.Unicode;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Suggestions;

/// <summary>
/// One entry of an autocomplete dictionary. Entries are stored as list elements, sorted by case-folded text and then by
/// text. Entries with the same prefix are therefore adjacent, and a large dictionary is updated page by page like any
/// list.
/// <code>
///  folded text blob | text blob | score f32 | payload
/// </code>
/// </summary>
internal readonly ref struct Suggestion
{
    public const int TextBytesMax = 1024;

    public Suggestion(ReadOnlySpan<byte> element)
    {
        var reader = new ByteReader(element);
        Folded = reader.ReadBlob();
        Text = reader.ReadBlob();
        Score = BitConverter.UInt32BitsToSingle(reader.ReadUInt32());
        Payload = reader.TakeRest();
    }

    /// <summary>The text in lowercase.</summary>
    public ReadOnlySpan<byte> Folded { get; }

    public ReadOnlySpan<byte> Text { get; }

    public float Score { get; }

    /// <summary>The client's payload, or empty if there is none.</summary>
    public ReadOnlySpan<byte> Payload { get; }

    public static bool IsText(ReadOnlySpan<byte> text) => text.Length <= TextBytesMax && Utf8.IsValid(text);

    public static byte[] Fold(ReadOnlySpan<byte> text) => Encoding.UTF8.GetBytes(text.Text().ToLowerInvariant());

    public static byte[] Pack(ReadOnlySpan<byte> text, float score, ReadOnlySpan<byte> payload)
    {
        using var element = new ByteWriter();
        element.WriteBlob(Fold(text));
        element.WriteBlob(text);
        element.WriteUInt32(BitConverter.SingleToUInt32Bits(score));
        element.Write(payload);
        return element.Written.ToArray();
    }

    /// <summary>
    /// Advances the reader by binary search, past all entries that sort before the given folded text and text.
    /// </summary>
    public static void Seek(ref ElementReader entries, scoped ReadOnlySpan<byte> folded, scoped ReadOnlySpan<byte> text)
    {
        for (int count = entries.Remaining; count > 0;)
        {
            ElementReader probe = entries;
            int half = count / 2;
            probe.Skip(half);
            probe.MoveNext();
            bool isBefore = new Suggestion(probe.Name).CompareTo(folded, text) < 0;
            if (isBefore)
                entries = probe;
            count = isBefore ? count - half - 1 : half;
        }
    }

    public int CompareTo(scoped ReadOnlySpan<byte> folded, scoped ReadOnlySpan<byte> text) =>
        Folded.SequenceCompareTo(folded) is not 0 and int order ? order : Text.SequenceCompareTo(text);
}
