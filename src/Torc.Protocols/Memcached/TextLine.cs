namespace Torc.Protocols.Memcached;

/// <summary>Parses a command line of memcached's text protocol, except for the multi-key get commands.</summary>
internal static class TextLine
{
    /// <summary>The length that is returned for a line that is not followed by a value.</summary>
    public const int NoValue = -1;

    private const int MemoryLimitMegabytesMin = 8;

    /// <summary>
    /// Parses a line into the request, which is marked as refused if the line is malformed. Returns the length of the
    /// value that follows.
    /// </summary>
    /// <param name="name">The first word.</param>
    /// <param name="words">The remaining words.</param>
    /// <param name="request">The request to fill. It must have been cleared.</param>
    public static int Read(ReadOnlySpan<byte> name, MemcachedWords words, MemcachedRequest request)
    {
        if (StoreModeOf(name) is { } mode)
            return ReadStore(mode, isCas: name.SequenceEqual("cas"u8), words, request);
        if (name.SequenceEqual("delete"u8))
            ReadDelete(words, request);
        else if (name.SequenceEqual("incr"u8) || name.SequenceEqual("decr"u8))
            ReadArithmetic(name[0] == 'i' ? MemcachedMode.Increment : MemcachedMode.Decrement, words, request);
        else if (name.SequenceEqual("touch"u8))
            ReadTouch(words, request);
        else if (name.SequenceEqual("flush_all"u8))
            ReadFlush(words, request);
        else if (name.SequenceEqual("verbosity"u8))
            ReadVerbosity(words, request);
        else if (name.SequenceEqual("cache_memlimit"u8))
            ReadMemoryLimit(words, request);
        else if (name.SequenceEqual("stats"u8) && request.TrySetKey(words.Next()))
            request.Verb = MemcachedVerb.Stats;
        else if (name.SequenceEqual("version"u8))
            request.Verb = MemcachedVerb.Version;
        else if (name.SequenceEqual("quit"u8))
            request.Verb = MemcachedVerb.Close;
        // A malicious web page can make a browser send an HTTP request with commands in its body.
        else if (words.Last.StartsWith("HTTP/"u8))
            (request.Verb, request.Error) = (MemcachedVerb.Close, MemcachedErrors.HttpNotSupported);
        else
            request.Refuse(MemcachedErrors.UnknownCommand);
        return NoValue;
    }

    private static MemcachedMode? StoreModeOf(ReadOnlySpan<byte> name) =>
        name.SequenceEqual("set"u8) || name.SequenceEqual("cas"u8) ? MemcachedMode.Set
        : name.SequenceEqual("add"u8) ? MemcachedMode.Add
        : name.SequenceEqual("replace"u8) ? MemcachedMode.Replace
        : name.SequenceEqual("append"u8) ? MemcachedMode.Append
        : name.SequenceEqual("prepend"u8) ? MemcachedMode.Prepend
        : null;

    /// <summary>
    /// Checks the number of words, allowing one more for <c>noreply</c>, and sets the verb. If the number is wrong,
    /// refuses the request and returns false.
    /// </summary>
    private static bool TryBegin(MemcachedVerb verb, in MemcachedWords words, int minWords, int maxWords, MemcachedRequest request)
    {
        int count = words.Count;
        if (count < minWords || count > maxWords + 1)
        {
            request.Refuse(MemcachedErrors.UnknownCommand);
            return false;
        }
        (request.Verb, request.IsQuiet) = (verb, words.Last.SequenceEqual("noreply"u8));
        return true;
    }

