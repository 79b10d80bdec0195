namespace Torc.Core.Rows.Large;

/// <summary>
/// The bytes of a large row at one point in time, which another thread may read. Until the snapshot is disposed, the
/// row copies a page before it changes it.
/// </summary>
/// <remarks>
/// Dispose it promptly, on the row's thread. Each copied page survives several garbage collections, so a row that kept
/// copying would pause the process for tens of milliseconds at a time.
/// </remarks>
public sealed class ContentSnapshot : IDisposable
{
    private LargeContent? _content;

    internal ContentSnapshot(LargeContent content, ContentRange? range = null)
    {
        Pieces = range is { } part ? content.Freeze(part) : content.Freeze();
        _content = content;
        content.OpenSnapshots++;
    }

    public List<ReadOnlyMemory<byte>> Pieces { get; }

    public void Dispose()
    {
        _content?.OpenSnapshots -= 1;
        _content = null;
    }
}
