using Torc.Commands.Dumps;
using Torc.Commands.Types;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts.Mapping;
using Torc.Search.Definitions;

namespace Torc.Commands.Hashes;

internal sealed class HashType() : CollectionType(RowKind.Hash, "hash",
[
    DumpType.Hash, DumpType.ZipListHash, DumpType.ListPackHash, DumpType.HashWithTtls,
    DumpType.ListPackHashWithTtls, DumpType.ZipMap, DumpType.ValkeyHashWithTtls,
])
{
    /// <summary>The RDB version of Redis 7.4, which introduced field expiry.</summary>
    public const ushort FieldExpiryDumpVersion = 12;

    public override DocumentKind? IndexedAs => DocumentKind.Hash;

    public override MappedKind? MapReduceKind => MappedKind.Hash;

    public override ReadOnlySpan<byte> EncodingOf(scoped in RowView row, long wallMs) =>
        FitsListpack(row, wallMs) ? "listpack"u8 : "hashtable"u8;

    public override ushort Dump(ByteWriter to, ReadOnlySpan<byte> value, long wallMs)
    {
        if (ElementDump.EarliestExpiry(new ElementReader(Kind, value, wallMs)) == 0)
            return base.Dump(to, value, wallMs);
        to.WriteByte((byte)DumpType.HashWithTtls);
        ElementDump.Write(to, Kind, value, wallMs);
        return FieldExpiryDumpVersion;
    }

    public override bool MayBeChunked(ReadOnlySpan<byte> value) => !ElementReader.HasUnindexedExpiries(value);

    public override bool CheckClusterLevel(Request request, ReadOnlySpan<byte> value, ByteWriter reply) =>
        CheckClusterLevelOfHeader(request, value, reply);

    public override bool CheckClusterLevelOfHeader(Request request, ReadOnlySpan<byte> header, ByteWriter reply)
    {
        if (!HashHeader.Read(header).IsIndexed
            || request.Session?.View.Map is not { Level: < ClusterLevel.IndexedFieldTtls } map)
            return true;
        reply.LimitError("ERR restoring a large hash with field TTLs requires cluster level "
            + $"{ClusterLevel.IndexedFieldTtls}, but the cluster is at level {map.Level}; upgrade all nodes or raise "
            + "cluster-level-max");
        return false;
    }

    public override void WriteValue(ByteWriter to, scoped in RowView row, long wallMs, RespProtocol protocol)
    {
        var elements = new ElementReader(row, wallMs);
        to.MapHeader(elements.Count(), protocol);
        while (elements.MoveNext())
        {
            to.Bulk(elements.Name);
            to.Bulk(elements.Value);
        }
    }
}
