using System.Text;
using Torc.Base;
using Torc.Core.Cells;
using Torc.Node.Peers.Messages;
using Torc.Simulator.Cluster;
using Torc.Simulator.Runs;
using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// What a read writes before it answers is acknowledged and not stored. That is a row that it found half done, which does not name who asked for its promise. Or it is the end of one
/// that expired, so clients must not delete.
/// </summary>
internal sealed class UnfinishedRegisters(Defect defect, NodeHost host) : FrameTampering
{
    private readonly Dictionary<(ushort From, string Key), ChangeName> _promised = [];
    private readonly HashSet<(ushort From, ushort Partition, ulong Operation)> _reads = [];

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.Read && ReadMessage.TryRead(message.Body, out ReadMessage read))
            _reads.Add((from, message.Partition, read.Operation));
        if (message.Kind == PeerMessageKind.Promise && PromiseMessage.TryRead(message.Body, out PromiseMessage promise))
            _promised[(from, Encoding.UTF8.GetString(promise.Read.Key))] = promise.Change;
        if (message.Kind == PeerMessageKind.Write && WriteMessage.TryRead(message.Body, out WriteMessage write)
            && (defect == Defect.ExpiryNotDecided ? write.Delta.IsDeleted : IsOfRead(from, message.Partition, write)))
            WriteOwn(to, message, write);
        else
            Write(to, message, message.Body);
    }

    /// <summary>A copy acknowledges the row that it has.</summary>
    private void WriteOwn(ByteWriter to, in PeerMessage message, in WriteMessage write)
    {
        ShardStore store = host.Shards[host.Node.ShardOf(message.Partition)].Shard.Store;
        if (store.Find(new RecordKey(write.Keyspace, message.Partition, write.Key), null, out RecordView record, out _) == FindOutcome.Found && record.Large is null)
            WriteDelta(to, message, write, Version.FromUInt128(record.Version), record.Row);
        else
            WriteNothing(to, message, write);
    }

    private bool IsOfRead(ushort from, ushort partition, in WriteMessage write) => _reads.Contains((from, partition, write.Operation))
        || (_promised.TryGetValue((from, Encoding.UTF8.GetString(write.Key)), out ChangeName name) && !RowChanges.TryFind(write.Delta.Changes, name, out _));
}
