namespace Torc.Server.Services.Backups.Repository;

/// <summary>Where a log ended before the first turn that appended in a millisecond of causal time.</summary>
internal readonly record struct TimeMark(long TimeMs, long Offset);

/// <summary>
/// The index from time to log offset. Both numbers of each mark are written as the difference to the mark before, the first to zero:
/// <code>| ms, LEB128 | offset, LEB128 | …</code>
/// A turn's inputs have all come before its clock is read, and its replies leave afterwards. So the log up to the first mark at or after a moment has every write
/// that was acknowledged before the moment, and none that was sent after it.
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

    /// <summary>Where the log ended at a moment; null when it did not grow afterwards.</summary>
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
