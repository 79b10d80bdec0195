using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Hybrid;
using Torc.Search.Indexing;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Tests.Search;

/// <summary>
/// A search index and its documents, split over three parts as if on three shards, but without a cluster. Each
/// partition is replicated in two parts, and a query reads it from one of them.
/// </summary>
internal sealed class SplitIndex : IDocumentSource
{
    public const int Partitions = 12;

    private readonly Dictionary<string, (byte[] Bytes, long ExpiresAtMs, ulong Version)> _rows = [];
    private ulong _version;

    public SplitIndex(string create)
        : this(IndexDefinition.TryParse(Line(create), out IndexDefinition? definition, out SearchException? error)
            ? definition
            : throw error)
    {
    }

    public SplitIndex(IndexDefinition definition)
    {
        Definition = IndexDefinition.Decode(definition.Encode()).ShouldNotBeNull();
        Parts = [.. Enumerable.Range(0, 3).Select(seed => new IndexPart(Definition, (ulong)seed))];
    }

    public IndexDefinition Definition { get; private set; }

    public IndexPart[] Parts { get; }

    public long NowMs { get; set; } = 1000;

    public SearchLimits Limits { get; set; } = SearchLimits.Default;

    public int StepWork { get; set; } = QueryRun.StepWork;

    public Action? BetweenSteps { get; set; }

    public Func<bool>? IsOnDisk { get; set; }

    public static CommandBuffer Line(string line)
    {
        var command = new CommandBuffer();
        command.TryAddLine(Encoding.UTF8.GetBytes(line)).ShouldBeTrue(line);
        return command;
    }

    public static CommandBuffer Command(params object[] words)
    {
        var command = new CommandBuffer();
        foreach (object word in words)
            command.Add(BytesOf(word));
        return command;
    }

    public static Document Pairs(params object[] words)
    {
        using var to = new ByteWriter();
        foreach (object word in words)
            to.WriteBlob(BytesOf(word));
        return Document.OfPairs(to.Written.ToArray());
    }

    public static int PartitionOf(string key) => (int)(StableHash.Hash64(Encoding.UTF8.GetBytes(key)) % Partitions);

    public static RespValue Parse(Action<ByteWriter> write)
    {
        using var to = new ByteWriter();
        write(to);
        ReadOnlySpan<byte> input = to.Written;
        new RespReplyReader().Read(ref input, out RespValue? reply, out _);
        input.Length.ShouldBe(0, "bytes after the reply");
        return reply.ShouldNotBeNull();
    }

    public bool Put(string key, Document document, long expiresAtMs = 0)
    {
        _rows[key] = (document.Bytes.ToArray(), expiresAtMs, ++_version);
        return Index(key);
    }

    public bool Hash(string key, params object[] words) => Put(key, Pairs(words));

    public bool Json(string key, string text) => Put(key, Document.OfJson(Encoding.UTF8.GetBytes(text)));

    public void Delete(string key)
    {
        _rows.Remove(key);
        foreach (IndexPart part in Parts)
            part.Remove(Encoding.UTF8.GetBytes(key));
    }

    public void Redefine(IndexDefinition next)
    {
        Definition = IndexDefinition.Decode(next.Encode()).ShouldNotBeNull();
        if (Array.ConvertAll(Parts, part => part.Redefine(Definition)).Contains(true))
            _rows.Keys.ToList().ForEach(key => Index(key));
    }

    public void FinishMaintenance()
    {
        foreach (IndexPart part in Parts)
        {
            while (part.NeedsMaintenance)
                part.RunMaintenance(QueryRun.StepWork);
        }
    }

    public RespValue Search(params object[] words) => Execute(Command(["FT.SEARCH", "i", .. words]));

    /// <summary>Runs a search and returns the matching keys in result order.</summary>
    public string[] Keys(params object[] words)
    {
        RespValue reply = Search([.. words, "NOCONTENT"]);
        reply.IsError.ShouldBeFalse($"{words[0]}: {reply}");
        return [.. reply.Items.Skip(1).Select(key => key.Text)];
    }

