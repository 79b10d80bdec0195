using Torc.Base;

namespace Torc.Protocols.Memcached;

/// <summary>The operation of a request. A text command and the equivalent meta command share a verb.</summary>
public enum MemcachedVerb
{
    /// <summary>One key of <c>get</c>, <c>gets</c>, <c>gat</c> or <c>gats</c>, or the meta command <c>mg</c>.</summary>
    Get,

    /// <summary>
    /// The end of a multi-key get. <see cref="MemcachedRequest.Error"/> is set if the command was malformed.
    /// </summary>
    EndOfKeys,

    /// <summary><c>set</c>, <c>add</c>, <c>replace</c>, <c>append</c>, <c>prepend</c>, <c>cas</c>, <c>ms</c>.</summary>
    Store,

    /// <summary>A storage command whose value exceeded the size limit and was discarded.</summary>
    StoreTooLarge,

    /// <summary><c>delete</c>, <c>md</c>.</summary>
    Delete,

    /// <summary><c>incr</c>, <c>decr</c>, <c>ma</c>.</summary>
    Count,

    Touch,

    /// <summary><c>me</c>, which returns an item's metadata for debugging.</summary>
    Describe,

    /// <summary><c>mn</c>, the meta protocol's no-op.</summary>
    NoOperation,

    FlushAll,

    /// <summary><c>stats</c>. The request's key is the subcommand, or empty.</summary>
    Stats,

    Version,
    Verbosity,

    /// <summary><c>cache_memlimit</c>.</summary>
    MemoryLimit,

    /// <summary>Lists the SASL mechanisms.</summary>
    LoginMechanisms,

    /// <summary>A SASL login. The key is the mechanism, and the value is its message.</summary>
    Login,

    /// <summary>A malformed request. The reply is <see cref="MemcachedRequest.Error"/>.</summary>
    Refused,

    /// <summary>
    /// <c>quit</c>, or an unrecoverable protocol error. In the latter case, send <see cref="MemcachedRequest.Error"/>
    /// before closing.
    /// </summary>
    Close,
}

public enum MemcachedMode { Set, Add, Replace, Append, Prepend, Increment, Decrement }

/// <summary>
/// A request parsed by <see cref="MemcachedReader"/>, which reuses the object for the next one. As in memcached, a time
/// is a number of seconds from now or, above 30 days, a Unix time.
/// </summary>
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

    /// <summary>Set by <c>noreply</c>, or by the meta flag q.</summary>
    public bool IsQuiet { get; internal set; }

    /// <summary>The key, already decoded if it was sent in Base64.</summary>
    public ReadOnlySpan<byte> Key => _key.AsSpan(0, _keyLength);

    public ByteWriter Value { get; } = new();

    /// <summary>
    /// A template of the flags in the reply to a meta command, in order, each preceded by a space. The key and the
    /// opaque token are ready to send. A single letter other than b and O is a placeholder, to which the reply adds a
    /// property of the item, such as its TTL. For <c>me</c>, this is the key as the client sent it.
    /// </summary>
    public ByteWriter ReplyFlags { get; } = new();

    public MemcachedMode Mode { get; internal set; }

    public uint Flags { get; internal set; }

    public long? Ttl { get; internal set; }

    /// <summary>Meta flag N: if the item is missing, create it with this TTL.</summary>
    public long? CreateOnMissTtl { get; internal set; }

    /// <summary>
    /// Meta flag R: if the item's remaining TTL is below this, the client wants the right to refresh it.
    /// </summary>
    public long? RecacheTtl { get; internal set; }

    /// <summary>The CAS value that the item must have for the request to succeed.</summary>
    public ulong? Cas { get; internal set; }

    /// <summary>Meta flag E: the CAS value that the item gets if it is modified.</summary>
    public ulong? NewCas { get; internal set; }

    public long MemoryLimitBytes { get; internal set; }

    public ulong Delta { get; internal set; }

    /// <summary>Meta flag J: the initial value of a counter that is created.</summary>
    public ulong InitialValue { get; internal set; }

    /// <summary>Meta flag I: mark the item as stale.</summary>
    public bool MarksStale { get; internal set; }

    /// <summary>Meta flag x: remove the value, but keep the item.</summary>
    public bool ClearsValue { get; internal set; }

    /// <summary>Meta flag u: do not count the request as an access to the item.</summary>
    public bool SkipsAccessUpdate { get; internal set; }

    public bool WantsValue { get; internal set; }

    public bool WantsCas { get; internal set; }

    /// <summary>Meta flag h or l: return whether and when the item was last accessed.</summary>
    public bool WantsAccessInfo { get; internal set; }

    /// <summary>The error line without its CR LF, or empty if there is no error.</summary>
    public string Error { get; internal set; } = "";

    /// <summary>Sets the key. Returns false if it is too long.</summary>
    internal bool TrySetKey(ReadOnlySpan<byte> key)
    {
        _keyLength = key.TryCopyTo(_key) ? key.Length : 0;
        return _keyLength == key.Length;
    }

    internal void Refuse(string error) => (Verb, Error) = (MemcachedVerb.Refused, error);

    internal void Clear()
    {
        Value.ClearAndTrim(KeptBytesMax);
        ReplyFlags.Clear();
        (_keyLength, Mode, Flags, Delta, InitialValue, Error) = (0, MemcachedMode.Set, 0, 1, 0, "");
        Ttl = CreateOnMissTtl = RecacheTtl = null;
        Cas = NewCas = null;
        IsMeta = IsQuiet = MarksStale = ClearsValue = SkipsAccessUpdate = WantsValue = WantsCas = WantsAccessInfo = false;
    }
}
