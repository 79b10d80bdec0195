using Torc.Search.Definitions;
using Torc.Search.Words;

namespace Torc.Search.Queries;

/// <summary>A node of a parsed query.</summary>
internal abstract record Clause
{
    /// <summary>Multiplies what it adds to the score.</summary>
    public double Weight { get; init; } = 1;
}

internal sealed record AllClause : Clause;

internal sealed record NothingClause : Clause;

/// <param name="Slop">The words that may stand between those of the children; null: any.</param>
internal sealed record AndClause(Clause[] Children, int? Slop = null, bool IsInOrder = false) : Clause
{
    public const int PlacedChildrenMax = 64;

    public bool IsPhrase { get; init; }

    /// <summary>It is the operand of <c>@field:</c>, so it is never merged into the enclosing intersection.</summary>
    public bool IsOfField { get; init; }

    /// <summary>The positions of its words matter.</summary>
    public bool IsPlaced => Slop is not null || IsInOrder;
}

internal sealed record OrClause(Clause[] Children) : Clause;

internal sealed record NotClause(Clause Child) : Clause;

/// <summary>Matches all, and adds to the score of what its child matches.</summary>
internal sealed record OptionalClause(Clause Child) : Clause;

/// <summary>A word or a tag in any of some fields, which are all TEXT or one TAG.</summary>
internal abstract record TermsClause(Field[] Fields) : Clause;

/// <summary>One term, and what else finds it.</summary>
internal sealed record TermClause(Field[] Fields, byte[] Term) : TermsClause(Fields)
{
    public byte[]? Stem { get; init; }

    public byte[]? Sound { get; init; }

    public byte[][] Synonyms { get; init; } = [];
}

internal sealed record PatternClause(Field[] Fields, TermPattern Pattern) : TermsClause(Fields);

internal sealed record RangeClause(Field Field, double Min, double Max, bool IncludesMin = true, bool IncludesMax = true) : Clause;

internal sealed record CircleClause(Field Field, double Longitude, double Latitude, double RadiusMeters) : Clause;

internal sealed record MissingClause(Field Field) : Clause;

/// <summary>The documents whose value in a declared column is not in the index.</summary>
internal sealed record UnindexedClause(Field Field) : Clause;

internal sealed record KeysClause(byte[][] Keys) : Clause;

internal sealed record VectorRangeClause(VectorTarget Target, double Radius) : Clause;

/// <summary>A vector of a query, prepared for its field.</summary>
/// <param name="Name">What results call the distance from it; null: they do not show it.</param>
internal sealed record VectorTarget(Field Field, byte[] Vector, string? Name);

/// <summary>KNN: of the documents that match, the nearest.</summary>
/// <param name="IsExact">The graph is not to be used.</param>
internal sealed record Nearest(VectorTarget Target, int Count, int Breadth, bool IsExact);
