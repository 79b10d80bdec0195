using Torc.Search.Indexing;

namespace Torc.Search.Matching;

/// <summary>
/// Matches a set of terms (words or tags) in a set of fields. Phrase matching, scoring and highlighting also use it to
/// test the individual terms of a document.
/// </summary>
internal abstract class TermsMatcher(TermField[] fields, QueryBudget budget) : Matcher
{
    public TermField[] Fields { get; } = fields;

    protected QueryBudget Budget { get; } = budget;

    /// <summary>
    /// Resolves the term IDs again if the fields' term dictionaries have changed. Call this before
    /// <see cref="Similarity"/>.
    /// </summary>
    public virtual void Refresh()
    {
    }

    /// <summary>
    /// Returns 1 for an exact match of a query term, less for an expansion such as a synonym, and 0 otherwise.
    /// </summary>
    /// <param name="fieldIndex">The index in <see cref="Fields"/>.</param>
    public abstract float Similarity(int fieldIndex, int term, int id);

    /// <summary>
    /// Returns the term frequency in a document, weighting each occurrence by its similarity and its field's weight.
    /// </summary>
    public float Frequency(int id)
    {
        Refresh();
        double frequency = 0;
        for (int fieldIndex = 0; fieldIndex < Fields.Length; fieldIndex++)
            frequency += Fields[fieldIndex].Field.Weight * Occurrences(fieldIndex, id);
        return (float)frequency;
    }

    protected virtual float Occurrences(int fieldIndex, int id)
    {
        ReadOnlySpan<int> terms = Fields[fieldIndex].TermsByDocument[id];
        Budget.WorkLeft -= 2 + terms.Length / 2;
        float sum = 0;
        foreach (int term in terms)
            sum += term == TermField.ValueSeparator ? 0 : Similarity(fieldIndex, term, id);
        return sum;
    }

    /// <summary>Tests a document by scanning its own term list instead of the inverted index.</summary>
    protected bool HasMatchingTerm(int id)
    {
        for (int fieldIndex = 0; fieldIndex < Fields.Length; fieldIndex++)
        {
            if (Occurrences(fieldIndex, id) > 0)
                return true;
        }
        return false;
    }
}
