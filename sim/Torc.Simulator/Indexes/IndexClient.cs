using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Indexes;

/// <summary>
/// A client that writes its own documents and queries those of all clients. It creates the indexes when they are
/// missing, and occasionally drops or alters one. Each write stores a unique number, and a group tag that is derived
/// from that number.
/// </summary>
internal sealed class IndexClient(CallerContext context, IndexWorkload workload, int index, SeededRandom random, DocumentHistory[] documents, IndexClients all)
{
    public const string Prefix = "doc:";
    public const int Groups = 3;

    /// <summary>The two indexes over the documents. The second is repeatedly dropped and recreated.</summary>
    public const string StableIndex = "lasting", TransientIndex = "passing";

    /// <summary>
    /// An index over all hashes, including those of other workloads. No client queries it; it is only compared with the
    /// stored rows.
    /// </summary>
    private const string AllHashesIndex = "hashes";

    private const long TimeoutMicros = 8_000_000;

    private static readonly string[] ExpectedErrors = ["TIMEOUT", "UNAVAILABLE", "LOADING", "BUSY", "DAMAGED", "No such index", "ERR 'ft."];

    private readonly Caller _caller = new(context, index, random.Fork("connections"));
    private string? _missingIndex;
    private bool _stopped;

    public bool IsBusy => _caller.IsBusy;

    public void Start() => _caller.After(1 + (long)random.Exponential(workload.PauseMeanMicros), () =>
    {
        if (!_stopped)
            _caller.Connect(TimeoutMicros, Begin);
    });

    public void Stop() => _stopped = true;

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private void Begin()
    {
        if (_stopped)
            return;
        double draw = random.NextDouble();
        if (_missingIndex is { } name)
            Administer(
                ["FT.CREATE", name, "PREFIX", "1", Prefix, "SCHEMA", "group", "TAG", "n", "NUMERIC", "SORTABLE"],
                ["FT.CREATE", AllHashesIndex, "SCHEMA", "n", "TEXT"]);
        else if (draw < 0.005)
            Administer(["FT.DROPINDEX", TransientIndex]);
        else if (draw < 0.01)
            Administer(["FT.ALTER", TransientIndex, "SCHEMA", "ADD", $"more{all.LastNumber}", "TAG"]);
        else if (draw < 0.4)
            Query(random.Chance(0.7) ? StableIndex : TransientIndex, random.Below(Groups + 1));
        else
            Write(documents[random.Below(documents.Length)]);
    }

    private void Administer(params string[][] commands)
    {
        _missingIndex = null;
        _caller.Call(commands, TimeoutMicros, _ => Start());
    }

    /// <summary>
    /// Updates or deletes a document. Only hash commands are used, because hinted writes never count toward their
    /// quorum.
    /// </summary>
    private void Write(DocumentHistory document)
    {
        long number = random.Chance(0.2) ? DocumentHistory.Absent : ++all.LastNumber;
        string[] command = number == DocumentHistory.Absent
            ? ["HDEL", document.Key, "n", "group", "padding"]
            : ["HSET", document.Key, "n", Text(number), "group", $"g{number % Groups}", "padding", new string('.', random.Below(workload.PaddingBytesMax))];
        document.Begin(number);
        _caller.Call([command], TimeoutMicros, replies =>
        {
            if (replies is [{ IsError: false }])
                document.OnAcknowledged(context.Queue.NowMicros);
            else if (replies is not null && ReplyReading.IsRefused(replies[0]))
                document.OnRefused();
            Start();
        });
    }

    /// <param name="name">The index to query.</param>
    /// <param name="group">The group to search for, or <see cref="Groups"/> for all documents.</param>
    private void Query(string name, int group)
    {
        string query = group == Groups ? "*" : $"@group:{{g{group}}}";
        bool isSearch = random.Chance(0.6);
        string[] command = isSearch ? ["FT.SEARCH", name, query, "LIMIT", "0", "1000"] : ["FT.AGGREGATE", name, query, "LOAD", "2", "@__key", "@n"];
        long beganMicros = context.Queue.NowMicros;
        _caller.Call([command], TimeoutMicros, replies =>
        {
            if (replies is [{ IsError: false } reply])
                all.CheckQuery(string.Join(' ', command), beganMicros, number => group == Groups || number % Groups == group, isSearch ? Hits(reply) : Rows(reply));
            else if (replies is not null && !Array.Exists(ExpectedErrors, start => replies[0].Text.StartsWith(start, StringComparison.Ordinal)))
                context.ReportBadReply($"client {index} got {replies[0]} for {command[0]}");
            _missingIndex = replies is [{ IsError: true } error] && error.Text.StartsWith("No such index", StringComparison.Ordinal) ? name : null;
            Start();
        });
    }

    /// <summary>
    /// Parses an FT.SEARCH reply. Skips hits without fields, whose documents were deleted after they had matched.
    /// </summary>
    private static List<(string, long)> Hits(RespValue reply) =>
        [.. reply.Items.Skip(1).Chunk(2).Where(static hit => hit[1].Items.Count > 0).Select(static hit => (hit[0].Text, NumberIn(hit[1])))];

    private static List<(string, long)> Rows(RespValue reply) => [.. reply.Items.Skip(1).Select(static row => (ValueIn(row, "__key"), NumberIn(row)))];

    private static long NumberIn(RespValue pairs) => long.Parse(ValueIn(pairs, "n"), CultureInfo.InvariantCulture);

    private static string ValueIn(RespValue pairs, string name) => pairs.Items.Chunk(2).First(pair => pair[0].Text == name)[1].Text;
}
