using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Large;
using Torc.Core.Cells.Trees;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;
using Torc.Storage;

namespace Torc.Commands.Restore;

/// <summary>From the best to the worst.</summary>
internal enum AuditState : byte
{
    Passed,
    Running,
    Incomplete,
    Unsupported,
    Malformed,
}

/// <summary>
/// One replica's part of a <see cref="PagedLoad"/>. It starts the audit of the value's trees, which outlives the job,
/// and reports its state. Trees that have passed are leased as complete, so the write of their manifest does not wait.
/// </summary>
internal sealed class AuditJob : ShardJob
{
    /// <summary>The job waits this long for a result, which also paces a client that repeats the command.</summary>
    private const int WaitMs = 500;

    private LargeRow _row = null!;

    public override bool Open()
    {
        if (Arguments.Count == PagedLoad.StubAt + 1 && Partitions.Length == 1
            && TreeAudit.ReadStub(Arguments[PagedLoad.StubAt]) is { } row)
            _row = row;
        else
            Fail(TaskCommand.MalformedError);
        return Error is null;
    }

    public override IEnumerable<PendingIoWait> Compute(ByteWriter partial)
    {
        AuditState state;
        long untilMicros = Shard.Deadline(WaitMs);
        while ((state = Poll()) == AuditState.Running && Shard.Now.MonotonicMicros < untilMicros)
            yield return PendingIoWait.Later;
        partial.WriteByte((byte)state);
    }

    public override IEnumerable<PendingIoWait> List(KeyListing keys) => [];

    private AuditState Poll()
    {
        if (!PagedLoad.CanPage(Shard, Shard.View.Map!) || !Shard.Chunks.MayChunk(Arguments[PagedLoad.KeyAt]))
            return AuditState.Unsupported;
        ChunkOwner owner = Shard.Chunks.OwnerOf(new RecordKey(Keyspace, Partitions[0], Arguments[PagedLoad.KeyAt]));
        TreeRoots roots = _row.Parts!.Trees!;
        if (owner.Trees.HasComplete(roots))
        {
            owner.Trees.AddLease(roots, ChunkSweep.UnusedMs(Shard)); // other replicas may take much longer
            return AuditState.Passed;
        }
        if (owner.Tasks.OfType<Audit>().FirstOrDefault(audit => audit.Roots == roots) is { } running)
            return running.State;
        owner.Start(new Audit(owner, _row));
        return AuditState.Running;
    }

    /// <summary>Reads every node, and fetches those that this replica has missed.</summary>
    private sealed class Audit(ChunkOwner owner, LargeRow row) : PendingIo(owner.Shard)
    {
        private const int NodesPerStep = 64;
        private const int BytesPerStep = 1 << 20;

        public TreeRoots Roots => row.Parts!.Trees!;

        public AuditState State { get; private set; } = AuditState.Running;

        protected override IEnumerable<PendingIoWait> Run()
        {
            var audit = new TreeAudit(row.Kind, Roots);
            while (State == AuditState.Running && audit.Next(NodesPerStep, BytesPerStep) is [_, ..] nodes)
            {
                foreach (PendingIoWait wait in Check(audit, nodes))
                    yield return wait;
            }
            if (State == AuditState.Running)
            {
                owner.Trees.AddLease(Roots, ChunkSweep.UnusedMs(Shard));
                yield break;
            }
            for (long until = Shard.Deadline(ChunkSweep.FormerMs(Shard)); Shard.Now.MonotonicMicros < until;)
                yield return PendingIoWait.Later; // so that the next job finds the failure
        }

        private IEnumerable<PendingIoWait> Check(TreeAudit audit, ChunkId[] nodes)
        {
            owner.Trees.InUseUntilMicros = Shard.Deadline(ChunkSweep.UnusedMs(Shard));
            Array.ForEach(nodes, owner.Trees.Claim);
            var search = new ChunkSearch(this, owner.Trees, nodes);
            foreach (PendingIoWait wait in search.Run(keeps: true))
                yield return wait;
            if (search.FetchedBytes > 0)
                Shard.Paging.Scrub.Request(owner.Key.Partition); // no manifest may ever refer to those nodes
            if (search.HasFailedToKeep || Array.IndexOf(search.Found, null) >= 0)
            {
                State = AuditState.Incomplete;
                yield break;
            }
            bool isRight = false;
            yield return PendingIoWait.Aside(() => isRight = audit.TryAccept(search.Found!));
            if (!isRight)
                State = AuditState.Malformed;
        }
    }
}
