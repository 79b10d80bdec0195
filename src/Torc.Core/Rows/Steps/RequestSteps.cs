// Lets a command do any amount of work on a large row without blocking its shard. A handler whose work is not bounded
// by its arguments or its reply keeps its state in a CommandProgress, and reports each piece of work. When a step's
// budget is spent, a Yield fault aborts the handler. The request runs again after the shard's other work, and the
// handler resumes from its state. The same state lets it resume after it has waited for a page.
//
// Handlers change nothing until they return, so the command takes effect atomically in its last step. A snapshot of
// the row would not be enough, because a write has to apply to the row's latest version.

using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;

namespace Torc.Core.Rows.Steps;

/// <summary>How the running handler may pause. By default it may not.</summary>
/// <param name="StepBytes">The budget of a step, in bytes searched or work that takes as long.</param>
/// <param name="Request">The request's earlier steps, if it has any.</param>
public readonly record struct StepAccess(int StepBytes, RequestSteps? Request);

/// <summary>The budget of one request, and the progress of its commands. Only a transaction has several.</summary>
public sealed class RequestSteps(int stepBytes)
{
    /// <summary>Each step of a transaction repeats its earlier commands, so its budget grows with them.</summary>
    private const int CommandsPerExtraStep = 64;

    /// <summary>Each loss of progress multiplies the budget by 2^N, so that a command on a busy row ends.</summary>
    private const int GrowthBits = 2;

    private const int RestartsMax = 16, RestartsWithFaultsMax = 3;

    private readonly Dictionary<int, CommandProgress> _commands = [];
    private long _leftBytes = stepBytes;
    private long _workBytes, _workBytesMax; // the work that is still valid, and its peak at the end of a step
    private int _command, _restarts;

    /// <summary>Whether the running attempt can be suspended. Otherwise it ignores the budget.</summary>
    public bool MayYield { get; set; } = true;

    /// <summary>Whether the request has done more work than fits into one step.</summary>
    public bool IsLong { get; private set; }

    /// <summary>Whether progress was lost so often that even waiting for a page could keep it from ending.</summary>
    public bool KeepsRestarting => _restarts > RestartsWithFaultsMax;

    /// <summary>Whether a transaction is continuing the work of an earlier attempt.</summary>
    public bool HasBeenRelocked => Locks > 1;

    /// <summary>Counts the calls of <see cref="OnRowLocked"/>.</summary>
    internal int Locks { get; private set; }

    internal int StepBytes => stepBytes;

    /// <summary>The work that each command of a transaction may repeat in every step.</summary>
    internal int AllowanceBytes => stepBytes / CommandsPerExtraStep;

    /// <summary>Renews the budget, and returns whether the previous step has got further than all before it.</summary>
    public bool BeginStep()
    {
        bool hasAdvanced = _workBytes > _workBytesMax;
        _workBytesMax = Math.Max(_workBytesMax, _workBytes);
        _leftBytes = (long)stepBytes << (GrowthBits * _restarts);
        return hasAdvanced;
    }

    /// <summary>Promises that until the next call, each step finds the row as the first one does.</summary>
    public void OnRowLocked() => Locks++;

    /// <summary>Returns to the ordinary budget, for a later request that uses the finished work.</summary>
    public void OnFinished() => _restarts = 0;

    /// <summary>Selects a transaction's command by its position.</summary>
    public void BeginCommand(int position)
    {
        _command = position;
        _leftBytes += AllowanceBytes;
    }

    internal CommandProgress ProgressOn(LargeRow row)
    {
        if (!_commands.TryGetValue(_command, out CommandProgress? progress))
            _commands.Add(_command, progress = new CommandProgress(this));
        progress.Bind(row);
        return progress;
    }

    internal void Spend(long bytes)
    {
        _workBytes += bytes;
        _leftBytes -= bytes;
        IsLong |= _leftBytes <= 0 || _workBytes > stepBytes;
        if (_leftBytes <= 0 && MayYield)
            throw new PageFaultException(PageFault.Yield);
    }

    /// <summary>Adds work that edits have invalidated to this step, so that writers cannot outrun a search.</summary>
    internal void OnWorkInvalidated(long bytes)
    {
        _workBytes -= bytes;
        _leftBytes += bytes;
    }

    internal void OnWorkForgotten(long bytes) => _workBytes -= bytes;

    internal void OnRestart(long lostBytes)
    {
        _workBytes -= lostBytes;
        _workBytesMax = _workBytes;
        _restarts = Math.Min(_restarts + 1, RestartsMax);
    }
}
