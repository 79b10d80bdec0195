using Torc.Base;
using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;
using Torc.Core.Rows.Trees;

namespace Torc.Tests.Commands.Restore;

/// <summary>
/// Malformed page trees that a restore must refuse. Each case builds a valid value when called with false, and the same
/// value with one defect when called with true. A "side tree" is a value's second tree: a sorted set's index by name,
/// or a stream's consumer groups.
/// </summary>
internal static class TreeDefects
{
    private const byte BlockBytes = 18;
    private const long FarMs = 1_900_000_000_000;

    /// <summary>Length-prefixed one-letter names, sorted in <see cref="NameOrder"/>.</summary>
    private static readonly byte[][] Names =
        [.. "abcd".Select(letter => new byte[] { 1, (byte)letter }).OrderBy(name => NameOrder.SortKeyOf(name.AsSpan(1)))];

    private static readonly byte[] A = Names[0], B = Names[1], C = Names[2], D = Names[3];

    public static Dictionary<string, Func<bool, TestValue>> All { get; } = new()
    {
        ["set: order in a leaf"] = bad => Plain(RowKind.Set, bad ? [.. B, .. A] : [.. A, .. B], C),
        ["set: order across leaves"] = bad => Plain(RowKind.Set, [.. A, .. bad ? C : B], bad ? B : C),
        ["set: order across branches"] = bad => SetOf(Set(A, bad ? C : B), Set(bad ? B : C, D)),
        ["set: duplicate across leaves"] = bad => Plain(RowKind.Set, [.. A, .. B], bad ? B : C),
        ["set: first key of a leaf"] = bad => SetOf(Set(A), WithWrongKey(Set(B), bad)),
        ["set: first key of a branch"] = bad => SetOf(Set(A, B), WithWrongKey(Set(C, D), bad)),
        ["set: the tree of a list"] = bad => Plain(bad ? RowKind.Set : RowKind.List, [.. B, .. A]),
        ["hash: duplicate field"] = bad => Plain(RowKind.Hash, [.. A, .. C], [.. bad ? A : B, .. D]),
        ["hash: order of deadlines"] = bad => Expiring(bad ? [(A, 2), (B, 1)] : [(B, 1), (A, 2)]),
        ["hash: other time in a deadline"] = bad => Expiring(bad ? [(A, 1), (B, 2)] : [(B, 1), (A, 2)]),
        ["hash: deadline of another field"] = bad => Expiring([(bad ? C : B, 1), (A, 2)]),
        ["hash: missing deadline"] = bad => Expiring(bad ? [(A, 2)] : [(B, 1), (A, 2)]),
        ["hash: latest time in the header"] = bad => Expiring([(B, 1), (A, 2)], latest: bad ? 3 : 2),
        ["hash: TTL without an index"] = bad => Plain(RowKind.Hash, [.. A, .. bad ? Mark(0x80, 1) : [], .. D]),

        ["sorted set: order of scores"] = bad => Sorted([(1, A), (bad ? -1 : 2, B)]),
        ["sorted set: order of equal scores"] = bad => Sorted([(0, Long('a')), (-0.0, Long(bad ? 'A' : 'b'))]),
        ["sorted set: NaN"] = bad => Sorted([(bad ? double.NaN : double.NegativeInfinity, A)]),
        ["sorted set: member with two scores"] = bad => Sorted([(1, A), (2, bad ? A : B)]),
        ["sorted set: order of the side tree"] = bad => Sorted([(1, B), (2, A)], bad ? [(1, B), (2, A)] : null),
        ["sorted set: other score in the side tree"] = bad => Sorted([(1, A), (2, B)], [(1, A), (bad ? 3 : 2, B)]),
        ["sorted set: other member in the side tree"] = bad => Sorted([(1, A), (2, B)], [(1, A), (2, bad ? C : B)]),
        ["sorted set: member missing in the side tree"] = bad => Sorted([(1, A), (2, B)], bad ? [(1, A)] : null),

        ["stream: order of blocks"] = bad => Stream(second: Block(ms: bad ? 1 : 2)),
        ["stream: count of a block"] = bad => Stream(second: Block(ms: 2, count: bad ? 2 : 1), count: bad ? 3 : 2),
        ["stream: entries of a leaf"] = bad => Stream() with { Main = BlocksClaiming(bad ? 2 : 1, bad ? 0 : 1) },
        ["stream: truncated entry"] = bad => Stream(second: Block(ms: 2, valueLength: bad ? 9 : 1)),
        ["stream: count in the header"] = bad => Stream(count: bad ? 3 : 2),
        ["stream: last block in the header"] = bad => Stream(lastBlock: bad ? 5 : BlockBytes),
        ["stream: last ID in the header"] = bad => Stream(lastMs: bad ? 1UL : 2UL),
        ["stream: too few bytes"] = bad => Stream() with { ContentLength = Stream().ContentLength + (bad ? 1 : 0) },
        ["stream: too many bytes"] = bad => Stream() with { ContentLength = Stream().ContentLength - (bad ? 1 : 0) },
        ["stream: order of groups"] = bad => Stream(groups: [2, .. Group('b'), .. Group(bad ? 'a' : 'c')]),
        ["stream: order of pending entries"] = bad => Stream(groups: [1, .. Group('a', stepMs: bad ? 0 : 1)]),
        ["stream: truncated groups"] = bad => Stream(groups: [(byte)(bad ? 2 : 1), .. Group('a')]),

        ["series: order of blocks"] = bad => Series(Samples(10), Samples(bad ? 11 : 12), Head()),
        ["series: truncated block"] = bad => Series(Samples(10), bad ? Samples(20)[..^1] : Samples(20), Head()),
        ["series: unknown policy"] = bad => Series(Samples(10), Head(bad ? (DuplicatePolicy)9 : DuplicatePolicy.Sum)),
        ["series: no head"] = bad => Series(Samples(10), bad ? Samples(20) : Head()),

        ["list: flag in the header"] = bad =>
            Plain(RowKind.List, A) with { Header = NameOrder.WithFlag(bad ? RowKind.Set : RowKind.List, [2]) },
        ["list: too high"] = bad => Repeated([.. Enumerable.Repeat(1, bad ? byte.MaxValue : 3)]),
        ["list: too wide"] = bad => Wide(levels: bad ? 60 : 2),
        ["list: count overflows"] = bad => Repeated(bad ? [256, 256, 256, 257] : [2, 2, 2, 3]),
        ["list: impossible length of a root"] = bad => TestValue.Of(RowKind.List, WithHugeId(List(), bad)),
        ["list: impossible length of a child"] = bad =>
            TestValue.Of(RowKind.List, TestTree.Branch(WithHugeId(List(), bad))),
    };

