using Torc.Base;
using Torc.Search.SqlScans;
using Torc.Sql.Functions;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Catalog;

/// <summary>
/// An emulated table of PostgreSQL's system catalog. Its columns are declared in groups of one type: <c>oid: oid
/// relam=2; text[]: relacl?</c>. A column with <c>=</c> has that value in every row, and a column with <c>?</c> is
/// always null. Each row supplies the values of the remaining columns, in order.
/// </summary>
internal sealed class CatalogTable
{
    private static readonly object FromRow = new();

    private readonly object?[] _constants;
    private readonly Func<ISessionFacts, IEnumerable<object?[]>>? _rows;

    /// <param name="rows">
    /// Produces the rows, which may contain bool and int in addition to the usual value types. Null for an empty table.
    /// </param>
    public CatalogTable(string name, string declaration, Func<ISessionFacts, IEnumerable<object?[]>>? rows = null)
    {
        (string[] Parts, SqlType Type)[] columns = [.. declaration.Split(';', StringSplitOptions.TrimEntries).Select(static group => group.Split(": "))
            .SelectMany(static group => group[1].Split(' ').Select(column => (column.Split('='), SqlType.Named(group[0]))))];
        (Name, _rows, Columns) = (name, rows, [.. columns.Select(static column => (column.Parts[0].TrimEnd('?'), column.Type))]);
        _constants = [.. columns.Select(static column => column.Parts is [_, var value]
            ? TextForm.Parse(value, column.Type)
            : column.Parts[0][^1] == '?' ? null : FromRow)];
    }

    public string Name { get; }

    public IReadOnlyList<(string Name, SqlType Type)> Columns { get; }

    public IRowSource Open(ISessionFacts session) => new Source(this, session);

    private ReadOnlyMemory<byte> Encode(object?[] values)
    {
        var row = new ByteWriter();
        int taken = 0;
        foreach (object? constant in _constants)
            Casts.CellOf((constant == FromRow ? values[taken++] : constant) switch
            {
                bool flag => flag ? 1L : 0L,
                int number => (long)number,
                var value => value
            }).Write(row);
        Check.That(taken == values.Length);
        return row.Written.ToArray();
    }

    private sealed class Source(CatalogTable table, ISessionFacts session) : IRowSource
    {
        public int Width => table.Columns.Count;

        /// <summary>A rough row count for the query planner.</summary>
        public double EstimatedRows => table._rows is null ? 0 : 100;

        public Lookup LookupBy(int[] columns) => Lookup.Scan;

        public IEnumerable<ReadOnlyMemory<byte>> Read(int[] columns, byte[][] values) =>
            (table._rows?.Invoke(session) ?? []).Select(table.Encode).Where(row => columns.Index().All(
                column => AreEqual(Cell.Decode(row.Span, column.Item), Cell.Decode(values[column.Index]))));

        private static bool AreEqual(Cell actual, Cell wanted) => actual.IsNumber
            ? wanted.IsNumber && actual.Real == wanted.Real
            : !actual.IsNull && actual.Kind == wanted.Kind && actual.Bytes.SequenceEqual(wanted.Bytes);
    }
}
