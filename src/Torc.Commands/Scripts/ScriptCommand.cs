using Torc.Node.Clients.Sessions;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Scripts;

/// <summary>Lets the engine inspect a call of EVAL, EVALSHA or FCALL, and run it inside a transaction.</summary>
internal sealed class ScriptCommand : IScriptCommand
{
    public static ScriptCommand Instance { get; } = new();

    public bool MayWrite(Session session, Request call)
    {
        using var ignored = new ByteWriter();
        return !ScriptCall.TryFind(session, call, ignored, out ScriptCall? found) || !found.IsReadOnly;
    }

    public ISuspendedScript? RunInTransaction(TransactionExecutor commands, Request call, int seed, ByteWriter reply)
    {
        if (!ScriptCall.TryFind(commands.Session, call, reply, out ScriptCall? script))
            return null;
        var run = new QueuedScript(commands, call, script, seed);
        if (!run.Start(reply))
            return run;
        run.Dispose();
        return null;
    }
}
