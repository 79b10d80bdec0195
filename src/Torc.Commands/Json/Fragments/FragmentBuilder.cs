using System.Runtime.InteropServices;
using Torc.Core.Rows;
using Torc.Search.Json;

namespace Torc.Commands.Json.Fragments;

/// <summary>
/// Creates the new fragments of one command. It splits compact text in a single pass, without a <see cref="JsonTree"/>,
/// which would take up to eight times the memory of the text.
/// </summary>
/// <param name="shape">The sizes of fragments.</param>
/// <param name="limit">The limit for all new fragments together.</param>
internal sealed class FragmentBuilder(FragmentShape shape, WriteLimit limit) : IDisposable
{
    private readonly ByteWriter _fragment = new();

    /// <summary>The children that have been scanned but not packed, of all arrays and objects that are open.</summary>
    private readonly List<Child> _children = [];

    private long _bytes;

    public FragmentShape Shape => shape;

    /// <summary>Splits a document that is longer than a leaf, and returns its root.</summary>
    public static Fragment Split(ReadOnlySpan<byte> document, FragmentShape shape, WriteLimit limit)
    {
        using var builder = new FragmentBuilder(shape, limit);
        return builder.Build(document, depth: 0).Root!;
    }

    /// <summary>Writes the result of <see cref="Split"/> as the value of a row.</summary>
    public static void Pack(Fragment root, ByteWriter to)
    {
        ElementWriter.WriteHeader(to, root.Summary.Fragments);
        Write(root);

        void Write(Fragment fragment)
        {
            ElementWriter.WriteBytes(to, fragment.Bytes);
            foreach (Fragment child in fragment.Children)
                Write(child);
        }
    }

    /// <summary>Splits a value if it is too long for a leaf, and checks the nesting limit.</summary>
    /// <param name="text">Compact text without references.</param>
    /// <param name="depth">The number of arrays and objects around the value.</param>
    public LeafValue Build(ReadOnlySpan<byte> text, int depth)
    {
        Fragment? root = null;
        if (text.Length > shape.LeafBytesMax || depth + (text.Length / 2) > JsonLimits.DepthMax)
            Scan(text, 0, depth, out root);
        return root is null ? new LeafValue(text) : new LeafValue(root);
    }

    /// <summary>Puts branches above one or more subtrees of equal height, and returns the root.</summary>
    public Fragment RootOf(List<Fragment> level)
    {
        while (level.Count > 1)
        {
            List<Fragment> above = [];
            AddBranches(level, above);
            level = above;
        }
        Fragment root = level[0];
        while (root is { IsBranch: true, Children: [Fragment only] })
            root = only;
        return root;
    }

    /// <summary>Distributes the children evenly over as few branches as possible.</summary>
    public void AddBranches(List<Fragment> children, List<Fragment> branches)
    {
        ReadOnlySpan<Fragment> rest = CollectionsMarshal.AsSpan(children);
        for (int left = (children.Count + shape.ChildrenMax - 1) / shape.ChildrenMax; left > 0; left--)
        {
            ReadOnlySpan<Fragment> taken = rest[..(rest.Length / left)];
            FragmentSummary summary = FragmentSummary.OfBranch(taken) ?? throw JsonRefusalException.Limit(
                $"ERR the value would be over the limit of {int.MaxValue} elements, members or bytes: split it");
            FragmentCodec.WriteBranch(_fragment, taken);
            branches.Add(new Fragment(taken[0].Type, summary)
            {
                Bytes = TakeFragment(),
                Children = [.. taken],
                IsBranch = true,
            });
            rest = rest[taken.Length..];
        }
    }

    /// <summary>Splits a string without escapes into leaves, each of which is valid UTF-8.</summary>
    public void AddStringLeaves(ReadOnlySpan<byte> text, List<Fragment> leaves)
    {
        while (!text.IsEmpty)
        {
            int length = text.Length > shape.LeafBytesMax ? Math.Min(shape.LeafBytesMax, text.Length / 2) : text.Length;
            while (length < text.Length && (text[length] & 0xC0) == 0x80)
                length++;
            _fragment.WriteByte(JsonReference.StringMark);
            _fragment.Write(text[..length]);
            leaves.Add(new Fragment(JsonType.String, new FragmentSummary(1, length)) { Bytes = TakeFragment() });
            text = text[length..];
        }
    }

