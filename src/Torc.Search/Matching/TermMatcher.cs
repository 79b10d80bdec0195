using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Tables;
using Torc.Search.Words;

namespace Torc.Search.Matching;

/// <summary>
/// Matches a tag, or a word and its expansions: synonyms, and words with the same stem or phonetic code. It reads only
/// the posting lists of those terms.
/// </summary>
internal sealed class TermMatcher(TermField[] fields, TermClause clause, Language language, PartContents contents, QueryBudget budget)
    : TermsMatcher(fields, budget)
{
    private const float ExpansionSimilarity = 0.5f;

    private readonly ResolvedTerms[] _resolved = new ResolvedTerms[fields.Length];
    private long _changes = -1;

    /// <summary>
    /// The cached result of <see cref="Next"/>. It is valid for arguments from <see cref="_cachedFrom"/> up to this ID,
    /// until the index changes.
    /// </summary>
    private int _next = -1;
    private int _cachedFrom;

    public override long EstimatedMatches
    {
        get
        {
            Refresh();
            long count = 0;
            for (int fieldIndex = 0; fieldIndex < _resolved.Length; fieldIndex++)
            {
                foreach (int term in _resolved[fieldIndex].Terms)
                    count += Fields[fieldIndex].Postings.Count(term);
            }
            return count;
        }
    }

    public override bool IsExpensive => HasLanguages;

    /// <summary>
    /// Whether documents have individual languages, so that a stem matches only those in the query's language.
    /// </summary>
    private bool HasLanguages => clause.Stem is not null && contents.Definition.LanguagePath is not null;

    public override bool Prepare()
    {
        if (Budget.IsSpent)
            return false;
        Refresh();
        return true;
    }

    public override void Refresh()
    {
        if (_changes == contents.ChangeCount)
            return;
        (_changes, _next) = (contents.ChangeCount, -1);
        for (int fieldIndex = 0; fieldIndex < _resolved.Length; fieldIndex++)
        {
            long epoch = Fields[fieldIndex] is TextField text ? text.DictionaryVersion : Fields[fieldIndex].Terms.ChangeCount;
            if (_resolved[fieldIndex].Terms is null || _resolved[fieldIndex].Epoch != epoch)
                _resolved[fieldIndex] = LookUp(Fields[fieldIndex], epoch);
        }
    }

    public override int Next(int from)
    {
        Refresh();
        Budget.WorkLeft--;
        if (from >= _cachedFrom && from <= _next)
            return _next;
        (_cachedFrom, _next) = (from, Paging.EndOfIds);
        for (int fieldIndex = 0; fieldIndex < _resolved.Length; fieldIndex++)
        {
            foreach (int term in _resolved[fieldIndex].Terms)
                _next = Math.Min(_next, Fields[fieldIndex].Postings.Next(term, from));
            Budget.WorkLeft -= 3 * _resolved[fieldIndex].Terms.Length;
        }
        return _next;
    }

    /// <summary>Removes the documents that do not match from the window, a bitmap of candidate IDs.</summary>
    public override void Filter(Window window)
    {
        if (Next(window.Start) >= window.End)
        {
            window.Words.Clear();
            return;
        }
        var matching = new Window(window.Start, stackalloc ulong[window.Words.Length]);
        for (int fieldIndex = 0; fieldIndex < _resolved.Length; fieldIndex++)
        {
            foreach (int term in _resolved[fieldIndex].Terms)
                Budget.WorkLeft -= Fields[fieldIndex].Postings.AddTo(term, matching);
        }
        window.IntersectWith(matching);
        if (!HasLanguages)
            return;
        foreach (int id in window)
        {
            if (!Budget.ShouldDeferToNextStep(id) && !HasMatchingTerm(id))
                window.Remove(id);
        }
    }

    public override float Similarity(int fieldIndex, int term, int id)
    {
        ref ResolvedTerms resolved = ref _resolved[fieldIndex];
        if (term == resolved.ExactTerm)
            return 1;
        int index = resolved.Terms.AsSpan().IndexOf(term);
        return index >= 0 && (index < resolved.AnyLanguageCount || contents.LanguageOf(id) == language) ? ExpansionSimilarity : 0;
    }

    protected override float Occurrences(int fieldIndex, int id)
    {
        ReadOnlySpan<int> terms = Fields[fieldIndex].TermsByDocument[id];
        float sum = 0;
        foreach (int term in _resolved[fieldIndex].Terms)
        {
            Budget.WorkLeft -= 2 + terms.Length / 32;
            if (terms.Count(term) is int count and > 0)
                sum += count * Similarity(fieldIndex, term, id);
        }
        return sum;
    }

    private ResolvedTerms LookUp(TermField field, long epoch)
    {
        int exactTerm = field.Terms.Find(clause.Term);
        Budget.WorkLeft -= 10 * (1 + clause.Synonyms.Length);
        if (field is not TextField text || clause is { Stem: null, PhoneticCode: null, Synonyms: [] })
            return new ResolvedTerms(epoch, exactTerm, exactTerm < 0 ? [] : [exactTerm], 1);
        List<int> terms = [exactTerm, .. clause.Synonyms.Select(synonym => field.Terms.Find(synonym))], stemTerms = [];
        if (clause.PhoneticCode is not null && field.Field.IsPhonetic)
            text.AddTermsWithRoot(TextField.PhoneticKind, clause.PhoneticCode, terms);
        if (clause.Stem is not null && field.Field.IsStemmed)
        {
            terms.Add(field.Terms.Find(clause.Stem));
            text.AddTermsWithRoot((byte)(HasLanguages ? language : contents.Definition.Language), clause.Stem, HasLanguages ? stemTerms : terms);
        }
        int[] anyLanguageTerms = [.. terms.Where(term => term >= 0).Distinct()];
        Budget.WorkLeft -= 40 + 4 * terms.Count;
        return new ResolvedTerms(epoch, exactTerm, [.. anyLanguageTerms.Union(stemTerms)], anyLanguageTerms.Length);
    }

    /// <param name="AnyLanguageCount">
    /// The number of leading terms that match regardless of the document's language.
    /// </param>
    private readonly record struct ResolvedTerms(long Epoch, int ExactTerm, int[] Terms, int AnyLanguageCount);
}
