using System.Runtime.InteropServices;
using Torc.Search.Definitions;
using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>
/// The index of a field that consists of terms (tags or words). <see cref="Postings"/> is the inverted index from terms
/// to documents. <see cref="Lists"/> is the forward index, with each document's terms in order. It identifies the
/// postings to remove when a document changes, and is also used for phrase matching and scoring.
/// </summary>
internal abstract class TermField(Field field, ulong seed) : FieldIndex(field)
{
    /// <summary>The maximum number of terms per document in this field, which bounds the cost of a write.</summary>
    public const int TermsMax = 100_000;

    /// <summary>Separates two values of a multi-valued field in a document's term list.</summary>
    public const int Gap = -1;

    public NameTable Terms { get; } = new(seed);

    public NumberSets Postings { get; } = new();

    public NumberLists Lists { get; } = new();

    public override long Bytes => Terms.Bytes + Postings.Bytes + Lists.Bytes + (Texts?.Bytes ?? 0);

    public override void Approach(int id)
    {
        base.Approach(id);
        Lists.Approach(id);
    }

    /// <summary>
    /// The prefetch stage after <see cref="Approach"/>. If the document has a single term, prefetches the header of
    /// that term's posting list, from which an update would remove the document.
    /// </summary>
    public void ApproachSet(int id)
    {
        if (Lists.Only(id) is int term and >= 0)
            Postings.Approach(term);
    }

    /// <summary>
    /// The prefetch stage after <see cref="ApproachSet"/>, which loads the entries of the posting list.
    /// </summary>
    public void ApproachMembers(int id)
    {
        if (Lists.Only(id) is int term and >= 0)
            Postings.ApproachMembers(term, id);
    }

    /// <summary>Replaces the document's terms with those collected in <paramref name="intake"/>.</summary>
    protected void Replace(int id, Intake intake)
    {
        ReadOnlySpan<int> terms = CollectionsMarshal.AsSpan(intake.Terms), old = Lists[id];
        if (terms.SequenceEqual(old))
            return;
        ReadOnlySpan<int> come = Distinct(terms, intake.Sorted), go = Distinct(old, intake.SortedBefore);
        while (!come.IsEmpty || !go.IsEmpty)
        {
            int coming = come.IsEmpty ? int.MaxValue : come[0], going = go.IsEmpty ? int.MaxValue : go[0];
            if (coming < going)
                Postings.Add(coming, id);
            else if (going < coming)
                Withdraw(going, id);
            come = coming <= going ? come[1..] : come;
            go = going <= coming ? go[1..] : go;
        }
        Lists.Set(id, terms);
    }

    /// <summary>Called just before a term is removed because no document contains it anymore.</summary>
    protected virtual void Forget(int term)
    {
    }

    private static ReadOnlySpan<int> Distinct(ReadOnlySpan<int> terms, List<int> room)
    {
        if (terms is [] or [not Gap])
            return terms;
        room.Clear();
        room.AddRange(terms);
        Span<int> sorted = CollectionsMarshal.AsSpan(room);
        sorted.Sort();
        int count = 0, last = Gap;
        foreach (int term in sorted)
        {
            if (term != last)
                sorted[count++] = last = term;
        }
        return sorted[..count];
    }

    private void Withdraw(int term, int id)
    {
        Postings.Remove(term, id);
        if (Postings.Count(term) > 0)
            return;
        Forget(term);
        Terms.Remove(term);
    }
}
