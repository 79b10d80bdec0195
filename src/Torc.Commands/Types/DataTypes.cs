using System.Text;
using Torc.Commands.Arrays;
using Torc.Commands.BloomFilters;
using Torc.Commands.Hashes;
using Torc.Commands.Json;
using Torc.Commands.Lists;
using Torc.Commands.Sets;
using Torc.Commands.Sketches.CountMin;
using Torc.Commands.Sketches.CuckooFilters;
using Torc.Commands.Sketches.TDigests;
using Torc.Commands.Sketches.TopK;
using Torc.Commands.SortedSets;
using Torc.Commands.Streams;
using Torc.Commands.Strings;
using Torc.Commands.Suggestions;
using Torc.Commands.TimeSeries;
using Torc.Commands.VectorSets;
using Torc.Core.Rows;

namespace Torc.Commands.Types;

/// <summary>The registry of data types.</summary>
internal static class DataTypes
{
    /// <summary>What TYPE returns for a key that does not exist.</summary>
    private const string NoneName = "none";

    public static IReadOnlyList<DataType> All { get; } =
    [
        new StringType(), new HashType(), new SetType(), new SortedSetType(), new ListType(), new StreamType(),
        new JsonDocumentType(), new FragmentedJsonType(), new SuggestionsType(), new SeriesType(), new BloomType(),
        new CuckooType(), new CountMinType(), new TopKType(), new TDigestType(),
        new ArrayType(),
        new VectorSetType(),
    ];

    private static readonly DataType?[] ByKind =
        [.. Enum.GetValues<RowKind>().Select(static kind => All.SingleOrDefault(type => type.Kind == kind))];

    /// <summary>
    /// Returns null for <see cref="RowKind.None"/>, and for internal kinds that are never the type of a key, such as
    /// <see cref="RowKind.Counter"/>.
    /// </summary>
    public static DataType? Find(RowKind kind) => ByKind[(int)kind];

    /// <summary>Finds a type, in its first form, by the name that TYPE returns in any letter case.</summary>
    public static DataType? Find(ReadOnlySpan<byte> name)
    {
        foreach (DataType type in All)
        {
            if (Ascii.EqualsIgnoreCase(name, type.Name))
                return type;
        }
        return null;
    }

    /// <summary>The type of a row that has a value.</summary>
    public static DataType Of(RowKind kind) => Find(kind) ?? throw new InvariantException($"{kind} is not a data type");

    public static string NameOf(RowKind kind) => Find(kind)?.Name ?? NoneName;
}
