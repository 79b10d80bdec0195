using System.Runtime.CompilerServices;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Tables;

namespace Torc.Search.Running;

public enum StepOutcome
{
    More,

    /// <summary>A row is being read from disk. Run the next step when the document source has it.</summary>
    Waiting,
    Done,
    Failed,
}

/// <summary>
/// One execution of a search command on a shard's local index. It runs in steps of bounded work, between which the
/// index may change. An unchanged document is seen exactly once. A document that changes is seen at most once, and only
/// in a state that matches. A run owns only memory, so it can be canceled by discarding it.
/// </summary>
/// <remarks>
/// Documents are tested a window at a time. A window is a bitmap of consecutive IDs, in 64-bit words. A digest is a
/// hash of a partition's matches, which replicas compare.
/// </remarks>
public sealed class QueryRun
{
    /// <summary>The default work budget of a step, which corresponds to about 0.2 ms.</summary>
    public const int StepWork = 20_000;

    private const int WorkPerWindow = 6;

    /// <summary>Up to this many matches, a run reads them all even if an ordered index could skip most.</summary>
    private const int UnorderedMatchesMax = 4_096;

    private readonly IndexQuery _request;
    private readonly Matches? _matches;
    private readonly Collector? _collector;
    private ulong[] _digests = [];
    private OrderedWalk? _walk;
    private int _end;
    private int _next;
    private bool _isPrepared;
    private bool _isDone;

    internal QueryRun(IndexQuery request, IndexPart part, RunScope scope, bool collects)
    {
        _request = request;
        if (!IsCompatible(part.Definition, request.Definition))
        {
            Error = "ERR The index was changed while the query was running: run the query again";
            return;
        }
        _matches = new Matches(request.Query, part, scope);
        _collector = collects ? request.NewCollector() : null;
        if (_collector is not null && request.Query.Knn is { } nearest && request.AppliesKnn)
            _collector = new NearestCollector(nearest, _collector, _matches);
        _end = part.Contents.Documents.Keys.IdLimit;
        if (scope.WantsDigests)
            _digests = new ulong[part.Contents.Documents.PartitionsEnd];
    }

    /// <summary>The partial result, which is valid once the run is done.</summary>
    public Partial Result => _collector?.Result ?? _request.NewPartial();

    public string? Error { get; private set; }

    /// <summary>
    /// The digests by partition number, if they were requested. Trailing partitions without matches may be omitted.
    /// </summary>
    public ReadOnlySpan<ulong> Digests => _digests;

    /// <summary>
    /// The run uses an ordered index. It has no digests then, because replicas would skip different documents.
    /// </summary>
    public bool UsesOrderedIndex { get; private set; }

    /// <summary>The number of matches so far. For KNN, this counts all documents that passed the filter.</summary>
    public long Matched { get; private set; }

    /// <summary>
    /// The sum of the hashes of key and version over a partition's matches. Replicas with the same matches have the
    /// same digest.
    /// </summary>
    public ulong DigestOf(int partition) => partition < _digests.Length ? _digests[partition] : 0;

    /// <param name="work">
    /// The budget, in units of about 10 ns. A step makes progress however small its budget is.
    /// </param>
    public StepOutcome Step(IDocumentSource source, int work = StepWork)
    {
        if (_matches is null || Error is not null)
            return StepOutcome.Failed;
        _matches.BeginStep(source, Math.Max(work, 1));
        try
        {
            _isPrepared = _isPrepared || Prepare(_matches);
            _isDone = _isDone || (_isPrepared && ScanAll(_matches) && (_collector?.Finish(_matches) ?? true));
            return _isDone ? StepOutcome.Done : _matches.IsWaitingForDisk ? StepOutcome.Waiting : StepOutcome.More;
        }
        catch (SearchException error)
        {
            Error = error.Message;
            return StepOutcome.Failed;
        }
    }

    private static bool IsCompatible(IndexDefinition current, IndexDefinition requested) => current == requested || current.Extends(requested);

    private bool Prepare(Matches matches)
    {
        if (!matches.Plan.Root.Prepare())
            return false;
        if (_request.FindOrderedIndex(matches.IndexContents) is not { } order
            || Math.Min(matches.Plan.Root.EstimatedMatches, matches.IndexContents.Documents.Count) <= UnorderedMatchesMax)
        {
            return true;
        }
        UsesOrderedIndex = true;
        _digests = [];
        _end = 0;
        if (_collector is not null)
            _walk = new OrderedWalk(order, _collector.NewRanking()!, matches);
        return true;
    }

    /// <summary>Scans all documents, or the blocks that the walk chooses. False if the step ended first.</summary>
    private bool ScanAll(Matches matches)
    {
        while (Scan(matches))
        {
            if (_walk?.NextBlock() is not int start)
                return true;
            _next = start;
            _end = start + ValueBoundsTree.BlockSize;
            if (matches.IsBudgetSpent)
                break;
        }
        return false;
    }

    /// <summary>Scans the current range of IDs. Returns false if the step ended before the scan was complete.</summary>
    [SkipLocalsInit]
    private bool Scan(Matches matches)
    {
        Span<ulong> words = stackalloc ulong[Paging.WordsPerPage];
        Span<int> ids = stackalloc int[Paging.Size];
        for (bool isFirst = true; _next < _end; isFirst = false)
        {
            bool collects = _collector is { IsFull: false };
            if (matches.IndexContents.IsClosed || (!collects && _digests.Length == 0))
                break;
            if (matches.IsBudgetSpent && !isFirst)
                return false;
            _next = matches.Plan.Root.Next(_next);
            if (_next >= _end)
                break;
            int start = _next & ~63, count = 0;
            int wordsMax = UsesOrderedIndex ? 1 : matches.Plan.WindowWords;
            var window = new Window(start, words[..Math.Min(wordsMax, (Paging.Size - (start & Paging.Mask)) / 64)]);
            window.Words.Fill(ulong.MaxValue);
            window.Words[0] <<= _next - start;
            int end = matches.Filter(window, _next);
            foreach (int id in window)
                ids[count++] = id;
            while (count > 0 && ids[count - 1] >= end)
                count--;
            matches.ChargeWork(WorkPerWindow + count / 4);
            int taken = collects && count > 0 ? _collector!.Collect(ids[..count], matches) : count;
            RecordMatches(ids[..taken], matches);
            _next = taken < count ? ids[taken] : end;
            if (taken < count && !_collector!.IsFull)
                return false;
        }
        _next = _end;
        return true;
    }

    private void RecordMatches(ReadOnlySpan<int> ids, Matches matches)
    {
        Matched += ids.Length;
        if (Matched > matches.Limits.DocumentsReadMax && _request.HasDocumentLimit)
            throw new SearchException($"ERR The query reads more than {matches.Limits.DocumentsReadMax} documents (search-documents-max): narrow it");
        if (_digests.Length == 0)
            return;
        DocumentTable documents = matches.IndexContents.Documents;
        foreach (int id in ids)
            _digests[documents.Partition(id)] += documents.Digest(id);
        matches.ChargeWork(ids.Length);
    }
}
