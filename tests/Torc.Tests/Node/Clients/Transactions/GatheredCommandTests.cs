using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Tests.Commands;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// A session gathers pipelined scripts and multi-key commands in a queue while earlier commands finish. A CLIENT PAUSE
/// or an ACL change during that wait must still apply to them.
/// </summary>
public sealed class GatheredCommandTests
{
    private readonly ScriptedHost _host = new(password: null);
    private readonly LoopCluster _cluster;

    public GatheredCommandTests() => _cluster = new LoopCluster(3, shards: 1, nodeHost: _host);

    [Theory]
    [InlineData("MSET a 0 b 0", "+OK", "+OK +OK")]
    [InlineData("EVAL_RO return(7) 1 a", "+OK :7", "+OK")]
    public void A_pause_delays_the_writes_that_have_not_started(string first, string during, string after)
    {
        _cluster[0].Session.PipelineOrder = PipelineOrder.Key; // so that the later commands wait for the SET
        Send("SET x 1", first, "MSET a 1 b 1");
        _cluster[0].Node.Pause.Begin(_cluster.Now.MonotonicMicros + 500_000, pausesAll: false);

        _cluster.Elapse(400);
        _cluster[0].TakeOutput().ShouldBe(during);
        _cluster[1].Call("EXISTS", "a", "b").ShouldBe(":0");

        _cluster.Elapse(200);
        _cluster[0].TakeOutput().ShouldBe(after);
        _cluster[0].Call("GET", "a").ShouldBe("$1 1");
    }

    [Fact]
    public void A_command_that_has_not_started_needs_the_current_permissions()
    {
        ChangeUser("on >secret ~* +@all");
        _cluster.Elapse(1_000);
        _cluster[1].TakeOutput().ShouldBe("+OK");
        _cluster[0].Call("AUTH", "ada", "secret").ShouldBe("+OK");
        _cluster.Cut(2, 0);
        Send("TORC.CONSISTENCY WRITE ALL", "SET x 1", "TORC.CONSISTENCY WRITE QUORUM");
        Send("MSET a1 1 a2 1", "MSET b1 1 b2 1", "DEL a1 a3");
        ChangeUser("resetkeys ~a*");
        _cluster.Elapse(60);
        _cluster[0].TakeOutput().ShouldBe("+OK");

        _cluster.Heal(2, 0);
        _cluster.Elapse(300);

        _cluster[0].TakeOutput().ShouldMatch(@"^\+OK \+OK \+OK -NOPERM .* :1$");
        _cluster[2].Call("EXISTS", "b1", "b2").ShouldBe(":0");
    }

    [Theory]
    [InlineData("~a*", "~b*", @"^\*-1 \*2 \$1 b \$1 x$")]
    [InlineData("~*", "resetkeys ~a*", @"^\*-1 -NOPERM ")]
    public void A_command_behind_a_blocked_command_is_authorized_when_it_starts(
        string before, string change, string replies)
    {
        ChangeUser($"on >secret {before} +@all");
        _cluster.Elapse(1_000);
        _cluster[1].TakeOutput().ShouldBe("+OK");
        _cluster[2].Call("RPUSH", "b", "x").ShouldBe(":1");
        _cluster[0].Call("AUTH", "ada", "secret").ShouldBe("+OK");
        Send("BLPOP a 2", "BLPOP b 0");
        ChangeUser(change);

        _cluster.Elapse(3_000);

        _cluster[0].TakeOutput().ShouldMatch(replies);
    }

    /// <summary>
    /// Sends ACL SETUSER to node 1, and submits the change for all nodes to agree on, as the real server would.
    /// </summary>
    private void ChangeUser(string rules)
    {
        _cluster[1].CallPipelined($"ACL SETUSER ada {rules}").ShouldBeEmpty();
        var request = new ClusterRequest(_host.RequestedChanges.Count, _host.RequestedChanges[^1]);
        _cluster[1].ControlTurn((control, outbox) => control.Submit(request, _cluster.Now, outbox));
    }

    private void Send(params string[] commands) =>
        _cluster[0].Receive(System.Text.Encoding.ASCII.GetBytes(string.Join("\r\n", commands) + "\r\n"));
}
