using System.Runtime.InteropServices;
using Torc.Search.Definitions;
using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>
/// The index of a field that consists of terms (tags or words). <see cref="Postings"/> is the inverted index from terms
/// to documents. <see cref="TermsByDocument"/> is the forward index, with each document's terms in order. It identifies the
/// postings to remove when a document changes, and is also used for phrase matching and scoring.
/// </summary>
internal abstract class TermField(Field field, ulong seed) : FieldIndex(field)
{
    /// <summary>The maximum number of terms per document in this field, which bounds the cost of a write.</summary>
    public const int TermsMax = 100_000;

    /// <summary>Separates two values of a multi-valued field in a document's term list.</summary>
    public const int ValueSeparator = -1;

    public NameTable Terms { get; } = new(seed);

    public NumberSets Postings { get; } = new();

    public NumberLists TermsByDocument { get; } = new();

    public override long Bytes => Terms.Bytes + Postings.Bytes + TermsByDocument.Bytes + (OriginalTexts?.Bytes ?? 0);

    public override void Prefetch(int id)
    {
        base.Prefetch(id);
        TermsByDocument.Prefetch(id);
    }

    /// <summary>
    /// The prefetch stage after <see cref="Prefetch"/>. If the document has a single term, prefetches the header of
    /// that term's posting list, from which an update would remove the document.
    /// </summary>
    public void PrefetchPostingHeader(int id)
    {
        if (TermsByDocument.SingleOrNegative(id) is int term and >= 0)
            Postings.Prefetch(term);
    }

    /// <summary>
    /// The prefetch stage after <see cref="PrefetchPostingHeader"/>, which loads the entries of the posting list.
    /// </summary>
    public void PrefetchPostings(int id)
    {
        if (TermsByDocument.SingleOrNegative(id) is int term and >= 0)
            Postings.PrefetchMembers(term, id);
    }

    /// <summary>Replaces the document's terms with those collected in <paramref name="context"/>.</summary>
    protected void ReplaceTerms(int id, IndexingContext context)
    {
        ReadOnlySpan<int> terms = CollectionsMarshal.AsSpan(context.Terms), old = TermsByDocument[id];
        if (terms.SequenceEqual(old))
            return;
        ReadOnlySpan<int> newTerms = Distinct(terms, context.SortedTerms), oldTerms = Distinct(old, context.SortedOldTerms);
        while (!newTerms.IsEmpty || !oldTerms.IsEmpty)
        {
            int newTerm = newTerms.IsEmpty ? int.MaxValue : newTerms[0], oldTerm = oldTerms.IsEmpty ? int.MaxValue : oldTerms[0];
            if (newTerm < oldTerm)
                Postings.Add(newTerm, id);
            else if (oldTerm < newTerm)
                RemovePosting(oldTerm, id);
            newTerms = newTerm <= oldTerm ? newTerms[1..] : newTerms;
            oldTerms = oldTerm <= newTerm ? oldTerms[1..] : oldTerms;
        }
        TermsByDocument.Set(id, terms);
    }

    /// <summary>Called just before a term is removed because no document contains it anymore.</summary>
    protected virtual void OnRemoveTerm(int term)
    {
    }

    private static ReadOnlySpan<int> Distinct(ReadOnlySpan<int> terms, List<int> scratch)
    {
        if (terms is [] or [not ValueSeparator])
            return terms;
        scratch.Clear();
        scratch.AddRange(terms);
        Span<int> sorted = CollectionsMarshal.AsSpan(scratch);
        sorted.Sort();
        int count = 0, last = ValueSeparator;
        foreach (int term in sorted)
        {
            if (term != last)
                sorted[count++] = last = term;
        }
        return sorted[..count];
    }

    private void RemovePosting(int term, int id)
    {
        Postings.Remove(term, id);
        if (Postings.Count(term) > 0)
            return;
        OnRemoveTerm(term);
        Terms.Remove(term);
    }
}
