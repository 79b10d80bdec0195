namespace Torc.Services.Backups.Repository;

/// <summary>
/// The end offset of a log just before its first append in a given millisecond of causal (Lamport) time.
/// </summary>
internal readonly record struct TimeMark(long TimeMs, long Offset);

/// <summary>
/// The index from time to log offset. Both numbers of a mark are delta-encoded against the previous mark, starting from
/// zero:
/// <code>| ms, LEB128 | offset, LEB128 | …</code>
/// A shard reads the clock after a batch of requests has arrived, and before it sends their replies. The log up to the
/// first mark at or after a time therefore contains every write that was acknowledged before that time, and none that
/// was sent after it.
/// </summary>
internal static class TimeMarks
{
    internal static byte[] Encode(IEnumerable<TimeMark> marks)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        TimeMark last = default;
        foreach (TimeMark mark in marks)
        {
            writer.Write7BitEncodedInt64(mark.TimeMs - last.TimeMs);
            writer.Write7BitEncodedInt64(mark.Offset - last.Offset);
            last = mark;
        }
        return bytes.ToArray();
    }

    /// <summary>Returns the log's end offset at a time, or null if the log did not grow after that time.</summary>
    internal static long? OffsetAt(byte[] marks, long timeMs)
    {
        using var reader = new BinaryReader(new MemoryStream(marks));
        for (TimeMark mark = default; reader.BaseStream.Position < marks.Length;)
        {
            mark = new TimeMark(
                mark.TimeMs + reader.Read7BitEncodedInt64(), mark.Offset + reader.Read7BitEncodedInt64());
            if (mark.TimeMs >= timeMs)
                return mark.Offset;
        }
        return null;
    }
}
