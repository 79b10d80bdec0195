using System.Text;
using Torc.Core.Cells;
using Torc.Node.Commands.HotKeys;
using Torc.Node.Commands.Json;
using Torc.Node.Commands.Restoring;
using Torc.Node.Commands.Series;
using Torc.Node.Commands.Strings;
using Torc.Node.Commands.Strings.Long;
using Torc.Node.Subscriptions;

namespace Torc.Node.Commands.PubSub;

/// <summary>
/// The names that keyspace notifications have for changes. The node that coordinates a change tells of it when it is acknowledged. What is named by a number here is told by the node
/// that numbered it, so numbers may change.
/// </summary>
internal static class KeyEvents
{
    /// <summary>Groups of events, their names, and the commands that change one key and are told so.</summary>
    private static readonly (KeyEventKinds Kind, string Name, string Commands)[] Table =
    [
        (KeyEventKinds.None, "", ""),
        (KeyEventKinds.Generic, "del", "del unlink getdel delex"),
        (KeyEventKinds.Generic, "expire", "expire pexpire expireat pexpireat getex"),
        (KeyEventKinds.Generic, "persist", "persist"),
        (KeyEventKinds.Expired, "expired", InternalCommands.Expire),
        (KeyEventKinds.Evicted, "evicted", ""),
        (KeyEventKinds.New, "new", $"{InternalCommands.Set} {InternalCommands.Put}"),
        (KeyEventKinds.Missed, "keymiss", ""),
        (KeyEventKinds.Generic, "rename_from", ""),
        (KeyEventKinds.Generic, "rename_to", ""),
        (KeyEventKinds.Generic, "copy_to", ""),
        (KeyEventKinds.Generic, "restore", $"restore {RestoreCommands.Load}"),
        (KeyEventKinds.String, "set", $"set setnx setex psetex getset {LongSet.Name} {Policies.SiblingCommands.Put}"),
        (KeyEventKinds.String, "append", "append"),
        (KeyEventKinds.String, "setrange", "setrange"),
        (KeyEventKinds.String, "setbit", "setbit bitfield"),
        (KeyEventKinds.String, "pfadd", "pfadd"),
        (KeyEventKinds.String, "incrby", $"incr decr incrby decrby {SumCommand.Name}"),
        (KeyEventKinds.String, "incrbyfloat", "incrbyfloat"),
        (KeyEventKinds.Hash, "hset", "hset hmset hsetnx hsetex"),
        (KeyEventKinds.Hash, "hincrby", "hincrby"),
        (KeyEventKinds.Hash, "hincrbyfloat", "hincrbyfloat"),
        (KeyEventKinds.Hash, "hdel", "hdel hgetdel"),
        (KeyEventKinds.Hash, "hexpire", "hexpire hpexpire hexpireat hpexpireat hgetex"),
        (KeyEventKinds.Hash, "hpersist", "hpersist"),
        (KeyEventKinds.Set, "sadd", "sadd"),
        (KeyEventKinds.Set, "srem", "srem"),
        (KeyEventKinds.Set, "spop", "spop"),
        (KeyEventKinds.Set, "sunionstore", ""),
        (KeyEventKinds.Set, "sinterstore", ""),
        (KeyEventKinds.Set, "sdiffstore", ""),
        (KeyEventKinds.SortedSet, "zadd", "zadd geoadd"),
        (KeyEventKinds.SortedSet, "zincr", "zincrby"),
        (KeyEventKinds.SortedSet, "zrem", "zrem"),
        (KeyEventKinds.SortedSet, "zremrangebyscore", "zremrangebyscore"),
        (KeyEventKinds.SortedSet, "zremrangebyrank", "zremrangebyrank"),
        (KeyEventKinds.SortedSet, "zremrangebylex", "zremrangebylex"),
        (KeyEventKinds.SortedSet, "zpopmin", "zpopmin"),
        (KeyEventKinds.SortedSet, "zpopmax", "zpopmax"),
        (KeyEventKinds.SortedSet, "zunionstore", ""),
        (KeyEventKinds.SortedSet, "zinterstore", ""),
        (KeyEventKinds.SortedSet, "zdiffstore", ""),
        (KeyEventKinds.SortedSet, "zrangestore", ""),
        (KeyEventKinds.SortedSet, "geosearchstore", ""),
        (KeyEventKinds.SortedSet, "georadiusstore", ""),
        (KeyEventKinds.List, "lpush", "lpush lpushx"),
        (KeyEventKinds.List, "rpush", "rpush rpushx"),
        (KeyEventKinds.List, "lpop", "lpop"),
        (KeyEventKinds.List, "rpop", "rpop"),
        (KeyEventKinds.List, "linsert", "linsert"),
        (KeyEventKinds.List, "lset", "lset"),
        (KeyEventKinds.List, "lrem", "lrem"),
        (KeyEventKinds.List, "ltrim", "ltrim"),
        (KeyEventKinds.List, "sortstore", ""),
        (KeyEventKinds.Stream, "xadd", "xadd"),
        (KeyEventKinds.Stream, "xdel", "xdel"),
        (KeyEventKinds.Stream, "xtrim", "xtrim"),
        (KeyEventKinds.Stream, "xsetid", "xsetid"),
        (KeyEventKinds.Stream, "xgroup-create", "xgroup|create"),
        (KeyEventKinds.Stream, "xgroup-setid", "xgroup|setid"),
        (KeyEventKinds.Stream, "xgroup-destroy", "xgroup|destroy"),
        (KeyEventKinds.Stream, "xgroup-createconsumer", "xgroup|createconsumer"),
        (KeyEventKinds.Stream, "xgroup-delconsumer", "xgroup|delconsumer"),
        (KeyEventKinds.Module, "json.set", "json.set"),
        (KeyEventKinds.Module, "json.merge", "json.merge"),
        (KeyEventKinds.Module, "json.clear", "json.clear"),
        (KeyEventKinds.Module, "json.toggle", "json.toggle"),
        (KeyEventKinds.Module, "json.strappend", "json.strappend"),
        (KeyEventKinds.Module, "json.numincrby", "json.numincrby"),
        (KeyEventKinds.Module, "json.nummultby", "json.nummultby"),
        (KeyEventKinds.Module, "json.numpowby", "json.numpowby"),
        (KeyEventKinds.Module, "json.arrappend", "json.arrappend"),
        (KeyEventKinds.Module, "json.arrinsert", "json.arrinsert"),
        (KeyEventKinds.Module, "json.arrpop", "json.arrpop"),
        (KeyEventKinds.Module, "json.arrtrim", "json.arrtrim"),
        (KeyEventKinds.Module, "json.del", "json.del json.forget"),
        (KeyEventKinds.Module, "json.mset", JsonManyCommands.SetOne),
        (KeyEventKinds.Module, "ft.sugadd", "ft.sugadd"),
        (KeyEventKinds.Module, "ft.sugdel", "ft.sugdel"),
        (KeyEventKinds.Module, "ts.create", "ts.create"),
        (KeyEventKinds.Module, "ts.alter", "ts.alter"),
        (KeyEventKinds.Module, "ts.add", $"{SampleWrites.Add} {SampleWrites.AddMany}"),
        (KeyEventKinds.Module, "ts.incrby", SampleWrites.Increase),
        (KeyEventKinds.Module, "ts.decrby", SampleWrites.Decrease),
        (KeyEventKinds.Module, "ts.del", SampleWrites.Delete),
        (KeyEventKinds.Module, "ts.add:dest", RollUpCommands.Take),
        (KeyEventKinds.Module, "ts.createrule:src", ""),
        (KeyEventKinds.Module, "ts.createrule:dest", ""),
        (KeyEventKinds.Module, "ts.deleterule:src", ""),
        (KeyEventKinds.Module, "ts.deleterule:dest", ""),
    ];

