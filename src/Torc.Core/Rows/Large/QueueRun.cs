using System.Runtime.InteropServices;

namespace Torc.Core.Rows.Large;

/// <summary>
/// A batch of consecutive pops, or consecutive pushes, at one end of a large list. They leave the list unchanged and
/// become a single edit, so a transaction (<see cref="LargeDraft"/>) does not have to apply and undo each of them.
/// </summary>
public sealed class QueueRun
{
    /// <summary>Limits the bytes that a push at the head has to move.</summary>
    private const int PushedBytesMax = 4096;

    private readonly LargeRow _list;
    private readonly Version _version;
    private readonly long _expiryMs;
    private readonly bool _atHead, _pops;
    private readonly List<byte> _pushed = []; // packed, in the order of the list
    private int _count;

    internal QueueRun(LargeRow list, Version version, long expiryMs, bool atHead, bool pops)
    {
        _list = list;
        _version = version;
        _expiryMs = expiryMs;
        _atHead = atHead;
        _pops = pops;
    }

    /// <summary>The size of the row with the elements that have been pushed.</summary>
    public long RowBytes => _list.Length + _pushed.Count;

    public int PushedBytes => _pushed.Count;

    /// <summary>Returns false for the last element, because popping it deletes the key.</summary>
    public bool TryPop(out ReadOnlySpan<byte> element)
    {
        Check.That(_pops);
        int left = _list.Count - _count;
        element = left > 1 ? _list.ElementAt(_atHead ? _count : left - 1) : default;
        _count += left > 1 ? 1 : 0;
        return left > 1;
    }

    public void Push(ReadOnlySpan<byte> element)
    {
        Check.That(!_pops);
        Span<byte> length = stackalloc byte[Varint.BytesMax];
        length = length[..Varint.Write(length, (ulong)element.Length)];
        int at = _atHead ? 0 : _pushed.Count;
        int bytes = length.Length + element.Length;
        CollectionsMarshal.SetCount(_pushed, _pushed.Count + bytes);
        Span<byte> destination = CollectionsMarshal.AsSpan(_pushed)[at..];
        destination[..^bytes].CopyTo(destination[bytes..]);
        length.CopyTo(destination);
        element.CopyTo(destination[length.Length..]);
        _count++;
    }

    internal bool Accepts(bool atHead, bool pops) =>
        atHead == _atHead && pops == _pops && _pushed.Count < PushedBytesMax;

    /// <summary>Returns null if nothing was popped or pushed.</summary>
    internal LargeEdit? ToEdit()
    {
        if (_count == 0)
            return null;
        int popped = _pops ? _count : 0;
        int rank = _atHead ? 0 : _list.Count - popped;
        return _list.Replace(_version, _expiryMs, rank, popped, CollectionsMarshal.AsSpan(_pushed), _count - popped);
    }
}
