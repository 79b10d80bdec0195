namespace Torc.Core.Rows.Large;

/// <summary>
/// A bounded log of the latest differences (binary diffs) of a <see cref="LargeRow"/>, from which a cached copy of the
/// row can catch up.
/// </summary>
/// <param name="id">Distinguishes the log from all others, including earlier logs of the same key.</param>
/// <param name="bytesMax">Older differences are dropped beyond this size.</param>
public sealed class DifferenceLog(Version id, int bytesMax)
{
    private readonly Queue<byte[]> _differences = new();
    private long _unreadBytes;

    public Version Id => id;

    /// <summary>The number of differences so far, which is the position of a copy that is up to date.</summary>
    public ulong End { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>Returns false if nobody has read the log for so long that it is no longer worth keeping.</summary>
    public bool TryAppend(ReadOnlySpan<byte> difference)
    {
        _unreadBytes += difference.Length;
        if (_unreadBytes > bytesMax)
            return false;
        _differences.Enqueue(difference.ToArray());
        End++;
        Bytes += difference.Length;
        while (Bytes > bytesMax)
            Bytes -= _differences.Dequeue().Length;
        return true;
    }

    /// <summary>Returns the differences after a position, or null if the log does not have all of them.</summary>
    public IEnumerable<byte[]>? ReadFrom(Version log, ulong position)
    {
        _unreadBytes = 0;
        bool hasAll = log == id && position <= End && End - position <= (ulong)_differences.Count;
        return hasAll ? _differences.Skip(_differences.Count - (int)(End - position)) : null;
    }
}
