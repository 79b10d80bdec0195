using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Matching;
using Torc.Search.Queries;
using Torc.Search.Tables;
using Torc.Search.Vectors;

namespace Torc.Search.Running;

/// <summary>
/// Gives a collector access to the matching documents and to the query's work and memory budgets. A query runs in short
/// steps between which the index may change, so returned spans are valid only during the current step.
/// </summary>
public sealed class Matches
{
    private const int WorkPerRead = 60;

    private readonly QueryBudget _budget;
    private readonly PartitionSet? _partitions;
    private readonly long _lastInsertAtStart;
    private IDocumentSource? _source;
    private Scoring? _scoring;

    internal Matches(Query query, IndexPart part, RunScope scope)
    {
        (Query, Part, IndexContents, Limits, NowMs) = (query, part, part.Contents, scope.Limits, scope.NowMs);
        _budget = new QueryBudget(scope.Limits.MemoryBytesMax);
        _partitions = scope.Partitions.Includes(IndexContents.Documents.Partitions) ? null : scope.Partitions;
        _lastInsertAtStart = IndexContents.Documents.LastInsert;
        Plan = new Plan(query, IndexContents, _budget);
    }

    public SearchLimits Limits { get; }

    /// <inheritdoc cref="RunScope.NowMs"/>
    internal long NowMs { get; }

    /// <summary>Whether the current step has used up its work budget.</summary>
    public bool IsBudgetSpent => _budget.IsSpent;

    /// <summary>As long as this value is unchanged, each <see cref="TagCode"/> identifies the same text.</summary>
    public long TagCodesVersion
    {
        get
        {
            long epoch = 0;
            for (int number = 0; number < IndexContents.Fields.Count; number++)
                epoch += IndexContents.Fields[number] is TagField tags ? tags.Terms.Removals + tags.OriginalTexts!.Values.Removals : 0;
            return epoch;
        }
    }

    internal Query Query { get; }

    /// <summary>The shard's local index.</summary>
    internal IndexPart Part { get; }

    internal PartContents IndexContents { get; }

    internal Plan Plan { get; }

    internal bool IsWaitingForDisk { get; private set; }

    internal bool IsFarOverBudget => _budget.IsOverdrawn;

    internal Scoring Scoring => _scoring ??= new Scoring(this);

    public ReadOnlySpan<byte> Key(int id) => IndexContents.Documents.Keys[id];

    public DocumentVersion Version(int id) => IndexContents.Documents.Version(id);

    /// <summary>
    /// Returns the number of a document's values in a field that the index stores, or 0 if the field is missing. A
    /// string with several tags counts as one value.
    /// </summary>
    public int ValueCount(int id, Field field) => IndexContents.Fields[field.Number] switch
    {
        NumericField numeric => numeric.Numbers.Count(id),
        { OriginalTexts: { } texts } when texts.IdsByDocument[id].Length is int count and > 0 => count,
        TagField tags => tags.TermsByDocument[id].Length,
        _ => 0,
    };

    /// <summary>The first number of a NUMERIC field; NaN when it is missing.</summary>
    public double Number(int id, Field field) => ((NumericField)IndexContents.Fields[field.Number]).Numbers.At(id, 0);

    /// <inheritdoc cref="NumericField.ScaleOf(int)"/>
    internal byte DecimalScale(int id, Field field) => ((NumericField)IndexContents.Fields[field.Number]).ScaleOf(id);

    /// <summary>Copies each document's first value in a NUMERIC field, or NaN if it is missing.</summary>
    public void Numbers(ReadOnlySpan<int> ids, Field field, Span<double> to) => ((NumericField)IndexContents.Fields[field.Number]).Numbers.CopyFirst(ids, to);

    /// <summary>
    /// The original text of the first value of a TAG, GEO or sortable TEXT field, or an empty span if it is missing.
    /// </summary>
    public ReadOnlySpan<byte> Text(int id, Field field) => IndexContents.Fields[field.Number] switch
    {
        { OriginalTexts: { } texts } when texts.IdsByDocument[id] is { IsEmpty: false } stored => texts.Values[stored[0]],
        TagField tags when tags.TermsByDocument[id] is { IsEmpty: false } terms => tags.Terms[terms[0]],
        _ => default,
    };

    /// <summary>
    /// Returns a small integer that identifies the text of a single-valued TAG field, or -1 in any other case.
    /// </summary>
    public int TagCode(int id, Field field)
    {
        if (IndexContents.Fields[field.Number] is not TagField tags)
            return -1;
        // Indexed tags get even codes, and separately stored original texts get odd codes. A stored ID of -1 means that
        // the document has no original text.
        int stored = tags.OriginalTexts!.IdsByDocument.SingleOrNegative(id);
        return Math.Max(stored == -1 ? 2 * tags.TermsByDocument.SingleOrNegative(id) : 2 * stored + 1, -1);
    }

    /// <summary>Scores a document using only this shard's term statistics.</summary>
    public double Score(int id) => Scoring.Score(id);

    /// <summary>
    /// Returns the distance to the query vector with this index in <see cref="Query.DistanceNames"/>, or NaN if the
    /// document has no vector.
    /// </summary>
    public double Distance(int id, int targetIndex)
    {
        VectorTarget target = Query.VectorTargets[targetIndex];
        VectorStore vectors = ((VectorField)IndexContents.Fields[target.Field.Number]).Vectors;
        ChargeWork(vectors.WorkPerDistance);
        return vectors.Distance(target.Vector, id);
    }

    /// <summary>
    /// Reads a document from its row: at least the named fields, or all if that is null. After
    /// <see cref="DocumentRead.Pending"/> the collector must return at once.
    /// </summary>
    public DocumentRead Read(int id, byte[][]? fields, out Document document)
    {
        DocumentRead read = _source!.Read(Key(id), fields, out document);
        IsWaitingForDisk = read == DocumentRead.Pending;
        ChargeWork(WorkPerRead + (read == DocumentRead.Found ? document.Bytes.Length / 16 : 0));
        return read;
    }

    /// <param name="work">The work to charge to the current step, in units of about 10 ns.</param>
    public void ChargeWork(int work) => _budget.WorkLeft -= work;

    /// <summary>Accounts for memory that the collector has allocated or, if the amount is negative, released.</summary>
    /// <exception cref="SearchException">The query exceeds its memory limit.</exception>
    public void ChargeMemory(long bytes) => _budget.ChargeMemory(bytes);

    internal void BeginStep(IDocumentSource source, int work)
    {
        (_source, IsWaitingForDisk) = (source, false);
        _budget.BeginStep(work);
    }

    /// <summary>
    /// Removes the documents that do not match from the window, a bitmap of consecutive IDs. Returns the first ID that
    /// was not evaluated, which is always greater than <paramref name="first"/>.
    /// </summary>
    internal int Filter(Window window, int first)
    {
        _budget.BeginWindow(first);
        IndexContents.Documents.UsedIds.Filter(window);
        Plan.Root.Filter(window);
        ChargeWork(IndexContents.Documents.KeepVisible(window, _partitions, NowMs, _lastInsertAtStart));
        return Math.Min(_budget.FirstDeferred, window.End);
    }

    /// <summary>Whether a document ID from an earlier step still belongs to the same key, and still matches.</summary>
    internal bool IsMatch(int id)
    {
        var window = new Window(id & ~63, stackalloc ulong[] { 1UL << id });
        Filter(window, id);
        return !IndexContents.IsClosed && !window.IsEmpty;
    }
}
