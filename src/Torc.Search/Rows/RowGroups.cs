using Torc.Base;
using Torc.Search.Tables;

namespace Torc.Search.Rows;

/// <summary>The sums of rows that have the same cells in their shown columns.</summary>
internal sealed class RowGroups(IReadOnlyList<RowSum> sums)
{
    private const int BytesOfTotal = 48;

    /// <summary>With more groups, of which most have one row, to look for a row's group costs more than it saves.</summary>
    private const int LoneGroupsMax = 16_384;

    private readonly RowSum[] _sums = [.. sums];
    private readonly NameTable _groups = new(seed: 0);
    private Total[] _totals = [];
    private long _extremeBytes, _rows;

    public long Bytes => _groups.Bytes + ((long)_groups.Count * _sums.Length * BytesOfTotal) + _extremeBytes;

    /// <param name="group">The shown cells.</param>
    /// <param name="row">All cells.</param>
    /// <param name="starts">Where each begins, and where the last ends.</param>
    /// <param name="lone">Gets the row as a group of its own, when rows are not grouped any more.</param>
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
        foreach (RowSum sum in _sums)
        {
            ref Total total = ref _totals[first++];
            ReadOnlySpan<byte> encoded = sum.Summing == Summing.Rows ? default : row[starts[sum.Column]..starts[sum.Column + 1]];
            if (encoded is [(byte)CellKind.Null])
                continue;
            total.Count++;
            if (sum.Summing == Summing.Sum)
                total.Add(Cell.At(encoded));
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
                Cell cell = sum.Summing <= Summing.Count ? Cell.Of(total.Count) : total.Count == 0 ? default : sum.Summing == Summing.Sum ? total.Sum : Cell.At(total.Extreme);
                cell.Write(to);
            }
        }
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
        _extremeBytes += encoded.Length - (extreme?.Length ?? 0);
        if (extreme?.Length != encoded.Length)
            extreme = new byte[encoded.Length];
        encoded.CopyTo(extreme);
    }

    /// <summary>Integers add up exactly, and the rest with Neumaier's correction.</summary>
    private struct Total
    {
        public long Count;
        public byte[]? Extreme;
        private long _whole;
        private double _rest, _lost;
        private bool _hasRest;

        public readonly Cell Sum => _hasRest ? Cell.Of(_rest + (double.IsFinite(_lost) ? _lost : 0) + _whole) : Cell.Of(_whole);

        public void Add(in Cell cell)
        {
            long whole = _whole + cell.Integer;
            if (cell.Kind == CellKind.Integer && ((_whole ^ whole) & (cell.Integer ^ whole)) >= 0)
            {
                _whole = whole;
                return;
            }
            double added = cell.Real, rest = _rest + added;
            _lost += Math.Abs(_rest) >= Math.Abs(added) ? _rest - rest + added : added - rest + _rest;
            (_rest, _hasRest) = (rest, true);
        }
    }
}
