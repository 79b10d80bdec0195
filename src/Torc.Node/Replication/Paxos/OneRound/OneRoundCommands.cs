using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Routing;
using Torc.Storage;

namespace Torc.Node.Replication.Paxos.OneRound;

/// <summary>
/// Decides which read-modify-writes run as a <see cref="OneRoundOperation"/>, which combines both phases of Paxos in
/// one round trip. It checks the requests of this node's clients before they are routed, and those of nodes that are
/// not replicas when they arrive.
/// </summary>
/// <remarks>
/// A session lets its writes of a key overlap, because it expects all of them to go to the key's usual coordinator. To
/// keep their order, a command runs here only if this node has forwarded nothing on its key, and later writes wait
/// until it has either committed or been forwarded.
/// <para>
/// With several sites (data centers), only a key's first healthy replica in each site proposes, and the site's other
/// nodes offer it their commands. That replica also runs the site's updates at local consistency levels. These take no
/// Paxos promises, so only its queue can order them with the proposals.
/// </para>
/// </remarks>
internal sealed class OneRoundCommands(ShardForPaxos shard)
{
    /// <summary>With three replicas, the coordinator and any one peer are a majority.</summary>
    private const int ReplicaCount = 3;

    /// <summary>
    /// The reply to a node that offered a command which this replica cannot propose. No client sees it, because that
    /// node then sends the command to the key's usual coordinator.
    /// </summary>
    public const string OfferDeclined = "UNAVAILABLE this replica cannot commit the write in one round; try again";

    /// <summary>After a refusal, commands on the key go to its usual coordinator for this long.</summary>
    private const int ContendedMs = 1_000;

    /// <summary>
    /// The timestamp in a forwarded command's ID must be this close to the local time, which is well within the allowed
    /// clock skew.
    /// </summary>
    private const int ForwardedAgeMsMax = 200;

    private const int ContendedSlots = 256;

    private readonly (ulong DbKeyHash, long UntilMicros)[] _contended = new (ulong, long)[ContendedSlots];
    private readonly ProposalRoutes _routes = new(shard.ClusterPartitionCount);

    /// <summary>
    /// The size limit for a key and its row together. It does not apply with several sites, or to a command that the
    /// two-round protocol hands over (<see cref="CanTakeOver"/>).
    /// </summary>
    public int RowBytesMax { get; } = Math.Min(shard.Options.OneRoundBytesMax, shard.RecordBytesMax / 2);

    /// <summary>A scratch buffer for the request IDs of a new row.</summary>
    public ByteWriter RequestIds { get; } = new();

    /// <summary>A scratch buffer for a new row.</summary>
    public ByteWriter Row { get; } = new();

    /// <summary>A scratch buffer for a command's reply.</summary>
    public ByteWriter Reply { get; } = new();

    /// <summary>
    /// A scratch buffer for a proposal that passes through a chain of replicas to collect their promises.
    /// </summary>
    public PeerBuffer Proposal { get; } = new();

    public ProposalRoute RouteOf(ushort partition) => _routes.Of(shard.View, partition);

    /// <summary>Whether all replicas run one-round commands, even at local consistency levels.</summary>
    public static bool AreEnabled(ClusterMap map) =>
        map is { Level: >= ClusterLevel.OneRoundCommands, ReplicasPerPartition: ReplicaCount, DataCenterCount: 1 };

    /// <summary>
    /// Queues a new request behind its key's proposal, or sends it to this site's proposer. Returns false if the caller
    /// must route it.
    /// </summary>
    public bool TryQueueOrOffer(Request request)
    {
        bool isUpdate = request.Kind == CommandKind.ReadModifyWrite;
        if ((!isUpdate && shard.KeyGate.IsEmpty) || !ForwardSequence.IsOrdered(request))
            return false;
        KeyOperation? holder = shard.KeyGate.HolderOf(request.DbKeyHash);
        if (holder is OneRoundOperation)
        {
            shard.Queues.Add(request, WaitReason.Proposal);
            return true;
        }
        return isUpdate && AllowsAnyCoordinator(request.Spec) && TryOffer(request);
    }

