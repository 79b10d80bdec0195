using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Clients.PubSub;

/// <summary>Receives a change whose reports <see cref="ReplicaReports"/> has combined.</summary>
/// <param name="key">The key that has changed.</param>
/// <param name="author">The ID of the local client that changed it, or 0.</param>
/// <param name="number">The change number of the latest report.</param>
internal delegate void ChangeHandler(ReadOnlySpan<byte> key, long author, long number);

/// <summary>
/// Combines the reports in which the replicas of a key say that they have stored the same change. A BCAST client then
/// gets one invalidation for the change, and a NOLOOP client none if any replica names it as the author.
/// </summary>
/// <remarks>
/// Reports are delayed, but never dropped: each one is followed by a call of the handler. Passing on the first report
/// and dropping the others would be faster, but a client could then cache what a late replica still had. The wait ends
/// when all responsive replicas of this data center have reported, or after <see cref="WaitMsMax"/>. Any later
/// reports wait for each other in the same way.
/// <para>
/// Hiding a change from its author is safe only if the author's later reads see it. That is not so if hints have
/// acknowledged the write, so a change loses its author unless it reaches a majority of the replicas promptly.
/// </para>
/// </remarks>
internal sealed class ReplicaReports(TorcNode node, ChangeHandler handler)
{
    private const int WaitMsMax = 40;

    /// <summary>How long a change's author is remembered for the replicas that have not reported yet.</summary>
    private const long RetentionMicros = 2_000 * Instant.MicrosPerMs;

    private const int ChangesMax = 16_384, KeyBytesMax = 4 << 20;

    private readonly Dictionary<ulong, Change> _byId = [];
    private readonly Queue<Change> _byAge = new();
    private long _keyBytes;

    /// <summary>Takes the report of one node. A change ID of 0 is unknown.</summary>
    public void Add(ushort from, ReadOnlySpan<byte> key, ulong changeId, long author, long number, Instant now)
    {
        ClusterMap? map = node.View.Map;
        if (changeId == 0 || map is not { Level: >= ClusterLevel.ChangeAuthors } || map.Nodes.Count == 1)
        {
            handler(key, author, number);
            return;
        }
        if (!_byId.TryGetValue(changeId, out Change? change))
            change = Begin(changeId, key, map.PartitionOf(Slots.Of(key)), now);
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(change.Partition);
        change.IsMajorityLate |=
            now.MonotonicMicros > change.MajorityDueMicros && change.Reporters.Count <= replicas.Length / 2;
        if (replicas.IndexOf(from) is >= 0 and int replica)
            change.Reporters = change.Reporters.With(replica);
        change.Author = change.Author == 0 ? author : change.Author;
        change.Number = Math.Max(change.Number, number);
        change.DueMicros ??= now.MonotonicMicros + (WaitMsMax * Instant.MicrosPerMs);
        if (!AwaitsReplica(change, inAllDataCenters: change.WasPassedOn))
            PassOn(change);
        DropOldest(now);
    }

    public void Tick(Instant now)
    {
        foreach (Change change in _byAge)
        {
            if (change.DueMicros <= now.MonotonicMicros)
                PassOn(change);
        }
        DropOldest(now);
    }

    /// <summary>Ends all waits.</summary>
    public void PassOnAll()
    {
        foreach (Change change in _byAge.Where(static change => change.DueMicros is not null))
            PassOn(change);
    }

    /// <summary>Forgets all changes, because all clients are about to empty their caches.</summary>
    public void Clear()
    {
        _byId.Clear();
        _byAge.Clear();
        _keyBytes = 0;
    }

    /// <summary>Whether this node can write a key without hints, as far as it knows.</summary>
    public bool ReachesMajorityOf(ReadOnlySpan<byte> key)
    {
        ClusterView view = node.View;
        if (view.Map is not { } map)
            return false;
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(map.PartitionOf(Slots.Of(key)));
        int reachable = 0;
        foreach (ushort replica in replicas)
            reachable += view.IsUp(replica) && !view.IsStalled(replica) ? 1 : 0;
        return reachable > replicas.Length / 2;
    }

    private Change Begin(ulong changeId, ReadOnlySpan<byte> key, int partition, Instant now)
    {
        var change = new Change(changeId, key.ToArray(), partition, now.MonotonicMicros + RetentionMicros)
        {
            MajorityDueMicros = now.MonotonicMicros + (node.View.AddWanRoundTrips(WaitMsMax, 2) * Instant.MicrosPerMs),
        };
        _byId.Add(changeId, change);
        _byAge.Enqueue(change);
        _keyBytes += key.Length;
        return change;
    }

    private bool AwaitsReplica(Change change, bool inAllDataCenters)
    {
        ClusterView view = node.View;
        if (view.Map is not { } map)
            return false;
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(change.Partition);
        foreach (int index in ReplicaSet.FirstN(replicas.Length).Except(change.Reporters))
        {
            ushort replica = replicas[index];
            bool isNear = map.DataCenterOf(replica) == map.DataCenterOf(view.Self) && !view.IsStalled(replica);
            if (view.IsUp(replica) && (inAllDataCenters || isNear))
                return true;
        }
        return false;
    }

    private void PassOn(Change change)
    {
        change.DueMicros = null;
        change.WasPassedOn = true;
        handler(change.Key, change.IsMajorityLate ? 0 : change.Author, change.Number);
    }

    private void DropOldest(Instant now)
    {
        while (_byAge.TryPeek(out Change? oldest)
            && (_byAge.Count > ChangesMax || _keyBytes > KeyBytesMax || oldest.ExpiresMicros <= now.MonotonicMicros
                || (oldest.DueMicros is null && !AwaitsReplica(oldest, inAllDataCenters: true))))
        {
            _byId.Remove(_byAge.Dequeue().Id);
            _keyBytes -= oldest.Key.Length;
            if (oldest.DueMicros is not null)
                PassOn(oldest);
        }
    }

    private sealed record Change(ulong Id, byte[] Key, int Partition, long ExpiresMicros)
    {
        public ReplicaSet Reporters { get; set; }

        public long Author { get; set; }

        public long MajorityDueMicros { get; init; }

        public bool IsMajorityLate { get; set; }

        public long Number { get; set; }

        /// <summary>When to pass on the waiting reports, or null if there are none.</summary>
        public long? DueMicros { get; set; }

        public bool WasPassedOn { get; set; }
    }
}
