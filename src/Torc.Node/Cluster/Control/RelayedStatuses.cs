// Tracks the members of a large cluster to which this node has no link, using the reports (StatusRelay) of the voters,
// the few nodes that decide the cluster map and exchange heartbeats with all members.
//
// A member has a status as long as any reachable voter hears its heartbeats, so one voter that is cut off marks nobody
// down. Two nodes that each reach a majority of the voters have a voter in common, and so know of each other. A node
// without such a majority cannot rely on that, and opens links to all members instead.

using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

internal sealed class RelayedStatuses(TorcNode node, Func<ushort, Instant, bool> isUp)
{
    private readonly long _silenceMicros = node.Options.PeerSilenceMs * Instant.MicrosPerMs;
    private readonly Dictionary<ushort, RelayedStatus?[]> _reports = []; // by voter, and then by node ID
    private readonly List<ushort> _sources = []; // the voters whose reports count
    private RelayedStatus?[] _merged = [];
    private long? _minoritySinceMicros;
    private bool _isMergeDue;

    public RelayedStatus? Of(ushort member) => member < _merged.Length ? _merged[member] : null;

    public bool HasMajority => _minoritySinceMicros is null;

    /// <summary>Whether this node has been without the reports of a majority of the voters for a while.</summary>
    public bool LacksMajority(Instant now) => now.MonotonicMicros - _minoritySinceMicros >= _silenceMicros;

    public void OnLinkDown(ushort from) => _reports.Remove(from);

    /// <summary>
    /// Stores a voter's report, even if this node's map does not list the sender as a voter yet. Returns false if the
    /// report is malformed.
    /// </summary>
    public bool TryReceive(ushort from, ReadOnlySpan<byte> body)
    {
        int partitions = node.PartitionCount;
        RelayedStatus?[] report = _reports.GetValueOrDefault(from, []);
        for (var reader = new ByteReader(body); reader.Remaining > 0;)
        {
            if (!RelayedStatus.TryReadGroup(ref reader, partitions, out ushort[] ids, out RelayedStatus? status))
                return false;
            Array.Resize(ref report, Math.Max(report.Length, ids.Length == 0 ? 0 : ids.Max() + 1));
            foreach (ushort id in ids)
                report[id] = status;
        }
        _reports[from] = report;
        _isMergeDue = true;
        return true;
    }

    /// <summary>Merges the reports, and adds the members whose status has changed to the list.</summary>
    public void Tick(ClusterMap map, ushort self, Instant now, List<ushort> changed)
    {
        Span<ushort> sources = stackalloc ushort[ClusterMap.VotersMax];
        int count = 0, own = 0;
        for (int index = 0; index < map.Voters.Count; index++)
        {
            ushort voter = map.Voters[index];
            own += voter == self ? 1 : 0;
            if (_reports.ContainsKey(voter) && isUp(voter, now))
                sources[count++] = voter;
        }
        _minoritySinceMicros = count + own > map.Voters.Count / 2 ? null : _minoritySinceMicros ?? now.MonotonicMicros;
        // The last statuses stay valid until this node has had time to open its own links.
        if (now.MonotonicMicros - _minoritySinceMicros < _silenceMicros + node.Options.LinkTimeoutMicros && count == 0)
            return;
        if (!_isMergeDue && sources[..count].SequenceEqual(CollectionsMarshal.AsSpan(_sources)))
            return;
        _isMergeDue = false;
        _sources.Clear();
        _sources.AddRange(sources[..count]);
        Merge([.. _sources.Select(voter => _reports[voter])], changed);
    }

    private void Merge(RelayedStatus?[][] reports, List<ushort> changed)
    {
        foreach (RelayedStatus?[] report in reports)
            Array.Resize(ref _merged, Math.Max(_merged.Length, report.Length));
        for (int id = 0; id < _merged.Length; id++)
        {
            RelayedStatus? newest = null;
            foreach (RelayedStatus?[] report in reports)
            {
                if (id < report.Length && report[id] is { } status && status.MapEpoch > (newest?.MapEpoch ?? 0))
                    newest = status;
            }
            if (newest == _merged[id])
                continue;
            _merged[id] = newest;
            changed.Add((ushort)id);
            if (newest is not null)
                UpdatePorts((ushort)id, newest);
        }
    }

    // Records the ports on which the member serves Redis Cluster and Redis Sentinel clients.
    private void UpdatePorts(ushort member, RelayedStatus status)
    {
        if (node.ClusterPorts.Of(member) != status.ClusterPort)
            node.ClusterPorts.Set(member, status.ClusterPort);
        if (node.SentinelPeers[member] != status.Sentinel)
            node.SentinelPeers[member] = status.Sentinel;
    }
}