    /// <summary>Whether a local client's new request can commit in one round from this node.</summary>
    public bool MayPropose(Request request) =>
        request.Kind == CommandKind.ReadModifyWrite && ForwardSequence.IsOrdered(request)
        && AllowsAnyCoordinator(request.Spec) && CanStart(request);

    /// <summary>Sends a command to this site's proposer, if the usual coordinator is in another site.</summary>
    private bool TryOffer(Request request)
    {
        if (shard.View is not { IsMultiSite: true, NotMemberError: null } || !request.RequestId.IsNone || !Qualifies(request)
            || shard.KeyGate.HolderOf(request.DbKeyHash) is not null || shard.Operations.IsFull
            || !HasSmallArguments(request) || !RequestRouting.NeedsAtomicUpdate(shard.View.Map!, request))
            return false;
        int proposer = SiteProposerOf(request.Partition);
        if (proposer == Router.None || proposer == shard.View.Self || request.Coordinator == proposer
            || request.Coordinator == shard.View.Self)
            return false;
        shard.OfferToProposer(request, (ushort)proposer);
        return true;
    }

    private bool AllowsAnyCoordinator(CommandSpec spec) =>
        !spec.Has(CommandFlags.Internal) || (shard.View.IsMultiSite && spec.Has(CommandTraits.AllowsAnyCoordinator));

    private int SiteProposerOf(ushort partition) =>
        Router.FirstInSiteOf(shard.View.Self, shard.View, partition, shard.IsInSync(partition));

    private bool HasSmallArguments(Request request) => request.Arguments.ArgumentBytes <= RowBytesMax
        || (shard.View.IsMultiSite && RowBytesMax > 0 && request.Arguments.ArgumentBytes <= shard.RecordBytesMax / 2);

    /// <summary>Starts a read-modify-write, if nothing else is running on its key and one round can commit it.</summary>
    /// <remarks>
    /// A request that already has an ID is excluded, because it may have been applied, and only a quorum read can
    /// detect that.
    /// </remarks>
    public bool TryStart(Request request)
    {
        if (!CanStart(request))
            return false;
        Begin(request, read: null);
        return true;
    }

    private bool CanStart(Request request) => request.RequestId.IsNone && CanBegin(request);

    /// <summary>Whether an update that another node has sent can commit in one round from this node.</summary>
    public bool MayProposeForwarded(Request request) =>
        request is { Kind: CommandKind.ReadModifyWrite, Session: null }
        && IsFirstAttempt(request) && !request.Attempt.HasTriedOneRound && CanBegin(request);

    /// <summary>
    /// Whether the two-round protocol (a quorum read, then a write) may hand a forwarded command over to this one,
    /// whatever the size of its row. That protocol asks after it has loaded the row, just before its quorum read. A key
    /// with queued commands stays with that protocol, which can batch them.
    /// </summary>
    public bool CanTakeOver(KeyOperation holder, in RowView row) =>
        RowBytesMax > 0
        && shard.KeyGate.WaitersOf(holder.DbKeyHash).Count == 0
        && row.MaxVersion.Stamp < holder.Request.RequestId.Number
        && shard.Promises.Of(holder.RecordKey).IsNone
        && CanProposeForwarded(holder.Request);

    public bool CanProposeForwarded(Request request) => IsFirstAttempt(request) && IsEligible(request);

    /// <summary>
    /// Whether this is a command's first attempt. Its sender must have no earlier command on the key in flight, whose
    /// reply this one could overtake.
    /// </summary>
    private bool IsFirstAttempt(Request request) =>
        shard.View.Map is { Level: >= ClusterLevel.ForwardedProposals } map
        && request is { Owner: null, RequestId.HasTime: true, MayBeApplied: false }
        && AllowsAnyCoordinator(request.Spec)
        && !request.NeedsNewerMapThan(map)
        && !HasOtherProposer(map, request)
        && request.Attempt.FirstUnsettled >= request.RequestId.Number
        && Math.Abs(shard.Now.WallMs - new Version(request.RequestId.Number, 0).WallMs)
            < shard.View.AddWanRoundTrips(ForwardedAgeMsMax, 1);

