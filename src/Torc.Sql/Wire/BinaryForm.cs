using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Wire;

/// <summary>Reads and writes values in PostgreSQL's binary format.</summary>
internal static class BinaryForm
{
    /// <summary>
    /// The format of a numeric: the decimal digits per group, the values of the sign field, and a limit on groups.
    /// </summary>
    private const int GroupDigits = 4, Negative = 0x4000, NaN = 0xC000, Infinite = 0xD000,
        NegativeInfinite = 0xF000, GroupsMax = 1_002;

    /// <summary>Decodes text from a client. As in PostgreSQL, NUL bytes are rejected.</summary>
    public static string DecodeText(ReadOnlySpan<byte> bytes) =>
        bytes.Contains((byte)0) ? throw new SqlException(SqlState.BadEncoding, "invalid byte sequence for encoding \"UTF8\": 0x00") : TextForm.Decode(bytes);

    public static void Write(ByteWriter to, object value, SqlType type)
    {
        switch (type.Family)
        {
            case Family.Boolean:
                to.WriteByte((byte)((long)value != 0 ? 1 : 0));
                break;
            case Family.Integer or Family.Real or Family.Date or Family.Timestamp:
                long bits = Bits(value, type);
                for (int index = type.Size - 1; index >= 0; index--)
                    to.WriteByte((byte)(bits >> (8 * index)));
                break;
            case Family.Numeric:
                WriteNumeric(to, Numbers.Format(value, type));
                break;
            case Family.Uuid:
                to.Write(Guid.Parse((string)value).ToByteArray(bigEndian: true));
                break;
            case Family.Bytes:
                to.Write((byte[])value);
                break;
            case Family.Interval:
                var interval = Interval.Of(value);
                to.Int64(interval.Micros);
                to.Int32(interval.Days);
                to.Int32(interval.Months);
                break;
            case Family.Array:
                WriteArray(to, Arrays.Read((string)value), type.Element!);
                break;
            default:
                // A jsonb value starts with its format version, which is 1.
                if (type.Oid == SqlType.Jsonb.Oid)
                    to.WriteByte(1);
                to.Utf8(TextForm.Format(value, type));
                break;
        }
    }

    public static object Read(ReadOnlySpan<byte> bytes, SqlType type)
    {
        var reader = new MessageReader(bytes, SqlState.BadBinary);
        object value = type.Family switch
        {
            Family.Boolean => reader.Byte() != 0 ? 1L : 0L,
            Family.Integer => type.Size == 8 ? reader.Int64()
                : type.Size == 2 ? reader.Int16()
                : type.Oid == SqlType.Int4.Oid ? reader.Int32()
                : (long)(uint)reader.Int32(),
            Family.Real => Numbers.RefuseNaN(type.Size == 4
                ? BitConverter.Int32BitsToSingle(reader.Int32())
                : BitConverter.Int64BitsToDouble(reader.Int64())),
            Family.Numeric => TextForm.Parse(ReadNumeric(ref reader), type),
            Family.Uuid => new Guid(reader.Take(16), bigEndian: true).ToString(),
            Family.Bytes => reader.Rest().ToArray(),
            Family.Date => Time(reader.Int32(), int.MaxValue, Times.Day),
            Family.Timestamp => Time(reader.Int64(), long.MaxValue, 1),
            Family.Interval => new Interval(Micros: reader.Int64(), Days: reader.Int32(), Months: reader.Int32()).Encoded,
            Family.Array => ReadArray(ref reader, type.Element!),
            _ => type.Oid == SqlType.Jsonb.Oid && reader.Byte() != 1 ? throw reader.Malformed() : TextForm.Parse(DecodeText(reader.Rest()), type),
        };
        reader.ExpectEnd();
        return value;
    }

    private static long Bits(object value, SqlType type) => type.Family switch
    {
        Family.Integer => (long)Numbers.CoerceTo(value, type),
        Family.Real => type.Size == 4 ? BitConverter.SingleToInt32Bits((float)Numbers.ToDouble(value)) : BitConverter.DoubleToInt64Bits(Numbers.ToDouble(value)),
        _ when value is long.MaxValue or long.MinValue => (long)value >> (64 - (8 * type.Size)),
        Family.Date => (Times.Floor((long)value, Times.Day) - Times.PostgresEpoch) / Times.Day,
        _ => (long)value - Times.PostgresEpoch,
    };

