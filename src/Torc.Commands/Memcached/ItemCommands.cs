using Torc.Commands.Keys;
using Torc.Commands.Strings;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Memcached;
using Torc.Protocols.Resp;

namespace Torc.Commands.Memcached;

/// <summary>
/// The commands into which <see cref="MemcachedSession"/> translates memcached requests. An item is a string with
/// <see cref="ItemAttributes"/>, and a string without them is an item with flags 0. The replies are
/// <see cref="ItemReply"/>. These commands cannot run in MULTI or scripts, whose earlier writes have no version yet
/// from which to derive a CAS value.
/// </summary>
internal static class ItemCommands
{
    /// <summary>
    /// The argument index of the first option: after the key, or after the value or delta that follows it.
    /// </summary>
    public const int OptionsAfterKey = 2, OptionsAfterValue = 3;

    private const ItemOption ReplyOptions = ItemOption.WithValue | ItemOption.WithCas;
    private const CommandFlags NotInTransactions = CommandFlags.NoScript | CommandFlags.NoMulti;

    public static CommandSpec Get { get; } = MakeSpec("torc.mcget", OptionsAfterKey, ReplyOptions, "key [WITHVALUE] [WITHCAS]",
        "Reads a memcached item: its flags, CAS value, TTL in seconds, size, state, a 0, and optionally its value. "
            + "Returns 3 if the key does not hold a string.") with
    {
        Kind = CommandKind.Read,
        OnRead = OnGet,
        Flags = NotInTransactions | CommandFlags.ReadOnly | CommandFlags.Fast,
        Categories = CategoryNames.StringRead,
    };

    public static CommandSpec Peek { get; } = Get with
    {
        Name = "torc.mcpeek",
        Flags = Get.Flags | CommandFlags.NoTouch,
        Summary = "Like TORC.MCGET, but does not count as a use of the key. The sixth number is the idle time in "
            + "seconds.",
    };

    public static CommandSpec Set { get; } = MakeSpec(
        "torc.mcset", OptionsAfterValue,
        ItemOption.Modes | ItemOption.Flags | ItemOption.Ttl | ItemOption.Cas | ItemOption.NewCas | ItemOption.Vivify
            | ItemOption.Invalidate | ItemOption.WithCas,
        "key value [ADD | REPLACE | APPEND | PREPEND] [FLAGS flags] [TTL time] [CAS cas] [NEWCAS cas] [VIVIFY time] [INVALIDATE] [WITHCAS]",
        "Implements memcached's storage commands. Returns 0 or the item on success, 1 if the mode forbids the write, 2 "
            + "if the CAS value differs, and 3 if there is no item to compare with.") with
    {
        KindFor = static arguments => ItemOptions.Of(arguments, OptionsAfterValue).Has(ItemOption.Modes | ItemOption.Cas)
            ? CommandKind.ReadModifyWrite
            : CommandKind.Write,
        OnWrite = ItemChanges.OnSet,
        TtlArgumentsMin = OptionsAfterValue + 2,
        KeySpecFlags = ["RW update"],
    };

    public static CommandSpec Touch { get; } = MakeSpec(
        "torc.mctouch", OptionsAfterKey, ReplyOptions | ItemOption.Times | ItemOption.Cas | ItemOption.NewCas | ItemOption.Claim,
        "key [TTL time] [VIVIFY time] [RECACHE time] [CLAIM] [CAS cas] [NEWCAS cas] [WITHVALUE] [WITHCAS]",
        "Implements memcached's touch, gat and mg: changes an item's TTL or claims the right to recache it, and "
            + "returns the item.") with
    {
        OnWrite = ItemChanges.OnTouch,
        Traits = CommandTraits.ChangesOnlyExpiry,
        TtlArgumentsMin = OptionsAfterKey + 2,
        Flags = NotInTransactions | CommandFlags.Write | CommandFlags.Fast,
        KeySpecFlags = ["RW access update"],
    };

