using System.Net.Sockets;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Settings;

[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class UnixSocketTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private string SocketPath => _directory.Sub("torc.sock");

    public void Dispose() => _directory.Dispose();

    [SystemTheory]
    [InlineData("on")]
    [InlineData("off")]
    public void The_socket_serves_local_clients_and_is_replaced_after_a_crash(string ioUring)
    {
        using var cluster = TorcCluster.Start(
            1, $"--unixsocket={SocketPath}", "--unixsocketperm=660", "--protected-mode=yes", $"--io-uring={ioUring}");
        Tool.Run("stat", "--format=%a", SocketPath).Output.Trim().ShouldBe("660");
        Call("SET", "k", "v").ShouldBe("OK");
        Call("CLIENT", "LIST").ShouldContain($"addr={SocketPath}:0 laddr={SocketPath}:0");
        Call("CLIENT", "INFO").ShouldContain("flags=U");

        cluster[0].Kill();
        File.Exists(SocketPath).ShouldBeTrue();
        cluster[0].Restart();

        Call("GET", "k").ShouldBe("v");
        cluster[0].StopCleanly();
        File.Exists(SocketPath).ShouldBeFalse();
    }

    [SystemFact]
    public void A_resumed_node_drops_commands_whose_client_has_left()
    {
        using var cluster = TorcCluster.Start(3, id => id == 0 ? [$"--unixsocket={SocketPath}"] : []);
        cluster[0].Process.Signal(Signals.Pause);
        Wait.Until("the node to count as down", () =>
            Tool.Run("redis-cli", "-p", $"{cluster[1].Port}", "CLUSTER", "INFO").Output.Contains("known_nodes:2"));
        Send("SET abandoned 1\r\n"u8).Dispose();
        using Socket waiting = Send("SET awaited 1\r\n"u8);

        cluster[0].Process.Signal(Signals.Continue);

        waiting.Receive(new byte[256]).ShouldBeGreaterThan(0);
        Wait.UntilHolds(() => Call("INFO", "commandstats").ShouldContain("cmdstat_set:calls=1,"));
        Wait.UntilHolds(() => Call("EXISTS", "abandoned").ShouldBe("0"));
    }

    private Socket Send(ReadOnlySpan<byte> command)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
        {
            ReceiveTimeout = (int)Wait.Timeout.TotalMilliseconds,
        };
        socket.Connect(new UnixDomainSocketEndPoint(SocketPath));
        socket.Send(command);
        return socket;
    }

    private string Call(params string[] command) =>
        Tool.Run("redis-cli", ["-s", SocketPath, .. command]).ShouldSucceed().Output.Trim();
}
