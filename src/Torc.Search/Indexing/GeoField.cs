using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>The index of a GEO field. It parses <c>longitude,latitude</c> points into two numeric columns.</summary>
internal sealed class GeoField : FieldIndex
{
    public GeoField(Field field, ulong seed)
        : base(field) => OriginalTexts = new StoredTexts(seed);

    public DoubleColumn Longitudes { get; } = new();

    public DoubleColumn Latitudes { get; } = new();

    public override long Bytes => DocumentsWithValue.Count * 16L + Longitudes.Bytes + Latitudes.Bytes + OriginalTexts!.Bytes;

    public override string ExpectedFormat => "a longitude and a latitude, separated by a comma";

    public override bool TrySet(int id, ReadOnlySpan<byte> values, IndexingContext context)
    {
        context.Numbers.Clear();
        context.Latitudes.Clear();
        for (var reader = new ByteReader(values); reader.Remaining > 0;)
        {
            ReadOnlySpan<byte> point = reader.ReadBlob().Trim(" \""u8);
            int separator = point.IndexOfAny(", "u8);
            if (separator < 0 || !NumericField.TryParse(point[..separator], out double longitude) || Math.Abs(longitude) > 180
                || !NumericField.TryParse(point[separator..].TrimStart(", "u8), out double latitude) || Math.Abs(latitude) > 90)
                return false;
            context.Numbers.Add(longitude);
            context.Latitudes.Add(latitude);
        }
        Longitudes.Set(id, CollectionsMarshal.AsSpan(context.Numbers));
        Latitudes.Set(id, CollectionsMarshal.AsSpan(context.Latitudes));
        OriginalTexts!.Set(id, values, context.Terms);
        return true;
    }
}
