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
    public void What_may_write_waits_for_the_end_of_a_pause_of_writes(string command, string reply)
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
    public void What_does_not_write_goes_on(string command, string reply)
    {
        Node.Call("CLIENT", "PAUSE", "1000", "WRITE").ShouldBe("+OK");
        Node.Call([.. command.Split(' ').Select(static word => word.Replace('\t', ' '))]).ShouldBe(reply);
    }

    [Theory]
    [InlineData("no-writes", ":1")]
    [InlineData("allow-oom", "")]
    public void Of_a_function_its_flags_tell_whether_it_may_write(string flag, string reply)
    {
        Node.Call(
            "FUNCTION", "LOAD",
            $"#!lua name=l\nredis.register_function{{function_name='f', callback=function() return 1 end, "
            + $"flags={{'{flag}'}}}}").ShouldBe("$1 l");
        Node.CallTogether("CLIENT PAUSE 1000 WRITE", "FCALL f 0").ShouldBe($"+OK {reply}".TrimEnd());
    }

    /// <summary>
    /// The reply to PUBLISH normally makes the session resume reading commands. It must not do so while a command is
    /// paused.
    /// </summary>
    [Fact]
    public void None_overtakes_one_that_is_held()
    {
        Node.CallTogether("PUBLISH c m", "CLIENT PAUSE 1000 WRITE", "SET k v", "GET k").ShouldBe(":0 +OK");
        _cluster.Elapse(1_100);
        Node.TakeOutput().ShouldBe("+OK $1 v");
    }

    [Fact]
    public void A_pause_of_all_commands_holds_even_its_own_end()
    {
        Node.Call("CLIENT", "PAUSE", "1000").ShouldBe("+OK");
        Node.CallTogether("CLIENT UNPAUSE", "PING").ShouldBe("");
        _cluster.Elapse(1_100);
        Node.TakeOutput().ShouldBe("+OK +PONG");
    }

    [Fact]
    public void A_pause_of_all_commands_lasts_as_long_as_one_of_writes_that_it_meets()
    {
        Node.CallTogether("CLIENT PAUSE 1000 WRITE", "CLIENT PAUSE 100 ALL", "PING").ShouldBe("+OK +OK");
        _cluster.Elapse(900);
        Node.TakeOutput().ShouldBe("");
        _cluster.Elapse(200);
        Node.TakeOutput().ShouldBe("+PONG");
    }

    [Fact]
    public void Unpause_lets_what_waits_go_on_in_its_order()
    {
        Node.CallTogether("CLIENT PAUSE 100000 WRITE", "SET k 1", "INCR k", "GET k").ShouldBe("+OK");
        Session other = Other();
        Ask(other, "CLIENT UNPAUSE").ShouldBe("+OK\r\n");
        _cluster.Elapse(40);
        Node.TakeOutput().ShouldBe("+OK :2 $1 2");
    }

    [Fact]
    public void A_held_blocking_command_can_be_unblocked_as_soon_as_the_pause_has_ended()
    {
        Node.CallTogether("CLIENT PAUSE 100000 WRITE", "BLPOP k 0").ShouldBe("+OK");
        Node.Session.IsAboutToBlock.ShouldBeFalse();
        Ask(Other(), "CLIENT UNPAUSE").ShouldBe("+OK\r\n");
        Node.Session.IsAboutToBlock.ShouldBeTrue();
        Node.Session.Unblock(withError: true, _cluster.Now);
        Node.Call("PING").ShouldBe("-UNBLOCKED client unblocked via CLIENT UNBLOCK +PONG");
    }

    [Fact]
    public void A_transaction_that_pauses_is_finished_and_one_that_writes_waits()
    {
        Node.CallTogether("MULTI", "SET a 1", "CLIENT PAUSE 1000 WRITE", "SET b 2", "EXEC").ShouldBe("+OK +QUEUED +QUEUED +QUEUED *3 +OK +OK +OK");
        Node.CallTogether("MULTI", "GET b", "EXEC").ShouldBe("+OK +QUEUED *1 $1 2");
        Node.CallTogether("MULTI", "GET b", "SET b 3", "EXEC").ShouldBe("+OK +QUEUED");
        _cluster.Elapse(1_100);
        Node.TakeOutput().ShouldBe("+QUEUED *2 $1 2 +OK");
    }

    /// <summary>
    /// A closed session must leave the count of paused commands. Otherwise <c>IsOver</c> would report forever that
    /// there are commands to resume.
    /// </summary>
    [Fact]
    public void A_client_that_leaves_is_not_waited_for()
    {
        Node.CallTogether("CLIENT PAUSE 1000 WRITE", "SET k v").ShouldBe("+OK");
        Node.Reconnect();
        _cluster.Elapse(1_100);
        Node.Node.Pause.IsOver(_cluster.Now).ShouldBeFalse();
        Node.Call("GET", "k").ShouldBe("$-1");
    }

    [Theory]
    [InlineData("ACL SETUSER ada -set")]
    [InlineData("ACL SETUSER ada resetkeys")]
    [InlineData("ACL DELUSER ada")]
    public void A_held_command_is_authorized_again_when_the_pause_ends(string revocation)
    {
        var cluster = new IndexedCluster(3);
        cluster.Ask(0, "ACL SETUSER ada on >secret ~* +@all").ShouldBe("+OK");
        cluster[1].CallTogether("AUTH ada secret", "CLIENT PAUSE 10000 WRITE", "SET k v").ShouldBe("+OK +OK");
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
