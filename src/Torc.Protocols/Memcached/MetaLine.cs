using System.Buffers;
using System.Buffers.Text;

namespace Torc.Protocols.Memcached;

/// <summary>
/// Parses a command line of memcached's meta protocol: a two-letter name, a key, a length (only for <c>ms</c>), and
/// flags. A flag is a letter, optionally followed by a token.
/// </summary>
internal static class MetaLine
{
    /// <summary>The maximum length of the opaque flag, including its leading O.</summary>
    private const int OpaqueBytesMax = 32;

    public static bool IsName(ReadOnlySpan<byte> name) => name is [(byte)'m', (byte)'g' or (byte)'s' or (byte)'d' or (byte)'a' or (byte)'n' or (byte)'e'];

    /// <summary>
    /// Parses a line into the request. Returns the length of the value that follows, or <see cref="TextLine.NoValue"/>.
    /// </summary>
    public static int Read(ReadOnlySpan<byte> name, MemcachedWords words, MemcachedRequest request)
    {
        request.IsMeta = true;
        // Count is ma, which increments or decrements. Describe is me, which returns an item's metadata.
        request.Verb = (char)name[1] switch
        {
            'g' => MemcachedVerb.Get,
            's' => MemcachedVerb.Store,
            'd' => MemcachedVerb.Delete,
            'a' => MemcachedVerb.Count,
            'e' => MemcachedVerb.Describe,
            _ => MemcachedVerb.NoOperation,
        };
        if (request.Verb == MemcachedVerb.NoOperation)
            return TextLine.NoValue;
        if (request.Verb == MemcachedVerb.Count)
            request.Mode = MemcachedMode.Increment;
        ReadOnlySpan<byte> key = words.Next();
        int length = request.Verb == MemcachedVerb.Store ? MemcachedWords.ParseLength(words.Next()) : TextLine.NoValue;
        string? error = key.IsEmpty ? (request.Verb == MemcachedVerb.Describe ? MemcachedErrors.BadFormat : MemcachedErrors.UnknownCommand)
            : !request.TrySetKey(key) || (request.Verb == MemcachedVerb.Store && length == TextLine.NoValue) ? MemcachedErrors.BadFormat
            : request.Verb == MemcachedVerb.Describe ? ReadDescribe(key, words, request)
            : ReadFlags(key, words, request);
        if (error is not null)
            request.Refuse(error);
        return length;
    }

    private static string? ReadDescribe(ReadOnlySpan<byte> key, MemcachedWords words, MemcachedRequest request)
    {
        request.ReplyFlags.Write(key);
        return words.Next() is not [(byte)'b'] || TryDecode(key, request) ? null : MemcachedErrors.BadFormat;
    }

    /// <summary>Parses the flags. Returns an error line, or null on success.</summary>
    private static string? ReadFlags(ReadOnlySpan<byte> key, MemcachedWords words, MemcachedRequest request)
    {
        UInt128 seen = 0;
        bool isEncoded = false;
        for (MemcachedWords flags = words; !flags.IsEmpty;)
        {
            ReadOnlySpan<byte> flag = flags.Next();
            string? error = flag[0] > sbyte.MaxValue || (seen & (UInt128.One << flag[0])) != 0 ? MemcachedErrors.RepeatedFlag
                : flag[0] == 'b' ? (TryDecode(key, request) ? null : MemcachedErrors.BadBase64Key)
                : ReadFlag((char)flag[0], flag[1..], request);
            if (error is not null)
                return request.Verb is MemcachedVerb.Get or MemcachedVerb.Store || error == MemcachedErrors.BadArithmeticMode ? error : MemcachedErrors.InvalidOrRepeatedFlag;
            seen |= UInt128.One << flag[0];
            isEncoded |= flag[0] == 'b';
        }
        while (!words.IsEmpty)
        {
            ReadOnlySpan<byte> flag = words.Next();
            if (flag[0] == 'O' && flag.Length > OpaqueBytesMax)
                return MemcachedErrors.OpaqueTooLong;
            AddReplyFlag(flag, key, isEncoded, request);
        }
        return null;
    }

