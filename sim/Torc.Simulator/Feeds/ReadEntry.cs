using System.Globalization;
using Torc.Core.Rows.Streams;
using Torc.Protocols.Resp;

namespace Torc.Simulator.Feeds;

/// <summary>
/// A change feed entry that a client has read. Values are maps of named elements, and a string is a single element with
/// an empty name.
/// </summary>
internal sealed class ReadEntry(RespValue reply)
{
    private readonly Dictionary<string, string> _fields = PairsOf(reply.Items[1]);

    public StreamId Id { get; } = ParseId(reply.Items[0].Text);

    public string Key => _fields["key"];

    public string Event => _fields["event"];

    public string Transaction => _fields["txn"];

    public string Version => _fields["version"];

    public string Type => _fields["type"];

    public bool IsTruncated => _fields.ContainsKey("truncated");

    public bool IsSnapshot => Event == "snapshot";

    public bool IsExpiry => Event is "expired" or "hexpired";

    /// <summary>
    /// Whether <see cref="Old"/> and <see cref="New"/> are the entire values, not just the changed elements.
    /// </summary>
    public bool HasFullValues => Type is "string" or "none" || _fields.ContainsKey("reset");

    public Dictionary<string, string> Old => field ??= Elements("old");

    public Dictionary<string, string> New => field ??= Elements("new");

    public Dictionary<string, string> Deleted => field ??= Elements("del");

    /// <summary>The <see cref="SentChange.Token"/> that the entry has added or removed.</summary>
    public string? Token => IsTruncated ? null : Event switch
    {
        "append" => New.GetValueOrDefault("")?.Split('+')[^1],
        "incrby" => $"{Number(New.GetValueOrDefault("", "0")) - Number(Old.GetValueOrDefault("", "0"))}",
        "sadd" => New.Keys.FirstOrDefault(),
        "spop" => Old.Keys.FirstOrDefault(),
        "del" or "lpop" or "zpopmin" => Old.Values.FirstOrDefault(),
        _ => New.Values.FirstOrDefault(),
    };

    public static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    public static StreamId ParseId(string text) =>
        new((ulong)Number(text.Split('-')[0]), (ulong)Number(text.Split('-')[1]));

    public static Dictionary<string, string> PairsOf(RespValue array) =>
        array.Items.Chunk(2).ToDictionary(static pair => pair[0].Text, static pair => pair[1].Text);

    /// <summary>Parses the reply to XREAD or XREADGROUP on one stream.</summary>
    public static ReadEntry[] AllOf(RespValue reply) =>
        [.. reply.Items.SelectMany(static stream => stream.Items[1].Items).Select(static item => new ReadEntry(item))];

    public bool HasSameFields(ReadEntry other) => _fields.SequenceEqual(other._fields);

    public override string ToString() =>
        $"{Id} {string.Join(' ', _fields.Select(static pair => $"{pair.Key}={pair.Value}"))}";

    private Dictionary<string, string> Elements(string side) => _fields
        .Where(pair => pair.Key.StartsWith(side, StringComparison.Ordinal))
        .ToDictionary(pair => pair.Key[side.Length..].TrimStart(':'), static pair => pair.Value);
}