    /// <summary>
    /// Returns whether the sender could have proposed the command itself, or through another replica in its site. Such
    /// a sender forwards only the commands that do not suit one round.
    /// </summary>
    private bool HasOtherProposer(ClusterMap map, Request request)
    {
        if (!shard.View.IsMultiSite)
            return map.IsReplica(request.Partition, request.OriginNode);
        int proposer = Router.FirstInSiteOf(request.OriginNode, shard.View, request.Partition, isSelfInSync: true);
        return proposer != Router.None && proposer != shard.View.Self;
    }

    private bool CanBegin(Request request) =>
        shard.KeyGate.HolderOf(request.DbKeyHash) is null && HasSmallArguments(request) && IsEligible(request);

    /// <summary>Starts a command that qualifies. No operation may hold its key.</summary>
    public void Begin(Request request, ColdRead? read)
    {
        OneRoundOperation operation = shard.Pool.TakeOneRound();
        operation.Begin(request, read: read);
        shard.Pool.Return(operation);
    }

    /// <summary>The one-round command that this node is running on a key, if any.</summary>
    public OneRoundOperation? RunningOn(ulong dbKeyHash) => shard.KeyGate.HolderOf(dbKeyHash) as OneRoundOperation;

    /// <summary>
    /// The one-round command on a key, if its proposal is undecided and still has this replica's promise.
    /// </summary>
    public OneRoundOperation? ProposerOf(in RecordKey key) =>
        RunningOn(Promises.DbKeyHashOf(key)) is { HoldsPromise: true } proposer ? proposer : null;

    /// <summary>Whether this replica may take part in a one-round command on the key, in either role.</summary>
    public bool CanParticipate(in RecordKey key) =>
        shard.View is { NotMemberError: null, Map: { HasFences: false } map } // no database is changing its policy
        && map.PolicyAt(key.Keyspace) == KeyspacePolicy.Lww // last writer wins
        && !map.Feeds.Covers(key.Keyspace, key.Key)
        && shard.IsInSync(key.Partition)
        && (shard.Commits.IsIdle || !IsWantedByTransactions(Promises.DbKeyHashOf(key)))
        && (shard.LegacyBatches.IsEmpty || !shard.LegacyBatches.BlocksPromise(Promises.DbKeyHashOf(key), RequestId.None));

    public void MarkContended(ulong dbKeyHash) =>
        _contended[dbKeyHash % ContendedSlots] = (dbKeyHash, shard.Deadline(ContendedMs));

    /// <summary>Passes a refusal to its operation, or sends the row if the command has already committed.</summary>
    public void OnRefusal(ushort from, ushort partition, in ProposalRefusal refusal)
    {
        if (partition >= shard.ClusterPartitionCount)
            return;
        var key = new RecordKey(refusal.Keyspace, partition, refusal.Key);
        // with several sites, forwarding is slow, so the key is marked only if the whole proposal fails
        if (!shard.View.IsMultiSite)
            MarkContended(Promises.DbKeyHashOf(key));
        if (shard.Operations.Find(refusal.Operation) is OneRoundOperation operation)
        {
            operation.OnRefusal(from);
            shard.Pool.Return(operation);
        }
        else if (shard.View.Map?.IsMember(partition, from) == true)
        {
            SendStored(from, key, refusal.Proposed);
        }
    }

