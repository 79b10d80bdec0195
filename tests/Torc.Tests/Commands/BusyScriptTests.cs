using System.Buffers;
using System.Text;
using Torc.Base;
using Torc.Commands;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Protocols.Resp;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>What other clients see while a long script runs, with and without busy-reply-threshold.</summary>
public sealed class BusyScriptTests
{
    private const string Endless = "while true do end";

    private const string Busy = "-BUSY Redis is busy running a script. You can only call ";

    private LoopCluster _cluster = null!;
    private Session _other = null!;

    /// <summary>
    /// The node that runs the script. A long script yields by sending a no-op request for the key "", and resumes on
    /// the reply. Another node (Peer) serves that key, so the test advances the script by delivering messages.
    /// </summary>
    private LoopNode Node => _cluster[_cluster[0].ReplicasOf("")[1]];

    private LoopNode Peer => _cluster[_cluster[0].ReplicasOf("")[0]];

    [Theory]
    [InlineData(0)]
    [InlineData(1_000)]
    public void Other_clients_are_served_if_the_busy_threshold_is_unset_or_not_yet_reached(int thresholdMs)
    {
        Start(thresholdMs, "EVAL", Endless, "0");
        Ask("PING").ShouldBe("+PONG");
        Ask("SCRIPT", "KILL").ShouldBe("+OK");
        _cluster.Run();
        Node.TakeOutput().ShouldStartWith("-ERR Script killed by user with SCRIPT KILL");
        Ask("SCRIPT", "KILL").ShouldStartWith("-NOTBUSY");
    }

    [Theory]
    [InlineData("EVAL", Endless, "SCRIPT", "FUNCTION")]
    [InlineData("FCALL", "endless", "FUNCTION", "SCRIPT")]
    public void A_busy_node_accepts_only_the_matching_kill(string command, string script, string right, string wrong)
    {
        Start(thresholdMs: 10, command, script, "0");
        Ask("PING").ShouldBe($"{Busy}{right} KILL or SHUTDOWN NOSAVE.");
        Peer.Send("PING").ShouldBe("+PONG");
        Ask(wrong, "KILL").ShouldStartWith(Busy + right);
        Ask(right, "KILL").ShouldBe("+OK");
        _cluster.Run();
        Node.TakeOutput().ShouldStartWith($"-ERR Script killed by user with {right} KILL");
        Ask("PING").ShouldBe("+PONG");
    }

    [Fact]
    public void A_refused_EXEC_ends_its_transaction()
    {
        Start(thresholdMs: 10, "EVAL", Endless, "0");
        Ask("MULTI").ShouldBe("+OK");
        Ask("INCR", "k").ShouldStartWith(Busy);
        Ask("EXEC").ShouldStartWith("-EXECABORT Transaction discarded because of: BUSY");
        Ask("DISCARD").ShouldBe("-ERR DISCARD without MULTI");
    }

    [Fact]
    public void The_node_recovers_when_the_client_of_the_script_disconnects()
    {
        Start(thresholdMs: 10, "EVAL", Endless, "0");
        Ask("PING").ShouldStartWith(Busy);
        Node.Reconnect();
        Ask("PING").ShouldBe("+PONG");
    }

    /// <summary>Starts a cluster and the script, and returns when the script has run for 40 ms.</summary>
    private void Start(int thresholdMs, params string[] command)
    {
        var options = new NodeOptions { Families = new CommandOptions { BusyThresholdMs = thresholdMs } };
        _cluster = new LoopCluster(3, options: options);
        _other = Node.Node.OpenSession(99, "127.0.0.1:9", "127.0.0.1:2");
        Node.Call("FUNCTION", "LOAD", $"#!lua name=l\nredis.register_function('endless', function() {Endless} end)");
        Node.Send(command).ShouldBe("");
        RunRounds();
        _cluster.Cut(Node.Index, Peer.Index);
        _cluster.Elapse(40);
        _cluster.Heal(Node.Index, Peer.Index);
        RunRounds();
    }

    private void RunRounds()
    {
        for (int round = 0; round < 6; round++)
            _cluster.RunOnce();
    }

    private string Ask(params string[] command)
    {
        using var bytes = new ByteWriter();
        bytes.Command(command);
        var input = new ReadOnlySequence<byte>(bytes.Written.ToArray());
        _other.Output.Clear();
        _other.Receive(ref input, _cluster.Now);
        return Encoding.ASCII.GetString(_other.Output.Written).TrimEnd();
    }
}
