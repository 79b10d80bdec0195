using Torc.Commands.SortedSets;
using Torc.Commands.Streaming;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Collections;

/// <summary>
/// The internal commands with which a <see cref="CollectionsPlan"/> reads only the members that it needs of a long set
/// or sorted set. They reply in the format of <see cref="InternalCommands.ReadRow"/>, and need
/// <see cref="ClusterLevel.PagedRows"/>.
/// </summary>
internal static class SubsetCommands
{
    /// <summary>Takes a key. Returns its row, or only the member count of a long set or sorted set.</summary>
    public const string RowOrCount = "torc.shortrow";

    /// <summary>
    /// Takes a key, a row kind and a serialized set or sorted set. Returns the members that are in both.
    /// </summary>
    private const string Members = "torc.members";

    /// <summary>Takes a key and the arguments of ZRANGE. Returns the members in that range.</summary>
    private const string Range = "torc.range";

    public static IEnumerable<CommandSpec> Specs =>
    [
        Make(RowOrCount, 2, OnRowOrCount, "Reads a row, or only counts the members of a long set or sorted set."),
        Make(Members, 4, OnMembers, "Reads the named members of a set or sorted set."),
        Make(Range, -4, OnRange, "Reads a range of a sorted set."),
        CollectionSource.Spec,
    ];

    /// <summary>Asks for the members of a key that are also in another row. A missing row has no members.</summary>
    public static void AskForMembers(PlanContext context, ReadOnlySpan<byte> key, FetchedValue? names)
    {
        bool hasNames = names is not null && HasMembers(names.Kind);
        Request request = context.NewRequest(Members);
        request.Arguments.Add(key);
        NumberArgument.Add(request.Arguments, (ulong)(hasNames ? names!.Kind : RowKind.Set));
        request.Arguments.Add(hasNames ? names!.Value : default);
        context.Issue(request);
    }

    /// <summary>Asks for a range of a sorted set, given by the command's arguments that follow the key.</summary>
    public static void AskForRange(PlanContext context, int keyAt)
    {
        Request request = context.NewRequest(Range);
        request.Streaming = context.MayHandOver ? ReplyStreaming.Accepted : ReplyStreaming.Never;
        AskWithArguments(context, request, from: keyAt);
    }

    /// <summary>Issues a request that ends with the command's arguments from a position on.</summary>
    public static void AskWithArguments(PlanContext context, Request request, int from)
    {
        for (int at = from; at < context.Arguments.Count; at++)
            request.Arguments.Add(context.Arguments[at]);
        context.Issue(request);
    }

    public static CommandSpec Make(string name, int arity, ReadHandler handler, string summary) => new()
    {
        Name = name,
        Arity = arity,
        Kind = CommandKind.Read,
        Flags = CommandFlags.Internal | CommandFlags.ReadOnly | CommandFlags.NoTouch,
        Keys = KeyPositions.One,
        Summary = summary,
        OnRead = handler,
    };

    private static bool HasMembers(RowKind kind) => kind is RowKind.Set or RowKind.SortedSet;

    private static void OnRowOrCount(in ReadContext context)
    {
        if (context.IsLive && !HasMembers(context.Row.Kind))
            Answer(context.Reply, context.Row.Kind, default); // enough for the plan to report the wrong type
        else if (context.IsLive && context.Row.ValueLength > context.Options.ReplyPieceBytes)
            context.Reply.Integer(new ElementReader(context.Row, 0).Remaining);
        else
            InternalCommands.OnRow(context);
    }

    private static void OnMembers(in ReadContext context)
    {
        RowKind kind = context.Row.Kind;
        if (!context.IsLive || !HasMembers(kind))
        {
            InternalCommands.OnRow(context); // the key has changed since it was counted
            return;
        }
        context.TryOpenElements(kind, out ElementTable members);
        var found = new ElementTable(kind, default, 0);
        var names = new ElementReader((RowKind)NumberArgument.At(context.Arguments, 2), context.Arguments[3], 0);
        while (names.MoveNext())
        {
            if (members.Find(names.Name) is >= 0 and int index)
                found.Add(names.Name, score: members.Score(index));
        }
        using var packed = new ByteWriter();
        found.Pack(packed);
        found.Dispose();
        members.Dispose();
        Answer(context.Reply, kind, packed.Written);
    }

    private static void OnRange(in ReadContext context)
    {
        if (!context.TryElements(RowKind.SortedSet, out ElementReader members))
            return;
        MemberRange.TryParse(context.Arguments, 2, RangeBy.Index, isReversed: false, isZRange: true,
            out MemberRange range);
        (int first, int count) = range.Locate(members);
        if (CollectionSource.TryStream(context, first, count))
            return;
        using var packed = new ByteWriter();
        ElementWriter.WriteHeader(packed, count);
        for (members.Skip(first); count > 0 && packed.Length <= FullValueLimit.BytesMax && members.MoveNext(); count--)
        {
            ElementWriter.WriteScoredMember(packed, members.Score, members.Name);
            members.CheckMemory(packed.Length);
        }
        Answer(context.Reply, RowKind.SortedSet, packed.Written, "store a shorter range");
    }

    /// <summary>
    /// Replies with a subset, or with an error that ends with the advice if the subset is too large. Its expiry time
    /// and version are zero, because it is never written back.
    /// </summary>
    public static void Answer(
        ByteWriter reply, RowKind kind, ReadOnlySpan<byte> packed, string advice = "use fewer members")
    {
        if (packed.Length > FullValueLimit.BytesMax)
        {
            reply.LimitError($"ERR the result has more than {FullValueLimit.BytesMax} bytes; {advice}");
            return;
        }
        reply.ArrayHeader(5);
        reply.BulkInteger((int)kind);
        reply.Bulk(packed);
        reply.BulkInteger(0);
        reply.BulkInteger(0);
        reply.BulkInteger(0);
    }
}
