namespace Torc.Core.Placement;

/// <summary>
/// Decides which failure domains (data centers, racks and nodes) get a partition's replicas where
/// <see cref="ReplicaPlacement"/> has a choice. Every order gives each node its quota of replicas and keeps a
/// partition's replicas apart, so the order only decides which nodes have partitions in common.
/// </summary>
internal interface IFillOrder
{
    /// <summary>Sorts a domain's eligible children, starting with the one that should get the next replica.</summary>
    IEnumerable<FailureDomain> Sort(FailureDomain parent, Func<FailureDomain, bool> isEligible, int partition);

    /// <summary>Called after a child has received replicas and has passed them on to its own children.</summary>
    void OnFilled(FailureDomain parent, FailureDomain child)
    {
    }
}
