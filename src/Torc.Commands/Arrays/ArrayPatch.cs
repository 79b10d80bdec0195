using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Arrays;

/// <summary>
/// Collects the changes of one command as a <see cref="ValuePatch"/>. The insert position has to be set first, and the
/// elements have to be changed in the order of their indexes.
/// </summary>
internal sealed class ArrayPatch : IDisposable
{
    private readonly ByteWriter _bytes = new();
    private readonly int _oldCount;
    private PatchWriter _splices;

    /// <param name="count">The number of elements that the array has.</param>
    public ArrayPatch(int count)
    {
        _oldCount = count;
        _splices = new PatchWriter(_bytes);
    }

    /// <summary>The number of elements that the changes add, or a negative number if they remove some.</summary>
    public int Gained { get; private set; }

    public void SetNext(ulong next) => ArrayElement.PackHead(_splices.Splice(0, 1 + ArrayElement.HeadBytes), next);

    /// <summary>Stores consecutive arguments at consecutive indexes.</summary>
    public void Set(scoped in ArrayRow row, ulong index, CommandBuffer arguments, int firstArgument, int count)
    {
        ByteWriter to = Replace(row, row.RangeOf(index, index + (ulong)(count - 1)), count);
        for (int at = 0; at < count; at++)
            ArrayElement.Pack(to, index + (ulong)at, arguments[firstArgument + at]);
    }

    /// <summary>Removes a range. The caller packs the given number of new elements into the returned buffer.</summary>
    public ByteWriter Replace(scoped in ArrayRow row, ArrayRange range, int addedCount)
    {
        Gained += addedCount - range.Count;
        long offset = row.OffsetOf(range.FirstRank);
        return _splices.Splice(offset, range.Count == 0 ? 0 : row.OffsetOf(range.EndRank) - offset);
    }

    /// <summary>Applies the changes to a value that is in one piece.</summary>
    public void ApplyTo(ReadOnlySpan<byte> value, ByteWriter to) => ValuePatch.Apply(RowKind.Array, value, End(), to);

    /// <summary>Changes the key. Removing the last element deletes it, together with its insert position.</summary>
    public void Store(ref WriteContext context)
    {
        if (_oldCount + Gained == 0)
            context.Delete();
        else if (context.IsLive)
            context.Patch(RowKind.Array, context.Row.ExpiryMs, End());
        else
            ApplyTo(ArrayRow.Empty, context.UpdateValue(RowKind.Array));
    }

    public void Dispose() => _bytes.Dispose();

    private ReadOnlySpan<byte> End()
    {
        ElementWriter.WriteHeader(_splices.Header(), 1 + _oldCount + Gained);
        return _bytes.Written;
    }
}
