using Torc.Node.Replication.Contracts;
using Torc.Protocols.Memcached;
using Torc.Protocols.Resp;

namespace Torc.Commands.Memcached;

/// <summary>
/// The options of <see cref="ItemCommands"/>, each of which accepts a subset. A member's name in uppercase is its
/// keyword. Vivify (create on a miss) and Recache (refresh before expiry) are memcached's meta flags N and R, and Claim
/// asks to be the one client that refreshes the item.
/// </summary>
[Flags]
internal enum ItemOption
{
    None = 0,
    WithValue = 1 << 0,
    WithCas = 1 << 1,
    Ttl = 1 << 2,
    Flags = 1 << 3,
    Cas = 1 << 4,
    NewCas = 1 << 5,
    Vivify = 1 << 6,
    Recache = 1 << 7,
    Initial = 1 << 8,
    Add = 1 << 9,
    Replace = 1 << 10,
    Append = 1 << 11,
    Prepend = 1 << 12,
    Decr = 1 << 13,
    Invalidate = 1 << 14,
    Empty = 1 << 15,
    Claim = 1 << 16,

    Times = Ttl | Vivify | Recache,
    Numbers = Flags | Cas | NewCas | Initial,
    Modes = Add | Replace | Append | Prepend,
}

/// <summary>The parsed options of a memcached item command. Numeric options default to 0.</summary>
internal struct ItemOptions
{
    /// <summary>As in memcached, an expiry time above 30 days is an absolute Unix time.</summary>
    private const long RelativeSecondsMax = 30 * 24 * 60 * 60;

    /// <summary>The keyword of each option, indexed by its bit position.</summary>
    private static readonly byte[][] Words =
        [.. Enumerable.Range(0, int.Log2((int)ItemOption.Claim) + 1)
            .Select(static bit =>
            System.Text.Encoding.ASCII.GetBytes(((ItemOption)(1 << bit)).ToString().ToUpperInvariant()))];

    public ItemOption Given;
    public long Ttl, Vivify, Recache;
    public ulong Cas, NewCas, Initial;
    public uint Flags;

    public static ReadOnlySpan<byte> WordOf(ItemOption option) => Words[int.Log2((int)option)];

    /// <summary>Returns whether any of the options was given.</summary>
    public readonly bool Has(ItemOption options) => (Given & options) != 0;

    /// <summary>Converts a memcached expiry time to Unix milliseconds. Returns 0 for no expiry.</summary>
    public static long ExpiryOf(long time, ref WriteContext context) => time switch
    {
        0 => 0,
        < 0 => 1, // already expired
        <= RelativeSecondsMax => context.DeadlineAfter(time * 1000),
        _ => time * 1000,
    };

    /// <summary>Parses arguments that have already been validated.</summary>
    public static ItemOptions Of(CommandBuffer arguments, int first)
    {
        TryParse(arguments, first, out ItemOptions options);
        return options;
    }

    public static bool TryParse(CommandBuffer arguments, int first, out ItemOptions options)
    {
        options = default;
        for (int at = first; at < arguments.Count; at++)
        {
            ItemOption option = Find(arguments[at]);
            if (option == ItemOption.None || options.Has(option) || ((option & ItemOption.Modes) != 0 && options.Has(ItemOption.Modes)))
                return false;
            options.Given |= option;
            if ((option & (ItemOption.Times | ItemOption.Numbers)) != 0 && (++at == arguments.Count || !options.TryParseValue(option, arguments[at])))
                return false;
        }
        return true;
    }

    private static ItemOption Find(ReadOnlySpan<byte> word)
    {
        for (int bit = 0; bit < Words.Length; bit++)
        {
            if (word.Is(Words[bit]))
                return (ItemOption)(1 << bit);
        }
        return ItemOption.None;
    }

    private bool TryParseValue(ItemOption option, ReadOnlySpan<byte> word)
    {
        switch (option)
        {
            case ItemOption.Ttl:
                return MemcachedWords.TryParseExpiry(word, out Ttl);
            case ItemOption.Vivify:
                return MemcachedWords.TryParseExpiry(word, out Vivify);
            case ItemOption.Recache:
                return MemcachedWords.TryParseExpiry(word, out Recache);
            case ItemOption.Cas:
                return MemcachedWords.TryParseUInt64(word, out Cas);
            case ItemOption.NewCas:
                return MemcachedWords.TryParseUInt64(word, out NewCas);
            case ItemOption.Initial:
                return MemcachedWords.TryParseUInt64(word, out Initial);
            default:
                bool isNumber = MemcachedWords.TryParseUInt64(word, out ulong flags);
                Flags = (uint)flags;
                return isNumber && flags <= uint.MaxValue;
        }
    }
}
