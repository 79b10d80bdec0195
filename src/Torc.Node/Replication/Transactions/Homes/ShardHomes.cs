// Transactions on busy (contended) keys run on one shard, their home. If each node ran its own, most of the time would
// go into passing the right to write the keys from node to node. docs/internals/homes.md explains the design.
//
// RouteUpdates decides which keys have a home. The node of a client, the origin, sends its transactions there in
// messages called envelopes (Envelopes), and the home runs them in its next batch (GuestSeries). A RequestRecord makes
// them commit at most once, and lets the origin recover their results if the home fails (Settlement).

using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Transactions.Homes;

internal sealed class ShardHomes(ShardForHomes shard)
{
    private readonly Envelopes _envelopes = new(shard);

    public RouteUpdates Routes { get; } = new(shard);

    /// <summary>Finds busy keys that a common hash tag would make faster.</summary>
    public UntaggedKeyDetector UntaggedKeys { get; } = new(shard);

    public EnvelopeCounts Counts => _envelopes.Counts;

    /// <summary>The number of envelopes from other shards that have not been answered yet.</summary>
    public int UnansweredEnvelopes { get; private set; }

    /// <summary>
    /// A hash of the settings that a transaction's results depend on. A home with other settings sends the envelope
    /// back.
    /// </summary>
    public ulong SettingsDigest => StableHash.Hash64(
        shard.View.Map!.StorageIds.All, seed: ReferenceEquals(shard.Options.Dialect, Dialect.Valkey) ? 1UL : 0);

    private IGuestRunner Runner => field ??= shard.NewGuestRunner(); // runs transactions that other nodes send (guests)

    /// <summary>
    /// Runs a sequence of local clients' transactions, at its home if it has one, and otherwise on this shard.
    /// </summary>
    public void Run(TransactionSeries series)
    {
        // A series has a priority (a timestamp) if its connection's WATCH has reserved the keys under that timestamp.
        // Such a series must run here. An envelope does not carry the timestamp, so the home would take the reservation
        // for another client's, and wait for it.
        if (!series.Priority.IsNone || RemoteHomeOf(series) is null)
            shard.Transactions.Add(series);
        else
            _envelopes.Add(series, series.HomePartition!.Value);
    }

    /// <summary>The node to send a series to, or null if it should run on this shard.</summary>
    public ushort? RemoteHomeOf(TransactionSeries series)
    {
        if (series.HomePartition is not { } partition || shard.IsStorageFull()
            || shard.View is not { NotMemberError: null, MayAssignTimestamps: true }
            || shard.View.Map is not { Level: >= ClusterLevel.TransactionHomes })
            return null;
        int node = HomeOf(partition, series.Route);
        return node == Router.None || IsThisShard(node, partition) || shard.View.IsStalled((ushort)node)
            ? null
            : (ushort)node;
    }

    /// <summary>Whether a route leads to this shard.</summary>
    public bool IsHome(HomeRoute route) => IsThisShard(HomeOf(route.Partition, route), route.Partition);

    /// <summary>Sends the pending announcements and envelopes. Returns false if there was nothing to do.</summary>
    public bool Advance()
    {
        Routes.SendAnnouncements();
        return _envelopes.Advance();
    }

    public void Handle(ushort from, in PeerMessage message)
    {
        bool isValid = !shard.View.IsFormed || message.Kind switch
        {
            PeerMessageKind.Envelope => TryHandleEnvelope(from, message),
            PeerMessageKind.EnvelopeReply => _envelopes.TryHandleReply(from, message.Body),
            PeerMessageKind.UntaggedKeys => UntaggedKeys.TryHandle(from, message),
            PeerMessageKind.RecordQuery => TryHandleQuery(from, message),
            PeerMessageKind.RecordReply => _envelopes.TryHandleRecord(message.Body),
            _ => Routes.TryHandle(message.Body),
        };
        if (!isValid)
            shard.Emit(
                new(NodeEventKind.PeerRefused, message.Partition, Node: from, Detail: $"malformed {message.Kind}"));
    }

