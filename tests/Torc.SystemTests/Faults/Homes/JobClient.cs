using System.Diagnostics;
using Torc.Protocols.Resp;
using Torc.SystemTests.Consistency;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults.Homes;

/// <summary>Adds a job to a queue, takes the oldest job, and completes it, as job queues do.</summary>
internal sealed class JobClient(TorcNode node, string tag) : NodeClient(node)
{
    private const string Add = """
        local id = redis.call('INCR', KEYS[1])
        redis.call('HSET', KEYS[1] .. id, 'state', 'new')
        redis.call('LPUSH', KEYS[2], id)
        return id
        """;

    private long _longestTicks;
    private volatile int _rounds;

    /// <summary>
    /// The IDs of the added jobs. Read this and <see cref="Taken"/> only after the client has stopped.
    /// </summary>
    internal List<long> Added { get; } = [];

    internal List<long> Taken { get; } = [];

    internal int Rounds => _rounds;

    /// <summary>The longest wait for a reply since the last call of this method.</summary>
    internal TimeSpan TakeLongestWait() => TimeSpan.FromTicks(Interlocked.Exchange(ref _longestTicks, 0));

    protected override void Send(RespClient connection)
    {
        Added.Add(Time(() => connection.Call("EVAL", Add, "2", $"{tag}id", $"{tag}waiting")).Integer);
        string job = Time(() => connection.Call("BLMOVE", $"{tag}waiting", $"{tag}active", "RIGHT", "LEFT", "5")).Text;
        Taken.Add(long.Parse(job));
        RespValue done = Time(() => connection.Transact(
            ["LREM", $"{tag}active", "1", job], ["DEL", $"{tag}id{job}"], ["INCR", $"{tag}completed"]));
        if (done.Items is not [{ Integer: 1 }, { Integer: 1 }, _])
            Report($"job {job} was completed with {done}");
        _rounds++;
    }

    private RespValue Time(Func<RespValue> call)
    {
        long started = Stopwatch.GetTimestamp();
        RespValue reply = call();
        long ticks = Stopwatch.GetElapsedTime(started).Ticks;
        if (ticks > Interlocked.Read(ref _longestTicks))
            Interlocked.Exchange(ref _longestTicks, ticks);
        if (reply.IsNull || reply.FirstError() is not null)
            throw new InvalidDataException($"unexpected reply {reply}");
        return reply;
    }
}
