using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Running;
using Torc.Search.Words;

namespace Torc.Search.Requests;

/// <summary>
/// Counts the FT.SEARCH matches on one shard and keeps the top hits. Their contents are loaded only at the end, so a
/// hit that was updated during the search is returned in its new state, or dropped if it no longer matches.
/// </summary>
/// <remarks>
/// A query runs in short steps, and charges its estimated cost to the current step in work units of about 10 ns. The
/// query's DIALECT selects the format of JSON values: a plain value in dialect 2, and an array from dialect 3 on.
/// </remarks>
internal sealed class SearchCollector : Collector
{
    private readonly SearchOptions _options;
    private readonly SearchPartial _partial;
    private readonly HitOrder _order;

    /// <summary>A heap of the best hits so far, with the worst of them on top.</summary>
    private readonly PriorityQueue<Hit, Hit> _best;
    private readonly ByteWriter _value = new(16);
    private readonly PathBudget _jsonPathBudget = new();
    private readonly ByteWriter _scratch = new(16);
    private readonly ByteWriter _pairs = new(16);
    private readonly byte[][]? _fieldsToRead;
    private readonly HitLoader? _loader;
    private byte[][]? _sortFields;
    private long? _changeCountAtStart;
    private IndexingContext? _context;

    /// <summary>
    /// The progress of a hit that takes several query steps to render: its ID, its version, and the number of requested
    /// values processed so far.
    /// </summary>
    private (int Id, DocumentVersion Version, int Values) _rendering = (-1, default, 0);

    public SearchCollector(SearchQuery request)
    {
        (_options, _partial) = (request.Options, new SearchPartial(request));
        HitOrder order = _order = _partial.Order;
        _best = new PriorityQueue<Hit, Hit>(Comparer<Hit>.Create((x, y) => order.Compare(y, x)));
        _fieldsToRead = _options.FieldsToRead();
        _loader = request.NewHitLoader?.Invoke();
    }

    public override Partial Result => _partial;

    private bool SortsByText => _options.Sort?.Field is { Type: not FieldType.Numeric };

    public override int Collect(ReadOnlySpan<int> ids, Matches matches)
    {
        _changeCountAtStart ??= matches.IndexContents.ChangeCount;
        int taken = 0;
        if (_options.TopK == 0)
        {
            taken = ids.Length;
        }
        else if (_options.Sort?.Field is { Type: FieldType.Numeric } field)
        {
            OfferByNumber(ids, field, matches);
            taken = ids.Length;
        }
        else if (_options.Sort is null && matches.Query.ScoredClauses.Count == 0 && matches.Query.Definition.ScorePath is null)
        {
            OfferByVersion(ids, matches);
            taken = ids.Length;
        }
        else
        {
            for (;
                taken < ids.Length && (taken == 0 || !matches.IsBudgetSpent)
                    && TryRank(ids[taken], matches, out double number, out ReadOnlySpan<byte> text);
                taken++)
                Offer(ids[taken], number, text, matches);
        }
        _partial.Total += taken;
        return _partial.IsOverLimit ? throw matches.Limits.TooManyResults() : taken;
    }

    public override bool Finish(Matches matches)
    {
        for (bool isFirst = true; _best.TryPeek(out Hit? hit, out _); isFirst = false)
        {
            if (matches.IsBudgetSpent && !isFirst)
                return false;
            DocumentRead read = Complete(hit, matches);
            if (read == DocumentRead.Pending)
                return false;
            _best.Dequeue();
            if (read == DocumentRead.Found)
                _partial.Hits.Add(hit);
            else
                _partial.Total--;
        }
        _partial.Hits.Reverse();
        if (matches.Query.ScoredClauses.Count > 0)
            _partial.Stats.Add(matches.Scoring.Stats);
        _value.Dispose();
        _scratch.Dispose();
        _pairs.Dispose();
        return true;
    }

