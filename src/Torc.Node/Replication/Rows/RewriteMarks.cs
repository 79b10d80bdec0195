using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// A read that finds an incomplete write, or a command that changes nothing, may write the row again under a new
/// version. Such a row is marked with the version of the last write that did change it, so that WATCH can ignore the
/// rewrite. Comparing values instead would miss a key that was changed and changed back. A write is incomplete if it
/// has reached only some replicas. A row that fills its log record has no room for a mark, so its rewrite counts as a
/// change, which is safe.
/// </summary>
/// <remarks>
/// A row has a list of the requests applied to it, each with a node ID, a number and a reply
/// (<see cref="RowRequestIds"/>). The mark is an entry with a reserved node ID, so earlier releases can read the row.
/// They may copy it into later versions of the row, so it names the version that it is for. Sizes are in bytes:
/// <code>
/// node 0xFFFD | timestamp of the rewrite u64 | length 32 | version of the rewrite 16 | version of the last change 16
/// </code>
/// </remarks>
internal static class RewriteMarks
{
    private const ushort Node = RequestId.PlainWriteNode - 1; // 0xFFFD, just below the other reserved node IDs

    public static bool IsMark(in RowRequestEntry entry) => entry.Id.Node == Node;

    public static bool IsMarkFor(Version version, in RowRequestEntry entry) =>
        IsMark(entry) && new ByteReader(entry.Reply) is var reader && reader.ReadVersion() == version;

    /// <summary>Appends a mark to the request IDs of a rewritten row.</summary>
    public static void Write(ByteWriter requestIds, Version rewrite, Version lastChange)
    {
        using var versions = new ByteWriter();
        versions.WriteVersion(rewrite);
        versions.WriteVersion(lastChange);
        RowRequestIds.Write(requestIds, new RowRequestEntry(new RequestId(Node, rewrite.Stamp), 0, versions.Written));
    }

    /// <summary>The version of the last write that changed a row.</summary>
    public static Version LastChangeOf(in RowView row) => LastChangeOf(row.MaxVersion, row.RequestIds);

    public static Version LastChangeOf(Version version, ReadOnlySpan<byte> requestIds)
    {
        while (RowRequestIds.TryRead(ref requestIds, out RowRequestEntry entry))
        {
            var reader = new ByteReader(entry.Reply);
            if (IsMark(entry) && reader.ReadVersion() == version)
                return reader.ReadVersion();
        }
        return version;
    }
}
