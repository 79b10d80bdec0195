using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Steps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Arrays;

/// <summary>
/// ARRING. An array does not store the size of its ring. As in Redis, the ring counts as resized if the array is longer
/// than the given size, or is shorter although it has wrapped around. Its newest elements, back to the first hole, then
/// move to the start of the array, and the others are deleted.
/// </summary>
internal static class RingCommand
{
    private const int FirstValueAt = 3;

    public static void OnRing(ref WriteContext context)
    {
        if (!ArgumentText.TryInteger(context.Arguments[2], out long size))
            context.Reply.Error("ERR invalid size"u8);
        else if (size <= 0)
            context.Reply.Error("ERR size must be positive"u8);
        else if (context.HasArrayOrNothing())
            Insert(ref context, (ulong)size);
    }

    private static void Insert(ref WriteContext context, ulong size)
    {
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        (ulong length, ulong next) = (row.Length, row.Next);
        if (size < length || (size > length && next != 0 && next < length))
        {
            Resize(ref context, row, size);
            return;
        }
        using var patch = new ArrayPatch(row.Count);
        ulong last = AddValues(patch, row, context.Arguments, size);
        patch.Store(ref context);
        context.Reply.Unsigned(last, context.Request.Protocol);
    }

    /// <summary>Returns the index of the last value. Values that later ones would overwrite are skipped.</summary>
    private static ulong AddValues(ArrayPatch patch, scoped in ArrayRow row, CommandBuffer arguments, ulong size)
    {
        int given = arguments.Count - FirstValueAt, count = (int)Math.Min((ulong)given, size);
        ulong first = ((row.Next % size) + (ulong)(given - count)) % size, last = (first + (ulong)(count - 1)) % size;
        int beforeWrap = (int)Math.Min((ulong)count, size - first), firstAt = arguments.Count - count;
        patch.SetNext(last + 1);
        if (beforeWrap < count)
            patch.Set(row, index: 0, arguments, firstAt + beforeWrap, count - beforeWrap);
        patch.Set(row, first, arguments, firstAt, beforeWrap);
        return last;
    }

    private static void Resize(ref WriteContext context, scoped in ArrayRow row, ulong size)
    {
        ulong length = row.Length, anchor = row.Next == 0 ? length - 1 : (row.Next - 1) % length;
        int countMax = (int)Math.Min(size, (ulong)row.Count);
        ArrayRange newer = RunEndingAt(row, anchor, countMax);
        ArrayRange older = (ulong)newer.Count > anchor ? RunEndingAt(row, length - 1, countMax - newer.Count) : default;
        long bytes = row.BytesOf(older) + row.BytesOf(newer), bytesMax = context.ValueBytesMax / 2;
        if (bytes > bytesMax)
        {
            context.Reply.LimitError($"ERR resizing the ring would move {bytes} bytes, and the limit is {bytesMax}; "
                + "keep its size, choose a smaller one, or raise segment-bytes");
            return;
        }
        row.Large?.ReserveMemory(2 * bytes);
        var progress = CommandProgress.Of(context.Row);
        Renumbering moved = progress.Resume<Renumbering>();
        moved.Run(row, older, newer, progress);
        using var resized = new ArrayRow(moved.Value.Written);
        using var insertion = new ArrayPatch(resized.Count);
        ulong last = AddValues(insertion, resized, context.Arguments, size);
        using var value = new ByteWriter();
        insertion.ApplyTo(moved.Value.Written, value);
        ReplaceAll(ref context, row, value.Written);
        context.Reply.Unsigned(last, context.Request.Protocol);
    }

    /// <summary>Replaces the content with a patch, so that a change feed can list the elements that differ.</summary>
    private static void ReplaceAll(ref WriteContext context, scoped in ArrayRow row, scoped ReadOnlySpan<byte> value)
    {
        int headerBytes = ValuePatch.HeaderBytesOf(RowKind.Array, value);
        using var bytes = new ByteWriter();
        var patch = new PatchWriter(bytes);
        patch.Splice(0, row.OffsetOf(row.Count + 1)).Write(value[headerBytes..]);
        patch.Header().Write(value[..headerBytes]);
        context.Patch(RowKind.Array, context.Row.ExpiryMs, bytes.Written);
    }

    /// <summary>The longest range without holes that ends at an index. It is empty if that index is unused.</summary>
    private static ArrayRange RunEndingAt(scoped in ArrayRow row, ulong index, int countMax)
    {
        (int rank, bool exists) = row.Find(index);
        int count = 0;
        for (int high = exists ? Math.Min(countMax, rank) : 0; count < high;)
        {
            int middle = high - ((high - count) / 2);
            if (index - row[rank - middle + 1].Index == (ulong)(middle - 1))
                count = middle;
            else
                high = middle - 1;
        }
        return count == 0 ? default : new ArrayRange(index - (ulong)(count - 1), index, rank - count + 1, count);
    }

    /// <summary>Copies two ranges into a new array, whose indexes start at 0.</summary>
    private sealed class Renumbering
    {
        private Copy? _older, _newer;

        public ByteWriter Value { get; } = new();

        public void Run(scoped in ArrayRow row, ArrayRange older, ArrayRange newer, CommandProgress progress)
        {
            int count = older.Count + newer.Count;
            if (Value.Length == 0)
                ArrayElement.PackStart(Value, count, next: (ulong)count);
            if (older.Count > 0)
                (_older ??= new Copy(Value, firstIndex: 0)).Run(row, older.From, older.To, progress);
            if (newer.Count > 0)
                (_newer ??= new Copy(Value, (ulong)older.Count)).Run(row, newer.From, newer.To, progress);
        }
    }

    private sealed class Copy(ByteWriter to, ulong firstIndex) : RangeScan
    {
        private ulong _index = firstIndex;

        protected override long Visit(ArrayElement element)
        {
            ArrayElement.Pack(to, _index++, element.Value);
            return 0;
        }
    }
}
