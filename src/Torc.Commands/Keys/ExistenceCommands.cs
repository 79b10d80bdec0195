using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>
/// EXISTS, TOUCH, TYPE, DEL and UNLINK. With several keys, each key gets its own request and the results are summed.
/// </summary>
internal static class ExistenceCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        MakeDelete("del", "1.0.0", CategoryNames.KeyspaceWriteSlow, CommandFlags.Write,
            "Removes the given keys and returns how many existed. At QUORUM and above, all keys are removed or "
            + "none. At lower consistency levels, each key is removed separately.")
            with { Traits = DeleteTraits },
        MakeDelete("unlink", "4.0.0", CategoryNames.KeyspaceWrite, CommandFlags.Write | CommandFlags.Fast,
            "Same as DEL, which also never makes a command wait for memory to be freed.")
            with { Event = "del", Traits = DeleteTraits },
        MakeCount("exists", "1.0.0", CommandFlags.NoTouch,
            "Counts how many of the given keys exist. At QUORUM and above, it never sees part of a transaction.")
            with { Traits = CommandTraits.MetadataOnly | CommandTraits.AtomicAtQuorum | CommandTraits.IgnoresValues },
        MakeCount("touch", "3.2.1", CommandFlags.None,
            "Resets the idle time of the given keys, and counts how many of them exist.")
            with { Traits = CommandTraits.MetadataOnly | CommandTraits.AlwaysTouches },
        new()
        {
            Name = "type", Arity = 2, Kind = CommandKind.Read, OnRead = OnType,
            Traits = CommandTraits.MetadataOnly,
            Flags = CommandFlags.ReadOnly | CommandFlags.Fast | CommandFlags.NoTouch, Keys = KeyPositions.One, Categories = CategoryNames.KeyspaceRead,
            KeySpecFlags = ["RO"],
            Since = "1.0.0", Syntax = "key",
            Summary = "Names a key's data type, such as string or hash, or returns none for a missing key.",
        },
    ];

    private static CommandTraits DeleteTraits =>
        CommandTraits.MetadataOnly | CommandTraits.DeletesKeys | CommandTraits.AtomicAtQuorum
        | CommandTraits.IgnoresValues;

    private static CommandSpec MakeDelete(string name, string since, IReadOnlyList<string> categories, CommandFlags flags, string summary) => new()
    {
        Name = name,
        Arity = -2,
        Kind = CommandKind.ReadModifyWrite,
        KindFor = static arguments => arguments.Count == 2 ? CommandKind.ReadModifyWrite : CommandKind.Plan,
        OnWrite = OnDelete,
        MakePlan = static () => new KeySum(),
        Flags = flags,
        Tips = CommandTips.SumOfKeys,
        Keys = KeyPositions.All,
        KeySpecFlags = ["RM delete"],
        Categories = categories,
        Since = since,
        Syntax = "key [key ...]",
        Complexity = "O(N) for N keys",
        Summary = summary,
    };

    private static CommandSpec MakeCount(string name, string since, CommandFlags extraFlags, string summary) => new()
    {
        Name = name,
        Arity = -2,
        Kind = CommandKind.Read,
        KindFor = static arguments => arguments.Count == 2 ? CommandKind.Read : CommandKind.Plan,
        OnRead = OnExists,
        MakePlan = static () => new KeySum(),
        Flags = CommandFlags.ReadOnly | CommandFlags.Fast | extraFlags,
        Tips = CommandTips.SumOfKeys,
        Keys = KeyPositions.All,
        KeySpecFlags = ["RO"],
        Categories = CategoryNames.KeyspaceRead,
        Since = since,
        Syntax = "key [key ...]",
        Complexity = "O(N) for N keys",
        Summary = summary,
    };

    private static void OnDelete(ref WriteContext context)
    {
        if (context.IsLive)
            context.Delete();
        context.Reply.Integer(context.IsLive ? 1 : 0);
    }

    private static void OnExists(in ReadContext context) => context.Reply.Integer(context.IsLive ? 1 : 0);

    private static void OnType(in ReadContext context) =>
        context.Reply.SimpleString(DataTypes.NameOf(context.IsLive ? context.Row.Kind : RowKind.None));

    /// <summary>Runs the command once per key, and sums the replies.</summary>
    private sealed class KeySum : KeysPlan
    {
        private long _sum;

        protected override int CountKeys(CommandBuffer arguments) => arguments.Count - 1;

        protected override void Issue(PlanContext context, int part)
        {
            Request request = context.NewRequest(context.Call.Spec.Name);
            request.Arguments.Add(context.Arguments[part + 1]);
            context.Issue(request);
        }

        protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply) => _sum += ReplyReader.IntegerOf(reply);

        protected override void OnAllDone(PlanContext context)
        {
            context.Reply.Integer(_sum);
            context.Finish();
        }
    }
}
