using Torc.Search.Definitions;
using Torc.Search.Documents;

namespace Torc.Search.Aggregates.Plans;

internal enum SourceKind : byte
{
    /// <summary>The first value of a NUMERIC field, read from the index.</summary>
    Number,

    /// <summary>The first value of any other field whose values are stored in the index.</summary>
    Text,

    /// <summary>
    /// Like Text, but in lowercase. RediSearch returns this for a SORTABLE hash field unless the query has a LOAD for
    /// it.
    /// </summary>
    LowerText,
    Key,
    Score,
    Distance,

    /// <summary>
    /// The upper half of the document's 64-bit write timestamp, which is split because a double cannot hold it exactly.
    /// </summary>
    TimestampHigh,
    TimestampLow,

    /// <summary>
    /// A value from the document, for use in computations. This kind and the following ones must read the stored
    /// document.
    /// </summary>
    Path,

    /// <summary>A value from the document, formatted for the reply according to the query's DIALECT.</summary>
    FormattedPath,

    /// <summary>All fields of the document, as a list of alternating names and values (<c>LOAD *</c>).</summary>
    AllFields,
}

/// <summary>Describes how one slot of an aggregation row is filled from a document.</summary>
internal sealed record Source(int Slot, SourceKind Kind, Field? Field = null, FieldPath? Path = null, int DistanceIndex = 0)
{
    public bool NeedsDocument => Kind >= SourceKind.Path;
}