    /// <summary>Builds a stream of two blocks with one entry each, whose consumer groups span two leaves.</summary>
    public static TestValue Stream(
        byte[]? second = null, byte[]? groups = null, int count = 2, int lastBlock = BlockBytes, ulong lastMs = 2)
    {
        groups ??= [1, .. Group('a')];
        TestTree main = TestTree.Of(TreeLayout.MainOf(RowKind.Stream), Block(ms: 1), second ?? Block(ms: 2));
        TestTree side = TestTree.Of(TreeLayout.SideOf(RowKind.Stream), Blob(groups[..5]), Blob(groups[5..]));
        var header = new StreamHeader
        {
            BlocksLength = main.Top.Length,
            LastBlockOffset = lastBlock,
            Count = count,
            EntriesAdded = count,
            LastId = new StreamId(lastMs, 0),
        };
        return new TestValue(RowKind.Stream, Written(header.Write), main.Top.Length + groups.Length, main, side);
    }

    /// <summary>
    /// Builds a branch that records the given entry counts for its leaves, although each leaf has one entry.
    /// </summary>
    public static TestTree BlocksClaiming(params int[] entries) => TestTree.Branch(
    [
        .. entries.Select(static (_, index) => TestTree.Of(TreeLayout.MainOf(RowKind.Stream), Block(ms: index + 1)))
            .Zip(entries, static (leaf, claimed) => leaf with { Top = leaf.Top with { StreamEntryCount = claimed } }),
    ]);

    /// <summary>Builds a stream block with the one entry f=v. See <see cref="StreamView"/> for the format.</summary>
    private static byte[] Block(int ms, int count = 1, int valueLength = 1) =>
        Blob([(byte)count, 0, (byte)ms, 0, 3, 1, 1, (byte)'f', 0, 0, 0, 2, (byte)valueLength, (byte)'v']);

    /// <summary>One consumer with two pending entries. See <see cref="StreamGroup"/> for the format.</summary>
    private static byte[] Group(char name, int stepMs = 1) =>
        [1, (byte)name, .. Blob([2, 0, 0, 1, 1, (byte)'c', 0, 0, 2, 1, 0, 0, 0, 1, (byte)stepMs, 0, 0, 0, 1])];

