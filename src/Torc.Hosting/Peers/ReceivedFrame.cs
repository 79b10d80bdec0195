using Torc.Base;

namespace Torc.Hosting.Peers;

/// <summary>
/// A reference-counted frame from a peer, shared by the shards that its messages address. Each recipient releases it
/// once. The last release frees the buffer and lets the link read more.
/// </summary>
internal sealed class ReceivedFrame(PeerLink? link, ushort from, ByteWriter messages, int messageCount, int addressees)
{
    private int _addressees = addressees;

    internal int MessageCount => messageCount;

    /// <summary>The sender. A frame without a link comes from another shard of this node.</summary>
    internal ushort From => from;

    /// <summary>
    /// Returns false if the frame is stale, because its link has closed or a newer connection from the peer has
    /// replaced it.
    /// </summary>
    internal bool IsCurrent(PeerLinks links) => links.Of(From) == link;

    internal ReadOnlySpan<byte> Messages => messages.Written;

    internal void Release()
    {
        if (Interlocked.Decrement(ref _addressees) > 0)
            return;
        int bytes = messages.Length;
        messages.Dispose();
        link?.OnFrameDone(bytes);
    }
}
