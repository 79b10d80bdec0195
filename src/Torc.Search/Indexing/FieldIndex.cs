using Torc.Search.Definitions;
using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>What a part knows of one field.</summary>
internal abstract class FieldIndex(Field field)
{
    public Field Field { get; } = field;

    /// <summary>The documents that have a value.</summary>
    public Bits Present { get; } = new();

    /// <summary>
    /// The documents whose value does not fit a column declared by CREATE TABLE. They stay in the index without a value
    /// in this field, and SQL reads the value from the row.
    /// </summary>
    public Bits Unindexed { get; } = new();

    /// <summary>Null if the field has no ordered index.</summary>
    public virtual OrderedIndex? Order => null;

    /// <summary>The values as they were written, where nothing else tells them.</summary>
    public KeptTexts? Texts { get; protected init; }

    public abstract long Bytes { get; }

    /// <summary>What a value has to be, for the message of a failure.</summary>
    public abstract string Expected { get; }

    /// <summary>The document's values are about to be set.</summary>
    public virtual void Approach(int id) => Texts?.Lists.Approach(id);

    /// <summary>Replaces the values of a document with these blobs; none removes them. After false the caller removes them.</summary>
    public abstract bool TrySet(int id, ReadOnlySpan<byte> values, Intake intake);

    /// <summary>Describes a document for which the field holds no value to its ordered index.</summary>
    protected Extremes WithoutValue(int id) =>
        Extremes.Of(Unindexed.Contains(id) ? Oddities.Unindexed : Oddities.Missing);
}
