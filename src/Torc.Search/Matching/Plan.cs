using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Tables;

namespace Torc.Search.Matching;

/// <summary>The tree of matchers for one execution of a query on a shard's local index.</summary>
internal sealed class Plan
{
    private const int LightScanCostMax = 64;

    private readonly Query _query;
    private readonly PartContents _contents;
    private readonly QueryBudget _budget;
    private readonly List<TermsMatcher> _scored = [];
    private bool _isExpensive;
    private int _scanCost;

    public Plan(Query query, PartContents contents, QueryBudget budget)
    {
        (_query, _contents, _budget) = (query, contents, budget);
        Root = Build(query.Root, isScored: true, isPositional: false);
    }

    public Matcher Root { get; }

    /// <summary>The matchers that contribute to the score, in the order of <see cref="Query.ScoredClauses"/>.</summary>
    public IReadOnlyList<TermsMatcher> Scored => _scored;

    /// <summary>
    /// The maximum size, in 64-bit words, of the bitmap of documents that are tested together. Expensive plans get a
    /// small window, which bounds the work between two pauses.
    /// </summary>
    public int WindowWords => _isExpensive || _scanCost > LightScanCostMax ? 1 : Paging.WordsPerPage;

    /// <param name="isPositional">An enclosing intersection checks the positions of the clause's words.</param>
    private Matcher Build(Clause clause, bool isScored, bool isPositional)
    {
        Matcher matcher = clause switch
        {
            AllClause => new AllMatcher(),
            AndClause and => BuildAnd(and, isScored, isPositional),
            OrClause or => BuildOr(or, isScored, isPositional),
            NotClause not => new NotMatcher(Build(not.Child, isScored: false, isPositional: false)),
            OptionalClause optional => new OptionalMatcher(Build(optional.Child, isScored, isPositional: false)),
            TermClause term => new TermMatcher(FieldsOf(term), term, _query.Language, _contents, _budget),
            PatternClause pattern => new PatternMatcher(FieldsOf(pattern), pattern.Pattern, _contents, _budget),
            RangeClause range => RangeMatcher.Of(range, ((NumericField)_contents.Fields[range.Field.Number]).Numbers, _budget),
            CircleClause circle => new CircleMatcher((GeoField)_contents.Fields[circle.Field.Number], circle, _budget),
            VectorRangeClause range => new VectorRangeMatcher(((VectorField)_contents.Fields[range.Target.Field.Number]).Vectors, range, _budget),
            MissingClause missing => new NotMatcher(new IdSetMatcher(_contents.Fields[missing.Field.Number].DocumentsWithValue)),
            UnindexedClause unindexed => new IdSetMatcher(_contents.Fields[unindexed.Field.Number].Unindexed),
            KeysClause keys => new KeysMatcher(_contents.Documents.Keys, keys.Keys, _budget),
            _ => new NothingMatcher(),
        };
        if (isScored && matcher is TermsMatcher { Fields: [TextField, ..] } words)
            _scored.Add(words);
        _isExpensive |= matcher.IsExpensive;
        // A geo radius counts as 16 times the cost of a numeric range.
        _scanCost += matcher is RangeMatcher ? 1 : matcher is CircleMatcher ? 16 : 0;
        return matcher;
    }

    private AndMatcher BuildAnd(AndClause and, bool isScored, bool isPositional)
    {
        Matcher[] children = [.. and.Children.Select(child => Build(child, isScored, isPositional || and.IsPositional))];
        return new AndMatcher(children, and.IsPositional ? Proximity.TryCreate(children, and, _contents, _budget) : null);
    }

    private OrMatcher BuildOr(OrClause or, bool isScored, bool isPositional)
    {
        Matcher[] children = [.. or.Children.Select(child => Build(child, isScored, isPositional))];
        return new OrMatcher(children, _budget, isPositional && Proximity.NeedsBranchTracking(children));
    }

    private TermField[] FieldsOf(TermsClause clause)
    {
        var fields = new TermField[clause.Fields.Length];
        for (int index = 0; index < fields.Length; index++)
            fields[index] = (TermField)_contents.Fields[clause.Fields[index].Number];
        return fields;
    }
}
