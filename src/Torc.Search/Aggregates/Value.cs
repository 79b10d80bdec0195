using System.Runtime.CompilerServices;
using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Search.Aggregates;

/// <summary>The numbers are sent in partials.</summary>
public enum ValueKind : byte
{
    /// <summary>The document has no such field. A reply leaves it out.</summary>
    Missing = 0,
    Null = 1,
    Number = 2,
    Text = 3,
    List = 4,
}

/// <summary>What a row of an aggregate holds in one column, in 16 bytes. The arrays that it is made of must never change.</summary>
public readonly struct Value
{
    private const int OwnBytes = 16, ArrayBytes = 24;

    private static readonly object NullMark = new(), NumberMark = new();

    private readonly object? _content;

    /// <summary>The number, or the bytes of a list with all that is in it.</summary>
    private readonly double _number;

    private Value(object content, double number)
    {
        _content = content;
        _number = number;
    }

    public static Value Missing => default;

    public static Value Null => new(NullMark, 0);

    public ValueKind Kind => IsNumber ? ValueKind.Number : IsText ? ValueKind.Text : IsMissing ? ValueKind.Missing : IsList ? ValueKind.List : ValueKind.Null;

    public bool IsMissing => _content is null;

    /// <summary>Missing or null.</summary>
    public bool IsNothing => _content is null || _content == NullMark;

    public bool IsNumber => _content == NumberMark;

    public bool IsText => _content is not null && _content.GetType() == typeof(byte[]);

    public bool IsList => _content is not null && _content.GetType() == typeof(Value[]);

    /// <summary>Means something only when <see cref="IsNumber"/>.</summary>
    public double Number => _number;

    /// <summary>Empty when it is no text.</summary>
    public ReadOnlySpan<byte> Text => IsText ? Unsafe.As<byte[]>(_content) : default;

    /// <summary>Empty when it is no list.</summary>
    public ReadOnlySpan<Value> Items => IsList ? Unsafe.As<Value[]>(_content) : default;

    /// <summary>All but nothing, zero, and what is empty.</summary>
    public bool IsTrue => IsNumber ? _number != 0 : !Text.IsEmpty || !Items.IsEmpty;

    /// <summary>The memory that keeping it takes, as if it shared nothing.</summary>
    public long Bytes => OwnBytes + (IsText ? ArrayBytes + Text.Length : IsList ? (long)_number : 0);

    public static Value Of(double number) => new(NumberMark, number);

    public static Value Of(bool truth) => Of(truth ? 1.0 : 0.0);

    public static Value Of(byte[] text) => new(text, 0);

    public static Value Of(Value[] items)
    {
        double bytes = ArrayBytes;
        foreach (Value item in items)
            bytes += item.Bytes;
        return new Value(items, Math.Min(bytes, 1L << 50));
    }

    /// <summary>A number, or a text that spells one.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryNumber(out double number)
    {
        number = _number;
        return IsNumber || RespDouble.TryParse(Text, out number);
    }

    /// <summary>Like <see cref="TryNumber"/>, but an empty text is 0, as in the expressions of RediSearch.</summary>
    public bool TryOperand(out double number)
    {
        number = 0;
        return (IsText && Text.IsEmpty) || TryNumber(out number);
    }

    /// <summary>A text itself, a number as a reply shows it, and anything else as empty.</summary>
    public ReadOnlySpan<byte> AsText() => IsNumber ? NumberText.Of(_number) : Text;

    /// <summary>For error messages: the beginning only.</summary>
    public override string ToString() => Kind switch
    {
        ValueKind.Number or ValueKind.Text => Encoding.UTF8.GetString(AsText()[..Math.Min(AsText().Length, 64)]),
        ValueKind.List => "a list",
        _ => "null",
    };
}
