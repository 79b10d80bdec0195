using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Siblings;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Quorum;
using Torc.Protocols.Resp;

namespace Torc.Commands.ConflictPolicies;

/// <summary>TORC.PUT and TORC.GET, which write and read the concurrent values of a key.</summary>
internal static class SiblingCommands
{
    /// <summary>
    /// The most siblings that one coordinator allows for a key. Merging concurrent writes from several coordinators can
    /// produce more.
    /// </summary>
    private const int ValuesMax = 32;

    /// <summary>
    /// A key's values may take 1/16 of the maximum value size, so that concurrent writes from several coordinators
    /// still fit in one record when they are merged.
    /// </summary>
    private const int SizeLimitDivisor = 16;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = SiblingRules.Put, Arity = -3, Kind = CommandKind.Write, Check = CheckPut, OnWrite = OnPut,
            Event = "set",
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory | CommandFlags.NoScript | CommandFlags.NoMulti,
            Keys = KeyPositions.One,
            KeySpecFlags = ["RW update"],
            Categories = CategoryNames.StringWriteSlow, Group = "string", Syntax = "key value [CONTEXT context]",
            Complexity = "O(N) in the total size of the key's values",
            Summary = "Writes a value in a database with the siblings policy, replacing the values that TORC.GET "
                + "returned with the given context. Returns the key's number of values on the node that ran the "
                + "command.",
        },
        new()
        {
            Name = "torc.get", Arity = 2, Kind = CommandKind.Read, Check = CheckKeyspace, OnRead = OnGet,
            Flags = CommandFlags.ReadOnly | CommandFlags.NoScript | CommandFlags.NoMulti, Keys = KeyPositions.One, KeySpecFlags = ["RO access"],
            Categories = CategoryNames.StringRead, Group = "string", Syntax = "key",
            Complexity = "O(N) in the total size of the key's values",
            Summary = "Returns all concurrent values of a key in a database with the siblings policy, oldest first, "
                + "and the context that TORC.PUT needs to replace them.",
        },
    ];

    private static bool CheckKeyspace(Request request, ByteWriter reply)
    {
        if (request.Session!.View.Map!.Keyspaces[request.Keyspace].Policy == KeyspacePolicy.Siblings)
            return true;
        reply.Error($"ERR database {request.Keyspace} does not use the siblings policy; SELECT a database that does, "
            + "or set the policy of an empty one with 'torc database N --policy siblings'");
        return false;
    }

    private static bool CheckPut(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (arguments.Count != 3 && (arguments.Count != SiblingRules.ContextAt + 1 || !arguments[3].Is("CONTEXT"u8)))
            reply.Error(CommandErrors.Syntax);
        else if (SiblingRules.CausalContextOf(request, request.Session!.View.Map!.StorageIds.StorageIdOf(request.Keyspace)) is null)
            reply.Error("ERR the context is not valid for this key; pass the context that TORC.GET returned for it, "u8
                + "unchanged"u8);
        else
            return CheckKeyspace(request, reply);
        return false;
    }

    private static void OnGet(in ReadContext context)
    {
        if (context.IsLive && context.Row.Kind != RowKind.String)
        {
            context.Reply.Error(CommandErrors.WrongType);
            return;
        }
        var siblings = SiblingSet.Of(context.Row, context.IsLive);
        List<Sibling> values = siblings.Values;
        context.Reply.MapHeader(2, context.Request.Protocol);
        context.Reply.Bulk("values"u8);
        context.Reply.ArrayHeader(values.Count);
        foreach (Sibling value in values)
            context.Reply.Bulk(value.Value);
        context.Reply.Bulk("context"u8);
        context.Reply.Bulk(context.IsLive ? ContextText.Of(siblings, context.Request.Keyspace, context.Request.Key) : []);
    }

    private static void OnPut(ref WriteContext context)
    {
        if (context.Request.Policy != KeyspacePolicy.Siblings)
        {
            context.Reply.Error("ERR this database no longer uses the siblings policy; use SET"u8);
            return;
        }
        if (context.IsLive && (context.Row.Kind != RowKind.String || context.Row.IsChunked))
        {
            context.Reply.Error(CommandErrors.WrongType);
            return;
        }
        if (SiblingRules.CausalContextOf(context.Request, context.Request.Keyspace) is not { } seen || seen.Newest >= context.Stamp)
        {
            context.Reply.Error("ERR the context has timestamps in the future; read the key again with TORC.GET, and "u8
                + "check the nodes' clocks with torc status"u8);
            return;
        }
        var siblings = SiblingSet.Of(context.Row, context.IsLive);
        siblings.Replace(seen);
        List<Sibling> kept = siblings.Values;
        int bytesMax = context.ValueBytesMax / SizeLimitDivisor;
        const string Advice = "read them with TORC.GET, merge them, and write the result with the returned context";
        if (kept.Count >= ValuesMax)
        {
            context.Reply.Error(
                $"SIBLINGS the key already has {kept.Count} concurrent values and cannot accept more: {Advice}");
        }
        else if (kept.Sum(static value => (long)value.Value.Length) + context.Arguments[2].Length > bytesMax)
        {
            context.Reply.Error(kept.Count == 0
                ? $"{ErrorKinds.ValueTooLarge}: the values of a key are limited to {bytesMax} bytes"
                : $"SIBLINGS the values of a key are limited to {bytesMax} bytes in total: {Advice}");
        }
        else
        {
            if (siblings.HasEarlierRuns)
            {
                siblings.ForgetReplaced(context.CompleteUpTo);
                context.RequestWatermark();
            }
            siblings.WriteWith(context.SetRow(context.Stamp), new Sibling(context.Stamp, context.Arguments[2].ToArray()));
            context.Reply.Integer(kept.Count + 1);
        }
    }
}
