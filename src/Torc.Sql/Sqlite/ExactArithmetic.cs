using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;
using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Sqlite;

/// <summary>
/// The SQLite functions that keep arithmetic exact: an overflow check for integers, and sums that neither round a
/// numeric nor hide an overflow. They run for every row, so they read SQLite's values directly instead of going
/// through <see cref="Database.Call"/>.
/// A <see cref="Cell"/> is one typed column value.
/// </summary>
internal static unsafe class ExactArithmetic
{
    /// <summary>Takes an integer and a size in bytes, and returns the integer if it fits.</summary>
    public const string CheckIntegerRange = "fits";

    /// <summary>
    /// The names of the sums, for both aggregates and windows. The numeric sum also accepts integers.
    /// </summary>
    public const string SumOfNumerics = "sum_numerics", SumOfIntervals = "sum_intervals";

    /// <summary>
    /// The names of the floating-point sums, and the suffix of their window variants, which store the frame's values.
    /// </summary>
    public const string SumOfDoubles = "sum_doubles", SumOfSingles = "sum_singles", WindowSuffix = "_in_frame";

    /// <param name="self">The handle of the database, which the callbacks get as their user data.</param>
    public static void Register(Database database, nint self)
    {
        const int Flags = Native.Utf8 | Native.Deterministic;
        database.CheckResult(Native.sqlite3_create_function(database.Handle, CheckIntegerRange, 2, Flags, self, &OnCheckIntegerRange, 0, 0));
        void Add(string name, delegate* unmanaged<nint, int, nint*, void> add) => database.CheckResult(
            Native.sqlite3_create_window_function(
                database.Handle, name, 1, Flags, self, add, &OnFinal, &OnValue, &OnRemove, 0));
        Add(SumOfNumerics, &OnAddNumeric);
        Add(SumOfIntervals, &OnAddInterval);
        Add(SumOfDoubles, &OnAddDouble);
        Add(SumOfSingles, &OnAddSingle);
        Add(SumOfDoubles + WindowSuffix, &OnAddDoubleInFrame);
        Add(SumOfSingles + WindowSuffix, &OnAddSingleInFrame);
    }

    /// <summary>
    /// Checks an integer's range. A double is out of range, as SQLite uses one after a 64-bit overflow.
    /// </summary>
    [UnmanagedCallersOnly]
    private static void OnCheckIntegerRange(nint context, int count, nint* values)
    {
        Cell value = NativeValues.CellOf(values[0]);
        long size = Native.sqlite3_value_int64(values[1]);
        if (value.Kind == CellKind.Integer && value.Integer >> (int)((8 * size) - 1) is 0 or -1)
            Native.sqlite3_result_int64(context, value.Integer);
        else if (!value.IsNull)
            Database.Fail(context,
                Numbers.OutOfRange(size == 2 ? SqlType.Int2 : size == 4 ? SqlType.Int4 : SqlType.Int8));
    }

    [UnmanagedCallersOnly]
    private static void OnAddNumeric(nint context, int count, nint* values) =>
        Accumulate<NumericSum>(context, values[0], 1);

    [UnmanagedCallersOnly]
    private static void OnAddInterval(nint context, int count, nint* values) =>
        Accumulate<IntervalSum>(context, values[0], 1);

    [UnmanagedCallersOnly]
    private static void OnAddDouble(nint context, int count, nint* values) =>
        Accumulate<FloatSum<double>>(context, values[0], 1);

    [UnmanagedCallersOnly]
    private static void OnAddSingle(nint context, int count, nint* values) =>
        Accumulate<FloatSum<float>>(context, values[0], 1);

    [UnmanagedCallersOnly]
    private static void OnAddDoubleInFrame(nint context, int count, nint* values) =>
        Accumulate<FrameSum<double>>(context, values[0], 1);

    [UnmanagedCallersOnly]
    private static void OnAddSingleInFrame(nint context, int count, nint* values) =>
        Accumulate<FrameSum<float>>(context, values[0], 1);

    /// <summary>Only a row that was added is removed, so the sum already exists and has the right type.</summary>
    [UnmanagedCallersOnly]
    private static void OnRemove(nint context, int count, nint* values) => Accumulate<NumericSum>(context, values[0], -1);

    [UnmanagedCallersOnly]
    private static void OnValue(nint context) => SetResult(context, isFinal: false);

    /// <summary>SQLite calls this for each sum that it began, even if the statement fails.</summary>
    [UnmanagedCallersOnly]
    private static void OnFinal(nint context) => SetResult(context, isFinal: true);

