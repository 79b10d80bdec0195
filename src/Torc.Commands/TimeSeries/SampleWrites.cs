using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.TimeSeries;

/// <summary>
/// The coordinator's handlers for TS.ADD, TS.INCRBY, TS.DECRBY, TS.DEL and TS.MADD on one key. The first four use the
/// arguments and replies of their public commands. A reply is wrapped in a one-element array if the series has samples
/// pending for its roll-ups.
/// </summary>
internal static class SampleWrites
{
    public const string Add = "torc.ts.add", Increase = "torc.ts.incrby", Decrease = "torc.ts.decrby", Delete = "torc.ts.del";

    /// <summary>
    /// <c>torc.ts.madd key (time value)…</c>. The reply is compact because the row stores it for a while, to answer
    /// retries. It has a flag for pending roll-up updates, the time used for <c>*</c>, and then the index and result of
    /// each sample whose result is not its own timestamp.
    /// </summary>
    public const string AddMany = "torc.ts.madd";

    private const string BacklogFullError = "BUSY the roll-ups of this series cannot be written, and its backlog for them "
        + "is full; check their nodes, or use TS.DELETERULE";

    /// <summary>
    /// The argument to send for a sample's value. Until every node supports the features of Redis 8, NaN becomes an
    /// invalid value, because older nodes would not leave it out of aggregates.
    /// </summary>
    public static ReadOnlySpan<byte> ValueFor(PlanContext context, ReadOnlySpan<byte> value) =>
        value.Is("NAN"u8) && context.Session.View.Map!.Level < ClusterLevel.Redis8 ? [] : value;

    public static void OnAdd(ref WriteContext context)
    {
        var options = new SeriesOptions(SeriesSettings.DefaultOf(context.Options.Commands));
        string? error = ReadSample(context.Arguments[2], context.Arguments[3], context.Now, out Sample sample) ?? options.Read(context.Arguments, 4);
        if (error is not null)
            context.Reply.Error(error, options.ExceedsLimit);
        else if (!context.IsLive || context.HasSeries())
            AddOne(ref context, options, sample, isIncrement: false);
    }

    public static void OnIncrease(ref WriteContext context)
    {
        var options = new SeriesOptions(SeriesSettings.DefaultOf(context.Options.Commands), takesTime: true);
        Sample sample = default;
        string? error = options.Read(context.Arguments, 3)
            ?? ReadSample(options.TimeAt == 0 ? "*"u8 : context.Arguments[options.TimeAt],
            context.Arguments[2], context.Now, out sample);
        error ??= double.IsNaN(sample.Value) ? SeriesErrors.BadValue : null;
        if (error is not null)
            context.Reply.Error(error, options.ExceedsLimit);
        else if (!context.IsLive || context.HasSeries())
            AddOne(ref context, options, context.Request.Spec.Name == Decrease ? sample with { Value = -sample.Value } : sample, isIncrement: true);
    }

    public static void OnDelete(ref WriteContext context)
    {
        if (RangeRequest.ReadRange(context.Arguments, 2, out long from, out long to) is { } error)
        {
            context.Reply.Error(error);
            return;
        }
        if (!context.HasSeries())
            return;
        using SeriesRow row = SeriesAccess.Open(context.Row);
        var change = new SeriesChange(row, context.Request.Key, context.Now);
        long removed = change.IsBacklogFull ? -1 : change.Remove(from, to);
        Store(ref context, row, ref change);
        Answer(context.Reply, change, removed, removed < 0 ? BacklogFullError : null);
    }

    public static void OnAddMany(ref WriteContext context)
    {
        if (!context.HasSeries())
            return;
        using SeriesRow row = SeriesAccess.Open(context.Row);
        var change = new SeriesChange(row, context.Request.Key, context.Now);
        if (change.IsBacklogFull)
        {
            Answer(context.Reply, change, 0, BacklogFullError);
            return;
        }
        List<(int Place, long Time, string? Error)>? specialResults = null;
        for (int at = 2; at + 1 < context.Arguments.Count; at += 2)
        {
            long time = 0;
            string? error =
                ReadSample(context.Arguments[at], context.Arguments[at + 1], context.Now, out Sample sample)
                ?? TryAdd(row, ref change, sample, row.Head.Settings.Policy, out time);
            if (error is not null || time != sample.Time)
                (specialResults ??= []).Add(((at / 2) - 1, time, error));
        }
        Store(ref context, row, ref change);
        context.Reply.ArrayHeader(2 + (2 * (specialResults?.Count ?? 0)));
        context.Reply.Integer(change.NeedsDelivery ? 1 : 0);
        context.Reply.Integer(context.Now.WallMs);
        for (int next = 0; next < specialResults?.Count; next++)
        {
            context.Reply.Integer(specialResults[next].Place);
            Answer(context.Reply, specialResults[next].Time, specialResults[next].Error);
        }
    }

