using System.Runtime.InteropServices;
using Torc.Search.Definitions;
using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>
/// A field of terms, tags or words: the documents of each term, and the terms of each document in their order.
/// The second tells what to take out when a document changes, and is all that phrases and scores need.
/// </summary>
internal abstract class TermField(Field field, ulong seed) : FieldIndex(field)
{
    /// <summary>Bounds what one write can cost.</summary>
    public const int TermsMax = 100_000;

    /// <summary>Stands in a document's terms between two of its values.</summary>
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

    /// <summary>After <see cref="Approach"/>: the set that a document of one term would leave.</summary>
    public void ApproachSet(int id)
    {
        if (Lists.Only(id) is int term and >= 0)
            Postings.Approach(term);
    }

    /// <summary>After <see cref="ApproachSet"/>.</summary>
    public void ApproachMembers(int id)
    {
        if (Lists.Only(id) is int term and >= 0)
            Postings.ApproachMembers(term, id);
    }

    /// <summary>Makes the terms in the intake those of the document.</summary>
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

    /// <summary>The term is about to go, with its last document.</summary>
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
