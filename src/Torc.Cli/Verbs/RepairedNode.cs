using Torc.Cli.Client;
using Torc.Protocols.Resp;

namespace Torc.Cli.Verbs;

/// <summary>
/// A node that takes part in <c>torc repair</c>: its connection, and its initial and current repair counters.
/// </summary>
internal sealed class RepairedNode(int id, NodeConnection connection) : IDisposable
{
    private Dictionary<string, long> _before = [];
    private Dictionary<string, long> _now = [];

    internal int Id => id;

    /// <summary>The error with which the connection failed, or null while the node is reachable.</summary>
    internal string? Failure { get; private set; }

    internal bool IsRunning => Failure is null && _now["requested"] != 0;

    /// <summary>The number of comparisons in the repair: one for each pair of a partition and a peer replica.</summary>
    internal long Comparisons => _now["requested_pairs"];

    internal long ComparisonsDone => _now["requested_pairs_done"];

    internal long ComparisonsSkipped => _now["requested_pairs_skipped"];

    /// <summary>Returns how much a counter has increased since the repair started.</summary>
    internal long Delta(string counter) => _now[counter] - _before[counter];

    /// <summary>
    /// Starts a repair. Returns false if another repair is already running, whose progress is then tracked instead.
    /// </summary>
    internal bool Start(IEnumerable<string> partitions)
    {
        _before = _now = ReadCounters();
        try
        {
            connection.Call(["TORC.REPAIR", "START", .. partitions]);
            Refresh();
            return true;
        }
        catch (RefusedException error) when (error.Message.StartsWith("BUSY", StringComparison.Ordinal))
        {
            Refresh();
            return false;
        }
    }

    internal void Refresh()
    {
        if (Failure is not null)
            return;
        try
        {
            _now = ReadCounters();
        }
        catch (IOException error)
        {
            Failure = error.Message;
        }
    }

    /// <summary>
    /// Returns the last published Merkle root of each partition, or nothing if the node is unreachable.
    /// </summary>
    internal IEnumerable<(long Partition, string Root)> MerkleRoots()
    {
        try
        {
            return Failure is null
                ? [.. connection.Call("TORC.REPAIR", "ROOTS").Items
                    .Select(static pair => (pair.Items[0].Integer, NodeConnection.TextOf(pair.Items[1])))]
                : [];
        }
        catch (IOException error)
        {
            Failure = error.Message;
            return [];
        }
    }

    public void Dispose() => connection.Dispose();

    private Dictionary<string, long> ReadCounters()
    {
        IReadOnlyList<RespValue> items = connection.Call("TORC.REPAIR", "STATUS").Items;
        var counters = new Dictionary<string, long>(StringComparer.Ordinal);
        for (int i = 0; i + 1 < items.Count; i += 2)
            counters[NodeConnection.TextOf(items[i])] = items[i + 1].Integer;
        return counters;
    }
}
