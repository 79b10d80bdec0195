using Torc.Search.Definitions;
using Torc.Search.Words;

namespace Torc.Search.Queries;

/// <summary>Which documents are asked for. Immutable; its parameters are already in it, as values.</summary>
public sealed class Query
{
    internal Query(IndexDefinition definition, QueryOptions options, Clause root, Nearest? nearest = null, VectorTarget[]? targets = null)
    {
        (Definition, Options, Root, Nearest, Targets) = (definition, options, root, nearest, targets ?? []);
        DistanceNames = [.. Targets.Select(target => target.Name!)];
        CollectScored(root, 1);
    }

    public IndexDefinition Definition { get; }

    public QueryOptions Options { get; }

    /// <summary>The distances that results may show; that of KNN is the first.</summary>
    public IReadOnlyList<string> DistanceNames { get; }

    /// <summary>The K of KNN. Each part gives its own K nearest, and whoever merges keeps the K nearest of those.</summary>
    public int? NearestCount => Nearest?.Count;

    internal Clause Root { get; }

    internal Nearest? Nearest { get; }

    internal VectorTarget[] Targets { get; }

    /// <summary>The clauses of words that a score is made of, each with the product of the weights above it.</summary>
    internal List<(TermsClause Clause, double Weight)> Scored { get; } = [];

    internal Language Language => Options.Language ?? Definition.Language;

    public static Query All(IndexDefinition definition) => new(definition, new QueryOptions(), new AllClause());

    public static Query OfKeys(IndexDefinition definition, params byte[][] keys) =>
        new(definition, new QueryOptions(), new KeysClause(keys));

    /// <exception cref="SearchException">With the offset of the mistake, and what was expected there.</exception>
    public static Query Parse(IndexDefinition definition, ReadOnlySpan<byte> text, QueryOptions options) => new QueryParser(definition, text, options).Parse();

    /// <summary>The tree as FT.EXPLAIN shows it.</summary>
    public string Explain() => QueryPrinter.Print(this);

    private void CollectScored(Clause clause, double weight)
    {
        weight *= clause.Weight;
        if (clause is TermsClause { Fields: [{ Type: FieldType.Text }, ..] } words)
            Scored.Add((words, Math.Min(weight, 1e30)));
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