    /// <summary>Computes a document's sort key. Returns false if its row must first be read from disk.</summary>
    private bool TryRank(int id, Matches matches, out double number, out ReadOnlySpan<byte> text)
    {
        text = default;
        matches.ChargeWork(1);
        if (_options.Sort is not { Field: { } field })
        {
            number = _options.Sort is null ? matches.Score(id) : matches.Distance(id, _options.Sort.DistanceIndex);
            return true;
        }
        number = field.Type == FieldType.Numeric ? matches.Number(id, field) : matches.ValueCount(id, field) > 0 ? 0 : double.NaN;
        if (field.IsStoredInIndex)
        {
            text = matches.Text(id, field);
        }
        else
        {
            DocumentRead read = matches.Read(id, _sortFields ??= [field.Path.Name], out Document document);
            if (read == DocumentRead.Pending)
                return false;
            ReadOnlySpan<byte> values = default;
            PathBudget work = (_context ??= new IndexingContext()).JsonPathBudget.Begin(document);
            number = read == DocumentRead.Found && _context.TryRead(document, field, out values) && !values.IsEmpty ? 0 : double.NaN;
            matches.ChargeWork((int)work.Spent);
            text = new ByteReader(values).ReadBlob();
        }
        if (!field.SortsCaseSensitively && !field.IsCaseSensitive)
            text = Letters.Lower(text, _scratch);
        matches.ChargeWork(3 + text.Length / 8);
        return true;
    }

    /// <summary>
    /// Ranks a batch by a numeric field. Values such as timestamps often grow with the document ID, so scanning the
    /// batch in the sort direction minimizes heap updates.
    /// </summary>
    private void OfferByNumber(ReadOnlySpan<int> ids, Field field, Matches matches)
    {
        Span<double> numbers = stackalloc double[ids.Length];
        matches.Numbers(ids, field, numbers);
        bool isDescending = _order.IsDescending;
        double worst = double.NaN;
        for (int index = 0; index < ids.Length; index++)
        {
            int at = isDescending ? ids.Length - 1 - index : index;
            if (isDescending ? numbers[at] < worst : numbers[at] > worst)
                continue;
            Offer(ids[at], numbers[at], default, matches);
            matches.ChargeWork(1);
            worst = _best.Count == _options.TopK ? _best.Peek().SortNumber : double.NaN;
        }
        matches.ChargeWork(ids.Length / 2);
    }

    /// <summary>Ranks a batch by version alone, for queries in which all documents have the same score.</summary>
    private void OfferByVersion(ReadOnlySpan<int> ids, Matches matches)
    {
        DocumentTable documents = matches.IndexContents.Documents;
        ulong worst = ulong.MaxValue;
        foreach (int id in ids)
        {
            if (documents.Version(id).High > worst)
                continue;
            Offer(id, (float)matches.Query.Definition.Score, default, matches);
            worst = _best.Count == _options.TopK ? _best.Peek().Version.High : ulong.MaxValue;
        }
        matches.ChargeWork(ids.Length / 2);
    }

    private void Offer(int id, double number, ReadOnlySpan<byte> text, Matches matches)
    {
        Hit? hit = null;
        if (_best.Count == _options.TopK)
        {
            Hit worst = _best.Peek();
            int order = _order.CompareValues(number, text, worst);
            order = order != 0 ? order : matches.Version(id).CompareTo(worst.Version);
            if (order > 0 || (order == 0 && matches.Key(id).SequenceCompareTo(worst.Key) > 0))
                return;
            hit = _best.Dequeue();
            matches.ChargeMemory(-hit.Bytes);
        }
        hit ??= new Hit();
        (hit.Id, hit.Key, hit.Version, hit.SortNumber, hit.SortText) =
            (id, matches.Key(id).ToArray(), matches.Version(id), number, SortsByText ? text.ToArray() : null);
        matches.ChargeMemory(hit.Bytes);
        matches.ChargeWork(20);
        _best.Enqueue(hit, hit);
    }

    /// <summary>
    /// Fills in the data that the reply needs for a hit. Returns <c>Missing</c> if the document no longer matches.
    /// </summary>
    private DocumentRead Complete(Hit hit, Matches matches)
    {
        matches.ChargeWork(20);
        long bytes = hit.Bytes;
        bool hasChanged = matches.IndexContents.ChangeCount != _changeCountAtStart || matches.IndexContents.IsClosed || matches.IndexContents.Documents.HasDroppedPartitions;
        if (hasChanged && !matches.IsMatch(hit.Id))
            return DocumentRead.Missing;
        (double number, byte[]? text) = (hit.SortNumber, hit.SortText);
        if (hasChanged && matches.Version(hit.Id) != hit.Version)
        {
            if (!TryRank(hit.Id, matches, out number, out ReadOnlySpan<byte> ranked))
                return DocumentRead.Pending;
            text = SortsByText ? ranked.ToArray() : null;
        }
        if (_options.Count > 0 && (_options.WithContent || _options.WithPayloads))
        {
            DocumentRead read = matches.Read(hit.Id, _fieldsToRead, out Document document);
            if (read != DocumentRead.Found)
                return read;
            if (!TryRender(hit, document, matches))
                return DocumentRead.Pending;
        }
        if (_loader?.Invoke(hit, matches) is { } loaded and not DocumentRead.Found)
            return loaded;
        (hit.SortNumber, hit.SortText, hit.Version) = (number, text, matches.Version(hit.Id));
        hit.Distance = matches.Query.Knn is null ? 0 : matches.Distance(hit.Id, 0);
        if (_partial.NeedsScoreInputs)
            hit.ScoreInputs = matches.Scoring.ScoreInputsOf(hit.Id).ToArray();
        matches.ChargeMemory(hit.Bytes - bytes);
        return double.IsNaN(hit.Distance) ? DocumentRead.Missing : DocumentRead.Found;
    }

