using Torc.Commands.Collections;
using Torc.Core.Cells;
using Torc.Core.Cells.Large;
using Torc.Node.Clients.Plans;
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

    /// <summary>Only the first key is waited for. It is run as it came.</summary>
    private static readonly Blocking Wait = new(
        RowKind.List, KeyPositions.One, static arguments => Blocking.Seconds(arguments[^1]), static (arguments, _, one) => one.CopyFrom(arguments));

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

    private static CommandSpec Make(string name, int arity, string since, string syntax, ArgumentCheck? check, string summary) => ListCommands.Family.Plan(
        name, arity, since, syntax, static () => new Plan(), KeyPositions.Two, ["RW access delete", "RW insert"], summary, isWrite: true, check: check) with
    {
        KindFor = static arguments => IsRotation(arguments) ? CommandKind.ReadModifyWrite : CommandKind.Plan,
        OnWrite = OnRotate,
        IsTransaction = static _ => true,
    };

    private static CommandSpec MakeBlocking(string name, int arity, string since, string syntax, string summary) => Wait.Of(ListCommands.Family.Plan(
        name, arity, since, syntax, static () => new Plan(), KeyPositions.Two, ["RW access delete", "RW insert"], summary, isWrite: true,
        check: static (request, reply) => (request.Arguments.Count == 4 || CheckEnds(request, reply)) && Blocking.CheckSeconds(request.Arguments[^1], reply)));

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
        context.IsLookUp = true;
        context.Event = toHead ? PushedAtHead : PushedAtTail;
        context.NextEvent = fromHead ? PoppedAtHead : PoppedAtTail;
        if (fromHead != toHead && context.TryLarge(RowKind.List, out LargeRow? large))
        {
            context.Reply.Bulk(context.Rotate(large, fromHead));
            return;
        }
        if (!context.TryPartialElements(RowKind.List, out ElementTable elements))
            return;
        if (elements.Count == 0)
        {
            elements.Dispose();
            context.Reply.Null(context.Request.Protocol);
            return;
        }
        int count = elements.Count, place = elements.At(fromHead ? 0 : count - 1);
        byte[] element = elements.Name(place).ToArray();
        // As in Redis, a move to the same end is a write too, which WATCH and subscribers notice.
        elements.Remove(place);
        elements.Insert(toHead ? 0 : count, element);
        context.Store(RowKind.List, ref elements);
        context.Reply.Bulk(element);
    }

    private sealed class Plan : CommandPlan
    {
        private MovedElement? _element; // null for a rotation

        public override void Start(PlanContext context)
        {
            if (IsRotation(context.Arguments))
            {
                IssueRotation(context);
                return;
            }
            _element = new MovedElement(TakesFromHead(context.Arguments) ? "lpop" : "rpop", PutsAtHead(context.Arguments) ? "lpush" : "rpush");
            _element.Start(context, RowKind.List, default);
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            if (_element is null)
            {
                context.Reply.Write(reply);
                context.Finish();
                return;
            }
            MoveOutcome outcome = _element.OnReply(context, reply);
            if (outcome == MoveOutcome.Nothing)
                context.Reply.Null(context.Call.Protocol);
            else if (outcome == MoveOutcome.Moved)
                context.Reply.Bulk(_element.Element);
            if (outcome != MoveOutcome.Waiting)
                context.Finish();
        }

        /// <summary>A pop followed by a push would delete a list of one element, and lose its expiry time.</summary>
        private static void IssueRotation(PlanContext context)
        {
            CommandBuffer arguments = context.Arguments;
            bool hasEnds = arguments.Count >= 5;
            Request request = context.NewRequest(hasEnds ? "lmove" : "rpoplpush");
            for (int i = 1; i < (hasEnds ? 5 : 3); i++)
                request.Arguments.Add(arguments[i]);
            context.Issue(request);
        }
    }
}
