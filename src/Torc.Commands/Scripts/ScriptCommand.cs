using Torc.Commands.Administration;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>Lets the engine inspect a call of EVAL, EVALSHA or FCALL, and run it inside a transaction.</summary>
internal sealed class ScriptCommand : IScriptCommand
{
    public static ScriptCommand Instance { get; } = new();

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
        return !ScriptCall.TryFind(session, call, ignored, out ScriptCall? found) || !found.IsReadOnly;
    }

    /// <summary>Whether the call can be sent to another node, which would run it identically.</summary>
    public bool CanRunOnAnyNode(Session session, Request call)
    {
        using var ignored = new ByteWriter();
        return ScriptTrace.CreateIfEnabled(session) is null && call.Spec.Check!(call, ignored) && TryPin(session, call)
            && ScriptCall.TryFind(session, call, ignored, out _);
    }

    private static bool TryPin(Session session, Request call)
    {
        if (!ScriptCall.IsFunctionCommand(call.Spec))
            return !ScriptCall.IsByHash(call.Spec) || ScriptCall.TryPin(session, call);
        return session.IsGuest
            ? session.Node.Scripts.GuestFunctions.TryPin(call)
            : call.PinnedCode is not null && session.View.Map!.Level >= ClusterLevel.FunctionsAtHomes;
    }

    public ulong LimitsDigestOf(TorcNode node)
    {
        ScriptLimits limits = node.Options.Scripts;
        ulong digest = StableHash.Combine((ulong)limits.StepsMax, (ulong)limits.MemoryBytesMax);
        // A script can read the version. Older nodes always report Redis 7, and leave it out of the digest.
        RedisRelease release = RedisVersion.Of(node);
        return release == RedisRelease.Redis7 ? digest : StableHash.Combine(digest, (ulong)release.Number);
    }

    /// <summary>Adds the library to an FCALL and, if the source is wanted, rewrites EVALSHA as EVAL.</summary>
    public CommandBuffer? ForOtherNode(Session session, Request call, bool withSource)
    {
        if (ScriptCall.IsFunctionCommand(call.Spec))
            return GuestFunctions.Encode(call, withSource);
        if (!withSource || !ScriptCall.IsByHash(call.Spec) || ScriptCall.FindByHash(session, call) is not { } script)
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
        if (!ScriptCall.TryFind(commands.Session, call, reply, out ScriptCall? script))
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
