using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Commands.Restore;

/// <summary>
/// Computes the key count and content hash (<see cref="ContentRoot"/>) of each database on one replica, so that a
/// restore can be verified. It skips a key if the key or any of its hash fields expires by the time given in the task.
/// </summary>
internal sealed class RootsJob : ShardJob
{
    /// <summary>A longer row is hashed in a separate step, so that the scan does not block the shard.</summary>
    private const int ShortRowBytesMax = 32 << 10;

    private const string Unreadable =
        "UNAVAILABLE a value changed while it was being read, or is unreadable; try again";

    private readonly Queue<byte[]> _longKeys = [];
    private readonly ContentHasher _hasher = new();
    private byte[] _keyspaces = [];
    private ContentRoot _root;

    /// <summary>Parses the database numbers. Returns null if one is invalid or there are too many.</summary>
    public static byte[]? KeyspacesOf(CommandBuffer arguments)
    {
        byte[] keyspaces = new byte[Math.Max(arguments.Count - RootsPlan.KeyspacesAt, 0)];
        for (int index = 0; index < keyspaces.Length; index++)
        {
            if (index == KeyspaceSettings.UserKeyspacesMax || !ArgumentText.TryKeyspace(arguments[RootsPlan.KeyspacesAt + index], out keyspaces[index], out _))
                return null;
        }
        return keyspaces;
    }

    public override bool Open()
    {
        _keyspaces = KeyspacesOf(Arguments) ?? [];
        if (_keyspaces.Length == 0 || Partitions.Length != 1)
            Fail(TaskCommand.MalformedError);
        return Error is null;
    }

    public override IEnumerable<PendingIoWait> Compute(ByteWriter partial)
    {
        partial.ArrayHeader(2 * _keyspaces.Length);
        foreach (byte database in _keyspaces)
        {
            (Keyspace, _root) = (Shard.View.Map!.StorageIds.StorageIdOf(database), default);
            var walk = new RowWalk(Shard, Keyspace, Partitions[0], static _ => true, Visit);
            while (!walk.IsFinished && Shard.Store.Counts(Keyspace, Partitions[0]).Records > 0)
            {
                yield return walk.Step(CompletedRead) ?? PendingIoWait.Yield;
                while (_longKeys.TryDequeue(out byte[]? key))
                {
                    foreach (PendingIoWait wait in AddLong(key))
                        yield return wait;
                }
            }
            if (walk.FoundDamage)
                Fail(Unreadable);
            partial.Integer(_root.Keys);
            partial.Bulk(_root.HashText);
        }
    }

    /// <summary>Lists no keys, because this task never triggers a repair of replicas.</summary>
    public override IEnumerable<PendingIoWait> List(KeyListing keys) => [];

    private void Visit(ReadOnlySpan<byte> key, in RowView row)
    {
        if (Shard.View.Map!.Feeds.TryFindStream(Keyspace, key, out _, out _))
            return; // skip the streams of change feeds, which a restore recreates empty
        if (row.Large is not null || row.Length > ShortRowBytesMax)
            _longKeys.Enqueue(key.ToArray());
        else
            Add(key, row);
    }

    private void Add(ReadOnlySpan<byte> key, in RowView row)
    {
        if (row.IsLive(WallMs) && ValueHead.Of(row) is var head && head.EarliestExpiryMs(row.Value) > WallMs)
            _root += ContentRoot.Of(key, head, ValueHead.ValueOf(row), Shard.View.Map!.Level);
        (row.Large as LargeRow)?.ReleaseFlattened(); // free the contiguous copy made by reading the whole value
    }

    private IEnumerable<PendingIoWait> AddLong(byte[] key)
    {
        IEnumerable<PendingIoWait> rest;
        while (!TryBegin(key, out rest, out ColdRead? cold))
            yield return new PendingIoWait(cold);
        foreach (PendingIoWait wait in rest.Prepend(PendingIoWait.Yield))
            yield return wait;
    }

    private IEnumerable<PendingIoWait> AddPaged(PagedContentCopier copier)
    {
        foreach (PendingIoWait wait in copier.Run(_hasher.Append))
            yield return wait;
        if (copier.HasFailed)
            Fail(Unreadable);
        _root += _hasher.End();
    }

    private IEnumerable<PendingIoWait> AddChunked(byte[] key, ChunkedValue value)
    {
        foreach (ChunkId chunk in value.Chunks)
        {
            byte[]? bytes;
            while (!TryRead(key, chunk, out bytes, out ColdRead? cold))
                yield return new PendingIoWait(cold);
            if (bytes is null)
                Fail(Unreadable);
            yield return PendingIoWait.InBackground(() => value.AddChunk(bytes));
        }
        bool isValid = false;
        yield return PendingIoWait.InBackground(() => isValid = value.TryEnd());
        if (!isValid)
            Fail(Unreadable);
        _root += _hasher.End();
    }

    /// <summary>
    /// Hashes an unchunked row, or starts hashing a chunked row and returns the remaining steps. Returns false if a
    /// disk read is needed first.
    /// </summary>
    private bool TryBegin(byte[] key, out IEnumerable<PendingIoWait> rest, out ColdRead? cold)
    {
        rest = [];
        FindOutcome found = Shard.Rows.Read(new RecordKey(Keyspace, Partitions[0], key), CompletedRead, Shard.Outbox, out RowView row, out cold);
        if (found == FindOutcome.Damaged)
        {
            Fail(Unreadable);
        }
        else if (found == FindOutcome.Found && !row.IsChunked)
        {
            Add(key, row);
        }
        else if (found == FindOutcome.Found && row.IsLive(WallMs) && Expirations.EarliestMs(row) > WallMs)
        {
            _hasher.Begin(key, ValueHead.Of(row), Shard.View.Map!.Level);
            if (row.Large is LargeRow { IsPaged: true } paged)
            {
                _hasher.Append(paged.Header);
                rest = AddPaged(new PagedContentCopier(this, key, row.MaxVersion, paged.ContentLength));
            }
            else
            {
                rest = AddChunked(key, new ChunkedValue(row, _hasher.Append));
            }
        }
        return found != FindOutcome.Cold;
    }

    private bool TryRead(byte[] key, ChunkId chunk, out byte[]? bytes, out ColdRead? cold)
    {
        RecordKey name = Shard.Chunks.Table.StorageNameOf(new RecordKey(Keyspace, Partitions[0], key));
        FindOutcome found =
            Shard.Store.Find(ChunkOwner.KeyOf(chunk, name), CompletedRead, out RecordView record, out cold);
        bytes = found == FindOutcome.Found ? record.Row.ToArray() : null;
        return found != FindOutcome.Cold;
    }
}
