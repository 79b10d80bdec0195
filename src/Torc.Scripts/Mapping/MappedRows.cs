using Torc.Base;
using Torc.Scripts.Library;
using Torc.Scripts.Values;

namespace Torc.Scripts.Mapping;

/// <summary>The type of a key, which determines the value that a map function receives.</summary>
public enum MappedKind : byte
{
    /// <summary>One item: the string.</summary>
    String,

    /// <summary>One item: the JSON text, which is decoded as by <c>cjson.decode</c>.</summary>
    Json,

    /// <summary>Alternating fields and values.</summary>
    Hash,

    /// <summary>Alternating members and scores.</summary>
    SortedSet,
    List,
    Set,
}

/// <summary>
/// Encodes the input rows of a map function. Each is <c>kind u8 | key blob | count u32 | item blob …</c>. A score is an
/// item of eight bytes.
/// </summary>
public static class MappedRows
{
    private static readonly string[] Names = ["string", "json", "hash", "zset", "list", "set"];
    private static readonly LuaString[] Texts = [.. Names.Select(static name => LuaString.Constant(name))];

    /// <summary>
    /// Returns the type name that the map function receives, and that the <c>TYPE</c> option accepts.
    /// </summary>
    public static string NameOf(MappedKind kind) => Names[(int)kind];

    /// <summary>
    /// Writes a row's header. The caller must then write <paramref name="items"/> items, as blobs or with
    /// <see cref="WriteScore"/>.
    /// </summary>
    public static void Begin(ByteWriter to, MappedKind kind, ReadOnlySpan<byte> key, int items)
    {
        to.WriteByte((byte)kind);
        to.WriteBlob(key);
        to.WriteUInt32((uint)items);
    }

    public static void WriteScore(ByteWriter to, double score)
    {
        to.WriteUInt32(sizeof(double));
        to.WriteUInt64(BitConverter.DoubleToUInt64Bits(score));
    }

    internal static LuaString LuaNameOf(MappedKind kind) => Texts[(int)kind];

    /// <summary>Decodes the count and items that follow a row's key into a Lua value.</summary>
    internal static LuaValue ReadValue(ref ByteReader from, MappedKind kind, Heap heap)
    {
        int count = (int)from.ReadUInt32();
        if (kind == MappedKind.String)
            return heap.NewString(from.ReadBlob());
        if (kind == MappedKind.Json)
        {
            ReadOnlySpan<byte> text = from.ReadBlob();
            heap.ChargeCpuSteps(text.Length / 2);
            return new JsonDecoder(text, JsonOptions.Default, heap).ReadDocument();
        }
        heap.ChargeCpuSteps(count * 8L);
        bool hasPairs = kind is MappedKind.Hash or MappedKind.SortedSet;
        LuaTable table = hasPairs ? new LuaTable(heap, 0, count / 2) : new LuaTable(heap, count);
        for (int at = 1; at <= count; at += hasPairs ? 2 : 1)
        {
            LuaString name = heap.NewString(from.ReadBlob());
            if (!hasPairs)
                table[at] = name;
            else if (kind == MappedKind.Hash)
                table[name] = heap.NewString(from.ReadBlob());
            else
                table[name] = BitConverter.UInt64BitsToDouble(new ByteReader(from.ReadBlob()).ReadUInt64());
        }
        return table;
    }
}
