using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Commands.Hashes;

/// <summary>HGETEX, HSETEX and HGETDEL, which access the values of hash fields together with their TTLs.</summary>
internal static class FieldValueCommands
{
    private const string Units = "EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds";

    private static readonly byte DeleteEvent = KeyEvents.Find("hdel"), PersistEvent = KeyEvents.Find("hpersist");
    private static readonly byte ExpireEvent = KeyEvents.Find("hexpire");

    public static IEnumerable<CommandSpec> Specs =>
    [
        HashCommands.Family.Update("hgetdel", -5, "8.0.0", "key FIELDS numfields field [field ...]", OnGetDelete, "RW access delete",
            "Reads hash fields and deletes them in one step.", usesMemory: false,
            check: FieldList.Check) with { Event = "hdel" },
        HashCommands.Family.Update("hgetex", -5, "8.0.0", $"key [{Units} | PERSIST] FIELDS numfields field [field ...]", OnGetExpire, "RW access update",
            "Reads hash fields, and optionally sets or clears their TTL.",
            check: static (request, reply) => FieldOptions.Check(request, reply, FieldCommand.Get))
            with { Event = "hexpire", TtlArgumentsMin = 7 },
        HashCommands.Family.Update("hsetex", -6, "8.0.0",
            $"key [NX | XX] [FNX | FXX] [{Units} | KEEPTTL] FIELDS numfields field value [field value ...]",
            OnSetExpire, "RW update",
            "Writes hash fields with an optional TTL. FNX requires that none of the fields exists, and FXX that all "
                + "do. NX and XX require the same of the key.",
            check: static (request, reply) => FieldOptions.Check(request, reply, FieldCommand.Set))
            with { Event = "hset", TtlArgumentsMin = 8 },
    ];

    private static void OnGetDelete(ref WriteContext context)
    {
        context.CountsHitOrMiss = true;
        if (!context.TryOpenElements(RowKind.Hash, out ElementTable fields))
            return;
        var list = FieldList.Of(context.Arguments);
        int before = fields.Count;
        context.Reply.ArrayHeader(list.Count);
        // No reply size check is needed, because each value is deleted when read, so it is returned at most once.
        for (int i = 0; i < list.Count; i++)
        {
            int index = AnswerValue(context, ref fields, context.Arguments[list.First + i]);
            if (index >= 0)
                fields.Remove(index);
        }
        context.StoreIf(fields.Count < before, RowKind.Hash, ref fields);
    }

    private static void OnGetExpire(ref WriteContext context)
    {
        context.CountsHitOrMiss = true;
        var options = FieldOptions.Of(context.Request, FieldCommand.Get);
        long? expiryTime = options.ExpiryTime(ref context);
        if (!FieldExpiryCommands.TryFields(context, expiryTime, out ElementTable fields))
            return;
        bool isExpired = expiryTime <= context.Now.EarliestMs;
        context.Event = isExpired ? DeleteEvent : options.Persists ? PersistEvent : ExpireEvent;
        FieldList list = options.Fields;
        bool changed = false;
        int start = context.Reply.Length, before = fields.Count;
        context.Reply.ArrayHeader(list.Count);
        for (int i = 0; i < list.Count; i++)
        {
            if (ReplyLimit.FailIfExceeded(context.Reply, start))
            {
                fields.Dispose();
                return;
            }
            int index = AnswerValue(context, ref fields, context.Arguments[list.First + i]);
            if (index < 0 || (expiryTime is null && !(options.Persists && fields.ExpiryMs(index) != 0)))
                continue;
            changed = true;
            if (isExpired)
                fields.Remove(index);
            else
                fields.SetExpiry(index, expiryTime ?? 0);
        }
        FieldExpiryCommands.ReportExpired(ref context, before - fields.Count);
        context.StoreIf(changed, RowKind.Hash, ref fields);
    }

    private static int AnswerValue(in WriteContext context, ref ElementTable fields, ReadOnlySpan<byte> name)
    {
        int index = fields.Find(name);
        if (index < 0)
            context.Reply.Null(context.Request.Protocol);
        else
            context.Reply.Bulk(fields.Value(index));
        return index;
    }

    private static void OnSetExpire(ref WriteContext context)
    {
        CommandBuffer arguments = context.Arguments;
        var options = FieldOptions.Of(context.Request, FieldCommand.Set);
        long? expiryTime = options.ExpiryTime(ref context);
        if (!FieldExpiryCommands.TryFields(context, expiryTime, out ElementTable fields))
            return;
        FieldList list = options.Fields;
        bool applies = options.KeyMustExist is null || options.KeyMustExist == context.IsLive;
        for (int i = 0; i < list.Count && applies && options.FieldsMustExist is { } mustExist; i++)
            applies = fields.Find(arguments[list.First + i * 2]) >= 0 == mustExist;
        bool isExpired = expiryTime <= context.Now.EarliestMs;
        if (applies && isExpired)
            FieldExpiryCommands.ReportExpired(ref context, list.Count);
        if (expiryTime is not null)
            context.NextEvent = isExpired && context.Expired.IsNone ? DeleteEvent : ExpireEvent;
        for (int i = 0; i < list.Count && applies; i++)
        {
            ReadOnlySpan<byte> name = arguments[list.First + i * 2];
            int index = fields.Find(name);
            long expiry = options.KeepsTtl && index >= 0 ? fields.ExpiryMs(index) : expiryTime ?? 0;
            if (isExpired && index >= 0)
                fields.Remove(index);
            else if (!isExpired)
                HashCommands.Put(ref fields, name, arguments[list.First + i * 2 + 1], expiry);
        }
        context.StoreIf(applies, RowKind.Hash, ref fields);
        context.Reply.Integer(applies ? 1 : 0);
    }
}
