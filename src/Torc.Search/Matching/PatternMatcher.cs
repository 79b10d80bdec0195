using Torc.Search.Indexing;
using Torc.Search.Tables;
using Torc.Search.Words;

namespace Torc.Search.Matching;

/// <summary>
/// Matches documents with any term that matches a prefix, suffix, infix, wildcard or fuzzy pattern, with no limit on
/// the number of terms. <see cref="Prepare"/> incrementally scans all terms of the fields and marks the documents of
/// the matching ones. A document that is updated later is rechecked against its current terms.
/// </summary>
internal sealed class PatternMatcher(TermField[] fields, TermPattern pattern, PartContents contents, QueryBudget budget) : TermsMatcher(fields, budget)
{
    /// <summary>The minimum memory use of a non-empty bit set.</summary>
    private const int PageBytes = Paging.Size * 8;

    private readonly BitSet _documents = new();
    private readonly BitSet?[] _terms = new BitSet?[fields.Length];
    private readonly long _changes = contents.ChangeCount;
    private int _fieldIndex;
    private int _term;
    private int _from;
    private long _postings;
    private long _chargedBytes;

    public override long EstimatedMatches => _postings;

    public override bool IsExpensive => true;

    public bool MayMatch(int id) => _documents.Contains(id);

    public override bool Prepare()
    {
        while (_fieldIndex < Fields.Length && !Budget.IsSpent)
        {
            TermField field = Fields[_fieldIndex];
            if (_term >= field.Terms.IdLimit)
                (_fieldIndex, _term, _from) = (_fieldIndex + 1, 0, 0);
            else if (!MatchesTerm(field, _term) || !MarkMore(field))
                (_term, _from) = (_term + 1, 0);
        }
        long bytes = _documents.Count == 0 ? 0 : PageBytes + _documents.Bytes + _terms.Sum(terms => terms is null ? 0 : PageBytes + terms.Bytes);
        Budget.ChargeMemory(bytes - _chargedBytes);
        _chargedBytes = bytes;
        return _fieldIndex == Fields.Length;
    }

    public override int Next(int from)
    {
        Budget.WorkLeft -= 4;
        return _documents.Next(from);
    }

    /// <summary>Removes the documents that do not match from the window, a bitmap of candidate IDs.</summary>
    public override void Filter(Window window)
    {
        if (contents.ChangeCount == _changes)
        {
            _documents.Filter(window);
            return;
        }
        foreach (int id in window)
        {
            if (contents.HasChanged(id, _changes) ? !Budget.ShouldDeferToNextStep(id) && !HasMatchingTerm(id) : !_documents.Contains(id))
                window.Remove(id);
        }
        Budget.WorkLeft -= 16 * window.Words.Length;
    }

    public override float Similarity(int fieldIndex, int term, int id) =>
        (contents.HasChanged(id, _changes) ? MatchesTerm(Fields[fieldIndex], term) : _terms[fieldIndex]?.Contains(term) == true) ? 1 : 0;

    private bool MatchesTerm(TermField field, int term)
    {
        ReadOnlySpan<byte> text = field.Terms[term];
        Budget.WorkLeft -= pattern.MatchCost(text.Length);
        return field.Terms.Has(term) && pattern.Matches(text);
    }

    /// <summary>Marks the next block of the current term's documents. Returns false if none are left.</summary>
    private bool MarkMore(TermField field)
    {
        ReadOnlySpan<int> ids = field.Postings.BlockFrom(_term, _from);
        if (ids.IsEmpty)
            return false;
        (_terms[_fieldIndex] ??= new BitSet()).Add(_term);
        foreach (int id in ids)
            _documents.Add(id);
        (_from, _postings) = (ids[^1] + 1, _postings + ids.Length);
        Budget.WorkLeft -= 4 + ids.Length / 2;
        return true;
    }
}
