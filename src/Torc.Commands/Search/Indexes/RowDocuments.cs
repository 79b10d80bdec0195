using Torc.Commands.Json;
using Torc.Commands.Json.Fragments;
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

    private readonly ByteWriter _pairs = new(); // the fields of a hash, or the text of a fragmented JSON document
    private bool _isJson;

    /// <summary>The result of the last <see cref="CopyFields"/>.</summary>
    public Document CopiedFields => _isJson ? Document.OfJson(_pairs.Written) : Document.OfPairs(_pairs.Written);

    /// <summary>
    /// Returns a version that is equal on all replicas with the same writes, and that sorts by the time when the
    /// content was written.
    /// </summary>
    public static DocumentVersion VersionOf(in RowView row) => new(row.ContentVersion.Stamp, row.Digest);

    /// <summary>Returns whether a row's type and size suit the index. Expiry is not checked.</summary>
    public static bool IsIndexable(IndexDefinition definition, in RowView row) =>
        DataTypes.Find(row.Kind)?.IndexedAs == definition.KeyType
        && !row.LacksValue && (row.Kind is RowKind.Hash or RowKind.JsonFragments || row.ValueLength <= JsonBytesMax);

    /// <summary>Returns the next time at which a field of the hash expires, or 0 if no field will.</summary>
    public static long NextFieldExpiryMs(in RowView row, long wallMs) =>
        Expirations.NextFieldMs(row, wallMs) is not long.MaxValue and long nextMs ? nextMs : 0;

    /// <summary>
    /// Returns the full document of a loaded row for which <see cref="IsIndexable"/> is true. JSON must be within
    /// <see cref="JsonBytesMax"/>.
    /// </summary>
    public Document FullDocument(scoped in RowView row, long wallMs)
    {
        if (row.Kind != RowKind.JsonFragments)
            return row.Kind == RowKind.Hash ? Pairs(row, wallMs, null) : Document.OfJson(row.Value);
        Begin(isJson: true);
        FragmentedJsonType.WriteText(row, _pairs);
        return CopiedFields;
    }

    /// <summary>
    /// Copies the named fields of a paged (disk-backed) hash to <see cref="CopiedFields"/>, for a caller that cannot
    /// receive a document directly. Copies the full document, which may be JSON, if the names are null.
    /// </summary>
    public void CopyFields(scoped in RowView row, long wallMs, byte[][]? names)
    {
        if (names is null)
        {
            FullDocument(row, wallMs);
            return;
        }
        Begin(isJson: false);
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
    /// Gets a document with only the fields that the index uses. The other parts of a large hash or JSON document are
    /// not read. Returns false if that is still more than <see cref="JsonBytesMax"/> of JSON.
    /// </summary>
    public bool TryGetIndexedFields(
        IndexDefinition definition, scoped in RowView row, long wallMs, out Document document)
    {
        if (row.Kind != RowKind.JsonFragments)
        {
            document = IndexedFields(definition, row, wallMs);
            return true;
        }
        Begin(isJson: true);
        bool fits = DocumentExcerpt.TryWrite(row, definition.JsonPartsRead, _pairs, JsonBytesMax);
        document = CopiedFields;
        return fits;
    }

    private Document IndexedFields(IndexDefinition definition, scoped in RowView row, long wallMs)
    {
        if (row.Kind != RowKind.Hash)
            return Document.OfJson(row.Value);
        if (row.Large is null)
            return Pairs(row, wallMs, definition);
        Begin(isJson: false);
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
        Begin(isJson: false);
        for (var fields = new ElementReader(row, wallMs); fields.MoveNext();)
        {
            if (definition?.ReadsHashField(fields.Name) != false)
                Add(fields);
        }
        return Document.OfPairs(_pairs.Written);
    }

    private void Begin(bool isJson)
    {
        _pairs.ClearAndTrim(RetainedBufferBytesMax);
        _isJson = isJson;
    }

    private void Add(scoped in ElementReader field)
    {
        _pairs.WriteBlob(field.Name);
        _pairs.WriteBlob(field.Value);
    }
}
