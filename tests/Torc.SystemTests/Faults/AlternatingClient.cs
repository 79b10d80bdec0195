using System.Globalization;
using System.Net.Sockets;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// A client that visits all nodes in round-robin order, and at each increments a counter and writes a new key. It skips
/// a node that is restarting, and reports any other failure. If a node closes the connection without a reply, the
/// command may or may not have been applied.
/// </summary>
internal sealed class AlternatingClient : IDisposable
{
    private const int PauseMs = 1;
    private readonly TorcNode[] _nodes;
    private readonly TestCounterCommands _commands;
    private readonly RespClient?[] _clients;
    private readonly List<(string Key, bool IsAcknowledged)> _written = [];
    private readonly Thread _thread;
    private volatile bool _stop;
    private volatile int _acknowledged;
    private volatile Exception? _problem;
    private long _count;

    internal AlternatingClient(TorcNode[] nodes, TestCounterCommands commands)
    {
        _nodes = nodes;
        _commands = commands;
        _clients = new RespClient?[nodes.Length];
        _thread = new Thread(Run) { IsBackground = true, Name = "alternating client" };
        _thread.Start();
    }

    /// <summary>The number of acknowledged increments.</summary>
    internal int Acknowledged => _acknowledged;

    /// <summary>The number of increments that got no reply, and may have been applied.</summary>
    internal int Unanswered { get; private set; }

    internal void WaitForMore(int counts)
    {
        int goal = _acknowledged + counts;
        Wait.Until($"{counts} more counts", () => _acknowledged >= goal || _problem is not null);
        _problem.ShouldBeNull();
    }

    /// <summary>
    /// Stops the client, and asserts that it saw no failure and that every node has all acknowledged writes.
    /// </summary>
    internal void Finish()
    {
        Dispose();
        _problem.ShouldBeNull();
        foreach (TorcNode node in _nodes)
        {
            using RespClient client = node.Connect();
            Number(client.Text(_commands.Read)).ShouldBeInRange(_count, _acknowledged + Unanswered, $"through node {node.Id}");
            foreach ((string key, bool isAcknowledged) in _written)
            {
                string? value = client.Text("GET", key);
                (value == key || (!isAcknowledged && value is null))
                    .ShouldBeTrue($"{key} is {value ?? "nil"} through node {node.Id}");
            }
        }
    }

    public void Dispose()
    {
        _stop = true;
        _thread.Join();
        foreach (RespClient? client in _clients)
            client?.Dispose();
    }

    private void Run()
    {
        try
        {
            for (int turn = 0; !_stop; turn++)
            {
                TakeTurn(turn % _nodes.Length);
                Thread.Sleep(PauseMs);
            }
        }
        catch (Exception error)
        {
            _problem = error;
        }
    }

    private void TakeTurn(int node)
    {
        if (_clients[node] is null && !TryConnect(_nodes[node], out _clients[node]))
            return;
        RespClient client = _clients[node]!;
        if (TryCall(client, out RespValue? counted, _commands.Add))
        {
            counted!.Kind.ShouldBe(RespKind.Integer, $"{_commands.Add[0]} through node {node}: {RespClient.TextOf(counted)}");
            counted.Integer.ShouldBeInRange(
                _count + 1, _acknowledged + Unanswered + 1, $"{_commands.Add[0]} through node {node}");
            _count = counted.Integer;
            _acknowledged++;
            string key = string.Create(CultureInfo.InvariantCulture, $"written:{_written.Count}");
            bool isAnswered = TryCall(client, out RespValue? written, "SET", key, key);
            _written.Add((key, isAnswered));
            if (isAnswered)
            {
                RespClient.TextOf(written!).ShouldBe("OK", $"SET through node {node}");
                return;
            }
        }
        else
        {
            Unanswered++;
        }
        client.Dispose();
        _clients[node] = null;
    }

    /// <summary>Runs a command. Returns false if the node closed the connection instead of replying.</summary>
    private static bool TryCall(RespClient client, out RespValue? reply, params ReadOnlySpan<string> command)
    {
        reply = null;
        try
        {
            reply = client.Call(command);
            return true;
        }
        catch (Exception error) when (error is EndOfStreamException
            or SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown })
        {
            return false;
        }
    }

    /// <summary>
    /// Connects if the node accepts commands. A node that is still loading its data accepts the connection, replies
    /// with an error, and closes it.
    /// </summary>
    private static bool TryConnect(TorcNode node, out RespClient? client)
    {
        if (!RespClient.TryConnect(node.Port, out client))
            return false;
        if (TryCall(client, out RespValue? reply, "EXISTS", "any") && !RespClient.IsError(reply!))
            return true;
        client.Dispose();
        client = null;
        return false;
    }

    private static long Number(string? text) => long.Parse(text ?? "0", CultureInfo.InvariantCulture);
}
