using System.Globalization;
using Torc.Commands.Types;
using Torc.Protocols.Resp;
using Elements = System.Collections.Generic.List<(string Name, string Value)>;

namespace Torc.Tests.Node.Feeds.Capture;

/// <summary>
/// A consumer of a change feed whose entries have old and new values (see docs/reference/feed-entries.md). It rebuilds
/// the keys from the new values, and checks each old value against its own copy of the key.
/// </summary>
internal sealed class ReplayedKeys
{
    private readonly Dictionary<string, Key> _keys = [];

    public void Apply(ReadEntry entry)
    {
        string name = entry["key"]!;
        Key key = _keys.GetValueOrDefault(name) ?? (_keys[name] = new Key());
        (entry["truncated"] is not null).ShouldBe(IsOpaque(entry["type"]) || IsOpaque(key.Type), $"{entry}");
        bool replacesValue = entry["reset"] is not null || entry["new"] is not null || entry["type"] == "none";
        Elements old = entry["old"] is { } value ? [("", value)] : entry.With("old:");
        HashSet<string> gone = [.. entry.With("del:").Select(static element => element.Name)];
        if (key.Type != "list")
            gone.UnionWith(entry.With("new:").Select(static element => element.Name));
        bool IsGone(string element) => replacesValue || gone.Contains(key.Type == "stream" ? element.Split(':')[0] : element);

        if (!Sorted(old).SequenceEqual(Sorted(key.Elements.FindAll(element => IsGone(element.Name)))))
            Assert.Fail($"wrong old values in {entry}");
        key.Elements.RemoveAll(element => IsGone(element.Name));
        key.FieldExpiries.RemoveAll(element => IsGone(element.Name));
        key.FieldExpiries.AddRange(entry.With("expires:"));
        key.Type = entry["type"]!;
        key.Expires = entry["expires"] ?? "-1";
        foreach ((string Name, string Value) added in entry["new"] is { } text ? [("", text)] : entry.With("new:"))
            key.Elements.Insert(key.Type == "list" ? int.Parse(added.Name, CultureInfo.InvariantCulture) : 0, added);
        if (key.Type == "list")
            key.Elements = Numbered(key.Elements.Select(static element => element.Value));
        if (key.Type == "none")
            _keys.Remove(name);
    }

    public void ShouldEqualStore(FeedClient client, string context)
    {
        client.Call("KEYS", "[^_]*").Items.Select(FeedClient.Text).ShouldBe(_keys.Keys, ignoreOrder: true, context);
        foreach ((string name, Key key) in _keys)
        {
            client.Run($"TYPE {name}", $"PEXPIRETIME {name}").ShouldBe($"{key.Type} {key.Expires}", context);
            string.Concat(Sorted(key.Elements))
                .ShouldBe(string.Concat(Sorted(Stored(client, name, key.Type))), $"{name}, {context}");
            if (key.Type != "hash")
                continue;
            string[] fields = [.. key.Elements.Select(static element => element.Name)];
            RespValue times = client.Call(["HPEXPIRETIME", name, "FIELDS", $"{fields.Length}", .. fields]);
            Sorted([.. fields.Zip(times.Items.Select(FeedClient.Text)).Where(static pair => pair.Second != "-1")])
                .ShouldBe(Sorted(key.FieldExpiries), context);
        }
    }

    private static bool IsOpaque(string? type) => DataTypes.All.Any(each => each.Name == type && each.IsOpaque);

    private static string[] Sorted(Elements elements) =>
        [.. elements.Select(static element => $"{element}").Order(StringComparer.Ordinal)];

    private static Elements Numbered(IEnumerable<string> items) =>
        [.. items.Select(static (item, index) => ($"{index}", item))];

    private static Elements Stored(FeedClient client, string key, string type) => type switch
    {
        "string" => [("", client.Run($"GET {key}"))],
        "ReJSON-RL" => [("", client.Run($"JSON.GET {key}"))],
        "hash" => FeedClient.Pairs(client.Call("HGETALL", key)),
        "set" => [.. client.Call("SMEMBERS", key).Items.Select(static member => (member.Text, ""))],
        "zset" => FeedClient.Pairs(client.Call("ZRANGE", key, "0", "-1", "WITHSCORES")),
        "list" => Numbered(client.Call("LRANGE", key, "0", "-1").Items.Select(FeedClient.Text)),
        "array" =>
        [
            ("next", client.Run($"ARNEXT {key}")),
            .. client.Call("ARSCAN", key, "0", $"{long.MaxValue}").Items.SelectMany(FeedClient.Pairs),
        ],
        "stream" =>
        [
            .. client.Call("XRANGE", key, "-", "+").Items.SelectMany(static entry =>
                FeedClient.Pairs(entry.Items[1]).Select(pair => ($"{entry.Items[0].Text}:{pair.Name}", pair.Value))),
        ],
        "TSDB-TYPE" => [.. client.Call("TS.RANGE", key, "-", "+").Items.SelectMany(FeedClient.Pairs)],
        "vectorset" =>
        [
            .. client.Call("VRANGE", key, "-", "+").Items.Select(name => (name.Text,
                $"VALUES 1 {client.Call("VEMB", key, name.Text).Items[0].Text}\nBIN M 16\n"
                + client.Call("VGETATTR", key, name.Text).Text)),
        ],
        _ when IsOpaque(type) => [],
        _ => [.. client.Call("FT.SUGGET", key, "w", "MAX", "99").Items.Select(static text => (text.Text, "2"))],
    };

    private sealed class Key
    {
        public string Type { get; set; } = "none";

        public string Expires { get; set; } = "-1";

        public Elements Elements { get; set; } = [];

        public Elements FieldExpiries { get; } = [];
    }
}
