using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Failovers;

/// <summary>
/// Clients that write at QUORUM. Every write stores its ID as a receipt, so an audit can determine exactly which writes
/// took effect. Transactions and scripts also move money between accounts in different partitions, and the balances
/// must match the receipts.
/// </summary>
internal sealed class ReceiptClients(TwoSites sites) : PacedClients
{
    private const int Clients = 8, Accounts = 48;
    private const long TimeoutMicros = 3_000_000;
    private const string Transfer =
        "redis.call('DECR', KEYS[1]) redis.call('INCR', KEYS[2]) return redis.call('RPUSH', KEYS[3], ARGV[1])";

    private readonly List<Write> _writes = [];

    private enum Outcome
    {
        Unknown,
        Acknowledged,
        Refused,
    }

    /// <summary>
    /// The machines that clients connect to. A late reply from any other machine counts as an unknown outcome.
    /// </summary>
    public IReadOnlyList<SimulatedMachine> Targets { get; set; } = [.. sites.Cluster.Machines.All];

    public long PauseMeanMicros { get; set; } = 20_000;

    public int Acknowledged => _writes.Count(static write => write.Outcome == Outcome.Acknowledged);

    public void Start()
    {
        for (int number = 0; number < Clients; number++)
        {
            SeededRandom random = sites.Cluster.Random.Fork($"client {number}");
            ConnectAfter(1, new Client(number, new Caller(sites.Cluster.Callers, number, random), random));
        }
    }

    /// <summary>Throws if a write was lost, applied twice, applied in part, or applied despite its refusal.</summary>
    public void Audit(SimulatedMachine machine, string when)
    {
        Outcome[] known = [.. _writes.Select(static write => write.Outcome)];
        string[] strings = [.. _writes.Where(static write => write.IsSet).Select(static write => $"set{write.Id}")];
        IReadOnlyList<RespValue> state = Read(machine,
        [
            ["MULTI"],
            ["MGET", .. Enumerable.Range(0, Accounts).Select(static account => $"account{account}")],
            .. Enumerable.Range(0, Clients).Select(static client => new[] { "LRANGE", $"list{client}", "0", "-1" }),
            ["EXEC"],
        ]);
        ILookup<string, RespValue> receipts = state.Skip(1).SelectMany(static list => list.Items)
            .Concat(strings.Length == 0 ? [] : Read(machine, [["MGET", .. strings]]))
            .ToLookup(static receipt => receipt.Text);
        var balances = new int[Accounts];
        foreach (Write write in _writes)
        {
            int times = receipts[$"{write.Id}"].Count();
            Outcome outcome = known.ElementAtOrDefault(write.Id);
            if (times > (outcome == Outcome.Refused ? 0 : 1) || (times == 0 && outcome == Outcome.Acknowledged))
                throw new InvariantException($"{when}, {write} was applied {times} times");
            balances[write.From] -= times;
            balances[write.To] += times;
        }
        foreach ((int account, RespValue found) in state[0].Items.Index())
        {
            if ((found.IsNull ? "0" : found.Text) != $"{balances[account]}")
                throw new InvariantException($"{when}, account {account} has {found} instead of {balances[account]}");
        }
    }

    protected override void Connect(Client client)
    {
        client.Machine = Targets[client.Random.Below(Targets.Count)];
        client.Caller.ConnectTo(client.Machine, TimeoutMicros, () => Pause(client), () => Reconnect(client));
    }

    protected override long NextPauseMicros(Client client) => 1 + (long)client.Random.Exponential(PauseMeanMicros);

    protected override void CallNext(Client client)
    {
        if (!client.Caller.IsConnected || !Targets.Contains(client.Machine))
        {
            Reconnect(client);
            return;
        }
        (Write write, string[][] commands) = Draw(client);
        _writes.Add(write);
        client.Caller.Call(commands, TimeoutMicros, replies =>
        {
            if (replies is not null && Targets.Contains(client.Machine))
                write.Outcome = OutcomeOf(replies[^1]);
            if (write.Outcome == Outcome.Acknowledged && !client.Random.Chance(0.1))
                Pause(client);
            else
                Reconnect(client);
        });
    }

    private static Outcome OutcomeOf(RespValue reply) => reply switch
    {
        { IsError: true } when reply.Text.StartsWith("UNAVAILABLE", StringComparison.Ordinal) => Outcome.Refused,
        { IsError: false } when !reply.Items.Any(static item => item.IsError) => Outcome.Acknowledged,
        _ => Outcome.Unknown,
    };

    private (Write Write, string[][] Commands) Draw(Client client)
    {
        var write = new Write(_writes.Count, client.Random.Below(Accounts), client.Random.Below(Accounts));
        string id = $"{write.Id}", list = $"list{client.Number}";
        string from = $"account{write.From}", to = $"account{write.To}";
        return client.Random.Below(4) switch
        {
            0 => (new Write(write.Id, IsSet: true), [["SET", $"set{id}", id]]),
            1 => (new Write(write.Id), [["RPUSH", list, id]]),
            2 => (write, [["EVAL", Transfer, "3", from, to, list, id]]),
            _ => (write, [["MULTI"], ["DECR", from], ["INCR", to], ["RPUSH", list, id], ["EXEC"]]),
        };
    }

    private IReadOnlyList<RespValue> Read(SimulatedMachine machine, string[][] commands)
    {
        RespValue? reply = null;
        sites.Retry("the audit", () =>
        {
            reply = sites.Call(machine, commands)?[^1];
            return reply is not null && OutcomeOf(reply) == Outcome.Acknowledged ? null : $"{reply}";
        });
        return reply!.Items;
    }

    private sealed record Write(int Id, int From = 0, int To = 0, bool IsSet = false)
    {
        public Outcome Outcome { get; set; }
    }
}
