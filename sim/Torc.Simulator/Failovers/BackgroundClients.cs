using Torc.Base;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Failovers;

/// <summary>
/// Clients that keep sessions with TTLs, counters and a job queue on any node. Their replies are not checked. They add
/// the kinds of writes that <see cref="ReceiptClients"/> lacks, so that the comparison of replicas covers those too.
/// </summary>
internal sealed class BackgroundClients(TwoSites sites) : PacedClients
{
    private const int Clients = 4, FirstNumber = 50, Sessions = 500, Counters = 16;
    private const long TimeoutMicros = 3_000_000, PauseMeanMicros = 20_000;

    public void Start()
    {
        for (int number = FirstNumber; number < FirstNumber + Clients; number++)
        {
            SeededRandom random = sites.Cluster.Random.Fork($"client {number}");
            ConnectAfter(1, new Client(number, new Caller(sites.Cluster.Callers, number, random), random));
        }
    }

    protected override void Connect(Client client)
    {
        client.Machine = sites.Cluster.Machines.All[client.Random.Below(sites.Cluster.Machines.All.Count)];
        client.Caller.ConnectTo(client.Machine, TimeoutMicros, () => Pause(client), () => Reconnect(client));
    }

    protected override long NextPauseMicros(Client client) => 1 + (long)client.Random.Exponential(PauseMeanMicros);

    protected override void CallNext(Client client)
    {
        if (!client.Caller.IsConnected)
        {
            Reconnect(client);
            return;
        }
        client.Caller.Call([Draw(client.Random)], TimeoutMicros, replies =>
        {
            if (replies is [{ IsError: false }] && !client.Random.Chance(0.1))
                Pause(client);
            else
                Reconnect(client);
        });
    }

    private static string[] Draw(SeededRandom random)
    {
        string session = $"session{random.Below(Sessions)}", seconds = random.Chance(0.5) ? "1" : "3600";
        return random.Below(8) switch
        {
            0 or 1 => ["SET", session, "visited", "EX", seconds],
            2 => ["EXPIRE", session, seconds],
            3 => ["DEL", session],
            4 => ["INCR", $"counter{random.Below(Counters)}"],
            5 => ["LPUSH", "waiting", session],
            6 => ["LMOVE", "waiting", "active", "RIGHT", "LEFT"],
            _ => ["RPOP", "active"],
        };
    }
}
