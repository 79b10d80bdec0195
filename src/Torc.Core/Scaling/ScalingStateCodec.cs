using System.Collections.Immutable;
using System.Text;

namespace Torc.Core.Scaling;

/// <summary>
/// Encodes a <see cref="ScalingState"/> for the cluster map. The fields below are its properties, with their sizes in
/// bytes. Integers are little-endian, a text is a 32-bit length followed by UTF-8, and a list is a 16-bit count
/// followed by the items.
/// <code>
///  policy:  Mode 1, IsPaused 1, NodesMin 2, NodesMax 2, P99GoalMs 4, CoolDownSeconds 4, ProcessorPercent 1
///  state:   Controller 2, Task 1, ClosedOrders 4, AuthorizedCalls 4, Attempts 1, OrderedNodes 2,
///           FirstNodeIdAfterOrder 2, CpuPercentAtHighLatency 2, NodesAtHighLatency 2
///  lists:   addresses (text), added (id 2), weights (id 2, weight 4), notes (wall clock in ms 8, text)
/// </code>
/// </summary>
internal static class ScalingStateCodec
{
    private delegate T ItemReader<T>(ref ByteReader from);

    public static byte[] Write(ScalingState state)
    {
        using var to = new ByteWriter();
        ScalingPolicy policy = state.Policy;
        Check.That(policy.IsValid);
        to.WriteByte((byte)policy.Mode);
        to.WriteByte(policy.IsPaused ? (byte)1 : (byte)0);
        to.WriteUInt16((ushort)policy.NodesMin);
        to.WriteUInt16((ushort)policy.NodesMax);
        to.WriteUInt32((uint)policy.P99GoalMs);
        to.WriteUInt32((uint)policy.CoolDownSeconds);
        to.WriteByte((byte)policy.ProcessorPercent);
        to.WriteUInt16(state.Controller);
        to.WriteByte((byte)state.Task);
        to.WriteUInt32(state.ClosedOrders);
        to.WriteUInt32(state.AuthorizedCalls);
        to.WriteByte((byte)state.Attempts);
        to.WriteUInt16((ushort)state.OrderedNodes);
        to.WriteUInt16(state.FirstNodeIdAfterOrder);
        to.WriteUInt16((ushort)state.CpuPercentAtHighLatency);
        to.WriteUInt16((ushort)state.NodesAtHighLatency);
        WriteList(to, state.Addresses, address => to.WriteBlob(Encoding.UTF8.GetBytes(address)));
        WriteList(to, state.AddedNodes, to.WriteUInt16);
        WriteList(to, state.OriginalWeights, weight =>
        {
            to.WriteUInt16(weight.Node);
            to.WriteUInt32((uint)weight.Weight);
        });
        WriteList(to, state.Notes, note =>
        {
            to.WriteInt64(note.WallMs);
            to.WriteBlob(Encoding.UTF8.GetBytes(note.Text));
        });
        return to.Written.ToArray();
    }

    /// <summary>Decodes a state. Returns null if the bytes are malformed.</summary>
    public static ScalingState? Read(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        var state = new ScalingState
        {
            Policy = new ScalingPolicy
            {
                Mode = (ScalingMode)from.ReadByte(),
                IsPaused = from.ReadByte() != 0,
                NodesMin = from.ReadUInt16(),
                NodesMax = from.ReadUInt16(),
                P99GoalMs = (int)from.ReadUInt32(),
                CoolDownSeconds = (int)from.ReadUInt32(),
                ProcessorPercent = from.ReadByte(),
            },
            Controller = from.ReadUInt16(),
            Task = (ScalingTask)from.ReadByte(),
            ClosedOrders = from.ReadUInt32(),
            AuthorizedCalls = from.ReadUInt32(),
            Attempts = from.ReadByte(),
            OrderedNodes = from.ReadUInt16(),
            FirstNodeIdAfterOrder = from.ReadUInt16(),
            CpuPercentAtHighLatency = from.ReadUInt16(),
            NodesAtHighLatency = from.ReadUInt16(),
            Addresses = ReadList(ref from, static (ref ByteReader item) => Encoding.UTF8.GetString(item.ReadBlob())),
            AddedNodes = ReadList(ref from, static (ref ByteReader item) => item.ReadUInt16()),
            OriginalWeights = ReadList(ref from, static (ref ByteReader item) => new OriginalWeight(item.ReadUInt16(), (int)item.ReadUInt32())),
            Notes = ReadList(ref from, static (ref ByteReader item) => new ScalingNote(item.ReadInt64(), Encoding.UTF8.GetString(item.ReadBlob()))),
        };
        return from.IsFullyRead && state.Policy.IsValid && Enum.IsDefined(state.Task) ? state : null;
    }

    private static void WriteList<T>(ByteWriter to, ImmutableArray<T> items, Action<T> write)
    {
        to.WriteUInt16((ushort)items.Length);
        foreach (T item in items)
            write(item);
    }

    private static ImmutableArray<T> ReadList<T>(ref ByteReader from, ItemReader<T> read)
    {
        ImmutableArray<T>.Builder items = ImmutableArray.CreateBuilder<T>();
        for (int left = from.ReadUInt16(); left > 0 && !from.Failed; left--)
            items.Add(read(ref from));
        return items.ToImmutable();
    }
}
