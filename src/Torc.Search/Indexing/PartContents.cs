using System.Text;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Tables;
using Torc.Search.Words;

namespace Torc.Search.Indexing;

/// <summary>
/// The documents and field indexes of one shard's local index. A running query keeps the instance that it started with,
/// while <see cref="IndexPart.Clear"/> closes that instance and creates a new one.
/// </summary>
internal sealed class PartContents
{
    private readonly List<FieldIndex> _fields = [];
    private readonly Column<int> _lengths = new();
    private readonly Column<float> _scores = new();
    private readonly Column<Language> _languages = new();
    private readonly ulong _seed;

    public PartContents(IndexDefinition definition, ulong seed)
    {
        (Definition, Documents, _seed) = (definition, new DocumentTable(seed), seed);
        Extend(definition);
        if (definition is { Prefixes: [var prefix], Fields: [{ SqlDeclaration: not null }, ..] })
            PrimaryKeyIndexes = new KeyOrders(Documents.Keys, prefix.Length);
    }

    public IndexDefinition Definition { get; private set; }

    public DocumentTable Documents { get; }

    public IReadOnlyList<FieldIndex> Fields => _fields;

    /// <summary>The ordered indexes of the primary key. Null unless CREATE TABLE made the index.</summary>
    public KeyOrders? PrimaryKeyIndexes { get; }

    /// <summary>A counter that is incremented whenever a document is updated or removed.</summary>
    public long ChangeCount { get; private set; }

    public bool IsClosed { get; set; }

    /// <summary>The sum of all <see cref="WeightedLength"/>s.</summary>
    public long TotalLength { get; private set; }

    public long Bytes
    {
        get
        {
            long bytes = Documents.Bytes;
            foreach (FieldIndex index in _fields)
                bytes += index.Bytes;
            return bytes;
        }
    }

    /// <summary>The document's length for scoring: its word count, weighted by field.</summary>
    public int WeightedLength(int id) => _lengths[id];

    public double Score(int id) => Definition.ScorePath is null ? Definition.Score : _scores[id];

    public Language LanguageOf(int id) => Definition.LanguagePath is null ? Definition.Language : _languages[id];

    /// <summary>
    /// Whether the document was updated after <see cref="ChangeCount"/> had the value <paramref name="since"/>. Documents
    /// store only 32 bits of the counter, so a false positive is possible once in four billion updates.
    /// </summary>
    public bool HasChanged(int id, long since) => ChangeCount != since && Documents.LastUpdate(id) - (uint)since - 1 < ChangeCount - since;

    public void Extend(IndexDefinition definition)
    {
        Definition = definition;
        _fields.AddRange(definition.Fields.Skip(_fields.Count).Select<Field, FieldIndex>(field => field.Type switch
        {
            FieldType.Tag => new TagField(field, _seed),
            FieldType.Text => new TextField(field, definition, _seed),
            FieldType.Numeric => new NumericField(field),
            FieldType.Geo => new GeoField(field, _seed),
            _ => new VectorField(field, _seed),
        }).ToArray());
    }

    public void Prefetch(int id)
    {
        foreach (FieldIndex index in _fields)
        {
            index.DocumentsWithValue.Prefetch(id);
            index.Prefetch(id);
            index.Order?.Tree.Prefetch(id);
        }
    }

    /// <summary>
    /// Indexes all fields of a document. Returns null on success, or the field that rejected its value, in which case
    /// the caller must remove the document.
    /// </summary>
    public FieldIndex? Set(int id, Document document, IndexingContext context)
    {
        Documents.LastUpdate(id) = (uint)++ChangeCount;
        ReadLanguageAndScore(id, document, context);
        double length = 0;
        foreach (FieldIndex index in _fields)
        {
            if (!TrySet(id, index, document, context))
            {
                // An invalid value rejects the document, unless the field is a SQL column, which SQL reads from the row
                // instead.
                if (index.Field.SqlDeclaration is null)
                    return index;
                index.Unindexed.Add(id);
                Unset(id, index, context);
            }
            index.Order?.Update(id);
            if (index is TextField text)
                length += text.TermsByDocument[id].Length * index.Field.Weight;
        }
        SetLength(id, (int)Math.Min(Math.Ceiling(length), int.MaxValue));
        return null;
    }

    public void Remove(int id, IndexingContext context)
    {
        ChangeCount++;
        foreach (FieldIndex index in _fields)
        {
            index.Unindexed.Remove(id);
            Unset(id, index, context);
        }
        SetLength(id, 0);
        Documents.Remove(id);
    }

    private static bool TrySet(int id, FieldIndex index, Document document, IndexingContext context)
    {
        if (!context.TryRead(document, index.Field, out ReadOnlySpan<byte> values))
            return false;
        index.Unindexed.Remove(id);
        if (values.IsEmpty)
        {
            Unset(id, index, context);
            return true;
        }
        index.DocumentsWithValue.Add(id);
        return index.TrySet(id, values, context);
    }

    private static void Unset(int id, FieldIndex index, IndexingContext context)
    {
        if (index.DocumentsWithValue.Remove(id))
            index.TrySet(id, default, context);
    }

    private void SetLength(int id, int length)
    {
        int old = _lengths[id];
        if (length == old)
            return;
        TotalLength += length - old;
        _lengths.RefAt(id) = length;
    }

    /// <summary>Reads both fields as in query dialect 2, which yields a path's first match.</summary>
    private void ReadLanguageAndScore(int id, Document document, IndexingContext context)
    {
        context.Language = Definition.Language;
        if (Definition.LanguagePath is not null)
        {
            context.Scratch.Clear();
            document.TryWriteValueAt(Definition.LanguagePath, 2, context.JsonPathBudget, context.Scratch);
            ReadOnlySpan<byte> name = context.Scratch.Written;
            if (name.Length < 16 && !name.ContainsAnyExceptInRange((byte)'A', (byte)'z')
                && Enum.TryParse(Encoding.UTF8.GetString(name), true, out Language named))
                context.Language = named;
            _languages.RefAt(id) = context.Language;
        }
        if (Definition.ScorePath is not null)
        {
            context.Scratch.Clear();
            document.TryWriteValueAt(Definition.ScorePath, 2, context.JsonPathBudget, context.Scratch);
            _scores.RefAt(id) = (float)(NumericField.TryParse(context.Scratch.Written, out double score) ? Math.Clamp(score, 0, 1e30) : Definition.Score);
        }
    }
}