    /// <summary>
    /// Renders the payload and fields of a hit. Returns false if the work budget ran out and the next step must
    /// continue.
    /// </summary>
    private bool TryRender(Hit hit, Document document, Matches matches)
    {
        IndexDefinition definition = matches.Query.Definition;
        int dialect = matches.Query.Options.Dialect;
        _value.Clear();
        if (_options.WithPayloads && definition.PayloadPath is { } payload && TryWrite(document, payload, 2, matches))
            hit.Payload = _value.Written.ToArray();
        if (!_options.WithContent)
            return true;
        if (_rendering.Id != hit.Id || _rendering.Version != matches.Version(hit.Id))
        {
            _rendering = (hit.Id, matches.Version(hit.Id), 0);
            _pairs.Clear();
        }
        for (int first = _rendering.Values; _rendering.Values < _options.ResultFields.Length; _rendering.Values++)
        {
            if (_rendering.Values > first && matches.IsFarOverBudget)
                return false;
            ResultField output = _options.ResultFields[_rendering.Values];
            _value.Clear();
            if (output.Path is not null
                ? TryWrite(document, output.Path, dialect, matches)
                : output.DistanceIndex >= 0 && TryWrite(matches.Distance(hit.Id, output.DistanceIndex), _value))
                AddPair(output.Name, _value.Written, dialect < 3 || !document.IsJson ? output.Field : null, hit.Id, matches);
            matches.ChargeWork(4 + document.Bytes.Length / 64);
        }
        int explicitBytes = _pairs.Length;
        foreach (Document.Pair pair in _options.ReturnsAll ? document : default)
        {
            if (document.IsJson && dialect >= 3)
                AddPair(pair.Name, [(byte)'[', .. pair.Value, (byte)']'], null, hit.Id, matches);
            else if (!IsExcludedField(pair.Name, _pairs.Written[..explicitBytes], definition))
                AddPair(pair.Name, pair.Value, _options.Highlighter.TextFieldNamed(pair.Name, definition), hit.Id, matches);
        }
        hit.FieldPairs = _pairs.Written.ToArray();
        return true;
    }

    /// <summary>
    /// Writes the value at a path. Each path gets a fresh JSONPath budget, because the query can pause between paths.
    /// </summary>
    private bool TryWrite(Document document, FieldPath path, int dialect, Matches matches)
    {
        bool found = document.TryWriteValueAt(path, dialect, _jsonPathBudget.Begin(document), _value);
        matches.ChargeWork((int)_jsonPathBudget.Spent);
        return found;
    }

    private static bool IsExcludedField(ReadOnlySpan<byte> name, ReadOnlySpan<byte> pairs, IndexDefinition definition)
    {
        foreach (Document.Pair output in Document.OfPairs(pairs))
        {
            if (name.SequenceEqual(output.Name))
                return true;
        }
        return !definition.IsJson && definition.PayloadPath is { } payload && name.SequenceEqual(payload.Name);
    }

    private void AddPair(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, Field? field, int id, Matches matches)
    {
        if (field is not null && _options.Highlighter.Affects(field))
            value = _options.Highlighter.Apply(value, field, id, matches);

        // Charge and immediately release the memory, so that an oversized hit fails before it is allocated.
        matches.ChargeMemory(_pairs.Length + (long)value.Length);
        matches.ChargeMemory(-_pairs.Length - (long)value.Length);
        _pairs.WriteBlob(name);
        _pairs.WriteBlob(value);
    }

    /// <summary>Formats a distance with twelve significant digits, as Redis does. Returns false for NaN.</summary>
    private static bool TryWrite(double distance, ByteWriter to)
    {
        if (double.IsNaN(distance))
            return false;
        Span<byte> buffer = to.GetSpan(RespDouble.TextBytesMax);
        to.Advance(
            double.IsFinite(distance) && distance.TryFormat(buffer, out int length, "g12", CultureInfo.InvariantCulture)
            ? length
            : RespDouble.Format(distance, buffer));
        return true;
    }
}
