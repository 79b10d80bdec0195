using Torc.Search.Definitions;
using Torc.Search.Words;

namespace Torc.Search.Queries;

/// <summary>
/// An immutable parsed query that selects documents. Its parameters have already been replaced by their values.
/// </summary>
public sealed class Query
{
    internal Query(IndexDefinition definition, QueryOptions options, Clause root, KnnClause? nearest = null, VectorTarget[]? targets = null)
    {
        (Definition, Options, Root, Knn, VectorTargets) = (definition, options, root, nearest, targets ?? []);
        DistanceNames = [.. VectorTargets.Select(target => target.DistanceName!)];
        CollectScored(root, 1);
    }

    public IndexDefinition Definition { get; }

    public QueryOptions Options { get; }

    /// <summary>The names of the vector distances that results can include. The KNN distance comes first.</summary>
    public IReadOnlyList<string> DistanceNames { get; }

    /// <summary>
    /// The K of a KNN query. Each shard returns its K nearest documents, and the merge keeps the K nearest overall.
    /// </summary>
    public int? NearestCount => Knn?.Count;

    internal Clause Root { get; }

    internal KnnClause? Knn { get; }

    internal VectorTarget[] VectorTargets { get; }

    /// <summary>
    /// The text clauses that contribute to the score, each with the product of its own and its ancestors' weights.
    /// </summary>
    internal List<(TermsClause Clause, double Weight)> ScoredClauses { get; } = [];

    internal bool HasVectorClause => Knn is not null || Root.Contains(static clause => clause is VectorRangeClause);

    internal Language Language => Options.Language ?? Definition.Language;

    public static Query All(IndexDefinition definition) => new(definition, new QueryOptions(), new AllClause());

    public static Query OfKeys(IndexDefinition definition, params byte[][] keys) =>
        new(definition, new QueryOptions(), new KeysClause(keys));

    /// <exception cref="SearchException">
    /// The query is invalid. The message gives the offset and the expected input.
    /// </exception>
    public static Query Parse(IndexDefinition definition, ReadOnlySpan<byte> text, QueryOptions options) => new QueryParser(definition, text, options).Parse();

    /// <summary>Formats the clause tree for FT.EXPLAIN.</summary>
    public string Explain() => QueryPrinter.Print(this);

    /// <remarks>Weights are capped at 1e30, so that nested weights cannot multiply to infinity.</remarks>
    private void CollectScored(Clause clause, double weight)
    {
        weight *= clause.Weight;
        if (clause is TermsClause { Fields: [{ Type: FieldType.Text }, ..] } words)
            ScoredClauses.Add((words, Math.Min(weight, 1e30)));
        Clause[] children = clause switch
        {
            AndClause and => and.Children,
            OrClause or => or.Children,
            OptionalClause optional => [optional.Child],
            _ => [],
        };
        foreach (Clause child in children)
            CollectScored(child, Math.Min(weight, 1e30));
    }
}
