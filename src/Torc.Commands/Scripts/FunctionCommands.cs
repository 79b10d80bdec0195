using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>FUNCTION: manages the function libraries, which all nodes share.</summary>
internal static class FunctionCommands
{
    private const CommandFlags InstallFlags = CommandFlags.NoScript | CommandFlags.Write | CommandFlags.DenyOutOfMemory;
    private static readonly IReadOnlyList<string> Categories = ["slow", "scripting"], WriteCategories = ["write", "slow", "scripting"];

    private static readonly string[] Help =
    [
        "LOAD [REPLACE] <FUNCTION CODE>",
        "    Install a library on all nodes. REPLACE overwrites a library with the same name.",
        "DELETE <LIBRARY NAME>", "    Uninstall a library from all nodes.",
        "LIST [LIBRARYNAME PATTERN] [WITHCODE]",
        "    Describe the libraries and their functions. WITHCODE adds the source code.",
        "STATS", "    Count the libraries and functions.",
        "KILL", "    Abort the functions that are running on this node, and discard their writes.",
        "FLUSH [ASYNC|SYNC]", "    Uninstall every library from all nodes.",
        "DUMP", "    Serialize all libraries for FUNCTION RESTORE in Torc or Redis.",
        "RESTORE <PAYLOAD> [FLUSH|APPEND|REPLACE]",
        "    Install the libraries in a DUMP payload. APPEND, the default, fails if a library already exists.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "function", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "scripting", Since = "7.0.0",
            Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that manage libraries of Lua functions.",
            Subcommands =
            [
                Make("load", -3, FunctionChanges.Load, "[REPLACE] function-code",
                    "Installs a library of Lua functions on all nodes.", isWrite: true) with { Flags = InstallFlags },
                Make("delete", 3, FunctionChanges.Delete, "library-name",
                    "Uninstalls a library from all nodes.", isWrite: true),
                Make("flush", -2, FunctionChanges.Flush, "[ASYNC | SYNC]",
                    "Uninstalls every library from all nodes.", isWrite: true) with
                {
                    Check = static (request, reply) => ScriptCommands.CheckFlush(request, reply, "FUNCTION"),
                },
                Make("restore", -3, FunctionChanges.Restore, "serialized-value [FLUSH | APPEND | REPLACE]",
                    "Installs the libraries in a FUNCTION DUMP payload.", isWrite: true) with { Flags = InstallFlags },
                Make("dump", 2, Dump, "", "Serializes every library for FUNCTION RESTORE in Torc or Redis."),
                Make("list", -2, List, "[LIBRARYNAME library-name-pattern] [WITHCODE]",
                    "Describes the installed libraries and their functions, optionally with the source "
                        + "code.") with { Tips = CommandTips.AnyOrder },
                Make("stats", 2, Stats, "",
                    "Reports how many libraries and functions are installed.")
                    with { Flags = CommandFlags.NoScript | CommandFlags.AllowBusy, Tips = CommandTips.AllShardsSpecial },
                Make("kill", 2, null, "",
                    "Aborts the functions that are running on this node, and discards their writes.") with
                {
                    Kind = CommandKind.Session,
                    MakePlan = null,
                    OnSession = ScriptCommands.OnKill,
                    Flags = CommandFlags.NoScript | CommandFlags.AllowBusy,
                    MinClusterLevel = 0, // needs no support from other nodes
                    Tips = CommandTips.OneShardSucceeds,
                },
                HelpCommand.Make("function", "7.0.0", Categories, Help, "scripting"),
            ],
        },
    ];

    private static CommandSpec Make(string name, int arity, FunctionStep? step, string syntax, string summary, bool isWrite = false) => new()
    {
        Name = "function|" + name,
        Arity = arity,
        Kind = CommandKind.Plan,
        MakePlan = step is null ? null : () => isWrite ? new FunctionPlan(step) : new FunctionReadPlan(step),
        Flags = CommandFlags.NoScript | (isWrite ? CommandFlags.Write : CommandFlags.None),
        Categories = isWrite ? WriteCategories : Categories,
        Databases = isWrite ? DatabaseNeeds.All : null, // the users of other databases would run the changed code
        MinClusterLevel = ClusterLevel.Collections,
        Group = "scripting",
        Since = "7.0.0",
        Syntax = syntax,
        Summary = summary,
    };

    private static void Dump(PlanContext context, FunctionTable functions)
    {
        context.Reply.Bulk(FunctionDump.Write(functions.Libraries));
        context.Finish();
    }

    private static void Stats(PlanContext context, FunctionTable functions)
    {
        RespProtocol protocol = context.Call.Protocol;
        context.Reply.MapHeader(2, protocol);
        context.Reply.Bulk("running_script"u8);
        DescribeBusyFunction(context);
        context.Reply.Bulk("engines"u8);
        context.Reply.MapHeader(1, protocol);
        context.Reply.Bulk("LUA"u8);
        context.Reply.MapHeader(2, protocol);
        context.Reply.Bulk("libraries_count"u8);
        context.Reply.Integer(functions.Libraries.Count);
        context.Reply.Bulk("functions_count"u8);
        context.Reply.Integer(functions.FunctionCount);
        context.Finish();
    }

    private static void DescribeBusyFunction(PlanContext context)
    {
        ByteWriter reply = context.Reply;
        if (context.Session.Node.Scripts.Running.FindBusyFunction() is not { BusyCommand: { } command } busy)
        {
            reply.Null(context.Call.Protocol);
            return;
        }
        reply.MapHeader(3, context.Call.Protocol);
        reply.Bulk("name"u8);
        reply.Bulk(command[1]);
        reply.Bulk("command"u8);
        reply.ArrayHeader(command.Length);
        foreach (byte[] argument in command)
            reply.Bulk(argument);
        reply.Bulk("duration_ms"u8);
        reply.Integer(Math.Max(context.Session.Now.MonotonicMicros - busy.StartedMicros, 0) / Instant.MicrosPerMs);
    }

    private static void List(PlanContext context, FunctionTable functions)
    {
        GlobPattern? pattern = null;
        bool withCode = false;
        CommandBuffer arguments = context.Arguments;
        for (int i = 2; i < arguments.Count; i++)
        {
            if (!withCode && arguments[i].Is("WITHCODE"u8))
            {
                withCode = true;
            }
            else if (pattern is null && arguments[i].Is("LIBRARYNAME"u8) && i + 1 < arguments.Count)
            {
                pattern = new GlobPattern(arguments[++i]);
            }
            else
            {
                context.Reply.Error(pattern is null && arguments[i].Is("LIBRARYNAME"u8)
                    ? "ERR library name argument was not given"
                    : $"ERR Unknown argument {arguments[i].Text()}");
                context.Finish();
                return;
            }
        }
        FunctionLibrary[] shown = [.. functions.Libraries.Where(library => pattern is null || pattern.Matches(ScriptStore.Bytes(library.Name)))];
        context.Reply.ArrayHeader(shown.Length);
        foreach (FunctionLibrary library in shown)
            Describe(context.Reply, library, withCode, context.Call.Protocol);
        context.Finish();
    }

    private static void Describe(ByteWriter reply, FunctionLibrary library, bool withCode, RespProtocol protocol)
    {
        reply.MapHeader(withCode ? 4 : 3, protocol);
        reply.Bulk("library_name"u8);
        reply.Bulk(ScriptStore.Bytes(library.Name));
        reply.Bulk("engine"u8);
        reply.Bulk("LUA"u8);
        reply.Bulk("functions"u8);
        reply.ArrayHeader(library.Functions.Count);
        foreach (ScriptFunction function in library.Functions)
        {
            reply.MapHeader(3, protocol);
            reply.Bulk("name"u8);
            reply.Bulk(ScriptStore.Bytes(function.Name));
            reply.Bulk("description"u8);
            if (function.Description is null)
                reply.Null(protocol);
            else
                reply.Bulk(System.Text.Encoding.Latin1.GetBytes(function.Description));
            string[] flags = [.. ScriptFlagNames.Of(function.Flags)];
            reply.Bulk("flags"u8);
            reply.SetHeader(flags.Length, protocol);
            foreach (string flag in flags)
                reply.SimpleString(flag);
        }
        if (!withCode)
            return;
        reply.Bulk("library_code"u8);
        reply.Bulk(library.Source.Span);
    }
}