    public Fragment NewLeaf(JsonType type, ReadOnlySpan<LeafEntry> entries, ReadOnlySpan<byte> text)
    {
        List<Fragment>? roots = null;
        int fragments = 1;
        long nextSequence = 0;
        foreach (LeafEntry entry in entries)
        {
            nextSequence = type == JsonType.Object ? Math.Max(nextSequence, entry.Key.Sequence + 1) : 0;
            if (entry.Root is not { } root)
                continue;
            (roots ??= []).Add(root);
            fragments += root.Summary.Fragments;
        }
        FragmentCodec.WriteLeaf(_fragment, type, entries, text);
        var summary = new FragmentSummary(fragments, entries.Length, entries[0].Key.Hash, nextSequence);
        return new Fragment(type, summary) { Bytes = TakeFragment(), Children = roots?.ToArray() ?? [] };
    }

    public void Dispose() => _fragment.Dispose();

    /// <summary>Returns the offset after the closing quote of the string that begins at an offset.</summary>
    public static int EndOfString(ReadOnlySpan<byte> text, int start)
    {
        for (int at = start + 1; ; at += 2)
        {
            at += text[at..].IndexOfAny((byte)'"', (byte)'\\');
            if (text[at] == '"')
                return at + 1;
        }
    }

    private byte[] TakeFragment()
    {
        _bytes += _fragment.Length;
        limit.Check(_bytes);
        byte[] bytes = _fragment.Written.ToArray();
        _fragment.Clear();
        return bytes;
    }

    /// <summary>Returns the end of the value at an offset, and its fragments if it is too long for a leaf.</summary>
    private int Scan(ReadOnlySpan<byte> text, int start, int depth, out Fragment? root)
    {
        root = null;
        if (text[start] is (byte)'[' or (byte)'{')
            return ScanChildren(text, start, depth + 1, out root);
        if (text[start] != '"')
        {
            while (start < text.Length && text[start] is not ((byte)',' or (byte)']' or (byte)'}'))
                start++;
            return start;
        }
        int end = EndOfString(text, start);
        if (end - start > shape.LeafBytesMax)
        {
            List<Fragment> leaves = [];
            AddStringLeaves(JsonText.Unquote(text[start..end]), leaves);
            root = RootOf(leaves);
        }
        return end;
    }

    /// <summary>Collects children until the value proves to be large. An array then packs them at once.</summary>
    private int ScanChildren(ReadOnlySpan<byte> text, int start, int depth, out Fragment? root)
    {
        if (depth > JsonLimits.DepthMax)
            throw JsonLimits.TooDeep;
        bool isObject = text[start] == '{';
        int first = _children.Count, at = start + 1;
        List<Fragment>? leaves = null;
        LeafWriter? writer = null;
        for (bool isEnd = false; !isEnd;)
        {
            isEnd = text[at] is (byte)']' or (byte)'}';
            if (!isEnd)
                at = ScanChild(text, text[at] == ',' ? at + 1 : at, isObject, depth);
            if (at + 1 - start <= shape.LeafBytesMax || (isObject && !isEnd))
                continue;
            leaves ??= [];
            writer ??= new LeafWriter(this, isObject ? JsonType.Object : JsonType.Array, leaves);
            if (isObject)
                AddMembers(text, first, writer);
            else
                AddElements(text, first, writer);
            CollectionsMarshal.SetCount(_children, first);
        }
        CollectionsMarshal.SetCount(_children, first);
        writer?.End();
        writer?.Dispose();
        root = leaves is null ? null : RootOf(leaves);
        return at + 1;
    }

    private int ScanChild(ReadOnlySpan<byte> text, int label, bool isMember, int depth)
    {
        int start = isMember ? EndOfString(text, label) + 1 : label;
        int end = Scan(text, start, depth, out Fragment? root);
        _children.Add(new Child(label, start, end, root));
        return end;
    }

    private void AddElements(ReadOnlySpan<byte> text, int first, LeafWriter to)
    {
        foreach (Child element in CollectionsMarshal.AsSpan(_children)[first..])
            to.Add(element.ValueIn(text));
    }

    private void AddMembers(ReadOnlySpan<byte> text, int first, LeafWriter to)
    {
        ReadOnlySpan<Child> members = CollectionsMarshal.AsSpan(_children)[first..];
        ulong[] keys = new ulong[members.Length]; // the hash in the high half, and the index in the low half
        for (int index = 0; index < keys.Length; index++)
            keys[index] = ((ulong)FragmentCodec.HashOf(members[index].LabelIn(text)[..^1]) << 32) | (uint)index;
        Array.Sort(keys);
        foreach (ulong key in keys)
        {
            Child member = members[(int)key];
            to.Add(member.ValueIn(text), member.LabelIn(text), new MemberKey((uint)(key >> 32), (int)key));
        }
    }

    private readonly record struct Child(int Label, int Start, int End, Fragment? Root)
    {
        public ReadOnlySpan<byte> LabelIn(ReadOnlySpan<byte> text) => text[Label..Start];

        public LeafValue ValueIn(ReadOnlySpan<byte> text) => Root is null ? new(text[Start..End]) : new(Root);
    }
}
