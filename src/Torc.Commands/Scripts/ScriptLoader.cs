using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>
/// Reads the code of some calls from the <see cref="ScriptStore"/>, one lookup at a time: each script that this node
/// has not cached, and the function libraries, which may have changed on another node.
/// </summary>
internal sealed class ScriptLoader : IScriptLoader
{
    private readonly PlanContext _context;
    private readonly Queue<string?> _wanted; // script hashes, and null for the libraries
    private readonly int _firstPart; // the number of the first request that this loader issues
    private ScriptLookup? _lookup;

    /// <summary>Issues the first lookup. <see cref="IsNeededFor"/> must be true for every call.</summary>
    public ScriptLoader(PlanContext context, params IEnumerable<Request> calls)
    {
        _context = context;
        _firstPart = context.IssuedCount;
        _wanted = new Queue<string?>(calls
            .Select(static call => ScriptCall.IsFunctionCommand(call.Spec) ? null : ScriptCall.HashOf(call.Arguments[1]))
            .Distinct());
        LookUpNext();
    }

    public bool IsWaiting => _lookup is not null;

    /// <summary>The libraries, if a call needed them.</summary>
    public FunctionTable? Functions { get; private set; }

    public IScriptCommand Command => new ScriptCommand(Functions);

    public static bool IsNeededFor(PlanContext context, Request call) =>
        (call.Spec.IsScript && ScriptCall.IsFunctionCommand(call.Spec))
        || (call.Spec.Name.StartsWith("evalsha", StringComparison.Ordinal)
            && !context.Session.Node.Scripts.TryFind(call.Arguments[1], out _));

    public bool TryAccept(int part, ReadOnlySpan<byte> reply)
    {
        if (part < _firstPart || _lookup!.TryAgain(_context, reply))
            return true;
        _lookup = null;
        if (ReplyReader.IsError(reply))
            return false;
        ScriptCache cache = _context.Session.Node.Scripts;
        if (_wanted.Dequeue() is null)
            Functions = ScriptStore.CacheFunctions(cache, reply);
        else if (!ReplyReader.IsNull(reply)
            && CompiledScript.TryCompile(ReplyReader.BulkOf(reply), out CompiledScript? script, out _))
            cache.AddStored(script);
        LookUpNext();
        return true;
    }

    private void LookUpNext()
    {
        if (!_wanted.TryPeek(out string? hash))
            return;
        _lookup = hash is null
            ? new ScriptLookup(_context, InternalCommands.ReadRow, ScriptStore.FunctionsKey)
            : new ScriptLookup(_context, "hget", ScriptStore.ScriptsKey, ScriptStore.Bytes(hash));
    }
}
