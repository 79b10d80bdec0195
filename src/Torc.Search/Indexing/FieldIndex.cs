using Torc.Search.Definitions;
using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>The index data of one schema field on one shard.</summary>
internal abstract class FieldIndex(Field field)
{
    public Field Field { get; } = field;

    /// <summary>The documents that have a value.</summary>
    public BitSet DocumentsWithValue { get; } = new();

    /// <summary>
    /// The documents whose value does not fit a column declared by CREATE TABLE. They stay in the index without a value
    /// in this field, and SQL reads the value from the row.
    /// </summary>
    public BitSet Unindexed { get; } = new();

    /// <summary>The value bounds that speed up ORDER BY with LIMIT, or null if the field has none.</summary>
    public virtual OrderedIndex? Order => null;

    /// <summary>The original text of values that cannot be recovered from the other index structures.</summary>
    public StoredTexts? OriginalTexts { get; protected init; }

    public abstract long Bytes { get; }

    /// <summary>Describes a valid value, for use in the error message when indexing fails.</summary>
    public abstract string ExpectedFormat { get; }

    /// <summary>Prefetches the document's entries into the CPU cache before they are updated.</summary>
    public virtual void Prefetch(int id) => OriginalTexts?.IdsByDocument.Prefetch(id);

    /// <summary>
    /// Replaces a document's values with the given length-prefixed values, or removes them if the span is empty.
    /// Returns false if a value is invalid, and the caller must then remove the values.
    /// </summary>
    public abstract bool TrySet(int id, ReadOnlySpan<byte> values, IndexingContext context);

    /// <summary>
    /// Returns the bounds to record in the ordered index for a document that has no indexed value in this field.
    /// </summary>
    protected ValueBounds BoundsWithoutValue(int id) =>
        ValueBounds.Of(Unindexed.Contains(id) ? ValueFlags.Unindexed : ValueFlags.Missing);
}
