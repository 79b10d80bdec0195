using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// Parses a format string of Lua's <c>struct</c> library one option at a time, and tracks the current byte order and
/// alignment.
/// </summary>
internal ref struct StructFormat(NativeCall call, ReadOnlySpan<byte> format)
{
    public const int WordBytes = 8;

    private const int IntegerBytesMax = 32;

    private readonly ReadOnlySpan<byte> _format = format;
    private int _at;
    private int _alignment = 1;

    public bool IsBigEndian { get; private set; }

    public char Option { get; private set; }

    /// <summary>The size of the current option in bytes, or 0 if it has no fixed size.</summary>
    public int Size { get; private set; }

    /// <summary>Whether the current integer option is signed.</summary>
    public readonly bool IsSigned => char.IsAsciiLetterLower(Option);

    public bool Next()
    {
        if (_at >= _format.Length)
            return false;
        Option = (char)_format[_at++];
        Size = Option switch
        {
            'B' or 'b' or 'x' => 1,
            'H' or 'h' => 2,
            'f' => 4,
            'L' or 'l' or 'T' or 'd' => WordBytes,
            'c' => ReadNumber(1),
            'i' or 'I' => CheckInteger(ReadNumber(4)),
            _ => 0,
        };
        return true;
    }

    /// <summary>Bytes to skip at <paramref name="offset"/> before the option.</summary>
    public readonly int Padding(long offset)
    {
        int size = Math.Min(Size, _alignment);
        return size == 0 || Option == 'c' ? 0 : (int)((size - (offset & (size - 1))) & (size - 1));
    }

    /// <summary>Applies a control option, which sets the byte order or alignment of the following options.</summary>
    public void ApplyControlOption()
    {
        if (Option is '>' or '<')
            IsBigEndian = Option == '>';
        else if (Option == '!')
            _alignment = ReadNumber(WordBytes) is var alignment
                && alignment > 0 && (alignment & (alignment - 1)) == 0
                ? alignment
                : throw new LuaError($"alignment {alignment} is not a power of 2");
        else if (Option != ' ')
            throw call.ArgumentError(1, $"invalid format option '{Option}'");
    }

    private int ReadNumber(int defaultValue)
    {
        if (_at >= _format.Length || !char.IsAsciiDigit((char)_format[_at]))
            return defaultValue;
        long value = 0;
        while (_at < _format.Length && char.IsAsciiDigit((char)_format[_at]))
        {
            value = value * 10 + _format[_at++] - '0';
            if (value > int.MaxValue)
                throw new LuaError("integral size overflow");
        }
        return (int)value;
    }

    private static int CheckInteger(int size) =>
        size <= IntegerBytesMax ? size : throw new LuaError($"integral size {size} is larger than limit of {IntegerBytesMax}");
}
