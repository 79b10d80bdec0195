using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Running;

namespace Torc.Search.Requests;

/// <summary>Sets the contents of a hit. After <see cref="DocumentRead.Pending"/>, it is called again.</summary>
internal delegate DocumentRead HitLoader(Hit hit, Matches matches);

/// <summary>A matching document that is a candidate for the requested page of FT.SEARCH results.</summary>
internal sealed class Hit
{
    private const int OverheadBytes = 200;

    /// <summary>The document's ID in the shard's local index. It is not serialized.</summary>
    public int Id { get; set; }

    public byte[] Key { get; set; } = [];

    public DocumentVersion Version { get; set; }

    /// <summary>
    /// The numeric sort key: a score, distance or field value. It is 0 when sorting by <see cref="SortText"/>, and NaN if
    /// the sort value is missing.
    /// </summary>
    public double SortNumber { get; set; }

    public byte[]? SortText { get; set; }

    /// <summary>The distance to the KNN query vector.</summary>
    public double Distance { get; set; }

    /// <summary>The document score, length and term frequencies from which the final score is computed.</summary>
    public float[] ScoreInputs { get; set; } = [];

    public byte[]? Payload { get; set; }

    /// <summary>
    /// The fields to return, as alternating length-prefixed names and values, or the bytes that a
    /// <see cref="HitLoader"/> has stored.
    /// </summary>
    public byte[] FieldPairs { get; set; } = [];

    public long Bytes => OverheadBytes + Key.Length + (SortText?.Length ?? 0) + ScoreInputs.Length * 4 + (Payload?.Length ?? 0) + FieldPairs.Length;

    public static Hit Decode(ref ByteReader reader) => new()
    {
        Key = reader.ReadBlob().ToArray(),
        Version = new DocumentVersion(reader.ReadUInt64(), reader.ReadUInt64()),
        SortNumber = BitConverter.UInt64BitsToDouble(reader.ReadUInt64()),
        Distance = BitConverter.UInt64BitsToDouble(reader.ReadUInt64()),
        SortText = reader.ReadByte() == 0 ? null : reader.ReadBlob().ToArray(),
        Payload = reader.ReadByte() == 0 ? null : reader.ReadBlob().ToArray(),
        ScoreInputs = MemoryMarshal.Cast<byte, float>(reader.ReadBlob()).ToArray(),
        FieldPairs = reader.ReadBlob().ToArray(),
    };

    public void Encode(ByteWriter to)
    {
        to.WriteBlob(Key);
        to.WriteUInt64(Version.High);
        to.WriteUInt64(Version.Low);
        to.WriteUInt64(BitConverter.DoubleToUInt64Bits(SortNumber));
        to.WriteUInt64(BitConverter.DoubleToUInt64Bits(Distance));
        WriteIfAny(SortText, to);
        WriteIfAny(Payload, to);
        to.WriteBlob(MemoryMarshal.AsBytes(ScoreInputs.AsSpan()));
        to.WriteBlob(FieldPairs);
    }

    private static void WriteIfAny(byte[]? bytes, ByteWriter to)
    {
        to.WriteByte(bytes is null ? (byte)0 : (byte)1);
        if (bytes is not null)
            to.WriteBlob(bytes);
    }
}

/// <summary>
/// The order of search results. Missing values come last in both directions. Ties are broken by version, which reflects
/// write order, and then by key.
/// </summary>
internal sealed class HitOrder(bool isDescending) : IComparer<Hit>
{
    public bool IsDescending { get; } = isDescending;

    public static int CompareTies(Hit x, Hit y) => x.Version.CompareTo(y.Version) is int order and not 0 ? order : x.Key.AsSpan().SequenceCompareTo(y.Key);

    public int Compare(Hit? x, Hit? y) => CompareValues(x!.SortNumber, x.SortText, y!) is int order and not 0 ? order : CompareTies(x, y!);

    public int CompareValues(double number, ReadOnlySpan<byte> text, Hit other)
    {
        if (double.IsNaN(number) || double.IsNaN(other.SortNumber))
            return double.IsNaN(number).CompareTo(double.IsNaN(other.SortNumber));
        int order = other.SortText is null ? number.CompareTo(other.SortNumber) : text.SequenceCompareTo(other.SortText);
        return IsDescending ? -order : order;
    }
}
