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
/// <param name="Number">Its place in the schema. FT.ALTER only appends, so it never changes.</param>
/// <param name="Name">What queries call it: the alias, or else the path.</param>
public sealed record Field(int Number, string Name, FieldPath Path, FieldType Type)
{
    public bool IsSortable { get; init; }

    /// <summary>UNF: it sorts with regard to case.</summary>
    public bool IsUnnormalized { get; init; }

    public bool IsIndexed { get; init; } = true;

    public bool IsStemmed { get; init; } = true;

    public bool IsPhonetic { get; init; }

    public bool IsCaseSensitive { get; init; }

    /// <summary>Only shown: suffixes are found in any field.</summary>
    public bool HasSuffixTrie { get; init; }

    public bool IndexesEmpty { get; init; }

    public bool IndexesMissing { get; init; }

    public double Weight { get; init; } = 1;

    /// <summary>What stands between the tags of one value; null: a value is one tag.</summary>
    public byte? Separator { get; init; }

    public VectorOptions? Vector { get; init; }

    /// <summary>What CREATE TABLE said of the column behind its name; null for a field that it did not make.</summary>
    public string? Declaration { get; init; }

    /// <summary>A column of SQL of which a part knows nothing. Any value fits it.</summary>
    public bool IsOnlyDeclared => Declaration is not null && !IsIndexed && !IsKept;

    /// <summary>A part has its values, so that sorts and aggregates read no row.</summary>
    public bool IsKept => Type is FieldType.Tag or FieldType.Numeric or FieldType.Geo || (Type == FieldType.Text && IsSortable);
}
