using System.Runtime.CompilerServices;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: a coordinator resends a prepare request to a replica that has restarted, and counts its vote.
/// </summary>
/// <remarks>
/// No message can make a coordinator count a replica that it has seen go down, so this defect changes private state.
/// </remarks>
internal sealed class ResentPrepares : FrameTampering
{
    private readonly Dictionary<(BatchId Batch, ushort Part), PrepareMessage> _sent = [];

    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        shard.OnPeerMessage(from, message);
        foreach (PrepareMessage prepare in _sent.Values.Where(one => one.Batch.Shard == shard.Index).ToArray())
        {
            if (CommitsOf(shard.Commits).GetValueOrDefault(prepare.Batch) is { IsUndecided: true } commit)
                Resend(shard, VotesOf(commit).Parts[prepare.Part], prepare);
            else
                _sent.Remove((prepare.Batch, prepare.Part));
        }
    }

    protected override void OnSent(in PeerMessage message)
    {
        if (message.Kind == PeerMessageKind.Prepare && PrepareMessage.Read(message.Body) is { } prepare)
            _sent[(prepare.Batch, prepare.Part)] = prepare;
    }

    private static void Resend(Shard shard, BatchPart part, PrepareMessage prepare)
    {
        if (part is not { IsLost: true, Vote: null } || !shard.View.IsUp(part.Node))
            return;
        part.IsLost = false;
        prepare.Write(shard.Commits.Links.BeginRequest(part.Node, PeerMessageKind.Prepare, part.Partition));
        shard.Commits.Links.End();
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_commits")]
    private static extern ref Dictionary<BatchId, BatchCommit> CommitsOf(ShardCommits commits);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_votes")]
    private static extern ref BatchVotes VotesOf(BatchCommit commit);
}
