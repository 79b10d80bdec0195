using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>
/// DIGEST, which hashes a value, and DELEX and DELIFEQ, which delete a key only if a condition on its value holds.
/// </summary>
internal static class DigestCommands
{
    private const int CountWithCondition = 4;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "digest", Arity = 2, Kind = CommandKind.Read, OnRead = OnDigest, MinClusterLevel = ClusterLevel.Collections,
            Flags = CommandFlags.ReadOnly | CommandFlags.Fast, Keys = KeyPositions.One, Categories = CategoryNames.StringRead,
            KeySpecFlags = ["RO access"],
            Group = "string", Since = "8.4.0", Syntax = "key", Complexity = "O(N) in the size of the value",
            Summary = "Hashes a string with XXH3 and returns 16 hexadecimal digits, for use in the conditions of SET "
                + "and DELEX.",
        },
        new()
        {
            Name = "delex", Arity = -2, Kind = CommandKind.ReadModifyWrite, Check = CheckDelete, OnWrite = OnDelete, MinClusterLevel = ClusterLevel.Collections,
            Event = "del",
            Flags = CommandFlags.Write | CommandFlags.Fast, Keys = KeyPositions.One, Categories = CategoryNames.StringWrite,
            KeySpecFlags = ["RW delete"], KeyFlagsForArguments = static (arguments, from) => arguments.Count > from + 2 ? "RW access delete" : "RW delete",
            Group = "string", Since = "8.4.0", Syntax = "key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]",
            Complexity = "O(N) in the size of the value",
            Summary = "Deletes a key, optionally only if its string value or digest equals, or differs from, the one "
                + "that you give.",
        },
        new()
        {
            Name = "delifeq", Arity = 3, Kind = CommandKind.ReadModifyWrite, OnWrite = OnDeleteIfEqual, Event = "del",
            MinClusterLevel = ClusterLevel.Redis8, Flags = CommandFlags.Write | CommandFlags.Fast,
            Keys = KeyPositions.One, KeySpecFlags = ["RW access delete"], Categories = CategoryNames.StringWrite,
            Group = "string", Since = "9.0.0", Syntax = "key value", Complexity = "O(N) in the size of the value",
            Summary = "Deletes a key if it holds the given string. This is Valkey's form of DELEX IFEQ.",
        },
    ];

    private static void OnDeleteIfEqual(ref WriteContext context)
    {
        bool isEqual = false;
        if (context.IsLive && !ValueConditions.TryEvaluate(
            ValueCondition.Equal, context.Row, context.Arguments[2], context.Reply, out isEqual))
            return;
        if (isEqual)
            context.Delete();
        context.Reply.Integer(isEqual ? 1 : 0);
    }

    private static void OnDigest(in ReadContext context)
    {
        if (context.IsLive)
            ValueConditions.ReplyDigest(context.Row, context.Reply);
        else
            context.Reply.Null(context.Request.Protocol);
    }

    private static bool CheckDelete(Request request, ByteWriter reply)
    {
        if (request.Arguments.Count is 2 or CountWithCondition)
            return true;
        reply.Error(CommandErrors.WrongArgumentCount(request.Spec));
        return false;
    }

    /// <summary>Runs DELEX. As in Redis, the condition is validated only if the key exists.</summary>
    private static void OnDelete(ref WriteContext context)
    {
        bool isMet = context.IsLive;
        if (isMet && context.Arguments.Count == CountWithCondition)
        {
            ValueCondition condition = ValueConditions.Of(context.Arguments[2]);
            if (context.Row.Kind != RowKind.String)
                context.Reply.Error("ERR Key should be of string type if conditions are specified"u8);
            else if (condition == ValueCondition.None)
                context.Reply.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"u8);
            if (context.Row.Kind != RowKind.String || condition == ValueCondition.None
                || !ValueConditions.TryEvaluate(condition, context.Row, context.Arguments[3], context.Reply, out isMet))
                return;
        }
        if (isMet)
            context.Delete();
        context.Reply.Integer(isMet ? 1 : 0);
    }
}
