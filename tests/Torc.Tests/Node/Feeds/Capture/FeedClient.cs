using System.Text;
using Torc.Base;
using Torc.Core.Feeds;
using Torc.Protocols.Resp;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Feeds.Capture;

/// <summary>An entry of a change feed, which describes one write. Bytes are Latin-1 characters.</summary>
internal sealed record ReadEntry(List<(string Name, string Value)> Fields)
{
    public string? this[string name] => Fields.Find(other => other.Name == name).Value;

    /// <summary>The fields whose names have a prefix, without that prefix.</summary>
    public List<(string Name, string Value)> With(string prefix) =>
    [
        .. Fields.Where(other => other.Name.StartsWith(prefix, StringComparison.Ordinal))
            .Select(other => (other.Name[prefix.Length..], other.Value)),
    ];

    /// <summary>The key, the event, the type and the values, without anything that depends on the time.</summary>
    public override string ToString() => string.Join(' ', Fields
        .Where(static other => other.Name is not ("time" or "txn" or "version"))
        .Select(static other => other.Name is "key" or "event" or "type" ? other.Value
            : other.Name.StartsWith("expires", StringComparison.Ordinal) ? other.Name
            : $"{other.Name}={other.Value}"));
}

/// <summary>Sends commands to an in-process test cluster, and reads its change feeds.</summary>
internal sealed class FeedClient(IndexedCluster cluster)
{
    private readonly Dictionary<string, string> _positions = [];

    public LoopCluster Cluster => cluster.Loop;

    /// <summary>The node that gets the commands.</summary>
    public int Node { get; set; }

    public static string Text(RespValue value) => value.Kind switch
    {
        RespKind.Array => $"[{string.Join(' ', value.Items.Select(Text))}]",
        RespKind.Integer => $"{value.Integer}",
        RespKind.Null => "nil",
        _ => Encoding.Latin1.GetString(value.Bytes.Span),
    };

    public static List<(string Name, string Value)> Pairs(RespValue value) =>
        [.. value.Items.Chunk(2).Select(static pair => (Text(pair[0]), Text(pair[1])))];

    /// <summary>Pipelines commands whose words are separated by spaces, and joins the replies.</summary>
    public string Run(params string[] commands) =>
        string.Join(' ', Pipeline(commands.Select(static command => command.Split(' '))).Select(Text));

    public RespValue Call(params string[] words) => Pipeline([words])[0];

    public List<RespValue> Pipeline(IEnumerable<string[]> commands)
    {
        using var bytes = new ByteWriter();
        foreach (string[] words in commands)
        {
            bytes.ArrayHeader(words.Length);
            foreach (string word in words)
                bytes.Bulk(Encoding.Latin1.GetBytes(word));
        }
        cluster[Node].Receive(bytes.Written);
        return AwaitReplies();
    }

    public List<RespValue> AwaitReplies()
    {
        Cluster.Run();
        for (int waitedMs = 0; !cluster[Node].IsIdle; waitedMs += 50)
        {
            waitedMs.ShouldBeLessThan(30_000);
            cluster.SubmitClusterRequests(Node);
            Cluster.Elapse(50);
        }
        List<RespValue> replies = [];
        var reader = new RespReplyReader();
        for (ReadOnlySpan<byte> rest = cluster[Node].TakeOutputBytes(); !rest.IsEmpty;)
        {
            reader.Read(ref rest, out RespValue? reply, out _);
            replies.Add(reply.ShouldNotBeNull());
        }
        return replies;
    }

    /// <summary>
    /// Returns the feed's entries since the last call, ordered by key. An entry is first stored in a per-key queue
    /// (outbox), so this waits until all entries have moved to the feed's stream.
    /// </summary>
    public List<ReadEntry> Read(string feed = "f")
    {
        List<ReadEntry> entries = [];
        for (int waitedMs = 0; waitedMs == 0 || HasOutboxes(); waitedMs += 50)
        {
            waitedMs.ShouldBeLessThan(30_000);
            Cluster.Elapse(50);
        }
        while (Call("XRANGE", $"__feed__:{feed}:0", _positions.GetValueOrDefault(feed, "-"), "+", "COUNT", "4")
            is { Items.Count: > 0 } page)
        {
            entries.AddRange(page.Items.Select(static entry => new ReadEntry(Pairs(entry.Items[1]))));
            _positions[feed] = "(" + page.Items[^1].Items[0].Text;
        }
        return [.. entries.OrderBy(static entry => entry["key"], StringComparer.Ordinal)];
    }

    public void ShouldRead(params string[] entries) => Read().Select(static entry => $"{entry}").ShouldBe(entries);

    private bool HasOutboxes() => Enumerable.Range(0, cluster[0].Node.View.Map!.Nodes.Count)
        .SelectMany(node => cluster[node].Node.Shards)
        .Any(shard => Enumerable.Range(0, Cluster.Partitions)
            .Any(partition => shard.Store.Counts(FeedKeys.OutboxKeyspace, (ushort)partition).Live > 0));
}
