namespace Torc.Node.Replication.Contracts;

/// <summary>Reads one or more packed elements of a snapshot. The span is valid until the next call.</summary>
/// <param name="rank">The rank of the first element.</param>
/// <param name="offset">The offset of that element in the row's content.</param>
internal delegate ReadOnlySpan<byte> RankReader(int rank, out long offset);

/// <summary>
/// Stands in for the producer of a reply whose computation is slow and cannot pause. The cursor runs the computation on
/// another thread, and continues with the producer that it returns. The snapshot has to cover the whole row.
/// </summary>
/// <param name="compute">
/// The computation, which must not access the shard's state. Its reader may abort it with an exception, and it then
/// runs again.
/// </param>
internal sealed class DeferredProducer(Func<RankReader, ReplyProducer> compute) : ReplyProducer
{
    public ReplyProducer Compute(RankReader elements) => compute(elements);

    public override bool Write(ReadOnlySpan<byte> packed, ByteWriter to) =>
        throw new InvariantException("the reply has not been computed");
}
