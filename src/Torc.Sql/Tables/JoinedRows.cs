using Torc.Base;
using Torc.Search.SqlScans;
using Torc.Sql.Sqlite;

namespace Torc.Sql.Tables;

/// <summary>How rows with given values are found.</summary>
internal enum Lookup
{
    Scan,
    Index,
    Key,
}

/// <summary>
/// Supplies the rows of a table. A row consists of <see cref="Width"/> cells (encoded column values).
/// </summary>
internal interface IRowSource
{
    int Width { get; }

    /// <summary>The estimated number of rows. Reading this property may send a request to the store.</summary>
    double EstimatedRows { get; }

    Lookup LookupBy(int[] columns);

    /// <inheritdoc cref="IRowTable.Read"/>
    IEnumerable<ReadOnlyMemory<byte>> Read(int[] columns, byte[][] values);
}

/// <summary>
/// Serves the lookups of SQLite's nested-loop joins, which read the inner table again for each outer row. The first
/// lookups go to the store. Once they have cost as much as a full scan, all rows are loaded into a hash table.
/// </summary>
/// <param name="isOnlyTable">Returns true if the statement reads no other table, so that estimates do not matter.</param>
internal sealed class JoinedRows(IRowSource source, Budget budget, Func<bool> isOnlyTable) : IRowTable
{
    /// <summary>The cost of one request to the store, expressed as a number of scanned rows.</summary>
    private const double RequestCost = 500;

    private const double SmallTableRowsMax = 20_000, DefaultRowEstimate = 1_000;
    private const int BytesPerRow = 100;

    private readonly Dictionary<string, Dictionary<byte[], List<ReadOnlyMemory<byte>>>> _hashed = [];
    private readonly ByteWriter _key = new();
    private (int[] Columns, Dictionary<byte[], List<ReadOnlyMemory<byte>>> Rows)? _last;
    private List<ReadOnlyMemory<byte>>? _buffers;
    private long _reads;

    public int Width => source.Width;

    public bool IsInMemory => _buffers is not null;

    /// <summary>
    /// Estimates one lookup by these columns, for SQLite's planner. The formulas are rough heuristics.
    /// </summary>
    public (double Cost, double Rows) Estimate(int[] columns)
    {
        double rows = Math.Max(isOnlyTable() ? DefaultRowEstimate : source.EstimatedRows, 1);
        if (columns.Length == 0)
            return (rows + 1, rows);
        Lookup lookup = source.LookupBy(columns);
        double found = lookup == Lookup.Key ? 1 : Math.Sqrt(rows) / 4;
        return (rows <= SmallTableRowsMax ? 1 + (rows / SmallTableRowsMax) : lookup == Lookup.Scan ? rows / 10 : RequestCost + found, Math.Max(found, 1));
    }

    public IEnumerable<ReadOnlyMemory<byte>> Read(int[] columns, byte[][] values)
    {
        if (_buffers is null && ShouldQueryStore(columns))
            return source.Read(columns, values);
        _buffers ??= [.. source.Read([], []).Select(ChargeToBudget)];
        if (columns.Length == 0)
            return _buffers;
        if (_last?.Columns != columns)
            _last = (columns, GetHashTable(columns));
        _key.Clear();
        foreach (byte[] value in values)
            AddToKey(Cell.Decode(value));
        return _last.Value.Rows.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(_key.Written, out List<ReadOnlyMemory<byte>>? rows) ? rows : [];
    }

    private bool ShouldQueryStore(int[] columns) => ++_reads == 1
        || (columns.Length > 0 && source.LookupBy(columns) != Lookup.Scan
            && (_reads * RequestCost < source.EstimatedRows || source.EstimatedRows * 2 * BytesPerRow > budget.BytesLeft));

    private ReadOnlyMemory<byte> ChargeToBudget(ReadOnlyMemory<byte> buffer)
    {
        budget.ChargeMemory(buffer.Length);
        return buffer;
    }

    private void AddToKey(in Cell cell) => (cell.Kind switch
    {
        CellKind.Real => Cell.OfNumber(cell.Real),
        CellKind.Decimal => Cell.OfDecimal(DecimalText.Trim(cell.Bytes)),
        _ => cell,
    }).Write(_key);

    private Dictionary<byte[], List<ReadOnlyMemory<byte>>> GetHashTable(int[] columns)
    {
        string name = string.Join(',', columns);
        if (_hashed.TryGetValue(name, out Dictionary<byte[], List<ReadOnlyMemory<byte>>>? known))
            return known;
        Dictionary<byte[], List<ReadOnlyMemory<byte>>> hashed = _hashed[name] = new(BytesComparer.Instance);
        foreach (ReadOnlyMemory<byte> buffer in _buffers!)
        {
            budget.CheckTimeout();
            for (var cells = new ByteReader(buffer.Span); cells.Remaining > 0;)
            {
                int start = buffer.Length - cells.Remaining;
                for (int left = Width; left > 0; left--)
                    Cell.Read(ref cells);
                ReadOnlyMemory<byte> row = buffer[start..^cells.Remaining];
                _key.Clear();
                foreach (int column in columns)
                    AddToKey(Cell.Decode(row.Span, column));
                if (!hashed.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(_key.Written, out List<ReadOnlyMemory<byte>>? rows))
                    hashed[_key.Written.ToArray()] = rows = new(1);
                rows.Add(row);
                budget.ChargeMemory(rows.Count == 1 ? BytesPerRow + _key.Length : BytesPerRow / 4);
            }
        }
        return hashed;
    }
}
