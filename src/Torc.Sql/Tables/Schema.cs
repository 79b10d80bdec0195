using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.SqlScans;

namespace Torc.Sql.Tables;

/// <summary>
/// The tables that a session can see. Index definitions are fetched again for each statement. Tables that were inferred
/// by sampling the documents of a key prefix are cached for a short time.
/// </summary>
internal sealed class Schema(ISqlHost host, Store store)
{
    private const long CacheTtlMicros = 30_000_000;
    private const int CachedTablesMax = 256;

    /// <summary>
    /// The size limits of one shard's reply, for several partitions and for a single one. A scan that exceeds the limit
    /// is retried on 1/8 of the partitions.
    /// </summary>
    private const int ReplyBytesMax = 4 << 20, PartitionBytesMax = 32 << 20, RangeDivisor = 8;

    private readonly Dictionary<string, (Table Table, long AtMicros)> _inferred = [];
    private Dictionary<(long Birth, int Length), Table> _decoded = []; // Birth is the index's unique ID
    private List<Table>? _indexed;

    /// <summary>The tables that are backed by an index and that the user may read.</summary>
    public IReadOnlyList<Table> Tables => _indexed ?? Load();

    public int PartitionCount
    {
        get
        {
            _ = Tables;
            return field;
        }

        private set;
    }

    /// <summary>Invalidates the list of indexes. Called at the start of each statement.</summary>
    public void Refresh() => _indexed = null;

    public Table? FindIndexed(string name) => Tables.FirstOrDefault(table => table.Name == name);

    /// <summary>
    /// Resolves a table name. It tries an index of that name, then the name as a key prefix (with a colon appended if
    /// it ends in a letter or digit), and finally time series.
    /// </summary>
    public Table? Find(string name, Budget budget)
    {
        if (FindIndexed(name) is { } indexed)
            return indexed;
        if (_inferred.TryGetValue(name, out (Table Table, long AtMicros) cached) && host.MonotonicMicros - cached.AtMicros < CacheTtlMicros)
            return cached.Table;
        if (InferTable(name, budget) is not { } table)
            return null;
        if (_inferred.Count == CachedTablesMax)
            _inferred.Clear();
        _inferred[name] = (table, host.MonotonicMicros);
        return table;
    }

    /// <summary>
    /// Scans a table and returns buffers of encoded rows. Only one reply is held at a time, so a table may be larger
    /// than memory.
    /// </summary>
    public IEnumerable<ReadOnlyMemory<byte>> Scan(IndexDefinition? index, byte[] prefix, RowScan scan, Budget budget, Action<long> onRead)
    {
        for (int first = 0, end = PartitionCount, range = end; first < end;)
        {
            range = Math.Min(range, end - first);
            RowScan sent = scan with { BytesMax = range == 1 ? PartitionBytesMax : ReplyBytesMax };
            if (store.Scan(index, prefix, sent, first, range, budget) is not { } partials)
            {
                range = range > 1 ? Math.Max(range / RangeDivisor, 1)
                    : throw new SqlException(SqlState.LimitExceeded,
                        $"the rows of one partition exceed {PartitionBytesMax} bytes or search-memory-max")
                    {
                        Hint = "Narrow the query with WHERE, or select fewer columns.",
                    };
                continue;
            }
            first += range;
            long read = partials.Sum(static partial => partial.Read);
            onRead(read);
            budget.CountRows(read);
            budget.ChargeReplyMemory(partials.Sum(static partial => (long)partial.Rows.Length));
            foreach ((_, ReadOnlyMemory<byte> rows) in partials)
                yield return rows;
        }
    }

    private Table? InferTable(string name, Budget budget)
    {
        byte[] prefix = TableNames.PrefixOf(name);
        try
        {
            return SchemaInference.InferTable(name, prefix, Scan(null, prefix, SchemaInference.SampleScan, budget, static _ => { }))
                ?? SeriesRows.InferTable(name, prefix, store);
        }
        catch (SqlException denied) when (denied.Code == SqlState.NoPrivilege)
        {
            throw new SqlException(denied.Code, $"permission denied for table {SqlException.Quote(name)}")
            {
                Hint = "Reading a table requires TORC.ROWS and a key pattern that covers its whole prefix. "
                    + $"The store replied: {denied.Message}",
            };
        }
    }

    /// <summary>
    /// Fetches the index definitions, and decodes those that have changed. A definition can only grow, so its length
    /// identifies its revision.
    /// </summary>
    private List<Table> Load()
    {
        // The reply has the partition count, then the ID and definition of each index, and finally a flag that says
        // whether all nodes are recent enough to support type checks.
        IReadOnlyList<RespValue> reply = store.Call("TORC.ROWS", Store.Utf8("INDEXES")).Items;
        PartitionCount = (int)reply[0].Integer;
        store.SupportsTypeChecks = reply[^1].Integer != 0;
        _decoded = reply.Skip(1).SkipLast(1).Chunk(2).ToDictionary(
            static index => (index[0].Integer, index[1].Bytes.Length),
            index => _decoded.GetValueOrDefault((index[0].Integer, index[1].Bytes.Length))
                ?? Table.Of(IndexDefinition.Decode(index[1].Bytes.Span)!, index[0].Integer));
        foreach (Table table in _decoded.Values)
            table.MayBeReadByOldRelease = !store.SupportsTypeChecks;
        return _indexed = [.. _decoded.Values];
    }
}
