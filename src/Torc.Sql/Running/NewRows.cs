using System.Text;
using Torc.Base;
using Torc.Sql.Functions;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Running;

/// <summary>Builds the keys and documents of new rows from their column values, for INSERT and COPY.</summary>
/// <param name="columns">The target column of each value in a row.</param>
internal sealed class NewRows(SqlSession session, Table table, TableColumn[] columns)
{
    private const int KeysPerBatch = 500, EntryOverheadBytes = 200;

    public static SqlException DuplicateKeyError(Table table, byte[] key) =>
        new(SqlState.UniqueViolation, "duplicate key value violates unique constraint "
            + $"{SqlException.Quote(table.Name + "_pkey")}")
        {
            Hint = $"The key {SqlException.Quote(Encoding.UTF8.GetString(key))} already exists.",
        };

    /// <summary>
    /// Builds the rows, and returns each with the current value of its key and whether an earlier row has the same key.
    /// </summary>
    public IEnumerable<(PendingRow Row, StoredDocument Found, bool IsRepeated)> Make(IEnumerable<object?[]> rows)
    {
        HashSet<byte[]> keys = new(BytesComparer.Instance);
        foreach (PendingRow[] batch in Batches(rows))
        {
            StoredDocument[] stored = session.WriteBuffer.Read(table.Kind, [.. batch.Select(static row => row.Key)]);
            foreach ((PendingRow row, StoredDocument found) in batch.Zip(stored))
                yield return (row, found, !keys.Add(row.Key));
        }
    }

    /// <summary>
    /// Builds the rows without reading their keys from the store. The caller's write must check that the keys do not
    /// exist.
    /// </summary>
    public PendingRow[] MakeUnchecked(IEnumerable<object?[]> rows)
    {
        HashSet<byte[]> keys = new(BytesComparer.Instance);
        return [.. Batches(rows).SelectMany(static batch => batch)
            .Select(row => keys.Add(row.Key) ? row : throw DuplicateKeyError(table, row.Key))];
    }

    public static byte[] KeyOf(Table table, object? value)
    {
        RowEditor.Check(table, table.Key, value);
        byte[] key = table.KeyOf(Casts.CellOf(value is string text ? TextForm.Unpadded(text, table.Key.Type) : value))!;
        return table.IncludesKey(key)
            ? key
            : throw new SqlException(SqlState.DataException,
                $"the key {SqlException.Quote(Encoding.UTF8.GetString(key))} does not start with any prefix of "
                    + $"{SqlException.Quote(table.Name)}");
    }

    private IEnumerable<PendingRow[]> Batches(IEnumerable<object?[]> rows)
    {
        int keyIndex = Array.IndexOf(columns, table.Key);
        foreach (object?[][] batch in rows.Chunk(KeysPerBatch))
        {
            session.Budget.CheckTimeout();
            int missingKeys = batch.Count(values => keyIndex < 0 || values[keyIndex] is null);
            bool isSerial = table.Key.Declaration is { IsSerial: true };
            long lastSerial = missingKeys > 0 && isSerial ? TakeSerials(missingKeys) : 0;
            object? NewKey() => isSerial ? Numbers.CoerceTo(++lastSerial, table.Key.Type)
                : table.Key.Declaration is null && keyIndex < 0 ? TextFunctions.NewUuid(session.Host)
                : null;
            yield return
                [.. batch.Select(values => Make((keyIndex < 0 ? null : values[keyIndex]) ?? NewKey(), values))];
        }
    }

    /// <summary>Reserves a range of serial numbers, and returns the number just before the range.</summary>
    private long TakeSerials(int count) => table.IsUncommitted
        ? session.TransactionBlock.Tables.TakeSerials(table, count)
        : session.Store.Call("INCRBY", table.SerialCounterKey, Store.Utf8($"{count}")).Integer - count;

    private PendingRow Make(object? keyValue, object?[] values)
    {
        byte[] key = KeyOf(table, keyValue), document = RowEditor.Edit(table, key, null, [.. columns.Zip(values).Where(static value => !value.First.IsKey)]);
        session.Budget.ChargeMemory(key.Length + document.Length + EntryOverheadBytes);
        return new PendingRow(key, table.Kind, null, document);
    }
}
