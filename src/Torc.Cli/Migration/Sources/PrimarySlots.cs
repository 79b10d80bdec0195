using System.Collections;
using Torc.Commands.Migration;
using Torc.Node.Replication.Contracts;

namespace Torc.Cli.Migration.Sources;

/// <summary>The hash slots of one primary of a Redis Cluster.</summary>
/// <param name="FirstSlot">The lowest slot, which identifies the primary across failovers.</param>
/// <param name="Slots">The owned slots, or null for a standalone server.</param>
internal sealed record PrimarySlots(int FirstSlot, BitArray? Slots)
{
    internal static PrimarySlots Everything { get; } = new(0, null);

    /// <summary>
    /// The error for resharding during an import. A migrating key is created in one primary's replication stream and
    /// deleted in another's. The streams have no common order, so the deletion could win.
    /// </summary>
    internal static MigrationException ReshardingError() => new("the Redis Cluster is moving hash slots, which an import "
        + "cannot follow. When the resharding is complete, start the import again with --flush");

    internal bool HasSameSlots(PrimarySlots other) => !new BitArray(Slots!).Xor(other.Slots!).HasAnySet();

    internal void CheckOwnership(CommandSpec spec, byte[][] command)
    {
        int at = spec.Keys.First;
        if (Slots is not null && at > 0 && at < command.Length && !Slots[Torc.Core.Maps.Slots.Of(command[at])])
            throw ReshardingError();
    }
}
