using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// Brings this replica up to date for the keys on which a distributed query found that replicas differ. It reads them
/// at the query's consistency level, which triggers read repair. A read can succeed without updating this replica, so
/// each row is checked afterward.
/// </summary>
internal sealed class KeyRepair(ShardJob job, ConsistencyLevel level, IResumable run) : IRequestOwner
{
    private const int ReadsAtOnceMax = 128;

    /// <summary>The finished reads, each with the version that it found, which is None for a missing key.</summary>
    private readonly List<(Request Read, Version Found)> _answered = [];
    private int _inFlight;
    private bool _waits;

    /// <summary>The error that explains why this replica may still be stale, or null if the repair succeeded.</summary>
    public string? Refusal { get; private set; }

    private Shard Shard => job.Shard;

    public IEnumerable<PendingIoWait> Run()
    {
        for (int at = 0; at < job.CurrentTask.Keys.Length && Refusal is null;)
        {
            _answered.Clear();
            at = Read(at);
            _waits = _inFlight > 0;
            yield return _waits ? PendingIoWait.ForPeers : PendingIoWait.Yield;
            foreach ((Request read, Version found) in _answered)
            {
                while (Verify(read, found) is { } diskRead)
                    yield return new PendingIoWait(diskRead);
                read.Arguments.Dispose();
            }
        }
    }

    public void OnEnded(Request request, ReadOnlySpan<byte> reply)
    {
        if (ReplyReader.IsError(reply))
            Refusal ??= ReplyReader.ErrorText(reply).Text();
        else
            _answered.Add((request, ReplyReader.IsNull(reply) ? Version.None : VersionIn(reply)));
        // After the last reply, schedule Run to resume. Yield's "disk read" is an empty background job that ends at
        // once.
        if (--_inFlight == 0 && _waits)
            Shard.Park(run, PendingIoWait.Yield.DiskRead);
    }

    /// <summary>
    /// Extracts the version from the last two fields of an <see cref="InternalCommands.ReadMetadata"/> reply.
    /// </summary>
    private static Version VersionIn(ReadOnlySpan<byte> reply)
    {
        var head = new ReplyReader(reply);
        for (int before = head.ArrayHeader() - 2; before > 0; before--)
            head.Bulk();
        return new Version(head.BulkNumber(), head.BulkNumber());
    }

    /// <summary>
    /// Starts a batch of reads at an offset in the task's key list, and returns the offset of the next batch.
    /// </summary>
    private int Read(int at)
    {
        CommandSpec spec = Shard.Commands.Find(InternalCommands.ReadMetadata)!;
        var keys = new ByteReader(job.CurrentTask.Keys.Span[at..]);
        _waits = false;
        for (int begun = 0; begun < ReadsAtOnceMax && keys.Remaining > 0 && Refusal is null; begun++)
        {
            var request = new Request
            {
                Spec = spec,
                Kind = spec.Kind,
                Keyspace = job.Keyspace,
                ReadLevel = level,
                Protocol = RespProtocol.Resp2,
                Owner = this
            };
            request.Arguments.Add(spec.NameBytes);
            request.Arguments.Add(keys.ReadBlob());
            request.RouteByKey(1, Shard.View.Map!);
            if (keys.Failed || !job.Partitions.AsSpan().Contains(request.Partition))
            {
                Refusal = TaskCommand.MalformedError;
                break;
            }
            _inFlight++;
            Shard.RunHere(request);
        }
        return job.CurrentTask.Keys.Length - keys.Remaining;
    }

    /// <summary>
    /// Checks that the local row is as new as the version that the read found. Returns the disk read to wait for if the
    /// row is not in memory, and otherwise null.
    /// </summary>
    private ColdRead? Verify(Request read, Version found)
    {
        var key = new RecordKey(read.Keyspace, read.Partition, read.KeyHash, read.Key);
        if (Shard.Rows.Read(key, job.CompletedRead, Shard.Outbox, out RowView row, out ColdRead? diskRead) == FindOutcome.Cold)
            return diskRead;
        // LacksValue means that the replica has a TTL change, but not the write that created the value.
        if (found.IsNone ? row.IsLive(Shard.Now.EarliestMs) : row.MaxVersion < found || row.LacksValue)
            Refusal ??= "UNAVAILABLE an out-of-date replica could not be repaired; try again later";
        return null;
    }
}
