using Torc.Base;

namespace Torc.Search.Aggregates;

/// <summary>
/// A step that needs all rows before it gives any: groups, or a sort. The first store of a pipeline is filled on each part,
/// sent, and merged. Each call does the work of about one row, so that callers can stop between any two.
/// </summary>
internal abstract class RowStore
{
    public abstract void Add(ReadOnlySpan<Value> row);

    /// <summary>Writes the next record of the partial; false when there is none.</summary>
    public abstract bool EncodeNext(ByteWriter to);

    /// <summary>Merges the next record of a partial. <paramref name="isFirst"/> tells that another partial begins.</summary>
    public abstract void MergeNext(ref ByteReader from, bool isFirst);

    /// <summary>Gets ready for <see cref="TryGive"/>; false when it has to be called again.</summary>
    public virtual bool Settle() => true;

    /// <summary>Puts the next row into its slots; false when there is none.</summary>
    public abstract bool TryGive(Span<Value> row);
}
