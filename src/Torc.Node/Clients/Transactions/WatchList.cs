namespace Torc.Node.Clients.Transactions;

/// <summary>The keys that a connection watches until its next EXEC, DISCARD, UNWATCH or RESET.</summary>
internal sealed class WatchList
{
    /// <summary>EXEC locks every watched key, and its commands may need one more.</summary>
    public const int KeysMax = Transaction.KeysMax - 1;

    public List<WatchedKey> Keys { get; set; } = [];

    /// <summary>A WATCH failed. EXEC must not run, because a pipelining client has not seen that error yet.</summary>
    public bool HasFailed { get; set; }

    public void Clear()
    {
        Keys.ForEach(static key => key.Release());
        Keys.Clear();
        HasFailed = false;
    }
}
