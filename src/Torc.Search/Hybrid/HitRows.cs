using Torc.Base;
using Torc.Search.Aggregates;
using Torc.Search.Aggregates.Plans;
using Torc.Search.Documents;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Search.Hybrid;

/// <summary>
/// Stores in a hit the values that the pipeline of FT.HYBRID needs from its document, so that the fusion needs no
/// second request to the shards. The hit holds one encoded value for each source of the pipeline.
/// </summary>
internal sealed class HitRows
{
    private readonly Source[] _sources;
    private readonly Budget _budget;
    private readonly RowLoader _loader;
    private readonly Value[] _row;

    public HitRows(HybridQuery query)
    {
        _sources = query.Pipeline.DeferredSources;
        _budget = new Budget(query.Limits);
        _loader = new RowLoader(query.Pipeline.SlotCount, query.Query.Options.Dialect, _budget);
        _row = new Value[query.Pipeline.SlotCount];
    }

    /// <summary>Copies the values of a hit into their slots. Returns false if the hit is malformed.</summary>
    public static bool TryRead(Hit hit, Pipeline pipeline, Span<Value> row)
    {
        var reader = new ByteReader(hit.FieldPairs);
        foreach (Source source in pipeline.DeferredSources)
            row[source.Slot] = reader.ReadValue();
        return reader.IsFullyRead;
    }

    public DocumentRead Load(Hit hit, Matches matches)
    {
        long workBefore = _budget.WorkDone;
        _loader.ResetIfTagCodesChanged(matches);
        DocumentRead read = _loader.Load(_sources, hit.Id, matches, _row);
        matches.ChargeWork((int)Math.Min(_budget.WorkDone - workBefore + _sources.Length, 1 << 28));
        if (read != DocumentRead.Found)
            return read;

        // Charge and immediately release the memory, so that an oversized row fails before it is copied.
        long bytes = Values.BytesOf(_row);
        matches.ChargeMemory(bytes);
        matches.ChargeMemory(-bytes);
        using var encoded = new ByteWriter();
        foreach (Source source in _sources)
            encoded.WriteValue(_row[source.Slot]);
        hit.FieldPairs = encoded.Written.ToArray();
        return DocumentRead.Found;
    }
}
