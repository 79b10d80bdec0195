using System.Text.Unicode;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Search.Json;

namespace Torc.Commands.Json.Fragments;

/// <summary>
/// Checks that untrusted fragments, from a backup for example, are a document with all the invariants that commands
/// rely on. It reads them once and in order. Each branch or reference announces the subtrees that must follow it.
/// </summary>
internal sealed class FragmentAudit(int fragments) : IContentAudit
{
    /// <summary>Bounds the recursion of commands. A real document has a few levels for each level of nesting.</summary>
    private const int LevelsMax = 8 * JsonLimits.DepthMax;

    private const long SequenceMax = 1L << 55, HashEnd = 1L << 32;

    private readonly Stack<Expected> _expected = [];
    private readonly List<(long Sequence, int Length)> _members = [];
    private bool _hasBegun;

    public static bool IsValid(ReadOnlyMemory<byte> value)
    {
        if (!PackedCheck.IsValid(RowKind.JsonFragments, value))
            return false;
        var audit = new FragmentAudit(LargeRow.CountOf(RowKind.JsonFragments, value.Span));
        int headerBytes = ValuePatch.HeaderBytesOf(RowKind.JsonFragments, value.Span);
        return audit.TryAccept(value[headerBytes..], isSide: false) && audit.TryEnd();
    }

    public bool TryAccept(ReadOnlyMemory<byte> packed, bool isSide)
    {
        for (ReadOnlySpan<byte> rest = packed.Span; !rest.IsEmpty;)
        {
            if (isSide || !Varint.TryReadBytes(ref rest, out ReadOnlySpan<byte> fragment) || !TryAccept(fragment))
                return false;
        }
        return true;
    }

    public bool TryEnd() => _hasBegun && _expected.Count == 0;

    /// <summary>Returns the nesting depth of a leaf's text, or 0 if it is not compact JSON with references.</summary>
    private static int DepthOf(ReadOnlySpan<byte> text, out int references)
    {
        using ByteWriter plain = new(text.Length), compact = new(text.Length);
        references = 0;
        for (int at; (at = JsonReference.IndexIn(text)) >= 0; references++)
        {
            JsonReference.Read(text[at..], out int length);
            plain.Write(text[..at]);
            plain.Write("null"u8);
            text = text[(at + length)..];
        }
        plain.Write(text);
        try
        {
            int depth = JsonText.Compact(plain.Written, compact);
            return compact.Written.SequenceEqual(plain.Written) ? depth : 0;
        }
        catch (JsonRefusalException)
        {
            return 0;
        }
    }

    private bool TryAccept(ReadOnlySpan<byte> fragment)
    {
        if (!FragmentCodec.HasValidMark(fragment))
            return false;
        JsonType type = FragmentCodec.TypeOf(fragment);
        if (!_hasBegun)
            _expected.Push(new Expected(type, new FragmentSummary(fragments, 0), Depth: 0, Level: 0, HashEnd));
        _hasBegun = true;
        if (!_expected.TryPop(out Expected expected) || expected.Type != type || expected.Level > LevelsMax)
            return false;
        FragmentSummary? found = FragmentCodec.IsBranch(fragment) ? AcceptBranch(fragment, expected)
            : type != JsonType.String ? AcceptLeaf(fragment, expected)
            : fragment.Length > 1 && Utf8.IsValid(fragment[1..]) ? new FragmentSummary(1, fragment.Length - 1)
            : null;
        return expected.Summary.Count == 0 ? found?.Fragments == expected.Summary.Fragments : found == expected.Summary;
    }

    private FragmentSummary? AcceptBranch(ReadOnlySpan<byte> fragment, Expected branch)
    {
        Fragment[] children = FragmentCodec.ReadBranch(fragment, new Fragment(branch.Type, branch.Summary));
        long hashEnd = branch.HashEnd;
        for (int at = children.Length - 1; at >= 0; at--)
        {
            _expected.Push(branch with { Summary = children[at].Summary, Level = branch.Level + 1, HashEnd = hashEnd });
            hashEnd = Math.Min(hashEnd, children[at].Summary.FirstHash);
        }
        return children.Length == 0 ? null : FragmentSummary.OfBranch(children);
    }

    private FragmentSummary? AcceptLeaf(ReadOnlySpan<byte> fragment, Expected leaf)
    {
        _members.Clear();
        bool isObject = leaf.Type == JsonType.Object;
        ReadOnlySpan<byte> text = isObject ? FragmentCodec.ReadObjectLeaf(fragment, _members) : fragment[1..];
        int depth = DepthOf(text, out int references);
        if (depth == 0 || leaf.Depth + depth > JsonLimits.DepthMax || JsonText.TypeOf(text) != leaf.Type)
            return null;
        using var tree = new JsonTree(text, new JsonLimits());
        List<int> values = tree.ListChildren(JsonTree.Root);
        long total = 1;
        for (int at = values.Count - 1; at >= 0; at--)
        {
            if (!tree.IsReference(values[at]))
                continue;
            var summary = new FragmentSummary(JsonReference.Read(tree.StoredText(values[at]), out _), 0);
            _expected.Push(new Expected(tree.TypeOf(values[at]), summary, leaf.Depth + 1, leaf.Level + 1, HashEnd));
            total += summary.Fragments;
            references--;
        }
        if (values.Count == 0 || references != 0 || total > int.MaxValue)
            return null;
        var found = new FragmentSummary((int)total, values.Count);
        return isObject ? AcceptMembers(tree, values, found, leaf.HashEnd) : found;
    }

    private FragmentSummary? AcceptMembers(JsonTree tree, List<int> members, FragmentSummary summary, long hashEnd)
    {
        if (members.Count != _members.Count)
            return null;
        uint last = 0;
        foreach ((int member, (long sequence, int length)) in members.Zip(_members))
        {
            uint hash = FragmentCodec.HashOf(tree.Name(member));
            if (hash < last || hash >= hashEnd || sequence is < 0 or > SequenceMax
                || length != tree.NameWithColon(member).Length + tree.StoredText(member).Length)
                return null;
            last = hash;
        }
        return summary with
        {
            FirstHash = FragmentCodec.HashOf(tree.Name(members[0])),
            NextSequence = _members.Max(static member => member.Sequence) + 1,
        };
    }

    /// <summary>A subtree that has been announced.</summary>
    /// <param name="Type">The type of its value.</param>
    /// <param name="Summary">For the root of a value, it has only the number of fragments.</param>
    /// <param name="Depth">The number of arrays and objects around the value.</param>
    /// <param name="Level">The number of fragments above the subtree.</param>
    /// <param name="HashEnd">The hashes of its members are below this.</param>
    private readonly record struct Expected(JsonType Type, FragmentSummary Summary, int Depth, int Level, long HashEnd);
}
