using System.Runtime.InteropServices;
using Torc.Commands.Dumps;
using Torc.Core.Rows;

namespace Torc.Commands.Sketches.TopK;

/// <summary>
/// A top-k list. It is dumped as these module items of RedisBloom:
/// <code>
///  list     k | width | depth | decay | the buckets | the places of the heap | k items, each with a final zero byte
///  place    fingerprint u32 | length of the item u32 | 8 unused bytes | count u32 | 4 unused bytes
/// </code>
/// </summary>
internal sealed class TopKType() : SketchType(RowKind.TopK, "TopK-TYPE", dumpVersion: 0)
{
    private const int PlaceWords = 6, LengthWord = 1, CountWord = 4;

    protected override string Oversized => $"a top-k list of more than {TopKHead.Limits}";

    public override TopKHead ReadHead(ReadOnlySpan<byte> element) => TopKHead.Read(element);

    protected override void DumpRow(ByteWriter to, scoped in BlockRow row)
    {
        var list = new HeavyKeeper(row);
        TopKHead head = list.Head;
        TopKHeap heap = list.Heap;
        to.WriteNumberItems(head.K, head.Width, head.Depth);
        to.WriteDoubleItems(head.Decay);
        to.WriteBlocksItem(list.Row, head.HeapBytes, head.Bytes - head.HeapBytes);
        var places = new uint[head.K * PlaceWords];
        for (int place = 0; place < head.K; place++)
        {
            places[place * PlaceWords] = heap.FingerprintAt(place);
            places[(place * PlaceWords) + LengthWord] = (uint)heap.ItemAt(place).Length;
            places[(place * PlaceWords) + CountWord] = heap.CountAt(place);
        }
        to.WriteTextItem(MemoryMarshal.AsBytes(places.AsSpan()));
        for (int place = 0; place < head.K; place++)
        {
            // Redis takes a single byte for a free place, so the empty item needs two.
            bool isEmptyItem = heap.ItemAt(place).IsEmpty && (!heap.IsFree(place) || heap.CountAt(place) > 0);
            byte[] text = isEmptyItem ? [0, 0] : [.. heap.ItemAt(place), 0];
            to.WriteTextItem(text);
        }
    }

    protected override TopKHead ReadDumpedHead(ref DumpReader dump) =>
        new(dump.ReadBoundedItem(), dump.ReadBoundedItem(), dump.ReadBoundedItem(), dump.ReadDoubleItem());

    protected override bool TryLoadItems(ref DumpReader dump, ulong dumpId, ByteWriter value)
    {
        TopKHead head = ReadDumpedHead(ref dump);
        if (!head.IsValid)
            return false;
        byte[] buckets = dump.ReadTextItem(), dumpedPlaces = dump.ReadTextItem();
        if (buckets.Length != head.Bytes - head.HeapBytes || dumpedPlaces.Length != head.K * PlaceWords * sizeof(uint))
            return false;
        head.Pack(value);
        var bytes = new byte[head.Bytes];
        Span<uint> words = MemoryMarshal.Cast<byte, uint>(bytes.AsSpan());
        for (int at = 0; at < head.K; at++)
        {
            ReadOnlySpan<uint> place = MemoryMarshal.Cast<byte, uint>(dumpedPlaces.AsSpan())[(at * PlaceWords)..];
            words[at] = place[0];
            words[head.K + at] = place[CountWord];
            if (dump.ReadTextItem() is not [.., 0] text)
                return false;
            // Redis 8.8 dumps an item only up to its first zero byte, so it may be shorter than its stated length.
            int length = (int)Math.Min(place[LengthWord], text.Length - 1);
            byte[] element = place[0] == 0 && place[CountWord] == 0 && length == 0 ? [] : [.. text[..length], 0];
            ElementWriter.WriteBytes(value, element);
        }
        buckets.CopyTo(bytes, head.HeapBytes);
        BlockRow.PackBlocks(value, bytes);
        return true;
    }
}
