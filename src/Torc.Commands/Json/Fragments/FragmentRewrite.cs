using System.Runtime.InteropServices;
using Torc.Search.Json;

namespace Torc.Commands.Json.Fragments;

/// <summary>
/// Applies the changes of a <see cref="JsonRewrite"/> to a fragmented document. It creates new fragments for the paths
/// to the changed values, and keeps or drops all other subtrees without reading them. The values inside a leaf are
/// rewritten as text. A fragment is split when it is too long and removed when it is empty, but is never merged,
/// because it takes only a few bytes more than its values.
/// </summary>
/// <remarks>A depth is the number of arrays and objects around a value.</remarks>
internal sealed class FragmentRewrite(FragmentTree fragments, JsonRewrite text, FragmentBuilder builder)
{
    private readonly JsonTree _tree = fragments.Values;

    /// <summary>The members of large objects that a merge patch has a value for.</summary>
    private readonly Dictionary<int, (JsonTree Patches, int Patch)> _patched = [];

    /// <summary>Returns the new document, which is text if it has become short.</summary>
    public LeafValue Run()
    {
        foreach (int value in text.Chosen)
            fragments.MarkChanged(value);
        return Rewrite(JsonTree.Root, depth: 0);
    }

    /// <summary>The text of the result is valid until the next value is rewritten.</summary>
    private LeafValue Rewrite(int value, int depth)
    {
        if (!_tree.IsReference(value))
            return text.Affects(value) ? builder.Build(text.TextOf(value), depth) : new(_tree.StoredText(value));
        Fragment root = fragments.RootOf(value);
        List<Fragment> level = [];
        switch (text.TakeChange(value))
        {
            case null when !root.HasChanges:
                return new LeafValue(root);
            case JsonChange.Replace replace:
                return builder.Build(replace.Text, depth);
            case JsonChange.Merge merge:
                return Merge(value, merge.Patch, JsonTree.Root, depth);
            case JsonChange.Append append:
                Append(root, JsonText.Unquote(append.Quoted), level);
                break;
            case JsonChange.AddMember member:
                var key = new MemberKey(FragmentCodec.HashOf(member.Name), fragments.Load(root).Summary.NextSequence);
                RewriteMembers(root, [new NewMember(key, [.. member.Name, (byte)':'], member.Value)], depth + 1, level);
                break;
            case JsonChange.Elements change:
                RewriteElements(fragments.Load(root), 0, change, depth + 1, level);
                break;
            case null when root.Type == JsonType.Array:
                RewriteElements(fragments.Load(root), 0, JsonChange.Elements.None, depth + 1, level);
                break;
            default:
                RewriteMembers(root, [], depth + 1, level);
                break;
        }
        return ValueOf(root.Type, level);
    }

    private LeafValue ValueOf(JsonType type, List<Fragment> level) =>
        level.Count > 0 ? new(builder.RootOf(level)) : new(type == JsonType.Array ? "[]"u8 : "{}"u8);

    private LeafValue Merge(int value, JsonTree patches, int patch, int depth)
    {
        if (!_tree.IsReference(value))
            return builder.Build(text.MergedTextOf(value, patches, patch), depth);
        if (_tree.TypeOf(value) != JsonType.Object || patches.TypeOf(patch) != JsonType.Object)
            return builder.Build(text.MergedTextOf(JsonTree.None, patches, patch), depth);
        Fragment root = fragments.Load(fragments.RootOf(value));
        List<NewMember> added = [];
        foreach (int inner in patches.Children(patch))
        {
            if (_tree.Member(value, patches.Name(inner)) is not JsonTree.None and int member)
            {
                _patched[member] = (patches, inner);
                fragments.MarkChanged(member);
            }
            else if (patches.TypeOf(inner) != JsonType.Null)
            {
                long sequence = root.Summary.NextSequence + added.Count;
                var key = new MemberKey(FragmentCodec.HashOf(patches.Name(inner)), sequence);
                byte[] merged = text.MergedTextOf(JsonTree.None, patches, inner).ToArray();
                added.Add(new NewMember(key, patches.NameWithColon(inner).ToArray(), merged));
            }
        }
        added.Sort(static (left, right) => left.Key.Hash.CompareTo(right.Key.Hash));
        List<Fragment> level = [];
        RewriteMembers(root, CollectionsMarshal.AsSpan(added), depth + 1, level);
        return ValueOf(JsonType.Object, level);
    }

