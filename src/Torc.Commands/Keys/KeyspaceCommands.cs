using Torc.Commands.Search;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>
/// DBSIZE, FLUSHDB and FLUSHALL. The receiving node sends small requests that cover each partition of the cluster.
/// </summary>
internal static class KeyspaceCommands
{
    /// <summary>A note appended to the summary of each command that covers all keys.</summary>
    internal const string ClusterPortNote =
        " On the port for cluster clients, it covers only the slots for which this node is the master.";

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "dbsize", Arity = 1, Kind = CommandKind.Plan, MakePlan = static () => new DbSizePlan(),
            MergeUncommitted = UncommittedKeys.AdjustDbSize,
            Flags = CommandFlags.ReadOnly | CommandFlags.Fast, Categories = CategoryNames.KeyspaceRead, Group = "server",
            Tips = CommandTips.SumOfShards,
            Since = "1.0.0", Complexity = "O(P) for P partitions",
            Summary = "Counts the current database's keys across the whole cluster. One replica counts each partition, "
                + "so the total may or may not include writes in progress and expired keys that have not been deleted "
                + "yet." + ClusterPortNote,
        },
        Flush("flushdb", "Empties the current database across the whole cluster.")
            with { Traits = CommandTraits.Audited, MergeUncommitted = UncommittedKeys.FlushDatabase },
        Flush("flushall", "Empties every database across the whole cluster.") with
        {
            Traits = CommandTraits.Audited, MergeUncommitted = UncommittedKeys.FlushAll, Databases = DatabaseNeeds.All,
        },
    ];

    /// <summary>Returns the error that prevents a flush, or null.</summary>
    internal static string? FindObstacle(PlanContext context) =>
        context.EnclosingTransaction?.Context.Call.RequestId.Node == RequestId.ClientSuppliedNode
            ? "ERR a script with a request ID cannot flush, because that would erase the ID; flush separately"
            : FindFeedObstacle(context);

    /// <summary>
    /// Returns the error if a change feed prevents the flush, or null. A <see cref="KeyByKeyFlush"/> needs all
    /// replicas, and inside a script it would wait for the keys that the script holds.
    /// </summary>
    private static string? FindFeedObstacle(PlanContext context)
    {
        ClusterView view = context.Session.View;
        ClusterMap map = view.Map!;
        byte? database = FlushesAll(context) ? null : context.Call.Keyspace;
        if (map.Feeds.FindRefusalReason(database, "be flushed by a script") is not { } reason)
            return null;
        if (context.EnclosingTransaction is not null)
            return $"ERR {reason}";
        return map.Nodes.FirstOrDefault(node => !view.IsUp(node.Id) && map.PartitionsOf(node.Id).Length > 0) is { } down
            ? $"UNAVAILABLE node {down.Id} is down, and flushing a database with a change feed needs all replicas; "
                + "start or remove the node, or drop the feed"
            : null;
    }

    private static bool FlushesAll(PlanContext context) =>
        context.Call.Spec.Name == "flushall" && !context.Session.IsClusterClient;

    private static CommandSpec Flush(string name, string summary) => new()
    {
        Name = name,
        Arity = -1,
        Kind = CommandKind.Plan,
        MakePlan = static () => new FlushWithIndexes(new FlushPlan()),
        Check = CheckFlush,
        Flags = CommandFlags.Write,
        Tips = CommandTips.AllShardsSucceed,
        Categories = CategoryNames.KeyspaceWriteDangerous,
        Group = "server",
        Since = "1.0.0",
        Syntax = "[ASYNC | SYNC]",
        Complexity = "O(P) for P partitions",
        Summary = summary + " Each partition is flushed separately: all earlier writes are deleted, but a concurrent "
            + "write may survive. ASYNC and SYNC behave the same. After a TIMEOUT, only some partitions may be empty, "
            + "and it is safe to flush again. A database with a change feed is emptied key by key, which needs all "
            + "replicas, and keeps the feed." + ClusterPortNote,
    };

    private static bool CheckFlush(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        bool valid = arguments.Count == 1 || (arguments.Count == 2 && (arguments[1].Is("ASYNC"u8) || arguments[1].Is("SYNC"u8)));
        if (!valid)
            reply.Error(CommandErrors.Syntax);
        return valid;
    }

    private sealed class DbSizePlan() : CountPlan(isDetailed: false)
    {
        private long _keys;

        public override void Start(PlanContext context) => BeginCounting(context, context.Partitions);

        protected override void OnCount(PlanContext context, int partitions, ReadOnlySpan<byte> reply) =>
            _keys += ReplyReader.IntegerOf(reply);

        protected override void OnCounted(PlanContext context)
        {
            context.Reply.Integer(_keys);
            context.Finish();
        }
    }

    private sealed class FlushPlan : PartsPlan
    {
        private readonly List<(byte Database, ushort Partition)> _parts = [];
        private readonly List<(byte Database, ushort Partition)> _partsWithFeeds = [];
        private IReadOnlyList<ushort> _partitions = [];
        private PartitionSurvey? _survey;
        private KeyByKeyFlush? _keyByKey;

        public override void Start(PlanContext context)
        {
            _partitions = context.Session.IsClusterClient ? ClusterClientPartitions(context.Session) : context.Partitions;
            // First ask the nodes which partitions have records (a survey), so that empty partitions can be skipped.
            _survey = PartitionSurvey.TryStart(context, TaskPurpose.SurveyRecords);
            if (_survey is null)
                BeginFlushing(context);
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            if (_keyByKey is not null)
                _keyByKey.OnReply(part, reply);
            else if (_survey is not { IsDone: false })
                base.OnReply(context, part, reply);
            else if (_survey.AcceptReply(part, reply))
                BeginFlushing(context);
        }

        private void BeginFlushing(PlanContext context)
        {
            bool all = FlushesAll(context);
            for (byte database = 0; database < KeyspaceSettings.UserKeyspacesMax; database++)
            {
                if (!all && database != context.Call.Keyspace)
                    continue;
                List<(byte, ushort)> parts = IsKeyByKey(context, database) ? _partsWithFeeds : _parts;
                foreach (ushort partition in _survey?.NonEmptyPartitions(database, _partitions) ?? _partitions)
                    parts.Add((database, partition));
            }
            // Clients that track keys expect an invalidation even if the database was empty.
            if (_parts.Count == 0 && _partitions.Count > 0 && !IsKeyByKey(context, context.Call.Keyspace))
                _parts.Add((context.Call.Keyspace, _partitions[0]));
            Begin(context, _parts.Count);
        }

        /// <summary>
        /// Returns the partitions to flush for a cluster client: those whose master is this node, and those whose
        /// master changed so recently that nodes may disagree. Sending the command to every master then misses no
        /// partition.
        /// </summary>
        private static IReadOnlyList<ushort> ClusterClientPartitions(Session session) =>
            session.Node.Topology.GetCurrent(session.Now)?.OwnOrRecentlyMoved(session.Now, session.Node.Control.LinkSilenceMs * Instant.MicrosPerMs) ?? [];

        private static bool IsKeyByKey(PlanContext context, byte database) => context.EnclosingTransaction is null
            && context.Session.View.Map!.Feeds.All.Any(feed => feed.Database == database);

        protected override void Issue(PlanContext context, int part)
        {
            Request request = context.NewRequest(InternalCommands.Flush);
            request.Keyspace = KeyspaceSettings.SystemId;
            request.Arguments.Add([context.Databases.StorageIdOf(_parts[part].Database)]);
            context.IssueToPartition(request, _parts[part].Partition);
        }

        protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
        }

        protected override void OnAllDone(PlanContext context)
        {
            _keyByKey = new KeyByKeyFlush(context, _partsWithFeeds, hasDeleted: _parts.Count > 0);
            _keyByKey.Advance();
        }
    }
}
