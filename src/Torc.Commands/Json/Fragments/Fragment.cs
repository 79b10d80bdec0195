// A large JSON document is a list of fragments (docs/internals/json-documents.md).
//
// Each large string, array or object is a tree of fragments. Its leaves hold its bytes, elements or members, with a
// JsonReference in place of each child that is large too. The list has the fragments in preorder: a branch is followed
// by its children, and a leaf by the trees of its references. Invariants:
//
//   - A subtree is a contiguous range of the list, whose length is stored in its branch or reference. Fragments
//     therefore need no IDs, and removing a value of any size removes one range.
//   - No fragment is empty, and only a leaf's own elements or members can be references.
//   - An object's members are sorted by the hashes of their names, and equal hashes are in one leaf. Each member has a
//     sequence number, which gives the order that clients see.
//
// A hash of fragments by ID was rejected, because it scatters a subtree over all pages of a row that is on disk.

using Torc.Search.Json;

namespace Torc.Commands.Json.Fragments;

/// <summary>The sizes by which documents are split. Tests make them small.</summary>
/// <param name="TextBytesMax">A longer document is stored in fragments. It is at least the size of a leaf.</param>
/// <param name="LeafBytesMax">A longer leaf is split, and a longer value gets leaves of its own.</param>
/// <param name="ChildrenMax">A branch with more children is split.</param>
public sealed record FragmentShape(int TextBytesMax = 16 << 10, int LeafBytesMax = 1_000, int ChildrenMax = 32);

/// <summary>The information that a branch has about the subtree of one child.</summary>
/// <param name="Fragments">The number of fragments in the subtree, including those of references.</param>
/// <param name="Count">The number of elements, members or bytes in its leaves.</param>
/// <param name="FirstHash">In an object, the hash of the first member's name.</param>
/// <param name="NextSequence">In an object, one more than the highest sequence number.</param>
internal readonly record struct FragmentSummary(int Fragments, int Count, uint FirstHash = 0, long NextSequence = 0)
{
    /// <summary>Returns the summary of a branch, or null if a count overflows.</summary>
    public static FragmentSummary? OfBranch(ReadOnlySpan<Fragment> children)
    {
        long fragments = 1, count = 0, nextSequence = 0;
        foreach (Fragment child in children)
        {
            fragments += child.Summary.Fragments;
            count += child.Summary.Count;
            nextSequence = Math.Max(nextSequence, child.Summary.NextSequence);
        }
        return Math.Max(fragments, count) > int.MaxValue
            ? null
            : new FragmentSummary((int)fragments, (int)count, children[0].Summary.FirstHash, nextSequence);
    }
}

/// <summary>
/// A fragment and its subtree during one command. It is either stored, and has a <see cref="Rank"/>, or is new, and has
/// <see cref="Bytes"/>.
/// </summary>
internal sealed class Fragment(JsonType type, FragmentSummary summary)
{
    public JsonType Type => type;

    /// <summary>The root of a stored value knows only its number of fragments until it is loaded.</summary>
    public FragmentSummary Summary { get; set; } = summary;

    /// <summary>The position in the <see cref="FragmentList"/>.</summary>
    public int Rank { get; init; }

    public byte[]? Bytes { get; init; }

    /// <summary>The children of a branch that is new or loaded, or the trees that a new leaf refers to.</summary>
    public Fragment[] Children { get; set; } = [];

    public bool IsBranch { get; set; }

    /// <summary>The stored branch, or the stored leaf that has the reference.</summary>
    public Fragment? Parent { get; init; }

    public bool IsLoaded { get; set; }

    /// <summary>The elements or members of a loaded leaf, as numbers of the <see cref="JsonTree"/>.</summary>
    public int[] Values { get; set; } = [];

    /// <summary>The sequence numbers of a loaded leaf's members.</summary>
    public long[] Sequences { get; set; } = [];

    /// <summary>Whether the command changes a value in the subtree.</summary>
    public bool HasChanges { get; set; }
}
