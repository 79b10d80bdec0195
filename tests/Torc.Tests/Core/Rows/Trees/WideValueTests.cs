using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Quorum;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows.Trees;

/// <summary>
/// Tests offsets above 4 GB in a list that is stored as a B+ tree. Its manifest names the root and a journal of later
/// edits. All leaves are the same node, so the list needs almost no memory.
/// </summary>
public sealed class WideValueTests
{
    private const int ElementBytes = 60_000, Children = 50, Count = Children * Children * Children;

    private readonly MemorySource _source = new();

    [Fact]
    public void Edits_beyond_4_gb_reach_a_replica_and_are_replayed_from_the_journal()
    {
        byte[] manifest = ManifestOfLongList();
        LargeRow coordinator = Open(manifest), replica = Open(manifest);
        coordinator.Length.ShouldBeGreaterThan(1L << 32);

        Replicate(coordinator.Push(new Version(2, 1), 0, atHead: false, "last"u8), new Version(2, 1), replica);
        Replicate(
            coordinator.Replace(new Version(3, 1), 0, Count - 9, 1, [3, .. "mid"u8], 1), new Version(3, 1), replica);
        Replicate(coordinator.Trim(new Version(4, 1), 0, Count - 10, 11), new Version(4, 1), replica);

        foreach (LargeRow row in (LargeRow[])[coordinator, replica, Open(replica.Encoded.ToArray())])
        {
            row.Count.ShouldBe(11);
            row.ElementAt(0).Length.ShouldBe(ElementBytes);
            row.ElementAt(1).ToArray().ShouldBe("mid"u8.ToArray());
            row.ElementAt(10).ToArray().ShouldBe("last"u8.ToArray());
            row.Checksum.ShouldBe(coordinator.Checksum);
        }
        _source.Reads.ShouldBeLessThan(30, "three rows each read a few paths of four nodes");
    }

    [Fact]
    public void Uncommitted_edits_beyond_4_gb_become_a_patch_and_leave_the_row_unchanged()
    {
        LargeRow row = Open(ManifestOfLongList());
        uint before = row.Checksum;
        var draft = new LargeDraft(row);
        for (int push = 0; push < 3; push++)
        {
            draft.View(new Version(1, 1), out _);
            draft.AddEdit(row.Push(new Version(1, 1), 0, atHead: false, [(byte)push]));
        }
        using var patch = new ByteWriter();
        draft.WritePatch(patch);
        draft.End();
        row.Checksum.ShouldBe(before);

        row.Apply(row.Patch(new Version(2, 1), 0, patch.Written).Difference);
        row.Count.ShouldBe(Count + 3);
        row.ElementAt(Count + 2).ToArray().ShouldBe([2]);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void An_edit_beyond_4_gb_counts_as_growth_only_if_it_adds_bytes(int removed, bool grows)
    {
        LargeRow row = Open(ManifestOfLongList());
        row.View(new Version(1, 1), out RowView before);

        row.Replace(new Version(2, 1), 0, Count - 1, removed, [3, .. "new"u8], 1)
            .View(new Version(2, 1), out RowView after);

        MutationOperation.IsLonger(after, before).ShouldBe(grows, "only growth is refused when memory is full");
    }

    private static void Replicate(LargeEdit edit, Version version, LargeRow replica)
    {
        byte[] difference = edit.Difference.ToArray();
        long length = edit.Length;
        edit.Row.Apply(difference);
        replica.TryEdit(version, difference, out RowView edited).ShouldBeTrue();
        edited.Large!.Length.ShouldBe(length);
        replica.Apply(difference);
    }

    private LargeRow Open(byte[] manifest)
    {
        RowView.TryDecode(new Version(1, 1), manifest, out RowView view).ShouldBeTrue();
        var row = (LargeRow)view.Large!;
        row.Open(new NodeCache(new TreeShape(LeafBytesMax: 6 << 10, ChildrenMax: 64)), _source);
        while (!row.IsLoaded)
            row.StepReplay();
        return row;
    }

    private byte[] ManifestOfLongList()
    {
        using var bytes = new ByteWriter();
        ElementWriter.WriteBytes(bytes, new byte[ElementBytes]);
        NodeRef node = TreeLayout.MainOf(RowKind.List).Summarize(bytes.Written);
        node.StoredId = _source.Add([0, .. bytes.Written]);
        for (int level = 1; level <= 3; level++)
        {
            NodeRef[] children = [.. Enumerable.Repeat(node, Children)];
            bytes.Clear();
            NodeCodec.WriteBranch(bytes, level, children);
            node = NodeCodec.Summarize(children) with { StoredId = _source.Add(bytes.Written.ToArray()) };
        }
        using ByteWriter header = new(), summary = new(), manifest = new();
        ElementWriter.WriteHeader(header, Count);
        RowWriter.Value(summary, new Version(1, 1), RowKind.List, header.Written, 0);
        var roots =
            new TreeRoots(new TreeRoot(new NodeAddress(node.Id, 3), node.Length, node.Count, node.HashSum), default);
        new ChunkManifest().WithCheckpoint(header.Written.ToArray(), roots, 0).WriteManifest(manifest, summary.Written, node.Length);
        return manifest.Written.ToArray();
    }

    private sealed class MemorySource : INodeSource
    {
        private readonly Dictionary<ChunkId, byte[]> _nodes = [];

        public int Reads { get; private set; }

        public ChunkId Add(byte[] node)
        {
            _nodes[ChunkId.Of(node)] = node;
            return ChunkId.Of(node);
        }

        public PageFault Read(ChunkId id, bool mayBlock, out ReadOnlySpan<byte> bytes)
        {
            Reads++;
            bytes = _nodes[id];
            return PageFault.None;
        }
    }
}
