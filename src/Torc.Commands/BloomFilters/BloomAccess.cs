using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.BloomFilters;

/// <summary>
/// Helpers with which Bloom filter commands check the key's type and store changes. A failed check writes its error
/// reply.
/// </summary>
internal static class BloomAccess
{
    public static bool HasFilter(this scoped in ReadContext context) =>
        IsFilter(context.IsLive, context.Row.Kind, context.Reply);

    /// <summary>If a large filter cannot be edited in place, it must also be small enough to rewrite whole.</summary>
    public static bool HasFilter(this scoped in WriteContext context) =>
        IsFilter(context.IsLive, context.Row.Kind, context.Reply)
        && (context.AllowsEdits || FullValueLimit.Fits(context.Row, context.Reply));

    public static void StoreChanges(ref WriteContext context, scoped in BloomRow row)
    {
        if (row.ChangedBytes == 0)
            return;
        using var patch = new ByteWriter();
        row.WritePatch(patch);
        context.Patch(RowKind.Bloom, context.Row.ExpiryMs, patch.Written);
    }

    private static bool IsFilter(bool isLive, RowKind kind, ByteWriter reply)
    {
        bool isFilter = isLive && kind == RowKind.Bloom;
        if (!isFilter)
            reply.Error(isLive ? CommandErrors.WrongType : "ERR not found"u8);
        return isFilter;
    }
}
