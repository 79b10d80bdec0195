using System.Text;
using Torc.Base;
using Torc.Search.Tables;

namespace Torc.Search.Rows;

/// <summary>
/// Computes partial GROUP BY aggregates for a SQL scan. A group may be emitted more than once, because the receiver
/// combines the partial aggregates.
/// </summary>
internal sealed class RowGroups(IReadOnlyList<RowSum> sums)
{
    private const int BytesOfTotal = 56, BytesOfDecimalSum = 56;

    /// <summary>
    /// Grouping stops above this many groups if most have a single row, because the lookups then cost more than they
    /// save.
    /// </summary>
    private const int LoneGroupsMax = 16_384;

    private readonly RowSum[] _sums = [.. sums];
    private readonly NameTable _groups = new(seed: 0);
    private Total[] _totals = [];
    private long _heldBytes, _rows;

    public long Bytes => _groups.Bytes + ((long)_groups.Count * _sums.Length * BytesOfTotal) + _heldBytes;

    /// <param name="group">The encoded values of the grouping columns.</param>
    /// <param name="row">The encoded values of all columns.</param>
    /// <param name="starts">The offset of each value in the row, followed by the end offset of the last.</param>
    /// <param name="lone">
    /// Receives groups that are emitted immediately, such as single rows after grouping has stopped.
    /// </param>
    public void Add(ReadOnlySpan<byte> group, ReadOnlySpan<byte> row, int[] starts, ByteWriter lone)
    {
        if (_groups.Count > LoneGroupsMax && _groups.Count * 10L > _rows * 9)
        {
            WriteLone(group, row, starts, lone);
            return;
        }
        _rows++;
        int first = (group.IsEmpty && _groups.Count > 0 ? 0 : _groups.FindOrAdd(group, out _)) * _sums.Length;
        if (first == _totals.Length)
            Array.Resize(ref _totals, Math.Max(2 * first, _sums.Length));
        int next = first;
        foreach (RowSum sum in _sums)
        {
            ref Total total = ref _totals[next++];
            ReadOnlySpan<byte> encoded = sum.Summing == Summing.Rows ? default : row[starts[sum.Column]..starts[sum.Column + 1]];
            if (encoded is [(byte)CellKind.Null])
                continue;
            total.Count++;
            if (sum.Summing == Summing.Sum)
                AddTerm(ref total, Cell.At(encoded), group, next - 1 - first, lone);
            else if (sum.Summing >= Summing.Min)
                KeepExtreme(ref total.Extreme, encoded, sum.Summing == Summing.Min ? -1 : 1);
        }
    }

    public void Write(ByteWriter to)
    {
        for (int group = 0, next = 0; group < _groups.Count; group++)
        {
            to.Write(_groups[group]);
            foreach (RowSum sum in _sums)
            {
                Total total = _totals[next++];
                Cell cell = sum.Summing <= Summing.Count ? Cell.Of(total.Count)
                    : total.Count == 0 ? default
                    : sum.Summing == Summing.Sum ? total.Sum
                    : Cell.At(total.Extreme);
                cell.Write(to);
            }
        }
    }

    /// <summary>
    /// Adds a term to a sum. If that fails, for example on overflow, a partial sum is emitted as a separate row.
    /// </summary>
    private void AddTerm(ref Total total, in Cell term, ReadOnlySpan<byte> group, int place, ByteWriter lone)
    {
        if (term.Kind == CellKind.Decimal)
        {
            _heldBytes += total.Decimals is null ? BytesOfDecimalSum : 0;
            if (!(total.Decimals ??= new DecimalSum()).TryAdd(term.Bytes))
                WritePartSum(group, place, term, lone);
        }
        else if (!total.TryAdd(term))
        {
            WritePartSum(group, place, total.Sum, lone);
            total = new Total { Count = total.Count };
            total.TryAdd(term);
        }
    }

    private void WritePartSum(ReadOnlySpan<byte> group, int place, in Cell part, ByteWriter to)
    {
        to.Write(group);
        for (int other = 0; other < _sums.Length; other++)
            (other == place ? part : _sums[other].Summing <= Summing.Count ? Cell.Of(0L) : default).Write(to);
    }

    private void WriteLone(ReadOnlySpan<byte> group, ReadOnlySpan<byte> row, int[] starts, ByteWriter to)
    {
        to.Write(group);
        foreach (RowSum sum in _sums)
        {
            Cell cell = sum.Summing == Summing.Rows ? Cell.Of(1L) : Cell.At(row[starts[sum.Column]..]);
            (sum.Summing <= Summing.Count ? Cell.Of(cell.IsNull ? 0L : 1L) : cell).Write(to);
        }
    }

    private void KeepExtreme(ref byte[]? extreme, ReadOnlySpan<byte> encoded, int sign)
    {
        if (extreme is not null && Math.Sign(Cell.Compare(Cell.At(encoded), Cell.At(extreme))) != sign)
            return;
        _heldBytes += encoded.Length - (extreme?.Length ?? 0);
        if (extreme?.Length != encoded.Length)
            extreme = new byte[encoded.Length];
        encoded.CopyTo(extreme);
    }

    /// <summary>
    /// The state of one aggregate. Integers and decimals are summed exactly, and doubles with Neumaier's compensated
    /// summation.
    /// </summary>
    private struct Total
    {
        public long Count, Whole;
        public byte[]? Extreme;
        public DecimalSum? Decimals;
        private double _rest, _lost;
        private bool _hasRest;

        public readonly Cell Sum =>
            Decimals is not null ? Cell.OfDecimal(Encoding.ASCII.GetBytes(Decimals.Total.ToString()))
            : _hasRest ? Cell.Of(_rest + (double.IsFinite(_lost) ? _lost : 0) + Whole)
            : Cell.Of(Whole);

        /// <summary>Returns false, and adds nothing, if the sum would overflow or be NaN.</summary>
        public bool TryAdd(in Cell cell)
        {
            if (cell.Kind == CellKind.Integer)
            {
                long whole = Whole + cell.Integer;
                bool fits = ((Whole ^ whole) & (cell.Integer ^ whole)) >= 0;
                Whole = fits ? whole : Whole;
                return fits;
            }
            double added = cell.Real, rest = _rest + added;
            if (double.IsNaN(rest) || (double.IsInfinity(rest) && double.IsFinite(_rest) && double.IsFinite(added)))
                return false;
            _lost += Math.Abs(_rest) >= Math.Abs(added) ? _rest - rest + added : added - rest + _rest;
            (_rest, _hasRest) = (rest, true);
            return true;
        }
    }
}
