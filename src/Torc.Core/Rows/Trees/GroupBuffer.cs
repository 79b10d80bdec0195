using System.Runtime.InteropServices;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// The packed consumer groups of a <see cref="PagedStream"/>. They can take megabytes, and most patches change a few
/// bytes, so they are edited in place. Splices are collected first, and have no effect until <see cref="Commit"/>.
/// </summary>
internal sealed class GroupBuffer(ReadOnlySpan<byte> packed)
{
    private const int KeptBytesMax = 16 << 10, KeptSplicesMax = 256, HeadroomDivisor = 8;

    private readonly List<(int Offset, int Removed, int Added)> _splices = [];
    private readonly ByteWriter _added = ByteWriter.Small();
    private byte[] _bytes = packed.ToArray();
    private int _length = packed.Length;
    private int _gained; // the net bytes that the collected splices add

    public ReadOnlySpan<byte> Packed => _bytes.AsSpan(0, _length);

    public long MemoryBytes => (long)_bytes.Length + _added.Capacity;

    public bool HasSplices => _splices.Count > 0;

    public int LengthAfterCommit => _length + _gained;

    /// <summary>Collects a splice. Offsets refer to <see cref="Packed"/>, and must ascend.</summary>
    public void Splice(int offset, int removed, ReadOnlySpan<byte> added)
    {
        _splices.Add((offset, removed, added.Length));
        _added.Write(added);
        _gained += added.Length - removed;
    }

    public void DiscardSplices()
    {
        _splices.Clear();
        _splices.Capacity = Math.Min(_splices.Capacity, KeptSplicesMax);
        _added.ClearAndTrim(KeptBytesMax);
        _gained = 0;
    }

    /// <summary>Applies the splices, and moves each remaining byte at most once.</summary>
    public void Commit()
    {
        int length = LengthAfterCommit;
        if (length > _bytes.Length)
            Resize(length);
        MoveKeptBytes();
        int moved = 0, taken = 0;
        foreach ((int offset, int removed, int added) in CollectionsMarshal.AsSpan(_splices))
        {
            _added.Written.Slice(taken, added).CopyTo(_bytes.AsSpan(offset + moved));
            taken += added;
            moved += added - removed;
        }
        _length = length;
        if (length < _bytes.Length / 2)
            Resize(length);
        DiscardSplices();
    }

    /// <summary>Replaces all bytes, and discards the collected splices.</summary>
    public void Reset(ReadOnlySpan<byte> bytes)
    {
        DiscardSplices();
        if (bytes.Length > _bytes.Length)
            Resize(bytes.Length);
        bytes.CopyTo(_bytes);
        _length = bytes.Length;
    }

    private void Resize(int length) =>
        Array.Resize(ref _bytes, (int)Math.Min((long)length + (length / HeadroomDivisor), Array.MaxLength));

    /// <summary>
    /// Ranges that move toward the start go first to last, and the others last to first, so none overwrites a range
    /// that has yet to move.
    /// </summary>
    private void MoveKeptBytes()
    {
        int distance = 0;
        for (int index = 0; index < _splices.Count; index++)
        {
            distance += _splices[index].Added - _splices[index].Removed;
            if (distance < 0)
                MoveBytesAfter(index, distance);
        }
        for (int index = _splices.Count - 1; index >= 0; index--)
        {
            if (distance > 0)
                MoveBytesAfter(index, distance);
            distance -= _splices[index].Added - _splices[index].Removed;
        }
    }

    private void MoveBytesAfter(int splice, int distance)
    {
        int start = _splices[splice].Offset + _splices[splice].Removed;
        int end = splice + 1 < _splices.Count ? _splices[splice + 1].Offset : _length;
        _bytes.AsSpan(start..end).CopyTo(_bytes.AsSpan(start + distance));
    }
}
