using System.Globalization;
using Torc.Commands.Types;
using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>
/// SCAN over the whole cluster, one partition after another, each in hash order. A nearly empty partition would waste a
/// round trip, so the longer nothing is found, the more partitions are queried at once. Their replies are processed in
/// order.
/// </summary>
internal static class ScanCommand
{
    public const int CountDefault = 10;

    /// <summary>The maximum number of partitions that are queried concurrently.</summary>
    private const int WindowMax = 32;

    /// <summary>
    /// Once a call averages less than one key per this many partitions, it asks the nodes which partitions have keys (a
    /// survey), and skips the others.
    /// </summary>
    private const int SparsePartitions = 7;

    /// <summary>A call returns a cursor after this many partitions, even if it has found no keys.</summary>
    private const int PartitionsPerCallMax = 1_024;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "scan", Arity = -2, Kind = CommandKind.Plan, MakePlan = static () => new Plan(), Check = CheckOptions,
            MergeUncommitted = UncommittedKeys.AdjustScan,
            Flags = CommandFlags.ReadOnly, Categories = CategoryNames.KeyspaceReadSlow,
            Tips = CommandTips.Cursor,
            Since = "2.8.0", Syntax = "cursor [MATCH pattern] [COUNT count] [TYPE type]",
            Complexity = "O(count) per call, and O(N) to scan all N keys in the cluster",
            Summary = "Lists the keys of the whole cluster in batches, using a cursor that any node accepts. A key "
                + "that exists throughout the scan is returned exactly once." + KeyspaceCommands.ClusterPortNote
                + " A cursor from that port is valid only there, until slots move.",
        },
        new()
        {
            Name = "clusterscan", Arity = -2, Kind = CommandKind.Plan, MakePlan = static () => new Plan(),
            Check = CheckOptions, MergeUncommitted = UncommittedKeys.AdjustScan,
            Flags = CommandFlags.ReadOnly, Categories = CategoryNames.KeyspaceReadSlow, Tips = CommandTips.Nondeterministic,
            Group = "cluster", Since = "9.1.0", Syntax = "cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot]",
            Complexity = "O(count) per call, and O(N) to scan all N keys in the cluster",
            Summary = "Like SCAN, but covers the whole cluster, or one slot, on the port for cluster clients too.",
        },
    ];

    /// <summary>Returns the key filter of a call whose arguments have been validated.</summary>
    public static KeyFilter FilterOf(CommandBuffer arguments)
    {
        TryParse(arguments, out Options options);
        return new KeyFilter(options.HasPattern ? new GlobPattern(options.Pattern) : null, options.Kind, options.Slot);
    }

    private ref struct Options
    {
        public ulong Cursor;
        public int Count;
        public bool HasPattern;
        public ReadOnlySpan<byte> Pattern;
        public int? Kind;
        public int? Slot;
        public bool IsClusterScan;
    }

    private static bool CheckOptions(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = TryParse(request.Arguments, out Options options);
        bool isSealed = request.Session!.IsClusterClient && !options.IsClusterScan; // checked when the plan starts
        if (error.IsEmpty && !isSealed
            && !ScanCursor.TryDecode(options.Cursor, request.Session.Node.PartitionCount, out _))
            error = "ERR invalid cursor: this version of Torc did not return it; restart the scan with cursor 0"u8;
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty && GlobPattern.Check(options.Pattern, reply);
    }

    /// <summary>Parses the options. Returns an error message, or an empty span on success.</summary>
    private static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, out Options options)
    {
        options = new Options { Count = CountDefault, IsClusterScan = arguments[0].Is("CLUSTERSCAN"u8) };
        bool isNumber = ulong.TryParse(arguments[1], NumberStyles.None, CultureInfo.InvariantCulture, out options.Cursor);
        if (!isNumber)
            return "ERR invalid cursor"u8;
        for (int i = 2; i < arguments.Count; i += 2)
        {
            if (i + 1 == arguments.Count)
                return CommandErrors.Syntax;
            ReadOnlySpan<byte> value = arguments[i + 1];
            if (arguments[i].Is("COUNT"u8))
            {
                if (!ArgumentText.TryInteger(value, out long count))
                    return CommandErrors.NotInteger;
                if (count < 1)
                    return CommandErrors.Syntax;
                options.Count = (int)Math.Min(count, ScanRequests.BudgetMax);
            }
            else if (arguments[i].Is("MATCH"u8))
            {
                options.HasPattern = true;
                options.Pattern = value;
            }
            else if (arguments[i].Is("TYPE"u8))
            {
                options.Kind = KindOf(value);
            }
            else if (options.IsClusterScan && arguments[i].Is("SLOT"u8))
            {
                if (!ArgumentText.TryInteger(value, out long slot) || slot is < 0 or >= Slots.Count)
                    return "ERR Invalid or out of range slot"u8;
                options.Slot = (int)slot;
            }
            else
            {
                return CommandErrors.Syntax;
            }
        }
        return default;
    }

    /// <summary>Resolves the TYPE option. As in Redis 7, an unknown type name matches no key.</summary>
    private static int KindOf(ReadOnlySpan<byte> name) => (int?)DataTypes.Find(name)?.Kind ?? -1;

    private sealed class Plan : CommandPlan
    {
        private readonly ByteWriter _keys = new();
        private PartReplies _window = null!;
        private IReadOnlyList<ushort> _partitions = [];
        private PartitionSurvey? _survey;
        private KeyFilter _filter;
        private ushort _seal;
        private int _index; // the position in _partitions at which to continue
        private ulong _hash; // the key hash at which to continue in that partition
        private int _windowSize = 1;
        private int _firstPart;
        private int _budget;
        private bool _sendsPattern; // the replicas filter the keys, and say how many they have examined

        /// <summary>The number of records examined, estimated from the replies.</summary>
        private int _visited;
        private int _partitionsDone;
        private int _found;

        public override void Start(PlanContext context)
        {
            TryParse(context.Arguments, out Options options);
            _budget = options.Count;
            _filter = FilterOf(context.Arguments);
            _sendsPattern = context.Session.View.Map!.Level >= ClusterLevel.ScanPatterns
                && ScanRequests.CanSend(options.Pattern) && !options.Pattern.SequenceEqual("*"u8);
            if ((options.IsClusterScan ? new(context.Session.Node.AllPartitions) : ListedSlots.Find(context))
                is not { } slots)
                return;
            _partitions = slots.Partitions;
            _seal = slots.CursorSeal;
            if (options.Slot is { } slot)
                _partitions = [(ushort)context.Session.View.Map!.PartitionOf(slot)];
            if (!ScanCursor.TryDecode(options.Cursor, context.Session.Node.PartitionCount, out ScanCursor from, _seal))
            {
                context.Reply.LimitError("ERR invalid cursor: slots may have moved to another master since the scan "u8
                    + "began; refresh your client's topology, and restart the scan on all masters"u8);
                context.Finish();
                return;
            }
            while (_index < _partitions.Count && _partitions[_index] < from.Partition)
                _index++;
            if (_index == _partitions.Count)
            {
                Finish(context, 0);
                return;
            }
            _hash = _partitions[_index] == from.Partition ? from.Hash : 0;
            IssueWindow(context);
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            if (_survey is { IsDone: false })
            {
                if (_survey.AcceptReply(part, reply))
                    SkipEmptyPartitions(context, _survey);
                return;
            }
            if (ReplyReader.IsError(reply))
            {
                context.Reply.Write(reply);
                Release();
                context.Finish();
                return;
            }
            _window.Set(part - _firstPart, reply);
            if (context.Outstanding > 0 || !TakeWindow(context))
                return;
            if (_hash == 0 && _partitionsDone >= (_visited + 1) * SparsePartitions)
                _survey ??= PartitionSurvey.TryStart(context, TaskPurpose.SurveyKeys);
            if (_survey is not { IsDone: false })
                IssueWindow(context);
        }

        private void SkipEmptyPartitions(PlanContext context, PartitionSurvey survey)
        {
            _partitions = survey.NonEmptyPartitions(context.Call.Keyspace, _partitions.Skip(_index));
            _index = 0;
            if (_partitions.Count == 0)
                Finish(context, 0);
            else
                IssueWindow(context);
        }

        private void IssueWindow(PlanContext context)
        {
            TryParse(context.Arguments, out Options options);
            int count = Math.Min(_windowSize, _partitions.Count - _index);
            _window = new PartReplies(count);
            for (int i = 0; i < count; i++)
            {
                int part = ScanRequests.Issue(
                    context, _partitions[_index + i], i == 0 ? _hash : 0, _budget, options.Kind,
                    _sendsPattern ? options.Pattern : default, countsKeys: _sendsPattern);
                if (i == 0)
                    _firstPart = part;
            }
            _windowSize = Math.Min(_windowSize * 2, WindowMax);
        }

        /// <summary>
        /// Processes the replies of the current window in order. Returns false if the call has finished.
        /// </summary>
        private bool TakeWindow(PlanContext context)
        {
            TryParse(context.Arguments, out Options options);
            int count = Math.Min(_window.Count, _partitions.Count - _index);
            bool isExhausted = true;
            for (int i = 0; i < count && isExhausted && _visited < options.Count; i++)
                isExhausted = Take(context, _window[i], options);
            if (context.Finished)
                return false;
            _window.Release();
            int partitionCount = context.Session.Node.PartitionCount;
            if (_index == _partitions.Count)
                Finish(context, 0);
            else if (_visited >= options.Count || _partitionsDone >= PartitionsPerCallMax)
                Finish(context, new ScanCursor(_partitions[_index], _hash).Encode(partitionCount, _seal));
            return !context.Finished;
        }

        /// <summary>
        /// Collects one reply's keys, up to the last position that a cursor can encode. Returns true if the partition
        /// is exhausted.
        /// </summary>
        private bool Take(PlanContext context, ReadOnlySpan<byte> reply, in Options options)
        {
            var reader = new ReplyReader(reply);
            int keys = reader.ArrayHeader() - (_sendsPattern ? 2 : 1);
            ulong end = reader.BulkNumber(); // the key hash at which to continue, or 0 at the end of the partition
            int examined = _sendsPattern ? (int)Math.Min(reader.BulkNumber(), ScanRequests.BudgetMax) : keys;
            ulong aligned = ScanCursor.Align(end, context.Session.Node.PartitionCount);
            if (end != 0 && aligned <= _hash)
            {
                GrowBudget(context);
                return false;
            }
            for (int i = 0; i < keys; i++)
            {
                ReadOnlySpan<byte> key = reader.Bulk();
                if (end == 0 || StableHash.Hash64(key) < aligned)
                    TakeKey(key);
            }
            _partitionsDone += end == 0 ? 1 : 0;
            // A range that stops before the end of its partition has used up the budget, on live keys or tombstones.
            _visited = end == 0 ? _visited + examined : Math.Max(_visited, options.Count);
            _index += end == 0 ? 1 : 0;
            _hash = end == 0 ? 0 : aligned;
            return end == 0;
        }

        private void TakeKey(ReadOnlySpan<byte> key)
        {
            if (!_filter.AcceptsName(key))
                return;
            _keys.Bulk(key);
            _found++;
        }

        /// <summary>Doubles the record budget, because the last range was too short to advance the cursor.</summary>
        private void GrowBudget(PlanContext context)
        {
            _windowSize = 1;
            if (_budget < ScanRequests.BudgetMax)
            {
                _budget = Math.Min(_budget * 2, ScanRequests.BudgetMax);
                return;
            }
            context.Reply.LimitError(
                "ERR too many keys have nearly the same hash for one SCAN call to examine; use KEYS to list them"u8);
            Release();
            context.Finish();
        }

        private void Finish(PlanContext context, ulong cursor)
        {
            context.Reply.ArrayHeader(2);
            context.Reply.Bulk(cursor.ToString(CultureInfo.InvariantCulture));
            context.Reply.ArrayHeader(_found);
            context.Reply.Write(_keys.Written);
            _keys.Dispose();
            context.Finish();
        }

        private void Release()
        {
            _window.Release();
            _keys.Dispose();
        }
    }
}
