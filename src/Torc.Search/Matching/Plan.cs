using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Tables;

namespace Torc.Search.Matching;

/// <summary>The tree of matchers for one execution of a query on a shard's local index.</summary>
internal sealed class Plan
{
    private const int LightMatchersMax = 64;

    private readonly Query _query;
    private readonly PartContents _contents;
    private readonly Allowance _allowance;
    private readonly List<TermsMatcher> _scored = [];
    private bool _isHeavy;
    private int _scanners;

    public Plan(Query query, PartContents contents, Allowance allowance)
    {
        (_query, _contents, _allowance) = (query, contents, allowance);
        Root = Build(query.Root, isScored: true, isPlaced: false);
    }

    public Matcher Root { get; }

    /// <summary>The matchers that contribute to the score, in the order of <see cref="Query.Scored"/>.</summary>
    public IReadOnlyList<TermsMatcher> Scored => _scored;

    /// <summary>
    /// The maximum size, in 64-bit words, of the bitmap of documents that are tested together. Expensive plans get a
    /// small window, which bounds the work between two pauses.
    /// </summary>
    public int WindowWords => _isHeavy || _scanners > LightMatchersMax ? 1 : Paging.Words;

    /// <param name="isPlaced">An enclosing intersection checks the positions of the clause's words.</param>
    private Matcher Build(Clause clause, bool isScored, bool isPlaced)
    {
        Matcher matcher = clause switch
        {
            AllClause => new AllMatcher(),
            AndClause and => BuildAnd(and, isScored, isPlaced),
            OrClause or => BuildOr(or, isScored, isPlaced),
            NotClause not => new NotMatcher(Build(not.Child, isScored: false, isPlaced: false)),
            OptionalClause optional => new OptionalMatcher(Build(optional.Child, isScored, isPlaced: false)),
            TermClause term => new TermMatcher(FieldsOf(term), term, _query.Language, _contents, _allowance),
            PatternClause pattern => new PatternMatcher(FieldsOf(pattern), pattern.Pattern, _contents, _allowance),
            RangeClause range => RangeMatcher.Of(range, ((NumericField)_contents.Fields[range.Field.Number]).Numbers, _allowance),
            CircleClause circle => new CircleMatcher((GeoField)_contents.Fields[circle.Field.Number], circle, _allowance),
            VectorRangeClause range => new VectorRangeMatcher(((VectorField)_contents.Fields[range.Target.Field.Number]).Vectors, range, _allowance),
            MissingClause missing => new NotMatcher(new MemberMatcher(_contents.Fields[missing.Field.Number].Present)),
            UnindexedClause unindexed => new MemberMatcher(_contents.Fields[unindexed.Field.Number].Unindexed),
            KeysClause keys => new KeysMatcher(_contents.Documents.Keys, keys.Keys, _allowance),
            _ => new NothingMatcher(),
        };
        if (isScored && matcher is TermsMatcher { Fields: [TextField, ..] } words)
            _scored.Add(words);
        _isHeavy |= matcher.IsHeavy;
        _scanners += matcher is RangeMatcher ? 1 : matcher is CircleMatcher ? 16 : 0;
        return matcher;
    }

    private AndMatcher BuildAnd(AndClause and, bool isScored, bool isPlaced)
    {
        Matcher[] children = [.. and.Children.Select(child => Build(child, isScored, isPlaced || and.IsPlaced))];
        return new AndMatcher(children, and.IsPlaced ? Proximity.Of(children, and, _contents, _allowance) : null);
    }

    private OrMatcher BuildOr(OrClause or, bool isScored, bool isPlaced)
    {
        Matcher[] children = [.. or.Children.Select(child => Build(child, isScored, isPlaced))];
        return new OrMatcher(children, _allowance, isPlaced && Proximity.NeedsBranches(children));
    }

    private TermField[] FieldsOf(TermsClause clause)
    {
        var fields = new TermField[clause.Fields.Length];
        for (int place = 0; place < fields.Length; place++)
            fields[place] = (TermField)_contents.Fields[clause.Fields[place].Number];
        return fields;
    }
}
