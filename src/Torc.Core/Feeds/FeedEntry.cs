using System.Buffers.Text;
using Torc.Core.Rows;
using Torc.Core.Rows.Streams;

namespace Torc.Core.Feeds;

/// <summary>
/// Reads one entry of an outbox, which queues a key's changes until they are relayed to a change feed's stream. A key
/// has one outbox for each feed that covers it. The outbox is an ordinary list (<see cref="RowKind.List"/>) with one
/// entry per element, oldest first, so list commands work on it. An entry has exactly the fields of the stream entry
/// that it becomes:
/// <code>
///  ( varint length | name | varint length | value )*
/// </code>
/// </summary>
public ref struct FeedEntry(ReadOnlySpan<byte> entry)
{
    /// <summary>The maximum size of the values in an entry. A larger entry is marked as truncated instead.</summary>
    public const int ValueBytesMax = 256 << 10;

    /// <summary>Writes of a key are refused while its outbox is larger than this.</summary>
    public const int OutboxBytesMax = 1 << 20;

    private const int DigitsMax = 20;

    private PackedParts _rest = new(entry);

    public ReadOnlySpan<byte> Name { readonly get; private set; }

    public ReadOnlySpan<byte> Value { readonly get; private set; }

    public static void WriteField(ByteWriter to, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        ElementWriter.WriteBytes(to, name);
        ElementWriter.WriteBytes(to, value);
    }

    public static void WriteField(ByteWriter to, ReadOnlySpan<byte> name, long value)
    {
        Span<byte> digits = stackalloc byte[DigitsMax];
        Utf8Formatter.TryFormat(value, digits, out int length);
        WriteField(to, name, digits[..length]);
    }

    /// <summary>Copies an outbox entry's fields into a new stream entry.</summary>
    public static void CopyTo(ReadOnlySpan<byte> entry, NewStreamFields fields)
    {
        int count = 0;
        for (var field = new FeedEntry(entry); field.MoveNext();)
            count++;
        fields.Begin(count);
        for (var field = new FeedEntry(entry); field.MoveNext();)
            fields.Add(field.Name, field.Value);
    }

    public bool MoveNext()
    {
        if (_rest.Rest.IsEmpty)
            return false;
        Name = _rest.ReadBytes();
        Value = _rest.ReadBytes();
        return true;
    }
}
