using Torc.Core.Cells;
using Torc.Node.Replication.Transactions;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Writes the keys that a script set after flushing the database. The flush is newer than the promises behind their
/// locks, so the keys are locked again, and any writes that other clients made in between are overwritten.
/// </summary>
internal sealed class RowsAfterFlush(IEnumerable<TransactionRow> rows, long wallMs, Action onDone, ITransactionBody outer) : ITransactionBody
{
    private readonly record struct Made(byte Keyspace, byte[] Key, RowKind Kind, byte[] Value, long DeadlineMs);

    private readonly Made[] _made = [.. rows.Select(row => MadeOf(row, wallMs))];

    public void Begin(Transaction unit)
    {
        foreach (Made made in _made)
            unit.Add(made.Keyspace, made.Key);
        unit.Begin();
    }

    public TransactionOutcome Run(Transaction unit)
    {
        foreach (Made made in _made)
            unit.Find(made.Keyspace, made.Key).Replace(new LockedValue(made.Kind, made.Value, made.DeadlineMs));
        return TransactionOutcome.Done;
    }

    public void OnDone(Transaction unit) => onDone();

    public void OnFailed(Transaction unit, ReadOnlySpan<byte> error) => outer.OnFailed(unit, error);

    private static Made MadeOf(TransactionRow row, long wallMs)
    {
        LockedValue value = row.FullValueAt(wallMs);
        return new Made(row.Keyspace, row.Key.ToArray(), value.Kind, value.Value.ToArray(), value.DeadlineMs);
    }
}
