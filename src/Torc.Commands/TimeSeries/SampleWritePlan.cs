using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.TimeSeries;

/// <summary>
/// A command that changes the samples of one series (<see cref="SampleWrites"/>). It replies after the roll-ups that
/// depend on the change have been updated.
/// </summary>
internal sealed class SampleWritePlan(string command) : CommandPlan
{
    private RollUpDelivery? _rollUps;

    public override bool IsExclusive(CommandBuffer arguments) => false;

    public override void Start(PlanContext context)
    {
        Request request = context.NewRequest(command);
        for (int position = 1; position < context.Arguments.Count; position++)
        {
            ReadOnlySpan<byte> argument = context.Arguments[position];
            bool isValue = position == 3 && command == SampleWrites.Add;
            request.Arguments.Add(isValue ? SampleWrites.ValueFor(context, argument) : argument);
        }
        context.Issue(request);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        // The write wraps its reply in a one-element array if it has left updates to deliver to the roll-ups.
        bool hasPending = part == 0 && reply.StartsWith("*1\r\n"u8);
        if (part == 0)
            context.Reply.Write(hasPending ? reply["*1\r\n"u8.Length..] : reply);
        else
            _rollUps!.OnReply(part, reply);
        if (hasPending)
            (_rollUps = new RollUpDelivery(context)).Begin(context.Arguments[1]);
        if (context.Outstanding == 0)
            context.Finish();
    }
}
