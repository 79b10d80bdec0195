using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Simulator.Paging;

/// <summary>
/// Generates random commands that keep a few hundred entries of a stream pending, which fill several blocks. An
/// element's name is the entry's ID, and its value is the number of its consumer.
/// </summary>
internal sealed class PendingEntryCommands(SeededRandom random) : ICollectionCommands
{
    private const string Group = "g";
    private const int Consumers = 3, KeptIds = 500, ChangedMax = 40;

    /// <summary>Adds the entries of a range that the stream still accepts, and delivers them to a consumer.</summary>
    private const string Deliver = """
        if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('XGROUP', 'CREATE', KEYS[1], 'g', '0', 'MKSTREAM') end
        local last = tonumber(string.match(redis.call('XINFO', 'GROUPS', KEYS[1])[1][8], '%d+'))
        for id = math.max(tonumber(ARGV[1]), last + 1), tonumber(ARGV[2]) do
            redis.call('XADD', KEYS[1], id, 'f', 'v')
        end
        redis.call('XREADGROUP', 'GROUP', 'g', ARGV[3], 'STREAMS', KEYS[1], '>')
        return 1
        """;

    private int _lastId;

    public CollectionWrite NextWrite(string key, bool maySetTtl)
    {
        int consumer = random.Below(Consumers), oldest = Math.Max(_lastId - KeptIds, 0);
        int[] ids = [.. Enumerable.Range(DrawId(), 1 + random.Below(ChangedMax)).Where(_ => random.Chance(0.8))];
        string[] names = [.. ids.DefaultIfEmpty(0).Select(Text)];
        return random.Below(40) switch
        {
            0 when maySetTtl => new(["EXPIRE", key, "1000000"], static state => state),
            < 4 => new(
                ["XTRIM", key, "MINID", Text(oldest), "DELREF"], state => state.Without(each => each.Name < oldest)),
            < 10 => new(["XACK", key, Group, .. names], state => state.Without(each => ids.Contains(each.Name))),
            < 14 => new(
                ["XACKDEL", key, Group, "IDS", Text(names.Length), .. names],
                state => state.Without(each => ids.Contains(each.Name))),
            < 20 => new(
                ["XCLAIM", key, Group, Text(consumer), "0", .. names, "JUSTID"],
                state => state.With(
                    state.Elements.Select(each => ids.Contains(each.Name) ? each with { Value = consumer } : each))),
            _ => Add(key, consumer),
        };
    }

    public CollectionRead ReadAll(string key) =>
        new(["XPENDING", key, Group, "-", "+", "1000000"], Parse, static state => state.Elements);

    public CollectionRead ReadSome(string key)
    {
        int first = DrawId(), consumer = random.Below(Consumers);
        return new(
            ["XPENDING", key, Group, Text(first), "+", Text(ChangedMax), Text(consumer)],
            Parse,
            state => state.Elements.Where(each => each.Name >= first && each.Value == consumer).Take(ChangedMax));
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static int NumberOf(RespValue value) => int.Parse(value.Text.Split('-')[0], CultureInfo.InvariantCulture);

    private static IEnumerable<Element> Parse(RespValue reply) =>
        reply.Items.Select(static entry => new Element(NumberOf(entry.Items[0]), NumberOf(entry.Items[1])));

    private int DrawId() => Math.Max(_lastId - random.Below(KeptIds), 1);

    private CollectionWrite Add(string key, int consumer)
    {
        int[] ids = [.. Enumerable.Range(_lastId + 1, 1 + random.Below(ChangedMax))];
        _lastId = ids[^1];
        return new(
            ["EVAL", Deliver, "1", key, Text(ids[0]), Text(ids[^1]), Text(consumer)],
            state => new(
                [.. state.Elements, .. ids.Where(id => id > state.LastId).Select(id => new Element(id, consumer))],
                Math.Max(state.LastId, ids[^1])));
    }
}