    private static byte[] Blob(byte[] bytes) => Written(to => to.WriteBlob(bytes));

    private static TestValue Plain(RowKind kind, params byte[][] leaves) =>
        TestValue.Of(kind, TestTree.Of(TreeLayout.MainOf(kind), leaves));

    /// <summary>Builds a hash whose fields A and B expire at the times 2 and 1, and whose field C has no TTL.</summary>
    private static TestValue Expiring((byte[] Name, int Time)[] deadlines, int latest = 2)
    {
        byte[] fields = [.. A, .. Mark(0x80, 2), .. D, .. B, .. Mark(0x80, 1), .. D, .. C, .. D];
        byte[] index = [.. deadlines.SelectMany(static each => each.Name.Concat(Mark(0x81, each.Time)))];
        int earliest = deadlines.Min(static each => each.Time);
        var header = new HashHeader(Fields: 3, deadlines.Length, FarMs + earliest, FarMs + latest);
        return Plain(RowKind.Hash, fields, index) with { Header = header.Encode(isOrderedByName: true) };
    }

    private static byte[] Mark(byte mark, int time) =>
        Written(to => ElementWriter.WriteMarkedExpiry(to, mark, FarMs + time));

    private static TestTree Set(params byte[][] leaves) => Plain(RowKind.Set, leaves).Main;

    private static TestValue SetOf(params TestTree[] children) => TestValue.Of(RowKind.Set, TestTree.Branch(children));

    private static TestTree List() => Plain(RowKind.List, A).Main;

    private static TestTree WithWrongKey(TestTree tree, bool isBad) =>
        isBad ? tree with { Top = tree.Top with { Key = tree.Top.Key with { Low = 1 } } } : tree;

    private static TestTree WithHugeId(TestTree tree, bool isBad) =>
        isBad ? tree with { Top = tree.Top with { StoredId = tree.Top.Id with { Length = int.MaxValue } } } : tree;

    /// <summary>
    /// Builds a list in which each branch repeats one child. The widths give the repetitions on each level.
    /// </summary>
    private static TestValue Repeated(int[] widths) => TestValue.Of(
        RowKind.List,
        widths.Aggregate(List(), static (child, width) => TestTree.Branch([.. Enumerable.Repeat(child, width)])));

    /// <summary>
    /// Builds a list whose leftmost branch on each level has far more children than the server would create.
    /// </summary>
    private static TestValue Wide(int levels)
    {
        TestTree wide = List(), narrow = wide;
        for (int level = 0; level < levels; level++)
        {
            wide = TestTree.Branch([wide, .. Enumerable.Repeat(narrow, 1_200)]);
            narrow = TestTree.Branch(narrow);
        }
        return TestValue.Of(RowKind.List, wide);
    }

    /// <summary>
    /// Returns a nine-byte member name. Tree branches store only the first eight bytes of a name, so they cannot tell
    /// these names apart.
    /// </summary>
    private static byte[] Long(char last) => [9, .. "12345678"u8, (byte)last];

    /// <summary>Builds a sorted set with one leaf per member. By default, the side tree has the same members.</summary>
    private static TestValue Sorted((double Score, byte[] Name)[] main, (double Score, byte[] Name)[]? side = null)
    {
        side ??= [.. main.OrderBy(static member => NameOrder.SortKeyOf(member.Name.AsSpan(1)))];
        return TestValue.Of(
            RowKind.SortedSet,
            TestTree.Of(TreeLayout.MainOf(RowKind.SortedSet), [.. main.Select(Pack)]),
            TestTree.Of(TreeLayout.SideOf(RowKind.SortedSet), [.. side.Select(Pack)]));

        static byte[] Pack((double Score, byte[] Name) member) =>
            Written(to => ElementWriter.WriteScoredMember(to, member.Score, member.Name.AsSpan(1)));
    }

    private static TestValue Series(params byte[][] elements) =>
        Plain(RowKind.Series, [.. elements.Select(static element => Written(to => ElementWriter.WriteBytes(to, element)))]);

    private static byte[] Samples(long time) =>
        Written(to => SampleBlock.Write([new Sample(time, 1), new Sample(time + 1, 2)], to));

    private static byte[] Head(DuplicatePolicy policy = default) =>
        new SeriesHead { Settings = new SeriesSettings(0, ChunkBytes: 4096, policy) }.Encode();

    private static byte[] Written(Action<ByteWriter> write)
    {
        using var to = new ByteWriter();
        write(to);
        return to.Written.ToArray();
    }
}
