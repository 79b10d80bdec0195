using Torc.Search.Json;

namespace Torc.Commands.Json.Fragments;

/// <summary>
/// The bytes of a <see cref="Fragment"/>. The mark is that of a <see cref="JsonReference"/> to a value of its type, and
/// numbers are varints.
/// <code>
///  string leaf   mark | UTF-8 without escapes
///  array leaf    mark | the text of an array
///  object leaf   mark | count | for each member: sequence number, length of its text | the text of an object
///  branch        mark + 16 | for each child: fragments, count, and in an object: first hash u32, next sequence number
/// </code>
/// </summary>
internal static class FragmentCodec
{
    private const byte BranchFlag = 16;

    public static bool HasValidMark(ReadOnlySpan<byte> fragment) =>
        !fragment.IsEmpty && JsonReference.IsMark((byte)(fragment[0] & ~BranchFlag));

    public static JsonType TypeOf(ReadOnlySpan<byte> fragment) => JsonText.TypeOf([(byte)(fragment[0] & ~BranchFlag)]);

    public static bool IsBranch(ReadOnlySpan<byte> fragment) => (fragment[0] & BranchFlag) != 0;

    /// <summary>The hash by which a member with this quoted name is sorted.</summary>
    public static uint HashOf(ReadOnlySpan<byte> name) => (uint)StableHash.Hash64(name);

    public static void WriteBranch(ByteWriter to, ReadOnlySpan<Fragment> children)
    {
        JsonType type = children[0].Type;
        to.WriteByte((byte)(JsonReference.MarkOf(type) | BranchFlag));
        foreach (Fragment child in children)
        {
            Varint.Write(to, (ulong)child.Summary.Fragments);
            Varint.Write(to, (ulong)child.Summary.Count);
            if (type != JsonType.Object)
                continue;
            to.WriteUInt32(child.Summary.FirstHash);
            Varint.Write(to, (ulong)child.Summary.NextSequence);
        }
    }

    /// <summary>Decodes the children of a stored branch. Returns none if the bytes are malformed.</summary>
    public static Fragment[] ReadBranch(ReadOnlySpan<byte> bytes, Fragment branch)
    {
        List<Fragment> children = [];
        var from = new ByteReader(bytes[1..]);
        for (int rank = branch.Rank + 1; from.Remaining > 0; rank += children[^1].Summary.Fragments)
        {
            var summary = new FragmentSummary(ReadCount(ref from), ReadCount(ref from));
            if (branch.Type == JsonType.Object)
                summary = summary with { FirstHash = from.ReadUInt32(), NextSequence = (long)Varint.Read(ref from) };
            if (from.Failed || summary.Fragments == 0 || summary.Count == 0)
                return [];
            children.Add(new Fragment(branch.Type, summary) { Rank = rank, Parent = branch });
        }
        return [.. children];
    }

    /// <summary>Writes the leaf of an array or an object.</summary>
    /// <param name="to">Receives the fragment.</param>
    /// <param name="type">Array or object.</param>
    /// <param name="entries">The elements or members.</param>
    /// <param name="text">Their text, with commas between them.</param>
    public static void WriteLeaf(ByteWriter to, JsonType type, ReadOnlySpan<LeafEntry> entries, ReadOnlySpan<byte> text)
    {
        bool isObject = type == JsonType.Object;
        to.WriteByte(JsonReference.MarkOf(type));
        if (isObject)
            Varint.Write(to, (ulong)entries.Length);
        foreach (LeafEntry member in isObject ? entries : [])
        {
            Varint.Write(to, (ulong)member.Key.Sequence);
            Varint.Write(to, (ulong)member.Length);
        }
        to.Write(isObject ? "{"u8 : "["u8);
        to.Write(text);
        to.Write(isObject ? "}"u8 : "]"u8);
    }

    /// <summary>
    /// Adds the members of an object's leaf to a list, and returns its text, which is empty if the leaf is malformed.
    /// </summary>
    public static ReadOnlySpan<byte> ReadObjectLeaf(ReadOnlySpan<byte> bytes, List<(long Sequence, int Length)> members)
    {
        var from = new ByteReader(bytes[1..]);
        for (int left = ReadCount(ref from); left > 0 && !from.Failed; left--)
            members.Add(((long)Varint.Read(ref from), ReadCount(ref from)));
        return from.Failed ? default : from.TakeRest();
    }

    /// <summary>Returns 0, which is never a valid count, for a number that is too large.</summary>
    private static int ReadCount(scoped ref ByteReader from) =>
        Varint.Read(ref from) is <= int.MaxValue and ulong count ? (int)count : 0;
}
