using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: a pipeline's next command starts before the previous write is known to have reached a quorum.
/// </summary>
internal sealed class BrokenPipelines(Defect defect) : FrameTampering
{
    public override void Execute(Shard shard, Request request)
    {
        if (defect == Defect.PipelineOutlivesTimeout)
            (request.ClientCommand ?? request).Order = PipelineOrder.Key; // the session has already scheduled the command
        else if (request is { ClientCommand: null, Kind: CommandKind.Write })
            request.WriteLevel = ConsistencyLevel.One;
        shard.Execute(request);
    }
}
