using Torc.Search.Indexing;

namespace Torc.Search.Matching;

/// <summary>Some terms in some fields. Phrases, scores and highlights ask it about the terms of a document one by one.</summary>
internal abstract class TermsMatcher(TermField[] fields, Allowance allowance) : Matcher
{
    public TermField[] Fields { get; } = fields;

    protected Allowance Allowance { get; } = allowance;

    /// <summary>Looks its terms up again if the fields' terms have changed. Needed before <see cref="Likeness"/>.</summary>
    public virtual void Refresh()
    {
    }

    /// <summary>1 for a term that was asked for, less for one that is like it, else 0.</summary>
    /// <param name="place">The index in <see cref="Fields"/>.</param>
    public abstract float Likeness(int place, int term, int id);

    /// <summary>How often the document has its terms, each time by its likeness and the weight of its field.</summary>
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

    /// <summary>By a look at the document's own terms.</summary>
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
