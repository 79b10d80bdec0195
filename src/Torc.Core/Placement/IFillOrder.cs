namespace Torc.Core.Placement;

/// <summary>
/// Decides which failure domains get a partition's replicas where <see cref="ReplicaPlacement"/> has a choice. Shares
/// and failure domains are respected in any order, so the order only decides which nodes share partitions.
/// </summary>
internal interface IFillOrder
{
    /// <summary>Sorts sibling domains, starting with the one that should get the next replica.</summary>
    IEnumerable<FailureDomain> Sort(IEnumerable<FailureDomain> siblings, int partition);
}
