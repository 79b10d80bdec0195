using Torc.Core.Maps;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Decides which keys a <see cref="Transaction"/> asks to hold (reserve at their coordinators) next, and whether it may
/// wait for them.
/// </summary>
/// <remarks>
/// A transaction waits for the keys of one partition at a time, and only while it holds no key of that partition or a
/// later one, so transactions cannot deadlock. Partition numbers are the only order on which all nodes always agree: an
/// order by coordinator or by shard would save round trips, but differs between maps and between nodes.
/// <para>
/// A transaction on many partitions asks for the remaining keys at once, without waiting. If one is in use, it releases
/// the keys from that partition on, and waits for that partition. Each wait therefore brings it a step further.
/// If the memory limit forces a partition's keys to be requested in several rounds, only the first round may wait.
/// </para>
/// </remarks>
internal sealed class HoldOrder(TransactionRows rows)
{
    /// <summary>With at most this many partitions left, asking for them all at once saves too little.</summary>
    private const int SequentialPartitionsMax = 2;

    private const int TriedKeysMin = 16;

    // The most keys to request at once without waiting. It shrinks under contention, because if one key is in use, the
    // holds on all later keys must be released again.
    private int _triedKeysMax = Transaction.KeysMax;

    /// <summary>
    /// Whether a key that was requested without waiting was in use, so that the next round must wait for its partition.
    /// </summary>
    public bool WasRefused { get; private set; }

    /// <summary>Whether the keys from the latest call of <see cref="TakeNext"/> may be waited for.</summary>
    public bool MayWait { get; private set; }

    /// <summary>
    /// Returns a partition's position in the order, which is normally its number. Until the cluster's feature level
    /// reaches AtomicCommits, nodes of earlier releases may be running. They order holds by first replica and shard, so
    /// this node must do the same to avoid deadlocks with them.
    /// </summary>
    public static int RankOf(Session session, int partition) => session.View.Map!.Level >= ClusterLevel.AtomicCommits
        ? partition
        : (session.View.Map.ReplicasOf(partition)[0] * ClusterMap.PartitionsMax) + session.Node.ShardOf(partition);

    /// <summary>Adds the keys to ask for next to an empty list. It stays empty if all keys are held.</summary>
    /// <param name="into">Receives the rows of the keys.</param>
    /// <param name="keysMax">
    /// The maximum number of keys. After a refusal, it should allow for a whole partition.
    /// </param>
    public void TakeNext(List<TransactionRow> into, int keysMax)
    {
        rows.Sort();
        int first = FirstMissingRank(), missingRanks = 0, lastMissing = -1, lastHeld = -1;
        for (int index = 0; index < rows.Count; index++)
        {
            int rank = rows.RankAt(index);
            missingRanks += !rows[index].IsHeld && rank != lastMissing ? 1 : 0;
            if (rows[index].IsHeld)
                lastHeld = rank;
            else
                lastMissing = rank;
        }
        MayWait = lastHeld < first && (lastHeld < 0 || WasRefused || missingRanks <= SequentialPartitionsMax);
        if (!MayWait)
            keysMax = Math.Min(keysMax, _triedKeysMax);
        WasRefused = false;
        for (int index = 0; index < rows.Count; index++)
        {
            if (!rows[index].IsHeld && into.Count < keysMax && (!MayWait || rows.RankAt(index) == first))
                into.Add(rows[index]);
        }
        if (!MayWait)
            _triedKeysMax = Math.Min(Transaction.KeysMax, 2 * _triedKeysMax);
    }

    /// <summary>Returns the keys to release after a key that was requested without waiting was in use.</summary>
    public List<TransactionRow> OnRefused(int triedKeys)
    {
        WasRefused = true;
        _triedKeysMax = Math.Max(TriedKeysMin, triedKeys / 2);
        int first = FirstMissingRank();
        List<TransactionRow> later = [];
        for (int index = 0; index < rows.Count; index++)
        {
            if (rows[index].IsHeld && rows.RankAt(index) >= first)
                later.Add(rows[index]);
        }
        return later;
    }

    private int FirstMissingRank()
    {
        for (int index = 0; index < rows.Count; index++)
        {
            if (!rows[index].IsHeld)
                return rows.RankAt(index);
        }
        return int.MaxValue;
    }
}
