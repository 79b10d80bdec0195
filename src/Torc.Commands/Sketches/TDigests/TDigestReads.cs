using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sketches.TDigests;

/// <summary>The commands that read a t-digest. Unlike in Redis, they do not store its compressed form.</summary>
internal static class TDigestReads
{
    private const string ErrorPrefix = TDigestWrites.ErrorPrefix;

    /// <summary>The overhead that Redis includes in the size of a digest.</summary>
    private const int OverheadBytes = 80;

    /// <summary>Parses an argument, and returns the error or null.</summary>
    private delegate string? Parser<T>(ReadOnlySpan<byte> text, out T value);

    public static void OnMin(in ReadContext context)
    {
        if (HeadOf(context) is { } head)
            context.Reply.Double(head.Weight > 0 ? head.Min : double.NaN, context.Request.Protocol);
    }

    public static void OnMax(in ReadContext context)
    {
        if (HeadOf(context) is { } head)
            context.Reply.Double(head.Weight > 0 ? head.Max : double.NaN, context.Request.Protocol);
    }

    public static void OnQuantile(in ReadContext context) =>
        WriteDoubles<double>(context, ParseQuantile, static (observed, fraction) => observed.Quantile(fraction));

    public static void OnCdf(in ReadContext context) =>
        WriteDoubles<double>(context, ParseThreshold, static (observed, value) => observed.ShareBelow(value));

    public static void OnByRank(in ReadContext context) =>
        WriteDoubles<long>(context, ParseRank, static (observed, rank) => observed.ValueAt(rank, isReversed: false));

    public static void OnByReverseRank(in ReadContext context) =>
        WriteDoubles<long>(context, ParseRank, static (observed, rank) => observed.ValueAt(rank, isReversed: true));

    public static void OnRank(in ReadContext context) => WriteRanks(context, isReversed: false);

    public static void OnReverseRank(in ReadContext context) => WriteRanks(context, isReversed: true);

    public static void OnTrimmedMean(in ReadContext context)
    {
        if (!context.Holds(RowKind.TDigest, TDigestWrites.MissingError))
            return;
        ByteWriter reply = context.Reply;
        if (!ArgumentText.TryAnyDouble(context.Arguments[2], out double low))
            reply.Error(ErrorPrefix + "error parsing low_cut_percentile");
        else if (!ArgumentText.TryAnyDouble(context.Arguments[3], out double high))
            reply.Error(ErrorPrefix + "error parsing high_cut_percentile");
        else if (low is < 0 or > 1 || high is < 0 or > 1)
            reply.Error(ErrorPrefix + "low_cut_percentile and high_cut_percentile should be in [0,1]");
        else if (low >= high)
            reply.Error(ErrorPrefix + "low_cut_percentile should be lower than high_cut_percentile");
        else
            reply.Double(DistributionOf(context.Row).TrimmedMean(low, high), context.Request.Protocol);
    }

    public static void OnInfo(in ReadContext context)
    {
        if (HeadOf(context) is not { } head)
            return;
        ByteWriter reply = context.Reply;
        reply.MapHeader(9, context.Request.Protocol);
        reply.InfoField("Compression", head.Compression);
        reply.InfoField("Capacity", head.Capacity);
        reply.InfoField("Merged nodes", head.Merged);
        reply.InfoField("Unmerged nodes", head.Unmerged);
        reply.InfoField("Merged weight", head.MergedWeight);
        reply.InfoField("Unmerged weight", head.UnmergedWeight);
        reply.InfoField("Observations", head.Weight);
        reply.InfoField("Total compressions", head.Compressions);
        reply.InfoField("Memory usage", OverheadBytes + (head.Capacity * Centroid.Bytes));
    }

    private static void WriteDoubles<T>(
        scoped in ReadContext context, Parser<T> parse, Func<Distribution, T, double> estimate)
    {
        if (ParseAll(context, parse) is not { } inputs)
            return;
        Distribution observed = DistributionOf(context.Row);
        context.Reply.ArrayHeader(inputs.Length);
        foreach (T input in inputs)
            context.Reply.Double(estimate(observed, input), context.Request.Protocol);
    }

    private static void WriteRanks(scoped in ReadContext context, bool isReversed)
    {
        if (ParseAll<double>(context, ParseValue) is not { } values)
            return;
        Distribution observed = DistributionOf(context.Row);
        context.Reply.ArrayHeader(values.Length);
        foreach (double value in values)
            context.Reply.Integer(observed.RankOf(value, isReversed));
    }

    /// <summary>Checks the key, and parses the arguments after it. Returns null if it has written an error.</summary>
    private static T[]? ParseAll<T>(scoped in ReadContext context, Parser<T> parse)
    {
        if (!context.Holds(RowKind.TDigest, TDigestWrites.MissingError))
            return null;
        var inputs = new T[context.Arguments.Count - 2];
        for (int at = 0; at < inputs.Length; at++)
        {
            if (parse(context.Arguments[2 + at], out inputs[at]) is not { } error)
                continue;
            context.Reply.Error(ErrorPrefix + error);
            return null;
        }
        return inputs;
    }

    private static string? ParseQuantile(ReadOnlySpan<byte> text, out double fraction) =>
        !ArgumentText.TryAnyDouble(text, out fraction) ? "error parsing quantile"
        : fraction is < 0 or > 1 ? "quantile should be in [0,1]"
        : null;

    private static string? ParseRank(ReadOnlySpan<byte> text, out long rank) =>
        !ArgumentText.TryInteger(text, out rank) ? "error parsing rank"
        : rank < 0 ? "rank needs to be non negative"
        : null;

    private static string? ParseThreshold(ReadOnlySpan<byte> text, out double value) =>
        ArgumentText.TryAnyDouble(text, out value) ? null : "error parsing cdf";

    private static string? ParseValue(ReadOnlySpan<byte> text, out double value) =>
        ArgumentText.TryAnyDouble(text, out value) ? null : "error parsing value";

    private static Distribution DistributionOf(scoped in RowView stored)
    {
        using var row = new BlockRow(stored);
        return new Distribution(TDigest.ReadCompressed(row));
    }

    private static TDigestHead? HeadOf(scoped in ReadContext context)
    {
        if (!context.Holds(RowKind.TDigest, TDigestWrites.MissingError))
            return null;
        using var row = new BlockRow(context.Row);
        return TDigestHead.Read(row.Element(0));
    }
}
