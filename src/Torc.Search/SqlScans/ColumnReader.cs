using System.Text.Encodings.Web;
using System.Text.Json;
using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Documents;

namespace Torc.Search.SqlScans;

/// <summary>
/// Extracts the column values (cells) of a SQL scan from keys and documents. A cell is valid until the next read.
/// </summary>
internal sealed class ColumnReader
{
    private static readonly JsonWriterOptions WriterOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    private readonly RowScan _scan;
    private readonly FieldPath?[] _paths;
    private readonly ByteWriter _selected = new(), _text = new();
    private readonly PathBudget _jsonPathBudget = new();

    /// <exception cref="SearchException">A column has an invalid JSONPath.</exception>
    public ColumnReader(RowScan scan)
    {
        _scan = scan;
        _paths = [.. scan.Columns.Select(column => column.Origin == Origin.Field ? FieldPath.Parse(column.Path, scan.KeyType != DocumentKind.Hash) : null)];
        if (scan.Columns.All(static column => column.Origin != Origin.Document))
            FieldsRead = [.. _paths.OfType<FieldPath>().Select(static path => path.Name)];
    }

    /// <summary>The fields of a hash that the columns need, or null for all.</summary>
    public byte[][]? FieldsRead { get; }

    /// <summary>
    /// Whether the last value read does not fit its column type, according to the scan's type checks.
    /// </summary>
    public bool IsMismatch { get; private set; }

    /// <summary>
    /// Reads one column. Column 0 of a document must be read first, because that resets the JSONPath budget.
    /// </summary>
    /// <exception cref="SearchException">The JSONPaths exceed their work budget on this document.</exception>
    public Cell Read(int index, ReadOnlySpan<byte> key, DocumentKind kind, Document document)
    {
        RowColumn column = _scan.Columns[index];
        IsMismatch = false;
        if (index == 0)
            _jsonPathBudget.Begin(document);
        return column.Origin switch
        {
            Origin.KeyWithoutPrefix => StoredValues.ReadKey(key[Math.Min(_scan.PrefixLength, key.Length)..], column.ReadType),
            Origin.WholeKey => Cell.OfBytes(key),
            Origin.KeyType => Cell.Of((long)kind),
            Origin.Document => StoredValues.Read(document.IsJson ? document.Bytes : AsObject(document), column),
            _ when document.IsJson => FromJson(_paths[index]!, column, document.Bytes),
            _ => document.TryFind(_paths[index]!.Name, out ReadOnlySpan<byte> value)
                ? FromHash(value, column)
                : default,
        };
    }

    private Cell FromHash(ReadOnlySpan<byte> value, RowColumn column)
    {
        Cell cell = StoredValues.Read(value, column);
        IsMismatch = _scan.Checks != TypeChecks.None
            && (cell.IsNull || (TypeMismatches.IsTypeInferred(_scan, column.ReadType) && !TypeMismatches.IsPlainNumber(value)));
        return cell;
    }

    private ReadOnlySpan<byte> AsObject(Document hash)
    {
        _text.Clear();
        using (var json = new Utf8JsonWriter(_text, WriterOptions))
        {
            json.WriteStartObject();
            foreach (Document.Pair pair in hash)
                json.WriteString(pair.Name, pair.Value);
            json.WriteEndObject();
        }
        return _text.Written;
    }

    private Cell FromJson(FieldPath path, RowColumn column, ReadOnlySpan<byte> json)
    {
        ReadType readType = column.ReadType;
        _selected.Clear();
        bool isJson = path.TrySelect(json, _jsonPathBudget, _selected);
        IsMismatch = !isJson && (_scan.Checks & TypeChecks.ForWrite) != 0;
        if (!isJson || _selected.Length == 0)
            return default;
        var values = new ByteReader(_selected.Written);
        ReadOnlySpan<byte> value = values.ReadBlob();
        bool areSeveral = values.Remaining > 0;
        if (areSeveral)
            value = AsArray(_selected.Written);
        // The first byte gives the JSON type, for example 'n' for null.
        byte first = value[0];
        Cell cell = FromValue(value, column, unescaped: areSeveral ? _selected : _text);
        if (_scan.Checks != TypeChecks.None && first != 'n' && readType is not (ReadType.Text or ReadType.Json))
            IsMismatch = cell.IsNull || first == '[' || (first == '"' && TypeMismatches.IsTypeInferred(_scan, readType));
        return cell;
    }

    /// <summary>
    /// Converts a JSON value to a cell. As in an index, an array counts as several values: a text column gets the
    /// entire array, and other types get the first element.
    /// </summary>
    private static Cell FromValue(ReadOnlySpan<byte> value, RowColumn column, ByteWriter unescaped)
    {
        ReadType readType = column.ReadType;
        if (readType == ReadType.Json)
            return value[0] == 'n' ? default : Cell.OfText(value);
        var reader = new Utf8JsonReader(value, LooseJson.Options with { MaxDepth = LooseJson.DepthMax + 1 });
        if (!TryReadValue(ref reader))
            return default;
        Utf8JsonReader rest = reader;
        if (reader.TokenType == JsonTokenType.StartObject || (readType == ReadType.Text && TryReadValue(ref rest)))
            return readType == ReadType.Text ? Cell.OfText(value) : default;
        if (reader.TokenType != JsonTokenType.String || !reader.ValueIsEscaped)
            return StoredValues.Read(reader.ValueSpan, column);
        unescaped.Clear();
        return LooseJson.TryWriteString(ref reader, unescaped) ? StoredValues.Read(unescaped.Written, column) : default;
    }

    private static bool TryReadValue(ref Utf8JsonReader reader)
    {
        while (reader.Read())
        {
            if (reader.TokenType is not (JsonTokenType.Null or JsonTokenType.StartArray or JsonTokenType.EndArray))
                return true;
        }
        return false;
    }

    private ReadOnlySpan<byte> AsArray(ReadOnlySpan<byte> blobs)
    {
        _text.Clear();
        for (var values = new ByteReader(blobs); values.Remaining > 0;)
        {
            _text.WriteByte(_text.Length == 0 ? (byte)'[' : (byte)',');
            _text.Write(values.ReadBlob());
        }
        _text.WriteByte((byte)']');
        return _text.Written;
    }
}
