using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Running;

namespace Torc.Search.SqlScans;

/// <summary>
/// A SQL scan over the documents of an index. A shard's partial result is the number of rows read (i64), followed by
/// the rows. Partial results are passed to the SQL layer without being merged.
/// </summary>
public sealed class RowsQuery(IndexDefinition definition, RowScan scan) : IndexQuery(IndexedFilters.QueryOf(definition, scan))
{
    /// <summary>The index of the command argument that contains the encoded scan.</summary>
    public const int ScanArgumentIndex = 3;

    public const string InvalidScanError = "ERR invalid row scan: this command is internal to SQL, use TORC.SQL instead";

    public static bool TryParse(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? request, [NotNullWhen(false)] out string? error) =>
        SearchException.Try<IndexQuery>(
            () => new RowsQuery(definition, DecodeScan(command[ScanArgumentIndex], limits) with { KeyType = definition.KeyType }),
            out request, out error);

    /// <exception cref="SearchException">The bytes are not a valid scan.</exception>
    public static RowScan DecodeScan(ReadOnlySpan<byte> bytes, SearchLimits limits)
    {
        RowScan scan = RowScan.Decode(bytes) ?? throw new SearchException(InvalidScanError);
        _ = new ColumnReader(scan);
        return scan with { BytesMax = (int)Math.Min(scan.BytesMax, limits.MemoryBytesMax) };
    }

    public static void WritePartial(RowProcessor processor, ByteWriter to)
    {
        to.WriteInt64(processor.RowsRead);
        processor.WriteRows(to);
    }

    public override Partial NewPartial() => new RowsPartial(new RowProcessor(scan));

    public override Partial? Decode(ReadOnlySpan<byte> bytes) =>
        throw new InvariantException("partial results of a row scan cannot be decoded");

    internal override OrderedIndex? FindOrderedIndex(PartContents contents)
    {
        if (scan is not { Order: [var first, ..], Aggregates: [], Limit: < long.MaxValue })
            return null;
        RowColumn column = scan.Columns[first.Column];
        if (column.Origin == Origin.KeyWithoutPrefix && contents.PrimaryKeyIndexes is { } keys && keys.PrefixLength == scan.PrefixLength)
            return column.ReadType switch { ReadType.Integer => keys.AsInteger, ReadType.Text => keys.AsText, _ => null };
        return IndexedFilters.StoredField(Definition, column) is { } field
            && (field.Type == FieldType.Numeric || column.ReadType == ReadType.Text)
                ? contents.Fields[field.Number].Order
                : null;
    }

    protected internal override Collector NewCollector() => new RowsCollector(Definition, scan);

    private sealed class RowsPartial(RowProcessor processor) : Partial
    {
        public override void Encode(ByteWriter to) => WritePartial(processor, to);

        public override void Merge(Partial other) =>
            throw new InvariantException("partial results of a row scan cannot be merged");

        public override void WriteReply(ByteWriter to, RespProtocol protocol) =>
            throw new InvariantException("partial results of a row scan cannot be written as a reply");
    }

    /// <summary>
    /// Builds rows from the values stored in the index, and reads a document only if those are not enough.
    /// </summary>
    /// <remarks>
    /// A query runs in short steps, and charges its estimated cost to the current step in work units of about 10 ns.
    /// </remarks>
    private sealed class RowsCollector(IndexDefinition definition, RowScan scan) : Collector
    {
        private const int WorkPerCell = 3;

        private readonly RowProcessor _processor = new(scan);
        private readonly IndexedNumbers _numbers = new();
        private readonly RowColumn[] _columns = [.. scan.Columns];
        private readonly Field?[] _storedFields = [.. scan.Columns.Select(column => IndexedFilters.StoredField(definition, column))];
        private readonly int _workPerRow = WorkPerCell * (1 + scan.Columns.Count + scan.Filters.Count + scan.Aggregates.Count);
        private readonly int _firstSortColumn = scan.Order.Count > 0 ? scan.Order[0].Column : -1;

        public override Partial Result => new RowsPartial(_processor);

        public override bool IsFull => _processor.IsFull;

        internal override IRanking NewRanking() => _processor.NewRanking();

        public override int Collect(ReadOnlySpan<int> ids, Matches matches)
        {
            int taken = 0;
            for (; taken < ids.Length && !IsFull && (taken == 0 || !matches.IsBudgetSpent); taken++)
            {
                matches.ChargeWork(1);
                if (IsBeyondLimit(ids[taken], matches))
                    continue;
                matches.ChargeWork(_workPerRow);
                if (TryAddFromIndex(ids[taken], matches))
                    continue;
                DocumentRead read = matches.Read(ids[taken], _processor.Columns.FieldsRead, out Document document);
                if (read == DocumentRead.Pending)
                    break;
                if (read == DocumentRead.Found)
                    _processor.Add(matches.Key(ids[taken]), definition.KeyType, document);
            }
            return _processor.IsTooLarge ? throw new SearchException(RowScan.TooLargeError) : taken;
        }

        private bool IsBeyondLimit(int id, Matches matches) =>
            _firstSortColumn >= 0 && _storedFields[_firstSortColumn] is { Type: FieldType.Numeric } field
            && _numbers.TryRead(matches, id, field, _columns[_firstSortColumn], out Cell first)
            && _processor.TrySkip(first);

        /// <summary>
        /// Whether the document must be read, either because its value is not indexed or to apply the scan's type
        /// checks.
        /// </summary>
        private bool MustReadDocument(int id, Field field, ReadType readType, Matches matches) =>
            matches.IndexContents.Fields[field.Number].Unindexed.Contains(id)
            || (scan.Checks != TypeChecks.None && readType != ReadType.Text && !IsValidNumber(id, field, readType, matches));

        private bool IsValidNumber(int id, Field field, ReadType readType, Matches matches) => !definition.IsJson
            && field.Type == FieldType.Numeric && !StoredValues.Read(matches.Number(id, field), readType).IsNull;

        private bool TryAddFromIndex(int id, Matches matches)
        {
            _processor.BeginRow();
            for (int index = 0; index < _columns.Length; index++)
            {
                if (_storedFields[index] is not { } field)
                {
                    if (_columns[index].Origin is Origin.Field or Origin.Document)
                        return false;
                    _processor.Add(_processor.Columns.Read(index, matches.Key(id), definition.KeyType, default));
                }
                else if (MustReadDocument(id, field, _columns[index].ReadType, matches))
                {
                    return false;
                }
                else if (field.Type == FieldType.Numeric)
                {
                    if (!_numbers.TryRead(matches, id, field, _columns[index], out Cell number))
                        return false;
                    _processor.Add(number);
                }
                else
                {
                    ReadOnlySpan<byte> text = matches.Text(id, field);
                    int count = text.IsEmpty || definition.IsJson ? matches.ValueCount(id, field) : 1;
                    if (count > 1)
                        return false;
                    matches.ChargeWork(text.Length / 16);
                    _processor.Add(count == 0 ? default : StoredValues.Read(text, _columns[index]));
                }
            }
            _processor.EndRow();
            return true;
        }
    }
}
