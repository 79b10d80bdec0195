namespace Torc.Platform.Sockets;

/// <summary>
/// Maps small integers to sockets, so that the user data of a kernel event can identify its socket. Free slots are
/// reused.
/// </summary>
internal sealed class SocketSlots
{
    private readonly List<LoopSocket?> _sockets = [];
    private readonly Stack<int> _free = new();

    /// <summary>The socket of a slot; null when it is free.</summary>
    internal LoopSocket? this[int slot] => _sockets[slot];

    internal int Add(LoopSocket socket)
    {
        if (!_free.TryPop(out int slot))
        {
            slot = _sockets.Count;
            _sockets.Add(null);
        }
        _sockets[slot] = socket;
        return slot;
    }

    internal LoopSocket Remove(int slot)
    {
        LoopSocket socket = _sockets[slot]!;
        _sockets[slot] = null;
        _free.Push(slot);
        return socket;
    }
}
