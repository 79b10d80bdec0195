using System.Buffers.Binary;
using System.Text.Json;
using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Vectors;
using Torc.Search.Words;

namespace Torc.Search.Indexing;

/// <summary>
/// Extracts field values from the document that is being indexed, and provides reusable scratch buffers to the field
/// indexes so that a write does not allocate.
/// </summary>
internal sealed class IndexingContext
{
    private const int RetainedBytesMax = 64 * 1024;

    private readonly ByteWriter _selected = new();
    private readonly ByteWriter _values = new();

    public ByteWriter Scratch { get; } = new();

    /// <summary>The JSONPath budget. Call <see cref="PathBudget.Begin"/> for each document.</summary>
    public PathBudget JsonPathBudget { get; } = new();

    public List<int> Terms { get; } = [];

    public List<int> SortedTerms { get; } = [];

    public List<int> SortedOldTerms { get; } = [];

    public List<double> Numbers { get; } = [];

    public List<double> Latitudes { get; } = [];

    public Stemmer Stemmer { get; } = new();

    /// <summary>The language of the current document.</summary>
    public Language Language { get; set; }

    /// <summary>
    /// Extracts a field's values as length-prefixed blobs, each in the form that a hash would store. A JSON array
    /// yields several values, and a null or a missing field yields none. Returns false if a value has the wrong type
    /// for the field.
    /// </summary>
    public bool TryRead(Document document, Field field, out ReadOnlySpan<byte> values)
    {
        _values.ClearAndTrim(RetainedBytesMax);
        bool isRead = true;
        values = default;
        if (field.IsIgnoredByIndex)
            return true;
        if (document.IsJson)
            isRead = TryReadJson(document.Bytes, field);
        else if (document.TryFind(field.Path.Name, out ReadOnlySpan<byte> value))
            _values.WriteBlob(value);
        values = _values.Written;
        return isRead;
    }

    private bool TryReadJson(ReadOnlySpan<byte> json, Field field)
    {
        _selected.ClearAndTrim(RetainedBytesMax);
        if (!field.Path.TrySelect(json, JsonPathBudget, _selected))
            return false;
        for (var selected = new ByteReader(_selected.Written); selected.Remaining > 0;)
        {
            var reader = new Utf8JsonReader(selected.ReadBlob(), LooseJson.Options);
            while (reader.Read())
            {
                bool isSkipped = reader.TokenType is JsonTokenType.Null or JsonTokenType.EndArray
                    || (reader.TokenType == JsonTokenType.StartArray && reader.CurrentDepth == 0);
                if (!isSkipped && !TryWriteValue(ref reader, field))
                    return false;
            }
        }
        return true;
    }

    private bool TryWriteValue(ref Utf8JsonReader reader, Field field)
    {
        int start = _values.Length;
        _values.WriteUInt32(0);
        switch (reader.TokenType, field.Type)
        {
            case (JsonTokenType.String, FieldType.Text or FieldType.Tag or FieldType.Geo) when LooseJson.TryWriteString(ref reader, _values):
            case (JsonTokenType.Number or JsonTokenType.StartArray, FieldType.Vector) when VectorCodec.TryWriteJson(ref reader, field.Vector!, _values):
                break;
            case (JsonTokenType.Number, FieldType.Numeric or FieldType.Tag) or (JsonTokenType.True or JsonTokenType.False, FieldType.Tag):
                _values.Write(reader.ValueSpan);
                break;
            default:
                return false;
        }
        BinaryPrimitives.WriteInt32LittleEndian(_values.Patch(start, 4), _values.Length - start - 4);
        return true;
    }
}