    public static CommandSpec Increment { get; } = MakeSpec(
        "torc.mcincr", OptionsAfterValue, ReplyOptions | ItemOption.Decr | ItemOption.Ttl | ItemOption.Vivify | ItemOption.Initial | ItemOption.Cas | ItemOption.NewCas,
        "key delta [DECR] [TTL time] [VIVIFY time] [INITIAL number] [CAS cas] [NEWCAS cas] [WITHVALUE] [WITHCAS]",
        "Implements memcached's incr and decr on an unsigned 64-bit number, which wraps on overflow and stops at 0. "
            + "Returns the item.") with
    {
        OnWrite = ItemChanges.OnIncrement,
        KeySpecFlags = ["RW access update"],
    };

    public static CommandSpec Delete { get; } = MakeSpec(
        "torc.mcdel", OptionsAfterKey, ItemOption.Cas | ItemOption.NewCas | ItemOption.Invalidate | ItemOption.Empty | ItemOption.Ttl,
        "key [CAS cas] [INVALIDATE] [EMPTY] [TTL time] [NEWCAS cas]",
        "Implements memcached's delete and md: deletes, invalidates or empties an item. Returns 0, 2 or 3, like "
            + "TORC.MCSET.") with
    {
        OnWrite = ItemChanges.OnDelete,
        Flags = NotInTransactions | CommandFlags.Write | CommandFlags.Fast,
        KeySpecFlags = ["RW delete"],
    };

    public static IEnumerable<CommandSpec> Specs => [Get, Peek, Set, Touch, Increment, Delete];

    /// <summary>
    /// Replies with a live item. Writes an error and returns false if its value is too large to return.
    /// </summary>
    /// <param name="row">The row that holds the item.</param>
    /// <param name="item">The item's metadata for the reply.</param>
    /// <param name="options">The command's options.</param>
    /// <param name="request">The client's request.</param>
    /// <param name="reply">The reply buffer.</param>
    public static bool TryAnswer(in RowView row, in ItemReply item, in ItemOptions options, Request request, ByteWriter reply)
    {
        bool withValue = options.Has(ItemOption.WithValue);
        if (withValue && !FullValueLimit.Fits(row, reply))
            return false;
        item.Write(reply, withValue);
        return !withValue || StringRow.ReplyValue(row, isLive: true, request, reply);
    }

    private static CommandSpec MakeSpec(string name, int first, ItemOption allowed, string syntax, string summary) => new()
    {
        Name = name,
        Arity = -first,
        Kind = CommandKind.ReadModifyWrite,
        Check = (request, reply) => CheckArguments(request, first, allowed, reply),
        Flags = NotInTransactions | CommandFlags.Write | CommandFlags.DenyOutOfMemory | CommandFlags.Fast,
        Keys = KeyPositions.One,
        MinClusterLevel = ClusterLevel.Collections,
        Categories = CategoryNames.StringWrite,
        Group = "string",
        Syntax = syntax,
        Summary = summary,
    };

    private static bool CheckArguments(Request request, int first, ItemOption allowed, ByteWriter reply)
    {
        if (!ItemOptions.TryParse(request.Arguments, first, out ItemOptions options) || options.Has(~allowed))
            reply.Error(CommandErrors.Syntax);
        else if ((allowed & ItemOption.Decr) != 0 && !MemcachedWords.TryParseUInt64(request.Arguments[2], out _))
            reply.Error(CommandErrors.NotInteger);
        else
            return true;
        return false;
    }

    private static void OnGet(in ReadContext context)
    {
        ref readonly RowView row = ref context.Row;
        if (!context.IsLive || row.Kind != RowKind.String)
        {
            context.Reply.Integer((long)ItemOutcome.NotFound);
            return;
        }
        var options = ItemOptions.Of(context.Arguments, OptionsAfterKey);
        ItemAttributes attributes = row.Attributes;
        var item = new ItemReply(
            attributes.Flags, options.Has(ItemOption.WithCas) ? ItemCas.Of(row) : attributes.Cas, ItemReply.TtlOf(row.ExpiryMs, context.Now), row.ValueLength,
            (ItemState)attributes.Marks | (context.UnusedSeconds is null ? ItemState.None : ItemState.Used),
            context.Request.Spec.Has(CommandFlags.NoTouch) ? ObjectCommand.IdleSeconds(context) : 0);
        TryAnswer(row, item, options, context.Request, context.Reply);
    }
}
