using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Simulator.Paging;

/// <summary>A write command, and its effect on the model of the collection.</summary>
internal sealed record CollectionWrite(string[] Command, Func<CollectionState, CollectionState> Apply);

/// <summary>
/// A read command, with functions that get the actual elements from its reply and the expected elements from the model.
/// </summary>
internal sealed record CollectionRead(
    string[] Command, Func<RespValue, IEnumerable<Element>> Parse, Func<CollectionState, IEnumerable<Element>> Expect);

/// <summary>Generates the commands of a <see cref="CollectionClient"/>.</summary>
internal interface ICollectionCommands
{
    CollectionWrite NextWrite(string key, bool maySetTtl);

    CollectionRead ReadAll(string key);

    CollectionRead ReadSome(string key);
}

/// <summary>
/// Generates random commands that grow a collection to a few hundred elements and modify it at any position, to
/// exercise the tree of pages that stores a large collection.
/// </summary>
internal sealed class CollectionCommands(CollectionKind kind, SeededRandom random) : ICollectionCommands
{
    private const int Names = 300, Values = 50, NameDigits = 4, AddedMax = 12, StreamEntriesMax = 50;

    /// <summary>
    /// Hash fields from this name on expire during the run. The model ignores them, because clocks differ, but their
    /// removal must leave the other fields and the replicas intact.
    /// </summary>
    private const int ShortLivedNames = 1_000;

    /// <summary>
    /// Pads stream entries so that a stream spans several tree nodes. Its 4 KB blocks are never split between nodes.
    /// </summary>
    private static readonly string Padding = new('p', 400);

    private readonly SeededRandom _ttls = random.Fork("field TTLs");
    private int _lastId;

    public CollectionWrite NextWrite(string key, bool maySetTtl) => random.Below(20) switch
    {
        _ when maySetTtl && kind == CollectionKind.Hash && _ttls.Chance(0.4) => ChangeFieldTtls(key),
        0 when maySetTtl => new(["EXPIRE", key, "1000000"], static state => state),
        < 3 => RemoveRange(key),
        < 7 => Remove(key, random.Below(kind == CollectionKind.Stream ? _lastId + 1 : Names)),
        _ => Add(key, [.. DrawElements().DistinctBy(static element => element.Name)]),
    };

    public CollectionRead ReadAll(string key) => new(
        kind switch
        {
            CollectionKind.Hash => ["HGETALL", key],
            CollectionKind.Set => ["SMEMBERS", key],
            CollectionKind.SortedSet => ["ZRANGE", key, "0", "-1", "WITHSCORES"],
            CollectionKind.List => ["LRANGE", key, "0", "-1"],
            CollectionKind.Stream => ["XRANGE", key, "-", "+"],
            _ => ["TS.RANGE", key, "-", "+"],
        },
        Parse,
        static state => state.Elements);

    /// <summary>Returns a read of a few elements, which has to search the tree instead of scanning it.</summary>
    public CollectionRead ReadSome(string key)
    {
        int first = random.Below(kind == CollectionKind.Stream ? _lastId + 1 : Names), last = first + AddedMax;
        int[] names = [.. Enumerable.Range(first, AddedMax + 1)];
        string[] command = kind switch
        {
            CollectionKind.Hash => ["HMGET", key, .. names.Select(Text)],
            CollectionKind.Set => ["SMISMEMBER", key, .. names.Select(Text)],
            CollectionKind.SortedSet => ["ZMSCORE", key, .. names.Select(Text)],
            CollectionKind.List => ["LRANGE", key, Plain(first / 4), Plain((first / 4) + AddedMax - 1)],
            CollectionKind.Stream => ["XRANGE", key, Plain(first), Plain(last)],
            _ => ["TS.RANGE", key, Plain(first), Plain(last)],
        };
        if (kind == CollectionKind.List)
            return new(command, Parse, state => state.Elements.Skip(first / 4).Take(AddedMax));
        return new(
            command,
            kind is CollectionKind.Stream or CollectionKind.Series ? Parse : reply => ParseLookups(names, reply),
            state => state.Elements.Where(each => each.Name >= first && each.Name <= last).OrderBy(each => each.Name));
    }

    /// <summary>Pads a number with zeros, so that names sort the same as text and as numbers.</summary>
    private static string Text(int number) => Plain(number).PadLeft(NameDigits, '0');

