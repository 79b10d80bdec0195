using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Commands.TimeSeries;

/// <summary>
/// Internal commands that read a series' head (its metadata) and maintain its roll-ups, which are the series that
/// TS.CREATERULE derives from it.
/// </summary>
internal static class RollUpCommands
{
    /// <summary>
    /// <c>key [ALL [from]]</c>: returns <c>[head]</c>. ALL adds the sample count, the size, the first and last
    /// timestamps, and the block count. The samples of a paged (disk-backed) series are counted in steps, and an extra
    /// element then gives the time from which to continue.
    /// </summary>
    public const string ReadHead = "torc.ts.head";

    /// <summary>
    /// <c>key links event</c>: replaces the series' roll-up links, and emits the given keyspace notification.
    /// </summary>
    public const string SetLinks = "torc.ts.link";

    /// <summary>
    /// <c>roll-up source rule</c>: applies the rule's pending updates that the roll-up does not have yet. Returns 0 if
    /// the key is not a roll-up of that source.
    /// </summary>
    public const string Deliver = "torc.ts.take";

    /// <summary>
    /// <c>source roll-up number was-applied</c>: removes the pending updates up to that sequence number. If the roll-up
    /// rejected them, the rule is deleted too.
    /// </summary>
    public const string Acknowledge = "torc.ts.settle";

    /// <summary>
    /// <c>source roll-up</c>: returns the aggregate of the open bucket as a packed sample, or an empty string if there
    /// is none.
    /// </summary>
    public const string ReadOpenBucket = "torc.ts.open";

    public static SeriesHead ParseHead(ReadOnlySpan<byte> reply)
    {
        var answer = new ReplyReader(reply);
        answer.ArrayHeader();
        return new SeriesHead(answer.Bulk());
    }

    /// <summary>Reads the time of the newest sample from a reply to <see cref="ReadHead"/> with ALL.</summary>
    public static long? ParseNewestTime(ReadOnlySpan<byte> reply)
    {
        var answer = new ReplyReader(reply);
        answer.ArrayHeader();
        answer.Bulk();
        long samples = answer.Integer();
        answer.Integer(); // bytes
        answer.Integer(); // first time
        return samples == 0 ? null : answer.Integer();
    }

    public static void OnHead(in ReadContext context)
    {
        if (!context.HasSeries())
            return;
        using SeriesRow row = SeriesAccess.Open(context.Row);
        long[] stats = context.Arguments.Count == 2 ? [] : StatsOf(context, row);
        context.Reply.ArrayHeader(1 + stats.Length);
        context.Reply.Bulk(row.Head.Encode());
        foreach (long stat in stats)
            context.Reply.Integer(stat);
    }

    public static void OnLink(ref WriteContext context)
    {
        if (!context.HasSeries())
            return;
        using SeriesRow row = SeriesAccess.Open(context.Row);
        SeriesAccess.Store(ref context, row, (row.Head with { Links = context.Arguments[2] }).Encode());
        context.Event = KeyEvents.Find(context.Arguments[3].Text());
        context.Reply.Ok();
    }

    public static void OnDeliver(ref WriteContext context)
    {
        bool isRollUp = LinksOf(context.IsLive, context.Row, context.Request.Key)?.IsRollUpOf(context.Arguments[2]) == true;
        context.Reply.Integer(isRollUp ? 1 : 0);
        if (!isRollUp)
            return;
        using SeriesRow row = SeriesAccess.Open(context.Row);
        var change = new SeriesChange(row, context.Request.Key, context.Now);
        var packed = new ByteReader(context.Arguments[3]);
        foreach (RollUpEntry entry in RollUpRule.Read(ref packed)!.Pending)
            change.ApplyUpdate(entry);
        if (!change.HasChanged)
            return;
        change.End();
        SeriesAccess.Store(ref context, row, SeriesAccess.HeadWith(row, change.Links!));
    }

    public static void OnAcknowledge(ref WriteContext context)
    {
        long number = (long)NumberArgument.At(context.Arguments, 3);
        context.Reply.Ok();
        if (LinksOf(context.IsLive, context.Row, context.Request.Key) is not { } links
            || links.RuleFor(context.Arguments[2]) is not { } rule
            || rule.Pending.RemoveAll(entry => entry.Number <= number) == 0)
            return;
        if (NumberArgument.At(context.Arguments, 4) == 0)
            links.Rules.Remove(rule);
        using SeriesRow row = SeriesAccess.Open(context.Row);
        SeriesAccess.Store(ref context, row, SeriesAccess.HeadWith(row, links));
    }

    public static void OnReadOpenBucket(in ReadContext context)
    {
        if (!context.HasSeries())
            return;
        using SeriesRow row = SeriesAccess.Open(context.Row);
        RollUpRule? rule = SeriesLinks.Of(context.Request.Key, row.Head.Links).RuleFor(context.Arguments[2]);
        context.Reply.Bulk(PackedSamples.Write(
            row.Newest is { } newest && rule?.Compute(row, rule.Aggregation.StartOf(newest.Time)) is { } open
            ? [open] : []));
    }

    private static long[] StatsOf(in ReadContext context, in SeriesRow row)
    {
        long cutoff = row.RetentionCutoff, from = context.Arguments.Count > 3 ? (long)NumberArgument.At(context.Arguments, 3) : 0;
        long samples = row.CountFrom(Math.Max(cutoff, from), out long? resumeFrom);
        long first = row.Nearest(cutoff, isBackwards: false)?.Time ?? 0;
        long[] stats = [samples, FullValueLimit.BytesOf(context.Row), first, row.Newest?.Time ?? 0, row.BlockCount];
        return resumeFrom is { } time ? [.. stats, time] : stats;
    }

    private static SeriesLinks? LinksOf(bool isLive, scoped in RowView row, ReadOnlySpan<byte> key) =>
        isLive && row.Kind == SeriesAccess.Kind ? SeriesLinks.Of(key, SeriesRow.HeadOf(new ElementReader(row, 0)).Links) : null;
}
