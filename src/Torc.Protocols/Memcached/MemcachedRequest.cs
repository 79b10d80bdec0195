using Torc.Base;

namespace Torc.Protocols.Memcached;

/// <summary>What a request asks for. A text command and the meta command that does the same have one verb.</summary>
public enum MemcachedVerb
{
    /// <summary>One key of <c>get</c>, <c>gets</c>, <c>gat</c> or <c>gats</c>; <c>mg</c>.</summary>
    Get,

    /// <summary>The end of such a list of keys. <see cref="MemcachedRequest.Error"/> says when it ended too early.</summary>
    EndOfKeys,

    /// <summary><c>set</c> and its kin, <c>ms</c>.</summary>
    Store,

    /// <summary>The same with a value over the limit, which was read and not kept.</summary>
    StoreTooLarge,

    /// <summary><c>delete</c>, <c>md</c>.</summary>
    Delete,

    /// <summary><c>incr</c>, <c>decr</c>, <c>ma</c>.</summary>
    Count,

    Touch,

    /// <summary><c>me</c>.</summary>
    Describe,

    /// <summary><c>mn</c>.</summary>
    NoOperation,

    FlushAll,

    /// <summary>The key is the word behind it, or empty.</summary>
    Stats,

    Version,
    Verbosity,

    /// <summary><c>cache_memlimit</c>.</summary>
    MemoryLimit,

    /// <summary>Lists the SASL mechanisms.</summary>
    LoginMechanisms,

    /// <summary>A SASL login. The key is the mechanism, and the value is its message.</summary>
    Login,

    /// <summary>It is malformed: <see cref="MemcachedRequest.Error"/> is its answer.</summary>
    Refused,

    /// <summary><c>quit</c>, or input that cannot be understood any more: then <see cref="MemcachedRequest.Error"/> is to be sent first.</summary>
    Close,
}

public enum MemcachedMode { Set, Add, Replace, Append, Prepend, Increment, Decrement }

/// <summary>One request as <see cref="MemcachedReader"/> understood it; filled anew for the next one. Times are as memcached has them: seconds from now, or above 30 days a Unix time.</summary>
public sealed class MemcachedRequest
{
    public const int KeyBytesMax = 250;

    /// <summary>The limit for a user name and a password together.</summary>
    public const int LoginBytesMax = 4096;

    private const int KeptBytesMax = 4096;

    private readonly byte[] _key = new byte[KeyBytesMax];
    private int _keyLength;

    public MemcachedVerb Verb { get; internal set; }

    /// <summary>Null unless the connection uses the binary protocol.</summary>
    public BinaryCall? Binary { get; internal set; }

    public bool IsMeta { get; internal set; }

    /// <summary><c>noreply</c>, or the flag q.</summary>
    public bool IsQuiet { get; internal set; }

    /// <summary>Decoded, where it came in Base64.</summary>
    public ReadOnlySpan<byte> Key => _key.AsSpan(0, _keyLength);

    public ByteWriter Value { get; } = new();

    /// <summary>
    /// The flags that the reply to a meta command has, in order, each behind a space. Key and opaque token are there as they are to be sent;
    /// a letter alone, other than b and O, stands for a number of the item. Of <c>me</c> the key as it came.
    /// </summary>
    public ByteWriter Returned { get; } = new();

    public MemcachedMode Mode { get; internal set; }

    public uint Flags { get; internal set; }

    public long? Ttl { get; internal set; }

    /// <summary>N: a missing item is made, with this time to live.</summary>
    public long? VivifyTtl { get; internal set; }

    /// <summary>R: the client wants to be the one to renew an item that has less time left.</summary>
    public long? RecacheTtl { get; internal set; }

    /// <summary>What the item must have.</summary>
    public ulong? Cas { get; internal set; }

    /// <summary>E: what it has when it is changed.</summary>
    public ulong? NewCas { get; internal set; }

    public long MemoryLimitBytes { get; internal set; }

    public ulong Delta { get; internal set; }

    /// <summary>J: the number of an item that is made.</summary>
    public ulong Initial { get; internal set; }

    /// <summary>I: the item becomes stale.</summary>
    public bool Invalidates { get; internal set; }

    /// <summary>x: the item stays, without its value.</summary>
    public bool Empties { get; internal set; }

    /// <summary>u: the item does not count as used.</summary>
    public bool IsPassive { get; internal set; }

    public bool WantsValue { get; internal set; }

    public bool WantsCas { get; internal set; }

    /// <summary>h or l: whether and when the item was used before.</summary>
    public bool WantsUse { get; internal set; }

    /// <summary>A line without its end, or empty.</summary>
    public string Error { get; internal set; } = "";

    /// <summary>False: it is too long.</summary>
    internal bool TrySetKey(ReadOnlySpan<byte> key)
    {
        _keyLength = key.TryCopyTo(_key) ? key.Length : 0;
        return _keyLength == key.Length;
    }

    internal void Refuse(string error) => (Verb, Error) = (MemcachedVerb.Refused, error);

    internal void Clear()
    {
        Value.ClearAndKeep(KeptBytesMax);
        Returned.Clear();
        (_keyLength, Mode, Flags, Delta, Initial, Error) = (0, MemcachedMode.Set, 0, 1, 0, "");
        Ttl = VivifyTtl = RecacheTtl = null;
        Cas = NewCas = null;
        IsMeta = IsQuiet = Invalidates = Empties = IsPassive = WantsValue = WantsCas = WantsUse = false;
    }
}
