namespace Torc.Core.Rows.Streams;

/// <summary>
/// The ID of a stream entry: a time in Unix milliseconds, and a sequence number within that millisecond. A stream's IDs
/// are strictly increasing.
/// </summary>
public readonly record struct StreamId(ulong Ms, ulong Number) : IComparable<StreamId>
{
    /// <summary>The ID 0-0, which is lower than that of any entry.</summary>
    public static StreamId Zero => default;

    public static StreamId Max => new(ulong.MaxValue, ulong.MaxValue);

    /// <summary>The next higher ID. <see cref="Max"/> wraps around to <see cref="Zero"/>.</summary>
    public StreamId Next => Number < ulong.MaxValue ? this with { Number = Number + 1 } : new StreamId(unchecked(Ms + 1), 0);

    /// <summary>The next lower ID. <see cref="Zero"/> wraps around to <see cref="Max"/>.</summary>
    public StreamId Previous => Number > 0 ? this with { Number = Number - 1 } : new StreamId(unchecked(Ms - 1), ulong.MaxValue);

    public int CompareTo(StreamId other)
    {
        int order = Ms.CompareTo(other.Ms);
        return order != 0 ? order : Number.CompareTo(other.Number);
    }

    public static bool operator <(StreamId left, StreamId right) => left.Ms < right.Ms || (left.Ms == right.Ms && left.Number < right.Number);

    public static bool operator >(StreamId left, StreamId right) => right < left;

    public static bool operator <=(StreamId left, StreamId right) => !(right < left);

    public static bool operator >=(StreamId left, StreamId right) => !(left < right);

    public override string ToString() => $"{Ms}-{Number}";
}