    private static long Time(long units, long infinity, long unit) =>
        units == infinity ? long.MaxValue : units == -infinity - 1
            ? long.MinValue
            : Times.CheckRange(((Int128)units * unit) + Times.PostgresEpoch);

    /// <summary>
    /// Writes a numeric: the number of four-digit groups, the weight of the first group as a power of 10,000, the sign,
    /// the scale, and then the groups.
    /// </summary>
    private static void WriteNumeric(ByteWriter to, string text)
    {
        // Only "Infinity" and "-Infinity" end in y.
        bool isInfinite = text.EndsWith('y'), isNegative = text[0] == '-';
        string[] sides = isInfinite ? ["0"] : text.TrimStart('-').Split('.');
        string whole = sides[0].PadLeft(PaddedLength(sides[0]), '0'), fraction = sides.Length > 1 ? sides[1] : "";
        int[] all = [.. (whole + fraction.PadRight(PaddedLength(fraction), '0')).Chunk(GroupDigits)
            .Select(static group => int.Parse(group, CultureInfo.InvariantCulture))];
        ReadOnlySpan<int> groups = all.AsSpan().Trim(0);
        to.Int16(groups.Length);
        to.Int16(groups.IsEmpty ? 0 : (whole.Length / GroupDigits) - 1 - all.AsSpan().IndexOfAnyExcept(0));
        to.Int16(isInfinite ? (isNegative ? NegativeInfinite : Infinite) : isNegative && !groups.IsEmpty ? Negative : 0);
        to.Int16(fraction.Length);
        foreach (int group in groups)
            to.Int16(group);

        static int PaddedLength(string digits) => (digits.Length + GroupDigits - 1) / GroupDigits * GroupDigits;
    }

    private static string ReadNumeric(ref MessageReader reader)
    {
        (int count, int weight, int sign, int scale) = (reader.UInt16(), reader.Int16(), reader.UInt16(), reader.UInt16());
        if (sign is NaN or Infinite or NegativeInfinite)
            return sign == NaN ? "NaN" : sign == Infinite ? "Infinity" : "-Infinity";
        if (sign is not (0 or Negative) || count > GroupsMax || scale > BigDecimal.DigitsMax)
            throw reader.Malformed();
        var digits = new StringBuilder(sign == Negative ? "-0" : "0");
        for (int group = 0; group < count; group++)
            digits.Append(CultureInfo.InvariantCulture, $"{(reader.UInt16() is < 10_000 and var value ? value : throw reader.Malformed()):D4}");
        BigDecimal number = Decimals.Of($"{digits}e{(weight + 1 - count) * GroupDigits}");
        return number.Round(scale, MidpointRounding.ToZero).ToString();
    }

    /// <summary>
    /// Writes an array: the number of dimensions, a flag for nulls, the OID of the item type, the length and lower
    /// bound of each dimension, and then the items.
    /// </summary>
    private static void WriteArray(ByteWriter to, object?[] items, SqlType element)
    {
        to.Int32(items.Length > 0 ? 1 : 0);
        to.Int32(items.Contains(null) ? 1 : 0);
        to.Int32(element.Oid);
        if (items.Length == 0)
            return;
        to.Int32(items.Length);
        to.Int32(1);
        foreach (object? item in items)
            to.Value(item, element, isBinary: true);
    }

    private static string ReadArray(ref MessageReader reader, SqlType element)
    {
        (int dimensions, _, int oid) = (reader.Int32(), reader.Int32(), reader.Int32());
        if (dimensions is not (0 or 1))
            throw SqlException.NotSupported("a multidimensional array");
        if (oid != element.Oid && (SqlType.Find(oid)?.Family, element.Family) is not (Family.Text, Family.Text))
            throw new SqlException(SqlState.TypeMismatch, $"binary data has array element type {oid} instead of expected {element.Oid} ({element.DisplayName})");
        (int count, _) = dimensions == 0 ? (0, 0) : (reader.Int32(), reader.Int32());
        List<object?> items = [];
        while (items.Count < count)
            items.Add(reader.Int32() is not -1 and var length ? Read(reader.Take(length), element) : null);
        return Arrays.Write(items);
    }
}
