using Torc.Search.Indexing;
using Torc.Search.Tables;
using Torc.Search.Words;

namespace Torc.Search.Matching;

/// <summary>
/// The terms that fit a pattern, however many. It first goes through all terms of its fields, in steps, and marks the documents of those that fit.
/// If the part has changed since, a marked document is looked at again.
/// </summary>
internal sealed class PatternMatcher(TermField[] fields, TermPattern pattern, PartContents contents, Allowance allowance) : TermsMatcher(fields, allowance)
{
    /// <summary>What a page of bits takes, for so many numbers.</summary>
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
        _documents.Keep(window);
        if (contents.Changes != _changes)
            Verify(window);
    }

    public override float Likeness(int place, int term, int id) =>
        _terms[place]?.Contains(term) == true && (contents.Changes == _changes || Fits(Fields[place], term)) ? 1 : 0;

    private bool Fits(TermField field, int term)
    {
        ReadOnlySpan<byte> text = field.Terms[term];
        Allowance.Work -= pattern.Work(text.Length);
        return field.Terms.Has(term) && pattern.Matches(text);
    }

    /// <summary>False when the term has no more documents.</summary>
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
