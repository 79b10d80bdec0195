using Torc.Base;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Runs;
using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects into one-round commands: read-modify-writes whose coordinator proposes the new row to its peers
/// directly, without a quorum read.
/// </summary>
internal sealed class BrokenProposals(Defect defect) : FrameTampering
{
    private readonly Queue<(ushort Partition, ulong Epoch, byte[] Body)> _ownWrites = new();

    public override void Execute(Shard shard, Request request)
    {
        ulong dbKeyHash = request.DbKeyHash;
        bool isUpdate = request.Kind == CommandKind.ReadModifyWrite;
        if (defect == Defect.ProposalOvertaken && isUpdate && shard.OneRound.RunningOn(dbKeyHash) is not null)
            shard.Route(request);
        else if (defect == Defect.ProposalToFiveReplicas && isUpdate && CanPropose(shard, request))
            shard.Pool.TakeOneRound().Begin(request);
        else
            shard.Execute(request);
        if (defect == Defect.ProposalNotPromised && shard.OneRound.RunningOn(dbKeyHash) is { HoldsPromise: true } running)
            shard.Promises.Withdraw(dbKeyHash, shard.Promises.Of(running.RecordKey));
    }

    private static bool CanPropose(Shard shard, Request request) =>
        request is { RequestId.IsNone: true, WriteLevel: ConsistencyLevel.Quorum }
        && shard.KeyGate.HolderOf(request.DbKeyHash) is null
        && !shard.Operations.HasForwardOn(request.DbKeyHash);

    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        if (defect != Defect.ProposalIgnoresWatermark || !TryRead(message, out ProposalMessage proposal)
            || HasRecord(shard, new RecordKey(proposal.Write.Keyspace, message.Partition, proposal.Write.Key)))
        {
            shard.OnPeerMessage(from, message);
            return;
        }
        using var changed = new ByteWriter();
        WriteWithNewestBase(changed, message, proposal.Write);
        Check.That(new PeerMessageReader(changed.Written).TryRead(out PeerMessage accepted));
        shard.OnPeerMessage(from, accepted);
    }

    private static bool HasRecord(Shard shard, in RecordKey key) =>
        shard.Store.Find(key, null, out _, out _) != FindOutcome.NotFound;

    protected override void OnSent(in PeerMessage message)
    {
        if (defect != Defect.ProposalStoredFirst || !TryRead(message, out ProposalMessage proposal))
            return;
        WriteMessage write = proposal.Write;
        using var body = new ByteWriter();
        RowView row = write.Delta;
        WriteMessage.WriteBody(body, HintMessage.NoReplyWanted, write.Keyspace, write.Key, row.MaxVersion, row.Encoded);
        _ownWrites.Enqueue((message.Partition, message.Epoch, body.Written.ToArray()));
    }

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        while (_ownWrites.TryDequeue(out (ushort Partition, ulong Epoch, byte[] Body) own))
            Write(to, new PeerMessage(PeerMessageKind.Write, own.Partition, own.Epoch, default), own.Body);
        bool isProposal = TryRead(message, out ProposalMessage proposal);
        if (isProposal && defect == Defect.ProposalBaseIgnored)
            WriteWithNewestBase(to, message, proposal.Write);
        else if (isProposal && defect == Defect.ProposalWithoutRequestIds)
            WriteFullRow(to, message, proposal.Write, proposal.Write.Delta.Value, requestIds: default);
        else
            Write(to, message, message.Body);
    }

    private static void WriteWithNewestBase(ByteWriter to, in PeerMessage message, in WriteMessage write)
    {
        var basis = new ProposalBase(Version.FromNumber((UInt128)write.Delta.MaxVersion.ToNumber() - 1), false, 0);
        var changed = new PeerBuffer();
        ProposalMessage.WriteTo(
            changed, message.Partition, write.Operation, write.Keyspace, write.Key, write.Delta, basis);
        Write(to, message, changed);
    }

    private static bool TryRead(PeerMessage message, out ProposalMessage proposal)
    {
        proposal = default;
        return message.Kind == PeerMessageKind.Proposal && ProposalMessage.TryRead(message.Body, out proposal);
    }
}
