using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>Helpers that open the stream at a key and store the changes to it.</summary>
internal static class StreamAccess
{
    /// <summary>
    /// Opens the key's stream, which is empty if the key does not exist. Writes an error and returns false if the key
    /// has another type.
    /// </summary>
    public static bool TryStream(this scoped in ReadContext context, out StreamView stream) =>
        TryStream(context.Row, context.IsLive, context.Reply, out stream);

    public static bool TryStream(this scoped in WriteContext context, out StreamView stream) =>
        TryStream(context.Row, context.IsLive, context.Reply, out stream);

    /// <summary>Applies an edit to the stream, keeping the key's expiry time.</summary>
    public static void Store(this ref WriteContext context, scoped StreamEdit edit)
    {
        using var patch = new ByteWriter();
        edit.WritePatch(patch);
        if (context.IsLive)
            context.Patch(RowKind.Stream, context.Row.ExpiryMs, patch.Written);
        else
            ValuePatch.Apply(RowKind.Stream, default, patch.Written, context.UpdateValue(RowKind.Stream));
    }

    private static bool TryStream(scoped in RowView row, bool isLive, ByteWriter reply, out StreamView stream)
    {
        bool isWrongType = isLive && row.Kind != RowKind.Stream;
        if (isWrongType)
            reply.Error(CommandErrors.WrongType);
        stream = isLive && !isWrongType ? new StreamView(row) : default;
        return !isWrongType;
    }
}
