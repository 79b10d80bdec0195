namespace Torc.Core.Rows.Trees;

/// <summary>
/// The type-specific part of a <see cref="TreeAudit"/>, which validates the B+ trees of a large value from a client. It
/// receives the leaves of the main tree from left to right, and then those of the side tree (a sorted set's name index,
/// or a stream's consumer groups). It may throw an <see cref="InvariantException"/> to reject them.
/// </summary>
public interface IContentAudit
{
    /// <param name="packed">One or more whole elements. The bytes never change, so the audit may keep them.</param>
    /// <param name="isSide">Whether the leaf belongs to the side tree.</param>
    bool TryAccept(ReadOnlyMemory<byte> packed, bool isSide);

    /// <summary>Called after the last leaf, to check the value as a whole.</summary>
    bool TryEnd();
}
