// The keys of a PreparedPart that get the chunked value of another key without a copy (MoveOrigin).
//
// Replicas split a value differently, so a replica replaces the manifest in each such entry with its own, and logs that
// with the part. If it has not locked the old key, or lacks the version that moves, it refuses all keys of the part.
// Should the others commit, it then fetches the value like any row that it has missed.
//
// After the commit, all owners are assigned to their new keys before any row of the part is stored. So if the log ends
// in between, the only rows without their chunks are those that the restored part is about to replace, even if the
// values move in a chain or a cycle. Both steps can be repeated.

using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Commits;

internal sealed class PreparedMoves(ShardForCommits shard, BatchKey[] keys)
{
    private readonly List<Move> _moves = [];
    private readonly long _splitsUntilMicros = shard.Deadline(shard.Options.OperationTimeoutMs / 2);
    private IEnumerator<ColdRead?>? _handover;
    private ColdRead? _read;
    private RecordSplit _split;
    private int _prepared;
    private bool _isRestored;

    /// <summary>The space that this replica's manifests and the records of their owners take.</summary>
    public SpaceNeed Need { get; private set; }

    /// <summary>Whether the old rows of the part's keys may have lost their chunks.</summary>
    public bool MayHaveAssignedOwners => _isRestored || _handover is not null;

    /// <summary>Returns null if none of the keys has an origin.</summary>
    public static PreparedMoves? Of(ShardForCommits shard, BatchKey[] keys) =>
        Array.Exists(keys, static key => key.Entry.Origin is not null) ? new PreparedMoves(shard, keys) : null;

    /// <summary>Protects the values of a part that was logged before a restart.</summary>
    public void Restore()
    {
        _isRestored = true;
        foreach (BatchKey key in keys)
        {
            if (key.Entry.Origin is not { StorageName.Length: > 0 } origin)
                continue;
            ChunkOwner owner = shard.Chunks.Table.OfStorageName(OwnerRecord.Decode(origin.StorageName, key.Partition));
            Add(key, key.Entry, owner);
        }
    }

    /// <summary>Call it after all keys have been validated. Returns the vote for the part, or null to wait.</summary>
    public KeyVote? Prepare(KeyVote[] votes, ColdRead? finished, out ColdRead? cold)
    {
        cold = null;
        for (; _prepared < keys.Length; _prepared++)
        {
            if (keys[_prepared].Entry.Origin is not { } origin || votes[_prepared] > KeyVote.NotInSync)
                continue;
            int source = Array.FindIndex(keys, origin.Is);
            if (source < 0) // a very large batch has several parts for one shard
                return KeyVote.MissingChunks;
            KeyVote? vote = votes[source] > KeyVote.NotInSync
                ? votes[source]
                : Prepare(keys[_prepared], keys[source], finished, out cold);
            if (vote != KeyVote.Prepared)
                return vote;
            _split = default;
        }
        return KeyVote.Prepared;
    }

    /// <summary>Returns a key as this replica logs it.</summary>
    public BatchKey ToLog(BatchKey key) => MoveTo(key) is { } move ? key with { Entry = move.Entry } : key;

    /// <summary>Assigns the owners after the commit. Returns false if the caller has to wait and try again.</summary>
    public bool TryHandOver(ColdRead? finished, out ColdRead? cold)
    {
        _read = finished;
        _handover ??= HandOver().GetEnumerator();
        bool waits = _handover.MoveNext();
        cold = waits ? _handover.Current : null;
        return !waits;
    }

    /// <summary>Stores the row of any key of the part.</summary>
    public ApplyResult Apply(BatchKey key, ColdRead? finished)
    {
        Move? arriving = MoveTo(key), involved = arriving ?? MoveFrom(key);
        shard.Chunks.MovedOwner = involved is { Handover.IsAssigned: true } ? involved.Handover.Owner : null;
        ApplyResult applied = (arriving?.Entry ?? key.Entry).Apply(shard, key.Partition, finished);
        shard.Chunks.MovedOwner = null;
        if (applied.Outcome == ApplyOutcome.Applied)
            arriving?.Handover.InstallRow(key.Entry.Stamp, isChanged: arriving.Origin.Patch.Length > 0);
        return applied;
    }

    /// <summary>Called when the part releases its locks. Any key that it stores later is an ordinary row.</summary>
    public void End()
    {
        foreach (Move move in _moves)
            move.Handover.End();
        _moves.Clear();
    }

