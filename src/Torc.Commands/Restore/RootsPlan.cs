using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Restore;

/// <summary>
/// <c>TORC.RESTORE ROOTS partition ms keyspace…</c>: every replica of the partition reads its own data
/// (<see cref="RootsJob"/>). For each replica, the reply has the node and either an error or the key count and hash of
/// each database.
/// </summary>
internal sealed class RootsPlan : CommandPlan
{
    public const int PartitionAt = 2, ExpiryCutoffAt = 3, KeyspacesAt = 4;

    /// <summary>The timeout is long because a partition can hold many gigabytes, and a retry starts over.</summary>
    private const int TimeoutMs = 6 * 3_600_000;

    private ushort[] _replicas = [];
    private TaskReply[] _answers = [];

    /// <summary>The command names no key, so calls for several partitions may run concurrently.</summary>
    public override bool IsExclusive(CommandBuffer arguments) => false;

    public override void Start(PlanContext context)
    {
        ClusterMap map = context.Session.View.Map!;
        CommandBuffer arguments = context.Arguments;
        if (!ArgumentText.TryInteger(arguments[PartitionAt], out long partition) || partition < 0 || partition >= map.PartitionCount)
            context.Reply.Error($"ERR the partition must be a number from 0 to {map.PartitionCount - 1}");
        else if (!ArgumentText.TryInteger(arguments[ExpiryCutoffAt], out long expiryCutoffMs) || expiryCutoffMs <= 0)
            context.Reply.Error(CommandErrors.NotInteger);
        else if (RootsJob.KeyspacesOf(arguments) is null)
            context.Reply.Error($"ERR specify at most {KeyspaceSettings.UserKeyspacesMax} databases, each from 0 to "
                + $"{KeyspaceSettings.UserKeyspacesMax - 1}");
        else if (context.Session.Login.TryAuthorizePrefix(context.Call, default, KeyRights.Read, context.Reply))
            AskReplicas(context, map, (ushort)partition, expiryCutoffMs);
        if (context.Outstanding == 0)
            context.Finish();
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        _answers[part] = TaskReply.Read(reply);
        if (context.Outstanding > 0)
            return;
        context.Reply.ArrayHeader(_replicas.Length);
        foreach ((ushort node, TaskReply answer) in _replicas.Zip(_answers))
        {
            context.Reply.ArrayHeader(2);
            context.Reply.Integer(node);
            if (answer.Status == GatherStatus.Done)
                context.Reply.Write(answer.Payload.Span);
            else
                context.Reply.Error(answer.Text);
        }
        context.Finish();
    }

    private void AskReplicas(PlanContext context, ClusterMap map, ushort partition, long expiryCutoffMs)
    {
        _replicas = map.ReplicasOf(partition).ToArray();
        _answers = new TaskReply[_replicas.Length];
        foreach (ushort node in _replicas)
        {
            TaskCommand.Issue(context, new TaskRequest(TaskPurpose.Compute, node, [partition])
            {
                Id = context.Session.NextUniqueId(),
                NeededEpoch = map.EpochOf(partition),
                KnownEpoch = map.Epoch,
                WallMs = expiryCutoffMs,
                MsLeft = TimeoutMs,
            });
        }
    }
}
