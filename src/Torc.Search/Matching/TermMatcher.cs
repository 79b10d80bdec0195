using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Tables;
using Torc.Search.Words;

namespace Torc.Search.Matching;

/// <summary>
/// Matches a tag, or a word and its expansions: synonyms, and words with the same stem or phonetic code. It reads only
/// the posting lists of those terms.
/// </summary>
internal sealed class TermMatcher(TermField[] fields, TermClause clause, Language language, PartContents contents, Allowance allowance)
    : TermsMatcher(fields, allowance)
{
    private const float LikenessOfOthers = 0.5f;

    private readonly Found[] _found = new Found[fields.Length];
    private long _changes = -1;

    /// <summary>
    /// The cached result of <see cref="Next"/>. It is valid for arguments from <see cref="_quietFrom"/> up to this ID,
    /// until the index changes.
    /// </summary>
    private int _next = -1;
    private int _quietFrom;

    public override long Estimate
    {
        get
        {
            Refresh();
            long count = 0;
            for (int place = 0; place < _found.Length; place++)
            {
                foreach (int term in _found[place].Terms)
                    count += Fields[place].Postings.Count(term);
            }
            return count;
        }
    }

    public override bool IsHeavy => HasLanguages;

    /// <summary>
    /// Whether documents have individual languages, so that a stem matches only those in the query's language.
    /// </summary>
    private bool HasLanguages => clause.Stem is not null && contents.Definition.LanguagePath is not null;

    public override bool Prepare()
    {
        if (Allowance.IsSpent)
            return false;
        Refresh();
        return true;
    }

    public override void Refresh()
    {
        if (_changes == contents.Changes)
            return;
        (_changes, _next) = (contents.Changes, -1);
        for (int place = 0; place < _found.Length; place++)
        {
            long epoch = Fields[place] is TextField text ? text.Epoch : Fields[place].Terms.Epoch;
            if (_found[place].Terms is null || _found[place].Epoch != epoch)
                _found[place] = LookUp(Fields[place], epoch);
        }
    }

    public override int Next(int from)
    {
        Refresh();
        Allowance.Work--;
        if (from >= _quietFrom && from <= _next)
            return _next;
        (_quietFrom, _next) = (from, Paging.End);
        for (int place = 0; place < _found.Length; place++)
        {
            foreach (int term in _found[place].Terms)
                _next = Math.Min(_next, Fields[place].Postings.Next(term, from));
            Allowance.Work -= 3 * _found[place].Terms.Length;
        }
        return _next;
    }

    public override void Keep(Window window)
    {
        if (Next(window.Start) >= window.End)
        {
            window.Words.Clear();
            return;
        }
        var having = new Window(window.Start, stackalloc ulong[window.Words.Length]);
        for (int place = 0; place < _found.Length; place++)
        {
            foreach (int term in _found[place].Terms)
                Allowance.Work -= Fields[place].Postings.AddTo(term, having);
        }
        window.Keep(having);
        if (!HasLanguages)
            return;
        foreach (int id in window)
        {
            if (!Allowance.Defers(id) && !Has(id))
                window.Remove(id);
        }
    }

    public override float Likeness(int place, int term, int id)
    {
        ref Found found = ref _found[place];
        if (term == found.Own)
            return 1;
        int index = found.Terms.AsSpan().IndexOf(term);
        return index >= 0 && (index < found.OfAnyLanguage || contents.LanguageOf(id) == language) ? LikenessOfOthers : 0;
    }

    protected override float Occurrences(int place, int id)
    {
        ReadOnlySpan<int> terms = Fields[place].Lists[id];
        float sum = 0;
        foreach (int term in _found[place].Terms)
        {
            Allowance.Work -= 2 + terms.Length / 32;
            if (terms.Count(term) is int count and > 0)
                sum += count * Likeness(place, term, id);
        }
        return sum;
    }

    private Found LookUp(TermField field, long epoch)
    {
        int own = field.Terms.Find(clause.Term);
        Allowance.Work -= 10 * (1 + clause.Synonyms.Length);
        if (field is not TextField text || clause is { Stem: null, Sound: null, Synonyms: [] })
            return new Found(epoch, own, own < 0 ? [] : [own], 1);
        List<int> terms = [own, .. clause.Synonyms.Select(synonym => field.Terms.Find(synonym))], ofStem = [];
        if (clause.Sound is not null && field.Field.IsPhonetic)
            text.AddTermsOf(TextField.SoundKind, clause.Sound, terms);
        if (clause.Stem is not null && field.Field.IsStemmed)
        {
            terms.Add(field.Terms.Find(clause.Stem));
            text.AddTermsOf((byte)(HasLanguages ? language : contents.Definition.Language), clause.Stem, HasLanguages ? ofStem : terms);
        }
        int[] ofAnyLanguage = [.. terms.Where(term => term >= 0).Distinct()];
        Allowance.Work -= 40 + 4 * terms.Count;
        return new Found(epoch, own, [.. ofAnyLanguage.Union(ofStem)], ofAnyLanguage.Length);
    }

    /// <param name="OfAnyLanguage">
    /// The number of leading terms that match regardless of the document's language.
    /// </param>
    private readonly record struct Found(long Epoch, int Own, int[] Terms, int OfAnyLanguage);
}
