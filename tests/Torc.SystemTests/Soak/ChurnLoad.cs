using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Soak;

/// <summary>
/// Sessions that expire after ten seconds, and a job queue that is emptied as fast as it is filled. No key name is
/// used twice, so the amount of live data stays constant while the number of keys ever written grows.
/// </summary>
internal sealed class ChurnLoad(IEnumerable<TorcNode> nodes) : IDisposable
{
    private const int SessionsPerRound = 20, JobsPerRound = 10;
    private static readonly string Payload = new('x', 400);

    private readonly RespClient[] _clients = [.. nodes.Select(static node => node.Connect())];
    private long _round;

    internal long Commands { get; private set; }

    internal long Errors { get; private set; }

    internal void RunRound()
    {
        _round++;
        Send(Enumerable.Range(0, SessionsPerRound)
            .Select(session => new[] { "SET", $"session:{_round}:{session}", Payload, "EX", "10" }));
        Send(Enumerable.Range(0, JobsPerRound).Select(job => $"job:{_round}:{job}").SelectMany(static job => new[]
        {
            new[] { "HSET", job, "payload", Payload, "state", "waiting" },
            ["LPUSH", "queue", job],
        }));
        string[] taken = Send(Enumerable.Repeat<string[]>(["RPOP", "queue"], JobsPerRound + 1));
        Send(taken.Select(static job => new[] { "DEL", job }));
    }

    public void Dispose() => Array.ForEach(_clients, static client => client.Dispose());

    /// <summary>Sends a pipeline through the next node, and returns the replies that are neither null nor errors.</summary>
    private string[] Send(IEnumerable<string[]> commands)
    {
        RespClient client = _clients[Commands % _clients.Length];
        string[][] pipeline = [.. commands];
        Array.ForEach(pipeline, command => client.Append(command));
        client.Flush();
        var replies = pipeline.Select(_ => client.ReadReply()).ToLookup(RespClient.IsError);
        Commands += pipeline.Length;
        Errors += replies[true].Count();
        return [.. replies[false].Select(RespClient.TextOf).OfType<string>()];
    }
}