    private static void Accumulate<T>(nint context, nint value, int sign)
        where T : Sum, new()
    {
        try
        {
            Cell term = NativeValues.CellOf(value);
            if (term.IsNull)
                return;
            nint* state = Native.sqlite3_aggregate_context(context, sizeof(nint));
            if (state is null)
                throw Database.OutOfMemory();
            *state = *state != 0 ? *state : (nint)GCHandle.Alloc(new T());
            var sum = (Sum)GCHandle.FromIntPtr(*state).Target!;
            sum.Add(term, sign);
            sum.Count += sign;
        }
        catch (Exception failure)
        {
            Database.Fail(context, failure);
        }
    }

    private static void SetResult(nint context, bool isFinal)
    {
        nint* state = Native.sqlite3_aggregate_context(context, 0);
        if (state is null || *state == 0)
            return;
        var handle = GCHandle.FromIntPtr(*state);
        try
        {
            if (handle.Target is Sum { Count: > 0 } sum)
                NativeValues.SetResult(context, Casts.CellOf(sum.Total()));
        }
        catch (Exception failure)
        {
            Database.Fail(context, failure);
        }
        if (isFinal)
            handle.Free();
    }

    private abstract class Sum
    {
        public long Count { get; set; }

        /// <param name="sign">-1 removes a term that has left the window frame.</param>
        public abstract void Add(in Cell term, int sign);

        public abstract object Total();
    }

    private sealed class NumericSum : Sum
    {
        private readonly DecimalSum _sum = new();

        /// <summary>
        /// The number of terms of each scale above 0. The largest one in the frame is the scale of the sum.
        /// </summary>
        private Dictionary<int, long>? _scales;

        public override void Add(in Cell term, int sign)
        {
            if (term.Kind == CellKind.Real) // from a shard of an earlier release, whose sum of integers overflowed
                throw Numbers.OutOfRange(SqlType.Int8);
            int scale = 0;
            if (term.Kind == CellKind.Integer && sign > 0)
            {
                _sum.Add(term.Integer, scale);
            }
            else if (DecimalText.TryParseSmall(term.Bytes, out long unscaled, out scale))
            {
                _sum.Add(sign * unscaled, scale);
            }
            else
            {
                BigDecimal large = Decimals.Of(term.IsNumber ? term.Integer : Encoding.ASCII.GetString(term.Bytes));
                _sum.Add(sign > 0 ? large : -large);
                scale = large.Scale;
            }
            if (scale > 0)
                CollectionsMarshal.GetValueRefOrAddDefault(_scales ??= [], scale, out _) += sign;
        }

        public override object Total() =>
            Decimals.Text(_sum.Total.Round(_scales?.Max(static terms => terms.Value > 0 ? terms.Key : 0) ?? 0));
    }

    /// <summary>Adds in the order of the rows and in the precision of the type, as PostgreSQL does.</summary>
    private sealed class FloatSum<T> : Sum
        where T : struct, IFloatingPointIeee754<T>
    {
        private T _sum = T.NegativeZero;
        private bool _hasOverflowed;

        public override void Add(in Cell term, int sign)
        {
            T sum = _sum + T.CreateTruncating(term.Real);
            _hasOverflowed |= T.IsInfinity(sum) && T.IsFinite(_sum) && double.IsFinite(term.Real);
            _sum = sum;
        }

        public override object Total() =>
            Numbers.CheckFloatRange(double.CreateChecked(_sum), SqlType.Float8, !_hasOverflowed, mayBeZero: true);
    }

    /// <summary>Subtraction cannot undo a rounding or an infinity, so a frame that loses a row is recomputed.</summary>
    private sealed class FrameSum<T> : Sum
        where T : struct, IFloatingPointIeee754<T>
    {
        private readonly Queue<double> _terms = [];
        private FloatSum<T>? _sum;

        public override void Add(in Cell term, int sign)
        {
            if (sign > 0)
            {
                _terms.Enqueue(term.Real);
                _sum?.Add(term, sign);
            }
            else
            {
                _terms.Dequeue();
                _sum = null;
            }
        }

        public override object Total()
        {
            if (_sum is null)
            {
                _sum = new FloatSum<T>();
                foreach (double term in _terms)
                    _sum.Add(Cell.Of(term), 1);
            }
            return _sum.Total();
        }
    }

    private sealed class IntervalSum : Sum
    {
        private Interval _sum;

        public override void Add(in Cell term, int sign)
        {
            var interval = Interval.Of(Encoding.ASCII.GetString(term.Bytes));
            _sum += sign > 0 ? interval : -interval;
        }

        public override object Total() => _sum.Encoded;
    }
}
