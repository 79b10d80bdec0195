using Torc.Cli.Client;
using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;

namespace Torc.Cli.Migration.Target;

/// <summary>
/// Counts the keys that the cluster evicts during an import. A node that evicts still acknowledges every write, and
/// counts only its own evictions, so every node must be polled. A background thread polls once per second, so that the
/// import can stop early and a node's count is not lost if it restarts.
/// </summary>
internal sealed class EvictionWatch(TargetCluster target) : IDisposable
{
    /// <summary>
    /// The polling interval, which is also long enough for a node to notice that the last writes exceeded its memory
    /// limit.
    /// </summary>
    private const int PollMs = 1_000;

    private const int ReplyMsMax = 5_000;

    private readonly Lock _polling = new();
    private readonly Dictionary<HostAndPort, NodeConnection?> _nodes = [];
    private readonly EvictionCounts _counts = new();

    private long? _startMicros;
    private volatile bool _mayEvict, _isDisposed;
    private bool _hasMissedSome;

    internal long Evicted => _counts.Evicted;

    /// <summary>Whether some evictions may have gone uncounted. Valid after <see cref="Refresh"/>.</summary>
    internal bool MayHaveMissedEvictions => _mayEvict && _hasMissedSome;

    /// <param name="resumes">Whether an earlier process has written some of the keys.</param>
    internal void Start(bool resumes)
    {
        lock (_polling)
        {
            if (Poll(target.Addresses) == 0 || (resumes && _counts.HasEverEvicted))
                _mayEvict = true;
            _hasMissedSome = resumes;
            _startMicros = HostClock.MonotonicMicros;
        }
        new Thread(PollUntilDisposed) { IsBackground = true, Name = "eviction watch" }.Start();
    }

    /// <summary>Waits until the nodes have reacted to the last writes, and then calls <see cref="Refresh"/>.</summary>
    internal void WaitAndRefresh()
    {
        if (_mayEvict && Evicted == 0)
            Thread.Sleep(PollMs);
        Refresh();
    }

    /// <summary>Polls all current members immediately, unless the eviction policy is noeviction.</summary>
    internal void Refresh()
    {
        if (!_mayEvict)
            return;
        HostAndPort[] members = target.ReadMembers();
        lock (_polling)
        {
            if (Poll(members) < Math.Max(members.Length, _counts.Processes))
                _hasMissedSome = true;
        }
    }

    /// <param name="alternative">Text to append to the advice to raise maxmemory.</param>
    internal void ThrowIfEvicted(string alternative = "")
    {
        if (Evicted > 0)
        {
            throw new MigrationException($"{Describe()}. The same data can need more memory in Torc than in Redis. "
                + $"Raise maxmemory on every node{alternative}");
        }
    }

    internal string Describe() => $"the cluster evicted {CountText.Of(Evicted, "key")} during the import";

    public void Dispose() => _isDisposed = true;

    private void PollUntilDisposed()
    {
        for (Thread.Sleep(PollMs); !_isDisposed; Thread.Sleep(PollMs))
            Poll([]);
        lock (_polling)
        {
            foreach (NodeConnection? node in _nodes.Values)
                node?.Dispose();
        }
    }

    /// <summary>Returns the number of processes that have answered. One process can have several addresses.</summary>
    private int Poll(HostAndPort[] moreAddresses)
    {
        lock (_polling)
        {
            long? importSeconds = (HostClock.MonotonicMicros - _startMicros) / 1_000_000;
            Array.ForEach(moreAddresses, address => _nodes.TryAdd(address, null));
            Task<PollResult>[] polls = [.. _nodes.Select(node => Task.Factory.StartNew(
                () => PollNode(node.Key, node.Value), default, TaskCreationOptions.LongRunning, TaskScheduler.Default))];
            PollResult[] answers = Task.WhenAll(polls).GetAwaiter().GetResult();
            Array.ForEach(answers, answer => _nodes[answer.Address] = answer.Connection);
            InfoFields[] processes = [.. answers.Select(static answer => answer.Info).OfType<InfoFields>()
                .DistinctBy(static info => info["run_id"])];
            foreach (InfoFields info in processes)
            {
                if (!_counts.TryAdd(info, importSeconds))
                    _hasMissedSome = true;
                if (info["maxmemory_policy"] != "noeviction")
                    _mayEvict = true;
            }
            return processes.Length;
        }
    }

    private PollResult PollNode(HostAndPort address, NodeConnection? node)
    {
        try
        {
            node ??= target.Open(address, ReplyMsMax);
            return new PollResult(address, node, new InfoFields(node.Call("INFO", "server", "memory", "stats").Text));
        }
        catch (Exception error) when (error is IOException or RefusedException)
        {
            node?.Dispose();
            return new PollResult(address, null, null);
        }
    }

    private sealed record PollResult(HostAndPort Address, NodeConnection? Connection, InfoFields? Info);
}
