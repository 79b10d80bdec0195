using Torc.Search.Documents;

namespace Torc.Search.Definitions;

public enum FieldType
{
    Text,
    Tag,
    Numeric,
    Geo,
    Vector,
}

/// <summary>One attribute of an index's schema.</summary>
/// <param name="Number">The field's position in the schema. FT.ALTER only appends, so it never changes.</param>
/// <param name="Name">The name that queries use: the alias if there is one, and otherwise the path.</param>
public sealed record Field(int Number, string Name, FieldPath Path, FieldType Type)
{
    public bool IsSortable { get; init; }

    /// <summary>The UNF option, which makes sorting case-sensitive.</summary>
    public bool SortsCaseSensitively { get; init; }

    public bool IsIndexed { get; init; } = true;

    public bool IsStemmed { get; init; } = true;

    public bool IsPhonetic { get; init; }

    public bool IsCaseSensitive { get; init; }

    /// <summary>
    /// The WITHSUFFIXTRIE option. It is reported but has no effect, because suffix queries work on any field.
    /// </summary>
    public bool HasSuffixTrie { get; init; }

    public bool IndexesEmpty { get; init; }

    public bool IndexesMissing { get; init; }

    public double Weight { get; init; } = 1;

    /// <summary>The byte that separates the tags in a value, or null if each value is a single tag.</summary>
    public byte? Separator { get; init; }

    public VectorOptions? Vector { get; init; }

    /// <summary>
    /// The column definition that follows the column's name in CREATE TABLE, or null if the field was not created
    /// through SQL.
    /// </summary>
    public string? SqlDeclaration { get; init; }

    /// <summary>
    /// Whether this is a SQL column that is neither indexed nor stored in the index, so that the index accepts any
    /// value for it.
    /// </summary>
    public bool IsIgnoredByIndex => SqlDeclaration is not null && !IsIndexed && !IsStoredInIndex;

    /// <summary>
    /// Whether the index stores the field's values, so that sorts and aggregations need not read the document.
    /// </summary>
    public bool IsStoredInIndex => Type is FieldType.Tag or FieldType.Numeric or FieldType.Geo || (Type == FieldType.Text && IsSortable);
}