    /// <summary>
    /// Sends the local row to a replica that has refused a committed proposal. A large row is sent even if it has
    /// changed since, because the replica cannot apply the later edits.
    /// </summary>
    public void SendStored(ushort node, in RecordKey key, Version proposed)
    {
        if (shard.Rows.Read(key, null, shard.Outbox, out RowView row, out _) == FindOutcome.Found
            && (row.MaxVersion == proposed || (row.Large is not null && row.MaxVersion > proposed)))
            shard.ReplicaRequests.SendRow(node, key, row);
    }

    /// <summary>
    /// Sends a committed row to a replica that has not accepted it, or a hint if that node is down. A replica that
    /// tombstone collection leaves out gets no hint, because the collection waits until no hint is left.
    /// </summary>
    public void SendCommitted(ushort node, in RecordKey key, Version version, ReadOnlySpan<byte> row)
    {
        const ulong noReply = HintMessage.NoReplyWanted;
        if (shard.View.IsUp(node))
        {
            PeerBuffer to = shard.Outbox.Immediate(node);
            WriteMessage.Write(to, key.Partition, noReply, key.Keyspace, key.Key, version, row);
        }
        else if (!shard.Tombstones.Participant.HasStayedAway(key.Partition, node)
            && shard.Fallbacks.Choose(shard.View.Map!, key.Partition, node, []) is not Fallbacks.None and int fallback)
        {
            PeerBuffer to = shard.Outbox.Immediate((ushort)fallback);
            HintMessage.Write(to, key.Partition, noReply, node, key.Keyspace, key.Key, version, row);
        }
    }

    public bool IsEligible(Request request) => Qualifies(request) && CanCoordinate(shard.View.Map!, request.Partition);

    private bool Qualifies(Request request) =>
        (shard.View.IsMultiSite
            ? !request.HasLocalLevel && request.WriteLevel != ConsistencyLevel.EachQuorum
            : shard.View.Map is { } map && AreEnabled(map))
        && request is { WriteLevel: not ConsistencyLevel.All, Policy: KeyspacePolicy.Lww }
        && request.Keyspace < KeyspaceSettings.DataKeyspacesMax
        && !IsContended(request.DbKeyHash)
        && !shard.Operations.HasForwardOn(request.DbKeyHash);

    private bool CanCoordinate(ClusterMap map, ushort partition) =>
        !map.IsMoving(partition)
        && (shard.View.IsMultiSite
            ? map.ReplicasOf(partition).Length > 1 && SiteProposerOf(partition) == shard.View.Self
            : map.ReplicasOf(partition).Length == ReplicaCount && map.IsReplica(partition, shard.View.Self))
        && shard.View.MayAssignTimestamps
        && shard.View.RoutingPenaltyOf(shard.View.Self) == 0 // the router has no reason to avoid this node
        && !shard.IsStorageFull()
        && !shard.Operations.IsFull
        && !NeedsSerialSyncs(map, partition);

    /// <summary>
    /// Whether a replica's slow disk would make the reply wait for two fsyncs in sequence: the accepting peer's, and
    /// then the local one. The two-round protocol is faster then, because its fsyncs overlap.
    /// </summary>
    private bool NeedsSerialSyncs(ClusterMap map, ushort partition)
    {
        if (!shard.WaitsForSync)
            return false;
        foreach (ushort node in map.ReplicasOf(partition))
        {
            if (shard.View.HasSlowDisk(node))
                return true;
        }
        return false;
    }

    // Whether a transaction has locked or reserved (claimed) the key, or a write has reserved the next turn after one.
    private bool IsWantedByTransactions(ulong dbKeyHash) =>
        shard.Locks.HolderOf(dbKeyHash) is not null
        || shard.Commits.Claims.IsClaimed(dbKeyHash)
        || shard.Commits.WriteClaims.HasClaim(dbKeyHash);

    public bool IsContended(ulong dbKeyHash)
    {
        (ulong contendedKey, long untilMicros) = _contended[dbKeyHash % ContendedSlots];
        return contendedKey == dbKeyHash && shard.Now.MonotonicMicros < untilMicros;
    }
}