    public RespValue Execute(CommandBuffer command, RespProtocol protocol = RespProtocol.Resp2) => Parse(to =>
    {
        string name = Encoding.UTF8.GetString(command[0]);
        IndexQuery? query = new InfoQuery(Definition);
        string? error = null;
        _ = name switch
        {
            "FT.INFO" => true,
            "FT.HYBRID" => HybridQuery.TryParse(Definition, command, Limits, out query, out error),
            "FT.TAGVALS" => TagValuesQuery.TryParse(Definition, command, Limits, out query, out error),
            "FT.SPELLCHECK" => SpellingQuery.TryParse(Definition, command, Limits, out query, out error),
            _ => SearchQuery.TryParse(Definition, command, Limits, out query, out error),
        };
        if (query is null || Gather(query, out error) is not { } merged)
            to.Error(error!);
        else if (name == "FT.PROFILE")
            Profile.Write(to, protocol, query, merged, 1.5);
        else
            merged.WriteReply(to, protocol);
    });

    /// <summary>
    /// Runs the query on every part and merges the partial results. Each result is encoded and decoded first, as if it
    /// were sent between nodes.
    /// </summary>
    public Partial? Gather(IndexQuery query, out string? error)
    {
        Partial merged = query.NewPartial();
        for (int index = 0; index < Parts.Length; index++)
        {
            RunScope scope = Scope(partition => partition % Parts.Length == index);
            List<QueryRun> runs = [.. query.Subqueries.Select(subquery => Finish(subquery.Start(Parts[index], scope)))];
            if ((error = runs.Find(run => run.Error is not null)?.Error) is not null)
                return null;
            using var encoded = new ByteWriter();
            query.Combine(runs.ConvertAll(run => run.Result)).Encode(encoded);
            merged.Merge(query.Decode(encoded.Written).ShouldNotBeNull());
        }
        error = null;
        return merged;
    }

    public RunScope Scope(Func<int, bool> includes)
    {
        var partitions = new PartitionSet();
        foreach (int partition in Enumerable.Range(0, Partitions).Where(includes))
            partitions.Add(partition);
        return new RunScope(partitions, NowMs, Limits);
    }

    public QueryRun Finish(QueryRun run)
    {
        for (int steps = 0; run.Step(this, StepWork) is StepOutcome.More or StepOutcome.Waiting; steps++)
        {
            if (steps > 1_000_000)
                Assert.Fail("The query is not making progress");
            BetweenSteps?.Invoke();
        }
        return run;
    }

    public DocumentRead Read(ReadOnlySpan<byte> key, out Document document)
    {
        document = default;
        if (IsOnDisk?.Invoke() == true)
            return DocumentRead.Pending;
        if (!_rows.TryGetValue(Encoding.UTF8.GetString(key), out (byte[] Bytes, long, ulong) row))
            return DocumentRead.Missing;
        document = Definition.IsJson ? Document.OfJson(row.Bytes) : Document.OfPairs(row.Bytes);
        return DocumentRead.Found;
    }

    private static byte[] BytesOf(object word) =>
        word as byte[] ?? Encoding.UTF8.GetBytes(Convert.ToString(word, CultureInfo.InvariantCulture)!);

    private bool Index(string key)
    {
        (byte[] bytes, long expiresAtMs, ulong version) = _rows[key];
        int partition = PartitionOf(key);
        bool isIndexed = Definition.Covers(Encoding.UTF8.GetBytes(key));
        for (int replica = 0; replica < 2 && isIndexed; replica++)
        {
            Document document = Definition.IsJson ? Document.OfJson(bytes) : Document.OfPairs(bytes);
            isIndexed = Parts[(partition + replica) % Parts.Length].Put(
                partition, Encoding.UTF8.GetBytes(key), new DocumentVersion(version, 0), expiresAtMs, document)
                || replica == 0;
        }
        return isIndexed;
    }
}
