using System.Globalization;
using Torc.Search.Definitions;
using Torc.Search.Queries;
using Torc.Search.Words;

namespace Torc.Search.SqlScans;

/// <summary>
/// Translates the filters of a SQL scan into index query clauses. The clauses may match extra rows, so each filter is
/// still applied to the results.
/// </summary>
public static class IndexedFilters
{
    /// <summary>The limits on IN lists. For a longer list, testing each row is faster than using the index.</summary>
    private const int RangesMax = 16, TagsMax = 1_024;

    /// <summary>Covers the rounding errors of converting a bound to a double.</summary>
    private const double RelativeSlack = 1e-15;

    public static bool CanUseIndex(IndexDefinition index, RowColumn column, RowFilter filter) => ClauseOf(index, column, filter) is not null;

    /// <summary>
    /// Returns the index field that stores a column's values in memory, or null if the document must be read.
    /// </summary>
    public static Field? StoredField(IndexDefinition index, RowColumn column) => column.Origin != Origin.Field || column.ReadType == ReadType.Json ? null
        : index.Fields.FirstOrDefault(field => field.Path.Text == column.Path && field.IsStoredInIndex
            && (field.Type != FieldType.Numeric || StoredValues.IsNumeric(column.ReadType)));

    internal static Query QueryOf(IndexDefinition index, RowScan scan)
    {
        Clause[] clauses = [.. scan.Filters
            .Select(filter => CandidatesOf(index, scan.Columns[filter.Column], filter)).OfType<Clause>()];
        return clauses.Length == 0 ? Query.All(index) : new Query(index, new QueryOptions(), clauses.Length == 1 ? clauses[0] : new AndClause(clauses));
    }

    /// <summary>
    /// Returns the filter's clause, extended to the documents whose value could not be indexed. Such a value, for
    /// example an ISO 8601 time in a numeric field, may still pass the filter.
    /// </summary>
    private static Clause? CandidatesOf(IndexDefinition index, RowColumn column, RowFilter filter)
    {
        Clause? clause = ClauseOf(index, column, filter);
        return clause is not null && StoredField(index, column) is { SqlDeclaration: not null } field
            ? new OrClause([clause, new UnindexedClause(field)])
            : clause;
    }

    private static Clause? ClauseOf(IndexDefinition index, RowColumn column, RowFilter filter) => StoredField(index, column) switch
    {
        { IsIndexed: true, Type: FieldType.Numeric } field when Array.TrueForAll(filter.Values, IsNumber) =>
            NumericClause(field, column, filter),
        { IsIndexed: true, Type: FieldType.Tag } field when column.ReadType == ReadType.Text
            && filter is { Comparison: Comparison.In, Values.Length: <= TagsMax } => TagClause(field, filter),
        _ => null,
    };

    private static bool IsNumber(byte[] value) => Cell.Decode(value) is var cell && (cell.IsNumber
        || (cell.Kind == CellKind.Decimal && double.TryParse(cell.Bytes, CultureInfo.InvariantCulture, out _)));

    private static Clause? NumericClause(Field field, RowColumn column, RowFilter filter)
    {
        // A time is rounded to microseconds when it is read, and a decimal to the scale of its column.
        double unit = column.ReadType == ReadType.Time ? StoredValues.MicrosPerSecond : 1;
        double slack = column.ReadType == ReadType.Time ? 1 : column.Scale is int scale ? Math.Pow(10, -scale) : 0;
        double Widened(byte[] value, int sign)
        {
            Cell cell = Cell.Decode(value);
            double bound = cell.IsNumber ? cell.Real : double.Parse(cell.Bytes, CultureInfo.InvariantCulture);
            bool isExact = slack == 0 || double.IsInfinity(bound);
            return isExact ? bound : (bound + (sign * (slack + (Math.Abs(bound) * RelativeSlack)))) / unit;
        }
        double Low(byte[] value) => Widened(value, -1);
        double High(byte[] value) => Widened(value, 1);
        return filter.Comparison switch
        {
            Comparison.In when filter.Values.Length <= RangesMax => Any([.. filter.Values.Select(value => new RangeClause(field, Low(value), High(value)))]),
            Comparison.Less or Comparison.LessOrEqual => new RangeClause(field, double.NegativeInfinity, High(filter.Values[0])),
            Comparison.Greater or Comparison.GreaterOrEqual => new RangeClause(field, Low(filter.Values[0]), double.PositiveInfinity),
            _ => null,
        };
    }

    /// <summary>
    /// Builds the tag clause for an IN list. Returns null if a value is not a single tag, because it is empty, contains
    /// the separator, or may be a JSON array.
    /// </summary>
    private static Clause? TagClause(Field field, RowFilter filter)
    {
        List<Clause> terms = [];
        foreach (byte[] value in filter.Values)
        {
            ReadOnlySpan<byte> text = Cell.Decode(value).Bytes, tag = text.Trim(" \t\r\n"u8);
            if (tag is [] or [(byte)'[', ..] || (field.Separator is byte separator && text.Contains(separator)))
                return null;
            terms.Add(new TermClause([field], field.IsCaseSensitive ? tag.ToArray() : Letters.Lower(tag)));
        }
        return Any([.. terms]);
    }

    private static Clause Any(Clause[] clauses) => clauses.Length switch { 0 => new NothingClause(), 1 => clauses[0], _ => new OrClause(clauses) };
}
