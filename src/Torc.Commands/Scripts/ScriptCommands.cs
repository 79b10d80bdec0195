using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>EVAL, EVALSHA, FCALL, and SCRIPT.</summary>
internal static class ScriptCommands
{
    private const CommandFlags EvalFlags = CommandFlags.NoScript | CommandFlags.Stale | CommandFlags.MovableKeys
        | CommandFlags.NoMandatoryKeys | CommandFlags.SkipMonitor;
    private static readonly IReadOnlyList<string> Categories = ["slow", "scripting"];
    private static readonly KeyPositions EvalKeys = new(0, 0, 0, NumKeysAt: 2);

    private static readonly string[] Help =
    [
        "EXISTS <sha1> [<sha1> ...]",
        "    Report whether each script was loaded through any node, or has run on this node.",
        "FLUSH [ASYNC|SYNC]", "    Unload all scripts.",
        "KILL", "    Abort the scripts that are running on this node, and discard their writes.",
        "LOAD <script>", "    Store a script for all nodes, without running it.",
        "SHOW <sha1>", "    Show the source of a script.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        Make("eval", "2.6.0", "script numkeys [key [key ...]] [arg [arg ...]]",
            "Runs a Lua script with the given keys and arguments.", isReadOnly: false),
        Make("evalsha", "2.6.0", "sha1 numkeys [key [key ...]] [arg [arg ...]]",
            "Runs a cached Lua script, identified by its SHA-1 hash.", isReadOnly: false),
        Make("eval_ro", "7.0.0", "script numkeys [key [key ...]] [arg [arg ...]]",
            "Like EVAL, but the script is not allowed to write.", isReadOnly: true),
        Make("evalsha_ro", "7.0.0", "sha1 numkeys [key [key ...]] [arg [arg ...]]",
            "Like EVALSHA, but the script is not allowed to write.", isReadOnly: true),
        Make("fcall", "7.0.0", "function numkeys [key [key ...]] [arg [arg ...]]",
            "Calls a function from a library that FUNCTION LOAD installed.", isReadOnly: false),
        Make("fcall_ro", "7.0.0", "function numkeys [key [key ...]] [arg [arg ...]]",
            "Like FCALL, but the function is not allowed to write.", isReadOnly: true),
        new()
        {
            Name = "script", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "scripting", Since = "2.6.0",
            Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that manage cached and running scripts.",
            Subcommands =
            [
                MakeStoreCommand("load", 3, static () => new LoadPlan(), "script",
                    "Stores a script for all nodes, without running it, and returns its SHA-1 hash.") with
                {
                    Flags = CommandFlags.NoScript | CommandFlags.Stale, Tips = CommandTips.AllNodesSucceed,
                },
                MakeStoreCommand("exists", -3, static () => new ExistsPlan(), "sha1 [sha1 ...]",
                    "Reports whether each script was loaded through any node with SCRIPT LOAD, or has run on this "
                        + "node.") with { Tips = CommandTips.TrueOnAllShards },
                MakeStoreCommand("show", 3, static () => new ShowPlan(), "sha1",
                    "Returns the source of a script that was loaded through any node, or has run on this node.")
                    with { Since = "8.0.0" },
                MakeStoreCommand("flush", -2, static () => new FlushPlan(), "[ASYNC | SYNC]",
                    "Unloads the stored scripts for all nodes. Another node that has run a script may keep it cached "
                        + "until that node restarts.")
                    with { Tips = CommandTips.AllNodesSucceed, Traits = CommandTraits.SplitsTransaction },
                MakeLocalCommand("kill", 2, OnKill, "",
                    "Aborts the scripts that are running on this node, and discards their writes.") with { Tips = CommandTips.OneShardSucceeds },
                MakeLocalCommand("debug", 3, OnDebug, "<YES | SYNC | NO>",
                    "Accepted for compatibility. Torc has no script debugger."),
                HelpCommand.Make("script", "5.0.0", Categories, Help, "scripting"),
            ],
        },
    ];

    internal static void OnKill(in SessionContext context)
    {
        bool isFunctionKill = ScriptCall.IsFunctionCommand(context.Request.Spec);
        if (context.Session.Node.Scripts.Running.TryKill(isFunctionKill) is { } error)
            context.Reply.Error(error);
        else
            context.Reply.Ok();
    }

    /// <summary>Validates the optional ASYNC or SYNC argument of a FLUSH subcommand.</summary>
    internal static bool CheckFlush(Request request, ByteWriter reply, string name)
    {
        CommandBuffer arguments = request.Arguments;
        if (arguments.Count == 2 || (arguments.Count == 3 && (arguments[2].Is("ASYNC"u8) || arguments[2].Is("SYNC"u8))))
            return true;
        if (name == "SCRIPT")
            reply.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option"u8);
        else
            reply.Error(arguments.Count > 3 ? CommandErrors.WrongSubcommand(arguments) : "ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
        return false;
    }

    private static CommandSpec Make(string name, string since, string syntax, string summary, bool isReadOnly) => new()
    {
        Name = name,
        Arity = -3,
        Kind = CommandKind.Plan,
        MakePlan = static () => new ScriptPlan(),
        Script = ScriptCommand.Instance,
        Check = ScriptCall.Check,
        Flags = EvalFlags | (isReadOnly ? CommandFlags.ReadOnly : CommandFlags.None),
        Keys = EvalKeys,
        KeySpecFlags = [isReadOnly ? "RO access" : "RW access update"],
        Categories = Categories,
        MinClusterLevel = ClusterLevel.Collections,
        Group = "scripting",
        Since = since,
        Syntax = syntax,
        Complexity = "Varies with the script",
        Summary = summary,
    };

    private static CommandSpec MakeStoreCommand(string name, int arity, Func<CommandPlan> plan, string syntax, string summary) =>
        MakeLocalCommand(name, arity, null, syntax, summary) with
        {
            Kind = CommandKind.Plan,
            MakePlan = plan,
            MinClusterLevel = ClusterLevel.Collections,
            Check = name == "flush" ? static (request, reply) => CheckFlush(request, reply, "SCRIPT") : null,
        };

    private static CommandSpec MakeLocalCommand(string name, int arity, SessionHandler? handler, string syntax, string summary) => new()
    {
        Name = "script|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = CommandFlags.NoScript | (name == "kill" ? CommandFlags.AllowBusy : CommandFlags.None),
        Categories = Categories,
        Group = "scripting",
        Since = "2.6.0",
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnDebug(in SessionContext context)
    {
        ReadOnlySpan<byte> mode = context.Arguments[2];
        if (mode.Is("YES"u8) || mode.Is("SYNC"u8) || mode.Is("NO"u8))
            context.Reply.Ok();
        else
            context.Reply.Error("ERR Use SCRIPT DEBUG YES/SYNC/NO"u8);
    }

    /// <summary>
    /// A subcommand that modifies the stored scripts. Start writes the success reply, which is replaced by the error if
    /// the write fails.
    /// </summary>
    private abstract class ChangePlan : CommandPlan
    {
        private bool _isStored;

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            if (!_isStored && ReplyReader.IsError(reply))
            {
                context.Reply.Clear();
                context.Reply.Write(reply);
            }
            else if (!_isStored && ScriptStore.AllowsLocalQuorumReads(context))
            {
                _isStored = true;
                ScriptStore.PropagateToDataCenters(context, ScriptStore.ScriptsKey);
                return;
            }
            context.Finish();
        }
    }

    private sealed class LoadPlan : ChangePlan
    {
        public override void Start(PlanContext context)
        {
            if (!CompiledScript.TryCompile(
                context.Arguments[2], out CompiledScript? script, out string? error, context.Call.Dialect))
            {
                context.Reply.Error(System.Text.Encoding.Latin1.GetBytes(error));
                context.Finish();
                return;
            }
            context.Session.Node.Scripts.AddStored(script);
            byte[] hash = ScriptStore.Bytes(script.Hash);
            context.Reply.Bulk(hash);
            ScriptStore.Issue(context, "hsetnx", ScriptStore.ScriptsKey, hash, context.Arguments[2].ToArray());
        }
    }

    private sealed class FlushPlan : ChangePlan
    {
        public override void Start(PlanContext context)
        {
            context.Session.Node.Scripts.Clear();
            context.Reply.Ok();
            ScriptStore.Issue(context, "del", ScriptStore.ScriptsKey);
        }
    }

    /// <summary>Looks up the hashes that this node has not cached, one after another.</summary>
    private sealed class ExistsPlan : CommandPlan
    {
        private ScriptLookup? _lookup;
        private int _next = 2;

        public override void Start(PlanContext context)
        {
            context.Reply.ArrayHeader(context.Arguments.Count - _next);
            Continue(context);
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            if (!ReplyReader.IsError(reply))
            {
                context.Reply.Write(reply);
                Continue(context);
            }
            else if (!_lookup!.TryAgain(context, reply))
            {
                context.Reply.Clear();
                context.Reply.Write(reply);
                context.Finish();
            }
        }

        private void Continue(PlanContext context)
        {
            while (_next < context.Arguments.Count)
            {
                string hash = ScriptCall.HashOf(context.Arguments[_next++]);
                if (!context.Session.Node.Scripts.TryFind(hash, out _))
                {
                    _lookup = new ScriptLookup(context, "hexists", ScriptStore.ScriptsKey, ScriptStore.Bytes(hash));
                    return;
                }
                context.Reply.Integer(1);
            }
            context.Finish();
        }
    }

    private sealed class ShowPlan : CommandPlan
    {
        private ScriptLookup? _lookup;

        public override void Start(PlanContext context)
        {
            string hash = ScriptCall.HashOf(context.Arguments[2]);
            if (!context.Session.Node.Scripts.TryFind(hash, out CompiledScript? script))
            {
                _lookup = new ScriptLookup(context, "hget", ScriptStore.ScriptsKey, ScriptStore.Bytes(hash));
                return;
            }
            context.Reply.Bulk(script.Source.Span);
            context.Finish();
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            if (_lookup!.TryAgain(context, reply))
                return;
            if (ReplyReader.IsNull(reply))
                context.Reply.Error(ScriptCall.NoScript);
            else
                context.Reply.Write(reply);
            context.Finish();
        }
    }
}
