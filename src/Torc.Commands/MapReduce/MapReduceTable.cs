using System.Collections.Concurrent;
using System.Globalization;
using Torc.Node.Clients.Sessions;

namespace Torc.Commands.MapReduce;

/// <summary>
/// The progress of one map-reduce job. Its own connection updates it, and any other may read or cancel it.
/// </summary>
internal sealed class MapReduceProgress(long client, string user, string name, byte[] prefix, Instant start)
{
    private volatile bool _isCancelled;
    private long _partitionsDone, _rows;

    public long Client => client;

    public string User => user;

    public string Name => name;

    public byte[] Prefix => prefix;

    public bool IsCancelled => _isCancelled;

    public long PartitionsDone => Interlocked.Read(ref _partitionsDone);

    /// <summary>The number of rows mapped in the finished partitions.</summary>
    public long Rows => Interlocked.Read(ref _rows);

    public long ElapsedMs(Instant now) => Math.Max(now.MsSince(start), 0);

    public void Cancel() => _isCancelled = true;

    public void Add(int partitions, long rows)
    {
        Interlocked.Add(ref _rows, rows);
        Interlocked.Add(ref _partitionsDone, partitions);
    }
}

/// <summary>The running map-reduce jobs of this node's clients, keyed by client ID. Thread-safe.</summary>
internal sealed class MapReduceTable
{
    /// <summary>
    /// Limits concurrent jobs, because each may use its full memory limit on this node and on every shard.
    /// </summary>
    public const int RunningMax = 8;

    private readonly ConcurrentDictionary<long, MapReduceProgress> _running = new();
    private int _count;

    /// <summary>Registers a job. Returns null if too many jobs are running.</summary>
    public MapReduceProgress? TryBegin(Session session, MapReduceCall call)
    {
        if (Interlocked.Increment(ref _count) <= RunningMax)
            return _running[session.Id] = new MapReduceProgress(
                session.Id, session.Login.UserName, call.Name ?? session.Id.ToString(CultureInfo.InvariantCulture),
                call.Prefix, session.Now);
        Interlocked.Decrement(ref _count);
        return null;
    }

    public void End(MapReduceProgress progress)
    {
        if (_running.TryRemove(progress.Client, out _))
            Interlocked.Decrement(ref _count);
    }

    /// <summary>Lists a user's jobs. Users cannot see each other's jobs.</summary>
    /// <param name="name">The job name to match, or null for all names.</param>
    public List<MapReduceProgress> Find(string user, string? name) =>
        [.. _running.Values.Where(progress => progress.User == user && progress.Name == (name ?? progress.Name)).OrderBy(static progress => progress.Client)];
}
