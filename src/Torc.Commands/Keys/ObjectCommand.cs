using Torc.Commands.Types;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>
/// OBJECT. Torc stores rows instead of Redis objects, so it reports what Redis would for an equivalent value.
/// </summary>
internal static class ObjectCommand
{
    private static readonly KeyPositions SecondArgument = new(2, 2, 1);

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "object", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow,
            Since = "2.2.3", Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that show how a key is stored and used.",
            Subcommands =
            [
                Subcommand("encoding", OnEncoding, "Names the encoding that Redis would choose for the value."),
                Subcommand("freq", OnFrequency, "Estimates how often the key was used recently, up to 32, as counted by the "
                    + "node that answers. Requires an LFU `maxmemory-policy`."),
                Subcommand("idletime", OnIdleTime, "Reports the seconds since the key was last written through any node, or "
                    + "read through the node that answers. A read counts only while that node keeps the value in "
                    + "memory."),
                Subcommand("refcount", OnReferenceCount,
                    "Always returns 1 for an existing key, because keys do not share values."),
                HelpCommand.Make("object", "2.2.3", CategoryNames.KeyspaceSlow,
                [
                    "ENCODING <key>", "    Name the encoding that Redis would choose for the value of <key>.",
                    "    Torc uses its own storage format.",
                    "FREQ <key>", "    Estimate how often <key> was used recently.",
                    "IDLETIME <key>", "    Show how many seconds ago <key> was last used.",
                    "REFCOUNT <key>", "    Always 1, because keys do not share values.",
                ]),
            ],
        },
    ];

    private static CommandSpec Subcommand(string name, ReadHandler handler, string summary) => new()
    {
        Name = "object|" + name,
        Arity = 3,
        Kind = CommandKind.Read,
        OnRead = handler,
        Flags = CommandFlags.ReadOnly | CommandFlags.NoTouch,
        Traits = CommandTraits.ReadsAccessTime,
        Tips = CommandTips.Nondeterministic,
        Keys = SecondArgument,
        KeySpecFlags = ["RO"],
        Categories = CategoryNames.KeyspaceReadSlow,
        Since = "2.2.3",
        Syntax = "key",
        Summary = summary,
    };

    private static void OnEncoding(in ReadContext context)
    {
        if (!context.IsLive)
        {
            context.Reply.Null(context.Request.Protocol);
            return;
        }
        context.Reply.Bulk(DataTypes.Of(context.Row.Kind).EncodingOf(context.Row, context.Now.EarliestMs));
    }

    private static void OnFrequency(in ReadContext context)
    {
        if (!context.IsLive)
            context.Reply.Null(context.Request.Protocol);
        else if (context.AccessFrequency is { } uses)
            context.Reply.Integer(uses);
        else
            context.Reply.Error(
                "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust."u8);
    }

    private static void OnIdleTime(in ReadContext context)
    {
        if (!context.IsLive)
        {
            context.Reply.Null(context.Request.Protocol);
            return;
        }
        context.Reply.Integer(IdleSeconds(context));
    }

    internal static long IdleSeconds(in ReadContext context)
    {
        long sinceWrite = Math.Max(context.Now.WallMs - context.Row.MaxVersion.WallMs, 0) / 1000;
        return Math.Min(sinceWrite, context.UnusedSeconds ?? long.MaxValue);
    }

    private static void OnReferenceCount(in ReadContext context)
    {
        if (!context.IsLive)
            context.Reply.Null(context.Request.Protocol);
        else
            context.Reply.Integer(1);
    }
}
