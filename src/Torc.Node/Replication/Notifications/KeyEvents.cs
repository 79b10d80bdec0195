using System.Runtime.CompilerServices;
using System.Text;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Notifications;

/// <summary>
/// The names of keyspace notifications. The coordinator of a write publishes its notifications once the write is
/// acknowledged. A <see cref="CommandSpec"/> says which notification its command causes.
/// </summary>
internal static class KeyEvents
{
    /// <summary>Nodes send each other indexes into this table, so add new entries at the end only.</summary>
    private static readonly (KeyEventKinds Kind, string Name)[] Table =
    [
        (KeyEventKinds.None, ""),
        (KeyEventKinds.Generic, "del"),
        (KeyEventKinds.Generic, "expire"),
        (KeyEventKinds.Generic, "persist"),
        (KeyEventKinds.Expired, "expired"),
        (KeyEventKinds.Evicted, "evicted"),
        (KeyEventKinds.New, "new"),
        (KeyEventKinds.Missed, "keymiss"),
        (KeyEventKinds.Generic, "rename_from"),
        (KeyEventKinds.Generic, "rename_to"),
        (KeyEventKinds.Generic, "copy_to"),
        (KeyEventKinds.Generic, "restore"),
        (KeyEventKinds.String, "set"),
        (KeyEventKinds.String, "append"),
        (KeyEventKinds.String, "setrange"),
        (KeyEventKinds.String, "setbit"),
        (KeyEventKinds.String, "pfadd"),
        (KeyEventKinds.String, "incrby"),
        (KeyEventKinds.String, "incrbyfloat"),
        (KeyEventKinds.Hash, "hset"),
        (KeyEventKinds.Hash, "hincrby"),
        (KeyEventKinds.Hash, "hincrbyfloat"),
        (KeyEventKinds.Hash, "hdel"),
        (KeyEventKinds.Hash, "hexpire"),
        (KeyEventKinds.Hash, "hpersist"),
        (KeyEventKinds.Set, "sadd"),
        (KeyEventKinds.Set, "srem"),
        (KeyEventKinds.Set, "spop"),
        (KeyEventKinds.Set, "sunionstore"),
        (KeyEventKinds.Set, "sinterstore"),
        (KeyEventKinds.Set, "sdiffstore"),
        (KeyEventKinds.SortedSet, "zadd"),
        (KeyEventKinds.SortedSet, "zincr"),
        (KeyEventKinds.SortedSet, "zrem"),
        (KeyEventKinds.SortedSet, "zremrangebyscore"),
        (KeyEventKinds.SortedSet, "zremrangebyrank"),
        (KeyEventKinds.SortedSet, "zremrangebylex"),
        (KeyEventKinds.SortedSet, "zpopmin"),
        (KeyEventKinds.SortedSet, "zpopmax"),
        (KeyEventKinds.SortedSet, "zunionstore"),
        (KeyEventKinds.SortedSet, "zinterstore"),
        (KeyEventKinds.SortedSet, "zdiffstore"),
        (KeyEventKinds.SortedSet, "zrangestore"),
        (KeyEventKinds.SortedSet, "geosearchstore"),
        (KeyEventKinds.SortedSet, "georadiusstore"),
        (KeyEventKinds.List, "lpush"),
        (KeyEventKinds.List, "rpush"),
        (KeyEventKinds.List, "lpop"),
        (KeyEventKinds.List, "rpop"),
        (KeyEventKinds.List, "linsert"),
        (KeyEventKinds.List, "lset"),
        (KeyEventKinds.List, "lrem"),
        (KeyEventKinds.List, "ltrim"),
        (KeyEventKinds.List, "sortstore"),
        (KeyEventKinds.Stream, "xadd"),
        (KeyEventKinds.Stream, "xdel"),
        (KeyEventKinds.Stream, "xtrim"),
        (KeyEventKinds.Stream, "xsetid"),
        (KeyEventKinds.Stream, "xgroup-create"),
        (KeyEventKinds.Stream, "xgroup-setid"),
        (KeyEventKinds.Stream, "xgroup-destroy"),
        (KeyEventKinds.Stream, "xgroup-createconsumer"),
        (KeyEventKinds.Stream, "xgroup-delconsumer"),
        (KeyEventKinds.Module, "json.set"),
        (KeyEventKinds.Module, "json.merge"),
        (KeyEventKinds.Module, "json.clear"),
        (KeyEventKinds.Module, "json.toggle"),
        (KeyEventKinds.Module, "json.strappend"),
        (KeyEventKinds.Module, "json.numincrby"),
        (KeyEventKinds.Module, "json.nummultby"),
        (KeyEventKinds.Module, "json.numpowby"),
        (KeyEventKinds.Module, "json.arrappend"),
        (KeyEventKinds.Module, "json.arrinsert"),
        (KeyEventKinds.Module, "json.arrpop"),
        (KeyEventKinds.Module, "json.arrtrim"),
        (KeyEventKinds.Module, "json.del"),
        (KeyEventKinds.Module, "json.mset"),
        (KeyEventKinds.Module, "ft.sugadd"),
        (KeyEventKinds.Module, "ft.sugdel"),
        (KeyEventKinds.Module, "ts.create"),
        (KeyEventKinds.Module, "ts.alter"),
        (KeyEventKinds.Module, "ts.add"),
        (KeyEventKinds.Module, "ts.incrby"),
        (KeyEventKinds.Module, "ts.decrby"),
        (KeyEventKinds.Module, "ts.del"),
        (KeyEventKinds.Module, "ts.add:dest"),
        (KeyEventKinds.Module, "ts.createrule:src"),
        (KeyEventKinds.Module, "ts.createrule:dest"),
        (KeyEventKinds.Module, "ts.deleterule:src"),
        (KeyEventKinds.Module, "ts.deleterule:dest"),
        (KeyEventKinds.Module, "bf.reserve"),
        (KeyEventKinds.Module, "bf.add"),
        (KeyEventKinds.Module, "bf.loadchunk"),
        (KeyEventKinds.Hash, "hexpired"),
        (KeyEventKinds.Overwritten, "overwritten"),
        (KeyEventKinds.TypeChanged, "type_changed"),
        (KeyEventKinds.Generic, "move_from"),
        (KeyEventKinds.Generic, "move_to"),
        (KeyEventKinds.Module, "cf.reserve"),
        (KeyEventKinds.Module, "cf.add"),
        (KeyEventKinds.Module, "cf.del"),
        (KeyEventKinds.Module, "cf.compact"),
        (KeyEventKinds.Module, "cf.loadchunk"),
        (KeyEventKinds.Module, "cms.initbydim"),
        (KeyEventKinds.Module, "cms.initbyprob"),
        (KeyEventKinds.Module, "cms.incrby"),
        (KeyEventKinds.Module, "cms.merge"),
        (KeyEventKinds.Module, "topk.reserve"),
        (KeyEventKinds.Module, "topk.add"),
        (KeyEventKinds.Module, "topk.incrby"),
        (KeyEventKinds.Module, "tdigest.create"),
        (KeyEventKinds.Module, "tdigest.reset"),
        (KeyEventKinds.Module, "tdigest.add"),
        (KeyEventKinds.Module, "tdigest.merge"),
        (KeyEventKinds.Array, "arset"),
        (KeyEventKinds.Array, "armset"),
        (KeyEventKinds.Array, "ardel"),
        (KeyEventKinds.Array, "ardelrange"),
        (KeyEventKinds.Array, "arinsert"),
        (KeyEventKinds.Array, "arring"),
        (KeyEventKinds.Array, "arseek"),
        (KeyEventKinds.Module, "vadd"),
        (KeyEventKinds.Module, "vrem"),
        (KeyEventKinds.Module, "vsetattr"),
    ];

