using Torc.Commands.TimeSeries.Samples;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.TimeSeries;

/// <summary>
/// Delivers a series' pending samples to its roll-ups (the downsampled series of TS.CREATERULE) during a client's
/// command: it reads them, writes them and marks them as delivered. Each step is safe to repeat, or to run from several
/// clients at once. If a step fails, the samples stay pending and a later write to the series retries.
/// </summary>
internal sealed class RollUpDelivery(PlanContext context)
{
    /// <summary>
    /// The outstanding requests, by their index in the plan. The rule is null for the initial read of the source.
    /// </summary>
    private readonly Dictionary<int, (byte[] Source, RollUpRule? Rule)> _outstanding = [];

    public void Begin(ReadOnlySpan<byte> source)
    {
        Request request = NewRequest(RollUpCommands.ReadHead, source);
        request.ReadLevel = request.WriteLevel; // deliver only updates that a quorum has stored
        _outstanding[context.Issue(request)] = (source.ToArray(), null);
    }

    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (!_outstanding.Remove(part, out (byte[] Source, RollUpRule? Rule) step) || ReplyReader.IsError(reply))
            return;
        if (step.Rule is null)
            Write(step.Source, SeriesLinks.Of(step.Source, RollUpCommands.ParseHead(reply).Links));
        else
            MarkDelivered(step.Source, step.Rule, ReplyReader.IntegerOf(reply) != 0);
    }

    private void Write(byte[] source, SeriesLinks links)
    {
        foreach (RollUpRule rule in links.Rules.Where(static rule => rule.Pending.Count > 0))
        {
            using var packed = new ByteWriter();
            rule.Write(packed);
            Request request = NewRequest(RollUpCommands.Deliver, rule.Target);
            request.Arguments.Add(source);
            request.Arguments.Add(packed.Written);
            _outstanding[context.Issue(request)] = (source, rule);
        }
    }

    private void MarkDelivered(byte[] source, RollUpRule rule, bool wasApplied)
    {
        Request request = NewRequest(RollUpCommands.Acknowledge, source);
        request.Arguments.Add(rule.Target);
        NumberArgument.Add(request.Arguments, (ulong)rule.Pending[^1].Number);
        NumberArgument.Add(request.Arguments, wasApplied ? 1UL : 0UL);
        context.Issue(request);
    }

    private Request NewRequest(string command, ReadOnlySpan<byte> key)
    {
        Request request = context.NewRequest(command);
        request.Arguments.Add(key);
        return request;
    }
}
