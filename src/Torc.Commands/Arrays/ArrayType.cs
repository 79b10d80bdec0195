using Torc.Commands.Dumps;
using Torc.Commands.Types;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Arrays;

/// <summary>A sparse array, which is stored as <see cref="ArrayElement"/> describes.</summary>
internal sealed class ArrayType() : DataType(RowKind.Array, "array")
{
    public override IReadOnlyList<DumpType> DumpTypes { get; } = [DumpType.Array];

    public override ReadOnlySpan<byte> EncodingOf(scoped in RowView row, long wallMs) => "sliced-array"u8;

    public override ushort Dump(ByteWriter to, ReadOnlySpan<byte> value, long wallMs)
    {
        var elements = new ElementReader(Kind, value, 0);
        to.WriteByte((byte)DumpType.Array);
        DumpWriter.Number(to, (ulong)(elements.Remaining - 1));
        ArrayDump.WriteAll(to, value[elements.NextOffset..]);
        return ArrayDump.RdbVersion;
    }

    public override bool TryLoad(ref DumpReader dump, DumpType type, ByteWriter value)
    {
        int count = dump.Count();
        ElementWriter.WriteHeader(value, count + 1);
        return count > 0 && ArrayDump.TryReadHead(ref dump, value)
            && new ArrayDump().TryReadElements(ref dump, count, value) && dump.IsComplete;
    }

    public override bool CheckClusterLevel(Request request, ReadOnlySpan<byte> value, ByteWriter reply) =>
        Redis8Options.CheckClusterLevel(request, "restoring an array", reply, ClusterLevel.Redis8Types);

    public override bool CheckClusterLevelOfHeader(Request request, ReadOnlySpan<byte> header, ByteWriter reply) =>
        CheckClusterLevel(request, value: [], reply);

    public override bool CheckClusterLevelOfDump(Request request, ReadOnlySpan<byte> payload, ByteWriter reply) =>
        CheckClusterLevel(request, value: [], reply);

    public override bool IsValid(ReadOnlyMemory<byte> value)
    {
        var audit = new ArrayAudit();
        return base.IsValid(value)
            && audit.TryAccept(value[ValuePatch.HeaderBytesOf(Kind, value.Span)..], isSide: false) && audit.TryEnd();
    }

    /// <summary>Writes the reply of ARSCAN.</summary>
    public override void WriteValue(ByteWriter to, scoped in RowView row, long wallMs, RespProtocol protocol)
    {
        var elements = new ElementReader(row, wallMs);
        elements.MoveNext(); // the head
        to.ArrayHeader(elements.Remaining);
        while (elements.MoveNext())
            RangeReply.WriteElement(to, RangeShape.Pairs, new ArrayElement(elements.Name), protocol);
    }
}