    private static readonly byte[][] Names = [.. Table.Select(static entry => Encoding.ASCII.GetBytes(entry.Name))];

    private static readonly byte Deleted = Find("del"), Expiry = Find("expire"), Persisted = Find("persist");
    private static readonly byte Evicted = Find("evicted"), Created = Find("new");
    private static readonly byte Set = Find("set"), Restored = Find("restore");
    private static readonly byte Overwritten = Find("overwritten"), TypeChanged = Find("type_changed");
    private static readonly byte LastBeforeLevel7 = Find("ts.deleterule:dest");

    internal static IEnumerable<string> AllNames => Table.Select(static entry => entry.Name);

    public static byte Expired { get; } = Find("expired");

    public static byte FieldsExpired { get; } = Find("hexpired");

    /// <summary>A value of <see cref="WriteContext.Event"/> that suppresses the command's notification.</summary>
    public static byte Silent => byte.MaxValue;

    /// <summary>The notification for a read of a missing key.</summary>
    public static KeyEventList Missed { get; } = new KeyEventList().With(Find("keymiss"));

    /// <summary>
    /// The notification for an evicted key: "expired" if its TTL had already passed, otherwise "evicted".
    /// </summary>
    public static KeyEventList OfEviction(bool wasExpired) => new KeyEventList().With(wasExpired ? Expired : Evicted);

    /// <summary>The notifications for removing what has expired from a row.</summary>
    public static KeyEventList Of(ExpiredParts expired) =>
        expired.Fields == 0 ? new KeyEventList().With(expired.IsWholeKey ? Expired : default)
        : new KeyEventList().With(FieldsExpired).With(expired.IsWholeKey ? Deleted : default);

