using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Collections;

/// <summary>
/// Builds the command specs of one collection type, so that their shared properties are declared once.
/// </summary>
/// <param name="group">The command group that COMMAND DOCS reports.</param>
/// <param name="category">The ACL category.</param>
/// <param name="size">The meaning of N in the documented complexity O(N).</param>
internal sealed class CollectionFamily(string group, string category, string size = "the number of elements")
{
    /// <summary>
    /// Whether the type serves as a job queue. Its commands then need a global order, because two data centers must
    /// never hand out the same job.
    /// </summary>
    public bool ServesAsJobQueue { get; init; }

    /// <summary>Builds the spec of a single-key read.</summary>
    public CommandSpec Read(
        string name, int arity, string since, string syntax, ReadHandler handler, string summary,
        bool isFast = false, string keyFlags = "RO access", IReadOnlyList<string>? tips = null,
        ArgumentCheck? check = null) => Make(name, arity, since, syntax, summary, isWrite: false, isFast) with
        {
            Kind = CommandKind.Read,
            OnRead = handler,
            Check = check,
            Keys = KeyPositions.One,
            KeySpecFlags = [keyFlags],
            Tips = tips ?? [],
        };

    /// <summary>Builds the spec of a single-key read-modify-write.</summary>
    public CommandSpec Update(
        string name, int arity, string since, string syntax, WriteHandler handler, string keyFlags, string summary,
        bool isFast = true, bool usesMemory = true, IReadOnlyList<string>? tips = null, ArgumentCheck? check = null)
    {
        CommandSpec spec = Make(name, arity, since, syntax, summary, isWrite: true, isFast);
        return spec with
        {
            Kind = CommandKind.ReadModifyWrite,
            OnWrite = handler,
            Check = check,
            Flags = spec.Flags | (usesMemory ? CommandFlags.DenyOutOfMemory : CommandFlags.None),
            Keys = KeyPositions.One,
            KeySpecFlags = [keyFlags],
            Tips = tips ?? [],
        };
    }

    /// <summary>Builds the spec of a multi-key command.</summary>
    public CommandSpec Plan(
        string name, int arity, string since, string syntax, Func<CommandPlan>? plan, KeyPositions keys, IReadOnlyList<string> keyFlags, string summary,
        bool isWrite = false, bool isFast = false, bool usesMemory = true, IReadOnlyList<string>? tips = null, ArgumentCheck? check = null)
    {
        CommandSpec spec = Make(name, arity, since, syntax, summary, isWrite, isFast);
        return spec with
        {
            Kind = CommandKind.Plan,
            MakePlan = plan,
            Check = check,
            Flags = spec.Flags | (isWrite && usesMemory ? CommandFlags.DenyOutOfMemory : CommandFlags.None)
                | (keys.NumKeysAt > 0 ? CommandFlags.MovableKeys : CommandFlags.None),
            Keys = keys,
            KeySpecFlags = keyFlags,
            Tips = tips ?? [],
        };
    }

    private CommandSpec Make(string name, int arity, string since, string syntax, string summary, bool isWrite, bool isFast) => new()
    {
        Name = name,
        Arity = arity,
        Kind = CommandKind.Read,
        Flags = (isWrite ? CommandFlags.Write : CommandFlags.ReadOnly) | (isFast ? CommandFlags.Fast : CommandFlags.None),
        Categories = [isWrite ? "write" : "read", category, isFast ? "fast" : "slow"],
        MinClusterLevel = ClusterLevel.Collections,
        NeedsGlobalOrder = ServesAsJobQueue,
        Group = group,
        Since = since,
        Syntax = syntax,
        Complexity = $"O(N) in {size}",
        Summary = summary,
    };
}
