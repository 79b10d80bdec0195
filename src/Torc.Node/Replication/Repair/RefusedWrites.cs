using Torc.Core.Rows;
using Torc.Node.Replication.Paxos;
using Torc.Storage;

namespace Torc.Node.Replication.Repair;

/// <summary>
/// Keeps a replica from staying behind on a key after it has refused a write that the other replicas may have accepted.
/// A replica refuses a write if it has promised a newer version to an update, or lacks the row that the write builds
/// on.
/// </summary>
/// <remarks>
/// Usually a newer write follows, and the refusal does no harm. But an update that changes nothing, such as DEL of a
/// missing key, never writes the version that it was promised. The key is therefore checked when its refusals have
/// stopped, and its partition is pulled only if the row is still behind. Pulling after every refusal would copy busy
/// keys again and again.
/// </remarks>
internal sealed class RefusedWrites(ShardForRepair shard, CatchUp catchUp)
{
    private const int CheckDelayMs = 1_000;

    /// <summary>Beyond these limits, a refusal schedules the pull without a check.</summary>
    private const int KeysMax = 1_024, KeyBytesMax = 1_024;

    private readonly Dictionary<ulong, Refusal> _byKey = []; // by a hash of database and key

    /// <summary>Records a refusal. The replica is up to date once its row has reached the given version.</summary>
    public void Add(in RecordKey key, Version expected)
    {
        ulong dbKeyHash = Promises.DbKeyHashOf(key);
        long dueMicros = shard.Deadline(CheckDelayMs);
        if (_byKey.TryGetValue(dbKeyHash, out Refusal known))
            _byKey[dbKeyHash] = known with { Expected = Version.Max(known.Expected, expected), DueMicros = dueMicros };
        else if (_byKey.Count < KeysMax && key.Key.Length <= KeyBytesMax)
            _byKey.Add(dbKeyHash, new Refusal(key.Keyspace, key.Partition, key.Key.ToArray(), expected, dueMicros));
        else
            catchUp.OnWriteDropped(key.Partition);
    }

    /// <summary>Called on each tick.</summary>
    public void Run()
    {
        foreach ((ulong dbKeyHash, Refusal refusal) in _byKey)
        {
            if (refusal.DueMicros > shard.Now.MonotonicMicros)
                continue;
            _byKey.Remove(dbKeyHash);
            if (shard.IsMemberOf(refusal.Partition) && MayBeBehind(refusal))
                catchUp.OnWriteDropped(refusal.Partition);
        }
    }

    /// <summary>A row that is only on disk is not read for this check.</summary>
    private bool MayBeBehind(in Refusal refusal)
    {
        var key = new RecordKey(refusal.Keyspace, refusal.Partition, refusal.Key);
        return shard.Rows.Read(key, null, shard.Outbox, out RowView row, out _) != FindOutcome.Found
            || row.MaxVersion < refusal.Expected;
    }

    private readonly record struct Refusal(
        byte Keyspace, ushort Partition, byte[] Key, Version Expected, long DueMicros);
}
