using System.Text.RegularExpressions;

namespace Torc.Tests.Node.Clients.PubSub;

/// <summary>Tests MONITOR. The expected output comes from redis-server 7.0.</summary>
public sealed partial class MonitorTests
{
    private readonly LoopCluster _cluster = new(1);
    private readonly List<string> _shown = [];

    [Theory]
    [InlineData("SET k v", "[0 client] 'SET' 'k' 'v'")]
    [InlineData("AUTH secret", "[0 client] 'AUTH' '(redacted)'")]
    [InlineData("AUTH me secret", "[0 client] 'AUTH' '(redacted)' '(redacted)'")]
    [InlineData("HELLO 3 AUTH me secret", "[0 client] 'HELLO' '3' 'AUTH' '(redacted)' '(redacted)'")]
    [InlineData("SELECT 3|GET k", "[0 client] 'SELECT' '3'|[3 client] 'GET' 'k'")]
    [InlineData("CONFIG SET requirepass secret|SET k|BOGUS|DEL k", "[0 client] 'DEL' 'k'")]
    [InlineData("ECHO a\n\r\t\a\b\\\u0000", "[0 client] 'ECHO' 'a\\n\\r\\t\\a\\b\\\\\\x00'")]
    [InlineData("MULTI|SET a b|DBSIZE|GET a|EXEC", "[0 client] 'MULTI'|[0 client] 'SET' 'a' 'b'|[0 client] 'DBSIZE'|[0 client] 'GET' 'a'|[0 client] 'EXEC'")]
    [InlineData("MULTI|SET a|EXEC", "[0 client] 'MULTI'|[0 client] 'EXEC'")]
    [InlineData(
        "EVAL redis.call('set','k',1);redis.call('incr','k') 0",
        "[0 client] 'EVAL' 'redis.call('set','k',1);redis.call('incr','k')' '0'"
        + "|[0 lua] 'set' 'k' '1'|[0 lua] 'incr' 'k'")]
    public void Commands_are_shown_once_and_without_secrets(string commands, string shown)
    {
        _cluster[0].Call("MONITOR").ShouldBe("+OK");
        RunAndCollect(commands.Split('|'));
        string.Join('|', _shown).ShouldBe(shown);
    }

    [Fact]
    public void Nothing_is_written_when_nobody_monitors()
    {
        RunAndCollect("SET k v");
        _cluster[0].Call("MONITOR").ShouldBe("+OK");
        _cluster[0].Call("RESET").ShouldBe("+RESET");
        _cluster[0].Node.Broker.Monitors.IsActive.ShouldBeFalse();
        RunAndCollect("SET k v");
        _shown.ShouldBeEmpty();
    }

    [Fact]
    public void MONITOR_is_refused_inside_MULTI() =>
        _cluster[0].CallPipelined("MULTI", "MONITOR", "EXEC").ShouldBe(
            "+OK -ERR MONITOR isn't allowed for DENY BLOCKING client "
            + "-EXECABORT Transaction discarded because of previous errors.");

    /// <summary>
    /// Runs commands and collects their MONITOR lines. A monitoring connection also sees its own commands, interleaved
    /// with their replies.
    /// </summary>
    private void RunAndCollect(params string[] commands)
    {
        foreach (string command in commands)
        {
            foreach (Match line in Line().Matches(_cluster[0].Call(command.Split(' '))))
                _shown.Add(line.Groups[1].Value.Replace('"', '\'').Replace("127.0.0.1:1", "client", StringComparison.Ordinal));
        }
    }

    [GeneratedRegex("""\+\d{10}\.\d{6} (\[[^]]*\]( "([^"\\]|\\.)*")+)""")]
    private static partial Regex Line();
}
