using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.SickNodes;

/// <summary>A call that has ended, or that is still waiting for its reply at <paramref name="EndMicros"/>.</summary>
internal readonly record struct TimedCall(string Command, long StartMicros, long EndMicros, string? Error)
{
    public long Micros => EndMicros - StartMicros;
}

/// <summary>A client of one node that repeats the calls of a <see cref="SharedLoad"/>, and times each call.</summary>
internal sealed class SharedKeyClient(CallerContext context, int number, SharedLoad load, SeededRandom random)
{
    private const int Keys = 6, JobBytes = 6_000;
    private const long TimeoutMicros = 60_000_000, PauseMeanMicros = 5_000;
    private const string MoveScript = "redis.call('DECR', KEYS[1]) return redis.call('INCR', KEYS[2])";

    private readonly Caller _caller = new(context, number, random);
    private readonly List<TimedCall> _ended = [];
    private TimedCall? _waiting;
    private bool _isStopped;

    public IEnumerable<TimedCall> Calls =>
        _waiting is { } call ? _ended.Append(call with { EndMicros = context.Queue.NowMicros }) : _ended;

    public void Start(SimulatedMachine machine) => _caller.ConnectTo(
        machine, TimeoutMicros, StartRound, () => throw new InvariantException($"client {number} cannot connect"));

    public void Stop() => _isStopped = true;

    private void StartRound() => _caller.After((long)random.Exponential(PauseMeanMicros), () =>
    {
        if (!_isStopped && _caller.IsConnected)
            Send(new Queue<string[][]>(DrawRound()));
    });

    /// <summary>Returns calls to make one after another. A call is a pipeline of commands.</summary>
    private string[][][] DrawRound()
    {
        int first = random.Below(Keys);
        string key = $"key:{first}", other = $"key:{(first + 1 + random.Below(Keys - 1)) % Keys}";
        return load switch
        {
            SharedLoad.Pushes => [[["LPUSH", key, "x"]]],
            SharedLoad.Strings => [[["SET", key, "1"]], [["INCR", other]], [["GET", key]], [["MGET", key, other]]],
            SharedLoad.Locks => [[["SET", key, "mine", "NX", "PX", "1000"]], [["DEL", key]]],
            SharedLoad.Pipelines => [[["INCR", key], ["INCR", other], ["GET", key]]],
            SharedLoad.Transfers => [[["MULTI"], ["DECR", key], ["INCR", other], ["EXEC"]]],
            SharedLoad.Scripts => [[["EVAL", MoveScript, "2", key, other]]],
            SharedLoad.Watches => [[["WATCH", key], ["GET", key]], [["MULTI"], ["INCR", key], ["EXEC"]]],
            SharedLoad.BlockingPops => [[["LPUSH", key, "x"]], [["BRPOP", key, "0"]]],
            _ => [[["LPUSH", key, new string('x', JobBytes)]], [["RPOP", key]]],
        };
    }

    private void Send(Queue<string[][]> calls)
    {
        if (!calls.TryDequeue(out string[][]? commands))
        {
            StartRound();
            return;
        }
        var call = new TimedCall(commands[0][0], context.Queue.NowMicros, 0, null);
        _waiting = call;
        _caller.Call(commands, TimeoutMicros, replies =>
        {
            string? error = replies is null ? "the connection was lost" : FirstErrorIn(replies);
            _waiting = null;
            _ended.Add(call with { EndMicros = context.Queue.NowMicros, Error = error });
            if (replies is not null)
                Send(error is null ? calls : []);
        });
    }

    private static string? FirstErrorIn(IEnumerable<RespValue> replies) => replies
        .Select(static reply => reply.IsError ? reply.Text : FirstErrorIn(reply.Items))
        .FirstOrDefault(static error => error is not null);
}
