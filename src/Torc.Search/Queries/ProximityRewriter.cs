using Torc.Search.Definitions;

namespace Torc.Search.Queries;

/// <summary>
/// Applies the options SLOP (the number of other words allowed between the query's words) and INORDER to every
/// intersection of a query, so that adding a filter or parentheses never turns them off. The attribute <c>$slop</c>
/// takes precedence over the option.
/// </summary>
internal sealed class ProximityRewriter(QueryOptions options)
{
    /// <summary>Each intersection looks for all the words below it, so nesting multiplies the work.</summary>
    private const int WordChecksMax = 2 * TermReader.ClausesMax;

    private int _wordChecks;

    /// <param name="depth">The number of enclosing intersections that check positions.</param>
    /// <exception cref="SearchException">The query has too many words.</exception>
    public Clause Apply(Clause clause, int depth = 0) => clause switch
    {
        AndClause and => Intersection(and, depth),
        OrClause or => or with { Children = [.. or.Children.Select(child => Apply(child, depth))] },
        NotClause not => not with { Child = Apply(not.Child) },
        OptionalClause optional => optional with { Child = Apply(optional.Child) },
        TermsClause terms when (_wordChecks += depth * terms.Fields.Length) > WordChecksMax =>
            throw new SearchException("ERR The query has too many nested words for SLOP or INORDER: use fewer groups"),
        _ => clause,
    };

    private AndClause Intersection(AndClause and, int depth)
    {
        if (!and.IsPhrase)
            and = and with { Slop = and.Slop ?? options.Slop, IsInOrder = and.IsInOrder || options.IsInOrder };
        Clause[] children = and.IsPositional ? Flattened(and.Children) : and.Children;
        if (and.IsPositional && children.Length > AndClause.PositionalChildrenMax)
            throw new SearchException($"ERR SLOP and INORDER take at most {AndClause.PositionalChildrenMax} words");
        return and with { Children = [.. children.Select(child => Apply(child, and.IsPositional ? depth + 1 : depth))] };
    }

    /// <summary>
    /// Flattens a group in the first or second position. As in RediSearch, <c>(a b) c</c> and <c>a (b c)</c> mean <c>a
    /// b c</c>, but any later group stays a single operand.
    /// </summary>
    private static Clause[] Flattened(Clause[] children) => children switch
    {
        [AndClause first, ..] when IsPlain(first) => [.. Flattened(first.Children), .. children[1..]],
        [var first, AndClause second, ..] when IsPlain(second) => [first, .. Flattened(second.Children), .. children[2..]],
        _ => children,
    };

    private static bool IsPlain(AndClause group) => group is { IsPositional: false, IsFieldScoped: false, Weight: 1 };
}
