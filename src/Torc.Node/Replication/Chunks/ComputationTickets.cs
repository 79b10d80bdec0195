namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Admits the computations of deferred replies from all shards of a node, in the order of their arrival. It bounds
/// their memory, and leaves some of the background threads free for disk reads. It is thread-safe.
/// </summary>
internal sealed class ComputationTickets
{
    private const int RunningMax = 2;

    private long _taken, _returned;

    public long Take() => Interlocked.Increment(ref _taken);

    public bool Admits(long ticket) => ticket <= Interlocked.Read(ref _returned) + RunningMax;

    /// <summary>Call it once for each ticket, after that ticket has been admitted.</summary>
    public void Return() => Interlocked.Increment(ref _returned);
}