    public void OnPeerDown(ushort node) => _envelopes.OnPeerDown(node);

    public void OnTick()
    {
        Routes.OnTick();
        UntaggedKeys.OnTick();
        _envelopes.OnTick();
    }

    public void OnGuestEnded(ushort origin, EnvelopeHeader header, EnvelopeOutcome outcome, ReadOnlySpan<byte> results)
    {
        UnansweredEnvelopes--;
        Reply(origin, header, outcome, results);
    }

    /// <summary>
    /// Chooses the home node. Busy keys need a node that all nodes agree on, preferably in the data center that created
    /// their route. Other keys use this node if it stores them and is not sick, and otherwise a replica in its data
    /// center.
    /// </summary>
    private int HomeOf(ushort partition, HomeRoute? route)
    {
        bool isInSync = shard.IsInSyncOnNode(partition);
        bool mayStay = route is not { IsBusy: true } && isInSync
            && shard.View.Map!.IsReplica(partition, shard.View.Self);
        if (mayStay && !shard.View.IsSelfSick)
            return shard.View.Self;
        ushort origin = route is { IsBusy: true } ? route.Since.Actor.NodeId : shard.View.Self;
        int near = shard.View.IsMultiSite ? Router.FirstInSiteOf(origin, shard.View, partition, isInSync) : Router.None;
        return near != Router.None ? near
            : mayStay && shard.View.IsMultiSite ? shard.View.Self
            : Router.Coordinator(shard.View, CommandKind.ReadModifyWrite, partition, isInSync, isLocal: false);
    }

    private bool IsThisShard(int node, ushort partition) => node == shard.View.Self && shard.OwnsPartition(partition);

    private bool IsValid(EnvelopeHeader header) =>
        header.Shard < shard.ClusterPartitionCount && header.Record.IsValid(shard.View.Map!);

    private bool TryHandleQuery(ushort from, in PeerMessage message)
    {
        var body = new ByteReader(message.Body);
        EnvelopeHeader header = EnvelopeHeader.Read(message.Partition, ref body);
        if (body.Failed || !IsValid(header))
            return false;
        new RecordQuery(shard, from, header).Resume(null);
        return true;
    }

    private bool TryHandleEnvelope(ushort from, in PeerMessage message)
    {
        var body = new ByteReader(message.Body);
        EnvelopeHeader header = EnvelopeHeader.Read(message.Partition, ref body);
        if (body.Failed || !IsValid(header))
            return false;
        List<(PortableCall, IGuestTransaction)> calls = [];
        bool lacksScript = false;
        bool accepts = header.SettingsDigest == SettingsDigest && !shard.Operations.IsFull
            && shard.IsReplicaOf(message.Partition) && shard.IsInSync(message.Partition);
        while (accepts && body.Remaining > 0 && PortableCall.Read(ref body, shard.Commands) is { } call
            && Runner.Prepare(call, shard.Now, out lacksScript) is { } transaction)
            calls.Add((call, transaction));
        if (calls.Count == 0)
        {
            Reply(from, header, lacksScript ? EnvelopeOutcome.UnknownScript : EnvelopeOutcome.Returned, default);
            return true;
        }
        UnansweredEnvelopes++;
        shard.Transactions.Add(new GuestSeries(shard, from, header, calls));
        return true;
    }

    /// <summary>
    /// Sends an envelope's outcome to its origin. It goes through the commit protocol's sender (Links), which never
    /// reveals a commit before it is in the log, so that no client sees a result that a crash could undo.
    /// </summary>
    private void Reply(ushort origin, EnvelopeHeader header, EnvelopeOutcome outcome, ReadOnlySpan<byte> results)
    {
        ByteWriter body = shard.Commits.Links.BeginRequest(origin, PeerMessageKind.EnvelopeReply, header.Shard);
        new EnvelopeReply(header.Record.Id, outcome, results).Write(body);
        shard.Commits.Links.End();
    }
}
