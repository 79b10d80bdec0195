using Torc.Search.Definitions;
using Torc.Search.Words;

namespace Torc.Search.Queries;

/// <summary>A node of a parsed query.</summary>
internal abstract record Clause
{
    /// <summary>Multiplies the clause's contribution to the score.</summary>
    public double Weight { get; init; } = 1;

    /// <summary>Whether the condition holds for this clause or for any clause below it.</summary>
    public bool Contains(Func<Clause, bool> condition) => condition(this) || this switch
    {
        AndClause all => all.Children.Any(child => child.Contains(condition)),
        OrClause any => any.Children.Any(child => child.Contains(condition)),
        NotClause negation => negation.Child.Contains(condition),
        OptionalClause optional => optional.Child.Contains(condition),
        _ => false,
    };
}

internal sealed record AllClause : Clause;

internal sealed record NothingClause : Clause;

/// <param name="Slop">The maximum number of other words between the children's words, or null for no limit.</param>
internal sealed record AndClause(Clause[] Children, int? Slop = null, bool IsInOrder = false) : Clause
{
    public const int PositionalChildrenMax = 64;

    public bool IsPhrase { get; init; }

    /// <summary>
    /// Whether this is the operand of <c>@field:</c>, which is never merged into the enclosing intersection.
    /// </summary>
    public bool IsFieldScoped { get; init; }

    /// <summary>Whether the positions of the words matter.</summary>
    public bool IsPositional => Slop is not null || IsInOrder;
}

internal sealed record OrClause(Clause[] Children) : Clause;

internal sealed record NotClause(Clause Child) : Clause;

/// <summary>Matches every document, and raises the score of those that match its child.</summary>
internal sealed record OptionalClause(Clause Child) : Clause;

/// <summary>Matches a word in any of several TEXT fields, or a tag in a single TAG field.</summary>
internal abstract record TermsClause(Field[] Fields) : Clause;

/// <summary>Matches one term, optionally expanded by its stem, phonetic code and synonyms.</summary>
internal sealed record TermClause(Field[] Fields, byte[] Term) : TermsClause(Fields)
{
    public byte[]? Stem { get; init; }

    public byte[]? PhoneticCode { get; init; }

    public byte[][] Synonyms { get; init; } = [];
}

internal sealed record PatternClause(Field[] Fields, TermPattern Pattern) : TermsClause(Fields);

internal sealed record RangeClause(Field Field, double Min, double Max, bool IncludesMin = true, bool IncludesMax = true) : Clause;

internal sealed record CircleClause(Field Field, double Longitude, double Latitude, double RadiusMeters) : Clause;

internal sealed record MissingClause(Field Field) : Clause;

/// <summary>
/// Matches the documents whose value in a SQL column could not be indexed, such as text in a numeric column.
/// </summary>
internal sealed record UnindexedClause(Field Field) : Clause;

internal sealed record KeysClause(byte[][] Keys) : Clause;

internal sealed record VectorRangeClause(VectorTarget Target, double Radius) : Clause;

/// <summary>A query vector, converted to the internal format of its field.</summary>
/// <param name="DistanceName">The name under which results report their distance to the vector, or null to omit it.</param>
internal sealed record VectorTarget(Field Field, byte[] Vector, string? DistanceName);

/// <summary>A KNN search, which selects the matching documents that are nearest to a vector.</summary>
/// <param name="IsExact">Whether to compare all vectors instead of searching the HNSW graph.</param>
/// <param name="EfRuntime">HNSW's EF_RUNTIME: the size of the candidate list during the search.</param>
internal sealed record KnnClause(VectorTarget Target, int Count, int EfRuntime, bool IsExact);
