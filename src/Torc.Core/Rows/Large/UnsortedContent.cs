using Torc.Core.Rows.Chunks;

namespace Torc.Core.Rows.Large;

/// <summary>
/// The elements that a hash or a set had when a write switched it from insertion order to <see cref="NameOrder"/>. The
/// conversion to on-disk B+ trees sorts them from here, which saves reloading the row. They no longer change, because
/// later edits wait in the journal: the list of changes since the last checkpoint, kept in the row's chunk manifest.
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

    /// <summary>The value's header, with the name order flag set.</summary>
    public byte[] Header { get; }

    /// <summary>The journal's length just after the write that switched the order.</summary>
    public long JournalBytes { get; }

    public long MemoryBytes => _content.MemoryBytes;

    /// <summary>False after a checkpoint has replaced the manifest, and with it the positions in the journal.</summary>
    public bool BelongsTo(ChunkManifest? manifest) => manifest == _journal;

    public ContentSnapshot Freeze() => new(_content);
}
