using Torc.Commands.Sketches;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.BloomFilters;

/// <summary>
/// Helpers with which Bloom filter commands check the key's type and store changes. A failed check writes its error
/// reply.
/// </summary>
internal static class BloomAccess
{
    private const string MissingError = "ERR not found";

    public static bool HasFilter(this scoped in ReadContext context) => context.Holds(RowKind.Bloom, MissingError);

    public static bool HasFilter(this scoped in WriteContext context) => context.Holds(RowKind.Bloom, MissingError);

    public static void StoreChanges(ref WriteContext context, scoped in BloomRow row)
    {
        if (row.Blocks.ChangedBytes == 0)
            return;
        using var patch = new ByteWriter();
        row.WritePatch(patch);
        context.Patch(RowKind.Bloom, context.Row.ExpiryMs, patch.Written);
    }
}