    private static string Plain(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static int NumberOf(RespValue value) => value.Kind == RespKind.Integer
        ? (int)value.Integer
        : int.Parse(value.Text.Split('-')[0], CultureInfo.InvariantCulture);

    private IEnumerable<Element> DrawElements() => Enumerable.Range(0, 1 + random.Below(AddedMax)).Select(_ =>
        new Element(random.Below(Names), kind is CollectionKind.Set or CollectionKind.List ? 0 : random.Below(Values)));

    private CollectionWrite Add(string key, Element[] added)
    {
        IEnumerable<string> names = added.Select(static each => Text(each.Name));
        Element one = added[0];
        return kind switch
        {
            CollectionKind.Hash => new(
                ["HSET", key, .. added.SelectMany(static each => (string[])[Text(each.Name), Plain(each.Value)])],
                state => state.Put(added)),
            CollectionKind.Set => new(["SADD", key, .. names], state => state.Put(added)),
            CollectionKind.SortedSet => new(
                ["ZADD", key, .. added.SelectMany(static each => (string[])[Plain(each.Value), Text(each.Name)])],
                state => state.Put(added, byValue: true)),
            CollectionKind.List when random.Chance(0.5) =>
                new(["RPUSH", key, .. names], state => state.With([.. state.Elements, .. added])),
            CollectionKind.List =>
                new(["LPUSH", key, .. names], state => state.With([.. Enumerable.Reverse(added), .. state.Elements])),
            CollectionKind.Stream => AddEntry(key, ++_lastId),
            _ => new(
                ["TS.ADD", key, Plain(one.Name), Plain(one.Value), "CHUNK_SIZE", "48", "ON_DUPLICATE", "LAST"],
                state => state.Put([one])),
        };
    }

    private CollectionWrite ChangeFieldTtls(string key)
    {
        Element[] fields = [.. DrawElements().DistinctBy(static element => element.Name)];
        string[] names = ["FIELDS", Plain(fields.Length), .. fields.Select(static each => Text(each.Name))];
        string longTtl = Plain(1_000_000 + _ttls.Below(5)), shortTtl = Plain(1 + _ttls.Below(3_000));
        return _ttls.Below(6) switch
        {
            0 => new(["HEXPIRE", key, longTtl, .. names], static state => state),
            1 => new(["HPERSIST", key, .. names], static state => state),
            < 4 => new(["HSETEX", key, "EX", longTtl, .. Pairs(0)], state => state.Put(fields)),
            _ => new(["HSETEX", key, "PX", shortTtl, .. Pairs(ShortLivedNames)], static state => state),
        };

        IEnumerable<string> Pairs(int firstName) =>
            names[..2].Concat(fields.SelectMany(each => (string[])[Text(firstName + each.Name), Plain(each.Value)]));
    }

    private static CollectionWrite AddEntry(string key, int id) => new(
        ["XADD", key, "MAXLEN", Plain(StreamEntriesMax), Plain(id), "padding", Padding],
        state => id <= state.LastId
            ? state
            : new([.. state.Elements.Append(new Element(id, 0)).TakeLast(StreamEntriesMax)], id));

    private CollectionWrite Remove(string key, int name) => new(
        kind switch
        {
            CollectionKind.Hash => ["HDEL", key, Text(name)],
            CollectionKind.Set => ["SREM", key, Text(name)],
            CollectionKind.SortedSet => ["ZREM", key, Text(name)],
            CollectionKind.List => ["LREM", key, "0", Text(name)],
            CollectionKind.Stream => ["XDEL", key, Plain(name)],
            _ => ["TS.DEL", key, Plain(name), Plain(name)],
        },
        state => state.Without(each => each.Name == name));

    /// <summary>
    /// Returns a range removal, which detaches subtrees. Sometimes it leaves so few elements that the collection is no
    /// longer paged.
    /// </summary>
    private CollectionWrite RemoveRange(string key)
    {
        bool isMost = random.Chance(0.15);
        int first = random.Below(isMost ? 4 : Names), count = isMost ? Names : 1 + random.Below(Names / 10);
        int rank = first / 8, kept = isMost ? 1 + first : Names / 2;
        IEnumerable<string> names = Enumerable.Range(first, count).Select(Text);
        Func<CollectionState, CollectionState> byName =
            state => state.Without(each => each.Name >= first && each.Name < first + count);
        return kind switch
        {
            CollectionKind.Hash => new(["HDEL", key, .. names], byName),
            CollectionKind.Set => new(["SREM", key, .. names], byName),
            CollectionKind.SortedSet => new(
                ["ZREMRANGEBYRANK", key, Plain(rank), Plain(rank + count - 1)],
                state => state.With(state.Elements.Take(rank).Concat(state.Elements.Skip(rank + count)))),
            CollectionKind.List => new(
                ["LTRIM", key, Plain(rank), Plain(rank + kept - 1)],
                state => state.With(state.Elements.Skip(rank).Take(kept))),
            CollectionKind.Stream =>
                new(["XTRIM", key, "MAXLEN", Plain(kept)], state => state.With(state.Elements.TakeLast(kept))),
            _ => new(["TS.DEL", key, Plain(first), Plain(first + count - 1)], byName),
        };
    }

    private IEnumerable<Element> Parse(RespValue reply)
    {
        IEnumerable<Element> elements = kind switch
        {
            CollectionKind.Hash or CollectionKind.SortedSet =>
                reply.Items.Chunk(2).Select(static pair => new Element(NumberOf(pair[0]), NumberOf(pair[1]))),
            CollectionKind.Set or CollectionKind.List =>
                reply.Items.Select(static item => new Element(NumberOf(item), 0)),
            CollectionKind.Stream => reply.Items.Select(static entry => new Element(NumberOf(entry.Items[0]), 0)),
            _ => reply.Items.Select(static sample => new Element(NumberOf(sample.Items[0]), NumberOf(sample.Items[1]))),
        };
        return kind is CollectionKind.Hash or CollectionKind.Set
            ? elements.Where(static each => each.Name < ShortLivedNames).OrderBy(static each => each.Name)
            : elements;
    }

    private IEnumerable<Element> ParseLookups(int[] names, RespValue reply) => names.Zip(reply.Items)
        .Where(pair => kind == CollectionKind.Set ? pair.Second.Integer == 1 : !pair.Second.IsNull)
        .Select(pair => new Element(pair.First, kind == CollectionKind.Set ? 0 : NumberOf(pair.Second)));
}
