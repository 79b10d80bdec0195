using System.Globalization;
using System.Net.Sockets;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// A client that takes turns through all nodes: at each it counts one key up and writes another one. A node that is being replaced is passed over; any other failure is a problem. A
/// command that its node left without an answer when it closed the connection may have been made.
/// </summary>
internal sealed class AlternatingClient : IDisposable
{
    private const int PauseMs = 1;
    private readonly TorcNode[] _nodes;
    private readonly Counting _counting;
    private readonly RespClient?[] _clients;
    private readonly List<(string Key, bool IsAcknowledged)> _written = [];
    private readonly Thread _thread;
    private volatile bool _stop;
    private volatile int _acknowledged;
    private volatile Exception? _problem;
    private long _count;

    internal AlternatingClient(TorcNode[] nodes, Counting counting)
    {
        _nodes = nodes;
        _counting = counting;
        _clients = new RespClient?[nodes.Length];
        _thread = new Thread(Run) { IsBackground = true, Name = "alternating client" };
        _thread.Start();
    }

    /// <summary>Counted, with an answer.</summary>
    internal int Acknowledged => _acknowledged;

    /// <summary>Counted, perhaps.</summary>
    internal int Unanswered { get; private set; }

    internal void WaitForMore(int counts)
    {
        int goal = _acknowledged + counts;
        Wait.Until($"{counts} more counts", () => _acknowledged >= goal || _problem is not null);
        _problem.ShouldBeNull();
    }

    /// <summary>Stops; fails when anything went wrong, or when a node does not have what was acknowledged.</summary>
    internal void Finish()
    {
        Dispose();
        _problem.ShouldBeNull();
        foreach (TorcNode node in _nodes)
        {
            using RespClient client = node.Connect();
            Number(client.Text(_counting.Read)).ShouldBeInRange(_count, _acknowledged + Unanswered, $"through node {node.Id}");
            foreach ((string key, bool isAcknowledged) in _written)
            {
                string? value = client.Text("GET", key);
                (value == key || (!isAcknowledged && value is null)).ShouldBeTrue($"{key} is {value ?? "nil"} through node {node.Id}");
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
        if (TryCall(client, out RespValue? counted, _counting.Add))
        {
            counted!.Kind.ShouldBe(RespKind.Integer, $"{_counting.Add[0]} through node {node}: {RespClient.TextOf(counted)}");
            counted.Integer.ShouldBeInRange(_count + 1, _acknowledged + Unanswered + 1, $"{_counting.Add[0]} through node {node}");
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

    /// <summary>False when the node closed the connection instead of answering.</summary>
    private static bool TryCall(RespClient client, out RespValue? reply, params ReadOnlySpan<string> command)
    {
        reply = null;
        try
        {
            reply = client.Call(command);
            return true;
        }
        catch (Exception error) when (error is EndOfStreamException or SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown })
        {
            return false;
        }
    }

    /// <summary>A node that reads its data accepts, says so, and closes.</summary>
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
