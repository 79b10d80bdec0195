namespace Torc.Node.Clients.Transactions;

/// <summary>The keys that a connection watches until its next EXEC, DISCARD, UNWATCH or RESET.</summary>
internal sealed class WatchList
{
    /// <summary>
    /// The maximum number of watched keys. They all count toward the transaction's key limit, which must leave room for
    /// one more key that the queued commands use.
    /// </summary>
    public const int KeysMax = Transaction.KeysMax - 1;

    public List<WatchedKey> Keys { get; private set; } = [];

    /// <summary>
    /// Whether a WATCH failed. EXEC must then abort, because a pipelining client has not seen that error yet.
    /// </summary>
    public bool HasFailed { get; set; }

    public WatchRetries Retries { get; } = new();

    /// <summary>Hands the keys to EXEC, which releases them.</summary>
    /// <param name="empty">An empty list that replaces the returned one.</param>
    public List<WatchedKey> Take(List<WatchedKey> empty)
    {
        List<WatchedKey> keys = Keys;
        Keys = empty;
        HasFailed = false;
        return keys;
    }

    public void Clear()
    {
        Retries.OnUnwatched();
        Keys.ForEach(static key => key.Release());
        Keys.Clear();
        HasFailed = false;
    }
}
