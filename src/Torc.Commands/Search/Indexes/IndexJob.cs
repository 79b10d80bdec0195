using System.Diagnostics.CodeAnalysis;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Quorum;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Requests;
using Torc.Search.Running;
using Torc.Storage;

namespace Torc.Commands.Search.Indexes;

/// <summary>
/// Parses a whole query command. The receiving node and each replica parse it with the same index definition.
/// </summary>
internal delegate bool IndexQueryParser(
    IndexDefinition definition, CommandBuffer command, SearchLimits limits,
    [NotNullWhen(true)] out IndexQuery? query, [NotNullWhen(false)] out string? error);

/// <summary>
/// Runs a search request on one shard's part of an index. The task identifies the index by its revision.
/// </summary>
/// <param name="parse">Parses the request.</param>
/// <param name="filtersDocuments">
/// Whether the result depends only on the documents that match a query, rather than on all documents.
/// </param>
internal sealed class IndexJob(IndexQueryParser parse, bool filtersDocuments) : ShardJob, IDocumentSource
{
    private const string ChangedError = "UNAVAILABLE the index is being changed";
    private const string FewerFieldsAdvice = "ask for fewer fields with RETURN or LOAD, use NOCONTENT";

    private ShardIndex? _index;
    private IndexQuery _query = null!;
    private List<QueryRun>? _runsWithDigests;
    private int _resets;
    private bool _hasBegun;
    private PendingIoWait _waitsFor;
    private ulong _coldHash; // the hash of the key whose row was last requested from disk
    private byte[][]? _wantedFields; // the fields to copy from the paged (disk-backed) hash being read

    public override bool HasDigests => _runsWithDigests is not null;

    protected override string TooLargeRemedy => FewerFieldsAdvice;

    private ShardIndexes Indexes => Shard.Indexes;

    private SearchLimits Limits => Shard.Options.Search.Limits;

    /// <summary>
    /// Whether the request may run during a build. FT.INFO may, because it reports the build's progress.
    /// </summary>
    private bool AllowsUnbuilt => _query is InfoQuery && CurrentTask.Purpose != TaskPurpose.List;

    public override ulong DigestOf(ushort partition)
    {
        ulong sum = 0;
        foreach (QueryRun run in _runsWithDigests!)
            sum += run.DigestOf(partition);
        return sum;
    }

    public override bool Open()
    {
        Keyspace = Indexes.Keyspace;
        _index = Indexes.Find(CurrentTask.Argument);
        if (_index is null || CurrentTask.Purpose is TaskPurpose.MerkleRoots or TaskPurpose.Repair)
            return true;
        SearchLimits limits = Shard.Options.Search.LimitsAt(Shard.View.Map!.Level);
        if (!parse(_index.Entry.Definition, Arguments, limits, out IndexQuery? query, out string? error))
        {
            Fail(error);
            return false;
        }
        _query = query;
        Indexes.RefreshSomeStaleKeys();
        _resets = _index.ResetCount;
        FailForUnreadableKey();
        return Error is null;
    }

    public override string? Refusal(List<ushort> refused)
    {
        if (_index is null || _index.ResetCount != _resets)
            return ChangedError;
        if (_hasBegun || AllowsUnbuilt)
            return null;
        _hasBegun = true;
        if (_index.Unloaded is not null)
            return Indexes.UnloadedError;
        if (_index.UnbuiltPartitions > 0)
            refused.AddRange(Partitions.Where(partition => _index.StateOf(partition) != BuildState.Built));
        // A stale key still has to be reindexed, so its partition cannot be queried yet.
        if (Indexes.Stale.IsAnyDue(Shard.Now.EarliestMs))
        {
            refused.AddRange(Indexes.Stale.Due(Shard.Now.EarliestMs)
                .Where(stale => stale.Error is null || Covers(stale))
                .Select(static stale => stale.Partition).Intersect(Partitions));
        }
        return refused.Count > 0 ? "LOADING the index is being built; check its progress with FT.INFO" : null;
    }

    public override IEnumerable<PendingIoWait> Compute(ByteWriter partial)
    {
        bool wantsDigests = filtersDocuments && CurrentTask.Purpose == TaskPurpose.ComputeWithDigests;
        List<QueryRun> runs = [];
        foreach (IndexQuery subquery in _query.Subqueries)
        {
            runs.Add(subquery.Start(_index!.Part, Scope(wantsDigests)));
            while (Step(runs[^1]) is { } wait)
                yield return wait;
            if (Error is not null)
                yield break;
        }
        Partial result = _query.Combine(runs.ConvertAll(static run => run.Result));
        if (result is InfoPartial info)
            ReportBuildProgress(info);
        result.Encode(partial);
        _runsWithDigests = wantsDigests && !runs.Exists(static run => run.UsesOrderedIndex) ? runs : null;
    }

    public override void TryDigest()
    {
        _runsWithDigests = null;
        if (!filtersDocuments)
            return;
        List<QueryRun> runs = [];
        foreach (IndexQuery subquery in _query.Subqueries)
        {
            runs.Add(subquery.StartDigests(_index!.Part, Scope(wantsDigests: true)));
            if (runs[^1].Step(this) != StepOutcome.Done || runs[^1].UsesOrderedIndex)
                return;
        }
        _runsWithDigests = runs;
    }

