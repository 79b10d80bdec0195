using System.Globalization;
using System.Text;
using Torc.Search.Definitions;
using Torc.Search.Words;

namespace Torc.Search.Queries;

/// <summary>Formats a query as the tree that FT.EXPLAIN returns, using Redis's labels.</summary>
internal static class QueryPrinter
{
    /// <summary>A node of the printed tree. A leaf is printed as a single line.</summary>
    public sealed record Branch(string Label, Branch[] Children, string Suffix = "");

    public static string Print(Query query)
    {
        var text = new StringBuilder();
        Print(TreeOf(query), 0, text);
        return text.ToString();
    }

    public static Branch TreeOf(Query query)
    {
        Branch root = Of(query.Root, query.Definition);
        if (query.Knn is not { } nearest)
            return root;
        string description = $"{{K={nearest.Count} nearest vectors in the field @{nearest.Target.Field.Name}, yields distance as `{nearest.Target.DistanceName}`}}";
        return query.Root is AllClause ? new Branch("VECTOR " + description, []) : new Branch("VECTOR ", [root], " => " + description);
    }

    private static void Print(Branch branch, int depth, StringBuilder to)
    {
        to.Append(' ', depth * 2).Append(branch.Label);
        if (branch.Children.Length > 0)
        {
            to.Append("{\n");
            foreach (Branch child in branch.Children)
                Print(child, depth + 1, to);
            to.Append(' ', depth * 2).Append('}');
        }
        to.Append(branch.Suffix).Append('\n');
    }

    private static Branch Of(Clause clause, IndexDefinition definition)
    {
        Branch[] All(params Clause[] children) => [.. children.Select(child => Of(child, definition))];
        Branch branch = clause switch
        {
            AndClause and => new(and.IsPhrase ? "EXACT " : "INTERSECT ", All(and.Children)),
            OrClause or => new("UNION ", All(or.Children)),
            NotClause not => new("NOT", All(not.Child)),
            OptionalClause optional => new("OPTIONAL", All(optional.Child)),
            TermsClause { Fields: [{ Type: FieldType.Tag } field] } tag => new($"TAG:@{field.Name} ", [new Branch(TermOf(tag), [])]),
            TermsClause words => OfWords(words, definition),
            _ => new(LineOf(clause), []),
        };
        string attributes = (clause.Weight != 1 ? $" $weight: {Number(clause.Weight, "G")};" : "")
            + (clause is AndClause { IsPhrase: false, Slop: int slop } ? $" $slop: {slop};" : "")
            + (clause is AndClause { IsPhrase: false, IsInOrder: true } ? " $inorder: true;" : "");
        return attributes.Length == 0 ? branch : branch with { Suffix = $" => {{{attributes} }}" };
    }

    private static Branch OfWords(TermsClause words, IndexDefinition definition)
    {
        bool coversAllFields = words.Fields.Length == definition.Fields.Count(field => field is { Type: FieldType.Text, IsIndexed: true });
        string fieldPrefix = coversAllFields ? "" : $"@{string.Join('|', words.Fields.Take(8).Select(field => field.Name))}{(words.Fields.Length > 8 ? "|..." : "")}:";
        var exact = new Branch(fieldPrefix + TermOf(words), []);
        if (words is not TermClause term)
            return exact;
        var expansions = new List<string>();
        if (term.Stem is not null)
            expansions.Add("+" + SearchException.Quote(term.Stem));
        if (term.Stem is not null && !term.Stem.AsSpan().SequenceEqual(term.Term))
            expansions.Add(SearchException.Quote(term.Stem));
        if (term.PhoneticCode is not null)
            expansions.Add("<" + SearchException.Quote(term.PhoneticCode));
        expansions.AddRange(term.Synonyms.Select(synonym => SearchException.Quote(synonym)));
        return expansions.Count == 0 ? exact : new Branch(fieldPrefix + "UNION ", [exact, .. expansions.Select(other => new Branch($"{fieldPrefix}{other}(expanded)", []))]);
    }

    private static string TermOf(TermsClause clause) => clause switch
    {
        PatternClause { Pattern: var pattern } => pattern.Kind switch
        {
            PatternKind.Prefix => $"PREFIX{{{SearchException.Quote(pattern.Text)}*}}",
            PatternKind.Suffix => $"SUFFIX{{*{SearchException.Quote(pattern.Text)}}}",
            PatternKind.Infix => $"INFIX{{*{SearchException.Quote(pattern.Text)}*}}",
            _ => $"{pattern.Kind.ToString().ToUpperInvariant()}{{{SearchException.Quote(pattern.Text)}}}",
        },
        TermClause { Term.Length: > 0 } term => SearchException.Quote(term.Term),
        _ => "\"\"",
    };

    private static string LineOf(Clause clause) => clause switch
    {
        AllClause => "<WILDCARD>",
        RangeClause range =>
            $"NUMERIC {{{Number(range.Min)} {(range.IncludesMin ? "<=" : "<")} @{range.Field.Name} {(range.IncludesMax ? "<=" : "<")} {Number(range.Max)}}}",
        CircleClause circle => $"GEO {circle.Field.Name}:{{{Number(circle.Longitude)},{Number(circle.Latitude)} --> {Number(circle.RadiusMeters)} m}}",
        MissingClause missing => $"ISMISSING{{{missing.Field.Name}}}",
        KeysClause keys => $"IDS {{{keys.Keys.Length} keys}}",
        VectorRangeClause range => $"VECTOR {{within {Number(range.Radius, "G")} in the field @{range.Target.Field.Name}}}",
        _ => "<empty>",
    };

    private static string Number(double value, string format = "F6") =>
        double.IsInfinity(value) ? (value < 0 ? "-inf" : "inf") : value.ToString(format, CultureInfo.InvariantCulture);
}
