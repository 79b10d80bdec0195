using System.Text;
using Torc.Protocols.Resp;
using Torc.Sql;
using Torc.Sql.Wire;
using static Torc.Tests.Sql.Wire.PostgresTestClient;

namespace Torc.Tests.Sql.Wire;

/// <summary>
/// Tests the PostgreSQL wire protocol. Expected replies list each message by its type letter, with selected fields in
/// parentheses.
/// </summary>
public sealed class PostgresSessionTests : IDisposable
{
    private const short None = 0, One = 1;

    private static readonly byte[] Sync = Message('S');

    private readonly PostgresTestClient _client = new("options", "-c application_name=a\\ b");

    [Fact]
    public void Parameters_are_reported_at_startup_and_when_they_change()
    {
        _client.Greeting.ShouldMatch(@"^R K .*S\(application_name=a b\).* Z\(I\)$");
        _client.Query("SET application_name = 'c'").ShouldBe("C(SET) S(application_name=c) Z(I)");
    }

    [Theory]
    [InlineData("SELECT 1, NULL; SELECT 'é'", "T D(1,null) C(SELECT 1) T D(é) C(SELECT 1) Z(I)")]
    [InlineData(" -- nothing", "I Z(I)")]
    [InlineData("SELECT 1; SELECT '🙂', nope; SELECT 3", "T D(1) C(SELECT 1) E(42703,23) Z(I)")]
    [InlineData("BEGIN; SELECT nope", "C(BEGIN) E(42703,15) Z(E)")]
    [InlineData("COMMIT", "N(25P01) C(COMMIT) Z(I)")]
    [InlineData("COPY (SELECT 'a,b' x, NULL y, '' z) TO STDOUT (FORMAT csv, HEADER)", "H d(x,y,z\n) d(\"a,b\",,\"\"\n) c C(COPY 1) Z(I)")]
    [InlineData("COPY (SELECT 1) TO STDOUT (FORMAT binary)", "E(0A000,28) Z(I)")]
    public void A_simple_query_is_answered(string text, string answer) => _client.Query(text).ShouldBe(answer);

    [Fact]
    public void An_extended_query_may_be_split_at_every_byte()
    {
        byte[] bytes =
        [
            .. Message('P', "s", "SELECT $1 + 1, $2", One, 23), .. Message('D', 'S', "s"),
            .. Message('B', "", "s", (short)2, One, None, (short)2, 4, 41, -1, One, One), .. Message('E', "", 0), .. Sync,
        ];

        _client.Exchange([.. bytes.Chunk(1)]).ShouldBe("1 t(23,25) T 2 D(0000002A,null) C(SELECT 1) Z(I)");
    }

    [Fact]
    public void A_portal_returns_rows_in_batches_until_its_transaction_ends()
    {
        _client.Query("BEGIN");
        _client.Exchange(
            Message('P', "", "SELECT * FROM generate_series(1, 3)", None), Bind("p"), Bind("q"),
            Message('E', "p", 2), Message('E', "q", 1), Sync).ShouldBe("1 2 2 D(1) D(2) s D(1) s Z(T)");
        _client.Exchange(Message('E', "p", 2), Message('E', "p", 2), Sync).ShouldBe("D(3) C(SELECT 3) C(SELECT 0) Z(T)");
        _client.Query("COMMIT");
        _client.Exchange(Message('E', "q", 1), Sync).ShouldBe("E(34000) Z(I)");
    }

    [Fact]
    public void After_an_error_all_messages_are_skipped_until_Sync()
    {
        _client.Exchange(Message('P', "", "SELECT nope", None), Bind(""), Message('Q', "SELECT 1"), Sync).ShouldBe("E(42703,8) Z(I)");
        _client.Exchange(Message('P', "s", "", None), Message('P', "s", "", None), Sync).ShouldBe("1 E(42P05) Z(I)");
        _client.Exchange(Message('C', 'S', "s"), Message('D', 'S', "s"), Sync).ShouldBe("3 E(26000) Z(I)");
        _client.Exchange(Message('P', "", "SELECT $1", None), Bind(""), Sync).ShouldBe("1 E(08P01) Z(I)");
    }

    [Fact]
    public void A_truncated_message_is_an_error_and_the_session_continues()
    {
        _client.Exchange(Message('P', "", "SELECT $1::int", None), Sync);
        foreach (byte[] message in new[]
        {
            Message('P', "s", "SELECT $1", One, 23),
            Message('B', "", "", One, One, One, 4, 7, None),
            Message('D', 'S', ""),
            Message('E', "", 0)
        })
        {
            for (int end = 5; end < message.Length; end++)
                _client.Exchange(Message((char)message[0], message[5..end]), Sync).ShouldMatch(@"^E\((08P01|34000)\) Z\(I\)$");
        }
        _client.IsClosed.ShouldBeFalse();
    }

