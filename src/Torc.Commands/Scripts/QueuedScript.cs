using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Scripts;

/// <summary>
/// One run of a script between MULTI and EXEC. It is suspended only for commands that must run outside the transaction,
/// such as KEYS.
/// </summary>
internal sealed class QueuedScript(TransactionExecutor commands, Request call, ScriptCall script, int seed)
    : ISuspendedScript
{
    /// <summary>
    /// Limits the script's time slices, because inside MULTI it does not yield to other clients between them.
    /// </summary>
    public const int SlicesMax = 100;

    /// <summary>
    /// The limit on interpreter steps for a script that calls commands so often that the interpreter never pauses by
    /// itself.
    /// </summary>
    private const int StepsMax = 1_000_000_000;

    private const string TooLong =
        "Script exceeded the time limit for scripts inside a transaction, which script-time-max-ms cannot raise. Run "
            + "it outside of MULTI.";

    private readonly ScriptRun _run = new(commands.Session, call, script, seed)
    {
        StepsBetweenPausesMax = StepsMax / SlicesMax,
    };

    private int _slices;

    public Request Command => _run.Request;

    /// <summary>Returns true if the script has ended.</summary>
    public bool Start(ByteWriter reply) => RunSlices(_run.Start(commands, reply), reply);

    public bool Resume(ExternalReply answer, ByteWriter reply) =>
        RunSlices(_run.Resume(commands, answer, reply), reply);

    public void Dispose() => _run.Dispose();

    private bool RunSlices(ScriptWait wait, ByteWriter reply)
    {
        for (; wait == ScriptWait.Yield && _slices < SlicesMax; _slices++)
            wait = _run.Continue(commands, reply);
        if (wait == ScriptWait.Yield)
            _run.StopAtLimit(commands, TooLong, reply);
        return wait != ScriptWait.Command;
    }
}
