using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Pipelines;

/// <summary>
/// Writers that each pipeline the rounds of a <see cref="KeyChain"/>, and readers that check that they see those writes
/// in order, and that MGET and EXISTS never see part of a transaction.
/// </summary>
internal sealed class PipelineClients(PipelineWorkload workload, CallerContext context, SeededRandom random)
    : PacedClients
{
    public const int Invariant = 23;

    private const int FirstClient = 2_500, PipelinedReadsMax = 7;
    private const long TimeoutMicros = 20_000_000, StartMicros = 3_000_000;

    private readonly KeyChain?[] _chains = new KeyChain?[workload.Writers];
    private readonly HashSet<KeyChain> _failedChains = []; // Readers use these until their writers start new chains.
    private readonly List<Observation> _observations = [];
    private readonly List<Violation> _violations = [];
    private readonly HashSet<Client> _writing = [];
    private int _chainCount;

    /// <summary>The reads that were answered without an error.</summary>
    public int Reads { get; private set; }

    /// <summary>
    /// Whether no writer is waiting for replies. An outstanding reply may be an error that explains an apparent
    /// reordering.
    /// </summary>
    public bool IsQuiet => _writing.Count == 0;

    public void Start()
    {
        for (int number = 0; number < workload.Writers + workload.Readers; number++)
        {
            SeededRandom own = random.Fork($"client {number}");
            var client = new Client(number, new Caller(context, FirstClient + number, own.Fork("connections")), own);
            ConnectAfter(StartMicros, client);
        }
    }

    /// <param name="checkUntil">
    /// Returns the time after which a fault may have destroyed a key's acknowledged writes.
    /// </param>
    /// <param name="hasCountedHints">A sloppy quorum may have acknowledged writes that reads cannot see yet.</param>
    public IEnumerable<Violation> Check(Func<string, long> checkUntil, bool hasCountedHints) => _observations
        .Where(seen => seen.Keys.All(key => seen.Micros <= checkUntil(key)))
        .Select(seen => (seen.Micros, Text: seen.TornRead ?? (hasCountedHints || !IsQuiet ? null : seen.FindReordering())))
        .Where(static found => found.Text is not null)
        .Select(static found => new Violation(Invariant, $"at {found.Micros} us: {found.Text}"))
        .Concat(_violations);

    protected override void Connect(Client client)
    {
        IReadOnlyList<SimulatedMachine> machines = context.Machines();
        client.Machine = machines[client.Random.Below(machines.Count)];
        string[] choice = ["TORC.CONSISTENCY", "PIPELINE-ORDER", OrderOf(client)];
        client.Caller.ConnectTo(
            client.Machine, TimeoutMicros, () => Call(client, [choice], _ => Pause(client)), () => Reconnect(client));
    }

    private string OrderOf(Client client) =>
        context.Defect == (IsWriter(client) ? Defect.PipelineNotOrdered : Defect.KeysReadSeparately) ? "key"
        : client.Random.Chance(0.3) ? "strict" : "bulk";

    private bool IsWriter(Client client) => client.Number < workload.Writers;

    protected override long NextPauseMicros(Client client) =>
        1 + (long)client.Random.Exponential(workload.PauseMeanMicros);

    protected override void CallNext(Client client)
    {
        if (!client.Caller.IsConnected)
            Reconnect(client);
        else if (IsWriter(client))
            Write(client);
        else if (_chains[client.Random.Below(_chains.Length)] is { } chain)
            Read(client, chain);
        else
            Pause(client);
    }

    private void Write(Client client)
    {
        if (_chains[client.Number] is not { } chain || _failedChains.Remove(chain))
            _chains[client.Number] = chain = new KeyChain($"chain{++_chainCount}", hasBulk: client.Random.Chance(0.5));
        // A standalone node with one shard starts all commands at once, so it cannot stop after a timeout.
        bool stopsAtTimeout =
            context.Network.Options.SplitChance == 0 && client.Machine.Host?.Node.View.IsStandalone == false;
        _writing.Add(client);
        client.Caller.Call(chain.NextRound(), TimeoutMicros, replies =>
        {
            _writing.Remove(client);
            if (HasSucceeded(replies))
            {
                Pause(client);
                return;
            }
            if (chain.OnFailed(replies, stopsAtTimeout) is { } problem)
                _violations.Add(new Violation(Invariant, $"at {context.Queue.NowMicros} us: {problem}"));
            _failedChains.Add(chain);
            Reconnect(client);
        });
    }

    private void Read(Client client, KeyChain chain)
    {
        string[] shuffled = [.. chain.Keys.OrderBy(_ => client.Random.Below(int.MaxValue))];
        switch (client.Random.Below(5))
        {
            case 0:
                string tornRead = $"EXISTS found only one of {string.Join(" and ", chain.Toggled)}";
                Call(client, [["EXISTS", .. chain.Toggled]], replies =>
                    Observe(client, chain.Toggled, static () => null, replies[0].Integer == 1 ? tornRead : null));
                break;
            case 1 or 2:
                Call(client, [["MGET", .. shuffled]], replies =>
                    Observe(client, chain, [.. shuffled.Zip(replies[0].Items, KeyRound.Of)], isAtomic: true));
                break;
            default:
                string[] keys = [.. chain.Keys.Intersect(shuffled.Take(PipelinedReadsMax)).Reverse()];
                Call(client, [.. keys.Select(static key => (string[])["GET", key])], replies =>
                    Observe(client, chain, [.. keys.Zip(replies, KeyRound.Of)], isAtomic: false));
                break;
        }
    }

    /// <summary>Checks the rounds that a reader saw. They were read either atomically or in the given order.</summary>
    private void Observe(Client client, KeyChain chain, KeyRound[] rounds, bool isAtomic)
    {
        IEnumerable<(KeyRound First, KeyRound Next)> pairs = rounds
            .SelectMany((first, index) => rounds.Skip(isAtomic ? 0 : index).Select(next => (first, next)))
            .Where(static pair => pair.first.Round > pair.next.Round);
        Observe(
            client, [.. rounds.Select(static round => round.Key)], () => Find(chain.FindReordering),
            isAtomic ? Find(chain.FindTornRead) : null);

        string? Find(Func<KeyRound, KeyRound, string?> find) =>
            pairs.Select(pair => find(pair.First, pair.Next)).FirstOrDefault(static text => text is not null);
    }

    private void Observe(Client client, string[] keys, Func<string?> findReordering, string? tornRead)
    {
        Reads++;
        // A reordering is evaluated again at the end, because an error reply to the writer may still explain it.
        if (tornRead is not null || findReordering() is not null)
            _observations.Add(new Observation(context.Queue.NowMicros, keys, tornRead, findReordering));
        Pause(client);
    }

    private void Call(Client client, string[][] commands, Action<RespValue[]> onSuccess) =>
        client.Caller.Call(commands, TimeoutMicros, replies =>
        {
            if (HasSucceeded(replies))
                onSuccess(replies!);
            else
                Reconnect(client);
        });

    private static bool HasSucceeded(RespValue[]? replies) =>
        replies is not null && !Array.Exists(replies, static reply => reply.IsError);

    private sealed record Observation(long Micros, string[] Keys, string? TornRead, Func<string?> FindReordering);
}
