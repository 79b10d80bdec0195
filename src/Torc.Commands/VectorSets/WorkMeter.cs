using Torc.Core.Rows.Steps;

namespace Torc.Commands.VectorSets;

/// <summary>
/// Reports the work of one attempt to a <see cref="CommandProgress"/>, which may end the step. In a transaction, a
/// search of ordinary length is not reported, because each step repeats all earlier commands, and a pipeline of VADDs
/// would take quadratic time.
/// </summary>
internal sealed class WorkMeter(CommandProgress progress, bool isInTransaction)
{
    private const int UnreportedSteps = 8;

    private long _unreportedBytes = isInTransaction ? (long)UnreportedSteps * progress.StepBytes : 0;

    public void Add(long bytes)
    {
        _unreportedBytes -= bytes;
        if (_unreportedBytes < 0)
            progress.Advance(bytes);
    }
}
