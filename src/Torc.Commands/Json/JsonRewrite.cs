using System.Runtime.InteropServices;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>Writes the replacement for a selected value.</summary>
internal delegate void ValueChange(JsonRewrite rewrite, int value);

/// <summary>
/// Rewrites a JSON document, replacing selected values and copying the rest. Values are identified by their index in
/// the parsed tree. A value is changed once even if it was selected several times. A selected value inside another is
/// changed only if the outer change keeps it.
/// </summary>
internal sealed class JsonRewrite
{
    private readonly JsonTree _tree;
    private readonly List<int> _chosen;
    private readonly ValueChange? _change;

    private JsonRewrite(JsonTree tree, List<int> chosen, ValueChange? change, ByteWriter to) => (_tree, _chosen, _change, Output) = (tree, chosen, change, to);

    public ByteWriter Output { get; }

    /// <summary>The number of values that were changed or removed.</summary>
    private int Changed { get; set; }

    /// <summary>Rewrites the document, and returns the number of changed values.</summary>
    /// <param name="tree">The document.</param>
    /// <param name="chosen">The selected values, in any order.</param>
    /// <param name="change">
    /// Writes each replacement. If null, the selected values are removed, and must not include the root.
    /// </param>
    /// <param name="addedDepth">The nesting depth of any inserted JSON.</param>
    /// <param name="to">An empty buffer that receives the new document.</param>
    public static int Run(JsonTree tree, IEnumerable<int> chosen, ValueChange? change, int addedDepth, ByteWriter to)
    {
        var rewrite = new JsonRewrite(tree, [.. chosen], change, to);
        rewrite._chosen.Sort();
        rewrite.Value(JsonTree.Root);
        if (addedDepth > 0 && tree.Depth + addedDepth > JsonLimits.DepthMax)
        {
            using var rewritten = new JsonTree(to.Written, new JsonLimits());
            if (rewritten.Depth > JsonLimits.DepthMax)
                throw JsonLimits.TooDeep;
        }
        return rewrite.Changed;
    }

    /// <summary>Copies an object member or array element, applying any changes to it or its descendants.</summary>
    public void CopyChild(int child)
    {
        if (_change is null && IsChosen(child))
        {
            Changed++;
            return;
        }
        Add(_tree.NameWithColon(child));
        Value(child);
    }

    /// <summary>Appends the start of a member or element, preceded by a comma if needed.</summary>
    public void Add(ReadOnlySpan<byte> text)
    {
        JsonText.WriteCommaIfNeeded(Output);
        Output.Write(text);
    }

    /// <summary>Copies an array or object without its closing bracket, so that the caller can append to it.</summary>
    public void CopyUnclosed(int value)
    {
        if (!HasChosenInside(value))
        {
            Output.Write(_tree.Text(value)[..^1]);
            return;
        }
        Output.WriteByte(_tree.Text(value)[0]);
        foreach (int child in _tree.Children(value))
            CopyChild(child);
    }

    /// <summary>
    /// Applies a JSON merge patch (RFC 7396). An object patch is merged member by member, and a null member deletes.
    /// Any other patch replaces the value.
    /// </summary>
    /// <param name="value">The target value, or <see cref="JsonTree.None"/> if it does not exist yet.</param>
    /// <param name="patches">The parsed patch document.</param>
    /// <param name="patch">The value in the patch document to apply.</param>
    public void Merge(int value, JsonTree patches, int patch)
    {
        if (patches.TypeOf(patch) != JsonType.Object)
        {
            Output.Write(patches.Text(patch));
            return;
        }
        OrderedDictionary<string, int> wanted = patches.MembersByName(patch);
        Output.WriteByte((byte)'{');
        foreach (int member in value != JsonTree.None && _tree.TypeOf(value) == JsonType.Object ? _tree.ListChildren(value) : [])
        {
            if (wanted.TryGetValue(_tree.KeyOf(member), out int inner, out int index))
            {
                wanted.SetAt(index, JsonTree.None);
                MergeMember(member, patches, inner);
            }
            else
            {
                CopyChild(member);
            }
        }
        foreach (int inner in wanted.Values.Where(static inner => inner != JsonTree.None))
            MergeMember(JsonTree.None, patches, inner);
        Output.WriteByte((byte)'}');
    }

    private void MergeMember(int member, JsonTree patches, int patch)
    {
        if (patches.TypeOf(patch) == JsonType.Null)
            return;
        Add(patches.NameWithColon(patch));
        Merge(member, patches, patch);
    }

    private void Value(int value)
    {
        if (IsChosen(value))
        {
            Changed++;
            _change!(this, value);
        }
        else
        {
            CopyUnclosed(value);
            Output.WriteByte(_tree.Text(value)[^1]);
        }
        if (Output.Length > JsonLimits.DocumentBytesMax)
            throw JsonLimits.TooLong(JsonLimits.DocumentBytesMax);
    }

    private bool IsChosen(int value) => CollectionsMarshal.AsSpan(_chosen).BinarySearch(value) >= 0;

    private bool HasChosenInside(int value)
    {
        if (_tree.SubtreeEnd(value) == value + 1)
            return false;
        int index = CollectionsMarshal.AsSpan(_chosen).BinarySearch(value + 1);
        return index >= 0 || (~index < _chosen.Count && _chosen[~index] < _tree.SubtreeEnd(value));
    }
}
