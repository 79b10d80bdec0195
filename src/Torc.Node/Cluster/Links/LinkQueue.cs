using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Links;

public enum LinkQueueAction
{
    /// <summary>Queue frames from now on.</summary>
    Hold,

    /// <summary>Send the queued frames, and stop queuing.</summary>
    Flush,

    /// <summary>Drop the queued frames, and stop queuing.</summary>
    Discard,
}

/// <summary>
/// Holds the shards' frames for a peer until an on-demand link to it is open. Membership and pub/sub frames bypass the
/// queue, because they are valid only on the connection for which they were written.
/// </summary>
/// <remarks>A host with several threads locks the queue around each call.</remarks>
public sealed class LinkQueue(ushort node)
{
    private const int BytesMax = PeerFrame.LengthMax + (8 << 20);

    private volatile ByteWriter? _frames;
    private volatile bool _wasUsed;
    private bool _isHolding;
    private bool _hasOverflowed;

    public ushort Node => node;

    /// <summary>Whether any frames are queued. Thread-safe.</summary>
    internal bool HasFrames => _frames is not null;

    /// <summary>
    /// Transmits the frames or queues them. Returns true for the first frames in the queue, and the host must then call
    /// <c>ControlPlane.OnLinkNeeded</c>.
    /// </summary>
    public bool Send(ReadOnlySpan<byte> frames, Action<ushort, ReadOnlySpan<byte>> transmit)
    {
        _wasUsed = true;
        if (!_isHolding)
        {
            transmit(node, frames);
            return false;
        }
        bool isFirst = _frames is null;
        ByteWriter queued = _frames ??= new ByteWriter();
        _hasOverflowed |= frames.Length > BytesMax - queued.Length;
        if (!_hasOverflowed)
            queued.Write(frames);
        return isFirst;
    }

    /// <summary>Returns false if frames were lost to an overflow, and the host must then close the link.</summary>
    public bool TryApply(LinkQueueAction action, Action<ushort, ReadOnlySpan<byte>> transmit)
    {
        if (action == LinkQueueAction.Flush && _hasOverflowed)
            return false;
        _isHolding = action == LinkQueueAction.Hold;
        if (_isHolding)
            return true;
        using ByteWriter? queued = _frames;
        _frames = null;
        _hasOverflowed = false;
        if (action == LinkQueueAction.Flush && queued is not null)
            transmit(node, queued.Written);
        return true;
    }

    /// <summary>Whether a shard has sent frames since the last call. Thread-safe.</summary>
    internal bool CheckAndResetUsed()
    {
        if (!_wasUsed)
            return false;
        _wasUsed = false;
        return true;
    }
}
