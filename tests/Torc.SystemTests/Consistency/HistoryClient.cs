using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>Sends short random pipelines, and records the replies in a <see cref="SharedHistory"/>.</summary>
/// <param name="isPaced">If false, the client sends single commands without pauses, so that more of them race.</param>
internal sealed class HistoryClient(TorcNode node, SharedHistory history, int seed, bool isPaced = true)
    : NodeClient(node)
{
    private const int PipelineMax = 3;
    private const int PauseMsMax = 10;
    private readonly Random _random = new(seed);
    private RespClient? _connection;
    private int _connectionId;

    protected override void Send(RespClient connection)
    {
        if (connection != _connection)
            (_connection, _connectionId) = (connection, history.NextObserver());
        Operation[] operations = [.. Enumerable.Range(0, isPaced ? 1 + _random.Next(PipelineMax) : 1)
            .Select(_ => history.Begin(_connectionId, _random))];
        foreach (Operation operation in operations)
            connection.Append(CommandOf(operation));
        connection.Flush();
        foreach (Operation operation in operations)
        {
            RespValue reply = connection.ReadReply();
            if (!ReplyReading.TryComplete(operation, reply, history.NowMicros))
                Report($"{operation} was answered: {RespClient.TextOf(reply)}");
        }
        if (isPaced)
            Thread.Sleep(_random.Next(PauseMsMax));
    }

    private static string[] CommandOf(Operation operation) => operation.Kind switch
    {
        OperationKind.Read => ["GET", operation.Key],
        OperationKind.Increment => ["INCR", operation.Key],
        OperationKind.Append => ["APPEND", operation.Key, operation.Value!],
        OperationKind.WriteIfAbsent => ["SET", operation.Key, operation.Value!, "NX", "PX", "86400000"],
        OperationKind.Write => ["SET", operation.Key, operation.Value!],
        OperationKind.Delete => ["DEL", operation.Key],
        OperationKind.ReadAndDelete => ["GETDEL", operation.Key],
        _ => throw new ArgumentException($"no command for {operation}", nameof(operation)),
    };
}
