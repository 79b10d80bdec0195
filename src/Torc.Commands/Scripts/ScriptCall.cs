using System.Diagnostics.CodeAnalysis;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>The script or function that EVAL, EVALSHA or FCALL calls, and the position of its keys.</summary>
internal sealed class ScriptCall
{
    private const int CountAt = 2;

    public static ReadOnlySpan<byte> NoScript => "NOSCRIPT No matching script. Please use EVAL."u8;

    private CompiledScript? _script;
    private FunctionLibrary? _library;
    private string _function = "";

    public bool IsReadOnly { get; private init; }

    /// <summary>Checks <c>script numkeys key …</c>.</summary>
    public static bool Check(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (!ArgumentText.TryInteger(arguments[CountAt], out long keys))
            reply.Error(IsFunctionCommand(request.Spec) ? "ERR Bad number of keys provided"u8 : CommandErrors.NotInteger);
        else if (keys > arguments.Count - CountAt - 1)
            reply.Error("ERR Number of keys can't be greater than number of args"u8);
        else if (keys < 0)
            reply.Error("ERR Number of keys can't be negative"u8);
        else
            return true;
        return false;
    }

    /// <summary>Returns whether the command concerns a function, as FCALL does, rather than a script.</summary>
    public static bool IsFunctionCommand(CommandSpec spec) => spec.Name.StartsWith('f');

    public static bool IsByHash(CommandSpec spec) => spec.Name.StartsWith("evalsha", StringComparison.Ordinal);

    /// <summary>Returns the script that an EVALSHA has pinned, or else the cached one, or null.</summary>
    public static CompiledScript? FindByHash(Session session, Request call) =>
        call.PinnedCode as CompiledScript
        ?? (session.Node.Scripts.TryFind(call.Arguments[1], out CompiledScript? cached) ? cached : null);

    /// <summary>Makes an EVALSHA keep its script for all runs of its transaction, if the node has the script.</summary>
    public static bool TryPin(Session session, Request call) =>
        (call.PinnedCode = FindByHash(session, call)) is not null;

    /// <summary>Normalizes the SHA-1 argument of EVALSHA to lowercase.</summary>
    public static string HashOf(ReadOnlySpan<byte> argument) => argument.Text().ToLowerInvariant();

    /// <summary>
    /// Finds the code that the call has pinned or the node has cached, or compiles it. On failure, writes an error and
    /// returns false.
    /// </summary>
    public static bool TryFind(
        Session session, Request call, ByteWriter reply, [NotNullWhen(true)] out ScriptCall? found)
    {
        found = null;
        bool isReadOnly = call.Spec.Name.EndsWith("_ro", StringComparison.Ordinal);
        ScriptCache cache = session.Node.Scripts;
        ReadOnlySpan<byte> name = call.Arguments[1];
        if (IsFunctionCommand(call.Spec))
        {
            FunctionTable functions = call.PinnedCode as FunctionTable ?? cache.Functions;
            name = session.IsGuest ? GuestFunctions.NameOf(name) : name;
            if (!functions.TryFind(name.Text(), out FunctionLibrary? library, out ScriptFunction? function))
            {
                reply.Error("ERR Function not found"u8);
                return false;
            }
            bool writes = (function.Flags & ScriptFlags.NoWrites) == 0;
            if (isReadOnly && writes)
            {
                reply.Error("ERR Can not execute a script with write flag using *_ro command."u8);
                return false;
            }
            found = new ScriptCall { _library = library, _function = function.Name, IsReadOnly = !writes };
            return true;
        }
        bool isByHash = IsByHash(call.Spec);
        string? error = null;
        CompiledScript? script;
        if (isByHash ? (script = FindByHash(session, call)) is null
            : !cache.TryFindText(name, out script)
                && !CompiledScript.TryCompile(name, out script, out error, call.Dialect))
        {
            reply.Error(error is null ? NoScript : System.Text.Encoding.Latin1.GetBytes(error));
            return false;
        }
        if (!isByHash)
            cache.AddEvaluated(script!);
        if (isReadOnly && script!.HasHeader && (script.Flags & ScriptFlags.NoWrites) == 0)
        {
            reply.Error("ERR Can not execute a script with write flag using *_ro command."u8);
            return false;
        }
        found = new ScriptCall { _script = script, IsReadOnly = isReadOnly || (script!.Flags & ScriptFlags.NoWrites) != 0 };
        return true;
    }

    public ScriptStep Start(ScriptMachine machine, Request call, int seed)
    {
        var arguments = new ScriptArguments(call.Arguments, CountAt + 1, (int)ArgumentText.Integer(call.Arguments[CountAt]), call.Protocol, seed);
        return _script is not null ? machine.Start(_script, arguments) : machine.Start(_library!, _function, arguments);
    }
}
