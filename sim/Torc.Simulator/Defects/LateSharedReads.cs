using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Node.Replication.Routing;
using Torc.Protocols.Resp;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: reads of a hot key join a shared quorum read (a round) that began before they arrived. Such reads
/// correctly wait for the next round, which is sent as soon as the previous round is answered. To simulate the defect,
/// that next round reports the row as unchanged, whatever the replicas have.
/// </summary>
internal sealed class LateSharedReads(NodeHost host) : FrameTampering
{
    private readonly Dictionary<(int Shard, ulong Operation), (ulong Key, bool IsLate)> _rounds = [];
    // For each key, the time of the last reply that was not tampered with.
    private readonly Dictionary<ulong, long> _answeredMicros = [];

    protected override void OnSent(in PeerMessage message)
    {
        var request = new Request();
        bool isRound = message.Kind == PeerMessageKind.Forward
            && ForwardMessage.TryRead(message, host.Node.Commands, host.Node.View.Map!, request)
            && request.Spec.Name == HotKeyReadCommand.Name;
        if (isRound)
            _rounds[(host.Node.ShardOf(message.Partition), request.OriginOperation)] =
                (request.DbKeyHash, _answeredMicros.GetValueOrDefault(request.DbKeyHash) == host.Now.MonotonicMicros);
    }

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind != PeerMessageKind.ForwardReply || !ForwardReply.TryRead(message.Body, out ForwardReply reply)
            || !_rounds.Remove((host.Node.ShardOf(message.Partition), reply.Operation), out (ulong Key, bool IsLate) round)
            || reply.Reply[0] == '-' || !HotKeyReadCommand.TryRead(reply.Reply, out long wallMs, out _, out _))
        {
            Write(to, message, message.Body);
            return;
        }
        if (!round.IsLate)
        {
            _answeredMicros[round.Key] = host.Now.MonotonicMicros;
            Write(to, message, message.Body);
            return;
        }
        using var unchanged = new ByteWriter();
        unchanged.Bulk(BitConverter.GetBytes(wallMs));
        var replacement = new PeerBuffer();
        ForwardReply.Write(replacement, message.Partition, reply.Operation, refused: false, unchanged.Written);
        Write(to, message, replacement);
    }
}
