using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Commands.Restore.Reading;

/// <summary>The saved contents of one key.</summary>
public sealed record SavedValue(byte[] Key, ValueHead Head, byte[] Bytes)
{
    /// <summary>The content of a value that is not in memory. <see cref="Bytes"/> then has only its header.</summary>
    public IPagedContent? PagedContent { get; init; }

    public long Length => Bytes.Length + (PagedContent?.ContentLength ?? 0);
}

/// <summary>
/// A copy of a row that stays valid after its log record is released. For a chunked row, it holds the manifest.
/// </summary>
internal readonly record struct SavedRow(Version Version, byte[] Bytes)
{
    public static SavedRow Absent { get; } = new(Version.None, []);

    public static SavedRow Of(in RowView row) => new(row.MaxVersion, row.Encoded.ToArray());

    /// <summary>Copies a record's row. Returns null if the record is not a valid row.</summary>
    public static SavedRow? Of(in RecordView record)
    {
        SavedRow? saved = LocalRows.TryDecode(record, out RowView row) ? Of(row) : null;
        record.Large?.TrimBuffers();
        return saved;
    }

    public RowView View()
    {
        bool isRow = RowView.TryDecode(Version, Bytes, out RowView row);
        Check.That(isRow);
        return row;
    }

    public SavedRow MergedWith(in SavedRow other)
    {
        if (other.Version.IsNone || (other.Version == Version && other.Bytes.AsSpan().SequenceEqual(Bytes)))
            return this;
        using var merged = new ByteWriter();
        return RowMerge.Merge(View(), other.View(), merged, out Version max) switch
        {
            MergeOutcome.KeptLeft => this,
            MergeOutcome.TookRight => other,
            _ => new SavedRow(max, merged.Written.ToArray()),
        };
    }
}
