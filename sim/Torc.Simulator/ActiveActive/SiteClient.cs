using Torc.Base;
using Torc.Core.Replication;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;

namespace Torc.Simulator.ActiveActive;

internal enum SiteAction
{
    AddLocally,
    AddGlobally,
    Read,

    /// <summary>GETDEL, whose reply accounts for the tokens that it removes.</summary>
    Take,

    /// <summary>Sets a TTL that does not end within the run.</summary>
    Expire,
}

/// <summary>A finished call. Its reply is null if the connection was lost.</summary>
internal sealed record SiteCall(
    int Site, TokenKey Key, SiteAction Action, string Token, long StartMicros, long EndMicros, RespValue? Reply)
{
    /// <summary>
    /// Whether the call overlapped the sorting of its key's elements, which precedes the conversion to a paged
    /// collection and needs all replicas.
    /// </summary>
    public bool OverlapsPaging { get; init; }

    public bool IsDone => Reply is { IsError: false };

    public bool IsAcknowledgedAdd => IsDone && Action is SiteAction.AddLocally or SiteAction.AddGlobally;

    public string[] Seen => IsDone && Action is SiteAction.Read or SiteAction.Take ? Key.TokensIn(Reply!) : [];

    public override string ToString() =>
        $"{Action} {Token} on {Key.Name} at site {Site}, {StartMicros}..{EndMicros} us: {Reply?.ToString() ?? "lost"}";
}

/// <summary>A client that connects only to the nodes of its own site, and records its calls.</summary>
internal sealed class SiteClient(CallerContext context, int number, int sites, SeededRandom random)
{
    public const int PerSite = 4;
    public const long TimeoutMicros = 10_000_000, BurstIntervalMicros = 150_000;

    private const long GenerationMicros = 1_500_000;
    private const int CallsPerBurst = 4;
    private const string Script = "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))";

    private readonly Caller _caller = new(
        context with { Machines = () => [.. context.Machines().Where(node => node.Id % sites == number % sites)] },
        number, random)
    {
        Level = ConsistencyLevel.LocalQuorum,
    };

    private bool _isStopped, _overlapsPaging;
    private TokenKey? _pending;

    public List<SiteCall> Calls { get; } = [];

    public bool IsBusy => _caller.IsBusy;

    private int Site => number % sites;

    /// <summary>
    /// Schedules the next call. All clients send bursts at the same times and to the same keys, so that a small number
    /// of calls causes many races.
    /// </summary>
    public void Start() => _caller.After(
        random.Between(0, 1_000)
            + (Calls.Count % CallsPerBurst == 0 ? BurstIntervalMicros - (context.Queue.NowMicros % BurstIntervalMicros) : 0),
        () => _caller.Connect(TimeoutMicros, Send));

    public void Stop() => _isStopped = true;

    /// <summary>Sets <see cref="SiteCall.OverlapsPaging"/> for the call in progress.</summary>
    public void NotePaging(Func<TokenKey, bool> isBeingPaged) =>
        _overlapsPaging |= _pending is { } key && isBeingPaged(key);

    private void Send()
    {
        if (_isStopped)
            return;
        long start = context.Queue.NowMicros;
        (TokenKey key, SiteAction action) = Draw(start);
        string token = $"{number}.{Calls.Count}";
        _pending = key;
        _overlapsPaging = false;
        _caller.Call(CommandsFor(key, action, token), TimeoutMicros, replies =>
        {
            Calls.Add(new SiteCall(Site, key, action, token, start, context.Queue.NowMicros, replies?[^1])
            {
                OverlapsPaging = _overlapsPaging,
            });
            _pending = null;
            if (random.Chance(0.05))
                _caller.Disconnect();
            Start();
        });
    }

    /// <summary>
    /// Picks the next key and action. A site's first client makes the global writes, and its second competes with them.
    /// The other two avoid those keys, because a transaction that is interrupted by a network partition keeps its keys
    /// locked.
    /// </summary>
    private (TokenKey Key, SiteAction Action) Draw(long nowMicros)
    {
        int role = number / sites;
        long burst = nowMicros / BurstIntervalMicros;
        long generation = burst % 5 == 0 ? 0 : nowMicros / GenerationMicros;
        var type = (TokenType)((generation + sites) % (role < 2 ? 4 : 3));
        var key = new TokenKey(generation, type, burst % 3 == 0 ? null : Site, HasGlobalWrites: role < 2);
        TokenKey ofAnySite = key.Owner is null ? key : key with { Owner = random.Below(sites) };
        if (role == 0)
            return (ofAnySite, SiteAction.AddGlobally);
        if (random.Chance(0.25))
            return (key.HasGlobalWrites ? key : ofAnySite, SiteAction.Read);
        if (type == TokenType.List || random.Chance(0.1))
            return (key, SiteAction.Expire);
        return (key, type == TokenType.String && random.Chance(0.2) ? SiteAction.Take : SiteAction.AddLocally);
    }

    private string[][] CommandsFor(TokenKey key, SiteAction action, string token)
    {
        string[] add = key.Add(token);
        return action switch
        {
            SiteAction.Read => [key.Read],
            SiteAction.Take => [["GETDEL", key.Name]],
            SiteAction.Expire => [["EXPIRE", key.Name, "100000"]],
            SiteAction.AddGlobally when key.Type != TokenType.List || random.Chance(0.3) => random.Chance(0.5)
                ? [["EVAL", Script, "1", key.Name, add[0], .. add[2..]]]
                : [["MULTI"], add, ["EXEC"]],
            _ => [add],
        };
    }
}
