using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Streaming;

/// <summary>
/// Runs a <see cref="LongCommand"/>, and then ends its reply or commits its write. The connection takes no further
/// commands meanwhile, so that a pipeline cannot open ever more cursors (docs/internals/streamed-replies.md).
/// </summary>
internal sealed class SteppedPlan(LongCommand command, IReadOnlyList<byte[]> parts) : CommandPlan
{
    private PlanSteps _steps = null!;
    private PreparedCommit? _commit;

    public bool HasStarted => _steps is not null;

    /// <summary>A reply that was cut off never finishes, so that no later reply can follow it.</summary>
    public override bool IsAnsweredByHost => _steps.Context.Session.IsReplyCut;

    /// <summary>
    /// Marks a command to run as this plan if its <see cref="CommandSpec.LongArgumentAt"/> is too long to be handled in
    /// one turn. Returns whether it did.
    /// </summary>
    public static bool TryAdmit(Session session, Request request)
    {
        if (request.Spec.LongArgumentAt == 0 || request is not { CommandSequence: > 0, RequestId.IsNone: true }
            || request.NeedsTransaction || session.MultiQueue is not null
            || session.View.Map!.Level < ClusterLevel.StreamedReplies)
            return false;
        int length = request.Arguments[request.Spec.LongArgumentAt].Length;
        int recordBytes = session.Node.SingleRecordCommandBytes;
        // The commit needs a quorum of all replicas, so a local level keeps the ordinary route as long as it can.
        int bytesMax = Levels.IsLocal(request.WriteLevel)
            ? recordBytes
            : Math.Min(recordBytes, session.Node.Options.StreamedReplyBytesMin);
        if (length <= bytesMax || request.Arguments.BytesWithOverhead - length >= recordBytes)
            return false;
        request.Kind = CommandKind.Plan;
        return true;
    }

    /// <summary>A read of one key has taken effect already, so it need not run alone.</summary>
    public override bool IsExclusive(CommandBuffer arguments) => parts.Count == 0;

    public override void Start(PlanContext context)
    {
        context.Session.SteppedPlans++;
        _steps = new PlanSteps(context, command, parts);
        Resume();
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_steps.TryTakeReply(part, reply))
        {
            if (_steps.Output.DelaysTooMuch)
                _steps.Fail("ERR too many messages are waiting for the end of a reply");
            Resume();
        }
        else if (_commit is not null)
        {
            _commit.OnReply(part, reply);
            LeaveIfFinished();
        }
    }

    public override void OnClosed(PlanContext context)
    {
        _steps.Stop();
        _commit?.Close();
    }

    /// <summary>Continues if the condition that the command is waiting for has become true.</summary>
    public void Resume()
    {
        if (_commit is not null || _steps.Context.Session.IsReplyCut)
            return;
        _steps.Resume();
        if (!_steps.IsDone)
            return;
        if (_steps is { Error: null, Write: { } write })
            (_commit = new PreparedCommit(_steps.Context, write)).Begin();
        else
            _steps.Output.End();
        LeaveIfFinished();
    }

    private void LeaveIfFinished()
    {
        if (_steps.Context.Finished)
            _steps.Context.Session.SteppedPlans--;
    }
}
