using Torc.Commands.Keys;
using Torc.Commands.Strings;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Commands.Hashes;

/// <summary>
/// TTLs of individual hash fields. The coordinator's clock decides whether a field has expired, and the key is deleted
/// with its last field.
/// </summary>
internal static class FieldExpiryCommands
{
    /// <summary>The per-field reply codes of HEXPIRE and related commands.</summary>
    private const long NoField = -2, NoExpiry = -1, ConditionNotMet = 0, Done = 1, Removed = 2;

    private static readonly byte DeleteEvent = KeyEvents.Find("hdel");

    public static IEnumerable<CommandSpec> Specs =>
    [
        Expire("hexpire", ExpiryUnit.Seconds, "seconds", "Makes hash fields expire after the given number of seconds."),
        Expire("hpexpire", ExpiryUnit.Milliseconds, "milliseconds",
            "Makes hash fields expire after the given number of milliseconds.")
            with { Event = "hexpire" },
        Expire("hexpireat", ExpiryUnit.UnixSeconds, "unix-time-seconds",
            "Makes hash fields expire at a Unix time, given in seconds.")
            with { Event = "hexpire" },
        Expire("hpexpireat", ExpiryUnit.UnixMilliseconds, "unix-time-milliseconds",
            "Makes hash fields expire at a Unix time, given in milliseconds.")
            with { Event = "hexpire" },
        TtlQuery("httl", static (expiry, now) => (now.MsUntil(expiry) + 999) / 1000,
            "Reports how many seconds remain until each given field expires."),
        TtlQuery("hpttl", static (expiry, now) => now.MsUntil(expiry),
            "Reports how many milliseconds remain until each given field expires."),
        TtlQuery("hexpiretime", static (expiry, _) => ((expiry - 1) / 1000) + 1,
            "Reports when each given field expires, in Unix seconds."),
        TtlQuery("hpexpiretime", static (expiry, _) => expiry,
            "Reports when each given field expires, in Unix milliseconds."),
        HashCommands.Family.Update("hpersist", -5, "7.4.0", "key FIELDS numfields field [field ...]", OnPersist, "RW update",
            "Clears the TTL of hash fields, so that they no longer expire.", usesMemory: false,
            check: FieldList.Check),
    ];

    private static CommandSpec Expire(string name, ExpiryUnit unit, string amount, string summary) => HashCommands.Family.Update(
        name, -6, "7.4.0", $"key {amount} [NX | XX | GT | LT] FIELDS numfields field [field ...]",
        (ref WriteContext context) => OnExpire(ref context, unit), "RW update", summary,
        check: (request, reply) => FieldOptions.Check(request, reply, FieldCommand.Expire, unit))
        with
    { TtlArgumentsMin = 6 };

    private static CommandSpec TtlQuery(string name, Func<long, Instant, long> convert, string summary) => HashCommands.Family.Read(
        name, -5, "7.4.0", "key FIELDS numfields field [field ...]", (in ReadContext context) => OnTtlQuery(context, convert), summary, isFast: true, keyFlags: "RO access",
        tips: name is "httl" or "hpttl" ? CommandTips.Nondeterministic : [], check: FieldList.Check);

    private static void OnExpire(ref WriteContext context, ExpiryUnit unit)
    {
        CommandBuffer arguments = context.Arguments;
        var options = FieldOptions.Of(context.Request, FieldCommand.Expire, unit);
        long expiry = options.ExpiryTime(ref context)!.Value;
        if (!TryFields(context, expiry, out ElementTable fields))
            return;
        if (expiry <= context.Now.EarliestMs)
            context.Event = DeleteEvent;
        FieldList list = options.Fields;
        int before = fields.Count;
        bool changed = false;
        context.Reply.ArrayHeader(list.Count);
        for (int i = 0; i < list.Count; i++)
        {
            int index = fields.Find(arguments[list.First + i]);
            long outcome = index < 0 ? NoField
                : !ExpiryCondition.Applies(options.Conditions, fields.ExpiryMs(index), expiry) ? ConditionNotMet
                : expiry <= context.Now.EarliestMs ? Removed
                : Done;
            if (outcome == Removed)
                fields.Remove(index);
            else if (outcome == Done)
                fields.SetExpiry(index, expiry);
            changed |= outcome is Removed or Done;
            context.Reply.Integer(outcome);
        }
        ReportExpired(ref context, before - fields.Count);
        context.StoreIf(changed, RowKind.Hash, ref fields);
    }

    /// <summary>
    /// Opens the hash for an update. Older nodes cannot store TTLs in a large hash, so while the cluster may have such
    /// nodes, a command that may set a TTL has to load all fields.
    /// </summary>
    internal static bool TryFields(scoped in WriteContext context, long? expiryTime, out ElementTable fields) =>
        expiryTime > context.Now.EarliestMs && !context.MayIndexFieldTtls
            ? context.TryElements(RowKind.Hash, out fields)
            : context.TryOpenElements(RowKind.Hash, out fields);

    /// <summary>
    /// Reports the fields that were removed by an expiry time in the past, if the emulated server (Redis or Valkey)
    /// treats that as an expiry instead of a delete.
    /// </summary>
    internal static void ReportExpired(ref WriteContext context, int count)
    {
        if (count > 0 && context.Request.Dialect.PastTtlIsExpiry)
            context.Expired = new ExpiredParts(count, IsWholeKey: false);
    }

    private static void OnPersist(ref WriteContext context)
    {
        if (!context.TryOpenElements(RowKind.Hash, out ElementTable fields))
            return;
        var list = FieldList.Of(context.Arguments);
        bool changed = false;
        context.Reply.ArrayHeader(list.Count);
        for (int i = 0; i < list.Count; i++)
        {
            int index = fields.Find(context.Arguments[list.First + i]);
            long outcome = index < 0 ? NoField : fields.ExpiryMs(index) == 0 ? NoExpiry : Done;
            if (outcome == Done)
                fields.SetExpiry(index, 0);
            changed |= outcome == Done;
            context.Reply.Integer(outcome);
        }
        context.StoreIf(changed, RowKind.Hash, ref fields);
    }

    private static void OnTtlQuery(in ReadContext context, Func<long, Instant, long> convert)
    {
        if (!context.TryOpenElements(RowKind.Hash, out ElementTable fields))
            return;
        var list = FieldList.Of(context.Arguments);
        context.Reply.ArrayHeader(list.Count);
        for (int i = 0; i < list.Count; i++)
        {
            int index = fields.Find(context.Arguments[list.First + i]);
            long expiry = index < 0 ? 0 : fields.ExpiryMs(index);
            context.Reply.Integer(index < 0 ? NoField : expiry == 0 ? NoExpiry : convert(expiry, context.Now));
        }
        fields.Dispose();
    }
}
