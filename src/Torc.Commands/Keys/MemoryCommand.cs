using Torc.Commands.Administration;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>MEMORY USAGE. <see cref="NodeMemoryCommands"/> has the other subcommands.</summary>
internal static class MemoryCommand
{
    /// <summary>The overhead per key: the log record's header and its entry in the in-memory index.</summary>
    private const int RecordBytes = 48;

    private static readonly string[] Help =
    [
        "DOCTOR", "    Check this node for memory problems.",
        "PURGE", "    Start returning unused memory to the operating system.",
        "STATS", "    Break down this node's memory use.",
        "USAGE <key> [SAMPLES <count>]", "    Show how many bytes of memory <key> uses on one replica.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "memory", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "server",
            Since = "4.0.0", Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that report memory use.",
            Subcommands =
            [
                new()
                {
                    Name = "memory|usage",
                    Arity = -3,
                    Kind = CommandKind.Read,
                    OnRead = OnUsage,
                    Check = Check,
                    Flags = CommandFlags.ReadOnly | CommandFlags.NoTouch,
                    Keys = new KeyPositions(2, 2, 1),
                    KeySpecFlags = ["RO"],
                    Categories = CategoryNames.ReadSlow,
                    Group = "server",
                    Since = "4.0.0",
                    Syntax = "key [SAMPLES count]",
                    Complexity = "O(1)", Summary = "Reports how many bytes of memory a key uses on one replica.",
                },
                .. NodeMemoryCommands.Specs,
                HelpCommand.Make("memory", "4.0.0", CategoryNames.Slow, Help, "server"),
            ],
        },
    ];

    private static bool Check(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        bool hasSamples = arguments.Count == 5 && arguments[3].Is("SAMPLES"u8);
        if (arguments.Count != 3 && !hasSamples)
            reply.Error(CommandErrors.Syntax);
        else if (hasSamples && !(ArgumentText.TryInteger(arguments[4], out long samples) && samples >= 0))
            reply.Error(CommandErrors.NotInteger);
        else
            return true;
        return false;
    }

    private static void OnUsage(in ReadContext context)
    {
        if (context.IsLive)
            context.Reply.Integer(RecordBytes + context.Request.Key.Length + context.Row.MemoryBytes);
        else
            context.Reply.Null(context.Request.Protocol);
    }
}
