// Buffers the rows that a session has modified until it commits, without taking locks. The commit watches their keys,
// reads them again, and writes them in one MULTI/EXEC transaction (docs/internals/transactions.md) if none has changed
// since it was first read. So no update is lost, and other clients see either all of a commit or none of it.

using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;

namespace Torc.Sql.Tables;

/// <param name="Before">The document as it was read, or null if the key did not exist.</param>
/// <param name="After">
/// The new document, or null to delete the key. If it is the same array as <paramref name="Before"/>, the commit only
/// checks that the row is unchanged.
/// </param>
/// <param name="IsReplaced">
/// Whether the transaction deleted and recreated the key, which clears its expiry time.
/// </param>
internal sealed record PendingRow(byte[] Key, DocumentKind Kind, byte[]? Before, byte[]? After, bool IsReplaced = false)
{
    /// <summary>The kind of <see cref="Before"/>. It differs if a table of another type reuses a deleted key.</summary>
    public DocumentKind KindBefore { get; init; } = Kind;

    public long Bytes => (long)Key.Length + (Before?.Length ?? 0) + (After?.Length ?? 0);
}

internal sealed class Transaction(Store store)
{
    /// <summary>The maximum number of rows in one transaction.</summary>
    public const int RowsMax = 10_000;

    private Dictionary<byte[], PendingRow> _rows = new(BytesComparer.Instance);

    public IReadOnlyCollection<PendingRow> Rows => _rows.Values;

    /// <summary>The total size of the keys and documents in <see cref="Rows"/>.</summary>
    public long Bytes { get; private set; }

    /// <summary>Reads keys as this session sees them, including its uncommitted changes.</summary>
    public StoredDocument[] Read(DocumentKind kind, IReadOnlyList<byte[]> keys)
    {
        foreach (byte[] key in keys.Where(key => !_rows.ContainsKey(key)))
            store.AddRead(kind, key);
        var replies = new Queue<RespValue>(store.Send());
        return [.. keys.Select(key =>
            !_rows.TryGetValue(key, out PendingRow? row) ? Store.DocumentOf(replies.Dequeue())
            : row.Kind == kind || row.After is null ? new StoredDocument(row.After)
            : new StoredDocument(null, IsWrongType: true))];
    }

    public void Add(PendingRow row)
    {
        if (_rows.TryGetValue(row.Key, out PendingRow? earlier))
        {
            bool isReplaced = earlier.IsReplaced || earlier.After is null;
            row = earlier with { Kind = row.Kind, After = row.After, IsReplaced = isReplaced };
            Bytes -= earlier.Bytes;
        }
        _rows[row.Key] = row;
        Bytes += row.Bytes;
    }

    /// <summary>Replaces the buffered changes with the given ones, for a rollback.</summary>
    public void Restore(IEnumerable<PendingRow> rows)
    {
        _rows = rows.ToDictionary(static row => row.Key, BytesComparer.Instance);
        Bytes = Rows.Sum(static row => row.Bytes);
    }

    /// <summary>
    /// Writes the rows atomically, and returns null on success. After a conflict, nothing is written, and it returns
    /// the conflicting rows, or an empty list if they are unknown.
    /// </summary>
    public List<PendingRow>? TryWrite(IReadOnlyCollection<PendingRow> rows)
    {
        if (rows.Count == 0)
            return null;
        store.Add("UNWATCH");
        store.Add("WATCH", rows.Select(static row => row.Key));
        foreach (PendingRow row in rows)
            store.AddRead(row.KindBefore, row.Key);
        RespValue[] replies = store.Send();
        Store.ThrowIfError(replies[1]);
        List<PendingRow> changed = [.. rows.Where((row, index) => !Store.DocumentOf(replies[2 + index]).HasContent(row.Before))];
        if (changed.Count > 0)
            return changed;

        // Wait for MULTI to succeed. If the user lacks permission for it, pipelined writes would run non-atomically.
        store.Call("MULTI");
        foreach (PendingRow row in rows.Where(static row => row.After != row.Before))
            AddWrite(row);
        store.Add("EXEC");
        replies = store.Send();
        if (replies[^1].IsError && replies[^1].Text.StartsWith("TIMEOUT", StringComparison.Ordinal))
            throw new SqlException(SqlState.OutcomeUnknown,
                $"the rows may have been written: {replies[^1].Text}")
            {
                Hint = "Read the rows before you retry.",
            };
        foreach (RespValue reply in replies.Concat(replies[^1].Items))
            Store.ThrowIfError(reply);
        return replies[^1].IsNull ? [] : null;
    }

    /// <summary>
    /// Queues the commands that write a row. They preserve its expiry time and skip unchanged hash fields.
    /// </summary>
    private void AddWrite(PendingRow row)
    {
        if (row.Before is not null && (row.After is null || row.IsReplaced))
            store.Add("DEL", row.Key);
        if (row.After is null)
            return;
        if (row.Kind == DocumentKind.Json)
            store.Add("JSON.SET", row.Key, Store.Utf8("$"), row.After);
        else if (row.Kind == DocumentKind.String)
            store.Add("SET", row.Key, row.After, Store.Utf8("KEEPTTL"));
        else
            AddFields(row.Key, HashFields.Read(row.IsReplaced ? null : row.Before), HashFields.Read(row.After));
    }

    private void AddFields(byte[] key, SortedDictionary<byte[], byte[]> before, SortedDictionary<byte[], byte[]> after)
    {
        byte[][] set = [.. after.Where(field => !new StoredDocument(field.Value).HasContent(before.GetValueOrDefault(field.Key)))
            .SelectMany(static field => (byte[][])[field.Key, field.Value])];
        byte[][] removed = [.. before.Keys.Where(name => !after.ContainsKey(name))];
        if (set.Length > 0)
            store.Add("HSET", [key, .. set]);
        if (removed.Length > 0)
            store.Add("HDEL", [key, .. removed]);
    }
}
