using System.Runtime.CompilerServices;
using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Search.Aggregates;

/// <summary>The type of a <see cref="Value"/>. The numbers are sent between nodes, so they must not change.</summary>
public enum ValueKind : byte
{
    /// <summary>The document has no such field. A reply leaves it out.</summary>
    Missing = 0,
    Null = 1,
    Number = 2,
    Text = 3,
    List = 4,
}

/// <summary>
/// The value of one column of an aggregation row, in 16 bytes. Arrays are not copied, so they must not be modified
/// afterward.
/// </summary>
public readonly struct Value
{
    private const int OwnBytes = 16, ArrayBytes = 24;

    private static readonly object NullTag = new(), NumberTag = new();

    private readonly object? _content;

    /// <summary>The number or, for a list, its total size in bytes.</summary>
    private readonly double _number;

    private Value(object content, double number)
    {
        _content = content;
        _number = number;
    }

    public static Value Missing => default;

    public static Value Null => new(NullTag, 0);

    public ValueKind Kind => IsNumber ? ValueKind.Number : IsText ? ValueKind.Text : IsMissing ? ValueKind.Missing : IsList ? ValueKind.List : ValueKind.Null;

    public bool IsMissing => _content is null;

    /// <summary>Whether the value is null or missing.</summary>
    public bool IsNullOrMissing => _content is null || _content == NullTag;

    public bool IsNumber => _content == NumberTag;

    public bool IsText => _content is not null && _content.GetType() == typeof(byte[]);

    public bool IsList => _content is not null && _content.GetType() == typeof(Value[]);

    /// <summary>The numeric value, which is valid only if <see cref="IsNumber"/> is true.</summary>
    public double Number => _number;

    /// <summary>The string's bytes, or an empty span if the value is not a string.</summary>
    public ReadOnlySpan<byte> Text => IsText ? Unsafe.As<byte[]>(_content) : default;

    /// <summary>The list's items, or an empty span if the value is not a list.</summary>
    public ReadOnlySpan<Value> Items => IsList ? Unsafe.As<Value[]>(_content) : default;

    /// <summary>Whether the value is truthy: a nonzero number, or a nonempty string or list.</summary>
    public bool IsTrue => IsNumber ? _number != 0 : !Text.IsEmpty || !Items.IsEmpty;

    /// <summary>The value's memory size, assuming that its arrays are not shared.</summary>
    public long Bytes => OwnBytes + (IsText ? ArrayBytes + Text.Length : IsList ? (long)_number : 0);

    public static Value Of(double number) => new(NumberTag, number);

    public static Value Of(bool truth) => Of(truth ? 1.0 : 0.0);

    public static Value Of(byte[] text) => new(text, 0);

    public static Value Of(Value[] items)
    {
        double bytes = ArrayBytes;
        foreach (Value item in items)
            bytes += item.Bytes;
        return new Value(items, Math.Min(bytes, 1L << 50));
    }

    /// <summary>Converts a number or a numeric string to a number.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryNumber(out double number)
    {
        number = _number;
        return IsNumber || RespDouble.TryParse(Text, out number);
    }

    /// <summary>Like <see cref="TryNumber"/>, but an empty string is 0, as in the expressions of RediSearch.</summary>
    public bool TryCoerceToNumber(out double number)
    {
        number = 0;
        return (IsText && Text.IsEmpty) || TryNumber(out number);
    }

    /// <summary>
    /// Returns a string unchanged, a number formatted as in a reply, and an empty span for any other value.
    /// </summary>
    public ReadOnlySpan<byte> AsText() => IsNumber ? NumberText.Of(_number) : Text;

    /// <summary>Describes the value for error messages, truncated to 64 bytes.</summary>
    public override string ToString() => Kind switch
    {
        ValueKind.Number or ValueKind.Text => Encoding.UTF8.GetString(AsText()[..Math.Min(AsText().Length, 64)]),
        ValueKind.List => "a list",
        _ => "null",
    };
}
