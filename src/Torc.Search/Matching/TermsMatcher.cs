using Torc.Search.Indexing;

namespace Torc.Search.Matching;

/// <summary>
/// Matches a set of terms (words or tags) in a set of fields. Phrase matching, scoring and highlighting also use it to
/// test the individual terms of a document.
/// </summary>
internal abstract class TermsMatcher(TermField[] fields, Allowance allowance) : Matcher
{
    public TermField[] Fields { get; } = fields;

    protected Allowance Allowance { get; } = allowance;

    /// <summary>
    /// Resolves the term IDs again if the fields' term dictionaries have changed. Call this before
    /// <see cref="Likeness"/>.
    /// </summary>
    public virtual void Refresh()
    {
    }

    /// <summary>
    /// Returns 1 for an exact match of a query term, less for an expansion such as a synonym, and 0 otherwise.
    /// </summary>
    /// <param name="place">The index in <see cref="Fields"/>.</param>
    public abstract float Likeness(int place, int term, int id);

    /// <summary>
    /// Returns the term frequency in a document, weighting each occurrence by its similarity and its field's weight.
    /// </summary>
    public float Frequency(int id)
    {
        Refresh();
        double frequency = 0;
        for (int place = 0; place < Fields.Length; place++)
            frequency += Fields[place].Field.Weight * Occurrences(place, id);
        return (float)frequency;
    }

    protected virtual float Occurrences(int place, int id)
    {
        ReadOnlySpan<int> terms = Fields[place].Lists[id];
        Allowance.Work -= 2 + terms.Length / 2;
        float sum = 0;
        foreach (int term in terms)
            sum += term == TermField.Gap ? 0 : Likeness(place, term, id);
        return sum;
    }

    /// <summary>Tests a document by scanning its own term list instead of the inverted index.</summary>
    protected bool Has(int id)
    {
        for (int place = 0; place < Fields.Length; place++)
        {
            if (Occurrences(place, id) > 0)
                return true;
        }
        return false;
    }
}
