namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Decides whether the shard or the session publishes a transaction's keyspace notifications if the client disconnects
/// during the commit. The shard finishes when the commit ends, and the session when it closes. Whichever finishes last
/// publishes them.
/// </summary>
internal struct NotificationHandoff
{
    private int _finishedCount;

    public bool HasEitherFinished => Volatile.Read(ref _finishedCount) > 0;

    /// <summary>Records that one of the two has finished, and returns whether the other had finished already.</summary>
    public bool FinishAndCheckIfLast() => Interlocked.Increment(ref _finishedCount) == 2;
}
