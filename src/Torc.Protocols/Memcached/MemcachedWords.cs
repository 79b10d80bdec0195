using System.Globalization;

namespace Torc.Protocols.Memcached;

/// <summary>The words of a line, which any number of spaces part, and the numbers that they may be.</summary>
public ref struct MemcachedWords(ReadOnlySpan<byte> line)
{
    private ReadOnlySpan<byte> _rest = line.Trim((byte)' ');

    public readonly bool IsEmpty => _rest.IsEmpty;

    /// <summary>The last one; empty when none is left.</summary>
    public readonly ReadOnlySpan<byte> Last => _rest[(_rest.LastIndexOf((byte)' ') + 1)..];

    /// <summary>Those that are left.</summary>
    public readonly int Count
    {
        get
        {
            int count = 0;
            for (MemcachedWords rest = this; !rest.IsEmpty; rest.Next())
                count++;
            return count;
        }
    }

    /// <summary>Empty when none is left.</summary>
    public ReadOnlySpan<byte> Next()
    {
        ReadOnlySpan<byte> word = _rest.IndexOf((byte)' ') is >= 0 and int end ? _rest[..end] : _rest;
        _rest = _rest[word.Length..].TrimStart((byte)' ');
        return word;
    }

    public static bool TryUnsigned(ReadOnlySpan<byte> word, out ulong number) =>
        ulong.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number) && word[^1] != 0;

    /// <summary>Seconds, or a Unix time up to the year 2106.</summary>
    public static bool TryTime(ReadOnlySpan<byte> word, out long time) =>
        long.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out time) && time is >= int.MinValue and <= uint.MaxValue && word[^1] != 0;

    internal static bool TryFlags(ReadOnlySpan<byte> word, out uint flags)
    {
        bool isNumber = TryUnsigned(word, out ulong number);
        flags = (uint)number;
        return isNumber && number <= uint.MaxValue;
    }

    /// <summary>The bytes of a value; -1: the word is no length.</summary>
    internal static int LengthOf(ReadOnlySpan<byte> word) => TryUnsigned(word, out ulong number) && number <= int.MaxValue - 2 ? (int)number : -1;
}
