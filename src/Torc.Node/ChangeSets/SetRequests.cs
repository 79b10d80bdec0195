using Torc.Node.Copies;
using Torc.Node.Peers.Messages;
using Torc.Node.Shards;
using Torc.Storage;

namespace Torc.Node.ChangeSets;

/// <summary>What this node does with sets of changes as a replica for other coordinators.</summary>
internal sealed class SetRequests(Shard shard)
{
    /// <summary>False: the message is malformed.</summary>
    public bool TryHandle(ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!ChangeSetMessage.TryRead(message, out ChangeSetMessage step))
            return false;
        PendingSets sets = shard.Sets;
        switch (step.Step)
        {
            case SetStep.Take:
                foreach (SetPart part in step.Set!.Parts)
                    shard.Clock.Observe(part.Stamp);
                Answer(from, message, step, sets.Take(step.Set, from, isHere: false, finished));
                break;
            case SetStep.Reserve:
                foreach (SetPart part in step.Set!.Parts)
                    shard.Clock.Observe(part.Stamp);
                Answer(from, message, step, sets.Reserve(step.Set, isHere: false, from, finished));
                break;
            case SetStep.Release:
                shard.Rows.Reservations.Release(step.Set!);
                break;
            case SetStep.Make or SetStep.MakeWhole:
                if ((step.Set ?? sets.Find(step.Name)) is { } set)
                    Answer(from, message, step, sets.Make(set, finished));
                else
                    Answer(from, message, step.Operation, WriteStatus.NeedsWhole, Version.None);
                break;
            case SetStep.End when sets.Find(step.Name) is { } over:
                ApplyResult made = sets.Make(over, finished);
                if (made.Outcome == ApplyOutcome.Applied)
                    sets.Forget(step.Name);
                else
                    shard.Replicas.TryPark(from, message, made.Cold); // else it is finished later
                break;
            case SetStep.Drop:
                sets.Forget(step.Name);
                break;
        }
        return true;
    }

    private void Answer(ushort from, in PeerMessage message, in ChangeSetMessage step, in ApplyResult result)
    {
        bool waits = result.Outcome is ApplyOutcome.Cold or ApplyOutcome.Stalled;
        if (waits && shard.Replicas.TryPark(from, message, result.Cold))
            return;
        WriteStatus status = result.Outcome switch
        {
            ApplyOutcome.Applied => WriteStatus.Applied,
            ApplyOutcome.Promised => WriteStatus.Promised,
            ApplyOutcome.LacksBase when step.Set is { HasPatches: true } => WriteStatus.NeedsWhole,
            _ => WriteStatus.Refused,
        };
        Answer(from, message, step.Operation, status, result.Winner);
    }

    private void Answer(ushort from, in PeerMessage message, ulong operation, WriteStatus status, Version winner) =>
        new WriteReply(operation, status, shard.IsComplete(message.Partition), winner).Write(shard.Outbox.Gated(from), message.Partition);
}
