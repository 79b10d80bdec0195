using System.Buffers.Binary;

namespace Torc.Node.Cluster.Messages;

/// <summary>Encodes a version for the wire: the timestamp and then the actor (the writer's ID), 8 bytes each.</summary>
internal static class VersionCodec
{
    public const int Bytes = 2 * sizeof(ulong);

    public static void WriteVersion(this ByteWriter to, Version version)
    {
        Write(to.GetSpan(Bytes), version);
        to.Advance(Bytes);
    }

    public static void Write(Span<byte> to, Version version)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(to, version.Stamp);
        BinaryPrimitives.WriteUInt64LittleEndian(to[sizeof(ulong)..], version.ActorValue);
    }

    public static Version Read(ReadOnlySpan<byte> from) => new(
        BinaryPrimitives.ReadUInt64LittleEndian(from), BinaryPrimitives.ReadUInt64LittleEndian(from[sizeof(ulong)..]));

    public static Version ReadVersion(this ref ByteReader reader)
    {
        ulong stamp = reader.ReadUInt64();
        ulong actor = reader.ReadUInt64();
        return new Version(stamp, actor);
    }
}
