namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Decides who publishes a transaction's keyspace notifications if its client disconnects during the commit. The shard
/// departs when the commit ends, and the session when it closes. The second of the two publishes them.
/// </summary>
internal struct Departures
{
    private int _count;

    public bool HasAny => Volatile.Read(ref _count) > 0;

    /// <summary>Records a departure, and returns whether the other side has departed already.</summary>
    public bool IsLast() => Interlocked.Increment(ref _count) == 2;
}