    private static readonly byte[][] Names = [.. Table.Select(static entry => Encoding.ASCII.GetBytes(entry.Name))];

    private static readonly Dictionary<string, byte> ByCommand = Table
        .SelectMany(static (entry, number) => entry.Commands.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(command => (command, number)))
        .ToDictionary(static pair => pair.command, static pair => (byte)pair.number);

    private static readonly byte Deleted = Find("del"), Expiry = Find("expire"), Persisted = Find("persist"), Evicted = Find("evicted"), Created = Find("new"), Incremented = Find("zincr"), Added = Find("zadd");

    public static byte Expired { get; } = Find("expired");

    /// <summary>A group has a consumer more.</summary>
    public static byte ConsumerCreated { get; } = Find("xgroup-createconsumer");

    /// <summary>A read found no key.</summary>
    public static KeyEventList Missed { get; } = new KeyEventList().With(Find("keymiss"));

    /// <summary>A key went for want of memory; its time may have been over, too.</summary>
    public static KeyEventList Gone(bool wasExpired) => new KeyEventList().With(wasExpired ? Expired : Evicted);

    public static ReadOnlySpan<byte> NameOf(byte number) => Names[number];

    public static KeyEventKinds KindOf(byte number) => Table[number].Kind;

    /// <summary>0: a command that changes no key, or several.</summary>
    public static byte OfCommand(string command) => ByCommand.GetValueOrDefault(command);

    public static byte Find(string name) => (byte)Array.FindIndex(Table, entry => entry.Name == name);

    /// <summary>What a handler's change is told as. A key that had expired is told before what takes its place, and a key that goes with its last element after the command.</summary>
    public static KeyEventList Of(in WriteContext context, in RowView delta)
    {
        Request request = context.Request;
        byte own = context.Event != 0 ? context.Event : request.Spec.Event;
        var events = new KeyEventList();
        if (own == Expired)
            return events.With(Expired);
        if (own == 0)
            return events;
        if (context.Row.HasEnded(context.Now.WallMs))
            events = events.With(Expired);
        if (!context.IsLive && !delta.IsDeleted)
            events = events.With(Created);
        if (own == Created)
            return events;
        if (delta.IsDeleted)
            return KindOf(own) == KeyEventKinds.Generic ? events.With(Deleted) : events.With(own).With(Deleted);
        if (own == Expiry && !delta.HasDeadline)
            return events.With(Persisted);
        if (own == Added && request.Spec.Name == "zadd" && HasOption(request, "INCR"u8, 2))
            return events.With(Incremented);
        events = events.With(own);
        bool setsDeadline = KindOf(own) == KeyEventKinds.String && delta.HasDeadline && (request.Spec.Name is "setex" or "psetex" || (request.Spec.Name is "set" or LongSet.Name && StringOptions.Of(request.Arguments, 3, forGetEx: false).HasExpiry));
        return setsDeadline ? events.With(Expiry) : events;
    }

    private static bool HasOption(Request request, ReadOnlySpan<byte> option, int from)
    {
        for (int i = from; i < request.Arguments.Count; i++)
        {
            if (request.Arguments[i].Is(option))
                return true;
        }
        return false;
    }
}
