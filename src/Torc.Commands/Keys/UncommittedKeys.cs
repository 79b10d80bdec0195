using Torc.Core.Rows;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>
/// The <see cref="CommandSpec.MergeUncommitted"/> handlers of DBSIZE, KEYS, SCAN, RANDOMKEY and the flushes. The store does
/// not see the uncommitted writes of a transaction or script, so they are merged into its replies here.
/// </summary>
internal static class UncommittedKeys
{
    public static bool IsDeleted(Transaction? transaction, byte keyspace, ReadOnlySpan<byte> key) =>
        transaction?.Rows.Find(keyspace, key)?.KindsAt(transaction.Now.EarliestMs).Now == RowKind.None;

    public static ReadOnlySpan<byte> AdjustDbSize(Transaction transaction, Request request, ReadOnlySpan<byte> stored)
    {
        long count = ReplyReader.IntegerOf(stored);
        foreach (TransactionRow row in transaction.Rows.Of(request.Keyspace))
        {
            (RowKind before, RowKind now) = row.KindsAt(transaction.Now.EarliestMs);
            count += (now == RowKind.None ? 0 : 1) - (before == RowKind.None ? 0 : 1);
        }
        using var reply = new ByteWriter();
        reply.Integer(Math.Max(count, 0)); // the replica that counted may lag behind the locked rows
        return reply.Written.ToArray();
    }

    public static ReadOnlySpan<byte> AdjustKeys(Transaction transaction, Request request, ReadOnlySpan<byte> stored)
    {
        using var reply = new ByteWriter();
        var filter = new KeyFilter(new GlobPattern(request.Arguments[1]), Kind: null);
        WriteKeys(transaction, request.Keyspace, filter, stored, addsCreated: true, reply);
        return reply.Written.ToArray();
    }

    /// <summary>
    /// Adjusts a SCAN reply. Keys that the transaction has created are added to the scan's first batch.
    /// </summary>
    public static ReadOnlySpan<byte> AdjustScan(Transaction transaction, Request request, ReadOnlySpan<byte> stored)
    {
        using var reply = new ByteWriter();
        var reader = new ReplyReader(stored);
        reply.ArrayHeader(reader.ArrayHeader());
        reply.Bulk(reader.Bulk());
        KeyFilter filter = ScanCommand.FilterOf(request.Arguments);
        WriteKeys(transaction, request.Keyspace, filter, reader.Rest, request.Arguments[1].Is("0"u8), reply);
        return reply.Written.ToArray();
    }

    /// <summary>
    /// Adjusts a RANDOMKEY reply. The command already skips deleted keys, so this only supplies a newly created key if
    /// the store had none.
    /// </summary>
    public static ReadOnlySpan<byte> AdjustRandomKey(Transaction transaction, Request request, ReadOnlySpan<byte> stored)
    {
        if (!ReplyReader.IsNull(stored) || Created(transaction, request.Keyspace, default) is not [{ } key, ..])
            return stored;
        using var reply = new ByteWriter();
        reply.Bulk(key);
        return reply.Written.ToArray();
    }

    public static ReadOnlySpan<byte> FlushDatabase(Transaction transaction, Request request, ReadOnlySpan<byte> stored)
    {
        transaction.Flush(request.Keyspace);
        return stored;
    }

    public static ReadOnlySpan<byte> FlushAll(Transaction transaction, Request _, ReadOnlySpan<byte> stored)
    {
        transaction.Flush(keyspace: null);
        return stored;
    }

    private static List<byte[]> Created(Transaction transaction, byte keyspace, KeyFilter filter)
    {
        List<byte[]> keys = [];
        foreach (TransactionRow row in transaction.Rows.Of(keyspace))
        {
            (RowKind before, RowKind now) = row.KindsAt(transaction.Now.EarliestMs);
            if (filter.Accepts(row.Key, now) && !filter.Accepts(row.Key, before))
                keys.Add(row.Key.ToArray());
        }
        return keys;
    }

    private static void WriteKeys(
        Transaction transaction, byte keyspace, KeyFilter filter, ReadOnlySpan<byte> stored, bool addsCreated,
        ByteWriter reply)
    {
        List<byte[]> keys = addsCreated ? Created(transaction, keyspace, filter) : [];
        var reader = new ReplyReader(stored);
        for (int left = reader.ArrayHeader(); left > 0; left--)
        {
            ReadOnlySpan<byte> key = reader.Bulk();
            if (transaction.Rows.Find(keyspace, key)?.KindsAt(transaction.Now.EarliestMs) is not { } kinds
                || (filter.Accepts(key, kinds.Read) && filter.Accepts(key, kinds.Now)))
                keys.Add(key.ToArray());
        }
        reply.ArrayHeader(keys.Count);
        keys.ForEach(key => reply.Bulk(key));
    }
}
