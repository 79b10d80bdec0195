using Torc.Base;

namespace Torc.Protocols.Memcached;

/// <summary>
/// Reads requests of memcached's text and meta protocols (doc/protocol.txt of memcached 1.6). The input may arrive in
/// arbitrary pieces, and the result does not depend on where it is split.
/// <code>
///   word ... CR LF                      CR may be missing
///   word ... length ... CR LF  value CR LF
///   get key key ... CR LF               any number of keys
/// </code>
/// A multi-key get is returned one key at a time, so that the list need not be buffered. The delimiter after a key is
/// left in the input, so that the caller, which reads until the input is empty, also gets the end of the list.
/// If the first byte of a connection belongs to the binary protocol, <see cref="BinaryRequestReader"/> takes over.
/// </summary>
public sealed class MemcachedReader : IDisposable
{
    public const int LineBytesMax = 8192;

    private readonly ByteWriter _line = new();
    private BinaryRequestReader? _binary;
    private bool _hasInput;
    private Stage _stage;
    private int _valueLeft;
    private int _lineEndLeft;
    private bool _hasKeys;

    private enum Stage { Name, Line, Time, Keys, SkippedKeys, Value, Closed }

    /// <summary>The request that <see cref="TryRead"/> parsed last.</summary>
    public MemcachedRequest Request { get; } = new();

    /// <summary>Whether the reader is between two requests.</summary>
    public bool IsBetweenRequests => _binary?.IsBetweenRequests ?? (_stage == Stage.Name && _line.Length == 0);

    /// <summary>
    /// Consumes bytes from the front of the input. Returns true if <see cref="Request"/> is the next request, and false
    /// if all input was consumed and more is needed. After <see cref="MemcachedVerb.Close"/>, all input is discarded.
    /// </summary>
    /// <param name="input">The input, which is advanced past the consumed bytes.</param>
    /// <param name="valueBytesMax">The size limit for a value. A longer value is read but discarded.</param>
    public bool TryRead(ref ReadOnlySpan<byte> input, int valueBytesMax)
    {
        if (!_hasInput && input is [BinaryRequestReader.Magic, ..])
            _binary = new BinaryRequestReader(Request);
        _hasInput |= !input.IsEmpty;
        if (_binary is not null)
            return _binary.TryRead(ref input, valueBytesMax);
        while (!input.IsEmpty)
        {
            bool isRead = _stage switch
            {
                Stage.Name => ReadName(ref input),
                Stage.Line => ReadLine(ref input, valueBytesMax),
                Stage.Time => ReadTime(ref input),
                Stage.Keys => ReadKey(ref input),
                Stage.SkippedKeys => SkipKeys(ref input),
                Stage.Value => ReadValue(ref input),
                _ => Drop(ref input),
            };
            if (isRead)
                return true;
            if (_line.Length > LineBytesMax)
                return Close(MemcachedErrors.LineTooLong);
        }
        return false;
    }

    public void Dispose()
    {
        _line.Dispose();
        Request.Value.Dispose();
        Request.ReplyFlags.Dispose();
    }

    private bool ReadName(ref ReadOnlySpan<byte> input)
    {
        if (!TryGatherWord(ref input, out ReadOnlySpan<byte> name))
            return false;
        Request.Clear();
        // Only get, gets, gat and gats (get and touch) take a list of keys.
        if (name is not ([(byte)'g', (byte)'e' or (byte)'a', (byte)'t'] or [(byte)'g', (byte)'e' or (byte)'a', (byte)'t', (byte)'s']))
        {
            _stage = Stage.Line;
            return false;
        }
        (Request.WantsValue, Request.WantsCas, _hasKeys) = (true, name[^1] == 's', false);
        _stage = name[1] == 'a' ? Stage.Time : Stage.Keys;
        _line.Clear();
        return false;
    }

    private bool ReadLine(ref ReadOnlySpan<byte> input, int valueBytesMax)
    {
        if (!TryGather(ref input, input.IndexOf((byte)'\n')))
            return false;
        input = input[1..];
        var words = new MemcachedWords(TrimCarriageReturn(_line.Written));
        ReadOnlySpan<byte> name = words.Next();
        _valueLeft = MetaLine.IsName(name) ? MetaLine.Read(name, words, Request) : TextLine.Read(name, words, Request);
        _line.Clear();
        if (_valueLeft == TextLine.NoValue)
        {
            _stage = Request.Verb == MemcachedVerb.Close ? Stage.Closed : Stage.Name;
            return true;
        }
        if (Request.Verb == MemcachedVerb.Store && _valueLeft > valueBytesMax)
            Request.Verb = MemcachedVerb.StoreTooLarge;
        (_stage, _lineEndLeft) = (Stage.Value, 2);
        return false;
    }

