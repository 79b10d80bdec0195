using System.Buffers;
using System.Text;
using Torc.Node.Clients.Sessions;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Clients.Sessions;

/// <summary>Tests CLIENT PAUSE. The expected behavior is that of redis-server 7.0.</summary>
public sealed class PauseTests
{
    private readonly LoopCluster _cluster = new(1);

    private LoopNode Node => _cluster[0];

    [Theory]
    [InlineData("SET k v", "+OK")]
    [InlineData("PUBLISH c m", ":0")]
    [InlineData("EVAL redis.call('set',KEYS[1],'v') 1 k", "$-1")]
    [InlineData("EVALSHA ffffffffffffffffffffffffffffffffffffffff 0", "-NOSCRIPT No matching script. Please use EVAL.")]
    public void Commands_that_may_write_wait_until_a_write_pause_ends(string command, string reply)
    {
        Node.Call("CLIENT", "PAUSE", "1000", "WRITE").ShouldBe("+OK");
        Node.Call(command.Split(' ')).ShouldBe("");
        _cluster.Elapse(900);
        Node.TakeOutput().ShouldBe("");
        _cluster.Elapse(200);
        Node.TakeOutput().ShouldBe(reply);
        Node.Call("PING").ShouldBe("+PONG");
    }

    [Theory]
    [InlineData("GET k", "$-1")]
    [InlineData("SET k", "-ERR wrong number of arguments for 'set' command")]
    [InlineData("EVAL_RO return(1) 0", ":1")]
    [InlineData(
        "EVAL_RO redis.call('publish','c','m') 0",
        "-ERR Write commands are not allowed from read-only scripts. "
        + "script: e3f339259617803606c81fee266b41d94531e207, on @user_script:1.")]
    [InlineData("EVAL #!lua\tflags=no-writes\nreturn(2) 0", ":2")]
    public void Commands_that_cannot_write_run_during_a_write_pause(string command, string reply)
    {
        Node.Call("CLIENT", "PAUSE", "1000", "WRITE").ShouldBe("+OK");
        Node.Call([.. command.Split(' ').Select(static word => word.Replace('\t', ' '))]).ShouldBe(reply);
    }

    [Theory]
    [InlineData("no-writes", ":1")]
    [InlineData("allow-oom", "")]
    public void The_flags_of_a_function_decide_whether_a_write_pause_delays_it(string flag, string reply)
    {
        Node.Call(
            "FUNCTION", "LOAD",
            $"#!lua name=l\nredis.register_function{{function_name='f', callback=function() return 1 end, "
            + $"flags={{'{flag}'}}}}").ShouldBe("$1 l");
        Node.CallPipelined("CLIENT PAUSE 1000 WRITE", "FCALL f 0").ShouldBe($"+OK {reply}".TrimEnd());
    }

    /// <summary>
    /// The reply to PUBLISH arrives asynchronously, and makes the session read more commands. The session must not read
    /// the GET then, because the SET before it is still paused.
    /// </summary>
    [Fact]
    public void No_command_overtakes_a_paused_command()
    {
        Node.CallPipelined("PUBLISH c m", "CLIENT PAUSE 1000 WRITE", "SET k v", "GET k").ShouldBe(":0 +OK");
        _cluster.Elapse(1_100);
        Node.TakeOutput().ShouldBe("+OK $1 v");
    }

    [Fact]
    public void A_pause_of_all_commands_also_delays_CLIENT_UNPAUSE()
    {
        Node.Call("CLIENT", "PAUSE", "1000").ShouldBe("+OK");
        Node.CallPipelined("CLIENT UNPAUSE", "PING").ShouldBe("");
        _cluster.Elapse(1_100);
        Node.TakeOutput().ShouldBe("+OK +PONG");
    }

    [Fact]
    public void Overlapping_pauses_use_the_stricter_mode_and_the_later_end()
    {
        Node.CallPipelined("CLIENT PAUSE 1000 WRITE", "CLIENT PAUSE 100 ALL", "PING").ShouldBe("+OK +OK");
        _cluster.Elapse(900);
        Node.TakeOutput().ShouldBe("");
        _cluster.Elapse(200);
        Node.TakeOutput().ShouldBe("+PONG");
    }

