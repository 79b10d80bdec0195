using System.Buffers.Binary;

namespace Torc.Core.Placement;

/// <summary>
/// Lets every node share partitions with as many other nodes as possible. Releases below
/// <see cref="Maps.ClusterLevel.RingPlacement"/> use this order, and all initial members of a cluster must compute the
/// same map, so it must never change.
/// </summary>
internal sealed class ScatteredOrder(int partitions) : IFillOrder
{
    public IEnumerable<FailureDomain> Sort(FailureDomain parent, Func<FailureDomain, bool> isEligible, int partition) =>
        parent.Children.Where(isEligible)
            .OrderByDescending(domain => domain.Remaining % (partitions - partition))
            .ThenBy(domain => Scatter(partition, domain))
            .ThenBy(domain => domain.Order);

    private static ulong Scatter(int partition, FailureDomain domain)
    {
        Span<byte> bytes = stackalloc byte[8];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, partition);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[4..], domain.Order);
        return StableHash.Hash64(bytes);
    }
}
