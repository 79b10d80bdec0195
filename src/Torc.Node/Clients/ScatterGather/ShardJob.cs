using Torc.Core.Cells;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// The work that one shard does for a <see cref="ScatterGatherQuery"/>. <c>CommandSpec.MakeJob</c> creates one instance
/// per task.
/// </summary>
/// <remarks>
/// Like a <see cref="PendingIo"/>, the work is an iterator that yields between bounded steps. Anything may have changed
/// when it resumes, and it may be abandoned at any yield.
/// </remarks>
internal abstract class ShardJob
{
    public Shard Shard { get; private set; } = null!;

    /// <summary>The client's command.</summary>
    public CommandBuffer Arguments { get; private set; } = null!;

    /// <summary>Where the rows are stored.</summary>
    public byte Keyspace { get; protected set; }

    public TaskRequest CurrentTask { get; private set; }

    /// <summary>All are of this shard, and their copies are whole.</summary>
    public ushort[] Partitions => CurrentTask.Partitions;

    /// <summary>By which rows have expired.</summary>
    public long WallMs => CurrentTask.WallMs;

    /// <summary>The read that it waited for last.</summary>
    public ColdRead? Finished { get; set; }

    /// <summary>What the client is told.</summary>
    public string? Error { get; private set; }

    /// <summary>Whether <see cref="DigestOf"/> tells anything, when its work is over.</summary>
    public virtual bool HasDigests => false;

    /// <summary>What the error suggests if a paged value is too large to copy.</summary>
    protected virtual string TooLargeRemedy => PagedReader.ExcludeKey;

    private PagedReader Pages => field ??= new PagedReader(Shard, TooLargeRemedy);

    /// <summary>The sum of a hash of key and version of the rows that it matched in a partition.</summary>
    public virtual ulong DigestOf(ushort partition) => 0;

    public void Bind(Shard shard, CommandBuffer arguments, byte keyspace, in TaskRequest order) => (Shard, Arguments, Keyspace, CurrentTask) = (shard, arguments, keyspace, order);

    /// <summary>Parses the command. False only after <see cref="Fail"/>.</summary>
    public virtual bool Open() => true;

    /// <summary>
    /// Why it cannot answer for some partitions now, as an error's text, or null. Asked before each step. One that begins with OOM does not go away by waiting.
    /// </summary>
    /// <param name="refused">Gets those partitions.</param>
    public virtual string? Refusal(List<ushort> refused) => null;

    /// <summary>Writes the partial result of all <see cref="Partitions"/>.</summary>
    public abstract IEnumerable<PendingIoWait> Compute(ByteWriter partial);

    /// <summary>Works out the digests alone, if that takes one step.</summary>
    public virtual void TryDigest()
    {
    }

    /// <summary>Lists the rows on which the result depends.</summary>
    public abstract IEnumerable<PendingIoWait> List(KeyListing keys);

    protected void Fail(string error) => Error ??= error;

    /// <summary>The client hears of it only where there is no other copy: otherwise this one has stopped counting, and the job goes there.</summary>
    protected void FailForDamage() => Fail(
        "DAMAGED a record cannot be read from disk and no other replica has it; run torc inspect for details, "
        + "or write the key again to replace it");

    /// <summary>
    /// Runs a visit that copies a loaded row (see <see cref="PagedReader"/>). Returns what to wait for before the next
    /// attempt, or null if the visit is complete or the job has failed.
    /// </summary>
    protected PendingIoWait? ReadAll(in RecordKey key, scoped in RowView row, RowVisit visit) =>
        WaitOrFail(Pages.ReadAll(key, row, visit));

    /// <summary>Like <see cref="ReadAll"/>, for a visit that reads a few elements of a row of any size.</summary>
    protected PendingIoWait? ReadSome(in RecordKey key, scoped in RowView row, RowVisit visit) =>
        WaitOrFail(Pages.Read(key, row, visit));

    /// <summary>Lists all live rows of a prefix.</summary>
    protected IEnumerable<PendingIoWait> ListRows(byte[] prefix, KeyListing keys)
    {
        foreach (ushort partition in Partitions)
        {
            var walk = new RowWalk(Shard, Keyspace, partition, key => key.StartsWith(prefix), (ReadOnlySpan<byte> key, in RowView row) =>
            {
                if (row.IsLive(WallMs))
                    keys.Add(partition, key, row.Digest);
            });
            while (!walk.IsOver)
                yield return walk.Step(Finished) ?? PendingIoWait.ForOthers;
        }
    }

    private PendingIoWait? WaitOrFail(PagedRead read)
    {
        if (read.Error is { } error)
            Fail(error);
        return read.Wait;
    }
}
