using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Commands.Restore;

/// <summary>
/// Copies the content of one version of a paged (disk-backed) row for a shard task, yielding the shard after each
/// piece. Checkpoints in between do not matter, because they do not change the bytes.
/// </summary>
internal sealed class PagedContentCopier(ShardJob job, byte[] key, Version version, long contentLength)
{
    private const int PieceBytes = 256 << 10;

    private PageFaults _faults;

    /// <summary>Whether the copy failed because the row has changed or is unreadable.</summary>
    public bool HasFailed { get; private set; }

    /// <param name="onPiece">Receives each piece, on another thread.</param>
    public IEnumerable<PendingIoWait> Run(Action<ReadOnlySpan<byte>> onPiece)
    {
        byte[] buffer = new byte[Math.Min(PieceBytes, contentLength)];
        for (long offset = 0; offset < contentLength && !HasFailed; offset += buffer.Length)
        {
            Memory<byte> piece = buffer.AsMemory(0, (int)Math.Min(buffer.Length, contentLength - offset));
            _faults = default;
            while (TryCopy(offset, piece.Span) is { } wait)
                yield return wait;
            yield return PendingIoWait.InBackground(() => onPiece(piece.Span));
        }
    }

    /// <summary>
    /// Copies one piece. Returns the I/O to wait for before retrying, or null if the copy has succeeded or failed.
    /// </summary>
    private PendingIoWait? TryCopy(long offset, Span<byte> to)
    {
        Shard shard = job.Shard;
        var name = new RecordKey(job.Keyspace, job.Partitions[0], key);
        FindOutcome found = shard.Rows.Read(name, job.CompletedRead, shard.Outbox, out RowView row, out ColdRead? cold);
        if (found == FindOutcome.Cold)
            return new PendingIoWait(cold);
        if (found != FindOutcome.Found || row.MaxVersion != version || row.Large is not LargeRow large)
        {
            HasFailed = true;
            return null;
        }
        if (!large.IsLoaded)
        {
            shard.Chunks.Load(name);
            return PendingIoWait.NextTickOrLogWrite;
        }
        try
        {
            using PageFaults.Scope scope = _faults.Enter(shard.Paging.Cache, reply: null);
            large.CopyContent(offset, to);
            return null;
        }
        catch (PageFaultException fault)
        {
            HasFailed = !fault.IsTemporary;
            if (HasFailed)
                return null;
            _faults.Add(fault, shard.Now);
            return new PendingIoWait(shard.Paging.Load(name, fault));
        }
    }
}
