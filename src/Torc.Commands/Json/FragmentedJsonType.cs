using Torc.Commands.Json.Fragments;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>A large JSON document, which is stored in fragments, but is dumped and shown as compact text.</summary>
internal sealed class FragmentedJsonType() : JsonDocumentType(RowKind.JsonFragments)
{
    /// <summary>Appends a row's text. Returns false, with a part written, if the buffer would exceed a size.</summary>
    public static bool TryWriteText(scoped in RowView row, ByteWriter to, int bytesMax)
    {
        using var list = FragmentList.Of(row);
        return FragmentText.TryWrite(list, 0, list.Count, to, bytesMax);
    }

    /// <summary>Like the other overload, for a value in one piece, with the limit for any text.</summary>
    public static bool TryWriteText(ReadOnlySpan<byte> value, ByteWriter to)
    {
        using var list = new FragmentList(new StoredFragments(value));
        return FragmentText.TryWrite(list, 0, list.Count, to, JsonLimits.TextBytesMax);
    }

    /// <summary>
    /// Appends the text of a row within <see cref="FullValueLimit.BytesMax"/>. Escapes make it at most six times as
    /// long, which is within the limit for any text.
    /// </summary>
    public static void WriteText(scoped in RowView row, ByteWriter to)
    {
        bool isWritten = TryWriteText(row, to, JsonLimits.TextBytesMax);
        Check.That(isWritten);
    }

    public override bool IsValid(ReadOnlyMemory<byte> value) => FragmentAudit.IsValid(value);

    public override bool MayBeChunked(ReadOnlySpan<byte> value) => true;

    public override bool CheckClusterLevel(Request request, ReadOnlySpan<byte> value, ByteWriter reply) =>
        CheckClusterLevelOfHeader(request, value, reply);

    public override bool CheckClusterLevelOfHeader(Request request, ReadOnlySpan<byte> header, ByteWriter reply)
    {
        if (request.Session?.View.Map is not { Level: < ClusterLevel.JsonFragments } map)
            return true;
        reply.LimitError($"ERR restoring a large JSON document requires cluster level {ClusterLevel.JsonFragments}, "
            + $"but the cluster is at level {map.Level}; upgrade all nodes or raise cluster-level-max");
        return false;
    }

    public override void WriteValue(ByteWriter to, scoped in RowView row, long wallMs, RespProtocol protocol)
    {
        using var text = new ByteWriter();
        WriteText(row, text);
        to.Bulk(text.Written);
    }

    protected override void DumpItems(
        ByteWriter to, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int convertedBytesMax)
    {
        using var text = new ByteWriter();
        using var list = new FragmentList(new StoredFragments(value));
        bool isWritten = FragmentText.TryWrite(list, 0, list.Count, text, Array.MaxLength);
        Check.That(isWritten);
        base.DumpItems(to, key, text.Written, convertedBytesMax);
    }
}
