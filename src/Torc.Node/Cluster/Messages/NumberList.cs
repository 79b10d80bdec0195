namespace Torc.Node.Cluster.Messages;

/// <summary>Node IDs or partitions in a message: <c>count u16 | numbers, u16 each</c>.</summary>
internal static class NumberList
{
    public static void Write(ByteWriter to, ReadOnlySpan<ushort> numbers)
    {
        to.WriteUInt16((ushort)numbers.Length);
        foreach (ushort number in numbers)
            to.WriteUInt16(number);
    }

    public static ushort[] Read(ref ByteReader from)
    {
        var numbers = new ushort[from.ReadUInt16()];
        for (int index = 0; index < numbers.Length; index++)
            numbers[index] = from.ReadUInt16();
        return numbers;
    }
}
