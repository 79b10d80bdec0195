using System.Text;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.BlockingPops;

/// <summary>
/// Watches the blocked clients of a <see cref="ServingTrial"/> at their list's coordinator. A client's entry in the
/// wait queue expires periodically, and the client is missing from the queue until its node renews the entry. Between
/// distant sites, a trial lasts long enough for this to happen.
/// </summary>
internal sealed class WaitQueueWatch(CallerContext context, string list, int clients)
{
    private const long PollMicros = 5_000, QueueingMicrosMax = 5_000_000;

    private readonly byte[] _key = Encoding.ASCII.GetBytes(list);
    private readonly HashSet<ulong> _expired = [];
    private ulong[] _lockIds = []; // ordered by the time at which their clients blocked

    /// <summary>Whether the wait of the client at this queue position expired before the client was served.</summary>
    public bool WasRenewed(int position) => position < _lockIds.Length && _expired.Contains(_lockIds[position]);

    /// <summary>
    /// Calls <paramref name="next"/> once all clients are queued, or after a timeout. After a timeout, no wait counts
    /// as renewed.
    /// </summary>
    public void AwaitAll(Action next, long waitedMicros = 0)
    {
        HoldOperation[] waits = [.. Waits().Select(static wait => wait.Operation)];
        if (waits.Length == clients)
        {
            _lockIds = [.. waits.OrderBy(wait => waits.Count(other => other.CameBefore(wait)))
                .Select(static wait => wait.HoldId)];
            NoteExpiries();
        }
        if (waits.Length == clients || waitedMicros >= QueueingMicrosMax)
            next();
        else
            Poll(() => AwaitAll(next, waitedMicros + PollMicros));
    }

    private void NoteExpiries()
    {
        var waits = Waits().Where(wait => _lockIds.Contains(wait.Operation.HoldId)).ToList();
        _expired.UnionWith(from wait in waits where wait.LeftMicros <= PollMicros select wait.Operation.HoldId);
        if (waits.Count > 0)
            Poll(NoteExpiries);
    }

    private void Poll(Action action) => context.Queue.After(PollMicros, ClusterContext.Label(0), action);

    private IEnumerable<(HoldOperation Operation, long LeftMicros)> Waits() =>
        from host in context.Machines().Select(static machine => machine.Host).OfType<NodeHost>()
        from shard in host.Node.Shards
        from operation in shard.BlockedClients.All
        where operation.Request.Key.SequenceEqual(_key)
        select (operation, operation.DeadlineMicros - host.Now.MonotonicMicros);
}
