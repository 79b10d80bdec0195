using System.Text;
using Torc.Base;
using Torc.Search.Tables;

namespace Torc.Search.SqlScans;

/// <summary>
/// Computes partial GROUP BY aggregates for a SQL scan. A group may be emitted more than once, because the receiver
/// combines the partial aggregates.
/// </summary>
/// <remarks>The aggregate kinds are ordered: the two kinds of count, then sum, then min and max.</remarks>
internal sealed class RowGroups(IReadOnlyList<RowAggregate> aggregates)
{
    private const int BytesPerAccumulator = 56, BytesPerDecimalSum = 56;

    /// <summary>
    /// Grouping stops above this many groups if most have a single row, because the lookups then cost more than they
    /// save.
    /// </summary>
    private const int SingletonGroupsMax = 16_384;

    private readonly RowAggregate[] _aggregates = [.. aggregates];
    private readonly NameTable _groups = new(seed: 0);
    private Accumulator[] _totals = [];
    private long _extraBytes, _rows;

    public long Bytes => _groups.Bytes + ((long)_groups.Count * _aggregates.Length * BytesPerAccumulator) + _extraBytes;

    /// <param name="group">The encoded values of the grouping columns.</param>
    /// <param name="row">The encoded values of all columns.</param>
    /// <param name="starts">The offset of each value in the row, followed by the end offset of the last.</param>
    /// <param name="output">
    /// Receives groups that are emitted immediately, such as single rows after grouping has stopped.
    /// </param>
    public void Add(ReadOnlySpan<byte> group, ReadOnlySpan<byte> row, int[] starts, ByteWriter output)
    {
        if (_groups.Count > SingletonGroupsMax && _groups.Count * 10L > _rows * 9)
        {
            WriteSingleton(group, row, starts, output);
            return;
        }
        _rows++;
        int first = (group.IsEmpty && _groups.Count > 0 ? 0 : _groups.FindOrAdd(group, out _)) * _aggregates.Length;
        if (first == _totals.Length)
            Array.Resize(ref _totals, Math.Max(2 * first, _aggregates.Length));
        int next = first;
        foreach (RowAggregate aggregate in _aggregates)
        {
            ref Accumulator total = ref _totals[next++];
            ReadOnlySpan<byte> encoded = aggregate.AggregateKind == AggregateKind.Rows ? default : row[starts[aggregate.Column]..starts[aggregate.Column + 1]];
            if (encoded is [(byte)CellKind.Null])
                continue;
            total.Count++;
            if (aggregate.AggregateKind == AggregateKind.Sum)
                AddTerm(ref total, Cell.Decode(encoded), group, next - 1 - first, output);
            else if (aggregate.AggregateKind >= AggregateKind.Min)
                UpdateMinOrMax(ref total.MinOrMax, encoded, aggregate.AggregateKind == AggregateKind.Min ? -1 : 1);
        }
    }

    public void Write(ByteWriter to)
    {
        for (int group = 0, next = 0; group < _groups.Count; group++)
        {
            to.Write(_groups[group]);
            foreach (RowAggregate aggregate in _aggregates)
            {
                Accumulator total = _totals[next++];
                Cell cell = aggregate.AggregateKind <= AggregateKind.Count ? Cell.Of(total.Count)
                    : total.Count == 0 ? default
                    : aggregate.AggregateKind == AggregateKind.Sum ? total.Sum
                    : Cell.Decode(total.MinOrMax);
                cell.Write(to);
            }
        }
    }

    /// <summary>
    /// Adds a term to a sum. If that fails, for example on overflow, a partial sum is emitted as a separate row.
    /// </summary>
    private void AddTerm(ref Accumulator total, in Cell term, ReadOnlySpan<byte> group, int index, ByteWriter output)
    {
        if (term.Kind == CellKind.Decimal)
        {
            _extraBytes += total.Decimals is null ? BytesPerDecimalSum : 0;
            if (!(total.Decimals ??= new DecimalSum()).TryAdd(term.Bytes))
                WritePartialSum(group, index, term, output);
        }
        else if (!total.TryAdd(term))
        {
            WritePartialSum(group, index, total.Sum, output);
            total = new Accumulator { Count = total.Count };
            total.TryAdd(term);
        }
    }

    private void WritePartialSum(ReadOnlySpan<byte> group, int index, in Cell part, ByteWriter to)
    {
        to.Write(group);
        for (int other = 0; other < _aggregates.Length; other++)
            (other == index ? part : _aggregates[other].AggregateKind <= AggregateKind.Count ? Cell.Of(0L) : default).Write(to);
    }

    private void WriteSingleton(ReadOnlySpan<byte> group, ReadOnlySpan<byte> row, int[] starts, ByteWriter to)
    {
        to.Write(group);
        foreach (RowAggregate aggregate in _aggregates)
        {
            Cell cell = aggregate.AggregateKind == AggregateKind.Rows ? Cell.Of(1L) : Cell.Decode(row[starts[aggregate.Column]..]);
            (aggregate.AggregateKind <= AggregateKind.Count ? Cell.Of(cell.IsNull ? 0L : 1L) : cell).Write(to);
        }
    }

    private void UpdateMinOrMax(ref byte[]? extreme, ReadOnlySpan<byte> encoded, int sign)
    {
        if (extreme is not null && Math.Sign(Cell.Compare(Cell.Decode(encoded), Cell.Decode(extreme))) != sign)
            return;
        _extraBytes += encoded.Length - (extreme?.Length ?? 0);
        if (extreme?.Length != encoded.Length)
            extreme = new byte[encoded.Length];
        encoded.CopyTo(extreme);
    }

    /// <summary>
    /// The state of one aggregate. Integers and decimals are summed exactly, and doubles with Neumaier's compensated
    /// summation.
    /// </summary>
    private struct Accumulator
    {
        public long Count, IntegerSum;
        public byte[]? MinOrMax;
        public DecimalSum? Decimals;
        private double _realSum, _compensation;
        private bool _hasReals;

        public readonly Cell Sum =>
            Decimals is not null ? Cell.OfDecimal(Encoding.ASCII.GetBytes(Decimals.Total.ToString()))
            : _hasReals ? Cell.Of(_realSum + (double.IsFinite(_compensation) ? _compensation : 0) + IntegerSum)
            : Cell.Of(IntegerSum);

        /// <summary>Returns false, and adds nothing, if the sum would overflow or be NaN.</summary>
        public bool TryAdd(in Cell cell)
        {
            if (cell.Kind == CellKind.Integer)
            {
                long integerSum = IntegerSum + cell.Integer;
                bool fits = ((IntegerSum ^ integerSum) & (cell.Integer ^ integerSum)) >= 0;
                IntegerSum = fits ? integerSum : IntegerSum;
                return fits;
            }
            double added = cell.Real, realSum = _realSum + added;
            if (double.IsNaN(realSum) || (double.IsInfinity(realSum) && double.IsFinite(_realSum) && double.IsFinite(added)))
                return false;
            _compensation += Math.Abs(_realSum) >= Math.Abs(added) ? _realSum - realSum + added : added - realSum + _realSum;
            (_realSum, _hasReals) = (realSum, true);
            return true;
        }
    }
}
