using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Leases;

/// <summary>
/// Runs clients that compete for locks, and that create sessions and read them until they expire. They set TTLs with
/// single commands and in transactions, on keys and on hash fields, and move from node to node.
/// </summary>
internal sealed class LeaseClients(int count, CallerContext context, SeededRandom random)
{
    private const int FirstClient = 3_600, Locks = 3, SessionsMax = 12;
    private const long TimeoutMicros = 5_000_000, PauseMeanMicros = 25_000;

    private readonly List<Session> _sessions = [];
    private int _sessionsCreated;
    private bool _isStopped;

    public LeaseChecker Checker { get; } = new();

    private long NowMicros => context.Queue.NowMicros;

    public void Start()
    {
        for (int client = FirstClient; client < FirstClient + count; client++)
            Pause(new Caller(context, client, random.Fork($"client {client}")));
    }

    public void Stop() => _isStopped = true;

    private void Pause(Caller caller)
    {
        if (random.Chance(0.1))
            caller.Disconnect();
        caller.After(1 + (long)random.Exponential(PauseMeanMicros), () =>
        {
            if (!_isStopped)
                caller.Connect(TimeoutMicros, () => Act(caller));
        });
    }

    private void Act(Caller caller)
    {
        if (random.Chance(0.4))
            TakeLock(caller);
        else if (_sessions.Count < SessionsMax && (_sessions.Count == 0 || random.Chance(0.2)))
            CreateSession(caller);
        else
            ReadSession(caller, _sessions[random.Below(_sessions.Count)]);
    }

    private void TakeLock(Caller caller)
    {
        (string key, long ttlMs, long sentMicros) =
            ($"lock{random.Below(Locks)}", random.Between(500, 4_000), NowMicros);
        Send(caller, ["SET", key, "v", "NX", "PX", TextOf(ttlMs)], reply =>
        {
            if (!reply.IsNull)
                Checker.OnGranted(new Lease(key, sentMicros, NowMicros, ttlMs));
        });
    }

    private void CreateSession(Caller caller)
    {
        (string key, long sentMicros) = ($"session{_sessionsCreated++}", NowMicros);
        long ttlMs = random.Between(500, random.Chance(0.2) ? 30_000 : 4_000);
        (string[] write, string[] read) = random.Below(3) switch
        {
            0 => (new[] { "SET", key, "v", "PX", TextOf(ttlMs) }, new[] { "GET", key }),
            1 => (["PSETEX", key, TextOf(ttlMs), "v"], ["GETEX", key]),
            _ => (["HSETEX", key, "PX", TextOf(ttlMs), "FIELDS", "1", "f", "v"], ["HGET", key, "f"]),
        };
        Send(caller, write, _ => _sessions.Add(new Session(new Lease(key, sentMicros, NowMicros, ttlMs), read)));
    }

    private void ReadSession(Caller caller, Session session) => Send(caller, session.Read, reply =>
    {
        if (reply.IsNull)
            Checker.OnMissed(session.Lease, NowMicros);
        // A TTL lasts longer if it was set while the clocks were in dispute, so do not wait for it.
        if (reply.IsNull || NowMicros > session.Lease.EndMicros + TimeoutMicros)
            _sessions.Remove(session);
    });

    /// <summary>Sends a command, sometimes as a transaction, and passes on its reply unless it failed.</summary>
    private void Send(Caller caller, string[] command, Action<RespValue> onReply)
    {
        bool isTransaction = random.Chance(0.3);
        caller.Call(isTransaction ? [["MULTI"], command, ["EXEC"]] : [command], TimeoutMicros, replies =>
        {
            RespValue? reply = !isTransaction ? replies?[0] : replies?[^1].Items is [{ } only] ? only : null;
            if (reply is { IsError: false })
                onReply(reply);
            Pause(caller);
        });
    }

    private static string TextOf(long number) => number.ToString(CultureInfo.InvariantCulture);

    private sealed record Session(Lease Lease, string[] Read);
}
