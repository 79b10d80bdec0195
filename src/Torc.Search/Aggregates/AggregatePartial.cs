using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Running;

namespace Torc.Search.Aggregates;

/// <summary>
/// The partial aggregation results of one or more shards, still in encoded form. Merging a million groups is slow, so
/// it is left to the incremental merge that <see cref="Finish"/> creates. The encoding is <c>seed u64</c>, followed by
/// a blob for each shard.
/// </summary>
public sealed class AggregatePartial : Partial
{
    private readonly AggregateQuery _query;
    private readonly List<ReadOnlyMemory<byte>> _shardResults = [];

    /// <summary>The seed for RANDOM_SAMPLE in the stages after the merge.</summary>
    private ulong _seed;

    internal AggregatePartial(AggregateQuery query) => _query = query;

    public AggregateMerge Finish() => new(_query.Pipeline, _shardResults, _query.Limits, _seed);

    public override void Encode(ByteWriter to)
    {
        to.WriteUInt64(_seed);
        foreach (ReadOnlyMemory<byte> shardResult in _shardResults)
            to.WriteBlob(shardResult.Span);
    }

    public override void Merge(Partial other)
    {
        var more = (AggregatePartial)other;
        _shardResults.AddRange(more._shardResults);
        _seed += more._seed;
    }

    /// <summary>Finishes the aggregation in one step, without a cursor, and writes the result or an error.</summary>
    public override void WriteReply(ByteWriter to, RespProtocol protocol)
    {
        AggregateMerge merge = Finish();
        if (merge.Step(int.MaxValue) == StepOutcome.Done)
            merge.Result!.Write(to, protocol);
        else
            to.Error(merge.Error ?? "ERR the aggregate takes too long to finish in one step: narrow the query");
    }

    internal static AggregatePartial? Decode(AggregateQuery query, ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var partial = new AggregatePartial(query) { _seed = reader.ReadUInt64() };
        while (!reader.Failed && reader.Remaining > 0)
            partial._shardResults.Add(reader.ReadBlob().ToArray());
        return reader.IsFullyRead ? partial : null;
    }

    internal void Add(ReadOnlyMemory<byte> shardResult, ulong seed)
    {
        _shardResults.Add(shardResult);
        _seed += seed;
    }
}
