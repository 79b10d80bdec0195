using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>Nodes that answer one kind of request about a hold with OK, instead of sending it.</summary>
internal sealed class BrokenHolds(Defect defect) : FrameTampering
{
    public override void Execute(Shard shard, Request request)
    {
        if (request.Spec.Name == (defect == Defect.HoldsNotConfirmed ? LockCommands.Extend : LockCommands.Release))
            shard.Replies.Send(request, "+OK\r\n"u8, refused: false);
        else
            shard.Execute(request);
    }
}
