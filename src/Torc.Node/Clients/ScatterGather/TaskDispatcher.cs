using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// Receives the tasks that reach a shard, each of which is one shard's share of a distributed query. It forwards those
/// for other nodes, and starts a <see cref="TaskRun"/> for its own.
/// </summary>
internal sealed class TaskDispatcher(Shard shard)
{
    /// <summary>
    /// The maximum number of multi-step tasks that a shard runs concurrently. This bounds memory, because each task may
    /// use up to its own memory limit.
    /// </summary>
    private const int RunningMax = 128;

    private readonly Dictionary<ulong, TaskRun> _running = [];

    public bool IsFull => _running.Count >= RunningMax;

    /// <summary>The number of repair exchanges that <see cref="ReplicaCheckOperation"/> is running.</summary>
    public int Pulls { get; set; }

    public void Take(Request request)
    {
        if (request.Arguments.Count < TaskCommand.CommandAt
            || !TaskRequest.TryRead(request.Arguments[1], shard.ClusterPartitionCount, out TaskRequest task))
            Fail(request);
        else if (task.Node != shard.View.Self && request.Session is not null)
            new ForwardedTask(shard, request, task.Node).Send(task.MsLeft);
        else if (task.Purpose == TaskPurpose.Pause)
            // Reply once the background work, if any, has finished. The shard waits for it as it does for a disk read.
            shard.Park(
                new Pause(shard, request),
                (request.BackgroundWork is { } work ? PendingIoWait.InBackground(work) : PendingIoWait.Yield).DiskRead);
        else if (task.Purpose == TaskPurpose.Cancel)
            Cancel(request, task.Id);
        else if (task.Purpose == TaskPurpose.HotKeys)
            ListHotKeys(request, (byte)task.Argument);
        else if (task.Purpose == TaskPurpose.Conflicts)
            ListConflicts(request, int.CreateSaturating(task.Argument));
        else if (task.Purpose == TaskPurpose.LostValue)
            SendLostValue(request, task.Argument);
        // The remaining kinds of task read rows, so they wait for the locks of transactions that are being committed.
        else if (shard.Commits.Parts.MustWaitForLocks(partition: null))
            shard.Commits.Parts.WaitForLocks(partition: null, new WaitingScan(shard.For.Commits, request));
        else if (task.Purpose is TaskPurpose.SurveyKeys or TaskPurpose.SurveyRecords)
            ShardSurvey.Answer(shard, request, task);
        else if (task.Purpose == TaskPurpose.CheckReplica)
            ReplicaCheckOperation.Begin(shard, this, request, task);
        else
            Run(request, task);
    }

    public void OnWaiting(ulong id, TaskRun run) => _running[id] = run;

    public void OnEnded(ulong id) => _running.Remove(id);

    private void Cancel(Request request, ulong id)
    {
        _running.GetValueOrDefault(id)?.Abandon();
        shard.Replies.Send(request, "+OK\r\n"u8, refused: false);
    }

    private void ListHotKeys(Request request, int count)
    {
        HotKeyListing.Write(shard.Replies.Begin(request), shard.Node.HotKeys, count);
        shard.Replies.End(request);
    }

    private void ListConflicts(Request request, int count)
    {
        ConflictLog[] logs = [.. shard.Node.Shards.Select(static each => each.Conflicts.Log)];
        ConflictListing.Of(logs, count).Write(shard.Replies.Begin(request));
        shard.Replies.End(request);
    }

    private void SendLostValue(Request request, ulong id)
    {
        Conflict? conflict = shard.Node.Shards.Select(each => each.Conflicts.Log.Find(id)).OfType<Conflict>()
            .FirstOrDefault();
        using var answer = new ByteWriter();
        answer.WriteUInt64(conflict?.LastStamp ?? 0);
        answer.Write(conflict?.Value);
        shard.Replies.Begin(request).Bulk(answer.Written);
        shard.Replies.End(request);
    }

    private void Run(Request request, in TaskRequest task)
    {
        foreach (ushort partition in task.Partitions)
        {
            if (shard.OwnsPartition(partition))
                continue;
            TaskReply.WriteMisdirected(shard.Replies.Begin(request), shard.ShardCount);
            shard.Replies.End(request);
            return;
        }
        ShardJob? job = null;
        if (task.Purpose != TaskPurpose.ConfirmReplicaSets)
        {
            job = request.Arguments.Count > TaskCommand.CommandAt
                ? shard.Commands.FindCalled(request.Arguments, TaskCommand.CommandAt)?.MakeJob?.Invoke()
                : null;
            if (job is null)
            {
                Fail(request);
                return;
            }
            request.Arguments.RemoveFirst(TaskCommand.CommandAt);
            job.Bind(shard, request.Arguments, request.Keyspace, task);
        }
        new TaskRun(shard, this, request, task, job).Begin();
    }

    private void Fail(Request request)
    {
        TaskReply.WriteFailed(shard.Replies.Begin(request), TaskCommand.MalformedError);
        shard.Replies.End(request);
    }

    private sealed class Pause(Shard shard, Request request) : IResumable
    {
        public void Resume(ColdRead? finished) => shard.Replies.SendReady(request, "+OK\r\n"u8);
    }

    /// <summary>
    /// A task that was forwarded to another node. It may run for a long time, so the wait fails only if that node goes
    /// down or the task's own time limit passes.
    /// </summary>
    private sealed class ForwardedTask(Shard shard, Request request, ushort target) : Operation(shard.For.Core)
    {
        /// <summary>
        /// Extra time after the task's limit, in which the other node's own timeout error can arrive.
        /// </summary>
        private const int GraceMs = 100;

        public void Send(int msLeft)
        {
            if (!shard.View.IsUp(target))
            {
                OnPeerDown(target);
                return;
            }
            if (request.Arguments.BytesWithOverhead > PeerFrame.PayloadBytesMax)
            {
                TaskReply.WriteFailed(shard.Replies.Begin(request),
                    $"ERR the command exceeds the limit of {PeerFrame.PayloadBytesMax} bytes for forwarding to another "
                    + "node; split it into smaller commands");
                shard.Replies.End(request);
                return;
            }
            shard.Operations.Add(this, shard.Deadline(msLeft) + (GraceMs * Instant.MicrosPerMs));
            ForwardMessage.Write(shard.Outbox.Immediate(target), Id, request);
        }

        public override void OnForwardReply(ushort from, in ForwardReply reply)
        {
            if (from != target)
                return;
            shard.Replies.SendReady(request, reply.Reply);
            Unregister();
        }

        public override void OnPeerDown(ushort node)
        {
            if (node == target)
                End($"UNAVAILABLE node {target} went down");
        }

        public override void OnTick() => shard.Stalls.Watch(target); // detects whether the node stops responding

        public override void OnTimeout() => End($"TIMEOUT node {target} did not answer");

        private void End(string error)
        {
            shard.Replies.Begin(request).Error(error);
            shard.Replies.End(request);
            Unregister();
        }
    }
}
