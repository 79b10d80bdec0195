using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Aggregates;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Search.Hybrid;

/// <summary>
/// A partial FT.HYBRID result. Its encoding is the partial result of the text search, followed by that of the vector
/// search.
/// </summary>
public sealed class HybridPartial : Partial
{
    private readonly HybridQuery _query;
    private readonly SearchPartial _text;
    private readonly SearchPartial _vector;

    internal HybridPartial(HybridQuery query, SearchPartial text, SearchPartial vector)
    {
        _query = query;
        _text = text;
        _vector = vector;
    }

    /// <summary>Begins to fuse the rankings and to run the pipeline.</summary>
    /// <param name="seed">The seed for RANDOM_SAMPLE.</param>
    public AggregateMerge Finish(ulong seed) =>
        new(_query.Pipeline, [], _query.Limits, seed, budget => new FusedRows(_query, _text, _vector, budget));

    public override void Encode(ByteWriter to)
    {
        _text.Encode(to);
        _vector.Encode(to);
    }

    public override void Merge(Partial other)
    {
        var incoming = (HybridPartial)other;
        _text.Merge(incoming._text);
        _vector.Merge(incoming._vector);
    }

    /// <summary>Finishes the query without yielding, and writes the result or an error.</summary>
    public override void WriteReply(ByteWriter to, RespProtocol protocol)
    {
        AggregateMerge merge = Finish(seed: 0);
        while (merge.Step() == StepOutcome.More)
        {
        }
        if (merge.Error is { } error)
        {
            to.Error(error);
            return;
        }
        var reply = new HybridReply(merge.Result!, protocol, executionMs: 0);
        while (!reply.WriteStep(to))
        {
        }
    }
}
