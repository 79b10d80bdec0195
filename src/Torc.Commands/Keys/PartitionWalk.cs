using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Keys;

/// <summary>
/// A plan that visits every live key of some partitions. It reads several partitions at once, each range by range.
/// </summary>
internal abstract class PartitionWalk : CommandPlan
{
    /// <summary>
    /// The number of concurrent range scans. It is high enough to keep other nodes busy while this node waits, and low
    /// enough not to delay other clients' requests.
    /// </summary>
    private const int PartitionsAtOnceMax = 4;

    /// <summary>The maximum number of records that one range scan examines.</summary>
    private const int RangeBudget = 1_000;

    /// <summary>With many partitions, concurrency rises and the range size falls by up to this factor.</summary>
    private const int ScaleMax = 4;

    private readonly Dictionary<int, int> _partitionOfPart = [];
    private IReadOnlyList<ushort> _partitions = [];
    private PartitionSurvey? _survey;
    private int _next;
    private int _scale = 1;

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_survey is { IsDone: false })
        {
            if (_survey.AcceptReply(part, reply))
                Walk(context, _survey.NonEmptyPartitions(context.Call.Keyspace, _partitions));
            return;
        }
        _partitionOfPart.Remove(part, out int partition);
        if (ReplyReader.IsError(reply))
        {
            context.Reply.Clear();
            context.Reply.Write(reply);
            context.Finish();
            return;
        }
        var reader = new ReplyReader(reply);
        int keys = reader.ArrayHeader() - 1;
        ulong end = reader.BulkNumber(); // the key hash at which to continue, or 0 at the end of the partition
        for (int i = 0; i < keys && !context.Finished; i++)
            OnKey(context, reader.Bulk());
        if (context.Finished)
            return;
        if (end != 0)
            Issue(context, partition, end);
        else
            IssueMore(context);
        EndIfDone(context);
    }

    protected void Begin(PlanContext context, IReadOnlyList<ushort> partitions)
    {
        _partitions = partitions;
        if (partitions.Count > PartitionsAtOnceMax)
        {
            _scale = Math.Min(context.Session.View.Map?.PartitionLimitMultiplier ?? 1, ScaleMax);
            // First ask the nodes which partitions have keys (a survey), so that empty partitions can be skipped.
            _survey = PartitionSurvey.TryStart(context, TaskPurpose.SurveyKeys);
        }
        if (_survey is null)
            Walk(context, partitions);
    }

    /// <summary>
    /// A pattern that replicas may use to filter keys, or empty for all keys. Keys that do not match may still be
    /// delivered.
    /// </summary>
    protected virtual ReadOnlySpan<byte> Pattern(PlanContext context) => default;

    /// <summary>Called for each live key. It may finish the plan.</summary>
    protected abstract void OnKey(PlanContext context, ReadOnlySpan<byte> key);

    /// <summary>Called after the last key, to write the reply.</summary>
    protected abstract void OnEnd(PlanContext context);

    private void Walk(PlanContext context, IReadOnlyList<ushort> partitions)
    {
        _partitions = partitions;
        IssueMore(context);
        EndIfDone(context);
    }

    private void EndIfDone(PlanContext context)
    {
        if (context.Outstanding > 0)
            return;
        OnEnd(context);
        context.Finish();
    }

    private void IssueMore(PlanContext context)
    {
        while (_next < _partitions.Count && context.Outstanding < PartitionsAtOnceMax * _scale)
            Issue(context, _partitions[_next++], 0);
    }

    private void Issue(PlanContext context, int partition, ulong from) =>
        _partitionOfPart.Add(
            ScanRequests.Issue(context, partition, from, RangeBudget / _scale, pattern: Pattern(context)), partition);
}
