using System.Numerics;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Aggregates.Plans;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Running;
using Torc.Search.Words;

namespace Torc.Search.Aggregates;

/// <summary>
/// Fills the slots of an aggregation row from a document. Values that are stored in the index need no read of the
/// document, and repeated tags are cached, so they need no allocation.
/// </summary>
internal sealed class RowLoader(int width, int dialect, Budget budget)
{
    private const int TagsMax = 1 << 16;

    /// <summary>For each slot, the cached text of tags, indexed by the tags' dictionary codes.</summary>
    private readonly byte[]?[]?[] _tags = new byte[]?[]?[width];

    private readonly PathBudget _pathWork = new();
    private readonly Dictionary<Source[], byte[][]?> _fieldsBySources = [];

    private long _codesEpoch;

    /// <summary>
    /// Call this before each batch. If the index has reassigned its tag codes, clears the cache and returns true.
    /// </summary>
    public bool ResetIfTagCodesChanged(Matches matches)
    {
        if (_codesEpoch == matches.TagCodesVersion)
            return false;
        _codesEpoch = matches.TagCodesVersion;
        Array.Clear(_tags);
        return true;
    }

    public DocumentRead Load(Source[] sources, int id, Matches matches, Value[] row)
    {
        Document document = default;
        bool isRead = false;
        foreach (Source source in sources)
        {
            if (source.NeedsDocument && !isRead)
            {
                if (matches.Read(id, FieldsOf(sources), out document) is not DocumentRead.Found and var outcome)
                    return outcome;
                isRead = true;
                _pathWork.Begin(document);
            }
            row[source.Slot] = source.NeedsDocument ? FromDocument(source, document) : FromIndex(source, id, matches);
        }
        if (isRead)
            budget.AddWork(_pathWork.Spent);
        return DocumentRead.Found;
    }

    public Value FromIndex(Source source, int id, Matches matches) => source.Kind switch
    {
        SourceKind.Number => matches.Number(id, source.Field!) is var number && double.IsNaN(number) ? Value.Missing : Value.Of(number),
        SourceKind.Text or SourceKind.LowerText => TextOf(source, id, matches),
        SourceKind.Key => Value.Of(matches.Key(id).ToArray()),
        SourceKind.Score => Value.Of(matches.Score(id)),
        SourceKind.Distance => Value.Of(matches.Distance(id, source.DistanceIndex)),
        SourceKind.TimestampHigh => Value.Of((uint)(matches.Version(id).High >> 32)),
        _ => Value.Of((uint)matches.Version(id).High),
    };

    /// <summary>Returns the hash fields that the sources read, or null if they read all fields.</summary>
    private byte[][]? FieldsOf(Source[] sources)
    {
        if (_fieldsBySources.TryGetValue(sources, out byte[][]? fields))
            return fields;
        return _fieldsBySources[sources] = sources.Any(static source => source.Kind == SourceKind.AllFields)
            ? null
            : [.. sources.Where(static source => source.NeedsDocument).Select(static source => source.Path!.Name)];
    }

    private Value TextOf(Source source, int id, Matches matches)
    {
        Field field = source.Field!;
        int code = field.Type == FieldType.Tag ? matches.TagCode(id, field) : -1;
        if ((uint)code >= TagsMax)
        {
            ReadOnlySpan<byte> text = matches.Text(id, field);
            budget.AddWorkForBytes(text.Length + 32);
            return text.IsEmpty && matches.ValueCount(id, field) == 0 ? Value.Missing : Value.Of(Copy(source, text));
        }
        ref byte[]?[]? tags = ref _tags[source.Slot];
        if (tags is null || code >= tags.Length)
            Array.Resize(ref tags, (int)BitOperations.RoundUpToPowerOf2((uint)code + 1));
        return Value.Of(tags[code] ??= Copy(source, matches.Text(id, field)));
    }

    private static byte[] Copy(Source source, ReadOnlySpan<byte> text) => source.Kind == SourceKind.LowerText ? Letters.Lower(text) : text.ToArray();

    private Value FromDocument(Source source, Document document)
    {
        budget.AddWorkForBytes(document.Bytes.Length + 64);
        if (source.Kind == SourceKind.AllFields)
        {
            var pairs = new List<Value>();
            foreach (Document.Pair pair in document)
            {
                pairs.Add(Value.Of(pair.Name.ToArray()));
                pairs.Add(Value.Of(pair.Value.ToArray()));
            }
            return Value.Of([.. pairs]);
        }
        if (!document.IsJson)
            return document.TryFind(source.Path!.Name, out ReadOnlySpan<byte> value) ? Value.Of(value.ToArray()) : Value.Missing;
        using var text = new ByteWriter();
        // A JSON value other than a string is converted directly. Only null begins with 'n'.
        if (source.Kind == SourceKind.Path && source.Path!.TrySelect(document.Bytes, _pathWork, text)
            && new ByteReader(text.Written).ReadBlob() is var first and not [(byte)'"', ..])
            return first.IsEmpty ? Value.Missing : first[0] == 'n' ? Value.Null
                : RespDouble.TryParse(first, out double number) ? Value.Of(number) : Value.Of(first.ToArray());
        text.Clear();
        // Query dialect 2 yields only the path's first match, with a string unquoted.
        return document.TryWriteValueAt(source.Path!, source.Kind == SourceKind.FormattedPath ? dialect : 2, _pathWork, text)
            ? Value.Of(text.Written.ToArray())
            : Value.Missing;
    }
}
