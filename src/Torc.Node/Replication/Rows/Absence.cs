using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.TombstoneGc;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// The known history of a key that does not exist. WATCH compares two of these to detect a key that was created and
/// deleted in between. The encoding, with sizes in bytes, is:
/// <code>
/// last write 16 | watermark 16
/// </code>
/// </summary>
/// <param name="LastWrite">The version of the key's tombstone or expired row, or none.</param>
/// <param name="Watermark">A flush or tombstone collection may have erased writes up to this version.</param>
internal readonly record struct Absence(Version LastWrite, Version Watermark)
{
    private const int EncodedBytes = 32;

    /// <summary>Every later write of the key has a higher version.</summary>
    public Version Newest => Version.Max(LastWrite, Watermark);

    public static Absence Of(
        FlushWatermarks flushes, GcWatermarks watermarks, byte keyspace, ushort partition, in RowView row)
    {
        Version flushed = flushes.Of(keyspace, partition).Version;
        ulong collected = watermarks.InEffect(partition);
        return new Absence(
            row.MaxVersion > flushed ? row.MaxVersion : Version.None,
            collected == 0 ? flushed : Version.Max(flushed, GcWatermarks.VersionOf(collected)));
    }

    /// <summary>
    /// Decodes an absence. Nodes of earlier releases send no bytes, which decode as a key without history.
    /// </summary>
    public static Absence Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        return bytes.Length < EncodedBytes ? default : new Absence(reader.ReadVersion(), reader.ReadVersion());
    }

    public byte[] Encode()
    {
        using var bytes = new ByteWriter(EncodedBytes);
        bytes.WriteVersion(LastWrite);
        bytes.WriteVersion(Watermark);
        return bytes.Written.ToArray();
    }
}
