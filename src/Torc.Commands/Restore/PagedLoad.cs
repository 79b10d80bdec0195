using Torc.Commands.Types;
using Torc.Core.Maps;
using Torc.Core.Rows.Trees;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Commands.Restore;

/// <summary>
/// <c>TORC.RESTORE PAGED key head manifest</c> completes the restore of a paged (disk-backed) collection, whose tree
/// nodes <see cref="TreeNodesLoad"/> has stored. The head holds the type and expiry time, and the manifest names the tree
/// roots. The replicas first validate all tree nodes (<see cref="AuditJob"/>), which can exceed the timeout of a write.
/// The reply is 0 during that audit, and the client repeats the command until the key is written and the reply is 1.
/// </summary>
internal sealed class PagedLoad : CommandPlan
{
    public const int KeyAt = 2, HeadAt = 3, ManifestAt = 4;

    public const string UnsupportedError = "ERR this value has to be paged, which requires cluster level 9 and nodes "
        + "that keep their data on disk";

    private const int TimeoutMs = 30_000;

    private readonly List<AuditState> _states = [];
    private ValueHead _head;
    private string? _failure;
    private bool _isWriting;

    public static bool CanPage(Shard shard, ClusterMap map) =>
        shard.IsPersistent && map.Level >= ClusterLevel.PagedRows;

    public override void Start(PlanContext context)
    {
        ClusterMap map = context.Session.View.Map!;
        if (!CanPage(context.Session.Node.Shards[0], map))
            context.Reply.Error(UnsupportedError);
        else if (!ValueHead.TryRead(context.Arguments[HeadAt], out _head))
            context.Reply.Error(RestoreCommands.InvalidHeaderError);
        else if (TreeAudit.ReadManifest(context.Arguments[ManifestAt]) is not { } row || row.Kind != _head.Kind)
            context.Reply.Error(RestoreCommands.InvalidValueError);
        else if (DataTypes.Find(row.Kind)?.CheckClusterLevelOfHeader(context.Call, row.Header, context.Reply) != false)
            AskReplicas(context, map);
        if (context.Outstanding == 0)
            context.Finish();
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_isWriting)
            context.Reply.Write(reply);
        else
            OnAudit(context, TaskReply.Read(reply));
        if (context.Outstanding == 0)
            context.Finish();
    }

    private void AskReplicas(PlanContext context, ClusterMap map)
    {
        ushort partition = (ushort)(Slots.Of(context.Arguments[KeyAt]) / (Slots.Count / map.PartitionCount));
        foreach (ushort node in map.ReplicasOf(partition))
        {
            TaskCommand.Issue(context, new TaskRequest(TaskPurpose.Compute, node, [partition])
            {
                Id = context.Session.NextUniqueId(),
                NeededEpoch = map.EpochOf(partition),
                KnownEpoch = map.Epoch,
                WallMs = context.Session.Now.EarliestMs,
                MsLeft = TimeoutMs,
            });
        }
    }

    /// <summary>
    /// Collects the replicas' audit results, and acts on the worst. A replica that does not answer is ignored, because
    /// it fetches the tree nodes when it receives the manifest.
    /// </summary>
    private void OnAudit(PlanContext context, TaskReply answer)
    {
        if (answer.Status == GatherStatus.Done)
            _states.Add((AuditState)answer.Payload.Span[0]);
        else
            _failure = answer.Text;
        if (context.Outstanding > 0)
            return;
        switch (_states.Count == 0 ? (AuditState?)null : _states.Max())
        {
            case null:
                context.Reply.Error($"UNAVAILABLE no replica can check the value now; try again ({_failure})");
                break;
            case AuditState.Passed:
                Write(context);
                break;
            case AuditState.Running:
                context.Reply.Integer(0);
                break;
            case AuditState.Incomplete:
                context.Reply.Error("ERR a replica cannot get or store all pages of the value; check that the disks "
                    + "have room, and send the value again");
                break;
            case AuditState.Unsupported:
                context.Reply.Error(UnsupportedError);
                break;
            case AuditState.GroupsTooLarge:
                context.Reply.Error("ERR the consumer groups of this stream are too large: the limit is 1 GB, or less "
                    + "if segment-bytes is below 16 MB. Use larger segments, or remove pending entries at the source");
                break;
            default:
                context.Reply.Error(RestoreCommands.InvalidValueError);
                break;
        }
    }

    private void Write(PlanContext context)
    {
        _isWriting = true;
        Request request = context.NewRequest(InternalCommands.Put);
        request.Arguments.Add(context.Arguments[KeyAt]);
        NumberArgument.Add(request.Arguments, (ulong)((int)_head.Kind + InternalCommands.ManifestKind));
        request.Arguments.Add(context.Arguments[ManifestAt]);
        NumberArgument.Add(request.Arguments, (ulong)_head.ExpiryMs);
        context.Issue(request);
    }
}
