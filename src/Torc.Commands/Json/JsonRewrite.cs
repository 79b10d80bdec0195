using System.Runtime.InteropServices;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>
/// Rewrites the text of JSON values, changing the selected ones and copying the rest. Values are identified by their
/// index in the parsed tree. A value is changed once even if it was selected several times. A selected value inside
/// another is changed only if the outer change keeps it.
/// </summary>
internal sealed class JsonRewrite : IDisposable
{
    private readonly JsonTree _tree;
    private readonly List<int> _chosen;
    private readonly Func<int, JsonChange>? _changeOf;
    private readonly WriteLimit _limit;
    private readonly ByteWriter _output;

    /// <param name="tree">The document.</param>
    /// <param name="chosen">The selected values, in any order.</param>
    /// <param name="changeOf">
    /// Returns the change of a selected value. If null, they are removed, and must not include the root.
    /// </param>
    /// <param name="limit">The limit for the text of one value.</param>
    public JsonRewrite(JsonTree tree, List<int> chosen, Func<int, JsonChange>? changeOf, WriteLimit limit)
    {
        _tree = tree;
        _chosen = [.. chosen];
        _chosen.Sort();
        _changeOf = changeOf;
        _limit = limit;
        _output = new ByteWriter(tree.StoredText(JsonTree.Root).Length);
    }

    public ReadOnlySpan<int> Chosen => CollectionsMarshal.AsSpan(_chosen);

    /// <summary>The number of values that were changed or removed.</summary>
    public int Changed { get; private set; }

    /// <summary>Whether a value that is not a reference, or one of its descendants, is selected.</summary>
    public bool Affects(int value) => IsChosen(value) || HasChosenInside(value);

    /// <summary>Rewrites a value that is not a reference. The result is valid until the next call.</summary>
    public ReadOnlySpan<byte> TextOf(int value)
    {
        _output.Clear();
        Write(value);
        return _output.Written;
    }

    /// <summary>Like <see cref="TextOf"/>, with the arguments of <see cref="Merge"/>.</summary>
    public ReadOnlySpan<byte> MergedTextOf(int value, JsonTree patches, int patch)
    {
        _output.Clear();
        Merge(value, patches, patch);
        return _output.Written;
    }

    /// <summary>Returns whether a value is to be removed, and counts it if so.</summary>
    public bool TakeRemoval(int value)
    {
        bool isRemoved = _changeOf is null && IsChosen(value);
        Changed += isRemoved ? 1 : 0;
        return isRemoved;
    }

    /// <summary>Returns and counts the change of a value that is not removed, or null if it is not selected.</summary>
    public JsonChange? TakeChange(int value)
    {
        if (!IsChosen(value))
            return null;
        Changed++;
        return _changeOf!(value);
    }

    public void Dispose() => _output.Dispose();

    private void Write(int value)
    {
        switch (TakeChange(value))
        {
            case JsonChange.Replace replace:
                _output.Write(replace.Text);
                break;
            case JsonChange.Append append:
                _output.Write(_tree.Text(value)[..^1]);
                _output.Write(append.Quoted.AsSpan(1));
                break;
            case JsonChange.AddMember member:
                CopyUnclosed(value);
                Add([.. member.Name, (byte)':', .. member.Value, (byte)'}']);
                break;
            case JsonChange.Merge merge:
                Merge(value, merge.Patch, JsonTree.Root);
                break;
            case JsonChange.Elements change:
                WriteElements(value, change);
                break;
            default:
                CopyUnclosed(value);
                _output.WriteByte(_tree.Text(value)[^1]);
                break;
        }
        _limit.Check(_output.Length);
    }

    private void WriteElements(int array, JsonChange.Elements change)
    {
        int index = 0;
        if (change.InsertedAt > 0 && change.InsertedAt == _tree.CountChildren(array))
        {
            CopyUnclosed(array);
            index = change.InsertedAt;
        }
        else
        {
            _output.WriteByte((byte)'[');
            for (int element = array + 1; element < _tree.SubtreeEnd(array); element = _tree.SubtreeEnd(element))
            {
                AddInserted(change, index);
                if (change.Keeps(index++))
                    CopyChild(element);
            }
        }
        AddInserted(change, index);
        _output.WriteByte((byte)']');
    }

    private void AddInserted(JsonChange.Elements change, int index)
    {
        foreach (byte[] value in index == change.InsertedAt ? change.Inserted : [])
            Add(value);
    }

    /// <summary>Copies an object member or array element, applying any changes to it or its descendants.</summary>
    private void CopyChild(int child)
    {
        if (TakeRemoval(child))
            return;
        Add(_tree.NameWithColon(child));
        Write(child);
    }

    /// <summary>Appends the start of a member or element, preceded by a comma if needed.</summary>
    private void Add(ReadOnlySpan<byte> text)
    {
        JsonText.WriteCommaIfNeeded(_output);
        _output.Write(text);
    }

    /// <summary>Copies an array or object without its closing bracket, so that the caller can append to it.</summary>
    private void CopyUnclosed(int value)
    {
        if (!HasChosenInside(value))
        {
            _output.Write(_tree.Text(value)[..^1]);
            return;
        }
        _output.WriteByte(_tree.Text(value)[0]);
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
    private void Merge(int value, JsonTree patches, int patch)
    {
        if (patches.TypeOf(patch) != JsonType.Object)
        {
            _output.Write(patches.Text(patch));
            return;
        }
        OrderedDictionary<string, int> wanted = patches.MembersByName(patch);
        _output.WriteByte((byte)'{');
        bool isObject = value != JsonTree.None && _tree.TypeOf(value) == JsonType.Object;
        foreach (int member in isObject ? _tree.ListChildren(value) : [])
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
        _output.WriteByte((byte)'}');
    }

    private void MergeMember(int member, JsonTree patches, int patch)
    {
        if (patches.TypeOf(patch) == JsonType.Null)
            return;
        Add(patches.NameWithColon(patch));
        Merge(member, patches, patch);
    }

    private bool IsChosen(int value) => Chosen.BinarySearch(value) >= 0;

    private bool HasChosenInside(int value)
    {
        if (_tree.SubtreeEnd(value) == value + 1)
            return false;
        int index = Chosen.BinarySearch(value + 1);
        return index >= 0 || (~index < _chosen.Count && _chosen[~index] < _tree.SubtreeEnd(value));
    }
}
