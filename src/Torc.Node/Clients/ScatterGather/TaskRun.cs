using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// Executes a task, which is one shard's share of a distributed query, by stepping through its <see cref="ShardJob"/>.
/// The <see cref="TaskReply"/> covers all of the task's partitions or none, and covers them only if their replicas were
/// in sync at every step.
/// </summary>
/// <param name="shard">The shard that runs the task.</param>
/// <param name="dispatcher">The shard's task dispatcher.</param>
/// <param name="request">The request to reply to.</param>
/// <param name="task">The task that the request carries.</param>
/// <param name="job">
/// The work to run, or null if the task only checks that the sender's replica sets are current.
/// </param>
internal sealed class TaskRun(Shard shard, TaskDispatcher dispatcher, Request request, TaskRequest task, ShardJob? job)
    : Operation(shard.For.Core), IResumable, IDisposable
{
    private const string CatchingUpError = "UNAVAILABLE a replica is still catching up";
    private const string MovingError = "UNAVAILABLE partitions are moving";

    private readonly ByteWriter _digests = new(16), _payload = new();
    private readonly List<ushort> _refused = [];
    private IEnumerator<PendingIoWait>? _steps;
    private KeyRepair? _repair;
    private bool _isEnded;

    public void Begin()
    {
        if (CheckEpoch() is { } why)
        {
            Refuse(why);
            return;
        }
        if (job is null || !job.Open())
        {
            Answer();
            return;
        }
        if (task.Purpose is TaskPurpose.DigestsOnly or TaskPurpose.MerkleRoots)
        {
            ReplyWithDigests(job);
            return;
        }
        _steps = (task.Purpose switch
        {
            TaskPurpose.List => job.List(new KeyListing(_payload)),
            TaskPurpose.Repair => (_repair = new KeyRepair(job, request.ReadLevel, this)).Run(),
            _ => job.Compute(_payload),
        }).GetEnumerator();
        Resume(null);
    }

    public void Resume(ColdRead? finished)
    {
        if (_isEnded)
            return;
        job!.CompletedRead = finished;
        if ((CheckInSync() ?? (_repair is null ? job.Refusal(_refused) : null)) is { } why)
        {
            Refuse(why);
            return;
        }
        bool hasMoreSteps = _steps!.MoveNext() && job.Error is null;
        // Take the Merkle roots in the first step, before other writes can run. The task is registered with the shard
        // only when it first waits, so an unregistered task is in its first step.
        if (task.Purpose == TaskPurpose.ComputeWithDigests && !IsRegistered)
            TaskDigests.WriteRoots(
                _digests, shard, job.Keyspace, hasMoreSteps || !job.HasDigests ? task.Partitions : []);
        if (hasMoreSteps)
            WaitFor(_steps.Current);
        else if ((_repair?.Refusal ?? CheckInSync()) is { } late)
            Refuse(late);
        else
            Answer();
    }

    /// <summary>Stops the task because its result is no longer needed.</summary>
    public void Abandon() => Refuse("ERR the query was canceled");

    public override void OnTimeout() => Refuse("TIMEOUT a replica has not finished its part");

    public override void OnPeerDown(ushort node)
    {
        if (request.Session is null && node == request.OriginNode)
            Abandon();
    }

    public void Dispose()
    {
        _steps?.Dispose();
        _digests.Dispose();
        _payload.Dispose();
    }

    /// <summary>
    /// Replies only with digests, the hashes of the matching rows by which replicas are compared. Merkle roots are sent
    /// instead if the digests would take long or cannot be computed now.
    /// </summary>
    private void ReplyWithDigests(ShardJob openJob)
    {
        if (task.Purpose == TaskPurpose.DigestsOnly && openJob.Refusal(_refused) is null)
            openJob.TryDigest();
        TaskDigests.WriteRoots(_digests, shard, openJob.Keyspace, openJob.HasDigests ? [] : task.Partitions);
        if (CheckInSync() is { } why)
            Refuse(why);
        else
            Answer();
    }

    private void WaitFor(in PendingIoWait wait)
    {
        if (!IsRegistered && dispatcher.IsFull)
        {
            Refuse("BUSY too many long-running queries are in progress; try again later");
            return;
        }
        if (!IsRegistered)
        {
            shard.Operations.Add(this, shard.Deadline(task.MsLeft));
            dispatcher.OnWaiting(task.Id, this);
        }
        if (!wait.IsForPeers)
            shard.Park(this, wait.DiskRead);
    }

    /// <summary>
    /// Returns an error unless this shard's cluster map has the same replica sets as the sender's, because the sender
    /// computed its quorums from them. KnownEpoch is the version of the sender's map, and NeededEpoch is the last
    /// version that changed those sets.
    /// </summary>
    private string? CheckEpoch()
    {
        ClusterMap map = shard.View.Map!;
        if (map.Epoch < task.NeededEpoch)
            return MovingError;
        for (int next = 0; map.Epoch > task.KnownEpoch && next < task.Partitions.Length; next++)
        {
            if (map.EpochOf(task.Partitions[next]) > task.KnownEpoch)
                _refused.Add(task.Partitions[next]);
        }
        return _refused.Count > 0 ? MovingError : job is null ? null : CheckInSync();
    }

    private string? CheckInSync()
    {
        _refused.Clear();
        foreach (ushort partition in task.Partitions)
        {
            if (!shard.IsInSync(partition))
                _refused.Add(partition);
        }
        return _refused.Count > 0 ? CatchingUpError : null;
    }

    private void Answer()
    {
        if (task.Purpose is TaskPurpose.ComputeWithDigests or TaskPurpose.DigestsOnly or TaskPurpose.MerkleRoots)
            TaskDigests.WriteDigests(_digests, job!.HasDigests ? job : null);
        string? error = job?.Error
            ?? (_payload.Length + _digests.Length > PeerFrame.PayloadBytesMax - PeerFrame.LengthTarget
                ? $"ERR one shard's part of the result exceeds {PeerFrame.PayloadBytesMax >> 20} MB; narrow the query"
                : null);
        shard.Outbox.RequireDurable(shard.Store.AppendedOffset); // the reply must not reveal unflushed writes
        if (error is not null)
            TaskReply.WriteFailed(shard.Replies.Begin(request), error);
        else
            TaskReply.WriteDone(shard.Replies.Begin(request), _digests.Written, _payload.Written);
        End();
    }

    private void Refuse(string why)
    {
        TaskReply.WriteRefused(shard.Replies.Begin(request),
            _refused.Count > 0 ? CollectionsMarshal.AsSpan(_refused) : task.Partitions, why);
        End();
    }

    private void End()
    {
        _isEnded = true;
        if (IsRegistered)
            dispatcher.OnEnded(task.Id);
        Unregister();
        Dispose();
        shard.Replies.End(request);
    }
}
