using Torc.Core.Rows.Streams;
using Torc.Protocols.Resp;

namespace Torc.Simulator.Feeds;

/// <summary>Reads the change feeds, and the keys that they cover, after the faults have ended.</summary>
internal sealed class FeedAudit(FeedCaller caller)
{
    private const int KeysPerCall = 16;

    /// <summary>The entries of the feed that retains all history, by stream key.</summary>
    public Dictionary<string, ReadEntry[]> Streams { get; } = [];

    public ILookup<string, ReadEntry> EntriesByKey =>
        field ??= Streams.Values.SelectMany(static entries => entries).ToLookup(static entry => entry.Key);

    /// <summary>The elements of each key, named as in a <see cref="ReadEntry"/>.</summary>
    public Dictionary<string, Dictionary<string, string>> Values { get; } = [];

    /// <summary>The last entry ID of the short-retention feed, or null if that feed does not exist.</summary>
    public StreamId? ShortLastId { get; private set; }

    public List<string> Errors { get; } = [];

    public void Read(int streams, IEnumerable<string> keys, Action onDone)
    {
        string[] names = [.. Enumerable.Range(0, streams).Select(
            static index => FeedConsumer.StreamKey(FeedWorkload.FullFeed, index))];
        string[][] reads = [.. names.Select(static name => new[] { "XREAD", "STREAMS", name, "0" })];
        caller.CallAll([.. reads, ["TORC.FEED", "INFO", FeedWorkload.ShortFeed]], replies =>
        {
            foreach ((string name, RespValue reply) in names.Zip(replies))
                Streams[name] = ReadEntry.AllOf(Checked(reply));
            if (!replies[^1].IsError && FeedCaller.FieldOf(replies[^1], "streams").Items is [var stream])
                ShortLastId = ReadEntry.ParseId(FeedCaller.FieldOf(stream, "last-id").Text);
            ReadKeys(new Queue<string[]>(keys.Chunk(KeysPerCall)), onDone);
        });
    }

    private void ReadKeys(Queue<string[]> rest, Action onDone)
    {
        if (!rest.TryDequeue(out string[]? keys))
        {
            onDone();
            return;
        }
        caller.CallAll([.. keys.Select(CommandFor)], replies =>
        {
            foreach ((string key, RespValue reply) in keys.Zip(replies))
                Values[key] = ElementsOf(key, Checked(reply));
            ReadKeys(rest, onDone);
        });
    }

    private RespValue Checked(RespValue reply)
    {
        if (reply.IsError)
            Errors.Add(reply.Text);
        return reply;
    }

    private static string[] CommandFor(string key) => WriteDraws.FamilyOf(key) switch
    {
        'h' => ["HGETALL", key],
        'u' => ["SMEMBERS", key],
        'z' => ["ZRANGE", key, "0", "-1", "WITHSCORES"],
        'l' => ["LRANGE", key, "0", "-1"],
        _ => ["GET", key],
    };

    private static Dictionary<string, string> ElementsOf(string key, RespValue reply) => WriteDraws.FamilyOf(key) switch
    {
        'h' or 'z' => ReadEntry.PairsOf(reply),
        'u' => reply.Items.ToDictionary(static member => member.Text, static _ => ""),
        'l' => ReplayChecker.ByIndex(reply.Items.Select(static element => element.Text)),
        _ => reply.IsNull ? [] : new() { [""] = reply.Text },
    };
}