    private bool ReadValue(ref ReadOnlySpan<byte> input)
    {
        int count = Math.Min(_valueLeft, input.Length);
        if (Request.Verb == MemcachedVerb.Store)
            Request.Value.Write(input[..count]);
        _valueLeft -= count;
        input = input[count..];
        for (; _lineEndLeft > 0 && !input.IsEmpty; _lineEndLeft--, input = input[1..])
        {
            if (Request.Verb == MemcachedVerb.Store && input[0] != "\r\n"u8[^_lineEndLeft])
                Request.Refuse(MemcachedErrors.BadDataChunk);
        }
        if (_lineEndLeft == 0)
            _stage = Stage.Name;
        return _lineEndLeft == 0;
    }

    private bool ReadTime(ref ReadOnlySpan<byte> input)
    {
        if (!TryGatherWord(ref input, out ReadOnlySpan<byte> word))
            return false;
        _hasKeys = !word.IsEmpty; // A gat command with an expiry time is valid even without keys.
        if (MemcachedWords.TryParseExpiry(word, out long ttl))
            Request.Ttl = ttl;
        else if (!word.IsEmpty)
            Request.Error = MemcachedErrors.InvalidExpiry;
        _stage = Request.Ttl is null ? Stage.SkippedKeys : Stage.Keys;
        _line.Clear();
        return false;
    }

    private bool ReadKey(ref ReadOnlySpan<byte> input)
    {
        if (!TryGatherWord(ref input, out ReadOnlySpan<byte> key))
            return false;
        bool isKey = !key.IsEmpty && Request.TrySetKey(key);
        if (!isKey)
            (_stage, Request.Error) = (Stage.SkippedKeys, key.IsEmpty ? "" : MemcachedErrors.BadFormat);
        _hasKeys |= !key.IsEmpty;
        Request.Verb = MemcachedVerb.Get;
        _line.Clear();
        return isKey;
    }

    private bool SkipKeys(ref ReadOnlySpan<byte> input)
    {
        int end = input.IndexOf((byte)'\n');
        if (end < 0)
            return Drop(ref input);
        input = input[(end + 1)..];
        (_stage, Request.Verb) = (Stage.Name, MemcachedVerb.EndOfKeys);
        if (!_hasKeys)
            Request.Error = MemcachedErrors.UnknownCommand;
        return true;
    }

    /// <summary>
    /// Reads the next word, which is empty at the end of the line. The space or line feed after it stays in the input.
    /// </summary>
    private bool TryGatherWord(ref ReadOnlySpan<byte> input, out ReadOnlySpan<byte> word)
    {
        if (_line.Length == 0)
            input = input.TrimStart((byte)' ');
        bool isComplete = TryGather(ref input, input.IndexOfAny((byte)' ', (byte)'\n'));
        word = isComplete && input[0] == '\n' ? TrimCarriageReturn(_line.Written) : _line.Written;
        return isComplete;
    }

    /// <summary>
    /// Buffers the input up to <paramref name="end"/>, or all of it if that is -1. Returns true if the end was found
    /// and the line is within the length limit.
    /// </summary>
    private bool TryGather(ref ReadOnlySpan<byte> input, int end)
    {
        int count = Math.Min(end < 0 ? input.Length : end, LineBytesMax + 1 - _line.Length);
        _line.Write(input[..count]);
        input = input[count..];
        return end >= 0 && _line.Length <= LineBytesMax;
    }

    private bool Close(string error)
    {
        _line.Clear();
        Request.Clear();
        (_stage, Request.Verb, Request.Error) = (Stage.Closed, MemcachedVerb.Close, error);
        return true;
    }

    private static bool Drop(ref ReadOnlySpan<byte> input)
    {
        input = default;
        return false;
    }

    private static ReadOnlySpan<byte> TrimCarriageReturn(ReadOnlySpan<byte> line) => line is [.., (byte)'\r'] ? line[..^1] : line;
}
