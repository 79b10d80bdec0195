using Torc.Core.Rows;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// The work that one shard does for a <see cref="ScatterGatherQuery"/>. There is one instance per task, which is the
/// query's request to this shard.
/// </summary>
/// <remarks>
/// The work is an iterator that runs in bounded steps, and yields what to wait for before the next step. Anything may
/// have changed when it resumes, and it may be abandoned at any yield.
/// </remarks>
internal abstract class ShardJob
{
    public Shard Shard { get; private set; } = null!;

    /// <summary>The client's command.</summary>
    public CommandBuffer Arguments { get; private set; } = null!;

    /// <summary>The storage keyspace that contains the rows.</summary>
    public byte Keyspace { get; protected set; }

    public TaskRequest CurrentTask { get; private set; }

    /// <summary>The task's partitions. All belong to this shard, and their local replicas are in sync.</summary>
    public ushort[] Partitions => CurrentTask.Partitions;

    /// <summary>The Unix time against which expiry is checked, which is the same on all replicas.</summary>
    public long WallMs => CurrentTask.WallMs;

    /// <summary>The completed disk read that the work last waited for.</summary>
    public ColdRead? CompletedRead { get; set; }

    /// <summary>The error for the client, or null.</summary>
    public string? Error { get; private set; }

    /// <summary>Whether <see cref="DigestOf"/> is valid after the work has finished.</summary>
    public virtual bool HasDigests => false;

    /// <summary>What the error suggests if a paged value (a collection kept on disk) is too large to copy.</summary>
    protected virtual string TooLargeRemedy => PagedReader.ExcludeKeyAdvice;

    private PagedReader Pages => field ??= new PagedReader(Shard, TooLargeRemedy);

    /// <summary>
    /// Returns the sum of the (key, version) hashes of the rows that matched in a partition. Replicas with the same sum
    /// give the same result.
    /// </summary>
    public virtual ulong DigestOf(ushort partition) => 0;

    public void Bind(Shard shard, CommandBuffer arguments, byte keyspace, in TaskRequest task) =>
        (Shard, Arguments, Keyspace, CurrentTask) = (shard, arguments, keyspace, task);

    /// <summary>Parses the command. It must call <see cref="Fail"/> before returning false.</summary>
    public virtual bool Open() => true;

    /// <summary>
    /// Returns an error if this shard cannot currently answer for some partitions, and otherwise null. It is called
    /// before each step. An error that begins with OOM is treated as permanent, so the query does not wait to retry.
    /// </summary>
    /// <param name="refused">Receives the affected partitions.</param>
    public virtual string? Refusal(List<ushort> refused) => null;

    /// <summary>Writes the partial result of all <see cref="Partitions"/>.</summary>
    public abstract IEnumerable<PendingIoWait> Compute(ByteWriter partial);

    /// <summary>Computes only the digests, if that is possible in a single step.</summary>
    public virtual void TryDigest()
    {
    }

    /// <summary>Lists the rows on which the result depends.</summary>
    public abstract IEnumerable<PendingIoWait> List(KeyListing keys);

    protected void Fail(string error) => Error ??= error;

    /// <summary>
    /// Fails because of an unreadable record. The client sees this error only if there is no other replica. Otherwise
    /// this replica is no longer in sync, and the task is reassigned.
    /// </summary>
    protected void FailForDamage() => Fail(
        "DAMAGED a record cannot be read from disk and no other replica has it; run torc inspect for details, "
        + "or write the key again to replace it");

    /// <summary>
    /// Passes a row to a callback that copies all its elements, some of which may have to be read from disk. Returns
    /// what to wait for before the next attempt, or null if the callback has completed or the job has failed.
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
            var walk = new RowWalk(
                Shard, Keyspace, partition, key => key.StartsWith(prefix),
                (ReadOnlySpan<byte> key, in RowView row) =>
                {
                    if (row.IsLive(WallMs))
                        keys.Add(partition, key, row.Digest);
                });
            while (!walk.IsFinished)
                yield return walk.Step(CompletedRead) ?? PendingIoWait.Yield;
        }
    }

    private PendingIoWait? WaitOrFail(PagedRead read)
    {
        if (read.Error is { } error)
            Fail(error);
        return read.Wait;
    }
}
