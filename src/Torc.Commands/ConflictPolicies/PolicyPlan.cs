// TORC.CLUSTER POLICY: returns the conflict policy of a database, or changes it if the database is empty.
//
// A check alone would race with writers, so the change takes two cluster maps. The first fences the database: nodes
// delay new requests for it (Shards/KeyspaceFence). Once every node has that map, every replica is scanned. The
// second map sets the policy and lifts the fence, and is only proposed on top of a map with the same fence.

using Torc.Commands.Cluster;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.ConflictPolicies;

internal sealed class PolicyPlan : CommandPlan
{
    private const int ScanBudgetRecords = 1_000;

    private readonly Dictionary<int, int> _partitionOfPart = [];
    private Phase _phase;
    private MapStep? _step;
    private byte _keyspace;
    private KeyspacePolicy _policy;
    private ulong _fenceEpoch;
    private int _nextPartition;
    private long _keys;

    private enum Phase
    {
        /// <summary>Counts keys on one replica of each partition, so that a database in use is never fenced.</summary>
        Counting,
        Fencing,
        Scanning,
        Setting,
    }

    public static bool Check(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (arguments.Count > 4)
            reply.Error("ERR wrong number of arguments; expected POLICY db [policy]"u8);
        else if (!ArgumentText.TryKeyspace(arguments[2], out _, out _))
            reply.Error($"ERR database {arguments[2].Text()} does not exist; use a number from 0 to "
                + $"{KeyspaceSettings.UserKeyspacesMax - 1}");
        else if (arguments.Count == 4 && !KeyspacePolicies.TryParse(arguments[3].Text(), out _))
            reply.Error($"ERR unknown policy '{arguments[3].Text()}'; the policies are {KeyspacePolicies.AllNames}");
        else
            return true;
        return false;
    }

