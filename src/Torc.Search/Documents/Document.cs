using System.Text.Json;
using Torc.Base;

namespace Torc.Search.Documents;

public enum DocumentRead
{
    Found,
    Missing,

    /// <summary>
    /// The row is on disk. The source has started to fetch it, so the query must retry in a later step.
    /// </summary>
    Pending,
}

/// <summary>
/// Supplies stored rows to a running query, which executes in short steps. A returned document is valid until the next
/// read or the end of the current step.
/// </summary>
public interface IDocumentSource
{
    DocumentRead Read(ReadOnlySpan<byte> key, out Document document);

    /// <summary>
    /// Reads at least the named fields of a hash, or all fields if <paramref name="fields"/> is null. A JSON document
    /// is always read in full.
    /// </summary>
    DocumentRead Read(ReadOnlySpan<byte> key, byte[][]? fields, out Document document) => Read(key, out document);
}

/// <summary>A view of a key's value: either the field-value pairs of a hash, or JSON text.</summary>
public readonly ref struct Document
{
    private Document(ReadOnlySpan<byte> bytes, bool isJson)
    {
        Bytes = bytes;
        IsJson = isJson;
    }

    public ReadOnlySpan<byte> Bytes { get; }

    public bool IsJson { get; }

    /// <summary>Wraps alternating field names and values, each encoded by <see cref="ByteWriter.WriteBlob"/>.</summary>
    public static Document OfPairs(ReadOnlySpan<byte> pairs) => new(pairs, false);

    public static Document OfJson(ReadOnlySpan<byte> text) => new(text, true);

    /// <summary>
    /// Enumerates the field-value pairs of a hash. A JSON document has a single pair: <c>$</c> and its text.
    /// </summary>
    public Enumerator GetEnumerator() => new(this);

    /// <summary>Looks up the value of a hash field.</summary>
    public bool TryFind(ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value)
    {
        foreach (Pair pair in this)
        {
            value = pair.Value;
            if (pair.Name.SequenceEqual(name))
                return true;
        }
        value = default;
        return false;
    }

    /// <summary>
    /// Appends the value at a path in the format of the RETURN and LOAD options, or returns false if it is missing. For
    /// JSON, dialects 1 and 2 return the first match, with strings unquoted and Booleans as 1 or 0. Dialect 3 and later
    /// return an array of all matches.
    /// </summary>
    public bool TryWriteValueAt(FieldPath path, int dialect, PathBudget work, ByteWriter to)
    {
        if (!IsJson)
        {
            bool found = TryFind(path.Name, out ReadOnlySpan<byte> value);
            to.Write(value);
            return found;
        }
        using var selected = new ByteWriter();
        if (!path.TrySelect(Bytes, work, selected) || selected.Length == 0)
            return false;
        var values = new ByteReader(selected.Written);
        if (dialect < 3)
        {
            ReadOnlySpan<byte> first = values.ReadBlob();
            var reader = new Utf8JsonReader(first, LooseJson.Options);
            if (first[0] == 'n')
                return false;
            if (first[0] != '"' || !reader.Read() || !LooseJson.TryWriteString(ref reader, to))
                to.Write(first[0] == 't' ? "1"u8 : first[0] == 'f' ? "0"u8 : first);
            return true;
        }
        for (byte delimiter = (byte)'['; values.Remaining > 0; delimiter = (byte)',')
        {
            to.WriteByte(delimiter);
            to.Write(values.ReadBlob());
        }
        to.WriteByte((byte)']');
        return true;
    }

    public readonly ref struct Pair(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        public ReadOnlySpan<byte> Name { get; } = name;

        public ReadOnlySpan<byte> Value { get; } = value;
    }

    public ref struct Enumerator(Document document)
    {
        private readonly bool _isJson = document.IsJson;
        private ByteReader _reader = new(document.Bytes);

        public Pair Current { get; private set; }

        public bool MoveNext()
        {
            if (_reader.Remaining == 0)
                return false;
            Current = _isJson ? new Pair("$"u8, _reader.TakeRest()) : new Pair(_reader.ReadBlob(), _reader.ReadBlob());
            return !_reader.Failed;
        }
    }
}
