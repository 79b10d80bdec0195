using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Tests.Commands.Restore;

namespace Torc.Tests.Core.Rows.Trees;

/// <summary>
/// Trimming a stream that is stored as a B+ tree can drop leading leaves without reading them, using the entry counts
/// in their parent branch. Those counts may be too low, so they are trusted only if they add up to the stream's total.
/// Here, each of three leaves has one entry, and the test cases give the branch's counts.
/// </summary>
public sealed class StreamPrefixTests
{
    [Theory]
    [InlineData(1, 1, 1, 2)]
    [InlineData(0, 1, 1, 0)]
    [InlineData(0, 0, 0, 0)]
    public void Leaves_are_skipped_only_if_the_branches_count_all_entries(int first, int second, int third, int skipped)
    {
        TestTree stored = TreeDefects.BlocksClaiming(first, second, third);
        var cache = new NodeCache(new TreeShape(LeafBytesMax: 96, ChildrenMax: 4));
        var tree = new PagedTree(TreeLayout.MainOf(RowKind.Stream), stored.Root, new(cache, new Source(stored)));

        tree.MeasurePrefix(long.MaxValue, long.MaxValue, allEntries: 3).ShouldBe((tree.Length / 3 * skipped, skipped));
    }

    private sealed class Source(TestTree tree) : INodeSource
    {
        public PageFault Read(ChunkId id, bool mayBlock, out ReadOnlySpan<byte> bytes)
        {
            bytes = tree.Nodes.First(node => ChunkId.Of(node) == id);
            return PageFault.None;
        }
    }
}
