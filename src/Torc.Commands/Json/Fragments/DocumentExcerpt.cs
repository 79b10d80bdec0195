using Torc.Core.Rows;
using Torc.Search.Json;

namespace Torc.Commands.Json.Fragments;

/// <summary>
/// Writes a fragmented document without most of the members that an index does not read. The index's paths select the
/// same values in the excerpt as in the document.
/// </summary>
internal sealed class DocumentExcerpt(FragmentTree fragments, ByteWriter to, int bytesMax)
{
    /// <summary>Returns false, with only a part of the excerpt written, if the buffer would exceed a size.</summary>
    /// <param name="row">The document.</param>
    /// <param name="parts">The values to include, each as the quoted member names that lead to it.</param>
    /// <param name="to">Receives the text.</param>
    /// <param name="bytesMax">The limit.</param>
    public static bool TryWrite(scoped in RowView row, IReadOnlyList<byte[][]> parts, ByteWriter to, int bytesMax)
    {
        using var list = FragmentList.Of(row);
        using var fragments = new FragmentTree(list, new JsonLimits());
        try
        {
            return new DocumentExcerpt(fragments, to, bytesMax).TryWrite(JsonTree.Root, [.. parts], depth: 0);
        }
        catch (JsonRefusalException)
        {
            return false;
        }
    }

    private bool TryWrite(int value, List<byte[][]> parts, int depth)
    {
        JsonTree tree = fragments.Values;
        if (!tree.IsReference(value))
        {
            to.Write(tree.Text(value));
            return to.Length <= bytesMax;
        }
        if (parts.Exists(names => names.Length == depth))
            return fragments.TryWriteText(value, to, bytesMax);
        to.WriteByte((byte)'{');
        foreach (IGrouping<byte[], byte[][]> group in parts.GroupBy(names => names[depth], BytesComparer.Instance))
        {
            int member = tree.Member(value, group.Key);
            if (member == JsonTree.None)
                continue;
            JsonText.WriteCommaIfNeeded(to);
            to.Write(tree.NameWithColon(member));
            if (!TryWrite(member, [.. group], depth + 1))
                return false;
        }
        to.WriteByte((byte)'}');
        return true;
    }
}
