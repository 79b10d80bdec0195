using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// The entry point for a peer's messages. Replica work goes to <see cref="Rows.ReplicaRequests"/>, forwarded client
/// requests go to <see cref="RequestRouting"/>, and answers go to <see cref="PeerReplies"/>.
/// </summary>
internal sealed class PeerInputs(Shard shard, RequestRouting routing)
{
    private readonly PeerReplies _replies = new(shard);

    /// <summary>
    /// Whether a message may make this replica and its sender part of one quorum (<see cref="Paxos.PeerContacts"/>). A
    /// sick node keeps sending messages that do not: its clients' commands, answers that come after their operation has
    /// ended, periodic reports, and the comparisons and requests with which it repairs its replicas.
    /// </summary>
    public bool MayFormQuorum(in PeerMessage message)
    {
        var body = new ByteReader(message.Body);
        return message.Kind switch
        {
            PeerMessageKind.Forward or PeerMessageKind.IdentifiedForward or PeerMessageKind.Envelope
                or PeerMessageKind.Routes or PeerMessageKind.Claim or PeerMessageKind.Resolved
                or PeerMessageKind.ForwardReply or PeerMessageKind.RowWanted or PeerMessageKind.List
                or PeerMessageKind.ListReply or PeerMessageKind.PauseEnded
                or PeerMessageKind.Digests or PeerMessageKind.DigestsReply
                or PeerMessageKind.UntaggedKeys or PeerMessageKind.OutboxReport
                or PeerMessageKind.SeriesSurvey or PeerMessageKind.SeriesSurveyReply
                or (>= PeerMessageKind.TreeRoots and <= PeerMessageKind.TreeNodesReply) => false,
            PeerMessageKind.WriteReply or PeerMessageKind.ReadReply or PeerMessageKind.ProposalRefusal =>
                shard.Operations.Find(body.ReadUInt64()) is not null,
            PeerMessageKind.Grant => GrantMessage.IsAboutRow(message.Body),
            PeerMessageKind.Vote => shard.Commits.Coordinates(BatchId.Read(ref body)),
            _ => true,
        };
    }

    public void Handle(ushort from, in PeerMessage message)
    {
        switch (message.Kind)
        {
            // Requests to this node as a replica: reads, writes, repair and Paxos steps. Follow is an update that
            // builds on its sender's previous write, Floor is a step of tombstone collection, and ChangeSet belongs to
            // the older commit protocol for transactions.
            case PeerMessageKind.Proposal or PeerMessageKind.EditProposal or PeerMessageKind.ProposalChain:
            case PeerMessageKind.Write or PeerMessageKind.Follow or PeerMessageKind.Edit or PeerMessageKind.Read
                or PeerMessageKind.Promise or PeerMessageKind.Hint or PeerMessageKind.Scan or PeerMessageKind.List
                or PeerMessageKind.TreeRoots or PeerMessageKind.TreeNodes or PeerMessageKind.Floor
                or PeerMessageKind.Relay or PeerMessageKind.ChangeSet or PeerMessageKind.RowWanted:
                shard.ReplicaRequests.Handle(from, message, null);
                break;
            case PeerMessageKind.PassedWrite: // a write relayed within this data center
                shard.ReplicaRequests.HandleRelayed(from, message);
                break;
            // A client's command, without or with a request ID.
            case PeerMessageKind.Forward or PeerMessageKind.IdentifiedForward:
                routing.OnForward(from, message);
                break;
            case PeerMessageKind.LongReply:
                shard.LongReplies.Handle(from, message);
                break;
            case PeerMessageKind.Grant:
                OnGrantMessage(from, message);
                break;
            case PeerMessageKind.Digests or PeerMessageKind.DigestsReply: // a step of anti-entropy
                if (message.Kind == PeerMessageKind.DigestsReply)
                    shard.Stalls.OnAnswered(from, shard.Now);
                shard.Digests.Handle(from, message);
                break;
            case PeerMessageKind.PauseEnded:
                shard.For.Quorum.StarvedKeys.OnPauseEnded(message);
                break;
            case PeerMessageKind.Barrier or PeerMessageKind.BarrierReply: // a step in starting a change feed
                shard.FeedLifecycle.Handle(from, message);
                break;
            // The commit protocol for transactions.
            case PeerMessageKind.SeriesSurvey or PeerMessageKind.SeriesSurveyReply: // deletes commit records
            case PeerMessageKind.SiteVote: // a vote that is passed on within a data center
            case >= PeerMessageKind.Prepare and <= PeerMessageKind.Wake: // a range of message kinds
                if (message.Kind is PeerMessageKind.Vote or PeerMessageKind.FetchReply)
                    shard.Stalls.OnAnswered(from, shard.Now); // the peer is responsive
                shard.Commits.Handle(from, message);
                break;
            // An envelope carries a transaction to its home, the one shard that runs all transactions on its keys. This
            // range of message kinds belongs to that protocol.
            case >= PeerMessageKind.Envelope and <= PeerMessageKind.RecordReply:
                if (message.Kind is PeerMessageKind.EnvelopeReply or PeerMessageKind.RecordReply)
                    shard.Stalls.OnAnswered(from, shard.Now);
                shard.Homes.Handle(from, message);
                break;
            case PeerMessageKind.OutboxReport: // keys with undelivered change feed entries
                shard.FeedRelays.Handle(from, message);
                break;
            // A request that this shard issued itself has been answered.
            case PeerMessageKind.BackgroundReply when from == shard.View.Self:
                shard.Background.Handle(message);
                break;
            default:
                shard.Stalls.OnAnswered(from, shard.Now); // the peer is responsive
                _replies.Handle(from, message);
                break;
        }
    }

    private void OnGrantMessage(ushort from, in PeerMessage envelope)
    {
        if (!shard.View.IsFormed)
            return;
        if (envelope.Partition >= shard.ClusterPartitionCount
            || !GrantMessage.TryRead(envelope.Body, out GrantMessage message, out ReadOnlySpan<byte> key))
            shard.Emit(new NodeEvent(
                NodeEventKind.PeerRefused, envelope.Partition, Node: from, Detail: "malformed Grant"));
        else if (message.Step is GrantStep.Ask or GrantStep.Renew or GrantStep.Confirm)
            shard.IssuedGrants.Handle(from, envelope, message, key);
        else
            shard.HeldGrants.Handle(from, envelope, message);
    }
}
