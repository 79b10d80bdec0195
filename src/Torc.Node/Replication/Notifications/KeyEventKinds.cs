namespace Torc.Node.Replication.Notifications;

/// <summary>The channels and event classes that <c>notify-keyspace-events</c> selects.</summary>
[Flags]
public enum KeyEventKinds
{
    None = 0,

    /// <summary>Publishes the event's name to <c>__keyspace@0__:key</c>.</summary>
    KeyspaceChannel = 1 << 0,

    /// <summary>Publishes the key to <c>__keyevent@0__:event</c>.</summary>
    KeyeventChannel = 1 << 1,
    Generic = 1 << 2,
    String = 1 << 3,
    List = 1 << 4,
    Set = 1 << 5,
    Hash = 1 << 6,
    SortedSet = 1 << 7,
    Expired = 1 << 8,
    Evicted = 1 << 9,
    Stream = 1 << 10,
    Module = 1 << 11,
    Missed = 1 << 12,
    New = 1 << 13,

    /// <summary>
    /// An internal flag, not a Redis event class. While clients use CLIENT TRACKING, it makes shards report every
    /// stored row, so that client-side caches can be invalidated.
    /// </summary>
    Stored = 1 << 14,
    Overwritten = 1 << 15,
    TypeChanged = 1 << 16,
    Array = 1 << 17,
    All = Generic | String | List | Set | Hash | SortedSet | Expired | Evicted | Stream | Module | Array,
}

/// <summary>Converts between <see cref="KeyEventKinds"/> and the flag letters that Redis uses.</summary>
public static class KeyEventLetters
{
    public const string Known = "Ag$lshzxeKEtmdanoc";

    private static readonly (char Letter, KeyEventKinds Kinds)[] Letters =
    [
        ('g', KeyEventKinds.Generic), ('$', KeyEventKinds.String), ('l', KeyEventKinds.List),
        ('s', KeyEventKinds.Set), ('h', KeyEventKinds.Hash), ('z', KeyEventKinds.SortedSet),
        ('x', KeyEventKinds.Expired), ('e', KeyEventKinds.Evicted), ('t', KeyEventKinds.Stream),
        ('d', KeyEventKinds.Module), ('a', KeyEventKinds.Array), ('n', KeyEventKinds.New),
        ('o', KeyEventKinds.Overwritten), ('c', KeyEventKinds.TypeChanged),
        ('K', KeyEventKinds.KeyspaceChannel), ('E', KeyEventKinds.KeyeventChannel), ('m', KeyEventKinds.Missed),
    ];

    public static bool TryParse(string text, out KeyEventKinds kinds)
    {
        kinds = KeyEventKinds.None;
        foreach (char letter in text)
        {
            KeyEventKinds parsed = letter == 'A' ? KeyEventKinds.All : Array.Find(Letters, known => known.Letter == letter).Kinds;
            if (parsed == KeyEventKinds.None)
                return false;
            kinds |= parsed;
        }
        return true;
    }

    /// <summary>Formats the flags as CONFIG GET shows them.</summary>
    public static string Show(KeyEventKinds kinds)
    {
        bool isAll = (kinds & KeyEventKinds.All) == KeyEventKinds.All;
        KeyEventKinds rest = isAll ? kinds & ~KeyEventKinds.All : kinds;
        return (isAll ? "A" : "")
            + string.Concat(Letters.Where(letter => (rest & letter.Kinds) != 0).Select(static letter => letter.Letter));
    }
}
