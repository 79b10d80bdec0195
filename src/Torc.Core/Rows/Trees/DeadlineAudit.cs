using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// Checks that a paged hash from a client has one deadline for each field with a TTL, and the header that they imply
/// (<see cref="HashHeader"/>). Like the trees of a sorted set in <see cref="OrderAudit"/>, the fields and the deadlines
/// are compared by the sums of their hashes.
/// </summary>
/// <param name="claimed">The header of the hash.</param>
/// <param name="seed">A seed for the hashes that the client cannot choose.</param>
internal sealed class DeadlineAudit(HashHeader claimed, ulong seed)
{
    private HashHeader _found;
    private int _fieldsWithTtl;
    private ulong _difference;

    public bool IsConsistent => _difference == 0 && _fieldsWithTtl == _found.Deadlines
        && _found == claimed with { ExpiredUpToMs = 0 };

    /// <summary>Takes the next element, whose order the caller checks.</summary>
    public void Add(ReadOnlySpan<byte> packed)
    {
        ElementReader element = PackedElements.Read(RowKind.Hash, packed);
        long expiryMs = element.ExpiryMs;
        ulong hash = expiryMs == 0 ? 0 : StableHash.Hash64(element.Name, StableHash.Combine(seed, (ulong)expiryMs));
        if (element.IsDeadline)
        {
            _difference -= hash;
            long earliestMs = _found.IsIndexed ? _found.EarliestMs : expiryMs;
            _found = new HashHeader(_found.Fields, _found.Deadlines + 1, earliestMs, expiryMs);
            return;
        }
        _difference += hash;
        _fieldsWithTtl += expiryMs == 0 ? 0 : 1;
        _found = _found with { Fields = _found.Fields + 1 };
    }
}
