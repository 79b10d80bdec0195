using Torc.Core.Rows;
using Torc.Node.Replication.Chunks;
using Torc.Storage;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// One shard's share of a distributed query that processes the live rows with a key prefix, a few in each step. The
/// subclass receives each row fully loaded.
/// </summary>
internal abstract class PrefixJob : ShardJob
{
    /// <summary>A row that is longer than this is processed in a separate step.</summary>
    private const int ShortRowBytesMax = 8 << 10;

    private readonly Queue<byte[]> _longKeys = [];

    protected abstract byte[] Prefix { get; }

    /// <summary>Whether the subclass has all the rows that it needs, so that the scan can stop.</summary>
    protected virtual bool IsFull => false;

    public override IEnumerable<PendingIoWait> List(KeyListing keys) => ListRows(Prefix, keys);

    protected abstract bool Wants(RowKind kind);

    /// <summary>
    /// Processes one row, and must not call the store. Reading a part of a collection that is on disk throws, and the
    /// call is repeated later, so an interrupted call must have no effect.
    /// </summary>
    protected abstract void ProcessRow(ReadOnlySpan<byte> key, in RowView row);

    /// <summary>
    /// If a row of this size is too large, returns the error text that follows "the value of 'key'". Otherwise returns
    /// null.
    /// </summary>
    protected abstract string? TooLargeError(long bytes);

    /// <summary>
    /// Runs after each step that may have processed rows. It must yield at least once, so that the shard can do other
    /// work.
    /// </summary>
    protected virtual IEnumerable<PendingIoWait> AfterStep() => [PendingIoWait.Yield];

    protected IEnumerable<PendingIoWait> ProcessAllRows() => Partitions.SelectMany(ProcessPartition);

    private IEnumerable<PendingIoWait> ProcessPartition(ushort partition)
    {
        var walk = new RowWalk(Shard, Keyspace, partition, key => key.StartsWith(Prefix), Visit);
        while (!walk.IsFinished && Error is null && !IsFull)
        {
            if (walk.Step(CompletedRead) is { } diskRead)
            {
                yield return diskRead;
                continue;
            }
            if (walk.FoundDamage)
                FailForDamage();
            do
            {
                foreach (PendingIoWait wait in AfterStep())
                    yield return wait;
                if (!_longKeys.TryDequeue(out byte[]? key))
                    break;
                while (ProcessLongRow(partition, key) is { } wait)
                    yield return wait;
            } while (Error is null && !IsFull);
        }
    }

    private bool IsWanted(in RowView row) => Wants(row.Kind) && row.IsLive(WallMs);

    private void Visit(ReadOnlySpan<byte> key, in RowView row)
    {
        if (!IsWanted(row))
            return;
        if (row.IsLoaded && row.Length <= ShortRowBytesMax && !PagedReader.IsPaged(row))
            ProcessRow(key, row);
        else
            _longKeys.Enqueue(key.ToArray());
    }

    /// <summary>
    /// Processes a long row. Returns the I/O to wait for if the row or its chunks must be loaded first, and otherwise
    /// null.
    /// </summary>
    private PendingIoWait? ProcessLongRow(ushort partition, byte[] name)
    {
        var key = new RecordKey(Keyspace, partition, name);
        FindOutcome outcome = Shard.Rows.Read(key, CompletedRead, Shard.Outbox, out RowView row, out ColdRead? diskRead);
        if (outcome == FindOutcome.Cold)
            return new PendingIoWait(diskRead);
        if (outcome == FindOutcome.Damaged)
        {
            Shard.OnDamagedRecord(partition);
            FailForDamage();
        }
        if (Error is not null || !IsWanted(row))
            return null;
        if (TooLargeError(row.Length) is { } sizeError)
        {
            Fail($"ERR {PagedReader.Describe(name)} {sizeError}");
            return null;
        }
        if (row.IsLoaded)
            return ReadAll(key, row, ProcessRow);
        Shard.Chunks.Load(key);
        return PendingIoWait.NextTickOrLogWrite;
    }
}
