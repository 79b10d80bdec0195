using System.Text;
using Torc.Protocols.Resp;
using Torc.Sql;
using Torc.Sql.Wire;
using static Torc.Tests.Sql.Wire.PostgresTalk;

namespace Torc.Tests.Sql.Wire;

/// <summary>
/// Tests the PostgreSQL wire protocol. Expected replies list each message by its type letter, with selected fields in
/// parentheses.
/// </summary>
public sealed class PostgresSessionTests : IDisposable
{
    private const short None = 0, One = 1;

    private static readonly byte[] Sync = Message('S');

    private readonly PostgresTalk _talk = new("options", "-c application_name=a\\ b");

    [Fact]
    public void Settings_are_told_at_the_start_and_when_they_change()
    {
        _talk.Greeting.ShouldMatch(@"^R K .*S\(application_name=a b\).* Z\(I\)$");
        _talk.Query("SET application_name = 'c'").ShouldBe("C(SET) S(application_name=c) Z(I)");
    }

    [Theory]
    [InlineData("SELECT 1, NULL; SELECT 'é'", "T D(1,null) C(SELECT 1) T D(é) C(SELECT 1) Z(I)")]
    [InlineData(" -- nothing", "I Z(I)")]
    [InlineData("SELECT 1; SELECT '🙂', nope; SELECT 3", "T D(1) C(SELECT 1) E(42703,23) Z(I)")]
    [InlineData("BEGIN; SELECT nope", "C(BEGIN) E(42703,15) Z(E)")]
    [InlineData("COMMIT", "N(25P01) C(COMMIT) Z(I)")]
    [InlineData("COPY (SELECT 'a,b' x, NULL y, '' z) TO STDOUT (FORMAT csv, HEADER)", "H d(x,y,z\n) d(\"a,b\",,\"\"\n) c C(COPY 1) Z(I)")]
    [InlineData("COPY (SELECT 1) TO STDOUT (FORMAT binary)", "E(0A000,28) Z(I)")]
    public void A_simple_query_is_answered(string text, string answer) => _talk.Query(text).ShouldBe(answer);

    [Fact]
    public void An_extended_query_may_be_split_at_every_byte()
    {
        byte[] bytes =
        [
            .. Message('P', "s", "SELECT $1 + 1, $2", One, 23), .. Message('D', 'S', "s"),
            .. Message('B', "", "s", (short)2, One, None, (short)2, 4, 41, -1, One, One), .. Message('E', "", 0), .. Sync,
        ];

        _talk.Say([.. bytes.Chunk(1)]).ShouldBe("1 t(23,25) T 2 D(0000002A,null) C(SELECT 1) Z(I)");
    }

    [Fact]
    public void A_portal_gives_its_rows_in_pieces_until_its_transaction_ends()
    {
        _talk.Query("BEGIN");
        _talk.Say(
            Message('P', "", "SELECT * FROM generate_series(1, 3)", None), Bind("p"), Bind("q"),
            Message('E', "p", 2), Message('E', "q", 1), Sync).ShouldBe("1 2 2 D(1) D(2) s D(1) s Z(T)");
        _talk.Say(Message('E', "p", 2), Message('E', "p", 2), Sync).ShouldBe("D(3) C(SELECT 3) C(SELECT 0) Z(T)");
        _talk.Query("COMMIT");
        _talk.Say(Message('E', "q", 1), Sync).ShouldBe("E(34000) Z(I)");
    }

    [Fact]
    public void After_an_error_all_is_skipped_up_to_Sync()
    {
        _talk.Say(Message('P', "", "SELECT nope", None), Bind(""), Message('Q', "SELECT 1"), Sync).ShouldBe("E(42703,8) Z(I)");
        _talk.Say(Message('P', "s", "", None), Message('P', "s", "", None), Sync).ShouldBe("1 E(42P05) Z(I)");
        _talk.Say(Message('C', 'S', "s"), Message('D', 'S', "s"), Sync).ShouldBe("3 E(26000) Z(I)");
        _talk.Say(Message('P', "", "SELECT $1", None), Bind(""), Sync).ShouldBe("1 E(08P01) Z(I)");
    }

    [Fact]
    public void A_message_that_is_cut_short_is_an_error_and_the_session_goes_on()
    {
        _talk.Say(Message('P', "", "SELECT $1::int", None), Sync);
        foreach (byte[] whole in new[]
        {
            Message('P', "s", "SELECT $1", One, 23),
            Message('B', "", "", One, One, One, 4, 7, None),
            Message('D', 'S', ""),
            Message('E', "", 0)
        })
        {
            for (int end = 5; end < whole.Length; end++)
                _talk.Say(Message((char)whole[0], whole[5..end]), Sync).ShouldMatch(@"^E\((08P01|34000)\) Z\(I\)$");
        }
        _talk.IsOver.ShouldBeFalse();
    }

    [Theory]
    [InlineData("3F00000004", "E(08P01)")]
    [InlineData("5100000003", "E(08P01)")]
    [InlineData("517FFFFFFF", "E(54000)")]
    [InlineData("5800000004", "")]
    public void A_head_that_cannot_be_or_Terminate_ends_the_session(string head, string answer) =>
        (_talk.Say(Convert.FromHexString(head)), _talk.IsOver).ShouldBe((answer, true));

    [Theory]
    [InlineData('Q', "E(54000) Z(I) Z(I)")]
    [InlineData('P', "E(54000) Z(I)")]
    public void A_statement_that_is_too_long_is_refused_and_the_session_goes_on(char kind, string answer)
    {
        byte[] message = Message(kind, new byte[17 << 20]);
        _talk.Say(message[..100], message[100..^3], [.. message[^3..], .. Sync]).ShouldBe(answer);
        _talk.Query("SELECT 1").ShouldBe("T D(1) C(SELECT 1) Z(I)");
    }

    [Fact]
    public void A_cursor_can_be_described_as_a_portal()
    {
        _talk.Query("BEGIN; DECLARE c CURSOR FOR SELECT 1").ShouldBe("C(BEGIN) C(DECLARE CURSOR) Z(T)");
        _talk.Say(Message('D', 'P', "c"), Sync).ShouldBe("T Z(T)");
        _talk.Query("FETCH ALL c; CLOSE c").ShouldBe("T D(1) C(FETCH 1) C(CLOSE CURSOR) Z(T)");
    }

    [Fact]
    public void A_result_that_is_too_large_is_refused_within_the_memory_limit()
    {
        const int Limit = 8 << 20;
        using var host = new PostgresTalk { Limits = new SqlLimits { MemoryBytesMax = Limit } };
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
    public void Many_rows_leave_in_pieces()
    {
        _talk.Query("SELECT repeat('x', 1000) FROM generate_series(1, 300)").ShouldEndWith("C(SELECT 300) Z(I)");
        _talk.PieceBytesMax.ShouldBeLessThan(70_000);
    }

    [Fact]
    public void A_reply_of_RESP_is_a_map_or_an_error_within_the_limit_of_memory()
    {
        using var host = new PostgresTalk { Limits = new SqlLimits { MemoryBytesMax = 10_000 } };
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

    public void Dispose() => _talk.Dispose();

    private static byte[] Bind(string portal) => Message('B', portal, "", None, None, None);
}
