using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Aggregates;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Running;

namespace Torc.Tests.Search.Aggregates;

/// <summary>
/// A test harness that runs FT.AGGREGATE on an index of several parts (one for each shard), as a cluster would. Queries
/// run in small steps, documents sometimes have to wait for the disk, and partial results are encoded and decoded
/// before they are merged.
/// </summary>
internal sealed class AggregateBench : IDocumentSource
{
    private readonly IndexDefinition _definition;
    private readonly Dictionary<string, byte[]> _documents = [];
    private readonly SeededRandom _random = new(1);
    private string? _fetched;
    private ulong _stamp = 1UL << 60;

    public AggregateBench(string schema, int parts = 3)
    {
        IndexDefinition.TryParse(
            Command(["FT.CREATE", "i", .. schema.Split(' ')]), out IndexDefinition? definition,
            out SearchException? error).ShouldBeTrue(error?.Message);
        _definition = definition!;
        Parts = [.. Enumerable.Range(0, parts).Select(part => new IndexPart(_definition, (ulong)part))];
    }

    public IndexPart[] Parts { get; }

    public SearchLimits Limits { get; set; } = SearchLimits.Default;

    public int WorkPerStep { get; set; } = 200;

    public int RowsRead { get; private set; }

    /// <summary>The number of steps that the last merge took.</summary>
    public int MergeSteps { get; private set; }

    /// <summary>Splits a line into arguments at spaces. A tilde stands for a space within an argument.</summary>
    public static string[] Words(string line) =>
        [.. line.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(word => word.Replace('~', ' '))];

    public static RespValue Parse(ReadOnlySpan<byte> bytes)
    {
        new RespReplyReader().Read(ref bytes, out RespValue? reply, out _);
        bytes.IsEmpty.ShouldBeTrue("one reply");
        return reply.ShouldNotBeNull();
    }

    /// <summary>Indexes a document, given as alternating field names and values, or as one JSON text.</summary>
    public void Put(string key, params string[] content)
    {
        using var pairs = new ByteWriter();
        foreach (string word in content)
            pairs.WriteBlob(Encoding.UTF8.GetBytes(word));
        byte[] name = Encoding.UTF8.GetBytes(key),
            bytes = _documents[key] = _definition.KeyType == DocumentKind.Hash
            ? pairs.Written.ToArray()
            : Encoding.UTF8.GetBytes(content[0]);
        int part = (int)(StableHash.Hash64(name) % (ulong)Parts.Length);
        Parts[part].Put(part, name, new DocumentVersion(++_stamp, 1), 0, View(bytes)).ShouldBeTrue();
    }

    public DocumentRead Read(ReadOnlySpan<byte> key, out Document document)
    {
        string name = Encoding.UTF8.GetString(key);
        document = View(_documents[name]);
        bool isOnDisk = name != _fetched && _random.Chance(0.1);
        _fetched = name;
        RowsRead += isOnDisk ? 0 : 1;
        return isOnDisk ? DocumentRead.Pending : DocumentRead.Found;
    }

    /// <summary>Runs a query, and returns the reply as text without quotes.</summary>
    public string Ask(string line, RespProtocol protocol = RespProtocol.Resp2) =>
        Reply(Words(line), protocol).ToString().Replace("\"", "").Replace("(integer) ", "");

    public RespValue Reply(string[] words, RespProtocol protocol = RespProtocol.Resp2)
    {
        using var reply = new ByteWriter();
        if (Run(words, out string? error) is { } result)
            result.Write(reply, protocol);
        else
            reply.Error(error!);
        return Parse(reply.Written);
    }

    public IndexQuery ParseQuery(string line)
    {
        AggregateQuery.TryParse(
            _definition, Command(["FT.AGGREGATE", "i", .. Words(line)]), Limits,
            out IndexQuery? query, out string? error).ShouldBeTrue(error);
        return query!;
    }

    public QueryRun RunOn(IndexQuery query, IndexPart part)
    {
        QueryRun run = query.Start(part, new RunScope(PartitionSet.All, 1, Limits));
        while (run.Step(this, WorkPerStep) is StepOutcome.More or StepOutcome.Waiting)
        {
        }
        return run;
    }

    public AggregateResult? Run(string[] words, out string? error)
    {
        if (!AggregateQuery.TryParse(
            _definition, Command(["FT.AGGREGATE", "i", .. words]), Limits, out IndexQuery? query, out error))
            return null;
        var merged = (AggregatePartial)query.NewPartial();
        foreach (IndexPart part in Parts.OrderBy(_ => _random.Next()))
        {
            QueryRun run = RunOn(query, part);
            if ((error = run.Error) is not null)
                return null;
            using var bytes = new ByteWriter();
            run.Result.Encode(bytes);
            merged.Merge(query.Decode(bytes.Written)!);
        }
        AggregateMerge merge = merged.Finish();
        for (MergeSteps = 1; merge.Step(WorkPerStep) == StepOutcome.More;)
            MergeSteps++;
        error = merge.Error;
        return merge.Result;
    }

    private static CommandBuffer Command(string[] words)
    {
        var command = new CommandBuffer();
        foreach (string word in words)
            command.Add(Encoding.UTF8.GetBytes(word));
        return command;
    }

    private Document View(byte[] bytes) =>
        _definition.KeyType == DocumentKind.Hash ? Document.OfPairs(bytes) : Document.OfJson(bytes);
}
