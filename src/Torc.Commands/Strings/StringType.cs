using Torc.Commands.Dumps;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts.Mapping;
using Torc.Search.Definitions;

namespace Torc.Commands.Strings;

internal sealed class StringType() : DataType(RowKind.String, "string")
{
    /// <summary>The longest string that Redis stores in its embstr encoding.</summary>
    private const int EmbeddedBytesMax = 44;

    public override IReadOnlyList<DumpType> DumpTypes { get; } = [DumpType.String];

    public override DocumentKind? IndexedAs => DocumentKind.String;

    public override MappedKind? MapReduceKind => MappedKind.String;

    public override ReadOnlySpan<byte> EncodingOf(scoped in RowView row, long wallMs) =>
        row.ValueLength > EmbeddedBytesMax ? "raw"u8 : ArgumentText.TryInteger(row.Value, out _) ? "int"u8 : "embstr"u8;

    public override ushort Dump(ByteWriter to, ReadOnlySpan<byte> value, long wallMs)
    {
        to.WriteByte((byte)DumpType.String);
        DumpWriter.Text(to, value);
        return Redis5DumpVersion;
    }

    public override bool TryLoad(ref DumpReader dump, DumpType type, ByteWriter value)
    {
        value.Write(dump.Text());
        return !dump.Failed && dump.IsComplete;
    }

    public override bool IsValid(ReadOnlyMemory<byte> value) => true;

    public override void WriteValue(ByteWriter to, scoped in RowView row, long wallMs, RespProtocol protocol) =>
        to.Bulk(row.Value);
}
