using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sketches.TDigests;

/// <summary>TDIGEST.MERGE. As in Redis, the result is a new value, which has no TTL.</summary>
internal sealed class TDigestMerge() : MergePlan(RowKind.TDigest)
{
    public static bool Check(Request request, ByteWriter reply) => TryParse(request, reply, out _);

    protected override long ExpiryMsOf(FetchedValue? destination) => 0;

    protected override bool TryMerge(PlanContext context, FetchedValue?[] rows, ByteWriter value)
    {
        ByteWriter reply = context.Reply;
        TryParse(context.Call, reply, out Options options);
        if (!rows.Skip(rows[0] is null ? 1 : 0).All(row => Holds(row, TDigestWrites.MissingError, reply)))
            return false;
        bool keepsDestination = rows[0] is not null && !options.Overrides;
        var budget = new StepBudget(items: rows.Length);
        List<TDigest> sources = [];
        foreach (FetchedValue? source in rows.Skip(keepsDestination ? 0 : 1))
        {
            budget.Spend(source!.Value.Length / Centroid.Bytes);
            if (!budget.Check(reply))
                return false;
            using var row = new BlockRow(source.Value);
            sources.Add(TDigest.ReadCompressed(row));
        }
        long compression = options.Compression > 0 ? options.Compression
            : keepsDestination ? sources[0].Head.Compression
            : sources.Max(static source => source.Head.Compression);
        var result = new TDigest(new TDigestHead(compression), []);
        foreach (TDigest source in sources)
        {
            budget.Spend(result.Centroids.Count);
            if (!budget.Check(reply))
                return false;
            result.Compress();
            if (!source.Centroids.TrueForAll(result.TryAdd))
                return Refuse(reply, TDigestWrites.OverflowError);
        }
        result.Pack(value);
        return true;
    }

    private static bool TryParse(Request request, ByteWriter reply, out Options options)
    {
        CommandBuffer arguments = request.Arguments;
        options = default;
        if (!ArgumentText.TryInteger(arguments[CountAt], out long count))
            return Refuse(reply, TDigestWrites.ErrorPrefix + "error parsing numkeys");
        if (count <= 0)
            return Refuse(reply, TDigestWrites.ErrorPrefix + "numkeys needs to be a positive integer");
        if (count > arguments.Count - SourcesAt)
            return Refuse(reply, CommandErrors.WrongArgumentCount(request.Spec));
        for (int at = SourcesAt + (int)count; at < arguments.Count; at++)
        {
            if (arguments[at].Is("OVERRIDE"u8))
                options.Overrides = true;
            else if (!arguments[at].Is("COMPRESSION"u8))
                return Refuse(reply, TDigestWrites.KeywordError);
            else if (++at == arguments.Count)
                return Refuse(reply, CommandErrors.WrongArgumentCount(request.Spec));
            else if (!TDigestWrites.TryCompression(arguments[at], reply, out options.Compression))
                return false;
        }
        return true;
    }

    private struct Options
    {
        public long Compression; // 0 if it is not given
        public bool Overrides;
    }
}
