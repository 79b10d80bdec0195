using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.TimeSeries;

/// <summary>Helpers that open the time series at a key and store the changes to it.</summary>
internal static class SeriesAccess
{
    public const RowKind Kind = RowKind.Series;

    /// <summary>Writes an error and returns false if the key is missing or is not a time series.</summary>
    public static bool IsSeries(bool isLive, RowKind kind, ByteWriter reply)
    {
        if (!isLive)
            reply.Error(SeriesErrors.NoKey);
        else if (kind != Kind)
            reply.Error(CommandErrors.WrongType);
        return isLive && kind == Kind;
    }

    public static bool HasSeries(this scoped in ReadContext context) => IsSeries(context.IsLive, context.Row.Kind, context.Reply);

    public static bool HasSeries(this scoped in WriteContext context) => IsSeries(context.IsLive, context.Row.Kind, context.Reply);

    /// <summary>Returns whether a reply is one of the errors of <see cref="IsSeries"/>.</summary>
    public static bool IsNoSeriesError(ReadOnlySpan<byte> reply) => reply.StartsWith("-WRONGTYPE"u8) || reply.StartsWith("-ERR TSDB: the key does not exist"u8);

    public static SeriesRow Open(scoped in RowView row) => new(new ElementReader(row, 0));

    /// <param name="context">The write context of a key that holds the series or does not exist yet.</param>
    /// <param name="row">The modified series.</param>
    /// <param name="head">The new encoded metadata, or empty to keep the current metadata.</param>
    public static void Store(ref WriteContext context, scoped in SeriesRow row, scoped ReadOnlySpan<byte> head)
    {
        uint closedSamples = context.MayCountSamples ? row.CountClosedSamples() : 0;
        if (closedSamples != row.Head.ClosedSamples || (closedSamples > 0 && !head.IsEmpty))
            head = ((head.IsEmpty ? row.Head : new SeriesHead(head)) with { ClosedSamples = closedSamples }).Encode();
        if (!context.TryOpenElements(Kind, out ElementTable elements))
            return;
        row.Store(ref elements, head);
        context.Store(Kind, ref elements);
    }

    public static byte[] HeadWith(scoped in SeriesRow row, SeriesLinks links) => (row.Head with { Links = links.Encode() }).Encode();
}