    [Fact]
    public void UNPAUSE_resumes_waiting_commands_in_order()
    {
        Node.CallPipelined("CLIENT PAUSE 100000 WRITE", "SET k 1", "INCR k", "GET k").ShouldBe("+OK");
        Session other = Other();
        Ask(other, "CLIENT UNPAUSE").ShouldBe("+OK\r\n");
        _cluster.Elapse(40);
        Node.TakeOutput().ShouldBe("+OK :2 $1 2");
    }

    [Fact]
    public void A_paused_blocking_command_can_be_unblocked_as_soon_as_the_pause_has_ended()
    {
        Node.CallPipelined("CLIENT PAUSE 100000 WRITE", "BLPOP k 0").ShouldBe("+OK");
        Node.Session.IsAboutToBlock.ShouldBeFalse();
        Ask(Other(), "CLIENT UNPAUSE").ShouldBe("+OK\r\n");
        Node.Session.IsAboutToBlock.ShouldBeTrue();
        Node.Session.Unblock(withError: true, _cluster.Now);
        Node.Call("PING").ShouldBe("-UNBLOCKED client unblocked via CLIENT UNBLOCK +PONG");
    }

    [Fact]
    public void A_transaction_that_starts_a_pause_completes_but_a_later_one_that_writes_waits()
    {
        Node.CallPipelined("MULTI", "SET a 1", "CLIENT PAUSE 1000 WRITE", "SET b 2", "EXEC").ShouldBe("+OK +QUEUED +QUEUED +QUEUED *3 +OK +OK +OK");
        Node.CallPipelined("MULTI", "GET b", "EXEC").ShouldBe("+OK +QUEUED *1 $1 2");
        Node.CallPipelined("MULTI", "GET b", "SET b 3", "EXEC").ShouldBe("+OK +QUEUED");
        _cluster.Elapse(1_100);
        Node.TakeOutput().ShouldBe("+QUEUED *2 $1 2 +OK");
    }

    /// <summary>
    /// The node counts its paused commands, and closing a session must decrement that count. Otherwise
    /// <c>ShouldResume</c> would stay true forever.
    /// </summary>
    [Fact]
    public void The_paused_command_of_a_disconnected_client_is_dropped()
    {
        Node.CallPipelined("CLIENT PAUSE 1000 WRITE", "SET k v").ShouldBe("+OK");
        Node.Reconnect();
        _cluster.Elapse(1_100);
        Node.Node.Pause.ShouldResume(_cluster.Now).ShouldBeFalse();
        Node.Call("GET", "k").ShouldBe("$-1");
    }

    [Theory]
    [InlineData("ACL SETUSER ada -set")]
    [InlineData("ACL SETUSER ada resetkeys")]
    [InlineData("ACL DELUSER ada")]
    public void A_paused_command_is_authorized_again_when_the_pause_ends(string revocation)
    {
        var cluster = new IndexedCluster(3);
        cluster.Ask(0, "ACL SETUSER ada on >secret ~* +@all").ShouldBe("+OK");
        cluster[1].CallPipelined("AUTH ada secret", "CLIENT PAUSE 10000 WRITE", "SET k v").ShouldBe("+OK +OK");
        cluster.Ask(0, revocation).ShouldBeOneOf("+OK", ":1");
        cluster.Loop.Elapse(10_100);
        cluster[1].TakeOutput().ShouldStartWith("-NOPERM");
        cluster.Ask(0, "EXISTS k").ShouldBe(":0");
    }

    private Session Other() => Node.Node.OpenSession(99, "127.0.0.1:9", "127.0.0.1:2");

    private string Ask(Session session, string command)
    {
        var input = new ReadOnlySequence<byte>(Encoding.ASCII.GetBytes(command + "\r\n"));
        session.Receive(ref input, _cluster.Now);
        return Encoding.ASCII.GetString(session.Output.Written);
    }
}
