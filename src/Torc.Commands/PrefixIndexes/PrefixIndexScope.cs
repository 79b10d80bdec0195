using Torc.Core.Rows;

namespace Torc.Commands.PrefixIndexes;

/// <summary>Defines which keys a <see cref="PrefixIndex"/> contains, and what counts as a change to a key.</summary>
internal abstract class PrefixIndexScope
{
    /// <summary>The prefix of all indexed keys.</summary>
    public abstract byte[] Prefix { get; }

    /// <summary>Whether the index must be able to list the changes since an earlier state.</summary>
    public virtual bool HasHistory => false;

    /// <summary>Whether entries carry a payload taken from the value, which requires loading chunked rows.</summary>
    public virtual bool HasPayloads => false;

    public virtual bool Includes(RowKind kind) => true;

    /// <summary>Returns the data that the index stores for a row, such as the labels of a time series.</summary>
    public virtual ReadOnlySpan<byte> PayloadOf(scoped in RowView row) => default;

    /// <summary>
    /// Returns a nonzero hash that is equal on all replicas that have the same payload or, without payloads, the same
    /// row.
    /// </summary>
    public ulong FingerprintOf(ReadOnlySpan<byte> key, scoped in RowView row, ReadOnlySpan<byte> payload) =>
        Math.Max(StableHash.Hash64(key, HasPayloads ? StableHash.Hash64(payload) : row.Digest), 1);
}
