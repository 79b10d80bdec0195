using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// The node-wide state of CLIENT PAUSE, which delays the commands of this node's clients (see
/// <see cref="CommandScheduler"/>). The node itself keeps running: keys expire, and other nodes get their replies.
/// Thread-safe.
/// </summary>
public sealed class ClientPause
{
    private sealed record ActivePause(long UntilMicros, bool PausesAll);

    private ActivePause? _pause;
    private int _delayed;

    /// <summary>A cheap check for whether a pause is set. If it is false, no command has to wait.</summary>
    internal bool MayDelay => Volatile.Read(ref _pause) is not null;

    /// <summary>Whether the pause applies only to commands that may write.</summary>
    internal bool IsWritesOnly => Volatile.Read(ref _pause) is { PausesAll: false };

    /// <summary>
    /// Begins a pause. As in Redis, a pause in progress is never shortened, and the result covers all commands if
    /// either pause does.
    /// </summary>
    internal void Begin(long untilMicros, bool pausesAll)
    {
        ActivePause? before;
        ActivePause next;
        do
        {
            before = Volatile.Read(ref _pause);
            next = new ActivePause(Math.Max(untilMicros, before?.UntilMicros ?? 0), pausesAll || before is { PausesAll: true });
        }
        while (Interlocked.CompareExchange(ref _pause, next, before) != before);
    }

    internal long RemainingMs(Instant now) =>
        Volatile.Read(ref _pause) is { } pause
            ? Math.Max(pause.UntilMicros - now.MonotonicMicros, 0) / Instant.MicrosPerMs
            : 0;

    internal void End() => Volatile.Write(ref _pause, null);

    /// <summary>Whether a command that is admitted has to wait.</summary>
    internal bool Delays(Session session, Request request) =>
        Volatile.Read(ref _pause) is { } pause && session.Now.MonotonicMicros < pause.UntilMicros
        && session.Background is null && (pause.PausesAll || MayWrite(session, request));

    /// <summary>Adjusts the number of delayed commands.</summary>
    internal void AddDelayed(int change) => Interlocked.Add(ref _delayed, change);

    /// <summary>
    /// Ends an expired pause; call this on every tick. Returns true if delayed commands can now run. The host resumes
    /// them by calling <see cref="Session.Receive"/>, even without input.
    /// </summary>
    public bool ShouldResume(Instant now)
    {
        ActivePause? pause = Volatile.Read(ref _pause);
        if (pause is not null && now.MonotonicMicros >= pause.UntilMicros)
            Interlocked.CompareExchange(ref _pause, null, pause);
        return Volatile.Read(ref _delayed) > 0 && !MayDelay;
    }

    private static bool MayWrite(Session session, Request request) => request.Spec switch
    {
        { WritesOrPublishes: true } => true, // writes keys or publishes a message
        { Script: { } script } => script.MayWrite(session, request),
        _ when request.Spec.Has(CommandTraits.RunsTransaction) =>
            session.MultiQueue?.Commands.Any(command => MayWrite(session, command)) == true,
        _ => false,
    };
}
