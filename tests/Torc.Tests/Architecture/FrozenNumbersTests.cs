using Torc.Core.Clocks;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Architecture;

/// <summary>Constants that are stored on disk or sent between nodes. Changing one makes old data unreadable.</summary>
public sealed class FrozenNumbersTests
{
    [Fact]
    public void Version_layout_slot_count_and_replica_limit_are_unchanged()
    {
        Version.CounterBits.ShouldBe(16);
        Version.StampMax.ShouldBe(0x7FFF_FFFF_FFFF_FFFFUL);
        Actor.IncarnationBits.ShouldBe(48);
        Slots.Count.ShouldBe(16384);
        ReplicaSet.ReplicasMax.ShouldBe(16);
    }

    [Fact]
    public void Keyspaces_keep_their_ids()
    {
        KeyspaceSettings.UserKeyspacesMax.ShouldBe(16);
        KeyspaceSettings.OutboxId.ShouldBe((byte)16);
        KeyspaceSettings.SystemId.ShouldBe((byte)254);
        KeyspaceSettings.LocalId.ShouldBe((byte)255);
    }
}
