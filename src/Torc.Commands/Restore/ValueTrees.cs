using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Paging;

namespace Torc.Commands.Restore;

/// <summary>
/// A large collection as trees of disk pages, the form in which a restore uploads it (<see cref="TreeNodesLoad"/> and
/// <see cref="PagedLoad"/>).
/// </summary>
/// <param name="Nodes">The nodes of its trees in any order, which are produced as they are enumerated.</param>
/// <param name="Manifest">Returns the row that points to the tree roots. Call it after enumerating the nodes.</param>
public sealed record ValueTrees(IEnumerable<byte[]> Nodes, Func<byte[]> Manifest)
{
    public static bool Supports(RowKind kind, ReadOnlySpan<byte> value) =>
        PagedValue.Supports(kind) && !(kind == RowKind.Hash && ElementReader.HasUnindexedExpiries(value));

    /// <summary>Converts a valid value that is in one piece.</summary>
    public static ValueTrees Of(RowKind kind, byte[] value)
    {
        int headerBytes = ValuePatch.HeaderBytesOf(kind, value);
        // The trees sort a hash or set by the hashes of its element names, which a flag in the header records.
        byte[] header = NameOrder.WithFlag(kind, value.AsSpan(0, headerBytes));
        var trees = new TreeConversion(kind, value, new PagingOptions().Shape);
        return new ValueTrees(Enumerate(), () => ManifestOf(kind, header, trees.Roots, value.Length - headerBytes));

        IEnumerable<byte[]> Enumerate()
        {
            while (trees.MoveNext())
                yield return trees.Bytes.ToArray();
        }
    }

    internal static byte[] ManifestOf(RowKind kind, byte[] header, TreeRoots roots, long contentBytes)
    {
        using ByteWriter summary = new(), manifest = new();
        RowWriter.Value(summary, new Version(1, 0), kind, header, expiryMs: 0);
        new ChunkManifest().WithCheckpoint(header, roots, journalBytes: 0).WriteManifest(manifest, summary.Written, contentBytes);
        return manifest.Written.ToArray();
    }
}
