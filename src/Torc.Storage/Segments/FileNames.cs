using System.Globalization;
using Torc.Storage.Disk;

namespace Torc.Storage.Segments;

/// <summary>The kind of a file in a shard's directory, as derived from its name.</summary>
internal enum FileRole
{
    Unknown,

    /// <summary><c>segment-SEQUENCE.torc</c>: a part of the log.</summary>
    Segment,

    /// <summary><c>hint-SEQUENCE.torc</c>: the index of a sealed segment. It can be rebuilt from the segment.</summary>
    Hint,

    /// <summary><c>spare-NUMBER.torc</c>: a preallocated file for a future segment. Its content is ignored.</summary>
    Spare,

    /// <summary>
    /// <c>roster.torc</c>, the list of segments, or its temporary replacement. See <see cref="SegmentManifest"/>.
    /// </summary>
    Manifest,

    /// <summary><c>reached.torc</c>, which records the durable offset. See <see cref="DurableOffsetFile"/>.</summary>
    DurableOffset,
}

/// <summary>
/// Formats and parses file names. A name consists of a role and 16 hexadecimal digits, so that names sort in log order.
/// </summary>
internal static class FileNames
{
    private const string SegmentPrefix = "segment-", HintPrefix = "hint-", SparePrefix = "spare-", Suffix = ".torc";
    private const int Digits = 16;

    public static string Segment(long sequence) => Name(SegmentPrefix, sequence);

    /// <summary>Whether this is the segment's name on disk, where encryption adds a key ID and a salt.</summary>
    public static bool IsStoredSegment(string name, long sequence) =>
        name == Segment(sequence)
        || (name.Split('.') is [var stem, _, _, var suffix] && $"{stem}.{suffix}" == Segment(sequence));

    public static string Hint(long sequence) => Name(HintPrefix, sequence);

    public static string Spare(long number) => Name(SparePrefix, number);

    public static FileRole Parse(string name, out long number)
    {
        if (TryParse(name, SegmentPrefix, out number))
            return FileRole.Segment;
        if (TryParse(name, HintPrefix, out number))
            return FileRole.Hint;
        if (TryParse(name, SparePrefix, out number))
            return FileRole.Spare;
        if (name == DurableOffsetFile.FileName)
            return FileRole.DurableOffset;
        return name == SegmentManifest.FileName || name == ReplacedFile.TemporaryNameOf(SegmentManifest.FileName) ? FileRole.Manifest : FileRole.Unknown;
    }

    private static string Name(string prefix, long number) =>
        prefix + number.ToString("x16", CultureInfo.InvariantCulture) + Suffix;

    private static bool TryParse(string name, string prefix, out long number)
    {
        number = 0;
        return name.Length == prefix.Length + Digits + Suffix.Length
            && name.StartsWith(prefix, StringComparison.Ordinal) && name.EndsWith(Suffix, StringComparison.Ordinal)
            && long.TryParse(name.AsSpan(prefix.Length, Digits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number)
            && number > 0 && Name(prefix, number) == name;
    }
}
