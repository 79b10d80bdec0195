using Torc.Base;
using Torc.Node.Cluster.Control;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Ledgers;

/// <summary>
/// Clients that move money between a few accounts and audit their sum. They check two properties that the history
/// checkers cannot: an aborted run of a script has no effect (invariant 21), and a healthy cluster makes progress
/// (invariant 22).
/// </summary>
internal sealed class LedgerClients(LedgerWorkload workload, CallerContext context, SeededRandom random)
    : PacedClients
{
    private const int EffectInvariant = 21, ProgressInvariant = 22, FirstClient = 2_000;
    private const long TimeoutMicros = 20_000_000, WatchMicros = 3_000;

    /// <summary>The time at which the clients start, by which the cluster has formed.</summary>
    private const long StartMicros = 3_000_000;

    private readonly List<Violation> _effects = [], _stalls = [];
    private bool _hasOwnedKey;

    /// <summary>The calls that were answered without an error.</summary>
    public int Succeeded { get; private set; }

    private bool ExpectsProgress => workload.ReplyMicrosMax is not null;

    public void Start()
    {
        for (int number = 0; number < workload.Clients; number++)
        {
            SeededRandom own = random.Fork($"client {number}");
            var client = new Client(number, new Caller(context, FirstClient + number, own.Fork("connections")), own);
            ConnectAfter(StartMicros, client);
        }
    }

    /// <param name="mayHaveLost">A fault may have destroyed a part of a transfer, which changes the sum.</param>
    public IEnumerable<Violation> Check(bool mayHaveLost)
    {
        if (workload.Clients == 0 || mayHaveLost)
            return _stalls;
        IEnumerable<Violation> flushes = context.Machines().Where(HasFlushed).Take(1).Select(static machine =>
            new Violation(EffectInvariant, $"a script that read an impossible sum has flushed machine {machine.Id}"));
        return flushes.Concat(_effects).Concat(_stalls);
    }

    private static bool HasFlushed(SimulatedMachine machine) =>
        machine.Host is { Node: { View.Map: { } map } node }
        && Enumerable.Range(0, map.PartitionCount).Any(partition => !node.Shards[node.ShardOf(partition)]
            .FlushWatermarks.Of(LedgerCalls.FlushedDatabase, (ushort)partition).Version.IsNone);

    private static bool IsMember(SimulatedMachine machine) =>
        machine.Host?.Node.View.Membership == MembershipState.Member;

    protected override void Connect(Client client)
    {
        SimulatedMachine[] members = [.. context.Machines().Where(IsMember)];
        if (members.Length == 0)
        {
            Reconnect(client);
            return;
        }
        client.Machine = members[client.Random.Below(members.Length)];
        client.Caller.ConnectTo(client.Machine, TimeoutMicros, () => Pause(client), () => Reconnect(client));
    }

    protected override long NextPauseMicros(Client client) =>
        1 + (long)client.Random.Exponential(workload.PauseMeanMicros);

    protected override void CallNext(Client client)
    {
        if (ExpectsProgress && client.Number == 0)
            UpdateOwnedKey(client);
        else if (_hasOwnedKey && client.Random.Chance(0.5))
            Call(client, LedgerCalls.Other(client.Random), _ => Pause(client));
        else if (client.Random.Chance(0.7))
            Call(client, LedgerCalls.Transfer(client.Random), _ => Pause(client));
        else
            Call(client, LedgerCalls.AuditCall(client.Random), reply => OnAudited(client, reply));
    }

    private void OnAudited(Client client, RespValue reply)
    {
        if ((reply.Kind == RespKind.Array ? reply.Items[0] : reply) is { Kind: RespKind.Integer, Integer: not 0 } sum)
            Report(_effects, EffectInvariant, $"an audit returned the sum {sum}");
        Pause(client);
    }

    private void UpdateOwnedKey(Client client)
    {
        Call(client, [["WATCH", LedgerCalls.OwnedKey]], _ => client.Caller.After(WatchMicros, Increment));

        void Increment() => Call(client, [["MULTI"], ["INCR", LedgerCalls.OwnedKey], ["EXEC"]], reply =>
        {
            if (reply.IsNull && _hasOwnedKey)
                Report(_stalls, ProgressInvariant, "EXEC was aborted, although no other client wrote the watched key");
            _hasOwnedKey |= !reply.IsNull;
            Pause(client);
        });
    }

    /// <summary>
    /// Sends commands, and passes the last reply to the callback. After an error, the client reconnects instead.
    /// </summary>
    private void Call(Client client, string[][] commands, Action<RespValue> onSuccess)
    {
        if (!client.Caller.IsConnected)
        {
            Reconnect(client);
            return;
        }
        long startedMicros = context.Queue.NowMicros;
        client.Caller.Call(commands, TimeoutMicros, replies =>
        {
            RespValue? error = replies?.SelectMany(ItemsOf).FirstOrDefault(static reply => reply.IsError);
            long micros = context.Queue.NowMicros - startedMicros;
            bool hasFailed = replies is null || error is not null;
            if (error?.Text.Contains(LedgerCalls.MemoryError, StringComparison.Ordinal) == true)
                Report(_effects, EffectInvariant, $"a script that read an impossible sum failed with {error}");
            else if (ExpectsProgress && IsMember(client.Machine) && (hasFailed || micros > workload.ReplyMicrosMax))
                Report(_stalls, ProgressInvariant, $"{NameOf(commands)} took {micros} us: {error ?? replies?[^1]}");
            Succeeded += hasFailed ? 0 : 1;
            if (hasFailed)
                Reconnect(client);
            else
                onSuccess(replies![^1]);
        });
    }

    private static IEnumerable<RespValue> ItemsOf(RespValue reply) =>
        reply.Kind == RespKind.Array ? reply.Items : [reply];

    private static string NameOf(string[][] commands) => string.Join(' ', commands.Select(static words => words[0]));

    private void Report(List<Violation> to, int invariant, string text) =>
        to.Add(new Violation(invariant, $"at {context.Queue.NowMicros} us: {text}"));
}
