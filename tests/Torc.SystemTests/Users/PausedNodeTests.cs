using System.Net.Sockets;
using System.Text;
using Npgsql;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Memcached;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Users;

/// <summary>Tests how a node handles commands that arrived while its process was paused (SIGSTOP).</summary>
[Trait(Nightly.Trait, Nightly.Slow)]
public sealed class PausedNodeTests
{
    [SystemFact]
    public void A_resumed_node_learns_the_current_users_before_it_runs_waiting_commands()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--storage=memory", "--partitions=8");
        TorcNode paused = cluster[2];
        using RespClient admin = cluster[0].Connect(), deleted = paused.Connect(), waiting = paused.Connect();
        admin.Text("ACL", "SETUSER", "ada", "on", ">secret", "~*", "+@all").ShouldBe("OK");
        admin.Text("ACL", "SETUSER", "bob", "on", ">secret", "~*", "+@all").ShouldBe("OK");
        deleted.Text("AUTH", "ada", "secret").ShouldBe("OK");
        waiting.Text("PING").ShouldBe("PONG");

        Pause(paused);
        admin.Text("ACL", "DELUSER", "ada").ShouldBe("1"); // Answered once the paused node counts as down.
        admin.Text("ACL", "SETUSER", "bob", "off").ShouldBe("OK");
        admin.Text("ACL", "SETUSER", "default", ">secret").ShouldBe("OK");
        Send(deleted, "INCR", "by-deleted");
        Send(deleted, "ACL", "SETUSER", "ada", "on", ">secret", "~*", "+@all");
        Send(waiting, "ACL", "WHOAMI");
        using RespClient disabled = paused.Connect(), anonymous = paused.Connect();
        Send(disabled, "AUTH", "bob", "secret");
        Send(anonymous, "INCR", "by-stranger");
        using TcpClient browser = PostToDashboard(paused, """{"command":["SLOWLOG","GET"]}""");
        paused.Process.Signal(Signals.Continue);

        disabled.ReadReply().Text.ShouldStartWith("WRONGPASS");
        anonymous.ReadReply().Text.ShouldStartWith("NOAUTH");
        using var response = new StreamReader(browser.GetStream());
        response.ReadLine().ShouldBe("HTTP/1.1 401 Unauthorized");
        deleted.IsClosedByNode().ShouldBeTrue();
        waiting.ReadReply().Text.ShouldBe("default");
        admin.Text("EXISTS", "by-deleted", "by-stranger").ShouldBe("0");
        admin.Call("ACL", "USERS").Items.Select(static user => user.Text).ShouldBe(["bob", "default"]);
    }

    [SystemFact]
    public void A_resumed_node_drops_the_commands_of_clients_that_left_during_the_pause()
    {
        int ports = FreePorts.Take(2);
        using TorcCluster cluster = TorcCluster.Start(
            1, "--storage=memory", "--partitions=8", $"--memcached-port={ports}", $"--sql-port={ports + 1}");
        TorcNode node = cluster[0];
        using RespClient waiting = node.Connect(), disconnected = node.Connect(), idle = node.Connect();
        disconnected.Text("PING").ShouldBe("PONG");
        idle.Text("PING").ShouldBe("PONG");
        using NpgsqlConnection sql = OpenSql(ports + 1);
        using (var create = new NpgsqlCommand("CREATE TABLE t (id int PRIMARY KEY, n int)", sql))
            create.ExecuteNonQuery();

        Pause(node);
        Send(waiting, "INCR", "by-patient");
        Send(disconnected, "INCR", "by-gone");
        disconnected.Socket.Close();
        using (RespClient neverAccepted = node.Connect())
            Send(neverAccepted, "INCR", "by-never-accepted");
        using (var memcached = new MemcachedClient(MemcachedClient.Connect(ports)))
            memcached.Send("set by-memcached 0 0 1\r\n1");
        using (var insert = new NpgsqlCommand("INSERT INTO t VALUES (1, 1)", sql) { CommandTimeout = 2 })
            Should.Throw<NpgsqlException>(() => insert.ExecuteNonQuery()); // It times out and disconnects.
        node.Process.Signal(Signals.Continue);

        waiting.ReadReply().Integer.ShouldBe(1);
        Wait.UntilHolds(() => waiting.Text("INFO", "clients")!.ShouldContain("connected_clients:2\r"));
        using RespClient fresh = node.Connect();
        foreach (RespClient halfClosing in (RespClient[])[idle, fresh])
        {
            Send(halfClosing, "SET", "after", "pause");
            halfClosing.Socket.Shutdown(SocketShutdown.Send);
            halfClosing.ReadReply().Text.ShouldBe("OK");
        }
        waiting.Call("KEYS", "*").Items.Select(static key => key.Text).Order().ShouldBe(["after", "by-patient"]);
    }

    /// <summary>
    /// Pauses a node and waits until all its threads have stopped, because SIGSTOP is asynchronous and the node could
    /// otherwise still run a command.
    /// </summary>
    private static void Pause(TorcNode node)
    {
        node.Process.Signal(Signals.Pause);
        Wait.UntilHolds(() => Directory.GetDirectories($"/proc/{node.Process.Id}/task").All(IsStopped).ShouldBeTrue());

        static bool IsStopped(string thread)
        {
            try
            {
                return File.ReadLines($"{thread}/status")
                    .Any(static line => line.Contains("T (stopped)", StringComparison.Ordinal));
            }
            catch (IOException)
            {
                return true; // the thread has ended
            }
        }
    }

    private static TcpClient PostToDashboard(TorcNode node, string body)
    {
        var client = new TcpClient(node.Host, node.HttpPort) { ReceiveTimeout = 60_000 };
        client.GetStream().Write(Encoding.ASCII.GetBytes(
            $"POST /dashboard/run HTTP/1.1\r\nHost: {node.Host}\r\nTorc-Dashboard: 1\r\n"
            + $"Content-Length: {body.Length}\r\n\r\n{body}"));
        return client;
    }

    private static NpgsqlConnection OpenSql(int port)
    {
        var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={port};Username=default;Pooling=false;Cancellation Timeout=-1;"
            + "Server Compatibility Mode=NoTypeLoading");
        connection.Open();
        return connection;
    }

    private static void Send(RespClient client, params ReadOnlySpan<string> command)
    {
        client.Append(command);
        client.Flush();
    }
}
