using System.Diagnostics;
using System.Net.Sockets;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>
/// A background client with one connection to one node. When the test kills the node, the client reconnects as soon as
/// the node accepts commands. A disconnect at any other time is reported as a failure.
/// </summary>
internal abstract class NodeClient
{
    private const int PauseMs = 5;
    private readonly Thread _thread;
    private long _connected;
    private volatile int _kills;
    private volatile bool _stop;

    protected NodeClient(TorcNode node)
    {
        Node = node;
        _thread = new Thread(Run) { IsBackground = true };
    }

    internal TorcNode Node { get; }

    /// <summary>The first thing that went wrong; read it after <see cref="Stop"/>.</summary>
    internal string? Problem { get; private set; }

    internal void Start() => _thread.Start();

    /// <summary>Asks the client to stop without waiting for it, so that many clients can finish in parallel.</summary>
    internal void RequestStop() => _stop = true;

    internal void Stop()
    {
        RequestStop();
        _thread.Join();
    }

    /// <summary>
    /// Kills a node with <see cref="Kill"/>, restarts it, and waits until all its replicas are in sync.
    /// </summary>
    internal static void KillAndRestart(TorcNode node, IEnumerable<NodeClient> clients)
    {
        Kill(node, clients);
        node.Restart();
    }

    /// <summary>Kills (SIGKILL) a node, after notifying its clients to expect a disconnect.</summary>
    internal static void Kill(TorcNode node, IEnumerable<NodeClient> clients)
    {
        ExpectDisconnect(node, clients);
        node.Kill();
    }

    internal static void ExpectDisconnect(TorcNode node, IEnumerable<NodeClient> clients)
    {
        foreach (NodeClient client in clients.Where(client => client.Node == node))
            client._kills++;
    }

    /// <summary>Kills all nodes at once, and restarts them.</summary>
    internal static void KillAndRestart(TorcCluster cluster, IEnumerable<NodeClient> clients)
    {
        foreach (NodeClient client in clients)
            client._kills++;
        cluster.KillAll();
        cluster.StartAll();
    }

    /// <summary>Sends some commands and reads all their replies.</summary>
    protected abstract void Send(RespClient connection);

    protected void Report(string problem) =>
        Problem ??= $"client of node {Node.Id}, {Stopwatch.GetElapsedTime(_connected).TotalSeconds:0.00} s "
            + $"into connection {_kills + 1}: {problem}";

    private void Run()
    {
        RespClient? connection = null;
        int killsBefore = 0;
        try
        {
            while (!_stop)
            {
                try
                {
                    if (connection is null)
                    {
                        int kills = _kills;
                        connection = Connect();
                        killsBefore = connection is null ? killsBefore : kills;
                        _connected = Stopwatch.GetTimestamp();
                    }
                    if (connection is null)
                        Thread.Sleep(PauseMs);
                    else
                        Send(connection);
                }
                catch (Exception error) when (error is SocketException or IOException)
                {
                    if (killsBefore == _kills)
                        Report($"the connection failed although the node was not killed: {error.Message}");
                    connection?.Dispose();
                    connection = null;
                    Thread.Sleep(PauseMs);
                }
            }
        }
        catch (Exception error)
        {
            Report(error.ToString());
        }
        finally
        {
            connection?.Dispose();
        }
    }

    /// <summary>Connects to the node. Returns null if the node does not accept commands yet.</summary>
    private RespClient? Connect()
    {
        RespClient connection = Node.Connect();
        if (!RespClient.IsError(connection.Call("EXISTS", "any")))
            return connection;
        connection.Dispose();
        return null;
    }
}
