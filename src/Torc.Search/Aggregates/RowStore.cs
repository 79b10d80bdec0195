using Torc.Base;

namespace Torc.Search.Aggregates;

/// <summary>The input of a pipeline stage that runs after the merge.</summary>
internal abstract class RowSource
{
    /// <summary>
    /// Does one step of the preparation for <see cref="TryGetNext"/>, such as sorting. Returns false if it must be called
    /// again.
    /// </summary>
    public virtual bool PrepareOutput() => true;

    /// <summary>Writes the next output row into its slots. Returns false if there are no more rows.</summary>
    public abstract bool TryGetNext(Span<Value> row);
}

/// <summary>
/// An aggregation step that needs all its input before it produces any output: a grouping or a sort. The first store of
/// a pipeline is filled on each shard, sent as a partial result, and merged. Each call does about one row's worth of
/// work, so that the caller can yield between calls.
/// </summary>
internal abstract class RowStore : RowSource
{
    public abstract void Add(ReadOnlySpan<Value> row);

    /// <summary>Writes the next record of the partial result. Returns false if there are no more records.</summary>
    public abstract bool EncodeNext(ByteWriter to);

    /// <summary>
    /// Merges the next record of a partial result. <paramref name="isFirst"/> is true for the first record of each
    /// partial result.
    /// </summary>
    public abstract void MergeNext(ref ByteReader from, bool isFirst);
}
