using Torc.Commands.TimeSeries.Samples;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.TimeSeries;

/// <summary>
/// TS.INFO. If the head of a paged (disk-backed) series lacks the number of samples, or most of them have expired, they
/// are counted in steps, between which other commands can run.
/// </summary>
internal sealed class InfoPlan : LinksPlan
{
    private const int Fields = 14, DebugFields = 2;

    private long _samples;
    private long? _uncountedFrom;

    protected override int KeyCount => 1;

    public override void Start(PlanContext context)
    {
        if (context.Arguments.Count == 2 || (context.Arguments.Count == 3 && context.Arguments[2].Is("DEBUG"u8)))
        {
            base.Start(context);
            return;
        }
        context.Reply.Error(CommandErrors.Syntax);
        context.Finish();
    }

    /// <summary>Called when the series' metadata (its head) and its links to other series have been read.</summary>
    protected override void OnLinksRead(PlanContext context)
    {
        OnStep(FirstKeyHeadReply);
        OnStepsDone(context);
    }

    protected override void IssueStep(PlanContext context, int part)
    {
        Request request = context.NewRequest(RollUpCommands.ReadHead);
        request.Arguments.Add(context.Arguments[1]);
        request.Arguments.Add("ALL"u8);
        NumberArgument.Add(request.Arguments, (ulong)_uncountedFrom!.Value);
        context.Issue(request);
    }

    protected override void OnStep(ReadOnlySpan<byte> reply)
    {
        var answer = new ReplyReader(reply);
        answer.ArrayHeader();
        answer.Bulk();
        _samples += answer.Integer();
        answer.Integer(); // bytes
        answer.Integer(); // first time
        answer.Integer(); // last time
        answer.Integer(); // blocks
        _uncountedFrom = answer.Rest.IsEmpty ? null : answer.Integer();
    }

    protected override void OnStepsDone(PlanContext context)
    {
        if (_uncountedFrom is null)
            Answer(context);
        else
            Begin(context, 1);
    }

    private void Answer(PlanContext context)
    {
        (ByteWriter reply, RespProtocol protocol, bool isDebug) = (context.Reply, context.Call.Protocol, context.Arguments.Count == 3);
        var answer = new ReplyReader(FirstKeyHeadReply);
        answer.ArrayHeader();
        var head = new SeriesHead(answer.Bulk());
        answer.Integer(); // the first step's sample count, which _samples already includes
        long samples = _samples, bytes = answer.Integer(), first = answer.Integer(), last = answer.Integer();
        long blocks = answer.Integer();
        reply.MapHeader(Fields + (isDebug ? DebugFields : 0), protocol);
        WriteIntegerFields(reply, ("totalSamples", samples), ("memoryUsage", bytes), ("firstTimestamp", first),
            ("lastTimestamp", last), ("retentionTime", head.Settings.RetentionMs));
        WriteIntegerFields(reply, ("chunkCount", Math.Max(blocks, 1)), ("chunkSize", head.Settings.ChunkBytes));
        WriteName(reply, "chunkType").SimpleString(head.Settings.IsUncompressed ? "uncompressed" : "compressed");
        WriteName(reply, "duplicatePolicy").SimpleString(head.Settings.Policy.ToString().ToLowerInvariant());
        SeriesReplies.WriteLabels(WriteName(reply, "labels"), Labels.ToList(head.Labels), protocol);
        SeriesReplies.WriteText(WriteName(reply, "sourceKey"), Links[0].Source, protocol);
        WriteRules(WriteName(reply, "rules"), Links[0].Rules, protocol);
        WriteIntegerFields(reply, ("ignoreMaxTimeDiff", head.Settings.IgnoreMaxTimeDiffMs));
        WriteName(reply, "ignoreMaxValDiff").Double(head.Settings.IgnoreMaxValueDiff, protocol);
        if (isDebug)
        {
            WriteName(reply, "keySelfName").Bulk(Links[0].OwnKey);
            WriteName(reply, "Chunks").ArrayHeader(1); // Report all blocks as one chunk, because there are many small ones.
            reply.MapHeader(5, protocol);
            WriteIntegerFields(reply, ("startTimestamp", samples == 0 ? -1 : first), ("endTimestamp", samples == 0 ? -1 : last), ("samples", samples), ("size", bytes));
            WriteName(reply, "bytesPerSample").Double(samples == 0 ? 0 : (double)bytes / samples, protocol);
        }
        context.Finish();
    }

    private static ByteWriter WriteName(ByteWriter reply, string name)
    {
        reply.SimpleString(name);
        return reply;
    }

    private static void WriteIntegerFields(ByteWriter reply, params ReadOnlySpan<(string Name, long Value)> fields)
    {
        foreach ((string name, long value) in fields)
            WriteName(reply, name).Integer(value);
    }

    private static void WriteRules(ByteWriter reply, List<RollUpRule> rules, RespProtocol protocol)
    {
        SeriesReplies.ListHeader(reply, rules.Count, protocol);
        foreach (RollUpRule rule in rules)
        {
            SeriesReplies.BeginItem(reply, rule.Target, 3, protocol);
            reply.Integer(rule.Aggregation.BucketMs);
            reply.SimpleString(Aggregation.NameOf(rule.Aggregation.Kind).ToUpperInvariant());
            reply.Integer(rule.Aggregation.Alignment);
        }
    }
}
