using Torc.Node;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>Lets the engine inspect a call of EVAL, EVALSHA or FCALL, and run it inside a transaction.</summary>
/// <param name="functions">The libraries to use, or null for those in the node's cache.</param>
internal sealed class ScriptCommand(FunctionTable? functions) : IScriptCommand
{
    public static ScriptCommand Instance { get; } = new(null);

    public IScriptLoader? Load(PlanContext context, IEnumerable<Request> commands)
    {
        Request[] calls = [.. commands.Where(command => ScriptLoader.IsNeededFor(context, command))];
        return calls.Length == 0 ? null : new ScriptLoader(context, calls);
    }

    public bool MayWrite(Session session, Request call)
    {
        using var ignored = new ByteWriter();
        return !ScriptCall.TryFind(session, call, ignored, out ScriptCall? found, functions) || !found.IsReadOnly;
    }

    /// <summary>Whether the call can be sent to another node, which would run it identically.</summary>
    public bool CanRunOnAnyNode(Session session, Request call)
    {
        using var ignored = new ByteWriter();
        return !ScriptCall.IsFunctionCommand(call.Spec) && ScriptTrace.CreateIfEnabled(session) is null
            && call.Spec.Check!(call, ignored) && ScriptCall.TryFind(session, call, ignored, out _);
    }

    public ulong LimitsDigestOf(TorcNode node) =>
        StableHash.Combine((ulong)node.Options.Scripts.StepsMax, (ulong)node.Options.Scripts.MemoryBytesMax);

    /// <summary>Rewrites EVALSHA as EVAL. Returns null for other commands, or if the script is not cached.</summary>
    public CommandBuffer? WithSource(Session session, Request call)
    {
        const string byHash = "evalsha";
        if (!call.Spec.Name.StartsWith(byHash, StringComparison.Ordinal)
            || !session.Node.Scripts.TryFind(call.Arguments[1], out CompiledScript? script))
            return null;
        var arguments = new CommandBuffer();
        arguments.Add(call.Spec.Name == byHash ? "eval"u8 : "eval_ro"u8);
        arguments.Add(script.Source.Span);
        for (int index = 2; index < call.Arguments.Count; index++)
            arguments.Add(call.Arguments[index]);
        return arguments;
    }

    public ISuspendedScript? RunInTransaction(TransactionExecutor commands, Request call, int seed, ByteWriter reply)
    {
        if (!ScriptCall.TryFind(commands.Session, call, reply, out ScriptCall? script, functions))
            return null;
        var run = new QueuedScript(commands, call, script, seed);
        if (!run.Start(reply))
            return run;
        run.Dispose();
        return null;
    }
}
