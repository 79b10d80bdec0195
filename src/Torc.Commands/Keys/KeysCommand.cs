using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>KEYS: every key of the cluster that matches, in one reply of bounded size.</summary>
internal static class KeysCommand
{
    /// <summary>Longer replies are refused, because the entire reply is buffered in memory.</summary>
    public const int ReplyBytesMax = 64 * 1024 * 1024;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "keys", Arity = 2, Kind = CommandKind.Plan, MakePlan = static () => new Plan(),
            MergeUncommitted = UncommittedKeys.AdjustKeys,
            Check = static (request, reply) => GlobPattern.Check(request.Arguments[1], reply),
            Flags = CommandFlags.ReadOnly, Categories = CategoryNames.KeyspaceDangerous,
            Tips = CommandTips.AllShardsAnyOrder,
            Since = "1.0.0", Syntax = "pattern", Complexity = "O(N) for N keys in the cluster",
            Summary = "Lists the keys that match a pattern, across the whole cluster and without duplicates. A reply "
                + "over 64 MiB is refused; use SCAN for larger results." + KeyspaceCommands.ClusterPortNote,
        },
    ];

    private sealed class Plan : PartitionWalk
    {
        private readonly ByteWriter _keys = new();
        private GlobPattern _pattern = null!;
        private int _found;

        public override void Start(PlanContext context)
        {
            _pattern = new GlobPattern(context.Arguments[1]);
            if (ListedSlots.Find(context) is { } slots)
                Begin(context, slots.Partitions);
        }

        protected override ReadOnlySpan<byte> Pattern(PlanContext context) => context.Arguments[1] is [(byte)'*'] ? default : context.Arguments[1];

        protected override void OnKey(PlanContext context, ReadOnlySpan<byte> key)
        {
            if (!_pattern.Matches(key))
                return;
            _keys.Bulk(key);
            _found++;
            if (_keys.Length <= ReplyBytesMax)
                return;
            context.Reply.LimitError($"ERR the reply is over the limit of {ReplyBytesMax} bytes: use SCAN");
            context.Finish();
        }

        protected override void OnEnd(PlanContext context)
        {
            context.Reply.ArrayHeader(_found);
            context.Reply.Write(_keys.Written);
            _keys.Dispose();
        }
    }
}
