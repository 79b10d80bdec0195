using System.Diagnostics.CodeAnalysis;
using System.Text;
using Torc.Base;

namespace Torc.Platform.Data;

/// <summary>
/// Identifies the node that owns a data directory, and records its fixed parameters. Created once, and changed only by
/// <see cref="WithNextStart"/>, <see cref="WithEncryption"/>, <see cref="WithMap"/> and <see cref="ShardSwitch"/>.
/// The bytes (little-endian):
/// <code>
///   0  "TORCNODE"                      8   magic
///   8  format version                  4   1: created without a VOTE file; 2: current; 3: like 2, but logs may be
///                                          encrypted. Other versions are refused. 256 is added while the shard
///                                          count is being changed
///  12  birth                           4   random; the directory's identity in the cluster map
///  16  incarnation seed                4   random; regenerated at every start
///  20  start counter                   2   number of starts, modulo 65,536
///  22  shard count                     2
///  24  segment bytes                   8
///  32  first nodes                     4 + n   their sorted list, joined by commas (UTF-8)
///   .  cluster map                     4 + n   as Torc.Core encodes it; empty until the cluster formed
///   .  CRC-32C of everything above     4
/// </code>
/// </summary>
public sealed record Identity
{
    public const uint CurrentFormat = 2;

    /// <summary>
    /// The format of directories that may contain encrypted files. Older versions refuse it, because they would treat
    /// those files as missing.
    /// </summary>
    public const uint EncryptedFormat = 3;

    /// <summary>
    /// The format of directories that were created without a VOTE file, where a missing file can simply mean that the
    /// node never voted.
    /// </summary>
    private const uint FormatWithoutVote = 1;
    private const uint SwitchingFlag = 256;
    public const int BytesMax = 16 << 20;
    private static ReadOnlySpan<byte> Magic => "TORCNODE"u8;

    /// <summary>The directory's format version. It changes only when encryption is turned on or off.</summary>
    public uint Format { get; init; } = CurrentFormat;

    /// <summary>Whether the format guarantees that a VOTE file exists.</summary>
    public bool HasVoteFile => Format > FormatWithoutVote;

    /// <summary>A random ID chosen when the directory is created. It lets the cluster detect a wiped node.</summary>
    public required uint Birth { get; init; }

    public required uint IncarnationSeed { get; init; }

    /// <summary>The number of times that the node has started, including this start, modulo 65,536.</summary>
    public required ushort StartCounter { get; init; }

    public required ushort ShardCount { get; init; }

    /// <summary>
    /// Some folders may still hold the logs of the previous shard count. Older versions refuse such a directory.
    /// </summary>
    public bool IsSwitchingShards { get; init; }

    /// <summary>The size of a segment file in every shard's log.</summary>
    public required long SegmentBytes { get; init; }

    /// <summary>
    /// The original peer addresses of the nodes that created the cluster, sorted and comma-separated. Empty if this
    /// node joined later.
    /// </summary>
    public required string FirstNodes { get; init; }

    /// <summary>The newest cluster map the node held, encoded; empty before the cluster formed.</summary>
    public required ReadOnlyMemory<byte> Map { get; init; }

    /// <summary>
    /// A 48-bit number that is unique to this start of the node. It is part of every timestamp that the node issues.
    /// </summary>
    public ulong Incarnation => ((ulong)IncarnationSeed << 16) | StartCounter;

    /// <summary>
    /// Returns the identity for the next start. The incarnation needs both parts: the counter would repeat if the
    /// directory were restored to an earlier state, and the random seed could collide after many starts.
    /// </summary>
    public Identity WithNextStart(uint freshSeed) => this with { StartCounter = unchecked((ushort)(StartCounter + 1)), IncarnationSeed = freshSeed };

    public Identity WithEncryption(bool isInUse) => this with { Format = isInUse ? EncryptedFormat : Math.Min(Format, CurrentFormat) };

    public Identity WithMap(ReadOnlySpan<byte> map) => this with { Map = map.ToArray() };

    public void Encode(ByteWriter to)
    {
        int start = to.Length;
        to.Write(Magic);
        to.WriteUInt32(IsSwitchingShards ? Format | SwitchingFlag : Format);
        to.WriteUInt32(Birth);
        to.WriteUInt32(IncarnationSeed);
        to.WriteUInt16(StartCounter);
        to.WriteUInt16(ShardCount);
        to.WriteInt64(SegmentBytes);
        to.WriteBlob(Encoding.UTF8.GetBytes(FirstNodes));
        to.WriteBlob(Map.Span);
        to.WriteUInt32(Crc32C.Compute(to.Written[start..]));
    }

    /// <summary>
    /// Decodes an identity. Returns false, with the reason in <paramref name="problem"/>, if the bytes are invalid or
    /// in an unsupported format.
    /// </summary>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out Identity? identity, out string problem)
    {
        identity = null;
        var reader = new ByteReader(bytes);
        if (!reader.Take(Magic.Length).SequenceEqual(Magic))
        {
            problem = "it is not a Torc identity file";
            return false;
        }
        uint stored = reader.ReadUInt32();
        uint format = stored & ~SwitchingFlag;
        if (!reader.Failed && format is < FormatWithoutVote or > EncryptedFormat)
        {
            problem = $"it has data format {stored}, but this version of Torc reads only formats {FormatWithoutVote} "
                + $"to {EncryptedFormat}";
            return false;
        }
        var decoded = new Identity
        {
            Format = format,
            IsSwitchingShards = stored != format,
            Birth = reader.ReadUInt32(),
            IncarnationSeed = reader.ReadUInt32(),
            StartCounter = reader.ReadUInt16(),
            ShardCount = reader.ReadUInt16(),
            SegmentBytes = reader.ReadInt64(),
            FirstNodes = Encoding.UTF8.GetString(reader.ReadBlob()),
            Map = reader.ReadBlob().ToArray(),
        };
        int checkedBytes = bytes.Length - reader.Remaining;
        uint checksum = reader.ReadUInt32();
        bool isValid = reader.IsFullyRead && checksum == Crc32C.Compute(bytes[..checkedBytes]) && decoded.ShardCount > 0;
        problem = isValid ? "" : "its checksum does not match: the file is damaged";
        identity = isValid ? decoded : null;
        return isValid;
    }
}
