using Torc.Search.Definitions;
using Torc.Search.Documents;

namespace Torc.Search.Aggregates.Plans;

internal enum SourceKind : byte
{
    /// <summary>The first value of a NUMERIC field, from the part.</summary>
    Number,

    /// <summary>The first value of another field that the part keeps.</summary>
    Text,

    /// <summary>The same in lower case: what RediSearch has of a SORTABLE field of a hash, unless it is loaded.</summary>
    LowerText,
    Key,
    Score,
    Distance,

    /// <summary>The halves of the document's stamp: a number has no room for all of it.</summary>
    StampHigh,
    StampLow,

    /// <summary>A value from the document, to compute with. It and those below need the row.</summary>
    Path,

    /// <summary>A value from the document, as a reply shows it in the query's dialect.</summary>
    Shown,

    /// <summary>The names and values of the document in turn, as a list.</summary>
    Everything,
}

/// <summary>Where a slot gets its value from when a document becomes a row.</summary>
internal sealed record Source(int Slot, SourceKind Kind, Field? Field = null, FieldPath? Path = null, int Distance = 0)
{
    public bool NeedsRow => Kind >= SourceKind.Path;
}
