using Torc.Base;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Paging;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Tests the mark phase of garbage collection for the B+ tree nodes of a paged collection. A lease keeps a replaced
/// tree alive for its readers, and a claim protects a node that comes into use after marking has begun.
/// </summary>
public sealed class NodeMarksTests
{
    private readonly LoopCluster _cluster = new(
        nodes: 1, partitions: 1, shards: 1,
        storage: new StorageOptions { SegmentBytes = 32 << 20, Mode = StorageMode.Memory });
    private readonly ChunkOwner _owner;

    public NodeMarksTests() => _owner = _cluster.ShardOf(0).Chunks.OwnerOf(new RecordKey(0, 0, "key"u8));

    [Fact]
    public void A_node_is_kept_until_the_walk_has_ended_and_afterwards_only_if_it_is_claimed()
    {
        using var marks = new NodeMarks(_owner);
        _owner.Trees.Claim(Node(1));
        marks.MustKeep(Node(2)).ShouldBeTrue();

        Walk(marks);

        marks.MustKeep(Node(1)).ShouldBeTrue();
        marks.MustKeep(Node(2)).ShouldBeFalse();
    }

    [Fact]
    public void Every_node_is_kept_once_there_are_too_many_claims_to_remember()
    {
        using var marks = new NodeMarks(_owner);
        Walk(marks);
        for (int number = 1; number < NodeMarks.ClaimsMax; number++)
            _owner.Trees.Claim(Node(number));
        marks.MustKeep(Node(0)).ShouldBeFalse();

        _owner.Trees.Claim(Node(NodeMarks.ClaimsMax));
        _owner.Trees.Claim(Node(-1));

        marks.HasTooManyClaims.ShouldBeTrue();
        marks.MustKeep(Node(-1)).ShouldBeTrue();
    }

    [Fact]
    public void Leases_that_share_their_leaves_do_not_multiply_the_marks()
    {
        const int Leases = 300, Leaves = 1_000;
        NodeRef[] leaves =
            [.. Enumerable.Range(0, Leaves).Select(static leaf => new NodeRef { StoredId = Node(leaf) })];
        for (int lease = 0; lease < Leases; lease++)
        {
            leaves[0].HashSum = (ulong)lease;
            LeaseBranch(leaves);
        }
        using var marks = new NodeMarks(_owner);

        int markedMax = Walk(marks);

        marks.ReachedCount.ShouldBe(Leases + Leaves);
        markedMax.ShouldBeLessThan(Leases * Leaves / 4);
    }

    private static ChunkId Node(int number) => ChunkId.Of(BitConverter.GetBytes(number));

    private void LeaseBranch(NodeRef[] children)
    {
        using var branch = new ByteWriter();
        NodeCodec.WriteBranch(branch, level: 1, children);
        ChunkId id = ChunkId.Of(branch.Written);
        _owner.Trees.TryPut(new IdleTask(_owner.Shard), id, branch.Written, out _).ShouldBeTrue();
        _owner.Trees.AddLease(new TreeRoots(new TreeRoot(new NodeAddress(id, 1), 1, 1, 0), default), ms: 60_000);
    }

    /// <summary>Runs the mark phase, and returns the peak number of marks.</summary>
    private int Walk(NodeMarks marks)
    {
        int markedMax = 0;
        foreach (PendingIoWait wait in marks.Walk(new IdleTask(_owner.Shard), expiresLeases: false))
        {
            markedMax = Math.Max(markedMax, marks.ReachedCount);
            wait.DiskRead!.Run(_cluster[0].Disks[0]);
        }
        marks.IsComplete.ShouldBeTrue();
        return markedMax;
    }

    private sealed class IdleTask(ShardForChunks shard) : PendingIo(shard)
    {
        protected override IEnumerable<PendingIoWait> Run() => [];
    }
}
