using Torc.Core.Cells;
using Torc.Node.Commands.Dumps;
using Torc.Node.Commands.Suggestions;
using Torc.Node.Series;
using Torc.Search.Json;

namespace Torc.Node.Commands.Restoring;

/// <summary>
/// What a key has beside the bytes of its value, without any version:
/// <code>| kind u8 | deadline in Unix ms i64, 0 for none | of a string that a memcached client wrote: CAS u64, flags u32, marks u8 |</code>
/// </summary>
public readonly record struct ValueHead(RowKind Kind, long DeadlineMs, ItemAttributes Item = default)
{
    public static ValueHead Of(in RowView row) => new(row.Kind, row.DeadlineMs, row.Attributes);

    public static bool TryRead(ReadOnlySpan<byte> bytes, out ValueHead head)
    {
        var reader = new ByteReader(bytes);
        head = new ValueHead((RowKind)reader.ReadByte(), reader.ReadInt64());
        if (head.Kind == RowKind.String && reader.Remaining > 0)
        {
            head = head with { Item = new ItemAttributes(reader.ReadUInt64(), reader.ReadUInt32(), (ItemMarks)reader.ReadByte()) };
            if (head.Item.IsNone || head.Item.Marks > (ItemMarks.Stale | ItemMarks.Claimed))
                return false;
        }
        return reader.Complete && head.DeadlineMs >= 0 && Enum.IsDefined(head.Kind) && head.Kind is not (RowKind.None or RowKind.Counter);
    }

    public byte[] Encode()
    {
        using var to = new ByteWriter();
        to.WriteByte((byte)Kind);
        to.WriteInt64(DeadlineMs);
        if (!Item.IsNone)
        {
            to.WriteUInt64(Item.Cas);
            to.WriteUInt32(Item.Flags);
            to.WriteByte((byte)Item.Marks);
        }
        return to.Written.ToArray();
    }

    /// <summary>When the key, or a field of it, ends first; <see cref="long.MaxValue"/>: never.</summary>
    public long FirstEndMs(ReadOnlySpan<byte> value)
    {
        long ofFields = HasFieldDeadlines(value) ? ElementDump.LeastDeadline(new ElementReader(Kind, value, 0)) : 0;
        return Math.Min(DeadlineMs == 0 ? long.MaxValue : DeadlineMs, ofFields == 0 ? long.MaxValue : ofFields);
    }

    /// <summary>Whether a row can have the value in parts.</summary>
    public bool MayBeInParts(ReadOnlySpan<byte> value) => Kind != RowKind.Json && Item.IsNone && !HasFieldDeadlines(value);

    /// <summary>Whether bytes from outside are a value of this kind, as commands store it.</summary>
    public bool Takes(ReadOnlyMemory<byte> value) => Kind switch
    {
        RowKind.String => true,
        RowKind.Json => IsDocument(value.Span),
        RowKind.Suggestions => PackedCheck.IsRight(Kind, value) && AreSuggestions(new ElementReader(Kind, value.Span, 0)),
        RowKind.Series => SeriesRow.IsRight(value),
        _ => PackedCheck.IsRight(Kind, value),
    };

    private bool HasFieldDeadlines(ReadOnlySpan<byte> value) => Kind == RowKind.Hash && ElementReader.HasDeadlines(value);

    private static bool IsDocument(ReadOnlySpan<byte> text)
    {
        using var compact = new ByteWriter(text.Length);
        try
        {
            JsonText.Compact(text, compact);
            return compact.Written.SequenceEqual(text);
        }
        catch (JsonRefusalException)
        {
            return false;
        }
    }

    private static bool AreSuggestions(ElementReader entries)
    {
        for (Suggestion before = default; entries.MoveNext(); before = new Suggestion(entries.Name))
        {
            var entry = new Suggestion(entries.Name);
            bool isEntry = Suggestion.IsText(entry.Text) && float.IsFinite(entry.Score) && entries.Name.SequenceEqual(Suggestion.Pack(entry.Text, entry.Score, entry.Payload));
            if (!isEntry || before.CompareTo(entry.Folded, entry.Text) >= 0)
                return false;
        }
        return true;
    }
}