    /// <summary>Parses one flag. As in memcached, a known flag that does not apply to the command is ignored.</summary>
    private static string? ReadFlag(char letter, ReadOnlySpan<byte> token, MemcachedRequest request)
    {
        request.IsQuiet |= letter == 'q';
        request.WantsValue |= letter == 'v';
        request.WantsCas |= letter == 'c';
        request.WantsAccessInfo |= letter is 'h' or 'l';
        request.SkipsAccessUpdate |= letter == 'u';
        request.MarksStale |= letter == 'I';
        request.ClearsValue |= letter == 'x';
        return letter switch
        {
            'T' or 'N' or 'R' => ReadTime(letter, token, request),
            'C' or 'E' or 'D' or 'J' or 'F' => ReadNumber(letter, token, request),
            'M' => ReadMode(token, request),
            _ => "qvchluIxfkstOPL".Contains(letter) ? null : MemcachedErrors.UnknownFlag,
        };
    }

    private static string? ReadTime(char letter, ReadOnlySpan<byte> token, MemcachedRequest request)
    {
        if (!MemcachedWords.TryParseExpiry(token, out long time))
            return MemcachedErrors.BadToken;
        if (letter == 'T')
            request.Ttl = time;
        else if (letter == 'N')
            request.CreateOnMissTtl = time;
        else
            request.RecacheTtl = time;
        return null;
    }

    private static string? ReadNumber(char letter, ReadOnlySpan<byte> token, MemcachedRequest request)
    {
        if (!MemcachedWords.TryParseUInt64(token, out ulong number) || (letter == 'F' && number > uint.MaxValue))
            return letter == 'F' ? MemcachedErrors.BadFormat : MemcachedErrors.BadToken;
        if (letter == 'C')
            request.Cas = number;
        else if (letter == 'E')
            request.NewCas = number;
        else if (letter == 'D')
            request.Delta = number;
        else if (letter == 'J')
            request.InitialValue = number;
        else
            request.Flags = (uint)number;
        return null;
    }

    private static string? ReadMode(ReadOnlySpan<byte> token, MemcachedRequest request)
    {
        if (token.Length != 1)
            return MemcachedErrors.BadModeLength;
        MemcachedMode? mode = (request.Verb, char.ToUpperInvariant((char)token[0])) switch
        {
            (MemcachedVerb.Store, 'S') or (MemcachedVerb.Get or MemcachedVerb.Delete, _) => MemcachedMode.Set,
            (MemcachedVerb.Store, 'E') => MemcachedMode.Add,
            (MemcachedVerb.Store, 'R') => MemcachedMode.Replace,
            (MemcachedVerb.Store, 'A') => MemcachedMode.Append,
            (MemcachedVerb.Store, 'P') => MemcachedMode.Prepend,
            (MemcachedVerb.Count, 'I' or '+') => MemcachedMode.Increment,
            (MemcachedVerb.Count, 'D' or '-') => MemcachedMode.Decrement,
            _ => null,
        };
        request.Mode = mode ?? request.Mode;
        return mode is not null ? null : request.Verb == MemcachedVerb.Store ? MemcachedErrors.BadStoreMode : MemcachedErrors.BadArithmeticMode;
    }

    private static void AddReplyFlag(ReadOnlySpan<byte> flag, ReadOnlySpan<byte> key, bool isEncoded, MemcachedRequest request)
    {
        // The flags that each command returns: k key, O opaque token, c CAS, f client flags, h whether the item was
        // read before, l time since its last access, s size, t TTL.
        ReadOnlySpan<byte> returned = request.Verb switch
        {
            MemcachedVerb.Get => "kOcfhlst"u8,
            MemcachedVerb.Store => "kOcs"u8,
            MemcachedVerb.Count => "kOct"u8,
            _ => "kO"u8,
        };
        if (!returned.Contains(flag[0]))
            return;
        request.ReplyFlags.WriteByte((byte)' ');
        request.ReplyFlags.Write(flag[0] == 'O' ? flag : flag[..1]);
        if (flag[0] != 'k')
            return;
        request.ReplyFlags.Write(key);
        if (isEncoded)
            request.ReplyFlags.Write(" b"u8);
    }

    private static bool TryDecode(ReadOnlySpan<byte> encoded, MemcachedRequest request)
    {
        Span<byte> key = stackalloc byte[MemcachedRequest.KeyBytesMax];
        return Base64.DecodeFromUtf8(encoded, key, out _, out int length) == OperationStatus.Done && length > 0 && request.TrySetKey(key[..length]);
    }
}
