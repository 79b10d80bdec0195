using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Caches;

/// <summary>
/// A client that keeps creating keys, with a TTL that outlasts the run, and rereads, overwrites and deletes recent
/// keys. It is the only writer of its keys, so it knows their possible values.
/// It checks invariant 16: a read returns the last acknowledged value or nil, and after a nil, the key stays absent
/// until it is written again. It records such keys for the <see cref="CacheScanner"/>.
/// </summary>
internal sealed class CacheClient(
    CallerContext context, CacheWorkload workload, int index, SeededRandom random,
    Dictionary<string, long> absentSinceMicros, Action<string, string> reportViolation)
{
    public const string KeyPrefix = "cached:";

    private const long TimeoutMicros = 8_000_000;
    private const int Pipeline = 6;

    /// <summary>The number of most recent keys that the client reuses.</summary>
    private const int RecentKeys = 300;

    private readonly Caller _caller = new(context, index, random.Fork("connections"));
    private readonly List<Key> _keys = [];
    private long _writes;
    private bool _stopped;

    public bool IsBusy => _caller.IsBusy;

    /// <summary>The number of reads that discovered an eviction.</summary>
    public long Missed { get; private set; }

    public void Start() => _caller.After(1 + (long)random.Exponential(workload.PauseMeanMicros), () =>
    {
        if (!_stopped)
            _caller.Connect(TimeoutMicros, Begin);
    });

    public void Stop() => _stopped = true;

    private void Begin()
    {
        if (_stopped)
            return;
        Key[] keys = [.. Enumerable.Range(0, Pipeline).Select(_ => PickKey()).Distinct()];
        string[][] commands = [.. keys.Select(CommandFor)];
        _caller.Call(commands, TimeoutMicros, replies =>
        {
            for (int number = 0; number < keys.Length; number++)
                CheckReply(keys[number], commands[number], replies?[number]);
            Start();
        });
    }

    private Key PickKey()
    {
        if (_keys.Count > 0 && random.Chance(0.7))
            return _keys[^(1 + random.Below(Math.Min(_keys.Count, RecentKeys)))];
        _keys.Add(new Key(string.Create(CultureInfo.InvariantCulture, $"{KeyPrefix}{index}:{_keys.Count}")));
        return _keys[^1];
    }

    /// <summary>
    /// Picks a command for the key. Some SETs have the GET option, which makes them read-modify-writes.
    /// </summary>
    private string[] CommandFor(Key key)
    {
        if (key.WasWritten && random.Chance(0.6))
            return ["GET", key.Name];
        if (key.WasWritten && random.Chance(0.4))
            return ["DEL", key.Name];
        key.WasWritten = true;
        absentSinceMicros.Remove(key.Name);
        string value = (++_writes).ToString(CultureInfo.InvariantCulture).PadRight(workload.ValueBytes, '.');
        return random.Chance(0.3) ? ["SET", key.Name, value, "EX", "1000000", "GET"] : ["SET", key.Name, value, "EX", "1000000"];
    }

    private void CheckReply(Key key, string[] command, RespValue? reply)
    {
        bool isAnswered = reply is { IsError: false };
        if (isAnswered && command.Contains("GET"))
            CheckRead(key, reply!);
        if (command[0] is "GET" or "DEL")
        {
            if (isAnswered && command[0] == "DEL")
                key.Value = null;
            if (isAnswered && key is { Value: null, Unknown.Count: 0 })
                absentSinceMicros.TryAdd(key.Name, context.Queue.NowMicros);
            return;
        }
        if (isAnswered)
            key.Value = command[2];
        else if (reply is null || !ReplyReading.IsRefused(reply))
            key.Unknown.Add(command[2]);
    }

    private void CheckRead(Key key, RespValue reply)
    {
        if (reply.IsNull)
        {
            Missed += key.Value is null ? 0 : 1;
            key.Value = null;
        }
        else if (reply.Text != key.Value && !key.Unknown.Contains(reply.Text))
        {
            reportViolation(key.Name, $"at {context.Queue.NowMicros} us {key.Name} returned {reply.Text.TrimEnd('.')}, "
                + $"but its last known state is {key.Value?.TrimEnd('.') ?? "absent"}");
        }
    }

    private sealed class Key(string name)
    {
        public string Name => name;

        public bool WasWritten { get; set; }

        /// <summary>
        /// The last acknowledged value, or null if there is none, or the key was deleted or found evicted.
        /// </summary>
        public string? Value { get; set; }

        /// <summary>The values of writes with an unknown outcome, which may become visible at any time.</summary>
        public HashSet<string> Unknown { get; } = [];
    }
}
