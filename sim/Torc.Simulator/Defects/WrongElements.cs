using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects in which a replica stores a different collection than it was sent, as a bug in an update or a merge
/// would.
/// </summary>
internal sealed class WrongElements(Defect defect) : FrameTampering
{
    /// <summary>The previously received value of each key.</summary>
    private readonly Dictionary<string, byte[]> _before = [];

    private RowKind Kind => defect switch
    {
        Defect.AddLost or Defect.RemovalUndone => RowKind.Set,
        Defect.StaleScoreKept => RowKind.SortedSet,
        Defect.StaleFieldKept => RowKind.Hash,
        _ => RowKind.List,
    };

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        bool isWrite = message.Kind is PeerMessageKind.Write or PeerMessageKind.Follow;
        if (!isWrite || !WriteMessage.TryRead(WriteBodyOf(message), out WriteMessage write)
            || write.Delta.Kind != Kind || !write.Delta.IsSingleVersion || !write.Delta.HasRequestIds)
        {
            Write(to, message, message.Body);
            return;
        }
        string key = Encoding.UTF8.GetString(write.Key);
        byte[] before = _before.GetValueOrDefault(key, []), sent = write.Delta.Value.ToArray();
        _before[key] = sent;
        WriteFullRow(to, message, write, Corrupt(before, sent), write.Delta.RequestIds);
    }

    private byte[] Corrupt(byte[] before, byte[] sent)
    {
        var elements = new ElementTable(Kind, sent, 0);
        var old = new ElementTable(Kind, before, 0);
        switch (defect)
        {
            case Defect.AddLost when elements.Count > 1:
                elements.Remove(elements.SlotCount - 1);
                break;
            case Defect.OrderLost when elements.Count > 1:
                byte[] last = elements.Name(elements.SlotCount - 1).ToArray();
                elements.Remove(elements.SlotCount - 1);
                elements.Insert(0, last);
                break;
            case Defect.PopForgotten when old.Count == elements.Count + 1:
                return before;
            case Defect.RemovalUndone or Defect.StaleScoreKept or Defect.StaleFieldKept:
                RestoreOld(ref elements, ref old);
                break;
        }
        using var packed = new ByteWriter();
        elements.Pack(packed);
        return packed.Written.ToArray();
    }

    /// <summary>Undoes part of an update, by restoring removed members, old scores or old field values.</summary>
    private void RestoreOld(ref ElementTable elements, ref ElementTable old)
    {
        for (int oldIndex = 0; oldIndex < old.SlotCount; oldIndex++)
        {
            int newIndex = elements.Find(old.Name(oldIndex));
            if (newIndex < 0 && defect == Defect.RemovalUndone)
                elements.Add(old.Name(oldIndex));
            else if (newIndex >= 0 && defect == Defect.StaleScoreKept)
                elements.SetScore(newIndex, old.Score(oldIndex));
            else if (newIndex >= 0 && defect == Defect.StaleFieldKept)
                elements.SetValue(newIndex, old.Value(oldIndex));
        }
    }
}