    /// <summary>
    /// Parses a storage command. A valid length is returned even if the command is refused, so that the value is
    /// skipped and not mistaken for commands.
    /// </summary>
    private static int ReadStore(MemcachedMode mode, bool isCas, MemcachedWords words, MemcachedRequest request)
    {
        // Key, flags, expiry time and length, plus the CAS value for cas.
        int count = isCas ? 5 : 4;
        if (!TryBegin(MemcachedVerb.Store, words, count, count, request))
            return NoValue;
        bool isValid = request.TrySetKey(words.Next()) & MemcachedWords.TryParseUInt32(words.Next(), out uint flags)
            & MemcachedWords.TryParseExpiry(words.Next(), out long ttl);
        int length = MemcachedWords.ParseLength(words.Next());
        (request.Mode, request.Flags, request.Ttl) = (mode, flags, ttl);
        if (isCas)
        {
            isValid &= MemcachedWords.TryParseUInt64(words.Next(), out ulong cas);
            request.Cas = cas;
        }
        if (!isValid || length == NoValue)
            request.Refuse(MemcachedErrors.BadFormat);
        return length;
    }

    /// <summary>Parses a delete. Old clients send a time after the key, which must be 0.</summary>
    private static void ReadDelete(MemcachedWords words, MemcachedRequest request)
    {
        if (!TryBegin(MemcachedVerb.Delete, words, 1, 2, request))
            return;
        bool isKey = request.TrySetKey(words.Next());
        request.IsQuiet &= !words.IsEmpty;
        int others = words.Count - (request.IsQuiet ? 1 : 0);
        if (others > 1 || (others == 1 && !words.Next().SequenceEqual("0"u8)))
            request.Refuse(MemcachedErrors.DeleteFormat);
        else if (!isKey)
            request.Refuse(MemcachedErrors.BadFormat);
    }

    /// <summary>Parses incr or decr, which share the verb Count.</summary>
    private static void ReadArithmetic(MemcachedMode mode, MemcachedWords words, MemcachedRequest request)
    {
        if (!TryBegin(MemcachedVerb.Count, words, 2, 2, request))
            return;
        if (!request.TrySetKey(words.Next()))
            request.Refuse(MemcachedErrors.BadFormat);
        else if (!MemcachedWords.TryParseUInt64(words.Next(), out ulong delta))
            request.Refuse(MemcachedErrors.InvalidDelta);
        else
            (request.Mode, request.Delta, request.WantsValue) = (mode, delta, true);
    }

    private static void ReadTouch(MemcachedWords words, MemcachedRequest request)
    {
        if (!TryBegin(MemcachedVerb.Touch, words, 2, 2, request))
            return;
        if (!request.TrySetKey(words.Next()))
            request.Refuse(MemcachedErrors.BadFormat);
        else if (!MemcachedWords.TryParseExpiry(words.Next(), out long ttl))
            request.Refuse(MemcachedErrors.InvalidExpiry);
        else
            request.Ttl = ttl;
    }

    private static void ReadFlush(MemcachedWords words, MemcachedRequest request)
    {
        if (!TryBegin(MemcachedVerb.FlushAll, words, 0, 1, request) || words.Count == (request.IsQuiet ? 1 : 0))
            return;
        if (!MemcachedWords.TryParseExpiry(words.Next(), out long delay))
            request.Refuse(MemcachedErrors.InvalidExpiry);
        else if (delay > 0)
            request.Refuse(MemcachedErrors.DelayedFlush);
    }

    private static void ReadMemoryLimit(MemcachedWords words, MemcachedRequest request)
    {
        if (!TryBegin(MemcachedVerb.MemoryLimit, words, 1, 1, request))
            return;
        if (!MemcachedWords.TryParseUInt32(words.Next(), out uint megabytes))
            request.Refuse(MemcachedErrors.UnknownCommand);
        else if (megabytes < MemoryLimitMegabytesMin)
            request.Refuse(MemcachedErrors.MemoryLimitTooSmall);
        else
            request.MemoryLimitBytes = (long)megabytes << 20;
    }

    private static void ReadVerbosity(MemcachedWords words, MemcachedRequest request)
    {
        if (TryBegin(MemcachedVerb.Verbosity, words, 1, 1, request) && !MemcachedWords.TryParseUInt32(words.Next(), out _))
            request.Refuse(MemcachedErrors.BadFormat);
    }
}
