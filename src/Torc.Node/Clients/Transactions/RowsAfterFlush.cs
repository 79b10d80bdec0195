using Torc.Core.Rows;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Commits a script that has written keys of a database after FLUSHDB. A write's version is fixed when the transaction
/// holds (locks) the key. That happened before the flush, which deletes all older versions, and so would delete these
/// writes too.
/// A second transaction therefore holds the keys again, and overwrites anything that other clients wrote since the
/// flush. It inherits the holds on the script's other keys. If one of those keys has changed, the script runs again.
/// </summary>
/// <param name="rows">The keys of the script's transaction.</param>
/// <param name="wallMs">The Unix time at which the script ran.</param>
/// <param name="onDone">Called at the end, with true if the keys were written.</param>
/// <param name="outer">The body of the script's transaction.</param>
internal sealed class RowsAfterFlush(
    IEnumerable<TransactionRow> rows, long wallMs, Action<bool> onDone, ITransactionBody outer) : ITransactionBody
{
    private readonly Entry[] _entries = [.. rows.Select(row => EntryOf(row, wallMs))];
    private bool _isValid;

    public void Begin(Transaction transaction)
    {
        foreach (Entry entry in _entries)
            transaction.Add(entry.Keyspace, entry.Key);
        transaction.Begin();
    }

    public TransactionOutcome Run(Transaction transaction)
    {
        _isValid = Array.TrueForAll(_entries, entry => transaction.Find(entry.Keyspace, entry.Key) is var row
            && (entry.ReadVersion is null || entry.ReadVersion == row.LastChangeVersion)
            && RowFeedCapture.HaveSameFeeds(entry.Capture, row.FeedCapture));
        foreach (Entry entry in _isValid ? _entries : [])
        {
            if (entry.Value is { } value)
                transaction.Find(entry.Keyspace, entry.Key).Replace(new TransactionValue(entry.Kind, value, entry.ExpiryMs));
        }
        return TransactionOutcome.Done;
    }

    public void OnDone(Transaction transaction) => onDone(_isValid);

    public void OnFailed(Transaction transaction, ReadOnlySpan<byte> error) => outer.OnFailed(transaction, error);

    private static Entry EntryOf(TransactionRow row, long wallMs)
    {
        var entry = new Entry(row.Keyspace, row.Key.ToArray(), row.IsFlushed ? null : row.LastChangeVersion, row.FeedCapture);
        if (!row.IsChanged)
            return entry;
        TransactionValue value = row.FullValueAt(wallMs);
        return entry with { Kind = value.Kind, Value = value.Value.ToArray(), ExpiryMs = value.DeadlineMs };
    }

    /// <summary>One key of the script. Capture lists the change feeds that covered it when the script ran.</summary>
    /// <param name="ReadVersion">The version that the script read, or null if it has flushed the key.</param>
    /// <param name="Value">Null if the script did not write the key.</param>
    private readonly record struct Entry(
        byte Keyspace, byte[] Key, Version? ReadVersion, RowFeedCapture? Capture, RowKind Kind = default, byte[]? Value = null,
        long ExpiryMs = 0);
}
