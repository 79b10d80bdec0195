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
        Request[] calls = [.. commands.Where(command => ScriptLoader.PinOrNeedsLookup(context, command))];
        if (Array.Exists(calls, static call => ScriptCall.IsByHash(call.Spec)))
        {
            PinScriptsOfEarlierCommands(commands);
            calls = Array.FindAll(calls, static call => call.PinnedCode is null);
        }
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
            && call.Spec.Check!(call, ignored) && (!ScriptCall.IsByHash(call.Spec) || ScriptCall.TryPin(session, call))
            && ScriptCall.TryFind(session, call, ignored, out _);
    }

    public ulong LimitsDigestOf(TorcNode node) =>
        StableHash.Combine((ulong)node.Options.Scripts.StepsMax, (ulong)node.Options.Scripts.MemoryBytesMax);

    /// <summary>Rewrites EVALSHA as EVAL. Returns null for other commands, or if the script is not cached.</summary>
    public CommandBuffer? WithSource(Session session, Request call)
    {
        if (!ScriptCall.IsByHash(call.Spec) || ScriptCall.FindByHash(session, call) is not { } script)
            return null;
        var arguments = new CommandBuffer();
        arguments.Add(call.Spec.Name == "evalsha" ? "eval"u8 : "eval_ro"u8);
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

    /// <summary>Resolves each EVALSHA whose script comes with an earlier EVAL of the same transaction.</summary>
    private static void PinScriptsOfEarlierCommands(IEnumerable<Request> commands)
    {
        Dictionary<string, Request> byHash = [];
        foreach (Request call in commands)
        {
            if (!call.Spec.IsScript || ScriptCall.IsFunctionCommand(call.Spec) || call.PinnedCode is not null)
                continue;
            if (!ScriptCall.IsByHash(call.Spec))
                byHash[ScriptHash.Compute(call.Arguments[1])] = call;
            else if (byHash.TryGetValue(ScriptCall.HashOf(call.Arguments[1]), out Request? eval)
                && CompiledScript.TryCompile(eval.Arguments[1], out CompiledScript? script, out _, eval.Dialect))
                call.PinnedCode = script;
        }
    }
}
