using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>
/// RANDOMKEY: starts at a random position in a random partition and follows the ring to the next live key. As in Redis,
/// the choice is not uniform: keys that follow gaps are more likely.
/// </summary>
internal static class RandomKeyCommand
{
    private const int RecordsPerScan = 16;

    /// <summary>
    /// After this many empty partitions, the plan asks the nodes which partitions have keys (a survey).
    /// </summary>
    private const int PartitionsBeforeSurvey = 4;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "randomkey", Arity = 1, Kind = CommandKind.Plan, MakePlan = static () => new Plan(),
            MergeUncommitted = UncommittedKeys.AdjustRandomKey,
            Flags = CommandFlags.ReadOnly, Categories = CategoryNames.KeyspaceReadSlow,
            Tips = CommandTips.AllShardsSpecial,
            Since = "1.0.0",
            Summary = "Picks a key at random from the current database, across the whole cluster." + KeyspaceCommands.ClusterPortNote,
            Complexity = "O(1) if most partitions have keys, and at worst O(P) for P partitions",
        },
    ];

    private sealed class Plan : CommandPlan
    {
        private IReadOnlyList<ushort> _partitions = [];
        private PartitionSurvey? _survey;
        private int _index; // the current position in _partitions

        /// <summary>
        /// The number of partitions scanned to their end. The first partition is entered at a random position, so it is
        /// scanned again from its start at the end.
        /// </summary>
        private int _partitionsScanned;

        public override void Start(PlanContext context) => Search(context, context.Partitions);

        private void Search(PlanContext context, IReadOnlyList<ushort> partitions)
        {
            _partitions = partitions;
            _partitionsScanned = 0;
            if (_partitions.Count == 0)
            {
                AnswerNone(context);
                return;
            }
            SeededRandom random = context.Session.Random;
            _index = random.Below(_partitions.Count);
            ScanRequests.Issue(context, _partitions[_index], random.Next(), RecordsPerScan);
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            if (_survey is { IsDone: false })
            {
                if (_survey.AcceptReply(part, reply))
                    Search(context, _survey.NonEmptyPartitions(context.Call.Keyspace, _partitions));
                return;
            }
            if (ReplyReader.IsError(reply))
            {
                context.Reply.Write(reply);
                context.Finish();
                return;
            }
            var reader = new ReplyReader(reply);
            int keys = reader.ArrayHeader() - 1;
            ulong end = reader.BulkNumber(); // the key hash at which to continue, or 0 at the end of the partition
            List<byte[]> candidates = [];
            for (; keys > 0; keys--)
            {
                ReadOnlySpan<byte> key = reader.Bulk();
                if (!UncommittedKeys.IsDeleted(context.EnclosingTransaction, context.Call.Keyspace, key))
                    candidates.Add(key.ToArray());
            }
            if (candidates.Count == 0)
            {
                ScanNext(context, end);
                return;
            }
            context.Reply.Bulk(candidates[context.Session.Random.Below(candidates.Count)]);
            context.Finish();
        }

        private void ScanNext(PlanContext context, ulong end)
        {
            int partitions = _partitions.Count;
            if (end == 0 && _partitionsScanned++ == partitions)
            {
                AnswerNone(context);
                return;
            }
            if (_partitionsScanned == PartitionsBeforeSurvey)
                _survey ??= PartitionSurvey.TryStart(context, TaskPurpose.SurveyKeys);
            if (_survey is { IsDone: false })
                return;
            if (end == 0)
                _index = (_index + 1) % partitions;
            ScanRequests.Issue(context, _partitions[_index], end, RecordsPerScan);
        }

        private static void AnswerNone(PlanContext context)
        {
            context.Reply.Null(context.Call.Protocol);
            context.Finish();
        }
    }
}
