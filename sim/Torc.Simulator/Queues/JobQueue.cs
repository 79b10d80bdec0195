using Torc.Base;
using Torc.Protocols.Resp;
using static System.FormattableString;

namespace Torc.Simulator.Queues;

/// <summary>
/// The keys of a job queue, the calls on them, and the check of their final state. Jobs move between lists, and each
/// move appends a unique token to a log and returns its position, so the log shows a call that was lost or ran twice.
/// </summary>
internal sealed class JobQueue(QueueWorkload workload)
{
    private const string FillScript = """
        if redis.call('SETNX', KEYS[2], 1) == 1 then redis.call('RPUSH', KEYS[1], unpack(ARGV)) end
        """;

    private const string MoveScript = """
        redis.call('LMOVE', KEYS[2], KEYS[3], 'LEFT', 'RIGHT')
        return redis.call('RPUSH', KEYS[1], ARGV[1])
        """;

    private readonly List<(string Token, long Position)> _acknowledged = [];
    private int _tokens;

    /// <summary>The key of the log, followed by the keys of the job lists.</summary>
    public string[] Keys { get; } =
        [.. Enumerable.Range(0, workload.Lists + 1).Select(n => workload.IsTagged ? $"{{jobs}}{n}" : $"jobs{n}")];

    public string[][] ReadAll =>
        [["MULTI"], .. Keys.Select(static key => (string[])["LRANGE", key, "0", "-1"]), ["EXEC"]];

    /// <summary>Idempotent commands that fill each list with its initial jobs.</summary>
    public string[][] Fill =>
        [.. Keys[1..].Select(key => (string[])["EVAL", FillScript, "2", key, key + ":filled", .. JobsOf(key)])];

    /// <summary>Returns a pipeline that moves a job, and a callback that records its replies.</summary>
    public (string[][] Commands, Action<RespValue[]> OnReplies) NextMove(SeededRandom random)
    {
        int first = random.Below(workload.Lists);
        int second = (first + 1 + random.Below(workload.Lists - 1)) % workload.Lists;
        (string log, string from, string to) = (Keys[0], Keys[1 + first], Keys[1 + second]);
        string[] move = random.Chance(0.5)
            ? ["LMOVE", from, to, "LEFT", "RIGHT"]
            : ["BLMOVE", from, to, "LEFT", "RIGHT", "0.05"];
        if (!workload.HasLog)
            return ([move], static _ => { });
        string token = Invariant($"{++_tokens}");
        string[] append = ["RPUSH", log, token];
        return random.Below(3) switch
        {
            0 => ([["EVAL", MoveScript, "3", log, from, to, token]], replies => RecordReply(token, replies[0])),
            1 => ([["MULTI"], append, move, ["EXEC"]], replies => RecordReply(token, replies[^1].Items.ElementAtOrDefault(0))),
            _ => ([append, move], replies => RecordReply(token, replies[0])),
        };
    }

    /// <summary>Describes what is wrong with the result of <see cref="ReadAll"/>.</summary>
    public IEnumerable<string> Check(RespValue result)
    {
        string[][] lists =
            [.. result.Items.Select(static list => list.Items.Select(static item => item.Text).ToArray())];
        foreach ((string token, int count) in lists[0].CountBy(static one => one).Where(static one => one.Value > 1))
            yield return Invariant($"call {token} ran {count} times");
        foreach ((string token, long position) in _acknowledged)
        {
            if (lists[0].ElementAtOrDefault((int)position - 1) != token)
                yield return Invariant($"call {token} was acknowledged at position {position}, but is not there");
        }
        IEnumerable<string> jobs = lists[1..].SelectMany(static list => list).Order(StringComparer.Ordinal);
        if (!jobs.SequenceEqual(Keys[1..].SelectMany(JobsOf).Order(StringComparer.Ordinal)))
            yield return "the lists do not have each job once";
    }

    private IEnumerable<string> JobsOf(string key) => Enumerable.Range(0, workload.JobsPerList)
        .Select(job => Invariant($"{key}.{job}").PadRight(workload.JobBytes, '_'));

    private void RecordReply(string token, RespValue? reply)
    {
        if (reply is { Kind: RespKind.Integer })
            _acknowledged.Add((token, reply.Integer));
    }
}
