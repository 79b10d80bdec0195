using System.Buffers.Text;
using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>
/// The ordered indexes of a SQL table's primary key, which is the part of each key after the prefix. They keep the
/// minimum and maximum (<see cref="ValueBounds"/>) of each block of documents, for ORDER BY with LIMIT.
/// </summary>
internal sealed class KeyOrders
{
    public KeyOrders(NameTable keys, int prefixLength)
    {
        PrefixLength = prefixLength;
        AsText = new OrderedIndex(id => ValueBounds.Of(OrderedIndex.SortKeyOf(Suffix(keys[id]))));
        AsInteger = new OrderedIndex(id => IntegerOf(Suffix(keys[id])));
    }

    public int PrefixLength { get; }

    public OrderedIndex AsText { get; }

    public OrderedIndex AsInteger { get; }

    /// <summary>
    /// Parses an integer key. Only the canonical form is accepted, so that each integer maps to exactly one key.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out long integer) =>
        Utf8Parser.TryParse(text, out integer, out int used) && used == text.Length
        && text is [(byte)'0'] or [> (byte)'0', ..] or [(byte)'-', > (byte)'0', ..];

    public void Add(int id)
    {
        AsText.Update(id);
        AsInteger.Update(id);
    }

    private static ValueBounds IntegerOf(ReadOnlySpan<byte> text) =>
        TryParse(text, out long integer) ? ValueBounds.Of(integer) : ValueBounds.Of(ValueFlags.Missing);

    private ReadOnlySpan<byte> Suffix(ReadOnlySpan<byte> key) => key[Math.Min(PrefixLength, key.Length)..];
}
