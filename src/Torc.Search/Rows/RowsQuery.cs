using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Running;

namespace Torc.Search.Rows;

/// <summary>
/// A SQL scan over the documents of an index. A shard's partial result is the number of rows read (i64), followed by
/// the rows. Partial results are passed to the SQL layer without being merged.
/// </summary>
public sealed class RowsQuery(IndexDefinition definition, RowScan scan) : IndexQuery(IndexedFilters.QueryOf(definition, scan))
{
    /// <summary>The index of the command argument that contains the encoded scan.</summary>
    public const int ScanAt = 3;

    public const string NoScan = "ERR invalid row scan: this command is internal to SQL, use TORC.SQL instead";

    public static bool TryParse(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? question, [NotNullWhen(false)] out string? error) =>
        SearchException.Try<IndexQuery>(
            () => new RowsQuery(definition, Checked(command[ScanAt], limits) with { Kind = definition.On }),
            out question, out error);

    /// <exception cref="SearchException">The bytes are not a valid scan.</exception>
    public static RowScan Checked(ReadOnlySpan<byte> bytes, SearchLimits limits)
    {
        RowScan scan = RowScan.Decode(bytes) ?? throw new SearchException(NoScan);
        _ = new ColumnReader(scan);
        return scan with { BytesMax = (int)Math.Min(scan.BytesMax, limits.MemoryBytesMax) };
    }

    public static void WritePartial(RowSieve sieve, ByteWriter to)
    {
        to.WriteInt64(sieve.RowsRead);
        sieve.WriteRows(to);
    }

    public override Partial NewPartial() => new Sifted(new RowSieve(scan));

    public override Partial? Decode(ReadOnlySpan<byte> bytes) =>
        throw new InvariantException("partial results of a row scan cannot be decoded");

    internal override OrderedIndex? OrderIn(PartContents contents)
    {
        if (scan is not { Order: [var first, ..], Sums: [], Limit: < long.MaxValue })
            return null;
        RowColumn column = scan.Columns[first.Column];
        if (column.Origin == Origin.Key && contents.KeyOrders is { } keys && keys.PrefixLength == scan.PrefixLength)
            return column.Reading switch { Reading.Integer => keys.AsInteger, Reading.Text => keys.AsText, _ => null };
        return IndexedFilters.KeptField(Definition, column) is { } field
            && (field.Type == FieldType.Numeric || column.Reading == Reading.Text)
                ? contents.Fields[field.Number].Order
                : null;
    }

    protected internal override Collector NewCollector() => new Sifting(Definition, scan);

    private sealed class Sifted(RowSieve sieve) : Partial
    {
        public override void Encode(ByteWriter to) => WritePartial(sieve, to);

        public override void Merge(Partial other) =>
            throw new InvariantException("partial results of a row scan cannot be merged");

        public override void WriteReply(ByteWriter to, RespProtocol protocol) =>
            throw new InvariantException("partial results of a row scan cannot be written as a reply");
    }

    /// <summary>
    /// Builds rows from the values stored in the index, and reads a document only if those are not enough.
    /// </summary>
    private sealed class Sifting(IndexDefinition definition, RowScan scan) : Collector
    {
        private const int WorkOfCell = 3;

        private readonly RowSieve _sieve = new(scan);
        private readonly IndexedNumbers _numbers = new();
        private readonly RowColumn[] _columns = [.. scan.Columns];
        private readonly Field?[] _kept = [.. scan.Columns.Select(column => IndexedFilters.KeptField(definition, column))];
        private readonly int _work = WorkOfCell * (1 + scan.Columns.Count + scan.Filters.Count + scan.Sums.Count);
        private readonly int _firstOfOrder = scan.Order.Count > 0 ? scan.Order[0].Column : -1;

        public override Partial Result => new Sifted(_sieve);

        public override bool IsFull => _sieve.IsFull;

        internal override IRanking NewRanking() => _sieve.NewRanking();

        public override int Take(ReadOnlySpan<int> ids, Matches matches)
        {
            int taken = 0;
            for (; taken < ids.Length && !IsFull && (taken == 0 || !matches.IsSpent); taken++)
            {
                matches.Spend(1);
                if (IsBeyondLimit(ids[taken], matches))
                    continue;
                matches.Spend(_work);
                if (TryAddKept(ids[taken], matches))
                    continue;
                DocumentRead read = matches.Read(ids[taken], _sieve.Columns.FieldsRead, out Document document);
                if (read == DocumentRead.NotNow)
                    break;
                if (read == DocumentRead.Found)
                    _sieve.Add(matches.Key(ids[taken]), definition.On, document);
            }
            return _sieve.HasTooMuch ? throw new SearchException(RowScan.TooMuch) : taken;
        }

        private bool IsBeyondLimit(int id, Matches matches) =>
            _firstOfOrder >= 0 && _kept[_firstOfOrder] is { Type: FieldType.Numeric } field
            && _numbers.TryRead(matches, id, field, _columns[_firstOfOrder], out Cell first)
            && _sieve.TryPassOver(first);

        /// <summary>
        /// Whether the document must be read, either because its value is not indexed or to apply the scan's type
        /// checks.
        /// </summary>
        private bool NeedsRow(int id, Field field, Reading reading, Matches matches) =>
            matches.Contents.Fields[field.Number].Unindexed.Contains(id)
            || (scan.Checks != TypeChecks.None && reading != Reading.Text && !IsSound(id, field, reading, matches));

        private bool IsSound(int id, Field field, Reading reading, Matches matches) => !definition.IsJson
            && field.Type == FieldType.Numeric && !StoredValues.Read(matches.Number(id, field), reading).IsNull;

        private bool TryAddKept(int id, Matches matches)
        {
            _sieve.BeginRow();
            for (int place = 0; place < _columns.Length; place++)
            {
                if (_kept[place] is not { } field)
                {
                    if (_columns[place].Origin is Origin.Field or Origin.Document)
                        return false;
                    _sieve.Add(_sieve.Columns.Read(place, matches.Key(id), definition.On, default));
                }
                else if (NeedsRow(id, field, _columns[place].Reading, matches))
                {
                    return false;
                }
                else if (field.Type == FieldType.Numeric)
                {
                    if (!_numbers.TryRead(matches, id, field, _columns[place], out Cell number))
                        return false;
                    _sieve.Add(number);
                }
                else
                {
                    ReadOnlySpan<byte> text = matches.Text(id, field);
                    int count = text.IsEmpty || definition.IsJson ? matches.Count(id, field) : 1;
                    if (count > 1)
                        return false;
                    matches.Spend(text.Length / 16);
                    _sieve.Add(count == 0 ? default : StoredValues.Read(text, _columns[place]));
                }
            }
            _sieve.EndRow();
            return true;
        }
    }
}
