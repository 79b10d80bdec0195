using Torc.Core.Cells;

namespace Torc.Commands.TimeSeries.Samples;

/// <summary>
/// A pending roll-up update, which replaces the samples in a time range with one sample at its start, or with none.
/// </summary>
/// <param name="Number">Above that of each entry before. It is counted from the clock, in µs, so that a series that was restored does not count again what it had counted.</param>
internal readonly record struct RollUpEntry(long Number, long From, long To, double? Value);

/// <summary>
/// A series' rule for one roll-up, and what it owes to that. Numbers are varints.
/// <code>
///  key | aggregator u8 | bucket ms | alignment | last number | count | for each entry: number | from | to less from | has value u8 | value f64, if it has
/// </code>
/// </summary>
internal sealed class RollUpRule(byte[] target, Aggregation aggregation, long lastNumber)
{
    /// <summary>Beyond so many entries the series takes no change.</summary>
    public const int OwedMax = 10_000;

    private long _lastNumber = lastNumber;

    public byte[] Target => target;

    public Aggregation Aggregation => aggregation;

    /// <summary>In order of number.</summary>
    public List<RollUpEntry> Owed { get; } = [];

    /// <summary>Null: the bytes are no rule.</summary>
    public static RollUpRule? Read(ref ByteReader from)
    {
        var rule = new RollUpRule(Varint.ReadBytes(ref from).ToArray(), new Aggregation((Aggregator)from.ReadByte(), Number(ref from), Number(ref from)), Number(ref from));
        for (long left = Number(ref from); left > 0 && !from.Failed; left--)
        {
            (long number, long first) = (Number(ref from), Number(ref from));
            rule.Owed.Add(new RollUpEntry(number, first, first + Number(ref from), from.ReadByte() == 0 ? null : BitConverter.UInt64BitsToDouble(from.ReadUInt64())));
        }
        bool isRule = Enum.IsDefined(rule.Aggregation.Kind) && rule.Aggregation.BucketMs > 0 && rule._lastNumber < long.MaxValue / 2;
        return !from.Failed && isRule && rule.Owed.TrueForAll(static entry => entry.To >= 0) ? rule : null;
    }

    public void Write(ByteWriter to)
    {
        ElementWriter.Bytes(to, target);
        to.WriteByte((byte)aggregation.Kind);
        Write(to, aggregation.BucketMs, aggregation.Alignment, _lastNumber, Owed.Count);
        foreach (RollUpEntry entry in Owed)
        {
            Write(to, entry.Number, entry.From, entry.To - entry.From);
            to.WriteByte(entry.Value is null ? (byte)0 : (byte)1);
            if (entry.Value is { } value)
                to.WriteUInt64(BitConverter.DoubleToUInt64Bits(value));
        }
    }

    /// <summary>The sample of the bucket that begins somewhere, from all that the series still stores; null when that is nothing.</summary>
    public Sample? Compute(scoped in SeriesRow row, long start)
    {
        long last = aggregation.LastOf(start);
        if (row.FindNumber(start, last) is null)
            return null; // the query would search the rest of the series for a number
        var query = new SampleQuery(start, long.MaxValue) { Aggregation = aggregation, Count = 1 };
        return query.Run(row, floor: 0) is [var bucket] && bucket.Time <= last ? bucket : null;
    }

    /// <param name="from">Where a bucket begins.</param>
    /// <param name="to">Where the same or a later one does.</param>
    public void Owe(long from, long to, double? value, Instant now)
    {
        _lastNumber = Math.Max(_lastNumber + 1, now.WallMs * Instant.MicrosPerMs);
        Owed.Add(new RollUpEntry(_lastNumber, Math.Max(from, 0), Math.Max(to, 0), value));
    }

    private static long Number(ref ByteReader from) => (long)Varint.Read(ref from);

    private static void Write(ByteWriter to, params ReadOnlySpan<long> numbers)
    {
        foreach (long number in numbers)
            Varint.Write(to, (ulong)number);
    }
}
