using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>The index of a NUMERIC field: a column of doubles, and their bounds for ORDER BY.</summary>
internal sealed class NumericField(Field field) : FieldIndex(field)
{
    /// <summary>The scale of a value whose decimal digits cannot be recovered from its double.</summary>
    public const byte UnknownScale = byte.MaxValue;

    private const int ExactDigitsMax = 15;

    /// <summary>
    /// Each document's scale (number of decimal places). No pages are allocated while all values are small integers.
    /// </summary>
    private readonly Column<byte> _scales = new();
    private OrderedIndex? _order;

    public DoubleColumn Numbers { get; } = new();

    public override long Bytes => DocumentsWithValue.Count * 8L + Numbers.Bytes;

    public override string ExpectedFormat => "a number";

    public override OrderedIndex Order => _order ??= new OrderedIndex(
        id => Numbers.At(id, 0) is var number && !double.IsNaN(number) ? ValueBounds.Of(number) : BoundsWithoutValue(id));

    public static bool TryParse(ReadOnlySpan<byte> text, out double value)
    {
        if (text.Length is 0 or > ExactDigitsMax || text.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
            return RespDouble.TryParse(text, out value) && !double.IsNaN(value);
        long integer = 0;
        foreach (byte digit in text)
            integer = integer * 10 + digit - '0';
        value = integer;
        return true;
    }

    /// <summary>
    /// The decimal places with which a document's first value was written. SQL needs them to be exact.
    /// </summary>
    public byte ScaleOf(int id) => _scales[id];

    public override void Prefetch(int id) => Numbers.Prefetch(id);

    public override bool TrySet(int id, ReadOnlySpan<byte> values, IndexingContext context)
    {
        context.Numbers.Clear();
        for (var reader = new ByteReader(values); reader.Remaining > 0;)
        {
            if (!TryParse(reader.ReadBlob(), out double value))
                return false;
            context.Numbers.Add(value);
        }
        Numbers.Set(id, CollectionsMarshal.AsSpan(context.Numbers));
        byte scale = values.IsEmpty ? (byte)0 : ScaleOf(new ByteReader(values).ReadBlob());
        if (scale != _scales[id])
            _scales.RefAt(id) = scale;
        return true;
    }

    /// <param name="number">A valid number.</param>
    private static byte ScaleOf(ReadOnlySpan<byte> number)
    {
        ReadOnlySpan<byte> digits = number.TrimStart((byte)'-');
        int point = digits.IndexOf((byte)'.');
        bool isPlain = !digits.ContainsAnyExceptInRange((byte)'.', (byte)'9');
        return !isPlain || digits.Length - (point < 0 ? 0 : 1) > ExactDigitsMax ? UnknownScale
            : (byte)(point < 0 ? 0 : digits.Length - 1 - point);
    }
}