    private void Append(Fragment fragment, ReadOnlySpan<byte> added, List<Fragment> to)
    {
        if (!fragments.Load(fragment).IsBranch)
        {
            byte[] joined = [.. fragments.StringIn(fragment), .. added];
            builder.AddStringLeaves(joined, to);
            return;
        }
        List<Fragment> children = [.. fragment.Children.AsSpan(..^1)];
        Append(fragment.Children[^1], added, children);
        builder.AddBranches(children, to);
    }

    /// <summary>Adds the subtrees that replace a fragment of an array, which begins at the given index.</summary>
    private void RewriteElements(Fragment fragment, int index, JsonChange.Elements change, int depth, List<Fragment> to)
    {
        int end = index + fragment.Summary.Count;
        if (change.KeepsNone(index, end))
            return;
        if (!fragment.HasChanges && !change.Affects(index, end))
        {
            to.Add(fragment);
            return;
        }
        if (fragments.Load(fragment).IsBranch)
        {
            List<Fragment> children = [];
            foreach (Fragment child in fragment.Children)
            {
                RewriteElements(child, index, change, depth, children);
                index += child.Summary.Count;
            }
            builder.AddBranches(children, to);
            return;
        }
        using var leaves = new LeafWriter(builder, JsonType.Array, to);
        if (index == 0 && change.InsertedAt == 0)
            Insert(change.Inserted, depth, leaves);
        foreach (int element in fragment.Values)
        {
            if (change.Keeps(index++) && !text.TakeRemoval(element))
                leaves.Add(Rewrite(element, depth));
            if (change.InsertedAt == index)
                Insert(change.Inserted, depth, leaves);
        }
        leaves.End();
    }

    private void Insert(byte[][] values, int depth, LeafWriter to)
    {
        foreach (byte[] value in values)
            to.Add(builder.Build(value, depth));
    }

    /// <summary>Adds the subtrees that replace a fragment of an object. The new members are sorted by hash.</summary>
    private void RewriteMembers(Fragment fragment, ReadOnlySpan<NewMember> added, int depth, List<Fragment> to)
    {
        if (!fragment.HasChanges && added.IsEmpty)
        {
            to.Add(fragment);
            return;
        }
        if (!fragments.Load(fragment).IsBranch)
        {
            RewriteLeaf(fragment, added, depth, to);
            return;
        }
        List<Fragment> children = [];
        for (int at = 0; at < fragment.Children.Length; at++)
        {
            bool isLast = at == fragment.Children.Length - 1;
            int count = isLast ? added.Length : CountBelow(added, fragment.Children[at + 1].Summary.FirstHash);
            RewriteMembers(fragment.Children[at], added[..count], depth, children);
            added = added[count..];
        }
        builder.AddBranches(children, to);
    }

    private void RewriteLeaf(Fragment leaf, ReadOnlySpan<NewMember> added, int depth, List<Fragment> to)
    {
        using var leaves = new LeafWriter(builder, JsonType.Object, to);
        for (int at = 0; at < leaf.Values.Length; at++)
        {
            int member = leaf.Values[at];
            var key = new MemberKey(FragmentCodec.HashOf(_tree.Name(member)), leaf.Sequences[at]);
            int count = CountBelow(added, key.Hash);
            Insert(added[..count], depth, leaves);
            added = added[count..];
            bool isPatched = _patched.TryGetValue(member, out (JsonTree Patches, int Patch) merge);
            if (isPatched ? merge.Patches.TypeOf(merge.Patch) == JsonType.Null : text.TakeRemoval(member))
                continue;
            LeafValue value = isPatched ? Merge(member, merge.Patches, merge.Patch, depth) : Rewrite(member, depth);
            leaves.Add(value, _tree.NameWithColon(member), key);
        }
        Insert(added, depth, leaves);
        leaves.End();
    }

    private void Insert(ReadOnlySpan<NewMember> members, int depth, LeafWriter to)
    {
        foreach (NewMember member in members)
            to.Add(builder.Build(member.Value, depth), member.Label, member.Key);
    }

    private static int CountBelow(ReadOnlySpan<NewMember> members, uint hash)
    {
        int count = 0;
        while (count < members.Length && members[count].Key.Hash < hash)
            count++;
        return count;
    }

    private readonly record struct NewMember(MemberKey Key, byte[] Label, byte[] Value);
}