    public override IEnumerable<PendingIoWait> List(KeyListing keys)
    {
        QueryRun run = new KeysQuery(filtersDocuments ? _query.Query : Query.All(_query.Definition)).Start(_index!.Part, Scope(wantsDigests: false));
        while (Step(run) is { } wait)
            yield return wait;
        foreach ((byte[] key, DocumentVersion version) in Error is null ? ((KeysPartial)run.Result).Keys : [])
            keys.Add(PartitionOf(key), key, version.Low); // the low half of the version is the row's digest
    }

    public DocumentRead Read(ReadOnlySpan<byte> key, out Document document) => Read(key, fields: null, out document);

    public DocumentRead Read(ReadOnlySpan<byte> key, byte[][]? fields, out Document document)
    {
        document = default;
        var record = new RecordKey(Keyspace, PartitionOf(key), key);
        FindOutcome found = Shard.Rows.Read(record, record.Hash == _coldHash ? CompletedRead : null, Shard.Outbox, out RowView row, out ColdRead? cold);
        if (found == FindOutcome.Damaged)
            OnDamaged(record.Partition);
        if (found != FindOutcome.Cold && !(RowDocuments.IsIndexable(_query.Definition, row) && row.IsLive(WallMs)))
            return DocumentRead.Missing;
        bool isFragmented = found != FindOutcome.Cold && row.Kind == RowKind.JsonFragments;
        if (isFragmented && row.ValueLength > RowDocuments.JsonBytesMax)
        {
            Fail($"ERR {PagedReader.Describe(key)} exceeds the {RowDocuments.JsonBytesMax} bytes that a query may read "
                + "of a JSON document; use NOCONTENT, and read it with JSON.GET");
            return DocumentRead.Missing;
        }
        fields = isFragmented ? null : fields;
        bool isPaged = found != FindOutcome.Cold && row.Large is LargeRow { IsPaged: true } && !isFragmented;
        if (found != FindOutcome.Cold && (fields is null || !isPaged) && row.Length > Limits.MemoryBytesMax)
        {
            Fail($"ERR a document exceeds the {Limits.MemoryBytesMax} bytes that a query may use (search-memory-max); "
                + $"{(isPaged ? FewerFieldsAdvice : "use NOCONTENT")}, or raise that setting");
            return DocumentRead.Missing;
        }
        if (found == FindOutcome.Cold || !row.IsLoaded)
        {
            (_waitsFor, _coldHash) = (new PendingIoWait(cold), record.Hash);
            if (cold is null)
                Shard.Chunks.Load(record);
            return DocumentRead.Pending;
        }
        if (PagedReader.IsPaged(row))
            return ReadPaged(record, row, fields, out document);
        document = Indexes.Documents.FullDocument(row, WallMs);
        return DocumentRead.Found;
    }

    private DocumentRead ReadPaged(
        scoped in RecordKey key, scoped in RowView row, byte[][]? fields, out Document document)
    {
        document = default;
        _wantedFields = fields;
        if ((fields is null ? ReadAll(key, row, CopyFields) : ReadSome(key, row, CopyFields)) is { } wait)
        {
            _waitsFor = wait;
            _coldHash = 0;
            return DocumentRead.Pending;
        }
        if (Error is not null)
            return DocumentRead.Missing;
        document = Indexes.Documents.CopiedFields;
        return DocumentRead.Found;
    }

    private void CopyFields(ReadOnlySpan<byte> key, in RowView row) =>
        Indexes.Documents.CopyFields(row, WallMs, _wantedFields);

    /// <summary>The query fails if it needs a key that cannot be indexed, because it could miss that key.</summary>
    private void FailForUnreadableKey()
    {
        if (AllowsUnbuilt || !Indexes.Stale.IsAnyDue(Shard.Now.EarliestMs))
            return;
        StaleKey? unreadable = Indexes.Stale.Due(Shard.Now.EarliestMs)
            .FirstOrDefault(stale => stale.Error is not null && Covers(stale) && Partitions.Contains(stale.Partition));
        if (unreadable is not null)
            Fail(unreadable.Error!);
    }

    private bool Covers(StaleKey stale) => _index!.Entry.Definition.Covers(stale.Key);

    /// <summary>
    /// Reports an unreadable record. If there are other replicas, this one is marked as catching up and they answer
    /// instead. Otherwise the query fails.
    /// </summary>
    private void OnDamaged(ushort partition)
    {
        Shard.OnDamagedRecord(partition);
        if (Shard.IsInSync(partition))
            Fail(KeyOperation.DamagedError);
    }

    private ushort PartitionOf(ReadOnlySpan<byte> key) => (ushort)Shard.View.Map!.PartitionOf(Slots.Of(key));

    private RunScope Scope(bool wantsDigests)
    {
        var partitions = new PartitionSet();
        foreach (ushort partition in Partitions)
            partitions.Add(partition);
        return new RunScope(partitions, WallMs, Limits, wantsDigests);
    }

    /// <summary>Runs one step. Returns the event to wait for, or null if the run has finished or failed.</summary>
    private PendingIoWait? Step(QueryRun run)
    {
        StepOutcome outcome = run.Step(this);
        if (outcome == StepOutcome.Failed)
            Fail(run.Error!);
        return outcome switch { StepOutcome.More => PendingIoWait.Yield, StepOutcome.Waiting => _waitsFor, _ => null };
    }

    private void ReportBuildProgress(InfoPartial info)
    {
        int built = Partitions.Count(partition => _index!.StateOf(partition) == BuildState.Built);
        (info.IsBuilding, info.BuildProgress) = (built < Partitions.Length, built / (double)Partitions.Length);
    }
}
