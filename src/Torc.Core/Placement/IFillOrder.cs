namespace Torc.Core.Placement;

/// <summary>
/// Decides which failure domains get a partition's replicas where <see cref="ReplicaPlacement"/> has a choice. Shares
/// and failure domains are respected in any order, so the order only decides which nodes share partitions.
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