    public override void Start(PlanContext context)
    {
        _keyspace = (byte)ArgumentText.Integer(context.Arguments[2]);
        KeyspacePolicy current = context.Session.View.Map!.Keyspaces[_keyspace].Policy;
        if (context.Arguments.Count == 3)
        {
            context.Reply.Bulk(KeyspacePolicies.NameOf(current));
            context.Finish();
            return;
        }
        _ = KeyspacePolicies.TryParse(context.Arguments[3].Text(), out _policy);
        if (_policy == current)
        {
            context.Reply.Ok();
            context.Finish();
            return;
        }
        byte level = context.Session.View.Map!.Level, required = KeyspacePolicies.MinClusterLevelOf(_policy);
        if (level < required)
            Fail(context, $"ERR the policy {KeyspacePolicies.NameOf(_policy)} requires cluster level {required}, but "
                + $"the cluster is at level {level}; upgrade all nodes or raise cluster-level-max");
        else if (context.Session.View.Map!.Feeds.FindRefusalReason(_keyspace, "change its policy") is { } obstacle)
            Fail(context, $"ERR {obstacle}");
        else
            VisitPartitions(context, Phase.Counting);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_phase is Phase.Fencing or Phase.Setting)
        {
            _step!.OnReply(context, part, reply);
            return;
        }
        _partitionOfPart.Remove(part, out int partition);
        if (ReplyReader.IsError(reply))
        {
            context.Reply.Write(reply);
            End(context);
        }
        else if (_phase == Phase.Counting)
        {
            OnCounted(context, ReplyReader.IntegerOf(reply));
        }
        else
        {
            OnScanned(context, partition, new ReplyReader(reply));
        }
    }

    public override void OnClosed(PlanContext context)
    {
        if (_phase == Phase.Scanning)
            LiftFence(context);
    }

    private void VisitPartitions(PlanContext context, Phase phase)
    {
        _phase = phase;
        _nextPartition = 0;
        while (_nextPartition < Math.Min(context.Session.View.Map!.PartitionCount, PartsPlan.PartsOutstandingMax))
            Visit(context, _nextPartition++, from: 0);
    }

    /// <summary>Returns false when all partitions have answered.</summary>
    private bool TryVisitNext(PlanContext context)
    {
        if (_nextPartition < context.Session.View.Map!.PartitionCount)
            Visit(context, _nextPartition++, from: 0);
        return _partitionOfPart.Count > 0;
    }

    private void Visit(PlanContext context, int partition, ulong from)
    {
        Request request = context.NewRequest(_phase == Phase.Counting ? InternalCommands.Count : InternalCommands.Scan);
        request.Keyspace = _keyspace;
        if (_phase == Phase.Scanning)
        {
            request.ReadLevel = ConsistencyLevel.All;
            NumberArgument.Add(request.Arguments, from);
            NumberArgument.Add(request.Arguments, ScanBudgetRecords);
            request.Arguments.Add(ScanRequests.OnAnyReplica);
        }
        _partitionOfPart.Add(context.IssueToPartition(request, partition), partition);
    }

    private void OnCounted(PlanContext context, long keys)
    {
        _keys += keys;
        if (TryVisitNext(context))
            return;
        ClusterView view = context.Session.View;
        if (_keys > 0)
            RefuseNonEmpty(context, $"{_keys} {(_keys == 1 ? "key" : "keys")}");
        else if (view.Map!.Level < ClusterLevel.KeyspaceFences)
            SetPolicy(context);
        else if (view.Map.Nodes.FirstOrDefault(node => !view.IsUp(node.Id)) is { } down)
            Fail(context, $"UNAVAILABLE node {down.Id} is down and may hold keys of database {_keyspace}; "
                + "start or remove the node, then change the policy");
        else
            Propose(context, Phase.Fencing, new OperatorRequest.FenceKeyspace(_keyspace));
    }

    private void OnScanned(PlanContext context, int partition, ReplyReader reply)
    {
        bool hasKeys = reply.ArrayHeader() > 1;
        ulong next = reply.BulkNumber();
        if (hasKeys)
            RefuseNonEmpty(context, "keys on at least one replica");
        else if (next != 0)
            Visit(context, partition, next);
        else if (!TryVisitNext(context))
            SetPolicy(context);
    }

    private void SetPolicy(PlanContext context) => Propose(
        context, Phase.Setting,
        new OperatorRequest.SetPolicy(_keyspace, _policy, context.Databases.StorageIdOf(_keyspace), _fenceEpoch));

    private void Propose(PlanContext context, Phase phase, OperatorRequest request)
    {
        _phase = phase;
        _step = new MapStep(this, request);
        _step.Start(context);
    }

    private void OnStepEnded(PlanContext context, bool isDone)
    {
        ClusterView view = context.Session.View;
        if (_phase == Phase.Setting)
        {
            if (isDone)
                context.Reply.Ok();
            End(context);
            return;
        }
        _fenceEpoch = view.Map!.Keyspaces[_keyspace].FenceEpoch;
        bool isFencedEverywhere = _fenceEpoch != 0 && context.Session.Node.MapEpochInShards >= _fenceEpoch
            && view.Peers.All(peer => peer.MapEpoch >= _fenceEpoch);
        if (isDone && isFencedEverywhere)
        {
            context.RefreshDatabaseMapping();
            VisitPartitions(context, Phase.Scanning);
        }
        else if (isDone || context.Reply.Written.StartsWith("-TIMEOUT"u8))
        {
            context.Reply.Clear();
            Fail(context, $"UNAVAILABLE not every node has paused writes to database {_keyspace}, so its policy "
                + "was not changed; check the nodes with torc status and try again");
        }
        else
        {
            context.Finish(); // refused, so any fence belongs to another command
        }
    }

    private void RefuseNonEmpty(PlanContext context, string keys) => Fail(
        context,
        $"ERR database {_keyspace} holds {keys}, but only an empty database can change its policy; choose another "
            + "database, or empty this one with FLUSHDB");

    private void Fail(PlanContext context, string error)
    {
        context.Reply.Error(error);
        End(context);
    }

    private void End(PlanContext context)
    {
        LiftFence(context);
        context.Finish();
    }

    /// <summary>
    /// Requests that the fence be lifted. It does not wait, because the node that drives cluster changes lifts any
    /// fence that is left behind.
    /// </summary>
    private void LiftFence(PlanContext context)
    {
        if (_fenceEpoch != 0 && context.Session.View.Map!.Keyspaces[_keyspace].FenceEpoch == _fenceEpoch)
            context.Session.Host.RequestChange(new OperatorRequest.LiftFence(_keyspace, _fenceEpoch));
    }

    /// <summary>Proposes one of the two cluster maps and waits for it. Writes a reply only on failure.</summary>
    private sealed class MapStep(PolicyPlan owner, OperatorRequest request) : MapPlan("the conflict policies")
    {
        private bool _isDone;

        public override void Start(PlanContext context) => Submit(context, request);

        protected override void OnDone(PlanContext context) => _isDone = true;

        protected override void OnRefused(PlanContext context, string reason) =>
            context.Reply.Error($"ERR the policy may not have changed: {reason}");

        protected override void Finish(PlanContext context) => owner.OnStepEnded(context, _isDone);
    }
}