    private static void AddOne(ref WriteContext context, in SeriesOptions options, Sample sample, bool isIncrement)
    {
        using SeriesRow row = context.IsLive
            ? SeriesAccess.Open(context.Row)
            : new SeriesRow(new ElementReader(SeriesAccess.Kind, default, 0), options.NewHead);
        var change = new SeriesChange(row, context.Request.Key, context.Now);
        string? error = change.IsBacklogFull ? BacklogFullError : null;
        if (isIncrement && row.Newest is { } newest)
        {
            // A new coordinator's clock may be behind the previous coordinator's, so an automatic timestamp is raised
            // to that of the newest sample.
            bool isAutomaticTime = options.TimeAt == 0 || context.Arguments[options.TimeAt] is [(byte)'*'];
            sample = new Sample(isAutomaticTime ? Math.Max(sample.Time, newest.Time) : sample.Time, newest.Value + sample.Value);
            error ??= sample.Time < newest.Time
                ? SeriesErrors.Prefix + "timestamp must be equal to or higher than the maximum existing timestamp"
                : double.IsFinite(sample.Value) ? null : SeriesErrors.BadValue;
        }
        long time = 0;
        error ??= TryAdd(row, ref change, sample, isIncrement ? DuplicatePolicy.Last : options.OnDuplicate ?? row.Head.Settings.Policy, out time);
        Store(ref context, row, ref change);
        Answer(context.Reply, change, time, error);
    }

    private static string? ReadSample(ReadOnlySpan<byte> timeText, ReadOnlySpan<byte> valueText, Instant now, out Sample sample)
    {
        long time = timeText is [(byte)'*'] ? now.WallMs : ArgumentText.TryInteger(timeText, out long given) ? given : -1;
        sample = new Sample(time, ArgumentText.TryDouble(valueText, out double value) ? value : double.NaN);
        bool isValid = double.IsFinite(sample.Value) || valueText.Is("NAN"u8);
        return !isValid ? SeriesErrors.BadValue : time < 0 ? SeriesErrors.BadTime : null;
    }

    /// <summary>Adds a sample, and gets the timestamp for the reply. Returns the error, or null on success.</summary>
    private static string? TryAdd(scoped in SeriesRow row, ref SeriesChange change, Sample sample, DuplicatePolicy policy, out long time)
    {
        SampleAddOutcome outcome = change.Add(sample, policy);
        time = outcome == SampleAddOutcome.Ignored ? row.Newest!.Value.Time : sample.Time;
        return outcome switch
        {
            SampleAddOutcome.TooOld => SeriesErrors.Prefix + "Timestamp is older than retention",
            SampleAddOutcome.Blocked => SeriesErrors.Prefix + "Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode",
            SampleAddOutcome.Incomparable => SeriesErrors.Prefix
                + "Error at upsert, the duplicate policies MIN, MAX and SUM cannot combine NaN with a number",
            _ => null,
        };
    }

    private static void Store(ref WriteContext context, scoped in SeriesRow row, scoped ref SeriesChange change)
    {
        if (!change.HasChanged)
            return;
        change.End();
        byte[]? head = change.HasChangedLinks ? SeriesAccess.HeadWith(row, change.Links!)
            : context.IsLive ? null : row.Head.Encode();
        SeriesAccess.Store(ref context, row, head);
    }

    private static void Answer(ByteWriter reply, scoped in SeriesChange change, long number, string? error)
    {
        if (change.NeedsDelivery)
            reply.ArrayHeader(1);
        Answer(reply, number, error);
    }

    private static void Answer(ByteWriter reply, long number, string? error)
    {
        if (error is null)
            reply.Integer(number);
        else
            reply.Error(error);
    }
}
