using Torc.Search.Indexing;
using Torc.Search.Tables;
using Torc.Search.Words;

namespace Torc.Search.Matching;

/// <summary>
/// Matches documents with any term that matches a prefix, suffix, infix, wildcard or fuzzy pattern, with no limit on
/// the number of terms. <see cref="Prepare"/> incrementally scans all terms of the fields and marks the documents of
/// the matching ones. A document that is updated later is rechecked against its current terms.
/// </summary>
internal sealed class PatternMatcher(TermField[] fields, TermPattern pattern, PartContents contents, Allowance allowance) : TermsMatcher(fields, allowance)
{
    /// <summary>The minimum memory use of a non-empty bit set.</summary>
    private const int PageBytes = Paging.Size * 8;

    private readonly Bits _documents = new();
    private readonly Bits?[] _terms = new Bits?[fields.Length];
    private readonly long _changes = contents.Changes;
    private int _place;
    private int _term;
    private int _from;
    private long _postings;
    private long _held;

    public override long Estimate => _postings;

    public override bool IsHeavy => true;

    public bool MayMatch(int id) => _documents.Contains(id);

    public override bool Prepare()
    {
        while (_place < Fields.Length && !Allowance.IsSpent)
        {
            TermField field = Fields[_place];
            if (_term >= field.Terms.End)
                (_place, _term, _from) = (_place + 1, 0, 0);
            else if (!Fits(field, _term) || !MarkMore(field))
                (_term, _from) = (_term + 1, 0);
        }
        long bytes = _documents.Count == 0 ? 0 : PageBytes + _documents.Bytes + _terms.Sum(terms => terms is null ? 0 : PageBytes + terms.Bytes);
        Allowance.Hold(bytes - _held);
        _held = bytes;
        return _place == Fields.Length;
    }

    public override int Next(int from)
    {
        Allowance.Work -= 4;
        return _documents.Next(from);
    }

    public override void Keep(Window window)
    {
        if (contents.Changes == _changes)
        {
            _documents.Keep(window);
            return;
        }
        foreach (int id in window)
        {
            if (contents.HasChanged(id, _changes) ? !Allowance.Defers(id) && !Has(id) : !_documents.Contains(id))
                window.Remove(id);
        }
        Allowance.Work -= 16 * window.Words.Length;
    }

    public override float Likeness(int place, int term, int id) =>
        (contents.HasChanged(id, _changes) ? Fits(Fields[place], term) : _terms[place]?.Contains(term) == true) ? 1 : 0;

    private bool Fits(TermField field, int term)
    {
        ReadOnlySpan<byte> text = field.Terms[term];
        Allowance.Work -= pattern.Work(text.Length);
        return field.Terms.Has(term) && pattern.Matches(text);
    }

    /// <summary>Marks the next block of the current term's documents. Returns false if none are left.</summary>
    private bool MarkMore(TermField field)
    {
        ReadOnlySpan<int> ids = field.Postings.From(_term, _from);
        if (ids.IsEmpty)
            return false;
        (_terms[_place] ??= new Bits()).Add(_term);
        foreach (int id in ids)
            _documents.Add(id);
        (_from, _postings) = (ids[^1] + 1, _postings + ids.Length);
        Allowance.Work -= 4 + ids.Length / 2;
        return true;
    }
}
