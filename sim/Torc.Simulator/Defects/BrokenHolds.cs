using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect into holds, with which a transaction reserves a key at its coordinator: the request to extend or to
/// release a hold is answered with OK and never executed.
/// </summary>
internal sealed class BrokenHolds(Defect defect) : FrameTampering
{
    public override void Execute(Shard shard, Request request)
    {
        if (request.Spec.Name == (defect == Defect.HoldsNotConfirmed ? HoldCommands.Extend : HoldCommands.Release))
            shard.Replies.Send(request, "+OK\r\n"u8, refused: false);
        else
            shard.Execute(request);
    }
}
