using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Sites;

/// <summary>
/// One client for each node, which sends every kind of command, on its own keys and on keys that all sites share. No
/// command may fail, not even at the moment when another site is lost (invariant 22).
/// </summary>
internal sealed class SiteClients(RunPlan plan, CallerContext context, SeededRandom random) : PacedClients
{
    private const int ProgressInvariant = 22, FirstClient = 7_000;
    private const long StartMicros = 8_000_000, TimeoutMicros = 5_000_000, PauseMeanMicros = 50_000;
    private const double SharedKeysShare = 0.3;

    private const string Transfer = "redis.call('DECR', KEYS[1]) return redis.call('INCR', KEYS[2])";
    private const string Audit = "return {redis.call('GET', KEYS[1]), redis.call('GET', KEYS[2])}";

    private readonly List<Violation> _violations = [];

    public IEnumerable<Violation> Violations => _violations;

    /// <summary>The calls that were answered without an error.</summary>
    public int Succeeded { get; private set; }

    public void Start()
    {
        for (int node = 0; plan.Settings.ChecksSiteOutages && node < plan.Settings.Nodes; node++)
        {
            SeededRandom own = random.Fork($"client {node}");
            var caller = new Caller(context, FirstClient + node, own.Fork("connections"));
            ConnectAfter(StartMicros, new Client(node, caller, own));
        }
    }

    protected override void Connect(Client client) => client.Caller.ConnectTo(
        context.Machines().First(machine => machine.Id == client.Number), TimeoutMicros, () => Pause(client),
        () => Reconnect(client));

    protected override long NextPauseMicros(Client client) => 1 + (long)client.Random.Exponential(PauseMeanMicros);

    protected override void CallNext(Client client)
    {
        if (!client.Caller.IsConnected)
        {
            Reconnect(client);
            return;
        }
        string prefix = client.Random.Chance(SharedKeysShare) ? "sites" : $"sites{client.Number}";
        string[][] commands = Draw(client.Random, prefix);
        long startedMicros = context.Queue.NowMicros;
        client.Caller.Call(commands, TimeoutMicros, replies =>
        {
            RespValue? error = replies?.SelectMany(ItemsOf).FirstOrDefault(static reply => reply.IsError);
            if (replies is not null && error is null)
            {
                Succeeded++;
                Pause(client);
                return;
            }
            string call = string.Join(' ', commands.Select(static words => words[0]));
            string text = $"at {startedMicros} us, {call} on {prefix} at node {client.Number}";
            if (!SiteOutages.Affect(plan.Faults, client.Number, startedMicros, context.Queue.NowMicros))
                _violations.Add(new Violation(ProgressInvariant, $"{text} got {error?.Text ?? "no reply"}"));
            Reconnect(client);
        });
    }

    private static IEnumerable<RespValue> ItemsOf(RespValue reply) =>
        reply.Kind == RespKind.Array ? reply.Items : [reply];

    private static string[][] Draw(SeededRandom random, string prefix) => random.Below(12) switch
    {
        0 => [["SET", $"{prefix}.text", "value"]],
        1 => [["GET", $"{prefix}.text"]],
        2 => [["INCR", $"{prefix}.a"]],
        3 => [["HSET", $"{prefix}.hash", $"field{random.Below(40)}", $"{random.Next()}"]],
        4 => [["HGETALL", $"{prefix}.hash"]],
        5 => [["LPUSH", $"{{{prefix}}}.waiting", "job"]],
        6 => [["BLMOVE", $"{{{prefix}}}.waiting", $"{{{prefix}}}.active", "RIGHT", "LEFT", "0.05"]],
        7 => [["EVAL", Transfer, "2", $"{prefix}.a", $"{prefix}.b"]],
        8 => [["EVAL", Audit, "2", $"{prefix}.a", $"{prefix}.b"]],
        9 => [["MULTI"], ["RPOP", $"{{{prefix}}}.active"], ["XADD", $"{{{prefix}}}.log", "*", "f", "v"], ["EXEC"]],
        10 => [["SADD", $"{prefix}.set", $"{random.Below(10)}"], ["EXPIRE", $"{prefix}.set", "1000"]],
        _ => [["MGET", $"{prefix}.a", $"{prefix}.text"]],
    };
}
