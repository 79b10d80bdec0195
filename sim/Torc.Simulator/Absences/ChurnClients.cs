using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Absences;

/// <summary>
/// Clients that create keys, end them seconds later by DEL or by a TTL, or keep them, and read and list them through
/// any node. An absent replica therefore holds values whose tombstones it never sees.
/// </summary>
/// <remarks>
/// A write that was acknowledged with hints may not be visible yet. Each write is therefore followed by a read, which
/// leaves its result on a quorum.
/// </remarks>
internal sealed class ChurnClients(int clients, CallerContext context, SeededRandom random) : PacedClients
{
    public const int ClockErrorMsMax = 1_000;

    private const int Invariant = 1, FirstClient = 8_000, TtlMsMax = 4_000, LongValueBytes = 600;
    private const long TimeoutMicros = 2_000_000, ScanTimeoutMicros = 10_000_000;
    private const long PauseMeanMicros = 40_000, ClockErrorMicros = ClockErrorMsMax * 1_000L;

    /// <summary>The usual number of keys that wait for their end.</summary>
    private const int LingeringKeys = 100;

    private readonly List<ChurnKey> _keys = [];
    private readonly List<ChurnKey> _lingering = [];
    private readonly List<Violation> _violations = [];

    public IReadOnlyList<ChurnKey> Keys => _keys;

    public IEnumerable<Violation> Violations => _violations;

    /// <summary>The start of the latest scan that succeeded, which needs a quorum in every partition.</summary>
    public long LastScanMicros { get; private set; }

    public string LastScanError { get; private set; } = "";

    private long Now => context.Queue.NowMicros;

    public void Start()
    {
        for (int number = 0; number < clients; number++)
        {
            SeededRandom own = random.Fork($"client {number}");
            var caller = new Caller(context, FirstClient + number, own.Fork("connections"));
            ConnectAfter(0, new Client(number, caller, own));
        }
    }

    /// <summary>Lists all keys until that succeeds. After healing, every acknowledged write is visible.</summary>
    public void Audit()
    {
        foreach (ChurnKey key in _keys.Where(static key => key.IsAcknowledged))
            key.VisibleFromMicros = Math.Min(key.VisibleFromMicros, Now);
        ScanUntilAnswered(new Caller(context, FirstClient + clients, random.Fork("audit")));
    }

    /// <summary>Lists all keys until that succeeds.</summary>
    public void Probe() => ScanUntilAnswered(new Caller(context, FirstClient + clients + 1, random.Fork("probe")));

    protected override void Connect(Client client) => client.Caller.Connect(TimeoutMicros, () => Pause(client));

    protected override long NextPauseMicros(Client client) => 1 + (long)client.Random.Exponential(PauseMeanMicros);

    protected override void CallNext(Client client)
    {
        int choice = client.Random.Below(100);
        if (!client.Caller.IsConnected || choice < 4)
            Reconnect(client);
        else if (choice < 10)
            Scan(client.Caller, isAnswered => Continue(client, isAnswered));
        else if (choice < 25 && _keys.Count > 0)
            Read(client, _keys[client.Random.Below(_keys.Count)]);
        else if (client.Random.Below(2 * LingeringKeys) < _lingering.Count)
            End(client);
        else
            Create(client);
    }

    private void Create(Client client)
    {
        string name = $"{ChurnKey.Prefix}{_keys.Count}";
        var key = new ChurnKey(name, client.Random.Chance(0.1) ? name.PadRight(LongValueBytes, '.') : name);
        _keys.Add(key);
        int ttlMs = client.Random.Chance(0.3) ? (int)client.Random.Between(1, TtlMsMax) : 0;
        key.MayEndMicros = ttlMs > 0 ? Now + (ttlMs * 1_000L) - ClockErrorMicros : long.MaxValue;
        bool persists = ttlMs > 0 && client.Random.Chance(0.3);
        string[] set = ttlMs > 0 ? ["SET", name, key.Value, "PX", $"{ttlMs}"] : ["SET", name, key.Value];
        Call(client, persists ? [set, ["GET", name], ["PERSIST", name]] : [set, ["GET", name]], replies =>
        {
            key.IsAcknowledged = !replies[0].IsError;
            if (replies[1] is not { IsError: false, IsNull: false } || !key.IsAcknowledged)
                return;
            key.VisibleFromMicros = Now;
            if (persists && replies[2] is { IsError: false, Integer: 1 })
                key.MayEndMicros = long.MaxValue;
            else if (ttlMs > 0 && !persists)
                key.EndedMicros = Now + (ttlMs * 1_000L) + ClockErrorMicros;
            if (key.MayEndMicros == long.MaxValue && client.Random.Chance(0.9))
                _lingering.Add(key);
        });
    }

    private void End(Client client)
    {
        ChurnKey key = _lingering[client.Random.Below(_lingering.Count)];
        _lingering.Remove(key);
        key.MayEndMicros = Now;
        int ttlMs = (int)client.Random.Between(1, TtlMsMax / 4);
        if (client.Random.Chance(0.5))
        {
            Call(client, [["DEL", key.Name], ["GET", key.Name]], replies =>
                key.EndedMicros = !replies[0].IsError && replies[1].IsNull ? Now : long.MaxValue);
            return;
        }
        Call(client, [["PEXPIRE", key.Name, $"{ttlMs}"]], replies => key.EndedMicros =
            replies[0].IsError ? long.MaxValue : Now + (ttlMs * 1_000L) + ClockErrorMicros);
    }

    private void Read(Client client, ChurnKey key)
    {
        long fromMicros = Now;
        Call(client, [["GET", key.Name]], replies =>
        {
            if (replies[0] is { IsError: false, IsNull: false } found && found.Text != key.Value)
                _violations.Add(new Violation(Invariant, $"at {Now} us, {key.Name} has another value: {found}"));
            else if (!replies[0].IsError)
                Judge("GET", key, !replies[0].IsNull, fromMicros);
        });
    }

    private void ScanUntilAnswered(Caller caller) => caller.Connect(TimeoutMicros, () => Scan(caller, isAnswered =>
    {
        caller.Disconnect();
        if (!isAnswered)
            caller.After(RetryMicros, () => ScanUntilAnswered(caller));
    }));

    private void Scan(Caller caller, Action<bool> ended)
    {
        long fromMicros = Now;
        caller.Call([["KEYS", $"{ChurnKey.Prefix}*"]], ScanTimeoutMicros, replies =>
        {
            if (replies is [{ IsError: false } listing])
            {
                HashSet<string> listed = [.. listing.Items.Select(static item => item.Text)];
                _keys.ForEach(key => Judge("KEYS", key, listed.Contains(key.Name), fromMicros));
                LastScanMicros = Math.Max(LastScanMicros, fromMicros);
            }
            else
            {
                LastScanError = replies?[0].Text ?? "no reply";
            }
            ended(replies is [{ IsError: false }]);
        });
    }

    private void Judge(string command, ChurnKey key, bool isPresent, long fromMicros)
    {
        if (key.Judge(isPresent, fromMicros, Now) is { } problem)
            _violations.Add(new Violation(Invariant, $"{command} from {fromMicros} to {Now} us: {problem}"));
    }

    private void Call(Client client, string[][] commands, Action<RespValue[]> onReplies) =>
        client.Caller.Call(commands, TimeoutMicros, replies =>
        {
            if (replies is not null)
                onReplies(replies);
            Continue(client, replies is not null && !Array.Exists(replies, static reply => reply.IsError));
        });

    private void Continue(Client client, bool hasSucceeded)
    {
        if (hasSucceeded)
            Pause(client);
        else
            Reconnect(client);
    }
}
