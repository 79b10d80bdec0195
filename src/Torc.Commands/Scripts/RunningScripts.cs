using System.Collections.Immutable;
using Torc.Node;

namespace Torc.Commands.Scripts;

/// <summary>A running script or function that has outlasted its first time slice.</summary>
internal sealed class RunningScript(bool isFunction, long startedMicros)
{
    private volatile string? _killedBy;

    public bool IsFunction => isFunction;

    public long StartedMicros => startedMicros;

    /// <summary>The call, shortened as in the slow log. It is null until the script is busy.</summary>
    public byte[][]? BusyCommand { get; set; }

    /// <summary>The command that has asked the script to end, or null.</summary>
    public string? KilledBy
    {
        get => _killedBy;
        set => _killedBy = value;
    }
}

/// <summary>
/// The long scripts of a node, for SCRIPT KILL, FUNCTION KILL and FUNCTION STATS. A script is busy once it has run for
/// <c>busy-reply-threshold</c>, and the node refuses other commands while any script is busy. Thread-safe.
/// </summary>
internal sealed class RunningScripts
{
    private ImmutableList<RunningScript> _running = [], _busy = [];

    public void Add(RunningScript script) => ImmutableInterlocked.Update(ref _running, list => list.Add(script));

    public void MarkBusy(TorcNode node, RunningScript script, byte[][] command)
    {
        script.BusyCommand = command;
        ImmutableInterlocked.Update(ref _busy, list => list.Add(script));
        PublishBusyError(node);
    }

    public void Remove(TorcNode node, RunningScript script)
    {
        ImmutableInterlocked.Update(ref _running, list => list.Remove(script));
        if (ImmutableInterlocked.Update(ref _busy, list => list.Remove(script)))
            PublishBusyError(node);
    }

    /// <summary>The function that became busy first, or null.</summary>
    public RunningScript? FindBusyFunction() => Volatile.Read(ref _busy).Find(static script => script.IsFunction);

    /// <summary>
    /// Asks all scripts and functions to end, and returns the error if that is not possible. As in Redis, a busy node
    /// accepts only the command that its BUSY error names.
    /// </summary>
    public string? TryKill(bool isFunctionKill)
    {
        if (Volatile.Read(ref _busy) is [var busy, ..] && busy.IsFunction != isFunctionKill)
            return BusyError(busy);
        ImmutableList<RunningScript> running = Volatile.Read(ref _running);
        running.ForEach(script => script.KilledBy = KillCommand(isFunctionKill));
        return running.IsEmpty ? "NOTBUSY No scripts in execution right now." : null;
    }

    private static string KillCommand(bool isFunction) => isFunction ? "FUNCTION KILL" : "SCRIPT KILL";

    /// <summary>Redis's text, which clients match.</summary>
    private static string BusyError(RunningScript busy) =>
        $"BUSY Redis is busy running a script. You can only call {KillCommand(busy.IsFunction)} or SHUTDOWN NOSAVE.";

    /// <summary>Retries after a concurrent change to the list, so that no outdated error remains.</summary>
    private void PublishBusyError(TorcNode node)
    {
        ImmutableList<RunningScript> busy;
        do
        {
            busy = Volatile.Read(ref _busy);
            node.BusyError = busy.IsEmpty ? null : BusyError(busy[0]);
            Interlocked.MemoryBarrier();
        }
        while (busy != Volatile.Read(ref _busy));
    }
}
