using System.Globalization;

namespace Torc.Protocols.Memcached;

/// <summary>
/// Splits a command line into words that are separated by one or more spaces, and parses numeric words.
/// </summary>
public ref struct MemcachedWords(ReadOnlySpan<byte> line)
{
    private ReadOnlySpan<byte> _rest = line.Trim((byte)' ');

    public readonly bool IsEmpty => _rest.IsEmpty;

    /// <summary>The last word, or an empty span if no words remain.</summary>
    public readonly ReadOnlySpan<byte> Last => _rest[(_rest.LastIndexOf((byte)' ') + 1)..];

    /// <summary>The number of remaining words.</summary>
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

    /// <summary>Consumes and returns the next word, or an empty span if no words remain.</summary>
    public ReadOnlySpan<byte> Next()
    {
        ReadOnlySpan<byte> word = _rest.IndexOf((byte)' ') is >= 0 and int end ? _rest[..end] : _rest;
        _rest = _rest[word.Length..].TrimStart((byte)' ');
        return word;
    }

    /// <summary>Parses a number. The last byte is checked because .NET ignores trailing NUL bytes.</summary>
    public static bool TryParseUInt64(ReadOnlySpan<byte> word, out ulong number) =>
        ulong.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number) && word[^1] != 0;

    /// <summary>Parses an expiry time: a number of seconds, or a Unix time up to the year 2106.</summary>
    public static bool TryParseExpiry(ReadOnlySpan<byte> word, out long time) =>
        long.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out time)
            && time is >= int.MinValue and <= uint.MaxValue && word[^1] != 0;

    internal static bool TryParseUInt32(ReadOnlySpan<byte> word, out uint value)
    {
        bool isNumber = TryParseUInt64(word, out ulong number);
        value = (uint)number;
        return isNumber && number <= uint.MaxValue;
    }

    /// <summary>Parses the length of a value. Returns -1 if the word is not a valid length.</summary>
    internal static int ParseLength(ReadOnlySpan<byte> word) => TryParseUInt64(word, out ulong number) && number <= int.MaxValue - 2 ? (int)number : -1;
}