    [Theory]
    [InlineData("3F00000004", "E(08P01)")]
    [InlineData("5100000003", "E(08P01)")]
    [InlineData("517FFFFFFF", "E(54000)")]
    [InlineData("5800000004", "")]
    public void An_invalid_header_or_Terminate_ends_the_session(string header, string answer) =>
        (_client.Exchange(Convert.FromHexString(header)), _client.IsClosed).ShouldBe((answer, true));

    [Theory]
    [InlineData('Q', "E(54000) Z(I) Z(I)")]
    [InlineData('P', "E(54000) Z(I)")]
    public void A_statement_that_is_too_long_is_refused_and_the_session_continues(char kind, string answer)
    {
        byte[] message = Message(kind, new byte[17 << 20]);
        _client.Exchange(message[..100], message[100..^3], [.. message[^3..], .. Sync]).ShouldBe(answer);
        _client.Query("SELECT 1").ShouldBe("T D(1) C(SELECT 1) Z(I)");
    }

    [Fact]
    public void A_cursor_can_be_described_as_a_portal()
    {
        _client.Query("BEGIN; DECLARE c CURSOR FOR SELECT 1").ShouldBe("C(BEGIN) C(DECLARE CURSOR) Z(T)");
        _client.Exchange(Message('D', 'P', "c"), Sync).ShouldBe("T Z(T)");
        _client.Query("FETCH ALL c; CLOSE c").ShouldBe("T D(1) C(FETCH 1) C(CLOSE CURSOR) Z(T)");
    }

    [Fact]
    public void A_result_that_is_too_large_is_refused_within_the_memory_limit()
    {
        const int Limit = 8 << 20;
        using var host = new PostgresTestClient { Limits = new SqlLimits { MemoryBytesMax = Limit } };
        using var sql = new RespSql(host);
        byte[] Run(string text) => sql.Run([Encoding.UTF8.GetBytes(text)], RespProtocol.Resp2);
        Run("SELECT repeat('x', 1000) FROM generate_series(1, 1500)").Length.ShouldBeGreaterThan(1_500_000);

        long before = GC.GetAllocatedBytesForCurrentThread();
        byte[] reply = Run("SELECT repeat('x', 10000) FROM generate_series(1, 100) a, generate_series(1, 100) b");
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(Limit);
        Encoding.UTF8.GetString(reply).ShouldMatch("^-OOM .*sql-memory-max");
        host.Query("SELECT r, r, r FROM repeat('x', 1000000) r").ShouldBe("T E(53200) Z(I)");
    }

    [Fact]
    public void A_large_result_is_sent_in_bounded_writes()
    {
        _client.Query("SELECT repeat('x', 1000) FROM generate_series(1, 300)").ShouldEndWith("C(SELECT 300) Z(I)");
        _client.LargestSendBytes.ShouldBeLessThan(70_000);
    }

    [Fact]
    public void SQL_over_RESP_returns_a_map_or_an_error_and_obeys_the_memory_limit()
    {
        using var host = new PostgresTestClient { Limits = new SqlLimits { MemoryBytesMax = 10_000 } };
        using var sql = new RespSql(host);
        string Run(params string[] words) =>
            Encoding.UTF8.GetString(sql.Run([.. words.Select(Encoding.UTF8.GetBytes)], RespProtocol.Resp3))
            .Replace("\r\n", " ", StringComparison.Ordinal);

        Run("SELECT $1 + 1 a, true b", "2").ShouldBe(
            "%5 $7 columns *2 $1 a $1 b $5 types *2 $7 integer $7 boolean $4 rows *1 *2 :3 #t $4 done $8 SELECT 1 $7 notices *0 ");
        Run("SELECT nope").ShouldMatch(@"^-ERR column .* \(SQLSTATE 42703, position 8\)");
        Run("SELECT 1", "2").ShouldContain("42P02");
        Run("COPY t FROM STDIN").ShouldContain("sql-port");
        Run("SELECT repeat('x', 1000) FROM generate_series(1, 20)").ShouldStartWith("-OOM ");
    }

    public void Dispose() => _client.Dispose();

    private static byte[] Bind(string portal) => Message('B', portal, "", None, None, None);
}