    private KeyVote? Prepare(in BatchKey key, in BatchKey source, ColdRead? finished, out ColdRead? cold)
    {
        MoveOrigin origin = key.Entry.Origin!;
        RowView moved = key.Entry.View();
        FindOutcome found = shard.Rows.Read(
            source.RecordKey, finished, shard.Outbox, out RowView row, out RecordView record, out cold);
        if (found == FindOutcome.Cold)
            return null;
        if (found != FindOutcome.Found || row.MaxVersion != origin.Version || row.Kind != moved.Kind)
            return KeyVote.MissingChunks;
        if (row.Large is not LargeRow { Manifest: not null } large)
        {
            bool waits = shard.Now.MonotonicMicros < _splitsUntilMicros
                && _split.DelaysHandover(shard, source.RecordKey, row, record);
            return waits ? null : KeyVote.MissingChunks;
        }
        LargeValue value = origin.Patch.Length == 0 ? large : large.Patch(key.Entry.Stamp, expiryMs: 0, origin.Patch);
        using var manifest = new ByteWriter();
        ChunkManifest.Rewrite(manifest, value.Encoded, ((LargeRow)moved.Large!).Summary);
        int bytes = manifest.Length + key.Entry.Key.Length + ChunkedRows.RecordOverheadBytes;
        if (bytes > shard.RecordBytesMax)
            return KeyVote.TooLarge;
        Need += new SpaceNeed(bytes + (2 * origin.Bytes), Grows: false, AddsKey: false);
        ChunkOwner owner = shard.Chunks.OwnerOf(source.RecordKey);
        MoveOrigin logged = origin with { Patch = [], StorageName = OwnerRecord.Encode(owner.StorageName) };
        Add(key, key.Entry with { Row = manifest.Written.ToArray(), Origin = logged }, owner);
        return KeyVote.Prepared;
    }

    private void Add(in BatchKey key, BatchEntry logged, ChunkOwner owner)
    {
        MoveOrigin origin = key.Entry.Origin!;
        var source = new RecordKey(origin.Keyspace, key.Partition, origin.Key);
        _moves.Add(new Move(key, new ValueHandover(owner, source, key.RecordKey)) { Entry = logged });
    }

    private IEnumerable<ColdRead?> HandOver()
    {
        Move[] moves = [.. _moves.Where(move => shard.IsMemberOf(move.Key.Partition))];
        foreach (Move move in _isRestored ? [] : moves)
        {
            if (move.Handover.TakeRow(move.Origin.Version, move.Entry.View(), move.Origin.Patch) is { } manifest)
                move.Entry = move.Entry with { Row = manifest };
        }
        foreach (Move move in moves.Where(static move => !move.Handover.IsAssigned))
        {
            // If a row has been stored, the owner was assigned before, and may have moved on since. The log then has
            // lost the record that the part had ended.
            Version source = Version.None, destination = Version.None;
            while (_isRestored && !TryReadVersion(move.Handover.Origin, out source, out ColdRead? cold))
                yield return cold;
            while (_isRestored && !TryReadVersion(move.Handover.Destination, out destination, out ColdRead? cold))
                yield return cold;
            if (source > move.Origin.Version || destination >= move.Entry.Stamp)
                continue;
            while (MoveFrom(move.Key) is null && !move.Handover.TryRetireOldValue(_read, out ColdRead? cold))
                yield return cold;
            while (!move.Handover.TryAssign(_read, out ColdRead? cold))
                yield return cold;
        }
    }

    private bool TryReadVersion(in RecordKey key, out Version version, out ColdRead? cold)
    {
        FindOutcome found = shard.Store.Find(key, _read, out RecordView record, out cold);
        version = found == FindOutcome.Found ? Version.FromNumber(record.Version) : Version.None;
        return found != FindOutcome.Cold;
    }

    private Move? MoveTo(BatchKey key) => _moves.Find(move => ReferenceEquals(move.Key.Entry, key.Entry));

    private Move? MoveFrom(BatchKey key) => _moves.Find(move => move.Origin.Is(key));

    private sealed record Move(BatchKey Key, ValueHandover Handover)
    {
        /// <summary>The entry with this replica's manifest.</summary>
        public required BatchEntry Entry { get; set; }

        public MoveOrigin Origin => Key.Entry.Origin!;
    }
}