    /// <summary>Leaves out the notifications whose numbers are unknown to older nodes, below feature level 7.</summary>
    public static KeyEventList ForOlderNodes(KeyEventList events)
    {
        var known = new KeyEventList();
        while (!events.IsEmpty)
        {
            events = events.TakeFirst(out byte number);
            if (number <= LastBeforeLevel7)
                known = known.With(number);
        }
        return known;
    }

    public static ReadOnlySpan<byte> NameOf(byte number) => Names[number];

    public static KeyEventKinds KindOf(byte number) => Table[number].Kind;

    /// <summary>The notification that a command causes by default; 0 if it has none.</summary>
    public static byte NumberOf(CommandSpec spec) =>
        spec.Event is { } name ? Find(name) : (byte)Math.Max(IndexOf(spec.Name.Replace('|', '-')), 0);

    public static byte Find(string name) => IndexOf(name) is >= 0 and int number
        ? (byte)number
        : throw new InvariantException($"there is no keyspace notification named {name}");

    /// <summary>
    /// Returns the notifications for a handler's write, in order. The expiry of the old value comes before the
    /// command's own event, and the "del" for an emptied collection comes after it.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static KeyEventList Of(in WriteContext context, in RowView delta)
    {
        Request request = context.Request;
        byte commandEvent = context.Event != 0 ? context.Event : request.Spec.EventNumber;
        if (commandEvent == 0 || commandEvent == Silent)
            return default;
        KeyEventList events = Expirations.CanExpire(context.Row) ? OfExpiry(context, commandEvent) : default;
        if (commandEvent == Expired)
            return events;
        if (!context.Expired.IsNone)
            return OfPastTtl(context, commandEvent, events, delta.IsDeleted);
        if (delta.IsDeleted)
        {
            if (commandEvent != Created && KindOf(commandEvent) != KeyEventKinds.Generic)
                events = events.With(commandEvent).With(context.NextEvent);
            return commandEvent == Created ? events : events.With(Deleted);
        }
        if (!context.IsLive)
            events = events.With(Created);
        if (commandEvent == Restored)
            events = events.With(Restored);
        if (context.IsLive && (commandEvent == Set || commandEvent == Created || commandEvent == Restored))
        {
            bool isSameType = delta.Kind.VisibleKind() == context.Row.Kind.VisibleKind();
            events = events.With(Overwritten).With(isSameType ? default : TypeChanged);
        }
        if (commandEvent == Created || commandEvent == Restored)
            return events;
        if (commandEvent == Expiry && !delta.HasExpiry)
            return events.With(Persisted);
        events = events.With(commandEvent).With(context.NextEvent);
        return context.SetsExpiry && delta.HasExpiry ? events.With(Expiry) : events;
    }

    /// <summary>The single event that describes a write in a change feed, or 0 if the handler causes none.</summary>
    public static byte ForFeed(in WriteContext context, in RowView delta)
    {
        byte commandEvent = context.Event != 0 ? context.Event : context.Request.Spec.EventNumber;
        if (commandEvent == Silent || commandEvent == Created)
            return 0;
        if (delta.IsDeleted && KindOf(commandEvent) == KeyEventKinds.Generic)
            return Deleted;
        return commandEvent == Expiry && !delta.HasExpiry ? Persisted : commandEvent;
    }

    /// <summary>Whether a command stores a whole value that comes from another key or from a dump.</summary>
    public static bool ReplacesValue(CommandSpec spec) => spec.EventNumber == Created || spec.EventNumber == Restored;

    /// <summary>
    /// Returns the notifications of a command that set an expiry time in the past. The expiry replaces the command's
    /// own event, unless the command also wrote values.
    /// </summary>
    private static KeyEventList OfPastTtl(in WriteContext context, byte commandEvent, KeyEventList events, bool isDeleted)
    {
        if (context.Expired.Fields == 0)
            return events.With(Expired);
        if (context.NextEvent != 0)
            events = events.With(commandEvent).With(context.NextEvent);
        return events.With(FieldsExpired).With(isDeleted ? Deleted : default);
    }

    /// <summary>
    /// Returns the notifications for the expired data that a write removes. Any write replaces an expired key, but only
    /// hash commands remove individual expired fields, and an edit of a large hash may remove none.
    /// </summary>
    private static KeyEventList OfExpiry(in WriteContext context, byte commandEvent) =>
        !context.IsLive || ((commandEvent == Expired || KindOf(commandEvent) == KeyEventKinds.Hash)
            && context.Edit is not { Expired.Fields: 0 })
            ? Of(Expirations.Find(context.Row, context.Now.EarliestMs))
            : default;

    private static int IndexOf(string name) => Array.FindIndex(Table, entry => entry.Name == name);
}
