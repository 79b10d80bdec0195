using Torc.Core.Rows;

namespace Torc.Commands.TimeSeries.Samples;

/// <summary>
/// How a second sample with the same timestamp is handled. The numbers are stored and must not change.
/// </summary>
public enum DuplicatePolicy : byte
{
    Last = 0,
    First = 1,
    Min = 2,
    Max = 3,
    Sum = 4,
    Block = 5,
}

/// <param name="RetentionMs">
/// Samples expire when they are more than this much older than the newest sample. 0 keeps all samples.
/// </param>
/// <param name="ChunkBytes">
/// CHUNK_SIZE. Like <paramref name="IsUncompressed"/>, it affects only TS.INFO and dumps.
/// </param>
/// <param name="IgnoreMaxTimeDiffMs">
/// IGNORE: a sample is dropped if it follows the newest sample within this time, and its value differs by at most
/// <paramref name="IgnoreMaxValueDiff"/>.
/// </param>
internal readonly record struct SeriesSettings(
    long RetentionMs, int ChunkBytes, DuplicatePolicy Policy = default, bool IsUncompressed = false,
    long IgnoreMaxTimeDiffMs = 0, double IgnoreMaxValueDiff = 0)
{
    /// <summary>The settings of a new series whose command has no options.</summary>
    public static SeriesSettings DefaultOf(CommandOptions options) =>
        new(0, ChunkBytes: 4096, options.SeriesDuplicatePolicy);
}

/// <summary>
/// A series' metadata: its settings, labels and roll-up links. Numbers are varints, and strings are length-prefixed.
/// <code>
///  retention | sizes | policy u8 | uncompressed u8 | IGNORE's time difference | its value difference f64
///  | labels: one string of packed names and values | links (<see cref="SeriesLinks"/>)
/// </code>
/// The sizes have the chunk bytes in their low 32 bits, and <see cref="ClosedSamples"/> in their high 32 bits, which
/// earlier releases ignore.
/// </summary>
internal readonly ref struct SeriesHead
{
    public SeriesHead(ReadOnlySpan<byte> element)
    {
        var from = new ByteReader(element);
        long retentionMs = (long)Varint.Read(ref from);
        ulong sizes = Varint.Read(ref from);
        ClosedSamples = (uint)(sizes >> 32);
        Settings = new SeriesSettings(
            retentionMs, (int)sizes, (DuplicatePolicy)from.ReadByte(), from.ReadByte() != 0,
            (long)Varint.Read(ref from), BitConverter.UInt64BitsToDouble(from.ReadUInt64()));
        Labels = Varint.ReadBytes(ref from);
        Links = from.TakeRest();
        IsWellFormed = !from.Failed;
    }

    public SeriesSettings Settings { get; init; }

    /// <summary>
    /// The samples in all blocks but the last, or 0 if they are not counted. Leaving out the last block keeps most
    /// appends from changing the head.
    /// </summary>
    public uint ClosedSamples { get; init; }

    /// <summary>See <see cref="Torc.Commands.TimeSeries.Samples.Labels"/>.</summary>
    public ReadOnlySpan<byte> Labels { get; init; }

    public ReadOnlySpan<byte> Links { get; init; }

    public bool IsWellFormed { get; }

    public byte[] Encode()
    {
        using var to = new ByteWriter();
        Varint.Write(to, (ulong)Settings.RetentionMs);
        Varint.Write(to, (uint)Settings.ChunkBytes | ((ulong)ClosedSamples << 32));
        to.WriteByte((byte)Settings.Policy);
        to.WriteByte(Settings.IsUncompressed ? (byte)1 : (byte)0);
        Varint.Write(to, (ulong)Settings.IgnoreMaxTimeDiffMs);
        to.WriteUInt64(BitConverter.DoubleToUInt64Bits(Settings.IgnoreMaxValueDiff));
        ElementWriter.WriteBytes(to, Labels);
        to.Write(Links);
        return to.Written.ToArray();
    }
}
