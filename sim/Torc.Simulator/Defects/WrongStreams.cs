using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects in which a replica stores a stream without its newest entry, or with the old state of its consumer
/// group.
/// </summary>
internal sealed class WrongStreams(Defect defect) : FrameTampering
{
    /// <summary>The previously received value of each key.</summary>
    private readonly Dictionary<string, byte[]> _before = [];

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        bool isWrite = message.Kind is PeerMessageKind.Write or PeerMessageKind.Follow;
        if (!isWrite || !WriteMessage.TryRead(WriteBodyOf(message), out WriteMessage write)
            || write.Delta.Kind != RowKind.Stream || !write.Delta.IsSingleVersion || !write.Delta.HasRequestIds)
        {
            Write(to, message, message.Body);
            return;
        }
        string key = Encoding.UTF8.GetString(write.Key);
        byte[] before = _before.GetValueOrDefault(key, []), sent = write.Delta.Value.ToArray();
        _before[key] = sent;
        WriteFullRow(to, message, write, Corrupt(new StreamView(before), sent), write.Delta.RequestIds);
    }

    private byte[] Corrupt(in StreamView before, byte[] value)
    {
        var sent = new StreamView(value);
        var edit = new StreamEdit(sent);
        StreamGroups groups = before.GroupList;
        StreamEntriesBackwards entries = sent.Backwards(StreamId.Zero, StreamId.Max);
        if (defect == Defect.EntryLost && sent.Count > before.Count && entries.MoveNext())
            edit.Remove([entries.Id]);
        bool areInline = !before.HasPendingBlocks && !sent.HasPendingBlocks; // blocks cannot move to another stream
        if (defect == Defect.DeliveryForgotten && areInline && groups.MoveNext())
            edit.SetGroup(groups.Name, groups.Open());
        using ByteWriter patch = new(), packed = new();
        edit.WritePatch(patch);
        ValuePatch.Apply(RowKind.Stream, value, patch.Written, packed);
        return packed.Written.ToArray();
    }
}
