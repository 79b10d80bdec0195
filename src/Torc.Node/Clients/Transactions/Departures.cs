namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Decides whether the shard or the session publishes a transaction's keyspace notifications if the client disconnects
/// during the commit. The shard finishes when the commit ends, and the session when it closes. Whichever finishes last
/// publishes them.
/// </summary>
internal struct Departures
{
    private int _count;

    public bool HasAny => Volatile.Read(ref _count) > 0;

    /// <summary>Records that one of the two has finished, and returns whether the other had finished already.</summary>
    public bool IsLast() => Interlocked.Increment(ref _count) == 2;
}
