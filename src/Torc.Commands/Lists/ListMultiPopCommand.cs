using Torc.Commands.Collections;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Lists;

/// <summary>LMPOP.</summary>
internal static class ListMultiPopCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        ListCommands.Family.Plan(
            "lmpop", -4, "7.0.0", "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
            static () => new MultiPopPlan(static arguments => arguments[MultiPopPlan.DirectionAt(arguments)].Is("LEFT"u8) ? "lpop" : "rpop", hasScores: false),
            new KeyPositions(0, 0, 0, NumKeysAt: 1), ["RW access delete"],
                "Pops up to count elements from the first non-empty list.",
            isWrite: true, usesMemory: false,
            check: static (request, reply) => MultiPopPlan.CheckArguments(request, "LEFT"u8, "RIGHT"u8, reply))
            with { Traits = CommandTraits.AtomicAtQuorum },
    ];
}
