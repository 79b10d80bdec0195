using System.Globalization;
using Torc.Base;
using Torc.Core.Replication;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Policies;

/// <summary>
/// Clients that fill shopping carts in a database with siblings (concurrent values). Each client reads all values of a
/// cart, and writes back their union plus a new item. They check invariant 20: no acknowledged item is lost, and no
/// value survives after an acknowledged write has replaced it.
/// </summary>
internal sealed class SiblingClients
{
    public const byte Keyspace = 2;

    private const int Invariant = 20, FirstClient = 800, ItemsMax = 64, CartsAtOnce = 3;
    private const long TimeoutMicros = 8_000_000, PauseMeanMicros = 60_000;
    private static readonly string[] Select = ["SELECT", $"{Keyspace}"];
    private static readonly ConsistencyLevel[] LevelsOfClients = [ConsistencyLevel.One, ConsistencyLevel.LocalQuorum, ConsistencyLevel.Quorum];

    private readonly List<Caller> _callers = [];
    private readonly List<Cart> _carts = [];
    private readonly RunPlan _plan;
    private readonly SeededRandom _random;
    private readonly Caller _reader;
    private bool _stopped;

    public SiblingClients(RunPlan plan, CallerContext context, SeededRandom random)
    {
        int clients = plan.Settings.SiblingClients;
        (_plan, _random) = (plan, random);
        _reader = new Caller(context, FirstClient + clients, random.Fork("reader")) { Level = ConsistencyLevel.All };
        for (int client = 0; client < clients; client++)
            _callers.Add(
                new Caller(context, FirstClient + client, random.Fork($"client {client}")) { Level = LevelsOfClients[client % LevelsOfClients.Length] });
    }

    /// <summary>Reads that found more than one value.</summary>
    public long Conflicts { get; private set; }

    public bool IsQuiet => _callers.TrueForAll(static caller => !caller.IsBusy);

    public bool IsRead => _carts.TrueForAll(static cart => cart.Found is not null);

    public void Start() => _callers.ForEach(Pause);

    public void Stop() => _stopped = true;

    /// <summary>
    /// Reads the final values of each cart. Call it once all nodes are healthy and all clients are idle.
    /// </summary>
    public void Read()
    {
        if (_carts.Find(static cart => cart.Found is null) is not { } cart)
            return;
        _reader.Connect(TimeoutMicros, () => _reader.Call([Select, ["TORC.GET", cart.Key], ["GET", cart.Key]], TimeoutMicros, replies =>
        {
            if (replies is null || Array.Exists(replies, static reply => reply.IsError))
                _reader.Disconnect();
            else
                (cart.Found, cart.Resolved) = (ValuesOf(replies[1]), replies[2].IsNull ? 0 : Parse(replies[2].Text));
            _reader.After(cart.Found is null ? PauseMeanMicros : 1, Read);
        }));
    }

    /// <param name="mayHaveLost">
    /// Whether any node has lost data, which may include writes that were not yet replicated.
    /// </param>
    public IEnumerable<Violation> Check(bool mayHaveLost) => _carts.Where(static cart => cart.Found is not null)
        .Select(cart => cart.FindProblem(cart.Found!, mayHaveLost) is { } problem ? new Violation(Invariant, $"{cart.Key}: {problem}") : null).OfType<Violation>();

    private static ulong Parse(string value) => ulong.Parse(value, NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    private static ulong[] ValuesOf(RespValue reply) => [.. reply.Items[1].Items.Select(static value => Parse(value.Text))];

    /// <summary>
    /// Returns whether a write at this level must survive the run. A partition move is only guaranteed to preserve
    /// writes that a majority of the replicas has.
    /// </summary>
    private bool SurvivesMoves(ConsistencyLevel level) => _plan.Changes.IsEmpty || (level == ConsistencyLevel.Quorum && !_plan.Settings.Sloppy);

    private void Pause(Caller caller) => caller.After(1 + (long)_random.Exponential(PauseMeanMicros), () =>
    {
        if (!_stopped)
            caller.Connect(TimeoutMicros, () => Get(caller));
    });

    private void Get(Caller caller)
    {
        if (_stopped)
            return;
        while (_carts.Count(static cart => cart.Items < ItemsMax) < CartsAtOnce)
            _carts.Add(new Cart($"cart{_carts.Count}"));
        Cart cart = _carts.Where(static cart => cart.Items < ItemsMax).ElementAt(_random.Below(CartsAtOnce));
        ulong item = 1UL << cart.Items++;
        caller.Call([Select, ["TORC.GET", cart.Key]], TimeoutMicros, replies =>
        {
            if (replies is not null && !replies[1].IsError)
            {
                Put(caller, cart, item, ValuesOf(replies[1]), replies[1].Items[3].Text);
                return;
            }
            caller.Disconnect();
            Pause(caller);
        });
    }

    private void Put(Caller caller, Cart cart, ulong item, ulong[] seen, string context)
    {
        Conflicts += seen.Length > 1 ? 1 : 0;
        string union = seen.Aggregate(item, static (all, value) => all | value).ToString("x", CultureInfo.InvariantCulture);
        caller.Call([["TORC.PUT", cart.Key, union, "CONTEXT", context]], TimeoutMicros, replies =>
        {
            if (replies is not null && replies[0].Kind == RespKind.Integer && SurvivesMoves(caller.Level))
            {
                cart.Acknowledged |= item;
                cart.Replaced.UnionWith(seen);
            }
            Pause(caller);
        });
    }

    /// <summary>
    /// A cart, whose value is a bitmap of items. Each write adds a unique bit, so all written values are distinct.
    /// </summary>
    private sealed record Cart(string Key)
    {
        public int Items { get; set; }

        public ulong Acknowledged { get; set; }

        public HashSet<ulong> Replaced { get; } = [];

        public ulong[]? Found { get; set; }

        public ulong Resolved { get; set; }

        public string? FindProblem(ulong[] found, bool mayHaveLost)
        {
            ulong lost = Acknowledged & ~found.Aggregate(0UL, static (all, value) => all | value);
            return Resolved != found.LastOrDefault() ? $"GET gives {Resolved:x}, which is not the newest value"
                : mayHaveLost ? null
                : lost != 0 ? $"the items {lost:x} were acknowledged but are in no sibling"
                : found.Any(Replaced.Contains) ? $"{found.First(Replaced.Contains):x} was replaced and is still there"
                : null;
        }
    }
}
