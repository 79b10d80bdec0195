using Torc.Node.Cluster.Messages;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Cluster;

/// <summary>
/// Identifies the write in a peer message, for all message kinds that carry a write for the receiver to apply.
/// </summary>
/// <param name="Operation">The ID of the operation at the write's coordinator.</param>
/// <param name="Version">The highest version in the write.</param>
internal readonly record struct CarriedWrite(ulong Operation, Version Version)
{
    public static bool TryRead(in PeerMessage message, out CarriedWrite carried)
    {
        if (message.Kind == PeerMessageKind.ProposalChain && ProposalChain.TryRead(message, out ProposalChain chain))
            return TryRead(chain.Proposal, out carried);
        WriteMessage write = default;
        EditMessage edit = default;
        bool isWrite = message.Kind switch
        {
            PeerMessageKind.Write => WriteMessage.TryRead(message.Body, out write),
            PeerMessageKind.Follow => WriteMessage.TryRead(FollowMessage.WriteBodyOf(message.Body), out write),
            PeerMessageKind.Proposal => WriteMessage.TryRead(ProposalMessage.WriteBodyOf(message.Body), out write),
            PeerMessageKind.Edit or PeerMessageKind.EditProposal => EditMessage.TryRead(message.Body, out edit),
            PeerMessageKind.Relay => RelayMessage.TryRead(message.Body, out RelayMessage relay) && WriteMessage.TryRead(relay.WriteBody, out write),
            PeerMessageKind.PassedWrite => PassedWriteMessage.TryRead(message.Body, out PassedWriteMessage passed)
                && WriteMessage.TryRead(passed.WriteBody, out write),
            _ => false,
        };
        carried = message.Kind is PeerMessageKind.Edit or PeerMessageKind.EditProposal
            ? new CarriedWrite(edit.Operation, edit.Version)
            : new CarriedWrite(write.Operation, write.Delta.MaxVersion);
        return isWrite;
    }
}
