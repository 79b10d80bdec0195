using Torc.Commands.Lists;
using Torc.Commands.SortedSets;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Collections;

/// <summary>BLPOP, BRPOP, BZPOPMIN, BZPOPMAX, BLMPOP and BZMPOP.</summary>
internal static class BlockingPops
{
    /// <summary>The keys are all arguments between the command name and the final timeout.</summary>
    private static readonly KeyPositions KeysBeforeTimeout = new(1, -2, 1);

    private static readonly KeyPositions KeysAfterNumKeys = new(0, 0, 0, NumKeysAt: 2);

    public static IEnumerable<CommandSpec> Specs =>
    [
        Make(ListCommands.Family, "blpop", "2.0.0", "lpop", RowKind.List,
            "Pops the head of the first non-empty list, waiting up to the timeout if all the lists are empty."),
        Make(ListCommands.Family, "brpop", "2.0.0", "rpop", RowKind.List,
            "Pops the tail of the first non-empty list, waiting up to the timeout if all the lists are empty."),
        Make(ScoreCommands.Family, "bzpopmin", "5.0.0", "zpopmin", RowKind.SortedSet,
            "Pops the lowest-scoring member of the first non-empty sorted set, waiting up to the timeout if all are "
                + "empty."),
        Make(ScoreCommands.Family, "bzpopmax", "5.0.0", "zpopmax", RowKind.SortedSet,
            "Pops the highest-scoring member of the first non-empty sorted set, waiting up to the timeout if all are "
                + "empty."),
        MakeMultiPop(ListCommands.Family, "blmpop", RowKind.List, "<LEFT | RIGHT>", "lpop", "rpop",
            "Pops up to count elements from the first non-empty list, waiting up to the timeout if all the lists are "
                + "empty."),
        MakeMultiPop(ScoreCommands.Family, "bzmpop", RowKind.SortedSet, "<MIN | MAX>", "zpopmin", "zpopmax",
            "Pops up to count members from the first non-empty sorted set, waiting up to the timeout if all are "
                + "empty."),
    ];

    private static CommandSpec Make(CollectionFamily family, string name, string since, string command, RowKind kind, string summary) => new Blocking(
        kind, KeysBeforeTimeout, static arguments => Blocking.ParseSecondsAsMs(arguments[^1]), static (arguments, key, singleKeyCommand) =>
        {
            singleKeyCommand.Add(arguments[0]);
            singleKeyCommand.Add(arguments[key]);
            singleKeyCommand.Add(arguments[^1]);
        }).ApplyTo(family.Plan(
            name, -3, since, "key [key ...] timeout", () => new FirstPopPlan(command), KeysBeforeTimeout, ["RW access delete"], summary, isWrite: true, usesMemory: false,
            check: static (request, reply) => Blocking.CheckSeconds(request.Arguments[^1], reply)),
            kind == RowKind.SortedSet ? CommandFlags.Fast : CommandFlags.None);

    private static CommandSpec MakeMultiPop(CollectionFamily family, string name, RowKind kind, string directions, string frontCommand, string backCommand, string summary)
    {
        bool isList = kind == RowKind.List;
        var blocking = new Blocking(kind, KeysAfterNumKeys, static arguments => Blocking.ParseSecondsAsMs(arguments[1]), static (arguments, key, singleKeyCommand) =>
        {
            singleKeyCommand.Add(arguments[0]);
            singleKeyCommand.Add(arguments[1]);
            singleKeyCommand.Add("1"u8);
            singleKeyCommand.Add(arguments[key]);
            for (int i = MultiPopPlan.DirectionAt(arguments, 2); i < arguments.Count; i++)
                singleKeyCommand.Add(arguments[i]);
        });
        return blocking.ApplyTo(family.Plan(
            name, -5, "7.0.0", $"timeout numkeys key [key ...] {directions} [COUNT count]",
            () => new MultiPopPlan(
                arguments => PopsFromFront(arguments[MultiPopPlan.DirectionAt(arguments, 2)]) ? frontCommand : backCommand,
                hasScores: !isList, countAt: 2),
            KeysAfterNumKeys, ["RW access delete"], summary,
            isWrite: true, usesMemory: false, check: (request, reply) => Blocking.CheckSeconds(request.Arguments[1], reply)
                && (isList
                    ? MultiPopPlan.CheckArguments(request, "LEFT"u8, "RIGHT"u8, reply, 2)
                    : MultiPopPlan.CheckArguments(request, "MIN"u8, "MAX"u8, reply, 2))), CommandFlags.None);
    }

    private static bool PopsFromFront(ReadOnlySpan<byte> word) => word.Is("LEFT"u8) || word.Is("MIN"u8);

    /// <summary>
    /// Tries to pop from each key in order, and replies with the first non-empty key and its element.
    /// </summary>
    private sealed class FirstPopPlan(string command) : CommandPlan
    {
        private int _key = 1;

        public override void Start(PlanContext context) => IssuePop(context);

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            bool isEmpty = ReplyReader.IsNull(reply) || reply.SequenceEqual("*0\r\n"u8);
            if (isEmpty && ++_key < context.Arguments.Count - 1)
            {
                IssuePop(context);
                return;
            }
            if (isEmpty)
                context.Reply.NullArray(context.Call.Protocol);
            else if (ReplyReader.IsError(reply))
                context.Reply.Write(reply);
            else
                Answer(context, reply);
            context.Finish();
        }

        private void Answer(PlanContext context, ReadOnlySpan<byte> reply)
        {
            bool hasScore = reply[0] == (byte)'*';
            context.Reply.ArrayHeader(hasScore ? 3 : 2);
            context.Reply.Bulk(context.Arguments[_key]);
            context.Reply.Write(hasScore ? reply["*2\r\n".Length..] : reply);
        }

        private void IssuePop(PlanContext context)
        {
            Request request = context.NewRequest(command);
            request.Arguments.Add(context.Arguments[_key]);
            context.Issue(request);
        }
    }
}
