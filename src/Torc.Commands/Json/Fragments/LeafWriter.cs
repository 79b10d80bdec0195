using System.Runtime.InteropServices;
using Torc.Search.Json;

namespace Torc.Commands.Json.Fragments;

/// <summary>A value as its parent stores it: short text, or a reference to the root of its fragments.</summary>
internal readonly ref struct LeafValue
{
    public LeafValue(ReadOnlySpan<byte> text) => Text = text;

    public LeafValue(Fragment root) => Root = root;

    public ReadOnlySpan<byte> Text { get; }

    public Fragment? Root { get; }
}

/// <summary>A member's place in its object's fragments, and in the order that clients see.</summary>
internal readonly record struct MemberKey(uint Hash, long Sequence);

/// <summary>An element or a member of a new leaf, with the length of its text.</summary>
internal readonly record struct LeafEntry(int Length, MemberKey Key, Fragment? Root);

/// <summary>
/// Packs elements, or members in the order of their hashes, into new leaves. A leaf that becomes too long is cut in the
/// middle, so that both parts have room to grow.
/// </summary>
internal sealed class LeafWriter(FragmentBuilder builder, JsonType type, List<Fragment> leaves) : IDisposable
{
    private readonly ByteWriter _text = new(); // each entry is followed by a comma
    private readonly List<LeafEntry> _entries = [];
    private long _weight;
    private int _frontCount; // the entries that are known to be before the next cut
    private long _frontWeight;

    /// <summary>Adds an element, or a member with its quoted name and colon.</summary>
    public void Add(scoped LeafValue value, scoped ReadOnlySpan<byte> label = default, MemberKey key = default)
    {
        int start = _text.Length;
        _text.Write(label);
        if (value.Root is { } root)
            JsonReference.Write(_text, root.Type, root.Summary.Fragments);
        else
            _text.Write(value.Text);
        _entries.Add(new LeafEntry(_text.Length - start, key, value.Root));
        _text.WriteByte((byte)',');
        _weight += WeightOf(_entries[^1]);
        while (_weight > builder.Shape.LeafBytesMax && _frontCount < _entries.Count - 1)
        {
            LeafEntry last = _entries[_frontCount++];
            _frontWeight += WeightOf(last);
            bool mayCut = type == JsonType.Array || last.Key.Hash != _entries[_frontCount].Key.Hash;
            if (mayCut && _frontWeight >= builder.Shape.LeafBytesMax / 2)
                Cut(_frontCount);
        }
    }

    /// <summary>Writes the last leaf.</summary>
    public void End()
    {
        if (_entries.Count > 0)
            Cut(_entries.Count);
    }

    public void Dispose() => _text.Dispose();

    /// <summary>A reference costs a reader as much as the child of a branch, so a leaf has no more of them.</summary>
    private int WeightOf(in LeafEntry entry) =>
        entry.Length + 1 + (entry.Root is null ? 0 : builder.Shape.LeafBytesMax / builder.Shape.ChildrenMax);

    private void Cut(int count)
    {
        ReadOnlySpan<LeafEntry> entries = CollectionsMarshal.AsSpan(_entries)[..count];
        int bytes = 0;
        foreach (LeafEntry entry in entries)
        {
            bytes += entry.Length + 1;
            _weight -= WeightOf(entry);
        }
        leaves.Add(builder.NewLeaf(type, entries, _text.Written[..(bytes - 1)]));
        _text.DropFirst(bytes);
        _entries.RemoveRange(0, count);
        _frontCount = 0;
        _frontWeight = 0;
    }
}
