using Torc.Core.Cells.Chunks;

namespace Torc.Core.Cells.Large;

/// <summary>
/// The elements that a hash or a set had when it was told to take <see cref="NameOrder"/>. Paging sorts them on the
/// way, which saves loading the row again. They no longer change, because later edits wait in the journal.
/// </summary>
public sealed class UnsortedContent
{
    private readonly LargeContent _content;
    private readonly ChunkManifest _journal;

    internal UnsortedContent(LargeContent content, byte[] header, ChunkManifest journal)
    {
        _content = content;
        _journal = journal;
        Header = header;
        JournalBytes = journal.JournalBytes;
    }

    /// <summary>The header with the flag.</summary>
    public byte[] Header { get; }

    /// <summary>The journal's length up to that change.</summary>
    public long JournalBytes { get; }

    public long MemoryBytes => _content.MemoryBytes;

    /// <summary>False after a checkpoint has replaced the manifest, and with it the positions in the journal.</summary>
    public bool BelongsTo(ChunkManifest? manifest) => manifest == _journal;

    public ContentSnapshot Freeze() => new(_content);
}
