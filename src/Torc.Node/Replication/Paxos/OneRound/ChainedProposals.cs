// A one-round update combines both phases of Paxos in one proposal. With more than three replicas, the coordinator and
// one acceptor are not a majority, so the proposal passes through further replicas (ProposalChain). Each checks the
// base (the row that the command ran on), and promises to reject versions older than the proposed one. They are in the
// site (data center) of the coordinator or of the acceptor, so the proposal still crosses between sites only once.
//
// Only the last node of a chain, the acceptor, stores the row. An earlier node that cannot promise sends a refusal in
// the acceptor's name, so the coordinator gets one answer for each acceptor, as it does without chains.

using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Paxos.OneRound;

internal static class ChainedProposals
{
    /// <summary>Accepts a proposal, passes it on or refuses it. Returns false if the message is malformed.</summary>
    public static bool TryHandle(ShardForPaxos shard, ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!ProposalChain.TryRead(message, out ProposalChain chain) || !TryRead(chain.Proposal, out Header header))
            return false;
        int position = chain.IndexOf(shard.View.Self);
        if (position < 1 || chain[position - 1] != from || shard.View.Map?.NodeOf(chain.Coordinator) is null
            || !ProposalAcceptor.IsDataKeyspace(header.Key.Keyspace))
            return false;
        shard.Clock.Observe(header.Version);
        shard.PeerContacts.OnMessageFrom(chain.Coordinator, message);
        ColdRead? cold = null;
        if (IsIntact(shard, chain, position, header.Version))
        {
            if (position == chain.Count - 1 && !IsCold(shard, header, finished, out cold))
                return TryAccept(shard, chain, finished);
            if (position < chain.Count - 1 && TryPromise(shard, header, finished, out cold))
            {
                Forward(shard, chain[position + 1], message);
                return true;
            }
        }
        if (!ProposalAcceptor.TryWaitForDisk(shard, from, message, finished, cold))
            Refuse(shard, chain, header);
        return true;
    }

    /// <summary>Reads the fields that row proposals and edit proposals have in common.</summary>
    internal static bool TryRead(PeerMessage message, out Header header)
    {
        header = default;
        if (message.Kind == PeerMessageKind.EditProposal)
        {
            if (!EditMessage.TryRead(message.Body, out EditMessage edit))
                return false;
            header.Key = new RecordKey(edit.Keyspace, message.Partition, edit.Key);
            header.Operation = edit.Operation;
            header.Version = edit.Version;
            header.Base = new ProposalBase(edit.BaseVersion, IsDeleted: false, GcWatermark: 0);
            header.IsEdit = true;
            return true;
        }
        if (!ProposalMessage.TryRead(message.Body, out ProposalMessage proposal))
            return false;
        WriteMessage write = proposal.Write;
        header.Key = new RecordKey(write.Keyspace, message.Partition, write.Key);
        header.Operation = write.Operation;
        header.Version = write.Delta.MaxVersion;
        header.Base = proposal.Base;
        return true;
    }

    /// <summary>
    /// Forwards the proposal once this replica's promise is durable, because the next node relies on that promise.
    /// </summary>
    internal static void Forward(ShardForPaxos shard, ushort next, in PeerMessage message)
    {
        PeerBuffer to =
            shard.IsLogDurableUpTo(shard.Promises.EndOffset) ? shard.Outbox.Immediate(next) : shard.Outbox.WhenDurable(next);
        to.Begin(message.Kind, message.Partition).Write(message.Body);
        to.End();
    }

    internal static bool TryAccept(ShardForPaxos shard, in ProposalChain chain, ColdRead? finished) =>
        chain.Proposal.Kind == PeerMessageKind.Proposal
            ? ProposalAcceptor.TryHandle(shard, chain.Coordinator, chain.Proposal, finished)
            : ProposalAcceptor.TryHandleEdit(shard, chain.Coordinator, chain.Proposal, finished);

    /// <summary>
    /// Whether the promises of the chain's earlier nodes still hold, and its later nodes can answer. An earlier node
    /// that has begun to copy the partition from this one (a catch-up) may have lost its disk, and its promise with it.
    /// </summary>
    private static bool IsIntact(ShardForPaxos shard, in ProposalChain chain, int position, Version version)
    {
        for (int index = 0; index < chain.Count; index++)
        {
            ushort node = chain[index];
            if (!shard.View.IsUp(node) || shard.InDoubt.WasDownSince(node, version)
                || (index < position && shard.Commits.ServedCatchUps.HasServed(chain.Proposal.Partition, node))
                || (index == position + 1 && shard.View.IsStalled(node)))
                return false;
        }
        return true;
    }

    /// <summary>
    /// Returns whether the row needs a disk read. The chain message itself then waits, not only its proposal, so that
    /// the chain is validated again afterward.
    /// </summary>
    private static bool IsCold(ShardCore shard, in Header header, ColdRead? finished, out ColdRead? cold) =>
        shard.Rows.Read(header.Key, finished, shard.Outbox, out _, out _, out cold, header.IsEdit) == FindOutcome.Cold;

    private static bool TryPromise(ShardForPaxos shard, in Header header, ColdRead? finished, out ColdRead? cold)
    {
        cold = null;
        RecordKey key = header.Key;
        if (!ProposalAcceptor.CanPromise(shard, key, header.Version, header.Base.Version))
            return false;
        FindOutcome found =
            shard.Rows.Read(key, finished, shard.Outbox, out RowView row, out _, out cold, header.IsEdit);
        if (found == FindOutcome.Damaged)
            shard.OnDamagedRecord(key.Partition);
        if (found is not (FindOutcome.Found or FindOutcome.NotFound))
            return false;
        if (row.MaxVersion == header.Version)
            // the proposed row is already stored, so another acceptor's chain has gathered a majority's promises
            return true;
        // A missing row may be a delete whose tombstone was garbage collected, at any timestamp up to this one.
        ulong collectedUpTo = found == FindOutcome.NotFound ? shard.GcWatermarks.InEffect(key.Partition) : 0;
        return !ProposalAcceptor.IsNewer(row, collectedUpTo, header.Base)
            && (!header.IsEdit || row.MaxVersion == header.Base.Version)
            && shard.Promises.Give(key, header.Version, finished, shard.Outbox, out cold) == PromiseOutcome.Given;
    }

    private static void Refuse(ShardCore shard, in ProposalChain chain, in Header header) => ProposalRefusal.Write(
        shard.Outbox.Immediate(chain.Coordinator), header.Key.Partition, header.Operation, header.Key.Keyspace,
        header.Key.Key, header.Version, chain.Acceptor);

    internal ref struct Header
    {
        public RecordKey Key;
        public ulong Operation;
        public Version Version;
        public ProposalBase Base;
        public bool IsEdit; // the proposal carries a change to a large row instead of the entire row
    }
}
