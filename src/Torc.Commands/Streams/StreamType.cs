using Torc.Commands.Dumps;
using Torc.Commands.Types;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Streams;

internal sealed class StreamType() : DataType(RowKind.Stream, "stream")
{
    /// <summary>
    /// The RDB versions of Redis 7.0, of 8.6 (which added idempotent producers), and of 8.8 (which added entries
    /// released by XNACK).
    /// </summary>
    private const ushort StreamDumpVersion = 10, ProducersDumpVersion = 13, ReleasedDumpVersion = 14;

    public override IReadOnlyList<DumpType> DumpTypes { get; } =
    [
        DumpType.Stream, DumpType.OldStream, DumpType.StreamWithActivity, DumpType.StreamWithProducers,
        DumpType.StreamWithReleased,
    ];

    public override ReadOnlySpan<byte> EncodingOf(scoped in RowView row, long wallMs) => "stream"u8;

    /// <summary>The oldest RDB version that has a type.</summary>
    public static ushort VersionOf(DumpType type) => type switch
    {
        DumpType.StreamWithReleased => ReleasedDumpVersion,
        DumpType.StreamWithProducers => ProducersDumpVersion,
        _ => StreamDumpVersion,
    };

    public override ushort Dump(ByteWriter to, ReadOnlySpan<byte> value, long wallMs) =>
        VersionOf(StreamDump.Write(to, value, wallMs));

    public override bool TryLoad(ref DumpReader dump, DumpType type, ByteWriter value) =>
        StreamDump.TryRead(ref dump, type, value);

    public override bool CheckClusterLevelOfHeader(Request request, ReadOnlySpan<byte> header, ByteWriter reply)
    {
        if (request.Session?.View.Map is not { Level: < ClusterLevel.PendingBlocks } map
            || !new StreamHeader(header).HasPendingBlocks)
            return true;
        reply.LimitError("ERR restoring a stream with many pending entries requires cluster level "
            + $"{ClusterLevel.PendingBlocks}, but the cluster is at level {map.Level}; upgrade all nodes or raise "
            + "cluster-level-max");
        return false;
    }

    public override bool CheckClusterLevel(Request request, ReadOnlySpan<byte> value, ByteWriter reply) =>
        CheckClusterLevelOfHeader(request, value, reply) && (!new StreamView(value).UsesRedis8Format()
        || Redis8Options.CheckClusterLevel(request, "restoring a stream that has used XNACK or idempotency", reply));

    public override bool CheckClusterLevelOfDump(Request request, ReadOnlySpan<byte> payload, ByteWriter reply) =>
        (DumpType)payload[0] is not (DumpType.StreamWithProducers or DumpType.StreamWithReleased)
        || Redis8Options.CheckClusterLevel(request, "restoring a stream from Redis 8.6 or later", reply);
}
