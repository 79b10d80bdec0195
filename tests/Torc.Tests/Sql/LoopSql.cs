using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Services.Sql;
using Torc.Sql;
using Torc.Sql.Running;
using Torc.Sql.Syntax;
using Torc.Sql.Values;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;

namespace Torc.Tests.Sql;

/// <summary>
/// A SQL session on one node of an in-process test cluster. The virtual clock advances only while the session waits,
/// and by one microsecond each time it is read.
/// </summary>
internal sealed class LoopSql : ISqlHost, IDisposable
{
    private readonly IndexedCluster _cluster;
    private readonly LoopNode _node;
    private readonly SeededRandom _random;
    private long _clockReads;

    public LoopSql(IndexedCluster cluster, int node = 0)
    {
        (_cluster, _node, _random) = (cluster, cluster[node], new SeededRandom((ulong)node));
        Session = new SqlSession(this);
    }

    public SqlSession Session { get; }

    public SqlLimits Limits { get; set; } = new();

    public string User => "default";

    public long Id => 1;

    public long WallMicros => _cluster.Loop.WallMs * 1_000;

    public long MonotonicMicros => _cluster.Loop.Now.MonotonicMicros + _clockReads++;

    public bool IsCancelled { get; set; }

    /// <summary>Called with each pipeline of Redis commands before it is sent.</summary>
    public Action<string>? BeforeCall { get; set; }

    /// <summary>The total size of all replies from the node.</summary>
    public long BytesReceived { get; private set; }

    public int Calls { get; private set; }

    /// <summary>
    /// Runs statements, and returns the last statement's rows as "1|a;2|b" with ∅ for NULL, or its command tag if it
    /// has no result set. If a statement fails, returns its SQLSTATE.
    /// </summary>
    public string Run(string text, params string?[] parameters)
    {
        try
        {
            string shown = "";
            foreach (Statement statement in StatementParser.Parse(text))
            {
                Prepared prepared = Session.Prepare(statement, []);
                using Result result = Session.Execute(prepared, [.. parameters.Zip(
                    prepared.Parameters, static (value, type) => value is null ? null : TextForm.Parse(value, type))]);
                List<string> rows = [];
                while (result.Read() is { } row)
                    rows.Add(string.Join('|', row.Zip(result.Columns!,
                        static (value, column) => value is null ? "∅" : TextForm.Format(value, column.Type))));
                shown = result.Columns is null ? result.Tag : string.Join(';', rows);
            }
            return shown;
        }
        catch (Exception error) when (error is not ShouldAssertException)
        {
            Error = Session.Fail(error);
            return Error.Code == SqlState.Internal ? error.ToString() : Error.Code;
        }
    }

    /// <summary>
    /// Asserts the result of a statement. Use this instead of <c>Run(…).ShouldBe(…)</c> for text with emoji: Shouldly's
    /// character diff splits surrogate pairs, and <c>dotnet test</c> silently drops a failure with such a message.
    /// </summary>
    public void ShouldAnswer(string expected, string text, params string?[] parameters)
    {
        string actual = Run(text, parameters);
        (actual == expected).ShouldBeTrue($"expected {expected}, but got {actual} {Error?.Message}");
    }

    public SqlException? Error { get; private set; }

    public RespValue[] Call(ReadOnlySpan<byte> commands, int count)
    {
        Calls++;
        BeforeCall?.Invoke(Encoding.UTF8.GetString(commands));
        _node.Receive(commands);
        var reader = new RespReplyReader();
        List<RespValue> replies = [];
        for (int waits = 0; replies.Count < count; waits++)
        {
            waits.ShouldBeLessThan(5_000);
            _cluster.Loop.Run();
            _cluster.SubmitClusterRequests(_node.Index);
            ReadOnlySpan<byte> bytes = _node.TakeOutputBytes();
            BytesReceived += bytes.Length;
            if (bytes.IsEmpty)
                _cluster.Loop.Elapse(20);
            while (!bytes.IsEmpty && reader.Read(ref bytes, out RespValue? reply, out _) is var _ && reply is not null)
                replies.Add(reply);
            _node.Receive([]);
        }
        return [.. replies];
    }

    public void Sleep(int milliseconds) => _cluster.Loop.Elapse(milliseconds);

    public void FillRandom(Span<byte> bytes) => _random.Fill(bytes);

    public byte[]? ReadTimeZone(string name) => TimeZoneFiles.Read(name);

    public void Dispose() => Session.Dispose();
}
