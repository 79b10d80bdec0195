using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>FUNCTION LOAD, DELETE, FLUSH and RESTORE.</summary>
internal static class FunctionChanges
{
    public static void Load(PlanContext context, FunctionTable functions)
    {
        CommandBuffer arguments = context.Arguments;
        bool replaces = arguments.Count == 4 && arguments[2].Is("REPLACE"u8);
        if (arguments.Count > 3 && !replaces)
        {
            Fail(context, $"ERR Unknown option given: {arguments[2].Text()}");
            return;
        }
        byte[] source = arguments[^1].ToArray();
        if (TryCompile(context, source, functions, replaces, null, out string problem) is not { } library)
        {
            Fail(context, problem);
            return;
        }
        context.Reply.Bulk(ScriptStore.Bytes(library.Name));
        ScriptStore.Issue(context, "hset", ScriptStore.FunctionsKey, ScriptStore.Bytes(library.Name), source);
    }

    public static void Delete(PlanContext context, FunctionTable functions)
    {
        string name = context.Arguments[2].Text();
        if (!functions.Libraries.Any(library => library.Name == name))
        {
            Fail(context, "ERR Library not found");
            return;
        }
        context.Reply.Ok();
        ScriptStore.Issue(context, "hdel", ScriptStore.FunctionsKey, ScriptStore.Bytes(name));
    }

    public static void Flush(PlanContext context, FunctionTable functions)
    {
        context.Reply.Ok();
        ScriptStore.Issue(context, "del", ScriptStore.FunctionsKey);
    }

    public static void Restore(PlanContext context, FunctionTable functions)
    {
        CommandBuffer arguments = context.Arguments;
        ReadOnlySpan<byte> policy = arguments.Count > 3 ? arguments[3] : "APPEND"u8;
        bool flushes = policy.Is("FLUSH"u8), replaces = policy.Is("REPLACE"u8);
        if (arguments.Count > 4)
        {
            Fail(context, CommandErrors.WrongSubcommand(arguments));
            return;
        }
        if (!(flushes || replaces || policy.Is("APPEND"u8)))
        {
            Fail(context, "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
            return;
        }
        if (!FunctionDump.TryRead(arguments[2], out List<byte[]> sources))
        {
            Fail(context, "ERR DUMP payload version or checksum are wrong");
            return;
        }
        var restored = new List<FunctionLibrary>();
        foreach (byte[] source in sources)
        {
            if (TryCompile(context, source, flushes ? FunctionTable.Empty : functions, replaces, restored, out string problem)
                is not { } library)
            {
                Fail(context, problem);
                return;
            }
            restored.Add(library);
        }
        context.Reply.Ok();
        if (flushes || restored.Count == 0)
            ScriptStore.Issue(context, flushes ? "del" : "exists", ScriptStore.FunctionsKey);
        if (restored.Count > 0)
            ScriptStore.Issue(context, "hset", ScriptStore.FunctionsKey,
                [.. restored.SelectMany(static library =>
                new[] { ScriptStore.Bytes(library.Name), library.Source.ToArray() })]);
    }

    /// <summary>
    /// Compiles a library. Returns null if that fails, or if its name or one of its function names is taken.
    /// </summary>
    /// <param name="context">The command that loads the library.</param>
    /// <param name="source">The library's source code.</param>
    /// <param name="functions">The libraries that are already loaded.</param>
    /// <param name="replaces">Whether the library may replace one with the same name.</param>
    /// <param name="restored">
    /// The earlier libraries of the same FUNCTION RESTORE payload, or null for FUNCTION LOAD.
    /// </param>
    /// <param name="problem">The error message, if the result is null.</param>
    private static FunctionLibrary? TryCompile(
        PlanContext context, byte[] source, FunctionTable functions, bool replaces, List<FunctionLibrary>? restored,
        out string problem)
    {
        using var machine = new ScriptMachine(new ScriptLimits()) { Dialect = context.Call.Dialect };
        if (!FunctionLibrary.TryLoad(source, machine, out FunctionLibrary? library, out string? error))
        {
            problem = error;
            return null;
        }
        FunctionLibrary[] all = [.. functions.Libraries.Where(other => !replaces || other.Name != library.Name), .. restored ?? []];
        string? taken = library.Functions.Select(static function => function.Name)
            .FirstOrDefault(name => all.Any(other =>
            other.Functions.Any(function => FunctionTable.NameComparer.Equals(function.Name, name))));
        problem = all.Any(other => other.Name == library.Name)
            ? $"ERR Library {(restored is not null ? library.Name : $"'{library.Name}'")} already exists"
            : $"ERR Function {taken} already exists";
        return taken is null && !all.Any(other => other.Name == library.Name) ? library : null;
    }

    private static void Fail(PlanContext context, string error)
    {
        context.Reply.Error(System.Text.Encoding.Latin1.GetBytes(error));
        context.Finish();
    }
}
