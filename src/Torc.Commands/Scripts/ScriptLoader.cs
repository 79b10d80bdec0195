using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>
/// Reads the code of some calls from the <see cref="ScriptStore"/>, one lookup at a time: each script that this node
/// has not cached, and the function libraries, which may have changed on another node. Each call keeps the code that
/// was read for it (<see cref="Request.PinnedCode"/>).
/// </summary>
internal sealed class ScriptLoader : IScriptLoader
{
    private readonly PlanContext _context;
    private readonly Queue<IGrouping<string?, Request>> _wanted; // calls by script hash, or null for the libraries
    private readonly int _firstPart; // the number of the first request that this loader issues
    private ScriptLookup? _lookup;

    /// <summary>Issues the first lookup. <see cref="PinOrNeedsLookup"/> must be true for every call.</summary>
    public ScriptLoader(PlanContext context, params IEnumerable<Request> calls)
    {
        _context = context;
        _firstPart = context.IssuedCount;
        _wanted = new(calls.GroupBy(
            static call => ScriptCall.IsFunctionCommand(call.Spec) ? null : ScriptCall.HashOf(call.Arguments[1])));
        LookUpNext();
    }

    public bool IsWaiting => _lookup is not null;

    /// <summary>Pins the script of an EVALSHA if it is cached, and returns whether the call needs a loader.</summary>
    public static bool PinOrNeedsLookup(PlanContext context, Request call) =>
        LacksLibraries(call) || (ScriptCall.IsByHash(call.Spec) && !ScriptCall.TryPin(context.Session, call));

    /// <summary>Whether a command is an FCALL for which the libraries have not been read yet.</summary>
    public static bool LacksLibraries(Request call) =>
        call.Spec.IsScript && ScriptCall.IsFunctionCommand(call.Spec) && call.PinnedCode is null;

    public bool TryAccept(int part, ReadOnlySpan<byte> reply)
    {
        if (part < _firstPart || _lookup!.TryAgain(_context, reply))
            return true;
        _lookup = null;
        if (ReplyReader.IsError(reply))
            return false;
        ScriptCache cache = _context.Session.Node.Scripts;
        IGrouping<string?, Request> calls = _wanted.Dequeue();
        if (calls.Key is null)
        {
            FunctionTable functions = ScriptStore.CacheFunctions(cache, reply);
            foreach (Request call in calls)
                call.PinnedCode = functions;
        }
        else if (!ReplyReader.IsNull(reply)
            && CompiledScript.TryCompile(ReplyReader.BulkOf(reply), out CompiledScript? script, out _))
        {
            cache.AddStored(script);
            foreach (Request call in calls)
                call.PinnedCode = script;
        }
        LookUpNext();
        return true;
    }

    private void LookUpNext()
    {
        if (!_wanted.TryPeek(out IGrouping<string?, Request>? calls))
            return;
        _lookup = calls.Key is not { } hash
            ? new ScriptLookup(_context, InternalCommands.ReadRow, ScriptStore.FunctionsKey)
            : new ScriptLookup(_context, "hget", ScriptStore.ScriptsKey, ScriptStore.Bytes(hash));
    }
}
