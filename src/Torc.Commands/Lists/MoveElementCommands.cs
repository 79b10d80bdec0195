using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Commands.Lists;

/// <summary>LMOVE, RPOPLPUSH and their blocking forms.</summary>
internal static class MoveElementCommands
{
    private static readonly byte PushedAtHead = KeyEvents.Find("lpush"), PushedAtTail = KeyEvents.Find("rpush");
    private static readonly byte PoppedAtHead = KeyEvents.Find("lpop"), PoppedAtTail = KeyEvents.Find("rpop");

    /// <summary>
    /// Blocks only on the source key. When that key has an element, the original command runs unchanged.
    /// </summary>
    private static readonly Blocking BlockOnSource = new(
        RowKind.List, KeyPositions.One, static arguments => Blocking.ParseSecondsAsMs(arguments[^1]), static (arguments, _, command) => command.CopyFrom(arguments));

    public static IEnumerable<CommandSpec> Specs =>
    [
        MakeBlocking("brpoplpush", 4, "2.2.0", "source destination timeout",
            "Like RPOPLPUSH, but waits up to the timeout if the source list is empty."),
        MakeBlocking("blmove", 6, "6.2.0", "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout",
            "Like LMOVE, but waits up to the timeout if the source list is empty."),
        Make("rpoplpush", 3, "1.2.0", "source destination", null,
            "Moves the tail of the source list to the head of the destination, and returns that element."),
        Make("lmove", 5, "6.2.0", "source destination <LEFT | RIGHT> <LEFT | RIGHT>", CheckEnds,
            "Moves an element from either end of the source list to either end of the destination, and returns it."),
    ];

    private static CommandSpec Make(
        string name, int arity, string since, string syntax, ArgumentCheck? check, string summary) =>
        MakeMove(name, arity, since, syntax, check, summary) with
        {
            KindFor = static arguments => IsRotation(arguments) ? CommandKind.ReadModifyWrite : CommandKind.Plan,
            OnWrite = OnRotate,
            IsTransaction = static _ => true,
        };

    private static CommandSpec MakeBlocking(string name, int arity, string since, string syntax, string summary) =>
        BlockOnSource.ApplyTo(MakeMove(name, arity, since, syntax, CheckBlocking, summary));

    private static CommandSpec MakeMove(
        string name, int arity, string since, string syntax, ArgumentCheck? check, string summary) =>
        ListCommands.Family.Plan(
            name, arity, since, syntax, plan: null, KeyPositions.Two, ["RW access delete", "RW insert"], summary,
            isWrite: true, check: check) with
        {
            OnTransaction = OnMove,
        };

    private static bool CheckBlocking(Request request, ByteWriter reply) =>
        (request.Arguments.Count == 4 || CheckEnds(request, reply))
        && Blocking.CheckSeconds(request.Arguments[^1], reply);

    private static bool CheckEnds(Request request, ByteWriter reply)
    {
        bool isValid = IsEnd(request.Arguments[3]) && IsEnd(request.Arguments[4]);
        if (!isValid)
            reply.Error(CommandErrors.Syntax);
        return isValid;
    }

    private static bool IsEnd(ReadOnlySpan<byte> word) => word.Is("LEFT"u8) || word.Is("RIGHT"u8);

    private static bool IsRotation(CommandBuffer arguments) => arguments[1].SequenceEqual(arguments[2]);

    private static bool TakesFromHead(CommandBuffer arguments) => arguments.Count >= 5 && arguments[3].Is("LEFT"u8);

    private static bool PutsAtHead(CommandBuffer arguments) => arguments.Count < 5 || arguments[4].Is("LEFT"u8);

    private static void OnRotate(ref WriteContext context)
    {
        bool fromHead = TakesFromHead(context.Arguments), toHead = PutsAtHead(context.Arguments);
        context.CountsHitOrMiss = true;
        context.Event = toHead ? PushedAtHead : PushedAtTail;
        context.NextEvent = fromHead ? PoppedAtHead : PoppedAtTail;
        if (fromHead != toHead && context.TryGetLargeRow(RowKind.List, out LargeRow? large))
        {
            context.Reply.Bulk(context.Rotate(large, fromHead));
            return;
        }
        if (!context.TryOpenElements(RowKind.List, out ElementTable elements))
            return;
        if (elements.Count == 0)
        {
            elements.Dispose();
            context.Reply.Null(context.Request.Protocol);
            return;
        }
        int count = elements.Count, index = elements.SlotOfRank(fromHead ? 0 : count - 1);
        byte[] element = elements.Name(index).ToArray();
        // As in Redis, a move to the same end is a write too, which WATCH and subscribers notice.
        elements.Remove(index);
        elements.Insert(toHead ? 0 : count, element);
        context.Store(RowKind.List, ref elements);
        context.Reply.Bulk(element);
    }

    private static void OnMove(in TransactionContext context)
    {
        CommandBuffer arguments = context.Arguments;
        if (IsRotation(arguments))
        {
            // A pop followed by a push would delete a list of one element, and lose its expiry time.
            context.Reply.Write(arguments.Count >= 5 ? context.Run("lmove", 1..5) : context.Run("rpoplpush", 1..3));
            return;
        }
        if (!ElementMove.CheckDestination(context, RowKind.List, "llen"))
            return;
        bool fromHead = TakesFromHead(arguments), toHead = PutsAtHead(arguments);
        long expiryMs = 0; // only needed if the pop deletes the source
        int replyStart = context.Reply.Length;
        if (!context.TryPop(ElementMove.Source, fromHead, fromHead ? PoppedAtHead : PoppedAtTail))
        {
            expiryMs = context.ExpiryMsOf(ElementMove.Source);
            context.Reply.Write(context.Run(fromHead ? "lpop" : "rpop", ElementMove.Source));
        }
        ReadOnlySpan<byte> popped = context.Reply.Written[replyStart..];
        if (ReplyReader.IsError(popped) || ReplyReader.IsNull(popped))
            return;
        ReadOnlySpan<byte> element = ReplyReader.BulkOf(popped);
        if (context.TryPush(ElementMove.Destination, toHead, element, toHead ? PushedAtHead : PushedAtTail)
            || ElementMove.AddOrPutBack(context, element, PushAt(toHead), PushAt(fromHead), expiryMs) is not { } error)
            return;
        context.Reply.Truncate(replyStart);
        context.Reply.Write(error);
    }

    private static string PushAt(bool head) => head ? "lpush" : "rpush";
}
