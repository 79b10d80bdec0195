using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Caches;

/// <summary>
/// Writes ever new keys with a deadline that no run reaches, and writes and reads earlier ones again. Nobody else has its keys, so it knows what each may hold.
/// Invariant 16: a read shows the last acknowledged value or none, and once it showed none, none until the key is written again.
/// </summary>
internal sealed class CacheClient(CallerContext context, CacheWorkload workload, int index, SeededRandom random, Action<string, string> wrong)
{
    private const long PatienceMicros = 8_000_000;
    private const int Pipeline = 6;

    /// <summary>Of its keys the last so many are used again.</summary>
    private const int RecentKeys = 300;

    private readonly Caller _caller = new(context, index, random.Fork("connections"));
    private readonly List<Key> _keys = [];
    private long _writes;
    private bool _stopped;

    public bool IsBusy => _caller.IsBusy;

    /// <summary>Reads that found a key gone.</summary>
    public long Missed { get; private set; }

    public void Start() => _caller.After(1 + (long)random.Exponential(workload.PauseMeanMicros), () =>
    {
        if (!_stopped)
            _caller.Connect(PatienceMicros, Begin);
    });

    public void Stop() => _stopped = true;

    private void Begin()
    {
        if (_stopped)
            return;
        Key[] keys = [.. Enumerable.Range(0, Pipeline).Select(_ => Draw()).Distinct()];
        string[][] commands = [.. keys.Select(CommandFor)];
        _caller.Call(commands, PatienceMicros, replies =>
        {
            for (int number = 0; number < keys.Length; number++)
                Judge(keys[number], commands[number], replies?[number]);
            Start();
        });
    }

    private Key Draw()
    {
        if (_keys.Count > 0 && random.Chance(0.7))
            return _keys[^(1 + random.Below(Math.Min(_keys.Count, RecentKeys)))];
        _keys.Add(new Key(string.Create(CultureInfo.InvariantCulture, $"cached:{index}:{_keys.Count}")));
        return _keys[^1];
    }

    /// <summary>With GET a write is a change that reads first.</summary>
    private string[] CommandFor(Key key)
    {
        if (key.WasWritten && random.Chance(0.6))
            return ["GET", key.Name];
        key.WasWritten = true;
        string value = (++_writes).ToString(CultureInfo.InvariantCulture).PadRight(workload.ValueBytes, '.');
        return random.Chance(0.3) ? ["SET", key.Name, value, "EX", "1000000", "GET"] : ["SET", key.Name, value, "EX", "1000000"];
    }

    private void Judge(Key key, string[] command, RespValue? reply)
    {
        bool isAnswered = reply is { IsError: false };
        if (isAnswered && command.Contains("GET"))
            JudgeRead(key, reply!);
        if (command[0] == "GET")
            return;
        if (isAnswered)
            key.Value = command[2];
        else if (reply is null || !ReplyReading.IsRefused(reply))
            key.Unknown.Add(command[2]);
    }

    private void JudgeRead(Key key, RespValue reply)
    {
        if (reply.IsNull)
        {
            Missed += key.Value is null ? 0 : 1;
            key.Value = null;
        }
        else if (reply.Text != key.Value && !key.Unknown.Contains(reply.Text))
        {
            wrong(key.Name, $"at {context.Queue.NowMicros} us {key.Name} shows write {reply.Text.TrimEnd('.')}, and was {key.Value?.TrimEnd('.') ?? "evicted"}");
        }
    }

    private sealed class Key(string name)
    {
        public string Name => name;

        public bool WasWritten { get; set; }

        /// <summary>Null: it was seen to be gone.</summary>
        public string? Value { get; set; }

        /// <summary>Of writes whose outcome is not known: they may show at any time.</summary>
        public HashSet<string> Unknown { get; } = [];
    }
}
