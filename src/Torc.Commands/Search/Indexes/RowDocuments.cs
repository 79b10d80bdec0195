using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Indexing;

namespace Torc.Commands.Search.Indexes;

/// <summary>
/// Presents rows to the search engine as documents. A document is valid until the next one is created, and only while
/// the view of its row is valid.
/// </summary>
internal sealed class RowDocuments
{
    /// <summary>Longer JSON values are not indexed, because parsing one cannot be interrupted.</summary>
    public const int JsonBytesMax = IndexPart.DocumentBytesMax;

    private const int RetainedBufferBytesMax = 64 << 10;

    private readonly ByteWriter _pairs = new();

    /// <summary>The result of the last <see cref="CopyFields"/>.</summary>
    public Document CopiedFields => Document.OfPairs(_pairs.Written);

    /// <summary>
    /// Returns a version that is equal on all replicas with the same writes, and that sorts by the time when the
    /// content was written.
    /// </summary>
    public static DocumentVersion VersionOf(in RowView row) => new(row.ContentVersion.Stamp, row.Digest);

    /// <summary>Returns whether a row's type and size suit the index. Expiry is not checked.</summary>
    public static bool IsIndexable(IndexDefinition definition, in RowView row) =>
        DataTypes.Find(row.Kind)?.IndexedAs == definition.KeyType
        && !row.LacksValue && (row.Kind == RowKind.Hash || row.ValueLength <= JsonBytesMax);

    /// <summary>Returns the next time at which a field of the hash expires, or 0 if no field will.</summary>
    public static long NextFieldExpiryMs(in RowView row, long wallMs) =>
        Expirations.NextFieldMs(row, wallMs) is not long.MaxValue and long nextMs ? nextMs : 0;

    /// <summary>Returns the full document of a loaded row for which <see cref="IsIndexable"/> is true.</summary>
    public Document FullDocument(scoped in RowView row, long wallMs) => row.Kind == RowKind.Hash ? Pairs(row, wallMs, null) : Document.OfJson(row.Value);

    /// <summary>
    /// Copies the named fields of a paged (disk-backed) hash to <see cref="CopiedFields"/>, for a caller that cannot
    /// receive a document directly. Copies all fields if the names are null.
    /// </summary>
    public void CopyFields(scoped in RowView row, long wallMs, byte[][]? names)
    {
        if (names is null)
        {
            Pairs(row, wallMs, null);
            return;
        }
        _pairs.ClearAndTrim(RetainedBufferBytesMax);
        foreach (byte[] name in names)
        {
            var field = new ElementReader(row, wallMs);
            if (!field.MoveTo(name))
                continue;
            field.CheckMemory((long)_pairs.Length + field.Value.Length);
            Add(field);
        }
    }

    /// <summary>
    /// Returns a document with only the fields that the index uses. The other fields of a large hash are not read.
    /// </summary>
    public Document IndexedFields(IndexDefinition definition, scoped in RowView row, long wallMs)
    {
        if (row.Kind != RowKind.Hash)
            return Document.OfJson(row.Value);
        if (row.Large is null)
            return Pairs(row, wallMs, definition);
        _pairs.ClearAndTrim(RetainedBufferBytesMax);
        foreach (byte[] name in definition.HashFieldsRead)
        {
            var field = new ElementReader(row, wallMs);
            if (field.MoveTo(name))
                Add(field);
        }
        return Document.OfPairs(_pairs.Written);
    }

    private Document Pairs(scoped in RowView row, long wallMs, IndexDefinition? definition)
    {
        _pairs.ClearAndTrim(RetainedBufferBytesMax);
        for (var fields = new ElementReader(row, wallMs); fields.MoveNext();)
        {
            if (definition?.ReadsHashField(fields.Name) != false)
                Add(fields);
        }
        return Document.OfPairs(_pairs.Written);
    }

    private void Add(scoped in ElementReader field)
    {
        _pairs.WriteBlob(field.Name);
        _pairs.WriteBlob(field.Value);
    }
}
