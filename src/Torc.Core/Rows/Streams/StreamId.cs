namespace Torc.Core.Rows.Streams;

/// <summary>
/// The ID of a stream entry: a time in Unix milliseconds, and a sequence number within that millisecond. A stream's IDs
/// are strictly increasing.
/// </summary>
public readonly record struct StreamId(ulong Ms, ulong Sequence) : IComparable<StreamId>
{
    /// <summary>The ID 0-0, which is lower than that of any entry.</summary>
    public static StreamId Zero => default;

    public static StreamId Max => new(ulong.MaxValue, ulong.MaxValue);

    /// <summary>The next higher ID. <see cref="Max"/> wraps around to <see cref="Zero"/>.</summary>
    public StreamId Next => Sequence < ulong.MaxValue ? this with { Sequence = Sequence + 1 } : new StreamId(unchecked(Ms + 1), 0);

    /// <summary>The next lower ID. <see cref="Zero"/> wraps around to <see cref="Max"/>.</summary>
    public StreamId Previous => Sequence > 0 ? this with { Sequence = Sequence - 1 } : new StreamId(unchecked(Ms - 1), ulong.MaxValue);

    public int CompareTo(StreamId other)
    {
        int order = Ms.CompareTo(other.Ms);
        return order != 0 ? order : Sequence.CompareTo(other.Sequence);
    }

    public static bool operator <(StreamId left, StreamId right) => left.Ms < right.Ms || (left.Ms == right.Ms && left.Sequence < right.Sequence);

    public static bool operator >(StreamId left, StreamId right) => right < left;

    public static bool operator <=(StreamId left, StreamId right) => !(right < left);

    public static bool operator >=(StreamId left, StreamId right) => !(left < right);

    public override string ToString() => $"{Ms}-{Sequence}";
}
