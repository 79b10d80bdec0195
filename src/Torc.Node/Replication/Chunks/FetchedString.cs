using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Assembles a long string from its chunks, for GET. The row's manifest lists the chunks of a snapshot (the
/// checkpoint), followed by those of any later edits.
/// </summary>
/// <remarks>
/// A string without a journal (a list of edits since its last snapshot) goes into one array, which the garbage
/// collector never copies. Loading it as a row would create a small block for every 4 KB, and promoting those blocks
/// pauses the node for tens of milliseconds. A string with a journal is loaded as a row, because its changes have to be
/// replayed and it may consist mostly of zeros.
/// </remarks>
internal sealed class FetchedString(LargeRow row)
{
    /// <summary>
    /// The array of an earlier string, until the garbage collector frees it. Large arrays are collected rarely, so
    /// without reuse a series of reads would leave several of them in memory.
    /// </summary>
    [ThreadStatic]
    private static WeakReference<byte[]>? _spare;

    private readonly RowLoader? _loader =
        row.Manifest!.JournalBytes == 0 && row.Manifest.CheckpointBytes == row.TextLength ? null : new RowLoader(row);

    private byte[]? _bytes;
    private long _takenBytes;

    public int Length => row.TextLength;

    /// <summary>Appends the next chunk.</summary>
    public void Append(ReadOnlySpan<byte> chunk)
    {
        if (_loader is not null)
            _loader.Consume(chunk);
        else if (_takenBytes + chunk.Length <= Length)
            chunk.CopyTo((_bytes ??= TakeArray()).AsSpan((int)_takenBytes));
        _takenBytes += chunk.Length;
    }

    /// <summary>Call this once, after the last chunk. Returns false if the chunks do not match the manifest.</summary>
    public bool TryEnd() => _loader?.TryEnd() ?? _takenBytes == Length;

    public void CopyTo(int offset, Span<byte> to)
    {
        if (_loader is not null)
            row.CopyContent(offset, to);
        else
            _bytes.AsSpan(offset, to.Length).CopyTo(to);
    }

    /// <summary>Call this when the string is no longer needed.</summary>
    public void Release()
    {
        if (_bytes is not null)
            _spare = new WeakReference<byte[]>(_bytes);
        _bytes = null;
    }

    private byte[] TakeArray()
    {
        if (_spare is null || !_spare.TryGetTarget(out byte[]? spare) || spare.Length < Length)
            return GC.AllocateUninitializedArray<byte>(Length);
        _spare = null;
        return spare;
    }
}
