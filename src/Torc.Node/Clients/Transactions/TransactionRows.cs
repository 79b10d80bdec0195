using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// The rows of a <see cref="Transaction"/>, indexed by key and sorted in the order in which the transaction holds
/// (reserves) them (<see cref="HoldOrder"/>).
/// </summary>
internal sealed class TransactionRows(PlanContext context)
{
    private readonly record struct RowSortKey(int Rank, ulong KeyHash);

    /// <summary>Above this number of rows, lookups use a dictionary instead of a linear search.</summary>
    private const int LinearSearchMax = 16;

    // The first element of each entry is the row's position in the sort order.
    private readonly List<(RowSortKey Place, TransactionRow Row)> _all = [];
    private Dictionary<ulong, List<TransactionRow>>? _byHash;
    private bool _isSorted = true;

    public int Count => _all.Count;

    /// <summary>Returns the number of user keys, excluding the internal rows that buffer change feed entries.</summary>
    public int CountKeys() => _all.Count(static entry => entry.Row.StorageKeyspace != FeedKeys.OutboxKeyspace);

    public TransactionRow this[int index] => _all[index].Row;

    public IEnumerable<TransactionRow> Held => _all.Where(static row => row.Row.IsHeld).Select(static row => row.Row);

    public IEnumerable<TransactionRow> Of(byte keyspace) =>
        _all.Where(row => row.Row.Keyspace == keyspace).Select(static row => row.Row);

    /// <summary>
    /// The rows to write, in command order, so that a client that is blocked on several of them is served from the key
    /// that was written first.
    /// </summary>
    public IEnumerable<TransactionRow> ToBeWritten => _all
        .Where(static row => row.Row.IsToBeWritten)
        .Select(static row => row.Row)
        .OrderBy(static row => row.LastCommandNumber);

    /// <summary>Returns the rows to their pool. The transaction must have ended.</summary>
    public void Return()
    {
        foreach ((_, TransactionRow row) in _all)
            row.Return();
        _all.Clear();
        _byHash = null;
    }

    public TransactionRow? Find(byte keyspace, ReadOnlySpan<byte> key) => Find(HashOf(keyspace, key), keyspace, key);

    public TransactionRow FindOrAdd(byte keyspace, ReadOnlySpan<byte> key)
    {
        ulong keyHash = HashOf(keyspace, key);
        if (Find(keyHash, keyspace, key) is { } found)
            return found;
        int partition = context.Session.View.Map!.PartitionOf(Slots.Of(key));
        TransactionRow row = TransactionRow.Rent(keyspace, context.Databases.StorageIdOf(keyspace), key, partition);
        row.IsLinearizable = context.Session.View.Map!.PolicyAt(row.StorageKeyspace) == KeyspacePolicy.Linearizable;
        Add(new RowSortKey(HoldOrder.RankOf(context.Session, partition), keyHash), row);
        return row;
    }

    private void Add(RowSortKey sortKey, TransactionRow row)
    {
        _all.Add((sortKey, row));
        _isSorted = false;
        if (_byHash is not null)
            Link(sortKey.KeyHash, row);
        else if (_all.Count > LinearSearchMax)
            BuildIndex();
    }

    private void BuildIndex()
    {
        _byHash = [];
        _all.ForEach(each => Link(each.Place.KeyHash, each.Row));
    }

    private TransactionRow? Find(ulong keyHash, byte keyspace, ReadOnlySpan<byte> key)
    {
        if (_byHash is null)
        {
            foreach ((RowSortKey sortKey, TransactionRow row) in _all)
            {
                if (sortKey.KeyHash == keyHash && row.Keyspace == keyspace && row.Key.SequenceEqual(key))
                    return row;
            }
            return null;
        }
        if (!_byHash.TryGetValue(keyHash, out List<TransactionRow>? rows))
            return null;
        foreach (TransactionRow row in rows)
        {
            if (row.Keyspace == keyspace && row.Key.SequenceEqual(key))
                return row;
        }
        return null;
    }

    private void Link(ulong keyHash, TransactionRow row)
    {
        if (!_byHash!.TryGetValue(keyHash, out List<TransactionRow>? rows))
            _byHash.Add(keyHash, rows = []);
        rows.Add(row);
    }

    /// <summary>Puts the rows in the order of their ranks.</summary>
    public void Sort()
    {
        if (!_isSorted)
            _all.Sort(static (left, right) => Compare(left.Place, right.Place));
        _isSorted = true;
    }

    /// <summary>Returns the position of a row's partition in the order in which holds are taken.</summary>
    public int RankAt(int index) => _all[index].Place.Rank;

    /// <summary>Forgets the keys that are not held. A run that needs one of them adds it again.</summary>
    public void RemoveUnheld() => Remove(held: false);

    /// <summary>Hands the held rows, with their holds, to another transaction of the same call.</summary>
    public void MoveHeldTo(TransactionRows other)
    {
        foreach ((RowSortKey sortKey, TransactionRow row) in _all.Where(static entry => entry.Row.IsHeld))
            other.Add(sortKey, row);
        Remove(held: true);
    }

    private void Remove(bool held)
    {
        _all.RemoveAll(entry => entry.Row.IsHeld == held);
        if (_byHash is not null)
            BuildIndex();
    }

    /// <summary>
    /// After the commit, adds an "expired" notification for each expired key that was replaced, ahead of the other
    /// notifications.
    /// </summary>
    public void AddExpiredEvents(Transaction transaction)
    {
        if ((context.Session.Node.Broker.WantedEvents & KeyEventKinds.Expired) == 0)
            return;
        byte[]? later = null;
        foreach ((_, TransactionRow row) in _all)
        {
            if (!row.RemovesExpiredAt(transaction.Now.EarliestMs))
                continue;
            if (later is null)
            {
                later = transaction.Events.Written.ToArray();
                transaction.Events.Clear();
            }
            KeyEventRecord.Write(transaction.Events, KeyEvents.Expired, row.Keyspace, row.Key);
        }
        if (later is not null)
            transaction.Events.Write(later);
    }

    /// <summary>Restores all rows to the state in which they were read.</summary>
    public void Undo() => _all.ForEach(static row => row.Row.Undo());

    /// <summary>Marks all rows as no longer held.</summary>
    public void Drop() => _all.ForEach(static row => row.Row.OnHoldEnded());

    /// <summary>Frees the values of the keys that are not held. The next hold fetches them again.</summary>
    public void FreeValues() => _all.ForEach(static row => row.Row.FreeValue());

    private static int Compare(in RowSortKey left, in RowSortKey right) =>
        left.Rank != right.Rank ? left.Rank.CompareTo(right.Rank) : left.KeyHash.CompareTo(right.KeyHash);

    /// <summary>Returns a hash of the database and the key.</summary>
    private static ulong HashOf(byte keyspace, ReadOnlySpan<byte> key) => Request.DbKeyHashOf(keyspace, StableHash.Hash64(key));
}
